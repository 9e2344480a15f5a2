//! Provides a proxy for a schema registry. It resolves GUIDs, and can require a login or act as a registry
//! that is unavailable, slow or out of date.

use std::sync::{Arc, Condvar, Mutex};

use uuid::Uuid;

use super::{Registry, get};
use crate::web::{self, Answer, Request};

/// A schema's GUID is this value with the schema id in its low bits.
const GUID_BASE: u128 = 0x5c4e_3a00_0000_4000_8000_0000_0000_0000;

/// How the proxy responds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegistryMode {
    /// It forwards the registry's response.
    Healthy,
    /// It responds with 503.
    Unavailable,
    /// It does not respond until the mode changes.
    Unresponsive,
    /// It responds with 401 unless the request has this `name:password`.
    RequiresLogin(&'static str),
    /// It responds with 404 for this schema id.
    MissingSchema(u32),
}

/// A registry proxy, which runs until the process ends.
#[derive(Debug)]
pub struct RegistryProxy {
    url: String,
    mode: Arc<(Mutex<RegistryMode>, Condvar)>,
}

impl RegistryProxy {
    /// Starts a proxy that forwards all requests.
    pub fn in_front_of(registry: &Registry) -> Self {
        let mode = Arc::new((Mutex::new(RegistryMode::Healthy), Condvar::new()));
        let registry_url = registry.url().to_owned();
        let shared = Arc::clone(&mode);

        let url = web::serve(None, move |request| {
            let (mode, changed) = &*shared;
            let mode =
                *changed.wait_while(mode.lock().ok()?, |mode| *mode == RegistryMode::Unresponsive).ok()?;
            respond(&registry_url, mode, request)
        });
        Self { url, mode }
    }

    /// Returns the value for `schema_registry.url`.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Changes how the proxy responds.
    pub fn set_mode(&self, mode: RegistryMode) {
        *self.mode.0.lock().expect("the mode's lock") = mode;
        self.mode.1.notify_all();
    }
}

/// Returns the `__value_schema_id` header for a schema id. Only the proxy can resolve this GUID.
pub fn guid_header(schema_id: u32) -> Vec<u8> {
    [&[1][..], &(GUID_BASE | u128::from(schema_id)).to_be_bytes()].concat()
}

fn respond(registry_url: &str, mode: RegistryMode, request: &Request) -> Answer {
    let path = request.route.strip_prefix("GET ")?;
    let path = match path.strip_prefix("/schemas/guids/") {
        Some(rest) => {
            let (guid, suffix) = rest.split_once('/').unwrap_or((rest, ""));
            let schema_id =
                i32::try_from(Uuid::parse_str(guid).ok()?.as_u128() ^ GUID_BASE).unwrap_or(i32::MAX);
            if suffix == "ids" {
                return Some((200, format!(r#"[{{"context":".","id":{schema_id}}}]"#)));
            }
            format!("/schemas/ids/{schema_id}")
        }
        None => path.to_owned(),
    };

    let basic = |login: &str| format!("Basic {}", openssl::base64::encode_block(login.as_bytes()));
    match mode {
        RegistryMode::Unavailable => Some((503, String::new())),
        RegistryMode::RequiresLogin(login) if request.get("authorization") != basic(login) => {
            Some((401, String::new()))
        }
        RegistryMode::MissingSchema(schema_id) if path == format!("/schemas/ids/{schema_id}") => {
            get(&format!("{registry_url}/schemas/ids/{}", i32::MAX))
        }
        _ => get(&format!("{registry_url}{path}?{}", request.query)),
    }
}
