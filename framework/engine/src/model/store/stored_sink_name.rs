//! The values of the column `sink` of an offset row, such as `shop: public.orders, public.items`.

use std::fmt;

use crate::model::members::has_pattern;
use crate::model::tables::target_tables;
use crate::util::names;

const SEPARATOR: &str = ": ";

/// The sink and the target that a stored offset belongs to. Claims compare the printed form, so it must never
/// change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StoredSinkName<'s> {
    /// The name of the sink.
    pub name: &'s str,
    /// The [target](crate::Sink::target) of the row's topic.
    pub target: &'s str,
}

impl<'s> StoredSinkName<'s> {
    /// Combines the name of a sink with a target.
    pub fn new(name: &'s str, target: &'s str) -> Self {
        Self { name, target }
    }

    /// Reads a stored value. Returns `None` if it has another form.
    pub fn parse(stored: &'s str) -> Option<Self> {
        stored.split_once(SEPARATOR).map(|(name, target)| Self { name, target })
    }

    /// Shortens a stored value to its target if it belongs to the sink `name`, for use in messages.
    pub fn without_name(stored: &'s str, name: &str) -> &'s str {
        stored.strip_prefix(name).and_then(|rest| rest.strip_prefix(SEPARATOR)).unwrap_or(stored)
    }

    /// Splits the target into the names of its tables.
    pub fn tables(self) -> impl Iterator<Item = &'s str> {
        target_tables(self.target)
    }

    /// Returns whether an offset that was stored with one value belongs to a sink that has another one now.
    /// The values must be equal, except that a table of a pattern may have got a mapping of its own.
    ///
    /// The reverse needs a `reset`, which makes that table a member of the pattern.
    pub fn is_continued(stored: &str, current: &str) -> bool {
        let is_extended = |(stored, current): (StoredSinkName<'_>, StoredSinkName<'_>)| {
            let is_known = |table: &str| {
                stored.has_table(table)
                    || (!has_pattern(table) && stored.tables().any(|pattern| fits(pattern, table)))
            };
            stored.name == current.name
                && has_pattern(stored.target)
                && stored.tables().all(|table| current.has_table(table))
                && current.tables().all(is_known)
        };
        stored == current
            || StoredSinkName::parse(stored).zip(StoredSinkName::parse(current)).is_some_and(is_extended)
    }

    /// Says how a later value differs from this one, as in `adds public.refunds`. Returns `None` if both have
    /// only one table, or differ only in the order of their tables.
    pub fn changes_in(self, later: Self) -> Option<String> {
        let only_in = |one: Self, other: Self| {
            let mut tables = one.tables().filter(|table| !other.has_table(table)).peekable();
            tables.peek().is_some().then(|| names::list(tables))
        };
        let changes = [
            (self.name != later.name).then(|| format!("renames sink {} to {}", self.name, later.name)),
            only_in(later, self).map(|tables| format!("adds {tables}")),
            only_in(self, later).map(|tables| format!("lacks {tables}")),
        ];

        let changes = Vec::from_iter(changes.into_iter().flatten());
        let has_list = [self, later].iter().any(|one| one.tables().nth(1).is_some());
        (has_list && !changes.is_empty()).then(|| changes.join(", and "))
    }

    /// Returns whether the target lists a table, whose name may itself contain a comma.
    pub fn has_table(self, table: &str) -> bool {
        format!(", {}, ", self.target).contains(&format!(", {table}, "))
    }
}

/// Returns whether some values of its placeholders turn a pattern into this name.
fn fits(pattern: &str, name: &str) -> bool {
    let Some((prefix, rest)) = pattern.split_once("${") else { return pattern == name };
    let Some(((_, rest), name)) = rest.split_once('}').zip(name.strip_prefix(prefix)) else { return false };
    name.char_indices().any(|(at, last)| fits(rest, &name[at + last.len_utf8()..]))
}

impl fmt::Display for StoredSinkName<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{SEPARATOR}{}", self.name, self.target)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_value_is_split_at_its_first_separator_and_printed_unchanged() {
        let text = "shop: public.orders, public.a: b";
        let stored = StoredSinkName::parse(text).unwrap();
        assert_eq!(stored.name, "shop");
        assert_eq!(Vec::from_iter(stored.tables()), ["public.orders", "public.a: b"]);
        assert!(stored.has_table("public.orders") && !stored.has_table("orders"));
        assert_eq!(stored.to_string(), text);
        assert_eq!(StoredSinkName::parse("shop"), None);
    }

    #[test]
    fn only_a_table_of_a_pattern_can_be_added_without_a_reset() {
        for (stored, current, expected) in [
            ("s: p.ev_${value.type}", "s: p.ev_${value.type}, p.ev_paid", true),
            (
                "s: t_${header.t|lower}.orders, p.log",
                "s: p.log, t_${header.t|lower}.orders, t_a.orders",
                true,
            ),
            ("s: p.ev_${value.type}", "s: p.ev_${value.type}, p.ev_", false),
            ("s: p.ev_${value.type}", "s: p.ev_${value.type}, p.payments", false),
            ("s: p.ev_${value.type}", "s: p.ev_${value.type}, p.ev_${value.type}_lines", false),
            ("s: p.ev_${value.type}", "other: p.ev_${value.type}, p.ev_paid", false),
            ("s: p.ev_${value.type}", "s: p.ev_paid", false),
            ("s: p.ev_${value.type}, p.ev_paid", "s: p.ev_${value.type}", false),
            ("s: p.a, p.b", "s: p.b, p.a", false),
        ] {
            assert_eq!(StoredSinkName::is_continued(stored, current), expected, "{stored} to {current}");
        }
    }

    #[test]
    fn only_the_difference_between_two_lists_of_tables_is_named() {
        let changes = |old, new| StoredSinkName::parse(old)?.changes_in(StoredSinkName::parse(new)?);
        assert_eq!(changes("s: a, c", "s: a, b, c").unwrap(), "adds b");
        assert_eq!(changes("s: a, b", "t: a, c").unwrap(), "renames sink s to t, and adds c, and lacks b");
        assert_eq!(changes("s: a, b, c, d, e, f, g", "s: a").unwrap(), "lacks b, c, d, e, f and 1 more");
        assert_eq!(changes("s: a", "s: b"), None);
    }

    #[test]
    fn the_name_of_another_sink_is_not_removed() {
        assert_eq!(StoredSinkName::without_name("shop: orders", "shop"), "orders");
        assert_eq!(StoredSinkName::without_name("shop2: orders", "shop"), "shop2: orders");
    }
}
