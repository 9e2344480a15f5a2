//! Parses the texts of a JSON Schema and its references, keeping the order of members, and resolves `$ref` in
//! them.
//!
//! Nothing is ever fetched, whatever address a `$ref` names.

use std::borrow::Cow;
use std::collections::HashMap;

use oncesink_engine::schemas::RegisteredSchema;
use percent_encoding::percent_decode_str;

use crate::decode::json;
use crate::decode::registry::with_references;
use crate::value;

/// A JSON value in a schema, with all values below it.
pub(super) struct SchemaTree<'t> {
    pub(super) raw: &'t str,
    /// The index of the file that contains the value.
    file: usize,
    /// The members of an object, or the elements of an array named by their index as in a JSON pointer.
    pub(super) members: Vec<(Cow<'t, str>, SchemaTree<'t>)>,
}

/// The parsed text of one JSON Schema.
pub(super) struct SchemaDocument<'t> {
    pub(super) top: SchemaTree<'t>,
    /// The names by which this file refers to others, each with the index of that file.
    references: Vec<(&'t str, usize)>,
}

/// Parses a schema and all that it refers to. The schema's own file comes first.
pub(super) fn files(schema: &RegisteredSchema) -> Result<Vec<SchemaDocument<'_>>, String> {
    let all: Vec<&RegisteredSchema> = with_references(schema).into_iter().rev().collect();
    let place = |wanted: &RegisteredSchema| all.iter().position(|schema| std::ptr::eq(*schema, wanted));
    let mut files = Vec::new();
    for schema in &all {
        // Parsing with serde_json also limits the depth.
        serde_json::from_str::<serde_json::Value>(&schema.text)
            .map_err(|error| format!("is not valid JSON: {error}"))?;
        let references =
            schema.references.iter().filter_map(|(name, other)| Some((name.as_str(), place(other)?)));
        files.push(SchemaDocument {
            top: SchemaTree::of(schema.text.trim_ascii(), files.len()),
            references: references.collect(),
        });
    }
    Ok(files)
}

impl<'t> SchemaTree<'t> {
    fn of(raw: &'t str, file: usize) -> Self {
        let members = match raw.as_bytes().first() {
            Some(b'{') => json::fields(raw).unwrap_or_default(),
            Some(b'[') => (0..)
                .map(|nth: usize| nth.to_string().into())
                .zip(json::elements(raw).unwrap_or_default())
                .collect(),
            _ => Vec::new(),
        };
        Self {
            raw,
            file,
            members: members.into_iter().map(|(name, raw)| (name, Self::of(raw, file))).collect(),
        }
    }

    pub(super) fn get(&self, name: &str) -> Option<&Self> {
        self.members.iter().find(|(member, _)| member == name).map(|(_, tree)| tree)
    }

    pub(super) fn text(&self, name: &str) -> Option<Cow<'t, str>> {
        value::text(self.get(name)?.raw).ok()
    }

    /// Returns the elements of a member, or the member itself if it is not an array.
    pub(super) fn list(&self, name: &str) -> Vec<&Self> {
        match self.get(name) {
            Some(list) if list.raw.starts_with('[') => list.members.iter().map(|(_, tree)| tree).collect(),
            one => one.into_iter().collect(),
        }
    }
}

/// The parts of a JSON Schema that a `$ref` can name.
pub(super) struct RefTargets<'f> {
    files: &'f [SchemaDocument<'f>],
    /// The targets by file and name. A name is that of a reference, an `$id` or an `$anchor`.
    named: HashMap<(usize, String), &'f SchemaTree<'f>>,
    /// The targets by the last segment of their address. The value is `None` if two of them share it.
    by_last_part: HashMap<String, Option<&'f SchemaTree<'f>>>,
}

impl<'f> RefTargets<'f> {
    pub(super) fn of(files: &'f [SchemaDocument<'f>]) -> Self {
        let mut targets = Self { files, named: HashMap::new(), by_last_part: HashMap::new() };
        for (place, file) in files.iter().enumerate() {
            targets.note_ids(place, &file.top);
            for (name, other) in &file.references {
                let top = &files[*other].top;
                top.text("$id").iter().for_each(|id| targets.note(place, id, top));
                targets.note(place, name, top);
            }
        }
        targets
    }

    fn note_ids(&mut self, file: usize, tree: &'f SchemaTree<'f>) {
        let anchor = tree.text("$anchor").map(|name| format!("#{name}").into());
        [tree.text("$id"), tree.text("id"), anchor].iter().flatten().for_each(|id| self.note(file, id, tree));
        tree.members.iter().for_each(|(_, below)| self.note_ids(file, below));
    }

    fn note(&mut self, file: usize, name: &str, tree: &'f SchemaTree<'f>) {
        let name = name.trim_end_matches('#');
        self.named.insert((file, name.to_owned()), tree);
        let known = self.by_last_part.entry(last_part(name).to_owned()).or_insert(Some(tree));
        known.take_if(|known| known.raw != tree.raw);
    }

    /// Returns the target of a `$ref` that occurs in `from`.
    pub(super) fn find(&self, from: &SchemaTree<'_>, address: &str) -> Option<&'f SchemaTree<'f>> {
        let named = |file, name: &str| self.named.get(&(file, name.to_owned())).copied();
        let (name, fragment) = address.split_once('#').unwrap_or((address, ""));
        let top = match name {
            "" => &self.files[from.file].top,
            // One of the two addresses may be relative.
            name => named(from.file, name).or_else(|| *self.by_last_part.get(last_part(name))?)?,
        };
        let fragment = percent_decode_str(fragment).decode_utf8().ok()?;
        match fragment.strip_prefix('/') {
            Some(pointer) => pointer
                .split('/')
                .try_fold(top, |tree, name| tree.get(&name.replace("~1", "/").replace("~0", "~"))),
            None if fragment.is_empty() => Some(top),
            None => named(top.file, &format!("#{fragment}")),
        }
    }
}

fn last_part(address: &str) -> &str {
    address.rsplit('/').next().unwrap_or(address)
}
