//! Runs the conformance kit on the bundled sink.

use oncesink::testing::{Kit, TestRecord};
use oncesink_sqlite::Tables;

#[tokio::test(flavor = "multi_thread")]
async fn inserts_pass_the_conformance_kit_on_sqlite() {
    let kit = Kit::sqlite()
        .schema("CREATE TABLE orders (id BIGINT NOT NULL, amount NUMERIC, name VARCHAR(40), place TEXT)")
        .config("[table]\ntable = \"orders\"\ncolumns.place = \"offset\"\n")
        .records(|n| format!(r#"{{"id":{n},"amount":{n}.25,"name":"order {n}"}}"#))
        .rows("SELECT id, amount, name FROM orders")
        // With four columns, this exceeds the 32,766 parameters that SQLite allows in a statement.
        .large(10_000)
        .extremes([
            (r#"{"id":9223372036854775807,"name":""}"#, Some("9223372036854775807, NULL, \"\"")),
            (r#"{"id":-9223372036854775808}"#, Some("-9223372036854775808, NULL, NULL")),
            (r#"{"id":9223372036854775808}"#, None),
            (r#"{"id":1,"name":"12345678901234567890123456789012345678901"}"#, None),
        ]);

    let report = kit.run::<_, Tables>().await;
    println!("{report}");
    report.assert_all_passed();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn upserts_pass_the_conformance_kit_on_sqlite() {
    let keyed = |n: u64, name: &str| TestRecord::value(format!(r#"{{"name":"{name}"}}"#)).key(n.to_string());
    let kit = Kit::sqlite()
        .schema("CREATE TABLE orders (id BIGINT PRIMARY KEY, name VARCHAR(40))")
        .config("[table]\ntable = \"orders\"\nmode = \"upsert\"\nkey = [\"id\"]\ndelete = \"tombstone\"\n")
        .records(move |n| keyed(n, &format!("order {n}")))
        .again(move |n| keyed(n, &format!("order {n}, changed")))
        .rows("SELECT id, name FROM orders");

    let report = kit.run::<_, Tables>().await;
    println!("{report}");
    report.assert_all_passed();
}
