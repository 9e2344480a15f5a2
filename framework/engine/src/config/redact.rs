//! Hides secrets when the configuration is displayed. References are shown as written, URLs are shown without
//! their passwords, and options whose name suggests a secret are hidden.

use super::address;
use super::target::SinkKind;
use crate::util::secret::Secret;

/// The text that replaces a secret.
const STARS: &str = "***";

/// An option whose name contains one of these words has a secret value.
const SECRET_WORDS: [&str; 9] = [
    "password",
    "passphrase",
    "secret",
    "token",
    "credential",
    "jaas",
    ".pem",
    "private",
    "oauthbearer.config",
];

/// Returns the value of the option `key` in a form that is safe to display. `kinds` supplies the known URL
/// schemes.
pub(crate) fn redacted(key: &str, text: &Secret, kinds: &[SinkKind]) -> String {
    let written = text.template();
    let key = key.to_ascii_lowercase();
    let whole = is_reference(written);
    if whole {
        return written.to_owned();
    }
    if SECRET_WORDS.iter().any(|word| key.contains(word)) {
        return STARS.to_owned();
    }
    shown(&key, written, kinds)
}

/// Returns whether the text is exactly one reference, such as `${file:/run/secrets/db}`.
fn is_reference(text: &str) -> bool {
    let inner = text.strip_prefix("${").and_then(|rest| rest.strip_suffix('}'));
    inner.is_some_and(|inner| inner.contains(':') && !inner.contains(['{', '}']))
}

/// Hides the passwords in a URL's user information and parameters. Any other text is returned unchanged.
fn shown(key: &str, text: &str, kinds: &[SinkKind]) -> String {
    if let Some(url) =
        address::without_user(text, |scheme| kinds.iter().any(|kind| kind.schemes.contains(&scheme)))
    {
        return shown(key, &url, kinds).replacen("://", &format!("://{STARS}@"), 1);
    }
    let Some(url) = address::UrlParts::split(text) else {
        let is_file =
            text.split_once(':').is_some_and(|(scheme, _)| kinds.iter().any(|kind| kind.is_file(scheme)));
        return match text.rsplit_once('@') {
            Some((_, place)) if key == "url" && !is_file => format!("{STARS}@{place}"),
            _ => text.to_owned(),
        };
    };
    let query = url.query.map(|query| Vec::from_iter(query.split('&').map(parameter)).join("&"));
    address::UrlParts { password: url.password.map(|_| STARS), query: query.as_deref(), ..url }.join()
}

fn parameter(pair: &str) -> String {
    let is_secret = |(name, _): &(String, String)| {
        SECRET_WORDS.iter().any(|word| name.to_ascii_lowercase().contains(word))
    };
    match pair.split_once('=') {
        Some((name, _)) if address::parameters(&name.replace('#', "")).iter().any(is_secret) => {
            format!("{name}={STARS}")
        }
        _ => pair.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::tests::KINDS;

    #[test]
    fn url_of_a_custom_store_is_redacted() {
        let refuses = |_| Some("its store was written without");
        let bucket = SinkKind {
            name: "bucket",
            schemes: &["bucket"],
            example: "bucket:shop",
            check_url: |_| Ok(()),
            one_writer: true,
            refuses,
        };
        let url = Secret::literal("bucket:app:hunter2@shop");
        assert_eq!(redacted("url", &url, &[bucket]), "***@shop");
    }

    #[test]
    fn secrets_are_redacted_and_other_values_are_shown() {
        let environment = [("PW".to_owned(), "hunter2".to_owned())].into_iter().collect();
        for (key, written, shown) in [
            ("password", "hunter2", "***"),
            ("password", "${env:PW}", "${env:PW}"),
            ("password", "a${env:PW}", "***"),
            ("sasl.password", "hunter2", "***"),
            ("ssl.key.pem", "hunter2", "***"),
            ("sasl.oauthbearer.client.secret", "hunter2", "***"),
            ("sasl.username", "app", "app"),
            ("brokers", "k1:9093,k2:9093", "k1:9093,k2:9093"),
            (
                "url",
                "postgres://app:hunter2@h:5/d?sslmode=require",
                "postgres://app:***@h:5/d?sslmode=require",
            ),
            ("url", "postgres://app@h/d?password=hunter2&x=1", "postgres://app@h/d?password=***&x=1"),
            ("url", "postgres://app:p@hunter2@h/d", "postgres://app:***@h/d"),
            ("url", "postgres://app:${env:PW}@h/d", "postgres://app:***@h/d"),
            ("url", "postgres://h/d", "postgres://h/d"),
            ("url", "postgres://app:1234/hunter2@h/d?sslmode=require", "postgres://***@h/d?sslmode=require"),
            ("url", "postgres://app:x?hunter2@h/d?password=hunter2", "postgres://***@h/d?password=***"),
            ("url", "postgres://app:x@hunter2/x#y@h/d", "postgres://***@h/d"),
            ("url", "hunter2://x?y@h/d", "***://***@h/d"),
            ("url", "app:hunter2@h/d", "***@h/d"),
            ("url", "sqlite:a@b.db", "sqlite:a@b.db"),
            ("table", "sales.${topic[1]}", "sales.${topic[1]}"),
            ("key", "id", "id"),
        ] {
            let secret = Secret::resolve(written, &environment).unwrap();
            assert_eq!(redacted(key, &secret, KINDS), shown, "{key} = {written}");
        }
    }
}
