//! Runs seeded histories on Postgres and MySQL, and lets the source database judge the copies.
//!
//! One Kafka Connect [captures](capture) all [histories](script) in every [`Shape`]. The events of each
//! history then get a topic of their own, in which some are repeated as after a crash of the connector. Each
//! [variant](variants) of a mapping copies these topics, and must end with the rows of a `SELECT` on the
//! source. If the sink stops, the answer that it has printed is applied first. The [docks] of a history
//! get the kinds of column that a copy cannot add without asking.

mod capture;
mod copies;
mod docks;
mod script;
mod topics;
mod variants;

use std::ops::Range;
use std::path::Path;

use futures_util::{StreamExt, stream};
use oncesink_test_support::Servers;
use serde::{Deserialize, Serialize};

use self::capture::Recording;
use self::copies::TestedCopy;
use self::topics::Topics;
use self::variants::VARIANTS;
use crate::place::Kind;

pub(crate) fn variant_names() -> impl Iterator<Item = &'static str> {
    VARIANTS.iter().map(|variant| variant.name).chain([docks::VARIANT])
}

/// A source database, and what it logs about the old version of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Origin {
    /// Postgres with the default replica identity, which logs only the key.
    Postgres,
    /// Postgres with `REPLICA IDENTITY FULL`.
    PostgresFull,
    Mysql,
}

impl Origin {
    const ALL: [Self; 3] = [Self::Postgres, Self::PostgresFull, Self::Mysql];

    fn kind(self) -> Kind {
        if self == Self::Mysql { Kind::Mysql } else { Kind::Postgres }
    }

    /// Returns the name of a history, with which the names of its tables end.
    fn history(self, seed: u64) -> String {
        format!("{self:?}{seed}").to_lowercase()
    }
}

/// The form in which a connector sends its events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Shape {
    Whole,
    /// Flattened, with `__op` and `__table`, and without tombstones.
    Flattened,
    /// Flattened, with only `__deleted`, and with tombstones.
    Unmarked,
}

impl Shape {
    const ALL: [Self; 3] = [Self::Whole, Self::Flattened, Self::Unmarked];
}

/// Returns the failures. `only` restricts the variants, unless it is empty. `events` names a file that keeps
/// what was captured.
pub(crate) async fn run(
    seeds: Range<u64>,
    only: &[String],
    events: Option<&Path>,
) -> Result<Vec<String>, String> {
    let servers = Servers::shared().await;
    let recording = match events.filter(|file| file.exists()) {
        Some(file) => Recording::read(file)?,
        None => {
            let recording = Recording::capture(servers.kafka(), seeds.clone()).await?;
            events.map_or(Ok(()), |file| recording.write(file))?;
            recording
        }
    };

    let is_selected = |variant: &str| only.is_empty() || only.iter().any(|name| name == variant);
    let mut failures = Vec::new();
    let streams = Origin::ALL.into_iter().flat_map(|origin| Shape::ALL.map(|shape| (origin, shape)));
    for (nth_stream, (origin, shape)) in streams.enumerate() {
        let topics = Topics::fill(servers.kafka(), &recording, origin, shape, seeds.clone()).await?;

        let variants = VARIANTS.iter().enumerate().filter(|(_, variant)| variant.shapes.contains(&shape));
        let copies = variants.filter(|(_, variant)| is_selected(variant.name)).map(|(nth, variant)| {
            // Each variant meets both targets, and so does each stream.
            let target = [Kind::Postgres, Kind::Mysql][(nth + nth_stream) % 2];
            TestedCopy { variant, topics: &topics, target }.judge(servers, &recording)
        });
        let results: Vec<_> = stream::iter(copies).buffered(2).collect().await;
        failures.extend(results.into_iter().filter_map(Result::err));

        if is_selected(docks::VARIANT) {
            let result = docks::copy(servers, &topics, &recording).await;
            failures.extend(copies::report(docks::VARIANT, &topics, Kind::Postgres, result).err());
        }

        topics.delete(servers.kafka()).await;
    }
    Ok(failures)
}
