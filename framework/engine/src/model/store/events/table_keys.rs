//! The keys by which the records of a topic find their rows in a table.

use serde::{Deserialize, Serialize};

/// The keys of a topic's mappings for one table. Each key is a list of columns. The JSON form is stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct TableKeys {
    /// The name that messages use.
    pub table: String,
    /// The primary key, if a mapping uses it because it has no option `key`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inferred: Option<Vec<String>>,
    /// The key that `inferred` has replaced without an operator's consent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaced: Option<Vec<String>>,
    /// The values of the option `key`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub named: Vec<Vec<String>>,
}

impl TableKeys {
    /// Returns whether there is no key, because the table has not been created yet.
    pub(crate) fn is_empty(&self) -> bool {
        self.inferred.is_none() && self.named.is_empty()
    }
}
