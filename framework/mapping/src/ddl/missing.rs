//! Adds a missing table to a [plan](super::needed), as a statement or as the reason why there is none.
//!
//! Invariant: no type is guessed for a table that should be like an existing one.

use std::sync::Arc;

use oncesink_engine::internal::members::has_pattern;

use super::guess_marks::guard_comment;
use super::needed::PlannedTables;
use super::sample::SampledLayout;
use super::sql::comment;
use super::{generated_key, limits};
use crate::config::TableMappingSection;
use crate::config::template::TableName;
use crate::dialect::types::ColumnType;

/// The columns with guessed types in the new tables of one mapping.
#[derive(Clone)]
pub(super) struct GuessedColumns {
    pub(super) heading: String,
    section: TableMappingSection,
    columns: Vec<(String, ColumnType)>,
}

impl GuessedColumns {
    /// Returns the comment with the options that guard the columns, unless the mapping has them.
    pub(super) fn script(&self) -> Option<String> {
        guard_comment(&self.section, &self.columns)
    }
}

impl PlannedTables {
    /// Adds the table that a sample suggests.
    pub(super) fn create_table(
        &mut self,
        topic: &str,
        section: &TableMappingSection,
        name: TableName,
        sampled: SampledLayout,
    ) {
        let SampledLayout { layout, lacks_schema, records, guessed } = sampled;
        let dialect = self.factory.dialect;
        let full_name = &self.full_name(&name).clone();
        let mut sql = layout.create(full_name, dialect);
        if self.requires_primary_key {
            sql = generated_key::with_primary_key(&sql, dialect);
        }

        if self.is_dropped(&name) {
            return self.additions.push(for_dropped_table(full_name, &sql));
        }
        if let Some(advice) = self.for_new_tenant(section, full_name) {
            return self.additions.push(advice);
        }

        let mut text = limits::refusal_comment(&layout, Some(full_name), &[], dialect);
        if lacks_schema {
            let (table, plural) = (full_name.display(), if records == 1 { "" } else { "s" });
            text += &comment(&format!("The types of {table} are guessed from {records} record{plural}."));
            self.note_guesses(topic, section, guessed);
        }
        text.extend(self.lacks_schema(full_name).then(|| self.factory.create_schema(full_name)));
        self.additions.push(text + &sql);

        let table = (self.factory.table)(&layout.declared(full_name, dialect));
        self.tables.insert(name, Arc::from(table));
    }

    fn note_guesses(
        &mut self,
        topic: &str,
        section: &TableMappingSection,
        columns: Vec<(String, ColumnType)>,
    ) {
        // Several topics can share a mapping.
        let heading = self.config.heading(topic, section.index);
        match self.guesses.iter_mut().find(|known| known.heading == heading) {
            Some(known) => known.columns.extend(columns),
            None => self.guesses.push(GuessedColumns { heading, section: section.clone(), columns }),
        }
    }

    /// Returns the advice for a table whose name differs from that of a member only in its schema.
    fn for_new_tenant(&self, section: &TableMappingSection, table: &TableName) -> Option<String> {
        let pattern = section.table_pattern().filter(|pattern| pattern.varies_only_in_schema())?;
        self.factory.dialect.ddl.copy_statement?;

        let members = self.used_tables.iter().filter(|used| !has_pattern(used));
        let mut members = members.filter_map(|used| pattern.name_of(used, true));
        let member = members.find(|member| !self.vacancies.contains_key(member))?;
        Some(comment(&format!(
            "No SQL is proposed for table {}, because it should be like {}. Create its schema and the \
             table in the same way. To let the sink do that, set create_like to a template that has their \
             definition.",
            table.display(),
            member.display()
        )))
    }

    /// Adds the copy of a template, unless the sink is going to create it.
    pub(super) fn copy_template(&mut self, topic: &str, section: &TableMappingSection, name: TableName) {
        let Some(template) = self.template_of(topic, section) else { return };
        let full_name = self.full_name(&name);

        let table = match &template.table {
            Ok(table) => &**table,
            Err(why) => {
                let sentence = format!("Table {} cannot be created: {why}", full_name.display());
                return self.additions.push(comment(&sentence));
            }
        };
        let Some((alteration, copy)) =
            self.factory.copy_template(table, full_name, self.lacks_schema(full_name))
        else {
            return;
        };

        let is_over_limit = self.has_reached_limit && section.table_pattern().is_some();
        if self.is_dropped(&name) {
            self.additions.push(for_dropped_table(full_name, &alteration.sql));
        } else if is_over_limit || !template.privileges.missing.is_empty() {
            self.additions.push(alteration.sql);
            self.tables.insert(name, copy);
        }
    }

    /// Returns whether a missing table was in use.
    pub(super) fn is_dropped(&self, name: &TableName) -> bool {
        self.used_tables.contains(&self.full_name(name).display())
    }

    /// Returns the name with the schema in which a missing table would be created.
    pub(super) fn full_name<'n>(&'n self, name: &'n TableName) -> &'n TableName {
        self.vacancies.get(name).unwrap_or(name)
    }

    fn lacks_schema(&self, table: &TableName) -> bool {
        self.missing_schemas.get(&table.schema).is_some_and(|is_missing| *is_missing)
    }
}

/// Returns the statement for a table that was in use as a comment, because the sink would continue in the
/// empty table without a message.
fn for_dropped_table(table: &TableName, sql: &str) -> String {
    let warning = format!(
        "Table {} was in use and is gone, or is no longer visible to this user. Restore it, or the access to it. \
         This statement would create a table that lacks the rows before the stored offsets:",
        table.display()
    );
    [warning.as_str()].into_iter().chain(sql.lines()).map(comment).collect()
}
