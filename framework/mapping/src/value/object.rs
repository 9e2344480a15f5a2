//! [`TypedObject`], an object whose fields a decoder has read as typed values.
//!
//! Invariant: its JSON is what the decoder would have written. It is printed on demand, and at most once.

use std::cell::OnceCell;

use super::Value;

/// A nested record of Avro or Protobuf, or a line of CSV. None of its values is itself such an object.
#[derive(Debug)]
pub(crate) struct TypedObject<'v> {
    /// No name occurs twice. Objects of one type share this list, so its address can be the key of a cache.
    pub(crate) names: &'v [String],
    pub(crate) values: &'v [Value<'v>],
    /// A cell of `&'v str` would keep the lifetime of a [`Value`] from being shortened.
    json: &'v OnceCell<String>,
}

impl<'v> TypedObject<'v> {
    /// `json` is an empty cell that no other object uses.
    pub(crate) fn new(names: &'v [String], values: &'v [Value<'v>], json: &'v OnceCell<String>) -> Self {
        Self { names, values, json }
    }

    #[inline(never)]
    pub(crate) fn json(&self) -> &'v str {
        self.json.get_or_init(|| {
            let mut out = vec![b'{'];
            for (name, value) in self.names.iter().zip(self.values) {
                Value::Text(name).write_json(&mut out);
                out.push(b':');
                value.write_json(&mut out);
                out.push(b',');
            }
            out.pop_if(|last| *last == b',');
            out.push(b'}');

            // The printer only writes UTF-8.
            String::from_utf8(out).unwrap_or_default()
        })
    }

    /// Returns a size that the JSON does not exceed, without printing it.
    pub(crate) fn json_size_max(&self) -> usize {
        const ESCAPE: usize = r"\u0000".len();
        /// This covers the quotes, the colon and the comma, and any number but a decimal.
        const FIELD: usize = 32;
        /// A decimal can have a hundred zeros after its point.
        const DECIMAL: usize = 128;

        let size = |(name, value): (&String, &Value<'_>)| {
            let content = match *value {
                Value::Text(text) | Value::Quoted(text) | Value::Json(text) => text.len(),
                Value::Bytes(bytes) => bytes.len(),
                Value::Decimal(..) => DECIMAL,
                _ => 0,
            };
            FIELD + ESCAPE * (name.len() + content)
        };
        "{}".len() + self.names.iter().zip(self.values).map(size).sum::<usize>()
    }

    #[cfg(test)]
    pub(crate) fn is_printed(&self) -> bool {
        self.json.get().is_some()
    }
}

impl PartialEq for TypedObject<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.json() == other.json()
    }
}
