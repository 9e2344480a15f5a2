//! [`Surroundings`], the facts about a mapping that neither its options nor the definition of its table show.

use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;

/// The facts that decide whether a delete may be [inferred](crate::route::step::StepKind). They can become
/// known after the sink was opened, and are forgotten only when it is opened again.
#[derive(Debug, Default)]
pub(crate) struct Surroundings {
    /// Another topic that writes the table.
    pub(crate) other_topic: OnceLock<String>,
    /// This is set if the mapping's topic has several partitions.
    pub(crate) several_partitions: OnceLock<()>,
    /// A foreign key whose action a delete from the table would fire.
    pub(crate) delete_action: OnceLock<String>,
    /// The statement without which the account may not see such a foreign key.
    pub(crate) grant_for_foreign_keys: OnceLock<String>,
    /// Whether the latest change event that was examined came from MySQL or MariaDB.
    pub(super) has_mysql_source: AtomicBool,
}

impl Surroundings {
    pub(super) fn new(other_topic: Option<String>) -> Self {
        Self { other_topic: other_topic.map_or_else(OnceLock::new, OnceLock::from), ..Self::default() }
    }

    /// Returns whether any fact stands in the way of some inferred delete.
    pub(crate) fn has_obstacle(&self) -> bool {
        self.other_topic.get().or(self.delete_action.get()).or(self.grant_for_foreign_keys.get()).is_some()
            || self.several_partitions.get().is_some()
    }
}
