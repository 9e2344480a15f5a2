//! The table sink that all SQL databases share. It reads the catalog when it is opened, and after that
//! depends only on the batch and the transaction.
//!
//! Invariant: the sink is immutable once opened. `write` detects changes in the catalog, and the sink is then
//! opened again.

use std::collections::BTreeSet;
use std::marker::PhantomData;
use std::sync::Arc;

use async_trait::async_trait;
use oncesink_engine::store::Store;
use oncesink_engine::tables::{Foreseen, Managed};
use oncesink_engine::{
    Account, Batch, Class, Encoded, Failure, MappingSummary, Origin, Preview, Reason, Record, Sink,
    SinkError, Statements, Touches, Written,
};

use crate::batch::changes::{Changes, RecordPosition};
use crate::batch::encode::TopicMappings;
use crate::batch::equal_keys::EqualKeys;
use crate::config::table_config::Config;
use crate::config::template::TableName;
use crate::config::{TableMappingSection, TableSinkConfig, WriteMode};
use crate::declared::TableFactory;
use crate::dialect::SqlDialect;
use crate::dialect::capability::Target;
use crate::expression::ParsedExpression;
use crate::origin::{FindRowsByOffset, ProducedRows, TableWithSourceOffsets};
use crate::read_tables::TableCache;
use crate::route::topic::TableRoute;
use crate::statement::Statement;
use crate::table::column::Table;
use crate::table::mode::Mode;

/// A row of the offsets table: the topic, the partition, the stored offset, and the sink with its tables in
/// the form `sink: table, table`.
pub type StoredOffsetRow = (String, i32, i64, Option<String>);

/// Returns whether the partition of an offset row is written to this table.
fn feeds((_, _, _, sink): &StoredOffsetRow, target: &str) -> bool {
    let targets = sink.as_ref().and_then(|sink| sink.split_once(": "));
    targets.is_some_and(|(_, targets)| format!(", {targets}, ").contains(&format!(", {target}, ")))
}

/// The database-specific part of a [`TableSink`].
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

    /// Returns the offset rows of all consumer groups in this database.
    async fn feeds(tx: &mut Self::Tx) -> Result<Vec<StoredOffsetRow>, SinkError>;

    /// Returns the tables that a plan truncates, each with the record that requests it.
    fn truncates(plan: &Self::Plan) -> Vec<(&Self::Table, RecordPosition)>;

    /// Returns whether two descriptions refer to the same table.
    fn is_same(one: &Self::Table, other: &Self::Table) -> bool;

    /// Returns whether a table has any rows.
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

/// A sink that writes records as rows of the tables configured for their topics. `C` holds the options. It is
/// either a [`Config`], which programs build, or
/// [`ConfiguredTableMappings`](crate::config::ConfiguredTableMappings), which supports everything in a
/// configuration file.
#[derive(Debug)]
pub struct TableSink<D: Database, C = Config> {
    mappings: TopicMappings<D::Table>,
    tables: TableCache<D>,
    statements: Statements,
    keys: PhantomData<fn() -> C>,
}

impl<D: Database, C> TableSink<D, C> {
    /// Creates a sink from mappings whose tables have already been read.
    #[doc(hidden)]
    pub fn of(mappings: TopicMappings<D::Table>) -> Self {
        Self { mappings, tables: TableCache::new(), statements: Statements::Known, keys: PhantomData }
    }

    /// Returns the mappings from topics to tables.
    #[doc(hidden)]
    pub fn mappings(&self) -> &TopicMappings<D::Table> {
        &self.mappings
    }

    /// Returns the names of the tables that a topic is written to. For a topic that the sink was not opened
    /// for, it returns the topic's name.
    pub fn table(&self, topic: &str) -> String {
        let Some(mappings) = self.mappings.all_of(topic) else { return topic.to_owned() };
        // Sort the names. They are part of the sink's stored identity, which must not depend on the order of
        // the sections.
        let tables: BTreeSet<String> = mappings.iter().map(|mapping| mapping.table.display()).collect();
        if tables.is_empty() { "no table".to_owned() } else { Vec::from_iter(tables).join(", ") }
    }

