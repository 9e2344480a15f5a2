//! A DBA is asked once: what `migrate --print` gives is all that the account needs for our tables.

use oncesink_test_support::documents::Page;
use oncesink_test_support::kafka::Record;

use crate::commands::ended;
use crate::harness::{Home, Mysql, PATIENCE, Rig};

/// The tables are there already: only the grants of what is printed.
async fn grants<P: Home>(rig: &Rig<P>) -> String {
    let printed = ended(rig.command(&["migrate", "--print"]).run(PATIENCE).await).done();
    printed.lines().filter(|line| line.starts_with("GRANT ")).collect()
}

/// Lacking privileges of our tables would be named by `check`, and the dead letter could not be kept.
async fn nothing_more_is_asked_for<P: Home>(mut rig: Rig<P>) {
    rig.sink_lines = "on_bad_record = \"dead-letter\"".into();
    rig.produce(5).await;
    ended(rig.command(&["check"]).run(PATIENCE).await).done();
    rig.kafka.produce(&rig.topic, [Record::to(0).value("no JSON")]).await;
    rig.run_until_end().await;
    assert_eq!(rig.schema.count(&rig.topic).await, 5);
    assert_eq!(rig.schema.count("oncesink_dead_letters").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_printed_grants_are_enough_on_postgres() {
    let mut rig = Rig::new("printed_grants", 1).await;
    let (role, table) = (format!("g_{}", rig.schema.name()), rig.topic.clone());
    rig.schema
        .execute(&format!("CREATE ROLE {role} LOGIN; GRANT SELECT, INSERT ON \"{table}\" TO {role}"))
        .await;
    rig.url = rig.url.replacen("postgres@", &format!("{role}@"), 1);
    rig.target_keys = format!(", offsets = \"{}.kafka_offsets\"", rig.schema.name());
    rig.schema.execute(&grants(&rig).await).await;
    nothing_more_is_asked_for(rig).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_grants_in_the_manual_are_enough_on_postgres() {
    let mut rig = Rig::new("manual_grants", 1).await;
    let role = format!("g_{}", rig.schema.name());
    let grants = Page::read("docs/operations/permissions.md").blocks("sql")[0]
        .replace("SCHEMA public", &format!("SCHEMA {}", rig.schema.name()))
        .replace("ON orders", &format!("ON \"{}\"", rig.topic))
        .replace("TO app", &format!("TO {role}"));
    rig.schema.execute(&format!("CREATE ROLE {role} LOGIN; {grants}")).await;
    rig.url = rig.url.replacen("postgres@", &format!("{role}@"), 1);
    nothing_more_is_asked_for(rig).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_printed_grants_are_enough_on_mysql() {
    let mut rig = Rig::<Mysql>::of("printed_grants", 1).await;
    let (url, account) = rig.schema.database.stranger().await;
    let own = format!("GRANT SELECT, INSERT ON `{}` TO {account}", rig.topic);
    rig.schema.database.execute_as_root(&own).await;
    rig.url = url;
    rig.schema.database.execute_as_root(&grants(&rig).await).await;
    nothing_more_is_asked_for(rig).await;
}
