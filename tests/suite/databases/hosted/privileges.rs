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

#[tokio::test(flavor = "multi_thread")]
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
