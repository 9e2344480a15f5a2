//! Upserts that mix omitted fields with explicit nulls leave the same rows with any batch boundaries, and
//! their generated IDs have the same order.
//!
//! Each seed creates two equal tables. `batched` gets whole batches, and `single` gets one record at a time,
//! as with `batch.rows = 1`. Both must equal a reference in memory. Each [`Feature`] is rare, because most of
//! them keep some rows from sharing a statement.

use std::collections::BTreeMap;

use oncesink::plan::capability::Target;
use oncesink::{Part, TopicPartition};
use oncesink_test_support::database::Session;
use oncesink_test_support::sqlite::File;
use oncesink_test_support::{SeededRandom, Servers};

use super::features::{Timing, trigger};
use crate::harness::writer::{Distance, Message, Settings, Writer, migrate};
use crate::harness::{Account, schema_in_new_database};

const TABLES: [&str; 2] = ["batched", "single"];
/// Stands for the name of the table in SQL.
const TABLE: &str = "~";
const UNAVAILABLE: &str = "__debezium_unavailable_value";
/// The fields that have no column.
const UNKNOWN_FIELDS: [&str; 2] = ["x", "y"];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Feature {
    /// `name` is NOT NULL.
    Required,
    /// `status` has a default.
    ConstantDefault,
    /// `code` is unique.
    Unique,
    /// A check constraint reads `b`.
    Check,
    /// A column is generated from `b`.
    Generated,
    /// `n` is a running total.
    Total,
    /// `v` is a version.
    Newer,
    /// The unknown fields of a record replace the column `extra`.
    CollectedFields,
    MergedFields,
    /// The records are change events, in which `a` can be unavailable.
    Debezium,
    /// A timestamp trigger sets `at` in each update.
    StampOnUpdate,
    /// It does so only if the update names `a`.
    StampOnUpdateOf,
    /// It sets `at` in each proposed row, and some records have that field too.
    StampOnInsert,
    /// A BEFORE INSERT trigger fills `a`, and turns one value of `b` into NULL.
    InsertTrigger,
    /// A row-level security policy reads `b`.
    Policy,
    /// The type of `level` is a domain with a default.
    Domain,
    Composite,
    Array,
    /// The role may use only the columns that records have.
    ColumnGrants,
    /// Without PL/pgSQL, even the shortest run gets a statement.
    NoBlocks,
}

use Feature::*;

impl Feature {
    /// A table has at most one feature of each group. The number is the percentage of tables that have one.
    const GROUPS: [(u64, &[Self]); 13] = [
        (20, &[Required]),
        (15, &[ConstantDefault]),
        (10, &[Unique]),
        (15, &[Check, Generated]),
        (35, &[Total, Newer, Debezium]),
        (20, &[CollectedFields, MergedFields]),
        (70, &[StampOnUpdate, StampOnUpdate, StampOnUpdateOf, StampOnInsert, InsertTrigger]),
        (5, &[Policy]),
        (5, &[Domain]),
        (5, &[Composite]),
        (10, &[Array]),
        (15, &[ColumnGrants]),
        (30, &[NoBlocks]),
    ];

    fn exists_on(self, database: Target) -> bool {
        match self {
            Policy | Domain | Composite | Array | ColumnGrants | NoBlocks => database == Target::Postgres,
            StampOnUpdateOf => database != Target::Mysql,
            StampOnInsert | InsertTrigger => database != Target::Sqlite,
            _ => true,
        }
    }

    /// Returns whether the two features together make the result depend on which records are merged, or on
    /// more rules for partial records than the reference has.
    fn conflicts_with(self, later: Self) -> bool {
        matches!(
            (self, later),
            (Required | Debezium, StampOnInsert)
                | (Total, InsertTrigger)
                | (StampOnInsert | InsertTrigger, Policy)
        )
    }
}

/// The values that are not NULL.
type Row = BTreeMap<&'static str, String>;
/// The fields of a record besides its key. `None` is an explicit null.
type Fields = BTreeMap<&'static str, Option<String>>;

struct Scenario {
    database: Target,
    features: Vec<Feature>,
    has_generated_id: bool,
    keys: u64,
    /// How many of 1,000 fields are explicit nulls.
    nulls: u64,
    deleted_percent: u64,
    /// The expected rows, in the order in which they were created.
    rows: Vec<(u64, Row)>,
}

