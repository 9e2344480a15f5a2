//! Converts the connector's topics, and its rules for the names of tables and columns.

use oncesink::internal::{RegexRouter, ReplacementPart};
use oncesink::plan::expand;
use toml::{Table, Value};

use super::ConnectorVendor;
use super::draft::ConfigDraft;
use super::settings::ConnectorSettings;
use super::transforms::TransformChain;

const MAPPING: &str = "topics.to.tables.mapping";
/// The maximum length of an identifier. Postgres truncates longer names.
const POSTGRES_NAME_MAX: usize = 63;

/// The connector's rules for deriving a table name from a topic name.
struct TableNamingRules<'c> {
    vendor: ConnectorVendor,
    routers: &'c [RegexRouter],
    format: String,
    /// Entries of the form `topic:table`.
    mapping: Vec<String>,
    /// Every character other than a letter or a digit becomes an underscore.
    normalizes: bool,
    /// Postgres converts unquoted names to lower case.
    folds: bool,
    is_postgres: bool,
}

pub(super) fn translate(
    settings: &mut ConnectorSettings,
    draft: &mut ConfigDraft,
    vendor: ConnectorVendor,
    chain: &TransformChain,
) {
    let key = match vendor {
        ConnectorVendor::Debezium => settings.either("collection.name.format", "table.name.format"),
        ConnectorVendor::Confluent | ConnectorVendor::Aiven => "table.name.format",
    };
    let (quotes, is_postgres) = (column_names(settings, draft, vendor), draft.kind == "postgres");
    let naming = TableNamingRules {
        vendor,
        routers: &chain.routers,
        format: settings.get(key).unwrap_or_else(|| "${topic}".to_owned()),
        mapping: if vendor == ConnectorVendor::Aiven { settings.list(MAPPING) } else { Vec::new() },
        normalizes: vendor == ConnectorVendor::Aiven && settings.flag("table.name.normalize") == Some(true),
        folds: is_postgres && !quotes,
        is_postgres,
    };

    let by_field = chain.topic_field.as_ref().map(|field| naming.for_field(field, key, settings, draft));
    let tables = match (settings.list("topics"), settings.get("topics.regex")) {
        (topics, None) if !topics.is_empty() => {
            settings.take("topics", draft.sink.set("topics", topics.clone()));
            by_field.unwrap_or_else(|| naming.for_listed_topics(topics))
        }
        (topics, Some(regex)) if topics.is_empty() => {
            let by_topic = naming.for_pattern(&regex, settings, draft);
            by_field.unwrap_or(by_topic)
        }
        _ => {
            settings.replace("topics.regex", "see topics");
            settings.refuse("topics", "exactly one of topics and topics.regex must be given");
            Ok(Vec::new())
        }
    };
    match tables {
        Ok(tables) => draft.tables = tables,
        Err(why) => settings.refuse(if naming.mapping.is_empty() { key } else { MAPPING }, why),
    }

    let names =
        draft.tables.iter().map(|(_, table)| format!("table = {table:?}")).collect::<Vec<_>>().join(", ");
    if naming.format.contains("${source.") {
        if chain.is_flat {
            let why = "the connector drops all records, because ${source...} needs full change events and the \
                       transforms remove their source field";
            settings.refuse(key, why);
        }
        settings.replace(key, format!("{names}: correct if each topic is named after a single source table"));
    }
    settings.take(key, &names);
    settings.replace("table.name.format", "ignored, because collection.name.format takes precedence");
    if vendor == ConnectorVendor::Aiven {
        settings.take(MAPPING, &names);
        settings.take("table.name.normalize", &names);
    }
}

/// Sets `names`, and returns whether the connector quotes identifiers.
fn column_names(settings: &mut ConnectorSettings, draft: &mut ConfigDraft, vendor: ConnectorVendor) -> bool {
    let (key, words, default) = match vendor {
        ConnectorVendor::Debezium => ("quote.identifiers", ["true", "false"], false),
        ConnectorVendor::Confluent => ("quote.sql.identifiers", ["always", "never"], true),
        ConnectorVendor::Aiven => ("sql.quote.identifiers", ["true", "false"], true),
    };
    let quotes = settings.one_of(key, &words).map_or(default, |word| word == words[0]);
    let ignores_case = match vendor {
        // It converts each field name to lower case itself, on every database.
        ConnectorVendor::Debezium => !quotes,
        _ if draft.kind == "postgres" => !quotes,
        // The other databases ignore the case of a column name. Columns that the connector has created have
        // the case of their fields, and new ones should have it too.
        _ => !settings.get("auto.create").is_some_and(|value| value.eq_ignore_ascii_case("true")),
    };
    if ignores_case {
        let line = draft.rows.set("names", "ignore-case");
        settings.remark(key, format!("{line}: the connector matches fields to columns regardless of case"));
    }
    settings.take(key, "each column has the exact name of its field");
    quotes
}

