//! An unusable table holds up only its own topic, which resumes by itself once the table is fixed.

use std::time::Instant;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::{eventually_within, unique};

use super::metric;
use crate::harness::{PATIENCE, TestDatabaseServer, TestPipeline, on_both, row};

on_both!(
    #[slow_on(mysql)]
    a_locked_offset_row_holds_up_its_own_partition_alone
);

const EACH: i64 = 200;

/// A second topic with a table like the first one's, through one writer.
struct Two {
    pipeline: TestPipeline,
    second: String,
    produced: i64,
}

impl Two {
    async fn new(stem: &str) -> Self {
        let mut pipeline = TestPipeline::new(stem, 2).await;
        let second = unique(&format!("{stem}_second"));
        pipeline.kafka.create_topic(&second, 1, &[]).await;
        pipeline
            .schema
            .execute(&format!("CREATE TABLE \"{second}\" (LIKE \"{}\" INCLUDING ALL)", pipeline.topic))
            .await;
        pipeline.more_topics = format!(", \"{second}\"");
        pipeline.sink_lines = "writers = 1".into();
        Self { pipeline, second, produced: 0 }
    }

    /// More records for both topics.
    async fn produce(&mut self) {
        self.produce_each(EACH).await;
    }

    async fn produce_each(&mut self, count: i64) {
        let records = (self.produced..self.produced + count).map(|seq| Record::to(0).value(row(0, seq)));
        self.pipeline.kafka.produce(&self.second, records).await;
        self.produced += count;
        self.pipeline.produce(count).await;
    }

