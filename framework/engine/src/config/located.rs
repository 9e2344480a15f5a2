//! A value of a sink's configuration with the place where it was written, for mistakes that only the database shows.

use std::fmt;
use std::marker::PhantomData;

use serde::de::{Deserialize, Deserializer, Error, SeqAccess, Visitor};

/// By this name our deserializer knows that it is asked for a place.
pub(super) const NAME: &str = "oncesink::Located";

/// A value, and where it stands.
#[derive(Clone, Debug)]
pub struct Located<T> {
    /// The value.
    pub value: T,
    /// `oncesink.toml:12`, or the name of a variable; none where it comes from no file of ours.
    pub at: Option<String>,
}

impl<T> Located<T> {
    /// What is wrong with it, behind its place.
    pub fn mistake(&self, message: &str) -> String {
        self.at.as_ref().map_or_else(|| message.to_owned(), |at| format!("{at}: {message}"))
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Located<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_newtype_struct(NAME, Either(PhantomData))
    }
}

/// Takes place and value from our deserializer, the value alone from any other.
struct Either<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for Either<T> {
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
