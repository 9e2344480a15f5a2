//! A new field anywhere in a record is stored or rejected. That still holds after an edit that
//! changes no row: a condition that is always true, a skip that never matches, or a mapping for another table.
//!
//! [`EXCEPTIONS`] and the tests after it have the cases in which a new field is dropped in silence.

use oncesink::SinkError;
use oncesink::internal::offline;
use oncesink_test_support::SeededRandom;

use crate::mapping::formats::datum::Datum;
use crate::mapping::formats::encode::{Format, TOPIC};

const NEW_NAME: &str = "novelty";
const NEW_VALUE: &str = "4242424242";

const TABLES: &str = "
    CREATE TABLE orders (id bigint PRIMARY KEY, kind text, country text, city text, rest json);
    CREATE TABLE flat (id bigint PRIMARY KEY, kind text, customer_country text, customer_address_city text, rest json);
    CREATE TABLE items (id bigint, item text, note text, rest json);
    CREATE TABLE other (id bigint, copy text)";

/// The fields of every record, with their values.
const FIELDS: [(&str, &str); 3] =
    [("kind", "order"), ("customer.country", "DE"), ("customer.address.city", "Ulm")];
const OBJECTS: [&str; 2] = ["customer", "customer.address"];

/// Mappings that read all fields of their records.
struct Layout {
    mappings: &'static [&'static str],
    has_cart: bool,
}

const ORDERS: &str = "table = 'orders', columns.country = 'value.customer.country', columns.city = 'value.customer.address.city'";
const FLAT: &str = "table = 'flat', flatten = '_'";
const ITEMS: &str =
    "table = 'items', rows = 'value.cart.lines', columns.id = 'value.id', columns.note = 'row.gift.note'";

const LAYOUTS: [Layout; 5] = [
    Layout { mappings: &[ORDERS], has_cart: false },
    Layout { mappings: &[FLAT], has_cart: false },
    Layout { mappings: &[ORDERS, ITEMS], has_cart: true },
    Layout { mappings: &[FLAT, ITEMS], has_cart: true },
    Layout {
        mappings: &[
            "table = 'orders', rows = 'value.cart.lines', columns.id = 'value.id', columns.kind = 'value.kind', \
                     columns.country = { from = ['value.customer.country', 'row.item'], join = ' ' }, \
                     columns.city = { from = ['value.customer.address.city', 'row.gift.note'], join = ' ' }",
        ],
        has_cart: true,
    },
];

const POLICIES: [&str; 3] = ["", ", unknown_fields = 'error'", ", unknown_fields = 'column:rest'"];

/// A change of the configuration that leaves the rows of the original mappings as they are.
#[derive(Debug)]
enum Edit {
    None,
    /// Gives each mapping a condition that is always true.
    When(String),
    /// Puts a mapping first that skips the records which meet a condition that is never true.
    Skip(String),
    /// Appends a mapping with these options for another table.
    OtherTable(String),
}

fn edits() -> Vec<Edit> {
    let mut edits = vec![
        Edit::None,
        Edit::When("value.exists = true".to_owned()),
        Edit::OtherTable("rows = 'value.customer.address', columns.copy = 'row.city'".to_owned()),
        Edit::OtherTable("when.'value.kind' = 'never', columns.copy = 'value.customer'".to_owned()),
    ];
    for (path, value) in FIELDS {
        edits.push(Edit::When(format!("'value.{path}' = '{value}'")));
        edits.push(Edit::Skip(format!("'value.{path}' = 'never'")));
        edits.push(Edit::OtherTable(format!("columns.copy = 'value.{path}'")));
    }
    for path in OBJECTS {
        edits.push(Edit::When(format!("'value.{path}'.exists = true")));
        edits.push(Edit::Skip(format!("'value.{path}'.exists = false")));
        edits.push(Edit::Skip(format!("'value.{path}.test' = true")));
    }
    edits
}

impl Layout {
    fn record(&self) -> Datum {
        let text = |text: &str| Datum::Text(text.to_owned());
        let address = Datum::record([("city", text("Ulm"))]);
        let customer = Datum::record([("country", text("DE")), ("address", address)]);
        let mut record =
            Datum::record([("id", Datum::Integer(1)), ("kind", text("order")), ("customer", customer)]);

        if self.has_cart {
            let line =
                Datum::record([("item", text("oar")), ("gift", Datum::record([("note", text("Ahoy"))]))]);
            record.add_field(&[], "cart", &Datum::record([("lines", Datum::List(vec![line; 2]))]));
        }
        record
    }

    /// Returns the mappings as the elements of a TOML array.
    fn edited(&self, policy: &str, edit: &Edit) -> String {
        let when = match edit {
            Edit::When(condition) => format!(", when.{condition}"),
            _ => String::new(),
        };
        let mut mappings =
            Vec::from_iter(self.mappings.iter().map(|options| format!("{{ {options}{policy}{when} }}")));

        match edit {
            Edit::Skip(condition) => mappings.insert(0, format!("{{ mode = 'skip', when.{condition} }}")),
            Edit::OtherTable(options) => mappings.push(format!("{{ table = 'other', {options} }}")),
            Edit::None | Edit::When(_) => {}
        }
        mappings.join(", ")
    }
}

/// What has become of the new field of a record.
#[derive(Debug, PartialEq)]
enum Fate {
    Stored,
    Rejected,
    Dropped,
}

