//! Compares the outcomes of two runs, and decides which differences are failures.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use crate::database::Table;
use crate::outcome::{Check, Cost, Outcome};

/// The most that a cost may be. For that cost, it replaces the rule against doubling.
#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Limit {
    AtMost(u64),
    /// A multiple of the earlier release's cost.
    TimesEarlier(f64),
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Similar,
    Better,
    /// Times depend on the machine's load, so this is not a failure.
    Slower,
    /// A binary that is compared with itself stalls in both runs.
    StallsAlike,
    /// The deployment declares the difference, with this reason.
    Intended(String),
    Different,
    Doubled,
    /// A cost is above the deployment's limit.
    Exceeded,
    /// The application has had an error, or the replica differs.
    Harmful,
    Stalled,
    /// The deployment could not be set up.
    Error,
}

/// One line of the report.
#[derive(Debug)]
pub(crate) struct Finding {
    pub(crate) subject: String,
    pub(crate) earlier: String,
    pub(crate) current: String,
    pub(crate) verdict: Verdict,
    pub(crate) details: Vec<String>,
}

impl Finding {
    fn new(subject: &str, values: [impl ToString; 2], verdict: Verdict) -> Self {
        let [earlier, current] = values.map(|value| value.to_string());
        Self { subject: subject.to_owned(), earlier, current, verdict, details: Vec::new() }
    }

    fn of_result(subject: &str, values: [impl ToString; 2], is_equal: bool) -> Self {
        Self::new(subject, values, if is_equal { Verdict::Similar } else { Verdict::Different })
    }

    pub(crate) fn error(message: String) -> Self {
        Self { details: vec![message], ..Self::new("setup", ["", ""], Verdict::Error) }
    }

    pub(crate) fn fails(&self) -> bool {
        self.is_too_costly()
            || matches!(
                self.verdict,
                Verdict::Different | Verdict::Harmful | Verdict::Stalled | Verdict::Error
            )
    }

    pub(crate) fn is_too_costly(&self) -> bool {
        matches!(self.verdict, Verdict::Doubled | Verdict::Exceeded)
    }
}

pub(crate) fn between(
    earlier: &Outcome,
    current: &Outcome,
    limits: &BTreeMap<String, Limit>,
    is_same_binary: bool,
) -> Vec<Finding> {
    let both = [earlier, current];

    // The rows and costs of an unfinished run mean nothing.
    let progress = match both.map(|outcome| outcome.stall.is_some()) {
        [false, false] => None,
        [true, false] => Some(Verdict::Better),
        [true, true] if is_same_binary => Some(Verdict::StallsAlike),
        [_, true] => Some(Verdict::Stalled),
    };
    if let Some(verdict) = progress {
        let values = both.map(|outcome| outcome.stall.as_deref().unwrap_or("finished"));
        let mut findings = vec![Finding::new("progress", values, verdict)];
        if current.stall.is_none() {
            findings.extend(failures_alone(current, limits));
        }
        return findings;
    }

    let mut findings = Vec::new();
    for ((command, before), now) in earlier.exits.iter().zip(current.exits.values()) {
        findings.push(Finding::of_result(&format!("exit code of {command}"), [before, now], before == now));
    }

    let missing = Table::default();
    for name in BTreeSet::from_iter(earlier.tables.keys().chain(current.tables.keys())) {
        let tables = both.map(|outcome| outcome.tables.get(name).unwrap_or(&missing));
        findings.extend(compare_columns(name, tables));
        findings.push(compare_rows(name, tables));
    }

    for ((name, before), now) in earlier.checks.iter().zip(current.checks.values()) {
        findings.push(compare_checks(name, before, now));
    }

    for (name, before) in &earlier.costs {
        findings.extend(current.costs.get(name).map(|now| match limits.get(name) {
            Some(limit) => apply_limit(name, before, now, *limit),
            None => compare_costs(name, before, now, Verdict::Doubled),
        }));
    }
    for name in limits.keys().filter(|name| !current.costs.contains_key(*name)) {
        findings.push(Finding::error(format!("{name:?} has a limit, but is not a cost of this deployment")));
    }

    let [before, now] =
        both.map(|outcome| Cost { amount: outcome.writing_time.as_millis() as u64, noise: 1000 });
    findings.push(compare_costs("writing time in ms", &before, &now, Verdict::Slower));
    findings
}

