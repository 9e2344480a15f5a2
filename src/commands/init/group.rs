//! Chooses the consumer group of the generated sink.
//!
//! Two databases in one group would each get only some of the partitions, so the name depends on the target.
//! A database that already has offsets keeps their group, because another name would start it from the beginning.

use oncesink::config::SinkSection;
use oncesink::internal::config::address::UrlParts;

use super::target::without_password;
use crate::registry::ConnectorRegistry;

const SUFFIX_DIGITS: usize = 8;

/// Returns the group, and a hint if the database may have offsets that could not be read. `has_new_tables` says
/// that the sink's tables do not exist yet, in which case the offsets table is usually missing too.
pub(super) async fn choose(
    registry: &ConnectorRegistry,
    sink: &SinkSection,
    has_new_tables: bool,
) -> (String, Option<String>) {
    let scheme = sink.target.url.expose().split(':').next().unwrap_or_default();
    let is_file = registry.table_kinds().any(|kind| kind.is_file(scheme));
    let stored = stored_name(registry, sink).await;
    // A database file that cannot be read has usually not been created yet.
    let hint = stored.as_ref().err().filter(|_| !is_file && !has_new_tables).map(|error| {
        format!(
            "if a sink has already written these topics to this database, set group to its consumer group, such as \
             {}. No stored offsets could be read: {error}",
            default_name(sink)
        )
    });
    (stored.ok().flatten().unwrap_or_else(|| derived_name(sink, is_file)), hint)
}

/// Returns the group that a sink has if its configuration names none.
pub(super) fn default_name(sink: &SinkSection) -> String {
    format!("oncesink-{}", sink.name)
}

/// Returns the group for a database without offsets.
fn derived_name(sink: &SinkSection, is_file: bool) -> String {
    let url = sink.target.url.expose();
    let host = oncesink::internal::host_name().unwrap_or_default();
    // The URL of a local server or of a file means another database on each machine.
    let identity = match UrlParts::split(url).filter(|_| !is_file) {
        Some(parts) if is_local(parts.hosts) => format!("{} {host}", without_password(url)),
        Some(_) => without_password(url),
        None => format!("{url} {host} {}", std::env::current_dir().unwrap_or_default().display()),
    };
    let digest = openssl::sha::sha256(identity.trim().as_bytes());
    let suffix: String = digest[..SUFFIX_DIGITS / 2].iter().map(|byte| format!("{byte:02x}")).collect();
    format!("{}-{suffix}", default_name(sink))
}

fn is_local(hosts: &str) -> bool {
    hosts.is_empty()
        || ["localhost", "127.", "[::1]", "%2F", ":"].iter().any(|start| hosts.starts_with(start))
}

/// Returns the group of an earlier `init`, if the database has offsets under it. That run may have used another
/// URL for the same database.
async fn stored_name(registry: &ConnectorRegistry, sink: &SinkSection) -> Result<Option<String>, String> {
    let connector = registry.connector(sink).map_err(|failed| failed.message)?;
    let observer = connector.observer(sink).map_err(|failure| failure.to_string())?;
    let rows = observer.survey(None).await.map_err(|error| error.to_string())?.rows;
    let default = default_name(sink);
    let is_suffix =
        |text: &str| text.len() == SUFFIX_DIGITS && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let generated = rows.into_iter().filter(|row| {
        let rest = row.group.strip_prefix(&default);
        rest.is_some_and(|rest| rest.is_empty() || rest.strip_prefix('-').is_some_and(is_suffix))
    });
    Ok(generated.max_by_key(|row| row.updated_at).map(|row| row.group))
}
