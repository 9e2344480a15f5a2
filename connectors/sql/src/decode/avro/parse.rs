//! The JSON of an Avro schema as a list of types. Defaults and aliases are for readers with another schema, and not looked at.
//!
//! Invariant: a named type is made once, however often it is used. Errors complete "the schema ...".

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use oncesink_engine::names;
use oncesink_engine::schemas::{Registered, without_comments};
use serde_json::Value;

use super::wire::Scalar;
use super::{DEPTH_MAX, Field, Node, Shape, hints};
use crate::decode::json;
use crate::decode::registered::with_references;
use crate::decode::schema::{Kind, Schema, Type};

/// The place of a type in the list.
type Parsed = Result<usize, String>;

#[derive(Default)]
struct Parser {
    nodes: Vec<Node>,
    /// By node: its levels of nesting. Names can stack types far higher than their JSON is deep.
    heights: Vec<usize>,
    /// The types of the text at hand, and those of the texts that it refers to.
    own: HashMap<String, usize>,
    referred: HashMap<String, usize>,
    /// Records that are entries of a map.
    entries: HashSet<usize>,
}

/// All types, and the place of the outermost one.
pub(super) fn parse(schema: &Registered) -> Result<(Vec<Node>, usize), String> {
    let (mut parser, mut top) = (Parser::default(), 0);
    // Each text sees its own references only: two of them may use two versions of one name.
    let mut scopes: HashMap<*const Registered, HashMap<String, usize>> = HashMap::new();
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

impl Parser {
    fn any(&mut self, tree: &Value, space: &str) -> Parsed {
        match (tree, &tree["type"]) {
            (Value::String(name), _) => self.by_name(name, &Value::Null, space),
            (Value::Array(branches), _) => self.union(branches, space),
            (_, Value::String(word)) => match word.as_str() {
                "record" | "error" => self.record(tree, space),
                "enum" => self.named(symbols(tree).ok_or("has an enum without symbols")?, tree, space),
                "fixed" => {
                    let size = tree["size"].as_u64().and_then(|size| size.try_into().ok());
                    self.named(Scalar::Fixed(size.ok_or("has a fixed type without a size")?), tree, space)
                }
                "array" => self.array(&tree["items"], space),
                "map" => {
                    let value = self.any(&tree["values"], space)?;
                    let schema =
                        Schema::map(Arc::new(Schema::new(Kind::Plain, Type::Text)), self.schema(value));
                    self.add(Shape::Map(value), schema, self.heights[value] + 1)
                }
                name => self.by_name(name, tree, space),
            },
            (_, inner @ (Value::Object(_) | Value::Array(_))) => self.any(inner, space),
            _ => Err("lacks a type where one is required".to_owned()),
        }
    }

    fn by_name(&mut self, name: &str, tree: &Value, space: &str) -> Parsed {
        let scalar = match name {
            "null" => Scalar::Null,
            "boolean" => Scalar::Boolean,
            "int" => Scalar::Int,
            "long" => Scalar::Long,
            "float" => Scalar::Float,
            "double" => Scalar::Double,
            "string" => Scalar::String,
            "bytes" => Scalar::Bytes,
            _ => {
                let find = |name: &str| self.own.get(name).or_else(|| self.referred.get(name)).copied();
                return find(&full(name, space)).or_else(|| find(name)).ok_or_else(|| {
                    format!(
                        "uses the type {}, which neither it nor its references define",
                        names::field(name)
                    )
                });
            }
        };
        let (shape, schema) = hints::scalar(scalar, tree)?;
        self.add(shape, schema, 0)
    }

    fn named(&mut self, scalar: Scalar, tree: &Value, space: &str) -> Parsed {
        let name = self.define(tree, space)?;
        let (shape, schema) = hints::scalar(scalar, tree)?;
        self.add(shape, schema.named(Some(&name)), 0)
    }

    /// Gives its full name to the type that is added next.
    fn define(&mut self, tree: &Value, space: &str) -> Result<String, String> {
        let name = tree["name"].as_str().ok_or("has a record, enum or fixed type without a name")?;
        let name = full(name, tree["namespace"].as_str().unwrap_or(space));
        match self.own.insert(name.clone(), self.nodes.len()) {
            None => Ok(name),
            Some(_) => Err(format!("defines the type {} twice", names::field(&name))),
        }
    }

    fn record(&mut self, tree: &Value, space: &str) -> Parsed {
        let name = self.define(tree, space)?;
        // What its name stands for within its own fields; where that leads is known behind them.
        let again = self.add(Shape::Again(0), Schema::document(), 0)?;
        let fields = self.fields(tree, name.rsplit_once('.').map_or("", |(space, _)| space))?;
        let schema = hints::record(&name, tree).unwrap_or_else(|| {
            Schema::structure(
                fields.iter().map(|field| (field.name.clone(), self.schema(field.of))).collect(),
            )
        });
        let height = fields.iter().map(|field| self.heights[field.of]).max().unwrap_or(0) + 1;
        let record = self.add(Shape::Record(fields), schema.named(Some(&name)), height)?;
        self.nodes[again].shape = Shape::Again(record);
        self.entries.extend(hints::is_entry(&name, tree).then_some(record));
        self.own.insert(name, record);
        Ok(record)
    }

    fn fields(&mut self, record: &Value, space: &str) -> Result<Vec<Field>, String> {
        let (mut fields, mut seen) = (Vec::new(), HashSet::new());
        for field in record["fields"].as_array().ok_or("has a record without fields")? {
            let name = field["name"].as_str().ok_or("has a field without a name")?;
            if !seen.insert(name) {
                return Err(format!("has the field {} twice", names::field(name)));
            }
            fields.push(Field {
                name: name.to_owned(),
                label: json::string(name) + ":",
                of: self.any(&field["type"], space)?,
            });
        }
        Ok(fields)
    }

    fn array(&mut self, items: &Value, space: &str) -> Parsed {
        let item = self.any(items, space)?;
        let (shape, schema) = match &self.nodes[item].shape {
            Shape::Record(fields) if fields.len() == 2 && self.entries.contains(&item) => {
                let (key, value) = (fields[0].of, fields[1].of);
                (Shape::Pairs(key, value), Schema::map(self.schema(key), self.schema(value)))
            }
            _ => (Shape::Array(item), Schema::array(self.schema(item))),
        };
        self.add(shape, schema, self.heights[item] + 1)
    }

    fn union(&mut self, branches: &[Value], space: &str) -> Parsed {
        let branches: Vec<usize> =
            branches.iter().map(|branch| self.any(branch, space)).collect::<Result<_, _>>()?;
        // That would be recursion which no level of nesting counts.
        if branches.iter().any(|branch| matches!(self.nodes[*branch].shape, Shape::Union(_))) {
            return Err("has a union directly within a union".to_owned());
        }
        let mut others = branches.iter().filter(|branch| !self.nodes[**branch].is_null());
        let schema = match (others.next(), others.next()) {
            (Some(one), None) => self.schema(*one),
            _ => Arc::new(Schema::document()),
        };
        let height = branches.iter().map(|branch| self.heights[*branch]).max().unwrap_or(0);
        self.add(Shape::Union(branches), schema, height)
    }

    fn schema(&self, of: usize) -> Arc<Schema> {
        Arc::clone(&self.nodes[of].schema)
    }

    fn add(&mut self, shape: Shape, schema: impl Into<Arc<Schema>>, height: usize) -> Parsed {
        if height > DEPTH_MAX {
            return Err(format!("is nested more than {DEPTH_MAX} levels deep"));
        }
        self.nodes.push(Node { shape, schema: schema.into() });
        self.heights.push(height);
        Ok(self.nodes.len() - 1)
    }
}

fn symbols(tree: &Value) -> Option<Scalar> {
    let symbols = tree["symbols"].as_array()?.iter().map(|symbol| symbol.as_str().map(ToOwned::to_owned));
    symbols.collect::<Option<_>>().map(Scalar::Enum)
}

fn full(name: &str, space: &str) -> String {
    if name.contains('.') || space.is_empty() {
        name.trim_start_matches('.').to_owned()
    } else {
        format!("{space}.{name}")
    }
}
