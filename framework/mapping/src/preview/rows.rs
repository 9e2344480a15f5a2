//! Shows what a record would do without writing it, for previews and for the replay of dead letters.

use std::sync::Arc;

use oncesink_engine::internal::OrderedVersion;
use oncesink_engine::internal::sink::RecordJudgement;
use oncesink_engine::{BadRecord, Preview, Record, SinkError, Touches};

use crate::batch::encode::SinkMappings;
use crate::config::TruncateAction;
use crate::convert::ColumnConverter;
use crate::decode::arena::RecordArena;
use crate::dialect::capability::Class;
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;
use crate::route::router::RecordRouter;
use crate::route::step::{RecordResult, RowAction, RowStep};
use crate::route::topic::TopicRoutes;
use crate::row::RowBuilder;
use crate::row::records::RecordReader;
use crate::value::{self, Value, iso};

impl SinkMappings {
    /// Returns the row or delete that a record would produce, with each value as JSON. Returns the first one
    /// if there are several, and `None` if the record is skipped.
    ///
    /// # Errors
    /// Returns the record as a bad record if it cannot be mapped.
    pub fn preview(&self, record: &Record<'_>) -> Result<Option<Preview>, SinkError> {
        Ok(self.previews(record)?.into_iter().next().map(|(_, preview)| preview))
    }

    /// Returns all rows and deletes that a record would produce, each with the name of its table.
    ///
    /// # Errors
    /// Returns the record as a bad record if it cannot be mapped.
    pub fn previews(&self, record: &Record<'_>) -> Result<Vec<(String, Preview)>, SinkError> {
        let mut previews = Vec::new();
        let arena = RecordArena::default();
        let outcome = RecordReader::new(self.topic(record.topic())?, &arena).read(record, |step, row| {
            if step.action == RowAction::ExpectNoRow {
                return Ok(());
            }

            let mut cells = Vec::new();
            for (index, column) in step.mapping.table.columns().iter().enumerate() {
                row.encoded(step, index)?;
                cells.extend(row.untyped_cell(step.mapping, index).map(|cell| {
                    (column.name.clone(), format_cell(cell, &step.mapping.converters[index], row.arena))
                }));
            }
            let stays = step.action == RowAction::Write || step.mapping.section.soft.is_some();
            previews.push((
                step.mapping.table.display(),
                if stays { Preview::Row(cells) } else { Preview::Delete(cells) },
            ));
            Ok(())
        });
        outcome.map(|()| previews).map_err(|bad| (*bad).into())
    }

