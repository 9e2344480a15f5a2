//! Signed tokens that the secured broker accepts, and an issuer for them.

use std::sync::{Arc, LazyLock, Mutex, MutexGuard};
use std::time::UNIX_EPOCH;

use openssl::base64::encode_block;
use openssl::hash::MessageDigest;
use openssl::pkey::{PKey, Private};
use openssl::rsa::Rsa;
use openssl::sign::Signer;
use serde_json::json;

use crate::tls::Authority;
use crate::web::{self, Answer, Request};

/// The audience that the broker requires.
pub const AUDIENCE: &str = "api://kafka/.default";
pub(crate) const ISSUER: &str = "tests";

static KEY: LazyLock<Rsa<Private>> = LazyLock::new(|| Rsa::generate(2048).expect("a key"));

fn encoded(bytes: impl AsRef<[u8]>) -> String {
    encode_block(bytes.as_ref()).replace('+', "-").replace('/', "_").replace('=', "")
}

/// Returns the public key, as the broker reads it.
pub(crate) fn key_set() -> String {
    let (n, e) = (encoded(KEY.n().to_vec()), encoded(KEY.e().to_vec()));
    json!({"keys": [{"kty": "RSA", "kid": "1", "n": n, "e": e}]}).to_string()
}

/// Returns a JWT that expires after `seconds`, or up to one second later.
pub fn token(audience: &str, seconds: i64) -> String {
    let now = UNIX_EPOCH.elapsed().expect("a clock").as_secs() as i64;
    let claims = json!({"iss": ISSUER, "sub": "sink", "aud": audience, "iat": now, "exp": now + 1 + seconds});
    let text = format!("{}.{}", encoded(r#"{"alg":"RS256","kid":"1"}"#), encoded(claims.to_string()));

    let key = PKey::from_rsa(KEY.clone()).expect("a key");
    let mut signer = Signer::new(MessageDigest::sha256(), &key).expect("a signer");
    format!("{text}.{}", encoded(signer.sign_oneshot_to_vec(text.as_bytes()).expect("a signature")))
}

/// A token issuer for the client `sink`. The requested scope becomes the token's audience.
pub struct Issuer {
    /// The HTTPS URL of the token endpoint.
    pub url: String,
    state: Arc<Mutex<IssuerState>>,
}

/// The state of an issuer, which a test can read and change.
pub struct IssuerState {
    /// The client's secret, which is also accepted as its assertion.
    pub secret: &'static str,
    /// The lifetime of new tokens.
    pub seconds: i64,
    /// Whether the issuer closes connections without responding.
    pub is_unavailable: bool,
    /// The number of tokens that have been issued.
    pub issued: usize,
}

impl Issuer {
    /// Starts an issuer with a certificate from this authority.
    pub fn start(authority: &Authority, secret: &'static str, seconds: i64) -> Self {
        let state = Arc::new(Mutex::new(IssuerState { secret, seconds, is_unavailable: false, issued: 0 }));
        let identity = authority.issue("issuer", &["127.0.0.1"]);
        let shared = Arc::clone(&state);
        let url = web::serve(Some(&identity), move |request| {
            shared.lock().expect("the issuer's lock").answer(request)
        });
        Self { url: format!("{url}/token"), state }
    }

    /// Locks the issuer's state. The issuer does not respond while the guard is held.
    pub fn state(&self) -> MutexGuard<'_, IssuerState> {
        self.state.lock().expect("the issuer's lock")
    }
}

impl IssuerState {
    fn answer(&mut self, request: &Request) -> Answer {
        if self.is_unavailable {
            return None;
        }
        if (&*request.route, request.get("grant_type")) != ("POST /token", "client_credentials") {
            return Some((404, "<html>".to_owned()));
        }

        let basic = format!("Basic {}", encode_block(format!("sink:{}", self.secret).as_bytes()));
        let assertion =
            ["client_id", "client_assertion_type", "client_assertion"].map(|name| request.get(name));
        let asserted =
            assertion == ["sink", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer", self.secret];
        if request.get("authorization") != basic && !asserted {
            // The error deliberately echoes the credentials, so that tests can detect a leak.
            let sent = format!("not {}{}", request.get("authorization"), request.get("client_assertion"));
            return Some((401, json!({"error": "invalid_client", "error_description": sent}).to_string()));
        }

        self.issued += 1;
        let token = token(request.get("scope"), self.seconds);
        Some((200, json!({"access_token": token, "expires_in": self.seconds}).to_string()))
    }
}
