//! The catalog queries that describe a table, and the startup checks on it. Each error names the object and
//! the fix.
//!
//! The queries use only the parts of `information_schema` that MySQL 8 and MariaDB share. Numbers are cast,
//! because the two servers use different types for them.

use oncesink_engine::{Failure, SinkError};
use oncesink_sql::internal::sink::NewRowRules;
use oncesink_sql::plan::{self, AcceptedValueKind, Column, Mode, TableMappingSection, TableName};
use sqlx::mysql::MySqlRow;
use sqlx::{AssertSqlSafe, Executor, Row, SqlSafeStr};

use super::nontransactional::{self, SqlOperation};
use super::omissions::Omissions;
use super::{CatalogTrigger, Table, UniqueIndex, behaviour};
use crate::error_numbers::{ER_COLUMNACCESS_DENIED_ERROR, ER_TABLEACCESS_DENIED_ERROR};
use crate::quote;
use crate::store::script::Command;
use crate::store::{Tx, replication};
use crate::types::{CatalogColumnType, ColumnType};
use crate::value::WireType;

/// A query for the current database and account, the case sensitivity of table names, and whether 0 is a
/// valid AUTO_INCREMENT value.
const SESSION: &str = "
    SELECT DATABASE() AS here, CAST(@@lower_case_table_names AS SIGNED) AS folds, CURRENT_USER() AS account,
           CAST(FIND_IN_SET('NO_AUTO_VALUE_ON_ZERO', @@sql_mode) > 0 AS SIGNED) AS zero";

/// Finds a table by name. The server may ignore case here, so the caller compares the names again.
const RELATION: &str = "
    SELECT TABLE_SCHEMA AS db, TABLE_NAME AS name, TABLE_TYPE AS kind, ENGINE AS engine
      FROM information_schema.TABLES
     WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?";

/// Lists the columns in the table's order.
const COLUMNS: &str = "
    SELECT COLUMN_NAME AS name, DATA_TYPE AS type, COLUMN_TYPE AS declared, IS_NULLABLE AS nullable, EXTRA AS extra, PRIVILEGES AS granted,
           CAST(CHARACTER_MAXIMUM_LENGTH AS SIGNED) AS characters, CAST(CHARACTER_OCTET_LENGTH AS SIGNED) AS bytes,
           CAST(NUMERIC_PRECISION AS SIGNED) AS whole, CAST(NUMERIC_SCALE AS SIGNED) AS scale, CAST(DATETIME_PRECISION AS SIGNED) AS digits,
           CHARACTER_SET_NAME AS charset, COLLATION_NAME AS collation,
           CAST(COLUMN_DEFAULT IS NOT NULL AS SIGNED) AS filled, CAST(COALESCE(GENERATION_EXPRESSION, '') <> '' AS SIGNED) AS computed,
           CAST(COALESCE(COLUMN_DEFAULT, 'NULL') = 'NULL' AS SIGNED) AS defaults_to_null
      FROM information_schema.COLUMNS
     WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?
     ORDER BY ORDINAL_POSITION";

/// Lists the columns of the unique indexes. The column name is NULL for an expression.
const UNIQUE: &str = "
    SELECT INDEX_NAME AS name, COLUMN_NAME AS col, CAST(SUB_PART IS NOT NULL AS SIGNED) AS partly
      FROM information_schema.STATISTICS
     WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? AND NON_UNIQUE = 0
     ORDER BY INDEX_NAME = 'PRIMARY' DESC, INDEX_NAME, SEQ_IN_INDEX";

/// Lists the parent tables whose deletes change or delete rows of this table.
const PARENTS: &str = "
    SELECT UNIQUE_CONSTRAINT_SCHEMA AS db, REFERENCED_TABLE_NAME AS name
      FROM information_schema.REFERENTIAL_CONSTRAINTS
     WHERE CONSTRAINT_SCHEMA = ? AND TABLE_NAME = ? AND DELETE_RULE IN ('CASCADE', 'SET NULL', 'SET DEFAULT')";

/// Finds tables whose names differ only in case, to suggest them in an error message.
const SIMILAR: &str = "
    SELECT TABLE_NAME AS name
      FROM information_schema.TABLES
     WHERE TABLE_SCHEMA = ? AND LOWER(TABLE_NAME) = LOWER(?) AND TABLE_TYPE <> 'VIEW'
     ORDER BY TABLE_NAME
     LIMIT 3";

