//! Deserializes records into your own serde types, whatever their format is.
//!
//! Import [`Decode`], and call its methods on a [`Record`](crate::Record). They read plain JSON, the Kafka
//! Connect envelope, Avro, Protobuf and JSON Schema, with the decoders that the table sinks use. They work
//! with every store, and need no database feature.
//!
//! ```
//! use oncesink::decode::Decode;
//! use oncesink::schemas::{SchemaId, Language, RegisteredSchema, Schemas};
//! use oncesink::{Part, SliceBuilder, TopicPartition};
//!
//! #[derive(Debug, PartialEq, serde::Deserialize)]
//! struct Booking {
//!     guest: String,
//!     price: String,
//! }
//!
//! // The framework builds the batches of a running sink. A unit test can build one like this.
//! let schema = r#"{"type": "record", "name": "Booking", "fields": [
//!     {"name": "guest", "type": "string"},
//!     {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "scale": 2}}]}"#;
//! let schemas = Schemas::fixed([(SchemaId::Number(1), RegisteredSchema::new(Language::Avro, schema, Vec::new()))]);
//! let mut slice = SliceBuilder::new(TopicPartition::new("bookings", 0), 0);
//! slice.push(0, None, None, None, Some(br#"{"guest":"Oda","price":42.50}"#), []);
//! slice.push(1, None, None, None, Some(b"\0\0\0\0\x01\x06Oda\x04\x10\x9a"), []);
//! let parts = [Part::whole(slice.build().into())];
//! schemas.serve(&parts);
//!
//! for record in parts[0].records() {
//!     let booking: Booking = record.decode()?;
//!     assert_eq!(booking, Booking { guest: "Oda".into(), price: "42.50".into() });
//! }
//! # Ok::<(), oncesink::SinkError>(())
//! ```
//!
//! # Types
//!
//! The Rust type decides how a value is converted. A value that does not fit is a bad record.
//!
//! | Value in the record | Rust type |
//! |---|---|
//! | An integer | Any integer type that holds it. |
//! | A decimal | `String`, which receives all digits. A float is accepted only if it keeps them all. |
//! | A date, a time or a timestamp | `String`, or any type that parses ISO 8601. An integer receives the number in the record, in the unit of its schema. |
//! | Bytes | `Vec<u8>` or `[u8; N]`. |
//! | Any value | `Box<serde_json::value::RawValue>`, which receives exact JSON. |
//!
//! The guide `docs/guides/decoding-records.md` has all the rules.
//!
//! # Debezium
//!
//! ```
//! use std::collections::HashMap;
//!
//! use oncesink::decode::{Change, Decode, MaybeUnchanged};
//! use oncesink::{Record, SinkError};
//!
//! #[derive(serde::Deserialize)]
//! struct Key {
//!     id: i64,
//! }
//!
//! #[derive(serde::Deserialize)]
//! struct Article {
//!     body: MaybeUnchanged<String>,
//! }
//!
//! fn apply(record: &Record<'_>, bodies: &mut HashMap<i64, String>) -> Result<(), SinkError> {
//!     let change: Change<Key, Article> = record.decode_change()?;
//!     match change {
//!         Change::Upsert { key, after, .. } => bodies.extend(after.body.value.map(|body| (key.id, body))),
//!         Change::Delete { key, .. } | Change::Tombstone { key } => drop(bodies.remove(&key.id)),
//!         Change::Metadata => {}
//!         _ => return Err(record.reject("this connector does not apply a truncate")),
//!     }
//!     Ok(())
//! }
//! # let mut slice = oncesink::SliceBuilder::new(oncesink::TopicPartition::new("articles", 0), 0);
//! # for (offset, body) in (0..).zip(["Hello", "__debezium_unavailable_value"]) {
//! #     let event = format!(r#"{{"op":"u","before":null,"after":{{"body":"{body}"}}}}"#);
//! #     slice.push(offset, None, None, Some(br#"{"id":1}"#), Some(event.as_bytes()), []);
//! # }
//! # let (part, mut bodies) = (oncesink::Part::whole(slice.build().into()), HashMap::new());
//! # part.records().try_for_each(|record| apply(&record, &mut bodies))?;
//! # assert_eq!(bodies[&1], "Hello");
//! # Ok::<(), SinkError>(())
//! ```
//!
//! # The schema registry
//!
//! The command and [`SinkTask::from_section`](crate::SinkTask::from_section) take the registry and the schema
//! files from the configuration file. Give the registry to any other task yourself:
//!
//! ```
//! use oncesink::SinkTask;
//! use oncesink::schemas::{RegistrySettings, Schemas};
//!
//! fn with_registry(task: SinkTask) -> Result<SinkTask, String> {
//!     Ok(task.schemas(Schemas::registry(RegistrySettings::new("http://localhost:8081")?)?))
//! }
//! ```
//!
//! While the registry is unavailable, the records that need a new schema wait. None of them becomes a bad
//! record, whatever the sink does with the error.

#[doc(inline)]
pub use oncesink_sql::{Change, Decode, MaybeUnchanged, Operation};
