//! The features of an application's tables that make the order and the form of a write visible: generated IDs,
//! triggers, rules over a whole row, and privileges. This module describes them and turns them into SQL.
//!
//! The family `application` uses them, adds row-level security, and writes with only the documented grants.

use std::collections::BTreeSet;

use oncesink::plan::capability::Target;

use super::reference::Row;
use super::render::list;
use super::scenario::{Delete, MAIN, Mode, Scenario, Table, Topic};

/// The columns that an audit trigger copies, if its table has them. `mark` is different in every record.
pub(super) const AUDITED_COLUMNS: [&str; 6] = ["id", "region", "nr", "mark", "n", "deleted"];

/// Creates a function in a schema on which the sink's role has no privilege.
pub(super) const PRIVATE_FUNCTION: &str = "CREATE SCHEMA IF NOT EXISTS extensions;
CREATE OR REPLACE FUNCTION extensions.same(anyelement) RETURNS anyelement LANGUAGE sql AS 'SELECT $1';\n";

#[derive(Clone, Debug, Default)]
pub(crate) struct Features {
    /// If this is set, the primary key is the generated column `serial_id`, and the key is a unique index.
    pub(super) generated_id: Option<GeneratedId>,
    /// When the triggers fire that copy each change to the audit table of the topic.
    pub(super) audit: Option<Timing>,
    /// Whether the audit leaves out updates that change nothing, if the database is MySQL.
    pub(super) tolerates_idle_updates: bool,
    /// Whether BEFORE triggers set the column `touched`. SQLite has no such triggers.
    pub(super) is_touched: bool,
    /// Whether computed defaults call [`PRIVATE_FUNCTION`] on Postgres.
    pub(super) has_private_defaults: bool,
    pub(super) rules: Vec<Rule>,
}

impl Features {
    pub(super) fn has_before_trigger(&self) -> bool {
        self.is_touched || self.audit == Some(Timing::Before) || self.rules.contains(&Rule::InsertTrigger)
    }
}

/// The two kinds differ only on Postgres.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum GeneratedId {
    Serial,
    Identity,
}

impl GeneratedId {
    fn definition(self, database: Target) -> &'static str {
        match (database, self) {
            (Target::Postgres, Self::Serial) => "serial_id bigserial PRIMARY KEY",
            (Target::Postgres, Self::Identity) => "serial_id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY",
            (Target::Mysql, _) => "serial_id bigint AUTO_INCREMENT PRIMARY KEY",
            _ => "serial_id integer PRIMARY KEY AUTOINCREMENT",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Timing {
    Before,
    After,
}

/// A condition that a partial record can violate as a new row, and yet satisfy as a change to a stored row.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Rule {
    /// A check that `refunded` does not exceed `total`.
    RefundCheck,
    /// A check that `phone` or `address` has a value.
    ContactCheck,
    /// A BEFORE INSERT trigger rejects a row without an `origin`.
    InsertTrigger,
    /// A row-level security policy demands a `tenant`. It is a check on the databases that have no policies.
    Policy,
    /// `title` is NOT NULL in a table whose BEFORE trigger could fill it, but does not.
    RequiredTitle,
}

impl Rule {
    pub(super) fn columns(self) -> &'static [&'static str] {
        match self {
            Self::RefundCheck => &["refunded", "total"],
            Self::ContactCheck => &["phone", "address"],
            Self::InsertTrigger => &["origin"],
            Self::Policy => &["tenant"],
            Self::RequiredTitle => &["title"],
        }
    }

    pub(super) fn holds(self, row: &Row) -> bool {
        let number = |column| row.get(column).map(|value| value.parse::<i64>().unwrap());
        match self {
            Self::RefundCheck => {
                number("refunded").zip(number("total")).is_none_or(|(refunded, total)| refunded <= total)
            }
            _ => self.columns().iter().any(|column| row.contains_key(column)),
        }
    }

    /// Returns the reason codes that a violation can have.
    pub(super) fn codes(self) -> &'static [&'static str] {
        match self {
            Self::RefundCheck | Self::ContactCheck | Self::Policy => &["check"],
            Self::InsertTrigger => &["trigger"],
            Self::RequiredTitle => &["missing_field", "null_in_not_null"],
        }
    }

    pub(super) fn constraint(self, database: Target) -> Option<&'static str> {
        match self {
            Self::RefundCheck => Some("CHECK (refunded <= total)"),
            Self::ContactCheck => Some("CHECK (phone IS NOT NULL OR address IS NOT NULL)"),
            Self::Policy if database != Target::Postgres => Some("CHECK (tenant IS NOT NULL)"),
            _ => None,
        }
    }
}

/// Returns the definitions of the columns that only the database fills.
pub(super) fn filled_columns(table: &Table, database: Target) -> impl Iterator<Item = &'static str> {
    let touched = if database == Target::Postgres { "touched integer NOT NULL" } else { "touched integer" };
    let id = table.features.generated_id.map(|id| id.definition(database));
    id.into_iter().chain(table.features.is_touched.then_some(touched))
}

impl Topic {
    pub(super) fn audit_table(&self) -> Option<String> {
        self.tables.iter().any(|table| table.features.audit.is_some()).then(|| format!("{}_audit", self.name))
    }

