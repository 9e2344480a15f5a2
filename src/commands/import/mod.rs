//! `import`: our file from that of a JDBC sink of Kafka Connect.
//!
//! Invariant: every setting gets a verdict, and one that nobody knows is refused. With a refusal nothing is written: a file that lacks a transform would run, and
//! write other rows. Must not: contact anybody, or print a secret.

mod converters;
mod database;
mod draft;
mod expressions;
mod kafka;
mod needless;
mod read;
mod registry;
mod rows;
mod settings;
mod strimzi;
mod tables;
#[cfg(test)]
mod tests;
mod transforms;
mod unwrap;

use std::io::{ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use oncesink::command_hints::command;
use oncesink::config::{Config, Known, Librdkafka};
use serde_json::json;

use self::draft::Draft;
use self::read::Role;
use self::settings::Settings;
use crate::arguments::ImportArgs;
use crate::exit::{Exit, Failed};
use crate::options::schema;
use crate::output::Output;
use crate::registry::Registry;
use crate::terminal::Terminal;

/// Whose JDBC sink it is.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Maker {
    Debezium,
    Confluent,
    Aiven,
}

pub(crate) fn run(
    import: &ImportArgs,
    path: &Path,
    registry: &Registry,
    output: Output,
) -> Result<Exit, Failed> {
    let mut settings = read::file(&import.connector, Role::Connector)?;
    if let Some(worker) = &import.worker {
        settings.inherit(read::file(worker, Role::Worker)?);
    }
    let text = translate(&mut settings, import.brokers.as_deref(), registry)?;
    create(path, &format!("{}{text}", schema::DIRECTIVE))?;
    let schema =
        schema::write_beside(path).map(|schema| format!("wrote {} for your editor\n", schema.display()));
    let schema = schema.unwrap_or_default();
    let verdicts = settings.verdicts();
    let rows: Vec<_> = verdicts
        .iter()
        .map(|one| vec![one.setting.clone(), one.verdict.to_owned(), one.says.clone()])
        .collect();
    let (file, migrate, check) = (path.display().to_string(), command("migrate"), command("check"));
    let next = format!("wrote {file}\n{schema}next: {migrate}\nthen: stop the connector\nthen: {check}");
    let lines = Terminal::stdout().table(&rows) + &next;
    output.print(&json!({ "file": file, "settings": verdicts }), &lines)?;
    Ok(Exit::Done)
}

/// The text of a file that this program reads.
fn translate(settings: &mut Settings, brokers: Option<&str>, registry: &Registry) -> Result<String, Failed> {
    let maker = maker(settings).ok_or_else(|| settings.refusals())?;
    let mut draft = Draft::default();
    kafka::translate(settings, &mut draft, brokers);
    database::translate(settings, &mut draft);
    let chain = transforms::read(settings, draft.kind);
    tables::translate(settings, &mut draft, maker, &chain);
    rows::translate(settings, &mut draft, maker, chain);
    needless::judge(settings, maker);
    if settings.is_refused() {
        return Err(settings.refusals());
    }
    let text = draft.text();
    let known = Known { kafka: &Librdkafka, kinds: &registry.kinds() };
    // Secrets need not be at hand where the file is made.
    let environment = settings.variables().map(|name| (name.to_owned(), "secret".to_owned())).collect();
    let config = Config::parse(&text, "the new file", &environment, &known).map_err(Failed::from);
    config.and_then(|config| registry.check(&config)).map_err(|failed| {
        Failed::configuration(format!(
            "these settings result in an invalid configuration, so nothing was written:\n{failed}"
        ))
    })?;
    Ok(text)
}

fn maker(settings: &mut Settings) -> Option<Maker> {
    const KEY: &str = "connector.class";
    let (maker, whose) = match settings.get(KEY).as_deref() {
        Some("io.debezium.connector.jdbc.JdbcSinkConnector") => (Maker::Debezium, "Debezium's"),
        Some("io.confluent.connect.jdbc.JdbcSinkConnector") => (Maker::Confluent, "Confluent's"),
        Some("io.aiven.connect.jdbc.JdbcSinkConnector") => (Maker::Aiven, "Aiven's"),
        None => {
            settings.refuse(
                KEY,
                "is missing. The file must be a Java properties file, the JSON of the Connect REST API with \
                 nothing else around it, or a Strimzi KafkaConnector",
            );
            return None;
        }
        Some(_) => {
            settings.refuse(KEY, "must be the full name of a JdbcSinkConnector, in io.debezium.connector.jdbc, io.confluent.connect.jdbc or io.aiven.connect.jdbc");
            return None;
        }
    };
    settings.replace(KEY, format!("oncesink, in place of {whose} JDBC sink"));
    Some(maker)
}

/// For its owner alone, since it may hold passwords.
fn create(path: &Path, text: &str) -> Result<(), Failed> {
    let failed = |error: std::io::Error| match error.kind() {
        ErrorKind::AlreadyExists => {
            Failed::refused(format!("{} already exists. Specify another file with --config", path.display()))
        }
        _ => Failed::preflight(format!("{} cannot be written: {error}", path.display())),
    };
    let mut file =
        std::fs::File::options().write(true).create_new(true).mode(0o600).open(path).map_err(failed)?;
    file.write_all(text.as_bytes()).map_err(|error| {
        // Half a file may be a valid one.
        let _ = std::fs::remove_file(path);
        failed(error)
    })
}
