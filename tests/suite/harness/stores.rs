//! Configures the stores that tests open in their own process.
//!
//! The default timeouts are too short for an unoptimized build on a busy machine. It parses the system's CA
//! bundle for each TLS connection, and leaves its session idle while it encodes a batch. Another writer can
//! also hold a lock for longer than a second.

use oncesink::mysql::MysqlConfig;
use oncesink::postgres::PostgresConfig;

use super::TIMEOUT;

pub(crate) fn mysql_config(url: &str) -> MysqlConfig {
    let mut config = MysqlConfig::new(url);
    config.timeouts.connect = TIMEOUT;
    config.timeouts.lock = TIMEOUT;
    config.timeouts.idle = TIMEOUT;
    config.timeouts.statement = TIMEOUT;
    config
}

pub(crate) fn postgres_config(url: &str) -> PostgresConfig {
    let mut config = PostgresConfig::new(url);
    config.timeouts.connect = TIMEOUT;
    config.timeouts.lock = TIMEOUT;
    config.timeouts.idle_in_transaction = TIMEOUT;
    config.timeouts.statement = TIMEOUT;
    config
}
