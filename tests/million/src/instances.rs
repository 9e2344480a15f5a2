//! Kills, freezes and stops the instances of a contender, and confirms each step in the database.
//!
//! Invariant: the database sessions of an instance are found by the ports of its sockets, never by name.

use std::time::Duration;

use oncesink_test_support::driver::{self, InstanceGroup, StepError, faults};
use oncesink_test_support::tcp_ports;

use crate::contender::{Contender, Kind};
use crate::orders::PARTITIONS;

const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// The minimum lag of each partition whose owner is frozen, so that the owner has fetched many records.
const BACKLOG: i64 = 5_000;
/// The number of rows that the new owners write to each of these partitions before the old owner resumes.
const TAKEN_OVER: i64 = 1_500;

/// The instances of a contender.
pub(crate) struct Instances<'a> {
    pub(crate) contender: &'a Contender,
    pub(crate) group: InstanceGroup<&'a Contender>,
}

impl<'a> Instances<'a> {
    /// Starts three static members.
    pub(crate) fn start(contender: &'a Contender) -> Self {
        Self { contender, group: InstanceGroup::new(contender, &["a", "b", "c"]) }
    }

    /// Returns the partitions that an instance owns.
    async fn owned(&self, index: usize) -> Vec<i64> {
        self.contender.owned_by(self.group.process(index).pid()).await
    }

    /// Waits until an instance owns a partition.
    pub(crate) async fn wait_for_assignment(&self, index: usize) {
        self.until("an instance has partitions", async || !self.owned(index).await.is_empty()).await;
    }

    /// Waits until each partition belongs to a running instance.
    pub(crate) async fn wait_until_all_are_owned(&self) {
        let are_all_owned = async || {
            let mut owned = 0;
            for index in 0..self.group.running.len() {
                owned += self.owned(index).await.len();
            }
            owned == PARTITIONS as usize
        };
        self.until("every partition has a running owner", are_all_owned).await;
    }

    async fn until(&self, what: &str, holds: impl AsyncFnMut() -> bool) {
        self.require(driver::until(what, POLL_INTERVAL, holds).await).await;
    }

    /// Panics with the state of the database and the logs if a step has failed.
    pub(crate) async fn require(&self, step: Result<(), StepError>) {
        if step.is_err() {
            eprintln!("{} has written {:?}", self.contender.kind, self.contender.written().await);
            for query in self.contender.dialect().diagnostics {
                eprintln!("{}", self.contender.database.lines(query).await.join("\n"));
            }
        }
        self.group.require(step);
    }

    /// Kills an instance, either during a transaction or at any moment. A static member is restarted.
    pub(crate) async fn kill(&mut self, index: usize, in_transaction: bool) {
        if in_transaction {
            self.freeze_in_transaction(index).await;
        }
        self.group.process(index).kill9();
        if self.group.running[index].name.is_empty() {
            self.group.remove_exited(index);
        } else {
            self.group.restart(index);
        }
    }

    /// Suspends an instance while it writes rows. A control that was suspended later in its transaction would
    /// keep its offset row locked, so that nobody could take over.
    async fn freeze_in_transaction(&self, index: usize) {
        let process = self.group.process(index);
        let is_writing = async || {
            let sessions = (self.contender.dialect().writing)(&tcp_ports(process.pid()));
            !self.contender.integers(&sessions).await.is_empty()
        };
        self.require(faults::freeze_in_transaction(process, is_writing).await).await;
    }

    /// Suspends an instance until others have made progress with its partitions. It then resumes the instance,
    /// and waits until it has partitions again.
    pub(crate) async fn freeze(&self, index: usize) {
        self.freeze_in_transaction(index).await;
        let partitions =
            Vec::from_iter(self.owned(index).await.into_iter().map(|partition| partition as usize));

        let before = self.contender.written().await;
        for &partition in &partitions {
            let lag = self.contender.orders.of(partition as i32) - before[partition];
            assert!(lag > BACKLOG, "too few orders are left for a freeze: {lag}");
        }

        let is_taken_over = async || {
            let now = self.contender.written().await;
            let have_moved =
                partitions.iter().all(|&partition| now[partition] >= before[partition] + TAKEN_OVER);
            (have_moved || self.contender.wait_for_frozen_rows().await) && self.owned(index).await.is_empty()
        };
        self.until("others have a frozen instance's partitions", is_taken_over).await;

        self.group.process(index).thaw();
        self.wait_for_assignment(index).await;
    }

    /// Stops an instance, and waits until others have its partitions.
    pub(crate) async fn leave(&mut self, index: usize) {
        self.check_exit(self.group.stop(index).await);
        self.group.remove_exited(index);
        self.wait_until_all_are_owned().await;
    }

    pub(crate) async fn stop_all(&self) {
        self.check_exit(self.group.stop_all().await);
    }

    /// Only the command must exit with 0. A control exits with 1 when it loses the response to a COMMIT.
    fn check_exit(&self, exit: Result<(), StepError>) {
        if self.contender.kind == Kind::Oncesink {
            self.group.require(exit);
        }
    }

    /// Counts the log lines that contain `text`, including those of processes that have exited.
    pub(crate) fn count_lines(&self, text: &str) -> usize {
        self.group.logs().map(|(_, log)| log.lines().filter(|line| line.contains(text)).count()).sum()
    }
}
