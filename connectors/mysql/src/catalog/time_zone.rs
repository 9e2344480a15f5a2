//! Adapts the description of a table to the time zone of the session.
//!
//! Invariant: an instant is sent as a local time only if the server has the same rules for the zone as we do.

use oncesink_engine::{Failure, SinkError};
use oncesink_sql::internal::definition;
use oncesink_sql::internal::dialect::MYSQL;
use oncesink_sql::internal::replica::TableObject;
use oncesink_sql::internal::time_zone::{Computation, SessionZone};
use sqlx::{AssertSqlSafe, Executor, Row};

use super::omissions::Omissions;
use super::{ColumnType, Table};
use crate::quote;
use crate::store::Tx;

/// The second at which the server's time zone tables end, in January 2038.
const END_OF_RULES: i64 = i32::MAX as i64;

/// Gives a table or a custom statement the session's zone, or what the checks of the zone need.
pub(crate) async fn with_time_zone(tx: &mut Tx, mut table: Table) -> Result<Table, SinkError> {
    if let Some(zone) = tx.other_time_zone() {
        let computations = computations(tx, &table);
        table.objects.push(TableObject::OtherTimeZone { zone, computations });
    }
    let Some(session_zone) = tx.server().local_zone().cloned() else {
        table.objects.push(TableObject::UtcSession { is_configured: tx.server().has_configured_zone() });
        return Ok(table);
    };
    let mut takes_instants = table.statement.is_some();
    for kind in table.kinds.iter_mut().flatten() {
        if let ColumnType::Timestamp { zone, until_2106, .. } = kind {
            *zone = Some(session_zone.clone());
            *until_2106 &= session_zone.is_offset();
            takes_instants = true;
        }
    }
    // No instant is converted for the zone of the server's operating system.
    if takes_instants && !session_zone.is_offset() && !session_zone.is_system() {
        require_same_rules(tx, &session_zone).await?;
    }
    table.omissions = Omissions::of(&table);
    table.session_zone = Some(session_zone);
    Ok(table)
}

async fn require_same_rules(tx: &mut Tx, zone: &SessionZone) -> Result<(), Failure> {
    let differences = zone.sample_offsets(END_OF_RULES).into_iter().map(|(second, offset)| {
        let local = second + i64::from(offset);
        format!("IF(TIMESTAMPDIFF(SECOND, '1970-01-01', FROM_UNIXTIME({second})) = {local}, NULL, {second})")
    });
    let query =
        format!("SELECT CONCAT(YEAR(FROM_UNIXTIME(COALESCE({}))))", Vec::from_iter(differences).join(", "));
    let year: Option<String> = tx.sql().fetch_one(AssertSqlSafe(query)).await?.try_get_unchecked(0)?;
    let Some(year) = year else { return Ok(()) };

    let offset = zone.lasting_offset().map(|offset| format!(", or set session_time_zone = {offset:?}"));
    Err(Failure::fatal(format!(
        "the server and this host have different rules for the time zone {} in {year}, so TIMESTAMP values \
         would be shifted. Update the time zone data of both{}",
        zone.name(),
        offset.unwrap_or_default()
    )))
}

fn computations(tx: &Tx, table: &Table) -> Vec<Computation> {
    let mut computations = Vec::new();
    // The values of a copy were computed by its source.
    if table.statement.is_some() || tx.is_replica() {
        return computations;
    }
    let items = definition::items(&table.definition, &MYSQL);
    for (column, kind) in table.columns.iter().zip(&table.kinds) {
        let name = quote::identifier(&column.name);
        let Some(words) = items.iter().find(|words| words.first() == Some(&&*name)) else { continue };
        let clauses = ["DEFAULT", "AS"].into_iter().filter_map(|word| definition::word_after(words, word));
        computations.push(Computation::Default {
            column: column.name.clone(),
            sql: Vec::from_iter(clauses).join(" "),
            is_instant: matches!(kind, Some(ColumnType::Timestamp { .. })),
        });
        if definition::word_after(words, "UPDATE").is_some() {
            computations.push(Computation::OnUpdate { column: column.name.clone() });
        }
    }
    for trigger in table.triggers.iter().flatten() {
        computations.push(Computation::Trigger { name: trigger.name.clone(), sql: trigger.body.clone() });
    }
    computations
}
