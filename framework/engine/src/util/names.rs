//! Formats field names from records, and lists of any names, for use in messages.

use std::fmt::Display;

/// The maximum number of names in a list in a message.
pub const SHOWN: usize = 5;

/// The number of names after which a search in a record may stop collecting them. It bounds the time and the
/// size of a message.
pub const COLLECTED_MAX: usize = 200;

/// The number of characters of a name that are stored.
const KEPT: usize = 100;

/// Returns a name in a form that any database can store: control characters are escaped, and the name is cut
/// after 100 characters.
pub fn kept(name: &str) -> String {
    escape_controls(name.chars().take(KEPT))
}

/// Returns the characters as a string in which control characters are escaped.
pub(crate) fn escape_controls(characters: impl Iterator<Item = char>) -> String {
    characters.flat_map(|c| if c.is_control() { c.escape_default().collect() } else { vec![c] }).collect()
}

/// Returns a quoted and escaped name for a message. A very long name is truncated.
pub fn field(name: &str) -> String {
    const SHOWN: usize = 100;
    match name.char_indices().nth(SHOWN) {
        Some((end, _)) => format!("{:?}...", name.get(..end).unwrap_or_default()),
        None => format!("{name:?}"),
    }
}

/// Like [`field`], for a name that [`kept`] has returned, and may thus have cut.
pub fn kept_field(name: &str) -> String {
    if name.chars().count() == KEPT { format!("{name:?}...") } else { field(name) }
}

/// Joins the first [`SHOWN`] names with commas, and counts the others.
pub fn list(names: impl IntoIterator<Item = impl Display>) -> String {
    let mut names = names.into_iter();
    let mut shown = Vec::new();
    for name in names.by_ref().take(SHOWN) {
        shown.push(name.to_string());
    }
    join_and_count(&shown, names.count())
}

fn join_and_count(shown: &[String], others: usize) -> String {
    let shown = shown.join(", ");
    match others {
        0 => shown,
        others if SHOWN + others >= COLLECTED_MAX => format!("{shown} and many more"),
        others => format!("{shown} and {others} more"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_names_are_escaped_and_truncated() {
        assert_eq!((kept("Größe"), kept("a\0b\n")), ("Größe".to_owned(), r"a\u{0}b\n".to_owned()));
        assert_eq!(kept(&"é".repeat(1000)).chars().count(), 100);
    }

    #[test]
    fn a_list_names_five_members_and_counts_the_others() {
        assert_eq!(list(1..=5), "1, 2, 3, 4, 5");
        assert_eq!(list(1..=30), "1, 2, 3, 4, 5 and 25 more");
        assert_eq!(list(1..=COLLECTED_MAX), "1, 2, 3, 4, 5 and many more");
    }

    #[test]
    fn long_field_names_are_cut() {
        assert_eq!(field("a\nb"), r#""a\nb""#);
        assert_eq!(field(&"é".repeat(101)).chars().count(), 105);
        assert_eq!(kept_field(&kept(&"é".repeat(101))), field(&"é".repeat(101)));
    }
}
