//! An administrator ends all sessions of the command.

use async_trait::async_trait;

use super::{Fault, Kind, StepError};
use crate::run::Target;
use crate::testbed::Testbed;

pub(crate) const KIND: Kind =
    Kind::new("sessions_ended", 8, |_| Box::new(SessionsEnded { opened: Vec::new() }))
        .at_least_minutes(10)
        .on_targets(&[Target::Postgres, Target::Mysql]);

struct SessionsEnded {
    /// How many sessions each instance had opened before.
    opened: Vec<u64>,
}

/// Returns the number of sessions that each instance has opened so far.
fn opened(testbed: &Testbed) -> Vec<u64> {
    testbed.instances.proxies().map(|proxy| proxy.seen().sessions).collect()
}

#[async_trait(?Send)]
impl Fault for SessionsEnded {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        self.opened = opened(testbed);
        let database = testbed.database();
        let ended = if testbed.run.target == Target::Mysql {
            // The controls use other databases, and this program connects as root.
            let sessions = database
                .integers(
                    "SELECT CAST(id AS SIGNED) FROM information_schema.processlist WHERE db = DATABASE() AND user <> 'root'",
                )
                .await;
            for session in &sessions {
                // The session may already have ended.
                let _ = database.try_execute(&format!("KILL {session}")).await;
            }
            sessions.len()
        } else {
            let end = "SELECT CAST(pg_terminate_backend(pid) AS int) FROM pg_stat_activity WHERE application_name LIKE 'oncesink%'";
            database.integers(end).await.len()
        };

        testbed.log(&format!("ended {ended} sessions"));
        if ended > 0 { Ok(()) } else { Err(StepError("the command has no session".into())) }
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        // A relay on standby needs no session.
        let working = if testbed.outbox.is_some() { 1 } else { self.opened.len() };
        let have_reconnected = async || {
            opened(testbed).iter().zip(&self.opened).filter(|(now, before)| now > before).count() >= working
        };
        testbed.wait_until("every active instance has opened another session", have_reconnected).await
    }

    async fn heal(&mut self, _: &mut Testbed) -> Result<(), StepError> {
        Ok(())
    }
}
