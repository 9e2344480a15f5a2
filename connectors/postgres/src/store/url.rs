//! Turns the database URL into the driver's connection options.
//!
//! The driver supports only one host, so a URL with several is split into one URL for each.

use std::net::IpAddr;
use std::str::FromStr;

use oncesink_engine::Failure;
use oncesink_engine::config::Secret;
use oncesink_engine::internal::config::address;
use oncesink_sql::internal::hosts;
use sqlx::ConnectOptions;
use sqlx::postgres::PgConnectOptions;

use super::config::PostgresConfig;
use super::names::application_name;
use super::url_parameters::ParsedUrl;

/// The words in `options` by which a provider's proxy finds the database. They are not server settings.
const ROUTING: [&str; 4] = ["endpoint=", "project=", "reference=", "--cluster="];

/// Parses the URL with the current secrets.
pub(super) fn parse(config: &PostgresConfig) -> Result<ParsedUrl, Failure> {
    config.url.current().and_then(|url| ParsedUrl::parse(&url)).map_err(Failure::fatal)
}

/// Returns the connection options for each server in the URL, in the configured mode.
pub(super) fn servers(config: &PostgresConfig, group: &str) -> Result<Vec<PgConnectOptions>, Failure> {
    servers_in_mode(config, group, config.pooler)
}

