//! Translates the URL parameters of other MySQL clients, which hosting providers print, for the driver.
//!
//! The driver ignores unknown parameters. But a typo such as `ssl-mod=VERIFY_IDENTITY` must not be ignored.
//! A character set that our session settings would override must not appear to work.
//!
//! Invariant: a parameter that asks for security is either honoured or refused.

use std::time::Duration;

use oncesink_engine::internal::RdsIamLogin;
use oncesink_engine::internal::config::address;
use oncesink_sql::internal::time_zone::SessionZone;
use oncesink_sql::internal::url_parameters::{self, boolean};

/// The values of `ssl-mode`, from the weakest to the strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum TlsMode {
    Disabled,
    Preferred,
    Required,
    VerifyCa,
    VerifyIdentity,
}

impl TlsMode {
    fn name(self) -> &'static str {
        match self {
            Self::Disabled => "DISABLED",
            Self::Preferred => "PREFERRED",
            Self::Required => "REQUIRED",
            Self::VerifyCa => "VERIFY_CA",
            Self::VerifyIdentity => "VERIFY_IDENTITY",
        }
    }

    /// Parses a normalized value. Clients disagree on what `true` means, so it gets the strictest meaning.
    fn parse(name: &str, value: &str) -> Result<Self, String> {
        Ok(match value {
            "disabled" | "disable" | "false" => Self::Disabled,
            "preferred" | "prefer" => Self::Preferred,
            "required"
            | "require"
            | "trust"
            | "skipverify"
            | "acceptinvalidcerts"
            | r#"{"rejectunauthorized":false}"# => Self::Required,
            "verifyca" => Self::VerifyCa,
            "verifyidentity" | "verifyfull" | "strict" | "true" | r#"{"rejectunauthorized":true}"# => {
                Self::VerifyIdentity
            }
            _ => {
                return Err(format!(
                    "the url's parameter {name:?} has an unknown value; write an ssl-mode of DISABLED, \
                     PREFERRED, REQUIRED, VERIFY_CA or VERIFY_IDENTITY"
                ));
            }
        })
    }
}

/// The normalized names of parameters that tune other clients. None of them asks for security, or affects
/// where rows are written.
const UNUSED: [&str; 13] = [
    "allowcleartextpasswords",
    "allowpublickeyretrieval",
    "autoreconnect",
    "cacheprepstmts",
    "connectionlimit",
    "enablecleartextplugin",
    "interpolateparams",
    "parsetime",
    "pooltimeout",
    "reconnect",
    "rewritebatchedstatements",
    "sockettimeout",
    "useunicode",
];

/// Removes the differences between spellings such as `ssl-mode`, `ssl_mode` and `sslMode`.
fn normalize(text: &str) -> String {
    text.replace(['-', '_', ' '], "").to_ascii_lowercase()
}

fn parse_zone(name: &str, value: &str) -> Result<SessionZone, String> {
    // The driver for Go needs quotes, and an unescaped plus sign has been decoded as a space.
    let zone = if normalize(value) == "00:00" {
        "UTC".to_owned()
    } else {
        value.trim_matches('\'').replace(' ', "+")
    };
    SessionZone::try_from(zone).map_err(|why| format!("the url's parameter {name:?}: {why}"))
}

/// A URL whose parameters have been checked.
#[derive(Default)]
pub(super) struct ParsedUrl {
    address: String,
    for_driver: Vec<(String, String)>,
    /// The value of `ssl-mode`.
    mode: Option<TlsMode>,
    /// The strongest mode that other parameters ask for.
    implied_mode: Option<TlsMode>,
    pub(super) connect_timeout: Option<Duration>,
    pub(super) time_zone: Option<SessionZone>,
    /// The name and value of `connectionTimeZone`, or of its alias `serverTimezone`.
    jdbc_zone: Option<(String, String)>,
    /// The value of `forceConnectionTimeZoneToSession`.
    forces_jdbc_zone: bool,
    pub(super) iam: RdsIamLogin,
    /// The names of the parameters that have no effect.
    pub(super) unused: Vec<String>,
}

