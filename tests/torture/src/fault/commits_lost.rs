//! A server crash loses the commits that were not flushed. Their rows and offsets disappear together, so the
//! records are read again.
//!
//! The instances use `durability = "asynchronous"` during this fault. The server's WAL writer and the
//! controls are frozen, because they would flush those commits.

use std::collections::BTreeMap;

use async_trait::async_trait;
use oncesink_test_support::process::Process;
use oncesink_test_support::proxy::Proxy;

use super::{Fault, Kind, StepError};
use crate::run::{Direction, Target};
use crate::testbed::{Server, Testbed};
use crate::watch::OutageGuard;

pub(crate) const KIND: Kind = Kind::new("commits_lost", 20, |_| {
    Box::new(CommitsLost { outage: None, lost: Vec::new(), owners: BTreeMap::new() })
})
.at_least_minutes(10)
.in_directions(Direction::TO_TABLES)
.on_targets(&[Target::Postgres]);

/// A claim just before the crash flushes all earlier commits. Nothing is lost then, and the crash is
/// repeated.
const CRASHES_MAX: usize = 5;
/// How many rounds to wait for the claims to end. They continue for some seconds after a start or a crash.
const ROUNDS_MAX: usize = 30;

struct CommitsLost {
    outage: Option<OutageGuard>,
    /// The partitions that were rewound, with their offsets before the crash.
    lost: Vec<(i64, i64)>,
    /// The process id of each partition's owner before the crash.
    owners: BTreeMap<i64, u32>,
}

/// Waits until every partition has advanced without a write of the WAL, and returns these unflushed offsets.
async fn unflushed_offsets(testbed: &Testbed) -> Result<Vec<i64>, StepError> {
    let sql = "SELECT (pg_current_wal_lsn() - '0/0')::bigint";
    let written = async || testbed.database().try_table::<1>(sql).await.ok();
    for _ in 0..ROUNDS_MAX {
        let at_first = written().await;
        testbed.wait_until_all_advance().await?;
        let offsets = testbed.wait_until_all_advance().await?;
        if at_first.is_some() && written().await == at_first {
            return Ok(offsets);
        }
    }
    Err(StepError("the server's WAL keeps being written, although the WAL writer is frozen".into()))
}

impl CommitsLost {
    /// Crashes the server once. Returns the rewound partitions with their earlier offsets.
    async fn crash(&mut self, testbed: &Testbed) -> Result<Vec<(i64, i64)>, StepError> {
        let Server::Postgres(server) = &testbed.server else {
            return Err(StepError("this fault needs Postgres".into()));
        };

        let log = server.stop_log_writer().await;
        let before = unflushed_offsets(testbed).await?;
        self.owners = testbed.owners().await;
        self.outage = Some(testbed.watch.expect_outage());

        // No instance may reconnect before the offsets have been read.
        testbed.instances.proxies().for_each(Proxy::refuse);
        server.kill9();
        drop(log);
        server.restart().await;

        let left = testbed.stored().await;
        testbed.log(&format!("a crash took the stored offsets from {before:?} back to {left:?}"));
        testbed.instances.proxies().for_each(Proxy::pass);
        let went_back = (0..).zip(before).zip(left).filter(|((_, was), left)| left < was);
        Ok(went_back.map(|(was, _)| was).collect())
    }
}

#[async_trait(?Send)]
impl Fault for CommitsLost {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        testbed.instances.launcher.is_asynchronous = true;
        testbed.instances.restart_all().await?;
        testbed.controls.all(Process::freeze);

        for _ in 0..CRASHES_MAX {
            testbed.wait_until_all_owned().await?;
            self.lost = self.crash(testbed).await?;
            if !self.lost.is_empty() {
                return Ok(());
            }
        }
        Err(StepError(format!("{CRASHES_MAX} crashes lost no commit")))
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        testbed.wait_for_rewind_events(testbed.database(), &self.lost, &self.owners).await
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        testbed.instances.proxies().for_each(Proxy::pass);
        testbed.controls.all(Process::thaw);
        self.outage = None;
        testbed.instances.launcher.is_asynchronous = false;
        testbed.instances.restart_all().await
    }
}
