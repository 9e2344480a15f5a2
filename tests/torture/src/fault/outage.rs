//! The database goes down and comes back: killed, so that it has to recover, or stopped as an administrator does it.

use async_trait::async_trait;
use tokio::net::TcpStream;

use super::{Fault, Kind, StepError};
use crate::arena::{Arena, Server};
use crate::run::Target;
use crate::watch::Excuse;

pub(crate) const KILLED: Kind =
    Kind::new("database_killed", 15, |_| Box::new(Outage { kills: true, excuse: None }))
        .at_least_minutes(10)
        .on(&[Target::Postgres, Target::Mysql])
        .lasting();

pub(crate) const RESTARTED: Kind =
    Kind::new("database_restarted", 12, |_| Box::new(Outage { kills: false, excuse: None }))
        .at_least_minutes(10)
        .on(&[Target::Postgres, Target::Mysql])
        .lasting();

struct Outage {
    kills: bool,
    excuse: Option<Excuse>,
}

#[async_trait(?Send)]
impl Fault for Outage {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        self.excuse = Some(arena.watch.excuse());
        arena.say(if self.kills { "killing the database" } else { "stopping the database" });
        match (&arena.server, self.kills) {
            (Server::Postgres(server), true) => server.kill9(),
            (Server::Postgres(server), false) => server.stop_fast().await,
            (Server::Mysql(server), true) => server.kill9(),
            (Server::Mysql(server), false) => server.stop().await,
            (Server::Sqlite(_) | Server::None, _) => return Err(StepError("there is no server".into())),
        }
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let address = arena.server.address().unwrap_or_default();
        arena.until("nobody answers there", async || TcpStream::connect(address).await.is_err()).await
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        match &arena.server {
            Server::Postgres(server) => server.restart().await,
            Server::Mysql(server) => server.restart().await,
            Server::Sqlite(_) | Server::None => {}
        }
        arena.say("the database is back");
        self.excuse = None;
        Ok(())
    }
}
