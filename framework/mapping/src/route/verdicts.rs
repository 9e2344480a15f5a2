//! [`Verdicts`], which says what each table mapping makes of a value.
//!
//! One pass over the mappings gives each its [`Verdict`]. Some mappings then give way to others, as one that
//! misses an event does to one that writes it to the same table. The steps follow from the result.

use std::sync::Arc;

use super::changes::ValueChanges;
use super::filter::{Filter, MissCause, Verdict};
use super::patterns::PatternRoutes;
use super::topic::{TableRoute, TopicRoutes};
use crate::change::{Change, Op};
use crate::config::template::TableName;
use crate::config::{FieldTest, FilterInput, MovedRowsAction, NullRowsAction};
use crate::decode::error::RecordError;
use crate::map::mapping::Mapping;

/// A mapping that does not take an event, although its table may have the event's row.
#[derive(Clone, Copy)]
pub(super) struct Miss<'b> {
    pub(super) section: usize,
    pub(super) cause: MissCause<'b>,
}

/// A value, and the mappings that it is offered to.
#[derive(Clone, Copy)]
pub(super) struct Offer<'i, 'b> {
    pub(super) topic: &'i TopicRoutes,
    /// The indices of the value's [candidates](super::patterns).
    pub(super) candidates: &'i [usize],
    pub(super) input: FilterInput<'i, 'b>,
    pub(super) changes: &'i ValueChanges<'i, 'b>,
    /// Whether the sink has written the record, so that whatever would only stop it is left out.
    pub(super) is_written: bool,
}

/// The verdicts of all mappings on one value. A mapping that ignores the value is in no list.
#[derive(Default)]
pub(super) struct Verdicts<'b> {
    /// The indices of the mappings that take the value. A skip that takes it comes last.
    pub(super) takers: Vec<usize>,
    /// The misses, in the order of their mappings.
    pub(super) misses: Vec<Miss<'b>>,
    /// The indices of the mappings that miss a truncate only because it has no key and no row.
    pub(super) missed_by_truncate: Vec<usize>,
}

impl<'b> Verdicts<'b> {
    /// Replaces the verdicts with those on another value.
    #[inline]
    pub(super) fn find(&mut self, offer: &Offer<'_, 'b>) -> Result<(), RecordError> {
        let topic = offer.topic;
        self.takers.clear();
        self.misses.clear();
        self.missed_by_truncate.clear();

        // Only a change event concerns the mappings after the skip that takes it.
        let is_filtered_change = topic.filters_changes && offer.input.value.is_some();
        let mut skip = None;
        for (position, (section, route)) in topic.among(offer.candidates).enumerate() {
            let is_met = skip.is_none() && offer.meets_condition(route)?;
            match route {
                TableRoute::Write(mapping) if is_filtered_change => {
                    self.add_verdict_on_change(offer, position, mapping, is_met)
                }
                TableRoute::Write(_) if is_met => self.takers.push(section),
                TableRoute::Skip(_) if is_met => skip = Some(section),
                TableRoute::Write(_) | TableRoute::Skip(_) => {}
            }
            if skip.is_some() && !is_filtered_change {
                break;
            }
        }

        if !self.misses.is_empty() {
            self.drop_misses_with_takers(topic);
            // A skip does not count if it has tested a blank.
            skip.take_if(|_| self.misses.iter().any(|miss| matches!(miss.cause, MissCause::HiddenDelete)));
        }
        self.takers.extend(skip);

        topic.patterns.iter().try_for_each(|routes| self.apply_override(offer, routes))
    }

