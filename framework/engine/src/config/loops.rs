//! Rejects sinks of one file that would pass records to each other through Kafka forever.
//!
//! The search follows topic names, not sinks, because a record may pass through one sink twice and still come
//! to an end. `${topic}` never shortens a name, so every loop contains an output with a fixed name.

use std::collections::{HashSet, VecDeque};

use super::error::ConfigProblems;
use super::section;
use super::sink::SinkSection;
use crate::clients::kafka::{Kafka, TopicSink, dead_letter_topic};
use crate::model::settings::OnBadRecord;
use crate::model::sink::Sink;
use crate::model::topics::{Topics, check_name};

/// Patterns combined with `${topic}` can produce new names without end, so the search is bounded.
const TOPICS_MAX: usize = 10_000;
const PLACEHOLDER: &str = "${topic}";

/// A sink that writes to Kafka.
struct KafkaSinkRoute<'s> {
    sink: &'s SinkSection,
    inputs: Topics,
    /// The templates of the topics that it is known to write. A custom connector chooses others itself.
    outputs: Vec<String>,
}

/// A sink, and the topic to which it writes a record.
type SinkAndOutputTopic<'s> = (&'s SinkSection, String);

impl<'s> KafkaSinkRoute<'s> {
    fn new(sink: &'s SinkSection) -> Option<Self> {
        sink.target.cluster()?;
        let copies = sink.target.kind == <TopicSink as Sink<Kafka>>::KIND;
        let topic = sink.target.own.get("topic").filter(|_| copies).and_then(|node| section::text(node).ok());
        let letters = (sink.on_bad_record == OnBadRecord::DeadLetter).then(|| dead_letter_topic(&sink.name));
        let outputs = topic.map(str::to_owned).into_iter().chain(letters).collect();
        Some(Self { sink, inputs: Topics::parse(&sink.topics).ok()?, outputs })
    }

    /// Returns where a record of this topic goes. A sink that reads its own output is left to the Kafka
    /// store, which rejects that for custom connectors too.
    fn hops(&self, topic: &str) -> Vec<SinkAndOutputTopic<'s>> {
        if !self.inputs.select(topic) {
            return Vec::new();
        }
        let outputs = self.outputs.iter().map(|output| output.replace(PLACEHOLDER, topic));
        let usable = outputs.filter(|output| check_name(output).is_ok() && !self.inputs.select(output));
        usable.map(|output| (self.sink, output)).collect()
    }
}

pub(super) fn check(sinks: &[SinkSection], problems: &mut ConfigProblems) {
    let routes: Vec<KafkaSinkRoute<'_>> = sinks.iter().filter_map(KafkaSinkRoute::new).collect();
    let mut fixed =
        routes.iter().flat_map(|route| &route.outputs).filter(|output| !output.contains(PLACEHOLDER));
    let Some(hops) = fixed.find_map(|topic| find_cycle(&routes, topic)) else { return };
    let Some((last, topic)) = hops.last() else { return };
    let steps: Vec<String> =
        hops.iter().map(|(sink, output)| format!("sink {} writes it to {output}", sink.name)).collect();
    problems.add(
        &last.target.at,
        format!(
            "sinks.{}.target: the sinks form a loop, so a record of topic {topic} would be copied forever: {}. \
             Write to another topic, or narrow topics",
            last.name,
            steps.join(", then ")
        ),
    );
}

/// Returns the shortest sequence of hops that brings a record back to the topic where it started.
fn find_cycle<'s>(routes: &[KafkaSinkRoute<'s>], start: &str) -> Option<Vec<SinkAndOutputTopic<'s>>> {
    let (mut ways, mut seen) = (VecDeque::from([Vec::<SinkAndOutputTopic<'s>>::new()]), HashSet::new());
    while let Some(way) = ways.pop_front().filter(|_| seen.len() < TOPICS_MAX) {
        let topic = way.last().map_or(start, |(_, topic)| topic.as_str());
        for hop in routes.iter().flat_map(|route| route.hops(topic)) {
            let (is_back, is_new) = (hop.1 == start, seen.insert(hop.1.clone()));
            let longer = way.iter().cloned().chain([hop]);
            if is_back {
                return Some(longer.collect());
            } else if is_new {
                ways.push_back(longer.collect());
            }
        }
    }
    None
}
