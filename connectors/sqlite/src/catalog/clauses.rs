//! Finds `ON CONFLICT` clauses in a table definition. They can make a plain INSERT drop its row, delete other
//! rows or end the transaction, and still report success.
//!
//! A conflict clause in our own statement would override them, but it would also override those in triggers.
//! Such tables are therefore rejected.

/// Returns `IGNORE`, `REPLACE` or `ROLLBACK` if a table definition resolves conflicts in one of these ways.
pub(super) fn silent_conflict(definition: &str) -> Option<&'static str> {
    let words: Vec<String> = words(definition);
    words.windows(3).find_map(|three| match three {
        [on, conflict, what] if on == "ON" && conflict == "CONFLICT" => {
            ["IGNORE", "REPLACE", "ROLLBACK"].into_iter().find(|silent| what == silent)
        }
        _ => None,
    })
}

/// Returns the unquoted words of a statement in upper case. Every other token becomes a dot, so that the
/// words around it do not look adjacent.
fn words(sql: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut rest = sql;
    while let Some(first) = rest.chars().next() {
        let length = match first {
            '\'' | '"' | '`' => quoted(rest, first),
            '[' => rest.find(']').map_or(rest.len(), |end| end + 1),
            '-' if rest.starts_with("--") => {
                rest = rest.split_once('\n').map_or("", |(_, after)| after);
                continue;
            }
            '/' if rest.starts_with("/*") => {
                rest =
                    rest.get(2..).and_then(|inside| inside.split_once("*/")).map_or("", |(_, after)| after);
                continue;
            }
            first if first.is_whitespace() => {
                rest = rest.trim_start();
                continue;
            }
            first if is_word(first) => {
                let end = rest.find(|next| !is_word(next)).unwrap_or(rest.len());
                let (word, after) = rest.split_at(end);
                words.push(word.to_ascii_uppercase());
                rest = after;
                continue;
            }
            other => other.len_utf8(),
        };
        words.push(".".to_owned());
        rest = rest.get(length..).unwrap_or_default();
    }
    words
}

/// Returns the length in bytes of the quoted text at the start. A doubled quote does not end it.
fn quoted(text: &str, quote: char) -> usize {
    let mut inside = text.char_indices().skip(1).peekable();
    while let Some((at, next)) = inside.next() {
        if next != quote {
            continue;
        }
        if inside.next_if(|(_, doubled)| *doubled == quote).is_none() {
            return at + 1;
        }
    }
    text.len()
}

fn is_word(character: char) -> bool {
    character.is_alphanumeric() || matches!(character, '_' | '$')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clauses_are_found_and_nothing_else() {
        for (definition, expected) in [
            ("CREATE TABLE t (id INTEGER PRIMARY KEY ON CONFLICT REPLACE)", Some("REPLACE")),
            ("CREATE TABLE t (a, UNIQUE (a) on  conflict\n/* x */ Ignore)", Some("IGNORE")),
            ("CREATE TABLE t (a NOT NULL ON -- y\nCONFLICT ROLLBACK)", Some("ROLLBACK")),
            ("CREATE TABLE t (a UNIQUE ON CONFLICT ABORT, b UNIQUE ON CONFLICT FAIL)", None),
            ("CREATE TABLE t (a DEFAULT 'ON CONFLICT IGNORE')", None),
            ("CREATE TABLE t (a DEFAULT 'it''s ON CONFLICT IGNORE')", None),
            (
                "CREATE TABLE t (\"ON CONFLICT IGNORE\" TEXT, [ON CONFLICT IGNORE], `ON CONFLICT IGNORE`)",
                None,
            ),
            ("CREATE TABLE t (a) -- ON CONFLICT IGNORE", None),
            ("CREATE TABLE t (a /* ON CONFLICT IGNORE */)", None),
            ("CREATE TABLE \"ON\" (CONFLICT, IGNORE)", None),
        ] {
            assert_eq!(silent_conflict(definition), expected, "{definition}");
        }
    }
}
