//! [`TypeError`], which says where and why a decoded value does not fit a Rust type.
//!
//! Invariant: the message never contains a value. serde's own messages quote values, and a custom message
//! can contain anything, so neither is used.

use std::fmt::{self, Write};

use oncesink_engine::Reason;
use oncesink_engine::internal::{Decision, names};
use serde::de::{self, Expected, Unexpected};

use crate::decode::error::RecordError;
use crate::value::ConversionError;

/// The error of the deserializer.
#[derive(Debug)]
pub(super) struct TypeError {
    reason: Reason,
    message: String,
    decision: Option<Decision>,
    /// The way to the value, beginning with the innermost step.
    path: Vec<PathStep>,
}

#[derive(Debug)]
enum PathStep {
    Field(String),
    Element(usize),
    /// An entry of a map. Its key is content of the record.
    Entry,
}

impl TypeError {
    pub(super) fn new(reason: Reason, message: impl Into<String>) -> Self {
        Self { reason, message: message.into(), decision: None, path: Vec::new() }
    }

    /// Returns the error for a value that cannot be converted to the expected type.
    #[cold]
    pub(super) fn from_fault(fault: &ConversionError, expected: &dyn Expected) -> Self {
        // The advice in parentheses is about the options of a table mapping, which a custom sink lacks.
        let found = fault.what.split(" (").next().unwrap_or_default();
        let message = format!("expected {expected}, but found {found}");
        Self { decision: fault.decision, ..Self::new(fault.reason, message) }
    }

    pub(super) fn in_field(self, name: &str) -> Self {
        self.below(PathStep::Field(name.to_owned()))
    }

    pub(super) fn in_element(self, index: usize) -> Self {
        self.below(PathStep::Element(index))
    }

    pub(super) fn in_entry(self) -> Self {
        self.below(PathStep::Entry)
    }

    fn below(mut self, step: PathStep) -> Self {
        self.path.push(step);
        self
    }
}

impl fmt::Display for TypeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut path = String::new();
        for step in self.path.iter().rev() {
            let dot = if path.is_empty() { "" } else { "." };
            match step {
                PathStep::Field(name) => write!(path, "{dot}{name}")?,
                PathStep::Element(index) => write!(path, "[{index}]")?,
                PathStep::Entry => write!(path, "{dot}*")?,
            }
        }
        if !path.is_empty() {
            write!(f, "field {}: ", names::field(&path))?;
        }
        f.write_str(&self.message)
    }
}

impl std::error::Error for TypeError {}

impl From<TypeError> for RecordError {
    fn from(error: TypeError) -> Self {
        Self { reason: error.reason, message: error.to_string(), decision: error.decision }
    }
}

impl de::Error for TypeError {
    fn custom<T: fmt::Display>(_: T) -> Self {
        Self::new(Reason::Rejected, "the connector's type does not accept the value")
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        Self::new(Reason::WrongType, format!("expected {expected}, but found {}", kind_of(found)))
    }

    fn invalid_value(_: Unexpected<'_>, expected: &dyn Expected) -> Self {
        Self::new(Reason::WrongType, format!("expected {expected}, but found another value"))
    }

    fn invalid_length(length: usize, expected: &dyn Expected) -> Self {
        Self::new(Reason::WrongType, format!("expected {expected}, but found {length} elements"))
    }

    fn unknown_variant(_: &str, variants: &'static [&'static str]) -> Self {
        let variants = names::list(variants.iter().copied());
        Self::new(Reason::WrongType, format!("expected one of {variants}, but found another name"))
    }

    fn unknown_field(name: &str, _: &'static [&'static str]) -> Self {
        Self::new(Reason::UnknownField, "the connector's type has no such field").in_field(name)
    }

    fn missing_field(name: &'static str) -> Self {
        Self::new(Reason::MissingField, "the connector needs it, but the record lacks it").in_field(name)
    }

    fn duplicate_field(name: &'static str) -> Self {
        Self::new(Reason::InvalidJson, "it occurs under more than one of its names").in_field(name)
    }
}

fn kind_of(found: Unexpected<'_>) -> &'static str {
    match found {
        Unexpected::Bool(_) => "a boolean",
        Unexpected::Unsigned(_) | Unexpected::Signed(_) | Unexpected::Float(_) => "a number",
        Unexpected::Char(_) | Unexpected::Str(_) => "a string",
        Unexpected::Bytes(_) => "a binary value",
        Unexpected::Unit => "null",
        Unexpected::Seq => "an array",
        Unexpected::Map => "an object",
        _ => "a value of another type",
    }
}
