//! The table mappings of a topic, and [`RecordRouter`], which finds those that take a record.
//!
//! - A *table mapping*, or *section*, is the part of a topic's configuration that writes to one table or
//!   skips records. It *takes* the records that match its condition `when`. Its compiled form is a
//!   [`TableRoute`], which holds a [`Mapping`] if it writes.
//! - A *step* is one action of one mapping for a record, such as writing or deleting a row.
//! - A *tombstone* is a record without a value, or with the value `null`.
//! - An *envelope* is the object `{"schema": ..., "payload": ...}` in which Kafka Connect wraps JSON. To
//!   *open* or *unwrap* it is to use its payload as the value.
//!
//! A record can hold several values, as an array `[{..}, {..}]` or as concatenated objects `{..}{..}`. Each
//! of them is routed separately.
//!
//! Invariant: every record results in a step or an error, unless the configuration or the record's format
//! says that there is nothing to write. This module never looks into a row.

use std::collections::BTreeSet;
use std::rc::Rc;

use oncesink_engine::internal::names;
use oncesink_engine::internal::path::Path;
use oncesink_engine::{BadRecord, Reason, Record};

use super::doubt::Doubt;
use super::envelopes::EnvelopeChoice;
use super::step::{RecordResult, RoutedValue, RowAction, RowStep};
use crate::config::{CsvFields, FieldPath, FilterInput, RecordFilter};
use crate::decode::arena::RecordArena;
use crate::decode::change_tools::change_tool;
use crate::decode::csv::{CsvFormat, HeaderNames};
use crate::decode::debezium::ChangeEvent;
use crate::decode::document::{Document, DocumentDecoder, JsonNode};
use crate::decode::error::RecordError;
use crate::decode::json;
use crate::decode::key::RecordKey;
use crate::decode::text::{TextDecoder, TextFormat};
use crate::map::mapping::{Mapping, TombstonePolicy, UnknownFieldPolicy};
use crate::map::projection::Projection;
use crate::map::source::ColumnSource;
use crate::table::column::Table;

/// A table mapping that has been compiled against its table.
#[derive(Debug)]
pub(crate) enum TableRoute<T> {
    /// Writes the records that match the mapping's condition.
    Write(Box<Mapping<T>>),
    /// `mode = "skip"`. The records that match the condition do not reach any later mapping.
    Skip(RecordFilter),
}

impl<T> TableRoute<T> {
    /// Returns the mapping, unless it skips records.
    #[inline]
    pub(crate) fn mapping(&self) -> Option<&Mapping<T>> {
        match self {
            Self::Write(mapping) => Some(mapping),
            Self::Skip(_) => None,
        }
    }

    /// Returns the condition that a record must match. An empty one matches every record.
    #[inline]
    pub(crate) fn when(&self) -> &RecordFilter {
        match self {
            Self::Write(mapping) => &mapping.section.when,
            Self::Skip(when) => when,
        }
    }

    /// Returns whether this mapping takes a value.
    #[inline]
    fn takes(&self, input: FilterInput<'_, '_>) -> Result<bool, RecordError> {
        let when = self.when();
        if when.is_empty() {
            return Ok(true);
        }

        // A tombstone has no value to test. It can match a `when` that reads the value only if the mapping
        // says what to do with tombstones, and the tests of the value are then left out. The policy `Bad`,
        // which makes a tombstone a bad record, is what a mapping has if it does not say.
        let handles_tombstones =
            || self.mapping().is_some_and(|mapping| mapping.tombstones != TombstonePolicy::Bad);
        if input.value.is_none() && when.reads_value() && !handles_tombstones() {
            return Ok(false);
        }

        when.fits(input)
    }
}

/// The table mappings of one topic, in the order of the configuration.
#[derive(Debug)]
pub(crate) struct TopicRoutes<T> {
    pub(crate) sections: Vec<TableRoute<T>>,
    /// For each section, the index of its table among the write targets of the sink. The entry of a section
    /// that skips is not used.
    pub(crate) targets: Vec<usize>,
    /// Whether a record can be bad for a field that the check of its rows does not see.
    pub(super) may_leave_fields: bool,
    /// See [`FilterInput::typed_marks`].
    pub(super) typed_marks: Vec<FieldPath>,
}

