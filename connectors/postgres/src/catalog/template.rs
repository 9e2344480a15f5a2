//! Tests the template of `create_like`, and finds the privileges that its copies need.

use oncesink_engine::internal::names;
use oncesink_engine::{Failure, SinkError};
use oncesink_sql::internal::sink::CopyPrivileges;
use oncesink_sql::plan::TableName;
use sqlx::Row;

use super::Table;
use crate::store::Tx;

/// Describes the table `$1`.`$2`. `lacking` lists what `LIKE ... INCLUDING ALL` does not copy. `serial` is a
/// column whose default uses the sequence of some table, which all copies would share and depend on.
const TEMPLATE: &str = "
    SELECT c.relkind IN ('r', 'p') AS is_table,
           NULLIF(concat_ws(' ',
               CASE WHEN NOT has_schema_privilege(n.oid, 'USAGE')
                    THEN format('GRANT USAGE ON SCHEMA %I TO %I;', n.nspname, current_user) END,
               CASE WHEN NOT has_table_privilege(c.oid, 'SELECT')
                    THEN format('GRANT SELECT ON %I.%I TO %I;', n.nspname, c.relname, current_user) END), '') AS missing_grant,
           (SELECT min(a.attname::text)
              FROM pg_catalog.pg_attrdef d
              JOIN pg_catalog.pg_attribute a ON a.attrelid = d.adrelid AND a.attnum = d.adnum
              JOIN pg_catalog.pg_depend used ON used.classid = 'pg_catalog.pg_attrdef'::regclass AND used.objid = d.oid
                                            AND used.refclassid = 'pg_catalog.pg_class'::regclass
              JOIN pg_catalog.pg_sequence s ON s.seqrelid = used.refobjid
              JOIN pg_catalog.pg_depend owned ON owned.classid = used.refclassid AND owned.objid = s.seqrelid
                                             AND owned.deptype IN ('a', 'i')
             WHERE d.adrelid = c.oid) AS serial,
           array_remove(ARRAY[
               CASE WHEN c.relrowsecurity OR EXISTS (SELECT FROM pg_catalog.pg_policy p WHERE p.polrelid = c.oid)
                    THEN 'row-level security' END,
               CASE WHEN EXISTS (SELECT FROM pg_catalog.pg_trigger t WHERE t.tgrelid = c.oid AND NOT t.tgisinternal)
                    THEN 'a trigger' END,
               CASE WHEN EXISTS (SELECT FROM pg_catalog.pg_rewrite r WHERE r.ev_class = c.oid) THEN 'a rule' END,
               CASE WHEN EXISTS (SELECT FROM pg_catalog.pg_constraint k WHERE k.conrelid = c.oid AND k.contype = 'f')
                    THEN 'a foreign key' END,
               CASE WHEN c.relkind = 'p' THEN 'partitions'
                    WHEN EXISTS (SELECT FROM pg_catalog.pg_inherits i WHERE i.inhrelid = c.oid OR i.inhparent = c.oid)
                    THEN 'inheritance' END,
               CASE WHEN c.relreplident <> 'd' THEN 'a replica identity' END,
               CASE WHEN EXISTS (SELECT FROM pg_catalog.pg_publication_rel p WHERE p.prrelid = c.oid)
                    THEN 'its own entry in a publication' END], NULL) AS lacking
      FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
     WHERE n.nspname = $1::text::name AND c.relname = $2::text::name";

/// Returns the statement with which our role can create tables in the schema `$1`, or else that schema.
const MISSING_PRIVILEGE: &str = "
    SELECT CASE WHEN n.oid IS NULL THEN format('GRANT CREATE ON DATABASE %I TO %I;', current_database(), current_user)
                ELSE format('GRANT USAGE, CREATE ON SCHEMA %I TO %I;', n.nspname, current_user) END
      FROM (SELECT $1::text AS name) wanted LEFT JOIN pg_catalog.pg_namespace n ON n.nspname::text = wanted.name
     WHERE CASE WHEN n.oid IS NULL THEN NOT has_database_privilege(current_database(), 'CREATE')
                ELSE NOT (has_schema_privilege(n.oid, 'USAGE') AND has_schema_privilege(n.oid, 'CREATE')) END";

