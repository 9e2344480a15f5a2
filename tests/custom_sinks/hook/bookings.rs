//! The parts that Postgres and MySQL share: the options, and the decoding of a batch.

use oncesink::{Batch, Failure, SinkError};
use serde::Deserialize;

/// The connector's own options in `[sinks.<name>.target]`. An unknown option is an error that suggests the
/// most similar known one.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config {
    /// A SQL statement that runs once for each batch, after its rows are inserted. `{bookings}` and `{cents}`
    /// are replaced by the number of bookings and their sum.
    pub(crate) hook: String,
    /// Whether to continue after the hook fails. This is a deliberate mistake, which oncesink must notice.
    #[serde(default)]
    pub(crate) ignore_errors: bool,
}

/// The JSON value of one record.
#[derive(Deserialize)]
struct Booking {
    account: i64,
    cents: i32,
}

/// The bookings of one batch as columns, with their sum.
#[derive(Default)]
pub(crate) struct BookingColumns {
    pub(crate) accounts: Vec<i64>,
    pub(crate) cents: Vec<i64>,
    pub(crate) sum: i64,
}

impl BookingColumns {
    pub(crate) fn from_batch(batch: &Batch) -> Result<Self, SinkError> {
        let mut booked = Self::default();
        for record in batch.records() {
            let Booking { account, cents } = record.json()?; // An error marks only this record as bad.
            booked.accounts.push(account);
            booked.cents.push(cents.into());
            booked.sum += i64::from(cents);
        }
        Ok(booked)
    }

    pub(crate) fn len(&self) -> i64 {
        i64::try_from(self.accounts.len()).unwrap_or(i64::MAX)
    }
}

impl Config {
    /// Validates the options that can be checked without running the hook.
    pub(crate) fn checked(self) -> Result<Self, Failure> {
        if self.hook.trim().is_empty() {
            return Err(Failure::configuration(
                "[sinks.<name>.target].hook is empty; write for instance \"CALL booked({bookings}, {cents})\"",
            ));
        }
        Ok(self)
    }

    /// Returns the hook statement for a batch. Only numbers are substituted, so no escaping is needed.
    pub(crate) fn statement(&self, booked: &BookingColumns) -> String {
        let statement = self.hook.replace("{bookings}", &booked.len().to_string());
        statement.replace("{cents}", &booked.sum.to_string())
    }
}
