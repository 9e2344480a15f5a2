//! The store of a consumer that uses the application's driver. A writer's transactions run on the
//! application's pool, and every other call goes to the database's own store.

use std::sync::{Arc, Once};
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::config::{Environment, OptionalFeature, SinkSection};
use oncesink_engine::entries::TargetCheck;
use oncesink_engine::inbox::EventIdEntry;
use oncesink_engine::internal::custom_sink::TransactionProbe;
use oncesink_engine::internal::store::StoreCheckWithCause;
use oncesink_engine::internal::store::apply_settings;
use oncesink_engine::internal::store::events::TableAccess;
use oncesink_engine::store::operator_rules::{CommandError, OffsetMeaning};
use oncesink_engine::store::{
    Claim, DeadLetterLimit, EventRow, Fence, Identity, Settled, Starts, Step, Store, Wanted,
};
use oncesink_engine::{
    Class, CommitFailure, DeadLetter, Failure, Isolation, OperableStore, SinkError, SinkSettings, Statements,
    TopicPartition, Uuid,
};
use oncesink_sql::internal::driver::{DriverSession, ScriptConnection};
use oncesink_sql::internal::offsets::inbox::InboxSql;
use oncesink_sql::internal::offsets::{QueryParameter, ResultRow, SqlStore};

use super::connection::PoolConnection;
use super::{Driver, DriverDatabase, classify};
use crate::handler::HandlerDatabase;

type Session<D> = <<D as Driver>::Database as DriverDatabase>::DriverSession;

/// The store of a [`Consumer`](crate::handler::Consumer) whose handlers use the driver `D`.
pub struct DriverStore<D: Driver> {
    database: Arc<D::Database>,
    driver: Arc<D>,
    warned: Once,
}

/// An open transaction on a connection of the application's pool. Dropping it closes the connection.
pub struct DriverTx<D: Driver> {
    db: PoolConnection<D>,
    session: Session<D>,
}

impl<D: Driver> DriverStore<D> {
    pub(crate) fn new(database: D::Database, driver: Arc<D>) -> Self {
        classify::register::<D>();
        Self { database: Arc::new(database), driver, warned: Once::new() }
    }

    async fn begin_at(&self, mut session: Session<D>, isolation: Isolation) -> Result<DriverTx<D>, Failure> {
        let mut db = PoolConnection::begin(&self.driver).await?;
        session.begin(&mut db, isolation).await?;
        Ok(DriverTx { db, session })
    }

    async fn preflight_with_cause(&self) -> Result<StoreCheckWithCause, Failure> {
        self.database.preflight_with_cause().await
    }

    async fn apply(&self, adopt: Option<OffsetMeaning>) -> Result<Vec<String>, CommandError> {
        self.database.migrate(adopt).await
    }
}

