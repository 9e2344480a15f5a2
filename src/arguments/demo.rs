//! The arguments of `demo`, and of the hidden commands with which it starts its child processes.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::examples;

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct DemoArgs {
    #[command(subcommand)]
    pub(crate) command: Option<DemoCommand>,

    /// Use the JSON objects in this file, one per line, instead of generated orders
    #[arg(long, value_name = "FILE")]
    pub(crate) records: Option<PathBuf>,

    /// The number of records in the topic. If the file has fewer records, they are repeated
    #[arg(long, value_name = "N", default_value_t = 60_000, value_parser = clap::value_parser!(i64).range(600..=200_000))]
    pub(crate) orders: i64,

    /// How many times each program is killed, from 5 to 50
    #[arg(long, value_name = "N", default_value_t = 9, value_parser = clap::value_parser!(u32).range(5..=50))]
    pub(crate) kills: u32,
}

#[derive(Debug, Subcommand)]
pub(crate) enum DemoCommand {
    /// Run a read-only SQL query on demo.db, the database that the demo wrote
    #[command(after_help = examples(&["demo query \"SELECT * FROM kafka_offsets\""]))]
    Query {
        /// One SQL statement
        sql: String,
    },
    /// Run another command, which is killed when the demo exits
    #[command(hide = true)]
    Child(ChildProcessArgs),
    /// Run the ordinary consumer, which writes rows and then commits offsets to Kafka
    #[command(hide = true)]
    Naive(NaiveConsumerArgs),
}

#[derive(Debug, Args)]
pub(crate) struct ChildProcessArgs {
    /// The process id of the demo
    #[arg(long)]
    pub(crate) parent: i32,

    #[arg(last = true, required = true)]
    pub(crate) command: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct NaiveConsumerArgs {
    #[arg(long)]
    pub(crate) brokers: String,

    /// The number of records in each transaction
    #[arg(long)]
    pub(crate) batch: usize,

    /// Store each record unchanged instead of parsing it as an order
    #[arg(long)]
    pub(crate) whole: bool,
}
