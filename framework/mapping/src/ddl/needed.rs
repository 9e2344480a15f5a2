//! Finds the DDL that a person has to run before some records can be written: missing tables, missing columns
//! and wider types.
//!
//! Invariant: the statements work in the order in which they are returned, even if topics share a table. What a
//! sink creates or adds by itself is left out.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use oncesink_engine::internal::members::NamedTable;
use oncesink_engine::internal::names;
use oncesink_engine::internal::sink::RecordJudgement;
use oncesink_engine::{BadRecord, Diagnostic, Reason, Record};

use super::advice::ColumnAdvice;
use super::columns::ColumnTypeEvidence;
use super::missing::GuessedColumns;
use super::new_columns::CopyAddition;
use super::sql::{NewColumn, TableLayout, comment};
use super::survey::FieldSurvey;
use super::template::TestedTemplate;
use super::{column_inputs, limits, unfilled};
use crate::batch::encode::SinkMappings;
use crate::config::naming::suggests_identifier;
use crate::config::template::TableName;
use crate::config::{ConfiguredTableMappings, TableMappingSection, TableSinkConfig};
use crate::declared::TableFactory;
use crate::decode::arena::RecordArena;
use crate::decode::document::JsonNode;
use crate::decode::text::TextFormat;
use crate::map::mapping::{Mapping, UnknownFieldPolicy};
use crate::map::{messages, projection};
use crate::route::router::RecordRouter;
use crate::route::step::RowAction;
use crate::route::topic::TopicRoutes;
use crate::row::RowBuilder;
use crate::table::column::{Column, Table};

/// If more waiting rows than this all fail, the producer has probably changed.
const OUTLIERS_MAX: usize = 10;

/// The primary key of a table that exists.
#[derive(Debug)]
pub struct ExistingPrimaryKey {
    pub(crate) columns: Vec<String>,
    /// Whether a sequence or AUTO_INCREMENT fills one of these columns.
    pub(crate) is_generated: bool,
}

