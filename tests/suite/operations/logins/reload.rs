//! Certificates and secrets that change while all directions run.

use oncesink_test_support::tls::Authority;

use super::*;

async fn replaced(process: &Process) -> f64 {
    Http::of(process).await.scrape().await.sum("oncesink_clients_replaced_total", &[])
}

async fn all_are_replaced(process: &Process) {
    eventually_within(TIMEOUT, || replaced(process), |clients| *clients == 3.0).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sighup_takes_a_new_certificate_and_no_broken_one() {
    let secured = Secured::shared().await;
    let mut pipeline = rig_on(&secured.kafka, "reload_tls").await;
    let (ca, (certificate, key)) = (secured.ca(), secured.client("reloaded"));
    pipeline.brokers = format!("localhost:{}", secured.kafka.certificate_port());
    pipeline.kafka_lines = format!(
        "security.protocol = 'SSL'\nssl = {{ ca.location = {ca:?}, certificate.location = {certificate:?}, key.location = {key:?} }}"
    );
    let mut all = AllClientsPipeline::new(pipeline).await;
    let process = all.command("run").start();
    all.send_and_verify(&process).await;

    process.hang_up();
    all.send_and_verify(&process).await;
    let pem = std::fs::read(&certificate).unwrap();
    std::fs::write(&certificate, secured.authority.issue("without its key", &[]).certificate).unwrap();
    process.hang_up();
    // All three: one that looked while the file is written back would find it half done.
    let kept = async || process.text().matches("the Kafka client keeps its current credentials").count();
    eventually_within(TIMEOUT, kept, |clients| *clients >= 3).await;
    std::fs::write(&certificate, pem).unwrap();
    all.send_and_verify(&process).await;
    assert_eq!(replaced(&process).await, 0.0, "{}", process.text());

    // That the broker refuses it shows that it is used.
    secured.client_files("reloaded", &Authority::new("nobody").issue("stranger", &[]));
    process.hang_up();
    all_are_replaced(&process).await;
    all.send().await;
    readyz(&process, 503, "ledger: Kafka").await;
    secured.client("reloaded");
    process.hang_up();
    all.send_and_verify(&process).await;
    stop(&process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sighup_takes_a_new_password() {
    let secured = Secured::shared().await;
    let mut pipeline = rig_on(&secured.kafka, "reload_scram").await;
    let (ca, file) = (secured.ca(), secured.path("reloaded.password"));
    let set = |password: &str| {
        secured.kafka.set_password("reloaded", password);
        std::fs::write(&file, password).unwrap();
    };
    set(SECRET);
    pipeline.brokers = format!("localhost:{}", secured.kafka.password_port());
    pipeline.kafka_lines = format!(
        "security.protocol = 'SASL_SSL'\nssl.ca.location = {ca:?}\n\
         sasl = {{ mechanism = 'SCRAM-SHA-512', username = 'reloaded', password = '${{file:{}}}' }}",
        file.display()
    );
    let mut all = AllClientsPipeline::new(pipeline).await;
    let process = all.command("run").start();
    all.send_and_verify(&process).await;
    set("second-s3cret");
    all.send().await;
    process.hang_up();
    all_are_replaced(&process).await;
    all.send_and_verify(&process).await;
    stop(&process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_secret_that_the_issuer_refuses_is_read_again_before_the_token_ends() {
    let (mut pipeline, issuer) = by_issuer("reload_oidc", 10).await;
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, SECRET).unwrap();
    pipeline.kafka_lines =
        pipeline.kafka_lines.replace(SECRET, &format!("${{file:{}}}", file.path().display()));
    let mut all = AllClientsPipeline::new(pipeline).await;
    let process = all.command("run").start();
    all.send_and_verify(&process).await;
    std::fs::write(&file, "second-s3cret").unwrap();
    issuer.state().secret = "second-s3cret";
    all_are_replaced(&process).await;
    // By then a client that was overlooked has no token any more.
    issues(&issuer, 3).await;
    all.send_and_verify(&process).await;
    stop(&process).await;
    assert!(!process.text().contains("no token"), "{}", process.text());
}
