//! Uses the server's warnings to find the errors that IGNORE hides in a connector's statement.
//!
//! With IGNORE, the server skips duplicate keys, which may be intended. But it also silently stores
//! '0000-00-00' for an invalid date, truncates text, clamps numbers, and skips rows that violate a foreign
//! key or check.
//!
//! Invariant: only duplicate keys are ignored. Everything else becomes the data error that it would be
//! without IGNORE, so that the record is found and the configured policy applies.

use std::borrow::Cow;
use std::error::Error;
use std::fmt;

use oncesink_engine::internal::SuspectedCause;
use oncesink_engine::{Class, DataError, Failure, Reason};
use sqlx::error::{DatabaseError, ErrorKind};
use sqlx::mysql::MySqlRow;
use sqlx::{AssertSqlSafe, Executor, MySqlConnection, Row};

use super::classify;
use crate::error_numbers::{
    ER_DUP_ENTRY, ER_DUP_ENTRY_WITH_KEY_NAME, ER_DUP_UNIQUE, ER_NO_PARTITION_FOR_GIVEN_VALUE,
    ER_NO_PARTITION_FOR_GIVEN_VALUE_SILENT, ER_SPECIFIC_ACCESS_DENIED_ERROR, ER_VIEW_CHECK_FAILED,
};

/// Makes the server keep as many warnings as it can. With the default of 64 or 1,024, duplicates could hide
/// later warnings.
const KEEP_ALL: &str = "SET SESSION max_error_count = 65535";
pub(crate) const COUNT_WARNINGS: &str = "SHOW COUNT(*) WARNINGS";
pub(crate) const WARNINGS: &str = "SHOW WARNINGS";
const WORD: &[u8] = b"ignore";

/// Returns whether the word IGNORE appears anywhere in a statement. A false match inside a string only costs
/// a query for warnings.
pub(crate) fn may_hide(sql: &str) -> bool {
    let text = sql.as_bytes();
    let is_name = |at: Option<usize>| {
        at.and_then(|at| text.get(at))
            .is_some_and(|byte| byte.is_ascii_alphanumeric() || b"_`$".contains(byte))
    };
    text.windows(WORD.len()).enumerate().any(|(at, word)| {
        word.eq_ignore_ascii_case(WORD) && !is_name(at.checked_sub(1)) && !is_name(Some(at + WORD.len()))
    })
}

/// Raises the warning limit before a statement with IGNORE. MySQL denies this to most accounts with
/// error 1227. The default then applies, and [`check_warnings`] detects lost warnings by their count.
pub(super) async fn keep_warnings(connection: &mut MySqlConnection) -> Result<(), sqlx::Error> {
    match connection.execute(KEEP_ALL).await {
        Err(error) if classify::number(&error) != Some(ER_SPECIFIC_ACCESS_DENIED_ERROR) => Err(error),
        _ => Ok(()),
    }
}

/// Returns the first hidden error of the last statement, other than a duplicate key. Lost warnings are an
/// error too.
pub(super) async fn check_warnings(connection: &mut MySqlConnection) -> Result<(), sqlx::Error> {
    let rows = connection.fetch_all(AssertSqlSafe(format!("{COUNT_WARNINGS}; {WARNINGS}"))).await?;
    let (count, warnings) = rows.split_at_checked(1).ok_or(sqlx::Error::RowNotFound)?;
    find_hidden(count, warnings)
}

/// Returns the number and the text of each warning. It leaves out notes, which are never errors.
fn parse_warnings(rows: &[MySqlRow]) -> Result<Vec<(u16, &str)>, sqlx::Error> {
    let mut warnings = Vec::new();
    for row in rows {
        if row.try_get_unchecked::<&str, _>(0)? != "Note" {
            // The server may cut a quoted value in the middle of a character.
            warnings.push((row.try_get_unchecked(1)?, row.try_get_unchecked(2).unwrap_or_default()));
        }
    }
    Ok(warnings)
}

