//! Maps the fields of a record to the columns of one table, and converts their values.
//!
//! A [`mapping::Mapping`] is compiled once from the configuration and the table. For each record,
//! [`row::RowBuilder`] follows it, and [`crate::convert::ColumnConverter`] converts each value.

pub(crate) mod cascades;
pub(crate) mod collected;
mod declared_fields;
pub(crate) mod excluded;
pub(crate) mod flatten;
mod flattened;
pub(crate) mod key_advice;
mod key_fields;
pub(crate) mod mapping;
pub(crate) mod matcher;
pub(crate) mod messages;
mod null_characters;
mod nulls;
mod obstacles;
pub(crate) mod projection;
pub(crate) mod row;
pub(crate) mod row_fields;
pub(crate) mod snapshot;
pub(crate) mod source;
mod surroundings;
#[cfg(test)]
mod tests;
pub(crate) mod time_zone;
mod triggers;
pub(crate) mod unkeyed;
mod value_options;
