//! [`MaybeUnchanged`], the type of a field that can hold Debezium's placeholder for an unchanged value.

use std::fmt;
use std::marker::PhantomData;

use serde::de::{Deserialize, Deserializer, Error, Visitor};

/// The name of the newtype by which the deserializer recognizes a [`MaybeUnchanged`]. It answers with a unit
/// for the placeholder.
pub(super) const NEWTYPE_NAME: &str = "$oncesink::MaybeUnchanged";

/// A column of a Debezium row whose value can be missing from an update, because it did not change.
///
/// Postgres leaves large (TOAST) values out of its log unless they change, and Debezium then sends the
/// placeholder `__debezium_unavailable_value`. [`Decode::decode_change`](super::Decode::decode_change)
/// rejects the placeholder for a field of any other type, so that it cannot overwrite the real value.
///
/// Use `MaybeUnchanged<Option<T>>` for a nullable column. This type does not work below
/// `#[serde(flatten)]` or in an untagged or internally tagged enum, where the placeholder is still rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct MaybeUnchanged<T> {
    /// The value, or `None` if the target must keep the one that it has.
    pub value: Option<T>,
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for MaybeUnchanged<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = deserializer.deserialize_newtype_struct(NEWTYPE_NAME, PlaceholderVisitor(PhantomData))?;
        Ok(Self { value })
    }
}

struct PlaceholderVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for PlaceholderVisitor<T> {
    type Value = Option<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value or Debezium's placeholder for an unchanged value")
    }

    fn visit_unit<E: Error>(self) -> Result<Option<T>, E> {
        Ok(None)
    }

    fn visit_newtype_struct<D: Deserializer<'de>>(self, deserializer: D) -> Result<Option<T>, D::Error> {
        T::deserialize(deserializer).map(Some)
    }
}
