//! Reads the SQL that a table evaluates for a row, if other clients evaluate it in another time zone.

use oncesink_engine::SinkError;
use oncesink_sql::internal::replica::TableObject;
use oncesink_sql::internal::time_zone::Computation;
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

/// Adds what the checks of the time zone need to the description of a table or a custom statement.
pub(crate) async fn with_time_zone(tx: &mut Tx, mut table: Table) -> Result<Table, SinkError> {
    let Some(zone) = tx.other_time_zone().await? else { return Ok(table) };
    // The values of a copy were computed by its source.
    let rows: Vec<(String, String, String)> = if table.statement.is_some() || tx.is_replica() {
        Vec::new()
    } else {
        let sql = with_user_triggers(COMPUTATIONS);
        sqlx::query_as(AssertSqlSafe(sql.as_str()))
            .persistent(!tx.is_pooled())
            .bind(table.oid)
            .fetch_all(tx.sql())
            .await?
    };
    let computations = rows.into_iter().map(|(kind, name, sql)| match kind.as_str() {
        "check" => Computation::Check { name, sql },
        "trigger" => Computation::Trigger { name, sql },
        kind => Computation::Default { column: name, sql, is_instant: kind == "instant" },
    });
    table.objects.push(TableObject::OtherTimeZone { zone, computations: computations.collect() });
    Ok(table)
}
