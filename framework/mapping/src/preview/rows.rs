//! Shows what a record would do without writing it, for previews and for the replay of dead letters.

use oncesink_engine::{Preview, Record, SinkError, Touches};

use crate::batch::encode::TopicMappings;
use crate::convert::ColumnConverter;
use crate::decode::arena::RecordArena;
use crate::dialect::capability::Class;
use crate::route::records::RecordReader;
use crate::route::step::RowAction;
use crate::table::column::Table;
use crate::value::{self, Value, iso};

impl<T: Table> TopicMappings<T> {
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

    /// Returns the names of the `add` columns in each of a record's previews.
    pub(crate) fn sums(&self, record: &Record<'_>) -> Vec<Vec<String>> {
        let Ok(topic) = self.topic(record.topic()) else { return Vec::new() };
        let mut sums = Vec::new();
        let arena = RecordArena::default();
        let outcome = RecordReader::new(topic, &arena).read(record, |step, row| {
            let added = step.mapping.merge.sums.iter().filter(|index| row.carries(**index));
            sums.push(added.map(|index| step.mapping.table.columns()[*index].name.clone()).collect());
            Ok(())
        });
        outcome.map(|()| sums).unwrap_or_default()
    }

    /// Returns the rows whose final state depends on when this record is written relative to other records.
    pub fn touches(&self, record: &Record<'_>) -> Touches {
        let Ok(topic) = self.topic(record.topic()) else { return Touches::Unknown };
        let mut keys = Vec::new();
        let mut versions = Vec::new();
        let mut only_adds = true;
        let mut whole = None;

        let arena = RecordArena::default();
        let outcome = RecordReader::new(topic, &arena).read(record, |step, row| {
            let mapping = step.mapping;
            let row_identity = || row.key(step).map(|key| [mapping.table.sql().into_bytes(), key].concat());

            if step.action == RowAction::Truncate {
                whole = Some(Touches::Everything);
            } else if mapping.is_statement() {
                whole.get_or_insert(Touches::Unknown);
            } else if let Some(version) = &row.version
                && !mapping.has_source_version()
                && !mapping.section.has_deleting_records()
                && topic.sections.len() == 1
            {
                // The stored version decides, and no delete or snapshot can remove it. The order matters
                // only between equal versions.
                versions.push([row_identity()?, version.identity().into_bytes()].concat());
            } else if !mapping.key.is_empty() {
                keys.push(row_identity()?);
                let sets = |column: usize| {
                    row.carries(column)
                        && !mapping.key.contains(&column)
                        && !mapping.merge.sums.contains(&column)
                };
                only_adds &= step.action == RowAction::Write
                    && !mapping.merge.sums.is_empty()
                    && !(0..row.cells.len()).any(sets);
            }
            Ok(())
        });

        keys.dedup();
        match (outcome, whole) {
            (Err(_), _) => Touches::Unknown,
            (_, Some(whole)) => whole,
            _ if keys.is_empty() && !versions.is_empty() => Touches::Versions(versions),
            _ if only_adds && !keys.is_empty() => Touches::Sums(keys),
            _ => Touches::Keys(keys),
        }
    }
}

/// Formats a cell as JSON. A time whose unit comes from a schema or from `times` is shown as the resulting
/// time.
fn format_cell<'b>(cell: Value<'b>, converter: &ColumnConverter, arena: &'b RecordArena) -> String {
    match (cell, converter.json_and_form(cell, arena)) {
        (Value::RawBytes(bytes), _) => format!("\\x{}", hex::encode(bytes)),
        (Value::NonFinite(value), _) => format!("\"{value:?}\""),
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
