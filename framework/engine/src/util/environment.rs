//! A snapshot of the environment variables, which tests can replace with their own.

use std::collections::BTreeMap;

/// A snapshot of the environment.
#[derive(Clone, Default)]
pub struct Environment {
    variables: BTreeMap<String, String>,
    only_references: bool,
}

impl Environment {
    /// Returns the environment of this process, without the variables that are not valid UTF-8.
    pub fn process() -> Self {
        std::env::vars_os()
            .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
            .collect()
    }

    /// Keeps the variables for references, but lets none of them override an option.
    #[doc(hidden)]
    #[must_use]
    pub fn without_overrides(self) -> Self {
        Self { only_references: true, ..self }
    }

    /// Returns the value of a variable.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.variables.get(name).map(String::as_str)
    }

    /// Iterates over the names and values of the variables that may override options.
    pub(crate) fn variables(&self) -> impl Iterator<Item = (&str, &str)> {
        self.variables
            .iter()
            .filter(|_| !self.only_references)
            .map(|(name, value)| (name.as_str(), value.as_str()))
    }
}

impl FromIterator<(String, String)> for Environment {
    fn from_iter<I: IntoIterator<Item = (String, String)>>(variables: I) -> Self {
        Self { variables: variables.into_iter().collect(), only_references: false }
    }
}
