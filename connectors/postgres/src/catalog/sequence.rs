//! Reads the columns whose defaults draw numbers from a sequence.
//!
//! The server evaluates a default before it looks for an existing row, so a plain upsert uses up a number
//! even if it updates. Frequent updates would exhaust a 32-bit sequence.

use sqlx::Row;
use sqlx::postgres::types::Oid;

use super::Table;
use crate::store::Tx;

/// An identity column owns its sequence, while a default depends on it.
const SEQUENCES: &str = r"
    SELECT a.attname::text AS name,
           a.atttypid IN ('int2'::regtype, 'int4'::regtype) OR (s.seqmax > 2 ^ 40) IS NOT TRUE AS can_run_out,
           CASE WHEN a.atttypid IN ('int2'::regtype, 'int4'::regtype, 'int8'::regtype)
                 AND (a.attidentity <> '' OR pg_get_expr(d.adbin, $1) ~ '^nextval\([^()]*\)$')
                 AND has_sequence_privilege(s.seqrelid, 'USAGE, UPDATE') THEN s.seqrelid END AS callable,
           (SELECT format('GRANT USAGE ON SEQUENCE %s.%I TO %I;', c.relnamespace::regnamespace, c.relname, current_user)
              FROM pg_catalog.pg_class c
             WHERE c.oid = s.seqrelid AND a.attidentity <> '' AND NOT has_sequence_privilege(s.seqrelid, 'USAGE, UPDATE')) AS missing_grant,
           current_user::text AS role
      FROM pg_catalog.pg_attribute a
      LEFT JOIN pg_catalog.pg_attrdef d ON d.adrelid = $1 AND d.adnum = a.attnum
      LEFT JOIN LATERAL (
          SELECT * FROM pg_catalog.pg_sequence WHERE seqrelid = ANY (ARRAY(
              SELECT objid FROM pg_catalog.pg_depend
               WHERE refclassid = 'pg_catalog.pg_class'::regclass AND refobjid = $1 AND refobjsubid = a.attnum
                 AND classid = refclassid AND deptype = 'i'
              UNION ALL
              SELECT refobjid FROM pg_catalog.pg_depend
               WHERE classid = 'pg_catalog.pg_attrdef'::regclass AND objid = d.oid
                 AND refclassid = 'pg_catalog.pg_class'::regclass))
           ORDER BY seqmax LIMIT 1) s ON true
     WHERE a.attrelid = $1 AND a.attnum > 0 AND NOT a.attisdropped
       AND (a.attidentity <> '' OR pg_get_expr(d.adbin, $1) LIKE '%nextval(%')
     ORDER BY a.attnum";

/// A column whose default draws from a sequence.
#[derive(Clone, Debug)]
pub(crate) struct SequenceColumn {
    pub(crate) column: usize,
    /// Whether updates could use up all numbers.
    pub(crate) can_run_out: bool,
    /// Whether our role may read the stored value, and propose it in place of the default.
    pub(crate) may_reuse_id: bool,
    /// The sequence, if the default is just its next value and our role may draw that value itself.
    pub(crate) callable: Option<Oid>,
    /// The statement that would make the sequence of an identity column callable.
    pub(super) missing_grant: Option<String>,
    /// Our role.
    pub(super) role: String,
}

pub(super) async fn read(tx: &mut Tx, table: &Table) -> Result<Vec<SequenceColumn>, sqlx::Error> {
    let mut sequences = Vec::new();
    for row in sqlx::query(SEQUENCES).persistent(!tx.is_pooled()).bind(table.oid).fetch_all(tx.sql()).await? {
        let name: &str = row.try_get("name")?;
        let Some(column) = table.columns.iter().position(|column| column.name == name) else { continue };
        sequences.push(SequenceColumn {
            column,
            can_run_out: row.try_get("can_run_out")?,
            may_reuse_id: table.readable_and_insertable.contains(&column),
            callable: row.try_get("callable")?,
            missing_grant: row.try_get("missing_grant")?,
            role: row.try_get("role")?,
        });
    }
    Ok(sequences)
}
