//! What is asked for of a value, and what is left of it.
//!
//! Invariant: each part of a value is either asked for or left, at any depth. Must not: read a value further than it is asked for.

use std::borrow::Cow;
use std::collections::BTreeMap;

use oncesink_engine::names;

use crate::decode::json::{Refusal, fields, unique};
use crate::value;

/// What is asked for of a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Used {
    /// The whole of it.
    All,
    /// Places below these fields.
    Below(BTreeMap<String, Self>),
}

impl Default for Used {
    fn default() -> Self {
        Self::Below(BTreeMap::new())
    }
}

impl Used {
    /// Asks for a place.
    pub(crate) fn ask(&mut self, path: &[String]) {
        match (self, path.split_first()) {
            (Self::All, _) => {}
            (whole, None) => *whole = Self::All,
            (Self::Below(fields), Some((name, rest))) => fields.entry(name.clone()).or_default().ask(rest),
        }
    }

    /// Asks for all that another one does.
    pub(crate) fn join(&mut self, other: &Self) {
        match (self, other) {
            (Self::Below(own), Self::Below(others)) => {
                others.iter().for_each(|(name, used)| own.entry(name.clone()).or_default().join(used))
            }
            (whole, _) => *whole = Self::All,
        }
    }

    /// Whether something is asked for of this field.
    pub(crate) fn asks(&self, field: &str) -> bool {
        match self {
            Self::All => true,
            Self::Below(fields) => fields.contains_key(field),
        }
    }

    /// Whether the whole of this field is asked for.
    pub(crate) fn takes(&self, field: &str) -> bool {
        match self {
            Self::All => true,
            Self::Below(fields) => fields.get(field) == Some(&Self::All),
        }
    }

    /// What is left of a value. Null has nothing to leave; anything else without fields is left as it is.
    pub(crate) fn left<'b>(&self, raw: &'b str) -> Result<Option<Left<'b>>, Refusal> {
        if *self == Self::All || value::is_null(raw) {
            return Ok(None);
        }
        if !raw.starts_with('{') {
            return Ok(Some(Left::Whole(raw)));
        }
        // The value was checked as a whole.
        let left = self.left_of(fields(raw).unwrap_or_default())?;
        Ok((!left.is_empty()).then_some(Left::Fields(left)))
    }

    /// What is left of an object's fields.
    pub(crate) fn left_of<'b>(
        &self,
        fields: Vec<(Cow<'b, str>, &'b str)>,
    ) -> Result<LeftFields<'b>, Refusal> {
        let Self::Below(used) = self else { return Ok(Vec::new()) };
        unique(&fields)?;
        let mut left = Vec::new();
        for (name, raw) in fields {
            match used.get(name.as_ref()) {
                None => left.push((name, Left::Whole(raw))),
                Some(used) => left.extend(used.left(raw)?.map(|rest| (name, rest))),
            }
        }
        Ok(left)
    }
}

/// Fields that nobody asked for, or of which something is left.
pub(crate) type LeftFields<'b> = Vec<(Cow<'b, str>, Left<'b>)>;

/// What nobody asked for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Left<'b> {
    /// A value as it was received.
    Whole(&'b str),
    /// An object without what was asked for of it.
    Fields(LeftFields<'b>),
}

/// The places of what is left, with dots between names; as many as a message tells, and one more where there are more.
pub(crate) fn places(left: &[(Cow<'_, str>, Left<'_>)]) -> Vec<String> {
    let mut places = Vec::new();
    add_places(left, "", &mut places);
    places
}

fn add_places(left: &[(Cow<'_, str>, Left<'_>)], above: &str, places: &mut Vec<String>) {
    for (name, rest) in left {
        if places.len() > names::SHOWN {
            return;
        }
        let place = format!("{above}{name}");
        match rest {
            Left::Whole(_) => places.push(place),
            Left::Fields(fields) => add_places(fields, &format!("{place}."), places),
        }
    }
}

/// The same as one JSON object, values as they were received.
pub(crate) fn gather(left: &[(Cow<'_, str>, Left<'_>)], out: &mut String) {
    out.push('{');
    for (nth, (name, rest)) in left.iter().enumerate() {
        if nth > 0 {
            out.push(',');
        }
        out.push_str(&serde_json::Value::from(name.as_ref()).to_string());
        out.push(':');
        match rest {
            Left::Whole(raw) => out.push_str(raw),
            Left::Fields(fields) => gather(fields, out),
        }
    }
    out.push('}');
}

#[cfg(test)]
mod tests {
    use oncesink_engine::Reason;

    use super::*;

    fn used(paths: &[&str]) -> Used {
        let mut used = Used::default();
        for path in paths {
            used.ask(&path.split('.').map(str::to_owned).collect::<Vec<_>>());
        }
        used
    }

    #[test]
    fn what_is_left_is_named_and_kept_at_any_depth() {
        let raw =
            r#"{"id":1,"name":"Zoe","address":{"city":"Ulm","geo":{"lat":1,"lon":2}},"tags":[{"a":1}]}"#;
        for (paths, places_left, object) in [
            (
                vec!["id"],
                vec!["name", "address", "tags"],
                r#"{"name":"Zoe","address":{"city":"Ulm","geo":{"lat":1,"lon":2}},"tags":[{"a":1}]}"#,
            ),
            (
                vec!["id", "name", "tags", "address.geo.lat"],
                vec!["address.city", "address.geo.lon"],
                r#"{"address":{"city":"Ulm","geo":{"lon":2}}}"#,
            ),
            (vec!["id", "name", "address.geo", "address", "tags"], vec![], ""),
            (vec!["id", "name.first", "address", "tags"], vec!["name"], r#"{"name":"Zoe"}"#),
        ] {
            let left = used(&paths).left(raw).unwrap();
            let Some(Left::Fields(left)) = left else {
                assert_eq!((left, places_left.len()), (None, 0), "{paths:?}");
                continue;
            };
            let mut gathered = String::new();
            gather(&left, &mut gathered);
            assert_eq!(
                (places(&left), gathered.as_str()),
                (places_left.iter().map(|p| (*p).to_owned()).collect(), object),
                "{paths:?}"
            );
        }
    }

    #[test]
    fn a_value_without_fields_is_left_as_it_is_and_null_leaves_nothing() {
        let used = used(&["a.b"]);
        assert_eq!(used.left("7").unwrap(), Some(Left::Whole("7")));
        assert_eq!((used.left("null").unwrap(), used.left("{}").unwrap()), (None, None));
        let left = used.left(r#"{"a":[1]}"#).unwrap();
        assert_eq!(left, Some(Left::Fields(vec![("a".into(), Left::Whole("[1]"))])));
        assert_eq!(used.left(r#"{"a":{"b":1,"b":2}}"#).unwrap_err().0, Reason::InvalidJson);
    }

    #[test]
    fn no_more_places_are_made_than_told() {
        let fields: Vec<String> = (0..1000).map(|nth| format!("\"f{nth}\":0")).collect();
        let raw = format!("{{\"a\":{{{}}}}}", fields.join(","));
        let Some(Left::Fields(left)) = Used::default().left(&raw).unwrap() else { panic!("nothing left") };
        assert_eq!(places(&left), ["a"]);
        let Some(Left::Fields(left)) = used(&["a.x"]).left(&raw).unwrap() else { panic!("nothing left") };
        assert_eq!(places(&left).len(), names::SHOWN + 1);
    }
}
