//! The trait that a SQL connector implements to get a table sink.

use async_trait::async_trait;
use oncesink_engine::{Batch, SinkError, Written};

use crate::batch::changes::RecordPosition;
use crate::batch::encode::TopicMappings;
use crate::config::TableMappingSection;
use crate::config::template::TableName;
use crate::declared::TableFactory;
use crate::dialect::SqlDialect;
use crate::dialect::capability::Target;
use crate::dialect::writes::WrittenTable;
use crate::statement::Statement;
use crate::table::column::Table;

/// A row of the offsets table: the topic, the partition, the stored offset, and the sink with its tables in
/// the form `sink: table, table`.
pub type StoredOffsetRow = (String, i32, i64, Option<String>);

/// The database-specific part of a [`TableSink`](super::TableSink).
///
/// # Errors
/// A problem that an operator must fix is `Fatal`, and its message names the table or option and the fix.
/// Database errors are classified as usual.
#[async_trait]
pub trait Database: Send + Sync + 'static {
    /// Identifies a bundled database. Any other database omits this, and code that reads it for such a
    /// database does not compile.
    const TARGET: Target = Self::DIALECT.target().expect("only a bundled database has a TARGET");
    /// The database's SQL, which is that of its table factory.
    #[doc(hidden)]
    const DIALECT: &'static SqlDialect = Self::TABLE_FACTORY.dialect;
    /// Builds the descriptions of tables that have not been created yet.
    const TABLE_FACTORY: TableFactory<Self::Table>;
    /// The transaction that covers both rows and offsets.
    type Tx: Send;
    /// The description of a table, as read from the catalog.
    type Table: Table;
    /// An encoded batch, ready for `write`.
    type Plan: Send + Sync + 'static;

    /// Reads a table from the catalog, and checks that rows can be written to it exactly once with these
    /// options.
    async fn read(
        tx: &mut Self::Tx,
        name: &TableName,
        section: &str,
        keys: &TableMappingSection,
    ) -> Result<Self::Table, SinkError>;

    /// Returns the full name that a new table would have in the catalog. Returns `None` if the name is taken
    /// or cannot be used for a table.
    async fn vacancy(tx: &mut Self::Tx, name: &TableName) -> Result<Option<TableName>, SinkError>;

    /// Returns whether the server requires a primary key in every new table.
    #[doc(hidden)]
    async fn requires_primary_key(_tx: &mut Self::Tx) -> Result<bool, SinkError> {
        Ok(false)
    }

    /// Prepares a statement from the configuration. The returned table has a column for each parameter.
    async fn prepare(tx: &mut Self::Tx, statement: Statement) -> Result<Self::Table, SinkError>;

    /// Checks that a custom statement can write a table exactly once. Returns the name that messages use for
    /// the table, or `None` if the statement does not write it after all.
    #[doc(hidden)]
    async fn check_written_table(
        _tx: &mut Self::Tx,
        table: &WrittenTable,
    ) -> Result<Option<String>, SinkError> {
        Ok(Some(table.name.clone()))
    }

    /// Returns the offset rows of all consumer groups in this database.
    async fn feeds(tx: &mut Self::Tx) -> Result<Vec<StoredOffsetRow>, SinkError>;

    /// Returns the tables that a plan truncates, each with the record that requests it.
    fn truncates(plan: &Self::Plan) -> Vec<(&Self::Table, RecordPosition)>;

    /// Returns whether a plan deletes a row, or looks one up, although no record plainly asks for that.
    #[doc(hidden)]
    fn has_inferred_delete(_plan: &Self::Plan) -> bool {
        false
    }

    /// Returns the number of rows that a plan writes or deletes, for messages.
    #[doc(hidden)]
    fn row_count(_plan: &Self::Plan) -> Option<usize> {
        None
    }

    /// Describes a foreign key whose `ON DELETE` action fires if the sink deletes a row of this table.
    #[doc(hidden)]
    async fn delete_action(_tx: &mut Self::Tx, _table: &Self::Table) -> Result<Option<String>, SinkError> {
        Ok(None)
    }

    /// Returns the statement that lets the account see all foreign keys to this table, if some may be hidden.
    /// Call it before [`Self::delete_action`].
    #[doc(hidden)]
    async fn grant_for_foreign_keys(
        _tx: &mut Self::Tx,
        _table: &Self::Table,
    ) -> Result<Option<String>, SinkError> {
        Ok(None)
    }

    /// Returns whether two descriptions refer to the same table.
    fn is_same(one: &Self::Table, other: &Self::Table) -> bool;

    /// Returns whether a table has any rows, or may have rows that are hidden from us.
    async fn holds_rows(tx: &mut Self::Tx, table: &Self::Table) -> Result<bool, SinkError>;

    /// Encodes a batch for writing.
    fn plan(mappings: &TopicMappings<Self::Table>, batch: &Batch) -> Result<Self::Plan, SinkError>;

    /// Writes an encoded batch.
    async fn write(
        tx: &mut Self::Tx,
        batch: &Batch,
        mappings: &TopicMappings<Self::Table>,
        plan: &Self::Plan,
    ) -> Result<Written, SinkError>;
}
