//! The `[sinks.<name>.target]` section, which has the kind of sink, the connection and the offsets table. Its
//! other options belong to the sink.

use std::fmt;

use super::address;
use super::choice::OptionalFeature;
use super::error::Location;
use super::kafka::KafkaSection;
use super::section::{self, SectionReader};
use super::tree::{ConfigNode, ConfigTable, Value};
use crate::util::secret::Secret;

/// The options of the connection. A sink may have further ones.
pub(crate) const KEYS: [&str; 6] = ["kind", "url", "password", "offsets", "durability", "pooler"];

/// The default name of the offsets table. It is resolved through the connection's search path.
pub(crate) const OFFSETS: &str = "kafka_offsets";

/// Whether the commit of a batch waits for the disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Durability {
    /// The commit waits until it is on disk.
    #[default]
    Synchronous,
    /// The commit does not wait. A server crash can lose the last commits, but rows and offsets are lost
    /// together, so those records are read again.
    Asynchronous,
}

impl Durability {
    const WORDS: [&str; 2] = ["synchronous", "asynchronous"];
}

/// A kind of sink that a program supports.
#[derive(Clone, Copy, Debug)]
pub struct SinkKind {
    /// The `kind` in `[sinks.<name>.target]`.
    pub name: &'static str,
    /// The schemes of the connection URL, starting with the usual one. An empty list means that the sink has
    /// no URL and writes to the cluster in `[kafka]`.
    pub schemes: &'static [&'static str],
    /// An example URL, for use in messages.
    pub example: &'static str,
    /// Validates a URL with one of these schemes as the driver would. The error must not quote the URL.
    pub check_url: fn(&str) -> Result<(), String>,
    /// Whether only one connection can write at a time. The sink then has one writer, and a larger `writers`
    /// is rejected.
    pub one_writer: bool,
    /// Returns why the store does not support a feature, or `None` if it does.
    pub refuses: fn(OptionalFeature) -> Option<&'static str>,
}

impl SinkKind {
    pub(crate) fn writes_to_kafka(&self) -> bool {
        self.schemes.is_empty()
    }

    /// Returns whether URLs with this scheme name a file, and so contain no secret. This is false for a store
    /// that refuses every feature, because nothing is known about its URLs.
    #[doc(hidden)]
    pub fn is_file(&self, scheme: &str) -> bool {
        let has_no_password = (self.refuses)(OptionalFeature::Password).is_some()
            && (self.refuses)(OptionalFeature::DeadLetters).is_none();
        has_no_password && self.schemes.contains(&scheme) && !self.example.contains("://")
    }
}

/// A `[sinks.<name>.target]` section of the configuration.
#[derive(Clone)]
pub struct TargetSection {
    /// The kind of sink.
    pub kind: String,
    /// The connection URL, which may contain a password.
    pub url: Secret,
    /// The password, if it is not in the URL.
    pub password: Option<Secret>,
    /// The name of the offsets table, as `table` or `schema.table`.
    pub offsets: String,
    /// Whether the commit of a batch waits for the disk.
    pub durability: Durability,
    /// Whether the connection goes through a transaction pooler.
    pub pooler: bool,
    /// The definition of the sink's kind.
    known: Option<SinkKind>,
    cluster: Option<KafkaSection>,
    pub(super) lacks_connector: bool,
    pub(crate) own: ConfigTable,
    pub(crate) at: Location,
}

impl PartialEq for TargetSection {
    /// Ignores the locations of the options, so that two files with the same settings are equal.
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
    /// Returns the `[kafka]` section, if the target is that cluster.
    pub fn cluster(&self) -> Option<&KafkaSection> {
        self.cluster.as_ref()
    }

    /// Returns whether the configured connector is in another program. `kind` then selects only the store.
    #[doc(hidden)]
    pub fn lacks_connector(&self) -> bool {
        self.lacks_connector
    }

    /// Returns whether one of the connector's own options is `true`. The connector reports an invalid value.
    #[doc(hidden)]
    pub fn is_enabled(&self, option: &str) -> bool {
        self.own.get(option).is_some_and(|node| section::boolean(node) == Ok(true))
    }

    pub(crate) fn set_cluster(&mut self, kafka: &KafkaSection) {
        if self.known.is_some_and(|kind| kind.writes_to_kafka()) {
            self.url = Secret::literal(format!("kafka://{}", kafka.brokers()));
            self.cluster = Some(kafka.clone());
        }
    }

