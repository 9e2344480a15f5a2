//! Tests batch encoding against an in-memory table. Applying a batch must equal applying its records one by
//! one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use oncesink_engine::{Batch, Part, Reason, SinkError, SliceBuilder, TopicPartition};
use proptest::prelude::*;

use crate::batch::changes::{Changes, SelectedRows};
use crate::batch::encode::{EncodedBatch, SinkMappings};
use crate::batch::equal_keys::EqualKeys;
use crate::config::{ConfiguredTableMappings, TableSinkConfig};
use crate::dialect::mode::Mode;
use crate::map::mapping::Mapping;
use crate::table::column::{AcceptedValueKind, Cell, Column, Table};
use crate::value::{ColumnReadOptions, ConversionError};
use oncesink_engine::Account;

/// An in-memory table with the columns `id`, `a`, `b` and `p`. If `cascades` is set, deleting a row also
/// deletes the rows whose `p` refers to it.
#[derive(Debug)]
struct MemoryTable {
    columns: Vec<Column>,
    cascades: bool,
}

const ID: usize = 0;
const P: usize = 3;

impl MemoryTable {
    fn new(cascades: bool) -> Self {
        let columns = ["id", "a", "b", "p"].map(|name| Column {
            name: name.to_owned(),
            type_name: "number".to_owned(),
            takes: AcceptedValueKind::Plain,
            not_null: name == "id",
            required: name == "id",
            insert_only: false,
            insertable: true,
            updatable: true,
        });
        Self { columns: columns.into(), cascades }
    }
}

impl Table for MemoryTable {
    fn display(&self) -> String {
        "t".to_owned()
    }

    fn columns(&self) -> &[Column] {
        &self.columns
    }

    fn encode(
        &self,
        _: usize,
        cell: Cell<'_>,
        _: &ColumnReadOptions,
        out: &mut Vec<u8>,
    ) -> Result<(), ConversionError> {
        match cell {
            Cell::Json(raw) => out.extend_from_slice(raw.as_bytes()),
            Cell::Bytes(_) => return Err(ConversionError::new(Reason::WrongType, "bytes")),
        }
        Ok(())
    }

    /// Treats 1 and 1.0 as the same key.
    fn key_form(&self, _: usize, encoded: &[u8], out: &mut Vec<u8>) {
        out.extend_from_slice(encoded.strip_suffix(b".0").unwrap_or(encoded));
    }

    fn check_key(&self, _: &[usize]) -> Result<(), String> {
        Ok(())
    }

    fn deletes_reach_other_rows(&self) -> bool {
        self.cascades
    }

    fn json_types(&self) -> &'static str {
        "none"
    }
}

/// The change that a test record makes to its key.
#[derive(Clone, Debug)]
enum KeyChange {
    Delete,
    /// Sets the given non-key columns. `None` sets a column to NULL.
    Put(BTreeMap<usize, Option<u8>>),
}

#[derive(Clone, Debug)]
struct TestRecord {
    partition: i32,
    key: u8,
    /// Whether the key is written with a fraction, as in 1.0.
    long: bool,
    change: KeyChange,
}

type Row = BTreeMap<usize, Option<String>>;
type Rows = BTreeMap<String, Row>;
type RecordPositions = BTreeSet<(usize, i64)>;

fn key_of(text: &str) -> String {
    text.strip_suffix(".0").unwrap_or(text).to_owned()
}

fn batch(steps: &[TestRecord], without: &RecordPositions) -> Batch {
    let parts = (0..2).map(|partition| {
        let mut slice = SliceBuilder::new(TopicPartition::new("t", partition), 0);
        for (offset, step) in steps.iter().filter(|step| step.partition == partition).enumerate() {
            if without.contains(&(partition as usize, offset as i64)) {
                continue;
            }
            let key = format!("{}{}", step.key, if step.long { ".0" } else { "" });
            let value = match &step.change {
                KeyChange::Delete => None,
                KeyChange::Put(fields) => {
                    let field = |(column, value): (&usize, &Option<u8>)| {
                        let value = value.map_or("null".to_owned(), |value| value.to_string());
                        format!("\"{}\":{value}", ["id", "a", "b", "p"][*column])
                    };
                    Some(format!("{{{}}}", fields.iter().map(field).collect::<Vec<_>>().join(",")))
                }
            };
            slice.push(
                offset as i64,
                None,
                None,
                Some(key.as_bytes()),
                value.as_deref().map(str::as_bytes),
                [],
            );
        }
        Part::whole(Arc::new(slice.build()))
    });
    Batch::new(parts.collect())
}

