//! A crash of the server takes commits that did not wait for the disk: rows and offsets together, and they are read again.
//!
//! The instances run with `durability = "asynchronous"` meanwhile. What would take their commits along to the disk stands still: the server's log writer, and the controls.

use std::collections::BTreeMap;

use async_trait::async_trait;
use oncesink_test_support::process::Process;
use oncesink_test_support::proxy::Proxy;

use super::{Fault, Kind, StepError};
use crate::arena::{Arena, Server};
use crate::run::{Direction, Target};
use crate::watch::Excuse;

pub(crate) const KIND: Kind = Kind::new("commits_lost", 20, |_| {
    Box::new(CommitsLost { excuse: None, lost: Vec::new(), owners: BTreeMap::new() })
})
.at_least_minutes(10)
.going(Direction::TO_TABLES)
.on(&[Target::Postgres]);

/// A claim in the last moment takes all commits before it along to the disk: then nothing is lost, and it has to be done once more.
const CRASHES_MAX: usize = 5;
/// So many times all partitions may go on while claims still come, as they do for some seconds after a start or a crash.
const ROUNDS_MAX: usize = 30;

struct CommitsLost {
    excuse: Option<Excuse>,
    /// Partitions whose stored offsets went back, and from where.
    lost: Vec<(i64, i64)>,
    /// Whose they were.
    owners: BTreeMap<i64, u32>,
}

/// Stored offsets that are in the server's memory only: each has moved since anything of its log was written.
async fn held_in_memory(arena: &Arena) -> Result<Vec<i64>, StepError> {
    let sql = "SELECT (pg_current_wal_lsn() - '0/0')::bigint";
    let written = async || arena.database().try_table::<1>(sql).await.ok();
    for _ in 0..ROUNDS_MAX {
        let at_first = written().await;
        arena.all_go_on().await?;
        let offsets = arena.all_go_on().await?;
        if at_first.is_some() && written().await == at_first {
            return Ok(offsets);
        }
    }
    Err(StepError("the server's log is written again and again, although its writer stands".into()))
}

impl CommitsLost {
    /// One crash; gives the partitions that went back, and from where.
    async fn crash(&mut self, arena: &Arena) -> Result<Vec<(i64, i64)>, StepError> {
        let Server::Postgres(server) = &arena.server else {
            return Err(StepError("not on this server".into()));
        };
        let log = server.stop_log_writer().await;
        let before = held_in_memory(arena).await?;
        self.owners = arena.owners().await;
        self.excuse = Some(arena.watch.excuse());
        // Nobody comes back before the offsets were looked at.
        arena.crew.proxies().for_each(Proxy::refuse);
        server.kill9();
        drop(log);
        server.restart().await;
        let left = arena.stored().await;
        arena.say(&format!("a crash took the stored offsets from {before:?} back to {left:?}"));
        arena.crew.proxies().for_each(Proxy::pass);
        let went_back = (0..).zip(before).zip(left).filter(|((_, was), left)| left < was);
        Ok(went_back.map(|(was, _)| was).collect())
    }
}

#[async_trait(?Send)]
impl Fault for CommitsLost {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        arena.crew.launcher.is_asynchronous = true;
        arena.crew.restart_all().await?;
        arena.rivals.all(Process::freeze);
        for _ in 0..CRASHES_MAX {
            arena.all_owned().await?;
            self.lost = self.crash(arena).await?;
            if !self.lost.is_empty() {
                return Ok(());
            }
        }
        Err(StepError(format!("{CRASHES_MAX} crashes took nothing")))
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        arena.told(arena.database(), &self.lost, &self.owners).await
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        arena.crew.proxies().for_each(Proxy::pass);
        arena.rivals.all(Process::thaw);
        self.excuse = None;
        arena.crew.launcher.is_asynchronous = false;
        arena.crew.restart_all().await
    }
}
