//! Tests of the support crate. They are one binary, so that the shared servers start only once.

mod disk;
mod kafka;
mod mysql;
mod mysql_proxy;
mod network;
mod postgres;
mod process;
mod production;
mod proxy;