impl Scenario {
    fn new(dice: &mut SeededRandom, database: Target, is_large: bool) -> Self {
        let mut features: Vec<Feature> = Vec::new();
        for (percent, group) in Feature::GROUPS {
            let Some(feature) = dice.chance(percent).then(|| dice.choose(group)) else { continue };
            if feature.exists_on(database) && !features.iter().any(|other| other.conflicts_with(feature)) {
                features.push(feature);
            }
        }

        let keys = if is_large { 20_000 } else { dice.choose(&[10, 60, 400]) };
        let mut scenario = Self {
            database,
            features,
            has_generated_id: dice.chance(50),
            keys,
            nulls: if is_large { 1 } else { dice.choose(&[0, 10, 10, 30, 200]) },
            deleted_percent: dice.choose(&[0, 0, 5]),
            rows: Vec::new(),
        };

        let values = [("name", "old"), ("a", "old"), ("b", "100"), ("doc", "[0]"), ("is_earlier", "1")];
        let mut row = scenario.defaults();
        row.extend(values.map(|(column, value)| (column, value.to_owned())));

        let earlier_keys = (0..keys).step_by(if is_large { 10 } else { 2 });
        scenario.rows = earlier_keys.map(|key| (key, row.clone())).collect();
        scenario
    }

    fn has(&self, feature: Feature) -> bool {
        self.features.contains(&feature)
    }

