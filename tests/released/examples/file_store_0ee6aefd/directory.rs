//! The target: a directory in which each commit is one numbered file, such as `00000000000000000007.jsonl`.
//!
//! The first line of a file lists the entries that the commit wrote, and the other lines are the sink's data.
//! A commit writes its file under a temporary name and then hard-links it to the next number. The link fails
//! if that number is taken, so only one of two concurrent commits succeeds. A rename would replace the other
//! file instead. For the same reason, a numbered file must never be deleted.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use oncesink::config::SinkSection;
use oncesink::entries::{CommitOutcome, EntryTarget, EntryUpdate, TargetCheck};
use oncesink::{Class, Failure, Uuid, async_trait};

pub(crate) struct Directory {
    pub(crate) path: PathBuf,
    log: Arc<Mutex<CommitLog>>,
}

/// The entries as of the latest commit that this process has read.
#[derive(Default)]
struct CommitLog {
    path: PathBuf,
    commits: u64,
    entries: BTreeMap<String, String>,
    has_lines: bool,
}

/// An open transaction, which collects its lines in memory.
pub(crate) struct Lines {
    pub(crate) text: String,
    /// Whether the directory had any lines when the transaction began.
    pub(crate) follows_others: bool,
}

impl Directory {
    pub(crate) fn at(path: PathBuf) -> Self {
        let log = CommitLog { path: path.clone(), ..CommitLog::default() };
        Self { path, log: Arc::new(Mutex::new(log)) }
    }

    /// Reads the commits of other processes and then runs `call`, on a thread that may block.
    async fn with_log<R: Send + 'static>(
        &self,
        call: impl FnOnce(&mut CommitLog) -> io::Result<R> + Send + 'static,
    ) -> Result<R, Failure> {
        let log = Arc::clone(&self.log);
        let task = tokio::task::spawn_blocking(move || {
            let mut log = log.lock().unwrap_or_else(PoisonError::into_inner);
            let result = log.catch_up().and_then(|()| call(&mut log));
            result.map_err(|error| format!("{}: {error}", log.path.display()))
        });
        let result = task.await.unwrap_or_else(|error| Err(error.to_string()));
        result.map_err(|message| Failure::new(Class::Transient, message))
    }
}

impl CommitLog {
    fn next_file(&self) -> PathBuf {
        self.path.join(format!("{:020}.jsonl", self.commits + 1))
    }

    fn catch_up(&mut self) -> io::Result<()> {
        loop {
            let mut file = match File::open(self.next_file()) {
                Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
                opened => BufReader::new(opened?),
            };
            let mut first_line = String::new();
            file.read_line(&mut first_line)?;
            for (key, value) in serde_json::from_str::<Vec<(String, Option<String>)>>(&first_line)? {
                match value {
                    Some(value) => self.entries.insert(key, value),
                    None => self.entries.remove(&key),
                };
            }
            self.has_lines |= !file.fill_buf()?.is_empty();
            self.commits += 1;
        }
    }

    fn commit(&mut self, lines: &str, update: &EntryUpdate) -> io::Result<CommitOutcome> {
        // A process that is killed leaves this file behind. Readers ignore it, and it can be deleted.
        let temporary = self.path.join(format!("{}.tmp", Uuid::new_v4()));
        let outcome = File::create_new(&temporary).and_then(|mut file| {
            file.write_all(format!("{}\n{lines}", serde_json::to_string(&update.writes)?).as_bytes())?;
            file.sync_all()?;
            while update.expected.iter().all(|(key, value)| self.entries.get(key) == value.as_ref()) {
                match fs::hard_link(&temporary, self.next_file()) {
                    Err(error) if error.kind() == ErrorKind::AlreadyExists => self.catch_up()?,
                    linked => return linked.map(|()| CommitOutcome::Committed),
                }
            }
            Ok(CommitOutcome::Conflict)
        });
        let _ = fs::remove_file(&temporary);
        File::open(&self.path)?.sync_all()?;
        outcome
    }
}

#[async_trait]
impl EntryTarget for Directory {
    const SCHEMES: &'static [&'static str] = &["lines"];
    const EXAMPLE: &'static str = "lines:///srv/archive";
    type Tx = Lines;

    fn new(sink: &SinkSection) -> Result<Self, Failure> {
        let url = sink.target.url.current().map_err(Failure::fatal)?;
        Ok(Self::at(url.trim_start_matches("lines://").trim_start_matches("lines:").into()))
    }

    async fn get(&self, keys: &[String]) -> Result<Vec<Option<String>>, Failure> {
        let keys = keys.to_vec();
        self.with_log(move |log| Ok(keys.iter().map(|key| log.entries.get(key).cloned()).collect())).await
    }

    async fn scan(&self, from: &str, to: &str, limit: usize) -> Result<Vec<(String, String)>, Failure> {
        let keys = from.to_owned()..to.to_owned();
        let copy = |(key, value): (&String, &String)| (key.clone(), value.clone());
        self.with_log(move |log| Ok(log.entries.range(keys).take(limit).map(copy).collect())).await
    }

    async fn begin(&self) -> Result<Lines, Failure> {
        self.with_log(|log| Ok(Lines { text: String::new(), follows_others: log.has_lines })).await
    }

    async fn commit(&self, tx: Lines, update: &EntryUpdate) -> Result<CommitOutcome, Failure> {
        let update = update.clone();
        self.with_log(move |log| log.commit(&tx.text, &update)).await
    }

    async fn check(&self) -> Result<TargetCheck, Failure> {
        let (path, mut found) = (&self.path, TargetCheck::default());
        found.server_version = Some("a directory of lines".to_owned());
        found.entries = Some(path.display().to_string());
        if !path.is_dir() {
            found.problems.push(format!("{} is not a directory; create it", path.display()));
        } else if path.join("manifests").exists() {
            found.problems.push("another program keeps its offsets here; use an empty directory".to_owned());
        }
        Ok(found)
    }
}
