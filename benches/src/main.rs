//! `oncesink-bench [--quick] [--peers] [--json FILE] [--base BINARY] [NAME...]`: every figure is a ratio to what one would do by hand, and both sides were measured in this run.
//!
//! Invariant: the sides take turns (A B A B ...), a round gives one ratio, the median of the rounds is the figure. Must not: compare with a number of
//! another run; absolute figures are printed for people, beside their ratio.

mod bookings;
mod cost;
mod data;
mod encode;
mod events;
mod formats;
mod generated_ids;
mod handler_batch;
mod handler_locks;
mod insert;
mod keyed;
mod latency;
mod live_load;
mod loads;
mod network;
mod pairs;
mod peers;
mod process;
mod psql;
mod redis;
mod report;
mod shapes;
mod timed;
mod transaction;

use std::path::PathBuf;

use oncesink_test_support::kafka::{KafkaCluster, KafkaOptions};
use oncesink_test_support::postgres::PostgresServer;
use tokio::sync::OnceCell;

use crate::report::{Figure, Report};

/// What was asked for.
struct Asked {
    quick: bool,
    json: Option<String>,
    /// An earlier build of the command, to take turns with this one.
    base: Option<PathBuf>,
    names: Vec<String>,
}

impl Asked {
    fn read() -> Result<Self, String> {
        let mut asked = Self { quick: false, json: None, base: None, names: Vec::new() };
        let mut arguments = std::env::args().skip(1);
        while let Some(argument) = arguments.next() {
            match argument.as_str() {
                "--quick" => asked.quick = true,
                "--peers" => asked.names.extend(peers::ALL.map(|(name, ..)| name.to_owned())),
                "--json" => asked.json = Some(arguments.next().ok_or("--json needs a file")?),
                "--base" => asked.base = Some(arguments.next().ok_or("--base needs a binary")?.into()),
                name if report::NAMES.contains(&name) => asked.names.push(name.to_owned()),
                other => {
                    let names = report::NAMES.join(" ");
                    return Err(format!(
                        "unknown: {other}\nusage: scripts/bench [--quick] [--peers] [--json FILE] [--base BINARY] [NAME...]\nnames: {names}"
                    ));
                }
            }
        }
        Ok(asked)
    }

    fn wants(&self, name: &str) -> bool {
        self.names.is_empty() || self.names.iter().any(|wanted| wanted == name)
    }

    /// This build of the command, and the earlier one.
    fn builds(&self) -> impl Iterator<Item = PathBuf> {
        [process::built()].into_iter().chain(self.base.clone())
    }

    /// Rounds; each gives one ratio.
    fn rounds(&self) -> usize {
        if self.quick { 3 } else { 5 }
    }
}

#[tokio::main]
async fn main() -> std::process::ExitCode {
    let asked = match Asked::read() {
        Ok(asked) => asked,
        Err(message) => {
            eprintln!("{message}");
            return std::process::ExitCode::from(2);
        }
    };
    let figures = measure(&asked).await;
    let report = Report { figures, profile: process::profile() };
    eprintln!("\n{}", report.table());
    let json = report.json();
    if let Some(file) = &asked.json
        && let Err(error) = std::fs::write(file, &json)
    {
        eprintln!("{file}: {error}");
        return std::process::ExitCode::FAILURE;
    }
    print!("{json}");
    std::process::ExitCode::SUCCESS
}

