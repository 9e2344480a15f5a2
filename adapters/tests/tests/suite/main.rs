//! Tests every adapter on real servers. scripts/adapters runs them.

mod accidents;
mod adapter;
mod binary_log;
mod commands;
mod deadlocks;
mod errors;
mod examples;
mod faults;
mod fixture;
mod guard;
mod kit;
mod own_driver;
mod pool;
