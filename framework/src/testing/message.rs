//! The test records that a connector author passes to the kit.

use oncesink_engine::SliceBuilder;

/// The base for the timestamps of records that have none, in milliseconds since the Unix epoch.
const BASE_TIMESTAMP: i64 = 1_700_000_000_000;

/// The key, value, headers and timestamp of a test record. The kit assigns the topic, partition and offset.
///
/// A string or a byte vector converts into a record with that value, as in `"{\"id\":1}".into()`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TestRecord {
    pub(crate) key: Option<Vec<u8>>,
    pub(crate) value: Option<Vec<u8>>,
    pub(crate) headers: Vec<(String, Option<Vec<u8>>)>,
    pub(crate) timestamp: Option<i64>,
}

impl TestRecord {
    /// Creates a record with this value and no key.
    pub fn value(value: impl Into<Vec<u8>>) -> Self {
        Self { value: Some(value.into()), ..Self::default() }
    }

    /// Creates a record with this key and no value.
    pub fn tombstone(key: impl Into<Vec<u8>>) -> Self {
        Self { key: Some(key.into()), ..Self::default() }
    }

    /// Sets the key.
    #[must_use]
    pub fn key(mut self, key: impl Into<Vec<u8>>) -> Self {
        self.key = Some(key.into());
        self
    }

    /// Adds a header.
    #[must_use]
    pub fn header(mut self, name: &str, value: impl Into<Vec<u8>>) -> Self {
        self.headers.push((name.to_owned(), Some(value.into())));
        self
    }

    /// Sets the timestamp in milliseconds since the Unix epoch. By default, the kit assigns one.
    #[must_use]
    pub fn timestamp(mut self, milliseconds: i64) -> Self {
        self.timestamp = Some(milliseconds);
        self
    }

    pub(crate) fn append_to(&self, slice: &mut SliceBuilder, offset: i64) {
        let headers = self.headers.iter().map(|(name, value)| (name.as_bytes(), value.as_deref()));
        let timestamp = self.timestamp.unwrap_or(BASE_TIMESTAMP + offset);
        slice.push(offset, Some(timestamp), Some(0), self.key.as_deref(), self.value.as_deref(), headers);
    }

    /// Returns a tombstone with the same key.
    pub(crate) fn without_value(&self) -> Self {
        Self { value: None, ..self.clone() }
    }
}

impl From<&str> for TestRecord {
    fn from(value: &str) -> Self {
        Self::value(value)
    }
}

impl From<String> for TestRecord {
    fn from(value: String) -> Self {
        Self::value(value)
    }
}

impl From<Vec<u8>> for TestRecord {
    fn from(value: Vec<u8>) -> Self {
        Self::value(value)
    }
}

impl From<serde_json::Value> for TestRecord {
    fn from(value: serde_json::Value) -> Self {
        Self::value(value.to_string())
    }
}
