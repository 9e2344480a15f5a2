//! Tests each behaviour of Kafka and librdkafka that the framework relies on. If a new version behaves
//! differently, the failing test names the assumption.

mod brokers;
mod identity;
mod native;
mod queues;
mod reassign;
mod rebalance;
mod transactions;
