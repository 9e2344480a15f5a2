//! A transaction in the relay's database stays open while thousands of later events are published. It has
//! either inserted events, which already have their positions, or it holds a snapshot, so that deleted rows
//! cannot be purged.

use std::time::{Duration, Instant};

use async_trait::async_trait;
use oncesink_test_support::database::Session;
use oncesink_test_support::events::RESERVED_AGGREGATE;

use super::{Fault, Kind, StepError};
use crate::outbox::TABLE;
use crate::run::{Direction, Target};
use crate::testbed::Testbed;

pub(crate) const COMMIT_LATE: Kind =
    Kind::new("outbox_commit_late", 15, |_| Box::new(LeftOpen { writes: true, session: None }))
        .at_least_minutes(3)
        .in_directions(&[Direction::Outbox])
        .lasting();
pub(crate) const OLD_SNAPSHOT: Kind =
    Kind::new("old_snapshot", 15, |_| Box::new(LeftOpen { writes: false, session: None }))
        .at_least_minutes(3)
        .in_directions(&[Direction::Outbox])
        .lasting();

/// This is long enough for a faulty relay to start its scans after the uncommitted events.
const OPEN: Duration = Duration::from_secs(12);
const LATER_EVENTS: usize = 2_000;

struct LeftOpen {
    writes: bool,
    session: Option<Session>,
}

#[async_trait(?Send)]
impl Fault for LeftOpen {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let begin = match (self.writes, testbed.run.target) {
            (true, _) => format!("BEGIN; {}", testbed.outbox().application.change(RESERVED_AGGREGATE, 3)),
            (false, Target::Mysql) => format!(
                "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; BEGIN; SELECT count(*) FROM {TABLE}"
            ),
            (false, _) => format!("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM {TABLE}"),
        };

        let session = self.session.insert(testbed.open_session().await?);
        testbed.log(if self.writes {
            "a transaction with events stays open"
        } else {
            "another session holds a snapshot"
        });
        session.execute(&begin).await.map_err(|error| StepError(format!("{begin}: {error}")))
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let (outbox, begin) = (testbed.outbox(), Instant::now());
        let wanted = outbox.follower.records() + LATER_EVENTS;
        outbox.burst();
        testbed
            .wait_until("later events are published", async || {
                outbox.follower.records() >= wanted && begin.elapsed() > OPEN
            })
            .await
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let Some(mut session) = self.session.take() else { return Ok(()) };
        // The aggregate's next event follows immediately. It overtakes the late events if the relay finds new
        // ones first.
        let end =
            format!("COMMIT; BEGIN; {}; COMMIT", testbed.outbox().application.change(RESERVED_AGGREGATE, 1));
        session.execute(&end).await.map_err(|error| StepError(format!("committing: {error}")))
    }
}
