//! A consumer with handlers for three topics. Create the tables in `tables.sql`, and set the variables
//! `KAFKA` and `DATABASE_URL`. For Avro and Protobuf, also set `SCHEMA_REGISTRY`.

mod decoding;
mod orders;

use oncesink::handler::{Consumer, ConsumerError};

#[tokio::main]
async fn main() -> Result<(), ConsumerError> {
    let mut consumer = Consumer::postgres("shop", "${env:KAFKA}", "${env:DATABASE_URL}")
        .on("orders", orders::place)
        .on("payments", decoding::insert_payment)
        .on("articles", decoding::copy_article);
    if let Ok(url) = std::env::var("SCHEMA_REGISTRY") {
        consumer = consumer.schema_registry("url", url);
    }
    consumer.dead_letters().migrate().run().await
}
