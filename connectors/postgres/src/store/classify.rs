//! Classifies the errors of Postgres.
//!
//! Invariant: a message never quotes a record. The server's `detail` does, as in "Key (id)=(5) already
//! exists", so it is dropped. So is the driver's error, whose debug output includes it. The primary message
//! of a data error may quote the value too, so we write our own from the SQLSTATE, table, column and
//! constraint. The message of an error with an unknown cause is replaced if the error comes from writing
//! records.

use oncesink_engine::internal::SuspectedCause;
use oncesink_engine::store::translate_errors_of;
use oncesink_engine::{Class, DataError, Failure, Reason};
use oncesink_sql::internal::driver;
use sqlx::error::DatabaseError;
use sqlx::postgres::{PgDatabaseError, PgSeverity};

/// Registers the Postgres error classifier. Call it before running a query without a store.
pub fn register_error_classifier() {
    translate_errors_of("postgres", classify_driver_error);
}

/// Classifies an error if it comes from the Postgres driver.
pub(super) fn classify_driver_error(error: &(dyn DatabaseError + 'static)) -> Option<Failure> {
    error.try_downcast_ref::<PgDatabaseError>().map(classify_server_error)
}

/// The SQLSTATE with which Postgres refuses every statement after one has failed.
pub(super) const IN_FAILED_TRANSACTION: &str = "25P02";
/// The routine of the server that executes a RAISE.
const RAISE_ROUTINE: &str = "exec_stmt_raise";

/// The fields of a server's error that decide how it is handled.
struct ServerError<'e> {
    state: &'e str,
    message: &'e str,
    routine: Option<&'e str>,
    constraint: Option<&'e str>,
    location: ErrorLocation,
    context: ErrorContext,
    session_alive: bool,
}

fn qualified(schema: Option<&str>, table: Option<&str>) -> Option<String> {
    table.map(|table| schema.map_or_else(|| table.to_owned(), |schema| format!("{schema}.{table}")))
}

