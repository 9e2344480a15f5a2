//! Turns a scenario into SQL, a configuration and Kafka records.

use oncesink::TopicPartition;
use oncesink::plan::capability::Target;

use super::features::{self, Features, PRIVATE_FUNCTION, Rule};
use super::scenario::*;
use super::values::Type;
use crate::harness::writer::Message;

impl Scenario {
    /// Returns the statements that create the tables and their earlier rows.
    pub(crate) fn setup(&self, database: Target) -> String {
        let (mut tables, mut rows) = (String::new(), String::new());
        let mut all_tables = self.topics.iter().flat_map(|topic| &topic.tables);
        if database == Target::Postgres && all_tables.any(|table| table.features.has_private_defaults) {
            tables += PRIVATE_FUNCTION;
        }
        for topic in &self.topics {
            tables.extend(topic.tables.iter().map(|table| create_table(topic, table, database)));
            tables += &topic.create_features(database);
            for (table, fields) in &topic.earlier_rows {
                let names = list(fields.keys().map(ToString::to_string));
                let values = list(fields.values().map(|field| match field {
                    Field::Value(kind, value) => kind.literal(value, database),
                    _ => "NULL".to_owned(),
                }));
                rows += &format!("INSERT INTO {} ({names}) VALUES ({values});\n", topic.tables[*table].name);
            }
            rows.extend(topic.audit_table().map(|audit| format!("DELETE FROM {audit};\n")));
        }
        format!("{tables}BEGIN;\n{rows}COMMIT;")
    }

    /// Returns the sink's option `tables` as TOML.
    pub(crate) fn mappings(&self) -> String {
        let of_topic = |topic: &Topic| {
            let mappings =
                topic.mappings.iter().map(|mapping| format!("\n  {{ {} }}", options(topic, mapping)));
            format!("tables.{} = [{}\n]\n", topic.name, list(mappings))
        };
        self.topics.iter().map(of_topic).collect()
    }

