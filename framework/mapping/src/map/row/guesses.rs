//! Notes a doubt about a value that a column would change, if `init` has only guessed the column's type.

use super::RowBuilder;
use crate::convert::guesses::GuessLoss;
use crate::dialect::capability::Class;
use crate::dialect::types::{ColumnType, KEY_LENGTH};
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;
use crate::route::step::RowStep;
use crate::table::column::Table;

impl<T: Table> Mapping<T> {
    /// Sets `guessed_columns`. The converters must have their options.
    pub(in crate::map) fn choose_guessed_columns(&mut self) {
        self.guessed_columns = (0..self.converters.len()).filter(|column| self.is_guessed(*column)).collect();
    }

    /// Returns whether a column is marked as guessed, still has that kind of type, and has no option that
    /// confirms it.
    fn is_guessed(&self, column: usize) -> bool {
        let (section, converter) = (&self.section, &self.converters[column]);
        let name = &self.table.columns()[column].name;

        let is_marked = if converter.class == Class::WallTime {
            section.guessed_local_times.contains(name) && section.config.zone.is_none()
        } else {
            converter.is_number() && section.guessed_numbers.contains(name)
        };
        let has_as = converter.conversion.is_some() || converter.form.reading.is_some();
        let has_round = converter.rounds
            || section.columns.get(name).is_some_and(|entry| entry.value.round == Some(true));

        is_marked && !has_as && !has_round
    }

    /// Returns the cause and the remedies for a value that contradicts a guess.
    #[cold]
    fn describe_guess_loss(&self, column: usize, loss: GuessLoss) -> String {
        let text_type = match self.table.dialect() {
            Some(dialect) if self.key.contains(&column) => ColumnType::Text.name_in_key(dialect, KEY_LENGTH),
            Some(dialect) => ColumnType::Text.name(dialect),
            None => "text".to_owned(),
        };

        let entry = self.entry_name(column);
        let (cause, acceptance) = match loss {
            GuessLoss::Spelling => (
                "it holds numbers, but this value may be a code, which would lose its leading zero, its plus \
                 sign or its letter E",
                format!("If they are numbers, set as = \"number\" in {entry}"),
            ),
            GuessLoss::Digits => (
                "a 64-bit float holds its numbers, but that would change the digits of this one",
                format!("To store the nearest float, set as = \"number\" and round = true in {entry}"),
            ),
            GuessLoss::Offset => (
                "it holds local times, but this time has an offset",
                "To convert them to local times, set the option zone to the time zone of the other values"
                    .to_owned(),
            ),
        };
        format!(
            "init has guessed that {cause}. To keep such values as they are, give the column the type \
             {text_type}. {acceptance}"
        )
    }
}

impl<'b> RowBuilder<'b> {
    #[inline]
    pub(super) fn note_contradicted_guesses<T: Table>(&self, step: &RowStep<'_, 'b, T>) {
        let mapping = step.mapping;
        for &column in &mapping.guessed_columns {
            if let Some(loss) =
                self.cells[column].and_then(|cell| mapping.converters[column].guess_loss(cell))
                && !self.has_schema(step, column)
            {
                step.doubt_column(column, || mapping.describe_guess_loss(column, loss));
            }
        }
    }

    /// Returns whether a schema declares the value that fills a column.
    #[cold]
    fn has_schema<T: Table>(&self, step: &RowStep<'_, 'b, T>, column: usize) -> bool {
        let mut sources = step.mapping.sources[column].iter().flat_map(ColumnSource::each);
        let schema = sources.find_map(|source| match source {
            ColumnSource::Key(path) => Some(step.input.key.as_ref().ok()?.at(path)?.schema),
            ColumnSource::KeyColumn { .. } => Some(step.input.key.as_ref().ok()?.at(&[])?.schema),
            ColumnSource::Row => Some(step.row()?.schema),
            _ => self.field_of(step, source).filter(|field| !field.value.is_null()).map(|field| field.schema),
        });
        schema.flatten().is_some()
    }
}