/// Classifies an error that our own driver has received.
fn classify_server_error(error: &PgDatabaseError) -> Failure {
    let text = |field: Option<&str>| field.map(str::to_owned);
    let mut fields = driver::ServerError::default();
    error.message().clone_into(&mut fields.message);
    fields.schema = text(error.schema());
    fields.table = text(error.table());
    fields.column = text(error.column());
    fields.constraint = text(error.constraint());
    fields.routine = text(error.routine());
    fields.context = text(error.r#where());
    fields.has_position = error.position().is_some();

    classify_fields(error.code(), &fields, error.severity() == PgSeverity::Error)
}

/// Classifies an error that the application's driver has received, unless it has no SQLSTATE.
pub(super) fn classify_reported(error: &driver::ServerError) -> Option<Failure> {
    let state = error.sql_state.as_deref()?;
    let is_of_connection = state.starts_with("08") && (state != "08P01" || error.routine.is_none());
    let ends_session = is_of_connection || state.starts_with("57P") || matches!(state, "25P03" | "25P04");
    Some(classify_fields(state, error, !ends_session))
}

fn classify_fields(state: &str, error: &driver::ServerError, session_alive: bool) -> Failure {
    let failure = classify(ServerError {
        state,
        message: &error.message,
        routine: error.routine.as_deref(),
        constraint: error.constraint.as_deref(),
        location: ErrorLocation::from_error(error),
        context: ErrorContext::from_error(error),
        session_alive,
    });

    match state {
        IN_FAILED_TRANSACTION => failure.of_ignored_error(),
        _ if is_invalid_statement(state, error, session_alive) => failure.of_invalid_statement(),
        _ => failure,
    }
}

/// Returns whether only a change of the statement can fix the error.
fn is_invalid_statement(state: &str, error: &driver::ServerError, session_alive: bool) -> bool {
    match state {
        // The number of parameters is wrong. A pooler uses this state for its outages, but names no routine.
        "08P01" => session_alive && error.routine.is_some(),
        // A function such as `to_tsquery` reports a syntax error in its argument without a position.
        "42601" => error.has_position && error.context.is_none(),
        // A parameter or a savepoint does not exist, or a parameter has no type.
        "42P02" | "3B001" | "42P18" => true,
        _ => is_refused_commit(state, &error.message),
    }
}

/// Returns whether the guard's cursor has made a COMMIT fail.
fn is_refused_commit(state: &str, message: &str) -> bool {
    state == "42704" && message.contains(super::guard::REFUSED_COMMIT)
}

/// An error that a block has caught. It arrives as a JSON array.
#[derive(serde::Deserialize)]
pub(crate) struct CaughtError {
    state: String,
    message: String,
    is_raised: bool,
    schema: Option<String>,
    table: Option<String>,
    column: Option<String>,
    constraint: Option<String>,
}

impl CaughtError {
    /// Returns the failure if it certainly makes a record bad.
    pub(crate) fn rejection(&self) -> Option<Failure> {
        let may_lack_partition = self.state == "23514" && self.constraint.is_none() && !self.is_raised;
        let table = qualified(self.schema.as_deref(), self.table.as_deref());
        let failure = classify(ServerError {
            state: &self.state,
            message: &self.message,
            routine: self.is_raised.then_some(RAISE_ROUTINE),
            constraint: self.constraint.as_deref(),
            location: ErrorLocation { table, column: self.column.clone() },
            context: ErrorContext::Nested,
            session_alive: true,
        });
        (failure.is_rejection() && !may_lack_partition).then_some(failure)
    }
}

fn classify(error: ServerError<'_>) -> Failure {
    let ServerError { state, location, .. } = error;
    // The author of a RAISE chooses its text, and often includes the row.
    let raised = error.routine == Some(RAISE_ROUTINE);
    // The server reports a missing partition with the state of a violated check constraint.
    let lacks_partition = state == "23514" && error.routine == Some("ExecFindPartition");
    // A violated policy has the state of a missing privilege. Its message names only the table and the policy.
    let lacks_policy = state == "42501" && error.routine == Some("ExecWithCheckOptions");

    let ends_transaction = (state == "2D000").then_some(ENDS_TRANSACTION);
    let own_text = lacks_partition
        .then_some(NO_PARTITION)
        .or(ends_transaction)
        .or(is_refused_commit(state, error.message).then_some(SENT_COMMIT))
        .or((state == "23503").then(|| foreign_key_condition(error.message)))
        .or(condition(state))
        .or(raised.then_some(RAISED));
    let message = match own_text {
        Some(condition) => location.describe(condition, error.constraint),
        None if matches!(state, "26000" | "42P05") => format!("{}. {POOLED}", error.message),
        None if state == "42501" && error.routine == Some("aclcheck_error") => {
            format!("{}. GRANT the missing privilege to the role", error.message)
        }
        None if lacks_policy => format!("{}, so the role needs a policy that allows the row", error.message),
        None => error.message.to_owned(),
    };

    let mut failure = Failure::new(if lacks_partition { Class::SickObject } else { class(state) }, message);
    failure.sql_state = Some(state.to_owned());
    failure.session_alive = error.session_alive;
    if failure.class == Class::BadRecord {
        let ErrorLocation { table, column } = location;
        failure.data = Some(Box::new(DataError { reason: reason(state), table, column }));
    }

    let suspicion = if lacks_partition || lacks_policy {
        Some(SuspectedCause::MissingObject)
    } else {
        suspicion(state, raised, error.context).filter(|_| failure.session_alive)
    };
    let Some(suspicion) = suspicion else { return failure };

    // Messages about exhausted resources and about the state of an object name settings and objects only.
    let may_quote =
        own_text.is_none() && !lacks_policy && !state.starts_with("53") && !state.starts_with("55");
    let redacted = may_quote.then(|| match suspicion {
        SuspectedCause::MissingObject => {
            format!("a table or schema that the row needs does not exist ({WITHHELD})")
        }
        _ => format!("the server rejected the statement ({WITHHELD})"),
    });
    failure.suspecting(suspicion, state, redacted)
}

/// The likely reason why a prepared statement is missing, or why its name is taken.
const POOLED: &str = "A pooler must keep each transaction in one server session, and a connector must not \
                      deallocate the driver's statements or keep its own beyond a pooled transaction";

/// The message that replaces the text of a RAISE.
const RAISED: &str =
    "raised by a trigger or a function (the message may quote the row, so it is only in the server's log)";

const WITHHELD: &str = "the message may quote a value, so it is only in the server's log";

const ENDS_TRANSACTION: &str = "invalid transaction termination: a procedure must not commit or roll back";

const SENT_COMMIT: &str = "a statement must not end the sink's transaction with COMMIT";

const NO_PARTITION: &str = "the table has no partition for the row, so one must be created or attached";

/// What the server was doing when it raised an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ErrorContext {
    /// The server was analyzing SQL text that contains no values of records.
    Text,
    /// The server was executing the statement that we sent.
    Statement,
    /// The server was inside a function, a trigger or a row of a COPY.
    Nested,
}

