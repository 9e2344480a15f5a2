//! `completions`: prints a shell completion script.

use clap::builder::PossibleValuesParser;
use clap::{Arg, Command, CommandFactory, ValueHint};
use clap_complete::Shell;
use serde_json::json;

use crate::arguments::CliArguments;
use crate::exit::{CliError, Exit};
use crate::output::ResultPrinter;

pub(crate) fn run(shell: Shell, output: ResultPrinter) -> Result<Exit, CliError> {
    // Generate the script in memory, because the generator panics if it writes to a closed pipe.
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut with_hints(CliArguments::command()), "oncesink", &mut script);
    let script = String::from_utf8_lossy(&script);
    output.print(&json!({ "script": script }), &script)?;
    Ok(Exit::Done)
}

/// Adds completion hints to a command and its subcommands. The result is not used for parsing.
fn with_hints(command: Command) -> Command {
    command.mut_args(with_hint).mut_subcommands(with_hints)
}

/// Without a hint, shells offer file names for every value. clap already has a hint for paths.
fn with_hint(argument: Arg) -> Arg {
    if argument.get_long() == Some("to") {
        argument.value_parser(PossibleValuesParser::new(["earliest", "latest", "stored", "copy"]))
    } else if argument.get_action().takes_values() && argument.get_value_hint() == ValueHint::Unknown {
        argument.value_hint(ValueHint::Other)
    } else {
        argument
    }
}
