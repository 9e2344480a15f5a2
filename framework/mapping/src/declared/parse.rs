//! Reads table definitions from a SQL file or a schema dump: the columns, their types, NOT NULL and the keys.
//!
//! Invariant: if a statement changes a table's columns in a way that this parser does not understand, the
//! table is marked as unreadable. Its earlier definition is never used. The parser does not validate the SQL.

use std::collections::BTreeMap;

use super::{DeclaredColumn, DeclaredTable, DeclaredType};
use crate::config::template::TableName;
use crate::dialect::SqlDialect;

/// The keywords that end the type in a column definition.
const KEYWORDS_AFTER_TYPE: [&str; 19] = [
    "not",
    "null",
    "default",
    "primary",
    "unique",
    "references",
    "check",
    "constraint",
    "collate",
    "generated",
    "as",
    "auto_increment",
    "comment",
    "character set",
    "charset",
    "on",
    "invisible",
    "storage",
    "compression",
];

/// Returns the tables that a SQL text declares.
///
/// # Errors
/// Returns a message if a quote, a comment or a parenthesis is not closed.
pub fn tables(text: &str, file: &str, dialect: &SqlDialect) -> Result<Vec<DeclaredTable>, String> {
    let place = |word: &str| {
        format!("{file}:{}", 1 + text[..word.as_ptr().addr() - text.as_ptr().addr()].matches('\n').count())
    };
    let all = tokenize(text, dialect)
        .map_err(|open| format!("{}: a quote, a comment or a parenthesis is not closed", place(open)))?;
    let mut reader = DdlParser { dialect, tables: Vec::new(), types: BTreeMap::new() };
    for statement in all.split(|word| *word == ";") {
        if let Some(table) = reader.statement(TokenCursor(statement)) {
            table.unread.get_or_insert(format!(
                "{}: the effect of this statement on table {:?} cannot be determined; declare the table in \
                 one CREATE TABLE with all its columns, as in a schema dump",
                place(statement[0]),
                table.name
            ));
        }
    }
    Ok(reader.tables)
}

/// Parses a text that consists only of a type.
pub(crate) fn type_of(text: &str, dialect: &SqlDialect) -> DeclaredType {
    TokenCursor(&tokenize(text, dialect).unwrap_or_default()).type_name(dialect)
}

/// Splits a text into tokens, without whitespace and comments. A parenthesized group is one token. The error
/// is the rest of the text, starting at the quote, comment or parenthesis that is not closed.
fn tokenize<'t>(text: &'t str, dialect: &SqlDialect) -> Result<Vec<&'t str>, &'t str> {
    let (mut tokens, mut at, mut start, mut depth) = (Vec::new(), 0, 0, 0_usize);
    while at < text.len() {
        let rest = &text[at..];
        // A psql meta-command, as found in the output of pg_dump, extends to the end of its line.
        let (is_blank, length) = if rest.starts_with('\\') {
            (true, rest.find('\n').unwrap_or(rest.len()))
        } else {
            let token = dialect.first_token(rest).filter(|token| !token.is_unclosed).ok_or(rest)?;
            (token.is_space_or_comment(), token.text.len())
        };
        if depth == 0 {
            start = at;
        }
        depth =
            (depth + usize::from(rest.starts_with('('))).saturating_sub(usize::from(rest.starts_with(')')));
        at += length;
        if depth == 0 && !is_blank {
            tokens.push(&text[start..at]);
        }
    }
    if depth == 0 { Ok(tokens) } else { Err(&text[start..]) }
}

/// Splits a parenthesized token at its commas, and returns the tokens of each part.
fn list<'t>(word: &'t str, dialect: &SqlDialect) -> Option<Vec<Vec<&'t str>>> {
    let inner = tokenize(word.strip_prefix('(')?.strip_suffix(')')?, dialect).ok()?;
    Some(inner.split(|word| *word == ",").map(<[_]>::to_vec).collect())
}

