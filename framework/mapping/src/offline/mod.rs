//! Runs table mappings without a database. It reads tables from SQL, shows what records would do to them, and
//! proposes a table for a sample of records.
//!
//! Invariant: values are checked by the connector's own encoder, so the result agrees with that of a real
//! run.

mod decoded;
mod effects;
mod propose;
mod validate;

use std::sync::Arc;

use oncesink_engine::internal::names;
use oncesink_engine::{Account, Batch, Record, SinkError};

pub use self::decoded::DecodedRecord;
pub use self::effects::RowEffect;
pub use self::propose::{ProposalRequest, TableProposal, toml_string};
pub use self::validate::MappingValidation;
use crate::batch::encode::{EncodedBatch, SinkMappings};
use crate::config::template::TableName;
use crate::config::{ConfiguredTableMappings, TableMappingSection, TableSinkConfig, WriteMode};
pub use crate::ddl::generated_key::{generated_key, with_primary_key};
pub use crate::ddl::limits::FEWER_COLUMNS;
pub use crate::ddl::needed::{DdlPlan, ExistingPrimaryKey};
pub use crate::ddl::survey::{FieldSurvey, TemplateColumn};
pub use crate::ddl::template::TestedTemplate;
pub use crate::declared::parse::tables;
pub use crate::declared::{DeclarableTable, DeclaredColumn, DeclaredTable, DeclaredType, TableFactory};
use crate::dialect::SqlDialect;
use crate::map::expression::ParsedExpression;
use crate::map::table_state::TableObstacle;
pub use crate::replica::source::UNDECIDED_DELETES;
use crate::route::topic::TableRoute;
pub use crate::sink::ddl_plan::{read_ddl_plan, read_named_tables};
pub use crate::sink::read_once::read_each_table_once;
use crate::statement::Statement;
use crate::table::column::Table;

/// The operations of a connector that need no database. The errors are messages for the user.
pub trait OfflineConnector {
    /// Returns the dialect of the database that the connector writes to.
    fn dialect(&self) -> &'static SqlDialect;

    /// Finds the mistakes in a sink's table mappings that no table could make right.
    fn validate(&self, keys: &ConfiguredTableMappings) -> MappingValidation;

    /// Returns what the records of one topic would do to these tables.
    fn trial(
        &self,
        keys: &ConfiguredTableMappings,
        tables: &[DeclaredTable],
        topic: &str,
        records: &[Record<'_>],
    ) -> Result<DryRun, String>;

    /// Encodes a batch of one topic for these tables, exactly as a sink would before its transaction.
    fn encode(
        &self,
        _keys: &ConfiguredTableMappings,
        _tables: &[DeclaredTable],
        _topic: &str,
        _batch: &Batch,
    ) -> Result<Result<EncodedBatch, SinkError>, String> {
        Err("this connector cannot encode records without a database".to_owned())
    }

    /// Proposes a table and a table mapping for the records of one topic.
    fn propose(&self, request: &ProposalRequest<'_>, records: &[Record<'_>])
    -> Result<TableProposal, String>;

    /// Returns the name and the `CREATE TABLE` statement of each table for which these records have rows. The
    /// column types come from the records' schema, as with `create = true`, or otherwise from their values.
    fn ddl(
        &self,
        keys: &ConfiguredTableMappings,
        topic: &str,
        records: &[Record<'_>],
    ) -> Result<Vec<(String, String)>, String>;
}

/// The result of running a sample of records through their table mappings without a database.
#[derive(Debug)]
pub struct DryRun {
    /// For each record, the changes that it makes or the reason why it is bad.
    pub effects: Vec<Result<Vec<RowEffect>, SinkError>>,
    /// The report on which of the configured field paths the records have.
    pub account: Account,
    /// The aspects of the mappings that cannot be checked without the database.
    pub unknown: Vec<String>,
    /// The warnings about the options of the mappings.
    pub warnings: Vec<String>,
}

impl OfflineConnector for TableFactory {
    fn dialect(&self) -> &'static SqlDialect {
        self.dialect
    }

    fn validate(&self, keys: &ConfiguredTableMappings) -> MappingValidation {
        validate::validate(self, keys)
    }

