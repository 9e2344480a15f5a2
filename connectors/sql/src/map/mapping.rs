//! Places in records onto columns: what the records of one section become, compiled once against the catalog.
//!
//! Invariant: a column has one source. The column that takes the unknown fields takes no field of its own name: such a field is
//! unknown like any other, and nothing is written twice.

use std::collections::HashMap;
use std::sync::Arc;

use oncesink_engine::{BadRecord, Reason, Record, names};

use super::convert::Converter;
use super::flatten::Flatten;
use super::matcher::Matcher;
use super::source::Source;
use super::used::{LeftFields, Used, places};
use crate::batch::merge::Merge;
use crate::compat::capability::{self, Choice, Target};
use crate::compat::column::{Column, Table, Takes};
use crate::compat::table_config::{Delete, Mode, TableConfig, UnknownFields};
use crate::config::{FieldPath, Section, WriteMode};
use crate::value::{Fault, Form, Zone};

/// One section's way into its table.
#[derive(Debug)]
pub struct Mapping<T> {
    /// The table.
    pub table: Arc<T>,
    /// How rows are written.
    pub mode: Mode,
    /// Indices of the key columns, in the file's order.
    pub key: Vec<usize>,
    pub(crate) section: Section,
    pub(crate) merge: Merge,
    pub(crate) unknown: Unknown,
    pub(crate) tombstones: Tombstones,
    /// Top-level fields that somebody asks for, in the table's order as far as they go by name.
    pub(crate) slots: Vec<String>,
    by_field: HashMap<String, usize>,
    pub(crate) matcher: Matcher,
    /// The slot of the field `__deleted`, if that field marks deleted rows.
    pub(crate) deleted_field: Option<usize>,
    /// Change events delete the row whose key columns are in their field `before`.
    pub(crate) deletes_by_before: bool,
    pub(crate) flatten: Option<Flatten>,
    /// By column: where its values come from; none where nothing does.
    pub(crate) sources: Vec<Option<Source>>,
    /// By column: how its values are read.
    pub(crate) converters: Vec<Converter>,
    /// Plain JSON goes to the connector as it stands.
    pub(crate) is_verbatim: bool,
    /// Columns that are null where a record does not carry them.
    pub(crate) optional: Vec<usize>,
    /// What is asked for of the value around the row.
    pub(crate) outer: Used,
    /// Some source asks for the key.
    pub(crate) reads_key: bool,
    /// What is asked for of the key.
    pub(crate) key_used: Used,
    /// The parts of the record key that fill key columns, if that key identifies the row.
    pub(crate) identity: Option<Used>,
    /// Key columns that are filled by name from the value that surrounds the rows.
    pub(crate) outer_keys: Vec<usize>,
    /// Slots of which only places below are asked for, with these.
    pub(crate) parts_used: Vec<(usize, Used)>,
    /// By column: the places that the file names for it, in value, key or headers.
    pub(crate) places: Vec<(usize, Vec<FieldPath>)>,
    /// Whether `unknown` holds below the top, too.
    pub(crate) deep: bool,
    /// Key columns that a field of the value bears the name of, with the field's slot: the two must agree.
    pub(crate) twins: Vec<(usize, usize)>,
    /// Columns that not every row may leave out or set to null.
    pub(crate) guarded: Vec<usize>,
    /// The name of its table, while that is still to be made.
    pub(crate) absent: Option<crate::plan::TableName>,
    /// Where it makes or extends its table.
    pub(crate) table_factory: Option<crate::inspect::dry::TableFactory<T>>,
    /// Present if columns have SQL expressions. `table` then ends with their parameter columns.
    pub(crate) binding: Option<crate::expression::ExpressionBinding<T>>,
}

/// What becomes of a field without a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unknown {
    Error,
    Ignore,
    /// Index of the JSON column.
    Column(usize),
}

/// What becomes of a record without a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tombstones {
    Bad,
    Skip,
    Delete,
}

impl<T: Table> Mapping<T> {
    /// Compiles the keys of a section against a table.
    ///
    /// # Errors
    /// For people: what in the section does not fit, and what helps.
    pub fn compile(config: &TableConfig, table: Arc<T>) -> Result<Self, String> {
        Self::of(config.into(), table)
    }

