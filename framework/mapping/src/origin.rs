//! Finds the rows of a range of records, by the columns that store their partition and offset.

use oncesink_engine::{Failure, Origin, Record};

use crate::batch::encode::SinkMappings;
use crate::decode::arena::RecordArena;
use crate::dialect::mode::Mode;
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;
use crate::route::step::RowAction;
use crate::row::groups::RowGroups;
use crate::row::records::RecordReader;
use crate::table::column::AcceptedValueKind;

/// A table whose rows store the partition and offset of the record that they came from.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TableWithSourceOffsets {
    /// The name that messages and stored offsets use.
    pub name: String,
    /// The table and its columns, quoted for SQL.
    pub origin: Origin,
    /// The names of all columns, without quotes.
    pub columns: Vec<String>,
}

/// A column whose values come from offsets, and identify a row or decide which record is the newer one.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct OffsetKey {
    /// The table and the column, for messages.
    pub name: String,
    /// The table. This name and the following ones are quoted for SQL.
    pub table: String,
    /// The column, unless its values are computed from the offset or are not numbers.
    pub offset: Option<String>,
    /// The column that stores the partition number.
    pub partition: Option<String>,
    /// The column that stores the topic's name, if it is part of the table's key.
    pub topic: Option<String>,
    /// Whether the column is part of a key that also contains the record's timestamp, and is not a version.
    pub has_timestamp: bool,
}

/// What one record writes to one table.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ProducedTableRows {
    /// The number of rows.
    pub rows: u64,
    /// For each column, the number of rows in which it is computed or gets a value other than NULL.
    pub values: Vec<u64>,
}

impl ProducedTableRows {
    fn add_row(&mut self, mapping: &Mapping, has_value: impl Fn(usize) -> bool) {
        let columns = mapping.real_table().columns();
        self.rows += 1;
        self.values.resize(columns.len(), 0);
        for (index, column) in columns.iter().enumerate() {
            let is_computed = column.takes == AcceptedValueKind::Generated
                || mapping.merge.expressions.iter().any(|expression| expression.column == index);
            self.values[index] += u64::from(is_computed || has_value(index));
        }
    }
}

/// The rows that a record produces in each table, or the reason code if it is a bad record.
pub type ProducedRows = Result<Vec<ProducedTableRows>, &'static str>;

/// A sink that can find the rows of a range of records.
pub trait FindRowsByOffset: Sync {
    /// Returns all tables of a topic, in the order in which they are written.
    ///
    /// # Errors
    /// Returns the reason if deleting rows would not undo what the topic's records did.
    fn tables_with_source_offsets(&self, topic: &str) -> Result<Vec<TableWithSourceOffsets>, String>;

    /// Returns the columns through which a record would affect the row of another record with the same offset.
    fn offset_keys(&self, topic: &str) -> Vec<OffsetKey>;

    /// Returns what each record would write to the [tables](Self::tables_with_source_offsets) of its topic.
    ///
    /// # Errors
    /// Fails if the sink was not opened for the topic.
    fn produced_rows(
        &self,
        topic: &str,
        tables: &[TableWithSourceOffsets],
        records: &[Record<'_>],
    ) -> Result<Vec<ProducedRows>, Failure>;
}

impl SinkMappings {
    /// Returns the columns that name the record of each row. Returns `None` unless both the partition and the
    /// offset are stored as numbers.
    pub fn origin(&self, topic: &str) -> Option<Origin> {
        self.of(topic).filter(|_| !self.has_table_pattern(topic))?.origin()
    }

    /// See [`FindRowsByOffset::tables_with_source_offsets`].
    pub(crate) fn tables_with_source_offsets(
        &self,
        topic: &str,
    ) -> Result<Vec<TableWithSourceOffsets>, String> {
        let mut tables = Vec::new();
        for mapping in self.all_of(topic).unwrap_or_default() {
            let name = mapping.table.display();
            if mapping.is_statement() {
                return Err("it is written with the option sql, whose effects are unknown".to_owned());
            }
            if !mapping.is_open() {
                return Err(format!("{name} does not exist yet"));
            }
            if mapping.mode != Mode::Insert || mapping.replaces() {
                return Err(format!(
                    "{name} is not written in insert mode, so a row can be the result of several records"
                ));
            }

            let origin = mapping.origin().ok_or_else(|| {
                format!(
                    "{name} does not store the partition and the offset of each record. To store them from \
                     now on, add two integer columns and map them, as in columns.kafka_partition = \
                     \"partition\" and columns.kafka_offset = \"offset\""
                )
            })?;
            let columns = mapping.real_table().columns().iter().map(|column| column.name.clone()).collect();
            let table = TableWithSourceOffsets { name, origin, columns };
            if !tables.contains(&table) {
                tables.push(table);
            }
        }
        Ok(tables)
    }

