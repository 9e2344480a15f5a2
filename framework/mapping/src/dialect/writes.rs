//! Finds the tables that a statement names as written, as opposed to those that it only reads.
//!
//! The statement must be one that the database has accepted. What a view, a trigger, a function or a
//! procedure writes is not found.

use super::SqlDialect;
use super::tokens::{SqlToken, SqlTokenKind};
use crate::dialect::command::SqlCommand;

/// The words that can stand between the first keyword of a write and its table.
const MODIFIERS: [&str; 5] = ["low_priority", "high_priority", "delayed", "quick", "ignore"];
/// The words that end a list of tables.
const AFTER_TABLES: [&str; 5] = ["set", "where", "order", "limit", "returning"];
/// The words that can follow a table in such a list, and are not its alias.
const NO_ALIAS: [&str; 12] = [
    "join",
    "straight_join",
    "inner",
    "cross",
    "left",
    "right",
    "natural",
    "on",
    "using",
    "use",
    "force",
    "ignore",
];

/// A table that a statement writes. Its names are unquoted.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct WrittenTable {
    /// The schema, if the statement names one.
    pub schema: Option<String>,
    /// The name of the table.
    pub name: String,
    /// The commands that the statement is known to run on the table.
    pub commands: Vec<SqlCommand>,
    /// Unless this is empty, the table is written only if it has one of these columns. An UPDATE of several
    /// tables need not say to which of them an assigned column belongs.
    pub deciding_columns: Vec<String>,
}

/// A token, or the contents of a pair of parentheses.
enum Item<'t> {
    Token(SqlToken<'t>),
    Group(Vec<Item<'t>>),
}

impl Item<'_> {
    fn is(&self, text: &str) -> bool {
        matches!(self, Self::Token(token) if token.text.eq_ignore_ascii_case(text))
    }

    fn is_any(&self, texts: &[&str]) -> bool {
        texts.iter().any(|text| self.is(text))
    }
}

/// An entry in a list of tables.
#[derive(Clone)]
struct Reference {
    /// The parts of the qualified name.
    path: Vec<String>,
    alias: Option<String>,
}

impl Reference {
    /// Returns whether the rest of the statement can refer to the table in this way.
    fn is_called(&self, path: &[String]) -> bool {
        let own = self.alias.as_ref().map_or(&self.path[..], std::slice::from_ref);
        own.iter().rev().zip(path.iter().rev()).all(|(own, part)| own.eq_ignore_ascii_case(part))
    }

    fn written(&self, commands: &[SqlCommand], deciding_columns: Vec<String>) -> Option<WrittenTable> {
        let mut parts = self.path.iter().rev().cloned();
        let (name, schema) = (parts.next()?, parts.next());
        Some(WrittenTable { schema, name, commands: commands.to_vec(), deciding_columns })
    }
}

impl SqlDialect {
    /// Returns the tables that a statement and its common table expressions write.
    pub(crate) fn written_tables(&self, statement: &str) -> Vec<WrittenTable> {
        self.writes_in(&self.items(statement))
    }

    /// Returns whether a statement only adds rows, and does not resolve conflicts with existing ones.
    pub(crate) fn is_plain_insert(&self, statement: &str) -> bool {
        let tokens = Vec::from_iter(self.tokens(statement).filter(|token| token.kind != SqlTokenKind::Blank));
        let resolves_conflicts = tokens.windows(2).any(|pair| {
            let words = format!("{} {}", pair[0].text, pair[1].text).to_lowercase();
            ["on conflict", "on duplicate", "insert or"].contains(&&*words) || words.ends_with(" ignore")
        });
        let hides_code = tokens.iter().any(|token| token.kind == SqlTokenKind::ExecutableComment);

        let written = self.written_tables(statement);
        let only_inserts = written.iter().all(|table| matches!(table.commands[..], [SqlCommand::Insert]));
        !written.is_empty() && only_inserts && !resolves_conflicts && !hides_code
    }

