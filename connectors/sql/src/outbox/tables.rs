//! The names, creation and required privileges of a relay's tables.

use oncesink_engine::internal::FailureCause;
use oncesink_engine::relay::{OUTBOX, OutboxTableConfig};
use oncesink_engine::{Failure, Statements};

use super::{OutboxStore, dialect, setup_failure};
use crate::bookkeeping;
use crate::offsets::OwnTableNames;
use crate::offsets::optional_table::OptionalTable;

/// The error number of MySQL and MariaDB for a column that has neither a value nor a default.
const ER_NO_DEFAULT_FOR_FIELD: u16 = 1364;

pub(super) const RELAYS: &str = "oncesink_relays";
const DEAD_EVENTS: &str = "oncesink_dead_events";

/// The names of the tables that a relay uses.
pub(super) struct RelayTableNames {
    /// The schema and the unqualified name of the outbox.
    pub(super) place: [String; 2],
    /// The name of the outbox. It and the following names are qualified and quoted.
    pub(super) outbox: String,
    pub(super) relays: String,
    pub(super) dead: String,
    pub(super) offsets: String,
}

impl RelayTableNames {
    pub(super) fn new<S: OutboxStore>(names: &OwnTableNames, keys: &OutboxTableConfig) -> Self {
        let (schema, table) = keys.table.split_once('.').unwrap_or((&names.schema, &keys.table));
        let [relays, dead] =
            [RELAYS, DEAD_EVENTS].map(|table| dialect::<S>().qualified(&names.schema, table));
        let (outbox, offsets) = (dialect::<S>().qualified(schema, table), names.offsets.clone());
        Self { place: [schema, table].map(str::to_owned), outbox, relays, dead, offsets }
    }

    /// Returns the name of the outbox as it appears in messages and in `oncesink_relays`.
    pub(super) fn shown(&self) -> String {
        self.place.join(".")
    }

    /// Returns the GRANT statements for a relay. Only `dead-letters replay` needs to insert into the outbox
    /// and to delete dead events.
    pub(super) fn grants(&self, account: &str) -> [String; 3] {
        [
            ("SELECT, INSERT, UPDATE", &self.relays),
            ("SELECT, INSERT, DELETE", &self.dead),
            ("SELECT, DELETE, INSERT", &self.outbox),
        ]
        .map(|(privileges, table)| format!("GRANT {privileges} ON {table} TO {account};"))
    }

    /// Checks the privileges by running statements that affect no rows. Privileges can be granted in too many
    /// ways to read them from the catalog.
    pub(super) async fn probe<S: OutboxStore>(&self, tx: &mut S::Tx) -> Result<(), Failure> {
        let (account, names) = (S::account(tx).await?, S::names(tx));
        let Self { outbox, relays, dead, .. } = self;
        let copy = |table| format!("INSERT INTO {table} (relay) SELECT relay FROM {table} WHERE 1 = 0");
        let probes = [
            (Some(RELAYS), format!("UPDATE {relays} SET stopped_at = stopped_at WHERE 1 = 0")),
            (Some(RELAYS), copy(relays)),
            (Some(DEAD_EVENTS), copy(dead)),
            (None, format!("SELECT * FROM {outbox} WHERE 1 = 0")),
            (None, format!("DELETE FROM {outbox} WHERE 1 = 0")),
        ];

        for (ours, probe) in probes {
            let Err(failure) = S::query(tx, &probe).await else { continue };
            let ours = ours.or((self.shown() == names.shown(OUTBOX)).then_some(OUTBOX));
            return Err(setup_failure(match (failure.sql_state.as_deref(), ours) {
                (Some("42P01" | "42S02"), Some(table)) => bookkeeping::no_table(&names.shown(table)),
                (Some("42P01" | "42S02"), None) => {
                    format!("{}: no such table; check the option outbox", self.shown())
                }
                (Some("42501" | "42000"), _) => {
                    format!("{}. Run: {}", failure.message, self.grants(&account).join(" "))
                }
                // MySQL allowed the INSERT, and then rejected it because some columns have no default.
                _ if failure.has_cause(FailureCause::ErrorNumber(ER_NO_DEFAULT_FOR_FIELD)) => {
                    continue;
                }
                _ => return Err(failure),
            }));
        }
        Ok(())
    }
}

/// Returns the tables that `migrate` creates. An outbox with a custom name belongs to the application and is
/// left out, so that a typo does not create an empty outbox.
fn optional_tables<S: OutboxStore>(keys: &OutboxTableConfig) -> Vec<OptionalTable> {
    let all = [RELAYS, DEAD_EVENTS, OUTBOX].into_iter().zip(S::TEMPLATES.templates);
    let ours = all.filter(|(table, _)| *table != OUTBOX || keys.table == OUTBOX);
    ours.map(|(table, template)| OptionalTable { table, template }).collect()
}

/// Creates the missing tables of a relay, and returns one line for each.
pub async fn migrate<S: OutboxStore>(store: &S, keys: &OutboxTableConfig) -> Result<Vec<String>, Failure> {
    let mut done = Vec::new();
    for extra in optional_tables::<S>(keys) {
        done.extend(extra.make(store).await?);
    }
    Ok(done)
}

/// Returns the SQL with which a DBA creates the tables of a relay and grants access to them.
pub async fn migration_text<S: OutboxStore>(store: &S, keys: &OutboxTableConfig) -> Result<String, Failure> {
    let mut tx = store.begin(store.connect().await?, Statements::Known).await?;
    let (account, names) = (S::account(&mut tx).await?, S::names(&tx));
    let texts = optional_tables::<S>(keys).into_iter().map(|extra| extra.text(dialect::<S>(), &names));
    Ok(texts.chain(RelayTableNames::new::<S>(&names, keys).grants(&account)).collect::<Vec<_>>().join("\n"))
}
