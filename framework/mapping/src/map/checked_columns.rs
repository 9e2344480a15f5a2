//! Chooses the columns whose values the row builder must check, so that the others cost nothing.

use super::mapping::{Mapping, column_of};
use super::source::ColumnSource;
use crate::convert::guesses::GuessLoss;
use crate::convert::narrowing::Narrowing;
use crate::dialect::capability::Class;
use crate::dialect::ddl::ColumnChange;
use crate::dialect::mode::Mode;
use crate::dialect::operands::ParameterUse;
use crate::dialect::types::{ColumnType, KEY_LENGTH};
use oncesink_engine::internal::names;

impl Mapping {
    /// Sets `exact_columns` and `keys_with_times`. The converters and the merge rules must be complete.
    pub(super) fn choose_exact_columns(&mut self) {
        // Totals merge keys on purpose, and an imported sink must write what its predecessor wrote.
        let section = &self.section;
        if !self.merge.sums.is_empty() || section.convert_like.is_some() {
            return;
        }

        let mut keys = vec![self.key.clone()];
        if self.mode == Mode::InsertIgnore {
            let column = |name: &String| column_of(&*self.table, "key", name).ok();
            keys.extend(
                self.table.unique_indexes().iter().map(|names| names.iter().filter_map(column).collect()),
            );
        }
        keys.iter_mut().for_each(|key| key.sort_unstable());
        keys.sort_unstable();
        keys.dedup();

        // The seventh digit of a version does not matter, so most version columns need no check.
        let version = self.merge.version.filter(|column| {
            let converter = &self.converters[*column];
            converter.detail.digits < 6 || converter.has_repeated_times()
        });
        let is_compared =
            |column: &usize| version == Some(*column) || keys.iter().any(|key| key.contains(column));
        let exact = Vec::from_iter(
            (0..self.converters.len()).filter(is_compared).filter(|nth| self.can_narrow(*nth)),
        );

        keys.retain(|key| {
            key.iter().any(|column| exact.contains(column) && self.converters[*column].has_seconds())
        });
        (self.exact_columns, self.keys_with_times) = (exact, keys);
    }

    /// Returns whether a column can narrow a value, although no option allows that.
    fn can_narrow(&self, column: usize) -> bool {
        let converter = &self.converters[column];
        if self.sources[column].is_none() || converter.takes_any || converter.imitates_connect() {
            return false;
        }
        if converter.class == Class::Float {
            return !converter.rounds && converter.detail.element.is_none();
        }

        // Another connector need not report the precision of its columns.
        let has_precision = self.table.dialect().is_some() || converter.detail.digits > 0;
        let entry = self.section.columns.get(&self.table.columns()[column].name);
        converter.has_seconds() && has_precision && entry.is_none_or(|entry| entry.value.round != Some(true))
    }

    /// Returns the cause and the remedies for a value that a column would narrow.
    #[cold]
    pub(crate) fn describe_narrowing(&self, column: usize, narrowing: Narrowing) -> String {
        let (loss, remedy) = match narrowing {
            Narrowing::Fraction => {
                ("drop digits of this time's fraction of a second", "Give it a precision of up to 6")
            }
            Narrowing::Nanoseconds => (
                "drop the digits after the sixth, in which alone this time differs from that of another record",
                "Use an integer or text column",
            ),
            Narrowing::RepeatedTime => (
                "store a local time that also stands for an earlier instant, because the clocks were set back",
                "Use a column with a time zone",
            ),
            Narrowing::WholeNumber => ("change this whole number", "Use an integer or decimal column"),
        };
        let (harm, cost) = match self.merge.version == Some(column) {
            true => ("an older record could win", ""),
            false => {
                ("different keys could share a row", ", after which the stored keys may no longer match")
            }
        };
        // The stored values of the other losses need a conversion that only the user can choose.
        let statement = match narrowing {
            Narrowing::Fraction => with_microseconds(&self.table.columns()[column].type_name)
                .map(|new_type| self.offer_type(column, &new_type, "To do so")),
            Narrowing::WholeNumber => self.table.dialect().map(|dialect| {
                self.offer_type(column, &ColumnType::Integer.name(dialect), "If all its numbers are whole")
            }),
            Narrowing::Nanoseconds | Narrowing::RepeatedTime => None,
        };
        format!(
            "the column would {loss}, so {harm}. {remedy}{cost}.{} To accept the loss, set round = true in {}",
            statement.unwrap_or_default(),
            self.entry_name(column)
        )
    }

    /// Sets `doubles`, `untyped_operands` and `binds_csv_numbers`. The converters must have their options.
    pub(super) fn choose_checked_numbers(&mut self) {
        let section = &self.section;
        let is_csv = section.text.as_ref().is_some_and(|text| text.csv().is_some());
        let statement = section.sql.as_ref().zip(self.table.dialect());

        for (index, (column, converter)) in self.table.columns().iter().zip(&mut self.converters).enumerate()
        {
            let is_double = converter.class == Class::Float && !converter.detail.is_single;
            let may_round = converter.rounds || section.convert_like.is_some();
            if is_double && !may_round && self.sources[index].is_some() {
                self.doubles.push(index);
            }

            let has_type = converter.class != Class::Untyped
                || converter.conversion.is_some()
                || converter.form.reading.is_some()
                || converter.time_format.is_some();
            if !is_csv || has_type {
                continue;
            }

            let usage = match statement {
                Some((sql, dialect)) => dialect.parameter_use(&sql.value, &column.name),
                None => section.columns.get(&column.name).map(|entry| entry.value.usage).unwrap_or_default(),
            };
            let is_joined = matches!(self.sources[index], Some(ColumnSource::Joined(..)));
            match usage {
                ParameterUse::Stored => {}
                ParameterUse::Arithmetic if !is_joined => converter.binds_csv_numbers = true,
                ParameterUse::Arithmetic | ParameterUse::Other => self.untyped_operands.push(index),
            }
        }
    }

