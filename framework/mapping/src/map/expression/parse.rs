//! Parses the expressions of a table mapping, and builds the statements by which the database checks them.

use oncesink_engine::config::Located;

use crate::config::{ColumnOptions, TableMappingSection};
use crate::dialect::SqlDialect;
use crate::map::mapping::column_of;
use crate::statement::Statement;
use crate::table::column::{AcceptedValueKind, Table};

/// The expression of one column, before the types of its parameters are known.
#[derive(Clone, Debug)]
pub(crate) struct ParsedExpression {
    /// The name of the column as the configuration spells it, and its place there.
    pub(crate) option: Located<String>,
    pub(super) column: usize,
    /// The pieces of SQL text, each with the index of the parameter that follows it.
    pub(super) pieces: Vec<(String, Option<usize>)>,
    /// A statement around the expression. It is prepared to find mistakes and parameter types, and never run.
    pub(crate) probe: Statement,
    /// The table mapping of the probe. It has an entry in `columns` for each parameter.
    pub(crate) probe_section: TableMappingSection,
}

impl ParsedExpression {
    /// Parses all expressions of a table mapping. The error is a message for the user.
    pub(crate) fn all(
        section: &TableMappingSection,
        table: &dyn Table,
        dialect: &SqlDialect,
    ) -> Result<Vec<Self>, String> {
        let mut all: Vec<Self> = Vec::new();
        for (name, keys) in &section.columns {
            let Some(sql) = &keys.value.sql else { continue };
            let option = Located { value: name.clone(), at: keys.at.clone() };
            let parsed = Self::parse(option, sql, section, table, dialect).and_then(|parsed| {
                match all.iter().any(|other| other.column == parsed.column) {
                    true => Err("this column already has an expression; remove one".to_owned()),
                    false => Ok(parsed),
                }
            });
            all.push(parsed.map_err(|error| keys.mistake(&format!("columns.{name}: {error}")))?);
        }
        Ok(all)
    }

    fn parse(
        option: Located<String>,
        sql: &str,
        section: &TableMappingSection,
        table: &dyn Table,
        dialect: &SqlDialect,
    ) -> Result<Self, String> {
        let resolve = |name: &str| {
            let names = table.columns().iter().map(|column| column.name.as_str());
            section.naming.resolve(name, names).to_owned()
        };
        let name = resolve(&option.value);
        let column = column_of(table, "sql", &name)?;
        if table.columns()[column].takes == AcceptedValueKind::Generated {
            return Err("the column is computed by the database; remove this option".to_owned());
        }
        let sql = single_expression(sql, dialect)?;
        let Statement { mut pieces, parameters, .. } = Statement::parse(&format!("SELECT {sql}"), dialect)?;
        pieces[0].0.drain(.."SELECT ".len());

        let own = section.columns.get(&option.value).map(|keys| &keys.value);
        if own.is_some_and(ColumnOptions::describes_value)
            && !parameters.iter().any(|parameter| parameter.name == option.value)
        {
            return Err(format!(
                "the options beside sql describe the parameter :{}, which the expression does not have. To \
                 map another parameter, set columns.<parameter>",
                option.value
            ));
        }
        let mut probe_section =
            TableMappingSection { is_debezium: section.is_debezium, ..TableMappingSection::default() };
        let assignment = format!("SET c = {sql}");
        for parameter in parameters {
            let written = section.columns.get(&parameter.name);
            let keys = written.map(|keys| keys.value.clone()).unwrap_or_default();
            // A parameter and a column that match the same field must spell it alike, or it is ambiguous.
            let field = Some(resolve(&parameter.name));
            let usage = dialect.parameter_use(&assignment, &parameter.name);
            let value = ColumnOptions { sql: None, add: false, field, usage, ..keys };
            let at = written.map_or(&option.at, |keys| &keys.at).clone();
            probe_section.columns.insert(parameter.name, Located { value, at });
        }
        let probe = (dialect.expression_probe)(&table.sql(), &table.quoted(&name), &sql);
        let probe = Statement::of(&probe, &probe_section, dialect)?;
        Ok(Self { option, column, pieces, probe, probe_section })
    }

    /// Returns a message about this expression, with its place in the configuration.
    pub(crate) fn mistake(&self, message: &str) -> String {
        self.option.mistake(&format!("columns.{}: {message}", self.option.value))
    }
}

/// Returns the text without comments, if it stays a single value when it is put in parentheses.
fn single_expression(text: &str, dialect: &SqlDialect) -> Result<String, String> {
    const UNBALANCED: &str = "the parentheses in sql are not balanced";
    let (mut expression, mut depth) = (String::new(), 0_usize);
    for token in dialect.tokens(text) {
        if token.is_unclosed {
            return Err("a quote or a comment in sql is not closed".to_owned());
        }

        let word = token.text;
        match word {
            "(" | "[" => depth += 1,
            ")" | "]" => depth = depth.checked_sub(1).ok_or(UNBALANCED)?,
            "," if depth > 0 => {}
            "," | ";" => return Err(format!("sql must be a single expression; remove the {word:?}")),
            _ => {}
        }

        let is_comment = token.is_space_or_comment() && !word.trim().is_empty();
        match word.strip_prefix('"').and_then(|name| name.strip_suffix('"')) {
            Some(name) if dialect.lexical.reads_unknown_names_as_strings => {
                expression += &format!("`{}`", name.replace("\"\"", "\"").replace('`', "``"));
            }
            _ => expression.push_str(if is_comment { " " } else { word }),
        }
    }

    match expression.trim() {
        "" => Err("sql is empty; write for instance sql = \"lower(:email)\"".to_owned()),
        _ if depth > 0 => Err(UNBALANCED.to_owned()),
        expression => Ok(expression.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dialect::postgres::POSTGRES;

    #[test]
    fn only_a_single_expression_is_accepted() {
        let single = |text| single_expression(text, &POSTGRES);
        assert_eq!(single("f(:a, ARRAY[1, 2], ');') -- why").as_deref(), Ok("f(:a, ARRAY[1, 2], ');')"));
        for (text, expected) in [
            (":a), (:b", "not balanced"),
            ("f(:a", "not balanced"),
            (":a, :b", "single expression"),
            (":a; COMMIT", "single expression"),
            ("/* */", "is empty"),
            ("'a", "not closed"),
        ] {
            assert!(single(text).is_err_and(|error| error.contains(expected)), "{text}");
        }
    }
}
