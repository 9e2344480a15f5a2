//! Decides what a tombstone does to the table of a mapping.
//!
//! Debezium sends a delete event and then a tombstone. A mapping that needs the event's value
//! [ignores](Mapping::ignores_tombstones) the tombstone, unless it is *lone*: the topic may be compacted, the
//! offset before it is missing, and the previous record is not known to be the delete event of its key.
//! Compaction may then have removed that event.
//!
//! A lone tombstone deletes the row of its record key. If that row may belong to another source table, the
//! tombstone is bad instead, but only if the row exists.
//!
//! A tombstone may also lack the header that names its table. It is skipped if the previous record is known
//! to be the delete event of its key, and is bad otherwise, because it may be the only sign of a delete.

use oncesink_engine::Reason;
use oncesink_engine::internal::Decision;

use super::step::{Inference, RoutedValue, RowAction, RowStep, StepKind};
use crate::config::FilterInput;
use crate::decode::error::RecordError;
use crate::dialect::types::{ColumnType, KEY_LENGTH};
use crate::map::mapping::{Mapping, TombstonePolicy};
use crate::map::source::ColumnSource;

/// Returns the message for a lone tombstone that cannot be applied because of `obstacle`.
pub(crate) fn describe_lone_tombstone(obstacle: &str) -> String {
    format!(
        "compaction may have removed the delete event before this tombstone, which cannot take its place: \
         {obstacle}. If the source no longer has the row, delete it yourself. To ignore all such tombstones, \
         which leaves their rows in the table, set delete_events = \"apply-only\""
    )
}

impl Mapping {
    /// Returns whether a tombstone lacks a header of this mapping's pattern, and a delete event would make it
    /// unnecessary.
    pub(super) fn may_skip_unnamed(&self, tombstone: FilterInput<'_, '_>) -> bool {
        self.is_stand_in()
            && self.section.is_debezium
            && self.applies_delete_events()
            && !self.section.events.keeps_flat_rows()
            && self.section.table_pattern().is_some_and(|pattern| pattern.lacks_header(tombstone))
    }
}

impl<'b> RoutedValue<'_, 'b> {
    /// Returns the step that a tombstone takes in a mapping which would otherwise ignore it.
    #[inline]
    pub(super) fn step_of_lone_tombstone<'s>(
        &'s self,
        section: usize,
        mapping: &'s Mapping,
    ) -> Option<RowStep<'s, 'b>> {
        let Inference::LoneTombstone { may_be_bad } = self.inference else { return None };
        let (_, is_filtered) =
            self.topic.lone_tombstone_takers.iter().find(|(taker, _)| *taker == section)?;

        let is_uncertain = *is_filtered
            || mapping.is_stand_in()
            || mapping.surroundings.other_topic.get().is_some()
            || mapping.has_column_for_delete_mark();
        if is_uncertain && !may_be_bad {
            return None;
        }

        let action = if is_uncertain { RowAction::ExpectNoRow } else { RowAction::Delete };
        let step =
            RowStep { kind: StepKind::LoneTombstone, ..self.step(section, mapping, (action, None), None) };
        let mut key_sources = mapping.key.iter().flat_map(|column| &mapping.sources[*column]);

        if mapping.is_stand_in() {
            step.doubt(Decision::LoneTombstone, &describe_lone_tombstone("it does not name its table"));
            return None;
        }

        let obstacle = match step.try_row() {
            Ok(()) if is_uncertain && !mapping.can_find_rows => {
                "it does not show whether this mapping would have taken the event".to_owned()
            }
            Ok(()) => return Some(step),
            // No event with such a record key can have written a row, so it belongs to another source table.
            Err(bad)
                if *is_filtered
                    && bad.reason.is_skippable()
                    && key_sources.all(ColumnSource::is_outside_value) =>
            {
                return None;
            }
            Err(bad) if bad.reason == Reason::NoKey => "its record key lacks a key column".to_owned(),
            Err(bad) => bad.message,
        };
        if may_be_bad {
            step.doubt(Decision::LoneTombstone, &describe_lone_tombstone(&obstacle));
        }
        None
    }
}

/// Returns whether a tombstone deletes a row of this mapping. Fails if the mapping does not accept
/// tombstones.
pub(super) fn deletes_by_tombstone(mapping: &Mapping) -> Result<bool, RecordError> {
    match mapping.tombstones {
        TombstonePolicy::Bad => Err(unexpected_tombstone(mapping)),
        TombstonePolicy::Delete => {
            Ok(!mapping.ignores_tombstones() && !mapping.section.events.skips_tombstones())
        }
        TombstonePolicy::Skip | TombstonePolicy::Write => Ok(false),
    }
}

#[cold]
fn unexpected_tombstone(mapping: &Mapping) -> RecordError {
    if mapping.section.soft.is_some() {
        return RecordError::new(Reason::Tombstone, mapping.tombstone_cannot_mark_row());
    }

    let message = format!(
        "a record without a value{}. If it should delete nothing, set delete = \"none\", which skips every \
         such record",
        advice_for_deletes(mapping).unwrap_or_default()
    );
    RecordError::undecided(Decision::Tombstone, message)
}

/// Returns how the tombstones of a mapping could delete rows.
fn advice_for_deletes(mapping: &Mapping) -> Option<String> {
    if mapping.mode.folds() || mapping.replaces() {
        let target = if mapping.is_selection() { "what its key has stored" } else { "the row with its key" };
        return Some(format!(". If it should delete {target}, set delete = \"tombstone\""));
    }

    let factory = mapping.table_factory.filter(|_| !mapping.is_statement())?;
    let is_record_key = |source: &Option<ColumnSource>| *source == Some(ColumnSource::Key(Vec::new()));
    let column = mapping.sources.iter().position(is_record_key).map(|index| &mapping.table.columns()[index]);
    let definition = column.map(|column| {
        let type_name = match factory.dialect.types.unindexable.contains(&column.type_name.as_str()) {
            true => ColumnType::Text.name_in_key(factory.dialect, KEY_LENGTH),
            false => column.type_name.clone(),
        };
        format!(" ({} {type_name} PRIMARY KEY)", factory.dialect.identifier(&column.name))
    });
    Some(format!(
        ". If records should overwrite and delete the rows of their keys, give the table a primary key that \
         is filled from the record's key{}, and set mode = \"upsert\" and delete = \"tombstone\"",
        definition.unwrap_or_default()
    ))
}
