//! Clusters on the loopback interface in which every node accepts writes.

use std::path::Path;
use std::time::Duration;

use sqlx::{AssertSqlSafe, Executor, Row};

use super::MysqlServer;
use super::installed::Installed;
use crate::{eventually, ports};

const DEADLINE: Duration = Duration::from_secs(240);

fn free_address() -> String {
    format!("127.0.0.1:{}", ports::free())
}

/// No program reports where Galera is installed, so this tries the folders that distributions use.
fn galera_library() -> String {
    ["lib/galera", "lib64/galera", "lib64/galera-4", "lib"]
        .into_iter()
        .map(|folder| format!("/usr/{folder}/libgalera_smm.so"))
        .find(|library| Path::new(library).exists())
        .expect("this test needs libgalera_smm.so. Install your distribution's package of Galera")
}

impl MysqlServer {
    /// Starts a Galera cluster with the system's MariaDB.
    pub async fn start_galera(size: usize) -> Vec<Self> {
        let mut nodes = Vec::new();
        let mut members = Vec::<String>::new();
        for nth in 0..size {
            let address = free_address();
            let options =
                format!("gmcast.listen_addr=tcp://{address};ist.recv_addr={};gcache.size=8M", free_address());
            let settings = [
                ("wsrep-on", "ON"),
                ("wsrep-provider", &galera_library()),
                ("wsrep-provider-options", &options),
                ("wsrep-cluster-address", &format!("gcomm://{}", members.join(","))),
                ("wsrep-node-name", &format!("node{nth}")),
                ("wsrep-node-address", &address),
                ("wsrep-sst-method", "rsync"),
                ("wsrep-sst-receive-address", &free_address()),
                ("binlog-format", "ROW"),
                ("innodb-autoinc-lock-mode", "2"),
            ];

            let node = Self::start_node(Installed::mariadb, &settings).await;
            node.wait_for("SHOW STATUS LIKE 'wsrep_local_state_comment'", "Synced").await;
            nodes.push(node);
            members.push(address);
        }
        nodes
    }

    /// Starts MySQL servers with Group Replication in multi-primary mode.
    pub async fn start_group(size: usize) -> Vec<Self> {
        let name = uuid::Uuid::new_v4().to_string();
        let addresses = Vec::from_iter((0..size).map(|_| free_address()));

        let mut nodes = Vec::new();
        for (nth, address) in addresses.iter().enumerate() {
            let settings = [
                ("server-id", &*(nth + 1).to_string()),
                ("report-host", "127.0.0.1"),
                ("log-bin", "binlog"),
                ("log-replica-updates", "ON"),
                ("gtid-mode", "ON"),
                ("enforce-gtid-consistency", "ON"),
                ("performance-schema", "ON"),
                ("plugin-load-add", "group_replication.so"),
                ("group-replication-group-name", &name),
                ("group-replication-local-address", address),
                ("group-replication-group-seeds", &addresses[0]),
                ("group-replication-ip-allowlist", "127.0.0.1"),
                ("group-replication-bootstrap-group", if nth == 0 { "ON" } else { "OFF" }),
                // MySQL 9.5 requires TLS between the nodes by default, and these have no certificates.
                ("group-replication-ssl-mode", "DISABLED"),
                ("group-replication-recovery-use-ssl", "OFF"),
                ("group-replication-start-on-boot", "OFF"),
                ("group-replication-single-primary-mode", "OFF"),
                ("group-replication-enforce-update-everywhere-checks", "ON"),
            ];

            let node = Self::start_node(Installed::mysql, &settings).await;
            let started = node.connection().await.execute("START GROUP_REPLICATION USER = 'root'").await;
            started.unwrap_or_else(|error| panic!("{error}\n{}", node.log()));
            node.wait_for("SHOW VARIABLES LIKE 'read_only'", "OFF").await;
            nodes.push(node);
        }
        nodes
    }

    async fn start_node(installed: fn() -> &'static Installed, settings: &[(&str, &str)]) -> Self {
        let settings = settings.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect();
        let launch = move || Self::launch_on(installed(), None, settings);
        tokio::task::spawn_blocking(launch).await.expect("starting a node")
    }

    /// Waits until a SHOW statement returns this value.
    async fn wait_for(&self, show: &str, value: &str) {
        let has_value = async || {
            let row = self.connection().await.fetch_one(AssertSqlSafe(show)).await.ok()?;
            (row.get_unchecked::<String, _>(1) == value).then_some(())
        };
        eventually(DEADLINE, has_value).await;
    }
}
