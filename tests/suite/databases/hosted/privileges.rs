//! Default privileges can expose oncesink's tables to the roles of a public API, and `pg_read_all_data` exposes
//! the dead letters to its members.

use oncesink::sqlx::{self, AssertSqlSafe, Executor};
use oncesink_test_support::Servers;
use oncesink_test_support::kafka::Record;

use crate::harness::{TIMEOUT, TestPipeline, command_output};

const DEAD_LETTERS: &str = "on_bad_record = 'dead-letter'";

#[tokio::test(flavor = "multi_thread")]
async fn check_warns_about_default_grants_and_prints_a_fix_that_works() {
    let servers = Servers::shared().await;
    let schema = servers.postgres().schema("exposed").await;
    let name = schema.name().to_owned();
    schema
        .execute(&format!(
            "CREATE ROLE {name}_api; CREATE ROLE {name}_operator;
             GRANT USAGE ON SCHEMA {name} TO {name}_api, {name}_operator;
             ALTER DEFAULT PRIVILEGES IN SCHEMA {name} GRANT ALL ON TABLES TO {name}_api"
        ))
        .await;
    let pipeline = TestPipeline::with_database(servers.kafka(), schema, "exposed", 1).await;
    pipeline.schema.execute(&format!("GRANT ALL ON kafka_offsets TO {name}_operator")).await;

    let checked = command_output(pipeline.command(&["check"]).run(TIMEOUT).await).assert_success();
    let warning = checked.lines().find(|line| line.contains("WARN")).expect(&checked);
    let (_, fix) = warning.split_once("run: ").unwrap();
    assert!(fix.contains("oncesink_dead_letters") && fix.ends_with(&format!("FROM {name}_api")), "{fix}");
    pipeline.schema.execute(fix).await;
    let checked = command_output(pipeline.command(&["check"]).run(TIMEOUT).await).assert_success();
    assert!(!checked.contains("WARN"), "{checked}");

    let may_delete = format!("SELECT has_table_privilege('{name}_api', 'oncesink_complete_until', 'DELETE')");
    assert!(!pipeline.schema.value::<bool>(&may_delete).await, "rows can be deleted through the view");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_internal_tables_do_not_bypass_the_row_security_of_a_target() {
    let servers = Servers::shared().await;
    let schema = servers.postgres().schema("bypass").await;
    let name = schema.name().to_owned();
    schema
        .execute(&format!(
            "CREATE ROLE {name}_api; CREATE ROLE {name}_service BYPASSRLS; GRANT USAGE ON SCHEMA {name} TO PUBLIC;
             ALTER DEFAULT PRIVILEGES IN SCHEMA {name} GRANT ALL ON TABLES TO {name}_api, {name}_service"
        ))
        .await;
    let mut pipeline = TestPipeline::with_database(servers.kafka(), schema, "bypass", 1).await;
    pipeline.produce(3).await;
    pipeline.run_until_end().await;
    pipeline.schema.execute(&format!("ALTER TABLE {} ENABLE ROW LEVEL SECURITY", pipeline.topic)).await;
    pipeline.produce(3).await;
    let run = async |arguments: &[&str]| command_output(pipeline.command(arguments).run(TIMEOUT).await);

    run(&["run", "--until-end"]).await.assert_failure(3, "has row-level security, but");
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 3);

    let statement = format!("table.sql = 'INSERT INTO {} (seq) VALUES (:seq)'\ntarget =", pipeline.topic);
    let with_sql = pipeline.config().replace("target =", &statement);
    let checking = pipeline.command(&["check"]).file("oncesink.toml", &with_sql);
    command_output(checking.run(TIMEOUT).await).assert_failure(3, "has row-level security, but");

    let checked = run(&["check"]).await;
    assert_eq!(checked.code, 3);
    let fix = checked.out.lines().find_map(|line| line.split_once("Run: ")).expect(&checked.out).1;
    assert!(fix.ends_with(&format!("FROM {name}_api")) && !fix.contains("outbox"), "{fix}");
    pipeline.schema.execute(fix).await;

    let letters = "oncesink_dead_letters";
    for (change, code) in [
        (
            format!(
                "GRANT SELECT (consumer_group, topic, partition_id, status, reason) ON {letters} TO {name}_api"
            ),
            0,
        ),
        (format!("GRANT SELECT (record_value) ON {letters} TO PUBLIC"), 3),
        (format!("ALTER TABLE {letters} ENABLE ROW LEVEL SECURITY"), 0),
    ] {
        pipeline.schema.execute(&change).await;
        assert_eq!(run(&["check"]).await.code, code, "{change}");
    }

    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}

