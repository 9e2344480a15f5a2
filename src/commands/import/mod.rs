//! `import`: converts the configuration of a Kafka Connect JDBC sink into an oncesink configuration file.
//!
//! Invariant: every setting is reported as taken, replaced or refused. An unknown setting is refused if some
//! part of Connect may read it. If any setting is refused, at most a draft is written, because a file that
//! lacks a transform would run but write different rows. This command must not contact any server or print a
//! secret.

mod cloud;
mod converters;
mod database;
mod draft;
mod environment;
mod expressions;
mod extract_topic;
mod jaas;
mod kafka;
mod kerberos;
mod kubernetes;
mod read;
mod registry;
mod remaining;
mod rows;
mod settings;
mod stores;
mod strimzi;
mod tables;
#[cfg(test)]
mod tests;
mod times;
mod tokens;
mod transforms;
mod unresolved;
mod unwrap;
mod values;

use std::io::{ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use oncesink::command_hints::command;
use oncesink::config::{Config, LibrdkafkaValidator, SupportedKindsAndProperties};
use serde_json::json;

use self::draft::ConfigDraft;
use self::read::ConnectFileRole;
use self::settings::ConnectorSettings;
use crate::arguments::ImportArgs;
use crate::exit::{CliError, Exit};
use crate::options::schema;
use crate::output::ResultPrinter;
use crate::registry::ConnectorRegistry;
use crate::terminal::Terminal;

/// The vendor of the JDBC sink connector that is imported.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ConnectorVendor {
    Debezium,
    Confluent,
    Aiven,
}

pub(crate) fn run(
    import: &ImportArgs,
    config_path: &Path,
    registry: &ConnectorRegistry,
    output: ResultPrinter,
) -> Result<Exit, CliError> {
    let mut settings = read::file(&import.connector, ConnectFileRole::Connector)?;
    if let Some(worker) = &import.worker {
        settings.inherit(read::file(worker, ConnectFileRole::Worker)?);
    }
    let mut draft = ConfigDraft { is_in_directory: config_path.is_dir(), ..ConfigDraft::default() };
    let text = match translate(&mut settings, &mut draft, import.brokers.as_deref(), registry) {
        Ok(text) => text,
        // The file is not that of a JDBC sink, so there is nothing to draft.
        Err(failed) if draft.name.is_empty() => return Err(failed),
        Err(_) if import.draft => {
            let path = super::shared::new_file::choose_path(config_path, &draft.name)?;
            return Err(unresolved::write(&mut settings, &mut draft, &path));
        }
        Err(failed) => {
            let hint = "To finish the configuration by hand instead, add --draft";
            return Err(CliError::new(failed.exit, format!("{failed}\n{hint}")));
        }
    };

    let text = format!("{}{text}", schema::DIRECTIVE);
    let path = &super::shared::new_file::choose_path(config_path, &draft.name)?;
    super::shared::new_file::check_conflicts(config_path, path, &text)?;
    create(path, &text)?;

    let schema =
        schema::write_beside(path).map(|schema| format!("wrote {} for your editor\n", schema.display()));
    let schema = schema.unwrap_or_default();
    let outcomes = settings.outcomes();
    let rows: Vec<_> = outcomes
        .iter()
        .map(|one| vec![one.setting.clone(), one.verdict.to_owned(), one.says.clone()])
        .collect();

    let file = path.display().to_string();
    let steps = [
        command("verify --before-takeover --allow-unverified"),
        "stop the connector, and repeat that command".to_owned(),
        command("migrate"),
        command("check"),
    ];
    let commands = settings.commands();
    let first = String::from_iter(commands.iter().map(|command| format!("first: {command}\n")));
    let next = format!("wrote {file}\n{schema}{first}next: {}", steps.join("\nthen: "));
    let lines = Terminal::stdout().table(&rows) + &next;
    output.print(&json!({ "file": file, "settings": outcomes, "commands": commands }), &lines)?;
    Ok(Exit::Done)
}

