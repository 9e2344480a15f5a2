//! The descriptions agree with the code that reads a configuration, and the generated files are current.

use std::collections::BTreeSet;

use oncesink::config::{Config, Environment, LibrdkafkaValidator, REFERENCE, SupportedKindsAndProperties};
use oncesink::internal::config::RELAY_REFERENCE;
use oncesink_test_support::documents;
use toml::{Table, Value};

use super::{OptionCatalog, OptionDescription, page, reference_files, schema};

const REGENERATE: &str = "ONCESINK_WRITE_MANUAL=1 cargo test -p oncesink-cli --lib -- options::";

/// The title of each section, and its place in a configuration file.
const PLACES: [(&str, &str); 16] = [
    ("Top level", ""),
    ("Kafka clients", "kafka"),
    ("Schema registry", "schema_registry"),
    ("HTTP server", "http"),
    ("Sink options", "sinks.example"),
    ("Batches", "sinks.example.batch"),
    ("Schema files", "sinks.example.value_schema"),
    ("Targets", "sinks.example.target"),
    ("Table mappings", "sinks.example.table"),
    ("Renaming rules", "[sinks.example.table.rename_topic]"),
    ("Column options", "sinks.example.table.columns.c"),
    ("Redis operations", "[sinks.example.operations]"),
    ("Relay options", "relays.outbox"),
    ("Relay sources", "relays.outbox.source"),
    ("Relay batches", "relays.outbox.batch"),
    ("Outbox columns", "relays.outbox.columns"),
];

/// A configuration that has only the required options.
const MINIMAL: &str = "
kafka.brokers = 'localhost:9092'
schema_registry.url = 'https://localhost:8081'
sinks.example = { topics = ['orders'], target = { kind = 'postgres', url = 'postgres://app@localhost/shop' } }
relays.outbox = { topic = 'events', source = { kind = 'postgres', url = 'postgres://app@localhost/shop' } }
";

fn options() -> OptionCatalog {
    OptionCatalog::read().unwrap_or_else(|failed| panic!("{failed}"))
}

/// Returns every option with the place of its section.
fn placed(options: &OptionCatalog) -> Vec<(&'static str, &OptionDescription)> {
    assert_eq!(options.sections.len(), PLACES.len());
    let of =
        |(title, place)| options.section(title).expect(title).options.iter().map(move |one| (place, one));
    PLACES.into_iter().flat_map(of).collect()
}

fn merge(into: &mut Table, from: Table) {
    for (key, value) in from {
        match (into.get_mut(&key), value) {
            (Some(Value::Table(into)), Value::Table(from)) => merge(into, from),
            (_, value) => drop(into.insert(key, value)),
        }
    }
}

/// Adds lines to a section of the minimal configuration, and reads the result as the command does.
fn load(place: &str, lines: &str) -> Result<Config, String> {
    let header = if place.is_empty() { String::new() } else { format!("[{place}]") };
    let mut file: Table = toml::from_str(MINIMAL).unwrap();
    if lines.contains("kind = \"kafka\"") {
        file["sinks"]["example"]["target"] = Value::Table(Table::new());
    }
    let mut lines = lines.to_owned();
    if place.contains(".operations") {
        file["sinks"]["example"]["target"] = toml::toml! { kind = "redis" url = "redis://localhost" }.into();
        for (option, value) in [("command", "hset"), ("key", "order:${key}")] {
            if !lines.lines().any(|line| line.starts_with(&format!("{option} ="))) {
                lines += &format!("\n{option} = {value:?}");
            }
        }
    }
    merge(&mut file, toml::from_str(&format!("{header}\n{lines}")).map_err(|error| error.to_string())?);
    let registry = crate::Command::bundled().registry;
    let known = SupportedKindsAndProperties { kafka: &LibrdkafkaValidator, kinds: &registry.kinds() };
    let environment: Environment = [("SECRET".to_owned(), "secret".to_owned())].into_iter().collect();
    let config = Config::parse(&file.to_string(), "test", &environment, &known).map_err(|e| e.to_string())?;
    registry.check(&config).map_err(|failed| failed.message)?;
    Ok(config)
}

