//! An update of Debezium that changes a value of the key or the member.

use oncesink::entries::EntryTarget;

use crate::fixture::{Fixture, batch};

const MORNING: &str = "2026-11-30T08:00:00Z";
const NOON: &str = "2026-11-30T12:00:00Z";
const NEXT_DAY: &str = "2026-12-01T08:00:00Z";

const OPERATIONS: &str = "[
    { format = 'debezium', command = 'hset', key = 'hash:${row.at|date}' },
    { format = 'debezium', command = 'set', key = 'text:${row.at|date}', value = 'row.log' },
    { format = 'debezium', command = 'zadd', key = 'days', member = '${row.at|date}', score = 1 },
    { format = 'debezium', command = 'zadd', key = 'day:${row.at|date}', member = '${row.at}', score = 1 },
]";

fn update(before: &str, after: &str, log: &str) -> String {
    format!(r#"{{"op":"u","before":{{"at":"{before}"}},"after":{{"at":"{after}","log":"{log}"}}}}"#)
}

#[tokio::test]
async fn an_update_deletes_nothing_if_its_key_and_member_stay_equal() {
    let fixture = Fixture::new(OPERATIONS);
    fixture.write(&[update(MORNING, MORNING, "long")]).await;
    fixture.run("HSET hash:2026-11-30 foreign 1");

    fixture.write(&[update(MORNING, NOON, "__debezium_unavailable_value")]).await;
    assert_eq!(fixture.read("HMGET hash:2026-11-30 at log foreign"), format!("{NOON} long 1"));
    assert_eq!(fixture.read("GET text:2026-11-30"), "long");
    assert_eq!(fixture.read("ZRANGE days 0 -1"), "2026-11-30");
    assert_eq!(fixture.read("ZRANGE day:2026-11-30 0 -1"), NOON);
}

#[tokio::test]
async fn an_update_deletes_an_old_key_or_member_that_differs() {
    let fixture = Fixture::new(OPERATIONS);

    fixture.write(&[update(MORNING, MORNING, "a"), update(MORNING, NEXT_DAY, "b")]).await;
    assert_eq!(fixture.keys().join(" "), "day:2026-12-01 days hash:2026-12-01 text:2026-12-01");
    assert_eq!(fixture.read("ZRANGE days 0 -1"), "2026-12-01");
}

#[tokio::test]
async fn a_delete_event_before_an_insert_of_its_key_is_applied() {
    let delete = format!(r#"{{"op":"d","before":{{"at":"{MORNING}"}},"after":null}}"#);
    let fixture = Fixture::new("[{ format = 'debezium', command = 'hset', key = 'hash:${row.at|date}' }]");
    fixture.run("HSET hash:2026-11-30 foreign 1");
    fixture.write(&[format!("[{delete},{}]", update(NOON, NOON, "a"))]).await;
    assert_eq!(fixture.read("HMGET hash:2026-11-30 log foreign"), "a nil");
}

#[tokio::test]
async fn an_update_counts_as_written_whether_or_not_it_deletes() {
    let fixture = Fixture::new(OPERATIONS);
    let mut tx = fixture.target.begin().await.unwrap();

    let updates = batch(&[update(MORNING, NOON, "a"), update(NOON, NEXT_DAY, "b")]);
    let counts = fixture.sink.add_batch(&mut tx, &updates).unwrap().total();
    assert_eq!((counts.records, counts.deleted), (2, 0));
}
