//! The columns that are created for given records and keys.

use super::*;
use crate::harness::on_all;

on_all!(
    #[slow_on(postgres, sqlite)]
    unusual_names_become_columns_but_schemaless_fields_do_not,
    #[slow_on(postgres, mysql)]
    created_column_of_every_type_accepts_its_value,
    #[ignore = "slow"]
    tables_are_created_for_change_events_that_begin_with_a_delete,
    #[slow_on(postgres, mysql)]
    tables_for_an_order_and_its_lines_are_created_and_extended
);

async fn unusual_names_become_columns_but_schemaless_fields_do_not<H: TestDatabase>() {
    const ODD: [&str; 2] = ["a\" text); -- `'", "b` int; $1 ? @now@ \\"];
    let mut pipeline = pipeline::<H>(BOTH).await;
    pipeline.sink_lines += "\non_bad_record = 'dead-letter'";
    let plain = Record::to(0).value(r#"{"id":3,"guess":1}"#);
    pipeline
        .kafka
        .produce(&pipeline.topic, [typed(1, &ODD[..1]), typed(2, &ODD), plain, typed(4, &["a\nb"])])
        .await;

    pipeline.run_until_end().await;
    assert_eq!(columns(&pipeline, "made").await, format!("id {}", ODD.join(" ")));
    assert_eq!(rows(&pipeline, "made", "id").await, "1 2");
    assert_eq!(
        rows(&pipeline, "oncesink_dead_letters", "record_offset, reason").await,
        "2|unknown_field 3|unknown_field"
    );
}

async fn created_column_of_every_type_accepts_its_value<H: TestDatabase>() {
    let named =
        |name: &str, parameters: Value| json!({ "type": "bytes", "name": name, "parameters": parameters });
    let debezium = |name: &str| named(&format!("io.debezium.{name}"), json!({ "length": "10" }));
    let decimal = |precision: &str, scale: &str| {
        named(
            "org.apache.kafka.connect.data.Decimal",
            json!({ "scale": scale, "connect.decimal.precision": precision }),
        )
    };

    let types = [
        (json!("int16"), json!(-32768), ["smallint", "smallint", "SMALLINT"]),
        (json!("int64"), json!(i64::MAX), ["bigint", "bigint", "BIGINT"]),
        (json!("float"), json!(0.1), ["real", "float", "REAL"]),
        (json!("double"), json!(1e300), ["double precision", "double", "DOUBLE"]),
        (json!("boolean"), json!(true), ["boolean", "boolean", "BOOLEAN"]),
        (json!("bytes"), json!("AP8="), ["bytea", "longblob", "BLOB"]),
        (decimal("30", "2"), json!("f////////////w=="), ["numeric(30,2)", "decimal(30,2)", "TEXT"]),
        (decimal("", "2"), json!("EJo="), ["numeric", "decimal(65,2)", "TEXT"]),
        (decimal("4", "-2"), json!("EJo="), ["numeric(6,0)", "decimal(6,0)", "DECIMAL(6,0)"]),
        (decimal("80", "40"), json!("EJo="), ["numeric(80,40)", "longtext", "TEXT"]),
        (
            debezium("data.VariableScaleDecimal"),
            json!({ "scale": 3, "value": "EJo=" }),
            ["numeric", "decimal(65,30)", "TEXT"],
        ),
        (debezium("time.IsoDate"), json!("2026-11-30Z"), ["date", "date", "DATE"]),
        (debezium("time.MicroTime"), json!(1), ["time", "time(6)", "TIME"]),
        (debezium("time.MicroTimestamp"), json!(1), ["timestamp", "datetime(6)", "TIMESTAMP"]),
        (
            debezium("time.ZonedTimestamp"),
            json!("2050-01-01T00:00:00+01:00"),
            ["timestamptz", "datetime(6)", "TIMESTAMPTZ"],
        ),
        (debezium("time.ZonedTime"), json!("10:00:00Z"), ["timetz", "varchar(32)", "TEXT"]),
        (debezium("time.Year"), json!(2026), ["integer", "year", "INTEGER"]),
        (debezium("time.Interval"), json!("P1Y2M3DT4H5M6.7S"), ["interval", "varchar(64)", "TEXT"]),
        (debezium("time.MicroDuration"), json!(5), ["interval", "bigint", "BIGINT"]),
        (debezium("data.Bits"), json!("AQI="), ["bit(10)", "bit(10)", "BLOB"]),
        (debezium("data.Json"), json!("{\"a\":1}"), ["jsonb", "json", "JSON"]),
        (
            json!({ "type": "array", "items": { "type": "int32" } }),
            json!([1, null]),
            ["integer[]", "json", "JSON"],
        ),
        (json!({ "type": "array", "items": structure(&[]) }), json!([{}]), ["jsonb", "json", "JSON"]),
    ];

    let names: Vec<String> = (0..types.len()).map(|nth| format!("c{nth}")).collect();
    let each = || names.iter().map(String::as_str).zip(&types);
    let fields = Vec::from_iter(each().map(|(name, (of, ..))| (name, of.clone())));
    let payload = each().map(|(name, (_, value, _))| (name, value.clone())).collect();

    let pipeline = pipeline::<H>("create = true, columns.at = 'timestamp'").await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(envelope(&fields, payload))]).await;
    let output = assert_command_output(&pipeline, "run --until-end", 0, "ran CREATE TABLE")
        .await
        .replace(['"', '`', '\\'], "");

    let database = ["postgres", "mysql", "sqlite"].iter().position(|kind| *kind == H::KIND).unwrap();
    for (name, (.., declared)) in each() {
        assert!(output.contains(&format!("{name} {},", declared[database])), "{name}: {output}");
    }
    assert_eq!(
        pipeline.schema.count(&format!("made WHERE {} IS NOT NULL", names.join(" IS NOT NULL AND "))).await,
        1
    );
}

