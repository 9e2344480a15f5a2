//! Parses the table mappings in the configuration file.
//!
//! This module must not use a database. The names in the options are checked against the catalog when the
//! sink is opened.

mod column;
mod condition;
mod events;
pub(crate) mod exclusions;
mod field_path;
mod format;
pub(crate) mod naming;
mod placeholder;
pub(crate) mod quoting;
mod raw_section;
pub(crate) mod router;
mod section;
pub(crate) mod table_pattern;
pub(crate) mod template;
#[cfg(test)]
mod tests;
mod when;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use oncesink_engine::internal::config::ConfigWithTopics;
use oncesink_engine::{Failure, Pattern, Topics};
use serde::Deserialize;
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{self, DeserializeOwned, Deserializer, MapAccess, SeqAccess, Visitor};

pub(crate) use column::ColumnOptions;
pub(crate) use condition::FoundField;
pub(crate) use field_path::FieldPath;
pub use section::TableMappingSection;
pub(crate) use section::{
    KeyFrom, MovedRowsAction, NullRowsAction, TombstoneAction, TruncateAction, UnknownFields, WriteMode,
};
pub(crate) use when::{CsvFields, FieldTest, FilterInput, RecordFilter};

use crate::config::naming::FieldNaming;
use crate::config::table_pattern::{TableChoice, TablePattern};
use crate::config::template::{ANY_TOPIC, NameTemplate, TableName};
use crate::value::session_zone::SessionZone;

/// The error for a connector that cannot place expressions in its statements.
pub(crate) const UNSUPPORTED_EXPRESSION: &str =
    "this connector does not support a SQL expression for a column";

/// The reference for the options in `[sinks.<name>.table]`, which is appended to that of the engine.
pub const REFERENCE: &str = include_str!("../reference.toml");

/// The table mappings with which a table sink is opened. [`ConfiguredTableMappings`] implements this.
pub trait TableSinkConfig: DeserializeOwned + Send + Sync + 'static {
    /// Returns the table mappings of a topic in order, each with a unique name for use in messages.
    fn sections(&self, topic: &str) -> Vec<(String, TableMappingSection)>;

    /// Returns the name of an option that is set, and that applies to the sessions of a bundled store.
    #[doc(hidden)]
    fn session_option(&self) -> Option<&'static str> {
        None
    }

    /// Returns the tables that must exist for these topics, each once.
    ///
    /// # Errors
    /// Returns a configuration error if the option `table` gives no valid name for a topic.
    fn table_names(&self, topics: &[String]) -> Result<Vec<TableName>, Failure> {
        let mut names = Vec::new();
        for topic in topics {
            for (name, section) in self.sections(topic) {
                if !section.has_table() || section.creates || section.table_pattern().is_some() {
                    continue;
                }
                let table =
                    section.table(topic).map_err(|why| Failure::configuration(format!("{name}: {why}")))?;
                if !names.contains(&table) {
                    names.push(table);
                }
            }
        }
        Ok(names)
    }
}

/// All table mappings of a sink. They are read from the configuration file, or deserialized by a program from
/// an object with the members `table` and `tables`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(from = "ConfigWithTopics<RawTableMappings>")]
pub struct ConfiguredTableMappings {
    table: SectionList,
    tables: BTreeMap<String, SectionList>,
    /// The topics of the sink. Table names can use the capture groups of their patterns.
    topics: Topics,
    is_replica: bool,
    has_session_time_zone: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawTableMappings {
    #[serde(default)]
    table: SectionList,
    #[serde(default)]
    tables: BTreeMap<String, SectionList>,
    /// This option is only validated here. The store applies it.
    #[serde(default)]
    replica: bool,
    /// The store applies this option too.
    #[serde(default)]
    session_time_zone: Option<SessionZone>,
}

impl From<ConfigWithTopics<RawTableMappings>> for ConfiguredTableMappings {
    fn from(written: ConfigWithTopics<RawTableMappings>) -> Self {
        let RawTableMappings { table, tables, replica, session_time_zone } = written.value;
        let has_session_time_zone = session_time_zone.is_some();
        Self { table, tables, topics: written.topics, is_replica: replica, has_session_time_zone }
    }
}

impl ConfiguredTableMappings {
    /// Lets a role that can only read the tables open these mappings.
    #[doc(hidden)]
    pub fn set_read_only(&mut self) {
        for SectionList(sections) in self.tables.values_mut().chain([&mut self.table]) {
            sections.iter_mut().for_each(|section| section.is_read_only = true);
        }
    }