impl<T: Table> TopicRoutes<T> {
    pub(crate) fn new(sections: Vec<TableRoute<T>>, targets: Vec<usize>) -> Self {
        let mut topic = Self { sections, targets, may_leave_fields: false, typed_marks: Vec::new() };
        topic.find_columns_of_marks();

        let reads_parts = |mapping: &Mapping<T>| {
            mapping.section.rows.is_some()
                || mapping.outer_projection != Projection::default()
                || (!mapping.projections.is_empty() && !mapping.checks_nested_fields)
        };
        let may_object = |mapping: &Mapping<T>| {
            mapping.unknown != UnknownFieldPolicy::Ignore || (mapping.is_selection() && !mapping.is_parent())
        };
        topic.may_leave_fields = topic.mappings().any(may_object)
            && (topic.mappings().nth(1).is_some()
                || topic.filters().any(RecordFilter::reads_value)
                || topic.mappings().any(reads_parts));

        let is_alone = |mapping: &Mapping<T>| match mapping.is_parent() {
            true => topic.mappings().nth(1).is_none() && !topic.filters().any(RecordFilter::reads_value),
            false => topic.mappings().filter(|other| other.has_same_rows(mapping)).nth(1).is_none(),
        };
        let are_alone =
            Vec::from_iter(topic.sections.iter().map(|section| section.mapping().is_some_and(is_alone)));

        for (section, is_alone) in topic.sections.iter_mut().zip(are_alone) {
            if let TableRoute::Write(mapping) = section {
                mapping.lists_partly_read = topic.may_leave_fields;
                mapping.flattens_alone = is_alone;
            }
        }
        topic
    }

    /// Returns the mappings that write.
    pub(crate) fn mappings(&self) -> impl Iterator<Item = &Mapping<T>> {
        self.sections.iter().filter_map(TableRoute::mapping)
    }

    /// Returns every `when` and `delete_when`.
    pub(super) fn filters(&self) -> impl Iterator<Item = &RecordFilter> {
        let deletes = self.mappings().flat_map(|mapping| &mapping.section.delete_when);
        self.sections.iter().map(TableRoute::when).chain(deletes)
    }

    /// Returns the field paths that any `when` or `delete_when` tests.
    pub(crate) fn conditions(&self) -> impl Iterator<Item = &FieldPath> {
        self.filters().flat_map(RecordFilter::field_paths)
    }

    fn has_writing_mapping(&self) -> bool {
        self.mappings().next().is_some()
    }

    /// Returns whether any mapping reads the records as Debezium's change events.
    pub(super) fn is_debezium(&self) -> bool {
        self.mappings().any(|mapping| mapping.section.is_debezium)
    }

    pub(super) fn csv_format(&self) -> Option<&CsvFormat> {
        self.mappings().find_map(|mapping| mapping.section.text.as_ref()?.csv())
    }

    fn has_condition_on_key(&self) -> bool {
        self.conditions().any(|field_path| matches!(field_path, FieldPath::Record(Path::Key(_))))
    }

    /// Returns whether keys are only stored as bytes. The first bytes of such a key may look like a schema ID
    /// by chance, so the schema registry must not be asked about it.
    fn takes_keys_raw(&self) -> bool {
        let sources = self.mappings().flat_map(|mapping| mapping.sources.iter().flatten());

        let mut is_raw = false;
        for source in sources.flat_map(ColumnSource::each) {
            match source {
                ColumnSource::KeyBytes => is_raw = true,
                ColumnSource::Key(_) | ColumnSource::KeyColumn { .. } => return false,
                _ => {}
            }
        }
        is_raw && !self.has_condition_on_key()
    }

    /// Returns whether the last mapping skips every record that no other one takes.
    pub(crate) fn skips_the_rest(&self) -> bool {
        matches!(self.sections.last(), Some(TableRoute::Skip(when)) if when.is_empty())
    }

