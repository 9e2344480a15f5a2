//! Turns the rows of records into operations. It does not use the server.
//!
//! Invariant: a record yields either all of its operations or none. A message never quotes a key or a value.

use std::borrow::Cow;

use oncesink_engine::internal::Decision;
use oncesink_engine::internal::manual::EXPIRY;
use oncesink_engine::{BadRecord, Counts, Reason, Record};
use oncesink_mapping::internal::extract::{Action, Extracted, ExtractedRow, RowConsumer};
use oncesink_mapping::value::ConversionError;
use percent_encoding::{NON_ALPHANUMERIC, percent_encode};

use crate::config::{Command, OperationMapping, Template};
use crate::number;
use crate::operation::{Change, Expiry, FIELDS_MAX, Field, Operation, RESERVED_PREFIX};

/// The end of 1970-01-01, in epoch milliseconds.
const FIRST_REAL_EXPIRY_MS: i64 = 86_400_000;
const PLACEHOLDER_EXPIRY: &str = "the time is on or before 1970-01-01, which would delete the key but may stand for \
    no expiry. Use when to give such records an operation without expire_at, or the command del";

type Checked<T> = Result<T, Box<BadRecord>>;

/// Collects the operations and the bad records of some records of one topic.
pub(crate) struct OperationEncoder<'m> {
    mappings: &'m [OperationMapping],
    pub(crate) operations: Vec<Operation>,
    pub(crate) bad: Vec<BadRecord>,
    pub(crate) counts: Counts,
    /// The index of the current record's first operation.
    record_start: usize,
    /// The delete of an update's old key, until the next row shows whether the new key differs.
    old_key: Option<Operation>,
}

impl<'m> OperationEncoder<'m> {
    pub(crate) fn new(mappings: &'m [OperationMapping]) -> Self {
        Self {
            mappings,
            operations: Vec::new(),
            bad: Vec::new(),
            counts: Counts::default(),
            record_start: 0,
            old_key: None,
        }
    }
}

impl RowConsumer for OperationEncoder<'_> {
    fn row(&mut self, row: &ExtractedRow<'_, '_>) -> Checked<()> {
        let operation = RowEncoder { mapping: &self.mappings[row.section()], row }.operation()?;
        if row.is_for_old_key() {
            self.old_key = Some(operation);
            return Ok(());
        }

        if row.is_outside_filter() {
            // Such rows come last, so all operations that take the event are known.
            let is_taken = self.operations[self.record_start..].iter().any(|other| other.covers(&operation));
            if is_taken || !row.confirm_removal() {
                return Ok(());
            }
        }

        // Different values can render alike, as two times of one day do in `${row.at|date}`.
        self.operations.extend(self.old_key.take().filter(|delete| !delete.has_same_target(&operation)));
        self.operations.push(operation);
        Ok(())
    }

    fn end(&mut self, _: &Record<'_>, outcome: Checked<()>) {
        match (outcome, &self.operations[self.record_start..]) {
            (Ok(()), []) => self.counts.skipped += 1,
            (Ok(()), all) if all.iter().all(|one| one.change.deletes()) => self.counts.deleted += 1,
            (Ok(()), _) => self.counts.records += 1,
            (Err(mut bad), _) => {
                // The shared code finds these first, and describes them as key columns.
                if let (Reason::NoKey | Reason::NullInKey, Some(name), Some(part)) =
                    (bad.reason, &bad.table, &bad.column)
                {
                    let state = if bad.reason == Reason::NoKey { "missing" } else { "null" };
                    bad.message = format!("{name}: {part} is {state}");
                }
                self.operations.truncate(self.record_start);
                self.old_key = None;
                self.bad.push(*bad);
            }
        }
        self.record_start = self.operations.len();
    }
}

/// Builds the operation of one row.
struct RowEncoder<'e, 's, 'b> {
    mapping: &'e OperationMapping,
    row: &'e ExtractedRow<'s, 'b>,
}

/// The fields of a hash or a stream entry.
#[derive(Default)]
struct FieldValues {
    present: Vec<Field>,
    null: Vec<Vec<u8>>,
    /// Whether Debezium has omitted a value.
    is_partial: bool,
}