type TableNamesByTopic = Vec<(Option<String>, String)>;

impl TableNamingRules<'_> {
    fn for_listed_topics(&self, topics: Vec<String>) -> Result<TableNamesByTopic, String> {
        let tables = topics.iter().map(|topic| self.table(topic)).collect::<Result<Vec<_>, _>>()?;
        Ok(match tables.as_slice() {
            [first, rest @ ..] if rest.iter().all(|table| table == first) => vec![(None, first.clone())],
            _ => topics.into_iter().map(Some).zip(tables).collect(),
        })
    }

    /// Returns the name for a connector whose `ExtractTopic` reads a field. `key` is the setting of the
    /// format.
    fn for_field(
        &self,
        field: &str,
        key: &str,
        settings: &mut ConnectorSettings,
        draft: &ConfigDraft,
    ) -> Result<TableNamesByTopic, String> {
        // The dots in a field path must not count as those of the name.
        const FIELD: &str = "\0";
        if !self.mapping.is_empty() || self.format.contains("${source.") {
            return Err("cannot be combined with ExtractTopic; use ${topic} in table.name.format".to_owned());
        }

        let (mut template, mut remarks) = (self.template(&self.format, FIELD)?, Vec::new());
        if template.replace(FIELD, "").is_empty() {
            if draft.schema.is_empty() || draft.schema.contains('$') {
                return Err(
                    "needs fixed text beside ${topic}; add the schema, as in shop.${topic}".to_owned()
                );
            }
            template = format!("{}.{template}", draft.schema);
            remarks.push(format!(
                "the schema {} was added, because a name with a field needs fixed text",
                draft.schema
            ));
        }

        let placeholder = self.placeholder(field);
        if template.contains(FIELD) && placeholder.contains("|qualified") {
            remarks.push("a dot in the field is part of the name, and selects no schema".to_owned());
        }

        let template = template.replace(FIELD, &placeholder.replace("|qualified", ""));
        if !remarks.is_empty() {
            settings.remark(key, format!("table = {template:?}: {}", remarks.join("; ")));
        }
        Ok(vec![(None, template)])
    }

    fn table(&self, topic: &str) -> Result<String, String> {
        let routed = RegexRouter::rename(self.routers, topic);
        let template = if self.mapping.is_empty() {
            self.template(&self.format, &self.literal(&routed))?
        } else {
            // With a mapping, the connector uses neither the format nor normalization.
            let mapped = self.mapping.iter().filter_map(|pair| pair.split_once(':'));
            let mut mapped = mapped.filter(|(from, _)| from.trim() == routed);
            let (_, table) = mapped.next_back().ok_or_else(|| {
                format!("has no entry for {routed}, so the connector cannot write that topic; add one")
            })?;
            Self { normalizes: false, format: String::new(), mapping: Vec::new(), ..*self }
                .template(table.trim(), "")?
        };
        let mut name = expand(&template, topic)?;
        if self.is_postgres {
            name.table = name.table.chars().take(POSTGRES_NAME_MAX).collect();
        }
        Ok(name.display())
    }

    fn for_pattern(
        &self,
        regex: &str,
        settings: &mut ConnectorSettings,
        draft: &mut ConfigDraft,
    ) -> Result<TableNamesByTopic, String> {
        let routers = if self.format.contains("${topic}") { self.routers } else { &[] };
        let (pattern, topic) = match routers {
            [router] if match_alike(router.regex(), regex) => {
                let part = |part: &ReplacementPart| match part {
                    ReplacementPart::Text(text) => self.literal(text),
                    ReplacementPart::Group(0) => self.placeholder("topic"),
                    ReplacementPart::Group(number) => self.placeholder(&number.to_string()),
                };
                (router.regex(), router.parts().iter().map(part).collect())
            }
            [] => (regex, self.placeholder("topic")),
            _ => {
                draft.rows.set("rename_topic", routers.iter().map(entry).collect::<Vec<_>>());
                (regex, self.placeholder("topic"))
            }
        };

        // Java matches the whole name.
        settings.take("topics.regex", draft.sink.set("topics", vec![format!("^(?:{pattern})$")]));

        if !self.mapping.is_empty() {
            return Err("cannot be combined with topics.regex; list the topics in topics".to_owned());
        }
        if !routers.is_empty() && self.format.contains("${source.") {
            return Err("${source...} cannot be combined with a routed ${topic} and topics.regex; list the \
                        topics in topics"
                .to_owned());
        }
        Ok(vec![(None, self.template(&self.format, &topic)?)])
    }

    /// Converts a part of a routed topic name that is known now.
    fn literal(&self, text: &str) -> String {
        self.text(&if self.vendor == ConnectorVendor::Debezium {
            text.replace('.', "_")
        } else {
            text.to_owned()
        })
    }

    /// Converts a part of the format.
    fn text(&self, text: &str) -> String {
        let text = text.replace(|c: char| self.normalizes && !c.is_ascii_alphanumeric(), "_");
        if self.folds { text.to_lowercase() } else { text }
    }

    /// Returns a placeholder with the filters that do to its value what the connector does.
    fn placeholder(&self, name: &str) -> String {
        let dots = match self.vendor {
            ConnectorVendor::Debezium => "underscores",
            _ if self.normalizes => "normalize",
            _ => "qualified",
        };
        format!("${{{name}|{dots}{}}}", if self.folds { "|lower" } else { "" })
    }

    /// Converts a format into a value of `table`. The argument `topic` takes the place of `${topic}`.
    fn template(&self, format: &str, topic: &str) -> Result<String, String> {
        if format.contains(['"', '`']) {
            return Err("quotes in a table name are not supported; remove them".to_owned());
        }

        let (mut template, mut rest) = (String::new(), format);
        while let Some((before, from)) = rest.split_once("${") {
            let (name, after) = from.split_once('}').unwrap_or((from, ""));
            let lower = if self.folds { "|lower" } else { "" };
            template += &self.text(before);
            template += &match (name, self.vendor) {
                ("topic", _) => topic.to_owned(),
                ("source.schema", ConnectorVendor::Debezium) => format!("${{topic[-2]{lower}}}"),
                ("source.table", ConnectorVendor::Debezium) => format!("${{topic[-1]{lower}}}"),
                _ => {
                    return Err(format!(
                        "{format:?} uses a placeholder that cannot be derived from the topic name; replace \
                         it with its value"
                    ));
                }
            };
            rest = after;
        }
        template += &self.text(rest);

        match template.split('.').collect::<Vec<_>>()[..] {
            [_] | [_, _] => Ok(with_source_fields(template)),
            // The first of three parts names the database, which can only be that of the connection.
            [_, schema, table] if self.is_postgres => Ok(with_source_fields(format!("{schema}.{table}"))),
            _ => {
                Err("results in a table name with too many dots; it must be table or schema.table".to_owned())
            }
        }
    }
}

