//! Columns that the database computes from a SQL expression, as in
//! `columns.email_hash = { sql = "md5(lower(:email))" }`.
//!
//! The description of the table is extended by one parameter column for each parameter of each expression.
//! Records fill these like any other columns, so decoding, conversion and folding know nothing of
//! expressions. The connector's statements then put the expression in place of the parameter columns.
//!
//! Invariants: the SQL text comes only from the configuration, and the values of records are only ever bound.
//! A parameter column is never stored. A row has either all parameters of an expression or none.

mod bind;
mod parse;

use std::borrow::Cow;
use std::ops::Range;

pub(crate) use bind::ExpressionBinding;
pub(crate) use parse::ParsedExpression;

use crate::dialect::tokens::is_name_char;
use crate::map::merge::MergeRules;

/// The SQL expression of one column, ready to be placed in a statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ColumnExpression {
    /// The index of the column that stores the result.
    pub column: usize,
    /// The indexes of its parameter columns.
    pub parameters: Range<usize>,
    /// The pieces of SQL text, each with the index of the parameter column that follows it.
    pieces: Vec<(String, Option<usize>)>,
}

impl ColumnExpression {
    /// Returns the SQL text in parentheses. `placeholder` is called for each occurrence of a parameter
    /// column, in the order of the text.
    pub fn sql(&self, mut placeholder: impl FnMut(usize) -> String) -> String {
        let mut sql = "(".to_owned();
        for (text, parameter) in &self.pieces {
            sql.push_str(text);
            sql.extend(parameter.map(&mut placeholder));
        }
        sql + ")"
    }

    /// Returns whether the `nth` occurrence of a parameter is the `:p` of `COALESCE(:p, NUMBER)` or
    /// `IFNULL(:p, NUMBER)`.
    pub fn defaults_to_number(&self, nth: usize) -> bool {
        let Some([(before, _), (after, _)]) = self.pieces.get(nth..nth + 2) else { return false };

        let Some(call) = before.trim_end().strip_suffix('(') else { return false };
        let function = call.trim_end().rsplit(|c| !is_name_char(c)).next().unwrap_or_default();
        if !["COALESCE", "IFNULL"].iter().any(|name| name.eq_ignore_ascii_case(function)) {
            return false;
        }

        let Some(rest) = after.trim_start().strip_prefix(',') else { return false };
        let Some((default, _)) = rest.split_once(')') else { return false };
        // Rust also parses `inf` and `nan`, which would be the names of columns.
        default.contains(|c: char| c.is_ascii_digit()) && default.trim().parse::<f64>().is_ok()
    }

    /// Returns whether the expression begins with such a call, which is then no argument of another function.
    pub fn begins_with_default(&self) -> bool {
        self.defaults_to_number(0)
            && self.pieces[0].0.split('(').filter(|part| !part.trim().is_empty()).count() == 1
    }

    /// Returns whether the expression is evaluated for rows that have these columns.
    pub fn applies_to(&self, columns: &[usize]) -> bool {
        self.parameters.clone().all(|parameter| columns.contains(&parameter))
    }
}

#[doc(hidden)]
impl MergeRules {
    /// Returns whether some column is computed by an expression.
    pub fn has_expressions(&self) -> bool {
        !self.expressions.is_empty()
    }

    /// Returns the expression that computes a column.
    pub fn expression(&self, column: usize) -> Option<&ColumnExpression> {
        self.expressions.iter().find(|expression| expression.column == column)
    }

    /// Returns whether a column stands for a parameter, and so does not exist in the table.
    pub fn is_parameter(&self, column: usize) -> bool {
        self.expressions.iter().any(|expression| expression.parameters.contains(&column))
    }

    /// Returns the columns that a statement sets for rows that have these columns, in ascending order.
    pub fn stored_columns<'c>(&self, columns: &'c [usize]) -> Cow<'c, [usize]> {
        if !self.has_expressions() {
            return Cow::Borrowed(columns);
        }
        let plain = columns.iter().copied().filter(|column| !self.is_parameter(*column));
        let computed = self.expressions.iter().filter(|expression| expression.applies_to(columns));
        let mut stored: Vec<usize> = plain.chain(computed.map(|expression| expression.column)).collect();
        stored.sort_unstable();
        Cow::Owned(stored)
    }

    /// Returns the SQL for the new value of a stored column: its expression, or else its placeholder.
    pub fn value_sql(&self, column: usize, mut placeholder: impl FnMut(usize) -> String) -> String {
        match self.expression(column) {
            Some(expression) => expression.sql(placeholder),
            None => placeholder(column),
        }
    }

    /// Returns the column that each placeholder binds in the values of these stored columns.
    pub fn bound_columns<'c>(&self, stored: &'c [usize]) -> Cow<'c, [usize]> {
        if !self.has_expressions() {
            return Cow::Borrowed(stored);
        }
        let mut bound = Vec::new();
        for column in stored {
            match self.expression(*column) {
                Some(expression) => bound.extend(expression.pieces.iter().filter_map(|piece| piece.1)),
                None => bound.push(*column),
            }
        }
        Cow::Owned(bound)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dialect::mysql::MYSQL;
    use crate::statement::Statement;

    #[test]
    fn only_a_parameter_with_a_literal_number_as_its_default_is_recognized() {
        for (text, expected) in [
            ("1 - COALESCE(:a, 0) * :a", &[true, false][..]),
            ("ifnull ( :a , -1.5e3 ) + Coalesce(:b,.5)", &[true, true]),
            ("COALESCE(:a, :b, 0)", &[false, false]),
            ("COALESCE(:a, 0, 'x')", &[false]),
            ("COALESCE(:a, '0') + COALESCE(:a, inf) + COALESCE(:a, 1 + c1)", &[false; 3]),
            ("COALESCE(TRIM(:a), 0) + COALESCE(:a + 1, 0)", &[false; 2]),
            ("my_ifnull(:a, 0) + ROUND(:a, 2)", &[false; 2]),
        ] {
            let pieces = Statement::parse(&format!("SELECT {text}"), &MYSQL).unwrap().pieces;
            let occurrences = 0..pieces.len() - 1;
            let expression = ColumnExpression { column: 0, parameters: 1..3, pieces };
            let found = Vec::from_iter(occurrences.map(|nth| expression.defaults_to_number(nth)));
            assert_eq!(found, expected, "{text}");
        }
    }
}
