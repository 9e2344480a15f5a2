//! A record that is larger than the client takes: its partition stops right before it, with the limit and its key in the log; the others flow on, and with a higher limit everything is read.

use oncesink_test_support::kafka::Record;

use super::{end, says, seqs, stands_at, stops};
use crate::harness::Rig;

/// What the client takes, in bytes. librdkafka wants the other two not to be above it.
const LIMIT: &str =
    "receive.message.max.bytes = 200_000\nfetch.max.bytes = 100_000\nmessage.max.bytes = 100_000\n";

#[tokio::test(flavor = "multi_thread")]
async fn a_record_that_the_client_does_not_take_is_named_with_the_limit_and_nothing_behind_it_is_lost() {
    let mut rig = Rig::new("oversized", 2).await;
    rig.kafka_lines = LIMIT.to_owned();
    let before = [rig.records(0, 100), rig.records(1, 10)].concat();
    rig.kafka.produce(&rig.topic, before).await;
    let _ = rig.records(1, 1);
    let large = format!("{{\"partition_id\":1,\"seq\":10,\"note\":\"{}\"}}", "n".repeat(500_000));
    rig.kafka.produce(&rig.topic, [Record::to(1).value(large)]).await;
    let behind = rig.records(1, 10);
    rig.kafka.produce(&rig.topic, behind).await;

    let process = rig.run();
    let reason = stops(&rig, &rig.topic, 1).await;
    assert!(reason.contains("receive.message.max.bytes") && reason.contains("200000"), "{reason}");
    says(
        &process,
        &[
            &format!("{}/1@10 stopped", rig.topic),
            &reason,
            "1 other partition is still running",
            "skip ledger",
        ],
    )
    .await;
    assert_eq!(seqs(&rig, &rig.topic, 1).await, (0..10).collect::<Vec<i64>>());
    let more = rig.records(0, 10);
    rig.kafka.produce(&rig.topic, more).await;
    stands_at(&rig, &rig.topic, 0, 110).await;
    end(process).await;

    rig.kafka_lines = LIMIT.replace("200_000", "2_000_000");
    let process = rig.run();
    rig.all_once().await;
    end(process).await;
}
