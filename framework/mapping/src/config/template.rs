//! Expands a template such as `table = "sales.${topic[1]}"` into the table name for a topic. The placeholders
//! for fields of a record remain, and make the name a [pattern](super::table_pattern).
//!
//! Invariant: only a dot in the template separates the schema from the table. A dot that comes from the topic
//! is part of the name, unless its placeholder has the filter `qualified`.

use oncesink_engine::Pattern;
use oncesink_engine::internal::path::Path;

use super::field_path::FieldPath;
use super::naming::snake_case;

/// Stands for the unknown topics that match a pattern. It has every part and every capture group.
pub(crate) const ANY_TOPIC: &str = "<topic>";

/// The name of a table, with an optional schema.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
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

/// Expands a table name template for a topic. A placeholder for a field of the record stays in the name. The
/// error is a message that says what is wrong with the template.
pub fn expand(template: &str, topic: &str) -> Result<TableName, String> {
    PlaceholderValues::of(topic).parse(template).map(|template| template.text())
}

/// A filter of a placeholder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NameFilter {
    Lower,
    Upper,
    Underscores,
    Normalize,
    SnakeCase,
    Qualified,
    /// Selects one of the parts between the dots. It is written as an index, as in `${schema[-1]}`.
    Part(isize),
}

const FILTERS: [(&str, NameFilter); 6] = [
    ("lower", NameFilter::Lower),
    ("upper", NameFilter::Upper),
    ("underscores", NameFilter::Underscores),
    ("normalize", NameFilter::Normalize),
    ("snake-case", NameFilter::SnakeCase),
    ("qualified", NameFilter::Qualified),
];

impl NameFilter {
    pub(super) fn apply(self, value: &str) -> String {
        match self {
            Self::Lower => value.to_lowercase(),
            Self::Upper => value.to_uppercase(),
            Self::Underscores => value.replace('.', "_"),
            Self::Normalize => value.replace(|next: char| !next.is_ascii_alphanumeric(), "_"),
            Self::SnakeCase => snake_case(value),
            Self::Qualified => value.to_owned(),
            Self::Part(index) => part_of(value, index).unwrap_or_default().to_owned(),
        }
    }
}

/// A piece of the name of a schema or a table.
#[derive(Clone, Debug)]
pub(super) enum NamePiece {
    /// This text is never empty.
    Text(String),
    Field(FieldPath, Vec<NameFilter>),
}

impl NamePiece {
    pub(super) fn field(&self) -> Option<(&FieldPath, &[NameFilter])> {
        if let Self::Field(path, filters) = self { Some((path, filters)) } else { None }
    }

    /// Returns the text, or the placeholder in its usual spelling. The offset rows store that.
    fn text(&self) -> String {
        match self {
            Self::Text(text) => text.clone(),
            Self::Field(path, filters) => {
                let name = |filter| FILTERS.iter().find(|(_, known)| known == filter).map(|(name, _)| *name);
                let index = match filters.first() {
                    Some(NameFilter::Part(index)) => format!("[{index}]"),
                    _ => String::new(),
                };
                let filters = String::from_iter(filters.iter().filter_map(name).flat_map(|name| ["|", name]));
                format!("${{{path}{index}{filters}}}")
            }
        }
    }
}

/// A template in which the placeholders for the topic have been replaced.
#[derive(Clone, Debug)]
pub(crate) struct NameTemplate {
    pub(super) schema: Option<Vec<NamePiece>>,
    pub(super) table: Vec<NamePiece>,
}

impl NameTemplate {
    pub(crate) fn text(&self) -> TableName {
        let text = |pieces: &Vec<NamePiece>| pieces.iter().map(NamePiece::text).collect();
        TableName { schema: self.schema.as_ref().map(text), table: text(&self.table) }
    }

    pub(super) fn parts(&self) -> impl Iterator<Item = &Vec<NamePiece>> {
        self.schema.iter().chain([&self.table])
    }

