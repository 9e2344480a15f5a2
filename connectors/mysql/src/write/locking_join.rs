//! Builds the queries that join many keys with an index of their table, mostly to lock their rows.
//!
//! Invariant: the rows are locked in the order of the list, and no other row is locked. A condition such as
//! `IN` would lock in the order of the index, or scan the table. Apart from integers, values appear only as
//! hexadecimal digits.

use oncesink_sql::internal::sink::StepRow;

use super::sql_builder::{SqlBuilder, name};
use crate::catalog::{Table, UniqueIndex, unique};
use crate::changes::TableChanges;
use crate::types::ColumnType;
use crate::{equal_keys, quote};

/// The maximum number of keys in one join.
pub(super) const KEYS_MAX: usize = 1000;

/// How the values of a key column pass through JSON.
enum JsonForm<'t> {
    /// As an integer of this type.
    Integer(&'static str),
    /// As the number of one of these labels.
    Ordinal(&'t [String]),
    /// As hexadecimal digits, which this expression converts to the type of the column.
    Hexadecimal(String),
}

impl<'t> JsonForm<'t> {
    /// Returns `None` for a type that the server could not look up in an index. `field` names the JSON value.
    fn of(kind: &'t ColumnType, field: &str) -> Option<Self> {
        let cast = |to: &str| Self::Hexadecimal(format!("CAST(CONVERT(UNHEX({field}) USING ascii) AS {to})"));

        Some(match kind {
            ColumnType::Signed(_) | ColumnType::Boolean { .. } | ColumnType::Year => Self::Integer("BIGINT"),
            ColumnType::Unsigned(_) => Self::Integer("BIGINT UNSIGNED"),
            ColumnType::Enum(labels) => Self::Ordinal(labels),
            ColumnType::Text(text) => {
                Self::Hexadecimal(equal_keys::collated(field, text.collation.as_ref()?))
            }
            ColumnType::Binary(_) | ColumnType::Bytes(_) => Self::Hexadecimal(format!("UNHEX({field})")),
            ColumnType::Decimal { bounds, .. } => {
                cast(&format!("DECIMAL({},{})", bounds.precision, bounds.scale))
            }
            ColumnType::Date => cast("DATE"),
            ColumnType::Time(_) => cast("TIME(6)"),
            ColumnType::Datetime(_) | ColumnType::Timestamp { .. } => cast("DATETIME(6)"),
            ColumnType::Uuid => cast("UUID"),
            ColumnType::Inet4 => cast("INET4"),
            ColumnType::Inet6 => cast("INET6"),
            _ => return None,
        })
    }
}

/// Returns the name under which the joined keys have their `nth` column.
pub(super) fn field(nth: usize) -> String {
    format!("oncesink_key_{nth}")
}

/// A column of the table, with the field of the joined keys that has its new value.
struct JoinedColumn<'t> {
    column: usize,
    field: String,
    form: JsonForm<'t>,
}

fn joined_columns<'t>(table: &'t Table, columns: &[usize]) -> Option<Vec<JoinedColumn<'t>>> {
    let join = |(nth, &column): (usize, &usize)| {
        let field = field(nth);
        Some(JoinedColumn { column, form: JsonForm::of(table.kind(column)?, &field)?, field })
    };
    columns.iter().enumerate().map(join).collect()
}

/// Returns the maximum number of keys for [`SqlBuilder::lock_in_order`].
pub(super) fn keys_max(table_changes: &TableChanges) -> usize {
    if joined_columns(&table_changes.table, &table_changes.key).is_some() { KEYS_MAX } else { 1 }
}

/// A faster form of [`SqlBuilder::find_other_rows`], for a key with which an index begins.
pub(super) struct OtherRowsJoin<'t> {
    index: &'t UniqueIndex,
    /// The columns of the key, followed by the spared ones.
    columns: Vec<JoinedColumn<'t>>,
}

impl<'t> OtherRowsJoin<'t> {
    pub(super) fn new(table_changes: &'t TableChanges) -> Option<Self> {
        let TableChanges { table, key, .. } = table_changes;
        let columns = joined_columns(table, &[&key[..], table_changes.spared_columns()].concat())?;
        Some(Self { index: unique::beginning_with(table, key)?, columns })
    }

    pub(super) fn append<'p>(&self, sql: &mut SqlBuilder<'p>, rows: &[StepRow<'p>]) {
        let (key, spared) = self.columns.split_at(sql.table_changes.key.len());

        sql.push("SELECT oncesink_number - 1 FROM ");
        sql.json_table(rows, &self.columns);
        sql.join_table(self.index, key);

        sql.push(" GROUP BY oncesink_number HAVING NOT MAX(");
        sql.has_joined_values(spared);
        sql.push(")");
    }
}

