//! `[sinks.<name>.target]`: the kind of sink, the connection, where offsets live; what is left belongs to the sink.

use std::fmt;

use super::choice::Choice;
use super::error::Place;
use super::kafka::KafkaSection;
use super::section::{self, Section};
use super::tree::Table;
use super::{address, later};
use crate::util::secret::Secret;

/// The connection's keys; a sink may have further ones.
pub(crate) const KEYS: [&str; 6] = ["kind", "url", "password", "offsets", "durability", "pooler"];

/// Where offsets live when nothing is said: found through the connection's search path.
pub(crate) const OFFSETS: &str = "kafka_offsets";

/// What the commit of rows and their offset waits for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Durability {
    /// For the disk.
    #[default]
    Synchronous,
    /// For nothing: a crash of the server takes the last commits, rows and offset together, and they are read again.
    Asynchronous,
}

impl Durability {
    const WORDS: [&str; 2] = ["synchronous", "asynchronous"];
}

/// A sink kind that a program knows.
#[derive(Clone, Copy, Debug)]
pub struct Kind {
    /// The `kind` in `[sinks.<name>.target]`.
    pub name: &'static str,
    /// Schemes of the connection's URL, the usual one first. None: it has no URL, and writes to the cluster of `[kafka]`.
    pub schemes: &'static [&'static str],
    /// A URL as people write it.
    pub example: &'static str,
    /// Looks at a URL of one of these schemes as the driver would; the message must not quote the URL.
    pub check_url: fn(&str) -> Result<(), String>,
    /// Whether one connection writes at a time: then a sink has one writer, and `writers` above 1 is refused.
    pub one_writer: bool,
    /// Why its store refuses what a key of the connection asks for; none where it does not.
    pub refuses: fn(Choice) -> Option<&'static str>,
}

impl Kind {
    pub(crate) fn writes_to_kafka(&self) -> bool {
        self.schemes.is_empty()
    }

    /// Whether its URLs of this scheme name a file, in which no secret can stand. A store that refuses every choice has not said so: what its URLs hold is not known.
    pub(crate) fn is_file(&self, scheme: &str) -> bool {
        let has_no_password =
            (self.refuses)(Choice::Password).is_some() && (self.refuses)(Choice::DeadLetters).is_none();
        has_no_password && self.schemes.contains(&scheme) && !self.example.contains("://")
    }
}

/// `[sinks.<name>.target]`.
#[derive(Clone)]
pub struct TargetSection {
    /// The kind of sink.
    pub kind: String,
    /// The connection; may hold a password.
    pub url: Secret,
    /// The password, when it does not stand in the URL.
    pub password: Option<Secret>,
    /// The offsets table, `table` or `schema.table`.
    pub offsets: String,
    /// What the commit of rows waits for.
    pub durability: Durability,
    /// Whether a transaction pooler stands in front of the database.
    pub pooler: bool,
    /// What the program knows of its kind.
    known: Option<Kind>,
    cluster: Option<KafkaSection>,
    pub(crate) own: Table,
    pub(crate) at: Place,
}

impl PartialEq for TargetSection {
    /// Without places: two files that say the same are the same.
    fn eq(&self, other: &Self) -> bool {
        self.kind == other.kind
            && self.url == other.url
            && self.password == other.password
            && self.offsets == other.offsets
            && self.durability == other.durability
            && self.pooler == other.pooler
            && self.own.keys().eq(other.own.keys())
    }
}

impl TargetSection {
    /// `[kafka]`, where that is the target.
    pub fn cluster(&self) -> Option<&KafkaSection> {
        self.cluster.as_ref()
    }

    pub(crate) fn set_cluster(&mut self, kafka: &KafkaSection) {
        if self.known.is_some_and(|kind| kind.writes_to_kafka()) {
            self.url = Secret::literal(format!("kafka://{}", kafka.brokers()));
            self.cluster = Some(kafka.clone());
        }
    }

    /// The URL without a password and without parameters, for people.
    pub fn shown(&self) -> String {
        let url = self.url.expose();
        let Some((scheme, rest)) = url.split_once("://") else {
            let scheme = url.split(':').next().unwrap_or_default();
            let plain = self.known.is_some_and(|kind| kind.is_file(scheme)) || !url.contains(['@', '?', '#']);
            return if plain { url.to_owned() } else { String::new() };
        };
        let (scheme, rest) = address::without_user(url, |scheme| {
            self.known.is_some_and(|kind| kind.schemes.contains(&scheme))
        })
        .unwrap_or((scheme, rest));
        let rest = rest.split(['?', '#']).next().unwrap_or(rest);
        let place = rest.rsplit_once('@').map_or(rest, |(_, place)| place);
        format!("{scheme}://{place}")
    }
}

impl fmt::Debug for TargetSection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TargetSection")
            .field("kind", &self.kind)
            .field("url", &self.url)
            .field("password", &self.password)
            .field("offsets", &self.offsets)
            .field("durability", &self.durability)
            .field("pooler", &self.pooler)
            .finish_non_exhaustive()
    }
}

