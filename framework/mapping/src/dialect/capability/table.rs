//! The content of the capability matrix. Each part is an exhaustive `match`, so that no row or cell can be
//! missing.

use super::Support::{Absent, No, With, Yes};
use super::{CapabilityRow, Class, ONE_WRITER, OptionRule, OptionalFeature, Support, WriteModeRules};
use crate::dialect::mode::Mode;

const fn row(postgres: Support, mysql: Support, sqlite: Support) -> CapabilityRow {
    CapabilityRow { postgres, mysql, sqlite }
}

/// Returns which databases support a write mode.
pub const fn mode(mode: Mode) -> CapabilityRow {
    match mode {
        Mode::Insert | Mode::Upsert | Mode::Update => row(Yes, Yes, Yes),
        Mode::InsertIgnore => row(
            Yes,
            With(
                "this mode needs the UPDATE privilege. It uses ON DUPLICATE KEY UPDATE, because INSERT IGNORE would silently truncate values",
            ),
            Yes,
        ),
    }
}

/// Returns which databases support an option.
pub const fn option(choice: OptionalFeature) -> CapabilityRow {
    match choice {
        // These options say what is written, and where.
        OptionalFeature::Tombstone | OptionalFeature::Zone | OptionalFeature::DeadLetters => {
            row(Yes, Yes, Yes)
        }
        OptionalFeature::ForeignKeyWait => {
            row(Yes, Yes, With("oncesink turns on PRAGMA foreign_keys for its connections"))
        }
        OptionalFeature::AcceptUniqueIndexes => row(
            No("this option is not needed, because ON CONFLICT matches only on the key columns"),
            With(
                "this option applies to `upsert` mode. It also applies to `insert-ignore` mode if the `key` option is set",
            ),
            No("this option is not needed, because ON CONFLICT matches only on the key columns"),
        ),
        OptionalFeature::ExtraColumn => row(Yes, Yes, Yes),
        OptionalFeature::Schema => row(
            Yes,
            With("the schema is the name of another database on the same server"),
            No("the table must be in the target's database file, whose schema is named `main`. Other files \
                 are never attached, because they would not commit atomically with the offsets"),
        ),

        // These options concern concurrent writers.
        OptionalFeature::Writers => row(Yes, Yes, No(ONE_WRITER)),
        OptionalFeature::Processes => {
            row(Yes, Yes, No("only one process can write to the file, and a second one is refused"))
        }

        // These options concern the connection.
        OptionalFeature::Password => {
            row(Yes, Yes, No("a SQLite file takes no password, so remove this option"))
        }
        OptionalFeature::Tls => row(Yes, Yes, Absent("SQLite has no server")),
        OptionalFeature::AsynchronousCommit => row(
            With(
                "batches commit with `synchronous_commit = off`. The transaction in which a process takes ownership of a partition still waits for the disk",
            ),
            No(
                "a session cannot choose its durability. Set `innodb_flush_log_at_trx_commit` on the server instead of using this option",
            ),
            With(
                "batches commit with `synchronous = NORMAL`. The transaction in which a process takes ownership of a partition still waits for the disk",
            ),
        ),
        OptionalFeature::Pooler => row(
            With("this option forces pooled mode, which otherwise begins when a pooler is detected"),
            No(
                "oncesink changes session settings, so each connection needs its own server session. Remove this option, and connect directly or through a proxy that does not share sessions",
            ),
            Absent("SQLite has no server"),
        ),
        OptionalFeature::Hosts => row(
            With("oncesink connects to the host that accepts writes"),
            With("oncesink connects to the host that accepts writes"),
            Absent("SQLite has no server"),
        ),

        OptionalFeature::OwnStatements => row(
            With("a COMMIT by the connector is rejected"),
            With(
                "COMMIT and DDL are rejected. If a procedure commits, its rows remain and the partition stops",
            ),
            With("a COMMIT by the connector is rejected"),
        ),
    }
}

