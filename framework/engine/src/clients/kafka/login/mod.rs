//! Authentication with Kafka by tokens or Kerberos. librdkafka is built without curl, so this module fetches
//! the tokens.
//!
//! Invariant: [`create`] creates every client for the user's brokers. No message may contain a token or a
//! secret.

mod kerberos;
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

pub(crate) use self::kerberos::{GSSAPI, uses_kerberos};
pub(crate) use self::method::{KEYS, METHOD, MSK, TokenLogin};
use self::refresher::TokenRefresher;
pub(super) use self::refresher::renew_all;
use super::ffi::{NativeClient, WithTokenHandle};
pub(super) use crate::clients::credentials::TokenError;
use crate::util::command_hints::quoted;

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
        KafkaError::ClientCreation(description) => {
            KafkaError::ClientCreation(with_advice(description, config))
        }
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

/// Adds the fix to librdkafka's errors about TLS settings that work in Java.
fn with_advice(description: String, config: &ClientConfig) -> String {
    let has_old_cipher = description.contains("PKCS#12") && description.contains("unsupported");
    if let Some(store) = config.get("ssl.keystore.location").filter(|_| has_old_cipher) {
        let pem = quoted(&format!("{store}.pem"));
        return format!(
            "{description}. The store is encrypted with an outdated cipher. Replace the options ssl.keystore.* \
             with ssl.certificate.location and ssl.key.location. Set both to the unencrypted file that this \
             command creates: openssl pkcs12 -legacy -nodes -in {} -out {pem}",
            quoted(store)
        );
    }

    if description.starts_with("ssl.cipher.suites") {
        return format!(
            "{description}. Remove this option, or list ciphers of TLS 1.2 by their names in OpenSSL, such as \
             ECDHE-RSA-AES256-GCM-SHA384"
        );
    }
    description
}

/// Returns a copy of the configuration without the options that this module handles, and with `kinit` turned
/// off.
pub(super) fn for_librdkafka(config: &ClientConfig) -> ClientConfig {
    let mut config = config.clone();
    for key in KEYS {
        config.remove(key);
    }
    config.set(kerberos::KINIT_INTERVAL, kerberos::NEVER);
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
