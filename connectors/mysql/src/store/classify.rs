//! Classifies the errors of MySQL and MariaDB by their number, or by their SQLSTATE if the number is unknown.
//!
//! Invariant: a message never quotes a record. The server's messages about data do ("Duplicate entry '5' for
//! key"), so we write our own from the number, table, column and constraint. An unknown message is cut at its
//! first quote, and is replaced as a whole when the error comes from writing records.

mod location;
mod message;

use oncesink_engine::internal::SuspectedCause;
use oncesink_engine::store::translate_errors_of;
use oncesink_engine::{Class, DataError, Failure, Reason};
use sqlx::error::DatabaseError;
use sqlx::mysql::MySqlDatabaseError;

use self::location::ErrorLocation;
use self::message::{condition, fix, is_known};
use super::ignored::IgnoredError;
use crate::error_numbers::*;

/// Returns the error number if the error came from the server.
pub(crate) fn number(error: &sqlx::Error) -> Option<u16> {
    match error {
        sqlx::Error::Database(error) => {
            error.try_downcast_ref::<MySqlDatabaseError>().map(MySqlDatabaseError::number)
        }
        _ => None,
    }
}

/// Classifies a borrowed error, which the caller will return or ignore.
pub(super) fn classify_borrowed(error: &sqlx::Error) -> Failure {
    match error {
        sqlx::Error::Database(error) => match error.try_downcast_ref::<MySqlDatabaseError>() {
            Some(error) => classify_server_error(error),
            None => match error.try_downcast_ref::<IgnoredError>() {
                Some(hidden) => hidden.failure(),
                None => Failure::new(Class::Transient, "an error from another database driver"),
            },
        },
        error => Failure::of_driver(error),
    }
}

/// Registers the MySQL error classifier. Call it before running a query without a store.
pub fn register_error_classifier() {
    translate_errors_of("mysql", classify_driver_error);
}

