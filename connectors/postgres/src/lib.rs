//! The bundled Postgres sink: JSON records become rows of existing tables, by exact column name, in the transaction that moves the stored offsets.
//!
//! Data flows as the modules stand: the file's keys ([`oncesink_sql::plan::Keys`]) and the live catalog give a mapping per topic; [`Sink::encode`] turns a batch into
//! statements whose values are already in Postgres' binary form; [`Sink::write`] sends them. Nothing from a record ever becomes SQL text, and no value
//! is altered on its way: what a column cannot hold as it stands is a bad record.
//!
//! [`Sink::encode`]: oncesink_engine::Sink::encode
//! [`Sink::write`]: oncesink_engine::Sink::write

pub mod store;

mod quote;

mod catalog;
#[doc(hidden)]
pub use catalog::column_types;
#[doc(hidden)]
pub use catalog::declared::DRY;

mod value;

mod encode;
mod statement;

mod find_refused;
mod run;
mod unparsable;
mod verify;
mod write;

#[cfg(feature = "testing")]
mod offline;
#[cfg(feature = "testing")]
#[doc(hidden)]
pub use offline::of_every_type;
mod sink;
#[doc(hidden)]
pub use sink::Postgres;
pub use sink::{TableSink, Tables};