    /// The same with all that a file can say.
    ///
    /// # Errors
    /// As [`Mapping::compile`].
    pub fn of(mut section: Section, table: Arc<T>) -> Result<Self, String> {
        if let Some((name, keys)) = section.columns.iter().find(|(_, keys)| keys.value.sql.is_some()) {
            return Err(keys.mistake(&format!("columns.{name}: {}", crate::expression::UNSUPPORTED)));
        }
        let naming = section.naming;
        section.rename_columns(|name| {
            naming.resolve(name, table.columns().iter().map(|column| column.name.as_str())).to_owned()
        })?;
        if section.config.key.is_empty() && section.config.mode.folds() {
            section.config.key = primary_key(&*table, &section)?;
        }
        let config = &section.config;
        let key =
            config.key.iter().map(|name| column_of(&*table, "key", name)).collect::<Result<Vec<_>, _>>()?;
        if let Some(double) = config
            .key
            .iter()
            .enumerate()
            .find(|(nth, name)| config.key.iter().take(*nth).any(|before| before == *name))
        {
            return Err(format!("key lists column {:?} twice", double.1));
        }
        if let Some(target) = table.target() {
            capability::check(target, config.mode, &asked(config))?;
            key.iter().try_for_each(|index| check_key_column(&*table, target, *index))?;
        }
        if !key.is_empty() && section.write_mode != WriteMode::Replace {
            table.check_key(&key)?;
        }
        table.check_accepted(config.mode, &key, &config.accept_unique_indexes)?;
        let unknown = match &config.unknown_fields {
            UnknownFields::Error => Unknown::Error,
            UnknownFields::Ignore => Unknown::Ignore,
            UnknownFields::Column(name) => Unknown::Column(extra_column(&*table, name)?),
        };
        let zone = config.zone.as_deref().map(Zone::find).transpose()?;
        let columns = table.columns().len();
        let converter = |column| {
            let form = Form { reading: None, zone: zone.clone() };
            let mut converter = Converter::new(&*table, column, form, section.times);
            converter.nulls_non_finite = section.nulls_non_finite;
            converter
        };
        let mut mapping = Self {
            mode: config.mode,
            key,
            unknown,
            tombstones: match config.delete {
                None => Tombstones::Bad,
                Some(Delete::None) => Tombstones::Skip,
                Some(Delete::Tombstone) => Tombstones::Delete,
            },
            slots: Vec::new(),
            by_field: HashMap::new(),
            matcher: Matcher::default(),
            deleted_field: None,
            deletes_by_before: false,
            flatten: None,
            sources: vec![None; columns],
            converters: (0..columns).map(converter).collect(),
            is_verbatim: false,
            optional: Vec::new(),
            outer: Used::default(),
            section: section.clone(),
            merge: Merge::default(),
            reads_key: false,
            key_used: Used::default(),
            identity: None,
            outer_keys: Vec::new(),
            parts_used: Vec::new(),
            places: Vec::new(),
            deep: section.unknown_fields_is_set || config.unknown_fields != UnknownFields::Error,
            twins: Vec::new(),
            absent: None,
            table_factory: None,
            binding: None,
            guarded: (0..columns).filter(|index| guarded(&*table, *index)).collect(),
            table,
        };
        mapping.find_sources(&section)?;
        mapping.check_sources()?;
        mapping.deletes_by_before = mapping.tombstones == Tombstones::Delete
            && mapping
                .key
                .iter()
                .flat_map(|key| &mapping.sources[*key])
                .any(|source| mapping.is_in_before(source));
        mapping.flatten = Flatten::of(&mapping);
        mapping.merge = Merge::from_mapping(&mapping)?;
        mapping.identity = mapping.find_identity();
        Ok(mapping)
    }

    pub(crate) fn slot_of(&mut self, field: &str) -> usize {
        if let Some(slot) = self.by_field.get(field) {
            return *slot;
        }
        self.slots.push(field.to_owned());
        self.by_field.insert(field.to_owned(), self.slots.len() - 1);
        self.slots.len() - 1
    }

