//! Keeps a running sink from adopting another primary key in silence.
//!
//! A mapping without `key` uses its table's primary key. If a migration replaces that, the same record can
//! select another row. While the old key is still unique, the records most likely still carry that one, so the
//! sink waits. Otherwise it cannot continue with the old key anyway, and only warns.

use std::collections::{BTreeMap, BTreeSet};

use oncesink_engine::{Class, Failure};

use crate::map::mapping::column_of;
use crate::table::column::Table;

const MANUAL: &str = "See \"Changing the primary key\" in docs/guides/changing-a-pipeline.md";

/// Compares the primary key of a table with the one in `earlier`, and records it there unless it is refused.
pub(super) fn check<T: Table>(table: &T, earlier: &mut BTreeMap<String, Vec<String>>) -> Result<(), Failure> {
    let new = table.primary_key();
    let old = earlier.entry(table.sql()).or_insert_with(|| new.clone());
    if BTreeSet::from_iter(&*old) == BTreeSet::from_iter(&new) {
        return Ok(());
    }

    let change = format!(
        "the primary key of table {} has changed from ({}) to ({}), and a table mapping without the option key \
         finds its rows by the primary key",
        table.display(),
        old.join(", "),
        new.join(", ")
    );
    if is_unique(table, old) {
        let message = format!("{change}. The old key is still unique, so the records are waiting. {MANUAL}");
        return Err(Failure::new(Class::SickObject, message));
    }

    tracing::warn!("{change}. It uses the new key from now on. {MANUAL}");
    *old = new;
    Ok(())
}

fn is_unique<T: Table>(table: &T, key: &[String]) -> bool {
    let columns: Result<Vec<usize>, _> = key.iter().map(|name| column_of(table, "key", name)).collect();
    columns.is_ok_and(|columns| table.check_key(&columns).is_ok())
}
