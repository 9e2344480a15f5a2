//! A record is bad if a column would store its key or its version less exactly than the record has it.

use super::case::{BadAt, Case, Database, Rec, kv, tombstone, v};

cases!(
    fraction_of_a_key,
    fraction_of_a_deleted_key_and_of_a_unique_column,
    fraction_of_a_version,
    repeated_hour,
    nanoseconds_count_only_if_two_keys_differ_in_them,
    whole_number_in_a_float_key only postgres "the rule does not depend on the database",
);

const BY_VALUE: &str = "table = '{t}', mode = 'upsert', delete = 'none', key_from = 'value'";

const fn bad_at(topic: &'static str, offset: i64) -> BadAt {
    (topic, 0, offset, "ambiguous", Some("at"))
}

/// Returns a case whose variants each add options to `common`. `{time}` stands for a local timestamp.
fn case(columns: &str, common: &str, options: &[(&str, &str)], records: &[Rec]) -> Case {
    let mappings =
        Vec::from_iter(options.iter().map(|(name, more)| (*name, format!("{{ {common}{more} }}"))));
    let variants = Vec::from_iter(mappings.iter().map(|(name, mapping)| (*name, mapping.as_str())));
    let mut case = Case::variants("CREATE TABLE {t}_unused (n integer)", &variants, records);

    for (database, time) in
        [(Database::Postgres, "timestamp"), (Database::Mysql, "datetime"), (Database::Sqlite, "timestamp")]
    {
        for (name, _) in options {
            case =
                case.then_on(database, &format!("CREATE TABLE {name} ({})", columns.replace("{time}", time)));
        }
    }
    case
}

fn row(at: &str, n: u8) -> Rec {
    v(&format!(r#"{{"id":1,"at":"{at}","n":{n}}}"#))
}

fn fraction_of_a_key() -> Case {
    case(
        "id integer, at {time}(1) PRIMARY KEY, n integer",
        BY_VALUE,
        &[
            ("plain", ""),
            ("of_mapping", ", round = true"),
            ("of_column", ", columns.at.round = true"),
            ("total", ", columns.n.add = true"),
            ("imported", ", convert_like = 'confluent-jdbc'"),
        ],
        &[row("2026-11-30T10:00:00.200", 1), row("2026-11-30T10:00:00.21", 2)],
    )
    .bad([bad_at("plain", 1), bad_at("of_mapping", 1)])
    .advice(["set round = true in columns.at"])
    .rows("SELECT n FROM plain", ["1"])
    .rows("SELECT n FROM of_column", ["2"])
    .rows("SELECT n FROM total", ["3"])
}

fn fraction_of_a_deleted_key_and_of_a_unique_column() -> Case {
    let whole = r#"{"at":"2026-11-30T10:00:00"}"#;
    let half = r#"{"at":"2026-11-30T10:00:00.5"}"#;
    case(
        "at {time}(0) NOT NULL UNIQUE",
        "table = '{t}'",
        &[
            ("deleting", ", mode = 'upsert', key = ['at'], delete = 'tombstone'"),
            ("ignoring", ", mode = 'insert-ignore'"),
            ("inserting", ""),
        ],
        &[],
    )
    .records([kv(whole, whole), tombstone(half)].map(|record| record.at("deleting", 0)))
    .records([v(whole).at("ignoring", 0), v(half).at("ignoring", 0), v(half).at("inserting", 0)])
    .bad([bad_at("deleting", 1), bad_at("ignoring", 1)])
    .rows("SELECT count(*) FROM deleting", ["1"])
    .rows("SELECT count(*) FROM inserting", ["1"])
}

fn fraction_of_a_version() -> Case {
    case(
        "id integer PRIMARY KEY, at {time}(0), n integer",
        &format!("{BY_VALUE}, newer = 'at', times = 'epoch-ms'"),
        &[("plain", ""), ("rounded", ", columns.at.round = true")],
        &[
            row("2026-11-30T10:00:00.000000001", 1),
            row("2026-11-30T10:00:00.9", 2),
            v(r#"{"id":1,"at":1796032800100,"n":3}"#),
        ],
    )
    .bad([bad_at("plain", 1), bad_at("plain", 2)])
    .advice(["an older record could win"])
    .rows("SELECT n FROM plain", ["1"])
    .rows("SELECT n FROM rounded", ["3"])
}

/// Berlin has 02:30 twice on that day.
fn repeated_hour() -> Case {
    case(
        "id integer PRIMARY KEY, at {time}(6), n integer",
        &format!("{BY_VALUE}, zone = 'Europe/Berlin'"),
        &[("in_version", ", newer = 'at'"), ("rounded", ", newer = 'at', columns.at.round = true")],
        &[row("2026-10-25T00:30:00Z", 1), row("2026-10-25T02:30:00", 2), row("2026-10-25T01:30:00Z", 3)],
    )
    .bad([bad_at("in_version", 2)])
    .advice(["the clocks were set back"])
    .rows("SELECT n FROM in_version", ["2"])
    .rows("SELECT n FROM rounded", ["3"])
}

/// The case is written in halves too, so the two keys that differ are in one half.
fn nanoseconds_count_only_if_two_keys_differ_in_them() -> Case {
    case(
        "id integer, at {time}(6) PRIMARY KEY, n integer",
        BY_VALUE,
        &[("t", "")],
        &[
            row("2026-11-30T10:00:00.000001", 1),
            row("2026-11-30T10:00:00.000001001", 2),
            row("2026-11-30T10:00:00.000002001", 3),
            row("2026-11-30T10:00:00.000002001", 4),
        ],
    )
    .whole()
    .bad([bad_at("t", 0), bad_at("t", 1)])
    .rows("SELECT n FROM t", ["4"])
}

fn whole_number_in_a_float_key() -> Case {
    let keys = ["9007199254740992", "9007199254740993", "20000000000000008", "20000000000000010", "1.5e30"];
    case(
        "at double precision PRIMARY KEY",
        BY_VALUE,
        &[("plain", ""), ("rounded", ", round = true")],
        &keys.map(|key| v(&format!(r#"{{"at":{key}}}"#))),
    )
    .bad([bad_at("plain", 1), bad_at("plain", 3)])
    .rows("SELECT count(*) FROM rounded", ["3"])
}
