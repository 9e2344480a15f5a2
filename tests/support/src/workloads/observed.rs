//! Workloads for tables with triggers or generated IDs.

use super::Backlog;
use super::catalog::{ACCOUNT, UPSERT, account, write_account};

/// Which keys the records have.
#[derive(Clone, Copy)]
pub(super) enum Keys {
    /// Random keys below this number.
    Among(u64),
    /// New keys, except for this percentage of records, which repeat a random earlier key.
    Repeating(u64),
}

impl Keys {
    fn next(self, backlog: &mut Backlog, number: u64) -> u64 {
        match self {
            Self::Among(keys) => backlog.random.within(0..keys),
            Self::Repeating(percent) if backlog.random.within(0..100) < percent => {
                backlog.random.within(0..number + 1)
            }
            Self::Repeating(_) => number,
        }
    }
}

/// Upserts into a table whose trigger sets `updated_at`.
pub(super) fn with_timestamps(backlog: &mut Backlog, keys: Keys) {
    backlog.add_table(&format!("{ACCOUNT}, updated_at timestamp NULL"));
    backlog.add_trigger("BEFORE UPDATE", "SET NEW.updated_at = now()");
    write_accounts(backlog, keys, UPSERT);
}

/// Upserts into a table whose triggers copy each change to a log.
pub(super) fn with_audit(backlog: &mut Backlog, keys: Keys) {
    backlog.add_table(ACCOUNT);
    backlog.setup.push("CREATE TABLE audit (nr serial PRIMARY KEY, id bigint, amount bigint)".to_owned());
    for event in ["AFTER INSERT", "AFTER UPDATE"] {
        backlog.add_trigger(event, "INSERT INTO audit (id, amount) VALUES (NEW.id, NEW.amount)");
    }
    write_accounts(backlog, keys, UPSERT);
}

/// Upserts distinct keys into a table with a generated primary key. This percentage of their rows exists.
pub(super) fn by_natural_key(backlog: &mut Backlog, existing_percent: u64) {
    backlog.add_table("id bigint NOT NULL UNIQUE, amount bigint, email varchar(60)");
    let existing =
        Vec::from_iter((0..backlog.size as u64).filter(|_| backlog.random.within(0..100) < existing_percent));
    if !existing.is_empty() {
        backlog.add_earlier_rows(existing.into_iter().map(|id| (id, account(id, 0).1)));
    }

    backlog.postgres_setup.push("ALTER TABLE t0 ADD nr serial PRIMARY KEY".to_owned());
    backlog.mysql_setup.push("ALTER TABLE t0 ADD nr int AUTO_INCREMENT PRIMARY KEY".to_owned());
    write_accounts(backlog, Keys::Repeating(0), &format!(r#"{UPSERT}, key = ["id"]"#));
}

fn write_accounts(backlog: &mut Backlog, keys: Keys, options: &str) {
    backlog.map_with(options);
    backlog.compared_columns = "id, amount, email";

    while let Some(number) = backlog.next_number() {
        let id = keys.next(backlog, number);
        write_account(backlog, id, number, "");
    }
}

impl Backlog {
    /// Gives `t0` a row trigger, which runs one statement in the syntax of MySQL.
    fn add_trigger(&mut self, event: &str, statement: &str) {
        let name = event.replace(' ', "_");
        let head = format!("CREATE TRIGGER {name} {event} ON t0 FOR EACH ROW");

        self.mysql_setup.push(format!("{head} {statement}"));
        self.postgres_setup.push(format!(
            "CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN {}; RETURN NEW; END';
             {head} EXECUTE FUNCTION {name}()",
            statement.trim_start_matches("SET ")
        ));
    }
}
