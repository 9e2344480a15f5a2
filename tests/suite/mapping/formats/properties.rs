//! No added field is lost, and the format of a record does not change its rows.

use oncesink::SinkError;
use oncesink::internal::offline::{self, OfflineConnector, RowEffect};
use oncesink_test_support::SeededRandom;
use serde_json::{Value, json};

use super::datum::Datum;
use super::encode::{Format, TOPIC};

const SEEDS: u64 = 12;
/// Each connector with its column type for an instant.
const CONNECTORS: [(&dyn OfflineConnector, &str); 3] = [
    (oncesink_postgres::internal::DRY, "timestamptz"),
    (oncesink_mysql::internal::DRY, "datetime(6)"),
    (oncesink_sqlite::internal::DRY, "timestamp"),
];
const TABLES: &str = "
    CREATE TABLE orders (id bigint PRIMARY KEY, email text, total decimal(12,3), placed <time>, city text);
    CREATE TABLE carts (id bigint PRIMARY KEY, cart_label text, cart_place_city text);
    CREATE TABLE documents (id bigint, doc json);
    CREATE TABLE items (id bigint, item text, price decimal(12,3), weight double precision, gift boolean)";

/// Table mappings, with a generator of the records that they are meant for.
struct Layout {
    name: &'static str,
    /// The mappings, as a TOML array. Each one that writes also gets `unknown_fields = "error"`.
    mappings: &'static str,
    record: fn(&mut Generator) -> Datum,
}

const LAYOUTS: [Layout; 8] = [
    Layout {
        name: "an envelope with an array",
        mappings: "[{ table = 'items', rows = 'value.lines', columns.id = 'value.id' }]",
        record: |random| Datum::record([("id", random.integer()), ("lines", random.lines())]),
    },
    Layout {
        name: "members of which one is set",
        mappings: "[{ table = 'items', rows = 'value.paid' }, { table = 'items', rows = 'value.returned' }]",
        record: |random| {
            let paid = random.line();
            let returned = random.line();
            Datum::record([("paid", random.maybe(paid)), ("returned", random.maybe(returned))])
        },
    },
    Layout {
        name: "replaced rows at a nested path",
        mappings: "[{ table = 'items', rows = 'value.cart.lines', mode = 'replace', key = ['id'], key_from = 'value', \
                      delete = 'none' }]",
        record: |random| {
            Datum::record([("id", random.integer()), ("cart", Datum::record([("lines", random.lines())]))])
        },
    },
    Layout {
        name: "a parent with a nested path",
        mappings: "[{ table = 'orders' }, \
                    { table = 'items', rows = 'value.cart.lines', columns.id = 'value.customer.id' }]",
        record: |random| {
            Datum::record([
                ("id", random.integer()),
                ("total", random.decimal()),
                ("placed", random.instant()),
                ("customer", Datum::record([("id", random.integer())])),
                ("cart", Datum::record([("lines", random.lines())])),
            ])
        },
    },
    Layout {
        name: "parents that read parts of the object around the rows",
        mappings: "[{ table = 'orders', columns.city = 'value.cart.place.city' }, { table = 'carts', flatten = '_' }, \
                    { table = 'items', rows = 'value.cart.lines' }]",
        record: |random| {
            let place = Datum::record([("city", random.text())]);
            let cart = Datum::record([("label", random.text()), ("place", place), ("lines", random.lines())]);
            Datum::record([("id", random.integer()), ("cart", cart)])
        },
    },
    Layout {
        name: "a parent that stores the object around the rows",
        mappings: "[{ table = 'documents', columns.doc = 'value.cart' }, { table = 'items', rows = 'value.cart.tags', \
                      columns.item = 'row' }]",
        record: |random| {
            let tags = Datum::List(vec![random.text(), random.text()]);
            Datum::record([("id", random.integer()), ("cart", Datum::record([("tags", random.maybe(tags))]))])
        },
    },
    Layout {
        name: "conditions",
        mappings: "[{ when.'value.kind' = 'test', mode = 'skip' }, \
                    { when.'value.kind' = 'order', table = 'orders', key_from = 'value', delete_when.'value.total' = 0 }, \
                    { when.'value.kind' = 'line', when.'value.total'.at_least = -1e9, table = 'items', \
                      rows = 'value.lines', columns.id = 'value.id' }]",
        record: |random| {
            let kind = random.numbers.choose(&["test", "order", "order", "line"]);
            let total = if random.numbers.chance(30) { Datum::Decimal(0, 2) } else { random.decimal() };
            let last = if kind == "line" { ("lines", random.lines()) } else { ("email", random.text()) };
            Datum::record([
                ("kind", Datum::Utf8Bytes(kind.into())),
                ("id", random.integer()),
                ("total", total),
                last,
            ])
        },
    },
    Layout {
        name: "lists of paths",
        mappings: "[{ table = 'orders', \
                      columns.email = { from = ['value.email', 'value.contact.mail'], coalesce = false }, \
                      columns.city = { from = ['value.city', 'value.contact.town'], coalesce = true } }, \
                    { table = 'items', rows = 'value.lines', \
                      columns.item = { from = ['row.item', 'value.email'], coalesce = false } }]",
        record: |random| {
            let contact = Datum::record([("mail", random.text()), ("town", random.text())]);
            let email = random.text();
            let city = random.text();
            Datum::record([
                ("id", random.integer()),
                ("email", random.maybe(email)),
                ("city", random.maybe(city)),
                ("contact", contact),
                ("lines", random.lines()),
            ])
        },
    },
];

