//! Reads the triggers that a write can fire, and recognizes the timestamp triggers among them.

use oncesink_sql::internal::dialect::POSTGRES;
use oncesink_sql::internal::sink::{Trigger, TriggerForms};
use serde::Deserialize;

use super::Table;

/// Replaces `@is_user_trigger` with a condition on a row of `pg_trigger`.
///
/// Before Postgres 15, the copy of a user's trigger on a partition is marked as internal. Later versions give
/// the triggers of foreign keys a parent too, but those also refer to an index.
pub(crate) fn with_user_triggers(sql: &str) -> String {
    sql.replace("@is_user_trigger", "(NOT tgisinternal OR (tgparentid <> 0 AND tgconstrindid = 0))")
}

/// A subquery for the triggers that fire in our sessions, as a JSON array of [`CatalogTrigger`]. It reads
/// [`reached`](super::user_code::REACHED_TABLES), and `$3` says whether the store is in replica mode.
///
/// We never run TRUNCATE, and an INSERT does not reach a child unless that is a partition. The triggers of
/// TimescaleDB do not depend on the rows. Printing a condition locks its table, so the copy of a trigger on a
/// partition uses the condition of the original.
pub(super) const TRIGGERS: &str = "
    SELECT COALESCE(json_agg(t ORDER BY t.name), '[]')::text FROM (
        SELECT DISTINCT r.route, g.tgname::text AS name, p.prosrc AS body, encode(g.tgargs, 'hex') AS arguments,
               g.tgenabled = 'O' AS is_ordinary,
               CASE WHEN r.oid = found.oid OR found.kind = 'p' THEN g.tgtype ELSE g.tgtype & ~4 END AS bits,
               (SELECT l.lanname::text FROM pg_catalog.pg_language l WHERE l.oid = p.prolang) AS language,
               CASE WHEN g.tgqual IS NULL THEN ''
                    ELSE COALESCE(substring(pg_get_triggerdef(COALESCE(
                             (SELECT o.oid FROM pg_catalog.pg_trigger o
                               WHERE g.tgparentid <> 0 AND r.route = 'direct' AND o.tgrelid = found.oid AND o.tgname = g.tgname),
                             g.oid)) FROM ' WHEN (.*) EXECUTE '), '?') END AS condition,
               ARRAY(SELECT a.attname::text FROM pg_catalog.pg_attribute a
                      WHERE a.attrelid = g.tgrelid AND a.attnum = ANY (g.tgattr)) AS update_columns
          FROM reached r,
               LATERAL (SELECT * FROM pg_catalog.pg_trigger WHERE tgrelid = r.oid OFFSET 0) g,
               LATERAL (SELECT prosrc, prolang FROM pg_catalog.pg_proc WHERE oid = g.tgfoid OFFSET 0) p
         WHERE @is_user_trigger AND g.tgtype & 28 <> 0 AND NOT starts_with(g.tgfoid::regproc::text, '_timescaledb')
           AND g.tgenabled::text IN ('A', CASE WHEN $3 OR current_setting('session_replication_role') = 'replica'
                                               THEN 'R' ELSE 'O' END)) t";

// The bits of `pg_trigger.tgtype`.
const ROW: i16 = 1;
const BEFORE: i16 = 2;
const INSERT: i16 = 4;
const DELETE: i16 = 8;
const UPDATE: i16 = 16;

