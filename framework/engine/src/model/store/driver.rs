//! From an error of the driver to what is to be done, whichever database it comes from.
//!
//! Must not: keep an error that may quote a record. What a server says of data is put into our own words by the database's part.

use std::collections::BTreeMap;
use std::sync::{PoisonError, RwLock};

use sqlx::error::DatabaseError;

use crate::model::error::{Class, DataError, Failure, Reason, SinkError};
use crate::model::store::operator_rules::VerbError;

impl From<sqlx::Error> for Failure {
    fn from(error: sqlx::Error) -> Self {
        match error {
            sqlx::Error::Database(error) => answered(&*error),
            // Our own call, or a catalog that no longer fits it: the session is as it was.
            error @ (sqlx::Error::RowNotFound
            | sqlx::Error::TypeNotFound { .. }
            | sqlx::Error::ColumnIndexOutOfBounds { .. }
            | sqlx::Error::ColumnNotFound(_)
            | sqlx::Error::ColumnDecode { .. }
            | sqlx::Error::Decode(_)) => {
                let mut failure = Self::new(Class::StaleCatalog, error.to_string());
                failure.session_alive = true;
                failure
            }
            // What cannot be bound is data: text with a NUL, more parameters than the protocol counts.
            sqlx::Error::Encode(_) | sqlx::Error::InvalidArgument(_) => {
                let mut failure = Self::new(Class::BadRecord, "a value cannot be sent to the database");
                failure.data =
                    Some(Box::new(DataError { reason: Reason::ServerData, table: None, column: None }));
                failure.session_alive = true;
                failure
            }
            error @ sqlx::Error::Configuration(_) => Self::fatal(error.to_string()).with_source(error),
            // Reset, TLS, DNS, a broken protocol: no state, their own message.
            error => Self::new(Class::Transient, error.to_string()).with_source(error),
        }
    }
}

/// Reads what its own driver took from a server; none where the error is another driver's.
pub type Translation = fn(&(dyn DatabaseError + 'static)) -> Option<Failure>;

static TRANSLATIONS: RwLock<BTreeMap<&'static str, Translation>> = RwLock::new(BTreeMap::new());

/// Has [`Failure::from`] read the errors of this database's driver by this from now on. Each store says so when it is made, so that an author's `?`
/// has the right class at once, and no driver needs to be known here.
pub fn translate_errors_of(database: &'static str, translation: Translation) {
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

impl From<sqlx::Error> for VerbError {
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

    /// What a driver of a third party's database would give.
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
    fn an_error_has_the_class_that_its_own_store_gives_it_from_the_first_on() {
        let classified = || Failure::from(sqlx::Error::Database(Box::new(Full)));
        assert_eq!(classified().class, Class::Transient, "of a driver that no store is known for");
        let translation: Translation = |error| {
            error.try_downcast_ref::<Full>().map(|full| Failure::new(Class::SickObject, full.to_string()))
        };
        translate_errors_of("full", translation);
        let failure = classified();
        assert_eq!((failure.class, &*failure.message), (Class::SickObject, "no room"));
    }
}