    /// Returns whether any table mapping creates its table or adds columns to it.
    pub fn manage_tables(&self) -> bool {
        self.tables
            .values()
            .chain([&self.table])
            .flat_map(|sections| &sections.0)
            .any(TableMappingSection::manages)
    }

    /// Returns the table mappings of all topics that the configuration names, and of any topic that matches one
    /// of its patterns. Each comes after its topic and its name.
    pub(crate) fn all_sections(&self) -> Vec<(&str, String, TableMappingSection)> {
        let named = self.topics.names().iter().map(|name| &**name);
        let mut all = Vec::new();
        for topic in BTreeSet::from_iter(named.chain(self.tables.keys().map(String::as_str))) {
            all.extend(self.sections(topic).into_iter().map(|(name, section)| (topic, name, section)));
        }

        for pattern in self.topics.patterns() {
            let sections = self.sections_with(ANY_TOPIC, Some(pattern));
            all.extend(sections.into_iter().map(|(name, section)| (ANY_TOPIC, name, section)));
        }
        all
    }

    /// Returns the table mappings of a topic that matches this pattern of the sink.
    fn sections_with(&self, topic: &str, pattern: Option<&Pattern>) -> Vec<(String, TableMappingSection)> {
        let complete = |(index, section): (usize, &TableMappingSection)| {
            let template = section.template(topic, pattern).ok().filter(|_| section.has_table());
            let table_pattern =
                template.and_then(|template| TablePattern::new(template, index, || self.templates(topic)));

            let section = TableMappingSection {
                index,
                columns_of_others: self.columns_of_others(section, topic),
                other_topic: self.other_topic(section, topic),
                mapped_names: section.create_like.iter().flat_map(|_| self.templates(topic)).collect(),
                pattern: pattern.cloned(),
                table_choice: table_pattern.map(Arc::new).map_or(TableChoice::Fixed, TableChoice::Pattern),
                ..section.clone()
            };
            (self.heading(topic, index), section)
        };
        self.list_of(topic).iter().enumerate().map(complete).collect()
    }

    /// Returns the name of a table mapping in messages. Topics that share a mapping get the same one.
    pub(crate) fn heading(&self, topic: &str, index: usize) -> String {
        let path = match self.tables.contains_key(topic) {
            true => format!("{}.tables.{topic:?}", Failure::SINK_SECTION),
            false => format!("{}.table", Failure::SINK_SECTION),
        };
        match self.list_of(topic).len() {
            1 => format!("[{path}]"),
            _ => format!("[[{path}]] number {}", index + 1),
        }
    }

    /// Returns the table names of a topic, and of all others that the configuration names.
    fn templates(&self, topic: &str) -> Vec<NameTemplate> {
        let named = self.topics.names().iter().map(|name| &**name);
        let topics = BTreeSet::from_iter(named.chain(self.tables.keys().map(String::as_str)).chain([topic]));

        let mut templates = Vec::new();
        for topic in topics {
            let sections = self.list_of(topic).iter().filter(|section| section.has_table());
            templates
                .extend(sections.flat_map(|section| section.template(topic, self.topics.pattern_of(topic))));
        }
        templates
    }

    fn with_pattern(&self, section: &TableMappingSection, topic: &str) -> TableMappingSection {
        TableMappingSection { pattern: self.topics.pattern_of(topic).cloned(), ..section.clone() }
    }

    /// Returns the columns that the other mappings of the sink name in the table of an optional mapping.
    fn columns_of_others(&self, section: &TableMappingSection, topic: &str) -> Vec<(FieldNaming, String)> {
        if !section.optional {
            return Vec::new();
        }
        let table_of = |section, topic| self.with_pattern(section, topic).table(topic).ok();
        let Some(table) = table_of(section, topic) else { return Vec::new() };

        // The other topics of a pattern are unknown here. The empty name finds their table if its name is fixed.
        let of_patterns = self.topics.patterns().first().map(|_| "");
        let known = self.topics.names().iter().map(|name| &**name).chain([topic]).chain(of_patterns);
        let default_topics = known.filter(|name| !self.tables.contains_key(*name));
        let own_lists = self.tables.iter().map(|(topic, list)| (topic.as_str(), list));
        let lists = own_lists.chain(default_topics.map(|topic| (topic, &self.table)));

        let mut columns = Vec::new();
        for (topic, SectionList(sections)) in lists {
            for other in sections.iter().filter(|other| !std::ptr::eq(*other, section)) {
                if other.sql.is_none() && table_of(other, topic).is_some_and(|name| name.may_be(&table)) {
                    columns.extend(other.named_columns().map(|name| (other.naming, name.to_owned())));
                }
            }
        }
        columns
    }

