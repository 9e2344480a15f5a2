//! `check` finds the policies, privileges and triggers that do not fit a mapping.

use oncesink_test_support::Servers;
use oncesink_test_support::database::Session;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use crate::harness::{
    Account, Mysql, TestDatabase, TestPipeline, before_trigger, on_both, schema_in_new_database,
};

on_both!(
    #[ignore = "slow"]
    check_warns_about_a_trigger_that_partial_upserts_do_not_fire,
    #[ignore = "slow"]
    check_says_how_a_table_with_triggers_is_written,
);

const UPSERT: &str = "table = { table = 't', mode = 'upsert', delete = 'tombstone' }";

/// Returns a pipeline and its role, which has all privileges on the table `t`, but no policy.
async fn without_policies() -> (TestPipeline, String) {
    let mut pipeline = TestPipeline::new("policies", 1).await;
    let Account { url, name } = Account::on_postgres(&pipeline.schema).await;
    pipeline.url = url;
    pipeline.sink_lines = UPSERT.into();
    let setup = "CREATE TABLE t (id integer PRIMARY KEY, n integer); ALTER TABLE t ENABLE ROW LEVEL SECURITY";
    pipeline.schema.execute(&format!("{setup}; GRANT ALL ON t TO {name}")).await;
    (pipeline, name)
}

/// Returns the commands for which `check` reports a missing policy.
async fn missing_policies(pipeline: &TestPipeline) -> String {
    let output = pipeline.cli("check").await;
    let mut commands = vec!["SELECT", "INSERT", "UPDATE", "DELETE"];
    commands.retain(|command| output.out.contains(&format!("has no {command} policy")));
    assert_eq!(output.code, if commands.is_empty() { 0 } else { 3 }, "{}{}", output.out, output.err);
    commands.join(" ")
}

