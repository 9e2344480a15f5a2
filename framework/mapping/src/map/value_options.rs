//! Applies the options `round`, `time_format`, `convert_like` and `timestamp_converter` to the converters of a
//! mapping.

use oncesink_engine::internal::{Decision, Explanation};

use super::mapping::Mapping;
use super::source::ColumnSource;
use crate::convert::jdbc::JdbcWriter;
use crate::convert::options::ValueConversion;
use crate::dialect::capability::Class;
use crate::value::Zone;

impl Mapping {
    /// The sources of the columns must be known.
    pub(super) fn apply_value_options(&mut self) -> Result<(), String> {
        let jdbc =
            match (self.section.convert_like, self.table.dialect().and_then(|dialect| dialect.types.jdbc)) {
                (Some(sink), Some(rules)) => Some(JdbcWriter { sink, rules }),
                (Some(_), None) => {
                    return Err("this connector does not support convert_like; remove it".to_owned());
                }
                (None, _) => None,
            };

        for (index, column) in self.table.columns().iter().enumerate() {
            let is_text_key = self.converters[index].class == Class::Text && self.finds_rows_by(index);
            let (converter, name) = (&mut self.converters[index], &column.name);
            converter.jdbc = jdbc;
            converter.rounds = self.section.rounds && converter.can_round();
            converter.connector_zone.clone_from(&self.section.connector_zone);

            let Some(entry) = self.section.columns.get(name) else { continue };
            let options = &entry.value;
            if options.round == Some(true)
                && !converter.can_round()
                && !converter.has_seconds()
                && !is_text_key
                && !self.section.is_lenient(options)
            {
                return Err(entry.mistake(&format!(
                    "columns.{name}: round needs a numeric, time or timestamp column, or a text key, but {}.{name} is {}; remove this option",
                    self.table.display(),
                    column.type_name
                )));
            }
            converter.rounds = options.round.unwrap_or(converter.rounds) && converter.can_round();

            // The connector sends the fields of its timestamp.fields.list in its zone too.
            if converter.form.unit().is_some() && converter.connector_zone.is_some() {
                converter.form.zone.clone_from(&converter.connector_zone);
            }
            // The parameter of an expression stands for the input of a transform, which is the field itself.
            if options.reading.is_some()
                || options.conversion.is_some_and(|how| how != ValueConversion::BigEndian)
                || options.field.is_some()
            {
                converter.jdbc = None;
            }

            if let Some(format) = &options.time_format {
                let needed = match converter.class {
                    _ if converter.is_moment() => (!format.has_date()).then_some("a pattern with a date"),
                    Class::TimeOfDay | Class::TimeWithOffset => {
                        format.has_date().then_some("a pattern without a date")
                    }
                    Class::Text | Class::Untyped if !converter.detail.is_parsed => None,
                    _ => Some("a date, time, timestamp or text column"),
                };
                if let Some(needed) = needed {
                    return Err(entry.mistake(&format!(
                        "columns.{name}: {}.{name} is {}, so time_format needs {needed}",
                        self.table.display(),
                        column.type_name
                    )));
                }
                converter.read_times_as(format);
            }

            // The transform changes a field of the value, and not the key's field of the same name.
            if !matches!(self.sources[index], Some(ColumnSource::KeyColumn { .. })) {
                converter.timestamp_converter.clone_from(&options.timestamp_converter);
            }
        }
        Ok(())
    }

    /// Refuses a `timestamp_converter` that would ignore `zone`, unless the mapping imitates a connector.
    pub(super) fn check_ignored_zone(&self) -> Result<(), Explanation> {
        let Some(name) = self.section.zone.as_ref().filter(|_| self.section.convert_like.is_none()) else {
            return Ok(());
        };

        for (column, converter) in self.table.columns().iter().zip(&self.converters) {
            if let Some(transform) =
                converter.timestamp_converter.as_ref().filter(|one| one.depends_on_zone())
                && let Some(entry) = self.section.columns.get(&column.name)
                && Zone::find(name)?.differs_from_utc()
            {
                let why = Decision::IgnoredZone.explain(format_args!(
                    "columns.{}: timestamp_converter computes in UTC, and ignores zone = {name:?}. To apply that \
                     zone, {}. If UTC is meant, set zone = \"UTC\", which also applies to the other columns",
                    column.name,
                    transform.alternative_with_zone()
                ));
                return Err(why.embedded(|text| entry.mistake(text)));
            }
        }
        Ok(())
    }

    /// Returns a warning for each `timestamp_converter` in a mapping that was not imported.
    pub(crate) fn option_warnings(&self) -> impl Iterator<Item = String> {
        let columns = self.section.columns.iter().filter(|_| self.section.convert_like.is_none());
        columns.filter_map(|(name, options)| {
            Some(format!(
                "columns.{name}: timestamp_converter imitates Kafka Connect, so it reads a local time as UTC \
                 whatever zone says, and takes the digits of a fraction for milliseconds. Use {} instead. The \
                 stored rows keep their values until you repair them",
                options.value.timestamp_converter.as_ref()?.alternative()
            ))
        })
    }
}
