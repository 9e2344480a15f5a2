//! Tests record timestamps as Postgres stores them, which is more precise than what `status` returns.

use oncesink::Statements;
use oncesink::store::Store;

use super::{StoreFixture, step};

#[tokio::test]
async fn a_distant_record_timestamp_is_exact_to_the_microsecond() {
    let fixture = StoreFixture::registered("distant_timestamp", 1).await;
    let store = fixture.store();

    let mut distant = step(0, fixture.claim(&store, 0).await.fence, 10, 11);
    distant.end.timestamp = Some(253_402_207_199_999);
    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
    assert_eq!(store.advance(&mut tx, &[distant]).await.unwrap(), [true]);

    store.guard(&mut tx).await.unwrap();
    store.commit(tx).await.map_err(|_| "commit").unwrap();

    let stored =
        "SELECT to_char(record_timestamp AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US') FROM kafka_offsets";
    assert_eq!(fixture.schema.value::<String>(stored).await, "9999-12-30 21:59:59.999000");
}
