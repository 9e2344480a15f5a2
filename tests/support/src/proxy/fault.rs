//! Defines the faults and counters that all sessions of a proxy share.

use std::time::Duration;

use super::wire::rolls_back;

/// The client message at which a fault applies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Point {
    /// A COMMIT.
    Commit,
    /// The COMMIT of a transaction that ran a statement containing this text, such as `"COPY"` or a table
    /// name. This distinguishes a writer's transaction from that of a claim.
    CommitOf(String),
    /// The ROLLBACK of a transaction that ran a statement containing this text.
    RollbackOf(String),
    /// A statement that contains this text, simple or prepared.
    Statement(String),
    /// The COPY data message with which a transaction exceeds this many bytes of rows.
    CopyBytes(u64),
}

/// What happens at a point.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// Closes both sockets before the message reaches the server.
    CutBefore,
    /// Waits for the server's response, discards it, and closes both sockets.
    CutAfter,
    /// Forwards nothing from this message on, in either direction. Both sockets stay open, as when a cable is
    /// pulled. The server keeps the session and its locks until it ends them itself or the proxy's sessions
    /// are cut.
    StallBefore,
    /// Forwards the first half of the message, and then nothing more in either direction. Both sockets stay
    /// open.
    StallMidway,
    /// Waits for the server's response, discards it, and forwards nothing more. Both sockets stay open.
    StallAfter,
    /// Holds the message for this long, and then forwards it even if the client has disconnected.
    Delay(Duration),
    /// Holds the message until it is released, and then forwards it even if the client has disconnected.
    Hold,
    /// Like `Hold`, but keeps the server from ending the session for being idle.
    HoldAlive,
    /// Replaces a text in the message with another of the same length, to imitate a server that does not know
    /// it.
    ReplaceText(&'static str, &'static str),
    /// Forwards the message, and adds it to [`Seen::counted`].
    Count,
}

/// Whether a COMMIT is cut before or after the server applies it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cut {
    /// The server never receives the COMMIT.
    Before,
    /// The server commits, but the client never receives the response.
    AfterApplied,
}

/// The proxy's counters since it was started.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Seen {
    /// Sessions that reached the server.
    pub sessions: u64,
    /// Round trips, that is, messages after which a client waits for the server.
    pub trips: u64,
    /// COMMITs that clients sent.
    pub commits: u64,
    /// COMMITs that were forwarded to the server.
    pub commits_forwarded: u64,
    /// COMMITs that the server confirmed, whether or not the client received the response.
    pub commits_applied: u64,
    /// Sessions cut by a fault.
    pub cuts: u64,
    /// Sessions stalled by a fault.
    pub stalls: u64,
    /// Messages that are held or delayed now.
    pub held: u64,
    /// Messages at a point whose action is [`Action::Count`].
    pub counted: u64,
}

/// A fault that is armed.
#[derive(Debug)]
pub(super) struct Rule {
    pub(super) point: Point,
    pub(super) action: Action,
    pub(super) times: u32,
}

/// The state of a session's transaction against which points are matched.
#[derive(Debug, Default)]
pub(super) struct Transaction {
    pub(super) statements: Vec<String>,
    pub(super) copied: u64,
}

/// The message that is about to be forwarded.
#[derive(Debug)]
pub(super) enum Outgoing<'a> {
    Statement { sql: &'a str, commits: bool },
    CopyData,
}

impl Point {
    /// Whether the message matches this point. `transaction` must already include the message.
    pub(super) fn matches(&self, message: &Outgoing<'_>, transaction: &Transaction) -> bool {
        match (self, message) {
            (Self::Commit, Outgoing::Statement { commits, .. }) => *commits,
            (Self::CommitOf(text), Outgoing::Statement { commits, .. }) => {
                *commits && transaction.statements.iter().any(|sql| sql.contains(text.as_str()))
            }
            (Self::RollbackOf(text), Outgoing::Statement { sql, .. }) => {
                rolls_back(sql) && transaction.statements.iter().any(|sql| sql.contains(text.as_str()))
            }
            (Self::Statement(text), Outgoing::Statement { sql, .. }) => sql.contains(text.as_str()),
            (Self::CopyBytes(bytes), Outgoing::CopyData) => transaction.copied > *bytes,
            _ => false,
        }
    }
}
