//! Finds out which fields a column for unknown fields has, from records and from stored rows.
//!
//! Invariant: the results contain the names of fields, but never their values.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use oncesink_engine::Record;
use oncesink_engine::internal::names;

use super::columns::is_worth_flattening;
use super::guess_marks::guard_comment;
use super::promote::Promotion;
use crate::config::TableMappingSection;
use crate::decode::arena::RecordArena;
use crate::decode::json_merge::object;
use crate::dialect::json::FieldShape;
use crate::map::mapping::Mapping;
use crate::route::router::RecordRouter;
use crate::route::step::RowAction;
use crate::route::topic::TopicRoutes;
use crate::row::RowBuilder;
use crate::table::column::Table;

/// The number of rows that are read for a list of names, from all tables of a mapping together. A promotion
/// reads all rows.
const LISTED_ROWS: usize = 10_000;
const LISTED_ROWS_PER_TABLE_MIN: usize = 100;
const NAMES_MAX: usize = 100;
/// A longer list names the objects instead of their fields.
const NESTED_NAMES_MAX: usize = 20;

/// What is known about the fields that one mapping collects, in its table or in all tables of its pattern.
pub trait FieldSurvey: Send {
    /// Returns the name of the column, qualified by its table or pattern.
    fn column(&self) -> String;

    /// Returns the queries whose rows [`Self::add_row`] takes.
    fn queries(&self) -> Vec<String>;

    /// Takes one row of the query with this index.
    fn add_row(&mut self, query: usize, row: &[Option<&[u8]>]);

    /// Returns the names of the fields, with dots between nested names. If there are many, an object stands for
    /// its fields. A list that was cut ends with `...`.
    fn names(&self) -> Vec<String>;

    /// Returns the SQL that gives a field its own column in each table that has it, or why there is none.
    /// Returns `None` if no row and no record has the field.
    fn promotion(&self, field: &str) -> Option<Result<String, String>>;

    /// Returns a SQL comment with the options that keep the new columns of these fields from changing a later
    /// value, unless the mapping has them.
    fn guards(&self, fields: &[String]) -> Option<String>;

    /// Returns the column that the template of `create_like` needs for a promoted field.
    fn template_column(&self, field: &str) -> Option<TemplateColumn>;
}

/// A column that a template needs, so that new tables have it.
#[derive(Debug)]
pub struct TemplateColumn {
    /// The name of the template in messages.
    pub template: String,
    /// The statements that add the column, one for each type that suits all values. The best comes first.
    pub statements: Vec<String>,
}

pub(super) struct MappingSurvey {
    column: String,
    section: TableMappingSection,
    /// The tables that exist come first.
    tables: Vec<SurveyedTable>,
    existing_tables: usize,
    template: Option<SurveyedTable>,
    /// Whether the tables are meant to be alike, so that a field gets the same type in all of them.
    has_alike_tables: bool,
    /// For each top-level field, the paths of the values in it.
    names: BTreeMap<String, BTreeSet<String>>,
}

struct SurveyedTable {
    table: Arc<dyn Table>,
    column: usize,
    promotions: Vec<Promotion>,
}

impl SurveyedTable {
    /// Returns `None` if the mapping does not collect fields.
    fn new(mapping: &Mapping, promoted: &[String]) -> Option<Self> {
        let collecting = mapping.collecting_column()?;
        // A dot either separates nested names, or is a part of one name.
        let paths = promoted.iter().flat_map(|field| {
            BTreeSet::from([field.split('.').map(str::to_owned).collect(), vec![field.clone()]])
        });
        Some(Self {
            table: Arc::clone(mapping.real_table()),
            column: collecting.index,
            promotions: paths.filter_map(|path| Promotion::new(mapping, &collecting, path)).collect(),
        })
    }

    fn column_name(&self) -> &str {
        &self.table.columns()[self.column].name
    }

    fn query(&self, listed_rows: usize) -> String {
        let (table, column) = (self.table.sql(), self.table.quoted(self.column_name()));
        if self.promotions.is_empty() {
            return format!("SELECT {column} FROM {table} LIMIT {listed_rows}");
        }

        let targets = Vec::from_iter(self.promotions.iter().map(Promotion::present_value)).join(", ");
        format!("SELECT {column}, {targets} FROM {table} WHERE {column} IS NOT NULL")
    }

    fn promotion(&self, field: &str) -> Option<&Promotion> {
        self.promotions.iter().find(|promotion| promotion.has_found(field))
    }
}

