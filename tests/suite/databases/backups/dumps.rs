//! The documented commands take a backup beside a running sink, and restore it under a stopped one.

use std::path::{Path, PathBuf};
use std::process::Command;

use oncesink_test_support::{programs, url};

use super::{assert_continues_exactly, block, deployment, page, postgres_deployment, run_tool};
use crate::harness::{Mysql, Sqlite, TIMEOUT, TestDatabase, TestPipeline};

/// A client program of a database, and how its command on the page is adapted to a test.
struct Client {
    program: PathBuf,
    /// The arguments that select the server and the account.
    options: String,
    /// The page's name for the database, and what replaces it.
    database: (&'static str, String),
}

impl Client {
    /// Runs this program's line of the page's block that contains `marker`.
    fn run(&self, marker: &str, folder: &Path) {
        let name = self.program.file_name().unwrap().to_str().unwrap();
        let commands = block("console", marker);
        let prefix = format!("$ {name} ");
        let arguments = commands.lines().find_map(|line| line.strip_prefix(&prefix)).expect(&commands);

        let (documented, actual) = &self.database;
        let adapt = |word: &str| match word.strip_suffix(documented) {
            Some(option) => format!("{option}'{actual}'"),
            None => word.to_owned(),
        };
        let arguments = Vec::from_iter(arguments.split(' ').map(adapt)).join(" ");

        let line = format!("'{}' {} {arguments}", self.program.display(), self.options);
        run_tool(Command::new("sh").args(["-c", &line]).current_dir(folder));
    }
}

async fn assert_restore_is_exact<P: TestDatabase>(
    pipeline: &mut TestPipeline<P>,
    dump: Client,
    restore: Client,
) {
    let folder = tempfile::tempdir().unwrap();
    let process = pipeline.run();
    pipeline.produce(100).await;
    dump.run("pg_dump", folder.path());

    pipeline.produce(10).await;
    pipeline.wait_for_rows(pipeline.expected_rows()).await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());

    restore.run("pg_restore", folder.path());
    assert!(pipeline.count().await < pipeline.expected_rows(), "the restore must have removed rows");

    pipeline.cli("check").await.assert_success();
    assert_continues_exactly(pipeline).await;
    pipeline.cli("verify").await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
async fn postgres_dump_is_restored_exactly() {
    let mut pipeline = postgres_deployment("dumped").await;
    let [dump, restore] = ["pg_dump", "pg_restore"].map(|name| Client {
        program: programs::postgres_client(name),
        options: String::new(),
        database: ("shop", pipeline.url.clone()),
    });
    assert_restore_is_exact(&mut pipeline, dump, restore).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn mysql_dump_is_restored_exactly() {
    let mut pipeline = deployment(Mysql::make("dumped").await, "dumped").await;
    let root = pipeline.schema.database.root_url();
    let (host, port) = url::address(&root).rsplit_once(':').unwrap();
    let account = root.trim_start_matches("mysql://").split('@').next().unwrap();
    let (user, password) = account.split_once(':').unwrap_or((account, ""));

    let [dump, restore] = ["mysqldump", "mysql"].map(|name| Client {
        program: programs::mysql_client(name),
        options: format!("--no-defaults --host={host} --port={port} --user={user} --password='{password}'"),
        database: ("shop", pipeline.schema.database.name().to_owned()),
    });
    assert_restore_is_exact(&mut pipeline, dump, restore).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sqlite_backup_is_restored_exactly() {
    let mut pipeline = deployment(Sqlite::make("dumped").await, "dumped").await;
    let client = || Client {
        program: programs::sqlite3(),
        options: String::new(),
        database: ("shop.db", pipeline.schema.file.path().display().to_string()),
    };
    let (dump, restore) = (client(), client());
    assert_restore_is_exact(&mut pipeline, dump, restore).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_work_after_the_sequence_is_advanced() {
    let pipeline = TestPipeline::new("replicated", 1).await;
    pipeline.cli("reset ledger @ --to earliest --reason start").await.assert_success();

    // Logical replication copies the rows, and leaves the sequence at its beginning.
    pipeline.schema.execute("ALTER TABLE oncesink_events ALTER id RESTART").await;
    let refused = pipeline.cli("pause ledger --reason test").await;
    assert!(refused.err.contains("oncesink_events_pkey"), "{}", refused.err);
    assert!(page().text.contains("oncesink_events_pkey"));

    pipeline.schema.execute("ALTER TABLE oncesink_events ALTER id RESTART").await;
    pipeline.schema.execute(&block("sql", "setval")).await;
    pipeline.cli("pause ledger --reason test").await.assert_success();
}
