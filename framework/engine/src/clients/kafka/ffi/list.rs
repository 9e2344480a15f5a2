//! Sets leader epochs in a partition list, which the safe binding cannot do.

use rdkafka::TopicPartitionList;
use rdkafka::bindings as native;

/// Sets the leader epoch of the element at `index`, or returns `false` if there is no such element. Only
/// `seek_partitions` uses the epoch. An assignment ignores it.
pub(in crate::clients::kafka) fn set_leader_epoch(
    list: &mut TopicPartitionList,
    index: usize,
    epoch: i32,
) -> bool {
    if index >= list.count() {
        return false;
    }
    // SAFETY: the list is valid and borrowed for writing, and the index was checked.
    unsafe { native::rd_kafka_topic_partition_set_leader_epoch((*list.ptr()).elems.add(index), epoch) };
    true
}
