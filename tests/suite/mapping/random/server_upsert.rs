//! Complete records have the effect of the server's own upsert, with any batch boundaries and any grants.
//!
//! Each seed creates two equal tables. oncesink writes `actual`, and `expected` gets one statement for each
//! record.

use std::collections::BTreeSet;

use oncesink::plan::capability::Target;
use oncesink::{Part, TopicPartition};
use oncesink_test_support::database::Session;
use oncesink_test_support::sqlite::File;
use oncesink_test_support::{SeededRandom, Servers};

use super::features::{Timing, trigger};
use crate::harness::writer::{Distance, Message, Settings, Writer, migrate};
use crate::harness::{Account, schema_in_new_database};

const KEYS: u64 = 12;
const RECORDS: usize = 40;
const MAPPING: &str =
    "table = { table = 'actual', mode = 'upsert', key = ['ext'], key_from = 'value', delete = 'none' }";

/// Returns the statements that create a random table, its parent table and its triggers.
fn create(dice: &mut SeededRandom, database: Target, table: &str) -> String {
    let id = match database {
        Target::Postgres => dice.choose(&["serial", "bigserial", "integer GENERATED ALWAYS AS IDENTITY"]),
        Target::Mysql => "integer AUTO_INCREMENT",
        _ => "integer",
    };
    let id = if dice.chance(70) { format!("id {id} PRIMARY KEY,") } else { String::new() };
    let has_parents = dice.chance(30);
    let foreign_key = format!(", FOREIGN KEY (owner) REFERENCES {table}_owners (id)");
    let mut sql = format!(
        "CREATE TABLE {table}_owners (id integer PRIMARY KEY);
         CREATE TABLE {table} ({id} ext integer NOT NULL UNIQUE, card varchar(20) NOT NULL, n integer CHECK (n <> 0),
             owner integer, touched integer, status varchar(9) DEFAULT 'new' {} {});
         INSERT INTO {table} (ext, card) VALUES (1, 'old'), (2, 'old'), (3, 'old');\n",
        dice.choose(&["", "CHECK (status <> '')"]),
        if has_parents { &foreign_key } else { "" }
    );

    let add_owner = format!(
        "INSERT INTO {table}_owners SELECT NEW.owner FROM (SELECT 1) one
         WHERE NOT EXISTS (SELECT 1 FROM {table}_owners o WHERE o.id = NEW.owner)"
    );
    let bodies: &[(&str, &str)] = match database {
        Target::Postgres => &[
            ("INSERT", "NEW.card := '****' || right(NEW.card, 4)"),
            ("INSERT", "IF NEW.n = 1 THEN RAISE 'invalid'; END IF"),
            ("INSERT", "IF NEW.ext = 3 OR NEW.n = 2 THEN RETURN NULL; END IF"),
            ("UPDATE", "NEW.touched := 1"),
        ],
        Target::Mysql => &[
            ("INSERT", "SET NEW.card = concat('****', right(NEW.card, 4))"),
            ("INSERT", "IF NEW.n = 1 THEN SIGNAL SQLSTATE '45000'; END IF"),
            ("UPDATE", "SET NEW.touched = 1"),
        ],
        _ => &[
            ("INSERT", "SELECT RAISE(ABORT, 'invalid') WHERE NEW.n = 1"),
            ("INSERT", "SELECT RAISE(IGNORE) WHERE NEW.ext = 3 OR NEW.n = 2"),
        ],
    };
    for (nth, (event, body)) in bodies.iter().enumerate() {
        if dice.chance(35) {
            sql += &trigger(database, table, &format!("rule{nth}"), Timing::Before, event, body);
        }
    }
    if has_parents {
        sql += &trigger(database, table, "owner", Timing::Before, "INSERT", &add_owner);
    }

    if database == Target::Postgres && dice.chance(30) {
        sql += &format!(
            "ALTER TABLE {table} ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON {table} USING (card <> '');"
        );
    }
    sql
}

/// Returns the statements that give the sink the privileges it needs, and some that it can do without.
fn grants(dice: &mut SeededRandom, database: Target, has_serial: bool, account: &str) -> String {
    if database == Target::Mysql {
        return format!(
            "GRANT SELECT, INSERT, UPDATE {} ON actual TO {account}",
            dice.choose(&["", ", TRIGGER"])
        );
    }

    let inserted = dice.choose(&["", "", "(ext, card, n, owner)"]);
    let mut sql = format!("GRANT SELECT, INSERT {inserted}, UPDATE ON actual TO {account};");
    sql += dice.choose(&[
        "GRANT USAGE ON LANGUAGE plpgsql TO PUBLIC;",
        "GRANT USAGE ON LANGUAGE plpgsql TO PUBLIC;",
        "REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC;",
    ]);
    if has_serial {
        sql += &format!("GRANT USAGE ON actual_id_seq TO {account};");
    }
    sql
}

/// What the server's own upsert has done with a record.
#[derive(Clone, Copy, PartialEq)]
enum Verdict {
    Accepted,
    RejectedByCheck,
    RejectedByTrigger,
}

