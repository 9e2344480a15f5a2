//! Ensures that a transaction is either committed or withdrawn, never both.

use std::sync::atomic::{AtomicU8, Ordering};

use tokio::sync::Notify;

/// This must be 0, because a gate from `Default` has to be open.
const OPEN: u8 = 0;
const COMMITTING: u8 = 1;
const WITHDRAWN: u8 = 2;

/// Decides atomically whether a transaction sends COMMIT or is withdrawn. The transaction shares it with its
/// writer, which withdraws the transaction when one of its partitions is taken away.
#[derive(Debug, Default)]
pub struct CommitGate {
    state: AtomicU8,
    changed: Notify,
}

impl CommitGate {
    /// Withdraws the transaction unless COMMIT was sent.
    pub fn withdraw(&self) {
        if self.leave_open_state(WITHDRAWN) {
            self.changed.notify_waiters();
        }
    }

    /// Claims the right to send COMMIT. Returns `false` if the transaction was withdrawn.
    pub fn pass(&self) -> bool {
        self.leave_open_state(COMMITTING)
    }

    /// Returns whether COMMIT was sent or is about to be sent.
    pub fn passed(&self) -> bool {
        self.state.load(Ordering::Acquire) == COMMITTING
    }

    /// Waits until the transaction is withdrawn. It never returns if the transaction commits.
    pub async fn withdrawn(&self) {
        loop {
            let changed = self.changed.notified();
            tokio::pin!(changed);
            // Register before reading the state, so that a withdrawal in between is not missed.
            changed.as_mut().enable();
            if self.state.load(Ordering::Acquire) == WITHDRAWN {
                return;
            }
            changed.await;
        }
    }

    /// Changes the state if it is still `OPEN`, and returns whether it was.
    fn leave_open_state(&self, to: u8) -> bool {
        self.state.compare_exchange(OPEN, to, Ordering::AcqRel, Ordering::Acquire).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::CommitGate;

    #[test]
    fn commit_and_withdrawal_exclude_each_other() {
        let gate = CommitGate::default();
        assert!(gate.pass());
        gate.withdraw();
        assert!(gate.passed());
        let gate = CommitGate::default();
        gate.withdraw();
        assert!(!gate.pass() && !gate.passed());
    }
}
