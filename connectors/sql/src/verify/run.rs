//! The steps of a verification: take the snapshot, then replay and compare each group of related tables.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use oncesink_engine::config::OnBadRecord;
use oncesink_engine::store::{Store, StoredSinkName};
use oncesink_engine::verify::{RangeChunk, TopicRangeReader};
use oncesink_engine::{Failure, SinkError, SinkSettings, Topics};
use oncesink_mapping::internal::DestinationTable;

use super::compare::{ComparisonSide, TableComparison};
use super::doubts::TableReplayFacts;
use super::history::{self, length};
use super::replay::{ReplayCounters, Replayer};
use super::report::{RecordCounts, SinkReport, TableReport, VerificationGap, VerifyOutcome};
use super::sources::{ReplayFindings, SourceTopic};
use super::{RealTableBehaviour, ScratchOptions, VerifiableDatabase, VerifyRequest, query};
use crate::TableSink;
use crate::plan::{ConfiguredTableMappings, Table};

/// Rolling back to this savepoint releases the locks that reading a table has taken.
const READING: &str = "SAVEPOINT oncesink_reading";
const END_OF_READING: &str = "ROLLBACK TO SAVEPOINT oncesink_reading; RELEASE SAVEPOINT oncesink_reading";

/// Compares the tables of a sink with its topics.
///
/// # Errors
/// Fails if Kafka, the database or the schema registry fails, or if the sink cannot be opened.
pub async fn verify<D: VerifiableDatabase>(
    store: &D::Store,
    request: &VerifyRequest<'_>,
) -> Result<SinkReport, Failure> {
    let logs = TopicRangeReader::new(&SinkSettings::for_store(request.kafka, request.sink))?;
    let cluster = logs.monitor().cluster_id().await.map_err(|error| logs.failure(&error))?;
    let mut tx = D::snapshot(store).await?;
    let (mut sources, mut other_writers) = read_sources::<D>(&mut tx, request).await?;
    let sink = open::<D>(&mut tx, request, &sources).await?;
    let destinations = sink.mappings().destinations();
    for source in &mut sources {
        if destinations.iter().any(|destination| destination.topics.contains(&source.name)) {
            let identity = StoredSinkName::new(&request.sink.name, &sink.table(&source.name)).to_string();
            source.locate(&logs, &cluster, &identity).await?;
        }
    }
    other_writers.extend(history::other_groups::<D::Store>(&mut tx, &request.sink.group).await?);

    let records = RecordCounts {
        skipped_offsets: sources
            .iter()
            .flat_map(SourceTopic::histories)
            .map(|history| history.skipped())
            .sum(),
        ..RecordCounts::default()
    };
    let mut run = VerificationRun::<D> {
        store,
        request,
        logs: &logs,
        sink: &sink,
        destinations: &destinations,
        other_writers,
        offsets_read: 0,
        offsets_total: sources.iter().map(offsets_of).sum(),
        sources,
        records,
        scratch_tables: 0,
    };
    let mut tables = Vec::new();
    for group in related(&destinations) {
        tables.extend(run.group(&mut tx, &group).await?);
    }
    store.rollback(tx).await;
    tables.sort_by(|one, other| one.table.cmp(&other.table));
    Ok(SinkReport::new(&request.sink.name, run.records, tables, run.limits()))
}

/// Returns the topics of the sink, and the topic and the sink of the group's other stored offsets.
async fn read_sources<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    request: &VerifyRequest<'_>,
) -> Result<(Vec<SourceTopic>, Vec<(String, String)>), Failure> {
    let sink = request.sink;
    let topics = Topics::parse(&sink.topics).map_err(Failure::fatal)?;
    let mut sources: BTreeMap<String, SourceTopic> =
        topics.names().iter().map(|name| (name.to_string(), SourceTopic::default())).collect();
    let mut others = Vec::new();
    for (place, history) in history::read::<D::Store>(tx, &sink.group).await? {
        if topics.select(&place.topic) {
            sources.entry(place.topic.to_string()).or_default().add(place.partition, history);
        } else if history.stored > 0 {
            others.extend(history.sink.map(|sink| (place.topic.to_string(), sink)));
        }
    }
    let policies = history::start_policies::<D::Store>(tx, &sink.group).await?;
    for (name, source) in &mut sources {
        source.name.clone_from(name);
        source.check_start_known(sink, topics.is_named(name), policies.get(name).map(String::as_str));
    }
    Ok((sources.into_values().collect(), others))
}

