//! Runs one thread per login configuration. It fetches a token, passes it to all clients with that login, and
//! renews it before it expires.
//!
//! Invariants: a token stays in use until it is replaced. The thread ends when its last client is dropped.

use std::sync::mpsc::{self, Receiver, SyncSender};
use std::sync::{Arc, Condvar, Mutex, Weak};
use std::time::Duration;

use super::method::TokenLogin;
use super::token::Token;
use crate::clients::credentials::{TokenError, http};
use crate::clients::kafka::ffi::TokenHandle;
use crate::clients::kafka::monitor::locked;
use crate::clients::kafka::secrets;
use crate::util::back_off::back_off;

/// The minimum time between two requests to an issuer, even if a renewal is requested.
const PAUSE_MIN: Duration = Duration::from_millis(500);
/// The pause after a rejection. Issuers lock out a client that keeps sending a wrong secret.
const AFTER_REFUSAL: Duration = Duration::from_secs(20);

static REFRESHERS: Mutex<Vec<Weak<TokenRefresher>>> = Mutex::new(Vec::new());

pub(super) struct TokenRefresher {
    login: TokenLogin,
    wake: SyncSender<()>,
    state: Mutex<RefresherState>,
    tried: Condvar,
}

#[derive(Default)]
struct RefresherState {
    handles: Vec<TokenHandle>,
    token: Option<Token>,
    /// The error of the last attempt, if it failed.
    failure: Option<TokenError>,
    /// The number of consecutive failures.
    failures: u32,
}

/// Renews all tokens now, even those that are still valid.
pub(in crate::clients::kafka) fn renew_all() {
    for refresher in locked(&REFRESHERS).iter().filter_map(Weak::upgrade) {
        let _ = refresher.wake.try_send(());
    }
}

impl TokenRefresher {
    pub(super) fn shared(login: TokenLogin) -> std::io::Result<Arc<Self>> {
        let mut all = locked(&REFRESHERS);
        all.retain(|refresher| refresher.strong_count() > 0);
        if let Some(refresher) =
            all.iter().filter_map(Weak::upgrade).find(|refresher| refresher.login == login)
        {
            return Ok(refresher);
        }
        let (wake, woken) = mpsc::sync_channel(1);
        let refresher = Arc::new(Self { login, wake, state: Mutex::default(), tried: Condvar::new() });
        let weak = Arc::downgrade(&refresher);
        std::thread::Builder::new().name("oncesink-token".into()).spawn(move || run(&weak, &woken))?;
        all.push(Arc::downgrade(&refresher));
        Ok(refresher)
    }

    pub(super) fn serve(&self, handle: TokenHandle) {
        let mut state = locked(&self.state);
        if let Some(token) = &state.token {
            self.give(token, &handle);
        }
        state.handles.retain(TokenHandle::is_open);
        state.handles.push(handle);
    }

    pub(super) fn error(&self) -> Option<TokenError> {
        let state = locked(&self.state);
        let is_valid = state.token.as_ref().is_some_and(|token| !token.left().is_zero());
        if is_valid { None } else { state.failure.clone() }
    }

    pub(super) fn wait_until_tried(&self) {
        let untried = |state: &mut RefresherState| state.token.is_none() && state.failure.is_none();
        drop(self.tried.wait_timeout_while(locked(&self.state), http::TIMEOUT + PAUSE_MIN, untried));
    }

    fn give(&self, token: &Token, handle: &TokenHandle) {
        let taken = handle.give(&token.text, token.expires.as_millisecond(), &self.login.extensions);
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
        state.handles.iter().for_each(|handle| self.give(&token, handle));
        if state.failure.take().is_some() && state.token.is_some() {
            tracing::info!("tokens for Kafka are available again");
        }
        // Renew at half of the lifetime, so that the issuer can be unavailable for the other half.
        let pause = (token.left() / 2).min(self.login.pause_max());
        (state.token, state.failures) = (Some(token), 0);
        pause
    }

    fn failed(&self, failure: TokenError) -> Duration {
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
            secrets::request_check();
            return AFTER_REFUSAL;
        }
        back_off(PAUSE_MIN, state.failures)
    }
}

fn run(refresher: &Weak<TokenRefresher>, woken: &Receiver<()>) {
    while let Some(pause) = refresher.upgrade().map(|refresher| refresher.renew()) {
        std::thread::sleep(PAUSE_MIN);
        let _ = woken.recv_timeout(pause.saturating_sub(PAUSE_MIN));
    }
}
