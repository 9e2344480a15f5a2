//! On MySQL, `check` and `run` refuse the same setups before consuming, and name the object and the fix.

use oncesink_test_support::Servers;
use oncesink_test_support::process::Launch;

use crate::harness::{Mysql, TIMEOUT, TestPipeline};

/// A faulty setup and its expected message. `@t` stands for the topic and its table, `@d` for the database,
/// and `@s` for an unprivileged account in the syntax of GRANT.
struct Row {
    what: &'static str,
    sql: &'static str,
    /// The URL to use. `@url` stands for the correct one, `@unprivileged` for that of the account `@s`, and
    /// `@host` for the server.
    url: &'static str,
    /// The options of `[sinks.ledger.table]`.
    table: &'static str,
    exit: i32,
    expected: &'static [&'static str],
    /// Whether `run` waits instead of exiting, as it does for a server that does not respond.
    waits: bool,
}

const fn row(what: &'static str, sql: &'static str, expected: &'static [&'static str]) -> Row {
    Row { what, sql, url: "@url", table: "", exit: 3, expected, waits: false }
}

const UPSERT: &str = "mode = \"upsert\"\nkey = [\"seq\"]\nkey_from = \"value\"\ndelete = \"none\"";
const OURS: &str = "GRANT SELECT, INSERT, UPDATE ON @d.kafka_offsets TO @s; GRANT SELECT, INSERT, UPDATE ON @d.oncesink_topics TO @s;
    GRANT SELECT, INSERT, UPDATE ON @d.oncesink_events TO @s; GRANT SELECT, INSERT, UPDATE ON @d.oncesink_dead_letters TO @s;
    GRANT SELECT, INSERT, UPDATE ON @d.oncesink_completeness TO @s;
    GRANT SELECT ON @d.oncesink_migrations TO @s; GRANT SELECT ON @d.@t TO @s";

fn rows() -> Vec<Row> {
    let url = |what, url, expected| Row { url, ..row(what, "", expected) };
    vec![
        Row {
            waits: true,
            ..url(
                "nobody listens",
                "mysql://u@127.0.0.1:1/d",
                &["connecting to MySQL at 127.0.0.1:1", "host and port"],
            )
        },
        Row {
            waits: true,
            ..url("no such host", "mysql://u@nowhere.invalid/d", &["connecting to MySQL at nowhere.invalid"])
        },
        url("no such database", "mysql://root@@host/nowhere", &["nowhere"]),
        url("a wrong password", "mysql://nobody_here:hunter2@@host/d", &["nobody_here"]),
        Row {
            exit: 2,
            ..url(
                "a misspelt parameter",
                "mysql://root@@host/d?sslmod=hunter2",
                &["sinks.ledger.target.url: ", "sslmod"],
            )
        },
        row(
            "no such table",
            "DROP TABLE @t",
            &["no table @d.@t", "Create it, or name another in [sinks.ledger.table]"],
        ),
        row("another case", "RENAME TABLE @t TO Other_Case; CREATE TABLE other (n int)", &["no table @d.@t"]),
        row(
            "a view",
            "RENAME TABLE @t TO behind; CREATE VIEW @t AS SELECT * FROM behind",
            &["@d.@t is a view", "name its underlying table"],
        ),
        row(
            "rows that no transaction holds",
            "ALTER TABLE @t ENGINE = MyISAM",
            &["@d.@t uses MyISAM", "ENGINE = InnoDB"],
        ),
        Row {
            table: UPSERT,
            ..row("no key", "", &["key = (seq)", "no unique index on exactly these columns"])
        },
        row("no tables of ours", "DROP TABLE kafka_offsets", &["kafka_offsets", "no such table", "migrate"]),
        row(
            "a newer version",
            "UPDATE oncesink_migrations SET version = 99 WHERE version = 2",
            &["kafka_offsets is at version 99", "Run the newer release"],
        ),
        row(
            "offsets that no transaction holds",
            "ALTER TABLE kafka_offsets DROP PRIMARY KEY, ENGINE = MyISAM",
            &["kafka_offsets", "MyISAM", "InnoDB"],
        ),
        Row {
            url: "@unprivileged",
            ..row(
                "no right to the offsets",
                "GRANT SELECT ON @d.* TO @s; GRANT INSERT ON @d.@t TO @s",
                &["lacks a privilege", "GRANT INSERT, UPDATE ON", "kafka_offsets"],
            )
        },
        Row {
            url: "@unprivileged",
            ..row("no right to the table", OURS, &["@d.@t does not let", "GRANT INSERT ON"])
        },
        Row {
            url: "@unprivileged",
            ..row(
                "no look at the table",
                OURS.replace("SELECT ON @d.@t", "INSERT ON @d.@t").leak(),
                &["cannot check whether @d.@t holds rows", "GRANT SELECT on it"],
            )
        },
    ]
}

/// Runs a case, and describes each way in which its outcome is wrong.
async fn run_case(row: &Row) -> Vec<String> {
    let pipeline = TestPipeline::<Mysql>::create("start", 1).await;
    let (unprivileged, account) = pipeline.schema.database.unprivileged_account().await;
    let host = Servers::shared().await.mysql().await.address().to_owned();
    let named = |text: &str| {
        text.replace("@unprivileged", &unprivileged)
            .replace("@url", &pipeline.url)
            .replace("@host", &host)
            .replace("@t", &pipeline.topic)
            .replace("@d", pipeline.schema.database.name())
            .replace("@s", &account)
    };
    if !row.sql.is_empty() {
        pipeline.schema.database.execute_as_root(&named(row.sql)).await;
    }
    let mut file = pipeline.config().replace(&pipeline.url, &named(row.url));
    if !row.table.is_empty() {
        file.push_str(&format!("\n[sinks.ledger.table]\n{}\n", row.table));
    }
    let launch = |subcommand: &str| {
        let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &file);
        launch.args(["--config", "oncesink.toml"]).args(subcommand.split(' '))
    };
    let mut problems = Vec::new();
    for subcommand in if row.waits { ["check"].as_slice() } else { &["check", "run --until-end"] } {
        let (code, lines) = launch(subcommand).run(TIMEOUT).await;
        let text: String = lines.iter().map(|line| format!("{}\n", line.text)).collect();
        let plain = text.replace("\\\"", "\"");
        let missing: Vec<String> = row
            .expected
            .iter()
            .map(|part| named(part))
            .filter(|part| !plain.contains(part.as_str()))
            .collect();
        if code != row.exit || !missing.is_empty() || plain.contains("hunter2") {
            problems.push(format!(
                "## {}: {subcommand} exits {code}, does not say {missing:?}:\n{text}",
                row.what
            ));
        }
    }
    if pipeline.kafka.has_group(&pipeline.topic).await {
        problems.push(format!("## {}: a group was made", row.what));
    }
    problems
}

#[tokio::test(flavor = "multi_thread")]
async fn unsuitable_setups_are_reported_at_startup() {
    let mut running = tokio::task::JoinSet::new();
    let permits = std::sync::Arc::new(tokio::sync::Semaphore::new(3));
    for row in rows() {
        let permits = std::sync::Arc::clone(&permits);
        running.spawn(async move {
            let _turn = permits.acquire().await.unwrap();
            run_case(&row).await
        });
    }

    let problems: Vec<String> = running.join_all().await.into_iter().flatten().collect();
    assert!(problems.is_empty(), "{}", problems.join("\n\n"));
}
