//! Tests the consumer thread, the assumptions about Kafka and librdkafka, the stores, the conformance kit and
//! the encoding of JSON. The tests are one binary, so that they can share real servers.
//!
//! Each test has its own topic, group and schema, and waits only by polling for a state with a deadline.

// Helpers of tests fail as tests do.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]
// What is promised of all stores is one text that runs on each.
#![allow(clippy::duplicate_mod)]

mod broker_facts;
mod consumer_thread;
mod encoding;
mod member;
mod mock;
mod sabotage;
mod store;
