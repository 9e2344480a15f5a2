//! Finds the rows of a range of records, by the columns that store their partition and offset.

use oncesink_engine::Origin;

use crate::batch::encode::TopicMappings;
use crate::compat::column::{AcceptedValueKind, Table};
use crate::map::source::ColumnSource;
use crate::offsets::undo::TableWithSourceOffsets;
use crate::plan::{Mapping, Mode};

impl<T: Table> TopicMappings<T> {
    /// Returns the columns that name the record of each row. Returns `None` unless both the partition and the
    /// offset are stored as numbers.
    pub fn origin(&self, topic: &str) -> Option<Origin> {
        self.of(topic)?.origin()
    }

    /// See [`FindRowsByOffset::traced_tables`](crate::offsets::undo::FindRowsByOffset::traced_tables).
    pub(crate) fn traced_tables(&self, topic: &str) -> Result<Vec<TableWithSourceOffsets>, String> {
        let mut tables = Vec::new();
        for mapping in self.all_of(topic).unwrap_or_default() {
            let name = mapping.table.display();
            if mapping.is_statement() {
                return Err("it is written with the option sql, whose effects are unknown".to_owned());
            }
            if mapping.absent.is_some() {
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
            let table = TableWithSourceOffsets { name, origin };
            if !tables.contains(&table) {
                tables.push(table);
            }
        }
        Ok(tables)
    }
}

impl<T: Table> Mapping<T> {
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
