//! A password change needs no restart, because the password file is read for every new connection.

use super::several::says;
use crate::harness::{PATIENCE, TestDatabaseServer, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
async fn a_password_changed_in_postgres_is_read_again_from_its_file() {
    let pipeline = TestPipeline::new("rotated", 2).await;
    let (schema, topic) = (pipeline.schema.name().to_owned(), pipeline.topic.clone());
    let role = format!("r_{schema}");
    pipeline
        .schema
        .execute(&format!(
            "CREATE ROLE {role} LOGIN PASSWORD 'first-4711' IN ROLE oncesink_with_password;
             GRANT USAGE ON SCHEMA {schema} TO {role}; GRANT SELECT, INSERT ON \"{topic}\" TO {role};
             GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA {schema} TO {role}"
        ))
        .await;
    let url = pipeline.url.replacen("postgres@", &format!("{role}@"), 1);
    let change = format!("ALTER ROLE {role} PASSWORD 'second-4711'");
    let end = format!("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '{role}'");
    rotated(pipeline, &url, [&change, &end], "28P01").await;
}

/// A sink at a URL without a password, which is `first-4711`; statements by which it becomes `second-4711` and by which sessions are ended; and what a
/// login with another password is told.
pub(crate) async fn rotated<P: TestDatabaseServer>(
    mut pipeline: TestPipeline<P>,
    url: &str,
    [change, end]: [&str; 2],
    refused: &'static str,
) {
    let file = std::env::temp_dir().join(format!("secret-{}", pipeline.topic));
    std::fs::write(&file, "first-4711\n").expect("writing the secret");
    let mut foreign = pipeline.schema.foreign().await;
    let config = pipeline.config().replace(
        &format!("url = \"{}\"", pipeline.url),
        &format!("url = \"{url}\", password = \"${{file:{}}}\"", file.display()),
    );
    let process = pipeline.command(&["run"]).file("oncesink.toml", &config).env("RUST_LOG", "info").start();
    pipeline.produce(10).await;
    pipeline.all_once().await;

    // The server first: until the file follows, it refuses, and that is waited for.
    P::run(&mut foreign, change).await;
    P::run(&mut foreign, end).await;
    pipeline.produce(10).await;
    says(&process, &[refused]).await;
    std::fs::write(&file, "second-4711\n").expect("writing the secret");
    pipeline.all_once().await;
    assert!(process.is_running(), "{}", process.text());

    // The file is gone for a moment, as when it is replaced by hand.
    std::fs::remove_file(&file).expect("removing the secret");
    P::run(&mut foreign, end).await;
    pipeline.produce(10).await;
    says(&process, &["cannot read "]).await;
    std::fs::write(&file, "second-4711").expect("writing the secret");
    pipeline.all_once().await;
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0, "{}", process.text());
    std::fs::remove_file(&file).expect("removing the secret");
    assert!(!process.text().contains("-4711"), "{}", process.text());
}
