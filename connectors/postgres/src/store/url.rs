//! Validates the database URL before the driver parses it.
//!
//! The driver ignores an unknown parameter, and logs a warning with its value. But a typo such as
//! `sslmod=verify-full` must not be ignored, and the value may be a secret. The driver also supports only one
//! host, so a URL with several is split into one URL for each.

use std::str::FromStr;

use oncesink_engine::Failure;
use oncesink_engine::config::{Secret, address};
use oncesink_sql::hosts;
use sqlx::ConnectOptions;
use sqlx::postgres::PgConnectOptions;

use super::config::PostgresConfig;
use super::names::application_name;

/// A parameter that is accepted only with the values below, and then has no effect because the store always
/// chooses the primary. With any other value, the sink could not write.
const SESSION: &str = "target_session_attrs";
const WRITING: [&str; 2] = ["read-write", "primary"];

/// The accepted URL parameters: those of the driver under their usual names, and `target_session_attrs`.
const KNOWN: [&str; 13] = [
    "sslmode",
    "sslrootcert",
    "sslcert",
    "sslkey",
    "host",
    "hostaddr",
    "port",
    "dbname",
    "user",
    "password",
    "application_name",
    "options",
    SESSION,
];

/// Returns the connection options for each server in the URL, with the current secrets. Statement logging is
/// off, because a connector may put values into its SQL.
pub(super) fn servers(config: &PostgresConfig, group: &str) -> Result<Vec<PgConnectOptions>, Failure> {
    let read = |secret: &Secret| secret.current().map_err(Failure::fatal);
    let url = read(&config.url)?;
    let url = checked(&url, config.pooler).map_err(Failure::fatal)?;
    let password = config.password.as_ref().map(read).transpose()?;
    let options = hosts::split_url(&url).into_iter().map(|url| {
        // The driver's message names the problem without quoting the URL.
        let options = PgConnectOptions::from_str(&url).map_err(|error| {
            Failure::from(error).context(&format!(
                "the url of the database is not of the form postgres://user@host/database ({})",
                address::ESCAPING_FIX
            ))
        })?;
        let options = options.disable_statement_logging();
        let options = if config.pooler {
            // A pooler either rejects startup parameters or leaves them set in its own session.
            options.extra_float_digits(None)
        } else {
            options.application_name(&application_name(group))
        };
        Ok(match &password {
            Some(password) => options.password(password),
            None => options,
        })
    });
    options.collect()
}

/// Validates a URL without connecting, so that an error can be reported with the configuration.
///
/// # Errors
/// Returns a description of the problem that does not quote the URL.
pub fn check_url(url: &str) -> Result<(), String> {
    for url in hosts::split_url(&checked(url, false)?) {
        PgConnectOptions::from_str(&url).map_err(|_| {
            format!(
                "this is not of the form postgres://user@host:port/database?sslmode=... or, for several \
                 servers, postgres://user@host:port,host:port/database; {}",
                address::ESCAPING_FIX
            )
        })?;
    }
    Ok(())
}

/// Returns the session settings from the URL's `options`. With a pooler, each transaction applies them.
pub(super) fn settings(config: &PostgresConfig) -> Result<Vec<(String, String)>, Failure> {
    let url = config.url.current().map_err(Failure::fatal)?;
    let url = checked(&url, false).map_err(Failure::fatal)?;
    let given = hosts::split_url(&url).first().and_then(|url| PgConnectOptions::from_str(url).ok());
    let options = given.as_ref().and_then(PgConnectOptions::get_options).unwrap_or_default();
    listed(options).ok_or_else(|| {
        Failure::fatal(
            "the url's options are not of the form -c name=value, which is the only form supported with a \
             pooler",
        )
    })
}

/// Parses `-c name=value -c other=value` as the server does. A backslash escapes a space.
fn listed(options: &str) -> Option<Vec<(String, String)>> {
    let (mut words, mut word) = (Vec::new(), String::new());
    let mut characters = options.chars();
    while let Some(character) = characters.next() {
        match character {
            ' ' => words.push(std::mem::take(&mut word)),
            '\\' => word.extend(characters.next()),
            _ => word.push(character),
        }
    }
    words.push(word);
    let settings = words.iter().filter(|word| !word.is_empty() && *word != "-c").map(|word| {
        let word = word.strip_prefix("--").or_else(|| word.strip_prefix("-c")).unwrap_or(word);
        let (name, value) = word.split_once('=')?;
        Some((name.to_owned(), value.to_owned()))
    });
    settings.collect()
}

