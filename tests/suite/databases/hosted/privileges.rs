//! Default privileges can expose oncesink's tables to the roles of a public API.

use oncesink_test_support::Servers;

use crate::harness::{TIMEOUT, TestPipeline, command_output};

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
