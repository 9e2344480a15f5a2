//! The tables that records name, and how they join a sink.
//!
//! A *table pattern* is a table name with a field of the record in it, such as `ev_${value.type}`. The stored
//! offsets belong to the pattern. A table becomes a *member* when a record first names it, which a
//! `table_used` event records.
//!
//! Invariants:
//! - A table is recorded as a member before its first row is written.
//! - The catalog is never searched for tables whose names fit a pattern.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::decision::Explanation;
use crate::model::error::{Class, Failure};
use crate::model::position::StartPolicy;
use crate::model::recorded_keys::RecordedKeys;
use crate::model::sink::SinkFacts;
use crate::model::tables::{TableAlteration, Tables, TargetTable, is_passing, needs_operator, waited_for};

/// A sink that uses this many tables creates no more for its patterns.
pub const CREATED_MAX: usize = 1000;

/// A writer creates at most this fraction of the remaining tables before it counts them again, because other
/// writers create tables at the same time.
const SHARE_OF_REMAINING: usize = 16;

/// A table that a record names.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[allow(missing_docs)]
pub struct NamedTable {
    pub topic: String,
    /// The index of the pattern among the table mappings of its topic.
    pub pattern: usize,
    pub schema: Option<String>,
    pub table: String,
}

/// What a consumer group has recorded about its tables.
#[derive(Debug, Default)]
#[allow(missing_docs)]
pub struct Membership {
    /// Each table that is in use, with its topics.
    pub in_use: BTreeMap<String, BTreeSet<String>>,
    pub keys: RecordedKeys,
    /// The topics whose first offsets came from another consumer or from a `reset`.
    pub taken_over: BTreeSet<String>,
    /// The topics whose first offsets a `reset` has chosen, or that it has moved before those.
    pub reread: BTreeSet<String>,
}

impl Membership {
    /// Returns whether a table is in use for a topic.
    pub fn has(&self, topic: &str, table: &str) -> bool {
        self.in_use.get(table).is_some_and(|topics| topics.contains(topic))
    }
}

/// Which rows the options of a sink accept in a table that joins a pattern.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AcceptedRows {
    /// A table must be empty.
    #[default]
    None,
    /// A table may have the rows of the records before the sink's first offsets.
    BeforeStart,
    /// A table may have any rows.
    Any,
}

impl AcceptedRows {
    /// Interprets the options `into_rows` and `start`.
    pub fn of(into_rows: bool, start: StartPolicy, start_group: Option<&str>) -> Self {
        if into_rows {
            Self::Any
        } else if start == StartPolicy::Latest || start_group.is_some() {
            Self::BeforeStart
        } else {
            Self::None
        }
    }
}

/// The tables for which a sink's patterns are to be opened.
#[derive(Debug, Default)]
#[allow(missing_docs)]
pub struct TableRequest {
    pub named: Vec<NamedTable>,
    /// Whether all members are opened too.
    pub opens_members: bool,
    pub membership: Membership,
    pub accepted_rows: AcceptedRows,
    /// The tables that were to be created, each with the explanation in case it is still missing.
    pub uncreated: BTreeMap<String, Explanation>,
}

impl TableRequest {
    /// Asks for all members.
    pub fn of_members(membership: Membership) -> Self {
        Self { opens_members: true, membership, ..Self::default() }
    }

    /// Returns whether a table may have rows when it joins the pattern of a topic.
    pub fn may_have_rows(&self, topic: &str) -> bool {
        let Membership { taken_over, reread, .. } = &self.membership;
        let continues = self.accepted_rows == AcceptedRows::BeforeStart || taken_over.contains(topic);

        self.accepted_rows == AcceptedRows::Any || (continues && !reread.contains(topic))
    }
}

/// A table that is about to become a member.
#[derive(Clone, Debug)]
#[allow(missing_docs)]
pub struct JoiningTable {
    pub topic: String,
    pub table: TargetTable,
    /// Whether `verify` needs the number of rows that the table has now.
    pub counts_rows: bool,
}

/// The statement that creates a missing table, or the name of the table and why there is none.
pub type TableCreation = Result<TableAlteration, (String, Explanation)>;

/// Returns whether the target of a topic, or a stored value that ends with it, has a table pattern.
pub fn has_pattern(target: &str) -> bool {
    target.contains("${")
}

/// Appends tables to the target of a topic, so that the guards which read it see the members of its patterns.
pub fn with_members(target: &str, members: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    members.into_iter().fold(target.to_owned(), |all, member| all + ", " + member.as_ref())
}

