//! [`Mapping`], one table mapping of the configuration that has been compiled against its table.
//!
//! Invariant: each column has one source. The column for unknown fields does not take the field of its own
//! name. Such a field is unknown like any other, so nothing is written twice.

use std::borrow::Cow;
use std::collections::HashMap;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use oncesink_engine::internal::Explanation;
use oncesink_engine::internal::names;

use super::envelopes::DoubtfulEnvelopes;
use super::excluded::TwofoldEntry;
use super::flatten::RowFlattener;
use super::matcher::NameMatcher;
use super::projection::{Coverage, Projection};
use super::source::ColumnSource;
use super::surroundings::Surroundings;
use super::table_state::TableState;
use super::time_zone::ZoneCheck;
use crate::change::binlog;
use crate::config::exclusions::Exclusions;
use crate::config::{FieldPath, TableMappingSection, TombstoneAction, UnknownFields, WriteMode};
use crate::convert::ColumnConverter;
use crate::decode::document::Document;
use crate::dialect::SqlDialect;
use crate::dialect::capability::{self, OptionalFeature};
use crate::dialect::mode::Mode;
use crate::map::merge::MergeRules;
use crate::table::column::{AcceptedValueKind, Table};
use crate::value::{ColumnReadOptions, Zone};

/// Says how the records of one table mapping become rows of its table.
#[derive(Debug)]
pub(crate) struct Mapping {
    /// The target table.
    pub(crate) table: Arc<dyn Table>,
    /// How rows are written.
    pub(crate) mode: Mode,
    /// The indices of the key columns, in the order of the configuration.
    pub(crate) key: Vec<usize>,
    /// Whether the key is the table's primary key, because the option `key` is not set.
    pub(crate) infers_key: bool,
    /// The key that the inferred one has replaced. If it is set, a record must name the fields of its key.
    pub(crate) replaced_key: OnceLock<Vec<String>>,
    /// Whether a record overwrites what earlier ones have stored, so that a missed removal leaves outdated
    /// data.
    pub(crate) overwrites: bool,
    /// Whether the connector can look a row up, or change it only if it exists, as the bundled SQL connectors
    /// can.
    pub(crate) can_find_rows: bool,
    pub(crate) surroundings: Surroundings,
    pub(crate) section: TableMappingSection,
    pub(crate) merge: MergeRules,
    pub(crate) unknown: UnknownFieldPolicy,
    pub(crate) tombstones: TombstonePolicy,
    /// The names of the top-level fields that the mapping reads. The index of a name is its slot. Fields that
    /// are matched by name are in the order of their columns.
    pub(crate) slots: Vec<String>,
    by_field: HashMap<String, usize>,
    pub(crate) matcher: NameMatcher,
    /// The slot of the field `__deleted`, if that field marks deleted rows.
    pub(crate) delete_marker_slot: Option<usize>,
    /// Change events delete the row whose key columns are in their field `before`.
    pub(crate) takes_delete_key_from_before: bool,
    /// The columns of each index in their order, up to its first expression. Only such a mapping has them.
    pub(crate) indexes: Vec<Vec<usize>>,
    pub(crate) flatten: Option<RowFlattener>,
    /// The source of each column's values, or `None` if nothing fills the column.
    pub(crate) sources: Vec<Option<ColumnSource>>,
    /// The converter for each column.
    pub(crate) converters: Vec<ColumnConverter>,
    /// The columns that become null if a record has no value for them, because their own entry says so.
    pub(crate) optional: Vec<usize>,
    /// The other columns that do so, because the table mapping has `optional = true`.
    pub(crate) covered_by_optional: Vec<usize>,
    /// The columns that become null if their field path leads through a null. A group is one column, or the
    /// parameters of one expression.
    pub(crate) null_groups: Vec<Range<usize>>,
    /// The NOT NULL columns of an update whose field path can lead through a null, without the option
    /// `optional`.
    pub(crate) unclearable: Vec<usize>,
    /// The columns that get NULL for a certain placeholder, each with whether `""` is one.
    pub(crate) placeholder_columns: Vec<(usize, bool)>,
    /// The columns whose values must not contain Debezium's placeholder for a large value.
    pub(crate) overwriting_columns: Vec<usize>,
    /// The columns whose guessed types must not change a value.
    pub(crate) guessed_columns: Vec<usize>,
    /// The 64-bit float columns that must not change a whole number.
    pub(crate) doubles: Vec<usize>,
    /// The key and version columns that could store a value less exactly than the record has it.
    pub(crate) exact_columns: Vec<usize>,
    /// The sets of columns that identify a row and include one of `exact_columns` that holds times.
    pub(crate) keys_with_times: Vec<Vec<usize>>,
    /// The text columns of a key in which a record must not meet a row with another spelling.
    pub(crate) spelled_columns: Vec<usize>,
    /// The columns that have the option `labels`.
    pub(crate) labelled_columns: Vec<usize>,
    /// The parameters without a type that receive CSV values, and whose SQL can tell a text from a number.
    pub(crate) untyped_operands: Vec<usize>,
    /// The columns of a copy that a search trigger computes, and that an event must therefore not fill.
    pub(crate) search_columns: Vec<usize>,
    /// The columns and parameters in which a row can get a shifted time, because the session has no zone.
    pub(crate) zone_checks: Vec<(usize, ZoneCheck)>,
    /// Present if deletes from a MySQL source are bad. It remembers whether the first event came from one.
    pub(crate) has_mysql_source: Option<OnceLock<bool>>,
    pub(crate) doubtful_envelopes: DoubtfulEnvelopes,
    /// The columns whose values can contain excluded fields, each with the fields to cut out.
    pub(crate) cuts: Vec<(usize, Exclusions)>,
    /// The entries of `exclude` that may cut a field outside the rows by mistake.
    pub(crate) twofold_entries: Vec<TwofoldEntry>,
    /// The parts that the mapping reads of the value that surrounds its rows.
    pub(crate) outer_projection: Projection,
    /// Whether any column reads the record's key.
    pub(crate) reads_key: bool,
    /// The parts that the mapping reads of the record's key.
    pub(crate) key_projection: Projection,
    /// The parts of the record key that fill key columns, if that key identifies the row.
    pub(crate) identity: Option<Projection>,
    /// Key columns that are filled by name from the value that surrounds the rows.
    pub(crate) outer_keys: Vec<usize>,
    /// The slots of which only nested fields are read, each with these fields.
    pub(crate) projections: Vec<(usize, Projection)>,
    /// The columns whose configured field paths a record may lack, each with these paths.
    pub(crate) column_paths: Vec<(usize, Vec<FieldPath>)>,
    /// Whether the fields of a row that are not read whole are examined further. The topic decides this.
    pub(crate) lists_partly_read: bool,
    /// Whether nothing else reads the objects that the mapping flattens, so that the check of its row covers
    /// them.
    pub(crate) flattens_alone: bool,
    /// Whether `unknown_fields` also applies to nested fields.
    pub(crate) checks_nested_fields: bool,
    /// The key columns that come from outside the row but have a field of their name in it, each with the
    /// slot of that field. The two values must agree.
    pub(crate) key_fields_in_value: Vec<(usize, usize)>,
    /// The columns that are required or NOT NULL.
    pub(crate) constrained: Vec<usize>,
    /// The fields of a CSV line that a target without columns stores as text, although they have no source.
    pub(crate) unlisted_csv_fields: Vec<String>,
    pub(crate) state: TableState,
    /// This is present if DDL can be generated for the table.
    pub(crate) table_factory: Option<crate::declared::TableFactory>,
    /// Present if columns have SQL expressions. `table` then ends with their parameter columns.
    pub(crate) binding: Option<crate::map::expression::ExpressionBinding>,
}