    fn trial(
        &self,
        keys: &ConfiguredTableMappings,
        tables: &[DeclaredTable],
        topic: &str,
        records: &[Record<'_>],
    ) -> Result<DryRun, String> {
        let mut mappings = self.compile(keys, tables, topic, records)?;
        let unknown = mappings.all_of(topic).into_iter().flatten().flat_map(effects::unknown).collect();
        if let Some(foreseen) = mappings.foresee(records).map_err(|failure| failure.message)? {
            mappings = foreseen.sink;
        }

        // The other warnings of a running sink depend on the database.
        let compiled = mappings.all_of(topic).unwrap_or_default();
        let warnings = compiled.iter().flat_map(|mapping| mapping.option_warnings()).collect();

        Ok(DryRun {
            warnings,
            effects: mappings.effects(topic, records),
            account: mappings.account(topic, records).unwrap_or_default(),
            unknown,
        })
    }

    fn encode(
        &self,
        keys: &ConfiguredTableMappings,
        tables: &[DeclaredTable],
        topic: &str,
        batch: &Batch,
    ) -> Result<Result<EncodedBatch, SinkError>, String> {
        let records: Vec<Record<'_>> = batch.records().collect();
        let mappings = self.compile(keys, tables, topic, &records)?;
        let foreseen = mappings.foresee(&records).map_err(|failure| failure.message)?;
        Ok(foreseen.map_or(mappings, |foreseen| foreseen.sink).encode(batch))
    }

    fn propose(
        &self,
        request: &ProposalRequest<'_>,
        records: &[Record<'_>],
    ) -> Result<TableProposal, String> {
        propose::propose(self, request, records)
    }

    fn ddl(
        &self,
        keys: &ConfiguredTableMappings,
        topic: &str,
        records: &[Record<'_>],
    ) -> Result<Vec<(String, String)>, String> {
        self.sampled(keys, topic, records)
    }
}

/// Returns the table of a mapping, or `None` if it does not exist yet.
type TableLookup<'l> = &'l dyn Fn(&TableName, &TableMappingSection) -> Result<Option<Arc<dyn Table>>, String>;

impl TableFactory {
    /// Builds a table with one column of the given type, to test which values the type accepts.
    pub(crate) fn table_with_column(&self, of: &str) -> Box<dyn Table> {
        (self.table)(&DeclaredTable {
            columns: vec![DeclaredColumn::new("", of, self.dialect)],
            ..DeclaredTable::default()
        })
    }

    /// Compiles the table mappings of a topic against declared tables.
    fn compile(
        &self,
        keys: &ConfiguredTableMappings,
        tables: &[DeclaredTable],
        topic: &str,
        records: &[Record<'_>],
    ) -> Result<SinkMappings, String> {
        self.compile_with(keys, topic, records, &|name, section| {
            let is_declared = tables.iter().any(|table| table.is(name));
            match &section.create_like {
                Some(template) if !is_declared => {
                    let template = table_of(template, tables).map_err(|why| format!("create_like: {why}"))?;
                    Ok((self.copied)(&*(self.table)(template), name).map(Arc::from))
                }
                _ if !is_declared && (section.creates || section.table_pattern().is_some()) => Ok(None),
                _ => Ok(Some(Arc::from((self.table)(table_of(name, tables)?)))),
            }
        })
    }

    /// Compiles the table mappings of a topic against the tables that a function supplies. A pattern gets the
    /// tables that these records name.
    pub(crate) fn compile_with(
        &self,
        keys: &ConfiguredTableMappings,
        topic: &str,
        records: &[Record<'_>],
        tables: TableLookup<'_>,
    ) -> Result<SinkMappings, String> {
        let mut routes = Vec::new();
        for (name, section) in keys.sections(topic) {
            routes.push(self.route(section, tables, topic).map_err(|error| format!("{name}: {error}"))?);
        }

        let mut mappings = SinkMappings::default();
        mappings.add_sections(topic, routes);
        mappings.with_tables_of(topic, records, |section| self.route(section, tables, topic))
    }

    pub(crate) fn route(
        &self,
        section: TableMappingSection,
        tables: TableLookup<'_>,
        topic: &str,
    ) -> Result<TableRoute, String> {
        if section.write_mode == WriteMode::Skip {
            return Ok(TableRoute::Skip(section.when));
        }

        let table = match &section.sql {
            Some(sql) => {
                let statement = Statement::of(&sql.value, &section, self.dialect)
                    .map_err(|error| sql.mistake(&format!("sql: {error}")))?;
                Arc::from((self.table)(&DeclaredTable::from_statement(&statement, &section, self.dialect)))
            }
            None => {
                let name = section.table(topic)?;
                if section.is_pattern() {
                    return self.map_absent_table(section, name);
                }
                let Some(table) = tables(&name, &section)? else {
                    let is_missing = section.named_table().is_some() && !section.creates_from_schema();
                    let obstacle = is_missing.then_some(TableObstacle::Missing(None));
                    return self.map_unopened_table(section, name, obstacle);
                };
                table
            }
        };

        let with_parameters = |expression: ParsedExpression| {
            let declared =
                DeclaredTable::from_statement(&expression.probe, &expression.probe_section, self.dialect);
            (expression, (self.table)(&declared))
        };
        let expressions = ParsedExpression::all(&section, &*table, self.dialect)?;
        self.with_expressions(section, table, expressions.into_iter().map(with_parameters).collect())
            .map(TableRoute::from)
            .map_err(|why| why.text)
    }
}

fn table_of<'t>(name: &TableName, tables: &'t [DeclaredTable]) -> Result<&'t DeclaredTable, String> {
    match tables.iter().filter(|table| table.is(name)).collect::<Vec<_>>()[..] {
        [table] => table.unread.clone().map_or(Ok(table), Err),
        [] => Err(format!(
            "no CREATE TABLE declares {:?} (declared: {})",
            name.display(),
            if tables.is_empty() {
                "none".to_owned()
            } else {
                names::list(tables.iter().map(|table| table.name.as_str()))
            }
        )),
        _ => Err(format!(
            "{:?} is declared more than once; qualify it with its schema, or keep one declaration",
            name.display()
        )),
    }
}
