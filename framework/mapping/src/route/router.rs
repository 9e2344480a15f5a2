//! [`RecordRouter`], which decodes a record and finds the table mappings that take it. [`super::topic`]
//! defines the terms.
//!
//! A record can hold several values, as an array `[{..}, {..}]` or as concatenated objects `{..}{..}`. Each
//! of them is routed separately.
//!
//! Invariant: every record results in a step or an error, unless the configuration or the record's format
//! says that there is nothing to write. This module never looks into a row.

use std::rc::Rc;

use oncesink_engine::{BadRecord, Reason, Record};

use super::changes::ValueChanges;
use super::doubt::Doubt;
use super::envelopes::Payloads;
use super::step::{Inference, RecordResult, RoutedValue, RowAction, RowStep};
use super::topic::{TableRoute, TopicRoutes};
use super::verdicts::{Offer, Verdicts};
use crate::change::Op;
use crate::change::binlog::SingleRow;
use crate::config::template::TableName;
use crate::config::{CsvFields, FilterInput};
use crate::decode::arena::RecordArena;
use crate::decode::csv::HeaderNames;
use crate::decode::document::{Document, DocumentDecoder, JsonNode};
use crate::decode::error::RecordError;
use crate::decode::json;
use crate::decode::key::RecordKey;
use crate::decode::object::FieldValue;
use crate::decode::text::{TextDecoder, TextFormat};
use crate::map::mapping::Mapping;

/// Decodes the records of one topic, and splits each into steps for the table mappings that take it.
pub(crate) struct RecordRouter<'t, 'b> {
    topic: &'t TopicRoutes,
    arena: &'b RecordArena,
    /// Decodes the values whose format can be detected from the record.
    value_decoder: DocumentDecoder<'b>,
    /// Decodes the values if the configuration treats them as text, CSV or opaque bytes.
    configured_text_decoder: Option<TextDecoder<'t>>,
    /// Decodes the values that have no known format, if the mappings accept them.
    fallback_decoder: Option<TextDecoder<'t>>,
    /// This is `None` if nothing reads the keys.
    key_decoder: Option<DocumentDecoder<'b>>,
    /// Whether an envelope around a key can make its record bad.
    doubts_key_envelopes: bool,
    /// Whether keys are only stored as bytes.
    takes_keys_raw: bool,
    /// Whether an array, or a series of concatenated objects, is split into separate values.
    splits_values: bool,
    is_debezium: bool,
    /// How the conditions read the values, if those are CSV.
    csv: Option<Rc<CsvFields<'t>>>,
    /// Finds the CSV lines that may be a header.
    header_names: Option<HeaderNames<'t>>,
    /// Whether a value can delete the rows of any mapping.
    has_delete_conditions: bool,
    /// Whether a skip without a condition can take a `TRUNCATE` from Canal.
    may_skip_truncates: bool,
    /// Whether the table that a record names decides how its value is decoded.
    decodes_by_table: bool,
    /// Whether the sink has written the records, so that none of them has met a row that it must not meet.
    has_written_records: bool,
    /// The indices of the [candidates](super::patterns) for the current value.
    candidates: Vec<usize>,
    /// A buffer for the name of a table.
    table_name: TableName,
    /// What the mappings make of the current value.
    verdicts: Verdicts<'b>,
    doubt: Doubt,
}

