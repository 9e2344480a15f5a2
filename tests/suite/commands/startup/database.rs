//! `check` and `run` fail if the database refuses the connection. `run` waits if it does not answer.

use super::fixture::{Row, Run, refused};

const fn silent(
    what: &'static str,
    sql: &'static str,
    file: &'static [(&'static str, &'static str)],
    expected: &'static [&'static str],
) -> Row {
    Row { what, sql, file, exit: 3, expected, run: Run::Waits }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn database_connection_problems_are_explained() {
    let rows = vec![
        silent(
            "nobody listens",
            "",
            &[("@url", "postgres://u@127.0.0.1:1/d")],
            &["connecting to Postgres at 127.0.0.1:1", "Check host and port in the target's url"],
        ),
        silent(
            "a broker's port",
            "",
            &[("@url", "postgres://u@@kafka/d")],
            &["connecting to Postgres at @kafka", "Is this a Postgres server?", "Check host and port"],
        ),
        silent(
            "no such host",
            "",
            &[("@url", "postgres://u@database.invalid/d")],
            &["connecting to Postgres at database.invalid", "Check host and port"],
        ),
        silent(
            "read-only",
            "ALTER ROLE @r SET default_transaction_read_only = on",
            &[("@url", "@role")],
            &["@postgres is read-only", "Name the primary in the target's url"],
        ),
        refused(
            "no such database",
            "",
            &[("@url", "postgres://postgres@@postgres/nowhere")],
            &["database \"nowhere\" does not exist", "3D000", "Create it, or name another"],
        ),
        refused(
            "no such role",
            "",
            &[("@url", "postgres://nobody_here@@postgres/postgres")],
            &["role \"nobody_here\" does not exist", "28000", "Check the user in the target's url"],
        ),
        refused(
            "a wrong password",
            "ALTER ROLE @r PASSWORD 'right'; GRANT oncesink_with_password TO @r",
            &[("@url", "postgres://@r:wrong@@postgres/postgres")],
            &[
                "\"@r\"",
                "28P01",
                "Check the user and the password in the target's url, or the option password",
            ],
        ),
        refused(
            "no password",
            "ALTER ROLE @r PASSWORD 'right'; GRANT oncesink_with_password TO @r",
            &[("@url", "postgres://@r@@postgres/postgres")],
            &["\"@r\"", "Check the user and the password"],
        ),
        refused(
            "no TLS",
            "",
            &[("@url", "postgres://postgres@@postgres/postgres?sslmode=require")],
            &["server does not support TLS", "Enable TLS on the server, or change sslmode"],
        ),
        Row {
            what: "a misspelt parameter",
            sql: "",
            file: &[("@url", "postgres://postgres@@postgres/postgres?sslmod=hunter2")],
            exit: 2,
            expected: &[
                "oncesink.toml:13: sinks.s.target.url: ",
                "unknown parameter \"sslmod\"; expected one of: sslmode, ",
            ],
            run: Run::Ends,
        },
    ];
    super::all("database", rows).await;
}

/// This is the positive control for the cases about passwords.
#[tokio::test(flavor = "multi_thread")]
async fn correct_password_is_accepted() {
    use oncesink::sqlx::{Connection, PgConnection};

    let postgres = oncesink_test_support::Servers::shared().await.postgres();
    let schema = postgres.schema("password").await;
    let role = format!("r_{}", schema.name());
    schema
        .execute(&format!("CREATE ROLE {role} LOGIN PASSWORD 'right' IN ROLE oncesink_with_password"))
        .await;

    for (password, lets_in) in [("right", true), ("wrong", false)] {
        let url = format!("postgres://{role}:{password}@{}/postgres", postgres.address());
        assert_eq!(PgConnection::connect(&url).await.is_ok(), lets_in, "{password}");
    }
}
