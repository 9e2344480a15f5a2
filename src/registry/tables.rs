//! Looks up the abilities that only the connectors with SQL tables have.

use std::sync::Arc;

use futures_util::future::LocalBoxFuture;
use oncesink::config::{SinkKind, SinkSection};
use oncesink::internal::members::NamedTable;
use oncesink::internal::offline::{
    DdlPlan, DeclaredTable, DryRun, FieldSurvey, OfflineConnector, read_ddl_plan, read_named_tables,
};
use oncesink::internal::verify::{RowVisitor, VerifiableDatabase};
use oncesink::plan::ConfiguredTableMappings;
use oncesink::store::Store;
use oncesink::{Failure, OperableStore, Record, SinkError};

use super::ConnectorRegistry;
use super::inspector::SinkInspector;
use super::members::{membership, used_tables};
use crate::commands::init::create::TableCreator;
use crate::exit::CliError;

/// A transaction keeps a lock on each table that it has read, and a server has room for only a few thousand.
const TABLES_PER_SNAPSHOT: usize = 100;

type PlanResult = Result<Box<dyn DdlPlan>, SinkError>;

pub(super) type TableReader =
    for<'s> fn(&'s SinkInspector, &'s SinkSection, &'s [Arc<str>]) -> LocalBoxFuture<'s, PlanResult>;

/// Reads the tables of some topics in a transaction that is rolled back.
pub(super) async fn read_tables<D>(
    inspector: &SinkInspector,
    sink: &SinkSection,
    topics: &[Arc<str>],
) -> PlanResult
where
    D: VerifiableDatabase<Store: OperableStore>,
{
    let config = sink.sink_config().map_err(|error| Failure::configuration(error.to_string()))?;
    let used_tables = used_tables(&inspector.erased, &sink.group).await?;

    let mut tx = inspector.begin().await?;
    let plan = read_ddl_plan::<D>(config, topics, used_tables, tx.get_mut()).await;
    inspector.roll_back(tx).await;
    plan
}

pub(super) type NamedTableReader = for<'s> fn(
    &'s SinkInspector,
    &'s mut dyn DdlPlan,
    &'s [NamedTable],
) -> LocalBoxFuture<'s, Result<(), SinkError>>;

/// Adds the tables that the records of one topic name to a plan.
pub(super) async fn read_tables_of_records<D>(
    inspector: &SinkInspector,
    plan: &mut dyn DdlPlan,
    named: &[NamedTable],
) -> Result<(), SinkError>
where
    D: VerifiableDatabase<Store: OperableStore>,
{
    let tables_in_use = membership(inspector.erased.store()).await?.in_use.len();

    let mut tx = inspector.begin().await?;
    let read = read_named_tables::<D>(plan, named, tables_in_use, tx.get_mut()).await;
    inspector.roll_back(tx).await;
    read
}

pub(super) type FieldReader =
    for<'s> fn(&'s SinkSection, &'s mut dyn FieldSurvey) -> LocalBoxFuture<'s, Result<(), Failure>>;

/// Passes the stored rows to a survey, without blocking a writer.
pub(super) async fn read_fields<D>(sink: &SinkSection, survey: &mut dyn FieldSurvey) -> Result<(), Failure>
where
    D: VerifiableDatabase<Store: OperableStore>,
{
    let store = D::Store::of(sink, &sink.group, &crate::commands::operator_name())?;
    let queries = Vec::from_iter(survey.queries().into_iter().enumerate());

    for queries in queries.chunks(TABLES_PER_SNAPSHOT) {
        let (mut tx, mut scanned) = (D::snapshot(&store).await?, Ok(()));
        for (nth, query) in queries {
            let visit: &mut RowVisitor<'_> = &mut |row| survey.add_row(*nth, row);
            scanned = D::scan(&mut tx, query, visit).await;
            if scanned.is_err() {
                break;
            }
        }
        store.rollback(tx).await;
        scanned?;
    }
    Ok(())
}

impl ConnectorRegistry {
    /// Reads the stored rows for a survey of a sink's unknown fields.
    pub(crate) async fn read_fields(
        &self,
        sink: &SinkSection,
        survey: &mut dyn FieldSurvey,
    ) -> Result<(), Failure> {
        let reader = self.sink_entry(sink).and_then(|entry| entry.field_reader);
        reader.ok_or_else(|| Failure::configuration(has_no_tables(sink).message))?(sink, survey).await
    }

    /// Reads the tables of some topics. Returns `None` unless the sink is a bundled sink for SQL tables.
    pub(crate) async fn ddl_plan(&self, sink: &SinkSection, topics: &[Arc<str>]) -> Option<PlanResult> {
        let reader = self.sink_entry(sink)?.table_reader?;
        Some(async { reader(&*self.inspector(sink)?, sink, topics).await }.await)
    }

    /// Adds the tables that some records of a topic name to the result of [`Self::ddl_plan`].
    pub(crate) async fn add_named_tables(
        &self,
        sink: &SinkSection,
        plan: &mut dyn DdlPlan,
        topic: &str,
        records: &[Record<'_>],
    ) -> Result<(), SinkError> {
        let named = sink.schemas.answer(records, || plan.named_tables(topic, records)).await?;
        match self.sink_entry(sink).and_then(|entry| entry.named_table_reader) {
            Some(reader) if !named.is_empty() => reader(&*self.inspector(sink)?, plan, &named).await,
            _ => Ok(()),
        }
    }

    /// Returns the descriptions of the connectors that write to SQL tables.
    pub(crate) fn table_kinds(&self) -> impl Iterator<Item = SinkKind> {
        self.entries.iter().filter(|entry| entry.offline.is_some()).map(|entry| entry.connector.kind())
    }

    /// Returns the part of a sink's connector that works without a database connection.
    pub(crate) fn offline(&self, sink: &SinkSection) -> Result<&'static dyn OfflineConnector, CliError> {
        let offline =
            self.sink_entry(sink).and_then(|entry| entry.offline).ok_or_else(|| has_no_tables(sink))?;
        Ok(offline())
    }

    pub(crate) fn table_creator(&self, sink: &SinkSection) -> Result<&dyn TableCreator, CliError> {
        self.sink_entry(sink)
            .and_then(|entry| entry.table_creator.as_deref())
            .ok_or_else(|| has_no_tables(sink))
    }

    /// Computes what records of one topic would do to the declared tables.
    pub(crate) fn trial(
        &self,
        sink: &SinkSection,
        tables: &[DeclaredTable],
        topic: &str,
        records: &[Record<'_>],
    ) -> Result<DryRun, CliError> {
        let trial = self.offline(sink)?.trial(
            &sink.sink_config::<ConfiguredTableMappings>()?,
            tables,
            topic,
            records,
        );
        trial.map_err(|why| CliError::configuration(Failure::fatal(why).of_sink(&sink.name).to_string()))
    }
}

fn has_no_tables(sink: &SinkSection) -> CliError {
    CliError::configuration(format!(
        "{}: this command supports only sinks that write to postgres, mysql or sqlite tables",
        sink.name
    ))
}
