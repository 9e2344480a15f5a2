//! Reads what a table can observe of the statements that write it.
//!
//! MySQL lists triggers only for an account with the TRIGGER privilege. For any other account, every table is
//! written as a trigger would need it. MariaDB lists them for such an account too, but without their code.

use oncesink_sql::internal::definition;
use oncesink_sql::internal::dialect::MYSQL;
use oncesink_sql::internal::sink::{NewRowRules, TableBehaviour};

use super::{CatalogTrigger, Table};
use crate::store::Tx;

/// The table must already have its definition, its columns, its unique indexes and its triggers. `rules`
/// describes the columns.
pub(super) fn of(table: &Table, mut rules: NewRowRules, tx: &Tx) -> TableBehaviour {
    let mut behaviour = TableBehaviour::default();
    behaviour.triggers = table.triggers.iter().flatten().map(CatalogTrigger::classify).collect();
    behaviour.has_hidden_triggers = table.triggers.is_none();
    behaviour.may_have_unlisted_triggers = behaviour.has_hidden_triggers && !tx.server().is_mariadb;
    behaviour.conflicts_fire_triggers = behaviour.triggers.iter().any(|trigger| trigger.on_update);
    // A search for one value of the primary key locks only the row, even if that is deleted.
    behaviour.locks_gaps = table.unique.iter().any(|index| index.name != "PRIMARY");

    for words in definition::items(&table.definition, &MYSQL) {
        let text = words.join(" ");
        let parent = referenced_table(&text).filter(|_| !tx.is_replica());
        let refers_to_itself = parent.as_ref() == Some(&table.name);
        behaviour.parents.extend(parent);
        let is_related = |word: &&str| ["PRIMARY", "UNIQUE", "AUTO_INCREMENT", "nextval"].contains(word);
        if refers_to_itself || words.iter().any(is_related) {
            behaviour.related_columns.extend(MYSQL.columns_named_in(&text, &table.columns));
        }
        if words.iter().any(|word| ["AUTO_INCREMENT", "nextval"].contains(word)) {
            behaviour.sequence_columns.extend(MYSQL.columns_named_in(words[0], &table.columns));
        }
        behaviour.other_indexes.extend(ordinary_index(table, &words));
        // MariaDB marks a JSON column with a check, which its default always passes.
        let expressions = MYSQL.row_expressions(&text).concat();
        if words.first().is_some_and(|name| expressions != format!("json_valid {name} ")) {
            behaviour.checked_columns.extend(MYSQL.columns_named_in(&expressions, &table.columns));
            rules.checks.push(expressions);
        }
    }

    behaviour.columns_with_default.clone_from(&rules.with_default);
    behaviour.not_null_columns.clone_from(&rules.not_null);
    behaviour.insert_triggers = rules.insert_triggers(&MYSQL, &table.columns, &behaviour);
    behaviour
}

/// Returns the columns of an item such as ``KEY `by_day` (`day`,`note`(10))``, unless the server ignores that
/// index.
fn ordinary_index(table: &Table, words: &[&str]) -> Option<Vec<String>> {
    let ["KEY", _name, columns, options @ ..] = words else { return None };
    if options.iter().any(|option| *option == "IGNORED" || option.ends_with(" INVISIBLE */")) {
        return None;
    }

    let name_of = |part: &Vec<&str>| {
        let column = part
            .first()
            .filter(|word| word.starts_with('`'))
            .and_then(|word| MYSQL.columns_named_in(word, &table.columns).pop());
        column.map(|column| table.columns[column].name.clone()).unwrap_or_default()
    };
    Some(definition::items(columns, &MYSQL).iter().map(name_of).collect())
}

/// Returns the name of the table that the definition of a foreign key refers to, without its database.
fn referenced_table(item: &str) -> Option<String> {
    let tokens = MYSQL.tokens(item).filter(|token| !token.is_space_or_comment()).map(|token| token.text);
    let name = tokens.skip_while(|text| *text != "REFERENCES").take_while(|text| *text != "(").last()?;
    Some(name.trim_matches('`').replace("``", "`"))
}
