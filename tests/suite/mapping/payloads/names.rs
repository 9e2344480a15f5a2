//! Gives a case unique names, so that it can share a broker with other tests and a sink with other cases.
//!
//! A topic name gets an extra segment, which does not affect `${topic[n]}`. If the sink is shared, the
//! objects that the case's statements create get a numeric suffix.

use std::collections::BTreeMap;

use oncesink_test_support::unique;
use serde_json::{Map, Value};

use super::case::Case;

/// These keywords precede a name that could collide with one in another case.
const CREATED: [&str; 10] = [
    "TABLE",
    "VIEW",
    "INDEX",
    "CONSTRAINT",
    "SEQUENCE",
    "TYPE",
    "DOMAIN",
    "TRIGGER",
    "FUNCTION",
    "PROCEDURE",
];

pub(super) struct Named<'a> {
    pub(super) case: &'a Case,
    pub(super) database: &'static str,
    /// The suffix of the case's topics, including the dot.
    pub(super) suffix: String,
    /// The suffix of its tables, which is empty if the case runs alone.
    number: String,
}

/// Splits SQL into words, parameters with their colon, and single other characters.
fn pieces(sql: &str) -> impl Iterator<Item = &str> {
    let in_word = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_' || !byte.is_ascii();
    let pieces = sql.as_bytes().chunk_by(move |&one, &next| (in_word(one) || one == b':') && in_word(next));
    pieces.map(|piece| str::from_utf8(piece).expect("whole characters"))
}

impl<'a> Named<'a> {
    pub(super) fn new(case: &'a Case, database: &'static str, number: Option<usize>) -> Self {
        let number = number.map(|number| format!("_{number}")).unwrap_or_default();
        Self { case, database, suffix: unique(".payload"), number }
    }

    pub(super) fn topic(&self, name: &str) -> String {
        format!("{name}{}", self.suffix)
    }

    /// Returns the case's topics with their numbers of partitions.
    pub(super) fn topics(&self) -> BTreeMap<String, i32> {
        let mut topics = BTreeMap::new();
        for record in &self.case.records {
            let partitions = topics.entry(self.topic(&record.topic)).or_insert(1);
            *partitions = (record.partition + 1).max(*partitions);
        }
        topics
    }

    pub(super) fn sql(&self, sql: &str) -> String {
        let ddl = self.case.ddl[self.database].iter().flat_map(|statement| pieces(statement));
        let words: Vec<&str> = ddl.filter(|piece| piece.starts_with(char::is_alphabetic)).collect();
        // A table that the sink creates appears only among the expected rows.
        let is_created = |piece: &str| {
            self.case.rows.contains_key(piece)
                || words.windows(2).any(|pair| pair[1] == piece && CREATED.contains(&pair[0]))
        };
        pieces(sql).flat_map(|piece| [piece, if is_created(piece) { &self.number } else { "" }]).collect()
    }

    /// Returns the case's lines for a sink's section.
    pub(super) fn keys(&self) -> String {
        let mut keys: Map<String, Value> = self.case.keys.on(self.database);
        let common = keys.remove("table").unwrap_or_else(|| Map::new().into());
        let by_topic = keys.remove("tables").unwrap_or_default();
        for topic in self.topics().into_keys() {
            let mut sections = by_topic.get(topic.trim_end_matches(&self.suffix)).unwrap_or(&common).clone();
            let stays_common = self.number.is_empty() && by_topic.is_null();
            self.rename(&mut sections);
            keys.insert(
                if stays_common { "table".to_owned() } else { format!("tables.{topic:?}") },
                sections,
            );
        }
        keys.iter().map(|(key, value)| format!("{key} = {}\n", toml(value))).collect()
    }

    fn rename(&self, sections: &mut Value) {
        if let Value::Array(sections) = sections {
            return sections.iter_mut().for_each(|section| self.rename(section));
        }
        let text = |key| sections.get(key).and_then(Value::as_str);
        let sql = text("sql").map(|sql| self.sql(sql));
        let has_table = sql.is_none() && text("mode") != Some("skip");
        if let Some(template) = text("table").or(has_table.then_some("${topic}")) {
            sections["table"] = (template.replace("${topic}", "${topic[0]}") + &self.number).into();
        }
        if let Some(sql) = sql {
            sections["sql"] = sql.into();
        }
    }
}

/// Converts JSON to inline TOML. Strings, numbers and booleans have the same syntax in both.
fn toml(value: &Value) -> String {
    match value {
        Value::Array(elements) => format!("[{}]", elements.iter().map(toml).collect::<Vec<_>>().join(", ")),
        Value::Object(members) => {
            let members = members.iter().map(|(key, value)| format!("{key:?} = {}", toml(value)));
            format!("{{ {} }}", members.collect::<Vec<_>>().join(", "))
        }
        other => other.to_string(),
    }
}
