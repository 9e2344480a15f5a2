//! The primary is killed, and a standby that lacks its last commits is promoted. The former primary then
//! becomes a copy of the new one, and is promoted again.
//!
//! The rows that are checked at the end have therefore passed through both servers.

use std::collections::BTreeMap;

use async_trait::async_trait;
use oncesink_test_support::database::Database;
use oncesink_test_support::postgres::{PostgresServer, with_address};

use super::{Fault, Kind, StepError};
use crate::run::{Direction, Target};
use crate::testbed::{Server, Testbed};
use crate::watch::OutageGuard;

pub(crate) const KIND: Kind = Kind::new("failover", 30, |_| {
    Box::new(Failover { outage: None, standby: None, lost: Vec::new(), owners: BTreeMap::new() })
})
.at_least_minutes(10)
.in_directions(Direction::TO_TABLES)
.on_targets(&[Target::Postgres]);

struct Failover {
    outage: Option<OutageGuard>,
    standby: Option<PostgresServer>,
    /// The partitions with their offsets before the primary was killed.
    lost: Vec<(i64, i64)>,
    /// The process id of each partition's owner at that time.
    owners: BTreeMap<i64, u32>,
}

fn server(testbed: &Testbed) -> Result<&PostgresServer, StepError> {
    match &testbed.server {
        Server::Postgres(server) => Ok(server),
        _ => Err(StepError("this fault needs Postgres".into())),
    }
}

#[async_trait(?Send)]
impl Fault for Failover {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let standby = self.standby.insert(server(testbed)?.standby().await);
        testbed.instances.launcher.second_host = Some(standby.address().to_owned());
        testbed.instances.restart_all().await?;
        testbed.wait_until_all_owned().await?;

        standby.fall_behind().await;
        // Everything that is written from now on will be lost.
        testbed.wait_until_all_advance().await?;
        self.lost = (0..).zip(testbed.wait_until_all_advance().await?).collect();
        self.owners = testbed.owners().await;

        self.outage = Some(testbed.watch.expect_outage());
        server(testbed)?.kill9();
        standby.promote().await;
        testbed.log(&format!("the primary died at {:?}, a lagging standby took its place", self.lost));
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let Some(standby) = &self.standby else { return Ok(()) };
        let database = Database::connect(&with_address(&testbed.admin, standby.address())).await;
        testbed.wait_for_rewind_events(&database, &self.lost, &self.owners).await
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        if let Some(standby) = self.standby.take() {
            let former = server(testbed)?;
            former.follow(&standby).await;
            standby.stop_fast().await;
            former.promote().await;
            testbed.log("the former primary has taken its place back");
        }

        self.outage = None;
        testbed.instances.launcher.second_host = None;
        testbed.instances.restart_all().await
    }
}
