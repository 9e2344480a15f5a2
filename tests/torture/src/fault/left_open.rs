//! A transaction in the relay's database stays open while thousands of later events go out: one of the application, whose events have their positions
//! already, or one that only holds a snapshot, so that deleted rows cannot be cleared away.

use std::time::{Duration, Instant};

use async_trait::async_trait;
use oncesink_test_support::database::Session;
use oncesink_test_support::events::RESERVED_AGGREGATE;

use super::{Fault, Kind, StepError};
use crate::arena::Arena;
use crate::outbox::TABLE;
use crate::run::{Direction, Target};

pub(crate) const COMMIT_LATE: Kind =
    Kind::new("outbox_commit_late", 15, |_| Box::new(LeftOpen { writes: true, session: None }))
        .at_least_minutes(3)
        .going(&[Direction::Outbox])
        .lasting();
pub(crate) const OLD_SNAPSHOT: Kind =
    Kind::new("old_snapshot", 15, |_| Box::new(LeftOpen { writes: false, session: None }))
        .at_least_minutes(3)
        .going(&[Direction::Outbox])
        .lasting();

/// Time for the relay to raise the position from which it reads, where it must not.
const OPEN: Duration = Duration::from_secs(12);
const LATER_EVENTS: usize = 2_000;

struct LeftOpen {
    writes: bool,
    session: Option<Session>,
}

#[async_trait(?Send)]
impl Fault for LeftOpen {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let begin = match (self.writes, arena.run.target) {
            (true, _) => format!("BEGIN; {}", arena.outbox().application.change(RESERVED_AGGREGATE, 3)),
            (false, Target::Mysql) => format!(
                "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; BEGIN; SELECT count(*) FROM {TABLE}"
            ),
            (false, _) => format!("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM {TABLE}"),
        };
        let session = self.session.insert(arena.foreign().await?);
        arena.say(if self.writes {
            "a transaction with events stays open"
        } else {
            "somebody holds a snapshot"
        });
        session.execute(&begin).await.map_err(|error| StepError(format!("{begin}: {error}")))
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let (outbox, begin) = (arena.outbox(), Instant::now());
        let wanted = outbox.follower.records() + LATER_EVENTS;
        outbox.burst();
        arena
            .until("later events go out", async || {
                outbox.follower.records() >= wanted && begin.elapsed() > OPEN
            })
            .await
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let Some(mut session) = self.session.take() else { return Ok(()) };
        // The aggregate's next event at once: it overtakes the late ones where these are found later than new ones.
        let end =
            format!("COMMIT; BEGIN; {}; COMMIT", arena.outbox().application.change(RESERVED_AGGREGATE, 1));
        session.execute(&end).await.map_err(|error| StepError(format!("committing: {error}")))
    }
}
