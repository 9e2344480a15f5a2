//! The connector in the conformance kit.

use oncesink::Failure;
use oncesink::entries::EntryTarget;
use oncesink::testing::{EntryFixture, Kit};
use oncesink_redis::{Redis, RedisSink};
use oncesink_test_support::redis::{RedisServer, cmd};

use crate::fixture::{COUNT, section};

/// Gives the kit an empty database for each target.
struct KitServer(RedisServer);

#[async_trait::async_trait]
impl EntryFixture for KitServer {
    type Target = Redis;

    async fn open(&self, _: &str) -> Result<Redis, Failure> {
        self.0.execute(&["FLUSHALL"]);
        Redis::new(&section(&format!("url = '{}'", self.0.url()), COUNT).unwrap())
    }

    /// Returns a row for each stream entry and for each increment, so that a duplicate shows in both.
    async fn rows(&self, _: &Redis) -> Result<Vec<String>, Failure> {
        let entries: Vec<(String, Vec<String>)> = self.0.query(&["XRANGE", "log", "-", "+"]);
        let mut rows = Vec::from_iter(entries.into_iter().map(|(_, fields)| fields.join(" ")));
        let keys: Vec<String> = self.0.query(&["KEYS", "n:*"]);
        if !keys.is_empty() {
            let counts: Vec<usize> = cmd("MGET").arg(&keys).query(&mut self.0.connect()).unwrap();
            rows.extend(keys.into_iter().zip(counts).flat_map(|(key, count)| vec![key; count]));
        }
        Ok(rows)
    }
}

async fn run_kit(operation: &str) {
    let kit = Kit::entries(KitServer(RedisServer::start())).config(&format!("operations = [{operation}]"));
    let report = kit.run::<_, RedisSink>().await;
    println!("{report}");
    report.assert_all_passed();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_kit_passes_counters() {
    run_kit("{ command = 'incrby', key = 'n:${value.n}' }").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_kit_passes_streams() {
    run_kit("{ command = 'xadd', key = 'log' }").await;
}
