//! Compiles a table mapping that has expressions against its table and the types of its parameters.

use std::sync::Arc;

use oncesink_engine::internal::Explanation;
use oncesink_engine::{BadRecord, Reason, Record};

use super::{ColumnExpression, ParsedExpression};
use crate::config::{TableMappingSection, UNSUPPORTED_EXPRESSION};
use crate::declared::{DeclaredTable, TableFactory};
use crate::decode::debezium::FULL_IDENTITY;
use crate::map::mapping::Mapping;
use crate::table::column::{AcceptedValueKind, Column, Table};

/// What a mapping with expressions was compiled from.
#[derive(Debug)]
pub(crate) struct ExpressionBinding {
    /// The table as the catalog describes it, without parameter columns.
    table: Arc<dyn Table>,
    /// The table mapping as the configuration has it.
    section: TableMappingSection,
    /// Each expression, with a description that has one column for each of its parameters.
    expressions: Arc<[(ParsedExpression, Box<dyn Table>)]>,
}

impl TableFactory {
    /// Compiles a table mapping for an existing table.
    pub(crate) fn map_table(
        self,
        section: TableMappingSection,
        table: Arc<dyn Table>,
    ) -> Result<Mapping, Explanation> {
        let mut mapping = Mapping::compile(section, table)?;
        mapping.table_factory = Some(self);
        Ok(mapping)
    }

    /// Like [`TableFactory::map_table`], for a table mapping that may have expressions.
    pub(crate) fn with_expressions(
        self,
        written: TableMappingSection,
        table: Arc<dyn Table>,
        expressions: Arc<[(ParsedExpression, Box<dyn Table>)]>,
    ) -> Result<Mapping, Explanation> {
        if expressions.is_empty() {
            return self.map_table(written, table);
        }
        let mut section = written.clone();
        // An entry of `columns` that names no column of the table maps a parameter.
        section.columns.retain(|name, keys| {
            let is_column = table.columns().iter().any(|column| written.naming.matches(name, &column.name));
            let is_parameter =
                expressions.iter().any(|(one, _)| one.probe_section.columns.contains_key(name));
            keys.value.sql.is_none() && (is_column || !is_parameter || keys.value.add)
        });

        let (mut extended, mut compiled) = (self.copy(&*table), Vec::new());
        for (expression, parameters) in expressions.iter() {
            let first = extended.columns().len();
            extended = (self.extended)(&*extended, self.copy(&**parameters));
            let columns = extended.columns_mut().ok_or_else(|| expression.mistake(UNSUPPORTED_EXPRESSION))?;
            let computed = &mut columns[expression.column];
            let Column { name, required, .. } = computed.clone();
            (computed.takes, computed.required, computed.not_null) =
                (AcceptedValueKind::Generated, false, false);
            for column in &mut columns[first..] {
                let keys = expression.probe_section.columns.get(&column.name).cloned();
                column.name = format!("{name}(:{})", column.name);
                // Whether NULL gives NULL is up to the expression.
                (column.required, column.not_null) = (required, false);
                section.columns.extend(keys.map(|keys| (column.name.clone(), keys)));
            }
            let pieces = expression.pieces.iter();
            compiled.push(ColumnExpression {
                column: expression.column,
                parameters: first..columns.len(),
                pieces: pieces.map(|(text, nth)| (text.clone(), nth.map(|nth| first + nth))).collect(),
            });
            refuse_identifying_column(expression, &written, &*table)?;
        }

        let mut mapping = Mapping::compile(section, Arc::from(extended))?;
        mapping.merge.expressions = compiled;
        mapping.table_factory = Some(self);
        if let Some(newer) = &written.newer
            && mapping.merge.version.is_some_and(|version| mapping.merge.is_parameter(version))
        {
            let message = "only an expression reads this field; map it to a column of its own";
            return Err(newer.mistake(&format!("newer = {:?}: {message}", newer.value)).into());
        }
        mapping.binding = Some(ExpressionBinding { table, section: written, expressions });
        mapping.choose_nullable_cells();
        mapping.choose_zone_checks();
        Ok(mapping)
    }

    /// Compiles a mapping again, for another description of its table and with other options.
    pub(crate) fn recompile(
        self,
        mapping: &Mapping,
        section: TableMappingSection,
        table: Arc<dyn Table>,
    ) -> Result<Mapping, Explanation> {
        match &mapping.binding {
            Some(binding) => self.with_expressions(section, table, Arc::clone(&binding.expressions)),
            None => self.map_table(section, table),
        }
    }

    fn copy(self, table: &dyn Table) -> Box<dyn Table> {
        (self.extended)(table, (self.table)(&DeclaredTable::default()))
    }
}

/// Rejects an expression for a key column or a version. The records of a batch are folded by these values,
/// before the database has evaluated anything.
fn refuse_identifying_column(
    expression: &ParsedExpression,
    section: &TableMappingSection,
    table: &dyn Table,
) -> Result<(), String> {
    let is_it = |name: &String| section.naming.matches(name, &table.columns()[expression.column].name);
    let uses_primary_key = section.key.is_empty() && section.mode.folds();
    let key = if uses_primary_key { table.primary_key() } else { section.key.clone() };
    let role = if key.iter().any(is_it) {
        "a key column"
    } else if section.newer.as_ref().is_some_and(|newer| is_it(&newer.value)) {
        "the column of newer"
    } else {
        return Ok(());
    };
    Err(expression.mistake(&format!(
        "{role} cannot have an expression, because records are compared by it before they reach the database. \
         Map a field to it, or write the whole statement with the option sql of the table mapping"
    )))
}

impl Mapping {
    /// Returns the table as the catalog describes it, without parameter columns.
    pub(crate) fn real_table(&self) -> &Arc<dyn Table> {
        self.binding.as_ref().map_or(&self.table, |binding| &binding.table)
    }

    /// Returns the options that [`TableFactory::recompile`] needs to give the same mapping.
    pub(crate) fn written_section(&self) -> &TableMappingSection {
        self.binding.as_ref().map_or(&self.section, |binding| &binding.section)
    }

    /// Returns the names of the columns that have an expression.
    pub(crate) fn computed_columns(&self) -> impl Iterator<Item = &str> {
        self.merge.expressions.iter().map(|expression| self.table.columns()[expression.column].name.as_str())
    }

    /// Rejects a row that has only some parameters of an expression. Leaving the column unchanged would make
    /// it stale, and folding could combine the parameters of different records. `is_partial` says that the
    /// source of a change event has omitted a value.
    #[inline]
    pub(crate) fn check_parameters(
        &self,
        record: &Record<'_>,
        is_partial: bool,
        has_value: impl Fn(usize) -> bool,
    ) -> Result<(), Box<BadRecord>> {
        for ColumnExpression { column, parameters, .. } in &self.merge.expressions {
            if let Some(missing) = parameters.clone().find(|parameter| !has_value(*parameter))
                && parameters.clone().any(&has_value)
            {
                let fix = if is_partial {
                    &format!("If the source omitted it as a large value, set {FULL_IDENTITY}")
                } else {
                    "Set optional = true in columns.<parameter> to pass NULL instead"
                };
                let message = format!(
                    "{}: the record has no value for this parameter, while another parameter of the expression \
                     has a value or is optional. {fix}",
                    self.table.columns()[missing].name
                );
                return Err(Box::new(self.bad_record(record, Reason::MissingField, message, Some(*column))));
            }
        }
        Ok(())
    }
}
