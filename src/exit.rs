//! The exit codes of the process, and the error type that carries one.

use std::fmt;
use std::process::ExitCode;

/// The exit code of the process. Each code calls for a different reaction from an operator or a process
/// supervisor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// The command succeeded. A plain `run` was stopped on request, and `run --until-end` has reached the
    /// end.
    Done = 0,
    /// The command was refused and nothing was changed, for example because `--expect` did not match, or the
    /// partition is unknown or not stopped. `test` and `verify` also use this code when they find a
    /// difference.
    Refused = 1,
    /// The configuration or the command line is invalid.
    Configuration = 2,
    /// A problem was found before any record was consumed, such as a wrong password, a missing table or a
    /// port that is in use.
    Preflight = 3,
    /// A sink ended with a fatal error, `--until-end` was interrupted or could not finish, or only some dead
    /// letters were replayed. `verify` also uses this code if it could not compare everything.
    Fatal = 4,
    /// The drain timeout expired while a COMMIT was still unanswered.
    DrainPassed = 5,
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit as u8)
    }
}

/// The error with which a command ends: a message for the user and an exit code.
#[derive(Debug)]
pub(crate) struct CliError {
    pub(crate) exit: Exit,
    pub(crate) message: String,
}

impl CliError {
    pub(crate) fn new(exit: Exit, message: impl Into<String>) -> Self {
        Self { exit, message: message.into() }
    }

    /// Returns the object that represents the error in JSON output.
    pub(crate) fn to_json(&self) -> serde_json::Value {
        serde_json::json!({ "error": self.message, "exit": self.exit as u8 })
    }

    pub(crate) fn refused(message: impl Into<String>) -> Self {
        Self::new(Exit::Refused, message)
    }

    pub(crate) fn configuration(message: impl Into<String>) -> Self {
        Self::new(Exit::Configuration, message)
    }

    pub(crate) fn preflight(message: impl Into<String>) -> Self {
        Self::new(Exit::Preflight, message)
    }
}

impl fmt::Display for CliError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl From<oncesink::config::ConfigError> for CliError {
    fn from(error: oncesink::config::ConfigError) -> Self {
        Self::configuration(error.to_string())
    }
}

/// A database error, whether a refusal or a lost connection, ends a command with [`Exit::Preflight`].
impl From<oncesink::Failure> for CliError {
    fn from(failure: oncesink::Failure) -> Self {
        Self::preflight(failure.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exit_codes_are_stable() {
        let codes = [
            (Exit::Done, 0),
            (Exit::Refused, 1),
            (Exit::Configuration, 2),
            (Exit::Preflight, 3),
            (Exit::Fatal, 4),
            (Exit::DrainPassed, 5),
        ];
        for (exit, code) in codes {
            assert_eq!(exit as u8, code);
        }
    }
}
