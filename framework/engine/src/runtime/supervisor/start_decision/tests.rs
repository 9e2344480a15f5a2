//! Compares the decision for every combination of the evidence with a table of cases.

use super::*;

const TIME: StartPolicy = StartPolicy::Timestamp(1_000);

/// The first row that matches applies. A row names the facts that must hold, and with `!` those that must
/// not.
const CASES: &[(&str, Decision)] = &[
    ("stored foreign harmful", Decision::StopOvertaken),
    ("stored", Decision::Continue),
    ("awaited foreign", Decision::RefuseForeign),
    ("awaited", Decision::FirstStart),
    ("start=none", Decision::AwaitPosition),
    ("start=group lost", Decision::RefuseLost),
    ("start=group mirroring mirrored !volatile", Decision::RefuseLost),
    ("start=group mirroring mirrored harmful", Decision::RefuseLost),
    ("start=group", Decision::TakeOver),
    ("foreign", Decision::RefuseForeign),
    ("unknown !mirroring", Decision::FirstStart),
    ("unknown !mirrored", Decision::FirstStart),
    ("lost !volatile", Decision::RefuseLost),
    ("!empty", Decision::RefuseLost),
    ("volatile harmful start=earliest !expired", Decision::StartOver(StartPolicy::Earliest)),
    ("volatile harmful on_expired=stop", Decision::RefuseIncomplete),
    ("volatile harmful on_expired=earliest", Decision::StartOver(StartPolicy::Earliest)),
    ("volatile harmful on_expired=latest", Decision::StartOver(StartPolicy::Latest)),
    ("start=earliest", Decision::StartOver(StartPolicy::Earliest)),
    ("start=time", Decision::StartOver(TIME)),
    ("start=latest", Decision::RefuseLost),
];

/// Returns every combination of the evidence, with the names of the facts that hold in it.
fn combinations() -> Vec<(Evidence, Vec<&'static str>)> {
    let histories = [
        (History::Stored, "stored"),
        (History::Awaited, "awaited"),
        (History::Lost, "lost"),
        (History::Unknown, "unknown"),
    ];
    let starts = [
        (StartOption::Policy(StartPolicy::Earliest), "start=earliest"),
        (StartOption::Policy(StartPolicy::Latest), "start=latest"),
        (StartOption::Policy(TIME), "start=time"),
        (StartOption::Group, "start=group"),
        (StartOption::None, "start=none"),
    ];
    let expiries = [
        (OnExpired::Stop, "on_expired=stop"),
        (OnExpired::Continue(StartPolicy::Earliest), "on_expired=earliest"),
        (OnExpired::Continue(StartPolicy::Latest), "on_expired=latest"),
    ];
    let flags = ["mirroring", "volatile", "foreign", "mirrored", "expired", "harmful", "empty"];

    let mut all = Vec::new();
    for (history, history_name) in histories {
        for (start, start_name) in starts {
            for (on_expired, expiry_name) in expiries {
                for bits in 0..1 << flags.len() {
                    let mut facts = vec![history_name, start_name, expiry_name];
                    facts.extend((0..flags.len()).filter(|nth| bits & (1 << nth) != 0).map(|nth| flags[nth]));

                    let has = |fact| facts.contains(&fact);
                    let evidence = Evidence {
                        history,
                        start,
                        on_expired,
                        mirror_offsets: has("mirroring"),
                        is_volatile: has("volatile"),
                        has_foreign_progress: has("foreign"),
                        has_mirrored_offsets: has("mirrored"),
                        has_expired_records: has("expired"),
                        target: TargetFacts {
                            is_repeat_harmful: has("harmful"),
                            is_known_empty: has("empty"),
                            ..TargetFacts::UNKNOWN
                        },
                    };
                    all.push((evidence, facts));
                }
            }
        }
    }
    all
}

#[test]
fn every_combination_of_the_evidence_follows_its_first_matching_case() {
    let mut uses = [0; CASES.len()];
    for (evidence, facts) in combinations() {
        let holds = |fact: &str| facts.contains(&fact.trim_start_matches('!')) != fact.starts_with('!');
        let nth = CASES.iter().position(|(case, _)| case.split(' ').all(holds)).expect("a case");

        assert_eq!(decide(&evidence), CASES[nth].1, "{facts:?}");
        uses[nth] += 1;
    }
    assert!(!uses.contains(&0), "a case is hidden by earlier ones: {uses:?}");
}

#[test]
fn evidence_that_is_not_collected_cannot_change_the_decision() {
    for (evidence, facts) in combinations() {
        let mut collected = evidence;
        if !evidence.needs_target() {
            collected.target = TargetFacts::UNKNOWN;
        }
        if evidence.history == History::Stored {
            collected.target.is_known_empty = false;
        }
        collected.has_expired_records &= evidence.is_volatile && evidence.history != History::Stored;

        assert_eq!(decide(&collected), decide(&evidence), "{facts:?}");
    }
}
