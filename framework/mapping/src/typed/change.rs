//! [`Change`], a Debezium change event in the types of a custom sink.
//!
//! Invariant: a record counts as the same kind of event as in a table sink with `format = "debezium"`.

use oncesink_engine::Record;
use serde::de::{self, DeserializeOwned, IgnoredAny, Visitor};

use super::deserializer::{Role, ValueDeserializer};
use super::{read_key, value_of};
use crate::change::{Op, debezium};
use crate::convert::{ConversionContext, ValueProducerKind};
use crate::decode::arena::RecordArena;
use crate::decode::document::{Document, DocumentDecoder, RowLocation};
use crate::decode::error::RecordError;
use crate::decode::key::RecordKey;

/// What a record of a Debezium topic says about its source table. [`Decode::decode_change`] returns it.
///
/// - `K` is the type of the record key. Use an `Option` if the source table has no primary key.
/// - `R` is the type of the row after the change.
/// - `B` is the type of the row before the change. It is separate because that row is often incomplete. For
///   example, Postgres sends only the key columns unless the table has `REPLICA IDENTITY FULL`. By default,
///   the row is not deserialized.
///
/// [`Decode::decode_change`]: super::Decode::decode_change
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Change<K, R, B = IgnoredAny> {
    /// A row was inserted, updated or read by a snapshot.
    Upsert {
        /// Which of these happened.
        operation: Operation,
        /// The key of the row.
        key: K,
        /// The row before an update, if the source sent it.
        before: Option<B>,
        /// The current state of the row.
        after: R,
    },
    /// A row was deleted.
    Delete {
        /// The key of the row.
        key: K,
        /// What the source still knew about the row.
        before: Option<B>,
    },
    /// A record without a value. It normally follows a [`Change::Delete`] for the same key. If the source
    /// flattens its events, or if the topic is compacted, it can be the only sign of the delete.
    Tombstone {
        /// The key of the deleted row.
        key: K,
    },
    /// All rows of the table were deleted. The event is only ordered with the records of its own partition.
    Truncate,
    /// A heartbeat, a transaction boundary, a schema change or a logical message. No row has changed.
    Metadata,
}

/// The operation that produced the row of a [`Change::Upsert`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Operation {
    /// The row was inserted (`op` is `c`).
    Create,
    /// A snapshot has read the row (`op` is `r`).
    Read,
    /// The row was updated (`op` is `u`).
    Update,
    /// The event was flattened, and has no field `__op`.
    Unknown,
}

pub(super) fn read<'b, K: DeserializeOwned, R: DeserializeOwned, B: DeserializeOwned>(
    record: &Record<'b>,
    arena: &'b RecordArena,
) -> Result<Change<K, R, B>, RecordError> {
    let mut decoder = DocumentDecoder::new(true, arena);
    // The key comes first, so that one round of fetches gets both schemas. Its error matters only for a row.
    let key = RecordKey::decode(record, &mut decoder);
    let value = value_of(record, &mut decoder)?;

    let context = ConversionContext { source: ValueProducerKind::Debezium(value.as_ref()), arena };
    let typed_key = || read_key(key.as_ref().map_err(Clone::clone)?, context);
    let Some(event) = &value else { return Ok(Change::Tombstone { key: typed_key()? }) };
    let before = |location: Option<_>| location.map(|at| read_row(event, at, "before", context)).transpose();
    let is_column = |name: &str| field_names::<R>().contains(&name);

    let change = debezium::read_for_table(event, key.as_ref().ok(), &is_column)?;
    let (operation, after) = match (change.op, change.row) {
        (Op::Delete, old) => return Ok(Change::Delete { key: typed_key()?, before: before(old)? }),
        (Op::Truncate, _) => return Ok(Change::Truncate),
        (Op::Other, _) | (_, None) => return Ok(Change::Metadata),
        (Op::Create, Some(row)) => (Operation::Create, row),
        (Op::Read, Some(row)) => (Operation::Read, row),
        (Op::Update, Some(row)) => (Operation::Update, row),
        (Op::Unknown, Some(row)) => (Operation::Unknown, row),
    };
    Ok(Change::Upsert {
        operation,
        key: typed_key()?,
        before: before(change.old_row(event).map(|(old, _)| RowLocation::Nested(old.into())))?,
        after: read_row(event, after, "after", context)?,
    })
}

/// Deserializes a row. `field` is its name in an event that is not flattened.
fn read_row<'b, T: DeserializeOwned>(
    event: &Document<'b>,
    location: RowLocation<'b>,
    field: &str,
    context: ConversionContext<'_, 'b>,
) -> Result<T, RecordError> {
    Ok(match location {
        RowLocation::TopLevel => {
            ValueDeserializer::of_document(event, context).with_role(Role::FlattenedRow).read()?
        }
        RowLocation::Nested(row) => ValueDeserializer::of_field(row, context)
            .with_role(Role::Row)
            .read()
            .map_err(|error| error.in_field(field))?,
    })
}

/// Returns the names of a struct's fields, and none for any other type.
fn field_names<T: DeserializeOwned>() -> &'static [&'static str] {
    let mut names: &'static [&'static str] = &[];
    // The probe always fails, because it has no value to give.
    let _ = T::deserialize(FieldNameProbe(&mut names));
    names
}

/// A deserializer that only notes which fields it is asked for.
struct FieldNameProbe<'n>(&'n mut &'static [&'static str]);

impl<'de> de::Deserializer<'de> for FieldNameProbe<'_> {
    type Error = de::value::Error;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Self::Error> {
        Err(de::Error::custom("a probe has no value"))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Self::Error> {
        *self.0 = fields;
        self.deserialize_any(visitor)
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }
}
