//! A relay must not share its ledger, its name or its `transactional.id`.

use oncesink_test_support::kafka::Record;

use super::*;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn one_that_was_deleted_stops_the_relay_until_a_reset() {
    let shop = <Shop>::new("gone").await;
    let relay = shop.run();
    shop.write(1..=3).await;
    shop.once(1..=3).await;
    shop.kafka.delete_topic(&shop.ledger()).await;
    logs(&relay, "does not exist. Run: oncesink migrate").await;
    // Not before: a busy broker may still take a record for a topic that it calls deleted.
    shop.write(4..=6).await;
    shop.says(&["migrate"], 0, "created topic").await;
    logs(&relay, "deleted and created again").await;
    shop.says(&["check"], PREFLIGHT, "oncesink reset").await;
    // Those may have gone through the new ledger before its id was seen, and of an empty outbox a reset asks nothing. These wait for certain.
    shop.write(7..=9).await;
    let reset = ["reset", &shop.name, &shop.ledger(), "--to", "earliest", "--reason", "x", "--write-again"];
    shop.says(&reset[..7], REFUSED, "could not determine whether the first rows").await;
    shop.says(&reset, 0, "to 0").await;
    shop.once(1..=9).await;
    ends(&relay).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn neither_a_name_nor_an_outbox_is_shared() {
    let mut shop = <Shop>::new("twice").await;
    shop.write(1..=1).await;
    shop.run_until_end().await;

    let other = Shop { name: shop.name.clone(), ..<Shop>::new("other").await };
    other.write(2..=2).await;
    for verb in ["run", "check"] {
        other.says(&[verb], PREFLIGHT, "a relay of the same name on another database").await;
    }
    assert_eq!(other.db.count("oncesink_outbox").await, 1);

    shop.name = unique("second");
    shop.says(&["migrate"], 0, "created topic").await;
    shop.says(&["run", "--until-end"], PREFLIGHT, "two relays would publish its events twice").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_stranger_with_our_id_or_in_our_ledger_is_named() {
    let shop = <Shop>::new("stranger").await;
    let relay = shop.run();
    shop.write(1..=1).await;
    shop.once([1]).await;
    // Again where the relay happened to open a producer behind the stranger's.
    let mut last = 1;
    while !relay.text().contains("another program is using the transactional.id oncesink-relay-") {
        assert!(last < 10, "{}", relay.text());
        let _stranger = shop.producer().await;
        last += 1;
        shop.write(last..=last).await;
        shop.once(1..=last).await;
    }
    let place = format!("{}/0", shop.ledger());
    shop.says(&["skip", &place, "--expect", "0", "--reason", "x"], REFUSED, "is not stopped at a bad record")
        .await;
    let offset = shop.kafka.produce(&shop.ledger(), [Record::to(0).value("x")]).await[0];
    logs(&relay, "no relay wrote it").await;
    shop.write(last + 1..=last + 1).await;
    eventually_within(
        PATIENCE,
        || shop.db.texts("SELECT state FROM kafka_offsets"),
        |state| state == &["stopped"],
    )
    .await;
    shop.says(&["skip", &place, "--expect", &offset.to_string(), "--reason", "x"], 0, "skipped").await;
    shop.once(1..=last + 1).await;
}
