//! Turns records into the rows of tables. Every sink that writes tables uses this, whatever its database.
//!
//! [`TopicMappings::compile`] combines the options of the configuration file ([`ConfiguredTableMappings`]) with
//! the columns that a connector has read from its catalog ([`Table`]). [`SinkMappings::encode`]
//! turns a batch into encoded rows and deletes ([`EncodedBatch`]), which are folded by key if the write mode
//! needs that. The connector writes them with its own statements. No value is altered on the way: a value
//! that its column cannot hold exactly makes the record bad.

pub use oncesink_engine::internal::path::Path;
pub use oncesink_engine::{
    Account, Diagnostic, FieldPathMatch, ManualSection, MappingSummary, Origin, Preview, Severity, Shown,
};

pub use crate::batch::changes::{Changes, RecordPosition, SelectedRows};
pub use crate::batch::encode::{EncodedBatch, SinkMappings, WriteTarget, missing_rows, none_unmatched};
pub use crate::batch::equal_keys::EqualKeys;
pub use crate::config::template::{TableName, expand};
pub use crate::config::{ConfiguredTableMappings, TableMappingSection, TableSinkConfig};
pub use crate::decode::schema_file::check_schema_files;
pub use crate::dialect::capability;
pub use crate::dialect::mode::Mode;
pub use crate::map::merge::MergeRules;
pub use crate::row::groups::{EncodedCellIter, RowGroup, RowGroups, RowPosition};
pub use crate::table::column::{AcceptedValueKind, Cell, Column, ColumnTypeDetail, Table};
pub use crate::table::quote;
pub use crate::table::typed::TypedValue;
pub use crate::typed_mappings::{Mapping, TopicMappings};
pub use crate::value::non_finite::NonFinite;
