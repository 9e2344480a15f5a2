//! Finds out whether a pooler or a proxy queues our logins until one of our connections closes. It does no
//! I/O.
//!
//! Such a pooler reports no limit and refuses nothing, so its queue looks like a slow login or an outage.
//! Only a *trial* tells them apart. When no login has finished for unusually long, the pool closes one idle
//! connection. If there is a queue, one waiting login then finishes, and the number of connections does not
//! grow.
//!
//! A writer would not get its closed connection back in an outage, or if another program fills the pooler.
//! Until a trial has helped, trials therefore use other connections. As a last resort, they may leave the
//! writers with one connection fewer than they had. If another oncesink process gets that session, it has one
//! to spare for its own trial, so the session is passed on until a trial helps.

use std::time::{Duration, Instant};

use oncesink_engine::internal::store::ConnectionLimit;

use super::slots::TURN;

/// The shortest time without a finished login after which a trial begins.
const TRIAL_AFTER: Duration = Duration::from_secs(1);
/// The number of trials that must let a login through. Fewer could do so by chance.
const TRIALS_NEEDED: usize = 3;
/// Trials that are further apart than this have nothing to do with each other.
const TRIALS_APART_MAX: Duration = Duration::from_secs(30);
/// Unless a trial has helped, logins must have been overdue for this long before a writer loses its
/// connection.
const LAST_RESORT_AFTER: Duration = Duration::from_secs(30);
/// A queue must be found again after this time, because the pooler may have more sessions for us by then.
pub(super) const QUEUE_LIFETIME: Duration = Duration::from_secs(300);

/// What the logins to one server have shown.
#[derive(Default)]
pub(super) struct QueueDetector {
    fastest_login: Option<Duration>,
    /// The duration of the last login. It keeps slow logins from causing trials.
    last_login: Duration,
    last_success: Option<Instant>,
    /// The time of the first trial since a login has last succeeded.
    unanswered_since: Option<Instant>,
    shortage: Option<Shortage>,
    suspicion: Option<Suspicion>,
    queue: Option<Queue>,
}

/// A period in which logins keep being overdue, even if some of them succeed.
struct Shortage {
    first_overdue: Instant,
    last_overdue: Instant,
    /// The number of connections that the writers keep unless a trial has helped.
    writers_min: usize,
}

/// A series of trials.
struct Suspicion {
    /// The number of our connections before the first trial.
    connections: usize,
    last_trial: Instant,
    successes: usize,
    has_failed_login: bool,
}

impl Suspicion {
    /// Returns the time of the next trial, if none has been answered since `first`.
    ///
    /// The pauses grow quickly, so that an outage costs few connections. But other processes may be ahead of
    /// us in the queue. Once logins fail, the trials therefore go on until a quarter of the connections is
    /// closed.
    fn next_trial(&self, first: Instant, connections: usize) -> Instant {
        if self.has_failed_login && connections > room_in(self.connections) {
            return self.last_trial + TRIAL_AFTER;
        }
        self.last_trial + 2 * (TRIAL_AFTER + (self.last_trial - first))
    }
}

/// Returns how many of a pooler's sessions a process should keep.
fn room_in(sessions: usize) -> usize {
    let mut limit = ConnectionLimit::default();
    limit.allowed = sessions;
    limit.room_beside(0)
}

struct Queue {
    /// The number of sessions that the pooler had for us.
    sessions: usize,
    found: Instant,
}

impl QueueDetector {
    /// Returns the number of connections for which the pooler has room, if it is known to queue logins.
    pub(super) fn room(&self) -> Option<usize> {
        self.queue.as_ref().map(|queue| room_in(queue.sessions))
    }

    /// Turns an old queue back into a suspicion, which one trial confirms. Returns whether there was one.
    pub(super) fn expire(&mut self, now: Instant) -> bool {
        let Some(queue) = self.queue.take_if(|queue| queue.found + QUEUE_LIFETIME <= now) else {
            return false;
        };
        self.suspicion = Some(Suspicion {
            connections: queue.sessions,
            last_trial: now,
            successes: TRIALS_NEEDED - 1,
            has_failed_login: true,
        });
        true
    }

