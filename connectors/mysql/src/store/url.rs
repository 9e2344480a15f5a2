//! Turns the database URL into the driver's connection options.

use std::str::FromStr;

use oncesink_engine::Failure;
use oncesink_engine::config::Secret;
use oncesink_engine::internal::config::address::{self, UrlParts};
use oncesink_sql::internal::hosts;
use sqlx::ConnectOptions;
use sqlx::mysql::MySqlConnectOptions;

use super::config::MysqlConfig;
use super::encryption;
use super::url_parameters::ParsedUrl;

/// The accepted URL schemes, starting with the usual one.
const SCHEMES: [&str; 2] = ["mysql", "mariadb"];

const FORM: &str = "mysql://user@host:port/database?ssl-mode=...";

/// Returns the connection options for each server in the URL, with the current secrets. Statement logging is
/// off, because a connector may put values into its SQL. The driver's own session setup is off too, because
/// we apply our own settings.
pub(super) fn servers(config: &MysqlConfig) -> Result<Vec<MySqlConnectOptions>, Failure> {
    let read = |secret: &Secret| secret.current().map_err(Failure::fatal);
    let url = read(&config.url)?;
    let password = config.password.as_ref().map(read).transpose()?;
    let servers = parse(&url).map_err(|flaw| Failure::fatal(format!("the url of the database: {flaw}")))?;
    parameters(config)?.iam.refuse_password(password.is_some()).map_err(Failure::configuration)?;
    let pinned = servers.into_iter().map(|options| {
        let options = match &password {
            Some(password) => options.password(password),
            None => options,
        };
        // An IAM token is sent as a cleartext password, so only a verified server may ask for one.
        let is_verified = encryption::verifies(&options);
        options
            .enable_cleartext_plugin(is_verified)
            .disable_statement_logging()
            .pipes_as_concat(false)
            .no_engine_substitution(false)
            .timezone(None)
            .charset("utf8mb4")
            .set_names(false)
    });
    Ok(pinned.collect())
}

/// Parses the URL's parameters with the current secrets.
pub(super) fn parameters(config: &MysqlConfig) -> Result<ParsedUrl, Failure> {
    config.url.current().and_then(|url| ParsedUrl::parse(&url)).map_err(Failure::fatal)
}

/// Validates a URL without connecting, so that an error can be reported with the configuration.
///
/// # Errors
/// Returns a description of the problem that does not quote the URL.
pub fn check_url(url: &str) -> Result<(), String> {
    parse(url).map(drop)
}

fn parse(url: &str) -> Result<Vec<MySqlConnectOptions>, String> {
    let Some(parts) = UrlParts::split(url) else {
        return Err(format!("this is not of the form {FORM}"));
    };
    if !SCHEMES.contains(&parts.scheme) {
        return Err(format!("this is not a MySQL or MariaDB URL; write {FORM}"));
    }
    let parsed = ParsedUrl::parse(url)?;

    // Drop the driver's message. It may quote the URL, and adds nothing to our description of the format.
    let servers = hosts::split_url(&parsed.for_driver()).into_iter().map(|url| {
        let options = MySqlConnectOptions::from_str(&url)
            .map_err(|_| format!("this is not of the form {FORM}; {}", address::ESCAPING_FIX))?;
        parsed.iam.check(options.get_host())?;
        Ok(options)
    });
    servers.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_parameter_is_reported_without_its_value() {
        let config = MysqlConfig::new("mysql://u@h/d?ssl-mode=REQUIRED&ssl-cca=hunter2");
        let failure = servers(&config).unwrap_err();
        assert!(failure.message.contains("\"ssl-cca\""), "{failure}");
        assert!(!failure.message.contains("hunter2"), "{failure}");
    }

    #[test]
    fn supported_schemes_and_parameters_are_accepted() {
        for url in [
            "mysql://u:p@h:3307/d?ssl-mode=VERIFY_IDENTITY&ssl-ca=/ca.pem&ssl-cert=/c.pem&ssl-key=/k.pem",
            "mariadb://u@h/d",
            "mysql://u@h1,h2:3307/d",
            "mysql://u@localhost/d?socket=%2Frun%2Fmysqld%2Fmysqld.sock",
        ] {
            assert_eq!(check_url(url), Ok(()), "{url}");
        }
        for url in [
            "postgres://u@h/d",
            "u@h/d",
            "mysql://u@h/d?ssl-mode=off",
            "mysql://u@h:port/d",
            "mysql://u@h/d?charset=latin1",
        ] {
            assert!(check_url(url).is_err(), "{url}");
        }
    }
}
