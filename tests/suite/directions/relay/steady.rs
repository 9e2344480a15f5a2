//! The relay in normal operation, without failures.

use oncesink::metrics::RELAY_METRICS;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::scrape::Http;

use super::*;
use crate::harness::{on_both, on_pooler};

on_both!(a_row_becomes_its_record);
on_pooler!(
    #[ignore = "slow"]
    a_row_becomes_its_record
);

/// The deletes are slow, so that a look which did not wait for them would see published rows.
#[tokio::test(flavor = "multi_thread")]
async fn no_event_twice() {
    let mut shop = <Shop>::new("steady").await;
    let proxy = Proxy::start(&shop.url);
    (shop.url, shop.lines) = (proxy.url().to_owned(), "batch.rows = 100");
    proxy.arm_times(3, Point::Statement("oncesink_named".into()), Action::Delay(Duration::from_millis(300)));
    shop.write(1..=450).await;
    let relay = shop.run();
    shop.once(1..=450).await;

    let http = Http::of(&relay).await;
    let labels = [("relay", &*shop.name)];
    let figures = async || {
        let scrape = http.scrape().await;
        ["published_total", "waiting_events", "oldest_event_seconds"]
            .map(|name| scrape.value(&format!("oncesink_relay_{name}"), &labels))
    };
    eventually_within(PATIENCE, figures, |figures| *figures == [450.0, 0.0, 0.0].map(Some)).await;
    let scrape = http.scrape().await;
    assert!(
        RELAY_METRICS.iter().all(|metric| scrape.families_with_help.iter().any(|name| name == metric.name))
    );
    assert_eq!(http.get("/readyz").await.0, 200);
    // The checklist asks about the transactional.id, and must not take it.
    shop.says(&["check"], 0, &format!("id oncesink-relay-{}-0", shop.name)).await;
    shop.write(451..=451).await;
    shop.once(1..=451).await;
    assert!(!relay.text().contains("fenced"), "{}", relay.text());
    ends(&relay).await;
    shop.says(&["status", "--json"], 0, "\"lag_records\":0").await;
}

async fn a_row_becomes_its_record<P: TestDatabase>() {
    let mut shop = Shop::<P>::new("record").await;
    shop.lines = "batch.bytes = '1 KiB'";
    let id = "0a6a6a6a-6a6a-4a6a-8a6a-6a6a6a6a6a6a";
    let rows = format!(
        r#"INSERT INTO oncesink_outbox (event_id, aggregate_type, aggregate_id, event_type, payload, headers)
           VALUES ('{id}', 'order', '21', 'it''s', '{{"ä":  "🦀"}}', '{{"trace": "a", "n": 1.5, "none": null}}');
           {INSERT} VALUES ('order', '21', 'large', repeat('x', 5000)), ('order', 'abc', 'empty', '')"#
    );
    shop.db.execute(&rows).await;
    shop.says(&["check"], 0, "exactly once from").await;
    shop.says(&["preview"], 0, id).await;
    shop.says(&["status"], 0, "3 waiting").await;
    shop.run_until_end().await;
    let [first, large, empty] = <[Read; 3]>::try_from(shop.published().await).unwrap();
    assert_eq!((first.key_text(), first.value_text()), ("21", r#"{"ä":  "🦀"}"#));
    let headers =
        [("id", Some(id)), ("type", Some("it's")), ("n", Some("1.5")), ("none", None), ("trace", Some("a"))];
    assert_eq!(first.headers, headers.map(|(name, value)| (name.to_owned(), value.map(Vec::from))));
    assert_eq!((large.value_text().len(), empty.value_text()), (5000, ""));
    // Where Java's producers put these keys.
    assert_eq!((first.partition, empty.partition), (0, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_relay_and_a_sink_share_a_process_and_only_the_relay_asks_for_its_tables() {
    let mut pipeline = crate::harness::TestPipeline::new("beside", 1).await;
    pipeline.produce(3).await;
    pipeline.run_until_end().await;
    assert!(pipeline.schema.value::<bool>("SELECT to_regclass('oncesink_relays') IS NULL").await);
    let (topic, url) = (&pipeline.topic, &pipeline.url);
    let file = format!(
        "{}[relays.{topic}]\ntopic = '{topic}'\nsource = {{ kind = 'postgres', url = '{url}' }}",
        pipeline.config()
    );
    let command = |subcommand| pipeline.command(&[subcommand]).file("oncesink.toml", &file);
    let both = command("run").start();
    logs(&both, "Run: oncesink migrate").await;
    assert_eq!(command("migrate").run(PATIENCE).await.0, 0);
    pipeline
        .schema
        .execute(&format!("{INSERT} VALUES ('order', '1', 'paid', '{}')", crate::harness::row(0, 3)))
        .await;
    pipeline.add_produced(1);
    pipeline.wait_for_all_rows().await;
    ends(&both).await;
}
