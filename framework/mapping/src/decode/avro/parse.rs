//! Parses the JSON of an Avro schema into a list of types. Defaults and aliases are ignored, because they
//! only matter to a reader with another schema.
//!
//! Invariant: a named type is built once, however often it is used. Every error is the rest of a sentence
//! that begins with "the schema".

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use oncesink_engine::internal::names;
use oncesink_engine::internal::schemas::without_comments;
use oncesink_engine::schemas::RegisteredSchema;
use serde_json::Value;

use super::wire::AvroScalar;
use super::{AvroLayout, AvroType, DEPTH_MAX, RecordField, hints};
use crate::decode::json;
use crate::decode::registry::with_references;
use crate::decode::schema::{Encoding, LogicalType, Schema};

/// The index of a type in the list, or an error.
type TypeIndexResult = Result<usize, String>;

#[derive(Default)]
struct SchemaParser {
    nodes: Vec<AvroType>,
    /// The depth of nesting of each type. References by name can nest types far deeper than their JSON is.
    heights: Vec<usize>,
    /// The named types that the current schema text defines. `referred` has those of the texts that it refers
    /// to.
    own: HashMap<String, usize>,
    referred: HashMap<String, usize>,
    /// The record types that stand for the entries of a map.
    entries: HashSet<usize>,
}

/// Returns all types of a schema, and the index of the outermost one.
pub(super) fn parse(schema: &RegisteredSchema) -> Result<(Vec<AvroType>, usize), String> {
    let (mut parser, mut top) = (SchemaParser::default(), 0);
    // Each schema text sees only its own references, because two texts may use different versions of one
    // name.
    let mut scopes: HashMap<*const RegisteredSchema, HashMap<String, usize>> = HashMap::new();
    for text in with_references(schema) {
        let referred = text.references.iter().filter_map(|(_, other)| scopes.get(&Arc::as_ptr(other)));
        parser.referred = referred.flat_map(HashMap::clone).collect();
        let tree = serde_json::from_str(&without_comments(&text.text))
            .map_err(|error| format!("is not valid Avro: {error}"))?;
        top = parser.any(&tree, "")?;
        scopes.insert(text, parser.referred.drain().chain(parser.own.drain()).collect());
    }
    Ok((parser.nodes, top))
}

impl SchemaParser {
    fn any(&mut self, tree: &Value, space: &str) -> TypeIndexResult {
        match (tree, &tree["type"]) {
            (Value::String(name), _) => self.by_name(name, &Value::Null, space),
            (Value::Array(branches), _) => self.union(branches, space),
            (_, Value::String(word)) => match word.as_str() {
                "record" | "error" => self.record(tree, space),
                "enum" => self.named(symbols(tree).ok_or("has an enum without symbols")?, tree, space),
                "fixed" => {
                    let size = tree["size"].as_u64().and_then(|size| size.try_into().ok());
                    self.named(AvroScalar::Fixed(size.ok_or("has a fixed type without a size")?), tree, space)
                }
                "array" => self.array(&tree["items"], space),
                "map" => {
                    let value = self.any(&tree["values"], space)?;
                    let schema = Schema::map(
                        Arc::new(Schema::new(Encoding::Plain, LogicalType::Text)),
                        self.schema(value),
                    );
                    self.add(AvroLayout::Map(value), schema, self.heights[value] + 1)
                }
                name => self.by_name(name, tree, space),
            },
            (_, inner @ (Value::Object(_) | Value::Array(_))) => self.any(inner, space),
            _ => Err("lacks a type where one is required".to_owned()),
        }
    }

    fn by_name(&mut self, name: &str, tree: &Value, space: &str) -> TypeIndexResult {
        let scalar = match name {
            "null" => AvroScalar::Null,
            "boolean" => AvroScalar::Boolean,
            "int" => AvroScalar::Int,
            "long" => AvroScalar::Long,
            "float" => AvroScalar::Float,
            "double" => AvroScalar::Double,
            "string" => AvroScalar::String,
            "bytes" => AvroScalar::Bytes,
            _ => {
                let find = |name: &str| self.own.get(name).or_else(|| self.referred.get(name)).copied();
                return find(&full(name, space)).or_else(|| find(name)).ok_or_else(|| {
                    format!(
                        "uses the type {}, which neither it nor its references or imports define",
                        names::field(name)
                    )
                });
            }
        };
        let (shape, schema) = hints::scalar(scalar, tree)?;
        self.add(shape, schema, 0)
    }

    fn named(&mut self, scalar: AvroScalar, tree: &Value, space: &str) -> TypeIndexResult {
        let name = self.define(tree, space)?;
        let (shape, schema) = hints::scalar(scalar, tree)?;
        self.add(shape, schema.named(Some(&name)), 0)
    }

