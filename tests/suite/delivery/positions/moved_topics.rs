//! A topic that moves from one sink to another is not written twice, and no harmless new topic is refused.

use std::time::{SystemTime, UNIX_EPOCH};

use oncesink_test_support::documents::Page;
use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Process;

use super::{FAST_METADATA_REFRESH, command_with_config, shut_down, wait_for_log};
use crate::harness::{
    Account, CommandOutput, Sqlite, TIMEOUT, TestDatabase, TestPipeline, command_output, on_all,
};

on_all!(
    #[ignore = "slow"]
    a_moved_topic_is_refused_until_the_guide_is_followed,
    #[ignore = "slow"]
    every_mapping_that_can_double_is_refused,
    #[ignore = "slow"]
    a_table_is_recognized_however_it_is_spelled,
);

const RUN: &str = "run --until-end";
const REFUSAL: &str = "is new to this sink";
const GUIDE: &str = "docs/operations/moving.md";

const INSERT: &str = "table.table = 'items'";
const UPSERT: &str = "table = { table = 'totals', mode = 'upsert', key_from = 'value', delete = 'none' }";
const SQL: &str = "table.sql = 'INSERT INTO items (id, n) VALUES (:id, :n)'";
const OTHER_SQL: &str = "table.sql = 'INSERT INTO audit (id, n) VALUES (:id, :n)'";

/// The sinks `old` and `shop` in one database. `shop` has its own topic, and `old` has the one that moves.
struct Sinks<P = Schema> {
    pipeline: TestPipeline<P>,
    /// The topic that moves. Only the first of its two partitions has records at the start.
    moved: String,
}

impl<P: TestDatabase> Sinks<P> {
    /// Runs `shop` and `old` with these options. They write the records with the IDs 1 and 2.
    async fn new(shop: &str, old: &str) -> Self {
        let sinks = Self::without_moved_topic().await;
        sinks.create_moved_topic().await;

        sinks
            .cli("shop", &sinks.own_topic(), &format!("{shop}\ninto_rows = 'accept'"), RUN)
            .await
            .assert_success();
        let topics = format!("'{}'", sinks.moved);
        sinks.cli("old", &topics, &format!("{old}\ninto_rows = 'accept'"), RUN).await.assert_success();
        sinks
    }

    async fn without_moved_topic() -> Self {
        let pipeline = TestPipeline::<P>::create("moved", 1).await;
        for table in ["items (id integer,", "audit (id integer,", "totals (id integer PRIMARY KEY,"] {
            pipeline.schema.execute(&format!("CREATE TABLE {table} n integer)")).await;
        }

        pipeline.kafka.produce(&pipeline.topic, [record(0, 1)]).await;
        Self { moved: format!("{}_moved", pipeline.topic), pipeline }
    }

    async fn create_moved_topic(&self) {
        self.pipeline.kafka.create_topic(&self.moved, 2, &[]).await;
        self.produce([record(0, 2)]).await;
    }

    async fn produce(&self, records: impl IntoIterator<Item = Record>) {
        self.pipeline.kafka.produce(&self.moved, records).await;
    }

    fn own_topic(&self) -> String {
        format!("'{}'", self.pipeline.topic)
    }

    fn both_topics(&self) -> String {
        format!("'{}', '{}'", self.pipeline.topic, self.moved)
    }

    /// Returns a pattern that matches both topics.
    fn pattern(&self) -> String {
        format!("'^{}(_moved)?$'", self.pipeline.topic)
    }

    fn group(&self, sink: &str) -> String {
        format!("{}_{sink}", self.pipeline.topic)
    }

    fn config(&self, sink: &str, topics: &str, options: &str) -> String {
        format!(
            "[kafka]\nbrokers = '{}'\n{FAST_METADATA_REFRESH}[http]\nlisten = '127.0.0.1:0'\n\
             [sinks.{sink}]\ntopics = [{topics}]\ngroup = '{}'\ntarget = {{ kind = '{}', url = '{}' }}\n{options}\n",
            self.pipeline.brokers,
            self.group(sink),
            P::KIND,
            self.pipeline.url
        )
    }

    async fn cli(&self, sink: &str, topics: &str, options: &str, line: &str) -> CommandOutput {
        let arguments = Vec::from_iter(line.split(' '));
        command_output(
            command_with_config(&self.config(sink, topics, options), &arguments).run(TIMEOUT).await,
        )
    }

    /// Runs a command for `shop` with both topics.
    async fn merged(&self, options: &str, line: &str) -> CommandOutput {
        self.cli("shop", &self.both_topics(), options, line).await
    }

    fn start(&self, sink: &str, topics: &str, options: &str) -> Process {
        command_with_config(&self.config(sink, topics, options), &["run"]).start()
    }

