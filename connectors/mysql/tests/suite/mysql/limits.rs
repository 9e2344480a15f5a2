//! Statements are split to fit the server's limits on packet size and number of parameters.

use oncesink::sqlx::{Executor, Row};
use oncesink::{Class, Reason};

use crate::fixture::{Fixture, batch, failure};

/// Returns a row whose payload has this many letters.
fn row(id: usize, letters: usize) -> String {
    format!(r#"{{"id":{id},"payload":"{}"}}"#, "x".repeat(letters))
}

#[tokio::test]
#[ignore = "slow"]
async fn statements_are_split_at_the_packet_limit_on_mysql() {
    const KIB: usize = 1024;
    for (mode, keys) in [("insert", ""), ("upsert", r#","key":["id"],"key_from":"value","delete":"none""#)] {
        let fixture = Fixture::new(
            "packets",
            "CREATE TABLE t (id int PRIMARY KEY, payload longtext);
             CREATE TABLE statements (n int);
             CREATE TRIGGER g AFTER INSERT ON t FOR EACH ROW INSERT INTO statements VALUES (NEW.id)",
        )
        .await;
        let sink = fixture.open(&format!(r#"{{"table":{{"mode":"{mode}"{keys}}}}}"#), &["t"]).await.unwrap();
        let limit: u64 = fixture.database.value("SELECT @@max_allowed_packet").await;
        // These rows fill three packets. A hundred of them already exceed one packet.
        let (rows, letters) = (270, limit as usize / 90);
        let values: Vec<_> = (0..rows).map(|id| row(id, letters)).collect();
        fixture.write(&sink, &mut batch(&values)).await.unwrap();
        let sums = fixture.rows("SELECT concat(count(*), ' ', min(length(payload))) FROM t").await;
        assert_eq!(sums, [format!("{rows} {letters}")], "{mode}");

        let found =
            failure(fixture.write(&sink, &mut batch(&[row(rows, limit as usize)])).await.unwrap_err());
        assert_eq!((found.class, found.session_alive), (Class::BadRecord, false), "{found}");
        let data = found.data.as_deref().unwrap();
        assert_eq!(data.reason, Reason::TooLong);
        assert!(found.message.contains("max_allowed_packet"), "{found}");
        assert_eq!(found.sql_state, None, "the row must be refused before it is sent");
        // A slightly smaller row is accepted, so the sink's limit is close to the server's.
        let most = row(rows, limit as usize - 2 * KIB);
        fixture.write(&sink, &mut batch(&[most])).await.unwrap();
        assert_eq!(fixture.database.count("t").await, rows as i64 + 1, "{mode}");
    }
}

#[tokio::test]
async fn statements_are_split_at_the_placeholder_limit_on_mysql() {
    const ROWS: usize = 1100;
    const COLUMNS: usize = 300;
    let columns: Vec<_> = (1..COLUMNS).map(|nth| format!("c{nth} int")).collect();
    let table = format!("CREATE TABLE t (id int PRIMARY KEY, {})", columns.join(", "));
    for (mode, keys) in [("insert", ""), ("upsert", r#","key":["id"],"key_from":"value","delete":"none""#)] {
        let fixture = Fixture::new("places", &table).await;
        let sink = fixture.open(&format!(r#"{{"table":{{"mode":"{mode}"{keys}}}}}"#), &["t"]).await.unwrap();
        let of = |id: usize| {
            let fields: Vec<_> = (1..COLUMNS).map(|nth| format!("\"c{nth}\":{}", id + nth)).collect();
            format!("{{\"id\":{id},{}}}", fields.join(","))
        };
        let values: Vec<_> = (0..ROWS).map(of).collect();
        fixture.write(&sink, &mut batch(&values)).await.unwrap();
        let sums = fixture.rows("SELECT concat(count(*), ' ', sum(c299 - id)) FROM t").await;
        assert_eq!(sums, [format!("{ROWS} {}", 299 * ROWS)], "{mode}");
    }
}

#[tokio::test]
async fn only_the_statement_for_a_full_chunk_is_prepared_on_mysql() {
    let fixture = Fixture::new("shapes", "CREATE TABLE t (id int PRIMARY KEY, n int)").await;
    let config = r#"{"table":{"mode":"upsert","key":["id"],"key_from":"value","delete":"none"}}"#;
    let sink = fixture.open(config, &["t"]).await.unwrap();

    let mut tx = fixture.begin().await;
    for round in 0..2 {
        for rows in [1, 9, 10, 99, 100, 499, 500, 501, 1234] {
            let values: Vec<_> = (0..rows).map(|id| format!(r#"{{"id":{id},"n":{round}}}"#)).collect();
            sink.write(&mut tx, &batch(&values)).await.unwrap();
        }
    }

    let row = tx.sql().fetch_one("SHOW SESSION STATUS LIKE 'Com_stmt_prepare'").await.unwrap();
    let prepared: String = row.try_get_unchecked(1).unwrap();
    assert_eq!(prepared, "1", "only the statement for 1,000 rows is prepared");
}
