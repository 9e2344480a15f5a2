//! Tests the template of `create_like`, and finds the privileges that its copies need.
//!
//! A copy has the partitions of its template and an AUTO_INCREMENT counter of its own, so both are accepted.

use oncesink_engine::SinkError;
use oncesink_engine::internal::names;
use oncesink_sql::internal::sink::CopyPrivileges;
use oncesink_sql::plan::TableName;

use super::Table;
use super::objects::Grants;
use super::read::{RequiredOperations, grantee, unfit};
use crate::quote;
use crate::store::Tx;

/// Fails unless a copy of a table would behave like it.
pub(crate) fn check(tx: &Tx, template: &Table) -> Result<(), SinkError> {
    let Some(triggers) = &template.triggers else {
        let grant = format!("GRANT TRIGGER ON {} TO {};", template.sql(), grantee(&tx.server().account));
        let problem =
            format!("may have a trigger, which a copy would lack. To let the sink see that, run: {grant}");
        return Err(unfit(template, &problem));
    };

    let is_foreign_key = |line: &str| line.starts_with("  CONSTRAINT ") && line.contains(" FOREIGN KEY (");
    let lacking = [
        (!triggers.is_empty(), "a trigger"),
        (template.definition.lines().any(is_foreign_key), "a foreign key"),
    ];
    let lacking = Vec::from_iter(lacking.into_iter().filter_map(|(has_it, what)| has_it.then_some(what)));
    if lacking.is_empty() {
        return Ok(());
    }

    let problem = format!(
        "has what a copy would lack: {}. If the new tables need that, create them yourself",
        names::list(lacking)
    );
    Err(unfit(template, &problem))
}

/// See [`oncesink_sql::Database::lacks_schema`]. The server hides a database on which the account has no
/// privilege, but the account could not create a table there either.
pub(crate) async fn lacks_schema(tx: &mut Tx, table: &TableName) -> Result<bool, sqlx::Error> {
    const SIMILAR: &str = "SELECT SCHEMA_NAME FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = ?";
    let Some(schema) = &table.schema else { return Ok(false) };

    // The server may ignore case here.
    let rows = sqlx::query(SIMILAR).bind(schema).fetch_all(tx.sql()).await?;
    let names = rows.iter().map(|row| sqlx::Row::try_get_unchecked(row, 0));
    Ok(!names.collect::<Result<Vec<String>, _>>()?.contains(schema))
}

/// See [`oncesink_sql::Database::copy_privileges`]. The creator of a table gets no privilege on it, so a
/// grant must cover its database.
pub(crate) async fn privileges(
    tx: &mut Tx,
    schema: &str,
    needs: RequiredOperations,
) -> Result<CopyPrivileges, sqlx::Error> {
    let (grants, copy) = (Grants::read(tx).await?, Table { schema: schema.to_owned(), ..Table::default() });
    let needed = format!("CREATE, {}", needs.privileges());
    if needed.split(", ").all(|privilege| grants.cover_database(privilege, &copy)) {
        return Ok(CopyPrivileges::default());
    }

    // Of the grants that match a database, only one applies, so the statement has all privileges.
    let databases = if schema.contains('%') { schema.replace('_', "\\_") } else { schema.to_owned() };
    let account = grantee(&tx.server().account);
    let grant = format!("GRANT {needed} ON {}.* TO {account};", quote::identifier(&databases));
    Ok(CopyPrivileges { missing: vec![grant], of_others: Vec::new() })
}
