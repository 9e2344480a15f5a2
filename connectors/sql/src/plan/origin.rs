//! How the rows of some records are found again: by the columns that take partition and offset, where a table has them.

use oncesink_engine::Origin;

use super::column::{Table, Takes};
use super::encode::Mappings;
use super::source::Source;

impl<T: Table> Mappings<T> {
    /// By which columns the rows of a topic tell their records; none where partition or offset go into no column, or into one of text.
    pub fn origin(&self, topic: &str) -> Option<Origin> {
        let mapping = self.of(topic)?;
        let column = |wanted: Source, number: bool| {
            let sources = mapping.sources.iter().zip(mapping.table.columns());
            let found =
                sources.filter(|(source, _)| source.as_ref() == Some(&wanted)).map(|(_, column)| column);
            let mut found = found.filter(|column| !number || column.takes == Takes::Plain);
            found.next().map(|column| mapping.table.quoted(&column.name))
        };
        Some(Origin {
            table: mapping.table.sql(),
            topic: column(Source::Topic, false),
            partition: column(Source::Partition, true)?,
            offset: column(Source::Offset, true)?,
        })
    }
}
