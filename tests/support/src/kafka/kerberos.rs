//! Starts a broker with a TLS listener that accepts only Kerberos. The tests' own clients use an additional
//! plain listener.

use std::fs;
use std::ops::Deref;

use super::install::installed;
use super::secured::keystore;
use super::{Kafka, KafkaCluster, KafkaOptions};
use crate::kdc::{Kdc, REALM};
use crate::ports;
use crate::tls::Authority;
use crate::workdir::Workdir;

/// A cluster of one broker whose principal is `kafka/localhost`.
#[derive(Debug)]
pub struct KerberosKafka {
    // This is dropped before the folder, because the broker can read its certificate at any time.
    cluster: KafkaCluster,
    port: u16,
    folder: Workdir,
}

impl KerberosKafka {
    /// Starts the broker. Its sessions last five seconds, so that a client always needs a valid ticket.
    pub async fn start(kdc: &Kdc) -> Self {
        let folder = Workdir::new("kafka-kerberos");
        let authority = Authority::new("kerberos");
        let keystore = keystore(&folder, "broker", &authority.issue("broker", &["localhost"]));
        fs::write(folder.path().join("ca.pem"), authority.certificate()).expect("writing a certificate");

        let login = format!(
            "com.sun.security.auth.module.Krb5LoginModule required isInitiator=false useKeyTab=true \
             storeKey=true keyTab=\"{}\" principal=\"kafka/localhost@{REALM}\";",
            kdc.add_principal("kafka/localhost")
        );
        let port = ports::free();
        let options = KafkaOptions::one()
            .listener("KERBEROS", port)
            .set(
                "listener.security.protocol.map",
                "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,KERBEROS:SASL_SSL",
            )
            .set("sasl.enabled.mechanisms", "GSSAPI")
            .set("sasl.kerberos.service.name", "kafka")
            .set("listener.name.kerberos.gssapi.sasl.jaas.config", &login)
            .set("listener.name.kerberos.gssapi.connections.max.reauth.ms", "5000")
            .set("ssl.keystore.type", "PEM")
            .set("ssl.keystore.location", &keystore.display().to_string());

        let java_options = [format!("-Djava.security.krb5.conf={}", kdc.client_config())];
        let start = move || KafkaCluster::start_with(&options, installed(), &java_options);
        let cluster = tokio::task::spawn_blocking(start).await.expect("starting Kafka");
        Self { cluster, port, folder }
    }

    /// Returns the address of the SASL_SSL listener.
    pub fn kerberos_address(&self) -> String {
        format!("localhost:{}", self.port)
    }

    /// Returns the path of the CA certificate for that listener.
    pub fn ca(&self) -> String {
        self.folder.path().join("ca.pem").display().to_string()
    }
}

/// The plain listener.
impl Deref for KerberosKafka {
    type Target = Kafka;

    fn deref(&self) -> &Kafka {
        &self.cluster
    }
}
