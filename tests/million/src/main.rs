//! Writes a million orders from a real broker to a real database, while instances of the command are killed,
//! suspended, added and stopped. Two conventional consumers, the controls, suffer the same faults. The other
//! kinds of run are in [`events`], [`redis`], [`repair`] and [`timestamps`].
//!
//! The program exits with 0 only if every order is in the table or among the dead letters exactly once, all
//! faults happened, and both controls wrote duplicates. A run into a table ends with a [`verification`].

mod accounts;
mod contender;
mod damage;
mod database;
mod dead_letters;
mod events;
mod file;
mod instances;
mod orders;
mod redis;
mod repair;
mod throttle;
mod timestamps;
mod totals;
mod verdict;
mod verification;

use std::process::ExitCode;

use clap::{Parser, Subcommand};
use oncesink_test_support::control;
use oncesink_test_support::database::Database;
use oncesink_test_support::driver::Server;
use oncesink_test_support::events::usual;
use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions};
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::postgres::PostgresServer;

use crate::contender::{Contender, Kind, Testbed};
use crate::damage::Damage;
use crate::database::{create_tables, dialect_of};
use crate::dead_letters::DeadLetters;
use crate::orders::Mode;
use crate::totals::Totals;
use crate::verdict::Verdict;
use crate::verification::Verification;

