//! Times in keys, scores and values, and expiries that come from the record.

use crate::fixture::Fixture;

#[tokio::test]
async fn times_become_days_and_epoch_numbers() {
    let fixture = Fixture::new(
        "[
        { command = 'incrby', key = 'n:${timestamp|date}' },
        { command = 'incrby', key = 'd:${value.at|date}', zone = '+13:00', times = 'epoch-ms' },
        { command = 'zadd', key = 'z', member = '${offset}', score = { from = 'value.at', as = 'epoch-ms' } },
        { command = 'zadd', key = 't', member = '${timestamp|time}', score = { from = 'timestamp', as = 'time' } },
        { command = 'set', key = 's', value = { from = 'value.at', as = 'epoch-s' }, times = 'epoch-ms' },
    ]",
    );
    let field = r#"{"field":"at","type":"int64","name":"org.apache.kafka.connect.data.Timestamp"}"#;
    let typed =
        format!(r#"{{"schema":{{"type":"struct","fields":[{field}]}},"payload":{{"at":1796040000001}}}}"#);
    fixture.write(&[r#"{"at":"2026-11-30T13:00:00+01:00"}"#, &typed, r#"{"at":1796040000002}"#]).await;
    assert_eq!(fixture.read("MGET n:2026-11-30 d:2026-12-01 s"), "3 3 1796040000");
    assert_eq!(fixture.read("ZMSCORE z 0 1 2"), "1796040000000 1796040000001 1796040000002");
    assert_eq!(fixture.read("ZSCORE t 2026-11-30T12:00:00.000000Z"), "1796040000000");
    let bad = fixture.bad(&[r#"{"at":"soon"}"#, r#"{"at":"2026-11-30T12:00"}"#]).await;
    assert_eq!(bad, [(0, "not_a_time"), (1, "not_a_time")]);
}

#[tokio::test]
async fn a_record_gives_the_time_to_live() {
    let fixture =
        Fixture::new("[{ command = 'set', key = '${key}', expire_seconds = 'value.ttl', expire = '1 h' }]");
    fixture.write(&[r#"a => {"ttl":7200}"#, "b => {}", r#"c => {"ttl":null}"#]).await;
    for (key, seconds) in [("a", 7200), ("b", 3600), ("c", 3600)] {
        let left: i64 = fixture.server.query(&["TTL", key]);
        assert!((seconds - 1000..=seconds).contains(&left), "{key}: {left}");
    }
    let bad = fixture.bad(&[r#"a => {"ttl":0}"#, r#"a => {"ttl":1e18}"#, r#"a => {"ttl":"x"}"#]).await;
    assert_eq!(bad, [(0, "out_of_range"), (1, "out_of_range"), (2, "not_a_number")]);
}

#[tokio::test]
async fn a_record_gives_the_time_of_expiry_and_a_past_time_deletes_the_key() {
    let fixture = Fixture::new("[{ command = 'incrby', key = '${key}', expire_at = 'value.until' }]");
    let record = |key: &str, year: i32| format!(r#"{key} => {{"until":"{year}-01-01T00:00:00Z"}}"#);
    fixture.write(&[record("a", 2200), record("a", 2000), record("a", 2200), record("b", 1971)]).await;
    for (command, expected) in [("GET a", "1"), ("EXPIRETIME a", "7258118400"), ("EXISTS b", "0")] {
        assert_eq!(fixture.read(command), expected, "{command}");
    }
    let bad = fixture.bad(&["a => {}", r#"a => {"until":7258118400}"#]).await;
    assert_eq!(bad, [(0, "missing_field"), (1, "wrong_type")]);
}
