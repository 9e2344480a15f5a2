//! Copying records, first starts and operator commands, without failures.

use oncesink_test_support::kafka::{Read, Record};

use super::{CONSUMER, KafkaPipeline, stop, wait_for_log};

const REFUSED: i32 = oncesink_cli::Exit::Refused as i32;

#[tokio::test(flavor = "multi_thread")]
async fn committed_records_are_copied_unchanged_and_once() {
    let pipeline = KafkaPipeline::new("k_flow").await;
    let record = || Record::to(0).key("k");
    pipeline.kafka.produce_aborted(&pipeline.input, [record().value("aborted")]).await;
    let first = record().value("first").header("h", Some(b"\xff")).header("h", None);
    pipeline.kafka.produce(&pipeline.input, [first, record(), record().value("")]).await;

    pipeline.assert_command_output("preview", 0, ".clean\nkey = \"k\"\nvalue = \"first\"").await;
    pipeline.assert_command_output("check", 0, "one Kafka transaction").await;
    for _ in 0..2 {
        pipeline.assert_command_output("run --until-end", 0, "exactly once into").await;
    }

    let content =
        |all: Vec<Read>| Vec::from_iter(all.into_iter().map(|read| Read { partition: 0, offset: 0, ..read }));
    assert_eq!(
        content(pipeline.committed_records(&pipeline.output).await),
        content(pipeline.committed_records(&pipeline.input).await)
    );
    pipeline.assert_command_output("status", 0, "/0 5 0 no process").await;
}

/// Expired offsets leave the same state as this test creates.
#[tokio::test(flavor = "multi_thread")]
async fn sink_without_offsets_refuses_an_output_that_has_records() {
    let mut pipeline = KafkaPipeline::new("k_first").await;
    pipeline.produce(1).await;
    pipeline.kafka.produce(&pipeline.output, ["0", "1"].map(|key| Record::to(0).key(key).value("0"))).await;
    pipeline.produce(5).await;
    pipeline.assert_command_output("run --until-end", 3, "offsets.retention.minutes").await;

    pipeline
        .assert_command_output("reset IN IN/0 IN/1 --to 1 --reason expired", 0, "begins at offset 1")
        .await;
    pipeline.assert_command_output("run --until-end", 0, "").await;
    pipeline.assert_copied_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_offsets_of_another_program_are_taken_over() {
    let mut pipeline = KafkaPipeline::new("k_foreign").await;
    pipeline.produce(5).await;
    pipeline.kafka.commit_offsets(&pipeline.input, &pipeline.input, &[(0, 4), (1, 3)]).await;
    pipeline.assert_command_output("run --until-end", 0, "").await;
    assert_eq!(pipeline.committed_records(&pipeline.output).await.len(), 3);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn new_partition_is_read_from_its_first_offset() {
    let mut pipeline = KafkaPipeline::new("k_grown").await;
    pipeline.produce(5).await;
    pipeline.assert_command_output("reset IN IN --to latest --reason new", 0, "begins at offset 5").await;

    pipeline.kafka.grow(&pipeline.input, 3).await;
    pipeline.kafka.produce(&pipeline.input, [Record::to(2).value("new")]).await;
    pipeline.assert_command_output("run --until-end", 0, "").await;
    assert_eq!(
        Vec::from_iter(pipeline.committed_records(&pipeline.output).await.iter().map(Read::value_text)),
        ["new"]
    );
}

/// A reset needs a group without members, so the waiting sink must not have joined it.
#[tokio::test(flavor = "multi_thread")]
async fn a_sink_with_start_none_waits_for_a_reset() {
    let mut pipeline = KafkaPipeline { sink_lines: "start = 'none'", ..KafkaPipeline::new("k_none").await };
    pipeline.produce(5).await;
    let process = pipeline.run("oncesink");
    wait_for_log(&process, "and start is").await;

    pipeline.assert_command_output("reset IN IN --to earliest --reason first", 0, "").await;
    pipeline.assert_copied_once().await;
    stop(process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn offsets_are_moved_only_while_the_group_has_no_members() {
    let with_protocol = async |lines: &str| {
        let mut pipeline =
            KafkaPipeline { kafka_lines: lines.to_owned(), ..KafkaPipeline::new("k_verbs").await };
        pipeline.produce(5).await;
        let process = pipeline.run("oncesink");
        pipeline.assert_copied_once().await;
        pipeline.assert_command_output("status", 0, "/0 5 0 running").await;

        let reset = "reset IN IN --to earliest --reason again --write-again";
        for command in [reset, "skip IN/0 --expect 5 --reason x", "resume IN/0"] {
            pipeline.assert_command_output(command, REFUSED, "has members").await;
        }
        pipeline.assert_command_output("pause --reason x", REFUSED, "cannot be paused").await;

        stop(process).await;
        pipeline
            .assert_command_output("reset IN IN --to earliest --reason again", REFUSED, "a second time")
            .await;
        pipeline.assert_command_output(reset, 0, "from offset 5 to 0").await;
        pipeline.assert_command_output("run --until-end", 0, "").await;
        assert_eq!(pipeline.committed_records(&pipeline.output).await.len(), 20);
    };
    tokio::join!(with_protocol(""), with_protocol(CONSUMER));
}

/// The process exits while its newest Kafka clients are still connecting. If OpenSSL is shut down at that
/// point, about one run in 600 crashes.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_early_exit_never_crashes() {
    let pipeline = KafkaPipeline::new("k_exit").await;
    pipeline.kafka.produce(&pipeline.output, [Record::to(0).value("0")]).await;

    let repeat = async |_| {
        for _ in 0..400 {
            pipeline.assert_command_output("run --until-end", 3, "offsets.retention.minutes").await;
        }
    };
    futures_util::future::join_all((0..6).map(repeat)).await;
}