    /// Returns the decoder for values that the configuration treats as text, CSV or opaque bytes. Returns
    /// `None` if the format is to be detected from each record. The first matching line applies:
    ///
    /// | The mappings that write | Format |
    /// |---|---|
    /// | All use the value only as bytes, and no skip mapping tests it. | `Whole` |
    /// | At least one has a text format, such as CSV. | That of the first such mapping |
    /// | None has a text format. | Detected, or else see [`Self::fallback_decoder`] |
    pub(crate) fn configured_text_decoder(&self) -> Option<TextDecoder<'_>> {
        // A skip mapping that tests the value needs it as text, whatever the other mappings do.
        let skips_by_value = self
            .sections
            .iter()
            .any(|section| matches!(section, TableRoute::Skip(when) if when.reads_value()));
        let needs_no_parsing =
            !skips_by_value && self.has_writing_mapping() && self.mappings().all(Mapping::stores_value_raw);

        let format = if needs_no_parsing {
            &TextFormat::Whole
        } else {
            self.mappings().find_map(|mapping| mapping.section.text.as_ref())?
        };

        // If nothing uses the value as text, it may be any bytes and need not be valid UTF-8. This also holds
        // with `format = "text"`, for example if the value only fills a binary column.
        let is_binary =
            *format == TextFormat::Whole && !skips_by_value && !self.mappings().any(needs_value_as_text);
        let csv_formats = self.mappings().filter_map(|mapping| mapping.section.text.as_ref()?.csv());
        let optional_values = CsvFormat::optional_values(csv_formats);
        Some(TextDecoder { format, is_binary, skips_by_value, optional_values })
    }

    /// Returns the decoder for values whose format cannot be detected, which takes them whole. Returns `None`
    /// unless every mapping accepts such a value and no condition tests it. A mapping accepts it only if its
    /// target is not a real table, and it reads no field of the value.
    fn fallback_decoder(&self) -> Option<TextDecoder<'_>> {
        let accepts_any_value = self.has_writing_mapping()
            && self.mappings().all(Mapping::takes_any_value)
            && !self.filters().any(RecordFilter::reads_value);
        if !accepts_any_value {
            return None;
        }

        Some(TextDecoder {
            format: &TextFormat::Whole,
            is_binary: !self.mappings().any(needs_value_as_text),
            skips_by_value: false,
            optional_values: 0, // Only CSV has optional values.
        })
    }

    /// Turns an error into a bad record, which is attributed to the topic's mapping if there is only one.
    #[cold]
    fn reject(&self, record: &Record<'_>, error: RecordError) -> Box<BadRecord> {
        Box::new(match self.sections.as_slice() {
            [TableRoute::Write(mapping)] => mapping.reject(record, error, None),
            _ => error.into_bad_record(record),
        })
    }

    /// Handles a value that cannot be decoded. That is not an error if the record is skipped before any
    /// mapping needs its value.
    #[cold]
    fn skip_or_reject<'b>(
        &self,
        record: &Record<'b>,
        key: &Result<RecordKey<'b>, RecordError>,
        error: RecordError,
    ) -> RecordResult {
        let input = FilterInput {
            record,
            value: None,
            key,
            is_debezium: self.is_debezium(),
            csv: None,
            typed_marks: &[],
        };
        // A condition that cannot be evaluated does not rule its mapping out.
        let may_match = |section: &&TableRoute<T>| section.when().fits(input) != Ok(false);

        // Skip the record only if the first mapping that may match is a skip, and its condition certainly
        // holds without the value.
        match self.sections.iter().find(may_match) {
            Some(TableRoute::Skip(when)) if !when.reads_value() && when.fits(input) == Ok(true) => Ok(()),
            _ => Err(self.reject(record, error)),
        }
    }

    /// Handles a record that no mapping takes. That is an error, unless it is a Debezium record that is not
    /// about a row, such as a heartbeat.
    #[cold]
    pub(super) fn handle_unmatched<'b>(
        &self,
        record: &Record<'_>,
        value: Option<&Document<'b>>,
        key: Option<&RecordKey<'b>>,
    ) -> RecordResult {
        let event = value.filter(|_| self.is_debezium()).and_then(|value| ChangeEvent::read(value, key).ok());
        if matches!(event, Some(ChangeEvent::Other)) {
            return Ok(());
        }
        let is_delete =
            matches!(event, Some(ChangeEvent::Delete(_))) || (self.is_debezium() && value.is_none());

        let field_paths = self.sections.iter().flat_map(|section| section.when().field_paths());
        let field_paths: BTreeSet<String> = field_paths.map(ToString::to_string).collect();
        let advice = match value.and_then(|value| change_tool(value.node().raw)) {
            Some("Canal") => {
                "Correct the condition, or add a mapping. Skipping an event of Canal can hide a change, so see \
                 docs/guides/other-change-events.md#canal"
            }
            _ if is_delete => {
                "It is a delete, which can lack the old values of its row. See \"Filtering change events\" in \
                 docs/guides/debezium.md"
            }
            _ => {
                "Correct the condition, or add a mapping. If no other records are needed, a final mapping with \
                 mode = \"skip\" drops them all"
            }
        };
        let message = format!(
            "it matches the when condition of no table mapping (they test {}). {advice}",
            names::list(field_paths.iter().map(String::as_str))
        );
        Err(Box::new(RecordError::unknown_record(message).into_bad_record(record)))
    }
}

