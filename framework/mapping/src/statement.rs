//! Parses a custom statement from the configuration, and splits it at its named parameters. An example is
//! `sql = "UPDATE accounts SET balance = balance + :amount WHERE id = :account"`.
//!
//! Invariant: the SQL text comes only from the configuration file. The plan treats a statement as a table
//! whose columns are its parameters, and runs it once for each row.

use oncesink_engine::internal::names;

use crate::config::TableMappingSection;
use crate::convert::options::ValueConversion;
use crate::dialect::SqlDialect;
use crate::dialect::capability::Class;
use crate::dialect::tokens::{SqlToken, SqlTokenKind, is_name_char};
use crate::table::column::{AcceptedValueKind, Column};
use crate::value::{EpochUnit, ValueInterpretation};

/// The name that is used for a custom statement in place of a table name. Its text is not part of the sink's
/// identity, so it may be edited.
pub const NAME: &str = "sql";

/// The keywords that a statement may start with. None of them ends a transaction by itself.
const FIRST_KEYWORDS: [&str; 8] =
    ["INSERT", "UPDATE", "DELETE", "MERGE", "REPLACE", "CALL", "SELECT", "WITH"];

/// A custom SQL statement with named parameters, from the option `sql`.
#[derive(Clone, Debug)]
pub struct Statement {
    /// The pieces of SQL text, each with the index of the parameter that follows it.
    pub(crate) pieces: Vec<(String, Option<usize>)>,
    /// The distinct parameters, in the order of their first occurrence.
    pub parameters: Vec<Parameter>,
    /// The first keyword of the statement, in upper case.
    pub verb: String,
    /// Whether a record is bad if the statement matches no row for it.
    pub needs_row: bool,
}

/// A named parameter of a custom statement.
#[derive(Clone, Debug)]
pub struct Parameter {
    /// The name, without the colon.
    pub name: String,
    /// The type that the option `as` implies, for databases that do not report the types of parameters.
    pub class: Class,
    /// Whether the parameter may be NULL. That must be requested, because adding NULL would erase a sum.
    optional: bool,
}

impl Parameter {
    /// Returns the column that represents the parameter in the plan.
    pub fn column(&self, type_name: &str, takes: AcceptedValueKind) -> Column {
        let (name, type_name) = (self.name.clone(), type_name.to_owned());
        Column {
            name,
            type_name,
            takes,
            not_null: !self.optional,
            required: true,
            insert_only: false,
            insertable: true,
            updatable: false,
        }
    }
}

impl Statement {
    /// Parses and validates the statement of a section. The error is a message for the user.
    pub(crate) fn of(
        text: &str,
        section: &TableMappingSection,
        dialect: &SqlDialect,
    ) -> Result<Self, String> {
        let mut statement = Self::parse(text, dialect)?;
        statement.needs_row = statement.verb == "UPDATE" && !section.ignores_missing_row;

        let known = || statement.parameters.iter().map(|parameter| parameter.name.as_str());
        if let Some(name) = section.columns.keys().find(|name| !known().any(|known| known == *name)) {
            return Err(format!(
                "there is no parameter :{name} for columns.{name} (it has {})",
                names::list(known())
            ));
        }

        let by_name =
            section.by_name.unwrap_or_else(|| !section.columns.values().any(|keys| keys.value.has_source()));
        for Parameter { name, class, optional } in &mut statement.parameters {
            *optional = section.columns.get(name).is_some_and(|keys| keys.value.is_optional());
            *class = match section.columns.get(name).map(|keys| (keys.value.reading, keys.value.conversion)) {
                None if !by_name => {
                    return Err(format!(
                        "parameter :{name} is not mapped; set columns.{name} = \"value.{name}\", or set \
                         by_name = true to bind unmapped parameters to the fields of the same name"
                    ));
                }
                Some(
                    (Some(ValueInterpretation::Epoch(EpochUnit::Days)), _) | (_, Some(ValueConversion::Date)),
                ) => Class::Date,
                Some((Some(ValueInterpretation::Epoch(_)), _) | (_, Some(ValueConversion::Time))) => {
                    Class::Instant
                }
                Some((
                    Some(ValueInterpretation::Base64 | ValueInterpretation::Hex | ValueInterpretation::Utf8),
                    _,
                )) => Class::Bytes,
                Some((_, Some(ValueConversion::Binary { .. }))) => Class::Bytes,
                _ => Class::Untyped,
            };
        }
        Ok(statement)
    }