async fn open<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    request: &VerifyRequest<'_>,
    sources: &[SourceTopic],
) -> Result<TableSink<D, ConfiguredTableMappings>, Failure> {
    let keys = request
        .sink
        .sink_config::<ConfiguredTableMappings>()
        .map_err(|error| Failure::fatal(error.to_string()))?;
    let topics: Vec<String> = sources.iter().map(|source| source.name.clone()).collect();
    D::execute(tx, READING).await?;
    let sink = TableSink::open(&keys, &topics, tx).await.map_err(|error| match error {
        SinkError::Failed(failure) => failure,
        SinkError::Bad(_) => Failure::fatal("the sink reported a bad record before it had read any"),
    })?;
    D::execute(tx, END_OF_READING).await?;
    Ok(sink)
}

fn offsets_of(source: &SourceTopic) -> u64 {
    source.partitions.values().flat_map(|partition| &partition.ranges).copied().map(length).sum()
}

/// Groups the tables that share a topic, so that each topic is read once. Only the scratch tables of one
/// group exist at a time, because each of them costs locks and space.
fn related<T>(destinations: &[DestinationTable<T>]) -> Vec<Vec<&DestinationTable<T>>> {
    let mut groups: Vec<Vec<&DestinationTable<T>>> = Vec::new();
    for destination in destinations {
        let shares_topic = |group: &mut Vec<&DestinationTable<T>>| {
            group.iter().any(|other| !other.topics.is_disjoint(&destination.topics))
        };
        let mut merged: Vec<_> = groups.extract_if(.., shares_topic).flatten().collect();
        merged.push(destination);
        groups.push(merged);
    }
    groups
}

struct VerificationRun<'r, D: VerifiableDatabase> {
    store: &'r D::Store,
    request: &'r VerifyRequest<'r>,
    logs: &'r TopicRangeReader,
    sink: &'r TableSink<D, ConfiguredTableMappings>,
    destinations: &'r [DestinationTable<D::Table>],
    /// The topic and the sink of the stored offsets that are not verified here.
    other_writers: Vec<(String, String)>,
    sources: Vec<SourceTopic>,
    records: RecordCounts,
    offsets_read: u64,
    offsets_total: u64,
    /// The number of temporary tables so far, which makes their names unique.
    scratch_tables: usize,
}

/// One scratch table for each table of a group.
struct ScratchTables<'r, D: VerifiableDatabase> {
    replayer: Replayer<'r, D>,
    tables: Vec<(Arc<D::Table>, RealTableBehaviour)>,
}

impl<'r, D: VerifiableDatabase> VerificationRun<'r, D> {
    async fn group(
        &mut self,
        tx: &mut D::Tx,
        group: &[&DestinationTable<D::Table>],
    ) -> Result<Vec<TableReport>, Failure> {
        let is_in_group =
            |number: &usize| group.iter().any(|one| one.topics.contains(&self.sources[*number].name));
        let topics: Vec<usize> = (0..self.sources.len()).filter(is_in_group).collect();
        let depends_on_order: Vec<bool> = group.iter().map(|one| self.may_depend_on_order(one)).collect();

        D::execute(tx, "SAVEPOINT oncesink_group").await?;
        let forward = self.create(tx, group, &topics).await?;
        let reversed = match depends_on_order.contains(&true) {
            true => Some(self.create(tx, group, &topics).await?),
            false => None,
        };
        if let Some(statement) = D::READ_ONLY {
            D::execute(tx, statement).await?;
        }
        self.replay(tx, &forward.replayer, &topics, ComparisonSide::Expected).await?;
        for topic in &topics {
            self.sources[*topic].check_compaction(self.logs).await?;
        }
        let (mut reports, mut is_reversed_filled) = (Vec::new(), false);
        for (nth, depends_on_order) in depends_on_order.into_iter().enumerate() {
            let mut report = self.compare(tx, group, nth, &forward, None).await?;
            if let Some(reversed) = reversed.as_ref().filter(|_| depends_on_order)
                && report.result == VerifyOutcome::Different
            {
                if !std::mem::replace(&mut is_reversed_filled, true) {
                    self.offsets_total +=
                        topics.iter().map(|topic| offsets_of(&self.sources[*topic])).sum::<u64>();
                    self.replay(tx, &reversed.replayer, &topics, ComparisonSide::Reversed).await?;
                }
                report = self.compare(tx, group, nth, &forward, Some(&reversed.tables[nth].0)).await?;
            }
            reports.push(report);
        }

        let mut names = Vec::new();
        for scratch in [Some(&forward), reversed.as_ref()].into_iter().flatten() {
            names.extend(scratch.tables.iter().map(|(table, _)| table.sql()));
            names.extend(self.request.sink.dedupe.as_ref().map(|_| scratch.replayer.ids_table.clone()));
        }
        let drops: Option<Vec<String>> = names.iter().map(|name| D::drop_statement(name)).collect();
        let drops = drops.map_or("ROLLBACK TO SAVEPOINT oncesink_group".to_owned(), |drops| drops.join("; "));
        D::execute(tx, &format!("{drops}; RELEASE SAVEPOINT oncesink_group")).await?;
        Ok(reports)
    }

