//! Programs of earlier versions, built against this one, run as their authors ran them.

use std::path::PathBuf;

use oncesink::testing::Kit;
use oncesink_test_support::Servers;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Launch;

use crate::place::{PATIENCE, Place};

#[path = "../../examples/ledger/kit.rs"]
mod kit;
#[path = "../../examples/ledger/ledger.rs"]
mod ledger;

/// An example, built with the tests.
pub(crate) fn program(name: &str) -> PathBuf {
    let tests = std::env::current_exe().expect("our own path");
    let path = tests
        .ancestors()
        .nth(2)
        .expect("the folder of the build")
        .join("examples")
        .join(format!("released_{name}"));
    assert!(path.exists(), "{} is not built", path.display());
    path
}

const MOVEMENTS: i64 = 1_000;

/// A topic of movements, and a place for them.
async fn movements(kind: &'static str) -> (String, Place) {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("movements", 2).await;
    let movement =
        |n: i64| Record::to((n % 2) as i32).value(format!("{{\"account\":{},\"cents\":{n}}}", n % 7));
    kafka.produce(&topic, (0..MOVEMENTS).map(movement)).await;
    (topic, Place::new(kind).await)
}

/// Runs these verbs, one after the other.
async fn run(name: &str, verbs: &[&str], topic: &str, target: &str) {
    let kafka = Servers::shared().await.kafka().bootstrap();
    let config = format!(
        "[kafka]\nbrokers = {kafka:?}\n[http]\nlisten = \"127.0.0.1:0\"\n[sinks.one]\ntopics = [{topic:?}]\ngroup = {topic:?}\ntarget = {{ {target} }}\n"
    );
    for verb in verbs {
        let launch = Launch::new(program(name)).file("oncesink.toml", &config);
        let (code, lines) = launch.args(verb.split(' ')).run(PATIENCE).await;
        assert_eq!(code, 0, "{verb}: {lines:#?}");
    }
}

const ALL: [&str; 4] = ["migrate", "check", "run --until-end", "status"];

#[tokio::test(flavor = "multi_thread")]
async fn a_connector_on_sqlite_with_a_kafka_inside() {
    custom_connector("custom_connector").await;
    custom_connector("custom_connector_e4f16d8a").await;
}

