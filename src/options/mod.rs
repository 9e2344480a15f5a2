//! A description of every option of the configuration file, read from `options.toml`.
//!
//! The JSON Schema, the configuration reference and the commented TOML files are generated from it. It does
//! not take part in reading a configuration. The tests compare it with the code that does.

#[cfg(test)]
mod page;
#[cfg(test)]
mod reference_files;
pub(crate) mod schema;
#[cfg(test)]
mod tests;

use serde::Deserialize;

use crate::exit::CliError;

/// The contents of `options.toml`. The first section is the top level of the configuration file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct OptionCatalog {
    #[serde(rename = "section")]
    sections: Vec<OptionSection>,
}

/// A TOML table with a fixed set of options.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct OptionSection {
    title: String,
    about: String,
    /// Whether options other than the described ones are accepted.
    #[serde(default)]
    open: bool,
    #[serde(rename = "option")]
    options: Vec<OptionDescription>,
}

/// The documentation of one configuration option: its name, types, default and example.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct OptionDescription {
    name: String,
    /// The value has one of these types.
    types: Vec<OptionValueType>,
    about: String,
    /// The allowed strings and their meanings. A part in angle brackets stands for any text.
    #[serde(default)]
    values: Vec<(String, String)>,
    /// The least and the greatest integer.
    range: Option<(i64, i64)>,
    default: Option<toml::Value>,
    /// What applies when the option is omitted, if that is not a fixed value.
    omitted: Option<String>,
    /// Lines of TOML. The first sets the option, and the others set options that it needs.
    example: Vec<String>,
    /// Whether the connector reads the option, so that a custom connector may give it another meaning.
    #[serde(default)]
    connector: bool,
}

/// The type that the value of a configuration option can have.
#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum OptionValueType {
    String,
    Integer,
    Boolean,
    Duration,
    Size,
    /// A string, a number or a boolean.
    Scalar,
    Any,
    /// A table with the options of the section that has this title.
    #[serde(rename = "section")]
    OptionSection(String),
    List(Box<OptionValueType>),
    /// A table whose keys the user chooses. Each value has one of these types.
    Map(Vec<OptionValueType>),
}

impl OptionCatalog {
    fn read() -> Result<Self, CliError> {
        toml::from_str(include_str!("options.toml"))
            .map_err(|error| CliError::preflight(format!("the built-in list of options is invalid: {error}")))
    }

    fn section(&self, title: &str) -> Option<&OptionSection> {
        self.sections.iter().find(|section| section.title == title)
    }
}

/// Returns the anchor of a section in the reference, which is also its name in the schema.
fn anchor(title: &str) -> String {
    title.to_lowercase().replace(' ', "-")
}

/// Joins the lines of each paragraph.
fn paragraphs(text: &str) -> Vec<String> {
    text.split("\n\n").map(|paragraph| paragraph.split_whitespace().collect::<Vec<_>>().join(" ")).collect()
}
