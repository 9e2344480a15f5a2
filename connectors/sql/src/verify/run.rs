//! The steps of a verification: replay most records, take the snapshot, replay the rest, and compare.

use std::collections::BTreeSet;

use oncesink_engine::internal::members::has_pattern;
use oncesink_engine::internal::sink::SinkFacts;
use oncesink_engine::internal::store::StoredSinkName;
use oncesink_engine::internal::tables::TableOwners;
use oncesink_engine::internal::verify::TopicRangeReader;
use oncesink_engine::store::Store;
use oncesink_engine::{Class, Failure, SinkSettings, Topics};

use super::doubts::{Cause, Doubts, list};
use super::history::{self, length};
use super::model::{RecentChanges, Storage, TableModel, link_cascades};
use super::predecessor::Predecessor;
use super::repair::{RepairPlan, count_repairs};
use super::replay::Lookups;
use super::report::{PredecessorReport, RecordCounts, SinkReport, VerificationGap};
use super::sources::{SourceTopic, Sources};
use super::topics::{is_outage, open, open_usable};
use super::writers::{OtherWriters, note_shared_partitions};
use super::{VerifiableDatabase, VerifyRequest, scratch};
use crate::TableSink;
use crate::offsets::SqlStore;
use crate::offsets::history::GroupHistory;
use crate::plan::ConfiguredTableMappings;

/// The number of offsets that may be left for the replay within the snapshot. If the sink writes faster than
/// the replay reads, more are left after the last round.
const SNAPSHOT_OFFSETS: u64 = 20_000;
const ROUNDS_MAX: usize = 5;

/// How often the replay is attempted while commands keep changing what it has read.
const ATTEMPTS_MAX: usize = 3;

/// The expected content of a sink's tables. It can be compared with the tables several times, and then reads
/// only the records that the sink has written in between.
pub struct Verification<'r, D: VerifiableDatabase> {
    pub(super) store: &'r D::Store,
    pub(super) request: &'r VerifyRequest<'r>,
    pub(super) logs: TopicRangeReader,
    pub(super) sink: TableSink<D, ConfiguredTableMappings>,
    pub(super) sources: Sources,
    pub(super) tables: Vec<TableModel>,
    pub(super) storage: Storage,
    pub(super) records: RecordCounts,
    pub(super) offsets_read: u64,
    /// The corrections that the last comparison has found.
    pub(super) plan: RepairPlan,
    /// The topics that were named or had stored offsets at the start, including those that cannot be written.
    known_topics: BTreeSet<String>,
    owners: TableOwners,
    /// Whether a reset, a replay of dead letters or a change of a table has made the replay useless.
    is_outdated: bool,
}

impl<'r, D: VerifiableDatabase> Verification<'r, D> {
    /// Reads the sink's tables and its history.
    ///
    /// # Errors
    /// Fails if the database fails, or if the sink cannot be opened.
    pub async fn new(store: &'r D::Store, request: &'r VerifyRequest<'r>) -> Result<Self, Failure> {
        let section = request.sink;
        let logs = TopicRangeReader::new(&SinkSettings::for_store(request.kafka, section))?
            .decoded_with(&section.schemas);
        let topics = Topics::parse(&section.topics).map_err(Failure::fatal)?;
        let mut sources = Sources::default();
        if let Some(group) = request.predecessor {
            sources.predecessor = Some(Predecessor::read(&logs, group, topics.clone()).await?);
        }

        let mut tx = D::snapshot(store).await?;
        let histories = histories::<D>(&mut tx, &section.group, &mut sources, &logs).await?;

        let stored = histories.keys().map(|place| &place.topic).filter(|topic| topics.select(topic));
        let known_topics = BTreeSet::from_iter(stored.chain(topics.names()).map(ToString::to_string));
        let mut names = known_topics.clone();
        let sink = open_usable::<D>(&mut tx, request, &mut names).await?;
        let mut tables = models::<D>(&mut tx, request, &sink, &names).await?;
        if !store.is_replica() {
            link_cascades::<D::Store>(&mut tx, &mut tables).await?;
        }

        for name in &names {
            let is_compared = tables.iter().any(|table| table.destination.topics.contains(name));
            let sink_and_tables =
                is_compared.then(|| StoredSinkName::new(&section.name, &sink.table(name)).to_string());
            sources.topics.insert(
                name.as_str().into(),
                SourceTopic { sink_and_tables, is_named: topics.is_named(name) },
            );
        }
        sources.update_histories(histories);

        let mut verification = Self {
            store,
            request,
            logs,
            sink,
            sources,
            tables,
            storage: Storage::new()?,
            records: RecordCounts::default(),
            offsets_read: 0,
            plan: RepairPlan::default(),
            known_topics,
            owners: TableOwners::default(),
            is_outdated: false,
        };
        if request.predecessor.is_some() {
            store.rollback(tx).await;
        } else {
            verification.read_start(tx).await?;
        }
        Ok(verification)
    }