impl<'p> SqlBuilder<'p> {
    /// Appends a query that locks the rows, and returns the position and the generated ID of each one that
    /// exists.
    pub(super) fn lock_in_order(&mut self, rows: &[StepRow<'p>], is_mariadb: bool) {
        let table = &*self.table_changes.table;
        let id = table.copyable_id.map_or_else(|| "NULL".to_owned(), |id| name(table, id));
        self.select_locked(rows, is_mariadb, |is_joined| {
            format!("{}, {id}", if is_joined { "oncesink_number - 1" } else { "0" })
        });
    }

    /// Appends a query that locks the rows. `selected` returns its select list, given whether the keys are
    /// joined. They are not if there is only one.
    pub(super) fn select_locked(
        &mut self,
        rows: &[StepRow<'p>],
        is_mariadb: bool,
        selected: impl Fn(bool) -> String,
    ) {
        let table_changes = self.table_changes;
        let table = &*table_changes.table;

        let columns = joined_columns(table, &table_changes.key).filter(|_| rows.len() > 1);
        let Some((columns, index)) = columns.zip(unique::of_key(table, &table_changes.key)) else {
            write!(self, "SELECT {} FROM {}", selected(false), table.sql());
            self.filter(rows, None);
            return self.push(" FOR UPDATE");
        };

        write!(self, "SELECT {} FROM ", selected(true));
        self.json_table(rows, &columns);
        self.join_table(index, &columns);

        // MySQL refuses to lock a JSON table, and MariaDB has no way to name a table.
        self.push(if is_mariadb { " FOR UPDATE" } else { " FOR UPDATE OF t" });
    }

    /// Joins the table as `t` with the preceding keys, through an index that begins with these columns.
    fn join_table(&mut self, index: &UniqueIndex, columns: &[JoinedColumn<'_>]) {
        let (table, index) = (self.table_changes.table.sql(), quote::identifier(&index.name));
        write!(self, " AS oncesink_keys STRAIGHT_JOIN {table} AS t FORCE INDEX ({index}) ON ");
        self.has_joined_values(columns);
    }

    fn has_joined_values(&mut self, columns: &[JoinedColumn<'_>]) {
        self.list(" AND ", columns, |sql, JoinedColumn { column, field, form }| {
            let value = match form {
                JsonForm::Hexadecimal(converted) => converted,
                JsonForm::Integer(_) | JsonForm::Ordinal(_) => field,
            };
            let column = name(&sql.table_changes.table, *column);
            write!(sql, "t.{column} = {value}");
        });
    }

    /// Appends a table with a numbered row for each key.
    fn json_table(&mut self, rows: &[StepRow<'p>], columns: &[JoinedColumn<'_>]) {
        self.push("JSON_TABLE('[");
        self.list(",", rows, |sql, row| {
            sql.push("[");
            sql.list(",", columns, |sql, joined| sql.json_value(*row, joined.column, &joined.form));
            sql.push("]");
        });

        self.push("]', '$[*]' COLUMNS (oncesink_number FOR ORDINALITY");
        for (nth, JoinedColumn { column, field, form }) in columns.iter().enumerate() {
            let type_name = match form {
                JsonForm::Integer(type_name) => (*type_name).to_owned(),
                JsonForm::Ordinal(_) => "INT".to_owned(),
                JsonForm::Hexadecimal(_) => {
                    let lengths = rows.iter().filter_map(|row| row.cell(*column)).map(<[u8]>::len);
                    format!("VARCHAR({}) CHARACTER SET ascii", 2 * lengths.max().unwrap_or_default())
                }
            };
            write!(self, ", {field} {type_name} PATH '$[{nth}]'");
        }
        self.push("))");
    }

    fn json_value(&mut self, row: StepRow<'p>, column: usize, form: &JsonForm<'_>) {
        let Some(cell) = row.cell(column) else { return self.push("null") };
        match form {
            JsonForm::Integer(_) => self.operand(row, column),
            JsonForm::Ordinal(labels) => match labels.iter().position(|label| label.as_bytes() == cell) {
                Some(position) => write!(self, "{}", position + 1),
                None => self.push("null"),
            },
            JsonForm::Hexadecimal(_) => write!(self, "\"{}\"", hex::encode(cell)),
        }
    }
}
