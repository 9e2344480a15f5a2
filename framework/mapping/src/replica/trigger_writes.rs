//! Finds the tables that the code of a trigger visibly writes. It does not look into the functions that the
//! code calls.

use crate::dialect::SqlDialect;
use crate::dialect::tokens::is_name_char;

const WRITE_KEYWORDS: [&str; 6] = ["insert", "replace", "merge", "update", "delete", "truncate"];

/// The words after which such a keyword begins no statement, as in `FOR UPDATE` and `INSERT OR REPLACE`.
const CONTINUED: [&str; 5] = ["for", "do", "key", "or", "."];

/// The words that can stand between such a keyword and its table.
const MODIFIERS: [&str; 14] = [
    "into",
    "from",
    "only",
    "table",
    "ignore",
    "low_priority",
    "high_priority",
    "delayed",
    "quick",
    "or",
    "replace",
    "abort",
    "fail",
    "rollback",
];

/// Returns the names in lower case, with their schemas if the code has them.
pub(super) fn written_tables(dialect: &SqlDialect, code: &[String]) -> Vec<String> {
    let words = Vec::from_iter(code.iter().map(String::as_str));
    let mut tables = Vec::new();

    for (at, word) in words.iter().enumerate() {
        let (before, after) = (&words[..at], &words[at + 1..]);
        if WRITE_KEYWORDS.contains(word) && !before.last().is_some_and(|last| CONTINUED.contains(last)) {
            tables.extend(target(word, after));
        }

        if let ([.., "execute"] | [.., "execute", "format", "("], Some(sql)) = (before, string_content(word))
        {
            tables.extend(written_tables(dialect, &dialect.trigger_words(&sql)));
        }
    }
    tables
}

/// Returns the table that follows the first keyword of a statement.
fn target(keyword: &str, mut words: &[&str]) -> Option<String> {
    // MySQL can begin with an alias, as in `DELETE o FROM orders o JOIN ...`.
    if let ("delete", [alias, "from", rest @ ..]) = (keyword, words)
        && let Some(at) = rest.iter().take_while(|word| **word != ";").position(|word| word == alias)
        && at > 0
        && !["join", ","].contains(&rest[at - 1])
    {
        let end = at - usize::from(rest[at - 1] == "as");
        let is_qualified = end >= 3 && rest[end - 2] == ".";
        words = &rest[end.saturating_sub(if is_qualified { 3 } else { 1 })..];
    }

    let start = words.iter().position(|word| !MODIFIERS.contains(word))?;
    match words[start..] {
        [schema, ".", table, ..] => Some(format!("{schema}.{table}")),
        [table, ..] if table.starts_with(is_name_char) && table != "set" => Some(table.to_owned()),
        _ => None,
    }
}

/// Returns the text of a string in single quotes or dollar quotes.
fn string_content(word: &str) -> Option<String> {
    if let Some(quoted) = word.strip_prefix('\'') {
        return Some(quoted.strip_suffix('\'')?.replace("''", "'"));
    }
    let (tag, rest) = word.strip_prefix('$')?.split_once('$')?;
    Some(rest.strip_suffix(&format!("${tag}$"))?.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dialect::mysql::MYSQL;
    use crate::dialect::postgres::POSTGRES;
    use crate::dialect::sqlite::SQLITE;

    #[test]
    fn only_the_targets_of_statements_count() {
        for (dialect, code, expected) in [
            (
                &POSTGRES,
                r#"INSERT INTO audit."Orders" SELECT * FROM orders FOR UPDATE OF orders"#,
                "audit.orders",
            ),
            (
                &POSTGRES,
                "UPDATE ONLY a SET n = 1 FROM b; DELETE FROM s.c USING d; TRUNCATE TABLE e",
                "a s.c e",
            ),
            (&POSTGRES, "INSERT INTO a VALUES (1) ON CONFLICT (id) DO UPDATE SET orders = 1", "a"),
            (&POSTGRES, "MERGE INTO a USING b ON true WHEN MATCHED THEN UPDATE SET n = 1", "a"),
            (
                &POSTGRES,
                "SELECT replace(x, 'a', 'b') INTO orders; RAISE 'cannot update orders'; -- update b",
                "",
            ),
            (&POSTGRES, "EXECUTE format('UPDATE a SET %I = 1', c); EXECUTE $q$DELETE FROM b$q$", "a b"),
            (
                &MYSQL,
                "INSERT IGNORE `a` VALUES (1) ON DUPLICATE KEY UPDATE orders = 1; REPLACE b SET n = 1",
                "a b",
            ),
            (&MYSQL, "DELETE o FROM a JOIN s.b AS o ON o.id = a.id; DELETE c FROM c JOIN d", "s.b c"),
            (&SQLITE, "INSERT OR REPLACE INTO [a] VALUES (1); UPDATE OR IGNORE b SET n = 1", "a b"),
        ] {
            assert_eq!(written_tables(dialect, &dialect.trigger_words(code)).join(" "), expected, "{code}");
        }
    }
}
