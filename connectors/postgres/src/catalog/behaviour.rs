//! Reads what a table and its partitions can observe of the statements that write it.

use oncesink_sql::internal::dialect::POSTGRES;
use oncesink_sql::internal::sink::NewRowRules;
use sqlx::{AssertSqlSafe, Row};

use super::Table;
use crate::partitions::{partitions_of, relation_for_printing};
use crate::store::Tx;

/// `$1` is the table, and `$2` says whether the store is in replica mode. Columns are matched by name, because
/// a partition can number them differently.
///
/// A column can also be NOT NULL in only one partition, or through the base of its domain.
///
/// A default that calls a function other than `now` may generate IDs.
const BEHAVIOUR: &str = r#"
    WITH tree AS (SELECT $1::oid || @partitions AS oids),
    constraints AS (SELECT k.*, k.confrelid = $1 AND NOT $2 AS is_self_reference FROM pg_catalog.pg_constraint k
                     WHERE k.conrelid = ANY ((SELECT oids FROM tree)::oid[])),
    indexes AS (SELECT i.* FROM pg_catalog.pg_index i
                 WHERE i.indrelid = ANY ((SELECT oids FROM tree)::oid[]) AND (i.indisunique OR i.indisexclusion)),
    defaults AS (SELECT a.attrelid, a.attnum, a.attname, a.atttypid, a.attgenerated, a.attidentity,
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
              UNION SELECT false, concat_ws(' ', pg_get_expr(indexprs, @of_index), pg_get_expr(indpred, @of_index))
                      FROM indexes WHERE indexprs IS NOT NULL OR indpred IS NOT NULL)
    SELECT array_to_string(ARRAY(SELECT sql FROM names WHERE is_check), ' ') AS checked,
           array_to_string(ARRAY(SELECT sql FROM names WHERE NOT is_check), ' ') AS related,
           ARRAY(SELECT DISTINCT pg_get_expr(conbin, @of_constraint) FROM constraints
                  WHERE contype = 'c' AND (conrelid = $1 OR coninhcount = 0)) AS checks,
           array_to_string(ARRAY(SELECT concat_ws(' ', pg_get_expr(p.polqual, p.polrelid), pg_get_expr(p.polwithcheck, p.polrelid))
                                   FROM pg_catalog.pg_policy p WHERE p.polrelid = $1 AND p.polcmd IN ('a', 'r', '*')), ' ') AS policies,
           ARRAY(SELECT UNNEST(ARRAY(SELECT a.attname::text FROM pg_catalog.pg_attribute a WHERE a.attrelid = relation AND a.attnotnull))
                   FROM UNNEST((SELECT oids FROM tree)) AS relation
                 UNION SELECT attname::text FROM defaults WHERE typtype = 'd' AND EXISTS (
                     WITH RECURSIVE domains (oid) AS (
                         SELECT atttypid
                         UNION SELECT (SELECT b.typbasetype FROM pg_catalog.pg_type b WHERE b.oid = domains.oid) FROM domains)
                     SELECT FROM pg_catalog.pg_type t WHERE t.oid = ANY (ARRAY(SELECT oid FROM domains)) AND t.typnotnull)) AS not_null,
           to_json(ARRAY(SELECT to_json(ARRAY(SELECT COALESCE((SELECT d.attname::text FROM defaults d WHERE d.attnum = k.number), '')
                                                FROM UNNEST(i.indkey::int2[]) WITH ORDINALITY AS k (number, place)
                                               WHERE k.place <= i.indnkeyatts ORDER BY k.place))
                           FROM pg_catalog.pg_index i
                          WHERE i.indrelid = $1 AND NOT i.indisunique AND i.indisvalid AND i.indpred IS NULL
                            AND (SELECT (SELECT m.amname FROM pg_catalog.pg_am m WHERE m.oid = x.relam)
                                   FROM pg_catalog.pg_class x WHERE x.oid = i.indexrelid) IN ('btree', 'hash')))::text AS other_indexes,
           EXISTS (SELECT FROM indexes WHERE NOT indimmediate) AS has_deferrable_index,
           EXISTS (SELECT FROM defaults WHERE attidentity <> '' OR sql LIKE '%nextval(%') AS has_sequences,
           ARRAY(SELECT c.relname::text FROM pg_catalog.pg_class c
                  WHERE c.oid = ANY (ARRAY(SELECT confrelid FROM constraints WHERE contype = 'f' AND NOT $2))) AS parents"#;

/// Completes the description of a table that already has its columns and triggers. `rules` describes the
/// columns.
pub(super) async fn read(tx: &mut Tx, table: &mut Table, mut rules: NewRowRules) -> Result<(), sqlx::Error> {
    let sql = BEHAVIOUR
        .replace("@partitions", &partitions_of("$1::oid"))
        .replace("@of_index", &relation_for_printing("indrelid", "$1::oid"))
        .replace("@of_constraint", &relation_for_printing("conrelid", "$1::oid"));
    let query = sqlx::query(AssertSqlSafe(sql.as_str()))
        .persistent(!tx.is_pooled())
        .bind(table.oid)
        .bind(tx.is_replica());
    let row = query.fetch_one(tx.sql()).await?;

    table.has_deferrable_index = row.try_get("has_deferrable_index")?;
    let behaviour = &mut table.behaviour;
    behaviour.parents = row.try_get("parents")?;
    behaviour.other_indexes = serde_json::from_str(row.try_get("other_indexes")?)
        .map_err(|error| sqlx::Error::Decode(error.into()))?;
    behaviour.checked_columns = POSTGRES.columns_named_in(row.try_get("checked")?, &table.columns);
    behaviour.related_columns = POSTGRES.columns_named_in(row.try_get("related")?, &table.columns);

    if table.row_security {
        // A computed default, such as the current tenant, is meant to satisfy the policy.
        let mut columns = POSTGRES.columns_named_in(row.try_get("policies")?, &table.columns);
        columns.retain(|column| table.omissions[*column].default.is_some());
        behaviour.checked_columns.extend(&columns);
        rules.not_null.extend(columns);
    }

    rules.checks = row.try_get("checks")?;
    behaviour.columns_with_default.clone_from(&rules.with_default);
    let is_null =
        |column: &usize| table.omissions[*column].default.as_ref().is_some_and(|sql| sql.starts_with("NULL"));
    behaviour.typed_null_defaults = rules.with_default.iter().copied().filter(is_null).collect();

    let not_null: Vec<String> = row.try_get("not_null")?;
    let is_not_null =
        |column: &usize| rules.not_null.contains(column) || not_null.contains(&table.columns[*column].name);
    behaviour.not_null_columns = (0..table.columns.len()).filter(is_not_null).collect();

    behaviour.insert_triggers = rules.insert_triggers(&POSTGRES, &table.columns, behaviour);

    if row.try_get("has_sequences")? {
        table.sequences = super::sequence::read(tx, table).await?;
        table.behaviour.sequence_columns = table.sequences.iter().map(|sequence| sequence.column).collect();
        table.conflict_indexes = super::conflicts::read(tx, table).await?;
    }
    Ok(())
}
