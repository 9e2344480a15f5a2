//! The offsets, the dead letters and the outbox are the same as with oncesink's own driver.

use oncesink::handler::Consumer;
use oncesink::sqlx::{AssertSqlSafe, Executor, PgConnection};
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::{Launch, program};
use oncesink_test_support::scrape::Http;

use crate::adapter::{Adapter, on};
use crate::fixture::{DUPLICATE, Fixture, TIMEOUT, apply, in_time, record};

/// Runs the stock command. `@` stands for the consumer's name, which is also its topic.
async fn command<A: Adapter>(fixture: &Fixture<A>, line: &str) -> String {
    let Fixture { topic, url, .. } = fixture;
    let config = format!(
        "[kafka]\nbrokers = {:?}\n[sinks.{topic}]\ntopics = [{topic:?}]\ntarget = {{ kind = \"handler\", url = {url:?} }}",
        fixture.kafka.bootstrap()
    );
    let line = line.replace('@', topic);

    let (_, lines) =
        Launch::new(program()).file("oncesink.toml", &config).args(line.split(' ')).run(TIMEOUT).await;
    Vec::from_iter(lines.into_iter().map(|line| line.text)).join("\n")
}

on!(the_stock_command_operates_the_consumer: all);
async fn the_stock_command_operates_the_consumer<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    fixture.send_numbers(0, 0..2).await;
    fixture.send(0, &["fail: panic"]).await;
    fixture.send_numbers(0, 3..4).await;
    let consumer = fixture.consumer().await;
    in_time(consumer.run_to_end()).await.unwrap_err();

    let status = command(&fixture, "status").await;
    assert!(status.contains("panicked") && status.contains("--expect 2"), "{status}");

    let arguments = ["monitor", "--brokers", fixture.kafka.bootstrap(), "--target", &fixture.url];
    let monitor = Launch::new(program()).args(arguments).args(["--listen", "127.0.0.1:0"]).start();
    let labels = [("topic", fixture.topic.as_str())];
    let http = Http::of(&monitor).await;
    http.scrape_until(TIMEOUT, |scrape| scrape.sum("oncesink_group_lag_records", &labels) == 2.0).await;

    let skipped = command(&fixture, "skip @/0 --expect 2 --reason test").await;
    in_time(consumer.run_to_end()).await.unwrap();
    assert_eq!(fixture.applied().await, [0, 1, 3], "{skipped}");

    let reset = command(&fixture, "reset @/0 --to 3 --expect 4 --write-again --reason test").await;
    in_time(consumer.run_to_end()).await.unwrap();
    assert_eq!(fixture.applied().await, [0, 1, 3, 3], "{reset}");
}

on!(dead_letters_keep_their_bytes_and_can_be_replayed: all);
async fn dead_letters_keep_their_bytes_and_can_be_replayed<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    let every_byte = Vec::from_iter(0..=u8::MAX);
    let garbage = Record::to(0).key("").value(every_byte.clone()).header("name", Some(b"\"{a},\\"));
    let duplicate = record(0, &[&apply(1), DUPLICATE]).key("NULL");
    fixture.kafka.produce(&fixture.topic, [garbage, duplicate, Record::to(0), record(0, &[&apply(3)])]).await;
    let consumer = fixture.consumer().await.dead_letters();
    in_time(consumer.run_to_end()).await.unwrap();

    let hex = |column| {
        if A::IS_MYSQL { format!("LOWER(HEX({column}))") } else { format!("encode({column}, 'hex')") }
    };
    let query = format!(
        "SELECT {}, {} FROM oncesink_dead_letters WHERE record_offset <> 1 ORDER BY record_offset",
        hex("record_key"),
        hex("record_value")
    );
    let digits = String::from_iter(every_byte.iter().map(|byte| format!("{byte:02x}")));
    assert_eq!(fixture.lines(&query).await, [format!(" {digits}"), "NULL NULL".to_owned()]);
    assert_eq!(fixture.dead_letters().await[1], "1 unique");

    fixture.database.execute("DELETE FROM accounts").await;
    for expected in [1, 0] {
        let report = consumer.replay(&Default::default(), Default::default()).await.unwrap();
        assert_eq!(report.replayed, expected);
    }
    assert_eq!(fixture.applied().await, [1, 3]);
    assert_eq!(fixture.dead_letters().await.len(), 2);
}

