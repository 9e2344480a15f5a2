//! The option `create_like`, which creates a missing table as a copy of a template.

use oncesink_test_support::Servers;
use oncesink_test_support::postgres::Schema;

use super::*;
use crate::harness::{Account, Folder, Mysql, Sqlite, before_trigger, on_both, schema_in_new_database};

on_both!(
    #[slow_on(mysql)]
    copies_have_the_definition_and_are_not_created_again,
    #[slow_on(mysql)]
    table_of_a_topic_is_copied_for_csv_and_gets_expressions,
    #[ignore = "slow"]
    copy_gets_added_columns_and_the_template_does_not,
    #[slow_on(mysql)]
    template_is_tested_at_each_creation,
    #[ignore = "slow"]
    refused_template_holds_only_the_topic_without_a_table,
    #[ignore = "slow"]
    check_tests_the_template_against_the_records,
    #[ignore = "slow"]
    limit_of_1000_tables_holds,
);

const COPIES: &str = "table = { table = 'ev_${value.type}', create_like = 'model' }";

async fn copies_have_the_definition_and_are_not_created_again<H: TestDatabase>() {
    let pipeline = with_tables::<H>(1, &format!("on_bad_record = 'dead-letter'\n{COPIES}"), &[]).await;
    let model = "CREATE TABLE model (id integer PRIMARY KEY, note varchar(9) DEFAULT 'none', CHECK (id > 0));
                 INSERT INTO model (id) VALUES (9)";
    pipeline.schema.execute(model).await;
    send(&pipeline, [event(0, "a", 1), event(0, "b", 2), event(0, "a", 1), event(0, "b", -1)]).await;

    assert_command_output(&pipeline, "check", 0, "will run CREATE TABLE").await;
    assert_eq!(pipeline.cli("check --ddl").await.assert_success(), "");
    pipeline.cli("run --until-end").await;
    assert_eq!(rows(&pipeline, "ev_a", "id, note").await, "1|none");
    assert_eq!(
        (ids(&pipeline, "ev_b").await, letters(&pipeline).await),
        ("2".into(), "2:unique 3:check".into())
    );

    pipeline.schema.execute("DROP TABLE ev_b").await;
    send(&pipeline, [event(0, "b", 3)]).await;
    assert_waits(&pipeline, 4, "was in use and is gone").await;
    assert!(pipeline.cli("check --ddl").await.out.contains("-- CREATE TABLE"));

    pipeline.cli("reset @ --to stored --reason r").await.assert_failure(0, "a late one creates it again");
    pipeline.run_until_end().await;
    assert_eq!(ids(&pipeline, "ev_b").await, "3");
}

async fn table_of_a_topic_is_copied_for_csv_and_gets_expressions<H: TestDatabase>() {
    let mut pipeline = with_tables::<H>(1, "", &["model"]).await;
    let schema = schema_prefix(&pipeline).await + "new";
    pipeline.sink_lines = format!(
        "table = {{ table = '{schema}.${{topic}}', create_like = 'model', format = 'csv', fields = ['id', 'name'], \
         columns.note.sql = 'upper(:name)' }}"
    );
    send(&pipeline, ["1,a", "2,b"].map(|line| Record::to(0).value(line))).await;

    assert_command_output(&pipeline, "check", 0, "will run CREATE SCHEMA").await;
    pipeline.run_until_end().await;
    let table = format!("{schema}.\"{}\"", pipeline.topic);
    assert_eq!(rows(&pipeline, &table, "id, note").await, "1|A 2|B");

    pipeline.schema.execute(&format!("DROP TABLE {table}")).await;
    send(&pipeline, [Record::to(0).value("3,c")]).await;
    assert_command_output(&pipeline, "check", 3, "was in use and is gone").await;
}

async fn copy_gets_added_columns_and_the_template_does_not<H: TestDatabase>() {
    let lines = "table = { table = 'ev_${header.tenant}', create_like = 'model', unknown_fields = 'add' }";
    let pipeline = with_tables::<H>(1, lines, &["model"]).await;
    send(&pipeline, [of_tenant("a", typed(1, &["url"])), of_tenant("b", typed(2, &[]))]).await;

    assert_command_output(&pipeline, "check", 0, "will run ALTER TABLE").await;
    pipeline.run_until_end().await;
    for (table, expected) in [("ev_a", "id note url"), ("ev_b", "id note"), ("model", "id note")] {
        assert_eq!(columns(&pipeline, table).await, expected);
    }
    pipeline.cli("verify").await.assert_success();
}