/// Returns whether a mapping uses a record's value as anything other than its bytes: a condition tests it, a
/// column stores the row as a document, or a column that is not binary stores the whole value.
fn needs_value_as_text<T: Table>(mapping: &Mapping<T>) -> bool {
    let whole_value = ColumnSource::Value(Vec::new());
    let stores_value_as_text = |(column, source): (usize, &Option<ColumnSource>)| {
        !mapping.takes_bytes(column)
            && source.as_ref().is_some_and(|source| source.each().contains(&whole_value))
    };

    mapping.section.tests_value()
        || mapping.has(&ColumnSource::Row)
        || mapping.sources.iter().enumerate().any(stores_value_as_text)
}

/// Decodes the records of one topic, and splits each into steps for the table mappings that take it.
pub(crate) struct RecordRouter<'t, 'b, T> {
    topic: &'t TopicRoutes<T>,
    /// Decodes the values whose format can be detected from the record.
    value_decoder: DocumentDecoder<'b>,
    /// Chooses for each value whether its envelope is unwrapped. It is `None` if no choice is needed.
    envelope_choice: Option<EnvelopeChoice<'t, T>>,
    /// Decodes the values if the configuration treats them as text, CSV or opaque bytes.
    configured_text_decoder: Option<TextDecoder<'t>>,
    /// Decodes the values that have no known format, if the mappings accept them.
    fallback_decoder: Option<TextDecoder<'t>>,
    /// This is `None` if nothing reads the keys.
    key_decoder: Option<DocumentDecoder<'b>>,
    /// Whether an envelope around a key makes its record bad.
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
    /// The indices of the mappings that take the current value, in the order of their steps.
    matched: Vec<usize>,
    doubt: Doubt,
}

impl<'t, 'b, T: Table> RecordRouter<'t, 'b, T> {
    pub(crate) fn new(topic: &'t TopicRoutes<T>, arena: &'b RecordArena) -> Self {
        let reads_key = topic.mappings().any(|mapping| mapping.reads_key || mapping.section.is_debezium)
            || topic.has_condition_on_key();
        let needs_whole_array = |mapping: &Mapping<T>| {
            // `rows = "value"` has an empty path, and makes the elements the rows of a single value.
            let has_rows_at_root = mapping.section.rows.as_ref().is_some_and(Vec::is_empty);
            has_rows_at_root || mapping.stores_arrays_whole()
        };

        Self {
            topic,
            value_decoder: DocumentDecoder::new(topic.unwraps_values(), arena),
            envelope_choice: topic.envelope_choice(),
            configured_text_decoder: topic.configured_text_decoder(),
            fallback_decoder: topic.fallback_decoder(),
            key_decoder: reads_key.then(|| DocumentDecoder::new(topic.unwraps_keys(), arena)),
            // No option changes a key that is only stored as bytes.
            doubts_key_envelopes: topic.implies_wrapped_keys()
                && topic.has_envelope_options()
                && !topic.takes_keys_raw(),
            takes_keys_raw: topic.takes_keys_raw(),
            splits_values: !topic.mappings().any(needs_whole_array),
            is_debezium: topic.is_debezium(),
            csv: topic.csv_fields(arena).map(Rc::new),
            header_names: topic.csv_format().and_then(HeaderNames::new),
            has_delete_conditions: topic.mappings().any(|mapping| mapping.section.deletes_by_value()),
            matched: Vec::new(),
            doubt: Doubt::default(),
        }
    }

