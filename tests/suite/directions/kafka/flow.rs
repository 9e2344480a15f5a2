//! Copying records, first starts and operator commands, without failures.

use oncesink_test_support::kafka::{Read, Record};

use super::{CONSUMER, Pipe, end};

const REFUSED: i32 = oncesink_cli::Exit::Refused as i32;

#[tokio::test(flavor = "multi_thread")]
async fn committed_records_arrive_as_they_are_and_once() {
    let pipe = Pipe::new("k_flow").await;
    let record = || Record::to(0).key("k");
    pipe.kafka.produce_aborted(&pipe.input, [record().value("aborted")]).await;
    let first = record().value("first").header("h", Some(b"\xff")).header("h", None);
    pipe.kafka.produce(&pipe.input, [first, record(), record().value("")]).await;
    pipe.expect("preview", 0, ".clean\nkey = \"k\"\nvalue = \"first\"").await;
    pipe.expect("check", 0, "one Kafka transaction").await;
    for _ in 0..2 {
        pipe.expect("run --until-end", 0, "exactly once into").await;
    }
    let content =
        |all: Vec<Read>| Vec::from_iter(all.into_iter().map(|read| Read { partition: 0, offset: 0, ..read }));
    assert_eq!(content(pipe.decided(&pipe.output).await), content(pipe.decided(&pipe.input).await));
    pipe.expect("status", 0, "/0 5 0 no process").await;
}

/// Offsets that have expired leave the same behind.
#[tokio::test(flavor = "multi_thread")]
async fn without_offsets_an_output_that_has_records_is_not_filled_again() {
    let mut pipe = Pipe::new("k_first").await;
    pipe.produce(1).await;
    pipe.kafka.produce(&pipe.output, ["0", "1"].map(|key| Record::to(0).key(key).value("0"))).await;
    pipe.produce(5).await;
    pipe.expect("run --until-end", 3, "offsets.retention.minutes").await;
    pipe.expect("reset IN IN/0 IN/1 --to 1 --reason expired", 0, "begins at offset 1").await;
    pipe.expect("run --until-end", 0, "").await;
    pipe.all_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_offsets_of_another_program_are_taken_over() {
    let mut pipe = Pipe::new("k_foreign").await;
    pipe.produce(5).await;
    pipe.kafka.commit_offsets(&pipe.input, &pipe.input, &[(0, 4), (1, 3)]).await;
    pipe.expect("run --until-end", 0, "").await;
    assert_eq!(pipe.decided(&pipe.output).await.len(), 3);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_new_partition_begins_at_its_beginning() {
    let mut pipe = Pipe::new("k_grown").await;
    pipe.produce(5).await;
    pipe.expect("reset IN IN --to latest --reason new", 0, "begins at offset 5").await;
    pipe.kafka.grow(&pipe.input, 3).await;
    pipe.kafka.produce(&pipe.input, [Record::to(2).value("new")]).await;
    pipe.expect("run --until-end", 0, "").await;
    assert_eq!(Vec::from_iter(pipe.decided(&pipe.output).await.iter().map(Read::value_text)), ["new"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn offsets_are_moved_only_while_the_group_has_no_members() {
    let under = async |lines: &str| {
        let mut pipe = Pipe { kafka_lines: lines.to_owned(), ..Pipe::new("k_verbs").await };
        pipe.produce(5).await;
        let process = pipe.run("oncesink");
        pipe.all_once().await;
        pipe.expect("status", 0, "/0 5 0 running").await;
        let again = "reset IN IN --to earliest --reason again --write-again";
        for verb in [again, "skip IN/0 --expect 5 --reason x", "resume IN/0"] {
            pipe.expect(verb, REFUSED, "has members").await;
        }
        pipe.expect("pause --reason x", REFUSED, "cannot be paused").await;
        end(process).await;
        pipe.expect("reset IN IN --to earliest --reason again", REFUSED, "a second time").await;
        pipe.expect(again, 0, "from offset 5 to 0").await;
        pipe.expect("run --until-end", 0, "").await;
        assert_eq!(pipe.decided(&pipe.output).await.len(), 20);
    };
    tokio::join!(under(""), under(CONSUMER));
}

/// The process exits while its newest Kafka clients are still connecting. If OpenSSL is shut down at that
/// point, about one run in 600 crashes.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_early_exit_never_crashes() {
    let pipe = Pipe::new("k_exit").await;
    pipe.kafka.produce(&pipe.output, [Record::to(0).value("0")]).await;
    let repeat = async |_| {
        for _ in 0..400 {
            pipe.expect("run --until-end", 3, "offsets.retention.minutes").await;
        }
    };
    futures_util::future::join_all((0..6).map(repeat)).await;
}
