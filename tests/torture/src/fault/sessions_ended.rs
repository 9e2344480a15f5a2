//! An administrator ends all sessions of the command.

use async_trait::async_trait;

use super::{Fault, Kind, StepError};
use crate::arena::Arena;
use crate::run::Target;

pub(crate) const KIND: Kind =
    Kind::new("sessions_ended", 8, |_| Box::new(SessionsEnded { opened: Vec::new() }))
        .at_least_minutes(10)
        .on(&[Target::Postgres, Target::Mysql]);

struct SessionsEnded {
    /// How many sessions each instance had opened before.
    opened: Vec<u64>,
}

/// Sessions that each instance has opened so far.
fn opened(arena: &Arena) -> Vec<u64> {
    arena.crew.proxies().map(|proxy| proxy.seen().sessions).collect()
}

#[async_trait(?Send)]
impl Fault for SessionsEnded {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        self.opened = opened(arena);
        let database = arena.database();
        let ended = if arena.run.target == Target::Mysql {
            // The accounts of the controls and ours have other databases, or more rights.
            let sessions = database
                .integers(
                    "SELECT CAST(id AS SIGNED) FROM information_schema.processlist WHERE db = DATABASE() AND user <> 'root'",
                )
                .await;
            for session in &sessions {
                // It may have gone meanwhile.
                let _ = database.try_execute(&format!("KILL {session}")).await;
            }
            sessions.len()
        } else {
            let end = "SELECT CAST(pg_terminate_backend(pid) AS int) FROM pg_stat_activity WHERE application_name LIKE 'oncesink%'";
            database.integers(end).await.len()
        };
        arena.say(&format!("ended {ended} sessions"));
        if ended > 0 { Ok(()) } else { Err(StepError("the command has no session".into())) }
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        // A relay that stands by needs none.
        let working = if arena.outbox.is_some() { 1 } else { self.opened.len() };
        let others = async || {
            opened(arena).iter().zip(&self.opened).filter(|(now, before)| now > before).count() >= working
        };
        arena.until("every instance at work has opened another session", others).await
    }

    async fn heal(&mut self, _: &mut Arena) -> Result<(), StepError> {
        Ok(())
    }
}