/// Generates the random parts of records.
struct Generator {
    numbers: SeededRandom,
    /// How often an optional part is not set.
    unset_percent: u64,
}

impl Generator {
    fn maybe(&mut self, value: Datum) -> Datum {
        if self.numbers.chance(self.unset_percent) { value.unset() } else { value }
    }

    /// Returns a number of up to eight digits with either sign.
    fn signed(&mut self) -> i64 {
        let digits = self.numbers.within(1..9) as u32;
        self.numbers.within(0..10_u64.pow(digits)) as i64 * self.numbers.choose(&[1, -1])
    }

    fn integer(&mut self) -> Datum {
        Datum::Integer(self.signed())
    }

    fn decimal(&mut self) -> Datum {
        Datum::Decimal(self.signed(), self.numbers.within(0..4) as u32)
    }

    fn instant(&mut self) -> Datum {
        Datum::Instant(1_796_040_000_000 + self.signed() * 1001)
    }

    fn text(&mut self) -> Datum {
        Datum::Text(self.numbers.choose(&["", "Ada", "Zoë \"Z\"", "a\\b\n", "7", "null", "🎉"]).to_owned())
    }

    fn line(&mut self) -> Datum {
        Datum::record([
            ("item", self.text()),
            ("price", self.decimal()),
            ("weight", Datum::Double(self.signed() as f64 / 8.0)),
            ("gift", Datum::Boolean(self.numbers.chance(50))),
        ])
    }

    /// Returns an array that may not be set. In Protobuf, it is then empty.
    fn lines(&mut self) -> Datum {
        let scale = self.numbers.within(0..4) as u32;
        let mut lines = Vec::new();
        for _ in 0..self.numbers.within(1..4) {
            let Datum::Record(mut fields) = self.line() else { unreachable!() };
            // All elements have the same schema.
            fields[1].1 = Datum::Decimal(self.signed(), scale);
            lines.push(Datum::Record(fields));
        }
        self.maybe(Datum::List(lines))
    }
}

type Outcome = Result<Vec<RowEffect>, SinkError>;

impl Layout {
    fn records(&self, unset_percent: u64) -> Vec<Datum> {
        let record = |seed| (self.record)(&mut Generator { numbers: SeededRandom::new(seed), unset_percent });
        (0..SEEDS).map(record).collect()
    }

    /// Returns what each record would do to the tables of a connector.
    fn outcomes(&self, connector: usize, format: Format, records: &[Datum]) -> Vec<Outcome> {
        let mut options: Value = toml::from_str(&format!("table = {}", self.mappings)).expect(self.name);
        for mapping in options["table"].as_array_mut().unwrap() {
            if mapping["mode"] != "skip" {
                mapping["unknown_fields"] = json!("error");
            }
        }
        let options = serde_json::from_str(&options.to_string()).expect(self.name);

        let (connector, time) = CONNECTORS[connector];
        let tables = offline::tables(&TABLES.replace("<time>", time), "tables", connector.dialect()).unwrap();
        let batch = format.batch(records);
        connector.trial(&options, &tables, TOPIC, &Vec::from_iter(batch.records())).expect(self.name).effects
    }
}

