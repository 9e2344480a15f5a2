//! Which triggers let records be merged, and which values they see. `random::triggers` tries their
//! combinations.

use oncesink_test_support::Servers;
use oncesink_test_support::database::Session;
use oncesink_test_support::sqlite::File;

use super::fixture::{Fixture, UPSERT, row_trigger};
use crate::harness::writer::migrate;
use crate::harness::{Account, schema_in_new_database};

/// The check rejects the middle record of [`is_merged`], unless a later one hides it.
const TABLE: &str = "CREATE TABLE t (ext int PRIMARY KEY, n int CHECK (n <> 2), at timestamp NULL)";
const HARMLESS: &str = "table = { mode = 'upsert', delete = 'tombstone', harmless_triggers = true }";
const THREE_CHANGES: [(i32, &str); 3] = [(1, r#""n":1"#), (1, r#""n":2"#), (1, r#""n":3"#)];

async fn is_merged(fixture: &mut Fixture) -> bool {
    fixture.write(THREE_CHANGES).await.is_empty()
}

#[tokio::test]
#[ignore = "slow"]
async fn only_unknown_code_that_fires_prevents_merging_on_postgres() {
    let stamp = row_trigger("BEFORE UPDATE", "NEW.at := now();");
    let unknown = row_trigger("AFTER UPDATE", "PERFORM 1;");
    let with_condition = |condition: &str| stamp.replace("EXECUTE", &format!("WHEN ({condition}) EXECUTE"));
    let without_deletes = "table = { mode = 'upsert', delete = 'none' }";

    for (trigger, mapping, expected) in [
        (stamp.clone(), UPSERT, true),
        (with_condition("OLD.* IS DISTINCT FROM NEW.*"), UPSERT, true),
        (with_condition("NEW.n = 1"), UPSERT, false),
        (stamp.replace("UPDATE", "UPDATE OF n"), UPSERT, false),
        (stamp.replace("UPDATE", "UPDATE OF n"), HARMLESS, true),
        (unknown.clone(), UPSERT, false),
        (unknown.clone(), HARMLESS, true),
        (unknown.replace("EACH ROW", "EACH STATEMENT"), UPSERT, true),
        (unknown.replace("UPDATE", "DELETE"), without_deletes, true),
        (unknown.clone() + "ALTER TABLE t DISABLE TRIGGER on_row", UPSERT, true),
        (unknown.clone() + "ALTER TABLE t ENABLE REPLICA TRIGGER on_row", UPSERT, true),
    ] {
        let mut fixture = Fixture::on_postgres(&format!("{TABLE}; {trigger}"), mapping).await;
        assert_eq!(is_merged(&mut fixture).await, expected, "{trigger} {mapping}");
    }
}

#[tokio::test]
async fn moddatetime_is_a_timestamp_trigger() {
    let schema = schema_in_new_database("moddatetime").await;
    migrate(schema.url()).await;
    let setup = format!(
        "{TABLE}; CREATE EXTENSION moddatetime;
         CREATE TRIGGER g BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION moddatetime(at)"
    );

    assert!(is_merged(&mut Fixture::new(schema.url(), schema.url(), &setup, UPSERT).await).await);
}

#[tokio::test]
async fn a_trigger_that_the_session_turns_off_does_not_prevent_merging() {
    let setup = format!(
        "{TABLE}; {} ALTER ROLE @role SET session_replication_role = replica",
        row_trigger("AFTER UPDATE", "PERFORM 1;")
    );

    assert!(is_merged(&mut Fixture::on_postgres(&setup, UPSERT).await).await);
}

async fn assert_change_is_noticed(mut fixture: Fixture, change: &str) {
    assert!(is_merged(&mut fixture).await);
    fixture.session.execute(change).await.unwrap();

    let error = fixture.try_write(THREE_CHANGES).await.unwrap_err();
    assert!(error.contains("StaleCatalog"), "{error}");
}

#[tokio::test]
async fn a_replaced_function_is_noticed_on_postgres() {
    let stamp = row_trigger("BEFORE UPDATE", "NEW.at := now();");
    let on_partition = format!(
        "{TABLE} PARTITION BY RANGE (ext); CREATE TABLE part PARTITION OF t DEFAULT; {}",
        stamp.replace("ON t", "ON part")
    );
    let replacement = "CREATE OR REPLACE FUNCTION on_row() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM 1; RETURN NEW; END'";

    for setup in [format!("{TABLE}; {stamp}"), on_partition] {
        assert_change_is_noticed(Fixture::on_postgres(&setup, UPSERT).await, replacement).await;
    }
}

#[tokio::test]
async fn a_replaced_trigger_is_noticed_on_mysql() {
    const TRIGGER: &str = "CREATE TRIGGER g BEFORE UPDATE ON t FOR EACH ROW SET NEW.at = NOW()";
    let fixture = Fixture::on_mysql(&format!("{TABLE}; {TRIGGER}"), UPSERT).await;

    assert_change_is_noticed(fixture, &format!("DROP TRIGGER g; {TRIGGER}, @n = NEW.n")).await;
}

#[tokio::test]
async fn a_trigger_sees_each_change_of_the_other_tables_of_its_topic() {
    let setup = format!(
        "CREATE TABLE latest (ext int PRIMARY KEY, n int); GRANT ALL ON latest TO @role;
         CREATE TABLE t (ext int, n int, seen int); {}",
        row_trigger("BEFORE INSERT", "NEW.seen := (SELECT n FROM latest);")
    );
    let mappings = "table = [{ table = 'latest', mode = 'upsert', delete = 'none' }, { table = 't' }]";
    let mut fixture = Fixture::on_postgres(&setup, mappings).await;

    fixture.write(THREE_CHANGES).await;
    assert_eq!(fixture.query("SELECT seen FROM t ORDER BY n").await, "1 2 3");
}

#[tokio::test]
async fn a_trigger_sees_each_amount_of_a_total_in_the_order_of_the_keys() {
    const TABLES: &str = "CREATE TABLE t (ext int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0), (2, 0);
                          CREATE TABLE audit (nr int, ext int, n int);";
    const LOG: &str = "INSERT INTO audit SELECT count(*), NEW.ext, NEW.n FROM audit;";
    let on_postgres =
        format!("{TABLES} GRANT ALL ON audit TO @role; {}", row_trigger("AFTER INSERT OR UPDATE", LOG));
    let elsewhere = ["INSERT", "UPDATE"]
        .map(|event| format!("CREATE TRIGGER on_{event} AFTER {event} ON t FOR EACH ROW BEGIN {LOG} END"));
    let elsewhere = format!("{TABLES} {}", elsewhere.join(";"));
    let amounts = [(3, 1), (2, 5), (1, 1), (2, -9), (3, 1), (2, 6), (3, 1)]
        .map(|(ext, n)| (ext, format!(r#""n":{n}"#)));

    for (is_harmless, expected) in [(false, "1:1 2:5 3:1 2:-4 3:2 2:2 3:3"), (true, "1:1 2:2 3:3")] {
        let mapping = format!("table = {{ columns.n.add = true, harmless_triggers = {is_harmless} }}");
        let file = File::new("totals");
        migrate(&file.url()).await;

        for mut fixture in [
            Fixture::on_postgres(&on_postgres, &mapping).await,
            Fixture::on_mysql(&elsewhere, &mapping).await,
            Fixture::new(&file.url(), &file.url(), &elsewhere, &mapping).await,
        ] {
            assert!(fixture.write(amounts.iter().map(|(ext, n)| (*ext, n.as_str()))).await.is_empty());
            assert_eq!(fixture.query("SELECT concat(ext, ':', n) FROM audit ORDER BY nr").await, expected);
        }
    }
}

#[tokio::test]
async fn an_account_without_the_trigger_privilege_merges_only_if_it_would_see_a_trigger() {
    const TRIGGER: &str = "CREATE TRIGGER g AFTER UPDATE ON t FOR EACH ROW SET @n = NEW.n;";
    let totals = "table.columns.n.add = true";

    for (trigger, mapping) in [("", UPSERT), ("", HARMLESS), (TRIGGER, UPSERT), (TRIGGER, totals)] {
        let database = Servers::shared().await.mysql().await.database("unseen").await;
        let Account { url, name } = Account::on_mysql(&database).await;
        let version = Session::open(&url).await.unwrap().texts("SELECT version()").await;
        let lists_triggers = version[0][0].as_ref().unwrap().contains("MariaDB");

        let setup = format!("{TABLE}; {trigger} GRANT SELECT, INSERT, UPDATE, DELETE ON t TO {name}");
        let mut fixture = Fixture::new(&database.root_url(), &url, &setup, mapping).await;
        let expected = mapping == HARMLESS || (lists_triggers && trigger.is_empty());
        // The second of these amounts gives the total that the check rejects.
        let changes = if mapping == totals { [THREE_CHANGES[0]; 3] } else { THREE_CHANGES };
        assert_eq!(fixture.write(changes).await.is_empty(), expected, "{trigger} {mapping}");
    }
}

const ACCOUNT: &str =
    "CREATE TABLE t (ext int PRIMARY KEY, n int DEFAULT 0, card text); INSERT INTO t VALUES (1, 50, '');";

#[tokio::test]
async fn a_trigger_sees_the_total_and_not_the_amount() {
    let clamp = "CREATE FUNCTION clamp(t) RETURNS int LANGUAGE sql AS 'SELECT greatest($1.n, 0)';";
    let both = "BEFORE INSERT OR UPDATE";
    for trigger in [
        row_trigger(both, "IF NEW.n < 0 THEN RAISE 'overdrawn'; END IF;"),
        row_trigger(both, "NEW.n := clamp(NEW);"),
        row_trigger(both, "NEW.n := 0;").replace("EXECUTE", "WHEN (NEW.n < 0) EXECUTE"),
        row_trigger("BEFORE INSERT OR UPDATE OF n", "NEW.n := greatest(NEW.n, 0);"),
    ] {
        let setup = format!("{ACCOUNT} {clamp} {trigger}");
        let mut fixture = Fixture::on_postgres(&setup, "table.columns.n.add = true").await;

        fixture.write([(1, r#""n":-5"#)]).await;
        assert_eq!(fixture.query("SELECT n FROM t").await, "45", "{trigger}");
    }
}

#[tokio::test]
async fn triggers_that_differ_only_in_their_messages_see_the_total() {
    let triggers = ["INSERT", "UPDATE"].map(|event| {
        format!(
            "CREATE TRIGGER on_{event} BEFORE {event} ON t FOR EACH ROW
             IF NEW.n < 0 THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'invalid {event}'; END IF"
        )
    });
    let mut fixture =
        Fixture::on_mysql(&format!("{ACCOUNT} {}", triggers.join(";")), "table.columns.n.add = true").await;

    fixture.write([(1, r#""n":-5"#)]).await;
    assert_eq!(fixture.query("SELECT n FROM t").await, "45");
}

#[tokio::test]
async fn an_omitted_default_does_not_bypass_a_trigger_that_masks_only_inserts() {
    const MASK: &str = "NEW.card := right(NEW.card, 2); NEW.n := abs(NEW.n);";
    for trigger in [
        row_trigger("BEFORE INSERT", MASK),
        row_trigger("BEFORE INSERT OR UPDATE OF n", MASK),
        row_trigger("BEFORE INSERT OR UPDATE OF n", "IF NEW.n >= 0 THEN NEW.card := '56'; END IF;"),
        row_trigger("BEFORE INSERT OR UPDATE", &format!("IF TG_OP = 'INSERT' THEN {MASK} END IF;")),
        row_trigger("BEFORE INSERT OR UPDATE", &format!("IF OLD IS NULL THEN {MASK} END IF;")),
    ] {
        let mut fixture = Fixture::on_postgres(&format!("{ACCOUNT} {trigger}"), UPSERT).await;

        fixture.write([(1, r#""card":"123456""#)]).await;
        assert_eq!(fixture.query("SELECT n, card FROM t").await, "50 56", "{trigger}");
    }
}

#[tokio::test]
async fn an_escape_in_a_string_does_not_hide_the_rest_of_a_mysql_trigger() {
    for (sql_mode, message) in [
        ("", "'id can''t be negative'"),
        ("", r"'id can\'t be negative'"),
        ("", r#""id is below 0"" again""#),
        ("", r"_utf8mb4'@event in C:\\'"),
        ("NO_BACKSLASH_ESCAPES", r"'C:\'"),
    ] {
        let mut fixture = Fixture::on_mysql(
            &format!("{ACCOUNT} SET sql_mode = '{sql_mode}'; {}", guard_and_clamp(message)),
            "table.columns.n.add = true",
        )
        .await;

        fixture.write([(1, r#""n":-5"#)]).await;
        assert_eq!(fixture.query("SELECT n FROM t").await, "45", "{message}");
    }
}

/// Returns MySQL triggers for INSERT and UPDATE, whose code only differs if the message contains `@event`.
fn guard_and_clamp(message: &str) -> String {
    let triggers = ["INSERT", "UPDATE"].map(|event| {
        format!(
            "CREATE TRIGGER `for each row {event}` BEFORE {event} ON t FOR /* Always. */ each ROW BEGIN
                 IF NEW.ext < 0 THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = {}; END IF;
                 SET NEW.n = GREATEST(NEW.n, 0);
             END",
            message.replace("@event", event)
        )
    });
    triggers.join(";")
}

#[tokio::test]
async fn timestamp_triggers_from_a_dump_or_with_an_order_are_recognized_on_mysql() {
    let setup = format!(
        "{TABLE};
         /*!50003 CREATE*/ /*!50003 TRIGGER g BEFORE UPDATE ON t FOR EACH ROW SET NEW.at = NOW() */;
         CREATE TRIGGER h BEFORE UPDATE ON t FOR EACH ROW FOLLOWS g SET NEW.at = NOW()"
    );

    assert!(is_merged(&mut Fixture::on_mysql(&setup, UPSERT).await).await);
}

#[tokio::test]
async fn a_timestamp_for_the_update_of_another_column_is_set_in_every_row() {
    const ORDERS: &str = "CREATE TABLE t (ext int PRIMARY KEY, status text, changed_at timestamp);";
    let on_postgres = row_trigger("BEFORE UPDATE OF status", "NEW.changed_at := now();");
    let on_sqlite = "CREATE TRIGGER g AFTER UPDATE OF status ON t
                     BEGIN UPDATE t SET changed_at = CURRENT_TIMESTAMP WHERE ext = NEW.ext; END";
    let file = File::new("update_of");
    migrate(&file.url()).await;

    for mut fixture in [
        Fixture::on_postgres(&format!("{ORDERS} {on_postgres}"), UPSERT).await,
        Fixture::new(&file.url(), &file.url(), &format!("{ORDERS} {on_sqlite}"), UPSERT).await,
    ] {
        let orders = (0..20).flat_map(|ext| [(ext, r#""status":"new""#), (ext, r#""status":"paid""#)]);
        fixture.write(orders).await;
        assert_eq!(fixture.query("SELECT count(changed_at) FROM t WHERE status = 'paid'").await, "20");
    }
}

#[tokio::test]
async fn a_timestamp_for_another_column_leaves_the_total_to_other_triggers() {
    let setup = format!(
        "{ACCOUNT} ALTER TABLE t ADD at timestamp; {} {}",
        row_trigger("BEFORE INSERT OR UPDATE", "NEW.n := greatest(NEW.n, 0);"),
        row_trigger("BEFORE INSERT OR UPDATE OF card", "NEW.at := now();").replace("on_row", "stamp")
    );
    let mut fixture = Fixture::on_postgres(&setup, "table.columns.n.add = true").await;

    fixture.write([(1, r#""n":-5"#)]).await;
    assert_eq!(fixture.query("SELECT n FROM t").await, "45");
}

/// The table `t` is a partition. It inherits the internal triggers of a foreign key and a deferrable constraint.
const PARTITION: &str = "
    CREATE TABLE owners (id int PRIMARY KEY);
    CREATE TABLE whole (ext int PRIMARY KEY, n int, owner int REFERENCES owners, UNIQUE (ext, n) DEFERRABLE)
        PARTITION BY RANGE (ext);
    CREATE TABLE t PARTITION OF whole DEFAULT;
    CREATE TABLE audit (n int); GRANT ALL ON audit TO @role;";

fn inherited_audit_trigger() -> String {
    row_trigger("AFTER INSERT OR UPDATE", "INSERT INTO audit VALUES (NEW.n);").replace("ON t", "ON whole")
}

/// Postgres 13 and 14 mark such a trigger as internal.
#[tokio::test]
async fn a_trigger_that_a_partition_inherits_sees_each_record() {
    let trigger = inherited_audit_trigger();
    let changes = Vec::from_iter((0..10).map(|n| format!(r#""n":{n}"#)));

    for trigger in [trigger.replace("CREATE TRIGGER", "CREATE CONSTRAINT TRIGGER"), trigger] {
        let mut fixture = Fixture::on_postgres(&format!("{PARTITION} {trigger}"), UPSERT).await;

        fixture.write(changes.iter().map(|change| (1, change.as_str()))).await;
        assert_eq!(fixture.query("SELECT n FROM audit ORDER BY n").await, "0 1 2 3 4 5 6 7 8 9", "{trigger}");
    }
}

#[tokio::test]
async fn a_trigger_that_a_partition_inherits_later_is_noticed() {
    let setup = format!("{PARTITION} ALTER TABLE whole ADD CHECK (n <> 2)");

    assert_change_is_noticed(Fixture::on_postgres(&setup, UPSERT).await, &inherited_audit_trigger()).await;
}
