//! Reads the parameters of a database URL. A message may name a parameter, but must not quote its value.

use std::time::Duration;

use oncesink_engine::internal::config::address::parameters;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

/// Splits a URL into its address and its parameters, which are decoded as the drivers decode them.
pub fn split(url: &str) -> (&str, Vec<(String, String)>) {
    let (address, query) = url.split_once('?').unwrap_or((url, ""));
    (address, parameters(query))
}

/// Builds a URL from an address and parameters.
pub fn join(address: &str, parameters: &[(String, String)]) -> String {
    let pairs = parameters.iter().enumerate().map(|(index, (name, value))| {
        let separator = if index == 0 { '?' } else { '&' };
        format!("{separator}{name}={}", utf8_percent_encode(value, NON_ALPHANUMERIC))
    });
    format!("{address}{}", pairs.collect::<String>())
}

/// Parses a parameter that is true or false.
pub fn boolean(name: &str, value: &str) -> Result<bool, String> {
    match &*value.to_ascii_lowercase() {
        "true" | "1" | "yes" | "on" => Ok(true),
        "false" | "0" | "no" | "off" => Ok(false),
        _ => Err(format!("the url's parameter {name:?} must be true or false")),
    }
}

/// Parses a timeout that counts this unit. Other clients take 0 for no limit, which becomes one day.
pub fn timeout(name: &str, value: &str, unit: Duration) -> Result<Duration, String> {
    match value.parse::<u32>() {
        Ok(0) => Ok(Duration::from_secs(24 * 60 * 60)),
        Ok(count) => Ok(unit * count),
        Err(_) => Err(format!("the url's parameter {name:?} must be a whole number without a unit")),
    }
}

/// Returns the note for parameters that only tune other clients, if there are any.
pub fn unused_note(names: &[String]) -> Option<String> {
    (!names.is_empty())
        .then(|| format!("these url parameters tune other clients and have no effect: {}", names.join(", ")))
}
