//! The time from the producer to the commit for a steady flow of orders, without pacing.

use std::path::Path;

use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions};
use oncesink_test_support::postgres::{PostgresServer, Schema};
use oncesink_test_support::{eventually, topic};

use crate::data::FLAT;
use crate::report::{Figure, median};
use crate::{Options, cost, process};

/// The duration of one round, in seconds.
const SECONDS: u64 = 5;
/// The number of rounds in which the broker's JVM compiles its code.
const WARMING_ROUNDS: usize = 12;

/// A rate in records per second, with the names and targets of its median and its 99th percentile.
struct Rate {
    per_second: u64,
    figures: [(&'static str, &'static str); 2],
}

const ALL: [Rate; 2] = [
    Rate { per_second: 1_000, figures: [("p50_at_1000", "<= 7"), ("p99_at_1000", "<= 20")] },
    Rate { per_second: 20_000, figures: [("p50_at_20000", "<= 20"), ("p99_at_20000", "<= 60")] },
];

struct Round {
    milliseconds: Vec<f64>,
    /// The latencies from the broker's append, which exclude the time in the producer.
    from_broker: Vec<f64>,
    transactions_per_second: f64,
    /// The CPU cores that the sink, Postgres and Kafka used.
    cores: [f64; 3],
}

/// Runs the benchmarks on a dedicated broker, because the producer alone sends it a thousand requests per
/// second.
pub(crate) async fn measure(postgres: &PostgresServer, options: &Options) -> Vec<Figure> {
    let rates =
        Vec::from_iter(ALL.iter().filter(|rate| rate.figures.iter().any(|(name, _)| options.wants(name))));
    let Some(highest) = rates.last() else { return Vec::new() };

    eprintln!("latency: warming a broker up ...");
    let kafka = KafkaCluster::start(KafkaOptions::one().heap_mb(512).optimizing()).await;
    for _ in 0..WARMING_ROUNDS {
        highest.round(&kafka, postgres, &process::built()).await;
    }

    let mut figures = Vec::new();
    for rate in rates {
        figures.extend(rate.measure(&kafka, postgres, options).await);
    }
    figures
}

impl Rate {
    async fn measure(
        &self,
        kafka: &KafkaCluster,
        postgres: &PostgresServer,
        options: &Options,
    ) -> Vec<Figure> {
        eprintln!("latency at {} records a second ...", self.per_second);
        let mut sides: Vec<_> = options.builds().map(|binary| (binary, Vec::new())).collect();
        for _ in 0..options.rounds() {
            for (binary, rounds) in &mut sides {
                rounds.push(self.round(kafka, postgres, binary).await);
            }
        }
        sides.iter().flat_map(|(binary, rounds)| [0, 1].map(|nth| self.figure(nth, binary, rounds))).collect()
    }

    fn figure(&self, nth: usize, binary: &Path, rounds: &[Round]) -> Figure {
        let all = |of: &dyn Fn(&Round) -> f64| rounds.iter().map(of).collect::<Vec<_>>();
        let [sink, postgres, kafka] = [0, 1, 2].map(|who| median(&all(&|round| round.cores[who])));
        let ((name, target), base) = (self.figures[nth], binary != process::built());
        let note = format!(
            "{:.1} ms from the broker's append; {:.0} transactions a second; cores: sink {sink:.2}, postgres {postgres:.2}, kafka {kafka:.2}{}",
            median(&all(&|round| round.from_broker[nth])),
            median(&all(&|round| round.transactions_per_second)),
            if base { " (base)" } else { "" }
        );
        let against = "a millisecond (from the producer to the commit)";
        Figure { name, against, ratios: all(&|round| round.milliseconds[nth]), target, base, note }
    }

    async fn round(&self, kafka: &KafkaCluster, postgres: &PostgresServer, binary: &Path) -> Round {
        let (topic, schema) = (topic("bench_latency"), postgres.schema("bench").await);
        kafka.create_topic(&topic, FLAT.partitions, &[("message.timestamp.type", "LogAppendTime")]).await;
        schema
            .execute(&format!("CREATE TABLE orders (sent float8, appended timestamptz, {})", FLAT.columns))
            .await;

        let config = format!(
            "[kafka]\nbrokers = {:?}\n[http]\nlisten = \"127.0.0.1:0\"\n[sinks.orders]\ntopics = [{topic:?}]\ngroup = {topic:?}\n\
             batch.linger = '5 ms'\n\
             target = {{ kind = \"postgres\", url = {:?} }}\ntable = {{ table = \"orders\", columns = {{ appended = \"timestamp\" }} }}\n",
            kafka.bootstrap(),
            schema.url()
        );

        process::run(binary, &config, &["migrate"]).await;
        let sink = process::start_build(binary, &config).await;
        self.offer(kafka, &topic, &schema, self.per_second / 10).await;

        let cpu = || [sink.pid(), postgres.pid(), kafka.broker(1).pid()].map(cost::cpu_with_children);
        let before = cpu();
        self.offer(kafka, &topic, &schema, self.per_second * SECONDS).await;
        let after = cpu();

        let since = |time: &str| {
            format!(
                "SELECT unnest(percentile_cont(ARRAY[0.5, 0.99])
                 WITHIN GROUP (ORDER BY 1000 * (extract(epoch FROM pg_xact_commit_timestamp(xmin))::float8 - {time}))) FROM orders"
            )
        };
        let transactions: i64 = schema.value("SELECT count(DISTINCT xmin::text) FROM orders").await;
        Round {
            milliseconds: schema.column(&since("sent")).await,
            from_broker: schema.column(&since("extract(epoch FROM appended)::float8")).await,
            transactions_per_second: transactions as f64 / SECONDS as f64,
            cores: [0, 1, 2].map(|who| (after[who] - before[who]) / SECONDS as f64),
        }
    }

    /// Empties the table, produces the records at this rate, and waits for their rows.
    async fn offer(&self, kafka: &Kafka, topic: &str, schema: &Schema, records: u64) {
        schema.execute("TRUNCATE orders").await;
        let record = |n| format!("{{\"sent\":{:.6},{}", cost::now(), &(FLAT.record)(n)[1..]);
        kafka.produce_steadily(topic, FLAT.partitions, records, self.per_second, record).await;
        eventually(process::TIMEOUT, async || (schema.count("orders").await as u64 == records).then_some(()))
            .await;
    }
}