#[test]
fn the_generated_files_are_current() {
    let schema = schema::schema().unwrap_or_else(|failed| panic!("{failed}"));
    let files = [
        ("docs/reference/configuration.md", page::page(&options())),
        ("docs/reference/oncesink.schema.json", format!("{schema:#}\n")),
    ];
    for (name, text) in files.into_iter().chain(reference_files::files(&options())) {
        let path = documents::root().join(name);
        if std::env::var_os("ONCESINK_WRITE_MANUAL").is_some() {
            std::fs::write(&path, &text).unwrap();
        }
        let current = std::fs::read_to_string(&path).unwrap_or_default();
        assert!(current == text, "{name} is out of date. Run: {REGENERATE}");
    }
}

#[test]
fn every_example_is_accepted() {
    let (options, folder) = (options(), tempfile::tempdir().unwrap());
    for file in ["ca.pem", "app.pem", "app.key", "token"] {
        std::fs::write(folder.path().join(file), "x").unwrap();
    }
    for (file, schema) in
        [("order.avsc", "\"long\""), ("address.avsc", "\"long\""), ("order.proto", "message Order {}")]
    {
        std::fs::write(folder.path().join(file), schema).unwrap();
    }
    let mut errors = Vec::new();
    for (place, option) in placed(&options) {
        assert!(option.example[0].starts_with(&option.name), "{}", option.name);
        let mut lines = option.example.clone();
        if option.name.starts_with("sasl.") || option.name.starts_with("https.") {
            let login = login(&option.name).into_iter().filter(|line| !line.starts_with(&option.name));
            lines.extend(login.map(str::to_owned));
        }
        let lines = lines.join("\n").replace("/etc/oncesink", &folder.path().display().to_string());
        errors.extend(load(place, &lines).err().map(|error| format!("[{place}] {}: {error}", option.name)));
    }
    assert!(errors.is_empty(), "{errors:#?}");
}

/// Returns a complete Kafka login in which this option can be used.
fn login(option: &str) -> Vec<&'static str> {
    let mut lines = vec!["security.protocol = 'SASL_SSL'"];
    if ["sasl.mechanism", "sasl.username", "sasl.password"].contains(&option) {
        lines.extend(["sasl.mechanism = 'PLAIN'", "sasl.username = 'app'", "sasl.password = 'secret'"]);
        return lines;
    }
    lines.push("sasl.mechanism = 'OAUTHBEARER'");
    if option.contains(".aws.") {
        lines
            .extend(["sasl.oauthbearer.method = 'aws-msk-iam'", "sasl.oauthbearer.aws.region = 'eu-west-1'"]);
    } else if option.ends_with("token.file") {
        lines.push("sasl.oauthbearer.method = 'file'");
    } else {
        lines.extend([
            "sasl.oauthbearer.method = 'oidc'",
            "sasl.oauthbearer.token.endpoint.url = 'https://localhost/token'",
            "sasl.oauthbearer.client.id = 'app'",
        ]);
        lines.extend((!option.contains("assertion")).then_some("sasl.oauthbearer.client.secret = 'secret'"));
    }
    lines
}

/// Other tests compare the reference files with the code.
#[test]
fn every_option_of_the_reference_files_is_described_with_the_same_default() {
    let options = options();
    let described = placed(&options);
    let (mut place, mut compared, mut errors) = (String::new(), 0, Vec::new());
    for line in REFERENCE.lines().chain(RELAY_REFERENCE.lines()) {
        let line = line.strip_prefix("# ").unwrap_or(line);
        if let Some((header, _)) = line.strip_prefix('[').and_then(|line| line.split_once(']')) {
            place = header.replace("relays.example", "relays.outbox");
        }
        let (Some((key, _)), Ok(table)) = (line.split_once(" = "), toml::from_str::<Table>(line)) else {
            continue;
        };
        if table.is_empty() || line.starts_with('[') {
            continue;
        }
        let name = if place == "kafka" { key } else { key.split('.').next().unwrap() };
        let value = name.split('.').fold(Value::Table(table), |value, part| value[part].clone());
        match described.iter().find(|(at, option)| *at == place && option.name == name) {
            None => errors.push(format!("[{place}] {name} is missing in src/options/options.toml")),
            Some((_, option)) if option.default.as_ref().is_some_and(|default| *default != value) => {
                errors.push(format!("[{place}] {name} has the default {value}"));
            }
            Some(_) => compared += 1,
        }
    }
    assert!(errors.is_empty() && compared > 70, "{compared}: {errors:#?}");
}

