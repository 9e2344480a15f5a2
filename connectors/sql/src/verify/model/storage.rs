//! Keeps the states of all keys in a temporary file, with the most recently used ones in memory.
//!
//! Invariant: the file has no name, so it disappears with the process. Nothing in it is ever committed.

use std::collections::HashMap;
use std::fmt::Display;
use std::ops::Bound;

use oncesink_engine::Failure;
use redb::backends::{FileBackend, InMemoryBackend};
use redb::{ReadableTable, TableDefinition, WriteTransaction};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::key_state::KeyState;

const ENTRIES: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("entries");

/// The memory for decoded states, and for pages of the file.
const STATES_BYTES: usize = 32 << 20;
const PAGES_BYTES: usize = 16 << 20;
/// The approximate size of the entries that one call of [`Storage::next`] returns.
const CHUNK_BYTES: usize = 1 << 20;

/// The kinds of entries that a table has.
#[derive(Clone, Copy, Debug)]
pub(crate) enum EntryKind {
    /// The state of a key.
    Key,
    /// A list of rows that have no key.
    Appended,
    /// A value that is taken, such as that of a unique index.
    Claim,
    /// An event ID that has been replayed.
    EventId,
    /// The records of a key that the sink has not written.
    Unwritten,
    /// The keys whose rows may have a record key.
    RecordKey,
    /// The record key that has last written the row of a key.
    Owner,
}

impl EntryKind {
    /// Returns the bytes with which the keys of these entries begin.
    pub(crate) fn prefix(self, table: usize) -> Vec<u8> {
        let mut key = Vec::with_capacity(40);
        key.extend((table as u32).to_be_bytes());
        key.push(self as u8);
        key
    }

    fn range(self, table: usize) -> EntryRange {
        let mut end = self.prefix(table);
        end[4] += 1;
        EntryRange { after: self.prefix(table), end }
    }
}

/// Returns the index of the table that an entry belongs to.
pub(super) fn table_of(key: &[u8]) -> usize {
    key.first_chunk().map_or(0, |bytes| u32::from_be_bytes(*bytes) as usize)
}

/// The entries of one kind that have not been read yet.
pub(super) struct EntryRange {
    after: Vec<u8>,
    end: Vec<u8>,
}

impl EntryRange {
    fn bounds(&self) -> (Bound<&[u8]>, Bound<&[u8]>) {
        (Bound::Excluded(&self.after), Bound::Excluded(&self.end))
    }
}

pub(crate) struct Storage {
    states: HashMap<Vec<u8>, Box<KeyState>>,
    states_bytes: usize,
    /// Whether the file has any state. If not, a state that is not in memory is new.
    has_states: bool,
    // The fields are dropped in this order, and the transaction must end first.
    transaction: WriteTransaction,
    _database: redb::Database,
}

impl Storage {
    pub(crate) fn new() -> Result<Self, Failure> {
        let mut builder = redb::Builder::new();
        builder.set_cache_size(PAGES_BYTES);
        let database = match tempfile::tempfile() {
            Ok(file) => builder.create_with_backend(FileBackend::new(file)),
            // Containers often have no writable directory.
            Err(error) => {
                tracing::warn!("the expected rows are kept in memory: {}", failed(error));
                builder.create_with_backend(InMemoryBackend::new())
            }
        };
        let database = database.map_err(failed)?;
        let transaction = database.begin_write().map_err(failed)?;
        Ok(Self {
            states: HashMap::new(),
            states_bytes: 0,
            has_states: false,
            transaction,
            _database: database,
        })
    }

