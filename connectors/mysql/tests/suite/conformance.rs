//! Runs the conformance kit on the bundled sink.

use oncesink::mysql::{Mysql, Tx};
use oncesink::plan::ConfiguredTableMappings;
use oncesink::testing::{Kit, TestRecord};
use oncesink::{Batch, Encoded, Sink, SinkError, Written, async_trait};
use oncesink_mysql::Tables;
use oncesink_test_support::Servers;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn inserts_pass_the_conformance_kit_on_mysql() {
    let kit = Kit::mysql()
        .url(Servers::shared().await.mysql().await.url())
        .schema(
            "CREATE TABLE orders (id bigint NOT NULL, amount decimal(12,2), name varchar(40), place bigint)",
        )
        .config("[table]\ntable = \"orders\"\ncolumns.place = \"offset\"\n")
        .records(|n| format!(r#"{{"id":{n},"amount":{n}.25,"name":"order {n}"}}"#))
        .rows("SELECT id, amount, name FROM orders")
        .extremes([
            (
                r#"{"id":9223372036854775807,"amount":-9999999999.99,"name":""}"#,
                Some(r#"9223372036854775807, -9999999999.99, """#),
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
async fn upserts_pass_the_conformance_kit_on_mysql() {
    let keyed = |n: u64, name: &str| TestRecord::value(format!(r#"{{"name":"{name}"}}"#)).key(n.to_string());
    let kit = Kit::mysql()
        .url(Servers::shared().await.mysql().await.url())
        .schema("CREATE TABLE orders (id bigint PRIMARY KEY, name varchar(40))")
        .config("[table]\ntable = \"orders\"\nmode = \"upsert\"\nkey = [\"id\"]\ndelete = \"tombstone\"\n")
        .records(move |n| keyed(n, &format!("order {n}")))
        .again(move |n| keyed(n, &format!("order {n}, changed")))
        .rows("SELECT id, name FROM orders");

    let report = kit.run::<_, Tables>().await;
    println!("{report}");
    report.assert_all_passed();
}

/// The bundled sink, presented as a custom sink with unknown statements. It therefore gets transactions in
/// which the server rejects a COMMIT from the sink.
struct Foreign(Tables);

#[async_trait]
impl Sink<Mysql> for Foreign {
    const KIND: &'static str = "foreign";
    type Config = ConfiguredTableMappings;

    async fn open(
        config: ConfiguredTableMappings,
        topics: &[String],
        tx: &mut Tx,
    ) -> Result<Self, SinkError> {
        Tables::open(&config, topics, tx).await.map(Self)
    }

    fn target(&self, topic: &str) -> String {
        self.0.table(topic)
    }

    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        self.0.encode(batch)
    }

    async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
        self.0.write(tx, batch).await
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn custom_statements_pass_the_conformance_kit_on_mysql() {
    let kit = Kit::mysql()
        .url(Servers::shared().await.mysql().await.url())
        .schema("CREATE TABLE orders (id bigint PRIMARY KEY, name varchar(40))")
        .config("[table]\ntable = \"orders\"\n")
        .records(|n| format!(r#"{{"id":{n},"name":"order {n}"}}"#))
        .rows("SELECT id, name FROM orders");

    let report = kit.run::<_, Foreign>().await;
    println!("{report}");
    report.assert_all_passed();
}
