//! The Postgres-specific part of the table sink that all SQL databases share. It implements [`Database`],
//! whose methods are documented there.

use async_trait::async_trait;
use oncesink_engine::{Batch, Failure, SinkError, Written};
use oncesink_sql::Database;
use oncesink_sql::internal::dialect::WrittenTable;
use oncesink_sql::internal::offline::TableFactory;
use oncesink_sql::internal::sink;
use oncesink_sql::plan::{
    ConfiguredTableMappings, Mode, RecordPosition, TableMappingSection, TableName, TopicMappings,
};
use oncesink_sql::statement::Statement;
use sqlx::AssertSqlSafe;

use crate::catalog::{self, RequiredOperations, Table};
use crate::encode::EncodedBatch;
use crate::store::Tx;
use crate::{custom_sql, search, write};

/// A sink that writes records to Postgres tables, with the options of a configuration file.
pub type Tables = TableSink<ConfiguredTableMappings>;

/// A sink that writes records to Postgres tables, with options of type `C`.
pub type TableSink<C> = sink::TableSink<Postgres, C>;

/// The marker type that selects Postgres for the shared table sink. The store is another type of this name.
#[derive(Debug)]
pub enum Postgres {}

#[async_trait]
impl Database for Postgres {
    const TABLE_FACTORY: TableFactory = catalog::declared::TABLE_FACTORY;
    type Tx = Tx;
    type Table = Table;
    type Plan = EncodedBatch;

    async fn read(
        tx: &mut Tx,
        name: &TableName,
        section: &str,
        options: &TableMappingSection,
    ) -> Result<Table, SinkError> {
        let operations = RequiredOperations::from_section(options);
        let mut table = catalog::read(tx, name, section, operations).await?;
        table.link = tx.link();

        catalog::require_private_tables(tx, &table).await?;
        catalog::heirs::spare_copied_heirs(tx, &mut table, options).await?;

        let key = if options.key().is_empty() { &table.primary } else { options.key() };
        if key.is_empty() && matches!(options.mode(), Mode::Upsert | Mode::Update) {
            catalog::refuse_deferrable_key(tx, &table, section).await?;
        }
        if matches!(options.mode(), Mode::Upsert | Mode::InsertIgnore) {
            catalog::heirs::require_tableoid(tx, &table, key).await?;
        }
        catalog::check_replica_identity(tx, &table, operations, key).await?;
        if options.is_copy() || tx.is_replica() {
            let objects = catalog::read_objects(tx, &table).await?;
            table.objects.extend(objects);
        }

        if options.mode() == Mode::InsertIgnore && options.key().is_empty() {
            catalog::find_taken_ids(tx, &mut table).await?;
        }

        Self::adapt_to_table(tx, &table, options).await?;
        catalog::add_missing_permissions(tx, &mut table).await?;
        catalog::with_time_zone(tx, table, options).await
    }

    async fn altered_tables(tx: &mut Tx, tables: &[&Table]) -> Result<Option<Vec<bool>>, SinkError> {
        Ok(catalog::altered_tables(tx, tables).await?)
    }

    async fn adapt_to_table(
        tx: &mut Tx,
        table: &Table,
        options: &TableMappingSection,
    ) -> Result<(), SinkError> {
        tx.disable_jit().await?;

        // A user's code, such as a trigger, may leave state in a session that other sinks must not see.
        if catalog::runs_user_code(table, options) {
            tx.stop_sharing_sessions();
        }
        if catalog::may_run_queries(table) {
            tx.expect_user_queries();
        }
        Ok(())
    }

    /// Returns the full name that a new table would get, or `None` if the name is taken.
    async fn vacancy(tx: &mut Tx, name: &TableName) -> Result<Option<TableName>, SinkError> {
        Ok(catalog::free_table_name(tx, name).await?)
    }

    async fn find_tables(tx: &mut Tx, names: &[TableName]) -> Result<Vec<sink::FoundTable>, SinkError> {
        Ok(catalog::find_tables(tx, names).await?)
    }

    async fn read_template(
        tx: &mut Tx,
        name: &TableName,
        section: &str,
        options: &TableMappingSection,
    ) -> Result<Table, SinkError> {
        catalog::template::check(tx, name).await?;
        Self::read(tx, name, section, options).await
    }

    async fn lacks_schema(tx: &mut Tx, table: &TableName) -> Result<bool, SinkError> {
        Ok(catalog::template::lacks_schema(tx, table).await?)
    }

