//! Decides from the reply to INFO whether a server can keep the guarantee.

use oncesink_engine::{Class, Failure};

use super::connection::Connection;

/// The reply to INFO.
pub(super) struct ServerInfo(String);

impl ServerInfo {
    pub(super) async fn read(connection: &mut Connection) -> Result<Self, Failure> {
        Ok(Self(connection.call(&redis::cmd("INFO")).await?))
    }

    /// Returns a numeric field, or 0 if the server does not report it.
    pub(super) fn number(&self, name: &str) -> u64 {
        self.get(name).and_then(|text| text.parse().ok()).unwrap_or(0)
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.0.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))
    }

    pub(super) fn version(&self) -> String {
        match self.get("valkey_version") {
            Some(version) => format!("Valkey {version}"),
            None => format!("Redis {}", self.get("redis_version").unwrap_or("of an unknown version")),
        }
    }

    /// Returns the reasons why the server must not be used, each with its fix.
    pub(super) fn problems(&self) -> Vec<String> {
        let major =
            self.get("redis_version").and_then(|version| version.split('.').next()?.parse::<u32>().ok());
        let mut problems = Vec::new();
        if major.is_none_or(|major| major < 7) {
            problems.push(format!(
                "{} is not supported, because its scripts cannot check permissions before they write; use \
                 Redis 7 or later, or Valkey",
                self.version()
            ));
        }

        if self.get("cluster_enabled") == Some("1") {
            problems.push(
                "cluster mode is not supported, because one script cannot change the data and the offsets in \
                 different hash slots; use a server without cluster-enabled"
                    .to_owned(),
            );
        }

        match self.get("maxmemory_policy") {
            Some(policy) if policy == "noeviction" || policy.starts_with("volatile-") => {}
            Some(policy) => problems.push(format!(
                "maxmemory-policy is {policy}, so the server could evict the offsets and records would be \
                 applied again; run CONFIG SET maxmemory-policy noeviction"
            )),
            None if self.get("sentinel_masters").is_some() => problems.push(
                "this server is a sentinel; write url as redis+sentinel://HOST:PORT,HOST:PORT/NAME, where NAME \
                 is the name of the primary"
                    .to_owned(),
            ),
            None => problems.push(
                "the server does not report its maxmemory-policy, so it might evict the offsets; connect \
                 directly to a data server, not to a proxy"
                    .to_owned(),
            ),
        }

        problems
    }

    /// Fails if the server cannot be written at the moment.
    pub(super) fn require_ready(&self) -> Result<(), Failure> {
        if self.get("role") == Some("slave") {
            let message = "the Redis server is a replica, so it cannot be written; url must lead to the primary or \
                 name its sentinels";
            return Err(Failure::new(Class::WrongServer, message));
        }
        if self.get("loading") == Some("1") {
            return Err(Failure::new(Class::Transient, "Redis is loading its data"));
        }
        Ok(())
    }

    /// Returns the eviction policy, if it evicts only keys that have an expiry.
    pub(super) fn volatile_policy(&self) -> Option<&str> {
        self.get("maxmemory_policy").filter(|policy| policy.starts_with("volatile-"))
    }

    pub(super) fn has_append_only_file(&self) -> bool {
        self.number("aof_enabled") == 1
    }

    /// Returns whether commands in the append-only file seem to have failed for lack of permissions. The server
    /// counts errors by their recipient and by their code, but not by both.
    pub(super) fn denied_commands_while_loading(&self) -> bool {
        self.has_append_only_file()
            && self.number("unexpected_error_replies") > 0
            && self.get("errorstat_NOPERM").is_some()
    }

    pub(super) fn is_rewriting(&self) -> bool {
        self.number("aof_rewrite_in_progress") + self.number("aof_rewrite_scheduled") > 0
    }

    fn has_rewrite_failed(&self) -> bool {
        self.get("aof_last_bgrewrite_status") == Some("err")
    }

    /// Returns whether the server needs a rewrite of its append-only file, and its last attempt has failed.
    pub(super) fn cannot_remove_fragment(&self) -> bool {
        self.may_have_fragment() && self.has_rewrite_failed()
    }

    /// Returns whether the server still uses the append-only file from which it started.
    pub(super) fn may_have_fragment(&self) -> bool {
        // The server counts a rewrite when it begins.
        let failed =
            self.number("aof_rewrites_consecutive_failures").max(u64::from(self.has_rewrite_failed()));
        self.has_append_only_file()
            && self.number("aof_rewrites") <= failed + self.number("aof_rewrite_in_progress")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_before_version_7_is_refused() {
        let problems = |version| {
            ServerInfo(format!("redis_version:{version}\r\nmaxmemory_policy:noeviction\r\n")).problems()
        };
        assert!(problems("6.2.14")[0].starts_with("Redis 6.2.14 is not supported"));
        assert_eq!([problems("7.0.0"), problems("10.1.0")].concat(), [""; 0]);
    }

    #[test]
    fn a_server_that_is_loading_is_waited_for() {
        let failure = ServerInfo("role:master\r\nloading:1\r\n".to_owned()).require_ready().unwrap_err();
        assert_eq!((failure.class, failure.refused), (Class::Transient, false));
    }
}
