//! Determines the source of each column, from the options of a table mapping and the names of the columns.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::mapping::{Mapping, TombstonePolicy, UnknownFieldPolicy, column_of};
use super::matcher::NameMatcher;
use super::projection::Projection;
use crate::config::naming::FieldNaming;
use crate::config::{ColumnOptions, FieldPath, KeyFrom, NullRowsAction, TableMappingSection};
use crate::convert::options::ValueConversion;
use crate::decode::debezium::DELETED;
use crate::dialect::capability::Class;
use crate::dialect::mode::Mode;
use crate::table::column::{AcceptedValueKind, Column};
use crate::value::{EpochUnit, ValueInterpretation};
use oncesink_engine::internal::path::Path;

/// Where in a record the value of a column comes from.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ColumnSource {
    /// The top-level field of the row in this slot.
    Field(usize),
    /// A path below the top-level field in this slot.
    Below(usize, Vec<String>),
    /// The whole row.
    Row,
    /// The position of the row in its record.
    Index,
    /// A path in the value that surrounds the row. An empty path is the whole value.
    Value(Vec<String>),
    SchemaName,
    /// The key's field with the name of the column. If `alone` is true, no other column has this source, so
    /// it can also take a scalar key.
    KeyColumn {
        alone: bool,
    },
    /// A path in the key. An empty path is the whole key.
    Key(Vec<String>),
    /// The bytes of the key, which are not decoded.
    KeyBytes,
    Header(String),
    Topic,
    Partition,
    Offset,
    Timestamp,
    Constant(String),
    /// Whether or when the row was deleted, for a soft delete.
    DeleteMark,
    /// The first of these sources that the record has. With `coalesce = true`, it is the first that is not null.
    First {
        sources: Vec<ColumnSource>,
        coalesce: Option<bool>,
    },
    /// All of these sources joined into one text, with this separator.
    Joined(Vec<ColumnSource>, String),
}

impl ColumnSource {
    /// Returns the sources that this one combines, or else this one alone.
    pub(crate) fn each(&self) -> &[Self] {
        match self {
            Self::First { sources, .. } | Self::Joined(sources, _) => sources,
            one => std::slice::from_ref(one),
        }
    }

    /// Returns whether the value is in the row, and so can differ between the rows of one record.
    pub(crate) fn is_in_row(&self) -> bool {
        self.each()
            .iter()
            .any(|source| matches!(source, Self::Field(_) | Self::Below(..) | Self::Row | Self::Index))
    }

    /// Returns whether a tombstone can have this value.
    pub(crate) fn is_outside_value(&self) -> bool {
        let is_beside =
            |source: &Self| !source.is_in_row() && !matches!(source, Self::Value(_) | Self::SchemaName);
        match self {
            Self::Joined(parts, _) => parts.iter().all(is_beside),
            _ => self.each().iter().any(is_beside),
        }
    }
}

