//! Decides what the message of an error says: our own text, the server's text, and a fix.

use super::{is_data, is_raised};
use crate::error_numbers::*;

/// Returns our own text for an error whose message may quote a value, and `None` for all others.
pub(super) fn condition(number: u16, state: &str) -> Option<&'static str> {
    if is_raised(number, state) {
        return Some(RAISED);
    }

    Some(match number {
        ER_DUP_ENTRY | ER_DUP_UNIQUE | ER_DUP_ENTRY_WITH_KEY_NAME => "duplicate value for a unique key",
        ER_BAD_NULL_ERROR => "null in a NOT NULL column",
        ER_NO_DEFAULT_FOR_FIELD => "no value for a column without a default",
        ER_NO_REFERENCED_ROW | ER_NO_REFERENCED_ROW_2 => "foreign key refers to a row that does not exist",
        ER_ROW_IS_REFERENCED | ER_ROW_IS_REFERENCED_2 | ER_FOREIGN_DUPLICATE_KEY_OLD_UNUSED => {
            "other rows still refer to the row"
        }

        ER_WARN_DATA_OUT_OF_RANGE | ER_DATA_OUT_OF_RANGE => "number out of range",
        ER_CANT_CREATE_GEOMETRY_OBJECT => "invalid geometry",
        WARN_DATA_TRUNCATED => "the column would truncate the value",
        ER_TRUNCATED_WRONG_VALUE | ER_WRONG_VALUE_FOR_TYPE => "value in an invalid format",
        ER_DATETIME_FUNCTION_OVERFLOW => "time out of range",
        ER_CANT_AGGREGATE_2COLLATIONS
        | ER_CANT_AGGREGATE_3COLLATIONS
        | ER_CANT_AGGREGATE_NCOLLATIONS
        | ER_CANNOT_CONVERT_STRING
        | ER_IMPOSSIBLE_STRING_CONVERSION => {
            "text that cannot be compared with the column, for example because its character set lacks a character"
        }
        ER_DIVISION_BY_ZERO => "division by zero",
        ER_TRUNCATED_WRONG_VALUE_FOR_FIELD | ER_ILLEGAL_VALUE_FOR_TYPE => "invalid value for the column",
        ER_DATA_TOO_LONG => "value too long for the column",
        ER_NET_PACKET_TOO_LARGE | ER_WARN_ALLOWED_PACKET_OVERFLOWED => {
            "the statement or a value is larger than max_allowed_packet"
        }
        ER_TOO_BIG_ROWSIZE => "row too large",

        ER_REQUIRES_PRIMARY_KEY | ER_TABLE_WITHOUT_PK => "the server requires a primary key in every table",
        ER_BEFORE_DML_VALIDATION_ERROR => {
            "Group Replication rejects writes to a table that the statement uses"
        }
        ER_NO_PARTITION_FOR_GIVEN_VALUE | ER_NO_PARTITION_FOR_GIVEN_VALUE_SILENT => {
            "the table has no partition for the row, so one must be added"
        }
        ER_ROW_DOES_NOT_MATCH_GIVEN_PARTITION_SET => {
            "the row does not belong to the partitions that the statement names"
        }

        ER_INVALID_JSON_TEXT..=ER_JSON_DOCUMENT_NULL_KEY | ER_JSON_NOT_JSON_CHR..=ER_JSON_ESCAPING => {
            "invalid JSON"
        }
        ER_CHECK_CONSTRAINT_VIOLATED | ER_CONSTRAINT_FAILED => "check constraint violated",
        ER_INVALID_JSON_VALUE_FOR_FUNC_INDEX..=ER_WRONG_MVI_VALUE => {
            "a JSON document with values that an index on it rejects"
        }

        ER_PARSE_ERROR | ER_SYNTAX_ERROR => {
            "syntax error (the server's message quotes the statement, so it is not shown)"
        }
        _ if is_data(number) || matches!(state.get(..2), Some("21" | "22")) => "the server rejects the data",
        _ if state.starts_with("23") => "integrity constraint violated",
        _ => return None,
    })
}

/// The message that replaces the text of a SIGNAL.
const RAISED: &str = "raised by a trigger or a procedure (the message may quote the row, so it is not shown)";

