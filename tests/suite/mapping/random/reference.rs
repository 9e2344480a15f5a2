//! The reference applies one record at a time to tables in memory, as the manual describes it. It shares no
//! code with oncesink.

use std::collections::BTreeMap;

use super::scenario::*;
use super::values::Type;

/// The columns of a row that are not NULL.
pub(crate) type Row = BTreeMap<&'static str, String>;
type Key = Vec<String>;

/// A reason to reject a record.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Objection {
    pub(crate) code: &'static str,
    pub(crate) force: Force,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Force {
    /// The record must be rejected.
    Always,
    /// The record violates a constraint, but constraints are not checked against intermediate values. It may
    /// be accepted if a later record of the same transaction removes the violation.
    UnlessRepaired,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Operation {
    Insert,
    Update,
    Delete,
}

/// A change that a record makes itself, as opposed to the action of a foreign key.
#[derive(Clone, Debug)]
pub(super) struct Change {
    pub(super) table: usize,
    pub(super) operation: Operation,
    /// The resulting row. For a delete, it is the key of the record, which any number of rows may have.
    pub(super) row: Row,
}

/// What a record has done.
#[derive(Default)]
pub(super) struct Effects {
    /// The changes, in the order in which they must be written.
    pub(super) changes: Vec<Change>,
    /// The reason codes that do not apply because the record's row exists.
    pub(super) codes_as_new_row: Vec<&'static str>,
    /// Whether the record was ignored as outdated or as a duplicate, and its values violate a constraint.
    pub(super) has_ignored_violation: bool,
}

/// The tables of one topic.
pub(crate) struct Reference<'t> {
    topic: &'t Topic,
    tables: Vec<BTreeMap<Key, Row>>,
    /// The previous state of each row that the latest record has changed.
    undo_log: Vec<(usize, Key, Option<Row>)>,
    objections: Vec<Objection>,
    effects: Effects,
}

impl<'t> Reference<'t> {
    pub(crate) fn new(topic: &'t Topic) -> Self {
        let tables = vec![BTreeMap::new(); topic.tables.len()];
        let mut reference =
            Self { topic, tables, undo_log: Vec::new(), objections: Vec::new(), effects: Effects::default() };
        for (table, fields) in &topic.earlier_rows {
            let row = changed(reference.defaults(*table), fields);
            reference.set(*table, reference.key(*table, fields), Some(row));
        }
        reference
    }

    pub(crate) fn rows(&self, table: usize) -> impl Iterator<Item = &Row> {
        self.tables[table].values()
    }

    /// Inserts a row if it is valid, and returns whether it was.
    pub(super) fn try_insert(&mut self, table: usize, fields: &Fields) -> bool {
        self.undo_log.clear();
        self.write(&Mapping::new(table, Mode::Insert), fields.clone());
        let is_valid = std::mem::take(&mut self.objections).is_empty();
        if !is_valid {
            self.undo();
        }
        is_valid
    }

    /// Applies a record even if it violates a constraint, and returns all reasons to reject it.
    pub(crate) fn apply(&mut self, record: &Record) -> Vec<Objection> {
        self.undo_log.clear();
        self.effects = Effects::default();
        let mappings = &self.topic.mappings;
        match &record.body {
            Body::Malformed => self.reject("invalid_json"),
            Body::Tombstone if mappings.iter().all(|mapping| mapping.delete.is_none()) => {
                self.reject("tombstone")
            }
            Body::Tombstone | Body::DeleteEvent => {
                mappings.iter().rev().for_each(|mapping| self.delete(mapping, record));
            }
            Body::Row { kind, fields, lines } => {
                if mappings.iter().all(|mapping| mapping.when != *kind) {
                    self.reject("unknown_record");
                }
                for mapping in mappings.iter().filter(|mapping| mapping.when == *kind) {
                    match mapping.mode {
                        Mode::Replace => {
                            lines.iter().for_each(|lines| self.replace(mapping, &record.key, lines))
                        }
                        mode if mode.is_statement() => self.run_statement(mapping, fields),
                        _ => {
                            let version = mapping.newer.map(|_| record.version);
                            self.write(mapping, with_marks(mapping, fields, version, false));
                        }
                    }
                }
            }
        }
        // The deletes of a record run before its other changes.
        self.effects.changes.sort_by_key(|change| change.operation != Operation::Delete);
        std::mem::take(&mut self.objections)
    }

