//! The transaction hook example on Postgres.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Launch;

use crate::harness::{CommandOutput, TIMEOUT, TestPipeline, command_output};

const TABLES: &str = "
    CREATE TABLE bookings (account bigint, cents bigint);
    CREATE TABLE booking_events (bookings bigint, cents bigint);
    CREATE TABLE totals (bookings bigint, cents bigint);
    INSERT INTO totals VALUES (0, 0)";

pub(super) struct HookPipeline {
    pub(super) pipeline: TestPipeline,
    /// The target's options other than its connection.
    options: String,
}

impl HookPipeline {
    pub(super) async fn new(stem: &str, records: i32, options: &str) -> Self {
        let pipeline = TestPipeline::new(stem, 2).await;
        for statement in TABLES.split(';') {
            pipeline.schema.execute(statement).await;
        }
        pipeline
            .schema
            .execute(
                "CREATE PROCEDURE booked(n bigint, c bigint) LANGUAGE sql AS
                 'UPDATE totals SET bookings = bookings + n, cents = cents + c'",
            )
            .await;
        let booking = |n: i32| format!("{{\"account\":{},\"cents\":{n}}}", n % 7);
        pipeline
            .kafka
            .produce(&pipeline.topic, (0..records).map(|n| Record::to(n % 2).value(booking(n))))
            .await;
        Self { pipeline, options: options.to_owned() }
    }

    pub(super) fn launch(&self) -> Launch {
        let config =
            self.pipeline.config().replace("\"postgres\"", &format!("\"bookings\", {}", self.options));
        Launch::new(super::super::example("custom_sinks")).file("oncesink.toml", &config)
    }

    pub(super) async fn until_end(&self) -> CommandOutput {
        command_output(self.launch().args(["run", "--until-end"]).run(TIMEOUT).await)
    }

    /// Returns the totals of the bookings, of the procedure and of the events. One statement reads all three,
    /// because the last COMMIT of a killed process may still be in flight.
    async fn sums(&self) -> [(i64, i64); 3] {
        let text: String = self
            .pipeline
            .schema
            .value(
                "SELECT concat_ws(' ', b.n, b.cents, t.bookings, t.cents, e.n, e.cents)
                 FROM (SELECT count(*) AS n, COALESCE(sum(cents), 0) AS cents FROM bookings) AS b, totals AS t,
                      (SELECT COALESCE(sum(bookings), 0) AS n, COALESCE(sum(cents), 0) AS cents FROM booking_events) AS e",
            )
            .await;
        let sums: Vec<i64> = text.split(' ').map(|sum| sum.parse().expect("a number")).collect();
        let [bookings, cents, procedure, booked, events, expected] = sums.try_into().expect("six");
        [(bookings, cents), (procedure, booked), (events, expected)]
    }

    pub(super) async fn stored(&self) -> i64 {
        self.pipeline.stored_offset(0).await + self.pipeline.stored_offset(1).await
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_procedure_and_event_are_applied_once_despite_kills() {
    let mut fixture = HookPipeline::new("hook", 6_000, "hook = \"CALL booked({bookings}, {cents})\"").await;
    fixture.pipeline.kafka_lines = "group.instance.id = \"one\"".to_owned();
    fixture.pipeline.sink_lines = "batch = { rows = 100 }".to_owned();

    for _ in 0..3 {
        let before = fixture.pipeline.schema.count("bookings").await;
        let process = fixture.launch().args(["run"]).start();
        fixture.pipeline.wait_for_rows_in("bookings", (before + 1).min(6_000)).await;
        process.kill9();
        let [rows, procedure, event] = fixture.sums().await;
        assert!(rows == procedure && rows == event, "{rows:?} {procedure:?} {event:?}");
    }

    fixture.until_end().await.assert_success();
    let sum = (0..6_000).sum::<i64>();
    assert_eq!(fixture.sums().await, [(6_000, sum); 3]);
}

/// Runs a faulty hook, and checks that the sink exits with code 4 and names the connector.
async fn run_faulty_hook(stem: &str, options: &str, expected: &str) -> HookPipeline {
    let fixture = HookPipeline::new(stem, 200, options).await;
    let ended = fixture.until_end().await;
    assert!(ended.err.contains("\"bookings\"") || ended.err.contains("\\\"bookings\\\""), "{}", ended.err);
    ended.assert_failure(4, expected);
    fixture
}

#[tokio::test(flavor = "multi_thread")]
async fn hook_that_commits_is_refused_and_changes_nothing() {
    let fixture = run_faulty_hook("hookcommit", "hook = \"COMMIT\"", "must not end the sink").await;
    assert_eq!((fixture.sums().await, fixture.stored().await), ([(0, 0); 3], 0));

    let fixed = HookPipeline { options: "hook = \"CALL booked({bookings}, {cents})\"".to_owned(), ..fixture };
    fixed.until_end().await.assert_success();
    assert_eq!((fixed.pipeline.schema.count("bookings").await, fixed.stored().await), (200, 200));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_procedure_that_commits_is_fatal_and_named_and_changes_nothing() {
    let fixture = HookPipeline::new("hookproc", 200, "hook = \"CALL commits()\"").await;
    fixture
        .pipeline
        .schema
        .execute("CREATE PROCEDURE commits() LANGUAGE plpgsql AS 'BEGIN COMMIT; END'")
        .await;

    let ended = fixture.until_end().await;
    assert!(ended.err.contains("bookings"), "{}", ended.err);
    ended.assert_failure(4, "invalid transaction termination");
    assert_eq!((fixture.sums().await, fixture.stored().await), ([(0, 0); 3], 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn hook_that_rolls_back_stores_no_offset() {
    let fixture = run_faulty_hook("hookback", "hook = \"ROLLBACK\"", "ended the transaction by itself").await;
    // The event was inserted after the rollback, outside our transaction, so it is not checked.
    assert_eq!((fixture.pipeline.schema.count("bookings").await, fixture.stored().await), (0, 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn ignored_error_stops_the_partition_and_changes_nothing() {
    let options = "hook = \"SELECT 1 / 0\", ignore_errors = true";
    let fixture = run_faulty_hook("hookswallow", options, "swallowed an error").await;
    assert_eq!((fixture.sums().await, fixture.stored().await), ([(0, 0); 3], 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn error_raised_in_the_procedure_stops_at_the_responsible_record() {
    let fixture = HookPipeline::new("hookraise", 100, "hook = \"CALL refuses({cents})\"").await;
    fixture
        .pipeline
        .schema
        .execute(
            "CREATE PROCEDURE refuses(c bigint) LANGUAGE plpgsql AS
             $$BEGIN IF EXISTS (SELECT FROM bookings WHERE cents = 41) THEN RAISE 'not 41'; END IF; END$$",
        )
        .await;

    let ended = fixture.until_end().await;
    ended.assert_failure(4, &format!("{}/1", fixture.pipeline.topic));
    assert_eq!(fixture.pipeline.stored_offset(1).await, 20, "41 is the record 20 of partition 1");
    let found: i64 = fixture.pipeline.schema.value("SELECT count(*) FROM bookings WHERE cents = 41").await;
    assert_eq!((found, fixture.pipeline.stored_offset(0).await), (0, 50));
}
