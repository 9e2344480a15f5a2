//! Configuration errors. Each names its location, the option, the problem and the fix.
//!
//! A message must not quote a value that came from a secret file or a variable. It may quote only what is
//! written in the configuration file.

use std::error::Error;
use std::fmt;
use std::sync::Arc;

use crate::util::names::escape_controls;
use crate::util::spelling::nearest;

/// Where a value was written: a line of the configuration file, or an environment variable.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Location {
    /// The line number starting at 1, or 0 for a variable.
    line: usize,
    label: Arc<str>,
}

impl Location {
    pub(crate) fn line(file: &str, line: usize) -> Self {
        Self { line, label: format!("{file}:{line}").into() }
    }

    pub(crate) fn variable(name: &str) -> Self {
        Self { line: 0, label: name.into() }
    }

    /// Returns the location of the file as a whole, for something that is missing from it.
    pub(crate) fn file(file: &str) -> Self {
        Self { line: usize::MAX, label: file.into() }
    }

    pub(crate) fn is_line_of(&self, file: &str) -> bool {
        *self == Self::line(file, self.line)
    }

    /// Returns whether the two are lines of different files.
    pub(crate) fn is_in_another_file(&self, other: &Self) -> bool {
        let file = |location: &Self| location.label.rsplit_once(':').map(|(file, _)| file.to_owned());
        !self.is_variable() && !other.is_variable() && file(self) != file(other)
    }

    pub(crate) const fn is_variable(&self) -> bool {
        self.line == 0
    }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.label)
    }
}

/// One error in the configuration, with its location.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ConfigProblem {
    pub(crate) at: Location,
    pub(crate) message: String,
}

impl fmt::Display for ConfigProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Both parts can quote the user's text, which must not break the line or control the terminal.
        f.write_str(&escape_controls(format!("{}: {}", self.at, self.message).chars()))
    }
}

/// The configuration errors found so far. Parsing continues after an error, so that one run reports all of
/// them.
#[derive(Debug, Default)]
pub(crate) struct ConfigProblems {
    found: Vec<ConfigProblem>,
    /// The paths of the keys whose values could not be read.
    invalid_keys: Vec<String>,
}

impl ConfigProblems {
    pub(crate) fn add(&mut self, at: &Location, message: impl Into<String>) {
        let problem = ConfigProblem { at: at.clone(), message: message.into() };
        if !self.found.contains(&problem) {
            self.found.push(problem);
        }
    }

    /// Adds a mistake in the value of the key at `path`.
    pub(crate) fn add_invalid(&mut self, at: &Location, path: &str, message: impl fmt::Display) {
        self.invalid_keys.push(path.to_owned());
        self.add(at, format!("{path}: {message}"));
    }

    /// Returns whether a mistake in the value of this key was already reported.
    pub(crate) fn is_invalid(&self, path: &str) -> bool {
        self.invalid_keys.iter().any(|key| key == path)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.found.is_empty()
    }

    /// Returns the value if there are no errors. Otherwise returns the errors, sorted by line with variables
    /// first.
    pub(crate) fn or<T>(mut self, value: Option<T>) -> Result<T, ConfigError> {
        match value {
            Some(value) if self.is_empty() => Ok(value),
            _ => {
                self.found.sort();
                Err(ConfigError { problems: self.found })
            }
        }
    }
}

/// The errors in a configuration, one per line. An example is `oncesink.toml:4: unknown option "topcis" in
/// [sinks.orders]; did you mean "topics"?`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigError {
    problems: Vec<ConfigProblem>,
}

impl ConfigError {
    pub(crate) fn one(at: &Location, message: impl Into<String>) -> Self {
        Self { problems: vec![ConfigProblem { at: at.clone(), message: message.into() }] }
    }

    /// Returns the errors without file names and line numbers, for a configuration that was made in code.
    #[doc(hidden)]
    pub fn without_locations(&self) -> String {
        Vec::from_iter(self.problems.iter().map(|problem| escape_controls(problem.message.chars())))
            .join("\n")
    }

    /// Returns one line for each error.
    pub fn lines(&self) -> impl Iterator<Item = String> + '_ {
        self.problems.iter().map(ToString::to_string)
    }
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, problem) in self.problems.iter().enumerate() {
            if index > 0 {
                f.write_str("\n")?;
            }
            problem.fmt(f)?;
        }
        Ok(())
    }
}

impl Error for ConfigError {}

/// Returns a suffix such as `; did you mean "topics"?`. If no name is similar, it lists the known names
/// unless there are too many.
pub(crate) fn hint(name: &str, known: &[&str]) -> String {
    match nearest(name, known.iter().copied()) {
        Some(near) => format!("; did you mean {near:?}?"),
        None if known.is_empty() || known.len() > 24 => String::new(),
        None => {
            let mut sorted = known.to_vec();
            sorted.sort_unstable();
            format!("; expected one of: {}", sorted.join(", "))
        }
    }
}
