//! Comments in Avro schemas. JSON has none, but Java's parser accepts them, and so do some registries.

/// Returns a schema in which each `//` and `/* */` comment is replaced by spaces. Line and column numbers in
/// error messages therefore still refer to the original.
pub fn without_comments(schema: &str) -> String {
    let (mut stripped, mut rest) = (String::with_capacity(schema.len()), schema);
    while let Some(start) = rest.find(['"', '/']) {
        let (before, token) = rest.split_at(start);
        let comment = match token.as_bytes() {
            [b'/', b'/', ..] => Some(token.find(['\r', '\n']).unwrap_or(token.len())),
            [b'/', b'*', ..] => token[2..].find("*/").map(|end| end + 4),
            _ => None,
        };
        let length = comment.unwrap_or_else(|| if token.starts_with('"') { string_length(token) } else { 1 });
        let (token, after) = token.split_at(length);
        stripped.push_str(before);
        stripped.extend(token.chars().map(|c| if comment.is_some() && c != '\n' { ' ' } else { c }));
        rest = after;
    }
    stripped + rest
}

/// Returns the length of the string at the start of a text, including its quotes.
fn string_length(text: &str) -> usize {
    let mut is_escaped = false;
    let end = text.bytes().skip(1).position(|byte| {
        let is_end = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_end
    });
    end.map_or(text.len(), |end| end + 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_are_removed_and_strings_are_kept() {
        for (schema, expected) in [
            ("// \"a\n[1, /* é\n*/ 2] //", "     \n[1,     \n   2]   "),
            (r#"["http://a\"/*b*/\\"/**/]"#, r#"["http://a\"/*b*/\\"    ]"#),
            ("[1] /*/ \"open", "[1] /*/ \"open"),
        ] {
            assert_eq!(without_comments(schema), expected);
        }
    }
}
