//! The table itself: a function of a row's name for each part of it, so that no row and no cell can be missing.

use super::Holds::{Absent, No, With, Yes};
use super::{Choice, Class, Goes, Holds, ONE_WRITER, Row, Rules, Target};
use crate::plan::Mode;

const fn row(postgres: Holds, mysql: Holds, sqlite: Holds) -> Row {
    Row { postgres, mysql, sqlite }
}

/// Ways of writing.
pub const fn mode(mode: Mode) -> Row {
    match mode {
        Mode::Insert | Mode::Update => row(Yes, Yes, Yes),
        Mode::Upsert => row(
            With(
                "a BEFORE INSERT trigger fires also for a row that turns out to be there: that is how ON CONFLICT works",
            ),
            With(
                "ON DUPLICATE KEY UPDATE cannot name the index that it goes by: a table with another unique index is refused, unless `accept_unique_indexes` names it; BEFORE INSERT triggers fire also for a row that turns out to be there",
            ),
            With("BEFORE INSERT triggers fire also for a row that turns out to be there"),
        ),
        Mode::InsertIgnore => row(
            Yes,
            With(
                "by ON DUPLICATE KEY UPDATE of a column with itself, which needs the right to UPDATE: INSERT IGNORE would cut and clamp values in silence",
            ),
            Yes,
        ),
    }
}

/// What else the file may ask for.
pub const fn option(choice: Choice) -> Row {
    match choice {
        Choice::Tombstone | Choice::Zone | Choice::DeadLetters => row(Yes, Yes, Yes),
        Choice::ForeignKeyWait => row(Yes, Yes, With("PRAGMA foreign_keys is on for every session")),
        Choice::AcceptUniqueIndexes => row(
            No(
                "ON CONFLICT names the index of the key, and no other decides which row is met; leave the key out",
            ),
            With("for upsert, and for insert-ignore with a key"),
            No(
                "ON CONFLICT names the index of the key, and no other decides which row is met; leave the key out",
            ),
        ),
        Choice::ExtraColumn => row(Yes, Yes, Yes),
        Choice::Schema => row(
            Yes,
            With(
                "the schema is another database of the same server, which commits together with the offsets",
            ),
            No(
                "the only schema is main, since other files are never attached: they would not be committed together with the offsets",
            ),
        ),
        Choice::Writers => row(Yes, Yes, No(ONE_WRITER)),
        Choice::Processes => {
            row(Yes, Yes, No("one process holds the file; a second one is refused, by name"))
        }
        Choice::Password => row(Yes, Yes, No("a SQLite file takes no password: leave the key out")),
        Choice::Tls => row(Yes, Yes, Absent("there is no server")),
        Choice::AsynchronousCommit => row(
            With(
                "`synchronous_commit = off` for the transactions of rows; claims wait for the disk, and for everything before them",
            ),
            No(
                "what a commit waits for is the server's to say (`innodb_flush_log_at_trx_commit`), and no session may choose; leave the key out: whatever the server does, rows and offset are lost together and read again",
            ),
            With(
                "`synchronous = NORMAL` for the transactions of rows; claims wait for the disk, and for everything before them",
            ),
        ),
        Choice::Pooler => row(
            With(
                "PgBouncer in transaction mode: nothing of ours outlives a transaction; many rows by key go as arrays, since no temporary table stays",
            ),
            No(
                "its sessions have settings of their own, which a pooler would hand to others; connect past the pooler, and leave the key out",
            ),
            Absent("there is no server"),
        ),
        Choice::Hosts => row(
            With("all sessions go to the one that takes writes"),
            With("all sessions go to the one that takes writes"),
            Absent("there is no server"),
        ),
        Choice::OwnStatements => row(
            With("a COMMIT of its own is found before ours, by name, and what it wrote by then stays"),
            With("they run inside XA, where DDL and COMMIT are refused before anything is kept"),
            With("a COMMIT of its own is refused"),
        ),
    }
}