/// Replaces the parts of the topic that stand for Debezium's `${source...}` with the fields of the event,
/// which are also right if several source tables share a topic. A name without fixed text cannot have such
/// fields.
fn with_source_fields(template: String) -> String {
    const FIELDS: [(&str, &str); 2] =
        [("${topic[-2]", "${value.source.schema"), ("${topic[-1]", "${value.source.table")];

    let is_placeholder =
        |piece: &str| piece.is_empty() || FIELDS.iter().any(|(part, _)| piece.starts_with(part));
    if template.split(['.', '}']).all(is_placeholder) {
        return template;
    }
    FIELDS.iter().fold(template, |template, (part, field)| template.replace(part, field))
}

fn entry(router: &RegexRouter) -> Value {
    let options = [("regex", router.regex()), ("replacement", router.replacement())];
    Table::from_iter(options.map(|(name, text)| (name.to_owned(), text.into()))).into()
}

/// Returns whether two regexes certainly match the same names, each of them in a single greedy pass. That is
/// so if they differ only in parentheses that do nothing but capture.
fn match_alike(one: &str, other: &str) -> bool {
    let without_groups = |regex: &str| {
        let may_matter =
            regex.contains(['?', '|']) || [")*", ")+", "){"].iter().any(|end| regex.contains(end));
        // A topic name has no parentheses, so one that is escaped or in a class never matches.
        let is_escaped = regex.contains(r"\(") || regex.contains(r"\)");
        (!may_matter && !is_escaped).then(|| regex.replace(['(', ')'], ""))
    };
    without_groups(one).is_some_and(|one| Some(one) == without_groups(other))
}
