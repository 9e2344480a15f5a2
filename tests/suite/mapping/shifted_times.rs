//! Without a named session zone, a time that would be shifted stops the sink or makes its record bad.

use oncesink_test_support::Servers;
use oncesink_test_support::database::Session;

use self::Verdict::{Bad, Refused, Written};
use super::fixture::row_trigger;
use super::migrations::{connect, write};
use crate::harness::Account;
use crate::harness::writer::migrate;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Written,
    Bad,
    Refused,
}

const UPSERT: &str = "mode = 'upsert'\ndelete = 'none'";
const COPY: &str = "format = 'debezium'";
const PLAIN: &str = r#"{"id":1,"n":1}"#;
const WITH_TIME: &str = r#"{"id":1,"n":1,"at":"2026-07-01T12:00:00"}"#;
const PARTIAL: &str = r#"{"id":2,"m":1}"#;
const EVENT: &str = r#"{"op":"c","after":{"id":1,"n":1},"source":{}}"#;

/// Returns the table `t`, whose row 2 exists. `at` is the definition of that column.
fn table(at: &str) -> String {
    format!(
        "DROP TABLE IF EXISTS t; CREATE TABLE t (id integer PRIMARY KEY, n integer NOT NULL, m integer, at {at});
         INSERT INTO t (id, n) VALUES (2, 0);"
    )
}

