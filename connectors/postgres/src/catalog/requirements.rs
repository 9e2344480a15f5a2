//! Checks that a mapping can write to its table exactly once. Each error names the object and the fix.
//!
//! `relation` is the row of the query `RELATION` in `read.rs`, whose comment explains the one-letter codes.

use oncesink_engine::{Failure, SinkError};
use oncesink_sql::plan::{Mode, TableMappingSection};
use sqlx::Row;
use sqlx::postgres::PgRow;

use super::Table;
use crate::quote;
use crate::store::{Tx, exposure};

/// The SQL operations that a mapping performs on its table.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RequiredOperations {
    insert: bool,
    update: bool,
    delete: bool,
    select: bool,
}

/// What one SQL operation requires of a table.
struct Requirement {
    /// The name of the operation, which is also that of its privilege.
    privilege: &'static str,
    /// The column of `relation` that says whether our role has the privilege.
    granted_column: &'static str,
    /// The `pg_rewrite.ev_type` of a rule that would rewrite the operation. Only views have rules on SELECT.
    rule_event: Option<&'static str>,
}

const SELECT: Requirement =
    Requirement { privilege: "SELECT", granted_column: "may_select", rule_event: None };
const INSERT: Requirement =
    Requirement { privilege: "INSERT", granted_column: "may_insert", rule_event: Some("3") };
const UPDATE: Requirement =
    Requirement { privilege: "UPDATE", granted_column: "may_update", rule_event: Some("2") };
const DELETE: Requirement =
    Requirement { privilege: "DELETE", granted_column: "may_delete", rule_event: Some("4") };

impl RequiredOperations {
    /// Returns the operations that a section's options require.
    pub(crate) fn from_section(config: &TableMappingSection) -> Self {
        if config.is_read_only() {
            return Self { insert: false, update: false, delete: false, select: true };
        }

        // The modes that fold the records of a key into one change are those that update rows by key.
        let update = config.mode().folds();
        let delete = config.deletes();
        Self {
            insert: config.mode() != Mode::Update,
            update,
            delete,
            select: delete || config.mode() != Mode::Insert,
        }
    }

    /// Returns whether existing rows are updated or deleted.
    pub(super) const fn modifies_existing_rows(self) -> bool {
        self.update || self.delete
    }

    /// Returns whether the table needs a replica identity, given what its publications include.
    pub(super) const fn needs_replica_identity(
        self,
        publishes_updates: bool,
        publishes_deletes: bool,
    ) -> bool {
        (self.update && publishes_updates) || (self.delete && publishes_deletes)
    }

    /// Returns the requirement of each of these operations.
    fn requirements(self) -> impl Iterator<Item = Requirement> {
        [(self.select, SELECT), (self.insert, INSERT), (self.update, UPDATE), (self.delete, DELETE)]
            .into_iter()
            .filter_map(|(is_needed, requirement)| is_needed.then_some(requirement))
    }
}

/// Rejects a relation whose rows would not commit and survive a crash together with the offsets, or that our
/// role cannot write with plain statements.
pub(super) fn check_relation(
    table: &Table,
    relation: &PgRow,
    needs: RequiredOperations,
) -> Result<(), SinkError> {
    let kind: String = relation.try_get("kind")?;

    let problem = match kind.as_str() {
        "v" => "is a view; name its underlying table".to_owned(),
        "m" => "is a materialized view; name a table".to_owned(),
        _ if !relation.try_get::<bool, _>("may_use_schema")? => {
            let role: String = relation.try_get("role")?;
            let schema = quote::identifier(&table.schema);
            format!(
                "is in a schema that role {role} may not use. GRANT USAGE ON SCHEMA {schema} TO {}",
                quote::identifier(&role)
            )
        }
        _ => {
            check_durability(table, relation)?;
            return check_rules_and_privileges(table, relation, needs);
        }
    };
    Err(table_error(table, &problem))
}

/// Rejects a relation whose rows would not commit and survive a crash together with the offsets.
pub(super) fn check_durability(table: &Table, relation: &PgRow) -> Result<(), SinkError> {
    let kind: String = relation.try_get("kind")?;
    let persistence: String = relation.try_get("persistence")?;
    let unfit_partition: Option<String> = relation.try_get("unfit_partition")?;

    let problem = match (kind.as_str(), persistence.as_str(), unfit_partition) {
        ("f", _, _) => {
            "is a foreign table, so its rows are not written in the same transaction as the offsets; name a \
             table on this server"
                .to_owned()
        }
        (_, "u", _) => format!(
            "is unlogged: a crash would empty it and keep the offsets. ALTER TABLE {} SET LOGGED",
            table.sql()
        ),
        (_, "t", _) => {
            "is a temporary table, which is dropped when its session ends; name a permanent one".to_owned()
        }
        (_, _, Some(partition)) => format!(
            "has a partition {partition} that is foreign or unlogged: its rows could be lost while the \
             offsets remain. ALTER TABLE {partition} SET LOGGED, or detach it if its rows may leave the \
             table"
        ),
        _ => return Ok(()),
    };
    Err(table_error(table, &problem))
}

/// Returns a fatal error whose message is the table's name followed by `problem`.
pub(super) fn table_error(table: &Table, problem: &str) -> SinkError {
    Failure::fatal(format!("table {} {problem}", oncesink_sql::plan::Table::display(table))).into()
}

/// Rejects a table that has a rule on one of our operations, because the rule would rewrite it. Otherwise it
/// reports all missing privileges at once.
fn check_rules_and_privileges(
    table: &Table,
    relation: &PgRow,
    needs: RequiredOperations,
) -> Result<(), SinkError> {
    let rule_events: Vec<String> = relation.try_get("rules")?;
    let role: String = relation.try_get("role")?;

    let mut lacking = Vec::new();
    for Requirement { privilege, granted_column, rule_event } in needs.requirements() {
        if rule_events.iter().any(|event| Some(event.as_str()) == rule_event) {
            let problem = format!(
                "has a rule on {privilege}; COPY and ON CONFLICT do not work with rules. Replace it with a \
                 trigger"
            );
            return Err(table_error(table, &problem));
        }
        if !relation.try_get::<bool, _>(granted_column)? {
            lacking.push(privilege);
        }
    }
    if lacking.is_empty() {
        return Ok(());
    }

    // Even if writing does not need SELECT, a sink's first start needs it to check for existing rows. Report
    // it now, to save the operator a second attempt.
    if !lacking.contains(&"SELECT") && !relation.try_get::<bool, _>("may_select")? {
        lacking.push("SELECT");
    }

    let privileges = lacking.join(", ");
    let role_sql = quote::identifier(&role);
    Err(table_error(
        table,
        &format!("does not let role {role} write. GRANT {privileges} ON {} TO {role_sql}", table.sql()),
    ))
}

/// Fails if the table has row-level security, and our own tables let a role get around it.
pub(crate) async fn require_private_tables(tx: &mut Tx, table: &Table) -> Result<(), Failure> {
    if !table.restricts_roles {
        return Ok(());
    }
    exposure::require_private_tables(tx, table.oid, &format!("{}.{}", table.schema, table.name)).await
}
