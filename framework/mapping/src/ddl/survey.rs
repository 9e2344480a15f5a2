//! Finds out which fields a column for unknown fields has, from records and from stored rows.
//!
//! Invariant: the results contain the names of fields, but never their values.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use oncesink_engine::Record;
use oncesink_engine::internal::names;

use super::columns::is_worth_flattening;
use super::promote::Promotion;
use crate::decode::arena::RecordArena;
use crate::decode::json_merge::object;
use crate::map::mapping::Mapping;
use crate::route::router::RecordRouter;
use crate::route::step::RowAction;
use crate::route::topic::TopicRoutes;
use crate::row::RowBuilder;
use crate::table::column::Table;

/// The number of rows that are read for a list of names. A promotion reads all rows.
const LISTED_ROWS: usize = 10_000;
const NAMES_MAX: usize = 100;
/// A longer list names the objects instead of their fields.
const NESTED_NAMES_MAX: usize = 20;

/// What is known about the fields in one column for unknown fields.
pub trait FieldSurvey: Send {
    /// Returns the name of the column, qualified by its table.
    fn column(&self) -> String;

    /// Returns the query whose rows [`Self::add_row`] takes.
    fn query(&self) -> String;

    /// Takes one row of the query.
    fn add_row(&mut self, row: &[Option<&[u8]>]);

    /// Returns the names of the fields, with dots between nested names. If there are many, an object stands for
    /// its fields. A list that was cut ends with `...`.
    fn names(&self) -> Vec<String>;

    /// Returns the SQL that gives a field its own column, or why there is none. Returns `None` if no row and no
    /// record has the field.
    fn promotion(&self, field: &str) -> Option<Result<String, String>>;
}

pub(super) struct ColumnSurvey {
    table: Arc<dyn Table>,
    column: usize,
    /// For each top-level field, the paths of the values in it.
    names: BTreeMap<String, BTreeSet<String>>,
    promotions: Vec<Promotion>,
}

impl ColumnSurvey {
    /// Returns `None` if the mapping does not collect fields.
    pub(super) fn new(
        routes: &TopicRoutes,
        mapping: &Mapping,
        records: &[Record<'_>],
        promoted: &[String],
    ) -> Option<Self> {
        let collecting = mapping.collecting_column()?;
        // A dot either separates nested names, or is a part of one name.
        let paths = promoted.iter().flat_map(|field| {
            BTreeSet::from([field.split('.').map(str::to_owned).collect(), vec![field.clone()]])
        });
        let mut survey = Self {
            table: Arc::clone(mapping.real_table()),
            column: collecting.index,
            names: BTreeMap::new(),
            promotions: paths.filter_map(|path| Promotion::new(mapping, &collecting, path)).collect(),
        };

        let arena = RecordArena::default();
        let mut router = RecordRouter::new(routes, &arena);
        let mut row = RowBuilder::new(mapping, &arena);
        for record in records {
            // The check of the mapping reports the bad records.
            let _ = router.route(record, &mut |step| {
                if step.action != RowAction::Write || !std::ptr::eq(step.mapping, mapping) {
                    return Ok(());
                }
                row.build(step)?;
                if let Some((document, whole)) = row.json_cell(mapping, survey.column).zip(step.row()) {
                    survey.add_names(document);
                    survey.promotions.iter_mut().for_each(|promotion| promotion.add_record(document, whole));
                }
                Ok(())
            });
        }
        Some(survey)
    }

    fn add_names(&mut self, document: &str) {
        for (name, raw) in object(document).unwrap_or_default() {
            let mut paths = self.names.remove(&names::kept(&name)).unwrap_or_default();
            add_paths(&mut paths, &name, raw, 1);

            if !paths.is_empty() && self.names.len() <= NAMES_MAX {
                self.names.insert(names::kept(&name), paths);
            }
        }
    }
}

fn add_paths(paths: &mut BTreeSet<String>, path: &str, raw: &str, depth: usize) {
    if raw == "null" || paths.len() > NESTED_NAMES_MAX {
        return;
    }

    match object(raw).filter(|fields| is_worth_flattening(depth, fields.len())) {
        Some(fields) => {
            fields.iter().for_each(|(name, raw)| add_paths(paths, &format!("{path}.{name}"), raw, depth + 1))
        }
        None => drop(paths.insert(names::kept(path))),
    }
}

impl FieldSurvey for ColumnSurvey {
    fn column(&self) -> String {
        format!("{}.{}", self.table.display(), self.table.columns()[self.column].name)
    }

    fn query(&self) -> String {
        let (table, column) = (self.table.sql(), self.table.quoted(&self.table.columns()[self.column].name));
        if self.promotions.is_empty() {
            return format!("SELECT {column} FROM {table} LIMIT {LISTED_ROWS}");
        }

        let targets = Vec::from_iter(self.promotions.iter().map(Promotion::present_value)).join(", ");
        format!("SELECT {column}, {targets} FROM {table} WHERE {column} IS NOT NULL")
    }

    fn add_row(&mut self, row: &[Option<&[u8]>]) {
        let [Some(document), targets @ ..] = row else { return };
        let document = String::from_utf8_lossy(document);

        self.add_names(document.trim_ascii());
        for (promotion, target) in self.promotions.iter_mut().zip(targets) {
            promotion.add_stored(document.trim_ascii(), target.is_some());
        }
    }

    fn names(&self) -> Vec<String> {
        let is_long = self.names.values().flatten().count() > NESTED_NAMES_MAX;
        let mut listed = BTreeSet::new();
        for (name, paths) in &self.names {
            if is_long && paths.len() > 1 {
                listed.insert(name);
            } else {
                listed.extend(paths);
            }
        }

        let more = (self.names.len() > NAMES_MAX).then(|| "...".to_owned());
        listed.into_iter().take(NAMES_MAX).cloned().chain(more).collect()
    }

    fn promotion(&self, field: &str) -> Option<Result<String, String>> {
        self.promotions.iter().find(|promotion| promotion.has_found(field)).map(Promotion::sql)
    }
}