    pub(crate) fn parse(text: &str, dialect: &SqlDialect) -> Result<Self, String> {
        let mut statement =
            Self { pieces: Vec::new(), parameters: Vec::new(), verb: String::new(), needs_row: false };
        let (mut piece, mut has_ended) = (String::new(), false);

        for SqlToken { kind, text: token, is_unclosed } in dialect.tokens(text) {
            match kind {
                _ if is_unclosed => return Err("a quote or a comment is not closed".to_owned()),
                SqlTokenKind::Blank | SqlTokenKind::ExecutableComment => piece.push_str(token),
                _ if token == ";" => has_ended = true,
                _ if has_ended => {
                    return Err(
                        "there is more than one statement; write a table mapping for each, or call a \
                         procedure"
                            .to_owned(),
                    );
                }
                SqlTokenKind::Placeholder => {
                    return Err(format!(
                        "parameter {token} is not supported; write a colon and a name, such as :amount"
                    ));
                }
                SqlTokenKind::Parameter
                    if !dialect.lexical.has_array_slices || !piece.ends_with(is_name_char) =>
                {
                    let index = statement.parameter(&token[1..]);
                    statement.pieces.push((std::mem::take(&mut piece), Some(index)));
                }
                _ => {
                    if statement.verb.is_empty() {
                        statement.verb = token.to_uppercase();
                    }
                    piece.push_str(token);
                }
            }
        }

        statement.pieces.push((piece, None));
        if !FIRST_KEYWORDS.contains(&statement.verb.as_str()) {
            return Err(format!("the statement must begin with one of {}", FIRST_KEYWORDS.join(", ")));
        }
        Ok(statement)
    }

    fn parameter(&mut self, name: &str) -> usize {
        self.parameters.iter().position(|known| known.name == name).unwrap_or_else(|| {
            self.parameters.push(Parameter { name: name.to_owned(), class: Class::Untyped, optional: false });
            self.parameters.len() - 1
        })
    }

    /// Returns the SQL text, with the placeholder that `parameter` returns for each index. The text may end
    /// in a comment.
    pub fn text(&self, parameter: impl Fn(usize) -> String) -> String {
        self.pieces
            .iter()
            .flat_map(|(text, index)| [text.clone(), index.map(&parameter).unwrap_or_default()])
            .collect()
    }

    /// Returns the index of the parameter at each occurrence in the text.
    pub fn occurrences(&self) -> impl Iterator<Item = usize> {
        self.pieces.iter().filter_map(|(_, index)| *index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dialect::mysql::MYSQL;
    use crate::dialect::postgres::POSTGRES;
    use crate::dialect::sqlite::SQLITE;

    fn numbered(text: &str, dialect: &SqlDialect) -> Result<String, String> {
        Ok(Statement::parse(text, dialect)?.text(|index| format!("<{index}>")))
    }

    #[test]
    fn parameters_are_found_outside_of_quotes_comments_and_casts() {
        for (dialect, text, expected) in [
            (
                &POSTGRES,
                "select :a::int, :b, :a, x[1:n], j ? 'k'; -- :c",
                "select <0>::int, <1>, <0>, x[1:n], j ? 'k' -- :c",
            ),
            (&POSTGRES, r"CALL p('\', :a, E'\':b', $x$ :c; $x$)", r"CALL p('\', <0>, E'\':b', $x$ :c; $x$)"),
            (
                &MYSQL,
                r"/* :x */ UPDATE `:t` SET a = '\':b''', b = 1--:c # :d",
                r"/* :x */ UPDATE `:t` SET a = '\':b''', b = 1--<0> # :d",
            ),
            (&SQLITE, "DELETE FROM [ :t] WHERE ä=:größe", "DELETE FROM [ :t] WHERE ä=<0>"),
        ] {
            assert_eq!(numbered(text, dialect).as_deref(), Ok(expected));
        }
    }

    #[test]
    fn only_a_single_statement_with_named_parameters_is_accepted() {
        for (dialect, text, expected) in [
            (&POSTGRES, "UPDATE t SET a = :a; COMMIT", "more than one"),
            (&MYSQL, "TRUNCATE t", "must begin with"),
            (&SQLITE, " ", "must begin with"),
            (&POSTGRES, "SELECT $1", "$1 is not supported"),
            (&SQLITE, "SELECT @a", "@a is not supported"),
            (&MYSQL, "SELECT 'a", "not closed"),
        ] {
            assert!(numbered(text, dialect).is_err_and(|error| error.contains(expected)), "{text}");
        }
    }
}
