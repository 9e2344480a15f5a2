//! Parses `[[sinks.<name>.operations]]`.

mod mapping;
mod template;

use std::collections::BTreeMap;

use oncesink_mapping::internal::extract::Selection;
use serde::Deserialize;
use serde_json::Value;

pub(crate) use self::mapping::OperationMapping;
pub(crate) use self::template::Template;

/// The options of a Redis sink, which are its `[[sinks.<name>.operations]]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RedisConfig {
    operations: OperationList,
}

impl RedisConfig {
    /// Returns the operations as they apply to a topic, or to no particular topic.
    pub(crate) fn mappings(&self, topic: Option<&str>) -> Result<Vec<OperationMapping>, String> {
        self.operations.0.iter().map(|operation| OperationMapping::new(&operation.0, topic)).collect()
    }
}

/// Operations that do not conflict with each other.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "Vec<CheckedOperation>")]
struct OperationList(Vec<CheckedOperation>);

impl TryFrom<Vec<CheckedOperation>> for OperationList {
    type Error = String;

    fn try_from(operations: Vec<CheckedOperation>) -> Result<Self, String> {
        let Some((_, before_last)) = operations.split_last() else {
            return Err("the list of operations is empty".to_owned());
        };
        if before_last.iter().any(|one| one.0.command == Command::Skip && one.0.when.is_none()) {
            return Err(
                "command = \"skip\" without when matches every record, so later operations would get \
                 none; put it last"
                    .to_owned(),
            );
        }
        let mappings = operations.iter().map(|operation| OperationMapping::new(&operation.0, None));
        let mappings = mappings.collect::<Result<Vec<_>, _>>()?;
        Selection::check_all(mappings.iter().map(|mapping| &mapping.selection))?;
        Ok(Self(operations))
    }
}

/// An operation whose options are valid.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "OperationOptions")]
struct CheckedOperation(OperationOptions);

impl TryFrom<OperationOptions> for CheckedOperation {
    type Error = String;

    fn try_from(options: OperationOptions) -> Result<Self, String> {
        options.check()?;
        OperationMapping::new(&options, None)?.selection.check()?;
        Ok(Self(options))
    }
}

/// The values of the option `command`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) enum Command {
    Set,
    Del,
    Hset,
    Incrby,
    Hincrby,
    Zadd,
    Zincrby,
    Xadd,
    Skip,
}

impl TryFrom<String> for Command {
    type Error = String;

    /// The error lists all commands, because one with a similar name usually does something else.
    fn try_from(name: String) -> Result<Self, String> {
        use Command::{Del, Hincrby, Hset, Incrby, Set, Skip, Xadd, Zadd, Zincrby};
        let all = [Set, Del, Hset, Incrby, Hincrby, Zadd, Zincrby, Xadd, Skip];
        all.into_iter().find(|command| command.name() == name).ok_or_else(|| {
            let names = all.map(|command| format!("{:?}", command.name())).join(", ");
            format!("the command {name:?} is not supported; expected one of: {names}")
        })
    }
}

