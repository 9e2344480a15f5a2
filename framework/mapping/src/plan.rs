//! Turns records into the rows of tables. Every sink that writes tables uses this, whatever its database.
//!
//! The options of the configuration file ([`Config`]) and the columns that a connector has read from its
//! catalog ([`Table`]) are compiled into one [`Mapping`] for each table mapping. [`TopicMappings::encode`]
//! turns a batch into encoded rows and deletes ([`EncodedBatch`]), which are folded by key if the write mode
//! needs that. The connector writes them with its own statements. No value is altered on the way: a value
//! that its column cannot hold exactly makes the record bad.

pub use oncesink_engine::path::Path;
pub use oncesink_engine::{Account, FieldPathMatch, MappingSummary, Origin, Preview};
#[doc(hidden)]
pub use oncesink_engine::{Met, Outlook};

pub use crate::batch::changes::{Changes, RecordPosition, SelectedRows};
pub use crate::batch::encode::{EncodedBatch, TopicMappings, WriteTarget, missing_rows, none_unmatched};
pub use crate::batch::equal_keys::EqualKeys;
pub use crate::batch::merge::MergeRules;
pub use crate::batch::rows::{EncodedCellIter, RowGroup, RowGroups, RowPosition};
#[doc(hidden)]
pub use crate::batch::text_version;
#[doc(hidden)]
pub use crate::config::naming::snake_case;
#[doc(hidden)]
pub use crate::config::router::{RegexRouter, ReplacementPart};
pub use crate::config::table_config::{
    ColumnConfig, ColumnFrom, Config, KeyFrom, TableConfig, TombstoneAction, UnknownFields,
};
pub use crate::config::template::{TableName, expand};
pub use crate::config::{ConfiguredTableMappings, TableMappingSection, TableSinkConfig};
pub use crate::decode::schema_file::check_schema_files;
pub use crate::dialect::capability;
#[doc(hidden)]
pub use crate::expression::ColumnExpression;
pub use crate::map::mapping::Mapping;
#[doc(hidden)]
pub use crate::offline as dry;
pub use crate::table::column::{AcceptedValueKind, Cell, Column, ColumnTypeDetail, NonFinite, Table};
#[doc(hidden)]
pub use crate::table::index_advice::Partitioning;
pub use crate::table::mode::Mode;
pub use crate::table::quote;
pub use crate::table::typed::TypedValue;

/// The description of a database's SQL. It may change in any version.
#[doc(hidden)]
pub mod dialect {
    pub use crate::dialect::ddl::{ColumnChange, DdlForms, PlainIndex};
    pub use crate::dialect::mysql::{MYSQL, MYSQL_TEXT_FUNCTIONS};
    pub use crate::dialect::names::NameRules;
    pub use crate::dialect::postgres::{POSTGRES, POSTGRES_TEXT_FUNCTIONS};
    pub use crate::dialect::sqlite::SQLITE;
    pub use crate::dialect::tokens::{LexicalRules, SqlToken, SqlTokenKind};
    pub use crate::dialect::types::{ColumnType, TypeRules, decimal_size};
    pub use crate::dialect::{Capabilities, SqlDialect, TextFunctions};
}

/// What a connector needs for replica mode. It may change in any version.
#[doc(hidden)]
pub mod replica {
    pub use crate::replica::is_configured;
    pub use crate::table::object::{SqlCommand, TableObject};
}

/// What a connector needs for the time zone of its sessions. It may change in any version.
#[doc(hidden)]
pub mod time_zone {
    pub use crate::table::object::Computation;
    pub use crate::value::session_zone::{DatabaseZone, SessionZone};
}

// These names were released, and must keep working.
#[doc(hidden)]
pub use self::{
    AcceptedValueKind as Takes, ColumnTypeDetail as Detail, ConfiguredTableMappings as Keys,
    EncodedBatch as Planned, EncodedCellIter as Cells, EqualKeys as Same, MergeRules as Merge,
    RecordPosition as RecordAt, RowGroup as Group, RowGroups as Groups, RowPosition as RowAt,
    SelectedRows as Chosen, TableMappingSection as Section, TableSinkConfig as TableKeys,
    TombstoneAction as Delete, TopicMappings as Mappings, TypedValue as Typed, WriteTarget as Target,
};
