//! Inspects a consumer group without joining it: whether it would accept us, and who its members are.

use std::sync::Arc;

use rdkafka::consumer::Consumer as _;
use rdkafka::groups::GroupInfo;

use super::shared_request::in_turn;
use super::topics::all_topics;
use super::{Monitor, MonitorClient, MonitorError, TIMEOUT, locked};
use crate::clients::kafka::ffi::{self, AdminError, GroupDescription};
use crate::clients::kafka::{ErrorCode, GroupProtocol, refusal};
use crate::model::record::TopicPartition;
use crate::util::spelling::nearest;

/// The partition assignor that we use under the classic protocol.
const ASSIGNOR: &str = "cooperative-sticky";

/// A member of a consumer group, with its assigned partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberAssignment {
    /// The member's `client.id`.
    pub client: String,
    /// The host that the member connected from.
    pub host: String,
    /// The partitions that are assigned to the member.
    pub places: Vec<TopicPartition>,
}

impl Monitor {
    /// Returns the reason and the fix if this group would reject a member with our properties, as far as that
    /// can be seen without joining.
    ///
    /// # Errors
    /// Fails if the brokers do not answer.
    pub async fn refusal(
        &self,
        group: &str,
        protocol: GroupProtocol,
    ) -> Result<Option<String>, MonitorError> {
        if let Some(refusal) = self.unsupported_protocol(protocol).await? {
            return Ok(Some(refusal));
        }

        let properties = locked(&self.0.properties).clone();
        let asked = group.to_owned();
        let described = self.ask(move |client| match ffi::describe_group(client, &asked, TIMEOUT) {
            Err(error) if !error.is_permanent() => Err(error),
            described => Ok(described),
        });
        let described = described.await?;

        let refused = |code| Ok(refusal::of_group(code, group, &properties));
        match described {
            Err(error) if error.code == ErrorCode::GroupAuthorizationFailed => return refused(error.code),
            Ok(GroupDescription { readable: false, .. }) => {
                return refused(ErrorCode::GroupAuthorizationFailed);
            }
            Ok(found) if protocol == GroupProtocol::Cooperative && is_foreign(&found) => {
                let why = refusal::foreign_assignor(Some(&found.assignor));
                return Ok(Some(format!("group {group}: {why}")));
            }
            _ => {}
        }

        let session = properties.get("session.timeout.ms").and_then(|text| text.parse().ok());
        match session {
            Some(session) if protocol == GroupProtocol::Cooperative && !self.takes(session).await? => {
                refused(ErrorCode::InvalidSessionTimeout)
            }
            _ => Ok(None),
        }
    }

    /// Returns the number of a group's members, under either protocol. A running sink must use
    /// [`holders`](Self::holders) instead.
    pub(crate) async fn members(&self, group: &str) -> Result<usize, MonitorError> {
        let asked = group.to_owned();
        let found = self.ask(move |client| ffi::describe_group(client, &asked, TIMEOUT)).await?;
        found
            .readable
            .then_some(found.members.len())
            .ok_or_else(|| MonitorError::Authorization(format!("group {group}")))
    }

    /// Returns whether the brokers accept this session timeout. If they do not show their limits, it is
    /// accepted.
    async fn takes(&self, session: u64) -> Result<bool, MonitorError> {
        let limits = self.ask(|client| {
            let brokers = ffi::broker_ids(client, TIMEOUT)?;
            let keys = [c"group.min.session.timeout.ms", c"group.max.session.timeout.ms"];
            let Some(broker) = brokers.first() else { return Ok(Vec::new()) };
            ffi::broker_setting(client, *broker, &keys, TIMEOUT)
        });
        let limits = limits.await?;
        let limit = |index: usize| limits.get(index)?.as_ref()?.parse::<u64>().ok();
        Ok(limit(0).is_none_or(|least| session >= least) && limit(1).is_none_or(|most| session <= most))
    }