/// The tables of a sink, together with the statements that the records seen so far need.
pub trait DdlPlan: Any + Send + Sync {
    /// Returns the tables that these records name, and that [`read_named_tables`] must look up before the
    /// plan covers the records.
    ///
    /// [`read_named_tables`]: crate::offline::read_named_tables
    fn named_tables(&self, topic: &str, records: &[Record<'_>]) -> Vec<NamedTable>;

    /// Returns the columns of the table that the configuration calls `table`, or `None` if it does not exist.
    fn columns(&self, table: &str) -> Option<Vec<Column>>;

    /// Returns the primary key of that table, if it has one.
    fn primary_key(&self, table: &str) -> Option<ExistingPrimaryKey>;

    /// Returns the plan that also covers these records of a topic. Records that are not waiting to be written
    /// only give the types for the tables and columns that the configuration names.
    fn with_records(
        &self,
        topic: &str,
        records: &[Record<'_>],
        are_waiting: bool,
    ) -> Result<Box<dyn DdlPlan>, String>;

    /// Returns the statements, each with its comments and its semicolon. The comments do not suggest dead
    /// letters to a sink that already saves them.
    fn statements(&self, saves_dead_letters: bool) -> Vec<String>;

    /// Returns whether one of the statements, or a decision about one, removes this problem of a record that
    /// the plan covers.
    fn removes(&self, problem: &BadRecord) -> bool;

    /// Judges records as if the missing tables and columns had been added. Returns `None` if a mapping would
    /// still not fit its table.
    fn judge(&self, topic: &str, records: &[Record<'_>]) -> Option<Vec<RecordJudgement>>;

    /// Returns the warnings about columns: those that these records leave empty although some of their fields
    /// have none, those that a template lacks, and those that only the options of a pattern have.
    fn column_warnings(&self, topic: &str, records: &[Record<'_>]) -> Vec<Diagnostic>;

    /// Returns the templates of all mappings with `create_like`. One may appear several times.
    fn templates(&self) -> Vec<&TestedTemplate>;

    /// Returns whether the records of a topic name their tables.
    fn has_table_pattern(&self, topic: &str) -> bool;

    /// Begins a survey for each mapping of a topic that collects unknown fields. `promoted` has the fields
    /// that are to get their own columns.
    fn field_surveys(
        &self,
        topic: &str,
        records: &[Record<'_>],
        promoted: &[String],
    ) -> Result<Vec<Box<dyn FieldSurvey>>, String>;
}

/// Returns the table of a mapping, unless it has none or a whole pattern of them.
pub(crate) fn table_name(section: &TableMappingSection, topic: &str) -> Option<TableName> {
    section.table(topic).ok().filter(|_| section.has_table() && !section.is_pattern())
}

/// Implements [`DdlPlan`].
pub(crate) struct PlannedTables {
    pub(super) factory: TableFactory,
    pub(crate) config: Arc<ConfiguredTableMappings>,
    pub(super) requires_primary_key: bool,
    /// Whether the sink creates no further tables for its patterns.
    pub(crate) has_reached_limit: bool,
    /// The tables as they are after the additions, by their names in the configuration.
    pub(crate) tables: HashMap<TableName, Arc<dyn Table>>,
    /// The qualified name of each table that the database lacks. A table of a pattern that is in neither map
    /// cannot be written, and gets no statement.
    pub(crate) vacancies: HashMap<TableName, TableName>,
    /// Whether the schemas of the missing tables are missing too, as far as the plan may create them.
    pub(crate) missing_schemas: HashMap<Option<String>, bool>,
    /// The existing tables of patterns that have been read.
    pub(crate) members: BTreeSet<NamedTable>,
    /// The templates, by the topic and the index of their mapping.
    pub(crate) templates: BTreeMap<(String, usize), Arc<TestedTemplate>>,
    /// The copies that have rows.
    pub(crate) filled_copies: HashSet<TableName>,
    /// The qualified names of the tables to which the sink has written.
    pub(crate) used_tables: Arc<BTreeSet<String>>,
    /// The statements that create tables and add columns.
    pub(super) additions: Vec<String>,
    pub(super) guesses: Vec<GuessedColumns>,
    /// The advice for each column that some value does not fit, by its qualified name.
    advice: BTreeMap<String, ColumnAdvice>,
    /// The problems for which there is a statement.
    removed_problems: HashSet<ProblemKind>,
}

/// The index of a mapping and, for a pattern, one of its tables.
type MappingId = (usize, Option<TableName>);

/// The table, the column and the reason of a bad record.
type ProblemKind = (String, String, Reason);

impl DdlPlan for PlannedTables {
    fn named_tables(&self, topic: &str, records: &[Record<'_>]) -> Vec<NamedTable> {
        // A mistake in the mappings is reported when the plan is extended.
        let mappings = self.factory.without_tables(&self.config, topic, &[], &|_| Vec::new());
        mappings.map(|mappings| mappings.named_tables(records)).unwrap_or_default()
    }

    fn columns(&self, table: &str) -> Option<Vec<Column>> {
        Some(self.table_named(table)?.columns().to_vec())
    }

    fn primary_key(&self, table: &str) -> Option<ExistingPrimaryKey> {
        let table = self.table_named(table)?;
        let columns = table.primary_key();
        let mut generated = table.behaviour().sequence_columns.iter().map(|index| &table.columns()[*index]);
        let is_generated = generated.any(|column| columns.contains(&column.name));
        (!columns.is_empty()).then_some(ExistingPrimaryKey { columns, is_generated })
    }

    fn with_records(
        &self,
        topic: &str,
        records: &[Record<'_>],
        are_waiting: bool,
    ) -> Result<Box<dyn DdlPlan>, String> {
        let mut plan = Self {
            config: Arc::clone(&self.config),
            tables: self.tables.clone(),
            vacancies: self.vacancies.clone(),
            missing_schemas: self.missing_schemas.clone(),
            members: self.members.clone(),
            templates: self.templates.clone(),
            guesses: self.guesses.clone(),
            filled_copies: self.filled_copies.clone(),
            used_tables: Arc::clone(&self.used_tables),
            additions: self.additions.clone(),
            advice: self.advice.clone(),
            removed_problems: self.removed_problems.clone(),
            ..*self
        };

        let primary_key = |name: &TableName| self.tables.get(name).map(|table| table.primary_key());
        let mappings = self
            .factory
            .without_tables(&self.config, topic, records, &|name| primary_key(name).unwrap_or_default())?;
        let routes = mappings.topic(topic).map_err(|failure| failure.message)?;
        let with_records = routes.mappings_with_records(records);

        let mut can_continue = true;
        for (mapping, records) in &with_records {
            // A table of a pattern holds only its own records.
            can_continue &= plan.add_configured(topic, routes, mapping, records)
                || mapping.section.table_pattern().is_some();
        }

        if !can_continue || !are_waiting {
            return Ok(Box::new(plan));
        }

        // Each mapping is compiled anew, because it must see the columns that the previous one has added.
        let mut written = plan.written_records(topic, records)?;
        for (mapping, records) in &with_records {
            let wanted = id_of(mapping);
            let written = written.remove(&wanted).unwrap_or_default();
            plan.make_room(topic, &wanted, records, &written)?;
        }
        Ok(Box::new(plan))
    }

    fn removes(&self, problem: &BadRecord) -> bool {
        let place = problem.table.clone().zip(problem.column.clone());
        place.is_some_and(|(table, column)| self.removed_problems.contains(&(table, column, problem.reason)))
    }

    fn judge(&self, topic: &str, records: &[Record<'_>]) -> Option<Vec<RecordJudgement>> {
        let mappings = self.compile(topic, records).ok()?;
        let foreseen = mappings.foresee(records).ok()?;
        let mappings = foreseen.map_or(mappings, |foreseen| foreseen.sink);

        // A table is only proposed if it could be inferred, and its absence is reported once.
        let lacks_table = |mapping: &&Mapping| !mapping.is_open() && !mapping.section.creates_from_schema();
        if mappings.all_of(topic)?.iter().any(lacks_table) { None } else { mappings.judge(topic, records) }
    }

    fn column_warnings(&self, topic: &str, records: &[Record<'_>]) -> Vec<Diagnostic> {
        // The check of the target reports a mapping that does not fit its table.
        let Ok(mappings) = self.compile(topic, records) else { return Vec::new() };
        let mut warnings =
            mappings.topic(topic).map(|routes| unfilled::warnings(routes, records)).unwrap_or_default();

        warnings.extend(self.outdated_template_warning(topic, records));
        warnings.extend(self.unused_entry_warnings(topic));
        warnings
    }

    fn templates(&self) -> Vec<&TestedTemplate> {
        self.templates.values().map(|template| &**template).collect()
    }

    fn has_table_pattern(&self, topic: &str) -> bool {
        self.config.sections(topic).iter().any(|(_, section)| section.is_pattern())
    }

    fn field_surveys(
        &self,
        topic: &str,
        records: &[Record<'_>],
        promoted: &[String],
    ) -> Result<Vec<Box<dyn FieldSurvey>>, String> {
        if self
            .config
            .sections(topic)
            .iter()
            .all(|(_, section)| section.column_for_unknown_fields().is_none())
        {
            return Ok(Vec::new());
        }

        let surveys = self.surveys(topic, records, promoted)?.into_iter();
        Ok(surveys.map(|survey| Box::new(survey) as Box<dyn FieldSurvey>).collect())
    }

    fn statements(&self, saves_dead_letters: bool) -> Vec<String> {
        let advice = self.advice.iter().map(|(column, advice)| advice.script(column, saves_dead_letters));
        let guesses = self.guesses.iter().filter_map(GuessedColumns::script);
        self.additions.iter().cloned().chain(guesses).chain(advice).collect()
    }
}

impl PlannedTables {
    /// Returns a plan without tables and statements.
    pub(crate) fn new(
        factory: TableFactory,
        config: ConfiguredTableMappings,
        requires_primary_key: bool,
    ) -> Self {
        Self {
            factory,
            config: Arc::new(config),
            requires_primary_key,
            has_reached_limit: false,
            tables: HashMap::new(),
            vacancies: HashMap::new(),
            missing_schemas: HashMap::new(),
            members: BTreeSet::new(),
            templates: BTreeMap::new(),
            guesses: Vec::new(),
            filled_copies: HashSet::new(),
            used_tables: Arc::default(),
            additions: Vec::new(),
            advice: BTreeMap::new(),
            removed_problems: HashSet::new(),
        }
    }

    /// Adds the table or the columns that a mapping names, and without which it cannot write.
    ///
    /// If their types cannot be inferred, adds a comment with the reason and returns `false`. The caller must
    /// then stop, because a mapping does not compile without its columns.
    fn add_configured(
        &mut self,
        topic: &str,
        routes: &TopicRoutes,
        mapping: &Mapping,
        records: &[Record<'_>],
    ) -> bool {
        let section = &mapping.section;
        let Some(name) = table_name(section, topic) else { return true };
        let missing = self.tables.get(&name).map(|table| missing_columns(section, &**table));

        if section.create_like.is_some() && missing.is_none() {
            if self.vacancies.contains_key(&name) {
                self.copy_template(topic, section, name);
            }
            return true;
        }

        let is_named = section.named_table().is_some();
        let needs_nothing = if is_named { !self.vacancies.contains_key(&name) } else { section.creates };
        if missing.as_ref().map_or(needs_nothing, Vec::is_empty) {
            return true;
        }

        // A field that was only null can be collected until its type is known.
        let collects_fields = section.column_for_unknown_fields().is_some();
        let mut sampled = match self.factory.sampled_layout(routes, mapping, records, collects_fields) {
            Ok(Some(sampled)) => sampled,
            Ok(None) => return true,
            Err(why) => {
                let table = name.display();
                let sentence = format!("No SQL is proposed for table {table} of topic {topic}: {why}.");
                self.additions.push(comment(&sentence));
                return false;
            }
        };

        // A pattern does not create a table a second time.
        let is_dropped = is_named && self.is_dropped(&name);
        match missing {
            Some(missing) => {
                sampled.layout.columns.retain(|column| missing.contains(&column.name));
                self.add_columns(&name, sampled.layout.columns);
            }
            None if section.creates && !is_dropped && !sampled.lacks_schema && !self.has_reached_limit => {}
            None => self.create_table(topic, section, name, sampled),
        }
        true
    }

    fn table_named(&self, table: &str) -> Option<&dyn Table> {
        self.tables.iter().find(|(name, _)| name.display() == table).map(|(_, table)| &**table)
    }

    fn add_columns(&mut self, name: &TableName, columns: Vec<NewColumn>) {
        let Some(table) = self.tables.get_mut(name).filter(|_| !columns.is_empty()) else { return };
        let dialect = self.factory.dialect;
        let layout = TableLayout { columns, ..TableLayout::default() };
        let existing: Vec<&str> = table.columns().iter().map(|column| column.name.as_str()).collect();
        let refusal = limits::refusal_comment(&layout, None, &existing, dialect);
        self.additions.push(refusal + &layout.add(&table.sql(), dialect));
        let added = (self.factory.table)(&layout.declared(name, dialect));
        *table = Arc::from((self.factory.extended)(&**table, added));
    }

    pub(super) fn compile(&self, topic: &str, records: &[Record<'_>]) -> Result<SinkMappings, String> {
        self.factory.compile_with(&self.config, topic, records, &|name, section| {
            Ok(self.table_or_copy(topic, name, section))
        })
    }

    /// Returns the records from which each mapping writes a row. In a long list of mappings, each must not
    /// route the records of all others again.
    fn written_records<'r>(
        &self,
        topic: &str,
        records: &[Record<'r>],
    ) -> Result<HashMap<MappingId, Vec<Record<'r>>>, String> {
        let mappings = self.compile(topic, records)?;
        let routes = mappings.topic(topic).map_err(|failure| failure.message)?;
        let arena = RecordArena::default();
        let mut router = RecordRouter::new(routes, &arena);

        let mut written = HashMap::<_, Vec<_>>::new();
        for record in records {
            let mut writers = HashSet::new();
            let _ = router.route(record, &mut |step| {
                writers.extend((step.action == RowAction::Write).then(|| id_of(step.mapping)));
                Ok(())
            });
            writers.into_iter().for_each(|id| written.entry(id).or_default().push(*record));
        }
        Ok(written)
    }

    /// Adds and widens the columns that the records need in the table of one mapping. `written` are those of
    /// them from which it writes a row.
    fn make_room(
        &mut self,
        topic: &str,
        wanted: &MappingId,
        records: &[Record<'_>],
        written: &[Record<'_>],
    ) -> Result<(), String> {
        let mappings = self.compile(topic, records)?;
        let routes = mappings.topic(topic).map_err(|failure| failure.message)?;
        let mapping = routes.mappings().find(|mapping| id_of(mapping) == *wanted && mapping.is_open());
        let Some(mapping) = mapping else { return Ok(()) };
        // A copy that the sink has yet to create cannot be altered.
        let name = table_name(&mapping.section, topic).filter(|name| self.tables.contains_key(name));
        let Some(name) = name else { return Ok(()) };

        let arena = RecordArena::default();
        let mut unknown = self.examine(routes, mapping, written, &arena);
        if let Some(TextFormat::Csv(csv)) = &mapping.section.text {
            csv.add_types(&mut unknown.rows, records, suggests_identifier, &arena);
        }

        // A column with a similar name needs an option, which the record's error names.
        let has_column = |field: &str| {
            let mut columns = mapping.table.columns().iter();
            unknown.flattened.contains(field)
                || columns.any(|column| {
                    column.name == field || messages::naming_option(field, &column.name).is_some()
                })
        };

        let factory = self.factory;
        let by_value = |values: &[JsonNode<'_>], is_debezium| factory.type_of(values, is_debezium, false);
        let mut evidence =
            ColumnTypeEvidence { rows: unknown.rows, by_value: Some(&by_value), ..column_inputs(mapping) };
        // A schema also lists the fields that have their place.
        let declared = evidence.rows.iter().filter_map(|row| row.schema?.fields()).flatten();
        for (field, _) in declared.filter(|(field, _)| !unknown.names.contains(field)) {
            evidence.elsewhere.add(std::slice::from_ref(field));
        }

        // The error for a change event in a mapping of another format is the record's own error.
        let mut columns = evidence.field_columns(&has_column).unwrap_or_default();
        if !columns.is_empty() {
            let reported = unknown.reported.iter().filter(|(_, field)| !has_column(field));
            let table = mapping.table.display();
            let problems = reported.map(|(first, _)| (table.clone(), first.clone(), Reason::UnknownField));
            self.removed_problems.extend(problems);
        }

        if mapping.section.is_copy() {
            let Some(addition) = CopyAddition::new(mapping, &unknown.whole_rows, columns) else {
                return Ok(());
            };
            let has_rows = unknown.follows_other_rows || self.filled_copies.contains(&name);
            if let Some(question) = addition.question(routes).filter(|_| has_rows) {
                self.additions.push(question.script());
                return Ok(());
            }

            self.additions.extend(has_rows.then(|| comment(&addition.warning().to_string())));
            columns = addition.into_certain_columns();
        }

        self.add_columns(&name, columns);
        Ok(())
    }

    /// Notes the columns that are too narrow, and returns the fields that are rejected for lack of a column.
    fn examine<'b>(
        &mut self,
        routes: &TopicRoutes,
        mapping: &Mapping,
        records: &[Record<'b>],
        arena: &'b RecordArena,
    ) -> RejectedFields<'b> {
        let section = &mapping.section;
        let needs_columns = mapping.unknown == UnknownFieldPolicy::Error
            && !section.adds_columns
            && section.by_name != Some(false);
        let mut rejected = RejectedFields::default();
        let mut router = RecordRouter::new(routes, arena);
        let mut row = RowBuilder::new(mapping, arena);
        let mut advice_by_column = BTreeMap::<_, ColumnAdvice>::new();
        let (mut examined_rows, mut has_fitting_row) = (0, false);
        for record in records {
            // An error here means that the record is bad for a reason that no DDL removes.
            let _ = router.route(record, &mut |step| {
                if step.action != RowAction::Write || !std::ptr::eq(step.mapping, mapping) {
                    return Ok(());
                }
                row.build(step)
                    .or_else(|bad| if RowBuilder::is_readable_after(&bad) { Ok(()) } else { Err(bad) })?;

                let mut needs_no_more = true;
                for (index, column) in mapping.table.columns().iter().enumerate() {
                    let Some(advice) = step.advice(&row, index) else { continue };
                    needs_no_more &= advice.has_statement();
                    if let Some(bad) = row.encoded(step, index).err().filter(|_| advice.has_statement()) {
                        self.removed_problems.insert((
                            mapping.table.display(),
                            column.name.clone(),
                            bad.reason,
                        ));
                    }

                    let name = format!("{}.{}", mapping.table.display(), column.name);
                    advice_by_column.entry(name).or_default().add(advice);
                }
                examined_rows += 1;
                has_fitting_row |= needs_no_more;

                let unmapped = row.unmapped_in_row();
                rejected.follows_other_rows |= unmapped.is_empty();
                if needs_columns && !unmapped.is_empty() {
                    if unmapped.iter().any(|(name, _)| !rejected.names.contains(&**name)) {
                        rejected.follows_other_rows |= !rejected.whole_rows.is_empty();
                        rejected.whole_rows.extend(step.row());
                    }
                    let mut object = String::new();
                    projection::write_object(unmapped, &mut object);
                    rejected.rows.push(JsonNode { raw: arena.keep(&object), schema: step.row_schema() });
                    rejected.names.extend(unmapped.iter().map(|(name, _)| name.to_string()));
                    let first = projection::paths(unmapped).first().map(|path| names::kept(path));
                    for (name, rest) in unmapped {
                        rejected.reported.extend(first.clone().map(|first| (first, name.to_string())));
                        if messages::flattened_column(name, rest, mapping, &row.cells).is_some() {
                            rejected.flattened.insert(name.to_string());
                        }
                    }
                }
                Ok(())
            });
        }

        // The earlier records of a table that is in use did fit.
        let may_be_outliers =
            examined_rows <= OUTLIERS_MAX && self.used_tables.contains(&mapping.table.display());
        for (name, mut advice) in advice_by_column {
            if !has_fitting_row && !may_be_outliers {
                advice.rule_out_dead_letters();
            }
            self.advice.entry(name).or_default().merge(advice);
        }
        rejected
    }
}

#[derive(Default)]
struct RejectedFields<'b> {
    /// Rows that are reduced to their fields without a column.
    rows: Vec<JsonNode<'b>>,
    /// Each row that is the first to have one of these fields, with all its fields.
    whole_rows: Vec<JsonNode<'b>>,
    /// Whether some rows lack one of these fields, and will be in the table beside those that have it.
    follows_other_rows: bool,
    /// The top-level names in these rows.
    names: HashSet<String>,
    /// Pairs the field by which a bad record is reported with each of the names in its row.
    reported: HashSet<(String, String)>,
    /// Those of the names whose objects would fill a column with the option `flatten`.
    flattened: HashSet<String>,
}

fn id_of(mapping: &Mapping) -> MappingId {
    (mapping.section.index, mapping.section.named_table().cloned())
}

/// Returns the columns that the options of a mapping name, and that its table lacks.
fn missing_columns(section: &TableMappingSection, table: &dyn Table) -> Vec<String> {
    // With an expression, an entry of `columns` may name a parameter.
    if section.columns.values().any(|options| options.value.sql.is_some()) {
        return Vec::new();
    }
    let soft = section.soft.as_ref().map(|name| &name.value);
    let named = section.required_entries().chain(soft).chain(section.column_for_unknown_fields());
    named
        .filter(|name| !table.columns().iter().any(|column| section.naming.matches(name, &column.name)))
        .map(|name| section.naming.column_name(name))
        .collect()
}
