//! A condition selects the same records in JSON, Avro, Protobuf and CSV, whether or not the CSV is quoted.
//!
//! [`only_the_documented_conditions_depend_on_the_format`] has the exceptions.

use oncesink::internal::offline::{self, OfflineConnector};
use oncesink::{Batch, Part, SliceBuilder, TopicPartition};
use oncesink_test_support::SeededRandom;

use crate::mapping::formats::datum::Datum;
use crate::mapping::formats::encode::{Format, TOPIC};

const RECORDS: usize = 24;
/// The day 2026-11-30.
const DAY: i32 = 20_787;
/// The noon of that day in UTC, in milliseconds.
const NOON: i64 = 1_796_040_000_000;
const HOUR: i64 = 3_600_000;

const CONNECTORS: [&dyn OfflineConnector; 3] =
    [oncesink_postgres::internal::DRY, oncesink_mysql::internal::DRY, oncesink_sqlite::internal::DRY];

/// Either no column receives the tested fields, or columns of their types do, or one of them is text.
const TABLES: &str = "
    CREATE TABLE bare (id bigint PRIMARY KEY);
    CREATE TABLE typed (id bigint PRIMARY KEY, gone boolean, qty bigint, price decimal(9,2), due date);
    CREATE TABLE named (id bigint PRIMARY KEY, kind text)";

/// The fields of a record that conditions test.
#[derive(Debug)]
struct Item {
    gone: Option<bool>,
    qty: Option<i64>,
    cents: Option<i64>,
    due: Option<i32>,
    at: Option<i64>,
    kind: Option<&'static str>,
}

type Selects = fn(&Item) -> bool;

/// Each condition with the records that it must select.
const CONDITIONS: [(&str, Selects); 18] = [
    ("'value.gone' = true", |item| item.gone == Some(true)),
    ("'value.gone' = false", |item| item.gone == Some(false)),
    ("'value.gone'.exists = true", |item| item.gone.is_some()),
    ("'value.qty' = 0", |item| item.qty == Some(0)),
    ("'value.qty' = [1, -2]", |item| matches!(item.qty, Some(1 | -2))),
    ("'value.qty'.exists = false", |item| item.qty.is_none()),
    ("'value.qty'.at_least = 1", |item| item.qty >= Some(1)),
    ("'value.price' = 2.5", |item| item.cents == Some(250)),
    ("'value.price'.less_than = 2.5", |item| item.cents.is_some_and(|cents| cents < 250)),
    ("'value.due' = '1970-01-01'", |item| item.due == Some(0)),
    ("'value.due'.matches = '^2026-11'", |item| item.due == Some(DAY)),
    ("'value.due'.exists = true", |item| item.due.is_some()),
    ("'value.at'.matches = '^2026-11-30T12:00:00'", |item| item.at == Some(NOON)),
    ("'value.at'.exists = false", |item| item.at.is_none()),
    ("'value.kind' = 'oar'", |item| item.kind == Some("oar")),
    ("'value.kind'.matches = '^s'", |item| item.kind == Some("sail")),
    ("'value.kind'.exists = true", |item| item.kind.is_some()),
    ("'value.gone' = false, 'value.due'.exists = true", |item| {
        item.gone == Some(false) && item.due.is_some()
    }),
];

/// How a producer writes its records.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Producer {
    Typed(Format),
    Csv,
    /// Quotes every value, even a null.
    QuotedCsv,
    /// Puts a space before each null, boolean and number.
    PaddedCsv,
    /// Like `PaddedCsv`, but writes a null as `NA`, which the option `null` names.
    MarkedCsv,
}

const PRODUCERS: [Producer; 10] = [
    Producer::Typed(Format::Json),
    Producer::Typed(Format::JsonWithoutNulls),
    Producer::Typed(Format::Connect),
    Producer::Typed(Format::JsonSchema),
    Producer::Typed(Format::Avro),
    Producer::Typed(Format::Protobuf),
    Producer::Csv,
    Producer::QuotedCsv,
    Producer::PaddedCsv,
    Producer::MarkedCsv,
];

/// The option that has a condition.
#[derive(Clone, Copy, Debug)]
enum Role {
    When,
    Skip,
    DeleteWhen,
}

fn maybe<T: Copy>(random: &mut SeededRandom, values: &[T]) -> Option<T> {
    random.chance(75).then(|| random.choose(values))
}

