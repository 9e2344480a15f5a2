//! Obtains the tokens and credentials with which we log in to Kafka, a schema registry or a database.
//!
//! Invariant: no message contains a token or a secret.

pub(crate) mod aws;
pub(crate) mod http;

use std::io::ErrorKind;
use std::path::Path;

use crate::util::text_file::read_text;

#[derive(Clone, Debug, thiserror::Error)]
#[error("no token: {why}")]
pub(crate) struct TokenError {
    pub(crate) why: String,
    /// Whether the request was rejected, so that a retry is unlikely to help.
    pub(crate) is_refusal: bool,
}

impl TokenError {
    pub(crate) fn transient(why: String) -> Self {
        Self { why, is_refusal: false }
    }

    pub(crate) fn refused(why: String) -> Self {
        Self { why, is_refusal: true }
    }

    pub(crate) fn with_hint(self, what: &str) -> Self {
        Self { why: format!("{}. Check {what}", self.why), ..self }
    }
}

/// Reads a file that another program writes, possibly only after we have started. `key` is the option or
/// variable that names the file.
pub(crate) fn read(key: &str, path: &str) -> Result<String, TokenError> {
    let flaw = |flaw: &str| format!("{key} = {path}: {flaw}");
    let text = read_text(Path::new(path)).map_err(|error| TokenError {
        why: flaw(&format!("cannot be read: {error}")),
        is_refusal: error.kind() == ErrorKind::InvalidData,
    })?;

    match text.trim() {
        "" => Err(TokenError::transient(flaw("it is empty"))),
        text => Ok(text.to_owned()),
    }
}
