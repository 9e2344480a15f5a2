//! The moment at which a fault hits an instance. A proxy holds the message that marks this moment, so the
//! instance stays there as long as necessary.

use oncesink_test_support::SeededRandom;
use oncesink_test_support::driver::faults;
use oncesink_test_support::kafka::ApiKey;
use oncesink_test_support::proxy::{Action, Point};

use crate::fault::StepError;
use crate::run::Direction;
use crate::testbed::Testbed;

/// A moment in the life of a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Moment {
    /// Any moment.
    Any,
    /// The batch is complete, but its first statement has not reached the server.
    Begin,
    /// The offsets are about to be updated, and nothing is locked yet.
    Advance,
    /// The offsets are updated, and the rows are on their way.
    Rows,
    /// COMMIT is on its way.
    Commit,
    /// COMMIT has succeeded, but its response has not arrived.
    Committed,
    /// This request of a Kafka transaction is on its way.
    Request(ApiKey),
}

impl Moment {
    const IN_DATABASE: &'static [Self] =
        &[Self::Any, Self::Begin, Self::Advance, Self::Rows, Self::Commit, Self::Committed];
    pub(crate) const OF_RELAY: &'static [Self] = &[
        Self::Request(ApiKey::AddPartitionsToTxn),
        Self::Request(ApiKey::Produce),
        Self::Request(ApiKey::EndTxn),
    ];
    const OF_COPY: &'static [Self] = &[
        Self::Any,
        Self::Request(ApiKey::TxnOffsetCommit),
        Self::Request(ApiKey::Produce),
        Self::Request(ApiKey::EndTxn),
    ];

    /// Chooses a moment at random. During another fault, an instance might never reach a particular one.
    pub(crate) fn choose(testbed: &Testbed, random: &mut SeededRandom) -> Self {
        match testbed.run.direction {
            _ if testbed.overlap_target.is_some() => Self::Any,
            Direction::Sink | Direction::Inbox => random.choose(Self::IN_DATABASE),
            Direction::Outbox => random.choose(&[Self::IN_DATABASE, Self::OF_RELAY].concat()),
            Direction::Kafka => random.choose(Self::OF_COPY),
        }
    }

    fn fault(self, writing: &str) -> Option<(Point, Action)> {
        match self {
            Self::Any | Self::Request(_) => None,
            Self::Begin => Some((Point::Statement("; SAVEPOINT oncesink_".into()), Action::Hold)),
            Self::Advance => Some((Point::Statement("SET last_offset = ".into()), Action::Hold)),
            Self::Rows => Some((Point::Statement(writing.into()), Action::Hold)),
            Self::Commit => Some((Point::CommitOf(writing.into()), Action::Hold)),
            Self::Committed => Some((Point::CommitOf(writing.into()), Action::StallAfter)),
        }
    }

    /// Waits until an instance has come to this moment, where it stays until [`Moment::release`].
    pub(crate) async fn wait_until_reached(self, testbed: &Testbed, place: usize) -> Result<(), StepError> {
        let what = format!("instance {place} is at {self:?}");
        if let Self::Request(api) = self {
            let instance = &testbed.instances.running[place];
            let fault = testbed.kafka.network().hold(&instance.client, api);
            instance.held.set(Some(fault.clone()));
            return testbed
                .wait_until(&what, async || fault.is_caught())
                .await
                .inspect_err(|_| fault.release());
        }

        let Some(proxy) = &testbed.instances.running[place].proxy else { return Ok(()) };
        let Some((point, action)) = self.fault(testbed.writing()) else { return Ok(()) };
        faults::inject(proxy, point, action).await.map_err(|error| StepError(format!("{error} ({what})")))
    }

    /// Releases the held message, and closes a stalled session.
    pub(crate) fn release(self, testbed: &Testbed, place: usize) {
        if let Some(fault) = testbed.instances.running[place].held.take() {
            fault.release();
        }
        let Some(proxy) = &testbed.instances.running[place].proxy else { return };
        proxy.release();
        if self == Self::Committed {
            proxy.cut_sessions();
        }
    }
}
