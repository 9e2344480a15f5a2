//! Determines the columns that a table mapping needs: one for each field of its rows, and those in its
//! options.
//!
//! Invariant: a column's type comes from a schema or from the configuration. Values are examined only for a
//! statement that the user reviews before running it.

use std::collections::{HashMap, HashSet};

use crate::config::exclusions::Root;
use oncesink_engine::internal::names;

use super::sql::{NewColumn, TableLayout};
use crate::config::TableMappingSection;
use crate::config::naming::FieldNaming;
use crate::config::{ColumnOptions, FieldPath, KeyFrom, WriteMode};
use crate::convert::options::ValueConversion;
use crate::decode::debezium::DELETED;
use crate::decode::document::JsonNode;
use crate::decode::json;
use crate::dialect::mode::Mode;
use crate::dialect::types::ColumnType;
use crate::map::flatten::RowFlattener;
use crate::map::key_fields::SOURCE_TABLE;
use crate::map::projection::Projection;
use crate::table::column::Column;
use crate::value::{EpochUnit, ValueInterpretation};
use oncesink_engine::internal::path::Path;

/// The highest column limit of any database. Without a limit, a small schema whose types contain each other
/// could be flattened into millions of columns.
const COLUMNS_MAX: usize = 2000;
/// The maximum length in bytes of a field name for which a column is created. No real name is this long.
const NAME_MAX: usize = 1000;

/// Returns whether the fields of a sampled object should get columns. The depth of a top-level field is 1. In a
/// deep or wide object, the names are probably data.
pub(crate) fn is_worth_flattening(depth: usize, fields: usize) -> bool {
    depth < 3 && (1..=20).contains(&fields)
}