    pub(super) fn fields(&self) -> impl Iterator<Item = (&FieldPath, &[NameFilter])> {
        self.parts().flatten().filter_map(NamePiece::field)
    }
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
    pub(super) fn of(topic: &'t str) -> Self {
        Self { original: topic, renamed: topic, pattern: None }
    }

    pub(super) fn parse(&self, template: &str) -> Result<NameTemplate, String> {
        let (mut parts, mut rest, mut is_qualified) = (vec![Vec::new()], template, false);
        while let Some(next) = rest.find(['.', '$']) {
            let (before, from) = rest.split_at(next);
            append(&mut parts, before);
            if let Some(after) = from.strip_prefix('.') {
                parts.push(Vec::new());
                rest = after;
            } else if let Some((text, after)) =
                from.strip_prefix("${").and_then(|inside| inside.split_once('}'))
            {
                is_qualified |= self.append_placeholder(&mut parts, text)?;
                rest = after;
            } else {
                append(&mut parts, "$");
                rest = from.get(1..).unwrap_or_default();
            }
        }
        append(&mut parts, rest);

        if parts.iter().any(Vec::is_empty) {
            return Err(format!("table = {template:?} gives an empty name for topic {:?}", self.original));
        }
        if parts.iter().flatten().all(|piece| piece.field().is_some()) {
            return Err(format!(
                "table = {template:?} has no fixed text, so a record could name any table; add a prefix or a \
                 schema, as in \"ev_${{value.type}}\""
            ));
        }

        // The first of three parts names the database.
        let skipped = usize::from(is_qualified && parts.len() == 3);
        let mut parts = parts.into_iter().skip(skipped);
        match (parts.next(), parts.next(), parts.next()) {
            (Some(table), None, _) => Ok(NameTemplate { schema: None, table }),
            (Some(schema), Some(table), None) => Ok(NameTemplate { schema: Some(schema), table }),
            _ if is_qualified => {
                Err(format!("table = {template:?} gives more than three parts for topic {:?}", self.original))
            }
            _ => Err(format!("table = {template:?} has more than one dot; write schema.table")),
        }
    }

    /// Appends a placeholder such as `topic|lower|underscores`, with its filters applied in order. Returns
    /// whether its dots separate the parts of the name.
    fn append_placeholder(&self, parts: &mut Vec<Vec<NamePiece>>, text: &str) -> Result<bool, String> {
        let mut words = text.split('|').map(str::trim);
        let word = words.next().unwrap_or_default();
        let filter = |word| {
            FILTERS.iter().find(|(name, _)| *name == word).map(|(_, filter)| *filter).ok_or_else(|| {
                let names = FILTERS.map(|(name, _)| name).join(", ");
                format!("unknown filter {word:?} in ${{{text}}} in table; expected one of: {names}")
            })
        };
        let filters: Vec<NameFilter> = words.map(filter).collect::<Result<_, _>>()?;
        let splits = filters.contains(&NameFilter::Qualified);

        // A capture group takes precedence over the whole key or value, and over the name of the schema.
        let schema_part = index_after("schema", word);
        let is_schema = word == "schema" || schema_part.is_some();
        let is_field = is_schema || matches!(word.split('.').next(), Some("value" | "key" | "header"));
        let value = match self.placeholder(word) {
            Ok(value) => filters.iter().fold(value.to_owned(), |value, filter| filter.apply(&value)),
            Err(_) if is_field && splits => {
                return Err(format!(
                    "${{{text}}} in table: with qualified, a record could choose any schema; write a placeholder \
                     for each part of the name"
                ));
            }
            Err(_) if is_field => {
                let path = match is_schema {
                    true => FieldPath::Schema,
                    false => FieldPath::Record(Path::parse(word).map_err(|why| format!("table: {why}"))?),
                };
                let filters = schema_part.map(NameFilter::Part).into_iter().chain(filters).collect();
                if let Some(last) = parts.last_mut() {
                    last.push(NamePiece::Field(path, filters));
                }
                return Ok(false);
            }
            Err(unknown) => return Err(unknown),
        };

        for (nth, piece) in value.split(|next| splits && next == '.').enumerate() {
            parts.extend((nth > 0).then(Vec::new));
            append(parts, piece);
        }
        Ok(splits)
    }

