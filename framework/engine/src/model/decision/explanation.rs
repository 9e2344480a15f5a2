//! [`Explanation`], which keeps a message and its decision together where there is no error to carry them.

use std::fmt;

use super::Decision;
use crate::model::diagnostic::Diagnostic;
use crate::model::error::{Class, Failure, SinkError};

/// A message for the user, with the decision that it asks for, if there is one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Explanation {
    /// The message, including the label of the decision.
    pub text: String,
    /// The first decision that the message names.
    pub decision: Option<Decision>,
}

impl Explanation {
    /// Makes the text a part of a longer one.
    #[must_use]
    pub fn embedded(self, embed: impl FnOnce(&str) -> String) -> Self {
        Self { text: embed(&self.text), ..self }
    }

    /// Prefixes the text with what it is about.
    #[must_use]
    pub fn context(self, subject: impl fmt::Display) -> Self {
        self.embedded(|text| format!("{subject}: {text}"))
    }

    /// Returns a failure of this class.
    pub fn into_failure(self, class: Class) -> Failure {
        Failure::new(class, self.text).with_decision(self.decision)
    }

    /// Returns a failure that only a change of the configuration file can fix.
    pub fn into_configuration_error(self) -> Failure {
        Failure::configuration(self.text).with_decision(self.decision)
    }
}

impl fmt::Display for Explanation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl From<String> for Explanation {
    fn from(text: String) -> Self {
        Self { text, decision: None }
    }
}

impl From<&Failure> for Explanation {
    fn from(failure: &Failure) -> Self {
        Self { text: failure.to_string(), decision: failure.decision() }
    }
}

impl From<&SinkError> for Explanation {
    fn from(error: &SinkError) -> Self {
        let decision = match error {
            SinkError::Bad(records) => records.first().and_then(|first| first.decision),
            SinkError::Failed(failure) => failure.decision(),
        };
        Self { text: error.to_string(), decision }
    }
}

impl From<&Diagnostic> for Explanation {
    fn from(diagnostic: &Diagnostic) -> Self {
        Self { text: diagnostic.to_string(), decision: diagnostic.decision }
    }
}
