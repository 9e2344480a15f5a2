//! From records to rows of tables: what every sink that writes tables shares, whatever its database.
//!
//! Data flows as the modules stand: the file's keys ([`Config`]) and the columns that a connector read from its catalog ([`Table`]) are compiled into a
//! [`Mapping`] per section; [`Mappings::encode`] turns a batch into encoded rows and deletes ([`Planned`]), folded per key where the mode asks for it. The
//! connector makes statements of them. No value is altered on its way: what a column cannot hold as it stands is a bad record.

pub mod capability;
mod config;
pub use config::{ColumnConfig, ColumnFrom, Config, Delete, KeyFrom, Mode, TableConfig, UnknownFields};
pub(crate) mod keys;
pub use keys::{Keys, Section, TableKeys};
use oncesink_engine::path;
pub use path::Path;
mod template;
#[doc(hidden)]
pub use template::expand_with_groups;
pub use template::{TableName, expand};
mod matcher;
mod naming;
#[doc(hidden)]
pub use naming::snake_case;
mod router;
#[doc(hidden)]
pub use router::{Replacement, Router};
mod column;
pub use column::{Cell, Column, Detail, NonFinite, Table, Takes};
mod mapping;
pub use mapping::Mapping;
mod merge;
mod source;
pub use merge::Merge;
mod topic;
pub(crate) use topic::Taker;
mod cell;
mod convert;
pub(crate) use convert::document as in_document;
mod flatten;
mod flattened;
mod key_fields;
mod reader;
mod records;
mod row;
mod rows;
mod straight;
mod text;
#[doc(hidden)]
pub mod text_version;
mod typed;
mod unkeyed;
pub use typed::Typed;
mod used;
mod words;
pub use rows::{Cells, Group, Groups, RowAt};
mod by_key;
mod index_advice;
#[doc(hidden)]
pub use index_advice::Partitioning;
mod changes;
mod fold;
mod stages;
pub use changes::{Changes, Chosen, RecordAt};
mod encode;
mod equal_keys;
pub use equal_keys::Same;
mod parsed;
mod preview;
pub mod quote;
pub use encode::{Mappings, Planned, Target, missing_rows, none_unmatched};
pub use oncesink_engine::{Account, Met, Origin, Outlook, Preview};
mod account;
mod ambiguous;
#[doc(hidden)]
pub mod dry;
mod make;
mod origin;
mod outlook;
pub(crate) mod scratch;
#[cfg(test)]
mod tests;
