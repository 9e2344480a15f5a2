//! Finds the partitions of a table without locking them.
//!
//! The server's `pg_partition_tree` locks every partition, and `pg_get_expr` locks the relation whose column
//! names it prints. Either would wait for the maintenance of a partition that no record needs.

/// Returns an expression for the array of the OIDs of all partitions below a table, at any level.
///
/// Each step finds a whole level. The LIMIT tells the planner so, which keeps its estimate far below the
/// threshold for JIT compilation.
pub(crate) fn partitions_of(table: &str) -> String {
    format!(
        "ARRAY(WITH RECURSIVE levels (oids, parents) AS (
                   SELECT '{{}}'::oid[], ARRAY(SELECT partrelid FROM pg_catalog.pg_partitioned_table WHERE partrelid = {table})
                   UNION ALL
                   SELECT below.oids, ARRAY(SELECT partrelid FROM pg_catalog.pg_partitioned_table WHERE partrelid = ANY (below.oids))
                     FROM (SELECT ARRAY(SELECT inhrelid FROM pg_catalog.pg_inherits WHERE inhparent = ANY (levels.parents)) AS oids
                             FROM levels WHERE levels.parents <> '{{}}' LIMIT 1) below)
               SELECT pg_catalog.unnest(oids) FROM levels)"
    )
}

/// Returns an expression for the relation through which the expressions of `partition` should be printed.
/// It is `table`, unless the two number their columns differently.
pub(crate) fn relation_for_printing(partition: &str, table: &str) -> String {
    let columns = |relation: &str| {
        format!(
            "ARRAY(SELECT attnum || ' ' || attname FROM pg_catalog.pg_attribute
                    WHERE attrelid = {relation} AND attnum > 0 AND NOT attisdropped ORDER BY attnum)"
        )
    };
    format!("CASE WHEN {} = {} THEN {table} ELSE {partition} END", columns(partition), columns(table))
}