    /// Returns the sum of `n`, which is 1 in each record, for each ID in a table.
    async fn writes(&self, table: &str) -> Vec<String> {
        let query = format!("SELECT concat(id, ':', sum(n)) FROM {table} GROUP BY id ORDER BY id");
        self.pipeline.schema.texts(&query).await
    }

    async fn wait_for_writes(&self, table: &str, expected: &[&str]) {
        eventually_within(TIMEOUT, || self.writes(table), |found| found == expected).await;
    }

    /// Runs the query and the commands of the guide.
    async fn follow_guide(&self, options: &str) {
        let guide = Page::read(GUIDE);
        let (_, section) = guide.text.split_once("## Moving a topic to another sink").unwrap();
        let between = |start, end| section.split_once(start).unwrap().1.split_once(end).unwrap().0;
        let adapt = |sql: &str| {
            sql.replace("oncesink-visits", &self.group("old"))
                .replace("'visits'", &format!("'{}'", self.moved))
        };

        let query = adapt(between("```sql", ";"));
        let query = format!("SELECT concat(partition_id, ' --to ', last_offset) FROM ({query}) AS offsets");
        for position in self.pipeline.schema.texts(&query).await {
            let reset = between("$ oncesink ", "\n");
            let reset = reset.replace("visits/0 --to 1500", &format!("{}/{position}", self.moved));
            self.merged(options, &reset).await.assert_success();
        }

        let removal = Page::read("docs/guides/changing-a-pipeline.md");
        let blocks = removal.blocks("sql");
        let deletes = blocks.iter().find(|block| block.contains("DELETE FROM kafka_offsets")).unwrap();
        self.pipeline.schema.execute(&adapt(deletes)).await;
        self.merged(options, "check").await.assert_success();
    }
}

