//! Reads the triggers of a table, and recognizes the timestamp triggers among them.

use oncesink_sql::internal::bookkeeping::DEAD_LETTERS;
use oncesink_sql::internal::dialect::MYSQL;
use oncesink_sql::internal::sink::{Trigger, TriggerForms};
use oncesink_sql::plan::TableMappingSection;
use sqlx::mysql::MySqlRow;
use sqlx::{AssertSqlSafe, Executor, Row};

use super::objects::sees_triggers;
use super::stored_code::create_statement;
use super::{Listing, Table};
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

/// A trigger as the catalog lists it, with its code.
#[derive(Clone, Debug)]
pub(crate) struct CatalogTrigger {
    pub(super) name: String,
    pub(super) is_before: bool,
    /// On MariaDB, one trigger can have several events.
    events: String,
    /// The code as it is listed, which only serves to notice changes.
    listed_body: String,
    /// The code as it runs. MariaDB may list a trigger without its code.
    pub(super) body: String,
}

impl CatalogTrigger {
    /// Returns `None` if our account cannot see the table's triggers.
    pub(super) async fn read_all(tx: &mut Tx, table: &Table) -> Result<Option<Vec<Self>>, sqlx::Error> {
        let triggers = Self::read_visible(tx, &table.schema, &table.name).await?;
        Ok((!triggers.is_empty() || sees_triggers(tx, table).await?).then_some(triggers))
    }

    /// Returns those triggers of a table that our account can see, sorted by name.
    pub(super) async fn read_visible(
        tx: &mut Tx,
        schema: &str,
        table: &str,
    ) -> Result<Vec<Self>, sqlx::Error> {
        let query = Listing::TRIGGERS.query(schema, [table].into_iter());
        let rows = tx.sql().fetch_all(AssertSqlSafe(query)).await?;

        let mut triggers = Vec::new();
        for mut trigger in Self::from_rows(&rows)? {
            if !trigger.listed_body.is_empty() {
                let Some(statement) = create_statement(tx, "TRIGGER", schema, &trigger.name).await? else {
                    continue;
                };
                trigger.body = body_of(&statement);
            }
            triggers.push(trigger);
        }
        Ok(triggers)
    }

    /// Returns whether a table's rows of [`Listing::TRIGGERS`] still list exactly its known triggers.
    pub(crate) fn are_unchanged(table: &Table, rows: &[&MySqlRow]) -> Result<bool, sqlx::Error> {
        let listed = Self::from_rows(rows.iter().copied())?;
        Ok(table.triggers.iter().flatten().map(Self::listing).eq(listed.iter().map(Self::listing)))
    }

    fn listing(&self) -> (&str, bool, &str, &str) {
        (&self.name, self.is_before, &self.events, &self.listed_body)
    }

    /// Reads rows of [`Listing::TRIGGERS`], which lack `body`.
    fn from_rows<'r>(rows: impl IntoIterator<Item = &'r MySqlRow>) -> Result<Vec<Self>, sqlx::Error> {
        let mut triggers = Vec::new();
        for row in rows {
            let body: Option<&[u8]> = row.try_get_unchecked(3)?;
            triggers.push(Self {
                name: row.try_get_unchecked(0)?,
                is_before: row.try_get_unchecked::<&str, _>(1)? == "BEFORE",
                events: row.try_get_unchecked(2)?,
                listed_body: String::from_utf8_lossy(body.unwrap_or_default()).into_owned(),
                body: String::new(),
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

/// Returns what follows FOR EACH ROW in a CREATE TRIGGER statement. The servers store no FOLLOWS or PRECEDES.
fn body_of(statement: &str) -> String {
    let mut tokens = MYSQL.tokens(statement);
    let mut previous = "";
    for token in tokens.by_ref().filter(|token| !token.is_space_or_comment()) {
        if previous.eq_ignore_ascii_case("EACH") && token.text.eq_ignore_ascii_case("ROW") {
            break;
        }
        previous = token.text;
    }
    tokens.map(|token| token.text).collect()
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

    let schema = tx.names.schema.clone();
    let triggers = CatalogTrigger::read_visible(tx, &schema, DEAD_LETTERS).await?;
    Ok(triggers.iter().any(|trigger| !trigger.classify().is_timestamp))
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
                listed_body: String::new(),
                body: body.into(),
            };
            assert_eq!(trigger.classify().is_timestamp, is_timestamp, "{body}");
        }
    }
}
