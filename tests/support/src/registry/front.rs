//! A proxy for a schema registry. It resolves GUIDs, and can require a login or act as a registry that is
//! unavailable, slow or out of date.

use std::sync::{Arc, Condvar, Mutex};

use uuid::Uuid;

use super::{Registry, get};
use crate::web::{self, Answer, Request};

/// A schema's GUID is this value with the schema id in its low bits.
const GUIDS: u128 = 0x5c4e_3a00_0000_4000_8000_0000_0000_0000;

/// How the proxy responds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mood {
    /// It forwards the registry's response.
    Well,
    /// It responds with 503.
    Away,
    /// It does not respond until the mood changes.
    Slow,
    /// It responds with 401 unless the request has this `name:password`.
    Login(&'static str),
    /// It responds with 404 for this schema id.
    Lacks(u32),
}

/// A registry proxy, which runs until the process ends.
#[derive(Debug)]
pub struct Front {
    url: String,
    mood: Arc<(Mutex<Mood>, Condvar)>,
}

impl Front {
    /// Starts a proxy that forwards all requests.
    pub fn of(registry: &Registry) -> Self {
        let mood = Arc::new((Mutex::new(Mood::Well), Condvar::new()));
        let (behind, shared) = (registry.url().to_owned(), Arc::clone(&mood));
        let url = web::serve(None, move |request| {
            let (mood, changed) = &*shared;
            let mood = *changed.wait_while(mood.lock().ok()?, |mood| *mood == Mood::Slow).ok()?;
            answer(&behind, mood, request)
        });
        Self { url, mood }
    }

    /// Returns the value for `schema_registry.url`.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Changes how the proxy responds.
    pub fn play(&self, mood: Mood) {
        *self.mood.0.lock().expect("the mood") = mood;
        self.mood.1.notify_all();
    }
}

/// Returns the `__value_schema_id` header for a schema id. Only the proxy can resolve this GUID.
pub fn guid_header(number: u32) -> Vec<u8> {
    [&[1][..], &(GUIDS | u128::from(number)).to_be_bytes()].concat()
}

fn answer(behind: &str, mood: Mood, request: &Request) -> Answer {
    let path = request.route.strip_prefix("GET ")?;
    let path = match path.strip_prefix("/schemas/guids/") {
        Some(rest) => {
            let (guid, below) = rest.split_once('/').unwrap_or((rest, ""));
            let number = i32::try_from(Uuid::parse_str(guid).ok()?.as_u128() ^ GUIDS).unwrap_or(i32::MAX);
            if below == "ids" {
                return Some((200, format!(r#"[{{"context":".","id":{number}}}]"#)));
            }
            format!("/schemas/ids/{number}")
        }
        None => path.to_owned(),
    };
    let basic = |login: &str| format!("Basic {}", openssl::base64::encode_block(login.as_bytes()));
    match mood {
        Mood::Away => Some((503, String::new())),
        Mood::Login(login) if request.get("authorization") != basic(login) => Some((401, String::new())),
        Mood::Lacks(number) if path == format!("/schemas/ids/{number}") => {
            get(&format!("{behind}/schemas/ids/{}", i32::MAX))
        }
        _ => get(&format!("{behind}{path}?{}", request.query)),
    }
}
