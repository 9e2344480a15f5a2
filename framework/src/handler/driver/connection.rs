//! Borrows a connection from the application's pool for one transaction.
//!
//! Invariant: a connection returns to the pool only through [`PoolConnection::release`]. Dropping it closes
//! it. The driver's `begin` and `release` run as tasks, because a driver that is cancelled in one of them may
//! leave an open transaction in its pool.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::{Class, Failure};
use oncesink_sql::internal::driver::{DriverConnection, ScriptConnection};
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::classify::of_own_call;
use super::{BoxError, Driver};

/// How long a writer waits for the pool before it reports that, and tries again.
const POOL_WAIT: Duration = Duration::from_secs(5);
/// How long the driver's `begin` or `release` may run.
const TASK_MAX: Duration = Duration::from_secs(60);

pub(super) struct PoolConnection<D: Driver> {
    /// The mutex is never locked. It makes this type `Sync`, which a driver's transaction need not be.
    tx: Mutex<Option<D::Transaction>>,
    /// Whether the server has refused a write. After a failover, a new connection may find the primary.
    is_read_only: bool,
}

impl<D: Driver> PoolConnection<D> {
    pub(super) async fn begin(driver: &Arc<D>) -> Result<Self, Failure> {
        let driver = Arc::clone(driver);
        let (sender, receiver) = oneshot::channel();
        tokio::spawn(timeout(TASK_MAX, async move {
            let begun = driver.begin().await.map(|tx| Self { tx: Mutex::new(Some(tx)), is_read_only: false });
            if let Err(Ok(unwanted)) = sender.send(begun) {
                unwanted.release();
            }
        }));

        let failure = match timeout(POOL_WAIT, receiver).await {
            Ok(Ok(Ok(connection))) => return Ok(connection),
            Ok(Ok(Err(error))) => match error.downcast::<Failure>() {
                Ok(refusal) => return Err(*refusal),
                Err(error) => of_own_call::<D>(&error),
            },
            Ok(Err(_)) => Failure::new(Class::Transient, "Driver::begin panicked"),
            Err(_) => Failure::new(
                Class::Transient,
                format!(
                    "no connection within {} s. If the pool is exhausted, give it one more connection for each \
                     writer",
                    POOL_WAIT.as_secs()
                ),
            ),
        };
        Err(failure.context("the application's pool").with_class(Class::Transient))
    }

    pub(super) fn transaction(&mut self) -> &mut D::Transaction {
        self.slot().as_mut().unwrap_or_else(|| unreachable!("only the end of a connection takes it"))
    }

    /// Returns the connection to its pool, in the background. Our transaction must have ended.
    pub(super) fn release(mut self) {
        if self.is_read_only {
            return;
        }
        let Some(tx) = self.slot().take() else { return };

        tokio::spawn(timeout(TASK_MAX, async {
            if let Err(error) = D::release(tx).await {
                tracing::debug!(%error, "cannot return a connection to the application's pool");
            }
        }));
    }

    fn slot(&mut self) -> &mut Option<D::Transaction> {
        self.tx.get_mut().unwrap_or_else(PoisonError::into_inner)
    }

    fn classify(&mut self, error: &BoxError) -> Failure {
        let failure = of_own_call::<D>(error);
        self.is_read_only |= failure.class == Class::WrongServer;
        failure
    }
}

#[async_trait]
impl<D: Driver> ScriptConnection for PoolConnection<D> {
    async fn execute(&mut self, script: &str) -> Result<(), Failure> {
        D::execute(self.transaction(), script).await.map_err(|error| self.classify(&error))
    }

    fn is_open(&mut self) -> bool {
        D::is_open(self.transaction())
    }
}

#[async_trait]
impl<D: Driver> DriverConnection for PoolConnection<D> {
    async fn query(&mut self, statement: &str, parameters: &[Option<&str>]) -> Result<Vec<String>, Failure> {
        D::query(self.transaction(), statement, parameters).await.map_err(|error| self.classify(&error))
    }
}

impl<D: Driver> Drop for PoolConnection<D> {
    fn drop(&mut self) {
        if let Some(tx) = self.slot().take() {
            D::discard(tx);
        }
    }
}
