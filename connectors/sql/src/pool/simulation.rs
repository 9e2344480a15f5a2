//! Runs the slots of several processes against a simulated server or pooler, in simulated time.
//!
//! Every sink has private sessions and two writers, each of which writes about once a second.

use std::collections::VecDeque;

use super::queue::QUEUE_LIFETIME;
use super::*;

const TICK: Duration = Duration::from_millis(50);
const SECOND: Duration = Duration::from_secs(1);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// A session of the server. The number of references is the number of sessions in use.
type Session = Arc<()>;

enum Activity {
    Resting { until: Instant },
    Requesting,
    Queued { began: Instant },
    LoggingIn { began: Instant, until: Instant, session: Session },
    Writing(Session),
}

struct Writer {
    process: usize,
    member: u64,
    slot: u64,
    activity: Activity,
    last_write: Instant,
}

struct Simulation {
    now: Instant,
    processes: Vec<Slots<Session>>,
    writers: Vec<Writer>,
    sessions: Session,
    sessions_max: usize,
    /// Whether clients can read `sessions_max`, as they can without a pooler.
    shows_limit: bool,
    login_time: Duration,
    /// The writers that wait for a session.
    queue: VecDeque<usize>,
    seen: Seen,
}

#[derive(Debug, Default)]
struct Seen {
    logins: usize,
    timeouts: usize,
    peak: usize,
    longest_pause: Duration,
}

impl Simulation {
    fn new(sessions_max: usize) -> Self {
        Self {
            now: Instant::now(),
            processes: Vec::new(),
            writers: Vec::new(),
            sessions: Session::default(),
            sessions_max,
            shows_limit: false,
            login_time: TICK,
            queue: VecDeque::new(),
            seen: Seen::default(),
        }
    }

    fn start(&mut self, processes: usize, sinks: usize) {
        for _ in 0..processes {
            self.processes.push(Slots::new());
            (0..sinks).for_each(|_| self.add_sink());
        }
    }

    /// Adds a sink to the newest process.
    fn add_sink(&mut self) {
        let process = self.processes.len() - 1;
        let member = self.processes[process].join();
        self.processes[process].configure(member, |demand| {
            demand.writers = 2;
            demand.sharing = SessionSharing::Sink;
        });

        for _ in 0..2 {
            let activity = Activity::Resting { until: self.now };
            self.writers.push(Writer { process, member, slot: 0, activity, last_write: self.now });
        }
    }

    fn in_use(&self) -> usize {
        Arc::strong_count(&self.sessions) - 1
    }

    fn run(&mut self, duration: Duration) -> Seen {
        for _ in 0..duration.as_secs() {
            for _ in 0..SECOND.as_millis() / TICK.as_millis() {
                self.now += TICK;
                (0..self.writers.len()).for_each(|writer| self.advance(writer));
                (0..self.processes.len()).for_each(|process| self.grant(process));
                self.seen.peak = self.seen.peak.max(self.in_use());
            }
            for slots in &mut self.processes {
                while slots.next_expired(self.now, 30 * SECOND).is_some() {}
            }
        }
        std::mem::take(&mut self.seen)
    }

    fn advance(&mut self, index: usize) {
        let now = self.now;
        let mut limit = ConnectionLimit::default();
        limit.allowed = self.sessions_max;
        limit.in_use = self.in_use();
        let is_admitted =
            self.queue.iter().take(limit.allowed.saturating_sub(limit.in_use)).any(|it| *it == index);

        let writer = &mut self.writers[index];
        let slots = &mut self.processes[writer.process];
        let rest = Activity::Resting { until: now + SECOND + TICK * (index % 7) as u32 };
        self.seen.longest_pause = self.seen.longest_pause.max(now - writer.last_write);

        writer.activity = match std::mem::replace(&mut writer.activity, Activity::Requesting) {
            Activity::Resting { until } if until <= now => match slots.resume(writer.slot) {
                Some(session) => Activity::Writing(session),
                None => {
                    let member = writer.member;
                    writer.slot = slots.request(Request {
                        member,
                        purpose: Purpose::Rows,
                        login: String::new(),
                        since: now,
                    });
                    Activity::Requesting
                }
            },
            Activity::Queued { began } | Activity::LoggingIn { began, .. }
                if began + CONNECT_TIMEOUT <= now =>
            {
                self.queue.retain(|other| *other != index);
                self.seen.timeouts += 1;
                slots.set_login_failed(writer.slot);
                slots.remove(writer.slot);
                rest
            }
            Activity::Queued { began } if is_admitted => {
                self.queue.retain(|other| *other != index);
                Activity::LoggingIn {
                    began,
                    until: now + self.login_time,
                    session: Arc::clone(&self.sessions),
                }
            }
            Activity::LoggingIn { began, until, session } if until <= now => {
                self.seen.logins += 1;
                slots.set_connected(writer.slot, began, now);
                if self.shows_limit {
                    slots.set_limits(&[limit]);
                } else {
                    slots.set_limits_hidden();
                }
                slots.set_ready(writer.slot);
                Activity::Writing(session)
            }
            Activity::Writing(connection) => {
                writer.last_write = now;
                slots.park(writer.slot, Idle { connection, since: now });
                rest
            }
            unchanged => unchanged,
        };
    }

