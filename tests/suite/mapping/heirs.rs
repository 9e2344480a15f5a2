//! On Postgres, a key finds its row in an inheriting table that has a unique index on it.

use oncesink_test_support::eventually_within;

use super::fixture::{Fixture, UPSERT, row_trigger};
use crate::harness::TIMEOUT;

const PARENT: &str = "CREATE TABLE t (ext int PRIMARY KEY, v int);";
const ARCHIVE: &str = "CREATE TABLE archive (PRIMARY KEY (ext)) INHERITS (t);";
const HISTORY: &str = "CREATE TABLE history (at serial, PRIMARY KEY (ext, at)) INHERITS (t);";
const MOVE: &str = "WITH moved AS (DELETE FROM ONLY t RETURNING *) INSERT INTO archive SELECT * FROM moved";
const ROWS: &str = "SELECT concat(tableoid::regclass, ':', ext, '=', v) COLLATE \"C\" FROM t ORDER BY 1";

/// A role without PL/pgSQL gets other statements.
const ROLES: [&str; 2] = ["", "REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC;"];

const ONE: &str = r#""v":1"#;
const TWO: &str = r#""v":2"#;

/// The keys 1 and 2 are in an heir and in its heir. The key 3 is also in the parent, and the key 4 only in a
/// history. The role has no privilege on the heirs.
#[tokio::test]
async fn a_row_is_found_in_the_parent_and_then_in_an_heir_with_a_unique_index() {
    let tables = format!(
        "{PARENT} {ARCHIVE} {HISTORY} CREATE TABLE older (UNIQUE (ext)) INHERITS (archive);
         INSERT INTO archive VALUES (1, 5), (3, 5); INSERT INTO older VALUES (2, 1); INSERT INTO t VALUES (3, 1);
         INSERT INTO history VALUES (1, 0), (3, 0), (4, 0);"
    );
    let upsert = "mode = 'upsert', delete = 'none'";

    for role in ROLES {
        for (options, [first, second, third]) in [
            (upsert.to_owned(), [2, 2, 2]),
            (format!("{upsert}, columns.v.add = true"), [7, 3, 3]),
            (format!("{upsert}, newer = 'v'"), [5, 2, 2]),
            ("mode = 'insert-ignore', key = ['ext']".to_owned(), [5, 1, 1]),
            ("mode = 'insert-ignore'".to_owned(), [5, 1, 1]),
        ] {
            let mapping = format!("table = {{ {options} }}");
            let mut fixture = Fixture::on_postgres(&format!("{tables} {role}"), &mapping).await;
            assert!(fixture.write((1..=4).map(|ext| (ext, TWO))).await.is_empty());

            let expected = format!(
                "archive:1={first} archive:3=5 history:1=0 history:3=0 history:4=0 older:2={second} t:3={third} t:4=2"
            );
            assert_eq!(fixture.query(ROWS).await, expected, "{options} {role}");
        }
    }
}

#[tokio::test]
async fn a_trigger_that_routes_rows_gives_no_key_a_second_row() {
    for role in ROLES {
        let setup = format!(
            "{PARENT} {ARCHIVE} INSERT INTO t VALUES (3, 0); GRANT INSERT ON archive TO @role; {} {role}",
            row_trigger("BEFORE INSERT", "INSERT INTO archive VALUES (NEW.*); RETURN NULL;")
        );
        let mut fixture = Fixture::on_postgres(&setup, UPSERT).await;

        assert!(fixture.write([(1, ONE), (2, ONE), (1, TWO), (3, ONE)]).await.is_empty());
        assert!(fixture.write([(2, TWO), (4, ONE), (4, "")]).await.is_empty());
        assert_eq!(fixture.query(ROWS).await, "archive:1=2 archive:2=2 t:3=1", "{role}");
    }
}

#[tokio::test]
async fn a_routing_trigger_that_replaces_rows_sees_every_upsert() {
    for route in [
        "INSERT INTO archive VALUES (NEW.ext, NEW.v * 10) ON CONFLICT (ext) DO UPDATE SET v = excluded.v;",
        "DELETE FROM t WHERE ext = NEW.ext; INSERT INTO archive VALUES (NEW.ext, NEW.v * 10);",
    ] {
        let trigger = row_trigger("BEFORE INSERT", &format!("{route} RETURN NULL;"));
        let setup = format!("{PARENT} {ARCHIVE} GRANT ALL ON archive TO @role; {trigger}");
        let mut fixture = Fixture::on_postgres(&setup, UPSERT).await;

        assert!(fixture.write([(1, ONE)]).await.is_empty());
        assert!(fixture.write([(1, TWO)]).await.is_empty());
        assert_eq!(fixture.query(ROWS).await, "archive:1=20", "{route}");
    }
}

