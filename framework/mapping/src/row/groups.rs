//! Stores encoded rows, grouped by the columns that they have values for.
//!
//! A row is stored as a 16-bit cell count, followed by each cell as a 32-bit length (-1 for null) and that
//! many bytes, all big-endian. This is the tuple format of Postgres's binary COPY, so that connector can send
//! the rows unchanged. Other connectors read the cells.

use std::collections::HashMap;

/// Encoded rows that have values for the same columns.
#[derive(Debug)]
pub struct RowGroup {
    /// The indices of the table's columns, in ascending order.
    pub columns: Vec<usize>,
    bytes: Vec<u8>,
    /// The position in `bytes` at which each row begins.
    starts: Vec<usize>,
}

impl RowGroup {
    pub(crate) const EMPTY: Self = Self { columns: Vec::new(), bytes: Vec::new(), starts: Vec::new() };

    pub(crate) fn new(columns: Vec<usize>, capacity: usize) -> Self {
        Self { columns, bytes: Vec::with_capacity(capacity), starts: Vec::new() }
    }

    /// Returns the number of rows, including those that later rows supersede.
    #[inline]
    pub fn len(&self) -> usize {
        self.starts.len()
    }

    /// Returns whether there are no rows.
    pub fn is_empty(&self) -> bool {
        self.starts.is_empty()
    }

    /// Returns the concatenated tuples of all rows.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns the tuple of one row.
    #[inline]
    pub fn row(&self, row: usize) -> &[u8] {
        let Some(start) = self.starts.get(row) else { return &[] };
        let end = self.starts.get(row + 1).copied().unwrap_or(self.bytes.len());
        self.bytes.get(*start..end).unwrap_or_default()
    }

    /// Returns the cells of one row, in the order of [`RowGroup::columns`]. `None` stands for NULL.
    #[inline]
    pub fn cells(&self, row: usize) -> EncodedCellIter<'_> {
        EncodedCellIter { rest: self.row(row).get(2..).unwrap_or_default() }
    }

    /// Begins a row. The caller then appends one cell per column, or calls [`RowGroup::drop_row`].
    #[inline]
    pub(crate) fn begin_row(&mut self) {
        self.starts.push(self.bytes.len());
        self.bytes.extend_from_slice(&(self.columns.len() as i16).to_be_bytes());
    }

    /// Removes the row that was begun last.
    pub(crate) fn drop_row(&mut self) {
        if let Some(start) = self.starts.pop() {
            self.bytes.truncate(start);
        }
    }

    /// Appends a null.
    #[inline]
    pub(crate) fn null(&mut self) {
        self.bytes.extend_from_slice(&(-1_i32).to_be_bytes());
    }

    /// Appends a value, prefixed with its length.
    #[inline(always)]
    pub(crate) fn value<E>(&mut self, write: impl FnOnce(&mut Vec<u8>) -> Result<(), E>) -> Result<(), E> {
        let start = self.bytes.len();
        self.bytes.extend_from_slice(&[0; 4]);
        write(&mut self.bytes)?;
        let length = (self.bytes.len() - start - 4) as i32;
        if let Some(slot) = self.bytes.get_mut(start..start + 4) {
            slot.copy_from_slice(&length.to_be_bytes());
        }
        Ok(())
    }

    /// Appends a cell that is already encoded.
    pub(crate) fn cell(&mut self, cell: Option<&[u8]>) {
        match cell {
            Some(bytes) => {
                self.bytes.extend_from_slice(&(bytes.len() as i32).to_be_bytes());
                self.bytes.extend_from_slice(bytes);
            }
            None => self.null(),
        }
    }
}

/// An iterator over the encoded cells of a row.
#[derive(Clone, Debug)]
pub struct EncodedCellIter<'g> {
    rest: &'g [u8],
}

impl<'g> Iterator for EncodedCellIter<'g> {
    type Item = Option<&'g [u8]>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        let (length, rest) = self.rest.split_first_chunk::<4>()?;
        match usize::try_from(i32::from_be_bytes(*length)) {
            Ok(length) => {
                let (cell, rest) = rest.split_at_checked(length)?;
                self.rest = rest;
                Some(Some(cell))
            }
            Err(_) => {
                self.rest = rest;
                Some(None)
            }
        }
    }
}

/// The position of a row within [`RowGroups`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RowPosition {
    /// The index of the group.
    pub group: usize,
    /// The index of the row within its group.
    pub row: usize,
}

/// All row groups of one target in one batch.
#[derive(Debug, Default)]
pub struct RowGroups {
    groups: Vec<RowGroup>,
    index: HashMap<Box<[u64]>, usize>,
    /// A bit set of the columns that the current row has values for.
    present: Vec<u64>,
    /// The group of the previous row, which is usually that of the next row too.
    last: usize,
    /// The number of bytes to reserve in the first group, which is usually the only one.
    capacity: usize,
}

impl RowGroups {
    /// Returns an empty collection whose first group will reserve this many bytes.
    pub(crate) fn with_capacity(capacity: usize) -> Self {
        Self { capacity, ..Self::default() }
    }

    /// Returns the groups, in the order in which their first rows arrived.
    pub fn groups(&self) -> &[RowGroup] {
        &self.groups
    }

    #[inline]
    pub(crate) fn group_mut(&mut self, index: usize) -> &mut RowGroup {
        &mut self.groups[index]
    }

