//! Notices CSV values such as the postal code `02134`, which a numeric column does not store as they are
//! written.
//!
//! They are not rejected, because many programs pad ordinary numbers with zeros.

use std::sync::OnceLock;

use super::ColumnConverter;
use crate::decode::json;

/// Remembers that a column has received such a value, so that the sink can warn once.
#[derive(Clone, Debug, Default)]
pub(crate) struct LeadingZeros {
    seen: OnceLock<()>,
    reported: OnceLock<()>,
}

impl LeadingZeros {
    pub(super) fn note(&self) {
        self.seen.get_or_init(|| ());
    }

    /// Returns true on the first call after a value was noted.
    pub(crate) fn take_warning(&self) -> bool {
        self.seen.get().is_some() && self.reported.set(()).is_ok()
    }
}

impl ColumnConverter {
    /// Returns whether the column drops a zero or a plus sign in front of digits, without an `as` that says so.
    #[inline]
    pub(crate) fn drops_leading_zeros(&self, text: &str) -> bool {
        let is_digits = |rest: &str| !rest.is_empty() && rest.bytes().all(|byte| byte.is_ascii_digit());
        self.is_number() && self.conversion.is_none() && text.strip_prefix(['0', '+']).is_some_and(is_digits)
    }
}

pub(crate) fn warning(table: &str, column: &str) -> String {
    format!(
        "column {table}.{column} is numeric, so some CSV values lose their leading zeros or plus sign. If they \
         are codes, such as postal codes, use a text column. Otherwise, as = \"number\" in columns.{} ends this \
         warning",
        json::string(column)
    )
}
