//! Translates the URL parameters of libpq, and those that hosting providers print, for the driver.
//!
//! The driver ignores an unknown parameter, and logs a warning with its value. But a typo such as
//! `sslmod=verify-full` must not be ignored, and the value may be a secret.
//!
//! Invariant: a parameter that asks for security is either honoured or refused.

use std::net::IpAddr;
use std::time::Duration;

use oncesink_engine::internal::RdsIamLogin;
use oncesink_engine::internal::config::address;
use oncesink_sql::internal::url_parameters::{self, boolean};

/// The parameters that the driver understands.
const DRIVER: [&str; 11] = [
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
];

/// The parameters that tune other clients. They affect neither security nor where rows are written.
const UNUSED: [&str; 20] = [
    "ApplicationName",
    "client_encoding",
    "connection_limit",
    "fallback_application_name",
    "keepalives",
    "keepalives_count",
    "keepalives_idle",
    "keepalives_interval",
    "load_balance_hosts",
    "pool_timeout",
    "prepareThreshold",
    "reWriteBatchedInserts",
    "socket_timeout",
    "sslcompression",
    "statement_cache_size",
    "supa",
    "tcp_user_timeout",
    "tcpKeepAlive",
    "uselibpqcompat",
    "workaround",
];

/// A security setting of libpq that the driver does not have.
pub(super) struct UnsupportedSetting {
    name: &'static str,
    /// The environment variable from which libpq reads the setting.
    pub(super) variable: &'static str,
    /// The values that ask for no more than the driver does.
    harmless: &'static [&'static str],
    pub(super) alternative: &'static str,
}

impl UnsupportedSetting {
    pub(super) fn is_harmless(&self, value: &str) -> bool {
        value.is_empty() || self.harmless.contains(&value)
    }
}

const VERIFY_FULL: &str = "set sslmode=verify-full, which authenticates the server by its certificate";
const NEW_CA: &str = "set sslrootcert to a CA that has issued no revoked certificate";

pub(super) const UNSUPPORTED: [UnsupportedSetting; 9] = [
    UnsupportedSetting {
        name: "channel_binding",
        variable: "PGCHANNELBINDING",
        harmless: &["prefer", "disable"],
        alternative: VERIFY_FULL,
    },
    UnsupportedSetting {
        name: "gssencmode",
        variable: "PGGSSENCMODE",
        harmless: &["prefer", "disable"],
        alternative: VERIFY_FULL,
    },
    UnsupportedSetting {
        name: "require_auth",
        variable: "PGREQUIREAUTH",
        harmless: &[],
        alternative: VERIFY_FULL,
    },
    UnsupportedSetting {
        name: "requirepeer",
        variable: "PGREQUIREPEER",
        harmless: &[],
        alternative: "keep the socket in a directory that only the server can write to",
    },
    UnsupportedSetting {
        name: "sslcertmode",
        variable: "PGSSLCERTMODE",
        harmless: &["allow"],
        alternative: "use clientcert in the server's pg_hba.conf",
    },
    UnsupportedSetting { name: "sslcrl", variable: "PGSSLCRL", harmless: &[], alternative: NEW_CA },
    UnsupportedSetting { name: "sslcrldir", variable: "PGSSLCRLDIR", harmless: &[], alternative: NEW_CA },
    UnsupportedSetting {
        name: "sslsni",
        variable: "PGSSLSNI",
        harmless: &["1"],
        alternative: "connect by IP address if the host name must not be sent",
    },
    UnsupportedSetting {
        name: "ssl_min_protocol_version",
        variable: "PGSSLMINPROTOCOLVERSION",
        harmless: &["TLSv1", "TLSv1.1", "TLSv1.2"],
        alternative: "set ssl_min_protocol_version on the server",
    },
];

/// The value of `sslrootcert` or `PGSSLROOTCERT` that names no file, but the authorities that the system trusts.
pub(super) const SYSTEM_AUTHORITIES: &str = "system";

/// The modes that require TLS, from the weakest to the strongest.
const ENCRYPTED: [&str; 3] = ["require", "verify-ca", "verify-full"];

