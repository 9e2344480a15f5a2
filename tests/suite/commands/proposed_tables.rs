//! `init`, `preview --ddl` and `create` propose the same table, and the flags of `init` shape it.

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::Record;
use serde_json::{Value, json};

use crate::harness::{Folder, TestDatabase, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    a_schema_gives_the_same_table_everywhere,
    #[slow_on(mysql, sqlite)]
    snake_case_and_offsets_are_offered,
);

/// Returns the `CREATE TABLE` statements in a text, sorted, and without comments and line breaks.
pub(crate) fn statements(sql: &str) -> Vec<String> {
    let lines = sql.lines().map(|line| line.split("-- ").next().unwrap_or_default().trim());
    let text: String = lines.collect();
    let mut all: Vec<String> = text.split(';').filter(|one| !one.is_empty()).map(str::to_owned).collect();
    all.sort();
    all
}

/// Produces the values to a new topic, and returns the topic and the `init` command for it.
async fn topic_with(home: &impl TestDatabase, values: &[Value]) -> (String, String) {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("same", 1).await;
    kafka.produce(&topic, values.iter().map(|value| Record::to(0).value(value.to_string()))).await;
    let init = format!("oncesink init {topic} --brokers {} --target '{}'", kafka.bootstrap(), home.url());
    (topic, init)
}

async fn a_schema_gives_the_same_table_everywhere<H: TestDatabase>() {
    let decimal = json!({ "scale": "2", "connect.decimal.precision": "12" });
    let fields = json!([
        { "field": "id", "type": "string", "name": "io.debezium.data.Uuid" },
        { "field": "amount", "type": "bytes", "name": "org.apache.kafka.connect.data.Decimal", "parameters": decimal },
        { "field": "tags", "type": "array", "items": { "type": "string" } },
        { "field": "absent", "type": "int32" },
        { "field": "buyer", "type": "struct", "fields": [{ "field": "age", "type": "int16" }] },
        { "field": "weight", "type": "float" },
    ]);
    let payload = json!({
        "id": "9f1c7c5e-0000-4000-8000-000000000001", "amount": "BNI=", "tags": ["a"], "buyer": { "age": 40 },
        "weight": 0.5,
    });
    let home = H::make("same").await;
    let folder = Folder::with_password_of(home.url());
    let value = json!({ "schema": { "type": "struct", "fields": fields }, "payload": payload });
    let (topic, init) = topic_with(&home, &[value]).await;
    folder.assert_output(&format!("{init} --offsets"), 0, "wrote").await;
    let proposed = statements(&folder.read("oncesink.sql"));
    if H::KIND == "postgres" {
        let columns = r#""id" uuid,"amount" numeric(12,2),"tags" text[],"absent" integer,"buyer_age" smallint,"weight" real,"#;
        assert!(proposed[0].contains(columns), "{proposed:?}");
    }
    assert_eq!(statements(&folder.assert_output("oncesink preview --ddl", 0, "").await), proposed);

    folder.write("oncesink.toml", folder.read("oncesink.toml") + "create = true\n");
    folder.assert_output("oncesink migrate", 0, "").await;
    let printed = statements(&folder.assert_output("oncesink migrate --print", 0, "").await);
    // The sink qualifies the table with its schema.
    let columns = proposed[0].split_once('(').expect("columns").1;
    assert!(printed.iter().any(|one| one.ends_with(columns)), "{columns} is not in {printed:?}");
    folder.assert_output("oncesink run --until-end", 0, "").await;
    assert_eq!(
        home.texts(&format!("SELECT concat(amount, ' ', buyer_age) FROM {topic}")).await,
        ["12.34 40"]
    );
}

async fn snake_case_and_offsets_are_offered<H: TestDatabase>() {
    let value = json!({
        "orderId": 1, "createdAt": 1_798_313_881_936_i64, "customer": { "firstName": "Oda" }, "aB": 2, "a_b": 3,
    });
    let home = H::make("same").await;
    let (topic, init) = topic_with(&home, &[value]).await;
    let output = Folder::new().assert_output(&init, 0, "--snake-case").await;
    assert!(output.contains("as = \"epoch-ms\""), "{output}");

    let (folder, init) = (Folder::with_password_of(home.url()), format!("{init} --snake-case --offsets"));
    let output = folder.assert_output(&init, 0, "wrote").await;
    // The MySQL server of the tests does not use UTC.
    assert!(
        output.lines().all(|line| !line.contains("hint") || line.contains("session_time_zone")),
        "{output}"
    );
    assert_eq!(
        statements(&folder.assert_output("oncesink preview --ddl", 0, "").await),
        statements(&folder.read("oncesink.sql"))
    );

    // With --create, the same command runs the reviewed file, and another command is refused.
    folder.write("oncesink.sql", folder.read("oncesink.sql") + "CREATE TABLE reviewed (n integer);\n");
    folder
        .assert_output(&format!("{} --create", init.replace("--offsets", "--no-offsets")), 1, "differs from")
        .await;
    folder.assert_output(&format!("{init} --create"), 0, "ran oncesink.sql").await;
    assert_eq!(home.count("reviewed").await, 0);
    folder.assert_output("oncesink run --until-end", 0, "").await;
    let row = "concat(order_id, customer_first_name, a_b + a_b_2, kafka_partition, kafka_offset)";
    assert_eq!(home.texts(&format!("SELECT {row} FROM {topic}")).await, ["1Oda500"]);
}
