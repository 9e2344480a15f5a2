//! Certificates and secrets that change while sinks and relays are running.

use oncesink_test_support::tls::Authority;

use super::*;

async fn replaced_clients(process: &Process) -> f64 {
    Http::of(process).await.scrape().await.sum("oncesink_clients_replaced_total", &[])
}

async fn wait_until_all_clients_are_replaced(process: &Process) {
    eventually_within(TIMEOUT, || replaced_clients(process), |count| *count == 3.0).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sighup_loads_a_new_certificate_unless_it_is_invalid() {
    let secured = Secured::shared().await;
    let mut pipeline = pipeline_on(&secured.kafka, "reload_tls").await;
    let (ca, (certificate, key)) = (secured.ca(), secured.client("reloaded"));
    pipeline.brokers = format!("localhost:{}", secured.kafka.certificate_port());
    pipeline.kafka_lines = format!(
        "security.protocol = 'SSL'\nssl = {{ ca.location = {ca:?}, certificate.location = {certificate:?}, key.location = {key:?} }}"
    );

    let mut clients = AllClientsPipeline::new(pipeline).await;
    let process = clients.command("run").start();
    clients.send_and_verify(&process).await;

    process.hang_up();
    clients.send_and_verify(&process).await;

    let pem = std::fs::read(&certificate).unwrap();
    std::fs::write(&certificate, secured.authority.issue("without its key", &[]).certificate).unwrap();
    process.hang_up();
    // Wait for all three clients, so that none of them reads the file while it is being restored.
    let unchanged_clients =
        async || process.text().matches("the Kafka client keeps its current credentials").count();
    eventually_within(TIMEOUT, unchanged_clients, |count| *count >= 3).await;
    std::fs::write(&certificate, pem).unwrap();
    clients.send_and_verify(&process).await;
    assert_eq!(replaced_clients(&process).await, 0.0, "{}", process.text());

    // The broker rejects this certificate, which proves that the clients have loaded it.
    secured.client_files("reloaded", &Authority::new("nobody").issue("untrusted", &[]));
    process.hang_up();
    wait_until_all_clients_are_replaced(&process).await;
    clients.send().await;
    wait_for_readyz(&process, 503, "ledger: Kafka").await;

    secured.client("reloaded");
    process.hang_up();
    clients.send_and_verify(&process).await;
    stop(&process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sighup_loads_a_new_password() {
    let secured = Secured::shared().await;
    let mut pipeline = pipeline_on(&secured.kafka, "reload_scram").await;
    let ca = secured.ca();
    let file = secured.path("reloaded.password");
    let set_password = |password: &str| {
        secured.kafka.set_password("reloaded", password);
        std::fs::write(&file, password).unwrap();
    };
    set_password(SECRET);

    pipeline.brokers = format!("localhost:{}", secured.kafka.password_port());
    pipeline.kafka_lines = format!(
        "security.protocol = 'SASL_SSL'\nssl.ca.location = {ca:?}\n\
         sasl = {{ mechanism = 'SCRAM-SHA-512', username = 'reloaded', password = '${{file:{}}}' }}",
        file.display()
    );

    let mut clients = AllClientsPipeline::new(pipeline).await;
    let process = clients.command("run").start();
    clients.send_and_verify(&process).await;

    set_password("second-s3cret");
    clients.send().await;
    process.hang_up();
    wait_until_all_clients_are_replaced(&process).await;
    clients.send_and_verify(&process).await;
    stop(&process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_rejected_client_secret_is_reloaded_before_the_token_expires() {
    let (mut pipeline, issuer) = issuer_pipeline("reload_oidc", 10).await;
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, SECRET).unwrap();
    pipeline.kafka_lines =
        pipeline.kafka_lines.replace(SECRET, &format!("${{file:{}}}", file.path().display()));

    let mut clients = AllClientsPipeline::new(pipeline).await;
    let process = clients.command("run").start();
    clients.send_and_verify(&process).await;

    std::fs::write(&file, "second-s3cret").unwrap();
    issuer.state().secret = "second-s3cret";
    wait_until_all_clients_are_replaced(&process).await;

    // After three more tokens, the token of any client that was not replaced has expired.
    wait_for_tokens(&issuer, 3).await;
    clients.send_and_verify(&process).await;
    stop(&process).await;
    assert!(!process.text().contains("no token"), "{}", process.text());
}
