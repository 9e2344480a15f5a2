//! Optional tables that only some configurations need. They have no schema version, so other users need not
//! create them, and older releases can run on a database that has them.

use oncesink_engine::Failure;

use super::migrate::LOCK_TIMEOUT;
use super::{Dialect, OwnTableNames, OwnTables};

/// One of oncesink's tables that is created only if the configuration needs it.
#[derive(Clone, Copy, Debug)]
pub struct OptionalTable {
    /// The unqualified name of the table.
    pub table: &'static str,
    /// The SQL that creates `@table@` if it does not exist.
    pub template: &'static str,
}

impl OptionalTable {
    /// Returns the qualified and quoted name of the table.
    pub fn qualified(&self, dialect: &Dialect, names: &OwnTableNames) -> String {
        dialect.qualified(&names.schema, self.table)
    }

    /// Returns the statements that create the table.
    pub fn text(&self, dialect: &Dialect, names: &OwnTableNames) -> String {
        self.template.replace("@table@", &self.qualified(dialect, names))
    }

    /// Creates the table if it is missing, and returns a message if it did. Several processes may call this
    /// at once.
    pub async fn make(&self, store: &dyn OwnTables) -> Result<Option<String>, Failure> {
        let mut transaction = store.begin_migration(LOCK_TIMEOUT).await?;
        transaction.lock_migrations().await?;
        let names = transaction.names();
        let (shown, is_new) = (names.shown(self.table), transaction.columns(self.table).await?.is_empty());
        if is_new {
            let made = transaction.script(&self.text(store.dialect(), &names)).await;
            let print = oncesink_engine::command_hints::command("migrate --print");
            made.map_err(|failure| failure.context(&format!("creating {shown} (for your DBA: {print})")))?;
        }
        store.finish(transaction).await?;
        Ok(is_new.then(|| format!("created {shown}")))
    }
}
