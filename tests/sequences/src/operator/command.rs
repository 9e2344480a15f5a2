//! A command line of oncesink, and the advice in its output.

use std::fmt;

use serde_json::Value;

/// The flags that have a value.
const OPTIONS: [&str; 8] =
    ["--to", "--from", "--old-topic", "--expect", "--reason", "--code", "--brokers", "--target"];

/// The arguments of a command, without the name of the program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Command(Vec<String>);

impl Command {
    pub(super) fn new(line: &str) -> Self {
        Self(line.split_whitespace().map(str::to_owned).collect())
    }

    /// Reads a command at the start of a text, which continues with prose or with another line.
    fn at_start_of(text: &str) -> Self {
        let mut words = Vec::new();
        for word in text.lines().next().unwrap_or_default().split_whitespace() {
            let bare = if word.ends_with('"') { word } else { word.trim_end_matches(['.', ',', ';']) };
            words.push(bare.replace('"', ""));
            if bare != word {
                break;
            }
        }
        Self(words)
    }

    pub(super) fn words(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(String::as_str)
    }

    pub(super) fn name(&self) -> &str {
        self.0.first().map_or("", String::as_str)
    }

    pub(super) fn has(&self, word: &str) -> bool {
        self.words().any(|own| own == word)
    }

    pub(super) fn value(&self, option: &str) -> Option<&str> {
        self.words().skip_while(|word| *word != option).nth(1)
    }

    /// Returns the words between the name and the first flag.
    pub(super) fn places(&self) -> Vec<&str> {
        self.words().skip(1).take_while(|word| !word.starts_with("--")).collect()
    }

    pub(super) fn with(&self, words: &str) -> Self {
        Self::new(&format!("{self} {words}"))
    }

    pub(super) fn without(&self, flag: &str) -> Self {
        let mut words = self.0.clone();
        if let Some(index) = words.iter().position(|word| word == flag) {
            words.drain(index..=index + usize::from(OPTIONS.contains(&flag)));
        }
        Self(words)
    }

    /// Fills in a placeholder.
    pub(super) fn replace(&self, placeholder: &str, value: &str) -> Self {
        Self(self.words().map(|word| if word == placeholder { value } else { word }.to_owned()).collect())
    }

    /// Returns the command without its names and numbers, for the counts.
    pub(super) fn kind(&self) -> String {
        let mut words = vec![self.name()];
        if self.name() == "dead-letters" {
            words.extend(self.words().nth(1));
        }
        if let Some(position) = self.value("--to") {
            let is_number = position.starts_with(|first: char| first.is_ascii_digit());
            words.extend(["--to", if is_number { "OFFSET|TIME" } else { position }]);
        }

        let ignored = ["--to", "--reason", "--expect", "--json", "--brokers", "--target"];
        let mut flags: Vec<_> =
            self.words().filter(|word| word.starts_with("--") && !ignored.contains(word)).collect();
        flags.sort_unstable();
        words.extend(flags);
        words.join(" ")
    }
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.join(" "))
    }
}

/// The result of a command.
pub(super) struct Output {
    pub(super) code: i32,
    /// The lines of both streams, followed by the warnings and errors of a log.
    pub(super) text: String,
    /// The name by which the text refers to the program.
    program: String,
}

impl Output {
    pub(super) fn new(program: &str, code: i32, lines: impl IntoIterator<Item = String>) -> Self {
        let mut printed = Vec::new();
        let mut logged = Vec::new();
        for line in lines {
            match serde_json::from_str::<Value>(&line) {
                Ok(event) if event["level"] == "INFO" => {}
                Ok(event) if event["level"].is_string() => {
                    logged.extend(event["message"].as_str().map(str::to_owned));
                }
                _ => printed.push(line),
            }
        }

        // The partitions report in any order, but a seed must always lead to the same choice.
        logged.sort();
        printed.extend(logged);
        Self { code, text: printed.join("\n"), program: program.to_owned() }
    }

    /// Returns the commands that the output suggests, in their order.
    pub(super) fn commands(&self) -> Vec<Command> {
        let mut commands = Vec::new();
        for rest in self.text.split(&format!(": {} ", self.program)).skip(1) {
            let command = Command::at_start_of(rest);
            if !commands.contains(&command) {
                commands.push(command);
            }
        }
        commands
    }

    /// Returns whether the output suggests adding a flag to the command.
    pub(super) fn offers(&self, flag: &str) -> bool {
        self.text.to_lowercase().contains(&format!("add {flag}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_taken_from_sentences_and_from_logs() {
        let lines = [
            r#"{"level":"ERROR","message":"t/0 stopped.\n  To continue, run: oncesink resume t/0\n  Or wait."}"#,
            r#"{"level":"INFO","message":"See: oncesink status"}"#,
            r#"Refused. To move, run: oncesink reset a.t --to copy --reason "...". Otherwise, add --write-again"#,
        ];
        let output = Output::new("oncesink", 1, lines.map(str::to_owned));

        assert_eq!(output.commands(), ["reset a.t --to copy --reason ...", "resume t/0"].map(Command::new));
        assert!(output.offers("--write-again"));
    }
}
