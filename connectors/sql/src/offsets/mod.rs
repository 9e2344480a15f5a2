//! The statements on oncesink's own tables that are the same for every database: queries, state updates,
//! topic registration, operator commands and migrations.
//!
//! A connector provides a [`SqlTransaction`] to run them and a [`Dialect`] for differences in syntax. Each
//! connector implements claims, settlements and offset advances itself, because they depend on how its
//! database locks rows.

mod store;
pub use store::{SqlStore, SqlTransaction};

mod own_tables;
pub use own_tables::OwnTables;

mod statement;
pub use statement::{Dialect, OwnTableNames, QueryParameter, ResultRow, ResultValue, fill};

mod completeness;
mod events;
mod first_rows;
pub(crate) mod history;
mod initial_rows;
pub(crate) mod keys;
pub(crate) mod members;
mod new_fields;
mod partition_state;
mod rows;
mod session;
mod status;
mod summary;
mod survey;
mod table_owners;
mod topics;
pub mod undo;
pub(crate) mod writers;

mod controls;
mod copies;
mod dead_letters;
pub mod inbox;
mod operator;
mod pause;

pub mod managed;
mod migrate;
pub mod optional_table;

mod boxed;
mod methods;
mod shared_methods;

pub use self::boxed::{
    accept_gap, apply, note_complete, note_epochs, register, reset, resume, skip, status, survey, take_over,
};
pub use self::controls::SqlOperatorControls;
pub use self::copies::has_rows_at_reused_offsets;
pub use self::dead_letters::SqlDeadLetterStore;
use self::events::recent_events;
pub use self::events::record;
pub(crate) use self::events::{EventQuery, write_event_with_rows};
pub use self::first_rows::{note_first_rows, stored_times};
pub use self::migrate::{interrupted_adoption, migration_text, pending, present, versions};
pub use self::partition_state::{forward, let_go, note_state};
pub use self::rows::{group_identities, rows, state_reason, stored_identities};
pub(crate) use self::session::Session;
pub use self::summary::Summaries;
pub use self::table_owners::table_id;
pub use self::topics::recorded;

/// The maximum number of partitions or topics in one statement.
const CHUNK: usize = 200;
