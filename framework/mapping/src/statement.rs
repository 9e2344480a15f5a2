//! Parses a custom statement from the configuration, and splits it at its named parameters. An example is
//! `sql = "UPDATE accounts SET balance = balance + :amount WHERE id = :account"`.
//!
//! Invariant: the SQL text comes only from the configuration file. The plan treats a statement as a table
//! whose columns are its parameters, and runs it once for each row.

use oncesink_engine::names;

use crate::config::TableMappingSection;
use crate::convert::options::ValueConversion;
use crate::table::capability::{Class, Target};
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
    pub(crate) fn of(text: &str, section: &TableMappingSection, target: Target) -> Result<Self, String> {
        let mut statement = Self::parse(text, target)?;
        statement.needs_row = statement.verb == "UPDATE" && !section.ignores_missing_row;
        let known = || statement.parameters.iter().map(|parameter| parameter.name.as_str());
        if let Some(name) = section.columns.keys().find(|name| !known().any(|known| known == *name)) {
            return Err(format!(
                "there is no parameter :{name} for columns.{name} (it has {})",
                names::list(known())
            ));
        }
        let by_name = section
            .config
            .by_name
            .unwrap_or_else(|| !section.columns.values().any(|keys| keys.value.has_source()));
        for Parameter { name, class, optional } in &mut statement.parameters {
            *optional = section.columns.get(name).is_some_and(|keys| keys.value.optional);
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
                _ => Class::Untyped,
            };
        }
        Ok(statement)
    }

    pub(crate) fn parse(text: &str, target: Target) -> Result<Self, String> {
        let mut statement =
            Self { pieces: Vec::new(), parameters: Vec::new(), verb: String::new(), needs_row: false };
        let (mut rest, mut piece, mut has_ended) = (text, String::new(), false);
        while !rest.is_empty() {
            let (kind, length) = token(rest, target).ok_or("a quote or a comment is not closed")?;
            let (token, after) = rest.split_at(length);
            rest = after;
            match kind {
                SqlTokenKind::Blank => piece.push_str(token),
                SqlTokenKind::End => has_ended = true,
                _ if has_ended => {
                    return Err(
                        "there is more than one statement; write a table mapping for each, or call a \
                         procedure"
                            .to_owned(),
                    );
                }
                SqlTokenKind::Unnamed => {
                    return Err(format!(
                        "parameter {token} is not supported; write a colon and a name, such as :amount"
                    ));
                }
                // In Postgres, a colon directly after a name or number belongs to an array slice, as in
                // `a[1:n]`.
                SqlTokenKind::Parameter if target != Target::Postgres || !piece.ends_with(is_name_char) => {
                    let index = statement.parameter(&token[1..]);
                    statement.pieces.push((std::mem::take(&mut piece), Some(index)));
                }
                SqlTokenKind::Parameter | SqlTokenKind::Other => {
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

pub(crate) enum SqlTokenKind {
    /// Whitespace or a comment.
    Blank,
    Parameter,
    /// A parameter in the database's own notation.
    Unnamed,
    End,
    Other,
}

fn is_name_char(c: char) -> bool {
    c.is_alphanumeric() || c == '_' || c == '$'
}

/// Returns the first token and its length, or `None` if a quote or comment is not closed.
pub(crate) fn token(text: &str, target: Target) -> Option<(SqlTokenKind, usize)> {
    use Target::{Mysql, Postgres, Sqlite};
    let mut characters = text.chars();
    let (first, second) = (characters.next()?, characters.next().unwrap_or(' '));
    let name = |from: usize| text[from..].find(|c| !is_name_char(c)).map_or(text.len(), |end| from + end);
    let until = |from: usize, end: &str| Some(from + text[from..].find(end)? + end.len());
    Some(match (first, second, target) {
        ('-', '-', Mysql) if characters.next().is_some_and(|third| !third.is_whitespace()) => {
            (SqlTokenKind::Other, 1)
        }
        ('-', '-', _) | ('#', _, Mysql) => (SqlTokenKind::Blank, until(1, "\n").unwrap_or(text.len())),
        ('/', '*', _) => (SqlTokenKind::Blank, until(2, "*/")?),
        ('\'' | '"' | '`', _, _) => (SqlTokenKind::Other, quoted(text, target == Mysql && first != '`')?),
        ('E' | 'e', '\'', Postgres) => (SqlTokenKind::Other, 1 + quoted(&text[1..], true)?),
        ('[', _, Sqlite) => (SqlTokenKind::Other, until(1, "]")?),
        ('$', '0'..='9', Postgres)
        | ('?', _, Mysql | Sqlite)
        | ('$' | '@', _, Sqlite)
        | (':', '0'..='9', Sqlite) => (SqlTokenKind::Unnamed, name(1)),
        ('$', _, Postgres) => {
            let tag = until(1, "$")?;
            (SqlTokenKind::Other, until(tag, &text[..tag])?)
        }
        (':', ':', _) => (SqlTokenKind::Other, 2),
        (':', _, _) if second.is_alphabetic() || second == '_' => (SqlTokenKind::Parameter, name(1)),
        (';', _, _) => (SqlTokenKind::End, 1),
        _ if is_name_char(first) => (SqlTokenKind::Other, name(0)),
        _ if first.is_whitespace() => (SqlTokenKind::Blank, first.len_utf8()),
        _ => (SqlTokenKind::Other, first.len_utf8()),
    })
}

/// Returns the length of the quoted string at the start of the text, including its quotes.
fn quoted(text: &str, has_escapes: bool) -> Option<usize> {
    let bytes = text.as_bytes();
    let mut at = 1;
    loop {
        at += match *bytes.get(at)? {
            b'\\' if has_escapes => 2,
            quote if quote == bytes[0] && bytes.get(at + 1) == Some(&quote) => 2,
            quote if quote == bytes[0] => return Some(at + 1),
            _ => 1,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numbered(text: &str, target: Target) -> Result<String, String> {
        Ok(Statement::parse(text, target)?.text(|index| format!("<{index}>")))
    }

    #[test]
    fn parameters_are_found_outside_of_quotes_comments_and_casts() {
        for (target, text, expected) in [
            (
                Target::Postgres,
                "select :a::int, :b, :a, x[1:n], j ? 'k'; -- :c",
                "select <0>::int, <1>, <0>, x[1:n], j ? 'k' -- :c",
            ),
            (
                Target::Postgres,
                r"CALL p('\', :a, E'\':b', $x$ :c; $x$)",
                r"CALL p('\', <0>, E'\':b', $x$ :c; $x$)",
            ),
            (
                Target::Mysql,
                r"/* :x */ UPDATE `:t` SET a = '\':b''', b = 1--:c # :d",
                r"/* :x */ UPDATE `:t` SET a = '\':b''', b = 1--<0> # :d",
            ),
            (Target::Sqlite, "DELETE FROM [ :t] WHERE ä=:größe", "DELETE FROM [ :t] WHERE ä=<0>"),
        ] {
            assert_eq!(numbered(text, target).as_deref(), Ok(expected));
        }
    }

    #[test]
    fn what_is_not_one_statement_with_named_parameters_is_refused() {
        for (target, text, expected) in [
            (Target::Postgres, "UPDATE t SET a = :a; COMMIT", "more than one"),
            (Target::Mysql, "TRUNCATE t", "must begin with"),
            (Target::Sqlite, " ", "must begin with"),
            (Target::Postgres, "SELECT $1", "$1 is not supported"),
            (Target::Sqlite, "SELECT @a", "@a is not supported"),
            (Target::Mysql, "SELECT 'a", "not closed"),
        ] {
            assert!(numbered(text, target).is_err_and(|error| error.contains(expected)), "{text}");
        }
    }
}