    /// Returns the existing topic whose name is most similar to this one, if any is close.
    ///
    /// # Errors
    /// Fails if the brokers do not answer or deny access.
    pub async fn meant(&self, name: &str) -> Result<Option<String>, MonitorError> {
        let all = self.ask(all_topics).await?;
        let others = all.iter().map(|(topic, _)| topic.as_str()).filter(|topic| !topic.starts_with("__"));
        Ok(nearest(name, others).map(str::to_owned))
    }

    /// Returns the members of a classic group that have partitions. The result is empty for a group that uses
    /// the consumer protocol, and if the brokers do not let us list the group.
    ///
    /// A running sink calls this periodically, so it uses `ListGroups`. librdkafka's `DescribeConsumerGroups`
    /// is not safe to repeat during an outage.
    ///
    /// # Errors
    /// Fails if the brokers do not answer or deny access.
    pub async fn holders(&self, group: &str) -> Result<Vec<MemberAssignment>, MonitorError> {
        let asked = group.to_owned();
        let listing = self.ask(move |client| {
            // librdkafka asks every broker and keeps the error of the last reply only. If the coordinator's
            // reply is lost, the group seems not to exist, so that result has to be seen twice.
            let found = match listed_holders(client, &asked) {
                Ok(None) => listed_holders(client, &asked),
                found => found,
            };
            match found {
                Err(error) if error.is_permanent() => Ok(Vec::new()),
                found => found.map(Option::unwrap_or_default),
            }
        });
        in_turn(&self.0.requests.group_turn, TIMEOUT / 5, listing).await
    }
}

/// Returns `None` if no broker lists the group.
fn listed_holders(client: &MonitorClient, group: &str) -> Result<Option<Vec<MemberAssignment>>, AdminError> {
    let list = client.client().fetch_group_list(Some(group), TIMEOUT)?;
    let found: Vec<&GroupInfo> = list.groups().iter().filter(|found| found.name() == group).collect();
    let holders = found.iter().flat_map(|found| found.members()).map(|member| MemberAssignment {
        client: member.client_id().to_owned(),
        host: member.client_host().trim_start_matches('/').to_owned(),
        places: member.assignment().and_then(assigned).unwrap_or_default(),
    });
    Ok((!found.is_empty()).then(|| holders.filter(|holder| !holder.places.is_empty()).collect()))
}

/// Parses an assignment of the classic consumer protocol, which has a version and then the topics with their
/// partitions. Returns `None` if the bytes are malformed.
fn assigned(bytes: &[u8]) -> Option<Vec<TopicPartition>> {
    let mut rest = bytes.get(2..)?;
    let mut places = Vec::new();
    for _ in 0..number(&mut rest)? {
        let (length, after) = rest.split_first_chunk::<2>()?;
        let (name, after) = after.split_at_checked(usize::from(u16::from_be_bytes(*length)))?;
        let topic: Arc<str> = std::str::from_utf8(name).ok()?.into();
        rest = after;
        for _ in 0..number(&mut rest)? {
            places.push(TopicPartition::new(Arc::clone(&topic), number(&mut rest)?));
        }
    }
    Some(places)
}

fn number(rest: &mut &[u8]) -> Option<i32> {
    let (bytes, after) = rest.split_first_chunk::<4>()?;
    *rest = after;
    Some(i32::from_be_bytes(*bytes))
}

/// Returns whether the group has members that use another assignor than ours.
fn is_foreign(found: &GroupDescription) -> bool {
    found.is_classic && !found.members.is_empty() && !matches!(&*found.assignor, "" | ASSIGNOR)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_assignment_is_read_as_consumers_write_it() {
        let bytes = b"\0\x01\0\0\0\x02\0\x01a\0\0\0\x02\0\0\0\0\0\0\0\x03\0\x02bc\0\0\0\x01\0\0\0\x07\xff\xff\xff\xff";
        let place = |topic: &str, partition| TopicPartition::new(topic, partition);
        assert_eq!(assigned(bytes), Some(vec![place("a", 0), place("a", 3), place("bc", 7)]));
        assert_eq!(assigned(&bytes[..bytes.len() - 6]), None);
        assert_eq!(assigned(b""), None);
    }
}
