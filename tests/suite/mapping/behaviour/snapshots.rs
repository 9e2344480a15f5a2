//! `newer` with Debezium's snapshots, whose log position can be higher than that of a later change.

use serde_json::{Value, json};

use super::case::{Case, kv};

cases!(
    a_postgres_change_after_a_snapshot_is_applied,
    an_oracle_change_after_a_snapshot_is_applied,
    a_sql_server_change_after_a_snapshot_is_applied,
    a_mysql_change_after_a_snapshot_is_applied,
    a_required_number_is_cleared_by_a_snapshot,
    a_required_timestamp_is_cleared_by_a_snapshot,
    a_required_pg_lsn_is_cleared_by_a_snapshot only postgres "only Postgres has this type",
    flattened_snapshot_events_are_recognized,
    flattened_snapshot_events_are_recognized_in_plain_json,
    a_position_of_postgres_or_oracle_needs_the_operation,
    reading_the_topic_again_repairs_a_row_with_a_snapshot_position,
    a_version_from_the_row_also_applies_to_snapshots,
);

/// `source` returns the source block for a position, and for whether the event belongs to a snapshot.
fn changes_after_snapshots(column: &str, entry: &str, source: fn(i64, bool) -> Value) -> Case {
    let event = |(key, op, snapshot, position, n): (&str, &str, &str, i64, i64)| {
        let mut source = source(position, snapshot != "false");
        source["snapshot"] = snapshot.into();
        let after = (op != "d").then(|| json!({ "n": n }));
        kv(key, &json!({ "op": op, "before": null, "after": after, "source": source }).to_string())
    };
    let events = [
        ("1", "r", "first", 50, 0),
        ("2", "r", "true", 50, 0),
        ("3", "c", "true", 50, 0),
        ("4", "r", "last", 50, 0),
        // These transactions were open when the snapshot began.
        ("1", "u", "false", 40, 1),
        ("2", "d", "false", 41, 0),
        ("3", "u", "false", 42, 1),
        // An older change is still ignored.
        ("1", "u", "false", 39, 9),
        // A second snapshot, taken after the source was restored to an earlier position.
        ("4", "u", "false", 90, 1),
        ("5", "c", "false", 91, 1),
        ("4", "r", "first", 70, 2),
        ("5", "r", "last", 70, 2),
        ("5", "u", "false", 60, 3),
        ("6", "r", "incremental", 80, 0),
        ("6", "u", "false", 75, 1),
    ];
    Case::new(
        &format!("CREATE TABLE t (id integer PRIMARY KEY, n integer, v {column})"),
        &format!(r#""format":"debezium","newer":"v","columns":{{"v":{entry}}}"#),
    )
    .records(events.map(event))
    .rows("SELECT id, n FROM t ORDER BY id", ["1|1", "3|1", "4|2", "5|3", "6|1"])
}

fn a_postgres_change_after_a_snapshot_is_applied() -> Case {
    changes_after_snapshots("bigint", r#""value.source.lsn""#, |lsn, _| json!({ "lsn": lsn }))
        .rows("SELECT v FROM t ORDER BY id", ["40", "42", "null", "60", "75"])
}

fn an_oracle_change_after_a_snapshot_is_applied() -> Case {
    changes_after_snapshots(
        "varchar(40)",
        r#""value.source.scn""#,
        |scn, _| json!({ "scn": scn.to_string() }),
    )
}

fn a_sql_server_change_after_a_snapshot_is_applied() -> Case {
    let entry = r#"{"from":["value.source.commit_lsn","value.source.change_lsn"],"join":":"}"#;
    changes_after_snapshots("varchar(60) NOT NULL", entry, |position, is_snapshot| {
        let lsn = format!("00000027:{position:08x}:0003");
        json!({ "commit_lsn": lsn, "change_lsn": (!is_snapshot).then_some(&lsn) })
    })
}

fn a_mysql_change_after_a_snapshot_is_applied() -> Case {
    let entry = r#"{"from":["value.source.file","value.source.pos"],"join":":"}"#;
    changes_after_snapshots(
        "varchar(40) NOT NULL",
        entry,
        |pos, _| json!({ "file": "bin.000003", "pos": pos }),
    )
}

fn a_required_number_is_cleared_by_a_snapshot() -> Case {
    changes_after_snapshots("bigint NOT NULL", r#""value.source.lsn""#, |lsn, _| json!({ "lsn": lsn }))
        .rows("SELECT v FROM t WHERE id = 4", ["0"])
}

fn a_required_timestamp_is_cleared_by_a_snapshot() -> Case {
    let entry = r#"{"from":"value.source.ts_ms","as":"epoch-ms"}"#;
    changes_after_snapshots(
        "timestamp NOT NULL",
        entry,
        |second, _| json!({ "ts_ms": (1_790_000_000 + second) * 1000 }),
    )
}

fn a_required_pg_lsn_is_cleared_by_a_snapshot() -> Case {
    changes_after_snapshots(
        "pg_lsn NOT NULL",
        r#""value.source.lsn""#,
        |lsn, _| json!({ "lsn": format!("0/{lsn:X}") }),
    )
}

fn flattened(option: &str) -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, n integer, op text, __lsn bigint)",
        &format!(r#"{option},"newer":"__lsn""#),
    )
    .records([
        kv("1", r#"{"n":0,"__lsn":50,"__op":"r"}"#),
        kv("2", r#"{"n":0,"__lsn":50,"__source_snapshot":"last"}"#),
        kv("3", r#"{"n":0,"__lsn":50}"#).header("__op", Some("r")),
        // Here, `op` is a column of the source table.
        kv("4", r#"{"n":0,"op":"r","__lsn":50,"__op":"c"}"#),
    ])
    .records(["1", "2", "3", "4"].map(|key| kv(key, r#"{"n":1,"__lsn":40,"__op":"u"}"#)))
    .rows("SELECT id, n FROM t ORDER BY id", ["1|1", "2|1", "3|1", "4|0"])
}

fn flattened_snapshot_events_are_recognized() -> Case {
    flattened(r#""format":"debezium","delete":"none""#)
}

fn flattened_snapshot_events_are_recognized_in_plain_json() -> Case {
    flattened(r#""unknown_fields":"ignore""#)
}

fn a_position_of_postgres_or_oracle_needs_the_operation() -> Case {
    let mapping = |field: &str, option: &str| {
        format!("{{ {option}, delete = 'none', unknown_fields = 'ignore', columns.v = 'value.{field}' }}")
    };
    let event = |n: i32, v: i32| kv("1", &json!({ "n": n, "__lsn": v, "__scn": v, "__v": v }).to_string());
    Case::variants(
        "CREATE TABLE {t} (id integer PRIMARY KEY, n integer, v bigint)",
        &[
            ("lsn", &mapping("__lsn", "newer = 'v'")),
            ("scn", &mapping("__scn", "newer = 'v'")),
            ("in_order", &mapping("__lsn", "mode = 'upsert'")),
            ("counted", &mapping("__v", "newer = 'v'")),
        ],
        &[event(0, 50), event(1, 40)],
    )
    .bad(
        [("lsn", 0), ("lsn", 1), ("scn", 0), ("scn", 1)]
            .map(|(topic, offset)| (topic, 0, offset, "ambiguous", Some("v"))),
    )
    .advice(["Add op to add.fields", r#"replace the option newer with mode = "upsert""#])
    .rows("SELECT n FROM in_order", ["1"])
    .rows("SELECT n FROM counted", ["0"])
}

fn reading_the_topic_again_repairs_a_row_with_a_snapshot_position() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, n integer, v bigint); INSERT INTO t VALUES (198, 0, 192236160)",
        r#""format":"debezium","newer":"v","columns":{"v":"value.source.lsn"}"#,
    )
    .records([
        kv("198", r#"{"op":"r","after":{"n":0},"source":{"lsn":192236160}}"#),
        kv("198", r#"{"op":"u","after":{"n":1},"source":{"lsn":192235280}}"#),
    ])
    .rows("SELECT * FROM t", ["198|1|192235280"])
}

fn a_version_from_the_row_also_applies_to_snapshots() -> Case {
    let event = |(key, op, v): (&str, &str, i32)| {
        kv(key, &json!({ "op": op, "after": { "v": v }, "source": {} }).to_string())
    };
    Case::new("CREATE TABLE t (id integer PRIMARY KEY, v integer)", r#""format":"debezium","newer":"v""#)
        .records([("1", "r", 2), ("1", "u", 1), ("2", "u", 2), ("2", "r", 1)].map(event))
        .rows("SELECT * FROM t ORDER BY id", ["1|2", "2|2"])
}
