//! The arguments of `dead-letters`.

use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand};
use oncesink::BadRecord;
use oncesink::letters::{DISCARDED, NEW, REPLAYED};

use super::{examples, explanation};

#[derive(Debug, Subcommand)]
pub(crate) enum DeadLettersCommand {
    /// List dead letters, and count them by topic, reason code and column
    #[command(after_help = examples(&["dead-letters list orders --code unknown_field"]))]
    List {
        #[command(flatten)]
        filter: DeadLetterFilterArgs,

        /// The same as --code
        #[arg(long, value_name = "CODE", value_parser = ReasonCodeParser, hide_possible_values = true)]
        #[arg(conflicts_with = "code", hide = true)]
        reason: Option<String>,

        /// Select only dead letters with this status
        #[arg(long, default_value = NEW, value_parser = [NEW, REPLAYED, DISCARDED])]
        status: String,

        /// The maximum number of dead letters to list. The counts always include all of them
        #[arg(long, value_name = "LETTERS", default_value_t = 20)]
        limit: u32,
    },

    /// Show the key, value and headers of one dead letter
    #[command(after_help = examples(&["dead-letters show orders/3@18271"]))]
    Show {
        /// The dead letter, as TOPIC/PARTITION@OFFSET. If there are several sinks, put the sink's name first
        #[arg(required = true, num_args = 1..=2, value_name = "LETTER")]
        letter: Vec<String>,
    },

    /// Retry pending dead letters with the current configuration
    ///
    /// Each dead letter is written at most once. The sink can keep running during a replay.
    #[command(after_help = examples(&["dead-letters replay orders --column coupon"]))]
    Replay {
        #[command(flatten)]
        filter: DeadLetterFilterArgs,

        /// The same as --code
        #[arg(long, value_name = "CODE", value_parser = ReasonCodeParser, hide_possible_values = true)]
        #[arg(conflicts_with = "code", hide = true)]
        reason: Option<String>,

        /// Skip the check for newer records with the same key. The dead letter then overwrites any newer
        /// data. For a relay, skip the check for earlier dead events of the same aggregate, such as the same
        /// order
        #[arg(long)]
        force: bool,

        /// With --force, check for newer records all the same, and leave the dead letters that are known to
        /// be superseded. Those that are `log_gone` or `maybe_superseded` are written
        #[arg(long, requires = "force")]
        except_superseded: bool,

        /// After a reset, the sink reads some records a second time. A replay normally leaves out the dead
        /// letters of these records, because the sink may also write them. This flag replays them anyway,
        /// which can write duplicate rows
        #[arg(long)]
        write_again: bool,
    },

    /// Mark pending dead letters as discarded
    ///
    /// Discarded dead letters stay in their table, but are not counted or replayed.
    #[command(after_help = examples(&["dead-letters discard --code invalid_json --reason \"test data\""]))]
    Discard(DiscardArgs),

    /// Delete replayed and discarded dead letters
    ///
    /// Pending dead letters are never deleted. `verify` needs a dead letter for as long as Kafka has its record,
    /// so choose an age above the retention of the topic if you use that command.
    #[command(after_help = examples(&["dead-letters delete --older-than 30days --reason \"monthly cleanup\""]))]
    Delete(DeleteArgs),
}

#[derive(Debug, Args)]
pub(crate) struct DeleteArgs {
    #[command(flatten)]
    pub(crate) filter: DeadLetterFilterArgs,

    /// Select only dead letters that the sink last rejected at least this long ago, such as 30days or 12h
    #[arg(long, value_name = "DURATION", value_parser = oncesink::internal::config::parse_duration)]
    pub(crate) older_than: Option<Duration>,

    /// Select only dead letters with this status
    #[arg(long, value_parser = [REPLAYED, DISCARDED])]
    pub(crate) status: Option<String>,

    /// Count the dead letters without deleting them
    #[arg(long)]
    pub(crate) dry_run: bool,

    /// An explanation, which is recorded in the table oncesink_events. Required, except with --dry-run
    #[arg(long, value_name = "TEXT", value_parser = explanation_without_code, required_unless_present = "dry_run")]
    pub(crate) reason: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct DiscardArgs {
    #[command(flatten)]
    pub(crate) filter: DeadLetterFilterArgs,

    /// An explanation, which is recorded in the table oncesink_events. Required
    #[arg(long, value_name = "TEXT", value_parser = explanation, required_unless_present = "why")]
    pub(crate) reason: Option<String>,

    /// Another way to give the explanation. If you give both options, --reason works like --code
    #[arg(long, value_name = "TEXT", value_parser = explanation, hide = true)]
    pub(crate) why: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct DeadLetterFilterArgs {
    /// The dead letters to select, as TOPIC, TOPIC/PARTITION or TOPIC/PARTITION@OFFSET. The default is all
    /// topics of the sink. If there are several sinks, put the sink's name first
    #[arg(value_name = "PLACE")]
    pub(crate) places: Vec<String>,

    /// Select only dead letters with this reason code, such as invalid_json
    #[arg(long, value_name = "CODE", value_parser = ReasonCodeParser, hide_possible_values = true)]
    pub(crate) code: Option<String>,

    /// Select only dead letters that were rejected because of this column
    #[arg(long, value_name = "NAME")]
    pub(crate) column: Option<String>,
}

/// Accepts the built-in reason codes, and those of handlers.
#[derive(Clone)]
struct ReasonCodeParser;

impl TypedValueParser for ReasonCodeParser {
    type Value = String;

    fn parse_ref(
        &self,
        command: &clap::Command,
        argument: Option<&clap::Arg>,
        value: &std::ffi::OsStr,
    ) -> Result<String, clap::Error> {
        match value.to_str().filter(|text| BadRecord::is_code(text)) {
            Some(code) => Ok(code.to_owned()),
            None => PossibleValuesParser::new(BadRecord::codes()).parse_ref(command, argument, value),
        }
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(BadRecord::codes().map(PossibleValue::new)))
    }
}

/// Refuses a reason code, which was probably meant as a filter. Ignoring it would delete too much.
fn explanation_without_code(text: &str) -> Result<String, String> {
    if BadRecord::is_code(text) {
        return Err(format!(
            "this is a reason code and not an explanation; to select by it, use --code {text}"
        ));
    }
    explanation(text)
}
