//! Regression tests for bugs of the store that were found on a real server.

use oncesink::store::Store;
use oncesink::{Class, Failure, Statements};
use sqlx::Executor;

use super::StoreFixture;

/// MySQL lets few accounts ask for more warnings than it keeps by itself.
#[tokio::test]
async fn an_ordinary_account_may_run_a_statement_with_ignore() {
    let fixture = StoreFixture::with_rows("report_ignore", 1).await;
    let store = fixture.store();
    let mut tx = fixture.begun(&store, Statements::Foreign).await;
    tx.sql().execute("INSERT IGNORE INTO items VALUES (1), (1), (2)").await.unwrap();
    store.guard(&mut tx).await.unwrap();
    store.commit(tx).await.map_err(|_| "commit").unwrap();
    assert_eq!(fixture.target().await, (12, 2));
}

/// MySQL refuses them inside XA; by ordinary means nobody can change that for a session, so that trying again mends nothing.
#[tokio::test]
async fn a_temporary_table_that_mysql_refuses_ends_the_sink_with_the_remedy() {
    let fixture = StoreFixture::with_rows("guard_temporary", 1).await;
    if fixture.is_mariadb().await {
        return;
    }
    fixture.schema.execute("CREATE PROCEDURE makes() CREATE TEMPORARY TABLE passing (n int)").await;
    let store = fixture.store();
    for sql in ["CREATE TEMPORARY TABLE brief (n int)", "CALL makes()"] {
        let mut tx = fixture.begun(&store, Statements::Foreign).await;
        let failure = Failure::from(tx.sql().execute(sql).await.expect_err(sql));
        assert_eq!(failure.class, Class::Fatal, "{failure}");
        assert!(failure.message.contains("Use a permanent table"), "{failure}");
        drop(store.rollback(tx).await);
    }
}

#[tokio::test]
async fn an_account_that_may_not_come_in_is_told_why_and_what_lets_it_in() {
    let fixture = StoreFixture::empty("report_login").await;
    for (bars, says, mends) in
        [("ACCOUNT LOCK", "is locked", "ACCOUNT UNLOCK"), ("PASSWORD EXPIRE", "password", "IDENTIFIED BY")]
    {
        let (url, account) = fixture.schema.unprivileged_account().await;
        let database = fixture.schema.name();
        let sql = format!("GRANT ALL ON {database}.* TO {account}; ALTER USER {account} {bars}");
        fixture.schema.execute_as_root(&sql).await;
        let failure = fixture.store_at(&url).connect().await.err().expect(bars);
        assert_eq!(failure.class, Class::Fatal, "{failure}");
        assert!(
            failure.message.to_lowercase().contains(says) && failure.message.contains(mends),
            "{failure}"
        );
    }
}
