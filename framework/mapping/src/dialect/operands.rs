//! Finds the parameters of a statement whose type affects its result.
//!
//! MySQL and SQLite do not give parameters a type. They convert one that is stored as it is, but `max(n, :n)`
//! compares a text in another way than a number.

use super::SqlDialect;
use super::tokens::SqlTokenKind;

/// The keywords that can follow the assignments of an update.
const AFTER_ASSIGNMENTS: [&str; 6] = ["WHERE", "FROM", "RETURNING", "ORDER", "LIMIT", "ON"];

/// What the tokens within one pair of parentheses are.
#[derive(Clone, Copy, Default, PartialEq)]
enum Clause {
    #[default]
    Other,
    /// The rows after `VALUES`.
    Rows,
    /// The items of one such row.
    Row,
    /// The column of an assignment, before its `=`.
    Target,
    /// The value of an assignment, which begins at the token with this index.
    Assigned(usize),
}

impl SqlDialect {
    /// Returns the names of the parameters that occur other than as a whole item of `VALUES`, a whole
    /// assigned value or the argument of a `CAST`.
    pub(crate) fn operands<'t>(&self, sql: &'t str) -> Vec<&'t str> {
        let tokens = Vec::from_iter(self.tokens(sql).filter(|token| !token.is_space_or_comment()));
        let is = |nth: usize, words: &[&str]| {
            tokens
                .get(nth)
                .is_some_and(|token| words.iter().any(|word| token.text.eq_ignore_ascii_case(word)))
        };

        let (mut clause, mut enclosing, mut operands) = (Clause::Other, Vec::new(), Vec::new());
        for (nth, token) in tokens.iter().enumerate() {
            let (previous, next) = (nth.wrapping_sub(1), nth + 1);
            let is_assignment = matches!(clause, Clause::Target | Clause::Assigned(_));

            if token.kind == SqlTokenKind::Parameter {
                let is_whole = match clause {
                    _ if is(previous.wrapping_sub(1), &["CAST"]) => is(next, &["AS"]),
                    Clause::Row => is(previous, &["(", ","]) && is(next, &[")", ","]),
                    Clause::Assigned(start) if start == nth => {
                        next == tokens.len() || is(next, &[",", ";", ")"]) || is(next, &AFTER_ASSIGNMENTS)
                    }
                    _ => false,
                };
                operands.extend((!is_whole).then(|| &token.text[1..]));
            }

            clause = match (token.text, clause) {
                ("(", _) => {
                    enclosing.push(clause);
                    if clause == Clause::Rows { Clause::Row } else { Clause::Other }
                }
                (")", _) => enclosing.pop().unwrap_or_default(),
                ("=", Clause::Target) => Clause::Assigned(next),
                (",", _) if is_assignment => Clause::Target,
                _ if is(nth, &["SET"]) || (is(nth, &["UPDATE"]) && is(previous, &["KEY"])) => Clause::Target,
                (_, Clause::Other) if is(nth, &["VALUES", "VALUE"]) && is(next, &["(", "ROW"]) => {
                    Clause::Rows
                }
                (_, Clause::Rows) if !is(nth, &[",", "ROW"]) => Clause::Other,
                _ if is_assignment && is(nth, &AFTER_ASSIGNMENTS) => Clause::Other,
                _ => clause,
            };
        }
        operands
    }
}

#[cfg(test)]
mod tests {
    use crate::dialect::mysql::MYSQL;

    #[test]
    fn a_parameter_is_an_operand_unless_it_is_stored_as_it_is() {
        for (sql, expected) in [
            ("INSERT INTO t (a, b) VALUES (:a, :b), (:c, 1 + :d)", "d"),
            ("insert into t values (:a, abs(:b), (:c)) on duplicate key update a = :a, b = b + :e", "b c e"),
            ("UPDATE t SET n = max(n, :n), t.m = :m WHERE id = :id", "n id"),
            ("UPDATE t SET a = :a = 1, b = CASE WHEN c = :c THEN 1 END, d = :d;", "a c"),
            ("UPDATE t SET n = n + CAST(:n AS SIGNED) /* :x */ WHERE value = :v", "v"),
            ("INSERT INTO t VALUES (:a) ON CONFLICT (a) DO UPDATE SET b = :b WHERE b < :b", "b"),
            ("CALL p(:a)", "a"),
        ] {
            assert_eq!(MYSQL.operands(sql).join(" "), expected, "{sql}");
        }
    }
}
