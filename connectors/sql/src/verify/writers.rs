//! Finds out what else has written a table: rows from before the sink's start, and other sinks.

use std::collections::{BTreeMap, BTreeSet};

use oncesink_engine::config::SinkSection;
use oncesink_engine::position::StartPolicy;
use oncesink_engine::store::StoredSinkName;
use oncesink_engine::tables::TableOwners;
use oncesink_engine::{Failure, TopicPartition};

use super::doubts::{Cause, Causes, Evidence, Scope, list};
use super::model::TableModel;
use super::report::VerificationGap;
use super::sources::Sources;
use crate::offsets::{InitialRows, STARTED, SqlStore, SqlTransaction, read_initial_rows, was_swapped_in};
use crate::plan::Table;
use crate::plan::replica::TableObject;

/// A stored offset that is not one of those that are verified.
struct OtherOffset {
    group: String,
    place: TopicPartition,
    sink: String,
    updated_at: i64,
    start: i64,
}

/// What the internal tables say about other sources of rows.
pub(super) struct OtherWriters {
    offsets: Vec<OtherOffset>,
    initial: BTreeMap<String, InitialRows>,
}

impl OtherWriters {
    pub(super) async fn read<S: SqlStore>(
        tx: &mut S::Tx,
        group: &str,
        sources: &Sources,
    ) -> Result<Self, Failure> {
        let starts = format!(
            "SELECT consumer_group, topic, partition_id, new_offset FROM @events@ WHERE kind = '{STARTED}'"
        );
        let starts = S::fetch(tx, &starts, &[])
            .await?
            .into_iter()
            .map(|row| Ok(((row.text(0)?, row.partition(1)?), row.int(3)?)));
        let starts = starts.collect::<Result<BTreeMap<_, _>, Failure>>()?;
        let query = format!(
            "SELECT consumer_group, topic, partition_id, sink, {} FROM @offsets@
             WHERE last_offset > 0 AND sink IS NOT NULL",
            (S::Transaction::DIALECT.milliseconds)("updated_at")
        );
        let mut offsets = Vec::new();
        for row in S::fetch(tx, &query, &[]).await? {
            let reader = (row.text(0)?, row.partition(1)?);
            if reader.0 != group || !sources.topics.contains_key(&reader.1.topic) {
                let (start, (group, place)) = (starts.get(&reader).copied().unwrap_or(0), reader);
                offsets.push(OtherOffset {
                    group,
                    place,
                    sink: row.text(3)?,
                    updated_at: row.int(4)?,
                    start,
                });
            }
        }
        Ok(Self { offsets, initial: read_initial_rows::<S>(tx, group).await? })
    }

    /// Returns the causes for which a table can have rows or values that are not the sink's.
    pub(super) fn causes<T: Table>(
        &self,
        model: &TableModel<T>,
        sink: &SinkSection,
        sources: &Sources,
        owners: &TableOwners,
    ) -> Causes {
        let (name, destination, mut causes) =
            (model.table().display(), &model.destination, Causes::default());
        // A table that was rebuilt had another name when the sink started.
        let id = owners.current.iter().find(|current| current.table == name).map(|current| &current.table_id);
        let first = owners.recorded.iter().find(|one| one.group == sink.group && Some(&one.table_id) == id);
        let partitions = sources.of_topics(&destination.topics);
        let was_taken_over = partitions.iter().any(|partition| partition.history.was_taken_over);
        let initial = self.initial.get(first.map_or(&name, |first| &first.table)).filter(|_| !was_taken_over);
        let is_late = partitions.iter().any(|partition| partition.history.start() > 0);
        let was_checked =
            destination.must_start_empty && !sink.into_rows && sink.start != StartPolicy::Latest;
        match initial.map(|initial| initial.count) {
            _ if destination.only_updates => {}
            Some(Some(0)) => {}
            Some(rows_max) => {
                let count = rows_max.map_or(String::new(), |count| format!(" ({count})"));
                let message = format!("the table had rows when the sink started{count}");
                causes.add(Cause::EarlierRows, Scope::OtherRows, Evidence::Untraceable, rows_max, &message);
            }
            None if was_taken_over || sink.start_group.is_some() || !was_checked => {
                let evidence = if is_late && (was_taken_over || sink.start_group.is_some()) {
                    Evidence::Untraceable
                } else {
                    Evidence::Possible
                };
                let message = "it is not recorded whether the table had rows when the sink started";
                causes.add(Cause::EarlierRows, Scope::OtherRows, evidence, None, message);
            }
            None => {}
        }
        let writers = self.offsets.iter().filter_map(|other| {
            let writer = StoredSinkName::parse(&other.sink).filter(|writer| writer.has_table(&name))?;
            // The rows of a writer that had ended are among those that the table had at the start.
            let is_retired = initial.is_some_and(|initial| other.updated_at < initial.counted_at)
                || was_swapped_in(owners, &name, &sink.group, &other.group);
            (!is_retired)
                .then(|| format!("sink {} (group {}) from {}", writer.name, other.group, other.place.topic))
        });
        if let Some(writers) = list(&Vec::from_iter(BTreeSet::from_iter(writers))) {
            // Rows that another sink creates for this one to update are not compared.
            let evidence = if destination.only_updates { Evidence::Possible } else { Evidence::Untraceable };
            let message = format!("the table is also written by {writers}");
            causes.add(Cause::SharedTable, Scope::AnyKey, evidence, None, &message);
        }
        causes
    }

    /// Returns a gap if the sink began at the start of the log, and another group has read earlier records.
    pub(super) fn expired_before_start(
        &self,
        sink: &SinkSection,
        sources: &Sources,
    ) -> Option<VerificationGap> {
        let missed = self.offsets.iter().filter_map(|other| {
            let start = sources.partitions[sources.index_of(&other.place).ok()?].history.start();
            (other.start < start)
                .then(|| format!("{} before offset {start} (group {})", other.place, other.group))
        });
        let missed = list(&Vec::from_iter(missed))
            .filter(|_| sink.start == StartPolicy::Earliest && sink.start_group.is_none())?;
        let message = format!(
            "another consumer group has read records that this sink never received: {missed}. If this sink \
             rebuilds that group's table, its own table lacks their rows"
        );
        Some(VerificationGap::new("late_start", message))
    }
}

/// Notes the tables that share their rows, because the sink writes both a table and one of its partitions.
pub(super) fn note_shared_partitions<T: Table>(models: &mut [TableModel<T>]) {
    let (names, mut pairs) = (Vec::from_iter(models.iter().map(|model| model.table().display())), Vec::new());
    for (child, model) in models.iter().enumerate() {
        for object in model.table().objects() {
            let TableObject::Ancestor { name, .. } = object else { continue };
            pairs.extend(names.iter().position(|other| other == name).map(|parent| (child, parent)));
        }
    }
    for (child, parent) in pairs {
        let message = format!("the sink writes both {} and its partition {}", names[parent], names[child]);
        for index in [child, parent] {
            models[index].causes.add(
                Cause::SharedTable,
                Scope::AllRows,
                Evidence::Untraceable,
                None,
                &message,
            );
        }
    }
}
