//! Admin requests about a consumer group that the safe binding lacks, and that work without joining it. They
//! return its members, our permissions, and settings of brokers and topics.
//!
//! Each call blocks for at most its timeout. Results are copied before their event is destroyed.

use std::ffi::{CStr, CString, c_char};
use std::time::{Duration, Instant};

use rdkafka::bindings as native;
use rdkafka::bindings::rd_kafka_consumer_group_state_t as State;
use rdkafka::consumer::{BaseConsumer, Consumer, ConsumerContext};
use rdkafka::types::RDKafkaRespErr;

use super::admin::{
    AdminError, IncludeAuthorizedOperations, InterruptibleContext, PendingRequest, options, queue,
};
use super::record::text;
use crate::clients::kafka::producer::GroupMemberIdentity;
use crate::clients::kafka::{ErrorCode, GroupMember};
use crate::model::record::TopicPartition;

/// A group as its coordinator describes it.
#[derive(Clone, Debug, Default)]
pub(in crate::clients::kafka) struct GroupDescription {
    /// The assignment strategy that the members agreed on. It is empty if the group has no members.
    pub(in crate::clients::kafka) assignor: String,
    /// Whether its members speak the classic protocol.
    pub(in crate::clients::kafka) is_classic: bool,
    /// Whether we have the READ permission on the group, as far as the brokers report it.
    pub(in crate::clients::kafka) readable: bool,
    pub(in crate::clients::kafka) is_rebalancing: bool,
    pub(in crate::clients::kafka) members: Vec<GroupMember>,
}

/// The longest timeout that librdkafka accepts for an admin request.
const LIBRDKAFKA_TIMEOUT_MAX: Duration = Duration::from_secs(3600);

/// How long a coordinator may take to load its groups, as it must after a broker has started.
const COORDINATOR_LOADS: Duration = Duration::from_secs(15);

/// Describes a group. A group that does not exist has no members. A coordinator that is not ready is asked
/// again.
pub(in crate::clients::kafka) fn describe_group<C: InterruptibleContext>(
    client: &BaseConsumer<C>,
    group: &str,
    timeout: Duration,
) -> Result<GroupDescription, AdminError> {
    describe(client, group, IncludeAuthorizedOperations::Check, timeout)
}

/// Like [`describe_group`], but does not ask which operations we may perform.
pub(in crate::clients::kafka) fn describe_members<C: InterruptibleContext>(
    client: &BaseConsumer<C>,
    group: &str,
    timeout: Duration,
) -> Result<GroupDescription, AdminError> {
    describe(client, group, IncludeAuthorizedOperations::Skip, timeout)
}

fn describe<C: InterruptibleContext>(
    client: &BaseConsumer<C>,
    group: &str,
    permissions: IncludeAuthorizedOperations,
    timeout: Duration,
) -> Result<GroupDescription, AdminError> {
    use ErrorCode::{CoordinatorLoadInProgress, CoordinatorNotAvailable, NotCoordinator};
    let began = Instant::now();
    loop {
        match describe_group_once(client, group, permissions, timeout) {
            Err(AdminError {
                code: CoordinatorLoadInProgress | CoordinatorNotAvailable | NotCoordinator,
                ..
            }) if began.elapsed() < COORDINATOR_LOADS => {
                std::thread::sleep(Duration::from_millis(100));
            }
            described => return described,
        }
    }
}

/// librdkafka 2.16.0 aborts the process with an assertion if it finds the group's coordinator after the
/// request has timed out. The request therefore gets the longest possible timeout, and only our wait ends
/// after `timeout`. A caller that polls must replace its client after a timeout. Otherwise abandoned requests
/// would pile up during a long outage, and expire.
fn describe_group_once<C: InterruptibleContext>(
    client: &BaseConsumer<C>,
    group: &str,
    permissions: IncludeAuthorizedOperations,
    timeout: Duration,
) -> Result<GroupDescription, AdminError> {
    let group =
        CString::new(group).map_err(|_| AdminError::new(ErrorCode::InvalidGroupId, "a null character"))?;
    let operation = native::rd_kafka_admin_op_t::RD_KAFKA_ADMIN_OP_DESCRIBECONSUMERGROUPS;
    let options = options(client, operation, LIBRDKAFKA_TIMEOUT_MAX);
    let request = PendingRequest { queue: queue(client), timeout, client, at: Instant::now() };
    let mut groups = [group.as_ptr()];
    let include = (permissions == IncludeAuthorizedOperations::Check).into();

    // SAFETY: the name outlives the call, which copies it. The client, options and queue are valid. We own
    // the error object, and destroying a null one is allowed.
    unsafe {
        let error = native::rd_kafka_AdminOptions_set_include_authorized_operations(options.0, include);
        native::rd_kafka_error_destroy(error);
        native::rd_kafka_DescribeConsumerGroups(
            client.client().native_ptr(),
            groups.as_mut_ptr(),
            groups.len(),
            options.0,
            request.queue.0,
        );
    }

    let event = request.answer()?;
    // SAFETY: the event is valid until the end of this function and owns everything that is read from it.
    // Strings are copied.
    unsafe {
        let result = native::rd_kafka_event_DescribeConsumerGroups_result(event.as_ptr());
        let mut count = 0;
        let found = match result.is_null() {
            true => std::ptr::null_mut(),
            false => native::rd_kafka_DescribeConsumerGroups_result_groups(result, &raw mut count),
        };
        if found.is_null() || count == 0 {
            return Err(AdminError::new(ErrorCode::Fail, "unexpected response type"));
        }
        group_description(*found)
    }
}

