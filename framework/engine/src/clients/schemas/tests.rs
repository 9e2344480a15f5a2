//! Tests against mock registries. The command's suite tests against a real one.

mod dialects;

use std::sync::atomic::{AtomicUsize, Ordering};

use oncesink_test_support::tls::Authority;
use oncesink_test_support::web::{Answer, serve, serve_clients_of};
use serde_json::json;

use super::http::{HttpClient, TIMEOUT};
use super::*;
use crate::util::secret::Secret;
use crate::{SliceBuilder, TopicPartition, Uuid};

const SEVEN: SchemaId = SchemaId::Number(7);
const NOT_FOUND: &str = r#"{"error_code":40403}"#;

fn referring(subjects: &[String]) -> Answer {
    let references =
        subjects.iter().map(|subject| json!({ "name": subject, "subject": subject, "version": 1 }));
    Some((200, json!({ "schema": "\"int\"", "references": Vec::from_iter(references) }).to_string()))
}

fn always(status: u16, body: &'static str) -> String {
    serve(None, move |_| Some((status, body.into())))
}

/// Starts a registry that lists these subjects and has only schema 1.
fn without_it(subjects: &'static str) -> String {
    serve(None, move |request| match &*request.route {
        "GET /subjects" => Some((200, subjects.into())),
        "GET /schemas/ids/1" => referring(&[]),
        _ => Some((404, NOT_FOUND.into())),
    })
}

fn fetch(urls: &str, witnesses: &[SchemaId]) -> Result<Option<Arc<RegisteredSchema>>, String> {
    let settings = RegistrySettings::new(urls).unwrap();
    let lookup = |id: &SchemaId| SchemaKey { id: *id, subject: Some("t-value".to_owned()) };
    let mut client = RegistryClient::new(
        HttpClient::new(&settings, TIMEOUT)?,
        &settings,
        0,
        witnesses.iter().map(lookup).collect(),
    );
    Ok(client.schema(&lookup(&SEVEN))?.map(|fetched| fetched.schema))
}

fn part(value: &[u8], header: Option<&[u8]>) -> Part {
    let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 0);
    slice.push(
        0,
        None,
        None,
        Some(b"k"),
        Some(value),
        header.map(|id| (&b"__value_schema_id"[..], Some(id))),
    );
    Part::whole(Arc::new(slice.build()))
}

async fn looked_up(schemas: &Schemas) -> Result<Language, String> {
    let part = part(b"", None);
    let record = part.records().next().unwrap();
    let found =
        schemas.answer(&[record], || record.schema(SEVEN)).await.map_err(|failure| failure.message)?;
    Ok(found.expect("never a bad record").language)
}

#[test]
fn schema_id_in_a_header_takes_precedence_over_the_prefix() {
    let framed = |value, header| {
        let part = part(value, header);
        let record = part.records().next().unwrap();
        assert_eq!(record.framed_key(), Ok(None));
        record
            .framed_value()
            .map(|framed| framed.map(|(id, rest)| (id, rest.len(), record.value_indexes().map(<[u8]>::len))))
    };
    assert_eq!(framed(b"\0\0\0\0\x07ab", None), Ok(Some((SEVEN, 2, None))));
    assert_eq!(framed(b"\0\0\0\0\x01ab", Some(b"\0\0\0\0\x07")), Ok(Some((SEVEN, 7, Some(0)))));
    assert_eq!(
        framed(b"", Some(&[1; 19])),
        Ok(Some((SchemaId::Guid(Uuid::from_bytes([1; 16])), 0, Some(2))))
    );
    assert!(framed(b"", Some(&[1; 16])).is_err());
    for bare in [&b"{\"a\":1}"[..], b"", b"\0\0\0\x07", b"\0\0\0\0\0a", b"\0\x80\0\0\0"] {
        assert_eq!(framed(bare, None), Ok(None));
    }
}

