//! The guards against duplicates, for the tables that join a pattern.

use super::*;
use crate::harness::{on_all, on_both};

on_all!(
    #[slow_on(postgres, mysql)]
    filled_table_joins_only_where_a_first_start_would_accept_it,
    #[ignore = "slow"]
    list_becomes_a_pattern_and_back,
    #[slow_on(mysql, sqlite)]
    filled_tables_join_after_a_takeover_until_their_records_are_read_again,
    #[ignore = "slow"]
    members_follow_a_new_prefix,
    #[slow_on(postgres, mysql)]
    first_reset_admits_no_filled_table,
    #[slow_on(mysql, sqlite)]
    other_sinks_see_the_members,
    #[slow_on(postgres, mysql)]
    reset_deletes_the_rows_of_members_only,
    #[slow_on(postgres, mysql)]
    changed_key_holds_only_its_table,
    #[slow_on(postgres, mysql)]
    table_of_another_group_does_not_join,
);

// Only one process can write a SQLite file.
mod two_processes {
    use super::*;

    on_both!(
        #[slow_on(mysql)]
        second_group_is_refused_while_the_first_runs,
    );
}

async fn filled_table_joins_only_where_a_first_start_would_accept_it<H: TestDatabase>() {
    let mut pipeline = with_tables::<H>(1, BY_TYPE, &["ev_a", "ev_b", "ev_old_backup"]).await;
    pipeline
        .schema
        .execute("INSERT INTO ev_b (id) VALUES (9); INSERT INTO ev_old_backup (id) VALUES (9)")
        .await;
    send(&pipeline, [event(0, "a", 1), event(0, "b", 2)]).await;

    assert_waits(&pipeline, 1, "holds rows that this sink has not written").await;
    assert_eq!(members(&pipeline).await, "ev_a");
    pipeline.cli("verify").await.assert_success();

    pipeline.sink_lines += "\ninto_rows = 'accept'";
    pipeline.run_until_end().await;
    assert_eq!((ids(&pipeline, "ev_b").await, members(&pipeline).await), ("2 9".into(), "ev_a ev_b".into()));
}

async fn second_group_is_refused_while_the_first_runs<H: TestDatabase>() {
    let pipeline = with_tables::<H>(1, BY_TYPE, &["ev_a"]).await;
    send(&pipeline, [event(0, "a", 1)]).await;
    let _first = pipeline.run();
    wait_until_consumed(&pipeline, 1).await;

    let upsert =
        "table = { table = 'ev_${value.type}', mode = 'upsert', key_from = 'value', delete = 'none' }";
    let accepted = format!("{BY_TYPE}\ninto_rows = 'accept'");
    for (nth, (lines, expected_code)) in [(BY_TYPE, 3), (upsert, 0), (&accepted, 0)].into_iter().enumerate() {
        let config = pipeline.config().replace(BY_TYPE, &format!("{lines}\nstart = 'latest'"));
        let config = config.replace("group = \"", &format!("group = \"second{nth}-"));
        let second = pipeline.command(&["run", "--until-end"]).file("oncesink.toml", &config).start();

        let (code, output) = (second.wait_exit(TIMEOUT).await, second.text());
        assert_eq!(code, expected_code, "{output}");
        assert_eq!(output.contains("so rows would be written twice"), code != 0, "{output}");
    }
}

async fn list_becomes_a_pattern_and_back<H: TestDatabase>() {
    let list =
        "table = [{ table = 'ev_a', when.'value.type' = 'a' }, { table = 'ev_b', when.'value.type' = 'b' }]";
    let mut pipeline = with_tables::<H>(1, list, &["ev_a", "ev_b"]).await;

    for (id, lines) in [(1, list), (2, BY_TYPE), (3, list)] {
        pipeline.sink_lines = lines.to_owned();
        if id > 1 {
            pipeline.cli("reset @ --to stored --reason r").await.assert_success();
        }

        // The tables of the list are members before any record has named them.
        if id == 2 {
            pipeline.cli("reset @ --to earliest --reason r").await.assert_failure(1, "a second time");
        }
        send(&pipeline, [event(0, "a", id), event(0, "b", id)]).await;
        pipeline.run_until_end().await;
    }

    assert_eq!(
        (ids(&pipeline, "ev_a").await, ids(&pipeline, "ev_b").await),
        ("1 2 3".into(), "1 2 3".into())
    );
    pipeline.cli("verify").await.assert_success();
}

async fn filled_tables_join_after_a_takeover_until_their_records_are_read_again<H: TestDatabase>() {
    let mut pipeline = with_tables::<H>(1, BY_TYPE, &["ev_a", "ev_b"]).await;
    pipeline.schema.execute("INSERT INTO ev_a (id) VALUES (1); INSERT INTO ev_b (id) VALUES (2)").await;
    send(&pipeline, [event(0, "a", 1), event(0, "b", 2), event(0, "a", 3)]).await;
    let old = format!("old-{}", pipeline.topic);
    pipeline.kafka.commit_offsets(&old, &pipeline.topic, &[(0, 2)]).await;
    pipeline.sink_lines = format!("start = 'group:{old}'\n{BY_TYPE}");

    pipeline.run_until_end().await;
    assert_eq!((ids(&pipeline, "ev_a").await, members(&pipeline).await), ("1 3".into(), "ev_a".into()));

    // The reset cannot know about ev_b, which has the row of the second record.
    pipeline.schema.execute("DELETE FROM ev_a").await;
    pipeline.cli("reset @ --to earliest --reason r").await.assert_success();
    assert_waits(&pipeline, 1, "holds rows that this sink has not written").await;
}