/// Returns whether a record is skipped or deletes its row, so that its other fields are not needed.
fn needs_no_data(record: &Datum) -> bool {
    let Datum::Record(fields) = record else { return false };
    let field = |wanted: &str| fields.iter().find(|(name, _)| name == wanted).map(|(_, value)| value);
    let is_kind = |kind: &str| field("kind") == Some(&Datum::Utf8Bytes(kind.to_owned()));

    is_kind("test") || (is_kind("order") && matches!(field("total"), Some(Datum::Decimal(0, _))))
}

#[test]
fn an_added_field_reaches_a_row_or_makes_the_record_bad() {
    const MARK: &str = "4242424242";
    let additions = [
        Datum::Text(MARK.to_owned()),
        Datum::Integer(MARK.parse().unwrap()),
        Datum::record([("inner", Datum::Text(MARK.to_owned()))]),
        Datum::List(vec![Datum::Text(MARK.to_owned())]),
    ];

    let mut random = SeededRandom::new(0);
    let mut losses = Vec::new();
    for layout in &LAYOUTS {
        let mut originals = layout.records(40);
        originals.retain(|record| !needs_no_data(record));

        let mut records = Vec::new();
        for original in &originals {
            for path in original.record_paths() {
                let mut record = original.clone();
                record.add_field(&path, "added", &additions[random.index(additions.len())]);
                records.push(record);
            }
        }

        for format in Format::ALL {
            // The property would hold trivially if the records were bad without the added field.
            let outcomes = layout.outcomes(0, format, &originals);
            assert!(outcomes.iter().all(Result::is_ok), "{}, {format:?}: {outcomes:?}", layout.name);

            let is_lost = |outcome: &Outcome| match outcome {
                Ok(effects) => !format!("{effects:?}").contains(MARK),
                Err(SinkError::Bad(bad)) => bad[0].code() != "unknown_field",
                Err(failure) => panic!("{failure}"),
            };
            let outcomes = layout.outcomes(0, format, &records);
            let lost = records.iter().zip(outcomes).find(|(_, outcome)| is_lost(outcome));
            losses.extend(lost.map(|lost| format!("{}, {format:?}: {lost:?}", layout.name)));
        }
    }
    assert!(losses.is_empty(), "{}", losses.join("\n"));
}

/// Describes the effects of a record. Equal numbers get the same text, whatever their scale is.
fn describe(outcome: &Outcome) -> String {
    let normalized = |cell: &str| {
        cell.parse::<f64>().map_or_else(|_| cell.to_owned(), |number| (number + 0.0).to_string())
    };
    let effect = |effect: &RowEffect| {
        let cells = Vec::from_iter(
            effect.cells.iter().map(|(column, cell)| format!("{column}={}", normalized(cell))),
        );
        format!("{} {} {}", effect.verb, effect.table, cells.join(" "))
    };

    match outcome {
        Ok(effects) => Vec::from_iter(effects.iter().map(effect)).join("; "),
        Err(error) => format!("bad: {error:?}"),
    }
}

#[test]
fn records_with_the_same_meaning_give_the_same_rows_in_every_format() {
    let mut differences = Vec::new();
    for layout in &LAYOUTS {
        let records = layout.records(0);
        for connector in 0..CONNECTORS.len() {
            let expected = layout.outcomes(connector, Format::Json, &records);
            assert!(expected.iter().all(Result::is_ok), "{}: {expected:?}", layout.name);

            for format in [Format::Connect, Format::JsonSchema, Format::Avro, Format::Protobuf] {
                let outcomes = layout.outcomes(connector, format, &records);
                let mut pairs = expected.iter().map(describe).zip(outcomes.iter().map(describe));
                if let Some((expected, found)) = pairs.find(|(expected, found)| expected != found) {
                    differences.push(format!(
                        "{}, {format:?}, connector {connector}:\n {expected}\n {found}",
                        layout.name
                    ));
                }
            }
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}
