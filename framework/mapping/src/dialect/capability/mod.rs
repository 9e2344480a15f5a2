//! The capability matrix: which write modes, options and classes of column types each bundled database
//! supports, with a reason for each that it does not.
//!
//! Invariant: this is the only source of that information. The code that validates the configuration and the
//! catalogs uses its messages, `docs/reference/capabilities.md` is generated from it, and the tests try every
//! cell on a real database. This module must not use a database.

mod table;
pub(crate) use table::UNKNOWN_EQUALITY;
pub use table::{as_key, mode, option, rules, written};

pub use oncesink_engine::config::{ONE_WRITER, OptionalFeature};

use super::{Capabilities, SqlDialect};
use crate::dialect::mode::Mode;

/// Defines an enum with a constant `ALL` that lists its variants.
macro_rules! listed {
    ($(#[$about:meta])* $name:ident { $($(#[$doc:meta])* $value:ident),+ $(,)? }) => {
        $(#[$about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum $name { $($(#[$doc])* $value),+ }

        impl $name {
            /// All variants, in the order of the manual.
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
    /// Returns the value of the option `kind` that selects this database.
    pub const fn kind(self) -> &'static str {
        self.dialect().kind
    }

    /// Returns the name of the database, for use in messages.
    pub const fn name(self) -> &'static str {
        self.dialect().name
    }
}

/// Whether a database supports a feature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Support {
    /// The feature works as documented.
    Yes,
    /// The feature works, with this caveat.
    With(&'static str),
    /// The feature is refused. The text gives the reason and the fix.
    No(&'static str),
    /// The database has no such feature. The text gives an alternative.
    Absent(&'static str),
}

impl Support {
    /// Returns why the feature is refused, or `None` if it is supported.
    pub const fn refusal(self) -> Option<&'static str> {
        match self {
            Self::Yes | Self::With(_) => None,
            Self::No(why) | Self::Absent(why) => Some(why),
        }
    }

    /// Returns whether the feature is supported.
    pub const fn holds(self) -> bool {
        self.refusal().is_none()
    }
}

/// A row of the capability matrix, which has one cell for each database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CapabilityRow {
    postgres: Support,
    mysql: Support,
    sqlite: Support,
}

impl CapabilityRow {
    /// Returns the cell for a database.
    pub const fn on(self, target: Target) -> Support {
        match target {
            Target::Postgres => self.postgres,
            Target::Mysql => self.mysql,
            Target::Sqlite => self.sqlite,
        }
    }
}

listed! {
    /// A class of column types that accept the same values from a record.
    Class {
        /// Signed integers.
        Integer,
        /// Unsigned integers.
        Unsigned,
        /// Decimal numbers.
        Decimal,
        /// Floating-point numbers.
        Float,
        /// True and false.
        Boolean,
        /// Text.
        Text,
        /// Case-insensitive text.
        FoldedText,
        /// Enums, which hold one of a list of labels.
        Enum,
        /// Sets, which hold any number of labels from a list.
        Set,
        /// UUIDs.
        Uuid,
        /// Binary data.
        Bytes,
        /// Bit strings.
        Bits,
        /// JSON documents.
        Json,
        /// Dates.
        Date,
        /// Times of day.
        TimeOfDay,
        /// Times of day with an offset.
        TimeWithOffset,
        /// Timestamps without a time zone.
        WallTime,
        /// Timestamps with a time zone.
        Instant,
        /// Years.
        Year,
        /// Intervals of time.
        Interval,
        /// Network addresses.
        Network,
        /// Arrays of the other classes.
        Array,
        /// Domains, which are types with a user-defined constraint.
        Domain,
        /// Columns that store a value of any type.
        Untyped,
        /// Amounts of money.
        Money,
        /// XML.
        Xml,
        /// Ranges.
        Range,
        /// Points, lines and areas.
        Geometry,
        /// Full-text search vectors and queries.
        Search,
        /// Type names that the database interprets differently than the name suggests.
        Misread,
    }
}

impl Class {
    /// Returns the name of the class, for use in messages and in the manual.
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

    /// Returns the names of the types in this class on a database. User-defined types are described instead,
    /// as in `an enum`.
    pub fn types(self, target: Target) -> &'static [&'static str] {
        (target.dialect().capabilities.types)(self)
    }

    /// Returns the unsupported class that a type belongs to, given its name in the catalog.
    pub fn refused(target: Target, type_name: &str) -> Option<Self> {
        Self::refused_by(target.dialect(), type_name)
    }

    fn refused_by(dialect: &SqlDialect, type_name: &str) -> Option<Self> {
        let Capabilities { types, written, .. } = dialect.capabilities;
        let name = type_name.split('(').next().unwrap_or(type_name).trim();
        let is = |class: &&Self| types(**class).iter().any(|known| known.eq_ignore_ascii_case(name));
        Self::ALL.iter().filter(|class| !written(**class).holds()).find(is).copied()
    }
}

/// Whether a write mode requires, allows or forbids an option.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OptionRule {
    /// The option is required.
    Must,
    /// The option is allowed.
    May,
    /// The option is refused.
    Not,
}

