//! Finds out whether the type of a parameter affects the result of its statement.
//!
//! MySQL and SQLite do not give parameters a type. They convert one that is stored as it is, but `max(n, :n)`
//! compares a text in another way than a number.

use super::SqlDialect;
use super::tokens::SqlTokenKind;

/// The keywords that can follow the assignments of an update.
const AFTER_ASSIGNMENTS: [&str; 6] = ["WHERE", "FROM", "RETURNING", "ORDER", "LIMIT", "ON"];

/// The operators that can take an operand away from `+` and `-`, and from a `*` that follows them.
const DIVISIONS: [&str; 4] = ["/", "%", "DIV", "MOD"];

/// The operators that can take an operand away from `+`, `-` and `*`. Two tokens `|` are a concatenation.
const TIGHTER_OPERATORS: [&str; 4] = ["^", "|", "~", "COLLATE"];

/// How a statement uses a parameter.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum ParameterUse {
    /// Each use is a whole item of `VALUES`, a whole assigned value or the argument of a `CAST`.
    #[default]
    Stored,
    /// Each use is an operand of `+`, `-` or `*`, so only a number makes sense.
    Arithmetic,
    /// A text and a number can both make sense, and give different results.
    Other,
}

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
    /// Returns how a statement uses the parameter with this name.
    pub(crate) fn parameter_use(&self, sql: &str, name: &str) -> ParameterUse {
        let tokens = Vec::from_iter(self.tokens(sql).filter(|token| !token.is_space_or_comment()));
        let is = |nth: usize, words: &[&str]| {
            tokens
                .get(nth)
                .is_some_and(|token| words.iter().any(|word| token.text.eq_ignore_ascii_case(word)))
        };

        let is_arithmetic = |nth: usize| {
            // The parentheses of `a + (:b)` change nothing, unlike those of a function.
            let (mut previous, mut next) = (nth.wrapping_sub(1), nth + 1);
            while is(previous, &["("])
                && is(next, &[")"])
                && is(previous.wrapping_sub(1), &["+", "-", "*", "(", "="])
            {
                (previous, next) = (previous - 1, next + 1);
            }

            let is_taken = is(previous, &DIVISIONS)
                || (is(next, &DIVISIONS) && !is(previous, &["*"]))
                || [previous, next].iter().any(|nth| is(*nth, &TIGHTER_OPERATORS))
                || (is(next, &["-"]) && is(next + 1, &[">"]));
            !is_taken && [previous, next].iter().any(|nth| is(*nth, &["+", "-", "*"]))
        };

        let (mut clause, mut enclosing, mut found) = (Clause::Other, Vec::new(), None);
        for (nth, token) in tokens.iter().enumerate() {
            let (previous, next) = (nth.wrapping_sub(1), nth + 1);
            let is_assignment = matches!(clause, Clause::Target | Clause::Assigned(_));

            if token.kind == SqlTokenKind::Parameter && token.text[1..] == *name {
                let is_whole = match clause {
                    _ if is(previous.wrapping_sub(1), &["CAST"]) => is(next, &["AS"]),
                    Clause::Row => is(previous, &["(", ","]) && is(next, &[")", ","]),
                    Clause::Assigned(start) if start == nth => {
                        next == tokens.len() || is(next, &[",", ";", ")"]) || is(next, &AFTER_ASSIGNMENTS)
                    }
                    _ => false,
                };
                let usage = match is_whole {
                    true => ParameterUse::Stored,
                    false if is_arithmetic(nth) => ParameterUse::Arithmetic,
                    false => ParameterUse::Other,
                };
                if *found.get_or_insert(usage) != usage {
                    return ParameterUse::Other;
                }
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
        found.unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::ParameterUse;
    use crate::dialect::mysql::MYSQL;

    #[test]
    fn a_parameter_is_stored_as_it_is_or_computed_with() {
        for (sql, arithmetic, other) in [
            ("INSERT INTO t (a, b) VALUES (:a, :b), (:c, 1 + :d)", "d", ""),
            (
                "insert into t values (:a, abs(:b), (:c)) on duplicate key update a = :a, b = b + :e",
                "e",
                "bc",
            ),
            ("UPDATE t SET n = max(n, :a), t.m = :b WHERE id = :c", "", "ac"),
            ("UPDATE t SET a = :a = 1, b = CASE WHEN c = :c THEN 1 END, d = :d;", "", "ac"),
            ("UPDATE t SET n = n + CAST(:a AS SIGNED) /* :b */ WHERE value = :c", "", "c"),
            ("INSERT INTO t VALUES (:a) ON CONFLICT (a) DO UPDATE SET b = :b WHERE b < :b", "", "b"),
            ("CALL p(:a)", "", "a"),
            ("UPDATE t SET n = n - :a * :b / 100, m = -:c, k = k + (:d) WHERE :e + 1 < :a - 1", "abcde", ""),
            ("UPDATE t SET n = n + :a / 2, m = m / :b * 2, k = 1 + :c || 'x', j = :d->'$.x'", "", "abcd"),
            ("UPDATE t SET n = n + :a, m = abs(:b) + 1, k = k + :c, j = :c WHERE :a > 0", "", "abc"),
        ] {
            let with_use = |usage| {
                let names = ["a", "b", "c", "d", "e"].into_iter();
                String::from_iter(names.filter(|name| MYSQL.parameter_use(sql, name) == usage))
            };
            assert_eq!(with_use(ParameterUse::Arithmetic), arithmetic, "{sql}");
            assert_eq!(with_use(ParameterUse::Other), other, "{sql}");
        }
    }
}
