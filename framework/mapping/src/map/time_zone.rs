//! Finds where the time zone of the database session matters to a table mapping.
//!
//! Without a named zone, the session uses UTC. A time that this is known to shift is refused: at the start if
//! every row is affected, and otherwise in the row. Other SQL that may depend on the zone only causes a
//! warning. SQL is judged by the words in it.

use super::mapping::Mapping;
use super::source::ColumnSource;
use crate::config::TableMappingSection;
use crate::dialect::capability::Class;
use crate::dialect::mode::Mode;
use crate::table::column::{AcceptedValueKind, Table};
use crate::table::object::{Computation, TableObject};
use crate::value::session_zone::{DatabaseZone, INSTANT_FOR_SYSTEM, SessionZone};
use crate::value::wall_time::ParsedTimestamp;
use crate::value::{self, ColumnReadOptions, Zone};
use oncesink_engine::Diagnostic;
use oncesink_engine::internal::{Decision, Explanation, names};

/// The way in which a row can get a shifted time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ZoneCheck {
    /// The default of a column without a time zone reads the clock.
    Default,
    /// Such a column gets the current time if an update does not set it.
    OnUpdate,
    /// `zone` turns an instant into a local time, which the user's SQL then takes for UTC.
    Parameter,
}

/// The functions that return the current date or time of day.
const LOCAL_CLOCKS: &[&str] = &["curdate", "current_date", "current_time", "curtime", "localtime"];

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

fn names_zone(sql: &str) -> bool {
    sql.to_lowercase().contains("at time zone") || mentions(sql, &["timezone", "convert_tz"])
}

/// Returns whether an expression gives the local time of the session, if its column has no time zone.
fn reads_local_clock(sql: &str) -> bool {
    (mentions(sql, CLOCKS) || mentions(sql, LOCAL_CLOCKS)) && !names_zone(sql)
}

fn expression_may_use_zone(sql: &str, is_instant: bool) -> bool {
    mentions(sql, LOCAL_TIMES) || (reads_local_clock(sql) && !is_instant)
}

/// Returns whether the result of a user's SQL may depend on the session's zone.
pub fn statement_may_use_zone(sql: &str) -> bool {
    [CLOCKS, LOCAL_TIMES, CONVERSIONS_AND_CALLS].iter().any(|words| mentions(sql, words))
}

/// Returns whether a trigger may depend on the zone in another way than by stamping a row with the time.
fn trigger_may_use_zone(table: &dyn Table, name: &str, sql: &str) -> bool {
    match table.behaviour().triggers.iter().any(|one| one.name == name && one.is_timestamp) {
        true => mentions(sql, &["date_trunc", "current_date", "curdate", "text"]),
        false => statement_may_use_zone(sql),
    }
}

/// Returns whether a computation matters to a mapping. The values of a copy were computed by its source.
fn applies(computation: &Computation, section: &TableMappingSection) -> bool {
    !section.is_copy() || matches!(computation, Computation::Check { .. } | Computation::Trigger { .. })
}

fn is_zoneless(class: Class) -> bool {
    matches!(class, Class::WallTime | Class::Date | Class::TimeOfDay)
}

/// Returns whether the database's zone can cause a stop or a warning for a table. If not, a connector need
/// not find it out.
pub fn table_may_use_zone(
    table: &dyn Table,
    section: &TableMappingSection,
    computations: &[Computation],
) -> bool {
    let may_use_zone = |computation: &Computation| match computation {
        Computation::Default { sql, is_instant, .. } => expression_may_use_zone(sql, *is_instant),
        Computation::OnUpdate { .. } => true,
        Computation::Check { sql, .. } => expression_may_use_zone(sql, false),
        Computation::Trigger { name, sql } => trigger_may_use_zone(table, name, sql),
    };
    let mut expressions = section.columns.values().filter_map(|column| column.value.sql.as_deref());

    may_be_stamped(table, section)
        || computations.iter().filter(|one| applies(one, section)).any(may_use_zone)
        || expressions.any(statement_may_use_zone)
}

