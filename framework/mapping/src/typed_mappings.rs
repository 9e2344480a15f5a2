//! The mappings as a connector sees them, with its own type for the tables. These types add nothing else, so
//! hardly any code is compiled again for a connector.

use std::collections::{BTreeMap, HashMap};
use std::ops::Deref;
use std::sync::Arc;

use oncesink_engine::Failure;

use crate::batch::encode::{SinkMappings, WriteTarget};
use crate::config::template::TableName;
use crate::config::{TableMappingSection, TableSinkConfig};
use crate::dialect::mode::Mode;
use crate::map::mapping;
use crate::route::topic::TableRoute;
use crate::table::column::Table;

/// Says how the records of one table mapping become rows of its table.
#[derive(Debug)]
pub struct Mapping<T> {
    /// The target table.
    pub table: Arc<T>,
    /// How rows are written.
    pub mode: Mode,
    /// The indices of the key columns, in the order of the configuration.
    pub key: Vec<usize>,
    compiled: Arc<mapping::Mapping>,
}

impl<T: Table> Mapping<T> {
    /// Compiles the options of a table mapping against a table. [`TopicMappings::compile`] does this for all
    /// mappings of a sink.
    ///
    /// # Errors
    /// Returns a message that says which option does not fit the table, and how to fix it.
    pub fn of(section: TableMappingSection, table: Arc<T>) -> Result<Self, String> {
        let compiled = mapping::Mapping::compile(section, table).map_err(|why| why.text)?;
        Ok(Self::from_compiled(Arc::new(compiled)))
    }

    /// Like [`Self::of`], but every value is encoded from its JSON. Tests compare the two ways.
    #[doc(hidden)]
    pub fn without_typed_values(section: TableMappingSection, table: Arc<T>) -> Result<Self, String> {
        let compiled = mapping::Mapping::compile(section, table).map_err(|why| why.text)?;
        Ok(Self::from_compiled(Arc::new(compiled.without_typed_values())))
    }

    fn from_compiled(compiled: Arc<mapping::Mapping>) -> Self {
        let table = Arc::clone(&compiled.table).downcast_arc();
        Self { table, mode: compiled.mode, key: compiled.key.clone(), compiled }
    }
}

/// The mappings of a sink's topics.
#[derive(Debug)]
pub struct TopicMappings<T> {
    mappings: SinkMappings,
    targets: Vec<WriteTarget<T>>,
    first_of_topic: BTreeMap<String, Mapping<T>>,
}

impl<T: Table> TopicMappings<T> {
    /// Compiles all table mappings of these topics. `tables` has a table for each of
    /// [`TableSinkConfig::table_names`], and must implement [`Table::class`].
    ///
    /// The options that need a bundled connector are refused. They are a field in `table`, `sql`, `create`,
    /// `convert_like`, `replica`, `session_time_zone`, `truncate = "apply"`, a text column in `newer`, and
    /// the values `add` and `merge:...` of `unknown_fields`.
    ///
    /// # Errors
    /// Returns a configuration error that names the mapping, the option and the fix.
    pub fn compile(
        config: &impl TableSinkConfig,
        topics: &[String],
        tables: &HashMap<TableName, Arc<T>>,
    ) -> Result<Self, Failure> {
        let tables = tables.iter().map(|(name, table)| (name.clone(), Arc::clone(table) as Arc<dyn Table>));
        SinkMappings::compile(config, topics, &tables.collect()).map(Self::new)
    }

    /// All tables of the mappings must have the type `T`.
    pub(crate) fn new(mappings: SinkMappings) -> Self {
        let mut typed = Self { mappings, ..Self::default() };
        typed.add_new_targets();

        for topic in Vec::from_iter(typed.mappings.by_topic.keys().cloned()) {
            typed.note_first_mapping(topic);
        }
        typed
    }

    /// Adds a topic with a single table mapping.
    pub fn add(&mut self, topic: &str, mapping: Mapping<T>) {
        self.mappings.add_sections(topic, vec![TableRoute::Write(mapping.compiled)]);
        self.add_new_targets();
        self.note_first_mapping(topic.to_owned());
    }

    /// Returns the mapping of a topic, or the first one if the topic has several.
    pub fn of(&self, topic: &str) -> Option<&Mapping<T>> {
        self.first_of_topic.get(topic)
    }

    /// Returns the target tables of all topics.
    pub fn targets(&self) -> &[WriteTarget<T>] {
        &self.targets
    }

    fn add_new_targets(&mut self) {
        for WriteTarget { table, mode, key } in &self.mappings.targets()[self.targets.len()..] {
            self.targets.push(WriteTarget {
                table: Arc::clone(table).downcast_arc(),
                mode: *mode,
                key: key.clone(),
            });
        }
    }

    fn note_first_mapping(&mut self, topic: String) {
        let first = self.mappings.by_topic[&topic].sections.iter().find_map(|route| match route {
            TableRoute::Write(mapping) => Some(Arc::clone(mapping)),
            TableRoute::Skip(_) => None,
        });
        self.first_of_topic.extend(first.map(|first| (topic, Mapping::from_compiled(first))));
    }
}

impl<T> Default for TopicMappings<T> {
    fn default() -> Self {
        Self { mappings: SinkMappings::default(), targets: Vec::new(), first_of_topic: BTreeMap::new() }
    }
}

impl<T> Deref for TopicMappings<T> {
    type Target = SinkMappings;

    fn deref(&self) -> &SinkMappings {
        &self.mappings
    }
}
