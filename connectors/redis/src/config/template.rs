//! Templates for keys, hash fields and members, such as `views:${value.page}`.
//!
//! Invariant: two different lists of values never render to the same name.

use oncesink_mapping::plan;

/// A part of a name that comes from the record.
#[derive(Clone, Debug)]
pub(crate) struct Placeholder {
    /// The index of the value among those that the operation reads.
    pub(crate) value: usize,
    /// Whether the value is percent-encoded.
    pub(crate) escapes: bool,
    /// The fixed text up to the next value from the record, or up to the end. `${topic}` counts as fixed
    /// text, because a template is parsed for one topic.
    pub(crate) suffix: String,
    /// The text that the value must not contain, or `None` if no other placeholder follows.
    pub(crate) separator: Option<String>,
}

/// A parsed template: literal text, followed by placeholders.
#[derive(Clone, Debug, Default)]
pub(crate) struct Template {
    pub(crate) prefix: String,
    pub(crate) placeholders: Vec<Placeholder>,
}

impl Template {
    /// Parses a template for a topic. `register` gets the field path and the conversion of each placeholder,
    /// and returns the index of its value. Without a topic, a stand-in is used for the topic's name.
    pub(super) fn parse(
        text: &str,
        topic: Option<&str>,
        mut register: impl FnMut(&str, Option<&str>) -> Result<usize, String>,
    ) -> Result<Self, String> {
        let (mut template, mut rest) = (Self::default(), text);
        // What the previous placeholder expanded to, if it was for the topic.
        let mut topic_text: Option<String> = None;
        while let Some((before, from)) = rest.split_once("${") {
            let (inside, after) = from.split_once('}').ok_or("\"${\" has no closing \"}\"")?;

            // `rest` is shorter than `text` once the first placeholder has been read.
            if before.is_empty() && rest.len() < text.len() {
                return Err(format!(
                    "${{{inside}}} directly follows another placeholder, so different values could give the \
                     same name; put a separator such as \":\" between them"
                ));
            }
            match (topic_text.take(), template.placeholders.last_mut()) {
                (Some(name), _) if format!("{name}{before}").find(before) != Some(name.len()) => {
                    return Err(format!(
                        "{name:?} from the topic's name contains the separator {before:?}, so different topics \
                         could give the same name; use another separator, such as \":\""
                    ));
                }
                (None, Some(previous)) => previous.separator = Some(before.to_owned()),
                _ => {}
            }
            template.append(before);
            rest = after;

            let mut words = inside.split('|').map(str::trim);
            let path = words.next().unwrap_or_default();
            if path == "topic" || path.starts_with("topic[") {
                let name = topic.map(|topic| plan::expand(&format!("${{{inside}}}"), topic)).transpose()?;
                let name = name.map(|name| name.display());
                template.append(name.as_deref().unwrap_or("topic"));
                topic_text = Some(name.unwrap_or_default());
                continue;
            }

            let (escapes, conversions): (Vec<_>, Vec<_>) = words.partition(|word| *word == "escape");
            if conversions.len() > 1 {
                return Err(format!("${{{inside}}} has more than one conversion; remove one"));
            }
            let value = register(path, conversions.first().copied())?;
            template.placeholders.push(Placeholder {
                value,
                escapes: !escapes.is_empty(),
                suffix: String::new(),
                separator: None,
            });
        }

        template.append(rest);
        Ok(template)
    }

    fn append(&mut self, text: &str) {
        self.placeholders.last_mut().map_or(&mut self.prefix, |last| &mut last.suffix).push_str(text);
    }

    /// Returns the name in which every placeholder is `filler`. `literal` converts the other text.
    fn fill(&self, filler: &str, literal: impl Fn(&str) -> String) -> String {
        let suffixes = self.placeholders.iter().map(|placeholder| placeholder.suffix.as_str());
        Vec::from_iter([self.prefix.as_str()].into_iter().chain(suffixes).map(literal)).join(filler)
    }

    /// Returns one name that the template could produce.
    pub(crate) fn example(&self) -> String {
        self.fill("0", str::to_owned)
    }

    /// Returns whether a name matches the template's [pattern](Self::pattern).
    pub(crate) fn matches(&self, name: &[u8]) -> bool {
        let Some(mut rest) = name.strip_prefix(self.prefix.as_bytes()) else { return false };
        let Some((last, others)) = self.placeholders.split_last() else { return rest.is_empty() };
        for suffix in others.iter().map(|placeholder| placeholder.suffix.as_bytes()) {
            let Some(after) = (0..=rest.len()).find_map(|at| rest[at..].strip_prefix(suffix)) else {
                return false;
            };
            rest = after;
        }
        rest.ends_with(last.suffix.as_bytes())
    }

    /// Returns a pattern for SCAN that matches every name that the template can produce.
    pub(crate) fn pattern(&self) -> String {
        let escape = |next: char| "\\*?[]".contains(next).then_some('\\').into_iter().chain([next]);
        self.fill("*", |text| text.chars().flat_map(escape).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_matches_if_it_has_the_fixed_texts_in_order() {
        let template = Template::parse("${topic}:${key.a}:${key.b}:n", Some("t"), |_, _| Ok(0)).unwrap();
        for (name, matches) in
            [("t:1:2:n", true), ("t:::n", true), ("t:1:n", false), ("u:1:2:n", false), ("t:1:2:nn", false)]
        {
            assert_eq!(template.matches(name.as_bytes()), matches, "{name}");
        }
    }
}
