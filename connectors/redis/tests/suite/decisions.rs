//! Excluded fields, placeholders and removals, which must not give a wrong key under default settings.

use crate::fixture::Fixture;

#[tokio::test]
async fn an_excluded_field_is_cut_out_of_every_value() {
    let fixture = Fixture::new(
        "[{ command = 'set', key = 'whole', exclude = ['card.number'] },
          { command = 'hset', key = 'all', exclude = ['card.number'] },
          { command = 'hset', key = 'raw:${value.card.kind}', fields.raw = 'value', exclude = ['card'] }]",
    );
    fixture.write(&[r#"{"id":1,"card":{"kind":"a","number":"4111"}}"#]).await;

    assert_eq!(fixture.read("GET whole"), r#"{"id":1,"card":{"kind":"a"}}"#);
    assert_eq!(fixture.read("HGET all card"), r#"{"kind":"a"}"#);
    assert_eq!(fixture.read("HGET raw:a raw"), r#"{"id":1}"#);
}

#[tokio::test]
async fn only_a_missing_path_of_rows_leaves_fields_unread() {
    let operation = |options: &str| {
        format!("[{{ command = 'incrby', key = 'n:${{row.n}}', rows = 'value.lines'{options} }}]")
    };
    let moved = r#"{"items":[{"n":"a"}]}"#;

    let fixture = Fixture::new(&operation(""));
    assert_eq!(fixture.bad(&[moved]).await, [(0, "unread_field")]);
    fixture.write(&[r#"{"total":9,"lines":[{"n":"a","more":1}]}"#, r#"{"total":9,"lines":[]}"#]).await;
    assert_eq!(fixture.read("GET n:a"), "1");

    Fixture::new(&operation(", exclude = ['value.items']")).write(&[moved]).await;
}

#[tokio::test]
async fn a_placeholder_as_the_expiry_deletes_no_key() {
    let fixture =
        Fixture::new("[{ command = 'set', key = 'k', value = 'value.n', expire_at = 'value.until' }]");

    fixture.write(&[r#"{"n":1,"until":"0001-01-01T00:00:00Z"}"#]).await;
    assert_eq!((fixture.read("GET k"), fixture.server.query(&["TTL", "k"])), ("1".to_owned(), -1_i64));

    for until in [r#""1970-01-01T00:00:00Z""#, r#""1969-07-20T20:17:00Z""#] {
        assert_eq!(
            fixture.bad(&[format!(r#"{{"n":2,"until":{until}}}"#)]).await,
            [(0, "ambiguous")],
            "{until}"
        );
    }

    let counted =
        Fixture::new("[{ command = 'set', key = 'k', expire_at = 'value.until', times = 'epoch-s' }]");
    for until in ["0", "-1"] {
        assert_eq!(counted.bad(&[format!(r#"{{"until":{until}}}"#)]).await, [(0, "ambiguous")], "{until}");
    }
}

#[tokio::test]
async fn a_null_in_place_of_the_rows_needs_a_decision() {
    let operation = |options: &str| {
        format!("[{{ command = 'hset', key = '${{key}}', rows = 'value.address'{options} }}]")
    };
    let records = [r#"a => {"address":{"town":"Ulm"}}"#, r#"a => {"address":null}"#];

    assert_eq!(Fixture::new(&operation("")).bad(&records).await, [(1, "ambiguous")]);
    for (action, town) in [("keep", "Ulm"), ("delete", "nil")] {
        let fixture = Fixture::new(&operation(&format!(", null_rows = '{action}'")));
        fixture.write(&records).await;
        assert_eq!(fixture.read("HGET a town"), town, "{action}");
    }
}

#[tokio::test]
async fn a_tombstone_that_a_condition_cannot_test_needs_a_decision() {
    let operations = |options: &str| {
        format!(
            "[{{ command = 'set', key = '${{key}}', when.'value.type' = 'boat'{options} }}, {{ command = 'skip' }}]"
        )
    };
    let records = [r#"a => {"type":"boat"}"#, "a => "];

    assert_eq!(Fixture::new(&operations("")).bad(&records).await, [(1, "ambiguous")]);
    let fixture = Fixture::new(&operations(", delete = 'tombstone'"));
    fixture.write(&records).await;
    assert_eq!(fixture.read("GET a"), "nil");
}
