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
    /// Returns the bytes as they were received.
    pub(super) fn bytes(&self) -> &[u8] {
        &self.0
    }
}

/// What a frame of a client means to the proxy.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Request {
    /// The server executes this SQL now.
    Statement(String),
    /// This many bytes of COPY data.
    CopyData(u64),
    /// Anything else.
    Other,
}

/// An interpreted client frame.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ClientMessage {
    pub(super) request: Request,
    /// Whether the server's response will end with a frame that sets [`ServerMessage::ready`].
    pub(super) expects_ready: bool,
    /// Whether the client waits for the server after this frame.
    pub(super) waits: bool,
}

/// An interpreted server frame.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct ServerMessage {
    /// Whether this frame ends the response to a request.
    pub(super) ready: bool,
    /// Whether this frame confirms a COMMIT.
    pub(super) committed: bool,
}

/// The protocol state of one session. At first, one response is outstanding: the confirmation of the login.
pub(super) trait ProtocolState: Send {
    /// Removes a message from `buffer`. Returns `None` if it is incomplete.
    fn take(&self, buffer: &mut BytesMut) -> Option<Frame>;

    /// Reads a client's frame.
    fn on_request(&mut self, frame: &Frame) -> ClientMessage;

    /// Reads a server's frame.
    fn on_response(&mut self, frame: &Frame) -> ServerMessage;
}

/// Returns the first word of each statement in upper case, or the first two for XA. It does not recognise
/// semicolons inside strings, which is sufficient to find a final COMMIT.
fn keywords(sql: &str) -> impl DoubleEndedIterator<Item = String> {
    sql.split(';').filter_map(|statement| {
        let mut rest = statement.trim_start();
        while let Some((_, after)) = rest.strip_prefix("/*").and_then(|comment| comment.split_once("*/")) {
            rest = after.trim_start();
        }
        let mut words = rest.split_whitespace().map(str::to_ascii_uppercase);
        let first = words.next()?;
        Some(if first == "XA" { format!("XA {}", words.next().unwrap_or_default()) } else { first })
    })
}

/// Whether the last statement of a text is a COMMIT.
pub(super) fn commits(sql: &str) -> bool {
    let commits = |keyword: String| ["COMMIT", "END", "XA COMMIT"].contains(&keyword.as_str());
    keywords(sql).next_back().is_some_and(commits)
}

/// Whether a text begins a transaction.
pub(super) fn begins(sql: &str) -> bool {
    let begins = |keyword: String| ["BEGIN", "START", "XA START", "XA BEGIN"].contains(&keyword.as_str());
    keywords(sql).next().is_some_and(begins)
}

/// Whether a text rolls back an entire transaction, and not just to a savepoint.
pub(super) fn rolls_back(sql: &str) -> bool {
    !sql.contains("ROLLBACK TO ")
        && keywords(sql).any(|keyword| keyword == "ROLLBACK" || keyword == "XA ROLLBACK")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transaction_statements_are_recognised_in_any_spelling() {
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
