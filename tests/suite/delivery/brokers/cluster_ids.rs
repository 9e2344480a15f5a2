//! Cluster ids that are absent or unusual, or that a released version stored with extra bytes.

use super::{CLIENT, RUN, behind_proxy, copy, outcome, output_topic, succeeds};
use crate::harness::{Home, PATIENCE, Place, Rig, on_both};

on_both!(an_id_that_was_stored_with_extra_bytes_is_accepted_and_corrected);

async fn stored_id(rig: &Rig<impl Home>) -> String {
    rig.schema.texts("SELECT coalesce(cluster_id, 'NULL') FROM kafka_offsets").await.concat()
}

async fn keep_offsets(rig: &Rig<impl Home>) {
    succeeds(rig.command(&["reset", &rig.topic, "--to", "stored", "--reason", "test"])).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_works_with_any_cluster_id_and_without_one() {
    for (reported, stored) in [(None, "NULL"), (Some(""), "NULL"), (Some("Zürich's 1"), "Zürich's 1")] {
        let mut rig = Rig::new("cluster_id", 1).await;
        let network = behind_proxy(&mut rig);
        network.replace_cluster_id(CLIENT, &rig.kafka.cluster_id().await, reported);
        let text = succeeds(rig.command(&["check"])).await;
        assert!(text.contains("1 broker") && text.contains("no cluster ID") == (stored == "NULL"), "{text}");
        for _ in 0..2 {
            rig.produce(5).await;
            rig.run_until_end().await;
        }
        rig.each_once().await;
        succeeds(rig.command(&["verify"])).await;
        assert_eq!(stored_id(&rig).await, stored);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_that_began_without_a_cluster_id_continues_with_one() {
    let mut rig = Rig::new("cluster_id", 1).await;
    let (network, real, output) = (behind_proxy(&mut rig), rig.kafka.cluster_id().await, output_topic(&rig));
    rig.kafka.create_topic(&output, 1, &[]).await;
    for reported in [None, Some(&*real)] {
        network.replace_cluster_id(CLIENT, &real, reported);
        rig.produce(5).await;
        succeeds(copy(&rig, RUN)).await;
    }
    rig.kafka.wait_decided(&output).await;
    assert_eq!(rig.kafka.read_committed(&output).await.len(), 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_waits_for_an_operator_when_the_cluster_id_has_disappeared() {
    let mut rig = Rig::new("cluster_id", 1).await;
    rig.produce(5).await;
    rig.run_until_end().await;
    let network = behind_proxy(&mut rig);
    network.replace_cluster_id(CLIENT, &rig.kafka.cluster_id().await, None);
    rig.produce(5).await;
    let process = rig.run();
    process.wait_for_line(|line| line.text.contains("cluster unknown"), PATIENCE).await;
    assert_eq!(rig.stored(0).await, 5);
    keep_offsets(&rig).await;
    rig.all_once().await;
}

async fn an_id_that_was_stored_with_extra_bytes_is_accepted_and_corrected<P: Place>() {
    let mut rig = Rig::<P>::of("cluster_id", 1).await;
    rig.produce(5).await;
    rig.run_until_end().await;
    let real = stored_id(&rig).await;
    let controller = 1_611_705_428_i32.to_be_bytes();
    let extra = String::from_utf8_lossy(&controller);
    let store = |id: &str| format!("UPDATE kafka_offsets SET cluster_id = '{id}{extra}\u{1}'");

    rig.schema.execute(&store(&real)).await;
    succeeds(rig.command(&["verify"])).await;
    keep_offsets(&rig).await;
    rig.schema.execute(&store(&real)).await;
    rig.produce(5).await;
    rig.run_until_end().await;
    rig.each_once().await;
    assert_eq!(stored_id(&rig).await, real);

    rig.schema.execute(&store("another")).await;
    rig.produce(5).await;
    let (code, text) = outcome(rig.command(RUN)).await;
    assert!(code == 4 && text.contains("cluster differs"), "{text}");
}
