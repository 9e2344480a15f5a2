//! The sink of tables, the same for every database: opened against the catalog, then a function of batch and transaction.
//!
//! Invariant: immutable once opened; whatever changes in the catalog is found in `write` and answered by opening again.

use std::collections::BTreeSet;
use std::marker::PhantomData;
use std::sync::Arc;

use async_trait::async_trait;
use oncesink_engine::store::Store;
use oncesink_engine::tables::{Foreseen, Managed};
use oncesink_engine::{
    Account, Batch, Class, Encoded, Failure, Origin, Outlook, Preview, Reason, Record, Sink, SinkError,
    Statements, Touches, Written,
};

use crate::compat::capability::Target;
use crate::config::Way;
use crate::inspect::dry::Declarer;
use crate::offsets::undo::{TracedTable, TracesRows};
use crate::plan::{Changes, Config, Mappings, Mode, RecordAt, Same, Section, Table, TableKeys, TableName};
use crate::read_tables::ReadTables;
use crate::route::topic::Taker;
use crate::statement::Statement;

/// A row of the offsets table: topic, partition, stored offset, and `sink: target, target`.
pub type Feed = (String, i32, i64, Option<String>);

/// Whether that partition is written into this target.
fn feeds((_, _, _, sink): &Feed, target: &str) -> bool {
    let targets = sink.as_ref().and_then(|sink| sink.split_once(": "));
    targets.is_some_and(|(_, targets)| format!(", {targets}, ").contains(&format!(", {target}, ")))
}

/// What a database has of its own, for a sink of its tables.
///
/// # Errors
/// `Fatal` for what a person must fix, naming the table or the key and the remedy; the database's errors by class.
#[async_trait]
pub trait Database: Send + Sync + 'static {
    /// Which one it is.
    const TARGET: Target;
    /// Its tables as they are before they are made.
    const DECLARER: Declarer<Self::Table>;
    /// The transaction that rows and offsets share.
    type Tx: Send;
    /// A table as its catalog tells it.
    type Table: Table;
    /// What `write` does for a batch.
    type Plan: Send + Sync + 'static;

    /// Reads a table and checks that it can take rows exactly once by these keys.
    async fn read(
        tx: &mut Self::Tx,
        name: &TableName,
        section: &str,
        keys: &Section,
    ) -> Result<Self::Table, SinkError>;

    /// The full name that a table would get, as its catalog will spell it; none where something has that name, or no table can.
    async fn vacancy(tx: &mut Self::Tx, name: &TableName) -> Result<Option<TableName>, SinkError>;

    /// Prepares a statement of the file; the columns of the answer are its parameters.
    async fn prepare(tx: &mut Self::Tx, statement: Statement) -> Result<Self::Table, SinkError>;

    /// The partitions that have a stored offset in this database, of whatever group.
    async fn feeds(tx: &mut Self::Tx) -> Result<Vec<Feed>, SinkError>;

    /// The tables that a plan empties, each with the record that asks for it.
    fn truncates(plan: &Self::Plan) -> Vec<(&Self::Table, RecordAt)>;

    /// Whether two topics go into one table.
    fn is_same(one: &Self::Table, other: &Self::Table) -> bool;

    /// Whether it holds rows.
    async fn holds_rows(tx: &mut Self::Tx, table: &Self::Table) -> Result<bool, SinkError>;

    /// Turns a batch into what is written.
    fn plan(mappings: &Mappings<Self::Table>, batch: &Batch) -> Result<Self::Plan, SinkError>;

    /// Writes it.
    async fn write(
        tx: &mut Self::Tx,
        batch: &Batch,
        mappings: &Mappings<Self::Table>,
        plan: &Self::Plan,
    ) -> Result<Written, SinkError>;
}

/// JSON objects as rows of the tables that their topics name. `C` says where they go: a [`Config`], as programs make it, or [`Keys`](crate::plan::Keys), which has all that
/// a file says.
#[derive(Debug)]
pub struct TableSink<D: Database, C = Config> {
    mappings: Mappings<D::Table>,
    tables: ReadTables<D>,
    statements: Statements,
    keys: PhantomData<fn() -> C>,
}

impl<D: Database, C> TableSink<D, C> {
    /// Opened for these tables already.
    #[doc(hidden)]
    pub fn of(mappings: Mappings<D::Table>) -> Self {
        Self { mappings, tables: ReadTables::new(), statements: Statements::Known, keys: PhantomData }
    }

