//! Turns the changes of one record into statements.

use oncesink::plan::{Changes, MergeRules, Mode, RecordPosition, SelectedRows, Table, WriteTarget};
use oncesink::sqlx::{self, AssertSqlSafe, SqliteConnection};

use super::table::CatalogTable;
use super::values;

/// Applies the changes. Returns the records that needed an existing row, and found none.
pub(crate) async fn apply(
    db: &mut SqliteConnection,
    target: &WriteTarget<CatalogTable>,
    changes: &Changes,
) -> sqlx::Result<Vec<RecordPosition>> {
    let statement = |rows: SelectedRows<'_>| Statement::new(target, changes.merge(), &rows.group.columns);
    let mut unmatched = Vec::new();

    let updated = changes.changed_before_deletes();
    unmatched.extend(missing(db, &statement(updated), updated).await?);
    let deletes = changes.deletes();
    run(db, &statement(deletes).delete(), deletes).await?;

    // A record has several rows if its mapping has the option `rows`. The first of them wins a conflict.
    if target.mode == Mode::InsertIgnore && target.key.is_empty() {
        for (group, row) in changes.in_order() {
            let insert = Statement::new(target, changes.merge(), &group.columns).insert();
            values::bind_all(sqlx::query(AssertSqlSafe(insert)), group.cells(row)).execute(&mut *db).await?;
        }
        return Ok(unmatched);
    }

    let is_update = target.mode == Mode::Update;
    let groups = changes.groups().map(|rows| (rows, is_update));
    let all = Vec::from_iter(groups.chain(changes.updates().map(|rows| (rows, true))));
    for (rows, is_update) in all {
        let statement = statement(rows);
        if is_update {
            unmatched.extend(missing(db, &statement, rows).await?);
        }
        run(db, &if is_update { statement.update() } else { statement.insert() }, rows).await?;
    }
    Ok(unmatched)
}

async fn run(db: &mut SqliteConnection, sql: &str, rows: SelectedRows<'_>) -> sqlx::Result<()> {
    for nth in 0..rows.len() {
        values::bind_all(sqlx::query(AssertSqlSafe(sql)), rows.cells(nth)).execute(&mut *db).await?;
    }
    Ok(())
}

/// Returns the source records of those rows that do not exist.
async fn missing(
    db: &mut SqliteConnection,
    statement: &Statement<'_>,
    rows: SelectedRows<'_>,
) -> sqlx::Result<Vec<RecordPosition>> {
    let select = format!("SELECT 1 FROM {} WHERE {}", statement.target.table.sql(), statement.key());

    let mut records = Vec::new();
    for (nth, sources) in rows.sources.iter().enumerate() {
        if values::bind_all(sqlx::query(AssertSqlSafe(select.as_str())), rows.cells(nth))
            .fetch_optional(&mut *db)
            .await?
            .is_none()
        {
            records.extend(sources);
        }
    }
    Ok(records)
}

/// The SQL for rows that have values for the same columns. The nth of these values is the parameter `?n`.
struct Statement<'s> {
    target: &'s WriteTarget<CatalogTable>,
    merge: &'s MergeRules,
    columns: Vec<usize>,
}

impl<'s> Statement<'s> {
    fn new(target: &'s WriteTarget<CatalogTable>, merge: &'s MergeRules, columns: &[usize]) -> Self {
        Self { target, merge, columns: columns.to_vec() }
    }

    fn name(&self, column: usize) -> String {
        self.target.table.quoted(&self.target.table.columns()[column].name)
    }

    /// Returns the index, the name and the parameter of each column.
    fn values(&self) -> impl Iterator<Item = (usize, String, String)> {
        (1..).zip(&self.columns).map(|(nth, column)| (*column, self.name(*column), format!("?{nth}")))
    }

    fn key(&self) -> String {
        let key = self.values().filter(|(column, ..)| self.target.key.contains(column));
        Vec::from_iter(key.map(|(_, name, value)| format!("{name} = {value}"))).join(" AND ")
    }

    /// Returns the condition that the stored row is not newer. A version that is NULL prevents nothing.
    fn is_not_newer(&self) -> String {
        match self.values().find(|(column, ..)| self.merge.version == Some(*column)) {
            Some((_, name, value)) => format!("coalesce({name} <= {value}, true)"),
            None => "true".to_owned(),
        }
    }

    fn assignments(&self) -> String {
        let assignment = |(column, name, value): (usize, String, String)| {
            if self.merge.sums.contains(&column) {
                format!("{name} = coalesce({name}, 0) + {value}")
            } else {
                format!("{name} = {value}")
            }
        };
        Vec::from_iter(self.values().map(assignment)).join(", ")
    }

    fn insert(&self) -> String {
        let table = self.target.table.sql();
        if self.columns.is_empty() {
            return format!("INSERT INTO {table} DEFAULT VALUES");
        }

        let key = Vec::from_iter(self.target.key.iter().map(|column| self.name(*column))).join(", ");
        let on_conflict = match self.target.mode {
            Mode::Upsert => {
                format!(
                    "ON CONFLICT ({key}) DO UPDATE SET {} WHERE {}",
                    self.assignments(),
                    self.is_not_newer()
                )
            }
            Mode::InsertIgnore if key.is_empty() => "ON CONFLICT DO NOTHING".to_owned(),
            Mode::InsertIgnore => format!("ON CONFLICT ({key}) DO NOTHING"),
            Mode::Insert | Mode::Update => String::new(),
        };
        let (names, values): (Vec<_>, Vec<_>) = self.values().map(|(_, name, value)| (name, value)).unzip();
        format!("INSERT INTO {table} ({}) VALUES ({}) {on_conflict}", names.join(", "), values.join(", "))
    }

    fn update(&self) -> String {
        let table = self.target.table.sql();
        format!("UPDATE {table} SET {} WHERE {} AND {}", self.assignments(), self.key(), self.is_not_newer())
    }

    fn delete(&self) -> String {
        format!("DELETE FROM {} WHERE {} AND {}", self.target.table.sql(), self.key(), self.is_not_newer())
    }
}
