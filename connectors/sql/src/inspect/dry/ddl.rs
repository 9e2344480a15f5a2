//! Reads table definitions from a SQL file or a schema dump: the columns, their types, NOT NULL and the keys.
//!
//! Invariant: if a statement changes a table's columns in a way that this parser does not understand, the
//! table is marked as unreadable. Its earlier definition is never used. The parser does not validate the SQL.

use std::collections::BTreeMap;

use super::declared::{Declared, DeclaredColumn, DeclaredType};
use crate::compat::capability::Target;
use crate::plan::TableName;
use crate::statement::{Token, token};

/// The keywords that end the type in a column definition.
const BEHIND_TYPES: [&str; 19] = [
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
pub fn tables(text: &str, file: &str, target: Target) -> Result<Vec<Declared>, String> {
    let place = |word: &str| {
        format!("{file}:{}", 1 + text[..word.as_ptr().addr() - text.as_ptr().addr()].matches('\n').count())
    };
    let all = words(text, target)
        .map_err(|open| format!("{}: a quote, a comment or a parenthesis is not closed", place(open)))?;
    let mut reader = Reader { target, tables: Vec::new(), types: BTreeMap::new() };
    for statement in all.split(|word| *word == ";") {
        if let Some(table) = reader.statement(Words(statement)) {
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
pub(super) fn type_of(text: &str, target: Target) -> DeclaredType {
    Words(&words(text, target).unwrap_or_default()).type_name(target)
}

/// Splits a text into tokens, without whitespace and comments. A parenthesized group is one token. The error
/// is the rest of the text, starting at the quote, comment or parenthesis that is not closed.
fn words(text: &str, target: Target) -> Result<Vec<&str>, &str> {
    let (mut words, mut at, mut start, mut depth) = (Vec::new(), 0, 0, 0_usize);
    while at < text.len() {
        let rest = &text[at..];
        // A psql meta-command, as found in the output of pg_dump, extends to the end of its line.
        let (kind, length) = if rest.starts_with('\\') {
            (Token::Blank, rest.find('\n').unwrap_or(rest.len()))
        } else {
            token(rest, target).ok_or(rest)?
        };
        if depth == 0 {
            start = at;
        }
        depth =
            (depth + usize::from(rest.starts_with('('))).saturating_sub(usize::from(rest.starts_with(')')));
        at += length;
        if depth == 0 && !matches!(kind, Token::Blank) {
            words.push(&text[start..at]);
        }
    }
    if depth == 0 { Ok(words) } else { Err(&text[start..]) }
}

/// Splits a parenthesized token at its commas, and returns the tokens of each part.
fn list(word: &str, target: Target) -> Option<Vec<Vec<&str>>> {
    let inner = words(word.strip_prefix('(')?.strip_suffix(')')?, target).ok()?;
    Some(inner.split(|word| *word == ",").map(<[_]>::to_vec).collect())
}

/// The remaining tokens of a statement.
#[derive(Clone, Copy)]
struct Words<'w>(&'w [&'w str]);

impl<'w> Words<'w> {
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

    fn name(&mut self, target: Target) -> Option<String> {
        let word = self.next()?;
        Some(match word.chars().next()? {
            '"' | '`' | '\'' => word[1..word.len() - 1].replace(&word[..1].repeat(2), &word[..1]),
            '[' => word.get(1..word.len() - 1)?.to_owned(),
            '(' => return None,
            _ if target == Target::Postgres => word.to_ascii_lowercase(),
            _ => word.to_owned(),
        })
    }

    fn table_name(&mut self, target: Target) -> Option<TableName> {
        while self.take("if not exists") || self.take("if exists") || self.take("only") {}
        let first = self.name(target)?;
        Some(if self.take(".") {
            TableName { schema: Some(first), table: self.name(target)? }
        } else {
            TableName { schema: None, table: first }
        })
    }

    fn type_name(&mut self, target: Target) -> DeclaredType {
        let (mut of, mut names) = (DeclaredType::default(), Vec::new());
        while !self.begins(&BEHIND_TYPES)
            && let Some(word) = self.next()
        {
            match list(word, target) {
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
    fn key(self, table: &Declared, target: Target) -> Option<Vec<String>> {
        let parts = self.0.iter().find_map(|word| list(word, target)).filter(|_| !self.has("where"))?;
        let column = |part: &Vec<&str>| {
            let name = Words(part).name(target).filter(|_| !part.iter().any(|word| word.starts_with('(')))?;
            let is_meant = |own: &&String| {
                **own == name || (target != Target::Postgres && own.eq_ignore_ascii_case(&name))
            };
            Some(table.columns.iter().map(|column| &column.name).find(is_meant).unwrap_or(&name).clone())
        };
        parts.iter().map(column).collect()
    }
}

struct Reader {
    target: Target,
    tables: Vec<Declared>,
    /// The declared enums and domains, by name.
    types: BTreeMap<String, DeclaredType>,
}

impl Reader {
    /// Applies one statement. Returns the affected table if the statement's effect on it is not understood.
    fn statement(&mut self, mut words: Words<'_>) -> Option<&mut Declared> {
        let target = self.target;
        if words.take("create table")
            || words.take("create unlogged table")
            || words.take("create or replace table")
        {
            let TableName { schema, table: name } = words.table_name(target)?;
            let mut table = Declared { schema, name, ..Declared::default() };
            let parts = words
                .next()
                .and_then(|word| list(word, target))
                .filter(|_| !words.has("inherits") && !words.has("select"));
            let read = parts
                .and_then(|parts| parts.iter().try_for_each(|part| self.element(&mut table, Words(part))));
            self.tables.push(table);
            // A `CREATE TABLE` that lacks its semicolon has swallowed the next statement.
            return self
                .tables
                .last_mut()
                .filter(|_| read.is_none() || words.has("create") || words.has("alter"));
        } else if words.take("alter table") {
            let mut table = self.tables.remove(self.position(&mut words)?);
            let read = words
                .0
                .split(|word| *word == ",")
                .try_for_each(|action| self.alter(&mut table, Words(action)));
            self.tables.push(table);
            return self.tables.last_mut().filter(|_| read.is_none());
        } else if words.take("rename table") {
            return self.position(&mut words).map(|at| &mut self.tables[at]);
        } else if words.take("drop table") {
            for name in words.0.split(|word| *word == ",").filter_map(|name| Words(name).table_name(target)) {
                self.tables.retain(|table| !table.is(&name));
            }
        } else if words.take("create unique index") {
            self.index(words);
        } else if words.take("create type") || words.take("create domain") {
            let name = words.type_name(target).name;
            words.take("as");
            let of = self.resolved(words.type_name(target));
            self.types.insert(name, of);
        }
        None
    }

    fn position(&self, words: &mut Words<'_>) -> Option<usize> {
        let name = words.table_name(self.target)?;
        self.tables.iter().position(|table| table.is(&name))
    }

    fn resolved(&self, of: DeclaredType) -> DeclaredType {
        match self.types.get(&of.name).filter(|base| !base.name.is_empty()) {
            Some(base) => DeclaredType { is_array: of.is_array || base.is_array, ..base.clone() },
            None => of,
        }
    }

    fn index(&mut self, mut words: Words<'_>) -> Option<()> {
        let mut name = String::new();
        while !words.take("on") {
            name = words.name(self.target)?;
        }
        let at = self.position(&mut words)?;
        let columns = words.key(&self.tables[at], self.target)?;
        self.tables[at].unique.push((name, columns));
        Some(())
    }

    /// Applies one action of `ALTER TABLE`. It understands new columns and the actions that schema dumps use.
    fn alter(&self, table: &mut Declared, mut words: Words<'_>) -> Option<()> {
        if words.take("add column if not exists") || words.take("add column") || words.take("add") {
            return self.element(table, words);
        }
        if words.take("alter column") {
            let name = words.name(self.target)?;
            let column = table.columns.iter_mut().find(|column| column.name == name)?;
            column.is_filled |= words.begins(&["set default", "add generated"]);
            return words
                .begins(&["set default", "add generated", "set statistics", "set storage"])
                .then_some(());
        }
        words.begins(&["owner", "enable", "disable", "force", "replica", "cluster", "attach"]).then_some(())
    }

    /// Parses one column or constraint of a table definition.
    fn element(&self, table: &mut Declared, mut words: Words<'_>) -> Option<()> {
        let target = self.target;
        let constraint = if words.take("constraint") { words.name(target) } else { None };
        let is_index = target == Target::Mysql && words.begins(&["key", "index", "fulltext", "spatial"]);
        if words.take("primary key") {
            table.primary = words.key(table, target).unwrap_or_default();
        } else if words.take("unique key") || words.take("unique index") || words.take("unique") {
            if let Some(columns) = words.key(table, target) {
                table.unique.push((words.name(target).or(constraint).or(columns.first().cloned())?, columns));
            }
        } else if words.take("like") {
            return None;
        } else if constraint.is_none()
            && !is_index
            && !words.begins(&["check", "foreign key", "exclude using"])
        {
            self.column(table, words)?;
        }
        Some(())
    }

    fn column(&self, table: &mut Declared, mut words: Words<'_>) -> Option<()> {
        let name =
            words.name(self.target).filter(|name| table.columns.iter().all(|column| column.name != *name))?;
        let mut of = self.resolved(words.type_name(self.target));
        // This is how MariaDB prints a column that was declared as json.
        if of.name == "longtext" && words.0.iter().any(|word| word.starts_with("(json_valid(")) {
            of.name = "json".to_owned();
        }
        if words.has("primary key") {
            table.primary = vec![name.clone()];
        } else if words.has("unique") {
            table.unique.push((name.clone(), vec![name.clone()]));
        }
        let counts = of.name.contains("serial") || words.has("as identity") || words.has("auto_increment");
        table.columns.push(DeclaredColumn {
            not_null: counts || words.has("not null"),
            is_filled: counts || (words.has("default") && !words.has("default null")),
            is_generated: !counts && words.has("as"),
            name,
            of,
        });
        Some(())
    }
}
