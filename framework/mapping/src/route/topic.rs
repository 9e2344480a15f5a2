//! The table mappings of a topic, and [`RecordRouter`], which finds those that take a record.
//!
//! Invariant: a record only has no step if the configuration or its format says that there is nothing to
//! write. This module never looks into a row.

use oncesink_engine::internal::names;
use oncesink_engine::internal::path::Path;
use oncesink_engine::{BadRecord, Reason, Record};

use super::envelopes::ImpliedArchive;
use super::step::{RecordResult, RoutedValue, RowAction, RowStep};
use crate::config::{FieldPath, FilterInput, RecordFilter};
use crate::decode::arena::RecordArena;
use crate::decode::csv::CsvFormat;
use crate::decode::debezium::ChangeEvent;
use crate::decode::document::{Document, DocumentDecoder, JsonNode};
use crate::decode::error::RecordError;
use crate::decode::json;
use crate::decode::key::RecordKey;
use crate::decode::text::{TextDecoder, TextFormat};
use crate::map::mapping::{Mapping, TombstonePolicy};
use crate::map::source::ColumnSource;
use crate::table::column::Table;

/// A table mapping that has been compiled against its table.
#[derive(Debug)]
pub(crate) enum TableRoute<T> {
    Write(Box<Mapping<T>>),
    /// `mode = "skip"`. The records that match the condition do not reach any later mapping.
    Skip(RecordFilter),
}

impl<T> TableRoute<T> {
    #[inline]
    pub(crate) fn mapping(&self) -> Option<&Mapping<T>> {
        match self {
            Self::Write(mapping) => Some(mapping),
            Self::Skip(_) => None,
        }
    }

    #[inline]
    fn when(&self) -> &RecordFilter {
        match self {
            Self::Write(mapping) => &mapping.section.when,
            Self::Skip(when) => when,
        }
    }
}

/// The table mappings of one topic, in the order of the configuration.
#[derive(Debug)]
pub(crate) struct TopicRoutes<T> {
    pub(crate) sections: Vec<TableRoute<T>>,
    /// The index of the target of each mapping that writes.
    pub(crate) targets: Vec<usize>,
}

impl<T: Table> TopicRoutes<T> {
    /// Returns the mappings that write.
    pub(crate) fn mappings(&self) -> impl Iterator<Item = &Mapping<T>> {
        self.sections.iter().filter_map(TableRoute::mapping)
    }

    fn filters(&self) -> impl Iterator<Item = &RecordFilter> {
        let deletes = self.mappings().flat_map(|mapping| &mapping.section.delete_when);
        self.sections.iter().map(TableRoute::when).chain(deletes)
    }

    /// Returns the field paths that any `when` or `delete_when` tests.
    pub(super) fn conditions(&self) -> impl Iterator<Item = &FieldPath> {
        self.filters().flat_map(RecordFilter::field_paths)
    }

    fn is_debezium(&self) -> bool {
        self.mappings().any(|mapping| mapping.section.is_debezium)
    }

    fn has_condition_on_key(&self) -> bool {
        self.conditions().any(|field_path| matches!(field_path, FieldPath::Record(Path::Key(_))))
    }

    /// Returns whether keys are only stored as bytes. Such a key may begin like one that names a schema, so
    /// the registry must not be asked about it.
    fn takes_keys_raw(&self) -> bool {
        let mut is_raw = false;
        for source in
            self.mappings().flat_map(|mapping| mapping.sources.iter().flatten()).flat_map(ColumnSource::each)
        {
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

    /// Returns the decoder for values that are text or opaque bytes. Returns `None` if they reveal their
    /// format.
    pub(crate) fn text_decoder(&self) -> Option<TextDecoder<'_>> {
        let skips_by_value = self
            .sections
            .iter()
            .any(|section| matches!(section, TableRoute::Skip(when) if when.reads_value()));
        let are_raw = !skips_by_value
            && self.mappings().next().is_some()
            && self.mappings().all(Mapping::stores_value_raw);
        let configured = self.mappings().find_map(|mapping| mapping.section.text.as_ref());
        let format = if are_raw { &TextFormat::Whole } else { configured? };
        let is_binary =
            *format == TextFormat::Whole && !skips_by_value && !self.mappings().any(needs_value_as_text);
        let csv_formats = self.mappings().filter_map(|mapping| mapping.section.text.as_ref()?.csv());
        let optional_values = CsvFormat::optional_values(csv_formats);
        Some(TextDecoder { format, is_binary, skips_by_value, optional_values })
    }

    /// Returns the decoder for values that are not JSON, if nothing reads a field of the value.
    fn plain_decoder(&self) -> Option<TextDecoder<'_>> {
        let reads_no_field = self.mappings().next().is_some()
            && self.mappings().all(Mapping::takes_any_value)
            && !self.filters().any(RecordFilter::reads_value);
        reads_no_field.then(|| TextDecoder {
            optional_values: 0,
            format: &TextFormat::Whole,
            is_binary: !self.mappings().any(needs_value_as_text),
            skips_by_value: false,
        })
    }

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
        let input = FilterInput { record, value: None, key, is_debezium: self.is_debezium() };
        match self.sections.iter().find(|section| section.when().fits(input) != Ok(false)) {
            Some(TableRoute::Skip(when)) if !when.reads_value() && when.fits(input).is_ok() => Ok(()),
            _ => Err(self.reject(record, error)),
        }
    }

    /// Handles a record that no mapping takes. That is an error, unless it is a Debezium record about no row.
    #[cold]
    fn unmatched<'b>(
        &self,
        record: &Record<'_>,
        value: Option<&Document<'b>>,
        key: Option<&RecordKey<'b>>,
    ) -> RecordResult {
        if self.is_debezium()
            && value.is_some_and(|value| matches!(ChangeEvent::read(value, key), Ok(ChangeEvent::Other)))
        {
            return Ok(());
        }
        let field_paths = self.sections.iter().flat_map(|section| section.when().field_paths());
        let field_paths: std::collections::BTreeSet<String> = field_paths.map(ToString::to_string).collect();
        let message = format!(
            "it matches the when condition of no table mapping (they test {}). Add a mapping for it, or \
             a final one with mode = \"skip\" for all other records",
            names::list(field_paths.iter().map(String::as_str))
        );
        Err(Box::new(RecordError::unknown_record(message).into_bad_record(record)))
    }
}

