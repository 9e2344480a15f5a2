//! Runs the conformance kit on the examples that use bundled stores.

#[path = "../../custom_sinks/hook/bookings.rs"]
mod bookings;
#[path = "../../../examples/custom_connector.rs"]
#[allow(dead_code, reason = "its main runs as a program")]
mod custom_connector;
#[path = "../../custom_sinks/hook/kit.rs"]
mod kit;
#[path = "../../custom_sinks/hook/mysql.rs"]
mod mysql;
#[path = "../../custom_sinks/hook/postgres.rs"]
mod postgres;

use oncesink::testing::Kit;
use oncesink_test_support::Servers;

fn movement(n: u64) -> String {
    format!("{{\"account\":{},\"cents\":{n}}}", n % 7)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn custom_connector_passes_the_conformance_kit_on_sqlite() {
    let kit = Kit::sqlite()
        .schema("CREATE TABLE movements (account, cents); CREATE TABLE balances (account PRIMARY KEY, cents)")
        .config("largest_cents = 1000000")
        .records(movement)
        .rows("SELECT 'movement', account, cents FROM movements UNION ALL SELECT 'balance', account, cents FROM balances");
    kit.run::<_, custom_connector::Ledger>().await.assert_all_passed();
}

const TABLES: &str = "
    CREATE TABLE bookings (account bigint, cents bigint);
    CREATE TABLE booking_events (bookings bigint, cents bigint);
    CREATE TABLE totals (bookings bigint, cents bigint);
    INSERT INTO totals VALUES (0, 0);";
/// The events depend on the batch boundaries, which vary between runs, so only their sums are compared.
const ROWS: &str = "
    SELECT 'booking', account, cents FROM bookings
    UNION ALL SELECT 'total', bookings, cents FROM totals WHERE bookings > 0
    UNION ALL SELECT 'events', sum(bookings), sum(cents) FROM booking_events HAVING count(*) > 0";
const HOOK: &str = "hook = \"CALL booked({bookings}, {cents})\"";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn transaction_hook_passes_the_conformance_kit_on_postgres() {
    let booked = "CREATE PROCEDURE booked(n bigint, c bigint) LANGUAGE sql AS
        'UPDATE totals SET bookings = bookings + n, cents = cents + c'";
    let kit = Kit::postgres()
        .url(Servers::shared().await.postgres().url())
        .schema(&format!("{TABLES}{booked}"))
        .config(HOOK)
        .records(movement)
        .rows(ROWS);
    kit.run::<_, postgres::Bookings>().await.assert_all_passed();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn transaction_hook_passes_the_conformance_kit_on_mysql() {
    // This account will have only the privileges that the manual lists.
    let database = Servers::shared().await.mysql().await.database("kit_grant").await;
    let (url, account) = database.unprivileged_account().await;
    let url = url.replace(database.name(), "");
    let report = kit::kit().url(&url).run::<_, mysql::Bookings>().await.to_string();
    let grant = "GRANT ALL ON `oncesink\\_kit\\_%`.*";
    assert_eq!((report.matches(grant).count(), report.matches("1044").count()), (1, 1), "{report}");

    assert!(include_str!("../../../docs/guides/sink-trait.md").contains(&format!("{grant} TO app")));
    database.execute_as_root(&format!("{grant} TO {account}")).await;
    kit::kit().url(&url).run::<_, mysql::Bookings>().await.assert_all_passed();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn unreachable_server_is_reported_once_with_its_variable() {
    // No server listens on port 1.
    let mysql = kit::kit().url("mysql://app@127.0.0.1:1").run::<_, mysql::Bookings>().await;
    let postgres = Kit::postgres().url("postgres://app@127.0.0.1:1/shop").config(HOOK);
    let postgres = postgres.run::<_, postgres::Bookings>().await;

    for (report, variable) in [(mysql, "ONCESINK_TEST_MYSQL"), (postgres, "ONCESINK_TEST_POSTGRES")] {
        let text = report.to_string();
        let expected = format!("cannot connect to 127.0.0.1:1, the server given by {variable} or .url(..): ");
        assert_eq!(text.matches(&expected).count(), 1, "{text}");
        assert!(text.starts_with("the kit could not start") && !report.all_passed(), "{text}");
    }
}
