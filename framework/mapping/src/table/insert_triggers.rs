//! Finds the columns that make a record *complete* for a table with BEFORE INSERT triggers.
//!
//! A complete record is written with the server's own upsert, which fires these triggers. Any other record could
//! be rejected or dropped as a new row, so it updates its row without them. The analysis reads only tokens.
//! If it misses a column and the server rejects a row for that, the [search](crate::sink::Search) still
//! updates the row.
//!
//! A trigger would also take a default or an amount in the proposed row for the row's value. So a record is
//! partial if it omits or adds to any column that unknown code reads, provided that an UPDATE runs all of
//! that code too. Otherwise the update could bypass a trigger that masks values, and `check` reports the
//! conflict.

use super::behaviour::TableBehaviour;
use super::column::{AcceptedValueKind, Column};
use super::trigger::{Trigger, is_assigned};
use crate::dialect::SqlDialect;

/// What the BEFORE INSERT row triggers of a table mean for upserts.
#[derive(Clone, Debug)]
pub struct InsertTriggers {
    /// The visible triggers with unknown code that an UPDATE may not run.
    pub(crate) insert_only: Vec<String>,
    /// The columns that a complete record has.
    pub(crate) needed_columns: Vec<usize>,
    /// The columns of the new row that unknown code may read.
    pub(crate) read_columns: Vec<usize>,
    /// The same columns, except for those that default to NULL and that the code fills or masks.
    pub(crate) misleading_omissions: Vec<usize>,
}

impl InsertTriggers {
    /// Returns whether unknown code may read this column of a proposed row.
    pub fn reads(&self, column: usize) -> bool {
        self.read_columns.contains(&column)
    }
}

/// What the catalog says about the new rows of a table.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct NewRowRules {
    /// The expressions of the check constraints.
    pub checks: Vec<String>,
    /// The columns that must not be NULL, because of a constraint or a policy.
    pub not_null: Vec<usize>,
    /// The columns that have a default or are generated.
    pub with_default: Vec<usize>,
}

/// How triggers use a column of the new row. If they use it in several ways, the last variant counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum ColumnUse {
    Unused,
    Read,
    /// The code expects NULL, or it replaces the value with one that it computes from that value.
    Optional,
    Filled,
}

impl NewRowRules {
    /// Returns `None` if the table certainly has no BEFORE INSERT trigger.
    pub fn insert_triggers(
        &self,
        dialect: &SqlDialect,
        columns: &[Column],
        behaviour: &TableBehaviour,
    ) -> Option<InsertTriggers> {
        let before = behaviour.triggers.iter().filter(|trigger| trigger.is_before && trigger.is_for_each_row);
        let triggers = Vec::from_iter(before.clone().filter(|trigger| trigger.on_insert));
        if triggers.is_empty() && !behaviour.has_hidden_triggers {
            return None;
        }

        let unknown = triggers.iter().filter(|trigger| !trigger.is_timestamp);
        let insert_only =
            unknown.clone().filter(|trigger| !before.clone().any(|other| other.repeats_on_update(trigger)));
        let mut found = InsertTriggers {
            insert_only: insert_only.map(|trigger| trigger.name.clone()).collect(),
            needed_columns: self.needed_columns(dialect, columns, &triggers),
            read_columns: Vec::new(),
            misleading_omissions: Vec::new(),
        };

        for (index, column) in columns.iter().enumerate() {
            let name = column.name.to_lowercase();
            if !unknown
                .clone()
                .any(|trigger| trigger.reads_whole_row || trigger.named_columns(false).contains(&&name))
            {
                continue;
            }
            if column.takes == AcceptedValueKind::Generated {
                found.read_columns.extend(&behaviour.checked_columns);
                continue;
            }

            found.read_columns.push(index);
            let is_filled = triggers.iter().any(|trigger| trigger.named_columns(true).contains(&&name));
            if self.with_default.contains(&index) || !is_filled {
                found.misleading_omissions.push(index);
            }
        }
        Some(found)
    }

    /// Returns the columns without which a new row is likely to be rejected or dropped.
    fn needed_columns(&self, dialect: &SqlDialect, columns: &[Column], triggers: &[&Trigger]) -> Vec<usize> {
        let code = triggers
            .iter()
            .flat_map(|trigger| [";"].into_iter().chain(trigger.code.iter().map(String::as_str)));
        let code = Vec::from_iter(code);
        let checked = Vec::from_iter(
            self.checks.iter().flat_map(|check| self.needed_by_check(dialect, check, columns)),
        );
        let is_needed = |column: &usize| {
            let usage = column_use(&code, &columns[*column].name.to_lowercase());
            let needs_value = usage == ColumnUse::Read || self.not_null.contains(column);
            usage != ColumnUse::Filled
                && columns[*column].takes != AcceptedValueKind::Generated
                && (checked.contains(column) || (needs_value && !self.with_default.contains(column)))
        };

        (0..columns.len()).filter(is_needed).collect()
    }

    /// Returns the columns whose omission is likely to violate a check. NULL passes unless the check demands a
    /// value, and a default passes unless it is compared with another column.
    fn needed_by_check(&self, dialect: &SqlDialect, check: &str, columns: &[Column]) -> Vec<usize> {
        let demands_value = dialect
            .trigger_words(check)
            .windows(2)
            .any(|pair| pair == ["not", "null"] || pair[0] == "num_nonnulls");

        let mut named = dialect.columns_named_in(check, columns);
        let has_several = named.len() > 1;
        named.retain(|column| if self.with_default.contains(column) { has_several } else { demands_value });
        named
    }
}

