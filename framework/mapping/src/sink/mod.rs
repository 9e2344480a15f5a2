//! The table sink that all SQL databases share. It reads the catalog when it is opened, and after that
//! depends only on the batch and the transaction.
//!
//! The *catalog* is the database's description of its tables. A *plan* is a batch that has been encoded for
//! one database, and is ready to be written.
//!
//! Invariant: an opened sink changes only by learning the surroundings of its mappings. If `write` detects a
//! change in the catalog, it fails with `StaleCatalog`, and the engine opens the sink again.

mod built_in;
mod bypassed_triggers;
mod changes;
mod database;
pub(crate) mod ddl_plan;
mod duplicates;
mod guards;
mod inferred_deletes;
mod keys;
mod locks;
mod lookup;
mod members;
mod missing_rows;
mod open;
mod outcome;
pub(crate) mod read_once;
pub(crate) mod read_tables;
mod reopen;
mod runs;
mod search;
mod shared_upserts;
mod steps;
mod templates;

use std::collections::BTreeSet;
use std::marker::PhantomData;

use async_trait::async_trait;
use oncesink_engine::internal::members::TableRequest;
use oncesink_engine::internal::sink::{BuiltInSink, Provenance};
use oncesink_engine::internal::tables::TargetTable;
use oncesink_engine::store::Store;
use oncesink_engine::tables::{Foreseen, Managed};
use oncesink_engine::{
    Account, Batch, Class, Encoded, Failure, MappingSummary, Origin, Preview, Record, Sink, SinkError,
    Statements, Touches, Written,
};

pub use self::changes::{BatchChanges, TableChanges};
pub use self::database::{Database, FoundTable, MemberEvent, StoredOffsetRow, member_events_query};
pub use self::duplicates::{blame_taken_id, blame_taken_ids};
pub use self::locks::add_lock_steps;
pub use self::outcome::{BatchSummary, MissingRow};
pub use self::runs::Run;
pub use self::search::{Findings, Search};
pub use self::shared_upserts::share_upserts;
pub use self::steps::{Operation, Step, StepRow};
use crate::config::{ConfiguredTableMappings, TableSinkConfig};
pub use crate::ddl::template::CopyPrivileges;
use crate::origin::{FindRowsByOffset, OffsetKey, ProducedRows, TableWithSourceOffsets};
use crate::sink::read_tables::TableCache;
pub use crate::table::behaviour::TableBehaviour;
use crate::table::column::Table;
pub use crate::table::insert_triggers::{InsertTriggers, NewRowRules};
pub use crate::table::trigger::{Trigger, TriggerForms};
use crate::typed_mappings::TopicMappings;

/// A sink that writes records as rows of the tables configured for their topics. `C` holds the options.
#[derive(Debug)]
pub struct TableSink<D: Database, C = ConfiguredTableMappings> {
    mappings: TopicMappings<D::Table>,
    /// The table definitions that were read, for reuse when the sink is opened for further topics.
    tables: TableCache<D>,
    /// The tables that were opened for patterns when this instance was made, each with its topic.
    opened: Vec<(String, TargetTable)>,
    /// Whether the sink runs only its own SQL, or also SQL from the configuration.
    statements: Statements,
    /// Whether a configured statement calls a stored procedure, which could commit the transaction.
    calls_procedure: bool,
    options: PhantomData<fn() -> C>,
}

impl<D: Database, C> TableSink<D, C> {
    /// Creates a sink from mappings whose tables have already been read.
    #[doc(hidden)]
    pub fn of(mappings: TopicMappings<D::Table>) -> Self {
        Self {
            mappings,
            tables: TableCache::new(),
            opened: Vec::new(),
            statements: Statements::Known,
            calls_procedure: false,
            options: PhantomData,
        }
    }

    /// Returns the mappings from topics to tables.
    #[doc(hidden)]
    pub fn mappings(&self) -> &TopicMappings<D::Table> {
        &self.mappings
    }

    /// Returns the names or the patterns of the tables that a topic is written to. For a topic that the sink
    /// was not opened for, it returns the topic's name.
    pub fn table(&self, topic: &str) -> String {
        let Ok(routes) = self.mappings.topic(topic) else { return topic.to_owned() };

        // Sort the names. They are part of the sink's stored identity, which must not depend on the order of
        // the sections.
        let tables: BTreeSet<String> =
            routes.configured_mappings().map(|mapping| mapping.table.display()).collect();
        if tables.is_empty() {
            "no table".to_owned()
        } else {
            tables.into_iter().collect::<Vec<_>>().join(", ")
        }
    }

    /// Encodes a batch for writing.
    ///
    /// # Errors
    /// Returns all bad records of the batch.
    pub fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        let plan = self.plan(batch)?;
        let rows = D::row_count(&plan);
        let encoded = Encoded::new(plan).with_rows(rows);

        // After the database has rejected a batch, the engine retries its records in ever smaller batches. If
        // one record fails alone, the engine compares it with records that need the same kinds of statement,
        // such as a delete, to tell a bad record from a broken table. No other batch needs those kinds
        // listed.
        let is_retry_of_one_record = batch.is_suspected() && batch.len() == 1;
        if !is_retry_of_one_record {
            return Ok(encoded);
        }

