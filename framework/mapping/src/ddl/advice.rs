//! Advises on a value that does not fit its column. A wider type of the same kind comes first, because it loses
//! nothing. An option or dead letters come next, and a type of another kind comes last.
//!
//! Invariant: in a script, only a widening is a statement. All other advice is a comment.

use std::collections::BTreeSet;
use std::sync::Arc;

use oncesink_engine::{BadRecord, Reason};

use super::misfit::Misfit;
use super::sql::comment;
use super::widen::TypeChange;
use crate::config::exclusions::{Root, with_root};
use crate::config::quoting::toml_key;
use crate::convert::{ValueProducerKind, is_zero_date};
use crate::decode::json;
use crate::decode::text::TextFormat;
use crate::decode::unsupported::has_control_bytes;
use crate::dialect::capability::Class;
use crate::map::key_advice::MERGES_EQUAL_KEYS;
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;
use crate::route::step::{RowAction, RowStep};
use crate::route::topic::TableRoute;
use crate::row::RowBuilder;
use crate::table::behaviour::is_numbered;
use crate::value::{self, ColumnReadOptions, TIMESTAMP_UNITS};

/// The number of columns for which one message has advice. `check` prints the advice for all of them.
const ADVISED_COLUMNS_MAX: usize = 3;

/// The label before the advice that this module appends to a message.
const ADVICE_LABEL: &str = ". Remedy:";

const NULL_MARKER: &str = "read a marker for a missing value as NULL, name it in the mapping, as in null = \"NA\", which also \
     turns a real text \"NA\" into NULL unless you set null_in_text = false";
const OTHER_MARKER: &str = "write NULL, send the one marker that the option null names, without quotes";
const ZERO_DATES: &str = "write NULL for MySQL's zero dates, set non_finite = \"null\" in the table mapping";
const DEAD_LETTERS: &str = "set such records aside as dead letters, use on_bad_record = \"dead-letter\"";

/// Takes the place of [`DEAD_LETTERS`] if no row would be written.
const NOTHING_FITS: &str = "write any of the examined records, correct the mapping or the table";

/// What can be done about the values that do not fit one column.
#[derive(Clone, Default)]
pub(super) struct ColumnAdvice {
    widening: Option<TypeChange>,
    /// The changes to the configuration. Each follows the word "to".
    options: BTreeSet<String>,
    conversion: Option<TypeChange>,
}

impl ColumnAdvice {
    /// Adds the advice for another value. A value that a widening lets in needs nothing else.
    pub(super) fn add(&mut self, mut other: Self) {
        if other.widening.is_some() {
            other.options.clear();
        }
        self.merge(other);
    }

    /// Adds the advice for several other values.
    pub(super) fn merge(&mut self, other: Self) {
        self.options.extend(other.options);
        self.widening =
            self.widening.take().into_iter().chain(other.widening).max_by_key(|change| change.rank);
        self.conversion = self.conversion.take().or(other.conversion);
    }

    /// Notes that every examined record of the table is bad, so that setting them aside would write nothing.
    pub(super) fn rule_out_dead_letters(&mut self) {
        if self.options.remove(DEAD_LETTERS) {
            self.options.insert(NOTHING_FITS.to_owned());
        }
    }

    /// Returns whether the script has a statement that is not a comment.
    pub(super) fn has_statement(&self) -> bool {
        self.widening.as_ref().is_some_and(|change| change.statement.is_ok())
    }

    /// Returns whether dead letters are the only remedy. A sink that stops at a record names them itself.
    fn is_only_dead_letters(&self) -> bool {
        self.conversion.is_none() && self.options.iter().eq([DEAD_LETTERS])
    }

    fn sentence(self) -> String {
        let clause = |change: TypeChange| {
            format!("{}: {}", change.purpose, change.statement.unwrap_or_else(|instruction| instruction))
        };
        // A sink that stops at a record names dead letters itself.
        let options = self.options.into_iter().filter(|option| option != DEAD_LETTERS);
        let mut clauses = Vec::from_iter(self.widening.map(clause).into_iter().chain(options));

        match self.conversion.map(clause) {
            Some(conversion) if clauses.is_empty() => {
                format!("{ADVICE_LABEL} If such values are valid, {conversion}")
            }
            conversion => {
                clauses.extend(conversion);
                format!("{ADVICE_LABEL} To {}", clauses.join("; or, to "))
            }
        }
    }