    /// Reads what the internal tables say about the sink's start, and ends the transaction.
    async fn read_start(&mut self, mut tx: D::Tx) -> Result<(), Failure> {
        let section = self.request.sink;
        let sources = &mut self.sources;
        sources.mark_unknown_starts(
            section,
            &history::start_policies::<D::Store>(&mut tx, &section.group).await?,
        );

        let writers = OtherWriters::read::<D::Store>(&mut tx, &section.group, sources).await?;
        self.store.rollback(tx).await;

        if let Some(tables) = self.store.tables() {
            self.owners = tables.owners(&[]).await?;
        }
        for table in &mut self.tables {
            let had_rows =
                writers.causes(table, section, sources, &self.owners).0.contains_key(&Cause::EarlierRows);
            let had_log =
                sources.of_topics(&table.destination.topics).iter().any(|one| one.history.replaced > 0);
            table.initial =
                Doubts::when(had_rows, Cause::EarlierRows) | Doubts::when(had_log, Cause::OtherLog);
        }
        Ok(())
    }

    /// Compares the tables with the records that the sink has written by now.
    ///
    /// # Errors
    /// Fails if Kafka, the database or the schema registry fails.
    pub async fn compare(&mut self) -> Result<SinkReport, Failure> {
        for _ in 0..ATTEMPTS_MAX {
            if self.is_outdated {
                tracing::info!("a table or the history of the sink has changed, so the replay starts again");
                *self = Self::new(self.store, self.request).await?;
            }

            self.tables.iter_mut().for_each(|table| table.recent = None);
            self.approach().await?;
            if self.request.repair.is_some() {
                self.read_backlog().await?;
            }

            let mut tx = D::snapshot(self.store).await?;
            // The first query takes the snapshot, and the history of a predecessor must be read after that.
            let is_current = self.has_same_tables(&mut tx).await? && self.read_history(&mut tx).await?;
            let report = if is_current { Some(self.compare_in(&mut tx).await?) } else { None };
            self.store.rollback(tx).await;
            if let Some(report) = report {
                return Ok(report);
            }
        }

        Err(Failure::fatal(
            "tables were altered, offsets were reset or dead letters were replayed during each attempt to \
             verify the sink. Run the command again when that has ended",
        ))
    }

    /// Replays records without holding a snapshot, until few are left.
    pub(super) async fn approach(&mut self) -> Result<(), Failure> {
        for _ in 0..ROUNDS_MAX {
            let mut tx = D::snapshot(self.store).await?;
            let is_current = self.read_history(&mut tx).await?;
            self.store.rollback(tx).await;
            if !is_current {
                break;
            }
            let mut ranges = self.sources.ranges_to_replay(&self.logs).await?;
            // After a reset, the sink may read the later records again at any time.
            for (place, range) in ranges.iter_mut().filter(|_| self.request.predecessor.is_none()) {
                range.to =
                    range.to.min(self.sources.partitions[self.sources.index_of(place)?].history.stored);
            }
            ranges.retain(|(_, range)| range.from < range.to);
            let offsets: u64 = ranges.iter().map(|(_, range)| length(*range)).sum();
            self.replay(ranges, Lookups::Short(None)).await?;
            if offsets <= SNAPSHOT_OFFSETS {
                break;
            }
        }
        Ok(())
    }

