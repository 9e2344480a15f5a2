//! The reference page of the decisions agrees with the code. The tests that follow each answer compare the
//! answers with their cases.

use oncesink::internal::Decision;
use oncesink_test_support::documents::Page;

/// What the page says about one decision.
pub(crate) struct DecisionEntry {
    name: String,
    /// The text of the entry, in a single line.
    text: String,
    /// The first cell of each row in the table of answers.
    pub(crate) answers: Vec<String>,
}

impl DecisionEntry {
    fn all() -> Vec<Self> {
        let page = Page::read("docs/reference/decisions.md");
        page.text.split("\n### ").skip(1).map(Self::parse).collect()
    }

    pub(crate) fn of(decision: Decision) -> Self {
        Self::all()
            .into_iter()
            .find(|entry| entry.name == decision.name())
            .expect("an entry for each decision")
    }

    fn parse(section: &str) -> Self {
        let (heading, body) = section.split_once('\n').expect("a heading and a text");
        let table = body.lines().skip_while(|line| *line != "| Answer | Effect on the rows |").skip(2);
        let first_cell = |row: &str| Some(row.strip_prefix("| ")?.split(" | ").next()?.to_owned());

        Self {
            name: heading.trim_matches('`').to_owned(),
            text: Vec::from_iter(body.split_whitespace()).join(" "),
            answers: table.map_while(first_cell).collect(),
        }
    }
}

#[test]
fn every_decision_has_an_entry_with_answers() {
    let entries = DecisionEntry::all();

    let names = Vec::from_iter(entries.iter().map(|entry| entry.name.as_str()));
    assert_eq!(names, Vec::from_iter(Decision::ALL.iter().map(|decision| decision.name())));
    for entry in &entries {
        assert!(!entry.answers.is_empty(), "{} has no answer", entry.name);
    }
}

#[test]
fn every_entry_names_the_code_of_its_bad_records_or_refuses_the_mapping() {
    for decision in Decision::ALL.iter().copied() {
        let text = DecisionEntry::of(decision).text;
        match text.split_once("with the code `").and_then(|(_, rest)| rest.split_once('`')) {
            Some((code, _)) => assert_eq!(code, decision.reason().code(), "{}", decision.name()),
            None => assert!(text.contains("is refused"), "{} does not say what stops", decision.name()),
        }
    }
}

#[test]
fn every_option_that_an_answer_sets_is_in_the_configuration_reference() {
    let reference = Page::read("docs/reference/configuration.md").text;
    let answers = Vec::from_iter(DecisionEntry::all().into_iter().flat_map(|entry| entry.answers));

    let code_spans = answers.iter().flat_map(|answer| answer.split('`').skip(1).step_by(2));
    let mut options = Vec::from_iter(code_spans.filter_map(|span| Some(span.split_once(" = ")?.0)));
    options.retain(|name| name.chars().all(|letter| letter.is_ascii_lowercase() || letter == '_'));
    // These are two tests of a condition, and a setting of MySQL.
    options.retain(|name| !["exists", "matches", "binlog_row_image"].contains(name));

    assert!(options.len() > 20, "{options:?}");
    for option in options {
        assert!(reference.contains(&format!("\n### `{option}`\n")), "{option}");
    }
}
