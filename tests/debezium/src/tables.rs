//! The captured tables. Each tests one difficulty of change events, and one has the types that the sinks can
//! write.
//!
//! Values that Debezium itself does not preserve are omitted: the leading zeros of `varbit`, the offset of a
//! `timetz`, and nested arrays.

use crate::column::{Column, column};
use crate::place::Kind;
use crate::source::Stream;
use crate::special;

/// These types are created in `public`, so that a source and its copy share them.
pub(crate) const POSTGRES_TYPES: &str = "CREATE TYPE mood AS ENUM ('calm', 'rough sea');
    CREATE DOMAIN positive AS integer CHECK (VALUE > 0); CREATE EXTENSION citext";
/// For a server that has pgvector and PostGIS.
pub(crate) const POSTGRES_EXTENSIONS: &str =
    "CREATE EXTENSION hstore; CREATE EXTENSION isn; CREATE EXTENSION ltree;
    CREATE EXTENSION vector; CREATE EXTENSION postgis; CREATE TYPE berth AS (pier text, place integer)";

/// The schema of this table changes in the middle of the run.
const ALTERED: &str = "accounts";
/// The key of this table has a text column `code`, in addition to the usual `id`.
const COMPOSITE_KEY: &str = "order_lines";
/// The topic of this table has one partition, because a TRUNCATE is ordered only within its partition.
pub(crate) const TRUNCATED: &str = "carts";
/// Postgres stores the values of this table out of line, and logs only those that an update changes.
pub(crate) const LARGE: &str = "documents";
/// This table has infinite and NaN values, which MySQL cannot store.
const INFINITE: &str = "endless";
/// Types that only Postgres has, including those of extensions.
const SPECIAL: &str = "special";

const TEXTS: &[&str] = &["no. #", "", "null", "1234", "it's \"so\" \\ \t\n ", "Åsa 港 ⛵ 🦀 #"];
const BYTES: &[&str] = &["", "00", "ff00#80"];
const UUID: &str = "5b0a1e2c-77d0-4c39-9f1e-0c2a44#";
const DOCUMENTS: &[&str] =
    &[r#"{"n": #, "deep": {"list": [1.5, null, "å\"\n"]}}"#, "[]", "\"text\"", "17", "null"];

pub(crate) struct Table {
    pub(crate) name: &'static str,
    /// The table's share of the changes, relative to the other tables.
    pub(crate) share: usize,
    /// The columns, without the key.
    pub(crate) columns: Vec<Column>,
}

impl Table {
    fn new(name: &'static str, share: usize, columns: impl IntoIterator<Item = Column>) -> Self {
        Self { name, share, columns: columns.into_iter().collect() }
    }

    pub(crate) fn partitions(&self) -> i32 {
        if self.name == TRUNCATED { 1 } else { 3 }
    }

    pub(crate) fn fits(&self, kind: Kind) -> bool {
        ![INFINITE, SPECIAL].contains(&self.name) || kind == Kind::Postgres
    }

    /// The names of the key's columns.
    pub(crate) fn key_columns(&self) -> &'static str {
        if self.name == COMPOSITE_KEY { "id, code" } else { "id" }
    }

    /// Returns the column names and literals for the key of the row with this number.
    pub(crate) fn key(&self, row: u32) -> Vec<(&'static str, String)> {
        match self.name {
            COMPOSITE_KEY => vec![("id", (row / 3).to_string()), ("code", format!("'å \"{}\"'", row % 3))],
            _ => vec![("id", row.to_string())],
        }
    }

    /// Returns the DDL of the table. Every change sets `version`, because MySQL does not log an update that
    /// changes nothing.
    pub(crate) fn create(&self, kind: Kind) -> String {
        let name = self.name;
        let key = self.key_columns();
        let code = if name == COMPOSITE_KEY { "code varchar(20), " } else { "" };
        let columns: String = self.columns.iter().map(|column| column.definition(kind) + ", ").collect();
        let mut sql = format!(
            "CREATE TABLE {name} (id bigint, {code}version integer NOT NULL, {columns}PRIMARY KEY ({key}))"
        );
        if name == LARGE && kind == Kind::Postgres {
            // If these values were compressed, they would be stored inline.
            for column in &self.columns {
                sql += &format!("; ALTER TABLE {name} ALTER {} SET STORAGE EXTERNAL", column.name);
            }
        }
        if name == SPECIAL {
            // Otherwise Debezium sends null for a large vector that an update does not change.
            sql += &format!("; ALTER TABLE {name} REPLICA IDENTITY FULL");
        }
        sql
    }
}