    /// `position` is that of the mapping among the candidates, and `is_met` says whether the value meets its
    /// conditions as they are written.
    #[inline(never)]
    fn add_verdict_on_change(
        &mut self,
        offer: &Offer<'_, 'b>,
        position: usize,
        mapping: &Mapping,
        is_met: bool,
    ) {
        let section = offer.candidates[position];
        let filter = Filter {
            topic: offer.topic,
            when: &mapping.section.when,
            earlier: &offer.candidates[..position],
            input: offer.input,
            is_met,
        };

        let unmet_event =
            if !is_met && mapping.section.is_debezium { offer.changes.debezium() } else { None };
        if unmet_event.is_some_and(|event| event.op == Op::Truncate && filter.hides(&event)) {
            self.missed_by_truncate.push(section);
        }

        let is_hidden_delete = |event: Change<'b>| {
            event.op == Op::Delete && applies_unwatched_deletes(mapping) && filter.hides(&event)
        };
        let verdict = match offer.watched_change(section, mapping) {
            Some(change) => verdict_of_copy(offer, mapping, &filter, &change),
            None if is_met => Verdict::Takes,
            None if unmet_event.is_some_and(is_hidden_delete) => Verdict::Misses(MissCause::HiddenDelete),
            None => Verdict::Ignores,
        };

        match verdict {
            Verdict::Takes => self.takers.push(section),
            Verdict::Misses(cause) => self.misses.push(Miss { section, cause }),
            Verdict::Ignores => {}
        }
    }

    /// Drops a miss if another mapping writes the event to the same table. A mapping that does not watch its
    /// filter gives way to any other.
    fn drop_misses_with_takers(&mut self, topic: &TopicRoutes) {
        let takers = || topic.among(&self.takers).filter_map(|(_, route)| route.mapping());

        self.misses.retain(|miss| {
            let Some(missed) = topic.sections[miss.section].mapping() else { return false };
            let is_same_table = |taker: &Mapping| Arc::ptr_eq(taker.real_table(), missed.real_table());
            !takers().any(|taker| is_same_table(taker) || !missed.watches_filter())
        });
    }

    /// Takes a value away from a stand-in if a mapping with a fixed name writes it to the table that it
    /// names. Fails if a field of the name cannot be read.
    fn apply_override(&mut self, offer: &Offer<'_, 'b>, routes: &PatternRoutes) -> Result<(), RecordError> {
        let PatternRoutes { pattern, stand_in, .. } = routes;
        if !self.takers.contains(stand_in) && self.misses.iter().all(|miss| miss.section != *stand_in) {
            return Ok(());
        }

        let mut name = TableName::default();
        let is_named = pattern.name(offer.input, &mut name)?.is_ok();
        if is_named && !pattern.is_name_of_other_mapping(&name) {
            return Ok(());
        }

        // The pattern cannot have written a row to remove.
        self.misses.retain(|miss| miss.section != *stand_in);

        let has_table = |other: &Mapping| {
            let table =
                other.section.table(offer.input.record.topic()).ok().filter(|_| !other.is_statement());
            table.is_some_and(|table| pattern.is_same_table(&table, &name))
        };
        let takers = offer.topic.among(&self.takers).filter_map(|(_, route)| route.mapping());
        if is_named && takers.chain(offer.literal_takers()).any(has_table) {
            self.takers.retain(|index| index != stand_in);
        }
        Ok(())
    }

    /// Moves the mappings whose rows the value deletes to the front, and returns their number. They are put
    /// in reverse order, so that child rows are deleted before their parents. For example, `[a, b, c]`
    /// becomes `[c, a, b]` if `a` and `c` delete.
    pub(super) fn put_deletes_first(&mut self, offer: &Offer<'_, 'b>) -> Result<usize, RecordError> {
        let mut delete_count = 0;
        for position in 0..self.takers.len() {
            let mapping = offer.topic.sections[self.takers[position]].mapping();
            if mapping.map_or(Ok(false), |mapping| is_deleted_by(mapping, offer.input))? {
                self.takers[..=position].rotate_right(1);
                delete_count += 1;
            }
        }
        Ok(delete_count)
    }
}

