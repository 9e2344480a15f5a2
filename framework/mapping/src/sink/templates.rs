//! Reads and tests the templates of `create_like`.
//!
//! Invariant: a template is read again whenever a sink is opened for a table that is missing, so a copy is
//! never made on the strength of an earlier test. A refused template affects only such tables.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;

use oncesink_engine::internal::Explanation;
use oncesink_engine::{Failure, SinkError};

use super::members::concerns_one_table;
use super::{Database, TableSink};
use crate::config::TableMappingSection;
use crate::config::template::TableName;
use crate::ddl::template::CANNOT_COPY;
use crate::map::mapping::{Mapping, check_create_like};
use crate::map::table_state::TableObstacle;
use crate::route::topic::TableRoute;

/// A mapping that has been compiled against its template, or why that is refused.
pub(super) type OpenedTemplate = Result<Mapping, Explanation>;

/// The templates that one call has read, by the topic and the index of their mapping.
pub(super) type OpenedTemplates = HashMap<(String, usize), OpenedTemplate>;

impl<D: Database, C> TableSink<D, C> {
    /// Compiles the mapping for a missing table that is to be created. `name` has its schema.
    pub(super) async fn open_missing_table(
        &mut self,
        tx: &mut D::Tx,
        topic: &str,
        section: TableMappingSection,
        name: TableName,
        templates: &mut OpenedTemplates,
    ) -> Result<Result<TableRoute, String>, SinkError> {
        // A role that only compares rows creates nothing, and may be unable to read the template.
        if section.create_like.is_none() || section.is_read_only {
            return Ok(D::TABLE_FACTORY.map_absent_table(section, name));
        }

        let template = match templates.entry((topic.to_owned(), section.index)) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(place) => place.insert(self.open_template(tx, &section).await?),
        };
        let copy = match &*template {
            Ok(template) => {
                let lacks_schema = D::lacks_schema(tx, &name).await?;
                D::TABLE_FACTORY.map_copy(template, section.clone(), name.clone(), lacks_schema)
            }
            Err(why) => Err(why.clone()),
        };

        Ok(copy.map(TableRoute::from).or_else(|why| {
            D::TABLE_FACTORY.map_unopened_table(section, name, Some(TableObstacle::Missing(Some(why))))
        }))
    }

    /// Reads the template of a mapping, and compiles the mapping against it.
    pub(super) async fn open_template(
        &mut self,
        tx: &mut D::Tx,
        section: &TableMappingSection,
    ) -> Result<OpenedTemplate, SinkError> {
        if let Err(unsupported) = check_create_like(section, Some(D::DIALECT)) {
            return Ok(Err(unsupported.into()));
        }

        let name = section.create_like.clone().unwrap_or_default();
        D::set_savepoint(tx).await?;

        match self.compile_template(tx, &name, section).await {
            Err(SinkError::Failed(failure)) if concerns_one_table(&failure) => {
                D::roll_back_to_savepoint(tx).await?;
                let why = Explanation::from(&failure);
                Ok(Err(why.context(format_args!("create_like = {:?} cannot be used", name.display()))))
            }
            result => result.map(Ok),
        }
    }

    async fn compile_template(
        &mut self,
        tx: &mut D::Tx,
        name: &TableName,
        section: &TableMappingSection,
    ) -> Result<Mapping, SinkError> {
        let name = Self::find_template(tx, name, section).await?;
        let heading = format!("table mapping {}", section.index + 1);

        // The sink needs no privilege to write the template itself.
        let reading = TableMappingSection { is_read_only: true, ..section.clone() };
        let template = D::read_template(tx, &name, &heading, &reading).await?;
        let writable =
            (D::TABLE_FACTORY.copied)(&template, &name).ok_or_else(|| Failure::fatal(CANNOT_COPY))?;
        self.compile_mapping(tx, &heading, section.clone(), Arc::from(writable)).await
    }

    /// Returns the qualified name of a template. Fails unless it exists, and no mapping can write it.
    async fn find_template(
        tx: &mut D::Tx,
        name: &TableName,
        section: &TableMappingSection,
    ) -> Result<TableName, SinkError> {
        let unqualified = TableName { schema: None, ..name.clone() };
        let found = D::find_tables(tx, &[name.clone(), unqualified]).await?;
        let [template, unqualified] = &found[..] else { return Err(Failure::fatal(CANNOT_COPY).into()) };

        let needs_no_schema = unqualified.name == template.name;
        let writer = section.mapped_names.iter().find(|name| name.can_name(&template.name, needs_no_schema));
        let problem = match (template.forbidden, writer) {
            (Some(what), _) => what.to_owned(),
            _ if !template.exists => "does not exist, or is not visible to this user".to_owned(),
            (None, Some(writer)) => format!(
                "could be written by the mapping with table = {:?}; give the template a name that does not \
                 fit any mapping",
                writer.text().display()
            ),
            (None, None) => return Ok(template.name.clone()),
        };
        Err(Failure::fatal(format!("table {} {problem}", template.name.display())).into())
    }

    /// Fails if the table of a mapping is its own template, as for a topic that has the template's name.
    pub(super) async fn refuse_written_template(tx: &mut D::Tx, mapping: &Mapping) -> Result<(), SinkError> {
        let table = mapping.table.display();
        let Some(name) = mapping.section.create_like.as_ref().filter(|name| table.ends_with(&name.table))
        else {
            return Ok(());
        };

        let found = D::find_tables(tx, std::slice::from_ref(name)).await?;
        if found.iter().all(|template| template.name.display() != table) {
            return Ok(());
        }
        let message = format!("table {table} is the template of create_like, which no mapping may write");
        Err(Failure::configuration(message).into())
    }
}
