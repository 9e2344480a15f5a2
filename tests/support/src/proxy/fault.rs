//! The faults and counters that all sessions of a proxy share.

use std::time::Duration;

use super::wire::rolls_back;

/// A place in the conversation between client and server.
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
    /// Both sockets are closed; the message never reaches the server.
    CutBefore,
    /// The server has answered; the answer is swallowed and both sockets are closed.
    CutAfter,
    /// Nothing passes from this message on, in either direction; both sockets stay open, as when a cable is
    /// pulled. The server keeps the session and its locks until it ends them itself or the proxy's sessions
    /// are cut.
    StallBefore,
    /// The first half of the message reaches the server, and nothing passes any more, in either direction;
    /// both sockets stay open.
    StallMidway,
    /// The server has answered; the answer is swallowed, and nothing passes any more; both sockets stay open.
    StallAfter,
    /// The message waits for this long, and then goes to the server even if the client is gone.
    Delay(Duration),
    /// The message waits for a release, and then goes to the server even if the client is gone.
    Hold,
    /// Replaces a text in the message with another of the same length, to imitate a server that does not know
    /// it.
    Respell(&'static str, &'static str),
}

/// Whether a COMMIT is cut before or after the server applies it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cut {
    /// The server never receives the COMMIT.
    Before,
    /// The server commits, but the client never receives the response.
    AfterApplied,
}

/// Counts since the proxy's start.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Seen {
    /// Sessions that reached the server.
    pub sessions: u64,
    /// Round trips, that is, messages after which a client waits for the server.
    pub trips: u64,
    /// COMMITs that clients sent.
    pub commits: u64,
    /// COMMITs that were passed on to the server.
    pub commits_forwarded: u64,
    /// COMMITs that the server confirmed, whether or not the client received the response.
    pub commits_applied: u64,
    /// Sessions cut by a fault.
    pub cuts: u64,
    /// Sessions stalled by a fault.
    pub stalls: u64,
    /// Messages that are held or delayed now.
    pub held: u64,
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
pub(super) enum Passing<'a> {
    Statement { sql: &'a str, commits: bool },
    CopyData,
}

impl Point {
    /// Whether the message matches this point. `transaction` must already include the message.
    pub(super) fn is(&self, passing: &Passing<'_>, transaction: &Transaction) -> bool {
        match (self, passing) {
            (Self::Commit, Passing::Statement { commits, .. }) => *commits,
            (Self::CommitOf(text), Passing::Statement { commits, .. }) => {
                *commits && transaction.statements.iter().any(|sql| sql.contains(text.as_str()))
            }
            (Self::RollbackOf(text), Passing::Statement { sql, .. }) => {
                rolls_back(sql) && transaction.statements.iter().any(|sql| sql.contains(text.as_str()))
            }
            (Self::Statement(text), Passing::Statement { sql, .. }) => sql.contains(text.as_str()),
            (Self::CopyBytes(bytes), Passing::CopyData) => transaction.copied > *bytes,
            _ => false,
        }
    }
}