    /// See [`SinkFacts::judge`](oncesink_engine::internal::sink::SinkFacts::judge).
    pub(crate) fn judge(&self, topic: &str, records: &[Record<'_>]) -> Option<Vec<RecordJudgement>> {
        let arena = RecordArena::default();
        Some(RecordReader::new(self.topic(topic).ok()?, &arena).judge_all(records))
    }

    /// Returns the names of the `add` columns in each of a record's previews.
    pub(crate) fn sums(&self, record: &Record<'_>) -> Vec<Vec<String>> {
        let Ok(topic) = self.topic(record.topic()) else { return Vec::new() };
        let mut sums = Vec::new();
        let arena = RecordArena::default();
        let outcome = RecordReader::new(topic, &arena).read(record, |step, row| {
            if step.action == RowAction::ExpectNoRow {
                return Ok(());
            }

            let added = step.mapping.merge.sums.iter().filter(|index| row.carries(**index));
            sums.push(added.map(|index| step.mapping.table.columns()[*index].name.clone()).collect());
            Ok(())
        });
        outcome.map(|()| sums).unwrap_or_default()
    }

    /// Returns the rows whose final state depends on when this record is written relative to other records.
    pub fn touches(&self, record: &Record<'_>) -> Touches {
        let Ok(topic) = self.topic(record.topic()) else { return Touches::Unknown };
        let arena = RecordArena::default();
        let mut router = RecordRouter::new(topic, &arena);

        let mut rows = TouchedRows::new(topic, &arena);
        if router.route(record, &mut |step| rows.add(step)).is_ok() {
            return rows.into_touches();
        }

        // The record may have been written with another table or configuration. Its key may still name the rows.
        let mut rows = TouchedRows::new(topic, &arena);
        let is_known = topic.mappings().all(has_key_outside_value)
            && router.route_key(record, &mut |step| rows.add(step)).is_ok();
        Touches::Unreadable(is_known.then(|| [rows.overwritten, rows.added_to].concat()))
    }

    /// See [`Sink::letter_touches`](oncesink_engine::Sink::letter_touches).
    pub(crate) fn letter_touches(&self, letter: &Record<'_>) -> Touches {
        let Ok(topic) = self.topic(letter.topic()) else { return Touches::Unknown };
        let arena = RecordArena::default();
        let mut router = RecordRouter::new(topic, &arena);

        // Without a Kafka key to stand for the row, any later record would hold a plain INSERT back.
        let mut rows = TouchedRows::new(topic, &arena);
        let is_ordered = |mapping: &Mapping| letter.key().is_some() || !is_plain_insert(mapping);
        let mut has_unknown_rows = false;
        let routed = router.route(letter, &mut |step| {
            has_unknown_rows |=
                step.mapping.is_statement() && step.action != RowAction::Nothing && is_ordered(step.mapping);
            rows.add(step)
        });
        if routed.is_ok() {
            rows.has_statement = has_unknown_rows;
            return rows.into_touches();
        }

        // Most bad records still show which rows they are meant for.
        let mut meant = Vec::new();
        let _ = router.route(letter, &mut |step| {
            let row = row_with_key(step, &step.mapping.key, &arena);
            meant.extend(row.and_then(|row| row_identity(step, &row).ok()));
            Ok(())
        });
        if meant.is_empty() { self.touches(letter) } else { Touches::Unreadable(Some(meant)) }
    }
}

/// Collects the rows that the steps of one record change.
struct TouchedRows<'b> {
    arena: &'b RecordArena,
    builders: Vec<Option<RowBuilder<'b>>>,
    overwritten: Vec<Vec<u8>>,
    /// The rows to whose totals the record only adds, and the tables into which it only inserts.
    added_to: Vec<Vec<u8>>,
    /// Those rows for which the stored version decides, with their new versions.
    versions: Vec<(Vec<u8>, Arc<dyn OrderedVersion>)>,
    truncates: bool,
    has_statement: bool,
}

impl<'b> TouchedRows<'b> {
    fn new(topic: &TopicRoutes, arena: &'b RecordArena) -> Self {
        Self {
            arena,
            builders: topic.sections.iter().map(|_| None).collect(),
            overwritten: Vec::new(),
            added_to: Vec::new(),
            versions: Vec::new(),
            truncates: false,
            has_statement: false,
        }
    }

    fn add(&mut self, step: &RowStep<'_, 'b>) -> RecordResult {
        let mapping = step.mapping;
        if step.action == RowAction::Nothing || !mapping.is_open() {
            return Ok(());
        }

        // The column of a field may have been dropped or renamed after the record was written.
        let is_only_mapping = self.builders.len() == 1;
        let row = self.builders[step.section].get_or_insert_with(|| RowBuilder::new(mapping, self.arena));
        row.accepts_unknown_fields = true;
        row.build(step)?;

        if step.action == RowAction::Truncate {
            self.truncates = true;
        } else if mapping.is_statement() {
            self.has_statement = true;
        } else if !mapping.key.is_empty() {
            let identity = row_identity(step, row)?;
            if !row.record_key.is_empty() {
                self.overwritten.push(identity_by(&row.record_key, step, row)?);
            }

            // The stored version decides only if no delete or snapshot can remove it.
            if let Some(version) = &row.version
                && is_only_mapping
                && !mapping.has_source_version()
                && !mapping.section.has_deleting_records()
            {
                self.versions.push((identity.clone(), Arc::new(version.clone())));
            }

            let sums = &mapping.merge.sums;
            let sets =
                |column| row.carries(column) && !mapping.key.contains(&column) && !sums.contains(&column);
            if step.action != RowAction::Write || sums.is_empty() || (0..row.cells.len()).any(sets) {
                self.overwritten.push(identity);
            } else {
                self.added_to.push(identity);
            }
        } else if mapping.section.truncate == Some(TruncateAction::Apply) {
            // An insert adds to its table. It must not come after a later truncate.
            self.added_to.push(mapping.table.sql().into_bytes());
        }
        Ok(())
    }

