//! The idle connections with which an application fills a pooler in session mode.

use sqlx::postgres::PgConnectOptions;
use sqlx::{ConnectOptions, Executor};
use tokio::sync::watch;
use tokio::task::JoinSet;

/// Connections that each take a session as soon as one is free, and keep it. Dropping this closes them.
#[derive(Debug)]
pub struct IdleConnections {
    sessions: watch::Receiver<u64>,
    _connections: JoinSet<()>,
}

impl IdleConnections {
    /// Logs in to a pooler, and requests a session on each connection. It does not wait for the sessions.
    /// The URL must have the sink's role and database, because each such pair has its own pool.
    pub async fn open(url: &str, count: u64) -> Self {
        // PgBouncer refuses this startup parameter.
        let options = url.parse::<PgConnectOptions>().expect("a Postgres URL").extra_float_digits(None);
        let mut logged_in = Vec::new();
        for _ in 0..count {
            logged_in.push(options.connect().await.expect("connecting to the pooler"));
        }

        let (counter, sessions) = watch::channel(0);
        let mut connections = JoinSet::new();
        for mut connection in logged_in {
            let counter = counter.clone();
            connections.spawn(async move {
                if connection.execute("SELECT 1").await.is_ok() {
                    counter.send_modify(|sessions| *sessions += 1);
                    std::future::pending::<()>().await;
                }
            });
        }
        Self { sessions, _connections: connections }
    }

    /// Returns how many connections have a session. Once the pool is full, this grows only when another client
    /// gives its session away.
    pub fn sessions(&self) -> u64 {
        *self.sessions.borrow()
    }
}