/// Returns the options that a write mode requires or allows.
pub const fn rules(mode: Mode) -> WriteModeRules {
    match mode {
        Mode::Insert => WriteModeRules {
            key: OptionRule::Not,
            delete: OptionRule::May,
            tombstone: OptionRule::Not,
            accept_unique_indexes: OptionRule::Not,
            folds: false,
        },
        Mode::Upsert => WriteModeRules {
            key: OptionRule::May,
            delete: OptionRule::Must,
            tombstone: OptionRule::May,
            accept_unique_indexes: OptionRule::May,
            folds: true,
        },
        Mode::Update => WriteModeRules {
            key: OptionRule::May,
            delete: OptionRule::Must,
            tombstone: OptionRule::May,
            accept_unique_indexes: OptionRule::Not,
            folds: true,
        },
        Mode::InsertIgnore => WriteModeRules {
            key: OptionRule::May,
            delete: OptionRule::May,
            tombstone: OptionRule::Not,
            accept_unique_indexes: OptionRule::May,
            folds: false,
        },
    }
}

/// Returns on which databases a class of column types can be written.
pub const fn written(class: Class) -> CapabilityRow {
    match class {
        // These are the numbers, and the classes that need no remark.
        Class::Integer | Class::Date | Class::TimeOfDay | Class::Bytes => row(Yes, Yes, Yes),
        Class::Unsigned => row(
            With("this type has 32 bits. Use `numeric` for larger values"),
            Yes,
            No("SQLite stores only signed 64-bit integers. Declare the column as INTEGER or TEXT"),
        ),
        Class::Decimal => row(
            With("values are stored exactly, with any number of digits"),
            With("values are stored exactly and must fit the precision and scale"),
            With(
                "a number with a fraction can have at most 15 digits, because SQLite stores it as a float. Use TEXT for longer numbers",
            ),
        ),
        Class::Float => row(Yes, Yes, Yes),
        Class::Boolean => row(
            Yes,
            With(
                "booleans are stored as 1 and 0. The column also accepts other 8-bit integers. You can store booleans in a `bit(1)` column too",
            ),
            With("booleans are stored as 1 and 0"),
        ),

        // These are texts and other strings.
        Class::Text => row(
            With("text that contains U+0000 is rejected, because Postgres cannot store it"),
            With(
                "characters outside the column's character set are rejected. U+0000 (NUL) is accepted and stored",
            ),
            With("U+0000 (NUL) is accepted and stored"),
        ),
        Class::FoldedText => row(
            With("this type comes from the citext extension"),
            Absent("use a case-insensitive collation"),
            Absent("use a case-insensitive collation"),
        ),
        Class::Enum => row(
            With("a newly added label can be used immediately"),
            With("a newly added label can be used once oncesink has reloaded the table definition"),
            Absent("use a TEXT column with a CHECK constraint"),
        ),
        Class::Set => row(
            Absent("use an array or a jsonb column"),
            With("the value is a comma-separated string or a JSON array of labels"),
            Absent("use a JSON column"),
        ),
        Class::Uuid => row(Yes, With("only MariaDB has this type. On MySQL, use char(36)"), Yes),
        Class::Bits => row(
            With("the value is a string of `0` and `1` characters"),
            With(
                "the value is a string of `0` and `1` characters, or an integer. `bit(1)` also accepts booleans",
            ),
            Absent("use an INTEGER column"),
        ),
        Class::Json => row(
            Yes,
            With(
                "on MariaDB, this is a longtext column with a json_valid check, and the text is stored unchanged",
            ),
            With("the JSON text is stored unchanged"),
        ),

        // These are dates and times.
        Class::TimeWithOffset => row(Yes, Absent("use a text column"), Absent("use a TEXT column")),
        Class::WallTime => row(
            Yes,
            With("the year must be between 0001 and 9999"),
            With("values are stored as fixed-width ISO 8601 text. The year must be between 0001 and 9999"),
        ),
        Class::Instant => row(
            Yes,
            With(
                "the range ends on 2038-01-19. The stored instant does not depend on the server's time zone",
            ),
            With("values are stored as ISO 8601 text in UTC. The year must be between 0001 and 9999"),
        ),
        Class::Year => row(
            Absent("use an integer column"),
            With("the range is 1901 to 2155"),
            Absent("use an integer column"),
        ),
        Class::Interval => {
            row(Yes, Absent("use an integer or a text column"), Absent("use an integer or a text column"))
        }

        // Most of these classes exist in only one database.
        Class::Network => row(
            Yes,
            With("only MariaDB has these types. On MySQL, use a text column"),
            Absent("use a TEXT column"),
        ),
        Class::Array => row(
            With("the value is a JSON array whose elements fit the element type"),
            Absent("use a JSON column"),
            Absent("use a JSON column"),
        ),
        Class::Domain => row(
            With("a domain accepts the same values as its base type. The server checks its constraints"),
            Absent("use a CHECK constraint on the column"),
            Absent("use a CHECK constraint on the column"),
        ),
        Class::Untyped => row(
            Absent("use a jsonb column"),
            Absent("use a JSON column"),
            With(
                "`ANY` is supported only in STRICT tables. In other tables, SQLite would convert text that \
                 looks like a number into a number",
            ),
        ),
        Class::Money => row(
            With("the value is a number, or a string in the format of the server's locale"),
            Absent("use a decimal column"),
            Absent("use a DECIMAL column"),
        ),
        Class::Xml => row(With(PARSED), Absent("use a text column"), Absent("use a TEXT column")),
        Class::Range => row(
            With(PARSED),
            Absent("use one column for each bound"),
            Absent("use one column for each bound"),
        ),
        Class::Geometry => row(
            With(
                "the value is a string that the server parses. A point can also be an object with `x` and `y`",
            ),
            No(
                "write the data to numeric, text or json columns, and compute the geometry in a generated column",
            ),
            Absent("use numeric columns"),
        ),
        Class::Search => row(
            With(PARSED),
            Absent("use a FULLTEXT index"),
            Absent("use a virtual table that is filled by triggers"),
        ),
        Class::Misread => row(
            Absent("use a text column"),
            Absent("use a text column"),
            No("in such a column, SQLite converts numeric text to a number, so \"007\" would be stored \
                 as 7. Declare the column as TEXT or without a type, or as ANY in a STRICT table"),
        ),
    }
}

