//! Reports the connection settings that a Postgres URL leaves to the environment. Like psql, the driver takes
//! them from the `PG*` variables, which then decide where rows are written.
//!
//! The value of a variable that may hold a secret must never be shown.

use oncesink_engine::config::Environment;
use oncesink_engine::internal::config::address::UrlParts;

/// Each setting, with the URL parameters that set it and its environment variables in order of precedence.
const PARTS: [(&str, &[&str], &[&str]); 9] = [
    ("host", &["host", "hostaddr"], &["PGHOSTADDR", "PGHOST"]),
    ("port", &["port"], &["PGPORT"]),
    ("database", &["dbname"], &["PGDATABASE"]),
    ("user", &["user"], &["PGUSER"]),
    ("sslmode", &["sslmode"], &["PGSSLMODE"]),
    ("sslrootcert", &["sslrootcert"], &["PGSSLROOTCERT"]),
    ("sslcert", &["sslcert"], &["PGSSLCERT"]),
    ("sslkey", &["sslkey"], &["PGSSLKEY"]),
    // The options in the URL are appended to these, and do not replace them.
    ("options", &[], &["PGOPTIONS"]),
];

/// Describes the settings that the environment supplies for this URL. Returns `None` if there are none, or if
/// it is not a Postgres URL.
pub(super) fn left_open(url: &str, environment: &Environment) -> Option<String> {
    let url = UrlParts::split(url).filter(|url| ["postgres", "postgresql"].contains(&url.scheme))?;
    // A colon inside brackets belongs to an IPv6 address.
    let (host, port) = match url.hosts.rsplit_once(':') {
        Some((host, port)) if !port.contains(']') => (host, port),
        _ => (url.hosts, ""),
    };

    let is_in_url = |part: &str| match part {
        "host" => !host.is_empty(),
        "port" => !port.is_empty(),
        "database" => url.path.len() > 1,
        "user" => url.user.is_some_and(|user| !user.is_empty()),
        _ => false,
    };
    let given = |names: &[&str]| names.iter().any(|name| url.parameter(name).is_some());

    let mut defaults = Vec::new();
    for (part, parameters, variables) in PARTS {
        if is_in_url(part) || given(parameters) {
            continue;
        }
        match variables.iter().find_map(|name| Some((name, environment.get(name)?))) {
            Some((name, value)) => defaults.push(format!("{part} {value:?} from {name}")),
            None if part == "database" => {
                defaults.push("names no database: the one with the user's name is used".to_owned())
            }
            None => {}
        }
    }

    (!defaults.is_empty()).then(|| defaults.join("; "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_from_the_environment_are_reported_with_their_variable() {
        let shell = [("PGDATABASE", "other"), ("PGHOST", "db2"), ("PGPASSWORD", "hunter2")];
        let shell = shell.map(|(name, value)| (name.to_owned(), value.to_owned())).into_iter().collect();
        let none = Environment::default();
        for (url, environment, expected) in [
            ("postgres://app@h/d", &shell, None),
            ("postgres://app@h?dbname=d", &shell, None),
            ("postgres://app@h", &shell, Some("database \"other\" from PGDATABASE")),
            ("postgres://app@h/", &shell, Some("database \"other\" from PGDATABASE")),
            ("postgres://app@/d", &shell, Some("host \"db2\" from PGHOST")),
            ("postgres://app@[::1]/d", &shell, None),
            ("postgres://app@h", &none, Some("names no database: the one with the user's name is used")),
            ("mysql://app@h", &shell, None),
        ] {
            assert_eq!(left_open(url, environment).as_deref(), expected, "{url}");
        }
    }
}