        let targets = self.mappings.encode(batch)?.targets;
        let statement_kinds =
            targets.iter().flat_map(|(target, changes)| changes.kinds().map(|kind| (*target, kind)));
        Ok(encoded.with_statements(statement_kinds.collect()))
    }

    /// Encodes a batch. If creating or altering a table would make its bad records fit, it returns
    /// `StaleCatalog` instead of reporting them.
    fn plan(&self, batch: &Batch) -> Result<D::Plan, SinkError> {
        let plan = D::plan(&self.mappings, batch);
        let Err(SinkError::Bad(bad)) = &plan else { return plan };

        // `foresee` finds the tables and columns that the records need. It returns `None` if there are none,
        // so `alterations` is never empty.
        let records: Vec<Record<'_>> = batch.records().collect();
        let foreseen = self.mappings.foresee(&records);
        let foreseen =
            foreseen.map_err(|failure| failure.of_tables(bad.iter().filter_map(|bad| bad.table.clone())));
        let Some(Foreseen { alterations, .. }) = foreseen? else { return plan };

        let failure =
            Failure::new(Class::StaleCatalog, format!("the records need {}", alterations[0].line()));
        Err(failure.of_tables(alterations.into_iter().map(|alteration| alteration.table)).into())
    }

    /// Writes the result of [`TableSink::encode`], or encodes the batch first if there is none.
    ///
    /// # Errors
    /// Returns the classified database error. If its [`Failure::session_alive`] is false, the connection must
    /// be closed.
    pub async fn write(&self, tx: &mut D::Tx, batch: &Batch) -> Result<Written, SinkError> {
        let plan = match batch.encoded::<D::Plan>() {
            Some(plan) => plan,
            None => &self.plan(batch)?,
        };

        self.ensure_missing_tables_still_missing(tx, batch).await?;
        let is_outdated = D::has_inferred_delete(plan) && self.read_surroundings(tx, batch).await?;
        let plan = if is_outdated { &self.plan(batch)? } else { plan };
        for (table, record) in D::truncates(plan) {
            self.check_truncate_allowed(tx, batch, &table.display(), record).await?;
        }

        let mut written = D::write(tx, batch, &self.mappings, plan).await;

        // A connector knows only what the database said. The mappings can add the cause and the fix.
        if let Err(SinkError::Bad(bad)) = &mut written {
            self.mappings.explain_missing_rows(batch, bad);
        }
        if let Err(error) = &mut written {
            duplicates::refer_to_manual(error);
            if D::has_inferred_delete(plan) {
                inferred_deletes::blame_rejected_delete(error, batch);
            }
        }

        if written.is_ok() {
            self.mappings.warn_about_repeated_snapshots(batch);
        }
        written
    }
}

impl<D: Database, C: TableSinkConfig> FindRowsByOffset for TableSink<D, C> {
    fn tables_with_source_offsets(&self, topic: &str) -> Result<Vec<TableWithSourceOffsets>, String> {
        if self.has_unsuitable_table(topic) {
            return Err(format!("a table of {} cannot be examined", self.table(topic)));
        }
        self.mappings.tables_with_source_offsets(topic)
    }

    fn offset_keys(&self, topic: &str) -> Vec<OffsetKey> {
        let Ok(routes) = self.mappings.topic(topic) else { return Vec::new() };
        routes.mappings().flat_map(|mapping| mapping.offset_keys()).collect()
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

// These methods only forward to the mappings and to the inherent methods of `TableSink`, some of which are in
// submodules. An inherent method takes precedence over a trait method of the same name, so none recurses.
#[async_trait]
impl<S: Store<Tx = D::Tx>, D: Database, C: TableSinkConfig> Sink<S> for TableSink<D, C> {
    const KIND: &'static str = D::DIALECT.kind;
    const PROVENANCE: Provenance = Provenance::BuiltIn;
    const STATEMENTS: Statements = Statements::Known;
    type Config = C;

    async fn open(config: C, topics: &[String], tx: &mut S::Tx) -> Result<Self, SinkError> {
        Self::open(&config, topics, tx).await
    }

    async fn open_more(&self, config: C, topics: &[String], tx: &mut S::Tx) -> Result<Self, SinkError> {
        Self::open_after(Some(self), BTreeSet::new(), &config, topics, tx).await
    }

    async fn reopen(
        &self,
        config: C,
        topics: &[String],
        doubted: &BTreeSet<String>,
        tx: &mut S::Tx,
    ) -> Result<Self, SinkError> {
        self.reopen(&config, topics, doubted, tx).await
    }

    async fn open_named(&self, request: &TableRequest, tx: &mut S::Tx) -> Result<Self, SinkError> {
        self.open_named(request, tx).await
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
        let previews = self.mappings.previews(record)?;
        duplicates::foresee_taken_id(&self.mappings, record, &previews)?;
        Ok(previews)
    }

    fn sums(&self, record: &Record<'_>) -> Vec<Vec<String>> {
        self.mappings.sums(record)
    }

    fn touches(&self, record: &Record<'_>) -> Touches {
        self.mappings.touches(record)
    }

    fn built_in(&self) -> &dyn BuiltInSink<S::Tx> {
        self
    }

    fn managed(&self, topic: &str) -> Vec<Managed> {
        self.mappings.managed(topic)
    }

    fn foresee(&self, records: &[Record<'_>]) -> Result<Option<Foreseen<Self>>, Failure> {
        let foreseen = self.mappings.foresee(records)?;
        Ok(foreseen.map(|Foreseen { alterations, sink }| Foreseen {
            alterations,
            sink: Self {
                mappings: TopicMappings::new(sink),
                tables: TableCache::new(),
                opened: Vec::new(),
                ..*self
            },
        }))
    }

    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        self.encode(batch)
    }

    async fn write(&self, tx: &mut S::Tx, batch: &Batch) -> Result<Written, SinkError> {
        self.write(tx, batch).await
    }
}
