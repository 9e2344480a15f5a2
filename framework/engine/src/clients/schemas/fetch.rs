//! Fetches the schemas that slices need, while the callers poll. The requests run on a detached thread, so
//! that an unresponsive registry delays neither a revocation nor the end of the process.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use super::client::RegistryClient;
use super::http::{HttpClient, TIMEOUT, TIMEOUT_AGAIN};
use super::missing::{MissingSchemas, RequestState};
use super::{RegistrySettings, SchemaKey, SchemaLookups, Schemas, locked};
use crate::model::schemas::UnresolvedSchemas;
use crate::util::units::show_duration;

pub(crate) const POLL_EVERY: Duration = Duration::from_millis(10);
/// After this time the thread ends, so that the ids of other slices are fetched too.
const TURN: Duration = Duration::from_secs(1);
/// How many known schemas are requested to show that a registry has not lost its data. One is not enough,
/// because it may have been deleted.
const WITNESSES: usize = 3;

/// The progress of fetching the schemas that some slices need. The strings are messages for the operator.
pub(crate) enum FetchProgress {
    /// Each schema is fetched or unknown.
    Done,
    Pending(String),
    Trouble(String),
}

impl Schemas {
    /// Applies the answers that have arrived, and starts the requests that are due. Never blocks.
    pub(crate) fn poll(&self, slices: &[&SchemaLookups]) -> FetchProgress {
        self.poll_within(slices, Duration::MAX)
    }

    /// Like [`Schemas::poll`], but waits for a missing schema no longer than `wait`.
    pub(super) fn poll_within(&self, slices: &[&SchemaLookups], wait: Duration) -> FetchProgress {
        let Some(settings) = &self.0.registry else { return FetchProgress::Done };
        let wait = wait.min(settings.unknown_schema_wait);
        let (mut missing_schemas, now) = (locked(&self.0.missing_schemas), Instant::now());
        let open = self.still_open(slices, &missing_schemas, wait);
        let Some((first, state)) = open.first_key_value() else { return FetchProgress::Done };

        let mut progress = FetchProgress::Pending(pending(settings, first, state, wait));
        let (mut due, mut timeout) = (Vec::new(), TIMEOUT);
        for (id, state) in open {
            match state {
                // Retry only this schema, because the others would fail in the same way.
                RequestState::Trouble(again, why) => {
                    progress = FetchProgress::Trouble(format!("schema {id} cannot be fetched: {why}"));
                    (due, timeout) = (vec![(Some(again), id)], TIMEOUT_AGAIN);
                    break;
                }
                RequestState::Missing(again) => due.push((Some(again), id)),
                RequestState::Unasked | RequestState::Unknown => due.push((None, id)),
            }
        }

        due.retain(|(again, _)| *again <= Some(now));
        if !missing_schemas.is_fetching && !due.is_empty() {
            due.sort_unstable();
            missing_schemas.forget_old(now);
            match self.begin_turn(due.into_iter().map(|(_, id)| id).collect(), timeout) {
                Ok(()) => missing_schemas.is_fetching = true,
                Err(error) => {
                    return FetchProgress::Trouble(format!(
                        "cannot start a thread for the schema registry: {error}"
                    ));
                }
            }
        }
        progress
    }

    /// Removes the schemas that are fetched or unknown by now from what the slices want, and returns the
    /// rest.
    fn still_open<'q>(
        &self,
        slices: &[&SchemaLookups],
        missing_schemas: &'q MissingSchemas,
        wait: Duration,
    ) -> BTreeMap<SchemaKey, RequestState<'q>> {
        let mut open = BTreeMap::new();
        for slice in slices {
            let Some((_, read)) = slice.served.get() else { continue };
            let UnresolvedSchemas { wanted, unknown, .. } = &mut *locked(&slice.open);
            wanted.retain(|id| match missing_schemas.state(id, *read, wait) {
                _ if self.0.cache.fetched(id).is_some() => false,
                RequestState::Unknown => {
                    unknown.insert(id.clone());
                    false
                }
                state => {
                    open.insert(id.clone(), state);
                    true
                }
            });
        }
        open
    }

    fn begin_turn(&self, ids: Vec<SchemaKey>, timeout: Duration) -> std::io::Result<()> {
        let schemas = self.clone();
        let turn = move || {
            let ended = catch_unwind(AssertUnwindSafe(|| schemas.ask(&ids, timeout)));
            let mut missing_schemas = locked(&schemas.0.missing_schemas);
            if let Err((id, why)) =
                ended.unwrap_or_else(|_| Err((ids[0].clone(), "the HTTP client panicked".to_owned())))
            {
                missing_schemas.trouble(&id, why, Instant::now());
            }
            missing_schemas.is_fetching = false;
        };
        std::thread::Builder::new().name("registry".into()).spawn(turn).map(drop)
    }

    /// Asks for at least one schema, and stops at the first error.
    fn ask(&self, ids: &[SchemaKey], timeout: Duration) -> Result<(), (SchemaKey, String)> {
        let Some(settings) = &self.0.registry else { return Ok(()) };
        let http = HttpClient::new(settings, timeout).map_err(|why| (ids[0].clone(), why))?;
        let witnesses = self.0.cache.all_known().keys().rev().take(WITNESSES).cloned().collect();
        let preferred = locked(&self.0.missing_schemas).preferred;
        let (mut client, began) = (RegistryClient::new(http, settings, preferred, witnesses), Instant::now());
        for id in ids.iter().take_while(|_| began.elapsed() < TURN) {
            let asked = Instant::now();
            let Some(fetched) = client.schema(id).map_err(|why| (id.clone(), why))? else {
                self.0.cache.may_hide_schemas.fetch_or(client.may_hide_schemas(), Ordering::SeqCst);
                locked(&self.0.missing_schemas).missing(id, asked, settings.unknown_schema_wait);
                continue;
            };
            tracing::debug!("fetched schema {id} ({})", fetched.schema.language);
            self.0.cache.insert(id.clone(), fetched);
            locked(&self.0.missing_schemas).preferred = client.preferred;
        }
        Ok(())
    }
}

fn pending(settings: &RegistrySettings, id: &SchemaKey, state: &RequestState<'_>, wait: Duration) -> String {
    let (urls, wait) = (settings.urls.join(", "), show_duration(wait));
    match state {
        RequestState::Missing(_) => format!(
            "the schema registry {urls} does not have schema {id} yet; waiting up to {wait} for it to catch up"
        ),
        _ => format!("the schema registry {urls} is slow to answer for schema {id}"),
    }
}
