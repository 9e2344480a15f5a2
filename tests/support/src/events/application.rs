//! An application with an outbox: its writers lock an aggregate, insert its next events, and now and then
//! roll back.
//!
//! The table `aggregates` defines the expected events, even after an unconfirmed COMMIT. The numbers of
//! events that were rolled back are reused.

use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinHandle;

use super::{AGGREGATES, Quota, value};
use crate::database::{Database, Session};

/// The aggregate that the writers never change, so that a test can.
pub const RESERVED_AGGREGATE: i64 = 0;
const WRITERS: i64 = 3;
/// The maximum number of events per transaction.
const MAX_EVENTS: i64 = 400;
const ROLLS_BACK_ONE_IN: i64 = 25;
const RECONNECT_DELAY: Duration = Duration::from_millis(300);

/// The running application.
pub struct Application {
    outboxes: &'static [&'static str],
    database: Database,
    writers: Vec<JoinHandle<()>>,
}

impl Application {
    /// Creates the application's tables and starts writing. Each event goes to every outbox, with the
    /// aggregate type `order`.
    pub async fn start(url: &str, outboxes: &'static [&'static str], quota: &Arc<Quota>) -> Self {
        let database = Database::connect(url).await;
        let rows = |count| (0..count).map(|n| format!("({n})")).collect::<Vec<_>>().join(", ");
        let tables = format!(
            "CREATE TABLE aggregates (id int PRIMARY KEY, version bigint NOT NULL DEFAULT 0); INSERT INTO aggregates (id) VALUES {};
             CREATE TABLE writers (id int PRIMARY KEY, turns bigint NOT NULL DEFAULT 0); INSERT INTO writers (id) VALUES {};
             CREATE TABLE steps (back int PRIMARY KEY); INSERT INTO steps VALUES {}",
            rows(AGGREGATES),
            rows(WRITERS),
            rows(MAX_EVENTS)
        );
        database.execute(&tables).await;

        let writer =
            |id| tokio::spawn(Writer { id, url: url.to_owned(), outboxes, quota: Arc::clone(quota) }.run());
        Self { outboxes, database, writers: (0..WRITERS).map(writer).collect() }
    }

    /// Returns statements that add `events` events to an aggregate, to run in the caller's transaction.
    pub fn change(&self, aggregate: i64, events: i64) -> String {
        change(self.outboxes, aggregate, events)
    }

    /// Returns the number of events of each aggregate.
    pub async fn versions(&self) -> Vec<i64> {
        self.database.integers("SELECT version FROM aggregates ORDER BY id").await
    }

    /// Waits until its quota is used up.
    pub async fn wait_until_finished(&mut self) {
        for writer in self.writers.drain(..) {
            writer.await.expect("a writer of the application");
        }
    }
}

fn change(outboxes: &[&str], aggregate: i64, events: i64) -> String {
    let payload = value(aggregate, "', version - back, '");
    let inserts = outboxes.iter().map(|outbox| {
        format!(
            "; INSERT INTO {outbox} (aggregate_type, aggregate_id, event_type, payload)
             SELECT 'order', '{aggregate}', 'changed', concat('{payload}') FROM aggregates, steps
             WHERE id = {aggregate} AND back < {events} ORDER BY back DESC"
        )
    });
    format!(
        "UPDATE aggregates SET version = version + {events} WHERE id = {aggregate}{}",
        inserts.collect::<String>()
    )
}

struct Writer {
    id: i64,
    url: String,
    outboxes: &'static [&'static str],
    quota: Arc<Quota>,
}

impl Writer {
    async fn run(self) {
        let mut last_error = String::new();
        // The database may be down.
        while let Err(error) = self.write().await {
            if self.id == 0 && last_error != error.to_string() {
                last_error = error.to_string();
                eprintln!("the application retries: {last_error}");
            }
            tokio::time::sleep(RECONNECT_DELAY).await;
        }
    }

    async fn write(&self) -> sqlx::Result<()> {
        let mut session = Session::open(&self.url).await?;
        while let Some((events, pause)) = self.quota.take(1 + random_below(MAX_EVENTS)) {
            if random_below(ROLLS_BACK_ONE_IN) == 0 {
                self.transaction(&mut session, events, pause, "ROLLBACK").await?;
            }
            self.transaction(&mut session, events, pause, "COMMIT").await?;
        }
        Ok(())
    }

    /// Does other work before the events and waits after them, so that neither transaction ids nor positions
    /// follow the commit order.
    async fn transaction(
        &self,
        session: &mut Session,
        events: i64,
        pause: Duration,
        end: &str,
    ) -> sqlx::Result<()> {
        let before = format!("BEGIN; UPDATE writers SET turns = turns + 1 WHERE id = {}", self.id);
        for statements in
            [before, change(self.outboxes, RESERVED_AGGREGATE + 1 + random_below(AGGREGATES - 1), events)]
        {
            session.execute(&statements).await?;
            tokio::time::sleep(pause * random_below(100) as u32 / 100).await;
        }
        session.execute(end).await
    }
}

fn random_below(bound: i64) -> i64 {
    (RandomState::new().hash_one(()) % bound as u64) as i64
}
