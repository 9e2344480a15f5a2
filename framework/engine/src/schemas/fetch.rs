//! Fetching what slices want. Whoever waits looks again and again; the asking is done by a thread that nobody joins, so that a silent registry holds up
//! neither a revoke nor the end of the process.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::PoisonError;
use std::time::{Duration, Instant};

use super::client::Client;
use super::http::{Http, TIMEOUT, TIMEOUT_AGAIN};
use super::lookups::Open;
use super::questions::{LAG, Questions, State};
use super::{Id, Lookups, RegistrySettings, Schemas, locked};

pub(crate) const POLL_EVERY: Duration = Duration::from_millis(10);
/// After this time the thread ends, and the ids of other slices get their turn.
const TURN: Duration = Duration::from_secs(1);
/// Known schemas by which a registry can show that it has lost nothing; several, since one may have been deleted.
const WITNESSES: usize = 3;

/// How far the schemas of some slices are; the texts are for people.
pub(crate) enum Progress {
    /// Each is at hand or unknown.
    Done,
    Pending(String),
    Trouble(String),
}

impl Schemas {
    /// Takes in what was answered, and has asked what is due. Never waits.
    pub(crate) fn poll(&self, slices: &[&Lookups]) -> Progress {
        let Some(settings) = &self.0.registry else { return Progress::Done };
        let (mut questions, now) = (locked(&self.0.questions), Instant::now());
        let open = self.still_open(slices, &questions);
        let Some((first, state)) = open.first_key_value() else { return Progress::Done };
        let mut progress = Progress::Pending(pending(settings, *first, state));
        let (mut due, mut timeout) = (Vec::new(), TIMEOUT);
        for (id, state) in open {
            match state {
                // The others would fail alike.
                State::Trouble(again, why) => {
                    (due, timeout) = (vec![(Some(again), id)], TIMEOUT_AGAIN);
                    progress = Progress::Trouble(format!("schema {id} cannot be fetched: {why}"));
                    break;
                }
                State::Missing(again) => due.push((Some(again), id)),
                State::Unasked | State::Unknown => due.push((None, id)),
            }
        }
        due.retain(|(again, _)| *again <= Some(now));
        if !questions.is_asking && !due.is_empty() {
            due.sort_unstable();
            questions.forget_old(now);
            match self.begin_turn(due.into_iter().map(|(_, id)| id).collect(), timeout) {
                Ok(()) => questions.is_asking = true,
                Err(error) => {
                    return Progress::Trouble(format!("no thread to ask the schema registry: {error}"));
                }
            }
        }
        progress
    }

    /// Strikes from what the slices want all that is at hand or unknown by now.
    fn still_open<'q>(&self, slices: &[&Lookups], questions: &'q Questions) -> BTreeMap<Id, State<'q>> {
        let mut open = BTreeMap::new();
        for slice in slices {
            let Some((_, read)) = slice.served.get() else { continue };
            let Open { wanted, unknown } = &mut *locked(&slice.open);
            wanted.retain(|id| match questions.state(*id, *read) {
                _ if self.known(*id).is_some() => false,
                State::Unknown => {
                    unknown.insert(*id);
                    false
                }
                state => {
                    open.insert(*id, state);
                    true
                }
            });
        }
        open
    }

    fn begin_turn(&self, ids: Vec<Id>, timeout: Duration) -> std::io::Result<()> {
        let schemas = self.clone();
        let turn = move || {
            let ended = catch_unwind(AssertUnwindSafe(|| schemas.ask(&ids, timeout)));
            let mut questions = locked(&schemas.0.questions);
            if let Err((id, why)) =
                ended.unwrap_or_else(|_| Err((ids[0], "the HTTP client panicked".to_owned())))
            {
                questions.trouble(id, why, Instant::now());
            }
            questions.is_asking = false;
        };
        std::thread::Builder::new().name("registry".into()).spawn(turn).map(drop)
    }

    /// Asks for at least one id, up to the first trouble.
    fn ask(&self, ids: &[Id], timeout: Duration) -> Result<(), (Id, String)> {
        let Some(settings) = &self.0.registry else { return Ok(()) };
        let http = Http::new(settings, timeout).map_err(|why| (ids[0], why))?;
        let witnesses = self.all_known().keys().rev().take(WITNESSES).copied().collect();
        let preferred = locked(&self.0.questions).preferred;
        let (mut client, began) = (Client::new(http, &settings.urls, preferred, witnesses), Instant::now());
        for &id in ids.iter().take_while(|_| began.elapsed() < TURN) {
            let asked = Instant::now();
            let Some(schema) = client.schema(id).map_err(|why| (id, why))? else {
                locked(&self.0.questions).missing(id, asked);
                continue;
            };
            tracing::debug!("fetched schema {id} ({})", schema.language);
            self.0.known.write().unwrap_or_else(PoisonError::into_inner).insert(id, schema);
            locked(&self.0.questions).preferred = client.preferred;
        }
        Ok(())
    }
}

fn pending(settings: &RegistrySettings, id: Id, state: &State<'_>) -> String {
    let (urls, lag) = (settings.urls.join(", "), LAG.as_secs());
    match state {
        State::Missing(_) => {
            format!("the schema registry {urls} does not have schema {id}, and gets {lag} s to catch up")
        }
        _ => format!("the schema registry {urls} is slow to answer for schema {id}"),
    }
}