/// Returns the context of an error without the lines about the constant DO that runs a block of
/// single-row statements.
pub(crate) fn without_wrapper(context: &str) -> &str {
    match context.rsplit_once("DO '#variable_conflict use_column") {
        Some((inner, _)) => inner.rsplit_once('\n').map_or("", |(lines, _)| lines),
        None => context,
    }
}

impl ErrorContext {
    fn from_error(error: &driver::ServerError) -> Self {
        match error.context.as_deref().map(without_wrapper) {
            // The text of dynamic SQL may be built from values.
            Some(context) if context.contains("EXECUTE") => Self::Nested,
            _ if error.has_position => Self::Text,
            Some(_) => Self::Nested,
            None => Self::Statement,
        }
    }
}

/// Returns what a record may have to do with an error. Returns `None` if the cause is known: data, a lock, a
/// privilege, a missing object, storage, a timeout or the connection.
fn suspicion(state: &str, raised: bool, origin: ErrorContext) -> Option<SuspectedCause> {
    let is_known = match (class(state), state.get(..2).unwrap_or_default()) {
        (Class::Fatal | Class::Timeout | Class::WrongServer, _) => true,
        // A function that raises a custom SQLSTATE rejects the row on purpose.
        (Class::BadRecord, group) => {
            raised || matches!(group, "21" | "22" | "23" | "27" | "44" | "54" | "P0")
        }
        (_, "08" | "26" | "40" | "57" | "58") => true,
        _ if origin == ErrorContext::Text => true,
        _ => match state {
            "42P01" | "3F000" if origin == ErrorContext::Nested => {
                return Some(SuspectedCause::MissingObject);
            }
            "42P01" | "3F000" | "42703" | "42P05" | "42P10" | "42501" | "55P03" | "55006" => true,
            // A full disk or a damaged page fails some rows and not others, through no fault of theirs.
            "53100" | "53300" | "XX001" | "XX002" => true,
            _ => false,
        },
    };
    (!is_known).then_some(SuspectedCause::Unexplained)
}

/// Returns the failure class for a SQLSTATE, which decides how the failure is handled.
fn class(state: &str) -> Class {
    match state {
        "25006" => Class::WrongServer,
        "57014" | "25P03" | "25P04" => Class::Timeout,
        "55P03" | "42501" | "XX001" | "XX002" => Class::SickObject,
        "3D000" => Class::Fatal,
        // These mean that ON CONFLICT affected a row twice, or that WITH CHECK OPTION failed. Both depend on
        // the rows.
        "21000" | "44000" => Class::BadRecord,
        _ => match state.get(..2).unwrap_or_default() {
            "08" | "40" | "53" | "57" | "58" | "XX" => Class::Transient,
            "28" | "25" | "3B" | "F0" => Class::Fatal,
            "0A" | "26" | "3F" | "42" => Class::StaleCatalog,
            "0B" | "0F" | "0L" | "0P" | "24" | "2B" | "2D" | "34" | "55" | "HV" => Class::SickObject,
            // The rest are data errors (22), constraint violations (23), keys too long for an index (54),
            // errors from triggers (P0, 09, 20, 27, 2F) and custom SQLSTATEs. Retrying fixes none of them.
            _ => Class::BadRecord,
        },
    }
}

