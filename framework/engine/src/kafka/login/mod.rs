//! Token-based authentication with Kafka. librdkafka is built without curl, so this module fetches the
//! tokens.
//!
//! Invariant: [`create`] creates every client for the user's brokers. No message may contain a token or a
//! secret.

mod aws;
pub(super) mod http;
mod keeper;
mod method;
mod oidc;
mod token;

use std::ops::Deref;
use std::sync::Arc;

use rdkafka::config::FromClientConfigAndContext;
use rdkafka::error::{KafkaError, KafkaResult};
use rdkafka::{ClientConfig, ClientContext};

use self::keeper::Keeper;
pub(super) use self::keeper::renew_all;
pub(crate) use self::method::{KEYS, Login, METHOD, MSK};
pub(super) use self::token::NoToken;
use super::ffi::{Owner, WithInlet};

/// A client that is supplied with tokens for as long as it lives, if its login needs them.
pub(super) struct LoggedIn<T> {
    client: WithInlet<T>,
    pub(super) tokens: Tokens,
}

impl<T> Deref for LoggedIn<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.client
    }
}

/// Creates a client. It does not wait for a token, and librdkafka connects once it has one.
pub(super) fn create<C: ClientContext, T: FromClientConfigAndContext<C> + Owner>(
    config: &ClientConfig,
    context: C,
) -> KafkaResult<LoggedIn<T>> {
    let login = Login::read(&|key| config.get(key));
    let login = login.map_err(|mistake| KafkaError::ClientCreation(mistake.to_string()))?;
    let (client, inlet) = WithInlet::new(for_librdkafka(config).create_with_context(context)?);
    let keeper = login.map(Keeper::of).transpose();
    let keeper = keeper.map_err(|error| KafkaError::ClientCreation(error.to_string()))?;
    if let Some(keeper) = &keeper {
        keeper.serve(inlet);
    }
    Ok(LoggedIn { client, tokens: Tokens(keeper) })
}

/// Returns a copy of the configuration without the options that this module handles.
pub(super) fn for_librdkafka(config: &ClientConfig) -> ClientConfig {
    let mut config = config.clone();
    for key in KEYS {
        config.remove(key);
    }
    config
}

/// Reports why a client has no token. Without a token librdkafka waits silently.
#[derive(Clone)]
pub(super) struct Tokens(Option<Arc<Keeper>>);

impl Tokens {
    /// Returns why there is currently no valid token, if that is the case.
    pub(super) fn lack(&self) -> Option<NoToken> {
        self.0.as_ref()?.lack()
    }

    /// Like [`Self::lack`], but first blocks until the initial request for a token has ended.
    pub(super) fn lack_when_tried(&self) -> Option<NoToken> {
        self.0.as_ref()?.wait_until_tried();
        self.lack()
    }
}

impl std::fmt::Debug for Tokens {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Tokens")
    }
}