/// The remaining tokens of a statement.
#[derive(Clone, Copy)]
struct TokenCursor<'w>(&'w [&'w str]);

impl<'w> TokenCursor<'w> {
    fn next(&mut self) -> Option<&'w str> {
        self.0.split_off_first().copied()
    }

    /// Consumes a phrase if it comes next, and returns whether it did.
    fn take(&mut self, phrase: &str) -> bool {
        let mut rest = *self;
        let is_next =
            phrase.split(' ').all(|wanted| rest.next().is_some_and(|word| word.eq_ignore_ascii_case(wanted)));
        if is_next {
            *self = rest;
        }
        is_next
    }

    fn begins(mut self, phrases: &[&str]) -> bool {
        phrases.iter().any(|phrase| self.take(phrase))
    }

    fn has(self, phrase: &str) -> bool {
        (0..self.0.len()).any(|at| Self(&self.0[at..]).take(phrase))
    }

    fn name(&mut self, dialect: &SqlDialect) -> Option<String> {
        let word = self.next()?;
        Some(match word.chars().next()? {
            '"' | '`' | '\'' => word[1..word.len() - 1].replace(&word[..1].repeat(2), &word[..1]),
            '[' => word.get(1..word.len() - 1)?.to_owned(),
            '(' => return None,
            _ => (dialect.names.unquoted)(word),
        })
    }

    fn table_name(&mut self, dialect: &SqlDialect) -> Option<TableName> {
        while self.take("if not exists") || self.take("if exists") || self.take("only") {}
        let first = self.name(dialect)?;
        Some(if self.take(".") {
            TableName { schema: Some(first), table: self.name(dialect)? }
        } else {
            TableName { schema: None, table: first }
        })
    }

    fn type_name(&mut self, dialect: &SqlDialect) -> DeclaredType {
        let (mut of, mut names) = (DeclaredType::default(), Vec::new());
        while !self.begins(&KEYWORDS_AFTER_TYPE)
            && let Some(word) = self.next()
        {
            match list(word, dialect) {
                Some(parts) => of.arguments = parts.iter().map(|part| part.concat()).collect(),
                None if of.is_array || word == "[" || word.eq_ignore_ascii_case("array") => {
                    of.is_array = true
                }
                None if word == "." => names.clear(),
                None => names.push(word.to_lowercase()),
            }
        }
        DeclaredType { name: names.join(" "), ..of }
    }

    /// Returns the columns of an index, or `None` for an expression index, a prefix index or a partial index.
    fn key(self, table: &DeclaredTable, dialect: &SqlDialect) -> Option<Vec<String>> {
        let parts = self.0.iter().find_map(|word| list(word, dialect)).filter(|_| !self.has("where"))?;
        let column = |part: &Vec<&str>| {
            let name =
                TokenCursor(part).name(dialect).filter(|_| !part.iter().any(|word| word.starts_with('(')))?;
            let is_meant = |own: &&String| {
                own.eq_ignore_ascii_case(&name)
                    && dialect.comparison_form(own) == dialect.comparison_form(&name)
            };
            Some(table.columns.iter().map(|column| &column.name).find(is_meant).unwrap_or(&name).clone())
        };
        parts.iter().map(column).collect()
    }
}

struct DdlParser<'d> {
    dialect: &'d SqlDialect,
    tables: Vec<DeclaredTable>,
    /// The declared enums and domains, by name.
    types: BTreeMap<String, DeclaredType>,
}

