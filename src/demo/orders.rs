//! Generates the orders of the demo's topic. Each has a unique id, so that a lost or duplicated order can be
//! detected.

use oncesink::kafka::MockCluster;

use super::workload::{DemoWorkload, ORDERS};
use crate::exit::CliError;

pub(super) const PARTITIONS: i32 = 6;

/// The day of November 2026 on which the first order is placed.
const FIRST_DAY: i64 = 1;
const SECONDS_A_DAY: i64 = 86_400;

/// Returns the id of the order with this number. Numbers start at 0.
pub(super) fn id(number: i64) -> String {
    format!("order-{number:06}")
}

/// Returns the number in the id of an order or of a record from a file, or `None` if the id has no number.
pub(super) fn number(id: &str) -> Option<i64> {
    id.strip_prefix("order-").unwrap_or(id).parse().ok()
}

/// Returns the order with this number as JSON.
pub(super) fn order(number: i64) -> String {
    let cents = number * 7_919 % 99_900 + 100;
    let second = number * 13;
    let (day, second) = (FIRST_DAY + second / SECONDS_A_DAY % 30, second % SECONDS_A_DAY);
    format!(
        "{{\"order_id\":\"{}\",\"customer\":\"customer-{}\",\"amount\":{}.{:02},\"placed_at\":\"2026-11-{day:02}T{:02}:{:02}:{:02}Z\"}}",
        id(number),
        number * 31 % 997,
        cents / 100,
        cents % 100,
        second / 3600,
        second / 60 % 60,
        second % 60,
    )
}

/// Starts a mock cluster in this process, and produces all records to its partitions round-robin.
pub(super) fn produce(load: &DemoWorkload) -> Result<MockCluster, CliError> {
    let failed = |error| CliError::preflight(format!("embedded Kafka broker: {error}"));
    let cluster = MockCluster::start().map_err(failed)?;
    cluster.create_topic(load.demo_table.name, PARTITIONS).map_err(failed)?;
    for ((number, value), partition) in (0..).zip(&load.values).zip((0..PARTITIONS).cycle()) {
        let key = if load.demo_table == ORDERS { id(number) } else { number.to_string() };
        cluster
            .produce(load.demo_table.name, partition, Some(key.as_bytes()), Some(value.as_bytes()))
            .map_err(failed)?;
    }
    cluster.flush().map_err(failed)?;
    Ok(cluster)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn orders_have_all_fields_and_an_id_with_their_number() {
        for this in [0, 1, 12_345, 59_999, 199_999] {
            let object: serde_json::Value = serde_json::from_str(&order(this)).unwrap();
            assert_eq!(number(object["order_id"].as_str().unwrap()), Some(this));
            let fields = ["order_id", "customer", "amount", "placed_at"];
            assert!(fields.iter().all(|field| !object[field].is_null()), "{object}");
            assert!(object["amount"].as_f64().unwrap() >= 1.0);
        }
        assert_eq!(number("invoice-000001"), None);
    }
}
