//! On MySQL, a hook that would separate rows from their offset stores no offset. Its partition stops, unless
//! the cause was a lock, in which case the transaction is retried.

use oncesink::sqlx::{Connection, Executor, MySqlConnection};
use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Launch;

use crate::harness::{CommandOutput, Mysql, TIMEOUT, TestPipeline, command_output};

const TABLES: &str = "
    CREATE TABLE bookings (account bigint, cents bigint);
    CREATE TABLE booking_events (bookings bigint, cents bigint);
    CREATE TABLE totals (bookings bigint, cents bigint);
    INSERT INTO totals VALUES (0, 0);
    CREATE TABLE locks (id int PRIMARY KEY, n int);
    INSERT INTO locks VALUES (1, 0), (2, 0);
    CREATE TABLE may_continue (n int);
    CREATE TABLE filler (n int);
    INSERT INTO filler SELECT n FROM JSON_TABLE(concat('[0', repeat(',0', 4999), ']'), '$[*]' COLUMNS (n FOR ORDINALITY)) AS n";

/// Locks row 1, waits until the test signals that it is blocked by that row, and then requests row 2, which
/// the test holds.
const CROSSES: &str = "
    UPDATE locks SET n = n + 1 WHERE id = 1;
    WHILE (SELECT count(*) FROM may_continue) = 0 DO DO SLEEP(0.02); END WHILE;
    UPDATE locks SET n = n + 1 WHERE id = 2;";

struct HookPipeline {
    pipeline: TestPipeline<Mysql>,
    /// The target's options other than its connection.
    options: String,
}

impl HookPipeline {
    async fn new(stem: &str, records: i32, options: &str) -> Self {
        let mut pipeline = TestPipeline::<Mysql>::create(stem, 2).await;
        pipeline.sink_lines = "writers = 1\nbatch = { rows = 200 }".to_owned();
        pipeline.schema.database.execute(TABLES).await;
        let fixture = Self { pipeline, options: options.to_owned() };
        fixture
            .procedure(
                "booked(n bigint, c bigint)",
                "UPDATE totals SET bookings = bookings + n, cents = cents + c;",
            )
            .await;
        let booking = |n: i32| format!("{{\"account\":{},\"cents\":{n}}}", n % 7);
        fixture
            .pipeline
            .kafka
            .produce(&fixture.pipeline.topic, (0..records).map(|n| Record::to(n % 2).value(booking(n))))
            .await;
        fixture
    }

    async fn procedure(&self, head: &str, body: &str) {
        self.pipeline.schema.database.execute(&format!("CREATE PROCEDURE {head} BEGIN {body} END")).await;
    }

    fn launch(&self) -> Launch {
        let config =
            self.pipeline.config().replace("\"mysql\"", &format!("\"bookings-mysql\", {}", self.options));
        Launch::new(super::super::example("custom_sinks")).file("oncesink.toml", &config)
    }

    async fn until_end(&self) -> CommandOutput {
        command_output(self.launch().args(["run", "--until-end"]).run(TIMEOUT).await)
    }

    /// Returns the totals of the bookings, of the procedure and of the events. One statement reads all three,
    /// because the last COMMIT of a killed process may still be in flight.
    async fn sums(&self) -> [String; 3] {
        let text: String = self
            .pipeline.schema.database
            .value(
                "SELECT concat(b.n, ' ', b.cents, ',', t.bookings, ' ', t.cents, ',', e.n, ' ', e.cents)
                 FROM (SELECT count(*) AS n, COALESCE(sum(cents), 0) AS cents FROM bookings) AS b, totals AS t,
                      (SELECT COALESCE(sum(bookings), 0) AS n, COALESCE(sum(cents), 0) AS cents FROM booking_events) AS e",
            )
            .await;
        let sums: Vec<String> = text.split(',').map(str::to_owned).collect();
        sums.try_into().expect("three")
    }

    async fn stored(&self) -> i64 {
        let sql = format!(
            "SELECT CAST(COALESCE(sum(last_offset), 0) AS SIGNED) FROM kafka_offsets WHERE consumer_group = '{}'",
            self.pipeline.topic
        );
        self.pipeline.schema.database.value(&sql).await
    }

