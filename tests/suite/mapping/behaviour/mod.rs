//! Mapping cases that are written as data and run on every database.
//!
//! A case has a table, options, records and an expected result. It runs with every division of its records
//! into batches, and once more in a batch that is large enough for bulk writing. The rows and the bad records
//! must always be the same. A case explains any difference between databases.

mod batches;
mod case;
mod database;
pub(crate) mod mysql;
pub(crate) mod postgres;
pub(crate) mod sqlite;

pub(crate) use database::CaseDatabase;

/// Defines a test for each case and database. `only` and `but` exclude databases, and require a reason.
macro_rules! cases {
    ($($name:ident $(only $one:ident $only_why:literal)? $(but $other:ident $but_why:literal)?),+ $(,)?) => {
        $( cases!(@tests $name $(only $one)? $(but $other)?); )+
    };
    (@tests $name:ident) => {
        mod $name {
            cases!(@test $name postgres Postgres);
            cases!(@test $name mysql Mysql);
            cases!(@test $name sqlite Sqlite);
        }
    };
    (@tests $name:ident only postgres) => { mod $name { cases!(@test $name postgres Postgres); } };
    (@tests $name:ident only sqlite) => { mod $name { cases!(@test $name sqlite Sqlite); } };
    (@tests $name:ident only mysql) => { mod $name { cases!(@test $name mysql Mysql); } };
    (@tests $name:ident but sqlite) => {
        mod $name {
            cases!(@test $name postgres Postgres);
            cases!(@test $name mysql Mysql);
        }
    };
    (@tests $name:ident but postgres) => {
        mod $name {
            cases!(@test $name mysql Mysql);
            cases!(@test $name sqlite Sqlite);
        }
    };
    (@tests $name:ident but mysql) => {
        mod $name {
            cases!(@test $name postgres Postgres);
            cases!(@test $name sqlite Sqlite);
        }
    };
    (@test $name:ident $database:ident $db:ident) => {
        #[tokio::test]
        async fn $database() {
            $crate::mapping::behaviour::batches::run::<$crate::mapping::behaviour::$database::$db>(stringify!($name), super::$name()).await;
        }
    };
}

mod absent;
mod binary;
mod binlog_filters;
mod binlog_keys;
mod changed_keys;
mod collected;
mod conditions;
mod csv;
mod deletes;
mod envelopes;
mod exclusions;
mod flattened;
mod guesses;
mod hidden_rows;
mod iso_times;
mod key_fields;
mod keys;
mod lone_tombstones;
mod manual;
mod matching;
mod missed_events;
mod modes;
mod moved_keys;
mod moved_rows;
mod names;
mod narrowed_keys;
mod null_objects;
mod nulls;
mod numbers;
mod omitted_nulls;
mod one_round;
mod own_marks;
mod paths;
mod placeholders;
mod removals;
mod sections;
mod shuffled;
mod similar_names;
mod snapshots;
mod spellings;
mod statements;
mod sums;
mod time_formats;
mod trips;
mod unparsed;
mod unread_fields;
mod unusual_strings;
mod values;
mod versions;