/// What the keys of the file say together with a mode.
pub const fn rules(mode: Mode) -> Rules {
    match mode {
        Mode::Insert => Rules {
            key: Goes::Not,
            delete: Goes::May,
            tombstone: Goes::Not,
            accept_unique_indexes: Goes::Not,
            folds: false,
        },
        Mode::Upsert => Rules {
            key: Goes::May,
            delete: Goes::Must,
            tombstone: Goes::May,
            accept_unique_indexes: Goes::May,
            folds: true,
        },
        Mode::Update => Rules {
            key: Goes::May,
            delete: Goes::Must,
            tombstone: Goes::May,
            accept_unique_indexes: Goes::Not,
            folds: true,
        },
        Mode::InsertIgnore => Rules {
            key: Goes::May,
            delete: Goes::May,
            tombstone: Goes::Not,
            accept_unique_indexes: Goes::May,
            folds: false,
        },
    }
}

/// Whether values of a class are written.
pub const fn written(class: Class) -> Row {
    match class {
        Class::Integer | Class::Date | Class::TimeOfDay | Class::Bytes => row(Yes, Yes, Yes),
        Class::Unsigned => row(
            With("32 bits; wider ones go to a `numeric` column"),
            Yes,
            No("its numbers do not fit into 64 bits with a sign; declare the column INTEGER or TEXT"),
        ),
        Class::Decimal => row(
            With("exact, any number of digits"),
            With("exact, within precision and scale"),
            With(
                "a number with a fraction has at most 15 digits, since SQLite keeps it as a float; TEXT keeps any number as it is written",
            ),
        ),
        Class::Float => row(Yes, Yes, Yes),
        Class::Boolean => row(
            Yes,
            With(
                "kept as 1 and 0; other whole numbers of eight bits are taken as they are; `bit(1)` takes booleans too",
            ),
            With("kept as 1 and 0"),
        ),
        Class::Text => row(
            With("U+0000 is bad, since Postgres cannot hold it"),
            With("characters that the column's character set lacks are bad; U+0000 is kept"),
            With("U+0000 is kept"),
        ),
        Class::FoldedText => row(
            With("the extension's type"),
            Absent("by the column's collation"),
            Absent("by the column's collation"),
        ),
        Class::Enum => row(
            With("a label that is added later works at once"),
            With("a label that is added later works when the table has been read again"),
            Absent("a TEXT column with a CHECK does the same"),
        ),
        Class::Set => row(
            Absent("an array, or jsonb"),
            With("a string with commas between the labels, or a JSON array of them"),
            Absent("a JSON column"),
        ),
        Class::Uuid => row(Yes, With("MariaDB's type; on MySQL a char(36) column keeps the text"), Yes),
        Class::Bits => row(
            With("a string of `0` and `1`"),
            With("a string of `0` and `1`, or a whole number; of one bit also `true` and `false`"),
            Absent("an INTEGER column"),
        ),
        Class::Json => row(
            Yes,
            With(
                "MariaDB: a longtext column with the check json_valid, as its type JSON is; kept as the text that was received",
            ),
            With("kept as the text that was received"),
        ),
        Class::TimeWithOffset => row(Yes, Absent("a text column"), Absent("a TEXT column")),
        Class::WallTime => {
            row(Yes, With("years 0001 to 9999"), With("ISO 8601 text of one width; years 0001 to 9999"))
        }
        Class::Instant => row(
            Yes,
            With("`timestamp` ends with 2038-01-19; the session's zone is UTC, whatever the server's is"),
            With("ISO 8601 text in UTC; years 0001 to 9999"),
        ),
        Class::Year => row(Absent("a whole number"), With("1901 to 2155"), Absent("a whole number")),
        Class::Interval => row(Yes, Absent("a whole number, or text"), Absent("a whole number, or text")),
        Class::Network => row(Yes, With("MariaDB's types; on MySQL a text column"), Absent("a TEXT column")),
        Class::Array => row(
            With("a JSON array of what its elements take"),
            Absent("a JSON column"),
            Absent("a JSON column"),
        ),
        Class::Domain => row(
            With("as the type that it is made of; its rules are the server's to judge"),
            Absent("a CHECK of the column's own"),
            Absent("a CHECK of the column's own"),
        ),
        Class::Untyped => {
            row(Absent("a jsonb column"), Absent("a JSON column"), With("`ANY` in STRICT tables only"))
        }
        Class::Money => row(
            No("its text depends on the server's locale; make the column numeric"),
            Absent("a decimal column"),
            Absent("a DECIMAL column"),
        ),
        Class::Xml => row(No("make the column text"), Absent("a text column"), Absent("a TEXT column")),
        Class::Range => row(
            No("JSON has no form of it; make two columns of it, and a generated one of them"),
            Absent("two columns"),
            Absent("two columns"),
        ),
        Class::Geometry => row(
            No(
                "JSON has no one form of it; make the column numbers, text or jsonb, and a generated one of them",
            ),
            No(
                "JSON has no one form of it; make the column numbers, text or json, and a generated one of them",
            ),
            Absent("columns of numbers"),
        ),
        Class::Search => row(
            No("make a generated column of it, from a column of text"),
            Absent("a FULLTEXT index"),
            Absent("a virtual table that triggers fill"),
        ),
        Class::Misread => row(
            Absent("a text column"),
            Absent("a text column"),
            No(
                "SQLite gives such a column numeric affinity and would turn \"007\" into 7; declare it TEXT, or without a type",
            ),
        ),
    }
}