    /// Reads the stored offsets and the events. Returns whether the replay so far is still valid.
    pub(super) async fn read_history(&mut self, tx: &mut D::Tx) -> Result<bool, Failure> {
        let histories = histories::<D>(tx, &self.request.sink.group, &mut self.sources, &self.logs).await?;
        let topics = Topics::parse(&self.request.sink.topics).map_err(Failure::fatal)?;
        // A pattern may have matched a new topic that writes one of the same tables.
        let has_new_topic = histories.iter().any(|(place, history)| {
            let is_new = !self.known_topics.contains(&*place.topic) && topics.select(&place.topic);
            if history.is_of_predecessor {
                return is_new;
            }
            let sink = history.sink.as_deref().filter(|_| is_new).and_then(StoredSinkName::parse);
            sink.is_some_and(|sink| {
                has_pattern(sink.target)
                    || self.tables.iter().any(|model| sink.has_table(&model.table().display()))
            })
        });
        self.is_outdated |= !self.sources.update_histories(histories) || has_new_topic;
        Ok(!self.is_outdated)
    }

    /// Replays the records up to the offsets that were last read, within the transaction that read them.
    pub(super) async fn replay_rest(&mut self, tx: &mut D::Tx) -> Result<(), Failure> {
        let ranges = self.sources.ranges_to_replay(&self.logs).await?;
        self.replay(ranges, Lookups::Within(tx)).await
    }

    async fn has_same_tables(&mut self, tx: &mut D::Tx) -> Result<bool, Failure> {
        let names = self.sources.topics.keys().map(ToString::to_string).collect();
        let now = match open::<D>(tx, self.request, names).await {
            Ok(sink) => sink.mappings().destinations(),
            Err(failure) if is_outage(&failure) => return Err(failure),
            // A table has become unusable, which the next attempt reports.
            Err(_) => Vec::new(),
        };
        self.is_outdated |= now.len() != self.tables.len()
            || now
                .iter()
                .zip(&self.tables)
                .any(|(now, model)| !D::is_same(now.table.downcast(), model.table().downcast()));
        Ok(!self.is_outdated)
    }

    async fn compare_in(&mut self, tx: &mut D::Tx) -> Result<SinkReport, Failure> {
        let section = self.request.sink;
        self.replay_rest(tx).await?;

        self.plan = RepairPlan::default();
        let mut late_start = None;
        let outside_causes = if let Some(predecessor) = &self.sources.predecessor {
            Vec::from_iter(self.tables.iter().map(|model| predecessor.causes(model)))
        } else {
            let writers = OtherWriters::read::<D::Store>(tx, &section.group, &self.sources).await?;
            self.plan.earlier_repairs = count_repairs::<D::Store>(tx, &section.group).await?;
            late_start = writers.expired_before_start(section, &self.sources);
            Vec::from_iter(
                self.tables.iter().map(|model| writers.causes(model, section, &self.sources, &self.owners)),
            )
        };
        let mut causes = Vec::from_iter(
            self.tables
                .iter()
                .zip(&outside_causes)
                .map(|(model, outside)| model.all_causes(&self.sources, outside)),
        );

        let mut records = RecordCounts {
            skipped_offsets: self.sources.partitions.iter().map(|one| one.history.skipped()).sum(),
            unread: self.sources.unread_offsets,
            ..self.records
        };

        let mut tables = Vec::new();
        let mut gaps = self.uncovered_topics(tx).await?;
        for index in 0..self.tables.len() {
            let compared = self.compare_table(tx, index, &mut causes, &mut records).await;
            let model = &mut self.tables[index];
            model.recent = self.request.repair.map(|_| RecentChanges::default());
            let name = model.table().display();
            match compared {
                Ok(report) => tables.push(report),
                Err(failure) => {
                    if is_outage(&failure)
                        || failure.class == Class::Fatal
                        || scratch::abandon::<D>(tx).await.is_err()
                    {
                        return Err(failure.context(&format!("comparing {name}")));
                    }
                    gaps.push(VerificationGap::new(
                        "unusable_table",
                        format!("table {name} was not compared: {failure}"),
                    ));
                }
            }
        }
        tables.sort_by(|one, other| one.table.cmp(&other.table));

        let stopped = self.sources.partitions.iter().filter(|partition| partition.history.is_stopped);
        let stopped = Vec::from_iter(stopped.map(|partition| partition.place.to_string()));
        gaps.extend(self.gaps(&stopped));
        gaps.extend(late_start);

        Ok(SinkReport {
            stopped_partitions: stopped,
            predecessor: self.sources.predecessor.as_ref().map(|predecessor| PredecessorReport {
                group: predecessor.group.clone(),
                active: predecessor.is_active,
            }),
            ..SinkReport::new(&section.name, records, tables, gaps)
        })
    }

