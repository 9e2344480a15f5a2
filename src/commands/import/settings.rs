//! The settings of a Kafka Connect connector, and what the import did with each of them.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::exit::CliError;

/// The prefix with which a connector overrides the properties of its consumers.
pub(super) const OVERRIDE: &str = "consumer.override.";
/// Begins a reference to the file of a Kubernetes secret. No config provider of Connect has this name.
pub(super) const MOUNTED: &str = "${mounted secret:";
const REFUSED: &str = "refused";

/// A setting as it appears in the imported file.
struct ImportedSetting {
    value: String,
    /// The file and the line of the setting.
    at: String,
    /// The name of the setting as the file spells it.
    key: String,
}

/// Whether the import took, replaced or refused one setting, and why.
#[derive(Serialize)]
pub(super) struct SettingOutcome {
    pub(super) setting: String,
    pub(super) verdict: &'static str,
    pub(super) says: String,
    at: String,
}

impl SettingOutcome {
    pub(super) fn is_refused(&self) -> bool {
        self.verdict == REFUSED
    }
}

#[derive(Default)]
pub(super) struct ConnectorSettings {
    file: String,
    given: BTreeMap<String, ImportedSetting>,
    /// The outcome for each setting, including missing settings and defaults that affect the result.
    outcomes: BTreeMap<String, SettingOutcome>,
    /// The environment variables that the new file needs, each with a value that is used to validate the file.
    variables: BTreeMap<String, &'static str>,
    /// The references to mounted files that the new file has.
    mounted_files: Vec<String>,
    /// The shell commands that the user must run before the new file works.
    commands: Vec<String>,
}

impl ConnectorSettings {
    pub(super) fn new(file: &str) -> Self {
        Self { file: file.to_owned(), ..Self::default() }
    }

    /// Adds a setting. As in Connect, the last value wins and surrounding whitespace is ignored.
    pub(super) fn add(&mut self, key: &str, value: &str, at: &str) {
        let given =
            ImportedSetting { value: value.trim().to_owned(), at: at.to_owned(), key: key.to_owned() };
        self.given.insert(key.to_owned(), given);
    }

    /// Adds the setting `key` unless it is given, as the equivalent of the setting `origin`.
    pub(super) fn derive(&mut self, origin: &str, key: &str, value: &str) {
        if !self.has(key) {
            let at = self.given.get(origin).map_or(&self.file, |given| &given.at).clone();
            self.add(key, value, &at);
        }
        self.take(origin, format!("see {key}"));
    }

    /// Renames the settings, and drops those without a new name. The report keeps the file's spelling.
    pub(super) fn rename(&mut self, new_name: impl Fn(&str) -> Option<String>) {
        let given = std::mem::take(&mut self.given).into_iter();
        self.given = given.filter_map(|(key, setting)| Some((new_name(&key)?, setting))).collect();
    }