/// Rejects unknown parameters, and returns the URL without those that we handle ourselves. With a pooler,
/// that includes the session settings.
fn checked(url: &str, pooler: bool) -> Result<String, String> {
    if address::is_cut(url, |name| is_setting(name) || KNOWN.contains(&name)) {
        return Err(format!(
            "the user name or password in the url contains an unescaped character: {}",
            address::ESCAPING_FIX
        ));
    }
    let Some((address, query)) = url.split_once('?') else { return Ok(url.to_owned()) };
    let mut left = Vec::new();
    for pair in query.split('&').filter(|pair| !pair.is_empty()) {
        let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
        let is_setting = is_setting(name);
        if !is_setting && !KNOWN.contains(&name) {
            return Err(format!(
                "the url has an unknown parameter {name:?}; expected one of: {}",
                KNOWN.join(", ")
            ));
        }
        if matches!(name, "host" | "hostaddr" | "port") && value.contains(',') {
            return Err(format!(
                "the url lists several servers in its parameter {name:?}; list them before the database \
                 name instead: postgres://user@host:port,host:port/database"
            ));
        }
        if name == SESSION && !WRITING.contains(&value) {
            return Err(format!(
                "the url asks for sessions that may be read-only; remove {SESSION}. When several servers \
                 are listed, the one that accepts writes is used"
            ));
        }
        if name != SESSION && !(pooler && is_setting) {
            left.push(pair);
        }
    }
    Ok(if left.is_empty() { address.to_owned() } else { format!("{address}?{}", left.join("&")) })
}

/// Returns whether a URL parameter holds session settings.
fn is_setting(name: &str) -> bool {
    name == "options" || name.starts_with("options[") || name.starts_with("options%5B")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_misspelt_parameter_is_refused_by_name_without_its_value() {
        let config = PostgresConfig::new("postgres://u@h/d?sslmode=require&sslrootcret=hunter2");
        let failure = servers(&config, "g").unwrap_err();
        assert!(failure.message.contains("\"sslrootcret\""), "{failure}");
        assert!(!failure.message.contains("hunter2"), "{failure}");
        let config = PostgresConfig::new(
            "postgres://u@h/d?sslmode=require&options[search_path]=x&application_name=mine",
        );
        let options = &servers(&config, "g").unwrap()[0];
        assert_eq!(options.get_application_name(), Some("oncesink g"));
    }

    #[test]
    fn several_servers_are_taken_in_front_of_the_database_and_only_to_write() {
        let url = "postgres://u:p@h1,h2:5433/d?target_session_attrs=read-write&sslmode=require";
        let servers = servers(&PostgresConfig::new(url), "g").unwrap();
        let addresses: Vec<_> = servers.iter().map(|server| (server.get_host(), server.get_port())).collect();
        assert_eq!((addresses[0].0, addresses[1]), ("h1", ("h2", 5433)));
        assert!(servers.iter().all(|server| server.get_database() == Some("d")));
        for url in
            ["postgres://h/d?target_session_attrs=any", "postgres:///d?host=h1,h2", "postgres://h1,:x/d"]
        {
            assert!(check_url(url).is_err(), "{url}");
        }
    }

    #[test]
    fn behind_a_pooler_the_settings_of_a_session_are_ours_to_set() {
        let mut config = PostgresConfig::new(
            "postgres://u@h/d?options=-c%20search_path%3Da%5C%20b,c+--work_mem%3D1MB&options[timezone]=UTC&sslmode=disable",
        );
        config.pooler = true;
        let expected = [("search_path", "a b,c"), ("work_mem", "1MB"), ("timezone", "UTC")];
        let settings = super::settings(&config).unwrap();
        assert_eq!(settings.iter().map(|(name, value)| (&**name, &**value)).collect::<Vec<_>>(), expected);
        let options = &servers(&config, "g").unwrap()[0];
        assert_eq!((options.get_options(), options.get_application_name()), (None, None));
        config.url = "postgres://u@h/d?options=-B+5".into();
        assert!(super::settings(&config).is_err());
    }
}
