//! [`OwnTables`], the trait object through which the shared statements reach a store. They are thus compiled
//! once, and not for each database.

use std::any::Any;
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::Failure;
use oncesink_engine::store::operator_rules::StatusRow;

use super::{Dialect, SqlStore, SqlTransaction, Summaries};

/// The methods of [`SqlStore`] that concern only oncesink's own tables. That trait describes them.
#[async_trait]
#[allow(missing_docs)]
pub trait OwnTables: Sync {
    fn dialect(&self) -> &'static Dialect;
    fn group(&self) -> &str;
    fn who(&self) -> &str;
    fn summaries(&self) -> &Summaries;
    fn is_replica(&self) -> bool;
    fn complete_status(&self, row: StatusRow) -> StatusRow;
    async fn begin_read(&self) -> Result<Box<dyn SqlTransaction>, Failure>;
    async fn begin_write(&self) -> Result<Box<dyn SqlTransaction>, Failure>;
    async fn begin_with_lock_timeout(&self, lock: Duration) -> Result<Box<dyn SqlTransaction>, Failure>;
    async fn begin_migration(&self, lock: Duration) -> Result<Box<dyn SqlTransaction>, Failure>;
    async fn finish(&self, transaction: Box<dyn SqlTransaction>) -> Result<(), Failure>;
}

#[async_trait]
impl<S: SqlStore> OwnTables for S {
    fn dialect(&self) -> &'static Dialect {
        S::DIALECT
    }

    fn group(&self) -> &str {
        SqlStore::group(self)
    }

    fn who(&self) -> &str {
        SqlStore::who(self)
    }

    fn summaries(&self) -> &Summaries {
        SqlStore::summaries(self)
    }

    fn is_replica(&self) -> bool {
        SqlStore::is_replica(self)
    }

    fn complete_status(&self, row: StatusRow) -> StatusRow {
        SqlStore::complete_status(self, row)
    }

    async fn begin_read(&self) -> Result<Box<dyn SqlTransaction>, Failure> {
        Ok(Box::new(SqlStore::begin_read(self).await?))
    }

    async fn begin_write(&self) -> Result<Box<dyn SqlTransaction>, Failure> {
        Ok(Box::new(SqlStore::begin_write(self).await?))
    }

    async fn begin_with_lock_timeout(&self, lock: Duration) -> Result<Box<dyn SqlTransaction>, Failure> {
        Ok(Box::new(SqlStore::begin_with_lock_timeout(self, lock).await?))
    }

    async fn begin_migration(&self, lock: Duration) -> Result<Box<dyn SqlTransaction>, Failure> {
        Ok(Box::new(SqlStore::begin_migration(self, lock).await?))
    }

    async fn finish(&self, transaction: Box<dyn SqlTransaction>) -> Result<(), Failure> {
        let Ok(transaction) = (transaction as Box<dyn Any + Send>).downcast() else {
            return Err(Failure::fatal(
                "a store received a transaction that another kind of store has begun",
            ));
        };
        SqlStore::finish(self, *transaction).await
    }
}
