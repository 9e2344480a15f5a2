//! `--config` names a directory that has one file for each sink.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Launch;
use serde_json::json;

use crate::harness::{CommandOutput, TIMEOUT, TestPipeline, command_output};

fn command(directory: &Path, arguments: &[&str]) -> Launch {
    let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).env("ONCESINK_HTTP__LISTEN", "127.0.0.1:0");
    launch.args(["--config", directory.to_str().unwrap()]).args(arguments.iter().copied())
}

async fn run(directory: &Path, arguments: &[&str]) -> CommandOutput {
    command_output(command(directory, arguments).run(TIMEOUT).await)
}

fn sink_file(name: &str, kafka: &str) -> String {
    format!(
        "[kafka]\n{kafka}\n[sinks.{name}]\ntopics = [{name:?}]\ntarget = {{ kind = 'sqlite', url = 'sqlite:{name}.db' }}"
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn files_of_import_and_init_run_together() {
    let pipeline = TestPipeline::new("directory", 1).await;
    let directory = tempfile::tempdir().unwrap();
    let mut topics = Vec::new();
    for name in ["imported_a", "imported_b", "generated"] {
        let topic = pipeline.kafka.topic(name, 1).await;
        pipeline
            .kafka
            .produce(&topic, (0..5).map(|id| Record::to(0).value(format!(r#"{{"id":{id}}}"#))))
            .await;
        topics.push(topic);
    }

    for topic in &topics[..2] {
        pipeline.schema.execute(&format!("CREATE TABLE {topic} (id bigint)")).await;
        let connector = json!({ "name": topic, "config": {
            "connector.class": "io.confluent.connect.jdbc.JdbcSinkConnector",
            "connection.url": "jdbc:postgresql://127.0.0.1:1/shop",
            "topics": topic,
        }});
        let import = command(directory.path(), &["import", "connector.json", "--brokers", &pipeline.brokers]);
        command_output(import.file("connector.json", &connector.to_string()).run(TIMEOUT).await)
            .assert_success();
    }
    let init = ["init", &topics[2], "--brokers", &pipeline.brokers, "--target", &pipeline.url, "--create"];
    run(directory.path(), &init).await.assert_success();

    // The test's own schema is in its URL, and these connectors have never run.
    let sinks =
        topics[..2].iter().fold(command(directory.path(), &["run", "--until-end"]), |launch, topic| {
            let prefix = format!("ONCESINK_SINKS__{}", topic.to_uppercase());
            launch
                .env(&format!("{prefix}__TARGET__URL"), &pipeline.url)
                .env(&format!("{prefix}__START"), "earliest")
        });
    command_output(sinks.run(TIMEOUT).await).assert_success();

    for topic in &topics {
        assert_eq!(pipeline.schema.count(topic).await, 5, "{topic}");
    }
    let test = command(directory.path(), &["test", &topics[2], "--records", "r.jsonl", "--print"]);
    assert!(
        command_output(test.file("r.jsonl", r#"{"id":1}"#).run(TIMEOUT).await)
            .assert_success()
            .contains("insert")
    );
}

#[tokio::test]
async fn imported_sinks_get_variables_of_their_own() {
    let directory = tempfile::tempdir().unwrap();
    let connector = json!({ "name": "orders", "config": {
        "connector.class": "io.confluent.connect.jdbc.JdbcSinkConnector",
        "connection.url": "jdbc:postgresql://127.0.0.1:1/shop",
        "connection.password": "${file:/secrets:orders}",
        "topics": "orders",
        "value.converter": "com.amazonaws.services.schemaregistry.kafkaconnect.AWSKafkaAvroConverter",
        "value.converter.region": "eu-west-1",
        "value.converter.avroRecordType": "GENERIC_RECORD",
    }});

    let import = command(directory.path(), &["import", "connector.json", "--brokers", "127.0.0.1:1"]);
    command_output(import.file("connector.json", &connector.to_string()).run(TIMEOUT).await).assert_success();

    let written = fs::read_to_string(directory.path().join("orders.toml")).unwrap();
    assert!(written.contains("${env:ORDERS_DATABASE_PASSWORD}"), "{written}");
    assert!(written.contains(r#"url = "https://glue.eu-west-1.amazonaws.com""#), "{written}");
}

#[tokio::test]
async fn import_writes_no_file_that_conflicts() {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("a.toml"), sink_file("a", "brokers = '127.0.0.1:2'")).unwrap();
    let connector = "name=orders\nconnector.class=io.confluent.connect.jdbc.JdbcSinkConnector\n\
                     connection.url=jdbc:postgresql://127.0.0.1:1/shop\ntopics=orders";

    for (config, expected) in [("", "kafka.brokers has another value in"), ("absent/", "Create it first")] {
        let import = command(
            &directory.path().join(config),
            &["import", "sink.properties", "--brokers", "127.0.0.1:1"],
        );
        command_output(import.file("sink.properties", connector).run(TIMEOUT).await)
            .assert_failure(2, expected);
    }
    assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn check_and_run_refuse_a_copy_of_a_sink_that_would_duplicate_rows() {
    let pipeline = TestPipeline::new("copy", 1).await;
    let (topic, directory) = (&pipeline.topic, tempfile::tempdir().unwrap());
    let tables =
        "CREATE TABLE first (id int); CREATE TABLE second (id int); CREATE TABLE keyed (id int PRIMARY KEY)";
    pipeline.schema.execute(tables).await;
    pipeline.kafka.produce(topic, [oncesink_test_support::kafka::Record::to(0).value(r#"{"id":1}"#)]).await;
    let write_sink = |name: &str, topics: &str, options: &str| {
        let text = format!(
            "kafka.brokers = {:?}\nhttp.listen = '127.0.0.1:0'\n[sinks.{name}]\ntopics = [{topics:?}]\n\
             group = '{topic}_{name}'\ntarget = {{ kind = 'postgres', url = {:?} }}\n{options}",
            pipeline.brokers, pipeline.url
        );
        fs::write(directory.path().join(format!("{name}.toml")), text).unwrap();
    };

    let (insert, accepting) = ("table.table = 'first'", "table.table = 'first'\ninto_rows = 'accept'");
    let upsert = "table = { table = 'keyed', mode = 'upsert', key_from = 'value', delete = 'none' }";
    for (a, b, code) in [
        (insert, "table.table = 'second'", 0),
        (upsert, upsert, 0),
        (accepting, accepting, 0),
        (accepting, insert, 3),
        (insert, insert, 3),
    ] {
        write_sink("a", topic, a);
        write_sink("b", topic, b);
        let checked = run(directory.path(), &["check"]).await;
        assert_eq!(checked.code, code, "{a} {b}: {}", checked.out);
    }

    write_sink("b", &format!("^{topic}$"), insert);
    run(directory.path(), &["run", "--until-end"]).await.assert_failure(3, "each record is written twice");
    assert_eq!(pipeline.schema.count("first").await, 0);
}

#[tokio::test]
async fn links_are_followed_and_other_entries_are_ignored() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path();
    run(path, &["config"]).await.assert_failure(2, "no file whose name ends in .toml");

    fs::create_dir(path.join("..data")).unwrap();
    for (name, kafka) in
        [("a", "brokers = 'k:1'\nclient.rack = 'r'"), ("b", "brokers = 'k:1'\n'client.rack' = 'r'")]
    {
        fs::write(path.join(format!("..data/{name}.toml")), sink_file(name, kafka)).unwrap();
        symlink(format!("..data/{name}.toml"), path.join(format!("{name}.toml"))).unwrap();
    }
    for ignored in [".a.toml", "a.toml~", "a.sql"] {
        fs::write(path.join(ignored), "not TOML").unwrap();
    }

    let shown = run(path, &["config"]).await.assert_success();
    assert!(shown.contains("[sinks.a]") && shown.contains("[sinks.b]"), "{shown}");

    symlink("gone", path.join("c.toml")).unwrap();
    run(path, &["config"]).await.assert_failure(2, "c.toml: cannot be read");
}

#[tokio::test]
async fn conflict_names_both_files_and_no_value() {
    for (sink, kafka, expected) in [
        ("b", "brokers = 'hunter2:1'", ["b.toml:2: kafka.brokers has another value in ", "a.toml:2"]),
        ("b", "'client.rack' = 'hunter2'", ["kafka.client.rack has another value in ", "a.toml:3"]),
        ("a", "", ["b.toml:3: [sinks.a] is also in ", "a.toml:4"]),
    ] {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join("a.toml"), sink_file("a", "brokers = 'k:1'\nclient.rack = 'r'"))
            .unwrap();
        fs::write(directory.path().join("b.toml"), sink_file(sink, kafka)).unwrap();

        let CommandOutput { code, err, .. } = run(directory.path(), &["config"]).await;

        assert!(code == 2 && expected.iter().all(|text| err.contains(text)), "{err}");
        assert!(err.contains("b.toml") && !err.contains("hunter2"), "{err}");
    }
}
