//! Classifies the errors of MySQL and MariaDB by their number, or by their SQLSTATE if the number is unknown.
//!
//! Invariant: a message never quotes a record. The server's messages about data do ("Duplicate entry '5' for
//! key"), so we write our own from the number, table, column and constraint. An unknown message is cut at its
//! first quote, and is replaced as a whole when the error comes from writing records.

use oncesink_engine::internal::SuspectedCause;
use oncesink_engine::{Class, DataError, Failure, Reason};
use sqlx::error::DatabaseError;
use sqlx::mysql::MySqlDatabaseError;

use super::ignored::IgnoredError;

/// The error number for a write to a table that does not meet the requirements of Group Replication.
pub(super) const REJECTED_BY_GROUP: u16 = 3098;

/// Returns the error number if the error came from the server.
pub(super) fn number(error: &sqlx::Error) -> Option<u16> {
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
        // A value that cannot be bound is a data error, and the driver's message may quote it.
        sqlx::Error::Encode(_) | sqlx::Error::InvalidArgument(_) => {
            Failure::new(Class::BadRecord, "a value cannot be sent to the database")
        }
        error => Failure::new(Class::Transient, error.to_string()),
    }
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
    let failure = classify_error(error.number(), error.code().unwrap_or_default(), error.message());
    if is_invalid_statement(error) { failure.of_invalid_statement() } else { failure }
}

/// Returns whether only a change of the statement can fix the error.
fn is_invalid_statement(error: &MySqlDatabaseError) -> bool {
    match error.number() {
        // The syntax is wrong, or the parameters are missing.
        1064 | 1149 | 1835 => true,
        // Some parameters are missing. A function reports an invalid argument with the same number.
        1210 => error.message().to_ascii_lowercase().contains("stmt_execute"),
        // The server does not support the statement, or does not allow it in this transaction.
        1193 | 1231 | 1235 | 1238 | 1295 | 1399 | 4091 => true,
        _ => false,
    }
}

pub(crate) fn classify_error(number: u16, state: &str, text: &str) -> Failure {
    let (class, suspicion) = class(number, state, text);
    let location = ErrorLocation::parse(text);
    let message = match condition(number, state) {
        Some(condition) => location.describe(condition),
        None if is_known(number) => text.to_owned(),
        None => text.split(['\'', '"', '`']).next().unwrap_or_default().trim_end().to_owned(),
    };
    let mut failure = Failure::new(class, format!("{message} (error {number}){}", fix(number)));
    failure.source = Some(Box::new(oncesink_engine::internal::FailureCause::ErrorNumber(number)));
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
        1040 | 1042 | 1043 | 1045 | 1053 | 1129 | 1130 | 1152
            ..=1161 | 1184 | 1203 | 1524 | 1862 | 1927 | 3032 | 3118 | 3955 | 4031
    )
}

/// Returns whether the error was raised by SIGNAL. Its author chooses the message, which often includes the
/// row.
fn is_raised(number: u16, state: &str) -> bool {
    number == 1644 || state.starts_with("45")
}

