//! Parses the configured name of the offsets table, and builds the application name of our sessions.
//!
//! Invariant: a name enters a statement only in quotes, and only if the server would not truncate it.

use oncesink_engine::Failure;
use oncesink_sql::internal::bookkeeping::group_hash;

/// The maximum length of an identifier in bytes. The server truncates longer ones.
pub(crate) const IDENTIFIER_MAX: usize = 63;

/// The default name of the offsets table.
pub(super) const DEFAULT_OFFSETS: &str = "kafka_offsets";

/// Quotes an identifier.
pub(super) fn quote(identifier: &str) -> String {
    format!("\"{}\"", identifier.replace('"', "\"\""))
}

/// Returns whether a name is short enough not to be truncated.
pub(super) fn fits(name: &str) -> bool {
    name.len() <= IDENTIFIER_MAX
}

/// The configured name of the offsets table, with an optional schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct OffsetsTableName {
    pub(super) schema: Option<String>,
    pub(super) table: String,
}

impl OffsetsTableName {
    /// Parses `schema.table` or `table`.
    pub(super) fn parse(offsets: Option<&str>) -> Result<Self, Failure> {
        let text = offsets.unwrap_or(DEFAULT_OFFSETS);
        let (schema, table) = match text.split_once('.') {
            Some((schema, table)) => (Some(schema), table),
            None => (None, text),
        };
        for part in schema.into_iter().chain([table]) {
            if part.is_empty() || !fits(part) || part.contains(['.', '\0']) {
                return Err(Failure::fatal(format!(
                    "offsets = {text:?} is not of the form schema.table with names of 1 to {IDENTIFIER_MAX} bytes"
                )));
            }
        }
        Ok(Self { schema: schema.map(str::to_owned), table: table.to_owned() })
    }
}

/// Returns the application name `oncesink <group>`. Sessions of the same group recognize each other by this
/// name and their role, so that a frozen one can be terminated. The server truncates the name to 63 bytes and
/// replaces non-ASCII characters. If that would happen, a hash of the group is appended to keep the name
/// unique.
pub(super) fn application_name(group: &str) -> String {
    let whole = format!("oncesink {group}");
    if whole.len() <= IDENTIFIER_MAX && whole.bytes().all(|byte| (b' '..=b'~').contains(&byte)) {
        return whole;
    }
    let plain: String =
        whole.chars().map(|c| if (' '..='~').contains(&c) { c } else { '?' }).take(46).collect();
    format!("{plain}~{:016x}", group_hash(group))
}

#[cfg(test)]
mod tests {
    use oncesink_sql::internal::offsets::OwnTableNames;

    use super::super::tables::DIALECT;
    use super::*;

    #[test]
    fn names_are_quoted_and_invalid_names_are_rejected() {
        let names = OwnTableNames::new(&DIALECT, "Od\"d", "kafka_offsets");
        assert_eq!(names.offsets, "\"Od\"\"d\".\"kafka_offsets\"");
        assert!(OffsetsTableName::parse(Some("a.b.c")).is_err());
        assert!(OffsetsTableName::parse(Some(&"x".repeat(64))).is_err());
        assert!(OffsetsTableName::parse(Some(".b")).is_err());
        let ops = OffsetsTableName::parse(Some("ops.o")).unwrap();
        assert_eq!((ops.schema.as_deref(), ops.table.as_str()), (Some("ops"), "o"));
        assert_eq!(OffsetsTableName::parse(None).unwrap().table, "kafka_offsets");
    }

    #[test]
    fn groups_never_share_an_application_name() {
        assert_eq!(application_name("shop"), "oncesink shop");
        let long = |tail: char| application_name(&format!("{}{tail}", "g".repeat(200)));
        assert_ne!(long('a'), long('b'));
        assert_eq!(long('a').len(), 63);
        assert_ne!(application_name("bücher"), application_name("bäcker"));
        assert!(application_name("bücher").is_ascii());
    }

    #[test]
    fn application_name_of_a_group_never_changes() {
        assert_eq!(application_name("bücher"), "oncesink b?cher~245d24a5f2e63fd2");
    }
}
