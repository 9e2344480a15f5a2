//! Finds the policies and the privileges that our role lacks. The result does not depend on the mapping,
//! because the mappings of a table share its description.

use oncesink_sql::internal::replica::{SqlCommand, TableObject};

use super::Table;
use crate::quote;
use crate::store::Tx;
use crate::store::policies::ALLOWED_COMMANDS;

/// Each command, with its value of `pg_policy.polcmd` and the clause that its policy needs.
const COMMANDS: [(SqlCommand, &str, &str); 4] = [
    (SqlCommand::Select, "r", "USING"),
    (SqlCommand::Insert, "a", "WITH CHECK"),
    (SqlCommand::Update, "w", "USING"),
    (SqlCommand::Delete, "d", "USING"),
];

/// Lists the schemas that our role may not use, each with the statement that allows it.
const UNUSABLE_SCHEMAS: &str = "
    SELECT nspname::text, format('GRANT USAGE ON SCHEMA %I TO %I;', nspname, current_user)
      FROM pg_catalog.pg_namespace WHERE NOT has_schema_privilege(oid, 'USAGE')";

async fn add_unusable_types(tx: &mut Tx, table: &mut Table) -> Result<(), sqlx::Error> {
    let named = (0..table.columns.len()).filter_map(|column| Some((column, table.variable_type(column)?)));
    let named = Vec::from_iter(named.filter(|(_, sql)| !sql.starts_with("\"pg_catalog\".")));
    if named.is_empty() {
        return Ok(());
    }
    let schemas: Vec<(String, String)> =
        sqlx::query_as(UNUSABLE_SCHEMAS).persistent(!tx.is_pooled()).fetch_all(tx.sql()).await?;
    for (schema, fix) in schemas {
        let prefix = format!("{}.", quote::identifier(&schema));
        for (column, _) in named.iter().filter(|(_, sql)| sql.starts_with(&prefix)) {
            let column = table.columns[*column].name.clone();
            table.objects.push(TableObject::UnusableType { column, fix: fix.clone() });
        }
    }
    Ok(())
}

/// An upsert must propose a row for the insert triggers, and saves a number only by proposing the stored one.
fn add_wasted_sequences(table: &mut Table) {
    if table.behaviour.insert_triggers.is_none() {
        return;
    }

    for sequence in table.sequences.iter().filter(|sequence| sequence.can_run_out && !sequence.may_reuse_id) {
        let column = table.columns[sequence.column].name.clone();
        let name = quote::identifier(&column);
        let role = quote::identifier(&sequence.role);
        let fix = format!("GRANT SELECT ({name}), INSERT ({name}) ON {} TO {role};", table.sql());
        table.objects.push(TableObject::WastedSequence { column, fix });
    }
}

/// One statement can spare a sequence without drawing the numbers itself only if no trigger needs to see the
/// rows in order, or as proposed inserts.
fn add_unusable_sequences(table: &mut Table) {
    let needs_upsert =
        table.behaviour.triggers_observe_order(&table.columns) || table.behaviour.insert_triggers.is_some();
    if !needs_upsert || table.triggers_need_single_rows(true) {
        return;
    }

    for sequence in table.sequences.iter().filter(|sequence| sequence.can_run_out && sequence.may_reuse_id) {
        let Some(fix) = sequence.missing_grant.clone() else { continue };
        let column = table.columns[sequence.column].name.clone();
        table.objects.push(TableObject::UnusableSequence { column, fix });
    }
}

pub(crate) async fn add_missing_permissions(tx: &mut Tx, table: &mut Table) -> Result<(), sqlx::Error> {
    add_wasted_sequences(table);
    add_unusable_sequences(table);
    add_unusable_types(tx, table).await?;
    add_missing_policies(tx, table).await
}

pub(super) async fn add_missing_policies(tx: &mut Tx, table: &mut Table) -> Result<(), sqlx::Error> {
    if !table.row_security {
        return Ok(());
    }

    let (role, allowed): (String, Vec<String>) = sqlx::query_as(ALLOWED_COMMANDS)
        .persistent(!tx.is_pooled())
        .bind(table.oid)
        .fetch_one(tx.sql())
        .await?;

    for (command, code, clause) in COMMANDS {
        if allowed.iter().any(|allowed| allowed == code || allowed == "*") {
            continue;
        }
        let keyword = command.keyword();
        let fix = format!(
            "CREATE POLICY {} ON {} FOR {keyword} TO {} {clause} (true);",
            quote::identifier(&format!("{}_by_{role}", keyword.to_lowercase())),
            table.sql(),
            quote::identifier(&role)
        );
        table.objects.push(TableObject::MissingPolicy { command, role: role.clone(), fix });
    }
    Ok(())
}
