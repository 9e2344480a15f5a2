//! The interface through which cases use a database.

use oncesink::Sink;
use oncesink::plan::ConfiguredTableMappings;
use oncesink::store::Store;

use super::case::Database;

/// One database with a case's tables.
pub(crate) trait CaseDatabase: Sized {
    const DATABASE: Database;
    type Store: Store;
    type Sink: Sink<Self::Store, Config = ConfiguredTableMappings>;

    /// Creates a database, and runs these statements in it.
    async fn new(stem: &str, ddl: &[&str]) -> Self;

    fn store(&self) -> &Self::Store;

    /// Replaces the placeholder for the schema's name.
    fn named(&self, text: &str) -> String {
        text.to_owned()
    }

    /// Translates the names of time types in a table definition for this database.
    fn dialect(ddl: &str) -> String {
        ddl.to_owned()
    }

    /// Returns whether the server has a type. MySQL lacks some of MariaDB's.
    async fn has_type(_: &str) -> bool {
        true
    }

    /// Runs statements.
    async fn execute(&self, sql: &str);

    /// Returns the rows of a query as text, with `|` between columns and `null` for NULL.
    async fn rows(&self, query: &str) -> Vec<String>;
}
