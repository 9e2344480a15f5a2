//! With `optional = true` on a table mapping, records that omit their nulls give the rows of records that send
//! them.

use super::equivalent_mappings::{ALTERNATIVES, COMPUTED, FLATTENED};
use super::history::{Change, Order};
use super::last_record::{EVENTS, LINES, rows_of_lines};
use super::replay::{PATHS, Row, Subject, assert_rows, cell, last, latest};
use crate::harness::{TestDatabase, on_all};
use crate::mapping::formats::encode::Format;

on_all!(
    omitted_nulls_give_the_rows_of_sent_nulls,
    an_omitted_null_keeps_a_value_only_where_the_manual_says_so,
    without_the_option_an_omitted_null_keeps_every_value,
);

const OPTIONAL: &str = "optional = true";
const OMITTING: [Format; 2] = [Format::JsonWithoutNulls; 2];

const EXCEPTIONS: [Subject; 4] = [
    // A column that has a default is not covered.
    Subject {
        table: "with_default",
        columns: "id integer PRIMARY KEY, name varchar(9) DEFAULT 'nobody', city text",
        options: "mode = 'upsert'
            delete = 'tombstone'
            columns.city = 'value.address.city'",
        value: Change::plain,
        rows: |orders| {
            vec![vec![cell(latest(orders, |order| order.name).or(Some("nobody"))), cell(last(orders).city())]]
        },
    },
    // A column's own setting wins.
    Subject {
        table: "own_setting",
        columns: "id integer PRIMARY KEY, name text, city text",
        options: "mode = 'upsert'
            delete = 'tombstone'
            columns = { name = { optional = false }, city = 'value.address.city' }",
        value: Change::plain,
        rows: row_with_latest_name,
    },
    // A column that another mapping of the sink names is left alone.
    Subject {
        table: "two_writers",
        columns: "id integer PRIMARY KEY, name text, city text",
        options: "mode = 'upsert'
            delete = 'tombstone'
            columns.city = 'value.address.city'

            [[tables.two_writers]]
            when.'header.type' = 'renamed'
            mode = 'upsert'
            delete = 'none'
            by_name = false
            columns.name = 'value.new_name'",
        value: Change::plain,
        rows: row_with_latest_name,
    },
    // The option covers columns, so an omitted array replaces no rows.
    Subject {
        rows: |orders| {
            latest(orders, |order| order.lines.as_ref().map(|_| rows_of_lines(order))).unwrap_or_default()
        },
        ..LINES
    },
];

fn row_with_latest_name(orders: &[Order]) -> Vec<Row> {
    vec![vec![cell(latest(orders, |order| order.name)), cell(last(orders).city())]]
}

async fn omitted_nulls_give_the_rows_of_sent_nulls<D: TestDatabase>() {
    let formats = [Format::JsonWithoutNulls, Format::Json, Format::JsonWithoutNulls];
    assert_rows::<D>(&[PATHS, FLATTENED, COMPUTED, ALTERNATIVES, EVENTS], OPTIONAL, &formats).await;
}

async fn an_omitted_null_keeps_a_value_only_where_the_manual_says_so<D: TestDatabase>() {
    assert_rows::<D>(&EXCEPTIONS, OPTIONAL, &OMITTING).await;
}

async fn without_the_option_an_omitted_null_keeps_every_value<D: TestDatabase>() {
    let rows = |orders: &[Order]| {
        vec![vec![
            cell(latest(orders, |order| order.name)),
            cell(latest(orders, Order::city)),
            cell(latest(orders, Order::storey)),
        ]]
    };

    let subjects =
        [PATHS, FLATTENED, COMPUTED, ALTERNATIVES, EVENTS].map(|subject| Subject { rows, ..subject });
    assert_rows::<D>(&subjects, "", &OMITTING).await;
}
