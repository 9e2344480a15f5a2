//! Formats the commands that messages suggest, so that the user can paste them into a shell.

pub use crate::util::command_hints::command;