/// The SQL operations that a mapping performs on its table.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RequiredOperations {
    insert: bool,
    update: bool,
    delete: bool,
    select: bool,
}

impl RequiredOperations {
    /// Returns the operations that a section's options require.
    pub(crate) fn from_section(config: &TableMappingSection) -> Self {
        if config.is_read_only() {
            return Self { insert: false, update: false, delete: false, select: true };
        }

        let delete = config.deletes();
        Self {
            insert: config.mode() != Mode::Update,
            // `insert-ignore` sets a column to its own value, which requires the UPDATE privilege.
            update: config.mode() != Mode::Insert,
            delete,
            select: delete || config.mode() != Mode::Insert,
        }
    }

    /// Returns the list for a GRANT. The first start needs SELECT in every mode, to look for existing rows.
    pub(super) fn privileges(self) -> String {
        let privileges =
            [(true, "SELECT"), (self.insert, "INSERT"), (self.update, "UPDATE"), (self.delete, "DELETE")];
        Vec::from_iter(privileges.into_iter().filter(|(needed, _)| *needed).map(|(_, name)| name)).join(", ")
    }

    /// Returns the operations that can fire the table's triggers.
    fn operations(self) -> Vec<SqlOperation> {
        let operations = [
            (self.insert, SqlOperation::Insert),
            (self.update, SqlOperation::Update),
            (self.delete, SqlOperation::Delete),
        ];
        operations.into_iter().filter(|(needed, _)| *needed).map(|(_, operation)| operation).collect()
    }
}

/// The settings of the current session that affect how the catalog is read.
struct SessionFacts {
    database: Option<String>,
    folds: bool,
    /// Whether new table names are stored in lower case.
    lowers: bool,
    account: String,
    zero: bool,
    /// Whether the TIMESTAMP range ends in 2106, as it does since MariaDB 11.5.
    until_2106: bool,
    /// The default time zone of the server's sessions, unless it is UTC.
    zone: Option<String>,
}

/// Reads a table from the catalog. `section` names the configuration section for error messages.
///
/// # Errors
/// Returns a `Fatal` failure if the table is missing, or if rows cannot be written to it exactly once.
pub(crate) async fn read(
    tx: &mut Tx,
    name: &TableName,
    section: &str,
    needs: RequiredOperations,
) -> Result<Table, SinkError> {
    let session = session_facts(tx).await?;
    let Some(schema) = name.schema.clone().or_else(|| session.database.clone()) else {
        return Err(Failure::fatal(format!(
            "no database is specified: add it after the host in url, or set {section} table = \
             \"database.{}\"",
            name.table
        ))
        .into());
    };
    let Some(relation) = relation(tx, &schema, &name.table, session.folds).await? else {
        return Err(missing(tx, &schema, name, section, needs, &session.account).await?.into());
    };

    let mut table = Table {
        schema: text(&relation, "db")?.unwrap_or(schema),
        name: text(&relation, "name")?.unwrap_or_default(),
        server_zone: session.zone.clone(),
        is_mariadb: tx.server().is_mariadb,
        truncates_times: tx.server().is_mariadb,
        name_ignores_case: session.folds,
        server: Some(tx.server().clone()),
        ..Table::default()
    };
    refuse_unfit(&table, &relation)?;
    table.definition =
        definition(tx, &table).await.map_err(|error| undefined(&table, &session.account, error))?;
    refuse_shadow(&table)?;
    table.created = creation(tx, &table).await?;
    table.triggers = CatalogTrigger::read_all(tx, &table).await?;

    let rows = sqlx::query(COLUMNS).bind(&table.schema).bind(&table.name).fetch_all(tx.sql()).await?;
    let mut rules = NewRowRules::default();
    for row in &rows {
        add_column(&mut table, &mut rules, row, &session)?;
    }

    table.omissions = Omissions::of(&table);
    read_unique(tx, &mut table).await?;
    table.behaviour = behaviour::of(&table, rules, tx);
    table.unsearchable_indexes = super::unique::unsearchable(&table);
    table.cascades = !tx.is_replica() && cascades(tx, &table).await?;

    refuse_forbidden(tx, &mut table, &rows, needs, &session.account).await?;
    refuse_unreplicated(tx, &table, needs).await?;
    nontransactional::refuse_nontransactional_writes(tx, &table, &needs.operations()).await?;
    Ok(table)
}

