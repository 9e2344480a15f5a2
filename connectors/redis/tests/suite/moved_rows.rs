//! A row that leaves the filter of a cache is removed if the user says so, and never stays in silence.

use crate::fixture::Fixture;

const ACTIVE: &str = "format = 'debezium', when.'value.status' = 'active'";
const REST: &str = "{ command = 'skip' }";

/// Returns the three commands that overwrite, each with these options.
fn caches(options: &str) -> String {
    format!(
        "{{ command = 'hset', key = 'hash:${{key.id}}', {options} }},
         {{ command = 'set', key = 'text:${{key.id}}', {options} }},
         {{ command = 'zadd', key = 'all', member = '${{key.id}}', score = 1, {options} }}"
    )
}

/// An empty `op` is left out.
fn flattened(op: &str, id: u8, status: &str) -> String {
    let field = if op.is_empty() { String::new() } else { format!(r#","__op":"{op}""#) };
    format!(r#"{{"id":{id}}} => {{"id":{id},"status":"{status}","__deleted":"{}"{field}}}"#, op == "d")
}

#[tokio::test]
async fn a_change_outside_the_filter_needs_a_decision_but_a_new_row_does_not() {
    let fixture = Fixture::new(&format!("[{}, {REST}]", caches(ACTIVE)));
    fixture.write(&[flattened("c", 1, "active"), flattened("c", 2, "new"), flattened("r", 3, "new")]).await;

    for event in [flattened("u", 1, "banned"), flattened("d", 1, "new"), flattened("", 1, "banned")] {
        let bad = fixture.bad_records(&[&event]).await;
        assert!(bad[0].message.contains("decision moved_row: "), "{event}: {}", bad[0].message);
    }
    assert_eq!(fixture.keys().join(" "), "all hash:1 text:1");
}

#[tokio::test]
async fn each_answer_is_followed() {
    let events = [
        flattened("c", 1, "active"),
        flattened("c", 2, "active"),
        flattened("c", 3, "active"),
        flattened("u", 1, "banned"),
        flattened("d", 2, "new"),
    ];

    for (answer, keys, members) in [
        ("remove", "all hash:3 text:3", "3"),
        ("keep", "all hash:1 hash:2 hash:3 text:1 text:2 text:3", "1 2 3"),
    ] {
        let fixture = Fixture::new(&format!("[{}]", caches(&format!("{ACTIVE}, moved_rows = '{answer}'"))));
        fixture.write(&events).await;
        assert_eq!(
            (fixture.keys().join(" "), fixture.read("ZRANGE all 0 -1")),
            (keys.into(), members.into())
        );
    }
}

#[tokio::test]
async fn whole_events_can_be_filtered_on_their_rows() {
    let options = "format = 'debezium', when.'value.after.status' = 'active', moved_rows = 'remove'";
    let whole = |op: &str, id: u8, status: &str| {
        let part = if op == "d" { "before" } else { "after" };
        format!(r#"{{"id":{id}}} => {{"op":"{op}","{part}":{{"id":{id},"status":"{status}"}}}}"#)
    };

    let fixture = Fixture::new(&format!("[{}]", caches(options)));
    fixture.write(&[1, 2, 3].map(|id| whole("c", id, "active"))).await;
    fixture.write(&[whole("u", 1, "banned"), whole("d", 2, "")]).await;
    assert_eq!(fixture.keys().join(" "), "all hash:3 text:3");
}

#[tokio::test]
async fn a_delete_with_a_blank_or_only_its_key_needs_no_decision() {
    let fixture = Fixture::new(&format!("[{}, {REST}]", caches(ACTIVE)));
    fixture.write(&[flattened("c", 1, "active"), flattened("c", 2, "active")]).await;

    fixture.write(&[flattened("d", 1, ""), r#"{"id":2} => {"id":2,"__deleted":"true"}"#.to_owned()]).await;
    assert_eq!(fixture.keys().join(" "), "");
}

#[tokio::test]
async fn an_operation_with_the_same_key_decides_however_that_is_written() {
    let banned = "format = 'debezium', when.'value.status' = 'banned'";
    let events = [flattened("c", 1, "active"), flattened("u", 1, "banned")];

    for option in ["", ", moved_rows = 'remove'"] {
        let fixture = Fixture::new(&format!(
            "[{{ command = 'hset', key = 'user:${{key.id}}', {ACTIVE}{option} }},
              {{ command = 'hset', key = 'user:${{row.id}}', {banned} }}]"
        ));
        fixture.write(&events).await;
        assert_eq!(fixture.read("HGET user:1 status"), "banned", "{option}");
    }

    let deleting = Fixture::new(&format!(
        "[{{ command = 'hset', key = 'user:${{key.id}}', {ACTIVE} }},
          {{ command = 'del', key = 'user:${{key.id}}', {banned} }}]"
    ));
    deleting.write(&events).await;
    assert_eq!(deleting.keys().join(" "), "");

    let other_key = Fixture::new(&format!(
        "[{{ command = 'hset', key = 'user:${{key.id}}', {ACTIVE} }},
          {{ command = 'hset', key = 'banned:${{key.id}}', {banned} }}]"
    ));
    assert_eq!(other_key.bad(&events).await, [(1, "ambiguous")]);
}