impl DdlParser<'_> {
    /// Applies one statement. Returns the affected table if the statement's effect on it is not understood.
    fn statement(&mut self, mut tokens: TokenCursor<'_>) -> Option<&mut DeclaredTable> {
        let dialect = self.dialect;

        if tokens.take("create table")
            || tokens.take("create unlogged table")
            || tokens.take("create or replace table")
        {
            let TableName { schema, table: name } = tokens.table_name(dialect)?;
            let mut table = DeclaredTable { schema, name, ..DeclaredTable::default() };
            let parts = tokens
                .next()
                .and_then(|word| list(word, dialect))
                .filter(|_| !tokens.has("inherits") && !tokens.has("select"));
            let read = parts.and_then(|parts| {
                parts.iter().try_for_each(|part| self.element(&mut table, TokenCursor(part)))
            });
            self.tables.push(table);
            // A `CREATE TABLE` that lacks its semicolon has swallowed the next statement.
            return self
                .tables
                .last_mut()
                .filter(|_| read.is_none() || tokens.has("create") || tokens.has("alter"));
        } else if tokens.take("alter table") {
            let mut table = self.tables.remove(self.position(&mut tokens)?);
            let read = tokens
                .0
                .split(|word| *word == ",")
                .try_for_each(|action| self.alter(&mut table, TokenCursor(action)));
            self.tables.push(table);
            return self.tables.last_mut().filter(|_| read.is_none());
        } else if tokens.take("rename table") {
            return self.position(&mut tokens).map(|at| &mut self.tables[at]);
        } else if tokens.take("drop table") {
            for name in
                tokens.0.split(|word| *word == ",").filter_map(|name| TokenCursor(name).table_name(dialect))
            {
                self.tables.retain(|table| !table.is(&name));
            }
        } else if tokens.take("create unique index") {
            self.index(tokens);
        } else if tokens.take("create type") || tokens.take("create domain") {
            let name = tokens.type_name(dialect).name;
            tokens.take("as");
            let of = self.resolved(tokens.type_name(dialect));
            self.types.insert(name, of);
        }

        None
    }

    fn position(&self, tokens: &mut TokenCursor<'_>) -> Option<usize> {
        let name = tokens.table_name(self.dialect)?;
        self.tables.iter().position(|table| table.is(&name))
    }

    fn resolved(&self, of: DeclaredType) -> DeclaredType {
        match self.types.get(&of.name).filter(|base| !base.name.is_empty()) {
            Some(base) => DeclaredType { is_array: of.is_array || base.is_array, ..base.clone() },
            None => of,
        }
    }

    fn index(&mut self, mut tokens: TokenCursor<'_>) -> Option<()> {
        let mut name = String::new();
        while !tokens.take("on") {
            name = tokens.name(self.dialect)?;
        }
        let at = self.position(&mut tokens)?;
        let columns = tokens.key(&self.tables[at], self.dialect)?;
        self.tables[at].unique.push((name, columns));
        Some(())
    }

    /// Applies one action of `ALTER TABLE`. It understands new columns and the actions that schema dumps use.
    fn alter(&self, table: &mut DeclaredTable, mut tokens: TokenCursor<'_>) -> Option<()> {
        if tokens.take("add column if not exists") || tokens.take("add column") || tokens.take("add") {
            return self.element(table, tokens);
        }
        if tokens.take("alter column") {
            let name = tokens.name(self.dialect)?;
            let column = table.columns.iter_mut().find(|column| column.name == name)?;
            column.is_filled |= tokens.begins(&["set default", "add generated"]);
            return tokens
                .begins(&["set default", "add generated", "set statistics", "set storage"])
                .then_some(());
        }
        tokens.begins(&["owner", "enable", "disable", "force", "replica", "cluster", "attach"]).then_some(())
    }

    /// Parses one column or constraint of a table definition.
    fn element(&self, table: &mut DeclaredTable, mut tokens: TokenCursor<'_>) -> Option<()> {
        let dialect = self.dialect;
        let constraint = if tokens.take("constraint") { tokens.name(dialect) } else { None };
        let is_index = tokens.begins(dialect.ddl.index_keywords);
        if tokens.take("primary key") {
            table.primary = tokens.key(table, dialect).unwrap_or_default();
        } else if tokens.take("unique key") || tokens.take("unique index") || tokens.take("unique") {
            if let Some(columns) = tokens.key(table, dialect) {
                table
                    .unique
                    .push((tokens.name(dialect).or(constraint).or(columns.first().cloned())?, columns));
            }
        } else if tokens.take("like") {
            return None;
        } else if constraint.is_none()
            && !is_index
            && !tokens.begins(&["check", "foreign key", "exclude using"])
        {
            self.column(table, tokens)?;
        }
        Some(())
    }

    fn column(&self, table: &mut DeclaredTable, mut tokens: TokenCursor<'_>) -> Option<()> {
        let name = tokens
            .name(self.dialect)
            .filter(|name| table.columns.iter().all(|column| column.name != *name))?;
        let mut of = self.resolved(tokens.type_name(self.dialect));
        // This is how MariaDB prints a column that was declared as json.
        if of.name == "longtext" && tokens.0.iter().any(|word| word.starts_with("(json_valid(")) {
            of.name = "json".to_owned();
        }
        if tokens.has("primary key") {
            table.primary = vec![name.clone()];
        } else if tokens.has("unique") {
            table.unique.push((name.clone(), vec![name.clone()]));
        }
        let counts = of.name.contains("serial") || tokens.has("as identity") || tokens.has("auto_increment");
        table.columns.push(DeclaredColumn {
            not_null: counts || tokens.has("not null"),
            is_filled: counts || (tokens.has("default") && !tokens.has("default null")),
            is_generated: !counts && tokens.has("as"),
            name,
            of,
        });
        Some(())
    }
}
