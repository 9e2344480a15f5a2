//! Derives the type of a value from a JSON Schema.
//!
//! Invariant: if the schema allows several types, the value is read like JSON without a schema, and a new
//! column for it holds documents.

use std::collections::HashMap;
use std::sync::Arc;

use oncesink_engine::internal::names;

use super::tree::{RefTargets, SchemaDocument, SchemaTree};
use crate::decode::schema::{AbsentField, DEPTH_MAX, Encoding, LogicalType, Schema};

/// The deepest nesting of a schema. One level of values may take three levels of the schema: a choice with
/// null, a `$ref` and the object.
const LEVELS_MAX: usize = 3 * DEPTH_MAX;
/// The most parts that are visited. Definitions that include each other multiply their fields.
const WORK_MAX: usize = 1_000_000;

/// The type that one part of a JSON Schema gives a value, if any.
#[derive(Clone)]
enum PartType {
    Nothing,
    Null,
    Type(Arc<Schema>),
}

type NamedType = (String, Arc<Schema>);

/// Returns the type that the first file describes. An error is the rest of a sentence that begins with "the
/// schema".
pub(super) fn of<'f>(files: &'f [SchemaDocument<'f>]) -> Result<Arc<Schema>, String> {
    TypeResolver { targets: RefTargets::of(files), resolved: HashMap::new(), open: Vec::new(), work: 0 }
        .schema(Some(&files[0].top))
}

struct TypeResolver<'f> {
    targets: RefTargets<'f>,
    /// The types found so far. The key includes the depth at which a part was reached, so that no type
    /// exceeds the limit on depth.
    resolved: HashMap<(*const SchemaTree<'f>, usize), PartType>,
    open: Vec<*const SchemaTree<'f>>,
    work: usize,
}

impl<'f> TypeResolver<'f> {
    fn schema(&mut self, tree: Option<&'f SchemaTree<'f>>) -> Result<Arc<Schema>, String> {
        Ok(match tree.map(|tree| self.read(tree)).transpose()? {
            Some(PartType::Type(schema)) => schema,
            _ => Arc::new(plain(LogicalType::Document)),
        })
    }

    fn spend(&mut self, work: usize) -> Result<(), String> {
        self.work += work;
        if self.work > WORK_MAX { Err(format!("expands to more than {WORK_MAX} parts")) } else { Ok(()) }
    }

    fn read(&mut self, tree: &'f SchemaTree<'f>) -> Result<PartType, String> {
        let place = (std::ptr::from_ref(tree), self.open.len());
        if self.open.contains(&place.0) || self.open.len() == LEVELS_MAX {
            return Ok(PartType::Nothing);
        }
        if let Some(resolved) = self.resolved.get(&place) {
            return Ok(resolved.clone());
        }
        self.spend(1 + tree.members.len())?;
        self.open.push(place.0);
        let resolved = self.all_of(tree)?;
        self.open.pop();
        self.resolved.insert(place, resolved.clone());
        Ok(resolved)
    }

    /// Returns the type of a part, combining its own keywords with those of the parts that it includes.
    fn all_of(&mut self, tree: &'f SchemaTree<'f>) -> Result<PartType, String> {
        let lacks = |address: &str| {
            format!(
                "has a $ref to {}, which is neither in it nor among its references",
                names::field(address)
            )
        };

        // A part whose type is defined in an unavailable document is read as plain JSON.
        let is_part = self.open.len() > 1;
        let target = tree.text("$ref").and_then(|address| match self.targets.find(tree, &address) {
            None if is_part && !address.starts_with('#') => None,
            target => Some(target.ok_or_else(|| lacks(&address))),
        });
        let included = target.transpose()?.into_iter().chain(tree.list("allOf"));
        let mut parts = included.map(|part| self.read(part)).collect::<Result<Vec<_>, _>>()?;
        parts.extend([self.own(tree)?, self.one_of(tree)?]);

        let mut types = types(&parts);
        if types.iter().filter(|schema| schema.fields().is_some()).count() > 1 {
            types.retain(|schema| schema.fields().is_some());
            return self.joined(tree, &types, narrower);
        }

        let unsaid = if parts.iter().any(|part| matches!(part, PartType::Null)) {
            PartType::Null
        } else {
            PartType::Nothing
        };
        Ok(types.into_iter().reduce(narrower).map_or(unsaid, PartType::Type))
    }

