//! The queries that compare a real table with its scratch table, which has the expected rows.
//!
//! [`count_if_equal`] compares two 64-bit checksums, and is all that a healthy table needs. Otherwise,
//! [`sorted_rows`] reads both tables at once, so that the rows with one identity arrive together. For a table
//! with the integer key `id` and the column `n`, that query has this form:
//!
//! ```sql
//! SELECT NULL, notes, violation, c0, c1 FROM (
//!     SELECT notes, NULL AS violation, id::text AS c0, n::text AS c1, id AS k0 FROM scratch
//!     UNION ALL
//!     SELECT NULL, NULL, id::text, n::text, id FROM real
//! ) AS u ORDER BY k0
//! ```
//!
//! The first column is NULL here, and otherwise has the [rank](Sorting::RankedKeys) of the key. `notes` has
//! the doubts about an expected row, so only stored rows have NULL there. `violation` is 1 if an expected row
//! violates a check constraint. The columns `c0` and so on have the values of the layout as text. The columns
//! `k0` and so on repeat the identity in its own types, for sorting.

use oncesink_engine::Failure;

use super::layout::{ComparisonLayout, Identity, SelectedColumn};
use super::model::TableModel;
use super::values::{ColumnMatchRule, RowValues, number, owned};
use super::{RowVisitor, VerifiableDatabase};
use crate::plan::Table;
use crate::plan::capability::Class;

/// One row of the result of [`sorted_rows`].
pub(super) struct SortedRow<'r> {
    /// The values that are equal for all rows with this row's identity.
    pub(super) identity: &'r [Option<&'r [u8]>],
    /// The encoded `RowNotes` of an expected row. A stored row has none.
    pub(super) notes: Option<&'r [u8]>,
    /// Whether an expected row violates a check constraint of the real table.
    pub(super) violates_check: bool,
    pub(super) compared: &'r [Option<&'r [u8]>],
    /// The uncompared values, followed by the address.
    pub(super) uncompared: &'r [Option<&'r [u8]>],
}

impl<'r> SortedRow<'r> {
    pub(super) fn new(row: &'r [Option<&'r [u8]>], layout: &ComparisonLayout) -> Self {
        // The values follow the rank, the notes and the violation.
        let (compared, uncompared) = row[3..].split_at(layout.compared.len());
        let has_rank = row[0].is_some();

        let identity = if has_rank { &row[..1] } else { &compared[..layout.identity_width] };
        Self { identity, notes: row[1], violates_check: row[2].is_some(), compared, uncompared }
    }
}

/// How [`sorted_rows`] brings the rows with one identity together.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sorting {
    /// The identity has no columns, so all rows form one group.
    Unsorted,
    /// By the integers themselves. Equal integers have equal texts.
    Integers,
    /// By the key, whose texts may differ although the database considers them equal, as `a` and `A` may. The
    /// query therefore gives each row the rank of its key.
    RankedKeys,
    /// By the texts, because the types of the columns may have no order.
    Texts,
}

impl Sorting {
    fn choose(table: &dyn Table, layout: &ComparisonLayout) -> Self {
        let is_integer = |column: &SelectedColumn| table.class(column.index) == Some(Class::Integer);
        match layout.identity_columns() {
            [] => Self::Unsorted,
            columns if columns.iter().all(is_integer) => Self::Integers,
            _ if layout.identity == Identity::Key => Self::RankedKeys,
            _ => Self::Texts,
        }
    }
}

/// Returns the query that reads the expected and the stored rows, sorted by their identity.
pub(super) fn sorted_rows<D: VerifiableDatabase>(
    model: &TableModel,
    scratch: &D::Table,
    layout: &ComparisonLayout,
) -> String {
    let real = model.table();
    let sorting = Sorting::choose(real, layout);
    let keys = match sorting {
        Sorting::Integers | Sorting::RankedKeys => layout.identity_columns(),
        Sorting::Unsorted | Sorting::Texts => &[],
    };

    // The notes are in the one column that the real table lacks.
    let notes = D::text(scratch, real.columns().len());
    let violation = match model.rules.checks.as_slice() {
        [] => "NULL".to_owned(),
        checks => format!("CASE WHEN NOT ({}) THEN 1 END", checks.join(" AND ")),
    };
    let values = select_values::<D>(scratch, layout, keys, |_| "NULL".to_owned());
    let expected =
        format!("SELECT {notes} AS notes, {violation} AS violation{values} FROM {}", scratch.sql());

    let values =
        select_values::<D>(real.downcast(), layout, keys, |address| format!("CAST({address} AS text)"));
    let stored = format!("SELECT NULL AS notes, NULL AS violation{values} FROM {}", real.sql());

    let by_keys =
        format!("ORDER BY {}", Vec::from_iter((0..keys.len()).map(|nth| format!("k{nth}"))).join(", "));
    let (rank, order) = match sorting {
        Sorting::Unsorted => ("NULL".to_owned(), String::new()),
        Sorting::Integers => ("NULL".to_owned(), by_keys),
        Sorting::RankedKeys => (format!("DENSE_RANK() OVER ({by_keys})"), by_keys),
        Sorting::Texts => ("NULL".to_owned(), order_by_texts::<D>(layout)),
    };

    let texts = String::from_iter((0..layout.width() + layout.address.len()).map(|nth| format!(", c{nth}")));
    format!("SELECT {rank}, notes, violation{texts} FROM ({expected} UNION ALL {stored}) AS u {order}")
}

