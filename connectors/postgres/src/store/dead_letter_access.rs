//! Checks row-level security on the dead letters, for a sink that saves them.
//!
//! The members of `pg_read_all_data` can read every table, but are subject to row-level security. The dead
//! letters would show them the records that a target table hides. This is only a warning, because Amazon RDS
//! gives that role to its administrator. `exposure.rs` has the roles that stop a sink.

use oncesink_engine::Failure;
use oncesink_engine::entries::TargetCheck;
use oncesink_engine::internal::names;
use oncesink_engine::internal::store::events::TableAccess;
use oncesink_sql::internal::bookkeeping::DEAD_LETTERS;
use sqlx::PgConnection;
use sqlx::postgres::types::Oid;

use super::check::full_policy;
use super::policies::ALLOWED_COMMANDS;
use super::{Postgres, unnamed};

/// Returns the table of dead letters, whether it has row-level security, and whether that applies to our role.
const LETTERS: &str = "
    SELECT c.oid, format('%I.%I', n.nspname, c.relname), c.relrowsecurity, row_security_active(c.oid)
    FROM pg_catalog.pg_class AS c
    JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
    WHERE n.nspname = $1 AND c.relname = $2";

/// Lists the tables that have row-level security, with the names that messages use.
const PROTECTED_TABLES: &str = "
    SELECT c.oid, n.nspname || '.' || c.relname
    FROM pg_catalog.pg_class AS c
    JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
    WHERE c.relrowsecurity
    ORDER BY 2";

/// Lists the login roles that can read the table `$1` only through `pg_read_all_data`, and that are subject to
/// the policies of one of the tables `$2`. That role does not exist before Postgres 14. The role 0 is PUBLIC.
const READERS: &str = "
    SELECT r.oid, quote_ident(r.rolname)
    FROM pg_catalog.pg_roles AS r, pg_catalog.pg_roles AS g, pg_catalog.pg_class AS c
    WHERE g.rolname = 'pg_read_all_data' AND c.oid = $1
      AND r.rolcanlogin AND NOT r.rolsuper AND NOT r.rolbypassrls AND pg_has_role(r.oid, g.oid, 'MEMBER')
      AND NOT pg_has_role(r.oid, current_user, 'USAGE')
      AND NOT pg_has_role(r.oid, c.relowner, 'USAGE')
      AND NOT EXISTS (SELECT FROM aclexplode(c.relacl) AS a
                      WHERE a.privilege_type = 'SELECT'
                        AND CASE WHEN a.grantee = 0 THEN false ELSE pg_has_role(r.oid, a.grantee, 'USAGE') END)
      AND EXISTS (SELECT FROM pg_catalog.pg_class AS t
                  WHERE t.oid = ANY ($2) AND (t.relforcerowsecurity OR NOT pg_has_role(r.oid, t.relowner, 'USAGE')))
      AND (NOT c.relrowsecurity OR EXISTS (
               SELECT FROM pg_catalog.pg_policy AS p, UNNEST(p.polroles) AS o (oid)
               WHERE p.polrelid = c.oid AND p.polpermissive AND p.polcmd IN ('r', '*')
                 AND pg_get_expr(p.polqual, c.oid) = 'true'
                 AND CASE WHEN o.oid = 0 THEN true ELSE pg_has_role(r.oid, o.oid, 'USAGE') END))
    ORDER BY 2";

/// Lists the policies that keep the table `$1` open to our role, and to the roles that have grants on it, such
/// as those of other sinks and of monitoring. None of them may apply to one of the roles `$2`.
const POLICIES: &str = "
    SELECT format('CREATE POLICY %I ON %s%s TO %I USING (true);', 'oncesink_' || r.rolname, $3::text,
                  CASE WHEN r.rolname = current_user OR g.writes THEN '' ELSE ' FOR SELECT' END, r.rolname)
    FROM pg_catalog.pg_roles AS r
    JOIN pg_catalog.pg_class AS c ON c.oid = $1
    LEFT JOIN LATERAL (
        SELECT bool_or(a.privilege_type <> 'SELECT') AS writes
        FROM (SELECT e.grantee, e.privilege_type FROM aclexplode(c.relacl) AS e
              UNION ALL
              SELECT e.grantee, e.privilege_type
              FROM pg_catalog.pg_attribute AS f, aclexplode(f.attacl) AS e WHERE f.attrelid = c.oid) AS a
        WHERE a.grantee = r.oid AND a.privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'DELETE')) AS g ON true
    WHERE (r.rolname = current_user
           OR g.writes IS NOT NULL AND r.oid <> c.relowner AND NOT r.rolsuper AND NOT r.rolbypassrls)
      AND NOT EXISTS (SELECT FROM UNNEST($2::oid[]) AS o (oid) WHERE pg_has_role(o.oid, r.oid, 'USAGE'))
      AND NOT EXISTS (SELECT FROM pg_catalog.pg_policy AS p
                      WHERE p.polrelid = c.oid AND p.polname = ('oncesink_' || r.rolname)::name)
    ORDER BY r.rolname <> current_user, r.rolname";

