//! Checks that a table can serve as an outbox, and suggests the statements that would make it one.
//!
//! This module does no I/O. It must never use a column other than the one that the configuration names.

use oncesink_engine::relay::OutboxTableConfig;

use super::tables::RelayTableNames;
use super::{OutboxColumn, OutboxDescription, OutboxStore, TriggerFilledOutbox, dialect};

/// An outbox table that has passed the checks, with the SQL expressions for reading it.
#[derive(Clone, Debug)]
pub struct OutboxTable {
    /// The name of the table, qualified and quoted.
    pub name: String,
    /// The quoted name of the position column, which orders the events.
    pub position: String,
    /// The quoted name of the index on the position column.
    pub index: String,
    /// An expression for the event's id as text.
    pub id: String,
    /// The select list for the fields of an event.
    pub(super) fields: String,
    /// The quoted columns that an event fills, each with an expression for its value in a row of dead events.
    pub(super) from_dead: Vec<(String, String)>,
    pub(super) age: Option<String>,
    /// The columns that are not published.
    pub(super) others: Vec<OutboxColumn>,
}

impl OutboxTable {
    /// Returns the query for the next events above `floor`, with the index hint `hint`. The writer of an
    /// aggregate's later event has waited for the earlier event to commit. A snapshot that contains the later
    /// event therefore contains the earlier one, at a lower position.
    pub fn poll_query(&self, hint: &str, floor: i64, limit: usize) -> String {
        let Self { name, position, fields, .. } = self;
        format!(
            "SELECT {fields} FROM {name} AS o {hint} WHERE o.{position} > {floor} ORDER BY o.{position} LIMIT {limit}"
        )
    }

    /// # Errors
    /// Returns a message that lists every problem with the table.
    pub(super) fn validate<S: OutboxStore>(
        keys: &OutboxTableConfig,
        tables: &RelayTableNames,
        described: &OutboxDescription,
    ) -> Result<Self, String> {
        let named = &keys.columns;
        let quote = dialect::<S>().quote;
        let all = described.columns.as_slice();

        let mut resolver = ColumnResolver { all, relay: &keys.relay, used: Vec::new(), problems: Vec::new() };
        let aggregate_type = resolver.column("aggregate_type", &named.aggregate_type, &["aggregatetype"]);
        let aggregate_id = resolver.column("aggregate_id", &named.aggregate_id, &["aggregateid", "key"]);
        let event_type = resolver.column("event_type", &named.event_type, &["type"]);
        let payload = resolver.column("payload", &named.payload, &["body", "data"]);
        let headers = resolver.optional("headers", &named.headers);
        let created_at = resolver.optional("created_at", &named.created_at);
        let id = resolver.event_id::<S>(&named.event_id, tables);
        let position =
            resolver.position::<S>(&named.position, tables, created_at, described.is_partitioned, id);
        let (Some(id), Some((position, index)), []) = (id, position, resolver.problems.as_slice()) else {
            return Err(format!("{} {}", tables.shown(), resolver.problems.join(". It also ")));
        };

        // These expressions select the fields of an event.
        let text =
            |column: Option<&OutboxColumn>| column.map_or("NULL".to_owned(), |column| column.text.clone());
        let bytes =
            |column: Option<&OutboxColumn>| column.map_or("NULL".to_owned(), |column| column.bytes.clone());
        let position = quote(&position.name);
        let fields = [
            position.clone(),
            id.text.clone(),
            text(aggregate_type),
            bytes(aggregate_id),
            text(event_type),
            bytes(payload),
            bytes(headers),
        ];

        // These expressions convert a dead event back to the columns of the outbox.
        let texts = [(Some(id), "event_id"), (aggregate_type, "aggregate_type"), (event_type, "event_type")]
            .map(|(column, dead)| column.map(|column| (column, column.from_text.replace("@value@", dead))));
        let binaries = [(aggregate_id, "aggregate_id"), (payload, "payload"), (headers, "headers")]
            .map(|(column, dead)| column.map(|column| (column, column.from_bytes.replace("@value@", dead))));
        let mut from_dead: Vec<(String, String)> = Vec::new();
        for (column, value) in texts.into_iter().chain(binaries).flatten() {
            // One column may serve two purposes, and an INSERT can name it only once.
            let name = quote(&column.name);
            if from_dead.iter().all(|(other, _)| *other != name) {
                from_dead.push((name, value));
            }
        }

        Ok(Self {
            from_dead,
            name: tables.outbox.clone(),
            index: quote(index),
            id: id.text.clone(),
            fields: fields.join(", "),
            age: created_at.and_then(|column| column.age.clone()),
            others: all
                .iter()
                .filter(|column| !resolver.used.contains(&column.name.as_str()))
                .cloned()
                .collect(),
            position,
        })
    }
}

