//! An unusable table blocks only its own topic, which resumes automatically once the table is fixed.

use std::time::Instant;

use oncesink::sqlx::AssertSqlSafe;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::{eventually_within, unique};

use super::metric;
use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline, on_both, row};

on_both!(
    #[slow_on(mysql)]
    locked_offset_row_blocks_only_its_own_partition
);

const RECORDS: i64 = 200;

/// A pipeline with a second topic, which has a table of its own. One writer handles both topics.
struct TwoTopics {
    pipeline: TestPipeline,
    second: String,
    produced: i64,
}

impl TwoTopics {
    async fn new(name: &str) -> Self {
        let mut pipeline = TestPipeline::new(name, 2).await;
        let second = unique(&format!("{name}_second"));
        pipeline.kafka.create_topic(&second, 1, &[]).await;
        pipeline
            .schema
            .execute(&format!("CREATE TABLE \"{second}\" (LIKE \"{}\" INCLUDING ALL)", pipeline.topic))
            .await;
        pipeline.more_topics = format!(", \"{second}\"");
        pipeline.sink_lines = "writers = 1".into();
        Self { pipeline, second, produced: 0 }
    }

    /// Produces more records to both topics.
    async fn produce(&mut self) {
        self.produce_each(RECORDS).await;
    }

    async fn produce_each(&mut self, count: i64) {
        let records = (self.produced..self.produced + count).map(|seq| Record::to(0).value(row(0, seq)));
        self.pipeline.kafka.produce(&self.second, records).await;
        self.produced += count;
        self.pipeline.produce(count).await;
    }

