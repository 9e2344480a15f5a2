//! The catalog queries that describe a table, and the startup checks on it. Each error names the object and
//! the fix.

use std::collections::HashMap;

use oncesink_engine::{Failure, SinkError};
use oncesink_sql::internal::sink::FoundTable;
use oncesink_sql::plan::capability::{self, OptionalFeature, Target};
use oncesink_sql::plan::{AcceptedValueKind, Column, TableName};
use sqlx::Row;
use sqlx::sqlite::SqliteRow;

use super::clauses::silent_conflict;
use super::{Table, UniqueIndex};
use crate::store::Tx;
use crate::types::ColumnType;

/// Finds the table or view with exactly this name.
const RELATION: &str = "
    SELECT l.type, l.wr, l.strict, COALESCE(s.sql, '') AS definition
      FROM pragma_table_list AS l
      LEFT JOIN main.sqlite_schema AS s ON s.name = l.name AND s.type IN ('table', 'view')
     WHERE l.schema = 'main' AND l.name = ?1";

/// Lists the columns in the table's order, including hidden and generated ones.
const COLUMNS: &str = "
    SELECT name, type, \"notnull\" AS not_null, dflt_value AS filled, pk, hidden
      FROM pragma_table_xinfo(?1, 'main')
     ORDER BY cid";

/// Lists the columns of the unique indexes that are not partial. The column name is NULL for an expression.
const UNIQUE: &str = "
    SELECT l.name AS index_name, l.origin, x.name AS column_name, x.coll AS collation
      FROM pragma_index_list(?1, 'main') AS l
      JOIN pragma_index_xinfo(l.name, 'main') AS x
     WHERE l.\"unique\" AND NOT l.partial AND x.key
     ORDER BY l.seq, x.seqno";

/// Finds tables whose names differ only in case, to suggest them in an error message.
const SIMILAR: &str = "
    SELECT group_concat(name, ', ')
      FROM (SELECT name FROM main.sqlite_schema WHERE type = 'table' AND lower(name) = lower(?1) ORDER BY name LIMIT 3)";

/// Finds out whether a chain of cascading foreign keys leads from the table back to itself.
const CASCADES: &str = "
    WITH RECURSIVE links (child, parent) AS (
             SELECT s.name, f.\"table\" FROM main.sqlite_schema AS s JOIN pragma_foreign_key_list(s.name, 'main') AS f
              WHERE s.type = 'table' AND f.on_delete IN ('CASCADE', 'SET NULL', 'SET DEFAULT')),
         reached (name) AS (
             SELECT child FROM links WHERE parent = ?1 COLLATE NOCASE
             UNION
             SELECT l.child FROM links AS l JOIN reached AS r ON l.parent = r.name COLLATE NOCASE)
    SELECT EXISTS (SELECT 1 FROM reached WHERE name = ?1 COLLATE NOCASE)";

/// Lists the definitions of a table with its indexes and triggers, on which our values and statements depend.
/// The root page tells the table from an identical one that takes its name.
const FINGERPRINT: &str = "
    SELECT type || ' ' || name || ' ' || rootpage || ' ' || COALESCE(sql, '')
      FROM main.sqlite_schema
     WHERE tbl_name = ?1 COLLATE NOCASE AND type IN ('table', 'index', 'trigger')
     ORDER BY 1";

/// The only usable schema. No other files are attached, and the temporary schema ends with its connection.
const MAIN: &str = "main";

