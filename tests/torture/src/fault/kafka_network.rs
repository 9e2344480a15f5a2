//! The network between the instances and the brokers: all connections break in the midst of what they carry, everything is late, nothing passes any more, or the brokers
//! take one instance for gone, which believes in its connections.
//!
//! The way to the database stays whole: an instance that the group has given up on could go on writing, and only the fence is against it.

use std::time::Duration;

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;
use oncesink_test_support::kafka::Connections;

use super::{Fault, Kind, StepError};
use crate::arena::{Arena, Holding};

pub(crate) const CUT: Kind =
    Kind::new("kafka_cut", 5, |dice| Weather::of(How::Cut, dice)).at_least_minutes(10);
pub(crate) const SLOW: Kind =
    Kind::new("kafka_slow", 8, |dice| Weather::of(How::Slow, dice)).at_least_minutes(10);
pub(crate) const BLACK_HOLE: Kind =
    Kind::new("kafka_black_hole", 15, |dice| Weather::of(How::BlackHole, dice))
        .at_least_minutes(10)
        .lasting();
pub(crate) const HALF_OPEN: Kind =
    Kind::new("kafka_half_open", 20, |dice| Weather::of(How::HalfOpen, dice)).at_least_minutes(10);

const LATE: Duration = Duration::from_millis(300);
/// Enough for some fetches, whose answers come in pieces.
const LATE_PIECES: u64 = 100;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum How {
    Cut,
    Slow,
    BlackHole,
    HalfOpen,
}

struct Weather {
    how: How,
    dice: SeededRandom,
    /// Who is hit, by its `client.id`, and its connections before.
    hit: Vec<(String, Connections)>,
    before: Holding,
}

impl Weather {
    fn of(how: How, dice: SeededRandom) -> Box<dyn Fault> {
        Box::new(Self { how, dice, hit: Vec::new(), before: Holding::default() })
    }
}

#[async_trait(?Send)]
impl Fault for Weather {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let places = match self.how {
            // Relays that stand by say too little.
            How::Cut | How::Slow if arena.outbox.is_none() => (0..arena.crew.running.len()).collect(),
            _ => vec![arena.pick(&mut self.dice).await?],
        };
        self.before = arena.holding(places[0]).await;
        let network = arena.kafka.network();
        let clients = places.iter().map(|place| arena.crew.running[*place].client.clone());
        self.hit = clients.map(|client| (client.clone(), network.seen(&client))).collect();
        let controls = places.iter().map(|place| arena.rivals.client(*place));
        for client in self.hit.iter().map(|(client, _)| &**client).chain(controls) {
            match self.how {
                How::Cut => network.cut(client),
                How::Slow => network.delay(client, LATE),
                How::BlackHole => network.silence(client),
                How::HalfOpen => network.half_open(client),
            }
        }
        arena.say(&format!("between the brokers and instances {places:?}: {:?}", self.how));
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        if self.how == How::BlackHole {
            return arena.taken_over(&self.before).await;
        }
        for (client, before) in &self.hit {
            let hit = async || {
                let now = arena.kafka.network().seen(client);
                match self.how {
                    How::Slow => now.late >= before.late + LATE_PIECES,
                    // And it has come again.
                    _ => now.broken > before.broken && now.opened > before.opened,
                }
            };
            arena.until(&format!("{client}: {:?}", self.how), hit).await?;
        }
        Ok(())
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        for place in 0..arena.crew.running.len() {
            arena.kafka.network().pass(&arena.crew.running[place].client);
            arena.kafka.network().pass(arena.rivals.client(place));
        }
        Ok(())
    }
}