    fn items<'t>(&self, statement: &'t str) -> Vec<Item<'t>> {
        let (mut outer, mut items) = (Vec::new(), Vec::new());
        for token in self.tokens(statement).filter(|token| !token.is_space_or_comment()) {
            if token.text == "(" {
                outer.push(std::mem::take(&mut items));
            } else if let Some(around) = outer.pop_if(|_| token.text == ")") {
                let group = std::mem::replace(&mut items, around);
                items.push(Item::Group(group));
            } else {
                items.push(Item::Token(token));
            }
        }
        items
    }

    /// Returns the writes of a statement, or of the body of a common table expression.
    fn writes_in(&self, items: &[Item<'_>]) -> Vec<WrittenTable> {
        if !items.first().is_some_and(|first| first.is("with")) {
            return self.writes_of_command(items);
        }

        // Each body is a group, and the main statement follows the last one.
        let mut written = Vec::new();
        for (at, item) in items.iter().enumerate() {
            let Item::Group(body) = item else { continue };
            let rest = &items[at + 1..];
            if items[at - 1].is_any(&["as", "materialized"]) {
                written.extend(self.writes_in(body));
                if !rest.first().is_some_and(|next| next.is_any(&[",", "search", "cycle"])) {
                    written.extend(self.writes_of_command(rest));
                    break;
                }
            }
        }
        written
    }

    fn writes_of_command(&self, items: &[Item<'_>]) -> Vec<WrittenTable> {
        let Some((keyword, rest)) = items.split_first() else { return Vec::new() };
        let rest = without_modifiers(rest);

        // A condition reads the rows that it selects.
        let reads = rest.iter().any(|item| item.is("where")).then_some(SqlCommand::Select);
        let reading = |command| Vec::from_iter(reads.into_iter().chain([command]));

        if keyword.is("update") {
            self.updated_tables(rest, &reading(SqlCommand::Update))
        } else if keyword.is("delete") {
            self.deleted_tables(rest, &reading(SqlCommand::Delete))
        } else if keyword.is_any(&["insert", "replace", "merge"]) {
            let commands = Vec::from_iter(keyword.is("insert").then_some(SqlCommand::Insert));
            let table = self.reference(without(rest, "into"));
            Vec::from_iter(table.and_then(|table| table.written(&commands, Vec::new())))
        } else {
            Vec::new()
        }
    }

    /// In MySQL, an UPDATE can join several tables, and writes those whose columns it assigns.
    fn updated_tables(&self, items: &[Item<'_>], commands: &[SqlCommand]) -> Vec<WrittenTable> {
        let tables = self.references(items);
        if let [only] = &tables[..]
            && !until_end_of_tables(items).iter().any(|item| item.is_any(&[",", "join"]))
        {
            return Vec::from_iter(only.written(commands, Vec::new()));
        }

        let assignments = items.get(until_end_of_tables(items).len() + 1..).unwrap_or_default();
        let assigned = Vec::from_iter(assignments.split(|item| item.is(",")).map(|one| self.path(one).0));
        let written = |table: &Reference| {
            let mut unqualified = Vec::new();
            for (column, qualifier) in assigned.iter().filter_map(|path| path.split_last()) {
                if qualifier.is_empty() {
                    unqualified.push(column.clone());
                } else if table.is_called(qualifier) {
                    return table.written(commands, Vec::new());
                }
            }
            if unqualified.is_empty() { None } else { table.written(commands, unqualified) }
        };
        tables.iter().filter_map(written).collect()
    }

    /// In MySQL, the targets of `DELETE a FROM ..` and of `DELETE FROM a USING ..` can be aliases.
    fn deleted_tables(&self, items: &[Item<'_>], commands: &[SqlCommand]) -> Vec<WrittenTable> {
        let items = until_end_of_tables(without(items, "from"));
        let mut lists = items.splitn(2, |item| item.is_any(&["from", "using"]));
        let targets = self.references(lists.next().unwrap_or_default());
        let joined = self.references(lists.next().unwrap_or_default());

        let written = |target: &Reference| {
            let may_be_alias = target.alias.is_none() && target.path.len() == 1;
            let meant = joined.iter().find(|table| may_be_alias && table.is_called(&target.path));
            meant.unwrap_or(target).written(commands, Vec::new())
        };
        targets.iter().filter_map(written).collect()
    }

    /// Returns the tables in a list whose entries are separated by commas or joined. Subqueries are left out.
    fn references(&self, items: &[Item<'_>]) -> Vec<Reference> {
        let mut tables = Vec::new();
        for entry in until_end_of_tables(items).split(|item| item.is_any(&[",", "join", "straight_join"])) {
            match entry.first() {
                Some(Item::Group(inner)) if is_query(inner) => {}
                Some(Item::Group(inner)) => tables.extend(self.references(inner)),
                _ => tables.extend(self.reference(entry)),
            }
        }
        tables
    }

    fn reference(&self, items: &[Item<'_>]) -> Option<Reference> {
        let items = without(items, "only");
        if let Some(Item::Group(inner)) = items.first() {
            return self.reference(inner);
        }

        let (path, rest) = self.path(items);
        let rest = match rest {
            [keyword, Item::Group(_), rest @ ..] if keyword.is("partition") => rest,
            rest => rest,
        };
        let alias = without(rest, "as").first().filter(|item| !item.is_any(&NO_ALIAS));
        (!path.is_empty()).then(|| Reference { path, alias: alias.and_then(|item| self.name_of(item)) })
    }

    /// Splits the parts of a qualified name off the beginning of `items`.
    fn path<'i, 't>(&self, mut items: &'i [Item<'t>]) -> (Vec<String>, &'i [Item<'t>]) {
        let mut path = Vec::new();
        while let Some(part) = items.first().and_then(|item| self.name_of(item)) {
            path.push(part);
            match items {
                [_, dot, rest @ ..] if dot.is(".") => items = rest,
                _ => return (path, &items[1..]),
            }
        }
        (path, items)
    }

    fn name_of(&self, item: &Item<'_>) -> Option<String> {
        match item {
            Item::Token(token) if token.kind == SqlTokenKind::Word => Some((self.names.unquoted)(token.text)),
            Item::Token(token) if token.kind == SqlTokenKind::Quoted => unquoted_name(token.text),
            _ => None,
        }
    }
}

/// Returns the name in a quoted token, or `None` if the token is a string.
pub(crate) fn unquoted_name(token: &str) -> Option<String> {
    [("\"", "\""), ("`", "`"), ("[", "]")].into_iter().find_map(|(open, close)| {
        Some(token.strip_prefix(open)?.strip_suffix(close)?.replace(&close.repeat(2), close))
    })
}

fn without<'i, 't>(items: &'i [Item<'t>], keyword: &str) -> &'i [Item<'t>] {
    match items {
        [first, rest @ ..] if first.is(keyword) => rest,
        _ => items,
    }
}

fn without_modifiers<'i, 't>(items: &'i [Item<'t>]) -> &'i [Item<'t>] {
    match items {
        [or, _resolution, rest @ ..] if or.is("or") => rest,
        // Most databases allow such a word as the name of a table.
        [_, next, ..] if next.is_any(&["set", ".", "as"]) => items,
        [first, rest @ ..] if first.is_any(&MODIFIERS) => without_modifiers(rest),
        _ => items,
    }
}

