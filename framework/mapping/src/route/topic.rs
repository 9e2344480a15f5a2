//! The table mappings of a topic, and what follows from them for all its records.
//!
//! - A *table mapping*, or *section*, is the part of a topic's configuration that writes to one table or
//!   skips records. It *takes* the records that match its condition `when`. Its compiled form is a
//!   [`TableRoute`], which holds a [`Mapping`] if it writes.
//! - A *step* is one action of one mapping for a record, such as writing or deleting a row.
//! - A *tombstone* is a record without a value, or with the value `null`.
//! - An *envelope* is the object `{"schema": ..., "payload": ...}` in which Kafka Connect wraps JSON. To
//!   *open* or *unwrap* it is to use its payload as the value.

mod tested_fields;
pub(super) mod watchers;

use std::sync::Arc;

use self::watchers::{filtered_copies, is_in_key_or_row, lone_tombstone_takers};
use super::patterns::PatternRoutes;
use crate::config::{FieldPath, FilterInput, RecordFilter};
use crate::decode::csv::CsvFormat;
use crate::decode::error::RecordError;
use crate::decode::text::{TextDecoder, TextFormat};
use crate::map::mapping::{Mapping, TombstonePolicy, UnknownFieldPolicy};
use crate::map::projection::Projection;
use crate::map::source::ColumnSource;

/// A table mapping that has been compiled against its table.
#[derive(Clone, Debug)]
pub(crate) enum TableRoute {
    /// Writes the records that match the mapping's condition.
    Write(Arc<Mapping>),
    /// `mode = "skip"`. The records that match the condition do not reach any later mapping.
    Skip(RecordFilter),
}

impl From<Mapping> for TableRoute {
    fn from(mapping: Mapping) -> Self {
        Self::Write(Arc::new(mapping))
    }
}

impl TableRoute {
    /// Returns the mapping, unless it skips records.
    #[inline]
    pub(crate) fn mapping(&self) -> Option<&Mapping> {
        match self {
            Self::Write(mapping) => Some(mapping),
            Self::Skip(_) => None,
        }
    }

