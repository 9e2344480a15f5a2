//! The reason codes that a program defines itself, such as `rejected:over_limit`.
//!
//! [`Reason::code`] returns a static string, so each code is kept for the life of the process. Their number
//! is bounded, because their names are static too.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use crate::model::error::{BadRecord, Reason};

const PREFIX: &str = "rejected:";
/// With the prefix, a code fits into the 64 characters of its column.
const NAME_MAX: usize = 48;

static CODES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());

/// A reason code that a handler defines, such as `rejected:over_limit`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct RejectionCode(&'static str);

impl RejectionCode {
    /// Returns the code with its prefix.
    pub const fn as_str(self) -> &'static str {
        self.0
    }
}

impl Reason {
    /// Returns the reason whose code is `rejected:NAME`, or explains why the name is invalid.
    #[doc(hidden)]
    pub fn custom(name: &'static str) -> Result<Self, String> {
        let code = format!("{PREFIX}{name}");
        if !BadRecord::is_code(&code) {
            return Err(format!(
                "{name:?} is not a valid rejection code; use 1 to {NAME_MAX} lowercase letters, digits and \
                 underscores, as in \"over_limit\""
            ));
        }

        let mut codes = CODES.lock().unwrap_or_else(PoisonError::into_inner);
        let code = codes.get(&*code).copied().unwrap_or_else(|| code.leak());
        codes.insert(code);
        Ok(Self::Custom(RejectionCode(code)))
    }
}

impl BadRecord {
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
