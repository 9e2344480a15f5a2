//! Searches the database for keys that a sink's templates could have produced.

use std::collections::{BTreeSet, HashSet};
use std::time::{Duration, Instant};

use oncesink_engine::Failure;

use super::client::Client;
use crate::config::Template;
use crate::operation::RESERVED_PREFIX;

/// How long one search may take.
const SEARCH_MAX: Duration = Duration::from_secs(5);

/// Remembers the patterns that match no key, so that a sink with many topics scans the database once.
#[derive(Default)]
pub(super) struct KeySearch {
    unused: HashSet<String>,
}

impl KeySearch {
    /// Returns whether a key that fits `template` exists, or the database is too large to find out. The same
    /// scan also looks for the keys of the `related` templates.
    pub(super) async fn may_find(
        &mut self,
        client: &Client,
        template: &Template,
        related: &[&Template],
    ) -> Result<bool, Failure> {
        if template.placeholders.is_empty() {
            return Ok(client.call(redis::cmd("EXISTS").arg(&template.prefix)).await?);
        }
        let pattern = template.pattern();
        if self.unused.contains(&pattern) {
            return Ok(false);
        }

        let (mut patterns, mut unseen) = (BTreeSet::from([pattern.clone()]), related.to_vec());
        unseen.retain(|other| patterns.insert(other.pattern()));
        let filter = unseen.is_empty().then_some(("MATCH", &pattern));
        let (began, mut cursor) = (Instant::now(), 0u64);
        while began.elapsed() < SEARCH_MAX {
            let (next, mut keys): (u64, Vec<Vec<u8>>) =
                client.call(redis::cmd("SCAN").arg(cursor).arg(filter).arg("COUNT").arg(1000)).await?;
            keys.retain(|key| !key.starts_with(RESERVED_PREFIX.as_bytes()));
            if keys.iter().any(|key| template.matches(key)) {
                return Ok(true);
            }

            unseen.retain(|other| !keys.iter().any(|key| other.matches(key)));
            if next == 0 {
                self.unused.extend(unseen.into_iter().chain([template]).map(Template::pattern));
                return Ok(false);
            }
            cursor = next;
        }

        tracing::warn!(
            "the Redis database is too large to search for {pattern}; assuming that such keys exist"
        );
        Ok(true)
    }
}