    /// Returns the mapping if it is new. One that was taken over from earlier routes needs no change.
    pub(super) fn new_mapping(&mut self) -> Option<&mut Mapping> {
        match self {
            Self::Write(mapping) => Arc::get_mut(mapping),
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
    pub(super) fn takes(&self, input: FilterInput<'_, '_>) -> Result<bool, RecordError> {
        let when = self.when();
        if when.is_empty() {
            return Ok(true);
        }
        Ok(self.can_test(input) && when.fits(input)?)
    }

    /// Returns whether this mapping writes, and takes a value if a zero time meets `exists = false`.
    pub(super) fn takes_without_zero_times(&self, input: FilterInput<'_, '_>) -> Result<bool, RecordError> {
        Ok(self.tests_absence() && self.can_test(input) && self.when().fits_without_zero_times(input)?)
    }

    /// Returns whether this mapping writes, and its `when` has `exists = false`.
    fn tests_absence(&self) -> bool {
        self.mapping().is_some() && self.when().absent_paths().next().is_some()
    }

    /// A tombstone has no value to test. It can match a `when` that reads the value only if the mapping says
    /// what to do with tombstones, and the tests of the value are then left out. The policy `Bad`, which makes
    /// a tombstone a bad record, is what a mapping has if it does not say.
    #[inline]
    fn can_test(&self, input: FilterInput<'_, '_>) -> bool {
        input.value.is_some()
            || !self.when().reads_value()
            || self.mapping().is_some_and(|mapping| mapping.tombstones != TombstonePolicy::Bad)
    }
}

/// The table mappings of one topic, in the order of the configuration.
#[derive(Debug)]
pub(crate) struct TopicRoutes {
    pub(crate) sections: Vec<TableRoute>,
    /// The indices of the sections that the configuration lists, as opposed to the tables of their patterns.
    pub(crate) configured: Vec<usize>,
    pub(crate) patterns: Vec<PatternRoutes>,
    /// For each section, the index of its table among the write targets of the sink. The entry of a section
    /// that skips is not used.
    pub(crate) targets: Vec<usize>,
    /// Whether a record can be bad for a field that the check of its rows does not see.
    pub(super) may_leave_fields: bool,
    /// See [`FilterInput::typed_marks`].
    pub(super) typed_marks: Vec<FieldPath>,
    /// The result of [`lone_tombstone_takers`].
    pub(super) lone_tombstone_takers: Vec<(usize, bool)>,
    /// The result of [`filtered_copies`].
    pub(super) filtered_copies: Vec<usize>,
    /// Whether a change event can [miss](super::filter) a mapping.
    pub(super) filters_changes: bool,
    /// Whether a mapping that writes has `exists = false` in its `when`.
    pub(super) tests_absence: bool,
}

impl TopicRoutes {
    pub(crate) fn new(sections: Vec<TableRoute>, targets: Vec<usize>) -> Self {
        let is_configured =
            |index: &usize| sections[*index].mapping().is_none_or(|one| one.section.named_table().is_none());
        let mut topic = Self {
            configured: (0..sections.len()).filter(is_configured).collect(),
            patterns: PatternRoutes::all(sections.iter().map(TableRoute::mapping)),
            filters_changes: false,
            tests_absence: sections.iter().any(TableRoute::tests_absence),
            lone_tombstone_takers: lone_tombstone_takers(&sections),
            filtered_copies: filtered_copies(&sections),
            sections,
            targets,
            may_leave_fields: false,
            typed_marks: Vec::new(),
        };
        topic.find_columns_of_marks();

        let tests_key_or_row =
            |(_, route): (usize, &TableRoute)| route.when().field_paths().any(is_in_key_or_row);
        topic.filters_changes = !topic.filtered_copies.is_empty()
            || (topic.is_debezium() && topic.among(&topic.configured).any(tests_key_or_row));

        let reads_parts = |mapping: &Mapping| {
            mapping.section.rows.is_some()
                || mapping.outer_projection != Projection::default()
                || (!mapping.projections.is_empty() && !mapping.checks_nested_fields)
        };
        let may_object = |mapping: &Mapping| {
            mapping.unknown != UnknownFieldPolicy::Ignore || (mapping.is_selection() && !mapping.is_parent())
        };
        topic.may_leave_fields = topic.mappings().any(may_object)
            && (topic.mappings().nth(1).is_some()
                || !topic.patterns.is_empty()
                || topic.filters().any(RecordFilter::reads_value)
                || topic.mappings().any(reads_parts));

        let is_alone = |mapping: &Mapping| match mapping.is_parent() {
            true => topic.mappings().nth(1).is_none() && !topic.filters().any(RecordFilter::reads_value),
            false => topic.mappings().filter(|other| other.has_same_rows(mapping)).nth(1).is_none(),
        };
        let are_alone =
            Vec::from_iter(topic.sections.iter().map(|section| section.mapping().is_some_and(is_alone)));

        for (section, is_alone) in topic.sections.iter_mut().zip(are_alone) {
            if let Some(mapping) = section.new_mapping() {
                mapping.lists_partly_read = topic.may_leave_fields;
                mapping.flattens_alone = is_alone;
            }
        }
        topic
    }

    /// Returns the mappings that write.
    pub(crate) fn mappings(&self) -> impl Iterator<Item = &Mapping> {
        self.sections.iter().filter_map(TableRoute::mapping)
    }

    /// Returns the sections with these indices.
    #[inline]
    pub(crate) fn among<'t>(
        &'t self,
        indices: &[usize],
    ) -> impl Iterator<Item = (usize, &'t TableRoute)> + Clone {
        indices.iter().map(|index| (*index, &self.sections[*index]))
    }

    /// Returns the mappings that write, with only the stand-in for each pattern.
    pub(crate) fn configured_mappings(&self) -> impl Iterator<Item = &Mapping> {
        self.among(&self.configured).filter_map(|(_, route)| route.mapping())
    }

    /// Returns the position of a section in the configuration, counted from 1.
    pub(crate) fn number_of(&self, section: usize) -> usize {
        self.configured.partition_point(|configured| *configured < section) + 1
    }

    /// Returns every `when` and `delete_when`.
    pub(super) fn filters(&self) -> impl Iterator<Item = &RecordFilter> {
        let deletes = self.configured_mappings().flat_map(|mapping| &mapping.section.delete_when);
        self.among(&self.configured).map(|(_, route)| route.when()).chain(deletes)
    }

    /// Returns the field paths that any `when` or `delete_when` tests, or that name a table.
    pub(crate) fn conditions(&self) -> impl Iterator<Item = &FieldPath> {
        let in_names = self.patterns.iter().flat_map(|routes| routes.pattern.field_paths());
        self.filters().flat_map(RecordFilter::field_paths).chain(in_names)
    }

    fn has_writing_mapping(&self) -> bool {
        self.mappings().next().is_some()
    }

    /// Returns whether any mapping reads the records as Debezium's change events.
    pub(super) fn is_debezium(&self) -> bool {
        self.configured_mappings().any(|mapping| mapping.section.is_debezium)
    }

    pub(super) fn csv_format(&self) -> Option<&CsvFormat> {
        self.configured_mappings().find_map(|mapping| mapping.section.text.as_ref()?.csv())
    }

    pub(super) fn has_condition_on_key(&self) -> bool {
        self.conditions().any(FieldPath::is_in_key)
    }

    /// Returns whether keys are only stored as bytes. The first bytes of such a key may look like a schema ID
    /// by chance, so the schema registry must not be asked about it.
    pub(super) fn takes_keys_raw(&self) -> bool {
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
    pub(super) fn configured_text_decoder(&self, candidates: &[usize]) -> Option<TextDecoder<'_>> {
        let routes = || self.among(candidates).map(|(_, route)| route);
        let mappings = || routes().filter_map(TableRoute::mapping);

        // A skip mapping that tests the value needs it as text, whatever the other mappings do.
        let skips_by_value =
            routes().any(|route| matches!(route, TableRoute::Skip(when) if when.reads_value()));
        let needs_no_parsing =
            !skips_by_value && self.has_writing_mapping() && mappings().all(Mapping::stores_value_raw);

        let format = if needs_no_parsing {
            &TextFormat::Whole
        } else {
            mappings().find_map(|mapping| mapping.section.text.as_ref())?
        };

        // If nothing uses the value as text, it may be any bytes and need not be valid UTF-8. This also holds
        // with `format = "text"`, for example if the value only fills a binary column.
        let is_binary =
            *format == TextFormat::Whole && !skips_by_value && !mappings().any(needs_value_as_text);
        let csv_formats = mappings().filter_map(|mapping| mapping.section.text.as_ref()?.csv());
        let optional_values = CsvFormat::optional_values(csv_formats);
        let marks_blank_lines = !mappings().any(Mapping::stores_arrays_whole);
        Some(TextDecoder { format, is_binary, skips_by_value, optional_values, marks_blank_lines })
    }

    /// Returns the decoder for values whose format cannot be detected, which takes them whole. Returns `None`
    /// unless every mapping accepts such a value and no condition tests it. A mapping accepts it only if its
    /// target is not a real table, and it reads no field of the value.
    pub(super) fn fallback_decoder(&self) -> Option<TextDecoder<'_>> {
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
            marks_blank_lines: false,
        })
    }
}

/// Returns whether a mapping uses a record's value as anything other than its bytes: a condition tests it, a
/// column stores the row as a document, or a column that is not binary stores the whole value.
fn needs_value_as_text(mapping: &Mapping) -> bool {
    let whole_value = ColumnSource::Value(Vec::new());
    let stores_value_as_text = |(column, source): (usize, &Option<ColumnSource>)| {
        !mapping.takes_bytes(column)
            && source.as_ref().is_some_and(|source| source.each().contains(&whole_value))
    };

    mapping.section.tests_value()
        || mapping.has(&ColumnSource::Row)
        || mapping.sources.iter().enumerate().any(stores_value_as_text)
}
