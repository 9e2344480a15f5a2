//! Runs the Apicurio schema registry with in-memory storage. A proxy adds the features that it lacks.

mod proxy;

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::{Mutex, OnceLock};
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use serde_json::{Value, json};
use tokio::task::spawn_blocking;

pub use self::proxy::{RegistryMode, RegistryProxy, guid_header};
use crate::child::GuardedChild;
use crate::kafka::install::run;
use crate::workdir::Workdir;
use crate::{cache, ports, programs};

const VERSION: &str = "2.6.13.Final";
const START_DEADLINE: Duration = Duration::from_secs(300);

/// A running registry, which stops when it is dropped.
#[derive(Debug)]
pub struct Registry {
    port: u16,
    url: String,
    child: GuardedChild,
    _folder: Workdir,
}

impl Registry {
    /// Returns the registry that all tests of the process share, and starts it on first use. Each test must
    /// use its own subjects.
    pub async fn shared() -> &'static Self {
        static SHARED: OnceLock<Registry> = OnceLock::new();
        spawn_blocking(|| SHARED.get_or_init(|| Self::start_on(ports::free()))).await.expect("a registry")
    }

    /// Starts a dedicated registry.
    pub async fn start() -> Self {
        spawn_blocking(|| Self::start_on(ports::free())).await.expect("a registry")
    }

    /// Kills the registry with SIGKILL.
    pub fn kill(&self) {
        self.child.kill();
    }

    /// Restarts the registry empty, at the same URL. Registering schemas in the same order gives them the
    /// same ids.
    pub async fn restart(&mut self) {
        self.kill();
        let port = self.port;
        *self = spawn_blocking(move || Self::start_on(port)).await.expect("a registry");
    }

    /// Returns the value for `schema_registry.url`.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Registers a schema and returns its id. `language` is `AVRO`, `PROTOBUF` or `JSON`. Each reference has
    /// a `name`, a `subject` and a `version`.
    pub async fn register(&self, subject: &str, language: &str, schema: &str, references: &[Value]) -> u32 {
        // Concurrent attempts to create one subject fail with a conflict.
        static REGISTRATION_LOCK: Mutex<()> = Mutex::new(());

        let subject = subject.replace('/', "%2F");
        let request = agent().post(format!("{}/subjects/{subject}/versions", self.url));
        let body = json!({ "schemaType": language, "schema": schema, "references": references }).to_string();
        let send = move || {
            let _guard = REGISTRATION_LOCK.lock();
            request
                .content_type("application/vnd.schemaregistry.v1+json")
                .send(body)?
                .body_mut()
                .read_to_string()
        };

        let response = spawn_blocking(send).await.expect("a thread").expect("the registry's response");
        let schema_id =
            serde_json::from_str::<Value>(&response).ok().and_then(|response| response["id"].as_u64());
        schema_id.unwrap_or_else(|| panic!("registering {subject}: {response}")) as u32
    }

    fn start_on(port: u16) -> Self {
        let folder = Workdir::new("registry");
        let log = folder.path().join("log");
        let output = File::create(&log).expect("a log");

        let mut java = Command::new(programs::java());
        java.args(["-Xmx192m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData"]);
        java.arg(format!("-Djava.io.tmpdir={}", folder.path().display()));
        java.arg("-Dquarkus.http.host=127.0.0.1")
            .arg(format!("-Dquarkus.http.port={port}"))
            .arg("-jar")
            .arg(jar());
        java.current_dir(folder.path())
            .stdin(Stdio::null())
            .stderr(output.try_clone().expect("a log"))
            .stdout(output);
        let child = GuardedChild::spawn(java, Signal::SIGKILL).expect("running java");

        let url = format!("http://127.0.0.1:{port}/apis/ccompat/v7");
        let began = Instant::now();
        while !matches!(get(&format!("{url}/subjects")), Some((200, _))) {
            let is_starting = child.exit_status().is_none() && began.elapsed() < START_DEADLINE;
            assert!(
                is_starting,
                "the registry does not start:\n{}",
                fs::read_to_string(&log).unwrap_or_default()
            );
            std::thread::sleep(Duration::from_millis(100));
        }
        Self { port, url, child, _folder: folder }
    }
}

/// Prefixes the bytes with the magic byte and the schema id.
pub fn framed(schema_id: u32, bytes: &[u8]) -> Vec<u8> {
    [&[0][..], &schema_id.to_be_bytes(), bytes].concat()
}

/// Downloads the jar from Maven Central once. Later versions are not published there as a complete
/// application.
fn jar() -> PathBuf {
    let folder = cache::entry(&format!("apicurio-{VERSION}"), |target| {
        programs::download_artifact(
            &format!("io.apicurio:apicurio-registry-app:{VERSION}:tar.gz:all"),
            target,
        );

        let mut tar = Command::new("tar");
        let archive = target.join(format!("apicurio-registry-app-{VERSION}-all.tar.gz"));
        tar.current_dir(target).arg("xzf").arg(&archive);
        run(tar);
        fs::remove_file(archive).expect("removing the archive");
    });
    folder.join(format!("apicurio-registry-app-{VERSION}-runner.jar"))
}

fn agent() -> ureq::Agent {
    let config = ureq::Agent::config_builder().proxy(None).http_status_as_error(false);
    config.timeout_global(Some(START_DEADLINE)).build().new_agent()
}

fn get(url: &str) -> crate::web::Answer {
    let mut response = agent().get(url).call().ok()?;
    Some((response.status().as_u16(), response.body_mut().read_to_string().ok()?))
}
