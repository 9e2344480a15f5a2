//! A partial revoke exempts one database from a global privilege. MariaDB has no such revokes.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::mysql::MysqlServer;

use crate::harness::{Account, TestDatabase, TestPipeline};

/// The trigger fills an omitted column. If the sink overlooked it, a shared upsert would store that value in
/// the existing row.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_trigger_that_a_partial_revoke_hides_overwrites_no_value_on_mysql() {
    const HIDDEN: &str = "cannot see whether there are any";
    let server = MysqlServer::start_with(&[("loose_partial_revokes", "ON")]).await;
    if server.is_mariadb().await {
        return;
    }

    let mut pipeline = TestPipeline::on_server(&server, "revoke", 1).await;
    let Account { url, name } = Account::on_mysql(&pipeline.schema.database).await;
    pipeline.url = url;
    pipeline.sink_lines =
        "into_rows = 'accept'\ntable = { table = 't', mode = 'upsert', key_from = 'value', delete = 'none' }"
            .into();
    let setup = format!(
        "CREATE TABLE t (id int PRIMARY KEY, a int, b varchar(9)); INSERT INTO t VALUES (1, 0, 'stored');
         CREATE TRIGGER fill BEFORE INSERT ON t FOR EACH ROW SET NEW.b = coalesce(NEW.b, 'filled');
         GRANT SELECT, INSERT, UPDATE ON t TO {name};
         GRANT TRIGGER ON *.* TO {name}; REVOKE TRIGGER ON `{}`.* FROM {name}",
        pipeline.schema.database.name()
    );
    pipeline.schema.database.execute_as_root(&setup).await;

    let values = [r#"{"id":1,"a":1}"#, r#"{"id":2,"b":"new"}"#];
    pipeline.send_idempotently(values.map(|value| Record::to(0).value(value)).into()).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts("SELECT b FROM t ORDER BY id").await, ["stored", "new"]);

    // The grant that `check` suggests applies despite the revoke.
    pipeline.target_options = ", replica = true".into();
    pipeline.schema.database.execute_as_root("DROP TRIGGER fill").await;
    assert!(pipeline.cli("check").await.assert_success().contains(HIDDEN));

    pipeline.schema.database.execute_as_root(&format!("GRANT TRIGGER ON t TO {name}")).await;
    assert!(!pipeline.cli("check").await.assert_success().contains(HIDDEN));
}
