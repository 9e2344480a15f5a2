//! Names that earlier versions exported, which must keep working. Our own code does not use them.
//!
//! Each module here is re-exported by the public module of the same name, and `root` by the crate.

pub(crate) mod root {
    #[doc(hidden)]
    pub use crate::sink::Mysql;
}

pub(crate) mod store {
    #[doc(hidden)]
    pub use crate::store::ServerInfo as Server;
    #[doc(hidden)]
    pub use crate::store::storage::TableDurability as Storage;

    // With a second export, the compiler would use this name in its messages.
    #[doc(hidden)]
    pub type Sql = crate::store::SqlExecutor;
}
