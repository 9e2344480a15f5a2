//! Handlers on Postgres. They get the driver's own connection, so only the errors that they return are seen.

use sqlx::Executor;
use sqlx::postgres::{PgDatabaseError, PgSeverity};

use super::*;
use crate::postgres::{Postgres, Tx};

#[async_trait]
impl HandlerDatabase for Postgres {
    type Connection = sqlx::PgConnection;

    fn connection(tx: &mut Tx) -> &mut Self::Connection {
        tx.sql()
    }

    async fn shorten_lock_waits(tx: &mut Tx) -> Result<(), Failure> {
        tx.shorten_lock_waits().await
    }

    async fn check_transaction(tx: &mut Tx) -> Result<(), Failure> {
        tx.sql().execute("SELECT 1").await?;
        Ok(())
    }

    async fn restart_without_conflicts(tx: &mut Tx, patience: Duration) -> Result<bool, Failure> {
        tx.restart_without_conflicts(patience).await?;
        Ok(true)
    }
}

pub(super) fn is_invalid_statement(error: &(dyn DatabaseError + 'static)) -> bool {
    let Some(error) = error.try_downcast_ref::<PgDatabaseError>() else { return false };
    match error.code() {
        // The number of parameters is wrong. A pooler uses this state for its outages, but names no routine.
        "08P01" => error.severity() == PgSeverity::Error && error.routine().is_some(),
        // A function such as `to_tsquery` reports a syntax error in its argument without a position.
        "42601" => error.position().is_some() && error.r#where().is_none(),
        // A parameter or a savepoint does not exist, or a parameter has no type.
        "42P02" | "3B001" | "42P18" => true,
        _ => false,
    }
}