/// Returns the class of an error, and what a record may have to do with it if its cause is not known.
fn class(number: u16, state: &str, text: &str) -> (Class, Option<SuspectedCause>) {
    if is_raised(number, state) {
        return (Class::BadRecord, None);
    }
    let unexplained = |class| (class, Some(SuspectedCause::Unexplained));
    let class = match number {
        // The table has no partition for the row.
        1526 | 1591 => return (Class::SickObject, Some(SuspectedCause::MissingObject)),
        // The server is out of memory or locks, which may depend on the size of the batch.
        1037 | 1038 | 1041 | 1206 => return unexplained(Class::Transient),
        // A function rejects its arguments.
        1210 => return unexplained(Class::StaleCatalog),
        // After a deadlock, a snapshot conflict or an XA rollback, the transaction is gone. After an
        // exhausted limit, a shutdown or a KILL, it may be gone.
        1213
        | 1020
        | 1613
        | 1614
        | 1402
        | 1021
        | 1040
        | 1042
        | 1043
        | 1047
        | 1053
        | 1129
        | 1152
        | 1154..=1161
        | 1180
        | 1184
        | 1203
        | 1226
        | 1637
        | 1927
        | 4031 => Class::Transient,
        // The server is read-only or offline. Another server in the URL may work, or this one later.
        1792 | 1836 | 3032 => Class::WrongServer,
        1290 if text.contains("read-only") || text.contains("read_only") => Class::WrongServer,
        // The statement timed out or was interrupted.
        1317 | 1907 | 1969 | 3024 => Class::Timeout,
        // A lock was not granted, a privilege is missing, or a table or tablespace has a problem.
        1205
        | 3572
        | 1030
        | 1034..=1036
        | 1044
        | 1114
        | 1142
        | 1143
        | 1194
        | 1195
        | 1227
        | 1290
        | 1370
        | 1467
        | 1812
        | 1932 => Class::SickObject,
        // The server does not accept the definition of the table, whatever the rows are.
        1173 | 3750 | REJECTED_BY_GROUP => Class::SickObject,
        // The tables or columns differ from those that the statement was written for.
        1051 | 1054 | 1060 | 1061 | 1064 | 1066 | 1091 | 1109 | 1136 | 1146 | 1149 | 1243 | 1288 | 1305
        | 1347 | 1356 | 1412 | 1415 | 1442 | 1471 | 1615 => Class::StaleCatalog,
        // The server lacks a feature or rejects the login, which retrying cannot fix.
        1045
        | 1049
        | 1130
        | 1193
        | 1231
        | 1235
        | 1238
        | 1251
        | 1295
        | 1397..=1401
        | 1440
        | 1524
        | 1698
        | 1820
        | 1862
        | 3118
        | 3159
        | 3955
        | 4091 => Class::Fatal,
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
        1048 | 1062
            | 1118
            | 1153
            | 1169
            | 1216
            | 1217
            | 1242
            | 1261..=1265
            | 1267
            | 1270
            | 1271
            | 1292
            | 1301
            | 1364
            | 1365
            | 1366
            | 1367
            | 1406
            | 1411
            | 1416
            | 1426
            | 1441
            | 1451
            | 1452
            | 1525
            | 1557
            | 1586
            | 1690
            | 1713
            | 1748
            | 3055
            | 3069..=3072
            | 3140..=3158
            | 3643
            | 3699
            | 3819
            | 3854
            | 3903..=3908
            | 3988
            | 3998
            | 4025
            | 4036..=4039
            | 6136
            | 6138
    )
}

/// Returns the reason code of a bad record for an error.
fn reason(number: u16, state: &str) -> Reason {
    match number {
        _ if is_raised(number, state) => Reason::Trigger,
        1406 | 1153 | 1301 | 1118 | 1713 | 3907 => Reason::TooLong,
        1264 | 1690 | 1416 | 3904 => Reason::OutOfRange,
        1292 | 1411 | 1441 => Reason::NotATime,
        1048 => Reason::NullInNotNull,
        1364 => Reason::MissingField,
        1216 | 1217 | 1451 | 1452 | 1557 => Reason::ForeignKey,
        1062 | 1169 | 1586 => Reason::Unique,
        3819 | 4025 => Reason::Check,
        _ => Reason::ServerData,
    }
}