/// Returns whether that zone can cause a stop, so that the table must not be written while it is unknown.
pub fn zone_may_stop_table(
    table: &dyn Table,
    section: &TableMappingSection,
    computations: &[Computation],
) -> bool {
    let may_stop = |computation: &Computation| match computation {
        Computation::Default { column, sql, .. } => {
            let index = table.columns().iter().position(|other| other.name == *column);
            section.mode != Mode::Update
                && reads_local_clock(sql)
                && index.is_some_and(|index| has_no_zone(table, index))
        }
        Computation::OnUpdate { .. } => true,
        Computation::Check { .. } | Computation::Trigger { .. } => false,
    };

    !section.is_read_only
        && (may_be_stamped(table, section)
            || computations.iter().filter(|one| applies(one, section)).any(may_stop))
}

/// Returns whether a timestamp trigger may set a column that has no time zone.
fn may_be_stamped(table: &dyn Table, section: &TableMappingSection) -> bool {
    table.behaviour().fired_triggers(section).any(|trigger| trigger.is_timestamp)
        && (0..table.columns().len()).any(|column| has_no_zone(table, column))
}

fn has_no_zone(table: &dyn Table, column: usize) -> bool {
    table.detail(column).element.or(table.class(column)).is_some_and(is_zoneless)
}

/// Returns whether a time is an instant whose zone differs from UTC, at least for a part of the year.
pub(crate) fn is_shifted_instant(raw: &str, form: &ColumnReadOptions) -> bool {
    let has_offset =
        || ParsedTimestamp::parse(raw.trim_matches('"')).is_some_and(|time| time.offset.is_some());
    let in_utc = ColumnReadOptions { reading: form.reading, zone: None };

    let is_instant = form.unit().is_some() || has_offset();
    let is_shifted = value::wall(raw, 6, form) != value::wall(raw, 6, &in_utc);
    is_shifted || (is_instant && form.zone.as_ref().is_some_and(Zone::has_daylight_saving))
}

impl Mapping {
    /// Sets `zone_checks`. A comparison writes nothing, so it needs none.
    pub(crate) fn choose_zone_checks(&mut self) {
        if self.section.is_read_only {
            return;
        }

        let defaults = self.computations().filter_map(|computation| self.check_for(computation));
        let parameters = (0..self.converters.len()).filter(|column| self.is_shifted_parameter(*column));
        self.zone_checks = defaults.chain(parameters.map(|column| (column, ZoneCheck::Parameter))).collect();
    }

    /// Returns the database's zone, if that is not UTC and the session has none.
    fn other_zone(&self) -> Option<(&DatabaseZone, &[Computation])> {
        self.table.objects().iter().find_map(|object| match object {
            TableObject::OtherTimeZone { zone, computations } => Some((zone, &computations[..])),
            _ => None,
        })
    }

    /// Returns what the table computes in another zone than for its other clients.
    fn computations(&self) -> impl Iterator<Item = &Computation> {
        let all = self.other_zone().into_iter().flat_map(|(_, computations)| computations);
        all.filter(|computation| applies(computation, &self.section))
    }

    fn is_zoneless(&self, column: usize) -> bool {
        is_zoneless(self.converters[column].class)
    }

    /// Returns the index of a stored column that has a date or a time, but no time zone.
    fn zoneless_column(&self, name: &str) -> Option<usize> {
        let columns = self.real_table().columns();
        let index = columns.iter().position(|column| column.name == name)?;
        (self.is_zoneless(index) && columns[index].takes != AcceptedValueKind::Generated).then_some(index)
    }

    fn check_for(&self, computation: &Computation) -> Option<(usize, ZoneCheck)> {
        match computation {
            Computation::Default { column, sql, .. }
                if self.mode != Mode::Update && reads_local_clock(sql) =>
            {
                Some((self.zoneless_column(column)?, ZoneCheck::Default))
            }
            Computation::OnUpdate { column } if self.mode.folds() => {
                Some((self.zoneless_column(column)?, ZoneCheck::OnUpdate))
            }
            _ => None,
        }
    }

