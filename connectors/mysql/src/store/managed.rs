//! The lock and the rights for tables that a sink makes and extends.

use async_trait::async_trait;
use oncesink_engine::tables::Alteration;
use oncesink_engine::{Class, Failure};
use oncesink_sql::offsets::managed::Alters;
use oncesink_sql::offsets::table_id;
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

    /// InnoDB's own table id requires the PROCESS privilege, so the creation time takes its place.
    async fn table_id(&mut self, table: &str) -> Result<Option<String>, Failure> {
        let Some((schema, name)) = table.split_once('.') else { return Ok(None) };
        let filter = format!("TABLE_SCHEMA = {} AND TABLE_NAME = {}", literal(schema), literal(name));
        let query = format!(
            "SELECT CAST(CAST(UNIX_TIMESTAMP(CREATE_TIME) AS SIGNED) AS CHAR),
                    (SELECT CAST(GROUP_CONCAT(COLUMN_NAME ORDER BY ORDINAL_POSITION) AS CHAR)
                     FROM information_schema.COLUMNS WHERE {filter})
             FROM information_schema.TABLES WHERE {filter}"
        );
        let Some(row) = self.sql().fetch_optional(&*query).await? else { return Ok(None) };
        let created: Option<String> = row.try_get_unchecked(0)?;
        let columns: Option<String> = row.try_get_unchecked(1)?;
        Ok(created.map(|created| table_id(&created, &columns.unwrap_or_default())))
    }
}
