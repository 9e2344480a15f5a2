//! Tests the consumer thread, the assumptions about Kafka and librdkafka, the stores, the conformance kit and
//! the encoding of JSON. The tests are one binary, so that they can share real servers.
//!
//! Each test has its own topic, group and schema, and waits only by polling for a state with a deadline.

// Test helpers may panic, just as tests do.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]
// The shared store tests are compiled once for each database.
#![allow(clippy::duplicate_mod)]

mod broker_facts;
mod consumer_thread;
mod encoding;
mod member;
mod mock;
mod sabotage;
mod store;
