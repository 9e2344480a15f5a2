//! Where the values of each column come from, found once from the keys of a section and the names of the columns.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::convert::Converter;
use super::flattened::DELETED;
use super::mapping::{Mapping, Tombstones, Unknown, column_of};
use super::matcher::Matcher;
use super::used::Used;
use crate::compat::capability::Class;
use crate::compat::column::{Column, Table, Takes};
use crate::compat::table_config::{KeyFrom, Mode};
use crate::config::naming::FieldNaming;
use crate::config::{ColumnOptions, FieldPath, Section, ValueConversion};
use crate::value::{Reading, Unit};
use oncesink_engine::path::Path;

/// Where a column's values come from.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Source {
    /// A field of the row.
    Field(usize),
    /// A place below one.
    Below(usize, Vec<String>),
    /// The whole row.
    Row,
    /// The row's place in its record.
    Index,
    /// A place in the value around the row; all of it without names.
    Value(Vec<String>),
    Schema,
    /// The key's field of this column's name, or the whole key when it is a scalar and no other column asks for it so.
    KeyColumn {
        alone: bool,
    },
    /// A place in the key; all of it without names.
    Key(Vec<String>),
    /// The key, in which nothing is recognised.
    KeyBytes,
    Header(String),
    Topic,
    Partition,
    Offset,
    Timestamp,
    Constant(String),
    /// Whether the record deletes, or when it does.
    Gone,
    /// The first of these that a record carries.
    First(Vec<Source>),
    /// All of these as one text, with this separator.
    Joined(Vec<Source>, String),
}

impl Source {
    /// Itself, or those that it chooses from.
    pub(crate) fn each(&self) -> &[Self] {
        match self {
            Self::First(sources) | Self::Joined(sources, _) => sources,
            one => std::slice::from_ref(one),
        }
    }

    /// Whether it differs between the rows of one value.
    pub(crate) fn is_of_row(&self) -> bool {
        self.each()
            .iter()
            .any(|source| matches!(source, Self::Field(_) | Self::Below(..) | Self::Row | Self::Index))
    }

    /// Whether a record without a value can have it.
    pub(crate) fn beside_the_value(&self) -> bool {
        let is_beside =
            |source: &Self| !source.is_of_row() && !matches!(source, Self::Value(_) | Self::Schema);
        match self {
            Self::Joined(parts, _) => parts.iter().all(is_beside),
            _ => self.each().iter().any(is_beside),
        }
    }
}