/// # Safety
///
/// `group` must be a valid pointer.
unsafe fn group_description(
    group: *const native::rd_kafka_ConsumerGroupDescription_t,
) -> Result<GroupDescription, AdminError> {
    // SAFETY: all pointers come from the description and are valid with it; strings are copied.
    unsafe {
        let error = native::rd_kafka_ConsumerGroupDescription_error(group);
        match native::rd_kafka_error_code(error) {
            RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR => {}
            RDKafkaRespErr::RD_KAFKA_RESP_ERR_GROUP_ID_NOT_FOUND => {
                return Ok(GroupDescription { readable: true, ..GroupDescription::default() });
            }
            code => {
                // Brokers often send no message with the code.
                let reason = format!("group request failed: {}", ErrorCode::from(code));
                return Err(AdminError { code: code.into(), reason });
            }
        }

        let mut count = 0;
        let operations =
            native::rd_kafka_ConsumerGroupDescription_authorized_operations(group, &raw mut count);
        let readable = may_read(operations, count);

        let kind = native::rd_kafka_ConsumerGroupDescription_type(group);
        let state = native::rd_kafka_ConsumerGroupDescription_state(group);
        let members = (0..native::rd_kafka_ConsumerGroupDescription_member_count(group))
            .map(|index| group_member(native::rd_kafka_ConsumerGroupDescription_member(group, index)));
        Ok(GroupDescription {
            assignor: text(native::rd_kafka_ConsumerGroupDescription_partition_assignor(group)),
            is_classic: kind != native::rd_kafka_consumer_group_type_t::RD_KAFKA_CONSUMER_GROUP_TYPE_CONSUMER,
            readable,
            is_rebalancing: state == State::RD_KAFKA_CONSUMER_GROUP_STATE_PREPARING_REBALANCE
                || state == State::RD_KAFKA_CONSUMER_GROUP_STATE_COMPLETING_REBALANCE,
            members: members.collect(),
        })
    }
}

/// # Safety
///
/// `member` must be a valid pointer.
unsafe fn group_member(member: *const native::rd_kafka_MemberDescription_t) -> GroupMember {
    // SAFETY: all pointers come from the description and are valid with it. The list has `cnt` elements, and
    // strings are copied.
    unsafe {
        let assignment = native::rd_kafka_MemberDescription_assignment(member);
        let list =
            assignment.as_ref().and_then(|it| native::rd_kafka_MemberAssignment_partitions(it).as_ref());
        let partitions = list.into_iter().flat_map(|list| {
            (0..usize::try_from(list.cnt).unwrap_or(0)).map(move |index| {
                let element = &*list.elems.add(index);
                TopicPartition::new(text(element.topic), element.partition)
            })
        });

        let instance_id = native::rd_kafka_MemberDescription_group_instance_id(member);
        GroupMember {
            client_id: text(native::rd_kafka_MemberDescription_client_id(member)),
            host: text(native::rd_kafka_MemberDescription_host(member)).trim_start_matches('/').to_owned(),
            is_static: !instance_id.is_null(),
            instance_id: (!instance_id.is_null()).then(|| text(instance_id)),
            partitions: partitions.collect(),
        }
    }
}

/// Returns whether these authorized operations include READ. If the brokers report no list, reading is
/// assumed to be allowed.
///
/// # Safety
///
/// `operations` must be null or point to `count` elements.
pub(super) unsafe fn may_read(operations: *const native::rd_kafka_AclOperation_t, count: usize) -> bool {
    // SAFETY: the caller guarantees this.
    unsafe { may(native::rd_kafka_AclOperation_t::RD_KAFKA_ACL_OPERATION_READ, operations, count) }
}

/// Like [`may_read`], but for any operation.
///
/// # Safety
///
/// `operations` must be null or point to `count` elements.
pub(super) unsafe fn may(
    wanted: native::rd_kafka_AclOperation_t,
    operations: *const native::rd_kafka_AclOperation_t,
    count: usize,
) -> bool {
    if operations.is_null() {
        return true;
    }
    // SAFETY: the caller guarantees that there are `count` elements.
    let operations = unsafe { std::slice::from_raw_parts(operations, count) };
    operations.contains(&wanted)
        || operations.contains(&native::rd_kafka_AclOperation_t::RD_KAFKA_ACL_OPERATION_ALL)
}

