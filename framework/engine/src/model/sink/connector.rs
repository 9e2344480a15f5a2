//! The facts about a sink that decide how it is run, as values that do not have its type.

use super::{Isolation, Sink, Statements};
use crate::model::error::Failure;
use crate::model::store::Store;

/// Who has written a sink.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Provenance {
    /// The sink comes with oncesink. It writes in bulk, reports all rejected records together and implements
    /// [`holds_rows`](Sink::holds_rows). None of this is assumed of the others.
    BuiltIn,
    /// The sink calls a user's handlers. It applies the time limit and the checks to each of those calls.
    Handler,
    /// The sink is a user's. Each call of [`write`](Sink::write) gets a time limit, and is checked for faults
    /// such as an ignored error.
    Custom,
}

impl Provenance {
    /// Returns whether the sink comes with oncesink.
    pub fn is_built_in(self) -> bool {
        self == Self::BuiltIn
    }
}

/// The constants of a [`Sink`], which are known before it is opened.
#[derive(Clone, Copy, Debug)]
pub struct ConnectorFacts {
    pub(crate) kind: &'static str,
    pub(crate) statements: Statements,
    pub(crate) provenance: Provenance,
}

impl ConnectorFacts {
    pub(crate) fn of<S: Store, K: Sink<S>>() -> Self {
        Self { kind: K::KIND, statements: K::STATEMENTS, provenance: K::PROVENANCE }
    }

    pub(crate) fn is_built_in(self) -> bool {
        self.provenance.is_built_in()
    }
}

/// The isolation and the protection that an open sink needs for its writes.
#[derive(Clone, Copy, Debug)]
pub struct TransactionKind {
    pub(crate) isolation: Isolation,
    statements: Statements,
    may_commit: bool,
}

impl TransactionKind {
    /// Returns what a sink needs.
    pub fn of<S: Store, K: Sink<S>>(sink: &K) -> Self {
        let statements = sink.statements();
        let may_commit = statements == Statements::Foreign && !sink.built_in().never_commits();
        Self { isolation: sink.isolation(), statements, may_commit }
    }

    /// Begins a transaction of this kind.
    ///
    /// # Errors
    /// Returns the failure of the store.
    pub async fn begin<S: Store>(self, store: &S, session: S::Session) -> Result<S::Tx, Failure> {
        match self.isolation {
            Isolation::ReadCommitted if self.may_commit => store.begin(session, self.statements).await,
            Isolation::ReadCommitted => store.begin_plain(session, self.statements).await,
            Isolation::Serializable => store.begin_serializable(session).await,
        }
    }
}