/// Reads a table from the catalog. `section` names the configuration section for error messages.
///
/// # Errors
/// Returns a `Fatal` failure if the table is missing, or if rows cannot be written to it exactly once.
pub(crate) async fn read(tx: &mut Tx, name: &TableName, section: &str) -> Result<Table, SinkError> {
    if let Some(schema) = name.schema.as_deref().filter(|schema| *schema != MAIN) {
        return Err(elsewhere(schema, name, section).into());
    }
    let Some(relation) = sqlx::query(RELATION).bind(&name.table).fetch_optional(tx.sql()).await? else {
        return Err(missing(tx, name, section).await?.into());
    };
    refuse_unfit(&name.table, &relation)?;

    let mut table = Table {
        name: name.table.clone(),
        fingerprint: fingerprint(tx, &name.table).await?,
        schema_version: schema_version(tx).await?,
        cascades: !tx.is_replica()
            && sqlx::query_scalar(CASCADES).bind(&name.table).fetch_one(tx.sql()).await?,
        ..Table::default()
    };

    let (without_rowid, strict): (bool, bool) = (relation.try_get("wr")?, relation.try_get("strict")?);
    let alias = read_unique(tx, &mut table).await?;
    let rows = sqlx::query(COLUMNS).bind(&table.name).fetch_all(tx.sql()).await?;

    let mut key = Vec::new();
    for row in &rows {
        if row.try_get::<i64, _>("pk")? > 0 {
            key.push(row.try_get::<String, _>("name")?);
        }
    }
    table.primary.clone_from(&key);

    let rowid = (!key.is_empty() && alias).then_some(UniqueIndex { columns: key, inexact_collation: None });
    for row in &rows {
        add_column(&mut table, row, rowid.is_some(), without_rowid || strict, strict)?;
    }
    table.unique.extend(rowid);
    table.behaviour = super::behaviour::read(tx, &table, relation.try_get("definition")?).await?;
    Ok(table)
}

/// Returns the schema version, which changes whenever any definition in the file changes.
pub(crate) async fn schema_version(tx: &mut Tx) -> Result<i64, sqlx::Error> {
    sqlx::query_scalar("SELECT schema_version FROM pragma_schema_version").fetch_one(tx.sql()).await
}

/// Returns the definitions of a table with its indexes and triggers, or an empty string if it was dropped.
async fn fingerprint(tx: &mut Tx, table: &str) -> Result<String, sqlx::Error> {
    let definitions: Vec<String> = sqlx::query_scalar(FINGERPRINT).bind(table).fetch_all(tx.sql()).await?;
    Ok(definitions.join("\n"))
}

/// Returns for each table whether it has been altered or dropped. A definition is compared only if the file's
/// schema version has changed.
pub(crate) async fn altered_tables(tx: &mut Tx, tables: &[&Table]) -> Result<Vec<bool>, sqlx::Error> {
    let version = schema_version(tx).await?;

    let mut are_altered = Vec::new();
    for table in tables {
        are_altered.push(
            version != table.schema_version && fingerprint(tx, &table.name).await? != table.fingerprint,
        );
    }
    Ok(are_altered)
}

fn elsewhere(schema: &str, name: &TableName, section: &str) -> Failure {
    let table = &name.table;
    let refusal =
        capability::option(OptionalFeature::Schema).on(Target::Sqlite).refusal().unwrap_or_default();
    let why =
        if schema == "temp" { "a temporary table is dropped when its connection closes" } else { refusal };
    Failure::fatal(format!(
        "no table {}: {why}. Write {section} table = {table:?}; a table name can contain a dot only if it \
         comes from ${{topic}}",
        name.display()
    ))
}

/// See [`oncesink_sql::Database::vacancy`].
pub(crate) async fn free_table_name(tx: &mut Tx, name: &TableName) -> Result<Option<TableName>, sqlx::Error> {
    let is_here = name.schema.as_deref().is_none_or(|schema| schema == MAIN);
    let relation = sqlx::query(RELATION).bind(&name.table).fetch_optional(tx.sql()).await?;
    Ok((is_here && relation.is_none()).then(|| name.clone()))
}

/// See [`oncesink_sql::Database::find_tables`].
pub(crate) async fn find_tables(tx: &mut Tx, names: &[TableName]) -> Result<Vec<FoundTable>, sqlx::Error> {
    let all: Vec<String> =
        sqlx::query_scalar("SELECT name FROM main.sqlite_schema").fetch_all(tx.sql()).await?;
    let by_folded_name: HashMap<_, _> = all.iter().map(|name| (name.to_ascii_lowercase(), name)).collect();

    let found = names.iter().map(|name| {
        let stored = by_folded_name.get(&name.table.to_ascii_lowercase());
        let forbidden = if name.schema.as_deref().is_some_and(|schema| schema != MAIN) {
            Some("is not in the schema main")
        } else if tx.names.has(&name.table) {
            Some(FoundTable::INTERNAL)
        } else {
            stored.filter(|stored| ***stored != name.table).map(|_| FoundTable::FOLDED)
        };
        FoundTable { name: TableName { schema: None, ..name.clone() }, exists: stored.is_some(), forbidden }
    });
    Ok(found.collect())
}

