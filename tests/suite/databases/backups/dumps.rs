//! The documented commands take a backup beside a running sink, and restore it into a new database.

use std::path::{Path, PathBuf};
use std::process::Command;

use oncesink_test_support::postgres::Schema;
use oncesink_test_support::{Servers, eventually_within, programs, url};

use super::{assert_continues_exactly, block, deployment, page, run_tool};
use crate::harness::{
    Mysql, Sqlite, TIMEOUT, TestDatabase, TestDatabaseServer, TestPipeline, drop_internal_tables, on_all,
};

on_all!(
    #[slow_on(mysql, sqlite)]
    a_dump_is_restored_exactly,
    #[slow_on(mysql, sqlite)]
    a_dump_from_before_the_internal_tables_is_restored_exactly,
);

/// A client program of a database, and how its command on the page is adapted to a test.
struct Client {
    program: PathBuf,
    /// The arguments that select the server and the account.
    options: String,
    /// What replaces the page's name for the database.
    database: String,
}

impl Client {
    /// Runs this program's line of the page's block that contains `marker`.
    fn run(&self, marker: &str, folder: &Path) {
        let name = self.program.file_name().unwrap().to_str().unwrap();
        let commands = block("console", marker);
        let prefix = format!("$ {name} ");
        let arguments = commands.lines().find_map(|line| line.strip_prefix(&prefix)).expect(&commands);

        let adapt = |word: &str| {
            let names = ["shop", "shop.db", "shop_restored", "shop_restored.db"];
            let option = names.iter().find_map(|name| word.strip_suffix(name));
            option.map_or_else(|| word.to_owned(), |option| format!("{option}'{}'", self.database))
        };
        let arguments = Vec::from_iter(arguments.split(' ').map(adapt)).join(" ");

        let line = format!("'{}' {} {arguments}", self.program.display(), self.options);
        run_tool(Command::new("sh").args(["-c", &line]).current_dir(folder));
    }
}

/// A whole database, with the programs that dump and restore it.
trait DumpedDatabase: TestDatabase {
    async fn empty() -> Self {
        Self::make("dumped").await
    }

    /// Returns the client that dumps this database, and the one that restores into it.
    fn clients(&self) -> [Client; 2];
}

impl DumpedDatabase for Schema {
    async fn empty() -> Self {
        Self::in_new_database(Servers::shared().await.postgres(), "dumped").await
    }

    fn clients(&self) -> [Client; 2] {
        ["pg_dump", "pg_restore"].map(|name| Client {
            program: programs::postgres_client(name),
            options: String::new(),
            database: self.url().to_owned(),
        })
    }
}

impl DumpedDatabase for Mysql {
    fn clients(&self) -> [Client; 2] {
        let root = self.database.root_url();
        let (host, port) = url::address(&root).rsplit_once(':').unwrap();
        let account = root.trim_start_matches("mysql://").split('@').next().unwrap();
        let (user, password) = account.split_once(':').unwrap_or((account, ""));

        ["mysqldump", "mysql"].map(|name| Client {
            program: programs::mysql_client(name),
            options: format!(
                "--no-defaults --host={host} --port={port} --user={user} --password='{password}'"
            ),
            database: self.database.name().to_owned(),
        })
    }
}

impl DumpedDatabase for Sqlite {
    fn clients(&self) -> [Client; 2] {
        [(); 2].map(|()| Client {
            program: programs::sqlite3(),
            options: String::new(),
            database: self.file.path().display().to_string(),
        })
    }
}

fn dump<P: DumpedDatabase>(pipeline: &TestPipeline<P>, folder: &Path) {
    let [dump, _] = pipeline.schema.clients();
    dump.run("pg_dump", folder);
}

/// Restores the dump into a new database, and points the pipeline at it. Returns the old database.
async fn restore<P: DumpedDatabase>(pipeline: &mut TestPipeline<P>, folder: &Path) -> P {
    restore_into(P::empty().await, pipeline, folder)
}

fn restore_into<P: DumpedDatabase>(restored: P, pipeline: &mut TestPipeline<P>, folder: &Path) -> P {
    let [_, restore] = restored.clients();
    restore.run("pg_restore", folder);

    pipeline.url = restored.url().to_owned();
    std::mem::replace(&mut pipeline.schema, restored)
}

