//! Detects a broker that answers but advertises an address that cannot be reached. The broker's configuration
//! is then wrong, not ours.

use crate::clients::diagnose::brokers;

/// Returns an explanation if librdkafka's last connection error is about an advertised address that is not
/// among the configured `brokers`.
pub(super) fn unreachable_advertised_address(words: &str, brokers: &str) -> Option<String> {
    let (name, what) = brokers::plain(words).split_once(": ")?;
    // A connection has a broker id once the cluster's metadata has named that broker. Before that it is
    // called "bootstrap".
    let (address, number) = name.split_once("://").map_or(name, |(_, rest)| rest).rsplit_once('/')?;
    number.parse::<i32>().ok()?;

    let with_port = |broker: &str| {
        let broker = broker.split_once("://").map_or(broker, |(_, rest)| rest).trim();
        let has_port = broker.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
        if has_port { broker.to_owned() } else { format!("{broker}:9092") }
    };
    let mut given = brokers.split(',').map(with_port);
    if given.any(|given| given.eq_ignore_ascii_case(address)) {
        return None;
    }

    let who = if brokers.contains(',') { format!("one of {brokers}") } else { brokers.to_owned() };
    let why = if what.starts_with("Failed to resolve") {
        format!("its host name cannot be resolved ({what})")
    } else {
        what.rsplit_once(" failed: ").map_or(what, |(_, why)| why).to_owned()
    };
    Some(format!(
        "{who} answers, but advertises the address {address}, which cannot be reached from here: {why}. \
         Correct advertised.listeners of the broker, or make that address reachable"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_that_a_broker_gave_is_told_from_one_that_was_configured() {
        let refused = |name: &str| {
            format!(
                "{name}: Connect to ipv4#127.0.0.1:9192 failed: Connection refused (after 0ms in state CONNECT)"
            )
        };
        for (words, brokers, expected) in [
            (
                refused("localhost:9192/1"),
                "localhost:9092",
                Some("localhost:9092 answers, but advertises the address localhost:9192, which cannot be reached from here: Connection refused. Correct advertised.listeners"),
            ),
            (refused("sasl_ssl://localhost:9192/1"), "a,b:1", Some("one of a,b:1 answers, but advertises the address localhost:9192")),
            (
                "kafka:9092/1: Failed to resolve 'kafka:9092': Name or service not known (after 3ms in state CONNECT)".to_owned(),
                "localhost:9092",
                Some("localhost:9092 answers, but advertises the address kafka:9092, which cannot be reached from here: its host name cannot be resolved"),
            ),
            (refused("localhost:9192/bootstrap"), "localhost:9192", None),
            (refused("localhost:9092/1"), "localhost", None),
            ("the answer took too long".to_owned(), "localhost:9092", None),
        ] {
            let found = unreachable_advertised_address(&words, brokers);
            assert_eq!(found.is_some(), expected.is_some(), "{words}: {found:?}");
            assert!(found.unwrap_or_default().starts_with(expected.unwrap_or_default()), "{words}");
        }
    }
}
