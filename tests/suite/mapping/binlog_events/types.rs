//! A value of every MySQL type arrives unchanged. The notations follow the output of Maxwell 1.45 and its
//! `ColumnDef` classes, and Canal's `RowsLogBuffer` and `LogEventConvert`.

use super::{Tool, pipeline_with, run};
use crate::harness::{TestDatabaseServer, on_both};

on_both!(
    every_type_from_maxwell_is_copied,
    every_type_from_canal_is_copied,
    binary_key_that_ends_in_zero_has_one_row
);

/// Each line has the column types for MySQL and Postgres, the JSON from Maxwell and Canal, the stored value
/// in the SQL of both databases, and the row of the manual's table. An empty cell repeats its left neighbour,
/// in quotes for Canal. A dash means that the line does not apply to a tool.
const VALUES: &str = r#"
tinyint | smallint | -128 | | -128 | |
tinyint unsigned | smallint | 255 | | 255 | |
smallint | | -32768 | | -32768 | |
smallint unsigned | integer | 65535 | | 65535 | |
mediumint | integer | -8388608 | | -8388608 | |
mediumint unsigned | integer | 16777215 | | 16777215 | |
integer | | -2147483648 | | -2147483648 | |
integer unsigned | bigint | 4294967295 | | 4294967295 | |
bigint | | -9223372036854775808 | | -9223372036854775808 | |
bigint unsigned | numeric(20) | 18446744073709551615 | | 18446744073709551615 | |
boolean | | 1 | | true | |
boolean | | 0 | | false | |
decimal(24,4) | | -12345678901234567890.0100 | | -12345678901234567890.01 | |
float | real | 12.34 | | CAST(12.34 AS float) | '12.34' |
double precision | | 1.234567890123456E7 | | 12345678.90123456 | |
bit(1) | boolean | 1 | | 1 | true |
bit(1) | | 0 | | b'0' | | `bit
bit(8) | | 101 | | b'01100101' | | `bit
bit(64) | | 18446744073709551614 | | 18446744073709551614 | x'fffffffffffffffe' | `bit
date | | "1000-01-01" | | '1000-01-01' | |
date | | "0000-00-00" | | NULL | |
datetime(6) | timestamp | "2026-03-29 02:30:00.000001" | | '2026-03-29 02:30:00.000001' | |
datetime | timestamp | "0000-00-00 00:00:00" | | NULL | |
timestamp(3) NULL | timestamptz | "2026-11-30 12:00:00.120" | | from_unixtime(1796040000.12) | '2026-11-30 12:00:00.12Z' |
timestamp(3) NULL | timestamptz | "0000-00-00 00:00:00.000" | | NULL | |
time(6) | | "23:59:59.999999" | | '23:59:59.999999' | |
time | interval | - | "-838:59:59" | '-838:59:59' | |
year | smallint | 2155 | | 2155 | |
year | smallint | - | "0000" | 0 | |
char(4) | | "ab" | | 'ab' | |
varchar(9) | | "Åse \uD83D\uDEA4" | "Åse 🚤" | 'Åse 🚤' | |
tinytext | text | "" | | '' | |
text | | "007" | | '007' | |
mediumtext | text | "null" | | 'null' | |
longtext | text | null | null | NULL | |
binary(16) | bytea | "/w==" | "ÿ" | x'ff000000000000000000000000000000' | '\xff000000000000000000000000000000' | `binary
varbinary(9) | bytea | "/wA=" | "ÿ\u0000" | x'ff00' | '\xff00' | `varbinary
tinyblob | bytea | "" | | '' | | `varbinary
blob | bytea | "/9g=" | "ÿØ" | x'ffd8' | '\xffd8' | `varbinary
mediumblob | bytea | "iVA=" | "\u0089P" | x'8950' | '\x8950' | `varbinary
longblob | bytea | "Ilw=" | "\"\\" | x'225c' | '\x225c' | `varbinary
enum('a','b') | text | "b" | "2" | 'b' | | `enum
enum('b','a') | text | "a" | "1" | 'a' | | `enum
set('a','b') | text | ["a","b"] | "3" | 'a,b' | | `set
set('a','b') | text[] | ["b"] | "2" | 'b' | '{b}' | `set
set('a','b') | text | [] | "0" | '' | | `set
set('a','b') | text[] | [""] | "0" | '' | '{}' | `set
json | jsonb | {"a": 1} | "{\"a\": 1}" | json_object('a', 1) | '{"a": 1}' | `json
json | jsonb | 7 | | json_extract('7', '$') | '7' | `json
json | jsonb | - | "null" | json_extract('null', '$') | 'null' | `json
text | | "POINT (1 2)" | - | 'POINT (1 2)' | | Spatial
blob | bytea | - | "æ\u0010\u0000\u0000\u0001\u0007\u0000\u0000\u0000\u0000\u0000\u0000\u0000" | x'e6100000010700000000000000' | '\xe6100000010700000000000000' | Spatial
"#;

