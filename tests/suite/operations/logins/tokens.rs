//! Tokens from an issuer or a file. The broker validates them, and closes a session when its token expires.

use oncesink_test_support::tokens::token;
use oncesink_test_support::web;

use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn all_clients_share_one_token_and_sighup_renews_it() {
    let (pipeline, issuer) = issuer_pipeline("token", 3600).await;
    let mut clients = AllClientsPipeline::new(pipeline).await;
    issuer.state().issued = 0;
    let process = clients.command("run").env("ONCESINK_LOG", "trace").start();
    clients.send_and_verify(&process).await;
    assert_eq!(issuer.state().issued, 1);

    process.hang_up();
    eventually_within(TIMEOUT, async || issuer.state().issued, |issued| *issued == 2).await;
    stop(&process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn tokens_are_renewed_before_they_expire() {
    let (pipeline, issuer) = issuer_pipeline("token_renewed", 8).await;
    let mut clients = AllClientsPipeline::new(pipeline).await;
    clients.run_successfully("check").await;
    let process = clients.command("run").start();

    // Two tokens expire while the process is busy, and then one expires while it is idle.
    issuer.state().issued = 0;
    while issuer.state().issued < 5 {
        clients.send_and_verify(&process).await;
    }
    wait_for_tokens(&issuer, 3).await;
    clients.send_and_verify(&process).await;
    stop(&process).await;
    assert!(!process.text().contains("refuses"), "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_unavailable_issuer_is_reported_and_retried() {
    let (pipeline, issuer) = issuer_pipeline("token_away", 6).await;
    let mut clients = AllClientsPipeline::new(pipeline).await;
    let unavailable = format!("no token: {} does not answer", issuer.url);

    issuer.state().is_unavailable = true;
    assert_command_output(clients.command("check"), 3, &unavailable).await;

    let process = clients.command("run").start();
    wait_for_readyz(&process, 503, &unavailable).await;
    issuer.state().is_unavailable = false;
    clients.send_and_verify(&process).await;

    issuer.state().is_unavailable = true;
    wait_for_log(&process, "could not be renewed and expires in").await;
    wait_for_readyz(&process, 503, &format!("ledger: {unavailable}")).await;
    clients.send().await;
    issuer.state().is_unavailable = false;
    clients.send_and_verify(&process).await;
    wait_for_readyz(&process, 200, "ok").await;
    stop(&process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rejections_by_the_issuer_or_the_broker_are_explained() {
    let (pipeline, issuer) = issuer_pipeline("token_refused", 3600).await;
    let serve_body = |body: String| web::serve(None, move |_| Some((200, body.clone())));
    let serve_token = |token: &str, more: &str| serve_body(format!(r#"{{"access_token": "{token}"{more}}}"#));
    let secret = &*format!("secret = '{SECRET}'");
    let url = &*issuer.url;
    let good = token(AUDIENCE, 3600);

    for (from, to, exit_code, expected) in [
        (SECRET, "wrong-s3cret", 3, "401 (invalid_client: not Basic ***). Check sasl.oauthbearer.client.id"),
        (secret, "assertion.file = 'good'", 0, ""),
        (secret, "assertion.file = 'bad'", 3, "client.assertion.file and"),
        ("/token'", "/other?key=s3cret'", 3, "404. Check sasl.oauthbearer.token.endpoint.url"),
        ("https.ca.location", "#", 3, "is not trusted; set https.ca.location"),
        ("https://127.0.0.1", "https://localhost", 3, "is not trusted"),
        ("https.ca.location", "https.ca.location = 'bad' #", 3, "no certificate in PEM form"),
        (AUDIENCE, "another", 3, "the broker refuses the token"),
        (url, &serve_body("<html>s3cret".to_owned()), 3, "lacks access_token"),
        (url, &serve_token("s3cret", ""), 3, "lacks expires_in"),
        (url, &serve_token(&good, ""), 0, ""),
        (url, &serve_token(&good, r#", "expires_in": "3599""#), 0, ""),
    ] {
        let launch = pipeline.command(&["run", "--until-end"]).file("good", SECRET).file("bad", "bad-s3cret");
        assert_command_output(
            launch.file("oncesink.toml", &pipeline.config().replace(from, to)),
            exit_code,
            expected,
        )
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_token_file_is_validated_and_reloaded() {
    let (mut pipeline, _) = token_pipeline("token_file").await;
    pipeline.kafka_lines += "sasl.oauthbearer = { method = 'file', token.file = 'token' }";
    let good = token(AUDIENCE, 3600);
    for (text, exit_code, expected) in [
        (format!("\u{feff}{good} \r\n"), 0, ""),
        (format!("Bearer {good}"), 3, "only the token"),
        (format!("\"{good}\""), 3, "only the token"),
        ("e\0y\0".to_owned(), 3, "only the token"),
        ("\n".to_owned(), 3, "it is empty"),
        (token(AUDIENCE, -60), 3, "expired at"),
    ] {
        assert_command_output(pipeline.command(&["check"]).file("token", &text), exit_code, expected).await;
    }

    let process = pipeline.run();
    for (problem, seconds) in [("token.file = token: cannot be read", 15), ("expired at", 3600)] {
        wait_for_readyz(&process, 503, problem).await;
        pipeline.produce(10).await;
        std::fs::write(process.folder().join("token"), token(AUDIENCE, seconds)).unwrap();
        pipeline.wait_for_all_rows().await;
    }
    stop(&process).await;
}