/// Like [`check_warnings`], for the rows of [`COUNT_WARNINGS`] and [`WARNINGS`].
pub(crate) fn find_hidden(count: &[MySqlRow], warnings: &[MySqlRow]) -> Result<(), sqlx::Error> {
    if let Some(hidden) =
        parse_warnings(warnings)?.into_iter().find_map(|(number, text)| hidden(number, text))
    {
        return Err(sqlx::Error::Database(Box::new(hidden)));
    }
    let count: String = count.first().ok_or(sqlx::Error::RowNotFound)?.try_get_unchecked(0)?;
    if count.parse::<usize>().is_ok_and(|count| count <= warnings.len()) {
        return Ok(());
    }
    let message = "a statement with IGNORE raised more warnings than the server keeps".to_owned();
    let data = DataError { reason: Reason::ServerData, table: None, column: None };
    Err(sqlx::Error::Database(Box::new(IgnoredError { message, data, lacks_partition: false })))
}

fn hidden(number: u16, text: &str) -> Option<IgnoredError> {
    // A row is also lost if it fails a view's condition or if its table has no partition for it.
    let is_lost = classify::is_data(number)
        || matches!(
            number,
            ER_VIEW_CHECK_FAILED | ER_NO_PARTITION_FOR_GIVEN_VALUE | ER_NO_PARTITION_FOR_GIVEN_VALUE_SILENT
        );
    if !is_lost || matches!(number, ER_DUP_ENTRY | ER_DUP_UNIQUE | ER_DUP_ENTRY_WITH_KEY_NAME) {
        return None;
    }
    let lacks_partition =
        matches!(number, ER_NO_PARTITION_FOR_GIVEN_VALUE | ER_NO_PARTITION_FOR_GIVEN_VALUE_SILENT);
    let failure = classify::classify_error(number, "", text);
    let message = format!("IGNORE would have hidden this: {}", failure.message);
    let data = DataError { reason: Reason::ServerData, table: None, column: None };
    Some(IgnoredError { message, data: failure.data.map_or(data, |data| *data), lacks_partition })
}

/// A warning that would have been an error without IGNORE. The message is our own, because the server's
/// quotes values.
#[derive(Debug)]
pub(super) struct IgnoredError {
    message: String,
    data: DataError,
    lacks_partition: bool,
}

impl IgnoredError {
    pub(super) fn failure(&self) -> Failure {
        let mut failure = Failure::new(Class::BadRecord, self.message.clone());
        failure.session_alive = true;
        if self.lacks_partition {
            failure.class = Class::SickObject;
            return failure.suspecting(
                SuspectedCause::MissingObject,
                &ER_NO_PARTITION_FOR_GIVEN_VALUE.to_string(),
                None,
            );
        }
        failure.data = Some(Box::new(self.data.clone()));
        failure
    }
}

impl fmt::Display for IgnoredError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl Error for IgnoredError {}

impl DatabaseError for IgnoredError {
    fn message(&self) -> &str {
        &self.message
    }

    fn code(&self) -> Option<Cow<'_, str>> {
        None
    }

    fn as_error(&self) -> &(dyn Error + Send + Sync + 'static) {
        self
    }

    fn as_error_mut(&mut self) -> &mut (dyn Error + Send + Sync + 'static) {
        self
    }

    fn into_error(self: Box<Self>) -> Box<dyn Error + Send + Sync + 'static> {
        self
    }

    fn kind(&self) -> ErrorKind {
        ErrorKind::Other
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ignore_is_detected_only_as_a_keyword() {
        for sql in
            ["INSERT IGNORE INTO t VALUES (1)", "update\nignore t", "SELECT 1; insert Ignore t", "ignore"]
        {
            assert!(may_hide(sql), "{sql}");
        }
        for sql in [
            "INSERT INTO ignored VALUES (1)",
            "UPDATE t SET no_ignore = 1",
            "INSERT INTO `ignore` VALUES (1)",
            "ignor",
            "",
        ] {
            assert!(!may_hide(sql), "{sql}");
        }
    }

    #[test]
    fn data_warnings_other_than_duplicates_fail_without_quoting_values() {
        assert!([1062, 1169, 1586, 1287, 1681].into_iter().all(|number| hidden(number, "x").is_none()));
        let cut = hidden(1265, "Data truncated for column 'taken' at row 1").unwrap().failure();
        assert_eq!((cut.class, cut.data.unwrap().column.as_deref()), (Class::BadRecord, Some("taken")));
        let wrong =
            hidden(1292, "Incorrect datetime value: 'secret' for column `d`.`t`.`taken` at row 1").unwrap();
        assert!(wrong.message.contains("column taken") && !wrong.message.contains("secret"), "{wrong}");
        assert!(hidden(1591, "Table has no partition for some existing values").is_some());
    }
}
