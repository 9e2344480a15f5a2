//! Fetches `/metrics` and parses it strictly, so that output which a scraper would reject fails the test.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::process::Process;

/// This is ten times what a start needs on a busy machine.
const START_TIMEOUT: Duration = Duration::from_secs(120);
const LISTENING_MESSAGE: &str = "metrics and health at ";

/// One sample of a metric.
#[derive(Clone, Debug, PartialEq)]
pub struct Sample {
    /// The family's name, with a suffix for parts of a histogram.
    pub name: String,
    /// Its labels.
    pub labels: BTreeMap<String, String>,
    /// Its value.
    pub value: f64,
}

/// One parsed response of `/metrics`.
#[derive(Clone, Debug, Default)]
pub struct Scrape {
    /// The type of each family.
    pub types: BTreeMap<String, String>,
    /// The families that have a HELP line.
    pub families_with_help: BTreeSet<String>,
    /// All samples.
    pub samples: Vec<Sample>,
}

/// The listener of a running command.
#[derive(Clone, Debug)]
pub struct Http(pub(crate) String);

impl Http {
    /// Finds the port that the command picked and logged.
    pub async fn of(process: &Process) -> Self {
        process.wait_for_line(|line| line.text.contains(LISTENING_MESSAGE), START_TIMEOUT).await;
        Self::logged(process).expect("the line that was waited for")
    }

    /// Like [`Self::of`], without waiting.
    pub(crate) fn logged(process: &Process) -> Option<Self> {
        let line = process.lines().into_iter().find(|line| line.text.contains(LISTENING_MESSAGE))?;
        let (_, rest) = line.text.split_once("http://").expect("an address");
        Some(Self(rest.chars().take_while(|c| c.is_ascii_digit() || matches!(c, '.' | ':')).collect()))
    }

    /// Returns the metrics of a process, or `None` if it is not listening yet, is suspended or has ended.
    pub async fn try_scrape(process: &Process) -> Option<Scrape> {
        let http = Self::logged(process)?;
        let (_, text) =
            tokio::time::timeout(Duration::from_secs(2), http.try_get("/metrics")).await.ok()?.ok()?;
        Some(Scrape::read(&text))
    }

    /// Returns the URL of its status page.
    pub fn url(&self) -> String {
        format!("http://{}", self.0)
    }

    /// Sends a GET request, and returns the status and the body.
    pub async fn get(&self, path: &str) -> (u16, String) {
        self.try_get(path).await.expect("a response from the listener")
    }

    /// Like [`Self::get`], for a command that may have ended.
    pub(crate) async fn try_get(&self, path: &str) -> io::Result<(u16, String)> {
        let mut stream = TcpStream::connect(&self.0).await?;
        let request = format!("GET {path} HTTP/1.1\r\nHost: oncesink\r\nConnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await?;

        let mut response = String::new();
        stream.read_to_string(&mut response).await?;

        let (head, body) = response.split_once("\r\n\r\n").ok_or(io::ErrorKind::UnexpectedEof)?;
        let status = head.split(' ').nth(1).and_then(|code| code.parse().ok()).expect("a status");
        assert!(!head.contains("chunked"), "{head}");
        Ok((status, body.to_owned()))
    }

    /// Fetches and parses `/metrics`.
    pub async fn scrape(&self) -> Scrape {
        let (status, text) = self.get("/metrics").await;
        assert_eq!(status, 200, "{text}");
        Scrape::read(&text)
    }

    /// Scrapes until the condition holds twice in a row, and returns the second scrape.
    ///
    /// The exporter reads its series one at a time. The first scrape that shows a change in one series may
    /// therefore lack that change in another.
    pub async fn scrape_until(&self, deadline: Duration, condition: impl Fn(&Scrape) -> bool) -> Scrape {
        let has_held = AtomicBool::new(false);
        let holds_again = |scrape: &Scrape| {
            let holds = condition(scrape);
            has_held.swap(holds, Ordering::Relaxed) && holds
        };
        crate::eventually_within(deadline, || self.scrape(), holds_again).await
    }
}

impl Scrape {
    /// Parses the Prometheus text format.
    ///
    /// # Panics
    /// On a malformed line, a duplicate family or series, or a sample outside its family.
    pub(crate) fn read(text: &str) -> Self {
        let mut scrape = Self::default();
        let mut family = String::new();
        let mut series = BTreeSet::new();
        for line in text.lines().filter(|line| !line.is_empty()) {
            if let Some(rest) = line.strip_prefix("# HELP ") {
                let (name, help) = rest.split_once(' ').expect("a name and a help");
                assert!(!help.is_empty() && scrape.families_with_help.insert(name.to_owned()), "{line}");
            } else if let Some(rest) = line.strip_prefix("# TYPE ") {
                let (name, kind) = rest.split_once(' ').expect("a name and a type");
                assert!(
                    scrape.types.insert(name.to_owned(), kind.to_owned()).is_none(),
                    "two families: {line}"
                );
                family = name.to_owned();
            } else {
                let sample = Sample::read(line);
                assert!(sample.name.starts_with(&family), "{line} within {family}");
                assert!(series.insert((sample.name.clone(), sample.labels.clone())), "twice: {line}");
                scrape.samples.push(sample);
            }
        }
        scrape
    }

