//! Contexts, rules and permissions, against stand-ins that answer as Confluent's registry, Redpanda and
//! Karapace do.

use oncesink_test_support::web::Request;
use serde_json::Value;

use super::*;

const GUID: Uuid = Uuid::from_u128(7);

fn found(body: Value) -> Answer {
    Some((200, body.to_string()))
}

fn not_found() -> Answer {
    Some((404, NOT_FOUND.into()))
}

fn forbidden() -> Answer {
    Some((403, r#"{"error_code":403,"message":"Forbidden (missing required ACLs)"}"#.into()))
}

fn settings(url: &str) -> RegistrySettings {
    RegistrySettings { unknown_schema_wait: Duration::ZERO, ..RegistrySettings::new(url).unwrap() }
}

fn registry(answer: impl Fn(&Request) -> Answer + Send + 'static) -> Schemas {
    Schemas::registry(settings(&serve(None, answer))).unwrap()
}

/// Looks up a schema for a record of `topic`. The inner error is the message of a bad record, and the outer
/// one is a reason to wait.
async fn look_up(
    schemas: &Schemas,
    topic: &str,
    ask: impl Fn(&Record<'_>) -> Result<Arc<RegisteredSchema>, SchemaUnavailable>,
) -> Result<Result<Arc<RegisteredSchema>, String>, String> {
    let mut slice = SliceBuilder::new(TopicPartition::new(topic, 0), 0);
    slice.push(0, None, None, Some(b"\0\0\0\0\x08"), Some(b"\0\0\0\0\x07"), []);
    let part = Part::whole(Arc::new(slice.build()));
    let record = part.records().next().unwrap();
    let answer = schemas.answer(&[record], || ask(&record)).await.map_err(|failure| failure.message)?;
    Ok(answer.map_err(|lack| lack.refusal()).map_err(|(reason, why)| format!("{}: {why}", reason.code())))
}

async fn seven(schemas: &Schemas, topic: &str) -> Result<Result<Arc<RegisteredSchema>, String>, String> {
    look_up(schemas, topic, |record| record.schema(SEVEN)).await
}

#[tokio::test]
async fn one_id_is_another_schema_for_each_subject() {
    let schemas = registry(|request| match request.get("subject") {
        subject @ ("orders-value" | "orders-key") => found(json!({ "schema": json!(subject).to_string() })),
        // A URL that names a context makes the registry strict about the subject.
        "" => found(json!({ "schema": "\"other\"" })),
        _ => not_found(),
    });
    assert_eq!(seven(&schemas, "stock").await.unwrap().unwrap().text, "\"other\"");
    assert_eq!(seven(&schemas, "orders").await.unwrap().unwrap().text, "\"orders-value\"");
    let of_key = look_up(&schemas, "orders", |record| record.key_schema(SEVEN)).await;
    assert_eq!(of_key.unwrap().unwrap().text, "\"orders-key\"");
    let only_in_key = look_up(&schemas, "orders", |record| record.schema(SchemaId::Number(8))).await;
    assert_eq!(only_in_key.unwrap().unwrap().text, "\"orders-key\"");
}

#[tokio::test]
async fn references_are_resolved_in_the_context_of_their_schema() {
    let to = |subject: &str| json!([{ "name": "n", "subject": subject, "version": 1 }]);
    for (id, subject) in [(SEVEN, Some(":.eu:orders-value")), (SEVEN, None), (SchemaId::Guid(GUID), None)] {
        let schemas = registry(move |request| {
            let path = request.route.strip_prefix("GET ")?.replace(&GUID.to_string(), "GUID");
            match (&*path, request.get("subject")) {
                ("/schemas/ids/7" | "/schemas/guids/GUID", _) => {
                    found(json!({ "schema": "0", "subject": subject, "references": to("item") }))
                }
                ("/schemas/guids/GUID/ids", _) => {
                    found(json!([{ "context": ".", "id": 3 }, { "context": ".eu", "id": 7 }]))
                }
                ("/schemas/ids/3/versions", "") => found(json!([{ "subject": "stock-value", "version": 1 }])),
                ("/schemas/ids/7/versions", "orders-value" | ":.eu:") => {
                    found(json!([{ "subject": ":.eu:orders-value", "version": 1 }]))
                }
                ("/subjects/%3A.eu%3Aitem/versions/1", _) => {
                    found(json!({ "schema": "1", "references": to(":.shared:price") }))
                }
                ("/subjects/%3A.shared%3Aprice/versions/1", _) => {
                    found(json!({ "schema": "2", "references": to("unit") }))
                }
                ("/subjects/%3A.shared%3Aunit/versions/1", _) => found(json!({ "schema": "3" })),
                _ => found(json!({ "schema": "\"of the default context\"" })),
            }
        });
        let top = look_up(&schemas, "orders", |record| record.schema(id)).await.unwrap().unwrap();
        let chain = std::iter::successors(Some(&top), |schema| Some(&schema.references.first()?.1));
        assert_eq!(
            Vec::from_iter(chain.map(|schema| &*schema.text)),
            ["0", "1", "2", "3"],
            "{id} {subject:?}"
        );
    }
}

#[tokio::test]
async fn a_schema_with_a_rule_that_transforms_on_reading_is_refused_by_the_name_of_the_rule() {
    let encrypt = json!({ "name": "pii", "kind": "TRANSFORM", "mode": "WRITEREAD", "type": "ENCRYPT" });
    let with = |member: &str, value: Value| {
        let mut rule = encrypt.clone();
        rule[member] = value;
        json!({ "domainRules": [rule] })
    };
    for (rules, ignored, is_refused) in [
        (json!({ "domainRules": [encrypt] }), "other", true),
        (json!({ "domainRules": [{ "name": "pii" }] }), "other", true),
        (json!({ "encodingRules": [encrypt] }), "other", true),
        (with("mode", json!("READ")), "other", true),
        (json!({ "domainRules": [encrypt] }), "pii", false),
        (json!({ "domainRules": [encrypt], "enableAt": "NONE" }), "other", false),
        (json!({ "migrationRules": [encrypt] }), "other", false),
        (with("disabled", json!(true)), "other", false),
        (with("mode", json!("WRITE")), "other", false),
        (with("kind", json!("CONDITION")), "other", false),
        (Value::Null, "other", false),
    ] {
        let body = json!({ "schema": "\"string\"", "ruleSet": rules });
        let mut settings = settings(&serve(None, move |_| found(body.clone())));
        settings.ignore_rules = vec![ignored.to_owned()];
        let refusal = seven(&Schemas::registry(settings).unwrap(), "t").await.unwrap().err();
        assert_eq!(refusal.is_some(), is_refused, "{rules}");
        let line = format!("ignore_rules = [{ignored:?}, \"pii\"]");
        let is_complete = |why: String| why.starts_with("invalid_record") && why.contains(&line);
        assert!(refusal.is_none_or(is_complete), "{rules}");
    }
}

#[tokio::test]
async fn an_id_that_the_registry_hides_is_unknown_and_the_message_names_the_permission() {
    // Redpanda answers 403 and Karapace 404, both for an id that does not exist and for one that is not
    // permitted.
    for hidden in [forbidden, not_found] {
        let schemas = registry(move |request| match &*request.route {
            "GET /subjects" => found(json!(["t-value"])),
            _ => hidden(),
        });
        assert_eq!(schemas.probe().await[0].1, Ok(()));
        let why = seven(&schemas, "t").await.unwrap().unwrap_err();
        assert!(why.starts_with("unknown_schema") && why.contains("may read"), "{why}");
    }
}

#[tokio::test]
async fn a_missing_permission_makes_records_wait() {
    // This registry says 404 for ids that do not exist, so its 403 is about the login.
    let only_this = registry(|request| match (&*request.route, request.get("subject")) {
        ("GET /subjects", _) => found(json!(["t-value"])),
        ("GET /schemas/ids/7", "t-value") => forbidden(),
        ("GET /schemas/ids/7", _) => found(json!({ "schema": "\"of the default context\"" })),
        _ => not_found(),
    });
    assert!(seven(&only_this, "t").await.unwrap_err().contains("denies access"));
    let all = registry(|_| forbidden());
    assert!(seven(&all, "t").await.unwrap_err().contains("denies access"));
    assert!(all.probe().await[0].1.as_ref().unwrap_err().contains("denies access"));
    let no_subject =
        registry(|request| if request.route == "GET /subjects" { found(json!([])) } else { forbidden() });
    assert!(seven(&no_subject, "t").await.unwrap_err().contains("shows no subject"));
}

#[tokio::test]
async fn extra_headers_are_sent_and_not_shown() {
    let url =
        serve(None, |request| match ["target-sr-cluster", "authorization"].map(|name| request.get(name)) {
            ["lsrc-4711", "Bearer t"] => referring(&[]),
            _ => Some((401, String::new())),
        });
    let mut settings = settings(&url);
    settings.token = Some(Secret::literal("t"));
    settings.headers.insert("Target-SR-Cluster".to_owned(), Secret::literal("lsrc-4711"));
    let schemas = Schemas::registry(settings).unwrap();
    assert_eq!(looked_up(&schemas).await, Ok(Language::Avro));
    assert!(!format!("{schemas:?}").contains("lsrc-4711"));
}
