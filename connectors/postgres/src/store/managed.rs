//! The lock and the rights for tables that a sink makes and extends.

use async_trait::async_trait;
use oncesink_engine::Failure;
use oncesink_engine::tables::Alteration;
use oncesink_sql::offsets::managed::Alters;

use super::ask;
use super::own_transaction::OwnTransaction;

const MAY_NOT_CREATE: &str = "
    SELECT CASE WHEN n.oid IS NULL THEN format('there is no schema %I', s.name)
                ELSE format('role %1$I needs GRANT CREATE ON SCHEMA %2$I TO %1$I', current_user, s.name) END
      FROM (SELECT (parse_ident($1))[1] AS name) s LEFT JOIN pg_catalog.pg_namespace n ON n.nspname::text = s.name
     WHERE n.oid IS NULL OR NOT has_schema_privilege(n.oid, 'CREATE')";

const MAY_NOT_ADD: &str = "
    SELECT format('only its owner %s can add a column, and role %I is no member of it', c.relowner::regrole, current_user)
      FROM pg_catalog.pg_class c
     WHERE c.oid = to_regclass($1) AND NOT pg_has_role(c.relowner, 'USAGE')";

#[async_trait]
impl Alters for OwnTransaction {
    async fn lock_name(&mut self, table: &str) -> Result<(), Failure> {
        let lock = ask::query("SELECT pg_advisory_xact_lock(hashtextextended($1, 0))");
        lock.bind(format!("oncesink_table {table}")).execute(self.sql()).await?;
        Ok(())
    }

    async fn forbids(&mut self, alteration: &Alteration) -> Result<Option<String>, Failure> {
        let question = if alteration.creates { MAY_NOT_CREATE } else { MAY_NOT_ADD };
        Ok(ask::query_scalar(question).bind(&alteration.quoted).fetch_optional(self.sql()).await?)
    }
}
