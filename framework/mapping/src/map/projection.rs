//! [`Projection`], the parts of a value that a mapping reads, and [`UnmappedFieldPart`], the parts that it
//! does not.
//!
//! Invariant: at any depth, each part of a value is either read or unmapped. A value is only parsed as deeply
//! as the projection goes.

use std::borrow::Cow;
use std::collections::BTreeMap;

use oncesink_engine::internal::names;
use oncesink_engine::internal::path::element_index;

use crate::decode::error::RecordError;
use crate::decode::json::{all_fields, check_unique, elements, fields};
use crate::value;

/// The parts of a JSON value that are read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Projection {
    /// The whole value is read.
    All,
    /// Only these fields are read, each as far as its own projection says.
    Below(BTreeMap<String, Self>),
}

/// How much of a value is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Coverage {
    None,
    Part,
    All,
}

impl Default for Projection {
    fn default() -> Self {
        Self::Below(BTreeMap::new())
    }
}

impl Projection {
    /// Adds a path to the parts that are read.
    pub(crate) fn add(&mut self, path: &[String]) {
        match (self, path.split_first()) {
            (Self::All, _) => {}
            (whole, None) => *whole = Self::All,
            (Self::Below(fields), Some((name, rest))) => fields.entry(name.clone()).or_default().add(rest),
        }
    }

    /// Adds everything that another projection reads.
    pub(crate) fn merge(&mut self, other: &Self) {
        match (self, other) {
            (Self::Below(own), Self::Below(others)) => {
                others.iter().for_each(|(name, used)| own.entry(name.clone()).or_default().merge(used))
            }
            (whole, _) => *whole = Self::All,
        }
    }

    /// Returns whether any part of this field is read.
    pub(crate) fn reads(&self, field: &str) -> bool {
        match self {
            Self::All => true,
            Self::Below(fields) => fields.contains_key(field),
        }
    }

    /// Returns whether all of this field is read.
    pub(crate) fn reads_whole(&self, field: &str) -> bool {
        self.of_field(field) == Some(&Self::All)
    }

    /// Returns the parts of this field that are read, if there are any.
    pub(crate) fn of_field(&self, field: &str) -> Option<&Self> {
        match self {
            Self::All => Some(self),
            Self::Below(fields) => fields.get(field),
        }
    }

    /// Returns whether it is certain that only nulls are left of a value. This test only saves time.
    pub(crate) fn reads_all_of(&self, raw: &str) -> bool {
        let Self::Below(used) = self else { return true };
        let is_read = |name: &str, raw: &str| used.get(name).is_some_and(|parts| parts.reads_all_of(raw));
        value::is_null(raw) || all_fields(raw, |name, raw| is_read(name, raw) || value::is_null(raw))
    }

    /// Returns how much of the value at a path is read.
    pub(crate) fn coverage(&self, path: &[Cow<'_, str>]) -> Coverage {
        match (self, path.split_first()) {
            (Self::All, _) => Coverage::All,
            (Self::Below(_), None) => Coverage::Part,
            (Self::Below(fields), Some((name, rest))) => {
                fields.get(&**name).map_or(Coverage::None, |parts| parts.coverage(rest))
            }
        }
    }

    /// Returns whether the value at a path is read by position, as an array can be.
    pub(crate) fn selects_element(&self, path: &[Cow<'_, str>]) -> bool {
        let Self::Below(fields) = self else { return false };
        match path.split_first() {
            Some((name, rest)) => fields.get(&**name).is_some_and(|parts| parts.selects_element(rest)),
            None => fields.keys().any(|name| element_index(name).is_some()),
        }
    }

    /// Returns whether a value is an array, and nothing is left of any of its elements.
    fn reads_all_elements(&self, raw: &str) -> bool {
        let is_read = |(nth, element): (usize, &&str)| {
            self.of_field(&nth.to_string()).is_some_and(|parts| matches!(parts.unmapped(element), Ok(None)))
        };
        raw.starts_with('[')
            && self.selects_element(&[])
            && elements(raw).is_ok_and(|all| all.iter().enumerate().all(is_read))
    }

    /// Returns what is not read of a value. Null leaves nothing. An array is left whole unless all of it is
    /// read, so that its elements keep their positions. Any other value without fields is left whole.
    pub(crate) fn unmapped<'b>(&self, raw: &'b str) -> Result<Option<UnmappedFieldPart<'b>>, RecordError> {
        self.left_of(raw, false)
    }

    /// Like [`Self::unmapped`]. If the result `is_merged` into a stored document, an array is always left,
    /// because it must replace the stored one.
    pub(crate) fn left_of<'b>(
        &self,
        raw: &'b str,
        is_merged: bool,
    ) -> Result<Option<UnmappedFieldPart<'b>>, RecordError> {
        if *self == Self::All || value::is_null(raw) || (!is_merged && self.reads_all_elements(raw)) {
            return Ok(None);
        }
        if !raw.starts_with('{') {
            return Ok(Some(UnmappedFieldPart::Whole(raw)));
        }
        // The syntax has already been checked as part of the whole record.
        let left = self.left_of_fields(fields(raw).unwrap_or_default(), is_merged)?;
        Ok((!left.is_empty()).then_some(UnmappedFieldPart::Fields(left)))
    }

    /// Returns what is not read of an object with these fields.
    pub(crate) fn unmapped_of<'b>(
        &self,
        fields: Vec<(Cow<'b, str>, &'b str)>,
    ) -> Result<UnmappedFields<'b>, RecordError> {
        self.left_of_fields(fields, false)
    }

    /// Does the same as [`Self::left_of`] for an object with these fields.
    pub(crate) fn left_of_fields<'b>(
        &self,
        fields: Vec<(Cow<'b, str>, &'b str)>,
        is_merged: bool,
    ) -> Result<UnmappedFields<'b>, RecordError> {
        let Self::Below(used) = self else { return Ok(Vec::new()) };
        check_unique(&fields)?;
        let mut left = Vec::new();
        for (name, raw) in fields {
            match used.get(name.as_ref()) {
                None => left.push((name, UnmappedFieldPart::Whole(raw))),
                Some(used) => left.extend(used.left_of(raw, is_merged)?.map(|rest| (name, rest))),
            }
        }
        Ok(left)
    }
}

