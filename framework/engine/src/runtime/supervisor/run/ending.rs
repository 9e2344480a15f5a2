//! Tracks the end of a session: the phase of a stop that is in progress, and how the session has ended.

use std::time::{Duration, Instant};

use crate::runtime::supervisor::sinks::SinkOutcome;

/// The time that writers get after the drain deadline to cancel the transactions that can still be cancelled.
const WITHDRAW_MAX: Duration = Duration::from_secs(1);

/// How the supervisor's session with one Kafka client ended.
pub(super) enum SessionEnd {
    Ended(SinkOutcome),
    ClientLost,
    /// The sink starts over, which includes the startup checks and what they store.
    TargetEmptied,
    /// The next client must not subscribe to a topic whose offsets are refused.
    TopicRefused,
}

/// The phase of a stop that is in progress.
#[derive(Clone, Copy)]
pub(super) enum StopPhase {
    /// The transactions in progress may finish.
    Draining,
    /// The transactions that have not sent COMMIT are being cancelled.
    Withdrawing,
}

#[derive(Default)]
pub(super) struct Ending {
    /// The phase of the stop, with its deadline.
    stop: Option<(StopPhase, Instant)>,
    /// The outcome that applies once the stop has drained the writers.
    outcome_after_drain: Option<SinkOutcome>,
    session_end: Option<SessionEnd>,
}

impl Ending {
    pub(super) fn is_stopping(&self) -> bool {
        self.stop.is_some()
    }

    /// Returns whether the session is stopping or has ended.
    pub(super) fn has_begun(&self) -> bool {
        self.stop.is_some() || self.session_end.is_some()
    }

    pub(super) fn session_end(&self) -> Option<&SessionEnd> {
        self.session_end.as_ref()
    }

    pub(super) fn begin_draining(&mut self, limit: Duration) {
        self.stop = Some((StopPhase::Draining, Instant::now() + limit));
    }

    pub(super) fn begin_withdrawing(&mut self) {
        self.stop = Some((StopPhase::Withdrawing, Instant::now() + WITHDRAW_MAX));
    }

    /// Returns the phase of the stop if its deadline has passed.
    pub(super) fn overdue_phase(&self) -> Option<StopPhase> {
        let (phase, deadline) = self.stop?;
        (deadline <= Instant::now()).then_some(phase)
    }

    /// Sets the outcome of the stop. If no transaction was open, the sink has already drained.
    pub(super) fn set_outcome(&mut self, outcome: SinkOutcome) {
        if let Some(SessionEnd::Ended(drained @ SinkOutcome::Stopped)) = &mut self.session_end {
            *drained = outcome;
        } else {
            self.outcome_after_drain = Some(outcome);
        }
    }

    pub(super) fn end_session(&mut self, session_end: SessionEnd) {
        self.session_end = Some(session_end);
    }

    pub(super) fn end_sink(&mut self, outcome: SinkOutcome) {
        self.end_session(SessionEnd::Ended(outcome));
    }

    /// Returns how the session has ended, with the outcome of a stop that has drained.
    pub(super) fn finish(self) -> SessionEnd {
        match self.session_end {
            Some(SessionEnd::Ended(SinkOutcome::Stopped)) => {
                SessionEnd::Ended(self.outcome_after_drain.unwrap_or(SinkOutcome::Stopped))
            }
            Some(session_end) => session_end,
            None => SessionEnd::ClientLost,
        }
    }
}
