//! What librdkafka and brokers hand us, and the properties that we hand on.
//!
//! An input's first line says what the rest is: `log` (lines about connections), `greeting` (a broker's answer), `headers` (names and values, a line each), `properties`
//! (`name=value`, a line each) or `topics` (names and patterns, and behind an empty line the names that a cluster has).

use oncesink::Topics;
use oncesink::internal::kafka::{ConsumerSettings, check_property, offline};

pub(crate) fn run(input: &[u8]) {
    let end = input.iter().position(|byte| *byte == b'\n').unwrap_or(input.len());
    let (what, rest) = (&input[..end], input.get(end + 1..).unwrap_or_default());
    match (what, std::str::from_utf8(rest)) {
        (b"greeting", _) => drop(offline::mechanisms(rest)),
        (b"headers", _) => headers(rest),
        (b"log", Ok(text)) => log(text),
        (b"properties", Ok(text)) => properties(text),
        (b"topics", Ok(text)) => topics(text),
        _ => {}
    }
}

/// One of the lines is kept, and an address is reported only if that line contains it.
fn log(text: &str) {
    let lines: Vec<&str> = text.lines().collect();
    let Some((kept, address)) = offline::connection(&lines) else { return assert!(lines.is_empty()) };
    assert!(lines.contains(&kept.as_str()));
    if let Some((host, _)) = address.as_deref().and_then(|address| address.split_once(':')) {
        assert!(kept.contains(host), "{address:?} of {kept:?}");
    }
}

fn headers(rest: &[u8]) {
    let mut lines = rest.split(|byte| *byte == b'\n');
    let mut given = Vec::new();
    while let Some(name) = lines.next() {
        given.push((name.to_vec(), lines.next().map(<[u8]>::to_vec)));
    }
    let found = offline::headers(&given);
    assert_eq!(found.len(), given.len());
    for ((name, value), (given_name, given_value)) in found.iter().zip(&given) {
        // librdkafka gives names as C strings.
        assert_eq!(Some(name.as_slice()), given_name.split(|byte| *byte == 0).next());
        assert_eq!(value, given_value);
    }
}

/// What is taken one by one is taken together with ours.
fn properties(text: &str) {
    let mut settings = ConsumerSettings::new("localhost:9092", "group", vec!["orders".to_owned()]);
    for (name, value) in text.lines().filter_map(|line| line.split_once('=')) {
        // Loads what is named there, at once.
        if name != "plugin.library.paths" && check_property(name, value).is_ok() {
            settings.properties.insert(name.to_owned(), value.to_owned());
        }
    }
    settings.take_group_properties();
    if let Err(refused) = offline::client(&settings) {
        panic!("{refused}: {:?}", settings.properties);
    }
}

/// What is read is named, or matches a pattern and is no topic of Kafka's own.
fn topics(text: &str) {
    let (listed, there) = text.split_once("\n\n").unwrap_or((text, ""));
    let Ok(topics) = Topics::parse(listed.lines()) else { return };
    for name in there.lines().filter(|name| topics.select(name)) {
        assert!(topics.is_named(name) || (!topics.patterns().is_empty() && !name.starts_with("__")));
    }
}