/// Returns the output of SHOW CREATE TABLE, without the AUTO_INCREMENT counter.
pub(crate) async fn definition(tx: &mut Tx, table: &Table) -> Result<String, sqlx::Error> {
    let show = format!("SHOW CREATE TABLE {}", table.sql());
    definition_in(&tx.sql().fetch_one(AssertSqlSafe(show)).await?)
}

/// Explains a failed SHOW CREATE TABLE. Column-level grants let an account write to a table, but not read its
/// definition.
fn undefined(table: &Table, account: &str, error: sqlx::Error) -> SinkError {
    if !is_denied(&error) {
        return error.into();
    }
    let account = grantee(account);
    unfit(
        table,
        &format!(
            "has no table-level privilege for {account}, which the server requires to show the table's \
             definition. Run: GRANT REFERENCES ON {} TO {account} (this allows neither reading nor writing)",
            table.sql()
        ),
    )
}

/// Returns whether an error is about a missing privilege.
fn is_denied(error: &sqlx::Error) -> bool {
    const DENIED: [u16; 2] = [ER_TABLEACCESS_DENIED_ERROR, ER_COLUMNACCESS_DENIED_ERROR];
    crate::store::classify::number(error).is_some_and(|number| DENIED.contains(&number))
}

/// Quotes an account for a GRANT statement.
pub(super) fn grantee(account: &str) -> String {
    account.split('@').map(quote::identifier).collect::<Vec<_>>().join("@")
}

/// Returns a statement that affects no rows, but locks a table's metadata until the end of the transaction.
/// If the account may not read the table, it is an EXPLAIN of an INSERT.
pub(super) fn metadata_lock(table: &Table) -> Command<'static> {
    let name = table.sql();
    Command::new(match table.readable {
        true => format!("SELECT 1 FROM {name} LIMIT 0"),
        false => format!("EXPLAIN INSERT INTO {name} () VALUES ()"),
    })
}

/// Returns the definition in a row of SHOW CREATE TABLE.
pub(super) fn definition_in(row: &MySqlRow) -> Result<String, sqlx::Error> {
    Ok(without_counter(row.try_get_unchecked(1)?))
}

/// Returns the time at which a table was created.
async fn creation(tx: &mut Tx, table: &Table) -> Result<Option<i64>, sqlx::Error> {
    let query = super::Listing::CREATIONS.query(&table.schema, [table.name.as_str()].into_iter());
    creation_in(tx.run(&[Command::query(query)]).await.all()?[0].rows.first())
}

/// Returns the time in a table's row of [`Listing::CREATIONS`](super::Listing::CREATIONS).
pub(super) fn creation_in(row: Option<&MySqlRow>) -> Result<Option<i64>, sqlx::Error> {
    row.map_or(Ok(None), |row| row.try_get_unchecked(0))
}

fn without_counter(mut text: String) -> String {
    const NUMBER: &str = " AUTO_INCREMENT=";
    // Search only after the columns, in whose comments line breaks are escaped, and before any quoted text
    // from the user.
    let options = text.find("\n) ").unwrap_or(text.len());
    let until = text.get(options..).and_then(|after| after.find('\'')).map_or(text.len(), |at| options + at);
    if let Some(at) = text.get(options..until).and_then(|line| line.find(NUMBER)).map(|at| options + at) {
        let digits = text.get(at + NUMBER.len()..).unwrap_or_default();
        let length = digits.bytes().take_while(u8::is_ascii_digit).count();
        text.replace_range(at..at + NUMBER.len() + length, "");
    }
    text
}

async fn session_facts(tx: &mut Tx) -> Result<SessionFacts, sqlx::Error> {
    let until_2106 = tx.server().is_mariadb && has_extended_timestamps(&tx.server().version);
    let row = sqlx::query(SESSION).fetch_one(tx.sql()).await?;
    Ok(SessionFacts {
        database: text(&row, "here")?,
        folds: row.try_get::<i64, _>("folds")? != 0,
        lowers: row.try_get::<i64, _>("folds")? == 1,
        account: text(&row, "account")?.unwrap_or_default(),
        zero: row.try_get::<i64, _>("zero")? != 0,
        until_2106,
        zone: tx.server().database_zone.as_ref().map(|zone| zone.name.clone()),
    })
}

