//! Runs one thread per login configuration. It fetches a token, passes it to all clients with that login, and
//! renews it before it expires.
//!
//! Invariants: a token stays in use until it is replaced. The thread ends when its last client is dropped.

use std::sync::mpsc::{self, Receiver, SyncSender};
use std::sync::{Arc, Condvar, Mutex, Weak};
use std::time::Duration;

use super::http;
use super::method::Login;
use super::token::{NoToken, Token};
use crate::back_off::back_off;
use crate::kafka::ffi::Inlet;
use crate::kafka::monitor::locked;
use crate::kafka::secrets;

/// The minimum time between two requests to an issuer, even if a renewal is requested.
const PAUSE_MIN: Duration = Duration::from_millis(500);
/// The pause after a rejection. Issuers lock out a client that keeps sending a wrong secret.
const AFTER_REFUSAL: Duration = Duration::from_secs(20);

static KEEPERS: Mutex<Vec<Weak<Keeper>>> = Mutex::new(Vec::new());

pub(super) struct Keeper {
    login: Login,
    wake: SyncSender<()>,
    state: Mutex<State>,
    tried: Condvar,
}

#[derive(Default)]
struct State {
    inlets: Vec<Inlet>,
    token: Option<Token>,
    /// The error of the last attempt, if it failed.
    failure: Option<NoToken>,
    /// The number of consecutive failures.
    failures: u32,
}

/// Renews all tokens now, even those that are still valid.
pub(in crate::kafka) fn renew_all() {
    for keeper in locked(&KEEPERS).iter().filter_map(Weak::upgrade) {
        let _ = keeper.wake.try_send(());
    }
}

impl Keeper {
    pub(super) fn of(login: Login) -> std::io::Result<Arc<Self>> {
        let mut all = locked(&KEEPERS);
        all.retain(|keeper| keeper.strong_count() > 0);
        if let Some(keeper) = all.iter().filter_map(Weak::upgrade).find(|keeper| keeper.login == login) {
            return Ok(keeper);
        }
        let (wake, woken) = mpsc::sync_channel(1);
        let keeper = Arc::new(Self { login, wake, state: Mutex::default(), tried: Condvar::new() });
        let weak = Arc::downgrade(&keeper);
        std::thread::Builder::new().name("oncesink-token".into()).spawn(move || run(&weak, &woken))?;
        all.push(Arc::downgrade(&keeper));
        Ok(keeper)
    }

    pub(super) fn serve(&self, inlet: Inlet) {
        let mut state = locked(&self.state);
        if let Some(token) = &state.token {
            self.give(token, &inlet);
        }
        state.inlets.retain(Inlet::is_open);
        state.inlets.push(inlet);
    }

    pub(super) fn lack(&self) -> Option<NoToken> {
        let state = locked(&self.state);
        let is_valid = state.token.as_ref().is_some_and(|token| !token.left().is_zero());
        if is_valid { None } else { state.failure.clone() }
    }

    pub(super) fn wait_until_tried(&self) {
        let untried = |state: &mut State| state.token.is_none() && state.failure.is_none();
        drop(self.tried.wait_timeout_while(locked(&self.state), http::TIMEOUT + PAUSE_MIN, untried));
    }

    fn give(&self, token: &Token, inlet: &Inlet) {
        let taken = inlet.give(&token.text, token.expires.as_millisecond(), &self.login.extensions);
        if !taken && !token.left().is_zero() {
            tracing::error!("librdkafka rejected a token that had passed validation; this is a bug");
        }
    }

    /// Tries once to renew the token, and returns the time until the next attempt.
    fn renew(&self) -> Duration {
        let pause = match self.login.token() {
            Ok(token) => self.got(token),
            Err(failure) => self.failed(failure),
        };
        self.tried.notify_all();
        pause
    }

    fn got(&self, token: Token) -> Duration {
        let mut state = locked(&self.state);
        state.inlets.iter().for_each(|inlet| self.give(&token, inlet));
        if state.failure.take().is_some() && state.token.is_some() {
            tracing::info!("tokens for Kafka are available again");
        }
        // Renew at half of the lifetime, so that the issuer can be unavailable for the other half.
        let pause = (token.left() / 2).min(self.login.pause_max());
        (state.token, state.failures) = (Some(token), 0);
        pause
    }

    fn failed(&self, failure: NoToken) -> Duration {
        let mut state = locked(&self.state);
        // If there has never been a token, the code that needs one reports the failure.
        if let (Some(token), None) = (&state.token, &state.failure) {
            let (why, left) = (&failure.why, token.left().as_secs());
            tracing::warn!(
                "the token for Kafka could not be renewed and expires in {left} s: {why}; trying again"
            );
        }
        state.failures = state.failures.saturating_add(1);
        if state.failure.insert(failure).is_refusal {
            secrets::look_again();
            return AFTER_REFUSAL;
        }
        back_off(PAUSE_MIN, state.failures)
    }
}

fn run(keeper: &Weak<Keeper>, woken: &Receiver<()>) {
    while let Some(pause) = keeper.upgrade().map(|keeper| keeper.renew()) {
        std::thread::sleep(PAUSE_MIN);
        let _ = woken.recv_timeout(pause.saturating_sub(PAUSE_MIN));
    }
}
