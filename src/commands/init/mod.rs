//! `init`: generates a first configuration and its table definitions from the records in the topics.
//!
//! Invariant: no existing file or table is changed, and a failed `init` leaves no file behind. It must not
//! join a consumer group, or write a password or a record value.

pub(crate) mod create;
mod files;
mod group;
mod replica;
pub(crate) mod time_zone;
mod topics;

use std::path::Path;

use oncesink::command_hints::command;
use oncesink::config::{Config, Environment, SinkSection, SupportedKindsAndProperties};
use oncesink::internal::command_hints::name_implied_sinks;
use oncesink::internal::offline::{self, toml_string};
use serde_json::json;

use self::create::DdlScript;
use self::files::{ExistingInitFiles, NewFilesGuard};
use self::replica::ExistingCopies;
use self::topics::SampledTopic;
use super::shared::new_file::tables_beside;
use super::shared::target_option::{PASSWORD, TargetOption};
use crate::exit::{CliError, Exit};
use crate::options::schema;
use crate::output::ResultPrinter;
use crate::partition_selector;
use crate::registry::ConnectorRegistry;
use crate::terminal::Terminal;

#[derive(Debug, clap::Args)]
pub(crate) struct InitArgs {
    /// Topic names, or regular expressions that begin with ^. The default is all topics whose names do not
    /// begin with an underscore
    #[arg(value_name = "TOPIC")]
    topics: Vec<String>,

    /// The Kafka bootstrap servers. Set other Kafka options in the environment, for example
    /// ONCESINK_KAFKA__SECURITY__PROTOCOL
    #[arg(long, value_name = "HOST:PORT", default_value = "localhost:9092")]
    brokers: String,

    /// The database URL, such as postgres://app@localhost/shop, mysql://app@localhost/shop or sqlite:shop.db
    #[arg(long, value_name = "URL", default_value = "sqlite:oncesink.db")]
    target: String,

    /// The schema registry URL, for topics in Avro, Protobuf or JSON Schema. Credentials are read from
    /// ONCESINK_SCHEMA_REGISTRY__USERNAME and ONCESINK_SCHEMA_REGISTRY__PASSWORD
    #[arg(long, value_name = "URL")]
    registry: Option<String>,

    /// Name the columns in snake case, so that the field orderId gets the column order_id
    #[arg(long)]
    snake_case: bool,

    /// Add the columns kafka_partition and kafka_offset, which trace each row to its record, even to the copy of
    /// a source table. Other new tables get them by default
    #[arg(long)]
    offsets: bool,

    /// Leave out the columns kafka_partition and kafka_offset
    #[arg(long, conflicts_with = "offsets")]
    no_offsets: bool,

    /// The names of the values in a line of CSV, separated by commas. The default is the names in a header line,
    /// or column_1, column_2 and so on
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    csv_fields: Vec<String>,

    /// Also create the target tables and the offsets table. Without this flag, init changes nothing in
    /// the database, and works even if it is unreachable. To review the SQL first, run `init` without this flag,
    /// and then repeat the command with it. The second command runs the existing SQL file, including your
    /// changes
    #[arg(long)]
    create: bool,
}

