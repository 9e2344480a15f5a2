//! The monitor works with the permissions that the manual lists.

use super::*;
use crate::harness::{AllClientsPipeline, Mysql, TestDatabaseServer};

const PASSWORD: &str = "never-on-the-page";
const DEAD_LETTER_COLUMNS: &str = "consumer_group, topic, partition_id, status, reason";

#[tokio::test(flavor = "multi_thread")]
async fn select_and_describe_are_enough_on_postgres() {
    let mut all = AllClientsPipeline::new(TestPipeline::new("monitor_grants", 1).await).await;
    all.pipeline.produce(1).await;
    all.pipeline.run_until_end().await;
    all.send().await;
    let pipeline = &mut all.pipeline;
    pipeline.url = pipeline.schema.account(PASSWORD).await;
    let schema = pipeline.schema.name();
    let role = format!("s_{}", pipeline.schema.name());
    pipeline
        .schema
        .execute(&format!(
            "REVOKE ALL ON ALL TABLES IN SCHEMA {schema} FROM {role};
             GRANT SELECT ON kafka_offsets, oncesink_topics, oncesink_events TO {role};
             GRANT SELECT ON oncesink_outbox, oncesink_dead_events TO {role};
             GRANT SELECT ({DEAD_LETTER_COLUMNS}) ON oncesink_dead_letters TO {role};
             ALTER ROLE {role} SET default_transaction_read_only = on"
        ))
        .await;
    // Once a resource has an ACL, only what ACLs grant is allowed.
    let kafka = pipeline.kafka;
    let topic = pipeline.topic.clone();
    let grant = async |operation, resource| {
        kafka
            .acls(&["--allow-principal", "User:ANONYMOUS", "--operation", operation, resource, &topic])
            .await;
    };
    grant("Describe", "--topic").await;
    grant("Describe", "--group").await;

    let flags = ["--interval", "1", "--group", &topic];
    let process = all.command("monitor").args(flags).env("RUST_LOG", "info").start();
    let http = Http::of(&process).await;
    process.wait_for_line(|line| line.text.contains("it needs the Read permission"), TIMEOUT).await;
    let scrape = scrape_until(&http, |scrape| scrape.value(LAG, &[]) == Some(1.0)).await;
    assert_eq!((scrape.value(MEMBERS, &[]), scrape.value(LAG_SECONDS, &[])), (Some(0.0), None));
    for path in ["/", "/status", "/metrics"] {
        assert!(!http.get(path).await.1.contains(PASSWORD), "{path}");
    }

    grant("Read", "--topic").await;
    let process = all.command("monitor").args(["--interval", "1"]).start();
    let http = Http::of(&process).await;
    let scrape =
        scrape_until(&http, |scrape| scrape.value(LAG_SECONDS, &[("group", &topic)]).is_some()).await;
    assert_eq!(scrape.value("oncesink_group_outbox_events", &[]), Some(1.0));
}

#[tokio::test(flavor = "multi_thread")]
async fn select_is_enough_on_mysql() {
    let mut pipeline = TestPipeline::<Mysql>::create("monitor_grants", 1).await;
    pipeline.produce(1).await;
    pipeline.run_until_end().await;
    pipeline.produce(1).await;
    let database = &pipeline.schema.database;
    let ((url, account), name) = (database.unprivileged_account().await, database.name());
    database
        .execute_as_root(&format!(
            "GRANT SELECT ON {name}.kafka_offsets TO {account};
             GRANT SELECT ON {name}.oncesink_topics TO {account};
             GRANT SELECT ON {name}.oncesink_events TO {account};
             GRANT SELECT ({DEAD_LETTER_COLUMNS}) ON {name}.oncesink_dead_letters TO {account}"
        ))
        .await;
    pipeline.url = url;
    let (_process, http) = monitor(&pipeline, &[]).await;
    let found = status(&http, |status| status["connections"][0]["up"] == true).await;
    assert_eq!(found["flow"]["lag_records"], 1, "{found}");
}
