//! Implements `create_like`, which creates a missing table as a copy of a *template*.
//!
//! Invariant: a table is copied only if its mapping compiles against the template.

use std::sync::Arc;

use oncesink_engine::internal::Explanation;
use oncesink_engine::tables::TableAlteration;

use super::limits;
use super::sql::TableLayout;
use crate::config::TableMappingSection;
use crate::config::template::TableName;
use crate::declared::TableFactory;
use crate::map::mapping::Mapping;
use crate::map::table_state::TableState;
use crate::table::column::Table;

pub(crate) const CANNOT_COPY: &str = "this connector does not support create_like; remove that option";

/// The privileges that the copies of a template need. Each entry is a statement with its semicolon.
#[derive(Clone, Debug, Default)]
pub struct CopyPrivileges {
    /// What the sink's role needs to create and write the copies.
    pub missing: Vec<String>,
    /// What gives other roles the privileges on the copies that they have on the template.
    pub of_others: Vec<String>,
}

/// What `check` has found out about the template of a mapping.
#[derive(Debug)]
pub struct TestedTemplate {
    /// The name as the configuration has it.
    pub name: String,
    /// The template, or why it is refused.
    pub(crate) table: Result<Arc<dyn Table>, Explanation>,
    /// It is empty if the template is refused.
    pub privileges: CopyPrivileges,
}

impl TestedTemplate {
    /// Returns why no table can be created from the template.
    pub fn refusal(&self) -> Option<&Explanation> {
        self.table.as_ref().err()
    }
}

impl TableFactory {
    /// Compiles the mapping for a missing table. `template` is the same mapping, compiled against the
    /// template.
    pub(crate) fn map_copy(
        self,
        template: &Mapping,
        section: TableMappingSection,
        name: TableName,
        lacks_schema: bool,
    ) -> Result<Mapping, Explanation> {
        limits::refusal(&TableLayout::default(), Some(&name), &[], self.dialect).map_or(Ok(()), Err)?;

        let copied = self.copy_template(&**template.real_table(), &name, lacks_schema);
        let (alteration, table) = copied.ok_or_else(|| CANNOT_COPY.to_owned())?;
        let mut mapping = self.recompile(template, section, table)?;
        mapping.state = TableState::ToBeCopied(name, alteration);
        Ok(mapping)
    }

    /// Returns the statements that copy a table, and their result.
    pub(super) fn copy_template(
        self,
        template: &dyn Table,
        name: &TableName,
        lacks_schema: bool,
    ) -> Option<(TableAlteration, Arc<dyn Table>)> {
        let table = (self.copied)(template, name)?;
        let statement = self.dialect.ddl.copy_statement?(&table.sql(), &template.sql());

        let schema = if lacks_schema { self.create_schema(name) } else { String::new() };
        let sql = format!("{schema}{statement};\n");
        Some((
            TableAlteration { table: table.display(), quoted: table.sql(), creates: true, sql },
            table.into(),
        ))
    }

    /// Returns the statement that creates the schema of a table. It needs the privilege to create schemas
    /// even if that one exists, so it must be used only for a missing one.
    pub(super) fn create_schema(self, table: &TableName) -> String {
        let statement = |schema: &String| TableAlteration::schema_statement(&self.dialect.identifier(schema));
        table.schema.as_ref().map(statement).unwrap_or_default()
    }
}