/// Chooses the type for sampled values. The flag says that they are a column's values in change events.
pub(super) type TypeInference<'s> = &'s dyn Fn(&[JsonNode<'_>], bool) -> TypeAndIsArray;

/// A column type, and whether the column is an array of that type.
type TypeAndIsArray = (ColumnType, bool);

/// The rows, values and keys that a table mapping received, from which its columns are derived.
pub(super) struct ColumnTypeEvidence<'s> {
    pub(super) section: &'s TableMappingSection,
    pub(super) rows: Vec<JsonNode<'s>>,
    pub(super) values: Vec<JsonNode<'s>>,
    pub(super) keys: Vec<JsonNode<'s>>,
    /// The fields of a row that go to a column with another name, or to another table.
    pub(super) elsewhere: Projection,
    /// Knows the objects that are already flattened into an existing table.
    pub(super) flattener: Option<&'s RowFlattener>,
    pub(super) by_value: Option<TypeInference<'s>>,
    /// Whether a field gets no column if it has no schema and is null in all rows.
    pub(super) omits_null_fields: bool,
}

impl<'s> ColumnTypeEvidence<'s> {
    /// Returns the columns and key of a new table. The error is a message for the user.
    pub(super) fn table(&self) -> Result<TableLayout, String> {
        let mut section = self.section.clone();
        section.rename_columns(|name| self.section.naming.column_name(name))?;
        let (key, own) = (self.key()?, self.field_columns(&|_| false)?);
        let by_name = own.iter().filter(|_| section.by_name != Some(false)).map(|column| &column.name);
        let soft = section.soft.as_ref().map(|name| &name.value);
        let rest = section.column_for_unknown_fields();
        let configured = section.required_entries().filter(|name| rest != Some(*name));

        let mut layout = TableLayout {
            columns: Vec::new(),
            key: key.len(),
            is_shared: section.write_mode == WriteMode::Replace,
        };
        let mut placed = HashSet::new();
        for name in key.iter().chain(by_name).chain(configured).chain(soft).chain(rest) {
            if !placed.insert(name) {
                continue;
            }

            let field =
                own.iter().find(|column| column.name == *name).map(|column| (column.of, column.is_array));
            let field = field.or_else(|| self.type_by_name(name, &key));
            let typed = match section.columns.get(name) {
                // This mapping replaces Debezium's flattening transform, which writes the `__deleted` flag as
                // a string.
                _ if soft == Some(name) && name == DELETED && section.events.writes_deletes() => {
                    Some((ColumnType::Text, false))
                }
                _ if soft == Some(name) => Some((ColumnType::Boolean, false)),
                _ if rest == Some(name) && !section.stores_json_text(name) => Some((ColumnType::Json, false)),
                Some(keys) => self.configured_type(&keys.value, field),
                None => field,
            };
            let (of, is_array) = typed.ok_or_else(|| {
                let source = if self.by_value.is_some() { "sampled record" } else { "schema" };
                format!(
                    "no {source} gives the type of column {}; map it to a field that the records have, set \
                     columns.<column> = \"key\" for a plain text key, or create the table yourself",
                    names::field(name)
                )
            })?;
            layout.columns.push(NewColumn::new(name.clone(), of, is_array));
        }

        if layout.columns.is_empty() {
            return Err(
                "its rows have no fields; map them to a column, such as columns.item = \"row\"".to_owned()
            );
        }
        Ok(layout)
    }

    /// Returns a column for each field of the rows that is not mapped elsewhere and for which `there` returns
    /// false.
    pub(super) fn field_columns(&self, there: &dyn Fn(&str) -> bool) -> Result<Vec<NewColumn>, String> {
        let top = self.fields(&self.rows);
        let is_change = ["before", "after", "op"]
            .iter()
            .all(|wanted| top.iter().any(|(name, _)| name == wanted) && !there(wanted));
        if is_change && !self.section.is_debezium && self.section.by_name != Some(false) {
            return Err("this is a Debezium change event; set format = \"debezium\"".to_owned());
        }

        let top_names = Vec::from_iter(top.iter().map(|(name, _)| name.clone()));
        let mut waiting: Vec<_> = top
            .into_iter()
            .rev()
            .map(|(name, nodes)| (below(Some(&self.elsewhere), &name), name, nodes, 1))
            .collect();
        let mut columns = Vec::new();
        for _ in 0..=COLUMNS_MAX {
            let Some((used, name, nodes, depth)) = waiting.pop() else { return Ok(columns) };
            let is_excluded = self.section.excluded.at(Root::Row, &[name.as_str().into()]).is_excluded;
            if !is_name(&name) || is_excluded || there(&name) || self.covers(used, &nodes) {
                continue;
            }

            // A column for the whole union would end its flattening, and leave those of its fields empty.
            let is_flattened_union = self.is_flattened_union(&name, &nodes, &top_names);
            let inner = if is_flattened_union {
                self.fields(&Vec::from_iter(nodes.iter().map(|node| JsonNode { schema: None, ..*node })))
            } else {
                self.fields(&nodes)
            };

            let naming = self.section.naming;
            let column_name = naming.column_name(&name);
            let is_its_column = |column: &String| naming.column_name(column) == column_name;
            let is_open = self.flattener.is_some_and(|flattener| flattener.opens(&name));
            let may_open = nodes.iter().all(|node| node.schema.is_some())
                || (nodes.iter().all(|node| node.raw == "null" || node.raw.starts_with('{'))
                    && (is_open || is_worth_flattening(depth, inner.len())));
            match self
                .section
                .flatten
                .as_ref()
                .filter(|_| may_open && !inner.is_empty() && !self.section.columns.keys().any(is_its_column))
            {
                Some(joint) => waiting.extend(inner.into_iter().rev().map(|(inner, nodes)| {
                    (below(used, &inner), format!("{name}{joint}{inner}"), nodes, depth + 1)
                })),
                None if is_flattened_union => {}
                None if self.omits_null_fields
                    && nodes.iter().all(|node| node.raw == "null" && node.schema.is_none()) => {}
                // Two fields with the same flattened name get one column, and their record is rejected when
                // it is written.
                None if columns.iter().any(|column: &NewColumn| column.name == column_name) => {}
                None => columns.extend(
                    self.typed(&nodes, true).map(|(of, is_array)| NewColumn::new(column_name, of, is_array)),
                ),
            }
        }
        Err(format!("its rows have more than {COLUMNS_MAX} fields"))
    }

    /// Returns whether a field is a union, whose schema declares no fields, and the table has a column below
    /// its name that none of the `top_names` fills.
    fn is_flattened_union(&self, name: &str, nodes: &[JsonNode<'s>], top_names: &[String]) -> bool {
        let is_union = nodes.iter().any(|node| node.schema.is_some_and(|schema| schema.hides_type_names));
        let is_nested =
            |joined: String| !top_names.iter().any(|top| self.section.naming.matches(top, &joined));
        is_union && self.flattener.is_some_and(|flattener| flattener.names_below(name).any(is_nested))
    }

    /// Returns the columns to add to an existing table. `is_taken` returns whether another mapping uses a
    /// field.
    pub(super) fn added(
        &self,
        existing: &[Column],
        is_taken: &dyn Fn(&str) -> bool,
    ) -> Result<Vec<NewColumn>, String> {
        let has_column =
            |field: &str| existing.iter().any(|column| self.section.naming.matches(field, &column.name));
        let added = self.field_columns(&|field| is_taken(field) || has_column(field))?;
        for new in &added {
            let is_similar = |column: &&Column| FieldNaming::IgnoreCase.matches(&new.name, &column.name);
            for Column { name, .. } in existing.iter().filter(is_similar) {
                let is_mapped = self.section.columns.get(name).is_some_and(|keys| keys.value.has_source());
                if !is_mapped && !self.field_columns(is_taken)?.iter().any(|field| field.name == *name) {
                    return Err(format!(
                        "field {} differs only by case from column {name:?}, which no field fills; set names = \
                         \"ignore-case\", or map the field to a column in columns",
                        names::field(&new.name)
                    ));
                }
            }
        }
        Ok(added)
    }

    /// Returns whether the field paths in `used` cover every field of these values.
    fn covers(&self, used: Option<&Projection>, nodes: &[JsonNode<'s>]) -> bool {
        let Some(Projection::Below(_)) = used else { return used.is_some() };
        let fields = self.fields(nodes);
        !fields.is_empty() && fields.iter().all(|(name, nodes)| self.covers(below(used, name), nodes))
    }

    fn key(&self) -> Result<Vec<String>, String> {
        let section = &self.section;
        if section.mode == Mode::Insert || !section.key.is_empty() {
            return Ok(section.key.iter().map(|name| section.naming.column_name(name)).collect());
        }

        let fields = self.fields(&self.keys).into_iter();
        if section.key_from == Some(KeyFrom::Value) {
            let has_shards =
                fields.clone().any(|(name, _)| name == SOURCE_TABLE && self.key_column(&name).is_some());
            let example = match has_shards {
                true => format!(
                    "key = [\"shard\", \"id\"] with columns.shard = \"key.{SOURCE_TABLE}\" and \
                     ignore_key_fields = [\"id\"], which keeps the equal IDs of several source tables apart"
                ),
                false => "key = [\"id\"]".to_owned(),
            };
            return Err(format!(
                "with key_from = \"value\", the record's key need not identify a row; list the key columns, for \
                 instance {example}"
            ));
        }

        let key = Vec::from_iter(fields.filter_map(|(name, _)| self.key_column(&name)).take(COLUMNS_MAX));
        if key.is_empty() {
            return Err(
                "the record's key has no schema with fields; list the key columns, for instance key = \
                 [\"id\"]"
                    .to_owned(),
            );
        }
        Ok(key)
    }

    /// Returns the column for a field of the record key, unless that field does not identify a row.
    fn key_column(&self, field: &str) -> Option<String> {
        let section = self.section;
        let is_for_shards = |options: &ColumnOptions| {
            field == SOURCE_TABLE
                && !section.lists_ignored_key_field(field)
                && matches!(&options.from[..], [FieldPath::Record(Path::Key(path))] if *path == [field])
        };

        match section.columns.iter().find(|(_, options)| is_for_shards(&options.value)) {
            Some((column, _)) => Some(section.naming.column_name(column)),
            None => (is_name(field) && !section.ignores_key_field(field))
                .then(|| section.naming.column_name(field)),
        }
    }

    /// Returns the type of a column that has no field path in the configuration.
    fn type_by_name(&self, name: &String, key: &[String]) -> Option<TypeAndIsArray> {
        let at = |roots: &[JsonNode<'s>], is_of_source| {
            let mut fields = self.fields(roots).into_iter().map(|(field, _)| field);
            self.at(roots, std::slice::from_ref(name), is_of_source).or_else(|| {
                self.at(
                    roots,
                    &[fields.find(|field| self.section.naming.matches(field, name))?],
                    is_of_source,
                )
            })
        };
        let of_row = at(&self.rows, true);
        if !key.contains(name) {
            return of_row;
        }
        let bare = || self.typed(&self.keys, true).filter(|(of, _)| *of != ColumnType::Json);
        of_row.or_else(|| at(&self.keys, true)).or_else(|| at(&self.values, false)).or_else(bare)
    }

    /// Returns the type of a column that is listed in `columns`. `field` is the type of the field with the
    /// same name.
    fn configured_type(&self, keys: &ColumnOptions, field: Option<TypeAndIsArray>) -> Option<TypeAndIsArray> {
        let found = match &keys.constant {
            Some(raw) => Some((constant_type(raw), false)),
            None if keys.from.is_empty() => field,
            None if keys.join.is_some() => Some((ColumnType::Text, false)),
            None => keys.from.iter().find_map(|place| self.type_at_path(place)),
        };
        if let Some(transform) = &keys.timestamp_converter {
            return found.map(|_| (transform.column_type(), false));
        }

        let of = match (keys.reading, keys.conversion, found.map(|(of, _)| of)) {
            (_, None, _) if keys.time_format.is_some() => match keys.time_format.as_ref()? {
                format if !format.has_time() => ColumnType::Date,
                format if !format.has_date() && format.has_offset() => ColumnType::TimeWithOffset,
                format if !format.has_date() => ColumnType::Time,
                format if format.has_offset() => ColumnType::Instant,
                _ => ColumnType::LocalTimestamp,
            },
            (_, Some(ValueConversion::TimeArray), _) => return Some((ColumnType::LocalTimestamp, false)),
            (Some(ValueInterpretation::JsonText), ..) => return Some((ColumnType::JsonText, false)),
            (Some(ValueInterpretation::Epoch(EpochUnit::Days)), ..) | (_, Some(ValueConversion::Date), _) => {
                ColumnType::Date
            }
            (
                Some(ValueInterpretation::Epoch(_)),
                _,
                Some(of @ (ColumnType::Time | ColumnType::LocalTimestamp)),
            ) => of,
            (Some(ValueInterpretation::Epoch(_)), ..) | (_, Some(ValueConversion::Time), _) => {
                ColumnType::Instant
            }
            (
                Some(ValueInterpretation::Base64 | ValueInterpretation::Hex | ValueInterpretation::Utf8),
                ..,
            ) => ColumnType::Bytes,
            (_, Some(ValueConversion::Binary { .. }), _) => ColumnType::Bytes,
            (_, Some(ValueConversion::Enum | ValueConversion::Text), _) => ColumnType::Text,
            (_, Some(ValueConversion::Set), _) => return Some((ColumnType::Text, false)),
            (_, Some(ValueConversion::BigEndian), _) => ColumnType::Integer,
            (_, Some(ValueConversion::Decimal(scale)), _) => ColumnType::Scaled(None, scale),
            (_, Some(ValueConversion::Json), _) => ColumnType::Json,
            (_, Some(ValueConversion::Unsigned), _) => ColumnType::Uint64,
            (_, Some(ValueConversion::Number), _) => ColumnType::AnyDecimal,
            // A sum needs a wider type than its amounts.
            (.., Some(ColumnType::Int16 | ColumnType::Int32 | ColumnType::Uint32)) if keys.add => {
                ColumnType::Integer
            }
            (.., Some(ColumnType::Scaled(_, scale))) if keys.add => ColumnType::Scaled(None, scale),
            (.., of) => of?,
        };

        Some((of, found.is_some_and(|(_, is_array)| is_array)))
    }

    fn type_at_path(&self, place: &FieldPath) -> Option<TypeAndIsArray> {
        let of = match place {
            FieldPath::Row(path) => return self.at(&self.rows, path, true),
            FieldPath::Record(Path::Value(path)) => {
                let in_row = self.section.rows.as_ref().and_then(|rows| path.strip_prefix(&rows[..]));
                let is_of_source =
                    path.first().is_some_and(|name| name != "source" && !name.starts_with("__"));
                return self
                    .at(&self.values, path, is_of_source)
                    .or_else(|| self.at(&self.rows, in_row?, true));
            }
            FieldPath::Record(Path::Key(path))
                if !path.is_empty() || self.keys.iter().any(|key| key.schema.is_some()) =>
            {
                return self.at(&self.keys, path, true);
            }
            FieldPath::Schema | FieldPath::Record(Path::Key(_) | Path::Header(_) | Path::Topic) => {
                ColumnType::Text
            }
            FieldPath::Index | FieldPath::Record(Path::Partition) => ColumnType::Int32,
            FieldPath::Record(Path::Offset) => ColumnType::Integer,
            FieldPath::Record(Path::Timestamp) => ColumnType::Instant,
        };
        Some((of, false))
    }

    fn at(&self, roots: &[JsonNode<'s>], path: &[String], is_of_source: bool) -> Option<TypeAndIsArray> {
        let below = |root: &JsonNode<'s>| match root.schema {
            Some(top) => {
                let schema = path.iter().try_fold(top, |schema, name| schema.child(name))?;
                let raw = self.by_value.and_then(|_| json::below(root.raw, path)).unwrap_or("null");
                Some(JsonNode { raw, schema: Some(schema) })
            }
            None => root.below(path),
        };
        self.typed(&roots.iter().filter_map(below).collect::<Vec<_>>(), is_of_source)
    }

    /// Returns the column type for these values. `is_of_source` says that, in a change event, they come from
    /// a column of the source table and not from the event's metadata.
    fn typed(&self, nodes: &[JsonNode<'s>], is_of_source: bool) -> Option<TypeAndIsArray> {
        let is_debezium = self.section.is_debezium && is_of_source;
        match self.by_value {
            Some(by_value) => (!nodes.is_empty()).then(|| by_value(nodes, is_debezium)),
            None => {
                Some(ColumnType::for_column(nodes.iter().rev().find_map(|node| node.schema)?, is_debezium))
            }
        }
    }

    /// Returns the fields of some objects in order of first appearance. It includes every field of their
    /// schemas, even those without a value.
    fn fields(&self, objects: &[JsonNode<'s>]) -> Vec<(String, Vec<JsonNode<'s>>)> {
        let (mut fields, mut places) = (Vec::<(String, Vec<JsonNode<'s>>)>::new(), HashMap::new());
        let mut add = |name: &str, raw, schema| {
            let at = *places.entry(name.to_owned()).or_insert(fields.len());
            if at == fields.len() {
                fields.push((name.to_owned(), Vec::new()));
            }
            fields[at].1.push(JsonNode { raw, schema });
        };

        for object in objects {
            if let Some(schema) = object.schema {
                let members = self.by_value.and_then(|_| json::fields(object.raw).ok());
                let members: HashMap<_, _> = members.into_iter().flatten().collect();
                for (name, of) in schema.fields().unwrap_or_default() {
                    add(name, members.get(name.as_str()).copied().unwrap_or("null"), Some(&**of));
                }
            } else if self.by_value.is_some() {
                json::fields(object.raw)
                    .unwrap_or_default()
                    .into_iter()
                    .for_each(|(name, raw)| add(&name, raw, None));
            }
        }
        fields
    }
}

/// Returns whether a column can be created for a field name. Any other field stays unknown and makes its
/// record bad, because the statement could not be shown in a message.
fn is_name(name: &str) -> bool {
    (1..=NAME_MAX).contains(&name.len()) && !name.contains(char::is_control)
}

fn below<'u>(used: Option<&'u Projection>, field: &str) -> Option<&'u Projection> {
    match used? {
        Projection::All => used,
        Projection::Below(fields) => fields.get(field),
    }
}

fn constant_type(raw: &str) -> ColumnType {
    match raw.as_bytes().first() {
        Some(b'"') => ColumnType::Text,
        Some(b't' | b'f') => ColumnType::Boolean,
        Some(b'{' | b'[') => ColumnType::Json,
        _ if raw.parse::<i64>().is_ok() => ColumnType::Integer,
        _ => ColumnType::AnyDecimal,
    }
}