    /// Calls `on_step` with the steps of a record in their order. Stops at the first error.
    #[inline]
    pub(crate) fn route(
        &mut self,
        record: &Record<'b>,
        on_step: &mut impl FnMut(&RowStep<'_, 'b, T>) -> RecordResult,
    ) -> RecordResult {
        self.route_values(record, &mut |input| input.for_each_step(on_step))
    }

    /// Returns the doubt that makes the last record bad, if it had no error.
    #[inline]
    pub(crate) fn take_doubt(&mut self) -> Option<Box<BadRecord>> {
        self.doubt.take()
    }

    /// Calls `on_value` with each value of a record, even if no mapping takes it. Stops at the first error.
    #[inline]
    pub(crate) fn route_values(
        &mut self,
        record: &Record<'b>,
        on_value: &mut impl FnMut(&RoutedValue<'_, 'b, T>) -> RecordResult,
    ) -> RecordResult {
        self.doubt.take();

        // An unreadable key is an error only for the mappings and conditions that need it.
        let key = self.decode_key(record);
        let decoded = self.decode_value(record);
        // Only a value that was split has an index among its parts.
        let no_index = None;
        let value = match &decoded {
            Some(Err(error)) => return self.topic.skip_or_reject(record, &key, error.clone()),
            Some(Ok(value)) if !value.is_null() => value,
            _tombstone => return self.route_value(record, None, &key, no_index, on_value),
        };

        if self.splits_values && value.starts_with(b'[') {
            return match value.node().elements() {
                Ok(elements) => self.route_split_values(record, elements, &key, on_value),
                Err(error) => self.topic.skip_or_reject(record, &key, error),
            };
        }

        // Concatenated objects first fail as invalid JSON, before any step is emitted. They are split only
        // after that failure, so ordinary records pay nothing.
        match self.route_value(record, Some(value), &key, no_index, on_value) {
            Err(bad) if self.splits_values && bad.reason == Reason::InvalidJson => {
                let objects = json::split_concatenated(value.node().raw).ok_or(bad)?;
                let objects = objects.into_iter().map(|raw| JsonNode { raw, schema: None }).collect();
                self.route_split_values(record, objects, &key, on_value)
            }
            result => result,
        }
    }

    /// Calls `on_step` with a delete for each mapping, as if the record had no value and met all conditions.
    /// A replay uses this to find the rows that a record may concern if its value cannot be read.
    pub(crate) fn route_key(
        &mut self,
        record: &Record<'b>,
        on_step: &mut impl FnMut(&RowStep<'_, 'b, T>) -> RecordResult,
    ) -> RecordResult {
        let key = &self.decode_key(record);
        let topic = self.topic;
        let tested = FilterInput {
            record,
            value: None,
            key,
            is_debezium: self.is_debezium,
            csv: None,
            typed_marks: &[],
        };
        let input = &RoutedValue {
            topic,
            matched: &[],
            delete_count: 0,
            record,
            value: None,
            key,
            nth: None,
            tested,
            doubt: &self.doubt,
        };

        for (section, route) in topic.sections.iter().enumerate() {
            let Some(mapping) = route.mapping() else { continue };
            on_step(&input.step(section, mapping, (RowAction::Delete, None), None))?;
        }
        Ok(())
    }

