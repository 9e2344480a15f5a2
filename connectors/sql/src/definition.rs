//! Reads the definitions of tables and triggers, for the facts that the catalogs show only there.

use oncesink_mapping::internal::dialect::{SqlDialect, SqlTokenKind};

/// Returns the column definitions and table constraints of a statement, each as a list of words. Quoted text
/// and text in parentheses stay within one word.
pub fn items<'s>(statement: &'s str, dialect: &SqlDialect) -> Vec<Vec<&'s str>> {
    let all = words(statement, dialect);
    let body = all.into_iter().find_map(|word| word.strip_prefix('(')?.strip_suffix(')'));
    let words = words(body.unwrap_or_default(), dialect);
    words.split(|word| *word == ",").map(<[&str]>::to_vec).collect()
}

/// Returns the word after a keyword.
pub fn word_after<'w>(item: &[&'w str], keyword: &str) -> Option<&'w str> {
    item.windows(2).find(|pair| pair[0].eq_ignore_ascii_case(keyword)).map(|pair| pair[1])
}

/// Returns the condition of each enforced check constraint.
pub fn checks(items: &[Vec<&str>]) -> Vec<String> {
    let is_enforced = |item: &&Vec<&str>| !item.iter().any(|word| word.ends_with("NOT ENFORCED */"));
    let pairs = items.iter().filter(is_enforced).flat_map(|item| item.windows(2));
    let checks = pairs.filter(|pair| pair[0].eq_ignore_ascii_case("CHECK") && pair[1].starts_with('('));
    checks.map(|pair| pair[1].to_owned()).collect()
}

/// Returns whether a default is a single literal, which has the same value whenever it is evaluated.
pub fn is_literal(default: &str, dialect: &SqlDialect) -> bool {
    let is_word = ["NULL", "TRUE", "FALSE"].iter().any(|word| default.eq_ignore_ascii_case(word));
    let number = default.trim_start_matches(['-', '+', '.']);
    let is_number = number.starts_with(|first: char| first.is_ascii_digit())
        && number.chars().all(|next| next.is_ascii_hexdigit() || ".xX+-".contains(next));
    let text = default.strip_prefix(['b', 'B', 'x', 'X']).unwrap_or(default);
    is_word || is_number || (text.starts_with('\'') && dialect.tokens(text).count() == 1)
}

/// Returns whether a default is a literal, or combines literals with operators and well-known functions.
pub fn is_constant(default: &str, dialect: &SqlDialect) -> bool {
    const WORDS: [&str; 17] = [
        "null",
        "true",
        "false",
        "abs",
        "lower",
        "upper",
        "lcase",
        "ucase",
        "concat",
        "repeat",
        "cast",
        "as",
        "json",
        "json_array",
        "json_object",
        "unhex",
        "zeroblob",
    ];

    let is_known = |word: &str| WORDS.iter().any(|known| word.eq_ignore_ascii_case(known));
    is_literal(default, dialect)
        || (default.contains('(')
            && dialect.tokens(default).all(|token| match token.kind {
                SqlTokenKind::Blank => true,
                SqlTokenKind::Quoted => token.text.starts_with('\''),
                // A word that begins with an underscore names the character set of the next string.
                SqlTokenKind::Word => {
                    token.text.starts_with(|first: char| first == '_' || first.is_ascii_digit())
                        || is_known(token.text)
                }
                SqlTokenKind::Symbol => "(),.+-*/|".contains(token.text),
                _ => false,
            }))
}

/// Returns whether the body of a trigger appears to write a table. The body can be in any language, and can
/// have its statements in strings.
pub fn writes_table(body: &str, table: &str) -> bool {
    const KEYWORDS: [&str; 5] = ["insert", "into", "update", "delete", "truncate"];
    /// The most words from a keyword to its table, as in `DELETE FROM ONLY shop.orders`.
    const DISTANCE_MAX: usize = 4;
    let split = |text: &str| {
        let words = text.split(|next: char| !next.is_alphanumeric() && next != '_');
        Vec::from_iter(words.filter(|word| !word.is_empty()).map(str::to_lowercase))
    };
    let body = split(body);
    let table = split(table);
    (0..body.len()).filter(|nth| body[*nth..].starts_with(&table)).any(|nth| {
        body[nth.saturating_sub(DISTANCE_MAX)..nth].iter().any(|word| KEYWORDS.contains(&word.as_str()))
    })
}

fn words<'t>(text: &'t str, dialect: &SqlDialect) -> Vec<&'t str> {
    let (mut words, mut start, mut end, mut depth) = (Vec::new(), 0, 0, 0_usize);
    for token in dialect.tokens(text) {
        let at = end;
        end += token.text.len();
        // Whitespace outside of ASCII can be part of an unquoted name.
        let is_dropped = token.kind == SqlTokenKind::Blank && token.text.as_bytes()[0].is_ascii();
        let is_own_word = matches!(token.text, "(" | ",") || token.kind == SqlTokenKind::ExecutableComment;

        if depth == 0 {
            if !is_dropped && !is_own_word {
                continue;
            }
            words.push(&text[start..at]);
            start = if is_dropped { end } else { at };
        }
        depth = depth + usize::from(token.text == "(") - usize::from(token.text == ")");
        if depth == 0 {
            words.push(&text[start..end]);
            start = end;
        }
    }

    words.push(&text[start..]);
    words.retain(|word| !word.is_empty());
    words
}

#[cfg(test)]
mod tests {
    use oncesink_mapping::internal::dialect::{MYSQL, SQLITE};

    use super::*;

    #[test]
    fn quotes_comments_and_parentheses_do_not_split_a_definition() {
        let statement = "CREATE TABLE `a(` (`x, y` decimal(5,2) DEFAULT 'it''s \\', ' COMMENT 'CHECK (no)',\n\
             é int CHECK(é > (1)), -- CHECK (no),\n CONSTRAINT c CHECK (x <> ')') /* , */,\n\
             CONSTRAINT d CHECK (0) /*!80016 NOT ENFORCED */) ENGINE=InnoDB";
        let items = items(statement, &MYSQL);
        assert_eq!(
            items.iter().map(|item| item[0]).collect::<Vec<_>>(),
            ["`x, y`", "é", "CONSTRAINT", "CONSTRAINT"]
        );
        assert_eq!(word_after(&items[0], "default"), Some("'it''s \\', '"));
        assert_eq!(checks(&items), ["(é > (1))", "(x <> ')')"]);
    }

    #[test]
    fn an_expression_is_constant_if_it_reads_no_column_and_calls_no_unknown_function() {
        for constant in ["(_utf8mb4'new')", "((abs(-(6)) * 7))", "(json_array())"] {
            assert!(is_constant(constant, &MYSQL), "{constant}");
        }
        for other in ["(concat('~',uuid()))", "(lower(`name`))", "lcase", "(now())"] {
            assert!(!is_constant(other, &MYSQL), "{other}");
        }
    }

    #[test]
    fn literals_are_recognized() {
        for literal in ["0", "-1.5e3", ".5", "'a''b'", "''", "b'101'", "0x4F", "NULL", "true"] {
            assert!(is_literal(literal, &SQLITE), "{literal}");
        }
        for other in ["CURRENT_TIMESTAMP", "nextval", "(uuid())", "1+random()", "'a' || hex('b')", "b", ""] {
            assert!(!is_literal(other, &SQLITE), "{other}");
        }
    }
}
