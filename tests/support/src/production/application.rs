//! An application that writes to the same rows as the sink, on Postgres, MySQL or MariaDB.
//!
//! Each statement commits on its own and is never retried, so the report has every error that a user would see.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use sqlx::mysql::MySqlDatabaseError;
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::open;
use crate::SeededRandom;
use crate::database::Session;

/// The placeholder for a random key in the statements of an [`Application`].
pub const KEY: &str = "<<key>>";

/// The pause between two statements of a connection, which leaves CPU time for the sink.
const THINK_TIME: Duration = Duration::from_millis(5);

/// What an application has done.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ApplicationReport {
    /// The number of statements, including those that failed.
    pub statements: u64,
    /// The number of errors by their code. It is the error number on MySQL, such as `1213`, and the SQLSTATE on
    /// Postgres. A lost connection has the code `connection`, and is not replaced.
    pub errors: BTreeMap<String, u64>,
}

/// A running application. Dropping it closes its connections.
#[derive(Debug)]
pub struct Application {
    shared: Arc<Shared>,
    connections: JoinSet<()>,
}

#[derive(Debug)]
struct Shared {
    statements: Vec<String>,
    keys: RangeInclusive<u64>,
    report: watch::Sender<ApplicationReport>,
    is_stopping: AtomicBool,
}

impl Application {
    /// Returns statements of which nine in ten increment the column `counter` of a row, and one deletes a row.
    /// Only keys that are multiples of ten are deleted, so a test can predict all other rows.
    pub fn updates_and_deletes(table: &str, key: &str, counter: &str) -> Vec<String> {
        let mut statements =
            vec![format!("UPDATE {table} SET {counter} = {counter} + 1 WHERE {key} = {KEY}"); 9];
        statements.push(format!("DELETE FROM {table} WHERE {key} = {KEY} - {KEY} % 10"));
        statements
    }

    /// Opens the connections. Each of them keeps running a random one of the statements, in which [`KEY`] is
    /// replaced by a random one of the keys.
    pub async fn start(
        url: &str,
        connections: u64,
        statements: Vec<String>,
        keys: RangeInclusive<u64>,
    ) -> Self {
        let shared = Shared { statements, keys, report: watch::Sender::default(), is_stopping: false.into() };
        let mut application = Self { shared: Arc::new(shared), connections: JoinSet::new() };

        for seed in 0..connections {
            let session = open(url).await;
            application.connections.spawn(Arc::clone(&application.shared).work(session, seed));
        }
        application
    }

    /// Returns what the application has done so far.
    pub fn report(&self) -> ApplicationReport {
        self.shared.report.borrow().clone()
    }

    /// Waits for the running statements, closes the connections, and returns the final report.
    pub async fn stop(mut self) -> ApplicationReport {
        self.shared.is_stopping.store(true, Ordering::SeqCst);
        while let Some(ended) = self.connections.join_next().await {
            ended.expect("a connection of the application");
        }

        self.report()
    }
}

impl Shared {
    async fn work(self: Arc<Self>, mut session: Session, seed: u64) {
        let mut random = SeededRandom::new(seed);
        while !self.is_stopping.load(Ordering::SeqCst) {
            let key = random.within(*self.keys.start()..self.keys.end() + 1);
            let statement = &self.statements[random.index(self.statements.len())];
            let error = session.execute(&statement.replace(KEY, &key.to_string())).await.err();

            self.report.send_modify(|report| {
                report.statements += 1;
                if let Some(error) = &error {
                    *report.errors.entry(code(error)).or_default() += 1;
                }
            });
            if error.is_some_and(|error| error.as_database_error().is_none()) {
                return;
            }

            tokio::time::sleep(THINK_TIME).await;
        }
    }
}

fn code(error: &sqlx::Error) -> String {
    let Some(error) = error.as_database_error() else {
        return "connection".to_owned();
    };

    match error.try_downcast_ref::<MySqlDatabaseError>() {
        Some(error) => error.number().to_string(),
        None => error.code().unwrap_or_default().into_owned(),
    }
}