fn record(partition: i32, id: i32) -> Record {
    Record::to(partition).value(format!(r#"{{"id":{id},"n":1}}"#))
}

async fn a_moved_topic_is_refused_until_the_guide_is_followed<P: TestDatabase>() {
    let sinks = Sinks::<P>::new(INSERT, INSERT).await;
    sinks.produce([record(0, 3), record(1, 4)]).await;

    sinks.merged(INSERT, RUN).await.assert_failure(3, REFUSAL);
    let check = sinks.merged(INSERT, "check").await;
    assert!(check.out.contains(&sinks.group("old")) && !check.out.contains("group:"), "{}", check.out);
    check.assert_failure(3, &format!("{GUIDE}#moving-a-topic-to-another-sink"));
    assert_eq!(sinks.writes("items").await, ["1:1", "2:1"]);

    sinks.follow_guide(INSERT).await;
    sinks.merged(INSERT, RUN).await.assert_success();
    assert_eq!(sinks.writes("items").await, ["1:1", "2:1", "3:1", "4:1"]);
}

async fn every_mapping_that_can_double_is_refused<P: TestDatabase>() {
    let sums = "table = { table = 'totals', key_from = 'value', delete = 'none', columns.n.add = true";
    let upserted_sums = format!("{sums}, mode = 'upsert' }}");
    let updated_sums = format!("{sums}, mode = 'update' }}");
    let ignoring = "table = { table = 'items', mode = 'insert-ignore' }";

    for (first, options, table) in [
        (&*upserted_sums, &*upserted_sums, "totals"),
        (&upserted_sums, &updated_sums, "totals"),
        (INSERT, ignoring, "items"),
        (SQL, SQL, "items"),
    ] {
        let sinks = Sinks::<P>::new(first, first).await;
        sinks.pipeline.schema.execute("ALTER TABLE items ADD code integer").await;
        sinks.pipeline.schema.execute("CREATE UNIQUE INDEX items_code ON items (code)").await;
        sinks.merged(options, RUN).await.assert_failure(3, REFUSAL);

        sinks.follow_guide(options).await;
        sinks.merged(options, RUN).await.assert_success();
        assert_eq!(sinks.writes(table).await, ["1:1", "2:1"], "{options}");
    }
}

async fn a_table_is_recognized_however_it_is_spelled<P: TestDatabase>() {
    let aliased = "table.sql = 'UPDATE items AS a SET n = a.n + :n WHERE a.id = :id'";
    let sums = "table = { table = 'totals', mode = 'update', key_from = 'value', delete = 'none', \
                columns.n = { add = true } }";
    let reading = "table.sql = 'INSERT INTO audit SELECT :id, :n FROM items'";

    for (old, is_totals) in [(INSERT, false), (SQL, false), (&*SQL.replace("items", "totals"), true)] {
        let sinks = Sinks::<P>::new(OTHER_SQL, old).await;
        let schema = match P::KIND {
            "postgres" => sinks.pipeline.schema.texts("SELECT current_schema()::text").await.concat(),
            "mysql" => sinks.pipeline.schema.texts("SELECT DATABASE()").await.concat(),
            _ => "main".to_owned(),
        };
        let qualified = SQL.replace("items", &format!("{schema}.items"));

        let moved = format!("'{}'", sinks.moved);
        for new in if is_totals { vec![sums] } else { vec![INSERT, &qualified, aliased] } {
            let checked = sinks.cli("new", &moved, new, "check").await;
            assert_eq!(checked.code, 3, "from {old} to {new}: {}", checked.out);
        }
        if !is_totals {
            sinks.merged(&qualified, RUN).await.assert_failure(3, REFUSAL);
            sinks.merged(reading, "check").await.assert_success();
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn into_rows_ends_the_refusal_and_stored_offsets_need_no_option() {
    let sinks = <Sinks>::new(SQL, SQL).await;
    sinks.merged(SQL, RUN).await.assert_failure(3, REFUSAL);

    sinks.merged(&format!("{SQL}\ninto_rows = 'accept'"), RUN).await.assert_success();
    assert_eq!(sinks.writes("items").await, ["1:1", "2:2"]);

    sinks.pipeline.kafka.grow(&sinks.moved, 3).await;
    sinks.produce([record(2, 3)]).await;
    sinks.cli("old", &format!("'{}'", sinks.moved), SQL, RUN).await.assert_success();
    sinks.merged(SQL, RUN).await.assert_success();
    assert_eq!(sinks.writes("items").await, ["1:1", "2:2", "3:2"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn upserts_and_other_tables_are_not_refused() {
    let upsert_and_insert = "table = [{ table = 'totals', mode = 'upsert', key_from = 'value', delete = 'none' }, \
                             { table = 'items' }]";
    for (shop, old, table) in [
        (UPSERT, UPSERT, "totals"),
        (upsert_and_insert, UPSERT, "items"),
        (INSERT, "table.table = 'audit'", "items"),
        (SQL, OTHER_SQL, "items"),
    ] {
        let sinks = <Sinks>::new(shop, old).await;
        let report = sinks.merged(shop, "check").await.assert_success();
        assert!(!report.contains(REFUSAL), "{report}");

        sinks.merged(shop, RUN).await.assert_success();
        assert_eq!(sinks.writes(table).await, ["1:1", "2:1"], "{shop}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn only_check_warns_if_the_tables_of_custom_sql_are_unknown() {
    let call = "table.sql = 'CALL add_item(:id, :n)'";
    let sinks = <Sinks>::new(SQL, OTHER_SQL).await;
    let procedure =
        "CREATE PROCEDURE add_item(a integer, b integer) LANGUAGE sql AS 'INSERT INTO items VALUES (a, b)'";
    sinks.pipeline.schema.execute(procedure).await;

    let report = sinks.merged(call, "check").await.assert_success();
    assert!(report.contains("with custom SQL, possibly to the same tables"), "{report}");

    // An older build has recorded nothing about its statement.
    sinks.pipeline.schema.execute("DELETE FROM oncesink_events WHERE kind = 'table_access'").await;
    let report = sinks.merged(SQL, "check").await.assert_success();
    assert!(report.contains(REFUSAL), "{report}");

    let run = sinks.merged(call, RUN).await;
    assert!(!run.out.contains(REFUSAL) && !run.err.contains(REFUSAL), "{}{}", run.out, run.err);
    run.assert_success();
    assert_eq!(sinks.writes("items").await, ["1:1", "2:1"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn offsets_at_zero_or_in_another_log_are_no_reason_to_refuse() {
    let sinks = Sinks::<Sqlite>::new(INSERT, INSERT).await;
    let database = &sinks.pipeline.schema;
    let old = format!("consumer_group = '{}' AND partition_id = 0", sinks.group("old"));

    for column in ["cluster_id", "topic_id"] {
        let stored =
            database.texts(&format!("SELECT {column} FROM kafka_offsets WHERE {old}")).await.concat();
        database.execute(&format!("UPDATE kafka_offsets SET {column} = 'another' WHERE {old}")).await;
        sinks.merged(INSERT, "check").await.assert_success();

        database.execute(&format!("UPDATE kafka_offsets SET {column} = '{stored}' WHERE {old}")).await;
        sinks.merged(INSERT, "check").await.assert_failure(3, REFUSAL);
    }

    let reset = format!("reset old {}/0 --to 0 --write-again --reason undone", sinks.moved);
    sinks.cli("old", &format!("'{}'", sinks.moved), INSERT, &reset).await.assert_success();
    sinks.merged(INSERT, "check").await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_start_after_the_records_of_the_other_group_is_not_refused() {
    let sinks = <Sinks>::new(INSERT, INSERT).await;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs() as i64;
    sinks.produce([record(0, 3).timestamp((now + 1200) * 1000)]).await;
    let start_at = |second| format!("{INSERT}\nstart = '{}'", jiff::Timestamp::from_second(second).unwrap());

    sinks.merged(&start_at(now - 600), "check").await.assert_failure(3, REFUSAL);
    sinks.merged(&start_at(now + 600), "check").await.assert_success();
    sinks.merged(&format!("{INSERT}\nstart = 'latest'"), "check").await.assert_success();

    // The topic waits for a position, and the other one is read.
    let waiting = sinks.start("shop", &sinks.both_topics(), &format!("{INSERT}\nstart = 'none'"));
    wait_for_log(&waiting, &["claimed"]).await;
    shut_down(waiting).await;

    sinks.pipeline.kafka.delete_records(&sinks.moved, 0, 1).await;
    sinks.merged(INSERT, RUN).await.assert_success();
    assert_eq!(sinks.writes("items").await, ["1:1", "2:1", "3:1"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_renamed_group_may_fill_an_emptied_table() {
    let sinks = <Sinks>::new(INSERT, INSERT).await;
    sinks.cli("renamed", &sinks.both_topics(), INSERT, RUN).await.assert_failure(3, "holds rows already");

    sinks.pipeline.schema.execute("TRUNCATE items").await;
    sinks.cli("renamed", &sinks.both_topics(), INSERT, RUN).await.assert_success();
    assert_eq!(sinks.writes("items").await, ["1:1", "2:1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_role_that_may_only_insert_is_refused_only_a_moved_topic() {
    let mut sinks = <Sinks>::new(INSERT, INSERT).await;
    let account = Account::on_postgres(&sinks.pipeline.schema).await;
    sinks.pipeline.schema.execute(&format!("GRANT INSERT ON items TO {}", account.name)).await;
    sinks.pipeline.url = account.url;
    sinks.merged(INSERT, RUN).await.assert_failure(3, REFUSAL);

    let fresh = sinks.pipeline.kafka.topic("fresh", 1).await;
    sinks.pipeline.kafka.produce(&fresh, [record(0, 3)]).await;
    sinks.cli("shop", &format!("{}, '{fresh}'", sinks.own_topic()), INSERT, RUN).await.assert_success();
    assert_eq!(sinks.writes("items").await, ["1:1", "2:1", "3:1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_later_match_that_another_group_has_written_waits_while_the_others_are_read() {
    let sinks = <Sinks>::without_moved_topic().await;
    sinks.cli("shop", &sinks.pattern(), INSERT, RUN).await.assert_success();
    sinks.create_moved_topic().await;
    let accepting = format!("{INSERT}\ninto_rows = 'accept'");
    sinks.cli("old", &format!("'{}'", sinks.moved), &accepting, RUN).await.assert_success();

    let shop = sinks.start("shop", &sinks.pattern(), INSERT);
    wait_for_log(&shop, &["is not read yet", REFUSAL]).await;
    sinks.pipeline.kafka.produce(&sinks.pipeline.topic, [record(0, 3)]).await;
    sinks.wait_for_writes("items", &["1:1", "2:1", "3:1"]).await;

    // The running sink checks the topic again, and this time names the group that has written it since.
    let rename = format!("UPDATE kafka_offsets SET consumer_group = 'later' WHERE topic = '{}'", sinks.moved);
    sinks.pipeline.schema.execute(&rename).await;
    wait_for_log(&shop, &["is not read yet", REFUSAL, "later"]).await;
    assert_eq!(sinks.writes("items").await, ["1:1", "2:1", "3:1"]);
    shut_down(shop).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sinks_that_share_their_topics_both_read_one_that_is_created_later() {
    for topics_of in [<Sinks>::pattern, <Sinks>::both_topics] {
        let sinks = <Sinks>::without_moved_topic().await;
        let topics = topics_of(&sinks);
        let accepting = format!("{SQL}\ninto_rows = 'accept'");
        let running = ["old", "shop"].map(|sink| sinks.start(sink, &topics, &accepting));
        sinks.wait_for_writes("items", &["1:2"]).await;
        for process in running {
            shut_down(process).await;
        }

        sinks.create_moved_topic().await;
        for sink in ["old", "shop"] {
            sinks.cli(sink, &topics, SQL, RUN).await.assert_success();
        }
        assert_eq!(sinks.writes("items").await, ["1:2", "2:2"], "{topics}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_topic_that_moves_with_its_own_table_gets_the_same_refusal() {
    let sinks = Sinks::<Sqlite>::new(INSERT, "table.table = 'audit'").await;
    let options = format!("{INSERT}\ntables.'{}'.table = 'audit'", sinks.moved);

    let output = sinks.merged(&options, RUN).await;
    assert_eq!(output.code, 3, "{}", output.err);
    assert!(output.err.contains(REFUSAL) && !output.err.contains("group:"), "{}", output.err);
}
