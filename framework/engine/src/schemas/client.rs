//! A schema from one of the registry's URLs, or the certainty that it has none of this id.
//!
//! Invariant: a 404 is believed only in a registry's own words, from every URL, and from a registry that still has other schemas. Anything else is trouble.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::de::IgnoredAny;

use super::http::{Http, TIMEOUT};
use super::references::{Resolver, Stored};
use super::{Id, Registered, RegistrySettings};

/// For a few questions in a row.
pub(super) struct Client<'c> {
    http: Http,
    urls: &'c [String],
    /// Which of them is asked first.
    pub(super) preferred: usize,
    /// Schemas that the registry gave before.
    witnesses: Vec<Id>,
    /// The URLs that have shown that they are not empty.
    believed: BTreeSet<&'c str>,
}

impl<'c> Client<'c> {
    pub(super) fn new(http: Http, urls: &'c [String], preferred: usize, witnesses: Vec<Id>) -> Self {
        Self { http, urls, preferred, witnesses, believed: BTreeSet::new() }
    }

    /// Asks for an id that nobody has, which needs no right but the one that a sink needs.
    pub(super) fn probe(settings: &RegistrySettings, url: &str) -> Result<(), String> {
        Http::new(settings, TIMEOUT)?.get::<Stored>(url, &path(Id::Number(i32::MAX.unsigned_abs()))).map(drop)
    }

    pub(super) fn schema(&mut self, id: Id) -> Result<Option<Arc<Registered>>, String> {
        let mut troubles = Vec::new();
        for (nth, url) in self.urls.iter().enumerate().cycle().skip(self.preferred).take(self.urls.len()) {
            match self.schema_at(url, id) {
                Ok(None) => {}
                Ok(found) => {
                    self.preferred = nth;
                    return Ok(found);
                }
                Err(why) => troubles.push(format!("the schema registry {url} {why}")),
            }
        }
        if troubles.is_empty() { Ok(None) } else { Err(troubles.join("; ")) }
    }

    fn schema_at(&mut self, url: &'c str, id: Id) -> Result<Option<Arc<Registered>>, String> {
        if let Some(stored) = self.http.get(url, &path(id))? {
            return Resolver::new(&self.http, url).resolve(stored).map(Some);
        }
        if !self.believed.contains(url) {
            self.has_others(url)?;
            self.believed.insert(url);
        }
        Ok(None)
    }

    fn has_others(&self, url: &str) -> Result<(), String> {
        for id in &self.witnesses {
            if self.http.get::<Stored>(url, &path(*id))?.is_some() {
                return Ok(());
            }
        }
        if !self.witnesses.is_empty() {
            return Err("has lost schemas that it gave before; restore them under their ids, or restart oncesink if they are gone for good".to_owned());
        }
        let subjects = self.http.get::<Vec<IgnoredAny>>(url, "/subjects?limit=1");
        match subjects.map_err(|why| format!("does not have it, and asked for its subjects, {why}"))? {
            Some(subjects) if !subjects.is_empty() => Ok(()),
            _ => Err("is empty; restore its schemas under their ids, or mend schema_registry.url".to_owned()),
        }
    }
}

fn path(id: Id) -> String {
    match id {
        Id::Number(number) => format!("/schemas/ids/{number}"),
        Id::Guid(guid) => format!("/schemas/guids/{guid}"),
    }
}