pub(crate) fn read(mut section: Section<'_>, kinds: &[Kind]) -> Option<TargetSection> {
    let names: Vec<&str> = kinds.iter().map(|kind| kind.name).collect();
    let (example, url_example) = kinds.first().map_or(("", ""), |kind| (kind.name, kind.example));
    let kind = section
        .required("kind", &format!("{example:?}"), |node| section::word(node, &names).map(ToOwned::to_owned));
    let known = kind.as_ref().and_then(|kind| kinds.iter().find(|known| known.name == kind));
    if let Some(known) = known.filter(|known| known.writes_to_kafka()) {
        return Some(to_kafka(section, known));
    }
    let url = section.required("url", &format!("{url_example:?}"), |node| {
        let url = section::secret(node)?;
        if let Some(known) = known {
            check_url(url.expose(), known, kinds)?;
        }
        Ok(url.clone())
    });
    let has_password = url.as_ref().is_some_and(|url| password_in(url.expose()));
    let password = section.optional("password", |node| {
        if has_password {
            return Err("url also contains a password; remove one of them".to_owned());
        }
        section::secret(node).cloned()
    });
    let offsets = section.optional("offsets", |node| table_name(section::filled(node)?));
    let durability = section.optional("durability", |node| match section::word(node, &Durability::WORDS)? {
        "asynchronous" => held(known, Choice::AsynchronousCommit).map(|()| Durability::Asynchronous),
        _ => Ok(Durability::Synchronous),
    });
    let pooler = section.optional("pooler", |node| match section::boolean(node)? {
        true => held(known, Choice::Pooler).map(|()| true),
        false => Ok(false),
    });
    let mut own = Table::new();
    for (key, node) in section.rest() {
        if later::key(&section.path, &key) {
            section.problems.add(&node.at, section::unknown(&key, &section.path, &[]));
        } else {
            own.insert(key, node);
        }
    }
    Some(TargetSection {
        known: known.copied(),
        cluster: None,
        kind: kind?,
        url: url?,
        password,
        offsets: offsets.unwrap_or_else(|| OFFSETS.to_owned()),
        durability: durability.unwrap_or_default(),
        pooler: pooler.unwrap_or_default(),
        own,
        at: section.at.clone(),
    })
}

fn to_kafka(mut section: Section<'_>, kind: &Kind) -> TargetSection {
    let one_cluster = "the target is always the cluster configured in [kafka], because a transaction cannot span two \
         clusters";
    let of_databases = "this option applies only to databases, and the target is a Kafka cluster";
    let refused = [
        (["brokers", "bootstrap", "bootstrap.servers", "url"], one_cluster),
        (["password", "offsets", "durability", "pooler"], of_databases),
    ];
    for (keys, why) in refused {
        for key in keys {
            section.optional::<()>(key, |_| Err(format!("{why}. Remove this option")));
        }
    }
    TargetSection {
        kind: kind.name.to_owned(),
        url: Secret::literal(""),
        password: None,
        offsets: crate::clients::kafka::GROUP_OFFSETS.to_owned(),
        durability: Durability::default(),
        pooler: false,
        known: Some(*kind),
        cluster: None,
        own: section.rest(),
        at: section.at.clone(),
    }
}

/// Refuses what the store of this kind does not have.
fn held(kind: Option<&Kind>, choice: Choice) -> Result<(), String> {
    match kind.and_then(|kind| Some((kind.name, (kind.refuses)(choice)?))) {
        Some((kind, why)) => Err(format!("this is not supported for kind = {kind:?}: {why}")),
        None => Ok(()),
    }
}

fn check_url(url: &str, kind: &Kind, kinds: &[Kind]) -> Result<(), String> {
    let example = kind.example;
    match url.split_once(':') {
        Some((scheme, _)) if kind.schemes.contains(&scheme) => (kind.check_url)(url),
        Some(("jdbc", _)) => Err(format!(
            "this is a JDBC URL. Write it without \"jdbc:\" and without the parameters of the Java driver, \
             for instance {example:?}"
        )),
        // What is no scheme may be a part of a password.
        Some((scheme, rest))
            if kinds.iter().any(|kind| kind.schemes.contains(&scheme))
                || (rest.starts_with("//") && !rest.contains('@')) =>
        {
            Err(format!(
                "the URL scheme {scheme:?} does not match kind = {:?}, which needs a URL like {example:?}",
                kind.name
            ))
        }
        _ => Err(format!("this is not a valid URL; write for instance {example:?}")),
    }
}

fn password_in(url: &str) -> bool {
    url.split_once("://")
        .and_then(|(_, rest)| rest.split(['/', '?']).next()?.rsplit_once('@'))
        .is_some_and(|(user, _)| user.contains(':'))
}

pub(super) fn table_name(text: &str) -> Result<String, String> {
    let parts: Vec<&str> = text.split('.').collect();
    if parts.len() > 2 || parts.iter().any(|part| part.trim().is_empty()) {
        return Err(format!("{text:?} is not a valid table name; write \"table\" or \"schema.table\""));
    }
    Ok(text.to_owned())
}
