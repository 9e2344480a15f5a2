//! Valid records give the same rows with every batch size, and cause no failed transaction.

use oncesink::TopicPartition;
use oncesink_test_support::SeededRandom;
use oncesink_test_support::postgres::Schema;

use crate::harness::writer::{Message, Settings, Writer, migrate};
use crate::harness::{Account, TestDatabase, on_all};

on_all!(
    a_child_table_can_be_listed_before_its_parent,
    an_optional_field_does_not_reorder_inserts,
    a_check_over_two_columns_sees_the_stored_value,
    a_check_does_not_apply_to_a_row_of_defaults,
);

const UPSERT: &str = "mode = 'upsert', delete = 'none'";

struct Case<'c> {
    /// The statements that put the tables into their initial state.
    reset: &'c str,
    /// The options of the mapping for the topic `t`.
    options: &'c str,
    /// The key and the value of each record.
    records: Vec<(usize, String)>,
    query: &'c str,
    expected: &'c [&'c str],
}

impl Case<'_> {
    /// Writes the records with several batch sizes. The sink connects to `url`.
    async fn run(&self, database: &impl TestDatabase, url: &str) {
        migrate(database.url()).await;
        let mappings = format!("table = {{ {} }}", self.options);
        let settings = Settings {
            url,
            is_pooled: false,
            mappings: &mappings,
            topics: ["t".to_owned()].into(),
            partitions: 1,
        };
        let messages = Vec::from_iter(self.records.iter().map(|(key, value)| Message {
            place: TopicPartition::new("t", 0),
            key: key.to_string(),
            value: Some(value.clone()),
            header: None,
        }));
        let mut writer = Writer::connect(&settings).await.unwrap();
        for size in [1, 2, 5, 47, 1000] {
            database.execute(self.reset).await;
            for batch in messages.chunks(size) {
                writer.write(batch).await.unwrap_or_else(|error| panic!("batches of {size}: {error}"));
                assert_eq!(writer.first_failure, None, "batches of {size}");
            }
            assert_eq!(database.texts(self.query).await, self.expected, "batches of {size}");
        }
    }
}

fn with_key_1(values: &[&str]) -> Vec<(usize, String)> {
    values.iter().map(|value| (1, (*value).to_owned())).collect()
}

async fn an_optional_field_does_not_reorder_inserts<P: TestDatabase>() {
    let database = P::make("insert_order").await;
    let update = "UPDATE orders SET status = NEW.status WHERE orders.id = NEW.o;";
    let action = if P::KIND == "postgres" {
        let body = format!("BEGIN {update} RETURN NULL; END");
        database
            .execute(&format!("CREATE FUNCTION latest() RETURNS trigger LANGUAGE plpgsql AS '{body}'"))
            .await;
        "EXECUTE FUNCTION latest()".to_owned()
    } else {
        format!("BEGIN {update} END")
    };
    let id_type = if P::KIND == "sqlite" { "integer" } else { "serial" };
    let setup = format!(
        "CREATE TABLE orders (id integer PRIMARY KEY, status text);
         CREATE TABLE t (id {id_type} PRIMARY KEY, o integer, status text, note text);
         CREATE TRIGGER latest AFTER INSERT ON t FOR EACH ROW {action}"
    );
    database.execute(&setup).await;
    let case = Case {
        reset: "DELETE FROM t; DELETE FROM orders; INSERT INTO orders VALUES (1, NULL)",
        options: "mode = 'insert'",
        records: with_key_1(&[
            r#"{"o":1,"status":"placed"}"#,
            r#"{"o":1,"status":"held","note":"address"}"#,
            r#"{"o":1,"status":"shipped"}"#,
        ]),
        query: "SELECT concat(t.status, ', now ', orders.status) FROM t, orders ORDER BY t.id",
        expected: &["placed, now shipped", "held, now shipped", "shipped, now shipped"],
    };
    case.run(&database, database.url()).await;
}

