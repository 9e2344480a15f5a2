//! `servers -- COMMAND...` starts Kafka, Postgres, and MySQL or MariaDB, and runs the command with their
//! addresses in its environment. It then stops the servers and exits with the command's status.
//!
//! It also prints the versions that the servers report, on a line of their own.

use std::os::unix::process::ExitStatusExt;
use std::process::{Command, ExitCode};

use oncesink_test_support::kafka::{self, KafkaCluster};
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::postgres::PostgresServer;
use oncesink_test_support::{KAFKA_VARIABLE, MYSQL_VARIABLE, POSTGRES_VARIABLE};

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let mut arguments = std::env::args_os().skip(1).skip_while(|argument| argument == "--");
    let Some(program) = arguments.next() else {
        eprintln!("usage: servers -- COMMAND [ARGUMENT...]");
        return ExitCode::from(2);
    };
    let mut command = Command::new(program);
    command.args(arguments);

    oncesink_test_support::raise_open_file_limit();
    let (kafka, postgres, mysql) = tokio::join!(
        tokio::task::spawn_blocking(KafkaCluster::start_shared),
        PostgresServer::start(),
        tokio::task::spawn_blocking(MysqlServer::start_shared)
    );
    let kafka = kafka.expect("starting Kafka");
    let mysql = mysql.expect("starting MySQL");
    println!(
        "versions: kafka {}, postgres {}, {}",
        kafka::installed_version(),
        postgres.version().await,
        mysql.version().await
    );
    command.env(KAFKA_VARIABLE, kafka.bootstrap());
    command.env(POSTGRES_VARIABLE, postgres.url()).env(MYSQL_VARIABLE, mysql.url());
    let status = command.status();
    drop((kafka, postgres, mysql));
    match status {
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
