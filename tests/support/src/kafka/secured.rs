//! Starts a broker with TLS listeners for passwords, tokens and client certificates, and a listener whose
//! certificate has expired. The tests' own clients use an additional plain listener.
//!
//! Server certificates name only `localhost`, so connecting to `127.0.0.1` causes a host name mismatch.

use std::fs;
use std::ops::Deref;
use std::path::PathBuf;

use super::client::plain_consumer;
use super::install::installed;
use super::{Kafka, KafkaCluster, KafkaOptions, scram};
use crate::tls::{Authority, Identity};
use crate::workdir::Workdir;
use crate::{ports, tokens};

/// A cluster of one broker with secured listeners.
#[derive(Debug)]
pub struct SecuredKafka {
    // This is dropped before the folder, because the broker can read its certificates at any time.
    cluster: KafkaCluster,
    ports: Ports,
    _folder: Workdir,
}

#[derive(Debug, Clone, Copy)]
struct Ports {
    password: u16,
    other_password: u16,
    certificate: u16,
    expired: u16,
    token: u16,
}

impl SecuredKafka {
    /// Starts the broker. The authority signs its certificates, and is trusted for client certificates.
    pub fn start_blocking(authority: &Authority) -> Self {
        let folder = Workdir::new("kafka-tls");
        let ports = Ports {
            password: ports::free(),
            other_password: ports::free(),
            certificate: ports::free(),
            expired: ports::free(),
            token: ports::free(),
        };

        let valid_keystore = keystore(&folder, "good", &authority.issue("broker", &["localhost"]));
        let expired_keystore =
            keystore(&folder, "expired", &authority.issue_expired("broker", &["localhost"]));
        let trusted = folder.path().join("ca.pem");
        fs::write(&trusted, authority.certificate()).expect("writing a certificate");
        let trusted = trusted.display().to_string();

        let mut options = KafkaOptions::one()
            .listener("PASSWORD", ports.password)
            .listener("OTHER", ports.other_password)
            .listener("CERTIFICATE", ports.certificate)
            .listener("EXPIRED", ports.expired)
            .set(
                "listener.security.protocol.map",
                "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,PASSWORD:SASL_SSL,OTHER:SASL_SSL,\
                 CERTIFICATE:SSL,EXPIRED:SASL_SSL,TOKEN:SASL_SSL",
            )
            .set("sasl.enabled.mechanisms", "SCRAM-SHA-512")
            .set("listener.name.other.sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256")
            .set(
                "listener.name.other.plain.sasl.jaas.config",
                "org.apache.kafka.common.security.plain.PlainLoginModule required user_plain=\"first-s3cret\";",
            )
            .set("ssl.keystore.type", "PEM")
            .set("ssl.truststore.type", "PEM")
            .set("ssl.truststore.location", &trusted)
            .set("listener.name.certificate.ssl.client.auth", "required");
        for (listener, store) in [
            ("password", &valid_keystore),
            ("other", &valid_keystore),
            ("certificate", &valid_keystore),
            ("expired", &expired_keystore),
            ("token", &valid_keystore),
        ] {
            let key = format!("listener.name.{listener}.ssl.keystore.location");
            options = options.set(&key, &store.display().to_string());
        }
        for (listener, bits) in [("password", 512), ("expired", 512), ("other", 256)] {
            options = options.set(
                &format!("listener.name.{listener}.scram-sha-{bits}.sasl.jaas.config"),
                "org.apache.kafka.common.security.scram.ScramLoginModule required;",
            );
        }

        let keys = folder.path().join("keys.json");
        fs::write(&keys, tokens::key_set()).expect("writing the issuer's keys");
        let keys = format!("file:{}", keys.display());
        let allowed = format!("-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={keys}");

        let cluster =
            KafkaCluster::start_with(&with_tokens(options, ports.token, &keys), installed(), &[allowed]);
        Self { cluster, ports, _folder: folder }
    }

    /// Creates a user, or changes its password. The change takes effect after a short delay.
    pub fn set_password(&self, user: &str, password: &str) {
        scram::set_password(&plain_consumer(self.cluster.bootstrap(), &[]), user, password);
    }

    /// Returns the port of the SASL_SSL listener with SCRAM-SHA-512. Connect to it as `localhost`.
    pub fn password_port(&self) -> u16 {
        self.ports.password
    }

    /// Returns the port of the SASL_SSL listener with SCRAM-SHA-256 and PLAIN. PLAIN admits only the user
    /// `plain` with the password `first-s3cret`.
    pub fn other_password_port(&self) -> u16 {
        self.ports.other_password
    }

    /// Returns the port of the SASL_SSL listener with OAUTHBEARER, for [`tokens`].
    pub fn token_port(&self) -> u16 {
        self.ports.token
    }

    /// Returns the port of the SSL listener that requires a client certificate.
    pub fn certificate_port(&self) -> u16 {
        self.ports.certificate
    }

    /// Returns the port of the SASL_SSL listener whose server certificate has expired.
    pub fn expired_port(&self) -> u16 {
        self.ports.expired
    }
}

/// The plain listener.
impl Deref for SecuredKafka {
    type Target = Kafka;

    fn deref(&self) -> &Kafka {
        &self.cluster
    }
}

fn with_tokens(options: KafkaOptions, port: u16, keys: &str) -> KafkaOptions {
    options
        .token_listener(
            port,
            "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
        )
        .set("sasl.oauthbearer.jwks.endpoint.url", keys)
        .set("sasl.oauthbearer.expected.issuer", tokens::ISSUER)
        .set("sasl.oauthbearer.expected.audience", tokens::AUDIENCE)
        .set("sasl.oauthbearer.clock.skew.seconds", "0")
}

/// Writes a broker keystore, which is one file with the key and the certificate.
pub(super) fn keystore(folder: &Workdir, name: &str, identity: &Identity) -> PathBuf {
    let path = folder.path().join(format!("{name}.pem"));
    fs::write(&path, format!("{}{}", identity.key, identity.certificate)).expect("writing a keystore");
    path
}
