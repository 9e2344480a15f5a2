//! Classifies sqlx errors as [`Failure`]s, for any database.
//!
//! An error that may quote a record must not be kept. Each database's classifier replaces what the server
//! says about data with our own text.

use std::collections::BTreeMap;
use std::sync::{PoisonError, RwLock};

use sqlx::error::DatabaseError;

use crate::model::error::{Class, DataError, Failure, FailureCause, Reason, SinkError};
use crate::model::store::operator_rules::CommandError;
use crate::model::suspicion::SuspectedCause;

// sqlx has no variants for these errors, so only their texts identify them.
const TOO_MANY_PARAMETERS: &str = "too many arguments for query";
const WRONG_PARAMETER_COUNT: &str = "prepared statement expected ";

impl From<sqlx::Error> for Failure {
    fn from(error: sqlx::Error) -> Self {
        let failure = Self::of_driver(&error);
        // Only the errors of a connection are kept, because the others may quote a record.
        let is_of_connection = !failure.session_alive && error.as_database_error().is_none();
        if is_of_connection { failure.with_source(error) } else { failure }
    }
}

impl Failure {
    /// Classifies an error that the server sent.
    #[doc(hidden)]
    pub fn of_server(error: &(dyn DatabaseError + 'static)) -> Self {
        answered(error)
    }

    /// Classifies a borrowed error of the driver.
    #[doc(hidden)]
    pub fn of_driver(error: &sqlx::Error) -> Self {
        match error {
            sqlx::Error::Database(error) => answered(&**error),
            sqlx::Error::RowNotFound => {
                let failure = Self::new(Class::StaleCatalog, error.to_string());
                Self { session_alive: true, ..failure.with_cause(FailureCause::RowNotFound) }
            }
            // Our own call is wrong, or no longer fits the catalog. The session is unaffected.
            error @ (sqlx::Error::TypeNotFound { .. }
            | sqlx::Error::ColumnIndexOutOfBounds { .. }
            | sqlx::Error::ColumnNotFound(_)
            | sqlx::Error::ColumnDecode { .. }
            | sqlx::Error::Decode(_)) => {
                let mut failure = Self::new(Class::StaleCatalog, error.to_string());
                failure.session_alive = true;
                failure
            }
            // The Postgres driver has sent nothing. A smaller batch may fit, so the writer must search for it.
            sqlx::Error::Protocol(message) if message.contains(TOO_MANY_PARAMETERS) => {
                let message = "a statement has more than the 65,535 parameters that the database allows";
                let failure = Self { session_alive: true, ..Self::new(Class::SickObject, message) };
                failure.suspecting(SuspectedCause::Unexplained, "too_many_parameters", None)
            }
            // The driver has sent nothing, but waits for a result before each later statement of the session.
            sqlx::Error::Protocol(message) if message.starts_with(WRONG_PARAMETER_COUNT) => {
                Self::new(Class::Transient, message).of_invalid_statement()
            }
            // A value that cannot be bound is a data error.
            sqlx::Error::Encode(_) | sqlx::Error::InvalidArgument(_) => {
                let mut failure = Self::new(Class::BadRecord, "a value cannot be sent to the database");
                failure.data =
                    Some(Box::new(DataError { reason: Reason::ServerData, table: None, column: None }));
                failure.session_alive = true;
                failure
            }
            error @ sqlx::Error::Configuration(_) => Self::fatal(error.to_string()),
            // A connection reset, or a TLS, DNS or protocol error, has no SQLSTATE and keeps its own message.
            error => Self::new(Class::Transient, error.to_string()),
        }
    }
}

/// A function that classifies the server errors of one driver. It returns `None` for the errors of other
/// drivers.
pub type ErrorClassifier = fn(&(dyn DatabaseError + 'static)) -> Option<Failure>;

static TRANSLATIONS: RwLock<BTreeMap<&'static str, ErrorClassifier>> = RwLock::new(BTreeMap::new());

/// Registers the function with which [`Failure::from`] classifies the errors of one database's driver. Each
/// store calls this when it is created, so that `?` in a connector gives the right class although this crate
/// knows no driver.
pub fn translate_errors_of(database: &'static str, translation: ErrorClassifier) {
    let is_known = TRANSLATIONS.read().unwrap_or_else(PoisonError::into_inner).contains_key(database);
    if !is_known {
        TRANSLATIONS.write().unwrap_or_else(PoisonError::into_inner).insert(database, translation);
    }
}

fn answered(error: &(dyn DatabaseError + 'static)) -> Failure {
    let translations = TRANSLATIONS.read().unwrap_or_else(PoisonError::into_inner);
    let known = translations.values().find_map(|translation| translation(error));
    known.unwrap_or_else(|| Failure::new(Class::Transient, error.message().to_owned()))
}

impl From<sqlx::Error> for SinkError {
    fn from(error: sqlx::Error) -> Self {
        Self::Failed(error.into())
    }
}

impl From<sqlx::Error> for CommandError {
    fn from(error: sqlx::Error) -> Self {
        Self::Failed(error.into())
    }
}

#[cfg(test)]
mod tests {
    use std::error::Error;
    use std::fmt;

    use sqlx::error::ErrorKind;

    use super::*;

    /// A disk-full error, as the driver of a third-party database would return it.
    #[derive(Debug)]
    struct Full;

    impl fmt::Display for Full {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("no room")
        }
    }

    impl Error for Full {}

    impl DatabaseError for Full {
        fn message(&self) -> &str {
            "no room"
        }

        fn as_error(&self) -> &(dyn Error + Send + Sync + 'static) {
            self
        }

        fn as_error_mut(&mut self) -> &mut (dyn Error + Send + Sync + 'static) {
            self
        }

        fn into_error(self: Box<Self>) -> Box<dyn Error + Send + Sync + 'static> {
            self
        }

        fn kind(&self) -> ErrorKind {
            ErrorKind::Other
        }
    }

    #[test]
    fn driver_error_is_classified_by_the_registered_store() {
        let classified = || Failure::from(sqlx::Error::Database(Box::new(Full)));
        assert_eq!(classified().class, Class::Transient, "no store has registered this driver yet");
        let translation: ErrorClassifier = |error| {
            error.try_downcast_ref::<Full>().map(|full| Failure::new(Class::SickObject, full.to_string()))
        };
        translate_errors_of("full", translation);
        let failure = classified();
        assert_eq!((failure.class, &*failure.message), (Class::SickObject, "no room"));
    }
}
