//! An entry of `rename_topic`: it rewrites a topic name by the rules of Kafka Connect's `RegexRouter`.

use regex::Regex;
use serde::Deserialize;

/// A part of a replacement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplacementPart {
    /// Literal text.
    Text(String),
    /// The capture group with this number.
    Group(usize),
}

/// A regex and its replacement.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "RawRegexRouter")]
pub struct RegexRouter {
    regex: Regex,
    anchored: Regex,
    replacement: String,
    parts: Vec<ReplacementPart>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table with regex and replacement")]
struct RawRegexRouter {
    regex: String,
    replacement: String,
}

impl TryFrom<RawRegexRouter> for RegexRouter {
    type Error = String;

    fn try_from(written: RawRegexRouter) -> Result<Self, String> {
        Self::new(&written.regex, &written.replacement)
    }
}

impl RegexRouter {
    /// Compiles a regex, and a replacement in Java's syntax.
    ///
    /// # Errors
    /// Returns a message if the regex is invalid, or if the replacement refers to a group that it lacks.
    pub fn new(regex: &str, replacement: &str) -> Result<Self, String> {
        let compile = |text: &str| {
            Regex::new(text).map_err(|_| {
                format!("{regex:?} is not a valid regex. Look-around and backreferences are not supported")
            })
        };
        let (anchored, regex) = (compile(&format!("^(?:{regex})$"))?, compile(regex)?);
        let parts = parse(replacement, &regex).ok_or_else(|| {
            format!("the replacement {replacement:?} has a $ that does not name a group of the regex")
        })?;
        Ok(Self { regex, anchored, replacement: replacement.to_owned(), parts })
    }

    /// Returns the regex as it was written.
    pub fn regex(&self) -> &str {
        self.regex.as_str()
    }

    /// Returns the replacement as it was written.
    pub fn replacement(&self) -> &str {
        &self.replacement
    }

    /// Returns the parts of the replacement.
    pub fn parts(&self) -> &[ReplacementPart] {
        &self.parts
    }

    /// Applies the routers in order.
    pub fn rename(routers: &[Self], topic: &str) -> String {
        routers.iter().fold(topic.to_owned(), |topic, router| router.apply(&topic).unwrap_or(topic))
    }

    /// Renames a topic if it matches. As in Kafka Connect, the whole name must match, but then only the first
    /// match is replaced. That match is shorter if the regex ends in a lazy quantifier.
    fn apply(&self, topic: &str) -> Option<String> {
        let groups = self.regex.captures(topic).filter(|_| self.anchored.is_match(topic))?;
        let found = groups.get(0)?;
        let mut renamed = topic[..found.start()].to_owned();
        renamed.extend(self.parts.iter().map(|part| match part {
            ReplacementPart::Text(text) => text.as_str(),
            ReplacementPart::Group(number) => groups.get(*number).map_or("", |group| group.as_str()),
        }));
        Some(renamed + &topic[found.end()..])
    }
}

fn parse(replacement: &str, regex: &Regex) -> Option<Vec<ReplacementPart>> {
    let (mut parts, mut rest) = (Vec::new(), replacement.chars().peekable());
    while let Some(next) = rest.next() {
        if next != '$' {
            let literal = if next == '\\' { rest.next()? } else { next };
            match parts.last_mut() {
                Some(ReplacementPart::Text(text)) => text.push(literal),
                _ => parts.push(ReplacementPart::Text(literal.into())),
            }
        } else if rest.next_if_eq(&'{').is_some() {
            let name: String = rest.by_ref().take_while(|next| *next != '}').collect();
            parts.push(ReplacementPart::Group(regex.capture_names().position(|known| known == Some(&name))?));
        } else {
            // Java reads further digits only while they give the number of a group that exists.
            let longer = |number: usize, digit: &char| {
                Some(number * 10 + digit.to_digit(10)? as usize).filter(|next| *next < regex.captures_len())
            };
            let mut number = longer(0, &rest.next()?)?;
            while let Some(next) = rest.peek().and_then(|digit| longer(number, digit)) {
                number = next;
                rest.next();
            }
            parts.push(ReplacementPart::Group(number));
        }
    }
    Some(parts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topics_are_renamed_as_java_does_it() {
        for (regex, replacement, renamed) in [
            (r"([^.]+)\.([^.]+)\.([^.]+)", "$3_copy", "boats_copy"),
            (r"shop\.(.*)", "$12", "public.boats2"),
            (r".*\.(?<table>.*)", r"\$${table}", "$boats"),
            ("public", "x", "shop.public.boats"),
            (r"shop\.(.*?)", "x_$1", "x_public.boats"),
            ("(x)?.*", "$1$0", "shop.public.boats"),
        ] {
            let routers = [RegexRouter::new(regex, replacement).unwrap()];
            assert_eq!(RegexRouter::rename(&routers, "shop.public.boats"), renamed, "{regex}");
        }
    }

    #[test]
    fn mistakes_are_named() {
        assert!(RegexRouter::new("(?!a).*", "b").unwrap_err().contains("Look-around"));
        for replacement in ["$2", "${name}", "a$"] {
            assert!(RegexRouter::new("(.*)", replacement).unwrap_err().contains("does not name a group"));
        }
    }
}