impl<'t, 'b> RecordRouter<'t, 'b> {
    pub(crate) fn new(topic: &'t TopicRoutes, arena: &'b RecordArena) -> Self {
        let reads_key = topic.mappings().any(|mapping| mapping.reads_key || mapping.section.is_debezium)
            || topic.has_condition_on_key();
        let needs_whole_array = |mapping: &Mapping| {
            // `rows = "value"` has an empty path, and makes the elements the rows of a single value.
            let has_rows_at_root = mapping.section.rows.as_ref().is_some_and(Vec::is_empty);
            has_rows_at_root || mapping.stores_arrays_whole()
        };

        let has_nested_rows =
            topic.mappings().any(|mapping| mapping.section.is_debezium || !mapping.is_parent());

        Self {
            topic,
            arena,
            value_decoder: DocumentDecoder::new(topic.unwraps_values(), arena)
                .with_nested_rows(has_nested_rows),
            configured_text_decoder: topic.configured_text_decoder(&topic.configured),
            fallback_decoder: topic.fallback_decoder(),
            key_decoder: reads_key.then(|| DocumentDecoder::new(topic.unwraps_keys(), arena)),
            doubts_key_envelopes: topic.mappings().any(|mapping| mapping.doubtful_envelopes.of_keys),
            takes_keys_raw: topic.takes_keys_raw(),
            splits_values: !topic.mappings().any(needs_whole_array),
            is_debezium: topic.is_debezium(),
            csv: topic.csv_fields(arena).map(Rc::new),
            header_names: topic.csv_format().and_then(HeaderNames::new),
            has_delete_conditions: topic.mappings().any(|mapping| mapping.section.deletes_by_value()),
            may_skip_truncates: topic.skips_the_rest()
                && topic
                    .mappings()
                    .any(|mapping| !mapping.section.is_debezium && mapping.section.when.reads_value()),
            decodes_by_table: topic.configured_mappings().any(|mapping| {
                let may_be_bytes =
                    mapping.stores_value_raw() || mapping.section.text == Some(TextFormat::Whole);
                mapping.is_stand_in() && may_be_bytes
            }),
            candidates: topic.configured.clone(),
            table_name: TableName::default(),
            has_written_records: false,
            verdicts: Verdicts::default(),
            doubt: Doubt::default(),
        }
    }

    /// Returns a router for records that the sink has written. If one of them is a lone tombstone that cannot
    /// delete, or is outside a filter without `moved_rows`, it has changed nothing.
    pub(crate) fn for_written_records(topic: &'t TopicRoutes, arena: &'b RecordArena) -> Self {
        Self { has_written_records: true, ..Self::new(topic, arena) }
    }

    /// Makes the message about each record also cover the earlier ones, where one answer can do that.
    pub(crate) fn accumulate_doubts(&mut self) {
        self.doubt = Doubt::cumulative();
    }

    /// Calls `on_step` with the steps of a record in their order. Stops at the first error.
    pub(crate) fn route(
        &mut self,
        record: &Record<'b>,
        on_step: &mut dyn FnMut(&RowStep<'_, 'b>) -> RecordResult,
    ) -> RecordResult {
        self.route_values(record, &mut |input| input.for_each_step(on_step))
    }

    /// Like [`Self::route`], but fails for a record that names a table which is neither open nor missing.
    pub(crate) fn route_to_open_tables(
        &mut self,
        record: &Record<'b>,
        on_step: &mut dyn FnMut(&RowStep<'_, 'b>) -> RecordResult,
    ) -> RecordResult {
        self.route_values(record, &mut |input| {
            input.require_tables()?;
            input.for_each_step(on_step)
        })
    }

    /// Returns the doubt that makes the last record bad, if it had no error.
    #[inline]
    pub(crate) fn take_doubt(&mut self) -> Option<Box<BadRecord>> {
        self.doubt.take()
    }

    /// Returns all doubts about the last record.
    pub(crate) fn take_doubts(&mut self) -> Vec<BadRecord> {
        self.doubt.take_all()
    }

    /// Calls `on_value` with each value of a record, even if no mapping takes it. Stops at the first error.
    #[inline(never)]
    pub(crate) fn route_values(
        &mut self,
        record: &Record<'b>,
        on_value: &mut dyn FnMut(&RoutedValue<'_, 'b>) -> RecordResult,
    ) -> RecordResult {
        self.doubt.take();

        // An unreadable key is an error only for the mappings and conditions that need it.
        let key = self.decode_key(record);
        if self.decodes_by_table {
            self.choose_decoder(record, &key);
        }
        let decoded = self.decode_value(record);
        // Only a value that was split has an index among its parts.
        let no_index = None;
        let key_payload = self.payload_of_key(record);
        let payloads = Payloads {
            of_key: key_payload.as_ref(),
            of_value: decoded.iter().flatten().find(|value| value.is_payload),
        };

        let value = match &decoded {
            Some(Err(error)) => return self.topic.skip_or_reject(record, &key, error.clone()),
            Some(Ok(value)) if !value.is_null() => value,
            _tombstone => return self.route_value(record, None, &key, no_index, payloads, on_value),
        };

        if self.splits_values && value.starts_with(b'[') {
            return match value.elements() {
                Ok(elements) => self.route_split_values(record, elements, &key, payloads, on_value),
                Err(error) => self.topic.skip_or_reject(record, &key, error),
            };
        }

        // Concatenated objects first fail as invalid JSON, before any step is emitted. They are split only
        // after that failure, so ordinary records pay nothing.
        match self.route_value(record, Some(value), &key, no_index, payloads, on_value) {
            Err(bad) if self.splits_values && bad.reason == Reason::InvalidJson => {
                let objects = json::split_concatenated(value.node().raw).ok_or(bad)?;
                let objects = objects.into_iter().map(|raw| JsonNode { raw, schema: None }.into()).collect();
                self.route_split_values(record, objects, &key, payloads, on_value)
            }
            result => result,
        }
    }

