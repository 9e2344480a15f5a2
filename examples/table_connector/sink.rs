//! The sink, which compiles the table mappings and writes their changes record by record.

use std::collections::HashMap;
use std::sync::Arc;

use oncesink::plan::{ConfiguredTableMappings, Preview, Table, TableSinkConfig, TopicMappings, missing_rows};
use oncesink::sqlite::{Sqlite, Tx};
use oncesink::sqlx::{self, AssertSqlSafe};
use oncesink::{Batch, Record, Sink, SinkError, Touches, Written, async_trait};

use super::statements;
use super::table::CatalogTable;

pub(crate) struct MappedTables {
    mappings: TopicMappings<CatalogTable>,
    /// The tables of each topic, in the order of their names.
    tables_of_topics: HashMap<String, Vec<Arc<CatalogTable>>>,
}

impl MappedTables {
    fn tables_of(&self, topic: &str) -> &[Arc<CatalogTable>] {
        self.tables_of_topics.get(topic).map_or(&[], Vec::as_slice)
    }
}

#[async_trait]
impl Sink<Sqlite> for MappedTables {
    const KIND: &'static str = "tables";
    type Config = ConfiguredTableMappings;

    async fn open(config: Self::Config, topics: &[String], tx: &mut Tx) -> Result<Self, SinkError> {
        let mut tables = HashMap::new();
        for name in config.table_names(topics)? {
            let table = CatalogTable::read(tx.sql(), &name).await?;
            tables.insert(name, Arc::new(table));
        }
        let mappings = TopicMappings::compile(&config, topics, &tables)?;

        let mut tables_of_topics = HashMap::new();
        for topic in topics {
            let names = config.table_names(std::slice::from_ref(topic))?;
            let mut own = Vec::from_iter(names.iter().map(|name| Arc::clone(&tables[name])));
            own.sort_by_key(|table| table.display());
            tables_of_topics.insert(topic.clone(), own);
        }
        Ok(Self { mappings, tables_of_topics })
    }

    fn target(&self, topic: &str) -> String {
        Vec::from_iter(self.tables_of(topic).iter().map(|table| table.display())).join(", ")
    }

    async fn holds_rows(&self, tx: &mut Tx, topic: &str) -> Result<bool, SinkError> {
        for table in self.tables_of(topic) {
            let any_row = format!("SELECT 1 FROM {} LIMIT 1", table.sql());
            if sqlx::query(AssertSqlSafe(any_row)).fetch_optional(tx.sql()).await?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn previews(&self, record: &Record<'_>) -> Result<Vec<(String, Preview)>, SinkError> {
        self.mappings.previews(record)
    }

    fn touches(&self, record: &Record<'_>) -> Touches {
        self.mappings.touches(record)
    }

    async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
        let encoded = self.mappings.encode_by_record(batch)?;
        for (target, changes) in &encoded.targets {
            let target = &self.mappings.targets()[*target];
            let unmatched = statements::apply(tx.sql(), target, changes).await?;

            if !unmatched.is_empty() {
                let mut bad = missing_rows(batch, &target.table.display(), unmatched.iter());
                self.mappings.explain_missing_rows(batch, &mut bad);
                return Err(SinkError::Bad(bad));
            }
        }
        Ok(encoded.written)
    }
}
