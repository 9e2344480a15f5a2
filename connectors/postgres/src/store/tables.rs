//! The Postgres dialect and transactions for the shared statements in [`oncesink_sql::internal::offsets`].

use std::fmt::Write;
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::inbox::EventIdEntry;
use oncesink_engine::store::Store;
use oncesink_engine::{Failure, Statements};
use oncesink_sql::internal::bookkeeping::Migrations;
use oncesink_sql::internal::offsets::inbox::InboxSql;
use oncesink_sql::internal::offsets::{
    self, Dialect, OwnTableNames, QueryParameter, ResultRow, ResultValue, SqlStore, Summaries,
};
use oncesink_sql::internal::pool::Purpose;
use oncesink_sql::internal::time_zone::DatabaseZone;
use sqlx::postgres::{PgArguments, PgRow};
use sqlx::query::Query;
use sqlx::{AssertSqlSafe, Column, Executor, Row as _, TypeInfo};
use uuid::Uuid;

use super::control_transaction::ControlTransaction;
use super::names::{self, quote};
use super::tx::Tx;
use super::{Postgres, check, inbox, unnamed, url};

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
    cascading_keys: Some(super::sql_transaction::CASCADING_KEYS),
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
        let names = self.resolve_table_names().await?;
        let mut text = format!("BEGIN;\n\n{}", offsets::migration_text(&DIALECT, &names, MIGRATIONS));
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

    const DIALECT: &'static Dialect = &DIALECT;
    const INBOX: InboxSql = inbox::SQL;

    fn group(&self) -> &str {
        &self.group
    }

    fn is_replica(&self) -> bool {
        self.is_replica
    }

    fn summaries(&self) -> &Summaries {
        &self.summaries
    }

    fn who(&self) -> &str {
        &self.event_author
    }

    async fn begin_read(&self) -> Result<ControlTransaction, Failure> {
        self.begin_query().await
    }

    async fn begin_write(&self) -> Result<ControlTransaction, Failure> {
        self.begin_query().await
    }

    async fn begin_with_lock_timeout(&self, lock: Duration) -> Result<ControlTransaction, Failure> {
        let session = self.session(Purpose::Control).await?;
        self.begin_on(session, |settings| settings.begin_with_lock_timeout(lock), ControlTransaction::begin)
            .await
    }

    async fn finish(&self, control: ControlTransaction) -> Result<(), Failure> {
        control.commit().await?.connection.release();
        Ok(())
    }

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

    async fn run_ddl(tx: &mut Tx, script: &str) -> Result<(), String> {
        // The text of the driver's error ends with a line number in the server's source code.
        let describe = |error: sqlx::Error| match error.as_database_error() {
            Some(error) => error.message().to_owned(),
            None => error.to_string(),
        };
        tx.sql().execute(AssertSqlSafe(script)).await.map(drop).map_err(describe)
    }

    async fn other_time_zone(&self) -> Result<Option<DatabaseZone>, Failure> {
        let mut tx = self.begin(self.connect().await?, Statements::Known).await?;
        let zone = tx.other_time_zone(false).await;
        self.rollback(tx).await;
        zone?
    }

    async fn insert_event_ids(&self, tx: &mut Tx, rows: &[(&EventIdEntry, &str)]) -> Result<u64, Failure> {
        inbox::insert(self, tx, rows).await
    }

    async fn inbox_problem(control: &mut ControlTransaction) -> Result<Option<String>, Failure> {
        inbox::problem(control).await
    }

    async fn inbox_migration_text(&self) -> Result<String, Failure> {
        inbox::migration_text(self).await
    }
}

pub(super) fn filled(names: &OwnTableNames, statement: &str) -> String {
    offsets::fill(statement, names, &DIALECT, |number| format!("${number}"))
}

pub(super) fn query<'q>(
    sql: &'q str,
    values: &[QueryParameter<'q>],
) -> Query<'q, sqlx::Postgres, PgArguments> {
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
