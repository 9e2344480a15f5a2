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

async fn pipeline_on(kafka: &Kafka, stem: &str) -> TestPipeline {
    let kafka = Box::leak(Box::new(Kafka::connect(kafka.bootstrap())));
    TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), stem, 1).await
}

/// Returns a pipeline that connects to the OAUTHBEARER listener. The caller configures the source of tokens.
async fn token_pipeline(stem: &str) -> (TestPipeline, Arc<Secured>) {
    let secured = Secured::shared().await;
    let mut pipeline = pipeline_on(&secured.kafka, stem).await;
    pipeline.brokers = format!("localhost:{}", secured.kafka.token_port());
    pipeline.kafka_lines = format!(
        "security.protocol = 'SASL_SSL'\nsasl.mechanism = 'OAUTHBEARER'\nssl.ca.location = {:?}\n",
        secured.ca()
    );
    (pipeline, secured)
}

async fn issuer_pipeline(stem: &str, seconds: i64) -> (TestPipeline, Issuer) {
    let (mut pipeline, secured) = token_pipeline(stem).await;
    let issuer = Issuer::start(&secured.authority, SECRET, seconds);
    pipeline.kafka_lines += &format!(
        "https.ca.location = {:?}\n[kafka.sasl.oauthbearer]\nmethod = 'oidc'\ntoken.endpoint.url = '{}'\n\
         client.id = 'sink'\nclient.secret = '{SECRET}'\nscope = '{AUDIENCE}'\n",
        secured.ca(),
        issuer.url
    );
    (pipeline, issuer)
}

/// Waits until the issuer has issued `more` further tokens.
async fn wait_for_tokens(issuer: &Issuer, more: usize) {
    let before = issuer.state().issued;
    eventually_within(TIMEOUT, async || issuer.state().issued, |issued| *issued >= before + more).await;
}

async fn wait_for_readyz(process: &Process, status: u16, expected: &str) {
    let http = Http::of(process).await;
    eventually_within(
        TIMEOUT,
        || http.get("/readyz"),
        |response| response.0 == status && response.1.contains(expected),
    )
    .await;
}

async fn wait_for_log(process: &Process, expected: &'static str) {
    process.wait_for_line(move |line| line.text.contains(expected), TIMEOUT).await;
}

async fn assert_command_output(launch: Launch, exit_code: i32, expected: &str) {
    assert_exit(&launch.start(), exit_code, expected).await;
}

async fn stop(process: &Process) {
    process.terminate();
    assert_exit(process, 0, "").await;
}

/// Checks the exit code and the output of a process, and that the output contains no secret.
async fn assert_exit(process: &Process, exit_code: i32, expected: &str) {
    let code = process.wait_exit(TIMEOUT).await;
    let text = process.text();
    assert!(
        code == exit_code && text.contains(expected),
        "expected exit code {exit_code} and {expected:?}, but got {code}:\n{text}"
    );

    // The last three are the base64 prefixes of a JWT, the client's credentials and a signed URL.
    for secret in ["s3cret", "eyJhbGci", "c2luaz", "aHR0cHM6"] {
        assert!(!text.contains(secret), "{secret} appears in the output:\n{text}");
    }
}
