//! The program behind `scripts/bench`. Every figure is a ratio to a baseline.
//!
//! Invariant: the two sides run alternately, each round gives one ratio, and the figure is their median. A
//! measurement is never compared with one from another run. Absolute numbers are printed only for
//! information.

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
mod many_tables;
mod natural_keys;
mod network;
mod pairs;
mod peers;
mod process;
mod production;
mod psql;
mod redis;
mod report;
mod shapes;
mod tables;
mod timed;
mod transaction;
mod wide;

use std::path::PathBuf;

use oncesink_test_support::kafka::{KafkaCluster, KafkaOptions};
use oncesink_test_support::postgres::PostgresServer;
use tokio::sync::OnceCell;

use crate::report::{Figure, Report};

/// The command-line options.
struct Options {
    quick: bool,
    json: Option<String>,
    /// An earlier build of the command, which runs alternately with this one.
    base: Option<PathBuf>,
    names: Vec<String>,
}

impl Options {
    fn read() -> Result<Self, String> {
        let mut options = Self { quick: false, json: None, base: None, names: Vec::new() };
        let mut arguments = std::env::args().skip(1);
        while let Some(argument) = arguments.next() {
            match argument.as_str() {
                "--quick" => options.quick = true,
                "--peers" => options.names.extend(peers::ALL.map(|(name, ..)| name.to_owned())),
                "--production" => {
                    let large = production::ALL.map(|workload| workload.name);
                    let natural = natural_keys::ALL.map(|workload| workload.name);
                    let stamped = production::stamped::ALL.map(|workload| workload.name);
                    options.names.extend(large.into_iter().chain(stamped).chain(natural).map(str::to_owned));
                }
                "--json" => options.json = Some(arguments.next().ok_or("--json needs a file")?),
                "--base" => options.base = Some(arguments.next().ok_or("--base needs a binary")?.into()),
                name if report::NAMES.contains(&name) => options.names.push(name.to_owned()),
                other => {
                    let names = report::NAMES.join(" ");
                    return Err(format!(
                        "unknown: {other}\nusage: scripts/bench [--quick] [--peers] [--production] [--json FILE] [--base BINARY] [NAME...]\nnames: {names}"
                    ));
                }
            }
        }
        Ok(options)
    }

    fn wants(&self, name: &str) -> bool {
        self.names.is_empty() || self.names.iter().any(|wanted| wanted == name)
    }

    /// Returns this build of the command, followed by the earlier one if there is any.
    fn builds(&self) -> impl Iterator<Item = PathBuf> {
        [process::built()].into_iter().chain(self.base.clone())
    }

    /// Returns the number of rounds, each of which gives one ratio.
    fn rounds(&self) -> usize {
        if self.quick { 3 } else { 5 }
    }
}

#[tokio::main]
async fn main() -> std::process::ExitCode {
    let options = match Options::read() {
        Ok(options) => options,
        Err(message) => {
            eprintln!("{message}");
            return std::process::ExitCode::from(2);
        }
    };

    let figures = measure(&options).await;
    let report = Report { figures, profile: process::profile() };
    eprintln!("\n{}", report.table());

    let json = report.json();
    if let Some(file) = &options.json
        && let Err(error) = std::fs::write(file, &json)
    {
        eprintln!("{file}: {error}");
        return std::process::ExitCode::FAILURE;
    }
    print!("{json}");
    std::process::ExitCode::SUCCESS
}

