//! Splits the databases' wire protocols into frames, and interprets what the proxy needs. It does no I/O.
//!
//! A frame holds exactly the bytes that were received, so forwarding all frames reproduces the stream.

pub(super) mod mysql;
pub(super) mod postgres;

use bytes::{Bytes, BytesMut};

/// A message, in either direction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Frame(Bytes);

impl Frame {
    /// The bytes as they came.
    pub(super) fn bytes(&self) -> &[u8] {
        &self.0
    }
}

/// What a frame of a client means to the proxy.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Request {
    /// The server runs this text now.
    Statement(String),
    /// Rows of a COPY, in bytes.
    CopyData(u64),
    /// Anything else.
    Other,
}

/// An interpreted client frame.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Asked {
    pub(super) request: Request,
    /// Whether the server's response will end with a frame that sets [`Answer::ready`].
    pub(super) owes_ready: bool,
    /// Whether the client waits for the server after this frame.
    pub(super) waits: bool,
}

/// An interpreted server frame.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Answer {
    /// The answer to a request ends here.
    pub(super) ready: bool,
    /// The server says that it has committed.
    pub(super) committed: bool,
}

/// The protocol state of one session. At first, one response is outstanding: the confirmation of the login.
pub(super) trait Dialogue: Send {
    /// Takes a message off `buffer`, or none if it is not complete.
    fn take(&self, buffer: &mut BytesMut) -> Option<Frame>;

    /// Reads a client's frame.
    fn asked(&mut self, frame: &Frame) -> Asked;

    /// Reads a server's frame.
    fn answered(&mut self, frame: &Frame) -> Answer;
}

/// Returns the first word of each statement in upper case, or the first two for XA. It does not recognise
/// semicolons inside strings, which is sufficient to find a final COMMIT.
fn verbs(sql: &str) -> impl DoubleEndedIterator<Item = String> {
    sql.split(';').filter_map(|statement| {
        let mut rest = statement.trim_start();
        while let Some((_, behind)) = rest.strip_prefix("/*").and_then(|comment| comment.split_once("*/")) {
            rest = behind.trim_start();
        }
        let mut words = rest.split_whitespace().map(str::to_ascii_uppercase);
        let first = words.next()?;
        Some(if first == "XA" { format!("XA {}", words.next().unwrap_or_default()) } else { first })
    })
}

/// Whether the last statement of a text is a COMMIT.
pub(super) fn commits(sql: &str) -> bool {
    let commits = |verb: String| ["COMMIT", "END", "XA COMMIT"].contains(&verb.as_str());
    verbs(sql).next_back().is_some_and(commits)
}

/// Whether a text begins a transaction.
pub(super) fn begins(sql: &str) -> bool {
    let begins = |verb: String| ["BEGIN", "START", "XA START", "XA BEGIN"].contains(&verb.as_str());
    verbs(sql).next().is_some_and(begins)
}

/// Whether a text rolls a whole transaction back, and not just to a savepoint.
pub(super) fn rolls_back(sql: &str) -> bool {
    !sql.contains("ROLLBACK TO ") && verbs(sql).any(|verb| verb == "ROLLBACK" || verb == "XA ROLLBACK")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_is_known_in_any_dress() {
        let commit = [
            "COMMIT",
            "commit;",
            " Commit ; ",
            "RELEASE SAVEPOINT x; COMMIT",
            "END",
            "/* why */ COMMIT",
            "XA END 'x'; XA COMMIT 'x' ONE PHASE",
        ];
        for sql in commit {
            assert!(commits(sql), "{sql}");
        }
        for sql in [
            "",
            "ROLLBACK",
            "COMMIT; SELECT 1",
            "SELECT 'COMMIT'",
            "INSERT INTO commit VALUES (1)",
            "XA END 'x'",
        ] {
            assert!(!commits(sql), "{sql}");
        }
        assert!(
            begins("begin; SET LOCAL x = 1")
                && begins("START TRANSACTION")
                && begins("xa start 'x'")
                && !begins("SELECT 1; BEGIN")
        );
        assert!(rolls_back("XA END 'x'; XA ROLLBACK 'x'") && rolls_back("rollback") && !rolls_back("COMMIT"));
    }
}