/// Returns whether an error's message is known to name only objects, settings and accounts, and never values.
pub(super) fn is_known(number: u16) -> bool {
    matches!(
        number,
        ER_CHECKREAD
            | ER_DISK_FULL
            | ER_GET_ERRNO
            | ER_NOT_KEYFILE
            | ER_OLD_KEYFILE
            | ER_OPEN_AS_READONLY
            | ER_OUTOFMEMORY
            | ER_OUT_OF_SORTMEMORY
            | ER_CON_COUNT_ERROR
            | ER_OUT_OF_RESOURCES
            | ER_BAD_HOST_ERROR
            | ER_HANDSHAKE_ERROR
            | ER_DBACCESS_DENIED_ERROR
            | ER_ACCESS_DENIED_ERROR
            | ER_NO_DB_ERROR
            | ER_UNKNOWN_COM_ERROR
            | ER_BAD_NULL_ERROR
            | ER_BAD_DB_ERROR
            | ER_BAD_TABLE_ERROR
            | ER_SERVER_SHUTDOWN
            | ER_BAD_FIELD_ERROR
            | ER_DUP_FIELDNAME
            | ER_DUP_KEYNAME
            | ER_NONUNIQ_TABLE
            | ER_CANT_DROP_FIELD_OR_KEY
            | ER_UNKNOWN_TABLE
            | ER_RECORD_FILE_FULL
            | ER_HOST_IS_BLOCKED
            | ER_HOST_NOT_PRIVILEGED
            | ER_WRONG_VALUE_COUNT_ON_ROW
            | ER_TABLEACCESS_DENIED_ERROR
            | ER_COLUMNACCESS_DENIED_ERROR
            | ER_NO_SUCH_TABLE
            | ER_ABORTING_CONNECTION
            | ER_NET_READ_ERROR_FROM_PIPE..=ER_NET_WRITE_INTERRUPTED
            | ER_ERROR_DURING_COMMIT
            | ER_NEW_ABORTING_CONNECTION
            | ER_UNKNOWN_SYSTEM_VARIABLE
            | ER_CRASHED_ON_USAGE
            | ER_CRASHED_ON_REPAIR
            | ER_TOO_MANY_USER_CONNECTIONS
            | ER_LOCK_WAIT_TIMEOUT
            | ER_LOCK_TABLE_FULL
            | ER_LOCK_DEADLOCK
            | ER_USER_LIMIT_REACHED
            | ER_SPECIFIC_ACCESS_DENIED_ERROR
            | ER_WRONG_VALUE_FOR_VAR
            | ER_NOT_SUPPORTED_YET
            | ER_INCORRECT_GLOBAL_LOCAL_VAR
            | ER_NOT_SUPPORTED_AUTH_MODE
            | ER_NON_UPDATABLE_TABLE
            | ER_OPTION_PREVENTS_STATEMENT
            | ER_UNSUPPORTED_PS
            | ER_SP_DOES_NOT_EXIST
            | ER_QUERY_INTERRUPTED
            | ER_WRONG_OBJECT
            | ER_VIEW_INVALID
            | ER_PROCACCESS_DENIED_ERROR
            | ER_XAER_NOTA..=ER_XAER_RMERR
            | ER_XA_RBROLLBACK
            | ER_TABLE_DEF_CHANGED
            | ER_XAER_DUPID
            | ER_CANT_UPDATE_USED_TABLE_IN_SF_OR_TRG
            | ER_AUTOINC_READ_FAILED
            | ER_NON_INSERTABLE_TABLE
            | ER_PLUGIN_IS_NOT_LOADED
            | ER_XA_RBTIMEOUT
            | ER_XA_RBDEADLOCK
            | ER_NEED_REPREPARE
            | ER_TOO_MANY_CONCURRENT_TRXS
            | ER_ACCESS_DENIED_NO_PASSWORD_ERROR
            | ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION
            | ER_TABLESPACE_MISSING
            | ER_MUST_CHANGE_PASSWORD
            | ER_READ_ONLY_MODE
            | ER_MUST_CHANGE_PASSWORD_LOGIN
            | ER_CONNECTION_KILLED
            | ER_NO_SUCH_TABLE_IN_ENGINE
            | ER_STATEMENT_TIMEOUT
            | ER_QUERY_TIMEOUT
            | ER_SERVER_OFFLINE_MODE
            | ER_ACCOUNT_HAS_BEEN_LOCKED
            | ER_SECURE_TRANSPORT_REQUIRED
            | ER_LOCK_NOWAIT
            | ER_USER_ACCESS_DENIED_FOR_USER_ACCOUNT_BLOCKED_BY_PASSWORD_LOCK
            | ER_CLIENT_INTERACTION_TIMEOUT
            | ER_XA_TEMP_TABLE
    )
}

/// Returns the part of a message before anything that it quotes. The apostrophe of a word such as "Can't"
/// opens no quote, but one after other letters can, as in `x'1f'`.
pub(super) fn before_quotes(text: &str) -> &str {
    let is_negation = |at: usize| text[..at].ends_with('n') && text[at..].starts_with("'t ");
    let quote = text.match_indices(['\'', '"', '`']).map(|(at, _)| at).find(|at| !is_negation(*at));
    text[..quote.unwrap_or(text.len())].trim_end()
}

/// Returns the fix for an error whose own message does not suggest one.
pub(super) fn fix(number: u16) -> &'static str {
    match number {
        ER_XAER_RMFAIL | ER_XAER_OUTSIDE => {
            ". A statement must not end the sink's transaction with COMMIT, ROLLBACK or DDL"
        }
        ER_BEFORE_DML_VALIDATION_ERROR => {
            ". Each table needs InnoDB and a primary key, and a multi-primary group allows no cascading foreign \
             keys. The server's error log names the table"
        }
        ER_MUST_CHANGE_PASSWORD | ER_MUST_CHANGE_PASSWORD_LOGIN => {
            ". Give the account a new password: ALTER USER .. IDENTIFIED BY .."
        }
        ER_ACCOUNT_HAS_BEEN_LOCKED | ER_USER_ACCESS_DENIED_FOR_USER_ACCOUNT_BLOCKED_BY_PASSWORD_LOCK => {
            ". Unlock it: ALTER USER .. ACCOUNT UNLOCK"
        }
        ER_MAX_PREPARED_STMT_COUNT_REACHED => ". Raise max_prepared_stmt_count of the server",
        ER_RECORD_FILE_FULL | ER_DISK_FULL => {
            ". Make room on the server's disk, or raise the limit on the table's size"
        }
        ER_NET_PACKET_TOO_LARGE | ER_WARN_ALLOWED_PACKET_OVERFLOWED => {
            ". Raise max_allowed_packet of the server"
        }
        ER_TABLEACCESS_DENIED_ERROR
        | ER_COLUMNACCESS_DENIED_ERROR
        | ER_PROCACCESS_DENIED_ERROR
        | ER_DBACCESS_DENIED_ERROR => ". GRANT the missing privilege to the account",
        ER_CON_COUNT_ERROR | ER_TOO_MANY_USER_CONNECTIONS | ER_USER_LIMIT_REACHED => {
            ". Raise max_connections of the server or the account's limit, or run fewer writers"
        }
        _ => "",
    }
}