    /// Returns the effects of the latest record.
    pub(super) fn effects(&self) -> &Effects {
        &self.effects
    }

    /// Takes back the latest record.
    pub(crate) fn undo(&mut self) {
        for (table, key, row) in std::mem::take(&mut self.undo_log).into_iter().rev() {
            self.set(table, key, row);
        }
        self.undo_log.clear();
    }

    /// Returns whether all rows satisfy their constraints.
    pub(super) fn is_consistent(&self) -> bool {
        self.topic.tables.iter().enumerate().all(|(table, Table { columns, .. })| {
            self.rows(table).all(|row| {
                self.broken_rules(table, row).is_empty()
                    && columns.iter().all(|column| self.violation(table, column, row).is_none())
            })
        })
    }

    fn write(&mut self, mapping: &Mapping, mut fields: Fields) {
        let (table, columns) = (mapping.table, &self.topic.tables[mapping.table].columns);
        let needs_row =
            mapping.mode == Mode::Update || fields.values().any(|field| *field == Field::Unchanged);
        if mapping.adds && matches!(fields.get("n"), None | Some(Field::Null)) {
            fields.insert("n", Field::integer(0));
        }
        self.reject_invalid(&fields);
        let mut is_incomplete = false;
        for column in columns {
            match fields.get(column.name) {
                Some(Field::Null) if column.is_not_null => self.reject("null_in_not_null"),
                None if column.is_required() && mapping.mode == Mode::Upsert => is_incomplete = true,
                None if column.is_required() && !needs_row => self.reject("missing_field"),
                _ => {}
            }
        }
        let (key, new) = (self.key(table, &fields), changed(self.defaults(table), &fields));
        let mut stored = self.tables[table].get(&key).cloned();
        if stored.is_none() && mapping.mode == (Mode::InsertIgnore { has_key: false }) {
            let mut unique = columns.iter().filter(|column| column.constraint == Some(Constraint::Unique));
            stored = unique
                .find_map(|column| self.having(table, column.name, new.get(column.name)?).next())
                .map(|(_, row)| row.clone());
        }
        let Some(stored) = stored else {
            return if needs_row {
                self.reject("missing_row")
            } else if is_incomplete {
                self.reject("missing_field")
            } else {
                self.store(mapping, key, new, &fields)
            };
        };
        let codes_as_new_row = if needs_row { Vec::new() } else { self.failed_checks(table, &new) };
        if matches!(mapping.mode, Mode::Insert | Mode::InsertIgnore { has_key: false }) {
            codes_as_new_row.into_iter().for_each(|code| self.reject(code));
        } else {
            self.effects.codes_as_new_row.extend(codes_as_new_row);
        }
        if mapping.mode == Mode::Insert {
            self.reject("unique");
        } else if mapping.mode.updates() && !is_outdated(&fields, &stored) {
            if mapping.adds {
                fields.insert("n", Field::integer(number(stored.get("n")) + number(fields["n"].value())));
            }
            self.store(mapping, key, changed(stored, &fields), &fields);
        } else {
            self.effects.has_ignored_violation |=
                !self.failed_checks(table, &changed(stored, &fields)).is_empty();
        }
    }

    fn replace(&mut self, mapping: &Mapping, key: &Fields, lines: &[Fields]) {
        self.note_delete(mapping.table, key);
        let prefix = self.key(MAIN, key);
        let keys = self.tables[mapping.table].range(prefix.clone()..).map(|(key, _)| key.clone());
        for key in Vec::from_iter(keys.take_while(|key| key.starts_with(&prefix))) {
            self.set(mapping.table, key, None);
        }
        for (nr, line) in lines.iter().enumerate() {
            let fields = line.clone().into_iter().chain(key.clone()).chain([("nr", Field::integer(nr))]);
            self.write(mapping, fields.collect());
        }
    }