oncesink_sql::with_shared_methods! {
    impl<D: Driver> Store for DriverStore<D> {
        type Session = Session<D>;
        type SessionId = <D::Database as Store>::SessionId;
        type Tx = DriverTx<D>;

        /// A session has no connection between its transactions. The pool is checked for each new one,
        /// because it may lead to another server after a failure.
        async fn connect(&self) -> Result<Session<D>, Failure> {
            let mut session = Arc::clone(&self.database).driver_session().await?;
            let mut db = PoolConnection::begin(&self.driver).await?;
            let warnings = session.check(&mut db).await?;
            db.release();

            self.warned.call_once(|| warnings.iter().for_each(|warning| tracing::warn!("{warning}")));
            Ok(session)
        }

        fn session_id(session: &Session<D>) -> Self::SessionId {
            session.id()
        }

        fn tx_session_id(tx: &DriverTx<D>) -> Self::SessionId {
            tx.session.id()
        }

        fn probe(tx: &mut DriverTx<D>) -> Option<&mut dyn TransactionProbe> {
            Some(tx)
        }

        async fn begin(&self, session: Session<D>, _: Statements) -> Result<DriverTx<D>, Failure> {
            self.begin_at(session, Isolation::ReadCommitted).await
        }

        async fn begin_serializable(&self, session: Session<D>) -> Result<DriverTx<D>, Failure> {
            self.begin_at(session, Isolation::Serializable).await
        }

        async fn advance(&self, tx: &mut DriverTx<D>, steps: &[Step]) -> Result<Vec<bool>, Failure> {
            tx.session.advance(&mut tx.db, steps).await
        }

        async fn dead_letters(&self, tx: &mut DriverTx<D>, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
            tx.session.dead_letters(&mut tx.db, letters).await
        }

        fn letter_room(&self, tx: &DriverTx<D>) -> Option<DeadLetterLimit> {
            Some(tx.session.letter_room())
        }

        async fn guard(&self, tx: &mut DriverTx<D>) -> Result<(), Failure> {
            tx.session.guard(&mut tx.db).await
        }

        async fn commit(&self, mut tx: DriverTx<D>) -> Result<Session<D>, CommitFailure> {
            match tx.session.commit(&mut tx.db).await {
                Ok(()) => {
                    tx.db.release();
                    Ok(tx.session)
                }
                // A conflict must not cost the application a connection.
                Err(conflict @ CommitFailure::RolledBack(_)) => {
                    self.rollback(tx).await;
                    Err(conflict)
                }
                Err(in_doubt) => Err(in_doubt),
            }
        }

        async fn rollback(&self, mut tx: DriverTx<D>) -> Option<Session<D>> {
            tx.session.rollback(&mut tx.db).await.ok()?;
            tx.db.release();
            Some(tx.session)
        }

        async fn verify(&self) -> Result<String, Failure> {
            self.database.verify().await
        }

        async fn end_session(&self, id: Self::SessionId) -> Result<bool, Failure> {
            self.database.end_session(id).await
        }

        async fn register(&self, identity: &Identity, starts: &Starts) -> Result<(), Failure> {
            self.database.register(identity, starts).await
        }

        async fn claim(&self, identity: &Identity, wanted: &[Wanted]) -> Result<Vec<Claim>, Failure> {
            self.database.claim(identity, wanted).await
        }

        async fn claim_waiting(
            &self,
            identity: &Identity,
            wanted: &Wanted,
            end_frozen: bool,
        ) -> Result<Claim, Failure> {
            self.database.claim_waiting(identity, wanted, end_frozen).await
        }

        fn is_conflict(&self, failure: &Failure) -> bool {
            self.database.is_conflict(failure)
        }

        async fn locked(&self, steps: &[Step]) -> Result<Vec<TopicPartition>, Failure> {
            self.database.locked(steps).await
        }

        async fn settle(&self, steps: &[Step], token: Uuid) -> Result<Vec<Settled>, Failure> {
            self.database.settle(steps, token).await
        }

        async fn record(&self, event: &EventRow) -> Result<(), Failure> {
            self.database.record(event).await
        }

        async fn note_state(
            &self,
            place: &TopicPartition,
            fence: Fence,
            state: &'static str,
            reason: Option<&str>,
            leader_epoch: Option<i32>,
        ) -> Result<(), Failure> {
            self.database.note_state(place, fence, state, reason, leader_epoch).await
        }
    }
}

oncesink_sql::with_shared_methods! {
    impl<D: Driver> BuiltInStore for DriverStore<D> {
        fn apply_settings(&self, settings: &SinkSettings) -> Result<(), Failure> {
            apply_settings(&*self.database, settings)
        }
    }
}

oncesink_sql::with_shared_methods! {
    impl<D: Driver> OperableStore for DriverStore<D> {
        const SCHEMES: &'static [&'static str] = D::Database::SCHEMES;
        const EXAMPLE: &'static str = D::Database::EXAMPLE;

        fn check_url(url: &str) -> Result<(), String> {
            D::Database::check_url(url)
        }

        fn refuses(choice: OptionalFeature) -> Option<&'static str> {
            D::Database::refuses(choice)
        }

        fn left_open(url: &str, environment: &Environment) -> Option<String> {
            D::Database::left_open(url, environment)
        }

        fn of(_: &SinkSection, _: &str, _: &str) -> Result<Self, Failure> {
            Err(Failure::configuration("this consumer needs a driver. Create it with Consumer::with_driver"))
        }

        async fn advice(&self) -> Result<TargetCheck, Failure> {
            self.database.advice().await
        }

        async fn check_dead_letters(&self, targets: &[TableAccess]) -> Result<TargetCheck, Failure> {
            self.database.check_dead_letters(targets).await
        }

        async fn migration_text(&self) -> Result<String, CommandError> {
            self.database.migration_text().await
        }
    }
}