impl<'b> RowEncoder<'_, '_, 'b> {
    fn operation(&self) -> Checked<Operation> {
        let (mapping, record) = (self.mapping, self.row.record());
        let change = match (self.row.action(), mapping.command) {
            (Action::Truncate, _) => {
                let why = "the source table was truncated, and its keys are not known. To ignore this and \
                           every later truncate, which keeps the keys until you delete them, set truncate = \
                           \"skip\"";
                let mut bad = self.bad(Reason::Rejected, why);
                Decision::Truncate.blame(&mut bad);
                return Err(bad);
            }
            (Action::Delete, Command::Zadd) => Change::RemoveMember(self.render(&mapping.member)?),
            (Action::Delete, _) => Change::Delete,
            (Action::Write, _) => self.change()?,
        };

        let key = self.render(&mapping.key)?;
        if key.starts_with(RESERVED_PREFIX.as_bytes()) {
            let why = format!("the key would begin with {RESERVED_PREFIX:?}, which is reserved for oncesink");
            return Err(self.bad(Reason::Rejected, &why));
        }

        Ok(Operation {
            key,
            expiry: if change.deletes() { None } else { self.expiry()? },
            change,
            name: mapping.name.clone(),
            place: record.topic_partition().clone(),
            offset: record.offset(),
        })
    }

    /// Returns the record's own expiry, or else that of the option `expire`.
    fn expiry(&self) -> Checked<Option<Expiry>> {
        let (mapping, fixed) = (self.mapping, self.mapping.expiry_ms.map(Expiry::After));
        let Some(index) = mapping.expire_at.or(mapping.expire_seconds) else { return Ok(fixed) };
        let expiry = match self.value(index)? {
            Extracted::Bytes(bytes) if mapping.expire_at.is_some() => number::integer(&bytes).map(Expiry::At),
            Extracted::Bytes(bytes) => number::time_to_live(&bytes),
            Extracted::Missing if fixed.is_none() && !mapping.is_expiry_optional => {
                Err(ConversionError::new(
                    Reason::MissingField,
                    "missing (set expire as a default, or optional = true)",
                ))
            }
            Extracted::Null if mapping.persists => Ok(Expiry::Never),
            Extracted::Missing | Extracted::Null => return Ok(fixed),
        };

        if matches!(expiry, Ok(Expiry::At(time)) if time < FIRST_REAL_EXPIRY_MS) {
            self.row.doubt(
                Decision::PlaceholderExpiry,
                index,
                &format!("{PLACEHOLDER_EXPIRY}. See {EXPIRY}"),
            );
        }
        expiry.map(Some).map_err(|fault| self.bad_value(index, &fault))
    }

    fn change(&self) -> Checked<Change> {
        let mapping = self.mapping;
        let member = || self.render(&mapping.member);
        Ok(match mapping.command {
            Command::Set if self.row.is_partial() && self.value(mapping.operand)? == Extracted::Missing => {
                Change::Keep
            }
            Command::Set => Change::Set(self.operand(|bytes| Ok(bytes.to_vec()))?),
            Command::Del => Change::Delete,
            Command::Hset => match self.fields()? {
                FieldValues { present, null, is_partial: false } if present.is_empty() && null.is_empty() => {
                    return Err(self.bad(Reason::MissingField, "the record has none of the fields"));
                }
                FieldValues { present, null, is_partial } => {
                    Change::UpdateHash { set: present, removed: null, is_partial }
                }
            },
            Command::Incrby => Change::Increment(self.operand(number::integer)?),
            Command::Hincrby => {
                Change::IncrementField { field: member()?, amount: self.operand(number::integer)? }
            }
            Command::Zadd => Change::SetScore { member: member()?, score: self.operand(number::score)? },
            Command::Zincrby => {
                Change::IncrementScore { member: member()?, amount: self.operand(number::score)? }
            }
            Command::Xadd => match self.fields()?.present {
                fields if fields.is_empty() => {
                    return Err(self.bad(Reason::MissingField, "all fields are missing or null"));
                }
                fields if fields.len() > FIELDS_MAX => {
                    let why = format!("a stream entry can have at most {FIELDS_MAX} fields");
                    return Err(self.bad(Reason::TooLong, &why));
                }
                fields => Change::Append { fields, max_length: mapping.max_length },
            },
            Command::Skip => return Err(self.bad(Reason::Rejected, "a skipped record has no operation")),
        })
    }