async fn run_printed_fixes(pipeline: &TestPipeline) {
    let output = pipeline.cli("check").await.out;
    for (_, fix) in output.lines().filter_map(|line| line.split_once("Run: ")) {
        pipeline.schema.execute(fix).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn check_reports_each_command_of_a_mapping_that_has_no_policy() {
    let (mut pipeline, _) = without_policies().await;
    for (options, expected) in [
        ("mode = 'insert'", "INSERT"),
        ("mode = 'insert-ignore'", "INSERT"),
        ("mode = 'insert-ignore', key = ['id']", "SELECT INSERT"),
        ("mode = 'update', delete = 'none'", "SELECT UPDATE"),
        ("mode = 'replace', key = ['id'], rows = 'value.lines', delete = 'none'", "SELECT INSERT DELETE"),
        ("mode = 'upsert', delete = 'tombstone'", "SELECT INSERT UPDATE DELETE"),
    ] {
        pipeline.sink_lines = format!("table = {{ table = 't', {options} }}");
        assert_eq!(missing_policies(&pipeline).await, expected, "{options}");
    }
    run_printed_fixes(&pipeline).await;
    assert_eq!(missing_policies(&pipeline).await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_policy_counts_only_if_it_can_allow_a_row_for_the_role() {
    let (pipeline, role) = without_policies().await;
    let policies = format!(
        "CREATE ROLE {role}_group; CREATE POLICY members ON t FOR UPDATE TO {role}_group USING (true);
         CREATE POLICY readers ON t FOR SELECT USING (true); CREATE POLICY limited ON t AS RESTRICTIVE USING (true)"
    );
    pipeline.schema.execute(&policies).await;
    assert_eq!(missing_policies(&pipeline).await, "INSERT UPDATE DELETE");
    pipeline
        .schema
        .execute(&format!("GRANT {role}_group TO {role}; CREATE POLICY added ON t WITH CHECK (true)"))
        .await;
    assert_eq!(missing_policies(&pipeline).await, "DELETE");

    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).key("1").value(r#"{"n":1}"#)]).await;
    pipeline.cli("run --until-end").await.assert_failure(3, "has no DELETE policy");
    assert_eq!(pipeline.schema.count("t").await, 0);

    pipeline.schema.execute(&format!("ALTER ROLE {role} BYPASSRLS")).await;
    assert_eq!(missing_policies(&pipeline).await, "");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn check_finds_a_missing_privilege_on_plpgsql() {
    let schema = schema_in_new_database("plpgsql").await;
    let mut pipeline =
        TestPipeline::with_database(Servers::shared().await.kafka(), schema, "plpgsql", 1).await;
    let Account { url, name } = Account::on_postgres(&pipeline.schema).await;
    pipeline.url = url;
    pipeline.schema.execute(&format!("GRANT SELECT, INSERT ON \"{}\" TO {name}", pipeline.topic)).await;
    pipeline.schema.execute("REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC").await;
    pipeline.produce(3).await;
    pipeline.cli("check").await.assert_failure(0, "GRANT USAGE ON LANGUAGE plpgsql");

    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;

    run_printed_fixes(&pipeline).await;
    let output = pipeline.cli("check").await.assert_success();
    assert!(!output.contains("WARN"), "{output}");
}

#[tokio::test(flavor = "multi_thread")]
async fn check_finds_a_type_in_a_schema_that_the_role_may_not_use() {
    let mut pipeline = TestPipeline::new("hidden_type", 1).await;
    let Account { url, name } = Account::on_postgres(&pipeline.schema).await;
    pipeline.url = url;
    pipeline.sink_lines = "table.table = 't'".into();
    let setup = format!(
        "CREATE SCHEMA {name}_types; CREATE TYPE {name}_types.mood AS ENUM ('calm');
         CREATE TABLE t (one {name}_types.mood, many {name}_types.mood[]); GRANT SELECT, INSERT ON t TO {name}"
    );
    pipeline.schema.execute(&setup).await;
    // An array does not need the schema.
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(r#"{"many":["calm"]}"#)]).await;
    pipeline.run_until_end().await;
    pipeline.cli("check").await.assert_failure(0, "the type of column one is in a schema");

    run_printed_fixes(&pipeline).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(r#"{"one":"calm"}"#)]).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("t").await, 2);
}

async fn check_warns_about_a_trigger_that_partial_upserts_do_not_fire<P: TestDatabase>() {
    const WARNING: &str =
        "BEFORE INSERT trigger on_insert does not run if the row exists and the record omits name.";
    let trigger =
        |name: &str, event: &str, n: i32| before_trigger::<P>(name, event, "t", &format!("NEW.n = {n}"));
    let mut pipeline = TestPipeline::<P>::create("insert_trigger", 1).await;
    pipeline
        .schema
        .execute("CREATE TABLE t (id integer PRIMARY KEY, n integer NOT NULL, name text NOT NULL)")
        .await;
    pipeline.schema.execute(&trigger("touch", "update", 2)).await;
    pipeline.schema.execute(&trigger("on_insert", "insert", 1)).await;
    pipeline.sink_lines = "table.table = 't'".into();
    assert!(!pipeline.cli("check").await.assert_success().contains(WARNING));
    pipeline.sink_lines = UPSERT.into();
    pipeline.cli("check").await.assert_failure(0, WARNING);
    pipeline.cli("run --until-end").await.assert_failure(0, WARNING);
    pipeline.schema.execute(&trigger("on_update", "update", 1)).await;
    assert!(!pipeline.cli("check").await.assert_success().contains(WARNING));
}

async fn check_says_how_a_table_with_triggers_is_written<P: TestDatabase>() {
    const TOTALS: &str = "table = { table = 't', columns.n.add = true }";
    let mut pipeline = TestPipeline::<P>::create("described", 1).await;
    pipeline.schema.execute("CREATE TABLE t (id integer PRIMARY KEY, n integer, at timestamp NULL)").await;
    pipeline.schema.execute(&before_trigger::<P>("touch", "UPDATE", "t", "NEW.at = now()")).await;
    pipeline.sink_lines = UPSERT.into();
    let merged = "only timestamp triggers (touch); records with the same key are merged";
    pipeline.cli("check").await.assert_failure(0, merged);

    pipeline.schema.execute(&before_trigger::<P>("clamp", "INSERT", "t", "NEW.n = greatest(NEW.n, 0)")).await;
    for (mapping, expected) in [
        (UPSERT, "unknown code (clamp); each record is written, in order; BEFORE INSERT triggers also run"),
        (
            &UPSERT.replace('}', ", harmless_triggers = true }"),
            "harmless (clamp, touch); records with the same key",
        ),
        (TOTALS, "unknown code (clamp); each record is written, in order for each key"),
        (TOTALS, "trigger clamp has code that not every UPDATE runs. If a record adds to n,"),
    ] {
        pipeline.sink_lines = mapping.into();
        pipeline.cli("check").await.assert_failure(0, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn check_prints_the_grant_that_lets_upserts_share_a_statement() {
    const GRANT: &str = "Run: GRANT USAGE ON SEQUENCE";
    let (pipeline, _) = without_policies().await;
    pipeline
        .schema
        .execute("ALTER TABLE t DISABLE ROW LEVEL SECURITY, ADD nr int GENERATED ALWAYS AS IDENTITY")
        .await;
    pipeline.schema.execute(&before_trigger::<Schema>("touch", "UPDATE", "t", "NEW.n = 1")).await;

    pipeline.cli("check").await.assert_failure(0, GRANT);
    run_printed_fixes(&pipeline).await;
    assert!(!pipeline.cli("check").await.assert_success().contains(GRANT));
}

#[tokio::test(flavor = "multi_thread")]
async fn run_warns_about_partial_records_if_the_account_cannot_see_triggers() {
    const WARNING: &str = "without firing BEFORE INSERT triggers";
    let mut pipeline = TestPipeline::<Mysql>::create("hidden_triggers", 1).await;
    let Account { url, name } = Account::on_mysql(&pipeline.schema.database).await;
    pipeline.url = url;
    pipeline.sink_lines = UPSERT.into();
    pipeline.schema.execute("CREATE TABLE t (id integer PRIMARY KEY, n integer, name text NOT NULL)").await;
    let mut root = Session::open(&pipeline.schema.database.root_url()).await.unwrap();
    root.execute(&format!("GRANT SELECT, INSERT, UPDATE, DELETE ON t TO {name}")).await.unwrap();

    // MariaDB lists triggers for every account.
    let is_mariadb = pipeline.schema.texts("SELECT version()").await[0].contains("MariaDB");
    let checked = pipeline.cli("check").await.assert_success();
    let ways_back = "grant the TRIGGER privilege, or set harmless_triggers = true";
    assert_eq!(checked.contains(ways_back), !is_mariadb, "{checked}");

    for (value, warnings) in [(r#"{"name":"a"}"#, 0), (r#"{"n":1}"#, 1)] {
        pipeline.kafka.produce(&pipeline.topic, [Record::to(0).key("1").value(value)]).await;
        let output = pipeline.cli("run --until-end").await;
        assert_eq!((output.code, output.err.matches(WARNING).count()), (0, warnings), "{}", output.err);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn check_warns_about_a_nondeterministic_collation_on_the_index_of_the_key() {
    let mut pipeline = TestPipeline::new("collation", 1).await;
    let setup = r#"CREATE COLLATION folded (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
        CREATE TABLE t (email text, login text);
        CREATE UNIQUE INDEX by_email ON t (email COLLATE folded);
        CREATE UNIQUE INDEX by_login ON t (login COLLATE "C")"#;
    pipeline.schema.execute(setup).await;

    for (options, warns) in [
        ("mode = 'upsert', key = ['email'], delete = 'none'", true),
        ("mode = 'insert-ignore', key = ['email']", true),
        ("mode = 'upsert', key = ['login'], delete = 'none'", false),
        ("mode = 'insert'", false),
    ] {
        pipeline.sink_lines = format!("table = {{ table = 't', {options} }}");

        let output = pipeline.cli("check").await.assert_success();

        assert_eq!(output.contains("has a nondeterministic collation"), warns, "{options}: {output}");
    }
}