/// The values of `pg_policy.polcmd` for SELECT, INSERT and UPDATE, all of which saving a dead letter needs.
const NEEDED_COMMANDS: [&str; 3] = ["r", "a", "w"];

/// The table of dead letters.
struct LetterTable {
    oid: Oid,
    /// Its quoted name.
    name: String,
    has_row_security: bool,
}

impl Postgres {
    /// Checks that the sink can save dead letters, and that they do not reveal what its `targets` hide.
    pub(super) async fn dead_letter_access(&self, targets: &[TableAccess]) -> Result<TargetCheck, Failure> {
        let mut found = TargetCheck::default();
        let mut control = self.begin_control().await?;
        let names = control.names();
        let query = unnamed::query_as(LETTERS).bind(&names.schema).bind(DEAD_LETTERS);

        if let Some((oid, name, has_row_security, restricts_us)) = query.fetch_optional(control.sql()).await?
        {
            let letters = LetterTable { oid, name, has_row_security };
            if restricts_us {
                found.problems.extend(missing_policy(control.sql(), &letters).await?);
            }
            found.warnings.extend(readers_warning(control.sql(), &letters, targets).await?);
        }

        control.rollback().await?.close().await;
        Ok(found)
    }
}

async fn missing_policy(
    connection: &mut PgConnection,
    letters: &LetterTable,
) -> Result<Option<String>, Failure> {
    let (role, allowed): (String, Vec<String>) =
        unnamed::query_as(ALLOWED_COMMANDS).bind(letters.oid).fetch_one(connection).await?;
    let is_allowed = |command: &&str| allowed.iter().any(|allowed| allowed == command || allowed == "*");

    Ok((!NEEDED_COMMANDS.iter().all(is_allowed)).then(|| {
        format!(
            "row-level security keeps role {role} from saving dead letters, so a bad record would block its \
             partition. Run: {}",
            full_policy(&letters.name, &role)
        )
    }))
}

async fn readers_warning(
    connection: &mut PgConnection,
    letters: &LetterTable,
    targets: &[TableAccess],
) -> Result<Option<String>, Failure> {
    let tables: Vec<(Oid, String)> = unnamed::query_as(PROTECTED_TABLES).fetch_all(&mut *connection).await?;
    let is_target = |(_, table): &(Oid, String)| {
        targets.iter().any(|target| *target != TableAccess::AnyTable && target.may_write(table))
    };
    let (table_ids, tables): (Vec<Oid>, Vec<String>) = tables.into_iter().filter(is_target).unzip();

    let query = unnamed::query_as::<(Oid, String)>(READERS).bind(letters.oid).bind(table_ids);
    let (reader_ids, readers): (Vec<Oid>, Vec<String>) =
        query.fetch_all(&mut *connection).await?.into_iter().unzip();
    if readers.is_empty() {
        return Ok(None);
    }

    let name = &letters.name;
    let finding = format!(
        "row-level security protects {}, but these roles can read the same records among the dead letters through \
         pg_read_all_data: {}",
        names::list(&tables),
        names::list(&readers)
    );
    if letters.has_row_security {
        return Ok(Some(format!(
            "{finding}. A policy of {name} shows them all rows. Limit it to roles that are not members of \
             pg_read_all_data, and to those of the sinks"
        )));
    }

    // The policies come first, so that a running sink is never without its own.
    let query = unnamed::query_scalar(POLICIES).bind(letters.oid).bind(reader_ids).bind(name);
    let mut statements: Vec<String> = query.fetch_all(connection).await?;
    statements.push(format!("ALTER TABLE {name} ENABLE ROW LEVEL SECURITY;"));
    Ok(Some(format!(
        "{finding}. The following SQL prevents that. A role without a policy then saves no dead letters and sees \
         none, even in status and monitor, so give each further role of a sink or of monitoring its own. Run: {}",
        statements.join(" ")
    )))
}