pub(crate) fn run(
    init: &InitArgs,
    config_path: &Path,
    known: &SupportedKindsAndProperties<'_>,
    registry: &ConnectorRegistry,
    output: ResultPrinter,
) -> Result<Exit, CliError> {
    let path =
        &super::shared::new_file::choose_path(config_path, init.topics.first().map_or("", String::as_str))?;
    let sql_path = tables_beside(path);
    let earlier = if init.create { ExistingInitFiles::read(path, &sql_path)? } else { None };
    if earlier.is_none() {
        files::must_be_new(&[path, &sql_path])?;
    }
    let mut target = TargetOption::from_url(&init.target, registry)?;
    let runtime = tokio::runtime::Runtime::new()
        .map_err(|error| CliError::preflight(format!("cannot start threads: {error}")))?;
    // Sinks and relays that the environment defines belong to another configuration file.
    let variables =
        std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let environment: Environment = variables
        .filter(|(name, _)| !name.starts_with("ONCESINK_SINKS__") && !name.starts_with("ONCESINK_RELAYS__"))
        .collect();
    let read = |topics: &[SampledTopic]| {
        Config::parse(
            &configuration(init, &target.given, "oncesink-init", topics),
            "the new file",
            &environment,
            known,
        )
    };

    let (mut topics, mut lines) =
        runtime.block_on(topics::sample_and_propose(registry, &read(&[])?, init))?;
    let first_draft = read(&topics)?;
    let sink = &first_draft.sinks[0];
    let names = Vec::from_iter(topics.iter().map(|topic| topic.name.clone()));
    let tables = runtime.block_on(registry.ddl_plan(sink, &names));
    let existing_tables = match &tables {
        Some(Ok(tables)) => {
            topics::fit_to_existing_tables(&mut topics, &**tables, registry.offline(sink)?, init)?
        }
        _ => 0,
    };
    let stored = runtime.block_on(group::read_offsets(registry, sink));
    let (group, group_hint) = match earlier.as_ref().and_then(|earlier| earlier.group(&sink.name)) {
        Some(group) => (group, None),
        None => {
            let is_new = init.create || (existing_tables == 0 && matches!(tables, Some(Ok(_))));
            group::choose(registry, sink, &stored, is_new)
        }
    };
    let config = read(&topics)?;
    topics.iter_mut().try_for_each(|topic| note_bad_records(registry, &config.sinks[0], topic))?;
    let existing = runtime.block_on(ExistingCopies::read(registry, &config.sinks[0], &topics))?;
    if existing.needs_replica_mode {
        target.set_replica_mode();
    }
    let creator = registry.table_creator(&config.sinks[0])?;
    // If instants are sent as local times, a zone would reject those in the hour that repeats each autumn. It
    // is then named only for tables that would be refused without one.
    let is_zone_harmless = !registry.offline(&config.sinks[0])?.dialect().types.has_unzoned_instants;
    let has_refused_table = || {
        existing_tables > 0
            && runtime.block_on(time_zone::needs_time_zone(registry, &config.sinks[0], &names))
    };
    // A copy gets its times from the source. An earlier file may have been written without the database.
    let needs_zone = !topics.iter().all(SampledTopic::is_copy)
        && earlier
            .as_ref()
            .map_or_else(|| is_zone_harmless || has_refused_table(), ExistingInitFiles::has_time_zone);
    let zone_hint = if needs_zone {
        target.set_time_zone(runtime.block_on(creator.other_time_zone(&config.sinks[0])))
    } else {
        None
    };
    let offline_sql = sql_file(&topics);
    let mut added_keys = Vec::new();
    if init.create && earlier.as_ref().is_none_or(|earlier| earlier.sql == offline_sql) {
        added_keys = runtime.block_on(create::add_required_keys(registry, &config.sinks[0], &mut topics))?;
    }
    let text = format!("{}{}", schema::DIRECTIVE, configuration(init, &target.written, &group, &topics));
    let mut files = NewFilesGuard::default();
    let mut scripts: Vec<DdlScript<'_>> = topics.iter().map(DdlScript::from_topic).collect();
    if let Some(earlier) = &earlier {
        earlier.must_match(path, &text)?;
        if earlier.sql != offline_sql {
            scripts = vec![DdlScript::from_file(&sql_path, &earlier.sql)];
        }
    } else {
        super::shared::new_file::check_conflicts(config_path, path, &text)?;
        files.write(path, &text)?;
        files.write(&sql_path, &sql_file(&topics))?;
    }
    // In a file of its own, the sink is the only one that a suggested command can mean.
    if path == config_path {
        name_implied_sinks(partition_selector::implied_sinks(&config), true);
    }
    let mut created =
        if init.create { runtime.block_on(creator.create(&config.sinks[0], &scripts))? } else { Vec::new() };
    created.extend(added_keys);
    let (progress_hints, reset) =
        runtime.block_on(group::describe_progress(registry, &config.sinks[0], &group, &stored, &topics))?;
    files.keep();
    let schema = schema::write_beside(path);

    let (mut hints, source_settings) = (hints(init, &topics), replica::source_settings(&topics));
    // With --create, the tables that could not be inspected have just been created.
    hints.extend(existing.hints.into_iter().filter(|_| !init.create || existing.needs_replica_mode));
    hints.extend(zone_hint);
    hints.extend(group_hint);
    hints.extend(progress_hints);
    let lacks_tables = existing_tables.max(existing.count) < topics.len();
    let next = next_steps(init, &target, lacks_tables.then_some(&sql_path), reset);
    let (path, sql_path) = (path.display().to_string(), sql_path.display().to_string());
    let summaries: Vec<_> = topics.iter().map(SampledTopic::json).collect();
    let result = json!({ "config": path, "tables": sql_path, "topics": summaries, "left_out": lines, "created": created, "hints": hints, "source_settings": source_settings, "next": next });
    lines.extend(topics.iter().map(SampledTopic::text));
    lines.extend(hints.iter().map(|hint| format!("hint: {hint}")));
    lines.extend(source_settings.iter().map(|setting| format!("check at the source: {setting}")));
    lines.push(format!("{} {path} and {sql_path}", if earlier.is_some() { "kept" } else { "wrote" }));
    lines.extend(schema.map(|schema| format!("wrote {} for your editor", schema.display())));
    lines.extend(created);
    lines.push(format!("next: {}", next.join("\nthen: ")));
    output.print(&result, &Terminal::stdout().wrap(&lines.join("\n")))?;
    Ok(Exit::Done)
}