/// Classifies an error if it comes from the MySQL driver.
pub(super) fn classify_driver_error(error: &(dyn DatabaseError + 'static)) -> Option<Failure> {
    if let Some(hidden) = error.try_downcast_ref::<IgnoredError>() {
        return Some(hidden.failure());
    }
    error.try_downcast_ref::<MySqlDatabaseError>().map(classify_server_error)
}

/// Classifies an error that the server sent.
fn classify_server_error(error: &MySqlDatabaseError) -> Failure {
    classify_statement_error(error.number(), error.code().unwrap_or_default(), error.message())
}

/// Does the same as [`classify_error`], and also notes if the statement itself is wrong.
pub(super) fn classify_statement_error(number: u16, state: &str, text: &str) -> Failure {
    let failure = classify_error(number, state, text);
    if is_invalid_statement(number, state, text) { failure.of_invalid_statement() } else { failure }
}

/// Returns whether only a change of the statement can fix the error.
fn is_invalid_statement(number: u16, state: &str, text: &str) -> bool {
    match unambiguous(number, state) {
        // The syntax is wrong, or the parameters are missing.
        ER_PARSE_ERROR | ER_SYNTAX_ERROR | ER_MALFORMED_PACKET => true,
        // Some parameters are missing. A function reports an invalid argument with the same number.
        ER_WRONG_ARGUMENTS => text.to_ascii_lowercase().contains("stmt_execute"),
        // The server does not support the statement, or does not allow it in this transaction.
        ER_UNKNOWN_SYSTEM_VARIABLE
        | ER_WRONG_VALUE_FOR_VAR
        | ER_NOT_SUPPORTED_YET
        | ER_INCORRECT_GLOBAL_LOCAL_VAR
        | ER_UNSUPPORTED_PS
        | ER_XAER_RMFAIL
        | ER_XA_TEMP_TABLE => true,
        _ => false,
    }
}

/// Returns a number that means the same on both servers. MariaDB reports a missing sequence with the number
/// that MySQL uses for a temporary table in an XA transaction, so only the SQLSTATE tells them apart.
fn unambiguous(number: u16, state: &str) -> u16 {
    match (number, state) {
        (ER_UNKNOWN_SEQUENCES, "42S02") => ER_NO_SUCH_TABLE,
        _ => number,
    }
}

pub(crate) fn classify_error(reported: u16, state: &str, text: &str) -> Failure {
    let number = unambiguous(reported, state);
    let (class, suspicion) = class(number, state, text);
    let location = ErrorLocation::parse(text);
    let message = match condition(number, state) {
        Some(condition) => location.describe(condition),
        None if is_known(number) => text.to_owned(),
        None => message::before_quotes(text).to_owned(),
    };

    let mut failure = Failure::new(class, format!("{message} (error {reported}){}", fix(number)))
        .with_cause(oncesink_engine::internal::FailureCause::ErrorNumber(reported));
    failure.sql_state = (!state.is_empty()).then(|| state.to_owned());
    failure.session_alive = !ends_the_session(number);
    if class == Class::BadRecord {
        let ErrorLocation { table, column, constraint } = location;
        // Report a violated constraint in place of a column, so that dead letters can be grouped by it.
        let column = column.or(constraint);
        failure.data = Some(Box::new(DataError { reason: reason(number, state), table, column }));
    }

    let Some(suspicion) = suspicion else { return failure };
    let may_quote = condition(number, state).is_none() && !is_known(number);
    let redacted = may_quote.then(|| {
        format!("the server rejected the statement with error {number} (its message may quote a value, so it is not shown)")
    });
    failure.suspecting(suspicion, &number.to_string(), redacted)
}

/// Returns whether the server closes the connection after this error.
fn ends_the_session(number: u16) -> bool {
    matches!(
        number,
        ER_CON_COUNT_ERROR
            | ER_BAD_HOST_ERROR
            | ER_HANDSHAKE_ERROR
            | ER_ACCESS_DENIED_ERROR
            | ER_SERVER_SHUTDOWN
            | ER_HOST_IS_BLOCKED
            | ER_HOST_NOT_PRIVILEGED
            | ER_ABORTING_CONNECTION
            | ER_NET_PACKET_TOO_LARGE
            | ER_NET_READ_ERROR_FROM_PIPE
            | ER_NET_FCNTL_ERROR
            | ER_NET_PACKETS_OUT_OF_ORDER
            | ER_NET_UNCOMPRESS_ERROR
            | ER_NET_READ_ERROR
            | ER_NET_READ_INTERRUPTED
            | ER_NET_ERROR_ON_WRITE
            | ER_NET_WRITE_INTERRUPTED
            | ER_NEW_ABORTING_CONNECTION
            | ER_TOO_MANY_USER_CONNECTIONS
            | ER_PLUGIN_IS_NOT_LOADED
            | ER_MUST_CHANGE_PASSWORD_LOGIN
            | ER_CONNECTION_KILLED
            | ER_SERVER_OFFLINE_MODE
            | ER_ACCOUNT_HAS_BEEN_LOCKED
            | ER_USER_ACCESS_DENIED_FOR_USER_ACCOUNT_BLOCKED_BY_PASSWORD_LOCK
            | ER_CLIENT_INTERACTION_TIMEOUT
    )
}

/// Returns whether the error was raised by SIGNAL. Its author chooses the message, which often includes the
/// row.
fn is_raised(number: u16, state: &str) -> bool {
    number == ER_SIGNAL_EXCEPTION || state.starts_with("45")
}

/// Returns the class of an error, and what a record may have to do with it if its cause is not known.
fn class(number: u16, state: &str, text: &str) -> (Class, Option<SuspectedCause>) {
    if is_raised(number, state) {
        return (Class::BadRecord, None);
    }

    let unexplained = |class| (class, Some(SuspectedCause::Unexplained));
    let class = match number {
        // The table has no partition for the row.
        ER_NO_PARTITION_FOR_GIVEN_VALUE | ER_NO_PARTITION_FOR_GIVEN_VALUE_SILENT => {
            return (Class::SickObject, Some(SuspectedCause::MissingObject));
        }
        // The server is out of memory or locks, which may depend on the size of the batch.
        ER_OUTOFMEMORY | ER_OUT_OF_SORTMEMORY | ER_OUT_OF_RESOURCES | ER_LOCK_TABLE_FULL => {
            return unexplained(Class::Transient);
        }
        // A function rejects its arguments.
        ER_WRONG_ARGUMENTS => return unexplained(Class::StaleCatalog),

        // After a deadlock, a snapshot conflict or an XA rollback, the transaction is gone. After an
        // exhausted limit, a shutdown or a KILL, it may be gone.
        ER_LOCK_DEADLOCK
        | ER_CHECKREAD
        | ER_XA_RBTIMEOUT
        | ER_XA_RBDEADLOCK
        | ER_XA_RBROLLBACK
        | ER_DISK_FULL
        | ER_CON_COUNT_ERROR
        | ER_BAD_HOST_ERROR
        | ER_HANDSHAKE_ERROR
        | ER_UNKNOWN_COM_ERROR
        | ER_SERVER_SHUTDOWN
        | ER_HOST_IS_BLOCKED
        | ER_ABORTING_CONNECTION
        | ER_NET_READ_ERROR_FROM_PIPE..=ER_NET_WRITE_INTERRUPTED
        | ER_ERROR_DURING_COMMIT
        | ER_NEW_ABORTING_CONNECTION
        | ER_TOO_MANY_USER_CONNECTIONS
        | ER_USER_LIMIT_REACHED
        | ER_TOO_MANY_CONCURRENT_TRXS
        | ER_CONNECTION_KILLED
        | ER_CLIENT_INTERACTION_TIMEOUT => Class::Transient,

        // The server is read-only or offline. Another server in the URL may work, or this one later.
        ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION | ER_READ_ONLY_MODE | ER_SERVER_OFFLINE_MODE => {
            Class::WrongServer
        }
        ER_OPTION_PREVENTS_STATEMENT if text.contains("read-only") || text.contains("read_only") => {
            Class::WrongServer
        }
        // The statement timed out or was interrupted.
        ER_QUERY_INTERRUPTED | ER_STATEMENT_TIMEOUT | ER_QUERY_TIMEOUT => Class::Timeout,

        // A lock was not granted, a privilege is missing, or a table or tablespace has a problem.
        ER_LOCK_WAIT_TIMEOUT
        | ER_LOCK_NOWAIT
        | ER_GET_ERRNO
        | ER_NOT_KEYFILE
        | ER_OLD_KEYFILE
        | ER_OPEN_AS_READONLY
        | ER_DBACCESS_DENIED_ERROR
        | ER_RECORD_FILE_FULL
        | ER_TABLEACCESS_DENIED_ERROR
        | ER_COLUMNACCESS_DENIED_ERROR
        | ER_CRASHED_ON_USAGE
        | ER_CRASHED_ON_REPAIR
        | ER_SPECIFIC_ACCESS_DENIED_ERROR
        | ER_OPTION_PREVENTS_STATEMENT
        | ER_PROCACCESS_DENIED_ERROR
        | ER_AUTOINC_READ_FAILED
        | ER_TABLESPACE_MISSING
        | ER_NO_SUCH_TABLE_IN_ENGINE => Class::SickObject,
        // The server does not accept the definition of the table, whatever the rows are.
        ER_REQUIRES_PRIMARY_KEY | ER_TABLE_WITHOUT_PK | ER_BEFORE_DML_VALIDATION_ERROR => Class::SickObject,

        // The tables or columns differ from those that the statement was written for.
        ER_BAD_TABLE_ERROR
        | ER_BAD_FIELD_ERROR
        | ER_DUP_FIELDNAME
        | ER_DUP_KEYNAME
        | ER_PARSE_ERROR
        | ER_NONUNIQ_TABLE
        | ER_CANT_DROP_FIELD_OR_KEY
        | ER_UNKNOWN_TABLE
        | ER_WRONG_VALUE_COUNT_ON_ROW
        | ER_NO_SUCH_TABLE
        | ER_SYNTAX_ERROR
        | ER_UNKNOWN_STMT_HANDLER
        | ER_NON_UPDATABLE_TABLE
        | ER_SP_DOES_NOT_EXIST
        | ER_WRONG_OBJECT
        | ER_VIEW_INVALID
        | ER_TABLE_DEF_CHANGED
        | ER_SP_NO_RETSET
        | ER_CANT_UPDATE_USED_TABLE_IN_SF_OR_TRG
        | ER_NON_INSERTABLE_TABLE
        | ER_NEED_REPREPARE => Class::StaleCatalog,

        // The server lacks a feature or rejects the login, which retrying cannot fix.
        ER_ACCESS_DENIED_ERROR
        | ER_BAD_DB_ERROR
        | ER_HOST_NOT_PRIVILEGED
        | ER_UNKNOWN_SYSTEM_VARIABLE
        | ER_WRONG_VALUE_FOR_VAR
        | ER_NOT_SUPPORTED_YET
        | ER_INCORRECT_GLOBAL_LOCAL_VAR
        | ER_NOT_SUPPORTED_AUTH_MODE
        | ER_UNSUPPORTED_PS
        | ER_XAER_NOTA..=ER_XAER_RMERR
        | ER_XAER_DUPID
        | ER_PLUGIN_IS_NOT_LOADED
        | ER_ACCESS_DENIED_NO_PASSWORD_ERROR
        | ER_MUST_CHANGE_PASSWORD
        | ER_MUST_CHANGE_PASSWORD_LOGIN
        | ER_ACCOUNT_HAS_BEEN_LOCKED
        | ER_SECURE_TRANSPORT_REQUIRED
        | ER_USER_ACCESS_DENIED_FOR_USER_ACCOUNT_BLOCKED_BY_PASSWORD_LOCK
        | ER_XA_TEMP_TABLE => Class::Fatal,

        _ if is_data(number) => Class::BadRecord,
        _ => match state.get(..2).unwrap_or_default() {
            "08" | "40" => Class::Transient,
            "70" => Class::Timeout,
            "21" | "22" | "23" => Class::BadRecord,
            "28" | "3D" | "XA" => Class::Fatal,
            "42" => return unexplained(Class::StaleCatalog),
            // HY000 can mean anything.
            _ => return unexplained(Class::SickObject),
        },
    };
    (class, None)
}

/// Returns whether an error number means invalid data. The SQLSTATEs of these errors differ between servers.
pub(crate) fn is_data(number: u16) -> bool {
    matches!(
        number,
        ER_BAD_NULL_ERROR
            | ER_DUP_ENTRY
            | ER_TOO_BIG_ROWSIZE
            | ER_NET_PACKET_TOO_LARGE
            | ER_DUP_UNIQUE
            | ER_NO_REFERENCED_ROW
            | ER_ROW_IS_REFERENCED
            | ER_SUBQUERY_NO_1_ROW
            | ER_WARN_TOO_FEW_RECORDS
            | ER_WARN_TOO_MANY_RECORDS
            | ER_WARN_NULL_TO_NOTNULL
            | ER_WARN_DATA_OUT_OF_RANGE
            | WARN_DATA_TRUNCATED
            | ER_CANT_AGGREGATE_2COLLATIONS
            | ER_CANT_AGGREGATE_3COLLATIONS
            | ER_CANT_AGGREGATE_NCOLLATIONS
            | ER_TRUNCATED_WRONG_VALUE
            | ER_WARN_ALLOWED_PACKET_OVERFLOWED
            | ER_NO_DEFAULT_FOR_FIELD
            | ER_DIVISION_BY_ZERO
            | ER_TRUNCATED_WRONG_VALUE_FOR_FIELD
            | ER_ILLEGAL_VALUE_FOR_TYPE
            | ER_DATA_TOO_LONG
            | ER_WRONG_VALUE_FOR_TYPE
            | ER_CANT_CREATE_GEOMETRY_OBJECT
            | ER_TOO_BIG_PRECISION
            | ER_DATETIME_FUNCTION_OVERFLOW
            | ER_ROW_IS_REFERENCED_2
            | ER_NO_REFERENCED_ROW_2
            | ER_WRONG_VALUE
            | ER_FOREIGN_DUPLICATE_KEY_OLD_UNUSED
            | ER_DUP_ENTRY_WITH_KEY_NAME
            | ER_DATA_OUT_OF_RANGE
            | ER_UNDO_RECORD_TOO_BIG
            | ER_ROW_DOES_NOT_MATCH_GIVEN_PARTITION_SET
            | ER_GIS_DATA_WRONG_ENDIANESS
            | ER_INVALID_JSON_DATA..=ER_INVALID_GEOJSON_UNSPECIFIED
            | ER_INVALID_JSON_TEXT..=ER_JSON_DOCUMENT_NULL_KEY
            | ER_WRONG_SRID_FOR_COLUMN
            | ER_REGEXP_TIME_OUT
            | ER_CHECK_CONSTRAINT_VIOLATED
            | ER_CANNOT_CONVERT_STRING
            | ER_INVALID_JSON_VALUE_FOR_FUNC_INDEX..=ER_WRONG_MVI_VALUE
            | ER_IMPOSSIBLE_STRING_CONVERSION
            | ER_INVALID_CAST
            | ER_CONSTRAINT_FAILED
            | ER_JSON_NOT_JSON_CHR..=ER_JSON_ESCAPING
            | ER_DATA_INCOMPATIBLE_WITH_VECTOR
            | ER_TO_VECTOR_CONVERSION
    )
}

/// Returns the reason code of a bad record for an error.
fn reason(number: u16, state: &str) -> Reason {
    match number {
        _ if is_raised(number, state) => Reason::Trigger,
        ER_DATA_TOO_LONG
        | ER_NET_PACKET_TOO_LARGE
        | ER_WARN_ALLOWED_PACKET_OVERFLOWED
        | ER_TOO_BIG_ROWSIZE
        | ER_UNDO_RECORD_TOO_BIG
        | ER_FUNCTIONAL_INDEX_DATA_IS_TOO_LONG => Reason::TooLong,
        ER_WARN_DATA_OUT_OF_RANGE | ER_DATA_OUT_OF_RANGE | ER_JSON_VALUE_OUT_OF_RANGE_FOR_FUNC_INDEX => {
            Reason::OutOfRange
        }
        ER_TRUNCATED_WRONG_VALUE | ER_WRONG_VALUE_FOR_TYPE | ER_DATETIME_FUNCTION_OVERFLOW => {
            Reason::NotATime
        }
        ER_BAD_NULL_ERROR => Reason::NullInNotNull,
        ER_NO_DEFAULT_FOR_FIELD => Reason::MissingField,
        ER_NO_REFERENCED_ROW
        | ER_ROW_IS_REFERENCED
        | ER_ROW_IS_REFERENCED_2
        | ER_NO_REFERENCED_ROW_2
        | ER_FOREIGN_DUPLICATE_KEY_OLD_UNUSED => Reason::ForeignKey,
        ER_DUP_ENTRY | ER_DUP_UNIQUE | ER_DUP_ENTRY_WITH_KEY_NAME => Reason::Unique,
        ER_CHECK_CONSTRAINT_VIOLATED | ER_CONSTRAINT_FAILED => Reason::Check,
        _ => Reason::ServerData,
    }
}

#[cfg(test)]
mod tests;