impl<'b> Offer<'_, 'b> {
    #[inline]
    fn meets_condition(&self, route: &TableRoute) -> Result<bool, RecordError> {
        Ok(route.takes(self.input)? || (self.topic.tests_absence && self.fails_only_for_zero_time(route)?))
    }

    /// Returns whether only a zero time keeps a mapping from taking the value. If another mapping that tests
    /// the same field writes the value, that one may be meant for such times, and the row would be written
    /// twice.
    #[inline(never)]
    fn fails_only_for_zero_time(&self, route: &TableRoute) -> Result<bool, RecordError> {
        let is_tested_by_taker = |test: FieldTest<'_>| {
            let tests_field =
                |other: &Mapping| other.section.when.field_paths().any(|path| path.overlaps(test.path));
            test.fails_for_zero_time(self.input) && self.literal_takers().any(tests_field)
        };
        Ok(route.takes_without_zero_times(self.input)? && !route.when().tests().any(is_tested_by_taker))
    }

    /// Returns the mappings that write the value if their conditions are taken as they are written.
    fn literal_takers(&self) -> impl Iterator<Item = &Mapping> {
        let takers =
            self.topic.among(self.candidates).filter(|(_, route)| route.takes(self.input) == Ok(true));
        takers.map_while(|(_, route)| route.mapping())
    }

    /// Returns the change of a row, if a mapping must find out whether that row is outside its filter.
    fn watched_change(&self, section: usize, mapping: &Mapping) -> Option<Change<'b>> {
        self.topic.filtered_copies.binary_search(&section).ok()?;
        let change = self.changes.for_mapping(mapping).ok()??;
        let events = mapping.section.events;

        // Such a mapping leaves a deleted row to its tombstone.
        if events.keeps_flat_rows() && change.is_flattened() && self.changes.is(Op::Delete) {
            return None;
        }

        let is_about_row = match change.op {
            Op::Truncate | Op::Other => false,
            _ if change.is_incomplete_delete() => !events.skips_deletes(),
            _ => change.row.is_some(),
        };
        (mapping.copies_table_of(&change) && is_about_row).then_some(change)
    }
}

/// Returns what a mapping that watches its filter makes of a change, given its option `moved_rows`.
fn verdict_of_copy<'b>(
    offer: &Offer<'_, 'b>,
    mapping: &Mapping,
    filter: &Filter<'_, '_, 'b>,
    change: &Change<'b>,
) -> Verdict<'b> {
    let (option, is_written) = (mapping.section.moved_rows, offer.is_written);
    match filter.verdict(change) {
        Verdict::Misses(_)
            if !change.notation.has_columns_in_key && mapping.lacks_source_key(offer.input) =>
        {
            Verdict::Ignores
        }
        Verdict::Misses(MissCause::Placeholder) if is_written || option == Some(MovedRowsAction::Keep) => {
            if filter.is_met {
                Verdict::Takes
            } else {
                Verdict::Ignores
            }
        }
        // A target that cannot look rows up would otherwise stop at each delete that has only its key.
        Verdict::Misses(MissCause::Delete)
            if option.is_none() && !mapping.can_find_rows && filter.hides(change) =>
        {
            Verdict::Misses(MissCause::HiddenDelete)
        }
        Verdict::Misses(MissCause::HiddenDelete) if option.is_some() => Verdict::Misses(MissCause::Delete),
        Verdict::Misses(MissCause::Row(_) | MissCause::Delete) if is_written && option.is_none() => {
            Verdict::Ignores
        }
        verdict => verdict,
    }
}

/// Returns whether a copy does not watch its filter, but must not miss a delete event.
fn applies_unwatched_deletes(mapping: &Mapping) -> bool {
    let (section, events) = (&mapping.section, mapping.section.events);
    let applies = section.has_deleting_records() || mapping.has_column_for_delete_mark();
    section.is_copy()
        && !mapping.watches_filter()
        && !events.keeps_flat_rows()
        && !events.skips_deletes()
        && (applies || events.writes_deletes())
}

/// Returns whether a value deletes the rows that it would otherwise write.
fn is_deleted_by(mapping: &Mapping, input: FilterInput<'_, '_>) -> Result<bool, RecordError> {
    let deletes_on_null = mapping.section.null_rows == Some(NullRowsAction::Delete);
    if deletes_on_null && input.value.is_some_and(|value| mapping.has_null_rows(value)) {
        return Ok(true);
    }
    mapping.section.delete_when.as_ref().map_or(Ok(false), |condition| condition.fits(input))
}