    fn run_statement(&mut self, mapping: &Mapping, fields: &Fields) {
        self.reject_invalid(fields);
        let name = if mapping.mode == Mode::InsertStatement { "note" } else { "n" };
        let Some(parameter) = fields.get(name).and_then(Field::value) else {
            return self.reject("missing_field");
        };
        let key = self.key(MAIN, fields);
        match (mapping.mode, self.tables[MAIN].get(&key).cloned()) {
            (Mode::InsertStatement, stored) => {
                let mut row = Row::from([("note", parameter.clone())]);
                row.extend(stored.and_then(|mut stored| stored.remove_entry("n")));
                self.store(mapping, self.key(mapping.table, fields), row, fields);
            }
            (_, Some(mut row)) => {
                row.insert("n", (number(Some(parameter)) - number(row.get("n"))).to_string());
                self.store(mapping, key, row, fields);
            }
            (Mode::UpdateStatement { ignores_missing_row: true }, None) => {}
            (_, None) => self.reject("missing_row"),
        }
    }

    fn delete(&mut self, mapping: &Mapping, record: &Record) {
        let lacks_version =
            mapping.newer == Some(VersionSource::Value) && matches!(record.body, Body::Tombstone);
        if lacks_version && self.topic.is_debezium {
            return;
        }
        let version = mapping.newer.filter(|_| !lacks_version).map(|_| record.version);
        let fields = with_marks(mapping, &record.key, version, true);
        let key = self.key(MAIN, &fields);
        match (mapping.delete, self.tables[MAIN].get(&key).cloned()) {
            (Some(Delete::Hard), _) if mapping.mode == Mode::Replace => {
                self.replace(mapping, &record.key, &[])
            }
            (_, Some(stored)) if is_outdated(&fields, &stored) => {}
            (Some(Delete::Hard), stored) => {
                self.note_delete(MAIN, &record.key);
                if stored.is_some() {
                    self.remove(MAIN, key);
                }
            }
            (Some(Delete::Soft), Some(stored)) => self.store(mapping, key, changed(stored, &fields), &fields),
            // A row is inserted to keep the version, provided that it needs no other values.
            (Some(Delete::Soft), None) if version.is_some() && mapping.mode == Mode::Upsert => {
                let mut required =
                    self.topic.tables[MAIN].columns.iter().filter(|column| column.is_required());
                if required.all(|column| fields.contains_key(column.name)) {
                    self.store(mapping, key, changed(self.defaults(MAIN), &fields), &fields);
                }
            }
            _ => {}
        }
    }

    /// Notes a delete even if it finds no row, because an earlier delete can be merged into it.
    fn note_delete(&mut self, table: usize, key: &Fields) {
        self.effects.changes.push(Change {
            table,
            operation: Operation::Delete,
            row: changed(Row::new(), key),
        });
    }

    /// Deletes a row, and runs the actions of the foreign keys that refer to it.
    fn remove(&mut self, table: usize, key: Key) {
        let id = key[0].clone();
        self.set(table, key, None);
        if table != MAIN {
            return;
        }
        for (table, Table { columns, .. }) in self.topic.tables.iter().enumerate() {
            for column in columns {
                let Some(Constraint::References(action)) = column.constraint else { continue };
                let children =
                    self.having(table, column.name, &id).map(|(key, row)| (key.clone(), row.clone()));
                for (key, mut row) in Vec::from_iter(children) {
                    match action {
                        OnDelete::NoAction => {
                            self.objections
                                .push(Objection { code: "foreign_key", force: Force::UnlessRepaired });
                        }
                        OnDelete::Cascade => self.remove(table, key),
                        OnDelete::SetNull => {
                            row.remove(column.name);
                            self.set(table, key, Some(row));
                        }
                    }
                }
            }
        }
    }

    /// Stores a row, and checks the table's rules and the constraints of the columns that the record has set.
    fn store(&mut self, mapping: &Mapping, key: Key, row: Row, fields: &Fields) {
        let table = mapping.table;
        let operation =
            if self.tables[table].contains_key(&key) { Operation::Update } else { Operation::Insert };
        self.effects.changes.push(Change { table, operation, row: row.clone() });
        self.set(table, key, Some(row.clone()));
        let columns =
            self.topic.tables[table].columns.iter().filter(|column| fields.contains_key(column.name));
        let mut codes = self.broken_rules(table, &row);
        codes.extend(columns.filter_map(|column| self.violation(table, column, &row)));
        for code in codes {
            // Inserts are not merged, but a database may check foreign keys at the end of a statement.
            let is_checked_late =
                mapping.mode.updates() || mapping.mode == Mode::Replace || code == "foreign_key";
            let force = if is_checked_late { Force::UnlessRepaired } else { Force::Always };
            self.objections.push(Objection { code, force });
        }
    }

