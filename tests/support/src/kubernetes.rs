//! Runs `helm` and `kubectl` against an API server on loopback. There is no controller and no node, so no pod
//! ever runs.

use std::path::PathBuf;
use std::time::Duration;

use serde_json::json;

use crate::process::{Launch, Process};
use crate::tls::Authority;
use crate::{conda, eventually, ports};

const START_MAX: Duration = Duration::from_secs(300);

/// Returns the path of `helm`, `kubectl`, `kube-apiserver` or `etcd`.
pub fn program(name: &str) -> PathBuf {
    let extras = ["kubernetes-client", "kubernetes-helm=4", "etcd"];
    let otherwise = "name a folder with the programs in ONCESINK_TEST_KUBERNETES";
    let named = std::env::var_os("ONCESINK_TEST_KUBERNETES").map(PathBuf::from);
    named.unwrap_or_else(|| conda::programs_with("kubernetes-server", "1.34", &extras, otherwise)).join(name)
}

/// An API server with its `etcd`. Dropping it stops both.
#[derive(Debug)]
pub struct ApiServer {
    kubeconfig: String,
    server: Process,
    _etcd: Process,
}

impl ApiServer {
    /// Starts the server, and waits until it is ready.
    pub async fn start() -> Self {
        let [clients, peers] = [(); 2].map(|()| format!("http://127.0.0.1:{}", ports::free()));
        let etcd = Launch::new(program("etcd"))
            .args(["--listen-client-urls", &clients, "--advertise-client-urls", &clients])
            .args(["--listen-peer-urls", &peers, "--initial-advertise-peer-urls", &peers])
            .args(["--initial-cluster", &format!("default={peers}")])
            .start();

        let port = ports::free().to_string();
        let authority = Authority::new("Kubernetes");
        let identity = authority.issue("server", &["localhost"]);
        let server = Launch::new(program("kube-apiserver"))
            .file("ca.pem", &authority.certificate())
            .file("server.pem", &identity.certificate)
            .file("server.key", &identity.key)
            .file("tokens.csv", "test,admin,admin,system:masters\n")
            .args(["--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--secure-port", &port])
            .args(["--endpoint-reconciler-type=none", "--etcd-servers", &clients])
            .args(["--tls-cert-file=server.pem", "--tls-private-key-file=server.key"])
            .args(["--token-auth-file=tokens.csv", "--service-account-issuer=https://localhost"])
            .args(["--service-account-key-file=server.pem", "--service-account-signing-key-file=server.key"])
            .start();

        let cluster = json!({
            "server": format!("https://127.0.0.1:{port}"),
            "tls-server-name": "localhost",
            "certificate-authority": server.folder().join("ca.pem"),
        });
        let kubeconfig = json!({
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{ "name": "test", "cluster": cluster }],
            "users": [{ "name": "test", "user": { "token": "test" } }],
            "contexts": [{ "name": "test", "context": { "cluster": "test", "user": "test", "namespace": "test" } }],
            "current-context": "test",
        });

        let started = Self { kubeconfig: kubeconfig.to_string(), server, _etcd: etcd };
        eventually(START_MAX, async || started.is_ready().await.then_some(())).await;
        started
    }

    async fn is_ready(&self) -> bool {
        assert!(self.server.is_running(), "{}", self.server.text());
        self.client("kubectl").args(["get", "--raw=/readyz"]).run(START_MAX).await.0 == 0
    }

    /// Prepares `helm` or `kubectl` for the namespace `test` of this server, which the caller must create.
    pub fn client(&self, name: &str) -> Launch {
        Launch::new(program(name))
            .file("kubeconfig", &self.kubeconfig)
            .env("KUBECACHEDIR", &self.server.folder().join("cache").display().to_string())
            // This variable would take precedence over the file.
            .env("HELM_KUBEAPISERVER", "")
            .arg("--kubeconfig=kubeconfig")
    }
}
