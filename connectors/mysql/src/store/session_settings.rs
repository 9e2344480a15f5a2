//! Applies the settings that every session needs, whatever the server's defaults are, and checks that they
//! took effect.
//!
//! The settings apply to the whole session, because MySQL has no `SET LOCAL`. With `autocommit = 0`, nothing
//! is committed after the server has ended a transaction by itself. With `wait_timeout`, the server releases
//! the locks of a client that freezes between statements or within a packet.
//!
//! Invariant: a session is used only after its settings have been read back and found correct.

use std::collections::HashMap;
use std::time::Duration;

use oncesink_engine::Failure;
use sqlx::{AssertSqlSafe, Executor, MySqlConnection, Row};

use super::config::Timeouts;
use super::server::ServerInfo;

/// A session variable and the value that it must have. Some servers know it only by the name in
/// [`SessionVariable::other`].
struct SessionVariable {
    name: &'static str,
    /// The name of the variable on MariaDB, if it differs.
    other: Option<&'static str>,
    value: String,
    /// The value as it is written in the SET statement.
    literal: String,
}

fn variable(name: &'static str, value: impl ToString) -> SessionVariable {
    let value = value.to_string();
    SessionVariable { name, other: None, literal: value.clone(), value }
}

fn word(name: &'static str, value: &str) -> SessionVariable {
    SessionVariable { name, other: None, literal: format!("'{value}'"), value: value.to_owned() }
}

/// The SQL modes that we set. They make the server strict, and none of them changes how statements are
/// parsed.
const SQL_MODE: [&str; 6] = [
    "STRICT_TRANS_TABLES",
    "STRICT_ALL_TABLES",
    "NO_ZERO_IN_DATE",
    "NO_ZERO_DATE",
    "ERROR_FOR_DIVISION_BY_ZERO",
    "NO_ENGINE_SUBSTITUTION",
];

/// Rounds a duration up to whole seconds. The result is at least 1, because 0 has a special meaning for the
/// server.
pub(super) fn seconds(duration: Duration) -> u64 {
    duration.as_millis().div_ceil(1000).max(1).try_into().unwrap_or(u64::MAX)
}

fn settings(server: &ServerInfo, timeouts: &Timeouts) -> Vec<SessionVariable> {
    let mut settings = vec![
        variable("autocommit", "0"),
        SessionVariable { other: Some("tx_isolation"), ..word("transaction_isolation", "READ-COMMITTED") },
        word("sql_mode", &SQL_MODE.join(",")),
        word("time_zone", "+00:00"),
        word("character_set_client", "utf8mb4"),
        word("character_set_connection", "utf8mb4"),
        word("character_set_results", "utf8mb4"),
        variable("wait_timeout", seconds(timeouts.idle)),
        variable("net_write_timeout", seconds(timeouts.idle)),
        variable("innodb_lock_wait_timeout", seconds(timeouts.lock)),
        variable("lock_wait_timeout", seconds(timeouts.lock)),
        // These override server defaults that would change how a transaction ends, or would hide rows or
        // errors.
        word("completion_type", "NO_CHAIN"),
        variable("foreign_key_checks", u8::from(!server.is_replica)),
        variable("unique_checks", "1"),
        variable("sql_safe_updates", "0"),
        variable("sql_select_limit", u64::MAX),
    ];

    if server.is_mariadb && !keeps_shorter_timeout(server, timeouts) {
        settings.push(variable("max_statement_time", seconds(timeouts.statement)));
    }
    settings
}

/// The default timeout does not replace a shorter one of the server or the account.
fn keeps_shorter_timeout(server: &ServerInfo, timeouts: &Timeouts) -> bool {
    server.is_mariadb && timeouts.statement == Timeouts::default().statement
}

