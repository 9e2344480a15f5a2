//! A start or a reset that is known to lose or repeat effects is refused, and the printed fix ends the
//! refusal.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use crate::harness::{Account, Mysql, Sqlite, TIMEOUT, TestDatabase, TestPipeline, before_trigger};

const RUN: &str = "run --until-end";
const RESET: &str = "reset @ --to earliest --reason test";
const UPSERT: &str = "table = { table = 't', mode = 'upsert', key_from = 'value', delete = 'none' }";

/// Returns a pipeline with one record, after it has run the SQL in `setup`.
async fn with_record<P: TestDatabase>(setup: &str) -> TestPipeline<P> {
    let pipeline = TestPipeline::<P>::create("harm", 1).await;
    pipeline.schema.execute(setup).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(r#"{"id":1}"#)]).await;
    pipeline
}

/// Lets the pipeline use a role to which row-level security applies, and returns its name.
async fn use_ordinary_role(pipeline: &mut TestPipeline) -> String {
    let Account { url, name } = Account::on_postgres(&pipeline.schema).await;
    pipeline.url = url;
    pipeline.schema.execute(&format!("GRANT ALL ON t TO {name}")).await;
    name
}

/// Asserts that `check` and `run` refuse a statement, and that the SQL that begins with `fix` lets it run.
async fn assert_refused_until_fixed<P: TestDatabase>(pipeline: &mut TestPipeline<P>, sql: &str, fix: &str) {
    pipeline.sink_lines = format!("table.sql = '{sql}'");
    pipeline.cli(RUN).await.assert_failure(3, fix);

    let checked = pipeline.cli("check").await;
    let printed = checked.out.lines().find_map(|line| Some(line[line.find(fix)?..].to_owned()));
    checked.assert_failure(3, fix);

    pipeline.schema.execute(&printed.unwrap()).await;
    pipeline.run_until_end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn custom_sql_may_read_an_unlogged_table_but_not_write_one() {
    let setup = "CREATE UNLOGGED TABLE t (id int); CREATE UNLOGGED TABLE cache AS SELECT 1 AS n";
    let mut pipeline = with_record::<Schema>(setup).await;
    let sql = "WITH added AS (INSERT INTO T SELECT :id FROM cache RETURNING id) SELECT * FROM added";

    assert_refused_until_fixed(&mut pipeline, sql, "ALTER TABLE").await;
    assert_eq!(pipeline.schema.count("t").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn custom_sql_may_join_a_myisam_table_but_not_write_one() {
    let setup = "CREATE TABLE t (total int) ENGINE = MyISAM; CREATE TABLE rates (rate int) ENGINE = MyISAM;
                 INSERT INTO t VALUES (0); INSERT INTO rates VALUES (7)";
    let mut pipeline = with_record::<Mysql>(setup).await;
    let sql = "UPDATE rates r JOIN t SET total = total + r.rate * :id";

    assert_refused_until_fixed(&mut pipeline, sql, "ALTER TABLE").await;
    assert_eq!(pipeline.schema.count("t WHERE total = 7").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn custom_sql_needs_the_policies_for_its_command() {
    let setup = "CREATE TABLE t AS SELECT 1 AS id; ALTER TABLE t ENABLE ROW LEVEL SECURITY";
    let mut pipeline = with_record::<Schema>(setup).await;
    use_ordinary_role(&mut pipeline).await;

    assert_refused_until_fixed(&mut pipeline, "DELETE FROM t WHERE id = :id", "CREATE POLICY").await;
    assert_eq!(pipeline.schema.count("t").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_sink_keeps_a_tombstone_until_its_policy_is_back() {
    let deletes = "CREATE POLICY d ON t FOR DELETE USING (true)";
    let setup = format!(
        "CREATE TABLE t (id int PRIMARY KEY); ALTER TABLE t ENABLE ROW LEVEL SECURITY; {deletes};
         CREATE POLICY s ON t FOR SELECT USING (true); CREATE POLICY u ON t FOR UPDATE USING (true);
         CREATE POLICY i ON t FOR INSERT WITH CHECK (true)"
    );
    let mut pipeline = TestPipeline::new("policy", 1).await;
    pipeline.schema.execute(&setup).await;
    use_ordinary_role(&mut pipeline).await;
    pipeline.sink_lines = "table = { table = 't', mode = 'upsert', delete = 'tombstone' }".into();
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).key("1").value(r#"{"id":1}"#)]).await;
    let sink = pipeline.run();
    pipeline.wait_for_rows_in("t", 1).await;

    pipeline.schema.execute("DROP POLICY d ON t").await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).key("1")]).await;
    sink.wait_for_line(|line| line.text.contains("has no DELETE policy"), TIMEOUT).await;
    assert_eq!(pipeline.stored_offset(0).await, 1);

    pipeline.schema.execute(deletes).await;
    pipeline.wait_for_rows_in("kafka_offsets WHERE last_offset = 2", 1).await;
    assert_eq!(pipeline.schema.count("t").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_table_whose_rows_may_be_hidden_counts_as_filled() {
    let setup = "CREATE TABLE t (id int) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF t DEFAULT;
                 ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY adds ON t FOR INSERT WITH CHECK (true)";
    let mut pipeline = with_record::<Schema>(setup).await;
    use_ordinary_role(&mut pipeline).await;
    pipeline.sink_lines = "table.table = 't'".into();

    for (change, is_filled) in [
        ("SELECT 'the size is zero'", false),
        ("INSERT INTO t VALUES (1); CREATE POLICY others ON t FOR SELECT USING (id > 5)", true),
        ("DELETE FROM t; CREATE POLICY owners ON t FOR SELECT TO postgres USING (true)", true),
        ("CREATE POLICY everything ON t FOR SELECT USING (true)", false),
        ("CREATE POLICY limited ON t AS RESTRICTIVE USING (id > 0)", true),
    ] {
        pipeline.schema.execute(change).await;
        let checked = pipeline.cli("check").await;
        assert_eq!(checked.out.contains("holds rows already"), is_filled, "{change}: {}", checked.out);
    }
    pipeline.cli(RUN).await.assert_failure(3, "row-level security may hide its rows");

    pipeline.schema.execute("DROP POLICY everything ON t; TRUNCATE t").await;
    pipeline.run_until_end().await;
    pipeline.cli(RESET).await.assert_failure(1, "already contains rows");
    assert_eq!(pipeline.schema.count("t").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reset_that_would_fire_triggers_again_needs_consent() {
    let setup = "CREATE TABLE t (id integer PRIMARY KEY, n integer); CREATE TABLE audit (id integer);
                 CREATE TRIGGER audited BEFORE INSERT ON t BEGIN INSERT INTO audit VALUES (NEW.id); END";
    let mut pipeline = with_record::<Sqlite>(setup).await;
    pipeline.sink_lines = UPSERT.into();
    pipeline.run_until_end().await;
    let dry_run = format!("{RESET} --dry-run");

    pipeline.cli(RESET).await.assert_failure(1, "triggers would fire again (audited)");
    pipeline.cli(&format!("{dry_run} --write-again")).await.assert_success();

    pipeline.sink_lines = UPSERT.replace(" }", ", harmless_triggers = true }");
    pipeline.cli(&dry_run).await.assert_success();

    pipeline.sink_lines = UPSERT.into();
    pipeline.schema.execute("DELETE FROM t").await;
    pipeline.cli(&dry_run).await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reset_ignores_timestamp_triggers_and_hidden_ones_and_a_start_ignores_all() {
    let stamp = before_trigger::<Mysql>("stamp", "UPDATE", "t", "NEW.at = NOW()");
    let setup = format!(
        "CREATE TABLE t (id int PRIMARY KEY, n int, at timestamp); INSERT INTO t (id) VALUES (9); {stamp}"
    );
    let mut pipeline = with_record::<Mysql>(&setup).await;
    pipeline.sink_lines = UPSERT.into();
    let dry_run = format!("{RESET} --dry-run");
    pipeline.cli(&dry_run).await.assert_success();

    pipeline.schema.execute(&before_trigger::<Mysql>("counts", "UPDATE", "t", "NEW.n = OLD.n + 1")).await;
    pipeline.run_until_end().await;
    pipeline.cli(&dry_run).await.assert_failure(1, "triggers would fire again (counts)");

    let Account { url, name } = Account::on_mysql(&pipeline.schema.database).await;
    pipeline.schema.database.execute_as_root(&format!("GRANT SELECT, INSERT, UPDATE ON t TO {name}")).await;
    pipeline.url = url;
    pipeline.cli(&dry_run).await.assert_success();
}