impl ParsedUrl {
    pub(super) fn parse(url: &str) -> Result<Self, String> {
        if address::is_cut(url, |name| Self::default().add(name, "") != Ok(false)) {
            return Err(format!(
                "its user name or password contains an unescaped character: {}",
                address::ESCAPING_FIX
            ));
        }
        let (address, parameters) = url_parameters::split(url);
        let mut parsed = Self { address: address.to_owned(), ..Self::default() };
        for (name, value) in parameters {
            if !parsed.add(&name, &value)? {
                return Err(format!(
                    "the url has an unknown parameter {name:?}; expected one of: ssl-mode, ssl-ca, ssl-cert, \
                     ssl-key, socket, connect-timeout, time-zone, aws_iam, aws_region, aws_role (the character \
                     set and modes of a session are set by oncesink)"
                ));
            }
        }
        parsed.apply_jdbc_zone()?;
        if parsed.iam.is_enabled {
            parsed.iam.refuse_password(address::has_password(url))?;
            if parsed.mode.is_some_and(|mode| mode != TlsMode::VerifyIdentity) {
                return Err(
                    "aws_iam=true needs ssl-mode=VERIFY_IDENTITY; set that, or remove ssl-mode".to_owned()
                );
            }
            parsed.imply(Some(TlsMode::VerifyIdentity));
        }

        // A CA file turns verification on, unless TLS is disabled or the mode is meant for a local socket.
        let has = |wanted: &str| parsed.for_driver.iter().any(|(name, _)| name == wanted);
        let for_file = has("ssl-ca").then_some(TlsMode::VerifyCa);
        let mode = match parsed.mode.or(for_file).max(parsed.implied_mode) {
            mode if mode == Some(TlsMode::Disabled) || has("socket") => mode,
            mode => mode.max(for_file),
        };
        if let Some(mode) = mode {
            parsed.pass("ssl-mode", mode.name());
        }
        Ok(parsed)
    }

    /// Java's drivers use their zone for their own conversions, and give it to the session only if forced.
    fn apply_jdbc_zone(&mut self) -> Result<(), String> {
        match (self.jdbc_zone.take(), self.forces_jdbc_zone) {
            (Some((name, value)), true)
                if self.time_zone.is_none() && !value.eq_ignore_ascii_case("SERVER") =>
            {
                self.time_zone = Some(parse_zone(&name, &value)?);
            }
            (Some((name, _)), _) => self.unused.push(name),
            (None, true) => {
                return Err(
                    "the url has forceConnectionTimeZoneToSession without connectionTimeZone; remove \
                            it, and name the zone in session_time_zone"
                        .to_owned(),
                );
            }
            (None, false) => {}
        }
        Ok(())
    }

    /// Returns the URL for the driver.
    pub(super) fn for_driver(&self) -> String {
        url_parameters::join(&self.address, &self.for_driver)
    }

    fn pass(&mut self, name: &str, value: &str) {
        self.for_driver.push((name.to_owned(), value.to_owned()));
    }

    fn imply(&mut self, mode: Option<TlsMode>) {
        self.implied_mode = self.implied_mode.max(mode);
    }

