//! Decides from the reply to INFO whether a server can keep the guarantee.

use oncesink_engine::entries::TargetCheck;
use oncesink_engine::{Class, Failure};

/// The reply to INFO.
pub(super) struct ServerInfo(pub(super) String);

impl ServerInfo {
    fn get(&self, name: &str) -> Option<&str> {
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
            None => problems.push(
                "the server does not report its maxmemory-policy, so it might evict the offsets; connect \
                 directly to a data server, not to a sentinel or a proxy"
                    .to_owned(),
            ),
        }
        problems
    }

    /// Fails if the server cannot be written at the moment.
    pub(super) fn require_ready(&self) -> Result<(), Failure> {
        if self.get("role") == Some("slave") {
            let message =
                "the Redis server is a replica, so it cannot be written; url must lead to the primary";
            return Err(Failure::new(Class::WrongServer, message));
        }
        if self.get("loading") == Some("1") {
            return Err(Failure::new(Class::Transient, "Redis is loading its data"));
        }
        Ok(())
    }

    /// Explains what a crash or a full memory would do. The arguments are the settings `appendfsync`,
    /// `no-appendfsync-on-rewrite` and `save`, or `None` if the user may not read them.
    pub(super) fn explain_risks(
        &self,
        appendfsync: Option<&str>,
        no_sync_on_rewrite: Option<&str>,
        save: Option<&str>,
        check: &mut TargetCheck,
    ) {
        const READ_AGAIN: &str = "together with their offsets. Their records are then read again, provided that \
             Kafka still has them";
        const ALL_LOST: &str = "a restart of the server loses the data together with the offsets, and the sink \
             then starts again as its option start says. Set appendonly yes to keep them";
        match (self.get("aof_enabled") == Some("1"), appendfsync, save) {
            (true, Some("always"), _) if no_sync_on_rewrite == Some("yes") => check.notes.push(format!(
                "append-only file with no-appendfsync-on-rewrite yes: a crash during a rewrite or a snapshot can \
                 lose the latest batches {READ_AGAIN}"
            )),
            (true, Some("always"), _) => check
                .notes
                .push("append-only file with appendfsync always: a crash loses no committed batch".to_owned()),
            (true, appendfsync, _) => check.notes.push(format!(
                "append-only file with appendfsync {}: a crash can lose the latest batches {READ_AGAIN}",
                appendfsync.unwrap_or("unknown (the user may not run CONFIG GET)")
            )),
            (false, _, Some("")) => check.warnings.push(format!("no persistence: {ALL_LOST}")),
            (false, _, Some(_)) => check
                .notes
                .push(format!("snapshots only: a crash loses the batches since the last snapshot {READ_AGAIN}")),
            (false, _, None) => check.warnings.push(format!(
                "no append-only file, and the user may not run CONFIG GET to see whether there are snapshots. \
                 Without them, {ALL_LOST}"
            )),
        }
        if let Some(policy) = self.get("maxmemory_policy").filter(|policy| policy.starts_with("volatile-")) {
            check.notes.push(format!(
                "maxmemory-policy is {policy}: the offsets are safe, but keys with an expiry can be evicted early"
            ));
        }
    }

    /// Warns if the server would repair a torn append-only file by itself. It then leaves the start of the
    /// last batch in the file, and a later restart applies those commands without their offsets.
    pub(super) fn explain_torn_file(&self, load_truncated: Option<&str>, check: &mut TargetCheck) {
        const RISK: &str = "if a crash cuts off the append-only file within a batch, a later restart can apply \
             a part of that batch twice";
        match load_truncated {
            _ if self.get("aof_enabled") != Some("1") => {}
            Some("no") => {}
            Some(_) => check.warnings.push(format!(
                "aof-load-truncated is yes: {RISK}. Set it to no, and repair such a file with redis-check-aof --fix"
            )),
            None => check.notes.push(format!("make sure that aof-load-truncated is no. Otherwise, {RISK}")),
        }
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