async fn measure(asked: &Asked) -> Vec<Figure> {
    let mut figures = Vec::new();
    // Commit times come from the server's own books; the rest is nearer to a server's defaults than what tests start.
    let settings = [("track_commit_timestamp", "on"), ("shared_buffers", "128MB"), ("max_wal_size", "1GB")];
    let postgres = PostgresServer::start_with(&settings).await;
    cost::print_load();
    if asked.wants("encode") {
        figures.push(encode::encode(&postgres, asked.rounds()).await);
    }
    if asked.wants("copy_100_rows_guard") {
        figures.push(transaction::copy_100_rows(&postgres, asked.rounds()).await);
    }
    for (name, rows, target) in
        [("guarantee_cost_10000", 10_000, "<= 1.01"), ("guarantee_cost_1000", 1000, "<= 1.03")]
    {
        if asked.wants(name) {
            figures.push(transaction::guarantee(&postgres, name, rows, target, asked.rounds()).await);
        }
    }
    let kafka = OnceCell::new();
    let kafka = async || kafka.get_or_init(|| KafkaCluster::start(KafkaOptions::one().heap_mb(256))).await;
    let rows = if asked.quick { 200_000 } else { 400_000 };
    for (orders, names) in [
        (data::NESTED, ["insert_one_writer", "insert_two_writers"]),
        (data::FLAT, ["flat_one_writer", "flat_two_writers"]),
    ] {
        let mut plan =
            insert::Plan { orders, names, rows: rows * 5 / 2, rounds: asked.rounds(), sides: Vec::new() };
        for (writers, _) in (1..).zip(names).filter(|(_, name)| asked.wants(name)) {
            plan.sides.extend(asked.builds().map(|binary| insert::Side { writers, binary }));
        }
        if !plan.sides.is_empty() {
            figures.extend(insert::insert(kafka().await, &postgres, &plan).await);
        }
    }
    // Only when named: it has Maven fetch the peer.
    for peer in peers::ALL.into_iter().filter(|(name, ..)| asked.names.iter().any(|asked| asked == name)) {
        figures.push(peers::measure(kafka().await, &postgres, peer, rows * 5 / 2).await);
    }
    figures.extend(latency::measure(&postgres, asked).await);
    if asked.wants(live_load::NAME) || asked.wants("live_load_snapshot") {
        figures.extend(live_load::measure(kafka().await, &postgres, asked.base.as_deref()).await);
    }
    for change in keyed::ASKED.iter().filter(|change| asked.wants(change.name)) {
        figures.push(change.measure(kafka().await, &postgres, rows, asked.rounds()).await);
    }
    if asked.wants(generated_ids::NAME) {
        figures.push(generated_ids::measure(kafka().await, &postgres, rows, asked.rounds()).await);
    }
    let loads: Vec<_> = loads::ASKED.iter().filter(|load| asked.wants(load.name)).collect();
    if !loads.is_empty() {
        let topic = loads::Topic::new(kafka().await, rows).await;
        for load in loads {
            figures.push(topic.measure(load, asked.rounds()).await);
        }
    }
    for pair in pairs::ASKED.iter().filter(|pair| asked.wants(pair.name)) {
        figures.push(pair.measure(kafka().await, &postgres, rows, asked.rounds()).await);
    }
    // These take several minutes, so they run only if they are named.
    for name in network::NAMES.into_iter().filter(|name| asked.names.iter().any(|asked| asked == name)) {
        let rounds = if asked.quick { 1 } else { asked.rounds() };
        figures.push(network::measure(name, kafka().await, &postgres, rounds, asked.base.as_deref()).await);
    }
    if asked.wants(redis::NAME) {
        figures.push(redis::measure(kafka().await, rows * 5, asked.rounds()).await);
    }
    if asked.wants(handler_batch::NAME) {
        figures.push(handler_batch::measure(kafka().await, &postgres, rows * 5, asked.rounds()).await);
    }
    for name in handler_locks::NAMES.into_iter().filter(|name| asked.wants(name)) {
        figures.push(handler_locks::measure(name, kafka().await, &postgres, asked.rounds()).await);
    }
    for shape in shapes::ALL.iter().filter(|shape| asked.wants(shape.name)) {
        figures.push(shape.measure(kafka().await, &postgres, rows, asked.rounds()).await);
    }
    for format in &formats::ASKED {
        if asked.wants(format.encode) {
            figures.push(format.encode(&postgres, asked.rounds()).await);
        }
        if asked.wants(format.insert) {
            // Short rows: fewer would be written within a few transactions.
            figures.push(format.insert(kafka().await, &postgres, 3 * rows, asked.rounds()).await);
        }
    }
    figures.extend(events::measure(asked, async || &**kafka().await, &postgres).await);
    cost::print_load();
    figures
}
