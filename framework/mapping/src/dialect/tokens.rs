//! Splits SQL text into tokens. It does not validate the SQL.
//!
//! Invariant: no token is empty, and the tokens of a text add up to that text.

use super::SqlDialect;

/// The quotes, comments and placeholders of a database, beyond `'`, `"`, backticks, `--` and `/* */`.
#[derive(Debug)]
#[non_exhaustive]
pub struct LexicalRules {
    /// Whether a backslash escapes the next character within single and double quotes.
    pub has_backslash_escapes: bool,
    /// Whether `E'...'` is a string with backslash escapes.
    pub has_escape_strings: bool,
    /// Whether `$tag$...$tag$` is a string.
    pub has_dollar_quotes: bool,
    /// Whether `[...]` is a quoted name.
    pub has_bracket_quotes: bool,
    /// Whether `#` begins a comment.
    pub has_hash_comments: bool,
    /// Whether `--` begins a comment only before whitespace.
    pub needs_space_after_dashes: bool,
    /// Whether the database executes the content of `/*! ... */`.
    pub has_executable_comments: bool,
    /// Whether a colon directly after a name or number belongs to an array slice, as in `a[1:n]`.
    pub has_array_slices: bool,
    /// Whether an unknown name in double quotes is taken as a string, while one in backticks is rejected.
    pub reads_unknown_names_as_strings: bool,
    /// Returns whether two characters begin a parameter in the database's own notation.
    pub begins_placeholder: fn(char, char) -> bool,
}

impl LexicalRules {
    pub(super) const STANDARD: Self = Self {
        has_backslash_escapes: false,
        has_escape_strings: false,
        has_dollar_quotes: false,
        has_bracket_quotes: false,
        has_hash_comments: false,
        needs_space_after_dashes: false,
        has_executable_comments: false,
        has_array_slices: false,
        reads_unknown_names_as_strings: false,
        begins_placeholder: |first, _| first == '?',
    };
}

/// The kinds of tokens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SqlTokenKind {
    /// One whitespace character, or a comment.
    Blank,
    /// A comment whose content the database executes.
    ExecutableComment,
    /// A keyword, an unquoted name or a run of digits.
    Word,
    /// A string or a quoted name.
    Quoted,
    /// A parameter such as `:amount`.
    Parameter,
    /// A parameter in the database's own notation.
    Placeholder,
    /// Any other character, or `::`.
    Symbol,
}

/// A piece of SQL text.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct SqlToken<'t> {
    /// The kind of the token.
    pub kind: SqlTokenKind,
    /// The text, including any quotes.
    pub text: &'t str,
    /// Whether this is a quote or comment without an end. It then extends to the end of the text.
    pub is_unclosed: bool,
}

impl SqlToken<'_> {
    /// Returns whether this is whitespace or any kind of comment.
    pub fn is_space_or_comment(&self) -> bool {
        matches!(self.kind, SqlTokenKind::Blank | SqlTokenKind::ExecutableComment)
    }
}

impl SqlDialect {
    /// Returns all tokens of a text.
    pub fn tokens<'t>(&self, mut text: &'t str) -> impl Iterator<Item = SqlToken<'t>> {
        std::iter::from_fn(move || {
            let token = self.first_token(text)?;
            text = &text[token.text.len()..];
            Some(token)
        })
    }

    /// Returns the first token, or `None` if the text is empty.
    pub fn first_token<'t>(&self, text: &'t str) -> Option<SqlToken<'t>> {
        use SqlTokenKind::{Blank, ExecutableComment, Parameter, Placeholder, Quoted, Symbol, Word};
        let (rules, mut characters) = (&self.lexical, text.chars());
        let first = characters.next()?;
        let (second, third) = (characters.next().unwrap_or(' '), characters.next().unwrap_or(' '));

        let name = |from: usize| text[from..].find(|c| !is_name_char(c)).map_or(text.len(), |end| from + end);
        let until = |from: usize, end: &str| Some(from + text[from..].find(end)? + end.len());
        let line = || until(1, "\n").or(Some(text.len()));

        let (kind, length) = match (first, second) {
            ('-', '-') if !rules.needs_space_after_dashes || third.is_whitespace() => (Blank, line()),
            ('#', _) if rules.has_hash_comments => (Blank, line()),
            ('/', '*') if rules.has_executable_comments && third == '!' => {
                (ExecutableComment, until(2, "*/"))
            }
            ('/', '*') => (Blank, until(2, "*/")),
            ('\'' | '"' | '`', _) => (Quoted, quoted(text, rules.has_backslash_escapes && first != '`')),
            ('E' | 'e', '\'') if rules.has_escape_strings => {
                (Quoted, quoted(&text[1..], true).map(|length| 1 + length))
            }
            ('[', _) if rules.has_bracket_quotes => (Quoted, until(1, "]")),
            _ if (rules.begins_placeholder)(first, second) => (Placeholder, Some(name(first.len_utf8()))),
            ('$', _) if rules.has_dollar_quotes => {
                (Quoted, until(1, "$").and_then(|tag| until(tag, &text[..tag])))
            }
            (':', ':') => (Symbol, Some(2)),
            (':', _) if second.is_alphabetic() || second == '_' => (Parameter, Some(name(1))),
            _ if is_name_char(first) => (Word, Some(name(0))),
            _ if first.is_whitespace() => (Blank, Some(first.len_utf8())),
            _ => (Symbol, Some(first.len_utf8())),
        };

        Some(SqlToken { kind, text: &text[..length.unwrap_or(text.len())], is_unclosed: length.is_none() })
    }
}

pub(crate) fn is_name_char(c: char) -> bool {
    c.is_alphanumeric() || c == '_' || c == '$'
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
    use proptest::prelude::*;

    use crate::dialect::BUNDLED;

    #[test]
    fn each_database_has_its_own_quotes_and_comments() {
        for (text, expected) in [
            ("/*! a */b", ["Blank 8", "ExecutableComment 8", "Blank 8"]),
            ("--a\nb", ["Blank 4", "Symbol 1", "Blank 4"]),
            ("--\ta\nb", ["Blank 5"; 3]),
            ("#a\nb", ["Symbol 1", "Blank 3", "Symbol 1"]),
            (r"'\' 'b", ["Quoted 3", "Quoted 5", "Quoted 3"]),
            ("[a]", ["Symbol 1", "Symbol 1", "Quoted 3"]),
            ("$a$ $a$", ["Quoted 7", "Word 3", "Placeholder 3"]),
        ] {
            let tokens = BUNDLED.map(|dialect| dialect.first_token(text).unwrap());
            assert_eq!(
                tokens.map(|token| format!("{:?} {}", token.kind, token.text.len())),
                expected,
                "{text}"
            );
        }
    }

    proptest! {
        #[test]
        fn the_tokens_add_up_to_the_text(text in r#"[-/*!#'"`\\\[\]$?@:;eé1 \n]{0,20}"#) {
            for dialect in BUNDLED {
                prop_assert_eq!(&dialect.tokens(&text).map(|token| token.text).collect::<String>(), &text);
            }
        }
    }
}