    pub(crate) fn message(&self, record: &Record) -> Message {
        let (topic, version) = (&self.topics[record.topic], record.version);
        let newer = topic.mappings.iter().find_map(|mapping| mapping.newer);
        let event = |op: &str, before: &str, after: &str| {
            format!(r#"{{"op":"{op}","before":{before},"after":{after},"source":{{"lsn":{version}}}}}"#)
        };
        let value = match &record.body {
            Body::Tombstone => None,
            Body::Malformed => Some(r#"{"id":"#.to_owned()),
            Body::DeleteEvent => Some(event("d", &object(&record.key), "null")),
            Body::Row { fields, .. } if topic.is_debezium => Some(event("u", "null", &object(fields))),
            Body::Row { kind, fields, lines } => {
                let mut members = Vec::from_iter(members(fields));
                members.extend(kind.map(|kind| format!(r#""type":"{kind}""#)));
                members.extend(
                    lines.iter().map(|lines| format!(r#""lines":[{}]"#, list(lines.iter().map(object)))),
                );
                let mut matching = topic.mappings.iter().filter(|mapping| mapping.when == *kind);
                if matching.any(|mapping| mapping.newer == Some(VersionSource::Value)) {
                    members.push(format!(r#""version":{version}"#));
                }
                Some(format!("{{{}}}", list(members)))
            }
        };
        Message {
            place: TopicPartition::new(topic.name.as_str(), record.partition),
            key: object(&record.key),
            value,
            header: (newer == Some(VersionSource::Header)).then(|| ("version", version.to_string())),
        }
    }

    /// Returns everything that is needed to repeat the scenario by hand.
    pub(crate) fn describe(&self, database: Target) -> String {
        let mut text = format!("{}\n{}", self.setup(database), self.mappings());
        if self.is_pooled && database == Target::Postgres {
            text += "target.pooler = true\n";
        }
        if self.hides_triggers && database == Target::Mysql {
            text += "The account lacks the TRIGGER privilege.\n";
        }
        for batch in &self.batches {
            text += "A batch:\n";
            text.extend(batch.iter().map(|record| format!("  {}\n", self.describe_record(record))));
        }
        text
    }

    pub(crate) fn describe_record(&self, record: &Record) -> String {
        let Message { place, key, value, header } = self.message(record);
        let header = header.map_or(String::new(), |(name, value)| format!(" with the header {name}={value}"));
        format!("{}/{} {key} {}{header}", place.topic, place.partition, value.as_deref().unwrap_or("null"))
    }
}

pub(super) fn list(items: impl IntoIterator<Item = String>) -> String {
    Vec::from_iter(items).join(", ")
}

fn object(fields: &Fields) -> String {
    format!("{{{}}}", list(members(fields)))
}

fn members(fields: &Fields) -> impl Iterator<Item = String> {
    fields.iter().map(|(name, field)| match field {
        Field::Value(kind, value) => format!(r#""{name}":{}"#, kind.json(value)),
        Field::Null => format!(r#""{name}":null"#),
        Field::Unchanged => format!(r#""{name}":"__debezium_unavailable_value""#),
        Field::Invalid(json, _) => format!(r#""{name}":{json}"#),
    })
}

fn create_table(topic: &Topic, table: &Table, database: Target) -> String {
    let mut items =
        Vec::from_iter(table.columns.iter().map(|column| definition(column, &table.features, database)));
    if table.has_generated_column {
        let source = table.columns.iter().position(|column| column.name == "n").unwrap();
        items.insert(source + 1, "twice integer GENERATED ALWAYS AS (n * 2) STORED".to_owned());
    }
    items.extend(features::filled_columns(table, database).map(str::to_owned));
    if !table.key.is_empty() {
        let kind = if table.features.generated_id.is_some() { "UNIQUE" } else { "PRIMARY KEY" };
        items.push(format!("{kind} ({})", table.key.join(", ")));
    }
    items.extend(table.features.rules.iter().filter_map(|rule| rule.constraint(database)).map(str::to_owned));
    for Column { name, constraint, .. } in &table.columns {
        items.extend(constraint.map(|constraint| match constraint {
            Constraint::NotNegative => format!("CHECK ({name} >= 0)"),
            Constraint::Unique => format!("UNIQUE ({name})"),
            Constraint::References(action) => {
                let action = match action {
                    OnDelete::NoAction => "NO ACTION",
                    OnDelete::Cascade => "CASCADE",
                    OnDelete::SetNull => "SET NULL",
                };
                format!("FOREIGN KEY ({name}) REFERENCES {} (id) ON DELETE {action}", topic.tables[MAIN].name)
            }
        }));
    }
    format!("CREATE TABLE {} ({});\n", table.name, list(items))
}

fn definition(column: &Column, features: &Features, database: Target) -> String {
    let mut text = format!("{} {}", column.name, column.kind.name(database));
    if column.is_not_null || (column.name == "title" && features.rules.contains(&Rule::RequiredTitle)) {
        text += " NOT NULL";
    }
    let Some(default) = &column.default else { return text };
    let is_computed = !matches!(default, ColumnDefault::Constant(_));
    let default = match (default, database) {
        (ColumnDefault::Constant(value), _) => &column.kind.literal(value, database),
        (ColumnDefault::Computed(expression, _), _) => *expression,
        // The test server is not in UTC, so the sink would refuse the clock of its own session.
        (ColumnDefault::Now, Target::Mysql) => "(UTC_TIMESTAMP(6))",
        (ColumnDefault::Now, _) => "CURRENT_TIMESTAMP",
        (ColumnDefault::Random, Target::Postgres) => "('~' || gen_random_uuid())",
        (ColumnDefault::Random, Target::Mysql) => "(concat('~', uuid()))",
        (ColumnDefault::Random, _) => "('~' || hex(randomblob(16)))",
    };
    if is_computed && features.has_private_defaults && database == Target::Postgres {
        return format!("{text} DEFAULT extensions.same({default}::{})", column.kind.name(database));
    }
    format!("{text} DEFAULT {default}")
}

fn options(topic: &Topic, mapping: &Mapping) -> String {
    let (main, table) = (&topic.tables[MAIN], &topic.tables[mapping.table]);
    let (name, key) = (&table.name, &main.key);
    let has_key = Vec::from_iter(key.iter().map(|column| format!("{column} = :{column}"))).join(" AND ");
    let mut options = vec![match mapping.mode {
        Mode::Insert => r#"mode = "insert""#.to_owned(),
        Mode::InsertIgnore { has_key: false } => r#"mode = "insert-ignore""#.to_owned(),
        Mode::InsertIgnore { has_key: true } => format!(r#"mode = "insert-ignore", key = {key:?}"#),
        Mode::Upsert => r#"mode = "upsert""#.to_owned(),
        Mode::Update => r#"mode = "update""#.to_owned(),
        Mode::Replace => {
            format!(r#"mode = "replace", key = {key:?}, rows = "value.lines", columns.nr = "index""#)
        }
        Mode::UpdateStatement { ignores_missing_row } => format!(
            r#"sql = "UPDATE {name} SET n = :n - COALESCE(n, 0) WHERE {has_key}"{}"#,
            if ignores_missing_row { r#", missing_row = "ignore""# } else { "" }
        ),
        Mode::InsertStatement => format!(
            r#"sql = "INSERT INTO {name} (note, n) VALUES (:note, (SELECT n FROM {} WHERE {has_key}))""#,
            main.name
        ),
    }];
    if mapping.mode.updates() && table.features.generated_id.is_some() {
        options.push(format!("key = {key:?}"));
    }
    options.extend(mapping.when.map(|kind| format!(r#"when."value.type" = "{kind}""#)));
    if !mapping.mode.is_statement() {
        options.push(format!(r#"table = "{name}""#));
        let binary = table.columns.iter().filter(|column| column.kind == Type::Bytes);
        options.extend(binary.map(|column| format!(r#"columns.{}.as = "base64""#, column.name)));
    }
    let delete = mapping.delete.map(|delete| match delete {
        Delete::Skip => r#"delete = "none""#,
        Delete::Hard => r#"delete = "tombstone""#,
        Delete::Soft => r#"delete = "soft:deleted""#,
    });
    let newer = mapping.newer.map(|source| match source {
        VersionSource::Header => r#"newer = "version", columns.version = "header.version""#,
        VersionSource::Value if topic.is_debezium => {
            r#"newer = "version", columns.version = "value.source.lsn""#
        }
        VersionSource::Value => r#"newer = "version""#,
    });
    let adds = mapping.adds.then_some("columns.n.add = true");
    let format = topic.is_debezium.then_some(r#"format = "debezium""#);
    options.extend([delete, newer, adds, format].into_iter().flatten().map(str::to_owned));
    if topic.is_debezium && mapping.mode.updates() {
        options.push(format!("accept_in_copy = {:?}", objects_of(name)));
    }
    list(options)
}

/// Returns the names that the triggers and the foreign key of a table can have on any database.
fn objects_of(table: &str) -> Vec<String> {
    let triggers =
        ["audit_insert", "audit_update", "audit_delete", "touch_insert", "touch_update", "validate_insert"];
    let suffixes = triggers.into_iter().chain(["parent_fkey", "ibfk_1"]);
    suffixes.map(|suffix| format!("{table}_{suffix}")).chain(["on (parent)".to_owned()]).collect()
}