/// Returns the default privileges with which the new tables in the schema `$1` get the grants of the table
/// `$2`. If that schema does not exist, they cover all schemas, and the use of new ones. The grantee 0 is
/// PUBLIC.
const DEFAULT_PRIVILEGES: &str = "
    WITH target AS (SELECT n.oid, n.nspname FROM pg_catalog.pg_namespace n WHERE n.nspname::text = $1),
         granted AS (
             SELECT a.grantee, a.privilege_type
               FROM pg_catalog.pg_class c, aclexplode(COALESCE(c.relacl, acldefault('r', c.relowner))) a
              WHERE c.oid = $2 AND CASE WHEN a.grantee = 0 THEN true ELSE NOT pg_has_role(a.grantee, current_user, 'USAGE') END),
         wanted (kind, objects, grantee, privilege) AS (
             SELECT 'r', 'TABLES', grantee, privilege_type::text FROM granted
             UNION
             SELECT 'n', 'SCHEMAS', grantee, 'USAGE' FROM granted WHERE NOT EXISTS (SELECT FROM target))
    SELECT format('ALTER DEFAULT PRIVILEGES FOR ROLE %I%s GRANT %s ON %s TO %s;', current_user,
                  (SELECT format(' IN SCHEMA %I', nspname) FROM target), string_agg(w.privilege, ', ' ORDER BY w.privilege),
                  w.objects, CASE WHEN w.grantee = 0 THEN 'PUBLIC' ELSE w.grantee::regrole::text END)
      FROM wanted w
     WHERE NOT EXISTS (SELECT FROM pg_catalog.pg_default_acl d, aclexplode(d.defaclacl) a
                        WHERE pg_get_userbyid(d.defaclrole) = current_user AND d.defaclobjtype::text = w.kind
                          AND (d.defaclnamespace = 0 OR d.defaclnamespace IN (SELECT oid FROM target))
                          AND a.grantee = w.grantee AND a.privilege_type = w.privilege)
     GROUP BY w.grantee, w.objects
     ORDER BY 1";

/// Fails unless our role can copy a table, and the copy would behave like it.
pub(crate) async fn check(tx: &mut Tx, name: &TableName) -> Result<(), SinkError> {
    let query = sqlx::query(TEMPLATE).persistent(false).bind(&name.schema).bind(&name.table);
    let row = query.fetch_one(tx.sql()).await?;
    let lacking: Vec<String> = row.try_get("lacking")?;

    let problem = if !row.try_get::<bool, _>("is_table")? {
        "is not an ordinary table".to_owned()
    } else if !lacking.is_empty() {
        format!(
            "has what a copy would lack: {}. If the new tables need that, create them yourself",
            names::list(&lacking)
        )
    } else if let Some(column) = row.try_get::<Option<String>, _>("serial")? {
        format!(
            "has the serial column {column:?}, whose sequence all copies would share. Use a template in which it \
             is GENERATED BY DEFAULT AS IDENTITY"
        )
    } else if let Some(grant) = row.try_get::<Option<String>, _>("missing_grant")? {
        format!("can be copied only by a role that may read it. To allow that, run: {grant}")
    } else {
        return Ok(());
    };
    Err(Failure::fatal(format!("table {} {problem}", name.display())).into())
}

/// See [`oncesink_sql::Database::lacks_schema`].
pub(crate) async fn lacks_schema(tx: &mut Tx, table: &TableName) -> Result<bool, sqlx::Error> {
    const IS_MISSING: &str =
        "SELECT NOT EXISTS (SELECT FROM pg_catalog.pg_namespace WHERE nspname = $1::text::name)";
    let Some(schema) = &table.schema else { return Ok(false) };
    sqlx::query_scalar(IS_MISSING).persistent(false).bind(schema).fetch_one(tx.sql()).await
}

/// See [`oncesink_sql::Database::copy_privileges`].
pub(crate) async fn privileges(
    tx: &mut Tx,
    template: &Table,
    schema: &str,
) -> Result<CopyPrivileges, sqlx::Error> {
    let missing = sqlx::query_scalar(MISSING_PRIVILEGE).persistent(false).bind(schema);
    let missing = missing.fetch_all(tx.sql()).await?;

    let of_others = sqlx::query_scalar(DEFAULT_PRIVILEGES).persistent(false).bind(schema).bind(template.oid);
    Ok(CopyPrivileges { missing, of_others: of_others.fetch_all(tx.sql()).await? })
}
