//! Explains why the brokers deny access to a user or group member, and how to fix it.
//!
//! librdkafka retries forever, and reports these error codes among harmless ones. This module does no I/O. A
//! message must never contain a secret, or suggest using another group, because the stored offsets belong to
//! this one.

use std::collections::BTreeMap;

use super::{ErrorCode, login};
use crate::util::command_hints::quoted;

type Properties = BTreeMap<String, String>;

/// Explains why a consumer group rejects us and how to fix it. Returns `None` if the code is not a rejection.
pub(crate) fn of_group(code: ErrorCode, group: &str, properties: &Properties) -> Option<String> {
    let get = |key: &str, default: &'static str| properties.get(key).map_or(default, String::as_str);
    let explanation = match code {
        ErrorCode::GroupAuthorizationFailed => {
            let (user, grant) = grant(properties, "Read", "group", group);
            format!("the broker refuses {user}. Grant READ on the group: {grant}")
        }
        ErrorCode::InvalidSessionTimeout => format!(
            "the broker rejects session.timeout.ms = {} in [kafka]. Set a value between the broker's \
             group.min.session.timeout.ms and group.max.session.timeout.ms, by default 6000 and 1800000",
            get("session.timeout.ms", "10000")
        ),
        ErrorCode::InconsistentGroupProtocol => foreign_assignor(None),
        ErrorCode::GroupMaxSizeReached => {
            "the consumer group has as many members as the brokers allow. Raise their group.max.size, or \
             run fewer processes"
                .to_owned()
        }
        ErrorCode::InvalidGroupId => "the broker rejects this group name".to_owned(),
        ErrorCode::UnsupportedAssignor => format!(
            "the broker has no assignor {:?}. Remove group.remote.assignor from [kafka], or set it to one \
             of the broker's group.consumer.assignors, by default uniform and range",
            get("group.remote.assignor", "")
        ),
        _ => return None,
    };
    Some(format!("group {group}: {explanation}"))
}

/// Returns whether only a change of our own configuration can fix this error.
pub(crate) fn is_ours(code: ErrorCode) -> bool {
    code == ErrorCode::UnsupportedAssignor
}

/// Returns whether the group will accept us once another member has left it.
pub(crate) fn ends_with_other_member(code: ErrorCode) -> bool {
    matches!(code, ErrorCode::InconsistentGroupProtocol | ErrorCode::GroupMaxSizeReached)
}

/// Returns whether the connection broke or timed out during a login. librdkafka reports that like a
/// rejection.
pub(crate) fn is_login_unanswered(words: &str) -> bool {
    ["failed: Local: Broker transport failure", "failed: Local: Timed out"]
        .iter()
        .any(|end| words.contains(end))
}

/// Returns whether an error of a running client means that authentication failed.
pub(crate) fn is_of_login(code: ErrorCode, words: &str) -> bool {
    matches!(code, ErrorCode::Authentication | ErrorCode::SaslAuthenticationFailed | ErrorCode::SSL)
        && !is_login_unanswered(words)
}

/// Explains that another program with a different assignment strategy is in the group.
pub(super) fn foreign_assignor(its: Option<&str>) -> String {
    let its = its.map(|its| format!(" ({its})")).unwrap_or_default();
    format!(
        "another program is a member and uses a different partition assignment strategy{its}. Stop that \
         program or give it another group; the sink needs a consumer group of its own"
    )
}

/// Explains that we may not read a topic, and how to grant that.
pub(super) fn of_topic(topic: &str, properties: &Properties) -> String {
    let (user, grant) = grant(properties, "Read", "topic", topic);
    format!("the broker refuses {user}. Grant READ on the topic: {grant}")
}

