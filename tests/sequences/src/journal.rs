//! What is printed about the sequences: the steps of each, the reason of a failure, and the counts of all
//! steps.

use std::collections::BTreeMap;
use std::fmt;

use crate::scenario::Scenario;

#[derive(Debug)]
pub(crate) enum Failure {
    /// A record was lost or doubled, a row went back, or a replay gave a false reason.
    Safety(String),
    /// The advice of the product did not lead to a running sink.
    Progress(String),
    /// A command hung, or the test itself failed. The message has already been printed.
    Panic,
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Safety(message) => write!(f, "safety: {message}"),
            Self::Progress(message) => write!(f, "progress: {message}"),
            Self::Panic => f.write_str("the test panicked, see above"),
        }
    }
}

/// The steps of one sequence.
pub(crate) struct Journal {
    topic: String,
    is_verbose: bool,
    lines: Vec<String>,
    tally: Tally,
}

impl Journal {
    pub(crate) fn new(scenario: &Scenario, is_verbose: bool) -> Self {
        let lines = vec![scenario.to_string()];
        Self { topic: scenario.topic.clone(), is_verbose, lines, tally: Tally::default() }
    }

    pub(crate) fn begin_step(&mut self, name: &str) {
        self.lines.push(format!("- {name}"));
    }

    pub(crate) fn end_step(&mut self, name: &str, has_succeeded: bool) {
        self.tally.steps.entry(name.to_owned()).or_default().record(has_succeeded);
    }

    /// Adds a detail to the line of the current step.
    pub(crate) fn detail(&mut self, text: &str) {
        *self.lines.last_mut().expect("a step") += &format!(": {text}");
    }

    /// Adds a line below the current step.
    pub(crate) fn note(&mut self, text: &str) {
        self.lines.push(format!("    {text}"));
    }

    pub(crate) fn command(&mut self, kind: String, line: &str, code: i32, output: &str) {
        self.tally.commands.entry(kind).or_default().record(code == 0);
        self.note(&format!("$ {line}{}", if code == 0 { String::new() } else { format!("  (exit {code})") }));
        if self.is_verbose {
            self.lines.extend(output.lines().map(|line| format!("        {line}")));
        }
    }

    /// Removes the random digits from the name of the topic.
    pub(crate) fn shorten(&self, text: &str) -> String {
        text.replace(&self.topic, "orders")
    }

    pub(crate) fn tally(&self) -> &Tally {
        &self.tally
    }
}

impl fmt::Display for Journal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.lines.iter().try_for_each(|line| writeln!(f, "  {}", self.shorten(line)))
    }
}

/// How often each step and each kind of command ran and succeeded.
#[derive(Default)]
pub(crate) struct Tally {
    steps: BTreeMap<String, Count>,
    commands: BTreeMap<String, Count>,
}

#[derive(Default)]
struct Count {
    ran: usize,
    succeeded: usize,
}

impl Count {
    fn record(&mut self, has_succeeded: bool) {
        self.ran += 1;
        self.succeeded += usize::from(has_succeeded);
    }
}

impl Tally {
    pub(crate) fn add(&mut self, other: &Self) {
        for (sums, counts) in [(&mut self.steps, &other.steps), (&mut self.commands, &other.commands)] {
            for (name, count) in counts {
                let sum = sums.entry(name.clone()).or_default();
                sum.ran += count.ran;
                sum.succeeded += count.succeeded;
            }
        }
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (heading, counts) in [("STEP", &self.steps), ("COMMAND", &self.commands)] {
            writeln!(f, "{heading:<56}{:>6}  SUCCEEDED", "RAN")?;
            for (name, Count { ran, succeeded }) in counts {
                writeln!(f, "{name:<56}{ran:>6}  {succeeded:>9}")?;
            }
            writeln!(f)?;
        }
        Ok(())
    }
}
