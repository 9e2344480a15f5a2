//! The lock and the rights for tables that a sink makes and extends.

use async_trait::async_trait;
use oncesink_engine::tables::Alteration;
use oncesink_engine::{Class, Failure};
use oncesink_sql::offsets::managed::Alters;
use sqlx::{Executor, Row};

use super::classify;
use super::names::literal;
use super::own_transaction::OwnTransaction;
use super::tables::DIALECT;

#[async_trait]
impl Alters for OwnTransaction {
    /// Where the server knows no such locks, the second of two equal statements fails, which is as good.
    async fn lock_name(&mut self, table: &str) -> Result<(), Failure> {
        let lock = format!(
            "SELECT GET_LOCK(CONCAT('oncesink_table/', CRC32({})), @@lock_wait_timeout)",
            literal(table)
        );
        match self.sql().fetch_one(&*lock).await {
            Ok(row) if row.try_get_unchecked::<Option<i64>, _>(0)? == Some(1) => Ok(()),
            Ok(_) => Err(Failure::new(Class::SickObject, "another process is still altering it")),
            Err(error) if classify::number(&error).is_none() => Err(error.into()),
            Err(_) => Ok(()),
        }
    }

    /// The server looks at the rights for a CREATE TABLE when it prepares one; at those for an ALTER TABLE only when it runs.
    async fn forbids(&mut self, alteration: &Alteration) -> Result<Option<String>, Failure> {
        match self.sql().prepare(&alteration.sql).await.map_err(Failure::from) {
            Err(failure) if (DIALECT.may_not_create)(&failure) => Ok(Some(failure.message)),
            prepared => prepared.map(|_| None),
        }
    }
}
