//! Splits a CREATE TABLE statement, for the defaults and constraints that MySQL and SQLite show only there.

/// Returns the column definitions and table constraints of a statement, each as a list of words. Quoted text
/// and text in parentheses stay within one word. `backslash_escapes` is true for MySQL.
pub fn items(statement: &str, backslash_escapes: bool) -> Vec<Vec<&str>> {
    let all = words(statement, backslash_escapes);
    let body = all.into_iter().find_map(|word| word.strip_prefix('(')?.strip_suffix(')'));
    let words = words(body.unwrap_or_default(), backslash_escapes);
    words.split(|word| *word == ",").map(<[&str]>::to_vec).collect()
}

/// Returns the word after a keyword.
pub fn word_after<'w>(item: &[&'w str], keyword: &str) -> Option<&'w str> {
    item.windows(2).find(|pair| pair[0].eq_ignore_ascii_case(keyword)).map(|pair| pair[1])
}

/// Returns each enforced check constraint as a table constraint without a name.
pub fn checks(items: &[Vec<&str>]) -> Vec<String> {
    let is_enforced = |item: &&Vec<&str>| !item.iter().any(|word| word.ends_with("NOT ENFORCED */"));
    let pairs = items.iter().filter(is_enforced).flat_map(|item| item.windows(2));
    let checks = pairs.filter(|pair| pair[0].eq_ignore_ascii_case("CHECK") && pair[1].starts_with('('));
    checks.map(|pair| format!("CHECK {}", pair[1])).collect()
}

/// Returns whether a default is a single literal, which has the same value whenever it is evaluated.
pub fn is_literal(default: &str, backslash_escapes: bool) -> bool {
    let is_word = ["NULL", "TRUE", "FALSE"].iter().any(|word| default.eq_ignore_ascii_case(word));
    let number = default.trim_start_matches(['-', '+', '.']);
    let is_number = number.starts_with(|first: char| first.is_ascii_digit())
        && number.chars().all(|next| next.is_ascii_hexdigit() || ".xX+-".contains(next));
    let text = default.strip_prefix(['b', 'B', 'x', 'X']).unwrap_or(default).as_bytes();
    is_word || is_number || (text.starts_with(b"'") && token_length(text, backslash_escapes) == text.len())
}

fn words(text: &str, backslash_escapes: bool) -> Vec<&str> {
    let (bytes, mut words) = (text.as_bytes(), Vec::new());
    let (mut start, mut at) = (0, 0);
    while at < bytes.len() {
        let rest = &bytes[at..];
        let end = at + token_length(rest, backslash_escapes);
        // MySQL executes a comment that starts with an exclamation mark.
        let is_kept = matches!(rest[0], b'(' | b',') || rest.starts_with(b"/*!");
        if is_kept || rest[0].is_ascii_whitespace() || rest.starts_with(b"/*") || rest.starts_with(b"--") {
            words.extend(text.get(start..at));
            words.extend(text.get(at..end).filter(|_| is_kept));
            start = end;
        }
        at = end;
    }
    words.extend(text.get(start..));
    words.retain(|word| !word.is_empty());
    words
}

/// Returns the length of the quoted text, comment or parenthesized text at the start, and otherwise 1.
fn token_length(text: &[u8], backslash_escapes: bool) -> usize {
    let through = |end: &[u8]| {
        let found = text.windows(end.len()).skip(1).position(|window| window == end);
        found.map_or(text.len(), |at| at + 1 + end.len())
    };
    let mut at = 1;
    match text {
        [quote @ (b'\'' | b'"' | b'`'), ..] => loop {
            match &text[at.min(text.len())..] {
                [] => return text.len(),
                [b'\\', ..] if backslash_escapes && *quote != b'`' => at += 2,
                [first, second, ..] if first == quote && second == quote => at += 2,
                [first, ..] if first == quote => return at + 1,
                _ => at += 1,
            }
        },
        [b'(', ..] => {
            while at < text.len() && text[at] != b')' {
                at += token_length(&text[at..], backslash_escapes);
            }
            text.len().min(at + 1)
        }
        [b'[', ..] => through(b"]"),
        [b'-', b'-', ..] => through(b"\n"),
        [b'/', b'*', ..] => through(b"*/"),
        _ => 1,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_comments_and_parentheses_do_not_split_a_definition() {
        let statement = "CREATE TABLE `a(` (`x, y` decimal(5,2) DEFAULT 'it''s \\', ' COMMENT 'CHECK (no)',\n\
             é int CHECK(é > (1)), -- CHECK (no),\n CONSTRAINT c CHECK (x <> ')') /* , */,\n\
             CONSTRAINT d CHECK (0) /*!80016 NOT ENFORCED */) ENGINE=InnoDB";
        let items = items(statement, true);
        assert_eq!(
            items.iter().map(|item| item[0]).collect::<Vec<_>>(),
            ["`x, y`", "é", "CONSTRAINT", "CONSTRAINT"]
        );
        assert_eq!(word_after(&items[0], "default"), Some("'it''s \\', '"));
        assert_eq!(checks(&items), ["CHECK (é > (1))", "CHECK (x <> ')')"]);
    }

    #[test]
    fn only_literals_are_constant_defaults() {
        for literal in ["0", "-1.5e3", ".5", "'a''b'", "''", "b'101'", "0x4F", "NULL", "true"] {
            assert!(is_literal(literal, false), "{literal}");
        }
        for other in ["CURRENT_TIMESTAMP", "nextval", "(uuid())", "1+random()", "'a' || hex('b')", "b", ""] {
            assert!(!is_literal(other, false), "{other}");
        }
    }
}