    /// Returns the advice as a part of a SQL script.
    pub(super) fn script(&self, column: &str, saves_dead_letters: bool) -> String {
        let mut script = String::new();
        if let Some(TypeChange { purpose, statement, .. }) = &self.widening {
            script += &comment(&format!("To {purpose}:"));
            script += &statement
                .as_ref()
                .map_or_else(|instruction| comment(instruction), |sql| format!("{sql};\n"));
        }

        if !self.options.is_empty() {
            script += &comment(&format!("Some values do not fit {column}."));
            script.extend(self.options.iter().map(|option| match option.as_str() {
                DEAD_LETTERS if saves_dead_letters => comment("The sink saves such records as dead letters."),
                option => comment(&format!("To {option}.")),
            }));
        }

        // The conversion was chosen for the present type, which a widening replaces.
        if let (Some(TypeChange { purpose, statement, .. }), None) = (&self.conversion, &self.widening) {
            script += &comment(&format!("Or, to {purpose}:"));
            script += &comment(&statement.as_ref().map_or_else(String::clone, |sql| format!("{sql};")));
        }
        script
    }
}

impl RowStep<'_, '_> {
    /// Appends advice to the message of a record that is bad because of a value. If its error covers all
    /// fields of the row, `unfit` lists the columns whose cells cannot be encoded. If the caller
    /// `defers`, the advice is composed only if the message is shown.
    #[cold]
    pub(crate) fn with_advice(
        &self,
        row: &RowBuilder<'_>,
        mut bad: Box<BadRecord>,
        mut unfit: Vec<(usize, Reason)>,
        defers: bool,
    ) -> Box<BadRecord> {
        self.complete_cause(&mut bad);

        if self.action != RowAction::Write || !RowBuilder::is_readable_after(&bad) {
            let columns = self.mapping.table.columns();
            let named = (0..columns.len()).filter(|index| bad.column.as_ref() == Some(&columns[*index].name));
            unfit = named.filter_map(|index| Some((index, row.encoded(self, index).err()?.reason))).collect();
        }

        let misfits = unfit.into_iter().filter_map(|(index, reason)| self.misfit(row, index, reason));
        let misfits = Vec::from_iter(misfits);
        match &self.input.topic.sections[self.section] {
            TableRoute::Write(mapping) if defers && !misfits.is_empty() => {
                let mapping = Arc::clone(mapping);
                bad.defer_advice(move || mapping.compose_advice(&misfits));
            }
            _ => {
                let advice = self.mapping.compose_advice(&misfits);
                if !advice.is_empty() {
                    bad.append_advice(&advice);
                }
            }
        }
        self.suggest_own_mapping(&mut bad);
        bad
    }

    /// Appends the mapping for this table alone to an error that an entry of `columns` may remove.
    pub(crate) fn suggest_own_mapping(&self, bad: &mut BadRecord) {
        let has_option = matches!(bad.reason, Reason::WrongType | Reason::NotATime | Reason::Inexact);
        if bad.column.is_some() && (has_option || bad.decision.is_some()) {
            bad.message += &self.own_mapping_advice();
        }
    }

    /// Adds to an error what `check` does not print with its SQL: the decision about a new column, and the
    /// advice for a key that cannot be decoded.
    pub(crate) fn complete_cause(&self, bad: &mut BadRecord) {
        self.ask_about_new_columns(bad);

        let columns = 0..self.mapping.table.columns().len();
        bad.message.extend(columns.filter_map(|index| self.big_endian_advice(index)));
    }

    /// Returns the advice for a numeric column whose key or header looks like a binary integer.
    fn big_endian_advice(&self, index: usize) -> Option<String> {
        let record = self.input.record;
        let is_key_decoded = self.input.key.as_ref().is_ok_and(|key| key.at(&[]).is_some());
        let (from, bytes) = match self.mapping.sources[index].as_ref()? {
            ColumnSource::Header(name) => (format!("header.{name}"), record.headers().last(name)?),
            _ if is_key_decoded => return None,
            ColumnSource::Key(path) if path.is_empty() => ("key".to_owned(), record.key()?),
            ColumnSource::KeyColumn { alone: true } => ("key".to_owned(), record.key()?),
            _ => return None,
        };

        let converter = &self.mapping.converters[index];
        let is_binary_integer = matches!(bytes.len(), 4 | 8) && has_control_bytes(bytes);
        let is_row_key = from == "key" && self.mapping.key.contains(&index);
        let cost = if is_row_key { format!(", {MERGES_EQUAL_KEYS}") } else { String::new() };
        (is_binary_integer && converter.is_number() && converter.conversion.is_none()).then(|| {
            format!(
                ". If Java's LongSerializer or IntegerSerializer wrote it, set columns.{} = {{ from = {}, \
                 as = \"big-endian\" }}{cost}",
                toml_key(&self.mapping.table.columns()[index].name),
                json::string(&from)
            )
        })
    }

