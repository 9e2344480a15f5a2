//! Finds where the time zone of the database session matters to a table mapping.
//!
//! SQL is judged by the words in it. That is good enough for a warning, and nothing else depends on it.

use super::mapping::Mapping;
use crate::dialect::capability::Class;
use crate::table::column::Table;
use crate::table::object::{Computation, TableObject};
use crate::value::session_zone::SessionZone;

/// The functions that return the current time. The zone does not matter if that is stored as an instant.
const CLOCKS: &[&str] = &[
    "clock_timestamp",
    "current_timestamp",
    "localtimestamp",
    "moddatetime",
    "now",
    "statement_timestamp",
    "sysdate",
    "transaction_timestamp",
];

/// The functions that take or return a local date or time.
const LOCAL_TIMES: &[&str] = &[
    "curdate",
    "current_date",
    "current_time",
    "curtime",
    "date_format",
    "date_part",
    "date_trunc",
    "extract",
    "from_unixtime",
    "localtime",
    "timeofday",
    "to_char",
    "to_timestamp",
    "unix_timestamp",
];

/// The words with which a statement converts a time, or runs code that we do not see.
const CONVERSIONS_AND_CALLS: &[&str] = &["call", "date", "hour", "timestamp", "timestamptz"];

fn mentions(sql: &str, words: &[&str]) -> bool {
    sql.split(|next: char| !next.is_alphanumeric() && next != '_')
        .any(|found| words.iter().any(|word| word.eq_ignore_ascii_case(found)))
}

fn expression_may_use_zone(sql: &str, is_instant: bool) -> bool {
    let names_zone = sql.contains("AT TIME ZONE") || mentions(sql, &["timezone"]);
    mentions(sql, LOCAL_TIMES) || (mentions(sql, CLOCKS) && !is_instant && !names_zone)
}

fn statement_may_use_zone(sql: &str) -> bool {
    [CLOCKS, LOCAL_TIMES, CONVERSIONS_AND_CALLS].iter().any(|words| mentions(sql, words))
}

/// Returns the name of a computation for a message, if its result may depend on the zone.
fn describe(computation: &Computation) -> Option<String> {
    match computation {
        Computation::Default { column, sql, is_instant } => {
            expression_may_use_zone(sql, *is_instant).then(|| format!("column {column}"))
        }
        Computation::Check { name, sql } => {
            expression_may_use_zone(sql, false).then(|| format!("constraint {name}"))
        }
        Computation::Trigger { name, sql } => statement_may_use_zone(sql).then(|| format!("trigger {name}")),
    }
}

impl<T: Table> Mapping<T> {
    /// Returns a warning if the session's zone differs from the database's, or cannot express every instant.
    pub(crate) fn time_zone_warning(&self) -> Option<String> {
        if let Some((column, zone)) = self.column_with_repeated_times() {
            return Some(format!(
                "column {column} receives instants as local times of {}, so a record is bad if it has a value \
                 for it in the hour that repeats when the clocks go back. To avoid that, set \
                 session_time_zone to an offset, or use a column type without a time zone",
                zone.name()
            ));
        }

        let (zone, computations) = self.table.objects().iter().find_map(|object| match object {
            TableObject::OtherTimeZone { zone, computations } => Some((zone, computations)),
            _ => None,
        })?;
        let mut affected = Vec::from_iter(computations.iter().filter_map(describe));
        let expressions = self.merge.expressions.iter().map(|expression| expression.sql(|_| "?".to_owned()));
        let statement = self.section.sql.as_ref().map(|sql| sql.value.clone());
        if expressions.chain(statement).any(|sql| statement_may_use_zone(&sql)) {
            affected.push("the option sql".to_owned());
        }

        (!affected.is_empty()).then(|| {
            format!(
                "the sink's sessions use UTC, but the database's time zone is {}. That can change the times \
                 that are computed for {}. {}",
                zone.name,
                affected.join(", "),
                zone.advice()
            )
        })
    }

    /// Refuses `newer` if ignoring a record could change a stored instant. The statement for that record
    /// assigns each column its own value, which passes through the local time.
    pub(super) fn check_session_zone(&self) -> Result<(), String> {
        match (&self.section.newer, self.column_with_repeated_times()) {
            (Some(newer), Some((column, zone))) => Err(newer.mistake(&format!(
                "newer cannot keep the instants in column {}.{column} exact, because local times repeat in \
                 {}. Set session_time_zone to an offset, or exclude the field of that column",
                self.table.display(),
                zone.name()
            ))),
            _ => Ok(()),
        }
    }

    /// Returns a written column whose instants pass through the local time of a zone that changes its clocks.
    fn column_with_repeated_times(&self) -> Option<(&str, &SessionZone)> {
        self.table.columns().iter().enumerate().find_map(|(index, column)| {
            let zone = self.table.session_zone(index).filter(|zone| zone.changes_clocks())?;
            let is_written = self.sources[index].is_some()
                || self.merge.expressions.iter().any(|expression| expression.column == index);
            (is_written && self.converters[index].class == Class::Instant)
                .then_some((column.name.as_str(), zone))
        })
    }
}