/// Runs the server's own upsert for a random record.
async fn upsert(dice: &mut SeededRandom, session: &mut Session, database: Target) -> (Message, Verdict) {
    let [ext, card, n, owner] =
        [0..KEYS, 10_000_000..99_999_999, 0..15, 0..30].map(|range| dice.within(range));
    let conflict = match database {
        Target::Mysql => "ON DUPLICATE KEY UPDATE card = VALUES(card), n = VALUES(n), owner = VALUES(owner)",
        _ => "ON CONFLICT (ext) DO UPDATE SET card = excluded.card, n = excluded.n, owner = excluded.owner",
    };
    let statement = format!(
        "INSERT INTO expected (ext, card, n, owner) VALUES ({ext}, '{card}', {n}, {owner}) {conflict}"
    );
    let verdict = match (session.execute(&statement).await, n) {
        (Ok(_), _) => Verdict::Accepted,
        (Err(_), 0) => Verdict::RejectedByCheck,
        (Err(_), 1) => Verdict::RejectedByTrigger,
        (Err(error), _) => panic!("{error:?}"),
    };

    let value = Some(format!(r#"{{"ext":{ext},"card":"{card}","n":{n},"owner":{owner}}}"#));
    (Message { place: TopicPartition::new("cards", 0), key: ext.to_string(), value, header: None }, verdict)
}

async fn compare(
    dice: &mut SeededRandom,
    session: &mut Session,
    database: Target,
    url: &str,
    setup: &str,
    seed: u64,
) {
    let context = &format!("Seed {seed} has this table:\n{setup}");
    let sees_triggers = database != Target::Mysql || setup.contains(", TRIGGER");
    let topics = ["cards".to_owned()].into();
    let settings = Settings { url, is_pooled: false, mappings: MAPPING, topics, partitions: 1 };
    let mut writer = Writer::connect_at(&settings, Distance::of_seed(seed)).await.expect(context);

    let mut offset = 0;
    while offset < RECORDS {
        let mut batch = Vec::new();
        let mut verdicts = Vec::new();
        for _ in 0..dice.choose(&[1, 3, 10, 30]) {
            let (message, verdict) = upsert(dice, session, database).await;
            batch.push(message);
            verdicts.push(verdict);
        }
        let parts = writer.write(&batch).await.expect(context).concat();

        let bad =
            BTreeSet::from_iter(parts.iter().flat_map(Part::bad_records).map(|(_, bad)| bad.offset as usize));
        for (nth, message) in batch.iter().enumerate() {
            let may_be_merged = batch[nth + 1..].iter().any(|later| later.key == message.key);
            let is_bad = bad.contains(&(offset + nth));
            let is_right = match verdicts[nth] {
                Verdict::Accepted => !is_bad,
                Verdict::RejectedByTrigger if sees_triggers => is_bad,
                _ => is_bad || may_be_merged,
            };
            assert!(is_right, "the verdict on {:?} is wrong. {context}", message.value);
        }
        offset += batch.len();

        if sees_triggers {
            let owners = |table| format!("SELECT id FROM {table}_owners ORDER BY id");
            let actual = session.texts(&owners("actual")).await;
            assert_eq!(actual, session.texts(&owners("expected")).await, "{context}");
        }

        let query = |table| format!("SELECT ext, card, n, owner, status FROM {table} ORDER BY ext");
        assert_eq!(
            session.texts(&query("actual")).await,
            session.texts(&query("expected")).await,
            "{context}"
        );
    }
}

async fn check(database: Target, url: &str, account: Option<&Account>) {
    let mut session = Session::open(url).await.unwrap();
    for seed in super::seeds("0..8") {
        let mut dice = SeededRandom::new(seed);
        let mut setup = create(&mut dice, database, "actual");
        if let Some(account) = account {
            let granted = grants(&mut dice, database, setup.contains("serial"), &account.name);
            setup += &granted;
        }
        session.execute(setup.trim()).await.expect(&setup);
        session.execute(create(&mut SeededRandom::new(seed), database, "expected").trim()).await.unwrap();

        let sink_url = account.map_or(url, |account| &account.url);
        compare(&mut dice, &mut session, database, sink_url, &setup, seed).await;

        if let Some(account) = account {
            session.execute(&format!("REVOKE ALL ON actual FROM {}", account.name)).await.unwrap();
        }
        for table in ["actual", "expected"] {
            session.execute(&format!("DROP TABLE {table}; DROP TABLE {table}_owners")).await.unwrap();
        }
    }
}

#[tokio::test]
async fn postgres() {
    let schema = schema_in_new_database("server_upsert").await;
    check(Target::Postgres, schema.url(), Some(&Account::on_postgres(&schema).await)).await;
}

#[tokio::test]
async fn mysql() {
    let database = Servers::shared().await.mysql().await.database("server_upsert").await;
    check(Target::Mysql, &database.root_url(), Some(&Account::on_mysql(&database).await)).await;
}

#[tokio::test]
async fn sqlite() {
    let file = File::new("server_upsert");
    file.execute("PRAGMA journal_mode = WAL").await;
    migrate(&file.url()).await;
    check(Target::Sqlite, &file.url(), None).await;
}
