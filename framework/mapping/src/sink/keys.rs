//! Keeps the key by which records find their rows from changing unasked.
//!
//! A mapping without `key` *infers* it from its table's primary key. If that differs from the recorded key,
//! the same record can select another row. While the old key is still unique, the records most likely still
//! carry that one, so the sink waits. Otherwise it continues, but only with records that name the new key's
//! fields.

use std::collections::{BTreeMap, BTreeSet};

use oncesink_engine::internal::Decision;
use oncesink_engine::internal::manual::CHANGING_THE_PRIMARY_KEY;
use oncesink_engine::internal::store::events::TableKeys;
use oncesink_engine::internal::tables::RecordedKeys;
use oncesink_engine::{BadRecord, Class, Failure, SinkError};

use super::guards::has_rows;
use super::{Database, TableSink};
use crate::config::quoting::toml_string;
use crate::map::mapping::{Mapping, column_of};
use crate::table::column::Table;

impl<D: Database, C> TableSink<D, C> {
    /// See [`Sink::table_keys`](oncesink_engine::Sink::table_keys).
    pub(super) fn table_keys(&self, topic: &str) -> Vec<TableKeys> {
        let mut by_table = BTreeMap::<String, TableKeys>::new();
        let mappings = self.mappings.all_of(topic).unwrap_or_default();

        for mapping in mappings.iter().filter(|mapping| !mapping.key.is_empty() || !mapping.is_open()) {
            let keys = by_table.entry(mapping.table.display()).or_default();
            keys.table = mapping.table.display();
            if mapping.infers_key {
                keys.inferred = Some(mapping.key_names());
                keys.replaced = mapping.replaced_key.get().cloned();
            } else if !mapping.key.is_empty() {
                keys.named.push(mapping.key_names());
                keys.named.sort();
                keys.named.dedup();
            }
        }
        by_table.into_values().collect()
    }

    /// Returns the names of the tables in [`Self::table_keys`] that may have rows.
    pub(super) async fn filled_keyed_tables(
        &self,
        tx: &mut D::Tx,
        topic: &str,
    ) -> Result<BTreeSet<String>, SinkError> {
        let mut filled = BTreeSet::new();
        for mapping in self.mappings.all_of(topic).unwrap_or_default() {
            if !mapping.key.is_empty() && mapping.is_open() && has_rows::<D>(tx, mapping).await? {
                filled.insert(mapping.table.display());
            }
        }
        Ok(filled)
    }

    /// See [`Sink::check_keys`](oncesink_engine::Sink::check_keys).
    ///
    /// # Errors
    /// Returns `SickObject` if an inferred key has changed and the old one is still unique.
    #[doc(hidden)]
    pub fn check_keys(&self, topic: &str, recorded: &RecordedKeys) -> Result<(), Failure> {
        let mappings = self.mappings.all_of(topic).unwrap_or_default();

        // A table of a pattern is checked when it is opened, and a missing one when it has been created.
        for mapping in mappings.iter().filter(|one| one.section.table_pattern().is_none() && one.is_open()) {
            let is_fresh = mapping.infers_key && self.tables.is_fresh(mapping.real_table());
            mapping.check_key(topic, recorded, &mappings, is_fresh)?;
        }
        Ok(())
    }
}

impl Mapping {
    /// Compares an inferred key with the recorded one. `others` are the mappings of the topic, and `is_fresh`
    /// says that the table has just been read.
    pub(super) fn check_key(
        &self,
        topic: &str,
        recorded: &RecordedKeys,
        others: &[&Self],
        is_fresh: bool,
    ) -> Result<(), Failure> {
        let (table, new) = (self.real_table(), self.key_names());
        let Some(earlier) = recorded.earlier(topic, &table.display()).filter(|_| self.infers_key) else {
            return Ok(());
        };
        let is_still_named = |key: &[String]| {
            others.iter().any(|other| {
                !other.infers_key && other.table.sql() == table.sql() && is_same(key, &other.key_names())
            })
        };

        let replaced = match changed_key(earlier, &new, is_still_named) {
            None => earlier.replaced.as_ref(),
            // A reused definition can be older than the record. The writer then reads the table again.
            Some(old) if is_unique(&**table, old) || !is_fresh => {
                let message =
                    self.describe_key_change(old, "The old key is still unique, so the records are waiting");
                return Err(Decision::ChangedPrimaryKey.explain(message).into_failure(Class::SickObject));
            }
            Some(_) if earlier.replaced.as_ref().is_some_and(|restored| is_same(restored, &new)) => None,
            Some(old) => Some(old),
        };
        if let Some(replaced) = replaced {
            self.replaced_key.get_or_init(|| replaced.clone());
        }
        Ok(())
    }

    /// Explains a record whose key does not fit the key columns, if these have changed. Such a record is
    /// never skipped, because it is probably valid for the old key.
    #[cold]
    pub(crate) fn blame_replaced_key(&self, bad: &mut BadRecord) {
        let Some(old) = self.replaced_key.get() else { return };
        bad.message =
            self.describe_key_change(old, "This record does not name exactly the fields of the new key");
        Decision::ChangedPrimaryKey.blame(bad);
    }

    fn describe_key_change(&self, old: &[String], effect: &str) -> String {
        let new = self.key_names();
        let option = |key: &[String]| {
            format!("key = [{}]", Vec::from_iter(key.iter().map(|name| toml_string(name))).join(", "))
        };
        let index = if is_unique(&**self.real_table(), old) { "" } else { " and give it a unique index" };

        format!(
            "the key of table {} has changed from ({}) to ({}), because a table mapping without the option key \
             uses the primary key. {effect}. If the records carry the old key, set {}{index}. If they carry the \
             new one, set {}. See {CHANGING_THE_PRIMARY_KEY}",
            self.table.display(),
            old.join(", "),
            new.join(", "),
            option(old),
            option(&new)
        )
    }

    fn key_names(&self) -> Vec<String> {
        self.key.iter().map(|column| self.table.columns()[*column].name.clone()).collect()
    }
}

/// Returns the earlier key that an inferred one takes the place of, unless they are the same. If no key was
/// inferred before, that is one whose option `key` has been removed.
fn changed_key<'k>(
    earlier: &'k TableKeys,
    new: &[String],
    is_still_named: impl Fn(&[String]) -> bool,
) -> Option<&'k Vec<String>> {
    let old = match &earlier.inferred {
        Some(inferred) => vec![inferred],
        None => earlier.named.iter().filter(|key| !is_still_named(key)).collect(),
    };
    old.first().copied().filter(|_| !old.iter().any(|key| is_same(key, new)))
}

/// The order of the columns does not matter, because a record gives each of them by its name.
fn is_same(one: &[String], other: &[String]) -> bool {
    BTreeSet::from_iter(one) == BTreeSet::from_iter(other)
}

fn is_unique(table: &dyn Table, key: &[String]) -> bool {
    let columns: Result<Vec<usize>, _> = key.iter().map(|name| column_of(table, "key", name)).collect();
    columns.is_ok_and(|columns| table.check_key(&columns).is_ok())
}