impl Mapping {
    pub(crate) fn find_sources(&mut self, section: &TableMappingSection) -> Result<(), String> {
        let table = Arc::clone(&self.table);
        let written = self.read_column_options(section)?;
        let gone = section
            .soft
            .as_ref()
            .map(|name| self.soft_column(&name.value).map_err(|error| name.mistake(&error)))
            .transpose()?;
        let from_key = section.key_from.unwrap_or(KeyFrom::Key) == KeyFrom::Key;
        let by_name = section.by_name != Some(false);
        let alone =
            self.key.iter().filter(|index| !written.get(index).is_some_and(|keys| keys.has_source())).count()
                == 1;

        let mut used: BTreeMap<usize, Projection> = BTreeMap::new();
        let mut named_slots = Vec::new();
        let is_excluded = |column: &str| {
            section.excluded.field_names.iter().any(|field| section.naming.matches(field, column))
        };
        for (index, column) in table.columns().iter().enumerate() {
            let named = written.get(&index);
            let is_key = self.key.contains(&index);
            let source = match named {
                Some(ColumnOptions { constant: Some(raw), .. }) => ColumnSource::Constant(raw.clone()),
                Some(keys) if keys.has_source() => self.named(index, keys),
                _ if gone == Some(index) => ColumnSource::DeleteMark,
                _ if self.unknown == UnknownFieldPolicy::Column(index) => continue,
                _ if is_key && from_key => {
                    if by_name {
                        let slot = self.slot_of(&column.name);
                        self.key_fields_in_value.push((index, slot));
                    }
                    ColumnSource::KeyColumn { alone }
                }
                // The key that the rows share comes from outside them, because a record may have no rows.
                _ if is_key && self.replaces() => {
                    let slot = self.slot_of(&column.name);
                    self.key_fields_in_value.push((index, slot));
                    self.outer_keys.push(index);
                    ColumnSource::Value(vec![column.name.clone()])
                }
                None if !is_key && !self.is_statement() && is_excluded(&column.name) => continue,
                // A field with the name of a column is never unknown, even if it is not written. `key_from`
                // applies to the key columns even with `by_name = false`.
                _ if by_name || named.is_some() || is_key => {
                    self.field_source(section, index, column, named.copied(), &mut named_slots)
                }
                _ => continue,
            };
            self.project_source(&source, column, &mut used);
            self.sources[index] = (column.takes != AcceptedValueKind::Generated).then_some(source);
        }

        // An excluded field gets a slot, so that it does not count as unknown.
        for field in &section.excluded.field_names {
            used.entry(self.slot_of(field)).or_default().add(&[]);
        }
        self.prepare_name_matching(section, named_slots, gone);
        for slot in self.key_fields_in_value.iter().map(|(_, slot)| slot).chain(&self.matcher.shared) {
            used.entry(*slot).or_default().add(&[]);
        }
        self.projections = used.into_iter().filter(|(_, used)| *used != Projection::All).collect();

        self.reads_key = self.key_projection != Projection::default();
        self.project_option_paths(section);
        Ok(())
    }

