//! The objects of a table that can make it a wrong copy of its source.

/// An object from the catalog. A connector lists only those that matter in the store's current mode. A `fix`
/// consists of complete statements.
#[doc(hidden)]
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum TableObject {
    /// A foreign key that is enforced.
    ForeignKey { name: String, parent: String },
    /// A foreign key with an action, such as CASCADE, that replica mode has turned off.
    DisabledAction { name: String },
    /// A trigger that replica mode would turn off.
    Trigger { name: String },
    /// A trigger that fires even in replica mode.
    PersistentTrigger { name: String, fix: String },
    /// The account may not list the table's triggers.
    HiddenTriggers { fix: String },
    /// An enforced unique index or exclusion constraint. Rows conflict only if they agree in `columns`.
    UniqueIndex { name: String, columns: Vec<String>, fix: Option<String> },
    /// A table that contains the rows of this one, by partitioning or by inheritance.
    Ancestor { name: String, is_partitioned: bool },
}
