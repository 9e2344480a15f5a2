//! The servers of a comparison. Each database server starts when the first deployment needs it.

use oncesink_test_support::kafka::{KafkaCluster, KafkaOptions};
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::postgres::PostgresServer;
use oncesink_test_support::production::ReplicatedMysql;
use tokio::sync::OnceCell;

use crate::deployment::{Deployment, Kind};

/// The database server of a deployment.
#[derive(Clone, Copy)]
pub(crate) struct DatabaseServer<'s> {
    /// The administrator's URL.
    pub(crate) url: &'s str,
    pub(crate) pid: u32,
    /// The server together with its replica, if it has one.
    pub(crate) replicated: Option<&'s ReplicatedMysql>,
}

#[derive(Default)]
pub(crate) struct Servers {
    kafka: OnceCell<KafkaCluster>,
    postgres: OnceCell<PostgresServer>,
    mysql: OnceCell<MysqlServer>,
    replicated_mysql: OnceCell<ReplicatedMysql>,
}

impl Servers {
    pub(crate) async fn kafka(&self) -> &KafkaCluster {
        oncesink_test_support::raise_open_file_limit();
        self.kafka.get_or_init(|| KafkaCluster::start(KafkaOptions::one().heap_mb(512))).await
    }

    pub(crate) async fn database(&self, deployment: &Deployment) -> DatabaseServer<'_> {
        match deployment.kind {
            Kind::Postgres => {
                // Autovacuum would use transaction IDs, which are counted.
                let settings = [("autovacuum", "off"), ("shared_buffers", "128MB"), ("max_wal_size", "1GB")];
                let server = self.postgres.get_or_init(|| PostgresServer::start_with(&settings)).await;
                DatabaseServer { url: server.url(), pid: server.pid(), replicated: None }
            }
            Kind::Mysql if deployment.is_replicated() => {
                let servers = self.replicated_mysql.get_or_init(ReplicatedMysql::start).await;
                let primary = servers.primary();
                DatabaseServer { url: primary.url(), pid: primary.pid(), replicated: Some(servers) }
            }
            Kind::Mysql => {
                let server = self.mysql.get_or_init(|| MysqlServer::start_with(&[])).await;
                DatabaseServer { url: server.url(), pid: server.pid(), replicated: None }
            }
        }
    }
}