    /// Adds the consumer properties and converters that the connector inherits from its worker.
    pub(super) fn inherit(&mut self, mut worker: Self) {
        let converters: Vec<_> =
            ["key.converter", "value.converter"].into_iter().filter(|key| !self.has(key)).collect();
        if let Some(brokers) = worker.given.remove("bootstrap.servers") {
            worker.given.entry("consumer.bootstrap.servers".to_owned()).or_insert(brokers);
        }

        let protocol = format!("{OVERRIDE}security.protocol");
        if worker.has("security.protocol")
            && !worker.has("consumer.security.protocol")
            && !self.has(&protocol)
        {
            worker
                .replace("security.protocol", "ignored, because a sink uses only consumer.security.protocol");
        }
        self.outcomes.append(&mut worker.outcomes);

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

    /// Returns the value of a setting. An empty value counts as missing.
    pub(super) fn get(&self, key: &str) -> Option<String> {
        self.given.get(key).map(|given| given.value.clone()).filter(|value| !value.is_empty())
    }

    pub(super) fn list(&self, key: &str) -> Vec<String> {
        let text = self.get(key).unwrap_or_default();
        text.split(',').map(str::trim).filter(|item| !item.is_empty()).map(str::to_owned).collect()
    }

    /// Returns whichever of two names for a setting is used. Returns the first if both or neither are.
    pub(super) fn either<'k>(&self, first: &'k str, second: &'k str) -> &'k str {
        if self.has(second) && !self.has(first) { second } else { first }
    }

    /// Returns the value of a setting if it is one of `words`, and refuses the setting if it has another
    /// value.
    pub(super) fn one_of(&mut self, key: &str, words: &[&'static str]) -> Option<&'static str> {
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
        self.one_of(key, &["true", "false"]).map(|word| word == "true")
    }

    /// Returns a secret in the syntax of the configuration file. A reference to a Connect config provider
    /// becomes a reference to an environment variable.
    pub(super) fn secret(&mut self, key: &str, value: &str, variable: &str) -> String {
        if value.starts_with(MOUNTED) {
            let references = value.replace(MOUNTED, "${file:");
            self.mounted_files.extend(references.lines().map(str::to_owned));
            return references;
        }
        if !is_reference(value) {
            if value.split_once("${").is_some_and(|(_, rest)| rest.contains(':') && rest.contains('}')) {
                self.refuse(key, "a reference to a config provider must be the whole value");
            }
            return value.replace("${", "$${");
        }
        let variable = value.strip_prefix("${env:").map_or(variable, |name| name.trim_end_matches('}'));
        self.variables.insert(variable.to_owned(), "secret");
        if let Some(earlier) = self.outcomes.get_mut(key) {
            earlier.says += &format!("; set {variable} too");
        }
        self.replace(key, format!("set the environment variable {variable}"));
        format!("${{env:{variable}}}")
    }

    /// Accepts the `${env:NAME}` references in an address, which mean the same in the configuration file, and
    /// refuses any others. `example` is a valid value for a variable with which the address begins.
    ///
    /// The setting's outcome must have been recorded, because the names of the variables are added to it.
    pub(super) fn keep_references(&mut self, key: &str, address: &str, example: &'static str) {
        let is_name =
            |name: &&str| !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        for (start, _) in address.match_indices("${") {
            let (before, reference) = address.split_at(start);
            let name = reference.strip_prefix("${env:").and_then(|rest| Some(rest.split_once('}')?.0));
            let Some(name) = name.filter(is_name) else {
                return self.refuse(
                    key,
                    "refers to a config provider; replace the reference with its value, or with ${env:NAME}",
                );
            };

            let value = match before.chars().next_back() {
                None => example,
                Some(':') => "1234",
                Some(_) => "name",
            };
            self.variables.insert(name.to_owned(), value);
            if let Some(outcome) = self.outcomes.get_mut(key).filter(|outcome| outcome.verdict != REFUSED) {
                outcome.says += &format!("; set the environment variable {name}");
            }
        }
    }

    pub(super) fn variables(&self) -> impl Iterator<Item = (String, String)> {
        self.variables.iter().map(|(name, value)| (name.clone(), (*value).to_owned()))
    }

    /// Replaces the references to mounted files, which need not exist where the new file is validated.
    pub(super) fn without_mounted_files(&self, text: &str) -> String {
        self.mounted_files.iter().fold(text.to_owned(), |text, reference| text.replace(reference, "secret"))
    }

    pub(super) fn add_command(&mut self, command: String) {
        if !self.commands.contains(&command) {
            self.commands.push(command);
        }
    }

    pub(super) fn commands(&self) -> &[String] {
        &self.commands
    }

    /// Records that a setting is carried over into the configuration file, if the setting is present.
    pub(super) fn take(&mut self, key: &str, says: impl Into<String>) {
        if self.given.contains_key(key) {
            self.record_outcome(key, "taken", says.into());
        }
    }

    /// Records that something else does the job of a setting, if the setting is present.
    pub(super) fn replace(&mut self, key: &str, says: impl Into<String>) {
        if self.given.contains_key(key) {
            self.remark(key, says);
        }
    }

    /// Records a setting as replaced even if it is absent, because its default affects the result.
    pub(super) fn remark(&mut self, key: &str, says: impl Into<String>) {
        self.record_outcome(key, "replaced", says.into());
    }

    pub(super) fn refuse(&mut self, key: &str, says: impl Into<String>) {
        self.record_outcome(key, REFUSED, says.into());
    }

    /// Records the outcome for a setting. The first outcome is kept, except that the first refusal overrides
    /// it.
    fn record_outcome(&mut self, key: &str, verdict: &'static str, says: String) {
        if self.outcomes.get(key).is_some_and(|earlier| verdict != REFUSED || earlier.verdict == REFUSED) {
            return;
        }
        let (setting, at) = self.given.get(key).map_or((key, &self.file), |given| (&given.key, &given.at));
        let verdict = SettingOutcome { setting: setting.to_owned(), verdict, says, at: at.clone() };
        self.outcomes.insert(key.to_owned(), verdict);
    }

    /// Returns the names of the settings with this prefix that have no outcome yet.
    pub(super) fn unhandled(&self, prefix: &str) -> Vec<String> {
        self.given
            .keys()
            .filter(|key| key.starts_with(prefix) && !self.outcomes.contains_key(*key))
            .cloned()
            .collect()
    }

    pub(super) fn replace_all(&mut self, prefix: &str, says: &str) {
        self.unhandled(prefix).iter().for_each(|key| self.replace(key, says));
    }

    pub(super) fn outcomes(&self) -> Vec<&SettingOutcome> {
        self.outcomes.values().collect()
    }

    pub(super) fn is_refused(&self) -> bool {
        self.outcomes.values().any(SettingOutcome::is_refused)
    }

    pub(super) fn refusal_lines(&self) -> Vec<String> {
        let refused = self.outcomes.values().filter(|one| one.is_refused());
        refused.map(|one| format!("{}: {}: {}", one.at, one.setting, one.says)).collect()
    }

    pub(super) fn refusals(&self) -> CliError {
        CliError::configuration(format!(
            "some settings cannot be imported, so nothing was written. Change or remove them in a copy \
             of the file, and import the copy:\n{}",
            self.refusal_lines().join("\n")
        ))
    }
}

/// Returns whether a value is a config provider reference, such as `${provider:path:key}`.
pub(super) fn is_reference(value: &str) -> bool {
    let inner = value.strip_prefix("${").and_then(|rest| rest.strip_suffix('}'));
    inner.is_some_and(|inner| inner.contains(':') && !inner.contains('}'))
}
