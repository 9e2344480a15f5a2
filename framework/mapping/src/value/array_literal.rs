//! Reads the text form of a SQL array, such as `{a,"b c",NULL}`.

use std::iter::Peekable;
use std::str::Chars;

use serde_json::Value;

/// The most dimensions that an array can have.
pub(crate) const DIMENSIONS_MAX: usize = 6;

/// Returns the array as JSON whose elements are strings or null. Returns `None` if the text is not an array,
/// or if it has explicit bounds.
pub(crate) fn to_json(text: &str) -> Option<String> {
    let mut rest = text.trim_ascii().chars().peekable();
    let array = array(&mut rest, 1)?;
    rest.next().is_none().then(|| array.to_string())
}

fn skip_spaces(rest: &mut Peekable<Chars<'_>>) {
    while rest.next_if(char::is_ascii_whitespace).is_some() {}
}

fn array(rest: &mut Peekable<Chars<'_>>, depth: usize) -> Option<Value> {
    rest.next_if_eq(&'{').filter(|_| depth <= DIMENSIONS_MAX)?;
    let mut elements = Vec::new();
    loop {
        skip_spaces(rest);
        match rest.peek()? {
            '}' if elements.is_empty() => {}
            '{' => elements.push(array(rest, depth + 1)?),
            '"' => elements.push(quoted(rest)?),
            _ => elements.push(unquoted(rest)?),
        }
        skip_spaces(rest);
        match rest.next()? {
            ',' => {}
            '}' => return Some(elements.into()),
            _ => return None,
        }
    }
}

fn quoted(rest: &mut Peekable<Chars<'_>>) -> Option<Value> {
    let mut text = String::new();
    rest.next();
    loop {
        match rest.next()? {
            '"' => return Some(text.into()),
            '\\' => text.push(rest.next()?),
            other => text.push(other),
        }
    }
}

fn unquoted(rest: &mut Peekable<Chars<'_>>) -> Option<Value> {
    // Trailing spaces are dropped unless they are escaped.
    let (mut text, mut length, mut has_escapes) = (String::new(), 0, false);
    while let Some(next) = rest.next_if(|next| !",{}\"".contains(*next)) {
        has_escapes |= next == '\\';
        text.push(if next == '\\' { rest.next()? } else { next });
        if !next.is_ascii_whitespace() {
            length = text.len();
        }
    }
    text.truncate(length);
    (length > 0)
        .then(|| if !has_escapes && text.eq_ignore_ascii_case("null") { Value::Null } else { text.into() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escapes_are_resolved_and_malformed_arrays_are_refused() {
        assert_eq!(to_json(r"{a\,b\ , nul\l,null}").unwrap(), r#"["a,b ","null",null]"#);
        assert_eq!(to_json("{ }").unwrap(), "[]");
        for text in
            ["", "{", "{a,}", "{,a}", "{a}b", r#"{"a"b}"#, r#"{a"b"}"#, "[0:0]={a}", "{{{{{{{a}}}}}}}"]
        {
            assert_eq!(to_json(text), None, "{text}");
        }
    }
}
