//! Runs the examples of `docs/guides/outbox.md` unchanged.

use oncesink::config::{Config, Environment, LibrdkafkaValidator, SinkKind, SupportedKindsAndProperties};
use oncesink::internal::config::RELAY_REFERENCE;
use oncesink_test_support::documents::Page;
use oncesink_test_support::programs;

use super::*;
use crate::harness::Mysql;

fn block(language: &str, with: &str) -> String {
    let page = Page::read("docs/guides/outbox.md");
    page.blocks(language).into_iter().find(|block| block.contains(with)).expect("the block").to_owned()
}

async fn assert_application_publishes<P: TestDatabase>(pipeline: &RelayPipeline<P>, launch: Launch) {
    pipeline.db.execute(&block("sql", "CREATE TABLE orders")).await;
    let (code, lines) = launch.run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:?}");

    pipeline.run_until_end().await;
    let [read] = <[Read; 1]>::try_from(pipeline.published().await).unwrap();
    assert_eq!(
        (read.key_text(), read.header("type"), read.value_text()),
        ("7", Some("paid"), r#"{"id": 7}"#)
    );
    assert_eq!(pipeline.db.texts("SELECT state FROM orders").await, ["paid"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn python_example_publishes_its_event() {
    let pipeline = <RelayPipeline>::new("python").await;
    let launch =
        Launch::new(programs::python_with_psycopg()).file("pay.py", &block("python", "")).arg("pay.py");
    let url = pipeline.url.split('?').next().unwrap();
    assert_application_publishes(
        &pipeline,
        launch.env("DATABASE_URL", url).env("PGOPTIONS", &format!("-c search_path={}", pipeline.db.name())),
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn java_example_publishes_its_event_on_mysql() {
    let pipeline = RelayPipeline::<Mysql>::new("java").await;
    let (login, place) = pipeline.url.trim_start_matches("mysql://").split_once('@').unwrap();
    let url = format!(
        "jdbc:mariadb://{place}?allowPublicKeyRetrieval=true&user={}",
        login.replace(':', "&password=")
    );

    let driver = programs::mariadb_jdbc_driver();
    let launch = Launch::new(programs::java()).args(["-cp", driver.to_str().unwrap(), "Pay.java"]);
    assert_application_publishes(
        &pipeline,
        launch.file("Pay.java", &block("java", "")).env("DATABASE_URL", &url),
    )
    .await;
}

#[test]
fn reference_shows_the_defaults_and_errors_name_their_lines() {
    let kind = SinkKind {
        name: "postgres",
        schemes: &["postgres"],
        example: "",
        check_url: |_| Ok(()),
        one_writer: false,
        refuses: |_| None,
    };
    let read = |text: &str| {
        let known = SupportedKindsAndProperties { kafka: &LibrdkafkaValidator, kinds: &[kind] };
        Config::parse(&format!("kafka.brokers = 'b'\n{text}"), "f", &Environment::default(), &known)
    };

    let minimal = "[relays.example]\nsource.kind = 'postgres'\nsource.url = 'postgres://app@db/shop'\ntopic = '${aggregate_type}.events'";
    assert_eq!(read(minimal).unwrap(), read(RELAY_REFERENCE).unwrap());

    for (line, expected) in [
        ("writers = 2", "f:6: unknown option \"writers\" in [relays.example]"),
        ("source.pasword = 'x'", "\"password\""),
        ("on_bad_event = 'skip'", "unknown value"),
        ("columns.aggregate_type = ''", "f:5: relays.example.topic: ${aggregate_type} needs a column"),
    ] {
        let error = read(&format!("{minimal}\n{line}")).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
