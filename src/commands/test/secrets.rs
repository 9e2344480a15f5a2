//! Makes a configuration loadable on a machine that does not have its secrets.

use std::ops::Range;

use oncesink::config::{Secret, SupportedKindsAndProperties};
use toml::de::{DeTable, DeValue};

/// A placeholder that is valid as a password, a user name and a broker address.
pub(super) const PLACEHOLDER: &str = "not-set:1";

/// Replaces each unresolvable `${env:...}` and `${file:...}` in the connection options with a placeholder.
/// Line numbers do not change, so error messages stay correct.
pub(super) fn with_placeholders(text: &str, known: &SupportedKindsAndProperties<'_>) -> String {
    let mut found = Vec::new();
    // The configuration parser reports invalid TOML later.
    if let Ok(root) = DeTable::parse(text) {
        collect(root.get_ref(), &[], known, &mut found);
    }
    found.sort_by_key(|(span, _)| span.start);
    let mut text = text.to_owned();
    for (span, placeholder) in found.into_iter().rev() {
        text.replace_range(span, &format!("{placeholder:?}"));
    }
    text
}

fn collect(
    table: &DeTable<'_>,
    path: &[&str],
    known: &SupportedKindsAndProperties<'_>,
    found: &mut Vec<(Range<usize>, &'static str)>,
) {
    let kind = table.get("kind").and_then(|kind| kind.get_ref().as_str());
    let url = known.kinds.iter().find(|known| Some(known.name) == kind).map(|kind| kind.example);

    for (key, value) in table {
        let path = [path, &[key.get_ref()]].concat();
        match value.get_ref() {
            DeValue::Table(below) => collect(below, &path, known, found),
            DeValue::String(text) if Secret::parse(text).is_err() => {
                let placeholder = match path[..] {
                    [_, _, "target" | "source", "url"] => url,
                    ["schema_registry", "url"] => Some("https://not-set"),
                    ["kafka" | "schema_registry", ..] | [_, _, "target" | "source", "password"] => {
                        Some(PLACEHOLDER)
                    }
                    _ => None,
                };
                found.extend(placeholder.map(|placeholder| (value.span(), placeholder)));
            }
            _ => {}
        }
    }
}
