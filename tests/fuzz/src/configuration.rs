//! The configuration file and the environment over it: a configuration that can be printed and read again, or mistakes that tell no secret.
//!
//! An input is a file as people write it; behind a line `---` stand variables, one a line. The variable `SECRET` holds a secret.

use oncesink::OperableStore;
use oncesink::Sink;
use oncesink::config::{Config, Environment, LibrdkafkaValidator, SinkKind, SupportedKindsAndProperties};
use oncesink::internal::config::ResolvedConfig;
use oncesink::plan;

use crate::SECRET;

pub(crate) fn run(input: &[u8]) {
    let Ok(text) = std::str::from_utf8(input) else { return };
    // What a file of this machine holds, or /dev/zero, is no matter of ours.
    if text.contains("{file:") || text.contains(SECRET) {
        return;
    }
    let (file, variables) = text.split_once("\n---\n").unwrap_or((text, ""));
    let variables: Vec<(&str, &str)> =
        variables.lines().filter_map(|line| line.split_once('=')).chain([("SECRET", SECRET)]).collect();
    let environment = environment(variables.iter());
    let kinds = [
        kind::<oncesink::postgres::Postgres, oncesink_postgres::Tables>(),
        kind::<oncesink::mysql::Mysql, oncesink_mysql::Tables>(),
        kind::<oncesink::sqlite::Sqlite, oncesink_sqlite::Tables>(),
    ];
    let known = SupportedKindsAndProperties { kafka: &LibrdkafkaValidator, kinds: &kinds };

    let config = match Config::parse(file, "oncesink.toml", &environment, &known) {
        Ok(config) => config,
        Err(mistakes) => return assert_readable(mistakes.lines()),
    };
    assert!(!config.sinks.is_empty());
    hides(&format!("{:?}", config.kafka));
    for sink in &config.sinks {
        if let Err(mistakes) = sink.sink_config::<plan::ConfiguredTableMappings>() {
            assert_readable(mistakes.lines());
        }
    }
    let resolved =
        ResolvedConfig::parse(file, "oncesink.toml", &environment, &known).expect("what runs is shown");
    let printed = resolved.toml();
    hides(&printed);
    if !printed.contains("***") {
        // What the variables said of keys is in the file now.
        let others = self::environment(variables.iter().filter(|(name, _)| !name.starts_with("ONCESINK_")));
        let again = ResolvedConfig::parse(&printed, "oncesink.toml", &others, &known);
        let again = again.unwrap_or_else(|error| panic!("{error}\n{printed}"));
        assert_eq!(values(&again), values(&resolved), "{printed}");
    }
}

/// Every value with its path, in one order.
fn values(resolved: &ResolvedConfig) -> Vec<(&[String], String)> {
    let mut all: Vec<_> =
        resolved.keys().iter().map(|key| (key.path.as_slice(), key.value.to_string())).collect();
    all.sort_unstable();
    all
}

fn environment<'v>(variables: impl Iterator<Item = &'v (&'v str, &'v str)>) -> Environment {
    variables.map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

/// As the command makes them.
fn kind<S: OperableStore, K: Sink<S>>() -> SinkKind {
    SinkKind {
        name: K::KIND,
        schemes: S::SCHEMES,
        example: S::EXAMPLE,
        check_url: S::check_url,
        one_writer: S::ONE_WRITER,
        refuses: S::refuses,
    }
}

/// Asserts that there is at least one message, and that each is a single line without a secret.
fn assert_readable(lines: impl Iterator<Item = String>) {
    let lines: Vec<String> = lines.collect();
    assert!(!lines.is_empty());
    for line in lines {
        assert!(line.len() > "oncesink.toml: ".len() && !line.contains('\n'), "{line:?}");
        hides(&line);
    }
}

fn hides(text: &str) {
    assert!(!text.contains(SECRET), "tells a secret: {text}");
}
