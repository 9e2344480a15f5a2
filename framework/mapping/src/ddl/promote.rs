//! Generates the SQL that moves a field from the column for unknown fields into a column of its own.
//!
//! Invariants: the column accepts every stored value, and gets what the sink would have written. A value is
//! removed only from a row whose column is filled, so nothing is lost if an earlier statement fails.

use std::sync::Arc;

use oncesink_engine::command_hints;

use super::limits;
use super::sql::{NewColumn, TableLayout};
use crate::convert::{ColumnConverter, ConversionContext};
use crate::decode::arena::RecordArena;
use crate::decode::document::JsonNode;
use crate::decode::json;
use crate::dialect::SqlDialect;
use crate::dialect::capability::Class;
use crate::dialect::json::{FieldShape, JsonForms, StoredField, is_addressable};
use crate::dialect::types::ColumnType;
use crate::map::collected::CollectingColumn;
use crate::map::mapping::Mapping;
use crate::table::column::{AcceptedValueKind, Table};
use crate::value::{ColumnReadOptions, Decimal};

/// The shapes in the order of preference, each with the type of a new column.
const SHAPES: [(FieldShape, ColumnType); 8] = [
    (FieldShape::Integer, ColumnType::Integer),
    (FieldShape::Number, ColumnType::WideDecimal),
    (FieldShape::Boolean, ColumnType::Boolean),
    (FieldShape::Date, ColumnType::Date),
    (FieldShape::LocalTimestamp, ColumnType::LocalTimestamp),
    (FieldShape::Instant, ColumnType::Instant),
    (FieldShape::Text, ColumnType::Text),
    (FieldShape::Json, ColumnType::Json),
];

/// The move of one field, with what its values so far allow.
pub(super) struct Promotion {
    table: Arc<dyn Table>,
    dialect: &'static SqlDialect,
    forms: &'static JsonForms,
    /// The index of the column for unknown fields.
    source: usize,
    path: Vec<String>,
    /// The name of the field's own column, or why it cannot have one.
    target: Result<String, String>,
    target_exists: bool,
    candidates: Vec<Candidate>,
    is_found: bool,
    /// Whether some row has a value in both columns.
    has_conflict: bool,
}

/// A column that could take the field, and the way in which SQL would convert the values for it.
struct Candidate {
    shape: FieldShape,
    new_type: ColumnType,
    table: Arc<dyn Table>,
    column: usize,
    converter: ColumnConverter,
}

impl Promotion {
    /// Returns `None` if the database has no SQL for JSON.
    pub(super) fn new(mapping: &Mapping, collecting: &CollectingColumn, path: Vec<String>) -> Option<Self> {
        let factory = mapping.table_factory?;
        let dialect = factory.dialect;
        let existing = collecting.column_for(&path);

        let candidate = |(shape, new_type): (FieldShape, ColumnType)| match existing {
            Some(column) => Candidate {
                shape,
                new_type,
                table: Arc::clone(&mapping.table),
                column,
                converter: mapping.converters[column].clone(),
            },
            None => {
                let table = factory.table_with_column(&new_type.name(dialect));
                let form = ColumnReadOptions {
                    reading: None,
                    zone: mapping.converters[collecting.index].form.zone.clone(),
                };
                let converter = ColumnConverter::new(&*table, 0, form, None);
                Candidate { shape, new_type, table: Arc::from(table), column: 0, converter }
            }
        };
        Some(Self {
            table: Arc::clone(mapping.real_table()),
            dialect,
            forms: dialect.json.as_ref()?,
            source: collecting.index,
            target: match existing {
                Some(column) => Ok(mapping.table.columns()[column].name.clone()),
                None => new_column_name(mapping, collecting, &path),
            },
            target_exists: existing.is_some(),
            candidates: SHAPES
                .into_iter()
                .map(candidate)
                .filter(|one| one.is_reproducible(dialect))
                .collect(),
            path,
            is_found: false,
            has_conflict: false,
        })
    }

    /// Returns whether this is the promotion of `field`, and has seen a value for it.
    pub(super) fn has_found(&self, field: &str) -> bool {
        self.is_found && self.path.join(".") == field
    }

    pub(super) fn has_same_path(&self, other: &Self) -> bool {
        self.path == other.path
    }

    /// Returns whether the values so far can be moved in this shape.
    pub(super) fn suits(&self, shape: FieldShape) -> bool {
        self.candidates.iter().any(|one| one.shape == shape)
    }

    /// Returns the statement that adds the column for each of the suitable shapes, or `None` if it exists.
    pub(super) fn additions(&self, is_suitable: &dyn Fn(FieldShape) -> bool) -> Option<Vec<String>> {
        let suitable = self.candidates.iter().filter(|one| is_suitable(one.shape));
        let statements =
            suitable.filter_map(|one| self.addition(self.target.as_ref().ok()?, one.new_type).ok());
        (!self.target_exists).then(|| statements.collect())
    }