    /// Whether the rows of a key become those of its last record.
    pub(crate) fn replaces(&self) -> bool {
        self.section.write_mode == WriteMode::Replace
    }

    /// Whether its table stands for a statement of the file.
    pub(crate) fn is_statement(&self) -> bool {
        self.section.sql.is_some()
    }

    /// Whether a record that is written a second time counts twice.
    pub(crate) fn doubles(&self) -> bool {
        (self.mode == Mode::Insert && !self.replaces()) || !self.merge.sums.is_empty()
    }

    /// Whether it leaves it to the table's indexes to know a record that comes again, and none of them is sure to: a column that the database fills, or that may
    /// stay null, tells no row from its double.
    pub(crate) fn may_double(&self) -> bool {
        let columns = self.table.columns();
        let is_carried = |name: &String| columns.iter().any(|column| column.name == *name && column.required);
        let is_sure = || {
            let primary = self.table.primary_key();
            (!primary.is_empty() && primary.iter().all(is_carried))
                || (0..columns.len()).any(|nth| columns[nth].required && self.table.check_key(&[nth]).is_ok())
        };
        self.mode == Mode::InsertIgnore && self.key.is_empty() && !is_sure()
    }

    /// Whether it goes by the event that deletes and passes over the tombstone behind it, which has no value to tell its table or its version.
    pub(crate) fn ignores_tombstones(&self) -> bool {
        let version = self.merge.version.and_then(|column| self.sources[column].as_ref());
        self.section.is_debezium
            && (self.section.when.reads_value()
                || self.deletes_by_before
                || version.is_some_and(|source| !source.beside_the_value()))
    }

    /// Whether the fields of an object of this name have columns of their own.
    pub(crate) fn flattens(&self, field: &str) -> bool {
        self.flatten.as_ref().is_some_and(|flatten| flatten.opens(field))
    }

    /// The slot of a field.
    pub(crate) fn slot(&self, field: &str) -> Option<usize> {
        self.by_field.get(field).copied()
    }

    /// The slots of which something may be left that is unknown like any other field, with what is asked for of them.
    pub(crate) fn parted(&self) -> &[(usize, Used)] {
        if (self.deep || self.section.adds_columns) && self.unknown != Unknown::Ignore {
            &self.parts_used
        } else {
            &[]
        }
    }

    /// A bad record because of one column's value.
    #[cold]
    pub(crate) fn unfit(&self, record: &Record<'_>, column: &Column, fault: &Fault) -> BadRecord {
        let message = format!(
            "field {}: {} does not fit column {}.{} {}",
            names::field(&column.name),
            fault.what,
            self.table.display(),
            column.name,
            column.type_name
        );
        self.concerning(record.bad_record(fault.reason, message), Some(column))
    }

    /// A bad record because of a field whose column takes no such value, whatever it is.
    pub(crate) fn closed(
        &self,
        record: &Record<'_>,
        column: &Column,
        reason: Reason,
        why: &str,
    ) -> BadRecord {
        let message = format!(
            "field {}: column {}.{} {} {why}",
            names::field(&column.name),
            self.table.display(),
            column.name,
            column.type_name
        );
        self.concerning(record.bad_record(reason, message), Some(column))
    }

    /// A bad record because of a field that is missing.
    pub(crate) fn lacking(&self, record: &Record<'_>, column: &Column) -> BadRecord {
        if self.is_statement() {
            let message = format!(
                "parameter :{0}: the record has no value for it (set optional = true in columns.{0} to \
                 allow NULL)",
                column.name
            );
            return self.concerning(record.bad_record(Reason::MissingField, message), Some(column));
        }
        let message = format!(
            "field {} is missing, and column {}.{} is NOT NULL without a default",
            names::field(&column.name),
            self.table.display(),
            column.name
        );
        self.concerning(record.bad_record(Reason::MissingField, message), Some(column))
    }

    /// A bad record because of fields that have no column; the first of them stands in for it, so that dead letters can be counted by it.
    pub(crate) fn unknown_field(
        &self,
        record: &Record<'_>,
        left: &LeftFields<'_>,
        message: String,
    ) -> BadRecord {
        let mut bad = self.bad(record, Reason::UnknownField, message, None);
        bad.column = places(left).first().map(|place| names::kept(place));
        bad
    }