/// Reads what the store has recorded about the tables of its consumer group.
///
/// # Errors
/// Returns the failure of the store.
pub async fn read_membership(tables: &dyn Tables) -> Result<Membership, Failure> {
    tables.membership().await.map_err(waited_for)
}

/// The state of the loop that opens, creates and records the tables which some records name.
pub(crate) struct TableAdmission {
    request: TableRequest,
}

impl TableAdmission {
    pub(crate) fn new(accepted_rows: AcceptedRows) -> Self {
        Self { request: TableRequest { accepted_rows, ..TableRequest::default() } }
    }

    /// Begins a round. The caller must open the sink for the result, and pass that sink to [`Self::admit`].
    pub(crate) async fn request(
        &mut self,
        tables: &dyn Tables,
        named: Vec<NamedTable>,
    ) -> Result<&TableRequest, Failure> {
        if !named.is_empty() {
            self.request.membership = read_membership(tables).await?;
        }
        self.request.named = named;
        Ok(&self.request)
    }

    /// Records the tables that a sink has just opened, and creates missing ones. Returns whether the sink may
    /// write. If not, the caller must begin another round.
    pub(crate) async fn admit(
        &mut self,
        tables: &dyn Tables,
        sink: &dyn SinkFacts,
        creations: Vec<TableCreation>,
    ) -> Result<bool, Failure> {
        self.record(tables, sink).await.map_err(waited_for)?;
        if !creations.is_empty() {
            self.create(tables, creations).await?;
            return Ok(false);
        }
        if !sink.has_unusable_tables() {
            return Ok(true);
        }

        // A table may have been refused for the rows that another process wrote after it had joined it.
        let in_use = read_membership(tables).await?.in_use;
        Ok(in_use == self.request.membership.in_use)
    }

    async fn record(&mut self, tables: &dyn Tables, sink: &dyn SinkFacts) -> Result<(), Failure> {
        let (opened, request) = (sink.opened_tables(), &mut self.request);

        let mut keys = Vec::new();
        for topic in BTreeSet::from_iter(opened.iter().map(|(topic, _)| topic)) {
            let of_topic = opened.iter().filter(|(other, _)| other == topic);
            let names = BTreeSet::from_iter(of_topic.map(|(_, table)| &table.name));
            let new = sink.table_keys(topic).into_iter().filter(|keys| names.contains(&keys.table));
            let new = new.filter(|keys| !request.membership.keys.contains(topic, keys));
            keys.extend(new.map(|keys| (topic.clone(), keys)));
        }
        if !keys.is_empty() {
            tables.record_keys(keys).await?;
        }

        // A member must declare its access too, because the mode of its pattern may have changed.
        let access = opened.iter().map(|(topic, table)| (topic.as_str().into(), table.access.clone()));
        if !opened.is_empty() {
            tables.declare_access(access.collect()).await?;
        }

        let mut joining = Vec::new();
        for (topic, table) in opened {
            let is_new = !request.membership.in_use.contains_key(&table.name);
            let counts_rows = is_new && (request.may_have_rows(&topic) || !table.must_start_empty);
            if request.membership.in_use.entry(table.name.clone()).or_default().insert(topic.clone()) {
                joining.push(JoiningTable { topic, table, counts_rows });
            }
        }
        if joining.is_empty() { Ok(()) } else { tables.join(&joining).await }
    }

    /// Runs some of the statements. The catalog shows in the next round which of them took effect.
    async fn create(&mut self, tables: &dyn Tables, creations: Vec<TableCreation>) -> Result<(), Failure> {
        let remaining = CREATED_MAX.saturating_sub(self.request.membership.in_use.len());
        let share = if remaining == 0 { creations.len() } else { remaining.div_ceil(SHARE_OF_REMAINING) };

        for creation in creations.into_iter().take(share) {
            let (table, why) = match creation {
                Err(refusal) => refusal,
                Ok(alteration) if remaining == 0 => {
                    (alteration.table, format!("the sink already uses {CREATED_MAX} tables").into())
                }
                Ok(alteration) => {
                    let why = match tables.alter(&alteration).await {
                        Ok(()) => {
                            "the database accepted the statement, but does not show the table".to_owned()
                        }
                        Err(failure) if ends_by_itself(&failure) => {
                            return Err(failure.context(&alteration.line()));
                        }
                        Err(failure) => failure.message,
                    };
                    (alteration.table, why.into())
                }
            };
            self.request.uncreated.insert(table, why);
        }
        Ok(())
    }
}

fn ends_by_itself(failure: &Failure) -> bool {
    let is_wait = matches!(failure.class, Class::SickObject | Class::Timeout);
    is_passing(failure) || (is_wait && !needs_operator(failure.sql_state.as_deref()))
}
