//! Follows the manual's planned move with a real MirrorMaker 2, while a producer keeps sending records. The
//! sink moves and returns twice: once before the producer has moved, and once after it.

use std::cell::Cell;

use oncesink_test_support::documents::Page;
use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions, MirrorMaker, Record};
use oncesink_test_support::process::{Launch, Process};

use super::REFUSED;
use crate::harness::{TIMEOUT, TestDatabase, command_output, on_both};

on_both!(
    #[ignore = "slow"]
    inserts_and_totals_move_and_return_under_a_steady_stream
);

const BURST: i64 = 60;

fn config<P: TestDatabase>(db: &P, kafka: &Kafka, topics: &[&str]) -> String {
    format!(
        "kafka.brokers = '{}'\nhttp.listen = '127.0.0.1:0'\n[sinks.shop]\ntopics = {topics:?}\n\
         target = {{ kind = '{}', url = '{}' }}\n[[sinks.shop.table]]\ntable = 'orders'\n\
         [[sinks.shop.table]]\ntable = 'totals'\ncolumns.p = 'partition'\n\
         columns.n = {{ from = 'value.id', add = true }}\n",
        kafka.bootstrap(),
        P::KIND,
        db.url()
    )
}

fn command(from: &str, to: &str) -> Launch {
    Launch::new(env!("CARGO_BIN_EXE_oncesink"))
        .file("old.toml", from)
        .file("new.toml", from)
        .file("oncesink.toml", to)
}

fn burst(first: i64) -> impl Iterator<Item = Record> {
    (first..first + BURST).map(|id| Record::to((id % 3) as i32).value(format!("{{\"id\":{id}}}")))
}

/// Returns the commands of the first example under a heading of the manual.
fn example(heading: &str) -> Vec<Vec<String>> {
    let Page { name, text } = Page::read("docs/operations/moving.md");
    let (_, section) = text.split_once(&format!("### {heading}\n")).expect(heading);
    let section = Page { name, text: section.to_owned() };
    let text = format!("```console\n{}\n```", section.blocks("console")[0]);
    Page { text, ..section }.commands()
}

/// Runs the commands of an example, of which the last one starts the sink.
async fn follow(commands: &[Vec<String>], from: &str, to: &str, mirror: &MirrorMaker) -> Process {
    let (run, steps) = commands.split_last().unwrap();
    let launch = |words: &[String]| command(from, to).args(words[1..].iter().map(String::as_str));

    for words in steps {
        let attempt = || async {
            mirror.assert_running();
            let output = command_output(launch(words).run(TIMEOUT).await);
            let is_early = output.code == REFUSED
                && ["no such topic", "until the mirror has caught up"]
                    .iter()
                    .any(|text| output.err.contains(text));
            if is_early { Err(output.err) } else { Ok(output.assert_success()) }
        };
        println!(
            "$ {}\n{}",
            words.join(" "),
            eventually_within(2 * TIMEOUT, attempt, Result::is_ok).await.unwrap()
        );
    }
    launch(run).start()
}

async fn stop_after_progress(process: Process, db: &impl TestDatabase) {
    let goal = db.count("orders").await + 10 * BURST;
    eventually_within(TIMEOUT, || db.count("orders"), |count| *count >= goal).await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}

async fn inserts_and_totals_move_and_return_under_a_steady_stream<P: TestDatabase>() {
    let start = || KafkaCluster::start(KafkaOptions::one().heap_mb(256));
    let (old, new) = tokio::join!(start(), start());
    old.create_topic("orders", 3, &[]).await;
    new.create_topic("orders", 3, &[]).await;
    let db = P::make("mirror_maker").await;
    db.execute("CREATE TABLE orders (id bigint); CREATE TABLE totals (p integer PRIMARY KEY, n bigint)")
        .await;

    let on_old = config(&db, &old, &["orders"]);
    let on_copy = config(&db, &new, &["old.orders"]);
    let on_new = config(&db, &new, &["old.orders", "orders"]);
    let back_on_old = config(&db, &old, &["orders", "new.orders"]);
    let finish = async |config: &str, line: &str| {
        command_output(command(&on_new, config).args(line.split(' ')).run(TIMEOUT).await).assert_success()
    };

    // The oldest records expire before the mirror starts.
    finish(&on_old, "migrate").await;
    old.produce("orders", burst(0)).await;
    finish(&on_old, "run --until-end").await;
    old.delete_records("orders", 0, BURST / 3).await;
    let mirror = MirrorMaker::start(&old, &new, "");

    let producer_cluster = Cell::new(Some(&old));
    let stream = async {
        let mut produced = BURST;
        while let Some(kafka) = producer_cluster.get() {
            kafka.produce("orders", burst(produced)).await;
            kafka.produce_aborted("orders", burst(1_000_000_000)).await;
            kafka.produce_committed("orders", burst(produced + BURST)).await;
            produced += 2 * BURST;
        }
        produced
    };
    let moves = async {
        let move_sink = example("Moving the sink");
        let move_producers = example("Moving the producers");
        let move_back = example("Moving back");
        let step = async |commands: &[Vec<String>], from: &str, to: &str| {
            let process = follow(commands, from, to, &mirror).await;
            stop_after_progress(process, &db).await;
        };
        stop_after_progress(command(&on_new, &on_old).arg("run").start(), &db).await;

        // The producer stays, so the move back does without its first command.
        step(&move_sink, &on_old, &on_copy).await;
        step(&move_producers, &on_old, &on_new).await;
        step(&move_back[1..], &on_new, &on_old).await;

        step(&move_sink, &on_old, &on_copy).await;
        let process = follow(&move_producers, &on_old, &on_new, &mirror).await;
        producer_cluster.set(Some(&new));
        let own_records = "SELECT count(*) FROM kafka_offsets WHERE topic = 'orders' AND last_offset > 0";
        eventually_within(TIMEOUT, || db.number(own_records), |partitions| *partitions == 3).await;
        stop_after_progress(process, &db).await;
        step(&move_back, &on_new, &back_on_old).await;

        producer_cluster.set(Some(&old));
        stop_after_progress(command(&on_new, &back_on_old).arg("run").start(), &db).await;
        producer_cluster.set(None);
    };
    let (produced, ()) = tokio::join!(stream, moves);

    // The last records from the new cluster may still be in the mirror.
    let process = command(&on_new, &back_on_old).arg("run").start();
    eventually_within(2 * TIMEOUT, || db.count("orders"), |count| *count >= produced).await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);

    old.wait_decided("orders").await;
    finish(&back_on_old, "run --until-end").await;
    finish(&back_on_old, "verify --allow-unverified").await;
    let mut total = 0;
    for partition in 0..3 {
        total += db.number(&format!("SELECT n FROM totals WHERE p = {partition}")).await;
    }
    assert_eq!(db.count("orders").await, produced);
    assert_eq!(db.number("SELECT count(DISTINCT id) FROM orders").await, produced);
    assert_eq!(total, (0..produced).sum::<i64>());
    println!("{}: {produced} records were written once through four moves", P::KIND);
}