    /// Registers the full name of the type that is added next.
    fn define(&mut self, tree: &Value, space: &str) -> Result<String, String> {
        let name = tree["name"].as_str().ok_or("has a record, enum or fixed type without a name")?;
        let name = full(name, tree["namespace"].as_str().unwrap_or(space));
        match self.own.insert(name.clone(), self.nodes.len()) {
            None => Ok(name),
            Some(_) => Err(format!("defines the type {} twice", names::field(&name))),
        }
    }

    fn record(&mut self, tree: &Value, space: &str) -> TypeIndexResult {
        let name = self.define(tree, space)?;
        // Inside its own fields, the record's name refers to this placeholder. Its target is set once the
        // fields are parsed.
        let again = self.add(AvroLayout::Again(0), document(), 0)?;
        let fields = self.fields(tree, name.rsplit_once('.').map_or("", |(space, _)| space))?;
        let schema = hints::record(&name, tree).unwrap_or_else(|| {
            let absent = |(nth, field): (usize, &RecordField)| {
                let is_nullable = matches!(&self.nodes[field.of].shape, AvroLayout::Union(branches)
                    if branches.iter().any(|branch| self.nodes[*branch].is_null()));
                hints::absent_field(&tree["fields"][nth]["default"], &self.schema(field.of), is_nullable)
            };
            Schema::structure(
                fields.iter().map(|field| (field.name.clone(), self.schema(field.of))).collect(),
            )
            .with_absent_fields(fields.iter().enumerate().map(absent).collect())
        });
        let height = fields.iter().map(|field| self.heights[field.of]).max().unwrap_or(0) + 1;
        let record = self.add(AvroLayout::Record(fields.into()), schema.named(Some(&name)), height)?;
        self.nodes[again].shape = AvroLayout::Again(record);
        self.entries.extend(hints::is_entry(&name, tree).then_some(record));
        self.own.insert(name, record);
        Ok(record)
    }

    fn fields(&mut self, record: &Value, space: &str) -> Result<Vec<RecordField>, String> {
        let (mut fields, mut seen) = (Vec::new(), HashSet::new());
        for field in record["fields"].as_array().ok_or("has a record without fields")? {
            let name = field["name"].as_str().ok_or("has a field without a name")?;
            if !seen.insert(name) {
                return Err(format!("has the field {} twice", names::field(name)));
            }
            fields.push(RecordField {
                name: name.to_owned(),
                label: json::string(name) + ":",
                of: self.any(&field["type"], space)?,
            });
        }
        Ok(fields)
    }

    fn array(&mut self, items: &Value, space: &str) -> TypeIndexResult {
        let item = self.any(items, space)?;
        let (shape, schema) = match &self.nodes[item].shape {
            AvroLayout::Record(fields) if fields.len() == 2 && self.entries.contains(&item) => {
                let (key, value) = (fields[0].of, fields[1].of);
                (AvroLayout::Pairs(key, value), Schema::map(self.schema(key), self.schema(value)))
            }
            _ => (AvroLayout::Array(item), Schema::array(self.schema(item))),
        };
        self.add(shape, schema, self.heights[item] + 1)
    }

    fn union(&mut self, branches: &[Value], space: &str) -> TypeIndexResult {
        let branches: Vec<usize> =
            branches.iter().map(|branch| self.any(branch, space)).collect::<Result<_, _>>()?;
        // A union in a union would be recursion that no level of nesting counts.
        if branches.iter().any(|branch| matches!(self.nodes[*branch].shape, AvroLayout::Union(_))) {
            return Err("has a union directly within a union".to_owned());
        }
        let mut others = branches.iter().filter(|branch| !self.nodes[**branch].is_null());
        let schema = match (others.next(), others.next()) {
            (Some(one), None) => self.schema(*one),
            _ => Arc::new(document()),
        };
        let height = branches.iter().map(|branch| self.heights[*branch]).max().unwrap_or(0);
        self.add(AvroLayout::Union(branches), schema, height)
    }

    fn schema(&self, of: usize) -> Arc<Schema> {
        Arc::clone(&self.nodes[of].schema)
    }

    fn add(&mut self, shape: AvroLayout, schema: impl Into<Arc<Schema>>, height: usize) -> TypeIndexResult {
        if height > DEPTH_MAX {
            return Err(format!("is nested more than {DEPTH_MAX} levels deep"));
        }
        self.nodes.push(AvroType { shape, schema: schema.into() });
        self.heights.push(height);
        Ok(self.nodes.len() - 1)
    }
}

fn symbols(tree: &Value) -> Option<AvroScalar> {
    let symbols = tree["symbols"].as_array()?.iter().map(|symbol| symbol.as_str().map(ToOwned::to_owned));
    symbols.collect::<Option<_>>().map(AvroScalar::Enum)
}

fn full(name: &str, space: &str) -> String {
    if name.contains('.') || space.is_empty() {
        name.trim_start_matches('.').to_owned()
    } else {
        format!("{space}.{name}")
    }
}

/// Returns the schema of a union of several types, or of a record inside itself.
fn document() -> Schema {
    Schema { hides_type_names: true, ..Schema::document() }
}
