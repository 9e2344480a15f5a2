//! Starts an MIT Kerberos KDC on loopback, with a realm of its own. Its `krb5.conf` turns off all DNS
//! lookups.

use std::fs::{self, File};
use std::net::{Ipv4Addr, TcpStream};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

use nix::sys::signal::Signal;

use crate::child::GuardedChild;
use crate::kafka::install::run;
use crate::workdir::Workdir;
use crate::{eventually_within, ports, programs};

/// The realm of all principals.
pub const REALM: &str = "EXAMPLE.TEST";

const START_DEADLINE: Duration = Duration::from_secs(60);

/// A KDC and its database.
#[derive(Debug)]
pub struct Kdc {
    process: Option<GuardedChild>,
    port: u16,
    folder: Workdir,
}

impl Kdc {
    /// Creates the realm, and starts a KDC whose tickets have this lifetime.
    pub async fn start(lifetime: Duration) -> Self {
        let mut kdc = Self { process: None, port: ports::free(), folder: Workdir::new("kdc") };
        fs::write(kdc.client_config(), kdc.client_config_text()).expect("writing krb5.conf");
        fs::write(kdc.path("kdc.conf"), kdc.server_config_text(lifetime)).expect("writing kdc.conf");

        run(kdc.command("kdb5_util", &["create", "-s", "-P", "master"]));
        kdc.restart().await;
        kdc
    }

    fn client_config_text(&self) -> String {
        format!(
            "[libdefaults]\n\
             default_realm = {REALM}\n\
             dns_canonicalize_hostname = false\n\
             dns_lookup_kdc = false\n\
             dns_lookup_realm = false\n\
             dns_uri_lookup = false\n\
             qualify_shortname = \"\"\n\
             rdns = false\n\
             udp_preference_limit = 1\n\
             [realms]\n\
             {REALM} = {{\n\
             kdc = 127.0.0.1:{port}\n\
             }}\n",
            port = self.port
        )
    }

    /// Clients use TCP. The UDP socket has another address, because [`ports::free`] reserves the usual one.
    fn server_config_text(&self, lifetime: Duration) -> String {
        format!(
            "[realms]\n\
             {REALM} = {{\n\
             database_name = {folder}/principals\n\
             key_stash_file = {folder}/stash\n\
             kdc_listen = 127.0.0.2:{port}\n\
             kdc_tcp_listen = 127.0.0.1:{port}\n\
             max_life = {seconds}s\n\
             }}\n\
             [logging]\n\
             kdc = STDERR\n",
            folder = self.folder.path().display(),
            port = self.port,
            seconds = lifetime.as_secs()
        )
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn command(&self, program: &str, arguments: &[&str]) -> Command {
        let mut command = Command::new(programs::require(program));
        command.env("KRB5_CONFIG", self.client_config()).env("KRB5_KDC_PROFILE", self.path("kdc.conf"));
        command.args(arguments).stdin(Stdio::null());
        command
    }

    /// Returns the path of the realm's `krb5.conf`.
    pub fn client_config(&self) -> String {
        self.path("krb5.conf").display().to_string()
    }

    /// Creates a principal, and returns the path of its keytab.
    pub fn add_principal(&self, name: &str) -> String {
        let keytab = self.path(&format!("{}.keytab", name.replace('/', "_"))).display().to_string();

        run(self.command("kadmin.local", &["addprinc", "-randkey", "+requires_preauth", name]));
        run(self.command("kadmin.local", &["ktadd", "-k", &keytab, name]));
        keytab
    }

    /// Gives a principal a new key, so that its keytab is outdated.
    pub fn change_key(&self, name: &str) {
        run(self.command("kadmin.local", &["change_password", "-randkey", name]));
    }

    /// Logs in with `kinit`, and returns the path of the ticket cache.
    pub fn fill_ticket_cache(&self, name: &str, keytab: &str) -> String {
        let cache = self.path("tickets").display().to_string();

        run(self.command("kinit", &["-k", "-t", keytab, "-c", &cache, name]));
        cache
    }

    /// Kills the KDC. Its port then refuses connections.
    pub fn kill9(&mut self) {
        self.process = None;
    }

    /// Suspends the KDC with SIGSTOP. Its port then accepts connections, but nothing answers.
    pub fn freeze(&self) {
        self.process.as_ref().expect("the KDC was stopped").signal(Signal::SIGSTOP);
    }

    /// Starts the KDC again with the same port and database, and waits until it listens.
    pub async fn restart(&mut self) {
        self.kill9();

        let log = self.path("kdc.log");
        let mut command = self.command("krb5kdc", &["-n"]);
        command.stderr(File::create(&log).expect("creating the KDC's log"));
        self.process = Some(GuardedChild::spawn(command, Signal::SIGKILL).expect("starting krb5kdc"));

        let port = self.port;
        let connect = async || (TcpStream::connect((Ipv4Addr::LOCALHOST, port)), fs::read_to_string(&log));
        drop(eventually_within(START_DEADLINE, connect, |(stream, _)| stream.is_ok()).await);
    }
}
