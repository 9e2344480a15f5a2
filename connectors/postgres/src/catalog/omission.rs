//! Reads how a statement that names a column can treat a row that omits it. Rows with different columns can
//! then share a statement.
//!
//! Invariant: a transaction that relies on these rules reads them again after it has written its rows, like
//! the fingerprint. They are not part of the fingerprint, because most transactions do not need them.

use std::collections::HashMap;

use oncesink_sql::internal::dialect::POSTGRES;
use sqlx::postgres::PgRow;
use sqlx::postgres::types::Oid;
use sqlx::{AssertSqlSafe, Row};

use crate::store::Tx;

/// The select list of an [`Omission`], for the column `a` with the type `t`.
///
/// The sequence of an identity column needs no privilege only if the server calls it. An `UPDATE OF` trigger
/// may be on a partition, or on a generated column that depends on this one.
const SELECT_LIST: &str = "
    CASE WHEN a.attidentity <> '' OR a.attgenerated <> '' THEN NULL
         WHEN a.atthasdef THEN (SELECT pg_get_expr(d.adbin, 0) FROM pg_catalog.pg_attrdef d
                                 WHERE d.adrelid = a.attrelid AND d.adnum = a.attnum)
         ELSE COALESCE(pg_get_expr(t.typdefaultbin, 0), quote_nullable(t.typdefault)) END AS default_sql,
    has_column_privilege(a.attrelid, a.attnum, 'SELECT')
        AND NOT (t.typtype = 'd' AND EXISTS (
            WITH RECURSIVE domains (oid) AS (
                SELECT t.oid
                UNION
                SELECT (SELECT b.typbasetype FROM pg_catalog.pg_type b WHERE b.oid = domains.oid) FROM domains)
            SELECT FROM pg_catalog.pg_constraint k
             WHERE k.contypid = ANY (ARRAY(SELECT oid FROM domains WHERE oid > 0)) AND NOT k.convalidated))
        AND NOT ARRAY[a.attname::text, ''] && ARRAY(
            WITH RECURSIVE tree (oid) AS (
                SELECT @table
                UNION
                SELECT UNNEST(ARRAY(SELECT i.inhrelid FROM pg_catalog.pg_inherits i WHERE i.inhparent = tree.oid)) FROM tree)
            SELECT UNNEST(ARRAY(SELECT CASE WHEN w.attgenerated = '' THEN w.attname::text ELSE '' END FROM pg_catalog.pg_attribute w
                                 WHERE w.attrelid = g.tgrelid AND w.attnum = ANY (g.tgattr)))
              FROM pg_catalog.pg_trigger g WHERE g.tgrelid = ANY (ARRAY(SELECT oid FROM tree))) AS may_reassign";

/// What has the same effect as omitting a column from a statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Omission {
    /// The constant that a new row gets, or `None` if the default is left to the server. In our statement, the
    /// names in an expression would be resolved again, which needs privileges that a stored default does not.
    pub(crate) default: Option<String>,
    /// Whether an update may assign the stored value. It may not if that would fire an `UPDATE OF` trigger,
    /// need another privilege, or check a domain constraint that old values can violate.
    pub(crate) may_reassign: bool,
}

impl Omission {
    pub(super) fn from_row(row: &PgRow) -> Result<Self, sqlx::Error> {
        let default: Option<String> = row.try_get("default_sql")?;
        Ok(Self {
            default: default.filter(|sql| is_constant(sql)),
            may_reassign: row.try_get("may_reassign")?,
        })
    }
}

/// Returns whether a default, as the server prints it, is a literal whose type is on our search path. The
/// literal of a type such as `regclass` is a name itself.
fn is_constant(sql: &str) -> bool {
    let Some(literal) = POSTGRES.first_token(sql) else { return false };
    let is_keyword = ["NULL", "true", "false"].contains(&literal.text);
    match sql[literal.text.len()..].strip_prefix("::") {
        Some(name) => {
            (is_keyword || sql.starts_with('\''))
                && !name.starts_with("reg")
                && name.chars().all(|c| c.is_ascii_alphanumeric() || "_ []".contains(c))
        }
        None => (is_keyword && literal.text == sql) || sql.chars().all(|c| c.is_ascii_digit() || c == '.'),
    }
}

/// Returns [`SELECT_LIST`] for the table with the OID that this SQL expression gives.
pub(super) fn select_list(table: &str) -> String {
    SELECT_LIST.replace("@table", table)
}

/// Returns the current rules for the columns of these tables.
pub(crate) async fn omissions(tx: &mut Tx, oids: &[Oid]) -> Result<HashMap<Oid, Vec<Omission>>, sqlx::Error> {
    // OFFSET keeps the subqueries apart, so that they use the indexes of the catalog.
    let sql = format!(
        "SELECT r.oid, c.* FROM pg_catalog.unnest((SELECT $1::oid[])) AS r (oid), LATERAL (
         SELECT a.attnum, {} FROM pg_catalog.pg_attribute a,
                LATERAL (SELECT * FROM pg_catalog.pg_type WHERE oid = a.atttypid OFFSET 0) t
          WHERE a.attrelid = r.oid AND a.attnum > 0 AND NOT a.attisdropped OFFSET 0) c
         ORDER BY c.attnum",
        select_list("r.oid")
    );
    let mut tables: HashMap<Oid, Vec<Omission>> = HashMap::new();
    for row in sqlx::query(AssertSqlSafe(sql.as_str()))
        .persistent(!tx.is_pooled())
        .bind(oids)
        .fetch_all(tx.sql())
        .await?
    {
        tables.entry(row.try_get("oid")?).or_default().push(Omission::from_row(&row)?);
    }
    Ok(tables)
}
