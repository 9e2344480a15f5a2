//! Names taken from records, for people.

/// Names that a message tells.
pub const SHOWN: usize = 20;

/// A name as it can be kept beside a record: none of its characters stands in a database's way, and it is cut where it would be no name.
pub fn kept(name: &str) -> String {
    const KEPT: usize = 100;
    name.chars()
        .take(KEPT)
        .flat_map(|c| if c.is_control() { c.escape_default().collect() } else { vec![c] })
        .collect()
}

/// A name for a message: escaped, and cut where it would flood a log line.
pub fn field(name: &str) -> String {
    const SHOWN: usize = 100;
    match name.char_indices().nth(SHOWN) {
        Some((end, _)) => format!("{:?}...", name.get(..end).unwrap_or_default()),
        None => format!("{name:?}"),
    }
}

/// A list of names, cut after some.
pub fn list<'n>(names: impl ExactSizeIterator<Item = &'n str>) -> String {
    let more = names.len() > SHOWN;
    let mut shown: Vec<_> = names.take(SHOWN).collect();
    if more {
        shown.push("...");
    }
    shown.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_kept_as_it_stands_but_for_what_no_database_takes() {
        assert_eq!((kept("Größe"), kept("a\0b\n")), ("Größe".to_owned(), r"a\u{0}b\n".to_owned()));
        assert_eq!(kept(&"é".repeat(1000)).chars().count(), 100);
    }

    #[test]
    fn long_field_names_are_cut() {
        assert_eq!(field("a\nb"), r#""a\nb""#);
        assert_eq!(field(&"é".repeat(101)).chars().count(), 105);
    }
}