async fn template_is_tested_at_each_creation<H: TestDatabase>() {
    let pipeline = with_tables::<H>(2, COPIES, &["model"]).await;
    send(&pipeline, [event(0, "a", 1)]).await;
    let sink = pipeline.run();
    wait_until_consumed(&pipeline, 1).await;

    pipeline
        .schema
        .execute_as_root(&before_trigger::<H>("noting", "INSERT", "model", "NEW.note = NULL"))
        .await;
    send(&pipeline, [event(0, "b", 2), event(1, "a", 3)]).await;
    wait_for_log(&sink, "has what a copy would lack: a trigger").await;
    wait_until_consumed(&pipeline, 2).await;
    assert_eq!((ids(&pipeline, "ev_a").await, columns(&pipeline, "ev_b").await), ("1 3".into(), "".into()));
    assert!(pipeline.cli("check --ddl").await.out.contains("ev_b cannot be created"));

    let on_table = if H::KIND == "postgres" { " ON model" } else { "" };
    pipeline.schema.execute_as_root(&format!("DROP TRIGGER noting{on_table}")).await;
    wait_until_consumed(&pipeline, 3).await;
    assert_eq!(ids(&pipeline, "ev_b").await, "2");
}

async fn refused_template_holds_only_the_topic_without_a_table<H: TestDatabase>() {
    let lines = "on_bad_record = 'skip'\ntable = { create_like = 'model' }";
    let mut pipeline = with_tables::<H>(1, lines, &[]).await;
    let other = pipeline.kafka.topic("without_table", 1).await;
    pipeline.more_topics = format!(", '{other}'");
    pipeline.kafka.produce(&other, [Record::to(0).value(r#"{"id":1}"#)]).await;
    pipeline.produce(1).await;

    let sink = pipeline.run();
    wait_for_log(&sink, "model does not exist").await;
    pipeline.wait_for_rows(1).await;

    create_table(&pipeline, "model").await;
    wait_until_consumed(&pipeline, 2).await;
    assert_eq!(ids(&pipeline, &other).await, "1");
}

async fn check_tests_the_template_against_the_records<H: TestDatabase>() {
    let pipeline = with_tables::<H>(1, COPIES, &["model", "ev_a"]).await;
    pipeline.schema.execute("ALTER TABLE ev_a ADD COLUMN colour text").await;
    send_values(&pipeline, [json!({ "type": "a", "id": 1, "colour": "red" })]).await;
    assert_command_output(&pipeline, "check", 0, "a new copy of the template would reject 1 of the 1").await;

    send_values(&pipeline, [json!({ "type": "b", "id": 1, "colour": "red" })]).await;
    assert_command_output(&pipeline, "check", 0, "2 records sampled, 1 of them bad").await;

    pipeline.schema.execute("ALTER TABLE model ADD COLUMN colour text").await;
    let report = pipeline.cli("check").await.assert_success();
    assert!(!report.contains("would reject") && !report.contains("bad;"), "{report}");
}

async fn limit_of_1000_tables_holds<H: TestDatabase>() {
    let pipeline = with_tables::<H>(1, COPIES, &["model"]).await;
    let event_of = |nth| format!("('test', '{}', 'other', 0, 'table_used', 'other_{nth}')", pipeline.topic);
    let earlier = format!(
        "INSERT INTO oncesink_events (who, consumer_group, topic, partition_id, kind, reason) VALUES {}",
        Vec::from_iter((0..999).map(event_of)).join(", ")
    );
    pipeline.schema.execute(&earlier).await;
    send(&pipeline, [event(0, "a", 1), event(0, "b", 2)]).await;

    assert_waits(&pipeline, 1, "already uses 1000 tables").await;
    run_sql_of(&pipeline, "check --ddl").await;
    pipeline.run_until_end().await;
    assert_eq!(
        (ids(&pipeline, "ev_b").await, columns(&pipeline, "ev_b").await),
        ("2".into(), "id note".into())
    );
}

/// Each case has the template's name, the statements that make it, and the reason for which it is refused.
async fn assert_refused<H: TestDatabase>(mut pipeline: TestPipeline<H>, cases: &[(&str, &str, &str)]) {
    let mapping = |(nth, (name, ..)): (usize, &(&str, &str, &str))| {
        format!("{{ table = 'ev{nth}_${{value.type}}', create_like = '{name}' }}")
    };
    let mappings = Vec::from_iter(cases.iter().enumerate().map(mapping));
    pipeline.sink_lines = format!("table = [{}]", mappings.join(", "));
    for (_, sql, _) in cases.iter().filter(|(_, sql, _)| !sql.is_empty()) {
        pipeline.schema.execute_as_root(sql).await;
    }

    let report: Value = serde_json::from_str(&pipeline.cli("check --json").await.out).unwrap();
    for (name, _, expected) in cases {
        let finding =
            report["checks"].as_array().unwrap().iter().find(|finding| finding["place"] == *name).unwrap();
        assert_eq!(finding["ok"], expected.is_empty(), "{finding}");
        assert!(finding["says"].as_str().unwrap().contains(expected), "{finding}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn postgres_refuses_a_template_whose_copy_would_differ() {
    // A publication would show in the other tests of a shared database.
    let (kafka, schema) = (Servers::shared().await.kafka(), schema_in_new_database("templates").await);
    let pipeline = TestPipeline::with_database(kafka, schema, "templates", 1).await;
    let trigger = "CREATE TABLE triggered (id int);".to_owned()
        + &before_trigger::<Schema>("noting", "INSERT", "triggered", "NEW.id = 1");

    assert_refused(pipeline, &[
        ("plain", "CREATE TABLE plain (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, n int UNIQUE DEFERRABLE)", ""),
        ("absent", "", "does not exist"),
        ("ev0_model", "CREATE TABLE ev0_model (id int)", "could be written by the mapping"),
        ("kafka_offsets", "", "oncesink's own tables"),
        ("seen", "CREATE VIEW seen AS SELECT 1 AS id", "is not an ordinary table"),
        ("numbered", "CREATE TABLE numbered (id serial)", "the serial column \"id\""),
        ("borrowed", "CREATE TABLE borrowed (LIKE numbered INCLUDING ALL)", "the serial column \"id\""),
        ("secure", "CREATE TABLE secure (id int); ALTER TABLE secure ENABLE ROW LEVEL SECURITY", "row-level security"),
        ("triggered", &trigger, "a trigger"),
        ("child", "CREATE TABLE child (id int REFERENCES plain)", "lack: a foreign key"),
        ("parted", "CREATE TABLE parted (id int) PARTITION BY LIST (id)", "partitions"),
        ("part", "CREATE TABLE part PARTITION OF parted DEFAULT", "is a partition"),
        ("whole", "CREATE TABLE whole (id int); ALTER TABLE whole REPLICA IDENTITY FULL", "a replica identity"),
        ("sent", "CREATE TABLE sent (id int); CREATE PUBLICATION sending FOR TABLE sent", "in a publication"),
    ]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn mysql_refuses_a_template_whose_copy_would_differ() {
    let trigger = "CREATE TABLE triggered (id int);".to_owned()
        + &before_trigger::<Mysql>("noting", "INSERT", "triggered", "NEW.id = 1");

    assert_refused(
        with_tables::<Mysql>(1, "", &[]).await,
        &[
            ("plain", "CREATE TABLE plain (id int AUTO_INCREMENT PRIMARY KEY)", ""),
            ("parted", "CREATE TABLE parted (id int) PARTITION BY HASH (id) PARTITIONS 2", ""),
            ("seen", "CREATE VIEW seen AS SELECT 1 AS id", "is a view"),
            ("triggered", &trigger, "a trigger"),
            ("child", "CREATE TABLE child (id int, FOREIGN KEY (id) REFERENCES plain (id))", "a foreign key"),
        ],
    )
    .await;
}

/// Runs each statement that `check` prints after `run: `, until it prints none. Returns those statements.
async fn follow_check<H: TestDatabase>(pipeline: &TestPipeline<H>) -> Vec<String> {
    let mut followed = Vec::new();
    loop {
        let report: Value = serde_json::from_str(&pipeline.cli("check --json").await.out).unwrap();
        let findings =
            report["checks"].as_array().unwrap().iter().filter(|finding| finding["what"] == "template");
        let advice = findings.filter_map(|finding| finding["says"].as_str()?.split_once("run: "));
        let statements = Vec::from_iter(advice.map(|(_, statement)| statement.to_owned()));
        if statements.is_empty() {
            return followed;
        }

        for statement in statements {
            assert!(!followed.contains(&statement), "{statement} had no effect");
            pipeline.schema.execute_as_root(&statement).await;
            followed.push(statement);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_printed_privileges_let_the_sink_create_tenants_and_others_read_them_on_postgres() {
    let mut pipeline = with_tables::<Schema>(1, "", &["model"]).await;
    let (account, prefix) = (Account::on_postgres(&pipeline.schema).await, schema_prefix(&pipeline).await);
    pipeline
        .schema
        .execute(&format!("CREATE ROLE {prefix}reader; GRANT SELECT ON model TO {prefix}reader"))
        .await;
    pipeline.url = account.url;
    pipeline.sink_lines =
        format!("table = {{ table = '{prefix}${{header.tenant}}.orders', create_like = 'model' }}");

    // A schema that exists needs no privilege on the database.
    let given =
        format!("GRANT SELECT ON model TO {0}; CREATE SCHEMA {prefix}a AUTHORIZATION {0}", account.name);
    assert_command_output(&pipeline, "check", 3, "GRANT SELECT ON").await;
    pipeline.schema.execute(&given).await;
    send(&pipeline, ["a", "b"].map(|tenant| of_tenant(tenant, Record::to(0).value(r#"{"id":1}"#)))).await;
    assert_waits(&pipeline, 1, "permission denied for database").await;

    assert_eq!(follow_check(&pipeline).await.len(), 3);
    pipeline.run_until_end().await;
    let read = format!("SET ROLE {prefix}reader; SELECT FROM {prefix}b.orders; RESET ROLE");
    pipeline.schema.execute(&read).await;
    assert_eq!(rows(&pipeline, &format!("{prefix}b.orders"), "id").await, "1");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_printed_privileges_let_the_sink_create_tenants_on_mysql() {
    let mut pipeline = with_tables::<Mysql>(1, "", &["model"]).await;
    let (account, prefix) =
        (Account::on_mysql(&pipeline.schema.database).await, schema_prefix(&pipeline).await);
    pipeline.schema.execute_as_root(&format!("GRANT SELECT ON model TO {}", account.name)).await;
    pipeline.url = account.url;
    pipeline.sink_lines =
        format!("table = {{ table = '{prefix}${{header.tenant}}.orders', create_like = 'model' }}");
    send(&pipeline, [of_tenant("a", Record::to(0).value(r#"{"id":1}"#))]).await;

    let followed = follow_check(&pipeline).await;
    assert!(
        followed[0].starts_with("GRANT TRIGGER") && followed[1].starts_with("GRANT CREATE"),
        "{followed:?}"
    );
    pipeline.run_until_end().await;
    pipeline.schema.execute_as_root(&format!("SELECT id FROM {prefix}a.orders")).await;
    assert_eq!(pipeline.stored_offset(0).await, 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_topic_with_the_name_of_the_template_does_not_write_it() {
    let mut pipeline = with_tables::<Schema>(1, "", &[]).await;
    pipeline.sink_lines = format!("table = {{ create_like = '{}' }}", pipeline.topic);
    pipeline.cli("run --until-end").await.assert_failure(3, "which no mapping may write");
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_refuses_the_option() {
    let pipeline = with_tables::<Sqlite>(1, COPIES, &["model"]).await;
    pipeline.cli("run --until-end").await.assert_failure(3, "does not support create_like");
}

#[tokio::test]
async fn the_command_test_copies_a_declared_template_and_finds_mistakes() {
    for (options, code, expected) in [
        ("create_like = 'model'", 0, "ev_a"),
        ("create_like = 'other'", 2, "create_like: no CREATE TABLE declares"),
        ("create_like = 'model', create = true", 2, "cannot be used together"),
        ("create_like = 'a.b.c'", 2, "must be the name of one table"),
    ] {
        let folder = Folder::new();
        let config = format!(
            "kafka.brokers = 'b:1'\n[sinks.shop]\ntopics = ['t']\ntarget = {{ kind = 'postgres', url = 'postgres://h/d' }}
             table = {{ table = 'ev_${{value.type}}', {options} }}"
        );
        folder.write("oncesink.toml", config).write("oncesink.sql", "CREATE TABLE model (id integer);");
        folder.write("records.jsonl", r#"{"type":"a","id":1}"#);
        folder.assert_output("oncesink test --records records.jsonl --print", code, expected).await;
    }
}
