//! Describes the changes that a record makes. Each value is shown as its column would interpret it, so a
//! wrong unit or time zone is visible but a different spelling is not.

use oncesink_engine::{BadRecord, Record, SinkError};

use crate::batch::encode::SinkMappings;
use crate::batch::merged_keys::MergedKeys;
use crate::convert::ColumnConverter;
use crate::decode::arena::RecordArena;
use crate::decode::json;
use crate::dialect::capability::Class;
use crate::dialect::mode::Mode;
use crate::map::mapping::Mapping;
use crate::route::step::{RowAction, StepKind};
use crate::row::records::RecordReader;
use crate::table::column::AcceptedValueKind;
use crate::value::digit::boolean_or_digit;
use crate::value::{self, ColumnReadOptions, Value, ValueInterpretation, iso};

/// One change that a record makes to a table.
#[derive(Debug)]
pub struct RowEffect {
    /// The name of the table, or `sql` for a custom statement.
    pub table: String,
    /// The action: the name of a write mode, `delete`, `soft-delete`, `truncate`, `expect-no-row` or `run`.
    pub verb: &'static str,
    /// The columns that are set, with their values as JSON.
    pub cells: Vec<(String, String)>,
    /// The columns that are added to, with their amounts as JSON.
    pub adds: Vec<(String, String)>,
}

impl SinkMappings {
    /// Returns the changes of each record of a topic, as if the records were one batch.
    pub(super) fn effects(
        &self,
        topic: &str,
        records: &[Record<'_>],
    ) -> Vec<Result<Vec<RowEffect>, SinkError>> {
        let merged = self.topic(topic).map(|topic| MergedKeys::among(topic, records)).unwrap_or_default();
        let effects = |record: &Record<'_>| {
            let effects = self.effects_of(record)?;
            let is_record =
                |bad: &&BadRecord| bad.place == *record.topic_partition() && bad.offset == record.offset();
            merged.iter().find(is_record).map_or(Ok(effects), |bad| Err(bad.clone().into()))
        };
        records.iter().map(effects).collect()
    }

    fn effects_of(&self, record: &Record<'_>) -> Result<Vec<RowEffect>, SinkError> {
        let mut effects = Vec::new();
        let arena = RecordArena::default();
        let outcome = RecordReader::new(self.topic(record.topic())?, &arena).read(record, |step, row| {
            // Only the database knows whether a record outside the filter has a row.
            if step.kind == StepKind::Removal && step.action == RowAction::ExpectNoRow {
                return Ok(());
            }

            let mapping = step.mapping;
            let mut effect = RowEffect {
                table: name(mapping, record),
                verb: match (step.action, row.omitted_required) {
                    (RowAction::Write, _)
                        if matches!(step.kind, StepKind::HiddenDelete | StepKind::Removal) =>
                    {
                        Mode::Update.name()
                    }
                    (RowAction::Write, Some(_)) => Mode::Update.name(),
                    (action, _) => action_name(mapping, action),
                },
                cells: Vec::new(),
                adds: Vec::new(),
            };

            for (index, column) in mapping.table.columns().iter().enumerate() {
                row.encoded(step, index)?;
                let cells =
                    if mapping.merge.sums.contains(&index) { &mut effect.adds } else { &mut effect.cells };
                cells.extend(row.cells[index].map(|cell| {
                    (column.name.clone(), format_cell(cell, &mapping.converters[index], row.arena))
                }));
            }
            effects.push(effect);
            Ok(())
        });

        outcome.map(|()| effects).map_err(|bad| (*bad).into())
    }
}

/// Returns the table's name as it is configured, because only the database knows the schema of an unqualified
/// name.
fn name(mapping: &Mapping, record: &Record<'_>) -> String {
    if mapping.is_statement() {
        return crate::statement::NAME.to_owned();
    }
    mapping.section.table(record.topic()).map_or_else(|_| mapping.table.display(), |name| name.display())
}

fn action_name(mapping: &Mapping, action: RowAction) -> &'static str {
    match action {
        _ if mapping.is_statement() => "run",
        RowAction::Write => mapping.mode.name(),
        RowAction::ExpectNoRow => "expect-no-row",
        _ if mapping.section.soft.is_some() => "soft-delete",
        RowAction::Truncate => "truncate",
        _ => "delete",
    }
}