async fn a_dump_is_restored_exactly<P: DumpedDatabase>() {
    let mut pipeline = deployment(P::empty().await, "dumped").await;
    let folder = tempfile::tempdir().unwrap();
    let process = pipeline.run();
    pipeline.produce(100).await;
    dump(&pipeline, folder.path());

    pipeline.produce(10).await;
    pipeline.wait_for_rows(pipeline.expected_rows()).await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());

    let _old = restore(&mut pipeline, folder.path()).await;
    assert!(pipeline.count().await < pipeline.expected_rows(), "the dump must lack the last rows");

    pipeline.cli("status").await.assert_success();
    if P::KIND == "mysql" {
        pipeline.cli("check").await.assert_failure(3, "--to stored");
        pipeline.cli("reset ledger @ --to stored --reason restored").await.assert_success();
    }
    pipeline.cli("check").await.assert_success();

    assert_continues_exactly(&mut pipeline).await;
    pipeline.cli("verify").await.assert_success();
}

async fn a_dump_from_before_the_internal_tables_is_restored_exactly<P: DumpedDatabase>() {
    let kafka = Servers::shared().await.kafka();
    let mut pipeline = TestPipeline::unmigrated_at(kafka, P::empty().await, "predumped", 1).await;
    pipeline.schema.execute("CREATE TABLE totals (id integer PRIMARY KEY, n bigint)").await;
    pipeline.schema.execute("INSERT INTO totals VALUES (0, 0)").await;
    let folder = tempfile::tempdir().unwrap();
    dump(&pipeline, folder.path());

    pipeline.sink_lines = "start = 'none'\n\
                           table = { sql = 'UPDATE totals SET n = n + 1 WHERE id = :partition_id', \
                           unknown_fields = 'ignore' }"
        .to_owned();
    let first_position =
        block("console", "first start").replace("$ oncesink reset shop orders", "reset ledger @");
    let first_position = first_position.trim().replace("\"first start\"", "first");

    pipeline.produce(40).await;
    pipeline.cli("migrate").await.assert_success();
    pipeline.cli(&first_position).await.assert_success();
    pipeline.run_until_end().await;

    let _old = restore(&mut pipeline, folder.path()).await;
    pipeline.produce(10).await;
    pipeline.cli("status").await.assert_failure(3, "migrate");
    pipeline.cli("migrate").await.assert_success();

    let refusal = format!(
        "{}/0 at 40. After a loss, they can be too low. After a restore, they are too high. If the restored \
         tables do not reflect the topic yet, the position is where the sink first began",
        pipeline.topic
    );
    pipeline.cli("run --until-end").await.assert_failure(3, &refusal);

    pipeline.cli(&first_position).await.assert_failure(1, "add --write-again");
    pipeline.cli(&format!("{first_position} --write-again")).await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.number("SELECT n FROM totals").await, 50);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_dump_without_the_internal_tables_is_recovered_as_a_loss() {
    let mut pipeline = deployment(Schema::empty().await, "partial").await;
    assert_continues_exactly(&mut pipeline).await;

    let folder = tempfile::tempdir().unwrap();
    drop_internal_tables(&pipeline.schema).await;
    dump(&pipeline, folder.path());
    let _old = restore(&mut pipeline, folder.path()).await;

    pipeline.cli("migrate").await.assert_success();
    pipeline.cli("check").await.assert_failure(3, "Otherwise, the stored offsets are lost or hidden");

    for partition in 0..2 {
        let next = format!("SELECT max(seq) + 1 FROM {} WHERE partition_id = {partition}", pipeline.topic);
        let position = pipeline.schema.number(&next).await;
        pipeline
            .cli(&format!("reset ledger @/{partition} --to {position} --reason lost"))
            .await
            .assert_success();
    }
    assert_continues_exactly(&mut pipeline).await;
}