    /// Returns whether the rows of a table can depend on how the sink interleaved the partitions.
    fn may_depend_on_order(&self, destination: &DestinationTable<D::Table>) -> bool {
        let sources = self.sources.iter().filter(|source| destination.topics.contains(&source.name));
        let partitions = sources.flat_map(|source| source.partitions.values());
        // If bad records are skipped, the first of two records that violate a unique index wins.
        (!destination.only_inserts || self.request.sink.on_bad_record == OnBadRecord::Skip)
            && partitions.filter(|partition| !partition.ranges.is_empty()).count() > 1
    }

    fn next_name(&mut self) -> String {
        self.scratch_tables += 1;
        format!("oncesink_verify_{}", self.scratch_tables)
    }

    async fn create(
        &mut self,
        tx: &mut D::Tx,
        group: &[&DestinationTable<D::Table>],
        topics: &[usize],
    ) -> Result<ScratchTables<'r, D>, Failure> {
        let mut tables = Vec::new();
        for destination in group {
            let created = self.create_table(tx, destination).await;
            let doing = format!("creating a temporary table like {}", destination.table.display());
            let (table, mut facts) = created.map_err(|failure| failure.context(&doing))?;
            // An expression can fail for a record, and so can a constraint or a unique index on its result.
            facts.has_other_constraints |= !destination.computed.is_empty();
            facts.has_other_unique_indexes |= !destination.computed.is_empty();
            tables.push((Arc::new(table), facts));
        }
        let ids_table = D::temporary(tx, &self.next_name());
        if self.request.sink.dedupe.is_some() {
            D::execute(tx, &format!("CREATE TEMPORARY TABLE {ids_table} (id varchar(32) PRIMARY KEY)"))
                .await?;
        }
        let topics: Vec<_> =
            topics.iter().map(|number| (*number, self.sources[*number].name.as_str())).collect();
        let pairs: Vec<_> =
            group.iter().zip(&tables).map(|(one, (table, _))| (*one, Arc::clone(table))).collect();
        let mappings =
            self.sink.mappings().redirected(D::TABLE_FACTORY, &topics, &pairs).map_err(Failure::fatal)?;
        let sink = TableSink::of(mappings);
        Ok(ScratchTables {
            replayer: Replayer { store: self.store, section: self.request.sink, sink, ids_table },
            tables,
        })
    }

    async fn create_table(
        &mut self,
        tx: &mut D::Tx,
        destination: &DestinationTable<D::Table>,
    ) -> Result<(D::Table, RealTableBehaviour), Failure> {
        // Records that a constraint refused are dead letters. Only if they were skipped must the scratch
        // table refuse them again.
        let refuses = self.request.sink.on_bad_record == OnBadRecord::Skip && !destination.only_updates;
        let mut options = ScratchOptions {
            name: self.next_name(),
            real_columns: destination.table.columns().len(),
            keys: destination.keys.iter().cloned().collect(),
            indexes: destination.replace_keys.iter().cloned().collect(),
            copies_unique_indexes: refuses || destination.uses_other_unique_indexes,
            copies_checks: refuses,
            is_partial: destination.only_updates,
        };
        // Constraints may refer to computed columns, which stay empty in the scratch table.
        if !destination.computed.is_empty() {
            (options.copies_unique_indexes, options.copies_checks) = (false, false);
        }
        let table = || D::TABLE_FACTORY.with_record_columns(&destination.table);
        if options.copies_unique_indexes {
            D::execute(tx, "SAVEPOINT oncesink_create").await?;
            if let Ok(created) = D::create(tx, table(), &options).await {
                D::execute(tx, "RELEASE SAVEPOINT oncesink_create").await?;
                return Ok(created);
            }
            // A constraint can refer to its table by name, or be invalid for a temporary table. The facts
            // about the table then say that its constraints were not copied.
            D::execute(tx, "ROLLBACK TO SAVEPOINT oncesink_create; RELEASE SAVEPOINT oncesink_create")
                .await?;
            (options.copies_unique_indexes, options.copies_checks) = (false, false);
            options.name = self.next_name();
        }
        D::create(tx, table(), &options).await
    }

    /// Replays the topics one partition after another. Only the first replay is counted.
    async fn replay(
        &mut self,
        tx: &mut D::Tx,
        replayer: &Replayer<'_, D>,
        topics: &[usize],
        side: ComparisonSide,
    ) -> Result<(), Failure> {
        let mut partitions: Vec<(&SourceTopic, i32)> = Vec::new();
        for source in topics.iter().map(|topic| &self.sources[*topic]) {
            partitions.extend(source.partitions.keys().map(|number| (source, *number)));
        }
        let is_first = matches!(side, ComparisonSide::Expected);
        if !is_first {
            partitions.reverse();
        }
        // Rows have to exist before they can be updated.
        partitions.sort_by_key(|(source, _)| self.sink.mappings().only_updates(&source.name));
        let ranges = partitions.into_iter().flat_map(|(source, number)| {
            source.partitions[&number].ranges.iter().map(move |range| (source.place(number), *range))
        });
        let mut pieces = self.logs.read(ranges.collect())?;
        let (mut uncounted_records, mut uncounted_findings) =
            (RecordCounts::default(), ReplayFindings::default());
        while let Some(piece) = pieces.next().await? {
            let (place, range) = match &piece {
                RangeChunk::Records(part) => (part.topic_partition().clone(), part.interval()),
                RangeChunk::Removed(place, range) => (place.clone(), *range),
            };
            let source = self.sources.iter_mut().find(|source| *source.name == *place.topic);
            let found = source.and_then(|SourceTopic { partitions, findings, .. }| {
                Some((partitions.get_mut(&place.partition)?, findings))
            });
            let (partition, findings) =
                found.ok_or_else(|| Failure::fatal(format!("{place} was read but not requested")))?;
            match piece {
                RangeChunk::Removed(..) => partition.note_removed(range),
                RangeChunk::Records(part) => {
                    let mut tally = match is_first {
                        true => ReplayCounters { records: &mut self.records, findings },
                        false => ReplayCounters {
                            records: &mut uncounted_records,
                            findings: &mut uncounted_findings,
                        },
                    };
                    let replayed = replayer.replay(tx, part, &partition.history, &mut tally).await;
                    replayed.map_err(|failure| failure.context(&format!("replaying {place}")))?;
                }
            }
            self.offsets_read += length(range);
            (self.request.progress)(self.offsets_read, self.offsets_total);
        }
        Ok(())
    }

    /// Compares the n-th table of a group.
    async fn compare(
        &self,
        tx: &mut D::Tx,
        group: &[&DestinationTable<D::Table>],
        nth: usize,
        forward: &ScratchTables<'_, D>,
        reversed: Option<&D::Table>,
    ) -> Result<TableReport, Failure> {
        let (destination, (scratch, facts)) = (group[nth], &forward.tables[nth]);
        let (real, name) = (&*destination.table, destination.table.display());
        let usage = |table: &D::Table| forward.replayer.sink.mappings().usage(table);
        let has_deletes = |parent: &String| {
            let is_parent = |other: &DestinationTable<D::Table>| other.table.display() == *parent;
            match group.iter().position(|other| is_parent(other)) {
                Some(position) => usage(&forward.tables[position].0).has_deletes,
                None => self.destinations.iter().any(|other| is_parent(other) && other.may_delete),
            }
        };
        let has_statement = |topic: &String| self.sink.mappings().runs_custom_sql(topic);
        let may_refuse = |(other, (_, facts)): (&&DestinationTable<D::Table>, &(_, RealTableBehaviour))| {
            let needs_rows = other.only_updates && !std::ptr::eq(*other, destination);
            (needs_rows || facts.has_other_constraints || facts.has_other_unique_indexes)
                && !other.topics.is_disjoint(&destination.topics)
        };
        let evidence = TableReplayFacts {
            may_refuse_records: destination.topics.iter().any(has_statement)
                || group.iter().zip(&forward.tables).any(may_refuse),
            sink: self.request.sink,
            destination,
            facts,
            usage: &usage(scratch),
            other_writers: self.other_writers_of(&name),
            cascades_from: facts.cascades_from.iter().filter(|parent| has_deletes(parent)).cloned().collect(),
        };
        let layout = query::layout(&evidence);
        let mut comparison =
            TableComparison::new(&layout, &self.sources, &destination.topics, evidence.doubts(&self.sources))
                .with_examples(self.request.examples, self.request.shows_values);
        let mut tables = vec![(ComparisonSide::Expected, &**scratch), (ComparisonSide::Stored, real)];
        if let Some(reversed) = reversed {
            tables.push((ComparisonSide::Reversed, reversed));
            comparison.expect_reversed();
        }
        let failed = |failure: Failure| failure.context(&format!("comparing {name}"));
        D::execute(tx, READING).await?;
        let (rows, is_equal) = query::checksums::<D>(tx, [real, scratch], &layout).await.map_err(failed)?;
        if !is_equal {
            query::rows::<D>(tx, &tables, &mut comparison).await.map_err(failed)?;
        }
        D::execute(tx, END_OF_READING).await?;

        let counts = comparison.counts;
        let (examples, mut not_verified) = comparison.finish();
        for column in destination.computed.iter().map(|column| &real.columns()[*column].name) {
            let message = format!(
                "column {column} is computed by a SQL expression, which may have side effects. The expression \
                 was not run, so this column was not compared"
            );
            not_verified.push(VerificationGap::new("column_expression", message));
        }
        let mut columns: Vec<_> = layout.columns.iter().collect();
        columns.sort_by_key(|column| column.index);
        Ok(TableReport {
            table: name,
            result: VerifyOutcome::from_counts(counts, &not_verified),
            rows,
            counts,
            columns: columns.into_iter().map(|column| column.name.clone()).collect(),
            unwritten_columns: query::unwritten_columns(real, &layout, &destination.computed),
            examples,
            not_verified,
        })
    }

    fn other_writers_of(&self, table: &str) -> Vec<String> {
        let writers = self.other_writers.iter().filter_map(|(topic, identity)| {
            let sink = StoredSinkName::parse(identity)?;
            sink.has_table(table).then(|| format!("sink {} from {topic}", sink.name))
        });
        Vec::from_iter(writers.collect::<BTreeSet<_>>())
    }

    /// Returns what could not be compared and belongs to no existing table.
    fn limits(&self) -> Vec<VerificationGap> {
        let mut limits = Vec::new();
        if self.sources.iter().all(|source| source.partitions.is_empty()) {
            let message = format!(
                "the consumer group {} has no stored offsets for these topics, so there are no records to \
                 compare",
                self.request.sink.group
            );
            limits.push(VerificationGap::new("not_started", message));
        }
        for source in self.sources.iter().filter(|source| source.was_read()) {
            let (topic, mappings) = (&source.name, self.sink.mappings());
            if mappings.runs_custom_sql(topic) {
                let message = format!(
                    "{topic} has a table mapping with sql. Its statement cannot be replayed without changing \
                     your tables, so what it wrote was not compared"
                );
                limits.push(VerificationGap::new("custom_sql", message));
            }
            for table in mappings.absent_tables(topic) {
                let message =
                    format!("the sink has read {topic}, but table {} does not exist", table.display());
                limits.push(VerificationGap::new("no_table", message));
            }
        }
        limits
    }
}
