//! Opens a table sink: reads its tables, prepares its statements and compiles its mappings.

use std::collections::BTreeSet;
use std::sync::Arc;

use oncesink_engine::internal::note_progress;
use oncesink_engine::{Failure, SinkError, Statements};

use super::members::concerns_one_table;
use super::read_tables::TableCache;
use super::templates::OpenedTemplates;
use super::{Database, TableSink};
use crate::batch::encode::SinkMappings;
use crate::config::{TableMappingSection, TableSinkConfig, WriteMode};
use crate::map::expression::ParsedExpression;
use crate::map::mapping::Mapping;
use crate::route::topic::TableRoute;
use crate::statement::Statement;
use crate::table::column::Table;
use crate::typed_mappings::TopicMappings;

impl<D: Database, C: TableSinkConfig> TableSink<D, C> {
    /// Reads the table of every topic, and checks that rows can be written to it exactly once.
    ///
    /// # Errors
    /// A problem that an operator must fix is `Fatal`, and its message names the table or option and the fix.
    /// Database errors are classified as usual.
    pub async fn open(config: &C, topics: &[String], tx: &mut D::Tx) -> Result<Self, SinkError> {
        Self::open_after(None, BTreeSet::new(), config, topics, tx).await
    }

    /// Opens a sink that keeps what an earlier one has read for the same topics, except for the `outdated`
    /// tables.
    pub(super) async fn open_after(
        earlier: Option<&Self>,
        mut outdated: BTreeSet<String>,
        config: &C,
        topics: &[String],
        tx: &mut D::Tx,
    ) -> Result<Self, SinkError> {
        let mut sink = Self::of(TopicMappings::default());
        if let Some(earlier) = earlier {
            (sink.statements, sink.calls_procedure) = (earlier.statements, earlier.calls_procedure);
        }

        // Start with the new topics, whose tables must be read anyway, so that the sink never holds both an
        // old and a new definition of one table.
        let earlier_routes = |topic: &str| earlier?.mappings.by_topic.get(topic);
        let mut found = Vec::from_iter(topics.iter().map(|topic| (topic, Vec::new())));
        for (topic, sections) in found.iter_mut().filter(|(topic, _)| earlier_routes(topic).is_none()) {
            *sections = sink.open_topic(tx, config, topic, None).await?;
        }
        outdated.extend(sink.tables.fresh_names());

        let kept_tables = earlier.map_or_else(TableCache::new, |earlier| earlier.tables.without(&outdated));
        let mut kept_members = Vec::new();
        for (topic, sections) in &mut found {
            let Some(routes) = earlier_routes(topic) else { continue };
            *sections = match routes.is_current(&outdated) {
                true => routes.among(&routes.configured).map(|(_, route)| route.clone()).collect(),
                false => sink.open_topic(tx, config, topic, Some(&kept_tables)).await?,
            };

            let members = routes.patterns.iter().flat_map(|pattern| &routes.sections[pattern.tables()]);
            let is_current =
                |mapping: &Mapping| mapping.is_open() && !outdated.contains(&mapping.table.display());
            let members = members.filter(|route| route.mapping().is_some_and(is_current));
            kept_members.extend(members.map(|route| ((*topic).clone(), route.clone())));
        }
        sink.tables.inherit(kept_tables);

        // The topics keep their order, so that all writers write their tables in the same order.
        let mut mappings = SinkMappings::default();
        mappings.leaves_missing_rows_to_database = true;
        found.into_iter().for_each(|(topic, sections)| mappings.add_sections(topic, sections));
        if !kept_members.is_empty() {
            mappings = mappings.with_named_tables(kept_members);
        }
        Ok(Self { mappings: TopicMappings::new(mappings), ..sink })
    }

