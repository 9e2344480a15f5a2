//! The fields for which a table has no column, and which its sink collects, ignores or adds.
//!
//! Invariant: the names of fields can be data, such as user IDs. No list has more than [`NAMES_MAX`] of them
//! for a table, and none has a value.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::model::store::events::{FieldOutcome, NewField};

/// The maximum number of field names that a consumer group records for a table.
pub const NAMES_MAX: usize = 100;

/// A field together with the topic in which it has occurred.
pub type TopicField = (Arc<str>, NewField);

/// The distinct names of fields, by table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FieldNames(BTreeMap<String, BTreeMap<String, FieldOutcome>>);

impl FieldNames {
    /// Adds a field. Returns false if its name is known, or if its table has reached the limit.
    pub fn insert(&mut self, new: &NewField) -> bool {
        let fields = self.0.entry(new.table.clone()).or_default();
        let is_new = fields.len() < NAMES_MAX && !fields.contains_key(&new.field);
        if is_new {
            fields.insert(new.field.clone(), new.outcome);
        }
        is_new
    }

    fn iter(&self) -> impl Iterator<Item = NewField> {
        self.0.iter().flat_map(|(table, fields)| {
            fields.iter().map(|(field, outcome)| NewField {
                table: table.clone(),
                field: field.clone(),
                outcome: *outcome,
            })
        })
    }
}

/// How often fields without a column have occurred in some records of one topic, and what they are called.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UnknownFieldCounts {
    counts: [usize; FieldOutcome::ALL.len()],
    names: FieldNames,
}

impl UnknownFieldCounts {
    /// Counts occurrences of fields.
    #[inline]
    pub fn count(&mut self, outcome: FieldOutcome, occurrences: usize) {
        self.counts[outcome as usize] += occurrences;
    }

    /// Notes the name of a field that was counted.
    pub fn name(&mut self, field: &NewField) {
        self.names.insert(field);
    }

    pub(crate) fn occurrences(&self, outcome: FieldOutcome) -> usize {
        self.counts[outcome as usize]
    }

    pub(crate) fn fields(&self) -> impl Iterator<Item = NewField> {
        self.names.iter()
    }

    pub(crate) fn add(&mut self, other: &Self) {
        for outcome in FieldOutcome::ALL {
            self.count(outcome, other.occurrences(outcome));
        }
        other.fields().for_each(|field| self.name(&field));
    }
}

/// A field whose first occurrence was recorded in the last [`RecentField::DAYS`] days.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecentField {
    /// Milliseconds since the epoch, by the database's clock.
    pub at_ms: i64,
    /// The topic of the first occurrence.
    pub topic: String,
    /// The table, the name and the outcome.
    #[serde(flatten)]
    pub new: NewField,
}

impl RecentField {
    /// For how many days a field counts as new.
    pub const DAYS: i64 = 7;
}