struct ColumnResolver<'c> {
    all: &'c [OutboxColumn],
    relay: &'c str,
    used: Vec<&'c str>,
    /// The problems found so far. Each continues a sentence that starts with the name of the table.
    problems: Vec<String>,
}

impl<'c> ColumnResolver<'c> {
    fn find(&mut self, name: &str) -> Option<&'c OutboxColumn> {
        let column = self.all.iter().find(|column| column.name == name)?;
        self.used.push(&column.name);
        self.problems
            .extend(column.problem.as_ref().map(|problem| format!("has a column {name:?} that {problem}")));
        Some(column)
    }

    fn key(&self, key: &str, name: &str) -> String {
        format!("set columns.{key} = {name:?} in [relays.{}]", self.relay)
    }

    /// Finds a configured column, or records a problem. `usual` lists common names for it, to suggest
    /// instead.
    fn column(&mut self, key: &str, name: &str, usual: &[&str]) -> Option<&'c OutboxColumn> {
        let found = self.find(name);
        if found.is_none() && !name.is_empty() {
            let names: Vec<&str> = self.all.iter().map(|column| column.name.as_str()).collect();
            let meant = usual.iter().copied().find(|usual| names.contains(usual));
            let fix = match meant {
                Some(meant) => format!("if you meant {meant:?}, {}", self.key(key, meant)),
                None => format!("{}, using one of {}", self.key(key, "..."), names.join(", ")),
            };
            let or_none = if ["aggregate_id", "payload"].contains(&key) {
                ""
            } else {
                " (\"\" if there is no such column)"
            };
            self.problems.push(format!("has no column {name:?}: {fix}{or_none}"));
        }
        found
    }

    fn optional(&mut self, key: &str, name: &str) -> Option<&'c OutboxColumn> {
        if key == name { self.find(name) } else { self.column(key, name, &[]) }
    }

    fn event_id<S: OutboxStore>(&mut self, name: &str, tables: &RelayTableNames) -> Option<&'c OutboxColumn> {
        let add = S::TEMPLATES.event_id.replace("@table@", &tables.outbox);
        let other =
            self.all.iter().find(|column| ["id", "uuid"].contains(&&*column.name) && !column.is_counter);

        let problem = match (self.find(name), other) {
            (Some(id), _) if id.is_counter => {
                format!(
                    "uses a counter for its event ids ({name:?}), which could repeat ids after a failover. \
                     Use a column with random ids, such as the one added by: {add}"
                )
            }
            (Some(id), _) if id.is_nullable => format!("allows events without an id: make {name:?} NOT NULL"),
            (Some(id), _) => return Some(id),
            (None, Some(id)) => {
                format!(
                    "has no column {name:?}: if you meant {:?}, {}",
                    id.name,
                    self.key("event_id", &id.name)
                )
            }
            (None, None) => format!("has no column {name:?}: {}, or run: {add}", self.key("event_id", "...")),
        };

        self.problems.push(problem);
        None
    }

    fn position<S: OutboxStore>(
        &mut self,
        name: &str,
        tables: &RelayTableNames,
        time: Option<&OutboxColumn>,
        is_partitioned: bool,
        id: Option<&OutboxColumn>,
    ) -> Option<(&'c OutboxColumn, &'c str)> {
        let (table, quoted) = (&tables.outbox, (dialect::<S>().quote)(name));
        let problem = match (self.find(name), self.all.iter().find(|column| column.is_counter)) {
            (Some(column), _) if !column.is_counter || column.is_nullable => format!(
                "cannot order events by {name:?}, which is not an auto-incrementing NOT NULL column: {} to \
                 use a new column",
                self.key("position", "relay_position")
            ),
            (Some(column @ OutboxColumn { index: Some(index), .. }), _) => return Some((column, index)),
            (Some(_), _) => {
                format!("has no index that begins with {name:?}. Run: CREATE INDEX ON {table} ({quoted})")
            }
            (None, Some(counter)) => {
                format!("has no column {name:?}: {}", self.key("position", &counter.name))
            }
            (None, None) => {
                let add =
                    if is_partitioned { S::TEMPLATES.partitioned_position } else { S::TEMPLATES.position };
                // The trigger needs the right names of all other columns.
                let id = id.filter(|_| self.problems.is_empty());
                format!(
                    "has no column {name:?}, which determines the order of events. Run: {};{}{}",
                    add.replace("@table@", table).replace("@position@", &quoted),
                    time.map(|time| renumber::<S>(tables, &quoted, time)).unwrap_or_default(),
                    id.map(|id| self.trigger_advice::<S>(tables, &quoted, id)).unwrap_or_default()
                )
            }
        };

        self.problems.push(problem);
        None
    }

    /// Returns the advice to let a trigger copy the events into a second table. The copy has the column types
    /// of the original, so that the trigger can neither fail nor change a value.
    fn trigger_advice<S: OutboxStore>(
        &self,
        tables: &RelayTableNames,
        position: &str,
        id: &OutboxColumn,
    ) -> String {
        let ([schema, original], dialect) = (&tables.place, dialect::<S>());
        let name = format!("{original}_for_relay");
        let table = dialect.qualified(schema, &name);

        let used = self.all.iter().filter(|column| self.used.contains(&column.name.as_str()));
        let columns: Vec<String> = used.map(|column| (dialect.quote)(&column.name)).collect();
        let values: Vec<String> = columns.iter().map(|column| format!("NEW.{column}")).collect();
        let (columns, values) = (columns.join(", "), values.join(", "));

        let statements = S::copy_statements(&TriggerFilledOutbox {
            original: tables.outbox.clone(),
            name: (dialect.quote)(&name),
            position: position.to_owned(),
            event_id: (dialect.quote)(&id.name),
            insert: format!("INSERT INTO {table} ({columns}) VALUES ({values})"),
            table,
            columns,
        });

        format!(
            " If the application deletes its own events, as those written for Debezium do, leave this table \
             unchanged and let a trigger copy the new events instead. Set outbox = {:?} in [relays.{}], and run: \
             {statements};",
            format!("{schema}.{name}"),
            self.relay
        )
    }
}

/// Returns the advice to renumber existing rows by time. The new positions are negative, so they cannot
/// collide with the counter. The statement does nothing once a relay uses the table, because its ledger may
/// refer to the old positions.
fn renumber<S: OutboxStore>(tables: &RelayTableNames, position: &str, time: &OutboxColumn) -> String {
    let (RelayTableNames { outbox, relays, .. }, dialect) = (tables, dialect::<S>());
    let numbers = format!(
        "(SELECT {position} AS old, -row_number() OVER (ORDER BY {} DESC, {position} DESC) AS new FROM {outbox} \
         WHERE NOT EXISTS (SELECT 1 FROM {relays} WHERE outbox = {}))",
        (dialect.quote)(&time.name),
        (dialect.text)(&tables.shown())
    );
    let update = S::TEMPLATES
        .renumber
        .replace("@table@", outbox)
        .replace("@position@", position)
        .replace("@numbers@", &numbers);
    format!(
        " That numbers the existing rows in storage order. To publish them in the order of {} instead (rows \
         with the same time in any order), run this before the relay starts: {update};",
        time.name
    )
}
