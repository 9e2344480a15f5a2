//! The servers of a comparison. Each database server starts when the first deployment needs it.

use oncesink_test_support::kafka::{KafkaCluster, KafkaOptions};
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::postgres::PostgresServer;
use tokio::sync::OnceCell;

use crate::deployment::Kind;

#[derive(Default)]
pub(crate) struct Servers {
    kafka: OnceCell<KafkaCluster>,
    postgres: OnceCell<PostgresServer>,
    mysql: OnceCell<MysqlServer>,
}

impl Servers {
    pub(crate) async fn kafka(&self) -> &KafkaCluster {
        oncesink_test_support::raise_open_file_limit();
        self.kafka.get_or_init(|| KafkaCluster::start(KafkaOptions::one().heap_mb(512))).await
    }

    /// Returns the administrator's URL.
    pub(crate) async fn database_url(&self, kind: Kind) -> &str {
        // Autovacuum would use transaction IDs, which are counted.
        let settings = [("autovacuum", "off"), ("shared_buffers", "128MB"), ("max_wal_size", "1GB")];
        match kind {
            Kind::Postgres => self.postgres.get_or_init(|| PostgresServer::start_with(&settings)).await.url(),
            Kind::Mysql => self.mysql.get_or_init(|| MysqlServer::start_with(&[])).await.url(),
        }
    }
}
