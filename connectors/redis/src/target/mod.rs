//! [`Redis`], the target. It keeps the entries in a hash, and their names in a sorted set for range scans.
//!
//! Invariant: the script is called a second time for a transaction only after it has answered that it changed
//! nothing.

mod address;
mod check;
mod client;
mod connection;
mod evictions;
mod integrity;
mod risks;
mod script;
mod search;
mod sentinel;
mod server;

use std::fmt;
use std::sync::{Arc, Once};

use async_trait::async_trait;
use oncesink_engine::Failure;
use oncesink_engine::config::{OptionalFeature, SinkSection};
use oncesink_engine::entries::{CommitOutcome, EntryTarget, EntryUpdate, TargetCheck};
use oncesink_engine::internal::entries::EventIdCapacity;
use oncesink_engine::internal::manual::EXPIRY_FROM_THE_RECORD;

use self::address::Address;
use self::client::{Client, Totals};
use self::connection::{CallError, refused};
use self::evictions::EvictionGuard;
use self::integrity::{Damage, DamageGuard};
use self::script::{ScriptCall, ScriptMode};
use self::search::KeySearch;
use crate::config::{Command, OperationMapping, RedisConfig, Template};
use crate::operation::{Operation, RESERVED_PREFIX};

/// Returns the names in a range of the index, each followed by its value.
const SCAN_ENTRIES: &str = "#!lua flags=no-writes
local names, found = redis.call('ZRANGE', KEYS[2], ARGV[1], ARGV[2], 'BYLEX', 'LIMIT', '0', ARGV[3]), {}
for first = 1, #names, 1000 do
  local values = redis.call('HMGET', KEYS[1], unpack(names, first, math.min(first + 999, #names)))
  for nth = 1, #values do
    found[#found + 1] = names[first + nth - 1]
    found[#found + 1] = values[nth]
  end
end
return found";

/// How long a script should keep the server busy at most, in microseconds.
const SCRIPT_MICROS: usize = 4_000;

/// The memory that one event ID takes, as measured on Redis 7.0.
const EVENT_ID_BYTES: u64 = 340;

/// The keys that hold the entries.
struct OwnKeys {
    entries: String,
    index: String,
    /// Counts the scripts that have begun and finished, and the server's evictions. It is a sorted set, because
    /// every sink may run ZADD.
    scripts: String,
}

impl OwnKeys {
    fn damaged(&self) -> Failure {
        let Self { entries, index, .. } = self;
        refused(format!(
            "{entries} must be a hash and {index} its sorted set, but one of them was deleted or replaced; \
             restore it from a backup"
        ))
    }
}

/// A Redis or Valkey server as the target of a sink. Use it as `EntryStore<Redis>`.
pub struct Redis {
    client: Arc<Client>,
    own: OwnKeys,
    mappings: Vec<OperationMapping>,
    has_dedupe: bool,
    kept_expiry_warning: Once,
}

impl fmt::Debug for Redis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Redis").field("entries", &self.own.entries).finish_non_exhaustive()
    }
}

/// The operations of a transaction. They stay in memory until the commit.
pub struct RedisTx {
    client: Arc<Client>,
    search: KeySearch,
    pub(crate) parts: Vec<Arc<Vec<Operation>>>,
}

impl fmt::Debug for RedisTx {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RedisTx").finish_non_exhaustive()
    }
}

impl RedisTx {
    /// Returns whether a key that fits the template exists, or the database is too large to find out.
    /// `related` has the templates that this transaction may ask about next.
    pub(crate) async fn may_have_key(
        &mut self,
        template: &Template,
        related: &[&Template],
    ) -> Result<bool, Failure> {
        self.search.may_find(&self.client, template, related).await
    }
}

impl Redis {
    async fn run_script(
        &self,
        operations: &[&Operation],
        update: &EntryUpdate,
        mut mode: ScriptMode,
    ) -> Result<CommitOutcome, Failure> {
        loop {
            let call = ScriptCall::new(operations, mode);
            let command = call.command(&self.own, update, mode);
            let reply: Vec<String> = match self.client.write(&command, mode == ScriptMode::EntriesOnly).await
            {
                Ok(reply) => reply,
                Err(CallError::NotApplied(failure)) => return Ok(CommitOutcome::Rejected(failure)),
                Err(CallError::Unanswered(failure)) => return Err(failure),
            };

            return Ok(match reply.first().map(String::as_str) {
                Some("committed") => {
                    if let Some(operation) = reply.get(1).and_then(|nth| call.operation_of(nth)) {
                        self.kept_expiry_warning.call_once(|| warn_about_kept_expiry(operation));
                    }
                    CommitOutcome::Committed
                }
                Some("conflict") => CommitOutcome::Conflict,
                Some("damaged") => CommitOutcome::Rejected(self.own.damaged()),
                Some("incomplete_script") => {
                    CommitOutcome::Rejected(self.client.damage.refusal(Damage::IncompleteScript))
                }
                Some("counter_failed" | "bad") if call.has_counters() => {
                    mode = ScriptMode::Simulated;
                    continue;
                }
                Some("bad") => CommitOutcome::Bad(call.bad_records(&reply[1..])),
                // The sink must end, because a retry would apply a part of the batch twice.
                _ => CommitOutcome::Rejected(Failure::fatal(
                    "a command failed in Redis although it had been checked, so a part of the batch may have \
                     been applied without its offsets. Compare the keys with the records after the stored \
                     offsets before you restart the sink, and report this as a bug",
                )),
            });
        }
    }
}

fn warn_about_kept_expiry(operation: &Operation) {
    let Operation { name, place, offset, .. } = operation;
    tracing::warn!(
        "{name}: the record at offset {offset} of {place} has a null expiry, but the user may not run PERSIST, \
         so such keys keep any expiry that they have. See {EXPIRY_FROM_THE_RECORD}"
    );
}

/// Returns the names of the operations that accumulate in keys with an expiry, if there are any.
fn expiring_operations(mappings: &[OperationMapping]) -> Option<String> {
    // One operation can set the expiry of a key in which another accumulates.
    let expires =
        |key: &Template| mappings.iter().any(|other| other.expires() && other.key.pattern() == key.pattern());
    let expiring = mappings.iter().filter(|mapping| mapping.command.accumulates() && expires(&mapping.key));
    expiring.map(|mapping| mapping.name.to_string()).reduce(|names, name| format!("{names}, {name}"))
}

/// Estimates how many microseconds the script needs for an operation.
fn script_micros(mapping: &OperationMapping) -> usize {
    /// The assumed number of fields if all fields of a record are written.
    const USUAL_FIELDS: usize = 10;
    let fields = mapping.fields.len() + if mapping.takes_all_fields { USUAL_FIELDS } else { 0 };
    let command = match mapping.command {
        Command::Skip => 0,
        Command::Incrby => 2,
        Command::Set | Command::Del | Command::Zadd => 10,
        Command::Hincrby | Command::Zincrby => 14,
        Command::Hset | Command::Xadd => 10 + 2 * fields,
    };
    command + if mapping.expires() { 4 } else { 0 }
}

#[async_trait]
impl EntryTarget for Redis {
    const SCHEMES: &'static [&'static str] = &[
        "redis",
        "rediss",
        "valkey",
        "valkeys",
        "redis+sentinel",
        "rediss+sentinel",
        "valkey+sentinel",
        "valkeys+sentinel",
    ];
    const EXAMPLE: &'static str = "redis://localhost:6379";
    type Tx = RedisTx;

    fn new(sink: &SinkSection) -> Result<Self, Failure> {
        let target = &sink.target;
        // The monitor has no operations, and invalid ones are reported when the sink's options are read.
        let mappings = sink.sink_config::<RedisConfig>().ok().and_then(|config| config.mappings(None).ok());
        let name = |part| format!("{RESERVED_PREFIX}{}:{part}", target.offsets);
        let own = OwnKeys { entries: name("entries"), index: name("index"), scripts: name("scripts") };
        let mappings = mappings.unwrap_or_default();
        let damage = DamageGuard { key: own.scripts.clone(), sink: sink.name.clone() };
        let totals = Totals {
            exist: mappings.iter().any(|mapping| mapping.command.accumulates()),
            evictions: expiring_operations(&mappings).map(|names| EvictionGuard::new(sink, &own, names)),
        };
        Ok(Self {
            client: Arc::new(Client::new(target.url.clone(), target.password.clone(), damage, totals)),
            own,
            mappings,
            has_dedupe: sink.dedupe.is_some(),
            kept_expiry_warning: Once::new(),
        })
    }

    async fn get(&self, keys: &[String]) -> Result<Vec<Option<String>>, Failure> {
        if keys.is_empty() {
            return Ok(Vec::new());
        }
        Ok(self.client.call(redis::cmd("HMGET").arg(&self.own.entries).arg(keys)).await?)
    }

    async fn scan(&self, from: &str, to: &str, limit: usize) -> Result<Vec<(String, String)>, Failure> {
        let mut eval = redis::cmd("EVAL");
        eval.arg(SCAN_ENTRIES).arg(2).arg(&self.own.entries).arg(&self.own.index);
        eval.arg(format!("[{from}")).arg(format!("({to}")).arg(i64::try_from(limit).unwrap_or(i64::MAX));
        let found: Vec<(String, Option<String>)> = self.client.call(&eval).await?;
        found.into_iter().map(|(key, value)| Ok((key, value.ok_or_else(|| self.own.damaged())?))).collect()
    }

    async fn begin(&self) -> Result<RedisTx, Failure> {
        Ok(RedisTx { client: Arc::clone(&self.client), search: KeySearch::default(), parts: Vec::new() })
    }

    async fn commit(&self, tx: RedisTx, update: &EntryUpdate) -> Result<CommitOutcome, Failure> {
        let operations = Vec::from_iter(tx.parts.iter().flat_map(|part| part.iter()));
        self.run_script(&operations, update, ScriptMode::Counters).await
    }

    async fn replace(&self, update: &EntryUpdate) -> Result<bool, Failure> {
        match self.run_script(&[], update, ScriptMode::EntriesOnly).await? {
            CommitOutcome::Rejected(failure) => Err(failure),
            outcome => Ok(matches!(outcome, CommitOutcome::Committed)),
        }
    }

    async fn check(&self) -> Result<TargetCheck, Failure> {
        check::check(self).await
    }

    async fn accept_damage(&self) -> Result<Option<String>, Failure> {
        let mut open = self.client.connect_suitable().await?;
        let damage = self.client.damage.accept(&mut open.connection, &open.info).await?;
        let mut accepted = Vec::from_iter(damage.map(Damage::summary));

        if let Some(guard) = &self.client.totals.evictions
            && guard.accept(&mut open.connection).await?
        {
            accepted.push(evictions::SUMMARY);
        }
        Ok((!accepted.is_empty()).then(|| accepted.join(", and that ")))
    }

    async fn event_id_capacity(&self) -> Result<Option<EventIdCapacity>, Failure> {
        let info = self.client.connect().await?.info;
        let limit = info.number("maxmemory");
        let free = limit.saturating_sub(info.number("used_memory"));
        Ok((limit > 0)
            .then(|| EventIdCapacity::new("maxmemory", limit / EVENT_ID_BYTES, free / EVENT_ID_BYTES)))
    }

    fn is_volatile(&self) -> bool {
        true
    }

    fn batch_records_max(&self) -> Option<usize> {
        const DEDUPE_MICROS: usize = 6;
        let operations: usize = self.mappings.iter().map(script_micros).sum();
        let per_record = operations + if self.has_dedupe { DEDUPE_MICROS } else { 0 };
        Some((SCRIPT_MICROS / per_record.max(1)).max(1))
    }

    fn check_url(url: &str) -> Result<(), String> {
        Address::parse(url).map(drop)
    }

    fn refuses(choice: OptionalFeature) -> Option<&'static str> {
        match choice {
            OptionalFeature::AsynchronousCommit => {
                Some("the server's setting appendfsync decides this; remove the option")
            }
            OptionalFeature::Pooler => {
                Some("oncesink connects directly to the Redis server; remove the option")
            }
            _ => None,
        }
    }
}
