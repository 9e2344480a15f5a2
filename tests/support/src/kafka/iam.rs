//! Starts a broker that verifies signatures like Amazon MSK. `kafka/SignedUrls.java` defines whom it admits.

use std::process::Command;

use super::install::{Installed, installed, run};
use super::{KafkaCluster, KafkaOptions};
use crate::ports;
use crate::programs;
use crate::workdir::Workdir;

/// A cluster of one such broker.
#[derive(Debug)]
pub struct IamKafka {
    /// The cluster, reached through its plain listener.
    pub cluster: KafkaCluster,
    /// The address of the SASL_PLAINTEXT listener.
    pub address: String,
    _classes: Workdir,
}

impl IamKafka {
    /// Starts the broker.
    pub async fn start() -> Self {
        tokio::task::spawn_blocking(Self::start_blocking).await.expect("starting the broker")
    }

    fn start_blocking() -> Self {
        let base = installed();
        let classes = Workdir::new("iam");
        let port = ports::free();

        // Debian's Java runtime includes the compiler module, but not the javac command.
        let mut compile = Command::new(programs::java());
        compile.args([
            "-m",
            "jdk.compiler/com.sun.tools.javac.Main",
            "-proc:none",
            "-cp",
            &base.class_path,
            "-d",
        ]);
        compile.arg(classes.path()).arg(concat!(env!("CARGO_MANIFEST_DIR"), "/kafka/SignedUrls.java"));
        run(compile);

        let class_path = format!("{}:{}", base.class_path, classes.path().display());
        let options = KafkaOptions::one().token_listener(port, "SignedUrls").set(
            "listener.security.protocol.map",
            "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,TOKEN:SASL_PLAINTEXT",
        );
        let cluster = KafkaCluster::start_with(&options, &Installed { class_path, ..base.clone() }, &[]);
        Self { cluster, address: format!("localhost:{port}"), _classes: classes }
    }
}
