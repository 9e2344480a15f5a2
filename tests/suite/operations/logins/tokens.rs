//! Tokens from an issuer or a file. The broker validates them, and closes a session when its token expires.

use oncesink_test_support::tokens::token;
use oncesink_test_support::web;

use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn one_token_lets_every_client_in_and_sighup_gets_another() {
    let (pipeline, issuer) = by_issuer("token", 3600).await;
    let mut all = AllClientsPipeline::new(pipeline).await;
    issuer.state().issued = 0;
    let process = all.command("run").env("ONCESINK_LOG", "trace").start();
    all.send_and_verify(&process).await;
    assert_eq!(issuer.state().issued, 1);
    process.hang_up();
    eventually_within(TIMEOUT, async || issuer.state().issued, |issued| *issued == 2).await;
    stop(&process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn tokens_are_renewed_before_they_end() {
    let (pipeline, issuer) = by_issuer("token_renewed", 8).await;
    let mut all = AllClientsPipeline::new(pipeline).await;
    all.run_successfully("check").await;
    let process = all.command("run").start();
    // Busy through the end of two tokens, then idle through that of one.
    issuer.state().issued = 0;
    while issuer.state().issued < 5 {
        all.send_and_verify(&process).await;
    }
    issues(&issuer, 3).await;
    all.send_and_verify(&process).await;
    stop(&process).await;
    assert!(!process.text().contains("refuses"), "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_issuer_that_is_away_is_named_and_waited_for() {
    let (pipeline, issuer) = by_issuer("token_away", 6).await;
    let mut all = AllClientsPipeline::new(pipeline).await;
    let away = format!("no token: {} does not answer", issuer.url);
    issuer.state().is_unavailable = true;
    says(all.command("check"), 3, &away).await;
    let process = all.command("run").start();
    readyz(&process, 503, &away).await;
    issuer.state().is_unavailable = false;
    all.send_and_verify(&process).await;

    issuer.state().is_unavailable = true;
    logs(&process, "could not be renewed and expires in").await;
    readyz(&process, 503, &format!("ledger: {away}")).await;
    all.send().await;
    issuer.state().is_unavailable = false;
    all.send_and_verify(&process).await;
    readyz(&process, 200, "ok").await;
    stop(&process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn what_an_issuer_or_the_broker_refuses_is_named() {
    let (pipeline, issuer) = by_issuer("token_refused", 3600).await;
    let answering = |body: String| web::serve(None, move |_| Some((200, body.clone())));
    let with = |token: &str, more: &str| answering(format!(r#"{{"access_token": "{token}"{more}}}"#));
    let (secret, url, good) = (&*format!("secret = '{SECRET}'"), &*issuer.url, token(AUDIENCE, 3600));
    for (from, to, exit, words) in [
        (SECRET, "wrong-s3cret", 3, "401 (invalid_client: not Basic ***). Check sasl.oauthbearer.client.id"),
        (secret, "assertion.file = 'good'", 0, ""),
        (secret, "assertion.file = 'bad'", 3, "client.assertion.file and"),
        ("/token'", "/other?key=s3cret'", 3, "404. Check sasl.oauthbearer.token.endpoint.url"),
        ("https.ca.location", "#", 3, "is not trusted; set https.ca.location"),
        ("https://127.0.0.1", "https://localhost", 3, "is not trusted"),
        ("https.ca.location", "https.ca.location = 'bad' #", 3, "no certificate in PEM form"),
        (AUDIENCE, "another", 3, "the broker refuses the token"),
        (url, &answering("<html>s3cret".to_owned()), 3, "lacks access_token"),
        (url, &with("s3cret", ""), 3, "lacks expires_in"),
        (url, &with(&good, ""), 0, ""),
        (url, &with(&good, r#", "expires_in": "3599""#), 0, ""),
    ] {
        let launch = pipeline.command(&["run", "--until-end"]).file("good", SECRET).file("bad", "bad-s3cret");
        says(launch.file("oncesink.toml", &pipeline.config().replace(from, to)), exit, words).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_file_is_judged_and_read_again() {
    let (mut pipeline, _) = by_token("token_file").await;
    pipeline.kafka_lines += "sasl.oauthbearer = { method = 'file', token.file = 'token' }";
    let good = token(AUDIENCE, 3600);
    for (text, exit, words) in [
        (format!("\u{feff}{good} \r\n"), 0, ""),
        (format!("Bearer {good}"), 3, "only the token"),
        (format!("\"{good}\""), 3, "only the token"),
        ("e\0y\0".to_owned(), 3, "save it as UTF-8"),
        ("\n".to_owned(), 3, "it is empty"),
        (token(AUDIENCE, -60), 3, "expired at"),
    ] {
        says(pipeline.command(&["check"]).file("token", &text), exit, words).await;
    }
    let process = pipeline.run();
    for (lack, seconds) in [("token.file = token: cannot be read", 15), ("expired at", 3600)] {
        readyz(&process, 503, lack).await;
        pipeline.produce(10).await;
        std::fs::write(process.folder().join("token"), token(AUDIENCE, seconds)).unwrap();
        pipeline.wait_for_all_rows().await;
    }
    stop(&process).await;
}