/// What happens to a field that has no column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UnknownFieldPolicy {
    Error,
    Ignore,
    /// The field is stored in the JSON column with this index.
    Column(usize),
}

/// What happens to a record that has no value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TombstonePolicy {
    Bad,
    Skip,
    Delete,
    /// It becomes a row, which has only the values from outside the record's value.
    Write,
}

impl Mapping {
    /// Compiles the options of a table mapping against a table. The error says which option does not fit the
    /// table, and how to fix it.
    pub(crate) fn compile(
        mut section: TableMappingSection,
        table: Arc<dyn Table>,
    ) -> Result<Self, Explanation> {
        if let Some((name, keys)) = section.columns.iter().find(|(_, keys)| keys.value.sql.is_some()) {
            let message = format!("columns.{name}: {}", crate::config::UNSUPPORTED_EXPRESSION);
            return Err(keys.mistake(&message).into());
        }
        check_supported(&section, &*table)?;

        let naming = section.naming;
        section.rename_columns(|name| {
            naming.resolve(name, table.columns().iter().map(|column| column.name.as_str())).to_owned()
        })?;
        let has_column = |name: &String| table.columns().iter().any(|column| column.name == *name);
        let unused = Vec::from_iter(section.lenient_entries().filter(|name| !has_column(name)).cloned());
        section.columns.retain(|name, _| !unused.contains(name));

        let infers_key = section.key.is_empty() && section.mode.folds();
        if infers_key {
            section.key = primary_key(&*table, &section)?;
        }
        let key = checked_key_columns(&section, &*table)?;

        let mut mapping = Self::without_sources(&section, table, key)?;
        mapping.infers_key = infers_key;
        mapping.find_sources(&section)?;
        // With `delete_when`, a soft delete does not need tombstones, which may be unable to name their row.
        let mut key_sources = mapping.key.iter().flat_map(|column| &mapping.sources[*column]);
        if section.deletes_by_value()
            && section.soft.is_some()
            && !key_sources.all(ColumnSource::is_outside_value)
        {
            mapping.tombstones = TombstonePolicy::Bad;
        }
        mapping.check_sources()?;

        mapping.choose_cut_columns()?;
        mapping.choose_twofold_entries();
        mapping.apply_value_options()?;
        mapping.check_ignored_zone()?;
        mapping.check_decoded_keys()?;
        mapping.choose_guessed_columns();
        mapping.choose_checked_numbers();
        mapping.takes_delete_key_from_before = mapping.tombstones == TombstonePolicy::Delete
            && mapping
                .key
                .iter()
                .flat_map(|key| &mapping.sources[*key])
                .any(|source| mapping.is_in_before(source));
        mapping.flatten = RowFlattener::new(&mapping);
        mapping.merge = MergeRules::from_mapping(&mapping)?;
        mapping.check_moved_rows()?;
        mapping.find_indexes();
        // An explicit `unknown_fields` still applies to the old values, of which only the keys are read.
        if mapping.follows_changed_keys() && !mapping.checks_nested_fields {
            mapping.outer_projection.add(&[binlog::OLD_ROWS.to_owned()]);
        }
        mapping.choose_exact_columns();
        mapping.choose_spelled_columns();
        mapping.choose_labelled_columns();
        mapping.choose_nullable_cells();
        mapping.choose_overwriting_columns();
        mapping.identity = mapping.find_identity();
        mapping.check_session_zone()?;
        mapping.choose_zone_checks();
        mapping.choose_cascade_check();
        mapping.choose_search_columns();
        mapping.choose_envelope_checks();
        Ok(mapping)
    }