/// Returns the reason code of a bad record for a SQLSTATE.
fn reason(state: &str) -> Reason {
    match state {
        "22001" => Reason::TooLong,
        "22003" => Reason::OutOfRange,
        "22007" | "22008" => Reason::NotATime,
        "22021" | "22P05" => Reason::InvalidUtf8,
        "23502" => Reason::NullInNotNull,
        "23503" => Reason::ForeignKey,
        "23505" | "23P01" => Reason::Unique,
        "23514" | "44000" => Reason::Check,
        "P0001" => Reason::Trigger,
        _ => Reason::ServerData,
    }
}

const STILL_REFERENCED: &str = "other rows still refer to the row";

/// Both sides of a foreign key fail with the same SQLSTATE and fields. Only the server's message tells them
/// apart, and it may be in another language.
fn foreign_key_condition(message: &str) -> &'static str {
    if message.starts_with("insert or update") {
        "foreign key refers to a row that does not exist"
    } else if message.starts_with("update or delete") {
        STILL_REFERENCED
    } else {
        "foreign key violated"
    }
}

/// Returns our own text for a SQLSTATE whose message may quote a value, and `None` for all others.
fn condition(state: &str) -> Option<&'static str> {
    Some(match state {
        "22001" => "text too long for the column",
        "22003" => "number out of range",
        "22007" => "invalid date or time format",
        "22008" => "time out of range",
        "22012" => "division by zero",
        "22021" => "text with a character that is invalid in the encoding",
        "22023" => "invalid parameter value",
        "22P02" => "invalid text for the type",
        "22P03" => "invalid binary data for the type",
        "22P04" => "malformed COPY data",
        "22P05" => "text with a character that cannot be converted",
        "23502" => "null in a NOT NULL column",
        "23001" => STILL_REFERENCED,
        "23505" => "duplicate value for a unique key",
        "23514" => "check constraint violated",
        "23P01" => "exclusion constraint violated",
        _ if state.starts_with("22") => "data exception",
        _ if state.starts_with("P0") => RAISED,
        _ if state.starts_with("23") => "integrity constraint violated",
        _ => return None,
    })
}

/// The table and column that a server error refers to.
#[derive(Debug, PartialEq, Eq)]
struct ErrorLocation {
    table: Option<String>,
    column: Option<String>,
}

impl ErrorLocation {
    /// Takes the location from the error's fields, or else from the context of a COPY.
    fn from_error(error: &driver::ServerError) -> Self {
        let table = qualified(error.schema.as_deref(), error.table.as_deref());
        let column = error.column.clone();
        match error.context.as_deref().and_then(Self::from_copy_context) {
            Some(copy) if table.is_none() => Self { table: copy.table, column: column.or(copy.column) },
            _ => Self { table, column },
        }
    }

    /// Parses a context such as `COPY orders, line 12, column amount: "abc"`, and drops the value.
    fn from_copy_context(context: &str) -> Option<Self> {
        let line = context.lines().find_map(|line| line.strip_prefix("COPY "))?;
        let (table, rest) = line.split_once(", line ")?;
        let digits = rest.bytes().take_while(u8::is_ascii_digit).count();
        let column =
            rest.get(digits..)?.strip_prefix(", column ").map(|column| match column.split_once(": ") {
                Some((column, _value)) => column.to_owned(),
                None => column.to_owned(),
            });
        Some(Self { table: Some(table.to_owned()), column })
    }

