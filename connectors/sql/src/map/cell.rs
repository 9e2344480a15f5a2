//! A value of one row for one column, and its way into the connector's form.

use std::borrow::Cow;

use oncesink_engine::{BadRecord, Reason, Record};

use super::mapping::Mapping;
use crate::compat::capability;
use crate::compat::column::{Cell, Column, NonFinite, Table, Takes};
use crate::value::{self, Fault, Form};

/// A value of one row, for one column. The rare ones are boxed, so that the usual one stays small.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum RowCell<'b> {
    Null,
    Json(Cow<'b, str>),
    Bytes(Cow<'b, [u8]>),
    /// JSON that is read in a form of its own, not in the column's.
    Read(Box<(Cow<'b, str>, Form)>),
    NonFinite(NonFinite),
    /// Told when the cell is encoded, together with the other faults of its row.
    Unfit(Box<Fault>),
}

impl<'b> RowCell<'b> {
    pub(crate) fn json(raw: impl Into<Cow<'b, str>>) -> Self {
        let raw = raw.into();
        if value::is_null(&raw) { Self::Null } else { Self::Json(raw) }
    }

    pub(crate) fn read(raw: impl Into<Cow<'b, str>>, form: Form) -> Self {
        Self::Read(Box::new((raw.into(), form)))
    }

    pub(crate) fn unfit(fault: Fault) -> Self {
        Self::Unfit(Box::new(fault))
    }

    /// The same, borrowing nothing.
    pub(crate) fn into_owned(self) -> RowCell<'static> {
        match self {
            Self::Null => RowCell::Null,
            Self::Json(raw) => RowCell::Json(raw.into_owned().into()),
            Self::Bytes(bytes) => RowCell::Bytes(bytes.into_owned().into()),
            Self::Read(read) => RowCell::read(read.0.into_owned(), read.1),
            Self::NonFinite(value) => RowCell::NonFinite(value),
            Self::Unfit(fault) => RowCell::Unfit(fault),
        }
    }

    /// Its JSON and how that is read, in a column of this form.
    pub(crate) fn text<'c>(&'c self, form: &'c Form) -> Option<(&'c str, &'c Form)> {
        match self {
            Self::Json(raw) => Some((raw, form)),
            Self::Read(read) => Some((&read.0, &read.1)),
            _ => None,
        }
    }

    /// About what it takes to encode it.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Self::Json(raw) => raw.len(),
            Self::Read(read) => read.0.len(),
            Self::Bytes(bytes) => bytes.len(),
            _ => 0,
        }
    }
}

/// The fault of infinity or NaN in a column that cannot hold it.
pub(crate) fn no_non_finite() -> Fault {
    Fault::new(Reason::OutOfRange, "infinity or NaN (set non_finite = \"null\" to write NULL instead)")
}

/// Appends a value that is not null.
#[inline(always)]
pub(crate) fn encode_cell<T: Table>(
    mapping: &Mapping<T>,
    record: &Record<'_>,
    index: usize,
    column: &Column,
    cell: &RowCell<'_>,
    out: &mut Vec<u8>,
) -> Result<(), Box<BadRecord>> {
    match cell {
        // Nearly all are this one, and a call for each costs a fiftieth of the whole process.
        RowCell::Json(raw) if column.takes != Takes::Unsupported => {
            let encoded = mapping.table.encode(index, Cell::Json(raw), &mapping.converters[index].form, out);
            encoded.map_err(|fault| Box::new(mapping.unfit(record, column, &fault)))
        }
        _ => encode_any(mapping, record, index, column, cell, out),
    }
}

#[inline(never)]
fn encode_any<T: Table>(
    mapping: &Mapping<T>,
    record: &Record<'_>,
    index: usize,
    column: &Column,
    cell: &RowCell<'_>,
    out: &mut Vec<u8>,
) -> Result<(), Box<BadRecord>> {
    let unfit = |fault: &Fault| Box::new(mapping.unfit(record, column, fault));
    if column.takes == Takes::Unsupported && *cell != RowCell::Null {
        let why = capability::unwritten(mapping.table.target(), &column.type_name);
        return Err(Box::new(mapping.closed(record, column, Reason::WrongType, &format!("is {why}"))));
    }
    let form = &mapping.converters[index].form;
    let (cell, form) = match cell {
        RowCell::Json(raw) => (Cell::Json(raw), form),
        RowCell::Bytes(bytes) => (Cell::Bytes(bytes), form),
        RowCell::Read(read) => (Cell::Json(&read.0), &read.1),
        RowCell::Null => return Ok(()),
        RowCell::Unfit(fault) => return Err(unfit(fault)),
        RowCell::NonFinite(value) => {
            // A sum would never be a number again.
            let encoded =
                mapping.table.non_finite(index, *value).filter(|_| !mapping.merge.sums.contains(&index));
            out.extend(encoded.ok_or_else(|| unfit(&no_non_finite()))?);
            return Ok(());
        }
    };
    mapping.table.encode(index, cell, form, out).map_err(|fault| unfit(&fault))
}