impl Trigger {
    /// Returns whether this trigger does for an UPDATE what `on_insert` does for an INSERT.
    fn repeats_on_update(&self, on_insert: &Self) -> bool {
        self.on_update
            && !self.may_single_out_inserts
            && self.code_without_messages().eq(on_insert.code_without_messages())
            && self.arguments == on_insert.arguments
            && (self.condition.is_empty() || self.condition == on_insert.condition)
            && (self.update_columns.is_empty() || self.watches_all_its_columns())
    }

    /// Returns the code without the texts of the errors that it raises.
    fn code_without_messages(&self) -> impl Iterator<Item = &String> {
        let is_message = |at: usize| {
            // On MySQL, a character set such as `_utf8mb4` can precede the text.
            let earlier = self.code[..at].iter().rev().filter(|word| !word.starts_with('_'));
            let mut introduction = earlier.take(2).map(String::as_str);
            self.code[at].starts_with('\'')
                && introduction.any(|word| ["message_text", "raise", "abort", "fail"].contains(&word))
        };
        (0..self.code.len()).filter(move |at| !is_message(*at)).map(|at| &self.code[at])
    }

    /// Returns whether `UPDATE OF` lists every column that the code reads or assigns.
    fn watches_all_its_columns(&self) -> bool {
        let named = [self.named_columns(false), self.named_columns(true)].concat();
        !self.reads_whole_row && named.iter().all(|column| self.update_columns.contains(column))
    }

    /// Returns the columns of the new row that the code assigns, or those that it reads.
    fn named_columns(&self, are_assigned: bool) -> Vec<&String> {
        let mut columns = Vec::new();
        for words in [&self.condition, &self.code] {
            let positions = (2..words.len()).filter(|at| words[at - 2] == "new" && words[at - 1] == ".");
            columns
                .extend(positions.filter(|at| is_assigned(words, *at) == are_assigned).map(|at| &words[at]));
        }
        columns
    }
}

fn column_use(code: &[&str], column: &str) -> ColumnUse {
    let reference = ["new", ".", column];
    let positions = (0..code.len()).filter(|at| code[*at..].starts_with(&reference));
    let uses = positions.map(|at| match (&code[..at], &code[at + reference.len()..]) {
        (_, [":", "=", value @ ..])
        | ([.., ";" | "," | "begin" | "then" | "else" | "loop" | "set"], ["=", value @ ..]) => {
            let value = first_expression(value);
            let keeps_null = value.windows(reference.len()).any(|words| words == reference)
                && !value.iter().any(|word| ["coalesce", "ifnull", "is"].contains(word));
            if keeps_null { ColumnUse::Optional } else { ColumnUse::Filled }
        }
        (before, _) if follows_into(before) => ColumnUse::Filled,
        ([.., "coalesce" | "ifnull", "("], _) | (_, ["is", "not", "null", ..]) => ColumnUse::Optional,
        _ => ColumnUse::Read,
    });
    uses.max().unwrap_or(ColumnUse::Unused)
}

/// Returns the words before the first comma or semicolon outside parentheses.
fn first_expression<'w>(words: &'w [&'w str]) -> &'w [&'w str] {
    let mut depth = 0;
    let end = words.iter().position(|word| {
        depth += i32::from(*word == "(") - i32::from(*word == ")");
        depth <= 0 && matches!(*word, "," | ";")
    });
    &words[..end.unwrap_or(words.len())]
}

/// Returns whether the next word is a target of SELECT INTO.
fn follows_into(mut before: &[&str]) -> bool {
    while let [earlier @ .., "new", ".", _, ","] = before {
        before = earlier;
    }
    matches!(before, [.., "into"] | [.., "into", "strict"])
}

#[cfg(test)]
mod tests {
    use super::ColumnUse::{Filled, Optional, Read, Unused};
    use super::*;
    use crate::dialect::mysql::MYSQL;
    use crate::dialect::postgres::POSTGRES;

    #[test]
    fn the_use_of_a_column_is_read_from_the_code() {
        let cases = [
            (&POSTGRES, "BEGIN NEW.b := 'NEW.a'; -- NEW.a\n RETURN NEW; END", Unused),
            (&POSTGRES, "BEGIN IF NEW.a = 1 THEN RETURN NULL; END IF; END", Read),
            (&POSTGRES, r#"BEGIN NEW.b := new."a" + 1; END"#, Read),
            (&POSTGRES, "BEGIN NEW.a := right(NEW.a, 4); END", Optional),
            (&POSTGRES, "BEGIN NEW.b := coalesce(NEW.a, ''); END", Optional),
            (&POSTGRES, "BEGIN IF NEW.a IS NOT NULL THEN PERFORM f(NEW.a); END IF; END", Optional),
            (&POSTGRES, "BEGIN IF NEW.a IS NULL THEN NEW.a = now(); END IF; END", Filled),
            (&POSTGRES, "BEGIN SELECT 1, 2 INTO STRICT NEW.b, NEW.a; END", Filled),
            (&MYSQL, "SET NEW.`a` = lower(NEW.a), NEW.b = ifnull(NEW.b, 1)", Optional),
            (&MYSQL, "SET NEW.b = 1, NEW.a = ifnull(NEW.a, 1)", Filled),
        ];
        for (dialect, body, expected) in cases {
            let code = dialect.trigger_words(body);
            assert_eq!(column_use(&Vec::from_iter(code.iter().map(String::as_str)), "a"), expected, "{body}");
        }
    }
}
