//! Fetches a schema from one of the registry's URLs, or establishes that the registry does not have it.
//!
//! Invariant: a schema counts as missing only if every URL says so in a registry's own format, and only if
//! the registry still returns other schemas. Any other answer is an error, for which records wait.

use std::cell::Cell;
use std::collections::BTreeSet;

use serde::de::IgnoredAny;

use super::http::{FORBIDDEN, HttpClient, RegistryReply, TIMEOUT, escaped};
use super::references::{ReferenceResolver, SchemaResponse};
use super::{FetchedSchema, RegistrySettings, SchemaId, SchemaKey, contexts, glue};
use crate::clients::credentials::aws::AwsIdentity;

/// An id that no registry has assigned.
const UNUSED: SchemaKey = SchemaKey { id: SchemaId::Number(i32::MAX.unsigned_abs()), subject: None };

const LOST: &str = "has lost schemas that it returned earlier. Restore them under their old ids. If they \
                    were deleted on purpose, restart oncesink, which then treats their records as bad";

/// A short-lived client for a series of requests to the schema registry.
pub(super) struct RegistryClient<'c> {
    http: HttpClient,
    settings: &'c RegistrySettings,
    /// The index of the URL that is asked first.
    pub(super) preferred: usize,
    /// Schemas that the registry returned earlier. They are requested again to show that it has not lost its
    /// data.
    witnesses: Vec<SchemaKey>,
    /// The URLs that have shown that they are not empty.
    trusted_urls: BTreeSet<&'c str>,
    /// Whether a URL has answered 403 for an id that does not exist.
    forbids_unknown_ids: Cell<bool>,
}

impl<'c> RegistryClient<'c> {
    pub(super) fn new(
        http: HttpClient,
        settings: &'c RegistrySettings,
        preferred: usize,
        witnesses: Vec<SchemaKey>,
    ) -> Self {
        Self {
            http,
            settings,
            preferred,
            witnesses,
            trusted_urls: BTreeSet::new(),
            forbids_unknown_ids: Cell::new(false),
        }
    }

    /// Returns whether a schema that seemed to be missing may exist, and only be hidden from us. Karapace
    /// hides a schema from a login with the same 404 that every registry sends for an unknown id.
    pub(super) fn may_hide_schemas(&self) -> bool {
        self.forbids_unknown_ids.get() || self.settings.may_log_in()
    }

    /// Checks that a URL is a usable registry. It asks for an unused id, which needs no more permissions than
    /// a sink does.
    pub(super) fn probe(settings: &RegistrySettings, url: &str) -> Result<(), String> {
        let client = RegistryClient::new(HttpClient::new(settings, TIMEOUT)?, settings, 0, Vec::new());
        if let Some(identity) = settings.glue_identity() {
            return glue::schema(&client.http, url, &identity, SchemaId::Guid(uuid::Uuid::new_v4()))
                .map(drop);
        }
        match client.stored(url, &UNUSED)? {
            // Redpanda answers 403 for an id that does not exist. The list of subjects shows if the login
            // works.
            RegistryReply::Forbidden => client.subjects(url).map(drop),
            RegistryReply::Found(_) | RegistryReply::NotFound => Ok(()),
        }
    }