fn items() -> Vec<Item> {
    let random = &mut SeededRandom::new(1);
    let item = |_| Item {
        gone: maybe(random, &[true, false]),
        qty: maybe(random, &[0, 1, -2, 10]),
        cents: maybe(random, &[0, 250, 251, -1999]),
        due: maybe(random, &[0, DAY, DAY + 1]),
        at: maybe(random, &[NOON, NOON + HOUR]),
        kind: maybe(random, &["oar", "sail"]),
    };
    (0..RECORDS).map(item).collect()
}

impl Item {
    fn fields(&self, id: usize) -> [(&'static str, Datum); 7] {
        fn field<T: Default>(value: Option<T>, datum: impl Fn(T) -> Datum) -> Datum {
            value.map_or_else(|| datum(T::default()).unset(), &datum)
        }

        [
            ("id", Datum::Integer(id as i64)),
            ("gone", field(self.gone, Datum::Boolean)),
            ("qty", field(self.qty, Datum::Integer)),
            ("price", field(self.cents, |cents| Datum::Decimal(cents, 2))),
            ("due", field(self.due, Datum::Day)),
            ("at", field(self.at, Datum::Instant)),
            ("kind", field(self.kind, |kind| Datum::Text(kind.to_owned()))),
        ]
    }
}

impl Producer {
    fn batch(self, items: &[Item]) -> Batch {
        let records = items.iter().enumerate().map(|(id, item)| item.fields(id));
        if let Self::Typed(format) = self {
            return format.batch(&Vec::from_iter(records.map(Datum::record)));
        }

        let random = &mut SeededRandom::new(2);
        let mut slice = SliceBuilder::new(TopicPartition::new(TOPIC, 0), 0);
        for (offset, fields) in (0..).zip(records) {
            let line = fields.map(|(_, value)| self.csv_value(&value, random)).join(",");
            slice.push(offset, Some(0), None, None, Some(line.as_bytes()), []);
        }
        Batch::new(vec![Part::whole(slice.build().into())])
    }

    fn csv_value(self, value: &Datum, random: &mut SeededRandom) -> String {
        let text = match value {
            Datum::Unset(_) if self == Self::MarkedCsv => "NA".to_owned(),
            Datum::Unset(_) => String::new(),
            Datum::Boolean(true) => random.choose(&["true", "True", "TRUE", "t", "1"]).to_owned(),
            Datum::Boolean(false) => random.choose(&["false", "False", "FALSE", "f", "0"]).to_owned(),
            other => Format::Json.json(other).replace('"', ""),
        };

        match (self, value) {
            (Self::QuotedCsv, _) => format!("\"{text}\""),
            (
                Self::PaddedCsv | Self::MarkedCsv,
                Datum::Unset(_) | Datum::Boolean(_) | Datum::Integer(_) | Datum::Decimal(..),
            ) => format!(" {text}"),
            _ => text,
        }
    }

    fn is_csv(self) -> bool {
        !matches!(self, Self::Typed(_))
    }
}

/// A condition in its mapping.
struct Trial {
    condition: &'static str,
    role: Role,
    table: &'static str,
    connector: &'static dyn OfflineConnector,
}

impl Trial {
    /// Returns for each record whether the condition selects it, or why the record is bad.
    fn selected(&self, producer: Producer, batch: &Batch) -> Vec<Result<bool, String>> {
        let Self { condition, role, table, connector } = *self;

        let mut options = format!(
            "table = '{table}', mode = 'upsert', delete = 'none', key_from = 'value', unknown_fields = 'ignore'"
        );
        if producer.is_csv() {
            options += ", format = 'csv', fields = ['id', 'gone', 'qty', 'price', 'due', 'at', 'kind']";
        }
        if producer == Producer::MarkedCsv {
            options += ", null = 'NA'";
        }
        let mappings = match role {
            Role::When => format!("{{ {options}, when = {{ {condition} }} }}, {{ mode = 'skip' }}"),
            Role::Skip => format!("{{ mode = 'skip', when = {{ {condition} }} }}, {{ {options} }}"),
            Role::DeleteWhen => format!("{{ {options}, delete_when = {{ {condition} }} }}"),
        };
        let mappings: serde_json::Value = toml::from_str(&format!("table = [{mappings}]")).unwrap();
        let mappings = serde_json::from_str(&mappings.to_string()).unwrap();

        let tables = offline::tables(TABLES, "tables", connector.dialect()).unwrap();
        let run = connector.trial(&mappings, &tables, TOPIC, &Vec::from_iter(batch.records())).unwrap();

        let is_selected = |effects: Vec<offline::RowEffect>| match role {
            Role::When => !effects.is_empty(),
            Role::Skip => effects.is_empty(),
            Role::DeleteWhen => effects[0].verb == "delete",
        };
        run.effects
            .into_iter()
            .map(|effects| effects.map(is_selected).map_err(|bad| format!("{bad:?}")))
            .collect()
    }