/// Converts the settings into the text of a configuration file, and validates that text.
fn translate(
    settings: &mut ConnectorSettings,
    draft: &mut ConfigDraft,
    brokers: Option<&str>,
    registry: &ConnectorRegistry,
) -> Result<String, CliError> {
    let vendor = vendor(settings).ok_or_else(|| settings.refusals())?;

    kafka::translate(settings, draft, brokers);
    database::translate(settings, draft, &registry.kinds());
    let chain = transforms::read(settings, draft.kind);
    tables::translate(settings, draft, vendor, &chain);
    values::translate(settings, draft, vendor, &chain);
    rows::translate(settings, draft, vendor, chain);
    remaining::translate(settings, vendor);
    if settings.is_refused() {
        return Err(settings.refusals());
    }

    let text = draft.text();
    let known = SupportedKindsAndProperties { kafka: &LibrdkafkaValidator, kinds: &registry.kinds() };
    // The secrets need not be available on the machine that runs the import.
    let environment = settings.variables().collect();
    let checked = settings.without_mounted_files(&text);
    let config = Config::parse(&checked, "the new file", &environment, &known).map_err(CliError::from);
    config.and_then(|config| registry.check(&config)).map_err(|failed| {
        settings.refuse("(result)", failed.message.as_str());
        CliError::configuration(format!(
            "these settings result in an invalid configuration, so nothing was written:\n{failed}"
        ))
    })?;
    Ok(text)
}

fn vendor(settings: &mut ConnectorSettings) -> Option<ConnectorVendor> {
    const KEY: &str = "connector.class";
    let (vendor, whose) = match settings.get(KEY).as_deref() {
        Some("io.debezium.connector.jdbc.JdbcSinkConnector") => (ConnectorVendor::Debezium, "Debezium's"),
        Some("io.confluent.connect.jdbc.JdbcSinkConnector") => (ConnectorVendor::Confluent, "Confluent's"),
        Some("io.aiven.connect.jdbc.JdbcSinkConnector") => (ConnectorVendor::Aiven, "Aiven's"),
        None => {
            settings.refuse(
                KEY,
                "is missing. The file must be a Java properties file, the JSON of the Connect REST API with \
                 nothing else around it, or a Kubernetes resource of Strimzi or Confluent",
            );
            return None;
        }
        Some(class @ ("PostgresSink" | "MySqlSink")) => {
            cloud::rewrite(settings, if class == "MySqlSink" { "mysql" } else { "postgresql" });
            settings.refuse(KEY, cloud::UNRESOLVED);
            return Some(ConnectorVendor::Confluent);
        }
        Some(class) => {
            const FULL_NAME: &str = "must be the full name of a JdbcSinkConnector, in \
                                     io.debezium.connector.jdbc, io.confluent.connect.jdbc or io.aiven.connect.jdbc";
            if !class.to_lowercase().contains("jdbcsink") {
                settings.refuse(KEY, FULL_NAME);
                return None;
            }

            // Connect accepts a short name, which does not tell the vendor. Only Debezium has this setting.
            let (vendor, whose) = if settings.has("connection.username") {
                (ConnectorVendor::Debezium, "Debezium's")
            } else {
                (ConnectorVendor::Confluent, "Confluent's")
            };
            settings.refuse(KEY, format!("{FULL_NAME}. A draft assumes {whose} sink"));
            return Some(vendor);
        }
    };
    settings.replace(KEY, format!("oncesink, in place of {whose} JDBC sink"));
    Some(vendor)
}

/// Creates the configuration file. Only its owner can read it, because it may contain passwords.
fn create(path: &Path, text: &str) -> Result<(), CliError> {
    let failed = |error: std::io::Error| match error.kind() {
        ErrorKind::AlreadyExists => CliError::refused(format!(
            "{} already exists. Specify another file with --config",
            path.display()
        )),
        _ => CliError::preflight(format!("{} cannot be written: {error}", path.display())),
    };
    let mut file =
        std::fs::File::options().write(true).create_new(true).mode(0o600).open(path).map_err(failed)?;
    file.write_all(text.as_bytes()).map_err(|error| {
        // Remove a partly written file, because it might be a valid configuration.
        let _ = std::fs::remove_file(path);
        failed(error)
    })
}