    /// Returns whether a topic's table has rows that reading the topic from the start could duplicate.
    /// Mappings for which a repeated record changes nothing are not checked.
    ///
    /// # Errors
    /// Returns the classified database error.
    pub async fn holds_rows(&self, tx: &mut D::Tx, topic: &str) -> Result<bool, SinkError> {
        for mapping in self
            .mappings
            .all_of(topic)
            .unwrap_or_default()
            .into_iter()
            .filter(|mapping| (mapping.doubles() || mapping.may_double()) && mapping.absent.is_none())
        {
            // A custom statement has no known table, and updates always expect existing rows. For these,
            // check whether any group has already written the topic here.
            let holds = if mapping.is_statement() || mapping.mode == Mode::Update {
                Self::was_written_from(tx, topic, &mapping.table).await?
            } else if mapping.may_double() {
                // This mode expects rows from other sources, so only rows from this topic matter.
                Self::was_written_from(tx, topic, &mapping.table).await?
                    && D::holds_rows(tx, &mapping.table).await?
            } else {
                D::holds_rows(tx, &mapping.table).await?
            };
            if holds {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns whether any consumer group has written this topic into this table.
    async fn was_written_from(tx: &mut D::Tx, topic: &str, table: &D::Table) -> Result<bool, SinkError> {
        let all = D::feeds(tx).await?;
        Ok(all.iter().any(|feed| feed.0 == topic && feed.2 > 0 && feeds(feed, &table.display())))
    }

    /// Encodes a batch for writing.
    ///
    /// # Errors
    /// Returns all bad records of the batch.
    pub fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        let encoded = Encoded::new(self.plan(batch)?);
        // Only a single suspected record is ever compared with another one.
        if !batch.is_suspected() || batch.len() != 1 {
            return Ok(encoded);
        }
        let targets = self.mappings.encode(batch)?.targets;
        let statements =
            targets.iter().flat_map(|(target, changes)| changes.kinds().map(|kind| (*target, kind)));
        Ok(encoded.with_statements(statements.collect()))
    }

    /// Encodes a batch. If creating or altering a table would make its bad records fit, it returns
    /// `StaleCatalog` instead of reporting them.
    fn plan(&self, batch: &Batch) -> Result<D::Plan, SinkError> {
        let plan = D::plan(&self.mappings, batch);
        if matches!(plan, Err(SinkError::Bad(_)))
            && let Some(Foreseen { alterations, .. }) =
                self.mappings.foresee(&Vec::from_iter(batch.records()))?
        {
            return Err(Failure::new(
                Class::StaleCatalog,
                format!("the records need {}", alterations[0].line()),
            )
            .into());
        }
        plan
    }

    /// Fails if a table that was missing now exists. Deletes for a missing table are skipped, which is wrong
    /// once somebody has created and filled it.
    async fn still_absent(&self, tx: &mut D::Tx, batch: &Batch) -> Result<(), SinkError> {
        let topics: BTreeSet<&str> =
            batch.parts().iter().map(|part| &*part.topic_partition().topic).collect();
        for topic in topics {
            for mapping in self.mappings.all_of(topic).unwrap_or_default() {
                if let Some(name) = &mapping.absent
                    && D::vacancy(tx, name).await?.is_none()
                {
                    return Err(Failure::new(
                        Class::StaleCatalog,
                        format!("table {} exists now", name.display()),
                    )
                    .into());
                }
            }
        }
        Ok(())
    }

    /// Writes the result of [`TableSink::encode`], or encodes the batch first if there is none.
    ///
    /// # Errors
    /// Returns the classified database error. If `session_alive` is false, the connection must be closed.
    pub async fn write(&self, tx: &mut D::Tx, batch: &Batch) -> Result<Written, SinkError> {
        let plan = match batch.encoded::<D::Plan>() {
            Some(plan) => plan,
            None => &self.plan(batch)?,
        };
        self.still_absent(tx, batch).await?;
        for (table, from) in D::truncates(plan) {
            self.may_truncate(tx, batch, &table.display(), from).await?;
        }
        D::write(tx, batch, &self.mappings, plan).await
    }

    /// Rejects a truncate if the table has any other source. A truncate is ordered only relative to its own
    /// partition. Rows from elsewhere may be newer than it, or older and not yet written.
    async fn may_truncate(
        &self,
        tx: &mut D::Tx,
        batch: &Batch,
        table: &str,
        from: RecordPosition,
    ) -> Result<(), SinkError> {
        let Some(record) = batch.parts()[from.part].records().find(|record| record.offset() == from.offset)
        else {
            return Ok(());
        };
        let sections = self
            .mappings
            .all_of(record.topic())
            .unwrap_or_default()
            .iter()
            .filter(|mapping| mapping.table.display() == table)
            .count();
        let is_other = |feed: &StoredOffsetRow| {
            if feed.0 == record.topic() { feed.1 != record.partition() } else { feeds(feed, table) }
        };
        let other = match D::feeds(tx).await?.into_iter().find(is_other) {
            Some((topic, partition, ..)) => format!("{topic}/{partition}"),
            None if sections > 1 => "another table mapping".to_owned(),
            None => return Ok(()),
        };
        let message = format!(
            "truncate = \"apply\" requires a single-partition topic that is the table's only source, but \
             {other} also writes to {table}, so the rows from before the truncate cannot be identified. Set \
             truncate = \"skip\", and delete the rows that the source no longer has"
        );
        let mut bad = record.bad_record(Reason::Rejected, message);
        bad.table = Some(table.to_owned());
        Err(bad.into())
    }
}

impl<D: Database, C: TableSinkConfig> TableSink<D, C> {
    /// Reads the table of every topic, and checks that rows can be written to it exactly once.
    ///
    /// # Errors
    /// A problem that an operator must fix is `Fatal`, and its message names the table or option and the fix.
    /// Database errors are classified as usual.
    pub async fn open(config: &C, topics: &[String], tx: &mut D::Tx) -> Result<Self, SinkError> {
        Self::open_with_cache(None, config, topics, tx).await
    }

    async fn open_with_cache(
        before: Option<&Self>,
        config: &C,
        topics: &[String],
        tx: &mut D::Tx,
    ) -> Result<Self, SinkError> {
        let mut sink = Self::of(TopicMappings::default());
        // Start with the topics whose tables must be read anyway, so that the sink never holds both an old
        // and a new definition of one table.
        let before = |topic: &str| before.filter(|sink| sink.has_tables_of(topic)).map(|sink| &sink.tables);
        let mut found =
            Vec::from_iter(topics.iter().enumerate().map(|(nth, topic)| (nth, topic, Vec::new())));
        found.sort_by_key(|(_, topic, _)| before(topic).is_some());
        for (_, topic, sections) in &mut found {
            for (name, section) in config.sections(topic) {
                let wrong = |error: String| Failure::configuration(format!("{name}: {error}"));
                let table = if section.write_mode == WriteMode::Skip {
                    sections.push(TableRoute::Skip(section.when));
                    continue;
                } else if let Some(sql) = &section.sql {
                    sink.statements = Statements::Foreign;
                    let wrong = |error: String| wrong(sql.mistake(&format!("sql: {error}")));
                    let statement = Statement::of(&sql.value, &section, D::DIALECT).map_err(wrong)?;
                    Arc::new(
                        Self::prepare(tx, statement, |failure| {
                            wrong(format!("the database rejects the statement: {failure}"))
                        })
                        .await?,
                    )
                } else {
                    let table = section.table(topic).map_err(wrong)?;
                    if section.creates
                        && let Some(vacant) = D::vacancy(tx, &table).await?
                    {
                        let requires_primary_key = D::requires_primary_key(tx).await?;
                        let section = TableMappingSection { requires_primary_key, ..section };
                        sections.push(D::TABLE_FACTORY.map_absent_table(section, vacant).map_err(wrong)?);
                        continue;
                    }
                    sink.tables.get(tx, (name.clone(), table), &section, before(topic)).await?
                };
                let mut expressions = Vec::new();
                for expression in ParsedExpression::all(&section, &*table, D::DIALECT).map_err(wrong)? {
                    sink.statements = Statements::Foreign;
                    let rejected = |failure: Failure| {
                        wrong(expression.mistake(&format!(
                            "the database rejects the expression: {failure}. Use the SQL dialect of this \
                             database, and write a field of the record as :name"
                        )))
                    };
                    let parameters = Self::prepare(tx, expression.probe.clone(), rejected).await?;
                    expressions.push((expression, parameters));
                }
                sections.push(
                    D::TABLE_FACTORY.with_expressions(section, table, expressions.into()).map_err(wrong)?,
                );
            }
        }
        // Restore the order of the topics, so that all writers write their tables in the same order.
        found.sort_by_key(|(nth, ..)| *nth);
        for (_, topic, sections) in found {
            sink.mappings.add_sections(topic, sections);
        }
        Ok(sink)
    }

    /// Prepares a statement from the configuration. `rejected` describes an error that a retry cannot fix.
    async fn prepare(
        tx: &mut D::Tx,
        statement: Statement,
        rejected: impl FnOnce(Failure) -> Failure,
    ) -> Result<D::Table, SinkError> {
        D::prepare(tx, statement).await.map_err(|error| match error {
            SinkError::Failed(failure)
                if !matches!(failure.class, Class::Transient | Class::Timeout | Class::WrongServer) =>
            {
                rejected(failure).into()
            }
            passing => passing,
        })
    }

    fn has_tables_of(&self, topic: &str) -> bool {
        self.mappings.all_of(topic).is_some_and(|all| all.iter().all(|mapping| mapping.absent.is_none()))
    }
}

impl<D: Database, C: TableSinkConfig> FindRowsByOffset for TableSink<D, C> {
    fn traced_tables(&self, topic: &str) -> Result<Vec<TableWithSourceOffsets>, String> {
        self.mappings.traced_tables(topic)
    }

    fn produced_rows(
        &self,
        topic: &str,
        tables: &[TableWithSourceOffsets],
        records: &[Record<'_>],
    ) -> Result<Vec<ProducedRows>, Failure> {
        self.mappings.produced_rows(topic, tables, records)
    }
}

#[async_trait]
impl<S: Store<Tx = D::Tx>, D: Database, C: TableSinkConfig> Sink<S> for TableSink<D, C> {
    const KIND: &'static str = D::DIALECT.kind;
    const STATEMENTS: Statements = Statements::Known;
    type Config = C;

    async fn open(config: C, topics: &[String], tx: &mut S::Tx) -> Result<Self, SinkError> {
        Self::open(&config, topics, tx).await
    }

    async fn open_more(&self, config: C, topics: &[String], tx: &mut S::Tx) -> Result<Self, SinkError> {
        Self::open_with_cache(Some(self), &config, topics, tx).await
    }

    fn statements(&self) -> Statements {
        self.statements
    }

    fn target(&self, topic: &str) -> String {
        self.table(topic)
    }

    async fn holds_rows(&self, tx: &mut S::Tx, topic: &str) -> Result<bool, SinkError> {
        self.holds_rows(tx, topic).await
    }

    fn origin(&self, topic: &str) -> Option<Origin> {
        self.mappings.origin(topic)
    }

    fn outlook(&self, topic: &str, fields: &[&str]) -> Option<MappingSummary> {
        self.mappings.outlook(topic, fields)
    }

    fn account(&self, topic: &str, records: &[Record<'_>]) -> Option<Account> {
        self.mappings.account(topic, records)
    }

    fn preview(&self, record: &Record<'_>) -> Result<Option<Preview>, SinkError> {
        self.mappings.preview(record)
    }

    fn previews(&self, record: &Record<'_>) -> Result<Vec<(String, Preview)>, SinkError> {
        self.mappings.previews(record)
    }

    fn sums(&self, record: &Record<'_>) -> Vec<Vec<String>> {
        self.mappings.sums(record)
    }

    fn touches(&self, record: &Record<'_>) -> Touches {
        self.mappings.touches(record)
    }

    fn managed(&self, topic: &str) -> Vec<Managed> {
        self.mappings.managed(topic)
    }

    fn foresee(&self, records: &[Record<'_>]) -> Result<Option<Foreseen<Self>>, Failure> {
        let foreseen = self.mappings.foresee(records)?;
        Ok(foreseen.map(|Foreseen { alterations, sink }| Foreseen {
            alterations,
            sink: Self { mappings: sink, tables: TableCache::new(), ..*self },
        }))
    }

    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        self.encode(batch)
    }

    async fn write(&self, tx: &mut S::Tx, batch: &Batch) -> Result<Written, SinkError> {
        self.write(tx, batch).await
    }
}

/// The changes of a batch, grouped by table, for databases that build their statements while writing.
#[derive(Debug)]
pub struct BatchChanges<T> {
    /// One entry for each table that changes.
    pub work: Vec<TableChanges<T>>,
    /// The counts of what happened to the records.
    pub written: Written,
}

/// The changes that a batch makes to one table.
#[derive(Debug)]
pub struct TableChanges<T> {
    /// The table to change.
    pub table: Arc<T>,
    /// The write mode.
    pub mode: Mode,
    /// The indexes of the key columns.
    pub key: Vec<usize>,
    /// The rows to write and the keys to delete.
    pub changes: Changes,
    /// The index of the table in the targets of the mappings.
    pub target: usize,
}

impl<T: Table> BatchChanges<T> {
    /// See [`Database::truncates`].
    pub fn truncates(&self) -> Vec<(&T, RecordPosition)> {
        self.work.iter().filter_map(|work| Some((&*work.table, work.changes.truncate()?))).collect()
    }

    /// Encodes a batch. `same` lists keys that differ in their bytes but are equal for the database.
    ///
    /// # Errors
    /// Returns all bad records of the batch.
    pub fn new(mappings: &TopicMappings<T>, batch: &Batch, same: &EqualKeys) -> Result<Self, SinkError> {
        let planned = mappings.encode_same(batch, same)?;
        let work = planned.targets.into_iter().filter_map(|(index, changes)| {
            let target = mappings.targets().get(index)?;
            let (table, key) = (Arc::clone(&target.table), target.key.clone());
            Some(TableChanges { table, mode: target.mode, key, changes, target: index })
        });
        Ok(Self { work: work.collect(), written: planned.written })
    }
}
