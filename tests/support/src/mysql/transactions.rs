//! The transactions that an account has open now.
//!
//! They are read from InnoDB's status report. The information schema refreshes its copy only after a tenth of
//! a second without reads, so frequent polling would never see a change.

use std::collections::HashMap;

use sqlx::{AssertSqlSafe, Executor, Row};

use super::Database;

/// A session with an open transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transaction {
    /// The session id, as used by KILL.
    pub session: u64,
    /// Whether the server is running a statement instead of waiting for the client.
    pub is_active: bool,
    /// Whether it waits for a lock that another transaction holds.
    pub waits: bool,
    /// The running statement, or an empty string.
    pub statement: String,
}

impl Database {
    /// Returns the open transactions of the ordinary account.
    pub async fn transactions(&self) -> Vec<Transaction> {
        self.transactions_of(self.account()).await
    }

    /// Returns the open transactions of an account.
    pub async fn transactions_of(&self, account: &str) -> Vec<Transaction> {
        let mut root = self.root().await;
        let report = root.fetch_one("SHOW ENGINE INNODB STATUS").await.expect("InnoDB's report");
        let waits = parse_open_transactions(&text(&report, 2));

        let sessions = format!(
            "SELECT ID, COMMAND, COALESCE(INFO, '') FROM information_schema.PROCESSLIST WHERE USER = '{account}'"
        );
        let sessions = root.fetch_all(AssertSqlSafe(sessions.as_str())).await.expect("the sessions");
        sessions
            .iter()
            .filter_map(|row| {
                let session = row.get_unchecked::<i64, _>(0).try_into().ok()?;
                let waits = *waits.get(&session)?;
                let is_active = text(row, 1) != "Sleep";
                Some(Transaction { session, is_active, waits, statement: text(row, 2) })
            })
            .collect()
    }
}

fn text(row: &sqlx::mysql::MySqlRow, column: usize) -> String {
    String::from_utf8_lossy(&row.get_unchecked::<Vec<u8>, _>(column)).into_owned()
}

/// Parses a status report into the sessions with open transactions, and whether each waits for a lock.
fn parse_open_transactions(report: &str) -> HashMap<u64, bool> {
    let transactions = report.split("\n---TRANSACTION ").skip(1);
    let active =
        transactions.filter(|block| block.lines().next().is_some_and(|head| head.contains("ACTIVE")));
    active
        .filter_map(|block| {
            let (_, rest) = block.split_once("thread id ")?;
            let digits: String = rest.chars().take_while(char::is_ascii_digit).collect();
            Some((digits.parse().ok()?, block.contains("\nLOCK WAIT ")))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_report_yields_open_transactions_and_lock_waits() {
        let report = "------------\nTRANSACTIONS\n------------\nTrx id counter 9\n\
             ---TRANSACTION 7, ACTIVE 3 sec inserting\nmysql tables in use 1, locked 1\nLOCK WAIT 3 lock struct(s), heap size 1128\n\
             MySQL thread id 11, OS thread handle 1, query id 5 127.0.0.1 u Update\nINSERT INTO t\n\
             ---TRANSACTION 6, ACTIVE 1 sec\n2 lock struct(s), heap size 1128\nMySQL thread id 12, OS thread handle 2, query id 6 127.0.0.1 u\n\
             ---TRANSACTION (0x7f), not started\n0 lock struct(s), heap size 1128\n--------\n";
        assert_eq!(parse_open_transactions(report), HashMap::from([(11, true), (12, false)]));
    }
}
