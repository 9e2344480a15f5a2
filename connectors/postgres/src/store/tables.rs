//! The Postgres dialect and transactions for the shared statements in [`oncesink_sql::offsets`].

use std::fmt::Write;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::Failure;
use oncesink_sql::bookkeeping::Migrations;
use oncesink_sql::offsets::{
    self, Dialect, OwnTableNames, QueryParameter, ResultRow, ResultValue, SinkTransactionSql, SqlStore,
    SqlTransaction,
};
use sqlx::postgres::{PgArguments, PgRow};
use sqlx::query::Query;
use sqlx::{Column, Executor, Row as _, TypeInfo};
use uuid::Uuid;

use super::control_transaction::ControlTransaction;
use super::names::{self, quote};
use super::tx::Tx;
use super::{Postgres, check, unnamed, url};

pub(super) const DIALECT: Dialect = Dialect {
    quote,
    text: |text| format!("'{}'", text.replace('\'', "''")),
    fits: names::fits,
    one_schema: false,
    form: "schema.table",
    now: "CURRENT_TIMESTAMP",
    lock: "FOR UPDATE",
    on_conflict_keep: |_| "ON CONFLICT DO NOTHING".to_owned(),
    milliseconds: |column| format!("(EXTRACT(EPOCH FROM {column}) * 1000)::bigint"),
    same_table: "offsets_table = $1",
    plain_columns: "topic::text AS topic, partition_id::integer AS partition_id, last_offset::bigint AS last_offset",
    lost_race: |failure| failure.sql_state.as_deref() == Some("23505"),
    may_not_create: |failure| failure.sql_state.as_deref() == Some("42501"),
};

pub(super) const MIGRATIONS: &Migrations = &Migrations {
    bookkeeping: include_str!("../../migrations/bookkeeping.sql"),
    versions: &[
        (1, include_str!("../../migrations/0001_offsets.sql")),
        (2, include_str!("../../migrations/0002_completeness.sql")),
    ],
};

oncesink_sql::operator_methods!(Postgres, MIGRATIONS);

impl Postgres {
    /// Returns a script with which a DBA can create oncesink's tables and grant the URL's user access to
    /// them. It connects only if it must find the schema.
    ///
    /// # Errors
    /// Fails if it must connect and cannot.
    pub async fn print(&self) -> Result<String, Failure> {
        let names = self.resolved().await?;
        let mut text =
            format!("BEGIN;\n\n{}", offsets::migration_text::<ControlTransaction>(&names, MIGRATIONS));
        let servers = url::servers(&self.config, self.group())?;
        if let Some(server) = servers.first() {
            let _ = write!(text, "\n{}", check::grants(&names, server.get_username()));
        }
        text.push_str("\nCOMMIT;\n");
        Ok(text)
    }
}

#[async_trait]
impl SqlStore for Postgres {
    type Transaction = ControlTransaction;

    fn group(&self) -> &str {
        &self.group
    }

    fn who(&self) -> &str {
        &self.who
    }

    async fn begin_read(&self) -> Result<ControlTransaction, Failure> {
        self.begin_on_spare().await
    }

    async fn begin_write(&self) -> Result<ControlTransaction, Failure> {
        self.begin_on_spare().await
    }

    async fn begin_with_lock_timeout(&self, lock: Duration) -> Result<ControlTransaction, Failure> {
        let session = self.session().await?;
        self.begin_on(session, |settings| settings.begin_with_lock_timeout(lock), ControlTransaction::begin)
            .await
    }

    async fn finish(&self, control: ControlTransaction) -> Result<(), Failure> {
        self.keep_spare(control.commit().await?);
        Ok(())
    }
}

#[async_trait]
impl SqlTransaction for ControlTransaction {
    const DIALECT: Dialect = DIALECT;

    fn names(&self) -> Arc<OwnTableNames> {
        Self::names(self)
    }

    async fn execute(&mut self, statement: &str, values: &[QueryParameter<'_>]) -> Result<u64, Failure> {
        let sql = filled(&Self::names(self), statement);
        Ok(query(&sql, values).execute(self.sql()).await?.rows_affected())
    }

    async fn fetch(
        &mut self,
        statement: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<Vec<ResultRow>, Failure> {
        let sql = filled(&Self::names(self), statement);
        let rows = query(&sql, values).fetch_all(self.sql()).await?;
        Ok(rows.iter().map(row).collect::<Result<_, _>>()?)
    }

    async fn script(&mut self, text: &str) -> Result<(), Failure> {
        self.sql().execute(text).await?;
        Ok(())
    }

    async fn columns(&mut self, table: &str) -> Result<Vec<String>, Failure> {
        let names = Self::names(self);
        let columns = unnamed::query_scalar(
            "SELECT a.attname::text
             FROM pg_catalog.pg_attribute AS a
             JOIN pg_catalog.pg_class AS c ON c.oid = a.attrelid
             JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
             WHERE n.nspname = $1 AND c.relname = $2 AND a.attnum > 0 AND NOT a.attisdropped",
        );
        Ok(columns.bind(&names.schema).bind(table).fetch_all(self.sql()).await?)
    }

    async fn lock_migrations(&mut self) -> Result<(), Failure> {
        let names = Self::names(self);
        unnamed::query("SELECT pg_advisory_xact_lock(hashtextextended($1, 0))")
            .bind(format!("oncesink_migrations {}", names.schema))
            .execute(self.sql())
            .await?;
        Ok(())
    }
}

#[async_trait]
impl SinkTransactionSql for Postgres {
    async fn execute(tx: &mut Tx, statement: &str, values: &[QueryParameter<'_>]) -> Result<u64, Failure> {
        let sql = filled(&tx.names(), statement);
        Ok(query(&sql, values).execute(tx.sql()).await?.rows_affected())
    }

    async fn fetch(
        tx: &mut Tx,
        statement: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<Vec<ResultRow>, Failure> {
        let sql = filled(&tx.names(), statement);
        let rows = query(&sql, values).fetch_all(tx.sql()).await?;
        Ok(rows.iter().map(row).collect::<Result<_, _>>()?)
    }
}

fn filled(names: &OwnTableNames, statement: &str) -> String {
    offsets::fill(statement, names, &DIALECT, |number| format!("${number}"))
}

fn query<'q>(sql: &'q str, values: &[QueryParameter<'q>]) -> Query<'q, sqlx::Postgres, PgArguments> {
    values.iter().fold(unnamed::query(sql), |query, value| match *value {
        QueryParameter::Text(text) => query.bind(text),
        QueryParameter::Int(number) => query.bind(number),
        QueryParameter::Token(token) => query.bind(token),
    })
}

pub(super) fn row(row: &PgRow) -> Result<ResultRow, sqlx::Error> {
    let cell = |column: &sqlx::postgres::PgColumn| {
        let nth = column.ordinal();
        Ok(match column.type_info().name() {
            "INT4" => row.try_get::<Option<i32>, _>(nth)?.map(|number| ResultValue::Int(number.into())),
            "INT8" => row.try_get::<Option<i64>, _>(nth)?.map(ResultValue::Int),
            "BYTEA" => row.try_get::<Option<Vec<u8>>, _>(nth)?.map(ResultValue::Bytes),
            "UUID" => row.try_get::<Option<Uuid>, _>(nth)?.map(|token| ResultValue::Text(token.to_string())),
            _ => row.try_get::<Option<String>, _>(nth)?.map(ResultValue::Text),
        }
        .unwrap_or(ResultValue::Null))
    };
    Ok(ResultRow(row.columns().iter().map(cell).collect::<Result<_, sqlx::Error>>()?))
}
