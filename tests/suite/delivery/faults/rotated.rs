//! A password change needs no restart, because the password file is read for every new connection.

use super::several_sinks::wait_for_log;
use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
async fn a_password_changed_in_postgres_is_read_again_from_its_file() {
    let pipeline = TestPipeline::new("rotated", 2).await;
    let schema = pipeline.schema.name().to_owned();
    let topic = pipeline.topic.clone();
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
    let change_password = format!("ALTER ROLE {role} PASSWORD 'second-4711'");
    let end_sessions =
        format!("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '{role}'");
    assert_survives_password_rotation(pipeline, &url, [&change_password, &end_sessions], "28P01").await;
}

/// Changes the sink's password from `first-4711` to `second-4711` while it runs.
///
/// `url` contains no password. The two statements change the password and terminate the account's sessions.
/// `login_error` is the error code that the server returns for a wrong password.
pub(crate) async fn assert_survives_password_rotation<P: TestDatabaseServer>(
    mut pipeline: TestPipeline<P>,
    url: &str,
    [change_password, end_sessions]: [&str; 2],
    login_error: &'static str,
) {
    let file = std::env::temp_dir().join(format!("secret-{}", pipeline.topic));
    std::fs::write(&file, "first-4711\n").expect("writing the secret");
    let mut admin = pipeline.schema.foreign().await;
    let config = pipeline.config().replace(
        &format!("url = \"{}\"", pipeline.url),
        &format!("url = \"{url}\", password = \"${{file:{}}}\"", file.display()),
    );

    let process = pipeline.command(&["run"]).file("oncesink.toml", &config).env("RUST_LOG", "info").start();
    pipeline.produce(10).await;
    pipeline.wait_for_all_rows().await;

    // The password changes on the server first. The sink retries its login until the file is updated.
    P::run(&mut admin, change_password).await;
    P::run(&mut admin, end_sessions).await;
    pipeline.produce(10).await;
    wait_for_log(&process, &[login_error]).await;
    std::fs::write(&file, "second-4711\n").expect("writing the secret");
    pipeline.wait_for_all_rows().await;
    assert!(process.is_running(), "{}", process.text());

    // The file is missing for a moment, as it can be while an operator replaces it.
    std::fs::remove_file(&file).expect("removing the secret");
    P::run(&mut admin, end_sessions).await;
    pipeline.produce(10).await;
    wait_for_log(&process, &["cannot read "]).await;
    std::fs::write(&file, "second-4711").expect("writing the secret");
    pipeline.wait_for_all_rows().await;

    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
    std::fs::remove_file(&file).expect("removing the secret");
    assert!(!process.text().contains("-4711"), "{}", process.text());
}
