//! The time zone in which a database session computes defaults, triggers and the user's SQL.
//!
//! Invariant: the name of a [`SessionZone`] is `UTC`, `SYSTEM`, an IANA name or an offset, so it needs no
//! escaping.

use jiff::Timestamp;
use oncesink_engine::Failure;
use oncesink_engine::config::SinkSection;
use serde::Deserialize;

use super::{ConversionError, Zone};

/// The names of UTC.
const UTC: [&str; 7] = ["UTC", "Etc/UTC", "Etc/GMT", "Z", "+00:00", "-00:00", "Coordinated Universal Time"];

/// MySQL's name for the zone of the server's operating system.
const SYSTEM: &str = "SYSTEM";

/// Describes a value that cannot be sent to a session in that zone, and gives the answers.
pub(crate) const INSTANT_FOR_SYSTEM: &str = "an instant, for which session_time_zone = \"SYSTEM\" has no known rules \
    (set it to the IANA name of that zone, which needs the server's time zone tables, or list the field in exclude)";

/// A valid value of the target option `session_time_zone`.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(try_from = "String")]
pub struct SessionZone {
    name: String,
    zone: Zone,
}

impl Eq for SessionZone {}

impl TryFrom<String> for SessionZone {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        if name.eq_ignore_ascii_case(SYSTEM) { Ok(Self::system()) } else { Self::parse(&name) }
    }
}

impl SessionZone {
    /// Reads an IANA name or an offset. The error does not quote the text, which may be part of a URL.
    pub fn parse(name: &str) -> Result<Self, String> {
        let name = if is_utc(name) { "UTC" } else { name };
        let invalid =
            || "the time zone is not known; write an IANA name such as \"Europe/Berlin\"".to_owned();
        let zone = Zone::find(name).map_err(|_| invalid())?.rejecting_repeated_times();
        let name = match name.as_bytes() {
            [b'+' | b'-', _, _, b':', _, _] => name,
            _ => zone.rules().iana_name().ok_or_else(invalid)?,
        };
        Ok(Self { name: name.to_owned(), zone })
    }

    fn system() -> Self {
        Self { name: SYSTEM.to_owned(), zone: Zone::of_server_system() }
    }

    /// Returns the zone that a section names for its store. A relay always uses UTC, so that the text of its
    /// events does not depend on a URL that it shares with a sink.
    pub fn configured(sink: &SinkSection) -> Result<Option<Self>, Failure> {
        #[derive(Deserialize)]
        struct TargetOptions {
            session_time_zone: Option<SessionZone>,
        }
        if sink.relay().is_some() {
            return Self::parse("UTC").map(Some).map_err(Failure::fatal);
        }
        let options: TargetOptions =
            sink.sink_config().map_err(|error| Failure::configuration(error.to_string()))?;
        Ok(options.session_time_zone)
    }

    /// Returns the name in its canonical spelling.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns whether this is UTC, by whichever name it was given.
    pub fn is_utc(&self) -> bool {
        self.name == "UTC"
    }

    /// Returns whether this is the zone of the server's operating system, whose rules we do not know.
    pub fn is_system(&self) -> bool {
        self.name == SYSTEM
    }

    /// Returns whether the name has the form `+02:00`.
    pub fn is_offset(&self) -> bool {
        self.name.starts_with(['+', '-'])
    }

    pub(crate) fn zone(&self) -> &Zone {
        &self.zone
    }

    /// Converts an instant to the local time, both in microseconds. It fails if that time occurs twice, or
    /// is not known.
    pub fn local_time(&self, instant: i64) -> Result<i64, ConversionError> {
        self.zone.wall(instant)
    }

    /// Returns whether the zone's clocks may be changed in future, as they are for daylight saving time.
    pub(crate) fn changes_clocks(&self) -> bool {
        self.is_system() || self.zone.rules().following(Timestamp::now()).next().is_some()
    }

    /// Returns the zone's present offset, such as `+08:00`, unless its clocks are going to be changed.
    pub fn lasting_offset(&self) -> Option<String> {
        let minutes = self.zone.rules().to_offset(Timestamp::now()).seconds() / 60;
        let sign = if minutes < 0 { '-' } else { '+' };
        (!self.changes_clocks()).then(|| format!("{sign}{:02}:{:02}", minutes.abs() / 60, minutes.abs() % 60))
    }

    /// Returns instants between 1970 and `end`, each with its offset, all in seconds. They lie on both sides
    /// of every change of the offset and in every season, so they reveal a database that has other rules.
    pub fn sample_offsets(&self, end: i64) -> Vec<(i64, i32)> {
        const SEASON: usize = 90 * 86_400;
        let rules = self.zone.rules();
        let changes = rules.following(Timestamp::UNIX_EPOCH).map(|change| change.timestamp().as_second());
        changes
            .take_while(|second| *second < end)
            .flat_map(|second| [second - 1, second])
            .chain((1..end).step_by(SEASON))
            .filter_map(|second| {
                Some((second, rules.to_offset(Timestamp::from_second(second).ok()?).seconds()))
            })
            .collect()
    }
}

fn is_utc(name: &str) -> bool {
    UTC.iter().any(|utc| utc.eq_ignore_ascii_case(name))
}

/// The default time zone of a database's other clients, which is not UTC.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct DatabaseZone {
    /// The name that the server uses.
    pub name: String,
    /// The equivalent value of `session_time_zone`, if it is known.
    pub option: Option<SessionZone>,
    /// Whether the name is the present abbreviation of the zone of the server's operating system.
    is_of_system: bool,
}

impl DatabaseZone {
    /// Returns `None` for UTC. `is_portable` says that the name means the same to the server as it would in
    /// the option, which is not true of an abbreviation, for example.
    pub fn new(name: String, is_portable: bool) -> Option<Self> {
        let option = SessionZone::parse(&name).ok().filter(|_| is_portable);
        (!is_utc(&name)).then_some(Self { name, option, is_of_system: false })
    }

    /// Returns the zone of a MySQL server that uses that of its operating system. The server knows only an
    /// abbreviation for it. London, for example, has GMT in winter.
    pub fn of_system(abbreviation: String) -> Option<Self> {
        Some(Self { is_of_system: true, ..Self::new(abbreviation, false)? })
    }

    /// Returns the clause that states the zone.
    pub fn describe(&self) -> String {
        format!("the database's time zone is {}", self.name)
    }

    /// Returns the sentences that ask which zone a sink should have, and give both answers. The zone `SYSTEM`
    /// does not do for a sink that writes instants.
    pub fn advice(&self, writes_instants: bool) -> String {
        let value = match &self.option {
            Some(zone) => format!("= {:?}", zone.name()),
            None if self.is_of_system && writes_instants => {
                "to its IANA name, which the server knows after mysql_tzinfo_to_sql".to_owned()
            }
            None if self.is_of_system => format!("= {SYSTEM:?}, or its IANA name to write TIMESTAMPs"),
            None => "to its IANA name".to_owned(),
        };
        format!(
            "Which time does your application store there? If local time, set target.session_time_zone {value}. If \
             UTC, as Rails and Prisma do, set \"UTC\", the sink's zone so far"
        )
    }
}
