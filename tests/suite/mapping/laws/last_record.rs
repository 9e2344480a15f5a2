//! The last record of a key decides its rows, if all records are complete.

use super::history::{Address, Change, Line, Order};
use super::replay::{EXPLICIT_NULLS, FORMATS, PATHS, Row, Subject, assert_rows, cell, last, latest};
use crate::harness::{TestDatabase, on_all};

on_all!(the_last_record_of_a_key_decides_its_rows, earlier_records_matter_only_if_an_option_keeps_them);

pub(super) const EVENTS: Subject = Subject {
    table: "change_events",
    options: "format = 'debezium'
        columns.address_city = 'row.address.city'
        columns.address_flat_storey = 'value.after.address.flat.storey'",
    value: Change::event,
    ..PATHS
};

const MARKED: Subject = Subject {
    table: "marked",
    options: "key_from = 'value'
        delete_when.'value.gone' = true
        columns.address_city = 'value.address.city'
        columns.address_flat_storey = 'value.address.flat.storey'",
    value: Change::marked,
    ..PATHS
};

pub(super) const LINES: Subject = Subject {
    table: "order_lines",
    columns: "id integer, nr integer, item text, note text, city text, PRIMARY KEY (id, nr)",
    options: "rows = 'value.lines'
        mode = 'replace'
        key = ['id']
        delete = 'tombstone'
        columns = { nr = 'index', note = 'row.gift.note', city = 'value.address.city' }",
    value: Change::plain,
    rows: |orders| rows_of_lines(last(orders)),
};

const REPLACED_ADDRESS: Subject = Subject {
    table: "replaced_address",
    columns: "id integer PRIMARY KEY, city text, storey integer",
    options: "rows = 'value.address'
        mode = 'replace'
        key = ['id']
        delete = 'tombstone'
        columns.storey = 'row.flat.storey'",
    value: Change::plain,
    rows: |orders| last(orders).address.iter().map(row_of_address).collect(),
};

const KEEPING: [Subject; 4] = [
    // With `optional = false`, a null object leaves a NOT NULL column as it is.
    Subject {
        table: "required",
        columns: "id integer PRIMARY KEY, zip integer NOT NULL DEFAULT -1, city text",
        options: "mode = 'upsert'
            delete = 'tombstone'
            columns.zip = { from = 'value.address.zip', optional = false }
            columns.city = { from = 'value.address.city', optional = true }",
        value: Change::plain,
        rows: row_with_latest_zip,
    },
    // The same holds if that column is computed.
    Subject {
        table: "required_computed",
        columns: "id integer PRIMARY KEY, zip integer NOT NULL DEFAULT -1, city text",
        options: "mode = 'upsert'
            delete = 'tombstone'
            columns.zip = { sql = ':code + 0', optional = false }
            columns.code = 'value.address.zip'
            columns.city = { from = 'value.address.city', optional = true }",
        value: Change::plain,
        rows: row_with_latest_zip,
    },
    // With `null_rows = "keep"`, an upsert keeps its row if the object that `rows` names is null.
    Subject {
        table: "upserted_address",
        options: "mode = 'upsert'
            rows = 'value.address'
            null_rows = 'keep'
            delete = 'tombstone'
            columns.storey = { from = 'row.flat.storey', optional = true }",
        rows: |orders| latest_address(orders).into_iter().map(row_of_address).collect(),
        ..REPLACED_ADDRESS
    },
    // With that option, a null above `rows` replaces nothing.
    Subject {
        table: "phones",
        columns: "id integer, nr integer, phone integer, PRIMARY KEY (id, nr)",
        options: "rows = 'value.address.phones'
            null_rows = 'keep'
            mode = 'replace'
            key = ['id']
            delete = 'tombstone'
            columns = { nr = 'index', phone = 'row' }",
        value: Change::plain,
        rows: |orders| {
            let phones = latest_address(orders).into_iter().flat_map(|address| &address.phones);
            phones.enumerate().map(|(nr, phone)| vec![cell(Some(nr)), cell(Some(phone))]).collect()
        },
    },
];

pub(super) fn rows_of_lines(order: &Order) -> Vec<Row> {
    let row = |(nr, line): (usize, &Line)| {
        vec![cell(Some(nr)), cell(line.item), cell(line.gift_note), cell(order.city())]
    };
    order.lines.iter().flatten().enumerate().map(row).collect()
}

fn row_of_address(address: &Address) -> Row {
    vec![cell(address.city), cell(address.flat.as_ref().and_then(|flat| flat.storey))]
}

fn latest_address(orders: &[Order]) -> Option<&Address> {
    latest(orders, |order| order.address.as_ref())
}

fn row_with_latest_zip(orders: &[Order]) -> Vec<Row> {
    let zip = latest_address(orders).map_or(-1, |address| address.zip);
    vec![vec![cell(Some(zip)), cell(last(orders).city())]]
}

async fn the_last_record_of_a_key_decides_its_rows<D: TestDatabase>() {
    assert_rows::<D>(&[PATHS, MARKED], "", &EXPLICIT_NULLS).await;
    assert_rows::<D>(&[EVENTS, LINES, REPLACED_ADDRESS], "", &FORMATS).await;
}

async fn earlier_records_matter_only_if_an_option_keeps_them<D: TestDatabase>() {
    assert_rows::<D>(&KEEPING, "", &FORMATS).await;
}
