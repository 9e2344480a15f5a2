//! Manages the process and the data folder of one broker, which is also a controller, and injects faults
//! into it.

use std::fs::{self, File};
use std::io::{Error, ErrorKind};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use rdkafka::consumer::Consumer;

use super::client;
use super::install::Installed;
use crate::child::GuardedChild;
use crate::programs;

/// A broker starts in 2 to 3 seconds on an idle machine, but can take thirty times as long under load.
pub(super) const START_DEADLINE: Duration = Duration::from_secs(240);

/// The properties of a broker that stay the same across restarts.
#[derive(Debug)]
pub(super) struct BrokerConfig {
    pub(super) id: i32,
    pub(super) port: u16,
    pub(super) properties: Vec<(String, String)>,
    pub(super) folder: PathBuf,
    pub(super) cluster_id: String,
    pub(super) heap_mb: u32,
    pub(super) java_options: Vec<String>,
}

/// One broker of a cluster.
#[derive(Debug)]
pub struct Broker {
    config: BrokerConfig,
    java: Vec<String>,
    process: Mutex<Option<GuardedChild>>,
}

impl Broker {
    /// Creates the data folder and starts the process, without waiting until it is ready.
    pub(super) fn spawn(config: BrokerConfig, installed: &Installed) -> Self {
        let data = config.folder.join("data");
        copy_folder(&installed.formatted, &data);
        let meta = format!(
            "version=1\ncluster.id={}\nnode.id={}\ndirectory.id={}\n",
            config.cluster_id,
            config.id,
            client::random_kafka_id()
        );
        fs::write(data.join("meta.properties"), meta).expect("writing meta.properties");

        let mut text = format!("log.dirs={}\n", data.display());
        for (key, value) in &config.properties {
            text.push_str(&format!("{key}={value}\n"));
        }
        fs::write(config.folder.join("server.properties"), text).expect("writing server.properties");

        let java = java_arguments(&config, installed);
        let broker = Self { config, java, process: Mutex::new(None) };
        broker.spawn_process();
        broker
    }

    fn spawn_process(&self) {
        let log = File::options()
            .create(true)
            .append(true)
            .open(self.config.folder.join("broker.log"))
            .expect("opening the broker's log");

        let mut command = Command::new(programs::java());
        command.args(&self.java).stdin(Stdio::null());
        command.stdout(log.try_clone().expect("sharing the broker's log")).stderr(log);
        let process = GuardedChild::spawn(command, Signal::SIGKILL).expect("starting java");
        *self.lock_process() = Some(process);
    }

