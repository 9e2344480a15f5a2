//! Maps the fields of a record to the columns of one table, and converts their values.
//!
//! A [`mapping::Mapping`] is compiled once from the configuration and the table. For each record,
//! [`crate::row::RowBuilder`] follows it, and [`crate::convert::ColumnConverter`] converts each value.

mod binlog_keys;
pub(crate) mod cascades;
mod checked_columns;
pub(crate) mod collected;
pub(crate) mod declared_fields;
pub(crate) mod envelopes;
mod errors;
pub(crate) mod excluded;
pub(crate) mod expression;
pub(crate) mod flatten;
mod flattened;
pub(crate) mod key_advice;
pub(crate) mod key_fields;
pub(crate) mod mapping;
pub(crate) mod matcher;
pub(crate) mod merge;
pub(crate) mod messages;
pub(crate) mod moved_rows;
mod nested_names;
mod nulls;
mod obstacles;
pub(crate) mod projection;
mod raw_bytes;
pub(crate) mod row_fields;
pub(crate) mod search_triggers;
mod snapshot;
pub(crate) mod source;
mod spellings;
mod surroundings;
pub(crate) mod table_state;
pub mod text_version;
pub(crate) mod time_zone;
mod triggers;
pub(crate) mod unkeyed;
mod value_options;
