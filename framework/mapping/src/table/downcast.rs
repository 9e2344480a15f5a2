//! Gives a connector its own table back. The mappings hold tables as trait objects, so that their code is
//! compiled once, and not for each database.

use std::any::Any;
use std::sync::Arc;

use super::column::Table;

impl dyn Table {
    /// Returns this table as the type that its connector has supplied.
    #[doc(hidden)]
    pub fn downcast<T: Table>(&self) -> &T {
        (self as &dyn Any).downcast_ref().unwrap_or_else(|| wrong_connector())
    }

    /// Like [`Self::downcast`], for a table that is owned.
    #[doc(hidden)]
    pub fn downcast_box<T: Table>(self: Box<Self>) -> T {
        *(self as Box<dyn Any>).downcast().unwrap_or_else(|_| wrong_connector())
    }

    /// Like [`Self::downcast`], for a table that is shared.
    #[doc(hidden)]
    pub fn downcast_arc<T: Table>(self: Arc<Self>) -> Arc<T> {
        (self as Arc<dyn Any + Send + Sync>).downcast().unwrap_or_else(|_| wrong_connector())
    }
}

/// This cannot happen, because all tables of one sink come from the same connector.
fn wrong_connector() -> ! {
    unreachable!("a connector received a table that another connector created")
}
