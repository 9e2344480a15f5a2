//! What was asked for: the words of the command line that a schedule depends on.

use std::fmt;

/// From where to where.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Direction {
    /// From topics into tables.
    #[default]
    Sink,
    /// The same with `dedupe`, of topics that repeat some records.
    Inbox,
    /// From an application's outbox table to a topic.
    Outbox,
    /// From topics to topics.
    Kafka,
}

impl Direction {
    pub(crate) const ALL: &[Self] = &[Self::Sink, Self::Inbox, Self::Outbox, Self::Kafka];
    pub(crate) const FROM_KAFKA: &[Self] = &[Self::Sink, Self::Inbox, Self::Kafka];
    pub(crate) const TO_KAFKA: &[Self] = &[Self::Outbox, Self::Kafka];
    pub(crate) const TO_TABLES: &[Self] = &[Self::Sink, Self::Inbox];
}

/// Where the rows go, or the outbox is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Target {
    #[default]
    Postgres,
    /// MariaDB.
    Mysql,
    /// One process a file: nobody takes over.
    Sqlite,
    /// No database: of [`Direction::Kafka`].
    #[value(hide = true)]
    Kafka,
}

/// How they are written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Mode {
    /// Every record a new row: no key could hide a duplicate.
    #[default]
    Insert,
    /// Each record's row by its key: a trigger counts how often a row was written, so that a duplicate shows all the same.
    Upsert,
}

/// How the group shares the partitions out.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Protocol {
    /// The classic one, with cooperative-sticky.
    #[default]
    Cooperative,
    /// KIP-848.
    Consumer,
}

/// A run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Run {
    pub(crate) direction: Direction,
    pub(crate) target: Target,
    pub(crate) mode: Mode,
    pub(crate) protocol: Protocol,
    /// How long damage is done.
    pub(crate) minutes: u32,
}

impl Run {
    /// Itself, if its words go together.
    pub(crate) fn checked(self) -> Result<Self, String> {
        let Self { direction, target, mode, .. } = self;
        if (direction == Direction::Kafka) != (target == Target::Kafka)
            || (direction, target) == (Direction::Outbox, Target::Sqlite)
        {
            return Err(format!("--direction {direction} does not go with --target {target}"));
        }
        if Direction::TO_KAFKA.contains(&direction) && mode != Mode::Insert {
            return Err(format!("--direction {direction} writes no table: leave --mode out"));
        }
        Ok(self)
    }
}

macro_rules! spelled_as_on_the_command_line {
    ($($kind:ty),+) => {
        $( impl fmt::Display for $kind {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                let value = clap::ValueEnum::to_possible_value(self);
                f.write_str(value.as_ref().map_or("", |value| value.get_name()))
            }
        } )+
    };
}
spelled_as_on_the_command_line!(Direction, Target, Mode, Protocol);
