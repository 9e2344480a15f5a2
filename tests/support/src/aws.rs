//! Stand-ins for AWS on the loopback interface, and Amazon's own libraries for comparison.
//!
//! Invariant: every program that this module prepares has made-up credentials, and cannot ask a metadata
//! service for real ones.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use serde_json::{Value, json};

use crate::kafka::install::{class_path, fetch_jars, run};
use crate::process::{Launch, Process, Stream};
use crate::web::{self, Answer, Request};
use crate::{cache, ports, programs};

/// The made-up access key.
pub const ACCESS_KEY: &str = "made-up-key";
/// The made-up secret key.
pub const SECRET_KEY: &str = "made/up+secret";
/// The made-up session token.
pub const SESSION_TOKEN: &str = "made+up/session==";
/// The region of the stand-ins.
pub const REGION: &str = "eu-west-1";

const MOTO_VERSION: &str = "5.2.7";
const TIMEOUT: Duration = Duration::from_secs(120);

/// Hides the AWS settings of the user who runs the tests. The program then finds no credentials.
pub fn without_credentials(launch: Launch) -> Launch {
    let inherited = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    let launch =
        inherited.filter(|name| name.starts_with("AWS_")).fold(launch, |launch, name| launch.env(&name, ""));

    launch
        .env("AWS_EC2_METADATA_DISABLED", "true")
        .env("HOME", "/nonexistent")
        .env("AWS_ENDPOINT_URL_STS", "http://127.0.0.1:1")
}

/// Gives a program the made-up credentials, and no others.
pub fn with_credentials(launch: Launch) -> Launch {
    without_credentials(launch)
        .env("AWS_ACCESS_KEY_ID", ACCESS_KEY)
        .env("AWS_SECRET_ACCESS_KEY", SECRET_KEY)
        .env("AWS_SESSION_TOKEN", SESSION_TOKEN)
}

/// Returns an uncompressed record in the Glue wire format. All 16 bytes of its schema version ID are `id`.
pub fn glue_frame(id: u8, payload: &[u8]) -> Vec<u8> {
    [&[3, 0][..], &[id; 16], payload].concat()
}

/// Answers `GetSchemaVersion` with one of these schemas. Each has the byte of its ID, a format and a text.
pub fn glue_answer(schemas: &[(u8, &str, &str)], request: &Request) -> Answer {
    let body: Value = serde_json::from_str(&request.body).ok()?;
    let wanted = body["SchemaVersionId"].as_str()?.replace('-', "");

    Some(match schemas.iter().find(|(id, ..)| format!("{id:02x}").repeat(16) == wanted) {
        Some((_, format, text)) => {
            (200, json!({ "SchemaDefinition": text, "DataFormat": format }).to_string())
        }
        None => (400, json!({ "__type": "EntityNotFoundException" }).to_string()),
    })
}

/// Starts a stand-in for Glue that has these schemas, and returns its URL.
pub fn serve_glue(schemas: Vec<(u8, &'static str, &'static str)>) -> String {
    web::serve(None, move |request| glue_answer(&schemas, request))
}

/// A moto server, which simulates AWS.
pub struct Moto {
    url: String,
    _process: Process,
}

impl Moto {
    /// Installs moto if necessary, and starts it.
    pub async fn start() -> Self {
        let port = ports::free().to_string();
        let process = python().args(["-m", "moto.server", "--host", "127.0.0.1", "--port", &port]).start();

        let is_listening = async || std::net::TcpStream::connect(format!("127.0.0.1:{port}")).is_ok();
        crate::eventually_within(TIMEOUT, is_listening, |is_listening| *is_listening).await;
        Self { url: format!("http://127.0.0.1:{port}"), _process: process }
    }

    /// Returns the endpoint of all services.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Registers a schema and serializes records with Amazon's serializer for Glue. `format` is `AVRO` or
    /// `JSON`, `compression` is `NONE` or `ZLIB`, and each record is JSON.
    pub async fn serialize(
        &self,
        format: &str,
        compression: &str,
        schema: &str,
        records: &[&str],
    ) -> Vec<Vec<u8>> {
        let jars = cache::entry("glue-serde-1.1.27", |folder| fetch_jars("aws", folder));
        let source = file("GlueRecords.java").display().to_string();
        let java = Launch::new(programs::java())
            .args([
                "--class-path",
                &class_path(&jars),
                &source,
                &self.url,
                REGION,
                format,
                compression,
                schema,
            ])
            .args(records.iter().copied());

        let lines = output(with_credentials(java)).await;
        let bytes = |digits: &str| {
            let pairs = (0..digits.len()).step_by(2);
            Vec::from_iter(
                pairs.map(|at| u8::from_str_radix(&digits[at..at + 2], 16).expect("hexadecimal digits")),
            )
        };
        lines.iter().filter_map(|line| line.strip_prefix("record ")).map(bytes).collect()
    }
}

/// Returns what botocore signs with the made-up credentials. `aws/sign.py` describes the arguments.
pub async fn signed_by_botocore(arguments: &[&str]) -> String {
    let script = file("sign.py").display().to_string();
    output(python().arg(&script).args(arguments.iter().copied())).await.concat()
}

fn file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("aws").join(name)
}

/// Prepares a Python that has moto, and therefore also botocore.
fn python() -> Launch {
    let environment = cache::entry(&format!("moto-{MOTO_VERSION}"), |folder| {
        let mut create = Command::new(programs::require("python3"));
        create.args(["-m", "venv"]).arg(folder);
        run(create);

        let mut install = Command::new(folder.join("bin/python"));
        install.args(["-m", "pip", "install", "--quiet", &format!("moto[server]=={MOTO_VERSION}")]);
        run(install);
    });
    with_credentials(Launch::new(environment.join("bin/python")))
}

async fn output(launch: Launch) -> Vec<String> {
    let (code, lines) = launch.run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:#?}");
    lines.into_iter().filter(|line| line.stream == Stream::Out).map(|line| line.text).collect()
}