    /// Adds a parameter, and returns whether its name is known.
    fn add(&mut self, name: &str, value: &str) -> Result<bool, String> {
        let unsupported = |alternative: &str| {
            Err(format!(
                "the url's parameter {name:?} is not supported by the database driver. Remove it, and {alternative}"
            ))
        };
        let if_true = |mode| boolean(name, value).map(|is_true| is_true.then_some(mode));

        match (&*normalize(name), &*normalize(value)) {
            ("awsiam", _) => self.iam.is_enabled = boolean(name, value)?,
            ("awsregion", _) => self.iam.region = Some(value.to_owned()),
            ("awsrole", _) => self.iam.role = Some(value.to_owned()),

            ("sslmode", mode) => self.mode = Some(TlsMode::parse(name, mode)?),
            ("ssl" | "tls" | "sslaccept", mode) => self.imply(Some(TlsMode::parse(name, mode)?)),
            ("usessl", _) => self.imply(if_true(TlsMode::Required)?.or(Some(TlsMode::Disabled))),
            ("requiressl", _) => self.imply(if_true(TlsMode::Required)?),
            ("verifyservercertificate" | "sslverifycert", _) => self.imply(if_true(TlsMode::VerifyCa)?),
            ("sslverifyidentity" | "sslverifyservercert", _) => self.imply(if_true(TlsMode::VerifyIdentity)?),
            ("sslca", _) => self.pass("ssl-ca", value),
            // Prisma uses this spelling for the CA file.
            _ if name == "sslcert" => {
                return unsupported("write ssl-ca for a CA file, or ssl-cert for a client certificate");
            }
            ("sslcert", _) => self.pass("ssl-cert", value),
            ("sslkey", _) => self.pass("ssl-key", value),

            ("socket" | "unixsocket" | "socketpath", _) => self.pass("socket", value),
            ("sslcapath", _) => return unsupported("put the certificates into one file for ssl-ca"),
            ("sslcrl" | "sslcrlpath", _) => {
                return unsupported("set ssl-ca to a CA that has issued no revoked certificate");
            }
            ("tlsversion" | "tlsversions" | "enabledtlsprotocols" | "sslcipher" | "tlsciphersuites", _) => {
                return unsupported("restrict the TLS versions and ciphers on the server");
            }

            ("connecttimeout", _) => {
                // The drivers for Java and Node.js count milliseconds.
                let unit = Duration::from_millis(if name == "connectTimeout" { 1 } else { 1000 });
                self.connect_timeout = Some(url_parameters::timeout(name, value, unit)?);
            }

            // These values agree with our defaults.
            ("charset" | "characterencoding", "utf8" | "utf8mb4") => {}
            ("timezone", _) => self.time_zone = Some(parse_zone(name, value)?),
            ("servertimezone" | "connectiontimezone", _) => {
                self.jdbc_zone = Some((name.to_owned(), value.to_owned()))
            }
            ("forceconnectiontimezonetosession", _) => self.forces_jdbc_zone = boolean(name, value)?,

            (normalized, _) if UNUSED.contains(&normalized) => self.unused.push(name.to_owned()),
            _ => return Ok(false),
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(query: &str) -> Result<ParsedUrl, String> {
        ParsedUrl::parse(&format!("mysql://u@h/d?{query}"))
    }

    #[test]
    fn the_strongest_requested_mode_is_used() {
        for (query, expected) in [
            ("sslaccept=strict", "VERIFY_IDENTITY"),
            (r#"ssl={"rejectUnauthorized":true}"#, "VERIFY_IDENTITY"),
            ("tls=true&interpolateParams=true", "VERIFY_IDENTITY"),
            ("useSSL=true&requireSSL=false&serverTimezone=UTC", "REQUIRED"),
            ("sslMode=REQUIRED&ssl_verify_identity=true&charset=utf8mb4", "VERIFY_IDENTITY"),
            ("ssl-ca=ca.pem&ssl-mode=PREFERRED", "VERIFY_CA"),
            ("ssl-ca=ca.pem&ssl-mode=REQUIRED", "VERIFY_CA"),
            ("ssl-ca=ca.pem&ssl-mode=DISABLED", "DISABLED"),
            ("ssl-ca=ca.pem&socket=mysqld.sock&ssl-mode=REQUIRED", "REQUIRED"),
            ("ssl_ca=/ca.pem&reconnect=true", "VERIFY_CA"),
            ("useSSL=false", "DISABLED"),
        ] {
            let mode = parse(query).unwrap().for_driver.pop();
            assert_eq!(mode, Some(("ssl-mode".to_owned(), expected.to_owned())), "{query}");
        }
    }

    #[test]
    fn the_zone_of_a_jdbc_url_applies_to_the_session_only_if_it_is_forced() {
        for (query, expected) in [
            ("serverTimezone=Asia/Shanghai", None),
            ("connectionTimeZone=LOCAL&forceConnectionTimeZoneToSession=false", None),
            ("connectionTimeZone=SERVER&forceConnectionTimeZoneToSession=true", None),
            ("forceConnectionTimeZoneToSession=true&serverTimezone=Asia/Shanghai", Some("Asia/Shanghai")),
            ("time_zone=%27system%27", Some("SYSTEM")),
            ("time-zone=+02:00&serverTimezone=Asia/Shanghai", Some("+02:00")),
        ] {
            assert_eq!(parse(query).unwrap().time_zone.as_ref().map(SessionZone::name), expected, "{query}");
        }

        assert_eq!(parse("serverTimezone=Asia/Shanghai").unwrap().unused, ["serverTimezone"]);
        assert!(parse("forceConnectionTimeZoneToSession=true").is_err());
    }

    #[test]
    fn a_timeout_has_the_unit_of_the_client_that_spells_it_so() {
        for query in ["connect-timeout=20", "connect_timeout=20", "connectTimeout=20000"] {
            assert_eq!(parse(query).unwrap().connect_timeout, Some(Duration::from_secs(20)), "{query}");
        }
    }

    #[test]
    fn a_security_setting_that_cannot_be_honoured_is_refused_with_an_alternative() {
        for (query, expected) in
            [("ssl-crl=/x", "ssl-ca"), ("tls-version=TLSv1.3", "on the server"), ("tls=custom", "ssl-mode")]
        {
            assert!(parse(query).is_err_and(|error| error.contains(expected)), "{query}");
        }
    }
}
