//! The connector's settings, and the verdict on each.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::exit::Failed;

/// What a connector puts in front of the settings of its consumers.
pub(super) const OVERRIDE: &str = "consumer.override.";
const REFUSED: &str = "refused";

struct Given {
    value: String,
    /// File and line.
    at: String,
    /// As it is written there.
    key: String,
}

#[derive(Serialize)]
pub(super) struct Verdict {
    pub(super) setting: String,
    pub(super) verdict: &'static str,
    pub(super) says: String,
    at: String,
}

#[derive(Default)]
pub(super) struct Settings {
    file: String,
    given: BTreeMap<String, Given>,
    /// Also on settings that are missing, and on defaults that matter.
    verdicts: BTreeMap<String, Verdict>,
    variables: BTreeSet<String>,
}

impl Settings {
    pub(super) fn new(file: &str) -> Self {
        Self { file: file.to_owned(), ..Self::default() }
    }

    /// As in Connect the last one wins, and blanks around a value do not count.
    pub(super) fn add(&mut self, key: &str, value: &str, at: &str) {
        let given = Given { value: value.trim().to_owned(), at: at.to_owned(), key: key.to_owned() };
        self.given.insert(key.to_owned(), given);
    }

    /// Adds what a sink gets from its worker.
    pub(super) fn inherit(&mut self, mut worker: Self) {
        let converters: Vec<_> =
            ["key.converter", "value.converter"].into_iter().filter(|key| !self.has(key)).collect();
        if let Some(brokers) = worker.given.remove("bootstrap.servers") {
            worker.given.entry("consumer.bootstrap.servers".to_owned()).or_insert(brokers);
        }
        for (key, given) in worker.given {
            if let Some(property) = key.strip_prefix("consumer.") {
                self.given.entry(format!("{OVERRIDE}{property}")).or_insert(given);
            } else if converters.iter().any(|converter| key.starts_with(converter)) {
                self.given.insert(key, given);
            }
        }
    }

    pub(super) fn has(&self, key: &str) -> bool {
        self.get(key).is_some()
    }

    /// An empty value is none.
    pub(super) fn get(&self, key: &str) -> Option<String> {
        self.given.get(key).map(|given| given.value.clone()).filter(|value| !value.is_empty())
    }

    pub(super) fn list(&self, key: &str) -> Vec<String> {
        let text = self.get(key).unwrap_or_default();
        text.split(',').map(str::trim).filter(|item| !item.is_empty()).map(str::to_owned).collect()
    }

    /// Of two names of a setting the one that is used, or else the first.
    pub(super) fn either<'k>(&self, first: &'k str, second: &'k str) -> &'k str {
        if self.has(second) && !self.has(first) { second } else { first }
    }

    /// One of these words; another is refused.
    pub(super) fn word(&mut self, key: &str, words: &[&'static str]) -> Option<&'static str> {
        let value = self.get(key)?;
        let word = words.iter().copied().find(|word| word.eq_ignore_ascii_case(&value));
        if word.is_none() {
            self.refuse(
                key,
                format!("{value:?} is not supported. The supported values are: {}", words.join(", ")),
            );
        }
        word
    }

    pub(super) fn flag(&mut self, key: &str) -> Option<bool> {
        self.word(key, &["true", "false"]).map(|word| word == "true")
    }

    /// A secret as our file writes it. What a config provider of Connect supplies comes from a variable here.
    pub(super) fn secret(&mut self, key: &str, value: &str, variable: &str) -> String {
        if !is_reference(value) {
            if value.split_once("${").is_some_and(|(_, rest)| rest.contains(':') && rest.contains('}')) {
                self.refuse(key, "a reference to a config provider must be the whole value");
            }
            return value.replace("${", "$${");
        }
        let variable = value.strip_prefix("${env:").map_or(variable, |name| name.trim_end_matches('}'));
        self.variables.insert(variable.to_owned());
        if let Some(earlier) = self.verdicts.get_mut(key) {
            earlier.says += &format!("; set {variable} too");
        }
        self.replace(key, format!("set the environment variable {variable}"));
        format!("${{env:{variable}}}")
    }

    pub(super) fn variables(&self) -> impl Iterator<Item = &str> {
        self.variables.iter().map(String::as_str)
    }

    /// It goes into the file, if it is given.
    pub(super) fn take(&mut self, key: &str, says: impl Into<String>) {
        if self.given.contains_key(key) {
            self.judge(key, "taken", says.into());
        }
    }

    /// Something else does its job, if it is given.
    pub(super) fn replace(&mut self, key: &str, says: impl Into<String>) {
        if self.given.contains_key(key) {
            self.remark(key, says);
        }
    }

    /// The same, also of its default.
    pub(super) fn remark(&mut self, key: &str, says: impl Into<String>) {
        self.judge(key, "replaced", says.into());
    }

    pub(super) fn refuse(&mut self, key: &str, says: impl Into<String>) {
        self.judge(key, REFUSED, says.into());
    }

    /// The first verdict stays, but for a first refusal.
    fn judge(&mut self, key: &str, verdict: &'static str, says: String) {
        if self.verdicts.get(key).is_some_and(|earlier| verdict != REFUSED || earlier.verdict == REFUSED) {
            return;
        }
        let (setting, at) = self.given.get(key).map_or((key, &self.file), |given| (&given.key, &given.at));
        let verdict = Verdict { setting: setting.to_owned(), verdict, says, at: at.clone() };
        self.verdicts.insert(key.to_owned(), verdict);
    }

    /// The keys that begin so and have no verdict yet.
    pub(super) fn open(&self, prefix: &str) -> Vec<String> {
        self.given
            .keys()
            .filter(|key| key.starts_with(prefix) && !self.verdicts.contains_key(*key))
            .cloned()
            .collect()
    }

    pub(super) fn replace_all(&mut self, prefix: &str, says: &str) {
        self.open(prefix).iter().for_each(|key| self.replace(key, says));
    }

    pub(super) fn verdicts(&self) -> Vec<&Verdict> {
        self.verdicts.values().collect()
    }

    pub(super) fn is_refused(&self) -> bool {
        self.verdicts.values().any(|one| one.verdict == REFUSED)
    }

    pub(super) fn refusals(&self) -> Failed {
        let refused = self.verdicts.values().filter(|one| one.verdict == REFUSED);
        let lines: String =
            refused.map(|one| format!("\n{}: {}: {}", one.at, one.setting, one.says)).collect();
        Failed::configuration(format!(
            "some settings cannot be imported, so nothing was written. Change or remove them in a copy \
             of the file, and import the copy:{lines}"
        ))
    }
}

/// `${provider:path:key}`.
pub(super) fn is_reference(value: &str) -> bool {
    let inner = value.strip_prefix("${").and_then(|rest| rest.strip_suffix('}'));
    inner.is_some_and(|inner| inner.contains(':') && !inner.contains('}'))
}