    fn fields(&self) -> Checked<FieldValues> {
        let mapping = self.mapping;
        let mut found = FieldValues { is_partial: self.row.is_partial(), ..FieldValues::default() };

        let mut all = Vec::new();
        if mapping.takes_all_fields {
            let wanted = |name: &str| mapping.fields.iter().all(|(own, _)| own != name);
            all = self.row.fields(wanted).map_err(|fault| self.bad_for(fault))?;
            found.is_partial |= all.iter().any(|(_, value)| *value == Extracted::Missing);
        }
        for (name, index) in &mapping.fields {
            all.push((name.clone().into(), self.value(*index)?));
        }

        for (name, value) in all {
            let name = name.into_owned().into_bytes();
            match value {
                Extracted::Bytes(bytes) => found.present.push((name, bytes.into_owned())),
                Extracted::Null => found.null.push(name),
                Extracted::Missing => {}
            }
        }
        Ok(found)
    }

    fn render(&self, template: &Template) -> Checked<Vec<u8>> {
        let mut name = Vec::with_capacity(template.prefix.len() + 24);
        name.extend_from_slice(template.prefix.as_bytes());
        for placeholder in &template.placeholders {
            let value = self.required(placeholder.value, Reason::NoKey, Reason::NullInKey)?;
            let start = name.len();
            if placeholder.escapes {
                name.extend(percent_encode(&value, NON_ALPHANUMERIC).flat_map(str::bytes));
            } else {
                name.extend_from_slice(&value);
            }

            let end = name.len();
            name.extend_from_slice(placeholder.suffix.as_bytes());
            if let Some(separator) = &placeholder.separator
                && (start..end).any(|at| name[at..].starts_with(separator.as_bytes()))
            {
                let what = format!(
                    "a value that contains the separator {separator:?}, so other values could give the same \
                     name; add |escape to the placeholder, or use another separator"
                );
                return Err(self.bad_value(placeholder.value, &ConversionError::new(Reason::Rejected, what)));
            }
        }
        Ok(name)
    }

    fn operand<T>(&self, parse: impl Fn(&[u8]) -> Result<T, ConversionError>) -> Checked<T> {
        let index = self.mapping.operand;
        let bytes = self.required(index, Reason::MissingField, Reason::NullInNotNull)?;
        parse(&bytes).map_err(|fault| self.bad_value(index, &fault))
    }

    fn required(&self, index: usize, if_missing: Reason, if_null: Reason) -> Checked<Cow<'b, [u8]>> {
        match self.value(index)? {
            Extracted::Bytes(bytes) => Ok(bytes),
            Extracted::Missing => Err(self.bad_value(index, &ConversionError::new(if_missing, "missing"))),
            Extracted::Null => Err(self.bad_value(index, &ConversionError::new(if_null, "null"))),
        }
    }

    fn value(&self, index: usize) -> Checked<Extracted<'b>> {
        self.row.value(index).map_err(|fault| self.bad_value(index, &fault))
    }

    #[cold]
    fn bad_value(&self, index: usize, fault: &ConversionError) -> Box<BadRecord> {
        let name = self.mapping.value_name(index);
        let mut bad = self.bad_for(fault.clone().with_prefix(&format!("{name} is ")));
        bad.column = Some(name.to_owned());
        bad
    }

    #[cold]
    fn bad_for(&self, fault: ConversionError) -> Box<BadRecord> {
        let mut bad = self.bad(fault.reason, &fault.what);
        bad.decision = fault.decision;
        bad
    }

    #[cold]
    fn bad(&self, reason: Reason, why: &str) -> Box<BadRecord> {
        let mut bad = self.row.record().bad_record(reason, format!("{}: {why}", self.mapping.name));
        bad.table = Some(self.mapping.name.to_string());
        Box::new(bad)
    }
}