#[test]
fn schema_counts_as_unknown_only_if_the_registry_has_other_schemas() {
    let full = without_it("[\"a\"]");
    assert!(fetch(&full, &[]).unwrap().is_none());
    assert!(fetch(&without_it("[]"), &[SchemaId::Number(2), SchemaId::Number(1)]).unwrap().is_none());
    assert!(fetch(&full, &[SchemaId::Number(2)]).unwrap_err().contains("has lost schemas"));
    for (urls, expected) in [
        (without_it("[]"), "is empty"),
        (always(404, NOT_FOUND), "is empty"),
        (always(404, r#"{"error_code":404}"#), "HTTP 404, not as a registry"),
        (always(302, ""), "HTTP 302"),
        (always(200, "<html>secret"), "not as a registry"),
        (always(200, "{}"), "not as a registry"),
        (always(200, r#"{"schema":""}"#), "not an Avro"),
        (always(401, "secret"), "refuses the login"),
        (always(403, "secret"), "denies access"),
        (always(429, ""), "not available"),
        (serve(None, |_| None), "does not answer"),
        (format!("{full},{}", always(503, "")), "not available"),
    ] {
        let why = fetch(&urls, &[]).expect_err(expected);
        assert!(why.contains(expected) && !why.contains("secret"), "{why}");
    }
}

#[test]
fn next_url_is_tried_if_a_registry_is_down_or_lacks_the_schema() {
    let urls = [always(503, ""), without_it("[\"a\"]"), serve(None, |_| referring(&[]))];
    assert!(fetch(&urls.join("/, "), &[]).unwrap().is_some());
}

#[test]
#[ignore = "slow"]
fn references_are_fetched_once_and_bounded() {
    // The subjects are numbers; the schema that is asked for is 0.
    let tree = |below: fn(u64) -> Vec<u64>| {
        let url = serve(None, move |request| {
            let subject = request.route.split('/').nth(2)?.parse().unwrap_or(0);
            referring(&Vec::from_iter(below(subject).iter().map(u64::to_string)))
        });
        fetch(&url, &[])
    };
    let shared = tree(|nth| if nth < 30 { vec![nth + 1; 2] } else { vec![] }).unwrap().unwrap();
    assert!(Arc::ptr_eq(&shared.references[0].1, &shared.references[1].1));
    assert!(tree(|nth| vec![1 - nth]).unwrap_err().contains("a cycle"));
    assert!(
        tree(|nth| if nth == 0 { (1..2_000).collect() } else { vec![] })
            .unwrap_err()
            .contains("more than 1000")
    );
    let huge = serve(None, |_| Some((200, " ".repeat(17 << 20))));
    assert!(fetch(&huge, &[]).unwrap_err().contains("more than 16 MiB"));
}

#[tokio::test]
async fn concurrent_lookups_fetch_a_schema_once() {
    static ASKED: AtomicUsize = AtomicUsize::new(0);
    let url = serve(None, |_| {
        ASKED.fetch_add(1, Ordering::Relaxed);
        // Simulate a slow registry.
        std::thread::sleep(POLL_EVERY * 3);
        referring(&[])
    });
    let schemas = Schemas::registry(RegistrySettings::new(&url).unwrap()).unwrap();
    let together = tokio::join!(looked_up(&schemas), looked_up(&schemas));
    assert_eq!([together.0, together.1, looked_up(&schemas).await], [const { Ok(Language::Avro) }; 3]);
    assert_eq!(ASKED.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn certificates_and_secrets_are_read_again() {
    let (ours, other) = (Authority::new("ours"), Authority::new("other"));
    let url = serve_clients_of(&ours, &ours.issue("registry", &["127.0.0.1"]), |request| {
        if request.get("authorization") == "Bearer second" {
            referring(&[])
        } else {
            Some((401, String::new()))
        }
    });
    let folder = std::env::temp_dir().join(oncesink_test_support::unique("registry"));
    std::fs::create_dir(&folder).unwrap();
    let file = |name: &str, text: &str| {
        std::fs::write(folder.join(name), text).unwrap();
        folder.join(name).display().to_string()
    };
    let identify = |by: &Authority| {
        let identity = by.issue("sink", &[]);
        (Some(file("certificate", &identity.certificate)), Some(file("key", &identity.key)))
    };
    let mut settings = RegistrySettings::new(&url).unwrap();
    settings.token = Secret::parse(&format!("${{file:{}}}", file("token", "first"))).ok();
    settings.ca = Some(file("ca", ""));
    (settings.certificate, settings.key) = identify(&other);
    let schemas = Schemas::registry(settings).unwrap();
    let why = async || looked_up(&schemas).await.unwrap_err();

    assert!(why().await.contains("no certificate in PEM format"));
    file("ca", &other.certificate());
    assert!(why().await.contains("is not trusted"));
    file("ca", &ours.certificate());
    assert!(!why().await.contains("HTTP"));
    identify(&ours);
    assert!(why().await.contains("HTTP 401"));
    file("token", "second\n");
    assert_eq!(looked_up(&schemas).await, Ok(Language::Avro));
    std::fs::remove_dir_all(&folder).unwrap();
}