const PARSED: &str = "the value is a string that the server parses";
const NO_TYPE: &str = "there is no such type";
pub(crate) const UNKNOWN_EQUALITY: &str =
    "oncesink cannot tell reliably whether two values of this type are equal";

/// Returns on which databases a column of this class can be a key column. That requires knowing for certain
/// when two of its values are equal.
pub const fn as_key(class: Class) -> CapabilityRow {
    match class {
        Class::Text => row(
            With("a key column must have a deterministic collation"),
            With("key values are compared using the column's collation"),
            With("the unique index of a key column must use the BINARY collation"),
        ),
        Class::FoldedText => row(No(UNKNOWN_EQUALITY), Absent(NO_TYPE), Absent(NO_TYPE)),
        Class::Json => row(No(UNKNOWN_EQUALITY), No(UNKNOWN_EQUALITY), No(UNKNOWN_EQUALITY)),
        Class::Array => row(No(UNKNOWN_EQUALITY), Absent(NO_TYPE), Absent(NO_TYPE)),
        Class::Money | Class::Xml | Class::Range | Class::Geometry | Class::Search => {
            CapabilityRow { postgres: No(UNKNOWN_EQUALITY), ..written(class) }
        }
        // The values of the remaining classes have a canonical form, so every writable type can be a key.
        other => {
            let row = written(other);
            CapabilityRow {
                postgres: without_caveat(row.postgres),
                mysql: without_caveat(row.mysql),
                sqlite: without_caveat(row.sqlite),
            }
        }
    }
}

/// Removes the caveat from a supported cell, because it is about writing values and not about keys.
const fn without_caveat(holds: Support) -> Support {
    match holds {
        Yes | With(_) => Yes,
        refused => refused,
    }
}