    /// Returns `None` if the row's value fits, or if there is nothing to add to its error.
    pub(super) fn advice(&self, row: &RowBuilder<'_>, index: usize) -> Option<ColumnAdvice> {
        let reason = row.encoded(self, index).err()?.reason;
        self.mapping.advice(&self.misfit(row, index, reason)?)
    }

    /// Describes a cell that cannot be encoded, unless the cause of its error already has the advice.
    fn misfit(&self, row: &RowBuilder<'_>, index: usize, reason: Reason) -> Option<Misfit> {
        self.big_endian_advice(index).is_none().then(|| Misfit::new(self, row, index, reason))
    }
}

impl Mapping {
    /// Returns the sentences that follow the error of a row with these values. There may be none.
    fn compose_advice(&self, misfits: &[Misfit]) -> String {
        let advice = misfits.iter().filter_map(|misfit| self.advice(misfit));
        let advice = advice.filter(|advice| !advice.is_only_dead_letters()).take(ADVISED_COLUMNS_MAX);
        advice.map(ColumnAdvice::sentence).collect()
    }

    /// Returns the advice for a generated column that takes a field by its name, although that field is
    /// mapped to another column.
    fn generated_column_advice(&self, index: usize) -> Option<String> {
        let behaviour = self.table.behaviour();
        let (section, name) = (&self.section, &self.table.columns()[index].name);
        let source = self.sources[index].as_ref()?;

        let is_generated = is_numbered(&*self.table, index)
            || (behaviour.columns_with_default.contains(&index) && self.table.primary_key().contains(name));
        let is_by_name = !section.columns.contains_key(name) && !self.key.contains(&index);
        let readers =
            self.sources.iter().flatten().flat_map(ColumnSource::each).filter(|other| *other == source);

        (is_generated && is_by_name && readers.count() > 1).then(|| {
            let entry = if self.is_parent() { name.clone() } else { with_root(Root::Row, name) };
            format!("let the database generate {name}, set {}", section.excluded.line_with(&[entry]))
        })
    }