    pub(super) fn schema(&mut self, lookup: &SchemaKey) -> Result<Option<FetchedSchema>, String> {
        let (urls, mut troubles) = (&self.settings.urls, Vec::new());
        for (nth, url) in urls.iter().enumerate().cycle().skip(self.preferred).take(urls.len()) {
            match self.schema_at(url, lookup) {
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

    fn schema_at(&mut self, url: &'c str, lookup: &SchemaKey) -> Result<Option<FetchedSchema>, String> {
        if let Some(identity) = self.settings.glue_identity() {
            return self.schema_in_glue(url, &identity, lookup.id);
        }
        match self.stored(url, lookup)? {
            RegistryReply::Found(stored) => return self.complete(url, lookup, stored).map(Some),
            RegistryReply::Forbidden if !self.hides_unknown_ids(url)? => return Err(FORBIDDEN.to_owned()),
            RegistryReply::Forbidden | RegistryReply::NotFound => {}
        }
        if !self.trusted_urls.contains(url) {
            self.has_others(url)?;
            self.trusted_urls.insert(url);
        }
        Ok(None)
    }

    /// An ID is unique in its account and region, so Glue needs no subject.
    fn schema_in_glue(
        &self,
        url: &str,
        identity: &AwsIdentity,
        id: SchemaId,
    ) -> Result<Option<FetchedSchema>, String> {
        let found = glue::schema(&self.http, url, identity, id)?;
        if found.is_some() || self.witnesses.is_empty() {
            return Ok(found);
        }

        for witness in &self.witnesses {
            if glue::schema(&self.http, url, identity, witness.id)?.is_some() {
                return Ok(None);
            }
        }
        Err(LOST.to_owned())
    }

    /// Asks with the subject, by which the registry chooses the context, and then without it, because
    /// producers with another subject name strategy register their schemas under other subjects.
    fn stored(
        &self,
        url: &str,
        SchemaKey { id, subject }: &SchemaKey,
    ) -> Result<RegistryReply<SchemaResponse>, String> {
        let path = match id {
            SchemaId::Number(number) => format!("/schemas/ids/{number}"),
            SchemaId::Guid(guid) => return self.http.get(url, &format!("/schemas/guids/{guid}")),
        };
        let Some(subject) = subject else { return self.http.get(url, &path) };
        match self.http.get(url, &format!("{path}?subject={}", escaped(subject)))? {
            RegistryReply::Found(stored) => Ok(RegistryReply::Found(stored)),
            RegistryReply::NotFound => self.http.get(url, &path),
            // The schema may be in a context that we must not read, and then the one of the same number in
            // the default context is another schema.
            RegistryReply::Forbidden if !self.hides_unknown_ids(url)? => Ok(RegistryReply::Forbidden),
            RegistryReply::Forbidden => self.http.get(url, &path),
        }
    }

    /// Whether this registry answers 403 for an id that does not exist. If not, 403 means a missing
    /// permission.
    fn hides_unknown_ids(&self, url: &str) -> Result<bool, String> {
        let hides = matches!(self.stored(url, &UNUSED)?, RegistryReply::Forbidden);
        self.forbids_unknown_ids.set(self.forbids_unknown_ids.get() || hides);
        Ok(hides)
    }

    fn complete(
        &self,
        url: &str,
        lookup: &SchemaKey,
        stored: SchemaResponse,
    ) -> Result<FetchedSchema, String> {
        let rule = stored.rule_set.as_ref().and_then(|rules| rules.needed(&self.settings.ignore_rules));
        let context = match &stored.subject {
            _ if !stored.has_references() => String::new(),
            Some(subject) => contexts::prefix(subject).to_owned(),
            None => contexts::find(&self.http, url, lookup)?,
        };
        let rule = rule.map(|rule| rule.refusal(&self.settings.ignore_rules));
        Ok(FetchedSchema { schema: ReferenceResolver::new(&self.http, url).resolve(stored, &context)?, rule })
    }

    fn has_others(&self, url: &str) -> Result<(), String> {
        let mut is_forbidden = false;
        for witness in &self.witnesses {
            match self.stored(url, witness)? {
                RegistryReply::Found(_) => return Ok(()),
                RegistryReply::NotFound => {}
                RegistryReply::Forbidden => is_forbidden = true,
            }
        }

        if is_forbidden {
            return Err(FORBIDDEN.to_owned());
        }
        if !self.witnesses.is_empty() {
            return Err(LOST.to_owned());
        }

        match self.subjects(url) {
            Ok(0) => {
                Err("is empty, or shows no subject to this login. Restore its schemas under their old ids, \
                          grant read permission, or correct schema_registry.url"
                    .to_owned())
            }
            Ok(_) => Ok(()),
            Err(why) => Err(format!("did not return the schema. When asked for its subjects, it {why}")),
        }
    }

    /// Returns the number of subjects on the first page of their list.
    fn subjects(&self, url: &str) -> Result<usize, String> {
        match self.http.get::<Vec<IgnoredAny>>(url, "/subjects?limit=1")? {
            RegistryReply::Found(subjects) => Ok(subjects.len()),
            RegistryReply::NotFound => Ok(0),
            RegistryReply::Forbidden => Err(FORBIDDEN.to_owned()),
        }
    }
}
