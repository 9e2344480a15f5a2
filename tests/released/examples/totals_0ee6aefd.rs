//! Reads orders and writes the total of each to another topic exactly once, with the customer as the key.
//!
//! ```toml
//! [sinks.totals]
//! topics = ["orders"]       # {"customer":"ada","cents":[250,1200]}
//! target = { kind = "totals", topic = "totals" }
//! ```

use oncesink::kafka::{Kafka, OutgoingRecord, Tx};
use oncesink::{Batch, Sink, SinkError, Written, async_trait};
use serde::Deserialize;

#[derive(Deserialize)]
struct Order {
    customer: String,
    cents: Vec<i64>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Totals {
    topic: String,
}

#[async_trait]
impl Sink<Kafka> for Totals {
    const KIND: &'static str = "totals";
    type Config = Self;

    async fn open(config: Self, _: &[String], tx: &mut Tx) -> Result<Self, SinkError> {
        tx.output(&config.topic).await?;
        Ok(config)
    }

    fn target(&self, _: &str) -> String {
        self.topic.clone()
    }

    async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
        for record in batch.records() {
            let order: Order = record.json()?;
            let total = order.cents.into_iter().try_fold(0, i64::checked_add);
            let total = total.ok_or_else(|| record.reject("its total is too large"))?.to_string();
            let (key, value) = (Some(order.customer.as_bytes()), Some(total.as_bytes()));
            tx.send(OutgoingRecord { topic: &self.topic, key, value, ..OutgoingRecord::default() }).await?;
        }
        Ok(Written::records(batch.len()))
    }
}

fn main() -> std::process::ExitCode {
    oncesink_cli::Command::bundled().with::<Kafka, Totals>().main()
}