/// One line of [`VALUES`], for one tool and one database.
struct Column {
    definition: String,
    field: String,
    options: String,
    /// The condition that the right value meets.
    condition: String,
}

impl Column {
    fn parse<P: TestDatabaseServer>(tool: Tool, name: &str, line: &str) -> Option<Self> {
        let cells = Vec::from_iter(line.split('|').map(str::trim));
        let for_database = |mysql: usize| match cells[mysql + 1] {
            postgres if P::KIND == "postgres" && !postgres.is_empty() => postgres,
            _ => cells[mysql],
        };

        let json = match cells[2 + tool as usize] {
            "-" => return None,
            "" => format!("\"{}\"", cells[2].trim_matches('"')),
            json => json.to_owned(),
        };
        Some(Self {
            definition: format!("{name} {}", for_database(0)),
            field: format!("\"{name}\":{json}"),
            options: if cells[6].is_empty() { String::new() } else { tool.column_options(name, cells[6]) },
            condition: format!("{name} = {}", for_database(4)).replace("= NULL", "IS NULL"),
        })
    }
}

async fn every_type_from_maxwell_is_copied<P: TestDatabaseServer>() {
    assert_copied::<P>(Tool::Maxwell).await;
}

async fn every_type_from_canal_is_copied<P: TestDatabaseServer>() {
    assert_copied::<P>(Tool::Canal).await;
}

async fn assert_copied<P: TestDatabaseServer>(tool: Tool) {
    let lines = VALUES.trim().lines().enumerate();
    let columns =
        Vec::from_iter(lines.filter_map(|(nth, line)| Column::parse::<P>(tool, &format!("c{nth}"), line)));
    let join =
        |part: fn(&Column) -> &str, separator| Vec::from_iter(columns.iter().map(part)).join(separator);

    let row = format!("{{\"id\":1,{}}}", join(|column| &column.field, ","));
    let table = format!("id integer PRIMARY KEY, {}", join(|column| &column.definition, ","));
    let recipe = tool.recipe(&(join(|column| &column.options, "") + "non_finite = 'null'"));
    let pipeline = pipeline_with::<P>(&table, &[tool.event("insert", &row, "")]).await;

    run(&pipeline, &recipe, "run --until-end").await.assert_success();

    for Column { definition, field, condition, .. } in &columns {
        assert_eq!(
            pipeline.schema.count(&format!("boats WHERE {condition}")).await,
            1,
            "{definition}: {field}"
        );
    }
    assert!(run(&pipeline, &recipe, "verify").await.assert_success().contains("equal"));
}

async fn binary_key_that_ends_in_zero_has_one_row<P: TestDatabaseServer>() {
    let tool = Tool::Maxwell;
    let events = [
        r#"{"database":"maxwell","table":"bootstrap","type":"insert","data":{"id":1}}"#.to_owned(),
        tool.event("bootstrap-insert", r#"{"id":"AQEBAQEBAQEBAQEBAQEBAA==","name":"Alma"}"#, ""),
        tool.event("bootstrap-insert", r#"{"id":"AgICAgICAgICAgICAgICAA==","name":"Cora"}"#, ""),
        tool.event("update", r#"{"id":"AQEBAQEBAQEBAQEBAQEB","name":"Bris"}"#, r#","old":{"name":"Alma"}"#),
        tool.event("update", r#"{"id":"Aw==","name":"Cora"}"#, r#","old":{"id":"AgICAgICAgICAgICAgIC"}"#),
    ];
    let key_type = if P::KIND == "mysql" { "binary(16)" } else { "bytea" };
    let pipeline = pipeline_with::<P>(&format!("id {key_type} PRIMARY KEY, name text"), &events).await;

    let recipe = tool.recipe(&tool.column_options("id", "`binary"));
    run(&pipeline, &recipe, "run --until-end").await.assert_success();

    let rows = pipeline.schema.texts("SELECT concat(name, length(id)) FROM boats ORDER BY id").await;
    assert_eq!(rows, ["Bris16", "Cora16"]);
}