    async fn second_is_whole(&self) {
        eventually_within(
            PATIENCE,
            || self.pipeline.schema.count(&self.second),
            |rows| *rows >= self.produced,
        )
        .await;
        let sql = format!(
            "SELECT format('%s %s %s %s', count(*), count(DISTINCT seq), min(seq), max(seq)) FROM \"{}\"",
            self.second
        );
        let (rows, last) = (self.produced, self.produced - 1);
        assert_eq!(self.pipeline.schema.value::<String>(&sql).await, format!("{rows} {rows} 0 {last}"));
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_locked_table_holds_up_its_own_topic_alone() {
    let mut two = Two::new("locked").await;
    two.produce().await;
    let process = two.pipeline.run();
    let address = metric::address(&process).await;
    two.pipeline.all_once().await;
    two.second_is_whole().await;
    let began = Instant::now();
    let mut foreign = two.pipeline.schema.connection().await;
    let lock = format!("BEGIN; LOCK TABLE \"{}\" IN ACCESS EXCLUSIVE MODE", two.second);
    oncesink::sqlx::Executor::execute(&mut foreign, &*lock).await.expect("the lock");
    let sick = async || metric::sum(&address, "oncesink_retries_total", &["class=\"sick_object\""]).await;
    while sick().await < 5.0 {
        assert!(began.elapsed() < PATIENCE, "{}", process.text());
        two.produce().await;
        two.pipeline.all_once().await;
    }
    oncesink::sqlx::Executor::execute(&mut foreign, "COMMIT").await.expect("the end of the lock");
    two.second_is_whole().await;
    // However many attempts: one line at the begin, one at the end.
    let said = |text: &str| process.lines().iter().filter(|line| line.text.contains(text)).count();
    assert_eq!(said("trying again"), 1, "{}", process.text());
    assert_eq!((said("recovered after"), said(" claimed from ")), (1, 1), "{}", process.text());
    two.pipeline.each_once().await;
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dropped_table_holds_up_its_own_topic_alone() {
    let mut two = Two::new("dropped").await;
    two.produce().await;
    let process = two.pipeline.run();
    two.pipeline.all_once().await;
    two.second_is_whole().await;
    two.pipeline.schema.execute(&format!("ALTER TABLE \"{}\" RENAME TO elsewhere", two.second)).await;
    for _ in 0..2 {
        two.produce().await;
        two.pipeline.all_once().await;
    }
    assert!(process.text().contains("trying again, other partitions continue"), "{}", process.text());
    two.pipeline.schema.execute(&format!("ALTER TABLE elsewhere RENAME TO \"{}\"", two.second)).await;
    two.second_is_whole().await;
    two.pipeline.each_once().await;
    assert!(process.is_running() && !process.text().contains("stopped"), "{}", process.text());
}

/// By a rule the server swallows rows in silence, and what was prepared under it goes on to do so when the rule is gone; an unlogged table is emptied by a crash.
#[tokio::test(flavor = "multi_thread")]
async fn a_table_that_would_lose_rows_holds_up_its_own_topic_until_it_is_mended() {
    // Few enough for statements that are prepared and kept.
    const FEW: i64 = 5;
    let mut two = Two::new("losing").await;
    two.produce_each(FEW).await;
    let process = two.pipeline.run();
    two.pipeline.all_once().await;
    two.second_is_whole().await;
    let table = two.second.clone();
    for (loses, keeps, told) in [
        (
            format!("CREATE RULE nothing AS ON INSERT TO \"{table}\" DO INSTEAD NOTHING"),
            format!("DROP RULE nothing ON \"{table}\""),
            "has a rule on INSERT",
        ),
        (
            format!("ALTER TABLE \"{table}\" SET UNLOGGED"),
            format!("ALTER TABLE \"{table}\" SET LOGGED"),
            "is unlogged",
        ),
    ] {
        two.pipeline.schema.execute(&loses).await;
        two.produce_each(FEW).await;
        two.pipeline.all_once().await;
        process.wait_for_line(move |line| line.text.contains(told), PATIENCE).await;
        two.pipeline.schema.execute(&keeps).await;
        two.second_is_whole().await;
        two.produce_each(FEW).await;
        two.second_is_whole().await;
    }
    two.pipeline.all_once().await;
    assert!(process.is_running() && !process.text().contains("stopped"), "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revoked_grant_holds_up_its_own_topic_alone() {
    let mut two = Two::new("revoked").await;
    let (schema, role) = (two.pipeline.schema.name().to_owned(), unique("writer"));
    two.pipeline
        .schema
        .execute(&format!(
            "CREATE ROLE {role} LOGIN; GRANT USAGE ON SCHEMA {schema} TO {role};
             GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA {schema} TO {role};
             GRANT USAGE ON ALL SEQUENCES IN SCHEMA {schema} TO {role}"
        ))
        .await;
    two.pipeline.url = two.pipeline.url.replace("//postgres@", &format!("//{role}@"));
    assert!(two.pipeline.url.contains(&role), "{}", two.pipeline.url);
    two.produce().await;
    let process = two.pipeline.run();
    two.pipeline.all_once().await;
    two.second_is_whole().await;
    two.pipeline.schema.execute(&format!("REVOKE INSERT ON \"{}\" FROM {role}", two.second)).await;
    for _ in 0..2 {
        two.produce().await;
        two.pipeline.all_once().await;
    }
    assert!(process.text().contains("trying again, other partitions continue"), "{}", process.text());
    two.pipeline.schema.execute(&format!("GRANT INSERT ON \"{}\" TO {role}", two.second)).await;
    two.second_is_whole().await;
    two.pipeline.each_once().await;
    assert!(process.is_running() && !process.text().contains("stopped"), "{}", process.text());
}

/// Somebody looks at one row of the offsets table and goes to lunch.
async fn a_locked_offset_row_holds_up_its_own_partition_alone<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::of("lunch", 3).await;
    pipeline.sink_lines = "writers = 1".into();
    pipeline.produce(EACH).await;
    let process = pipeline.run();
    pipeline.all_once().await;
    let mut foreign = pipeline.schema.foreign().await;
    // One row by its whole key, which no server takes for more.
    let lock = format!(
        "BEGIN; SELECT last_offset FROM kafka_offsets
         WHERE consumer_group = '{topic}' AND topic = '{topic}' AND partition_id = 1 FOR UPDATE",
        topic = pipeline.topic
    );
    P::run(&mut foreign, &lock).await;
    pipeline.produce(EACH).await;
    let others = format!("{} WHERE partition_id <> 1", pipeline.topic);
    eventually_within(PATIENCE, || pipeline.schema.count(&others), |rows| *rows == 4 * EACH).await;
    assert_eq!((pipeline.stored(1).await, pipeline.schema.count(&pipeline.topic).await), (EACH, 5 * EACH));
    let line = "is locked by another transaction";
    process.wait_for_line(move |text| text.text.contains(line), PATIENCE).await;
    // A foreign session is never ended, however long it takes.
    let said = "has been locked by another transaction for";
    process.wait_for_line(move |line| line.text.contains(said), PATIENCE).await;
    P::run(&mut foreign, "COMMIT").await;
    pipeline.all_once().await;
}