    fn grant(&mut self, process: usize) {
        let slots = &mut self.processes[process];
        while let Some((slot, grant)) = slots.next_grant(self.now) {
            let index = self.writers.iter().position(|it| it.process == process && it.slot == slot).unwrap();
            let activity = &mut self.writers[index].activity;
            if let Grant::Reuse(session) = grant {
                *activity = Activity::Writing(session);
                continue;
            }

            slots.set_logging_in(slot, self.now);
            if matches!(activity, Activity::Requesting) {
                *activity = Activity::Queued { began: self.now };
                self.queue.push_back(index);
            }
        }
    }
}

#[test]
fn every_writer_advances_behind_a_pooler_that_queues() {
    // In the last three, one process has all sessions, so the first trial cannot help it.
    let deployments = [
        (1, 12, 20, 0),
        (1, 12, 4, 0),
        (1, 24, 20, 0),
        (3, 6, 20, 0),
        (2, 12, 20, 0),
        (2, 12, 20, 7),
        (2, 6, 10, 0),
    ];

    for (processes, sinks, sessions, seconds_apart) in deployments {
        let mut simulation = Simulation::new(sessions);
        for _ in 0..processes {
            simulation.start(1, sinks);
            simulation.run(seconds_apart * SECOND);
        }

        let seen = simulation.run(60 * SECOND);

        // The first 30 seconds pass before a writer's connection is used for a trial.
        assert!(
            seen.longest_pause < 55 * SECOND,
            "{processes} x {sinks} sinks, {sessions} sessions: {seen:?}"
        );
    }
}

#[test]
fn a_process_settles_below_the_pool_size_and_later_uses_a_larger_pool() {
    let mut simulation = Simulation::new(20);
    simulation.start(1, 12);
    simulation.run(45 * SECOND);

    let seen = simulation.run(10 * SECOND);
    assert!(seen.timeouts == 0 && seen.peak <= 16 && seen.longest_pause < 3 * SECOND, "{seen:?}");

    simulation.sessions_max = 100;
    simulation.now += QUEUE_LIFETIME;
    assert_eq!(simulation.run(5 * SECOND).peak, 24);
}

#[test]
fn slow_logins_are_not_taken_for_a_queue() {
    for milliseconds in [1100, 2000, 3100, 4500] {
        for is_slow_from_the_start in [true, false] {
            let slow = Duration::from_millis(milliseconds);
            let mut simulation = Simulation::new(100);
            simulation.login_time = if is_slow_from_the_start { slow } else { TICK };
            simulation.start(1, 12);
            assert_eq!(simulation.run(10 * SECOND).logins, 24, "{slow:?}");

            simulation.login_time = slow;
            simulation.add_sink();
            let seen = simulation.run(20 * SECOND);

            assert!(seen.logins <= if is_slow_from_the_start { 2 } else { 4 }, "{slow:?}: {seen:?}");
            assert!(!simulation.processes[0].is_queued(), "{slow:?}");
        }
    }
}

#[test]
fn an_outage_of_logins_costs_few_connections_and_leaves_the_budget_alone() {
    for seconds in [2, 6, 20] {
        let mut simulation = Simulation::new(100);
        simulation.start(1, 12);
        simulation.run(2 * SECOND);

        simulation.sessions_max = 0;
        simulation.add_sink();
        simulation.run(seconds * SECOND);
        assert!(simulation.in_use() >= 18, "{} are left after {seconds} s", simulation.in_use());

        simulation.sessions_max = 100;
        simulation.run(3 * SECOND);
        assert_eq!(simulation.in_use(), 26, "after {seconds} s");
        assert!(!simulation.processes[0].is_queued(), "after {seconds} s");
    }
}

#[test]
fn writers_keep_their_connections_while_logins_hang_or_others_fill_the_pooler() {
    for shows_limit in [true, false] {
        let mut simulation = Simulation::new(100);
        simulation.shows_limit = shows_limit;
        simulation.start(1, 3);
        simulation.run(2 * SECOND);

        simulation.sessions_max = 0;
        simulation.add_sink();
        simulation.run(25 * SECOND);
        assert_eq!(simulation.in_use(), 6);

        simulation.run(200 * SECOND);
        assert_eq!(simulation.in_use(), 5, "one trial looks for a queue");
    }
}

#[test]
fn replicas_that_start_together_do_not_fill_the_server() {
    for replicas in [3, 5] {
        let mut simulation = Simulation::new(100);
        simulation.shows_limit = true;
        simulation.start(replicas, 40);

        let seen = simulation.run(SECOND);

        assert!(seen.peak <= 80, "{replicas} replicas: {seen:?}");
    }
}
