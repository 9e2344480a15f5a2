//! The default values of the options of a sink.

use std::time::Duration;

use super::BadRecordsMax;

pub(crate) const WRITERS: i64 = 2;
pub(crate) const BATCH_ROWS: i64 = 10_000;
pub(crate) const BATCH_BYTES: u64 = 4 << 20;
pub(crate) const BATCH_INTERVAL: Duration = Duration::from_millis(100);
/// This is well below the time after which `status` reports a partition as stalled.
pub(crate) const BATCH_INTERVAL_MAX: Duration = Duration::from_secs(1);
pub(crate) const BATCH_LINGER: Duration = Duration::from_millis(5);
/// The sinks of a process share this amount, unless they set their own.
pub(crate) const MEMORY: u64 = 64 << 20;
pub(crate) const DRAIN: Duration = Duration::from_secs(20);
pub(crate) const TIMEOUT: Duration = Duration::from_secs(30);
pub(crate) const FOREIGN_KEY_WAIT: Duration = Duration::from_secs(5);
pub(crate) const BAD_RECORDS_MAX: BadRecordsMax = BadRecordsMax { number: 10_000, share: 100 };
