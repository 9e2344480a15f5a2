//! The reason codes that a program defines itself, such as `rejected:over_limit`.
//!
//! [`BadRecord`] has no field for it, so the code is its message. [`BadRecord::code`] returns a static
//! string, so each code is kept for the life of the process. Their number is bounded, because their names
//! are static too.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use crate::model::error::BadRecord;

const PREFIX: &str = "rejected:";
/// With the prefix, a code fits into the 64 characters of its column.
const NAME_MAX: usize = 48;

static CODES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());

impl BadRecord {
    /// Returns the reason code for a name. A record with the reason `Rejected` has this code if it is the
    /// record's message.
    #[doc(hidden)]
    pub fn custom_code(name: &'static str) -> Result<&'static str, String> {
        let code = format!("{PREFIX}{name}");
        if !Self::is_code(&code) {
            return Err(format!(
                "{name:?} is not a valid rejection code; use 1 to {NAME_MAX} lowercase letters, digits and \
                 underscores, as in \"over_limit\""
            ));
        }
        let mut codes = CODES.lock().unwrap_or_else(PoisonError::into_inner);
        let code = codes.get(&*code).copied().unwrap_or_else(|| code.leak());
        codes.insert(code);
        Ok(code)
    }

    /// Returns whether the record has a code from [`BadRecord::custom_code`].
    pub(crate) fn has_custom_code(&self) -> bool {
        find(&self.message).is_some()
    }

    /// Returns whether the text is one of [`BadRecord::codes`] or has the form of a program's own code.
    #[doc(hidden)]
    pub fn is_code(text: &str) -> bool {
        let is_allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_';
        match text.strip_prefix(PREFIX) {
            Some(name) => (1..=NAME_MAX).contains(&name.len()) && name.bytes().all(is_allowed),
            None => Self::codes().any(|code| code == text),
        }
    }
}

/// Returns the program's own code that a message consists of.
pub(super) fn find(message: &str) -> Option<&'static str> {
    message.strip_prefix(PREFIX)?;
    CODES.lock().unwrap_or_else(PoisonError::into_inner).get(message).copied()
}