/// Returns our own text for an error whose message may quote a value, and `None` for all others.
fn condition(number: u16, state: &str) -> Option<&'static str> {
    if is_raised(number, state) {
        return Some(RAISED);
    }
    Some(match number {
        1062 | 1169 | 1586 => "duplicate value for a unique key",
        1048 => "null in a NOT NULL column",
        1364 => "no value for a column without a default",
        1216 | 1452 => "foreign key refers to a row that does not exist",
        1217 | 1451 | 1557 => "other rows still refer to the row",
        1264 | 1690 | 1416 => "number out of range",
        1265 => "the column would truncate the value",
        1292 | 1411 => "value in an invalid format",
        1441 => "time out of range",
        1267 | 1270 | 1271 | 3854 | 3988 => {
            "text that cannot be compared with the column, for example because its character set lacks a character"
        }
        1365 => "division by zero",
        1366 | 1367 => "invalid value for the column",
        1406 => "value too long for the column",
        1153 | 1301 => "the statement or a value is larger than max_allowed_packet",
        1118 => "row too large",
        1173 | 3750 => "the server requires a primary key in every table",
        REJECTED_BY_GROUP => "Group Replication rejects writes to a table that the statement uses",
        1526 | 1591 => "the table has no partition for the row, so one must be added",
        1748 => "the row does not belong to the partitions that the statement names",
        3140..=3158 | 4036..=4039 => "invalid JSON",
        3819 | 4025 => "check constraint violated",
        3903..=3908 => "a JSON document with values that an index on it rejects",
        1064 | 1149 => "syntax error (the server's message quotes the statement, so it is not shown)",
        _ if is_data(number) || matches!(state.get(..2), Some("21" | "22")) => "the server rejects the data",
        _ if state.starts_with("23") => "integrity constraint violated",
        _ => return None,
    })
}

/// The message that replaces the text of a SIGNAL.
const RAISED: &str = "raised by a trigger or a procedure (the message may quote the row, so it is not shown)";

/// Returns whether an error's message is known to name only objects, settings and accounts, and never values.
fn is_known(number: u16) -> bool {
    matches!(
        number,
        1020 | 1021 | 1030 | 1034..=1038 | 1040..=1049 | 1051 | 1053 | 1054 | 1060 | 1061 | 1066 | 1091 | 1109
            | 1114 | 1129 | 1130 | 1136 | 1142 | 1143 | 1146 | 1152 | 1154..=1161 | 1180 | 1184 | 1193..=1195
            | 1203 | 1205 | 1206 | 1213 | 1226 | 1227 | 1231 | 1235 | 1238 | 1251 | 1288 | 1290 | 1295 | 1305 | 1317 | 1347
            | 1356 | 1370 | 1397..=1402 | 1412 | 1440 | 1442 | 1467 | 1471 | 1524 | 1613..=1615 | 1637 | 1698 | 1792
            | 1812 | 1820 | 1836 | 1862 | 1927 | 1932 | 1969 | 3024 | 3032 | 3118 | 3159 | 3572 | 3955 | 4031 | 4091
    )
}

/// Returns the fix for an error whose own message does not suggest one.
fn fix(number: u16) -> &'static str {
    match number {
        1399 | 1400 => {
            ". A statement must not end the sink's transaction with COMMIT, ROLLBACK or DDL, not even in a \
             procedure, and a connector must not continue after a deadlock"
        }
        4091 => {
            ". A connector's statements run in an XA transaction, where MySQL allows no temporary tables, not \
             even in a procedure. Use a permanent table, or ask an administrator to SET GLOBAL xa_detach_on_prepare = OFF"
        }
        REJECTED_BY_GROUP => {
            ". Each table needs InnoDB and a primary key, and a multi-primary group allows no cascading foreign \
             keys. The server's error log names the table"
        }
        1820 | 1862 => ". Give the account a new password: ALTER USER .. IDENTIFIED BY ..",
        3118 | 3955 => ". Unlock it: ALTER USER .. ACCOUNT UNLOCK",
        1114 | 1021 => ". Make room on the server's disk, or raise the limit on the table's size",
        1153 | 1301 => ". Raise max_allowed_packet of the server",
        1142 | 1143 | 1370 | 1044 => ". GRANT the missing privilege to the account",
        1040 | 1203 | 1226 => {
            ". Raise max_connections of the server or the account's limit, or run fewer writers"
        }
        _ => "",
    }
}