async fn measure(options: &Options) -> Vec<Figure> {
    let mut figures = Vec::new();
    // The server must record commit times. The other settings are its usual defaults, which the tests lower.
    let settings = [("track_commit_timestamp", "on"), ("shared_buffers", "128MB"), ("max_wal_size", "1GB")];
    let postgres = PostgresServer::start_with(&settings).await;
    cost::print_load();

    if options.wants("encode") {
        figures.push(encode::encode(&postgres, options.rounds()).await);
    }
    if options.wants("copy_100_rows_guard") {
        figures.push(transaction::copy_100_rows(&postgres, options.rounds()).await);
    }
    for (name, rows, target) in
        [("guarantee_cost_10000", 10_000, "<= 1.01"), ("guarantee_cost_1000", 1000, "<= 1.03")]
    {
        if options.wants(name) {
            figures.push(transaction::guarantee(&postgres, name, rows, target, options.rounds()).await);
        }
    }

    let kafka = OnceCell::new();
    let kafka = async || kafka.get_or_init(|| KafkaCluster::start(KafkaOptions::one().heap_mb(256))).await;
    let rows = if options.quick { 200_000 } else { 400_000 };
    for (orders, names) in [
        (data::NESTED, ["insert_one_writer", "insert_two_writers"]),
        (data::FLAT, ["flat_one_writer", "flat_two_writers"]),
    ] {
        let mut plan =
            insert::Plan { orders, names, rows: rows * 5 / 2, rounds: options.rounds(), sides: Vec::new() };
        for (writers, _) in (1..).zip(names).filter(|(_, name)| options.wants(name)) {
            plan.sides.extend(options.builds().map(|binary| insert::Side { writers, binary }));
        }
        if !plan.sides.is_empty() {
            figures.extend(insert::insert(kafka().await, &postgres, &plan).await);
        }
    }

    // These run only if they are named, because they download Kafka Connect's connector with Maven.
    for peer in peers::ALL.into_iter().filter(|(name, ..)| options.names.iter().any(|wanted| wanted == name))
    {
        figures.push(peers::measure(kafka().await, &postgres, peer, rows * 5 / 2).await);
    }

    figures.extend(latency::measure(&postgres, options).await);
    if options.wants(live_load::NAME) || options.wants("live_load_snapshot") {
        figures.extend(live_load::measure(kafka().await, &postgres, options.base.as_deref()).await);
    }

    for change in keyed::ALL.iter().filter(|change| options.wants(change.name)) {
        figures.push(change.measure(kafka().await, &postgres, rows, options.rounds()).await);
    }
    if options.wants(generated_ids::NAME) {
        figures.push(generated_ids::measure(kafka().await, &postgres, rows, options.rounds()).await);
    }

    let large = Vec::from_iter(production::ALL.iter().filter(|workload| options.wants(workload.name)));
    if !large.is_empty() {
        figures.extend(production::measure(&large, kafka().await, options.rounds()).await);
    }

    for workload in production::stamped::ALL.iter().filter(|workload| options.wants(workload.name)) {
        figures.extend(workload.measure(kafka().await, options.base.as_deref(), options.rounds()).await);
    }

    let natural = Vec::from_iter(natural_keys::ALL.iter().filter(|workload| options.wants(workload.name)));
    match &options.base {
        _ if natural.is_empty() => {}
        Some(base) => {
            figures.extend(natural_keys::measure(&natural, kafka().await, base, options.rounds()).await)
        }
        None => eprintln!("skipping the natural keys, whose baseline is the binary that --base names"),
    }

    let loads: Vec<_> = loads::ALL.iter().filter(|load| options.wants(load.name)).collect();
    if !loads.is_empty() {
        let topic = loads::Topic::new(kafka().await, rows).await;
        for load in loads {
            figures.push(topic.measure(load, options.rounds()).await);
        }
    }
    for pair in pairs::ALL.iter().filter(|pair| options.wants(pair.name)) {
        figures.push(pair.measure(kafka().await, &postgres, rows, options.rounds()).await);
    }

    // These take several minutes, so they run only if they are named.
    for name in network::NAMES.into_iter().filter(|name| options.names.iter().any(|wanted| wanted == name)) {
        let rounds = options.rounds();
        figures.push(network::measure(name, kafka().await, &postgres, rounds, options.base.as_deref()).await);
    }

    if options.wants(redis::NAME) {
        figures.push(redis::measure(kafka().await, rows * 5, options.rounds()).await);
    }
    if options.wants(handler_batch::NAME) {
        figures.push(handler_batch::measure(kafka().await, &postgres, rows * 5, options.rounds()).await);
    }
    for name in handler_locks::NAMES.into_iter().filter(|name| options.wants(name)) {
        figures.push(handler_locks::measure(name, kafka().await, &postgres, options.rounds()).await);
    }
    for shape in shapes::ALL.iter().filter(|shape| options.wants(shape.name)) {
        figures.push(shape.measure(kafka().await, &postgres, rows, options.rounds()).await);
    }
    for wide in wide::ALL.iter().filter(|wide| options.wants(wide.name)) {
        // An event with its schema has about 8 kB.
        figures.push(wide.measure(kafka().await, &postgres, rows / 2, options.rounds()).await);
    }
    for tables in tables::ALL.iter().filter(|tables| options.wants(tables.name)) {
        figures.push(tables.measure(kafka().await, &postgres, rows, options.rounds()).await);
    }

    for workload in many_tables::ALL.into_iter().filter(|workload| options.wants(workload.name)) {
        let (servers, base) = ((&**kafka().await, &postgres), options.base.as_deref());
        figures.extend(workload.measure(servers, base, rows as usize * 3 / 10, options.rounds()).await);
    }

    for format in &formats::ALL {
        if options.wants(format.encode) {
            figures.push(format.encode(&postgres, options.rounds()).await);
        }
        if options.wants(format.insert) {
            // These rows are short, so a smaller number would be written in too few transactions.
            figures.push(format.insert(kafka().await, &postgres, 3 * rows, options.rounds()).await);
        }
    }

    figures.extend(events::measure(options, async || &**kafka().await, &postgres).await);
    cost::print_load();
    figures
}
