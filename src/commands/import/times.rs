//! Converts the settings for time zones and for numbers that stand for times.

use oncesink::internal::time_zone::SessionZone;

use super::ConnectorVendor;
use super::draft::ConfigDraft;
use super::settings::ConnectorSettings;
use super::transforms::TransformChain;

/// Parses the name of a zone. Java also writes an offset as `GMT+8` or `UTC+08:00`.
pub(super) fn java_zone(name: &str) -> Result<SessionZone, String> {
    let offset = name.strip_prefix("GMT").or_else(|| name.strip_prefix("UTC"));
    let Some((sign @ ("+" | "-"), time)) = offset.and_then(|offset| offset.split_at_checked(1)) else {
        return SessionZone::parse(name);
    };
    let (hours, minutes) = time.split_once(':').unwrap_or((time, "00"));
    SessionZone::parse(&format!("{sign}{hours:0>2}:{minutes}"))
}

pub(super) fn translate_zone(
    settings: &mut ConnectorSettings,
    draft: &mut ConfigDraft,
    vendor: ConnectorVendor,
) {
    let key = match vendor {
        ConnectorVendor::Debezium => settings.either("use.time.zone", "database.time_zone"),
        _ => "db.timezone",
    };
    let zone = match java_zone(settings.get(key).as_deref().unwrap_or("UTC")) {
        Ok(zone) => zone,
        Err(why) => return settings.refuse(key, why),
    };

    name_session_zone(settings, draft, &zone);

    if vendor == ConnectorVendor::Debezium {
        let line = draft.rows.set("zone", "UTC");
        if !zone.is_utc() {
            let says = "in a worker that runs in UTC, versions 3.5 and 3.6 of this sink store the same times \
                        with any zone. Otherwise, verify --before-takeover shows the difference";
            settings.replace(key, format!("{line}: {says}"));
        }
        return settings.take(key, line);
    }

    let mut says = draft.rows.set("connector_zone", zone.name());
    // MySQL's driver sends local times without their offset, and the server reads them in its own zone.
    if draft.kind == "mysql" && !zone.is_utc() {
        let line = draft.rows.set("zone", zone.name());
        says += &format!(", {line}. For timestamp columns, zone must be the server's default time zone");
    } else {
        draft.rows.set("zone", "UTC");
    }
    settings.take(key, says);
}

/// Sets the zone in which the database computes defaults and triggers, as far as the settings show it.
/// `zone` is the one that the connector assumes for the database.
fn name_session_zone(settings: &mut ConnectorSettings, draft: &mut ConfigDraft, zone: &SessionZone) {
    let says = match draft.kind {
        "postgres" => format!(
            "{}. The connector's sessions have the worker's zone. If that is another, name it instead",
            draft.target.set("session_time_zone", zone.name())
        ),
        "mysql" if draft.target.has("session_time_zone") => return,
        // An offset needs no time zone tables, and has no hour that repeats.
        "mysql" => match zone.lasting_offset().filter(|_| !zone.is_utc()) {
            Some(offset) => format!(
                "{}. The connector's sessions have the server's zone. If that is another, name it instead",
                draft.target.set("session_time_zone", offset)
            ),
            None => {
                "the connector's sessions have the server's zone. If a table needs it as session_time_zone, \
                     check prints that line"
                    .to_owned()
            }
        },
        _ => return,
    };
    settings.remark("(session time zone)", says);
}

/// Converts the list of fields in which Confluent's sink reads numbers as times since 1970.
pub(super) fn translate_epoch_fields(settings: &mut ConnectorSettings, chain: &mut TransformChain) {
    const FIELDS: &str = "timestamp.fields.list";
    const PRECISION: &str = "timestamp.precision.mode";
    let unit = match settings.one_of(PRECISION, &["microseconds", "nanoseconds"]) {
        Some("nanoseconds") => "epoch-ns",
        _ => "epoch-us",
    };

    for field in settings.list(FIELDS) {
        if !chain.has(&field) {
            continue;
        }
        let is_computed = chain.computed_fields().any(|computed| *computed == field);
        let column = chain.columns.entry(field.clone()).or_default();
        let has_other_reading = column.get("as").is_some_and(|other| other.as_str() != Some(unit));
        if is_computed || has_other_reading || column.contains_key("timestamp_converter") {
            settings.refuse(
                FIELDS,
                format!("{field} is also changed by a transform or a converter; keep only one"),
            );
        }
        column.insert("as".to_owned(), unit.into());
    }

    settings.take(
        FIELDS,
        format!("as = {unit:?} in columns. Digits that a column lacks are cut off, and not rounded"),
    );
    settings.take(PRECISION, format!("the unit of the fields in {FIELDS}"));
}