    /// See [`FindRowsByOffset::produced_rows`].
    pub(crate) fn produced_rows(
        &self,
        topic: &str,
        tables: &[TableWithSourceOffsets],
        records: &[Record<'_>],
    ) -> Result<Vec<ProducedRows>, Failure> {
        let routes = self.topic(topic)?;
        let table_of_section = Vec::from_iter(routes.sections.iter().map(|section| {
            let origin = section.mapping()?.origin()?;
            tables.iter().position(|table| table.origin == origin)
        }));

        let (mut produced, mut records) = (Vec::new(), records.iter().peekable());
        while records.peek().is_some() {
            let arena = RecordArena::default();
            let mut reader = RecordReader::new(routes, &arena);
            let mut encoded = Vec::from_iter(routes.sections.iter().map(|_| RowGroups::with_capacity(0)));
            while let Some(record) = records.next_if(|_| !arena.is_full()) {
                let mut counts = vec![ProducedTableRows::default(); tables.len()];
                let outcome = reader.read(record, |step, row| {
                    if let (RowAction::Write, Some(table)) = (step.action, table_of_section[step.section]) {
                        // Only encoding shows whether the values fit their columns.
                        row.encode(step, &mut encoded[step.section])?;
                        let has_value =
                            |column: usize| row.cells[column].as_ref().is_some_and(|cell| !cell.is_null());
                        counts[table].add_row(step.mapping, has_value);
                    }
                    Ok(())
                });
                produced.push(outcome.map(|()| counts).map_err(|bad| bad.code()));
            }
        }
        Ok(produced)
    }
}

impl Mapping {
    /// See [`FindRowsByOffset::offset_keys`].
    pub(crate) fn offset_keys(&self) -> Vec<OffsetKey> {
        if self.is_statement() || !self.is_open() {
            return Vec::new();
        }

        let table = self.real_table();
        let columns = table.columns();
        let primary_key = table.primary_key();
        let is_key =
            |column: &usize| self.key.contains(column) || primary_key.contains(&columns[*column].name);
        let is_decisive = |column: &usize| {
            is_key(column)
                || table.behaviour().related_columns.contains(column)
                || self.merge.version == Some(*column)
        };
        let stores = |column: usize, source: ColumnSource| {
            let is_comparable = source == ColumnSource::Topic || self.converters[column].is_number();
            (self.sources[column] == Some(source) && is_comparable)
                .then(|| table.quoted(&columns[column].name))
        };

        let all = || 0..columns.len();
        let describe = |column: usize| OffsetKey {
            name: format!("{}.{}", table.display(), columns[column].name),
            table: table.sql(),
            offset: stores(column, ColumnSource::Offset),
            partition: all().find_map(|column| stores(column, ColumnSource::Partition)),
            topic: all().filter(is_key).find_map(|column| stores(column, ColumnSource::Topic)),
            has_timestamp: is_key(&column)
                && self.merge.version != Some(column)
                && all().filter(is_key).any(|column| self.sources[column] == Some(ColumnSource::Timestamp)),
        };
        all().filter(|column| is_decisive(column) && self.reads_offset(*column)).map(describe).collect()
    }

    /// Returns whether a column or a parameter of its expression gets the record's offset.
    fn reads_offset(&self, column: usize) -> bool {
        let expressions = self.merge.expressions.iter().filter(|expression| expression.column == column);
        let inputs = expressions.flat_map(|expression| expression.parameters.clone()).chain([column]);
        inputs
            .flat_map(|input| &self.sources[input])
            .any(|source| source.each().contains(&ColumnSource::Offset))
    }

    fn origin(&self) -> Option<Origin> {
        let column = |wanted: ColumnSource, number: bool| {
            let sources = self.sources.iter().zip(self.real_table().columns());
            let found =
                sources.filter(|(source, _)| source.as_ref() == Some(&wanted)).map(|(_, column)| column);
            let mut found = found.filter(|column| !number || column.takes == AcceptedValueKind::Plain);
            found.next().map(|column| self.table.quoted(&column.name))
        };
        Some(Origin {
            table: self.table.sql(),
            topic: column(ColumnSource::Topic, false),
            partition: column(ColumnSource::Partition, true)?,
            offset: column(ColumnSource::Offset, true)?,
        })
    }
}