/// Creates a sink that saves dead letters as the role `NAME_sink`, and whose table has row-level security.
/// `NAME_analyst` can read all data through a group, and `NAME_monitor` has the grants for monitoring.
async fn pipeline_with_analyst(stem: &str) -> TestPipeline {
    let mut pipeline = TestPipeline::new(stem, 1).await;
    let (name, table) = (pipeline.schema.name().to_owned(), &pipeline.topic);
    pipeline
        .schema
        .execute(&format!(
            "CREATE ROLE {name}_sink LOGIN; CREATE ROLE {name}_other_sink LOGIN; CREATE ROLE {name}_monitor LOGIN;
             CREATE ROLE {name}_team IN ROLE pg_read_all_data; CREATE ROLE {name}_analyst LOGIN IN ROLE {name}_team;
             CREATE ROLE {name}_auditor LOGIN BYPASSRLS IN ROLE pg_read_all_data;
             GRANT USAGE ON SCHEMA {name} TO PUBLIC;
             GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA {name} TO {name}_sink, {name}_other_sink;
             GRANT USAGE ON ALL SEQUENCES IN SCHEMA {name} TO {name}_sink;
             GRANT SELECT (consumer_group, topic, partition_id, status, reason) ON oncesink_dead_letters
                 TO {name}_monitor, {name}_analyst;
             ALTER TABLE {table} ENABLE ROW LEVEL SECURITY; CREATE POLICY sink ON {table} TO {name}_sink USING (true)"
        ))
        .await;

    pipeline.url = pipeline.url.replace("postgres@", &format!("{name}_sink@"));
    pipeline.sink_lines = DEAD_LETTERS.to_owned();
    pipeline
}

/// Returns the number of dead letters that the role `NAME_<role>` sees.
async fn visible_letters(pipeline: &TestPipeline, role: &str) -> i64 {
    let mut connection = pipeline.schema.connection().await;
    let set_role = format!("SET ROLE {}_{role}", pipeline.schema.name());
    connection.execute(AssertSqlSafe(set_role)).await.unwrap();
    let count = sqlx::query_scalar("SELECT count(topic) FROM oncesink_dead_letters");
    count.fetch_one(&mut connection).await.unwrap()
}

/// Takes `pg_read_all_data` away again, because a membership applies to the whole server.
async fn drop_readers(pipeline: &TestPipeline) {
    let name = pipeline.schema.name();
    pipeline.schema.execute(&format!("REVOKE pg_read_all_data FROM {name}_team, {name}_auditor")).await;
}

async fn save_a_dead_letter(pipeline: &mut TestPipeline) {
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value("secret")]).await;
    pipeline.produce(20).await;
    pipeline.run_until_end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn check_names_the_readers_of_all_data_and_its_statements_keep_only_them_from_the_dead_letters() {
    let mut pipeline = pipeline_with_analyst("read_all").await;
    let name = pipeline.schema.name().to_owned();
    let analyst = format!("{name}_analyst");
    save_a_dead_letter(&mut pipeline).await;
    assert_eq!(visible_letters(&pipeline, "analyst").await, 1);

    // Only a sink that saves dead letters is concerned, also if it has custom SQL.
    let statement = format!("table.sql = 'INSERT INTO {} (seq) VALUES (:seq)'", pipeline.topic);
    for (lines, is_named) in [(String::new(), false), (format!("{DEAD_LETTERS}\n{statement}"), true)] {
        pipeline.sink_lines = lines;
        let checked = pipeline.cli("check").await.out;
        assert_eq!(checked.contains(&analyst), is_named, "{checked}");
    }

    pipeline.sink_lines = DEAD_LETTERS.to_owned();
    let checked = pipeline.cli("check").await.assert_success();
    let warning = checked.lines().find(|line| line.contains("pg_read_all_data")).expect(&checked);
    let (finding, fix) = warning.split_once("Run: ").unwrap();
    assert!(finding.contains("WARN"), "{finding}");
    for role in ["analyst", "team", "auditor", "monitor", "sink"] {
        assert_eq!(finding.contains(&format!(" {name}_{role}")), role == "analyst", "{finding}");
    }

    pipeline.schema.execute(fix).await;
    assert!(!pipeline.cli("check").await.assert_success().contains("pg_read_all_data"));
    save_a_dead_letter(&mut pipeline).await;
    for (role, letters) in [("analyst", 0), ("monitor", 2), ("other_sink", 2)] {
        assert_eq!(visible_letters(&pipeline, role).await, letters, "{role}");
    }

    pipeline.schema.execute("CREATE POLICY everybody ON oncesink_dead_letters FOR SELECT USING (true)").await;
    assert!(pipeline.cli("check").await.assert_success().contains(&analyst));
    pipeline.schema.execute(&format!("ALTER TABLE {} DISABLE ROW LEVEL SECURITY", pipeline.topic)).await;
    assert!(!pipeline.cli("check").await.assert_success().contains("pg_read_all_data"));
    drop_readers(&pipeline).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn check_fails_until_a_sink_that_saves_dead_letters_has_its_policy_for_them() {
    let mut pipeline = pipeline_with_analyst("letter_policy").await;
    let protect = format!(
        "ALTER TABLE oncesink_dead_letters ENABLE ROW LEVEL SECURITY;
         CREATE POLICY reads ON oncesink_dead_letters FOR SELECT TO {}_sink USING (true)",
        pipeline.schema.name()
    );
    pipeline.schema.execute(&protect).await;

    pipeline.sink_lines.clear();
    pipeline.cli("check").await.assert_success();

    pipeline.sink_lines = DEAD_LETTERS.to_owned();
    let checked = pipeline.cli("check").await;
    assert_eq!(checked.code, 3, "{}", checked.out);
    let fix = checked.out.lines().find_map(|line| line.split_once("Run: ")).expect(&checked.out).1;
    pipeline.schema.execute(fix).await;

    pipeline.cli("check").await.assert_success();
    save_a_dead_letter(&mut pipeline).await;
    assert_eq!(visible_letters(&pipeline, "sink").await, 1);
    drop_readers(&pipeline).await;
}
