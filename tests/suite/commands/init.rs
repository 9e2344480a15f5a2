//! `init` writes a configuration that keeps all fields of the records, and damages nothing that exists.

use oncesink::kafka::MockCluster;
use oncesink_test_support::Servers;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::registry::{Registry, framed};

use super::next_day::{GeneratedPipeline, RUN};
use crate::harness::{Folder, TestDatabase, TestDatabaseServer, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    unusual_names_and_values_are_preserved,
    #[ignore = "slow"]
    the_mapping_for_an_existing_table_names_only_its_columns,
    #[slow_on(postgres, sqlite)]
    keys_that_differ_by_case_or_trailing_space_stay_distinct,
    #[ignore = "slow"]
    a_table_behind_stored_offsets_is_filled_by_the_next_steps,
    #[ignore = "slow"]
    fields_beyond_the_column_limit_go_to_other_fields,
);

/// Produces the records, and loads them with a pipeline that `init` generates. Returns the table's name.
async fn load_through_init(
    database: &impl TestDatabase,
    records: impl IntoIterator<Item = Record>,
) -> String {
    let (kafka, folder) = (Servers::shared().await.kafka(), Folder::with_password_of(database.url()));
    let topic = kafka.topic("init", 1).await;
    kafka.produce(&topic, records).await;
    folder
        .assert_output(
            &format!(
                "oncesink init {topic} --brokers {} --target '{}' --create",
                kafka.bootstrap(),
                database.url()
            ),
            0,
            "oncesink run",
        )
        .await;
    assert!(!kafka.has_group(&super::next_day::group(&folder)).await);
    let checked = folder.assert_output("oncesink check", 0, "sampled").await;
    assert!(!checked.contains("WARN"), "{checked}");
    folder.assert_output("oncesink run --until-end", 0, "").await;
    topic
}

