//! Reads every index on which an insert can conflict, for a table whose IDs come from a sequence, and finds
//! the sequences that are behind.

use sqlx::{AssertSqlSafe, Row};

use super::{Table, partitions_of};
use crate::quote;
use crate::store::Tx;

/// Lists the unique indexes and exclusion constraints of the table `$1` and of its partitions.
const INDEXES: &str = "
    SELECT (SELECT c.relname::text FROM pg_catalog.pg_class c WHERE c.oid = i.indexrelid) AS name,
           (SELECT (SELECT n.nspname FROM pg_catalog.pg_namespace n WHERE n.oid = c.relnamespace) || '.' || c.relname
              FROM pg_catalog.pg_class c WHERE c.oid = i.indrelid) AS relation,
           ARRAY(SELECT COALESCE((SELECT a.attname::text FROM pg_catalog.pg_attribute a
                                   WHERE a.attrelid = i.indrelid AND a.attnum = number), '')
                   FROM UNNEST((i.indkey::int2[])[0:i.indnkeyatts - 1]) AS number) AS columns,
           i.indisunique AND i.indisvalid AND i.indpred IS NULL AND i.indexprs IS NULL AS is_plain
      FROM pg_catalog.pg_index i
     WHERE i.indrelid = ANY ($1::oid || @partitions) AND (i.indisunique OR i.indisexclusion)
     ORDER BY 1";

/// Returns a query for the next number of the sequence `$1`, if our role can find it out. Without the
/// privilege SELECT, that is only possible after the first call.
const NEXT_NUMBER: &str = "
    SELECT CASE WHEN has_sequence_privilege(c.oid, 'SELECT') AND has_schema_privilege(c.relnamespace, 'USAGE')
                THEN format('SELECT last_value::numeric + is_called::int * %s FROM %s', s.seqincrement, c.oid::regclass)
                WHEN has_sequence_privilege(c.oid, 'USAGE')
                THEN format('SELECT pg_catalog.pg_sequence_last_value(%s::oid)::numeric + %s', c.oid, s.seqincrement) END
      FROM pg_catalog.pg_sequence s JOIN pg_catalog.pg_class c ON c.oid = s.seqrelid
     WHERE s.seqrelid = $1";

/// A unique index or an exclusion constraint.
#[derive(Clone, Debug)]
pub(crate) struct ConflictIndex {
    pub(crate) name: String,
    /// The table or the partition that has the index, as an error names it.
    pub(crate) relation: String,
    /// The indexed columns, with an empty name for an expression.
    pub(crate) columns: Vec<String>,
    /// Whether it is a valid unique index without a predicate or an expression.
    pub(crate) is_plain: bool,
}

pub(super) async fn read(tx: &mut Tx, table: &Table) -> Result<Vec<ConflictIndex>, sqlx::Error> {
    let sql = INDEXES.replace("@partitions", &partitions_of("$1::oid"));
    let rows = sqlx::query(AssertSqlSafe(sql))
        .persistent(!tx.is_pooled())
        .bind(table.oid)
        .fetch_all(tx.sql())
        .await?;

    let mut indexes = Vec::new();
    for row in rows {
        indexes.push(ConflictIndex {
            name: row.try_get("name")?,
            relation: row.try_get("relation")?,
            columns: row.try_get("columns")?,
            is_plain: row.try_get("is_plain")?,
        });
    }
    Ok(indexes)
}

/// Notes the unique columns whose next number is already in the table. A partitioned table is left out,
/// because the query would lock all its partitions.
pub(crate) async fn find_taken_ids(tx: &mut Tx, table: &mut Table) -> Result<(), sqlx::Error> {
    for sequence in &table.sequences {
        let name = &table.columns[sequence.column].name;
        let can_look_up = table.partitioning.columns.is_empty()
            && table.unique.iter().any(|index| index == std::slice::from_ref(name))
            && table.readable_and_insertable.contains(&sequence.column);
        let Some(oid) = sequence.callable.filter(|_| can_look_up) else { continue };

        let query = sqlx::query_scalar(NEXT_NUMBER).persistent(false).bind(oid);
        let Some(next): Option<String> = query.fetch_one(tx.sql()).await? else { continue };

        // The snapshot precedes the reading of the sequence, so it has no row that has drawn this number.
        let query = format!(
            "SELECT EXISTS (SELECT 1 FROM {} WHERE {} = (SELECT n::bigint FROM ({next}) AS s (n) WHERE abs(n) < 9e18))",
            table.sql(),
            quote::identifier(name)
        );
        if sqlx::query_scalar(AssertSqlSafe(query)).persistent(false).fetch_one(tx.sql()).await? {
            table.behaviour.columns_with_taken_id.push(sequence.column);
        }
    }
    Ok(())
}
