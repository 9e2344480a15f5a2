//! Sets the options with which oncesink stores the same values as the connector.

use toml::Table;

use super::ConnectorVendor;
use super::converters::{JSON, NULL_DEFAULT, is_string};
use super::draft::ConfigDraft;
use super::settings::ConnectorSettings;
use super::transforms::{TransformChain, TransformEquivalent, TransformOptions};

const TIMESTAMP_CONVERTER: &str = "timestamp_converter";

pub(super) fn translate(
    settings: &mut ConnectorSettings,
    draft: &mut ConfigDraft,
    vendor: ConnectorVendor,
    chain: &TransformChain,
) {
    let sink = if vendor == ConnectorVendor::Debezium { "debezium-jdbc" } else { "confluent-jdbc" };
    let mut lines = vec![draft.rows.set("convert_like", sink)];
    // SQLite stores a number unrounded, whatever the type of its column is.
    lines.extend((draft.kind != "sqlite").then(|| draft.rows.set("round", true)));
    let says = "values are stored as the connector stored them, and check names the columns that differ";
    settings.remark("(values)", format!("{}: {says}", lines.join(", ")));

    let converter = settings.get("value.converter");
    let by_converter = match converter.as_deref() {
        Some(JSON) => replaces_nulls(settings, &format!("value.converter.{NULL_DEFAULT}")),
        other => other.is_none(),
    };
    let by_sink = match vendor {
        ConnectorVendor::Debezium => false,
        ConnectorVendor::Confluent => replaces_nulls(settings, NULL_DEFAULT),
        ConnectorVendor::Aiven => true,
    };
    let causes =
        [(by_sink, "the sink"), (chain.replaces_nulls, "a transform"), (by_converter, "JsonConverter")];
    if let Some((_, cause)) = causes.iter().find(|(applies, _)| *applies)
        && !converter.is_some_and(|class| is_string(&class))
    {
        let line = draft.rows.set("schema_defaults", true);
        settings.remark("(nulls)", format!("{line}: {cause} replaces a null with the default in its schema. Remove this line to write NULL"));
    }
}

/// Reads `replace.null.with.default`, which converters, transforms and Confluent's sink have.
pub(super) fn replaces_nulls(settings: &mut ConnectorSettings, key: &str) -> bool {
    let replaces = settings.flag(key) != Some(false);
    settings
        .take(key, "schema_defaults is set if the value converter, a transform or the sink replaces nulls");
    replaces
}

impl TransformChain {
    pub(super) fn convert_time(&mut self, options: &mut TransformOptions<'_>) -> TransformEquivalent {
        let field = options.required("field")?;
        options.required("target.type")?;
        let target = options.one_of("target.type", &["timestamp", "date", "time", "unix", "string"]);
        let precision =
            options.one_of("unix.precision", &["seconds", "milliseconds", "microseconds", "nanoseconds"]);
        let format = options.get("format");

        let settings = [
            ("target", target.or(Some("timestamp"))),
            ("format", format.as_deref()),
            ("precision", precision),
        ];
        let transform: Table =
            settings.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?.into()))).collect();

        // The parser of the configuration file knows which formats are supported.
        let probe = serde_json::json!({ "columns": { "c": { TIMESTAMP_CONVERTER: transform } } });
        serde_json::from_value::<oncesink::plan::TableMappingSection>(probe)
            .map_err(|error| error.to_string())?;

        if self.computed_fields().any(|computed| *computed == field) {
            return Err(format!("{field} is masked or cast by an earlier transform"));
        }
        if self.has(&field)
            && self
                .columns
                .entry(field.clone())
                .or_default()
                .insert(TIMESTAMP_CONVERTER.to_owned(), transform.into())
                .is_some()
        {
            return Err(format!("{field} is also converted by an earlier transform"));
        }

        Ok(match format {
            Some(format) if format.contains("SSSS") => {
                "timestamp_converter in columns. As in Connect, S counts milliseconds, so .123456 adds two \
                 minutes. Remove the option to read ISO 8601 correctly"
            }
            _ => "timestamp_converter in columns",
        })
    }
}
