//! The configuration as a tree in which every value has the location where it was written.
//!
//! Invariant: the `Debug` output of a node shows no strings. This module must not know any particular option.

use std::collections::BTreeMap;
use std::fmt;

use super::error::Location;
use crate::util::secret::Secret;

pub(crate) type ConfigTable = BTreeMap<String, ConfigNode>;

/// A configuration value with its location and its path, such as `sinks.orders.batch.rows`.
#[derive(Clone, PartialEq)]
pub(crate) struct ConfigNode {
    pub(crate) at: Location,
    pub(crate) path: String,
    pub(crate) value: Value,
}

impl ConfigNode {
    /// Redacts a message that may quote this value, by hiding the parts that came from secret files or
    /// variables.
    pub(crate) fn hidden_in(&self, message: String) -> String {
        match &self.value {
            Value::Text(text) => text.hidden_in(message),
            Value::List(items) => items.iter().fold(message, |message, item| item.hidden_in(message)),
            Value::Table(table) => table.values().fold(message, |message, node| node.hidden_in(message)),
            _ => message,
        }
    }
}

#[derive(Clone, PartialEq)]
pub(crate) enum Value {
    Text(Secret),
    Integer(i64),
    Float(f64),
    Boolean(bool),
    /// A date or time written without quotes.
    Time(String),
    List(Vec<ConfigNode>),
    Table(ConfigTable),
}

impl Value {
    pub(crate) const fn kind(&self) -> &'static str {
        match self {
            Self::Text(_) => "a string",
            Self::Integer(_) => "an integer",
            Self::Float(_) => "a decimal number",
            Self::Boolean(_) => "a boolean",
            Self::Time(_) => "a time",
            Self::List(_) => "a list",
            Self::Table(_) => "a table",
        }
    }
}

impl fmt::Debug for ConfigNode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.value {
            Value::Table(table) => f.debug_map().entries(table).finish(),
            Value::List(list) => f.debug_list().entries(list).finish(),
            value => write!(f, "<{}>", value.kind()),
        }
    }
}