/// The prefixes of messages that name an index on a JSON document, and quote no value.
const OF_INDEXES: [&str; 5] = [
    "Exceeded max ",
    "Cannot store an array or an object ",
    "Invalid JSON value for CAST ",
    "Out of range JSON value for CAST ",
    "Data too long for functional ",
];

/// The table, column and constraint that a server error refers to.
#[derive(Debug, Default, PartialEq, Eq)]
struct ErrorLocation {
    table: Option<String>,
    column: Option<String>,
    constraint: Option<String>,
}

impl ErrorLocation {
    /// Parses the location from the server's message. A quoted value comes before the location, so the last
    /// match is used. A message in any other form gives an empty location.
    fn parse(text: &str) -> Self {
        if let Some((_, rest)) = text.rsplit_once(" for column ")
            && let Some((names, _)) = rest.rsplit_once(" at row ")
        {
            return Self::column(names);
        }
        if let Some(names) =
            text.strip_prefix("Column ").and_then(|rest| rest.strip_suffix(" cannot be null"))
        {
            return Self::column(names);
        }
        if let Some(names) =
            text.strip_prefix("Field ").and_then(|rest| rest.strip_suffix(" doesn't have a default value"))
        {
            return Self::column(names);
        }
        if let Some((_, rest)) = text.rsplit_once(" for key ") {
            return Self::key(rest);
        }
        if let Some((_, rest)) = text.split_once("a foreign key constraint fails (")
            && let Some((table, rest)) = rest.split_once(", CONSTRAINT ")
        {
            let constraint = rest.split_once(" FOREIGN KEY").map(|(name, _)| unquoted(name));
            return Self { table: Self::dotted(table), column: None, constraint };
        }
        if let Some((name, rest)) =
            text.strip_prefix("CONSTRAINT ").and_then(|rest| rest.split_once(" failed for "))
        {
            return Self { table: Self::dotted(rest), column: None, constraint: Some(unquoted(name)) };
        }
        if let Some(name) =
            text.strip_prefix("Check constraint ").and_then(|rest| rest.strip_suffix(" is violated."))
        {
            return Self { constraint: Some(unquoted(name)), ..Self::default() };
        }
        if OF_INDEXES.iter().any(|begin| text.starts_with(begin))
            && let Some((_, rest)) = text.split_once(" index '")
        {
            let constraint = rest.split_once('\'').map(|(name, _)| name.to_owned());
            return Self { constraint, ..Self::default() };
        }
        Self::default()
    }

    /// Parses a column in the form `'c'`, or a database, table and column in backticks.
    fn column(names: &str) -> Self {
        if let Some((table, column)) = names.rsplit_once(".`") {
            return Self {
                table: Self::dotted(table),
                column: column.strip_suffix('`').map(str::to_owned),
                constraint: None,
            };
        }
        Self { column: Some(unquoted(names)), ..Self::default() }
    }

    /// Parses an index name in the form `'PRIMARY'` or `'t.PRIMARY'`.
    fn key(name: &str) -> Self {
        let name = unquoted(name);
        match name.split_once('.') {
            Some((table, key)) => {
                Self { table: Some(table.to_owned()), column: None, constraint: Some(key.to_owned()) }
            }
            None => Self { constraint: Some(name), ..Self::default() },
        }
    }

    /// Converts a database and table in backticks to the form `db.t`.
    fn dotted(names: &str) -> Option<String> {
        let names = names.strip_prefix('`')?.strip_suffix('`')?;
        Some(names.replace("`.`", "."))
    }

    fn describe(&self, condition: &str) -> String {
        let parts = [("table", &self.table), ("column", &self.column), ("constraint", &self.constraint)];
        let named =
            parts.iter().filter_map(|(what, name)| name.as_ref().map(|name| format!(", {what} {name}")));
        std::iter::once(condition.to_owned()).chain(named).collect()
    }
}

fn unquoted(name: &str) -> String {
    name.trim_matches(['\'', '`', '"']).to_owned()
}

#[cfg(test)]
mod tests;