/// Returns whether a MariaDB version supports timestamps until 2106. The version may have a prefix for old
/// clients, as in `5.5.5-11.8.2-MariaDB`.
fn has_extended_timestamps(version: &str) -> bool {
    let version = version.strip_prefix("5.5.5-").unwrap_or(version);
    let mut numbers = version.split(['.', '-']).map_while(|part| part.parse::<u32>().ok());
    (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0)) >= (11, 5)
}

/// Reads a text column of the catalog without a type check, because MySQL 8 reports many of them as binary.
fn text(row: &MySqlRow, column: &str) -> Result<Option<String>, sqlx::Error> {
    row.try_get_unchecked(column)
}

/// Finds the table with exactly this name, or ignoring case if the server does so for all table names.
async fn relation(
    tx: &mut Tx,
    schema: &str,
    name: &str,
    folds: bool,
) -> Result<Option<MySqlRow>, sqlx::Error> {
    let rows = sqlx::query(RELATION).bind(schema).bind(name).fetch_all(tx.sql()).await?;
    let same = |found: Option<String>, wanted: &str| {
        found.is_some_and(|found| found == wanted || folds && found.to_lowercase() == wanted.to_lowercase())
    };
    for row in rows {
        if same(text(&row, "db")?, schema) && same(text(&row, "name")?, name) {
            return Ok(Some(row));
        }
    }
    Ok(None)
}

/// See [`oncesink_sql::Database::vacancy`].
pub(crate) async fn free_table_name(tx: &mut Tx, name: &TableName) -> Result<Option<TableName>, sqlx::Error> {
    let session = session_facts(tx).await?;
    let Some(schema) = name.schema.clone().or(session.database) else { return Ok(None) };
    let stored = |name: &str| if session.lowers { name.to_lowercase() } else { name.to_owned() };
    let is_vacant = relation(tx, &schema, &name.table, session.folds).await?.is_none();
    Ok(is_vacant.then(|| TableName { schema: Some(stored(&schema)), table: stored(&name.table) }))
}

/// Returns the failure for a table that the catalog does not show. It hides the tables on which the account has
/// no privilege.
async fn missing(
    tx: &mut Tx,
    schema: &str,
    name: &TableName,
    section: &str,
    needs: RequiredOperations,
    account: &str,
) -> Result<Failure, sqlx::Error> {
    let rows = sqlx::query(SIMILAR).bind(schema).bind(&name.table).fetch_all(tx.sql()).await?;
    let similar = rows.iter().map(|row| text(row, "name")).collect::<Result<Vec<_>, _>>()?;
    let similar: Vec<String> = similar.into_iter().flatten().collect();
    let hint = match similar.as_slice() {
        [] => String::new(),
        names => format!("; there is {}: names are compared exactly", names.join(", ")),
    };

    // The server says that a table is missing only to an account that could read it.
    let table = format!("{}.{}", quote::identifier(schema), quote::identifier(&name.table));
    let look = format!("SELECT 1 FROM {table}");
    let (visible, grant) = match tx.sql().prepare(AssertSqlSafe(look.as_str()).into_sql_str()).await {
        Err(error) if is_denied(&error) => {
            let (privileges, account) = (needs.privileges(), grantee(account));
            (
                " is visible to this account",
                format!(". If the table exists, run: GRANT {privileges} ON {table} TO {account};"),
            )
        }
        _ => ("", String::new()),
    };
    Ok(Failure::fatal(format!(
        "no table {schema}.{}{visible}{hint}. Create it, or name another in {section} table = \"database.table\"; \
         a new table does not get the records that the sink has already written{grant}",
        name.table
    )))
}

/// Rejects anything other than an InnoDB table, because rows and offsets must commit together.
fn refuse_unfit(table: &Table, relation: &MySqlRow) -> Result<(), SinkError> {
    let kind = text(relation, "kind")?.unwrap_or_default();
    let engine = text(relation, "engine")?.unwrap_or_default();
    let what = match kind.as_str() {
        "VIEW" | "SYSTEM VIEW" => "is a view; name its underlying table".to_owned(),
        "SEQUENCE" => "is a sequence; name a table".to_owned(),
        "TEMPORARY" | "LOCAL TEMPORARY" => {
            "is a temporary table, which is dropped when its session ends; name a permanent one".to_owned()
        }
        _ if !engine.eq_ignore_ascii_case("InnoDB") => format!(
            "uses {}, so its rows are not committed and rolled back together with the offsets. Run: ALTER \
             TABLE {} ENGINE = InnoDB",
            if engine.is_empty() { "an unavailable storage engine" } else { engine.as_str() },
            table.sql()
        ),
        _ => return Ok(()),
    };
    Err(unfit(table, &what))
}

