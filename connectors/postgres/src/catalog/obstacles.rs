//! Finds the policies and the types that our role lacks, and the triggers that see only new rows. The result does
//! not depend on the mapping, because the mappings of a table share its description.

use oncesink_sql::internal::replica::{SqlCommand, TableObject};

use super::Table;
use crate::quote;
use crate::store::Tx;

/// Returns our role, and the commands of the policies that can let it access a row. A restrictive policy allows
/// nothing by itself, and a policy without USING allows only new rows. The role 0 is PUBLIC.
const ALLOWED_COMMANDS: &str = "
    SELECT current_user::text, ARRAY(
        SELECT CASE WHEN p.polqual IS NULL THEN 'a' ELSE p.polcmd::text END
          FROM pg_catalog.pg_policy p
         WHERE p.polrelid = $1 AND p.polpermissive
           AND (p.polqual IS NOT NULL OR (p.polwithcheck IS NOT NULL AND p.polcmd IN ('a', '*')))
           AND EXISTS (SELECT FROM UNNEST(p.polroles) AS r (oid)
                        WHERE CASE WHEN r.oid = 0 THEN true ELSE pg_has_role(r.oid, 'USAGE') END))";

/// Each command, with its value of `pg_policy.polcmd` and the clause that its policy needs.
const COMMANDS: [(SqlCommand, &str, &str); 4] = [
    (SqlCommand::Select, "r", "USING"),
    (SqlCommand::Insert, "a", "WITH CHECK"),
    (SqlCommand::Update, "w", "USING"),
    (SqlCommand::Delete, "d", "USING"),
];

/// Lists the BEFORE INSERT row triggers of the table and its partitions, unless there is one for UPDATE too. `$2`
/// says whether the store is in replica mode. In `tgtype`, 3 stands for BEFORE and FOR EACH ROW, 4 for INSERT,
/// and 16 for UPDATE. TimescaleDB puts its own trigger on every hypertable.
const INSERT_ONLY_TRIGGERS: &str = "
    SELECT DISTINCT UNNEST(array_agg(t.tgname::text) FILTER (WHERE t.tgtype & 4 <> 0))
      FROM pg_catalog.pg_trigger t
     WHERE t.tgrelid = ANY ($1::oid || ARRAY(SELECT p.relid::oid FROM pg_catalog.pg_partition_tree($1::oid) p))
       AND t.tgtype & 3 = 3 AND t.tgname <> 'ts_insert_blocker'
       AND t.tgenabled::text IN ('A', CASE WHEN $2 OR current_setting('session_replication_role') = 'replica' THEN 'R' ELSE 'O' END)
     GROUP BY t.tgrelid
    HAVING bool_and(t.tgtype & 16 = 0)";

/// Lists the schemas that our role may not use, each with the statement that allows it.
const UNUSABLE_SCHEMAS: &str = "
    SELECT nspname::text, format('GRANT USAGE ON SCHEMA %I TO %I;', nspname, current_user)
      FROM pg_catalog.pg_namespace WHERE NOT has_schema_privilege(oid, 'USAGE')";

async fn add_unusable_types(tx: &mut Tx, table: &mut Table) -> Result<(), sqlx::Error> {
    let named = (0..table.columns.len()).filter_map(|column| Some((column, table.variable_type(column)?)));
    let named = Vec::from_iter(named.filter(|(_, sql)| !sql.starts_with("\"pg_catalog\".")));
    if named.is_empty() {
        return Ok(());
    }
    let schemas: Vec<(String, String)> =
        sqlx::query_as(UNUSABLE_SCHEMAS).persistent(false).fetch_all(tx.sql()).await?;
    for (schema, fix) in schemas {
        let prefix = format!("{}.", quote::identifier(&schema));
        for (column, _) in named.iter().filter(|(_, sql)| sql.starts_with(&prefix)) {
            let column = table.columns[*column].name.clone();
            table.objects.push(TableObject::UnusableType { column, fix: fix.clone() });
        }
    }
    Ok(())
}

pub(crate) async fn add_obstacles(tx: &mut Tx, table: &mut Table) -> Result<(), sqlx::Error> {
    let query =
        sqlx::query_scalar(INSERT_ONLY_TRIGGERS).persistent(false).bind(table.oid).bind(tx.is_replica());
    let triggers: Vec<String> = query.fetch_all(tx.sql()).await?;
    table.objects.extend(triggers.into_iter().map(|name| TableObject::InsertOnlyTrigger { name }));
    add_unusable_types(tx, table).await?;
    if !table.row_security {
        return Ok(());
    }
    let (role, allowed): (String, Vec<String>) =
        sqlx::query_as(ALLOWED_COMMANDS).persistent(false).bind(table.oid).fetch_one(tx.sql()).await?;
    for (command, code, clause) in COMMANDS {
        if allowed.iter().any(|allowed| allowed == code || allowed == "*") {
            continue;
        }
        let keyword = command.keyword();
        let fix = format!(
            "CREATE POLICY {} ON {} FOR {keyword} TO {} {clause} (true);",
            quote::identifier(&format!("{}_by_{role}", keyword.to_lowercase())),
            table.sql(),
            quote::identifier(&role)
        );
        table.objects.push(TableObject::MissingPolicy { command, role: role.clone(), fix });
    }
    Ok(())
}
