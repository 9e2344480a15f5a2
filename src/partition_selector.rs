//! Parses the `[SINK] TOPIC/PARTITION` arguments of the command line, and finds the sink that they refer to.

use std::fmt;

use oncesink::Topics;
use oncesink::config::{Config, SinkSection};

use crate::exit::CliError;

/// A command-line argument that selects one partition, or all partitions of a topic, with an optional sink.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PartitionSelector {
    pub(crate) sink: Option<String>,
    pub(crate) topic: String,
    pub(crate) partition: Option<i32>,
}

impl PartitionSelector {
    /// Parses `[SINK] TOPIC/PARTITION` or `[SINK] TOPIC` from one or two arguments.
    pub(crate) fn parse(words: &[String]) -> Result<Self, String> {
        let (sink, place) = match words {
            [place] => (None, place),
            [sink, place] => (Some(sink.clone()), place),
            _ => return Err("expected [SINK] TOPIC/PARTITION or [SINK] TOPIC".to_owned()),
        };

        let (topic, partition) = match place.rsplit_once('/') {
            None => (place.as_str(), None),
            Some((topic, number)) => {
                let legal = !number.is_empty() && number.bytes().all(|b| b.is_ascii_digit());
                let number: i32 = number.parse().ok().filter(|_| legal).ok_or_else(|| {
                    format!(
                        "{number:?} in {place:?} is not a partition number. Write TOPIC/PARTITION, for \
                         example orders/3"
                    )
                })?;
                (topic, Some(number))
            }
        };

        if topic.is_empty() || topic.contains('/') {
            return Err(format!(
                "{place:?} does not name a topic. Write TOPIC/PARTITION, for example orders/3"
            ));
        }
        Ok(Self { sink, topic: topic.to_owned(), partition })
    }

    /// Returns the sink that the argument names or that its topic implies, or else the only configured sink.
    pub(crate) fn sink<'c>(&self, config: &'c Config) -> Result<&'c SinkSection, CliError> {
        sink(self.sink.as_deref().or_else(|| implied_sink(&self.topic, config)), config)
    }
}

/// Returns the sink that is named after a topic, if it is the only sink that reads this topic.
pub(crate) fn implied_sink<'c>(topic: &str, config: &'c Config) -> Option<&'c str> {
    let mut readers = config.sinks.iter().filter(|sink| reads(sink, topic));
    match (readers.next(), readers.next()) {
        (Some(only), None) if only.name == topic => Some(&only.name),
        _ => None,
    }
}

/// Returns the sinks whose names can be omitted in front of the topic of the same name.
pub(crate) fn implied_sinks(config: &Config) -> Vec<String> {
    config.sinks.iter().filter_map(|sink| implied_sink(&sink.name, config)).map(str::to_owned).collect()
}

/// Returns the sink with this name. Without a name, returns the only configured sink.
pub(crate) fn sink<'c>(name: Option<&str>, config: &'c Config) -> Result<&'c SinkSection, CliError> {
    match (name, config.sinks.as_slice()) {
        (None, [only]) => Ok(only),
        (None, _) => Err(CliError::refused(format!(
            "there are several sinks. Give one of them as the first argument: {}",
            names(config)
        ))),
        (Some(name), sinks) => {
            sinks.iter().find(|sink| sink.name == name).ok_or_else(|| no_sink(name, config))
        }
    }
}

fn no_sink(name: &str, config: &Config) -> CliError {
    CliError::refused(format!("there is no sink {name:?}. The configured sinks are: {}", names(config)))
}

fn names(config: &Config) -> String {
    config.sinks.iter().map(|sink| sink.name.as_str()).collect::<Vec<_>>().join(", ")
}

/// Parses `[SINK] PLACE...` into a sink and a list of its topics or partitions. An empty list selects the
/// whole sink.
pub(crate) fn parse_selectors<'c>(
    words: &[String],
    config: &'c Config,
) -> Result<(&'c SinkSection, Vec<PartitionSelector>), CliError> {
    let named = words.first().and_then(|first| config.sinks.iter().find(|sink| sink.name == *first));
    let (sink, words) = match (named, words) {
        // If the only sink has the name of a topic that it reads, a single argument means that topic.
        (Some(only), [topic]) if config.sinks.len() == 1 && reads(only, topic) => (only, words),
        (Some(sink), [_, places @ ..]) => (sink, places),
        (None, [first, _, ..])
            if !first.contains('/') && !config.sinks.iter().any(|sink| reads(sink, first)) =>
        {
            return Err(no_sink(first, config));
        }
        (None, [only]) => {
            let topic = only.split_once('/').map(|(topic, _)| topic);
            (sink(topic.and_then(|topic| implied_sink(topic, config)), config)?, words)
        }
        _ => (sink(None, config)?, words),
    };
    let places = words.iter().map(|word| PartitionSelector::parse(std::slice::from_ref(word)));
    Ok((sink, places.collect::<Result<_, _>>().map_err(CliError::configuration)?))
}

