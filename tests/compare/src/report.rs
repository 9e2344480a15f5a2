//! Prints the findings of all deployments as one table.

use std::fmt;

use crate::differences::{Finding, Verdict};

pub(crate) struct Report {
    is_verbose: bool,
    deployments: Vec<(String, Vec<Finding>)>,
}

impl Report {
    pub(crate) fn new(is_verbose: bool) -> Self {
        Self { is_verbose, deployments: Vec::new() }
    }

    pub(crate) fn add(&mut self, label: String, mut findings: Vec<Finding>) {
        findings.retain(|finding| self.is_verbose || finding.verdict != Verdict::Similar);
        self.deployments.push((label, findings));
    }

    /// Returns the number of deployments that have failed.
    pub(crate) fn failed(&self) -> usize {
        self.deployments.iter().filter(|(_, findings)| findings.iter().any(Finding::fails)).count()
    }
}

fn word(verdict: &Verdict) -> &'static str {
    match verdict {
        Verdict::Similar => "ok",
        Verdict::Better => "better",
        Verdict::Slower => "slower",
        Verdict::StallsAlike => "stalls alike",
        Verdict::Intended(_) => "intended",
        Verdict::Different => "DIFFERENT",
        Verdict::Doubled => "DOUBLED",
        Verdict::Exceeded => "EXCEEDED",
        Verdict::Harmful => "HARMFUL",
        Verdict::Stalled => "STALLED",
        Verdict::Error => "ERROR",
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut lines = vec![(["Deployment", "Subject", "Earlier", "Current", "Verdict"], &[][..])];
        for (label, findings) in &self.deployments {
            for Finding { subject, earlier, current, verdict, details } in findings {
                let notes = match verdict {
                    Verdict::Intended(reason) => std::slice::from_ref(reason),
                    _ => details,
                };
                lines.push(([label, subject, earlier, current, word(verdict)], notes));
            }
        }

        if lines.len() == 1 {
            lines.clear();
            writeln!(f, "There are no differences.")?;
        }

        let width = |column: usize| lines.iter().map(|(cells, _)| cells[column].len()).max().unwrap_or(0);
        let [first, second, third, fourth] = [0, 1, 2, 3].map(width);
        for ([label, subject, earlier, current, verdict], notes) in &lines {
            writeln!(
                f,
                "{label:first$}  {subject:second$}  {earlier:>third$}  {current:>fourth$}  {verdict}"
            )?;
            notes.iter().try_for_each(|note| writeln!(f, "    {note}"))?;
        }

        write!(f, "\ncompare: {} passed, {} failed", self.deployments.len() - self.failed(), self.failed())
    }
}