    /// Returns a mapping in which no column has a source yet.
    fn without_sources(
        section: &TableMappingSection,
        table: Arc<dyn Table>,
        key: Vec<usize>,
    ) -> Result<Self, String> {
        let unknown = match &section.unknown_fields {
            UnknownFields::Error => UnknownFieldPolicy::Error,
            UnknownFields::Ignore => UnknownFieldPolicy::Ignore,
            UnknownFields::Column(name) => UnknownFieldPolicy::Column(extra_column(&*table, name, section)?),
        };
        let zone = section.zone.as_deref().map(Zone::find).transpose()?;
        let columns = table.columns().len();
        let converter = |column| {
            let form = ColumnReadOptions { reading: None, zone: zone.clone() };
            let mut converter = ColumnConverter::new(&*table, column, form, section.times);
            if section.nulls_non_finite {
                converter.write_non_finite_as_null();
            }
            converter
        };

        Ok(Self {
            mode: section.mode,
            overwrites: section.mode.folds() || section.write_mode == WriteMode::Replace,
            key,
            infers_key: false,
            replaced_key: OnceLock::new(),
            can_find_rows: table.dialect().is_some(),
            surroundings: Surroundings::new(section.other_topic.clone()),
            unknown,
            tombstones: match section.delete {
                _ if section.writes_tombstones() => TombstonePolicy::Write,
                None => TombstonePolicy::Bad,
                Some(TombstoneAction::None) => TombstonePolicy::Skip,
                Some(TombstoneAction::Tombstone) => TombstonePolicy::Delete,
            },
            slots: Vec::new(),
            by_field: HashMap::new(),
            matcher: NameMatcher::default(),
            delete_marker_slot: None,
            takes_delete_key_from_before: false,
            indexes: Vec::new(),
            flatten: None,
            sources: vec![None; columns],
            converters: (0..columns).map(converter).collect(),
            optional: Vec::new(),
            covered_by_optional: Vec::new(),
            null_groups: Vec::new(),
            placeholder_columns: Vec::new(),
            unclearable: Vec::new(),
            overwriting_columns: Vec::new(),
            guessed_columns: Vec::new(),
            doubles: Vec::new(),
            exact_columns: Vec::new(),
            spelled_columns: Vec::new(),
            keys_with_times: Vec::new(),
            labelled_columns: Vec::new(),
            untyped_operands: Vec::new(),
            search_columns: Vec::new(),
            zone_checks: Vec::new(),
            has_mysql_source: None,
            doubtful_envelopes: DoubtfulEnvelopes::default(),
            cuts: Vec::new(),
            twofold_entries: Vec::new(),
            outer_projection: Projection::default(),
            section: section.clone(),
            merge: MergeRules::default(),
            reads_key: false,
            key_projection: Projection::default(),
            identity: None,
            outer_keys: Vec::new(),
            projections: Vec::new(),
            column_paths: Vec::new(),
            lists_partly_read: false,
            flattens_alone: false,
            checks_nested_fields: section.unknown_fields_is_set
                || section.unknown_fields != UnknownFields::Error,
            key_fields_in_value: Vec::new(),
            unlisted_csv_fields: Vec::new(),
            state: TableState::Open,
            table_factory: None,
            constrained: (0..columns).filter(|index| is_constrained(&*table, *index)).collect(),
            binding: None,
            table,
        })
    }