async fn first_reset_admits_no_filled_table<H: TestDatabase>() {
    let pipeline = with_tables::<H>(1, BY_TYPE, &["ev_a"]).await;
    pipeline.schema.execute("INSERT INTO ev_a (id) VALUES (1)").await;
    send(&pipeline, [event(0, "a", 1)]).await;

    // The reset knows no members, so it cannot see the row.
    pipeline.cli("reset @ --to earliest --reason r").await.assert_success();
    assert_waits(&pipeline, 0, "holds rows that this sink has not written").await;
}

async fn members_follow_a_new_prefix<H: TestDatabase>() {
    let mut pipeline = with_tables::<H>(1, BY_TYPE, &["ev_a", "ev_b"]).await;
    send(&pipeline, [event(0, "a", 1), event(0, "b", 2)]).await;
    pipeline.run_until_end().await;

    pipeline.schema.execute("ALTER TABLE ev_a RENAME TO e_a; ALTER TABLE ev_b RENAME TO e_b").await;
    pipeline.sink_lines = BY_TYPE.replace("ev_", "e_");
    pipeline.cli("reset @ --to stored --reason r").await.assert_success();
    send(&pipeline, [event(0, "a", 3)]).await;
    pipeline.run_until_end().await;
    assert_eq!(ids(&pipeline, "e_a").await, "1 3");

    // No record has named e_b since.
    pipeline.schema.execute("DELETE FROM e_a").await;
    pipeline.cli("reset @ --to earliest --reason r").await.assert_failure(1, "a second time");
}

async fn other_sinks_see_the_members<H: TestDatabase>() {
    let lines = "table = { table = 'ev_${value.type}', columns.note = { constant = 'n' } }";
    let pipeline = with_tables::<H>(1, lines, &["ev_a", "ev_b"]).await;
    send(&pipeline, [event(0, "a", 1)]).await;
    pipeline.run_until_end().await;

    // This mode accepts the rows of other sources, so only the stored offsets show whose they are.
    for (table, expected) in [("ev_a", false), ("ev_b", true)] {
        pipeline.schema.execute(&format!("INSERT INTO {table} (id) VALUES (7)")).await;
        let own = format!(
            "table = {{ table = '{table}', mode = 'update', key_from = 'value', exclude = ['type'], \
                           columns.id = {{ constant = 7 }}, columns.total = {{ from = 'value.id', add = true }} }}"
        );
        pipeline
            .schema
            .execute(&format!("ALTER TABLE {table} ADD COLUMN total integer DEFAULT 0 NOT NULL"))
            .await;

        let config = pipeline.config().replace(lines, &own).replace("group = \"", "group = \"other-");
        let run = pipeline.command(&["run", "--until-end"]).file("oncesink.toml", &config).run(TIMEOUT).await;
        let output = crate::harness::command_output(run);
        assert_eq!(output.code == 0, expected, "{}", output.err);
        assert_eq!(output.err.contains("may hold rows of another group"), !expected, "{}", output.err);
    }
}

async fn reset_deletes_the_rows_of_members_only<H: TestDatabase>() {
    let lines = "table = { table = 'ev_${value.type}', columns.p = 'partition', columns.o = 'offset' }";
    let pipeline = with_tables::<H>(1, lines, &[]).await;
    for table in ["ev_a", "ev_b", "ev_backup"] {
        pipeline.schema.execute(&format!("CREATE TABLE {table} (id integer, p integer, o bigint)")).await;
    }
    pipeline.schema.execute("INSERT INTO ev_backup VALUES (2, 0, 1)").await;
    send(&pipeline, [event(0, "a", 1), event(0, "b", 2), event(0, "a", 3)]).await;
    pipeline.run_until_end().await;

    pipeline.cli("reset @/0 --to 1 --delete-rows --yes --reason r").await.assert_success();
    for (table, expected) in [("ev_a", "1"), ("ev_b", ""), ("ev_backup", "2")] {
        assert_eq!(ids(&pipeline, table).await, expected);
    }
}

async fn changed_key_holds_only_its_table<H: TestDatabase>() {
    let lines =
        "table = { table = 'ev_${value.type}', mode = 'upsert', key_from = 'value', delete = 'none' }";
    let pipeline = with_tables::<H>(1, lines, &["ev_a", "ev_b"]).await;
    send(&pipeline, [event(0, "a", 1), event(0, "b", 1)]).await;
    pipeline.run_until_end().await;

    pipeline
        .schema
        .execute("DROP TABLE ev_b; CREATE TABLE ev_b (id integer UNIQUE, n integer PRIMARY KEY)")
        .await;
    send(&pipeline, [event(0, "a", 2), event(0, "b", 2)]).await;
    assert_waits(&pipeline, 3, "has changed from (id) to (n)").await;
    assert_eq!(ids(&pipeline, "ev_a").await, "1 2");
}

async fn table_of_another_group_does_not_join<H: TestDatabase>() {
    let pipeline = with_tables::<H>(1, &format!("start = 'latest'\n{BY_TYPE}"), &["ev_a"]).await;
    let other = pipeline.config().replace("group = \"", "group = \"other-");
    let run_other = || pipeline.command(&["run", "--until-end"]).file("oncesink.toml", &other);
    pipeline.run_until_end().await;
    crate::harness::command_output(run_other().run(TIMEOUT).await).assert_success();

    send(&pipeline, [event(0, "a", 1)]).await;
    crate::harness::command_output(run_other().run(TIMEOUT).await).assert_success();
    assert_waits(&pipeline, 0, "holds rows that this sink has not written").await;
}
