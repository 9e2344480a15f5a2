//! Opens the tables of a sink's [patterns](crate::route::patterns), and applies the guards of a start to
//! them.
//!
//! Invariant: only the requested tables are read, and a problem of one table affects no other.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use oncesink_engine::internal::Explanation;
use oncesink_engine::internal::manual::FILLED_TABLES;
use oncesink_engine::internal::members::{AcceptedRows, NamedTable, TableRequest};
use oncesink_engine::internal::tables::{CopiedTable, TopicHazards};
use oncesink_engine::{Class, Diagnostic, Failure, SinkError};

use super::templates::OpenedTemplates;
use super::{Database, FoundTable, TableSink};
use crate::config::TableMappingSection;
use crate::config::table_pattern::TableChoice;
use crate::config::template::TableName;
use crate::map::mapping::Mapping;
use crate::map::table_state::TableObstacle;
use crate::route::patterns::{describe_dropped_table, forbidden_table};
use crate::route::topic::TableRoute;
use crate::typed_mappings::TopicMappings;
use crate::verify::destination::target_table;

impl<D: Database, C> TableSink<D, C> {
    /// See [`Sink::open_named`](oncesink_engine::Sink::open_named).
    ///
    /// # Errors
    /// Returns the classified database error.
    #[doc(hidden)]
    pub async fn open_named(&self, request: &TableRequest, tx: &mut D::Tx) -> Result<Self, SinkError> {
        let wanted = self.wanted_tables(request);
        let names = Vec::from_iter(wanted.keys().map(name_of));
        let found = if names.is_empty() { Vec::new() } else { D::find_tables(tx, &names).await? };
        let missing = found.iter().filter(|found| !found.exists && found.forbidden.is_none());
        let hidden = D::hidden_tables(tx, &Vec::from_iter(missing.map(|found| found.name.clone()))).await?;

        // The new sink collects the definitions, so that two patterns share that of one table.
        let mut sink = Self { statements: self.statements, ..Self::of(Default::default()) };
        let (mut added, mut hazards, mut templates) = (Vec::new(), BTreeMap::new(), OpenedTemplates::new());
        D::set_savepoint(tx).await?;

        for ((named, is_named), found) in wanted.into_iter().zip(found) {
            let (topic, Some(section)) = (&named.topic, self.mappings.section_for(&named)) else { continue };
            let table = found.name.display();
            if !is_named && !request.membership.has(topic, &table) {
                continue;
            }

            let obstacle = match self.forbidden(&section, &found) {
                Some(what) => Some(TableObstacle::Forbidden(what)),
                None if found.exists => {
                    let hazards =
                        hazards.entry(topic.clone()).or_insert_with(|| self.known_hazards(topic, request));
                    match sink.open_table(tx, request, topic, section.clone(), hazards).await {
                        Ok(mapping) => {
                            sink.opened.push((topic.clone(), target_table(&mapping)));
                            added.push((topic.clone(), mapping.into()));
                            continue;
                        }
                        Err(SinkError::Failed(failure)) if concerns_one_table(&failure) => {
                            D::roll_back_to_savepoint(tx).await?;
                            let decision = failure.decision();
                            Some(TableObstacle::Unsuitable(Explanation { text: failure.message, decision }))
                        }
                        Err(error) => return Err(error),
                    }
                }
                None if request.membership.in_use.contains_key(&table) => Some(TableObstacle::Dropped),
                None if hidden.contains(&found.name) && section.can_remove_rows() => {
                    Some(TableObstacle::Hidden)
                }
                None if !section.creates => Some(TableObstacle::Missing(None)),
                None => request.uncreated.get(&table).map(|why| TableObstacle::Missing(Some(why.clone()))),
            };

            let route = match obstacle {
                Some(_) => D::TABLE_FACTORY.map_unopened_table(section, found.name, obstacle),
                None => sink.open_missing_table(tx, topic, section, found.name, &mut templates).await?,
            };
            added.push((topic.clone(), route.map_err(Failure::configuration)?));
        }

        Ok(Self {
            mappings: TopicMappings::new(self.mappings.with_named_tables(added)),
            tables: self.tables.clone(),
            calls_procedure: self.calls_procedure,
            ..sink
        })
    }

