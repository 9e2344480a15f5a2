//! The schema registry client, and the schemas that records refer to by number or GUID.
//!
//! A sink calls [`Record::schema`](crate::Record::schema), which never waits, and reports a
//! [`SchemaUnavailable`] as a bad record. If the schema has only not been fetched yet, the framework discards
//! the sink's result, fetches it, and calls the sink again.

pub use crate::clients::schemas::{
    FramedPayload, Language, RegisteredSchema, RegistrySettings, SchemaFile, SchemaId, SchemaUnavailable,
    Schemas, invalid,
};