impl MappingSurvey {
    /// Begins the survey for a mapping of the configuration, unless it collects no fields. `template` is that
    /// mapping compiled against its template, and `exists` says whether the table of a mapping can be read.
    pub(super) fn new(
        routes: &TopicRoutes,
        configured: &Mapping,
        template: Option<&Mapping>,
        exists: &dyn Fn(&Mapping) -> bool,
        records: &[Record<'_>],
        promoted: &[String],
    ) -> Option<Self> {
        let section = &configured.section;
        let mut mappings = Vec::from_iter(routes.mappings().filter(|mapping| {
            mapping.section.index == section.index && mapping.collecting_column().is_some()
        }));
        mappings.sort_by_key(|mapping| !exists(mapping));
        let tables =
            Vec::from_iter(mappings.iter().filter_map(|mapping| SurveyedTable::new(mapping, promoted)));

        let column = match (section.table_pattern(), tables.first()) {
            (Some(pattern), _) => {
                format!("{}.{}", pattern.text().display(), section.column_for_unknown_fields()?)
            }
            (None, table) => format!("{}.{}", table?.table.display(), table?.column_name()),
        };
        let mut survey = Self {
            column,
            section: section.clone(),
            tables,
            existing_tables: mappings.iter().filter(|mapping| exists(mapping)).count(),
            template: template.and_then(|mapping| SurveyedTable::new(mapping, promoted)),
            has_alike_tables: section.table_pattern().is_some_and(|pattern| pattern.varies_only_in_schema()),
            names: BTreeMap::new(),
        };
        survey.add_records(routes, &mappings, records);
        Some(survey)
    }

    /// `mappings` has the mapping of each table.
    fn add_records(&mut self, routes: &TopicRoutes, mappings: &[&Mapping], records: &[Record<'_>]) {
        let arena = RecordArena::default();
        let (mut router, mut builders) = (RecordRouter::new(routes, &arena), HashMap::new());
        for record in records {
            // The check of the mapping reports the bad records.
            let _ = router.route(record, &mut |step| {
                let nth = mappings.iter().position(|mapping| std::ptr::eq(step.mapping, *mapping));
                let Some(nth) = nth.filter(|_| step.action == RowAction::Write) else { return Ok(()) };

                let row = builders.entry(nth).or_insert_with(|| RowBuilder::new(mappings[nth], &arena));
                row.build(step)?;
                let document = row.json_cell(mappings[nth], self.tables[nth].column);
                if let Some((document, whole)) = document.zip(step.row()) {
                    self.add_names(document);
                    let promotions = &mut self.tables[nth].promotions;
                    promotions.iter_mut().for_each(|promotion| promotion.add_record(document, whole));
                }
                Ok(())
            });
        }
    }

    /// Returns whether a shape suits the values of a field in all tables.
    fn suits_all(&self, field: &str, shape: FieldShape) -> bool {
        self.tables.iter().filter_map(|table| table.promotion(field)).all(|promotion| promotion.suits(shape))
    }

    fn is_preferred(&self, field: &str, shape: FieldShape) -> bool {
        !self.has_alike_tables || self.suits_all(field, shape)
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

impl FieldSurvey for MappingSurvey {
    fn column(&self) -> String {
        self.column.clone()
    }

    fn queries(&self) -> Vec<String> {
        let listed_rows = (LISTED_ROWS / self.existing_tables.max(1)).max(LISTED_ROWS_PER_TABLE_MIN);
        self.tables[..self.existing_tables].iter().map(|table| table.query(listed_rows)).collect()
    }

    fn add_row(&mut self, query: usize, row: &[Option<&[u8]>]) {
        let [Some(document), targets @ ..] = row else { return };
        let document = String::from_utf8_lossy(document);

        self.add_names(document.trim_ascii());
        for (promotion, target) in self.tables[query].promotions.iter_mut().zip(targets) {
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
        self.tables.iter().find_map(|table| table.promotion(field))?;
        let is_preferred = |shape| self.is_preferred(field, shape);

        let statements = self.tables[..self.existing_tables].iter().filter_map(|table| {
            let sql = table.promotion(field)?.sql(&is_preferred);
            let has_others = self.tables.len() > 1;
            Some(sql.map_err(|why| {
                if has_others { format!("table {}: {why}", table.table.display()) } else { why }
            }))
        });
        Some(statements.collect())
    }

    fn guards(&self, fields: &[String]) -> Option<String> {
        // The template needs a guard only if some table does, because its type suits the values of all.
        let mut columns = Vec::new();
        for field in fields {
            let promotions = self.tables.iter().filter_map(|table| table.promotion(field));
            columns.extend(
                promotions.filter_map(|one| one.new_column(&|shape| self.is_preferred(field, shape))),
            );
        }
        guard_comment(&self.section, &columns)
    }

    fn template_column(&self, field: &str) -> Option<TemplateColumn> {
        let (template, found) =
            (self.template.as_ref()?, self.tables.iter().find_map(|table| table.promotion(field))?);
        let promotion = template.promotions.iter().find(|promotion| promotion.has_same_path(found))?;

        let statements = promotion.additions(&|shape| self.suits_all(field, shape))?;
        Some(TemplateColumn { template: template.table.display(), statements })
    }
}
