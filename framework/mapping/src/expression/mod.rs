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
pub(crate) use parse::{ParsedExpression, UNSUPPORTED};

use crate::batch::merge::MergeRules;

/// The SQL expression of one column, ready to be placed in a statement.
#[doc(hidden)]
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