async fn missing(tx: &mut Tx, name: &TableName, section: &str) -> Result<Failure, sqlx::Error> {
    let similar: Option<String> = sqlx::query_scalar(SIMILAR).bind(&name.table).fetch_one(tx.sql()).await?;
    let hint = match similar {
        Some(similar) => format!("; there is {similar}: names are compared exactly"),
        None => String::new(),
    };
    Ok(Failure::fatal(format!(
        "no table {} in the database file{hint}. Create it, or name another in {section} table = \"...\"; a \
         new table does not get the records that the sink has already written",
        name.table
    )))
}

/// Rejects a relation whose rows may not commit together with the offsets, or in which an INSERT can silently
/// lose rows.
fn refuse_unfit(table: &str, relation: &SqliteRow) -> Result<(), SinkError> {
    let kind: String = relation.try_get("type")?;
    let definition: String = relation.try_get("definition")?;
    let what = match kind.as_str() {
        "view" => "is a view; name its underlying table".to_owned(),
        "virtual" => {
            "is a virtual table, whose rows may not commit together with the offsets; name an ordinary \
             table, and fill the virtual one with triggers"
                .to_owned()
        }
        "shadow" => "is a part of a virtual table; name an ordinary table".to_owned(),
        _ if table.starts_with("sqlite_") => "is an internal SQLite table; name another".to_owned(),
        _ => match silent_conflict(&definition) {
            Some(clause) => format!(
                "is declared with ON CONFLICT {clause}, so rows would be lost silently. Create the table \
                 without that clause"
            ),
            None => return Ok(()),
        },
    };
    Err(Failure::fatal(format!("table {table} {what}")).into())
}

/// Reads the unique indexes. Returns whether the primary key, if there is one, is the rowid and so has no
/// index.
async fn read_unique(tx: &mut Tx, table: &mut Table) -> Result<bool, SinkError> {
    let mut alias = true;
    let mut last = None;
    for row in sqlx::query(UNIQUE).bind(&table.name).fetch_all(tx.sql()).await? {
        let (index, origin): (String, String) = (row.try_get("index_name")?, row.try_get("origin")?);
        alias &= origin != "pk";
        let collation: String = row.try_get("collation")?;
        // An expression gets a placeholder name, so that its index never matches a key of plain columns.
        let column: String =
            row.try_get::<Option<String>, _>("column_name")?.unwrap_or("<expression>".to_owned());
        if last.as_ref() != Some(&index) {
            table.unique.push(UniqueIndex { columns: Vec::new(), inexact_collation: None });
            last = Some(index);
        }
        if let Some(unique) = table.unique.last_mut() {
            unique.columns.push(column);
            if !collation.eq_ignore_ascii_case("BINARY") {
                unique.inexact_collation = Some(collation);
            }
        }
    }
    Ok(alias)
}

fn add_column(
    table: &mut Table,
    row: &SqliteRow,
    rowid: bool,
    key_not_null: bool,
    strict: bool,
) -> Result<(), sqlx::Error> {
    const HIDDEN: i64 = 1;
    const GENERATED: [i64; 2] = [2, 3];

    let hidden: i64 = row.try_get("hidden")?;
    if hidden == HIDDEN {
        return Ok(());
    }

    let declared: String = row.try_get("type")?;
    let kind = ColumnType::from_declared(&declared, strict);
    let generated = GENERATED.contains(&hidden);
    let takes = match kind {
        _ if generated => AcceptedValueKind::Generated,
        Some(kind) => kind.takes(),
        None => AcceptedValueKind::Unsupported,
    };

    let in_key = row.try_get::<i64, _>("pk")? > 0;
    // Treat the rowid as NOT NULL, because SQLite would replace a NULL with a generated number.
    let not_null = row.try_get("not_null")? || (in_key && (rowid || key_not_null));
    let filled: Option<String> = row.try_get("filled")?;
    let filled = filled.filter(|default| !default.eq_ignore_ascii_case("NULL"));
    let name: String = row.try_get("name")?;

    table.kinds.push(kind);
    table.columns.push(Column {
        name,
        type_name: if declared.is_empty() { "(no type)".to_owned() } else { declared },
        takes,
        not_null,
        required: not_null && !generated && filled.is_none() && !(in_key && rowid),
        insert_only: false,
        insertable: true,
        updatable: true,
    });
    table.defaults.push(filled);
    Ok(())
}
