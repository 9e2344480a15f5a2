//! Identifies the server's product and version.
//!
//! Invariant: a server that is older than our SQL requires is rejected.

use oncesink_engine::Failure;
use oncesink_sql::internal::time_zone::{DatabaseZone, SessionZone};

/// The facts about a MySQL or MariaDB server that a session read when it connected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerInfo {
    /// The version that the server reports, such as `10.11.19-MariaDB-0+deb12u1` or `8.0.36`.
    pub version: String,
    /// Whether the server is MariaDB and not MySQL.
    pub is_mariadb: bool,
    /// The server's `max_allowed_packet` in bytes. A statement with its values must be smaller.
    pub max_allowed_packet: usize,
    /// The account that the server matched, as `user@host`.
    pub account: String,
    /// A description of the session's encryption, such as `TLSv1.3`, `not encrypted` or `local socket`.
    pub encryption: String,
    /// Whether some settings have their names from before MySQL 8, such as `tx_isolation`.
    pub(super) has_old_names: bool,
    /// The index of the server among the hosts of the URL.
    pub(super) host_index: usize,
    /// Whether the store uses this server in replica mode.
    pub(super) is_replica: bool,
    /// The time zone that the user has named for the sink's sessions.
    pub(super) time_zone: Option<SessionZone>,
    /// The default time zone of other clients, unless it is UTC.
    pub(crate) database_zone: Option<DatabaseZone>,
}

/// The oldest supported versions.
const MYSQL: (u32, u32) = (8, 0);
const MARIADB: (u32, u32) = (10, 11);

/// Checks that a version is supported, and returns whether it is one of MariaDB.
///
/// # Errors
/// Returns a `Fatal` failure for a server that is too old or only imitates MySQL.
pub(super) fn is_mariadb(version: &str) -> Result<bool, Failure> {
    if version.contains("TiDB") {
        return Err(Failure::fatal(format!(
            "the server is TiDB ({version}), which is not supported. It does not take the row locks of SELECT \
             ... FOR UPDATE SKIP LOCKED that prevent duplicate rows. Set the target's url to a MySQL or \
             MariaDB server"
        )));
    }

    let is_mariadb = version.contains("MariaDB");
    // MariaDB may add a prefix for old clients, as in `5.5.5-10.11.6-MariaDB`.
    let own = version.strip_prefix("5.5.5-").filter(|_| is_mariadb).unwrap_or(version);
    let mut numbers = own.split(|c: char| !c.is_ascii_digit()).map(str::parse::<u32>);
    let (major, minor) = match (numbers.next(), numbers.next()) {
        (Some(Ok(major)), Some(Ok(minor))) => (major, minor),
        _ => {
            return Err(Failure::fatal(format!(
                "the server's version {version:?} is not a version of MySQL or MariaDB"
            )));
        }
    };

    let (kind, oldest) = if is_mariadb { ("MariaDB", MARIADB) } else { ("MySQL", MYSQL) };
    if (major, minor) < oldest {
        return Err(Failure::fatal(format!(
            "the server is {kind} {own}; {}.{} or newer is needed. Upgrade it, or set the target's url to another server",
            oldest.0, oldest.1
        )));
    }
    Ok(is_mariadb)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tidb_is_refused_although_it_reports_a_mysql_version() {
        let refused = is_mariadb("8.0.11-TiDB-v8.5.6").unwrap_err();
        assert_eq!(refused.class, oncesink_engine::Class::Fatal);
        assert!(refused.message.contains("TiDB (8.0.11-TiDB-v8.5.6), which is not supported"), "{refused}");
    }

    #[test]
    fn server_version_is_recognized_and_old_versions_are_rejected() {
        for (version, expected) in [
            ("10.11.19-MariaDB-0+deb12u1", true),
            ("5.5.5-10.11.6-MariaDB-log", true),
            ("11.4.2-MariaDB", true),
            ("8.0.36", false),
            ("8.4.0-log", false),
            ("9.1.0", false),
        ] {
            assert_eq!(is_mariadb(version).unwrap(), expected, "{version}");
        }
        for version in ["5.7.44-log", "10.6.18-MariaDB", "5.5.5-10.5.3-MariaDB", "4.0.0-rc", "something"] {
            let refused = is_mariadb(version).unwrap_err();
            assert!(refused.message.contains("the server"), "{refused}");
        }
    }
}