    fn one_of(&mut self, tree: &'f SchemaTree<'f>) -> Result<PartType, String> {
        let sides = [tree.list("oneOf"), tree.list("anyOf")].concat();
        let sides = sides.into_iter().map(|side| self.read(side)).collect::<Result<Vec<_>, _>>()?;
        let types = types(&sides);
        if sides.iter().any(|side| matches!(side, PartType::Nothing)) {
            return Ok(PartType::Nothing);
        }
        if types.len() > 1 && types.iter().all(|schema| schema.fields().is_some()) {
            return self.joined(tree, &types, either);
        }
        Ok(types.into_iter().reduce(either).map_or(PartType::Nothing, PartType::Type))
    }

    /// Returns an object type with the fields of all these `objects`.
    fn joined(
        &mut self,
        tree: &SchemaTree<'_>,
        objects: &[Arc<Schema>],
        both: fn(Arc<Schema>, Arc<Schema>) -> Arc<Schema>,
    ) -> Result<PartType, String> {
        let (mut fields, mut places) = (Vec::<NamedType>::new(), HashMap::new());
        for (name, schema) in objects.iter().filter_map(|object| object.fields()).flatten() {
            self.spend(weight(name))?;
            let place = *places.entry(name).or_insert(fields.len());
            match fields.get_mut(place) {
                Some((_, known)) => *known = both(Arc::clone(known), Arc::clone(schema)),
                None => fields.push((name.clone(), Arc::clone(schema))),
            }
        }
        Ok(titled(Schema::structure(fields), tree))
    }

    fn own(&mut self, tree: &'f SchemaTree<'f>) -> Result<PartType, String> {
        let parameters = tree.get("connect.parameters").and_then(|tree| serde_json::from_str(tree.raw).ok());
        let parameters = parameters.unwrap_or_default();
        let logical = Schema::from_logical_name(&name_of(tree).unwrap_or_default(), &parameters)?;
        let hint = tree.text("connect.type").unwrap_or_default();
        if let Some(schema) = logical.or_else(|| Schema::primitive(&hint)) {
            return Ok(titled(schema.with_source_type(&parameters), tree));
        }

        let mut words = words(tree);
        if words == ["null"] {
            return Ok(PartType::Null);
        }
        words.retain(|word| *word != "null");

        let properties = tree.get("properties").filter(|properties| !properties.members.is_empty());
        let schema = match (&words[..], properties) {
            ([] | ["object"], Some(properties)) => self.object(properties)?,
            (["object"], None) if tree.get("patternProperties").is_none() => Schema::map(
                Arc::new(plain(LogicalType::Text)),
                self.schema(tree.get("additionalProperties"))?,
            ),
            (["array"], _) => self.array(tree, hint == "map")?,
            (["string"], _) => plain(of_format(&tree.text("format").unwrap_or_default())),
            (["integer"], _) => plain(LogicalType::Int64),
            (["number"] | ["integer", "number"], _) => plain(LogicalType::Float64),
            (["boolean"], _) => plain(LogicalType::Boolean),
            _ => return Ok(PartType::Nothing),
        };
        Ok(titled(schema, tree))
    }

    fn object(&mut self, properties: &'f SchemaTree<'f>) -> Result<Schema, String> {
        self.spend(properties.members.iter().map(|(name, _)| weight(name)).sum())?;
        let mut members: Vec<_> = properties.members.iter().collect();
        // Kafka Connect writes the properties in any order, and notes the real position in each.
        members.sort_by_cached_key(|(_, tree)| {
            tree.get("connect.index").and_then(|index| index.raw.parse().ok()).unwrap_or(usize::MAX)
        });
        let absent = Vec::from_iter(members.iter().map(|(_, tree)| absent_field(tree)));
        let fields = members.into_iter().map(|(name, tree)| Ok((name.to_string(), self.schema(Some(tree))?)));
        Ok(Schema::structure(fields.collect::<Result<_, String>>()?).with_absent_fields(absent))
    }

