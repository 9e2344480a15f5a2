//! Sends a batch's statements, and then checks that the tables have not been altered.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use futures_util::StreamExt;
use oncesink_engine::{Batch, Class, Failure, SinkError, Written};
use oncesink_sql::internal::sink::Findings;
use oncesink_sql::plan::Table as _;
use sqlx::postgres::types::Oid;
use sqlx::{AssertSqlSafe, Executor};

use crate::catalog::{self, Table, TableFingerprint};
use crate::encode::{EncodedBatch, Request};
use crate::execute::{failed, run};
use crate::store::Tx;
use crate::{parameter_types, parsing};

/// Writes a batch.
///
/// # Errors
/// Returns the bad records, the classified database error, or `StaleCatalog` if a table was altered after the
/// batch was encoded.
pub(crate) async fn write(tx: &mut Tx, batch: &Batch, plan: &EncodedBatch) -> Result<Written, SinkError> {
    let mut findings = Findings::default();
    let sent = send(tx, plan, &mut findings).await;
    plan.summary.result(batch, sent, &findings.missing)
}

/// Locks the tables of a batch in one round trip, and checks that its rows were encoded for their current
/// definitions. Their partitions are left alone.
pub(crate) async fn lock_unaltered(tx: &mut Tx, plan: &EncodedBatch) -> Result<(), SinkError> {
    let tables = Vec::from_iter(plan.tables.values().filter(|table| table.may_lock));
    let lock = |table: &&Arc<Table>| format!("LOCK TABLE ONLY {} IN ROW EXCLUSIVE MODE;", table.sql());

    if let Some(last) = tables.last() {
        // Each table has its own statement, so that the number of results shows which one has failed.
        let mut results = tx.sql().execute_many(AssertSqlSafe(String::from_iter(tables.iter().map(lock))));
        let mut unlocked = tables.iter();
        while let Some(result) = results.next().await {
            let table = unlocked.next().unwrap_or(last);
            result.map_err(|error| failed("LOCK TABLE", table, error))?;
        }
    }
    check_unaltered(tx, plan).await.map(drop)
}

/// Sends a batch's requests, and collects the rows that are missing.
pub(crate) async fn send(tx: &mut Tx, plan: &EncodedBatch, findings: &mut Findings) -> Result<(), SinkError> {
    // A block may contain custom SQL.
    let needs_guard =
        tx.needs_guard || plan.requests.iter().any(|request| matches!(request, Request::Block(_)));
    for request in &plan.requests {
        let sent = match request {
            Request::Block(block) => block.run(tx, false, findings).await,
            Request::Statement(table, operation, statement) => {
                run(tx, table, *operation, statement, &mut findings.missing).await
            }
        };
        sent.map_err(|error| if plan.may_fail_to_parse { parsing::suspect(error) } else { error })?;
    }

    let now = check_unaltered(tx, plan).await?;
    check_omissions(tx, &plan.with_omissions).await?;

    let sizes = Vec::from_iter(now.iter().filter_map(|(oid, table)| Some((*oid, table.bytes?))));
    tx.replan_for_growth(&sizes).await?;

    tx.needs_guard = needs_guard || now.values().any(|table| table.may_defer);
    Ok(())
}

/// Fails if any parameter has a different type now, or any table a different fingerprint. We hold locks that
/// block ALTER by this point, so these are the definitions by which the server has read our bytes. It also
/// fails if an upsert may have missed its row in a new heir.
pub(crate) async fn check_unaltered(
    tx: &mut Tx,
    plan: &EncodedBatch,
) -> Result<HashMap<Oid, TableFingerprint>, SinkError> {
    parameter_types::check(tx, &plan.parameter_types).await?;
    if plan.tables.is_empty() {
        return Ok(HashMap::new());
    }

    let oids: Vec<Oid> = plan.tables.keys().copied().map(Oid).collect();
    let measured =
        Vec::from_iter(plan.with_kept_lookups.iter().filter(|_| !tx.is_pooled()).copied().map(Oid));
    let now = catalog::fingerprints(tx, &oids, &measured).await?;

    for table in plan.tables.values() {
        let Some(present) = now.get(&table.oid).filter(|present| present.is(table)) else {
            return Err(altered(table));
        };
        if plan.has_upserts && present.has_children && catalog::heirs::has_new_heir_key(tx, table).await? {
            return Err(altered(table));
        }
    }
    Ok(now)
}

/// Fails if the defaults, triggers or privileges that a request has relied on are different now.
pub(crate) async fn check_omissions(
    tx: &mut Tx,
    tables: &BTreeMap<u32, Arc<Table>>,
) -> Result<(), SinkError> {
    if tables.is_empty() {
        return Ok(());
    }
    let oids: Vec<Oid> = tables.keys().copied().map(Oid).collect();
    let now = catalog::omissions(tx, &oids).await?;
    match tables.values().find(|table| now.get(&table.oid) != Some(&table.omissions)) {
        None => Ok(()),
        Some(table) => Err(altered(table)),
    }
}

/// The failure also discards the session. A statement that was prepared while a rule existed stays rewritten,
/// even after the rule is dropped.
fn altered(table: &Table) -> SinkError {
    let name = table.display();
    Failure::new(Class::StaleCatalog, format!("table {name} was altered")).of_tables([name]).into()
}