    /// Returns `None` if there is nothing to add to the error of a value.
    fn advice(&self, misfit: &Misfit) -> Option<ColumnAdvice> {
        let Misfit { index, reason, may_be_set, .. } = *misfit;
        if let Some(option) = self.generated_column_advice(index) {
            return Some(ColumnAdvice { options: [option].into(), ..ColumnAdvice::default() });
        }

        let converter = &self.converters[index];
        let (raw, form) = misfit.json()?;

        let has_digits = raw.contains(|next: char| next.is_ascii_digit());
        let is_csv = matches!(self.section.text, Some(TextFormat::Csv(_)));
        let may_be_marker = is_csv
            && !has_digits
            && (converter.is_number() || converter.is_time() || converter.class == Class::Boolean);
        let has_marker = matches!(&self.section.text, Some(TextFormat::Csv(csv)) if csv.null.is_some());
        let is_timestamp = value::wall(raw, 6, form).is_ok();
        let is_unreadable_time = converter.is_time() && reason == Reason::NotATime && !is_timestamp;
        let is_count = converter.conversion.is_none() && raw.trim_matches('"').parse::<u64>().is_ok();
        // In CSV, the option `times` takes all digits for a count, unless the column has its own option.
        let may_spell_date =
            is_csv && is_count && converter.form.unit().is_none() && converter.time_format.is_none();
        let may_be_position = is_count && converter.class == Class::Enum;
        let name = &self.table.columns()[index].name;
        let set = |purpose: &str, option: &str| Some(format!("{purpose}, set {option} for {name}"));

        let option = match (converter.class, reason) {
            _ if may_be_marker && has_marker => Some(OTHER_MARKER.to_owned()),
            _ if may_be_marker => Some(NULL_MARKER.to_owned()),
            (_, Reason::Inexact) if converter.can_round() && !converter.rounds => {
                set("round the number", "round = true")
            }
            (Class::Text | Class::FoldedText, Reason::WrongType) if may_be_set => {
                set("store the members of a MySQL set", "as = \"set\"")
            }
            (Class::Text | Class::FoldedText, Reason::WrongType)
                if raw.starts_with(['{', '[']) && converter.detail.element.is_none() =>
            {
                set("store each new value as JSON text, in which strings have quotes", "as = \"json-text\"")
            }
            (Class::Date, Reason::NotATime | Reason::Inexact) if is_timestamp && may_spell_date => {
                Some(format!(
                    "read digits that spell a date, such as 20261130, set time_format = \"...\" for {name}; or, \
                     if they count from 1970, to {}",
                    self.advice_for_date(misfit, raw, form)
                ))
            }
            (Class::Date, Reason::NotATime | Reason::Inexact) if is_timestamp => {
                Some(self.advice_for_date(misfit, raw, form))
            }
            (Class::Enum, _) if may_be_position => {
                set("read the position of a label", "as = \"enum\" and labels = [...]")
            }
            (Class::Set, _) if is_count => {
                set("read one bit for each label", "as = \"set\" and labels = [...]")
            }
            (Class::Bits, _) if is_count && raw.starts_with('"') && converter.detail.bits > 0 => {
                set("read a decimal number", "as = \"number\"")
            }
            // A wider type would accept a value that lacks its padding, and give one key two rows.
            (Class::Bytes, Reason::WrongType) => return None,
            _ if converter.is_moment() && is_zero_date(json::parse_value(raw)) => Some(ZERO_DATES.to_owned()),
            _ if is_unreadable_time && is_count && raw.starts_with('"') => Some(format!(
                "read the quoted number, {}",
                value::unit_advice(name, converter.class == Class::TimeOfDay)
            )),
            _ if is_unreadable_time && has_digits && raw.starts_with('"') => {
                set("read another format", "time_format = \"...\"")
            }
            // The error for a time that lacks its zone or its unit names the option itself.
            _ if converter.is_time() && !is_unreadable_time && reason != Reason::OutOfRange => return None,
            _ => None,
        };

        let widening = self.widening(misfit);
        if widening.is_some() {
            return Some(ColumnAdvice { widening, options: option.into_iter().collect(), conversion: None });
        }

        let option = option.or_else(|| self.table_factory.map(|_| DEAD_LETTERS.to_owned()))?;
        let is_other_kind =
            !(may_be_marker || may_be_position || may_be_set || is_timestamp || reason == Reason::Inexact);
        let conversion = self.conversion(misfit).filter(|_| is_other_kind);
        Some(ColumnAdvice { widening, options: [option].into(), conversion })
    }

    /// Returns the advice for a date column whose value is a time other than midnight. It names the zone and
    /// the unit, because the wrong one would give another day without an error.
    fn advice_for_date(&self, misfit: &Misfit, raw: &str, form: &ColumnReadOptions) -> String {
        let index = misfit.index;
        let converter = &self.converters[index];
        let name = &self.table.columns()[index].name;
        let zone = self.section.zone.as_deref().unwrap_or("UTC");

        let configured_unit =
            converter.form.unit().or(converter.unit(raw, ValueProducerKind::Generic).ok().flatten());
        let has_unit_option = configured_unit.is_some() && configured_unit == form.unit();

        // In every unit of a timestamp, such a number is within two days of 1970-01-01.
        if has_unit_option
            && raw.trim_matches('"').parse::<i32>().is_ok_and(|count| count.unsigned_abs() < 100_000)
        {
            return format!("read a count of days, set as = \"epoch-days\" for {name}");
        }

        // `as = "date"` would replace the unit, and `times` does not apply to the strings of JSON.
        if has_unit_option && raw.starts_with('"') && self.section.text.is_none() {
            return format!(
                "accept the midnight of a time zone other than {zone}, set the option zone; any other time \
                 needs a timestamp column instead of {name}"
            );
        }

        let mut options = format!("set as = \"date\" for {name}");
        if has_unit_option {
            options += &format!(", and set times, the default unit of all columns, to {TIMESTAMP_UNITS}");
        }

        let without_zone = ColumnReadOptions { reading: form.reading, zone: None };
        if misfit.ignores_zone || value::instant(raw, 6, &without_zone).is_err() {
            return format!("keep only the day of a local time, {options}");
        }
        format!(
            "keep only the day in {zone}, {options}; for the day in another time zone, also set the option \
             zone, which applies to all columns"
        )
    }
}
