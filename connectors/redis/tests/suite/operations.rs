//! What the operations write for a record, and which records are bad.

use oncesink::entries::{CommitOutcome, EntryUpdate};

use crate::fixture::{COUNT, Fixture, raw_batch};

#[tokio::test]
async fn every_command_writes_its_key() {
    let fixture = Fixture::new(
        "[
        { when = { 'value.id' = 0 }, command = 'skip' },
        { command = 'set', key = 's:${value.id}', value = 'value.name', expire = '1 h' },
        { command = 'del', key = 'old:${value.id}' },
        { command = 'hset', key = 'h:${value.id}', exclude = ['lines'] },
        { command = 'incrby', key = '${topic[-1]}' },
        { command = 'hincrby', key = 'sold', rows = 'value.lines', field = '${row.item}', amount = 'row.n' },
        { command = 'zadd', key = 'last', member = '${value.name}', score = 'offset' },
        { command = 'zincrby', key = 'board', member = '${value.name}', amount = 0.5 },
        { command = 'xadd', key = 'log', fields.who = 'value.name', max_length = 1000 },
    ]",
    );
    fixture.run("SADD old:1 x");
    let record = r#"{"id":1,"name":"Alma","lines":[{"item":"oar","n":2},{"item":"map","n":-1}]}"#;
    fixture.write(&[r#"{"id":0}"#, record, record]).await;
    for (command, expected) in [
        ("GET s:1", "Alma"),
        ("TTL s:1", "3600"),
        ("EXISTS old:1", "0"),
        ("HGETALL h:1", "id 1 name Alma"),
        ("GET boats", "2"),
        ("HGETALL sold", "oar 4 map -2"),
        ("ZSCORE last Alma", "2"),
        ("ZSCORE board Alma", "1"),
        ("XLEN log", "2"),
    ] {
        assert_eq!(fixture.read(command), expected, "{command}");
    }
    assert!(fixture.read("XRANGE log - +").ends_with(" who Alma"));
}

#[tokio::test]
async fn values_keep_every_digit_and_byte() {
    let fixture =
        Fixture::new("[{ command = 'hset', key = 'h', all_fields = true, fields.raw = { as = 'hex' } }]");
    let record =
        r#"{"a":12345678901234567890123.10,"b":"x\u0000\"') --","c":{"d":[1e400]},"e":true,"raw":"ff00"}"#;
    fixture.write(&[record]).await;
    assert_eq!(fixture.read("HMGET h a b c e"), "12345678901234567890123.10 x\0\"') -- {\"d\":[1e400]} true");
    assert_eq!(fixture.server.query::<Vec<u8>>(&["HGET", "h", "raw"]), [0xff, 0]);
    fixture.write(&[r#"{"a":null,"b":"y"}"#]).await;
    assert_eq!(fixture.read("HMGET h a b e"), "nil y true");
    assert_eq!(fixture.bad(&["{}", r#"{"a":1,"a":2}"#]).await.len(), 2);

    let binary = Fixture::new("[{ command = 'set', key = 'b:${key|big-endian}', value = { as = 'bytes' } }]");
    let batch = raw_batch([(Some(&[0, 0, 1, 0][..]), &[0xff, 0, b'\n'][..])]);
    assert!(matches!(binary.commit(&batch, &EntryUpdate::default()).await, CommitOutcome::Committed));
    assert_eq!(binary.server.query::<Vec<u8>>(&["GET", "b:256"]), [0xff, 0, b'\n']);

    let whole = Fixture::new("[{ command = 'set', key = '${key}' }]");
    whole.write(&["a => [1,2]", "b => []", r#"c => {"x":1.50}"#, "d => 7"]).await;
    assert_eq!(whole.read("MGET a b c d"), r#"[1,2] [] {"x":1.50} 7"#);
}

#[tokio::test]
async fn coalesce_takes_the_first_field_that_is_not_null() {
    let email = "{ from = ['value.email', 'value.mail'], coalesce = true }";
    let fixture = Fixture::new(&format!(
        "[{{ command = 'hset', key = 'user:${{value.id}}', fields.email = {email} }}]"
    ));

    fixture.write(&[r#"{"id":1,"email":null,"mail":"old"}"#, r#"{"id":2,"mail":"old"}"#]).await;
    fixture.write(&[r#"{"id":2,"email":null,"mail":null}"#]).await;
    assert_eq!(fixture.read("HGET user:1 email"), "old");
    assert_eq!(fixture.keys(), ["user:1"]);
}

#[tokio::test]
async fn a_number_is_exact_or_its_record_is_bad() {
    let records =
        |numbers: &[&str]| Vec::from_iter(numbers.iter().map(|n| format!(r#"{{"k":"a","n":{n}}}"#)));
    let counter = Fixture::new(COUNT);
    counter.write(&records(&["9007199254740993", "\"2\"", "1e2"])).await;
    assert_eq!(counter.read("GET n:a"), "9007199254741095");
    let bad = counter.bad(&records(&["1", "1.5", "9223372036854775808", "null", "true", "\"NaN\""])).await;
    let codes = ["inexact", "out_of_range", "null_in_not_null", "not_a_number", "not_a_number"];
    assert_eq!(bad, Vec::from_iter((1..).zip(codes)));
    assert_eq!(counter.bad(&[r#"{"k":"a"}"#]).await, [(0, "missing_field")]);

    let scores = Fixture::new("[{ command = 'zadd', key = 'z', member = 'm', score = 'value.n' }]");
    for number in ["0.1", "0.10000000000000001", "-1e300", "9007199254740992", "1152921504606846976", "0"] {
        scores.write(&records(&[number])).await;
        assert_eq!(scores.read("ZSCORE z m").parse::<f64>(), number.parse());
    }
    let bad = scores.bad(&records(&["9007199254740993", "1e400", "1e-320", "\"NaN\"", "\"inf\""])).await;
    let codes = ["inexact", "out_of_range", "out_of_range", "not_a_number", "not_a_number"];
    assert_eq!(bad, Vec::from_iter((0..).zip(codes)));
}

#[tokio::test]
async fn different_records_never_share_a_key() {
    for command in ["incrby", "set"] {
        let fixture =
            Fixture::new(&format!("[{{ command = '{command}', key = '${{value.a}}:${{value.b}}' }}]"));
        let records = [
            r#"{"a":"1"}"#,
            r#"{"a":null,"b":"1"}"#,
            r#"{"a":"1:2","b":"3"}"#,
            r#"{"a":"1","b":"2:3"}"#,
            r#"{"a":"oncesink","b":"kafka_offsets:entries"}"#,
        ];
        let bad = fixture.bad_records(&records).await;
        let codes = Vec::from_iter(bad.iter().map(|bad| (bad.offset, bad.code())));
        assert_eq!(codes, [(0, "no_key"), (1, "null_in_key"), (2, "rejected"), (4, "rejected")]);
        assert_eq!(bad[0].message, format!("{command} ${{value.a}}:${{value.b}}: ${{value.b}} is missing"));
    }
    let before_topic = Fixture::new("[{ command = 'incrby', key = '${key}-${topic}' }]");
    assert_eq!(before_topic.bad(&["a => {}", "a-b => {}"]).await, [(1, "rejected")]);
    let escaped = Fixture::new("[{ command = 'incrby', key = '${value.a|escape}:${value.b}' }]");
    escaped.write(&[r#"{"a":"1:2%","b":"3"}"#]).await;
    assert_eq!(escaped.keys().join(" "), "1%3A2%25:3");

    let record = [r#"{"tenant":1,"id":2} => {"x":1}"#];
    assert_eq!(
        Fixture::new("[{ command = 'hset', key = '${key.id}' }]").bad(&record).await,
        [(0, "unknown_field")]
    );
    Fixture::new("[{ command = 'hset', key = '${key.id}', ignore_key_fields = ['tenant'] }]")
        .write(&record)
        .await;
}

#[tokio::test]
async fn tombstone_follows_the_delete_option() {
    let fixture = Fixture::new(
        "[
        { command = 'set', key = 's:${key}', delete = 'tombstone' },
        { command = 'zadd', key = 'z', member = '${key}', score = 'value.n', delete = 'tombstone' },
        { command = 'incrby', key = 'n', delete = 'none' },
    ]",
    );
    fixture.write(&[r#"a => {"n":1}"#, r#"b => {"n":2}"#, "a => "]).await;
    assert_eq!(fixture.read("MGET s:a s:b n"), r#"nil {"n":2} 2"#);
    assert_eq!(fixture.read("ZRANGE z 0 -1"), "b");
    assert_eq!(
        Fixture::new("[{ command = 'set', key = '${key}' }]").bad(&["a => "]).await,
        [(0, "tombstone")]
    );
}

#[tokio::test]
async fn a_change_stream_keeps_a_cache_of_hashes() {
    let fixture = Fixture::new("[{ format = 'debezium', command = 'hset', key = '${topic[1]}:${key.id}' }]");
    let event = |id: u8, op: &str, fields: &str| {
        format!(r#"{{"id":{id}}} => {{"op":"{op}","before":null,"after":{{"id":{id},{fields}}}}}"#)
    };
    let partial = r#""name":null,"log":"__debezium_unavailable_value""#;
    fixture
        .write(&[
            &event(1, "c", r#""name":"Alma","log":"long""#),
            &event(2, "r", r#""name":"Bosse""#),
            &event(3, "c", r#""name":"Cleo""#),
            &event(1, "u", partial),
            r#"{"id":2} => {"op":"d","before":{"id":2},"after":null}"#,
            r#"{"id":3} => "#,
        ])
        .await;
    assert_eq!(fixture.keys().join(" "), "boats:1");
    assert_eq!(fixture.read("HGETALL boats:1"), "id 1 log long");
    assert_eq!(fixture.bad(&[event(1, "u", partial), event(2, "u", partial)]).await, [(1, "missing_row")]);
    let truncate = [r#"{"op":"t","before":null,"after":null,"source":{}}"#];
    assert!(fixture.bad_records(&truncate).await[0].message.contains("truncate = \"skip\""));

    let documents =
        Fixture::new("[{ format = 'debezium', command = 'set', key = '${key.id}', truncate = 'skip' }]");
    documents.write(&[&event(1, "c", r#""name":"Alma""#), truncate[0]]).await;
    assert_eq!(documents.read("GET 1"), r#"{"id":1,"name":"Alma"}"#);
    assert_eq!(documents.bad(&[event(1, "u", partial)]).await, [(0, "rejected")]);

    let flattened = Fixture::new(
        "[{ format = 'debezium', command = 'set', key = '${value.id}', value = 'value', delete = 'none' }]",
    );
    flattened.write(&[r#"{"id":1,"log":"long"}"#]).await;
    assert_eq!(flattened.bad(&[format!(r#"{{"id":1,{partial}}}"#)]).await, [(0, "rejected")]);

    let history = Fixture::new(
        "[{ format = 'debezium', command = 'xadd', key = 'log', all_fields = true, fields.op = 'value.op' }]",
    );
    history.write(&[r#"{"id":2} => {"op":"d","before":{"id":2},"after":null}"#]).await;
    assert!(history.read("XRANGE log - +").ends_with(" id 2 op d"));
}

#[tokio::test]
async fn the_placeholder_for_a_large_value_overwrites_no_document() {
    const FLAT: &str = r#"a => {"n":2,"log":"__debezium_unavailable_value"}"#;
    const WHOLE: &str = r#"a => {"after":{"n":2,"log":"__debezium_unavailable_value"}}"#;
    let fixture = |options: &str| Fixture::new(&format!("[{{ key = '${{key}}', {options} }}]"));

    for options in ["command = 'set'", "command = 'set', value = { as = 'bytes' }"] {
        assert_eq!(fixture(options).bad(&[FLAT, WHOLE]).await, [(0, "ambiguous"), (1, "ambiguous")]);
    }
    for options in ["command = 'hset'", "command = 'hset', fields.row = 'value.after'"] {
        assert_eq!(fixture(options).bad(&[WHOLE]).await, [(0, "ambiguous")]);
    }

    let excludes = fixture("command = 'set', exclude = ['log']");
    excludes.write(&[FLAT]).await;
    assert_eq!(excludes.read("GET a"), r#"{"n":2}"#);

    let appends = fixture("command = 'xadd', fields.event = 'value'");
    appends.write(&[FLAT, WHOLE]).await;
    assert_eq!(appends.read("XLEN a"), "2");

    let deletes = fixture("command = 'del'");
    deletes.run("SET a 1");
    deletes.write(&[FLAT]).await;
    assert!(deletes.keys().is_empty());
}

#[tokio::test]
async fn del_deletes_its_key_whatever_the_value_is() {
    let fixture = Fixture::new("[{ command = 'del', key = '${key}' }]");
    fixture.run("MSET a 1 b 1 c 1 d 1 e 1 kept 1");
    fixture.write(&["a => []", "b => [1,2]", "c => 7", "d => not json", "e => {}"]).await;
    assert_eq!(fixture.keys().join(" "), "kept");

    let by_field = Fixture::new("[{ command = 'del', key = '${value.id}' }]");
    by_field.run("MSET 1 x 2 x 3 x kept x");
    by_field.write(&[r#"{"id":1}"#, r#"[{"id":2},{"id":3}]"#]).await;
    assert_eq!(by_field.keys().join(" "), "kept");
}

#[tokio::test]
async fn an_encoded_key_or_value_is_decoded() {
    let fixture = Fixture::new("[{ command = 'set', key = 'k:${key|hex}', value = { as = 'base64' } }]");
    fixture.write(&["6869 => aG8="]).await;
    assert_eq!(fixture.read("GET k:hi"), "ho");
    assert_eq!(fixture.bad(&["xy => aG8=", "6869 => ***"]).await.len(), 2);
}

#[tokio::test]
async fn a_time_keeps_its_nanoseconds() {
    let record = |nanos: u32| {
        format!(
            r#"{{"schema":{{"type":"struct","fields":[{{"field":"t","type":"int64",
            "name":"io.debezium.time.NanoTimestamp"}}]}},"payload":{{"t":1796026500123456{nanos}}}}}"#
        )
    };
    let fixture = Fixture::new("[{ command = 'hset', key = '${value.t}' }]");
    fixture.write(&[record(100), record(900)]).await;
    for time in ["2026-11-30T08:15:00.123456100", "2026-11-30T08:15:00.123456900"] {
        assert_eq!(fixture.read(&format!("HGET {time} t")), time);
    }
}

#[tokio::test]
async fn a_schema_says_what_a_value_means() {
    let decimal =
        r#""type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}"#;
    let record = format!(
        r#"{{"schema":{{"type":"struct","fields":[{{"field":"price",{decimal}}},{{"field":"raw","type":"bytes"}},
        {{"field":"day","type":"int32","name":"org.apache.kafka.connect.data.Date"}},
        {{"field":"inner","type":"struct","fields":[{{"field":"price",{decimal}}}]}}]}},
        "payload":{{"price":"EJo=","raw":"/wA=","day":20787,"inner":{{"price":"EJo="}}}}}}"#
    );
    let fixture = Fixture::new(
        "[{ command = 'hset', key = 'h' }, { command = 'zadd', key = 'z', member = 'm', score = 'value.price' }]",
    );
    fixture.write(&[&record]).await;
    assert_eq!(fixture.read("HMGET h price day inner"), r#"42.50 2026-11-30 {"price":42.50}"#);
    assert_eq!(fixture.server.query::<Vec<u8>>(&["HGET", "h", "raw"]), [0xff, 0]);
    assert_eq!(fixture.read("ZSCORE z m"), "42.5");

    // The envelope is also opened if `set` is the only operation.
    let alone = Fixture::new("[{ command = 'set', key = '${value.day}' }]");
    alone.write(&[record]).await;
    assert!(alone.read("GET 2026-11-30").starts_with(r#"{"price":42.50,"#));
}

#[tokio::test]
async fn csv_and_text_are_read() {
    let csv = Fixture::new(
        "[{ format = 'csv', csv_fields = ['id', 'name'], command = 'hset', key = '${value.id}' }]",
    );
    csv.write(&[r#"7,"a,b""#]).await;
    assert_eq!(csv.read("HGETALL 7"), "id 7 name a,b");
    let text = Fixture::new("[{ format = 'text', command = 'set', key = 'line' }]");
    text.write(&["not json"]).await;
    assert_eq!(text.read("GET line"), "not json");
}

#[tokio::test]
async fn a_value_need_not_be_json_if_no_field_is_read() {
    let fixture = Fixture::new("[{ command = 'set', key = 'u:${key}' }, { command = 'incrby', key = 'n' }]");
    fixture
        .write(&["a => hello", "b => [INFO] up ", "c => 007", "d => 7", r#"e => "quoted""#, "f => {x"])
        .await;
    assert_eq!(fixture.read("MGET u:a u:b u:c u:d u:e u:f n"), "hello [INFO] up  007 7 quoted {x 6");

    let fixture = Fixture::new("[{ command = 'incrby', key = 'n:${key}' }]");
    let values: [&[u8]; 4] = [b"hello", b"\xff\xfe", b"\0\0\0\0\0\0\0\x01", b"[{},{}]"];
    let batch = raw_batch(values.map(|value| (Some(&b"k"[..]), value)));
    let outcome = fixture.commit(&batch, &EntryUpdate::default()).await;
    assert!(matches!(outcome, CommitOutcome::Committed), "{outcome:?}");
    assert_eq!(fixture.read("GET n:k"), "5", "each element of an array counts");
}
