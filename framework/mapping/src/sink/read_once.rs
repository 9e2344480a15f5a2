//! Lets a command read each table from the catalog once, although it opens a sink several times.
//!
//! Invariant: a definition is shared only among the openings of one table mapping, because reading a table is
//! what validates a mapping. A failure is not remembered.

use std::any::Any;
use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::Arc;

use oncesink_engine::SinkError;

use super::Database;
use crate::config::TableMappingSection;
use crate::config::template::TableName;

tokio::task_local! {
    static DEFINITIONS: RefCell<HashMap<(MappingKey, TableName), Arc<dyn Any + Send + Sync>>>;
}

/// Identifies a table mapping of a sink.
#[derive(PartialEq, Eq, Hash)]
enum MappingKey {
    /// The heading of a section that has one table for each topic. Several topics may share it.
    Fixed(String),
    /// The topic and the position of a pattern, whose heading differs between messages.
    Pattern(String, usize),
}

/// Runs `work`, which may open one sink any number of times, and reads each of its tables only once. The work
/// must not write, because it does not notice that a table has changed.
pub async fn read_each_table_once<T>(work: impl Future<Output = T>) -> T {
    DEFINITIONS.scope(RefCell::default(), work).await
}

/// Calls [`Database::read`], unless [`read_each_table_once`] has the definition already.
pub(super) async fn read_definition<D: Database>(
    tx: &mut D::Tx,
    name: &TableName,
    heading: &str,
    topic: &str,
    section: &TableMappingSection,
) -> Result<Arc<D::Table>, SinkError> {
    let mapping = match section.table_pattern() {
        Some(_) => MappingKey::Pattern(topic.to_owned(), section.index),
        None => MappingKey::Fixed(heading.to_owned()),
    };
    let key = (mapping, name.clone());

    let known = DEFINITIONS.try_with(|all| all.borrow().get(&key).cloned()).ok().flatten();
    if let Some(table) = known.and_then(|table| table.downcast::<D::Table>().ok()) {
        D::adapt_to_table(tx, &table, section).await?;
        return Ok(table);
    }

    let table = Arc::new(D::read(tx, name, heading, section).await?);
    // This fails outside `read_each_table_once`, where nothing is to be remembered.
    let _ = DEFINITIONS.try_with(|all| all.borrow_mut().insert(key, Arc::<D::Table>::clone(&table)));
    Ok(table)
}