    /// Describes the first record for which the condition and the reference disagree.
    fn difference(
        &self,
        producer: Producer,
        batch: &Batch,
        items: &[Item],
        selects: Selects,
    ) -> Option<String> {
        let Self { condition, role, table, .. } = self;
        let mut results = items.iter().zip(self.selected(producer, batch));

        // `false`, 1970-01-01 and a blank text may be placeholders, so their mere presence must not delete or
        // skip.
        let is_placeholder = |item: &Item| {
            let is_blank_text = *table == "named" && item.kind.is_none();
            (condition.contains("'value.gone'.exists = true") && item.gone == Some(false))
                || (condition.contains("'value.due'.exists = true") && item.due == Some(0))
                || (is_blank_text && !matches!(producer, Producer::MarkedCsv))
        };
        let is_right = |item: &Item, found: &Result<bool, String>| match role {
            Role::Skip | Role::DeleteWhen if selects(item) && is_placeholder(item) => {
                found.as_ref().is_err_and(|bad| bad.contains("Ambiguous"))
            }
            _ => *found == Ok(selects(item)),
        };

        let (item, found) = results.find(|(item, found)| !is_right(item, found))?;
        Some(format!("{role:?} {condition}, table {table}, {producer:?}: {found:?} for {item:?}"))
    }
}

#[test]
fn a_condition_selects_the_same_records_in_every_format() {
    let items = items();
    let batches = PRODUCERS.map(|producer| (producer, producer.batch(&items)));
    let mut random = SeededRandom::new(3);

    let mut differences = Vec::new();
    for (condition, selects) in CONDITIONS {
        assert!(
            items.iter().any(selects) && !items.iter().all(selects),
            "{condition} tells no records apart"
        );

        for role in [Role::When, Role::Skip, Role::DeleteWhen] {
            let trial = Trial {
                condition,
                role,
                table: random.choose(&["bare", "typed"]),
                connector: random.choose(&CONNECTORS),
            };
            let difference =
                |(producer, batch): &(Producer, Batch)| trial.difference(*producer, batch, &items, selects);
            differences.extend(batches.iter().filter_map(difference));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn only_the_documented_conditions_depend_on_the_format() {
    use Producer::{Csv, MarkedCsv, PaddedCsv, QuotedCsv, Typed};

    let declaring = [Typed(Format::Connect), Typed(Format::Avro), Typed(Format::Protobuf)];
    let exceptions: [(&str, &str, &[Producer], Selects); 8] = [
        // A text column stores a blank value, so that value exists.
        ("'value.kind'.exists = true", "named", &[QuotedCsv, PaddedCsv, MarkedCsv], |_| true),
        ("'value.kind'.exists = true", "named", &[Csv, Typed(Format::Json)], |item| item.kind.is_some()),
        // Strings and patterns match a value as it is written, even if it is blank.
        ("'value.due' = ''", "typed", &[QuotedCsv], |item| item.due.is_none()),
        ("'value.qty'.matches = '^ '", "typed", &[PaddedCsv], |_| true),
        ("'value.qty' = '0'", "typed", &[PaddedCsv], |_| false),
        // A declared time has six digits after its seconds, and also matches the number that stands for it.
        ("'value.at' = '2026-11-30T12:00:00.000000Z'", "bare", &declaring, |item| item.at == Some(NOON)),
        ("'value.at' = '2026-11-30T12:00:00.000000Z'", "bare", &[Csv, Typed(Format::Json)], |_| false),
        ("'value.due' = 20787", "bare", &declaring, |item| item.due == Some(DAY)),
    ];

    let items = items();
    for (condition, table, producers, selects) in exceptions {
        for connector in CONNECTORS {
            let trial = Trial { condition, role: Role::DeleteWhen, table, connector };
            for producer in producers {
                assert_eq!(trial.difference(*producer, &producer.batch(&items), &items, selects), None);
            }
        }
    }
}
