//! Neither the store nor a connector leaves state in the single shared session of a transaction pooler.

use oncesink::postgres::{Postgres, PostgresConfig};
use oncesink::store::{Claim, Settled, Store};
use oncesink::{Class, Statements};
use oncesink_test_support::Servers;
use oncesink_test_support::postgres::Pooler;
use sqlx::{AssertSqlSafe, Connection, Executor, PgConnection, Row};
use uuid::Uuid;

use super::{DEADLINE, StoreFixture, step, wanted};

/// Starts a pooler with this many server sessions, and returns a store that connects through it.
async fn pooled_store(fixture: &StoreFixture, sessions: u32) -> (Postgres, Pooler) {
    let pooler = Pooler::start(Servers::shared().await.postgres(), sessions).await;
    let mut config = PostgresConfig::new(pooler.url(fixture.schema.url()));
    config.pooler = true;
    (Postgres::new(config, &fixture.group).unwrap(), pooler)
}

#[tokio::test(flavor = "multi_thread")]
async fn prepared_statements_are_deallocated_before_the_session_is_shared() {
    let fixture = StoreFixture::with_rows("pooled_left", 1).await;
    let (store, _pooler) = pooled_store(&fixture, 1).await;
    let mut fence = fixture.claim(&store, 0).await.fence;

    for (round, commits) in [true, false, true].into_iter().enumerate() {
        let mut tx = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
        assert!(tx.is_pooled());

        let from = fixture.offset(0).await;
        store.advance(&mut tx, &[step(0, fence, from, from + 1)]).await.unwrap();

        // By default, the driver prepares this as a named statement.
        sqlx::query("INSERT INTO rows VALUES ($1)").bind(round as i64).execute(tx.sql()).await.unwrap();
        let session = if commits {
            store.guard(&mut tx).await.unwrap();
            store.commit(tx).await.map_err(|_| "commit").unwrap()
        } else {
            store.rollback(tx).await.unwrap()
        };
        let mut next = store.begin(session, Statements::Foreign).await.unwrap();
        let prepared_count = "SELECT count(*) FROM pg_prepared_statements";
        assert_eq!(next.sql().fetch_one(prepared_count).await.unwrap().get::<i64, _>(0), 0, "round {round}");

        // The same statement must work again, although the server session may be a different one.
        sqlx::query("INSERT INTO rows VALUES ($1)").bind(-1_i64).execute(next.sql()).await.unwrap();
        store.rollback(next).await.unwrap();
        fence = fixture.claim(&store, 0).await.fence;
    }

    assert_eq!(fixture.schema.count("rows").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn old_transaction_is_terminated_through_the_pooler() {
    let fixture = StoreFixture::with_rows("pooled_frozen", 1).await;
    let (store, _pooler) = pooled_store(&fixture, 4).await;
    let fence = fixture.claim(&store, 0).await.fence;
    let steps = [step(0, fence, 10, 12)];

    // An open transaction can be terminated by its session ID.
    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
    store.advance(&mut tx, &steps).await.unwrap();
    assert!(store.end_session(Postgres::tx_session_id(&tx)).await.unwrap());
    assert!(!store.guard(&mut tx).await.unwrap_err().session_alive);
    drop(tx);

    // A frozen transaction is terminated by settling.
    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
    store.advance(&mut tx, &steps).await.unwrap();
    let token = Uuid::new_v4();
    let settle = || async { store.settle(&steps, token).await.ok() };
    let outcomes = oncesink_test_support::eventually(DEADLINE, settle).await;
    assert!(matches!(outcomes[0], Settled::Mine { offset: 10, .. }), "{outcomes:?}");
    assert_eq!(store.sessions_ended(), 2);
}

/// Starts a pooler that accepts the driver's startup parameters, and returns its URL.
async fn tolerant_pooler(fixture: &StoreFixture, sessions: u32) -> (String, Pooler) {
    let settings = "ignore_startup_parameters = extra_float_digits, options";
    let pooler = Pooler::start_with(Servers::shared().await.postgres(), sessions, settings, &[]).await;
    (pooler.url(fixture.schema.url()), pooler)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connector_runs_its_own_statement_when_another_client_has_used_the_same_name() {
    let fixture = StoreFixture::with_rows("pooled_names", 1).await;
    let (url, _pooler) = tolerant_pooler(&fixture, 1).await;
    let store = fixture.store_at(&url);
    let mut other = PgConnection::connect(&url).await.unwrap();

    let mut session = store.connect().await.unwrap();
    for n in 1..=3_i64 {
        other.execute("DEALLOCATE ALL").await.unwrap();
        for name in 1..=3 {
            other
                .execute(AssertSqlSafe(format!("PREPARE sqlx_s_{name} (bigint) AS SELECT $1")))
                .await
                .unwrap();
        }
        let mut tx = store.begin(session, Statements::Foreign).await.unwrap();
        sqlx::query("INSERT INTO rows VALUES ($1)").bind(n).execute(tx.sql()).await.unwrap();
        session = store.commit(tx).await.unwrap();
    }

    assert_eq!(fixture.schema.column::<i64>("SELECT n FROM rows ORDER BY n").await, [1, 2, 3]);
}

/// A proxy could forward the startup message, and only later let another client use the session.
#[tokio::test(flavor = "multi_thread")]
async fn a_direct_session_whose_statements_were_replaced_is_not_used_again() {
    let fixture = StoreFixture::with_rows("pooled_late", 1).await;
    let store = fixture.store();

    let insert = |n: i64| sqlx::query("INSERT INTO rows VALUES ($1)").bind(n);
    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
    assert!(!tx.is_pooled());

    insert(1).execute(tx.sql()).await.unwrap();
    tx.sql().execute("DEALLOCATE ALL; PREPARE sqlx_s_1 (bigint) AS SELECT $1").await.unwrap();
    let session = store.commit(tx).await.unwrap();
    let idle = store.connect().await.unwrap();

    let failure = store.begin(session, Statements::Foreign).await.err().unwrap();
    assert_eq!((failure.class, failure.session_alive), (Class::Transient, false), "{failure}");
    assert!(!store.end_session(idle.id()).await.unwrap(), "its backend may be serving another client");
    assert!(store.rested(idle).await.is_none());

    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
    assert!(tx.is_pooled());

    insert(2).execute(tx.sql()).await.unwrap();
    store.commit(tx).await.unwrap();
    assert_eq!(fixture.schema.count("rows").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn another_client_that_has_inherited_our_application_name_is_not_terminated() {
    let fixture = StoreFixture::with_rows("pooled_inherited", 1).await;
    let (url, _pooler) = tolerant_pooler(&fixture, 4).await;
    let store = fixture.impatient_store_at(&url);

    let idle = store.connect().await.unwrap();
    let mut other = PgConnection::connect(&url).await.unwrap();
    let group = &fixture.group;
    let schema = fixture.schema.name();
    let lock = format!(
        "BEGIN; SET application_name = 'oncesink {group}'; SELECT FROM {schema}.kafka_offsets FOR UPDATE"
    );
    other.execute(AssertSqlSafe(lock)).await.unwrap();
    assert!(!store.end_session(idle.id()).await.unwrap());

    // During the second claim, the transaction is old enough to count as frozen.
    for _ in 0..2 {
        let claim = store.claim_waiting(&fixture.identity("next"), &wanted("t", 0), true).await.unwrap();
        assert_eq!(claim, Claim::Busy);
    }

    other.execute("COMMIT").await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn synchronous_commit_is_raised_but_never_lowered() {
    let fixture = StoreFixture::empty("pooled_commit").await;

    let (pooled, _pooler) = tolerant_pooler(&fixture, 2).await;

    for url in [fixture.schema.url(), &pooled] {
        for (given, expected) in [("remote_apply", "remote_apply"), ("remote_write", "on"), ("off", "on")] {
            let store = fixture.store_at(&format!("{url}&options[synchronous_commit]={given}"));
            let mut tx = store.begin(store.connect().await.unwrap(), Statements::Known).await.unwrap();
            assert_eq!(
                tx.sql().fetch_one("SHOW synchronous_commit").await.unwrap().get::<&str, _>(0),
                expected
            );
        }
    }
}