#[tokio::test]
async fn a_routing_trigger_that_only_mentions_updates_or_conflicts_replaces_no_row() {
    const INSERT: &str = "INSERT INTO archive VALUES (NEW.*)";

    for route in [
        format!("{INSERT} ON CONFLICT DO NOTHING;"),
        format!("IF NEW.v > 9 THEN GRANT SELECT, UPDATE, DELETE ON archive TO PUBLIC; END IF; {INSERT};"),
        format!("IF NEW.v > 9 THEN RAISE 'out of range, so update this function'; END IF; {INSERT};"),
    ] {
        let trigger = row_trigger("BEFORE INSERT", &format!("{route} RETURN NULL;"));
        let setup = format!("{PARENT} {ARCHIVE} GRANT ALL ON archive TO @role; {trigger}");
        let mut fixture = Fixture::on_postgres(&setup, UPSERT).await;

        assert!(fixture.write([(1, ONE)]).await.is_empty());
        assert!(fixture.write([(1, TWO)]).await.is_empty(), "{route}");
        assert_eq!(fixture.query(ROWS).await, "archive:1=2", "{route}");
    }
}

#[tokio::test]
async fn a_trigger_may_create_the_first_heir() {
    let route = "CREATE TABLE IF NOT EXISTS archive (PRIMARY KEY (ext)) INHERITS (t);
                 INSERT INTO archive VALUES (NEW.*); RETURN NULL;";
    let setup =
        format!("{PARENT} {} ALTER FUNCTION on_row SECURITY DEFINER", row_trigger("BEFORE INSERT", route));
    let mut fixture = Fixture::on_postgres(&setup, UPSERT).await;

    assert!(fixture.write([(1, ONE)]).await.is_empty());
    assert!(fixture.write([(1, TWO)]).await.is_empty());
    assert_eq!(fixture.query(ROWS).await, "archive:1=2");
}

#[tokio::test]
async fn another_insert_trigger_still_sees_the_rows_of_the_parent() {
    for role in ROLES {
        let setup = format!(
            "{PARENT} {ARCHIVE} INSERT INTO archive VALUES (1, 0); INSERT INTO t VALUES (2, 0); {} {role}",
            row_trigger("BEFORE INSERT", "NEW.v := NEW.v * 10;")
        );
        let mut fixture = Fixture::on_postgres(&setup, UPSERT).await;

        assert!(fixture.write([(1, ONE), (2, ONE), (3, ONE)]).await.is_empty());
        assert_eq!(fixture.query(ROWS).await, "archive:1=1 t:2=10 t:3=10", "{role}");
    }
}

#[tokio::test]
async fn a_running_sink_notices_a_new_heir_and_finds_its_bad_records() {
    let mut fixture = Fixture::on_postgres(PARENT, UPSERT).await;
    fixture.writer.follows_migrations = true;
    fixture.write([(1, ONE), (2, ONE)]).await;
    fixture
        .session
        .execute(&format!("{ARCHIVE} ALTER TABLE archive ADD CHECK (v < 9); {MOVE}"))
        .await
        .unwrap();

    assert_eq!(fixture.write([(1, TWO), (2, r#""v":9"#), (3, TWO)]).await, [3]);
    assert_eq!(fixture.query(ROWS).await, "archive:1=2 archive:2=1 t:3=2");
}

#[tokio::test]
async fn a_row_is_found_while_another_transaction_moves_it() {
    const WAITING: &str =
        "SELECT count(*) FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))";

    for role in ROLES {
        let setup = format!("{PARENT} {ARCHIVE} INSERT INTO t VALUES (1, 0); {role}");
        let mut fixture = Fixture::on_postgres(&setup, UPSERT).await;
        let mut mover = fixture.another_session().await;
        mover.execute(&format!("BEGIN; {MOVE}")).await.unwrap();

        let mover = tokio::sync::Mutex::new(mover);
        let commit_once_awaited = async {
            let waiting = async || mover.lock().await.texts(WAITING).await.concat();
            eventually_within(TIMEOUT, waiting, |count| count[0].as_deref() == Some("1")).await;
            mover.lock().await.execute("COMMIT").await.unwrap();
        };
        tokio::join!(fixture.write([(1, ONE)]), commit_once_awaited);
        assert_eq!(fixture.query(ROWS).await, "archive:1=1", "{role}");
    }
}

/// Without the extension, the imitated chunk shows that only ON CONFLICT has looked for the row.
#[tokio::test]
async fn a_history_and_a_hypertable_keep_the_servers_own_upsert() {
    let count_statements = "
        CREATE TABLE calls ();
        CREATE FUNCTION count_call() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
            AS 'BEGIN INSERT INTO calls DEFAULT VALUES; RETURN NULL; END';
        CREATE TRIGGER inserts AFTER INSERT ON t EXECUTE FUNCTION count_call();";
    let chunk = ARCHIVE.replace("archive", "_hyper_1_1_chunk");

    for (name, heir) in [("history", HISTORY), ("_hyper_1_1_chunk", &chunk)] {
        let setup = format!("{PARENT} {heir} INSERT INTO {name} VALUES (1, 0); {count_statements}");
        let mut fixture = Fixture::on_postgres(&setup, UPSERT).await;
        fixture.write([(1, ONE), (2, ONE), (3, ONE)]).await;

        assert_eq!(fixture.query(ROWS).await, format!("{name}:1=0 t:1=1 t:2=1 t:3=1"));
        assert_eq!(fixture.query("SELECT count(*) FROM calls").await, "1");
    }
}