fn delete(rows: &mut Rows, key: &str, cascades: bool) {
    if rows.remove(key).is_none() || !cascades {
        return;
    }
    let children = rows.iter().filter(|(_, row)| row.get(&P).and_then(Option::as_deref) == Some(key));
    let children: Vec<String> = children.map(|(child, _)| child.clone()).collect();
    children.iter().for_each(|child| delete(rows, child, cascades));
}

fn put(rows: &mut Rows, mode: Mode, key: &str, cells: Row) {
    match mode {
        Mode::InsertIgnore if rows.contains_key(key) => {}
        // An update does not create a row. Its records are reported as missing their row.
        Mode::Update if !rows.contains_key(key) => {}
        _ => rows.entry(key.to_owned()).or_default().extend(cells),
    }
}

/// Applies the records one by one, and returns the positions of those that update a missing row.
fn one_by_one(steps: &[TestRecord], mode: Mode, cascades: bool, rows: &mut Rows) -> RecordPositions {
    let mut bad = RecordPositions::new();
    for partition in 0..2 {
        for (offset, step) in steps.iter().filter(|step| step.partition == partition).enumerate() {
            let key = step.key.to_string();
            match &step.change {
                KeyChange::Delete => delete(rows, &key, cascades),
                KeyChange::Put(_) if mode == Mode::Update && !rows.contains_key(&key) => {
                    bad.insert((partition as usize, offset as i64));
                }
                KeyChange::Put(fields) => {
                    let cells = fields.iter().map(|(c, v)| (*c, v.map(|v| v.to_string()))).collect();
                    put(rows, mode, &key, cells);
                }
            }
        }
    }
    bad
}

/// Applies changes as a connector would. If updated rows are missing, it stops before it changes any row and
/// returns their records.
fn apply(changes: &Changes, mode: Mode, cascades: bool, rows: &mut Rows) -> RecordPositions {
    let key_at = |chosen: &SelectedRows<'_>, nth: usize| {
        let at = chosen.group.columns.binary_search(&ID).unwrap();
        key_of(std::str::from_utf8(chosen.cells(nth).nth(at).unwrap().unwrap()).unwrap())
    };
    let missing = |rows: &Rows, chosen: &SelectedRows<'_>| -> RecordPositions {
        let lacks = |nth: &usize| !rows.contains_key(&key_at(chosen, *nth));
        let of = |nth: usize| chosen.sources[nth].iter().map(|at| (at.part, at.offset));
        (0..chosen.sources.len()).filter(lacks).flat_map(of).collect()
    };
    let bad = missing(rows, &changes.changed_before_deletes());
    if !bad.is_empty() {
        return bad;
    }
    let deletes = changes.deletes();
    (0..deletes.len()).for_each(|nth| delete(rows, &key_at(&deletes, nth), cascades));
    let bad: RecordPositions = changes.groups().flat_map(|chosen| missing(rows, &chosen)).collect();
    if !bad.is_empty() {
        return bad;
    }
    for chosen in changes.groups() {
        for nth in 0..chosen.len() {
            let text = |cell: Option<&[u8]>| cell.map(|cell| String::from_utf8(cell.to_vec()).unwrap());
            let cells = chosen.group.columns.iter().copied().zip(chosen.cells(nth).map(text));
            let cells = cells.filter(|(column, _)| *column != ID).collect();
            put(rows, mode, &key_at(&chosen, nth), cells);
        }
    }
    bad
}