    /// Checks that the run exited with code 4, named the connector and changed nothing. A run with a correct
    /// hook must then succeed.
    async fn assert_failed_without_changes(mut self, ended: CommandOutput, expected: &str) {
        assert!(ended.err.contains("bookings-mysql"), "{}", ended.err);
        ended.assert_failure(4, expected);
        assert_eq!((self.sums().await, self.stored().await), (["0 0"; 3].map(str::to_owned), 0));
        self.options = "hook = \"CALL booked({bookings}, {cents})\"".to_owned();
        self.until_end().await.assert_success();
        assert_eq!((self.sums().await, self.stored().await), (["200 19900"; 3].map(str::to_owned), 200));
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_procedure_and_event_are_applied_once_despite_kills_on_mysql() {
    let mut fixture = HookPipeline::new("hook", 6_000, "hook = \"CALL booked({bookings}, {cents})\"").await;
    fixture.pipeline.kafka_lines = "group.instance.id = \"one\"".to_owned();

    for _ in 0..3 {
        let before = fixture.pipeline.schema.database.count("bookings").await;
        let process = fixture.launch().args(["run"]).start();
        let wanted = (before + 1).min(6_000);
        eventually_within(
            TIMEOUT,
            || fixture.pipeline.schema.database.count("bookings"),
            |rows| *rows >= wanted,
        )
        .await;
        process.kill9();
    }

    fixture.until_end().await.assert_success();
    let sum = (0..6_000).sum::<i64>();
    assert_eq!(fixture.sums().await, [(); 3].map(|()| format!("6000 {sum}")));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn hook_that_ends_the_transaction_commits_nothing_on_mysql() {
    for (stem, hook) in [
        ("hookcommit", "COMMIT"),
        ("hookback", "ROLLBACK"),
        ("hookddl", "CREATE TABLE made (n int)"),
        ("hookalter", "ALTER TABLE bookings ADD COLUMN made int"),
    ] {
        let fixture = HookPipeline::new(stem, 200, &format!("hook = \"{hook}\"")).await;
        let ended = fixture.until_end().await;
        fixture.assert_failed_without_changes(ended, "must not end the sink").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_procedure_that_commits_or_runs_ddl_stores_no_offset_on_mysql() {
    for (stem, body) in [("proccommit", "COMMIT;"), ("procddl", "CREATE TABLE made (n int);")] {
        let fixture = HookPipeline::new(stem, 200, "hook = \"CALL ends()\"").await;
        fixture.procedure("ends()", body).await;
        let ended = fixture.until_end().await;
        ended.assert_failure(4, "may have committed rows");
        assert_eq!(fixture.stored().await, 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn ignored_error_of_a_commit_in_the_hook_changes_nothing_on_mysql() {
    let fixture = HookPipeline::new("hookwallow", 200, "hook = \"COMMIT\", ignore_errors = true").await;
    let ended = fixture.until_end().await;
    fixture.assert_failed_without_changes(ended, "continued after a statement had failed").await;
}

/// Locks row 2 in a transaction that is larger than the sink's, so that the sink is the victim of a deadlock.
async fn lock_row_2(fixture: &HookPipeline) -> MySqlConnection {
    let mut holder = fixture.pipeline.schema.database.connection().await;
    holder.execute("BEGIN").await.unwrap();
    holder.execute("UPDATE filler SET n = n + 1").await.unwrap();
    holder.execute("UPDATE locks SET n = n + 1 WHERE id = 2").await.unwrap();
    holder
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn ignored_lock_timeout_is_retried_on_mysql() {
    let hook = "hook = \"UPDATE locks SET n = n + 1 WHERE id = 2\", ignore_errors = true";
    let fixture = HookPipeline::new("hooktimeout", 200, hook).await;
    let holder = lock_row_2(&fixture).await;

    let running = fixture.launch().args(["run", "--until-end"]).start();
    running.wait_for_line(|line| line.text.contains("Lock wait timeout"), TIMEOUT).await;
    assert_eq!((fixture.sums().await, fixture.stored().await), (["0 0"; 3].map(str::to_owned), 0));

    holder.close().await.unwrap();
    assert_eq!(running.wait_exit(TIMEOUT).await, 0, "{}", running.text());
    let [bookings, _, events] = fixture.sums().await;
    assert_eq!((&*bookings, &*events, fixture.stored().await), ("200 19900", "200 19900", 200));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_lock_timeout_that_the_procedure_swallows_changes_nothing_and_is_named_on_mysql() {
    let fixture = HookPipeline::new("proctimeout", 200, "hook = \"CALL swallows()\"").await;
    let handler = "DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END;";
    fixture.procedure("swallows()", &format!("{handler} UPDATE locks SET n = n + 1 WHERE id = 2;")).await;

    let holder = lock_row_2(&fixture).await;
    let ended = fixture.until_end().await;
    holder.close().await.unwrap();

    fixture.assert_failed_without_changes(ended, "swallowed an error").await;
}

/// Makes the sink the victim of a deadlock inside a hook that ignores the error.
async fn deadlocked(stem: &str, options: &str, handler: &str) {
    let fixture = HookPipeline::new(stem, 200, options).await;
    fixture.procedure("crosses()", &format!("{handler} {CROSSES}")).await;
    let mut holder = lock_row_2(&fixture).await;
    let running = fixture.launch().args(["run", "--until-end"]).start();

    // Wait until the procedure has locked row 1.
    let free = "SELECT id FROM locks WHERE id = 1 FOR UPDATE SKIP LOCKED";
    let taken = async || fixture.pipeline.schema.database.rows(free).await.is_empty();
    eventually_within(TIMEOUT, taken, |taken| *taken).await;

    let crossing = tokio::spawn(async move {
        holder.execute("UPDATE locks SET n = n + 1 WHERE id = 1").await.unwrap();
        holder.execute("ROLLBACK").await.unwrap();
    });
    let blocked = async || {
        let open = fixture.pipeline.schema.database.transactions().await;
        open.iter().any(|one| one.waits && one.statement.ends_with("locks SET n = n + 1 WHERE id = 1"))
    };
    eventually_within(TIMEOUT, blocked, |blocked| *blocked).await;
    fixture.pipeline.schema.database.execute("INSERT INTO may_continue VALUES (1)").await;
    let code = running.wait_exit(TIMEOUT).await;
    crossing.await.expect("the deadlock has ended the sink's transaction, not this one");

    // The retry meets no lock, and writes each booking and each event once.
    assert_eq!(code, 0, "{}", running.text());
    let [bookings, _, events] = fixture.sums().await;
    assert_eq!((&*bookings, &*events, fixture.stored().await), ("200 19900", "200 19900", 200));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn ignored_deadlock_is_retried_on_mysql() {
    deadlocked("hookdead", "hook = \"CALL crosses()\", ignore_errors = true", "").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn deadlock_that_a_procedure_ignores_is_retried_on_mysql() {
    let handler = "DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END;";
    deadlocked("procdead", "hook = \"CALL crosses()\"", handler).await;
}