    fn broken_rules(&self, table: usize, row: &Row) -> Vec<&'static str> {
        let rules = self.topic.tables[table].features.rules.iter();
        rules.filter(|rule| !rule.holds(row)).flat_map(|rule| rule.codes()).copied().collect()
    }

    /// Returns the reason codes of the violations that do not depend on other rows.
    fn failed_checks(&self, table: usize, row: &Row) -> Vec<&'static str> {
        let columns = self.topic.tables[table].columns.iter();
        let checked = columns.filter(|column| column.constraint == Some(Constraint::NotNegative));
        let mut codes = self.broken_rules(table, row);
        codes.extend(checked.filter_map(|column| self.violation(table, column, row)));
        codes
    }

    /// Returns the reason code if a stored row violates the constraint of a column.
    fn violation(&self, table: usize, column: &Column, row: &Row) -> Option<&'static str> {
        let (constraint, value) = (column.constraint?, row.get(column.name)?);
        match constraint {
            Constraint::NotNegative => value.starts_with('-').then_some("check"),
            Constraint::Unique => self.having(table, column.name, value).nth(1).map(|_| "unique"),
            Constraint::References(_) => {
                (!self.tables[MAIN].contains_key(std::slice::from_ref(value))).then_some("foreign_key")
            }
        }
    }

    fn having(&self, table: usize, column: &str, value: &String) -> impl Iterator<Item = (&Key, &Row)> {
        self.tables[table].iter().filter(move |(_, row)| row.get(column) == Some(value))
    }

    /// Returns the primary key of a row. In a table without one, the rows are numbered.
    fn key(&self, table: usize, fields: &Fields) -> Key {
        match &self.topic.tables[table].key[..] {
            [] => vec![self.tables[table].len().to_string()],
            columns => columns.iter().map(|column| fields[column].value().unwrap().clone()).collect(),
        }
    }

    fn defaults(&self, table: usize) -> Row {
        let columns = self.topic.tables[table].columns.iter();
        columns
            .filter_map(|column| Some((column.name, column.default.as_ref()?.value().to_owned())))
            .collect()
    }

    fn set(&mut self, table: usize, key: Key, row: Option<Row>) {
        let before = match row {
            Some(row) => self.tables[table].insert(key.clone(), row),
            None => self.tables[table].remove(&key),
        };
        self.undo_log.push((table, key, before));
    }

    fn reject_invalid(&mut self, fields: &Fields) {
        for field in fields.values() {
            if let Field::Invalid(_, code) = field {
                self.reject(code);
            }
        }
    }

    fn reject(&mut self, code: &'static str) {
        self.objections.push(Objection { code, force: Force::Always });
    }
}

/// Adds the version and the mark of a soft delete to the fields of a record.
fn with_marks(mapping: &Mapping, fields: &Fields, version: Option<u64>, is_deleted: bool) -> Fields {
    let mut fields = fields.clone();
    fields.extend(version.map(|version| ("version", Field::integer(version))));
    if mapping.delete == Some(Delete::Soft) {
        fields.insert("deleted", Field::Value(Type::Boolean, is_deleted.to_string()));
    }
    fields
}

fn is_outdated(fields: &Fields, stored: &Row) -> bool {
    fields.get("version").is_some_and(|version| number(version.value()) < number(stored.get("version")))
}

fn changed(mut row: Row, fields: &Fields) -> Row {
    for (name, field) in fields {
        match field {
            Field::Value(_, value) => drop(row.insert(name, value.clone())),
            Field::Null => drop(row.remove(name)),
            Field::Unchanged | Field::Invalid(..) => {}
        }
    }
    row
}

/// Reads an integer. NULL counts as 0.
fn number(value: Option<&String>) -> i64 {
    value.map_or(0, |value| value.parse().unwrap())
}
