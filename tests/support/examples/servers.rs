//! `servers -- COMMAND...` starts Kafka, Postgres, and MySQL or MariaDB, and runs the command with their
//! addresses in its environment. It then stops the servers and exits with the command's status.
//!
//! A server that the environment already names is not started. The versions of the servers are printed on a
//! line of their own.
//!
//! `servers --on-demand -- COMMAND...` starts each server only when a test first uses it.

use std::os::unix::process::ExitStatusExt;
use std::process::{Command, ExitCode};

use oncesink_test_support::{
    KAFKA_VARIABLE, MYSQL_VARIABLE, OnDemandServers, POSTGRES_VARIABLE, Servers, kafka,
};

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let mut arguments = std::env::args_os().skip(1).peekable();
    let is_on_demand = arguments.next_if_eq("--on-demand").is_some();
    arguments.next_if_eq("--");
    let Some(program) = arguments.next() else {
        eprintln!("usage: servers [--on-demand] -- COMMAND [ARGUMENT...]");
        return ExitCode::from(2);
    };
    let mut command = Command::new(program);
    command.args(arguments);

    oncesink_test_support::raise_open_file_limit();
    let _offer = is_on_demand.then(|| OnDemandServers::offer_to(&mut command));
    if !is_on_demand {
        start_all(&mut command).await;
    }

    match command.status() {
        // As in a shell, a command that a signal ended has the status 128 plus the signal number.
        Ok(status) => {
            let code = status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or(0));
            ExitCode::from(u8::try_from(code).unwrap_or(1))
        }
        Err(e) => {
            eprintln!("cannot run {}: {e}", command.get_program().display());
            ExitCode::from(127)
        }
    }
}

/// Starts the servers in parallel, and passes their addresses to the command.
async fn start_all(command: &mut Command) {
    let servers = Servers::shared().await;
    let (brokers, postgres, mysql) = tokio::join!(
        tokio::task::spawn_blocking(|| servers.kafka()),
        tokio::task::spawn_blocking(|| servers.postgres()),
        servers.mysql()
    );
    let (brokers, postgres) = (brokers.expect("starting Kafka"), postgres.expect("starting Postgres"));

    // Brokers do not report their release, so it is known only for those that were started here.
    let is_external = std::env::var(KAFKA_VARIABLE).is_ok_and(|address| !address.is_empty());
    let kafka_version = if is_external { "external".to_owned() } else { kafka::installed_version() };
    println!(
        "versions: kafka {kafka_version}, postgres {}, {}",
        postgres.version().await,
        mysql.version().await
    );

    command.env(KAFKA_VARIABLE, brokers.bootstrap());
    command.env(POSTGRES_VARIABLE, postgres.url()).env(MYSQL_VARIABLE, mysql.url());
}
