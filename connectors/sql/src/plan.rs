//! Turns records into the rows of tables. Every sink that writes tables uses this, whatever its database.
//!
//! The options of the configuration file ([`Config`]) and the columns that a connector has read from its
//! catalog ([`Table`]) are compiled into one [`Mapping`] for each table mapping. [`Mappings::encode`] turns a
//! batch into encoded rows and deletes ([`EncodedBatch`]), which are folded by key if the write mode needs
//! that. The connector writes them with its own statements. No value is altered on the way: a value that its
//! column cannot hold exactly makes the record bad.

pub use oncesink_engine::path::Path;
pub use oncesink_engine::{Account, FieldPathMatch, MappingSummary, Origin, Preview};
#[doc(hidden)]
pub use oncesink_engine::{Met, Outlook};

// These names were released, and must keep working.
#[doc(hidden)]
pub use self::{EncodedBatch as Planned, EqualKeys as Same, SelectedRows as Chosen};

pub use crate::batch::changes::{Changes, RecordAt, SelectedRows};
pub use crate::batch::encode::{EncodedBatch, Mappings, Target, missing_rows, none_unmatched};
pub use crate::batch::equal_keys::EqualKeys;
pub use crate::batch::merge::Merge;
pub use crate::batch::rows::{Cells, Group, Groups, RowAt};
#[doc(hidden)]
pub use crate::batch::text_version;
pub use crate::compat::column::{Cell, Column, Detail, NonFinite, Table, Takes};
#[doc(hidden)]
pub use crate::compat::index_advice::Partitioning;
pub use crate::compat::table_config::{
    ColumnConfig, ColumnFrom, Config, Delete, KeyFrom, Mode, TableConfig, UnknownFields,
};
pub use crate::compat::typed::Typed;
pub use crate::compat::{capability, quote};
#[doc(hidden)]
pub use crate::config::naming::snake_case;
#[doc(hidden)]
pub use crate::config::router::{Replacement, Router};
pub use crate::config::template::{TableName, expand};
pub use crate::config::{Keys, Section, TableKeys};
#[doc(hidden)]
pub use crate::decode::schema_file::check_schema_files;
#[doc(hidden)]
pub use crate::expression::ColumnExpression;
#[doc(hidden)]
pub use crate::inspect::dry;
pub use crate::map::mapping::Mapping;
