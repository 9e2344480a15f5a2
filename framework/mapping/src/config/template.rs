//! Expands a template such as `table = "sales.${topic[1]}"` into the table name for a topic.
//!
//! Invariant: only a dot in the template separates the schema from the table. A dot that comes from the topic
//! is part of the name, unless its placeholder has the filter `qualified`.

use oncesink_engine::Pattern;

use super::naming::snake_case;

/// Stands for the unknown topics that match a pattern. It has every part and every capture group.
pub(crate) const ANY_TOPIC: &str = "<topic>";

/// The name of a table, with an optional schema.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TableName {
    /// The schema. If it is `None`, the database resolves the name like any unqualified name.
    pub schema: Option<String>,
    /// The unquoted name of the table.
    pub table: String,
}

impl TableName {
    /// Returns `schema.table` or `table`, for use in messages.
    pub fn display(&self) -> String {
        match &self.schema {
            Some(schema) => format!("{schema}.{}", self.table),
            None => self.table.clone(),
        }
    }

    /// Returns whether two names can refer to the same table. An omitted schema matches any schema.
    pub(super) fn may_be(&self, other: &Self) -> bool {
        let schemas = self.schema.as_ref().zip(other.schema.as_ref());
        self.table.eq_ignore_ascii_case(&other.table)
            && schemas.is_none_or(|(one, other)| one.eq_ignore_ascii_case(other))
    }
}

/// Expands a table name template for a topic. The error is a message that says what is wrong with the
/// template.
pub fn expand(template: &str, topic: &str) -> Result<TableName, String> {
    expand_with_groups(template, topic, None)
}

/// Like [`expand`], but the template can also use the capture groups of the pattern that matches the topic.
fn expand_with_groups(template: &str, topic: &str, pattern: Option<&Pattern>) -> Result<TableName, String> {
    PlaceholderValues { original: topic, renamed: topic, pattern }.expand(template)
}

/// What the placeholders of a template refer to.
pub(crate) struct PlaceholderValues<'t> {
    /// The name that the capture groups come from.
    pub(crate) original: &'t str,
    /// The name after `rename_topic`.
    pub(crate) renamed: &'t str,
    pub(crate) pattern: Option<&'t Pattern>,
}

impl<'t> PlaceholderValues<'t> {
    pub(crate) fn expand(&self, template: &str) -> Result<TableName, String> {
        let (mut parts, mut rest, mut is_qualified) = (vec![String::new()], template, false);
        while let Some(next) = rest.find(['.', '$']) {
            let (before, from) = rest.split_at(next);
            append(&mut parts, before);
            if let Some(after) = from.strip_prefix('.') {
                parts.push(String::new());
                rest = after;
            } else if let Some((text, after)) =
                from.strip_prefix("${").and_then(|inside| inside.split_once('}'))
            {
                let (value, splits) = self.filtered(text)?;
                let mut pieces = value.split(|next| splits && next == '.');
                append(&mut parts, pieces.next().unwrap_or_default());
                parts.extend(pieces.map(str::to_owned));
                (rest, is_qualified) = (after, is_qualified || splits);
            } else {
                append(&mut parts, "$");
                rest = from.get(1..).unwrap_or_default();
            }
        }
        append(&mut parts, rest);

        if parts.iter().any(String::is_empty) {
            return Err(format!("table = {template:?} gives an empty name for topic {:?}", self.original));
        }

        // The first of three parts names the database.
        let skipped = usize::from(is_qualified && parts.len() == 3);
        let mut parts = parts.into_iter().skip(skipped);
        match (parts.next(), parts.next(), parts.next()) {
            (Some(table), None, _) => Ok(TableName { schema: None, table }),
            (Some(schema), Some(table), None) => Ok(TableName { schema: Some(schema), table }),
            _ if is_qualified => {
                Err(format!("table = {template:?} gives more than three parts for topic {:?}", self.original))
            }
            _ => Err(format!("table = {template:?} has more than one dot; write schema.table")),
        }
    }

    /// Returns the value of a placeholder such as `topic|lower|underscores`, with its filters applied in
    /// order, and whether its dots separate the parts of the name.
    fn filtered(&self, text: &str) -> Result<(String, bool), String> {
        let mut words = text.split('|').map(str::trim);
        let value = self.placeholder(words.next().unwrap_or_default())?;
        let splits = words.clone().any(|filter| filter == "qualified");
        let value = words.try_fold(value.to_owned(), |value, filter| match filter {
            "lower" => Ok(value.to_lowercase()),
            "upper" => Ok(value.to_uppercase()),
            "underscores" => Ok(value.replace('.', "_")),
            "normalize" => Ok(value.replace(|next: char| !next.is_ascii_alphanumeric(), "_")),
            "snake-case" => Ok(snake_case(&value)),
            "qualified" => Ok(value),
            _ => Err(format!(
                "unknown filter {filter:?} in ${{{text}}} in table; expected one of: lower, upper, \
                 underscores, normalize, snake-case, qualified"
            )),
        })?;
        Ok((value, splits))
    }

