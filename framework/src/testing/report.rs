//! The results of a run of the kit, with one readable line for each scenario.

use std::fmt;
use std::time::Duration;

use oncesink_engine::Failure;

use super::scenario::Scenario;

/// The reason why a scenario failed: what it expected, and what it saw instead.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScenarioFailure {
    /// The expected behaviour.
    pub expected: String,
    /// The observed behaviour.
    pub seen: String,
}

impl ScenarioFailure {
    /// Creates a finding from the expected and the observed behaviour.
    pub fn new(expected: impl Into<String>, seen: impl Into<String>) -> Self {
        Self { expected: expected.into(), seen: seen.into() }
    }
}

impl fmt::Display for ScenarioFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "expected {}; seen: {}", self.expected, self.seen)
    }
}

impl From<Failure> for ScenarioFailure {
    fn from(failure: Failure) -> Self {
        let class = failure.class.label();
        Self::new(
            "no failure other than those that the scenario causes",
            format!("{failure} (class {class})"),
        )
    }
}

/// Returns a [`ScenarioFailure`] if the condition is false.
pub(crate) fn ensure(
    is: bool,
    expected: impl Into<String>,
    seen: impl FnOnce() -> String,
) -> Result<(), ScenarioFailure> {
    if is { Ok(()) } else { Err(ScenarioFailure::new(expected, seen())) }
}

/// The result of one conformance scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScenarioResult {
    /// The scenario passed.
    Passed,
    /// The scenario failed.
    Failed(ScenarioFailure),
    /// The scenario failed, and the author had declared that with `Kit::differs`.
    Declared {
        /// The reason that the author gave.
        why: String,
        /// The check that failed.
        finding: ScenarioFailure,
    },
    /// The scenario passed although the author had declared that it differs. This counts as a failure.
    Needless {
        /// The reason that the author gave.
        why: String,
    },
}

/// One line of a [`Report`]: a scenario and its result.
#[derive(Clone, Debug)]
pub struct ReportLine {
    /// The scenario that ran.
    pub scenario: Scenario,
    /// The result of the scenario.
    pub verdict: ScenarioResult,
    /// How long the scenario took.
    pub took: Duration,
}

impl ReportLine {
    /// Returns whether the scenario passed, or failed as declared.
    pub fn is_right(&self) -> bool {
        matches!(self.verdict, ScenarioResult::Passed | ScenarioResult::Declared { .. })
    }
}

impl fmt::Display for ReportLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = match &self.verdict {
            ScenarioResult::Passed => "passed",
            ScenarioResult::Failed(_) => "FAILED",
            ScenarioResult::Declared { .. } => "declared",
            ScenarioResult::Needless { .. } => "NEEDLESS",
        };
        write!(f, "{word:<8} {:<26} {:>6.2} s", self.scenario.name(), self.took.as_secs_f64())?;

        match &self.verdict {
            ScenarioResult::Passed => write!(f, "  {}", self.scenario.reason()),
            ScenarioResult::Failed(finding) => {
                write!(
                    f,
                    "\n         expected: {}\n         seen:     {}\n         why it matters: {}",
                    finding.expected,
                    finding.seen,
                    self.scenario.reason()
                )
            }
            ScenarioResult::Declared { why, finding } => {
                write!(f, "  {why}\n         seen:     {}", finding.seen)
            }
            ScenarioResult::Needless { why } => {
                write!(
                    f,
                    "\n         The scenario passed although it was declared to differ ({why}). Remove .differs(..)"
                )
            }
        }
    }
}

/// The results of a run of the conformance kit, with one line for each scenario.
#[derive(Clone, Debug)]
#[must_use = "a report does not fail the test by itself; call .assert_all_passed()"]
pub struct Report {
    /// The `Sink::KIND` of the connector under test.
    pub kind: &'static str,
    /// The setup error that prevented all scenarios from running, such as an unreachable server, a missing
    /// privilege or invalid DDL.
    pub not_begun: Option<String>,
    /// The results, in the order in which the scenarios ran.
    pub lines: Vec<ReportLine>,
    /// The number of scenarios that [`Kit::only`](super::Kit::only) left out.
    pub left_out: usize,
    /// The error from removing the temporary targets, if that failed.
    pub left_behind: Option<String>,
}

impl Report {
    /// Returns whether every scenario ran, and either passed or failed as declared.
    pub fn all_passed(&self) -> bool {
        self.left_out == 0 && !self.lines.is_empty() && self.lines.iter().all(ReportLine::is_right)
    }

    /// Returns the result of a scenario, or `None` if it did not run.
    pub fn of(&self, scenario: Scenario) -> Option<&ScenarioResult> {
        self.lines.iter().find(|line| line.scenario == scenario).map(|line| &line.verdict)
    }

    /// Returns the failed scenarios with their findings.
    pub fn failed(&self) -> Vec<(Scenario, &ScenarioFailure)> {
        self.lines
            .iter()
            .filter_map(|line| match &line.verdict {
                ScenarioResult::Failed(finding) => Some((line.scenario, finding)),
                _ => None,
            })
            .collect()
    }

    /// Asserts that every scenario passed or failed as declared, and prints the report. Use
    /// `cargo test -- --show-output` to see it.
    ///
    /// # Panics
    /// Panics with the report if a scenario failed or did not run.
    #[track_caller]
    pub fn assert_all_passed(&self) {
        assert!(self.not_begun.is_none(), "{self}");
        assert!(
            self.all_passed(),
            "the connector {:?} did not pass every conformance scenario\n{self}",
            self.kind
        );
        println!("{self}");
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(why) = &self.not_begun {
            write!(f, "the kit could not start, so the connector {:?} was not tested: {why}", self.kind)?;
            return match &self.left_behind {
                Some(what) => write!(f, "\nthe temporary targets could not be removed: {what}"),
                None => Ok(()),
            };
        }

        let right = self.lines.iter().filter(|line| line.is_right()).count();
        writeln!(f, "conformance of {:?}: {right} of {} scenarios", self.kind, self.lines.len())?;
        for line in &self.lines {
            writeln!(f, "{line}")?;
        }

        if self.left_out > 0 {
            writeln!(
                f,
                "{} scenarios were left out by .only(..), so this result is incomplete",
                self.left_out
            )?;
        }
        match &self.left_behind {
            Some(what) => writeln!(f, "the temporary targets could not be removed: {what}"),
            None => Ok(()),
        }
    }
}
