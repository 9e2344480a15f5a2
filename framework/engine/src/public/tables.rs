//! Tables that a sink creates and adds columns to. The sink says which DDL its records need, and the store
//! runs it.

pub use crate::model::tables::{Foreseen, Managed, TableAlteration, Tables, none_dropped, of};
