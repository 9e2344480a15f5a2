//! Finds the triggers that see only new rows. An account without the TRIGGER privilege finds none.

use oncesink_sql::internal::replica::TableObject;
use sqlx::Row;

use super::Table;
use crate::store::Tx;

const BEFORE_TRIGGERS: &str = "
    SELECT TRIGGER_NAME, EVENT_MANIPULATION
      FROM information_schema.TRIGGERS
     WHERE EVENT_OBJECT_SCHEMA = ? AND EVENT_OBJECT_TABLE = ? AND ACTION_TIMING = 'BEFORE'";

pub(crate) async fn add_obstacles(tx: &mut Tx, table: &mut Table) -> Result<(), sqlx::Error> {
    let mut triggers = Vec::new();
    for row in sqlx::query(BEFORE_TRIGGERS).bind(&table.schema).bind(&table.name).fetch_all(tx.sql()).await? {
        // On MariaDB, one trigger can have several events.
        let events: &str = row.try_get_unchecked(1)?;
        if events.contains("UPDATE") {
            return Ok(());
        }
        if events.contains("INSERT") {
            triggers.push(TableObject::InsertOnlyTrigger { name: row.try_get_unchecked(0)? });
        }
    }
    table.objects.extend(triggers);
    Ok(())
}