/// Returns whether a mapping uses a record's value as anything other than its bytes.
fn needs_value_as_text<T: Table>(mapping: &Mapping<T>) -> bool {
    let mut sources = mapping.sources.iter().enumerate();
    mapping.section.tests_value()
        || mapping.has(&ColumnSource::Row)
        || sources.any(|(column, source)| {
            !mapping.takes_bytes(column)
                && source
                    .as_ref()
                    .is_some_and(|source| source.each().contains(&ColumnSource::Value(Vec::new())))
        })
}

/// Decodes the records of one topic, and splits each into steps for the table mappings that take it.
pub(crate) struct RecordRouter<'t, 'b, T> {
    topic: &'t TopicRoutes<T>,
    values: DocumentDecoder<'b>,
    /// This is present if each value decides whether its envelope is unwrapped.
    archive: Option<ImpliedArchive<'t, T>>,
    text: Option<TextDecoder<'t>>,
    /// Decodes the values that have no known format, if the mappings accept them.
    plain: Option<TextDecoder<'t>>,
    /// This is `None` if nothing reads the keys.
    keys: Option<DocumentDecoder<'b>>,
    takes_keys_raw: bool,
    /// Whether a value that is an array stands for several values, instead of the `rows` of one.
    splits_arrays: bool,
    is_debezium: bool,
    has_delete_conditions: bool,
    /// The indices of the mappings that take the current value.
    matched: Vec<usize>,
}

impl<'t, 'b, T: Table> RecordRouter<'t, 'b, T> {
    pub(crate) fn new(topic: &'t TopicRoutes<T>, arena: &'b RecordArena) -> Self {
        let reads_key = topic.mappings().any(|mapping| mapping.reads_key || mapping.section.is_debezium)
            || topic.has_condition_on_key();
        Self {
            topic,
            values: DocumentDecoder::new(topic.unwraps_values(), arena),
            archive: topic.implied_archive(),
            text: topic.text_decoder(),
            plain: topic.plain_decoder(),
            keys: reads_key.then(|| DocumentDecoder::new(topic.unwraps_keys(), arena)),
            takes_keys_raw: topic.takes_keys_raw(),
            splits_arrays: !topic.mappings().any(|mapping| {
                mapping.section.rows.as_ref().is_some_and(Vec::is_empty) || mapping.stores_arrays_whole()
            }),
            is_debezium: topic.is_debezium(),
            has_delete_conditions: topic.mappings().any(|mapping| mapping.section.delete_when.is_some()),
            matched: Vec::new(),
        }
    }

