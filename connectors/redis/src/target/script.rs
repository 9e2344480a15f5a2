//! Builds the call of `commit.lua` for a transaction, and interprets the reply.
//!
//! Invariant: the text of the script is constant. Keys and values are only ever its arguments.
//!
//! Redis has no rollback, so the script simulates every command before it writes. Plain counters are the
//! exception, because trying an increment and taking it back is cheaper than checking it. If a counter fails,
//! the batch is sent again with full simulation, which names the bad records.

use std::collections::{HashMap, HashSet};

use oncesink_engine::entries::EntryUpdate;
use oncesink_engine::{BadRecord, Reason};
use redis::{Cmd, ToRedisArgs};

use super::OwnKeys;
use crate::operation::{Change, Expiry, FIELDS_MAX, Operation};

/// The first line makes the server refuse the whole script if it is read-only or out of memory.
const COMMIT: &str = concat!("#!lua\n", include_str!("commit.lua"));
/// This variant also runs when the memory is full, so that operator commands and deletes still work.
const COMMIT_WHEN_FULL: &str = concat!("#!lua flags=allow-oom\n", include_str!("commit.lua"));

/// How the script treats a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ScriptMode {
    /// Keys that are only incremented are *counters*. They are not simulated, and a failure names no record.
    Counters,
    /// Every operation is simulated, so that all bad records can be named.
    Simulated,
    /// Only entries are written.
    EntriesOnly,
}

/// One Redis command that an operation needs.
struct ScriptCommand<'o> {
    operation: &'o Operation,
    name: &'static str,
}

/// The increments of one key.
#[derive(Default)]
struct CounterState<'o> {
    /// Whether the key has other operations too, or amounts that do not fit into 64 bits together.
    is_excluded: bool,
    /// The sum of the absolute amounts.
    magnitude: u64,
    /// The index of the key's latest entry in the list of counters.
    latest: Option<usize>,
    /// The latest operation that sets an expiry.
    expiring: Option<&'o Operation>,
}

/// The arguments for the operations of a transaction.
#[derive(Default)]
pub(super) struct ScriptCall<'o> {
    counters: Vec<(&'o [u8], i64)>,
    commands: Vec<ScriptCommand<'o>>,
    /// The arguments that describe `commands`, whose keys are `keys`.
    arguments: Cmd,
    keys: Vec<&'o [u8]>,
}