/// A Kafka permission that a transactional producer needs.
#[derive(Clone, Copy, Debug)]
pub enum ProducerPermission<'n> {
    /// The permission to use this `transactional.id`.
    Id(&'n str),
    /// The permission to use every `transactional.id` with this prefix.
    IdsFrom(&'n str),
    /// The permission to join this consumer group.
    Group(&'n str),
    /// The permission to write to this topic.
    Topic(&'n str),
}

impl ProducerPermission<'_> {
    /// Returns the command that grants this permission to the user in these properties.
    pub fn grant(self, properties: &Properties) -> String {
        self.granted(properties).1
    }

    /// Returns a message that says that the permission is missing, what that prevents, and how to grant it.
    pub fn missing(self, properties: &Properties) -> String {
        let (user, grant) = self.granted(properties);
        let what = match self {
            Self::Id(_) | Self::IdsFrom(_) => "no transaction can begin. Grant WRITE on the transactional.id",
            Self::Group(_) => "nothing can be read. Grant READ on the group",
            Self::Topic(_) => "no record can be written. Grant WRITE on the topic",
        };
        format!("the broker refuses {user}, so {what}: {grant}")
    }

    fn granted(self, properties: &Properties) -> (String, String) {
        match self {
            Self::Id(id) => grant(properties, "Write", "transactional-id", id),
            Self::IdsFrom(prefix) if is_iam(properties) => {
                grant(properties, "Write", "transactional-id", &format!("{prefix}*"))
            }
            Self::IdsFrom(prefix) => {
                let (user, grant) = Self::Id(prefix).granted(properties);
                (user, format!("{grant} --resource-pattern-type prefixed"))
            }
            Self::Group(group) => grant(properties, "Read", "group", group),
            Self::Topic(topic) => grant(properties, "Write", "topic", topic),
        }
    }
}

/// Returns a description of our principal, and the command that allows it this operation.
fn grant(properties: &Properties, operation: &str, kind: &str, name: &str) -> (String, String) {
    let get = |key: &str| properties.get(key).map(String::as_str).unwrap_or_default();
    let protocol = get("security.protocol").to_ascii_lowercase();
    if is_iam(properties) {
        return ("our AWS identity".to_owned(), policy(operation, kind, name));
    }
    let (user, principal) = match (protocol.as_str(), get("sasl.username")) {
        _ if !get(login::METHOD).is_empty() => {
            ("the subject of the token".to_owned(), "User:'its subject'".to_owned())
        }
        _ if login::uses_kerberos(&|key| properties.get(key).map(String::as_str)) => {
            ("our Kerberos principal".to_owned(), "User:'its short name'".to_owned())
        }
        ("ssl", _) => ("the subject of ssl.certificate.location".to_owned(), "User:'its subject'".to_owned()),
        (protocol, user) if protocol.starts_with("sasl") && !user.is_empty() => {
            (format!("user {user}"), quoted(&format!("User:{user}")))
        }
        _ => ("the anonymous user".to_owned(), "User:ANONYMOUS".to_owned()),
    };
    let grant = format!(
        "kafka-acls.sh --bootstrap-server {} --add --allow-principal {principal} --operation {operation} --{kind} {}",
        quoted(get("bootstrap.servers")),
        quoted(name)
    );
    (user, grant)
}

/// Describes the IAM policy that allows an operation. Kafka's own ACLs have no effect under IAM.
fn policy(operation: &str, kind: &str, name: &str) -> String {
    let [describe, act] = match (kind, operation) {
        ("group", _) => ["DescribeGroup", "AlterGroup"],
        ("topic", "Read") => ["DescribeTopic", "ReadData"],
        ("topic", _) => ["DescribeTopic", "WriteData"],
        _ => ["DescribeTransactionalId", "AlterTransactionalId"],
    };
    format!("in its IAM policy allow kafka-cluster:{describe} and kafka-cluster:{act} on the {kind} {name}")
}

fn is_iam(properties: &Properties) -> bool {
    properties.get(login::METHOD).is_some_and(|method| method.eq_ignore_ascii_case(login::MSK))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggested_grant_matches_the_login_method() {
        let grant = |method: &str| {
            ProducerPermission::IdsFrom("a-").grant(&[(login::METHOD.to_owned(), method.to_owned())].into())
        };
        assert!(grant("oidc").contains("--allow-principal User:'its subject'"));
        assert!(
            grant("aws-msk-iam").ends_with("kafka-cluster:AlterTransactionalId on the transactional-id a-*")
        );

        let kerberos = [("security.protocol", "SASL_SSL"), ("sasl.mechanism", "GSSAPI")];
        let kerberos = kerberos.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
        assert!(of_topic("orders", &kerberos).contains("--allow-principal User:'its short name'"));
    }

    #[test]
    fn a_refusal_names_the_group_the_cause_and_the_key_or_grant() {
        let properties: Properties = [
            ("bootstrap.servers", "k1:9092,k2:9092"),
            ("security.protocol", "SASL_SSL"),
            ("sasl.username", "app"),
            ("sasl.password", "hunter2"),
            ("session.timeout.ms", "3000"),
            ("group.remote.assignor", "nope"),
        ]
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .into();
        let message_for = |code| of_group(code, "g 1", &properties);
        for (code, expected) in [
            (
                ErrorCode::GroupAuthorizationFailed,
                "refuses user app. Grant READ on the group: kafka-acls.sh --bootstrap-server k1:9092,k2:9092 --add --allow-principal User:app --operation Read --group 'g 1'",
            ),
            (ErrorCode::InvalidSessionTimeout, "session.timeout.ms = 3000"),
            (ErrorCode::InconsistentGroupProtocol, "Stop that program"),
            (ErrorCode::GroupMaxSizeReached, "group.max.size"),
            (ErrorCode::InvalidGroupId, "rejects this group name"),
            (ErrorCode::UnsupportedAssignor, "no assignor \"nope\""),
        ] {
            let message_for = message_for(code).expect("a refusal");
            assert!(
                message_for.starts_with("group g 1: ") && message_for.contains(expected),
                "{message_for}"
            );
            assert!(!message_for.contains("hunter2"), "{message_for}");
        }
        assert_eq!(message_for(ErrorCode::AllBrokersDown), None);
        assert!(of_topic("orders", &properties).ends_with("--topic orders"));
        assert!(of_topic("orders", &Properties::new()).contains("--allow-principal User:ANONYMOUS "));
    }
}