    /// What is mapped where.
    #[doc(hidden)]
    pub fn mappings(&self) -> &Mappings<D::Table> {
        &self.mappings
    }

    /// The tables that a topic's rows go to; the topic's name for a topic that was not there when the sink was opened.
    pub fn table(&self, topic: &str) -> String {
        let Some(mappings) = self.mappings.all_of(topic) else { return topic.to_owned() };
        // Sorted: this is a part of the sink's identity, and the order of its sections is not.
        let tables: BTreeSet<String> = mappings.iter().map(|mapping| mapping.table.display()).collect();
        if tables.is_empty() { "no table".to_owned() } else { Vec::from_iter(tables).join(", ") }
    }

    /// Whether the table of a topic holds rows that a first pass would add to: not asked where a record that comes again changes nothing.
    ///
    /// # Errors
    /// The server's, by class.
    pub async fn holds_rows(&self, tx: &mut D::Tx, topic: &str) -> Result<bool, SinkError> {
        for mapping in self
            .mappings
            .all_of(topic)
            .unwrap_or_default()
            .into_iter()
            .filter(|mapping| (mapping.doubles() || mapping.may_double()) && mapping.absent.is_none())
        {
            // Of a statement no table is known, and the rows that are updated are there anyway: these go by whether anybody has written the topic here.
            let holds = if mapping.is_statement() || mapping.mode == Mode::Update {
                Self::was_fed(tx, topic, &mapping.table).await?
            } else if mapping.may_double() {
                // Rows from elsewhere are what this mode is for.
                Self::was_fed(tx, topic, &mapping.table).await? && D::holds_rows(tx, &mapping.table).await?
            } else {
                D::holds_rows(tx, &mapping.table).await?
            };
            if holds {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether any group has written this topic into this table.
    async fn was_fed(tx: &mut D::Tx, topic: &str, table: &D::Table) -> Result<bool, SinkError> {
        let all = D::feeds(tx).await?;
        Ok(all.iter().any(|feed| feed.0 == topic && feed.2 > 0 && feeds(feed, &table.display())))
    }

    /// Turns a batch into what is written.
    ///
    /// # Errors
    /// All bad records of the batch.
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

    /// No record is bad while a table can still be made to fit it.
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

    /// Deletes were passed over for want of a table, which somebody may have made and filled since.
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

    /// Writes what [`TableSink::encode`] made of the batch, or encodes it first.
    ///
    /// # Errors
    /// The server's, by class. Where `session_alive` is false the connection must be closed.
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

    /// A truncate is in order with the records of its own partition only: rows from anywhere else may be newer than it, or older and yet to come.
    async fn may_truncate(
        &self,
        tx: &mut D::Tx,
        batch: &Batch,
        table: &str,
        from: RecordAt,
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
        let is_other = |feed: &Feed| {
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

impl<D: Database, C: TableKeys> TableSink<D, C> {
    /// Finds every topic's table and checks that it can take rows exactly once.
    ///
    /// # Errors
    /// `Fatal` for what a person must fix, naming the table or the key and the remedy; the server's errors by class.
    pub async fn open(config: &C, topics: &[String], tx: &mut D::Tx) -> Result<Self, SinkError> {
        Self::open_behind(None, config, topics, tx).await
    }

    async fn open_behind(
        before: Option<&Self>,
        config: &C,
        topics: &[String],
        tx: &mut D::Tx,
    ) -> Result<Self, SinkError> {
        let mut sink = Self::of(Mappings::default());
        // What is read in any case comes first: one table must not be there twice, as it was and as it is.
        let before = |topic: &str| before.filter(|sink| sink.has_tables_of(topic)).map(|sink| &sink.tables);
        let mut found =
            Vec::from_iter(topics.iter().enumerate().map(|(nth, topic)| (nth, topic, Vec::new())));
        found.sort_by_key(|(_, topic, _)| before(topic).is_some());
        for (_, topic, sections) in &mut found {
            for (name, section) in config.sections(topic) {
                let wrong = |error: String| Failure::configuration(format!("{name}: {error}"));
                let table = if section.way == Way::Skip {
                    sections.push(Taker::Skip(section.when));
                    continue;
                } else if let Some(sql) = &section.sql {
                    sink.statements = Statements::Foreign;
                    let wrong = |error: String| wrong(sql.mistake(&format!("sql: {error}")));
                    let statement = Statement::of(&sql.value, &section, D::TARGET).map_err(wrong)?;
                    Arc::new(D::prepare(tx, statement).await.map_err(|error| match error {
                        SinkError::Failed(failure)
                            if !matches!(
                                failure.class,
                                Class::Transient | Class::Timeout | Class::WrongServer
                            ) =>
                        {
                            wrong(format!("the database rejects the statement: {failure}")).into()
                        }
                        passing => passing,
                    })?)
                } else {
                    let table = section.table(topic).map_err(wrong)?;
                    if section.creates
                        && let Some(vacant) = D::vacancy(tx, &table).await?
                    {
                        sections.push(D::DECLARER.before(section, vacant).map_err(wrong)?);
                        continue;
                    }
                    sink.tables.get(tx, (name.clone(), table), &section, before(topic)).await?
                };
                sections.push(D::DECLARER.onto(section, table).map_err(wrong)?);
            }
        }
        // All writers write their tables in one order.
        found.sort_by_key(|(nth, ..)| *nth);
        for (_, topic, sections) in found {
            sink.mappings.add_sections(topic, sections);
        }
        Ok(sink)
    }

    fn has_tables_of(&self, topic: &str) -> bool {
        self.mappings.all_of(topic).is_some_and(|all| all.iter().all(|mapping| mapping.absent.is_none()))
    }
}

impl<D: Database, C> TracesRows for TableSink<D, C> {
    fn traced_tables(&self, topic: &str) -> Result<Vec<TracedTable>, String> {
        self.mappings.traced_tables(topic)
    }
}

#[async_trait]
impl<S: Store<Tx = D::Tx>, D: Database, C: TableKeys> Sink<S> for TableSink<D, C> {
    const KIND: &'static str = D::TARGET.kind();
    const STATEMENTS: Statements = Statements::Known;
    type Config = C;

    async fn open(config: C, topics: &[String], tx: &mut S::Tx) -> Result<Self, SinkError> {
        Self::open(&config, topics, tx).await
    }

    async fn open_more(&self, config: C, topics: &[String], tx: &mut S::Tx) -> Result<Self, SinkError> {
        Self::open_behind(Some(self), &config, topics, tx).await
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

    fn outlook(&self, topic: &str, fields: &[&str]) -> Option<Outlook> {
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
            sink: Self { mappings: sink, tables: ReadTables::new(), ..*self },
        }))
    }

    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        self.encode(batch)
    }

    async fn write(&self, tx: &mut S::Tx, batch: &Batch) -> Result<Written, SinkError> {
        self.write(tx, batch).await
    }
}

/// Changes of a batch by table, for databases that make their statements while they write.
#[derive(Debug)]
pub struct Plan<T> {
    /// One for each table that changes.
    pub work: Vec<Work<T>>,
    /// What became of the records.
    pub written: Written,
}

/// What is to be done to one table.
#[derive(Debug)]
pub struct Work<T> {
    /// The table.
    pub table: Arc<T>,
    /// How.
    pub mode: Mode,
    /// Its key, by the columns' places.
    pub key: Vec<usize>,
    /// Rows and deletes.
    pub changes: Changes,
    /// Index among the mappings' targets.
    pub target: usize,
}

impl<T: Table> Plan<T> {
    /// See [`Database::truncates`].
    pub fn truncates(&self) -> Vec<(&T, RecordAt)> {
        self.work.iter().filter_map(|work| Some((&*work.table, work.changes.truncate()?))).collect()
    }

    /// What a batch comes to. `same` are keys that only the database knows to be one.
    ///
    /// # Errors
    /// All bad records of the batch.
    pub fn of(mappings: &Mappings<T>, batch: &Batch, same: &Same) -> Result<Self, SinkError> {
        let planned = mappings.encode_same(batch, same)?;
        let work = planned.targets.into_iter().filter_map(|(index, changes)| {
            let target = mappings.targets().get(index)?;
            let (table, key) = (Arc::clone(&target.table), target.key.clone());
            Some(Work { table, mode: target.mode, key, changes, target: index })
        });
        Ok(Self { work: work.collect(), written: planned.written })
    }
}
