//! Field paths, which address a part of a record: `value.customer.id`, `key.id`, `header.trace`, `topic`,
//! `partition`, `offset` or `timestamp`.
//!
//! A name that contains a dot is quoted, as in `value."customer.id"`. In an array, a number selects an
//! element, as in `value.tags.0`.

use std::fmt;

/// A field path, which addresses a part of a record.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Path {
    /// A field of the value. An empty list addresses the whole value.
    Value(Vec<String>),
    /// A field of the key. An empty list addresses the whole key.
    Key(Vec<String>),
    /// The last value of a header.
    Header(String),
    /// The topic's name.
    Topic,
    /// The partition's number.
    Partition,
    /// The record's offset.
    Offset,
    /// The record's timestamp, in milliseconds since the Unix epoch.
    Timestamp,
}

impl Path {
    /// Parses a field path.
    ///
    /// # Errors
    /// Returns a message for the user if the text is not a valid path.
    pub fn parse(text: &str) -> Result<Self, String> {
        Self::parse_or(text, |message| message)
    }

    /// Like [`Path::parse`], for a caller that accepts more than paths. If the text names no part of a
    /// record, `if_unknown` can extend the message, which ends with the list of known paths.
    ///
    /// # Errors
    /// Fails like [`Path::parse`].
    pub fn parse_or(text: &str, if_unknown: impl Fn(String) -> String) -> Result<Self, String> {
        let unknown = || {
            if_unknown(format!(
                "unknown path {text:?}; expected one of: value.<field>, key.<field>, header.<name>, topic, \
                 partition, offset, timestamp"
            ))
        };

        let names = names(text).ok_or_else(unknown)?;
        let (first, below) = names.split_first().ok_or_else(unknown)?;
        let rest: Vec<String> = below.iter().map(|name| name.text.to_owned()).collect();
        let index = below.iter().position(PathSegment::is_index);

        match (first.text, rest.as_slice()) {
            ("value" | "key", _) if index.is_some() => Err(array_index_error(text, first.text, &rest, index)),
            ("value", _) => Ok(Self::Value(rest)),
            ("key", _) => Ok(Self::Key(rest)),
            // A header name is taken literally, including any dots.
            ("header", [_, ..]) => {
                Ok(Self::Header(text.get("header.".len()..).unwrap_or_default().trim_matches('"').to_owned()))
            }
            ("topic", []) => Ok(Self::Topic),
            ("partition", []) => Ok(Self::Partition),
            ("offset", []) => Ok(Self::Offset),
            ("timestamp", []) => Ok(Self::Timestamp),
            _ => Err(unknown()),
        }
    }
}

impl fmt::Display for Path {
    /// Formats the path as it is written in the configuration file.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (first, names): (_, &[String]) = match self {
            Self::Value(names) => ("value", names),
            Self::Key(names) => ("key", names),
            Self::Header(name) => return write!(f, "header.{name}"),
            Self::Topic => ("topic", &[]),
            Self::Partition => ("partition", &[]),
            Self::Offset => ("offset", &[]),
            Self::Timestamp => ("timestamp", &[]),
        };
        f.write_str(first)?;
        names.iter().try_for_each(|name| {
            if name.contains(['.', '[', '"']) { write!(f, ".\"{name}\"") } else { write!(f, ".{name}") }
        })
    }
}

/// Returns the position that a segment of a field path selects in an array. The first one is 0.
pub fn element_index(name: &str) -> Option<usize> {
    matches!(name.as_bytes(), [b'0'] | [b'1'..=b'9', ..]).then(|| name.parse().ok())?
}

/// One segment of a field path.
struct PathSegment<'t> {
    text: &'t str,
    quoted: bool,
}

impl PathSegment<'_> {
    /// Returns whether the segment looks like an array index, such as `lines[0]` or `lines[*]`.
    fn is_index(&self) -> bool {
        !self.quoted && self.text.ends_with(']') && self.text.contains('[')
    }
}

/// Returns the error for a path with brackets, which would otherwise be treated as a field name and
/// never found.
fn array_index_error(text: &str, first: &str, names: &[String], index: Option<usize>) -> String {
    let name = index.and_then(|index| names.get(index)).map_or("", String::as_str);
    let array: Vec<&str> = names.iter().take(index.unwrap_or(0)).map(String::as_str).collect();
    let array =
        [&[first], array.as_slice(), &[name.split('[').next().unwrap_or_default()]].concat().join(".");
    format!(
        "{text}: a field path has no brackets. Write \"{array}.0\" for the first element of an array, or \"{array}\" \
         for all of it. If the field is really named {name}, put it in double quotes and the path in single \
         quotes: '{}'",
        text.replacen(name, &format!("\"{name}\""), 1)
    )
}

/// Splits a path at its dots. A quoted segment may contain dots. Returns `None` for an empty segment or an
/// unclosed quote.
fn names(text: &str) -> Option<Vec<PathSegment<'_>>> {
    let mut names = Vec::new();
    let mut rest = text;
    loop {
        let quoted = rest.starts_with('"');
        let (text, after) = match rest.strip_prefix('"') {
            Some(quoted) => quoted.split_once('"')?,
            None => rest.split_at(rest.find('.').unwrap_or(rest.len())),
        };
        if text.is_empty() {
            return None;
        }
        names.push(PathSegment { text, quoted });
        match after.strip_prefix('.') {
            Some(after) => rest = after,
            None if after.is_empty() => return Some(names),
            None => return None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn valid_paths_are_parsed() {
        let owned = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
        for (text, expected) in [
            ("value", Path::Value(vec![])),
            ("value.a", Path::Value(owned(&["a"]))),
            ("value.customer.id", Path::Value(owned(&["customer", "id"]))),
            ("value.\"a.b\".c", Path::Value(owned(&["a.b", "c"]))),
            ("key", Path::Key(vec![])),
            ("key.id", Path::Key(owned(&["id"]))),
            ("header.trace.id", Path::Header("trace.id".to_owned())),
            ("header.\"x y\"", Path::Header("x y".to_owned())),
            ("topic", Path::Topic),
            ("offset", Path::Offset),
        ] {
            assert_eq!(Path::parse(text), Ok(expected), "{text}");
            assert_eq!(Path::parse(&Path::parse(text).unwrap().to_string()), Path::parse(text), "{text}");
        }
    }

    #[test]
    fn brackets_are_rejected_unless_they_are_part_of_a_quoted_name() {
        for (text, array) in [("value.lines[0].qty", "\"value.lines\""), ("key.a.tags[*]", "\"key.a.tags\"")]
        {
            let refusal = Path::parse(text).unwrap_err();
            assert!(refusal.contains("has no brackets") && refusal.contains(array), "{refusal}");
        }
        assert!(Path::parse("value.lines[0].qty").unwrap_err().ends_with(r#"'value."lines[0]".qty'"#));
        let quoted = Path::parse("value.\"lines[0]\".qty");
        assert_eq!(quoted, Ok(Path::Value(vec!["lines[0]".to_owned(), "qty".to_owned()])));
        assert_eq!(Path::parse("header.x[0]"), Ok(Path::Header("x[0]".to_owned())));
    }

    #[test]
    fn invalid_paths_are_rejected() {
        for text in
            ["", "body.x", "value.", "value..a", ".value", "topic.x", "header", "value.\"a", "Value.a"]
        {
            assert!(Path::parse(text).is_err(), "{text}");
        }
    }
}
