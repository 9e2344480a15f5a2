//! Change events that the source connector has flattened.

use super::case::{Case, Database, Rec, kv, tombstone};

cases!(
    a_column_for_the_deleted_field_keeps_the_marked_row,
    a_soft_delete_marks_a_text_column,
    a_row_of_an_audit_table_is_not_a_whole_event,
    the_placeholder_is_recognized_without_a_format,
    a_merged_field_and_a_nested_one_keep_their_large_value,
    the_placeholder_overwrites_no_document,
    the_placeholder_reaches_only_sql_that_inserts_or_names_it,
    the_placeholder_replaces_no_rows,
    a_bigint_unsigned_that_the_schema_names_keeps_its_value,
);

fn a_column_for_the_deleted_field_keeps_the_marked_row() -> Case {
    let events = |topic: &'static str| {
        [
            kv("1", r#"{"id":1,"name":"a","__deleted":"false"}"#),
            kv("2", r#"{"id":2,"name":"b","__deleted":"false"}"#),
            kv("1", r#"{"id":1,"name":"last","__deleted":"true"}"#),
            kv("3", r#"{"id":3,"name":"c","__deleted":"true"}"#),
            tombstone("3"),
        ]
        .map(|record| record.at(topic, 0))
    };
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, name varchar(9), __deleted varchar(5));
         CREATE TABLE flags (id integer PRIMARY KEY, name varchar(9), __deleted boolean)",
        "",
    )
    .tables(r#""t":{"format":"debezium","delete":"none"},"flags":{"format":"debezium"}"#)
    .records(events("t").into_iter().chain(events("flags")))
    .rows("SELECT * FROM t ORDER BY id", ["1|last|true", "2|b|false", "3|c|true"])
    .rows("SELECT id, name FROM flags WHERE __deleted", ["1|last"])
    .rows("SELECT id, name FROM flags WHERE NOT __deleted", ["2|b"])
}

fn a_soft_delete_marks_a_text_column() -> Case {
    let soft = r#""table":"t","mode":"upsert","delete":"soft:__deleted""#;
    Case::new("CREATE TABLE t (id integer PRIMARY KEY, name varchar(9), __deleted text)", "")
        .tables(&format!(r#""t":{{{soft},"format":"debezium"}},"plain":{{{soft}}}"#))
        .records([
            kv("1", r#"{"id":1,"name":"a","__deleted":"false"}"#),
            kv("1", r#"{"id":1,"name":null,"__deleted":"true"}"#),
            kv("2", r#"{"op":"c","after":{"id":2,"name":"b"}}"#),
            kv("3", r#"{"name":"c","__deleted":"true"}"#).at("plain", 0),
            kv("4", r#"{"name":"d","__deleted":"false"}"#).at("plain", 0),
            kv("5", r#"{"name":"e"}"#).at("plain", 0),
            tombstone("5").at("plain", 0),
        ])
        .rows("SELECT * FROM t ORDER BY id", ["1|a|true", "2|b|false", "3|c|true", "4|d|false", "5|e|true"])
}

fn a_row_of_an_audit_table_is_not_a_whole_event() -> Case {
    let row = |id: i32, op: &str| format!(r#""id":{id},"op":"{op}","before":"x","after":"y""#);
    let whole =
        |op: &str, before: &str, after: &str| format!(r#"{{"op":"{op}","before":{before},"after":{after}}}"#);
    Case::new(
        r#"CREATE TABLE t (id integer PRIMARY KEY, op varchar(9), "before" varchar(9), "after" varchar(9))"#,
        r#""format":"debezium""#,
    )
    .records([
        kv("1", &format!(r#"{{{},"__deleted":"false"}}"#, row(1, "d"))),
        kv("2", &format!("{{{}}}", row(2, "m"))),
        kv("3", &format!("{{{}}}", row(3, "rename"))),
        kv("4", &whole("c", "null", &format!("{{{}}}", row(4, "d")))),
        kv("3", &whole("d", r#"{"id":3}"#, "null")),
    ])
    .rows("SELECT * FROM t ORDER BY id", ["1|d|x|y", "2|m|x|y", "4|d|x|y"])
}

fn the_placeholder_is_recognized_without_a_format() -> Case {
    const UPDATE: &str = r#"{"n":2,"note":"__debezium_unavailable_value"}"#;
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, n integer, note text); CREATE TABLE log (n integer, note text)",
        "",
    )
    .tables(r#""t":{"mode":"upsert","delete":"none"},"log":{}"#)
    .records([kv("1", r#"{"n":1,"note":"long"}"#), kv("1", UPDATE), kv("2", UPDATE), kv("1", UPDATE).at("log", 0)])
    .rows("SELECT * FROM t", ["1|2|long"])
    .rows("SELECT * FROM log", ["2|__debezium_unavailable_value"])
    .bad([("t", 0, 2, "missing_row", None)])
}

/// Returns a flattened event with a large value, and an update that has the placeholder instead.
fn large_value_and_update() -> [Rec; 2] {
    [kv("1", r#"{"n":1,"body":"long"}"#), kv("1", r#"{"n":2,"body":"__debezium_unavailable_value"}"#)]
}

fn a_merged_field_and_a_nested_one_keep_their_large_value() -> Case {
    const MERGES: &str = r#""mode":"upsert","delete":"none","unknown_fields":"merge:rest""#;
    const REST: &str = r#""rest":{"as":"json-text"}"#;
    let whole =
        |body: &str| kv("1", &format!(r#"{{"after":{{"body":"{body}","log":"{body}"}}}}"#)).at("whole", 0);
    let events = |topic: &'static str| {
        let missing = kv("2", r#"{"n":3,"body":["__debezium_unavailable_value"]}"#);
        large_value_and_update().into_iter().chain([missing]).map(move |record| record.at(topic, 0))
    };
    let table = |name: &str| {
        format!("CREATE TABLE {name} (id integer PRIMARY KEY, n integer, body2 text, rest text);")
    };
    let is_kept = |table: &str| format!("SELECT n, body2 FROM {table} WHERE rest LIKE '%long%'");

    Case::new(&["plain", "t", "whole"].map(table).concat(), "")
        .tables(&format!(
            r#""plain":{{{MERGES},"columns":{{{REST}}}}},"t":{{{MERGES},"columns":{{{REST}}},"format":"debezium"}},
               "whole":{{{MERGES},"columns":{{{REST},"body2":"value.after.body"}}}}"#
        ))
        .records(
            events("plain").chain(events("t")).chain(["long", "__debezium_unavailable_value"].map(whole)),
        )
        .rows(&is_kept("plain"), ["2|null"])
        .rows(&is_kept("t"), ["2|null"])
        .rows(&is_kept("whole"), ["null|long"])
        .bad([("plain", 0, 2, "missing_row", None), ("t", 0, 2, "missing_row", None)])
}

fn the_placeholder_overwrites_no_document() -> Case {
    let upsert = |options: &str| format!("{{ mode = 'upsert', key = ['id'], delete = 'none', {options} }}");
    let whole = "columns.doc = 'value', unknown_fields = 'ignore'";
    let collects = "unknown_fields = 'column:doc', columns.doc.optional = true";
    let variants = [
        ("collects", upsert(collects)),
        ("copy", upsert(&format!("{whole}, format = 'debezium'"))),
        ("excludes", upsert(&format!("{whole}, exclude = ['body']"))),
        ("inserts", format!("{{ {whole} }}")),
        ("whole", upsert(whole)),
    ];

    Case::variants(
        "CREATE TABLE {t} (id integer UNIQUE, n integer, doc json)",
        &variants.each_ref().map(|(name, mapping)| (*name, mapping.as_str())),
        &large_value_and_update(),
    )
    .rows(
        "SELECT n FROM collects UNION ALL SELECT n FROM copy UNION ALL SELECT n FROM whole",
        ["1", "1", "1"],
    )
    .rows("SELECT n FROM excludes", ["2"])
    .rows("SELECT n FROM inserts ORDER BY n", ["1", "2"])
    .bad([
        ("collects", 0, 1, "ambiguous", None),
        ("copy", 0, 1, "rejected", None),
        ("whole", 0, 1, "ambiguous", None),
    ])
    .advice(["decision unavailable_value: ", r#""body" has Debezium's placeholder"#])
}

fn the_placeholder_reaches_only_sql_that_inserts_or_names_it() -> Case {
    const KEEPS: &str = "COALESCE(NULLIF(:body, '__debezium_unavailable_value'), body)";
    let update = |body: &str, options: &str| {
        format!(r#"{{ sql = "UPDATE {{t}} SET n = :n, body = {body}", delete = "none"{options} }}"#)
    };
    let format = ", format = 'debezium', when.'value.op'.exists = false";

    Case::variants(
        "CREATE TABLE {t} (n integer, body text); INSERT INTO {t} VALUES (0, '')",
        &[
            ("events", &update(":body", format)),
            ("inserts", "{ sql = 'INSERT INTO {t} VALUES (:n, :body)' }"),
            ("keeps", &update(KEEPS, "")),
            ("keeps_events", &update(KEEPS, format)),
            ("plain", &update(":body", "")),
        ],
        &large_value_and_update(),
    )
    .rows("SELECT * FROM events UNION ALL SELECT * FROM plain", ["1|long", "1|long"])
    .rows("SELECT * FROM keeps UNION ALL SELECT * FROM keeps_events", ["2|long", "2|long"])
    .rows("SELECT body FROM inserts WHERE n = 2", ["__debezium_unavailable_value"])
    .bad([("events", 0, 1, "rejected", None), ("plain", 0, 1, "ambiguous", None)])
    .advice(["or test for '__debezium_unavailable_value' in sql"])
}

fn the_placeholder_replaces_no_rows() -> Case {
    let order =
        |note: &str, body: &str| kv("1", &format!(r#"{{"note":"{note}","lines":[{{"body":"{body}"}}]}}"#));
    let placeholder = "__debezium_unavailable_value";

    Case::new(
        "CREATE TABLE t (id integer, note text, body text)",
        r#""mode":"replace","key":["id"],"rows":"value.lines","delete":"none","columns":{"note":"value.note"}"#,
    )
    .records([order("a", "long"), order("b", placeholder), order(placeholder, "c")])
    .rows("SELECT * FROM t", ["1|a|long"])
    .bad([("t", 0, 1, "ambiguous", None), ("t", 0, 2, "ambiguous", None)])
}

fn a_bigint_unsigned_that_the_schema_names_keeps_its_value() -> Case {
    let event = |id: &str, n: i64| {
        let field = r#"{"field":"n","type":"int64","parameters":{"__debezium.source.column.type":"BIGINT UNSIGNED"}}"#;
        kv(id, &format!(r#"{{"schema":{{"type":"struct","fields":[{field}]}},"payload":{{"n":{n}}}}}"#))
    };
    let events =
        |topic| [event("1", 7), event("2", -2), event("3", i64::MIN)].map(|event| event.at(topic, 0));

    Case::new("CREATE TABLE narrow (id integer PRIMARY KEY, n bigint)", r#""format":"debezium""#)
        .then_on(Database::Postgres, "CREATE TABLE t (id integer PRIMARY KEY, n numeric(20))")
        .then_on(Database::Mysql, "CREATE TABLE t (id integer PRIMARY KEY, n bigint unsigned)")
        .then_on(Database::Sqlite, "CREATE TABLE t (id integer PRIMARY KEY, n text)")
        .records(events("narrow").into_iter().chain(events("t")))
        .rows("SELECT n FROM t ORDER BY id", ["7", "18446744073709551614", "9223372036854775808"])
        .rows("SELECT n FROM narrow", ["7"])
        .bad([("narrow", 0, 1, "ambiguous", Some("n")), ("narrow", 0, 2, "ambiguous", Some("n"))])
}
