//! What `check` costs the database when a sink has many tables.

use std::time::Duration;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::proxy::{Action, DelayProxy, Point, Proxy};

use crate::harness::{
    TIMEOUT, TestDatabase, TestDatabaseServer, TestPipeline, before_trigger, command_output, on_both,
};

on_both!(
    #[slow_on(mysql)]
    check_reads_each_table_once_and_opens_no_connection_for_a_topic,
    #[ignore = "slow"]
    check_reads_each_table_of_a_pattern_once,
    #[ignore = "slow"]
    check_counts_the_connections_of_a_sink_with_triggers_alike_for_named_and_matched_topics,
);

#[derive(Debug)]
struct Cost {
    /// The reads of a table's definition.
    reads: u64,
    logins: u64,
    peak_connections: u64,
}

/// Creates topics whose names begin with that of the pipeline. Each has a record, and a table of its own
/// name.
async fn add_topics<P: TestDatabase>(pipeline: &TestPipeline<P>, count: usize) -> Vec<String> {
    let topics = Vec::from_iter((0..count).map(|nth| format!("{}_{nth}", pipeline.topic)));
    pipeline.kafka.create_topics(&topics.iter().map(|topic| (topic.clone(), 1)).collect(), &[]).await;

    let mut records = Vec::new();
    for topic in &topics {
        pipeline
            .schema
            .execute(&format!("CREATE TABLE \"{topic}\" (id integer PRIMARY KEY, kind text)"))
            .await;
        records.push((topic.clone(), Record::to(0).value(format!(r#"{{"id":1,"kind":"{topic}"}}"#))));
    }
    pipeline.kafka.produce_to_each(&records).await;
    topics
}

/// Returns the pipeline's configuration with other topics.
fn config<P: TestDatabase>(pipeline: &TestPipeline<P>, topics: &[String]) -> String {
    let own = format!("topics = [\"{}\"]", pipeline.topic);
    pipeline.config().replace(&own, &format!("topics = {topics:?}"))
}

/// Runs `check`, which must succeed, and returns its report.
async fn check<P: TestDatabase>(pipeline: &TestPipeline<P>, config: &str) -> String {
    let launch = pipeline.command(&["check"]).file("oncesink.toml", config);
    command_output(launch.run(TIMEOUT).await).assert_success()
}

async fn cost_of_check<P: TestDatabase>(pipeline: &TestPipeline<P>, topics: &[String]) -> Cost {
    let statements = Proxy::start(&pipeline.url);
    let read = if P::KIND == "mysql" { "SHOW CREATE TABLE" } else { "AS own_collation" };
    statements.arm_times(u32::MAX, Point::Statement(read.to_owned()), Action::Count);
    let connections = DelayProxy::start(statements.url(), Duration::ZERO);

    let report = check(pipeline, &config(pipeline, topics).replace(&pipeline.url, connections.url())).await;
    assert!(report.contains("1 record sampled"), "{report}");

    let reads = statements.seen().counted;
    Cost { reads, logins: connections.logins(), peak_connections: connections.peak_connections() }
}

/// Compares the costs of one topic and of four, each of which has one table.
fn assert_each_topic_costs_one_read(one: &Cost, four: &Cost) {
    assert_eq!((one.reads, four.reads), (1, 4));
    assert_eq!(four.logins, one.logins);
    // A connection may still be closing when the next one is opened.
    assert!(four.peak_connections <= 4, "{four:?}");
}

async fn check_reads_each_table_once_and_opens_no_connection_for_a_topic<P: TestDatabaseServer>() {
    let pipeline = TestPipeline::<P>::create("many_tables", 1).await;
    let topics = add_topics(&pipeline, 4).await;

    let (one, four) = tokio::join!(cost_of_check(&pipeline, &topics[..1]), cost_of_check(&pipeline, &topics));
    assert_each_topic_costs_one_read(&one, &four);
}

async fn check_reads_each_table_of_a_pattern_once<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("many_tables", 1).await;
    let topics = add_topics(&pipeline, 4).await;
    for topic in &topics {
        pipeline.schema.execute(&format!("ALTER TABLE \"{topic}\" RENAME TO \"ev_{topic}\"")).await;
    }
    pipeline.sink_lines = "table = { table = 'ev_${value.kind}' }".to_owned();
    pipeline
        .command(&["run", "--until-end"])
        .file("oncesink.toml", &config(&pipeline, &topics))
        .run(TIMEOUT)
        .await;
    assert_eq!(pipeline.schema.count(&format!("\"ev_{}\"", topics[3])).await, 1);

    let [one, four] = ["0", "[0-3]"].map(|numbers| [format!("^{}_{numbers}$", pipeline.topic)]);
    let (one, four) = tokio::join!(cost_of_check(&pipeline, &one), cost_of_check(&pipeline, &four));
    assert_each_topic_costs_one_read(&one, &four);
}

/// With matched topics, the startup checks are the first to read the tables, and they have another store.
async fn check_counts_the_connections_of_a_sink_with_triggers_alike_for_named_and_matched_topics<P>()
where
    P: TestDatabaseServer,
{
    let pipeline = TestPipeline::<P>::create("many_tables", 1).await;
    let named = add_topics(&pipeline, 1).await;
    let matched = [format!("^{}$", named[0])];

    // Sinks share their connections unless they have triggers, which shows only if there are many.
    let connections = async |topics: &[String]| {
        let file = config(&pipeline, topics);
        let (head, sink) = file.split_once("[sinks.ledger]").unwrap();
        let sinks = (0..8).map(|nth| {
            let sink = sink.replace("group = \"", &format!("into_rows = 'accept'\ngroup = \"{nth}"));
            format!("[sinks.s{nth}]{sink}")
        });
        let report = check(&pipeline, &format!("{head}{}", String::from_iter(sinks))).await;
        report.split_once("at most ").unwrap().1.split(';').next().unwrap().to_owned()
    };
    let shared = connections(&matched).await;

    pipeline.schema.execute_as_root(&before_trigger::<P>("mark", "INSERT", &named[0], "NEW.id = 2")).await;
    let private = connections(&named).await;

    assert_ne!(private, shared);
    assert_eq!(connections(&matched).await, private);
}

#[tokio::test(flavor = "multi_thread")]
async fn check_replaces_a_session_that_the_server_ends_while_it_is_idle() {
    let mut pipeline = TestPipeline::new("many_tables", 1).await;
    pipeline.produce(1).await;
    pipeline.run_until_end().await;

    // The skipped records are looked up between the reading of the tables and the mapping of the records.
    let proxy = Proxy::start(&pipeline.url);
    proxy.arm(Point::Statement("ORDER BY id DESC LIMIT 1000".to_owned()), Action::Hold);
    let end_idle_session = async {
        proxy.wait_for(|seen| seen.held == 1).await;
        let ended = pipeline
            .schema
            .number(&format!(
                "SELECT count(*) FILTER (WHERE pg_terminate_backend(pid, 60000)) FROM pg_stat_activity
             WHERE application_name = 'oncesink {}' AND state = 'idle'",
                pipeline.topic
            ))
            .await;
        proxy.release();
        ended
    };

    let config = pipeline.config().replace(&pipeline.url, proxy.url());
    let (report, ended) = tokio::join!(check(&pipeline, &config), end_idle_session);
    assert!(ended > 0);
    assert!(report.contains("1 record sampled"), "{report}");
}