impl<'o> ScriptCall<'o> {
    pub(super) fn new(operations: &[&'o Operation], mode: ScriptMode) -> Self {
        let mut call = Self::default();
        let others = match mode {
            ScriptMode::Counters => call.take_counters(operations),
            _ => operations.to_vec(),
        };
        others.into_iter().for_each(|operation| call.add(operation));
        call
    }

    /// Combines the increments of the counters, and returns the other operations.
    fn take_counters(&mut self, operations: &[&'o Operation]) -> Vec<&'o Operation> {
        if !operations.iter().any(|operation| matches!(operation.change, Change::Increment(_))) {
            return operations.to_vec();
        }

        let mut slots: HashMap<&[u8], usize> = HashMap::with_capacity(operations.len());
        let mut states: Vec<CounterState<'o>> = Vec::with_capacity(operations.len());
        let mut slot_of = |operation: &&'o Operation| {
            let slot = *slots.entry(&operation.key).or_insert_with(|| {
                states.push(CounterState::default());
                states.len() - 1
            });
            let state = &mut states[slot];
            match operation.change {
                // A time that has passed deletes the key between two increments.
                _ if matches!(operation.expiry, Some(Expiry::At(_))) => state.is_excluded = true,
                Change::Increment(amount) => {
                    state.magnitude = state.magnitude.saturating_add(amount.unsigned_abs())
                }
                _ => state.is_excluded = true,
            }
            state.is_excluded |= i64::try_from(state.magnitude).is_err();
            slot
        };
        let slots: Vec<usize> = operations.iter().map(&mut slot_of).collect();

        let mut others = Vec::new();
        for (operation, slot) in operations.iter().zip(slots) {
            let state = &mut states[slot];
            let (Change::Increment(amount), false) = (&operation.change, state.is_excluded) else {
                others.push(*operation);
                continue;
            };
            state.expiring = operation.expiry.map(|_| *operation).or(state.expiring);
            match state.latest.map(|latest| &mut self.counters[latest].1) {
                // Amounts of one sign overflow together exactly if they overflow one by one.
                Some(sum) if sum.signum() * amount.signum() >= 0 => *sum += amount,
                _ => {
                    state.latest = Some(self.counters.len());
                    self.counters.push((&operation.key, *amount));
                }
            }
        }

        states.iter().filter_map(|state| state.expiring).for_each(|operation| self.add_expiry(operation));
        others
    }

    fn add(&mut self, operation: &'o Operation) {
        match &operation.change {
            Change::Set(value) => self.push(operation, "SET", value),
            Change::Keep => self.push(operation, "REQUIRE", "string"),
            Change::Delete => self.push(operation, "DEL", None::<u8>),
            Change::UpdateHash { set, removed, is_partial } => {
                if *is_partial {
                    self.push(operation, "REQUIRE", "hash");
                }
                set.chunks(FIELDS_MAX).for_each(|fields| self.push(operation, "HSET", fields));
                removed.chunks(FIELDS_MAX).for_each(|names| self.push(operation, "HDEL", names));
            }
            Change::Increment(amount) => self.push(operation, "INCRBY", amount),
            Change::IncrementField { field, amount } => self.push(operation, "HINCRBY", (field, amount)),
            Change::SetScore { member, score } => self.push(operation, "ZADD", (score, member)),
            Change::IncrementScore { member, amount } => self.push(operation, "ZINCRBY", (amount, member)),
            Change::RemoveMember(member) => self.push(operation, "ZREM", member),
            Change::Append { fields, max_length } => {
                // With "~", one call removes a bounded number of entries.
                self.push(operation, "XADD", (max_length.map(|length| ("MAXLEN", "~", length)), "*", fields));
            }
        }
        self.add_expiry(operation);
    }

    fn add_expiry(&mut self, operation: &'o Operation) {
        match operation.expiry {
            Some(Expiry::After(millis)) => self.push(operation, "PEXPIRE", millis),
            Some(Expiry::At(millis)) => self.push(operation, "PEXPIREAT", millis),
            Some(Expiry::Never) => self.push(operation, "PERSIST", None::<u8>),
            None => {}
        }
    }

    fn push(&mut self, operation: &'o Operation, name: &'static str, arguments: impl ToRedisArgs) {
        if self.keys.last() != Some(&operation.key.as_slice()) {
            self.keys.push(&operation.key);
        }
        let (key_index, arguments) = (2 + self.counters.len() + self.keys.len(), arguments.to_redis_args());
        self.arguments.arg(name).arg(key_index).arg(arguments.len()).arg(arguments);
        self.commands.push(ScriptCommand { operation, name });
    }

    /// Returns the operation of a command whose index the script has replied with.
    pub(super) fn operation_of(&self, nth: &str) -> Option<&'o Operation> {
        Some(self.commands.get(nth.parse::<usize>().ok()?)?.operation)
    }

    pub(super) fn has_counters(&self) -> bool {
        !self.counters.is_empty()
    }

    /// Returns whether the call only deletes data, and adds no entry such as a dead letter or an event ID.
    fn needs_no_memory(&self, existing: &[(&str, &str)], writes: &[(&str, &str)]) -> bool {
        if self.has_counters() || !self.commands.iter().all(|command| command.operation.change.deletes()) {
            return false;
        }
        let existing: HashSet<&str> = existing.iter().map(|(key, _)| *key).collect();
        writes.iter().all(|(key, _)| existing.contains(key))
    }

    /// Returns the EVAL command. See `commit.lua` for the order of its arguments.
    pub(super) fn command(&self, own: &OwnKeys, update: &EntryUpdate, mode: ScriptMode) -> Cmd {
        let ((expected, absent), (writes, deletes)) = (split(&update.expected), split(&update.writes));
        let mut eval = redis::cmd("EVAL");
        let runs_when_full = mode == ScriptMode::EntriesOnly || self.needs_no_memory(&expected, &writes);
        eval.arg(if runs_when_full { COMMIT_WHEN_FULL } else { COMMIT });
        eval.arg(3 + self.counters.len() + self.keys.len()).arg(&own.entries).arg(&own.index);
        for key in self.counters.iter().map(|(key, _)| key).chain(&self.keys) {
            eval.arg(*key);
        }
        eval.arg(&own.scripts);
        eval.arg(&[self.counters.len(), expected.len(), absent.len(), writes.len(), deletes.len()]);
        for (_, amount) in &self.counters {
            eval.arg(amount);
        }
        eval.arg(expected).arg(absent).arg(writes).arg(deletes);
        for argument in self.arguments.args_iter() {
            if let redis::Arg::Simple(bytes) = argument {
                eval.arg(bytes);
            }
        }
        eval
    }

    /// Returns the records that are certainly bad. Each of `failures` has a command's index and a reason.
    ///
    /// The script goes on after a failure, with the effects of the bad record's other commands. A later
    /// failure on one of those keys may be a mere consequence, so its record is judged in the next attempt.
    pub(super) fn bad_records(&self, failures: &[String]) -> Vec<BadRecord> {
        let failures = failures.iter().filter_map(|failure| failure.split_once(' '));
        let failures: HashMap<usize, &str> =
            failures.filter_map(|(nth, why)| Some((nth.parse().ok()?, why))).collect();
        let commands = self.commands.iter().enumerate().map(|(nth, command)| (command, failures.get(&nth)));
        let commands = Vec::from_iter(commands);

        let (mut bad, mut uncertain) = (Vec::new(), HashSet::<&[u8]>::new());
        for record in commands.chunk_by(|(one, _), (other, _)| one.operation.has_same_record(other.operation))
        {
            let is_certain =
                |command: &ScriptCommand<'_>| !uncertain.contains(command.operation.key.as_slice());
            if record.iter().all(|(command, failure)| failure.is_none() && is_certain(command)) {
                continue;
            }

            bad.extend(record.iter().find_map(|(command, failure)| {
                let (reason, why) = explain(failure.filter(|_| is_certain(command))?);
                Some(command.operation.bad_record(reason, why))
            }));
            let applied = record.iter().filter(|(command, failure)| {
                failure.is_none() && !matches!(command.name, "PEXPIRE" | "PERSIST" | "REQUIRE")
            });
            uncertain.extend(applied.map(|(command, _)| command.operation.key.as_slice()));
        }
        bad
    }
}

/// Separates the entries that have a value from those that have none.
fn split(entries: &[(String, Option<String>)]) -> (Vec<(&str, &str)>, Vec<&str>) {
    let present = entries.iter().filter_map(|(key, value)| Some((key.as_str(), value.as_deref()?)));
    let absent = entries.iter().filter(|(_, value)| value.is_none()).map(|(key, _)| key.as_str());
    (present.collect(), absent.collect())
}

fn explain(failure: &str) -> (Reason, &'static str) {
    match failure {
        "wrong_type" => {
            (Reason::WrongType, "the key holds another type; change the template, or rename that key")
        }
        "not_integer" => (
            Reason::NotANumber,
            "the stored value is not a 64-bit integer; correct it, or change the \
                                  template",
        ),
        "overflow" => (Reason::OutOfRange, "the sum would not fit into a 64-bit integer"),
        "score_range" => (Reason::OutOfRange, "the score would reach ±2^53, where whole numbers are rounded"),
        "last_id" => (
            Reason::OutOfRange,
            "the stream has used its last possible ID; rename it, so that a \
                                           new stream begins",
        ),
        "missing" => (
            Reason::MissingRow,
            "the source omitted a large value, and the key that should have it does not exist; set REPLICA \
             IDENTITY FULL on the source table",
        ),
        _ => (Reason::ServerData, "the server cannot apply it"),
    }
}
