//! The actions of the model: the normal steps of its participants, and the faults.

use super::consumer::Channel;
use crate::model::error::Class;

/// A transition of the model. Processes, partitions and open transactions are identified by their index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ModelAction {
    /// The consumer group assigns a partition to a process.
    Assign {
        partition: usize,
        owner: usize,
    },
    Claim {
        owner: usize,
        partition: usize,
    },
    /// An idle writer reads records from one or both partitions and starts a transaction.
    Begin {
        owner: usize,
        which: PartitionChoice,
    },
    /// A writer reads records from one partition while its transaction is running.
    Read {
        owner: usize,
        partition: usize,
    },
    /// A writer starts a transaction with the records that it has read ahead.
    Gather {
        owner: usize,
    },
    /// The running transaction completes, and the writer gets its result.
    Transact {
        owner: usize,
    },
    /// The running transaction is cancelled before COMMIT.
    Withdraw {
        owner: usize,
    },
    Settle {
        owner: usize,
    },
    /// A writer's back-off ends.
    Wake {
        owner: usize,
    },
    /// A process reads an offset row and finds that somebody else has changed it.
    Look {
        owner: usize,
        partition: usize,
    },
    /// A transaction whose client has disconnected commits or rolls back on the server.
    End {
        open: usize,
        commits: bool,
    },
    /// The delayed result of a claim arrives.
    Arrive {
        owner: usize,
        late: usize,
    },
    /// An abandoned claim reaches the database.
    LateClaim {
        abandoned: usize,
    },
    /// A process learns that the group has taken partitions away from it.
    NoticeLoss {
        owner: usize,
    },
    /// A message is delivered on one of the channels within a process.
    Deliver {
        owner: usize,
        line: Channel,
    },
    /// The deadline of a revoke passes.
    Overdue {
        owner: usize,
    },
    /// The drain deadline of a stopping process passes.
    DrainOverdue {
        owner: usize,
    },
    /// An operator resets a partition that stopped because its topic was recreated.
    Start {
        partition: usize,
    },
    Fault(InjectedFault),
}

/// The partitions that a transaction covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PartitionChoice {
    First,
    Second,
    Both,
}

impl PartitionChoice {
    pub(super) fn partitions(self) -> &'static [usize] {
        match self {
            Self::First => &[0],
            Self::Second => &[1],
            Self::Both => &[0, 1],
        }
    }
}

/// A failure or an operator command that the model injects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum InjectedFault {
    /// A COMMIT succeeds, but its reply is lost.
    AnswerLost { owner: usize },
    /// The connection is lost during COMMIT, and the transaction is rolled back.
    CommitLost { owner: usize },
    /// The connection is lost, and the transaction stays open on the server.
    LeftOpen { owner: usize },
    /// The database rejects the transaction.
    Refused { owner: usize, class: Class },
    /// A settle succeeds, but its reply is lost.
    SettleLost { owner: usize },
    /// A process is killed and restarts.
    Killed { owner: usize },
    /// A process shuts down cleanly and restarts.
    Stopped { owner: usize },
    /// A process replaces its Kafka client and starts over, while its previous transaction is still running.
    Renewed { owner: usize },
    /// A process freezes for longer than its session timeout. The group reassigns its partitions without its
    /// knowledge.
    Frozen { owner: usize },
    /// The group revokes a partition.
    Revoked { partition: usize },
    /// A claim succeeds, but its result is delayed.
    ClaimSlow { owner: usize, partition: usize },
    /// An unanswered claim is repeated while the first attempt is still in flight.
    ClaimTwice { owner: usize, partition: usize },
    /// The database fails over and loses its last commits.
    Failover { lost: usize },
    /// An operator resets a partition to its beginning.
    Reset { partition: usize },
    /// An operator skips the record at which a partition has stopped.
    Skipped { partition: usize },
    /// The topic is deleted and created again.
    Recreated,
    /// Retention removes the oldest record that has not been read yet.
    Expired { partition: usize },
}
