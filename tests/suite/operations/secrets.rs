//! Tests that secrets never appear in logs at any level, metrics, health responses, stored state, command
//! output, errors or `Debug` output.

use std::error::Error;
use std::fmt::Write as _;

use oncesink::SinkSettings;
use oncesink::config::{Config, Environment, LibrdkafkaValidator, Secret, SupportedKindsAndProperties};
use oncesink::internal::config::ResolvedConfig;
use oncesink::internal::kafka;
use oncesink::postgres::{Postgres, PostgresConfig};
use oncesink::store::Store;
use oncesink_test_support::eventually;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Launch;
use oncesink_test_support::scrape::Http;

use crate::harness::{Mysql, TIMEOUT, TestDatabaseServer, TestPipeline, on_both};

/// Every secret in these tests contains this text.
const MARKER: &str = "S3cr3t";

/// A log filter that enables every level, including those of the libraries.
const TRACE_EVERYTHING: &str =
    "trace,librdkafka=trace,rdkafka=trace,sqlx=trace,hyper=trace,hyper_util=trace,axum=trace";

/// Kafka properties that hold secrets. The client receives them, although a plaintext listener needs none.
const KAFKA_SECRETS: &str = "sasl.username = \"app\"\nsasl.password = \"S3cr3t-k\"\nssl.key.password = \"S3cr3t-kk\"\ndebug = \"all\"\n";

fn launch(file: &str, args: &[&str]) -> Launch {
    let mut all = vec!["--config", "oncesink.toml"];
    all.extend(args);
    Launch::new(env!("CARGO_BIN_EXE_oncesink"))
        .file("oncesink.toml", file)
        .args(all)
        .env("RUST_LOG", TRACE_EVERYTHING)
        .env("RUST_BACKTRACE", "full")
        .env("A_SECRET", "S3cr3t-e")
}

fn assert_no_secret(label: &str, text: &str) {
    let leaks: Vec<&str> = text.lines().filter(|line| line.contains(MARKER)).collect();
    assert!(leaks.is_empty(), "{label} reveals a secret:\n{}", leaks.join("\n"));
}

on_both!(running_sink_and_commands_reveal_no_secret);