    fn table(&self) -> Result<redb::Table<'_, &'static [u8], &'static [u8]>, Failure> {
        self.transaction.open_table(ENTRIES).map_err(failed)
    }

    /// Reads an entry from the file.
    pub(crate) fn get<V: DeserializeOwned>(&self, key: &[u8]) -> Result<Option<V>, Failure> {
        let table = self.table()?;
        let found = table.get(key).map_err(failed)?;
        found.map(|bytes| postcard::from_bytes(bytes.value()).map_err(failed)).transpose()
    }

    /// Writes an entry to the file, and returns whether it is new.
    pub(crate) fn insert(&self, key: &[u8], value: &impl Serialize) -> Result<bool, Failure> {
        let bytes = postcard::to_stdvec(value).map_err(failed)?;
        Ok(self.table()?.insert(key, &*bytes).map_err(failed)?.is_none())
    }

    /// Brings the states of these keys into memory, where they stay until the next call.
    pub(super) fn load<'k>(&mut self, keys: impl Iterator<Item = &'k Vec<u8>>) -> Result<(), Failure> {
        if self.states_bytes > STATES_BYTES {
            self.flush()?;
        }
        if !self.has_states {
            return Ok(());
        }
        let table = self.transaction.open_table(ENTRIES).map_err(failed)?;
        for key in keys {
            if !self.states.contains_key(key)
                && let Some(bytes) = table.get(&**key).map_err(failed)?
            {
                let state: Box<KeyState> = postcard::from_bytes(bytes.value()).map_err(failed)?;
                self.states_bytes += state.bytes();
                self.states.insert(key.clone(), state);
            }
        }
        Ok(())
    }

    /// Removes a state that has been loaded, so that the caller can change it and put it back.
    pub(super) fn take(&mut self, key: &[u8]) -> Option<Box<KeyState>> {
        self.states.remove(key).inspect(|state| self.states_bytes -= state.bytes())
    }

    pub(super) fn put(&mut self, key: Vec<u8>, state: Box<KeyState>) {
        self.states_bytes += state.bytes();
        self.states.insert(key, state);
    }

    /// Moves all states from memory to the file.
    fn flush(&mut self) -> Result<(), Failure> {
        let mut states = Vec::from_iter(self.states.drain());
        states.sort_unstable_by(|one, other| one.0.cmp(&other.0));
        (self.states_bytes, self.has_states) = (0, self.has_states || !states.is_empty());
        let (mut table, mut bytes) = (self.table()?, Vec::new());
        for (key, state) in states {
            bytes.clear();
            bytes = postcard::to_extend(&state, bytes).map_err(failed)?;
            table.insert(&*key, &*bytes).map_err(failed)?;
        }
        Ok(())
    }

    /// Removes all rows of a table.
    pub(super) fn clear(&mut self, table: usize) -> Result<(), Failure> {
        self.states.retain(|key, _| table_of(key) != table);
        self.states_bytes = self.states.values().map(|state| state.bytes()).sum();
        for kind in [EntryKind::Key, EntryKind::Appended, EntryKind::Claim] {
            self.table()?.retain_in(kind.range(table).bounds(), |_, _| false).map_err(failed)?;
        }
        Ok(())
    }

    /// Begins to read all entries of a kind.
    pub(super) fn scan(&mut self, kind: EntryKind, table: usize) -> Result<EntryRange, Failure> {
        self.flush()?;
        Ok(kind.range(table))
    }

    /// Returns the next entries of a range, or none at its end.
    pub(super) fn next<V: DeserializeOwned>(&self, range: &mut EntryRange) -> Result<Vec<V>, Failure> {
        let (table, mut values, mut bytes) = (self.table()?, Vec::new(), 0);
        let mut last = Vec::new();
        for entry in table.range(range.bounds()).map_err(failed)? {
            let (key, value) = entry.map_err(failed)?;
            values.push(postcard::from_bytes(value.value()).map_err(failed)?);
            key.value().clone_into(&mut last);
            bytes += value.value().len();
            if bytes >= CHUNK_BYTES {
                break;
            }
        }
        if !values.is_empty() {
            range.after = last;
        }
        Ok(values)
    }
}

fn failed(error: impl Display) -> Failure {
    Failure::fatal(format!(
        "cannot use a temporary file in {}: {error}. Set TMPDIR to a writable directory with room for a copy \
         of the rows",
        std::env::temp_dir().display()
    ))
}
