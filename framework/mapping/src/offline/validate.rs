//! Finds the mistakes in table mappings without knowing their tables.
//!
//! Each mapping is compiled as at a start, against a *stand-in*: a table that has exactly the columns which the
//! options name, each with a type that suits its options. The rules therefore exist only once.
//!
//! Invariant: a mapping is accepted if any table would make it valid.

use std::sync::Arc;

use oncesink_engine::internal::path::Path;

use crate::config::template::TableName;
use crate::config::{ColumnOptions, ConfiguredTableMappings, FieldPath, TableMappingSection};
use crate::declared::{DeclaredColumn, DeclaredTable, TableFactory};
use crate::dialect::capability;
use crate::dialect::types::{ColumnType, KEY_LENGTH};
use crate::map::mapping::{Mapping, required_capabilities};
use crate::route::topic::TableRoute;

/// The types that are tried for a column, in order. The first also suits a key, a version and a total.
const TYPES: [ColumnType; 7] = [
    ColumnType::Integer,
    ColumnType::Text,
    ColumnType::Instant,
    ColumnType::Date,
    ColumnType::Time,
    ColumnType::Bytes,
    ColumnType::Json,
];

/// The name of a primary key that no option names.
const UNNAMED_KEY: &str = "KEY_COLUMN";

/// What is wrong with the table mappings of a sink. Each message begins with the name of its mapping.
#[derive(Debug, Default)]
pub struct MappingValidation {
    /// The first mistake of each mapping, for which a start would be refused.
    pub mistakes: Vec<String>,
    /// The warnings about the options of the other mappings.
    pub warnings: Vec<String>,
}

pub(super) fn validate(factory: &TableFactory, keys: &ConfiguredTableMappings) -> MappingValidation {
    let mut found = MappingValidation::default();
    for (topic, name, section) in keys.all_sections() {
        let (list, messages) = match factory.compile_without_table(section, topic) {
            Ok(route) => {
                let warnings = route.mapping().into_iter().flat_map(Mapping::option_warnings);
                (&mut found.warnings, warnings.collect())
            }
            Err(mistake) => (&mut found.mistakes, vec![mistake]),
        };

        // Several topics can share a mapping.
        for message in messages.into_iter().map(|message| format!("{name}: {message}")) {
            if !list.contains(&message) {
                list.push(message);
            }
        }
    }
    found
}

impl TableFactory {
    fn compile_without_table(
        &self,
        mut section: TableMappingSection,
        topic: &str,
    ) -> Result<TableRoute, String> {
        // A pattern is compiled like the name of one table.
        section.check_table_pattern()?;
        section = section.for_any_table();

        // A stand-in has no further indexes, so only the support for that option is checked.
        if !section.accept_unique_indexes.is_empty() {
            capability::check(self.dialect, section.mode, &required_capabilities(&section))?;
            section.accept_unique_indexes.clear();
        }

        // Only the server tells whether its JSON is that of MariaDB, into which fields can be merged.
        let json = self.table_with_column(&ColumnType::Json.name(self.dialect));
        let stores_text =
            section.column_for_unknown_fields().is_some_and(|name| section.stores_json_text(name));
        section.merges_unknown_fields &= stores_text || json.refuses_merging(0).is_none();

        let compile = |key: &[String]| {
            let table = |name: &TableName, section: &TableMappingSection| {
                Ok(Some(Arc::from((self.table)(&self.stand_in(name, section, key)))))
            };
            self.route(section.clone(), &table, topic)
        };
        if !section.key.is_empty() || !section.mode.folds() {
            return compile(&section.key);
        }

        // The primary key may be any column, including one with an entry in `columns`.
        compile(&[UNNAMED_KEY.to_owned()]).or_else(|mistake| {
            section.columns.keys().find_map(|name| compile(std::slice::from_ref(name)).ok()).ok_or(mistake)
        })
    }

    fn stand_in(&self, name: &TableName, section: &TableMappingSection, key: &[String]) -> DeclaredTable {
        let mut table = DeclaredTable::named(name);
        table.primary = key.iter().map(|column| section.naming.column_name(column)).collect();

        for named in section.named_columns().chain(key.iter().map(String::as_str)) {
            let column = section.naming.column_name(named);
            if table.columns.iter().any(|known| section.naming.matches(named, &known.name)) {
                continue;
            }

            let of = self.suitable_type(section, named);
            let type_name = match table.primary.contains(&column) {
                true => of.name_in_key(self.dialect, KEY_LENGTH),
                false => of.name(self.dialect),
            };
            table.columns.push(DeclaredColumn::new(&column, &type_name, self.dialect));
        }
        table
    }

    /// Returns the first type that the options of a column accept. If there is none, they contradict each other,
    /// and any type shows that.
    fn suitable_type(&self, section: &TableMappingSection, column: &str) -> ColumnType {
        if section.column_for_unknown_fields().is_some_and(|name| name == column) {
            return if section.stores_json_text(column) { ColumnType::Text } else { ColumnType::Json };
        }
        if section.soft.as_ref().is_some_and(|name| name.value == column) {
            return ColumnType::Text;
        }
        let Some(mut entry) = section.columns.get(column).cloned() else { return TYPES[0] };

        // The whole key is a source that every conversion accepts.
        let from = vec![FieldPath::Record(Path::Key(Vec::new()))];
        entry.value = ColumnOptions { from, keep: Vec::new(), sql: None, ..entry.value };
        let alone = TableMappingSection { columns: [(String::new(), entry)].into(), ..Default::default() };

        let suits = |of: &ColumnType| {
            Mapping::compile(alone.clone(), Arc::from(self.table_with_column(&of.name(self.dialect)))).is_ok()
        };
        TYPES.into_iter().find(suits).unwrap_or(TYPES[0])
    }
}
