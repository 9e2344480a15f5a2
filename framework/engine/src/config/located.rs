//! A configuration value with the location where it was written, for errors that are found only later,
//! against the database.

use std::fmt;
use std::marker::PhantomData;

use serde::de::{Deserialize, Deserializer, Error, SeqAccess, Visitor};

/// The name of the newtype by which our deserializer recognizes a request for the location.
pub(super) const NAME: &str = "oncesink::Located";

/// A configuration value and the location where it was written.
#[derive(Clone, Debug)]
pub struct Located<T> {
    /// The value.
    pub value: T,
    /// A location such as `oncesink.toml:12`, or the name of a variable. It is `None` if the value does not
    /// come from a configuration file.
    pub at: Option<String>,
}

impl<T> Located<T> {
    /// Prefixes an error message about the value with its location.
    pub fn mistake(&self, message: &str) -> String {
        self.at.as_ref().map_or_else(|| message.to_owned(), |at| format!("{at}: {message}"))
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Located<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_newtype_struct(NAME, LocatedVisitor(PhantomData))
    }
}

/// Takes the location and the value from our deserializer, and only the value from any other.
struct LocatedVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for LocatedVisitor<T> {
    type Value = Located<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    fn visit_newtype_struct<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        Ok(Located { value: T::deserialize(deserializer)?, at: None })
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut both: A) -> Result<Self::Value, A::Error> {
        Ok(Located {
            at: both.next_element()?,
            value: both.next_element()?.ok_or_else(|| A::Error::invalid_length(1, &self))?,
        })
    }
}
