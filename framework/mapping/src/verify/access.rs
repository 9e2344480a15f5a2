//! Works out what a table mapping can do to the rows that other sinks have written.

use oncesink_engine::internal::store::events::TableAccess;

use crate::dialect::SqlDialect;
use crate::dialect::tokens::SqlTokenKind;
use crate::dialect::writes::unquoted_name;
use crate::map::mapping::{Mapping, TombstonePolicy};

pub(super) fn mapping_access(mapping: &Mapping) -> TableAccess {
    if let Some(sql) = &mapping.section.sql {
        let written = &mapping.section.written_tables;
        let access = mapping.table.dialect().map(|dialect| statement_access(&sql.value, dialect));
        return match access {
            Some(TableAccess::SqlNaming(_)) if !written.is_empty() => {
                TableAccess::SqlNaming(written.iter().map(|table| table.to_lowercase()).collect())
            }
            _ => TableAccess::AnyTable,
        };
    }
    let may_delete = mapping.section.deletes() || mapping.tombstones == TombstonePolicy::Delete;
    if may_delete || mapping.mode.folds() || mapping.replaces() {
        TableAccess::Changes(mapping.table.display())
    } else {
        TableAccess::Inserts(mapping.table.display())
    }
}

/// Returns the names among which the targets of a custom statement must be. It leaves out string literals and
/// comments.
pub fn statement_access(statement: &str, dialect: &SqlDialect) -> TableAccess {
    let mut tokens = dialect.tokens(statement).filter(|token| token.kind != SqlTokenKind::Blank);
    let verb = tokens.next().map(|token| token.text.to_lowercase());
    let end_of_targets: &[&str] = match verb.as_deref() {
        Some("insert" | "replace") => &["(", "values", "select", "set"],
        Some("update") => &["set"],
        Some("delete") => &["where"],
        Some("with" | "merge") => &[],
        _ => return TableAccess::AnyTable,
    };

    let mut names = Vec::new();
    let mut depth = 0;
    for token in tokens {
        let text = token.text.to_lowercase();
        if depth == 0 && end_of_targets.contains(&text.as_str()) {
            break;
        }
        match token.kind {
            SqlTokenKind::ExecutableComment => return TableAccess::AnyTable,
            SqlTokenKind::Word if !["into", "from"].contains(&text.as_str()) => names.push(text),
            SqlTokenKind::Quoted => names.extend(unquoted_name(&text)),
            _ if text == "(" => depth += 1,
            _ if text == ")" => depth -= 1,
            _ => {}
        }
    }

    if names.is_empty() { TableAccess::AnyTable } else { TableAccess::SqlNaming(names) }
}