    fn into_touches(mut self) -> Touches {
        if self.truncates {
            return Touches::Everything;
        }
        if !self.versions.is_empty() && self.versions.len() == self.overwritten.len() + self.added_to.len() {
            return Touches::OrderedVersions(self.versions);
        }

        self.overwritten.dedup();
        self.added_to.dedup();
        Touches::of_rows(self.overwritten, self.added_to, self.has_statement)
    }
}

/// Returns bytes that are the same for all steps that may change the same row.
fn row_identity(step: &RowStep<'_, '_>, row: &RowBuilder<'_>) -> Result<Vec<u8>, Box<BadRecord>> {
    identity_by(&step.mapping.key, step, row)
}

fn identity_by(
    columns: &[usize],
    step: &RowStep<'_, '_>,
    row: &RowBuilder<'_>,
) -> Result<Vec<u8>, Box<BadRecord>> {
    let table = &step.mapping.table;
    let mut identity = table.sql().into_bytes();
    for column in columns {
        table.loose_key_form(*column, &row.encoded(step, *column)?.unwrap_or_default(), &mut identity);
        identity.extend(identity.len().to_be_bytes());
    }
    Ok(identity)
}

/// Returns the unchecked row of a step that finds its row by these columns, if it has a value for the
/// mapping's key.
pub(super) fn row_with_key<'b>(
    step: &RowStep<'_, 'b>,
    columns: &[usize],
    arena: &'b RecordArena,
) -> Option<RowBuilder<'b>> {
    if columns.is_empty() || matches!(step.action, RowAction::Nothing | RowAction::Truncate) {
        return None;
    }

    let mut row = RowBuilder::new(step.mapping, arena);
    row.accepts_unknown_fields = true;
    row.build_key(step).map(|_| row)
}

fn is_plain_insert(mapping: &Mapping) -> bool {
    let statement = mapping.section.sql.as_ref().zip(mapping.table.dialect());
    statement.is_some_and(|(sql, dialect)| dialect.is_plain_insert(&sql.value))
}

fn has_key_outside_value(mapping: &Mapping) -> bool {
    let sources = mapping.key.iter().flat_map(|column| &mapping.sources[*column]);
    sources.flat_map(ColumnSource::each).all(ColumnSource::is_outside_value)
}

/// Formats a cell as JSON. A time whose unit comes from a schema or from `times` is shown as the resulting
/// time.
fn format_cell<'b>(cell: Value<'b>, converter: &ColumnConverter, arena: &'b RecordArena) -> String {
    match (cell, converter.json_and_form(cell, arena)) {
        (Value::RawBytes(bytes), _) => format!("\\x{}", hex::encode(bytes)),
        (Value::NonFinite(value), _) => format!("\"{}\"", value.name()),
        (_, None) => "null".to_owned(),
        (Value::Json(raw), _) => raw.to_owned(),
        (_, Some((raw, form))) => {
            let form = &*form;
            let time = match converter.class {
                Class::Instant => {
                    value::instant(raw, 6, form).ok().map(|micros| iso::timestamp(micros) + "Z")
                }
                Class::WallTime => value::wall(raw, 6, form).ok().map(iso::timestamp),
                Class::Date => {
                    value::date(raw, form).ok().and_then(|days| days.try_into().ok()).map(iso::date)
                }
                Class::TimeOfDay => value::time_of_day(raw, 6, form).ok().map(iso::time),
                _ => None,
            };
            time.map_or_else(|| raw.to_string(), |time| format!("\"{time}\""))
        }
    }
}