/// `TIMESTAMP` covers the functions that Pagila, Supabase, Diesel, Hasura and Graphile Starter install.
const FORMS: TriggerForms<'static> = TriggerForms::new(&[
    (
        "TIMESTAMP",
        &[
            "declare? begin STATEMENT* return new ; end ;?",
            "begin if CHANGED then SET* return new ; else return ROW ; end if ; RETURN? end ;?",
            "declare _new record ; begin _new :? = new ; _new . STAMP :? = TIME ; return _new ; end ;?",
        ],
    ),
    ("RETURN", &["return new ;"]),
    ("STATEMENT", &["SET", "if CONDITION then SET* OTHERWISE* end if ;"]),
    ("OTHERWISE", &["else SET*", "elsif CONDITION then SET*"]),
    ("SET", &["new . STAMP :? = VALUE ;"]),
    (
        "VALUE",
        &[
            "TIME",
            "coalesce ( new . STAMP , TIME )",
            "(? case when CONDITION then TIME_OR_OLD else TIME_OR_OLD end )?",
        ],
    ),
    ("TIME_OR_OLD", &["TIME", "old . STAMP", "old . STAMP + interval TEXT"]),
    ("CONDITION", &["TEST FURTHER_TEST*"]),
    ("FURTHER_TEST", &["and TEST", "or TEST"]),
    (
        "TEST",
        &[
            "( CONDITION )",
            "CHANGED",
            "tg_op = TEXT",
            "ROW . STAMP is not distinct from ROW . STAMP",
            "ROW . STAMP = ROW . STAMP",
            "new . STAMP is null",
            "old . STAMP > = TIME",
        ],
    ),
    ("CHANGED", &["(? WHOLE_ROW DIFFERS WHOLE_ROW )?"]),
    ("DIFFERS", &["is distinct from", "< >", "! ="]),
    ("WHOLE_ROW", &["ROW", "ROW . *", "row ( ROW . * )"]),
    ("ROW", &["new", "old"]),
    ("TIME", &["CLOCK CONVERSION*"]),
    (
        "CLOCK",
        &[
            "now ( )",
            "clock_timestamp ( )",
            "statement_timestamp ( )",
            "transaction_timestamp ( )",
            "current_timestamp PRECISION?",
            "localtimestamp PRECISION?",
            "current_date",
            "pg_catalog . CLOCK",
            "( TIME )",
            "timezone ( TEXT CONVERSION? , TIME )",
            "date_trunc ( TEXT CONVERSION? , TIME )",
            "extract ( epoch from TIME )",
        ],
    ),
    ("CONVERSION", &["at time zone TEXT", ":: TYPE", "* NUMBER"]),
    ("TYPE", &["timestamp PRECISION? ZONE?", "timestamptz PRECISION?", "date", "text", "bigint", "integer"]),
    ("ZONE", &["with time zone", "without time zone"]),
    ("PRECISION", &["( NUMBER )"]),
    // These passages of unknown code neither inspect the whole row, nor treat the values of an INSERT
    // specially.
    (
        "NEUTRAL",
        &[
            "return new",
            "return coalesce ( ROW , ROW )",
            "new . NAME",
            "tg_op = 'delete'",
            "tg_op DIFFERS 'delete'",
            "tg_op in ( 'insert' , 'update' )",
            "tg_op in ( 'update' , 'insert' )",
            "tg_op = 'insert' )? or (? tg_op = 'update'",
            "tg_op = 'update' )? or (? tg_op = 'insert'",
            "if (? tg_op = TEXT )? then SET* OTHERWISE* end if",
        ],
    ),
]);

/// How a write to the target table reaches the table of a trigger.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Route {
    /// It is the target table, or one of its partitions or children.
    Direct,
    /// A foreign key cascades to it.
    Cascade,
    DeadLetters,
}

#[derive(Deserialize)]
struct CatalogTrigger {
    route: Route,
    name: String,
    bits: i16,
    language: String,
    /// The source of the function, or its symbol if it is written in C.
    body: String,
    arguments: String,
    /// Whether it has neither ENABLE ALWAYS nor ENABLE REPLICA.
    is_ordinary: bool,
    condition: String,
    update_columns: Vec<String>,
}

/// Adds the result of [`TRIGGERS`] to the description of a table.
pub(super) fn add(table: &mut Table, json: &str) -> Result<(), sqlx::Error> {
    let found: Vec<CatalogTrigger> =
        serde_json::from_str(json).map_err(|error| sqlx::Error::Decode(error.into()))?;

    for found in found {
        let route = found.route;
        let trigger = found.classify();
        if route == Route::Direct {
            table.behaviour.triggers.push(trigger);
        } else if !trigger.is_timestamp {
            table.indirect_triggers.push(route);
        }
    }
    Ok(())
}

