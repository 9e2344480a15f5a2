//! What cannot be done stops the partition with its statement, whatever `on_bad_record` says.

use super::*;
use crate::harness::{Place, on_both};

on_both!(
    a_long_name_is_not_cut,
    without_rights_the_statement_waits_for_the_owner,
    a_lock_is_not_waited_for_long_and_a_view_is_left_alone
);

trait Grants: Place {
    /// The URL of an account that may write all tables, later ones too, and neither make nor alter any.
    async fn writer(&self) -> String;
}

impl Grants for oncesink_test_support::postgres::Schema {
    async fn writer(&self) -> String {
        let (url, schema) = (self.account("writer").await, self.name());
        self.execute(&format!(
            "ALTER DEFAULT PRIVILEGES IN SCHEMA {schema} GRANT ALL ON TABLES TO s_{schema}"
        ))
        .await;
        url
    }
}

impl Grants for crate::harness::Mysql {
    async fn writer(&self) -> String {
        let (url, account) = self.database.stranger().await;
        self.database
            .execute_as_root(&format!(
                "GRANT SELECT, INSERT, UPDATE ON {}.* TO {account}",
                self.database.name()
            ))
            .await;
        url
    }
}

async fn skipping<P: Place>() -> Rig<P> {
    let mut rig = rig::<P>(BOTH).await;
    rig.sink_lines += "\non_bad_record = 'skip'";
    rig
}

/// The statement in the reason of the partition's row, once there is one that begins so.
async fn statement<P: Place>(rig: &Rig<P>, begins: &str) -> String {
    let question =
        format!("SELECT state_reason FROM kafka_offsets WHERE state_reason LIKE '%The statement: {begins}%'");
    let reasons = || rig.schema.texts(&question);
    let reason = oncesink_test_support::eventually_within(PATIENCE, reasons, |reasons| !reasons.is_empty())
        .await
        .remove(0);
    reason.split("The statement: ").nth(1).and_then(|rest| rest.split(';').next()).expect(&reason).to_owned()
}

async fn a_long_name_is_not_cut<P: Place>() {
    let rig = skipping::<P>().await;
    rig.kafka.produce(&rig.topic, [typed(1, &[&"n".repeat(65)])]).await;
    says(&rig, "check", 3, "The statement: CREATE TABLE").await;
    logs(&rig.run(), "is longer than 6").await;
    assert_eq!((&*columns(&rig, "made").await, rig.stored(0).await), ("", 0));
}

async fn without_rights_the_statement_waits_for_the_owner<P: Grants>() {
    let mut rig = skipping::<P>().await;
    rig.url = rig.schema.writer().await;
    rig.kafka.produce(&rig.topic, [typed(1, &[])]).await;
    says(&rig, "check", 3, "GRANT").await;
    let _sink = rig.run();
    rig.schema.execute(&statement(&rig, "CREATE").await).await;
    passed(&rig, 1).await;
    rig.kafka.produce(&rig.topic, [typed(2, &["more"])]).await;
    let add = statement(&rig, "ALTER").await;
    if P::KIND == "postgres" {
        says(&rig, "check", 3, "only its owner").await;
    }
    rig.schema.execute(&add).await;
    passed(&rig, 2).await;
    assert_eq!(rows(&rig, "made", "id, more").await, "1 2|x");
}

async fn a_lock_is_not_waited_for_long_and_a_view_is_left_alone<P: Place>() {
    let rig = skipping::<P>().await;
    rig.kafka.produce(&rig.topic, [typed(1, &["more"])]).await;
    rig.schema.execute("CREATE VIEW made AS SELECT 1 AS id").await;
    says(&rig, "run --until-end", 3, "is a view").await;
    rig.schema.execute("DROP VIEW made; CREATE TABLE made (id integer)").await;
    let mut reader = rig.schema.foreign().await;
    P::run(&mut reader, "BEGIN; SELECT * FROM made").await;
    let sink = rig.run();
    logs(&sink, "cannot be altered").await;
    assert_eq!((rig.schema.count("made").await, rig.stored(0).await), (0, 0));
    P::run(&mut reader, "COMMIT").await;
    passed(&rig, 1).await;
    assert_eq!(rows(&rig, "made", "id, more").await, "1|x");
}
