//! Adds the tables that records name to the mappings of a sink.
//!
//! Invariant: the tables of a pattern are sorted by name. Writers that have met them in different orders then
//! still lock them in the same one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use oncesink_engine::Record;
use oncesink_engine::internal::members::NamedTable;

use super::encode::SinkMappings;
use crate::config::TableMappingSection;
use crate::config::table_pattern::TableChoice;
use crate::config::template::TableName;
use crate::decode::arena::RecordArena;
use crate::map::mapping::Mapping;
use crate::route::router::RecordRouter;
use crate::route::topic::{TableRoute, TopicRoutes};

impl SinkMappings {
    pub(crate) fn has_table_pattern(&self, topic: &str) -> bool {
        self.by_topic.get(topic).is_some_and(|routes| !routes.patterns.is_empty())
    }

    /// Returns the stand-ins of a topic's patterns.
    pub(crate) fn stand_ins(&self, topic: &str) -> impl Iterator<Item = &Mapping> {
        let routes = self.by_topic.get(topic).into_iter();
        routes.flat_map(|routes| {
            routes.patterns.iter().filter_map(|one| routes.sections[one.stand_in].mapping())
        })
    }

    /// Returns the mappings for the tables of a topic's patterns that have been looked up.
    pub(crate) fn named_mappings(&self, topic: &str) -> impl Iterator<Item = &Mapping> {
        self.by_topic.get(topic).into_iter().flat_map(|routes| {
            let sections = routes.patterns.iter().flat_map(|pattern| &routes.sections[pattern.tables()]);
            sections.filter_map(TableRoute::mapping)
        })
    }

    /// Returns those of them whose tables are missing or cannot be written.
    pub(crate) fn unusable_mappings(&self, topic: &str) -> impl Iterator<Item = &Mapping> {
        self.named_mappings(topic).filter(|mapping| !mapping.is_open())
    }

    /// Returns the tables that some records name, and that are not open.
    pub(crate) fn named_tables(&self, records: &[Record<'_>]) -> Vec<NamedTable> {
        let mut all = BTreeSet::new();
        for records in records.chunk_by(|one, other| one.topic() == other.topic()) {
            let topic = records[0].topic();
            let Some(routes) = self.by_topic.get(topic) else { continue };

            let named = routes.records_by_table(records).into_keys();
            all.extend(named.map(|(pattern, TableName { schema, table })| NamedTable {
                topic: topic.to_owned(),
                pattern,
                schema,
                table,
            }));
        }
        Vec::from_iter(all)
    }

    /// Returns the options for a table of a pattern.
    pub(crate) fn section_for(&self, named: &NamedTable) -> Option<TableMappingSection> {
        let routes = self.by_topic.get(&named.topic)?;
        let stand_in = routes.sections[*routes.configured.get(named.pattern)?].mapping()?;

        let name = TableName { schema: named.schema.clone(), table: named.table.clone() };
        let table_choice = TableChoice::Member(Arc::clone(stand_in.section.table_pattern()?), name);
        Some(TableMappingSection { table_choice, ..stand_in.section.clone() })
    }

    /// Returns these mappings with the tables that some records of a topic name. `compile` gets their
    /// options.
    pub(crate) fn with_tables_of(
        self,
        topic: &str,
        records: &[Record<'_>],
        compile: impl Fn(TableMappingSection) -> Result<TableRoute, String>,
    ) -> Result<Self, String> {
        let Some(routes) = self.by_topic.get(topic).filter(|routes| !routes.patterns.is_empty()) else {
            return Ok(self);
        };

        let mut added = Vec::new();
        for (pattern, TableName { schema, table }) in routes.records_by_table(records).into_keys() {
            let named = NamedTable { topic: topic.to_owned(), pattern, schema, table };
            let Some(section) = self.section_for(&named) else { continue };

            let route = compile(section).map_err(|why| format!("table mapping {}: {why}", pattern + 1))?;
            added.push((named.topic, route));
        }
        Ok(self.with_named_tables(added))
    }

    /// Returns these mappings with further tables for their patterns, each given with its topic. Of the
    /// earlier tables, only the open ones remain.
    pub(crate) fn with_named_tables(&self, added: Vec<(String, TableRoute)>) -> Self {
        let mut by_topic = BTreeMap::<String, Vec<TableRoute>>::new();
        added.into_iter().for_each(|(topic, route)| by_topic.entry(topic).or_default().push(route));

        let mut mappings = Self::default();
        mappings.leaves_missing_rows_to_database = self.leaves_missing_rows_to_database;
        for (topic, routes) in &self.by_topic {
            mappings.add_sections(topic, routes.sections_with(by_topic.remove(topic).unwrap_or_default()));
        }
        mappings
    }
}

impl TopicRoutes {
    /// Returns the records that name each table which is not open. The table comes after the index of its
    /// pattern.
    pub(crate) fn records_by_table<'r>(
        &self,
        records: &[Record<'r>],
    ) -> BTreeMap<(usize, TableName), Vec<Record<'r>>> {
        let mut by_table = BTreeMap::<_, Vec<Record<'r>>>::new();
        let mut records = records.iter().filter(|_| !self.patterns.is_empty()).peekable();

        while records.peek().is_some() {
            let arena = RecordArena::default();
            let mut router = RecordRouter::new(self, &arena);
            while let Some(record) = records.next_if(|_| !arena.is_full()) {
                // A bad record is reported when it is written.
                let mut named = BTreeSet::new();
                let _ = router.route_values(record, &mut |value| {
                    named.extend(value.unopened_tables());
                    Ok(())
                });
                named.into_iter().for_each(|table| by_table.entry(table).or_default().push(*record));
            }
        }
        by_table
    }

    fn sections_with(&self, added: Vec<TableRoute>) -> Vec<TableRoute> {
        let earlier = self.patterns.iter().flat_map(|pattern| &self.sections[pattern.tables()]);
        let open = earlier.filter(|route| route.mapping().is_some_and(|mapping| mapping.is_open()));

        // A configured mapping follows the tables that have its index, and an added table replaces an open
        // one.
        let mut sorted = BTreeMap::new();
        for route in open.cloned().chain(added) {
            let TableRoute::Write(mapping) = &route else { continue };
            if let TableChoice::Member(pattern, name) = &mapping.section.table_choice {
                sorted.insert((pattern.index, false, name.clone()), route);
            }
        }
        for (index, section) in self.configured.iter().enumerate() {
            sorted.insert((index, true, TableName::default()), self.sections[*section].clone());
        }
        sorted.into_values().collect()
    }
}
