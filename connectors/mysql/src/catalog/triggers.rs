//! Reads the triggers of a table, and recognizes the timestamp triggers among them.

use oncesink_sql::internal::bookkeeping::DEAD_LETTERS;
use oncesink_sql::internal::dialect::MYSQL;
use oncesink_sql::internal::sink::{Trigger, TriggerForms};
use oncesink_sql::plan::TableMappingSection;
use sqlx::mysql::MySqlRow;
use sqlx::{Executor, Row};

use super::Table;
use super::objects::sees_triggers;
use crate::store::Tx;

const FORMS: TriggerForms<'static> = TriggerForms::new(&[
    ("TIMESTAMP", &["STATEMENT FURTHER_STATEMENT*"]),
    ("FURTHER_STATEMENT", &["; STATEMENT"]),
    ("STATEMENT", &["set ASSIGNMENT FURTHER_ASSIGNMENT*", "if (? TEST )? then TIMESTAMP ; end if"]),
    ("TEST", &["new . STAMP is null", "new . STAMP = old . STAMP", "new . STAMP < = > old . STAMP"]),
    ("FURTHER_ASSIGNMENT", &[", ASSIGNMENT"]),
    ("ASSIGNMENT", &["new . STAMP :? = VALUE"]),
    ("VALUE", &["TIME", "ifnull ( new . STAMP , TIME )", "coalesce ( new . STAMP , TIME )"]),
    (
        "TIME",
        &["KEYWORD", "KEYWORD ( NUMBER? )", "FUNCTION ( NUMBER? )", "unix_timestamp ( TIME? )", "( TIME )"],
    ),
    ("KEYWORD", &["current_timestamp", "localtimestamp", "localtime", "utc_timestamp", "current_date"]),
    ("FUNCTION", &["now", "sysdate", "curdate"]),
]);

/// A trigger as the catalog lists it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CatalogTrigger {
    name: String,
    pub(super) is_before: bool,
    /// On MariaDB, one trigger can have several events.
    events: String,
    /// MariaDB may list a trigger without its code.
    body: String,
}

impl CatalogTrigger {
    /// Returns `None` if our account cannot see the table's triggers.
    pub(super) async fn read_all(tx: &mut Tx, table: &Table) -> Result<Option<Vec<Self>>, sqlx::Error> {
        let triggers = Self::from_rows(&tx.sql().fetch_all(&*Self::query(table)).await?)?;
        Ok((!triggers.is_empty() || sees_triggers(tx, table).await?).then_some(triggers))
    }

    pub(crate) fn query(table: &Table) -> String {
        format!(
            "SELECT TRIGGER_NAME, ACTION_TIMING, EVENT_MANIPULATION, ACTION_STATEMENT FROM information_schema.TRIGGERS \
             WHERE EVENT_OBJECT_SCHEMA = _utf8mb4 X'{}' AND EVENT_OBJECT_TABLE = _utf8mb4 X'{}'",
            hex::encode(&table.schema),
            hex::encode(&table.name)
        )
    }

    /// Reads the result of [`Self::query`].
    pub(crate) fn from_rows(rows: &[MySqlRow]) -> Result<Vec<Self>, sqlx::Error> {
        let mut triggers = Vec::new();
        for row in rows {
            let body: Option<&[u8]> = row.try_get_unchecked(3)?;
            triggers.push(Self {
                name: row.try_get_unchecked(0)?,
                is_before: row.try_get_unchecked::<&str, _>(1)? == "BEFORE",
                events: row.try_get_unchecked(2)?,
                body: String::from_utf8_lossy(body.unwrap_or_default()).into_owned(),
            });
        }

        triggers.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(triggers)
    }

    pub(super) fn fires_on(&self, event: &str) -> bool {
        self.events.contains(event)
    }

    pub(super) fn classify(&self) -> Trigger {
        let mut trigger = Trigger::default();
        trigger.name.clone_from(&self.name);
        trigger.is_before = self.is_before;
        trigger.is_for_each_row = true;
        trigger.on_insert = self.fires_on("INSERT");
        trigger.on_update = self.fires_on("UPDATE");
        trigger.on_delete = self.fires_on("DELETE");

        trigger.code = match &MYSQL.trigger_words(self.body.trim_end().trim_end_matches(';'))[..] {
            [begin, code @ .., last, end] if begin == "begin" && last == ";" && end == "end" => code.to_vec(),
            code => code.to_vec(),
        };
        trigger.is_timestamp = FORMS.matches("TIMESTAMP", &trigger.code);
        trigger.reads_whole_row = self.body.is_empty();
        trigger.may_single_out_inserts =
            self.body.is_empty() || trigger.code.iter().any(|word| word == "inserting" || word == "updating");
        trigger
    }
}

/// Returns whether unknown code may run when a record is written to this table or to the dead letters.
pub(crate) async fn runs_user_code(
    tx: &mut Tx,
    table: &Table,
    section: &TableMappingSection,
) -> Result<bool, sqlx::Error> {
    if table.behaviour.may_run_unknown_trigger(section) {
        return Ok(true);
    }

    let dead_letters =
        Table { schema: tx.names.schema.clone(), name: DEAD_LETTERS.to_owned(), ..Table::default() };
    let rows = tx.sql().fetch_all(&*CatalogTrigger::query(&dead_letters)).await?;
    Ok(CatalogTrigger::from_rows(&rows)?.iter().any(|trigger| !trigger.classify().is_timestamp))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_assignments_of_the_current_time_make_a_timestamp_trigger() {
        for (body, is_timestamp) in [
            ("SET NEW.at = NOW()", true),
            ("IF NEW.at <=> OLD.at THEN SET NEW.at = NOW(); END IF", true),
            (
                "BEGIN SET NEW.`a` := CURRENT_TIMESTAMP(6), NEW.b = UTC_TIMESTAMP; SET NEW.c = UNIX_TIMESTAMP(); END",
                true,
            ),
            ("SET NEW.at = NOW(), NEW.version = OLD.version + 1", false),
            ("SET NEW.at = NOW(), @changed = NOW()", false),
            ("SET NEW.at = app.now()", false),
            ("SET NEW.at = NOW() /*!50000 + f() */", false),
            ("SET NEW.at = NOW() /*M! + f() */", false),
            ("IF NEW.status = 'paid' THEN SET NEW.at = NOW(); END IF", false),
            ("", false),
        ] {
            let trigger = CatalogTrigger {
                name: "t".into(),
                is_before: true,
                events: "UPDATE".into(),
                body: body.into(),
            };
            assert_eq!(trigger.classify().is_timestamp, is_timestamp, "{body}");
        }
    }
}