fn until_end_of_tables<'i, 't>(items: &'i [Item<'t>]) -> &'i [Item<'t>] {
    items.split(|item| item.is_any(&AFTER_TABLES)).next().unwrap_or_default()
}

fn is_query(items: &[Item<'_>]) -> bool {
    items.first().is_some_and(|first| first.is_any(&["select", "with", "values", "table"]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dialect::mysql::MYSQL;
    use crate::dialect::postgres::POSTGRES;
    use crate::dialect::sqlite::SQLITE;

    #[test]
    fn only_the_written_tables_are_found() {
        for (dialect, statement, expected) in [
            (
                &POSTGRES,
                "INSERT INTO Shop.T AS a SELECT * FROM u ON CONFLICT (id) DO UPDATE SET n = 1",
                "shop.t",
            ),
            (&POSTGRES, r#"insert /* into u */ into db."S"."T ""x" values ('DELETE FROM u')"#, "S.T \"x"),
            (&POSTGRES, "UPDATE ONLY t u SET a = 1, b = 2 FROM v, w WHERE u.id = :id", "t"),
            (&POSTGRES, "UPDATE quick SET a = (SELECT n FROM u FOR UPDATE)", "quick"),
            (&POSTGRES, "DELETE FROM t a USING archive.t, u WHERE a.id = u.id", "t"),
            (&POSTGRES, "MERGE INTO t USING u ON (t.id = u.id) WHEN MATCHED THEN UPDATE SET n = 1", "t"),
            (
                &POSTGRES,
                "WITH a (n) AS (DELETE FROM t RETURNING n), b AS MATERIALIZED (SELECT 1 FROM u) \
                 INSERT INTO v SELECT n FROM a",
                "t v",
            ),
            (&POSTGRES, "WITH a AS (SELECT replace(x, 'a', 'b') FROM t) SELECT f(:id) FROM a", ""),
            (&POSTGRES, "CALL p(:id)", ""),
            (&MYSQL, "INSERT LOW_PRIORITY IGNORE `a``b` SET n = 1 ON DUPLICATE KEY UPDATE m = 2", "a`b"),
            (&MYSQL, "REPLACE db.T VALUES (1)", "db.T"),
            (&MYSQL, "UPDATE rates r JOIN db.t AS a USING (x, y) SET a.n = f(r.n, 1), a.m = 2", "db.t"),
            (&MYSQL, "UPDATE (t LEFT JOIN u ON t.id = u.id), v SET db.t.n = 1, v.n = 2", "t v"),
            (&MYSQL, "UPDATE t JOIN (SELECT id FROM u) s ON t.id = s.id SET t.n = 1", "t"),
            (&MYSQL, "UPDATE t, u SET n = u.m WHERE t.id = u.id", "t?n u?n"),
            (&MYSQL, "DELETE a, v.* FROM u JOIN t PARTITION (p) a JOIN v WHERE a.id = :id", "t v"),
            (&MYSQL, "DELETE QUICK FROM a USING u, db.t AS a WHERE a.id = u.id", "db.t"),
            (&MYSQL, "DELETE FROM t WHERE id IN (SELECT id FROM u) ORDER BY a, b", "t"),
            (&SQLITE, "UPDATE OR REPLACE main.[t 1] SET n = 1", "main.t 1"),
            (&SQLITE, "INSERT OR IGNORE INTO t DEFAULT VALUES", "t"),
        ] {
            let describe = |table: WrittenTable| {
                let path = Vec::from_iter(table.schema.into_iter().chain([table.name])).join(".");
                Vec::from_iter([path].into_iter().chain(table.deciding_columns)).join("?")
            };
            let found = Vec::from_iter(dialect.written_tables(statement).into_iter().map(describe));
            assert_eq!(found.join(" "), expected, "{statement}");
        }
    }

    #[test]
    fn an_insert_is_plain_unless_it_resolves_conflicts_or_changes_rows() {
        for (dialect, statement, is_plain) in [
            (&POSTGRES, "INSERT INTO t VALUES (:id, 'ON CONFLICT')", true),
            (&POSTGRES, "WITH a AS (SELECT 1 FROM u) INSERT INTO t SELECT :id FROM a WHERE true", true),
            (&POSTGRES, "INSERT INTO t VALUES (:id) ON CONFLICT (id) DO UPDATE SET n = 1", false),
            (&POSTGRES, "WITH a AS (DELETE FROM t) INSERT INTO t VALUES (:id)", false),
            (&POSTGRES, "SELECT f(:id)", false),
            (&MYSQL, "INSERT INTO t VALUES (:id) ON DUPLICATE KEY UPDATE n = 1", false),
            (&MYSQL, "INSERT INTO t VALUES (:id) /*! ON DUPLICATE KEY UPDATE n = 1 */", false),
            (&MYSQL, "INSERT IGNORE INTO t VALUES (:id)", false),
            (&MYSQL, "REPLACE INTO t VALUES (:id)", false),
            (&SQLITE, "INSERT OR REPLACE INTO t VALUES (:id)", false),
        ] {
            assert_eq!(dialect.is_plain_insert(statement), is_plain, "{statement}");
        }
    }
}
