//! Generates the statements that create the missing tables of a [pattern](crate::route::patterns).

use std::collections::HashSet;

use oncesink_engine::Record;
use oncesink_engine::internal::Explanation;
use oncesink_engine::internal::members::TableCreation;

use super::RequiredTableLayout;
use crate::batch::encode::SinkMappings;
use crate::decode::arena::RecordArena;
use crate::map::mapping::Mapping;
use crate::route::router::RecordRouter;

impl SinkMappings {
    /// Plans each missing table from its template, or from the first of these records that has a row with a
    /// schema for it. Unlike [`Self::foresee`], this examines each record once, and one table does not depend
    /// on another.
    pub(crate) fn table_creations(&self, records: &[Record<'_>]) -> Vec<TableCreation> {
        let (mut creations, mut planned) = (Vec::new(), HashSet::new());

        for records in records.chunk_by(|one, other| one.topic() == other.topic()) {
            let topic = records[0].topic();
            let Ok(routes) = self.topic(topic) else { continue };
            if !self.unusable_mappings(topic).any(Mapping::is_to_be_created) {
                continue;
            }

            let arena = RecordArena::default();
            let mut router = RecordRouter::new(routes, &arena);
            for record in records {
                // A bad record is reported when it is written.
                let _ = router.route(record, &mut |step| {
                    let mapping = step.mapping;
                    if mapping.section.table_pattern().is_some()
                        && mapping.is_to_be_created()
                        && step.needs_table()
                        && (step.row_schema().is_some() || mapping.lacks_copy())
                        && planned.insert(mapping.table.display())
                    {
                        creations.extend(routes.required_layout(step, false).and_then(creation));
                    }
                    Ok(())
                });
            }
        }
        creations
    }
}

/// Returns the statement for a missing table, unless the configuration would not be valid for that table.
fn creation(required: RequiredTableLayout<'_>) -> Option<TableCreation> {
    let RequiredTableLayout { mapping, layout, .. } = required;
    let factory = mapping.table_factory?;

    let checked = layout.map_err(Explanation::from).and_then(|layout| {
        let (alteration, table) = mapping.alteration(&layout, factory);
        mapping.refusal(&layout, factory).map_or(Ok(()), Err)?;
        factory.recompile(mapping, mapping.written_section().clone(), table)?;
        Ok(alteration)
    });
    Some(checked.map_err(|why| (mapping.table.display(), why)))
}
