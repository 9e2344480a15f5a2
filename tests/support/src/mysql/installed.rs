//! Selects the server that tests start: MySQL from conda-forge, the system's MariaDB, or the one in a given
//! folder.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;

use nix::unistd::geteuid;

use crate::workdir::Workdir;
use crate::{cache, conda, programs};

/// The variable that selects the server: `mysql-8.4` (the default), another MySQL release, `mariadb`, or a
/// folder. Without `micromamba`, the default is `mariadb` if the system has it.
pub const MYSQL_SERVER_VARIABLE: &str = "ONCESINK_TEST_MYSQL_SERVER";

const DEFAULT: &str = "mysql-8.4";

const INSTALL_ADVICE: &str = "set ONCESINK_TEST_MYSQL to the URL of a running server, or set \
                              ONCESINK_TEST_MYSQL_SERVER to a folder of server programs or to mariadb";

/// A server that can be started.
#[derive(Debug)]
pub(super) struct Installed {
    pub(super) program: PathBuf,
    /// The name of its template, such as `mariadb-10.11.19`.
    name: String,
    pub(super) is_mariadb: bool,
}

/// A setting that takes effect only if the data folder was initialised with it.
const INITIALIZATION_SETTING: &str = "lower-case-table-names";

/// The redo log size matches the template's. Otherwise, the server would create a new log at startup.
const MARIADB_OPTIONS: &[&str] = &["--innodb-log-file-size=32M"];

/// Disabling features that no test needs halves the startup time. The server generates no certificates, so
/// that a proxy can read the sessions unless a test configures TLS.
const MYSQL_OPTIONS: &[&str] = &[
    "--innodb-redo-log-capacity=32M",
    // The doublewrite buffer protects against torn pages after a power failure, which a kill cannot cause.
    "--innodb-doublewrite=OFF",
    // These threads are meant for many cores. Without them, each session writes its own commit, and a kill
    // loses asynchronous commits.
    "--innodb-log-writer-threads=OFF",
    "--performance-schema=OFF",
    "--mysqlx=OFF",
    "--disable-log-bin",
    "--auto-generate-certs=OFF",
];

/// Creates an administrator account for connections from loopback.
const ROOT: &str =
    "CREATE USER 'root'@'127.0.0.1';\nGRANT ALL PRIVILEGES ON *.* TO 'root'@'127.0.0.1' WITH GRANT OPTION;\n";

impl Installed {
    /// Returns the server that the variable selects, and installs it on first use.
    pub(super) fn chosen() -> &'static Self {
        static CHOSEN: OnceLock<Installed> = OnceLock::new();
        CHOSEN.get_or_init(|| {
            let name = std::env::var(MYSQL_SERVER_VARIABLE).unwrap_or_default();
            if !name.is_empty() {
                Self::by_name(&name)
            } else if conda::is_available() || programs::find("mariadbd").is_none() {
                Self::by_name(DEFAULT)
            } else {
                // Unlike `eprintln!`, this is not captured by the test harness.
                let notice = "micromamba was not found, so the MySQL tests run on the system's MariaDB";
                writeln!(std::io::stderr(), "{notice}").expect("writing to standard error");
                Self::by_name("mariadb")
            }
        })
    }

    /// Returns the system's MariaDB, whichever server is chosen.
    pub(super) fn mariadb() -> &'static Self {
        static MARIADB: OnceLock<Installed> = OnceLock::new();
        MARIADB.get_or_init(|| Self::by_name("mariadb"))
    }

    /// Returns the chosen server if it is MySQL, and otherwise the default release of MySQL.
    pub(super) fn mysql() -> &'static Self {
        static MYSQL: OnceLock<Installed> = OnceLock::new();
        if Self::chosen().is_mariadb { MYSQL.get_or_init(|| Self::by_name(DEFAULT)) } else { Self::chosen() }
    }

    fn by_name(name: &str) -> Self {
        if name == "mariadb" {
            return Self::at(programs::require("mariadbd"));
        }
        if let Some(release) = name.strip_prefix("mysql-") {
            return Self::at(conda::programs("mysql-server", release, INSTALL_ADVICE).join("mysqld"));
        }

        let folder = Path::new(name);
        let program =
            ["mariadbd", "mysqld"].map(|name| folder.join(name)).into_iter().find(|path| path.exists());
        Self::at(program.unwrap_or_else(|| {
            panic!("{MYSQL_SERVER_VARIABLE} is {name}: write mysql-8.4, mysql-9.5, mariadb, or a folder with mysqld or mariadbd")
        }))
    }

    fn at(program: PathBuf) -> Self {
        let mut command = Command::new(&program);
        let version = command.arg("--version").output();
        let version =
            version.unwrap_or_else(|error| panic!("cannot run {}: {error}", program.display())).stdout;
        let version = String::from_utf8_lossy(&version);

        let is_mariadb = version.contains("MariaDB");
        let number = version.split_whitespace().nth(2).expect("a version");
        let name = format!("{}-{number}", if is_mariadb { "mariadb" } else { "mysql" });
        Self { program, name, is_mariadb }
    }

    /// Returns the startup options that are specific to this kind of server.
    pub(super) fn tuning(&self) -> &'static [&'static str] {
        if self.is_mariadb { MARIADB_OPTIONS } else { MYSQL_OPTIONS }
    }

    /// Returns an initialised data folder, which is created once for each version of the server.
    pub(super) fn template(&self, settings: &[(String, String)]) -> PathBuf {
        let given = settings.iter().find(|(key, _)| !self.is_mariadb && key == INITIALIZATION_SETTING);
        let fixed: Vec<String> = given.iter().map(|(key, value)| format!("--{key}={value}")).collect();
        cache::entry(&format!("{}{}", self.name, fixed.concat()), |folder| {
            let tuned = self.tuning().iter().map(|option| (*option).to_owned());
            let options = tuned.chain(fixed).chain([format!("--datadir={}", folder.display())]);
            if self.is_mariadb { self.initialize_mariadb(options) } else { self.initialize_mysql(options) }
        })
    }

    fn initialize_mariadb(&self, options: impl Iterator<Item = String>) {
        let beside = self.program.with_file_name("mariadb-install-db");
        let mut install = Command::new(if beside.exists() { beside } else { "mariadb-install-db".into() });
        install.args(["--no-defaults", "--auth-root-authentication-method=normal", "--skip-test-db"]);
        install.args(as_root()).args(options);
        run(install);
    }

    fn initialize_mysql(&self, options: impl Iterator<Item = String>) {
        let folder = Workdir::new("initialize");
        let accounts = folder.path().join("accounts.sql");
        std::fs::write(&accounts, ROOT).expect("writing the first statements of a server");

        let mut initialize = Command::new(&self.program);
        initialize.args(["--no-defaults", "--initialize-insecure"]).args(as_root()).args(options);
        initialize.arg(format!("--init-file={}", accounts.display()));
        run(initialize);
    }
}

/// A server refuses to run as root without this option.
pub(super) fn as_root() -> Option<&'static str> {
    geteuid().is_root().then_some("--user=root")
}

pub(super) fn run(mut command: Command) {
    let name = command.get_program().to_os_string();
    let output = command.stdin(Stdio::null()).output().unwrap_or_else(|e| panic!("cannot run {name:?}: {e}"));
    assert!(output.status.success(), "{name:?} failed: {}", String::from_utf8_lossy(&output.stderr));
}