/// Returns the statement that applies all settings in one round trip.
pub(super) fn statement(server: &ServerInfo, timeouts: &Timeouts) -> String {
    let settings = settings(server, timeouts);
    let sets = settings.iter().map(|variable| {
        let name = variable.other.filter(|_| server.has_old_names).unwrap_or(variable.name);
        format!("{name} = {}", variable.literal)
    });
    let mut sets = Vec::from_iter(sets);
    if keeps_shorter_timeout(server, timeouts) {
        let limit = seconds(timeouts.statement);
        sets.push(format!(
            "max_statement_time = IF(@@max_statement_time > 0, LEAST(@@max_statement_time, {limit}), {limit})"
        ));
    }
    format!("SET SESSION {}", sets.join(", "))
}

/// Reads the settings back and checks them.
///
/// # Errors
/// Returns a `Fatal` failure that names each setting that did not take effect.
pub(super) async fn verify(
    connection: &mut MySqlConnection,
    server: &ServerInfo,
    timeouts: &Timeouts,
) -> Result<(), Failure> {
    let settings = settings(server, timeouts);
    let names = settings.iter().flat_map(|variable| [Some(variable.name), variable.other]).flatten();
    let names: Vec<String> = names.map(|name| format!("'{name}'")).collect();
    let query = format!("SHOW SESSION VARIABLES WHERE Variable_name IN ({})", names.join(", "));

    let mut actual = HashMap::new();
    for row in connection.fetch_all(AssertSqlSafe(query.as_str())).await? {
        let (name, value): (String, String) = (row.try_get_unchecked(0)?, row.try_get_unchecked(1)?);
        actual.insert(name.to_ascii_lowercase(), value);
    }

    let problems: Vec<String> = settings
        .iter()
        .filter_map(|variable| {
            let actual = actual.get(variable.name).or_else(|| actual.get(variable.other?));
            let actual = actual.map_or("unknown", String::as_str);
            (!same(&variable.value, actual))
                .then(|| format!("{} is {actual} and cannot be set to {}", variable.name, variable.value))
        })
        .collect();
    if problems.is_empty() {
        return Ok(());
    }

    Err(Failure::fatal(format!(
        "the server rejects oncesink's session settings: {}. Allow this user to set them, or bypass \
         whatever overrides them (a proxy, init_connect)",
        problems.join("; ")
    )))
}

/// Returns whether a setting has the wanted value. The server reports switches as ON or OFF, seconds with
/// decimals, and lists in its own order.
fn same(wanted: &str, actual: &str) -> bool {
    let switch = match actual {
        "ON" => "1",
        "OFF" => "0",
        other => other,
    };
    if switch == wanted {
        return true;
    }
    if let (Ok(wanted), Ok(actual)) = (wanted.parse::<f64>(), actual.parse::<f64>()) {
        return wanted == actual;
    }
    if wanted.contains(',') {
        let list = |text: &str| {
            let mut words: Vec<String> = text.split(',').map(str::to_owned).collect();
            words.sort_unstable();
            words
        };
        return list(wanted) == list(actual);
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equivalent_spellings_of_a_setting_are_equal() {
        for (wanted, actual) in
            [("0", "OFF"), ("1", "ON"), ("30", "30.000000"), ("A,B", "B,A"), ("+00:00", "+00:00")]
        {
            assert!(same(wanted, actual), "{wanted} {actual}");
        }
        for (wanted, actual) in [
            ("0", "ON"),
            ("30", "0.000000"),
            ("A,B", "A"),
            ("A,B", "A,B,ANSI_QUOTES"),
            ("+00:00", "SYSTEM"),
            ("10", "unknown"),
        ] {
            assert!(!same(wanted, actual), "{wanted} {actual}");
        }
    }

    #[test]
    fn timeouts_are_rounded_up_to_at_least_one_second() {
        for (duration, expected) in [(0, 1), (1, 1), (999, 1), (1000, 1), (1001, 2), (30_000, 30)] {
            assert_eq!(seconds(Duration::from_millis(duration)), expected);
        }
    }
}
