//! Generates `docs/reference/configuration.md`.

use super::{OptionCatalog, OptionDescription, OptionValueType, anchor, paragraphs};

const WIDTH: usize = 100;

pub(super) fn page(options: &OptionCatalog) -> String {
    let mut blocks = vec![include_str!("introduction.txt").trim_end().to_owned()];
    for section in &options.sections {
        blocks.push(format!("## {}", section.title));
        blocks.extend(paragraphs(&section.about).iter().map(|paragraph| wrapped(paragraph, "")));
        blocks.extend(section.options.iter().flat_map(option));
    }
    blocks.join("\n\n") + "\n"
}

fn option(option: &OptionDescription) -> Vec<String> {
    let mut blocks = vec![format!("### `{}`", option.name)];
    blocks.extend(paragraphs(&option.about).iter().map(|paragraph| wrapped(paragraph, "")));
    let range = option.range.map(|(least, most)| format!(" ({least} to {most})")).unwrap_or_default();
    let default = match (&option.default, &option.omitted) {
        (Some(default), _) => format!("`{default}`"),
        (None, Some(omitted)) => omitted.clone(),
        (None, None) => "not set".to_owned(),
    };
    let lines: Vec<String> = option.example.iter().map(|line| format!("`{line}`")).collect();
    let (example, needed) = lines.split_first().expect("every option has an example");
    let needed = if needed.is_empty() { String::new() } else { format!(", with {}", needed.join(" and ")) };
    let facts = [
        format!("- Type: {}", alternatives(&option.types).replace("integer", &format!("integer{range}"))),
        format!("- Default: {default}"),
        format!("- Example: {example}{needed}"),
    ];
    blocks.push(facts.map(|fact| wrapped(&fact, "  ")).join("\n"));
    if !option.values.is_empty() {
        let rows: Vec<_> =
            option.values.iter().map(|(value, about)| format!("| `{value}` | {about} |")).collect();
        blocks.push(format!("| Value | Meaning |\n|---|---|\n{}", rows.join("\n")));
    }
    blocks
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
pub(super) fn wrapped(paragraph: &str, indent: &str) -> String {
    let mut in_code = false;
    let words = paragraph.split(|letter: char| {
        in_code ^= letter == '`';
        letter == ' ' && !in_code
    });
    let mut lines: Vec<String> = Vec::new();
    for word in words {
        match lines.last_mut() {
            Some(line) if line.len() + word.len() < WIDTH => *line += &format!(" {word}"),
            Some(_) => lines.push(format!("{indent}{word}")),
            None => lines.push(word.to_owned()),
        }
    }
    lines.join("\n")
}
