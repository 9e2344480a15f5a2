//! Row triggers of every timing and event see each record once and in order, with any batch boundaries.
//!
//! Each seed creates two equal tables, whose triggers write to logs. oncesink writes `actual`, and `expected`
//! gets plain SQL for one record at a time. The generator knows which columns its triggers read, so the
//! reference applies the manual's definition of a partial record without analysing any code.

use oncesink::plan::capability::Target;
use oncesink::{Part, TopicPartition};
use oncesink_test_support::database::Session;
use oncesink_test_support::sqlite::File;
use oncesink_test_support::{SeededRandom, Servers};

use super::features::{Timing, trigger};
use crate::harness::writer::{Distance, Message, Settings, Writer, migrate};

const RECORDS: usize = 50;
/// Stands for the name of the table in SQL.
const TABLE: &str = "~";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Mode {
    Upsert,
    Totals,
    Update,
    InsertIgnore,
    Replace,
}

impl Mode {
    fn options(self) -> &'static str {
        match self {
            Self::Upsert => "mode = 'upsert', delete = 'tombstone'",
            Self::Totals => "mode = 'upsert', delete = 'tombstone', columns.n.add = true",
            Self::Update => "mode = 'update', delete = 'tombstone'",
            Self::InsertIgnore => "mode = 'insert-ignore', delete = 'none'",
            Self::Replace => "mode = 'replace', rows = 'value.lines', delete = 'tombstone'",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Effect {
    Log,
    /// Only a function that the trigger calls writes to the log.
    LogInFunction,
    Reject,
    /// Skips the change, where the database allows that.
    Suppress,
    Clamp,
    DeriveStatus,
    Count,
    /// Sets a timestamp only for certain values.
    StampIfPaid,
    Timestamp,
}

impl Effect {
    const ALL: [Self; 9] = [
        Self::Log,
        Self::LogInFunction,
        Self::Reject,
        Self::Suppress,
        Self::Clamp,
        Self::DeriveStatus,
        Self::Count,
        Self::StampIfPaid,
        Self::Timestamp,
    ];

    fn random(dice: &mut SeededRandom) -> Self {
        if dice.chance(25) { Self::Log } else { dice.choose(&Self::ALL) }
    }

    /// Returns the columns besides the key that the code reads.
    fn read_columns(self) -> &'static [&'static str] {
        match self {
            Self::Log => &["n", "status"],
            Self::LogInFunction | Self::Reject | Self::Suppress | Self::Clamp | Self::DeriveStatus => &["n"],
            Self::Count => &["changes"],
            Self::StampIfPaid => &["status"],
            Self::Timestamp => &[],
        }
    }

    /// Returns the code of trigger number `nth`, unless the database cannot have this trigger.
    fn code(self, database: Target, timing: Timing, event: &str, nth: u64) -> Option<String> {
        let row = if event == "DELETE" { "OLD" } else { "NEW" };
        let set = if database == Target::Mysql { "SET" } else { "" };
        let can_assign = database != Target::Sqlite && timing == Timing::Before && event != "DELETE";

        Some(match (self, database) {
            (Self::Log, _) => format!(
                "INSERT INTO ~_log (source, ext, n, status, total)
                 VALUES ({nth}, {row}.ext, {row}.n, {row}.status, (SELECT sum(n) FROM ~))"
            ),
            (Self::LogInFunction, Target::Sqlite) => {
                format!("INSERT INTO ~_note VALUES ({nth}, {row}.ext, {row}.n)")
            }
            (Self::LogInFunction, _) => {
                format!("IF ~_note({nth}, {row}.ext, {row}.n) = 0 THEN BEGIN END; END IF")
            }
            (Self::Reject, Target::Postgres) => format!("IF {row}.n = -{nth} THEN RAISE 'invalid'; END IF"),
            (Self::Reject, Target::Mysql) => {
                format!(
                    "IF {row}.n = -{nth} THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'invalid'; END IF"
                )
            }
            (Self::Reject, _) => format!("SELECT RAISE(ABORT, 'invalid') WHERE {row}.n = -{nth}"),
            (Self::Suppress, Target::Postgres) => format!("IF {row}.n % 5 = {nth} THEN RETURN NULL; END IF"),
            (Self::Suppress, Target::Sqlite) => format!("SELECT RAISE(IGNORE) WHERE {row}.n % 5 = {nth}"),
            (Self::Timestamp, Target::Sqlite) if timing == Timing::After && event == "UPDATE" => {
                "UPDATE ~ SET updated_at = CURRENT_TIMESTAMP WHERE ext = NEW.ext".to_owned()
            }
            (Self::Clamp, _) if can_assign => format!("{set} NEW.n = greatest(NEW.n, {nth})"),
            (Self::DeriveStatus, _) if can_assign => {
                format!("IF NEW.n = 0 THEN {set} NEW.status = 'out {nth}'; END IF")
            }
            (Self::Count, _) if can_assign => format!("{set} NEW.changes = NEW.changes + {nth}"),
            (Self::StampIfPaid, _) if can_assign => {
                format!("IF NEW.status IN ('paid', '{nth}') THEN {set} NEW.paid_at = now(); END IF")
            }
            (Self::Timestamp, _) if can_assign => format!("{set} NEW.updated_at = now()"),
            _ => return None,
        })
    }
}

struct Scenario {
    database: Target,
    mode: Mode,
    keys: u64,
    setup: String,
    /// The effect of each BEFORE INSERT trigger, and whether an UPDATE has the same trigger.
    before_insert: Vec<(Effect, bool)>,
}

/// A key with its other fields, or with none for a tombstone. The values are SQL literals.
type Record = (u64, Vec<(&'static str, String)>);

impl Scenario {
    fn new(dice: &mut SeededRandom, database: Target, has_only_timestamps: bool) -> Self {
        let other_modes = [Mode::Totals, Mode::Update, Mode::InsertIgnore, Mode::Replace];
        let mode = if dice.chance(50) { Mode::Upsert } else { dice.choose(&other_modes) };
        let keys = dice.choose(&[3, 8, 30]);
        let setup = create_tables(dice, database);
        let mut scenario = Self { database, mode, keys, setup, before_insert: Vec::new() };

        let count = dice.within(1..5);
        let mut nth = 1;
        while nth <= count {
            let effect = if has_only_timestamps { Effect::Timestamp } else { Effect::random(dice) };
            nth += u64::from(scenario.add_trigger(dice, effect, nth));
        }
        scenario
    }

    /// Returns false if the database cannot have the trigger that was drawn.
    fn add_trigger(&mut self, dice: &mut SeededRandom, effect: Effect, nth: u64) -> bool {
        let timing = dice.choose(&[Timing::Before, Timing::After]);
        let events = dice.choose(&["INSERT", "UPDATE", "DELETE", "INSERT UPDATE", "INSERT UPDATE DELETE"]);

        let length = self.setup.len();
        for event in events.split(' ') {
            let Some(code) = effect.code(self.database, timing, event, nth) else { continue };
            let sql = trigger(self.database, TABLE, &nth.to_string(), timing, event, &code);
            self.setup += &sql.replace("COALESCE(NEW, OLD)", if event == "DELETE" { "OLD" } else { "NEW" });
            if timing == Timing::Before && event == "INSERT" {
                self.before_insert.push((effect, events.contains("UPDATE")));
            }
        }
        self.setup.len() > length
    }

    fn record(&self, dice: &mut SeededRandom) -> Record {
        let key = dice.within(0..self.keys);
        if self.mode != Mode::InsertIgnore && dice.chance(20) {
            return (key, Vec::new());
        }

        let mut fields = vec![("mark", dice.within(0..1000).to_string())];
        if self.mode == Mode::Totals || dice.chance(75) {
            fields.push(("n", (dice.within(0..16) as i64 - 4).to_string()));
        }
        if dice.chance(75) {
            fields.push(("status", dice.choose(&["'new'", "'paid'", "'shipped'"]).to_owned()));
        }
        (key, fields)
    }

    fn message(&self, (key, fields): &Record) -> Message {
        let members = Vec::from_iter(fields.iter().map(|(name, value)| format!("'{name}':{value}")));
        let row = format!("{{{}}}", members.join(",")).replace('\'', "\"");
        let value = if self.mode == Mode::Replace { format!(r#"{{"lines":[{row}]}}"#) } else { row };

        let value = (!fields.is_empty()).then_some(value);
        Message { place: TopicPartition::new("orders", 0), key: key.to_string(), value, header: None }
    }

    fn is_partial(&self, names: &[&str]) -> bool {
        let lacks_value =
            |column: &&str| !names.contains(column) || (self.mode == Mode::Totals && *column == "n");

        self.before_insert.iter().all(|(effect, on_update)| *on_update || *effect == Effect::Timestamp)
            && self.before_insert.iter().any(|(effect, _)| effect.read_columns().iter().any(lacks_value))
    }

    /// Returns the SQL for one record, or `None` if it updates a missing row.
    fn statement(&self, (key, fields): &Record, exists: bool) -> Option<String> {
        let names = Vec::from_iter(fields.iter().map(|(name, _)| *name));
        let values = Vec::from_iter(fields.iter().map(|(_, value)| value.as_str()));
        let assignments = |value: fn(&str, &str) -> String| {
            let all = fields.iter().map(|(name, literal)| {
                let stored = if self.mode == Mode::Totals && *name == "n" { "expected.n + " } else { "" };
                format!("{name} = {stored}{}", value(name, literal))
            });
            Vec::from_iter(all).join(", ")
        };

        let delete = format!("DELETE FROM expected WHERE ext = {key}");
        let insert =
            format!("INSERT INTO expected (ext, {}) VALUES ({key}, {})", names.join(", "), values.join(", "));
        let update =
            format!("UPDATE expected SET {} WHERE ext = {key}", assignments(|_, literal| literal.into()));
        Some(match (self.mode, self.database) {
            _ if fields.is_empty() => delete,
            (Mode::Replace, _) => format!("{delete}; {insert}"),
            (Mode::Update, _) => exists.then_some(update)?,
            (Mode::InsertIgnore, _) if exists && self.before_insert.is_empty() => "SELECT 1".to_owned(),
            (Mode::InsertIgnore, Target::Mysql) => format!("{insert} ON DUPLICATE KEY UPDATE ext = ext"),
            (Mode::InsertIgnore, _) => format!("{insert} ON CONFLICT (ext) DO NOTHING"),
            _ if exists && self.is_partial(&names) => update,
            (_, Target::Mysql) => {
                format!(
                    "{insert} ON DUPLICATE KEY UPDATE {}",
                    assignments(|name, _| format!("VALUES({name})"))
                )
            }
            _ => {
                format!(
                    "{insert} ON CONFLICT (ext) DO UPDATE SET {}",
                    assignments(|name, _| format!("excluded.{name}"))
                )
            }
        })
    }

    /// Applies a record to the reference, and returns whether it is bad.
    async fn apply(&self, session: &mut Session, record: &Record) -> bool {
        let exists =
            !session.texts(&format!("SELECT ext FROM expected WHERE ext = {}", record.0)).await.is_empty();
        let Some(statement) = self.statement(record, exists) else { return true };
        let Err(error) = session.execute(&format!("BEGIN; {statement}; COMMIT")).await else { return false };

        // A row that replaces another is a duplicate if a trigger has suppressed the delete.
        let is_duplicate = self.mode == Mode::Replace && error.to_string().to_lowercase().contains("unique");
        assert!(is_duplicate || error.to_string().contains("invalid"), "{statement}: {error}");
        session.execute("ROLLBACK").await.unwrap();
        // A duplicate is ignored even if it would not be a valid row.
        !(self.mode == Mode::InsertIgnore && exists)
    }
}

fn create_tables(dice: &mut SeededRandom, database: Target) -> String {
    const NOTE: &str = "INSERT INTO ~_log (source, ext, n) VALUES";
    let (id, function) = match database {
        Target::Postgres => (
            "id serial PRIMARY KEY,",
            format!(
                "CREATE FUNCTION ~_note(int, int, int) RETURNS int LANGUAGE sql AS '{NOTE} ($1, $2, $3) RETURNING 1'"
            ),
        ),
        Target::Mysql => (
            "id integer AUTO_INCREMENT PRIMARY KEY,",
            format!(
                "CREATE FUNCTION ~_note(a int, b int, c int) RETURNS int DETERMINISTIC BEGIN {NOTE} (a, b, c); RETURN 1; END"
            ),
        ),
        _ => (
            "id integer PRIMARY KEY,",
            format!(
                "CREATE VIEW ~_note (a, b, c) AS SELECT 1, 2, 3;
                 CREATE TRIGGER ~_call INSTEAD OF INSERT ON ~_note BEGIN {NOTE} (NEW.a, NEW.b, NEW.c); END"
            ),
        ),
    };

    format!(
        "CREATE TABLE ~ ({} ext integer NOT NULL UNIQUE, mark integer, n integer DEFAULT 0, status varchar(9) DEFAULT 'new',
             changes integer DEFAULT 0, paid_at timestamp NULL, updated_at timestamp NULL);
         INSERT INTO ~ (ext, n) VALUES (1, 50), (2, 51), (3, 52), (5, 53), (6, 54);
         CREATE TABLE ~_log ({id} source integer, ext integer, n integer, status varchar(9), total integer);
         {function};\n",
        dice.choose(&["", id])
    )
}

async fn compare(dice: &mut SeededRandom, session: &mut Session, scenario: &Scenario, url: &str, seed: u64) {
    let mappings = format!("table = {{ table = 'actual', key = ['ext'], {} }}", scenario.mode.options());
    let context = format!("Seed {seed} has {mappings} and these tables:\n{}", scenario.setup);
    let topics = ["orders".to_owned()].into();
    let settings = Settings { url, is_pooled: dice.chance(20), mappings: &mappings, topics, partitions: 1 };
    let mut writer = Writer::connect_at(&settings, Distance::of_seed(seed)).await.expect(&context);

    let mut offset = 0;
    while offset < RECORDS {
        let mut records = Vec::from_iter((0..dice.choose(&[1, 4, 15, 50])).map(|_| scenario.record(dice)));
        if scenario.mode == Mode::Totals {
            // Running totals are written by key, which the manual exempts from the guarantee.
            records.truncate(1);
        }

        let mut expected_bad = Vec::new();
        for record in &records {
            expected_bad.extend(scenario.apply(session, record).await.then_some(offset as i64));
            offset += 1;
        }

        let batch = Vec::from_iter(records.iter().map(|record| scenario.message(record)));
        let parts = writer.write(&batch).await.expect(&context).concat();
        let bad = Vec::from_iter(parts.iter().flat_map(Part::bad_records).map(|(_, bad)| bad.offset));
        assert_eq!(bad, expected_bad, "The bad records differ after {records:?}. {context}");

        for query in [
            "SELECT ext, mark, n, status, changes, paid_at IS NULL FROM ~ ORDER BY ext",
            "SELECT source, ext, n, status, total FROM ~_log ORDER BY id",
        ] {
            let actual = session.texts(&query.replace(TABLE, "actual")).await;
            let expected = session.texts(&query.replace(TABLE, "expected")).await;
            assert_eq!(actual, expected, "{query} differs after {records:?}. {context}");
        }
    }
}

async fn check(database: Target, url: &str) {
    migrate(url).await;
    let mut session = Session::open(url).await.unwrap();
    let function = if database == Target::Sqlite { "VIEW" } else { "FUNCTION" };

    // A table with only timestamp triggers is written in another order, and is rarely drawn by chance.
    let seeds = super::seeds("0..12");
    let with_any_triggers = seeds.iter().map(|seed| (*seed, false));
    let with_only_timestamps = seeds.iter().step_by(3).map(|seed| (*seed, true));

    for (seed, has_only_timestamps) in with_any_triggers.chain(with_only_timestamps) {
        let mut dice = SeededRandom::new(seed);
        let scenario = Scenario::new(&mut dice, database, has_only_timestamps);
        for table in ["actual", "expected"] {
            session.execute(scenario.setup.replace(TABLE, table).trim()).await.expect(&scenario.setup);
        }

        compare(&mut dice, &mut session, &scenario, url, seed).await;

        for table in ["actual", "expected"] {
            let sql = format!("DROP TABLE {table}; DROP {function} {table}_note; DROP TABLE {table}_log");
            session.execute(&sql).await.unwrap();
        }
    }
}

#[tokio::test]
async fn postgres() {
    let schema = Servers::shared().await.postgres().schema("triggers").await;
    check(Target::Postgres, schema.url()).await;
}

#[tokio::test]
async fn mysql() {
    let database = Servers::shared().await.mysql().await.database("triggers").await;
    check(Target::Mysql, &database.root_url()).await;
}

#[tokio::test]
async fn sqlite() {
    let file = File::new("triggers");
    file.execute("PRAGMA journal_mode = WAL").await;
    check(Target::Sqlite, &file.url()).await;
}
