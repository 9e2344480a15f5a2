//! Writes histories to a database, and compares its tables with a reference after each batch.

use oncesink::Part;
use oncesink_test_support::database::Session;

use super::history::{self, Change, Lives, Order};
use crate::harness::TestDatabase;
use crate::harness::writer::{Distance, Settings, Writer, migrate};
use crate::mapping::formats::datum::Datum;
use crate::mapping::formats::encode::Format;

/// The formats that send their nulls.
pub(super) const FORMATS: [Format; 4] = [Format::Json, Format::Connect, Format::Avro, Format::Protobuf];

/// The formats in which a null object is explicit. An unset Protobuf message needs the option `optional`.
pub(super) const EXPLICIT_NULLS: [Format; 3] = [Format::Json, Format::Connect, Format::Avro];

/// The values of a row, without its ID.
pub(super) type Row = Vec<Option<String>>;

/// A table and a topic of the same name, with the mapping between them and the rows that it must give.
#[derive(Clone, Copy)]
pub(super) struct Subject {
    pub(super) table: &'static str,
    /// The definitions of the columns. The first is `id`.
    pub(super) columns: &'static str,
    /// The options of the mapping, as lines of TOML.
    pub(super) options: &'static str,
    pub(super) value: fn(&Change) -> Option<Datum>,
    /// Returns the rows of a key from the orders that it has received since it was last deleted.
    pub(super) rows: fn(&[Order]) -> Vec<Row>,
}

/// Reads the nested fields of an order through their paths.
pub(super) const PATHS: Subject = Subject {
    table: "paths",
    columns: "id integer PRIMARY KEY, name text, address_city text, address_flat_storey integer",
    options: "mode = 'upsert'
        delete = 'tombstone'
        columns.address_city = 'value.address.city'
        columns.address_flat_storey = 'value.address.flat.storey'",
    value: Change::plain,
    rows: row_of_last_order,
};

pub(super) const OPTIONAL_PATHS: Subject = Subject {
    table: "optional_paths",
    options: "mode = 'upsert'
        delete = 'tombstone'
        columns.address_city = { from = 'value.address.city', optional = true }
        columns.address_flat_storey = { from = 'value.address.flat.storey', optional = true }",
    ..PATHS
};

pub(super) fn cell(value: Option<impl ToString>) -> Option<String> {
    value.map(|value| value.to_string())
}

pub(super) fn last(orders: &[Order]) -> &Order {
    orders.last().unwrap()
}

/// Returns a value of the latest order that has it.
pub(super) fn latest<'o, T>(orders: &'o [Order], value: impl Fn(&'o Order) -> Option<T>) -> Option<T> {
    orders.iter().rev().find_map(value)
}

pub(super) fn row_of_last_order(orders: &[Order]) -> Vec<Row> {
    let order = last(orders);
    vec![vec![cell(order.name), cell(order.city()), cell(order.storey())]]
}

impl Subject {
    /// Returns the records of a batch of changes.
    pub(super) fn part(&self, format: Format, first_offset: i64, changes: &[Change]) -> Part {
        let record = |change: &Change| (Some(format!(r#"{{"id":{}}}"#, change.id)), (self.value)(change));
        format.part(self.table, first_offset, changes.iter().map(record))
    }

    /// Returns all rows that the table must have, with their IDs and in order.
    pub(super) fn expected(&self, lives: &Lives) -> Vec<Row> {
        let mut expected = Vec::new();
        for (id, orders) in &lives.0 {
            expected.extend((self.rows)(orders).into_iter().map(|row| [vec![cell(Some(id))], row].concat()));
        }
        expected.sort();
        expected
    }
}

/// Writes one history in each of these formats to the tables of all subjects. Each mapping also gets
/// `common_options`.
pub(super) async fn assert_rows<D: TestDatabase>(
    subjects: &[Subject],
    common_options: &str,
    formats: &[Format],
) {
    let first = D::make("laws").await;
    assert_rows_in(&first, Distance::Near, subjects, common_options, formats).await;

    for &distance in &Distance::all_for(first.url())[1..] {
        assert_rows_in(&D::make("laws").await, distance, subjects, common_options, formats).await;
    }
}

async fn assert_rows_in(
    database: &impl TestDatabase,
    distance: Distance,
    subjects: &[Subject],
    common_options: &str,
    formats: &[Format],
) {
    let mut mappings = String::new();
    for Subject { table, columns, options, .. } in subjects {
        database.execute(&format!("CREATE TABLE {table} ({columns})")).await;
        mappings += &format!("[[tables.{table}]]\nunknown_fields = 'ignore'\n{common_options}\n{options}\n");
    }

    let topics = subjects.iter().map(|subject| subject.table.to_owned()).collect();
    let settings =
        Settings { url: database.url(), is_pooled: false, mappings: &mappings, topics, partitions: 1 };
    migrate(database.url()).await;
    let mut writer = Writer::connect_at(&settings, distance).await.unwrap();
    let mut session = Session::open(database.url()).await.unwrap();

    // Each history continues the previous one, as if the producer had changed its format.
    let mut lives = Lives::default();
    let mut offset = 0;
    for (seed, format) in (0..).zip(formats) {
        for changes in history::batches(seed) {
            let parts = subjects.iter().map(|subject| subject.part(*format, offset, &changes)).collect();
            writer.write_parts(parts).await.unwrap();
            assert_eq!(writer.first_failure, None, "{format:?}, seed {seed}");

            offset += changes.len() as i64;
            lives.apply(&changes);

            for subject in subjects {
                let mut found = session.texts(&format!("SELECT * FROM {}", subject.table)).await;
                found.sort();
                assert_eq!(
                    found,
                    subject.expected(&lives),
                    "{}, {format:?}, seed {seed}: {changes:?}",
                    subject.table
                );
            }
        }
    }
}