    #[inline]
    fn key(&mut self, record: &Record<'b>) -> Result<RecordKey<'b>, RecordError> {
        let Some(decoder) = &mut self.keys else { return Ok(RecordKey::None) };
        match record.key() {
            None => Ok(RecordKey::None),
            Some(bytes) if self.takes_keys_raw && record.has_registry() => {
                RecordKey::parse(bytes, decoder).or(Ok(RecordKey::None))
            }
            Some(_) => RecordKey::decode(record, decoder),
        }
    }

    /// Calls `take` with the steps of a record in their order. Stops at the first error.
    #[inline]
    pub(crate) fn route(
        &mut self,
        record: &Record<'b>,
        take: &mut impl FnMut(&RowStep<'_, 'b, T>) -> RecordResult,
    ) -> RecordResult {
        let key = self.key(record);
        if let Some(archive) = &self.archive {
            archive.unwraps(record.value().unwrap_or_default(), &mut self.values);
        }

        let text_decoder =
            self.text.as_ref().or_else(|| self.plain.as_ref().filter(|plain| plain.is_needed(record)));
        let decoded = match text_decoder {
            None => self.values.value_of(record),
            Some(text) => text.value_of(record, &mut self.values),
        };
        let value = match &decoded {
            Some(Err(error)) => return self.topic.skip_or_reject(record, &key, error.clone()),
            Some(Ok(value)) if !value.is_null() => value,
            _ => return self.route_value(record, None, &key, None, take),
        };

        let values_in_record = if self.splits_arrays && value.starts_with(b'[') {
            match value.node().elements() {
                Ok(elements) => elements,
                Err(error) => return self.topic.skip_or_reject(record, &key, error),
            }
        } else {
            // Text after the first object is a syntax error, which occurs before any step is taken. Splitting
            // the value only then costs other records nothing.
            let Err(bad) = self.route_value(record, Some(value), &key, None, take) else { return Ok(()) };
            if !self.splits_arrays || bad.reason != Reason::InvalidJson {
                return Err(bad);
            }
            let objects = json::split_concatenated(value.node().raw).ok_or(bad)?;
            objects.into_iter().map(|raw| JsonNode { raw, schema: None }).collect()
        };

        for (nth, node) in values_in_record.into_iter().enumerate() {
            if let Some(archive) = &self.archive {
                archive.unwraps(node.raw.as_bytes(), &mut self.values);
            }

            let payload =
                self.values.payload(node.raw.as_bytes()).map_err(|error| self.topic.reject(record, error))?;
            let value = payload.unwrap_or_else(|| self.values.document(node));
            self.route_value(record, Some(&value), &key, Some(nth), take)?;
        }
        Ok(())
    }

    /// Calls `take` with a delete for each mapping, as if the record had no value and met all conditions.
    pub(crate) fn route_key(
        &mut self,
        record: &Record<'b>,
        take: &mut impl FnMut(&RowStep<'_, 'b, T>) -> RecordResult,
    ) -> RecordResult {
        let key = &self.key(record);
        let topic = self.topic;
        let input = &RoutedValue { topic, matched: &[], deleting: 0, record, value: None, key, nth: None };

        for (section, route) in topic.sections.iter().enumerate() {
            let Some(mapping) = route.mapping() else { continue };
            take(&RowStep {
                input,
                section,
                mapping,
                action: RowAction::Delete,
                location: None,
                element: None,
            })?;
        }
        Ok(())
    }

    /// Routes a record's value, or the `nth` of several values in it.
    fn route_value(
        &mut self,
        record: &Record<'b>,
        value: Option<&Document<'b>>,
        key: &Result<RecordKey<'b>, RecordError>,
        nth: Option<usize>,
        take: &mut impl FnMut(&RowStep<'_, 'b, T>) -> RecordResult,
    ) -> RecordResult {
        let topic = self.topic;
        let input = FilterInput { record, value, key, is_debezium: self.is_debezium };

        self.matched.clear();
        for (index, section) in topic.sections.iter().enumerate() {
            let when = section.when();
            // A mapping whose `when` reads the value matches a tombstone only if it sets `delete`.
            let ignores_record = || {
                value.is_none()
                    && when.reads_value()
                    && section.mapping().is_none_or(|mapping| mapping.tombstones == TombstonePolicy::Bad)
            };
            if when.is_empty()
                || (!ignores_record() && when.fits(input).map_err(|error| topic.reject(record, error))?)
            {
                self.matched.push(index);
                if section.mapping().is_none() {
                    break;
                }
            }
        }
        let Some(first) = self.matched.first() else {
            return topic.unmatched(record, value, key.as_ref().ok());
        };
        if let (Some(text), Some(value)) = (&self.text, value)
            && topic.sections[*first].mapping().is_some()
        {
            text.refuse_header(value).map_err(|error| topic.reject(record, error))?;
        }

        let mut deleting = 0;
        if value.is_none() {
            // Child rows are deleted before their parents.
            self.matched.reverse();
        } else if self.has_delete_conditions {
            deleting = self.put_deletes_first(input).map_err(|error| topic.reject(record, error))?;
        }
        RoutedValue { topic, matched: &self.matched, deleting, record, value, key, nth }.for_each_step(take)
    }

    /// Moves the mappings whose `delete_when` matches to the front, and returns their number. They are put in
    /// reverse order, so that child rows are deleted before their parents.
    fn put_deletes_first(&mut self, input: FilterInput<'_, 'b>) -> Result<usize, RecordError> {
        let mut deleting = 0;
        for position in 0..self.matched.len() {
            let mapping = self.topic.sections[self.matched[position]].mapping();
            if let Some(condition) = mapping.and_then(|mapping| mapping.section.delete_when.as_ref())
                && condition.fits(input)?
            {
                self.matched[..=position].rotate_right(1);
                deleting += 1;
            }
        }
        Ok(deleting)
    }
}
