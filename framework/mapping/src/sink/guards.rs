//! Asks the database whether a write could duplicate or lose rows that are already there.

use std::collections::BTreeSet;

use oncesink_engine::internal::members::has_pattern;
use oncesink_engine::internal::sink::ReloadNeed;
use oncesink_engine::internal::store::StoredSinkName;
use oncesink_engine::internal::store::events::EventKind;
use oncesink_engine::{Batch, Class, Failure, Reason, SinkError};

use super::{Database, StoredOffsetRow, TableSink};
use crate::batch::changes::RecordPosition;
use crate::config::TruncateAction;
use crate::dialect::mode::Mode;
use crate::map::mapping::Mapping;
use crate::map::table_state::TableObstacle;

/// Returns the offset rows of all consumer groups. Each member of a table pattern gets a further row, which
/// has partition 0 and the highest offset of its topic.
pub(super) async fn read_offset_rows<D: Database>(tx: &mut D::Tx) -> Result<Vec<StoredOffsetRow>, SinkError> {
    let mut rows = D::feeds(tx).await?;
    if !rows.iter().any(|(.., sink)| sink.as_deref().is_some_and(has_pattern)) {
        return Ok(rows);
    }

    let mut members = BTreeSet::new();
    for (topic, offset, group, kind, table) in D::member_events(tx).await? {
        let member = (topic, offset, group, table);
        if kind == EventKind::TableUsed.name() {
            members.insert(member)
        } else {
            members.remove(&member)
        };
    }

    rows.extend(members.into_iter().map(|(topic, offset, _, table)| {
        (topic, 0, offset, Some(StoredSinkName::new("", &table).to_string()))
    }));
    Ok(rows)
}

/// Returns whether the table of a mapping has rows. A guard may ask this for thousands of tables.
pub(super) async fn has_rows<D: Database>(tx: &mut D::Tx, mapping: &Mapping) -> Result<bool, SinkError> {
    oncesink_engine::internal::note_progress();
    D::holds_rows(tx, mapping.table.downcast()).await
}

/// Returns whether the partition of an offset row is written to this table.
pub(super) fn writes_to_table((_, _, _, sink): &StoredOffsetRow, target: &str) -> bool {
    sink.as_deref().and_then(StoredSinkName::parse).is_some_and(|sink| sink.has_table(target))
}

/// Returns whether a repeated record may fire a trigger with unknown code.
fn may_fire_triggers(mapping: &Mapping) -> bool {
    mapping.repeated_triggers().next().is_some()
        || (mapping.table.behaviour().has_hidden_triggers && !mapping.section.has_harmless_triggers())
}

/// Returns what it takes to write the records of a mapping again. An expression may read the stored row, and
/// a truncate also deletes the rows of others.
pub(super) fn reload_need(mapping: &Mapping) -> ReloadNeed {
    let is_plain_upsert = mapping.mode == Mode::Upsert
        && !mapping.doubles()
        && !may_fire_triggers(mapping)
        && mapping.merge.expressions.is_empty()
        && mapping.section.truncate != Some(TruncateAction::Apply);

    match is_plain_upsert {
        _ if mapping.is_statement() => ReloadNeed::Unknown,
        true => ReloadNeed::Nothing,
        false => ReloadNeed::EmptyTables,
    }
}

impl<D: Database, C> TableSink<D, C> {
    /// Returns whether a topic's table has rows that reading the topic from the start could duplicate.
    /// Mappings for which a repeated record changes nothing are not checked.
    ///
    /// # Errors
    /// Returns the classified database error.
    pub async fn holds_rows(&self, tx: &mut D::Tx, topic: &str) -> Result<bool, SinkError> {
        for mapping in self.mappings.all_of(topic).unwrap_or_default() {
            if Self::may_duplicate_rows(tx, topic, mapping).await? {
                return Ok(true);
            }
        }
        Ok(self.has_unsuitable_table(topic))
    }

    /// Does the same as [`Self::holds_rows`] for one mapping.
    pub(super) async fn may_duplicate_rows(
        tx: &mut D::Tx,
        topic: &str,
        mapping: &Mapping,
    ) -> Result<bool, SinkError> {
        if !(mapping.doubles() || mapping.may_double()) || !mapping.is_open() {
            Ok(false)
        } else if mapping.is_statement() || mapping.mode == Mode::Update {
            // These expect existing rows, so the question is whether any group has already written the topic
            // here.
            Self::was_written_from(tx, topic, mapping).await
        } else if mapping.may_double() {
            // This mode expects rows from other sources, so only rows from this topic matter.
            Ok(Self::was_written_from(tx, topic, mapping).await? && has_rows::<D>(tx, mapping).await?)
        } else {
            has_rows::<D>(tx, mapping).await
        }
    }

    /// Returns whether a pattern of the topic may have written tables that cannot be examined. If it has no
    /// members, their record may have been lost together with the offsets.
    fn has_unknown_tables(&self, topic: &str) -> bool {
        self.mappings.has_table_pattern(topic)
            && (self.mappings.named_mappings(topic).next().is_none() || self.has_unsuitable_table(topic))
    }

