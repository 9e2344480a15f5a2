//! What holds on which bundled database: modes, keys of the file and classes of column types, each with a reason where it does not.
//!
//! Invariant: this is the only place that says so. What reads the file and the catalogs refuses by it, in its
//! words; `docs/reference/capabilities.md` is written from it; the tests try every cell on the databases
//! themselves. Must not: look at a database.

mod table;
pub(crate) use table::UNKNOWN_EQUALITY;
pub use table::{as_key, mode, option, rules, written};

pub use oncesink_engine::config::{Choice, ONE_WRITER};

use super::table_config::Mode;

/// An enumeration whose values can be gone through.
macro_rules! listed {
    ($(#[$about:meta])* $name:ident { $($(#[$doc:meta])* $value:ident),+ $(,)? }) => {
        $(#[$about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum $name { $($(#[$doc])* $value),+ }

        impl $name {
            /// Every one, in the order of the manual.
            pub const ALL: &'static [Self] = &[$(Self::$value),+];
        }
    };
}

listed! {
    /// A database that a bundled sink writes to.
    Target {
        /// Postgres.
        Postgres,
        /// MySQL 8 and MariaDB.
        Mysql,
        /// A SQLite file.
        Sqlite,
    }
}

impl Target {
    /// Its `kind` in the file.
    pub const fn kind(self) -> &'static str {
        match self {
            Self::Postgres => "postgres",
            Self::Mysql => "mysql",
            Self::Sqlite => "sqlite",
        }
    }

    /// Its name, for people.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Postgres => "Postgres",
            Self::Mysql => "MySQL, MariaDB",
            Self::Sqlite => "SQLite",
        }
    }
}

/// Whether something holds on a database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Holds {
    /// As it is said for all.
    Yes,
    /// It does, and this is to be known of it.
    With(&'static str),
    /// It is refused: why, and what helps.
    No(&'static str),
    /// The database has no such thing: what stands in for it.
    Absent(&'static str),
}

impl Holds {
    /// Why it is refused; none where it holds.
    pub const fn refusal(self) -> Option<&'static str> {
        match self {
            Self::Yes | Self::With(_) => None,
            Self::No(why) | Self::Absent(why) => Some(why),
        }
    }

    /// Whether it holds.
    pub const fn holds(self) -> bool {
        self.refusal().is_none()
    }
}

/// A row of the table: one cell for each database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Row {
    postgres: Holds,
    mysql: Holds,
    sqlite: Holds,
}

impl Row {
    /// The cell of a database.
    pub const fn on(self, target: Target) -> Holds {
        match target {
            Target::Postgres => self.postgres,
            Target::Mysql => self.mysql,
            Target::Sqlite => self.sqlite,
        }
    }
}

listed! {
    /// Column types that take the same from a record.
    Class {
        /// Whole numbers with a sign.
        Integer,
        /// Whole numbers from 0.
        Unsigned,
        /// Decimal numbers.
        Decimal,
        /// Floats.
        Float,
        /// True and false.
        Boolean,
        /// Text.
        Text,
        /// Text of a type that compares it without regard to case.
        FoldedText,
        /// One of some labels.
        Enum,
        /// Several of some labels.
        Set,
        /// 128 bits with hyphens.
        Uuid,
        /// Bytes.
        Bytes,
        /// A number of bits.
        Bits,
        /// Documents.
        Json,
        /// Days.
        Date,
        /// Times of day.
        TimeOfDay,
        /// Times of day with an offset.
        TimeWithOffset,
        /// Date and time without a zone.
        WallTime,
        /// Moments.
        Instant,
        /// Years.
        Year,
        /// Spans of time.
        Interval,
        /// Addresses and networks.
        Network,
        /// Arrays of the other classes.
        Array,
        /// Types with a rule of the user's.
        Domain,
        /// Columns that take each value in its own class.
        Untyped,
        /// Amounts of money.
        Money,
        /// XML.
        Xml,
        /// Ranges.
        Range,
        /// Points, lines and areas.
        Geometry,
        /// Texts made ready for searching.
        Search,
        /// Names of types that a database reads otherwise than people do.
        Misread,
    }
}