    /// Returns a mapping that never calls [`Table::encode_typed`]. Tests use it to check that a connector
    /// encodes a typed value in the same way as its JSON.
    pub(crate) fn without_typed_values(mut self) -> Self {
        self.converters.iter_mut().for_each(|converter| converter.takes_typed = false);
        self
    }

    pub(crate) fn slot_of(&mut self, field: &str) -> usize {
        if let Some(slot) = self.by_field.get(field) {
            return *slot;
        }
        self.slots.push(field.to_owned());
        self.by_field.insert(field.to_owned(), self.slots.len() - 1);
        self.slots.len() - 1
    }

    /// Returns whether a record replaces all rows of its key.
    pub(crate) fn replaces(&self) -> bool {
        self.section.write_mode == WriteMode::Replace
    }

    /// Returns whether the mapping runs the statement of the option `sql`. Its table then stands for the
    /// parameters.
    pub(crate) fn is_statement(&self) -> bool {
        self.section.sql.is_some()
    }

    /// Returns whether writing a record a second time duplicates its effect.
    pub(crate) fn doubles(&self) -> bool {
        (self.mode == Mode::Insert && !self.replaces()) || !self.merge.sums.is_empty()
    }

    /// Returns whether the mapping relies on unique indexes to recognize a repeated record, although none of
    /// them is certain to. A column that the database fills, or that may be null, does not identify a
    /// duplicate.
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

    /// Returns whether the mapping deletes on a delete event and skips the tombstone after it. That is
    /// necessary if the table, the key or the version comes from the value. A
    /// [lone tombstone](crate::route::tombstones) is the exception.
    pub(crate) fn ignores_tombstones(&self) -> bool {
        let version = self.merge.version.and_then(|column| self.sources[column].as_ref());
        self.section.is_debezium
            && (self.section.when.reads_value()
                || self.section.names_table_by_value()
                || self.takes_delete_key_from_before
                || version.is_some_and(|source| !source.is_outside_value()))
    }

    /// Returns whether the fields of an object with this name have their own columns.
    pub(crate) fn flattens(&self, field: &str) -> bool {
        self.flatten.as_ref().is_some_and(|flatten| flatten.opens(field))
    }

