//! Topics, and the table that the connector writes each of them to.

use regex::Regex;

use super::Maker;
use super::draft::Draft;
use super::settings::Settings;
use super::transforms::Chain;

/// Stands for whatever a wildcard matches; no way of naming tables changes it.
const ANY: &str = "qxq";
/// Wildcards that match no dot.
const WILDCARDS: [&str; 4] = ["[^.]+", "[^.]*", r"\w+", r"\w*"];
const NO_RULE: &str = "table names cannot be derived from the dot-separated parts of these topic names. List the topics \
     in topics, or write every dot as \\. and every variable part as [^.]+ (in these files a backslash \
     is written twice)";

/// How the connector gets from a topic to its table.
struct Naming<'c> {
    maker: Maker,
    routers: &'c [(Regex, String)],
    format: String,
    /// `topic:table`.
    mapping: Vec<String>,
    normalizes: bool,
    /// Postgres makes small letters of names without quotes.
    folds: bool,
}

pub(super) fn translate(settings: &mut Settings, draft: &mut Draft, maker: Maker, chain: &Chain) {
    let key = settings.either("table.name.format", "collection.name.format");
    let naming = Naming {
        maker,
        routers: &chain.routers,
        format: settings.get(key).unwrap_or_else(|| "${topic}".to_owned()),
        mapping: if maker == Maker::Aiven { settings.list("topics.to.tables.mapping") } else { Vec::new() },
        normalizes: maker == Maker::Aiven && settings.flag("table.name.normalize") == Some(true),
        folds: !quotes(settings, maker) && draft.kind == "postgres",
    };
    let (topics, regex) = (settings.list("topics"), settings.get("topics.regex"));
    let tables = match (topics.is_empty(), regex) {
        (false, None) => {
            settings.take("topics", draft.sink.set("topics", topics.clone()));
            naming.of_named(topics).map_err(|why| (key, why))
        }
        (true, Some(regex)) => {
            // Java matches the whole name.
            settings.take("topics.regex", draft.sink.set("topics", vec![format!("^(?:{regex})$")]));
            naming.template(&regex).map(|table| vec![(None, table)]).map_err(|why| ("topics.regex", why))
        }
        _ => {
            settings.replace("topics.regex", "see topics");
            Err(("topics", "exactly one of topics and topics.regex must be given".to_owned()))
        }
    };
    match tables {
        Ok(tables) => draft.tables = tables,
        Err((key, why)) => settings.refuse(key, why),
    }
    let names =
        draft.tables.iter().map(|(_, table)| format!("table = {table:?}")).collect::<Vec<_>>().join(", ");
    if naming.format.contains("${source.") {
        settings.replace(key, format!("{names}: correct if each topic is named after a single source table"));
    }
    settings.take(key, &names);
    if maker == Maker::Aiven {
        settings.take("topics.to.tables.mapping", &names);
        settings.take("table.name.normalize", &names);
    }
}

fn quotes(settings: &mut Settings, maker: Maker) -> bool {
    let (key, words, default) = match maker {
        Maker::Debezium => ("quote.identifiers", ["true", "false"], false),
        Maker::Confluent => ("quote.sql.identifiers", ["always", "never"], true),
        Maker::Aiven => ("sql.quote.identifiers", ["true", "false"], true),
    };
    settings.replace(
        key,
        "names must match exactly; use columns.NAME if a column and its field are spelled differently",
    );
    settings.word(key, &words).map_or(default, |word| word == words[0])
}

impl Naming<'_> {
    fn of_named(&self, topics: Vec<String>) -> Result<Vec<(Option<String>, String)>, String> {
        let tables = topics.iter().map(|topic| self.table(topic)).collect::<Result<Vec<_>, _>>()?;
        Ok(match tables.as_slice() {
            [first, rest @ ..] if rest.iter().all(|table| table == first) => vec![(None, first.clone())],
            _ => topics.into_iter().map(Some).zip(tables).collect(),
        })
    }

    /// The topic behind the routers, and whether each of them matched.
    fn routed(&self, topic: &str) -> (String, bool) {
        self.routers.iter().fold((topic.to_owned(), true), |(topic, all), (regex, replacement)| {
            (regex.replace(&topic, replacement).into_owned(), all && regex.is_match(&topic))
        })
    }

    fn table(&self, topic: &str) -> Result<String, String> {
        let (mut routed, _) = self.routed(topic);
        let mut table = self.format.clone();
        if self.maker == Maker::Debezium {
            routed = routed.replace('.', "_");
            if let [_, .., schema, name] = topic.split('.').collect::<Vec<_>>()[..] {
                table = table.replace("${source.schema}", schema).replace("${source.table}", name);
            }
        }
        table = table.replace("${topic}", &routed);
        if self.normalizes {
            table = table.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
        }
        if let Some(mapped) = self.mapping.iter().find_map(|pair| pair.strip_prefix(&format!("{routed}:"))) {
            table = mapped.trim().to_owned();
        }
        if table.contains("${") {
            return Err(format!(
                "{:?} uses a placeholder that cannot be derived from the topic name; replace it with \
                 its value",
                self.format
            ));
        }
        if table.matches('.').count() > 1 {
            return Err(
                "results in a table name with more than one dot; it must be table or schema.table".to_owned()
            );
        }
        Ok(if self.folds { table.to_lowercase() } else { table })
    }

    /// One `table` for all topics of a regex: that of a made-up topic, with its open parts put back.
    fn template(&self, regex: &str) -> Result<String, String> {
        if !self.mapping.is_empty() {
            return Err(
                "cannot be combined with topics.to.tables.mapping; list the topics in topics".to_owned()
            );
        }
        if !self.format.contains("${") {
            return self.table(ANY);
        }
        let regex = regex.trim_start_matches('^').trim_end_matches('$');
        // A topic that has a dot after all then finds no table, and is told of.
        if self.routers.is_empty() && !regex.replace(".*", "").replace(".+", "").contains('.') {
            return Ok(self.table(ANY)?.replace(ANY, "${topic}"));
        }
        let parts: Vec<String> =
            regex.split(r"\.").enumerate().map(example).collect::<Option<_>>().ok_or(NO_RULE)?;
        let topic = parts.join(".");
        let open = parts.iter().enumerate().filter(|(_, part)| part.contains(ANY));
        let table = open.fold(self.table(&topic)?, |table, (nth, part)| {
            table.replace(part, &format!("${{topic[{nth}]}}"))
        });
        if table.contains(ANY) || !self.routed(&topic).1 {
            return Err(NO_RULE.to_owned());
        }
        Ok(table)
    }
}

/// What this part of a regex could match, if it is plain text, a choice of such, or ends in a wildcard.
fn example((nth, part): (usize, &str)) -> Option<String> {
    let is_plain = |text: &str| text.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c));
    let inner = part.strip_prefix('(').and_then(|rest| rest.strip_suffix(')'));
    let before = match inner {
        Some(choice) if choice.split('|').all(is_plain) => "",
        _ if is_plain(part) => return Some(part.to_owned()),
        _ => WILDCARDS.iter().find_map(|wildcard| inner.unwrap_or(part).strip_suffix(wildcard))?,
    };
    is_plain(before).then(|| format!("{before}{ANY}{nth}{ANY}"))
}
