//! The definitions of the workloads.

use std::collections::BTreeMap;

use super::observed::{self, Keys};
use super::{Backlog, PARTITIONS, Row, Workload};

/// The workload with which the others are compared.
pub const PLAIN_UPSERTS: Workload = workload("upserts", |backlog| upserts(backlog, None));

/// All workloads.
pub const ALL: [Workload; 34] = [
    workload("inserts", |backlog| inserts(backlog, None)),
    PLAIN_UPSERTS,
    workload("changes", |backlog| changes(backlog, Stream::Plain)),
    workload("changes_with_toast", |backlog| changes(backlog, Stream::Toast)),
    workload("changes_in_50_tables", |backlog| changes(backlog, Stream::ManyTables)),
    workload("changes_with_cascade", |backlog| changes(backlog, Stream::Cascade)),
    workload("changes_with_unique_email", |backlog| changes(backlog, Stream::UniqueEmail)),
    workload("changes_with_stable_email", |backlog| changes(backlog, Stream::StableEmail)),
    workload("changes_with_soft_deletes", |backlog| changes(backlog, Stream::SoftDeletes)),
    workload("optional_inserts", |backlog| optional(backlog, Write::Insert, None)),
    workload("optional_inserts_with_defaults", |backlog| optional(backlog, Write::Insert, Some(7))),
    workload("optional_insert_ignore", |backlog| optional(backlog, Write::InsertIgnore, Some(7))),
    workload("optional_upserts", |backlog| optional(backlog, Write::Upsert, None)),
    workload("optional_upserts_with_defaults", |backlog| optional(backlog, Write::Upsert, Some(7))),
    workload("optional_upserts_with_newer", |backlog| optional(backlog, Write::Newer, None)),
    workload("optional_updates", |backlog| optional(backlog, Write::Update, None)),
    workload("optional_sums", |backlog| optional(backlog, Write::Sum, None)),
    workload("partial_upserts", |backlog| partial_upserts(backlog, "NOT NULL", UPSERT)),
    workload("partial_upserts_with_check", |backlog| {
        partial_upserts(backlog, "CHECK (email IS NOT NULL)", UPSERT)
    }),
    workload("partial_upserts_with_newer", |backlog| {
        partial_upserts(backlog, "NOT NULL", r#"newer = "amount""#)
    }),
    workload("timestamp_trigger", |backlog| observed::with_timestamps(backlog, Keys::Among(KEYS))),
    workload("audit_trigger", |backlog| observed::with_audit(backlog, Keys::Repeating(5))),
    workload("audit_trigger_with_ten_keys", |backlog| observed::with_audit(backlog, Keys::Among(10))),
    workload("natural_key_with_new_rows", |backlog| observed::by_natural_key(backlog, 0)),
    workload("natural_key_with_mixed_rows", |backlog| observed::by_natural_key(backlog, 50)),
    workload("natural_key_with_existing_rows", |backlog| observed::by_natural_key(backlog, 100)),
    workload("statement", |backlog| statements(backlog, false)),
    workload("upsert_or_statement", |backlog| statements(backlog, true)),
    workload("orders_with_lines", orders),
    workload("inserts_that_violate_a_check", |backlog| inserts(backlog, Some(Rejection::Check))),
    workload("inserts_that_repeat_keys", |backlog| inserts(backlog, Some(Rejection::Unique))),
    workload("upserts_that_violate_a_check", |backlog| upserts(backlog, Some(Rejection::Check))),
    workload("upserts_that_repeat_an_email", |backlog| upserts(backlog, Some(Rejection::Unique))),
    workload("updates_of_missing_rows", |backlog| upserts(backlog, Some(Rejection::MissingRow))),
];

/// The number of keys in a workload that writes by key. They occur in random order.
const KEYS: u64 = 5000;
const OPTIONAL_FIELDS: usize = 12;
pub(super) const ACCOUNT: &str = "id bigint PRIMARY KEY, amount bigint, email varchar(60)";
pub(super) const UPSERT: &str = r#"mode = "upsert", delete = "tombstone""#;
const UPDATE: &str = r#"mode = "update", delete = "tombstone""#;

const fn workload(name: &'static str, fill: fn(&mut Backlog)) -> Workload {
    Workload { name, fill }
}

fn cell(value: impl ToString) -> Option<String> {
    Some(value.to_string())
}

fn number(cell: &Option<String>) -> u64 {
    cell.as_ref().map_or(0, |text| text.parse().expect("a number"))
}

/// Returns the JSON members and the row of an account.
pub(super) fn account(id: u64, amount: u64) -> (String, Row) {
    account_with_email(id, amount, format!("user{id}.{amount}@example.com"))
}

fn account_with_email(id: u64, amount: u64, email: String) -> (String, Row) {
    (format!(r#""id":{id},"amount":{amount},"email":"{email}""#), vec![cell(id), cell(amount), Some(email)])
}

pub(super) fn write_account(backlog: &mut Backlog, id: u64, amount: u64, more_members: &str) {
    let (members, row) = account(id, amount);
    backlog.push(0, id, Some(format!("{{{members}{more_members}}}")));
    backlog.tables[0].insert(id, row);
}

/// Why the database rejects some records.
#[derive(Clone, Copy, PartialEq)]
enum Rejection {
    Check,
    Unique,
    MissingRow,
}

/// Adds a record with a negative amount and with the email address of `account(KEYS, 0)`.
fn write_rejected(backlog: &mut Backlog, id: u64) {
    backlog.push(0, id, Some(format!(r#"{{"id":{id},"amount":-1,"email":"user{KEYS}.0@example.com"}}"#)));
    backlog.dead_letters += 1;
}

/// Either 1 % of the inserts violate a check, or the last tenth repeats earlier keys, or all are valid.
fn inserts(backlog: &mut Backlog, rejection: Option<Rejection>) {
    let check = if rejection == Some(Rejection::Check) { ", CHECK (amount >= 0)" } else { "" };
    backlog.add_table(&format!("{ACCOUNT}{check}"));
    backlog.map_with(r#"mode = "insert""#);
    let last_tenth = backlog.size as u64 * 9 / 10;

    while let Some(n) = backlog.next_number() {
        match rejection {
            Some(Rejection::Check) if backlog.random.chance(1) => write_rejected(backlog, n),
            Some(Rejection::Unique) if n >= last_tenth => write_rejected(backlog, n - last_tenth),
            _ => write_account(backlog, n, n, ""),
        }
    }
}

/// Writes complete rows by key. With a rejection, 1 % of the records are bad. Each of those has a key of its
/// own, so that merging cannot hide it.
fn upserts(backlog: &mut Backlog, rejection: Option<Rejection>) {
    let (constraint, options) = match rejection {
        None => ("", UPSERT),
        Some(Rejection::Check) => (", CHECK (amount >= 0)", UPSERT),
        Some(Rejection::Unique) => (", UNIQUE (email)", UPSERT),
        Some(Rejection::MissingRow) => ("", UPDATE),
    };
    backlog.add_table(&format!("{ACCOUNT}{constraint}"));
    backlog.map_with(options);
    if rejection.is_some() {
        backlog.add_earlier_rows((0..=KEYS).map(|id| (id, account(id, 0).1)));
    }

    while let Some(n) = backlog.next_number() {
        if rejection.is_some() && backlog.random.chance(1) {
            write_rejected(backlog, KEYS + 1 + n);
        } else {
            let id = backlog.random.within(0..KEYS);
            write_account(backlog, id, n, "");
        }
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Stream {
    Plain,
    /// Half of the updates have the placeholder for an unchanged value.
    Toast,
    ManyTables,
    /// A row can have a parent, and a delete removes the descendants of its row. A copy would refuse that,
    /// so the records are plain rows and tombstones.
    Cascade,
    /// The email address has a unique index, and every update changes it.
    UniqueEmail,
    /// The email address has a unique index, and 2 % of the updates change it.
    StableEmail,
    SoftDeletes,
}

/// Generates Debezium events, with nine updates for each delete and its tombstone.
fn changes(backlog: &mut Backlog, stream: Stream) {
    let tables = if stream == Stream::ManyTables { 50 } else { 1 };
    let (definition, options) = match stream {
        Stream::Cascade => (", parent bigint, FOREIGN KEY (parent) REFERENCES t0 (id) ON DELETE CASCADE", ""),
        Stream::UniqueEmail | Stream::StableEmail => (", UNIQUE (email)", ""),
        Stream::SoftDeletes => (", deleted varchar(5)", r#", delete = "soft:deleted""#),
        Stream::Plain | Stream::Toast | Stream::ManyTables => ("", ""),
    };
    (0..tables).for_each(|_| backlog.add_table(&format!("{ACCOUNT}, note text{definition}")));

    if stream == Stream::Cascade {
        backlog.setup.push("CREATE INDEX by_parent ON t0 (parent)".to_owned());
    }
    let is_copy = stream != Stream::Cascade;
    backlog.map_with(&if is_copy { format!(r#"format = "debezium"{options}"#) } else { UPSERT.to_owned() });

    while let Some(n) = backlog.next_number() {
        let table = backlog.random.index(tables);
        let id = backlog.random.within(0..KEYS / tables as u64);
        let rows = &mut backlog.tables[table];
        if backlog.random.chance(10) && n + 1 < backlog.size as u64 {
            match stream {
                Stream::Cascade => delete_with_descendants(rows, id),
                Stream::SoftDeletes => rows.get_mut(&id).into_iter().for_each(|row| row[4] = cell(true)),
                _ => drop(rows.remove(&id)),
            }
            backlog.push(
                table,
                id,
                is_copy.then(|| format!(r#"{{"op":"d","before":{{"id":{id}}},"after":null}}"#)),
            );
            backlog.push(table, id, None);
            continue;
        }

        let keeps_email = stream == Stream::StableEmail && !backlog.random.chance(2);
        let (mut members, mut row) = match rows.get(&id).and_then(|stored| stored[2].clone()) {
            Some(email) if keeps_email => account_with_email(id, n, email),
            _ => account(id, n),
        };
        if let Some(stored) = rows.get(&id).filter(|_| stream == Stream::Toast && backlog.random.chance(50)) {
            members += r#","note":"__debezium_unavailable_value""#;
            row.push(stored[3].clone());
        } else {
            members += &format!(r#","note":"note {n}""#);
            row.push(Some(format!("note {n}")));
        }

        if stream == Stream::Cascade {
            let parent = parent_of(id).filter(|parent| rows.contains_key(parent)).and_then(cell);
            members += &format!(r#","parent":{}"#, parent.as_deref().unwrap_or("null"));
            row.push(parent);
        } else if stream == Stream::SoftDeletes {
            row.push(cell(false));
        }

        rows.insert(id, row);
        let row = format!("{{{members}}}");
        let value = if is_copy { format!(r#"{{"op":"u","before":null,"after":{row}}}"#) } else { row };
        backlog.push(table, id, Some(value));
    }
}

/// The difference between the keys of a row and its parent. Both keys belong to the same partition.
const PARENT_DISTANCE: u64 = 250 * PARTITIONS as u64;

fn parent_of(id: u64) -> Option<u64> {
    id.checked_sub(PARENT_DISTANCE)
}

fn delete_with_descendants(rows: &mut BTreeMap<u64, Row>, id: u64) {
    rows.remove(&id);
    let child = id + PARENT_DISTANCE;
    if rows.get(&child).is_some_and(|row| row[4].is_some()) {
        delete_with_descendants(rows, child);
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Write {
    Insert,
    InsertIgnore,
    Upsert,
    Update,
    /// The column `n` is the version, and a tenth of the records arrive late.
    Newer,
    /// The column `n` is a running total.
    Sum,
}

/// Generates records with integer fields that are each present in half of them.
fn optional(backlog: &mut Backlog, write: Write, default: Option<u64>) {
    let clause = default.map_or(String::new(), |value| format!(" DEFAULT {value}"));
    let columns = Vec::from_iter((0..OPTIONAL_FIELDS).map(|field| format!("f{field} integer{clause}")));
    backlog.add_table(&format!("id bigint PRIMARY KEY, n bigint, {}", columns.join(", ")));
    backlog.map_with(match write {
        Write::Insert => r#"mode = "insert""#,
        Write::InsertIgnore => r#"mode = "insert-ignore""#,
        Write::Upsert => UPSERT,
        Write::Update => UPDATE,
        Write::Newer => r#"newer = "n""#,
        Write::Sum => "columns.n.add = true",
    });

    let new_row = |id: u64| [vec![cell(id), None], vec![default.and_then(cell); OPTIONAL_FIELDS]].concat();
    if write == Write::Update {
        backlog.add_earlier_rows((0..KEYS).map(|id| (id, new_row(id))));
    }

    while let Some(n) = backlog.next_number() {
        let id = if write == Write::Insert { n } else { backlog.random.within(0..KEYS) };
        let n = if write == Write::Newer && backlog.random.chance(10) { n / 2 } else { n };
        let row = backlog.tables[0].entry(id).or_insert_with(|| new_row(id));
        let is_written = match write {
            Write::InsertIgnore => row[1].is_none(),
            Write::Newer => n >= number(&row[1]),
            _ => true,
        };
        if is_written {
            row[1] = cell(if write == Write::Sum { number(&row[1]) + n } else { n });
        }

        let mut members = format!(r#""id":{id},"n":{n}"#);
        for (field, stored) in row[2..].iter_mut().enumerate() {
            if backlog.random.chance(50) {
                let value = backlog.random.within(0..1000);
                members += &format!(r#","f{field}":{value}"#);
                if is_written {
                    *stored = cell(value);
                }
            }
        }
        backlog.push(0, id, Some(format!("{{{members}}}")));
    }
}

/// Half of the upserts of an existing row omit a column that a new row needs.
fn partial_upserts(backlog: &mut Backlog, constraint: &str, options: &str) {
    backlog.add_table(&format!("{ACCOUNT} {constraint}"));
    backlog.map_with(options);

    while let Some(n) = backlog.next_number() {
        let id = backlog.random.within(0..KEYS);
        if let Some(row) = backlog.tables[0].get_mut(&id).filter(|_| backlog.random.chance(50)) {
            row[1] = cell(n);
            backlog.push(0, id, Some(format!(r#"{{"id":{id},"amount":{n}}}"#)));
        } else {
            write_account(backlog, id, n, "");
        }
    }
}

/// A custom statement adds to a row. With `has_upserts`, half of the records overwrite the row instead.
fn statements(backlog: &mut Backlog, has_upserts: bool) {
    const SQL: &str = r#"sql = "UPDATE t0 SET amount = amount + :amount WHERE id = :id""#;
    backlog.add_table(ACCOUNT);
    backlog.add_earlier_rows((0..KEYS).map(|id| (id, account(id, 0).1)));
    backlog.mapping = if has_upserts {
        format!(
            r#"table = [{{ when."value.type" = "set", table = "t0", {UPSERT} }},
                        {{ when."value.type" = "add", {SQL} }}]"#
        )
    } else {
        format!("table = {{ {SQL} }}")
    };

    while let Some(n) = backlog.next_number() {
        let id = backlog.random.within(0..KEYS);
        if has_upserts && backlog.random.chance(50) {
            write_account(backlog, id, n, r#","type":"set""#);
        } else {
            let kind = if has_upserts { r#","type":"add""# } else { "" };
            backlog.push(0, id, Some(format!(r#"{{"id":{id},"amount":{n}{kind}}}"#)));
            backlog.tables[0].entry(id).and_modify(|row| row[1] = cell(number(&row[1]) + n));
        }
    }
}

/// Each record upserts an order and replaces its three lines.
fn orders(backlog: &mut Backlog) {
    backlog.add_table(ACCOUNT);
    backlog.add_table(
        "id bigint, nr integer, item bigint, PRIMARY KEY (id, nr), FOREIGN KEY (id) REFERENCES t0 (id)",
    );
    let lines = r#"rows = "value.lines", mode = "replace", key = ["id"], columns.nr = "index""#;
    backlog.mapping = format!(
        r#"table = [{{ table = "t0", {UPSERT} }}, {{ table = "t1", delete = "tombstone", {lines} }}]"#
    );

    while let Some(n) = backlog.next_number() {
        let id = backlog.random.within(0..KEYS);
        let lines = [0, 1, 2].map(|nr| {
            backlog.tables[1].insert(id * 3 + nr, vec![cell(id), cell(nr), cell(n + nr)]);
            format!(r#"{{"item":{}}}"#, n + nr)
        });
        write_account(backlog, id, n, &format!(r#","lines":[{}]"#, lines.join(",")));
    }
}