    /// Returns whether each table of a topic is provably empty, or is not changed by a repeated record. Unlike
    /// [`Self::holds_rows`], this does not rely on the stored offsets, which may have been lost.
    pub(super) async fn can_start_over(&self, tx: &mut D::Tx, topic: &str) -> Result<bool, SinkError> {
        for mapping in self.mappings.all_of(topic).unwrap_or_default() {
            // The tables of a custom statement are not known.
            if mapping.is_statement() {
                return Ok(false);
            }

            let must_be_empty = mapping.doubles() || mapping.may_double() || may_fire_triggers(mapping);
            if must_be_empty && mapping.is_open() && has_rows::<D>(tx, mapping).await? {
                return Ok(false);
            }
        }
        Ok(!self.has_unknown_tables(topic))
    }

    /// Returns whether each table of a topic is provably empty, or does not exist yet.
    pub(super) async fn is_known_empty(&self, tx: &mut D::Tx, topic: &str) -> Result<bool, SinkError> {
        for mapping in self.mappings.all_of(topic).unwrap_or_default() {
            // The tables of a custom statement are not known.
            if mapping.is_statement() {
                return Ok(false);
            }

            if mapping.is_open() && has_rows::<D>(tx, mapping).await? {
                return Ok(false);
            }
        }
        Ok(!self.has_unknown_tables(topic))
    }

    /// Returns the triggers with unknown code that would fire again for the rows of a topic's filled tables.
    pub(super) async fn refired_triggers(
        &self,
        tx: &mut D::Tx,
        topic: &str,
    ) -> Result<Vec<String>, SinkError> {
        let mut names = BTreeSet::new();
        for mapping in self.mappings.all_of(topic).unwrap_or_default() {
            if mapping.repeated_triggers().next().is_some() && has_rows::<D>(tx, mapping).await? {
                names.extend(mapping.repeated_triggers().map(|trigger| trigger.name.clone()));
            }
        }
        Ok(Vec::from_iter(names))
    }

    /// Returns whether any consumer group has written this topic into a table of this mapping.
    pub(super) async fn was_written_from(
        tx: &mut D::Tx,
        topic: &str,
        mapping: &Mapping,
    ) -> Result<bool, SinkError> {
        // A custom statement may spell its tables in another case.
        let is_written_by_sql =
            |table: &str| mapping.section.written_tables.iter().any(|name| name.eq_ignore_ascii_case(table));

        let offset_rows = read_offset_rows::<D>(tx).await?;
        Ok(offset_rows.iter().any(|row| {
            let (stored_topic, _, offset, sink) = row;
            let mut tables =
                sink.as_deref().and_then(StoredSinkName::parse).into_iter().flat_map(StoredSinkName::tables);
            stored_topic == topic
                && *offset > 0
                && (writes_to_table(row, &mapping.table.display()) || tables.any(is_written_by_sql))
        }))
    }

    /// Fails if a table that was missing now exists. Deletes for a missing table are skipped, which is wrong
    /// once somebody has created and filled it.
    pub(super) async fn ensure_missing_tables_still_missing(
        &self,
        tx: &mut D::Tx,
        batch: &Batch,
    ) -> Result<(), SinkError> {
        let topics: BTreeSet<&str> =
            batch.parts().iter().map(|part| &*part.topic_partition().topic).collect();
        for topic in topics {
            for mapping in self.mappings.all_of(topic).unwrap_or_default() {
                if let Some(name) = mapping.unopened_table()
                    && D::vacancy(tx, name).await?.is_none()
                {
                    return Err(Failure::new(
                        Class::StaleCatalog,
                        format!("table {} exists now", name.display()),
                    )
                    .of_tables([mapping.table.display()])
                    .into());
                }
            }

            let is_missing =
                |mapping: &&Mapping| matches!(mapping.obstacle(), None | Some(TableObstacle::Missing(_)));
            let missing = self.mappings.unusable_mappings(topic).filter(is_missing);
            let names = Vec::from_iter(missing.filter_map(|mapping| mapping.section.named_table().cloned()));
            if !names.is_empty() && D::find_tables(tx, &names).await?.iter().any(|found| found.exists) {
                let failure = Failure::new(Class::StaleCatalog, "a missing table exists now");
                return Err(failure.of_tables(names.iter().map(|name| name.display())).into());
            }
        }
        Ok(())
    }

    /// Rejects a truncate if the table has any other source. A truncate is ordered only relative to its own
    /// partition. Rows from elsewhere may be newer than it, or older and not yet written.
    pub(super) async fn check_truncate_allowed(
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
        let is_other = |row: &StoredOffsetRow| {
            let (topic, partition, ..) = row;
            if topic == record.topic() {
                *partition != record.partition()
            } else {
                writes_to_table(row, table)
            }
        };
        let other = match read_offset_rows::<D>(tx).await?.into_iter().find(is_other) {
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