const NO_TYPE: &str = "there is no such type";
const DOCUMENTS: &str = "two of its values can be equal and still differ";

/// Whether a column of a class can be a key column: then it is certain when two of its values are one key.
pub const fn as_key(class: Class) -> Row {
    match class {
        Class::Text => row(
            With("with a deterministic collation"),
            With(
                "texts that the column's collation takes for equal are one key: the server is asked where that is not certain",
            ),
            With("in an index of collation BINARY"),
        ),
        Class::FoldedText => row(
            No("two of its values can be equal and still differ, as only the server knows"),
            Absent(NO_TYPE),
            Absent(NO_TYPE),
        ),
        Class::Json => row(No(DOCUMENTS), No(DOCUMENTS), No(DOCUMENTS)),
        Class::Array => row(No(DOCUMENTS), Absent(NO_TYPE), Absent(NO_TYPE)),
        // Where every value that is written has one form, or one is made of it.
        other => {
            let row = written(other);
            Row { postgres: bare(row.postgres), mysql: bare(row.mysql), sqlite: bare(row.sqlite) }
        }
    }
}

/// Without what is to be known of the values themselves.
const fn bare(holds: Holds) -> Holds {
    match holds {
        Yes | With(_) => Yes,
        refused => refused,
    }
}

/// The types of a class on a database.
pub(super) const fn types(class: Class, target: Target) -> &'static [&'static str] {
    match target {
        Target::Postgres => postgres(class),
        Target::Mysql => mysql(class),
        Target::Sqlite => sqlite(class),
    }
}

const fn postgres(class: Class) -> &'static [&'static str] {
    match class {
        Class::Integer => &["smallint", "integer", "bigint"],
        Class::Unsigned => &["oid"],
        Class::Decimal => &["numeric"],
        Class::Float => &["real", "double precision"],
        Class::Boolean => &["boolean"],
        Class::Text => &["text", "varchar", "char", "\"char\"", "name"],
        Class::FoldedText => &["citext"],
        Class::Enum => &["an enum"],
        Class::Uuid => &["uuid"],
        Class::Bytes => &["bytea"],
        Class::Bits => &["bit", "varbit"],
        Class::Json => &["json", "jsonb"],
        Class::Date => &["date"],
        Class::TimeOfDay => &["time"],
        Class::TimeWithOffset => &["timetz"],
        Class::WallTime => &["timestamp"],
        Class::Instant => &["timestamptz"],
        Class::Interval => &["interval"],
        Class::Network => &["inet", "cidr", "macaddr", "macaddr8"],
        Class::Array => &["an array"],
        Class::Domain => &["a domain"],
        Class::Money => &["money"],
        Class::Xml => &["xml"],
        Class::Range => &["int4range", "int8range", "numrange", "tsrange", "tstzrange", "daterange"],
        Class::Geometry => &["point", "line", "lseg", "box", "path", "polygon", "circle"],
        Class::Search => &["tsvector", "tsquery"],
        Class::Set | Class::Year | Class::Untyped | Class::Misread => &[],
    }
}