/// Returns the tables of a stream, before or after the schema change.
pub(crate) fn of(stream: Stream, altered: bool) -> Vec<Table> {
    let item = || [column("item", "text", "text", TEXTS), column("quantity", "integer", "int", &["#", "0"])];
    let mut tables = vec![
        Table::new(ALTERED, 20, usual_types().into_iter().chain(changing_columns(altered))),
        Table::new(COMPOSITE_KEY, 12, item()),
        Table::new(TRUNCATED, 8, item()),
        Table::new(LARGE, 2, large_columns(stream.kind)),
    ];
    match (stream.schemas, stream.kind) {
        // Without schemas, many of these types would need a column option in the sink's configuration.
        (false, _) => {}
        (true, Kind::Mysql) => {
            tables.push(Table::new("kinds", 5, common_types().into_iter().chain(mysql_types())))
        }
        (true, Kind::Postgres) => {
            tables.push(Table::new("kinds", 5, common_types().into_iter().chain(postgres_types())));
            tables.push(Table::new(INFINITE, 1, infinite_columns()));
            tables.push(Table::new(SPECIAL, 5, special::columns()));
        }
    }
    tables
}

/// Returns the columns that the schema change affects. The first gets another scale, so that the same bytes
/// mean another number. The second is replaced by a new column.
fn changing_columns(altered: bool) -> [Column; 2] {
    match altered {
        false => [
            column("balance", "numeric(12,2)", "decimal(12,2)", &["#.25", "-#.01", "0"]),
            column("fax", "text", "text", TEXTS),
        ],
        true => [
            column("balance", "numeric(16,4)", "decimal(16,4)", &["#.2501", "-#.01", "0"]),
            column("mail", "text", "text", TEXTS),
        ],
    }
}

/// Returns the part of the schema change that applies to both the source and its copies.
pub(crate) fn shared_schema_change(kind: Kind) -> Vec<String> {
    let [wider, new] = changing_columns(true).map(|column| column.definition(kind));
    let widen = match kind {
        Kind::Postgres => format!("ALTER {}", wider.replacen(' ', " TYPE ", 1)),
        Kind::Mysql => format!("MODIFY {wider}"),
    };
    vec![format!("ALTER TABLE {ALTERED} {widen}, ADD {new}")]
}

/// Returns the part of the schema change that applies only to the source.
pub(crate) fn source_schema_change() -> Vec<String> {
    let [_, old] = changing_columns(false);
    vec![format!("ALTER TABLE {ALTERED} DROP {}", old.name)]
}

/// Returns columns with large values. Debezium marks an unavailable value differently for each type.
fn large_columns(source: Kind) -> Vec<Column> {
    let list = |first: &str, other: &str, count| format!("[{first}{}]", format!(",{other}").repeat(count));
    let words = list("\"#\"", "\"a word or two of many\"", 120);
    let uuid = format!("\"{UUID}\"");
    let mut columns = vec![
        column("body", "text", "mediumtext", &[&format!("# {}", "long ".repeat(600)), "short"]),
        column("extra", "jsonb", "json", &[&words]),
        column("scan", "bytea", "mediumblob", &[&format!("#{}", "00ff".repeat(1_200))]),
    ];
    if source == Kind::Postgres {
        columns.extend([
            column("words", "text[]", "json", &[&words]),
            column("numbers", "bigint[]", "json", &[&list("#", "7", 300)]),
            column("tokens", "uuid[]", "json", &[&list(&uuid, &uuid, 150)]),
        ]);
    }
    columns
}

#[rustfmt::skip]
fn usual_types() -> Vec<Column> {
    vec![
        column("holder", "varchar(60)", "varchar(60)", TEXTS),
        column("active", "boolean", "tinyint(1)", &["1", "0"]),
        column("born", "date", "date", &["2026-11-30", "1969-12-31", "9999-12-31"]),
        column("opens", "time(6)", "time(6)", &["00:00:00", "08:15:00.#", "23:59:59.999999"]),
        column("since_ms", "timestamp(3)", "datetime(3)", &["2026-11-30 08:15:00.25", "1969-12-31 23:59:59.999"]),
        column("since_us", "timestamp(6)", "datetime(6)", &["2026-03-29 02:30:00.#", "1901-01-01 00:00:00", "9999-12-31 23:59:59.999999"]),
        column("seen", "timestamptz", "timestamp(6) NULL", &["2026-11-30 23:15:00.#", "2038-01-19 03:14:07"]),
    ]
}

