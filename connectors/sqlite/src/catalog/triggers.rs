//! Reads the definition of a trigger, and recognizes timestamp triggers.
//!
//! SQLite cannot assign to the new row, so a timestamp trigger updates that row by a unique key.

use oncesink_sql::internal::dialect::SQLITE;
use oncesink_sql::internal::sink::{Trigger, TriggerForms};

use super::Table;

/// The rules `TABLE` and `OWN_ROW` depend on the table.
const RULES: &[(&str, &[&str])] = &[
    ("TIMESTAMP", &["WHEN? begin UPDATE UPDATE* end"]),
    ("UPDATE", &["update TABLE set STAMP = TIME FURTHER_ASSIGNMENT* where OWN_ROW ;"]),
    ("FURTHER_ASSIGNMENT", &[", STAMP = TIME"]),
    ("WHEN", &["when TEST FURTHER_TEST*"]),
    ("FURTHER_TEST", &["and TEST", "or TEST"]),
    ("TEST", &["( TEST FURTHER_TEST* )", "ROW . STAMP is null", "ROW . STAMP COMPARISON ROW . STAMP"]),
    ("COMPARISON", &["= =?", "is", "< =?"]),
    ("ROW", &["new", "old"]),
    ("TIME", &["CLOCK", "CLOCK * NUMBER"]),
    (
        "CLOCK",
        &[
            "current_timestamp",
            "current_date",
            "FUNCTION ( NOW? )",
            "strftime ( TEXT , NOW )",
            "cast ( TIME as NAME )",
            "( TIME )",
        ],
    ),
    ("FUNCTION", &["datetime", "date", "unixepoch", "julianday"]),
    ("NOW", &["'now' MODIFIER*", "current_timestamp MODIFIER*", "'subsec'"]),
    ("MODIFIER", &[", TEXT"]),
];

/// `sql` is the stored text, which begins with CREATE TRIGGER and the name.
pub(super) fn classify(table: &Table, name: String, sql: &str) -> Trigger {
    let words = SQLITE.trigger_words(sql);
    let words = words.get(3..).unwrap_or_default();
    let (head, rest) = words.split_at(words.iter().position(|word| word == "on").unwrap_or(words.len()));
    let (event, columns) = head.split_at(head.iter().position(|word| word == "of").unwrap_or(head.len()));
    let has = |keyword: &str| event.iter().any(|word| word == keyword);

    let mut trigger = Trigger::default();
    trigger.name = name;
    trigger.is_before = !has("after");
    trigger.is_for_each_row = true;
    trigger.is_off_in_replica_mode = true;
    trigger.on_insert = has("insert");
    trigger.on_update = has("update");
    trigger.on_delete = has("delete");
    trigger.update_columns = columns.iter().skip(1).step_by(2).cloned().collect();

    trigger.code = rest.iter().skip_while(|word| *word != "when" && *word != "begin").cloned().collect();
    trigger.is_timestamp = !trigger.on_delete && only_sets_timestamps(table, &trigger.code);
    trigger
}

fn only_sets_timestamps(table: &Table, code: &[String]) -> bool {
    let is_same = |column: &String| format!("{0} = =? ROW . {0}", column.to_lowercase());
    let keys =
        table.unique.iter().map(|index| Vec::from_iter(index.columns.iter().map(is_same)).join(" and "));
    let keys = Vec::from_iter(keys);
    let own_row = Vec::from_iter(keys.iter().map(String::as_str).chain(["rowid = =? ROW . rowid"]));

    let name = table.name.to_lowercase();
    let names = [name.as_str()];
    let rules = [RULES, &[("TABLE", &names[..]), ("OWN_ROW", &own_row[..])]].concat();
    TriggerForms::new(&rules).matches("TIMESTAMP", code)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalog::UniqueIndex;

    #[test]
    fn a_timestamp_trigger_updates_only_its_own_row() {
        let key = UniqueIndex { columns: vec!["Id".to_owned()], inexact_collation: None };
        let table = Table { name: "T".to_owned(), unique: vec![key], ..Table::default() };

        for (code, is_timestamp) in [
            ("BEGIN UPDATE t SET at = CURRENT_TIMESTAMP WHERE id = OLD.id; END", true),
            (
                "FOR EACH ROW BEGIN UPDATE [t] SET at = datetime('NOW', 'localtime') WHERE rowid == NEW.rowid; END",
                true,
            ),
            ("WHEN NEW.at IS OLD.at BEGIN UPDATE t SET at = unixepoch() WHERE id = NEW.id; END", true),
            ("WHEN NEW.n < OLD.n BEGIN UPDATE t SET at = unixepoch() WHERE id = NEW.id; END", false),
            ("BEGIN UPDATE t SET at = CURRENT_TIMESTAMP WHERE owner = NEW.owner; END", false),
            ("BEGIN UPDATE other SET at = CURRENT_TIMESTAMP WHERE id = NEW.id; END", false),
            ("BEGIN UPDATE t SET at = CURRENT_TIMESTAMP, n = n + 1 WHERE id = NEW.id; END", false),
        ] {
            let sql = format!("CREATE TRIGGER g AFTER UPDATE OF a, b ON t {code}");
            let trigger = classify(&table, "g".to_owned(), &sql);
            assert_eq!(trigger.is_timestamp, is_timestamp, "{code}");
            assert_eq!(trigger.update_columns, ["a", "b"]);
        }
    }
}