/// Rejects a table that is hidden by a temporary table of the same name. Statements would use the temporary
/// one, but the catalog shows the permanent one.
fn refuse_shadow(table: &Table) -> Result<(), SinkError> {
    if !table.is_temporary() {
        return Ok(());
    }
    Err(unfit(
        table,
        "is hidden by a temporary table of the same name, which is dropped when its session ends. Something \
         creates it in every session (init_connect, or a proxy that shares sessions); turn that off",
    ))
}

/// Rejects a table that Group Replication does not let anyone write to.
async fn refuse_unreplicated(tx: &mut Tx, table: &Table, needs: RequiredOperations) -> Result<(), SinkError> {
    let (name, has_key) = (table.sql(), !plan::Table::primary_key(table).is_empty());
    if tx.server().is_mariadb || (has_key && !table.definition.contains("FOREIGN KEY")) {
        return Ok(());
    }

    let write = match table.columns.iter().find(|column| !needs.insert && column.updatable) {
        Some(column) => format!("UPDATE {name} SET {} = DEFAULT", quote::identifier(&column.name)),
        None => format!("INSERT INTO {name} () VALUES ()"),
    };
    if !replication::is_rejected_by_group(tx, &write).await? {
        return Ok(());
    }

    let what = if has_key {
        "is rejected by Group Replication (error 3098), which allows no cascading foreign keys in a \
         multi-primary group. Remove the ON DELETE and ON UPDATE actions, or use single-primary mode"
            .to_owned()
    } else {
        let column = oncesink_sql::internal::offline::generated_key(
            table.columns.iter().map(|column| column.name.as_str()),
            &oncesink_sql::internal::dialect::MYSQL,
        );
        format!(
            "has no primary key, which Group Replication requires. Run: ALTER TABLE {name} ADD COLUMN {column}"
        )
    };
    Err(unfit(table, &what))
}

pub(super) fn unfit(table: &Table, what: &str) -> SinkError {
    Failure::fatal(format!("table {} {what}", plan::Table::display(table))).into()
}

/// Reports all missing privileges at once. The catalog does not show DELETE, so that is checked by preparing
/// a statement.
async fn refuse_forbidden(
    tx: &mut Tx,
    table: &mut Table,
    columns: &[MySqlRow],
    needs: RequiredOperations,
    account: &str,
) -> Result<(), SinkError> {
    let mut granted = String::new();
    for row in columns {
        granted.push_str(&text(row, "granted")?.unwrap_or_default());
        granted.push(',');
    }
    table.readable = granted.split(',').any(|found| found == "select");

    let mut lacking: Vec<&str> = [
        (needs.select, "select", "SELECT"),
        (needs.insert, "insert", "INSERT"),
        (needs.update, "update", "UPDATE"),
    ]
    .into_iter()
    .filter(|(needed, word, _)| *needed && !granted.split(',').any(|found| found == *word))
    .map(|(_, _, privilege)| privilege)
    .collect();
    if needs.delete && lacking.is_empty() {
        let look = format!("DELETE FROM {} WHERE 1 = 0", table.sql());
        match tx.sql().prepare(AssertSqlSafe(look.as_str()).into_sql_str()).await {
            Ok(_) => {}
            Err(error) if is_denied(&error) => lacking.push("DELETE"),
            Err(error) => return Err(error.into()),
        }
    }
    if lacking.is_empty() {
        return Ok(());
    }

    // Writing may not need SELECT, but the first start does to check for existing rows. Report it now, to
    // save the operator a second attempt.
    if !lacking.contains(&"SELECT") && !table.readable {
        lacking.push("SELECT");
    }
    let account = grantee(account);
    Err(unfit(
        table,
        &format!(
            "does not let {account} write. GRANT {} ON {} TO {account}",
            lacking.join(", "),
            table.sql()
        ),
    ))
}

async fn read_unique(tx: &mut Tx, table: &mut Table) -> Result<(), SinkError> {
    for row in sqlx::query(UNIQUE).bind(&table.schema).bind(&table.name).fetch_all(tx.sql()).await? {
        let name = text(&row, "name")?.unwrap_or_default();
        if table.unique.last().is_none_or(|last| last.name != name) {
            table.unique.push(UniqueIndex { name, columns: Vec::new(), has_prefix: false });
        }
        if let Some(index) = table.unique.last_mut() {
            index.columns.push(text(&row, "col")?);
            index.has_prefix |= row.try_get::<i64, _>("partly")? != 0;
        }
    }
    Ok(())
}