impl<T: Table> Mapping<T> {
    pub(crate) fn find_sources(&mut self, section: &Section) -> Result<(), String> {
        let table = Arc::clone(&self.table);
        let mut written: BTreeMap<usize, &ColumnOptions> = BTreeMap::new();
        for (name, keys) in &section.columns {
            let index = column_of(&*table, "columns", name).map_err(|error| keys.mistake(&error))?;
            self.read_as(index, &keys.value)
                .map_err(|error| keys.mistake(&format!("columns.{name}: {error}")))?;
            written.insert(index, &keys.value);
        }
        let gone = section
            .soft
            .as_ref()
            .map(|name| self.soft_column(&name.value).map_err(|error| name.mistake(&error)))
            .transpose()?;
        let from_key = section.config.key_from.unwrap_or(KeyFrom::Key) == KeyFrom::Key;
        let by_name = section.config.by_name != Some(false);
        let alone =
            self.key.iter().filter(|index| !written.get(index).is_some_and(|keys| keys.has_source())).count()
                == 1;
        let mut used: BTreeMap<usize, Used> = BTreeMap::new();
        let mut named_slots = Vec::new();
        let is_excluded =
            |column: &str| section.excluded.iter().any(|field| section.naming.matches(field, column));
        for (index, column) in table.columns().iter().enumerate() {
            let (named, is_key) = (written.get(&index), self.key.contains(&index));
            let source = match named {
                Some(ColumnOptions { constant: Some(raw), .. }) => Source::Constant(raw.clone()),
                Some(keys) if keys.has_source() => self.named(index, keys),
                _ if gone == Some(index) => Source::Gone,
                _ if self.unknown == Unknown::Column(index) => continue,
                _ if is_key && from_key => {
                    if by_name {
                        let slot = self.slot_of(&column.name);
                        self.twins.push((index, slot));
                    }
                    Source::KeyColumn { alone }
                }
                // The key that rows share stands beside them: there may be none.
                _ if is_key && self.replaces() => {
                    let slot = self.slot_of(&column.name);
                    self.twins.push((index, slot));
                    self.outer_keys.push(index);
                    Source::Value(vec![column.name.clone()])
                }
                None if !is_key && is_excluded(&column.name) => continue,
                // A field of its own name is known, whatever becomes of it. `key_from` is a word on the key columns, also where others are not found by name.
                _ if by_name || named.is_some() || is_key => {
                    // A parameter of an expression can read the same field as a column.
                    let slot =
                        self.slot_of(named.and_then(|keys| keys.field.as_ref()).unwrap_or(&column.name));
                    if (section.naming != FieldNaming::Exact || column.takes != Takes::Generated)
                        && !named_slots.contains(&slot)
                    {
                        named_slots.push(slot);
                    }
                    Source::Field(slot)
                }
                _ => continue,
            };
            for source in source.each() {
                match source {
                    Source::Field(slot) => used.entry(*slot).or_default().ask(&[]),
                    Source::Below(slot, path) => used.entry(*slot).or_default().ask(path),
                    Source::Value(path) if !path.is_empty() => self.outer.ask(path),
                    Source::Key(path) => self.key_used.ask(path),
                    Source::KeyColumn { .. } => self.key_used.ask(std::slice::from_ref(&column.name)),
                    _ => {}
                }
            }
            self.sources[index] = (column.takes != Takes::Generated).then_some(source);
        }
        // An excluded field gets a slot, so that it does not count as unknown.
        for field in &section.excluded {
            used.entry(self.slot_of(field)).or_default().ask(&[]);
        }
        // With exact names, the matcher only looks for columns that are left unfilled by mistake. A key column
        // is filled from elsewhere, and a generated column by the database.
        if section.naming != FieldNaming::Exact {
            named_slots.retain(|named| self.twins.iter().all(|(_, slot)| slot != named));
            named_slots.extend(self.twins.iter().map(|(_, slot)| *slot));
        }
        let is_marked_by_field =
            |column: usize| section.naming.matches(DELETED, &table.columns()[column].name);
        if !section.is_debezium && gone.is_some_and(is_marked_by_field) {
            self.deleted_field = Some(self.slot_of(DELETED));
        }
        self.matcher = Matcher::new(section.naming, &self.slots, &named_slots);
        if section.is_debezium {
            self.deleted_field = self.slot_for(DELETED);
        }
        for slot in self.twins.iter().map(|(_, slot)| slot).chain(&self.matcher.shared) {
            used.entry(*slot).or_default().ask(&[]);
        }
        self.parts_used = used.into_iter().filter(|(_, used)| *used != Used::All).collect();
        self.reads_key = self.key_used != Used::default();
        self.is_verbatim =
            !section.is_debezium && section.text.is_none() && self.converters.iter().all(Converter::is_idle);
        section.rows.iter().filter(|path| !path.is_empty()).for_each(|path| self.outer.ask(path));
        for place in section.when.places() {
            match place {
                FieldPath::Record(Path::Key(path)) if !path.is_empty() => self.key_used.ask(path),
                _ => {}
            }
        }
        if self.has(&Source::KeyBytes) {
            self.key_used.ask(&[]);
        }
        section.ignored_key_fields.iter().for_each(|path| self.key_used.ask(path));
        Ok(())
    }

