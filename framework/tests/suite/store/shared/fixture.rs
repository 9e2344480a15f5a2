//! The methods of `StoreFixture` that are the same for every database.

use oncesink::store::{Claimed, Identity, Store};

use super::{Db, StoreFixture, expect_claimed, starts, wanted};

impl StoreFixture {
    /// Like [`Self::new`], and registers topic `t` with `count` partitions that start at offset 10.
    pub(super) async fn registered(name: &str, count: i32) -> Self {
        let fixture = Self::new(name).await;
        fixture.store().register(&fixture.identity("setup"), &starts("t", count, 10)).await.unwrap();
        fixture
    }

    pub(super) fn identity(&self, owner: &str) -> Identity {
        Identity {
            group: self.group.as_str().into(),
            sink: "s".into(),
            cluster_id: "cluster-1".into(),
            owner: owner.into(),
        }
    }

    /// Claims one partition of topic `t`.
    pub(super) async fn claim(&self, store: &Db, partition: i32) -> Claimed {
        let claims = store.claim(&self.identity("claimer"), &[wanted("t", partition)]).await.unwrap();
        expect_claimed(&claims[0])
    }

    /// Returns the owner epoch and the stored offset of a partition of topic `t`.
    pub(super) async fn epoch_and_offset(&self, partition: i32) -> (i64, i64) {
        let sql =
            format!("SELECT owner_epoch FROM kafka_offsets WHERE topic = 't' AND partition_id = {partition}");
        let epoch = self.schema.value(&sql).await;
        (epoch, self.offset(partition).await)
    }

    pub(super) async fn offset(&self, partition: i32) -> i64 {
        let sql =
            format!("SELECT last_offset FROM kafka_offsets WHERE topic = 't' AND partition_id = {partition}");
        self.schema.value(&sql).await
    }

    /// Returns the kinds of all events except `started`, in order.
    pub(super) async fn events(&self) -> Vec<String> {
        self.schema.column("SELECT kind FROM oncesink_events WHERE kind <> 'started' ORDER BY id").await
    }
}
