//! Maps the fields of a record to the columns of one table, and converts their values.

pub(crate) mod cell;
pub(crate) mod convert;
pub(crate) mod flatten;
pub(crate) mod flattened;
pub(crate) mod key_fields;
pub(crate) mod mapping;
pub(crate) mod matcher;
pub(crate) mod parsed;
pub(crate) mod reader;
pub(crate) mod row;
pub(crate) mod source;
pub(crate) mod straight;
pub(crate) mod text;
pub(crate) mod unkeyed;
pub(crate) mod used;
pub(crate) mod words;
