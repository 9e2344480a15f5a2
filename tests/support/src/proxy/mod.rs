//! Provides a proxy for Postgres and MySQL that recognises a COMMIT, and can drop it or its response.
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
use fault::{Outgoing, Rule, Transaction};

use crate::relay::Relay;
use crate::{eventually_within, ports, url};

const DEADLINE: Duration = Duration::from_secs(120);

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
    /// Incremented each time that held messages are released.
    releases: watch::Sender<u64>,
    /// Incremented each time that all sessions are to be closed.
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

    /// Cuts the next session that sends a COMMIT.
    pub fn cut_next_commit(&self, cut: Cut) {
        let action = match cut {
            Cut::Before => Action::CutBefore,
            Cut::AfterApplied => Action::CutAfter,
        };
        self.arm(Point::Commit, action);
    }

    /// Applies `action` the next time that a session reaches `point`.
    pub fn arm(&self, point: Point, action: Action) {
        self.arm_times(1, point, action);
    }

    /// Applies `action` the next `times` times that a session reaches `point`. If several faults match, the
    /// one that was armed first applies.
    ///
    /// # Panics
    /// If `CutAfter` or `StallAfter` is armed for a COPY data message, to which the server does not respond.
    pub fn arm_times(&self, times: u32, point: Point, action: Action) {
        let after = matches!(action, Action::CutAfter | Action::StallAfter);
        assert!(!(after && matches!(point, Point::CopyBytes(_))), "COPY data has no response to wait for");
        self.shared.rules().push(Rule { point, action, times });
    }

    /// Removes all armed faults that have not been applied.
    pub fn disarm(&self) {
        self.shared.rules().clear();
    }

    /// Forwards all held messages.
    pub fn release(&self) {
        self.shared.releases.send_modify(|count| *count += 1);
    }

    /// Holds all traffic of existing and new sessions, without closing any socket. `pass` delivers the held
    /// traffic, as a network does when it recovers.
    pub fn black_hole(&self) {
        self.set_mode(Mode::BlackHole);
    }

    /// Refuses new connections like a stopped server, while open sessions continue. The port is closed
    /// shortly after this call.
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
    fn action(&self, message: &Outgoing<'_>, transaction: &Transaction) -> Option<Action> {
        let mut rules = self.rules();
        let index = rules.iter().position(|rule| rule.point.matches(message, transaction))?;
        let action = rules[index].action;

        rules[index].times -= 1;
        if rules[index].times == 0 {
            rules.remove(index);
        }
        Some(action)
    }
}
