//! Stops a sink that accumulates in keys with an expiry once the server has evicted a key.
//!
//! The server's `evicted_keys` counts for all its clients, and only until it restarts. Each consumer group
//! therefore stores a baseline, which is that count with the server's `run_id`, and stops when the count
//! rises. A group without offsets, another `run_id` and a lower count set a new baseline. Offsets without a
//! baseline count from zero, if the server's policy can evict their keys.
//!
//! Redis Cloud forbids INFO in a script, so the client reads the count, and another process may store a newer
//! one meanwhile. A lower count is therefore believed only if it was read after the stored one had been seen.
//!
//! Invariant: the stop is stored by the first process that sees it, and only an operator lifts it.
//!
//! The stored format consists of three members of the script counter's set: `run_id GROUP`,
//! `evicted_keys GROUP` and `eviction_stop GROUP`. The numbers are their scores, so one ZADD changes them all.
//! Two commands would be logged as a transaction, whose EXEC could complete a fragment in the append-only file.

use oncesink_engine::config::SinkSection;
use oncesink_engine::internal::entries::partition_keys;
use oncesink_engine::internal::manual::EVICTIONS;
use oncesink_engine::{Failure, command_hints};
use redis::Cmd;

use super::OwnKeys;
use super::connection::{CallError, Connection, refused};
use super::server::ServerInfo;

/// This variant also runs on a server that refuses writes, as when its disk is full.
const READ: &str = concat!("#!lua flags=no-writes\n", include_str!("evictions.lua"));
/// A server that evicts keys is full, and the stop must be stored all the same.
const WRITE: &str = concat!("#!lua flags=allow-oom\n", include_str!("evictions.lua"));

/// How the damage is named when an operator accepts it.
pub(super) const SUMMARY: &str = "Redis has evicted keys";

/// The reply of `evictions.lua`.
#[derive(Clone, Copy)]
struct Comparison {
    /// The number of evictions that stop the sink.
    evicted: u64,
    /// The number of evictions that the server had counted before a new baseline replaced an old one.
    unjudged: u64,
    needs_storing: bool,
}

/// Watches the evictions on behalf of one sink.
pub(super) struct EvictionGuard {
    /// The names of the operations that accumulate in keys with an expiry.
    pub(super) operations: String,
    sink: String,
    group: String,
    keys: [String; 2],
}

impl EvictionGuard {
    pub(super) fn new(sink: &SinkSection, own: &OwnKeys, operations: String) -> Self {
        let keys = [own.scripts.clone(), own.index.clone()];
        Self { operations, sink: sink.name.clone(), group: sink.group.clone(), keys }
    }

    /// Fails if the sink must stop. A sink that has offsets also gets its baseline or its stop stored.
    pub(super) async fn require_none(&self, connection: &mut Connection) -> Result<(), Failure> {
        let mut found = self.compare(connection, READ, "read").await?;
        if found.needs_storing {
            match self.store(connection, "update").await {
                Ok(stored) => found = stored,
                // The server takes no batch either, and the next inspection tries again.
                Err(CallError::NotApplied(_)) => {}
                Err(CallError::Unanswered(failure)) => return Err(failure),
            }
        }
        self.refuse_evictions(found)
    }

    /// Stores the baseline before a write that may create the sink's first offsets.
    pub(super) async fn prepare(&self, connection: &mut Connection) -> Result<(), Failure> {
        self.refuse_evictions(self.store(connection, "prepare").await?)
    }

    /// Lifts the stop, and returns whether there was one.
    pub(super) async fn accept(&self, connection: &mut Connection) -> Result<bool, Failure> {
        Ok(self.store(connection, "accept").await?.evicted > 0)
    }

    async fn store(&self, connection: &mut Connection, action: &str) -> Result<Comparison, CallError> {
        let found = self.compare(connection, WRITE, action).await?;
        if found.unjudged > 0 {
            tracing::warn!(
                "Redis was restarted or replaced, or its statistics were reset, and it already counts {} evicted \
                 keys. The sink continues, but the keys of {} may be incomplete. See {EVICTIONS}",
                found.unjudged,
                self.operations
            );
        }
        Ok(found)
    }

    async fn compare(
        &self,
        connection: &mut Connection,
        script: &str,
        action: &str,
    ) -> Result<Comparison, CallError> {
        let mut seen_count = 0;
        loop {
            let info = ServerInfo::read(connection).await.map_err(CallError::Unanswered)?;
            let command = self.command(script, action, &info, seen_count);

            match connection.call::<(u64, u64, bool, u64)>(&command).await? {
                (evicted, unjudged, needs_storing, 0) => {
                    return Ok(Comparison { evicted, unjudged, needs_storing });
                }
                (.., higher_count) => seen_count = higher_count,
            }
        }
    }

    fn command(&self, script: &str, action: &str, info: &ServerInfo, seen_count: u64) -> Cmd {
        let offsets = partition_keys(&self.group);
        let mut eval = redis::cmd("EVAL");
        eval.arg(script).arg(self.keys.len()).arg(&self.keys).arg(action).arg(&self.group);
        eval.arg(format!("[{}", offsets.start)).arg(format!("({}", offsets.end));

        let text = |name: &str| info.get(name).unwrap_or_default();
        eval.arg(text("run_id"))
            .arg(info.number("evicted_keys"))
            .arg(text("maxmemory_policy"))
            .arg(seen_count);
        eval
    }

    fn refuse_evictions(&self, Comparison { evicted, .. }: Comparison) -> Result<(), Failure> {
        if evicted == 0 {
            return Ok(());
        }

        let Self { operations, sink, .. } = self;
        let accept = command_hints::command(format_args!("resume {sink} --accept-damage --reason \"...\""));
        Err(refused(format!(
            "Redis has evicted at least {evicted} of its keys, so the keys of {operations} may be incomplete. Give \
             the server more memory, or set its maxmemory-policy to noeviction. To rebuild the keys, see \
             {EVICTIONS}. To continue with them as they are, run: {accept}"
        )))
    }
}
