//! Shows what a record would do without writing it, for previews.

use oncesink_engine::internal::sink::RecordJudgement;
use oncesink_engine::{Preview, Record, SinkError};

use crate::batch::encode::SinkMappings;
use crate::convert::ColumnConverter;
use crate::decode::arena::RecordArena;
use crate::dialect::capability::Class;
use crate::route::step::RowAction;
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