async fn custom_connector(name: &str) {
    let (code, lines) = Launch::new(program(name)).run(PATIENCE).await;
    assert_eq!(code, 0, "{lines:?}");
    assert!(lines.iter().any(|line| line.text.starts_with("ledger: Reached: 60000 movements")), "{lines:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_connector_of_the_docs_as_a_command() {
    let (topic, place) = movements("postgres").await;
    place.database.execute("CREATE TABLE movements (account bigint, cents bigint)").await;
    place.database.execute("CREATE TABLE balances (account bigint PRIMARY KEY, cents bigint)").await;
    run(
        "ledger",
        &ALL,
        &topic,
        &format!("kind = \"ledger\", url = {:?}, largest_cents = 1000000", place.url),
    )
    .await;
    let sums = "SELECT (SELECT sum(cents)::bigint FROM movements), (SELECT sum(cents)::bigint FROM balances)";
    assert_eq!(place.database.table(sums).await, [[MOVEMENTS * (MOVEMENTS - 1) / 2; 2]]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_connector_of_the_docs_keeps_the_promise() {
    let kit: Kit<_> = kit::kit().url(Servers::shared().await.postgres().url());
    kit.run::<_, ledger::Ledger>().await.assert_all_passed();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_inside_a_program() {
    embedded("embedded").await;
    embedded("embedded_fdbba103").await;
}

async fn embedded(name: &str) {
    let (topic, place) = movements("postgres").await;
    place.database.execute("CREATE TABLE movements (account bigint, cents bigint)").await;
    place.database.execute("CREATE TABLE balances (account bigint PRIMARY KEY, cents bigint)").await;
    run("ledger", &["migrate"], &topic, &format!("kind = \"postgres\", url = {:?}", place.url)).await;
    let launch = Launch::new(program(name)).env("KAFKA", Servers::shared().await.kafka().bootstrap());
    let launch = launch.env("DATABASE_URL", &place.url).env("TOPIC", &topic).env("GROUP", &topic);
    let (code, lines) = launch.env("UNTIL_END", "1").run(PATIENCE).await;
    assert_eq!(code, 0, "{lines:#?}");
    assert_eq!(place.database.integers("SELECT count(*) FROM movements").await, [MOVEMENTS]);
}

async fn hook(program: &str, kind: &'static str, sink: &str, procedure: &str) {
    let (topic, place) = movements(kind).await;
    for table in [
        "bookings (account bigint, cents bigint)",
        "booking_events (bookings bigint, cents bigint)",
        "totals (bookings bigint)",
    ] {
        place.database.execute(&format!("CREATE TABLE {table}")).await;
    }
    place.database.execute("INSERT INTO totals VALUES (0)").await;
    place.database.execute(procedure).await;
    let target =
        format!("kind = {sink:?}, url = {:?}, hook = \"CALL booked({{bookings}}, {{cents}})\"", place.url);
    run(program, &ALL, &topic, &target).await;
    assert_eq!(place.database.integers("SELECT count(*) FROM bookings").await, [MOVEMENTS]);
    assert_eq!(place.database.integers("SELECT bookings FROM totals").await, [MOVEMENTS]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_procedure_in_the_transaction_on_postgres() {
    let procedure = "CREATE PROCEDURE booked(n bigint, c bigint) LANGUAGE sql AS 'UPDATE totals SET bookings = bookings + n'";
    hook("transaction_hook", "postgres", "bookings", procedure).await;
    hook("transaction_hook_0ee6aefd", "postgres", "bookings", procedure).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_procedure_in_the_transaction_on_mysql() {
    let procedure = "CREATE PROCEDURE booked(n bigint, c bigint) UPDATE totals SET bookings = bookings + n";
    hook("transaction_hook", "mysql", "bookings-mysql", procedure).await;
    hook("transaction_hook_0ee6aefd", "mysql", "bookings-mysql", procedure).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connector_from_kafka_to_kafka() {
    totals("totals").await;
    totals("totals_0ee6aefd").await;
}

async fn totals(program: &str) {
    let kafka = Servers::shared().await.kafka();
    let (orders, totals) = (kafka.topic("orders", 1).await, kafka.topic("totals", 1).await);
    kafka.produce(&orders, [Record::to(0).value(r#"{"customer":"ada","cents":[250,1200]}"#)]).await;
    run(program, &ALL, &orders, &format!("kind = \"totals\", topic = {totals:?}")).await;
    kafka.wait_decided(&totals).await;
    let written = kafka.read_committed(&totals).await;
    let written = Vec::from_iter(written.iter().map(|record| (record.key_text(), record.value_text())));
    assert_eq!(written, [("ada", "1450")]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_store_without_a_database() {
    file_store("file_store").await;
    file_store("file_store_05516f1").await;
}

async fn file_store(program: &str) {
    let (topic, place) = movements("sqlite").await;
    let folder = PathBuf::from(&place.url["sqlite://".len()..]).with_file_name("archive");
    let target = format!("kind = \"lines\", url = \"lines://{}\", largest_line = 1000", folder.display());
    run(program, &ALL, &topic, &target).await;
    let files = std::fs::read_dir(folder.join("data")).expect("the lines");
    let lines = files
        .map(|file| std::fs::read_to_string(file.expect("a file").path()).expect("a text").lines().count());
    assert_eq!(lines.sum::<usize>(), MOVEMENTS as usize);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_entry_target_writes_each_record_once() {
    let (topic, _) = movements("sqlite").await;
    let folder = tempfile::tempdir().expect("a folder");
    let target = format!("kind = 'lines', url = 'lines://{}'", folder.path().display());
    run("file_store_0ee6aefd", &ALL, &topic, &target).await;
    let files = std::fs::read_dir(folder.path()).expect("the files");
    let text = String::from_iter(
        files.map(|file| std::fs::read_to_string(file.expect("a file").path()).expect("a text")),
    );
    assert_eq!(text.matches("\"cents\"").count(), MOVEMENTS as usize);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connector_decodes_records_into_its_own_type() {
    let kafka = Servers::shared().await.kafka();
    let (topic, place) = (kafka.topic("payments", 1).await, Place::new("postgres").await);
    let payment = r#"{"id":7,"amount":"42.50","paid_at":"2026-11-01T00:00:00Z"}"#;
    kafka.produce(&topic, [Record::to(0).value(payment)]).await;
    let table = "CREATE TABLE payments (id bigint, amount numeric, paid_at timestamptz, note text)";
    place.database.execute(table).await;
    run("decoding", &ALL, &topic, &format!("kind = 'payments', url = {:?}", place.url)).await;
    assert_eq!(place.database.integers("SELECT id FROM payments WHERE amount = 42.5").await, [7]);
}
