//! The arguments of the commands that move stored offsets: `skip` and `reset`.

use std::path::PathBuf;

use clap::Args;

use super::{explanation, filled};

const MOVING: &str = "Moving to a copy of the topic";
const REWRITING: &str = "Writing records again";

#[derive(Debug, Args)]
pub(crate) struct SkipLocationArgs {
    /// The stopped partition, as TOPIC/PARTITION, or the name of a relay. If there are several sinks, put the
    /// sink's name first
    #[arg(required = true, num_args = 1..=2, value_name = "PLACE")]
    pub(crate) place: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct SkipArgs {
    #[command(flatten)]
    pub(crate) at: SkipLocationArgs,

    /// The offset of the record to skip, or the position of the relay's event. If the partition or the relay
    /// is stopped somewhere else, nothing is changed
    #[arg(long, value_name = "OFFSET", allow_negative_numbers = true)]
    pub(crate) expect: i64,

    /// Check the command and show what it would skip, but change nothing
    #[arg(long)]
    pub(crate) dry_run: bool,

    /// An explanation, which is recorded in the table oncesink_events. Required, except with --dry-run
    #[arg(long, value_name = "TEXT", value_parser = explanation, required_unless_present = "dry_run")]
    pub(crate) reason: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct ResetArgs {
    /// The partitions to reset, as TOPIC/PARTITION or TOPIC. If there are several sinks, put the sink's name
    /// first. With `--to copy`, the name of a sink alone selects all its topics
    #[arg(required = true, value_name = "PLACE")]
    pub(crate) places: Vec<String>,

    /// The new position: `earliest`, `latest`, an offset, or a time such as 2026-11-01T00:00:00Z. After
    /// renaming a sink or its table, use the value `stored` to keep the current offsets. The value `copy`
    /// continues in a mirrored copy of the topic. The default is the sink's `start` option
    #[arg(long, value_name = "POSITION", value_parser = parse_position)]
    pub(crate) to: Option<ResetPosition>,

    /// With `--to copy`, a configuration whose Kafka section describes the old cluster. The exact position is
    /// found by comparing records. Without it, the sink continues from the time of its last record
    #[arg(long, value_name = "OLD_CONFIG", help_heading = MOVING)]
    pub(crate) from: Option<PathBuf>,

    /// With `--to copy`, the name of the original topic, if the names differ by more than a prefix
    #[arg(long, value_name = "TOPIC", value_parser = filled, help_heading = MOVING)]
    pub(crate) old_topic: Option<String>,

    /// With `--to copy`, confirm that every record has the same offset in the copy as in the original
    #[arg(long, conflicts_with = "from", help_heading = MOVING)]
    pub(crate) same_offsets: bool,

    /// Move to a copy or a recreated topic even if its offsets collide with those of pending dead letters, or
    /// of rows whose key or version is an offset. This can lose them
    #[arg(long, help_heading = MOVING)]
    pub(crate) reuse_offsets: bool,

    /// Reset only if this is the current stored offset. This requires a single partition
    #[arg(long, value_name = "OFFSET")]
    pub(crate) expect: Option<i64>,

    /// Allow records that are already in the table to be written again. In insert mode, this creates
    /// duplicates unless you delete their rows first
    #[arg(long, help_heading = REWRITING)]
    pub(crate) write_again: bool,

    /// Delete the rows of the records that will be read again, in the same transaction. The tables must be in
    /// insert mode and store each record's partition and offset
    #[arg(long, requires = "to", help_heading = REWRITING)]
    pub(crate) delete_rows: bool,

    /// Delete the rows without asking for a confirmation. The command asks only on a terminal
    #[arg(long, requires = "delete_rows", help_heading = REWRITING)]
    pub(crate) yes: bool,

    /// Show what would happen, and change nothing
    #[arg(long)]
    pub(crate) dry_run: bool,

    /// An explanation, which is recorded in the table oncesink_events. Required, except with --dry-run
    #[arg(long, value_name = "TEXT", value_parser = explanation, required_unless_present = "dry_run")]
    pub(crate) reason: Option<String>,
}

/// The position to which `reset --to` moves the offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ResetPosition {
    /// Each partition keeps its stored offset.
    Stored,
    /// Each partition continues after the same record in a copy of its topic.
    Copy,
    Offset(i64),
    Policy(oncesink::position::StartPolicy),
}

pub(super) fn parse_position(text: &str) -> Result<ResetPosition, String> {
    if text == "stored" {
        return Ok(ResetPosition::Stored);
    }
    if text == "copy" {
        return Ok(ResetPosition::Copy);
    }
    if let Ok(offset) = text.parse::<i64>()
        && offset >= 0
    {
        return Ok(ResetPosition::Offset(offset));
    }
    oncesink::internal::config::parse_policy(text).map(ResetPosition::Policy).ok_or_else(|| {
        "expected earliest, latest, stored, copy, an offset, or a time such as 2026-11-01T00:00:00Z"
            .to_owned()
    })
}
