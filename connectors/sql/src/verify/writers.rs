//! Finds out what else has written a table: rows from before the sink's start, and other sinks.

use std::collections::BTreeSet;

use oncesink_engine::Failure;
use oncesink_engine::config::SinkSection;
use oncesink_engine::internal::tables::TableOwners;
use oncesink_engine::position::StartPolicy;

use super::doubts::{Cause, Causes, Evidence, Scope, list};
use super::model::TableModel;
use super::report::VerificationGap;
use super::sources::Sources;
use crate::offsets::writers::Writers;
use crate::offsets::{Session, SqlStore};
use oncesink_mapping::internal::replica::TableObject;

/// What the internal tables say about other sources of rows.
pub(super) struct OtherWriters {
    group: String,
    /// The topics that are verified.
    topics: BTreeSet<String>,
    writers: Writers,
}

impl OtherWriters {
    pub(super) async fn read<S: SqlStore>(
        tx: &mut S::Tx,
        group: &str,
        sources: &Sources,
    ) -> Result<Self, Failure> {
        let writers = Writers::read(&mut Session::with_rows::<S>(tx)).await?;
        let topics = sources.topics.keys().map(ToString::to_string).collect();
        Ok(Self { group: group.to_owned(), topics, writers })
    }

    /// Returns the causes for which a table can have rows or values that are not the sink's.
    pub(super) fn causes(
        &self,
        model: &TableModel,
        sink: &SinkSection,
        sources: &Sources,
        owners: &TableOwners,
    ) -> Causes {
        let name = model.table().display();
        let destination = &model.destination;
        let mut causes = Causes::default();

        let partitions = sources.of_topics(&destination.topics);
        let was_taken_over = partitions.iter().any(|partition| partition.history.was_taken_over);
        let initial = self.writers.initial_rows(&name, &self.group, owners).filter(|_| !was_taken_over);
        let skips_first_offsets = partitions.iter().any(|partition| partition.history.start() > 0);
        let was_checked =
            destination.must_start_empty && !sink.into_rows && sink.start != StartPolicy::Latest;
        match initial.map(|initial| initial.count) {
            _ if destination.only_updates => {}
            Some(Some(0)) => {}
            Some(rows_max) => {
                let count = match rows_max {
                    Some(1) => "1 row".to_owned(),
                    Some(count) => format!("{count} rows"),
                    None => "rows".to_owned(),
                };
                let message = format!("the table had {count} when the sink started");
                causes.add(Cause::EarlierRows, Scope::OtherRows, Evidence::Untraceable, rows_max, &message);
            }
            None if was_taken_over || sink.start_group.is_some() || !was_checked => {
                let evidence = if skips_first_offsets && (was_taken_over || sink.start_group.is_some()) {
                    Evidence::Untraceable
                } else {
                    Evidence::Possible
                };
                let message = "it is not recorded whether the table had rows when the sink started";
                causes.add(Cause::EarlierRows, Scope::OtherRows, evidence, None, message);
            }
            None => {}
        }

        let mut writers =
            self.writers.others(&name, &self.group, |topic| self.topics.contains(topic), owners);
        writers.retain(|writer| writer.has_read && !writer.is_predecessor);
        if let Some(names) = list(&Vec::from_iter(writers.iter().map(ToString::to_string))) {
            // Rows that another sink creates for this one to update are not compared.
            let is_affected = !destination.only_updates && writers.iter().any(|writer| writer.is_certain);
            let evidence = if is_affected { Evidence::Untraceable } else { Evidence::Possible };
            let message = if writers.iter().all(|writer| writer.is_certain) {
                format!("the table is also written by {names}")
            } else {
                format!("the table may also have been written by {names}")
            };
            let may_change_rows = writers.iter().any(|writer| writer.may_change_rows);
            let scope = if may_change_rows { Scope::AllRows } else { Scope::AnyKey };
            causes.add(Cause::SharedTable, scope, evidence, None, &message);
        }

        causes
    }

    /// Returns a gap if the sink began at the start of the log, and another group has read earlier records.
    pub(super) fn expired_before_start(
        &self,
        sink: &SinkSection,
        sources: &Sources,
    ) -> Option<VerificationGap> {
        let mut missed = Vec::new();
        for (group, histories) in self.writers.histories.iter().filter(|(group, _)| **group != self.group) {
            for partition in &sources.partitions {
                let Some(other) = histories.get(&partition.place) else { continue };
                let start = partition.history.start();
                if other.sink.is_some() && other.stored > 0 && other.start() < start {
                    missed.push(format!("{} before offset {start} (group {group})", partition.place));
                }
            }
        }
        let missed =
            list(&missed).filter(|_| sink.start == StartPolicy::Earliest && sink.start_group.is_none())?;
        let message = format!(
            "another consumer group has read records that this sink never received: {missed}. If this sink \
             rebuilds that group's table, its own table lacks their rows"
        );
        Some(VerificationGap::new("late_start", message))
    }
}

/// Notes the tables that share their rows, because the sink writes both a table and one of its partitions.
pub(super) fn note_shared_partitions(models: &mut [TableModel]) {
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