async fn unusual_names_and_values_are_preserved<H: TestDatabase>() {
    let long = "l".repeat(70);
    // Each entry has a field's name and value in JSON, its column, and the expected content of that column.
    let fields = [
        ("zip", "\"007\"", "zip", "007"),
        ("Zip", "9007199254740993", "Zip_2", "9007199254740993"),
        ("select", "0.123456789012345678901234567891", "select", "0.123456789012345678901234567891"),
        ("at", "\"2026-11-30T12:00:00.123456789Z\"", "at", "2026-11-30T12:00:00.123456789Z"),
        ("a\\\"`); --", "\"é😀\"", "a\"\"`); --", "é😀"),
        ("two\\nlines", "1", "two_lines", "1"),
        ("${env:HOME}\\t", "2", "env_HOME", "2"),
        ("c", "{\"${env:HOME}\":2}", "c_${env:HOME}", "2"),
        // An object stays whole if one of its fields would get the name of another field.
        ("d", "{\"a\":{\"id\":3}}", "d_a", "{\"id\":3}"),
        ("d_a_id", "4", "d_a_id", "4"),
        ("l.ist", "[13.404954000000043]", "l.ist", "[13.404954000000043]"),
        ("mixed", "\"1\"", "mixed", "1"),
        (&long, "5", &long[..58], "5"),
        ("\\\"\\t", "6", "other_fields", "{\"\\\"\\t\":6}"),
        ("xmin", "7", "kafka_key", "k"),
    ];

    let members: Vec<String> = fields.iter().map(|(name, value, ..)| format!("\"{name}\":{value}")).collect();
    // Only the newest record has these fields.
    let old = (0..1_200).map(|_| Record::to(0).value(r#"{"mixed":1,"c":null}"#));
    let database = H::make("init").await;
    let table = load_through_init(
        &database,
        old.chain([Record::to(0).key("k").value(format!("{{{}}}", members.join(",")))]),
    )
    .await;

    assert_eq!(database.count(&table).await, 1_201);
    for (_, _, column, held) in fields {
        let found =
            database.texts(&format!("SELECT concat(\"{column}\") FROM {table} WHERE zip IS NOT NULL")).await;
        assert_eq!(found.concat().replace(": ", ":"), held, "{column}");
    }
}

async fn keys_that_differ_by_case_or_trailing_space_stay_distinct<H: TestDatabase>() {
    let event = |(op, id, n): (&str, &str, i32)| {
        let row = format!(r#"{{"id":"{id}","n":{n}}}"#);
        Record::to(0)
            .key(format!(r#"{{"id":"{id}"}}"#))
            .value(format!(r#"{{"op":"{op}","before":{row},"after":{row}}}"#))
    };
    let database = H::make("init").await;
    let table = load_through_init(
        &database,
        [("c", "a", 1), ("c", "A", 2), ("c", "a ", 3), ("c", "b", 4), ("u", "a", 5), ("d", "b", 4)]
            .map(event),
    )
    .await;
    assert_eq!(
        database.texts(&format!("SELECT concat(id, n) FROM {table} ORDER BY n")).await,
        ["A2", "a 3", "a5"]
    );
}

async fn fields_beyond_the_column_limit_go_to_other_fields<H: TestDatabase>() {
    // This is the longest text that MySQL stores inside the row.
    let members: Vec<String> = (0..2_100).map(|n| format!(r#""f{n}":"{n:040}""#)).collect();
    let database = H::make("init").await;
    let table =
        load_through_init(&database, [Record::to(0).value(format!("{{{}}}", members.join(",")))]).await;

    let rest =
        database.texts(&format!("SELECT concat(other_fields) FROM {table} WHERE f179 LIKE '%179'")).await;
    assert_eq!(rest.concat().matches("\"f").count(), 2_100 - 180);
}

async fn a_table_behind_stored_offsets_is_filled_by_the_next_steps<H: TestDatabase>() {
    let pipeline = GeneratedPipeline::<H>::created(1, &[ONE, ONE]).await;
    let GeneratedPipeline { database, folder, topic, init } = &pipeline;
    folder.assert_output(RUN, 0, "").await;

    let drop_table = format!("DROP TABLE {topic}");
    let cases = [
        (Some(drop_table.clone()), " --create"),
        (Some(drop_table), ""),
        (Some(format!("DELETE FROM {topic}")), ""),
        (None, ""),
    ];
    for (records, (change, flag)) in (3..).zip(cases) {
        if let Some(change) = &change {
            database.execute(change).await;
        }
        pipeline.produce(&[ONE]).await;

        let line = format!("rm oncesink.toml oncesink.sql && {init}{flag}");
        let output = folder.assert_output(&line, 0, "has already read records").await;
        let reset = format!("oncesink reset {topic} --to earliest");
        assert_eq!(output.contains(&reset), change.is_some(), "{output}");

        for step in
            output.lines().filter_map(|line| line.strip_prefix("next: ").or(line.strip_prefix("then: ")))
        {
            if step.starts_with("review") {
                database.execute(&folder.read("oncesink.sql")).await;
            } else if step == "oncesink run" {
                folder.assert_output(RUN, 0, "").await;
            } else if step.starts_with("oncesink") {
                folder.assert_output(&step.replace("\"...\"", "reload"), 0, "").await;
            }
        }
        assert_eq!(database.count(topic).await, records, "{output}");
    }
}

async fn the_mapping_for_an_existing_table_names_only_its_columns<H: TestDatabase>() {
    let kafka = Servers::shared().await.kafka();
    let event = r#"{"op":"c","before":null,"after":{"id":1,"status":"new"},"source":{}}"#;
    let wide = Vec::from_iter((0..200).map(|nth| format!("f{nth}")));
    let wide_value = Vec::from_iter(wide.iter().map(|name| format!("\"{name}\":1"))).join(",");

    for (columns, value, flag, note) in [
        ("status text".to_owned(), r#"{"id":1,"status":"new"}"#.to_owned(), "", "no column kafka_key"),
        ("status text".to_owned(), r#"{"id":1}"#.to_owned(), "--offsets", "no column kafka_offset"),
        ("status text".to_owned(), event.to_owned(), "", "a delete adds the same row as an insert"),
        ("tags json".to_owned(), r#"{"id":1,"tags":["a"]}"#.to_owned(), "", ""),
        (format!("{} integer", wide.join(" integer, ")), format!("{{\"id\":1,{wide_value}}}"), "", ""),
    ] {
        let database = H::make("init").await;
        let folder = Folder::with_password_of(database.url());
        let topic = kafka.topic("init", 1).await;
        kafka.produce(&topic, [Record::to(0).key("k").value(value)]).await;
        crate::harness::writer::migrate(database.url()).await;
        database.execute(&format!("CREATE TABLE {topic} (id integer, {columns})")).await;

        let init = format!(
            "oncesink init {topic} --brokers {} --target '{}' {flag}",
            kafka.bootstrap(),
            database.url()
        );
        folder.assert_output(&init, 0, note).await;
        folder.assert_output(RUN, 0, "").await;
        assert_eq!(database.number(&format!("SELECT count(*) FROM {topic} WHERE id = 1")).await, 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_fields_that_an_existing_table_lacks_are_named() {
    let kafka = Servers::shared().await.kafka();
    let database = Schema::make("init").await;
    let topic = kafka.topic("init", 1).await;
    kafka.produce(&topic, [Record::to(0).value(r#"{"id":1,"kind":"refund","why":"late"}"#)]).await;
    crate::harness::writer::migrate(database.url()).await;
    database.execute(&format!("CREATE TABLE {topic} (id integer)")).await;

    let init = format!("oncesink init {topic} --brokers {} --target '{}'", kafka.bootstrap(), database.url());
    Folder::new().assert_output(&init, 0, "would stop the sink: kind, why.").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn records_of_several_types_keep_their_type() {
    let kafka = Servers::shared().await.kafka();
    let registry = Registry::shared().await;
    let database = Schema::make("init").await;
    let topic = kafka.topic("init", 1).await;
    let init = format!(
        "oncesink init {topic} --brokers {} --target '{}' --registry {}",
        kafka.bootstrap(),
        database.url(),
        registry.url()
    );

    let folder = Folder::new();
    for (name, has_several_types) in [("shop.Shipped", false), ("shop.Cancelled", true)] {
        let schema =
            format!(r#"{{"type":"record","name":"{name}","fields":[{{"name":"order_id","type":"long"}}]}}"#);
        let id = registry.register(&format!("{topic}-{name}"), "AVRO", &schema, &[]).await;
        kafka.produce(&topic, [Record::to(0).value(framed(id, &[14]))]).await;

        folder.assert_output(&format!("rm -f oncesink.toml oncesink.sql && {init}"), 0, "").await;
        assert_eq!(folder.read("oncesink.sql").contains("kafka_schema"), has_several_types);
    }

    folder.assert_output(&format!("{init} --create && {RUN} && oncesink verify"), 0, "").await;
    let query = format!("SELECT order_id || ' ' || kafka_schema FROM {topic} ORDER BY kafka_offset");
    assert_eq!(database.texts(&query).await, ["7 shop.Shipped", "7 shop.Cancelled"]);
}

/// Returns a mock cluster with these topics, and the `init` command for it.
fn cluster(topics: &[(&str, &[&str])]) -> (MockCluster, String) {
    let cluster = MockCluster::start().unwrap();
    for (topic, values) in topics {
        cluster.create_topic(topic, 1).unwrap();
        values
            .iter()
            .for_each(|value| cluster.produce(topic, 0, Some(b"{\"n\":1}"), Some(value.as_bytes())).unwrap());
    }
    cluster.flush().unwrap();
    let init = format!("oncesink init --brokers {}", cluster.brokers());
    (cluster, init)
}

const ONE: &str = r#"{"n":1}"#;

#[tokio::test]
async fn init_without_topics_uses_every_topic_or_explains_why_not() {
    let (_cluster, init) = cluster(&[
        ("1.A-b", &[ONE]),
        ("1-a.b", &[ONE, "x"]),
        ("kafka_offsets", &[ONE]),
        ("empty", &[]),
        ("_own", &[ONE]),
    ]);

    let output = Folder::new()
        .assert_output(
            &format!("{init} --create"),
            0,
            "created topic_1_a_b\ncreated topic_1_a_b_2\ncreated topic_kafka_offsets\nnext",
        )
        .await;
    assert!(
        output.contains("empty was skipped: it has no record")
            && output.contains("1 of 2; the first: bad record 1-a.b/0@1"),
        "{output}"
    );
}

#[tokio::test]
async fn events_of_several_tables_are_not_merged_by_key() {
    let [one, other] =
        ["a", "b"].map(|table| format!(r#"{{"op":"c","after":{ONE},"source":{{"table":"{table}"}}}}"#));
    let ((_cluster, init), folder) = (cluster(&[("all", &[&one, &other])]), Folder::new());
    folder.assert_output(&init, 0, "since they come from several tables").await;
    assert!(!folder.read("oncesink.sql").contains("PRIMARY KEY"));
}

#[tokio::test]
async fn no_file_and_no_table_is_overwritten() {
    let (_cluster, init) = cluster(&[("orders", &[ONE])]);
    for name in ["oncesink.toml", "oncesink.sql"] {
        let folder = Folder::new();
        folder.write(name, "mine").assert_output(&init, 1, &format!("{name} already exists")).await;
        assert_eq!((folder.read(name).as_str(), folder.file_count()), ("mine", 1));
    }

    let (database, folder) = (Schema::make("init").await, Folder::new());
    database.execute("CREATE TABLE orders AS SELECT 1 AS mine").await;
    folder
        .assert_output(&format!("{init} --target '{}' --create", database.url()), 3, "already exists")
        .await;
    assert_eq!((database.count("orders").await, folder.file_count()), (1, 0));
}

#[tokio::test]
async fn password_is_neither_saved_nor_printed() {
    let ((_cluster, init), folder, database) =
        (cluster(&[("orders", &[ONE])]), Folder::new(), Schema::make("init").await);
    let url = database.account("hunter2").await;
    database.execute(&format!("GRANT CREATE ON SCHEMA {0} TO s_{0}", database.name())).await;

    let mut output = folder
        .assert_output(&format!("{init} --target '{}'", url.replace("hunter2", "1/hunter2")), 2, "%2F")
        .await;
    output += &folder.assert_output(&format!("{init} --target '{url}' --create"), 0, "created orders").await;
    output += &folder.read("oncesink.toml");
    assert!(!output.contains("hunter2") && output.contains("export DATABASE_PASSWORD"), "{output}");
    folder.assert_output("DATABASE_PASSWORD=hunter2 oncesink migrate", 0, "nothing to do").await;
}

#[tokio::test]
async fn invalid_input_is_reported_and_leaves_no_file() {
    let ((_cluster, init), folder) =
        (cluster(&[("orders", &[ONE]), ("empty", &[]), ("avro", &["\0\0\0\0\x07x"])]), Folder::new());
    for (words, code, expected) in [
        ("orders empty", 3, "topic empty: it has no record"),
        ("avro", 3, "add --registry URL"),
        ("orders '^x'", 3, "no topic matches ^x"),
        ("'a b'", 2, "a b"),
        ("--target shop.db", 2, "--target: write a URL like postgres://"),
        ("orders --config no/a.toml", 3, "no/a.toml: cannot be written"),
    ] {
        folder.assert_output(&format!("{init} {words}"), code, expected).await;
    }

    let brokers = Servers::shared().await.kafka().bootstrap();
    folder
        .assert_output(
            &format!("oncesink init never-made --brokers {brokers}"),
            3,
            "never-made does not exist",
        )
        .await;
    assert_eq!(folder.file_count(), 0);
}
