//! The topics that a sink reads, given as names or as patterns that also match future topics.
//!
//! A pattern begins with `^`, which a topic name cannot contain, so one list can hold both. Internal topics,
//! whose names begin with `__`, never match a pattern.
//!
//! Invariant: patterns are expanded here and never by librdkafka or the brokers, whose regex dialects differ.
//! The consumer therefore always subscribes to a list of names that we know.
//!
//! When a pattern is first used, it is stored together with the topics that match it, so that later topics
//! can be recognized as new.

use std::sync::Arc;

use regex::Regex;

/// The maximum length of a topic name. It also applies to patterns, which are stored with the topics.
const NAME_MAX: usize = 249;
/// The prefix of Kafka's internal topics, such as `__consumer_offsets` and `__transaction_state`.
const INTERNAL: &str = "__";

/// The topic names and patterns in a sink's `topics` option.
#[derive(Clone, Debug, Default)]
pub struct Topics {
    names: Vec<Arc<str>>,
    patterns: Vec<Pattern>,
}

/// A regex that selects topics, such as `^shop\.invoice-.*`.
#[derive(Clone, Debug)]
pub struct Pattern {
    text: Arc<str>,
    regex: Regex,
}

impl Pattern {
    /// Returns the pattern as it is written in the configuration.
    pub fn text(&self) -> &Arc<str> {
        &self.text
    }

    /// Returns whether the pattern matches a topic. The leading `^` anchors the start of the name. The end is
    /// anchored only if the pattern has a `$`.
    pub fn matches(&self, topic: &str) -> bool {
        !topic.starts_with(INTERNAL) && self.regex.is_match(topic)
    }

    /// Returns the part of a topic that a capture group matched. The group is given by its number or name.
    ///
    /// The result is empty for an optional group that did not take part in the match. It is `None` if the
    /// pattern has no such group, or does not match the topic.
    #[doc(hidden)]
    pub fn group<'t>(&self, topic: &'t str, group: &str) -> Option<&'t str> {
        let index = self.group_index(group)?;
        Some(self.regex.captures(topic)?.get(index).map_or("", |found| found.as_str()))
    }

    /// Returns the number of a capture group, or `None` if the pattern has no such group.
    #[doc(hidden)]
    pub fn group_index(&self, group: &str) -> Option<usize> {
        let named = || self.regex.capture_names().position(|name| name == Some(group));
        group.parse().ok().or_else(named).filter(|index| *index < self.regex.captures_len())
    }
}

impl Topics {
    /// Parses a list of names and patterns.
    ///
    /// # Errors
    ///
    /// Returns an explanation for the first element that is invalid or repeated.
    pub fn parse<T: AsRef<str>>(listed: impl IntoIterator<Item = T>) -> Result<Self, String> {
        let mut topics = Self::default();
        for text in listed {
            topics.add(text.as_ref())?;
        }
        Ok(topics)
    }

    pub(crate) fn add(&mut self, text: &str) -> Result<(), String> {
        if text.starts_with('^') {
            if self.patterns.iter().any(|pattern| &*pattern.text == text) {
                return Err(format!("{text:?} is listed twice"));
            }
            self.patterns.push(Pattern { text: text.into(), regex: regex(text)? });
            return Ok(());
        }
        check_name(text)?;
        if self.names.iter().any(|name| &**name == text) {
            return Err(format!("{text:?} is listed twice"));
        }
        self.names.push(text.into());
        Ok(())
    }

    /// Returns the topics that are listed by name, in their original order.
    pub fn names(&self) -> &[Arc<str>] {
        &self.names
    }

    /// Returns the patterns, in their original order.
    pub fn patterns(&self) -> &[Pattern] {
        &self.patterns
    }

    /// Returns whether there are no names and no patterns.
    pub fn is_empty(&self) -> bool {
        self.names.is_empty() && self.patterns.is_empty()
    }

    /// Returns whether this topic is listed by name.
    pub fn is_named(&self, topic: &str) -> bool {
        self.names.iter().any(|name| &**name == topic)
    }

    /// Returns the first pattern that matches a topic.
    pub fn pattern_of(&self, topic: &str) -> Option<&Pattern> {
        self.patterns.iter().find(|pattern| pattern.matches(topic))
    }

    /// Returns whether the sink reads this topic, either by name or through a pattern.
    pub fn select(&self, topic: &str) -> bool {
        self.is_named(topic) || self.pattern_of(topic).is_some()
    }
}

fn regex(text: &str) -> Result<Regex, String> {
    let length = text.chars().count();
    if length > NAME_MAX {
        return Err(format!("a pattern can have at most {NAME_MAX} characters, but this one has {length}"));
    }
    Regex::new(text).map_err(|error| {
        // The regex crate's message has several lines, and only the last one says what is wrong.
        let words = error.to_string();
        let reason = words.lines().last().unwrap_or_default().trim_start_matches("error: ").to_owned();
        format!("{text:?} is not a valid regex: {reason}")
    })
}

pub(crate) fn check_name(topic: &str) -> Result<(), String> {
    if topic.len() > NAME_MAX {
        return Err(format!(
            "a topic name can have at most {NAME_MAX} characters, but this one has {}",
            topic.len()
        ));
    }
    let legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    if topic.is_empty() || topic == "." || topic == ".." || !topic.chars().all(legal) {
        return Err(format!(
            "{topic:?} is not a valid topic name: use only letters, digits, '.', '_' and '-', or begin a \
             regex with ^"
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topics_are_selected_by_name_or_pattern() {
        let topics = Topics::parse(["shop.orders", "^shop\\.invoice-.*", "^eu\\.[a-z]+$"]).unwrap();
        assert_eq!(topics.names().iter().map(|name| &**name).collect::<Vec<_>>(), ["shop.orders"]);
        for (topic, selected) in [
            ("shop.orders", true),
            ("shop.orders2", false),
            ("shop.invoice-", true),
            ("shop.invoice-2026", true),
            ("shopXinvoice-1", false),
            ("eu-shop.invoice-1", false),
            ("eu.orders", true),
            ("eu.orders2", false),
        ] {
            assert_eq!(topics.select(topic), selected, "{topic}");
        }
        assert_eq!(topics.pattern_of("shop.orders").map(|pattern| pattern.text().to_string()), None);
        assert!(topics.is_named("shop.orders") && !topics.is_named("shop.invoice-1"));
    }

    #[test]
    fn internal_topics_never_match() {
        let topics = Topics::parse(["^.*"]).unwrap();
        assert!(topics.select("orders") && topics.select("_schemas"));
        assert!(!topics.select("__consumer_offsets") && !topics.select("__transaction_state"));
    }

    #[test]
    fn invalid_and_repeated_names_and_patterns_are_reported() {
        for (listed, expected) in [
            (["t", "t"], "\"t\" is listed twice"),
            (["^t", "^t"], "\"^t\" is listed twice"),
            (["t", "a topic"], "\"a topic\" is not a valid topic name: use only letters"),
            (["t", ""], "\"\" is not a valid topic name"),
            (["t", "^t("], "\"^t(\" is not a valid regex: unclosed group"),
            (["t", "^(?=x)"], "\"^(?=x)\" is not a valid regex: look-around"),
        ] {
            let error = Topics::parse(listed).unwrap_err();
            assert!(error.starts_with(expected) && !error.contains('\n'), "{error}");
        }
        let long = format!("^{}", "x".repeat(249));
        assert!(Topics::parse([long]).unwrap_err().contains("at most 249 characters, but this one has 250"));
    }
}