    fn describe(&self, condition: &str, constraint: Option<&str>) -> String {
        let parts = [
            ("table", self.table.as_deref()),
            ("column", self.column.as_deref()),
            ("constraint", constraint),
        ];
        let named = parts.iter().filter_map(|(what, name)| name.map(|name| format!(", {what} {name}")));
        std::iter::once(condition.to_owned()).chain(named).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sql_states_are_classified() {
        let table = [
            (Class::Transient, "08006 08P01 40001 40P01 53100 53300 57P01 57P02 57P03 57P05 58030 XX000"),
            (Class::WrongServer, "25006"),
            (Class::Timeout, "57014 25P03"),
            (Class::SickObject, "55P03 42501 55006 XX001"),
            (Class::StaleCatalog, "0A000 42P01 42703 42804 42P10 3F000 26000"),
            (Class::BadRecord, "22001 22P02 23505 23503 P0001 P0004 21000 44000 54000 ZZ001"),
            (Class::Fatal, "28P01 28000 3D000 25P01 25P02 3B001"),
        ];
        for (expected, states) in table {
            for state in states.split(' ') {
                assert_eq!(class(state), expected, "{state}");
            }
        }
    }

    #[test]
    fn only_errors_without_a_known_cause_are_suspicious() {
        use ErrorContext::{Nested, Statement, Text};
        let unexplained = Some(SuspectedCause::Unexplained);
        for (states, raised, origin, expected) in [
            ("XX000 53400 53200 42601 42704 0A000 55000 38000 ZZ001", false, Statement, unexplained),
            ("XX000 53400 42601 0A000", true, Nested, unexplained),
            ("42P01 3F000", false, Nested, Some(SuspectedCause::MissingObject)),
            ("42601 42704 42883 42P01 0A000", false, Text, None),
            (
                "42P01 42703 42P10 42501 55P03 40001 40P01 08006 57014 57P01 25006 26000",
                false,
                Statement,
                None,
            ),
            ("53100 53300 58030 XX001 22P02 23505 54000 P0001", false, Nested, None),
            ("ZZ001 38000", true, Nested, None),
        ] {
            for state in states.split(' ') {
                assert_eq!(suspicion(state, raised, origin), expected, "{state} {origin:?}");
            }
        }
    }

    #[test]
    fn errors_without_a_state_keep_their_message_and_are_transient() {
        let reset = std::io::Error::from(std::io::ErrorKind::ConnectionReset);
        let cases = [
            sqlx::Error::Io(reset),
            sqlx::Error::Tls("certificate has expired".into()),
            sqlx::Error::Protocol("unexpected message".into()),
        ];
        for error in cases {
            let message = error.to_string();
            let failure = Failure::from(error);
            assert_eq!((failure.class, &failure.message), (Class::Transient, &message));
            assert!(failure.sql_state.is_none() && !failure.session_alive && failure.source.is_some());
        }
        let refused = Failure::from(sqlx::Error::Configuration("no such mode".into()));
        assert_eq!(refused.class, Class::Fatal);
    }

    #[test]
    fn copy_context_is_parsed_without_the_value() {
        let location = |column: Option<&str>| {
            Some(ErrorLocation { table: Some("orders".into()), column: column.map(str::to_owned) })
        };
        assert_eq!(
            ErrorLocation::from_copy_context("COPY orders, line 12, column amount: \"secret\""),
            location(Some("amount"))
        );
        assert_eq!(
            ErrorLocation::from_copy_context("COPY orders, line 12, column amount"),
            location(Some("amount"))
        );
        assert_eq!(ErrorLocation::from_copy_context("COPY orders, line 12"), location(None));
        assert_eq!(
            ErrorLocation::from_copy_context("COPY orders, line 12: \"secret, column x\""),
            location(None)
        );
        assert_eq!(ErrorLocation::from_copy_context("SQL function \"f\""), None);
    }
}