/// Returns the connection options for each server in the URL, with the current secrets. Statement logging is
/// off, because a connector may put values into its SQL.
pub(super) fn servers_in_mode(
    config: &PostgresConfig,
    group: &str,
    is_pooled: bool,
) -> Result<Vec<PgConnectOptions>, Failure> {
    let parsed = parse(config)?;
    // A pooler either rejects startup parameters or leaves them set in its own session.
    let url = if is_pooled {
        let routing: Vec<String> = words(&parsed.options.join(" ")).filter(|word| is_routing(word)).collect();
        parsed.for_driver(&routing)
    } else {
        parsed.for_driver(&parsed.options)
    };

    let password = config.password.as_ref().map(Secret::current).transpose().map_err(Failure::fatal)?;
    parsed.iam.refuse_password(password.is_some()).map_err(Failure::configuration)?;

    let options = hosts::split_url(&url).into_iter().map(|url| {
        // The driver's message names the problem without quoting the URL.
        let options = PgConnectOptions::from_str(&url).map_err(|error| {
            Failure::from(error).context(&format!(
                "the url of the database is not of the form postgres://user@host/database ({})",
                address::ESCAPING_FIX
            ))
        })?;

        let options = super::encryption::with_implied_mode(options.disable_statement_logging());
        let options = options.statement_cache_capacity(super::KEPT_STATEMENTS_MAX);
        let options = if is_pooled {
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

/// Returns the address in `hostaddr` or `PGHOSTADDR`, to which the driver connects without resolving the
/// host.
pub(super) fn host_address(options: &PgConnectOptions) -> Option<IpAddr> {
    driver_parameter(options, "hostaddr")?.parse().ok()
}

/// Returns a setting that the driver exposes only as part of a whole URL.
pub(super) fn driver_parameter(options: &PgConnectOptions, name: &str) -> Option<String> {
    // The driver panics if the user or the host needs escaping.
    let url = options.clone().username("user").host("host").to_url_lossy();
    url.query_pairs().find(|(parameter, _)| parameter == name).map(|(_, value)| value.into_owned())
}

/// Returns the options for one connection, with a new IAM token as their password if the URL asks for one.
pub(super) async fn with_token(
    config: &PostgresConfig,
    options: &PgConnectOptions,
) -> Result<PgConnectOptions, Failure> {
    let token =
        parse(config)?.iam.token(options.get_host(), options.get_port(), options.get_username()).await?;
    Ok(match token {
        Some(token) => options.clone().password(&token),
        None => options.clone(),
    })
}

/// Validates a URL without connecting, so that an error can be reported with the configuration.
///
/// # Errors
/// Returns a description of the problem that does not quote the URL.
pub fn check_url(url: &str) -> Result<(), String> {
    let parsed = ParsedUrl::parse(url)?;
    for url in hosts::split_url(&parsed.for_driver(&[])) {
        let options = PgConnectOptions::from_str(&url).map_err(|_| {
            format!(
                "this is not of the form postgres://user@host:port/database?sslmode=... or, for several \
                 servers, postgres://user@host:port,host:port/database; {}",
                address::ESCAPING_FIX
            )
        })?;
        parsed.iam.check(options.get_host())?;
    }
    Ok(())
}

/// Returns the session settings from the URL's `options`. With a pooler, each transaction applies them.
pub(super) fn settings(config: &PostgresConfig) -> Result<Vec<(String, String)>, Failure> {
    listed(&options(config)?).collect::<Option<_>>().ok_or_else(|| {
        Failure::fatal(
            "the url's options are not of the form -c name=value, which is the only form supported with a \
             pooler",
        )
    })
}

/// Returns the time zone in the URL's `options`. The driver overrides it with UTC when it connects.
pub(super) fn time_zone(config: &PostgresConfig) -> Result<Option<String>, Failure> {
    let zones = listed(&options(config)?).flatten().filter(|(name, _)| name.eq_ignore_ascii_case("timezone"));
    Ok(zones.last().map(|(_, zone)| zone))
}

fn options(config: &PostgresConfig) -> Result<String, Failure> {
    // The driver adds the options from the environment.
    let direct = servers_in_mode(config, "", false)?;
    Ok(direct.first().and_then(PgConnectOptions::get_options).unwrap_or_default().to_owned())
}

/// Parses `-c name=value --other-name=value` as the server does. An option of another form gives `None`.
fn listed(options: &str) -> impl Iterator<Item = Option<(String, String)>> + use<> {
    words(options).filter(|word| word != "-c" && !is_routing(word)).map(|word| {
        let word = word.strip_prefix("--").or_else(|| word.strip_prefix("-c")).unwrap_or(&word);
        let (name, value) = word.split_once('=')?;
        Some((name.replace('-', "_"), value.to_owned()))
    })
}

/// Splits command-line options at spaces. A backslash escapes the next character.
fn words(options: &str) -> impl Iterator<Item = String> + use<> {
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
    words.into_iter().filter(|word| !word.is_empty())
}

fn is_routing(word: &str) -> bool {
    ROUTING.iter().any(|prefix| word.starts_with(prefix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_parameter_is_reported_without_its_value() {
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
    fn multiple_hosts_are_accepted_only_in_the_authority_and_for_writing() {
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
    fn host_address_is_also_the_host_unless_the_url_names_one() {
        for (url, host) in [
            ("postgres:///d?hostaddr=192.0.2.1", "192.0.2.1"),
            ("postgres://u@:5433/d?hostaddr=192.0.2.1", "192.0.2.1"),
            ("postgres://u@db/d?hostaddr=192.0.2.1", "db"),
            ("postgres:///d?host=db&hostaddr=192.0.2.1", "db"),
        ] {
            let options = &servers(&PostgresConfig::new(url), "g").unwrap()[0];
            assert_eq!(
                (options.get_host(), host_address(options)),
                (host, "192.0.2.1".parse().ok()),
                "{url}"
            );
        }
    }

    #[test]
    fn ca_file_is_ignored_only_without_tls_or_on_a_local_socket() {
        for (rest, mode) in [
            ("h/d?", "VerifyCa"),
            ("h/d?sslmode=allow&", "VerifyCa"),
            ("h/d?sslmode=prefer&", "VerifyCa"),
            ("h/d?sslmode=require&", "VerifyCa"),
            ("h/d?sslmode=verify-full&", "VerifyFull"),
            ("h/d?sslmode=disable&", "Disable"),
            ("h/d?host=/run/postgresql&", "Prefer"),
        ] {
            let config = PostgresConfig::new(format!("postgres://u@{rest}sslrootcert=/ca.pem"));
            assert_eq!(format!("{:?}", servers(&config, "g").unwrap()[0].get_ssl_mode()), mode, "{rest}");
        }
    }

    #[test]
    fn routing_options_reach_the_proxy_and_are_not_applied_as_settings() {
        let config = PostgresConfig::new("postgres://u@h/d?options=endpoint%3Dep-1%20--search-path%3Da");
        assert_eq!(servers_in_mode(&config, "g", true).unwrap()[0].get_options(), Some("endpoint=ep-1"));
        assert_eq!(settings(&config).unwrap(), [("search_path".to_owned(), "a".to_owned())]);
    }

    #[test]
    fn session_settings_are_not_sent_as_startup_options_to_a_pooler() {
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