    /// Returns the expression for what a row has in the field's own column.
    pub(super) fn present_value(&self) -> String {
        match &self.target {
            Ok(name) if self.target_exists => self.table.quoted(name),
            _ => "NULL".to_owned(),
        }
    }

    /// Takes the unknown fields of a stored row.
    pub(super) fn add_stored(&mut self, document: &str, is_target_filled: bool) {
        if !self.add_value(document) {
            return;
        }
        self.has_conflict |= is_target_filled;

        // MariaDB and older versions of SQLite do not find a name that is stored with escapes.
        if !self.path.iter().all(|name| document.contains(&json::string(name))) {
            self.candidates.clear();
        }
    }

    /// Keeps the candidates that suit the field in a document. Returns whether it has a value there.
    fn add_value(&mut self, document: &str) -> bool {
        let Some(raw) = json::below(document, &self.path).filter(|raw| *raw != "null") else { return false };
        self.is_found = true;
        self.candidates.retain(|one| {
            has_shape(raw, one.shape, self.dialect) && one.accepts(JsonNode { raw, schema: None })
        });
        true
    }

    /// Takes the unknown fields of a record, and its whole row, whose schema can rule out further types.
    pub(super) fn add_record(&mut self, document: &str, row: JsonNode<'_>) {
        self.add_value(document);
        if let Some(node) = row.below(&self.path) {
            self.candidates.retain(|one| one.accepts(node));
        }
    }

    /// Returns the statements, or the reason why there are none and what to do instead. They use a preferred
    /// shape if one suits the values.
    pub(super) fn sql(&self, is_preferred: &dyn Fn(FieldShape) -> bool) -> Result<String, String> {
        let name = self.target.clone()?;
        let repair = format!("fill it from Kafka with {}", command_hints::command("verify --repair"));
        if self.has_conflict {
            return Err(format!(
                "some rows also have a value in column {name}, and only their records tell which is right; {repair}"
            ));
        }
        let Some(chosen) =
            self.chosen(is_preferred).filter(|_| self.path.iter().all(|name| is_addressable(name)))
        else {
            return Err(format!(
                "SQL cannot move all its values exactly; make sure that it has a column that accepts them, and {repair}"
            ));
        };

        let addition =
            if self.target_exists { String::new() } else { self.addition(&name, chosen.new_type)? };
        Ok(addition + &self.updates(&self.table.quoted(&name), chosen))
    }

    /// Returns the name and the type of the column that [`Self::sql`] adds, unless it exists.
    pub(super) fn new_column(
        &self,
        is_preferred: &dyn Fn(FieldShape) -> bool,
    ) -> Option<(String, ColumnType)> {
        let name = self.target.as_ref().ok().filter(|_| !self.target_exists)?;
        Some((name.clone(), self.chosen(is_preferred)?.new_type))
    }

    fn chosen(&self, is_preferred: &dyn Fn(FieldShape) -> bool) -> Option<&Candidate> {
        self.candidates.iter().find(|one| is_preferred(one.shape)).or(self.candidates.first())
    }

    fn addition(&self, name: &str, of: ColumnType) -> Result<String, String> {
        let columns = vec![NewColumn::new(name.to_owned(), of, false)];
        let layout = TableLayout { columns, ..TableLayout::default() };
        let existing = Vec::from_iter(self.table.columns().iter().map(|column| column.name.as_str()));
        limits::refusal(&layout, None, &existing, self.dialect)
            .map_or_else(|| Ok(layout.add(&self.table.sql(), self.dialect)), Err)
    }

    fn updates(&self, target: &str, chosen: &Candidate) -> String {
        let source = &self.table.columns()[self.source];
        let (table, column) = (self.table.sql(), self.table.quoted(&source.name));
        let field_at = |depth: usize| StoredField {
            column: &column,
            is_text: source.takes == AcceptedValueKind::Text,
            path: &self.path[..depth],
        };
        let removal = |field: &StoredField<'_>, condition: String| {
            let rest = (self.forms.without)(field);
            let rest = if source.not_null { rest } else { format!("NULLIF({rest}, '{{}}')") };
            format!("UPDATE {table} SET {column} = {rest}\n    WHERE {condition};\n")
        };

        let field = field_at(self.path.len());
        let json = (self.forms.json)(&field);
        let value =
            (self.forms.value)(&field, chosen.shape, &chosen.table.columns()[chosen.column].type_name);
        let mut sql = format!(
            "UPDATE {table} SET {target} = {value}\n    WHERE {target} IS NULL AND {json} <> 'null';\n"
        );
        sql += &removal(&field, format!("{json} = 'null' OR ({json} IS NOT NULL AND {target} IS NOT NULL)"));

