//! Generates the commented TOML files that list the options. `oncesink config` reads the defaults from them.

use toml::{Table, Value};

use super::{OptionCatalog, OptionDescription, OptionValueType, paragraphs};

const INTRODUCTION: &str = r#"# The options of a sink, with their defaults. This file is generated from src/options/options.toml.
# docs/reference/configuration.md describes each option in full, and which options can be combined.
#
# Any option can be set by an environment variable, such as ONCESINK_SINKS__EXAMPLE__BATCH__ROWS=5000.
# Write a list with commas, or in TOML syntax: ONCESINK_SINKS__EXAMPLE__TOPICS='["a", "^b{1,2}"]'.
# In a topic name, replace each character other than a letter or digit with an underscore:
# ONCESINK_SINKS__EXAMPLE__TABLES__SHOP_ORDERS__TABLE. `oncesink config` prints the effective configuration.
#
# In any string, ${file:/path} and ${env:NAME} are replaced when the file is read. For a literal ${, write $${.
"#;

/// The values that the files give to options which always have a value, but no fixed default.
const SAMPLE: &str = "
kafka.brokers = 'localhost:9092'
sinks.example.topics = ['example']
sinks.example.group = 'oncesink-example'
sinks.example.target = { kind = 'postgres', url = 'postgres://app@localhost/shop' }
relays.example.topic = '${aggregate_type}.events'
relays.example.source = { kind = 'postgres', url = 'postgres://app@db/shop' }
";

/// Returns the path and the text of each file.
pub(super) fn files(catalog: &OptionCatalog) -> [(&'static str, String); 4] {
    let active = |title, place| section(catalog, title, place, true);
    let commented = |title, place| section(catalog, title, place, false);

    let sink = [
        INTRODUCTION.to_owned(),
        active("Kafka clients", "kafka"),
        commented("Schema registry", "schema_registry"),
        active("HTTP server", "http"),
        active("Sink options", "sinks.example"),
        active("Batches", "sinks.example.batch"),
        active("Targets", "sinks.example.target"),
    ]
    .concat();

    let relay = [
        active("Relay options", "relays.example"),
        active("Relay sources", "relays.example.source"),
        active("Relay batches", "relays.example.batch"),
        active("Outbox columns", "relays.example.columns"),
    ];
    // A custom sink has no table mapping.
    let mapping = commented("Table mappings", "sinks.example.table");

    [
        ("docs/reference.toml", format!("{sink}{mapping}")),
        ("framework/engine/src/config/reference.toml", sink),
        ("framework/engine/src/config/relay.toml", relay.concat().trim_start().to_owned()),
        ("framework/mapping/src/reference.toml", mapping),
    ]
}

fn section(catalog: &OptionCatalog, title: &str, place: &str, is_active: bool) -> String {
    let sample = Value::Table(toml::from_str::<Table>(SAMPLE).unwrap());
    let sample = place.split('.').try_fold(&sample, |table, key| table.get(key));

    let mut text = format!("\n{}[{place}]\n", if is_active { "" } else { "# " });
    for option in &catalog.section(title).expect(title).options {
        let name = &option.name;
        let has_own_section = is_active && matches!(option.types[..], [OptionValueType::OptionSection(_)]);
        let sample = sample.and_then(|table| table.get(name));
        if option.connector || has_own_section || sample.is_some_and(Value::is_table) {
            continue;
        }

        // librdkafka supplies this default, and other options are valid only together with a second one.
        let can_be_set = is_active && option.example.len() == 1 && name != "receive.message.max.bytes";
        let (remark, line) = match (sample, &option.default) {
            (Some(value), _) => ("", format!("{name} = {value}")),
            (None, Some(value)) if can_be_set => ("", format!("{name} = {value}")),
            (None, Some(value)) => (" Default:", format!("# {name} = {value}")),
            (None, None) => (" Example:", format!("# {}", option.example[0])),
        };

        for comment in super::page::wrapped(&(summary(option) + remark)).lines() {
            text += &format!("## {comment}\n");
        }
        text += &format!("{line}\n");
    }
    text
}

/// Returns the first sentence of an option's description, and its allowed values.
fn summary(option: &OptionDescription) -> String {
    let about = paragraphs(&option.about).swap_remove(0);
    let sentence = about.split_inclusive(". ").next().unwrap_or_default().trim_end();
    let values: Vec<&str> = option.values.iter().map(|(value, _)| value.as_str()).collect();
    if values.is_empty() { sentence.to_owned() } else { format!("{sentence} Values: {}.", values.join(", ")) }
}