    /// Returns the type of an array. Kafka Connect writes a map whose keys are not strings as an array of its
    /// entries.
    fn array(&mut self, tree: &'f SchemaTree<'f>, is_map: bool) -> Result<Schema, String> {
        let element = self.schema(tree.get("items").filter(|_| tree.get("prefixItems").is_none()))?;
        let field = |name: &str| element.encoding.shared_field(name).cloned();
        Ok(match (field("key"), field("value")) {
            (Some(key), Some(value)) if is_map => Schema::map(key, value),
            _ => Schema::array(element),
        })
    }
}

/// Returns the amount of work for one field, whose name has to be copied.
fn weight(name: &str) -> usize {
    1 + name.len() / 32
}

/// Kafka Connect writes an optional field as a choice between null and its type, which has the default.
fn absent_field(tree: &SchemaTree<'_>) -> AbsentField {
    let default_of = |tree: &SchemaTree<'_>| {
        tree.get("default").filter(|default| default.raw != "null").map(|default| default.raw.to_owned())
    };
    let sides = [tree.list("oneOf"), tree.list("anyOf")].concat();

    AbsentField {
        default: default_of(tree),
        is_required: false,
        is_nullable: sides.iter().chain([&tree]).any(|side| words(side).contains(&"null")),
        default_of_type: sides.iter().find_map(|side| default_of(side)),
    }
}

/// Returns the names in `type`, or else the types of the values in `enum` and `const`. They are sorted and
/// unique.
fn words<'t>(tree: &SchemaTree<'t>) -> Vec<&'t str> {
    let of_value = |value: &SchemaTree<'_>| match value.raw.as_bytes().first() {
        Some(b'"') => "string",
        Some(b'n') => "null",
        Some(b't' | b'f') => "boolean",
        Some(b'{') => "object",
        Some(b'[') => "array",
        _ if value.raw.parse::<i64>().is_ok() => "integer",
        _ => "number",
    };
    let mut words: Vec<&str> = tree.list("type").iter().map(|word| word.raw.trim_matches('"')).collect();
    if words.is_empty() {
        words.extend(tree.list("enum").into_iter().chain(tree.get("const")).map(of_value));
    }
    words.sort_unstable();
    words.dedup();
    words
}

fn of_format(format: &str) -> LogicalType {
    match format {
        "date-time" => LogicalType::Instant,
        "date" => LogicalType::Day,
        "time" => LogicalType::TimeWithOffset,
        "duration" => LogicalType::Interval,
        "uuid" => LogicalType::Uuid,
        _ => LogicalType::Text,
    }
}

fn plain(of: LogicalType) -> Schema {
    Schema::new(Encoding::Plain, of)
}

/// Returns the name of a type. AWS Glue's converter writes it as `connect.name`, and Confluent's as `title`.
fn name_of(tree: &SchemaTree<'_>) -> Option<String> {
    tree.text("connect.name").or_else(|| tree.text("title")).map(Into::into)
}

fn titled(schema: Schema, tree: &SchemaTree<'_>) -> PartType {
    PartType::Type(Arc::new(schema.named(name_of(tree).as_deref())))
}

fn types(parts: &[PartType]) -> Vec<Arc<Schema>> {
    parts
        .iter()
        .filter_map(|part| if let PartType::Type(schema) = part { Some(Arc::clone(schema)) } else { None })
        .collect()
}

/// Returns the more specific of two types, for a value that has both.
fn narrower(one: Arc<Schema>, other: Arc<Schema>) -> Arc<Schema> {
    let rank = |schema: &Schema| match (&schema.encoding, schema.logical_type) {
        (Encoding::Plain, LogicalType::Document) => 0,
        (Encoding::Plain, LogicalType::Text | LogicalType::Float64) | (Encoding::Map(..), _) => 1,
        (Encoding::Plain, _) => 2,
        _ => 3,
    };
    if rank(&other) > rank(&one) { other } else { one }
}

/// Returns the type for a value that has one of two types.
fn either(one: Arc<Schema>, other: Arc<Schema>) -> Arc<Schema> {
    let are_alike = match (&one.encoding, &other.encoding) {
        (Encoding::Plain, Encoding::Plain) => true,
        (Encoding::Struct(_) | Encoding::Array(_) | Encoding::Map(..), _) => Arc::ptr_eq(&one, &other),
        // The name of a logical type implies its unit.
        _ => one.name == other.name,
    };
    if are_alike && one.logical_type == other.logical_type {
        one
    } else {
        Arc::new(plain(LogicalType::Document))
    }
}
