//! The type that a JSON Schema gives a value.
//!
//! Invariant: where it allows several, the value is read as JSON without a schema is, and a new column for it holds documents.

use std::collections::HashMap;
use std::sync::Arc;

use oncesink_engine::names;

use super::tree::{File, Targets, Tree};
use crate::decode::schema::{DEPTH_MAX, Kind, Schema, Type};

/// A level of values may take three of the schema: a choice with null, a `$ref`, the object.
const LEVELS_MAX: usize = 3 * DEPTH_MAX;
/// Definitions that include each other multiply their fields.
const WORK_MAX: usize = 1_000_000;

/// What a part of a schema says.
#[derive(Clone)]
enum Said {
    Nothing,
    Null,
    Type(Arc<Schema>),
}

type Field = (String, Arc<Schema>);

/// Of the first file. The error completes "the schema ...".
pub(super) fn of<'f>(files: &'f [File<'f>]) -> Result<Arc<Schema>, String> {
    Types { targets: Targets::of(files), said: HashMap::new(), open: Vec::new(), work: 0 }
        .schema(Some(&files[0].top))
}

struct Types<'f> {
    targets: Targets<'f>,
    /// By part and by the level at which it was met, so that no type grows higher than the levels allow.
    said: HashMap<(*const Tree<'f>, usize), Said>,
    open: Vec<*const Tree<'f>>,
    work: usize,
}

impl<'f> Types<'f> {
    fn schema(&mut self, tree: Option<&'f Tree<'f>>) -> Result<Arc<Schema>, String> {
        Ok(match tree.map(|tree| self.read(tree)).transpose()? {
            Some(Said::Type(schema)) => schema,
            _ => Arc::new(plain(Type::Document)),
        })
    }

    fn spend(&mut self, work: usize) -> Result<(), String> {
        self.work += work;
        if self.work > WORK_MAX { Err(format!("expands to more than {WORK_MAX} parts")) } else { Ok(()) }
    }

    fn read(&mut self, tree: &'f Tree<'f>) -> Result<Said, String> {
        let place = (std::ptr::from_ref(tree), self.open.len());
        if self.open.contains(&place.0) || self.open.len() == LEVELS_MAX {
            return Ok(Said::Nothing);
        }
        if let Some(said) = self.said.get(&place) {
            return Ok(said.clone());
        }
        self.spend(1 + tree.members.len())?;
        self.open.push(place.0);
        let said = self.all_of(tree)?;
        self.open.pop();
        self.said.insert(place, said.clone());
        Ok(said)
    }

    /// What a part includes, together with what it says itself.
    fn all_of(&mut self, tree: &'f Tree<'f>) -> Result<Said, String> {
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
        let unsaid =
            if parts.iter().any(|part| matches!(part, Said::Null)) { Said::Null } else { Said::Nothing };
        Ok(types.into_iter().reduce(narrower).map_or(unsaid, Said::Type))
    }

    fn one_of(&mut self, tree: &'f Tree<'f>) -> Result<Said, String> {
        let sides = [tree.list("oneOf"), tree.list("anyOf")].concat();
        let sides = sides.into_iter().map(|side| self.read(side)).collect::<Result<Vec<_>, _>>()?;
        let types = types(&sides);
        if sides.iter().any(|side| matches!(side, Said::Nothing)) {
            return Ok(Said::Nothing);
        }
        if types.len() > 1 && types.iter().all(|schema| schema.fields().is_some()) {
            return self.joined(tree, &types, either);
        }
        Ok(types.into_iter().reduce(either).map_or(Said::Nothing, Said::Type))
    }

