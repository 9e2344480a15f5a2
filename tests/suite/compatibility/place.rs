//! A test's own database, which can be dumped as text and loaded again.
//!
//! Invariant: a dump names no server. Whatever differs between servers is a placeholder, such as `@schema@`.

use std::process::Command;

use oncesink_test_support::Servers;
use oncesink_test_support::database::Database;
use oncesink_test_support::sqlite::File;

/// Lines of a dump that set up the session of the tool that reads it.
const OF_THE_TOOL: [&str; 7] =
    ["--", "/*", "SET ", "SELECT pg_catalog.set_config", "\\", "CREATE SCHEMA", "PRAGMA"];

/// The statements that create the views of a MySQL database.
const MYSQL_VIEWS: &str = "SELECT CAST(CONCAT('CREATE SQL SECURITY ', security_type, ' VIEW `', table_name, '` AS ', \
                           view_definition, ';') AS CHAR) FROM information_schema.views WHERE table_schema = DATABASE()";

pub(super) struct Place {
    /// As the file has it.
    pub(super) kind: &'static str,
    pub(super) url: String,
    /// The schema or database; none in a file.
    name: Option<String>,
    pub(super) database: Database,
    _file: Option<File>,
}

impl Place {
    pub(super) async fn new(kind: &'static str) -> Self {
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
    pub(super) fn words(&self) -> Vec<(String, String)> {
        self.name.iter().map(|name| ("@schema@".to_owned(), name.clone())).collect()
    }

    /// Everything in it, as the database's own tool writes it.
    pub(super) async fn dump(&self) -> String {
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

    pub(super) async fn load(&self, text: &str) {
        self.database.execute(text).await;
    }

    /// Bytes as they are written here.
    pub(super) fn bytes(&self, text: &str) -> String {
        let digits = hex::encode(text);
        if self.kind == "postgres" { format!("'\\x{digits}'::bytea") } else { format!("x'{digits}'") }
    }
}

/// Turns the hexadecimal literals of a MySQL dump into strings where they hold plain text, so that the names in
/// them can be replaced by placeholders.
fn with_readable_literals(line: &str) -> String {
    let is_plain = |byte: &u8| (b' '..=b'~').contains(byte) && !b"'\\".contains(byte);
    let readable = |piece: &str| {
        let digits = piece.strip_prefix("0x")?.trim_end_matches([',', ')']);
        let text =
            String::from_utf8(hex::decode(digits).ok().filter(|bytes| bytes.iter().all(is_plain))?).ok()?;
        Some(format!("'{text}'{}", &piece[2 + digits.len()..]))
    };
    let pieces = line.split_inclusive(['(', ',', ')']);
    pieces.map(|piece| readable(piece).unwrap_or_else(|| piece.to_owned())).collect()
}