async fn verdict(url: &str, mapping: &str, value: &str) -> Verdict {
    let key = if value.contains(r#""id":2"#) { "2" } else { "1" };
    match connect(url, mapping).await {
        Ok(mut writer) => [Written, Bad][write(&mut writer, &[(key, value)]).await.unwrap().len()],
        Err(error) => {
            let decision =
                if url.contains("SYSTEM") { "decision system_zone" } else { "decision shifted_time" };
            assert!(error.contains(decision) && error.contains("session_time_zone"), "{error}");
            Refused
        }
    }
}

#[tokio::test]
async fn only_a_local_clock_in_a_column_without_a_zone_counts_on_postgres() {
    let schema = Servers::shared().await.postgres().schema("shifted").await;
    let Account { url, name } = Account::on_postgres(&schema).await;
    schema.execute(&format!("ALTER ROLE {name} SET timezone = 'Asia/Shanghai'")).await;

    let default = table("timestamp DEFAULT now()");
    let stamped =
        |at: &str, value: &str| table(at) + &row_trigger("BEFORE UPDATE", &format!("NEW.at := {value};"));
    for (setup, mapping, value, expected) in [
        (default.clone(), "", PLAIN, Bad),
        (default.clone(), UPSERT, PLAIN, Bad),
        (default.clone(), "by_name = false\ncolumns = { id = 'value.id', n = 'value.n' }", PLAIN, Refused),
        (default.clone(), "", WITH_TIME, Written),
        (default.clone(), "", r#"{"id":1,"n":1,"at":null}"#, Written),
        (default.clone(), "columns.at.sql = 'NULL'", PLAIN, Written),
        (default.clone(), UPSERT, PARTIAL, Written),
        (default.clone(), "mode = 'update'\ndelete = 'none'", r#"{"id":2,"n":1}"#, Written),
        (default, COPY, EVENT, Written),
        (table("date DEFAULT current_date"), "", PLAIN, Bad),
        (table("timestamptz DEFAULT now()"), "", PLAIN, Written),
        (table("timestamp DEFAULT (now() AT TIME ZONE 'UTC')"), "", PLAIN, Written),
        (stamped("timestamp", "now()"), UPSERT, PLAIN, Refused),
        (stamped("timestamp", "now()::timestamp without time zone"), UPSERT, PLAIN, Refused),
        (stamped("timestamp", "now()"), "", PLAIN, Written),
        (stamped("timestamptz", "now()"), UPSERT, PLAIN, Written),
        (stamped("timestamp", "timezone('utc', now())"), UPSERT, PLAIN, Written),
        (stamped("timestamp", "now() at time zone 'utc'"), UPSERT, PLAIN, Written),
    ] {
        schema
            .execute(&format!("DROP FUNCTION IF EXISTS on_row CASCADE; {setup} GRANT ALL ON t TO {name}"))
            .await;
        let settings = format!("{setup}\n{mapping}\n{value}");
        assert_eq!(verdict(&url, mapping, value).await, expected, "{settings}");
    }
}

/// The test server's zone is +05:00.
#[tokio::test]
#[ignore = "slow"]
async fn clocks_and_parameters_count_until_the_session_has_a_zone_on_mysql() {
    const INSTANT: &str = r#"{"id":1,"n":1,"time":"2026-11-30T12:00:00Z"}"#;
    const LOCAL: &str = r#"{"id":1,"n":1,"time":"2026-11-30T12:00:00"}"#;
    const EPOCH: &str = r#"{"id":1,"n":1,"time":1796040000}"#;
    let url = Servers::shared().await.mysql().await.database("shifted").await.root_url();
    migrate(&url).await;
    let mut session = Session::open(&url).await.unwrap();

    let instant = table("timestamp NULL");
    let on_update = table("datetime ON UPDATE CURRENT_TIMESTAMP");
    let stamped = |value: &str| {
        table("datetime, sent timestamp NULL")
            + &format!(
                "CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW SET NEW.at = {value}, NEW.sent = NOW()"
            )
    };
    let with =
        |sql: &str, zone: &str, form: &str| format!("{sql}\nzone = '{zone}'\ncolumns.time.as = '{form}'");
    let statement = "sql = 'INSERT INTO t VALUES (:id, :n, NULL, :time)'";
    let expression = "columns.at.sql = ':time'";

    for (setup, mapping, value, expected) in [
        (&table("datetime(6) DEFAULT CURRENT_TIMESTAMP(6)"), String::new(), PLAIN, Bad),
        (&table("timestamp DEFAULT CURRENT_TIMESTAMP"), String::new(), PLAIN, Written),
        (&table("datetime DEFAULT (UTC_TIMESTAMP())"), String::new(), PLAIN, Written),
        (&on_update, UPSERT.to_owned(), PARTIAL, Bad),
        (&on_update, UPSERT.to_owned(), WITH_TIME, Written),
        (&on_update, String::new(), PLAIN, Written),
        (&on_update, COPY.to_owned(), EVENT, Written),
        (&stamped("NOW()"), String::new(), PLAIN, Refused),
        (&stamped("UTC_TIMESTAMP()"), String::new(), PLAIN, Written),
        (&instant, with(statement, "Asia/Shanghai", "epoch-s"), EPOCH, Refused),
        (&instant, with(statement, "Etc/UTC", "epoch-s"), EPOCH, Written),
        // London has UTC in November, but not in summer.
        (&instant, with(statement, "Europe/London", "time"), INSTANT, Bad),
        (&instant, with(statement, "Asia/Shanghai", "time"), LOCAL, Written),
        (&instant, with(expression, "Asia/Shanghai", "epoch-s"), EPOCH, Refused),
        (&instant, with(expression, "Asia/Shanghai", "time"), INSTANT, Bad),
        (&table("datetime"), with(expression, "Asia/Shanghai", "epoch-s"), EPOCH, Written),
        (&table("date"), with("columns.at.sql = 'DATE(:time)'", "Asia/Shanghai", "epoch-s"), EPOCH, Written),
    ] {
        session.execute(setup).await.unwrap();
        assert_eq!(verdict(&url, &mapping, value).await, expected, "{setup}\n{mapping}\n{value}");

        if expected != Written {
            let named = format!("{url}?time-zone=UTC");
            assert_eq!(verdict(&named, &mapping, value).await, Written, "{setup}\n{mapping}\n{value}");
        }
    }

    session.execute(&instant).await.unwrap();
    let mapping = with(statement, "+08:00", "epoch-s");
    assert_eq!(verdict(&format!("{url}?time-zone=+08:00"), &mapping, EPOCH).await, Written);
    let stored = session.texts("SELECT CONCAT(UNIX_TIMESTAMP(at)) FROM t WHERE id = 1").await;
    assert_eq!(stored, [[Some("1796040000".to_owned())]]);
}

#[tokio::test]
async fn the_system_zone_takes_everything_but_instants_on_mysql() {
    const INSTANT: &str = r#"{"id":1,"n":1,"at":"2026-11-30T12:00:00Z"}"#;
    const EPOCH: &str = r#"{"id":1,"n":1,"at":1796040000}"#;
    const DECLARED: &str = r#"{"payload":{"id":1,"n":1,"at":1796040000000},"schema":{"type":"struct","fields":[
        {"field":"id","type":"int32"},{"field":"n","type":"int32"},
        {"field":"at","type":"int64","name":"org.apache.kafka.connect.data.Timestamp"}]}}"#;
    let url = Servers::shared().await.mysql().await.database("system").await.root_url();
    migrate(&url).await;
    let mut session = Session::open(&url).await.unwrap();

    let (instant, local) =
        (table("timestamp NULL DEFAULT CURRENT_TIMESTAMP"), table("datetime DEFAULT NOW()"));
    let statement = |form: &str| format!("sql = 'INSERT INTO t VALUES (:id, :n, NULL, :at)'\n{form}");

    for (setup, mapping, value, expected) in [
        (&local, String::new(), PLAIN, Written),
        (&local, String::new(), INSTANT, Written),
        (&local, String::new(), DECLARED, Written),
        (&instant, String::new(), PLAIN, Written),
        (&instant, String::new(), r#"{"id":1,"n":1,"at":null}"#, Written),
        (&instant, "exclude = ['at']".to_owned(), INSTANT, Written),
        (&instant, "columns.at.sql = 'NOW()'".to_owned(), PLAIN, Written),
        (&instant, String::new(), INSTANT, Bad),
        (&instant, String::new(), DECLARED, Bad),
        (&instant, "zone = 'Europe/Berlin'".to_owned(), WITH_TIME, Bad),
        (&instant, "by_name = true\ncolumns.at = 'timestamp'".to_owned(), PLAIN, Refused),
        (&instant, "mode = 'upsert'\ndelete = 'soft:at'".to_owned(), PLAIN, Refused),
        (&local, statement("columns.at.as = 'time'"), WITH_TIME, Written),
        (&local, statement("columns.at.as = 'time'"), INSTANT, Bad),
        (&local, statement(""), DECLARED, Bad),
        (&local, statement("columns.at.as = 'epoch-s'"), EPOCH, Refused),
    ] {
        session.execute(setup).await.unwrap();
        let found = verdict(&format!("{url}?time-zone=SYSTEM"), &mapping, value).await;
        assert_eq!(found, expected, "{setup}\n{mapping}\n{value}");
    }
}