    /// Applies the entries of `columns` to their converters, and returns them by the index of their column.
    fn read_column_options<'s>(
        &mut self,
        section: &'s TableMappingSection,
    ) -> Result<BTreeMap<usize, &'s ColumnOptions>, String> {
        let mut written = BTreeMap::new();
        for (name, keys) in &section.columns {
            let index = column_of(&*self.table, "columns", name).map_err(|error| keys.mistake(&error))?;
            match self.read_as(index, &keys.value) {
                Err(_) if section.is_lenient(&keys.value) => continue,
                read => read.map_err(|error| keys.mistake(&format!("columns.{name}: {error}")))?,
            }
            written.insert(index, &keys.value);
        }
        Ok(written)
    }

    /// Returns the source of a column that takes a top-level field by name. Its slot joins `named_slots`.
    fn field_source(
        &mut self,
        section: &TableMappingSection,
        index: usize,
        column: &Column,
        named: Option<&ColumnOptions>,
        named_slots: &mut Vec<usize>,
    ) -> ColumnSource {
        // A parameter of an expression can read the same field as a column.
        let parameter = named.and_then(|keys| keys.field.as_ref());
        let slot = self.slot_of(parameter.unwrap_or(&column.name));

        // A misspelled parameter must be reported like a misspelled field path. This is only possible if the
        // field has exactly the parameter's name.
        if let Some(field) = parameter
            && named.is_some_and(|keys| !keys.is_optional())
            && section.naming == FieldNaming::Exact
            && section.flatten.is_none()
        {
            self.column_paths.push((index, vec![FieldPath::Row(vec![field.clone()])]));
        }

        if (section.naming != FieldNaming::Exact || column.takes != AcceptedValueKind::Generated)
            && !named_slots.contains(&slot)
        {
            named_slots.push(slot);
        }
        ColumnSource::Field(slot)
    }

    /// Adds the paths that a column's source reads to the projections of the slots, the value and the key.
    fn project_source(
        &mut self,
        source: &ColumnSource,
        column: &Column,
        used: &mut BTreeMap<usize, Projection>,
    ) {
        for source in source.each() {
            match source {
                ColumnSource::Field(slot) => used.entry(*slot).or_default().add(&[]),
                ColumnSource::Below(slot, path) => used.entry(*slot).or_default().add(path),
                ColumnSource::Value(path) if !path.is_empty() => self.outer_projection.add(path),
                ColumnSource::Key(path) => self.key_projection.add(path),
                ColumnSource::KeyColumn { .. } => self.key_projection.add(std::slice::from_ref(&column.name)),
                _ => {}
            }
        }
    }

    /// Creates the matcher for field names, and finds the slot of the field that marks deleted rows.
    fn prepare_name_matching(
        &mut self,
        section: &TableMappingSection,
        mut named_slots: Vec<usize>,
        soft_column: Option<usize>,
    ) {
        // With exact names, the matcher only looks for columns that are left unfilled by mistake. A key
        // column is filled from elsewhere, and a generated column by the database.
        if section.naming != FieldNaming::Exact {
            named_slots.retain(|named| self.key_fields_in_value.iter().all(|(_, slot)| slot != named));
            named_slots.extend(self.key_fields_in_value.iter().map(|(_, slot)| *slot));
        }

        let is_marked_by_field =
            |column: usize| section.naming.matches(DELETED, &self.table.columns()[column].name);
        if !section.is_debezium && soft_column.is_some_and(is_marked_by_field) {
            self.delete_marker_slot = Some(self.slot_of(DELETED));
        }

        self.matcher = NameMatcher::new(section.naming, &self.slots, &named_slots);
        if section.is_debezium {
            self.delete_marker_slot = self.slot_for(DELETED);
        }
    }

    /// Adds the paths of `rows`, of the filters and of the key parts that are not decoded to the projections.
    fn project_option_paths(&mut self, section: &TableMappingSection) {
        section.rows.iter().filter(|path| !path.is_empty()).for_each(|path| self.outer_projection.add(path));

        for field_path in section.tested_paths() {
            match field_path {
                FieldPath::Record(Path::Key(path)) if !path.is_empty() => self.key_projection.add(path),
                _ => {}
            }
        }
        if self.has(&ColumnSource::KeyBytes) {
            self.key_projection.add(&[]);
        }
        section.ignored_key_fields.iter().for_each(|path| self.key_projection.add(path));
    }

    fn read_as(&mut self, index: usize, keys: &ColumnOptions) -> Result<(), String> {
        let column = &self.table.columns()[index];
        let converter = &mut self.converters[index];
        let unsuited = |word: &str| {
            Err(format!(
                "as = {word:?} cannot be used for column {}.{} {}",
                self.table.display(),
                column.name,
                column.type_name
            ))
        };
        let takes_numbers = converter.is_number()
            || converter.class == Class::Money
            || matches!(column.takes, AcceptedValueKind::Text | AcceptedValueKind::Json);
        let takes_labels = !converter.detail.is_parsed
            && matches!(
                converter.class,
                Class::Text | Class::FoldedText | Class::Enum | Class::Set | Class::Json | Class::Untyped
            );
        let has_hours = matches!(converter.class, Class::Instant | Class::WallTime | Class::TimeOfDay);
        let is_bytes = |path: &FieldPath| {
            matches!(path, FieldPath::Record(Path::Header(_)))
                || matches!(path, FieldPath::Record(Path::Key(names) | Path::Value(names)) if names.is_empty())
        };

        match (keys.reading, keys.conversion) {
            _ if keys.has_source() && column.takes == AcceptedValueKind::Generated => {
                return Err("the column is computed by the database".to_owned());
            }
            (_, Some(ValueConversion::BYTES)) if column.takes != AcceptedValueKind::Bytes => {
                return unsuited("bytes");
            }
            (_, Some(ValueConversion::Binary { is_latin1, .. }))
                if column.takes != AcceptedValueKind::Bytes =>
            {
                return if is_latin1 {
                    unsuited("latin1")
                } else {
                    Err("pad_to needs a binary column".to_owned())
                };
            }
            (Some(ValueInterpretation::Base64 | ValueInterpretation::Hex | ValueInterpretation::Utf8), _)
                if converter.detail.is_parsed => {}
            (Some(ValueInterpretation::Base64 | ValueInterpretation::Hex), _)
                if converter.class == Class::Uuid => {}
            _ if keys.join.is_some()
                && (column.takes != AcceptedValueKind::Text || self.key.contains(&index)) =>
            {
                return Err("join needs a text column that is not a key column".to_owned());
            }

            (Some(reading), _) if !column.takes.allows(reading) => return unsuited(reading.name()),
            (Some(reading @ ValueInterpretation::Epoch(EpochUnit::Days)), _) if has_hours => {
                return unsuited(reading.name());
            }
            (_, Some(ValueConversion::Time)) if column.takes != AcceptedValueKind::Time => {
                return unsuited("time");
            }
            (_, Some(ValueConversion::TimeArray))
                if !matches!(column.takes, AcceptedValueKind::Time | AcceptedValueKind::Text) =>
            {
                return unsuited("time-array");
            }
            (_, Some(ValueConversion::Date)) if converter.class != Class::Date => return unsuited("date"),
            (_, Some(ValueConversion::Json)) if converter.class != Class::Json => return unsuited("json"),
            (_, Some(ValueConversion::Unsigned)) if !takes_numbers => return unsuited("unsigned"),
            (_, Some(ValueConversion::Number)) if !takes_numbers && converter.detail.bits == 0 => {
                return unsuited("number");
            }
            (_, Some(ValueConversion::Enum)) if !takes_labels => return unsuited("enum"),
            (_, Some(ValueConversion::Set)) if !takes_labels => return unsuited("set"),
            (_, Some(ValueConversion::Decimal(scale))) if !takes_numbers => {
                return unsuited(&format!("decimal:{scale}"));
            }
            (_, Some(how @ (ValueConversion::BigEndian | ValueConversion::BYTES)))
                if keys.from.is_empty() || !keys.from.iter().all(is_bytes) =>
            {
                let word = if how == ValueConversion::BYTES { "bytes" } else { "big-endian" };
                return Err(format!(
                    "as = {word:?} reads the bytes of a whole key, value or header; set from = \"key\", \
                     \"value\" or \"header.<name>\""
                ));
            }
            _ => {}
        }

        converter.read_as(keys.reading, keys.conversion);
        converter.labels = keys.labels.as_slice().into();
        if keys.is_optional() {
            self.optional.push(index);
        }
        Ok(())
    }

    fn soft_column(&self, name: &str) -> Result<usize, String> {
        let index = column_of(&*self.table, "delete", name)?;
        let (column, converter) = (&self.table.columns()[index], &self.converters[index]);
        let is_time = matches!(converter.class, Class::Instant | Class::WallTime) && !column.not_null;
        let is_free = !self.key.contains(&index)
            && !self.section.columns.contains_key(name)
            && column.takes != AcceptedValueKind::Generated;
        let is_flag = matches!(converter.class, Class::Boolean | Class::Text | Class::FoldedText);
        if is_free && converter.detail.element.is_none() && (is_time || is_flag) {
            return Ok(index);
        }
        let prefix = if self.section.writes_tombstones() { "row" } else { "soft" };
        Err(format!(
            "delete = \"{prefix}:{name}\": column {}.{name} is {}; use a boolean, text or nullable timestamp \
             column that no field is mapped to",
            self.table.display(),
            column.type_name
        ))
    }

    /// Returns the source of a column that has configured field paths.
    fn named(&mut self, index: usize, keys: &ColumnOptions) -> ColumnSource {
        let may_lack = |place: &FieldPath| match place {
            FieldPath::Record(Path::Value(names) | Path::Key(names)) | FieldPath::Row(names) => {
                !names.is_empty()
            }
            place => matches!(place, FieldPath::Record(Path::Header(_))),
        };
        if keys.from.iter().all(may_lack) && !keys.is_optional() {
            self.column_paths.push((index, keys.from.clone()));
        }

        let takes_bytes = self.table.columns()[index].takes == AcceptedValueKind::Bytes;
        let mut source = |place: &FieldPath| match self.source(place) {
            ColumnSource::Key(path) if path.is_empty() && takes_bytes => ColumnSource::KeyBytes,
            ColumnSource::Key(_) if keys.conversion == Some(ValueConversion::BigEndian) => {
                ColumnSource::KeyBytes
            }
            source => source,
        };
        match (keys.from.as_slice(), &keys.join) {
            ([place], _) => source(place),
            (places, Some(separator)) => {
                ColumnSource::Joined(places.iter().map(source).collect(), separator.clone())
            }
            (places, None) => {
                ColumnSource::First { sources: places.iter().map(source).collect(), coalesce: keys.coalesce }
            }
        }
    }

    /// Returns a field path relative to the row, if it leads into the row. Without `rows` and `format`, the
    /// row is the whole value.
    pub(crate) fn in_row<'p>(&self, place: &'p FieldPath) -> Option<&'p [String]> {
        match place {
            FieldPath::Row(names) => Some(names),
            FieldPath::Record(Path::Value(names)) if self.section.is_debezium => match names.as_slice() {
                // In insert mode, the row of a delete event is `before` and not `after`.
                [after, names @ ..] if after == "after" && self.mode.folds() => Some(names),
                _ => None,
            },
            FieldPath::Record(Path::Value(names)) => names
                .strip_prefix(self.section.rows.as_deref().unwrap_or_default())
                .filter(|names| !names.is_empty()),
            _ => None,
        }
    }

    fn source(&mut self, place: &FieldPath) -> ColumnSource {
        match (self.in_row(place), place) {
            (Some([field]), _) => ColumnSource::Field(self.slot_of(field)),
            (Some([field, rest @ ..]), _) => ColumnSource::Below(self.slot_of(field), rest.to_vec()),
            (Some([]), _) | (_, FieldPath::Row(_)) => ColumnSource::Row,
            (_, FieldPath::Index) => ColumnSource::Index,
            (_, FieldPath::Schema) => ColumnSource::SchemaName,
            (_, FieldPath::Record(Path::Value(names))) => ColumnSource::Value(names.clone()),
            (_, FieldPath::Record(Path::Key(names))) => ColumnSource::Key(names.clone()),
            (_, FieldPath::Record(Path::Header(name))) => ColumnSource::Header(name.clone()),
            (_, FieldPath::Record(Path::Topic)) => ColumnSource::Topic,
            (_, FieldPath::Record(Path::Partition)) => ColumnSource::Partition,
            (_, FieldPath::Record(Path::Offset)) => ColumnSource::Offset,
            (_, FieldPath::Record(Path::Timestamp)) => ColumnSource::Timestamp,
        }
    }

    /// Returns whether a key column comes from the row.
    pub(crate) fn has_key_in_row(&self) -> bool {
        self.key.iter().flat_map(|column| &self.sources[*column]).any(ColumnSource::is_in_row)
    }

    /// Returns whether any column has this source.
    pub(crate) fn has(&self, wanted: &ColumnSource) -> bool {
        self.sources.iter().flatten().any(|source| source.each().contains(wanted))
    }

    /// Returns whether a column stores the whole record value.
    pub(crate) fn stores_whole_value(&self) -> bool {
        self.has(&ColumnSource::Value(Vec::new()))
    }

    /// Returns whether a column stores the whole row as a document. A column for the whole record value does
    /// so if the value is the row, as in a flattened change event.
    pub(crate) fn stores_whole_row(&self, value_is_row: bool) -> bool {
        self.has(&ColumnSource::Row) || (value_is_row && self.stores_whole_value())
    }

    /// Returns whether a column takes a whole value as bytes, which need not be text.
    pub(crate) fn takes_bytes(&self, column: usize) -> bool {
        self.table.columns()[column].takes == AcceptedValueKind::Bytes
            || self.converters[column].conversion == Some(ValueConversion::BigEndian)
    }

    /// Returns whether the record value is only taken as bytes, so that it does not have to be parsed.
    pub(crate) fn stores_value_raw(&self) -> bool {
        let (section, whole) = (&self.section, ColumnSource::Value(Vec::new()));
        let needs_no_parsing = |(column, sources): (usize, &Option<ColumnSource>)| {
            let is_raw = |source: &ColumnSource| *source == whole && self.takes_bytes(column);
            sources
                .iter()
                .flat_map(ColumnSource::each)
                .all(|source| source.is_outside_value() || is_raw(source))
        };
        // A record must not be found bad because the type of a column is unknown.
        let is_table_unknown = self.is_stand_in() || self.obstacle().is_some();
        let is_whole =
            |path: &FieldPath| matches!(path, FieldPath::Record(Path::Value(names)) if names.is_empty());
        let may_be_raw = || {
            is_table_unknown && section.columns.values().flat_map(|column| &column.value.from).any(is_whole)
        };

        (self.has(&whole) || may_be_raw())
            && self.sources.iter().enumerate().all(needs_no_parsing)
            && !(section.is_debezium || section.tests_value())
            && !(section.creates_from_schema() || section.adds_columns)
            && section.rows.is_none()
            && section.unwraps_value != Some(true)
            && section.text.is_none()
            && self.delete_marker_slot.is_none()
            && !matches!(self.unknown, UnknownFieldPolicy::Column(_))
    }

    /// Returns whether the record key is only stored whole, in text columns. It can then be any text.
    pub(crate) fn stores_key_as_text(&self) -> bool {
        self.sources.iter().zip(self.table.columns()).all(|(sources, column)| {
            sources.iter().flat_map(ColumnSource::each).all(|source| match source {
                ColumnSource::Key(path) => path.is_empty() && column.takes == AcceptedValueKind::Text,
                source => !matches!(source, ColumnSource::KeyColumn { .. }),
            })
        })
    }

    /// Returns whether a column reads the whole record value as a binary integer.
    fn has_big_endian_value(&self) -> bool {
        self.sources.iter().zip(&self.converters).any(|(source, converter)| {
            converter.conversion == Some(ValueConversion::BigEndian)
                && source.iter().any(|source| source.each().contains(&ColumnSource::Value(Vec::new())))
        })
    }

    pub(crate) fn check_sources(&self) -> Result<(), String> {
        if self.has_big_endian_value() && !self.stores_value_raw() {
            return Err(
                "a value that is read with as = \"big-endian\" has no fields; set by_name = false, and \
                        remove every other column and option that reads the value"
                    .to_owned(),
            );
        }

        for index in &self.key {
            let name = &self.table.columns()[*index].name;
            let Some(source) = &self.sources[*index] else {
                return Err(match self.table.columns()[*index].takes {
                    AcceptedValueKind::Generated => format!(
                        "key column {name} is generated by the database, so no record can fill it. Set key to \
                         other columns that have a unique index"
                    ),
                    _ => format!("key column {name}: nothing is mapped to it"),
                });
            };
            if self.tombstones == TombstonePolicy::Delete
                && !source.is_outside_value()
                && !self.is_in_before(source)
            {
                return Err(self.tombstone_lacks_key(*index));
            }
            if self.section.null_rows == Some(NullRowsAction::Delete) && source.is_in_row() {
                return Err(format!(
                    "null_rows = \"delete\": key column {name} comes from a row, so a record without rows does not \
                     say what to delete; take the key from outside the rows, or set null_rows = \"keep\""
                ));
            }
            if self.replaces() && source.is_in_row() {
                return Err(format!(
                    "mode = \"replace\": key column {name} comes from a row; key may list only columns that \
                     all rows of a record share, such as the order id for order lines"
                ));
            }
        }
        if self.mode == Mode::Insert && self.section.by_name == Some(false) && self.section.columns.is_empty()
        {
            return Err("by_name = false and no columns: nothing would be written".to_owned());
        }
        Ok(())
    }
}
