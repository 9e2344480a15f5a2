//! Runs the commands against real servers, and checks their output, effects and exit codes.

mod adopt;
mod advertised_listeners;
mod advice;
mod configuration;
mod demo;
mod demo_records;
mod environment;
mod event_log;
mod fixture;
mod init;
mod init_payloads;
mod installing;
mod kafka_properties;
mod next_records;
mod obstacles;
mod operator;
mod preview;
mod printed_grants;
pub(crate) mod proposed_tables;
mod rebuild;
mod sections;
mod start;
mod startup;
mod terminal;
mod test;
mod verbs;
mod verify;