    /// Returns how much the columns and `exclude` read of the field at a path in the row.
    pub(crate) fn coverage_in_row(&self, path: &[Cow<'_, str>]) -> Coverage {
        let by_path = self.slot_for(&path[0]).map_or(Coverage::None, |slot| {
            let parts = self.projections.iter().find(|(other, _)| *other == slot);
            parts.map_or(Coverage::All, |(_, parts)| parts.coverage(&path[1..]))
        });

        let separator = self.section.flatten.as_ref().filter(|_| by_path != Coverage::All);
        match separator.map(|separator| path.join(separator)) {
            Some(joined) if path.len() > 1 && self.slot_for(&joined).is_some() => Coverage::All,
            Some(joined) if self.flattens(&joined) => Coverage::Part,
            _ => by_path,
        }
    }

    /// Returns whether the row is the value itself, so that this mapping is the parent of any with nested rows.
    pub(crate) fn is_parent(&self) -> bool {
        self.section.rows.as_ref().is_none_or(Vec::is_empty)
    }

    /// Returns whether a value has a null at the path in `rows`, or above it.
    pub(crate) fn has_null_rows(&self, value: &Document<'_>) -> bool {
        let path = self.section.rows.as_deref().unwrap_or_default();
        let mut above = (1..=path.len()).map_while(|length| value.value_at(&path[..length]).ok()?);
        above.any(|field| field.value.is_null())
    }

    /// Returns whether two mappings find their rows in the same place.
    pub(crate) fn has_same_rows(&self, other: &Self) -> bool {
        std::ptr::eq(self, other)
            || (self.section.rows == other.section.rows
                && self.section.is_debezium == other.section.is_debezium)
    }

    /// Returns whether the mapping has an explicit `unknown_fields = "error"`.
    pub(crate) fn is_strict(&self) -> bool {
        self.section.unknown_fields_is_set && self.unknown == UnknownFieldPolicy::Error
    }

    /// Returns the slot of the field with exactly this name.
    pub(crate) fn slot(&self, field: &str) -> Option<usize> {
        self.by_field.get(field).copied()
    }

    /// Returns the slots whose unread nested fields count as unknown fields, each with the parts that are
    /// read.
    pub(crate) fn checked_projections(&self) -> &[(usize, Projection)] {
        if (self.checks_nested_fields || self.section.adds_columns)
            && self.unknown != UnknownFieldPolicy::Ignore
        {
            &self.projections
        } else {
            &[]
        }
    }
}

/// Returns the indices of the key columns, after checking that the table can be written by them in this mode.
fn checked_key_columns(section: &TableMappingSection, table: &dyn Table) -> Result<Vec<usize>, String> {
    let key = section.key.iter().map(|name| column_of(table, "key", name)).collect::<Result<Vec<_>, _>>()?;
    if let Some(double) = section
        .key
        .iter()
        .enumerate()
        .find(|(nth, name)| section.key.iter().take(*nth).any(|before| before == *name))
    {
        return Err(format!("key lists column {:?} twice", double.1));
    }

    if let Some(dialect) = table.dialect() {
        capability::check(dialect, section.mode, &required_capabilities(section))?;
        key.iter().try_for_each(|index| check_key_column(table, dialect, *index))?;
    }
    if !key.is_empty() && section.write_mode != WriteMode::Replace {
        table.check_key(&key)?;
    }
    table.check_accepted(section.mode, &key, &section.accept_unique_indexes)?;
    Ok(key)
}

/// Refuses the options that a connector would otherwise ignore, so that it wrote wrong rows.
fn check_supported(section: &TableMappingSection, table: &dyn Table) -> Result<(), String> {
    let merges = table.applies_updates_and_merges();
    refuse_options(&[
        ("sql", section.sql.is_some() && table.dialect().is_none()),
        ("mode = \"skip\"", section.write_mode == WriteMode::Skip),
        ("add", !merges && section.columns.values().any(|options| options.value.add)),
        ("newer", !merges && section.newer.is_some()),
        ("delete = \"row:...\"", !merges && section.writes_tombstones()),
        ("soft deletes", !merges && section.soft.is_some()),
        // Only the bundled connectors say which columns have a default.
        ("optional for a whole table mapping", section.optional && table.dialect().is_none()),
    ])?;
    check_create_like(section, table.dialect())
}

/// Refuses `create_like` on a database that cannot copy the definition of a table.
pub(crate) fn check_create_like(
    section: &TableMappingSection,
    dialect: Option<&SqlDialect>,
) -> Result<(), String> {
    let can_copy = dialect.is_some_and(|dialect| dialect.ddl.copy_statement.is_some());
    refuse_options(&[("create_like", section.create_like.is_some() && !can_copy)])
}

/// Fails for the first of these options that is used.
pub(crate) fn refuse_options(options: &[(&str, bool)]) -> Result<(), String> {
    match options.iter().find(|(_, is_used)| *is_used) {
        Some((option, _)) => Err(format!("this connector does not support {option}; remove that option")),
        None => Ok(()),
    }
}

/// Returns the capabilities that the options require of the database.
pub(crate) fn required_capabilities(section: &TableMappingSection) -> Vec<OptionalFeature> {
    [
        (section.has_deleting_records(), OptionalFeature::Tombstone),
        (!section.accept_unique_indexes.is_empty(), OptionalFeature::AcceptUniqueIndexes),
        (matches!(section.unknown_fields, UnknownFields::Column(_)), OptionalFeature::ExtraColumn),
        (section.zone.is_some(), OptionalFeature::Zone),
    ]
    .into_iter()
    .filter_map(|(asked, choice)| asked.then_some(choice))
    .collect()
}

/// Fails unless it can be decided for any two values of a key column whether they are the same key.
pub(crate) fn check_key_column(table: &dyn Table, dialect: &SqlDialect, index: usize) -> Result<(), String> {
    let Some(column) = table.columns().get(index) else { return Ok(()) };
    let why = match table.class(index) {
        Some(class) => (dialect.capabilities.as_key)(class).refusal().map(ToOwned::to_owned),
        None if table.detail(index).is_parsed => {
            (!table.knows_equal_keys(index)).then(|| capability::UNKNOWN_EQUALITY.to_owned())
        }
        None => Some(capability::unwritten(Some(dialect), &column.type_name)),
    };
    match why {
        None => Ok(()),
        Some(why) => {
            Err(format!("key column {}.{} is {}: {why}", table.display(), column.name, column.type_name))
        }
    }
}

fn is_constrained(table: &dyn Table, index: usize) -> bool {
    table.columns().get(index).is_some_and(|column| column.not_null || column.required)
}

fn primary_key(table: &dyn Table, section: &TableMappingSection) -> Result<Vec<String>, String> {
    let key = table.primary_key();
    if !key.is_empty() {
        return Ok(key);
    }
    let history = if section.is_debezium { "; mode = \"insert\" keeps every change as a row" } else { "" };
    Err(format!(
        "mode = {:?} needs the key columns, and table {} has no primary key; give it one, or write for instance key = [\"id\"]{history}",
        section.mode.name(),
        table.display()
    ))
}

pub(crate) fn column_of(table: &dyn Table, what: &str, name: &str) -> Result<usize, String> {
    table.columns().iter().position(|column| column.name == name).ok_or_else(|| {
        format!("{what}: table {} has no column {name:?} (it has {})", table.display(), column_names(table))
    })
}

fn extra_column(target: &dyn Table, name: &str, section: &TableMappingSection) -> Result<usize, String> {
    let prefix = if section.merges_unknown_fields { "merge" } else { "column" };
    let found = target.columns().iter().enumerate().find(|(_, column)| column.name == name);
    let Some((index, column)) = found else {
        let (table, names) = (target.display(), column_names(target));
        return Err(format!(
            "unknown_fields = \"{prefix}:{name}\": table {table} has no such column (it has {names})"
        ));
    };
    if column.takes != AcceptedValueKind::Json && !section.stores_json_text(name) {
        let (table, type_name) = (target.display(), &column.type_name);
        return Err(format!(
            "unknown_fields = \"{prefix}:{name}\": column {table}.{name} is {type_name}; it must be {}",
            target.json_types()
        ));
    }
    if !column.insertable && !section.is_read_only {
        let grant = target.grant(name).unwrap_or_default();
        return Err(format!("unknown_fields = \"{prefix}:{name}\": the role may not write it. {grant}"));
    }
    Ok(index)
}

fn column_names(table: &dyn Table) -> String {
    names::list(table.columns().iter().map(|column| column.name.as_str()))
}
