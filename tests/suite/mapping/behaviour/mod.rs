//! Mapping cases that are written as data and run on every database.
//!
//! A case has a table, options, records and an expected result. It runs with every division of its records
//! into batches, and once more in a batch that is large enough for bulk writing. The rows and the bad records
//! must always be the same. A case explains any difference between databases. If it does not apply to one,
//! both the case and `tests/cases.tsv` say so.

mod case;
mod cuts;
pub(crate) mod mysql;
pub(crate) mod postgres;
pub(crate) mod sqlite;
mod world;

use case::{Case, Database};
pub(crate) use world::World;

/// A case by its name, and the databases that it makes no sense on.
struct Entry {
    name: &'static str,
    case: fn() -> Case,
    left_out: &'static [Database],
    why: &'static str,
}

/// One test for each case and database. `only` and `but` leave databases out, and say why; `tests/cases.tsv` repeats it where the case is one from the field.
macro_rules! cases {
    ($($name:ident $(only $one:ident $only_why:literal)? $(but $other:ident $but_why:literal)?),+ $(,)?) => {
        $( cases!(@tests $name $(only $one)? $(but $other)?); )+
        pub(super) const ALL: &[$crate::mapping::behaviour::Entry] = &[$( $crate::mapping::behaviour::Entry {
            name: stringify!($name),
            case: $name,
            left_out: cases!(@left_out $(only $one)? $(but $other)?),
            why: concat!("" $(, $only_why)? $(, $but_why)?),
        } ),+];
    };
    (@left_out) => { &[] };
    (@left_out only postgres) => { cases!(@databases Mysql Sqlite) };
    (@left_out only sqlite) => { cases!(@databases Postgres Mysql) };
    (@left_out only mysql) => { cases!(@databases Postgres Sqlite) };
    (@left_out but sqlite) => { cases!(@databases Sqlite) };
    (@left_out but mysql) => { cases!(@databases Mysql) };
    (@databases $($database:ident)+) => { &[$($crate::mapping::behaviour::case::Database::$database),+] };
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
    (@tests $name:ident but mysql) => {
        mod $name {
            cases!(@test $name postgres Postgres);
            cases!(@test $name sqlite Sqlite);
        }
    };
    (@test $name:ident $database:ident $world:ident) => {
        #[tokio::test]
        async fn $database() {
            $crate::mapping::behaviour::cuts::run::<$crate::mapping::behaviour::$database::$world>(stringify!($name), super::$name()).await;
        }
    };
}

mod absent;
mod csv;
mod deletes;
mod flattened;
mod key_fields;
mod keys;
mod manual;
mod matching;
mod modes;
mod names;
mod nulls;
mod paths;
mod reports;
mod sections;
mod shuffled;
mod snapshots;
mod statements;
mod sums;
mod trips;
mod unparsed;
mod values;
mod versions;

/// Every difference between the databases that a case writes down: the case, the database, why.
pub(crate) fn differences() -> Vec<(&'static str, Database, &'static str)> {
    let all = [
        absent::ALL,
        csv::ALL,
        deletes::ALL,
        flattened::ALL,
        key_fields::ALL,
        keys::ALL,
        matching::ALL,
        modes::ALL,
        names::ALL,
        nulls::ALL,
        paths::ALL,
        reports::ALL,
        sections::ALL,
        snapshots::ALL,
        statements::ALL,
        sums::ALL,
        unparsed::ALL,
        values::ALL,
        versions::ALL,
    ];
    let mut found = Vec::new();
    for Entry { name, case, left_out, why } in all.into_iter().flatten() {
        found.extend(case().differences().map(|(database, why)| (*name, database, why)));
        found.extend(left_out.iter().map(|database| (*name, *database, *why)));
    }
    found
}
