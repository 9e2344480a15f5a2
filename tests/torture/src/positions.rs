//! How far the instances have stored each partition: in the database, or with their group in Kafka.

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
    /// Partition and stored offset; none while their keeper does not answer.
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