/// Returns the aspects of a mapping that cannot be checked without the database.
pub(super) fn unknown(mapping: &Mapping) -> Vec<String> {
    let asked = [
        (mapping.is_statement(), "what the statement in sql does, and the types of its parameters"),
        (mapping.merge.has_expressions(), "what the expressions in columns compute from their parameters"),
        (mapping.mode == Mode::Update, "whether the row to update exists"),
        (mapping.merge.fields.is_some(), "the result of merging unknown fields"),
        (mapping.merge.version.is_some(), "which record is newer"),
    ];
    let unwritten =
        mapping.table.columns().iter().filter(|column| column.takes == AcceptedValueKind::Unsupported);
    let types = unwritten
        .map(|column| format!("the type {:?}, for which only null is accepted here", column.type_name));
    let columns = mapping.table.columns().iter().zip(&mapping.converters);
    let parsed = columns
        .filter(|(_, converter)| converter.detail.is_parsed)
        .map(|(column, _)| format!("whether a string is valid for the type {:?}", column.type_name));
    let asked = asked.into_iter().filter(|(holds, _)| *holds).map(|(_, what)| what.to_owned());
    asked.chain(types).chain(parsed).collect()
}

fn format_cell<'b>(cell: Value<'b>, converter: &ColumnConverter, arena: &'b RecordArena) -> String {
    let one = |raw: &str, form: &ColumnReadOptions| {
        interpret(raw, form, converter).unwrap_or_else(|| raw.to_owned())
    };
    match (cell, converter.json_and_form(cell, arena)) {
        (_, Some((raw, form))) if converter.detail.element.is_some() => {
            let elements: Vec<String> =
                json::elements(raw).unwrap_or_default().iter().map(|raw| one(raw, &form)).collect();
            format!("[{}]", elements.join(","))
        }
        (_, Some((raw, form))) => one(raw, &form),
        (Value::RawBytes(bytes), _) => hexadecimal(bytes),
        (Value::NonFinite(value), _) => format!("\"{}\"", value.name()),
        _ => "null".to_owned(),
    }
}

fn hexadecimal(bytes: &[u8]) -> String {
    json::string(&format!("\\x{}", hex::encode(bytes)))
}

/// Returns the JSON of a value as its column interprets it, or `None` if the value can be shown unchanged.
fn interpret(raw: &str, form: &ColumnReadOptions, converter: &ColumnConverter) -> Option<String> {
    let digits = converter.detail.digits;
    let trimmed = |time: String| time.trim_end_matches('0').trim_end_matches('.').to_owned();
    let text = match converter.class {
        _ if value::is_null(raw) => return None,
        _ if form.reading == Some(ValueInterpretation::JsonText) => raw.to_owned(),
        _ if converter.is_number()
            || (matches!(converter.class, Class::Untyped | Class::Json) && Value::Json(raw).is_number()) =>
        {
            return Some(as_json_number(&value::number(raw).ok()?)).filter(|text| json::is_value(text));
        }
        Class::Boolean if !converter.detail.is_integer => {
            return Some(boolean_or_digit(raw).ok()?.to_string());
        }
        Class::Bytes => return Some(hexadecimal(&value::bytes(raw, form).ok()?)),
        Class::Text | Class::FoldedText if !raw.starts_with(['"', '[']) => raw.to_owned(),
        Class::Instant => trimmed(iso::timestamp(value::instant(raw, digits, form).ok()?)) + "Z",
        Class::WallTime => trimmed(iso::timestamp(value::wall(raw, digits, form).ok()?)),
        Class::Date => iso::date(value::date(raw, form).ok()?.try_into().ok()?),
        Class::TimeOfDay => trimmed(iso::time(value::time_of_day(raw, digits, form).ok()?)),
        _ => return None,
    };
    Some(json::string(&text))
}

/// Rewrites a number such as `+07` or `.5`, which JSON does not allow.
fn as_json_number(text: &str) -> String {
    let sign = if text.starts_with('-') { "-" } else { "" };
    let digits = text.trim_start_matches(['+', '-']).trim_start_matches('0').trim_end_matches('.');
    let zero = if digits.starts_with(|first: char| first.is_ascii_digit()) { "" } else { "0" };
    format!("{sign}{zero}{digits}")
}