    /// Returns whether one of this many connections should be closed for a login that has waited since this
    /// time.
    pub(super) fn is_overdue(&self, since: Instant, connections: usize, now: Instant) -> bool {
        if self.queue.is_some() {
            return since + TURN + self.unhindered_login() <= now;
        }

        if let (Some(first), Some(suspicion)) = (self.unanswered_since, &self.suspicion)
            && now < suspicion.next_trial(first, connections)
        {
            return false;
        }

        let silent_since = self.last_success.map_or(since, |success| success.max(since));
        silent_since + TRIAL_AFTER + 2 * self.last_login <= now
    }

    /// Notes that a login is overdue, and returns whether it may take the connection of one of this many
    /// writers.
    pub(super) fn may_close_writer(&mut self, writers: usize, now: Instant) -> bool {
        self.shortage.take_if(|earlier| {
            self.last_success >= Some(earlier.last_overdue) && earlier.last_overdue + TRIALS_APART_MAX <= now
        });

        let writers_min = if writers > 1 { writers - 1 } else { writers };
        let shortage =
            self.shortage.get_or_insert(Shortage { first_overdue: now, last_overdue: now, writers_min });
        shortage.last_overdue = now;

        let is_last_resort =
            writers > shortage.writers_min && shortage.first_overdue + LAST_RESORT_AFTER <= now;
        let trial_has_helped = self.suspicion.as_ref().is_some_and(|suspicion| suspicion.successes > 0);

        self.queue.is_some() || trial_has_helped || is_last_resort
    }

    /// Returns a generous estimate of the time that a login takes without a queue. It has an upper bound,
    /// because even the fastest login may have waited.
    fn unhindered_login(&self) -> Duration {
        2 * self.fastest_login.unwrap_or_default().min(TURN)
    }

    /// Records that one of this many connections is closed for an overdue login.
    pub(super) fn record_close(&mut self, connections: usize, now: Instant) {
        if self.queue.is_some() {
            return;
        }

        let recent = self.suspicion.take().filter(|suspicion| now < suspicion.last_trial + TRIALS_APART_MAX);
        self.suspicion = Some(match recent {
            Some(suspicion) => Suspicion { last_trial: now, ..suspicion },
            None => Suspicion { connections, last_trial: now, successes: 0, has_failed_login: false },
        });
        self.unanswered_since.get_or_insert(now);
    }

    /// Records that a login has failed. It may have timed out before it was overdue, which must not repeat.
    pub(super) fn record_failure(&mut self) {
        self.last_login = Duration::ZERO;
        if let Some(suspicion) = &mut self.suspicion {
            suspicion.has_failed_login = true;
        }
    }

    /// Records that a login has succeeded, after which there are this many connections.
    pub(super) fn record_success(&mut self, began: Instant, connections: usize, now: Instant) {
        let trial = self.unanswered_since.take();
        self.last_success = Some(now);
        self.last_login = now - trial.map_or(began, |trial| trial.max(began));
        self.fastest_login = Some(self.fastest_login.unwrap_or(Duration::MAX).min(now - began));

        // With other processes in the queue, sessions arrive late, and our share of them varies. That is
        // weaker evidence, so it counts only once logins fail.
        let still_holds = |it: &Suspicion| it.has_failed_login || connections <= it.connections;
        let Some(mut suspicion) = self.suspicion.take().filter(still_holds) else { return };
        let is_prompt = now <= suspicion.last_trial + TURN / 2 + self.unhindered_login();
        if trial.is_some() && began < suspicion.last_trial && (is_prompt || suspicion.has_failed_login) {
            suspicion.successes += 1;
        }

        if suspicion.successes < TRIALS_NEEDED {
            self.suspicion = Some(suspicion);
        } else {
            self.queue = Some(Queue { sessions: suspicion.connections.max(connections), found: now });
        }
    }
}
