//! Change events of Debezium, whole or flattened by the source.
//!
//! Invariant: a record is passed over only when it has the very shape of one that Debezium writes about something else than a row.

use oncesink_engine::Reason;

use super::document::{Document, Node};
use super::json::{self, Members, Refusal};
use super::key::Key;

/// What a record of a Debezium topic says.
#[derive(Debug)]
pub(crate) enum Event<'b> {
    /// A row as it is now.
    Row(Node<'b>),
    /// The same from a source that flattens its events and tells deletes by tombstones alone, if at all.
    Bare(Node<'b>),
    /// A row is gone; what the source still knew of it.
    Delete(Option<Node<'b>>),
    /// All rows are gone.
    Truncate,
    /// A message, a boundary of a transaction, a heartbeat, a change of a schema.
    Other,
}

impl<'b> Event<'b> {
    pub(crate) fn read(value: &Document<'b>, key: Option<&Key<'b>>) -> Result<Self, Refusal> {
        Self::read_for_table(value, key, &|_| false)
    }

    /// `is_column` returns whether the target table has a column for a field.
    pub(crate) fn read_for_table(
        value: &Document<'b>,
        key: Option<&Key<'b>>,
        is_column: &dyn Fn(&str) -> bool,
    ) -> Result<Self, Refusal> {
        let members = value.members()?;
        let field = |name| json::member(members, name);
        let is_object = |name| field(name).is_some_and(|raw| raw.starts_with('{'));
        let has_rows = field("before").is_some() && field("after").is_some();
        // A flattened row may have a column called op.
        let is_whole = match field("op") {
            Some(_) => has_rows || ["source", "after", "before"].into_iter().any(is_object),
            None => has_rows && is_object("source"),
        };
        if is_whole && !is_audit_row(members, is_column) {
            let row = |name| Ok(value.field(name)?.filter(|row| row.raw != "null"));
            return Self::of(field("op").unwrap_or_default(), row);
        }
        if field("iodebeziumop").is_some() && field("specversion").is_some() {
            let message = "a change event from Debezium's CloudEvents converter, which is not supported; configure \
                 another converter on the source connector. To read only its inserts, remove format and set \
                 rows = \"value.data.after\"";
            return Err((Reason::Rejected, message.to_owned()));
        }
        let row = || value.node.clone();
        match (field("__deleted"), field("__op")) {
            (Some("true" | "\"true\""), _) => Ok(Self::Delete(Some(row()))),
            (Some("false" | "\"false\""), None) => Ok(Self::Row(row())),
            (Some("false" | "\"false\""), Some(op)) => Self::of(op, |_| Ok(Some(row()))),
            (None | Some("null"), Some(op)) => Self::of(op, |_| Ok(Some(row()))).map(|event| match event {
                Self::Row(row) => Self::Bare(row),
                event => event,
            }),
            (None, None) if is_other(members, key) => Ok(Self::Other),
            (None | Some("null"), None) => Ok(Self::Bare(row())),
            (Some(_), _) => {
                Err((Reason::WrongType, "field \"__deleted\" is neither true nor false".to_owned()))
            }
        }
    }

    fn of(
        op: &str,
        row: impl Fn(&'static str) -> Result<Option<Node<'b>>, Refusal>,
    ) -> Result<Self, Refusal> {
        let malformed = |what: &str| Err((Reason::InvalidJson, format!("a change event {what}")));
        match op {
            "\"c\"" | "\"r\"" | "\"u\"" => match row("after")? {
                Some(after) if after.raw.starts_with('{') => Ok(Self::Row(after)),
                Some(after) if after.raw.starts_with('"') => malformed(
                    "whose after field is a string, as with MongoDB; flatten the events in the source \
                     connector (ExtractNewDocumentState)",
                ),
                _ => malformed("without a row in its after field"),
            },
            "\"d\"" => Ok(Self::Delete(row("before")?)),
            "\"t\"" => Ok(Self::Truncate),
            "\"m\"" => Ok(Self::Other),
            _ => malformed("whose op is not c, r, u, d, t or m"),
        }
    }
}

/// Returns whether a value with the fields of a whole event is really a flattened row of a table that has
/// columns such as `op`, `before` and `after`.
fn is_audit_row(members: &Members<'_>, is_column: &dyn Fn(&str) -> bool) -> bool {
    const ENVELOPE: [&str; 8] = ["op", "before", "after", "source", "transaction", "ts_ms", "ts_us", "ts_ns"];
    let is_of_row = |name: &str| {
        matches!(name, "__deleted" | "__op")
            || (!ENVELOPE.contains(&name) && is_column("op") && is_column(name))
    };
    let names_connector = || {
        json::member(members, "source")
            .and_then(|source| json::below(source, &["connector".to_owned()]))
            .is_some()
    };
    members.iter().any(|(name, _)| is_of_row(name)) && !names_connector()
}

fn is_other(members: &Members<'_>, key: Option<&Key<'_>>) -> bool {
    let has = |names: &[&str]| names.iter().all(|name| json::member(members, name).is_some());
    let of_server =
        || key.and_then(Key::members).is_some_and(|key| json::member(key, "serverName").is_some());
    has(&["status", "id", "event_count", "data_collections"])
        || has(&["ddl", "databaseName", "tableChanges"])
        || (members.len() == 1 && has(&["ts_ms"]) && of_server())
}

/// The database that an event comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Connector {
    Postgres,
    /// MySQL or MariaDB.
    Mysql,
    SqlServer,
    Other,
}

/// Returns the connector that an event names. A flattened event names it only if `add.fields` says so.
pub(crate) fn connector(value: &Document<'_>) -> Option<Connector> {
    let at = |path: &[&str]| value.at(&Vec::from_iter(path.iter().map(|name| (*name).to_owned()))).ok()?;
    let name = at(&["source", "connector"])
        .or_else(|| at(&["__source_connector"]))
        .or_else(|| at(&["__connector"]))?;
    Some(match name.raw {
        "\"postgresql\"" => Connector::Postgres,
        "\"mysql\"" | "\"mariadb\"" => Connector::Mysql,
        "\"sqlserver\"" => Connector::SqlServer,
        _ => Connector::Other,
    })
}

/// Whether this stands for a large value that an update did not change, in any of the forms that the column's type gives it.
pub(crate) fn is_unavailable(raw: &str) -> bool {
    const WORD: &str = "__debezium_unavailable_value";
    const STRINGS: [&str; 5] = [
        WORD,
        // Its bytes in base64 and in hexadecimal digits.
        "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==",
        "5f5f646562657a69756d5f756e617661696c61626c655f76616c7565",
        // The version 3 UUID of them.
        "b68a35a7-17ad-35b3-af2a-ae46edb4545a",
        // An hstore as the text of a document.
        r#"{\"__debezium_unavailable_value\":\"__debezium_unavailable_value\"}"#,
    ];
    const LONGEST: usize = 1024;
    if !(WORD.len()..LONGEST).contains(&raw.len()) {
        return false;
    }
    let is_string = |raw: &str| {
        raw.strip_prefix('"')
            .and_then(|raw| raw.strip_suffix('"'))
            .is_some_and(|text| STRINGS.contains(&text))
    };
    match raw.as_bytes().first() {
        Some(b'[') => match json::elements(raw).unwrap_or_default().as_slice() {
            [one] => is_string(one),
            codes => codes
                .iter()
                .map(|code| code.parse::<f64>().ok())
                .eq(WORD.bytes().map(|code| Some(f64::from(code)))),
        },
        Some(b'{') => {
            matches!(json::fields(raw).unwrap_or_default().as_slice(), [(name, value)] if name == WORD && is_string(value))
        }
        _ => is_string(raw),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cloud_event_is_not_taken_for_a_flattened_row() {
        let raw = r#"{"id":"1","specversion":"1.0","iodebeziumop":"d","data":{"before":{"id":1}}}"#;
        let refusal = Event::read(&Document::new(Node { raw, schema: None }), None).unwrap_err();
        assert!(refusal.1.contains("CloudEvents converter"));
    }
}
