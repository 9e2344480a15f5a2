//! A topic without offsets is given its positions one partition at a time.

use super::KafkaPipeline;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_partition_waits_for_its_position_once_another_has_one() {
    let mut pipeline = KafkaPipeline::new("k_position").await;
    pipeline.produce(5).await;

    pipeline.assert_command_output("reset IN IN/1 --to 0 --dry-run", 0, "Nothing was changed").await;
    pipeline.assert_command_output("reset IN IN/1 --to 0 --reason lost", 0, "").await;
    pipeline.assert_command_output("status", 0, "/0 --to OFFSET").await;
    pipeline.assert_command_output("check", 0, "are not read until they have one: 0. ").await;
    pipeline.assert_command_output("run --until-end", 4, "/0 stopped").await;
    assert_eq!(pipeline.committed_records(&pipeline.output).await.len(), 5);

    pipeline.assert_command_output("reset IN IN/0 --to 0 --reason lost", 0, "").await;
    pipeline.assert_command_output("run --until-end", 0, "").await;
    pipeline.assert_copied_once().await;
}
