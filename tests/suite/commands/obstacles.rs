//! `check` finds the policies, privileges and triggers that do not fit a mapping.

use oncesink_test_support::Servers;
use oncesink_test_support::database::Session;
use oncesink_test_support::kafka::Record;

use crate::harness::{Account, Mysql, TestDatabase, TestPipeline, on_both, schema_in_new_database};

on_both!(
    #[slow_on(mysql)]
    check_warns_about_a_trigger_that_partial_upserts_do_not_fire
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
    pipeline.cli("run --until-end").await.assert_failure(0, "has no DELETE policy");
    assert_eq!(pipeline.schema.count("t").await, 1);

    pipeline.schema.execute(&format!("ALTER ROLE {role} BYPASSRLS")).await;
    assert_eq!(missing_policies(&pipeline).await, "");
}

#[tokio::test(flavor = "multi_thread")]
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
    let trigger = |name: &str, event: &str, n: i32| {
        match P::KIND {
        "postgres" => format!(
            "CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n = {n}; RETURN NEW; END';
             CREATE TRIGGER {name} BEFORE {event} ON t FOR EACH ROW EXECUTE FUNCTION {name}()"
        ),
        _ => format!("CREATE TRIGGER {name} BEFORE {event} ON t FOR EACH ROW SET NEW.n = {n}"),
    }
    };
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

    for (value, warnings) in [(r#"{"name":"a"}"#, 0), (r#"{"n":1}"#, 1)] {
        pipeline.kafka.produce(&pipeline.topic, [Record::to(0).key("1").value(value)]).await;
        let output = pipeline.cli("run --until-end").await;
        assert_eq!((output.code, output.err.matches(WARNING).count()), (0, warnings), "{}", output.err);
    }
}
