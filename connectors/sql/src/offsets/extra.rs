//! Tables beside the offsets that only some files need. They are no version: nobody else is asked for them, and older releases run beside them.

use oncesink_engine::Failure;

use super::migrate::PATIENCE;
use super::{Dialect, Names, SqlStore, SqlTransaction};

/// One such table.
#[derive(Clone, Copy, Debug)]
pub struct Extra {
    /// Its bare name.
    pub table: &'static str,
    /// Makes `@table@` where it is not there.
    pub template: &'static str,
}

impl Extra {
    /// Its name for a statement.
    pub fn qualified(&self, dialect: &Dialect, names: &Names) -> String {
        dialect.qualified(&names.schema, self.table)
    }

    /// The statements that make it.
    pub fn text(&self, dialect: &Dialect, names: &Names) -> String {
        self.template.replace("@table@", &self.qualified(dialect, names))
    }

    /// Makes it where it is not there, and then says so. Safe to call from several processes at once.
    pub async fn make<S: SqlStore>(&self, store: &S) -> Result<Option<String>, Failure> {
        let mut transaction = store.migrating(PATIENCE).await?;
        transaction.lock_migrations().await?;
        let names = transaction.names();
        let (shown, is_new) = (names.shown(self.table), transaction.columns(self.table).await?.is_empty());
        if is_new {
            let made = transaction.script(&self.text(&S::Transaction::DIALECT, &names)).await;
            let print = oncesink_engine::command_hints::command("migrate --print");
            made.map_err(|failure| failure.context(&format!("creating {shown} (for your DBA: {print})")))?;
        }
        store.finish(transaction).await?;
        Ok(is_new.then(|| format!("created {shown}")))
    }
}