/// A URL whose parameters have been checked.
#[derive(Default)]
pub(super) struct ParsedUrl {
    address: String,
    for_driver: Vec<(String, String)>,
    /// The command-line options for the server.
    pub(super) options: Vec<String>,
    pub(super) connect_timeout: Option<Duration>,
    /// Whether the URL says that it points to a pooler.
    pub(super) is_pooled: bool,
    pub(super) iam: RdsIamLogin,
    /// The names of the parameters that have no effect.
    pub(super) unused: Vec<String>,
    /// The parameters that imply an `sslmode`, each with the modes that satisfy it.
    implied_modes: Vec<(&'static str, &'static [&'static str])>,
}

impl ParsedUrl {
    pub(super) fn parse(url: &str) -> Result<Self, String> {
        let is_known =
            |name: &str| name.starts_with("options%5B") || Self::default().add(name, "") != Ok(false);
        if address::is_cut(url, is_known) {
            return Err(format!(
                "the user name or password in the url contains an unescaped character: {}",
                address::ESCAPING_FIX
            ));
        }

        let (address, parameters) = url_parameters::split(url);
        let mut parsed = Self { address: address.to_owned(), ..Self::default() };
        for (name, value) in parameters {
            if !parsed.add(&name, &value)? {
                return Err(format!(
                    "the url has an unknown parameter {name:?}; expected one of: {}, options, \
                     target_session_attrs, connect_timeout, aws_iam, aws_region, aws_role",
                    DRIVER.join(", ")
                ));
            }
        }

        if parsed.iam.is_enabled {
            parsed.implied_modes.push(("aws_iam=true", &ENCRYPTED[2..]));
            parsed.iam.refuse_password(address::has_password(url))?;
        }
        parsed.apply_implied_modes()?;
        parsed.use_address_as_host();
        Ok(parsed)
    }

    /// Returns the URL for the driver, with these command-line options for the server.
    pub(super) fn for_driver(&self, options: &[String]) -> String {
        let options = options.iter().map(|option| ("options".to_owned(), option.clone()));
        let parameters: Vec<_> = self.for_driver.iter().cloned().chain(options).collect();
        url_parameters::join(&self.address, &parameters)
    }

    /// Makes the address in `hostaddr` or `PGHOSTADDR` the host, unless the URL or the environment names one.
    /// As in psql, the password file is then searched for that address, which the driver does while it parses.
    fn use_address_as_host(&mut self) {
        let Some(mut url) = address::UrlParts::split(&self.address) else { return };
        let names_host = !(url.hosts.is_empty() || url.hosts.starts_with(':'))
            || self.parameter("host").is_some()
            || std::env::var("PGHOST").is_ok_and(|host| !host.starts_with('/'));
        let address =
            self.parameter("hostaddr").map(str::to_owned).or_else(|| std::env::var("PGHOSTADDR").ok());
        let Some(address) = address.filter(|address| !names_host && address.parse::<IpAddr>().is_ok()) else {
            return;
        };

        // The driver rejects a user or a port without a host before it reads the parameter that replaces it.
        let hosts = format!("localhost{}", url.hosts);
        url.hosts = &hosts;
        self.address = url.join();
        self.for_driver.push(("host".to_owned(), address));
    }

    /// Returns the value that the driver gets for a parameter.
    fn parameter(&self, name: &str) -> Option<&str> {
        self.for_driver.iter().rev().find(|(other, _)| other == name).map(|(_, value)| value.as_str())
    }

    /// Adds a parameter, and returns whether its name is known.
    fn add(&mut self, name: &str, value: &str) -> Result<bool, String> {
        if let Some(setting) = name.strip_prefix("options[").and_then(|rest| rest.strip_suffix(']')) {
            self.options.push(format!("-c {setting}={value}"));
            return Ok(true);
        }

        let libpq_name = if name == "channelBinding" { "channel_binding" } else { name };
        if let Some(setting) = UNSUPPORTED.iter().find(|setting| setting.name == libpq_name) {
            if setting.is_harmless(value) {
                return Ok(true);
            }
            return Err(format!(
                "the url's parameter {name:?} is not supported by the database driver. Remove it, and {}",
                setting.alternative
            ));
        }

        match (name, value) {
            ("host" | "hostaddr" | "port", _) if value.contains(',') => {
                return Err(format!(
                    "the url lists several servers in its parameter {name:?}; list them before the database \
                     name instead: postgres://user@host:port,host:port/database"
                ));
            }
            // The store always chooses the primary.
            ("target_session_attrs", "read-write" | "primary") | ("sslnegotiation", "postgres") => {}
            ("target_session_attrs", _) => {
                return Err(format!(
                    "the url asks for sessions that may be read-only; remove {name}. When several servers \
                     are listed, the one that accepts writes is used"
                ));
            }
            ("sslpassword", _) => {
                return Err("the database driver cannot read an encrypted key. Remove sslpassword from the \
                            url, and convert the key with: openssl pkcs8 -topk8 -nodes -in KEY"
                    .to_owned());
            }

            // These parameters configure the login with AWS IAM.
            ("aws_iam", _) => self.iam.is_enabled = boolean(name, value)?,
            ("aws_region", _) => self.iam.region = Some(value.to_owned()),
            ("aws_role", _) => self.iam.role = Some(value.to_owned()),

            // These parameters imply a TLS mode.
            ("sslrootcert", SYSTEM_AUTHORITIES) => {
                self.implied_modes.push(("sslrootcert=system", &ENCRYPTED[2..]));
                self.for_driver.push((name.to_owned(), value.to_owned()));
            }
            // A direct handshake only saves a round trip.
            ("sslnegotiation", "direct") => self.implied_modes.push(("sslnegotiation=direct", &ENCRYPTED)),
            ("sslnegotiation", _) => {
                return Err(format!("the url's parameter {name:?} must be postgres or direct"));
            }
            ("ssl", _) if value == "require" || boolean(name, value)? => {
                self.implied_modes.push(("ssl=true", &ENCRYPTED));
            }
            ("ssl", _) => self.implied_modes.push(("ssl=false", &["disable"])),
            ("sslmode", "no-verify") => return self.add(name, "require"),

            // These parameters configure the connection and its session.
            ("connect_timeout" | "connectTimeout", _) => {
                self.connect_timeout = Some(url_parameters::timeout(name, value, Duration::from_secs(1))?);
            }
            ("pgbouncer", _) => self.is_pooled = boolean(name, value)?,
            ("options", _) => self.options.push(value.to_owned()),
            // Prisma names one schema exactly, while the other clients give a search path.
            ("schema", _) => return self.add("search_path", &super::names::quote(value)),
            ("search_path" | "currentSchema", _) => {
                let escaped = value.replace('\\', "\\\\").replace(' ', "\\ ");
                self.options.push(format!("-c search_path={escaped}"));
            }

            _ if DRIVER.contains(&name) => self.for_driver.push((name.to_owned(), value.to_owned())),
            _ if UNUSED.contains(&name) => self.unused.push(name.to_owned()),
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Sets `sslmode` if only other parameters ask for it, and refuses a mode that contradicts them.
    fn apply_implied_modes(&mut self) -> Result<(), String> {
        self.implied_modes.sort_by_key(|(_, modes)| modes.len());
        for (parameter, modes) in &self.implied_modes {
            let satisfies = |mode: &str| modes.contains(&&*mode.to_ascii_lowercase());
            match self.parameter("sslmode") {
                Some(mode) if satisfies(mode) => {}
                Some(_) => {
                    return Err(format!(
                        "the url's sslmode contradicts {parameter}; write sslmode={}",
                        modes.join(" or sslmode=")
                    ));
                }
                // The environment may ask for a stronger mode.
                None if std::env::var("PGSSLMODE").is_ok_and(|mode| satisfies(&mode)) => {}
                None => self.for_driver.push(("sslmode".to_owned(), modes[0].to_owned())),
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn translate(query: &str) -> Result<String, String> {
        let parsed = ParsedUrl::parse(&format!("postgres://u@h/d?{query}"))?;
        let (_, parameters) = url_parameters::split(&parsed.for_driver(&parsed.options));
        Ok(parameters.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join("&"))
    }

    #[test]
    fn the_parameters_that_providers_print_are_translated() {
        for (query, expected) in [
            ("sslmode=require&channel_binding=prefer&connect_timeout=15", "sslmode=require"),
            ("sslmode=require&supa=base-pooler.x&pgbouncer=true&connection_limit=1", "sslmode=require"),
            ("sslnegotiation=direct&sslrootcert=system", "sslrootcert=system&sslmode=verify-full"),
            ("ssl=true&keepalives=1&gssencmode=disable", "sslmode=require"),
            ("sslmode=verify-full&ssl=true", "sslmode=verify-full"),
            ("schema=My%20shop", "options=-c search_path=\"My\\ shop\""),
            ("connect_timeout=3&user=a@b&password=x%26y%2B", "user=a@b&password=x&y+"),
        ] {
            assert_eq!(translate(query).as_deref(), Ok(expected), "{query}");
        }
    }

    #[test]
    fn a_security_setting_that_cannot_be_honoured_is_refused_with_an_alternative() {
        for (query, expected) in [
            ("sslmode=require&channel_binding=require", "Remove it, and set sslmode=verify-full"),
            ("gssencmode=require", "sslmode=verify-full"),
            ("sslrootcert=system&sslmode=require", "write sslmode=verify-full"),
            ("ssl=true&sslmode=prefer", "write sslmode=require or"),
            ("ssl_min_protocol_version=TLSv1.3", "on the server"),
            ("sslcrl=hunter2", "sslrootcert"),
            ("sslpassword=hunter2", "openssl pkcs8"),
            ("connect_timeout=hunter2", "whole number"),
        ] {
            let error = translate(query).unwrap_err();
            assert!(error.contains(expected) && !error.contains("hunter2"), "{query}: {error}");
        }
    }
}
