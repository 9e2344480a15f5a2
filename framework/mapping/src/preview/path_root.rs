//! [`PathRoot`], a sampled part of a record in which field paths are looked up, and the hint that says what
//! the records have instead of a missing path.

use oncesink_engine::internal::config::nearest;
use oncesink_engine::internal::names;
use oncesink_engine::internal::path::Path;

use crate::config::FieldPath;
use crate::decode::json::{below, fields};
use crate::value;

/// The part of a record at which a field path begins.
pub(super) enum PathRoot<'r> {
    /// The JSON text of a value, a row or a key.
    Json(&'r str),
    /// The names of a record's headers.
    Headers(Vec<String>),
}

impl PathRoot<'_> {
    /// Returns the JSON at a path, or the name of the header that the path names.
    pub(super) fn at(&self, names: &[String]) -> Option<&str> {
        match self {
            Self::Json(raw) => below(raw, names),
            Self::Headers(headers) => {
                let name = names.first()?;
                headers.iter().find(|header| *header == name).map(String::as_str)
            }
        }
    }

    pub(super) fn has(&self, names: &[String]) -> bool {
        self.at(names).is_some()
    }
}

/// Describes what the records have at the first step of the path that they lack. The result is empty if they
/// have nothing there.
pub(super) fn describe_alternatives(path: &FieldPath, names: &[String], roots: &[PathRoot<'_>]) -> String {
    let root = match path {
        FieldPath::Record(Path::Header(_)) => {
            return describe_fields("a record", &header_names(roots), names.last());
        }
        FieldPath::Record(Path::Key(_)) => "the key",
        FieldPath::Row(_) => "the row",
        _ => "the value",
    };

    // Walk up the path until some record has something.
    for depth in (0..names.len()).rev() {
        let above = names.get(..depth).unwrap_or_default();
        let parent = above.last().map_or(root, String::as_str);

        let mut present: Vec<String> = Vec::new();
        let mut shape = None;
        for raw in roots.iter().filter_map(|root| root.at(above)) {
            match fields(raw) {
                Ok(fields) => fields.iter().for_each(|(name, _)| add_name(&mut present, name)),
                Err(_) if value::is_null(raw) => {}
                Err(_) => shape = Some(value::shape(raw)),
            }
        }

        if !present.is_empty() {
            return describe_fields(parent, &present, names.get(depth));
        }
        if let Some(shape) = shape {
            return format!("{} is {shape}", names::kept(parent));
        }
    }
    String::new()
}

fn header_names(roots: &[PathRoot<'_>]) -> Vec<String> {
    let mut present = Vec::new();
    for root in roots {
        if let PathRoot::Headers(headers) = root {
            headers.iter().for_each(|name| add_name(&mut present, name));
        }
    }
    present
}

/// Adds a name to a list for a message, unless it is there already or the list is full.
pub(super) fn add_name(present: &mut Vec<String>, name: &str) {
    if present.len() < names::COLLECTED_MAX && !present.iter().any(|one| one == name) {
        present.push(names::kept(name));
    }
}

/// Returns a hint such as `customer has id, name, address; did you mean name?`.
fn describe_fields(parent: &str, present: &[String], wanted: Option<&String>) -> String {
    if present.is_empty() {
        return format!("{} has no fields", names::kept(parent));
    }
    let near = wanted.and_then(|wanted| nearest(wanted, present.iter().map(String::as_str)));
    let near = near.map(|near| format!("; did you mean {near}?")).unwrap_or_default();
    format!("{} has {}{near}", names::kept(parent), names::list(present.iter().map(String::as_str)))
}
