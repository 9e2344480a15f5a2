//! Prepares a Postgres database, and measures what its sessions read and lock.
//!
//! No measurement locks a table, so all of them work while a partition is locked.

use super::{DEADLINE, execute, numbers, open};
use crate::database::Session;
use crate::postgres::Postgres;
use crate::{eventually_within, unique, url};

/// Creates a database on the server, so that a large catalogue does not affect other tests.
pub async fn own_database(server: &Postgres) -> Postgres {
    let name = unique("production");
    execute(&mut open(server.url()).await, &format!("CREATE DATABASE {name}")).await;

    Postgres::connect(&url::with_database(server.url(), &name))
}

/// Returns whether the server was built with JIT, and has it enabled for sessions with this URL.
pub async fn has_jit(url: &str) -> bool {
    numbers(&mut open(url).await, "SELECT pg_jit_available()::int").await == [1]
}

/// Analyses the catalogue of the session's database, as autovacuum does after many tables have been created.
pub async fn analyze_catalogue(session: &mut Session) {
    let sql = "SELECT string_agg(oid::regclass::text, ', ') FROM pg_class
               WHERE relnamespace = 'pg_catalog'::regnamespace AND relkind = 'r' AND NOT relisshared";
    let tables = session.texts(sql).await.remove(0).remove(0).expect("the tables of the catalogue");

    execute(session, &format!("ANALYZE {tables}")).await;
}

/// Returns the largest number of tables and indexes that one other session in this database has locked now.
pub async fn relation_locks(session: &mut Session) -> u64 {
    let sql = "SELECT max(relations) FROM (
                   SELECT count(DISTINCT relation) AS relations FROM pg_locks
                   WHERE locktype = 'relation' AND granted AND pid <> pg_backend_pid()
                     AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
                   GROUP BY pid) AS sessions";
    let [locks] = numbers(session, sql).await;
    locks
}

/// The server's counters for a table and its partitions, since their creation.
///
/// A session reports its counts when it ends, and otherwise up to ten seconds late. Stop the sink first to
/// avoid that wait. The test's own queries of the table are counted too.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TableStatistics {
    /// The rows that sequential scans and index scans have fetched.
    pub rows_read: u64,
    /// The rows that were inserted, updated or deleted, even if their transaction was rolled back.
    pub rows_written: u64,
}

impl TableStatistics {
    /// Returns the counts that have been reported so far.
    pub async fn read(session: &mut Session, table: &str) -> Self {
        let sql = format!(
            "WITH RECURSIVE tree (relid) AS (
                 SELECT '{table}'::regclass::oid
                 UNION ALL SELECT inhrelid FROM pg_inherits JOIN tree ON inhparent = relid)
             SELECT sum(seq_tup_read + coalesce(idx_tup_fetch, 0)), sum(n_tup_ins + n_tup_upd + n_tup_del)
             FROM pg_stat_all_tables JOIN tree USING (relid)"
        );

        let [rows_read, rows_written] = numbers(session, &sql).await;
        Self { rows_read, rows_written }
    }

    /// Waits until at least this many written rows have been reported in all, and returns the counts. A
    /// session reports its reads together with its writes.
    pub async fn after_writes(url: &str, table: &str, rows_written: u64) -> Self {
        // A report covers one partition after the other, so it is complete only if two readings agree.
        let read_twice = async || {
            let mut session = open(url).await;
            [Self::read(&mut session, table).await, Self::read(&mut session, table).await]
        };
        let is_complete = |[first, second]: &[Self; 2]| first == second && first.rows_written >= rows_written;

        eventually_within(DEADLINE, read_twice, is_complete).await[0]
    }
}