impl CatalogTrigger {
    fn classify(self) -> Trigger {
        let mut trigger = Trigger::default();
        trigger.name = self.name;
        trigger.code = POSTGRES.trigger_words(&self.body);
        trigger.condition = POSTGRES.trigger_words(&self.condition);
        trigger.arguments = self.arguments;
        trigger.is_off_in_replica_mode = self.is_ordinary;
        trigger.is_before = self.bits & BEFORE != 0;
        trigger.is_for_each_row = self.bits & ROW != 0;
        trigger.on_insert = self.bits & INSERT != 0;
        trigger.on_update = self.bits & UPDATE != 0;
        trigger.on_delete = self.bits & DELETE != 0;
        trigger.update_columns = self.update_columns.iter().map(|name| name.to_lowercase()).collect();

        let all_words = [&trigger.condition[..], &trigger.code].concat();
        let form = match &*self.language {
            "plpgsql" => Some("CONDITION? TIMESTAMP"),
            "c" => Some("CONDITION? moddatetime"),
            _ => None,
        };
        trigger.is_timestamp = trigger.is_for_each_row
            && !trigger.on_delete
            && form.is_some_and(|form| FORMS.matches(form, &all_words));

        // A built-in function, such as `tsvector_update_trigger`, treats both events alike.
        let is_opaque = !matches!(&*self.language, "plpgsql" | "internal");
        let rest = FORMS.without("NEUTRAL", &all_words);
        trigger.reads_whole_row = is_opaque || rest.contains(&"new");
        trigger.may_single_out_inserts = is_opaque || (0..rest.len()).any(|at| asks_for_event(&rest[at..]));
        trigger
    }
}

/// The old row of an INSERT is NULL, so any test of it also reveals the event.
fn asks_for_event(words: &[&str]) -> bool {
    match words {
        ["if" | "elsif" | "elseif" | "when", rest @ ..] => {
            rest.iter().take_while(|word| !["then", ";"].contains(word)).any(|word| *word == "old")
        }
        ["old", "is", test @ ..] | ["old", ".", _, "is", test @ ..] => {
            matches!(test, ["null", ..] | ["not", "null", ..])
        }
        _ => matches!(words, ["tg_op", ..]),
    }
}

impl Table {
    /// Returns whether a trigger runs for each deleted row.
    pub(crate) fn triggers_see_deleted_rows(&self) -> bool {
        self.behaviour.triggers.iter().any(|trigger| trigger.is_for_each_row && trigger.on_delete)
    }

    /// Returns whether a trigger may insert a proposed row into another table instead, as one does that
    /// routes rows to the heirs.
    pub(crate) fn triggers_redirect_rows(&self) -> bool {
        self.redirecting_code().next().is_some()
    }

    /// Returns whether such a trigger may also change the proposed row, or replace the stored one. An UPDATE
    /// of the heir would bypass that.
    pub(crate) fn triggers_must_see_every_upsert(&self) -> bool {
        self.redirecting_code().any(|code| {
            // The strings are included, because they can be dynamic SQL.
            let text = code.join(" ").to_lowercase();
            let words = text.split(|next: char| !next.is_alphanumeric() && next != '_');
            let words = Vec::from_iter(words.filter(|word| !word.is_empty()));
            let has = |phrase: &[&str]| words.windows(phrase.len()).any(|found| found == phrase);

            // One keyword alone may be part of a GRANT, a foreign key or a message.
            let replaces_rows =
                (has(&["update"]) && has(&["set"])) || has(&["delete", "from"]) || has(&["merge", "into"]);
            let is_assignment = |words: &[String]| {
                [";", "begin", "then", "else", "loop", "into"].contains(&&*words[0]) && words[1] == "new"
            };

            replaces_rows || code.windows(2).any(is_assignment)
        })
    }

    fn redirecting_code(&self) -> impl Iterator<Item = &[String]> {
        let redirecting = self.behaviour.triggers.iter().filter(|trigger| {
            let has = |words: &[&str]| trigger.code.windows(words.len()).any(|code| code == words);
            let sees_proposal = trigger.is_for_each_row && trigger.is_before && trigger.on_insert;
            sees_proposal && has(&["return", "null"]) && (has(&["insert", "into"]) || has(&["execute"]))
        });
        redirecting.map(|trigger| &trigger.code[..])
    }