    fn placeholder(&self, word: &str) -> Result<&'t str, String> {
        let Self { original, renamed: topic, pattern } = *self;
        if word == "topic" {
            return Ok(topic);
        }

        if matches!(word.split_once('.'), Some(("value" | "key" | "header" | "source", _))) {
            return Err(format!(
                "${{{word}}} in table: the table name cannot depend on the record, because tables are checked \
                 at startup; write a table mapping for each table, and select its records with when"
            ));
        }
        let group = |pattern: &Pattern| match original {
            ANY_TOPIC => pattern.group_index(word).map(|_| ANY_TOPIC),
            _ => pattern.group(original, word),
        };
        if let Some(group) = pattern.and_then(group) {
            return Ok(group);
        }

        let index = word.strip_prefix("topic[").and_then(|inside| inside.strip_suffix(']'));
        let Some(index) = index.and_then(|digits| digits.parse::<isize>().ok()) else {
            let groups = match pattern {
                Some(pattern) => format!("the pattern {:?} has no such group", pattern.text()),
                None => format!("no pattern in topics matches {original:?}"),
            };
            return Err(format!(
                "unknown ${{{word}}} in table; expected ${{topic}}, a part such as ${{topic[0]}}, or a capture \
                 group of the topic's pattern ({groups})"
            ));
        };

        let part = match usize::try_from(index) {
            _ if original == ANY_TOPIC => Some(ANY_TOPIC),
            Ok(nth) => topic.split('.').nth(nth),
            Err(_) => topic.rsplit('.').nth(index.unsigned_abs() - 1),
        };
        part.ok_or_else(|| {
            format!("topic {topic:?} has no part {index}, which ${{{word}}} asks for (the first is 0)")
        })
    }
}

fn append(parts: &mut [String], text: &str) {
    if let Some(last) = parts.last_mut() {
        last.push_str(text);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_written_dots_separate() {
        for (template, topic, schema, table) in [
            ("${topic}", "orders", None, "orders"),
            ("${topic}", "shop.orders", None, "shop.orders"),
            ("sales.${topic}", "shop.orders", Some("sales"), "shop.orders"),
            ("sales.${topic[1]}", "shop.orders", Some("sales"), "orders"),
            ("${topic[0]}.${topic[1]}", "shop.orders", Some("shop"), "orders"),
            ("pre_${topic}_v2", "a", None, "pre_a_v2"),
            ("${topic[-2]}.${topic[-1]}", "a.b.c.d", Some("c"), "d"),
            ("${topic|normalize}", "a.b-c", None, "a_b_c"),
            ("x_${topic|qualified}", "a.b", Some("x_a"), "b"),
            ("${topic|qualified|lower}_y", "db.A.B", Some("a"), "b_y"),
            ("cost$", "a", None, "cost$"),
            ("é.ü", "a", Some("é"), "ü"),
        ] {
            let expected = TableName { schema: schema.map(str::to_owned), table: table.to_owned() };
            assert_eq!(expand(template, topic), Ok(expected), "{template}");
        }
    }

    #[test]
    fn capture_groups_and_filters_are_expanded() {
        let topics = oncesink_engine::Topics::parse([r"^cdc-(?<db>[^.]+)\.(.*?)(-v2)?$"]).unwrap();
        let topic = "cdc-Shop.dbo.OrderLines";
        let name = |template| expand_with_groups(template, topic, topics.pattern_of(topic));
        for (template, schema, table) in [
            ("${2}", None, "dbo.OrderLines"),
            ("${db}.${2|underscores}", Some("Shop"), "dbo_OrderLines"),
            ("${1|lower}_${2 | underscores | upper}${3}", None, "shop_DBO_ORDERLINES"),
            ("${topic|underscores|lower}", None, "cdc-shop_dbo_orderlines"),
            ("${topic[2]|snake-case}", None, "order_lines"),
        ] {
            let expected = TableName { schema: schema.map(str::to_owned), table: table.to_owned() };
            assert_eq!(name(template), Ok(expected), "{template}");
        }
        for (template, expected) in
            [("${4}", "has no such group"), ("${bd}", "has no such group"), ("${3}", "gives an empty name")]
        {
            assert!(name(template).unwrap_err().contains(expected), "{template}");
        }
    }

    #[test]
    fn mistakes_are_named() {
        for (template, expected) in [
            ("a.b.c", "more than one dot"),
            ("", "gives an empty name"),
            ("a.", "gives an empty name"),
            ("${value.kind}", "the table name cannot depend on the record"),
            ("${key}", "unknown ${key}"),
            ("${1}", "no pattern in topics matches \"orders\""),
            ("${topic|small}", "unknown filter \"small\""),
            ("${topic[9]}", "has no part 9"),
            ("${topic[x]}", "unknown ${topic[x]}"),
        ] {
            let message = expand(template, "orders").unwrap_err();
            assert!(message.contains(expected), "{template}: {message}");
        }
    }
}
