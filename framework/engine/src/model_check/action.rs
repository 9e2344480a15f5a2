//! What can happen: a step of somebody's, or a fault.

use super::consumer::Line;
use crate::model::error::Class;

/// What can happen next. Processes, partitions and the like by number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    /// The group gives a partition to a process.
    Give {
        partition: usize,
        owner: usize,
    },
    Claim {
        owner: usize,
        partition: usize,
    },
    /// What is delivered of one or both partitions becomes a transaction.
    Begin {
        owner: usize,
        which: Which,
    },
    /// The same of one partition, while a transaction runs.
    Read {
        owner: usize,
        partition: usize,
    },
    /// What was read meanwhile becomes a transaction.
    Gather {
        owner: usize,
    },
    /// The transaction runs to its end, and is answered.
    Transact {
        owner: usize,
    },
    /// It is given up before COMMIT.
    Withdraw {
        owner: usize,
    },
    Settle {
        owner: usize,
    },
    /// A back-off is over.
    Wake {
        owner: usize,
    },
    /// A look at a row finds that somebody else changed it.
    Look {
        owner: usize,
        partition: usize,
    },
    /// A transaction whose client has gone ends on the server.
    End {
        open: usize,
        commits: bool,
    },
    /// The answer to a claim arrives.
    Arrive {
        owner: usize,
        late: usize,
    },
    /// A claim that nobody waits for any more reaches the database.
    Haunt {
        ghost: usize,
    },
    /// A process hears that the group has taken partitions away.
    Hear {
        owner: usize,
    },
    /// A word arrives within a process.
    Deliver {
        owner: usize,
        line: Line,
    },
    /// A revoke has waited long enough.
    Overdue {
        owner: usize,
    },
    /// A process that ends has waited long enough for its transactions.
    DrainOverdue {
        owner: usize,
    },
    /// A person answers a stop that names `reset`: the topic was created again.
    Start {
        partition: usize,
    },
    Fault(Fault),
}

/// The partitions of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Which {
    First,
    Second,
    Both,
}

impl Which {
    pub(super) fn partitions(self) -> &'static [usize] {
        match self {
            Self::First => &[0],
            Self::Second => &[1],
            Self::Both => &[0, 1],
        }
    }
}

/// What goes wrong, or is ordered by a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// The answer to COMMIT is lost; it was done.
    AnswerLost { owner: usize },
    /// The connection is lost under COMMIT, which was not done.
    CommitLost { owner: usize },
    /// The connection is lost, and the server has yet to end the transaction.
    LeftOpen { owner: usize },
    /// The transaction is refused.
    Refused { owner: usize, class: Class },
    /// The settle was done, and its answer is lost.
    SettleLost { owner: usize },
    /// A process ends without a word, and starts again.
    Killed { owner: usize },
    /// A process ends in order, and starts again.
    Stopped { owner: usize },
    /// A process replaces its Kafka client and begins anew, while a transaction of before still runs.
    Renewed { owner: usize },
    /// A process is frozen for longer than its session lasts: the group gives its partitions away, and it does not know.
    Frozen { owner: usize },
    /// The group wants a partition back.
    Revoked { partition: usize },
    /// A claim is done, and its answer takes its time.
    ClaimSlow { owner: usize, partition: usize },
    /// A claim is made again since it was not answered; the first one is still on its way.
    ClaimTwice { owner: usize, partition: usize },
    /// The database comes back without its last commits.
    Failover { lost: usize },
    /// A person orders a partition to be read again from its beginning.
    Reset { partition: usize },
    /// A person leaves out the record at which a partition stands.
    Skipped { partition: usize },
    /// The topic is deleted and created again.
    Recreated,
    /// The log loses its oldest record that was not read yet.
    Expired { partition: usize },
}
