//! The trait that a SQL connector implements to get a table sink.

use std::collections::HashSet;

use async_trait::async_trait;
use oncesink_engine::internal::store::events::EventKind;
use oncesink_engine::{Batch, Failure, SinkError, Written};

use crate::batch::changes::RecordPosition;
use crate::config::TableMappingSection;
use crate::config::template::TableName;
use crate::ddl::template::{CANNOT_COPY, CopyPrivileges};
use crate::declared::TableFactory;
use crate::dialect::SqlDialect;
use crate::dialect::capability::Target;
use crate::dialect::writes::WrittenTable;
use crate::statement::Statement;
use crate::table::column::Table;
use crate::typed_mappings::TopicMappings;

/// A row of the offsets table: the topic, the partition, the stored offset, and the sink with its tables in
/// the form `sink: table, table`.
pub type StoredOffsetRow = (String, i32, i64, Option<String>);

/// An event about a table of a pattern: the topic, the highest stored offset of its consumer group there, the
/// name of that group, the kind of the event and the table.
pub type MemberEvent = (String, i64, String, String, String);

/// Returns the query for [`Database::member_events`]. `text` converts a column to text.
pub fn member_events_query(offsets: &str, events: &str, text: fn(&str) -> String) -> String {
    let [topic, group] = ["e.topic", "e.consumer_group"].map(text);
    let [used, dropped] = [EventKind::TableUsed, EventKind::TableDropped].map(EventKind::name);
    format!(
        "SELECT {topic}, o.highest, {group}, e.kind, e.reason
           FROM {events} AS e
           JOIN (SELECT consumer_group, topic, max(last_offset) AS highest FROM {offsets}
                  WHERE sink LIKE '%${{%' GROUP BY consumer_group, topic) AS o
             ON e.consumer_group = o.consumer_group AND e.topic = o.topic
          WHERE e.kind IN ('{used}', '{dropped}')
          ORDER BY e.id"
    )
}

/// What the catalog says about a table that a record names.
#[derive(Clone, Debug)]
#[allow(missing_docs)]
pub struct FoundTable {
    /// The name that the table has or would have. It has a schema if the name in messages has one.
    pub name: TableName,
    pub exists: bool,
    /// What the table is if no record may name it, as in `is a partition`.
    pub forbidden: Option<&'static str>,
}

impl FoundTable {
    /// Describes one of oncesink's own tables.
    pub const INTERNAL: &str = "is one of oncesink's own tables";
    /// Describes a name that the database takes for another one.
    pub const FOLDED: &str = "is a name that the database takes for one in another case";
}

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
    const TABLE_FACTORY: TableFactory;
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

    /// Returns for each of these tables whether [`Self::write`] would find it altered. Returns `None` if all
    /// tables must be read again, as on another server.
    #[doc(hidden)]
    async fn altered_tables(
        tx: &mut Self::Tx,
        tables: &[&Self::Table],
    ) -> Result<Option<Vec<bool>>, SinkError> {
        let _ = (tx, tables);
        Ok(None)
    }

    /// Does to a transaction and its store what [`Self::read`] does to them, for a table that another
    /// transaction has read.
    #[doc(hidden)]
    async fn adapt_to_table(
        _tx: &mut Self::Tx,
        _table: &Self::Table,
        _keys: &TableMappingSection,
    ) -> Result<(), SinkError> {
        Ok(())
    }

    /// Returns the full name that a new table would have in the catalog. Returns `None` if the name is taken
    /// or cannot be used for a table.
    async fn vacancy(tx: &mut Self::Tx, name: &TableName) -> Result<Option<TableName>, SinkError>;

    /// Looks up the tables that records name, with few queries, and returns them in the same order.
    #[doc(hidden)]
    async fn find_tables(tx: &mut Self::Tx, names: &[TableName]) -> Result<Vec<FoundTable>, SinkError> {
        let _ = (tx, names);
        Err(Failure::configuration("this connector does not support a field in table").into())
    }

    /// Returns those of the tables that were not found which may exist, because the account could not see
    /// them. This can make statements fail, so the transaction must not be one that commits.
    #[doc(hidden)]
    async fn hidden_tables(
        tx: &mut Self::Tx,
        missing: &[TableName],
    ) -> Result<HashSet<TableName>, SinkError> {
        let _ = (tx, missing);
        Ok(HashSet::new())
    }

    /// Like [`Self::read`], for the template of `create_like`, which is known to exist. It also fails if a
    /// copy would lack something that the template has.
    #[doc(hidden)]
    async fn read_template(
        tx: &mut Self::Tx,
        name: &TableName,
        section: &str,
        keys: &TableMappingSection,
    ) -> Result<Self::Table, SinkError> {
        let _ = (tx, name, section, keys);
        Err(Failure::configuration(CANNOT_COPY).into())
    }

    /// Returns whether a table cannot be created until its schema is.
    #[doc(hidden)]
    async fn lacks_schema(_tx: &mut Self::Tx, _table: &TableName) -> Result<bool, SinkError> {
        Ok(false)
    }

    /// Finds out which privileges are missing for copies of a template in a schema. In the name of that
    /// schema, `%` stands for a field of the record.
    #[doc(hidden)]
    async fn copy_privileges(
        tx: &mut Self::Tx,
        template: &Self::Table,
        schema: &str,
        keys: &TableMappingSection,
    ) -> Result<CopyPrivileges, SinkError> {
        let _ = (tx, template, schema, keys);
        Ok(CopyPrivileges::default())
    }

    /// Sets a savepoint, if the database needs one to continue after a query has failed.
    #[doc(hidden)]
    async fn set_savepoint(_tx: &mut Self::Tx) -> Result<(), SinkError> {
        Ok(())
    }

    /// Returns to the last savepoint, which remains set.
    #[doc(hidden)]
    async fn roll_back_to_savepoint(_tx: &mut Self::Tx) -> Result<(), SinkError> {
        Ok(())
    }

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

    /// Returns the events `table_used` and `table_dropped` of the topics that have a table pattern, oldest
    /// first.
    #[doc(hidden)]
    async fn member_events(_tx: &mut Self::Tx) -> Result<Vec<MemberEvent>, SinkError> {
        Ok(Vec::new())
    }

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