/// The options that a write mode requires or allows, on every database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WriteModeRules {
    /// The rule for `key`.
    pub key: OptionRule,
    /// The rule for `delete` with any value.
    pub delete: OptionRule,
    /// The rule for `delete = "tombstone"`.
    pub tombstone: OptionRule,
    /// The rule for `accept_unique_indexes`.
    pub accept_unique_indexes: OptionRule,
    /// Whether the records with the same key in a batch are folded into their net change.
    pub folds: bool,
}

/// Returns the part of an error message that says why a column of an unsupported type cannot be written.
pub(crate) fn unwritten(dialect: Option<&SqlDialect>, type_name: &str) -> String {
    const WHY: &str = "of a type that this version does not write";
    let refusal = dialect.and_then(|dialect| {
        let class = Class::refused_by(dialect, type_name)?;
        (dialect.capabilities.written)(class).refusal()
    });
    refusal.map_or_else(|| WHY.to_owned(), |why| format!("{WHY}: {why}"))
}

/// Checks that a database supports a write mode and options. The error names the option, the database and the
/// reason.
pub(crate) fn check(dialect: &SqlDialect, asked: Mode, choices: &[OptionalFeature]) -> Result<(), String> {
    if let Some(why) = (dialect.capabilities.mode)(asked).refusal() {
        return Err(format!("mode = {:?} is not supported on {}: {why}", asked.name(), dialect.name));
    }
    for choice in choices {
        if let Some(why) = (dialect.capabilities.option)(*choice).refusal() {
            let name = choice.name().replace('`', "");
            return Err(format!("{name} is not supported on {}: {why}", dialect.name));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reasons_are_trimmed_and_have_no_final_period() {
        let modes = Mode::ALL.iter().map(|one| mode(*one));
        let rows = modes
            .chain(OptionalFeature::ALL.iter().map(|choice| option(*choice)))
            .chain(Class::ALL.iter().flat_map(|class| [written(*class), as_key(*class)]));
        for row in rows {
            for target in Target::ALL {
                let (Support::With(why) | Support::No(why) | Support::Absent(why)) = row.on(*target) else {
                    continue;
                };
                assert!(!why.is_empty() && !why.ends_with('.') && why.trim() == why, "{why:?}");
            }
        }
    }

    #[test]
    fn type_names_are_unique_and_listed_only_for_existing_types() {
        for target in Target::ALL {
            let mut seen: Vec<&str> = Vec::new();
            for class in Class::ALL {
                let absent = matches!(written(*class).on(*target), Support::Absent(_));
                assert_eq!(class.types(*target).is_empty(), absent, "{class:?} on {target:?}");
                // The name of an unsupported type may also be listed in a supported class, as `ANY` is for
                // STRICT tables.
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