    /// Sets `guessed_columns`. The converters must have their options.
    pub(super) fn choose_guessed_columns(&mut self) {
        self.guessed_columns = (0..self.converters.len()).filter(|column| self.is_guessed(*column)).collect();
    }

    /// Returns whether a column is marked as guessed, still has that kind of type, and has no option that
    /// confirms it.
    fn is_guessed(&self, column: usize) -> bool {
        let (section, converter) = (&self.section, &self.converters[column]);
        let name = &self.table.columns()[column].name;

        let is_marked = if converter.class == Class::WallTime {
            self.is_listed(column, &section.guessed_local_times) && section.zone.is_none()
        } else {
            converter.is_number() && self.is_listed(column, &section.guessed_numbers)
        };
        let has_as = converter.conversion.is_some() || converter.form.reading.is_some();
        let has_round = converter.rounds
            || section.columns.get(name).is_some_and(|entry| entry.value.round == Some(true));

        is_marked && !has_as && !has_round
    }

    /// Returns whether a list of guesses has the name of a column. A name that no filled column has, as after
    /// a rename, stands for the field after which `init` has named the column.
    fn is_listed(&self, column: usize, guesses: &[String]) -> bool {
        let columns = self.table.columns();
        let field = |source: &ColumnSource| match source {
            ColumnSource::Key(path) => Some(path.join("_")),
            _ => self.place_of(source).map(|(_, path)| path.join("_")),
        };
        let fields =
            Vec::from_iter(self.sources[column].iter().flat_map(ColumnSource::each).filter_map(field));

        guesses.iter().any(|name| match columns.iter().position(|other| other.name == *name) {
            Some(named) if self.sources[named].is_some() => named == column,
            _ => fields.iter().any(|field| self.section.naming.matches(field, name)),
        })
    }

    /// Returns the cause and the remedies for a value that contradicts a guess.
    #[cold]
    pub(crate) fn describe_guess_loss(&self, column: usize, loss: GuessLoss) -> String {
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
            GuessLoss::Offset => ("it holds local times, but this time has an offset", self.zone_advice()),
        };

        let replacement = match self.table.dialect() {
            Some(dialect) if !dialect.ddl.changes_types_in_place => format!(
                " {} cannot change a column's type in place, so rename the column, add a new one and copy the \
                 values, or recreate the table.",
                dialect.name
            ),
            _ => self.offer_type(column, &text_type, "To do so"),
        };
        format!(
            "init has guessed that {cause}. To keep such values as they are, give the column the type \
             {text_type}.{replacement} {acceptance}"
        )
    }

    /// Returns a sentence after a space that ends with the statement for another type, if the database has
    /// one.
    fn offer_type(&self, column: usize, new_type: &str, beginning: &str) -> String {
        match self.type_change_statement(column, new_type, false) {
            Some(Ok(statement)) => format!(" {beginning}, run: {statement};"),
            _ => String::new(),
        }
    }

    /// Returns the SQL that changes a column's type, without its last semicolon. The error says what to do if
    /// the database has no such statement. The parameters of statements and expressions are not columns.
    pub(crate) fn type_change_statement(
        &self,
        index: usize,
        new_type: &str,
        becomes_json: bool,
    ) -> Option<Result<String, String>> {
        let column = self.real_table().columns().get(index).filter(|_| !self.is_statement())?;
        Some((self.table_factory?.dialect.ddl.widening_statement)(&ColumnChange {
            table: &self.table.sql(),
            column: &self.table.quoted(&column.name),
            old_column: &self.table.quoted(&format!("{}_old", column.name)),
            old_class: self.converters[index].class,
            new_type,
            attributes: &self.table.attributes(index),
            not_null: column.not_null || self.table.primary_key().contains(&column.name),
            becomes_json,
        }))
    }

    /// Returns the advice to set `zone`, with its cost for the columns that store instants in UTC without it.
    fn zone_advice(&self) -> String {
        let advice =
            "To convert them to local times, set the option zone to the time zone of the other values";

        // The time zone of a session takes precedence over the option.
        let is_shifted = |column: &usize| {
            let converter = &self.converters[*column];
            converter.class == Class::WallTime
                && converter.form.zone.is_none()
                && self.sources[*column].is_some()
                && !self.guessed_columns.contains(column)
        };
        let columns = self.table.columns();
        let shifted = Vec::from_iter(
            (0..self.converters.len()).filter(is_shifted).map(|column| columns[column].name.as_str()),
        );
        if shifted.is_empty() {
            return advice.to_owned();
        }

        format!(
            "{advice}, but only if these columns may change too: {}. They store values with an offset in UTC, \
             and zone would store later ones as local times, without converting the existing rows",
            names::list(&shifted)
        )
    }

    /// Sets `labelled_columns`. The converters must have their options.
    pub(super) fn choose_labelled_columns(&mut self) {
        let columns = 0..self.converters.len();
        self.labelled_columns =
            columns.filter(|column| !self.converters[*column].labels.is_empty()).collect();
    }
}

/// Returns a time type with six fractional digits, unless it is a type of the user.
fn with_microseconds(type_name: &str) -> Option<String> {
    let (name, rest) = type_name.split_at(type_name.find(['(', ' ']).unwrap_or(type_name.len()));
    let zone = rest.split_once(')').map_or(rest, |(_, zone)| zone);

    let is_built_in = ["timestamp", "timestamptz", "datetime", "time", "timetz"].contains(&name);
    is_built_in.then(|| format!("{name}(6){zone}"))
}
