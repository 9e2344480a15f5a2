//! A proxy for Postgres and MySQL that recognises a COMMIT, and can lose the request or its response.
//!
//! Without a fault, all bytes pass unchanged, except that encryption is declined.

mod delay;
mod fault;
mod session;
mod wire;

use std::future::Future;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use tokio::sync::watch;

pub use delay::DelayProxy;
pub use fault::{Action, Cut, Point, Seen};
use fault::{Passing, Rule, Transaction};

use crate::relay::Relay;
use crate::{eventually_within, ports, url};

const DEADLINE: Duration = Duration::from_secs(60);

/// How the proxy treats everything, apart from armed faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mode {
    Pass,
    BlackHole,
    Refuse,
}

/// The wire protocol of the database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Protocol {
    Postgres,
    Mysql,
}

/// The state that the test and the sessions share.
struct Shared {
    server: String,
    protocol: Protocol,
    rules: Mutex<Vec<Rule>>,
    seen: Mutex<Seen>,
    is_black_hole: watch::Sender<bool>,
    /// Rises with each release of held messages.
    releases: watch::Sender<u64>,
    /// Rises each time that all sessions are to be closed.
    cuts: watch::Sender<u64>,
}

/// A running proxy. Dropping it closes all of its sessions.
pub struct Proxy {
    url: String,
    shared: Arc<Shared>,
    relay: Relay,
}

impl Proxy {
    /// Starts a proxy in front of the server of a `postgres://` or `mysql://` URL.
    pub fn start(url: &str) -> Self {
        let shared = Arc::new(Shared {
            server: url::address(url).to_owned(),
            protocol: if url.starts_with("mysql:") { Protocol::Mysql } else { Protocol::Postgres },
            rules: Mutex::default(),
            seen: Mutex::default(),
            is_black_hole: watch::channel(false).0,
            releases: watch::channel(0).0,
            cuts: watch::channel(0).0,
        });
        let on_thread = Arc::clone(&shared);
        let relay = Relay::start(ports::free(), async move |client| session::serve(client, &on_thread).await);
        Self { url: url::with_address(url, &relay.address()), shared, relay }
    }

    /// Returns the database URL with the proxy's address.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Cuts at the next COMMIT of any session.
    pub fn cut_next_commit(&self, cut: Cut) {
        let action = match cut {
            Cut::Before => Action::CutBefore,
            Cut::AfterApplied => Action::CutAfter,
        };
        self.arm(Point::Commit, action);
    }

    /// Does `action` the next time that a session comes to `point`.
    pub fn arm(&self, point: Point, action: Action) {
        self.arm_times(1, point, action);
    }

    /// Applies `action` the next `times` times that a session reaches `point`. If several faults match, the
    /// one that was armed first applies.
    ///
    /// # Panics
    /// For an action "after" a COPY data message, which the server does not answer.
    pub fn arm_times(&self, times: u32, point: Point, action: Action) {
        let after = matches!(action, Action::CutAfter | Action::StallAfter);
        assert!(!(after && matches!(point, Point::CopyBytes(_))), "COPY data has no answer to wait for");
        self.shared.rules().push(Rule { point, action, times });
    }

    /// Forgets all armed faults that have not happened.
    pub fn disarm(&self) {
        self.shared.rules().clear();
    }

    /// Lets all held messages go on.
    pub fn release(&self) {
        self.shared.releases.send_modify(|count| *count += 1);
    }

    /// Holds all traffic of existing and new sessions, without closing any socket. `pass` delivers the held
    /// traffic, as a network does when it recovers.
    pub fn black_hole(&self) {
        self.set_mode(Mode::BlackHole);
    }

    /// New connections are refused, as by a stopped server; sessions go on. The port is closed a moment
    /// later.
    pub fn refuse(&self) {
        self.set_mode(Mode::Refuse);
    }

    /// Ends `black_hole` and `refuse`.
    pub fn pass(&self) {
        self.set_mode(Mode::Pass);
    }

    fn set_mode(&self, mode: Mode) {
        self.shared.is_black_hole.send_replace(mode == Mode::BlackHole);
        self.relay.set_open(mode != Mode::Refuse);
    }

    /// Closes all sessions, on both sides.
    pub fn cut_sessions(&self) {
        self.shared.cuts.send_modify(|count| *count += 1);
    }

    /// Returns the current counters.
    pub fn seen(&self) -> Seen {
        *self.shared.seen()
    }

    /// Waits until the counters satisfy `wanted`.
    #[track_caller]
    pub fn wait_for(&self, wanted: impl Fn(&Seen) -> bool) -> impl Future<Output = Seen> {
        eventually_within(DEADLINE, async || self.seen(), wanted)
    }
}

impl Shared {
    fn rules(&self) -> MutexGuard<'_, Vec<Rule>> {
        self.rules.lock().expect("the faults' lock")
    }

    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().expect("the counters' lock")
    }

    /// Returns the armed action for the next message, and consumes one use of it.
    fn action(&self, passing: &Passing<'_>, transaction: &Transaction) -> Option<Action> {
        let mut rules = self.rules();
        let place = rules.iter().position(|rule| rule.point.is(passing, transaction))?;
        let action = rules[place].action;
        rules[place].times -= 1;
        if rules[place].times == 0 {
            rules.remove(place);
        }
        Some(action)
    }
}