    fn read_as(&mut self, index: usize, keys: &ColumnOptions) -> Result<(), String> {
        let (column, converter) = (&self.table.columns()[index], &mut self.converters[index]);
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
            || matches!(column.takes, Takes::Text | Takes::Json);
        let has_hours = matches!(converter.class, Class::Instant | Class::WallTime | Class::TimeOfDay);
        let is_bytes = |place: &FieldPath| {
            matches!(place, FieldPath::Record(Path::Header(_)))
                || *place == FieldPath::Record(Path::Key(Vec::new()))
        };
        match (keys.reading, keys.conversion) {
            _ if keys.has_source() && column.takes == Takes::Generated => {
                return Err("the column is computed by the database".to_owned());
            }
            (Some(Reading::Base64 | Reading::Hex | Reading::Utf8), _) if converter.detail.is_parsed => {}
            _ if keys.join.is_some() && (column.takes != Takes::Text || self.key.contains(&index)) => {
                return Err("join needs a text column that is not a key column".to_owned());
            }
            (Some(reading), _) if !column.takes.allows(reading) => return unsuited(reading.name()),
            (Some(reading @ Reading::Epoch(Unit::Days)), _) if has_hours => return unsuited(reading.name()),
            (_, Some(ValueConversion::Time)) if column.takes != Takes::Time => return unsuited("time"),
            (_, Some(ValueConversion::Date)) if converter.class != Class::Date => return unsuited("date"),
            (_, Some(ValueConversion::Unsigned)) if !takes_numbers => return unsuited("unsigned"),
            (_, Some(ValueConversion::Number)) if !takes_numbers => return unsuited("number"),
            (_, Some(ValueConversion::Decimal(scale))) if !takes_numbers => {
                return unsuited(&format!("decimal:{scale}"));
            }
            (_, Some(ValueConversion::BigEndian))
                if keys.from.is_empty() || !keys.from.iter().all(is_bytes) =>
            {
                return Err(
                    "as = \"big-endian\" reads the bytes of a key or a header; set from = \"key\" or \
                     \"header.<name>\""
                        .to_owned(),
                );
            }
            _ => {}
        }
        (converter.form.reading, converter.conversion) = (keys.reading, keys.conversion);
        self.optional.extend(keys.optional.then_some(index));
        Ok(())
    }

    fn soft_column(&self, name: &str) -> Result<usize, String> {
        let index = column_of(&*self.table, "delete", name)?;
        let (column, converter) = (&self.table.columns()[index], &self.converters[index]);
        let is_time = matches!(converter.class, Class::Instant | Class::WallTime) && !column.not_null;
        let is_free = !self.key.contains(&index)
            && !self.section.columns.contains_key(name)
            && column.takes != Takes::Generated;
        let is_flag = matches!(converter.class, Class::Boolean | Class::Text | Class::FoldedText);
        if is_free && converter.detail.element.is_none() && (is_time || is_flag) {
            return Ok(index);
        }
        Err(format!(
            "delete = \"soft:{name}\": column {}.{name} is {}; use a boolean, text or nullable timestamp \
             column that no field is mapped to",
            self.table.display(),
            column.type_name
        ))
    }

    /// The source of a column for which the file names places.
    fn named(&mut self, index: usize, keys: &ColumnOptions) -> Source {
        let may_lack = |place: &FieldPath| match place {
            FieldPath::Record(Path::Value(names) | Path::Key(names)) | FieldPath::Row(names) => {
                !names.is_empty()
            }
            place => matches!(place, FieldPath::Record(Path::Header(_))),
        };
        if keys.from.iter().all(may_lack) && !keys.optional {
            self.places.push((index, keys.from.clone()));
        }
        let takes_bytes = self.table.columns()[index].takes == Takes::Bytes;
        let mut source = |place: &FieldPath| match self.source(place) {
            Source::Key(path) if path.is_empty() && takes_bytes => Source::KeyBytes,
            Source::Key(_) if keys.conversion == Some(ValueConversion::BigEndian) => Source::KeyBytes,
            source => source,
        };
        match (keys.from.as_slice(), &keys.join) {
            ([place], _) => source(place),
            (places, Some(separator)) => {
                Source::Joined(places.iter().map(source).collect(), separator.clone())
            }
            (places, None) => Source::First(places.iter().map(source).collect()),
        }
    }

