//! A database of a test's own, emptied into a text and filled from one.
//!
//! Invariant: a text names no server: what differs from one to the next stands in it as a word between `@`, see [`Names`].

use std::process::Command;
use std::time::Duration;

use oncesink_test_support::Servers;
use oncesink_test_support::database::Database;
use oncesink_test_support::sqlite::File;

/// How long anything here may take.
pub(crate) const PATIENCE: Duration = Duration::from_secs(120);

/// Lines of a dump that set up the session of the tool that reads it.
const OF_THE_TOOL: [&str; 7] =
    ["--", "/*", "SET ", "SELECT pg_catalog.set_config", "\\", "CREATE SCHEMA", "PRAGMA"];

/// The statements that create the views of a MySQL database.
const MYSQL_VIEWS: &str = "SELECT CAST(CONCAT('CREATE SQL SECURITY ', security_type, ' VIEW `', table_name, '` AS ', \
                           view_definition, ';') AS CHAR) FROM information_schema.views WHERE table_schema = DATABASE()";

/// The kinds of the bundled sinks.
pub(crate) const KINDS: [&str; 3] = ["postgres", "mysql", "sqlite"];

pub(crate) struct Place {
    /// As the file has it.
    pub(crate) kind: &'static str,
    pub(crate) url: String,
    /// The schema or database; none in a file.
    name: Option<String>,
    pub(crate) database: Database,
    _file: Option<File>,
}

impl Place {
    pub(crate) async fn new(kind: &'static str) -> Self {
        let (url, name, file) = match kind {
            "postgres" => {
                let schema = Servers::shared().await.postgres().schema("released").await;
                (schema.url().to_owned(), Some(schema.name().to_owned()), None)
            }
            "mysql" => {
                let database = Servers::shared().await.mysql().await.database("released").await;
                (database.url().to_owned(), Some(database.name().to_owned()), None)
            }
            _ => {
                let file = File::new("released");
                (file.url(), None, Some(file))
            }
        };
        let database = Database::connect(&url).await;
        Self { kind, url, name, database, _file: file }
    }

    /// What stands for this place in a text, and what is there now.
    pub(crate) fn words(&self) -> Vec<(String, String)> {
        self.name.iter().map(|name| ("@schema@".to_owned(), name.clone())).collect()
    }

    /// Everything in it, as the database's own tool writes it.
    pub(crate) async fn dump(&self) -> String {
        let mut tool = match self.kind {
            "postgres" => {
                let mut tool = Command::new("pg_dump");
                let schema = format!("--schema={}", self.name.as_deref().expect("a schema"));
                tool.args(["--inserts", "--no-owner", "--no-privileges", &schema, &self.url]);
                tool
            }
            "mysql" => {
                let (account, place) = self.url["mysql://".len()..].split_once('@').expect("an account");
                let (user, password) = account.split_once(':').expect("a password");
                let (address, name) = place.split_once('/').expect("a database");
                let (host, port) = address.split_once(':').expect("a port");
                let mut tool = Command::new("mariadb-dump");
                tool.args([
                    "--no-tablespaces",
                    "--skip-opt",
                    "--create-options",
                    "--compact",
                    "--complete-insert",
                    "--hex-blob",
                ]);
                // The tool writes a view inside of comments. It is added below instead.
                tool.arg(format!("--ignore-table={name}.oncesink_complete_until"));
                tool.args([format!("--host={host}"), format!("--port={port}"), format!("--user={user}")]);
                tool.args([&format!("--password={password}"), name]);
                tool
            }
            _ => {
                let mut tool = Command::new("sqlite3");
                tool.args([&self.url["sqlite://".len()..], ".dump"]);
                tool
            }
        };
        let output = tool.output().expect("running the database's tool");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let text = String::from_utf8(output.stdout).expect("a text");
        let lines = text
            .lines()
            .filter(|line| !line.is_empty() && !OF_THE_TOOL.iter().any(|word| line.starts_with(word)));
        // The server's default, which MariaDB does not know.
        let mut lines = Vec::from_iter(lines.map(|line| line.replace(" COLLATE=utf8mb4_0900_ai_ci", "")));
        if self.kind == "mysql" {
            lines = lines.iter().map(|line| with_readable_literals(line)).collect();
            lines.extend(self.database.lines(MYSQL_VIEWS).await);
        }
        lines.iter().map(|line| format!("{line}\n")).collect()
    }

    pub(crate) async fn load(&self, text: &str) {
        self.database.execute(text).await;
    }

    /// Bytes as they are written here.
    pub(crate) fn bytes(&self, text: &str) -> String {
        let digits = to_hex(text.as_bytes());
        if self.kind == "postgres" { format!("'\\x{digits}'::bytea") } else { format!("x'{digits}'") }
    }
}

pub(crate) fn to_hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

pub(crate) fn from_hex(digits: &str) -> Option<Vec<u8>> {
    (0..digits.len()).step_by(2).map(|at| u8::from_str_radix(digits.get(at..at + 2)?, 16).ok()).collect()
}

/// Turns the hexadecimal literals of a MySQL dump into strings where they hold plain text, so that the names in
/// them can be replaced by placeholders.
fn with_readable_literals(line: &str) -> String {
    let is_plain = |byte: &u8| byte.is_ascii_graphic() && !b"'\\".contains(byte);
    let readable = |piece: &str| {
        let digits = piece.strip_prefix("0x")?.trim_end_matches([',', ')']);
        let text = String::from_utf8(from_hex(digits).filter(|bytes| bytes.iter().all(is_plain))?).ok()?;
        Some(format!("'{text}'{}", &piece[2 + digits.len()..]))
    };
    let pieces = line.split_inclusive(['(', ',', ')']);
    pieces.map(|piece| readable(piece).unwrap_or_else(|| piece.to_owned())).collect()
}