    /// Returns another topic that the configuration names, and that is written to the table of a copy.
    fn other_topic(&self, section: &TableMappingSection, topic: &str) -> Option<String> {
        // A plain copy infers no delete, and the search would take long among many topics.
        let is_plain = section.when.is_empty()
            && section.newer.is_none()
            && section.key_from.is_none()
            && section.columns.is_empty()
            && self.list_of(topic).len() == 1;
        if !section.is_copy() || is_plain {
            return None;
        }

        let table_of = |section: &TableMappingSection, topic: &str| {
            section.table_with(topic, self.topics.pattern_of(topic)).ok().filter(|_| section.has_table())
        };
        let table = table_of(section, topic)?;
        let writes_table = |other: &&str| {
            let mut tables = self.list_of(other).iter().filter_map(|section| table_of(section, other));
            *other != topic && tables.any(|name| name == table)
        };

        let of_patterns =
            self.tables.keys().map(String::as_str).filter(|name| self.topics.pattern_of(name).is_some());
        let mut known = self.topics.names().iter().map(|name| &**name).chain(of_patterns);
        known.find(writes_table).map(str::to_owned)
    }

    fn list_of(&self, topic: &str) -> &[TableMappingSection] {
        &self.tables.get(topic).unwrap_or(&self.table).0
    }
}

impl TableSinkConfig for ConfiguredTableMappings {
    fn sections(&self, topic: &str) -> Vec<(String, TableMappingSection)> {
        self.sections_with(topic, self.topics.pattern_of(topic))
    }

    fn session_option(&self) -> Option<&'static str> {
        if self.is_replica {
            Some("replica")
        } else {
            self.has_session_time_zone.then_some("session_time_zone")
        }
    }
}

/// The table mappings of a topic, which can be written as a single table or as a list.
#[derive(Clone, Debug)]
struct SectionList(Vec<TableMappingSection>);

impl Default for SectionList {
    fn default() -> Self {
        Self(vec![TableMappingSection::default()])
    }
}

impl<'de> Deserialize<'de> for SectionList {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(SectionListVisitor)
    }
}

struct SectionListVisitor;

impl<'de> Visitor<'de> for SectionListVisitor {
    type Value = SectionList;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a table mapping with options such as table and mode, or a list of table mappings")
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<SectionList, A::Error> {
        Ok(SectionList(vec![TableMappingSection::deserialize(MapAccessDeserializer::new(map))?]))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<SectionList, A::Error> {
        let sections = Vec::<TableMappingSection>::deserialize(SeqAccessDeserializer::new(list))?;
        check_compatible(&sections).map_err(de::Error::custom)?;
        Ok(SectionList(sections))
    }
}

/// Checks that the table mappings of one topic do not conflict with each other.
pub(crate) fn check_compatible(sections: &[TableMappingSection]) -> Result<(), &'static str> {
    let Some((_, before_last)) = sections.split_last() else {
        return Err("the list of table mappings is empty; to skip a topic, use mode = \"skip\"");
    };
    if before_last.iter().any(|section| section.write_mode == WriteMode::Skip && section.when.is_empty()) {
        return Err(
            "mode = \"skip\" without when matches every record, so later table mappings would get none; put \
             it last",
        );
    }

    let mut texts =
        sections.iter().filter(|section| section.write_mode != WriteMode::Skip).map(|section| &section.text);
    if texts.next().is_some_and(|first| texts.any(|other| other != first)) {
        return Err(
            "a value is decoded once for all table mappings; with format = \"text\" or \"csv\", every \
             mapping that writes must have the same format, fields, delimiter, header, null and \
             null_in_text",
        );
    }

    let mut unwrappings = sections
        .iter()
        .filter(|section| section.write_mode != WriteMode::Skip)
        .map(|section| (section.unwraps_value, section.unwraps_key));
    if unwrappings.next().is_some_and(|first| unwrappings.any(|other| other != first)) {
        return Err(
            "a record is decoded once for all table mappings, so every mapping that writes must have the same \
             unwrap_value and unwrap_key",
        );
    }

    let replaces_beside = |one: &TableMappingSection| {
        sections.iter().any(|other| other.write_mode == WriteMode::Replace && !other.when.excludes(&one.when))
    };
    if sections.iter().any(|section| section.newer.is_some() && replaces_beside(section)) {
        return Err(
            "newer cannot be combined with mode = \"replace\": an older record would leave one table \
             unchanged but replace the rows of the other. Write both tables in a procedure (sql). If records \
             arrive in order, remove newer, without which an older record overwrites a newer one",
        );
    }

    Ok(())
}
