//! Items that only oncesink's own crates need. They may change in any version.

pub use crate::config::REFERENCE;
pub use crate::config::naming::snake_case;
pub use crate::config::quoting::toml_key;
pub use crate::config::router::{RegexRouter, ReplacementPart};
pub use crate::map::expression::ColumnExpression;
pub use crate::map::text_version;
pub use crate::origin::{
    FindRowsByOffset, OffsetKey, ProducedRows, ProducedTableRows, TableWithSourceOffsets,
};
pub use crate::table::index_advice::Partitioning;
pub use crate::value::digit::boolean_or_digit;
pub use crate::verify::access::statement_access;
pub use crate::verify::destination::DestinationTable;
pub use crate::verify::row_change::{
    Amount, ChangeAction, ChangeVersion, EncodedCell, EncodedRow, RecordChanges, RecordKeyRule, RowChange,
};
pub use crate::verify::scratch::inserts;

/// What a connector needs to merge unknown fields into a stored object, and `verify` to compare the result.
pub mod collected {
    pub use crate::decode::json_merge::{is_equivalent, merge};
    pub use crate::dialect::json::mysql::merge as merge_in_mysql;
    pub use crate::dialect::json::postgres::merge as merge_in_postgres;
    pub use crate::map::collected::CollectingColumn;
}

pub mod extract {
    pub use crate::extract::*;
}

pub mod sink {
    pub use crate::sink::*;
}

pub mod offline {
    pub use crate::offline::*;
}

/// The description of a database's SQL.
pub mod dialect {
    pub use crate::dialect::ddl::{ColumnAttributes, ColumnChange, DdlForms, PlainIndex};
    pub use crate::dialect::mysql::{MYSQL, MYSQL_TEXT_FUNCTIONS};
    pub use crate::dialect::names::NameRules;
    pub use crate::dialect::postgres::{POSTGRES, POSTGRES_TEXT_FUNCTIONS};
    pub use crate::dialect::sqlite::SQLITE;
    pub use crate::dialect::tokens::{LexicalRules, SqlToken, SqlTokenKind};
    pub use crate::dialect::types::{ColumnType, TypeRules, decimal_size};
    pub use crate::dialect::writes::WrittenTable;
    pub use crate::dialect::{Capabilities, SqlDialect, TextFunctions};
}

/// What a connector needs for replica mode.
pub mod replica {
    pub use crate::dialect::command::SqlCommand;
    pub use crate::replica::is_configured;
    pub use crate::table::object::{TableObject, require_policies};
}

/// What a connector needs for the time zone of its sessions.
pub mod time_zone {
    pub use crate::map::time_zone::{statement_may_use_zone, table_may_use_zone, zone_may_stop_table};
    pub use crate::table::object::Computation;
    pub use crate::value::session_zone::{DatabaseZone, SessionZone};
}
