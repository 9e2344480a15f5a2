//! Stores encoded rows, grouped by the columns that they have values for.
//!
//! A row is stored as a 16-bit cell count, followed by each cell as a 32-bit length (-1 for null) and that
//! many bytes, all big-endian. This is the tuple format of Postgres's binary COPY, so that connector can send
//! the rows unchanged. Other connectors read the cells.

use std::hash::BuildHasher;

use foldhash::fast::RandomState;
use hashbrown::HashTable;

/// The bytes that stand for a null, which are a length of -1.
const NULL: [u8; 4] = (-1_i32).to_be_bytes();
/// The largest number of bytes that a group reserves for its first row.
const ROW_CAPACITY_MAX: usize = 4096;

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

    /// Appends the tuple of one row to `out`, with a null for each of these ascending columns that the group
    /// lacks. They must include the columns of the group.
    #[doc(hidden)]
    pub fn append_padded_row(&self, row: usize, columns: &[usize], out: &mut Vec<u8>) {
        out.extend_from_slice(&(columns.len() as i16).to_be_bytes());

        // Consecutive cells are copied together.
        let (mut own_columns, mut cells) = (self.columns.as_slice(), self.cells(row));
        let mut uncopied = cells.rest;
        for column in columns {
            match own_columns {
                [own, later @ ..] if own == column => {
                    own_columns = later;
                    cells.next();
                }
                _ => {
                    out.extend_from_slice(&uncopied[..uncopied.len() - cells.rest.len()]);
                    out.extend_from_slice(&NULL);
                    uncopied = cells.rest;
                }
            }
        }
        out.extend_from_slice(uncopied);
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
        self.bytes.extend_from_slice(&NULL);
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
    /// The bit sets of the columns of all groups, one after the other.
    column_sets: Vec<u64>,
    /// The hash of each of those sets, and the index of its group.
    index: HashTable<(u64, usize)>,
    hasher: RandomState,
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
    /// `columns` is the number of columns in the table, and must be the same in each call.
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

    /// If records omit their nulls, most rows begin a group. Its buffers must therefore not grow in steps.
    fn find(&mut self) -> usize {
        let (hash, words) = (self.hasher.hash_one(&self.present), self.present.len());
        let is_same = |(other, group): &(u64, usize)| {
            *other == hash && self.column_sets.get(group * words..(group + 1) * words) == Some(&self.present)
        };
        if let Some((_, group)) = self.index.find(hash, is_same) {
            return *group;
        }

        let mut columns =
            Vec::with_capacity(self.present.iter().map(|word| word.count_ones() as usize).sum());
        for (nth, mut word) in self.present.iter().copied().enumerate() {
            while word != 0 {
                columns.push(nth * 64 + word.trailing_zeros() as usize);
                word &= word - 1;
            }
        }

        let capacity = self.groups.get(self.last).map_or(self.capacity, |last| {
            let previous_row = last.row(last.len().saturating_sub(1)).len();
            ROW_CAPACITY_MAX.min(previous_row + previous_row / 2)
        });
        self.index.insert_unique(hash, (hash, self.groups.len()), |(hash, _)| *hash);
        self.column_sets.extend_from_slice(&self.present);
        self.groups.push(RowGroup::new(columns, capacity));
        self.groups.len() - 1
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
        let mut cells = vec![None; columns];
        let mut size = 0;
        for (nth, at) in rows.iter().enumerate() {
            let group = &self.groups[at.group];
            let carried = group.columns.iter().copied().zip(group.cells(at.row));
            for (column, cell) in carried.filter(|(column, _)| nth == 0 || !keep.contains(column)) {
                cells[column] = Some(cell);
            }
            size += group.row(at.row).len();
        }

        // The cells are copied first, because their new group may be one of those that they come from.
        let mut merged = RowGroup::new(Vec::with_capacity(columns), size);
        for (column, cell) in cells.into_iter().enumerate().filter_map(|(column, cell)| Some((column, cell?)))
        {
            merged.columns.push(column);
            merged.cell(cell);
        }

        let at = self.index_for(columns, merged.columns.iter().copied());
        let group = &mut self.groups[at];
        group.begin_row();
        group.bytes.extend_from_slice(&merged.bytes);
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
    fn a_padded_row_has_a_null_for_each_omitted_column() {
        let all: [(usize, Option<&[u8]>); 5] =
            [(0, Some(b"a")), (2, None), (3, Some(b"")), (64, Some(b"bc")), (69, Some(b"d"))];
        let mut groups = RowGroups::default();

        for omitted in 0..1 << all.len() {
            let is_kept = |nth: usize| omitted >> nth & 1 == 0;
            let sparse = Vec::from_iter((0..all.len()).filter(|nth| is_kept(*nth)).map(|nth| all[nth]));
            let full =
                Vec::from_iter((0..all.len()).map(|nth| (all[nth].0, all[nth].1.filter(|_| is_kept(nth)))));
            let (sparse, full) = (put(&mut groups, &sparse), put(&mut groups, &full));

            let (mut padded, expected) = (Vec::new(), &groups.groups()[full.group]);
            groups.groups()[sparse.group].append_padded_row(sparse.row, &expected.columns, &mut padded);
            assert_eq!(padded, expected.row(full.row), "{omitted:b}");
        }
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