    fn lock_process(&self) -> std::sync::MutexGuard<'_, Option<GuardedChild>> {
        self.process.lock().expect("the broker's lock")
    }

    /// Restarts a stopped broker with the same port and data, and waits until it is ready.
    pub async fn restart(self: &std::sync::Arc<Self>) {
        let broker = std::sync::Arc::clone(self);
        tokio::task::spawn_blocking(move || {
            broker.stop_now();
            broker.spawn_process();
            broker.wait_ready();
        })
        .await
        .expect("restarting the broker");
    }

    /// Waits until the broker reports itself as a live member of the cluster.
    pub(super) fn wait_ready(&self) {
        let begin = Instant::now();
        let consumer = client::plain_consumer(&self.address(), &[]);
        loop {
            self.assert_running();
            let metadata = consumer.client().fetch_metadata(None, Duration::from_millis(500));
            if metadata.is_ok_and(|metadata| metadata.brokers().iter().any(|b| b.id() == self.config.id)) {
                return;
            }
            assert!(
                begin.elapsed() < START_DEADLINE,
                "broker {} does not answer:\n{}",
                self.config.id,
                self.log_tail()
            );
            std::thread::sleep(Duration::from_millis(25));
        }
    }

    fn assert_running(&self) {
        if let Some(status) = self.lock_process().as_ref().and_then(GuardedChild::exit_status) {
            panic!("broker {} ended with {status}:\n{}", self.config.id, self.log_tail());
        }
    }

    fn log_tail(&self) -> String {
        let log = fs::read_to_string(self.config.folder.join("broker.log")).unwrap_or_default();
        let lines: Vec<&str> = log.lines().collect();
        lines[lines.len().saturating_sub(40)..].join("\n")
    }

    /// Returns the broker's id. Ids start at 1.
    pub fn id(&self) -> i32 {
        self.config.id
    }

    /// Returns the address of the listener for clients, as `127.0.0.1:port`.
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.config.port)
    }

    /// Returns the process id.
    ///
    /// # Panics
    /// If the broker has been stopped.
    pub fn pid(&self) -> u32 {
        self.lock_process().as_ref().expect("the broker was stopped").pid()
    }

    /// Whether the process is running or suspended.
    pub fn is_running(&self) -> bool {
        self.lock_process().as_ref().is_some_and(|process| process.exit_status().is_none())
    }

    /// Sends SIGKILL and waits until the process has exited.
    pub fn kill9(&self) {
        self.stop_now();
    }

    fn stop_now(&self) {
        *self.lock_process() = None;
    }

    /// Sends SIGTERM and waits for the broker to exit. It is killed after 60 seconds.
    pub async fn stop(self: &std::sync::Arc<Self>) {
        let broker = std::sync::Arc::clone(self);
        tokio::task::spawn_blocking(move || broker.stop_blocking()).await.expect("stopping the broker");
    }

    pub(super) fn stop_blocking(&self) {
        let process = self.lock_process().take();
        if let Some(process) = process {
            process.signal(Signal::SIGTERM);
            process.wait(Duration::from_secs(60));
        }
    }

    /// Suspends the process with SIGSTOP. Its sockets stay open.
    pub fn freeze(&self) {
        self.signal(Signal::SIGSTOP);
    }

    /// Resumes the process with SIGCONT.
    pub fn thaw(&self) {
        self.signal(Signal::SIGCONT);
    }

    fn signal(&self, signal: Signal) {
        self.lock_process().as_ref().expect("the broker was stopped").signal(signal);
    }

    /// Returns the folder of the partition's log on this broker.
    pub fn partition_folder(&self, topic: &str, partition: i32) -> PathBuf {
        self.config.folder.join("data").join(format!("{topic}-{partition}"))
    }

    /// Copies the broker's data and logs to a subfolder of `folder`.
    pub fn copy_files_to(&self, folder: &Path) {
        copy_folder(&self.config.folder, &folder.join(format!("broker-{}", self.config.id)));
    }

    /// Returns the partition's first segment, which holds all of a short log. The broker reads the file for
    /// each fetch, so a bit that is flipped here reaches consumers.
    pub fn segment(&self, topic: &str, partition: i32) -> PathBuf {
        self.partition_folder(topic, partition).join("00000000000000000000.log")
    }

    /// Flips a bit in the log file, `back` bytes before its last byte. The log ends with its last record, so
    /// 1 selects the end of that record's value if it has no headers.
    pub fn flip_bit(&self, topic: &str, partition: i32, back: u64) -> FlippedBit {
        let segment = self.segment(topic, partition);
        let file = File::options().read(true).write(true).open(segment).expect("opening a segment");
        let at = file.metadata().expect("a segment's size").len() - 1 - back;

        let flipped = FlippedBit { file, at };
        flipped.flip();
        flipped
    }
}

/// A corrupted bit in a log file.
#[derive(Debug)]
pub struct FlippedBit {
    file: File,
    at: u64,
}

impl FlippedBit {
    /// Restores the bit.
    pub fn restore(self) {
        self.flip();
    }

    fn flip(&self) {
        let mut byte = [0];
        self.file.read_exact_at(&mut byte, self.at).expect("reading a byte of a segment");
        self.file.write_all_at(&[byte[0] ^ 1], self.at).expect("writing a byte of a segment");
    }
}

fn java_arguments(config: &BrokerConfig, installed: &Installed) -> Vec<String> {
    let mut arguments = vec![
        format!("-Xmx{}m", config.heap_mb),
        "-XX:+UseSerialGC".into(),
        "-XX:TieredStopAtLevel=1".into(),
        "-XX:-UsePerfData".into(),
        "-XX:+ExitOnOutOfMemoryError".into(),
        "-Xshare:auto".into(),
        "-Djava.awt.headless=true".into(),
    ];
    if let Some(archive) = &installed.archive {
        arguments.push(format!("-XX:SharedArchiveFile={}", archive.display()));
    }
    arguments.extend(config.java_options.iter().cloned());
    arguments.extend(["-cp".into(), installed.class_path.clone(), "kafka.Kafka".into()]);
    arguments.push(config.folder.join("server.properties").display().to_string());
    arguments
}

/// Copies a folder, skipping files that a running broker renames or deletes in the meantime.
fn copy_folder(from: &Path, to: &Path) {
    let is_real_error = |error: &Error| error.kind() != ErrorKind::NotFound;
    fs::create_dir_all(to).expect("creating a folder");
    let entries = match fs::read_dir(from) {
        Err(error) if is_real_error(&error) => panic!("reading {}: {error}", from.display()),
        entries => entries.into_iter().flatten(),
    };

    for entry in entries {
        let entry = entry.expect("reading a folder");
        let source = entry.path();
        let target = to.join(entry.file_name());
        if source.is_dir() {
            copy_folder(&source, &target);
        } else if let Err(error) = fs::copy(&source, target)
            && is_real_error(&error)
        {
            panic!("copying {}: {error}", source.display());
        }
    }
}