impl Command {
    fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }

    /// Returns whether applying a record twice duplicates its effect.
    pub(crate) fn accumulates(self) -> bool {
        matches!(self, Self::Incrby | Self::Hincrby | Self::Zincrby | Self::Xadd)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum DeleteOption {
    None,
    Tombstone,
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
enum TruncateOption {
    Skip,
}

/// The options of one operation as they are written. Those that table mappings also have are passed on to
/// the code that parses a table mapping.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct OperationOptions {
    command: Command,
    key: Option<String>,
    field: Option<String>,
    member: Option<String>,
    value: Option<Value>,
    amount: Option<Value>,
    score: Option<Value>,
    #[serde(default)]
    fields: BTreeMap<String, Value>,
    all_fields: Option<bool>,
    #[serde(default)]
    exclude: Vec<String>,
    max_length: Option<u32>,
    expire: Option<String>,
    expire_seconds: Option<Value>,
    expire_at: Option<Value>,
    zone: Option<String>,
    times: Option<String>,
    delete: Option<DeleteOption>,
    ignore_key_fields: Option<Vec<String>>,
    when: Option<Value>,
    rows: Option<String>,
    null_rows: Option<String>,
    moved_rows: Option<String>,
    format: Option<String>,
    truncate: Option<TruncateOption>,
    flattened: Option<String>,
    delete_events: Option<String>,
    non_finite: Option<String>,
    csv_fields: Option<Vec<String>>,
    delimiter: Option<String>,
    header: Option<String>,
    null: Option<String>,
}

impl OperationOptions {
    fn is_debezium(&self) -> bool {
        self.format.as_deref() == Some("debezium")
    }

    fn takes_all_fields(&self) -> bool {
        matches!(self.command, Command::Hset | Command::Xadd)
            && self.all_fields.unwrap_or(self.fields.is_empty())
    }

    /// Returns the fields of a CSV line that are written although `fields` does not list them.
    fn unlisted_csv_fields(&self) -> Vec<String> {
        let is_written = |name: &&String| {
            self.takes_all_fields() && !self.exclude.contains(name) && !self.fields.contains_key(*name)
        };
        self.csv_fields.iter().flatten().filter(is_written).cloned().collect()
    }

    /// Checks that the command has the options that it needs, and no others.
    fn check(&self) -> Result<(), String> {
        use Command::{Del, Hincrby, Hset, Incrby, Set, Skip, Xadd, Zadd, Zincrby};
        let command = self.command;
        let name = command.name();
        let is = |commands: &[Command]| commands.contains(&command);

        // Each line has an option, whether it is set, whether it applies, and an example if it is required.
        let options = [
            ("key", self.key.is_some(), command != Skip, Some("views:${value.page}")),
            ("field", self.field.is_some(), command == Hincrby, Some("${value.country}")),
            ("member", self.member.is_some(), is(&[Zadd, Zincrby]), Some("${value.player}")),
            ("score", self.score.is_some(), command == Zadd, Some("value.points")),
            ("value", self.value.is_some(), command == Set, None),
            ("amount", self.amount.is_some(), is(&[Incrby, Hincrby, Zincrby]), None),
            ("fields", !self.fields.is_empty(), is(&[Hset, Xadd]), None),
            ("all_fields", self.all_fields.is_some(), is(&[Hset, Xadd]), None),
            ("exclude", !self.exclude.is_empty(), is(&[Set, Hset, Xadd]) || self.rows.is_some(), None),
            ("max_length", self.max_length.is_some(), command == Xadd, None),
            ("expire", self.expire.is_some(), !is(&[Del, Skip]), None),
            ("expire_seconds", self.expire_seconds.is_some(), !is(&[Del, Skip]), None),
            ("expire_at", self.expire_at.is_some(), !is(&[Del, Skip]), None),
            ("zone", self.zone.is_some(), command != Skip, None),
            ("times", self.times.is_some(), command != Skip, None),
            ("rows", self.rows.is_some(), command != Skip, None),
            ("null_rows", self.null_rows.is_some(), is(&[Set, Hset, Zadd]), None),
            ("moved_rows", self.moved_rows.is_some(), is(&[Set, Hset, Zadd]), None),
            ("delete", self.delete.is_some(), command != Skip, None),
            ("ignore_key_fields", self.ignore_key_fields.is_some(), is(&[Set, Del, Hset, Zadd]), None),
        ];
        for (option, is_set, applies, example) in options {
            match (is_set, applies, example) {
                (true, false, _) => {
                    return Err(format!("command = {name:?} does not use {option}; remove it"));
                }
                (false, true, Some(example)) => {
                    return Err(format!("command = {name:?} needs {option}, as in {option} = {example:?}"));
                }
                _ => {}
            }
        }

        self.check_conflicts()
    }

    /// Checks that the values of the options fit the command and each other.
    fn check_conflicts(&self) -> Result<(), String> {
        use Command::{Hincrby, Incrby, Zincrby};
        let command = self.command;

        // Each entry has whether there is a conflict, and its message.
        let conflicts = [
            (
                command.accumulates() && self.delete == Some(DeleteOption::Tombstone),
                "delete = \"tombstone\" applies only to set, del, hset and zadd; set delete = \"none\" to \
                 skip tombstones",
            ),
            (
                self.is_debezium() && matches!(command, Incrby | Hincrby | Zincrby),
                "a change event may be published twice, so an increment could count it twice; use set, hset \
                 or zadd with format = \"debezium\"",
            ),
            (
                self.all_fields == Some(false) && self.fields.is_empty(),
                "all_fields = false needs fields, as in fields.name = \"value.name\"",
            ),
            (
                self.expire_seconds.is_some() && self.expire_at.is_some(),
                "expire_seconds and expire_at cannot be used together; remove one",
            ),
            (
                self.times.as_deref() == Some("adaptive"),
                "times = \"adaptive\" needs the types of columns; remove times, or set it to the unit of the \
                 numbers",
            ),
            (self.max_length == Some(0), "max_length = 0 would keep no entry; set it to 1 or more"),
            (
                self.csv_fields.is_some() != (self.format.as_deref() == Some("csv")),
                "format = \"csv\" and csv_fields need each other; write for instance csv_fields = [\"id\", \
                 \"name\"]",
            ),
        ];

        match conflicts.into_iter().find(|(is_conflict, _)| *is_conflict) {
            Some((_, message)) => Err(message.to_owned()),
            None => Ok(()),
        }
    }
}