    fn placeholder(&self, word: &str) -> Result<&'t str, String> {
        let Self { original, renamed: topic, pattern } = *self;
        if word == "topic" {
            return Ok(topic);
        }

        let group = |pattern: &Pattern| match original {
            ANY_TOPIC => pattern.group_index(word).map(|_| ANY_TOPIC),
            _ => pattern.group(original, word),
        };
        if let Some(group) = pattern.and_then(group) {
            return Ok(group);
        }

        let Some(index) = index_after("topic", word) else {
            let groups = match pattern {
                Some(pattern) => format!("the pattern {:?} has no such group", pattern.text()),
                None => format!("no pattern in topics matches {original:?}"),
            };
            return Err(format!(
                "unknown ${{{word}}} in table; expected a field such as ${{value.type}}, ${{topic}}, a part such as \
                 ${{topic[0]}}, or a capture group of the topic's pattern ({groups})"
            ));
        };

        let part = if original == ANY_TOPIC { Some(ANY_TOPIC) } else { part_of(topic, index) };
        part.ok_or_else(|| {
            format!("topic {topic:?} has no part {index}, which ${{{word}}} asks for (the first is 0)")
        })
    }
}

/// Returns the number in a placeholder of the form `name[number]`.
fn index_after(name: &str, word: &str) -> Option<isize> {
    word.strip_prefix(name)?.strip_prefix('[')?.strip_suffix(']')?.parse().ok()
}

/// Returns one of the parts between the dots of a name. The first has the index 0, and the last -1.
fn part_of(name: &str, index: isize) -> Option<&str> {
    match usize::try_from(index) {
        Ok(nth) => name.split('.').nth(nth),
        Err(_) => name.rsplit('.').nth(index.unsigned_abs() - 1),
    }
}

fn append(parts: &mut [Vec<NamePiece>], text: &str) {
    if let Some(last) = parts.last_mut().filter(|_| !text.is_empty()) {
        last.push(NamePiece::Text(text.to_owned()));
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
            ("${topic}_${ value.a.b | lower }", "a", None, "a_${value.a.b|lower}"),
            ("t_${header.x.y}.${key}", "a", Some("t_${header.x.y}"), "${key}"),
            ("ev_${schema}_${ schema[-1] | snake-case }", "a", None, "ev_${schema}_${schema[-1]|snake-case}"),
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
        let values = PlaceholderValues { pattern: topics.pattern_of(topic), ..PlaceholderValues::of(topic) };
        let name = |template| values.parse(template).map(|template| template.text());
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
    fn a_capture_group_takes_precedence_over_the_schema_of_the_record() {
        let (topics, topic) =
            (oncesink_engine::Topics::parse([r"^(?<schema>\w+)\.orders"]).unwrap(), "shop.orders");
        let values = PlaceholderValues { pattern: topics.pattern_of(topic), ..PlaceholderValues::of(topic) };
        assert_eq!(values.parse("${schema}.orders").unwrap().text().display(), "shop.orders");
    }

    #[test]
    fn mistakes_are_named() {
        for (template, expected) in [
            ("a.b.c", "more than one dot"),
            ("", "gives an empty name"),
            ("a.", "gives an empty name"),
            ("${value.kind}", "has no fixed text"),
            ("${header.a}.${key}", "has no fixed text"),
            ("t_${value.kind|qualified}", "a record could choose any schema"),
            ("t_${header}", "unknown path"),
            ("t_${offset}", "unknown ${offset}"),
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