    /// Returns whether a column is a parameter that arrives as a local time of `zone`, in a session without a
    /// named zone. That is right if it only computes a column that has no time zone.
    fn is_shifted_parameter(&self, column: usize) -> bool {
        let converter = &self.converters[column];
        let has_zone = converter.form.zone.as_ref().is_some_and(|zone| zone.fixed_offset() != Some(0));
        let is_unnamed =
            |object: &TableObject| matches!(object, TableObject::UtcSession { is_configured: false });
        if !has_zone || converter.class != Class::WallTime || !self.table.objects().iter().any(is_unnamed) {
            return false;
        }

        let mut expressions = self.merge.expressions.iter();
        self.is_statement()
            || expressions.any(|one| one.parameters.contains(&column) && !self.is_zoneless(one.column))
    }

    /// Says why a time would be shifted, and what decides. The message names the column before this.
    pub(crate) fn describe_shift(&self, check: ZoneCheck) -> String {
        match check {
            ZoneCheck::Default => {
                self.describe_clock("its default is")
            }
            ZoneCheck::OnUpdate => self.describe_clock("an update sets it to"),
            ZoneCheck::Parameter =>
                "zone turns this instant into a local time, but the sink's sessions use UTC, which shifts a \
                 TIMESTAMP. Set session_time_zone in the sink's target to the same zone, and remove any conversion \
                 that corrects the shift. That zone also applies to defaults and triggers. With \"UTC\", rows get the \
                 same times as those that the sink has written so far"
                .to_owned(),
        }
    }

    fn describe_clock(&self, cause: &str) -> String {
        let Some((zone, _)) = self.other_zone() else { return String::new() };
        format!(
            "{cause} the current time, and {}. {}",
            zone.describe(),
            zone.advice(self.may_write_instants())
        )
    }

    fn may_write_instants(&self) -> bool {
        let filled = self.converters.iter().zip(&self.sources).filter(|(_, source)| source.is_some());
        filled.map(|(converter, _)| converter).any(|converter| {
            converter.class == Class::Instant
                || (converter.class == Class::WallTime && converter.form.unit().is_some())
        })
    }

    /// Returns the warning for a topic without records, if one that omits some column would stop its
    /// partition.
    pub(crate) fn possible_shift_warning(&self) -> Option<Diagnostic> {
        let (column, check) = self.zone_checks.iter().find(|(_, check)| *check != ZoneCheck::Parameter)?;
        let message = format!(
            "{}: a record without this field will stop its partition, because {}",
            self.describe_column(*column),
            self.describe_shift(*check)
        );
        Some(self.table_warning("time_zone", Decision::ShiftedTime.explain(message)))
    }

    /// Returns a message if the table and the options already show that rows would get a shifted time.
    pub(crate) fn time_zone_refusal(&self) -> Option<String> {
        let is_certain = |(column, check): &&(usize, ZoneCheck)| match check {
            ZoneCheck::Parameter => {
                let form = &self.converters[*column].form;
                form.unit().is_some() && form.zone.as_ref().is_some_and(Zone::differs_from_utc)
            }
            _ => self.sources[*column].is_none() && self.merge.expression(*column).is_none(),
        };
        let (column, message) = match self.zone_checks.iter().find(is_certain) {
            Some((column, check)) => (*column, self.describe_shift(*check)),
            None => {
                let (column, trigger) = self.locally_stamped_column()?;
                (column, self.describe_clock(&format!("trigger {trigger} sets it to")))
            }
        };

        let name = &self.table.columns()[column].name;
        Some(match self.is_statement() {
            true => format!("parameter :{name}: {message}"),
            false => format!("column {}.{name}: {message}", self.table.display()),
        })
    }

    /// Returns a column that a timestamp trigger sets to the session's local time, and the trigger's name.
    fn locally_stamped_column(&self) -> Option<(usize, &str)> {
        self.other_zone()?;
        let triggers = self.table.behaviour().fired_triggers(&self.section);

        triggers.filter(|trigger| trigger.is_timestamp).find_map(|trigger| {
            let is_local =
                |name: &&str| trigger.values_of(name).iter().any(|value| reads_local_clock(&value.join(" ")));
            let names = self.real_table().columns().iter().map(|column| column.name.as_str());
            let column = names.filter(is_local).find_map(|name| self.zoneless_column(name))?;
            Some((column, trigger.name.as_str()))
        })
    }