    /// Returns the samples with this name that have all of these labels.
    pub fn of<'a>(&'a self, name: &'a str, labels: &'a [(&str, &str)]) -> impl Iterator<Item = &'a Sample> {
        self.samples.iter().filter(move |sample| {
            sample.name == name
                && labels.iter().all(|(label, value)| sample.labels.get(*label).is_some_and(|v| v == value))
        })
    }

    /// Returns the value of the only matching sample, or `None` if none matches.
    pub fn value(&self, name: &str, labels: &[(&str, &str)]) -> Option<f64> {
        let mut found = self.of(name, labels);
        let value = found.next().map(|sample| sample.value);
        assert!(found.next().is_none(), "several of {name} {labels:?}");
        value
    }

    /// Returns the sum of all matching samples.
    pub fn sum(&self, name: &str, labels: &[(&str, &str)]) -> f64 {
        self.of(name, labels).map(|sample| sample.value).sum()
    }

    /// Returns the value of a gauge for one partition of a topic.
    pub fn partition(&self, name: &str, topic: &str, partition: i32) -> Option<f64> {
        self.value(name, &[("topic", topic), ("partition", &partition.to_string())])
    }

    /// Returns the state of a partition.
    pub fn state(&self, topic: &str, partition: i32) -> Option<String> {
        let number = partition.to_string();
        let labels = [("topic", topic), ("partition", &*number)];
        let mut found = self.of("oncesink_partition_state", &labels);
        let sample = found.next()?;
        assert!(found.next().is_none() && sample.value == 1.0, "one state at a time");
        sample.labels.get("state").cloned()
    }

    /// Returns the partitions of a topic that appear in the metrics.
    pub fn partitions(&self, topic: &str) -> BTreeSet<i32> {
        let number = |sample: &Sample| sample.labels.get("partition").and_then(|number| number.parse().ok());
        let shown: BTreeSet<i32> =
            self.of("oncesink_partition_state", &[("topic", topic)]).filter_map(number).collect();
        let any: BTreeSet<i32> = self
            .samples
            .iter()
            .filter(|s| s.labels.get("topic").is_some_and(|t| t == topic))
            .filter_map(number)
            .collect();

        assert_eq!(shown, any, "a partition shows all of its series or none");
        shown
    }
}

impl Sample {
    fn read(line: &str) -> Self {
        let (series, value) = line.rsplit_once(' ').expect("a series and a value");
        let value = value.parse().expect("a number");
        let Some((name, rest)) = series.split_once('{') else {
            return Self { name: series.to_owned(), labels: BTreeMap::new(), value };
        };

        let mut rest = rest.strip_suffix('}').expect("the labels' end");
        let mut labels = BTreeMap::new();
        while let Some((label, tail)) = rest.split_once("=\"") {
            let end = tail.find('"').expect("the value's end");
            let (text, tail) = tail.split_at(end);
            assert!(!text.contains('\\'), "no label here needs escapes: {line}");
            assert!(labels.insert(label.to_owned(), text.to_owned()).is_none(), "{line}");
            rest = tail.trim_start_matches('"').trim_start_matches(',');
        }
        assert!(rest.is_empty(), "{line}");
        Self { name: name.to_owned(), labels, value }
    }
}