    /// Returns the statements that create the audit table, the triggers and the policies.
    pub(super) fn create_features(&self, database: Target) -> String {
        let mut sql = String::new();
        if let Some(audit) = self.audit_table() {
            let id = GeneratedId::Identity.definition(database);
            let columns = list(AUDITED_COLUMNS.map(|column| format!("{column} text")));
            sql += &format!("CREATE TABLE {audit} ({id}, table_nr integer, operation text, {columns});\n");
        }
        for (position, Table { name, features, .. }) in self.tables.iter().enumerate() {
            if let Some(timing) = features.audit {
                for event in ["INSERT", "UPDATE", "DELETE"] {
                    let body = self.audit_statement(position, event, database);
                    sql += &trigger(database, name, "audit", timing, event, &body);
                }
            }
            if features.is_touched && database != Target::Sqlite {
                let body = if database == Target::Mysql { "SET NEW.touched = 1" } else { "NEW.touched = 1" };
                for event in ["INSERT", "UPDATE"] {
                    sql += &trigger(database, name, "touch", Timing::Before, event, body);
                }
            }
            if features.rules.contains(&Rule::InsertTrigger) {
                let body = match database {
                    Target::Postgres => "IF NEW.origin IS NULL THEN RAISE 'no origin'; END IF",
                    Target::Mysql => "IF NEW.origin IS NULL THEN SIGNAL SQLSTATE '45000'; END IF",
                    _ => "SELECT RAISE(ABORT, 'no origin') WHERE NEW.origin IS NULL",
                };
                sql += &trigger(database, name, "validate", Timing::Before, "INSERT", body);
            }
            if features.rules.contains(&Rule::Policy) && database == Target::Postgres {
                sql += &format!("ALTER TABLE {name} ENABLE ROW LEVEL SECURITY;\n");
                sql += &format!("CREATE POLICY tenants ON {name} USING (tenant IS NOT NULL);\n");
            }
        }
        sql
    }

    fn audit_statement(&self, table: usize, event: &str, database: Target) -> String {
        let row = if event == "DELETE" { "OLD" } else { "NEW" };
        let columns =
            self.tables[table].columns.iter().filter(|column| AUDITED_COLUMNS.contains(&column.name));
        let names = list(columns.clone().map(|column| column.name.to_owned()));
        let values = list(
            columns.clone().map(|column| column.kind.select(&format!("{row}.{}", column.name), database)),
        );
        let audit = self.audit_table().unwrap();
        let insert = format!(
            "INSERT INTO {audit} (table_nr, operation, {names}) VALUES ({table}, '{event}', {values})"
        );

        // The server's upsert also proposes the rows that exist, which are not changes.
        let Table { name, key, features, .. } = &self.tables[table];
        if event == "INSERT" && features.audit == Some(Timing::Before) && !key.is_empty() {
            let same = Vec::from_iter(key.iter().map(|column| format!("s.{column} = NEW.{column}")));
            let is_new = format!("NOT EXISTS (SELECT 1 FROM {name} s WHERE {})", same.join(" AND "));
            return match database {
                Target::Sqlite => format!(
                    "INSERT INTO {audit} (table_nr, operation, {names}) SELECT {table}, '{event}', {values} WHERE {is_new}"
                ),
                _ => format!("IF {is_new} THEN {insert}; END IF"),
            };
        }

        if database == Target::Mysql
            && event == "UPDATE"
            && self.tables[table].features.tolerates_idle_updates
        {
            let same = Vec::from_iter(columns.map(|column| format!("NEW.{0} <=> OLD.{0}", column.name)));
            return format!("IF NOT ({}) THEN {insert}; END IF", same.join(" AND "));
        }
        insert
    }
}

pub(super) fn trigger(
    database: Target,
    table: &str,
    purpose: &str,
    timing: Timing,
    event: &str,
    body: &str,
) -> String {
    let name = format!("{table}_{purpose}_{}", event.to_lowercase());
    let timing = if timing == Timing::Before { "BEFORE" } else { "AFTER" };
    let head = format!("CREATE TRIGGER {name} {timing} {event} ON {table} FOR EACH ROW");
    if database != Target::Postgres {
        return format!("{head} BEGIN {body}; END;\n");
    }
    format!(
        "CREATE OR REPLACE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER \
         AS $$ BEGIN {body}; RETURN COALESCE(NEW, OLD); END $$;\n{head} EXECUTE FUNCTION {name}();\n"
    )
}

impl Scenario {
    /// Returns the privileges that the manual lists for the mappings, each in the form `INSERT ON t0`.
    pub(super) fn privileges(&self, database: Target) -> BTreeSet<String> {
        let mut all = BTreeSet::new();
        for topic in &self.topics {
            for mapping in &topic.mappings {
                let Table { name, features, .. } = &topic.tables[mapping.table];
                let mut privileges = match mapping.mode {
                    Mode::Insert | Mode::Replace | Mode::InsertStatement => vec!["INSERT"],
                    Mode::InsertIgnore { .. } if database == Target::Postgres => vec!["INSERT", "SELECT"],
                    Mode::InsertIgnore { .. } | Mode::Upsert => vec!["INSERT", "SELECT", "UPDATE"],
                    Mode::Update | Mode::UpdateStatement { .. } => vec!["SELECT", "UPDATE"],
                };
                if mapping.delete == Some(Delete::Hard) {
                    privileges.extend(["SELECT", "DELETE"]);
                }
                if database == Target::Mysql && !self.hides_triggers {
                    privileges.push("TRIGGER");
                }
                if mapping.mode == Mode::InsertStatement {
                    all.insert(format!("SELECT ON {}", topic.tables[MAIN].name));
                }
                let has_sequence =
                    database == Target::Postgres && features.generated_id == Some(GeneratedId::Serial);
                if has_sequence && privileges.contains(&"INSERT") {
                    all.insert(format!("USAGE ON SEQUENCE {name}_serial_id_seq"));
                }
                all.extend(privileges.iter().map(|privilege| format!("{privilege} ON {name}")));
            }
        }
        all
    }
}