/// Returns a pipeline that names its table with `schema`, and whose rows a procedure counts in `totals`.
async fn qualified_pipeline<P: TestDatabaseServer>(database: P, schema: &str) -> TestPipeline<P> {
    let kafka = Servers::shared().await.kafka();
    let mut pipeline = TestPipeline::unmigrated_at(kafka, database, "qualified", 2).await;
    pipeline.sink_lines = format!("table.table = '{schema}.{}'", pipeline.topic);

    let update = format!("UPDATE {schema}.totals SET n = n + 1");
    let body = if P::KIND == "mysql" { update } else { format!("LANGUAGE sql AS '{update}'") };
    for statement in [
        "CREATE TABLE totals (n bigint); INSERT INTO totals VALUES (0)".to_owned(),
        format!("CREATE PROCEDURE tally() {body}"),
        P::after_insert("tallied", &pipeline.topic, "true", "CALL tally();"),
    ] {
        pipeline.schema.execute(&statement).await;
    }
    pipeline
}

/// Writes records before and after a dump.
async fn dump_between_records<P: DumpedDatabase>(pipeline: &mut TestPipeline<P>, folder: &Path) {
    pipeline.cli("migrate").await.assert_success();
    assert_continues_exactly(pipeline).await;
    dump(pipeline, folder);
    assert_continues_exactly(pipeline).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_repeated_search_path_finds_the_restored_offsets() {
    let mut pipeline = qualified_pipeline(Schema::empty().await, "public").await;
    let set_search_path = async |database: &Schema| {
        let name = database.texts("SELECT current_database()::text").await.remove(0);
        database.execute(&block("sql", "search_path").replace("shop_restored", &name)).await;
    };
    pipeline.schema.execute("CREATE SCHEMA app_data").await;
    set_search_path(&pipeline.schema).await;

    let folder = tempfile::tempdir().unwrap();
    dump_between_records(&mut pipeline, folder.path()).await;
    let _old = restore(&mut pipeline, folder.path()).await;
    pipeline.cli("status").await.assert_failure(3, "migrate");

    set_search_path(&pipeline.schema).await;
    pipeline.cli("status").await.assert_success();
    pipeline.cli("check").await.assert_success();

    assert_continues_exactly(&mut pipeline).await;
    assert_eq!(pipeline.schema.number("SELECT n FROM totals").await, pipeline.expected_rows());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn nothing_is_written_under_the_old_name_of_a_mysql_database() {
    let old = Mysql::empty().await;
    let old_name = old.database.name().to_owned();
    let mut pipeline = qualified_pipeline(old, &old_name).await;
    let folder = tempfile::tempdir().unwrap();
    dump_between_records(&mut pipeline, folder.path()).await;
    let old_rows = pipeline.expected_rows();

    let restored = Mysql::empty().await;
    let new_name = restored.database.name().to_owned();
    let file = folder.path().join("shop.sql");
    let dumped = std::fs::read_to_string(&file).unwrap();
    let corrected = dumped.replace(&format!("{old_name}.totals"), &format!("{new_name}.totals"));
    std::fs::write(&file, corrected).unwrap();
    let old = restore_into(restored, &mut pipeline, folder.path());

    // The trigger and the procedure run as the account that has defined them.
    old.database.execute_as_root(&format!("GRANT ALL ON {new_name}.* TO {}", old.database.account())).await;
    pipeline.url = url::with_database(old.url(), &new_name);

    // The configuration still has the old name.
    if !old.texts("SELECT version()").await[0].contains("MariaDB") {
        old.database.execute_as_root(&block("sql", "READ ONLY").replace("shop", &old_name)).await;

        let process = pipeline.run();
        let is_refused = |text: &String| text.contains("error 3989");
        eventually_within(TIMEOUT, || async { process.text() }, is_refused).await;
        process.terminate();
        process.wait_exit(TIMEOUT).await;
    }

    pipeline.sink_lines = pipeline.sink_lines.replace(&old_name, &new_name);
    pipeline.cli("check").await.assert_failure(3, "--to stored");
    pipeline.cli("reset ledger @ --to stored --reason restored").await.assert_success();

    assert_continues_exactly(&mut pipeline).await;
    assert_eq!(pipeline.schema.number("SELECT n FROM totals").await, pipeline.expected_rows());
    assert_eq!(old.count(&pipeline.topic).await, old_rows);
    assert_eq!(old.number("SELECT n FROM totals").await, old_rows);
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
