//! Chooses the consumer group of the generated sink, and reports what that group has already read.
//!
//! Two databases in one group would each get only some of the partitions, so the name depends on the target.
//! A database that already has offsets keeps their group, because another name would start it from the beginning.

use oncesink::command_hints::command;
use oncesink::config::SinkSection;
use oncesink::internal::config::address::UrlParts;
use oncesink::store::operator_rules::StatusRow;

use super::topics::SampledTopic;
use crate::commands::shared::target_option::without_password;
use crate::exit::CliError;
use crate::registry::ConnectorRegistry;

const SUFFIX_DIGITS: usize = 8;

/// The offset rows of all consumer groups in the database, or the reason why they could not be read.
pub(super) type StoredRows = Result<Vec<StatusRow>, String>;

pub(super) async fn read_offsets(registry: &ConnectorRegistry, sink: &SinkSection) -> StoredRows {
    let connector = registry.connector(sink).map_err(|failed| failed.message)?;
    let observer = connector.observer(sink).map_err(|failure| failure.to_string())?;
    Ok(observer.survey(None).await.map_err(|error| error.to_string())?.rows)
}

/// Returns the group, and a hint if the database may have offsets that could not be read. `has_new_tables` says
/// that the sink's tables do not exist yet, in which case the offsets table is usually missing too.
pub(super) fn choose(
    registry: &ConnectorRegistry,
    sink: &SinkSection,
    stored: &StoredRows,
    has_new_tables: bool,
) -> (String, Option<String>) {
    let scheme = sink.target.url.expose().split(':').next().unwrap_or_default();
    let is_file = registry.table_kinds().any(|kind| kind.is_file(scheme));
    // A database file that cannot be read has usually not been created yet.
    let hint = stored.as_ref().err().filter(|_| !is_file && !has_new_tables).map(|error| {
        format!(
            "if a sink has already written these topics to this database, set group to its consumer group, such as \
             {}. No stored offsets could be read: {error}",
            default_name(sink)
        )
    });

    let stored = stored_name(sink, stored.as_deref().unwrap_or_default());
    (stored.unwrap_or_else(|| derived_name(sink, is_file)), hint)
}

/// Returns the group that a sink has if its configuration names none.
fn default_name(sink: &SinkSection) -> String {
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

    format!("{}-{}", default_name(sink), suffix(identity.trim()))
}

/// Hashes the identity of a database. A repeated `init` must find the same group, so this must never change.
fn suffix(identity: &str) -> String {
    hex::encode(&openssl::sha::sha256(identity.as_bytes())[..SUFFIX_DIGITS / 2])
}

fn is_local(hosts: &str) -> bool {
    hosts.is_empty()
        || ["localhost", "127.", "[::1]", "%2F", ":"].iter().any(|start| hosts.starts_with(start))
}

/// Returns the group of an earlier `init`, if the database has offsets under it. That run may have used another
/// URL for the same database.
fn stored_name(sink: &SinkSection, rows: &[StatusRow]) -> Option<String> {
    let default = default_name(sink);
    let is_suffix =
        |text: &str| text.len() == SUFFIX_DIGITS && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let generated = rows.iter().filter(|row| {
        let rest = row.group.strip_prefix(&default);
        rest.is_some_and(|rest| rest.is_empty() || rest.strip_prefix('-').is_some_and(is_suffix))
    });
    generated.max_by_key(|row| row.updated_at).map(|row| row.group.clone())
}

/// Returns a hint for each topic that the group has already read. Also returns the command that reads them
/// again, if some of their tables are missing or empty.
pub(super) async fn describe_progress(
    registry: &ConnectorRegistry,
    sink: &SinkSection,
    group: &str,
    stored: &StoredRows,
    topics: &[SampledTopic],
) -> Result<(Vec<String>, Option<String>), CliError> {
    let creator = registry.table_creator(sink)?;
    let dialect = registry.offline(sink)?.dialect();
    let rows = stored.as_deref().unwrap_or_default();

    let mut hints = Vec::new();
    let mut unfilled = Vec::new();
    for SampledTopic { name, proposal, .. } in topics {
        if !rows.iter().any(|row| row.group == group && row.place.topic == *name && row.offset > 0) {
            continue;
        }

        let table = &proposal.table;
        let consequence = match creator.has_rows(sink, &dialect.identifier(table)).await {
            Ok(true) => format!("The table {table} has rows, and the sink continues after those records"),
            Ok(false) => {
                unfilled.push(&**name);
                format!(
                    "The table {table} will lack those records unless you run the reset below, which writes \
                     them again"
                )
            }
            Err(failure) => format!(
                "The sink continues after those records. Whether {table} has their rows is unknown: {failure}"
            ),
        };
        hints.push(format!(
            "the database has stored offsets of group {group}, which has already read records of {name}. \
             {consequence}"
        ));
    }

    if unfilled.is_empty() {
        return Ok((hints, None));
    }
    let reset = format!("reset {} {} --to earliest --reason \"...\"", sink.name, unfilled.join(" "));
    Ok((hints, Some(command(reset))))
}

#[cfg(test)]
mod tests {
    #[test]
    fn suffix_of_a_database_never_changes() {
        assert_eq!(super::suffix("postgres://app@db/shop"), "38b67f08");
    }
}