    /// An object with the fields of all these.
    fn joined(
        &mut self,
        tree: &Tree<'_>,
        objects: &[Arc<Schema>],
        both: fn(Arc<Schema>, Arc<Schema>) -> Arc<Schema>,
    ) -> Result<Said, String> {
        let (mut fields, mut places) = (Vec::<Field>::new(), HashMap::new());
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

    fn own(&mut self, tree: &'f Tree<'f>) -> Result<Said, String> {
        let parameters = tree.get("connect.parameters").and_then(|tree| serde_json::from_str(tree.raw).ok());
        let logical =
            Schema::logical(&tree.text("title").unwrap_or_default(), &parameters.unwrap_or_default())?;
        let hint = tree.text("connect.type").unwrap_or_default();
        if let Some(schema) = logical.or_else(|| Schema::primitive(&hint)) {
            return Ok(titled(schema, tree));
        }
        let mut words = words(tree);
        if words == ["null"] {
            return Ok(Said::Null);
        }
        words.retain(|word| *word != "null");
        let properties = tree.get("properties").filter(|properties| !properties.members.is_empty());
        let schema = match (&words[..], properties) {
            ([] | ["object"], Some(properties)) => self.object(properties)?,
            (["object"], None) if tree.get("patternProperties").is_none() => {
                Schema::map(Arc::new(plain(Type::Text)), self.schema(tree.get("additionalProperties"))?)
            }
            (["array"], _) => self.array(tree, hint == "map")?,
            (["string"], _) => plain(of_format(&tree.text("format").unwrap_or_default())),
            (["integer"], _) => plain(Type::Int64),
            (["number"] | ["integer", "number"], _) => plain(Type::Float64),
            (["boolean"], _) => plain(Type::Boolean),
            _ => return Ok(Said::Nothing),
        };
        Ok(titled(schema, tree))
    }

    fn object(&mut self, properties: &'f Tree<'f>) -> Result<Schema, String> {
        self.spend(properties.members.iter().map(|(name, _)| weight(name)).sum())?;
        let mut members: Vec<_> = properties.members.iter().collect();
        // Connect writes them in any order, and its own beside each.
        members.sort_by_cached_key(|(_, tree)| {
            tree.get("connect.index").and_then(|index| index.raw.parse().ok()).unwrap_or(usize::MAX)
        });
        let fields = members.into_iter().map(|(name, tree)| Ok((name.to_string(), self.schema(Some(tree))?)));
        Ok(Schema::structure(fields.collect::<Result<_, String>>()?))
    }

    /// Connect writes a map whose keys are no strings as an array of its entries.
    fn array(&mut self, tree: &'f Tree<'f>, is_map: bool) -> Result<Schema, String> {
        let element = self.schema(tree.get("items").filter(|_| tree.get("prefixItems").is_none()))?;
        Ok(match (element.kind.field("key"), element.kind.field("value")) {
            (Some(key), Some(value)) if is_map => Schema::map(Arc::clone(key), Arc::clone(value)),
            _ => Schema::array(element),
        })
    }
}

/// Of a field, whose name is copied.
fn weight(name: &str) -> usize {
    1 + name.len() / 32
}

/// The words of `type`, or else those for the values of `enum` and `const`; sorted, each once.
fn words<'t>(tree: &Tree<'t>) -> Vec<&'t str> {
    let of_value = |value: &Tree<'_>| match value.raw.as_bytes().first() {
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

fn of_format(format: &str) -> Type {
    match format {
        "date-time" => Type::Instant,
        "date" => Type::Day,
        "time" => Type::TimeWithOffset,
        "duration" => Type::Span,
        "uuid" => Type::Uuid,
        _ => Type::Text,
    }
}

fn plain(of: Type) -> Schema {
    Schema::new(Kind::Plain, of)
}

fn titled(schema: Schema, tree: &Tree<'_>) -> Said {
    Said::Type(Arc::new(schema.named(tree.text("title").as_deref())))
}

fn types(parts: &[Said]) -> Vec<Arc<Schema>> {
    parts
        .iter()
        .filter_map(|part| if let Said::Type(schema) = part { Some(Arc::clone(schema)) } else { None })
        .collect()
}

/// Of a value that is both: the one that says more.
fn narrower(one: Arc<Schema>, other: Arc<Schema>) -> Arc<Schema> {
    let rank = |schema: &Schema| match (&schema.kind, schema.of) {
        (Kind::Plain, Type::Document) => 0,
        (Kind::Plain, Type::Text | Type::Float64) | (Kind::Map(..), _) => 1,
        (Kind::Plain, _) => 2,
        _ => 3,
    };
    if rank(&other) > rank(&one) { other } else { one }
}

/// Of a value that is one of the two.
fn either(one: Arc<Schema>, other: Arc<Schema>) -> Arc<Schema> {
    let are_alike = match (&one.kind, &other.kind) {
        (Kind::Plain, Kind::Plain) => true,
        (Kind::Struct(_) | Kind::Array(_) | Kind::Map(..), _) => Arc::ptr_eq(&one, &other),
        // The name of a logical type tells its unit.
        _ => one.name == other.name,
    };
    if are_alike && one.of == other.of { one } else { Arc::new(plain(Type::Document)) }
}
