//! Turns the errors of an application's driver into failures.

use std::any::TypeId;
use std::collections::BTreeMap;
use std::error::Error;
use std::sync::{PoisonError, RwLock};

use anyhow::Chain;
use oncesink_engine::internal::custom_sink::{self, classify_missing_row};
use oncesink_engine::{Class, Failure};

use super::{BoxError, Driver, DriverDatabase, DriverError, ServerError};
use crate::handler::error::describe;

type Classifier = fn(&(dyn Error + 'static)) -> Option<Failure>;

/// The drivers that this process uses. `?` converts a handler's error without knowing the handler's driver.
static CLASSIFIERS: RwLock<BTreeMap<TypeId, Classifier>> = RwLock::new(BTreeMap::new());

/// Makes [`classify_for_handler`] recognize the errors of this driver.
pub(super) fn register<D: Driver>() {
    let id = TypeId::of::<D>();
    if !CLASSIFIERS.read().unwrap_or_else(PoisonError::into_inner).contains_key(&id) {
        CLASSIFIERS.write().unwrap_or_else(PoisonError::into_inner).insert(id, of_handler::<D>);
    }
}

/// Classifies one cause of a handler's error, if it comes from a registered driver.
pub(in crate::handler) fn classify_for_handler(cause: &(dyn Error + 'static)) -> Option<Failure> {
    let classifiers = CLASSIFIERS.read().unwrap_or_else(PoisonError::into_inner);
    classifiers.values().find_map(|classify| classify(cause))
}

fn of_handler<D: Driver>(cause: &(dyn Error + 'static)) -> Option<Failure> {
    Some(match D::classify(cause)? {
        DriverError::Server(error) => {
            D::Database::classify_reported(&error).unwrap_or_else(|| without_code(&error))
        }
        DriverError::Connection => Failure::new(Class::Transient, describe(cause)),
        DriverError::NoRow => classify_missing_row(sqlx::Error::RowNotFound.into()),
        DriverError::InvalidValue => sqlx::Error::InvalidArgument(String::new()).into(),
        DriverError::InvalidStatement => {
            Failure::new(Class::Transient, describe(cause)).of_invalid_statement()
        }
    })
}

fn without_code(error: &ServerError) -> Failure {
    let state = error.sql_state.as_ref().map(|state| format!(" besides SQLSTATE {state}"));
    custom_sink::unavailable(format!(
        "the server rejected a statement of the handler, and the driver reported no code{}. The message is \
         not shown, because it may quote the record",
        state.unwrap_or_default()
    ))
}

/// Classifies the error of one of our own calls. Unless the server has sent it, the connection is lost.
pub(super) fn of_own_call<D: Driver>(error: &BoxError) -> Failure {
    let Some(DriverError::Server(error)) = Chain::new(&**error).find_map(D::classify) else {
        return Failure::new(Class::Transient, describe(&**error));
    };
    D::Database::classify_reported(&error)
        .unwrap_or_else(|| Failure::new(Class::SickObject, error.message).with_live_session())
}
