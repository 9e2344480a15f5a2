//! An event that cannot be published.

use oncesink_test_support::scrape::Http;

use super::*;
use crate::harness::on_both;

on_both!(
    #[slow_on(mysql)]
    too_large_stops_the_relay_until_it_is_skipped,
    #[slow_on(mysql)]
    dead_events_are_kept_whole_and_the_others_flow
);

async fn too_large_stops_the_relay_until_it_is_skipped<P: TestDatabase>() {
    let shop = Shop::<P>::new("large").await;
    shop.write(1..=2).await;
    shop.db.execute(&format!("{INSERT} VALUES ('order', '3', 'paid', repeat('secret', 200000))")).await;
    shop.write(4..=5).await;
    let relay = shop.run();
    let why = "bytes are too large for topic";
    let line = logs(&relay, why).await;
    assert!(line.contains(&format!("oncesink skip {} --expect 3", shop.name)), "{line}");
    let http = Http::of(&relay).await;
    eventually_within(
        PATIENCE,
        || http.get("/readyz"),
        |(status, text)| *status == 503 && text.contains(why),
    )
    .await;
    eventually_within(PATIENCE, || shop.says(&["status"], 0, "3 waiting"), |text| text.contains(why)).await;
    let scrape = http.scrape().await;
    assert_eq!(scrape.value("oncesink_standstills", &[("cause", "outbox")]), Some(1.0));
    assert!((1.0..600.0).contains(&scrape.sum("oncesink_relay_oldest_event_seconds", &[])));

    shop.says(
        &["skip", &shop.name, "--expect", "4", "--reason", "x"],
        REFUSED,
        "position 3; nothing was changed",
    )
    .await;
    let dry_run = ["skip", &shop.name, "--expect", "3", "--reason", "x", "--dry-run"];
    shop.says(&dry_run, 0, "would move the event at position 3").await;
    shop.says(&["skip", &shop.name, "--expect", "3", "--reason", "it's \\ huge"], 0, "oncesink_dead_events")
        .await;
    shop.once([1, 2, 4, 5]).await;
    let dead = shop
        .db
        .texts("SELECT concat(position, ' ', length(payload), ' ', reason) FROM oncesink_dead_events")
        .await;
    assert!(
        matches!(&*dead, [one] if one.starts_with("3 1200000 ") && one.ends_with("it's \\ huge")),
        "{dead:?}"
    );
    eventually_within(PATIENCE, || http.get("/readyz"), |(status, _)| *status == 200).await;
    assert!(relay.text().matches(why).count() == 2 && !relay.text().contains("secret"), "{}", relay.text());
}

async fn dead_events_are_kept_whole_and_the_others_flow<P: TestDatabase>() {
    let mut shop = Shop::<P>::new("dead").await;
    let nullable =
        if P::KIND == "mysql" { "MODIFY aggregate_id text" } else { "ALTER aggregate_id DROP NOT NULL" };
    let rows = format!(
        r#"ALTER TABLE oncesink_outbox {nullable};
           {INSERT} VALUES ('order', '1', 'a', '1'), ('order', NULL, 'a', '2'), ('order', '1', 'a', '3'), ('a b', '1', 'a', '4'), ('order', '1', 'a', '5'),
               ('order', '1', 'a', '6'), ('order', '1', 'a', '7');
           UPDATE oncesink_outbox SET headers = '[1]' WHERE position = 5; UPDATE oncesink_outbox SET headers = '{{"id": "x"}}' WHERE position = 6"#
    );
    shop.db.execute(&rows).await;
    let said = shop.says(&["check"], PREFLIGHT, "position 2 cannot be published").await;
    assert!(said.lines().any(|line| line.contains("FIX") && line.contains("position 2 cannot")), "{said}");
    shop.lines = "on_bad_event = 'dead-letter'";
    let said = shop.says(&["check"], 0, "it will be moved").await;
    assert!(said.lines().any(|line| line.contains("WARN") && line.contains("position 2 cannot")), "{said}");
    shop.run_until_end().await;
    // Reading the ledger again keeps nothing twice.
    shop.says(&["reset", &shop.name, &shop.ledger(), "--to", "earliest", "--reason", "x"], 0, "to 0").await;
    shop.write(8..=8).await;
    shop.run_until_end().await;
    shop.once([1, 3, 7, 8]).await;
    let dead = shop
        .db
        .texts("SELECT reason FROM oncesink_dead_events WHERE payload BETWEEN '2' AND '6' ORDER BY payload")
        .await;
    let reasons = ["aggregate_id is NULL", "topic name is invalid", "not a JSON object", "named \"id\""];
    assert!(dead.len() == 4 && dead.iter().zip(reasons).all(|(dead, why)| dead.contains(why)), "{dead:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_topic_that_is_missing_or_forbidden_is_waited_for() {
    tokio::join!(waits_for_the_topic(""), waits_for_the_topic("on_bad_event = 'dead-letter'"));
}

async fn waits_for_the_topic(lines: &'static str) {
    let shop = Shop { lines, ..<Shop>::new("absent").await };
    let other = format!("{}.other", shop.name);
    shop.db.execute(&format!("{INSERT} VALUES ('other', '1', 'paid', '0')")).await;
    shop.write(1..=3).await;
    shop.says(&["run", "--until-end"], FATAL, &format!("position 1: topic {other} does not exist")).await;
    shop.kafka.create_topic(&other, 1, &[]).await;
    let allow = async |operation| {
        shop.kafka
            .acls(&[
                "--add",
                "--allow-principal",
                "User:ANONYMOUS",
                "--operation",
                operation,
                "--topic",
                &other,
            ])
            .await;
    };
    allow("Read").await;
    let relay = shop.run();
    logs(&relay, &format!("position 1: the brokers deny WRITE on topic {other}")).await;
    assert_eq!(shop.db.count("oncesink_outbox").await, 4);
    allow("Write").await;
    shop.once(1..=3).await;
    assert_eq!(shop.kafka.read_committed(&other).await.len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn events_that_are_too_large_only_together_are_not_bad() {
    let mut shop = <Shop>::new("bundle").await;
    shop.lines = "on_bad_event = 'dead-letter'";
    let small = format!("{}.small", shop.name);
    shop.kafka.create_topic(&small, 1, &[("max.message.bytes", "1000")]).await;
    shop.db
        .execute(&format!("{INSERT} SELECT 'small', '1', 'a', repeat('x', 600) FROM generate_series(1, 3)"))
        .await;
    shop.run_until_end().await;
    shop.kafka.wait_decided(&small).await;
    assert_eq!(shop.kafka.read_committed(&small).await.len(), 3);
}
