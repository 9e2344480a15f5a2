//! A temporary table that has the columns of a real table, and notes about each row.

use std::sync::Arc;

use oncesink_engine::{Class, Failure, SinkError};
use oncesink_mapping::internal::{EncodedCell, EncodedRow, inserts};
use oncesink_mapping::value::ColumnReadOptions;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::VerifiableDatabase;
use super::model::TableModel;
use crate::plan::{Cell, Table};

/// Only one scratch table exists at a time.
const NAME: &str = "oncesink_verify";

pub(super) struct ScratchTable<D: VerifiableDatabase> {
    pub(super) table: Arc<D::Table>,
    /// For each column, what is written if a row omits it, or `None` if the column is never written.
    if_omitted: Vec<Option<EncodedCell<'static>>>,
    buffers: [Vec<u8>; 2],
}

impl<D: VerifiableDatabase> ScratchTable<D> {
    pub(super) async fn create(
        tx: &mut D::Tx,
        model: &TableModel,
        indexed: &[usize],
    ) -> Result<Self, Failure> {
        // Rolling back to this savepoint also releases the locks that reading the real table has taken.
        D::execute(tx, "SAVEPOINT oncesink_scratch").await?;
        let table = D::create(
            tx,
            D::TABLE_FACTORY.with_notes_column(model.table()).downcast_box(),
            NAME,
            &model.rules,
            indexed,
        )
        .await;
        let doing = format!("creating a temporary table like {}", model.table().display());

        // Rows with the same columns share a statement, so a column is omitted only to get its default.
        let if_omitted = |column| {
            let has_default = model.rules.constant_defaults.contains(&column);
            model.is_compared(column).then_some(if has_default {
                EncodedCell::Omitted
            } else {
                EncodedCell::Null
            })
        };

        Ok(Self {
            table: Arc::new(table.map_err(|failure| failure.context(&doing))?),
            if_omitted: (0..model.table().columns().len()).map(if_omitted).collect(),
            buffers: Default::default(),
        })
    }

    /// Returns a row of the scratch table.
    pub(super) fn row(&mut self, values: &EncodedRow, notes: &impl Serialize) -> Result<EncodedRow, Failure> {
        let [bytes, text] = &mut self.buffers;
        bytes.clear();
        *bytes = postcard::to_extend(notes, std::mem::take(bytes)).map_err(|_| invalid_notes())?;
        text.clear();
        text.resize(2 * bytes.len() + 2, b'"');
        hex::encode_to_slice(&*bytes, &mut text[1..=2 * bytes.len()]).map_err(|_| invalid_notes())?;
        let json = Cell::Json(std::str::from_utf8(text).map_err(|_| invalid_notes())?);
        bytes.clear();
        self.table
            .encode(self.if_omitted.len(), json, &ColumnReadOptions::default(), bytes)
            .map_err(|_| invalid_notes())?;
        let mut row = EncodedRow::with_capacity(values.bytes() + bytes.len() + 4);
        for (cell, if_omitted) in values.cells().zip(&self.if_omitted) {
            row.push(match (cell, if_omitted) {
                (_, None) => EncodedCell::Omitted,
                (EncodedCell::Omitted, Some(cell)) => *cell,
                (cell, Some(_)) => cell,
            });
        }
        row.push(EncodedCell::Value(bytes));
        Ok(row)
    }

    /// Inserts rows. Returns false if the database rejects a value, which may abort the transaction.
    pub(super) async fn insert(&self, tx: &mut D::Tx, rows: &[EncodedRow]) -> Result<bool, Failure> {
        if rows.is_empty() {
            return Ok(true);
        }
        match D::insert(tx, &self.table, inserts(rows, self.table.columns().len())).await {
            Ok(()) => Ok(true),
            Err(SinkError::Failed(failure)) if failure.class != Class::BadRecord => Err(failure),
            Err(_) => Ok(false),
        }
    }

    /// Inserts the rows that the database accepts, and returns the number of the others.
    pub(super) async fn insert_valid(&self, tx: &mut D::Tx, rows: &[EncodedRow]) -> Result<u64, Failure> {
        let (mut pending, mut rejected) = (vec![rows], 0);
        while let Some(rows) = pending.pop() {
            D::execute(tx, "SAVEPOINT oncesink_batch").await?;
            if !self.insert(tx, rows).await? {
                D::execute(tx, "ROLLBACK TO SAVEPOINT oncesink_batch").await?;
                match rows.len() {
                    1 => rejected += 1,
                    count => pending.extend(rows.chunks(count.div_ceil(2))),
                }
            }
            D::execute(tx, "RELEASE SAVEPOINT oncesink_batch").await?;
        }
        Ok(rejected)
    }

    pub(super) async fn remove(self, tx: &mut D::Tx) -> Result<(), Failure> {
        let remove = D::drop_statement(&self.table.sql());
        let remove = remove.as_deref().unwrap_or("ROLLBACK TO SAVEPOINT oncesink_scratch");
        D::execute(tx, &format!("{remove}; RELEASE SAVEPOINT oncesink_scratch")).await.map(drop)
    }
}

/// Makes a transaction usable again after a statement has failed between the creation and the removal of a
/// scratch table.
pub(super) async fn abandon<D: VerifiableDatabase>(tx: &mut D::Tx) -> Result<(), Failure> {
    D::execute(tx, "ROLLBACK TO SAVEPOINT oncesink_scratch; RELEASE SAVEPOINT oncesink_scratch")
        .await
        .map(drop)
}

/// Reads the notes of a row.
pub(super) fn read_notes<N: DeserializeOwned>(text: &[u8]) -> Result<N, Failure> {
    hex::decode(text).ok().and_then(|bytes| postcard::from_bytes(&bytes).ok()).ok_or_else(invalid_notes)
}

fn invalid_notes() -> Failure {
    Failure::fatal("the temporary table cannot hold the notes about a row")
}