    /// Returns the index of the group for a row with the `carried` columns, and creates the group if needed.
    /// `columns` is the number of columns in the table.
    pub(crate) fn index_for(
        &mut self,
        columns: usize,
        carried: impl Iterator<Item = usize> + Clone,
    ) -> usize {
        if self.groups.get(self.last).is_some_and(|last| carried.clone().eq(last.columns.iter().copied())) {
            return self.last;
        }
        self.present.clear();
        self.present.resize(columns.div_ceil(64), 0);
        for column in carried {
            if let Some(word) = self.present.get_mut(column / 64) {
                *word |= 1 << (column % 64);
            }
        }
        self.last = self.find();
        self.last
    }

    fn find(&mut self) -> usize {
        if let Some(index) = self.index.get(self.present.as_slice()) {
            return *index;
        }
        let columns = (0..self.present.len() * 64).filter(|column| self.is_present(*column)).collect();
        let capacity = std::mem::take(&mut self.capacity);
        self.groups.push(RowGroup::new(columns, capacity));
        self.index.insert(self.present.as_slice().into(), self.groups.len() - 1);
        self.groups.len() - 1
    }

    fn is_present(&self, column: usize) -> bool {
        self.present.get(column / 64).is_some_and(|word| word >> (column % 64) & 1 == 1)
    }

    /// Returns whether two rows differ in any of these columns.
    pub(crate) fn differ(&self, one: RowPosition, other: RowPosition, columns: &[usize]) -> bool {
        columns.iter().any(|column| self.cell(one, *column) != self.cell(other, *column))
    }

    /// Returns whether a row has a cell for a column, which may be NULL.
    pub(crate) fn has(&self, at: RowPosition, column: usize) -> bool {
        self.groups[at.group].columns.binary_search(&column).is_ok()
    }

    /// Returns the cell that a row has in a column.
    #[inline]
    pub(crate) fn cell(&self, at: RowPosition, column: usize) -> Option<&[u8]> {
        let group = self.groups.get(at.group)?;
        group.cells(at.row).nth(group.columns.binary_search(&column).ok()?).flatten()
    }

    /// Appends a copy of a row in which the cells that `other` returns are replaced.
    pub(crate) fn copy_row_with<'c>(
        &mut self,
        at: RowPosition,
        other: impl Fn(usize) -> Option<&'c [u8]>,
    ) -> RowPosition {
        let group = &mut self.groups[at.group];
        let old = group.cells(at.row).rest.to_vec();
        group.begin_row();
        for (nth, cell) in (EncodedCellIter { rest: &old }).enumerate() {
            group.cell(other(group.columns[nth]).or(cell));
        }
        RowPosition { row: group.len() - 1, ..at }
    }

    /// Appends a row that has the columns of all `rows`. Each cell comes from the last row that has it,
    /// except that the `keep` columns come from the first row.
    pub(crate) fn merge(&mut self, columns: usize, rows: &[RowPosition], keep: &[usize]) -> RowPosition {
        let mut cells = std::collections::BTreeMap::new();
        for (nth, at) in rows.iter().enumerate() {
            let group = &self.groups[at.group];
            let carried = group.columns.iter().copied().zip(group.cells(at.row));
            cells.extend(carried.filter(|(column, _)| nth == 0 || !keep.contains(column)));
        }
        let cells: Vec<_> =
            cells.into_iter().map(|(column, cell)| (column, cell.map(<[u8]>::to_vec))).collect();
        let at = self.index_for(columns, cells.iter().map(|(column, _)| *column));
        let group = &mut self.groups[at];
        group.begin_row();
        cells.iter().for_each(|(_, cell)| group.cell(cell.as_deref()));
        RowPosition { group: at, row: group.len() - 1 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn put(groups: &mut RowGroups, cells: &[(usize, Option<&[u8]>)]) -> RowPosition {
        let group = groups.index_for(70, cells.iter().map(|(column, _)| *column));
        let into = groups.group_mut(group);
        into.begin_row();
        cells.iter().for_each(|(_, cell)| into.cell(*cell));
        RowPosition { group, row: into.len() - 1 }
    }

    #[test]
    fn rows_are_grouped_by_what_they_carry_and_read_back() {
        let mut groups = RowGroups::default();
        let first = put(&mut groups, &[(0, Some(b"a")), (69, None)]);
        let second = put(&mut groups, &[(0, Some(b"b"))]);
        let third = put(&mut groups, &[(0, Some(b"")), (69, Some(b"z"))]);
        assert_eq!((first.group, second.group, third.group, third.row), (0, 1, 0, 1));
        let cells = |at: RowPosition| groups.groups()[at.group].cells(at.row).collect::<Vec<_>>();
        assert_eq!(cells(first), [Some(b"a".as_slice()), None]);
        assert_eq!(cells(second), [Some(b"b".as_slice())]);
        assert_eq!(cells(third), [Some(b"".as_slice()), Some(b"z")]);
        assert_eq!(groups.groups()[0].columns, [0, 69]);
    }

    #[test]
    fn merged_rows_carry_the_columns_of_both_and_the_later_values() {
        let mut groups = RowGroups::default();
        let earlier = put(&mut groups, &[(0, Some(b"k")), (1, Some(b"1")), (2, Some(b"2"))]);
        let later = put(&mut groups, &[(0, Some(b"k")), (2, None), (3, Some(b"3"))]);
        let merged = groups.merge(70, &[earlier, later], &[]);
        let group = &groups.groups()[merged.group];
        assert_eq!(group.columns, [0, 1, 2, 3]);
        assert_eq!(
            group.cells(merged.row).collect::<Vec<_>>(),
            [Some(b"k".as_slice()), Some(b"1"), None, Some(b"3")]
        );
    }

    #[test]
    fn a_row_that_was_dropped_leaves_nothing() {
        let mut group = RowGroup::new(vec![0], 0);
        group.begin_row();
        group.cell(Some(b"x"));
        group.drop_row();
        assert!(group.is_empty() && group.bytes().is_empty());
    }
}
