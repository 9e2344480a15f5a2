//! What a [plan](super::needed) knows about all tables of a mapping: the members of its pattern, the copies
//! that the sink is going to make, and their template.

use std::collections::BTreeSet;
use std::sync::Arc;

use oncesink_engine::internal::sink::RecordJudgement;
use oncesink_engine::{Diagnostic, Record};

use super::needed::PlannedTables;
use super::survey::MappingSurvey;
use super::template::TestedTemplate;
use crate::batch::encode::SinkMappings;
use crate::config::template::TableName;
use crate::config::{TableMappingSection, TableSinkConfig};
use crate::map::mapping::Mapping;
use crate::route::topic::TableRoute;
use crate::table::column::Table;

impl PlannedTables {
    pub(super) fn template_of(
        &self,
        topic: &str,
        section: &TableMappingSection,
    ) -> Option<Arc<TestedTemplate>> {
        self.templates.get(&(topic.to_owned(), section.index)).cloned()
    }

    /// Returns the template of a mapping, unless it is refused.
    fn template_table(&self, topic: &str, section: &TableMappingSection) -> Option<Arc<dyn Table>> {
        self.template_of(topic, section)?.table.clone().ok()
    }

    /// Returns a table of the plan, or else the copy that the sink would create for it.
    pub(super) fn table_or_copy(
        &self,
        topic: &str,
        name: &TableName,
        section: &TableMappingSection,
    ) -> Option<Arc<dyn Table>> {
        self.tables.get(name).cloned().or_else(|| {
            let full_name = self.vacancies.get(name).filter(|_| !self.is_dropped(name))?;
            (self.factory.copied)(&*self.template_table(topic, section)?, full_name).map(Arc::from)
        })
    }

    /// See [`DdlPlan::field_surveys`](super::needed::DdlPlan::field_surveys).
    pub(super) fn surveys(
        &self,
        topic: &str,
        records: &[Record<'_>],
        promoted: &[String],
    ) -> Result<Vec<MappingSurvey>, String> {
        let mappings = self.compile_with_members(topic, records)?;
        let routes = mappings.topic(topic).map_err(|failure| failure.message)?;
        let exists = |mapping: &Mapping| {
            mapping.section.table(topic).is_ok_and(|name| self.tables.contains_key(&name))
        };

        let survey = |configured: &Mapping| {
            let template = self.template_route(topic, configured.written_section());
            let template = template.as_ref().and_then(TableRoute::mapping);
            MappingSurvey::new(routes, configured, template, &exists, records, promoted)
        };
        Ok(routes.configured_mappings().filter_map(survey).collect())
    }

    /// Compiles the mappings of a topic with all known tables of their patterns, and those that some records
    /// name. A table that does not fit its mapping is left out, because another check reports it.
    fn compile_with_members(&self, topic: &str, records: &[Record<'_>]) -> Result<SinkMappings, String> {
        let mappings = self.compile(topic, &[])?;
        let members = self.members.iter().filter(|member| member.topic == topic).cloned();
        let named = BTreeSet::from_iter(members.chain(mappings.named_tables(records)));

        let table =
            |name: &TableName, section: &TableMappingSection| Ok(self.table_or_copy(topic, name, section));
        let routes = named.iter().filter_map(|named| {
            Some((topic.to_owned(), self.factory.route(mappings.section_for(named)?, &table, topic).ok()?))
        });
        Ok(mappings.with_named_tables(routes.collect()))
    }

    /// Compiles a mapping against its template.
    fn template_route(&self, topic: &str, section: &TableMappingSection) -> Option<TableRoute> {
        let template = self.template_table(topic, section)?;
        let section = section.clone().for_any_table();
        self.factory.route(section, &|_, _| Ok(Some(Arc::clone(&template))), topic).ok()
    }

    /// Returns a warning if the existing tables take some of these records, and a copy of the template would
    /// not.
    pub(super) fn outdated_template_warning(
        &self,
        topic: &str,
        records: &[Record<'_>],
    ) -> Option<Diagnostic> {
        self.templates.keys().find(|(of, _)| of == topic)?;
        let judge = |mappings: Result<SinkMappings, String>| {
            let mappings = mappings.ok()?;
            mappings.foresee(records).ok()?.map_or(mappings, |foreseen| foreseen.sink).judge(topic, records)
        };

        let in_tables = judge(self.compile(topic, records))?;
        let in_templates =
            judge(self.factory.compile_with(&self.config, topic, records, &|name, section| {
                Ok(self.template_table(topic, section).or_else(|| self.tables.get(name).cloned()))
            }))?;

        let mut problems = in_tables.iter().zip(in_templates).filter_map(|judgements| match judgements {
            (RecordJudgement::Written, RecordJudgement::Bad { problems, .. }) => problems.into_iter().next(),
            _ => None,
        });
        let first = problems.next()?;
        let message = format!(
            "a new copy of the template would reject {} of the {} examined records, although their present \
             tables take them. Give the template the changes that those have had. The first is {}@{}: {}",
            1 + problems.count(),
            records.len(),
            first.place,
            first.offset,
            first.cause()
        );
        Some(Diagnostic::warning("outdated_template", message))
    }

    /// Returns a warning for each [lenient](TableMappingSection::is_lenient) entry of `columns` that applies
    /// to no table, and so may be misspelled.
    pub(super) fn unused_entry_warnings(&self, topic: &str) -> Vec<Diagnostic> {
        let mut warnings = Vec::new();
        for (_, section) in self.config.sections(topic) {
            let members =
                self.members.iter().filter(|member| member.topic == topic && member.pattern == section.index);
            let names = members
                .map(|member| TableName { schema: member.schema.clone(), table: member.table.clone() });
            let tables = names.filter_map(|name| self.tables.get(&name).cloned());
            let tables = Vec::from_iter(tables.chain(self.template_table(topic, &section)));

            // With an expression, an entry may name a parameter.
            if tables.is_empty() || section.columns.values().any(|options| options.value.sql.is_some()) {
                continue;
            }

            for entry in section.lenient_entries() {
                let mut columns = tables.iter().flat_map(|table| table.columns());
                if !columns.any(|column| section.naming.matches(entry, &column.name)) {
                    let message = format!(
                        "columns.{entry} has no effect, because no table of the pattern has that column; \
                         check its spelling"
                    );
                    warnings.push(Diagnostic::warning("unused_column_entry", message));
                }
            }
        }
        warnings
    }
}