/// Returns the columns `c0` and so on and `k0` and so on of one table, each after a comma.
fn select_values<D: VerifiableDatabase>(
    table: &D::Table,
    layout: &ComparisonLayout,
    keys: &[SelectedColumn],
    address_text: impl Fn(&str) -> String,
) -> String {
    let columns = layout.columns().map(|column| D::text(table, column.index));
    let address = layout.address.iter().map(|name| address_text(name));
    let texts = columns.chain(address).enumerate().map(|(nth, text)| format!(", {text} AS c{nth}"));

    let keys = keys.iter().enumerate().map(|(nth, key)| format!(", {} AS k{nth}", table.quoted(&key.name)));
    texts.chain(keys).collect()
}

fn order_by_texts<D: VerifiableDatabase>(layout: &ComparisonLayout) -> String {
    let sort_keys = layout.identity_columns().iter().enumerate().map(|(nth, column)| match column.rule {
        ColumnMatchRule::Decimal => D::decimal_sort_key(&format!("c{nth}")),
        _ => format!("c{nth}"),
    });
    format!("ORDER BY {}", D::order(&Vec::from_iter(sort_keys)))
}

/// Returns the number of rows in the real table, if its compared columns have the same checksum as those of
/// the scratch table.
pub(super) async fn count_if_equal<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    real: &D::Table,
    scratch: &D::Table,
    layout: &ComparisonLayout,
) -> Result<Option<u64>, Failure> {
    let columns = Vec::from_iter(layout.compared.iter().map(|column| column.index));
    // A new seed for each run means that no pair of rows can collide twice.
    let seed = uuid::Uuid::new_v4().as_fields().0.cast_signed();

    let mut results = Vec::new();
    for table in [real, scratch] {
        let visit: &mut RowVisitor<'_> = &mut |row| results.push(owned(row));
        D::scan(tx, &D::checksum(table, &columns, seed), visit).await?;
    }

    let [of_real, of_scratch] = results.as_slice() else {
        return Err(Failure::fatal("the checksum query did not return one row"));
    };
    let count = number(of_real.first().and_then(Option::as_deref));
    let count = count.ok_or_else(|| Failure::fatal("the checksum query did not return a row count"))?;

    let is_computed = of_real.iter().all(Option::is_some);
    Ok((is_computed && of_real == of_scratch).then_some(count))
}

/// Takes columns that no record writes, and returns those that hold no data in the real table.
pub(super) async fn empty_columns<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    real: &D::Table,
    scratch: &D::Table,
    columns: &[usize],
) -> Result<Vec<usize>, Failure> {
    if columns.is_empty() {
        return Ok(Vec::new());
    }

    let stored = value_ranges::<D>(tx, real, columns).await?;
    // In the scratch table, these columns have their default in every row.
    let defaults = value_ranges::<D>(tx, scratch, columns).await?;

    let has_no_rows = |nth: usize| stored[nth].iter().all(Option::is_none);
    let is_empty = |nth: &usize| stored[*nth] == defaults[*nth] || has_no_rows(*nth);
    Ok((0..columns.len()).filter(is_empty).map(|nth| columns[nth]).collect())
}

/// Returns three values for each column: its least text, its greatest text, and a mark if it has a NULL.
async fn value_ranges<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    table: &D::Table,
    columns: &[usize],
) -> Result<Vec<RowValues>, Failure> {
    let aggregates = columns.iter().map(|column| {
        let text = D::text(table, *column);
        format!("min({text}), max({text}), max(CASE WHEN ({text}) IS NULL THEN 'null' END)")
    });
    let query = format!("SELECT {} FROM {}", Vec::from_iter(aggregates).join(", "), table.sql());

    let mut ranges = vec![RowValues::new(); columns.len()];
    let visit: &mut RowVisitor<'_> = &mut |row| {
        for (range, values) in ranges.iter_mut().zip(row.chunks_exact(3)) {
            range.extend(owned(values));
        }
    };
    D::scan(tx, &query, visit).await?;
    Ok(ranges)
}