#[derive(Parser)]
struct Arguments {
    /// Publish events to a topic, instead of writing rows to a table.
    #[arg(long, value_enum, conflicts_with_all = ["keep", "mode", "bad"])]
    direction: Option<Direction>,
    /// Leave the database running, and print where it is.
    #[arg(long)]
    keep: bool,
    /// How rows are written.
    #[arg(long, value_enum, default_value_t)]
    mode: Mode,
    /// The database that holds the rows or the outbox.
    #[arg(long, value_enum, default_value_t)]
    target: Target,
    /// Make one order in a hundred bad. Each of them must become a dead letter exactly once.
    #[arg(long)]
    bad: bool,
    /// Time verify at two sizes and repair a table under load, instead of disturbing the load.
    #[arg(long, conflicts_with_all = ["direction", "keep", "mode", "bad"])]
    repair: bool,
    /// Write upserts and deletes to a table with a timestamp trigger, through kills.
    #[arg(long, conflicts_with_all = ["direction", "keep", "mode", "bad", "repair"])]
    timestamps: bool,
    /// The number of orders.
    #[arg(long, default_value_t = 1_000_000)]
    rows: i64,
    #[command(subcommand)]
    role: Option<Role>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
enum Target {
    /// All faults and both controls.
    #[default]
    Postgres,
    /// The same on MySQL or MariaDB.
    Mysql,
    /// Only kills and the naive control, because a file has a single process.
    Sqlite,
    /// Increments of counters, with server crashes and the naive control.
    Redis,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum Direction {
    /// From an application's outbox table.
    Outbox,
    /// From another topic.
    Kafka,
}

#[derive(Subcommand)]
enum Role {
    /// One of the control programs, as a process of its own.
    #[command(hide = true)]
    Control {
        #[command(flatten)]
        arguments: control::Arguments,
        #[arg(long)]
        sums: bool,
    },
    /// A control that writes to Kafka.
    #[command(hide = true)]
    Usual(usual::Arguments),
    /// The control that increments counters in Redis.
    #[command(hide = true)]
    Counter(redis::control::Arguments),
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    if let Some(Role::Control { arguments, sums }) = &arguments.role {
        return if *sums { control::run_sums(arguments) } else { control::run(arguments) };
    }
    if let Some(Role::Usual(usual)) = &arguments.role {
        return usual.run();
    }
    if let Some(Role::Counter(counter)) = &arguments.role {
        counter.run();
    }
    if arguments.target == Target::Redis && (arguments.keep || arguments.mode == Mode::Upsert) {
        eprintln!("--target redis always adds to counters, and supports neither --mode upsert nor --keep");
        return ExitCode::from(2);
    }
    if arguments.target == Target::Redis && arguments.rows < redis::ROWS_MIN {
        eprintln!("--target redis needs --rows {} or more", redis::ROWS_MIN);
        return ExitCode::from(2);
    }
    if arguments.bad && matches!(arguments.target, Target::Sqlite | Target::Redis) {
        eprintln!("--bad goes with --target postgres and mysql");
        return ExitCode::from(2);
    }
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().expect("a runtime");
    match arguments.direction {
        Some(direction) => runtime.block_on(run_events(direction, &arguments)),
        None if arguments.repair => runtime.block_on(run_on_empty_database(&arguments, repair::run)),
        None if arguments.timestamps => runtime.block_on(run_on_empty_database(&arguments, timestamps::run)),
        None => runtime.block_on(run(&arguments)),
    }
}

/// The broker's heap is large enough for a topic of 300 MB.
const HEAP_MB: u32 = 192;

async fn run(arguments: &Arguments) -> ExitCode {
    if arguments.target == Target::Redis {
        let kafka = KafkaCluster::start(KafkaOptions::one().heap_mb(HEAP_MB)).await;
        return redis::run(&kafka, arguments.rows).await;
    }
    if arguments.target == Target::Sqlite {
        let kafka = KafkaCluster::start(KafkaOptions::one().heap_mb(HEAP_MB)).await;
        let orders = orders::produce(&kafka, arguments.mode, arguments.rows, false).await;
        return file::run(kafka.bootstrap(), orders, arguments.mode, arguments.keep).await;
    }
    let (kafka, server) =
        tokio::join!(KafkaCluster::start(KafkaOptions::one().heap_mb(HEAP_MB)), start(arguments.target));
    let orders = orders::produce(&kafka, arguments.mode, arguments.rows, arguments.bad).await;
    let testbed = Testbed { kafka: kafka.bootstrap().to_owned(), server, orders, mode: arguments.mode };

    let naive = contend(&testbed, Kind::Naive);
    let unfenced = contend(&testbed, Kind::Unfenced);
    let (naive, unfenced) = tokio::join!(naive, unfenced);
    let result = contend(&testbed, Kind::Oncesink).await;

    println!("damage: {}", result.damage);
    println!("control naive: {}", naive.totals);
    println!("control unfenced: {}", unfenced.totals);
    println!("result: {}", result.totals);
    if let Some(dead_letters) = &result.dead_letters {
        println!("dead letters: {dead_letters}");
    }
    let mut verdict = Verdict::default();
    for (name, outcome) in [("result", &result), ("control naive", &naive), ("control unfenced", &unfenced)] {
        verdict.add(name, outcome.damage.shortcomings());
    }
    verdict.add("result", result.totals.faults(orders.total_good()));
    verdict.add("dead letters", result.dead_letters.iter().flat_map(DeadLetters::faults));
    verdict.check_control("naive", &naive.totals);
    verdict.check_control("unfenced", &unfenced.totals);
    verdict.require(unfenced.duplicates_after_kills == 0, "void: control unfenced did not survive the kills");
    verdict.add("verify", verify(&testbed, &result.url).await);
    if arguments.keep {
        println!("kept: {}", testbed.server.keep().await.expect("a database server"));
    }
    verdict.finish()
}

/// Verifies the table of the command, and returns what is wrong.
async fn verify(testbed: &Testbed, url: &str) -> Vec<String> {
    let empty_url = testbed.server.create("undisturbed", false).await.admin;
    let empty = Database::connect(&empty_url).await;
    let dialect = dialect_of(&empty);
    create_tables(&empty, testbed.mode).await;
    let Testbed { kafka, orders, mode, .. } = testbed;
    Verification { brokers: kafka, kind: dialect.kind, orders: *orders, mode: *mode }
        .run(url, &empty_url)
        .await
}

/// Starts the servers, and calls `run` with the broker, the `kind`, the URL and the number of records.
async fn run_on_empty_database(
    arguments: &Arguments,
    run: impl AsyncFnOnce(&Kafka, &str, &str, u64) -> ExitCode,
) -> ExitCode {
    let kafka = KafkaCluster::start(KafkaOptions::one().heap_mb(HEAP_MB));
    let rows = arguments.rows.unsigned_abs();
    match arguments.target {
        Target::Redis => {
            eprintln!("--repair and --timestamps need --target postgres, mysql or sqlite");
            ExitCode::from(2)
        }
        Target::Sqlite => {
            let file = oncesink_test_support::sqlite::File::new("repair");
            file.execute("PRAGMA journal_mode = WAL").await;
            run(&*kafka.await, "sqlite", &file.url(), rows).await
        }
        target => {
            let (kafka, server) = tokio::join!(kafka, start(target));
            let url = server.create("repaired", false).await.admin;
            run(&kafka, dialect_of(&Database::connect(&url).await).kind, &url, rows).await
        }
    }
}

async fn run_events(direction: Direction, arguments: &Arguments) -> ExitCode {
    let server = match (direction, arguments.target) {
        (Direction::Outbox, Target::Postgres | Target::Mysql) => Some(start(arguments.target).await),
        (Direction::Kafka, Target::Postgres) => None,
        _ => {
            eprintln!(
                "--direction outbox goes with --target postgres and mysql, --direction kafka with none"
            );
            return ExitCode::from(2);
        }
    };
    let kafka = KafkaCluster::start(KafkaOptions::one().heap_mb(HEAP_MB).network()).await;
    events::run(&kafka, server.as_ref(), arguments.rows).await
}

/// Starts the server that all contenders write to.
async fn start(target: Target) -> Server {
    match target {
        Target::Mysql => Server::Mysql(MysqlServer::start().await),
        _ => Server::Postgres(PostgresServer::start().await),
    }
}

/// The results of one contender.
struct Outcome {
    url: String,
    damage: Damage,
    /// The number of duplicates before any instance was frozen.
    duplicates_after_kills: i64,
    totals: Totals,
    /// The dead letters of the command, in a run with bad orders.
    dead_letters: Option<DeadLetters>,
}

async fn contend(testbed: &Testbed, kind: Kind) -> Outcome {
    let contender = Contender::new(testbed, kind).await;
    let (damage, duplicates_after_kills) = damage::inflict(&contender).await;
    let totals = Totals::read(&contender.database, testbed.orders, testbed.mode).await;
    let dead_letters = match contender.orders.with_bad() && kind == Kind::Oncesink {
        true => Some(DeadLetters::read(&contender).await),
        false => None,
    };
    eprintln!("{kind}: {damage}; {totals}");
    Outcome { url: contender.url.clone(), damage, duplicates_after_kills, totals, dead_letters }
}
