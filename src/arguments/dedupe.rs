//! The arguments of `dedupe`.

use clap::{Args, Subcommand};

use super::{examples, explanation};

#[derive(Debug, Subcommand)]
pub(crate) enum DedupeCommand {
    /// Confirm that the same event IDs are now in another header or field, and keep the stored IDs
    #[command(after_help = examples(&["dedupe keep-ids payments --reason \"moved to a header\""]))]
    KeepIds(DedupeArgs),

    /// Delete the stored event IDs of a sink
    ///
    /// The sink then no longer recognizes the events that it has already written. If such an event arrives
    /// again, the sink writes it once more.
    #[command(after_help = examples(&["dedupe forget-ids payments --reason \"new producer\""]))]
    ForgetIds(DedupeArgs),
}

#[derive(Debug, Args)]
pub(crate) struct DedupeArgs {
    /// The name of the sink. You can omit it if there is only one
    #[arg(value_name = "SINK")]
    pub(crate) sink: Option<String>,

    /// An explanation, which is recorded in the table oncesink_events
    #[arg(long, value_name = "TEXT", value_parser = explanation)]
    pub(crate) reason: String,
}
