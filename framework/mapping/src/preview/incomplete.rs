//! Warns about upserts that cannot insert a row. They are valid, but only the database knows whether their rows
//! exist.

use std::collections::BTreeMap;

use oncesink_engine::{Diagnostic, Record};

use crate::decode::arena::RecordArena;
use crate::dialect::mode::Mode;
use crate::route::step::RowAction;
use crate::route::topic::TopicRoutes;
use crate::row::records::RecordReader;

/// Returns a warning for each table mapping in which all sampled upserts omit a required column.
pub(super) fn warnings(topic: &TopicRoutes, records: &[Record<'_>]) -> Vec<Diagnostic> {
    let upserts = topic.mappings().filter(|mapping| mapping.mode == Mode::Upsert).count();
    let arena = RecordArena::default();
    let mut reader = RecordReader::new(topic, &arena);

    // For each mapping, a column that its first row omits, or `None` once it has had a complete row.
    let mut omitted = BTreeMap::<usize, Option<usize>>::new();
    for record in records {
        if omitted.values().filter(|column| column.is_none()).count() == upserts {
            break;
        }
        // Errors are ignored here, because a bad record is reported when it is written.
        let _ = reader.read(record, |step, row| {
            if step.action == RowAction::Write && step.mapping.mode == Mode::Upsert && !row.is_partial {
                let first = omitted.entry(step.section).or_insert(row.omitted_required);
                *first = row.omitted_required.and(*first);
            }
            Ok(())
        });
    }

    let warning = |(section, column): (usize, Option<usize>)| {
        let table = &topic.sections[section].mapping()?.table;
        let (name, column) = (table.display(), &table.columns()[column?].name);
        let text = format!(
            "no sampled record can insert a row into {name}, because each omits a NOT NULL column without a \
             default, such as {column}. These records are bad unless their rows exist. If they should create \
             rows, map a field to that column or give it a default"
        );
        Some(Diagnostic::warning("incomplete_upserts", text).about(format!("upserts into {name}")))
    };
    omitted.into_iter().filter_map(warning).collect()
}