on!(duplicates_are_dropped_and_events_are_published_once: all);
async fn duplicates_are_dropped_and_events_are_published_once<A: Adapter>() {
    const TEXT: &str = "it's \\ \"é\" $1 ?";
    let fixture = Fixture::<A>::new(1).await;
    let events = fixture.kafka.topic("events", 1).await;
    let consumer = fixture.consumer().await.option("dedupe", "header:id").relay(&events).dead_letters();
    let send = async |id: i64, last: &str| {
        let record = record(0, &[&apply(id), last]).header("id", Some(id.to_string().as_bytes()));
        fixture.kafka.produce(&fixture.topic, [record]).await;
    };

    send(0, &format!("emit: {TEXT}")).await;
    send(0, "emit: again").await;
    in_time(consumer.run_to_end()).await.unwrap();
    send(0, "emit: once more").await;
    send(1, "fail: reject").await;
    send(2, "emit: last").await;
    in_time(consumer.run_to_end()).await.unwrap();

    assert_eq!(fixture.applied().await, [0, 2]);
    fixture.kafka.wait_decided(&events).await;
    let published = fixture.kafka.read_committed(&events).await;
    assert_eq!(Vec::from_iter(published.iter().map(|event| event.key_text())), [TEXT, "last"]);
    assert_eq!(published[0].value_text(), serde_json::to_string(TEXT).unwrap());
    assert_eq!(published[0].header("trace"), Some("a'b"));
}

on!(any_driver_can_emit_events: uncoded_postgres, uncoded_mysql);
async fn any_driver_can_emit_events<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    let mut test = fixture.consumer().await.relay("unused").test().await.unwrap();

    test.send(&fixture.topic, r#"["emit: first", "fail: reject"]"#).await.unwrap();
    test.send(&fixture.topic, r#"["emit: second"]"#).await.unwrap();

    let events = test.emitted().await.unwrap();
    assert_eq!(Vec::from_iter(events.iter().map(|event| &event.aggregate_id)), ["second"]);
}

async fn on_postgres(db: &mut PgConnection, steps: Vec<String>) -> anyhow::Result<()> {
    db.execute(AssertSqlSafe(steps[0].as_str())).await?;
    Ok(())
}

async fn on_mysql(db: &mut oncesink::mysql::SqlExecutor, steps: Vec<String>) -> anyhow::Result<()> {
    db.execute(AssertSqlSafe(steps[0].as_str())).await?;
    Ok(())
}

on!(a_service_changes_its_driver_in_a_rolling_upgrade: all);
async fn a_service_changes_its_driver_in_a_rolling_upgrade<A: Adapter>() {
    let fixture = Fixture::<A>::new(2).await;
    let Fixture { topic, url, .. } = &fixture;
    let brokers = fixture.kafka.bootstrap();
    let send_round = async |round: i64| {
        fixture.send_numbers(0, round * 20..round * 20 + 10).await;
        fixture.send_numbers(1, round * 20 + 10..round * 20 + 20).await;
        fixture.wait_for_applied(0..round * 20 + 20).await;
    };
    let (start_new, new_may_start) = tokio::sync::oneshot::channel();
    let (stop_old, old_may_stop) = tokio::sync::oneshot::channel();

    let old_steps = async {
        send_round(0).await;
        start_new.send(()).unwrap();
        old_may_stop.await.unwrap()
    };
    let old = async {
        if A::IS_MYSQL {
            Consumer::mysql(topic, brokers, url).on(topic, on_mysql).migrate().run_until(old_steps).await
        } else {
            Consumer::postgres(topic, brokers, url)
                .on(topic, on_postgres)
                .migrate()
                .run_until(old_steps)
                .await
        }
    };
    let new_steps = async {
        let mut round = 1;
        while fixture.calls() == 0 {
            send_round(round).await;
            round += 1;
        }
        stop_old.send(()).unwrap();
        send_round(round).await;
    };
    let new = async {
        new_may_start.await.unwrap();
        fixture.consumer().await.run_until(new_steps).await
    };

    let (old, new) = in_time(async { tokio::join!(old, new) }).await;
    old.unwrap();
    new.unwrap();
}
