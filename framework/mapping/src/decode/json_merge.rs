//! Merges and compares the JSON objects in a column for unknown fields.
//!
//! Two objects are merged field by field, at any depth. Any other value, including null and an array, replaces
//! the earlier one. The SQL in `dialect::json` follows the same rule.
//!
//! Invariant: the text of a number or a string is never changed.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::json;
use crate::value::{self, Decimal};

/// The deepest nesting that every database can merge. It also limits the recursion in this module.
pub(crate) const DEPTH_MAX: usize = 30;

/// Returns the fields of an object, or `None` for any other value.
pub(crate) fn object(raw: &str) -> Option<BTreeMap<Cow<'_, str>, &str>> {
    raw.starts_with('{').then(|| json::fields(raw).ok()).flatten().map(BTreeMap::from_iter)
}

/// Returns whether objects and arrays are nested more than [`DEPTH_MAX`] levels deep.
pub(crate) fn is_too_deep(raw: &str) -> bool {
    let (mut depth, mut is_in_string, mut is_escaped) = (0_usize, false, false);
    raw.bytes().any(|byte| {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = true,
            b'"' => is_in_string = !is_in_string,
            b'{' | b'[' if !is_in_string => depth += 1,
            b'}' | b']' if !is_in_string => depth = depth.saturating_sub(1),
            _ => {}
        }
        depth > DEPTH_MAX
    })
}

/// Merges a later value into an earlier one. The later one must come from a mapping, which limits its depth.
pub fn merge(earlier: &str, later: &str) -> String {
    let (Some(earlier), Some(later)) = (object(earlier.trim_ascii()), object(later)) else {
        return later.to_owned();
    };

    let mut fields = BTreeMap::from_iter(earlier.into_iter().map(|(name, raw)| (name, raw.to_owned())));
    for (name, raw) in later {
        let field = fields.entry(name).or_default();
        *field = merge(field, raw);
    }

    let fields = fields.iter().map(|(name, raw)| format!("{}:{raw}", json::string(name)));
    format!("{{{}}}", Vec::from_iter(fields).join(","))
}

/// Returns whether two values can be merged with each other before they are merged into a stored one. They
/// cannot if the earlier one replaces a stored object, and the later one begins a new object in its place.
pub(crate) fn can_combine(earlier: &str, later: &str) -> bool {
    object(later).is_none_or(|later| {
        object(earlier).is_some_and(|earlier| {
            later.iter().all(|(name, raw)| earlier.get(name).is_none_or(|before| can_combine(before, raw)))
        })
    })
}

/// Returns whether two texts are the same JSON value, apart from spacing, escapes and the order of fields. With
/// `ignores_nulls`, a field that is null, or an object of such fields, equals an absent one.
pub fn is_equivalent(one: &str, other: &str, ignores_nulls: bool) -> bool {
    one == other
        || ([one, other].iter().all(|raw| !is_too_deep(raw) && json::is_value(raw))
            && is_same(one.trim_ascii(), other.trim_ascii(), ignores_nulls))
}

fn is_same(one: &str, other: &str, ignores_nulls: bool) -> bool {
    let fields = |raw| {
        let mut fields = object(raw)?;
        fields.retain(|_, raw| !(ignores_nulls && has_no_value(raw)));
        Some(fields)
    };
    match (one.bytes().next(), other.bytes().next()) {
        _ if one == other => true,
        (Some(b'{'), Some(b'{')) => fields(one).zip(fields(other)).is_some_and(|(one, other)| {
            one.keys().eq(other.keys())
                && one.values().zip(other.values()).all(|(one, other)| is_same(one, other, ignores_nulls))
        }),
        (Some(b'['), Some(b'[')) => {
            json::elements(one).ok().zip(json::elements(other).ok()).is_some_and(|(one, other)| {
                one.len() == other.len()
                    && one.iter().zip(other).all(|(one, other)| is_same(one, other, false))
            })
        }
        (Some(b'"'), Some(b'"')) => value::text(one).is_ok_and(|text| Some(text) == value::text(other).ok()),
        _ => Decimal::parse(one).is_some_and(|number| Some(number) == Decimal::parse(other)),
    }
}

fn has_no_value(raw: &str) -> bool {
    raw == "null" || object(raw).is_some_and(|fields| fields.into_values().all(has_no_value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn combining_two_records_first_gives_the_same_result() {
        let values =
            ["{}", r#"{"a":null}"#, r#"{"a":{}}"#, r#"{"a":{"x":1}}"#, r#"{"a":{"x":{"y":2}},"b":[1]}"#];
        for stored in values {
            for earlier in values {
                for later in values.into_iter().filter(|later| can_combine(earlier, later)) {
                    assert_eq!(merge(&merge(stored, earlier), later), merge(stored, &merge(earlier, later)));
                }
            }
        }
    }

    #[test]
    fn only_the_spelling_of_equivalent_values_differs() {
        assert!(is_equivalent(r#"{"a":[1.0],"é":"\""}"#, r#"{"\u00e9": "\u0022", "a": [1]}"#, false));
        assert!(is_equivalent(r#"{"a":{"b":null}}"#, "{}", true));
        for (one, other) in [
            (r#"{"a":null}"#, "{}"),
            ("1", "\"1\""),
            ("[1]", "[1,2]"),
            ("0.1", "0.10000000000000000001"),
            ("{", "{}"),
        ] {
            assert!(!is_equivalent(one, other, false), "{one} {other}");
        }
    }

    #[test]
    fn brackets_in_strings_are_not_nesting() {
        let brackets = "[".repeat(DEPTH_MAX + 1);
        assert!(is_too_deep(&brackets) && !is_too_deep(&format!(r#""\"{brackets}""#)));
    }
}