/// Returns whether a sink reads a topic.
pub(crate) fn reads(sink: &SinkSection, topic: &str) -> bool {
    Topics::parse(&sink.topics).is_ok_and(|topics| topics.select(topic))
}

impl fmt::Display for PartitionSelector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(sink) = &self.sink {
            write!(f, "{sink} ")?;
        }
        f.write_str(&self.topic)?;
        match self.partition {
            Some(partition) => write!(f, "/{partition}"),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(words: &str) -> Result<PartitionSelector, String> {
        PartitionSelector::parse(&words.split(' ').map(ToOwned::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn valid_selectors_are_parsed() {
        for (words, sink, topic, partition) in [
            ("orders/3", None, "orders", Some(3)),
            ("shop orders/0", Some("shop"), "orders", Some(0)),
            ("orders", None, "orders", None),
            ("shop shop.orders-v1", Some("shop"), "shop.orders-v1", None),
            ("orders/2147483647", None, "orders", Some(i32::MAX)),
        ] {
            let place = parse(words).unwrap();
            assert_eq!(
                (place.sink.as_deref(), place.topic.as_str(), place.partition),
                (sink, topic, partition)
            );
            assert_eq!(place.to_string(), words);
        }
    }

    fn config(sinks: &[(&str, &str)]) -> Config {
        let sinks = sinks.iter().map(|(name, topics)| {
            format!("[sinks.{name}]\ntopics = {topics}\ntarget = {{ kind = \"k\", url = \"k:x\" }}\n")
        });
        let text = format!("kafka.brokers = \"k\"\n{}", sinks.collect::<String>());
        let kind = oncesink::config::SinkKind {
            name: "k",
            schemes: &["k"],
            example: "k:x",
            check_url: |_| Ok(()),
            one_writer: false,
            refuses: |_| None,
        };
        let known = oncesink::config::SupportedKindsAndProperties {
            kafka: &oncesink::config::LibrdkafkaValidator,
            kinds: &[kind],
        };
        Config::parse(&text, "f", &oncesink::config::Environment::default(), &known).unwrap()
    }

    #[test]
    fn several_selectors_resolve_to_one_sink() {
        let one = config(&[("orders", "[\"orders\", \"refunds\"]")]);
        let two = config(&[("shop", "[\"orders\"]"), ("web", "[\"clicks\"]")]);
        let resolve = |config: &Config, words: &str| {
            let words: Vec<String> = words.split_whitespace().map(ToOwned::to_owned).collect();
            parse_selectors(&words, config)
                .map(|(sink, places)| {
                    let places: Vec<String> = places.iter().map(ToString::to_string).collect();
                    format!("{}: {}", sink.name, places.join(" "))
                })
                .map_err(|failed| failed.message)
        };
        for (config, words, expected) in [
            (&one, "", "orders: "),
            (&one, "orders", "orders: orders"),
            (&one, "orders refunds", "orders: refunds"),
            (&one, "refunds orders/1", "orders: refunds orders/1"),
            (&one, "orders/0 orders/1 refunds", "orders: orders/0 orders/1 refunds"),
            (&two, "shop", "shop: "),
            (&two, "web clicks/0 clicks/1", "web: clicks/0 clicks/1"),
        ] {
            assert_eq!(resolve(config, words).as_deref(), Ok(expected), "{words}");
        }
        for (config, words, expected) in [
            (&one, "x orders", "there is no sink \"x\". The configured sinks are: orders"),
            (&two, "", "there are several sinks. Give one of them as the first argument: shop, web"),
            (&two, "orders/0 orders/1", "there are several sinks"),
        ] {
            let refused = resolve(config, words).unwrap_err();
            assert!(refused.starts_with(expected), "{words}: {refused}");
        }
    }

    #[test]
    fn a_topic_selects_the_sink_of_its_name_unless_another_sink_reads_it_too() {
        let apart = config(&[("orders", "[\"orders\"]"), ("web", "[\"clicks\"]")]);
        let shared = config(&[("orders", "[\"orders\"]"), ("audit", "[\"^ord.*\"]")]);
        assert_eq!((implied_sinks(&apart), implied_sinks(&shared)), (vec!["orders".to_owned()], Vec::new()));
        let (words, place) = (["orders/1".to_owned()], parse("orders/1").unwrap());
        assert_eq!(parse_selectors(&words, &apart).unwrap().0.name, "orders");
        assert_eq!(place.sink(&apart).unwrap().name, "orders");
        assert!(parse_selectors(&words, &shared).is_err() && place.sink(&shared).is_err());
    }

    #[test]
    fn invalid_selectors_are_rejected() {
        for words in
            ["", "/3", "orders/", "orders/x", "orders/-1", "orders/+1", "orders/2147483648", "a/b/3", "a b c"]
        {
            assert!(parse(words).is_err(), "{words}");
        }
    }
}
