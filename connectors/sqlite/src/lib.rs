//! The bundled SQLite sink: JSON records become rows of existing tables, by exact column name, in the transaction that moves the stored offsets.
//!
//! Data flows as the modules stand: the file's keys ([`oncesink_sql::plan::Keys`]) and the live catalog give a mapping per topic; [`Sink::encode`] turns a batch
//! into rows whose values are of the storage class that the declared type asks for; [`Sink::write`] binds them to statements of few shapes. Nothing from a
//! record ever becomes SQL text, and no value is altered on its way, by us or by a column's affinity: what a column cannot hold as it stands is a bad record.
//!
//! [`Sink::encode`]: oncesink_engine::Sink::encode
//! [`Sink::write`]: oncesink_engine::Sink::write

pub mod store;

mod catalog;
#[doc(hidden)]
pub use catalog::declared::DRY;

mod value;

mod run;
mod statement;
mod verify;
mod write;

#[cfg(feature = "testing")]
mod offline;
#[cfg(feature = "testing")]
#[doc(hidden)]
pub use offline::of_every_type;
mod sink;
#[doc(hidden)]
pub use sink::Sqlite;
pub use sink::{TableSink, Tables};
