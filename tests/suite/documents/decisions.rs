//! Generates the reference page of the decisions, and checks that the manual has the current one.

use oncesink::internal::{Decision, DecisionScope};
use oncesink::plan::ManualSection;
use oncesink_test_support::documents::{Page, root};

use super::form::{WIDTH, anchor};

const PAGE: &str = "docs/reference/decisions.md";
const REGENERATE: &str = "ONCESINK_WRITE_MANUAL=1 scripts/test documents::decisions";

const INTRODUCTION: &str = r#"# Decisions

If a record or a table mapping can have several meanings, oncesink asks you to choose one. Its
message names the decision, and gives the answers:

```text
decision null_rows: public.lines: rows = "value.lines" is null or leads through a null, which may
mean that the stored rows were removed. To keep them, set null_rows = "keep". To delete them, set
null_rows = "delete"
```

Apply one answer, and restart the sink. The names are stable. In JSON, the log and the commands
`status`, `check`, `preview` and `dead-letters replay` show the name in the member `decision`.

A record that needs a decision is a [bad record](../operations/bad-records.md), with one of the
usual [reason codes](reason-codes.md). `on_bad_record = "skip"` drops it only if that code is not
`ambiguous`, `unread_field` or `lone_tombstone`.

After an [upgrade](../operations/upgrading.md), a sink can need a decision that it did not ask for
before. To go on writing the same rows, choose the answer whose effect names the *earlier builds*.
Some decisions have no such answer."#;

fn page() -> String {
    let sections = Decision::ALL.iter().copied().map(section);
    Vec::from_iter([INTRODUCTION.to_owned()].into_iter().chain(sections)).join("\n\n") + "\n"
}

fn section(decision: Decision) -> String {
    let code = decision.reason().code();
    let stop = match decision.scope() {
        DecisionScope::Record => format!("The record is bad, with the code `{code}`."),
        DecisionScope::Mapping => "The mapping is refused.".to_owned(),
        DecisionScope::MappingOrRecord => {
            format!("Either the mapping is refused, or the record is bad, with the code `{code}`.")
        }
    };
    let text = wrapped(&format!("{} {stop} See {}.", decision.situation(), link(decision.manual())));

    let rows = decision.answers().iter().map(|answer| format!("\n| {} | {} |", answer.action, answer.effect));
    format!(
        "## `{}`\n\n{text}\n\n| Answer | Effect on the rows |\n|---|---|{}",
        decision.name(),
        String::from_iter(rows)
    )
}

/// Returns a link with the text of the cited heading, or else with the title of the page.
fn link(section: ManualSection) -> String {
    let citation = section.to_string();
    let (page, wanted) = match citation.split_once("\" in ") {
        Some((heading, page)) => (page, Some(anchor(heading))),
        None => citation.split_once('#').map_or((&*citation, None), |(page, id)| (page, Some(id.to_owned()))),
    };

    let text = Page::read(page);
    let mut headings = text.prose().into_iter().map(|(_, line)| line).filter(|line| line.starts_with('#'));
    let heading =
        headings.find(|line| wanted.as_ref().is_none_or(|id| *id == anchor(line))).expect(&citation);

    let fragment = wanted.map(|id| format!("#{id}")).unwrap_or_default();
    format!("[{}]({}{fragment})", heading.trim_start_matches(['#', ' ']), page.replacen("docs", "..", 1))
}

/// Wraps a paragraph, but never within code.
fn wrapped(paragraph: &str) -> String {
    let mut is_in_code = false;
    let words = paragraph.split(|letter: char| {
        is_in_code ^= letter == '`';
        letter == ' ' && !is_in_code
    });

    let mut lines: Vec<String> = Vec::new();
    for word in words {
        match lines.last_mut() {
            Some(line) if line.len() + word.len() < WIDTH => line.extend([" ", word]),
            _ => lines.push(word.to_owned()),
        }
    }
    lines.join("\n")
}

#[test]
fn the_reference_page_is_current() {
    if std::env::var_os("ONCESINK_WRITE_MANUAL").is_some() {
        std::fs::write(root().join(PAGE), page()).expect(PAGE);
    }
    assert!(Page::read(PAGE).text == page(), "{PAGE} is out of date. Run: {REGENERATE}");
}

#[test]
fn every_option_of_a_decision_is_in_the_configuration_reference() {
    let reference = Page::read("docs/reference/configuration.md").text;
    for option in Decision::ALL.iter().flat_map(|decision| decision.options()) {
        assert!(reference.contains(&format!("\n### `{option}`\n")), "{option}");
    }
}
