//! Obtains the tokens and credentials with which we log in to Kafka, a schema registry or a database.
//!
//! Invariant: no message contains a token or a secret.

pub(crate) mod aws;
pub(crate) mod http;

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
    let bytes = std::fs::read(path)
        .map_err(|error| TokenError::transient(flaw(&format!("cannot be read: {error}"))))?;
    let text = String::from_utf8(bytes).ok().filter(|text| !text.contains('\0'));
    let text = text.ok_or_else(|| TokenError::refused(flaw("not UTF-8 text; save it as UTF-8")))?;
    match text.trim_start_matches('\u{feff}').trim() {
        "" => Err(TokenError::transient(flaw("it is empty"))),
        text => Ok(text.to_owned()),
    }
}