    /// Decodes a record's key, unless nothing reads it.
    #[inline]
    fn decode_key(&mut self, record: &Record<'b>) -> Result<RecordKey<'b>, RecordError> {
        let Some(decoder) = &mut self.key_decoder else { return Ok(RecordKey::None) };
        if self.doubts_key_envelopes && record.key().is_some_and(|key| decoder.payload_of(key).is_some()) {
            self.doubt.note(|| self.topic.closed_envelope(record, true));
        }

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
        self.choose_envelope(record, record.value().unwrap_or_default());

        let fallback = || self.fallback_decoder.as_ref().filter(|decoder| decoder.is_needed(record));
        match self.configured_text_decoder.as_ref().or_else(fallback) {
            Some(text_decoder) => text_decoder.decode_value(record, &mut self.value_decoder),
            None => self.value_decoder.decode_value(record),
        }
    }

    /// Decides whether the envelope of a value is unwrapped, if no option does.
    #[inline]
    fn choose_envelope(&mut self, record: &Record<'b>, value: &'b [u8]) {
        let Some(choice) = &self.envelope_choice else { return };

        // No option changes a value that is only stored as bytes.
        if choice.configure_decoder(value, &mut self.value_decoder)
            && self.configured_text_decoder.is_none()
            && self.topic.has_envelope_options()
        {
            self.doubt.note(|| self.topic.closed_envelope(record, false));
        }
    }

    /// Routes each of the values into which a record was split. Each can have its own envelope.
    fn route_split_values(
        &mut self,
        record: &Record<'b>,
        values: Vec<JsonNode<'b>>,
        key: &Result<RecordKey<'b>, RecordError>,
        on_value: &mut impl FnMut(&RoutedValue<'_, 'b, T>) -> RecordResult,
    ) -> RecordResult {
        for (nth, node) in values.into_iter().enumerate() {
            let bytes = node.raw.as_bytes();
            self.choose_envelope(record, bytes);

            let payload =
                self.value_decoder.open_envelope(bytes).map_err(|error| self.topic.reject(record, error))?;
            let value = payload.unwrap_or_else(|| self.value_decoder.document(node));
            self.route_value(record, Some(&value), key, Some(nth), on_value)?;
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
        on_value: &mut impl FnMut(&RoutedValue<'_, 'b, T>) -> RecordResult,
    ) -> RecordResult {
        let topic = self.topic;
        let csv = self.csv.clone();
        let input = FilterInput {
            record,
            value,
            key,
            is_debezium: self.is_debezium,
            csv: csv.as_deref(),
            typed_marks: &topic.typed_marks,
        };
        let reject = |error| topic.reject(record, error);

        self.match_mappings(input).map_err(reject)?;

        // A CSV header that no skip mapping has caught must not be written as a row.
        if let Some(text_decoder) = &self.configured_text_decoder
            && let Some(value) = value
            && self.matched.first().is_some_and(|first| topic.sections[*first].mapping().is_some())
        {
            text_decoder.refuse_header(value).map_err(reject)?;
            if self.header_names.as_ref().is_some_and(|names| names.may_be_header(record, value, nth)) {
                self.doubt.note(|| *reject(RecordError::new(Reason::Ambiguous, HeaderNames::ADVICE)));
            }
        }

        let mut delete_count = 0;
        if value.is_none() {
            // Parent tables are configured first, but child rows must be deleted before their parents.
            self.matched.reverse();
        } else if self.has_delete_conditions {
            delete_count = self.put_deletes_first(input).map_err(reject)?;
        }

        let routed = RoutedValue {
            topic,
            matched: &self.matched,
            delete_count,
            record,
            value,
            key,
            nth,
            tested: input,
            doubt: &self.doubt,
        };
        routed.note_doubtful_removals();
        on_value(&routed)
    }

    /// Fills `matched` with the mappings that take a value, up to and including the first one that skips it.
    #[inline]
    fn match_mappings(&mut self, input: FilterInput<'_, 'b>) -> Result<(), RecordError> {
        self.matched.clear();
        for (index, section) in self.topic.sections.iter().enumerate() {
            if !section.takes(input)? {
                continue;
            }

            self.matched.push(index);
            if matches!(section, TableRoute::Skip(_)) {
                break;
            }
        }
        Ok(())
    }

    /// Moves the mappings whose rows the value deletes to the front, and returns their number. They are put
    /// in reverse order, so that child rows are deleted before their parents. For example, `[a, b, c]`
    /// becomes `[c, a, b]` if `a` and `c` delete.
    fn put_deletes_first(&mut self, input: FilterInput<'_, 'b>) -> Result<usize, RecordError> {
        let mut delete_count = 0;
        for position in 0..self.matched.len() {
            let mapping = self.topic.sections[self.matched[position]].mapping();
            if mapping.map_or(Ok(false), |mapping| mapping.is_deleted_by(input))? {
                self.matched[..=position].rotate_right(1);
                delete_count += 1;
            }
        }
        Ok(delete_count)
    }
}