    /// Compiles the mappings that the configuration has for a topic. Their tables are read, unless they are
    /// in `before`.
    async fn open_topic(
        &mut self,
        tx: &mut D::Tx,
        config: &C,
        topic: &str,
        before: Option<&TableCache<D>>,
    ) -> Result<Vec<TableRoute>, SinkError> {
        let (mut sections, mut templates) = (Vec::new(), OpenedTemplates::new());
        for (name, mut section) in config.sections(topic) {
            let wrong = |error: String| Failure::configuration(format!("{name}: {error}"));
            if section.write_mode == WriteMode::Skip {
                sections.push(TableRoute::Skip(section.when));
                continue;
            }
            if let Some(text) = section.table_pattern().map(|pattern| pattern.text()) {
                sections.push(Self::open_stand_in(tx, section, text).await?.map_err(wrong)?);
                continue;
            }

            if section.creates
                && let Some(vacant) = D::vacancy(tx, &section.table(topic).map_err(wrong)?).await?
                && (!section.can_remove_rows()
                    || D::hidden_tables(tx, std::slice::from_ref(&vacant)).await?.is_empty())
            {
                section.requires_primary_key = D::requires_primary_key(tx).await?;
                let route = self.open_missing_table(tx, topic, section, vacant, &mut templates).await?;
                sections.push(route.map_err(wrong)?);
            } else {
                let mapping = self.open_mapping(tx, &name, topic, section, before).await?;
                Self::refuse_written_template(tx, &mapping).await?;
                sections.push(mapping.into());
            }
        }

        for mapping in sections.iter().filter_map(TableRoute::mapping) {
            mapping.require_policies()?;
            Self::read_delete_action(tx, mapping).await?;
            note_progress();
        }
        Ok(sections)
    }
}

impl<D: Database, C> TableSink<D, C> {
    /// Reads the table of a mapping or prepares its statement, and compiles the mapping. Messages call it
    /// `name`.
    pub(super) async fn open_mapping(
        &mut self,
        tx: &mut D::Tx,
        name: &str,
        topic: &str,
        mut section: TableMappingSection,
        before: Option<&TableCache<D>>,
    ) -> Result<Mapping, SinkError> {
        let wrong = |error: String| Failure::configuration(format!("{name}: {error}"));

        let table = if let Some(sql) = &section.sql {
            self.statements = Statements::Foreign;
            let wrong = |error: String| wrong(sql.mistake(&format!("sql: {error}")));
            let statement = Statement::of(&sql.value, &section, D::DIALECT).map_err(wrong)?;
            self.calls_procedure |= statement.verb == "CALL";
            let rejected = |failure: Failure| wrong(format!("the database rejects the statement: {failure}"));
            let parameters = Self::prepare(tx, statement, rejected).await?;

            if !section.is_read_only() {
                section.written_tables = Self::check_written_tables(tx, &sql.value).await?;
            }
            Arc::new(parameters)
        } else {
            let table = section.table(topic).map_err(wrong)?;
            let table = self.tables.get(tx, (name.to_owned(), table), topic, &section, before).await?;
            if section.is_copy() && section.adds_columns {
                section.has_rows = D::holds_rows(tx, &table).await?;
            }
            table
        };
        self.compile_mapping(tx, name, section, table).await
    }

    /// Prepares the expressions of a mapping, and compiles it against a table.
    pub(super) async fn compile_mapping(
        &mut self,
        tx: &mut D::Tx,
        name: &str,
        section: TableMappingSection,
        table: Arc<dyn Table>,
    ) -> Result<Mapping, SinkError> {
        let wrong = |error: String| Failure::configuration(format!("{name}: {error}"));

        let mut expressions = Vec::new();
        for expression in ParsedExpression::all(&section, &*table, D::DIALECT).map_err(wrong)? {
            self.statements = Statements::Foreign;
            let rejected = |failure: Failure| {
                wrong(expression.mistake(&format!(
                    "the database rejects the expression: {failure}. Use the SQL dialect of this database, and \
                     write a field of the record as :name"
                )))
            };
            let parameters = Self::prepare(tx, expression.probe.clone(), rejected).await?;
            expressions.push((expression, Box::new(parameters) as Box<dyn Table>));
        }

        note_progress();
        let mapping = D::TABLE_FACTORY.with_expressions(section, table, expressions.into());
        Ok(mapping.map_err(|why| why.context(name).into_configuration_error())?)
    }

    /// Prepares a statement from the configuration. `rejected` describes an error that a retry cannot fix.
    async fn prepare(
        tx: &mut D::Tx,
        statement: Statement,
        rejected: impl FnOnce(Failure) -> Failure,
    ) -> Result<D::Table, SinkError> {
        D::prepare(tx, statement).await.map_err(|error| match error {
            SinkError::Failed(failure) if concerns_one_table(&failure) => rejected(failure).into(),
            passing => passing,
        })
    }

    /// Checks the tables that a custom statement writes, and returns their names.
    async fn check_written_tables(tx: &mut D::Tx, statement: &str) -> Result<Vec<String>, SinkError> {
        let mut names = BTreeSet::new();
        for table in D::DIALECT.written_tables(statement) {
            names.extend(D::check_written_table(tx, &table).await?);
        }
        Ok(Vec::from_iter(names))
    }
}
