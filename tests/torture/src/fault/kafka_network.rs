//! Disturbs the network between the instances and the brokers. Connections are cut, delayed or silenced, or
//! they are closed only on the broker's side.
//!
//! The database stays reachable. Only the fence therefore stops an instance that the group has expelled.

use std::time::Duration;

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;
use oncesink_test_support::kafka::Connections;

use super::{Fault, Kind, StepError};
use crate::testbed::{InstanceSnapshot, Testbed};

pub(crate) const CUT: Kind =
    Kind::new("kafka_cut", 5, |random| NetworkFault::of(Variant::Cut, random)).at_least_minutes(10);
pub(crate) const SLOW: Kind =
    Kind::new("kafka_slow", 8, |random| NetworkFault::of(Variant::Slow, random)).at_least_minutes(10);
pub(crate) const BLACK_HOLE: Kind =
    Kind::new("kafka_black_hole", 15, |random| NetworkFault::of(Variant::BlackHole, random))
        .at_least_minutes(10)
        .lasting();
pub(crate) const HALF_OPEN: Kind =
    Kind::new("kafka_half_open", 20, |random| NetworkFault::of(Variant::HalfOpen, random))
        .at_least_minutes(10);

const DELAY: Duration = Duration::from_millis(300);
/// This many delayed chunks cover several fetch responses.
const DELAYED_CHUNKS: u64 = 100;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Variant {
    Cut,
    Slow,
    BlackHole,
    HalfOpen,
}

struct NetworkFault {
    variant: Variant,
    random: SeededRandom,
    /// The `client.id` of each affected instance, and its connection counters before the fault.
    hit: Vec<(String, Connections)>,
    before: InstanceSnapshot,
}

impl NetworkFault {
    fn of(variant: Variant, random: SeededRandom) -> Box<dyn Fault> {
        Box::new(Self { variant, random, hit: Vec::new(), before: InstanceSnapshot::default() })
    }
}

#[async_trait(?Send)]
impl Fault for NetworkFault {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let places = match self.variant {
            // Relays on standby send too few requests.
            Variant::Cut | Variant::Slow if testbed.outbox.is_none() => {
                (0..testbed.instances.running.len()).collect()
            }
            _ => vec![testbed.pick(&mut self.random).await?],
        };
        self.before = testbed.snapshot(places[0]).await;

        let network = testbed.kafka.network();
        let clients = places.iter().map(|place| testbed.instances.running[*place].client.clone());
        self.hit = clients.map(|client| (client.clone(), network.seen(&client))).collect();
        let controls = places.iter().map(|place| testbed.controls.client(*place));

        for client in self.hit.iter().map(|(client, _)| &**client).chain(controls) {
            match self.variant {
                Variant::Cut => network.cut(client),
                Variant::Slow => network.delay(client, DELAY),
                Variant::BlackHole => network.silence(client),
                Variant::HalfOpen => network.half_open(client),
            }
        }
        testbed.log(&format!("between the brokers and instances {places:?}: {:?}", self.variant));
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        if self.variant == Variant::BlackHole {
            return testbed.wait_for_takeover(&self.before).await;
        }

        for (client, before) in &self.hit {
            let hit = async || {
                let now = testbed.kafka.network().seen(client);
                match self.variant {
                    Variant::Slow => now.late >= before.late + DELAYED_CHUNKS,
                    // The instance must also have reconnected.
                    _ => now.broken > before.broken && now.opened > before.opened,
                }
            };
            testbed.wait_until(&format!("{client}: {:?}", self.variant), hit).await?;
        }
        Ok(())
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        for place in 0..testbed.instances.running.len() {
            testbed.kafka.network().pass(&testbed.instances.running[place].client);
            testbed.kafka.network().pass(testbed.controls.client(place));
        }
        Ok(())
    }
}
