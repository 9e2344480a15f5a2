//! Runs the conformance kit on the bundled sink.

use oncesink::testing::{Kit, TestRecord};
use oncesink_postgres::Tables;
use oncesink_test_support::Servers;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn inserts_pass_the_conformance_kit_on_postgres() {
    let kit = Kit::postgres()
        .url(Servers::shared().await.postgres().url())
        .schema(
            "CREATE TABLE orders (id bigint NOT NULL, amount numeric(12,2), name varchar(40), place bigint)",
        )
        .config("[table]\ntable = \"orders\"\ncolumns.place = \"offset\"\n")
        .records(|n| format!(r#"{{"id":{n},"amount":{n}.25,"name":"order {n}"}}"#))
        .rows("SELECT id, amount, name FROM orders")
        .extremes([
            (
                r#"{"id":9223372036854775807,"amount":-9999999999.99,"name":""}"#,
                Some(r#"{"id":9223372036854775807,"amount":-9999999999.99,"name":""}"#),
            ),
            (r#"{"id":9223372036854775808}"#, None),
            (r#"{"id":1,"amount":10000000000}"#, None),
            (r#"{"id":1,"amount":0.001}"#, None),
            (r#"{"id":1,"name":"12345678901234567890123456789012345678901"}"#, None),
        ]);

    let report = kit.run::<_, Tables>().await;
    println!("{report}");
    report.assert_all_passed();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn upserts_pass_the_conformance_kit_on_postgres() {
    let keyed = |n: u64, name: &str| TestRecord::value(format!(r#"{{"name":"{name}"}}"#)).key(n.to_string());
    let kit = Kit::postgres()
        .url(Servers::shared().await.postgres().url())
        .schema("CREATE TABLE orders (id bigint PRIMARY KEY, name varchar(40))")
        .config("[table]\ntable = \"orders\"\nmode = \"upsert\"\nkey = [\"id\"]\ndelete = \"tombstone\"\n")
        .records(move |n| keyed(n, &format!("order {n}")))
        .again(move |n| keyed(n, &format!("order {n}, changed")))
        .rows("SELECT id, name FROM orders");

    let report = kit.run::<_, Tables>().await;
    println!("{report}");
    report.assert_all_passed();
}
