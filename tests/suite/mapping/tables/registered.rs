//! Writes all payloads that use a schema registry to automatically created tables.

use std::collections::BTreeMap;

use oncesink_test_support::registry::{Registry, RegistryProxy};
use oncesink_test_support::{Servers, unique};

use crate::commands::proposed_tables::statements;
use crate::harness::{Folder, TestDatabase, on_all};
use crate::mapping::payloads::case;

on_all!(
    #[ignore = "slow"]
    init_and_create_generate_a_table_for_every_schema
);

async fn init_and_create_generate_a_table_for_every_schema<H: TestDatabase>() {
    let (kafka, database) = (Servers::shared().await.kafka(), H::make("registered").await);
    let (folder, stem) = (Folder::with_password_of(database.url()), unique("r"));
    let (mut topics, mut records, mut sections) = (BTreeMap::new(), Vec::new(), String::new());
    for case in case::chosen().iter().filter(|case| !case.schemas.is_empty() && case.bad.is_none()) {
        let topic = format!("{stem}.{}", case.name);
        topics.insert(topic.clone(), 1);
        records.extend(case.produced().await.into_iter().map(|record| (topic.clone(), record)));
        let keys = if case.name.contains("debezium") { "format = 'debezium'" } else { "delete = 'none'" };
        // If unknown fields are ignored, only the missing table prevents a record from being written.
        let unknown = if case.name == "create-table" { "ignore" } else { "add" };
        sections += &format!(
            "tables.'{topic}' = {{ table = '${{topic[1]}}', create = true, unknown_fields = '{unknown}', {keys} }}\n"
        );
    }

    kafka.create_topics(&topics, &[("retention.ms", "-1")]).await;
    kafka.produce_to_each(&records).await;

    let init = format!(
        "oncesink init '^{stem}[.].*' --brokers {} --target '{}' --create",
        kafka.bootstrap(),
        database.url()
    );
    folder.assert_output(&init, 3, "add --registry URL").await;
    let output = folder
        .assert_output(
            &format!("{init} --registry {}", RegistryProxy::in_front_of(Registry::shared().await).url()),
            0,
            "",
        )
        .await;
    assert_eq!(output.matches("-> table").count(), topics.len(), "{output}");

    let previewed = folder.assert_output("oncesink preview --ddl", 0, "").await;
    assert_eq!(statements(&previewed), statements(&folder.read("oncesink.sql")));
    folder.assert_output("oncesink run --until-end", 0, "").await;

    let file = folder.read("oncesink.toml");
    folder.write(
        "oncesink.toml",
        format!("{}group = '{stem}'\n{sections}", file.split("group = ").next().unwrap()),
    );
    assert_eq!(
        folder.assert_output("oncesink preview --ddl", 0, "").await.matches("CREATE TABLE").count(),
        topics.len()
    );

    let output = folder.assert_output("oncesink run --until-end", 0, "").await;
    assert_eq!(output.matches("ran CREATE TABLE").count(), topics.len(), "{output}");
    assert_eq!(database.count("\"create-table\"").await, 1);
}
