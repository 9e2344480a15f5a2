//! Checks that bugs of the store that were found on a real server stay fixed.

use oncesink::store::Store;
use oncesink::{Class, Statements};
use sqlx::Executor;

use super::StoreFixture;

/// The store reads the warnings of a statement with IGNORE. On MySQL, only privileged accounts may raise the
/// number of warnings that the server keeps.
#[tokio::test]
async fn an_ordinary_account_may_run_a_statement_with_ignore() {
    let fixture = StoreFixture::with_rows("report_ignore", 1).await;
    let store = fixture.store();

    let mut tx = fixture.begin_and_advance(&store, Statements::Foreign).await;
    tx.sql().execute("INSERT IGNORE INTO items VALUES (1), (1), (2)").await.unwrap();
    store.guard(&mut tx).await.unwrap();
    store.commit(tx).await.map_err(|_| "commit").unwrap();
    assert_eq!(fixture.offset_and_row_count().await, (12, 2));
}

#[tokio::test]
async fn locked_or_expired_account_is_reported_with_the_fix() {
    let fixture = StoreFixture::empty("report_login").await;

    for (restriction, expected_text, fix) in
        [("ACCOUNT LOCK", "is locked", "ACCOUNT UNLOCK"), ("PASSWORD EXPIRE", "password", "IDENTIFIED BY")]
    {
        let (url, account) = fixture.schema.unprivileged_account().await;
        let database = fixture.schema.name();
        let sql = format!("GRANT ALL ON {database}.* TO {account}; ALTER USER {account} {restriction}");
        fixture.schema.execute_as_root(&sql).await;
        let failure = fixture.store_at(&url).connect().await.err().expect(restriction);
        assert_eq!(failure.class, Class::Fatal, "{failure}");
        assert!(
            failure.message.to_lowercase().contains(expected_text) && failure.message.contains(fix),
            "{failure}"
        );
    }
}
