//! Sets client quotas.

use kafka_protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use kafka_protocol::messages::{AlterClientQuotasRequest, AlterClientQuotasResponse, ApiKey};
use kafka_protocol::protocol::StrBytes;

use super::Kafka;
use super::request::request;

impl Kafka {
    /// Limits the bytes per second that all consumers with this `client.id` may fetch from each broker, or
    /// removes the limit. Other tests use the same cluster, so the ID must be unique to the test.
    pub fn set_consumer_quota(&self, client_id: &str, bytes_per_second: Option<u32>) {
        let entity = EntityData::default()
            .with_entity_type(StrBytes::from_static_str("client-id"))
            .with_entity_name(Some(StrBytes::from_string(client_id.to_owned())));
        let change = OpData::default()
            .with_key(StrBytes::from_static_str("consumer_byte_rate"))
            .with_value(bytes_per_second.unwrap_or_default().into())
            .with_remove(bytes_per_second.is_none());
        let entry = EntryData::default().with_entity(vec![entity]).with_ops(vec![change]);

        let broker = self.bootstrap().split(',').next().expect("a broker");
        let alter = AlterClientQuotasRequest::default().with_entries(vec![entry]);
        let response: AlterClientQuotasResponse = request(broker, ApiKey::AlterClientQuotas, &alter, 1);
        assert_eq!(response.entries[0].error_code, 0, "{response:?}");
    }
}