    /// Returns `text` if the table has the feature.
    fn with<'t>(&self, feature: Feature, text: &'t str) -> &'t str {
        if self.has(feature) { text } else { "" }
    }

    /// Returns the columns that records may omit or set to null, each with its definition.
    fn optional_columns(&self) -> Vec<(&'static str, &'static str)> {
        let b = if self.has(Check) { "integer CHECK (b >= 0)" } else { "integer" };
        let json = if self.database == Target::Postgres { "jsonb" } else { "json" };
        let mut columns = vec![("a", "varchar(40)"), ("b", b), ("doc", json)];

        let further = [
            (ConstantDefault, "status", "varchar(9) DEFAULT 'new'"),
            (Unique, "code", "integer UNIQUE"),
            (Domain, "level", "level"),
            (Composite, "pair", "pair"),
            (Array, "tags", "integer[]"),
        ];
        let present = further.into_iter().filter(|(feature, ..)| self.has(*feature));
        columns.extend(present.map(|(_, name, definition)| (name, definition)));
        columns
    }

    fn create_table(&self) -> String {
        let key = match (self.has_generated_id, self.database) {
            (false, _) => "ext integer PRIMARY KEY",
            (_, Target::Postgres) => "id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, ext integer UNIQUE",
            (_, Target::Mysql) => "id bigint AUTO_INCREMENT PRIMARY KEY, ext integer NOT NULL UNIQUE",
            _ => "id integer PRIMARY KEY, ext integer NOT NULL UNIQUE",
        };
        let json = match self.database {
            Target::Postgres => "jsonb",
            Target::Mysql => "longtext",
            _ => "json",
        };
        let optional = self.optional_columns().into_iter().map(|(name, kind)| format!("{name} {kind},"));
        let earlier = self.rows.iter().map(|(key, _)| format!("({key}, 'old', 'old', 100, '[0]', 1)"));

        format!(
            "CREATE TABLE ~ ({key}, name varchar(9) {}, {} n integer, v integer, extra {json}, at timestamp NULL,
                 is_earlier integer {});
             INSERT INTO ~ (ext, name, a, b, doc, is_earlier) VALUES {};\n{}{}",
            self.with(Required, "NOT NULL"),
            String::from_iter(optional),
            self.with(Generated, ", twice integer GENERATED ALWAYS AS (b * 2) STORED"),
            Vec::from_iter(earlier).join(", "),
            self.create_trigger(),
            self.with(Policy, "ALTER TABLE ~ ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON ~ USING (b IS NULL OR b >= 0);"),
        )
    }

    fn create_trigger(&self) -> String {
        let set = if self.database == Target::Mysql { "SET" } else { "" };
        let stamp = format!("{set} NEW.at = now()");
        let (event, body) = if self.has(InsertTrigger) {
            ("INSERT", format!("{set} NEW.a = coalesce(NEW.a, 'filled'); {set} NEW.b = nullif(NEW.b, 3)"))
        } else if self.has(StampOnInsert) {
            ("INSERT", stamp)
        } else if self.has(StampOnUpdate) || self.has(StampOnUpdateOf) {
            ("UPDATE", stamp)
        } else {
            return String::new();
        };

        let sql = if self.database == Target::Sqlite {
            let body = "UPDATE ~ SET at = CURRENT_TIMESTAMP WHERE ext = NEW.ext";
            trigger(self.database, TABLE, "g", Timing::After, event, body)
        } else {
            trigger(self.database, TABLE, "g", Timing::Before, event, &body)
                .replace("COALESCE(NEW, OLD)", "NEW")
        };
        sql.replace("UPDATE ON", &format!("UPDATE {} ON", self.with(StampOnUpdateOf, "OF a")))
    }

    /// Returns the privileges of a Postgres role. Its upserts depend on whether it may use the sequence.
    fn grants(&self, dice: &mut SeededRandom, role: &str) -> String {
        let optional = String::from_iter(self.optional_columns().iter().map(|(name, _)| format!("{name}, ")));
        let columns = format!("({optional} ext, name, n, v, extra, at)");
        let columns = self.with(ColumnGrants, &columns);
        let mut sql =
            format!("GRANT SELECT {columns}, INSERT {columns}, UPDATE {columns}, DELETE ON ~ TO {role};");

        if self.has_generated_id && dice.chance(60) {
            sql += &format!("GRANT USAGE ON ~_id_seq TO {role};");
        }
        if self.has(NoBlocks) {
            sql + "REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC;"
        } else {
            sql + "GRANT USAGE ON LANGUAGE plpgsql TO PUBLIC;"
        }
    }

    fn mapping(&self) -> String {
        let collects = self.has(CollectedFields) || self.has(MergedFields);
        let options = [
            self.with(Total, ", columns.n.add = true"),
            self.with(Newer, ", newer = 'v'"),
            if self.database == Target::Mysql { ", zone = 'UTC'" } else { "" },
            self.with(Debezium, ", format = 'debezium', accept_in_copy = ['~_g_insert', '~_g_update']"),
            self.with(CollectedFields, ", unknown_fields = 'column:extra', columns.extra.optional = false"),
            self.with(MergedFields, ", unknown_fields = 'merge:extra'"),
            if collects && self.database == Target::Mysql { ", columns.extra.as = 'json-text'" } else { "" },
        ];
        format!(
            "table = {{ table = '~', mode = 'upsert', key = ['ext'], delete = 'tombstone'{} }}",
            options.concat()
        )
    }

    /// Draws a valid record, and applies it to the reference.
    fn next_message(&mut self, dice: &mut SeededRandom) -> Message {
        let key = dice.within(0..self.keys);
        let position = self.rows.iter().position(|(other, _)| *other == key);

        let mut value = None;
        if dice.chance(self.deleted_percent) {
            self.rows.retain(|(other, _)| *other != key);
        } else {
            let fields = self.fields(dice, key, position.is_some());
            value = Some(self.json(key, &fields));
            self.apply(key, position, fields);
        }
        Message {
            place: TopicPartition::new("boats", 0),
            key: format!(r#"{{"ext":{key}}}"#),
            value,
            header: None,
        }
    }

    fn fields(&self, dice: &mut SeededRandom, key: u64, exists: bool) -> Fields {
        let mut fields = Fields::new();
        for (name, _) in self.optional_columns() {
            let number = dice.within(0..5);
            let value = match name {
                "doc" => dice.choose(&["{}", "[null]", "[1]"]).to_owned(),
                "pair" => dice.choose(&["(,)", "(1,)", "(1,2)"]).to_owned(),
                "tags" => dice.choose(&["[]", "[null]", "[1]"]).to_owned(),
                "code" => (key * 5 + number).to_string(),
                _ => number.to_string(),
            };
            if dice.chance(60) {
                fields.insert(name, (dice.within(0..1000) >= self.nulls).then_some(value));
            }
        }

        let name_percent = match self.has(Required) {
            true if exists => 95,
            true => 100,
            false => 50,
        };
        let collects = self.has(CollectedFields) || self.has(MergedFields);
        let number: &str = &dice.within(0..9).to_string();
        for (name, is_possible, percent, value) in [
            ("name", true, name_percent, number),
            ("n", self.has(Total), 70, number),
            ("v", self.has(Newer), 100, number),
            ("x", collects, 30, number),
            ("y", collects, 30, number),
            ("at", self.has(StampOnInsert), 50, "2001-01-01T00:00:00"),
            ("a", self.has(Debezium) && exists, 5, UNAVAILABLE),
        ] {
            if is_possible && dice.chance(percent) {
                fields.insert(name, Some(value.to_owned()));
            }
        }
        fields
    }

    fn json(&self, key: u64, fields: &Fields) -> String {
        let members = fields.iter().map(|(name, value)| match value {
            None => format!(r#","{name}":null"#),
            Some(text) if ["name", "a", "status", "pair", "at"].contains(name) => {
                format!(r#","{name}":"{text}""#)
            }
            Some(json) => format!(r#","{name}":{json}"#),
        });
        let row = format!(r#"{{"ext":{key}{}}}"#, String::from_iter(members));
        if self.has(Debezium) {
            format!(r#"{{"op":"u","before":null,"after":{row},"source":{{}}}}"#)
        } else {
            row
        }
    }

    /// Applies a record to the row at this position, or to a new one.
    fn apply(&mut self, key: u64, position: Option<usize>, mut fields: Fields) {
        let has_unavailable_value = fields.get("a").is_some_and(|a| a.as_deref() == Some(UNAVAILABLE));
        let is_partial = has_unavailable_value || (self.has(Required) && !fields.contains_key("name"));
        if has_unavailable_value {
            fields.remove("a");
        }

        // An upsert takes only the columns of its record from the row that the trigger has changed.
        if self.has(InsertTrigger) && !is_partial {
            if position.is_none() || fields.contains_key("a") {
                fields.entry("a").or_default().get_or_insert_with(|| "filled".to_owned());
            }
            fields.entry("b").and_modify(|b| *b = b.take().filter(|b| b != "3"));
        }

        let mut row = position.map_or_else(|| self.defaults(), |position| self.rows[position].1.clone());
        let new =
            |name| fields.get(name).and_then(Option::as_ref).map_or(0, |text| text.parse::<u64>().unwrap());
        let stored = |name| row.get(name).map_or(0, |text| text.parse::<u64>().unwrap());
        if new("v") < stored("v") {
            return;
        }
        if self.has(Total) {
            let total = stored("n") + new("n");
            fields.insert("n", Some(total.to_string()));
        }

        let is_stamped = (self.has(StampOnUpdate) && !fields.is_empty())
            || (self.has(StampOnUpdateOf) && fields.contains_key("a"))
            || fields.remove("at").is_some();
        if is_stamped && row.contains_key("is_earlier") {
            row.insert("at", "1".to_owned());
        }

        if self.has(CollectedFields) && UNKNOWN_FIELDS.iter().any(|name| fields.contains_key(name)) {
            row.retain(|name, _| !UNKNOWN_FIELDS.contains(name));
        }
        row.retain(|name, _| !fields.contains_key(name));
        row.extend(fields.into_iter().filter_map(|(name, value)| Some((name, value?))));

        match position {
            Some(position) => self.rows[position].1 = row,
            None => self.rows.push((key, row)),
        }
    }

    fn defaults(&self) -> Row {
        let all = [(ConstantDefault, "status", "new"), (Domain, "level", "7")];
        let present = all.into_iter().filter(|(feature, ..)| self.has(*feature));
        present.map(|(_, column, value)| (column, value.to_owned())).collect()
    }

    /// Asserts that a table has the expected rows, in the order of their IDs if that is guaranteed.
    async fn assert_rows(&self, session: &mut Session, table: &str, context: &str) {
        let mut names = vec!["name", "n", "v", "x", "y", "at", "is_earlier"];
        names.extend(self.optional_columns().iter().map(|(name, _)| *name));
        let select = |name: &&str| match *name {
            "x" | "y" if self.database == Target::Postgres => format!("extra ->> '{name}'"),
            "x" | "y" => format!("json_extract(extra, '$.{name}')"),
            // The update of a new row may be merged with its insert.
            "at" => "CASE WHEN at > '2020-01-01' THEN is_earlier END".to_owned(),
            "tags" => "to_json(tags)".to_owned(),
            column => column.to_owned(),
        };
        let columns = Vec::from_iter(names.iter().map(select)).join(", ");

        let mut expected = self.rows.clone();
        let mut order = "id";
        if !self.has_generated_id || self.has(Total) {
            expected.sort();
            order = "ext";
        }

        let found = session.texts(&format!("SELECT ext, {columns} FROM {table} ORDER BY {order}")).await;
        assert_eq!(found.len(), expected.len(), "The rows of {table} differ in number. {context}");
        for (values, expected) in found.into_iter().zip(expected) {
            let key: u64 = values[0].as_ref().unwrap().parse().unwrap();
            let row =
                names.iter().zip(&values[1..]).filter_map(|(name, value)| Some((*name, value.clone()?)));
            assert_eq!((key, Row::from_iter(row)), expected, "A row of {table} differs. {context}");
        }
    }
}

async fn compare(seed: u64, database: Target, session: &mut Session, url: &str, role: Option<&str>) {
    let dice = &mut SeededRandom::new(seed);
    let is_large = seed % 32 == 31;
    let mut scenario = Scenario::new(dice, database, is_large);
    let setup = scenario.create_table() + &role.map(|role| scenario.grants(dice, role)).unwrap_or_default();
    let context = format!("Seed {seed} has {:?}.", scenario.features);

    // Behind a pooler, the store itself needs PL/pgSQL.
    let is_pooled = dice.chance(20) && !scenario.has(NoBlocks);
    let mut writers = Vec::new();
    for table in TABLES {
        session.execute(setup.replace(TABLE, table).trim()).await.expect(&context);
        let mappings = scenario.mapping().replace(TABLE, table);
        let topics = ["boats".to_owned()].into();
        let settings = Settings { url, is_pooled, mappings: &mappings, topics, partitions: 1 };
        writers.push(Writer::connect_at(&settings, Distance::of_seed(seed)).await.expect(&context));
    }

    let sizes =
        if is_large { vec![900] } else { Vec::from_iter((0..4).map(|_| dice.choose(&[3, 8, 15, 40]))) };
    for size in sizes {
        let batch = Vec::from_iter((0..size).map(|_| scenario.next_message(dice)));
        for ((table, writer), rows) in TABLES.into_iter().zip(&mut writers).zip([size, 1]) {
            for messages in batch.chunks(rows) {
                let parts = writer.write(messages).await.expect(&context).concat();
                assert_eq!(writer.first_failure, None, "{context}");
                assert_eq!(parts.iter().flat_map(Part::bad_records).count(), 0, "{context}");
            }
            scenario.assert_rows(session, table, &context).await;
        }
    }

    for table in TABLES {
        session.execute(&format!("DROP TABLE {table}")).await.unwrap();
    }
}

async fn check(database: Target, url: &str, account: Option<&Account>) {
    migrate(url).await;
    let mut session = Session::open(url).await.unwrap();
    let sink_url = account.map_or(url, |account| &account.url);
    let role = account.map(|account| account.name.as_str());

    for seed in super::seeds("0..12") {
        compare(seed, database, &mut session, sink_url, role).await;
    }
}

#[tokio::test]
async fn postgres() {
    let schema = schema_in_new_database("omitted_nulls").await;
    schema
        .execute("CREATE DOMAIN level AS integer DEFAULT 7; CREATE TYPE pair AS (l integer, r integer)")
        .await;
    check(Target::Postgres, schema.url(), Some(&Account::on_postgres(&schema).await)).await;
}

#[tokio::test]
async fn mysql() {
    let database = Servers::shared().await.mysql().await.database("omitted_nulls").await;
    check(Target::Mysql, &database.root_url(), None).await;
}

#[tokio::test]
async fn sqlite() {
    let file = File::new("omitted_nulls");
    file.execute("PRAGMA journal_mode = WAL").await;
    check(Target::Sqlite, &file.url(), None).await;
}
