//! Recognizes values whose text the server cannot parse.
//!
//! The SQLSTATE alone does not show that. PostGIS reports a malformed geometry as an internal error, and ltree
//! reports a malformed path as a syntax error. Such an error therefore makes the engine split the batch. The
//! values of the record that remains are then parsed by statements that do nothing else.

use oncesink_engine::{Class, DataError, Failure, Reason, SinkError};
use oncesink_sql::plan::Table as _;

use crate::catalog::Table;
use crate::changes::Run;
use crate::statement::{RowSource, WriteStatement};
use crate::types::ScalarType;

/// The SQLSTATE invalid_text_representation.
const INVALID_TEXT: &str = "22P02";

/// Returns a statement for each column of a run whose values the server parses.
pub(crate) fn checks(run: &Run<'_>) -> Vec<WriteStatement> {
    let table = &*run.step.table_changes.table;
    let check = |&column: &usize| {
        // The modifier of a column is part of parsing too, such as the dimensions of a vector.
        let name = &table.columns[column].type_name;
        let has_modifier = column < table.omissions.len() && name.contains('(');
        let cast = if has_modifier { format!("::{name}") } else { String::new() };
        let source = RowSource::new(table, run.rows, &[column]);
        let sql = format!("SELECT count(v{cast}) FROM {} AS k (v)", source.from());
        WriteStatement::Parse { column, query: source.bound(sql) }
    };
    run.columns.iter().filter(|column| table.cast(**column).is_some()).map(check).collect()
}

/// Turns an error that the input function of a type may have raised into one that makes the engine search.
pub(crate) fn suspect(error: SinkError) -> SinkError {
    match &error {
        SinkError::Failed(failure) if failure.class != Class::BadRecord && may_come_from_parsing(failure) => {
            unparsable(failure, "a value").into()
        }
        _ => error,
    }
}

/// Converts the error of one of the [`checks`].
pub(crate) fn failed(table: &Table, column: usize, error: sqlx::Error) -> Failure {
    let failure = Failure::from(error);
    if !may_come_from_parsing(&failure) {
        return failure;
    }
    let column = &table.columns[column];
    let name = table.display();
    let place = match table.statement {
        Some(_) => format!("parameter :{} of the statement in {name}", column.name),
        None => format!("column {name}.{}", column.name),
    };
    let data = DataError { reason: Reason::ServerData, table: Some(name), column: Some(column.name.clone()) };
    let value = format!("the value for {place} as {}", column.type_name);
    let mut failure = unparsable(&failure, &value);
    failure.data = Some(Box::new(data));
    failure
}

/// Names the enum columns of a table if the server has rejected some text. Its own message cannot be shown,
/// because it quotes the value.
pub(crate) fn suggest_new_label(table: &Table, failure: &mut Failure) {
    if failure.sql_state.as_deref() != Some(INVALID_TEXT) {
        return;
    }

    let reported = failure.data.as_ref().and_then(|data| data.column.as_ref());
    let mut remedies = Vec::new();
    for (index, column) in table.columns.iter().enumerate() {
        let is_enum = table.column_type(index).is_some_and(|of| of.kind == ScalarType::Label);
        if is_enum && reported.is_none_or(|name| *name == column.name) {
            let type_name = column.type_name.trim_end_matches("[]");
            remedies.push(format!("{}, run: ALTER TYPE {type_name} ADD VALUE '<label>'", column.name));
        }
    }
    if !remedies.is_empty() {
        failure.message +=
            &format!(". If the record has a new label for the enum column {}", remedies.join("; for "));
    }
}

pub(crate) fn may_come_from_parsing(failure: &Failure) -> bool {
    let Some(state) = failure.sql_state.as_deref().filter(|_| failure.session_alive) else { return false };
    state == "XX000"
        || (state != "42501" && ["22", "3F", "42", "54"].iter().any(|class| state.starts_with(class)))
}

/// The server's message quotes the value, so it is dropped.
fn unparsable(cause: &Failure, value: &str) -> Failure {
    let message = format!(
        "the server cannot read {value} (its message may quote the value, so it is only in the server's log)"
    );
    let mut failure = Failure::new(Class::BadRecord, message).with_live_session();
    failure.sql_state.clone_from(&cause.sql_state);
    failure
}