async fn a_check_over_two_columns_sees_the_stored_value<P: TestDatabase>() {
    let database = P::make("refund").await;
    let setup = "CREATE TABLE t (id integer PRIMARY KEY, total integer NOT NULL DEFAULT 0,
                                 refunded integer NOT NULL DEFAULT 0, CHECK (refunded <= total))";
    database.execute(setup).await;
    let case = Case {
        reset: "DELETE FROM t",
        options: UPSERT,
        records: with_key_1(&[r#"{"total":100}"#, r#"{"refunded":30}"#]),
        query: "SELECT concat(refunded, ' of ', total) FROM t",
        expected: &["30 of 100"],
    };
    case.run(&database, database.url()).await;
}

/// Sends records without `email` for a stored row, in a table that demands it of a new row.
async fn omit_email(database: &impl TestDatabase, url: &str) {
    for (options, row) in [(UPSERT, "a3"), ("mode = 'insert-ignore', key = ['id']", "a1")] {
        let case = Case {
            reset: "DELETE FROM t; INSERT INTO t (id, email, n) VALUES (1, 'a', 1)",
            options,
            records: with_key_1(&[r#"{"id":1,"n":2}"#, r#"{"id":1,"n":3}"#]),
            query: "SELECT concat(email, n) FROM t",
            expected: &[row],
        };
        case.run(database, url).await;
    }
}

async fn a_check_does_not_apply_to_a_row_of_defaults<P: TestDatabase>() {
    let database = P::make("contact").await;
    let setup = "CREATE TABLE t (id integer PRIMARY KEY, email text, phone text, n integer,
                                 CHECK (email IS NOT NULL OR phone IS NOT NULL))";
    database.execute(setup).await;
    omit_email(&database, database.url()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_policy_does_not_apply_to_a_row_of_defaults() {
    let schema = Schema::make("policy").await;
    let Account { url, name } = Account::on_postgres(&schema).await;
    let setup = format!(
        "CREATE TABLE t (id integer PRIMARY KEY, email text, n integer); GRANT SELECT, INSERT, UPDATE ON t TO {name};
         ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON t USING (email = 'a')"
    );
    schema.execute(&setup).await;
    omit_email(&schema, &url).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_default_needs_no_privilege_on_the_schema_that_it_names() {
    let schema = Schema::make("defaults").await;
    let Account { url, name } = Account::on_postgres(&schema).await;
    let private = format!("{}_private", schema.name());
    let setup = format!(
        "CREATE SCHEMA {private}; CREATE SEQUENCE {private}.numbers; GRANT USAGE ON {private}.numbers TO {name};
         CREATE FUNCTION {private}.new_uuid() RETURNS uuid LANGUAGE sql AS 'SELECT gen_random_uuid()';
         CREATE TABLE t (id integer PRIMARY KEY, a integer, b integer, u uuid DEFAULT {private}.new_uuid(),
                         nr bigint DEFAULT nextval('{private}.numbers'))"
    );
    schema.execute(&setup).await;
    let mut dice = SeededRandom::new(1);
    let records = Vec::from_iter((1..=60).map(|id| {
        let uuid = format!(r#","u":"00000000-0000-0000-0000-{id:012}""#);
        let number = format!(r#","nr":-{id}"#);
        let fields = [r#","a":1"#, r#","b":2"#, &uuid, &number].into_iter().filter(|_| dice.chance(50));
        (id, format!(r#"{{"id":{id}{}}}"#, String::from_iter(fields)))
    }));
    for (options, privileges) in [("mode = 'insert'", "INSERT"), (UPSERT, "SELECT, UPDATE")] {
        schema.execute(&format!("GRANT {privileges} ON t TO {name}")).await;
        let case = Case {
            reset: "DELETE FROM t",
            options,
            records: records.clone(),
            query: "SELECT concat(count(DISTINCT u), ' ', count(DISTINCT nr)) FROM t",
            expected: &["60 60"],
        };
        case.run(&schema, &url).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_procedure_can_have_an_output_parameter() {
    let schema = Schema::make("output_parameter").await;
    let setup = "CREATE TABLE calls (nr serial, arguments text);
                 CREATE PROCEDURE p(i integer, note text, INOUT status integer DEFAULT 0) LANGUAGE plpgsql
                 AS 'BEGIN INSERT INTO calls (arguments) VALUES (concat(i, note)); status = 1; END'";
    schema.execute(setup).await;
    for (call, expected) in [
        ("CALL p(:id, :note, NULL)", ["1'$1", "2b"]),
        ("CALL p(:id, :note, :id)", ["1'$1", "2b"]),
        (r"call p(note => 'it''s \', i => :id + 1) -- a comment", [r"2it's \", r"3it's \"]),
        ("CALL p(0, 'c', NULL)", ["0c", "0c"]),
    ] {
        let case = Case {
            reset: "DELETE FROM calls",
            options: &format!("sql = {call:?}, unknown_fields = 'ignore'"),
            records: with_key_1(&[r#"{"id":1,"note":"'$1"}"#, r#"{"id":2,"note":"b"}"#]),
            query: "SELECT arguments FROM calls ORDER BY nr",
            expected: &expected,
        };
        case.run(&schema, schema.url()).await;
    }
}

/// The child moves to a new parent before its first parent is deleted, so the cascade must not reach it.
async fn a_child_table_can_be_listed_before_its_parent<P: TestDatabase>() {
    let database = P::make("child_first").await;
    let setup = "CREATE TABLE parent (id integer PRIMARY KEY);
        CREATE TABLE child (id integer PRIMARY KEY, p integer, note text, n integer,
                            FOREIGN KEY (p) REFERENCES parent (id) ON DELETE CASCADE)";
    database.execute(setup).await;
    let mappings = r#"table = [
        { table = "child", when."header.table" = "child", mode = "upsert", delete = "tombstone" },
        { table = "parent", when."header.table" = "parent", mode = "upsert", delete = "tombstone" },
    ]"#;
    let topics = ["t".to_owned()].into();
    let settings = Settings { url: database.url(), is_pooled: false, mappings, topics, partitions: 1 };
    let messages = [
        ("parent", "1", Some("{}")),
        ("child", "7", Some(r#"{"p":1,"note":"kept"}"#)),
        ("parent", "2", Some("{}")),
        ("child", "7", Some(r#"{"p":2}"#)),
        ("parent", "1", None),
        ("child", "7", Some(r#"{"n":3}"#)),
    ]
    .map(|(table, key, value)| Message {
        place: TopicPartition::new("t", 0),
        key: key.to_owned(),
        value: value.map(str::to_owned),
        header: Some(("table", table.to_owned())),
    });
    let mut writer = Writer::start(&settings).await.unwrap();
    for size in 1..=messages.len() {
        database.execute("DELETE FROM child; DELETE FROM parent").await;
        for batch in messages.chunks(size) {
            writer.write(batch).await.unwrap();
            assert_eq!(writer.first_failure, None, "batches of {size}");
        }
        assert_eq!(
            database.texts("SELECT concat(p, note, n) FROM child").await,
            ["2kept3"],
            "batches of {size}"
        );
    }
}
