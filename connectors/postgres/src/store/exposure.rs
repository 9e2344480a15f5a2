//! Finds the roles that can change our tables or read the records in them, although nobody chose them for
//! these tables. Those are PUBLIC, the roles of default privileges, and the roles of Supabase's public API.
//!
//! This is a warning. It stops the sink if row-level security keeps such a role out of a target table,
//! because the role could read the same records among the dead letters, or have them skipped or written
//! twice.

use oncesink_engine::Failure;
use oncesink_sql::internal::offsets::OwnTableNames;
use sqlx::PgConnection;
use sqlx::postgres::types::Oid;

use super::control_transaction::ControlTransaction;
use super::{Tx, unnamed};

/// Lists each such role with its tables. Our view counts too, because rows can be deleted through it. The
/// columns of dead letters that monitoring needs do not count.
///
/// If `$3` is a target table, only the roles that are subject to its policies count. The relay's tables then
/// do not, because applications must write the outbox. Nor does the view if its table has row-level security.
const EXPOSED: &str = r"
    SELECT COALESCE(quote_ident(r.rolname), 'PUBLIC'), string_agg(DISTINCT format('%I.%I', n.nspname, c.relname), ', ')
    FROM pg_catalog.pg_class AS c
    JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
    CROSS JOIN LATERAL (
        SELECT e.grantee, e.privilege_type, NULL::name AS attname FROM aclexplode(c.relacl) AS e
        UNION ALL
        SELECT e.grantee, e.privilege_type, f.attname
        FROM pg_catalog.pg_attribute AS f, aclexplode(f.attacl) AS e WHERE f.attrelid = c.oid) AS a
    LEFT JOIN pg_catalog.pg_roles AS r ON r.oid = a.grantee
    LEFT JOIN pg_catalog.pg_class AS t ON t.oid = $3
    WHERE n.nspname = $1 AND (c.relname = $2 OR c.relname LIKE 'oncesink\_%')
      AND c.relkind IN ('r', 'v') AND NOT c.relrowsecurity
      AND (a.privilege_type IN ('INSERT', 'UPDATE', 'DELETE', 'TRUNCATE')
           OR a.privilege_type = 'SELECT' AND c.relname LIKE 'oncesink\_dead\_%'
              AND (a.attname IN ('consumer_group', 'topic', 'partition_id', 'record_offset', 'status', 'reason'))
                  IS NOT TRUE)
      AND has_schema_privilege(COALESCE(r.rolname, 'public'), n.oid, 'USAGE')
      AND CASE WHEN a.grantee = 0 OR r.rolname IN ('anon', 'authenticated') THEN true
               WHEN r.rolsuper OR r.oid = c.relowner OR r.rolname = current_user THEN false
               WHEN NOT pg_has_role(c.relowner, 'USAGE') AND pg_has_role(r.oid, 'USAGE') THEN false
               ELSE EXISTS (SELECT FROM pg_catalog.pg_default_acl AS d, aclexplode(d.defaclacl) AS e
                            WHERE d.defaclrole = c.relowner AND d.defaclnamespace IN (0, n.oid)
                              AND d.defaclobjtype = 'r' AND e.grantee = a.grantee) END
      AND CASE WHEN t.oid IS NULL THEN true
               WHEN c.relname IN ('oncesink_outbox', 'oncesink_relays', 'oncesink_dead_events') THEN false
               WHEN c.relkind = 'v' AND EXISTS (
                   SELECT FROM pg_catalog.pg_class AS v
                   WHERE v.relnamespace = n.oid AND v.relname = 'oncesink_completeness' AND v.relrowsecurity) THEN false
               WHEN a.grantee = 0 THEN true
               ELSE NOT r.rolbypassrls AND (t.relforcerowsecurity OR NOT pg_has_role(r.oid, t.relowner, 'USAGE')) END
    GROUP BY 1 ORDER BY 1";

/// The roles that have access, and the statements that take it away.
struct Exposure {
    roles: String,
    revocations: String,
}

async fn find(
    connection: &mut PgConnection,
    names: &OwnTableNames,
    target: Option<Oid>,
) -> Result<Option<Exposure>, Failure> {
    let query = unnamed::query_as(EXPOSED).bind(&names.schema).bind(&names.table).bind(target);
    let found: Vec<(String, String)> = query.fetch_all(connection).await?;

    let roles = Vec::from_iter(found.iter().map(|(role, _)| role.as_str()));
    let revocations = found.iter().map(|(role, tables)| format!("REVOKE ALL ON {tables} FROM {role}"));
    let revocations = Vec::from_iter(revocations).join("; ");
    Ok((!found.is_empty()).then(|| Exposure { roles: roles.join(", "), revocations }))
}

pub(super) async fn warning(control: &mut ControlTransaction) -> Result<Option<String>, Failure> {
    let names = control.names();

    Ok(find(control.sql(), &names, None).await?.map(|Exposure { roles, revocations }| {
        format!(
            "public or default privileges let other roles change oncesink's tables or read dead letters: \
             {roles}. For a new sink, name a private schema in the option offsets. Otherwise, run: {revocations}"
        )
    }))
}

/// Fails if our tables let a role get around the row-level security of the target table `name`.
pub(crate) async fn require_private_tables(tx: &mut Tx, target: Oid, name: &str) -> Result<(), Failure> {
    let names = tx.names();
    let Some(Exposure { roles, revocations }) = find(tx.sql(), &names, Some(target)).await? else {
        return Ok(());
    };

    Err(Failure::configuration(format!(
        "table {name} has row-level security, but public or default privileges let roles that are subject to it \
         read its records among the dead letters, or change oncesink's tables: {roles}. Grant the monitoring \
         privileges again afterwards if one of them needs those. Run: {revocations}"
    )))
}
