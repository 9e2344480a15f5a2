//! Token authentication, and secrets that change while a process runs. Every secret here contains `s3cret`.

mod aws;
mod keys;
mod reload;
mod tokens;

use std::sync::Arc;

use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::scrape::Http;
use oncesink_test_support::tokens::{AUDIENCE, Issuer};
use oncesink_test_support::{Secured, Servers, eventually_within};

use crate::harness::{AllClientsPipeline, TIMEOUT, TestPipeline};

const SECRET: &str = "first+s3cret";

async fn rig_on(kafka: &Kafka, stem: &str) -> TestPipeline {
    let kafka = Box::leak(Box::new(Kafka::connect(kafka.bootstrap())));
    TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), stem, 1).await
}

/// At the listener for tokens; where they come from is left open.
async fn by_token(stem: &str) -> (TestPipeline, Arc<Secured>) {
    let secured = Secured::shared().await;
    let mut pipeline = rig_on(&secured.kafka, stem).await;
    pipeline.brokers = format!("localhost:{}", secured.kafka.token_port());
    pipeline.kafka_lines = format!(
        "security.protocol = 'SASL_SSL'\nsasl.mechanism = 'OAUTHBEARER'\nssl.ca.location = {:?}\n",
        secured.ca()
    );
    (pipeline, secured)
}

async fn by_issuer(stem: &str, seconds: i64) -> (TestPipeline, Issuer) {
    let (mut pipeline, secured) = by_token(stem).await;
    let issuer = Issuer::start(&secured.authority, SECRET, seconds);
    pipeline.kafka_lines += &format!(
        "https.ca.location = {:?}\n[kafka.sasl.oauthbearer]\nmethod = 'oidc'\ntoken.endpoint.url = '{}'\n\
         client.id = 'sink'\nclient.secret = '{SECRET}'\nscope = '{AUDIENCE}'\n",
        secured.ca(),
        issuer.url
    );
    (pipeline, issuer)
}

/// Waits for so many more tokens.
async fn issues(issuer: &Issuer, more: usize) {
    let before = issuer.state().issued;
    eventually_within(TIMEOUT, async || issuer.state().issued, |issued| *issued >= before + more).await;
}

async fn readyz(process: &Process, status: u16, words: &str) {
    let http = Http::of(process).await;
    eventually_within(TIMEOUT, || http.get("/readyz"), |said| said.0 == status && said.1.contains(words))
        .await;
}

async fn logs(process: &Process, words: &'static str) {
    process.wait_for_line(move |line| line.text.contains(words), TIMEOUT).await;
}

async fn says(launch: Launch, exit: i32, words: &str) {
    ended(&launch.start(), exit, words).await;
}

async fn stop(process: &Process) {
    process.terminate();
    ended(process, 0, "").await;
}

async fn ended(process: &Process, exit: i32, words: &str) {
    let (code, text) = (process.wait_exit(TIMEOUT).await, process.text());
    assert!(code == exit && text.contains(words), "not {exit} and {words:?}, but {code}:\n{text}");
    // How a JWT, the client's password and a signed URL begin in base64.
    for secret in ["s3cret", "eyJhbGci", "c2luaz", "aHR0cHM6"] {
        assert!(!text.contains(secret), "{secret} is told:\n{text}");
    }
}
