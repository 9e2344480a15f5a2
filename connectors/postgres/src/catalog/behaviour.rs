//! Reads what a table and its partitions can observe of the statements that write it.

use oncesink_sql::internal::dialect::POSTGRES;
use oncesink_sql::internal::sink::{BeforeTrigger, NewRowRules};
use sqlx::Row;

use super::Table;
use crate::store::Tx;

/// `$1` is the table, and `$2` says whether the store is in replica mode. Columns are matched by name, because
/// a partition can number them differently. The triggers of TimescaleDB do not depend on the rows.
///
/// A default that calls a function other than `now` may generate IDs.
const BEHAVIOUR: &str = r#"
    WITH tree AS (SELECT $1::oid || ARRAY(SELECT p.relid::oid FROM pg_catalog.pg_partition_tree($1) p) AS oids),
    constraints AS (SELECT k.*, k.confrelid = $1 AND NOT $2 AS is_self_reference FROM pg_catalog.pg_constraint k
                     WHERE k.conrelid = ANY ((SELECT oids FROM tree)::oid[])),
    indexes AS (SELECT i.* FROM pg_catalog.pg_index i
                 WHERE i.indrelid = ANY ((SELECT oids FROM tree)::oid[]) AND (i.indisunique OR i.indisexclusion)),
    defaults AS (SELECT a.attrelid, a.attnum, a.attgenerated, a.attidentity,
                        (SELECT t.typtype FROM pg_catalog.pg_type t WHERE t.oid = a.atttypid),
                        (SELECT pg_get_expr(d.adbin, d.adrelid) FROM pg_catalog.pg_attrdef d
                          WHERE d.adrelid = a.attrelid AND d.adnum = a.attnum) AS sql
                   FROM pg_catalog.pg_attribute a WHERE a.attrelid = $1 AND a.attnum > 0 AND NOT a.attisdropped),
    uses (is_check, relation, number) AS (
        SELECT contype = 'c', conrelid, UNNEST(conkey) FROM constraints WHERE contype = 'c' OR is_self_reference
        UNION SELECT false, indrelid, n FROM indexes, UNNEST((indkey::int2[])[0:indnkeyatts - 1]) AS n WHERE n > 0
        UNION SELECT false, attrelid, attnum FROM defaults
               WHERE attidentity <> '' OR (attgenerated = '' AND regexp_replace(sql, '\m(now|timezone)\(', '', 'g') ~ '[\w"]\(')
        UNION SELECT true, attrelid, attnum FROM defaults WHERE typtype = 'd'),
    names AS (SELECT DISTINCT is_check, UNNEST(ARRAY(SELECT quote_ident(a.attname) FROM pg_catalog.pg_attribute a
                                                      WHERE a.attrelid = relation AND number IN (a.attnum, 0))) AS sql FROM uses
              UNION SELECT true, sql FROM defaults WHERE attgenerated <> ''
              UNION SELECT false, concat_ws(' ', pg_get_expr(indexprs, indrelid), pg_get_expr(indpred, indrelid)) FROM indexes)
    SELECT array_to_string(ARRAY(SELECT sql FROM names WHERE is_check), ' ') AS checked,
           array_to_string(ARRAY(SELECT sql FROM names WHERE NOT is_check), ' ') AS related,
           ARRAY(SELECT DISTINCT pg_get_expr(conbin, conrelid) FROM constraints WHERE contype = 'c') AS checks,
           array_to_string(ARRAY(SELECT concat_ws(' ', pg_get_expr(p.polqual, p.polrelid), pg_get_expr(p.polwithcheck, p.polrelid))
                                   FROM pg_catalog.pg_policy p WHERE p.polrelid = $1 AND p.polcmd IN ('a', 'r', '*')), ' ') AS policies,
           EXISTS (SELECT FROM defaults WHERE attidentity <> '' OR sql LIKE '%nextval(%') AS has_sequences,
           ARRAY(SELECT c.relname::text FROM pg_catalog.pg_class c
                  WHERE c.oid = ANY (ARRAY(SELECT confrelid FROM constraints WHERE contype = 'f' AND NOT $2))) AS parents,
           ARRAY(SELECT DISTINCT g.tgtype FROM pg_catalog.pg_trigger g
                  WHERE g.tgrelid = ANY ((SELECT oids FROM tree)::oid[]) AND NOT g.tgisinternal
                    AND g.tgenabled::text IN ('A', CASE WHEN $2 THEN 'R' ELSE 'O' END)
                    AND NOT starts_with(g.tgfoid::regproc::text, '_timescaledb')) AS triggers"#;

