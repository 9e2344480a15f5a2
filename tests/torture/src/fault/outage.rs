//! Restarts the database. It is either killed, so that it must recover, or shut down cleanly.

use async_trait::async_trait;
use tokio::net::TcpStream;

use super::{Fault, Kind, StepError};
use crate::run::Target;
use crate::testbed::{Server, Testbed};
use crate::watch::OutageGuard;

pub(crate) const KILLED: Kind =
    Kind::new("database_killed", 15, |_| Box::new(Outage { kills: true, outage: None }))
        .at_least_minutes(10)
        .on_targets(&[Target::Postgres, Target::Mysql])
        .lasting();

pub(crate) const RESTARTED: Kind =
    Kind::new("database_restarted", 12, |_| Box::new(Outage { kills: false, outage: None }))
        .at_least_minutes(10)
        .on_targets(&[Target::Postgres, Target::Mysql])
        .lasting();

struct Outage {
    kills: bool,
    outage: Option<OutageGuard>,
}

#[async_trait(?Send)]
impl Fault for Outage {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        self.outage = Some(testbed.watch.expect_outage());
        testbed.log(if self.kills { "killing the database" } else { "stopping the database" });
        match (&testbed.server, self.kills) {
            (Server::Postgres(server), true) => server.kill9(),
            (Server::Postgres(server), false) => server.stop_fast().await,
            (Server::Mysql(server), true) => server.kill9(),
            (Server::Mysql(server), false) => server.stop().await,
            (Server::Sqlite(_) | Server::None, _) => return Err(StepError("there is no server".into())),
        }
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let address = testbed.server.address().unwrap_or_default();
        testbed
            .wait_until("the server refuses connections", async || TcpStream::connect(address).await.is_err())
            .await
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        match &testbed.server {
            Server::Postgres(server) => server.restart().await,
            Server::Mysql(server) => server.restart().await,
            Server::Sqlite(_) | Server::None => {}
        }
        testbed.log("the database is back");
        self.outage = None;
        Ok(())
    }
}