/// The fields that no column takes, or takes only in part.
pub(crate) type UnmappedFields<'b> = Vec<(Cow<'b, str>, UnmappedFieldPart<'b>)>;

/// The part of a field that no column takes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum UnmappedFieldPart<'b> {
    /// The whole value, as it was received.
    Whole(&'b str),
    /// An object without the parts that are read.
    Fields(UnmappedFields<'b>),
}

impl UnmappedFieldPart<'_> {
    /// Returns whether the part consists only of nulls, and of the arrays and objects around them.
    pub(crate) fn is_hollow(&self) -> bool {
        fn is_hollow(value: &serde_json::Value) -> bool {
            match value {
                serde_json::Value::Array(elements) => elements.iter().all(is_hollow),
                serde_json::Value::Object(members) => members.values().all(is_hollow),
                scalar => scalar.is_null(),
            }
        }

        match self {
            Self::Whole(raw) => serde_json::from_str(raw).is_ok_and(|value| is_hollow(&value)),
            Self::Fields(fields) => fields.iter().all(|(_, part)| part.is_hollow()),
        }
    }
}

/// Returns the paths of unmapped fields, with dots between the names. It returns at most
/// [`names::COLLECTED_MAX`].
pub(crate) fn paths(left: &[(Cow<'_, str>, UnmappedFieldPart<'_>)]) -> Vec<String> {
    let mut places = Vec::new();
    add_paths(left, "", &mut places);
    places
}

fn add_paths(left: &[(Cow<'_, str>, UnmappedFieldPart<'_>)], above: &str, places: &mut Vec<String>) {
    for (name, rest) in left {
        if places.len() == names::COLLECTED_MAX {
            return;
        }
        let place = format!("{above}{name}");
        match rest {
            UnmappedFieldPart::Whole(_) => places.push(place),
            UnmappedFieldPart::Fields(fields) => add_paths(fields, &format!("{place}."), places),
        }
    }
}

/// Writes unmapped fields as one JSON object, with their values as they were received.
pub(crate) fn write_object(left: &[(Cow<'_, str>, UnmappedFieldPart<'_>)], out: &mut String) {
    out.push('{');
    for (nth, (name, rest)) in left.iter().enumerate() {
        if nth > 0 {
            out.push(',');
        }
        out.push_str(&serde_json::Value::from(name.as_ref()).to_string());
        out.push(':');
        match rest {
            UnmappedFieldPart::Whole(raw) => out.push_str(raw),
            UnmappedFieldPart::Fields(fields) => write_object(fields, out),
        }
    }
    out.push('}');
}

#[cfg(test)]
mod tests {
    use oncesink_engine::Reason;

    use super::*;

    fn used(paths: &[&str]) -> Projection {
        let mut used = Projection::default();
        for path in paths {
            used.add(&path.split('.').map(str::to_owned).collect::<Vec<_>>());
        }
        used
    }

    #[test]
    fn unmapped_fields_are_listed_and_kept_at_any_depth() {
        let raw =
            r#"{"id":1,"name":"Zoe","address":{"city":"Ulm","geo":{"lat":1,"lon":2}},"tags":[{"a":1}]}"#;
        for (read, places_left, object) in [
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
            let left = used(&read).unmapped(raw).unwrap();
            let Some(UnmappedFieldPart::Fields(left)) = left else {
                assert_eq!((left, places_left.len()), (None, 0), "{read:?}");
                continue;
            };
            let mut gathered = String::new();
            write_object(&left, &mut gathered);
            assert_eq!(
                (paths(&left), gathered.as_str()),
                (places_left.iter().map(|p| (*p).to_owned()).collect(), object),
                "{read:?}"
            );
        }
    }

    #[test]
    fn unmapped_scalar_is_kept_and_null_is_dropped() {
        let used = used(&["a.b"]);
        assert_eq!(used.unmapped("7").unwrap(), Some(UnmappedFieldPart::Whole("7")));
        assert_eq!((used.unmapped("null").unwrap(), used.unmapped("{}").unwrap()), (None, None));
        let left = used.unmapped(r#"{"a":[1]}"#).unwrap();
        assert_eq!(
            left,
            Some(UnmappedFieldPart::Fields(vec![("a".into(), UnmappedFieldPart::Whole("[1]"))]))
        );
        assert_eq!(used.unmapped(r#"{"a":{"b":1,"b":2}}"#).unwrap_err().reason, Reason::InvalidJson);
    }

    #[test]
    fn number_of_listed_paths_is_limited() {
        let fields: Vec<String> = (0..1000).map(|nth| format!("\"f{nth}\":0")).collect();
        let raw = format!("{{\"a\":{{{}}}}}", fields.join(","));
        let Some(UnmappedFieldPart::Fields(left)) = Projection::default().unmapped(&raw).unwrap() else {
            panic!("nothing left")
        };
        assert_eq!(paths(&left), ["a"]);
        let Some(UnmappedFieldPart::Fields(left)) = used(&["a.x"]).unmapped(&raw).unwrap() else {
            panic!("nothing left")
        };
        assert_eq!(paths(&left).len(), names::COLLECTED_MAX);
    }
}