    /// The names of a place within the row, where it is there: without `rows` and `format` the value is the row.
    pub(crate) fn in_row<'p>(&self, place: &'p FieldPath) -> Option<&'p [String]> {
        match place {
            FieldPath::Row(names) => Some(names),
            FieldPath::Record(Path::Value(names)) if self.section.is_debezium => match names.as_slice() {
                // In a history the row of a delete is not that of `after`.
                [after, names @ ..] if after == "after" && self.mode.folds() => Some(names),
                _ => None,
            },
            FieldPath::Record(Path::Value(names)) => names
                .strip_prefix(self.section.rows.as_deref().unwrap_or_default())
                .filter(|names| !names.is_empty()),
            _ => None,
        }
    }

    fn source(&mut self, place: &FieldPath) -> Source {
        match (self.in_row(place), place) {
            (Some([field]), _) => Source::Field(self.slot_of(field)),
            (Some([field, rest @ ..]), _) => Source::Below(self.slot_of(field), rest.to_vec()),
            (Some([]), _) | (_, FieldPath::Row(_)) => Source::Row,
            (_, FieldPath::Index) => Source::Index,
            (_, FieldPath::Schema) => Source::Schema,
            (_, FieldPath::Record(Path::Value(names))) => Source::Value(names.clone()),
            (_, FieldPath::Record(Path::Key(names))) => Source::Key(names.clone()),
            (_, FieldPath::Record(Path::Header(name))) => Source::Header(name.clone()),
            (_, FieldPath::Record(Path::Topic)) => Source::Topic,
            (_, FieldPath::Record(Path::Partition)) => Source::Partition,
            (_, FieldPath::Record(Path::Offset)) => Source::Offset,
            (_, FieldPath::Record(Path::Timestamp)) => Source::Timestamp,
        }
    }

    /// Whether some column has this source.
    pub(crate) fn has(&self, wanted: &Source) -> bool {
        self.sources.iter().flatten().any(|source| source.each().contains(wanted))
    }

    /// Returns whether the record value is only stored as bytes, so that it does not have to be parsed.
    pub(crate) fn stores_value_raw(&self) -> bool {
        let (section, whole) = (&self.section, Source::Value(Vec::new()));
        let needs_no_parsing = |(sources, column): (&Option<Source>, &Column)| {
            let is_raw = |source: &Source| *source == whole && column.takes == Takes::Bytes;
            sources.iter().flat_map(Source::each).all(|source| source.beside_the_value() || is_raw(source))
        };
        self.has(&whole)
            && self.sources.iter().zip(self.table.columns()).all(needs_no_parsing)
            && !(section.is_debezium || section.manages() || section.when.reads_value())
            && section.rows.is_none()
            && section.text.is_none()
            && self.deleted_field.is_none()
            && !matches!(self.unknown, Unknown::Column(_))
    }

    /// Returns whether the record key is only stored whole, in text columns. It can then be any text.
    pub(crate) fn stores_key_as_text(&self) -> bool {
        self.sources.iter().zip(self.table.columns()).all(|(sources, column)| {
            sources.iter().flat_map(Source::each).all(|source| match source {
                Source::Key(path) => path.is_empty() && column.takes == Takes::Text,
                source => !matches!(source, Source::KeyColumn { .. }),
            })
        })
    }

    pub(crate) fn check_sources(&self) -> Result<(), String> {
        for index in &self.key {
            let name = &self.table.columns()[*index].name;
            let Some(source) = &self.sources[*index] else {
                return Err(format!("key column {name}: nothing is mapped to it"));
            };
            if self.tombstones == Tombstones::Delete
                && !source.beside_the_value()
                && !self.is_in_before(source)
            {
                let at_source = if self.section.is_debezium {
                    ". To add columns to the record key, set message.key.columns in the source connector. To \
                     tell shards apart, map the column to \"topic\""
                } else {
                    ", or delete = \"none\" if the records have no key"
                };
                return Err(format!(
                    "delete = \"tombstone\": key column {name} comes from the value, which a tombstone does \
                     not have; set key_from = \"key\", or columns.{name} = \"key...\"{at_source}"
                ));
            }
            if self.replaces() && source.is_of_row() {
                return Err(format!(
                    "mode = \"replace\": key column {name} comes from a row; key may list only columns that \
                     all rows of a record share, such as the order id for order lines"
                ));
            }
        }
        if self.mode == Mode::Insert
            && self.section.config.by_name == Some(false)
            && self.section.columns.is_empty()
        {
            return Err("by_name = false and no columns: nothing would be written".to_owned());
        }
        Ok(())
    }
}