/// Returns the failures that need no earlier run, which are the failed checks and the exceeded counts.
fn failures_alone(outcome: &Outcome, limits: &BTreeMap<String, Limit>) -> Vec<Finding> {
    let findings = between(outcome, outcome, limits, true).into_iter().filter(Finding::fails);
    findings.map(|finding| Finding { earlier: String::new(), ..finding }).collect()
}

fn compare_costs(name: &str, earlier: &Cost, current: &Cost, if_doubled: Verdict) -> Finding {
    let has_doubled =
        |from: &Cost, to: &Cost| to.amount >= 2 * from.amount && to.amount > from.amount + to.noise;
    let verdict = if has_doubled(earlier, current) {
        if_doubled
    } else if has_doubled(current, earlier) {
        Verdict::Better
    } else {
        Verdict::Similar
    };
    Finding::new(name, [earlier.amount, current.amount], verdict)
}

fn apply_limit(name: &str, earlier: &Cost, current: &Cost, limit: Limit) -> Finding {
    let most = match limit {
        Limit::AtMost(amount) => amount,
        Limit::TimesEarlier(factor) => (earlier.amount as f64 * factor) as u64,
    };

    let mut finding = compare_costs(name, earlier, current, Verdict::Similar);
    if current.amount > most {
        finding.verdict = Verdict::Exceeded;
        finding.details.push(format!("the limit is {most}"));
    } else if earlier.amount > most {
        finding.verdict = Verdict::Better;
    }
    finding
}

/// A check must pass even if the earlier release fails it too.
fn compare_checks(name: &str, earlier: &Check, current: &Check) -> Finding {
    let verdict = match [earlier.has_passed, current.has_passed] {
        [true, true] => Verdict::Similar,
        [false, true] => Verdict::Better,
        [_, false] => Verdict::Harmful,
    };

    let summaries = [&earlier.summary, &current.summary];
    Finding { details: current.details.clone(), ..Finding::new(name, summaries, verdict) }
}

fn compare_columns(name: &str, tables: [&Table; 2]) -> Option<Finding> {
    let [earlier, current] = tables.map(|table| &table.columns);
    (earlier != current).then(|| Finding {
        details: vec![format!("earlier: {}", earlier.join(", ")), format!("current: {}", current.join(", "))],
        ..Finding::new(&format!("columns of {name}"), [earlier.len(), current.len()], Verdict::Different)
    })
}

/// Compares the columns that both tables have. The order of the rows does not matter, but duplicates do.
fn compare_rows(name: &str, tables: [&Table; 2]) -> Finding {
    let shared = Vec::from_iter(tables[0].columns.iter().filter(|column| tables[1].columns.contains(column)));
    let [earlier, current] = tables.map(|table| {
        let position = |column: &&String| table.columns.iter().position(|own| own == *column);
        let positions = Vec::from_iter(shared.iter().filter_map(position));
        let mut rows = Vec::from_iter(table.rows.iter().map(|row| {
            let values = positions.iter().map(|position| match &row[*position] {
                Some(text) => format!("{}={text:?}", table.columns[*position]),
                None => format!("{}=NULL", table.columns[*position]),
            });
            Vec::from_iter(values).join(" ")
        }));
        rows.sort_unstable();
        rows
    });

    let mut finding =
        Finding::of_result(&format!("rows of {name}"), [earlier.len(), current.len()], earlier == current);
    if finding.fails() {
        for (side, own, other) in [("earlier", &earlier, &current), ("current", &current, &earlier)] {
            let rows = unmatched(own, other);
            finding
                .details
                .extend(rows.first().map(|row| format!("{} only {side}, such as {row:.300}", rows.len())));
        }
    }
    finding
}