    /// Names a computation for a warning, if its result may depend on the zone but is not known to.
    fn describe_computation(&self, computation: &Computation) -> Option<String> {
        match computation {
            Computation::Default { column, sql, is_instant } => {
                let is_checked = reads_local_clock(sql) && self.zoneless_column(column).is_some();
                (!is_checked && expression_may_use_zone(sql, *is_instant)).then(|| format!("column {column}"))
            }
            Computation::OnUpdate { .. } => None,
            Computation::Check { name, sql } => {
                expression_may_use_zone(sql, false).then(|| format!("constraint {name}"))
            }
            Computation::Trigger { name, sql } => {
                trigger_may_use_zone(&*self.table, name, sql).then(|| format!("trigger {name}"))
            }
        }
    }

    /// Returns a warning if the session's zone differs from the database's, or cannot express every instant.
    pub(crate) fn time_zone_warning(&self) -> Option<String> {
        if let Some((column, zone)) = self.column_with_repeated_times().filter(|(_, zone)| !zone.is_system())
        {
            return Some(format!(
                "column {column} receives instants as local times of {}, so a record is bad if it has a value \
                 for it in the hour that repeats when the clocks go back. To avoid that, use a column type without \
                 a time zone, or set session_time_zone = \"UTC\" if no default or trigger needs local time",
                zone.name()
            ));
        }

        let (zone, _) = self.other_zone()?;
        let mut affected =
            Vec::from_iter(self.computations().filter_map(|one| self.describe_computation(one)));
        let expressions = self.merge.expressions.iter().map(|expression| expression.sql(|_| "?".to_owned()));
        let statement = self.section.sql.as_ref().map(|sql| sql.value.clone());
        if expressions.chain(statement).any(|sql| statement_may_use_zone(&sql)) {
            affected.push("the option sql".to_owned());
        }

        (!affected.is_empty()).then(|| {
            format!(
                "{}, which can change the times that are computed for {}. {}",
                zone.describe(),
                names::list(&affected),
                zone.advice(self.may_write_instants())
            )
        })
    }

    /// Refuses a mapping whose instants the session's zone cannot keep exact.
    pub(super) fn check_session_zone(&self) -> Result<(), Explanation> {
        if let Some(column) = (0..self.converters.len()).find(|column| self.sends_instants_to_system(*column))
        {
            let name = &self.table.columns()[column].name;
            let message = format_args!("{name} would get {INSTANT_FOR_SYSTEM}");
            return Err(Decision::SystemZone.explain(message));
        }

        // The statement for a record that `newer` ignores assigns each column its own value, which passes
        // through the local time.
        match (&self.section.newer, self.column_with_repeated_times()) {
            (Some(newer), Some((column, zone))) => Err(newer.mistake(&format!(
                "newer cannot keep the instants in column {}.{column} exact, because local times can repeat in \
                 {}. Exclude the field of that column, or set session_time_zone = \"UTC\" if no default or \
                 trigger needs local time",
                self.table.display(),
                zone.name()
            )).into()),
            _ => Ok(()),
        }
    }

    /// Returns whether the options show that a column gets instants, in a session whose zone is `SYSTEM`. A
    /// column that is only matched by name may never get a value, so its records are judged instead.
    fn sends_instants_to_system(&self, column: usize) -> bool {
        let Some(source) = &self.sources[column] else { return false };
        let converter = &self.converters[column];
        let is_listed = self.section.columns.contains_key(&self.table.columns()[column].name);

        let gets_instants = match converter.class {
            Class::Instant => is_listed || *source == ColumnSource::DeleteMark,
            Class::WallTime => converter.form.unit().is_some(),
            _ => false,
        };
        gets_instants && self.table.session_zone(column).is_some_and(SessionZone::is_system)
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
