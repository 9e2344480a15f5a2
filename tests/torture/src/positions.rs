//! Reads the stored offsets from the database, or from the consumer group if the target is Kafka.

use oncesink_test_support::database::Database;
use oncesink_test_support::driver::sql;
use oncesink_test_support::kafka::GroupOffsets;

use crate::ledger::Ledger;

#[derive(Clone)]
pub(crate) enum Positions {
    Table(Database),
    Group(GroupOffsets),
}

impl Positions {
    /// Returns each partition with its stored offset, or `None` while the server does not respond.
    pub(crate) async fn of(&self, ledger: &Ledger) -> Option<Vec<[i64; 2]>> {
        match self {
            Self::Table(database) => database.try_table(&sql::stored(ledger.topic)).await.ok(),
            Self::Group(group) => {
                let offsets = group.of(ledger.topic, ledger.partitions()).await?;
                Some((0..).zip(offsets).map(Into::into).collect())
            }
        }
    }
}