/// Lists the BEFORE row triggers that fire in our sessions, with their code. The parameters are those of
/// [`BEHAVIOUR`].
const BEFORE_TRIGGERS: &str = "
    SELECT DISTINCT g.tgname::text, (SELECT p.prosrc FROM pg_catalog.pg_proc p WHERE p.oid = g.tgfoid), g.tgtype
      FROM pg_catalog.pg_trigger g
     WHERE g.tgrelid = ANY ($1::oid || ARRAY(SELECT p.relid::oid FROM pg_catalog.pg_partition_tree($1::oid) p))
       AND g.tgtype & 3 = 3 AND NOT starts_with(g.tgfoid::regproc::text, '_timescaledb')
       AND g.tgenabled::text IN ('A', CASE WHEN $2 OR current_setting('session_replication_role') = 'replica' THEN 'R' ELSE 'O' END)
     ORDER BY 1";

// The bits of `pg_trigger.tgtype`.
const ROW: i16 = 1;
const BEFORE: i16 = 2;
const INSERT: i16 = 4;
const DELETE: i16 = 8;
const UPDATE: i16 = 16;

/// The types of the triggers that fire in our sessions.
#[derive(Clone, Debug, Default)]
pub(crate) struct TriggerTypes(Vec<i16>);

impl TriggerTypes {
    /// Returns whether a trigger runs for each deleted row.
    pub(crate) fn see_deleted_rows(&self) -> bool {
        self.0.iter().any(|bits| bits & (ROW | DELETE) == ROW | DELETE)
    }

    /// Returns whether an INSERT should have only one row. The server fires AFTER triggers at the end of the
    /// statement, where they would see the rows of later records. A trigger for each statement outweighs that,
    /// because it would then run for every row.
    pub(crate) fn need_single_rows(&self, is_upsert: bool) -> bool {
        let events = if is_upsert { INSERT | UPDATE } else { INSERT };
        let mut fired = self.0.iter().filter(|bits| *bits & events != 0);
        fired.clone().all(|bits| bits & ROW != 0) && fired.any(|bits| bits & BEFORE == 0)
    }
}

/// Completes the description of a table that already has its columns. `rules` describes these columns.
pub(super) async fn read(tx: &mut Tx, table: &mut Table, mut rules: NewRowRules) -> Result<(), sqlx::Error> {
    let query = sqlx::query(BEHAVIOUR).persistent(!tx.is_pooled()).bind(table.oid).bind(tx.is_replica());
    let row = query.fetch_one(tx.sql()).await?;
    table.triggers = TriggerTypes(row.try_get("triggers")?);

    let behaviour = &mut table.behaviour;
    behaviour.has_triggers = table.triggers.0.iter().any(|bits| bits & ROW != 0);
    behaviour.parents = row.try_get("parents")?;
    behaviour.checked_columns = POSTGRES.columns_named_in(row.try_get("checked")?, &table.columns);
    behaviour.related_columns = POSTGRES.columns_named_in(row.try_get("related")?, &table.columns);

    if table.row_security {
        // A computed default, such as the current tenant, is meant to satisfy the policy.
        let mut columns = POSTGRES.columns_named_in(row.try_get("policies")?, &table.columns);
        columns.retain(|column| table.omissions[*column].default.is_some());
        behaviour.checked_columns.extend(&columns);
        rules.not_null.extend(columns);
    }

    if behaviour.has_triggers {
        rules.checks = row.try_get("checks")?;
        rules.triggers = before_triggers(tx, table).await?;
        table.behaviour.insert_triggers = rules.insert_triggers(&POSTGRES, &table.columns);
    }

    if row.try_get("has_sequences")? {
        table.sequences = super::sequence::read(tx, table).await?;
    }
    Ok(())
}

async fn before_triggers(tx: &mut Tx, table: &Table) -> Result<Vec<BeforeTrigger>, sqlx::Error> {
    let query =
        sqlx::query_as(BEFORE_TRIGGERS).persistent(!tx.is_pooled()).bind(table.oid).bind(tx.is_replica());
    let rows: Vec<(String, String, i16)> = query.fetch_all(tx.sql()).await?;

    let triggers = rows.into_iter().map(|(name, body, bits)| {
        let mut trigger = BeforeTrigger::default();
        trigger.name = name;
        trigger.body = body;
        trigger.on_insert = bits & INSERT != 0;
        trigger.on_update = bits & UPDATE != 0;
        trigger
    });
    Ok(triggers.collect())
}