    /// Returns the tables to look up, each with whether it is wanted even if it turns out to be no member.
    fn wanted_tables(&self, request: &TableRequest) -> BTreeMap<NamedTable, bool> {
        let mut wanted = BTreeMap::new();
        for (table, topics) in request.membership.in_use.iter().filter(|_| request.opens_members) {
            for topic in topics {
                wanted.extend(self.names_for(topic, table).map(|named| (named, false)));
            }
        }

        for named in &request.named {
            wanted.insert(named.clone(), true);

            // Another pattern may have the table open. Their mappings must have the same definition.
            let patterns = self.mappings.topic(&named.topic).into_iter().flat_map(|routes| &routes.patterns);
            for routes in patterns.filter(|routes| routes.section_of(&name_of(named)).is_some()) {
                wanted.insert(NamedTable { pattern: routes.pattern.index, ..named.clone() }, true);
            }
        }
        wanted
    }

    /// Returns the names by which the patterns of a topic reach a table. `table` has the form that messages
    /// use.
    pub(super) fn names_for(&self, topic: &str, table: &str) -> impl Iterator<Item = NamedTable> {
        self.mappings.stand_ins(topic).filter_map(move |stand_in| {
            let TableName { schema, table } = stand_in.member_name(table)?;
            Some(NamedTable { topic: topic.to_owned(), pattern: stand_in.section.index, schema, table })
        })
    }

    /// Returns what a table is if no record may name it. An unqualified name has only now got its schema.
    fn forbidden(&self, section: &TableMappingSection, found: &FoundTable) -> Option<&'static str> {
        let is_of_other_mapping = section.table_pattern().is_some_and(|pattern| {
            pattern.text().schema.is_some() && pattern.is_name_of_other_mapping(&found.name)
        });
        let is_fixed = self.tables.has(&found.name.display());

