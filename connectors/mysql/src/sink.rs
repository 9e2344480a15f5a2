//! The MySQL-specific part of the shared table sink.

use std::collections::HashSet;

use async_trait::async_trait;
use oncesink_engine::internal::custom_sink::TransactionProbe;
use oncesink_engine::{Batch, Failure, SinkError, Written};
use oncesink_sql::Database;
use oncesink_sql::internal::dialect::WrittenTable;
use oncesink_sql::internal::offline::TableFactory;
use oncesink_sql::internal::sink;
use oncesink_sql::plan::{
    ConfiguredTableMappings, EqualKeys, RecordPosition, TableMappingSection, TableName, TopicMappings,
};
use oncesink_sql::statement::Statement;
use sqlx::AssertSqlSafe;

use crate::catalog::{self, RequiredOperations, Table};
use crate::changes::BatchChanges;
use crate::equal_keys;
use crate::store::{self, Tx};
use crate::{custom_sql, write};

/// A sink that writes records to MySQL or MariaDB tables, with the options of a configuration file.
pub type Tables = TableSink<ConfiguredTableMappings>;

/// A sink that writes records to MySQL or MariaDB tables, with options of type `C`.
pub type TableSink<C> = sink::TableSink<Mysql, C>;

/// The marker type that selects MySQL and MariaDB for the shared table sink.
#[derive(Debug)]
pub enum Mysql {}

#[async_trait]
impl Database for Mysql {
    const TABLE_FACTORY: TableFactory = catalog::declared::TABLE_FACTORY;
    type Tx = Tx;
    type Table = Table;
    type Plan = BatchChanges;

    async fn read(
        tx: &mut Tx,
        name: &TableName,
        section: &str,
        keys: &TableMappingSection,
    ) -> Result<Table, SinkError> {
        let mut table = catalog::read(tx, name, section, RequiredOperations::from_section(keys)).await?;
        if keys.is_copy() || tx.is_replica() {
            table.objects = catalog::read_objects(tx, &table).await?;
        }
        if keys.is_copy() && tx.is_replica() {
            let actions = catalog::disabled_actions(tx, &table).await?;
            table.objects.extend(actions);
        }
        Self::adapt_to_table(tx, &table, keys).await?;

        table.objects.extend(catalog::wasted_ids(tx, &table));
        catalog::with_time_zone(tx, table).await
    }

    async fn altered_tables(tx: &mut Tx, tables: &[&Table]) -> Result<Option<Vec<bool>>, SinkError> {
        Ok(catalog::altered_tables(tx, tables).await?)
    }

    async fn adapt_to_table(tx: &mut Tx, table: &Table, keys: &TableMappingSection) -> Result<(), SinkError> {
        if catalog::runs_user_code(tx, table, keys).await? {
            tx.sql().stop_sharing_sessions();
        }
        Ok(())
    }

    async fn vacancy(tx: &mut Tx, name: &TableName) -> Result<Option<TableName>, SinkError> {
        Ok(catalog::free_table_name(tx, name).await?)
    }

    async fn find_tables(tx: &mut Tx, names: &[TableName]) -> Result<Vec<sink::FoundTable>, SinkError> {
        Ok(catalog::find_tables(tx, names).await?)
    }

    async fn hidden_tables(tx: &mut Tx, missing: &[TableName]) -> Result<HashSet<TableName>, SinkError> {
        Ok(catalog::hidden_tables(tx, missing).await?)
    }

    async fn read_template(
        tx: &mut Tx,
        name: &TableName,
        section: &str,
        keys: &TableMappingSection,
    ) -> Result<Table, SinkError> {
        let template = Self::read(tx, name, section, keys).await?;
        catalog::template::check(tx, &template).map(|()| template)
    }

    async fn lacks_schema(tx: &mut Tx, table: &TableName) -> Result<bool, SinkError> {
        Ok(catalog::template::lacks_schema(tx, table).await?)
    }

    async fn copy_privileges(
        tx: &mut Tx,
        _: &Table,
        schema: &str,
        keys: &TableMappingSection,
    ) -> Result<sink::CopyPrivileges, SinkError> {
        Ok(catalog::template::privileges(tx, schema, RequiredOperations::from_section(keys)).await?)
    }

    async fn requires_primary_key(tx: &mut Tx) -> Result<bool, SinkError> {
        Ok(store::requires_primary_key(tx).await?)
    }

    async fn prepare(tx: &mut Tx, statement: Statement) -> Result<Table, SinkError> {
        tx.sql().stop_sharing_sessions();
        let table = custom_sql::prepare(tx, statement).await?;
        catalog::with_time_zone(tx, table).await
    }

    async fn check_written_table(tx: &mut Tx, table: &WrittenTable) -> Result<Option<String>, SinkError> {
        catalog::check_written_table(tx, table).await
    }

    async fn feeds(tx: &mut Tx) -> Result<Vec<sink::StoredOffsetRow>, SinkError> {
        let all = format!(
            "SELECT CONVERT(topic USING utf8mb4), partition_id, last_offset, sink FROM {}",
            tx.names.offsets
        );
        Ok(sqlx::query_as(AssertSqlSafe(all)).persistent(false).fetch_all(tx.sql()).await?)
    }

    async fn member_events(tx: &mut Tx) -> Result<Vec<sink::MemberEvent>, SinkError> {
        let query = sink::member_events_query(&tx.names.offsets, &tx.names.events, |column| {
            format!("CONVERT({column} USING utf8mb4)")
        });
        Ok(sqlx::query_as(AssertSqlSafe(query)).persistent(false).fetch_all(tx.sql()).await?)
    }

    fn truncates(plan: &BatchChanges) -> Vec<(&Table, RecordPosition)> {
        plan.truncates()
    }

    fn row_count(plan: &BatchChanges) -> Option<usize> {
        Some(plan.row_count())
    }

    fn has_inferred_delete(plan: &BatchChanges) -> bool {
        plan.has_inferred_delete()
    }

    async fn grant_for_foreign_keys(tx: &mut Tx, table: &Table) -> Result<Option<String>, SinkError> {
        Ok(catalog::grant_for_foreign_keys(tx, table).await?)
    }

    async fn delete_action(tx: &mut Tx, table: &Table) -> Result<Option<String>, SinkError> {
        Ok(catalog::delete_action(tx, table).await?)
    }

    fn is_same(one: &Table, other: &Table) -> bool {
        one.schema == other.schema && one.name == other.name
    }

    async fn holds_rows(tx: &mut Tx, table: &Table) -> Result<bool, SinkError> {
        let look = format!("SELECT EXISTS (SELECT 1 FROM {})", table.sql());
        Ok(sqlx::query_scalar(AssertSqlSafe(look)).fetch_one(tx.sql()).await.map_err(Failure::from)?)
    }

    fn plan(mappings: &TopicMappings<Table>, batch: &Batch) -> Result<BatchChanges, SinkError> {
        BatchChanges::new(mappings, batch, &EqualKeys::default())
    }

    async fn write(
        tx: &mut Tx,
        batch: &Batch,
        mappings: &TopicMappings<Table>,
        plan: &BatchChanges,
    ) -> Result<Written, SinkError> {
        let same = equal_keys::find(tx, mappings.targets(), plan).await?;
        let written = if same.is_empty() {
            write::write(tx, batch, mappings, plan).await
        } else {
            write::write(tx, batch, mappings, &BatchChanges::new(mappings, batch, &same)?).await
        };

        // A procedure may have ended the transaction before the error.
        tx.check_after_call(written.as_ref().err(), std::time::Duration::ZERO).await?;
        written
    }
}
