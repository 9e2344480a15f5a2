//! The command-line options of a run.

use std::fmt;

/// The kind of pipeline.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Direction {
    /// From topics into tables.
    #[default]
    Sink,
    /// From topics with duplicate records into tables, with `dedupe`.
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

/// The database that holds the rows or the outbox.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Target {
    #[default]
    Postgres,
    /// MySQL or MariaDB.
    Mysql,
    /// A file has a single process, so no other instance takes over.
    Sqlite,
    /// The target of [`Direction::Kafka`], which has no database.
    #[value(hide = true)]
    Kafka,
}

/// How rows are written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Mode {
    /// Insert each record into a table without a key, so that duplicates are visible.
    #[default]
    Insert,
    /// Upsert each record. A trigger counts the writes of each row, so that duplicates are visible.
    Upsert,
}

/// The rebalance protocol of the consumer group.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Protocol {
    /// The classic protocol with the cooperative-sticky assignor.
    #[default]
    Cooperative,
    /// The consumer protocol of KIP-848.
    Consumer,
}

/// The options of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Run {
    pub(crate) direction: Direction,
    pub(crate) target: Target,
    pub(crate) mode: Mode,
    pub(crate) protocol: Protocol,
    /// How long faults are injected.
    pub(crate) minutes: u32,
    /// The option `connections` of the sink.
    pub(crate) connections: Option<u32>,
}

impl Run {
    /// Checks that the options can be combined.
    pub(crate) fn checked(self) -> Result<Self, String> {
        let Self { direction, target, mode, .. } = self;
        if (direction == Direction::Kafka) != (target == Target::Kafka)
            || (direction, target) == (Direction::Outbox, Target::Sqlite)
        {
            return Err(format!("--direction {direction} cannot be used with --target {target}"));
        }
        if Direction::TO_KAFKA.contains(&direction) && mode != Mode::Insert {
            return Err(format!("--direction {direction} writes no table: leave --mode out"));
        }
        if self.connections.is_some() && (direction == Direction::Outbox || !self.has_database_server()) {
            return Err("--connections needs a sink that writes to postgres or mysql".into());
        }
        Ok(self)
    }

    pub(crate) fn has_database_server(self) -> bool {
        matches!(self.target, Target::Postgres | Target::Mysql)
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