const fn mysql(class: Class) -> &'static [&'static str] {
    match class {
        Class::Integer => &["tinyint", "smallint", "mediumint", "int", "bigint"],
        Class::Unsigned => &[
            "tinyint unsigned",
            "smallint unsigned",
            "mediumint unsigned",
            "int unsigned",
            "bigint unsigned",
        ],
        Class::Decimal => &["decimal"],
        Class::Float => &["float", "double"],
        Class::Boolean => &["tinyint(1)"],
        Class::Text => &["char", "varchar", "tinytext", "text", "mediumtext", "longtext"],
        Class::Enum => &["enum"],
        Class::Set => &["set"],
        Class::Uuid => &["uuid"],
        Class::Bytes => &["binary", "varbinary", "tinyblob", "blob", "mediumblob", "longblob"],
        Class::Bits => &["bit"],
        Class::Json => &["json"],
        Class::Date => &["date"],
        Class::TimeOfDay => &["time"],
        Class::WallTime => &["datetime"],
        Class::Instant => &["timestamp"],
        Class::Year => &["year"],
        Class::Network => &["inet4", "inet6"],
        Class::Geometry => &[
            "geometry",
            "point",
            "linestring",
            "polygon",
            "multipoint",
            "multilinestring",
            "multipolygon",
            "geometrycollection",
        ],
        Class::FoldedText
        | Class::TimeWithOffset
        | Class::Interval
        | Class::Array
        | Class::Domain
        | Class::Untyped
        | Class::Money
        | Class::Xml
        | Class::Range
        | Class::Search
        | Class::Misread => &[],
    }
}

const fn sqlite(class: Class) -> &'static [&'static str] {
    match class {
        Class::Integer => {
            &["INTEGER", "INT", "BIGINT", "INT8", "INT4", "MEDIUMINT", "SMALLINT", "INT2", "TINYINT"]
        }
        Class::Unsigned => &["UNSIGNED BIG INT"],
        Class::Decimal => &["NUMERIC", "DECIMAL"],
        Class::Float => &["REAL", "DOUBLE", "DOUBLE PRECISION", "FLOAT"],
        Class::Boolean => &["BOOLEAN", "BOOL"],
        Class::Text => &[
            "TEXT",
            "CLOB",
            "CHAR",
            "CHARACTER",
            "NCHAR",
            "NATIVE CHARACTER",
            "VARCHAR",
            "CHARACTER VARYING",
            "VARYING CHARACTER",
            "NVARCHAR",
        ],
        Class::Uuid => &["UUID"],
        Class::Bytes => &["BLOB", "BINARY", "VARBINARY"],
        Class::Json => &["JSON", "JSONB"],
        Class::Date => &["DATE"],
        Class::TimeOfDay => &["TIME"],
        Class::WallTime => &["DATETIME", "TIMESTAMP", "TIMESTAMP WITHOUT TIME ZONE"],
        Class::Instant => &["TIMESTAMPTZ", "TIMESTAMP WITH TIME ZONE"],
        Class::Untyped => &["ANY", "no type"],
        Class::Misread => &["STRING", "ANY"],
        Class::FoldedText
        | Class::Enum
        | Class::Set
        | Class::Bits
        | Class::TimeWithOffset
        | Class::Year
        | Class::Interval
        | Class::Network
        | Class::Array
        | Class::Domain
        | Class::Money
        | Class::Xml
        | Class::Range
        | Class::Geometry
        | Class::Search => &[],
    }
}
