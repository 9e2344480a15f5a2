//! Tables with generated IDs, triggers, policies and arrays get the right values with few statements.

use oncesink_test_support::Servers;
use oncesink_test_support::sqlite::File;

use super::fixture::{Fixture, UPSERT, row_trigger};
use crate::harness::Account;
use crate::harness::writer::migrate;

const COUNT_STATEMENTS: &str = "
    CREATE TABLE calls (n integer);
    CREATE FUNCTION count_call() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
        AS 'BEGIN INSERT INTO calls SELECT count(*) FROM changed; RETURN NULL; END';
    CREATE TRIGGER inserts AFTER INSERT ON t REFERENCING NEW TABLE changed EXECUTE FUNCTION count_call();
    CREATE TRIGGER updates AFTER UPDATE ON t REFERENCING NEW TABLE changed EXECUTE FUNCTION count_call();";

#[tokio::test]
async fn uniform_upserts_are_one_statement_and_draw_ids_only_for_new_rows() {
    let usage = "GRANT USAGE ON t_id_seq TO @role;";
    let identity = "integer GENERATED ALWAYS AS IDENTITY";
    let policy = "ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (v <> '');";
    let cases = [
        ("bigserial", usage.to_owned(), ""),
        ("serial", usage.to_owned() + &row_trigger("BEFORE INSERT OR UPDATE", "NEW.at := now();"), ""),
        ("serial", usage.to_owned() + policy, r#","tags":[["a"],[null]],"at":null"#),
        ("serial", usage.to_owned() + "ALTER TABLE t ADD CHECK (tags <> '{}');", ""),
        (identity, String::new(), r#","tags":["a"]"#),
        (identity, usage.to_owned() + policy, ""),
    ];
    for (id, features, members) in cases {
        let table = format!(
            "CREATE TABLE t (id {id} PRIMARY KEY, ext int UNIQUE, v text, tags text[], at timestamptz)"
        );
        let mut fixture =
            Fixture::on_postgres(&format!("{table}; {features} {COUNT_STATEMENTS}"), UPSERT).await;

        let [old, new] = ["old", "new"].map(|value| format!(r#""v":"{value}"{members}"#));
        fixture.write((1..=150).map(|ext| (-ext, &*old))).await;
        fixture.write((1..=300).map(|ext| (-ext, &*new))).await;

        let rows =
            fixture.query("SELECT count(*), count(tags) > 0 FROM t WHERE id = -ext AND v = 'new'").await;
        assert_eq!(rows, if members.is_empty() { "300 f" } else { "300 t" }, "{id} {features}");
        assert_eq!(fixture.query("SELECT count(*), sum(n) FROM calls").await, "4 450", "{id} {features}");
    }
}

#[tokio::test]
async fn an_insert_trigger_sees_updates_that_draw_no_id_without_a_privilege_on_the_sequence() {
    let table = "CREATE TABLE t (id smallint GENERATED ALWAYS AS IDENTITY, ext int UNIQUE, v text);";
    let setup = table.to_owned() + &row_trigger("BEFORE INSERT", "NEW.v := upper(NEW.v);");
    let mut fixture = Fixture::on_postgres(&setup, UPSERT).await;

    fixture.write([(7, r#""v":"a""#)]).await;
    fixture.write([(7, r#""v":"b""#), (5, r#""v":"c""#)]).await;
    assert_eq!(fixture.query("TABLE t ORDER BY id").await, "1 7 B 2 5 C");
}

#[tokio::test]
async fn complete_upserts_under_a_policy_do_not_scan_for_a_numeric_key() {
    let setup = "
        CREATE TABLE t (id bigserial, ext numeric PRIMARY KEY, tenant int);
        INSERT INTO t (ext, tenant) SELECT generate_series(1, 5000), 1; ANALYZE t;
        ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE SEQUENCE checks;
        CREATE POLICY tenants ON t USING (nextval('checks') > 0 AND tenant = 1);
        GRANT USAGE ON checks, t_id_seq TO @role";
    let mut fixture = Fixture::on_postgres(setup, UPSERT).await;

    fixture.write((4901..=5100).rev().map(|ext| (ext, r#""tenant":1"#))).await;
    assert_eq!(
        fixture.query("SELECT count(*), (SELECT last_value < 2000 FROM checks) FROM t").await,
        "5100 t"
    );
}

#[tokio::test]
async fn a_role_without_plpgsql_writes_ordered_and_partial_records() {
    let setup = format!(
        "CREATE TABLE t (id serial, ext int UNIQUE, v text NOT NULL, n int CHECK (n IS NOT NULL), tags text[]);
         {} GRANT USAGE ON t_id_seq TO @role; REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC",
        row_trigger("AFTER INSERT OR UPDATE OR DELETE", "")
    );
    let complete = r#""v":"a","n":1,"tags":["x"]"#;

    let mut fixture = Fixture::on_postgres(&setup, "").await;
    assert_eq!(fixture.write([(2, complete), (1, complete), (2, complete)]).await, [2]);
    assert_eq!(fixture.query("SELECT ext FROM t ORDER BY id").await, "2 1");

    let mut fixture = Fixture::on_postgres(&setup, UPSERT).await;
    fixture.write((1..=5).map(|ext| (ext, complete))).await;
    fixture.write([(5, ""), (4, ""), (3, r#""n":2"#), (2, r#""v":"b""#), (1, complete), (6, complete)]).await;
    assert_eq!(fixture.query("SELECT concat(id, v, n) FROM t ORDER BY ext").await, "1a1 2b1 3a2 6a1");
}

#[tokio::test]
async fn changes_to_a_tree_that_are_valid_together_are_written() {
    let table = "CREATE TABLE t (ext int PRIMARY KEY, p int REFERENCES t);";
    let root = r#""p":null"#;
    for trigger in [String::new(), row_trigger("BEFORE INSERT", "")] {
        let mut fixture = Fixture::on_postgres(&format!("{table} {trigger}"), UPSERT).await;

        // With the other records, the batch has too many runs to give each a statement at first.
        for others in [vec![], vec![(7, root), (8, ""), (9, root), (10, ""), (11, root)]] {
            assert!(fixture.write([(3, r#""p":2"#), (2, r#""p":1"#), (1, root)]).await.is_empty());
            assert!(fixture.write([(1, ""), (2, ""), (3, "")].into_iter().chain(others)).await.is_empty());
            assert_eq!(fixture.query("SELECT count(*) FROM t WHERE ext < 4").await, "0");
        }
    }
}

#[tokio::test]
async fn a_trigger_that_drops_a_record_does_not_drop_the_others_with_its_key() {
    let setup = "CREATE TABLE t (ext int PRIMARY KEY, v text);".to_owned()
        + &row_trigger("BEFORE INSERT", "IF NEW.v = 'spam' THEN RETURN NULL; END IF;");
    let [kept, spam] = [r#""v":"kept""#, r#""v":"spam""#];

    for mapping in [UPSERT, "table = { mode = 'insert-ignore', key = ['ext'], delete = 'none' }"] {
        let mut fixture = Fixture::on_postgres(&setup, mapping).await;
        assert!(fixture.write([(1, kept), (1, spam), (2, spam), (2, kept), (3, spam)]).await.is_empty());
        assert_eq!(fixture.query("TABLE t ORDER BY ext").await, "1 kept 2 kept", "{mapping}");
    }
}

#[tokio::test]
async fn a_row_that_is_deleted_later_gives_up_its_unique_value_in_time() {
    let mut fixture =
        Fixture::on_postgres("CREATE TABLE t (ext int PRIMARY KEY, v text UNIQUE)", UPSERT).await;
    let [a, b, c] = [r#""v":"a""#, r#""v":"b""#, r#""v":"c""#];

    fixture.write([(1, a), (3, c), (1, b), (2, a), (1, "")]).await;

    assert_eq!(fixture.writer.first_failure, None);
    assert_eq!(fixture.query("TABLE t ORDER BY ext").await, "2 a 3 c");
}

const VALIDATED: &str = "CREATE TABLE t (ext integer PRIMARY KEY, origin text, n integer);
                         INSERT INTO t VALUES (1, 'a', 0), (2, 'a', 0), (3, 'a', 0);";
/// The code of the trigger does not reveal that a row needs an origin.
const IS_INVALID: &str = "coalesce(NEW.origin, '') = '' OR NEW.n < 0";

async fn a_trigger_rejects_the_values_of_an_update_but_not_its_omissions(mut fixture: Fixture) {
    assert!(fixture.write([(1, r#""n":1"#)]).await.is_empty());
    assert_eq!(fixture.write([(1, r#""n":-1"#)]).await, [1]);
    assert_eq!(fixture.write([(2, r#""n":-1"#), (3, r#""n":3"#), (4, r#""n":4"#)]).await, [2, 4]);
    assert_eq!(fixture.query("SELECT * FROM t ORDER BY ext").await, "1 a 1 2 a 0 3 a 3");
}

#[tokio::test]
async fn a_trigger_rejects_values_but_not_omissions_on_postgres() {
    let trigger = row_trigger("BEFORE INSERT", &format!("IF {IS_INVALID} THEN RAISE 'invalid'; END IF;"));
    let fixture = Fixture::on_postgres(&format!("{VALIDATED} {trigger}"), UPSERT).await;
    a_trigger_rejects_the_values_of_an_update_but_not_its_omissions(fixture).await;
}

#[tokio::test]
async fn a_hidden_trigger_rejects_values_but_not_omissions_on_mysql() {
    let database = Servers::shared().await.mysql().await.database("ordinary").await;
    let account = Account::on_mysql(&database).await;
    let setup = format!(
        "{VALIDATED} GRANT SELECT, INSERT, UPDATE, DELETE ON t TO {};
         CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW IF {IS_INVALID} THEN SIGNAL SQLSTATE '45000'; END IF",
        account.name
    );
    let fixture = Fixture::new(&database.root_url(), &account.url, &setup, UPSERT).await;
    a_trigger_rejects_the_values_of_an_update_but_not_its_omissions(fixture).await;
}

#[tokio::test]
async fn a_trigger_rejects_values_but_not_omissions_on_sqlite() {
    let file = File::new("ordinary");
    file.execute("PRAGMA journal_mode = WAL").await;
    migrate(&file.url()).await;
    let setup = format!(
        "{VALIDATED} CREATE TRIGGER g BEFORE INSERT ON t WHEN {IS_INVALID} BEGIN SELECT RAISE(ABORT, 'no'); END"
    );
    let fixture = Fixture::new(&file.url(), &file.url(), &setup, UPSERT).await;
    a_trigger_rejects_the_values_of_an_update_but_not_its_omissions(fixture).await;
}
