//! Supports tables that a sink creates and alters. SQLite needs no extra lock or privilege, because a write
//! transaction has the whole file to itself.

use async_trait::async_trait;
use oncesink_engine::Failure;
use oncesink_engine::tables::TableAlteration;
use oncesink_sql::offsets::managed::DdlTransaction;
use oncesink_sql::offsets::table_id;

use super::control_transaction::ControlTransaction;

#[async_trait]
impl DdlTransaction for ControlTransaction {
    const CASCADING_KEYS: Option<&'static str> = Some(
        "SELECT 'main', t.name, CAST(k.id AS text), k.[from],
                COALESCE(k.[to], (SELECT name FROM pragma_table_info(k.[table], 'main') WHERE pk = k.seq + 1))
           FROM main.sqlite_schema t, pragma_foreign_key_list(t.name, 'main') k
          WHERE t.type = 'table' AND k.[table] = $1 COLLATE NOCASE AND k.on_delete NOT IN ('RESTRICT', 'NO ACTION')",
    );

    async fn lock_name(&mut self, _: &str) -> Result<(), Failure> {
        Ok(())
    }

    async fn forbids(&mut self, _: &TableAlteration) -> Result<Option<String>, Failure> {
        Ok(None)
    }

    async fn table_id(&mut self, table: &str) -> Result<Option<String>, Failure> {
        let query = "SELECT rootpage, (SELECT group_concat(name) FROM pragma_table_xinfo(?1, 'main'))
                     FROM main.sqlite_schema WHERE type = 'table' AND name = ?1 COLLATE NOCASE";
        let found: Option<(i64, String)> =
            sqlx::query_as(query).bind(table).fetch_optional(self.sql()).await?;
        Ok(found.map(|(page, columns)| table_id(&page.to_string(), &columns)))
    }
}
