//! Handlers on MySQL and MariaDB. Their connection records every error, so they cannot hide a conflict.

use sqlx::mysql::MySqlDatabaseError;

use super::*;
use crate::mysql::{Mysql, SqlExecutor, Tx};

#[async_trait]
impl HandlerDatabase for Mysql {
    type Connection = SqlExecutor;

    fn connection(tx: &mut Tx) -> &mut Self::Connection {
        tx.sql()
    }

    async fn statement_error(tx: &mut Tx) -> Option<Failure> {
        tx.sql().unrecovered_error().await
    }

    async fn check_transaction(tx: &mut Tx) -> Result<(), Failure> {
        tx.check_statements().await
    }
}

pub(super) fn is_invalid_statement(error: &(dyn DatabaseError + 'static)) -> bool {
    let Some(error) = error.try_downcast_ref::<MySqlDatabaseError>() else { return false };
    match error.number() {
        // The syntax is wrong, or the parameters are missing.
        1064 | 1149 | 1835 => true,
        // Some parameters are missing. A function reports an invalid argument with the same number.
        1210 => error.message().to_ascii_lowercase().contains("stmt_execute"),
        // The server does not support the statement, or does not allow it in this transaction.
        1193 | 1231 | 1235 | 1238 | 1295 | 1399 | 4091 => true,
        _ => false,
    }
}