/// Returns whether a chain of cascading foreign keys leads from this table back to itself.
async fn cascades(tx: &mut Tx, table: &Table) -> Result<bool, SinkError> {
    let own = (table.schema.clone(), table.name.clone());
    let mut seen: Vec<(String, String)> = Vec::new();
    let mut next = vec![own.clone()];
    while let Some((schema, name)) = next.pop() {
        for row in sqlx::query(PARENTS).bind(&schema).bind(&name).fetch_all(tx.sql()).await? {
            let (Some(schema), Some(name)) = (text(&row, "db")?, text(&row, "name")?) else { continue };
            let parent = (schema, name);
            if parent == own {
                return Ok(true);
            }
            if !seen.contains(&parent) {
                seen.push(parent.clone());
                next.push(parent);
            }
        }
    }
    Ok(false)
}

fn add_column(
    table: &mut Table,
    rules: &mut NewRowRules,
    row: &MySqlRow,
    session: &SessionFacts,
) -> Result<(), sqlx::Error> {
    let name = text(row, "name")?.unwrap_or_default();
    let (sort, declared) =
        (text(row, "type")?.unwrap_or_default(), text(row, "declared")?.unwrap_or_default());
    // MySQL 8 abbreviates the name of this type.
    let declared = if declared == "geomcollection" { "geometrycollection".to_owned() } else { declared };
    let (charset, collation) = (text(row, "charset")?, text(row, "collation")?);
    let (extra, granted) =
        (text(row, "extra")?.unwrap_or_default(), text(row, "granted")?.unwrap_or_default());
    let flag = |column: &str| row.try_get::<i64, _>(column).map(|flag| flag != 0);
    let generated = flag("computed")?;
    let json = checks_json(&table.definition, &name);
    let kind = ColumnType::from_declared(&CatalogColumnType {
        name: &sort,
        full: &declared,
        characters: row.try_get("characters")?,
        bytes: row.try_get("bytes")?,
        precision: row.try_get("whole")?,
        scale: row.try_get("scale")?,
        digits: row.try_get("digits")?,
        charset: charset.as_deref(),
        collation: collation.as_deref(),
        json,
        until_2106: session.until_2106,
    });
    let auto_increment = extra.contains("auto_increment");
    if auto_increment {
        table.auto_increment = Some(table.columns.len());
        table.stores_zero_id = session.zero;
    }
    let not_null = text(row, "nullable")?.as_deref() == Some("NO");
    // MariaDB reports the default NULL as a word.
    if generated || auto_increment || !flag("defaults_to_null")? {
        rules.with_default.push(table.columns.len());
    }
    if not_null {
        rules.not_null.push(table.columns.len());
    }

    let before_triggers = Vec::from_iter(table.triggers.iter().flatten().filter(|trigger| trigger.is_before));
    let has_insert_trigger = before_triggers.iter().any(|trigger| trigger.fires_on("INSERT"));
    let is_filled = generated || auto_increment || flag("filled")? || has_insert_trigger;
    let may = |word: &str| granted.split(',').any(|granted| granted == word);
    if auto_increment && ["select", "insert", "update"].into_iter().all(may) {
        table.copyable_id = table.auto_increment;
    }

    table.columns.push(Column {
        name,
        type_name: if json { "json".to_owned() } else { declared },
        takes: match &kind {
            _ if generated => AcceptedValueKind::Generated,
            Some(kind) => kind.takes(),
            None => AcceptedValueKind::Unsupported,
        },
        not_null: not_null && before_triggers.is_empty(),
        required: not_null && !is_filled,
        insert_only: false,
        insertable: may("insert"),
        updatable: may("update"),
    });
    table.wire_types.push(kind.as_ref().map_or(WireType::Text, WireType::for_column));
    table.kinds.push(kind);
    Ok(())
}

/// Returns whether a column's definition ends with the `json_valid` check that marks a JSON column in
/// MariaDB.
fn checks_json(definition: &str, column: &str) -> bool {
    let name = quote::identifier(column);
    let (start, end) = (format!("  {name} longtext "), format!(" CHECK (json_valid({name}))"));
    definition.lines().any(|line| line.starts_with(&start) && line.trim_end_matches(',').ends_with(&end))
}
