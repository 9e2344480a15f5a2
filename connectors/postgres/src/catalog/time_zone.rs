//! Reads the SQL that a table evaluates for a row, and the time zone in which other clients evaluate it.
//!
//! That zone may cost a login, so it is read only for SQL that can depend on it.

use oncesink_engine::{Class, Failure, SinkError};
use oncesink_sql::internal::replica::TableObject;
use oncesink_sql::internal::time_zone::{
    Computation, statement_may_use_zone, table_may_use_zone, zone_may_stop_table,
};
use oncesink_sql::plan::TableMappingSection;
use sqlx::AssertSqlSafe;

use super::{Table, with_user_triggers};
use crate::store::Tx;

/// Lists the defaults, check constraints and triggers. A default comes with the bodies of the user's functions
/// that it calls.
const COMPUTATIONS: &str = "
    SELECT CASE WHEN 'timestamptz'::regtype IN (t.oid, t.typbasetype) THEN 'instant' ELSE 'default' END,
           a.attname::text,
           concat_ws(' ', pg_get_expr(COALESCE(d.adbin, t.typdefaultbin), 0),
                     (SELECT string_agg(p.prosrc, ' ')
                        FROM pg_catalog.pg_depend e JOIN pg_catalog.pg_proc p ON p.oid = e.refobjid
                       WHERE e.classid = 'pg_attrdef'::regclass AND e.objid = d.oid
                         AND e.refclassid = 'pg_proc'::regclass))
      FROM pg_catalog.pg_attribute a
      JOIN pg_catalog.pg_type t ON t.oid = a.atttypid
      LEFT JOIN pg_catalog.pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
     WHERE a.attrelid = $1 AND a.attnum > 0 AND a.attgenerated = ''
    UNION ALL
    SELECT 'check', k.conname::text, pg_get_constraintdef(k.oid)
      FROM pg_catalog.pg_constraint k WHERE k.conrelid = $1 AND k.contype = 'c'
    UNION ALL
    SELECT 'trigger', t.tgname::text, p.prosrc
      FROM pg_catalog.pg_trigger t JOIN pg_catalog.pg_proc p ON p.oid = t.tgfoid
     WHERE t.tgrelid = $1 AND @is_user_trigger AND t.tgenabled IN ('O', 'A')
     ORDER BY 1, 2";

/// Adds what the checks of the time zone need to the description of a table.
pub(crate) async fn with_time_zone(
    tx: &mut Tx,
    table: Table,
    options: &TableMappingSection,
) -> Result<Table, SinkError> {
    if tx.has_time_zone() {
        return Ok(table);
    }

    // The values of a copy were computed by its source.
    let computations = if tx.is_replica() { Vec::new() } else { computations(tx, &table).await? };
    if !table_may_use_zone(&table, options, &computations) {
        return Ok(table);
    }

    let is_needed = zone_may_stop_table(&table, options, &computations);
    with_other_zone(tx, table, computations, is_needed).await
}

/// Does the same for a custom statement.
pub(crate) async fn statement_with_time_zone(
    tx: &mut Tx,
    table: Table,
    sql: &str,
) -> Result<Table, SinkError> {
    if !statement_may_use_zone(sql) {
        return Ok(table);
    }
    with_other_zone(tx, table, Vec::new(), false).await
}

/// Unless the zone `is_needed`, a failure to read it only costs the table its warnings.
async fn with_other_zone(
    tx: &mut Tx,
    mut table: Table,
    computations: Vec<Computation>,
    is_needed: bool,
) -> Result<Table, SinkError> {
    let zone = match tx.other_time_zone(is_needed).await? {
        Ok(zone) => zone,
        Err(failure) if is_needed => {
            let message = format!(
                "table {}.{} stores the current time without a zone, but the login that reads the database's time \
                 zone has failed: {failure}. To do without that login, set the target's session_time_zone to the zone \
                 in which your application stores such times. SHOW timezone in psql prints that of the database",
                table.schema, table.name
            );
            return Err(Failure::new(Class::SickObject, message).into());
        }
        Err(_) => None,
    };

    table.objects.extend(zone.map(|zone| TableObject::OtherTimeZone { zone, computations }));
    Ok(table)
}

async fn computations(tx: &mut Tx, table: &Table) -> Result<Vec<Computation>, sqlx::Error> {
    let sql = with_user_triggers(COMPUTATIONS);
    let rows: Vec<(String, String, String)> = sqlx::query_as(AssertSqlSafe(sql.as_str()))
        .persistent(!tx.is_pooled())
        .bind(table.oid)
        .fetch_all(tx.sql())
        .await?;

    let computations = rows.into_iter().map(|(kind, name, sql)| match kind.as_str() {
        "check" => Computation::Check { name, sql },
        "trigger" => Computation::Trigger { name, sql },
        kind => Computation::Default { column: name, sql, is_instant: kind == "instant" },
    });
    Ok(computations.collect())
}