    /// Returns the URL without its user information and parameters, for use in messages.
    pub fn shown(&self) -> String {
        let url = self.url.expose();
        let is_scheme = |scheme: &str| self.known.is_some_and(|kind| kind.schemes.contains(&scheme));
        let repaired = address::without_user(url, is_scheme);
        let Some(parts) = address::UrlParts::split(repaired.as_deref().unwrap_or(url)) else {
            let scheme = url.split(':').next().unwrap_or_default();
            let plain = self.known.is_some_and(|kind| kind.is_file(scheme)) || !url.contains(['@', '?', '#']);
            return if plain { url.to_owned() } else { String::new() };
        };
        parts.location()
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

pub(crate) fn read(mut section: SectionReader<'_>, kinds: &[SinkKind]) -> Option<TargetSection> {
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

    let parts = url.as_ref().and_then(|url| address::UrlParts::split(url.expose()));
    let password = section.optional("password", |node| {
        if parts.is_some_and(|parts| parts.password.is_some() || parts.parameter("password").is_some()) {
            return Err("url also contains a password; remove one of them".to_owned());
        }
        section::secret(node).cloned()
    });

    let offsets = section.optional("offsets", |node| table_name(section::non_empty(node)?));
    let durability = section.optional("durability", |node| match section::word(node, &Durability::WORDS)? {
        "asynchronous" => {
            require_support(known, OptionalFeature::AsynchronousCommit).map(|()| Durability::Asynchronous)
        }
        _ => Ok(Durability::Synchronous),
    });
    let pooler = section.optional("pooler", |node| match section::boolean(node)? {
        true => require_support(known, OptionalFeature::Pooler).map(|()| true),
        false => Ok(false),
    });

    let own = section.rest();
    Some(TargetSection {
        known: known.copied(),
        cluster: None,
        lacks_connector: false,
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

/// Replaces the unknown kind of a sink with the first kind that accepts its URL, and returns that kind.
pub(super) fn replace_unknown_kind(sink: &mut ConfigNode, kinds: &[SinkKind]) -> Option<&'static str> {
    let Value::Table(sink) = &mut sink.value else { return None };
    let Value::Table(target) = &mut sink.get_mut("target")?.value else { return None };
    let name = section::text(target.get("kind")?).ok()?;
    // A known kind stays, and so does a misspelled one, which must be reported.
    if super::nearest(name, kinds.iter().map(|kind| kind.name)).is_some() {
        return None;
    }
    let (scheme, _) = section::text(target.get("url")?).ok()?.split_once(':')?;
    let replacement = kinds.iter().find(|kind| kind.schemes.contains(&scheme))?.name;
    target.get_mut("kind")?.value = Value::Text(replacement.into());
    Some(replacement)
}

fn to_kafka(mut section: SectionReader<'_>, kind: &SinkKind) -> TargetSection {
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
        lacks_connector: false,
        own: section.rest(),
        at: section.at.clone(),
    }
}

/// Returns an error if the store of this kind does not support a feature.
fn require_support(kind: Option<&SinkKind>, choice: OptionalFeature) -> Result<(), String> {
    match kind.and_then(|kind| Some((kind.name, (kind.refuses)(choice)?))) {
        Some((kind, why)) => Err(format!("this is not supported for kind = {kind:?}: {why}")),
        None => Ok(()),
    }
}

fn check_url(url: &str, kind: &SinkKind, kinds: &[SinkKind]) -> Result<(), String> {
    let example = kind.example;
    match url.split_once(':') {
        Some((scheme, _)) if kind.schemes.contains(&scheme) => (kind.check_url)(url),
        Some(("jdbc", _)) => Err(format!(
            "this is a JDBC URL. Write it without \"jdbc:\" and without the parameters of the Java driver, \
             for instance {example:?}"
        )),
        // The scheme is quoted only if it is clearly one, because other text before a colon may be part of a
        // password.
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

pub(super) fn table_name(text: &str) -> Result<String, String> {
    let parts: Vec<&str> = text.split('.').collect();
    if parts.len() > 2 || parts.iter().any(|part| part.trim().is_empty()) {
        return Err(format!("{text:?} is not a valid table name; write \"table\" or \"schema.table\""));
    }
    Ok(text.to_owned())
}