async fn running_sink_and_commands_reveal_no_secret<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("secrets", 2).await;
    let url = pipeline.schema.account("S3cr3t-x").await;
    pipeline.kafka_lines = KAFKA_SECRETS.to_owned();
    let file = pipeline.config().replace(&pipeline.url, &url);
    assert!(file.contains(MARKER));

    let process = launch(&file, &["run"]).start();
    pipeline.produce(10).await;
    pipeline.wait_for_all_rows().await;

    // A bad record stops its partition, so that a reason is stored in the database.
    pipeline.kafka.produce(&pipeline.topic, [Record::to(1).value("no JSON")]).await;
    eventually(TIMEOUT, || async {
        (pipeline.schema.count("kafka_offsets WHERE state = 'stopped'").await == 1).then_some(())
    })
    .await;
    let http = Http::of(&process).await;
    for (path, expected) in [("/metrics", "oncesink_stored_offset"), ("/healthz", "ok"), ("/readyz", "ok")] {
        let (_, text) = http.get(path).await;
        assert!(text.contains(expected), "{text}");
        assert_no_secret(path, &text);
    }
    for command in [
        ["status", "--json"].as_slice(),
        &["check", "--json"],
        &["config", "--resolved"],
        &["config", "--resolved", "--json"],
        &["migrate", "--print"],
        &["resume", &pipeline.topic],
    ] {
        let (code, lines) = launch(&file, command).run(TIMEOUT).await;
        let text: Vec<String> = lines.into_iter().map(|line| line.text).collect();
        // `check` finds the bad record.
        assert_eq!(code, if command[0] == "check" { 3 } else { 0 }, "{command:?}: {text:?}");
        assert_no_secret(&format!("{command:?}"), &text.join("\n"));
    }
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);

    let log = process.text();
    for level in ["DEBUG", "INFO"] {
        assert!(log.contains(&format!("\"level\":\"{level}\"")), "all log levels must be enabled");
    }
    assert!(log.contains("\"target\":\"librdkafka\""), "the log must include librdkafka's output");
    assert_no_secret("run", &log);

    for table in ["kafka_offsets", "oncesink_topics", "oncesink_events"] {
        let rows = pipeline.schema.dump(table).await;
        assert!(table == "oncesink_events" || !rows.is_empty(), "{table}");
        assert_no_secret(table, &rows.join("\n"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn error_messages_reveal_no_secret_on_postgres() {
    let pipeline = TestPipeline::new("secrets_wrong", 1).await;
    let url = pipeline.schema.account("right").await;
    let role = format!("s_{}", pipeline.schema.name());
    assert!(url.contains(&role));

    let base_config = pipeline.config();
    let user = format!("postgres://{role}");
    let config_with = |url: &str, more: &str| {
        base_config.replace(&format!("url = \"{}\"", pipeline.url), &format!("url = \"{url}\"{more}"))
    };
    let address = pipeline.url.split_once('@').expect("a user").1.split('/').next().expect("an address");
    let file = std::env::temp_dir().join(&role);
    std::fs::write(&file, "S3cr3t-f").expect("writing the secret");
    let from_file = format!(", password = \"${{file:{}}}\"", file.display());
    let cases = [
        ("a wrong driver", config_with(&format!("mysql://app:S3cr3t-x@{address}/d"), ""), 2),
        ("no driver", config_with("S3cr3t-x:S3cr3t-y@h/d", ""), 2),
        ("a wrong kind", config_with("postgres://app:S3cr3t-x@h/d", "").replace("\"postgres\"", "\"postgress\""), 2),
        ("a bad option", config_with(&format!("{user}:S3cr3t-x@{address}/d?sslpassword=S3cr3t-y"), ""), 2),
        ("a bad port", config_with("postgres://app:S3cr3t-x@h:S3cr3t/d", ""), 2),
        ("two passwords", config_with("postgres://app:S3cr3t-x@h/d", ", password = \"S3cr3t-z\""), 2),
        ("nobody listens", config_with("postgres://app:S3cr3t-x@127.0.0.1:1/d?password=S3cr3t-y", ""), 3),
        ("no such host", config_with("postgres://app:S3cr3t-x@nowhere.invalid/d", ""), 3),
        ("a wrong password", config_with(&format!("{user}:S3cr3t-x@{address}/postgres"), ""), 3),
        ("a wrong key", config_with(&format!("{user}@{address}/postgres"), ", password = \"S3cr3t-x\""), 3),
        ("a wrong variable", config_with(&format!("{user}@{address}/postgres"), ", password = \"${env:A_SECRET}\""), 3),
        ("a wrong file", config_with(&format!("{user}@{address}/postgres"), &from_file), 3),
        ("no TLS", config_with(&format!("{user}:S3cr3t-x@{address}/postgres?sslmode=require"), ""), 3),
        (
            "a Kafka that is not there",
            base_config.replace(pipeline.kafka.bootstrap(), "127.0.0.1:1").replace(
                "[kafka]\n",
                "[kafka]\nsecurity.protocol = \"SASL_PLAINTEXT\"\nsasl.mechanism = \"PLAIN\"\nsasl.username = \"u\"\nsasl.password = \"S3cr3t-k\"\n",
            ),
            3,
        ),
        (
            "a key that cannot be read",
            base_config.replace("[kafka]\n", "[kafka]\nsecurity.protocol = \"SSL\"\nssl.key.pem = \"S3cr3t-pem\"\nssl.key.password = \"S3cr3t-k\"\n"),
            3,
        ),
        ("an unknown property", base_config.replace("[kafka]\n", "[kafka]\nsasl.pasword = \"S3cr3t-k\"\n"), 2),
        ("a property of the wrong kind", base_config.replace("[kafka]\n", "[kafka]\nsocket.timeout.ms = \"${env:A_SECRET}\"\n"), 2),
    ];
    assert_check_reveals_no_secret(&cases).await;

    std::fs::remove_file(&file).expect("removing the secret");
}

/// Covers the errors that are specific to MySQL.
#[tokio::test(flavor = "multi_thread")]
async fn error_messages_reveal_no_secret_on_mysql() {
    let pipeline = TestPipeline::<Mysql>::create("secrets_wrong", 1).await;
    let base_config = pipeline.config();
    let config_with = |url: &str, more: &str| {
        base_config.replace(&format!("url = \"{}\"", pipeline.url), &format!("url = \"{url}\"{more}"))
    };
    let account = pipeline.schema.database.account();
    let address = pipeline.url.split_once('@').expect("a user").1;
    let user = format!("mysql://{account}");
    let host = address.split('/').next().expect("an address");
    let cases = [
        ("a wrong driver", config_with(&format!("postgres://app:S3cr3t-x@{address}"), ""), 2),
        ("a bad option", config_with(&format!("{user}:S3cr3t-x@{address}?sslpassword=S3cr3t-y"), ""), 2),
        ("a bad port", config_with("mysql://app:S3cr3t-x@h:S3cr3t/d", ""), 2),
        ("two passwords", config_with("mysql://app:S3cr3t-x@h/d", ", password = \"S3cr3t-z\""), 2),
        ("nobody listens", config_with("mysql://app:S3cr3t-x@127.0.0.1:1/d", ""), 3),
        ("no such host", config_with("mysql://app:S3cr3t-x@nowhere.invalid/d", ""), 3),
        ("a wrong password", config_with(&format!("{user}:S3cr3t-x@{address}"), ""), 3),
        ("a wrong key", config_with(&format!("{user}@{address}"), ", password = \"S3cr3t-x\""), 3),
        (
            "a wrong variable",
            config_with(&format!("{user}@{address}"), ", password = \"${env:A_SECRET}\""),
            3,
        ),
        ("no such database", config_with(&format!("{user}:S3cr3t-x@{host}/nowhere"), ""), 3),
        ("no TLS", config_with(&format!("{user}:S3cr3t-x@{address}?ssl-mode=REQUIRED"), ""), 3),
    ];
    assert_check_reveals_no_secret(&cases).await;
}

/// Runs `check` with each configuration file, and asserts its exit code and that its output has no secret.
async fn assert_check_reveals_no_secret(cases: &[(&str, String, i32)]) {
    for (label, file, expected) in cases {
        assert!(file.contains(MARKER) || file.contains("A_SECRET") || file.contains("${file:"), "{label}");
        let (code, lines) = launch(file, &["check", "--json"]).run(TIMEOUT).await;
        let text: Vec<String> = lines.into_iter().map(|line| line.text).collect();
        let text = text.join("\n");
        assert_no_secret(label, &text);
        assert_eq!(code, *expected, "{label}: {}", text.lines().last().unwrap_or_default());
    }
}

/// Covers the values that an embedding program may print, including a panic message.
#[tokio::test(flavor = "multi_thread")]
async fn debug_output_and_error_chains_reveal_no_secret_on_postgres() {
    let text = "[kafka]\nbrokers = \"127.0.0.1:1\"\nsasl.password = \"S3cr3t-k\"\nssl.key.password = \"S3cr3t-kk\"\n[sinks.o]\ntopics = [\"t\"]\n\
                target = { kind = \"postgres\", url = \"postgres://app:S3cr3t-x@127.0.0.1:1/d?password=S3cr3t-y\" }\n";
    let kinds = [oncesink::config::SinkKind {
        name: "postgres",
        schemes: &["postgres"],
        example: "postgres://app@localhost/shop",
        check_url: |_| Ok(()),
        one_writer: false,
        refuses: |_| None,
    }];
    let known = SupportedKindsAndProperties { kafka: &LibrdkafkaValidator, kinds: &kinds };
    let environment = Environment::default();
    let config = Config::parse(text, "oncesink.toml", &environment, &known).expect("a configuration");
    let resolved =
        ResolvedConfig::parse(text, "oncesink.toml", &environment, &known).expect("a configuration");
    let sink = &config.sinks[0];
    let settings = SinkSettings::for_store(&config.kafka, sink);
    let mut postgres = PostgresConfig::new(sink.target.url.clone());
    postgres.password = Some(Secret::literal("S3cr3t-p"));
    let mut consumer = kafka::ConsumerSettings::new("127.0.0.1:1", "g", vec!["t".into()]);
    consumer.properties.insert("sasl.password".into(), "S3cr3t-k".into());
    let store = Postgres::new(postgres.clone(), "g").expect("a store");
    let failure = store.connect().await.err().expect("nobody listens");
    let mut error_text = format!("{failure} {failure:?} {failure:#?}");
    let mut cause: Option<&dyn Error> = failure.source();
    while let Some(error) = cause {
        let _ = write!(error_text, " {error} {error:?}");
        cause = error.source();
    }
    assert_no_secret("a failure", &error_text);

    let debug_text = format!(
        "{config:?} {config:#?} {sink:?} {:?} {:?} {settings:?} {settings:#?} {postgres:?} {consumer:?} {consumer:#?} {resolved:?} {} {:?}",
        config.kafka,
        sink.target,
        resolved.toml(),
        sink.target.url,
    );
    assert_no_secret("Debug", &debug_text);

    let panicked = std::panic::catch_unwind(|| std::panic::panic_any(format!("{settings:?} {postgres:?}")));
    let message = *panicked.expect_err("a panic").downcast::<String>().expect("its message");
    assert_no_secret("a panic", &message);
}
