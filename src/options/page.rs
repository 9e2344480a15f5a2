//! Generates `docs/reference/configuration.md`.

use super::{OptionCatalog, OptionDescription, OptionValueType, anchor, paragraphs};

const WIDTH: usize = 100;

pub(super) fn page(options: &OptionCatalog) -> String {
    let mut blocks = vec![include_str!("introduction.txt").trim_end().to_owned()];
    for section in &options.sections {
        blocks.push(format!("## {}", section.title));
        blocks.extend(paragraphs(&section.about).iter().map(|paragraph| wrapped(paragraph)));
        blocks.extend(section.options.iter().flat_map(option));
    }
    blocks.join("\n\n") + "\n"
}

fn option(option: &OptionDescription) -> Vec<String> {
    let mut blocks = vec![format!("### `{}`", option.name)];
    blocks.extend(paragraphs(&option.about).iter().map(|paragraph| wrapped(paragraph)));
    blocks.push(wrapped(&facts(option)));
    if !option.values.is_empty() {
        let rows: Vec<_> =
            option.values.iter().map(|(value, about)| format!("| `{value}` | {about} |")).collect();
        blocks.push(format!("| Value | Meaning |\n|---|---|\n{}", rows.join("\n")));
    }
    blocks
}

/// Returns the type, the default and the example. The example is left out if the other facts imply it.
fn facts(option: &OptionDescription) -> String {
    let range = option.range.map(|(least, most)| format!(" ({least} to {most})")).unwrap_or_default();
    let types = alternatives(&option.types).replace("integer", &format!("integer{range}"));
    let mut facts = format!("Type: {types}.");

    let default = option.default.as_ref().map(|default| format!("`{default}`"));
    if let Some(default) = default.as_ref().or(option.omitted.as_ref()) {
        facts += &match default.strip_prefix("none; this option is required") {
            Some(condition) => format!(" Required{condition}."),
            None => format!(" Default: {default}."),
        };
    }

    let lines: Vec<String> = option.example.iter().map(|line| format!("`{line}`")).collect();
    let (example, needed) = lines.split_first().expect("every option has an example");
    let type_shows_form = matches!(
        option.types[..],
        [OptionValueType::Boolean | OptionValueType::Duration | OptionValueType::OptionSection(_)]
    );
    if !type_shows_form && default.is_none() && option.values.is_empty() {
        facts += &match needed {
            [] => format!(" Example: {example}."),
            _ => format!(" Example: {example}, with {}.", needed.join(" and ")),
        };
    }
    facts
}

fn alternatives(types: &[OptionValueType]) -> String {
    let names: Vec<String> = types.iter().map(name).collect();
    let has_inner_choice = names.iter().any(|name| name.contains(" or "));
    names.join(if has_inner_choice { "; or " } else { " or " })
}

fn name(kind: &OptionValueType) -> String {
    match kind {
        OptionValueType::String => "string".to_owned(),
        OptionValueType::Integer => "integer".to_owned(),
        OptionValueType::Boolean => "boolean".to_owned(),
        OptionValueType::Duration => "duration".to_owned(),
        OptionValueType::Size => "size".to_owned(),
        OptionValueType::Scalar => "string, number or boolean".to_owned(),
        OptionValueType::Any => "any value".to_owned(),
        OptionValueType::OptionSection(title) => format!("[table](#{})", anchor(title)),
        OptionValueType::List(item) => match &**item {
            OptionValueType::OptionSection(title) => format!("list of [tables](#{})", anchor(title)),
            item => format!("list of {}s", name(item)),
        },
        OptionValueType::Map(values) if matches!(values[..], [OptionValueType::Any]) => {
            "table whose values can have any type".to_owned()
        }
        OptionValueType::Map(values) => format!("table in which each value is a {}", alternatives(values)),
    }
}

/// Wraps a paragraph, but not inside a code span.
pub(super) fn wrapped(paragraph: &str) -> String {
    let mut in_code = false;
    let words = paragraph.split(|letter: char| {
        in_code ^= letter == '`';
        letter == ' ' && !in_code
    });
    let mut lines: Vec<String> = Vec::new();
    for word in words {
        match lines.last_mut() {
            Some(line) if line.len() + word.len() < WIDTH => *line += &format!(" {word}"),
            _ => lines.push(word.to_owned()),
        }
    }
    lines.join("\n")
}