    async fn copy_privileges(
        tx: &mut Tx,
        template: &Table,
        schema: &str,
        _: &TableMappingSection,
    ) -> Result<sink::CopyPrivileges, SinkError> {
        Ok(catalog::template::privileges(tx, template, schema).await?)
    }

    async fn set_savepoint(tx: &mut Tx) -> Result<(), SinkError> {
        Ok(sqlx::raw_sql("SAVEPOINT oncesink_tables").execute(tx.sql()).await.map(drop)?)
    }

    async fn roll_back_to_savepoint(tx: &mut Tx) -> Result<(), SinkError> {
        Ok(sqlx::raw_sql("ROLLBACK TO SAVEPOINT oncesink_tables").execute(tx.sql()).await.map(drop)?)
    }

    async fn prepare(tx: &mut Tx, statement: Statement) -> Result<Table, SinkError> {
        // A custom statement is a user's code too.
        tx.stop_sharing_sessions();
        tx.disable_jit().await?;

        let sql = statement.text(|_| "?".to_owned());
        let table = Table { link: tx.link(), ..custom_sql::prepare(tx, statement).await? };
        catalog::statement_with_time_zone(tx, table, &sql).await
    }

    async fn check_written_table(tx: &mut Tx, table: &WrittenTable) -> Result<Option<String>, SinkError> {
        catalog::check_written_table(tx, table).await
    }

    /// Returns the offset rows of all consumer groups.
    async fn feeds(tx: &mut Tx) -> Result<Vec<sink::StoredOffsetRow>, SinkError> {
        let query =
            format!("SELECT topic::text, partition_id, last_offset, sink FROM {}", tx.names().offsets);
        Ok(sqlx::query_as(AssertSqlSafe(query)).persistent(false).fetch_all(tx.sql()).await?)
    }

    async fn member_events(tx: &mut Tx) -> Result<Vec<sink::MemberEvent>, SinkError> {
        let query = sink::member_events_query(&tx.names().offsets, &tx.names().events, |column| {
            format!("{column}::text")
        });
        Ok(sqlx::query_as(AssertSqlSafe(query)).persistent(false).fetch_all(tx.sql()).await?)
    }

    fn truncates(plan: &EncodedBatch) -> Vec<(&Table, RecordPosition)> {
        plan.truncates.iter().map(|(table, from)| (&**table, *from)).collect()
    }

    fn row_count(plan: &EncodedBatch) -> Option<usize> {
        Some(plan.summary.row_count())
    }

    fn has_inferred_delete(plan: &EncodedBatch) -> bool {
        plan.summary.has_inferred_delete()
    }

    async fn delete_action(tx: &mut Tx, table: &Table) -> Result<Option<String>, SinkError> {
        Ok(catalog::delete_action(tx, table).await?)
    }

    fn is_same(one: &Table, other: &Table) -> bool {
        one.fingerprint == other.fingerprint
    }

    async fn holds_rows(tx: &mut Tx, table: &Table) -> Result<bool, SinkError> {
        // Citus rejects an empty select list.
        let query = format!("SELECT EXISTS (SELECT 1 FROM {})", table.sql());
        let has_rows = sqlx::query_scalar(AssertSqlSafe(query)).persistent(false).fetch_one(tx.sql()).await;
        let has_rows: bool = has_rows.map_err(Failure::from)?;

        if !has_rows && catalog::may_hide_rows(tx, table).await? {
            tracing::warn!(
                "{}.{} counts as filled, because row-level security may hide its rows. It counts as empty only \
                 if its size is zero, or if a SELECT policy of true shows all rows to the role",
                table.schema,
                table.name
            );
            return Ok(true);
        }
        Ok(has_rows)
    }

    fn plan(mappings: &TopicMappings<Table>, batch: &Batch) -> Result<EncodedBatch, SinkError> {
        EncodedBatch::of(mappings, batch)
    }

    async fn write(
        tx: &mut Tx,
        batch: &Batch,
        mappings: &TopicMappings<Table>,
        plan: &EncodedBatch,
    ) -> Result<Written, SinkError> {
        // After a failure, write the batch in a way that finds its bad records.
        let mut written = if batch.has_failed_before() {
            search::write_again(tx, batch, mappings, plan).await
        } else {
            write::write(tx, batch, plan).await
        };

        if let Err(error) = &mut written {
            let is_named =
                |table: &Table, name: &str| table.conflict_indexes.iter().any(|index| index.relation == name);
            sink::blame_taken_ids(error, batch, mappings, is_named);
        }
        written
    }
}
