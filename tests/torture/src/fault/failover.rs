//! The primary dies, and a standby that lacks its last commits takes its place; later the former primary, by then a copy of the new one, takes it back.
//!
//! So the rows that are judged in the end have been through both servers.

use std::collections::BTreeMap;

use async_trait::async_trait;
use oncesink_test_support::database::Database;
use oncesink_test_support::postgres::{PostgresServer, with_address};

use super::{Fault, Kind, StepError};
use crate::arena::{Arena, Server};
use crate::run::{Direction, Target};
use crate::watch::Excuse;

pub(crate) const KIND: Kind = Kind::new("failover", 30, |_| {
    Box::new(Failover { excuse: None, standby: None, lost: Vec::new(), owners: BTreeMap::new() })
})
.at_least_minutes(10)
.going(Direction::TO_TABLES)
.on(&[Target::Postgres]);

struct Failover {
    excuse: Option<Excuse>,
    standby: Option<PostgresServer>,
    /// Partitions, and where they stood when the primary died.
    lost: Vec<(i64, i64)>,
    /// Whose they were.
    owners: BTreeMap<i64, u32>,
}

fn server(arena: &Arena) -> Result<&PostgresServer, StepError> {
    match &arena.server {
        Server::Postgres(server) => Ok(server),
        _ => Err(StepError("not on this server".into())),
    }
}

#[async_trait(?Send)]
impl Fault for Failover {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let standby = self.standby.insert(server(arena)?.standby().await);
        arena.crew.launcher.second_host = Some(standby.address().to_owned());
        arena.crew.restart_all().await?;
        arena.all_owned().await?;
        standby.fall_behind().await;
        // What every partition writes now is lost.
        arena.all_go_on().await?;
        self.lost = (0..).zip(arena.all_go_on().await?).collect();
        self.owners = arena.owners().await;
        self.excuse = Some(arena.watch.excuse());
        server(arena)?.kill9();
        standby.promote().await;
        arena.say(&format!("the primary died at {:?}, a lagging standby took its place", self.lost));
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let Some(standby) = &self.standby else { return Ok(()) };
        let there = Database::connect(&with_address(&arena.admin, standby.address())).await;
        arena.told(&there, &self.lost, &self.owners).await
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        if let Some(standby) = self.standby.take() {
            let former = server(arena)?;
            former.follow(&standby).await;
            standby.stop_fast().await;
            former.promote().await;
            arena.say("the former primary has taken its place back");
        }
        self.excuse = None;
        arena.crew.launcher.second_host = None;
        arena.crew.restart_all().await
    }
}