fn fate(mappings: &str, format: Format, record: Datum) -> Fate {
    let options: serde_json::Value = toml::from_str(&format!("table = [{mappings}]")).expect(mappings);
    let options = serde_json::from_str(&options.to_string()).expect(mappings);

    let connector = oncesink_postgres::internal::DRY;
    let tables = offline::tables(TABLES, "tables", connector.dialect()).unwrap();
    let batch = format.batch(&[record]);
    let run = connector.trial(&options, &tables, TOPIC, &Vec::from_iter(batch.records())).expect(mappings);

    match &run.effects[0] {
        Err(SinkError::Bad(bad)) if ["unknown_field", "unread_field"].contains(&bad[0].code()) => {
            Fate::Rejected
        }
        Err(other) => panic!("{mappings}: {other:?}"),
        Ok(effects) if format!("{effects:?}").contains(NEW_VALUE) => Fate::Stored,
        Ok(_) => Fate::Dropped,
    }
}

fn with_new_field(record: &Datum, path: &[String], value: &Datum) -> Datum {
    let mut record = record.clone();
    record.add_field(path, NEW_NAME, value);
    record
}

/// Adds a field to each object of each layout, after each edit, and checks that it is not dropped.
fn assert_nothing_is_dropped(policy: &str) {
    let text = Datum::Text(NEW_VALUE.to_owned());
    let values = [Datum::record([("inner", text.clone())]), Datum::List(vec![text.clone()]), text];
    let formats = [Format::Json, Format::Json, Format::Json, Format::Connect, Format::Avro, Format::Protobuf];
    let mut random = SeededRandom::new(1);

    let mut losses = Vec::new();
    for layout in &LAYOUTS {
        let original = layout.record();
        for edit in edits() {
            // The law would hold trivially if the record were bad without the new field.
            let mappings = layout.edited(policy, &edit);
            assert_eq!(fate(&mappings, Format::Json, original.clone()), Fate::Dropped, "{mappings}");

            for path in original.record_paths() {
                let format = random.choose(&formats);
                let record = with_new_field(&original, &path, &values[random.index(values.len())]);

                if fate(&mappings, format, record) == Fate::Dropped {
                    losses.push(format!("in value.{}, {format:?}, {edit:?}: {mappings}", path.join(".")));
                }
            }
        }
    }
    assert!(losses.is_empty(), "{} fields:\n{}", losses.len(), losses.join("\n"));
}

#[test]
fn a_new_field_is_stored_or_rejected_after_every_neutral_edit() {
    POLICIES.into_iter().for_each(assert_nothing_is_dropped);
}

/// Mappings that drop a new field of the object `customer` in silence.
const EXCEPTIONS: [&str; 6] = [
    // The record is skipped.
    "{ mode = 'skip', when.'value.kind' = 'order' }, { table = 'flat', flatten = '_', unknown_fields = 'error' }",
    // The record is a delete.
    "{ table = 'flat', flatten = '_', key_from = 'value', delete_when.'value.kind' = 'order', unknown_fields = 'error' }",
    // The object is excluded, whether or not it is outside the rows.
    "{ table = 'orders', when.'value.customer.country' = 'DE', exclude = ['customer', 'cart'], unknown_fields = 'error' }",
    "{ table = 'items', rows = 'value.cart.lines', when.'value.customer.country' = 'DE', columns.id = 'value.id', \
           exclude = ['kind', 'customer', 'gift'], unknown_fields = 'error' }",
    // The object is the row of a mapping that ignores unknown fields.
    "{ table = 'flat', flatten = '_', exclude = ['cart'], unknown_fields = 'error' }, \
     { table = 'other', rows = 'value.customer', columns.copy = 'row.country', unknown_fields = 'ignore' }",
    // The mapping ignores all unknown fields.
    "{ table = 'orders', when.'value.customer.country' = 'DE', unknown_fields = 'ignore' }",
];

#[test]
fn skips_deletes_and_options_drop_a_new_field_in_silence() {
    let original = LAYOUTS[2].record();
    for mappings in EXCEPTIONS {
        let record = with_new_field(&original, &["customer".to_owned()], &Datum::Text(NEW_VALUE.to_owned()));
        assert_eq!(fate(mappings, Format::Json, record), Fate::Dropped, "{mappings}");
    }
}

#[test]
fn the_envelope_of_a_change_event_may_have_new_fields() {
    let text = |text: &str| Datum::Text(text.to_owned());
    let event = Datum::record([
        ("op", text("c")),
        ("source", Datum::record([("table", text("orders"))])),
        ("after", Datum::record([("id", Datum::Integer(1))])),
    ]);
    let mappings = "{ table = 'orders', format = 'debezium', key_from = 'value', when.'value.source.table' = 'orders', \
                      unknown_fields = 'error' }";

    for path in event.record_paths() {
        let expected = if path == ["after"] { Fate::Rejected } else { Fate::Dropped };
        assert_eq!(
            fate(mappings, Format::Json, with_new_field(&event, &path, &text(NEW_VALUE))),
            expected,
            "{path:?}"
        );
    }
}

#[test]
fn an_object_that_a_column_reads_is_dropped_with_a_record_that_has_no_rows() {
    let customer = Datum::record([(NEW_NAME, Datum::Text(NEW_VALUE.to_owned()))]);
    let record =
        Datum::record([("customer", customer), ("lines", Datum::EmptyList(Box::new(Datum::Integer(0))))]);
    let mappings = "{ table = 'items', rows = 'value.lines', columns.rest = 'value.customer', unknown_fields = 'error' }";

    assert_eq!(fate(mappings, Format::Json, record), Fate::Dropped);
}