        // The sink does not collect an object of which nothing is left.
        for parent in (1..self.path.len()).rev().map(field_at) {
            sql += &removal(&parent, format!("{} IN ('{{}}', 'null')", (self.forms.json)(&parent)));
        }
        sql
    }
}

/// Returns the name of a new column that the mapping would fill with a field, without a change to its options.
fn new_column_name(
    mapping: &Mapping,
    collecting: &CollectingColumn,
    path: &[String],
) -> Result<String, String> {
    let section = &mapping.section;
    let is_outside_row = section.rows.is_some() && path[0].starts_with("value.");
    let is_free = |field: &String| {
        !mapping.flattens(field)
            && mapping.slot_for(field).is_none()
            && mapping.table.columns().iter().all(|column| !section.naming.matches(field, &column.name))
    };

    let is_matched_by_name = section.by_name != Some(false) && !is_outside_row;
    let field = collecting.joined_name(path);
    if let Some(field) = field.clone().filter(|field| is_matched_by_name && is_free(field)) {
        return Ok(section.naming.column_name(&field));
    }

    // An entry of `columns` would have to fit every table of a pattern.
    let remedy = match section.table_pattern() {
        None => "add a column, map the field to it in columns",
        Some(_) if is_matched_by_name && field.is_none() => {
            "set flatten = \"_\", with which every nested field fills the column that has its joined name"
        }
        Some(_) => "give its table a mapping of its own, add a column, map the field to it in columns",
    };
    Err(format!("it cannot be matched to a new column by its name; {remedy}, and repeat this command"))
}

impl Candidate {
    /// Returns whether the SQL for the shape gives this column the same values as the sink does.
    fn is_reproducible(&self, dialect: &SqlDialect) -> bool {
        let converter = &self.converter;
        let is_plain = converter.stores_value_unchanged() && converter.detail.element.is_none();
        let keeps_fraction = converter.detail.digits == 6;
        let is_unzoned = dialect.types.has_unzoned_instants;

        is_plain
            && match (self.shape, converter.class) {
                (FieldShape::Integer, Class::Integer | Class::Unsigned)
                | (FieldShape::Number, Class::Decimal | Class::Float)
                | (FieldShape::Boolean, Class::Boolean)
                | (FieldShape::Date, Class::Date)
                | (FieldShape::Text, Class::Text)
                | (FieldShape::Json, Class::Json) => true,
                (FieldShape::LocalTimestamp, Class::WallTime) => keeps_fraction,
                (FieldShape::Instant, Class::Instant) => keeps_fraction && !is_unzoned,
                (FieldShape::Instant, Class::WallTime) => {
                    keeps_fraction && is_unzoned && converter.form.zone.is_none()
                }
                _ => false,
            }
    }

    fn accepts(&self, node: JsonNode<'_>) -> bool {
        let arena = RecordArena::default();
        let value = self.converter.convert(&node.into(), ConversionContext::generic(&arena));
        self.converter.encode(&*self.table, self.column, &value, &arena, &mut Vec::new()).is_ok()
    }
}

fn has_shape(raw: &str, shape: FieldShape, dialect: &SqlDialect) -> bool {
    /// A double keeps 15 digits, so a number of this many characters survives it.
    const SHORT_NUMBER: usize = 16;
    let outline = || raw.replace(|next: char| next.is_ascii_digit(), "0");
    let is_timestamp = |ends: &[&str]| {
        let outline = outline().replacen(' ', "T", 1);
        let rest = outline.strip_prefix("\"0000-00-00T00:00:00");
        ends.iter().filter_map(|end| rest?.strip_suffix(end)).any(|fraction| ".000000".starts_with(fraction))
    };

    match shape {
        FieldShape::Integer => raw.parse::<i128>().is_ok(),
        FieldShape::Number => Decimal::parse(raw).is_some(),
        FieldShape::Boolean => matches!(raw, "true" | "false"),
        FieldShape::Date => outline() == "\"0000-00-00\"",
        FieldShape::LocalTimestamp => is_timestamp(&["\""]),
        FieldShape::Instant => is_timestamp(&["Z\"", "+00:00\"", "-00:00\""]),
        FieldShape::Text => !raw.starts_with(['{', '[']) && !raw.contains("\\u0000"),
        FieldShape::Json => {
            dialect.types.has_exact_json
                || outline()
                    .split(|next| !matches!(next, '0' | '.'))
                    .all(|number| number.len() <= SHORT_NUMBER || !number.contains('.'))
        }
    }
}