    /// Returns whether an INSERT should have only one row. The server fires AFTER triggers at the end of the
    /// statement, where they would see the rows of later records. A trigger for each statement outweighs
    /// that, because it would then run for every row.
    pub(crate) fn triggers_need_single_rows(&self, is_upsert: bool) -> bool {
        let triggers = self.behaviour.triggers.iter();
        let mut fired = triggers.filter(|trigger| trigger.on_insert || (is_upsert && trigger.on_update));
        fired.clone().all(|trigger| trigger.is_for_each_row) && fired.any(|trigger| !trigger.is_before)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn classify(language: &str, condition: &str, body: &str) -> Trigger {
        let found = CatalogTrigger {
            route: Route::Direct,
            name: "t".to_owned(),
            bits: ROW | BEFORE | INSERT | UPDATE,
            language: language.to_owned(),
            body: body.to_owned(),
            arguments: String::new(),
            is_ordinary: true,
            condition: condition.to_owned(),
            update_columns: Vec::new(),
        };
        found.classify()
    }

    fn with_statements(statements: &str) -> Trigger {
        classify("plpgsql", "", &format!("BEGIN {statements} RETURN NEW; END;"))
    }

    #[test]
    fn the_usual_timestamp_functions_are_recognized() {
        for statements in [
            "NEW.at = CURRENT_TIMESTAMP;",
            "-- A comment.\r\n NEW.\"At\" := pg_catalog.now(); /* Another. */ NEW.b := clock_timestamp();",
            "new.at = timezone('utc'::text, now());",
            "NEW.at := (now() AT TIME ZONE 'UTC')::timestamp(3);",
            "NEW.at := (extract(epoch FROM now()) * 1000)::bigint;",
            "IF (NEW IS DISTINCT FROM OLD AND NEW.at IS NOT DISTINCT FROM OLD.at) THEN NEW.at := now(); END IF;",
            "IF TG_OP = 'INSERT' THEN NEW.a := now(); ELSE NEW.b := now(); END IF;",
            "NEW.at = (CASE WHEN TG_OP = 'UPDATE' AND OLD.at >= now() THEN OLD.at + interval '1 ms' ELSE now() END);",
        ] {
            assert!(with_statements(statements).is_timestamp, "{statements}");
        }

        for body in [
            "DECLARE _new record; BEGIN _new := NEW; _new.at = now(); RETURN _new; END",
            "BEGIN IF row(NEW.*) IS DISTINCT FROM row(OLD.*) THEN NEW.at = now(); RETURN NEW; ELSE RETURN OLD; END IF; END",
        ] {
            assert!(classify("plpgsql", "", body).is_timestamp, "{body}");
        }
        assert!(classify("c", "((old.* IS DISTINCT FROM new.*))", "moddatetime").is_timestamp);
    }

    #[test]
    fn anything_else_is_unknown_code() {
        for statements in [
            "NEW.at := app.now();",
            "NEW.at := log_and_return(now());",
            "NEW.at := now()::checked_time;",
            "NEW.at := now(); NEW.version := OLD.version + 1;",
            "NEW.at := OLD.at;",
            "IF NEW.status = 'paid' THEN NEW.at := now(); END IF;",
            "IF NEW.status = OLD.status THEN NEW.at := now(); END IF;",
            "NEW.at := now(); RETURN NULL;",
            "NEW.at := now(); /* /* */ -- */ PERFORM f();\n",
            "NEW.at := now(); -- A comment.\rPERFORM f();\n",
        ] {
            assert!(!with_statements(statements).is_timestamp, "{statements}");
        }

        assert!(!classify("c", "((new.status = 'paid'::text))", "moddatetime").is_timestamp);
        assert!(!classify("c", "", "autoinc").is_timestamp);
    }

    #[test]
    fn uses_of_the_whole_row_and_of_the_event_are_found() {
        for (statements, reads_whole_row, may_single_out_inserts) in [
            ("NEW.a := f(NEW.b);", false, false),
            ("PERFORM f(NEW);", true, false),
            ("INSERT INTO log SELECT NEW.*;", true, false),
            ("IF TG_OP = 'DELETE' THEN RETURN OLD; END IF;", false, false),
            ("IF TG_OP = 'INSERT' THEN NEW.at := now(); END IF; NEW.n := abs(NEW.n);", false, false),
            ("IF TG_OP = 'INSERT' THEN NEW.a := mask(NEW.a); END IF;", false, true),
            ("IF NEW.b IS DISTINCT FROM OLD.b THEN NEW.a := NULL; END IF;", false, true),
            ("IF OLD.id IS NULL THEN NEW.a := mask(NEW.a); END IF;", false, true),
        ] {
            let trigger = with_statements(statements);
            assert_eq!(trigger.reads_whole_row, reads_whole_row, "{statements}");
            assert_eq!(trigger.may_single_out_inserts, may_single_out_inserts, "{statements}");
        }
    }
}
