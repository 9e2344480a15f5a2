//! Finds the columns that make a record *complete* for a table with BEFORE INSERT triggers.
//!
//! A complete record is written with the server's own upsert, which fires these triggers. Any other record could
//! be rejected or dropped as a new row, so it updates its row without them. The analysis reads only tokens.
//! If it misses a column and the server rejects a row for that, the [search](crate::sink::Search) still
//! updates the row.

use super::column::{AcceptedValueKind, Column};
use crate::dialect::SqlDialect;

/// What the BEFORE INSERT row triggers of a table mean for upserts.
#[derive(Clone, Debug)]
pub struct InsertTriggers {
    /// The known triggers whose code an UPDATE does not run.
    pub(crate) insert_only: Vec<String>,
    /// The columns that a complete record has.
    pub(crate) needed_columns: Vec<usize>,
    /// Whether a known trigger can drop or reject a row, or write other rows. Merging records would then change
    /// the result.
    pub(crate) needs_each_record: bool,
    /// Whether there may be triggers that our account cannot see.
    pub(crate) may_be_hidden: bool,
}

/// A BEFORE row trigger.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct BeforeTrigger {
    /// The name for messages.
    pub name: String,
    /// The code, in which the new row is called NEW.
    pub body: String,
    /// Whether an INSERT fires it.
    pub on_insert: bool,
    /// Whether an UPDATE fires it.
    pub on_update: bool,
}

/// What the catalog says about the new rows of a table.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct NewRowRules {
    /// The triggers that our account can see.
    pub triggers: Vec<BeforeTrigger>,
    /// Whether there may be triggers that our account cannot see.
    pub has_hidden_triggers: bool,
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
    pub fn insert_triggers(&self, dialect: &SqlDialect, columns: &[Column]) -> Option<InsertTriggers> {
        let triggers = Vec::from_iter(self.triggers.iter().filter(|trigger| trigger.on_insert));
        if triggers.is_empty() && !self.has_hidden_triggers {
            return None;
        }

        let code = Vec::from_iter(triggers.iter().flat_map(|trigger| words(dialect, &trigger.body)));
        let code = Vec::from_iter(code.iter().map(String::as_str));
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

        let insert_only = triggers.iter().filter(|trigger| !self.update_runs(&trigger.body));
        Some(InsertTriggers {
            insert_only: insert_only.map(|trigger| trigger.name.clone()).collect(),
            needed_columns: (0..columns.len()).filter(is_needed).collect(),
            needs_each_record: does_more_than_assign(&code),
            may_be_hidden: self.has_hidden_triggers,
        })
    }

    /// Returns whether an UPDATE runs the same code in the same way.
    fn update_runs(&self, body: &str) -> bool {
        let asks_for_event = ["tg_op", "inserting"].iter().any(|word| body.to_lowercase().contains(word));
        !asks_for_event && self.triggers.iter().any(|trigger| trigger.on_update && trigger.body == body)
    }

    /// Returns the columns whose omission is likely to violate a check. NULL passes unless the check demands a
    /// value, and a default passes unless it is compared with another column.
    fn needed_by_check(&self, dialect: &SqlDialect, check: &str, columns: &[Column]) -> Vec<usize> {
        let demands_value =
            words(dialect, check).windows(2).any(|pair| pair == ["not", "null"] || pair[0] == "num_nonnulls");

        let mut named = dialect.columns_named_in(check, columns);
        let has_several = named.len() > 1;
        named.retain(|column| if self.with_default.contains(column) { has_several } else { demands_value });
        named
    }
}

/// Splits SQL into tokens in lower case, without the quotes of names. The list begins with a semicolon.
fn words(dialect: &SqlDialect, sql: &str) -> Vec<String> {
    let tokens = dialect.tokens(sql).filter(|token| !token.is_space_or_comment());
    let words = tokens.map(|token| token.text.trim_matches(['"', '`', '[', ']']).to_lowercase());
    std::iter::once(";".to_owned()).chain(words).collect()
}

fn does_more_than_assign(code: &[&str]) -> bool {
    code.windows(3).any(|words| match words {
        [".", ..] => false,
        [_, "return", value] => *value != "new",
        [_, "raise", level] => !["debug", "log", "info", "notice", "warning"].contains(level),
        [_, "signal" | "resignal" | "assert" | "perform" | "execute" | "call", _] => true,
        // Some of these are also the names of functions.
        [_, "insert" | "replace" | "update" | "delete" | "merge", next] => *next != "(",
        _ => false,
    })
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
            let code = words(dialect, body);
            assert_eq!(column_use(&Vec::from_iter(code.iter().map(String::as_str)), "a"), expected, "{body}");
        }
    }

    #[test]
    fn assignments_are_told_apart_from_other_effects() {
        let cases = [
            (&POSTGRES, "BEGIN NEW.a := 'raise'; RAISE NOTICE 'a'; RETURN NEW; END", false),
            (&POSTGRES, "BEGIN IF NEW.a THEN RETURN NULL; END IF; RETURN NEW; END", true),
            (&POSTGRES, "BEGIN IF NEW.a THEN RAISE 'invalid'; END IF; RETURN NEW; END", true),
            (&POSTGRES, "BEGIN INSERT INTO parents VALUES (NEW.a); RETURN NEW; END", true),
            (&MYSQL, "SET NEW.`signal` = replace(NEW.signal, 'a', 'b')", false),
            (&MYSQL, "IF NEW.a THEN SIGNAL SQLSTATE '45000'; END IF", true),
        ];
        for (dialect, body, expected) in cases {
            let code = words(dialect, body);
            assert_eq!(
                does_more_than_assign(&Vec::from_iter(code.iter().map(String::as_str))),
                expected,
                "{body}"
            );
        }
    }
}
