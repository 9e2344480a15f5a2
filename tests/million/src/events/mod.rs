//! Publishes a million events from an outbox or from another topic, and counts them with a `read_committed`
//! consumer. A conventional program publishes a tenth as many through the same number of kills, and must
//! duplicate some.

mod damage;
mod ours;
mod source;

use std::process::ExitCode;

use oncesink_test_support::database::Database;
use oncesink_test_support::driver::{STEP_TIMEOUT, Server};
use oncesink_test_support::events::{Count, Follower, usual};
use oncesink_test_support::eventually;
use oncesink_test_support::kafka::{ApiKey, KafkaCluster};

use self::damage::KILLS;
use self::ours::{INPUT, OUTBOX, OUTPUT, Ours};
use self::source::{PARTITIONS, Source};
use crate::contender::Kind;
use crate::database::url_for;
use crate::verdict::Verdict;

const USUAL_INPUT: &str = "usual.input";

/// The events come from an outbox on `server`, or from a topic if there is no server.
pub(crate) async fn run(kafka: &KafkaCluster, server: Option<&Server>, events: i64) -> ExitCode {
    let control = control(kafka, server, events / 10).await;
    let result = command(kafka, server, events).await;
    let Count { events: counted, lost, doubled, out_of_order } = result;
    println!("result: events {counted}, missing {lost}, doubled {doubled}, out of order {out_of_order}");
    println!(
        "control usual relay: events {}, missing {}, doubled {}",
        control.events, control.lost, control.doubled
    );
    let mut verdict = Verdict::default();
    verdict.require(result.is_exact(), "the events are not there once and in order");
    verdict.require(counted as i64 == events, "void: not all events were written");
    verdict.require(control.lost == 0, "void: the control lost events to an unintended fault");
    verdict.require_duplicates("usual relay", control.doubled > 0);
    verdict.finish()
}

async fn command(kafka: &KafkaCluster, server: Option<&Server>, events: i64) -> Count {
    kafka.create_topic(OUTPUT, PARTITIONS, &[]).await;
    let (mut ours, source) = if let Some(server) = server {
        let url = url_for(server, Kind::Oncesink).await;
        (Ours::start(kafka, Some(&url)).await, Source::application(&url, &[OUTBOX], events).await)
    } else {
        kafka.create_topic(INPUT, PARTITIONS, &[]).await;
        (Ours::start(kafka, None).await, Source::producer(kafka, INPUT, events))
    };
    damage::inflict(&mut ours, &source).await;
    let versions = source.finish(&ours.follower).await;
    ours.group.require(ours.group.stop_all().await);
    Count::of(kafka, OUTPUT, &versions).await
}

async fn control(kafka: &KafkaCluster, server: Option<&Server>, events: i64) -> Count {
    kafka.create_topic(usual::TOPIC, usual::PARTITIONS, &[]).await;
    let (source, from) = if let Some(server) = server {
        let url = url_for(server, Kind::Naive).await;
        Database::connect(&url).await.execute(usual::TABLE).await;
        (Source::application(&url, &[usual::OUTBOX], events).await, url)
    } else {
        kafka.create_topic(USUAL_INPUT, PARTITIONS, &[]).await;
        (Source::producer(kafka, USUAL_INPUT, events), USUAL_INPUT.to_owned())
    };
    let arguments = usual::Arguments { brokers: kafka.network().bootstrap(), source: from, pause: 0 };
    let follower = Follower::start(kafka, usual::TOPIC);
    for kill in 0..KILLS {
        let process = arguments.launch().start();
        // Without this wait, every kill would duplicate the same first batch.
        let written = source.written();
        eventually(STEP_TIMEOUT, async || (follower.reached() > written).then_some(())).await;
        source.rush(kill, KILLS).await;
        let held = kafka.network().hold(usual::CLIENT, ApiKey::Produce);
        held.wait_until_caught().await;
        process.kill9();
        held.release();
    }
    let process = arguments.launch().start();
    let versions = source.finish(&follower).await;
    process.kill9();
    Count::of(kafka, usual::TOPIC, &versions).await
}