    /// Waits until the second table has all records of its topic, and asserts that each is there once.
    async fn wait_for_second_table(&self) {
        eventually_within(
            TIMEOUT,
            || self.pipeline.schema.count(&self.second),
            |rows| *rows >= self.produced,
        )
        .await;
        let sql = format!(
            "SELECT format('%s %s %s %s', count(*), count(DISTINCT seq), min(seq), max(seq)) FROM \"{}\"",
            self.second
        );
        let rows = self.produced;
        let last = self.produced - 1;
        assert_eq!(self.pipeline.schema.value::<String>(&sql).await, format!("{rows} {rows} 0 {last}"));
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn locked_table_blocks_only_its_own_topic() {
    let mut topics = TwoTopics::new("locked").await;
    topics.produce().await;
    let process = topics.pipeline.run();
    let address = metric::address(&process).await;
    topics.pipeline.wait_for_all_rows().await;
    topics.wait_for_second_table().await;

    let began = Instant::now();
    let mut other_session = topics.pipeline.schema.connection().await;
    let lock = format!("BEGIN; LOCK TABLE \"{}\" IN ACCESS EXCLUSIVE MODE", topics.second);
    oncesink::sqlx::Executor::execute(&mut other_session, AssertSqlSafe(lock))
        .await
        .expect("locking the table");
    let table_retries =
        async || metric::sum(&address, "oncesink_retries_total", &["class=\"sick_object\""]).await;
    while table_retries().await < 5.0 {
        assert!(began.elapsed() < TIMEOUT, "{}", process.text());
        topics.produce().await;
        topics.pipeline.wait_for_all_rows().await;
    }

    oncesink::sqlx::Executor::execute(&mut other_session, "COMMIT").await.expect("releasing the lock");
    topics.wait_for_second_table().await;

    // The sink logs the failure once and the recovery once, regardless of the number of attempts.
    let count_lines = |text: &str| process.lines().iter().filter(|line| line.text.contains(text)).count();
    assert_eq!(count_lines("trying again"), 1, "{}", process.text());
    assert_eq!((count_lines("recovered after"), count_lines(" claimed from ")), (1, 1), "{}", process.text());
    topics.pipeline.assert_exactly_once().await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_table_blocks_only_its_own_topic() {
    let mut topics = TwoTopics::new("dropped").await;
    topics.produce().await;
    let process = topics.pipeline.run();
    topics.pipeline.wait_for_all_rows().await;
    topics.wait_for_second_table().await;

    topics.pipeline.schema.execute(&format!("ALTER TABLE \"{}\" RENAME TO elsewhere", topics.second)).await;
    for _ in 0..2 {
        topics.produce().await;
        topics.pipeline.wait_for_all_rows().await;
    }
    assert!(process.text().contains("trying again, other partitions continue"), "{}", process.text());

    topics.pipeline.schema.execute(&format!("ALTER TABLE elsewhere RENAME TO \"{}\"", topics.second)).await;
    topics.wait_for_second_table().await;
    topics.pipeline.assert_exactly_once().await;
    assert!(process.is_running() && !process.text().contains("stopped"), "{}", process.text());
}

/// A rule can make the server discard rows silently. A statement that was prepared under the rule keeps doing
/// so after the rule is dropped. An unlogged table loses its rows in a crash.
#[tokio::test(flavor = "multi_thread")]
async fn table_that_would_lose_rows_blocks_its_topic_until_fixed() {
    // Batches of this size are written with cached prepared statements.
    const FEW: i64 = 5;

    let mut topics = TwoTopics::new("losing").await;
    topics.produce_each(FEW).await;
    let process = topics.pipeline.run();
    topics.pipeline.wait_for_all_rows().await;
    topics.wait_for_second_table().await;

    let table = topics.second.clone();
    for (break_table, fix_table, message) in [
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
        topics.pipeline.schema.execute(&break_table).await;
        topics.produce_each(FEW).await;
        topics.pipeline.wait_for_all_rows().await;
        process.wait_for_line(move |line| line.text.contains(message), TIMEOUT).await;

        topics.pipeline.schema.execute(&fix_table).await;
        topics.wait_for_second_table().await;
        topics.produce_each(FEW).await;
        topics.wait_for_second_table().await;
    }
    topics.pipeline.wait_for_all_rows().await;
    assert!(process.is_running() && !process.text().contains("stopped"), "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn revoked_privilege_blocks_only_its_own_topic() {
    let mut topics = TwoTopics::new("revoked").await;
    let schema = topics.pipeline.schema.name().to_owned();
    let role = unique("writer");
    topics
        .pipeline
        .schema
        .execute(&format!(
            "CREATE ROLE {role} LOGIN; GRANT USAGE ON SCHEMA {schema} TO {role};
             GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA {schema} TO {role};
             GRANT USAGE ON ALL SEQUENCES IN SCHEMA {schema} TO {role}"
        ))
        .await;
    topics.pipeline.url = topics.pipeline.url.replace("//postgres@", &format!("//{role}@"));
    assert!(topics.pipeline.url.contains(&role), "{}", topics.pipeline.url);

    topics.produce().await;
    let process = topics.pipeline.run();
    topics.pipeline.wait_for_all_rows().await;
    topics.wait_for_second_table().await;

    topics.pipeline.schema.execute(&format!("REVOKE INSERT ON \"{}\" FROM {role}", topics.second)).await;
    for _ in 0..2 {
        topics.produce().await;
        topics.pipeline.wait_for_all_rows().await;
    }
    assert!(process.text().contains("trying again, other partitions continue"), "{}", process.text());

    topics.pipeline.schema.execute(&format!("GRANT INSERT ON \"{}\" TO {role}", topics.second)).await;
    topics.wait_for_second_table().await;
    topics.pipeline.assert_exactly_once().await;
    assert!(process.is_running() && !process.text().contains("stopped"), "{}", process.text());
}

/// Another session locks one row of the offsets table and leaves its transaction open.
async fn locked_offset_row_blocks_only_its_own_partition<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("lunch", 3).await;
    pipeline.sink_lines = "writers = 1".into();
    pipeline.produce(RECORDS).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    let mut other_session = pipeline.schema.foreign().await;
    // The condition names the complete primary key, so that no database locks more than this row.
    let lock = format!(
        "BEGIN; SELECT last_offset FROM kafka_offsets
         WHERE consumer_group = '{topic}' AND topic = '{topic}' AND partition_id = 1 FOR UPDATE",
        topic = pipeline.topic
    );
    P::run(&mut other_session, &lock).await;
    pipeline.produce(RECORDS).await;

    let others = format!("{} WHERE partition_id <> 1", pipeline.topic);
    eventually_within(TIMEOUT, || pipeline.schema.count(&others), |rows| *rows == 4 * RECORDS).await;
    assert_eq!(
        (pipeline.stored_offset(1).await, pipeline.schema.count(&pipeline.topic).await),
        (RECORDS, 5 * RECORDS)
    );
    let first_warning = "is locked by another transaction";
    process.wait_for_line(move |line| line.text.contains(first_warning), TIMEOUT).await;
    // The sink never terminates another program's session, however long it holds the lock.
    let later_warning = "has been locked by another transaction for";
    process.wait_for_line(move |line| line.text.contains(later_warning), TIMEOUT).await;

    P::run(&mut other_session, "COMMIT").await;
    pipeline.wait_for_all_rows().await;
}
