//! Token-based authentication with Kafka. librdkafka is built without curl, so this module fetches the
//! tokens.
//!
//! Invariant: [`create`] creates every client for the user's brokers. No message may contain a token or a
//! secret.

mod method;
mod msk;
mod oidc;
mod refresher;
mod token;

use std::ops::Deref;
use std::sync::Arc;

use rdkafka::config::FromClientConfigAndContext;
use rdkafka::error::{KafkaError, KafkaResult};
use rdkafka::{ClientConfig, ClientContext};

pub(crate) use self::method::{KEYS, METHOD, MSK, TokenLogin};
use self::refresher::TokenRefresher;
pub(super) use self::refresher::renew_all;
use super::ffi::{NativeClient, WithTokenHandle};
pub(super) use crate::clients::credentials::TokenError;

/// A client that is supplied with tokens for as long as it lives, if its login needs them.
pub(super) struct AuthenticatedClient<T> {
    client: WithTokenHandle<T>,
    pub(super) tokens: TokenStatus,
}

impl<T> Deref for AuthenticatedClient<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.client
    }
}

/// Creates a client. It does not wait for a token, and librdkafka connects once it has one.
pub(super) fn create<C: ClientContext, T: FromClientConfigAndContext<C> + NativeClient>(
    config: &ClientConfig,
    context: C,
) -> KafkaResult<AuthenticatedClient<T>> {
    super::keep_openssl_at_exit();
    let login = TokenLogin::read(&|key| config.get(key));
    let login = login.map_err(|mistake| KafkaError::ClientCreation(mistake.to_string()))?;
    let client = for_librdkafka(config).create_with_context(context).map_err(|error| match error {
        // This error would print the value, which can be a password under a misspelled name.
        KafkaError::ClientConfig(_, description, ..) => KafkaError::ClientCreation(description),
        other => other,
    })?;
    let (client, handle) = WithTokenHandle::new(client);
    let refresher = login.map(TokenRefresher::shared).transpose();
    let refresher = refresher.map_err(|error| KafkaError::ClientCreation(error.to_string()))?;
    if let Some(refresher) = &refresher {
        refresher.serve(handle);
    }
    Ok(AuthenticatedClient { client, tokens: TokenStatus(refresher) })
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
pub(super) struct TokenStatus(Option<Arc<TokenRefresher>>);

impl TokenStatus {
    /// Returns why there is currently no valid token, if that is the case.
    pub(super) fn error(&self) -> Option<TokenError> {
        self.0.as_ref()?.error()
    }

    /// Like [`Self::error`], but first blocks until the initial request for a token has ended.
    pub(super) fn error_after_first_attempt(&self) -> Option<TokenError> {
        self.0.as_ref()?.wait_until_tried();
        self.error()
    }
}

impl std::fmt::Debug for TokenStatus {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Tokens")
    }
}