#[rustfmt::skip]
fn common_types() -> Vec<Column> {
    vec![
        column("a_smallint", "smallint", "smallint", &["-32768", "32767"]),
        column("a_integer", "integer", "int", &["-2147483648", "2147483647", "#"]),
        column("a_bigint", "bigint", "bigint", &["-9223372036854775808", "9223372036854775807"]),
        column("a_decimal", "numeric(65,30)", "decimal(65,30)", &["#####12345.#####", "-#####.#", "-0.000000000000000000000000000001"]),
        column("a_whole_decimal", "numeric(10,0)", "decimal(10,0)", &["1234", "128", "-128", "0"]),
        // MySQL prints six digits of a float.
        column("a_float", "real", "float", &["0.1", "-1.5e30", "#"]),
        column("a_double", "float8", "double", &["0.30000000000000004", "-1.7976931348623157e308", "#.5"]),
        column("a_char", "char(8)", "char(8)", &["ab", "#åä"]),
        column("a_text", "text", "longtext", TEXTS),
        column("a_blob", "bytea", "longblob", BYTES),
        column("a_document", "jsonb", "json", DOCUMENTS),
        column("a_enum", "public.mood", "enum('calm','rough sea')", &["calm", "rough sea"]),
        column("a_bit", "bit(1)", "bit(1)", &["0", "1"]),
        column("a_bits", "bit(10)", "bit(10)", &["1000000101", "0000000011", "0000000000"]),
        column("a_time", "time(0)", "time", &["00:00:01", "23:59:59"]),
        column("a_wall_time", "timestamp(0)", "datetime", &["1970-01-01 00:00:00", "2026-11-30 08:15:01"]),
    ]
}

#[rustfmt::skip]
fn postgres_types() -> Vec<Column> {
    vec![
        column("a_numeric", "numeric", "decimal(65,30)", &["12.5", "-0.000000000001", "####"]),
        column("a_oid", "oid", "int unsigned", &["#", "4294967295"]),
        column("a_citext", "public.citext", "text", &["MiXed #"]),
        column("a_letter", "\"char\"", "char(1)", &["x"]),
        // There is no column of type `name`, because Debezium sends null for it after the snapshot.
        column("a_uuid", "uuid", "char(36)", &[UUID]),
        column("a_json", "json", "json", DOCUMENTS),
        column("a_timetz", "timetz", "varchar(32)", &["08:15:01.#+00"]),
        // No component is 0, because Debezium would print it and Postgres would not.
        column("a_interval", "interval", "varchar(64)", &["P1Y2M3DT4H5M6.5S", "P-1Y-2M3DT-4H-5M-6S"]),
        column("a_inet", "inet", "varchar(50)", &["192.0.2.1", "2001:db8::1/64"]),
        column("a_cidr", "cidr", "varchar(50)", &["192.0.2.0/24"]),
        column("a_macaddr", "macaddr", "varchar(17)", &["08:00:2b:01:02:03"]),
        column("a_macaddr8", "macaddr8", "varchar(23)", &["08:00:2b:01:02:03:04:05"]),
        column("a_domain", "public.positive", "int", &["#"]),
        column("a_integers", "integer[]", "json", &["[]", "[#,null,-1]"]),
        column("a_texts", "text[]", "json", &[r#"["a,b","",null,"å \"so\""]"#]),
        column("a_decimals", "numeric(10,2)[]", "json", &["[#.25,-0.01]"]),
        column("a_dates", "date[]", "json", &[r#"["2026-11-30","1969-12-31"]"#]),
    ]
}

#[rustfmt::skip]
fn mysql_types() -> Vec<Column> {
    vec![
        column("a_tinyint", "smallint", "tinyint", &["-128", "127"]),
        column("a_mediumint", "integer", "mediumint", &["-8388608", "8388607"]),
        column("a_tinyint_unsigned", "smallint", "tinyint unsigned", &["0", "255"]),
        column("a_smallint_unsigned", "integer", "smallint unsigned", &["65535"]),
        column("a_mediumint_unsigned", "integer", "mediumint unsigned", &["16777215"]),
        column("a_int_unsigned", "bigint", "int unsigned", &["4294967295"]),
        column("a_bigint_unsigned", "numeric(20)", "bigint unsigned", &["#", "18446744073709551615"]),
        column("a_all_bits", "bit(64)", "bit(64)", &[&format!("{:064b}", u64::MAX - 2), &format!("{:064b}", 258)]),
        column("a_tinytext", "text", "tinytext", TEXTS),
        column("a_latin1", "text", "varchar(20) CHARACTER SET latin1", &["Åsa #"]),
        column("a_binary", "bytea", "binary(4)", &["ff#", "01000000"]),
        column("a_varbinary", "bytea", "varbinary(20)", BYTES),
        column("a_tinyblob", "bytea", "tinyblob", BYTES),
        column("a_small_blob", "bytea", "blob", BYTES),
        column("a_year", "integer", "year", &["1901", "2155"]),
        column("a_set", "text", "set('wifi','shower','fuel')", &["", "wifi,fuel"]),
    ]
}

fn infinite_columns() -> [Column; 3] {
    [
        column("a_wall_time", "timestamp", "", &["infinity", "-infinity"]),
        column("a_moment", "timestamptz", "", &["infinity", "-infinity"]),
        column("a_double", "float8", "", &["NaN", "Infinity", "-Infinity"]),
    ]
}