    /// A bad record because of its fields as such, or of a column that has no value of its own.
    pub(crate) fn bad(
        &self,
        record: &Record<'_>,
        reason: Reason,
        message: String,
        column: Option<usize>,
    ) -> BadRecord {
        let column = column.and_then(|index| self.table.columns().get(index));
        self.concerning(record.bad_record(reason, message), column)
    }

    fn concerning(&self, mut bad: BadRecord, column: Option<&Column>) -> BadRecord {
        bad.table = Some(self.table.display());
        bad.column = column.map(|column| column.name.clone());
        bad.sql_state = self.table.sql_state(bad.reason).map(ToOwned::to_owned);
        bad
    }
}

/// What the keys of a section ask of the database.
fn asked(config: &TableConfig) -> Vec<Choice> {
    [
        (config.delete == Some(Delete::Tombstone), Choice::Tombstone),
        (!config.accept_unique_indexes.is_empty(), Choice::AcceptUniqueIndexes),
        (matches!(config.unknown_fields, UnknownFields::Column(_)), Choice::ExtraColumn),
        (config.zone.is_some(), Choice::Zone),
    ]
    .into_iter()
    .filter_map(|(asked, choice)| asked.then_some(choice))
    .collect()
}

/// Whether it is certain, for every two values of a key column, whether they are one key.
fn check_key_column<T: Table>(table: &T, target: Target, index: usize) -> Result<(), String> {
    let Some(column) = table.columns().get(index) else { return Ok(()) };
    let why = match table.class(index) {
        Some(class) => capability::as_key(class).on(target).refusal().map(ToOwned::to_owned),
        None if table.detail(index).is_parsed => {
            (!table.knows_equal_keys(index)).then(|| capability::UNKNOWN_EQUALITY.to_owned())
        }
        None => Some(capability::unwritten(Some(target), &column.type_name)),
    };
    match why {
        None => Ok(()),
        Some(why) => {
            Err(format!("key column {}.{} is {}: {why}", table.display(), column.name, column.type_name))
        }
    }
}

fn guarded<T: Table>(table: &T, index: usize) -> bool {
    table.columns().get(index).is_some_and(|column| column.not_null || column.required)
}

fn primary_key<T: Table>(table: &T, section: &Section) -> Result<Vec<String>, String> {
    let key = table.primary_key();
    if !key.is_empty() {
        return Ok(key);
    }
    let history = if section.is_debezium { "; mode = \"insert\" keeps every change as a row" } else { "" };
    Err(format!(
        "mode = {:?} needs the key columns, and table {} has no primary key; give it one, or write for instance key = [\"id\"]{history}",
        section.config.mode.name(),
        table.display()
    ))
}

pub(crate) fn column_of<T: Table>(table: &T, what: &str, name: &str) -> Result<usize, String> {
    table.columns().iter().position(|column| column.name == name).ok_or_else(|| {
        format!("{what}: table {} has no column {name:?} (it has {})", table.display(), column_names(table))
    })
}

fn extra_column<T: Table>(target: &T, name: &str) -> Result<usize, String> {
    let found = target.columns().iter().enumerate().find(|(_, column)| column.name == name);
    let Some((index, column)) = found else {
        let (table, names) = (target.display(), column_names(target));
        return Err(format!(
            "unknown_fields = \"column:{name}\": table {table} has no such column (it has {names})"
        ));
    };
    if column.takes != Takes::Json {
        let (table, type_name) = (target.display(), &column.type_name);
        return Err(format!(
            "unknown_fields = \"column:{name}\": column {table}.{name} is {type_name}; it must be {}",
            target.json_types()
        ));
    }
    if !column.insertable {
        let grant = target.grant(name).unwrap_or_default();
        return Err(format!("unknown_fields = \"column:{name}\": the role may not write it. {grant}"));
    }
    Ok(index)
}

fn column_names<T: Table>(table: &T) -> String {
    names::list(table.columns().iter().map(|column| column.name.as_str()))
}
