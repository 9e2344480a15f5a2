//! A connector's query whose text can be read before it is sent. [`Execute::sql`] consumes its query.

use sqlx::error::BoxDynError;
use sqlx::mysql::{MySqlArguments, MySqlStatement};
use sqlx::{Execute, MySql, SqlStr};

pub(super) struct OpenQuery {
    pub(super) sql: SqlStr,
    arguments: Result<Option<MySqlArguments>, BoxDynError>,
    is_persistent: bool,
}

impl OpenQuery {
    pub(super) fn new<'q>(mut query: impl Execute<'q, MySql>) -> Self {
        Self { arguments: query.take_arguments(), is_persistent: query.persistent(), sql: query.sql() }
    }
}

impl Execute<'_, MySql> for OpenQuery {
    fn sql(self) -> SqlStr {
        self.sql
    }

    /// The MySQL driver finds a prepared statement by its text.
    fn statement(&self) -> Option<&MySqlStatement> {
        None
    }

    fn take_arguments(&mut self) -> Result<Option<MySqlArguments>, BoxDynError> {
        std::mem::replace(&mut self.arguments, Ok(None))
    }

    fn persistent(&self) -> bool {
        self.is_persistent
    }
}