impl Class {
    /// For people.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Integer => "integers",
            Self::Unsigned => "unsigned integers",
            Self::Decimal => "decimal numbers",
            Self::Float => "floating-point numbers",
            Self::Boolean => "booleans",
            Self::Text => "text",
            Self::FoldedText => "case-insensitive text",
            Self::Enum => "enums",
            Self::Set => "sets",
            Self::Uuid => "UUIDs",
            Self::Bytes => "binary data",
            Self::Bits => "bit strings",
            Self::Json => "JSON",
            Self::Date => "dates",
            Self::TimeOfDay => "times of day",
            Self::TimeWithOffset => "times of day with an offset",
            Self::WallTime => "timestamps without a time zone",
            Self::Instant => "timestamps with a time zone",
            Self::Year => "years",
            Self::Interval => "intervals",
            Self::Network => "network addresses",
            Self::Array => "arrays",
            Self::Domain => "domains",
            Self::Untyped => "values of any type",
            Self::Money => "money",
            Self::Xml => "XML",
            Self::Range => "ranges",
            Self::Geometry => "geometry",
            Self::Search => "full-text search",
            Self::Misread => "misleading type names",
        }
    }

    /// The types of this class by the names that a database has for them; `an enum` and its like where somebody makes the type.
    pub fn types(self, target: Target) -> &'static [&'static str] {
        table::types(self, target)
    }

    /// The refused class that a type belongs to, by the name that the catalog has for it.
    pub fn refused(target: Target, type_name: &str) -> Option<Self> {
        let name = type_name.split('(').next().unwrap_or(type_name).trim();
        let is = |class: &&Self| class.types(target).iter().any(|known| known.eq_ignore_ascii_case(name));
        Self::ALL.iter().filter(|class| !written(**class).on(target).holds()).find(is).copied()
    }
}

/// Whether a key of the file goes with a mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Goes {
    /// It must be there.
    Must,
    /// It can be there.
    May,
    /// It is refused.
    Not,
}

/// What the keys of the file say together with a mode, whatever the database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rules {
    /// `key`.
    pub key: Goes,
    /// `delete`, in one form or the other.
    pub delete: Goes,
    /// `delete = "tombstone"`.
    pub tombstone: Goes,
    /// `accept_unique_indexes`.
    pub accept_unique_indexes: Goes,
    /// The records of one key in a batch are written as what they come to.
    pub folds: bool,
}

/// Why no value goes into a column of a type that is not written, for people.
pub(crate) fn unwritten(target: Option<Target>, type_name: &str) -> String {
    const WHY: &str = "of a type that this version does not write";
    let refusal = target.and_then(|target| {
        let class = Class::refused(target, type_name)?;
        written(class).on(target).refusal()
    });
    refusal.map_or_else(|| WHY.to_owned(), |why| format!("{WHY}: {why}"))
}

/// Refuses what does not hold on a database, naming key, database and reason.
pub(crate) fn check(target: Target, asked: Mode, choices: &[Choice]) -> Result<(), String> {
    if let Some(why) = mode(asked).on(target).refusal() {
        return Err(format!("mode = {:?} is not supported on {}: {why}", asked.name(), target.name()));
    }
    for choice in choices {
        if let Some(why) = option(*choice).on(target).refusal() {
            let name = choice.name().replace('`', "");
            return Err(format!("{name} is not supported on {}: {why}", target.name()));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reasons_are_sentences_that_can_stand_behind_a_colon() {
        let modes = Mode::ALL.iter().map(|one| mode(*one));
        let rows = modes
            .chain(Choice::ALL.iter().map(|choice| option(*choice)))
            .chain(Class::ALL.iter().flat_map(|class| [written(*class), as_key(*class)]));
        for row in rows {
            for target in Target::ALL {
                let (Holds::With(why) | Holds::No(why) | Holds::Absent(why)) = row.on(*target) else {
                    continue;
                };
                assert!(!why.is_empty() && !why.ends_with('.') && why.trim() == why, "{why:?}");
            }
        }
    }

    #[test]
    fn types_are_named_where_and_only_where_a_database_has_them_and_each_once() {
        for target in Target::ALL {
            let mut seen: Vec<&str> = Vec::new();
            for class in Class::ALL {
                let absent = matches!(written(*class).on(*target), Holds::Absent(_));
                assert_eq!(class.types(*target).is_empty(), absent, "{class:?} on {target:?}");
                // What is refused may be a name that is fine elsewhere, as ANY of a STRICT table is.
                if written(*class).on(*target).holds() {
                    seen.extend(class.types(*target));
                } else {
                    assert!(
                        !as_key(*class).on(*target).holds(),
                        "{class:?} on {target:?}: no key that is not written"
                    );
                }
            }
            let count = seen.len();
            seen.sort_unstable();
            seen.dedup();
            assert_eq!(seen.len(), count, "{target:?}");
        }
    }

    #[test]
    fn refused_types_are_found_by_the_catalogs_names() {
        assert_eq!(Class::refused(Target::Mysql, "point"), Some(Class::Geometry));
        assert_eq!(Class::refused(Target::Sqlite, "String"), Some(Class::Misread));
        assert_eq!(Class::refused(Target::Sqlite, "UNSIGNED BIG INT (20)"), Some(Class::Unsigned));
        assert_eq!(Class::refused(Target::Sqlite, "INTEGER"), None);
    }
}