    /// Calls `on_step` with a delete for each mapping, as if the record had no value and met all conditions.
    /// A replay uses this to find the rows that a record may concern if its value cannot be read.
    pub(crate) fn route_key(
        &mut self,
        record: &Record<'b>,
        on_step: &mut dyn FnMut(&RowStep<'_, 'b>) -> RecordResult,
    ) -> RecordResult {
        let key = &self.decode_key(record);
        let topic = self.topic;
        let tested = self.without_value(record, key);
        let input = &RoutedValue {
            topic,
            candidates: &[],
            matched: &[],
            misses: &[],
            delete_count: 0,
            record,
            value: None,
            key,
            nth: None,
            tested,
            changes: &ValueChanges::new(None, None),
            doubt: &self.doubt,
            arena: self.arena,
            inference: Inference::None,
        };

        for (section, route) in topic.sections.iter().enumerate() {
            let Some(mapping) = route.mapping() else { continue };
            on_step(&input.step(section, mapping, (RowAction::Delete, None), None))?;
        }
        Ok(())
    }

    fn without_value<'i>(
        &self,
        record: &'i Record<'b>,
        key: &'i Result<RecordKey<'b>, RecordError>,
    ) -> FilterInput<'i, 'b> {
        FilterInput {
            record,
            value: None,
            single_row: None,
            key,
            is_debezium: self.is_debezium,
            csv: None,
            typed_marks: &[],
        }
    }

    /// Prepares to decode a value as the table needs it that its key or its headers name.
    #[inline(never)]
    fn choose_decoder(&mut self, record: &Record<'b>, key: &Result<RecordKey<'b>, RecordError>) {
        let input = self.without_value(record, key);
        self.choose_tables(input);
        self.configured_text_decoder = self.topic.configured_text_decoder(&self.candidates);
    }

    /// Puts the table that a record names in the place of each stand-in.
    #[inline]
    fn choose_tables(&mut self, input: FilterInput<'_, 'b>) {
        for routes in &self.topic.patterns {
            routes.choose_table(input, &mut self.table_name, &mut self.candidates);
        }
    }

    /// Decodes a record's key, unless nothing reads it.
    #[inline]
    fn decode_key(&mut self, record: &Record<'b>) -> Result<RecordKey<'b>, RecordError> {
        let Some(decoder) = &mut self.key_decoder else { return Ok(RecordKey::None) };
        match record.key() {
            None => Ok(RecordKey::None),
            // Unlike `decode`, `parse` does not ask the registry. The key is still parsed, because a change
            // event may need its fields. If that fails, the key counts as absent and not as an error, because
            // the columns store only its bytes.
            Some(bytes) if self.takes_keys_raw && record.has_registry() => {
                RecordKey::parse(bytes, decoder).or(Ok(RecordKey::None))
            }
            Some(_) => RecordKey::decode(record, decoder),
        }
    }

    /// Decodes a record's value with the decoder that applies to it. Returns `None` if it has no value.
    #[inline]
    fn decode_value(&mut self, record: &Record<'b>) -> Option<Result<Document<'b>, RecordError>> {
        let fallback = || self.fallback_decoder.as_ref().filter(|decoder| decoder.is_needed(record));
        match self.configured_text_decoder.as_ref().or_else(fallback) {
            Some(text_decoder) => text_decoder.decode_value(record, &mut self.value_decoder),
            None => self.value_decoder.decode_value(record),
        }
    }

    /// Returns the payload of a key whose envelope can make its record bad.
    #[inline]
    fn payload_of_key(&mut self, record: &Record<'b>) -> Option<Document<'b>> {
        let decoder = self.key_decoder.as_mut().filter(|_| self.doubts_key_envelopes)?;
        decoder.open_envelope(record.key()?).ok()?
    }

    /// Routes each of the values into which a record was split. Each can have its own envelope.
    fn route_split_values(
        &mut self,
        record: &Record<'b>,
        values: Vec<FieldValue<'b>>,
        key: &Result<RecordKey<'b>, RecordError>,
        payloads: Payloads<'_, 'b>,
        on_value: &mut dyn FnMut(&RoutedValue<'_, 'b>) -> RecordResult,
    ) -> RecordResult {
        for (nth, element) in values.into_iter().enumerate() {
            // A blank line of CSV has an index, but no row. A record with a schema is not CSV.
            if element.value.is_null() && self.csv.is_some() && matches!(record.framed_value(), Ok(None)) {
                continue;
            }

            let value =
                self.value_decoder.element(element).map_err(|error| self.topic.reject(record, error))?;
            let of_value = (value.is_payload || payloads.of_value.is_some()).then_some(&value);
            self.route_value(
                record,
                Some(&value),
                key,
                Some(nth),
                Payloads { of_value, ..payloads },
                on_value,
            )?;
        }
        Ok(())
    }

    /// Finds the mappings that take one value, which is `None` for a tombstone. `nth` is the position of
    /// the value in its record, or `None` if the record was not split.
    fn route_value(
        &mut self,
        record: &Record<'b>,
        value: Option<&Document<'b>>,
        key: &Result<RecordKey<'b>, RecordError>,
        nth: Option<usize>,
        payloads: Payloads<'_, 'b>,
        on_value: &mut dyn FnMut(&RoutedValue<'_, 'b>) -> RecordResult,
    ) -> RecordResult {
        let topic = self.topic;
        let csv = self.csv.clone();
        let input = FilterInput {
            record,
            value,
            single_row: None,
            key,
            is_debezium: self.is_debezium,
            csv: csv.as_deref(),
            typed_marks: &topic.typed_marks,
        };
        let changes = &ValueChanges::new(value, key.as_ref().ok());

        let rows = if topic.filters_changes && !self.is_debezium {
            self.single_rows(changes, value)
        } else {
            Vec::new()
        };
        if rows.is_empty() {
            return self.route_input(input, changes, nth, payloads, on_value);
        }
        rows.iter().try_for_each(|row| {
            self.route_input(FilterInput { single_row: Some(row), ..input }, changes, nth, payloads, on_value)
        })
    }

    /// Returns the rows of an event from Canal, if a copy filters them. They are routed one by one, because
    /// an event can have rows on both sides of the filter.
    fn single_rows(
        &self,
        changes: &ValueChanges<'_, 'b>,
        value: Option<&Document<'b>>,
    ) -> Vec<SingleRow<'b>> {
        let copies = self.topic.among(&self.topic.filtered_copies).filter_map(|(_, route)| route.mapping());
        let mut copies = copies.filter(|copy| copy.takes_single_rows());

        let change = copies.find_map(|copy| changes.binlog().filter(|change| copy.copies_table_of(change)));
        change.zip(value).map(|(change, value)| SingleRow::all(&change, value)).unwrap_or_default()
    }

    /// Finds the verdicts on a value, or on one of its rows, and passes them on.
    #[inline]
    fn route_input(
        &mut self,
        input: FilterInput<'_, 'b>,
        changes: &ValueChanges<'_, 'b>,
        nth: Option<usize>,
        payloads: Payloads<'_, 'b>,
        on_value: &mut dyn FnMut(&RoutedValue<'_, 'b>) -> RecordResult,
    ) -> RecordResult {
        let (topic, FilterInput { record, value, key, .. }) = (self.topic, input);
        let reject = |error| topic.reject(record, error);

        self.choose_tables(input);
        let offer = Offer {
            topic,
            candidates: &self.candidates,
            input,
            changes,
            is_written: self.has_written_records,
        };
        self.verdicts.find(&offer).map_err(reject)?;

        // No error is certain while it is unknown what the mapping is meant to read, so there are no steps.
        if let Some(doubt) = topic.undecided_envelope(record, &self.verdicts.takers, payloads) {
            self.doubt.note(|| doubt);
            return Ok(());
        }

        if let Some((names, line)) = self.header_names.as_ref().zip(value) {
            self.check_for_header(names, record, line, nth)?;
        }

        let (mut delete_count, mut inference) = (0, Inference::None);
        if value.is_none() {
            // Parent tables are configured first, but child rows must be deleted before their parents.
            self.verdicts.takers.reverse();
            inference = self.inference_for_tombstone(record, key);
        } else if self.has_delete_conditions {
            delete_count = self.verdicts.put_deletes_first(&offer).map_err(reject)?;
        }

        let Verdicts { takers, misses, missed_by_truncate } = &self.verdicts;
        let routed = RoutedValue {
            topic,
            candidates: &self.candidates,
            matched: takers,
            misses,
            delete_count,
            record,
            value,
            key,
            nth,
            tested: input,
            changes,
            doubt: &self.doubt,
            arena: self.arena,
            inference,
        };
        routed.note_doubtful_removals();
        if self.may_skip_truncates && *takers == [topic.sections.len() - 1] {
            routed.note_skipped_truncate();
        }

        if !missed_by_truncate.is_empty() {
            routed.reject_missed_truncate(missed_by_truncate)?;
            if takers.is_empty() {
                return Ok(());
            }
        }
        on_value(&routed)
    }

    /// Keeps a CSV header from being written as a row, and from being dropped if it may change the order.
    fn check_for_header(
        &self,
        names: &HeaderNames<'_>,
        record: &Record<'b>,
        line: &Document<'b>,
        nth: Option<usize>,
    ) -> RecordResult {
        let topic = self.topic;
        let first = self.verdicts.takers.first().map(|first| &topic.sections[*first]);
        let is_written = matches!(first, Some(TableRoute::Write(_)));
        if is_written && let Some(text_decoder) = &self.configured_text_decoder {
            text_decoder.refuse_header(line).map_err(|error| topic.reject(record, error))?;
        }

        // Only a skip with a condition can be meant for the header.
        let is_skipped_on_purpose = matches!(first, Some(TableRoute::Skip(when)) if !when.is_empty());
        if is_skipped_on_purpose
            || !names.may_be_header(record, line, nth)
            || !(is_written || names.has_misplaced_name(line))
        {
            return Ok(());
        }

        // A doubt would give way to another error of the line, which could then be skipped.
        let bad = topic.reject(record, names.error(record));
        if bad.reason.always_stops() {
            return Err(bad);
        }
        self.doubt.note(|| *bad);
        Ok(())
    }

    fn inference_for_tombstone(
        &mut self,
        record: &Record<'b>,
        key: &Result<RecordKey<'b>, RecordError>,
    ) -> Inference {
        if self.is_lone_tombstone(record, key) {
            Inference::LoneTombstone {
                may_be_bad: !self.has_written_records && !record.is_read_from_beginning(),
            }
        } else if self.is_unnamed_after_delete(record, key) {
            Inference::UnnamedTombstone
        } else {
            Inference::None
        }
    }

    /// Returns whether a tombstone is [lone](super::tombstones), and some mapping must know that.
    #[inline]
    fn is_lone_tombstone(&mut self, record: &Record<'b>, key: &Result<RecordKey<'b>, RecordError>) -> bool {
        let is_null_key =
            matches!(key, Ok(RecordKey::None | RecordKey::Scalar(JsonNode { raw: "null", .. })));
        if self.topic.lone_tombstone_takers.is_empty() || is_null_key || !record.may_follow_compaction() {
            return false;
        }
        !record.previous_with_same_key().is_some_and(|previous| self.is_delete_event(&previous))
    }

    /// Returns whether a tombstone lacks a header that names its table, and the previous record is its delete
    /// event and has that header.
    #[inline]
    fn is_unnamed_after_delete(
        &mut self,
        record: &Record<'b>,
        key: &Result<RecordKey<'b>, RecordError>,
    ) -> bool {
        let topic = self.topic;
        let lacks_header = |record: &Record<'b>| {
            let input = self.without_value(record, key);
            topic
                .among(&self.verdicts.takers)
                .any(|(_, route)| route.mapping().is_some_and(|one| one.may_skip_unnamed(input)))
        };
        if topic.patterns.is_empty() || !lacks_header(record) {
            return false;
        }

        let previous = record.previous_with_same_key().filter(|previous| !lacks_header(previous));
        previous.is_some_and(|previous| self.is_delete_event(&previous))
    }

    fn is_delete_event(&mut self, record: &Record<'b>) -> bool {
        let value = self.decode_value(record).and_then(Result::ok);
        ValueChanges::new(value.as_ref(), None).is(Op::Delete)
    }
}