        let taken = (is_of_other_mapping || is_fixed).then_some("belongs to another table mapping");
        found.forbidden.or(forbidden_table(&found.name, D::DIALECT)).or(taken)
    }

    /// Returns the hazards of a topic's open tables. All members of a pattern for copies count as copies,
    /// even if they are not open.
    fn known_hazards(&self, topic: &str, request: &TableRequest) -> TopicHazards {
        let mut hazards = self.mappings.hazards(topic);
        for stand_in in self.mappings.stand_ins(topic).filter(|stand_in| stand_in.section.is_copy()) {
            let members = request.membership.in_use.iter().filter(|(_, topics)| topics.contains(topic));
            let gets_deletes = stand_in.section.deletes();
            hazards.copies.extend(members.map(|(name, _)| CopiedTable { name: name.clone(), gets_deletes }));
        }
        hazards
    }

    /// Reads a table and compiles its mapping. Fails if a start would refuse it. Otherwise adds to `hazards`.
    async fn open_table(
        &mut self,
        tx: &mut D::Tx,
        request: &TableRequest,
        topic: &str,
        section: TableMappingSection,
        hazards: &mut TopicHazards,
    ) -> Result<Mapping, SinkError> {
        let name = format!("table mapping {}", section.index + 1);
        let mapping = self.open_mapping(tx, &name, topic, section, None).await?;
        mapping.require_policies()?;
        Self::read_delete_action(tx, &mapping).await?;
        mapping.check_key(topic, &request.membership.keys, &[], true)?;
        Self::refuse_filled_table(tx, request, topic, &mapping).await?;

        let lengths = (hazards.hazards.len(), hazards.copies.len());
        mapping.add_hazards(hazards);
        let Some(why) = hazards.refusal() else { return Ok(mapping) };

        hazards.hazards.truncate(lengths.0);
        hazards.copies.truncate(lengths.1);
        Err(why.into_failure(Class::Fatal).into())
    }

    /// Fails if a table that is not a member yet may already have the rows of the topic.
    async fn refuse_filled_table(
        tx: &mut D::Tx,
        request: &TableRequest,
        topic: &str,
        mapping: &Mapping,
    ) -> Result<(), SinkError> {
        let table = mapping.table.display();
        if request.membership.has(topic, &table) || request.accepted_rows == AcceptedRows::Any {
            return Ok(());
        }

        // Without a takeover, another group that has written the topic here may continue to do so.
        if request.may_have_rows(topic)
            && (request.membership.taken_over.contains(topic)
                || !Self::was_written_from(tx, topic, mapping).await?)
        {
            return Ok(());
        }

        // A table that the sink fills from other topics is expected to have rows.
        let is_shared = request.membership.in_use.contains_key(&table);
        if (is_shared && !Self::was_written_from(tx, topic, mapping).await?)
            || !Self::may_duplicate_rows(tx, topic, mapping).await?
        {
            return Ok(());
        }
        Err(Failure::fatal(format!(
            "it holds rows that this sink has not written, so its records could be duplicated. For unrelated rows \
             (into_rows), or those of another consumer, see {FILLED_TABLES}"
        ))
        .into())
    }

    /// Returns a warning for each table of a topic's patterns that was dropped or cannot be written.
    #[doc(hidden)]
    pub fn unusable_tables(&self, topic: &str) -> Vec<Diagnostic> {
        let open = BTreeSet::from_iter(self.members(topic));
        let warning = |mapping: &Mapping| {
            let table = mapping.table.display();
            let message = match mapping.obstacle().filter(|_| !open.contains(&table))? {
                TableObstacle::Dropped => describe_dropped_table(&table, topic).into(),
                TableObstacle::Unsuitable(why) => {
                    why.clone().context("its records wait, because it cannot be written")
                }
                TableObstacle::Forbidden(what) => format!("its records are bad, because it {what}").into(),
                TableObstacle::Missing(_) | TableObstacle::Hidden => return None,
            };
            Some(Diagnostic::explained("unusable_table", message).about(table))
        };
        self.mappings.unusable_mappings(topic).filter_map(warning).collect()
    }

    /// Returns the tables that are open for the patterns of a topic.
    #[doc(hidden)]
    pub fn members(&self, topic: &str) -> Vec<String> {
        let open = self.mappings.named_mappings(topic).filter(|mapping| mapping.is_open());
        open.map(|mapping| mapping.table.display()).collect()
    }

    /// Returns whether a table of a topic's patterns exists, but could not be examined.
    pub(super) fn has_unsuitable_table(&self, topic: &str) -> bool {
        let mut obstacles = self.mappings.unusable_mappings(topic).map(Mapping::obstacle);
        obstacles.any(|obstacle| matches!(obstacle, Some(TableObstacle::Unsuitable(_))))
    }

    /// Returns the schema in which a table with an unqualified name would be created.
    pub(super) async fn default_schema(tx: &mut D::Tx) -> Result<Option<String>, SinkError> {
        let unqualified = TableName { schema: None, table: "${}".to_owned() };
        Ok(D::vacancy(tx, &unqualified).await?.and_then(|name| name.schema))
    }

    /// Compiles the stand-in of a pattern.
    pub(super) async fn open_stand_in(
        tx: &mut D::Tx,
        mut section: TableMappingSection,
        text: TableName,
    ) -> Result<Result<TableRoute, String>, SinkError> {
        let default_schema = Self::default_schema(tx).await?;
        if let TableChoice::Pattern(pattern) = &mut section.table_choice {
            Arc::make_mut(pattern).default_schema.clone_from(&default_schema);
        }

        section.requires_primary_key = section.creates && D::requires_primary_key(tx).await?;
        let name = TableName { schema: text.schema.or(default_schema), ..text };
        Ok(D::TABLE_FACTORY.map_absent_table(section, name))
    }
}

pub(super) fn name_of(named: &NamedTable) -> TableName {
    TableName { schema: named.schema.clone(), table: named.table.clone() }
}

pub(super) fn concerns_one_table(failure: &Failure) -> bool {
    !matches!(failure.class, Class::Transient | Class::Timeout | Class::WrongServer)
}
