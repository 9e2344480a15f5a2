//! The relay in normal operation, without failures.

use std::time::Duration;

use oncesink::metrics::RELAY_METRICS;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::scrape::Http;

use super::*;
use crate::harness::{on_both, on_pooler};

on_both!(
    #[ignore = "slow"]
    row_is_published_with_its_key_value_and_headers,
);
on_pooler!(
    #[ignore = "slow"]
    row_is_published_with_its_key_value_and_headers
);

/// The deletes are delayed, so a scan that did not wait for them would find rows that are already published.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn slow_deletes_cause_no_duplicate_events() {
    let mut pipeline = <RelayPipeline>::new("steady").await;
    let proxy = Proxy::start(&pipeline.url);
    (pipeline.url, pipeline.lines) = (proxy.url().to_owned(), "batch.rows = 100");
    proxy.arm_times(3, Point::Statement("oncesink_named".into()), Action::Delay(Duration::from_millis(300)));

    pipeline.write(1..=450).await;
    let relay = pipeline.run();
    pipeline.assert_published_once(1..=450).await;

    let http = Http::of(&relay).await;
    let labels = [("relay", &*pipeline.name)];
    let figures = async || {
        let scrape = http.scrape().await;
        ["published_total", "waiting_events", "oldest_event_seconds"]
            .map(|name| scrape.value(&format!("oncesink_relay_{name}"), &labels))
    };
    eventually_within(TIMEOUT, figures, |figures| *figures == [450.0, 0.0, 0.0].map(Some)).await;
    let scrape = http.scrape().await;
    assert!(
        RELAY_METRICS.iter().all(|metric| scrape.families_with_help.iter().any(|name| name == metric.name))
    );
    assert_eq!(http.get("/readyz").await.0, 200);

    // `check` probes the relay's `transactional.id`, and must not take it over.
    pipeline.assert_command_output(&["check"], 0, &format!("id oncesink-relay-{}-0", pipeline.name)).await;
    pipeline.write(451..=451).await;
    pipeline.assert_published_once(1..=451).await;
    assert!(!relay.text().contains("fenced"), "{}", relay.text());

    stop(&relay).await;
    pipeline.assert_command_output(&["status", "--json"], 0, "\"lag_records\":0").await;
}

async fn row_is_published_with_its_key_value_and_headers<P: TestDatabase>() {
    let mut pipeline = RelayPipeline::<P>::new("record").await;
    pipeline.lines = "batch.bytes = '1 KiB'";
    let id = "0a6a6a6a-6a6a-4a6a-8a6a-6a6a6a6a6a6a";
    let rows = format!(
        r#"INSERT INTO oncesink_outbox (event_id, aggregate_type, aggregate_id, event_type, payload, headers)
           VALUES ('{id}', 'order', '21', 'it''s', '{{"ä":  "🦀"}}', '{{"trace": "a", "n": 1.5, "none": null}}');
           {INSERT} VALUES ('order', '21', 'large', repeat('x', 5000)), ('order', 'abc', 'empty', '')"#
    );
    pipeline.db.execute(&rows).await;

    pipeline.assert_command_output(&["check"], 0, "exactly once from").await;
    pipeline.assert_command_output(&["preview"], 0, id).await;
    pipeline.assert_command_output(&["status"], 0, "3 waiting").await;
    pipeline.run_until_end().await;

    let [first, large, empty] = <[Read; 3]>::try_from(pipeline.published().await).unwrap();
    assert_eq!((first.key_text(), first.value_text()), ("21", r#"{"ä":  "🦀"}"#));
    let headers =
        [("id", Some(id)), ("type", Some("it's")), ("n", Some("1.5")), ("none", None), ("trace", Some("a"))];
    assert_eq!(first.headers, headers.map(|(name, value)| (name.to_owned(), value.map(Vec::from))));
    assert_eq!((large.value_text().len(), empty.value_text()), (5000, ""));
    // Java's producers choose the same partitions for these keys.
    assert_eq!((first.partition, empty.partition), (0, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn relay_and_sink_share_a_process_and_only_the_relay_needs_its_tables() {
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
    wait_for_log(&both, "Run: oncesink migrate").await;
    assert_eq!(command("migrate").run(TIMEOUT).await.0, 0);

    pipeline
        .schema
        .execute(&format!("{INSERT} VALUES ('order', '1', 'paid', '{}')", crate::harness::row(0, 3)))
        .await;
    pipeline.add_produced(1);
    pipeline.wait_for_all_rows().await;
    stop(&both).await;
}
