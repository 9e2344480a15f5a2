//! Classifies the result codes of SQLite.
//!
//! Invariant: a message never quotes a record. SQLite's own messages name tables and columns but no values.
//! A trigger or a function can put anything into a message, so we replace those with our own text.

use libsqlite3_sys as native;
use oncesink_engine::internal::SuspectedCause;
use oncesink_engine::store::translate_errors_of;
use oncesink_engine::{Class, DataError, Failure, Reason};
use sqlx::error::DatabaseError;
use sqlx::sqlite::SqliteError;

const SYNTAX_ERRORS: [&str; 3] = ["near \"", "incomplete input", "unrecognized token"];

/// Registers the SQLite error classifier. Call it before running a query without a store.
pub fn register_error_classifier() {
    translate_errors_of("sqlite", classify_driver_error);
}

/// Classifies an error if it comes from the SQLite driver.
pub(super) fn classify_driver_error(error: &(dyn DatabaseError + 'static)) -> Option<Failure> {
    error.try_downcast_ref::<SqliteError>().map(classify_server_error)
}

/// Classifies an error that SQLite returned.
fn classify_server_error(error: &SqliteError) -> Failure {
    let code = error.code().and_then(|code| code.parse().ok()).unwrap_or(native::SQLITE_ERROR);
    let failure = classify_error(code, error.message());

    // SQLite has no separate code for a syntax error.
    let is_syntax_error = SYNTAX_ERRORS.iter().any(|start| error.message().starts_with(start));
    let is_invalid = match code {
        native::SQLITE_ERROR => is_syntax_error,
        native::SQLITE_CONSTRAINT_COMMITHOOK => true,
        _ => false,
    };
    if is_invalid { failure.of_invalid_statement() } else { failure }
}

fn classify_error(code: i32, text: &str) -> Failure {
    let class = class(code, text);
    let mut failure = Failure::new(class, message(code, text));
    failure.sql_state = Some(name(code));
    if code == native::SQLITE_ERROR && text.starts_with("no such table") {
        failure = failure.with_cause(oncesink_engine::internal::FailureCause::MissingTable);
    }

    failure.session_alive = matches!(
        primary(code),
        native::SQLITE_ERROR
            | native::SQLITE_BUSY
            | native::SQLITE_LOCKED
            | native::SQLITE_CONSTRAINT
            | native::SQLITE_MISMATCH
            | native::SQLITE_TOOBIG
            | native::SQLITE_SCHEMA
    );

    if class == Class::BadRecord {
        let ErrorLocation { table, column } = ErrorLocation::parse(text);
        failure.data = Some(Box::new(DataError { reason: reason(code), table, column }));
    }
    if is_unexplained(code, text) {
        return failure.suspecting(SuspectedCause::Unexplained, &name(code), None);
    }
    failure
}

/// Whether an error is not known to be about data, a lock, a missing object or the file.
fn is_unexplained(code: i32, text: &str) -> bool {
    /// The beginnings of the messages with which built-in functions reject a value.
    const OF_DATA: [&str; 5] =
        ["malformed JSON", "bad JSON path", "JSON path error", "JSON cannot hold", "integer overflow"];
    match primary(code) {
        // This code covers a value that a function rejects as well as a statement that can never run.
        native::SQLITE_ERROR => {
            class(code, text) == Class::BadRecord && !OF_DATA.iter().any(|begin| text.starts_with(begin))
        }
        native::SQLITE_NOMEM | native::SQLITE_INTERNAL => true,
        _ => false,
    }
}

/// Returns whether a failure means that another connection holds the write lock.
pub(super) fn is_busy(failure: &Failure) -> bool {
    failure.sql_state.as_deref().is_some_and(|state| state.starts_with("SQLITE_BUSY"))
}

fn primary(code: i32) -> i32 {
    code & 0xff
}

/// Returns the failure class for a result code, which decides how the failure is handled.
fn class(code: i32, text: &str) -> Class {
    match code {
        // The commit hook rejects only a COMMIT that did not come from us.
        native::SQLITE_CONSTRAINT_COMMITHOOK => return Class::Fatal,
        native::SQLITE_ERROR if about_catalog(text) => return Class::StaleCatalog,
        _ => {}
    }

    match primary(code) {
        native::SQLITE_CONSTRAINT
        | native::SQLITE_MISMATCH
        | native::SQLITE_TOOBIG
        | native::SQLITE_ERROR => Class::BadRecord,
        native::SQLITE_READONLY => Class::WrongServer,
        native::SQLITE_INTERRUPT => Class::Timeout,
        native::SQLITE_SCHEMA | native::SQLITE_NOTFOUND => Class::StaleCatalog,
        native::SQLITE_CORRUPT
        | native::SQLITE_NOTADB
        | native::SQLITE_FORMAT
        | native::SQLITE_PERM
        | native::SQLITE_AUTH
        | native::SQLITE_MISUSE
        | native::SQLITE_RANGE => Class::Fatal,
        // BUSY, LOCKED, FULL, IOERR, NOMEM, CANTOPEN, ABORT, PROTOCOL, INTERNAL and NOLFS may go away after a
        // wait or on a new connection.
        _ => Class::Transient,
    }
}

/// Returns whether the message of a SQLITE_ERROR is about tables, columns or syntax.
fn about_catalog(text: &str) -> bool {
    const BEGIN: [&str; 6] =
        ["no such ", "near \"", "foreign key mismatch", "ON CONFLICT clause", "ambiguous column", "table "];
    BEGIN.iter().any(|begin| text.starts_with(begin))
}

/// Returns the message to show. SQLite's messages about constraints quote no values. Those from triggers and
/// functions might, so they are replaced.
fn message(code: i32, text: &str) -> String {
    match code {
        native::SQLITE_CONSTRAINT_TRIGGER => return RAISED.to_owned(),
        native::SQLITE_CONSTRAINT_FUNCTION | native::SQLITE_CONSTRAINT_VTAB => {
            return "rejected by a function or a virtual table".to_owned();
        }
        native::SQLITE_CONSTRAINT_COMMITHOOK => {
            return "a statement tried to commit the sink's transaction, or ran after an ignored error had ended it. \
                    The transaction was rolled back"
                .to_owned();
        }
        native::SQLITE_ERROR
            if !about_catalog(text) && !text.starts_with("cannot ") && !text.starts_with("too many ") =>
        {
            return "the statement failed (SQLite's message may quote a value, so it is not shown)"
                .to_owned();
        }
        _ => {}
    }

    let fix = match primary(code) {
        native::SQLITE_FULL => ". Make room on the disk, or raise PRAGMA max_page_count",
        native::SQLITE_CORRUPT => {
            ". Stop the sink, make a copy of the file and run PRAGMA integrity_check. If you restore a backup, restore the offsets with it"
        }
        native::SQLITE_READONLY => ". The file, its directory or its log is not writable",
        _ => "",
    };
    format!("{text}{fix}")
}

/// The message that replaces the text of a RAISE.
const RAISED: &str = "raised by a trigger (the message may quote the row, so it is not shown)";

/// Returns the reason code of a bad record for a result code.
fn reason(code: i32) -> Reason {
    match code {
        native::SQLITE_CONSTRAINT_NOTNULL => Reason::NullInNotNull,
        native::SQLITE_CONSTRAINT_UNIQUE
        | native::SQLITE_CONSTRAINT_PRIMARYKEY
        | native::SQLITE_CONSTRAINT_ROWID => Reason::Unique,
        native::SQLITE_CONSTRAINT_CHECK => Reason::Check,
        native::SQLITE_CONSTRAINT_FOREIGNKEY => Reason::ForeignKey,
        native::SQLITE_CONSTRAINT_TRIGGER => Reason::Trigger,
        native::SQLITE_CONSTRAINT_DATATYPE => Reason::WrongType,
        _ => match primary(code) {
            native::SQLITE_MISMATCH => Reason::WrongType,
            native::SQLITE_TOOBIG => Reason::TooLong,
            _ => Reason::ServerData,
        },
    }
}

/// Returns SQLite's name for a common result code, and a name with the number for any other.
fn name(code: i32) -> String {
    let name = match code {
        native::SQLITE_BUSY_RECOVERY => "SQLITE_BUSY_RECOVERY",
        native::SQLITE_BUSY_SNAPSHOT => "SQLITE_BUSY_SNAPSHOT",
        native::SQLITE_CONSTRAINT_CHECK => "SQLITE_CONSTRAINT_CHECK",
        native::SQLITE_CONSTRAINT_COMMITHOOK => "SQLITE_CONSTRAINT_COMMITHOOK",
        native::SQLITE_CONSTRAINT_DATATYPE => "SQLITE_CONSTRAINT_DATATYPE",
        native::SQLITE_CONSTRAINT_FOREIGNKEY => "SQLITE_CONSTRAINT_FOREIGNKEY",
        native::SQLITE_CONSTRAINT_FUNCTION => "SQLITE_CONSTRAINT_FUNCTION",
        native::SQLITE_CONSTRAINT_NOTNULL => "SQLITE_CONSTRAINT_NOTNULL",
        native::SQLITE_CONSTRAINT_PRIMARYKEY => "SQLITE_CONSTRAINT_PRIMARYKEY",
        native::SQLITE_CONSTRAINT_ROWID => "SQLITE_CONSTRAINT_ROWID",
        native::SQLITE_CONSTRAINT_TRIGGER => "SQLITE_CONSTRAINT_TRIGGER",
        native::SQLITE_CONSTRAINT_UNIQUE => "SQLITE_CONSTRAINT_UNIQUE",
        native::SQLITE_CONSTRAINT_VTAB => "SQLITE_CONSTRAINT_VTAB",
        native::SQLITE_READONLY_DBMOVED => "SQLITE_READONLY_DBMOVED",
        _ => match primary(code) {
            native::SQLITE_ERROR => "SQLITE_ERROR",
            native::SQLITE_INTERNAL => "SQLITE_INTERNAL",
            native::SQLITE_PERM => "SQLITE_PERM",
            native::SQLITE_ABORT => "SQLITE_ABORT",
            native::SQLITE_BUSY => "SQLITE_BUSY",
            native::SQLITE_LOCKED => "SQLITE_LOCKED",
            native::SQLITE_NOMEM => "SQLITE_NOMEM",
            native::SQLITE_READONLY => "SQLITE_READONLY",
            native::SQLITE_INTERRUPT => "SQLITE_INTERRUPT",
            native::SQLITE_IOERR => "SQLITE_IOERR",
            native::SQLITE_CORRUPT => "SQLITE_CORRUPT",
            native::SQLITE_NOTFOUND => "SQLITE_NOTFOUND",
            native::SQLITE_FULL => "SQLITE_FULL",
            native::SQLITE_CANTOPEN => "SQLITE_CANTOPEN",
            native::SQLITE_PROTOCOL => "SQLITE_PROTOCOL",
            native::SQLITE_SCHEMA => "SQLITE_SCHEMA",
            native::SQLITE_TOOBIG => "SQLITE_TOOBIG",
            native::SQLITE_CONSTRAINT => "SQLITE_CONSTRAINT",
            native::SQLITE_MISMATCH => "SQLITE_MISMATCH",
            native::SQLITE_MISUSE => "SQLITE_MISUSE",
            native::SQLITE_RANGE => "SQLITE_RANGE",
            native::SQLITE_NOTADB => "SQLITE_NOTADB",
            _ => return format!("SQLITE_{code}"),
        },
    };

    match code {
        // Include the extended code of an I/O error, so that users can look it up.
        code if primary(code) == native::SQLITE_IOERR && code != native::SQLITE_IOERR => {
            format!("{name}_{code}")
        }
        _ => name.to_owned(),
    }
}

/// The table and column that a SQLite error refers to.
#[derive(Debug, PartialEq, Eq)]
struct ErrorLocation {
    table: Option<String>,
    column: Option<String>,
}

impl ErrorLocation {
    /// Parses a message such as `UNIQUE constraint failed: orders.id, orders.line` or `cannot store TEXT
    /// value in INTEGER column orders.id`.
    fn parse(text: &str) -> Self {
        let nowhere = Self { table: None, column: None };
        let list = ["UNIQUE constraint failed: ", "NOT NULL constraint failed: "]
            .iter()
            .find_map(|begin| text.strip_prefix(begin))
            .or_else(|| {
                text.starts_with("cannot store ").then(|| text.rsplit_once(" column "))?.map(|(_, at)| at)
            });
        let Some((first, more)) = list.map(|list| match list.split_once(", ") {
            Some((first, _)) => (first, true),
            None => (list, false),
        }) else {
            return nowhere;
        };
        match first.rsplit_once('.') {
            Some((table, column)) => {
                Self { table: Some(table.to_owned()), column: (!more).then(|| column.to_owned()) }
            }
            None => nowhere,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn result_codes_are_classified() {
        let cases = [
            (native::SQLITE_BUSY, "database is locked", Class::Transient, "SQLITE_BUSY"),
            (native::SQLITE_BUSY_SNAPSHOT, "database is locked", Class::Transient, "SQLITE_BUSY_SNAPSHOT"),
            (native::SQLITE_LOCKED, "database table is locked", Class::Transient, "SQLITE_LOCKED"),
            (native::SQLITE_FULL, "database or disk is full", Class::Transient, "SQLITE_FULL"),
            (native::SQLITE_IOERR_FSYNC, "disk I/O error", Class::Transient, "SQLITE_IOERR_1034"),
            (native::SQLITE_NOMEM, "out of memory", Class::Transient, "SQLITE_NOMEM"),
            (native::SQLITE_CORRUPT, "database disk image is malformed", Class::Fatal, "SQLITE_CORRUPT"),
            (native::SQLITE_NOTADB, "file is not a database", Class::Fatal, "SQLITE_NOTADB"),
            (
                native::SQLITE_READONLY,
                "attempt to write a readonly database",
                Class::WrongServer,
                "SQLITE_READONLY",
            ),
            (native::SQLITE_INTERRUPT, "interrupted", Class::Timeout, "SQLITE_INTERRUPT"),
            (native::SQLITE_SCHEMA, "database schema has changed", Class::StaleCatalog, "SQLITE_SCHEMA"),
            (native::SQLITE_ERROR, "no such table: x", Class::StaleCatalog, "SQLITE_ERROR"),
            (native::SQLITE_ERROR, "table x has no column named y", Class::StaleCatalog, "SQLITE_ERROR"),
            (native::SQLITE_ERROR, "malformed JSON", Class::BadRecord, "SQLITE_ERROR"),
            (native::SQLITE_TOOBIG, "string or blob too big", Class::BadRecord, "SQLITE_TOOBIG"),
            (native::SQLITE_MISMATCH, "datatype mismatch", Class::BadRecord, "SQLITE_MISMATCH"),
        ];
        for (code, text, class, state) in cases {
            let failure = classify_error(code, text);
            assert_eq!((failure.class, failure.sql_state.as_deref()), (class, Some(state)), "{text}");
            assert_eq!(failure.data.is_some(), class == Class::BadRecord, "{text}");
        }
    }

    #[test]
    fn only_errors_without_a_known_cause_are_unexplained() {
        assert!(is_unexplained(native::SQLITE_ERROR, "too many levels of trigger recursion"));
        assert!(is_unexplained(native::SQLITE_ERROR, "fts5: syntax error near \"x\""));
        assert!(is_unexplained(native::SQLITE_NOMEM, "out of memory"));
        for (code, text) in [
            (native::SQLITE_ERROR, "malformed JSON"),
            (native::SQLITE_ERROR, "no such table: x"),
            (native::SQLITE_FULL, "database or disk is full"),
            (native::SQLITE_BUSY, "database is locked"),
            (native::SQLITE_CONSTRAINT_CHECK, "CHECK constraint failed: n > 0"),
        ] {
            assert!(!is_unexplained(code, text), "{text}");
        }
    }

    #[test]
    fn error_location_is_parsed_without_the_value() {
        let location = |table: &str, column: Option<&str>| ErrorLocation {
            table: Some(table.to_owned()),
            column: column.map(str::to_owned),
        };
        assert_eq!(
            ErrorLocation::parse("NOT NULL constraint failed: items.name"),
            location("items", Some("name"))
        );
        assert_eq!(ErrorLocation::parse("UNIQUE constraint failed: a.b.id"), location("a.b", Some("id")));
        assert_eq!(ErrorLocation::parse("UNIQUE constraint failed: t.a, t.b"), location("t", None));
        assert_eq!(
            ErrorLocation::parse("cannot store TEXT value in INTEGER column t.n"),
            location("t", Some("n"))
        );
        for text in
            ["UNIQUE constraint failed: index 'x'", "CHECK constraint failed: n > 0", "no such table: a.b"]
        {
            assert_eq!(ErrorLocation::parse(text), ErrorLocation { table: None, column: None }, "{text}");
        }
        for (code, text) in [
            (native::SQLITE_CONSTRAINT_TRIGGER, "secret"),
            (native::SQLITE_CONSTRAINT_VTAB, "secret"),
            (native::SQLITE_ERROR, "fts5: syntax error near \"secret\""),
        ] {
            assert!(!format!("{:?}", classify_error(code, text)).contains("secret"), "{text}");
        }
    }
}
