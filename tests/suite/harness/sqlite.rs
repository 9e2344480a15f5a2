//! A test database in a SQLite file.

use oncesink_test_support::sqlite::File;

use super::database::TestDatabase;

/// The database file of one test.
pub(crate) struct Sqlite {
    pub(crate) file: File,
    url: String,
}

impl TestDatabase for Sqlite {
    const KIND: &'static str = "sqlite";

    async fn make(name: &str) -> Self {
        let file = File::new(name);
        let url = file.url();
        Self { file, url }
    }

    fn url(&self) -> &str {
        &self.url
    }

    async fn execute(&self, sql: &str) {
        self.file.execute(sql).await;
    }

    async fn texts(&self, sql: &str) -> Vec<String> {
        self.file.column(sql).await
    }

    async fn number(&self, sql: &str) -> i64 {
        self.file.value(sql).await
    }

    async fn guard_offsets(&self) {
        self.file.guard_offsets().await;
    }

    /// SQLite cannot count them, because a rejected rewind leaves no trace. It shows as missing rows instead.
    async fn silent_rewinds(&self) -> i64 {
        0
    }
}