async fn tables_are_created_for_change_events_that_begin_with_a_delete<H: TestDatabase>() {
    let event = |op: &str, code: &str, version: i32, more: &[(&str, Value)]| {
        let of = structure(&[&[("version", json!("int32")), ("code", json!("string"))], more].concat());
        let mut row = json!({ "code": code, "version": version });
        more.iter().for_each(|(name, _)| row[name] = json!("x"));
        let (before, after) = if op == "d" { (row, json!(null)) } else { (json!(null), row) };
        let value = envelope(
            &[("before", of.clone()), ("after", of), ("op", json!("string"))],
            json!({ "op": op, "before": before, "after": after }),
        );
        Record::to(0).key(envelope(&[("code", json!("string"))], json!({ "code": code }))).value(value)
    };

    let mut pipeline = pipeline::<H>(BOTH).await;
    let (own, boats) = (pipeline.topic.clone(), format!("{}.boats", pipeline.topic));
    pipeline.more_topics = format!(", '^{own}[.].*'");
    pipeline.sink_lines = format!(
        "batch.rows = 1\ntable = {{ {BOTH}, format = 'debezium', table = '${{topic[1]}}' }}\n\
         tables.{own} = {{ {BOTH}, format = 'debezium', table = 'made', delete = 'soft:gone', newer = 'version' }}"
    );

    pipeline.kafka.create_topics(&[(boats.clone(), 1)].into(), &[]).await;
    for topic in [&own, &boats] {
        pipeline
            .kafka
            .produce(
                topic,
                [
                    event("d", "a", 5, &[]),
                    event("c", "a", 1, &[]),
                    event("c", "A", 1, &[]),
                    event("c", "a ", 1, &[]),
                ],
            )
            .await;
    }
    pipeline.run_until_end().await;

    // Run the same sink again, now that its tables exist.
    pipeline.kafka.produce(&boats, [event("u", "A", 2, &[("name", optional_text())])]).await;
    pipeline.run_until_end().await;
    assert_eq!(columns(&pipeline, "boats").await, "code version name");
    assert_eq!(rows(&pipeline, "boats", "code, version, name").await, "A|2|x a |1 a|1");
    assert_eq!(rows(&pipeline, "made WHERE gone", "code, version").await, "a|5");
}

async fn tables_for_an_order_and_its_lines_are_created_and_extended<H: TestDatabase>() {
    let order = |id: i32, texts: &[&str], count: usize| {
        let of = structure(&Vec::from_iter(texts.iter().map(|name| (*name, json!("string")))));
        let object: Value = texts.iter().map(|name| (*name, json!(name))).collect();
        let fields =
            [("by", of.clone()), ("id", json!("int32")), ("lines", json!({ "type": "array", "items": of }))];
        tombstone(id)
            .value(envelope(&fields, json!({ "id": id, "by": object, "lines": vec![&object; count] })))
    };

    let mut pipeline = pipeline::<H>(BOTH).await;
    pipeline.sink_lines = format!(
        "batch.rows = 1\ntable = [
         {{ {BOTH}, table = 'orders', mode = 'upsert', delete = 'tombstone', flatten = '_' }},
         {{ {BOTH}, table = 'history', flatten = '_', columns.nr = 'value.id' }},
         {{ {BOTH}, table = 'items', mode = 'replace', rows = 'value.lines', key = ['nr'], columns = {{ nr = 'key.id', nth = 'index' }} }}]"
    );

    pipeline
        .kafka
        .produce(&pipeline.topic, [order(1, &["a"], 0), order(2, &["a"], 3), order(2, &["a", "b"], 2)])
        .await;
    pipeline.run_until_end().await;

    for (table, names, expected) in [
        ("orders", "id by_a by_b", "1|a 2|a|b"),
        ("history", "by_a nr by_b", "a|1 a|2 a|2|b"),
        ("items", "nr a nth b", "2|a|0|b 2|a|1|b"),
    ] {
        assert_eq!(columns(&pipeline, table).await, names);
        assert_eq!(rows(&pipeline, table, &names.replace(' ', ", ")).await, expected);
    }
}
