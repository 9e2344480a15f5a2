//! The database is read-only for a while.

use async_trait::async_trait;

use super::{Fault, Kind, StepError};
use crate::run::{Direction, Target};
use crate::testbed::Testbed;
use crate::watch::OutageGuard;

pub(crate) const KIND: Kind =
    Kind::new("read_only", 10, |_| Box::new(ReadOnly { outage: None, before: 0.0 }))
        .at_least_minutes(10)
        .in_directions(Direction::TO_TABLES)
        .on_targets(&[Target::Postgres, Target::Mysql]);

struct ReadOnly {
    outage: Option<OutageGuard>,
    before: f64,
}

/// Returns the statements that switch the mode. They also work in a session that is read-only by default.
fn statements(target: Target, read_only: bool) -> Vec<String> {
    if target == Target::Mysql {
        return vec![format!("SET GLOBAL read_only = {}", i32::from(read_only))];
    }
    let value = if read_only { "on" } else { "off" };
    let set = format!("ALTER SYSTEM SET default_transaction_read_only = {value}");
    vec!["SET default_transaction_read_only = off".into(), set, "SELECT pg_reload_conf()".into()]
}

async fn set_read_only(testbed: &Testbed, read_only: bool) -> Result<(), StepError> {
    let mut session = testbed.open_session().await?;
    for statement in statements(testbed.run.target, read_only) {
        session.execute(&statement).await.map_err(|error| StepError(format!("{statement}: {error}")))?;
    }
    Ok(())
}

#[async_trait(?Send)]
impl Fault for ReadOnly {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        self.before = testbed.retries("wrong_server").await;
        self.outage = Some(testbed.watch.expect_outage());
        testbed.log("the database is read-only");
        set_read_only(testbed, true).await
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let left = async || testbed.retries("wrong_server").await >= self.before + 2.0;
        testbed.wait_until("instances have left the read-only server", left).await
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        set_read_only(testbed, false).await?;
        self.outage = None;
        Ok(())
    }
}