    /// Returns what could not be compared and belongs to no existing table.
    fn gaps(&self, stopped: &[String]) -> Vec<VerificationGap> {
        let reader = self.request.predecessor.map_or("the sink".to_owned(), |group| format!("group {group}"));
        let mut gaps = Vec::new();
        if let Some(stopped) = list(stopped) {
            let status = oncesink_engine::command_hints::command("status");
            let message = format!(
                "the sink has stopped in {stopped}, so later records are not being written. Run: {status}"
            );
            gaps.push(VerificationGap::new("stopped", message));
        }

        if let Some(lost) = list(&self.sources.expired_unread) {
            gaps.push(VerificationGap::new(
                "expired_unread",
                format!("Kafka has deleted {lost} before {reader} read them"),
            ));
        }

        let unreadable =
            self.sources.partitions.iter().filter(|partition| partition.unreadable_because.is_some());
        if let Some(places) = list(&Vec::from_iter(unreadable.map(|partition| partition.place.to_string()))) {
            let message = format!("no record of {places} was compared");
            gaps.push(VerificationGap::new("unreadable_log", message));
        }

        let was_read = |topic: &str| self.sources.of_topic(topic).any(|one| !one.history.ranges().is_empty());
        for topic in self.sources.topics.keys().filter(|topic| was_read(topic)) {
            if !self.sink.mappings().custom_sql(topic).is_empty() {
                let message = format!(
                    "{topic} has a table mapping with sql. Its statement cannot be replayed without changing \
                     your tables, so what it wrote was not compared"
                );
                gaps.push(VerificationGap::new("custom_sql", message));
            }

            let partitioned = self.sink.mappings().separate_partitions(topic).into_iter();
            gaps.extend(partitioned.map(|message| VerificationGap::new("source_partitions", message)));
            for table in self.sink.mappings().absent_tables(topic) {
                let message =
                    format!("{reader} has read {topic}, but table {} does not exist", table.display());
                gaps.push(VerificationGap::new("no_table", message));
            }

            for warning in self.sink.unusable_tables(topic) {
                let message = format!("table {} was not compared: {warning}", warning.subject);
                gaps.push(VerificationGap::new("unusable_table", message));
            }
            if self.request.predecessor.is_some() && self.sink.has_table_pattern(topic) {
                let message = format!(
                    "the tables that the records of {topic} name were not compared, because {reader} has not \
                     recorded them. To compare a table, give it a mapping with a fixed name"
                );
                gaps.push(VerificationGap::new("table_pattern", message));
            }
        }
        gaps
    }
}

/// Returns the histories of whoever has written the tables: the sink's own group, or its predecessor.
async fn histories<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    group: &str,
    sources: &mut Sources,
    logs: &TopicRangeReader,
) -> Result<GroupHistory, Failure> {
    match &mut sources.predecessor {
        Some(predecessor) => predecessor.histories(logs).await,
        None => history::read::<D::Store>(tx, group).await,
    }
}

async fn models<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    request: &VerifyRequest<'_>,
    sink: &TableSink<D, ConfiguredTableMappings>,
    topics: &BTreeSet<String>,
) -> Result<Vec<TableModel>, Failure> {
    let (mappings, mut models) = (sink.mappings(), Vec::new());
    let statements = BTreeSet::from_iter(topics.iter().flat_map(|topic| mappings.custom_sql(topic)));
    for destination in mappings.destinations() {
        let rules = D::rules(tx, destination.table.downcast()).await?;
        let mut model = TableModel::new(models.len(), destination, rules, request.sink);
        if request.repair.is_some() {
            model.objects = D::objects(tx, model.table().downcast()).await?;
        }
        statements.iter().for_each(|statement| model.note_statement(statement, D::DIALECT));

        // A record that a statement rejects has no row in this table either.
        if model.skips_bad_records
            && model.destination.topics.iter().any(|topic| !mappings.custom_sql(topic).is_empty())
        {
            model.note_untraced_rejections();
        }
        models.push(model);
    }

    note_shared_partitions(&mut models);
    Ok(models)
}