/// Suggests the flags that would have changed the proposal.
fn hints(init: &InitArgs, topics: &[SampledTopic]) -> Vec<String> {
    let camel_case = topics.iter().find_map(|topic| topic.proposal.camel_case.as_deref());
    let snake_case = camel_case.filter(|_| !init.snake_case).map(|name| {
        format!("columns such as {} keep their capital letters; --snake-case avoids that", toml_string(name))
    });
    let pattern = init.topics.iter().find(|topic| topic.starts_with('^')).map(|pattern| {
        format!(
            "the file lists the topics that match {} now. To read later ones too, put the pattern in topics, \
             and give the sink a table mapping for them",
            toml_string(pattern)
        )
    });
    snake_case.into_iter().chain(pattern).collect()
}

/// `sql` is the file with the table definitions, unless all tables exist. `reset` is the command that moves
/// stored offsets back, if the tables need that.
fn next_steps(
    init: &InitArgs,
    target: &TargetOption,
    sql: Option<&Path>,
    reset: Option<String>,
) -> Vec<String> {
    let mut next = Vec::new();
    if target.given != target.written {
        next.push(format!("export {PASSWORD}=...    # the password is not in the file"));
    }
    if !init.create {
        next.extend(sql.map(|sql| format!("review {} and run it in the database", sql.display())));
        next.push(command("migrate"));
    }
    next.extend(reset);
    if !init.create {
        next.push(command("check"));
    }
    next.push(command("run"));
    next
}

/// Maps the sample records with the generated configuration and SQL, and adds a note if any record is bad.
fn note_bad_records(
    registry: &ConnectorRegistry,
    sink: &SinkSection,
    topic: &mut SampledTopic,
) -> Result<(), CliError> {
    let tables = offline::tables(&topic.proposal.sql, "the new tables", registry.offline(sink)?.dialect())
        .map_err(CliError::preflight)?;
    let trial = registry.trial(sink, &tables, &topic.name, &topic.records())?;
    let bad: Vec<_> = trial.effects.iter().filter_map(|effects| effects.as_ref().err()).collect();
    topic.proposal.notes.extend(bad.first().map(|first| {
        format!(
            "bad records would stop their partitions (see on_bad_record): {} of {}; the first: {first}",
            bad.len(),
            trial.effects.len()
        )
    }));
    Ok(())
}

fn sql_file(topics: &[SampledTopic]) -> String {
    let statements: Vec<&str> = topics.iter().map(|topic| topic.proposal.sql.as_str()).collect();
    format!("{SQL_HEAD}\n{}", statements.join("\n"))
}

const SQL_HEAD: &str = "\
-- Written by `oncesink init` from a sample of the records. Types that no schema gives are
-- deliberately wide. Narrow them, and add NOT NULL constraints and indexes, to suit your data.
";

/// Returns the text of the configuration file. Without topics, it is only good for connecting to Kafka and
/// the database.
fn configuration(init: &InitArgs, target: &str, group: &str, topics: &[SampledTopic]) -> String {
    let name = topics.first().map_or("init", |topic| &topic.proposal.table);
    let listed: Vec<String> = topics.iter().map(|topic| toml_string(&topic.name)).collect();
    let listed = if listed.is_empty() { "\"^.*\"".to_owned() } else { listed.join(", ") };
    let group = toml_string(group);
    let brokers = toml_string(&init.brokers);
    let registry: String = init
        .registry
        .iter()
        .map(|url| format!("\n[schema_registry]\nurl = {}\n", toml_string(url)))
        .collect();

    let mut text = format!(
        "# Written by `oncesink init`. Run `oncesink config` to see all options, including the defaults.
[kafka]
brokers = {brokers}
{registry}
[sinks.{name}]
topics = [{listed}]
target = {target}
# Every database that reads these topics needs its own consumer group.
group = {group}
start = \"earliest\"          # used until an offset is stored; or \"latest\", or a timestamp
on_bad_record = \"stop\"      # stop the partition; \"dead-letter\" saves the record and continues
"
    );

    for sampled @ SampledTopic { name: topic, proposal, .. } in topics {
        text += &format!(
            "\n# Records are {}. Each field is written to the column with the same name.\n",
            proposal.format
        );
        text.extend(
            proposal.notes.iter().map(|note| format!("# Note: {}\n", note.replace(char::is_control, " "))),
        );

        let section = format!("sinks.{name}.tables.{}", toml_string(topic));
        text += &match &proposal.header_keys {
            Some(header_keys) => format!("[[{section}]]\n{header_keys}\n[[{section}]]\n"),
            None => format!("[{section}]\n"),
        };
        text += &proposal.keys;
        if sampled.is_copy() {
            text += "truncate = \"apply\"          # a TRUNCATE at the source empties the table\n";
        }
    }
    text
}