/// Returns the rows that remain when each row of `other` cancels an equal row. Both lists must be sorted.
fn unmatched<'r>(rows: &'r [String], other: &[String]) -> Vec<&'r String> {
    let mut other = other.iter().peekable();
    Vec::from_iter(rows.iter().filter(|row| {
        while other.next_if(|candidate| candidate < row).is_some() {}
        other.next_if(|candidate| candidate == row).is_none()
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_rows(values: &[Option<&str>]) -> Outcome {
        let rows = values.iter().map(|value| vec![value.map(str::to_owned)]).collect();
        Outcome {
            tables: [("t".into(), Table { columns: vec!["v".into()], rows })].into(),
            ..Outcome::default()
        }
    }

    fn failures(earlier: &Outcome, current: &Outcome) -> Vec<String> {
        between(earlier, current, &BTreeMap::new(), false)
            .into_iter()
            .filter(Finding::fails)
            .map(|found| found.subject)
            .collect()
    }

    #[test]
    fn lost_duplicated_and_changed_rows_fail() {
        let earlier = with_rows(&[Some("a"), None]);

        assert!(failures(&earlier, &with_rows(&[None, Some("a")])).is_empty());
        for rows in [&[Some("a")][..], &[Some("a"), Some("a"), None], &[Some("a"), Some("NULL")]] {
            assert_eq!(failures(&earlier, &with_rows(rows)), ["rows of t"], "{rows:?}");
        }
        assert_eq!(failures(&earlier, &Outcome::default()), ["columns of t", "rows of t"]);
    }

    #[test]
    fn changed_exit_code_fails() {
        let exit =
            |code: &str| Outcome { exits: [("check".into(), code.into())].into(), ..Outcome::default() };

        assert_eq!(failures(&exit("0"), &exit("3")), ["exit code of check"]);
    }

    #[test]
    fn cost_fails_if_it_doubles_beyond_the_noise() {
        let logins = |amount| Outcome {
            costs: [("logins".into(), Cost { amount, noise: 20 })].into(),
            ..Outcome::default()
        };

        assert_eq!(failures(&logins(30), &logins(60)), ["logins"]);
        for (earlier, current) in [(30, 59), (2, 22), (60, 30)] {
            assert!(failures(&logins(earlier), &logins(current)).is_empty(), "{earlier} and {current}");
        }
    }

    #[test]
    fn limit_replaces_the_rule_against_doubling() {
        let locks = |amount| Outcome {
            costs: [("locks".into(), Cost { amount, noise: 0 })].into(),
            ..Outcome::default()
        };
        let verdict = |name: &str, limit, earlier, current| {
            let findings = between(&locks(earlier), &locks(current), &[(name.into(), limit)].into(), false);
            findings.into_iter().find(Finding::fails).map(|finding| finding.verdict)
        };

        assert_eq!(verdict("locks", Limit::AtMost(5), 1, 5), None);
        assert_eq!(verdict("locks", Limit::AtMost(5), 6, 6), Some(Verdict::Exceeded));
        assert_eq!(verdict("locks", Limit::TimesEarlier(1.5), 10, 15), None);
        assert_eq!(verdict("locks", Limit::TimesEarlier(1.5), 10, 16), Some(Verdict::Exceeded));
        assert_eq!(verdict("lock", Limit::AtMost(5), 1, 1), Some(Verdict::Error));
    }

    #[test]
    fn harm_to_others_fails_even_if_the_earlier_release_does_it_too() {
        let replica = |has_passed| {
            let check = Check { has_passed, summary: String::new(), details: Vec::new() };
            Outcome { checks: [("replica".into(), check)].into(), ..Outcome::default() }
        };

        assert_eq!(failures(&replica(true), &replica(false)), ["replica"]);
        assert_eq!(failures(&replica(false), &replica(false)), ["replica"]);
        assert!(failures(&replica(false), &replica(true)).is_empty());
    }

    #[test]
    fn limit_applies_even_if_the_earlier_release_stalls() {
        let stalled = Outcome { stall: Some("the process ended".into()), ..Outcome::default() };
        let mut current = Outcome::default();
        current.add_cost("locks", 6, 0);

        let findings = between(&stalled, &current, &[("locks".into(), Limit::AtMost(5))].into(), false);

        let verdicts = Vec::from_iter(findings.into_iter().map(|finding| finding.verdict));
        assert_eq!(verdicts, [Verdict::Better, Verdict::Exceeded]);
    }

    #[test]
    fn stall_fails_even_if_the_earlier_release_stalls_too() {
        let finished = Outcome::default();
        let stalled = Outcome { stall: Some("a partition stopped".into()), ..Outcome::default() };

        assert_eq!(failures(&finished, &stalled), ["progress"]);
        assert_eq!(failures(&stalled, &stalled), ["progress"]);
        assert!(failures(&stalled, &finished).is_empty());
    }
}
