//! Tests the events that the consumer thread sends, its responses to commands, and what it does on its own.

mod group;
mod lost;
mod records;
mod slow_writer;
mod starts;
mod stop;
