//! The column types that the sink can write. The catalog resolves them, and each selects an encoder.

mod charset;
mod kind;

pub(crate) use charset::{CASE_INSENSITIVE, Collation, trimmed};
pub(crate) use kind::{CatalogColumnType, ColumnType, DecimalBounds, NAMES, TextColumn};