/// Returns the values of these settings of a broker. A value is `None` if it is missing, if we may not see it,
/// or if the brokers do not implement `DescribeConfigs`.
pub(in crate::clients::kafka) fn broker_setting<C: InterruptibleContext>(
    client: &BaseConsumer<C>,
    broker: i32,
    keys: &[&CStr],
    timeout: Duration,
) -> Result<Vec<Option<String>>, AdminError> {
    setting(
        client,
        native::rd_kafka_ResourceType_t::RD_KAFKA_RESOURCE_BROKER,
        &broker.to_string(),
        keys,
        timeout,
    )
}

/// Like [`broker_setting`], but for a topic.
pub(in crate::clients::kafka) fn topic_setting<C: InterruptibleContext>(
    client: &BaseConsumer<C>,
    topic: &str,
    keys: &[&CStr],
    timeout: Duration,
) -> Result<Vec<Option<String>>, AdminError> {
    setting(client, native::rd_kafka_ResourceType_t::RD_KAFKA_RESOURCE_TOPIC, topic, keys, timeout)
}

fn setting<C: InterruptibleContext>(
    client: &BaseConsumer<C>,
    kind: native::rd_kafka_ResourceType_t,
    name: &str,
    keys: &[&CStr],
    timeout: Duration,
) -> Result<Vec<Option<String>>, AdminError> {
    // librdkafka creates no resource for an empty name.
    let name = CString::new(name).ok().filter(|name| !name.is_empty());
    let name = name.ok_or_else(|| AdminError::new(ErrorCode::InvalidArgument, "no name"))?;

    let operation = native::rd_kafka_admin_op_t::RD_KAFKA_ADMIN_OP_DESCRIBECONFIGS;
    let options = options(client, operation, timeout);
    let request = PendingRequest { queue: queue(client), timeout, client, at: Instant::now() };

    // SAFETY: the client, options and queue are valid. We own the resource, the call copies it, and it is
    // destroyed once.
    unsafe {
        let resource = native::rd_kafka_ConfigResource_new(kind, name.as_ptr());
        let mut resources = [resource];
        native::rd_kafka_DescribeConfigs(
            client.client().native_ptr(),
            resources.as_mut_ptr(),
            resources.len(),
            options.0,
            request.queue.0,
        );
        native::rd_kafka_ConfigResource_destroy(resource);
    }

    let event = match request.answer() {
        Err(error) if error.is_permanent() => return Ok(vec![None; keys.len()]),
        answer => answer?,
    };

    // SAFETY: the event is valid until the end of this function and owns everything that is read from it.
    // Strings are copied.
    unsafe {
        let result = native::rd_kafka_event_DescribeConfigs_result(event.as_ptr());
        let mut count = 0;
        let found = match result.is_null() {
            true => std::ptr::null_mut(),
            false => native::rd_kafka_DescribeConfigs_result_resources(result, &raw mut count),
        };
        if found.is_null() || count == 0 {
            return Err(AdminError::new(ErrorCode::Fail, "unexpected response type"));
        }

        // The resource has an error of its own. One that is hidden or missing has no settings to show.
        let code = ErrorCode::from(native::rd_kafka_ConfigResource_error(*found));
        let error = AdminError::new(code, &code.to_string());
        if !matches!(code, ErrorCode::NoError | ErrorCode::UnknownTopicOrPartition) && !error.is_permanent() {
            return Err(error);
        }

        let mut entries = 0;
        let first = native::rd_kafka_ConfigResource_configs(*found, &raw mut entries);
        let value = |key: &CStr| {
            (0..entries).map(|index| *first.add(index)).find_map(|entry| {
                let value: *const c_char = native::rd_kafka_ConfigEntry_value(entry);
                let is_it = CStr::from_ptr(native::rd_kafka_ConfigEntry_name(entry)) == key;
                (is_it && !value.is_null()).then(|| text(value))
            })
        };
        Ok(keys.iter().map(|key| value(key)).collect())
    }
}

/// Returns the client's current identity in its group, or `None` while it is not a member. An empty identity
/// must not be used, because the classic protocol accepts offsets with it from any client.
pub(in crate::clients::kafka) fn member<C: ConsumerContext>(
    client: &BaseConsumer<C>,
) -> Option<GroupMemberIdentity> {
    // SAFETY: the client is valid. We own the metadata, copy its strings, and destroy it once.
    let member = unsafe {
        let metadata = native::rd_kafka_consumer_group_metadata(client.client().native_ptr());
        if metadata.is_null() {
            return None;
        }
        let instance = native::rd_kafka_consumer_group_metadata_group_instance_id(metadata);
        let member = GroupMemberIdentity {
            group: text(native::rd_kafka_consumer_group_metadata_group_id(metadata)),
            generation: native::rd_kafka_consumer_group_metadata_generation_id(metadata),
            id: text(native::rd_kafka_consumer_group_metadata_member_id(metadata)),
            instance: (!instance.is_null()).then(|| text(instance)),
        };
        native::rd_kafka_consumer_group_metadata_destroy(metadata);
        member
    };
    (member.generation > 0 && !member.id.is_empty()).then_some(member)
}