fn mappings(mode: Mode, cascades: bool) -> SinkMappings {
    let delete = if mode.folds() { r#","delete":"tombstone""# } else { "" };
    let keys = format!(r#"{{"mode":"{}","key":["id"]{delete}}}"#, mode.name());
    let mut mappings = SinkMappings::default();
    mappings.add("t", mapping(&keys, cascades));
    mappings
}

/// Compiles a table mapping for the topic `t` from its options in JSON.
fn mapping(keys: &str, cascades: bool) -> Mapping {
    let keys: ConfiguredTableMappings =
        serde_json::from_str(&format!(r#"{{"tables":{{"t":{keys}}}}}"#)).unwrap();
    Mapping::compile(keys.sections("t").remove(0).1, Arc::new(MemoryTable::new(cascades))).unwrap()
}

/// Applies the whole batch, and retries without the bad records as they are found. Returns the rows and the
/// bad records.
fn folded(steps: &[TestRecord], mode: Mode, cascades: bool, before: &Rows) -> (Rows, RecordPositions) {
    let mappings = mappings(mode, cascades);
    let mut bad = RecordPositions::new();
    loop {
        let batch = batch(steps, &bad);
        let planned = match mappings.encode(&batch) {
            Ok(planned) => planned,
            Err(SinkError::Bad(found)) => {
                bad.extend(found.iter().map(|bad| (bad.place.partition as usize, bad.offset)));
                continue;
            }
            Err(error) => panic!("{error}"),
        };
        assert_eq!(planned.written.total().total(), batch.len(), "every record must be counted");
        let mut rows = before.clone();
        let missing: RecordPositions = planned
            .targets
            .iter()
            .map(|(_, changes)| apply(changes, mode, cascades, &mut rows))
            .find(|missing| !missing.is_empty())
            .unwrap_or_default();
        if missing.is_empty() {
            return (rows, bad);
        }
        bad.extend(missing);
    }
}

fn steps() -> impl Strategy<Value = Vec<TestRecord>> {
    let fields = proptest::collection::btree_map(1..4_usize, proptest::option::of(0..5_u8), 0..=3);
    let change = prop_oneof![1 => Just(KeyChange::Delete), 2 => fields.prop_map(KeyChange::Put)];
    let step = (0..2_i32, 0..5_u8, any::<bool>(), change)
        .prop_map(|(partition, key, long, change)| TestRecord { partition, key, long, change });
    proptest::collection::vec(step, 0..24)
}

proptest! {
    #[test]
    fn what_a_batch_comes_to_equals_its_records_one_by_one(
        mut steps in steps(),
        mode in prop_oneof![Just(Mode::Upsert), Just(Mode::Update), Just(Mode::InsertIgnore)],
        cascades in any::<bool>(),
    ) {
        if !mode.folds() {
            steps.retain(|step| matches!(step.change, KeyChange::Put(_)));
        }
        let before: Rows = (0..3).map(|key: u8| (key.to_string(), Row::from([(1, Some("9".to_owned()))]))).collect();
        let mut expected = before.clone();
        let expected_bad = one_by_one(&steps, mode, cascades, &mut expected);
        let (rows, bad) = folded(&steps, mode, cascades, &before);
        prop_assert_eq!(bad, expected_bad);
        prop_assert_eq!(rows, expected);
    }
}

/// Encodes a batch of keys and values in partition 0.
fn changes_of(keys: &str, records: &[(Option<&str>, Option<&str>)]) -> Result<EncodedBatch, SinkError> {
    changes_where(keys, records, &EqualKeys::default())
}

/// Encodes a batch for a database that considers the keys in `same` equal.
fn changes_where(
    keys: &str,
    records: &[(Option<&str>, Option<&str>)],
    same: &EqualKeys,
) -> Result<EncodedBatch, SinkError> {
    let mut mappings = SinkMappings::default();
    mappings.add("t", mapping(keys, false));
    let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 0);
    for (offset, (key, value)) in records.iter().enumerate() {
        let header = [(b"h".as_slice(), Some(b"\xff".as_slice()))];
        slice.push(offset as i64, None, None, key.map(str::as_bytes), value.map(str::as_bytes), header);
    }
    mappings.encode_same(&Batch::new(vec![Part::whole(Arc::new(slice.build()))]), same)
}

/// Returns the cells of the rows that remain after folding, as text.
fn rows_of(planned: &EncodedBatch) -> Vec<Vec<String>> {
    let changes = planned.targets.iter().flat_map(|(_, changes)| changes.groups());
    let text = |cell: Option<&[u8]>| String::from_utf8_lossy(cell.unwrap_or_default()).into_owned();
    changes
        .flat_map(|chosen| (0..chosen.len()).map(move |row| chosen.cells(row).map(text).collect()))
        .collect()
}

#[test]
fn a_row_keeps_the_spelling_of_its_key_that_it_was_made_with() {
    let keys = r#"{"mode":"upsert","key":["id"],"key_from":"value","delete":"none"}"#;
    let values = [r#"{"id":1.0,"a":1}"#, r#"{"id":1,"a":2}"#, r#"{"id":1,"b":3}"#];
    let planned = changes_of(keys, &values.map(|value| (None, Some(value)))).unwrap();
    assert_eq!(rows_of(&planned), [["1.0", "2", "3"]]);
}

#[test]
fn keys_that_the_database_takes_for_one_are_one() {
    let keys = r#"{"mode":"upsert","key":["id"],"delete":"tombstone"}"#;
    let key = |id: &[u8]| [&(id.len() as u32).to_be_bytes(), id].concat();
    let mut same = EqualKeys::default();
    assert!(same.is_empty());
    same.add(0, &key(b"7"), &key(b"2"));
    let put = |id: &'static str, a: &'static str| (Some(id), Some(a));
    let records = [put("2", r#"{"a":1,"b":1}"#), put("7", r#"{"a":2}"#), put("3", r#"{"a":3}"#)];
    let planned = changes_where(keys, &records, &same).unwrap();
    let mut rows = rows_of(&planned);
    rows.sort();
    assert_eq!(rows, [vec!["2", "2", "1"], vec!["3", "3"]]);
    assert_eq!(rows_of(&changes_of(keys, &records).unwrap()).len(), 3);
    let planned = changes_where(keys, &[put("2", r#"{"a":1}"#), (Some("7"), None)], &same).unwrap();
    assert_eq!((rows_of(&planned).len(), planned.written.total().deleted), (0, 1));
}

#[test]
fn a_record_that_deletes_is_read_for_its_key_only() {
    let keys = r#"{"mode":"upsert","key":["id"],"delete":"tombstone","columns":{"a":"header.h"}}"#;
    let planned = changes_of(keys, &[(Some("1"), None)]).unwrap();
    assert_eq!(planned.written.total().deleted, 1);
    assert!(changes_of(keys, &[(Some("1"), Some("{}"))]).is_err(), "the header is no text");
}

#[test]
fn a_preview_says_of_a_record_that_deletes_what_a_batch_does() {
    let keys = r#"{"mode":"upsert","key":["id"],"delete":"tombstone"}"#;
    let mut mappings = SinkMappings::default();
    mappings.add("t", mapping(keys, false));
    let reason = |error| match error {
        SinkError::Bad(bad) => bad[0].reason,
        error => panic!("{error}"),
    };
    for (key, bad) in
        [(None, Some(Reason::NoKey)), (Some("null"), Some(Reason::NullInKey)), (Some("1"), None)]
    {
        let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 0);
        slice.push(0, None, None, key.map(str::as_bytes), None, []);
        let batch = Batch::new(vec![Part::whole(Arc::new(slice.build()))]);
        let previewed = mappings.preview(&batch.records().next().unwrap()).err().map(reason);
        assert_eq!((mappings.encode(&batch).err().map(reason), previewed), (bad, bad), "{key:?}");
    }
}

#[test]
fn key_from_value_names_fields_also_where_others_are_not_found_by_name() {
    let keys = r#"{"mode":"upsert","key":["id"],"key_from":"value","delete":"none","by_name":false,"columns":{"a":"value.x"}}"#;
    let planned = changes_of(keys, &[(None, Some(r#"{"id":1,"x":2}"#))]).unwrap();
    assert_eq!(planned.targets[0].1.groups().next().unwrap().group.columns, [0, 1]);
}

#[test]
fn a_null_beside_a_key_is_another_key() {
    let keys = r#"{"mode":"upsert","key":["id"],"delete":"none"}"#;
    let error = changes_of(keys, &[(Some("1"), Some(r#"{"id":null}"#))]).unwrap_err();
    assert!(matches!(&error, SinkError::Bad(bad) if bad[0].reason == Reason::Rejected), "{error}");
    assert!(changes_of(keys, &[(Some("1"), Some(r#"{"id":1.0}"#))]).is_ok());
}

#[test]
fn without_a_key_rows_of_several_shapes_keep_the_order_of_their_records() {
    let values = [r#"{"id":1}"#, r#"{"id":2,"a":1}"#, r#"{"id":2}"#].map(|value| (None, Some(value)));
    let planned = changes_of(r#"{"mode":"insert-ignore"}"#, &values).unwrap();
    let order: Vec<_> =
        planned.targets[0].1.in_order().map(|(group, row)| (group.columns.len(), row)).collect();
    assert_eq!(order, [(1, 0), (2, 0), (1, 1)]);
}

#[test]
fn the_outlook_counts_fields_that_go_somewhere() {
    let mut mappings = SinkMappings::default();
    let keys = r#"{"mode":"upsert","key":["id"],"delete":"none","columns":{"a":"value.x"}}"#;
    mappings.add("t", mapping(keys, false));
    let outlook = mappings.outlook("t", &["id", "x", "b", "z"]).unwrap();
    assert_eq!((outlook.known, outlook.way.as_str()), (3, "mode upsert, key (id)"));
    assert_eq!(mappings.outlook("u", &[]), None);
}

#[test]
fn a_delete_has_its_key_columns_in_the_tables_order_whatever_the_files() {
    let keys = r#"{"mode":"upsert","key":["b","id"],"delete":"tombstone"}"#;
    let planned = changes_of(keys, &[(Some(r#"{"b":2,"id":1}"#), None)]).unwrap();
    let deletes = planned.targets[0].1.deletes();
    assert_eq!(deletes.group.columns, [0, 2]);
    assert_eq!(deletes.cells(0).collect::<Vec<_>>(), [Some(b"1".as_slice()), Some(b"2")]);
}

/// What errors and field reports say about records, and what becomes of their unread fields.
mod diagnostics {
    use super::*;

    fn one(keys: &str, key: Option<&str>, value: &str) -> oncesink_engine::BadRecord {
        match changes_of(keys, &[(key, Some(value))]) {
            Err(SinkError::Bad(bad)) => bad[0].clone(),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn all_that_is_wrong_with_a_records_fields_is_told_at_once() {
        let bad = one("{}", None, r#"{"A":1,"x":{"y":2},"b":null}"#);
        assert_eq!((bad.reason, bad.column.as_deref()), (Reason::UnknownField, Some("A")));
        assert_eq!(
            bad.message,
            "fields \"A\", \"x\" have no column in t (it has a; names are compared exactly: write columns.a = \"value.A\", \
             or set names = \"ignore-case\"); \
             field \"id\" is missing, and column t.id is NOT NULL without a default"
        );
        let bad = one("{}", None, r#"{"id":1,"x":1}"#);
        assert_eq!(bad.message, "field \"x\" has no column in t");
    }

    #[test]
    fn a_field_whose_column_is_filled_from_elsewhere_is_explained() {
        let bad = one(r#"{"columns":{"id":"key.id"}}"#, Some(r#"{"id":1}"#), r#"{"id":1}"#);
        assert!(bad.message.contains("(column id is filled by columns.id instead;"), "{}", bad.message);
    }

    #[test]
    fn what_a_path_leaves_of_an_object_is_a_field_like_any_other() {
        let keys = |words: &str| format!(r#"{{"columns":{{"a":"value.customer.id"}}{words}}}"#);
        let value = r#"{"id":1,"customer":{"id":7,"name":"Zoe"}}"#;
        let bad = one(&keys(r#","unknown_fields":"error""#), None, value);
        assert_eq!((bad.reason, bad.column.as_deref()), (Reason::UnknownField, Some("customer.name")));
        assert_eq!(one(&keys(""), None, value).reason, Reason::UnreadField);

        let planned = changes_of(&keys(r#","unknown_fields":"ignore""#), &[(None, Some(value))]).unwrap();
        assert_eq!(rows_of(&planned), [["1", "7"]]);
    }

    #[test]
    fn a_large_value_is_not_copied_for_each_small_change_behind_it() {
        let value = format!(r#"[{{"a":"{}"}}{}]"#, "x".repeat(10_000), r#",{"b":1}"#.repeat(500));
        let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 0);
        slice.push(0, None, None, Some(b"1"), Some(value.as_bytes()), []);
        let planned = mappings(Mode::Upsert, false)
            .encode(&Batch::new(vec![Part::whole(Arc::new(slice.build()))]))
            .unwrap();
        let held: Vec<usize> =
            planned.targets[0].1.groups().map(|chosen| chosen.group.bytes().len()).collect();
        assert!(matches!(held[..], [10_000..11_000]), "{held:?}");
    }

    #[test]
    fn a_mode_by_key_needs_a_key_or_a_primary_key() {
        let section = serde_json::from_str(r#"{"mode":"upsert","delete":"none"}"#).unwrap();
        let error = Mapping::compile(section, Arc::new(MemoryTable::new(false))).unwrap_err().text;
        assert!(error.contains("table t has no primary key"), "{error}");
    }

    #[test]
    fn envelopes_of_other_programs_are_named() {
        for (value, words) in [
            (
                r#"{"before":null,"after":{"id":1},"source":{},"op":"c"}"#,
                "a Debezium change event; set format = \"debezium\"",
            ),
            (r#"{"schema":null,"payload":{"before":null,"after":{},"op":"c"}}"#, "set format = \"debezium\""),
            ("\0\0\0\0\u{7}\u{2}abc", "it begins with a schema id (7), as Avro"),
        ] {
            let bad = one("{}", None, value);
            assert!(bad.message.contains(words), "{}", bad.message);
        }
    }

    /// Returns the report on which field paths these records have.
    fn account(keys: &str, records: &[(Option<&str>, &str)]) -> Account {
        let mut mappings = SinkMappings::default();
        mappings.add("t", mapping(keys, false));
        let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 0);
        for (offset, (key, value)) in records.iter().enumerate() {
            let header = [(b"trace".as_slice(), Some(b"1".as_slice()))];
            slice.push(offset as i64, None, None, key.map(str::as_bytes), Some(value.as_bytes()), header);
        }
        let batch = Batch::new(vec![Part::whole(Arc::new(slice.build()))]);
        mappings.account("t", &batch.records().collect::<Vec<_>>()).unwrap()
    }

    #[test]
    fn a_place_that_no_record_has_is_told_with_what_stands_there_instead() {
        let zoe = r#"{"id":1,"customer":{"id":1,"name":"Zoe","address":{"city":"Ulm"}},"lines":[1]}"#;
        let records = [(Some(r#"{"tenant":{"id":4}}"#), zoe), (Some("7"), r#"{"id":2,"customer":null}"#)];
        for (path, reported) in [
            ("value.customer.id", "value.customer.id in 1 of 2"),
            (
                "value.customer.nmae",
                "value.customer.nmae is in none of 2 records; customer has id, name, address; did you mean name?",
            ),
            (
                "value.customer.address.town",
                "value.customer.address.town is in none of 2 records; address has city",
            ),
            (
                "value.custmer.id",
                "value.custmer.id is in none of 2 records; the value has id, customer, lines; did you mean customer?",
            ),
            ("value.lines.qty", "value.lines.qty is in none of 2 records; lines is an array"),
            ("key.tenant.nr", "key.tenant.nr is in none of 2 records; tenant has id"),
            ("header.trcae", "header.trcae is in none of 2 records; a record has trace; did you mean trace?"),
            ("header.trace", "header.trace in 2 of 2"),
        ] {
            let account = account(&format!(r#"{{"columns":{{"a":"{path}"}}}}"#), &records);
            let places: Vec<String> = account.places.iter().map(ToString::to_string).collect();
            assert_eq!(places, [reported]);
        }
        assert_eq!(account(r#"{"columns":{"a":"offset","b":{"constant":1}}}"#, &records).places, []);
        assert_eq!(
            account(r#"{"columns":{"a":"value.x"}}"#, &[]).remarks(),
            [],
            "nothing follows from no record"
        );
    }

    #[test]
    fn the_unread_rest_of_an_object_in_the_key_is_reported_by_default() {
        let records = [(Some(r#"{"tenant":{"id":1,"name":"Zoe"}}"#), r#"{"id":1}"#)];
        let left_out = |words: &str| {
            account(&format!(r#"{{"columns":{{"a":"key.tenant.id"}}{words}}}"#), &records).left_out
        };
        assert_eq!(left_out(""), ["key.tenant.name"]);
        assert_eq!(left_out(r#","unknown_fields":"ignore""#), Vec::<String>::new());
    }
}