#[async_trait]
impl<D: Driver> SqlStore for DriverStore<D> {
    type Transaction = <D::Database as SqlStore>::Transaction;

    const DIALECT: &'static oncesink_sql::internal::offsets::Dialect = <D::Database as SqlStore>::DIALECT;
    const INBOX: InboxSql = D::Database::INBOX;
    const COMMITS_DDL: bool = D::Database::COMMITS_DDL;

    async fn execute(tx: &mut DriverTx<D>, sql: &str, values: &[QueryParameter<'_>]) -> Result<u64, Failure> {
        tx.session.execute(&mut tx.db, sql, values).await
    }

    async fn fetch(
        tx: &mut DriverTx<D>,
        query: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<Vec<ResultRow>, Failure> {
        tx.session.fetch(&mut tx.db, query, values).await
    }

    async fn prepare_stop(
        &self,
        tx: &mut DriverTx<D>,
        place: &TopicPartition,
        reason: &str,
    ) -> Result<bool, Failure> {
        tx.session.prepare_stop(&mut tx.db, place, reason).await
    }

    async fn run_ddl(tx: &mut DriverTx<D>, script: &str) -> Result<(), String> {
        tx.db.execute(script).await.map_err(|failure| failure.to_string())
    }

    async fn insert_event_ids(
        &self,
        tx: &mut DriverTx<D>,
        rows: &[(&EventIdEntry, &str)],
    ) -> Result<u64, Failure> {
        tx.session.insert_event_ids(&mut tx.db, rows).await
    }

    fn group(&self) -> &str {
        self.database.group()
    }

    fn summaries(&self) -> &oncesink_sql::internal::offsets::Summaries {
        self.database.summaries()
    }

    fn who(&self) -> &str {
        self.database.who()
    }

    async fn begin_read(&self) -> Result<Self::Transaction, Failure> {
        self.database.begin_read().await
    }

    async fn begin_write(&self) -> Result<Self::Transaction, Failure> {
        self.database.begin_write().await
    }

    async fn begin_with_lock_timeout(&self, lock: Duration) -> Result<Self::Transaction, Failure> {
        self.database.begin_with_lock_timeout(lock).await
    }

    async fn finish(&self, transaction: Self::Transaction) -> Result<(), Failure> {
        self.database.finish(transaction).await
    }

    async fn inbox_problem(transaction: &mut Self::Transaction) -> Result<Option<String>, Failure> {
        D::Database::inbox_problem(transaction).await
    }

    async fn inbox_migration_text(&self) -> Result<String, Failure> {
        self.database.inbox_migration_text().await
    }
}

#[async_trait]
impl<D: Driver> HandlerDatabase for DriverStore<D> {
    type Connection = D::Transaction;

    fn connection(tx: &mut DriverTx<D>) -> &mut D::Transaction {
        tx.db.transaction()
    }

    async fn shorten_lock_waits(tx: &mut DriverTx<D>) -> Result<(), Failure> {
        tx.session.shorten_lock_waits(&mut tx.db).await
    }

    async fn restart_without_conflicts(tx: &mut DriverTx<D>, patience: Duration) -> Result<bool, Failure> {
        tx.session.restart_without_conflicts(&mut tx.db, patience).await
    }

    fn outbox(tx: &DriverTx<D>) -> Option<Arc<str>> {
        tx.session.outbox()
    }
}

#[async_trait]
impl<D: Driver> TransactionProbe for DriverTx<D> {
    async fn check_after_call(&mut self, error: Option<&SinkError>, took: Duration) -> Result<(), Failure> {
        self.session.check_after_call(&mut self.db, error, took).await
    }

    async fn is_disconnected(&mut self) -> bool {
        let answer = self.db.execute("SELECT 1").await;
        answer.is_err_and(|failure| failure.class != Class::Fatal && !failure.session_alive)
    }
}