#[test]
fn setting_an_option_to_its_default_changes_nothing() {
    let options = options();
    let minimal = load("", "").unwrap();
    for (place, option) in placed(&options) {
        // A connector gets its options as they are written, so `Config` does not hold their defaults.
        let is_compared = !option.connector && !place.contains(".table") && option.example.len() == 1;
        // Setting `linger` also changes the default of `interval`.
        let is_compared = is_compared && (place, &*option.name) != ("sinks.example.batch", "linger");
        let is_forwarded = place == "kafka" && option.name.starts_with("receive.");
        if let Some(default) = option.default.as_ref().filter(|_| is_compared && !is_forwarded) {
            let config = load(place, &format!("{} = {default}", option.name));
            assert!(config.as_ref() == Ok(&minimal), "[{place}] {}: {:?}", option.name, config.err());
        }
    }
}

/// The error for an unknown option lists the options that the code accepts. The other sections are read by
/// librdkafka or by a connector.
#[test]
fn the_sections_of_the_engine_have_exactly_the_described_options() {
    let options = options();
    let is_listed = |place: &str| {
        place != "kafka"
            && !place.contains(".table")
            && !place.contains(".operations")
            && !place.ends_with(".target")
    };
    for (title, place) in PLACES.into_iter().filter(|(_, place)| is_listed(place)) {
        let error = load(place, "zzzzzzzzzzzz = 1").unwrap_err();
        let error = error.lines().find(|line| line.contains("zzzzzzzzzzzz")).expect(&error).to_owned();
        let (_, list) = error.split_once("expected one of: ").expect(&error);
        let accepted: BTreeSet<&str> = list.trim().split(", ").collect();
        let described = options.section(title).unwrap().options.iter().map(|option| option.name.as_str());
        assert_eq!(described.collect::<BTreeSet<_>>(), accepted, "[{place}]");
    }
}

#[test]
fn redis_operations_have_exactly_the_described_options() {
    let error =
        serde_json::from_str::<oncesink_redis::RedisConfig>(r#"{"operations":[{"?":1}]}"#).unwrap_err();
    let error = error.to_string();
    let (_, list) = error.split_once("expected").expect(&error);
    let options = options();
    let described = options.section("Redis operations").unwrap().options.iter().map(|option| &*option.name);
    assert_eq!(described.collect::<BTreeSet<_>>(), list.split('`').skip(1).step_by(2).collect());
}

/// The error for an unknown name lists the names that the code accepts.
#[test]
fn table_mappings_have_exactly_the_described_options_and_values() {
    let options = options();
    let accepted = |mapping: &str| -> BTreeSet<String> {
        let keys = format!(r#"{{"table":{mapping}}}"#);
        let error =
            serde_json::from_str::<oncesink::plan::ConfiguredTableMappings>(&keys).unwrap_err().to_string();
        let (_, list) = error.split_once("expected").expect(&error);
        list.split(['`', '"']).skip(1).step_by(2).map(str::to_owned).collect()
    };
    for (title, mapping) in [("Table mappings", "{_}"), ("Column options", r#"{"columns":{"c":{_}}}"#)] {
        let described = &options.section(title).unwrap().options;
        let names: BTreeSet<String> = described.iter().map(|option| option.name.clone()).collect();
        assert_eq!(names, accepted(&mapping.replace('_', r#""?":1"#)));
        for option in described.iter().filter(|option| !option.values.is_empty()) {
            let values: BTreeSet<String> = option.values.iter().map(|(value, _)| value.clone()).collect();
            assert_eq!(values, accepted(&mapping.replace('_', &format!(r#""{}":"?""#, option.name))));
        }
    }
}

#[test]
fn the_schema_is_written_beside_a_configuration_but_never_replaces_a_file() {
    let folder = tempfile::tempdir().unwrap();
    let config = folder.path().join("shop.toml");
    let path = schema::write_beside(&config).unwrap();
    assert_eq!(path, folder.path().join(schema::DIRECTIVE.trim().strip_prefix("#:schema ./").unwrap()));
    let written: serde_json::Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    assert_eq!(written["definitions"]["sink-options"]["properties"]["writers"]["maximum"], 64);
    std::fs::write(&path, "mine").unwrap();
    assert_eq!(schema::write_beside(&config), None);
    assert_eq!(std::fs::read_to_string(&path).unwrap(), "mine");
}
