//! Every public item of a version by its path, as a program of that time may use it. Written by interface.py.

#![allow(clippy::all, deprecated, missing_docs, unused_imports, unused_parens, unused_variables)]

use serde::Deserialize;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::any::Any;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::collections::HashMap;
use std::error::Error;
use std::fmt::Debug;
use std::fmt::Display;
use std::future::Future;
use std::hash::Hash;
use std::net::SocketAddr;
use std::ops::Deref;
use std::ops::DerefMut;
use std::path::Path;
use std::path::PathBuf;
use std::pin::Pin;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

/// Implements every public trait.
#[derive(Debug, serde::Deserialize)]
pub struct Own;

// oncesink::relay
pub fn relay_sqloutbox<S>(it: oncesink::relay::SqlOutbox<S>) {  }
pub fn relay_sqloutbox_is_sink<S: oncesink::relay::OutboxStore>(it: oncesink::relay::SqlOutbox<S>) -> impl oncesink::Sink<S> { it }
pub fn relay_sqloutbox_is_outbox<S: oncesink::relay::OutboxStore>(it: oncesink::relay::SqlOutbox<S>) -> impl oncesink::relay::Outbox<S> { it }
pub async fn relay_migrate<S: oncesink::relay::OutboxStore>(a0: &S, a1: &oncesink::relay::OutboxTableConfig) -> Result<Vec<String>, oncesink::Failure> { oncesink::relay::migrate::<S>(a0, a1).await }
pub async fn relay_migration_text<S: oncesink::relay::OutboxStore>(a0: &S, a1: &oncesink::relay::OutboxTableConfig) -> Result<String, oncesink::Failure> { oncesink::relay::migration_text::<S>(a0, a1).await }
pub fn relay_ledgerentry<'l>(position: i64, id: Cow<'l, str>, dead: Option<&'l str>) -> oncesink::relay::LedgerEntry<'l> { oncesink::relay::LedgerEntry { position, id, dead } }
pub fn relay_ledgerentry_parts<'l>(it: oncesink::relay::LedgerEntry<'l>) { let oncesink::relay::LedgerEntry { position: _, id: _, dead: _ } = it; }
pub fn relay_ledgerentry_is_clone<'l>() { fn is<T: Clone>() {} is::<oncesink::relay::LedgerEntry<'l>>() }
pub fn relay_ledgerentry_is_debug<'l>() { fn is<T: Debug>() {} is::<oncesink::relay::LedgerEntry<'l>>() }
pub fn relay_ledgerentry_is_partialeq<'l>() { fn is<T: PartialEq>() {} is::<oncesink::relay::LedgerEntry<'l>>() }
pub fn relay_ledgerentry_is_eq<'l>() { fn is<T: Eq>() {} is::<oncesink::relay::LedgerEntry<'l>>() }
pub fn relay_ledgerrecord<'l>(source: oncesink_engine::Uuid, entries: Vec<oncesink::relay::LedgerEntry<'l>>) -> oncesink::relay::LedgerRecord<'l> { oncesink::relay::LedgerRecord { source, entries } }
pub fn relay_ledgerrecord_parts<'l>(it: oncesink::relay::LedgerRecord<'l>) { let oncesink::relay::LedgerRecord { source: _, entries: _ } = it; }
pub fn relay_ledgerrecord_of<'l>(a0: &oncesink::Record<'l>, a1: Option<oncesink_engine::Uuid>) -> Result<oncesink::relay::LedgerRecord<'l>, oncesink::SinkError> { <oncesink::relay::LedgerRecord<'l>>::of(a0, a1) }
pub fn relay_ledgerrecord_is_clone<'l>() { fn is<T: Clone>() {} is::<oncesink::relay::LedgerRecord<'l>>() }
pub fn relay_ledgerrecord_is_debug<'l>() { fn is<T: Debug>() {} is::<oncesink::relay::LedgerRecord<'l>>() }
pub fn relay_ledgerrecord_is_partialeq<'l>() { fn is<T: PartialEq>() {} is::<oncesink::relay::LedgerRecord<'l>>() }
pub fn relay_ledgerrecord_is_eq<'l>() { fn is<T: Eq>() {} is::<oncesink::relay::LedgerRecord<'l>>() }
pub fn relay_backlog(events: i64, positions: Option<(i64, i64,)>, age_ms: Option<i64>, dead: i64) -> oncesink::relay::Backlog { oncesink::relay::Backlog { events, positions, age_ms, dead } }
pub fn relay_backlog_parts(it: oncesink::relay::Backlog) { let oncesink::relay::Backlog { events: _, positions: _, age_ms: _, dead: _ } = it; }
pub fn relay_backlog_is() { fn is<T: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::relay::Backlog>() }
#[oncesink::async_trait]
impl<S: oncesink::store::Store> oncesink::relay::Outbox<S> for Own {
    fn source(&self) -> Option<oncesink_engine::Uuid> { panic!() }
    fn remarks(&self) -> Vec<String> { panic!() }
    async fn enlist(&self, _1: &mut S::Tx) -> Result<(), oncesink::Failure> { panic!() }
    async fn applied(&self, _1: &mut S::Tx, _2: &str, _3: &oncesink::TopicPartition) -> Result<Option<i64>, oncesink::Failure> { panic!() }
    async fn look(&self, _1: &mut S::Tx, _2: i64, _3: &mut oncesink::relay::EventPage) -> Result<(), oncesink::Failure> { panic!() }
    async fn writers(&self, _1: &mut S::Tx) -> Result<Option<Vec<String>>, oncesink::Failure> { panic!() }
    async fn backlog(&self, _1: &mut S::Tx) -> Result<oncesink::relay::Backlog, oncesink::Failure> { panic!() }
    async fn stop_at(&self, _1: &mut S::Tx, _2: i64) -> Result<Option<String>, oncesink::Failure> { panic!() }
    async fn skip(&self, _1: &mut S::Tx, _2: i64, _3: &str) -> Result<Option<i64>, oncesink::Failure> { panic!() }
}
pub fn relay_eventpage(it: oncesink::relay::EventPage) {  }
pub fn relay_eventpage_limit(a0: &oncesink::relay::EventPage) -> usize { <oncesink::relay::EventPage>::limit(a0) }
pub fn relay_eventpage_push(a0: &mut oncesink::relay::EventPage, a1: oncesink::relay::Event) { <oncesink::relay::EventPage>::push(a0, a1) }
pub fn relay_eventpage_overflows(a0: &oncesink::relay::EventPage) -> bool { <oncesink::relay::EventPage>::overflows(a0) }
pub fn relay_eventpage_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::relay::EventPage>() }
pub fn relay_columns(it: oncesink::relay::Columns) { let _: String = it.position; let _: String = it.event_id; let _: String = it.aggregate_id; let _: String = it.payload; let _: String = it.aggregate_type; let _: String = it.event_type; let _: String = it.headers; let _: String = it.created_at; }
pub fn relay_columns_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + serde::de::DeserializeOwned>() {} is::<oncesink::relay::Columns>() }
pub fn relay_event(position: i64, id: String, aggregate_type: Option<String>, aggregate_id: Option<Vec<u8>>, event_type: Option<String>, payload: Option<Vec<u8>>, headers: Option<Vec<u8>>) -> oncesink::relay::Event { oncesink::relay::Event { position, id, aggregate_type, aggregate_id, event_type, payload, headers } }
pub fn relay_event_parts(it: oncesink::relay::Event) { let oncesink::relay::Event { position: _, id: _, aggregate_type: _, aggregate_id: _, event_type: _, payload: _, headers: _ } = it; }
pub fn relay_event_address(a0: &oncesink::relay::Event, a1: &oncesink::relay::TopicTemplate) -> Result<oncesink::relay::EventDestination, String> { <oncesink::relay::Event>::address(a0, a1) }
pub fn relay_event_all_headers<'e>(a0: &'e oncesink::relay::Event, a1: &'e oncesink::relay::EventDestination) -> impl Iterator<Item = oncesink::kafka::Header<'e>> { <oncesink::relay::Event>::all_headers(a0, a1) }
pub fn relay_event_is() { fn is<T: Clone + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::relay::Event>() }
pub fn relay_eventdestination(it: oncesink::relay::EventDestination) { let _: String = it.topic; }
pub fn relay_eventdestination_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::relay::EventDestination>() }
pub const RELAY_LEDGER_PREFIX: &'static str = oncesink::relay::LEDGER_PREFIX;
pub const RELAY_OUTBOX: &'static str = oncesink::relay::OUTBOX;
pub fn relay_outboxtableconfig(it: oncesink::relay::OutboxTableConfig) { let _: String = it.relay; let _: String = it.table; let _: oncesink::relay::Columns = it.columns; }
pub fn relay_outboxtableconfig_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + serde::de::DeserializeOwned>() {} is::<oncesink::relay::OutboxTableConfig>() }
pub fn relay_topictemplate(_: oncesink::relay::TopicTemplate) {}
pub fn relay_topictemplate_fixed(a0: &oncesink::relay::TopicTemplate) -> Option<String> { <oncesink::relay::TopicTemplate>::fixed(a0) }
pub fn relay_topictemplate_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::relay::TopicTemplate>() }
pub fn relay_relay<S, K>(it: oncesink::relay::Relay<S, K>) {  }
pub fn relay_relay_task<S: oncesink::store::Store, K: oncesink::relay::Outbox<S>>(a0: oncesink::relay::Relay<S, K>, a1: bool) -> oncesink::SinkTask { <oncesink::relay::Relay<S, K>>::task(a0, a1) }
pub fn relay_relay_new<S: oncesink::store::Store, K: oncesink::relay::Outbox<S>>(a0: &oncesink::config::KafkaSection, a1: &oncesink::config::SinkSection, a2: S) -> Result<oncesink::relay::Relay<S, K>, oncesink::Failure> { <oncesink::relay::Relay<S, K>>::new(a0, a1, a2) }
pub fn relay_relay_store<'s, S: oncesink::store::Store, K: oncesink::relay::Outbox<S>>(a0: &'s oncesink::relay::Relay<S, K>) -> &'s S { <oncesink::relay::Relay<S, K>>::store(a0) }
pub async fn relay_relay_inspect<S: oncesink::store::Store, K: oncesink::relay::Outbox<S>>(a0: &oncesink::relay::Relay<S, K>, a1: usize) -> Result<oncesink::relay::OutboxSnapshot, oncesink::Failure> { <oncesink::relay::Relay<S, K>>::inspect(a0, a1).await }
pub async fn relay_relay_ledger_head<S: oncesink::store::Store, K: oncesink::relay::Outbox<S>>(a0: &oncesink::relay::Relay<S, K>) -> Result<Vec<oncesink::Part>, oncesink::Failure> { <oncesink::relay::Relay<S, K>>::ledger_head(a0).await }
pub async fn relay_relay_owns<S: oncesink::store::Store, K: oncesink::relay::Outbox<S>>(a0: &oncesink::relay::Relay<S, K>, a1: &[oncesink::Part]) -> Result<(), oncesink::Failure> { <oncesink::relay::Relay<S, K>>::owns(a0, a1).await }
pub async fn relay_relay_skip<S: oncesink::store::Store, K: oncesink::relay::Outbox<S>>(a0: &oncesink::relay::Relay<S, K>, a1: i64, a2: &str) -> Result<(), oncesink::store::operator_rules::CommandError> { <oncesink::relay::Relay<S, K>>::skip(a0, a1, a2).await }
pub fn relay_outboxsnapshot(it: oncesink::relay::OutboxSnapshot) { let _: String = it.table; let _: oncesink::relay::Backlog = it.backlog; let _: Vec<oncesink::relay::Event> = it.events; let _: Vec<String> = it.remarks; }
pub fn relay_outboxsnapshot_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::relay::OutboxSnapshot>() }

// oncesink::config
pub const CONFIG_REFERENCE: &'static str = oncesink::config::REFERENCE;
pub const CONFIG_ONE_WRITER: &'static str = oncesink::config::ONE_WRITER;
pub fn config_optionalfeature(it: oncesink::config::OptionalFeature) -> oncesink::config::OptionalFeature { match it { oncesink::config::OptionalFeature::Tombstone => oncesink::config::OptionalFeature::Tombstone, oncesink::config::OptionalFeature::AcceptUniqueIndexes => oncesink::config::OptionalFeature::AcceptUniqueIndexes, oncesink::config::OptionalFeature::ExtraColumn => oncesink::config::OptionalFeature::ExtraColumn, oncesink::config::OptionalFeature::Zone => oncesink::config::OptionalFeature::Zone, oncesink::config::OptionalFeature::Schema => oncesink::config::OptionalFeature::Schema, oncesink::config::OptionalFeature::DeadLetters => oncesink::config::OptionalFeature::DeadLetters, oncesink::config::OptionalFeature::ForeignKeyWait => oncesink::config::OptionalFeature::ForeignKeyWait, oncesink::config::OptionalFeature::Writers => oncesink::config::OptionalFeature::Writers, oncesink::config::OptionalFeature::Processes => oncesink::config::OptionalFeature::Processes, oncesink::config::OptionalFeature::Password => oncesink::config::OptionalFeature::Password, oncesink::config::OptionalFeature::Tls => oncesink::config::OptionalFeature::Tls, oncesink::config::OptionalFeature::AsynchronousCommit => oncesink::config::OptionalFeature::AsynchronousCommit, oncesink::config::OptionalFeature::Pooler => oncesink::config::OptionalFeature::Pooler, oncesink::config::OptionalFeature::Hosts => oncesink::config::OptionalFeature::Hosts, oncesink::config::OptionalFeature::OwnStatements => oncesink::config::OptionalFeature::OwnStatements } }
pub const CONFIG_OPTIONALFEATURE_ALL: &'static [oncesink::config::OptionalFeature] = <oncesink::config::OptionalFeature>::ALL;
pub const fn config_optionalfeature_name(a0: oncesink::config::OptionalFeature) -> &'static str { <oncesink::config::OptionalFeature>::name(a0) }
pub fn config_optionalfeature_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::config::OptionalFeature>() }
pub fn config_configerror(it: oncesink::config::ConfigError) {  }
pub fn config_configerror_lines(a0: &oncesink::config::ConfigError) -> impl Iterator<Item = String> + '_ { <oncesink::config::ConfigError>::lines(a0) }
pub fn config_configerror_is() { fn is<T: Clone + Debug + Display + Eq + Error + PartialEq + Send + Sync>() {} is::<oncesink::config::ConfigError>() }
pub fn config_httpsection(listen: SocketAddr) -> oncesink::config::HttpSection { oncesink::config::HttpSection { listen } }
pub fn config_httpsection_parts(it: oncesink::config::HttpSection) { let oncesink::config::HttpSection { listen: _ } = it; }
pub fn config_httpsection_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::config::HttpSection>() }
impl oncesink::config::KafkaPropertyValidator for Own {
    fn known(&self) -> Vec<String> { panic!() }
    fn check(&self, _1: &str, _2: &str) -> Result<(), oncesink::config::RefusedProperty> { panic!() }
}
pub fn config_kafkasection(properties: BTreeMap<String, oncesink::config::Secret>, protocol: oncesink::kafka::GroupProtocol) -> oncesink::config::KafkaSection { oncesink::config::KafkaSection { properties, protocol } }
pub fn config_kafkasection_parts(it: oncesink::config::KafkaSection) { let oncesink::config::KafkaSection { properties: _, protocol: _ } = it; }
pub fn config_kafkasection_brokers<'s>(a0: &'s oncesink::config::KafkaSection) -> &'s str { <oncesink::config::KafkaSection>::brokers(a0) }
pub fn config_kafkasection_is_encrypted(a0: &oncesink::config::KafkaSection) -> bool { <oncesink::config::KafkaSection>::is_encrypted(a0) }
pub fn config_kafkasection_current(a0: &oncesink::config::KafkaSection) -> Result<BTreeMap<String, String>, String> { <oncesink::config::KafkaSection>::current(a0) }
pub fn config_kafkasection_is() { fn is<T: Clone + Debug + PartialEq + Send + Sync>() {} is::<oncesink::config::KafkaSection>() }
pub fn config_refusedproperty_invalid(a0: String) -> oncesink::config::RefusedProperty { oncesink::config::RefusedProperty::Invalid(a0) }
pub fn config_refusedproperty(it: oncesink::config::RefusedProperty) -> oncesink::config::RefusedProperty { match it { oncesink::config::RefusedProperty::Unknown => oncesink::config::RefusedProperty::Unknown, oncesink::config::RefusedProperty::Invalid(a0) => oncesink::config::RefusedProperty::Invalid(a0) } }
pub fn config_refusedproperty_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::config::RefusedProperty>() }
pub fn config_librdkafkavalidator() -> oncesink::config::LibrdkafkaValidator { oncesink::config::LibrdkafkaValidator }
pub fn config_librdkafkavalidator_is() { fn is<T: Clone + Copy + Debug + Default + Send + Sync + oncesink::config::KafkaPropertyValidator>() {} is::<oncesink::config::LibrdkafkaValidator>() }
pub fn config_located<T>(value: T, at: Option<String>) -> oncesink::config::Located<T> { oncesink::config::Located { value, at } }
pub fn config_located_parts<T>(it: oncesink::config::Located<T>) { let oncesink::config::Located { value: _, at: _ } = it; }
pub fn config_located_mistake<T>(a0: &oncesink::config::Located<T>, a1: &str) -> String { <oncesink::config::Located<T>>::mistake(a0, a1) }
pub fn config_located_is_clone<T: Clone>() { fn is<T: Clone>() {} is::<oncesink::config::Located<T>>() }
pub fn config_located_is_debug<T: Debug>() { fn is<T: Debug>() {} is::<oncesink::config::Located<T>>() }
pub fn config_relaysection(it: oncesink::config::RelaySection) { let _: oncesink::relay::OutboxTableConfig = it.outbox; let _: oncesink::relay::TopicTemplate = it.topic; let _: oncesink::config::BatchSection = it.batch; let _: oncesink::config::OnBadRecord = it.on_bad_event; }
pub fn config_relaysection_is() { fn is<T: Clone + Debug + PartialEq + Send + Sync>() {} is::<oncesink::config::RelaySection>() }
pub fn config_batchsection(rows: usize, bytes: u64, linger: Duration) -> oncesink::config::BatchSection { oncesink::config::BatchSection { rows, bytes, linger } }
pub fn config_batchsection_parts(it: oncesink::config::BatchSection) { let oncesink::config::BatchSection { rows: _, bytes: _, linger: _ } = it; }
pub fn config_batchsection_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::config::BatchSection>() }
pub fn config_sinksection(it: oncesink::config::SinkSection) { let _: String = it.name; let _: Vec<String> = it.topics; let _: String = it.group; let _: oncesink::position::StartPolicy = it.start; let _: Option<String> = it.start_group; let _: bool = it.mirror_offsets; let _: oncesink::schemas::Schemas = it.schemas; let _: usize = it.writers; let _: oncesink::config::BatchSection = it.batch; let _: u64 = it.memory; let _: Duration = it.drain; let _: Duration = it.timeout; let _: oncesink::config::OnExpired = it.on_expired; let _: oncesink::config::OnBadRecord = it.on_bad_record; let _: Option<oncesink::config::BadRecordsMax> = it.bad_records_max; let _: Duration = it.foreign_key_wait; let _: bool = it.into_rows; let _: Option<oncesink::inbox::DedupeOptions> = it.dedupe; let _: oncesink::config::TargetSection = it.target; }
pub fn config_sinksection_relay<'s>(a0: &'s oncesink::config::SinkSection) -> Option<&'s oncesink::config::RelaySection> { <oncesink::config::SinkSection>::relay(a0) }
pub fn config_sinksection_connections(a0: &oncesink::config::SinkSection) -> Option<usize> { <oncesink::config::SinkSection>::connections(a0) }
pub fn config_sinksection_keys_in_file<'s>(a0: &'s oncesink::config::SinkSection) -> [&'static str; 2] { <oncesink::config::SinkSection>::keys_in_file(a0) }
pub fn config_sinksection_sink_config<C: DeserializeOwned>(a0: &oncesink::config::SinkSection) -> Result<C, oncesink::config::ConfigError> { <oncesink::config::SinkSection>::sink_config::<C>(a0) }
pub fn config_sinksection_is() { fn is<T: Clone + Debug + PartialEq + Send + Sync>() {} is::<oncesink::config::SinkSection>() }
pub fn config_durability(it: oncesink::config::Durability) -> oncesink::config::Durability { match it { oncesink::config::Durability::Synchronous => oncesink::config::Durability::Synchronous, oncesink::config::Durability::Asynchronous => oncesink::config::Durability::Asynchronous } }
pub fn config_durability_is() { fn is<T: Clone + Copy + Debug + Default + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::config::Durability>() }
pub fn config_sinkkind(name: &'static str, schemes: &'static [&'static str], example: &'static str, check_url: fn(&str) -> Result<(), String>, one_writer: bool, refuses: fn(oncesink::config::OptionalFeature) -> Option<&'static str>) -> oncesink::config::SinkKind { oncesink::config::SinkKind { name, schemes, example, check_url, one_writer, refuses } }
pub fn config_sinkkind_parts(it: oncesink::config::SinkKind) { let oncesink::config::SinkKind { name: _, schemes: _, example: _, check_url: _, one_writer: _, refuses: _ } = it; }
pub fn config_sinkkind_of<S: oncesink::OperableStore, K: oncesink::Sink<S>>() -> oncesink::config::SinkKind { <oncesink::config::SinkKind>::of::<S, K>() }
pub fn config_sinkkind_is() { fn is<T: Clone + Copy + Debug + Send + Sync>() {} is::<oncesink::config::SinkKind>() }
pub fn config_targetsection(it: oncesink::config::TargetSection) { let _: String = it.kind; let _: oncesink::config::Secret = it.url; let _: Option<oncesink::config::Secret> = it.password; let _: String = it.offsets; let _: oncesink::config::Durability = it.durability; let _: bool = it.pooler; }
pub fn config_targetsection_cluster<'s>(a0: &'s oncesink::config::TargetSection) -> Option<&'s oncesink::config::KafkaSection> { <oncesink::config::TargetSection>::cluster(a0) }
pub fn config_targetsection_shown(a0: &oncesink::config::TargetSection) -> String { <oncesink::config::TargetSection>::shown(a0) }
pub fn config_targetsection_is() { fn is<T: Clone + Debug + PartialEq + Send + Sync>() {} is::<oncesink::config::TargetSection>() }
pub fn config_badrecordsmax(number: u64, share: u64) -> oncesink::config::BadRecordsMax { oncesink::config::BadRecordsMax { number, share } }
pub fn config_badrecordsmax_parts(it: oncesink::config::BadRecordsMax) { let oncesink::config::BadRecordsMax { number: _, share: _ } = it; }
pub fn config_badrecordsmax_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::config::BadRecordsMax>() }
pub fn config_groupprotocol(it: oncesink::config::GroupProtocol) -> oncesink::config::GroupProtocol { match it { oncesink::config::GroupProtocol::Cooperative => oncesink::config::GroupProtocol::Cooperative, oncesink::config::GroupProtocol::Consumer => oncesink::config::GroupProtocol::Consumer } }
pub fn config_groupprotocol_is() { fn is<T: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::config::GroupProtocol>() }
pub fn config_onbadrecord(it: oncesink::config::OnBadRecord) -> oncesink::config::OnBadRecord { match it { oncesink::config::OnBadRecord::Stop => oncesink::config::OnBadRecord::Stop, oncesink::config::OnBadRecord::DeadLetter => oncesink::config::OnBadRecord::DeadLetter, oncesink::config::OnBadRecord::Skip => oncesink::config::OnBadRecord::Skip } }
pub const fn config_onbadrecord_word(a0: oncesink::config::OnBadRecord) -> &'static str { <oncesink::config::OnBadRecord>::word(a0) }
pub fn config_onbadrecord_is() { fn is<T: Clone + Copy + Debug + Default + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::config::OnBadRecord>() }
pub fn config_onexpired_continue(a0: oncesink::position::StartPolicy) -> oncesink::config::OnExpired { oncesink::config::OnExpired::Continue(a0) }
pub fn config_onexpired(it: oncesink::config::OnExpired) -> oncesink::config::OnExpired { match it { oncesink::config::OnExpired::Stop => oncesink::config::OnExpired::Stop, oncesink::config::OnExpired::Continue(a0) => oncesink::config::OnExpired::Continue(a0) } }
pub fn config_onexpired_is() { fn is<T: Clone + Copy + Debug + Default + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::config::OnExpired>() }
pub fn config_environment(it: oncesink::config::Environment) {  }
pub fn config_environment_process() -> oncesink::config::Environment { <oncesink::config::Environment>::process() }
pub fn config_environment_get<'s>(a0: &'s oncesink::config::Environment, a1: &str) -> Option<&'s str> { <oncesink::config::Environment>::get(a0, a1) }
pub fn config_environment_is() { fn is<T: Clone + Default + FromIterator<(String, String,)> + Send + Sync>() {} is::<oncesink::config::Environment>() }
pub fn config_secret(it: oncesink::config::Secret) {  }
pub fn config_secret_literal(a0: impl Into<String>) -> oncesink::config::Secret { <oncesink::config::Secret>::literal(a0) }
pub fn config_secret_parse(a0: &str) -> Result<oncesink::config::Secret, String> { <oncesink::config::Secret>::parse(a0) }
pub fn config_secret_expose<'s>(a0: &'s oncesink::config::Secret) -> &'s str { <oncesink::config::Secret>::expose(a0) }
pub fn config_secret_current(a0: &oncesink::config::Secret) -> Result<String, String> { <oncesink::config::Secret>::current(a0) }
pub fn config_secret_is() { fn is<T: Clone + Debug + Display + Eq + From<&'static String> + From<&'static str> + From<String> + PartialEq + Send + Sync>() {} is::<oncesink::config::Secret>() }
pub const CONFIG_REFERENCE_: &'static str = oncesink::config::REFERENCE;
pub fn config_supportedkindsandproperties<'a>(kafka: &'a (dyn oncesink::config::KafkaPropertyValidator), kinds: &'a [oncesink::config::SinkKind]) -> oncesink::config::SupportedKindsAndProperties<'a> { oncesink::config::SupportedKindsAndProperties { kafka, kinds } }
pub fn config_supportedkindsandproperties_parts<'a>(it: oncesink::config::SupportedKindsAndProperties<'a>) { let oncesink::config::SupportedKindsAndProperties { kafka: _, kinds: _ } = it; }
pub fn config_supportedkindsandproperties_is_clone<'a>() { fn is<T: Clone>() {} is::<oncesink::config::SupportedKindsAndProperties<'a>>() }
pub fn config_supportedkindsandproperties_is_copy<'a>() { fn is<T: Copy>() {} is::<oncesink::config::SupportedKindsAndProperties<'a>>() }
pub fn config_config(kafka: oncesink::config::KafkaSection, http: oncesink::config::HttpSection, sinks: Vec<oncesink::config::SinkSection>) -> oncesink::config::Config { oncesink::config::Config { kafka, http, sinks } }
pub fn config_config_parts(it: oncesink::config::Config) { let oncesink::config::Config { kafka: _, http: _, sinks: _ } = it; }
pub fn config_config_load(a0: &Path, a1: &oncesink::config::Environment, a2: &oncesink::config::SupportedKindsAndProperties<'_>) -> Result<oncesink::config::Config, oncesink::config::ConfigError> { <oncesink::config::Config>::load(a0, a1, a2) }
pub fn config_config_text(a0: &Path) -> Result<String, oncesink::config::ConfigError> { <oncesink::config::Config>::text(a0) }
pub fn config_config_parse(a0: &str, a1: &str, a2: &oncesink::config::Environment, a3: &oncesink::config::SupportedKindsAndProperties<'_>) -> Result<oncesink::config::Config, oncesink::config::ConfigError> { <oncesink::config::Config>::parse(a0, a1, a2, a3) }
pub fn config_config_is() { fn is<T: Clone + Debug + PartialEq + Send + Sync>() {} is::<oncesink::config::Config>() }

// oncesink::store
#[oncesink::async_trait]
impl oncesink::store::Store for Own {
    type Session = ();
    type SessionId = ();
    type Tx = ();
    async fn connect(&self) -> Result<Self::Session, oncesink::Failure> { panic!() }
    async fn verify(&self) -> Result<String, oncesink::Failure> { panic!() }
    async fn take_possession(&self) -> Result<(), oncesink::Failure> { panic!() }
    fn seat(&self) -> Option<oncesink::kafka::SharedGroupMembership> { panic!() }
    async fn may_begin(&self, _1: &str) -> Result<(), oncesink::Failure> { panic!() }
    fn batch_records_max(&self) -> Option<usize> { panic!() }
    fn session_id(_0: &Self::Session) -> Self::SessionId where Self: Sized { panic!() }
    fn tx_session_id(_0: &Self::Tx) -> Self::SessionId where Self: Sized { panic!() }
    async fn end_session(&self, _1: Self::SessionId) -> Result<bool, oncesink::Failure> { panic!() }
    async fn recorded(&self, _1: &[Arc<str>]) -> Result<Vec<Option<i32>>, oncesink::Failure> { panic!() }
    async fn register(&self, _1: &oncesink::store::Identity, _2: &oncesink::store::Starts) -> Result<(), oncesink::Failure> { panic!() }
    async fn claim(&self, _1: &oncesink::store::Identity, _2: &[oncesink::store::Wanted]) -> Result<Vec<oncesink::store::Claim>, oncesink::Failure> { panic!() }
    async fn claim_waiting(&self, _1: &oncesink::store::Identity, _2: &oncesink::store::Wanted, _3: bool) -> Result<oncesink::store::Claim, oncesink::Failure> { panic!() }
    fn set_idle(&self, _1: &mut Self::Session) { panic!() }
    async fn rested(&self, _1: Self::Session) -> Option<Self::Session> { panic!() }
    async fn begin(&self, _1: Self::Session, _2: oncesink::Statements) -> Result<Self::Tx, oncesink::Failure> { panic!() }
    async fn begin_serializable(&self, _1: Self::Session) -> Result<Self::Tx, oncesink::Failure> { panic!() }
    fn is_conflict(&self, _1: &oncesink::Failure) -> bool { panic!() }
    async fn advance(&self, _1: &mut Self::Tx, _2: &[oncesink::store::Step]) -> Result<Vec<bool>, oncesink::Failure> { panic!() }
    async fn dead_letters(&self, _1: &mut Self::Tx, _2: &[oncesink::DeadLetter<'_>]) -> Result<(), oncesink::Failure> { panic!() }
    fn letter_room(&self, _1: &Self::Tx) -> Option<oncesink::store::DeadLetterLimit> { panic!() }
    fn seen_ids(&self) -> Option<Box<(dyn oncesink::inbox::SeenIds<Self::Tx> + '_)>> { panic!() }
    fn tables(&self) -> Option<Box<(dyn oncesink::tables::Tables + '_)>> { panic!() }
    async fn guard(&self, _1: &mut Self::Tx) -> Result<(), oncesink::Failure> { panic!() }
    async fn commit(&self, _1: Self::Tx) -> Result<Self::Session, oncesink::CommitFailure> { panic!() }
    async fn rollback(&self, _1: Self::Tx) -> Option<Self::Session> { panic!() }
    async fn locked(&self, _1: &[oncesink::store::Step]) -> Result<Vec<oncesink::TopicPartition>, oncesink::Failure> { panic!() }
    async fn settle(&self, _1: &[oncesink::store::Step], _2: oncesink_engine::Uuid) -> Result<Vec<oncesink::store::Settled>, oncesink::Failure> { panic!() }
    async fn rows(&self, _1: &[oncesink::TopicPartition]) -> Result<Vec<oncesink::store::Row>, oncesink::Failure> { panic!() }
    async fn forward(&self, _1: &oncesink::TopicPartition, _2: oncesink::store::Fence, _3: i64, _4: i64, _5: &str) -> Result<bool, oncesink::Failure> { panic!() }
    async fn record(&self, _1: &oncesink::store::EventRow) -> Result<(), oncesink::Failure> { panic!() }
    async fn note_state(&self, _1: &oncesink::TopicPartition, _2: oncesink::store::Fence, _3: &'static str, _4: Option<&str>, _5: Option<i32>) -> Result<(), oncesink::Failure> { panic!() }
    async fn state_reason(&self, _1: &oncesink::TopicPartition) -> Result<Option<String>, oncesink::Failure> { panic!() }
    async fn note_epoch(&self, _1: &oncesink::store::Row, _2: i32) -> Result<(), oncesink::Failure> { panic!() }
    async fn note_complete(&self, _1: &[oncesink::store::Mark]) -> Result<(), oncesink::Failure> { panic!() }
    async fn let_go(&self, _1: &[(oncesink::TopicPartition, oncesink::store::Fence,)], _2: Option<&str>) -> Result<(), oncesink::Failure> { panic!() }
}

// oncesink::store::mysql
pub fn store_mysql_mysqlconfig(url: oncesink::config::Secret, password: Option<oncesink::config::Secret>, offsets: Option<String>, timeouts: oncesink::mysql::Timeouts) -> oncesink::store::mysql::MysqlConfig { oncesink::store::mysql::MysqlConfig { url, password, offsets, timeouts } }
pub fn store_mysql_mysqlconfig_parts(it: oncesink::store::mysql::MysqlConfig) { let oncesink::store::mysql::MysqlConfig { url: _, password: _, offsets: _, timeouts: _ } = it; }
pub fn store_mysql_mysqlconfig_new(a0: impl Into<oncesink::config::Secret>) -> oncesink::mysql::MysqlConfig { <oncesink::mysql::MysqlConfig>::new(a0) }
pub fn store_mysql_mysqlconfig_with_offsets(a0: oncesink::mysql::MysqlConfig, a1: impl Into<String>) -> oncesink::mysql::MysqlConfig { <oncesink::mysql::MysqlConfig>::with_offsets(a0, a1) }
pub fn store_mysql_mysqlconfig_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::store::mysql::MysqlConfig>() }
pub fn store_mysql_timeouts(statement: Duration, lock: Duration, connect: Duration, idle: Duration) -> oncesink::store::mysql::Timeouts { oncesink::store::mysql::Timeouts { statement, lock, connect, idle } }
pub fn store_mysql_timeouts_parts(it: oncesink::store::mysql::Timeouts) { let oncesink::store::mysql::Timeouts { statement: _, lock: _, connect: _, idle: _ } = it; }
pub fn store_mysql_timeouts_is() { fn is<T: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::mysql::Timeouts>() }
pub fn store_mysql_check_url(a0: &str) -> Result<(), String> { oncesink::store::mysql::check_url(a0) }
pub fn store_mysql_serverinfo(it: oncesink::store::mysql::ServerInfo) { let _: String = it.version; let _: bool = it.is_mariadb; let _: usize = it.max_allowed_packet; let _: String = it.account; let _: String = it.encryption; }
pub fn store_mysql_serverinfo_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::mysql::ServerInfo>() }
pub fn store_mysql_session(it: oncesink::store::mysql::Session) {  }
pub fn store_mysql_session_id(a0: &oncesink::mysql::Session) -> oncesink::mysql::SessionId { <oncesink::mysql::Session>::id(a0) }
pub fn store_mysql_session_server<'s>(a0: &'s oncesink::mysql::Session) -> &'s oncesink::mysql::ServerInfo { <oncesink::mysql::Session>::server(a0) }
pub fn store_mysql_session_is() { fn is<T: Send + Sync>() {} is::<oncesink::store::mysql::Session>() }
pub fn store_mysql_sessionid(it: oncesink::store::mysql::SessionId) {  }
pub fn store_mysql_sessionid_is() { fn is<T: Clone + Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::store::mysql::SessionId>() }
pub fn store_mysql_sqlexecutor(it: oncesink::store::mysql::SqlExecutor) {  }
pub async fn store_mysql_sqlexecutor_begin<'s>(a0: &'s mut oncesink::mysql::SqlExecutor) -> Result<oncesink::mysql::NestedTransaction<'s>, oncesink::sqlx::Error> { <oncesink::mysql::SqlExecutor>::begin(a0).await }
pub fn store_mysql_sqlexecutor_is_executor<'c>(it: &'c mut oncesink::mysql::SqlExecutor) -> impl oncesink::sqlx::Executor<'c> { it }
pub fn store_mysql_sqlexecutor_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::store::mysql::SqlExecutor>() }
pub fn store_mysql_nestedtransaction<'a>(it: oncesink::store::mysql::NestedTransaction<'a>) {  }
pub async fn store_mysql_nestedtransaction_commit(a0: oncesink::mysql::NestedTransaction<'_>) -> Result<(), oncesink::sqlx::Error> { <oncesink::mysql::NestedTransaction<'_>>::commit(a0).await }
pub async fn store_mysql_nestedtransaction_rollback(a0: oncesink::mysql::NestedTransaction<'_>) -> Result<(), oncesink::sqlx::Error> { <oncesink::mysql::NestedTransaction<'_>>::rollback(a0).await }
pub fn store_mysql_nestedtransaction_is_debug<'a>() { fn is<T: Debug>() {} is::<oncesink::mysql::NestedTransaction<'a>>() }
pub fn store_mysql_nestedtransaction_is() { fn is<T: Deref + DerefMut>() {} is::<oncesink::store::mysql::NestedTransaction<'_>>() }
pub fn store_mysql_tx(it: oncesink::store::mysql::Tx) {  }
pub fn store_mysql_tx_sql<'s>(a0: &'s mut oncesink::mysql::Tx) -> &'s mut oncesink::mysql::SqlExecutor { <oncesink::mysql::Tx>::sql(a0) }
pub fn store_mysql_tx_session_id(a0: &oncesink::mysql::Tx) -> oncesink::mysql::SessionId { <oncesink::mysql::Tx>::session_id(a0) }
pub fn store_mysql_tx_server<'s>(a0: &'s oncesink::mysql::Tx) -> &'s oncesink::mysql::ServerInfo { <oncesink::mysql::Tx>::server(a0) }
pub fn store_mysql_tx_database<'s>(a0: &'s oncesink::mysql::Tx) -> &'s str { <oncesink::mysql::Tx>::database(a0) }
pub fn store_mysql_tx_is() { fn is<T: Send + Sync>() {} is::<oncesink::store::mysql::Tx>() }
pub fn store_mysql_mysql(it: oncesink::store::mysql::Mysql) {  }
pub async fn store_mysql_mysql_pending(a0: &oncesink::mysql::Mysql) -> Result<Vec<i32>, oncesink::Failure> { <oncesink::mysql::Mysql>::pending(a0).await }
pub async fn store_mysql_mysql_apply(a0: &oncesink::mysql::Mysql, a1: Option<oncesink::store::operator_rules::OffsetMeaning>) -> Result<Vec<String>, oncesink::Failure> { <oncesink::mysql::Mysql>::apply(a0, a1).await }
pub async fn store_mysql_mysql_status(a0: &oncesink::mysql::Mysql, a1: Option<&str>) -> Result<Vec<oncesink::store::operator_rules::StatusRow>, oncesink::Failure> { <oncesink::mysql::Mysql>::status(a0, a1).await }
pub async fn store_mysql_mysql_skip(a0: &oncesink::mysql::Mysql, a1: &oncesink::TopicPartition, a2: i64, a3: &str) -> Result<oncesink::store::operator_rules::OffsetMove, oncesink::store::operator_rules::CommandError> { <oncesink::mysql::Mysql>::skip(a0, a1, a2, a3).await }
pub async fn store_mysql_mysql_resume(a0: &oncesink::mysql::Mysql, a1: &oncesink::TopicPartition, a2: Option<&str>) -> Result<oncesink::store::operator_rules::OffsetMove, oncesink::store::operator_rules::CommandError> { <oncesink::mysql::Mysql>::resume(a0, a1, a2).await }
pub async fn store_mysql_mysql_reset(a0: &oncesink::mysql::Mysql, a1: &oncesink::store::operator_rules::ResetRequest<'_>) -> Result<Vec<oncesink::store::operator_rules::OffsetMove>, oncesink::store::operator_rules::CommandError> { <oncesink::mysql::Mysql>::reset(a0, a1).await }
pub async fn store_mysql_mysql_take_over(a0: &oncesink::mysql::Mysql, a1: &oncesink::store::TopicIdentity, a2: &str, a3: &str) -> Result<Vec<oncesink::store::operator_rules::OffsetMove>, oncesink::store::operator_rules::CommandError> { <oncesink::mysql::Mysql>::take_over(a0, a1, a2, a3).await }
pub fn store_mysql_mysql_print(a0: &oncesink::mysql::Mysql) -> String { <oncesink::mysql::Mysql>::print(a0) }
pub async fn store_mysql_mysql_print_with_grants(a0: &oncesink::mysql::Mysql) -> Result<String, oncesink::Failure> { <oncesink::mysql::Mysql>::print_with_grants(a0).await }
pub async fn store_mysql_mysql_preflight(a0: &oncesink::mysql::Mysql) -> Result<oncesink::store::operator_rules::StoreCheckReport, oncesink::Failure> { <oncesink::mysql::Mysql>::preflight(a0).await }
pub fn store_mysql_mysql_new(a0: oncesink::mysql::MysqlConfig, a1: &str) -> Result<oncesink::mysql::Mysql, oncesink::Failure> { <oncesink::mysql::Mysql>::new(a0, a1) }
pub fn store_mysql_mysql_with_replica_mode(a0: oncesink::mysql::Mysql, a1: bool) -> oncesink::mysql::Mysql { <oncesink::mysql::Mysql>::with_replica_mode(a0, a1) }
pub fn store_mysql_mysql_with_connections(a0: oncesink::mysql::Mysql, a1: impl Into<Option<usize>>) -> oncesink::mysql::Mysql { <oncesink::mysql::Mysql>::with_connections(a0, a1) }
pub fn store_mysql_mysql_acting_as(a0: oncesink::mysql::Mysql, a1: &str) -> oncesink::mysql::Mysql { <oncesink::mysql::Mysql>::acting_as(a0, a1) }
pub fn store_mysql_mysql_sessions_ended(a0: &oncesink::mysql::Mysql) -> u64 { <oncesink::mysql::Mysql>::sessions_ended(a0) }
pub fn store_mysql_mysql_offsets_table(a0: &oncesink::mysql::Mysql) -> String { <oncesink::mysql::Mysql>::offsets_table(a0) }
pub fn store_mysql_mysql_is() { fn is<T: Send + Sync + oncesink::OperableStore + oncesink::relay::OutboxStore + oncesink::store::Store>() {} is::<oncesink::store::mysql::Mysql>() }

// oncesink::store::postgres
pub fn store_postgres_postgresconfig(url: oncesink::config::Secret, password: Option<oncesink::config::Secret>, offsets: Option<String>, durability: oncesink::config::Durability, pooler: bool, timeouts: oncesink::postgres::Timeouts) -> oncesink::store::postgres::PostgresConfig { oncesink::store::postgres::PostgresConfig { url, password, offsets, durability, pooler, timeouts } }
pub fn store_postgres_postgresconfig_parts(it: oncesink::store::postgres::PostgresConfig) { let oncesink::store::postgres::PostgresConfig { url: _, password: _, offsets: _, durability: _, pooler: _, timeouts: _ } = it; }
pub fn store_postgres_postgresconfig_new(a0: impl Into<oncesink::config::Secret>) -> oncesink::postgres::PostgresConfig { <oncesink::postgres::PostgresConfig>::new(a0) }
pub fn store_postgres_postgresconfig_with_offsets(a0: oncesink::postgres::PostgresConfig, a1: impl Into<String>) -> oncesink::postgres::PostgresConfig { <oncesink::postgres::PostgresConfig>::with_offsets(a0, a1) }
pub fn store_postgres_postgresconfig_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::store::postgres::PostgresConfig>() }
pub fn store_postgres_timeouts(statement: Duration, lock: Duration, connect: Duration, idle_in_transaction: Duration) -> oncesink::store::postgres::Timeouts { oncesink::store::postgres::Timeouts { statement, lock, connect, idle_in_transaction } }
pub fn store_postgres_timeouts_parts(it: oncesink::store::postgres::Timeouts) { let oncesink::store::postgres::Timeouts { statement: _, lock: _, connect: _, idle_in_transaction: _ } = it; }
pub fn store_postgres_timeouts_is() { fn is<T: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::postgres::Timeouts>() }
pub fn store_postgres_check_url(a0: &str) -> Result<(), String> { oncesink::store::postgres::check_url(a0) }
pub fn store_postgres_session(it: oncesink::store::postgres::Session) {  }
pub fn store_postgres_session_id(a0: &oncesink::postgres::Session) -> oncesink::postgres::SessionId { <oncesink::postgres::Session>::id(a0) }
pub fn store_postgres_session_is() { fn is<T: Send + Sync>() {} is::<oncesink::store::postgres::Session>() }
pub fn store_postgres_sessionid(_: oncesink::store::postgres::SessionId) {}
pub fn store_postgres_sessionid_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::store::postgres::SessionId>() }
pub fn store_postgres_tx(it: oncesink::store::postgres::Tx) {  }
pub fn store_postgres_tx_sql<'s>(a0: &'s mut oncesink::postgres::Tx) -> &'s mut oncesink::sqlx::PgConnection { <oncesink::postgres::Tx>::sql(a0) }
pub fn store_postgres_tx_is_pooled(a0: &oncesink::postgres::Tx) -> bool { <oncesink::postgres::Tx>::is_pooled(a0) }
pub fn store_postgres_tx_session_id(a0: &oncesink::postgres::Tx) -> oncesink::postgres::SessionId { <oncesink::postgres::Tx>::session_id(a0) }
pub fn store_postgres_tx_is() { fn is<T: Send + Sync>() {} is::<oncesink::store::postgres::Tx>() }
pub fn store_postgres_postgres(it: oncesink::store::postgres::Postgres) {  }
pub async fn store_postgres_postgres_pending(a0: &oncesink::postgres::Postgres) -> Result<Vec<i32>, oncesink::Failure> { <oncesink::postgres::Postgres>::pending(a0).await }
pub async fn store_postgres_postgres_apply(a0: &oncesink::postgres::Postgres, a1: Option<oncesink::store::operator_rules::OffsetMeaning>) -> Result<Vec<String>, oncesink::Failure> { <oncesink::postgres::Postgres>::apply(a0, a1).await }
pub async fn store_postgres_postgres_status(a0: &oncesink::postgres::Postgres, a1: Option<&str>) -> Result<Vec<oncesink::store::operator_rules::StatusRow>, oncesink::Failure> { <oncesink::postgres::Postgres>::status(a0, a1).await }
pub async fn store_postgres_postgres_skip(a0: &oncesink::postgres::Postgres, a1: &oncesink::TopicPartition, a2: i64, a3: &str) -> Result<oncesink::store::operator_rules::OffsetMove, oncesink::store::operator_rules::CommandError> { <oncesink::postgres::Postgres>::skip(a0, a1, a2, a3).await }
pub async fn store_postgres_postgres_resume(a0: &oncesink::postgres::Postgres, a1: &oncesink::TopicPartition, a2: Option<&str>) -> Result<oncesink::store::operator_rules::OffsetMove, oncesink::store::operator_rules::CommandError> { <oncesink::postgres::Postgres>::resume(a0, a1, a2).await }
pub async fn store_postgres_postgres_reset(a0: &oncesink::postgres::Postgres, a1: &oncesink::store::operator_rules::ResetRequest<'_>) -> Result<Vec<oncesink::store::operator_rules::OffsetMove>, oncesink::store::operator_rules::CommandError> { <oncesink::postgres::Postgres>::reset(a0, a1).await }
pub async fn store_postgres_postgres_take_over(a0: &oncesink::postgres::Postgres, a1: &oncesink::store::TopicIdentity, a2: &str, a3: &str) -> Result<Vec<oncesink::store::operator_rules::OffsetMove>, oncesink::store::operator_rules::CommandError> { <oncesink::postgres::Postgres>::take_over(a0, a1, a2, a3).await }
pub async fn store_postgres_postgres_print(a0: &oncesink::postgres::Postgres) -> Result<String, oncesink::Failure> { <oncesink::postgres::Postgres>::print(a0).await }
pub async fn store_postgres_postgres_preflight(a0: &oncesink::postgres::Postgres) -> Result<oncesink::store::operator_rules::StoreCheckReport, oncesink::Failure> { <oncesink::postgres::Postgres>::preflight(a0).await }
pub fn store_postgres_postgres_new(a0: oncesink::postgres::PostgresConfig, a1: &str) -> Result<oncesink::postgres::Postgres, oncesink::Failure> { <oncesink::postgres::Postgres>::new(a0, a1) }
pub fn store_postgres_postgres_with_replica_mode(a0: oncesink::postgres::Postgres, a1: bool) -> oncesink::postgres::Postgres { <oncesink::postgres::Postgres>::with_replica_mode(a0, a1) }
pub fn store_postgres_postgres_with_connections(a0: oncesink::postgres::Postgres, a1: impl Into<Option<usize>>) -> oncesink::postgres::Postgres { <oncesink::postgres::Postgres>::with_connections(a0, a1) }
pub fn store_postgres_postgres_acting_as(a0: oncesink::postgres::Postgres, a1: &str) -> oncesink::postgres::Postgres { <oncesink::postgres::Postgres>::acting_as(a0, a1) }
pub fn store_postgres_postgres_sessions_ended(a0: &oncesink::postgres::Postgres) -> u64 { <oncesink::postgres::Postgres>::sessions_ended(a0) }
pub async fn store_postgres_postgres_offsets_table(a0: &oncesink::postgres::Postgres) -> Result<String, oncesink::Failure> { <oncesink::postgres::Postgres>::offsets_table(a0).await }
pub fn store_postgres_postgres_is() { fn is<T: Send + Sync + oncesink::OperableStore + oncesink::relay::OutboxStore + oncesink::store::Store>() {} is::<oncesink::store::postgres::Postgres>() }

// oncesink::store::sqlite
pub fn store_sqlite_sqliteconfig(url: String, offsets: Option<String>, durability: oncesink::config::Durability, lock: Duration) -> oncesink::store::sqlite::SqliteConfig { oncesink::store::sqlite::SqliteConfig { url, offsets, durability, lock } }
pub fn store_sqlite_sqliteconfig_parts(it: oncesink::store::sqlite::SqliteConfig) { let oncesink::store::sqlite::SqliteConfig { url: _, offsets: _, durability: _, lock: _ } = it; }
pub fn store_sqlite_sqliteconfig_new(a0: impl Into<String>) -> oncesink::sqlite::SqliteConfig { <oncesink::sqlite::SqliteConfig>::new(a0) }
pub fn store_sqlite_sqliteconfig_with_offsets(a0: oncesink::sqlite::SqliteConfig, a1: impl Into<String>) -> oncesink::sqlite::SqliteConfig { <oncesink::sqlite::SqliteConfig>::with_offsets(a0, a1) }
pub fn store_sqlite_sqliteconfig_is() { fn is<T: Clone + Debug + Send + Sync + serde::de::DeserializeOwned>() {} is::<oncesink::store::sqlite::SqliteConfig>() }
pub fn store_sqlite_check_url(a0: &str) -> Result<(), String> { oncesink::store::sqlite::check_url(a0) }
pub fn store_sqlite_session(it: oncesink::store::sqlite::Session) {  }
pub fn store_sqlite_session_id(a0: &oncesink::sqlite::Session) -> oncesink::sqlite::SessionId { <oncesink::sqlite::Session>::id(a0) }
pub fn store_sqlite_session_is() { fn is<T: Send + Sync>() {} is::<oncesink::store::sqlite::Session>() }
pub fn store_sqlite_sessionid(it: oncesink::store::sqlite::SessionId) {  }
pub fn store_sqlite_sessionid_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::sqlite::SessionId>() }
pub fn store_sqlite_tx(it: oncesink::store::sqlite::Tx) {  }
pub fn store_sqlite_tx_sql<'s>(a0: &'s mut oncesink::sqlite::Tx) -> &'s mut oncesink::sqlx::SqliteConnection { <oncesink::sqlite::Tx>::sql(a0) }
pub fn store_sqlite_tx_session_id(a0: &oncesink::sqlite::Tx) -> oncesink::sqlite::SessionId { <oncesink::sqlite::Tx>::session_id(a0) }
pub async fn store_sqlite_tx_variable_limit(a0: &mut oncesink::sqlite::Tx) -> Result<usize, oncesink::Failure> { <oncesink::sqlite::Tx>::variable_limit(a0).await }
pub fn store_sqlite_tx_is() { fn is<T: Send + Sync>() {} is::<oncesink::store::sqlite::Tx>() }
pub fn store_sqlite_sqlite(it: oncesink::store::sqlite::Sqlite) {  }
pub async fn store_sqlite_sqlite_pending(a0: &oncesink::sqlite::Sqlite) -> Result<Vec<i32>, oncesink::Failure> { <oncesink::sqlite::Sqlite>::pending(a0).await }
pub async fn store_sqlite_sqlite_apply(a0: &oncesink::sqlite::Sqlite, a1: Option<oncesink::store::operator_rules::OffsetMeaning>) -> Result<Vec<String>, oncesink::Failure> { <oncesink::sqlite::Sqlite>::apply(a0, a1).await }
pub async fn store_sqlite_sqlite_status(a0: &oncesink::sqlite::Sqlite, a1: Option<&str>) -> Result<Vec<oncesink::store::operator_rules::StatusRow>, oncesink::Failure> { <oncesink::sqlite::Sqlite>::status(a0, a1).await }
pub async fn store_sqlite_sqlite_skip(a0: &oncesink::sqlite::Sqlite, a1: &oncesink::TopicPartition, a2: i64, a3: &str) -> Result<oncesink::store::operator_rules::OffsetMove, oncesink::store::operator_rules::CommandError> { <oncesink::sqlite::Sqlite>::skip(a0, a1, a2, a3).await }
pub async fn store_sqlite_sqlite_resume(a0: &oncesink::sqlite::Sqlite, a1: &oncesink::TopicPartition, a2: Option<&str>) -> Result<oncesink::store::operator_rules::OffsetMove, oncesink::store::operator_rules::CommandError> { <oncesink::sqlite::Sqlite>::resume(a0, a1, a2).await }
pub async fn store_sqlite_sqlite_reset(a0: &oncesink::sqlite::Sqlite, a1: &oncesink::store::operator_rules::ResetRequest<'_>) -> Result<Vec<oncesink::store::operator_rules::OffsetMove>, oncesink::store::operator_rules::CommandError> { <oncesink::sqlite::Sqlite>::reset(a0, a1).await }
pub async fn store_sqlite_sqlite_take_over(a0: &oncesink::sqlite::Sqlite, a1: &oncesink::store::TopicIdentity, a2: &str, a3: &str) -> Result<Vec<oncesink::store::operator_rules::OffsetMove>, oncesink::store::operator_rules::CommandError> { <oncesink::sqlite::Sqlite>::take_over(a0, a1, a2, a3).await }
pub fn store_sqlite_sqlite_print(a0: &oncesink::sqlite::Sqlite) -> String { <oncesink::sqlite::Sqlite>::print(a0) }
pub async fn store_sqlite_sqlite_preflight(a0: &oncesink::sqlite::Sqlite) -> Result<oncesink::store::operator_rules::StoreCheckReport, oncesink::Failure> { <oncesink::sqlite::Sqlite>::preflight(a0).await }
pub fn store_sqlite_sqlite_new(a0: oncesink::sqlite::SqliteConfig, a1: &str) -> Result<oncesink::sqlite::Sqlite, oncesink::Failure> { <oncesink::sqlite::Sqlite>::new(a0, a1) }
pub fn store_sqlite_sqlite_with_replica_mode(a0: oncesink::sqlite::Sqlite, a1: bool) -> oncesink::sqlite::Sqlite { <oncesink::sqlite::Sqlite>::with_replica_mode(a0, a1) }
pub fn store_sqlite_sqlite_acting_as(a0: oncesink::sqlite::Sqlite, a1: &str) -> oncesink::sqlite::Sqlite { <oncesink::sqlite::Sqlite>::acting_as(a0, a1) }
pub fn store_sqlite_sqlite_is() { fn is<T: Send + Sync + oncesink::OperableStore + oncesink::store::Store>() {} is::<oncesink::store::sqlite::Sqlite>() }

// oncesink::store::claim_rules
pub fn store_claim_rules_rowlockedforclaim(offset: i64, fence: oncesink::store::Fence, cluster_id: Option<String>, topic_id: Option<String>, sink: Option<String>, leader_epoch: Option<i32>, owner: Option<String>, state: Option<String>) -> oncesink::store::claim_rules::RowLockedForClaim { oncesink::store::claim_rules::RowLockedForClaim { offset, fence, cluster_id, topic_id, sink, leader_epoch, owner, state } }
pub fn store_claim_rules_rowlockedforclaim_parts(it: oncesink::store::claim_rules::RowLockedForClaim) { let oncesink::store::claim_rules::RowLockedForClaim { offset: _, fence: _, cluster_id: _, topic_id: _, sink: _, leader_epoch: _, owner: _, state: _ } = it; }
pub fn store_claim_rules_rowlockedforclaim_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::claim_rules::RowLockedForClaim>() }
pub fn store_claim_rules_claims<'a>(a0: &oncesink::store::Identity, a1: &'a [oncesink::store::Wanted], a2: HashMap<oncesink::TopicPartition, oncesink::store::Claim>, a3: HashMap<oncesink::TopicPartition, oncesink::store::claim_rules::RowLockedForClaim>) -> (Vec<oncesink::store::Claim>, Vec<(&'a oncesink::store::Wanted, oncesink::store::Fence,)>,) { oncesink::store::claim_rules::claims(a0, a1, a2, a3) }
pub fn store_claim_rules_absent(a0: &oncesink::store::Wanted, a1: Option<i32>, a2: Option<&str>) -> Result<oncesink::store::Claim, oncesink::Failure> { oncesink::store::claim_rules::absent(a0, a1, a2) }
pub fn store_claim_rules_settled(a0: &oncesink::store::Step, a1: oncesink_engine::Uuid, a2: Option<&(oncesink::store::Fence, i64,)>) -> oncesink::store::Settled { oncesink::store::claim_rules::settled(a0, a1, a2) }
pub fn store_claim_rules_all_raised(a0: usize, a1: u64) -> Result<(), oncesink::Failure> { oncesink::store::claim_rules::all_raised(a0, a1) }

// oncesink::store::operator_rules
pub fn store_operator_rules_offsetmove(place: oncesink::TopicPartition, old: Option<i64>, new: Option<i64>) -> oncesink::store::operator_rules::OffsetMove { oncesink::store::operator_rules::OffsetMove { place, old, new } }
pub fn store_operator_rules_offsetmove_parts(it: oncesink::store::operator_rules::OffsetMove) { let oncesink::store::operator_rules::OffsetMove { place: _, old: _, new: _ } = it; }
pub fn store_operator_rules_offsetmove_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::operator_rules::OffsetMove>() }
pub fn store_operator_rules_statusrow(group: String, place: oncesink::TopicPartition, offset: i64, owner: Option<String>, epoch: i64, topic_id: Option<String>, sink: Option<String>, state: Option<String>, state_reason: Option<String>, state_since: Option<i64>, record_timestamp: Option<i64>, updated_at: i64, new_dead_letters: i64) -> oncesink::store::operator_rules::StatusRow { oncesink::store::operator_rules::StatusRow { group, place, offset, owner, epoch, topic_id, sink, state, state_reason, state_since, record_timestamp, updated_at, new_dead_letters } }
pub fn store_operator_rules_statusrow_parts(it: oncesink::store::operator_rules::StatusRow) { let oncesink::store::operator_rules::StatusRow { group: _, place: _, offset: _, owner: _, epoch: _, topic_id: _, sink: _, state: _, state_reason: _, state_since: _, record_timestamp: _, updated_at: _, new_dead_letters: _ } = it; }
pub fn store_operator_rules_statusrow_is_halted(a0: &oncesink::store::operator_rules::StatusRow) -> bool { <oncesink::store::operator_rules::StatusRow>::is_halted(a0) }
pub fn store_operator_rules_statusrow_unclaimed(a0: oncesink::store::operator_rules::StatusRow, a1: Option<String>) -> oncesink::store::operator_rules::StatusRow { <oncesink::store::operator_rules::StatusRow>::unclaimed(a0, a1) }
pub fn store_operator_rules_statusrow_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::operator_rules::StatusRow>() }
pub fn store_operator_rules_storecheckreport(server_version: String, offsets: String, role: Option<String>, encryption: Option<String>, problems: Vec<String>) -> oncesink::store::operator_rules::StoreCheckReport { oncesink::store::operator_rules::StoreCheckReport { server_version, offsets, role, encryption, problems } }
pub fn store_operator_rules_storecheckreport_parts(it: oncesink::store::operator_rules::StoreCheckReport) { let oncesink::store::operator_rules::StoreCheckReport { server_version: _, offsets: _, role: _, encryption: _, problems: _ } = it; }
pub fn store_operator_rules_storecheckreport_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::operator_rules::StoreCheckReport>() }
pub fn store_operator_rules_commanderror_refused(a0: String) -> oncesink::store::operator_rules::CommandError { oncesink::store::operator_rules::CommandError::Refused(a0) }
pub fn store_operator_rules_commanderror_unsupported(a0: String) -> oncesink::store::operator_rules::CommandError { oncesink::store::operator_rules::CommandError::Unsupported(a0) }
pub fn store_operator_rules_commanderror_failed(a0: oncesink::Failure) -> oncesink::store::operator_rules::CommandError { oncesink::store::operator_rules::CommandError::Failed(a0) }
pub fn store_operator_rules_commanderror(it: oncesink::store::operator_rules::CommandError) -> oncesink::store::operator_rules::CommandError { match it { oncesink::store::operator_rules::CommandError::Refused(a0) => oncesink::store::operator_rules::CommandError::Refused(a0), oncesink::store::operator_rules::CommandError::Unsupported(a0) => oncesink::store::operator_rules::CommandError::Unsupported(a0), oncesink::store::operator_rules::CommandError::Failed(a0) => oncesink::store::operator_rules::CommandError::Failed(a0) } }
pub fn store_operator_rules_commanderror_is() { fn is<T: Debug + Display + Error + From<oncesink::Failure> + From<oncesink::sqlx::Error> + Send + Sync>() {} is::<oncesink::store::operator_rules::CommandError>() }
pub fn store_operator_rules_resetrequest<'a>(topic: &'a oncesink::store::TopicIdentity, cluster_id: &'a str, to: oncesink::store::operator_rules::ResetTarget<'a>, reason: &'a str) -> oncesink::store::operator_rules::ResetRequest<'a> { oncesink::store::operator_rules::ResetRequest { topic, cluster_id, to, reason } }
pub fn store_operator_rules_resetrequest_parts<'a>(it: oncesink::store::operator_rules::ResetRequest<'a>) { let oncesink::store::operator_rules::ResetRequest { topic: _, cluster_id: _, to: _, reason: _ } = it; }
pub fn store_operator_rules_resetrequest_is_clone<'a>() { fn is<T: Clone>() {} is::<oncesink::store::operator_rules::ResetRequest<'a>>() }
pub fn store_operator_rules_resetrequest_is_debug<'a>() { fn is<T: Debug>() {} is::<oncesink::store::operator_rules::ResetRequest<'a>>() }
pub fn store_operator_rules_resettarget_one<'a>(partition: i32, expect: Option<i64>, to: i64) -> oncesink::store::operator_rules::ResetTarget<'a> { oncesink::store::operator_rules::ResetTarget::One { partition, expect, to } }
pub fn store_operator_rules_resettarget_all<'a>(to: &'a [i64], policy: oncesink::position::StartPolicy) -> oncesink::store::operator_rules::ResetTarget<'a> { oncesink::store::operator_rules::ResetTarget::All { to, policy } }
pub fn store_operator_rules_resettarget<'a>(it: oncesink::store::operator_rules::ResetTarget<'a>) -> oncesink::store::operator_rules::ResetTarget<'a> { match it { oncesink::store::operator_rules::ResetTarget::One { partition, expect, to } => oncesink::store::operator_rules::ResetTarget::One { partition, expect, to }, oncesink::store::operator_rules::ResetTarget::All { to, policy } => oncesink::store::operator_rules::ResetTarget::All { to, policy } } }
pub fn store_operator_rules_resettarget_is_clone<'a>() { fn is<T: Clone>() {} is::<oncesink::store::operator_rules::ResetTarget<'a>>() }
pub fn store_operator_rules_resettarget_is_debug<'a>() { fn is<T: Debug>() {} is::<oncesink::store::operator_rules::ResetTarget<'a>>() }
pub fn store_operator_rules_offsetmeaning(it: oncesink::store::operator_rules::OffsetMeaning) -> oncesink::store::operator_rules::OffsetMeaning { match it { oncesink::store::operator_rules::OffsetMeaning::Next => oncesink::store::operator_rules::OffsetMeaning::Next, oncesink::store::operator_rules::OffsetMeaning::Processed => oncesink::store::operator_rules::OffsetMeaning::Processed } }
pub fn store_operator_rules_offsetmeaning_shortfall(a0: oncesink::store::operator_rules::OffsetMeaning) -> i64 { <oncesink::store::operator_rules::OffsetMeaning>::shortfall(a0) }
pub fn store_operator_rules_offsetmeaning_is() { fn is<T: Clone + Copy + Debug + Display + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::operator_rules::OffsetMeaning>() }
pub fn store_operator_rules_lockedrow(offset: i64, state: Option<String>) -> oncesink::store::operator_rules::LockedRow { oncesink::store::operator_rules::LockedRow { offset, state } }
pub fn store_operator_rules_lockedrow_parts(it: oncesink::store::operator_rules::LockedRow) { let oncesink::store::operator_rules::LockedRow { offset: _, state: _ } = it; }
pub fn store_operator_rules_lockedrow_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::operator_rules::LockedRow>() }
pub fn store_operator_rules_standing(a0: Option<oncesink::store::operator_rules::LockedRow>, a1: &str, a2: &oncesink::TopicPartition) -> Result<oncesink::store::operator_rules::LockedRow, oncesink::store::operator_rules::CommandError> { oncesink::store::operator_rules::standing(a0, a1, a2) }
pub fn store_operator_rules_expected(a0: &oncesink::TopicPartition, a1: i64, a2: i64) -> Result<(), oncesink::store::operator_rules::CommandError> { oncesink::store::operator_rules::expected(a0, a1, a2) }
pub fn store_operator_rules_skipped(a0: &oncesink::TopicPartition, a1: i64, a2: &oncesink::store::operator_rules::LockedRow) -> Result<oncesink::store::operator_rules::OffsetMove, oncesink::store::operator_rules::CommandError> { oncesink::store::operator_rules::skipped(a0, a1, a2) }
pub fn store_operator_rules_resumed(a0: &oncesink::TopicPartition, a1: &oncesink::store::operator_rules::LockedRow) -> Result<oncesink::store::operator_rules::OffsetMove, oncesink::store::operator_rules::CommandError> { oncesink::store::operator_rules::resumed(a0, a1) }
pub fn store_operator_rules_other_log(a0: &str) -> String { oncesink::store::operator_rules::other_log(a0) }
pub fn store_operator_rules_reset_one(a0: &str, a1: &oncesink::TopicPartition, a2: Option<i64>, a3: i64, a4: Option<i32>, a5: Option<&oncesink::store::operator_rules::LockedRow>) -> Result<oncesink::store::operator_rules::OffsetMove, oncesink::store::operator_rules::CommandError> { oncesink::store::operator_rules::reset_one(a0, a1, a2, a3, a4, a5) }
pub fn store_operator_rules_reset_all(a0: &oncesink::store::TopicIdentity, a1: &[i64], a2: &[(i32, i64,)]) -> Vec<oncesink::store::operator_rules::OffsetMove> { oncesink::store::operator_rules::reset_all(a0, a1, a2) }
pub fn store_errorclassifier<>(it: oncesink::store::ErrorClassifier) -> fn(&(dyn oncesink::sqlx::error::DatabaseError + 'static)) -> Option<oncesink::Failure> { it }
pub fn store_translate_errors_of(a0: &'static str, a1: oncesink::store::ErrorClassifier) { oncesink::store::translate_errors_of(a0, a1) }
pub fn store_claim_claimed(a0: oncesink::store::Claimed) -> oncesink::store::Claim { oncesink::store::Claim::Claimed(a0) }
pub fn store_claim_refused(a0: oncesink::store::Refusal) -> oncesink::store::Claim { oncesink::store::Claim::Refused(a0) }
pub fn store_claim(it: oncesink::store::Claim) -> oncesink::store::Claim { match it { oncesink::store::Claim::Claimed(a0) => oncesink::store::Claim::Claimed(a0), oncesink::store::Claim::Busy => oncesink::store::Claim::Busy, oncesink::store::Claim::Refused(a0) => oncesink::store::Claim::Refused(a0), oncesink::store::Claim::Missing => oncesink::store::Claim::Missing } }
pub fn store_claim_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::Claim>() }
pub fn store_claimed(fence: oncesink::store::Fence, offset: i64, leader_epoch: Option<i32>, previous: oncesink::store::Fence, owner: Option<String>, paused: bool) -> oncesink::store::Claimed { oncesink::store::Claimed { fence, offset, leader_epoch, previous, owner, paused } }
pub fn store_claimed_parts(it: oncesink::store::Claimed) { let oncesink::store::Claimed { fence: _, offset: _, leader_epoch: _, previous: _, owner: _, paused: _ } = it; }
pub fn store_claimed_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::Claimed>() }
pub fn store_fence(epoch: i64, token: oncesink_engine::Uuid) -> oncesink::store::Fence { oncesink::store::Fence { epoch, token } }
pub fn store_fence_parts(it: oncesink::store::Fence) { let oncesink::store::Fence { epoch: _, token: _ } = it; }
pub fn store_fence_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::store::Fence>() }
pub fn store_identity(group: Arc<str>, sink: Arc<str>, cluster_id: Arc<str>, owner: Arc<str>) -> oncesink::store::Identity { oncesink::store::Identity { group, sink, cluster_id, owner } }
pub fn store_identity_parts(it: oncesink::store::Identity) { let oncesink::store::Identity { group: _, sink: _, cluster_id: _, owner: _ } = it; }
pub fn store_identity_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::Identity>() }
pub fn store_refusal(what: &'static str, stored: String, here: String, fence: Option<oncesink::store::Fence>) -> oncesink::store::Refusal { oncesink::store::Refusal { what, stored, here, fence } }
pub fn store_refusal_parts(it: oncesink::store::Refusal) { let oncesink::store::Refusal { what: _, stored: _, here: _, fence: _ } = it; }
pub fn store_refusal_is_unknown(a0: &oncesink::store::Refusal) -> bool { <oncesink::store::Refusal>::is_unknown(a0) }
pub fn store_refusal_unless_same(a0: &'static str, a1: Option<&str>, a2: &str) -> Option<oncesink::store::Refusal> { <oncesink::store::Refusal>::unless_same(a0, a1, a2) }
pub fn store_refusal_is() { fn is<T: Clone + Debug + Display + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::Refusal>() }
pub fn store_topicidentity(name: Arc<str>, id: Arc<str>, target: Arc<str>) -> oncesink::store::TopicIdentity { oncesink::store::TopicIdentity { name, id, target } }
pub fn store_topicidentity_parts(it: oncesink::store::TopicIdentity) { let oncesink::store::TopicIdentity { name: _, id: _, target: _ } = it; }
pub fn store_topicidentity_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::TopicIdentity>() }
pub const STORE_UNCLAIMED: &'static str = oncesink::store::UNCLAIMED;
pub fn store_wanted(place: oncesink::TopicPartition, topic: oncesink::store::TopicIdentity) -> oncesink::store::Wanted { oncesink::store::Wanted { place, topic } }
pub fn store_wanted_parts(it: oncesink::store::Wanted) { let oncesink::store::Wanted { place: _, topic: _ } = it; }
pub fn store_wanted_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::Wanted>() }
pub fn store_deadletterlimit(bytes: usize, limit: &'static str) -> oncesink::store::DeadLetterLimit { oncesink::store::DeadLetterLimit { bytes, limit } }
pub fn store_deadletterlimit_parts(it: oncesink::store::DeadLetterLimit) { let oncesink::store::DeadLetterLimit { bytes: _, limit: _ } = it; }
pub fn store_deadletterlimit_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::DeadLetterLimit>() }
pub fn store_eventrow(place: oncesink::TopicPartition, kind: &'static str, old_offset: Option<i64>, new_offset: Option<i64>, reason: String) -> oncesink::store::EventRow { oncesink::store::EventRow { place, kind, old_offset, new_offset, reason } }
pub fn store_eventrow_parts(it: oncesink::store::EventRow) { let oncesink::store::EventRow { place: _, kind: _, old_offset: _, new_offset: _, reason: _ } = it; }
pub fn store_eventrow_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::EventRow>() }
pub fn store_row(place: oncesink::TopicPartition, fence: oncesink::store::Fence, offset: i64, leader_epoch: Option<i32>) -> oncesink::store::Row { oncesink::store::Row { place, fence, offset, leader_epoch } }
pub fn store_row_parts(it: oncesink::store::Row) { let oncesink::store::Row { place: _, fence: _, offset: _, leader_epoch: _ } = it; }
pub fn store_row_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::Row>() }
pub fn store_settled_mine(offset: i64, fence: oncesink::store::Fence) -> oncesink::store::Settled { oncesink::store::Settled::Mine { offset, fence } }
pub fn store_settled(it: oncesink::store::Settled) -> oncesink::store::Settled { match it { oncesink::store::Settled::Mine { offset, fence } => oncesink::store::Settled::Mine { offset, fence }, oncesink::store::Settled::Fenced => oncesink::store::Settled::Fenced } }
pub fn store_settled_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::store::Settled>() }
pub fn store_starts(topic: oncesink::store::TopicIdentity, policy: oncesink::position::StartPolicy, first: Vec<i64>, beginning: Vec<i64>) -> oncesink::store::Starts { oncesink::store::Starts { topic, policy, first, beginning } }
pub fn store_starts_parts(it: oncesink::store::Starts) { let oncesink::store::Starts { topic: _, policy: _, first: _, beginning: _ } = it; }
pub fn store_starts_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::Starts>() }
pub fn store_step(place: oncesink::TopicPartition, fence: oncesink::store::Fence, interval: oncesink::position::Interval, end: oncesink::SliceEnd) -> oncesink::store::Step { oncesink::store::Step { place, fence, interval, end } }
pub fn store_step_parts(it: oncesink::store::Step) { let oncesink::store::Step { place: _, fence: _, interval: _, end: _ } = it; }
pub fn store_step_is() { fn is<T: Clone + Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::store::Step>() }
pub fn store_mark(it: oncesink::store::Mark) { let _: Arc<str> = it.topic; let _: Option<String> = it.topic_id; let _: Arc<str> = it.cluster_id; let _: i64 = it.time; let _: Vec<i64> = it.ends; }
pub fn store_mark_new(a0: Arc<str>, a1: Option<String>, a2: Arc<str>, a3: i64, a4: Vec<i64>) -> oncesink::store::Mark { <oncesink::store::Mark>::new(a0, a1, a2, a3, a4) }
pub fn store_mark_place(a0: &oncesink::store::Mark, a1: i32) -> oncesink::TopicPartition { <oncesink::store::Mark>::place(a0, a1) }
pub fn store_mark_places(a0: &oncesink::store::Mark) -> impl Iterator<Item = oncesink::TopicPartition> { <oncesink::store::Mark>::places(a0) }
pub fn store_mark_is_of(a0: &oncesink::store::Mark, a1: Option<&str>, a2: Option<&str>) -> bool { <oncesink::store::Mark>::is_of(a0, a1, a2) }
pub fn store_mark_is_reached(a0: &oncesink::store::Mark, a1: impl Fn(i32) -> Option<i64>) -> bool { <oncesink::store::Mark>::is_reached(a0, a1) }
pub fn store_mark_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::Mark>() }
pub use oncesink::store::Store as path_oncesink_store_store;

// oncesink::decode
pub fn decode_change_upsert<K, R, B>(operation: oncesink_sql::Operation, key: K, before: Option<B>, after: R) -> oncesink::decode::Change<K, R, B> { oncesink::decode::Change::Upsert { operation, key, before, after } }
pub fn decode_change_delete<K, R, B>(key: K, before: Option<B>) -> oncesink::decode::Change<K, R, B> { oncesink::decode::Change::Delete { key, before } }
pub fn decode_change_tombstone<K, R, B>(key: K) -> oncesink::decode::Change<K, R, B> { oncesink::decode::Change::Tombstone { key } }
pub fn decode_change<K, R, B>(it: oncesink::decode::Change<K, R, B>) -> oncesink::decode::Change<K, R, B> { match it { oncesink::decode::Change::Upsert { operation, key, before, after } => oncesink::decode::Change::Upsert { operation, key, before, after }, oncesink::decode::Change::Delete { key, before } => oncesink::decode::Change::Delete { key, before }, oncesink::decode::Change::Tombstone { key } => oncesink::decode::Change::Tombstone { key }, oncesink::decode::Change::Truncate => oncesink::decode::Change::Truncate, oncesink::decode::Change::Metadata => oncesink::decode::Change::Metadata, other => other } }
pub fn decode_change_is_clone<K: Clone, R: Clone, B: Clone>() { fn is<T: Clone>() {} is::<oncesink_sql::Change<K, R, B>>() }
pub fn decode_change_is_debug<K: Debug, R: Debug, B: Debug>() { fn is<T: Debug>() {} is::<oncesink_sql::Change<K, R, B>>() }
pub fn decode_change_is_partialeq<K: PartialEq, R: PartialEq, B: PartialEq>() { fn is<T: PartialEq>() {} is::<oncesink_sql::Change<K, R, B>>() }
pub fn decode_change_is_eq<K: Eq, R: Eq, B: Eq>() { fn is<T: Eq>() {} is::<oncesink_sql::Change<K, R, B>>() }
pub fn decode_decode_decode<It: oncesink_sql::Decode, T: DeserializeOwned>(a0: &It) -> Result<T, oncesink::SinkError> { <It>::decode::<T>(a0) }
pub fn decode_decode_decode_text<'s, It: oncesink_sql::Decode>(a0: &'s It) -> Result<&'s str, oncesink::SinkError> { <It>::decode_text(a0) }
pub fn decode_decode_decode_csv<It: oncesink_sql::Decode, T: DeserializeOwned>(a0: &It, a1: char) -> Result<T, oncesink::SinkError> { <It>::decode_csv::<T>(a0, a1) }
pub fn decode_decode_decode_key<It: oncesink_sql::Decode, K: DeserializeOwned>(a0: &It) -> Result<K, oncesink::SinkError> { <It>::decode_key::<K>(a0) }
pub fn decode_decode_decode_change<It: oncesink_sql::Decode, K: DeserializeOwned, R: DeserializeOwned, B: DeserializeOwned>(a0: &It) -> Result<oncesink_sql::Change<K, R, B>, oncesink::SinkError> { <It>::decode_change::<K, R, B>(a0) }
pub fn decode_maybeunchanged<T>(it: oncesink::decode::MaybeUnchanged<T>) { let _: Option<T> = it.value; }
pub fn decode_maybeunchanged_is_clone<T: Clone>() { fn is<T: Clone>() {} is::<oncesink_sql::MaybeUnchanged<T>>() }
pub fn decode_maybeunchanged_is_copy<T: Copy>() { fn is<T: Copy>() {} is::<oncesink_sql::MaybeUnchanged<T>>() }
pub fn decode_maybeunchanged_is_debug<T: Debug>() { fn is<T: Debug>() {} is::<oncesink_sql::MaybeUnchanged<T>>() }
pub fn decode_maybeunchanged_is_partialeq<T: PartialEq>() { fn is<T: PartialEq>() {} is::<oncesink_sql::MaybeUnchanged<T>>() }
pub fn decode_maybeunchanged_is_eq<T: Eq>() { fn is<T: Eq>() {} is::<oncesink_sql::MaybeUnchanged<T>>() }
pub fn decode_operation(it: oncesink::decode::Operation) -> oncesink::decode::Operation { match it { oncesink::decode::Operation::Create => oncesink::decode::Operation::Create, oncesink::decode::Operation::Read => oncesink::decode::Operation::Read, oncesink::decode::Operation::Update => oncesink::decode::Operation::Update, oncesink::decode::Operation::Unknown => oncesink::decode::Operation::Unknown, other => other } }
pub fn decode_operation_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::decode::Operation>() }

// oncesink::handler

// oncesink::handler::standard
pub fn handler_standard_error(_: oncesink::handler::standard::Error) {}
pub fn handler_standard_error_is() { fn is<T: Debug + Display + Error + From<anyhow::Error> + From<oncesink::handler::HandlerError> + From<oncesink::sqlx::Error> + Send + Sync>() {} is::<oncesink::handler::standard::Error>() }
pub fn handler_standard_reject(a0: &'static str) -> oncesink::handler::standard::Error { oncesink::handler::standard::reject(a0) }
pub fn handler_standard_retry(a0: impl Display) -> oncesink::handler::standard::Error { oncesink::handler::standard::retry(a0) }
pub async fn handler_standard_emit(a0: &mut impl oncesink::handler::OutboxConnection, a1: &str, a2: impl ToString, a3: &str, a4: &(impl Serialize + ?Sized)) -> Result<(), oncesink::handler::standard::Error> { oncesink::handler::standard::emit(a0, a1, a2, a3, a4).await }
pub fn handler_consumer<D: oncesink::handler::HandlerDatabase, S>(it: oncesink::handler::Consumer<D, S>) {  }
pub fn handler_consumer_postgres(a0: &str, a1: &str, a2: &str) -> oncesink::handler::Consumer<oncesink::postgres::Postgres> { <oncesink::handler::Consumer<oncesink::postgres::Postgres>>::postgres(a0, a1, a2) }
pub fn handler_consumer_mysql(a0: &str, a1: &str, a2: &str) -> oncesink::handler::Consumer<oncesink::mysql::Mysql> { <oncesink::handler::Consumer<oncesink::mysql::Mysql>>::mysql(a0, a1, a2) }
pub fn handler_consumer_sqlite(a0: &str, a1: &str, a2: &str) -> oncesink::handler::Consumer<oncesink::sqlite::Sqlite> { <oncesink::handler::Consumer<oncesink::sqlite::Sqlite>>::sqlite(a0, a1, a2) }
pub fn handler_consumer_new<D: oncesink::handler::HandlerDatabase>(a0: &str, a1: &str, a2: &str) -> oncesink::handler::Consumer<D> { <oncesink::handler::Consumer<D>>::new(a0, a1, a2) }
pub fn handler_consumer_state<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static, New: Send + Sync + 'static>(a0: oncesink::handler::Consumer<D, S>, a1: New) -> oncesink::handler::Consumer<D, New> { <oncesink::handler::Consumer<D, S>>::state::<New>(a0, a1) }
pub fn handler_consumer_on<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static, T, Format: 'static, Shape: 'static>(a0: oncesink::handler::Consumer<D, S>, a1: &str, a2: impl for<'a> oncesink::handler::Handler<'a, D::Connection, T, S, Shape>) -> oncesink::handler::Consumer<D, S> where T: oncesink::handler::FromRecord<Format> { <oncesink::handler::Consumer<D, S>>::on::<T, Format, Shape>(a0, a1, a2) }
pub fn handler_consumer_on_batch<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static, T, Format: 'static, Shape: 'static>(a0: oncesink::handler::Consumer<D, S>, a1: &str, a2: impl for<'a> oncesink::handler::Handler<'a, D::Connection, Vec<T>, S, Shape>) -> oncesink::handler::Consumer<D, S> where T: oncesink::handler::FromRecord<Format> { <oncesink::handler::Consumer<D, S>>::on_batch::<T, Format, Shape>(a0, a1, a2) }
pub fn handler_consumer_dead_letters<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static>(a0: oncesink::handler::Consumer<D, S>) -> oncesink::handler::Consumer<D, S> { <oncesink::handler::Consumer<D, S>>::dead_letters(a0) }
pub fn handler_consumer_migrate<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static>(a0: oncesink::handler::Consumer<D, S>) -> oncesink::handler::Consumer<D, S> { <oncesink::handler::Consumer<D, S>>::migrate(a0) }
pub fn handler_consumer_isolation<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static>(a0: oncesink::handler::Consumer<D, S>, a1: oncesink::Isolation) -> oncesink::handler::Consumer<D, S> { <oncesink::handler::Consumer<D, S>>::isolation(a0, a1) }
pub fn handler_consumer_target<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static>(a0: oncesink::handler::Consumer<D, S>, a1: &str) -> oncesink::handler::Consumer<D, S> { <oncesink::handler::Consumer<D, S>>::target(a0, a1) }
pub fn handler_consumer_option<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static>(a0: oncesink::handler::Consumer<D, S>, a1: &str, a2: impl Serialize) -> oncesink::handler::Consumer<D, S> { <oncesink::handler::Consumer<D, S>>::option(a0, a1, a2) }
pub fn handler_consumer_kafka<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static>(a0: oncesink::handler::Consumer<D, S>, a1: &str, a2: impl Serialize) -> oncesink::handler::Consumer<D, S> { <oncesink::handler::Consumer<D, S>>::kafka(a0, a1, a2) }
pub fn handler_consumer_schema_registry<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static>(a0: oncesink::handler::Consumer<D, S>, a1: &str, a2: impl Serialize) -> oncesink::handler::Consumer<D, S> { <oncesink::handler::Consumer<D, S>>::schema_registry(a0, a1, a2) }
pub fn handler_consumer_relay<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static>(a0: oncesink::handler::Consumer<D, S>, a1: &str) -> oncesink::handler::Consumer<D, S> where D: oncesink::relay::OutboxStore { <oncesink::handler::Consumer<D, S>>::relay(a0, a1) }
pub fn handler_consumer_relay_option<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static>(a0: oncesink::handler::Consumer<D, S>, a1: &str, a2: impl Serialize) -> oncesink::handler::Consumer<D, S> where D: oncesink::relay::OutboxStore { <oncesink::handler::Consumer<D, S>>::relay_option(a0, a1, a2) }
pub fn handler_consumer_health<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static>(a0: &oncesink::handler::Consumer<D, S>) -> oncesink::handler::Health { <oncesink::handler::Consumer<D, S>>::health(a0) }
pub async fn handler_consumer_run<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static>(a0: &oncesink::handler::Consumer<D, S>) -> Result<(), oncesink::handler::ConsumerError> { <oncesink::handler::Consumer<D, S>>::run(a0).await }
pub async fn handler_consumer_run_until<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static>(a0: &oncesink::handler::Consumer<D, S>, a1: impl Future<Output = ()>) -> Result<(), oncesink::handler::ConsumerError> { <oncesink::handler::Consumer<D, S>>::run_until(a0, a1).await }
pub async fn handler_consumer_run_to_end<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static>(a0: &oncesink::handler::Consumer<D, S>) -> Result<(), oncesink::handler::ConsumerError> { <oncesink::handler::Consumer<D, S>>::run_to_end(a0).await }
pub async fn handler_consumer_replay<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static>(a0: &oncesink::handler::Consumer<D, S>, a1: &oncesink::letters::DeadLetterFilter, a2: oncesink::letters::AcceptedRisks) -> Result<oncesink::letters::ReplayReport, oncesink::handler::ConsumerError> { <oncesink::handler::Consumer<D, S>>::replay(a0, a1, a2).await }
pub async fn handler_consumer_test<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static>(a0: &oncesink::handler::Consumer<D, S>) -> Result<oncesink::testing::HandlerTest<D>, oncesink::handler::ConsumerError> { <oncesink::handler::Consumer<D, S>>::test(a0).await }
impl oncesink::handler::HandlerDatabase for Own {
    type Connection = ();
    fn connection(_0: &mut Self::Tx) -> &mut Self::Connection { panic!() }
}
pub fn handler_consumererror(_: oncesink::handler::ConsumerError) {}
pub fn handler_consumererror_is() { fn is<T: Debug + Display + Error + From<oncesink::Failure> + Send + Sync>() {} is::<oncesink::handler::ConsumerError>() }
pub fn handler_handlererror(_: oncesink::handler::HandlerError) {}
pub fn handler_handlererror_is_from<E: Into<anyhow::Error>>(it: oncesink::handler::HandlerError) -> impl From<E> { it }
pub fn handler_handlererror_is() { fn is<T: Debug + Display + Send + Sync>() {} is::<oncesink::handler::HandlerError>() }
pub fn handler_handlerresult<T>(it: oncesink::handler::HandlerResult<T>) -> Result<T, oncesink::handler::HandlerError> { it }
pub fn handler_reject(a0: &'static str) -> oncesink::handler::HandlerError { oncesink::handler::reject(a0) }
pub fn handler_retry(a0: impl Display) -> oncesink::handler::HandlerError { oncesink::handler::retry(a0) }
pub fn handler_csv<T, const DELIMITER: char>(it: oncesink::handler::Csv<T, DELIMITER>) { let _: T = it.row; }
pub fn handler_csv_is_debug<T: Debug, const DELIMITER: char>() { fn is<T: Debug>() {} is::<oncesink::handler::Csv<T, DELIMITER>>() }
pub fn handler_event<T>(it: oncesink::handler::Event<T>) { let _: T = it.value; }
pub fn handler_event_record<'s, T>(a0: &'s oncesink::handler::Event<T>) -> oncesink::Record<'s> { <oncesink::handler::Event<T>>::record(a0) }
pub fn handler_event_topic<'s, T>(a0: &'s oncesink::handler::Event<T>) -> &'s str { <oncesink::handler::Event<T>>::topic(a0) }
pub fn handler_event_partition<T>(a0: &oncesink::handler::Event<T>) -> i32 { <oncesink::handler::Event<T>>::partition(a0) }
pub fn handler_event_offset<T>(a0: &oncesink::handler::Event<T>) -> i64 { <oncesink::handler::Event<T>>::offset(a0) }
pub fn handler_event_timestamp<T>(a0: &oncesink::handler::Event<T>) -> Option<i64> { <oncesink::handler::Event<T>>::timestamp(a0) }
pub fn handler_event_headers<'s, T>(a0: &'s oncesink::handler::Event<T>) -> oncesink::Headers<'s> { <oncesink::handler::Event<T>>::headers(a0) }
pub fn handler_event_key<T, K: DeserializeOwned>(a0: &oncesink::handler::Event<T>) -> oncesink::handler::HandlerResult<K> { <oncesink::handler::Event<T>>::key::<K>(a0) }
pub fn handler_event_reject<T>(a0: &oncesink::handler::Event<T>, a1: &'static str) -> oncesink::handler::HandlerError { <oncesink::handler::Event<T>>::reject(a0, a1) }
pub fn handler_event_is_fromrecord<T: oncesink::handler::FromRecord<Format>, Format>(it: oncesink::handler::Event<T>) -> impl oncesink::handler::FromRecord<(Format,)> { it }
pub fn handler_event_is_deref<T>() { fn is<T: Deref>() {} is::<oncesink::handler::Event<T>>() }
pub fn handler_event_is_debug<T>() { fn is<T: Debug>() {} is::<oncesink::handler::Event<T>>() }
pub fn handler_raw(it: oncesink::handler::Raw) { let _: Option<Vec<u8>> = it.bytes; }
pub fn handler_raw_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::handler::Raw>() }
pub fn handler_text(it: oncesink::handler::Text) { let _: String = it.text; }
pub fn handler_text_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::handler::Text>() }
pub fn handler_health(_: oncesink::handler::Health) {}
pub fn handler_health_ready(a0: &oncesink::handler::Health) -> Result<(), String> { <oncesink::handler::Health>::ready(a0) }
pub fn handler_health_healthy(a0: &oncesink::handler::Health) -> Result<(), String> { <oncesink::handler::Health>::healthy(a0) }
pub fn handler_health_problems(a0: &oncesink::handler::Health) -> Vec<String> { <oncesink::handler::Health>::problems(a0) }
pub fn handler_health_is() { fn is<T: Clone + Default + Send + Sync>() {} is::<oncesink::handler::Health>() }
pub async fn handler_emit(a0: &mut impl oncesink::handler::OutboxConnection, a1: &str, a2: impl ToString, a3: &str, a4: &(impl Serialize + ?Sized)) -> oncesink::handler::HandlerResult { oncesink::handler::emit(a0, a1, a2, a3, a4).await }
pub fn handler_rejections(_: oncesink::handler::Rejections) {}
pub fn handler_rejections_add<T>(a0: &mut oncesink::handler::Rejections, a1: &oncesink::handler::Event<T>, a2: &'static str) { <oncesink::handler::Rejections>::add::<T>(a0, a1, a2) }
pub fn handler_rejections_into_result(a0: oncesink::handler::Rejections) -> Result<(), oncesink::handler::standard::Error> { <oncesink::handler::Rejections>::into_result(a0) }
pub fn handler_rejections_is() { fn is<T: Debug + Default + Send + Sync>() {} is::<oncesink::handler::Rejections>() }

// oncesink::testing

// oncesink::testing::conformance
pub async fn testing_conformance_dropped_transaction<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::dropped_transaction::<T, K>(a0).await }
pub async fn testing_conformance_rows_and_offsets_together<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::rows_and_offsets_together::<T, K>(a0).await }
pub async fn testing_conformance_error_classes<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::error_classes::<T, K>(a0).await }
pub async fn testing_conformance_one_bad_record<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::one_bad_record::<T, K>(a0).await }
pub async fn testing_conformance_in_doubt<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::in_doubt::<T, K>(a0).await }
pub async fn testing_conformance_frozen_owner<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::frozen_owner::<T, K>(a0).await }
pub async fn testing_conformance_offset_goes_back<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::offset_goes_back::<T, K>(a0).await }
pub async fn testing_conformance_same_step_twice<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::same_step_twice::<T, K>(a0).await }
pub async fn testing_conformance_two_owners<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::two_owners::<T, K>(a0).await }
pub async fn testing_conformance_cancelled<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::cancelled::<T, K>(a0).await }
pub async fn testing_conformance_killed<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::killed::<T, K>(a0).await }
pub async fn testing_conformance_delete_then_insert<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::delete_then_insert::<T, K>(a0).await }
pub async fn testing_conformance_extremes<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::extremes::<T, K>(a0).await }
pub async fn testing_conformance_same_key_twice<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::same_key_twice::<T, K>(a0).await }
pub async fn testing_conformance_batch_at_limit<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::batch_at_limit::<T, K>(a0).await }
pub async fn testing_conformance_eight_partitions<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::eight_partitions::<T, K>(a0).await }
pub async fn testing_conformance_another_identity<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::another_identity::<T, K>(a0).await }
pub async fn testing_conformance_first_claim<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::first_claim::<T, K>(a0).await }
pub async fn testing_conformance_run<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: oncesink::testing::Scenario, a1: &mut oncesink::testing::ConnectorUnderTest<T, K>) -> Result<(), oncesink::testing::ScenarioFailure> { oncesink::testing::conformance::run::<T, K>(a0, a1).await }
pub fn testing_emittedevent(it: oncesink::testing::EmittedEvent) { let _: String = it.aggregate_type; let _: String = it.aggregate_id; let _: String = it.event_type; let _: String = it.payload; }
pub fn testing_emittedevent_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::testing::EmittedEvent>() }
pub fn testing_handleroutcome_rejected(a0: &'static str) -> oncesink::testing::HandlerOutcome { oncesink::testing::HandlerOutcome::Rejected(a0) }
pub fn testing_handleroutcome(it: oncesink::testing::HandlerOutcome) -> oncesink::testing::HandlerOutcome { match it { oncesink::testing::HandlerOutcome::Applied => oncesink::testing::HandlerOutcome::Applied, oncesink::testing::HandlerOutcome::Rejected(a0) => oncesink::testing::HandlerOutcome::Rejected(a0), oncesink::testing::HandlerOutcome::Retry => oncesink::testing::HandlerOutcome::Retry, other => other } }
pub fn testing_handleroutcome_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::testing::HandlerOutcome>() }
pub fn testing_handlertest<D: oncesink::handler::HandlerDatabase>(it: oncesink::testing::HandlerTest<D>) {  }
pub fn testing_handlertest_schemas<D: oncesink::handler::HandlerDatabase>(a0: oncesink::testing::HandlerTest<D>, a1: oncesink::schemas::Schemas) -> oncesink::testing::HandlerTest<D> { <oncesink::testing::HandlerTest<D>>::schemas(a0, a1) }
pub async fn testing_handlertest_send<D: oncesink::handler::HandlerDatabase>(a0: &mut oncesink::testing::HandlerTest<D>, a1: &str, a2: impl Into<oncesink::testing::TestRecord>) -> Result<oncesink::testing::HandlerOutcome, oncesink::handler::ConsumerError> { <oncesink::testing::HandlerTest<D>>::send(a0, a1, a2).await }
pub async fn testing_handlertest_emitted<D: oncesink::handler::HandlerDatabase>(a0: &oncesink::testing::HandlerTest<D>) -> Result<Vec<oncesink::testing::EmittedEvent>, oncesink::handler::ConsumerError> where D: oncesink::offsets::SqlStore { <oncesink::testing::HandlerTest<D>>::emitted(a0).await }
pub fn testing_kit<T: oncesink::testing::Target>(it: oncesink::testing::Kit<T>) {  }
pub fn testing_kit_of<T: oncesink::testing::Target>(a0: T) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::of(a0) }
pub fn testing_kit_config<T: oncesink::testing::Target>(a0: oncesink::testing::Kit<T>, a1: &str) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::config(a0, a1) }
pub fn testing_kit_schemas<T: oncesink::testing::Target>(a0: oncesink::testing::Kit<T>, a1: oncesink::schemas::Schemas) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::schemas(a0, a1) }
pub fn testing_kit_topic<T: oncesink::testing::Target>(a0: oncesink::testing::Kit<T>, a1: &str) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::topic(a0, a1) }
pub fn testing_kit_records<T: oncesink::testing::Target, M: Into<oncesink::testing::TestRecord>>(a0: oncesink::testing::Kit<T>, a1: impl Fn(u64) -> M + Send + Sync + 'static) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::records::<M>(a0, a1) }
pub fn testing_kit_again<T: oncesink::testing::Target, M: Into<oncesink::testing::TestRecord>>(a0: oncesink::testing::Kit<T>, a1: impl Fn(u64) -> M + Send + Sync + 'static) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::again::<M>(a0, a1) }
pub fn testing_kit_bad<T: oncesink::testing::Target, M: Into<oncesink::testing::TestRecord>>(a0: oncesink::testing::Kit<T>, a1: impl Fn(u64) -> M + Send + Sync + 'static) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::bad::<M>(a0, a1) }
pub fn testing_kit_extremes<T: oncesink::testing::Target, M: Into<oncesink::testing::TestRecord>>(a0: oncesink::testing::Kit<T>, a1: impl IntoIterator<Item = (M, Option<&'static str>,)>) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::extremes::<M>(a0, a1) }
pub fn testing_kit_large<T: oncesink::testing::Target>(a0: oncesink::testing::Kit<T>, a1: usize) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::large(a0, a1) }
pub fn testing_kit_differs<T: oncesink::testing::Target>(a0: oncesink::testing::Kit<T>, a1: oncesink::testing::Scenario, a2: &str) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::differs(a0, a1, a2) }
pub fn testing_kit_only<T: oncesink::testing::Target>(a0: oncesink::testing::Kit<T>, a1: &[oncesink::testing::Scenario]) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::only(a0, a1) }
pub fn testing_kit_subject<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: oncesink::testing::Kit<T>) -> oncesink::testing::ConnectorUnderTest<T, K> { <oncesink::testing::Kit<T>>::subject::<K>(a0) }
pub async fn testing_kit_run<T: oncesink::testing::Target, S: oncesink::store::Store, K: oncesink::Sink<S>>(a0: oncesink::testing::Kit<T>) -> oncesink::testing::Report where T: oncesink::testing::Target<Store = S> { <oncesink::testing::Kit<T>>::run::<S, K>(a0).await }
pub async fn testing_kit_run_consumer<T: oncesink::testing::Target, S: Send + Sync + 'static>(a0: oncesink::testing::Kit<T>, a1: &oncesink::handler::Consumer<T::Store, S>) -> oncesink::testing::Report where T::Store: oncesink::handler::HandlerDatabase { <oncesink::testing::Kit<T>>::run_consumer::<S>(a0, a1).await }
pub fn testing_kit_schema<T: oncesink::testing::SqlTarget>(a0: oncesink::testing::Kit<T>, a1: &str) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::schema(a0, a1) }
pub fn testing_kit_rows<T: oncesink::testing::SqlTarget>(a0: oncesink::testing::Kit<T>, a1: &str) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::rows(a0, a1) }
pub fn testing_kit_url<T: oncesink::testing::SqlTarget>(a0: oncesink::testing::Kit<T>, a1: &str) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::url(a0, a1) }
pub fn testing_kit_mysql() -> oncesink::testing::Kit<oncesink::testing::MysqlTarget> { <oncesink::testing::Kit<oncesink::testing::MysqlTarget>>::mysql() }
pub fn testing_kit_postgres() -> oncesink::testing::Kit<oncesink::testing::PostgresTarget> { <oncesink::testing::Kit<oncesink::testing::PostgresTarget>>::postgres() }
pub fn testing_kit_sqlite() -> oncesink::testing::Kit<oncesink::testing::SqliteTarget> { <oncesink::testing::Kit<oncesink::testing::SqliteTarget>>::sqlite() }
pub fn testing_kit_entries<F: oncesink::testing::EntryFixture>(a0: F) -> oncesink::testing::Kit<oncesink::testing::EntryKitTarget<F>> { <oncesink::testing::Kit<oncesink::testing::EntryKitTarget<F>>>::entries(a0) }
pub fn testing_kit_kafka() -> oncesink::testing::Kit<oncesink::testing::KafkaTarget> { <oncesink::testing::Kit<oncesink::testing::KafkaTarget>>::kafka() }
pub fn testing_kit_brokers(a0: oncesink::testing::Kit<oncesink::testing::KafkaTarget>, a1: &str) -> oncesink::testing::Kit<oncesink::testing::KafkaTarget> { <oncesink::testing::Kit<oncesink::testing::KafkaTarget>>::brokers(a0, a1) }
pub fn testing_kit_output(a0: oncesink::testing::Kit<oncesink::testing::KafkaTarget>, a1: &str) -> oncesink::testing::Kit<oncesink::testing::KafkaTarget> { <oncesink::testing::Kit<oncesink::testing::KafkaTarget>>::output(a0, a1) }
pub fn testing_testrecord(it: oncesink::testing::TestRecord) {  }
pub fn testing_testrecord_value(a0: impl Into<Vec<u8>>) -> oncesink::testing::TestRecord { <oncesink::testing::TestRecord>::value(a0) }
pub fn testing_testrecord_tombstone(a0: impl Into<Vec<u8>>) -> oncesink::testing::TestRecord { <oncesink::testing::TestRecord>::tombstone(a0) }
pub fn testing_testrecord_key(a0: oncesink::testing::TestRecord, a1: impl Into<Vec<u8>>) -> oncesink::testing::TestRecord { <oncesink::testing::TestRecord>::key(a0, a1) }
pub fn testing_testrecord_header(a0: oncesink::testing::TestRecord, a1: &str, a2: impl Into<Vec<u8>>) -> oncesink::testing::TestRecord { <oncesink::testing::TestRecord>::header(a0, a1, a2) }
pub fn testing_testrecord_timestamp(a0: oncesink::testing::TestRecord, a1: i64) -> oncesink::testing::TestRecord { <oncesink::testing::TestRecord>::timestamp(a0, a1) }
pub fn testing_testrecord_is() { fn is<T: Clone + Debug + Default + Eq + From<&'static str> + From<String> + From<Vec<u8>> + From<serde_json::Value> + PartialEq + Send + Sync>() {} is::<oncesink::testing::TestRecord>() }
pub fn testing_report(kind: &'static str, not_begun: Option<String>, lines: Vec<oncesink::testing::ReportLine>, left_out: usize, left_behind: Option<String>) -> oncesink::testing::Report { oncesink::testing::Report { kind, not_begun, lines, left_out, left_behind } }
pub fn testing_report_parts(it: oncesink::testing::Report) { let oncesink::testing::Report { kind: _, not_begun: _, lines: _, left_out: _, left_behind: _ } = it; }
pub fn testing_report_all_passed(a0: &oncesink::testing::Report) -> bool { <oncesink::testing::Report>::all_passed(a0) }
pub fn testing_report_of<'s>(a0: &'s oncesink::testing::Report, a1: oncesink::testing::Scenario) -> Option<&'s oncesink::testing::ScenarioResult> { <oncesink::testing::Report>::of(a0, a1) }
pub fn testing_report_failed<'s>(a0: &'s oncesink::testing::Report) -> Vec<(oncesink::testing::Scenario, &'s oncesink::testing::ScenarioFailure,)> { <oncesink::testing::Report>::failed(a0) }
pub fn testing_report_assert_all_passed(a0: &oncesink::testing::Report) { <oncesink::testing::Report>::assert_all_passed(a0) }
pub fn testing_report_is() { fn is<T: Clone + Debug + Display + Send + Sync>() {} is::<oncesink::testing::Report>() }
pub fn testing_reportline(scenario: oncesink::testing::Scenario, verdict: oncesink::testing::ScenarioResult, took: Duration) -> oncesink::testing::ReportLine { oncesink::testing::ReportLine { scenario, verdict, took } }
pub fn testing_reportline_parts(it: oncesink::testing::ReportLine) { let oncesink::testing::ReportLine { scenario: _, verdict: _, took: _ } = it; }
pub fn testing_reportline_is_right(a0: &oncesink::testing::ReportLine) -> bool { <oncesink::testing::ReportLine>::is_right(a0) }
pub fn testing_reportline_is() { fn is<T: Clone + Debug + Display + Send + Sync>() {} is::<oncesink::testing::ReportLine>() }
pub fn testing_scenariofailure(expected: String, seen: String) -> oncesink::testing::ScenarioFailure { oncesink::testing::ScenarioFailure { expected, seen } }
pub fn testing_scenariofailure_parts(it: oncesink::testing::ScenarioFailure) { let oncesink::testing::ScenarioFailure { expected: _, seen: _ } = it; }
pub fn testing_scenariofailure_new(a0: impl Into<String>, a1: impl Into<String>) -> oncesink::testing::ScenarioFailure { <oncesink::testing::ScenarioFailure>::new(a0, a1) }
pub fn testing_scenariofailure_is() { fn is<T: Clone + Debug + Display + Eq + From<oncesink::Failure> + PartialEq + Send + Sync>() {} is::<oncesink::testing::ScenarioFailure>() }
pub fn testing_scenarioresult_failed(a0: oncesink::testing::ScenarioFailure) -> oncesink::testing::ScenarioResult { oncesink::testing::ScenarioResult::Failed(a0) }
pub fn testing_scenarioresult_declared(why: String, finding: oncesink::testing::ScenarioFailure) -> oncesink::testing::ScenarioResult { oncesink::testing::ScenarioResult::Declared { why, finding } }
pub fn testing_scenarioresult_needless(why: String) -> oncesink::testing::ScenarioResult { oncesink::testing::ScenarioResult::Needless { why } }
pub fn testing_scenarioresult(it: oncesink::testing::ScenarioResult) -> oncesink::testing::ScenarioResult { match it { oncesink::testing::ScenarioResult::Passed => oncesink::testing::ScenarioResult::Passed, oncesink::testing::ScenarioResult::Failed(a0) => oncesink::testing::ScenarioResult::Failed(a0), oncesink::testing::ScenarioResult::Declared { why, finding } => oncesink::testing::ScenarioResult::Declared { why, finding }, oncesink::testing::ScenarioResult::Needless { why } => oncesink::testing::ScenarioResult::Needless { why } } }
pub fn testing_scenarioresult_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::testing::ScenarioResult>() }
pub fn testing_scenario(it: oncesink::testing::Scenario) -> oncesink::testing::Scenario { match it { oncesink::testing::Scenario::RowsAndOffsetsTogether => oncesink::testing::Scenario::RowsAndOffsetsTogether, oncesink::testing::Scenario::DroppedTransaction => oncesink::testing::Scenario::DroppedTransaction, oncesink::testing::Scenario::SameStepTwice => oncesink::testing::Scenario::SameStepTwice, oncesink::testing::Scenario::TwoOwners => oncesink::testing::Scenario::TwoOwners, oncesink::testing::Scenario::FrozenOwner => oncesink::testing::Scenario::FrozenOwner, oncesink::testing::Scenario::InDoubt => oncesink::testing::Scenario::InDoubt, oncesink::testing::Scenario::EightPartitions => oncesink::testing::Scenario::EightPartitions, oncesink::testing::Scenario::OffsetGoesBack => oncesink::testing::Scenario::OffsetGoesBack, oncesink::testing::Scenario::FirstClaim => oncesink::testing::Scenario::FirstClaim, oncesink::testing::Scenario::AnotherIdentity => oncesink::testing::Scenario::AnotherIdentity, oncesink::testing::Scenario::ErrorClasses => oncesink::testing::Scenario::ErrorClasses, oncesink::testing::Scenario::OneBadRecord => oncesink::testing::Scenario::OneBadRecord, oncesink::testing::Scenario::SameKeyTwice => oncesink::testing::Scenario::SameKeyTwice, oncesink::testing::Scenario::DeleteThenInsert => oncesink::testing::Scenario::DeleteThenInsert, oncesink::testing::Scenario::Extremes => oncesink::testing::Scenario::Extremes, oncesink::testing::Scenario::BatchAtLimit => oncesink::testing::Scenario::BatchAtLimit, oncesink::testing::Scenario::Cancelled => oncesink::testing::Scenario::Cancelled, oncesink::testing::Scenario::Killed => oncesink::testing::Scenario::Killed } }
pub const TESTING_SCENARIO_ALL: [oncesink::testing::Scenario; 18] = <oncesink::testing::Scenario>::ALL;
pub const fn testing_scenario_name(a0: oncesink::testing::Scenario) -> &'static str { <oncesink::testing::Scenario>::name(a0) }
pub const fn testing_scenario_reason(a0: oncesink::testing::Scenario) -> &'static str { <oncesink::testing::Scenario>::reason(a0) }
pub fn testing_scenario_is() { fn is<T: Clone + Copy + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::testing::Scenario>() }
pub fn testing_connectorundertest<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(it: oncesink::testing::ConnectorUnderTest<T, K>) {  }
pub fn testing_mysqltarget(it: oncesink::testing::MysqlTarget) {  }
pub fn testing_mysqltarget_is() { fn is<T: Debug + Default + Send + Sync + oncesink::testing::SqlTarget + oncesink::testing::Target>() {} is::<oncesink::testing::MysqlTarget>() }
pub fn testing_postgrestarget(it: oncesink::testing::PostgresTarget) {  }
pub fn testing_postgrestarget_is() { fn is<T: Debug + Default + Send + Sync + oncesink::testing::SqlTarget + oncesink::testing::Target>() {} is::<oncesink::testing::PostgresTarget>() }
pub fn testing_sqlitetarget(it: oncesink::testing::SqliteTarget) {  }
pub fn testing_sqlitetarget_is() { fn is<T: Debug + Default + Send + Sync + oncesink::testing::SqlTarget + oncesink::testing::Target>() {} is::<oncesink::testing::SqliteTarget>() }
#[oncesink::async_trait]
impl oncesink::testing::EntryFixture for Own {
    type Target = Own;
    async fn open(&self, _1: &str) -> Result<Self::Target, oncesink::Failure> { panic!() }
    async fn rows(&self, _1: &Self::Target) -> Result<Vec<String>, oncesink::Failure> { panic!() }
}
pub fn testing_entrykittarget<F: oncesink::testing::EntryFixture>(it: oncesink::testing::EntryKitTarget<F>) {  }
pub fn testing_entrykittarget_is_target<F: oncesink::testing::EntryFixture>() { fn is<T: oncesink::testing::Target>() {} is::<oncesink::testing::EntryKitTarget<F>>() }
pub fn testing_kafkatarget(it: oncesink::testing::KafkaTarget) {  }
pub fn testing_kafkatarget_is() { fn is<T: Send + Sync + oncesink::testing::Target>() {} is::<oncesink::testing::KafkaTarget>() }
impl oncesink::testing::SqlTarget for Own {
    fn set_schema(&mut self, _1: &str) { panic!() }
    fn set_rows(&mut self, _1: &str) { panic!() }
    fn set_url(&mut self, _1: &str) { panic!() }
}
#[oncesink::async_trait]
impl oncesink::testing::Target for Own {
    type Store = Own;
    fn set_topic(&mut self, _1: &str) { panic!() }
    async fn fresh(&mut self) -> Result<(), oncesink::Failure> { panic!() }
    async fn without_tables(&mut self) -> Result<bool, oncesink::Failure> { panic!() }
    async fn store(&self, _1: &str) -> Result<Self::Store, oncesink::Failure> { panic!() }
    async fn rows(&self) -> Result<Vec<String>, oncesink::Failure> { panic!() }
    async fn dead_letters(&self, _1: &str) -> Result<Vec<(oncesink::TopicPartition, i64,)>, oncesink::Failure> { panic!() }
    async fn tamper(&self, _1: &str, _2: &oncesink::TopicPartition, _3: Option<i64>) -> Result<(), oncesink::Failure> { panic!() }
    async fn remove(&mut self) -> Result<(), oncesink::Failure> { panic!() }
}
#[oncesink::async_trait]
impl<S: oncesink::store::Store> oncesink::Sink<S> for Own {
    const KIND: &'static str = "";
    const STATEMENTS: oncesink::Statements = oncesink::Statements::Foreign;
    type Config = oncesink::relay::OutboxKeys;
    async fn open(_0: Self::Config, _1: &[String], _2: &mut S::Tx) -> Result<Self, oncesink::SinkError> { panic!() }
    async fn open_more(&self, _1: Self::Config, _2: &[String], _3: &mut S::Tx) -> Result<Self, oncesink::SinkError> { panic!() }
    fn statements(&self) -> oncesink::Statements { panic!() }
    fn isolation(&self) -> oncesink::Isolation { panic!() }
    fn target(&self, _1: &str) -> String { panic!() }
    async fn holds_rows(&self, _1: &mut S::Tx, _2: &str) -> Result<bool, oncesink::SinkError> { panic!() }
    fn origin(&self, _1: &str) -> Option<oncesink::plan::Origin> { panic!() }
    fn preview(&self, _1: &oncesink::Record<'_>) -> Result<Option<oncesink::plan::Preview>, oncesink::SinkError> { panic!() }
    fn previews(&self, _1: &oncesink::Record<'_>) -> Result<Vec<(String, oncesink::plan::Preview,)>, oncesink::SinkError> { panic!() }
    fn sums(&self, _1: &oncesink::Record<'_>) -> Vec<Vec<String>> { panic!() }
    fn outlook(&self, _1: &str, _2: &[&str]) -> Option<oncesink::plan::MappingSummary> { panic!() }
    fn account(&self, _1: &str, _2: &[oncesink::Record<'_>]) -> Option<oncesink::plan::Account> { panic!() }
    fn touches(&self, _1: &oncesink::Record<'_>) -> oncesink::Touches { panic!() }
    fn managed(&self, _1: &str) -> Vec<oncesink::tables::Managed> { panic!() }
    fn foresee(&self, _1: &[oncesink::Record<'_>]) -> Result<Option<oncesink::tables::Foreseen<Self>>, oncesink::Failure> { panic!() }
    fn encode(&self, _1: &oncesink::Batch) -> Result<oncesink::Encoded, oncesink::SinkError> { panic!() }
    async fn write(&self, _1: &mut S::Tx, _2: &oncesink::Batch) -> Result<oncesink::Written, oncesink::SinkError> { panic!() }
}
pub fn badrecord(place: oncesink::TopicPartition, offset: i64, reason: oncesink::Reason, message: String, sql_state: Option<String>, table: Option<String>, column: Option<String>) -> oncesink::BadRecord { oncesink::BadRecord { place, offset, reason, message, sql_state, table, column } }
pub fn badrecord_parts(it: oncesink::BadRecord) { let oncesink::BadRecord { place: _, offset: _, reason: _, message: _, sql_state: _, table: _, column: _ } = it; }
pub const BADRECORD_UNKNOWN_SCHEMA: &'static str = <oncesink::BadRecord>::UNKNOWN_SCHEMA;
pub const BADRECORD_INVALID_RECORD: &'static str = <oncesink::BadRecord>::INVALID_RECORD;
pub const BADRECORD_NO_ID: &'static str = <oncesink::BadRecord>::NO_ID;
pub const BADRECORD_UNKNOWN_RECORD: &'static str = <oncesink::BadRecord>::UNKNOWN_RECORD;
pub fn badrecord_codes() -> impl Iterator<Item = &'static str> { <oncesink::BadRecord>::codes() }
pub fn badrecord_code<'s>(a0: &'s oncesink::BadRecord) -> &'static str { <oncesink::BadRecord>::code(a0) }
pub fn badrecord_is() { fn is<T: Clone + Debug + Display + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::BadRecord>() }
pub fn batch(it: oncesink::Batch) {  }
pub fn batch_new(a0: Vec<oncesink::Part>) -> oncesink::Batch { <oncesink::Batch>::new(a0) }
pub fn batch_parts<'s>(a0: &'s oncesink::Batch) -> &'s [oncesink::Part] { <oncesink::Batch>::parts(a0) }
pub fn batch_records<'s>(a0: &'s oncesink::Batch) -> impl Iterator<Item = oncesink::Record<'s>> { <oncesink::Batch>::records(a0) }
pub fn batch_len(a0: &oncesink::Batch) -> usize { <oncesink::Batch>::len(a0) }
pub fn batch_read(a0: &oncesink::Batch) -> usize { <oncesink::Batch>::read(a0) }
pub fn batch_dead_letters<'s>(a0: &'s oncesink::Batch) -> Vec<oncesink::DeadLetter<'s>> { <oncesink::Batch>::dead_letters(a0) }
pub fn batch_is_empty(a0: &oncesink::Batch) -> bool { <oncesink::Batch>::is_empty(a0) }
pub fn batch_bytes(a0: &oncesink::Batch) -> usize { <oncesink::Batch>::bytes(a0) }
pub fn batch_is_suspected(a0: &oncesink::Batch) -> bool { <oncesink::Batch>::is_suspected(a0) }
pub fn batch_suspect(a0: &mut oncesink::Batch) { <oncesink::Batch>::suspect(a0) }
pub fn batch_encoded<'s, T: Any>(a0: &'s oncesink::Batch) -> Option<&'s T> { <oncesink::Batch>::encoded::<T>(a0) }
pub fn batch_set_encoded(a0: &mut oncesink::Batch, a1: oncesink::Encoded) { <oncesink::Batch>::set_encoded(a0, a1) }
pub fn batch_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::Batch>() }
pub fn batchlimits(rows: usize, bytes: usize, linger: Duration) -> oncesink::BatchLimits { oncesink::BatchLimits { rows, bytes, linger } }
pub fn batchlimits_parts(it: oncesink::BatchLimits) { let oncesink::BatchLimits { rows: _, bytes: _, linger: _ } = it; }
pub fn batchlimits_is() { fn is<T: Clone + Copy + Debug + Send + Sync>() {} is::<oncesink::BatchLimits>() }
pub fn class_(it: oncesink::Class) -> oncesink::Class { match it { oncesink::Class::Transient => oncesink::Class::Transient, oncesink::Class::WrongServer => oncesink::Class::WrongServer, oncesink::Class::SickObject => oncesink::Class::SickObject, oncesink::Class::Timeout => oncesink::Class::Timeout, oncesink::Class::StaleCatalog => oncesink::Class::StaleCatalog, oncesink::Class::BadRecord => oncesink::Class::BadRecord, oncesink::Class::Fatal => oncesink::Class::Fatal } }
pub const fn class_label(a0: oncesink::Class) -> &'static str { <oncesink::Class>::label(a0) }
pub fn class_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::Class>() }
pub fn commitfailure_rolledback(a0: oncesink::Failure) -> oncesink::CommitFailure { oncesink::CommitFailure::RolledBack(a0) }
pub fn commitfailure_indoubt(a0: oncesink::Failure) -> oncesink::CommitFailure { oncesink::CommitFailure::InDoubt(a0) }
pub fn commitfailure(it: oncesink::CommitFailure) -> oncesink::CommitFailure { match it { oncesink::CommitFailure::RolledBack(a0) => oncesink::CommitFailure::RolledBack(a0), oncesink::CommitFailure::InDoubt(a0) => oncesink::CommitFailure::InDoubt(a0) } }
pub fn commitfailure_fenced(a0: Vec<oncesink::TopicPartition>) -> oncesink::CommitFailure { <oncesink::CommitFailure>::fenced(a0) }
pub fn commitfailure_bad_records(a0: Vec<oncesink::BadRecord>) -> oncesink::CommitFailure { <oncesink::CommitFailure>::bad_records(a0) }
pub fn commitfailure_conflict() -> oncesink::CommitFailure { <oncesink::CommitFailure>::conflict() }
pub fn commitfailure_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::CommitFailure>() }
pub fn configsource<C>(it: oncesink::ConfigSource<C>) -> Arc<(dyn Fn() -> Result<C, oncesink::Failure> + Send + Sync)> { it }
pub fn counts(records: usize, skipped: usize, collapsed: usize, deleted: usize) -> oncesink::Counts { oncesink::Counts { records, skipped, collapsed, deleted } }
pub fn counts_parts(it: oncesink::Counts) { let oncesink::Counts { records: _, skipped: _, collapsed: _, deleted: _ } = it; }
pub const fn counts_total(a0: &oncesink::Counts) -> usize { <oncesink::Counts>::total(a0) }
pub fn counts_add(a0: &mut oncesink::Counts, a1: &oncesink::Counts) { <oncesink::Counts>::add(a0, a1) }
pub fn counts_is() { fn is<T: Clone + Copy + Debug + Default + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::Counts>() }
pub fn dataerror(reason: oncesink::Reason, table: Option<String>, column: Option<String>) -> oncesink::DataError { oncesink::DataError { reason, table, column } }
pub fn dataerror_parts(it: oncesink::DataError) { let oncesink::DataError { reason: _, table: _, column: _ } = it; }
pub fn dataerror_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::DataError>() }
pub fn deadletter<'r>(it: oncesink::DeadLetter<'r>) {  }
pub fn deadletter_topic_partition<'r>(a0: &oncesink::DeadLetter<'r>) -> &'r oncesink::TopicPartition { <oncesink::DeadLetter<'r>>::topic_partition(a0) }
pub fn deadletter_offset<'r>(a0: &oncesink::DeadLetter<'r>) -> i64 { <oncesink::DeadLetter<'r>>::offset(a0) }
pub fn deadletter_timestamp<'r>(a0: &oncesink::DeadLetter<'r>) -> Option<i64> { <oncesink::DeadLetter<'r>>::timestamp(a0) }
pub fn deadletter_key<'r>(a0: &oncesink::DeadLetter<'r>) -> Option<&'r [u8]> { <oncesink::DeadLetter<'r>>::key(a0) }
pub fn deadletter_value<'r>(a0: &oncesink::DeadLetter<'r>) -> Option<&'r [u8]> { <oncesink::DeadLetter<'r>>::value(a0) }
pub fn deadletter_headers<'r>(a0: &oncesink::DeadLetter<'r>) -> Option<Vec<u8>> { <oncesink::DeadLetter<'r>>::headers(a0) }
pub fn deadletter_reason<'r>(a0: &oncesink::DeadLetter<'r>) -> oncesink::Reason { <oncesink::DeadLetter<'r>>::reason(a0) }
pub fn deadletter_code<'s, 'r>(a0: &'s oncesink::DeadLetter<'r>) -> &'static str { <oncesink::DeadLetter<'r>>::code(a0) }
pub fn deadletter_sql_state<'r>(a0: &oncesink::DeadLetter<'r>) -> Option<&'r str> { <oncesink::DeadLetter<'r>>::sql_state(a0) }
pub fn deadletter_table<'r>(a0: &oncesink::DeadLetter<'r>) -> Option<&'r str> { <oncesink::DeadLetter<'r>>::table(a0) }
pub fn deadletter_column<'r>(a0: &oncesink::DeadLetter<'r>) -> Option<&'r str> { <oncesink::DeadLetter<'r>>::column(a0) }
pub fn deadletter_bytes<'r>(a0: &oncesink::DeadLetter<'r>) -> usize { <oncesink::DeadLetter<'r>>::bytes(a0) }
pub fn deadletter_is_clone<'r>() { fn is<T: Clone>() {} is::<oncesink::DeadLetter<'r>>() }
pub fn deadletter_is_copy<'r>() { fn is<T: Copy>() {} is::<oncesink::DeadLetter<'r>>() }
pub fn encoded(it: oncesink::Encoded) {  }
pub fn encoded_new<T: Any + Send + Sync>(a0: T) -> oncesink::Encoded { <oncesink::Encoded>::new::<T>(a0) }
pub fn encoded_is() { fn is<T: Default + Send + Sync>() {} is::<oncesink::Encoded>() }
pub fn failure(class: oncesink::Class, message: String, sql_state: Option<String>, data: Option<Box<oncesink::DataError>>, session_alive: bool, refused: bool, source: Option<Box<(dyn Error + Send + Sync)>>, later: Vec<String>) -> oncesink::Failure { oncesink::Failure { class, message, sql_state, data, session_alive, refused, source, later } }
pub fn failure_parts(it: oncesink::Failure) { let oncesink::Failure { class: _, message: _, sql_state: _, data: _, session_alive: _, refused: _, source: _, later: _ } = it; }
pub fn failure_new(a0: oncesink::Class, a1: impl Into<String>) -> oncesink::Failure { <oncesink::Failure>::new(a0, a1) }
pub fn failure_fatal(a0: impl Into<String>) -> oncesink::Failure { <oncesink::Failure>::fatal(a0) }
pub fn failure_configuration(a0: impl Into<String>) -> oncesink::Failure { <oncesink::Failure>::configuration(a0) }
pub fn failure_context(a0: oncesink::Failure, a1: &str) -> oncesink::Failure { <oncesink::Failure>::context(a0, a1) }
pub fn failure_of_sink(a0: oncesink::Failure, a1: &str) -> oncesink::Failure { <oncesink::Failure>::of_sink(a0, a1) }
pub fn failure_with_source(a0: oncesink::Failure, a1: impl Into<Box<(dyn Error + Send + Sync)>>) -> oncesink::Failure { <oncesink::Failure>::with_source(a0, a1) }
pub fn failure_is() { fn is<T: Debug + Display + Error + From<oncesink::sqlx::Error> + Send + Sync>() {} is::<oncesink::Failure>() }
pub fn headers<'a>(it: oncesink::Headers<'a>) {  }
pub fn headers_iter<'a>(a0: &oncesink::Headers<'a>) -> impl Iterator<Item = (Cow<'a, str>, Option<&'a [u8]>,)> + 'a { <oncesink::Headers<'a>>::iter(a0) }
pub fn headers_to_wire<'a>(a0: &oncesink::Headers<'a>) -> Option<Vec<u8>> { <oncesink::Headers<'a>>::to_wire(a0) }
pub fn headers_bytes<'a>(a0: &oncesink::Headers<'a>) -> impl Iterator<Item = (&'a [u8], Option<&'a [u8]>,)> { <oncesink::Headers<'a>>::bytes(a0) }
pub fn headers_last<'a>(a0: &oncesink::Headers<'a>, a1: &str) -> Option<&'a [u8]> { <oncesink::Headers<'a>>::last(a0, a1) }
pub fn headers_find<'a>(a0: &oncesink::Headers<'a>, a1: &str) -> Option<Option<&'a [u8]>> { <oncesink::Headers<'a>>::find(a0, a1) }
pub fn headers_is_clone<'a>() { fn is<T: Clone>() {} is::<oncesink::Headers<'a>>() }
pub fn headers_is_copy<'a>() { fn is<T: Copy>() {} is::<oncesink::Headers<'a>>() }
pub fn isolation(it: oncesink::Isolation) -> oncesink::Isolation { match it { oncesink::Isolation::ReadCommitted => oncesink::Isolation::ReadCommitted, oncesink::Isolation::Serializable => oncesink::Isolation::Serializable, other => other } }
pub fn isolation_is() { fn is<T: Clone + Copy + Debug + Default + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::Isolation>() }
pub fn livesink(it: oncesink::LiveSink) {  }
pub fn livesink_is() { fn is<T: Send + Sync + oncesink::metrics::LiveMetricsSource>() {} is::<oncesink::LiveSink>() }
#[oncesink::async_trait]
impl oncesink::OperableStore for Own {
    const SCHEMES: &'static [&'static str] = &[];
    const EXAMPLE: &'static str = "";
    const ONE_WRITER: bool = false;
    fn check_url(_0: &str) -> Result<(), String> { panic!() }
    fn left_open(_0: &str, _1: &oncesink::config::Environment) -> Option<String> { panic!() }
    fn refuses(_0: oncesink::config::OptionalFeature) -> Option<&'static str> { panic!() }
    fn of(_0: &oncesink::config::SinkSection, _1: &str, _2: &str) -> Result<Self, oncesink::Failure> { panic!() }
    async fn preflight(&self) -> Result<oncesink::store::operator_rules::StoreCheckReport, oncesink::Failure> { panic!() }
    async fn migrate(&self, _1: Option<oncesink::store::operator_rules::OffsetMeaning>) -> Result<Vec<String>, oncesink::store::operator_rules::CommandError> { panic!() }
    async fn migration_text(&self) -> Result<String, oncesink::store::operator_rules::CommandError> { panic!() }
    async fn status(&self, _1: &str) -> Result<Vec<oncesink::store::operator_rules::StatusRow>, oncesink::store::operator_rules::CommandError> { panic!() }
    fn letters(&self) -> Result<Box<(dyn oncesink::letters::ReplayOperations<Self::Tx> + '_)>, oncesink::store::operator_rules::CommandError> { panic!() }
    async fn skip(&self, _1: &oncesink::TopicPartition, _2: i64, _3: &str) -> Result<oncesink::store::operator_rules::OffsetMove, oncesink::store::operator_rules::CommandError> { panic!() }
    async fn resume(&self, _1: &oncesink::TopicPartition, _2: Option<&str>) -> Result<oncesink::store::operator_rules::OffsetMove, oncesink::store::operator_rules::CommandError> { panic!() }
    async fn reset(&self, _1: &oncesink::store::operator_rules::ResetRequest<'_>) -> Result<Vec<oncesink::store::operator_rules::OffsetMove>, oncesink::store::operator_rules::CommandError> { panic!() }
    async fn take_over(&self, _1: &str, _2: &oncesink::store::TopicIdentity, _3: &str, _4: &str) -> Result<Vec<oncesink::store::operator_rules::OffsetMove>, oncesink::store::operator_rules::CommandError> { panic!() }
}
pub fn part(it: oncesink::Part) {  }
pub fn part_whole(a0: Arc<oncesink::Slice>) -> oncesink::Part { <oncesink::Part>::whole(a0) }
pub fn part_topic_partition<'s>(a0: &'s oncesink::Part) -> &'s oncesink::TopicPartition { <oncesink::Part>::topic_partition(a0) }
pub fn part_interval(a0: &oncesink::Part) -> oncesink::position::Interval { <oncesink::Part>::interval(a0) }
pub fn part_len(a0: &oncesink::Part) -> usize { <oncesink::Part>::len(a0) }
pub fn part_is_empty(a0: &oncesink::Part) -> bool { <oncesink::Part>::is_empty(a0) }
pub fn part_read(a0: &oncesink::Part) -> usize { <oncesink::Part>::read(a0) }
pub fn part_bytes(a0: &oncesink::Part) -> usize { <oncesink::Part>::bytes(a0) }
pub fn part_end(a0: &oncesink::Part) -> oncesink::SliceEnd { <oncesink::Part>::end(a0) }
pub fn part_records<'s>(a0: &'s oncesink::Part) -> oncesink::RecordIter<'s> { <oncesink::Part>::records(a0) }
pub fn part_bad_records<'s>(a0: &'s oncesink::Part) -> impl Iterator<Item = (oncesink::Record<'s>, &'s oncesink::BadRecord,)> { <oncesink::Part>::bad_records(a0) }
pub fn part_bad(a0: &oncesink::Part) -> usize { <oncesink::Part>::bad(a0) }
pub fn part_set_aside(a0: &mut oncesink::Part, a1: oncesink::BadRecord) -> bool { <oncesink::Part>::set_aside(a0, a1) }
pub fn part_is() { fn is<T: Clone + Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::Part>() }
pub fn pattern(it: oncesink::Pattern) {  }
pub fn pattern_text<'s>(a0: &'s oncesink::Pattern) -> &'s Arc<str> { <oncesink::Pattern>::text(a0) }
pub fn pattern_matches(a0: &oncesink::Pattern, a1: &str) -> bool { <oncesink::Pattern>::matches(a0, a1) }
pub fn pattern_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::Pattern>() }
pub fn reason(it: oncesink::Reason) -> oncesink::Reason { match it { oncesink::Reason::InvalidJson => oncesink::Reason::InvalidJson, oncesink::Reason::InvalidUtf8 => oncesink::Reason::InvalidUtf8, oncesink::Reason::Tombstone => oncesink::Reason::Tombstone, oncesink::Reason::UnknownField => oncesink::Reason::UnknownField, oncesink::Reason::WrongType => oncesink::Reason::WrongType, oncesink::Reason::NotANumber => oncesink::Reason::NotANumber, oncesink::Reason::NotATime => oncesink::Reason::NotATime, oncesink::Reason::OutOfRange => oncesink::Reason::OutOfRange, oncesink::Reason::Inexact => oncesink::Reason::Inexact, oncesink::Reason::TooLong => oncesink::Reason::TooLong, oncesink::Reason::NullCharacter => oncesink::Reason::NullCharacter, oncesink::Reason::NullInNotNull => oncesink::Reason::NullInNotNull, oncesink::Reason::MissingField => oncesink::Reason::MissingField, oncesink::Reason::NoKey => oncesink::Reason::NoKey, oncesink::Reason::NullInKey => oncesink::Reason::NullInKey, oncesink::Reason::MissingRow => oncesink::Reason::MissingRow, oncesink::Reason::Unique => oncesink::Reason::Unique, oncesink::Reason::ForeignKey => oncesink::Reason::ForeignKey, oncesink::Reason::Check => oncesink::Reason::Check, oncesink::Reason::Trigger => oncesink::Reason::Trigger, oncesink::Reason::ServerData => oncesink::Reason::ServerData, oncesink::Reason::Rejected => oncesink::Reason::Rejected } }
pub const REASON_ALL: [oncesink::Reason; 22] = <oncesink::Reason>::ALL;
pub const fn reason_class(a0: oncesink::Reason) -> &'static str { <oncesink::Reason>::class(a0) }
pub const fn reason_code(a0: oncesink::Reason) -> &'static str { <oncesink::Reason>::code(a0) }
pub fn reason_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::Reason>() }
pub fn record<'a>(it: oncesink::Record<'a>) {  }
pub fn record_topic<'a>(a0: &oncesink::Record<'a>) -> &'a str { <oncesink::Record<'a>>::topic(a0) }
pub fn record_topic_partition<'a>(a0: &oncesink::Record<'a>) -> &'a oncesink::TopicPartition { <oncesink::Record<'a>>::topic_partition(a0) }
pub fn record_partition<'a>(a0: &oncesink::Record<'a>) -> i32 { <oncesink::Record<'a>>::partition(a0) }
pub fn record_offset<'a>(a0: &oncesink::Record<'a>) -> i64 { <oncesink::Record<'a>>::offset(a0) }
pub fn record_timestamp<'a>(a0: &oncesink::Record<'a>) -> Option<i64> { <oncesink::Record<'a>>::timestamp(a0) }
pub fn record_key<'a>(a0: &oncesink::Record<'a>) -> Option<&'a [u8]> { <oncesink::Record<'a>>::key(a0) }
pub fn record_value<'a>(a0: &oncesink::Record<'a>) -> Option<&'a [u8]> { <oncesink::Record<'a>>::value(a0) }
pub fn record_headers<'a>(a0: &oncesink::Record<'a>) -> oncesink::Headers<'a> { <oncesink::Record<'a>>::headers(a0) }
pub fn record_json<'a, T: Deserialize<'a>>(a0: &oncesink::Record<'a>) -> Result<T, oncesink::SinkError> { <oncesink::Record<'a>>::json::<T>(a0) }
pub fn record_reject<'a>(a0: &oncesink::Record<'a>, a1: impl Into<String>) -> oncesink::SinkError { <oncesink::Record<'a>>::reject(a0, a1) }
pub fn record_bad<'a>(a0: &oncesink::Record<'a>, a1: oncesink::Reason, a2: impl Into<String>) -> oncesink::SinkError { <oncesink::Record<'a>>::bad(a0, a1, a2) }
pub fn record_bad_record<'a>(a0: &oncesink::Record<'a>, a1: oncesink::Reason, a2: impl Into<String>) -> oncesink::BadRecord { <oncesink::Record<'a>>::bad_record(a0, a1, a2) }
pub fn record_framed_value<'a>(a0: &oncesink::Record<'a>) -> Result<Option<oncesink::schemas::FramedPayload<'a>>, String> { <oncesink::Record<'a>>::framed_value(a0) }
pub fn record_framed_key<'a>(a0: &oncesink::Record<'a>) -> Result<Option<oncesink::schemas::FramedPayload<'a>>, String> { <oncesink::Record<'a>>::framed_key(a0) }
pub fn record_value_indexes<'a>(a0: &oncesink::Record<'a>) -> Option<&'a [u8]> { <oncesink::Record<'a>>::value_indexes(a0) }
pub fn record_key_indexes<'a>(a0: &oncesink::Record<'a>) -> Option<&'a [u8]> { <oncesink::Record<'a>>::key_indexes(a0) }
pub fn record_has_registry(a0: &oncesink::Record<'_>) -> bool { <oncesink::Record<'_>>::has_registry(a0) }
pub fn record_schema(a0: &oncesink::Record<'_>, a1: oncesink::schemas::SchemaId) -> Result<Arc<oncesink::schemas::RegisteredSchema>, oncesink::schemas::SchemaUnavailable> { <oncesink::Record<'_>>::schema(a0, a1) }
pub fn record_key_schema(a0: &oncesink::Record<'_>, a1: oncesink::schemas::SchemaId) -> Result<Arc<oncesink::schemas::RegisteredSchema>, oncesink::schemas::SchemaUnavailable> { <oncesink::Record<'_>>::key_schema(a0, a1) }
pub fn record_is_clone<'a>() { fn is<T: Clone>() {} is::<oncesink::Record<'a>>() }
pub fn record_is_copy<'a>() { fn is<T: Copy>() {} is::<oncesink::Record<'a>>() }
pub fn record_is() { fn is<T: Debug>() {} is::<oncesink::Record<'_>>() }
pub fn recorditer<'p>(it: oncesink::RecordIter<'p>) {  }
pub fn recorditer_is_clone<'p>() { fn is<T: Clone>() {} is::<oncesink::RecordIter<'p>>() }
pub fn recorditer_is_iterator<'p>() { fn is<T: Iterator>() {} is::<oncesink::RecordIter<'p>>() }
pub fn recorditer_is() { fn is<T: ExactSizeIterator>() {} is::<oncesink::RecordIter<'_>>() }
pub fn sinkerror_bad(a0: Vec<oncesink::BadRecord>) -> oncesink::SinkError { oncesink::SinkError::Bad(a0) }
pub fn sinkerror_failed(a0: oncesink::Failure) -> oncesink::SinkError { oncesink::SinkError::Failed(a0) }
pub fn sinkerror(it: oncesink::SinkError) -> oncesink::SinkError { match it { oncesink::SinkError::Bad(a0) => oncesink::SinkError::Bad(a0), oncesink::SinkError::Failed(a0) => oncesink::SinkError::Failed(a0) } }
pub fn sinkerror_is() { fn is<T: Debug + Display + Error + From<oncesink::BadRecord> + From<oncesink::Failure> + From<oncesink::sqlx::Error> + Send + Sync>() {} is::<oncesink::SinkError>() }
pub fn sinkoutcome_short(a0: Vec<oncesink::TopicPartition>) -> oncesink::SinkOutcome { oncesink::SinkOutcome::Short(a0) }
pub fn sinkoutcome_refused(a0: oncesink::Failure) -> oncesink::SinkOutcome { oncesink::SinkOutcome::Refused(a0) }
pub fn sinkoutcome_fatal(a0: oncesink::Failure) -> oncesink::SinkOutcome { oncesink::SinkOutcome::Fatal(a0) }
pub fn sinkoutcome(it: oncesink::SinkOutcome) -> oncesink::SinkOutcome { match it { oncesink::SinkOutcome::Stopped => oncesink::SinkOutcome::Stopped, oncesink::SinkOutcome::Reached => oncesink::SinkOutcome::Reached, oncesink::SinkOutcome::Short(a0) => oncesink::SinkOutcome::Short(a0), oncesink::SinkOutcome::DrainPassed => oncesink::SinkOutcome::DrainPassed, oncesink::SinkOutcome::Refused(a0) => oncesink::SinkOutcome::Refused(a0), oncesink::SinkOutcome::Fatal(a0) => oncesink::SinkOutcome::Fatal(a0) } }
pub fn sinkoutcome_into_result(a0: oncesink::SinkOutcome) -> Result<(), oncesink::Failure> { <oncesink::SinkOutcome>::into_result(a0) }
pub fn sinkoutcome_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::SinkOutcome>() }
pub fn sinksettings(name: Arc<str>, group: Arc<str>, topics: Vec<Arc<str>>, kafka: BTreeMap<String, oncesink::config::Secret>, protocol: oncesink::kafka::GroupProtocol, start: oncesink::position::StartPolicy, writers: usize, batch: oncesink::BatchLimits, memory: u64, drain: Duration, timeout: Duration, on_expired: oncesink::config::OnExpired, on_bad_record: oncesink::config::OnBadRecord, foreign_key_wait: Duration, into_rows: bool, until_end: bool, owner: Arc<str>) -> oncesink::SinkSettings { oncesink::SinkSettings { name, group, topics, kafka, protocol, start, writers, batch, memory, drain, timeout, on_expired, on_bad_record, foreign_key_wait, into_rows, until_end, owner } }
pub fn sinksettings_parts(it: oncesink::SinkSettings) { let oncesink::SinkSettings { name: _, group: _, topics: _, kafka: _, protocol: _, start: _, writers: _, batch: _, memory: _, drain: _, timeout: _, on_expired: _, on_bad_record: _, foreign_key_wait: _, into_rows: _, until_end: _, owner: _ } = it; }
pub fn sinksettings_of(a0: &str, a1: &str, a2: &[&str]) -> oncesink::SinkSettings { <oncesink::SinkSettings>::of(a0, a1, a2) }
pub fn sinksettings_new(a0: &oncesink::config::KafkaSection, a1: &oncesink::config::SinkSection) -> oncesink::SinkSettings { <oncesink::SinkSettings>::new(a0, a1) }
pub fn sinksettings_for_store(a0: &oncesink::config::KafkaSection, a1: &oncesink::config::SinkSection) -> oncesink::SinkSettings { <oncesink::SinkSettings>::for_store(a0, a1) }
pub fn sinksettings_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::SinkSettings>() }
pub fn sinktask(it: oncesink::SinkTask) {  }
pub fn sinktask_new<S: oncesink::store::Store, K: oncesink::Sink<S>>(a0: oncesink::SinkSettings, a1: Arc<S>, a2: oncesink::ConfigSource<K::Config>) -> oncesink::SinkTask { <oncesink::SinkTask>::new::<S, K>(a0, a1, a2) }
pub fn sinktask_from_section<S: oncesink::store::Store, K: oncesink::Sink<S>>(a0: &oncesink::config::KafkaSection, a1: &oncesink::config::SinkSection, a2: Arc<S>) -> oncesink::SinkTask { <oncesink::SinkTask>::from_section::<S, K>(a0, a1, a2) }
pub fn sinktask_until_end(a0: oncesink::SinkTask, a1: bool) -> oncesink::SinkTask { <oncesink::SinkTask>::until_end(a0, a1) }
pub fn sinktask_bad_records_max(a0: oncesink::SinkTask, a1: Option<oncesink::config::BadRecordsMax>) -> oncesink::SinkTask { <oncesink::SinkTask>::bad_records_max(a0, a1) }
pub fn sinktask_dedupe(a0: oncesink::SinkTask, a1: impl Into<Option<oncesink::inbox::DedupeOptions>>) -> oncesink::SinkTask { <oncesink::SinkTask>::dedupe(a0, a1) }
pub fn sinktask_start_group(a0: oncesink::SinkTask, a1: impl Into<Option<String>>) -> oncesink::SinkTask { <oncesink::SinkTask>::start_group(a0, a1) }
pub fn sinktask_batch_interval(a0: oncesink::SinkTask, a1: Duration) -> oncesink::SinkTask { <oncesink::SinkTask>::batch_interval(a0, a1) }
pub fn sinktask_mirror_offsets(a0: oncesink::SinkTask, a1: bool) -> oncesink::SinkTask { <oncesink::SinkTask>::mirror_offsets(a0, a1) }
pub fn sinktask_schemas(a0: oncesink::SinkTask, a1: oncesink::schemas::Schemas) -> oncesink::SinkTask { <oncesink::SinkTask>::schemas(a0, a1) }
pub fn sinktask_record_gauges(a0: oncesink::SinkTask) -> oncesink::SinkTask { <oncesink::SinkTask>::record_gauges(a0) }
pub fn sinktask_name<'s>(a0: &'s oncesink::SinkTask) -> &'s str { <oncesink::SinkTask>::name(a0) }
pub fn sinktask_live(a0: &oncesink::SinkTask) -> Arc<oncesink::LiveSink> { <oncesink::SinkTask>::live(a0) }
pub fn sinktask_is() { fn is<T: Send>() {} is::<oncesink::SinkTask>() }
pub fn slice(it: oncesink::Slice) {  }
pub fn slice_topic_partition<'s>(a0: &'s oncesink::Slice) -> &'s oncesink::TopicPartition { <oncesink::Slice>::topic_partition(a0) }
pub fn slice_interval(a0: &oncesink::Slice) -> oncesink::position::Interval { <oncesink::Slice>::interval(a0) }
pub fn slice_len(a0: &oncesink::Slice) -> usize { <oncesink::Slice>::len(a0) }
pub fn slice_is_empty(a0: &oncesink::Slice) -> bool { <oncesink::Slice>::is_empty(a0) }
pub fn slice_offset(a0: &oncesink::Slice, a1: usize) -> Option<i64> { <oncesink::Slice>::offset(a0, a1) }
pub fn slice_index_of(a0: &oncesink::Slice, a1: i64) -> Option<usize> { <oncesink::Slice>::index_of(a0, a1) }
pub fn slice_record<'s>(a0: &'s oncesink::Slice, a1: usize) -> Option<oncesink::Record<'s>> { <oncesink::Slice>::record(a0, a1) }
pub fn slice_is() { fn is<T: Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::Slice>() }
pub fn slicebuilder(it: oncesink::SliceBuilder) {  }
pub fn slicebuilder_new(a0: oncesink::TopicPartition, a1: i64) -> oncesink::SliceBuilder { <oncesink::SliceBuilder>::new(a0, a1) }
pub fn slicebuilder_push<'h>(a0: &mut oncesink::SliceBuilder, a1: i64, a2: Option<i64>, a3: Option<i32>, a4: Option<&[u8]>, a5: Option<&[u8]>, a6: impl IntoIterator<Item = (&'h [u8], Option<&'h [u8]>,)>) { <oncesink::SliceBuilder>::push(a0, a1, a2, a3, a4, a5, a6) }
pub fn slicebuilder_pass_to(a0: &mut oncesink::SliceBuilder, a1: i64) { <oncesink::SliceBuilder>::pass_to(a0, a1) }
pub fn slicebuilder_place<'s>(a0: &'s oncesink::SliceBuilder) -> &'s oncesink::TopicPartition { <oncesink::SliceBuilder>::place(a0) }
pub fn slicebuilder_to(a0: &oncesink::SliceBuilder) -> i64 { <oncesink::SliceBuilder>::to(a0) }
pub fn slicebuilder_len(a0: &oncesink::SliceBuilder) -> usize { <oncesink::SliceBuilder>::len(a0) }
pub fn slicebuilder_is_empty(a0: &oncesink::SliceBuilder) -> bool { <oncesink::SliceBuilder>::is_empty(a0) }
pub fn slicebuilder_is_untouched(a0: &oncesink::SliceBuilder) -> bool { <oncesink::SliceBuilder>::is_untouched(a0) }
pub fn slicebuilder_bytes(a0: &oncesink::SliceBuilder) -> usize { <oncesink::SliceBuilder>::bytes(a0) }
pub fn slicebuilder_build(a0: oncesink::SliceBuilder) -> oncesink::Slice { <oncesink::SliceBuilder>::build(a0) }
pub fn slicebuilder_is() { fn is<T: Send + Sync>() {} is::<oncesink::SliceBuilder>() }
pub fn sliceend(leader_epoch: Option<i32>, timestamp: Option<i64>) -> oncesink::SliceEnd { oncesink::SliceEnd { leader_epoch, timestamp } }
pub fn sliceend_parts(it: oncesink::SliceEnd) { let oncesink::SliceEnd { leader_epoch: _, timestamp: _ } = it; }
pub fn sliceend_is() { fn is<T: Clone + Copy + Debug + Default + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::SliceEnd>() }
pub fn startupcheckreport(it: oncesink::StartupCheckReport) { let _: oncesink::store::Identity = it.identity; let _: BTreeMap<Arc<str>, Arc<str>> = it.targets; let _: BTreeMap<Arc<str>, i32> = it.partitions; let _: BTreeMap<oncesink::TopicPartition, i64> = it.ends; }
pub fn startupcheckreport_is() { fn is<T: Send + Sync>() {} is::<oncesink::StartupCheckReport>() }
pub fn statements(it: oncesink::Statements) -> oncesink::Statements { match it { oncesink::Statements::Known => oncesink::Statements::Known, oncesink::Statements::Foreign => oncesink::Statements::Foreign } }
pub fn statements_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::Statements>() }
pub fn topicpartition(topic: Arc<str>, partition: i32) -> oncesink::TopicPartition { oncesink::TopicPartition { topic, partition } }
pub fn topicpartition_parts(it: oncesink::TopicPartition) { let oncesink::TopicPartition { topic: _, partition: _ } = it; }
pub fn topicpartition_new(a0: impl Into<Arc<str>>, a1: i32) -> oncesink::TopicPartition { <oncesink::TopicPartition>::new(a0, a1) }
pub fn topicpartition_is() { fn is<T: Clone + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::TopicPartition>() }
pub fn topics(it: oncesink::Topics) {  }
pub fn topics_parse<T: AsRef<str>>(a0: impl IntoIterator<Item = T>) -> Result<oncesink::Topics, String> { <oncesink::Topics>::parse::<T>(a0) }
pub fn topics_names<'s>(a0: &'s oncesink::Topics) -> &'s [Arc<str>] { <oncesink::Topics>::names(a0) }
pub fn topics_patterns<'s>(a0: &'s oncesink::Topics) -> &'s [oncesink::Pattern] { <oncesink::Topics>::patterns(a0) }
pub fn topics_is_empty(a0: &oncesink::Topics) -> bool { <oncesink::Topics>::is_empty(a0) }
pub fn topics_is_named(a0: &oncesink::Topics, a1: &str) -> bool { <oncesink::Topics>::is_named(a0, a1) }
pub fn topics_pattern_of<'s>(a0: &'s oncesink::Topics, a1: &str) -> Option<&'s oncesink::Pattern> { <oncesink::Topics>::pattern_of(a0, a1) }
pub fn topics_select(a0: &oncesink::Topics, a1: &str) -> bool { <oncesink::Topics>::select(a0, a1) }
pub fn topics_is() { fn is<T: Clone + Debug + Default + Send + Sync>() {} is::<oncesink::Topics>() }
pub fn touches_keys(a0: Vec<Vec<u8>>) -> oncesink::Touches { oncesink::Touches::Keys(a0) }
pub fn touches_sums(a0: Vec<Vec<u8>>) -> oncesink::Touches { oncesink::Touches::Sums(a0) }
pub fn touches(it: oncesink::Touches) -> oncesink::Touches { match it { oncesink::Touches::Keys(a0) => oncesink::Touches::Keys(a0), oncesink::Touches::Sums(a0) => oncesink::Touches::Sums(a0), oncesink::Touches::Everything => oncesink::Touches::Everything, oncesink::Touches::Unknown => oncesink::Touches::Unknown, other => other } }
pub fn touches_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::Touches>() }
pub use oncesink::Uuid as path_oncesink_uuid;
pub fn written(it: oncesink::Written) {  }
pub const fn written_records(a0: usize) -> oncesink::Written { <oncesink::Written>::records(a0) }
pub fn written_topic<'s>(a0: &'s mut oncesink::Written, a1: &str) -> &'s mut oncesink::Counts { <oncesink::Written>::topic(a0, a1) }
pub fn written_add_rows(a0: &mut oncesink::Written, a1: &Arc<str>, a2: usize) { <oncesink::Written>::add_rows(a0, a1, a2) }
pub fn written_total(a0: &oncesink::Written) -> oncesink::Counts { <oncesink::Written>::total(a0) }
pub fn written_is() { fn is<T: Clone + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::Written>() }
pub async fn check<S: oncesink::store::Store, K: oncesink::Sink<S>>(a0: &oncesink::SinkSettings, a1: &Arc<S>, a2: &oncesink::ConfigSource<K::Config>, a3: bool) -> Result<oncesink::StartupCheckReport, oncesink::Failure> { oncesink::check::<S, K>(a0, a1, a2, a3).await }

// oncesink::command_hints
pub fn command_hints_command(a0: impl Display) -> String { oncesink::command_hints::command(a0) }

// oncesink::kafka

// oncesink::kafka::topics
pub use oncesink::kafka::topics::create as path_oncesink_kafka_topics_create;
pub fn kafka_reload_secrets() { oncesink::kafka::reload_secrets() }
pub fn kafka_mockcluster(it: oncesink::kafka::MockCluster) {  }
pub fn kafka_mockcluster_start() -> Result<oncesink::kafka::MockCluster, oncesink::kafka::ClientError> { <oncesink::kafka::MockCluster>::start() }
pub fn kafka_mockcluster_brokers<'s>(a0: &'s oncesink::kafka::MockCluster) -> &'s str { <oncesink::kafka::MockCluster>::brokers(a0) }
pub fn kafka_mockcluster_create_topic(a0: &oncesink::kafka::MockCluster, a1: &str, a2: i32) -> Result<(), oncesink::kafka::ClientError> { <oncesink::kafka::MockCluster>::create_topic(a0, a1, a2) }
pub fn kafka_mockcluster_without_topic_ids(a0: &oncesink::kafka::MockCluster) -> Result<(), oncesink::kafka::ClientError> { <oncesink::kafka::MockCluster>::without_topic_ids(a0) }
pub fn kafka_mockcluster_with_topic_ids(a0: &oncesink::kafka::MockCluster) -> Result<(), oncesink::kafka::ClientError> { <oncesink::kafka::MockCluster>::with_topic_ids(a0) }
pub fn kafka_mockcluster_mistakes_a_member(a0: &oncesink::kafka::MockCluster) -> Result<(), oncesink::kafka::ClientError> { <oncesink::kafka::MockCluster>::mistakes_a_member(a0) }
pub fn kafka_mockcluster_produce(a0: &oncesink::kafka::MockCluster, a1: &str, a2: i32, a3: Option<&[u8]>, a4: Option<&[u8]>) -> Result<(), oncesink::kafka::ClientError> { <oncesink::kafka::MockCluster>::produce(a0, a1, a2, a3, a4) }
pub fn kafka_mockcluster_flush(a0: &oncesink::kafka::MockCluster) -> Result<(), oncesink::kafka::ClientError> { <oncesink::kafka::MockCluster>::flush(a0) }
pub fn kafka_mockcluster_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::kafka::MockCluster>() }
pub fn kafka_header<'r>(it: oncesink::kafka::Header<'r>) -> (&'r [u8], Option<&'r [u8]>,) { it }
pub fn kafka_outgoingrecord<'r>(topic: &'r str, partition: Option<i32>, key: Option<&'r [u8]>, value: Option<&'r [u8]>, headers: &'r [oncesink::kafka::Header<'r>], timestamp: Option<i64>) -> oncesink::kafka::OutgoingRecord<'r> { oncesink::kafka::OutgoingRecord { topic, partition, key, value, headers, timestamp } }
pub fn kafka_outgoingrecord_parts<'r>(it: oncesink::kafka::OutgoingRecord<'r>) { let oncesink::kafka::OutgoingRecord { topic: _, partition: _, key: _, value: _, headers: _, timestamp: _ } = it; }
pub fn kafka_outgoingrecord_is_clone<'r>() { fn is<T: Clone>() {} is::<oncesink::kafka::OutgoingRecord<'r>>() }
pub fn kafka_outgoingrecord_is_copy<'r>() { fn is<T: Copy>() {} is::<oncesink::kafka::OutgoingRecord<'r>>() }
pub fn kafka_outgoingrecord_is_debug<'r>() { fn is<T: Debug>() {} is::<oncesink::kafka::OutgoingRecord<'r>>() }
pub fn kafka_outgoingrecord_is_default<'r>() { fn is<T: Default>() {} is::<oncesink::kafka::OutgoingRecord<'r>>() }
pub fn kafka_kafka(_: oncesink::kafka::Kafka) {}
pub async fn kafka_kafka_preflight(a0: &oncesink::kafka::Kafka) -> Result<oncesink::store::operator_rules::StoreCheckReport, oncesink::Failure> { <oncesink::kafka::Kafka>::preflight(a0).await }
pub async fn kafka_kafka_migrate(a0: &oncesink::kafka::Kafka) -> Result<Vec<String>, oncesink::Failure> { <oncesink::kafka::Kafka>::migrate(a0).await }
pub fn kafka_kafka_migration_text(a0: &oncesink::kafka::Kafka) -> String { <oncesink::kafka::Kafka>::migration_text(a0) }
pub async fn kafka_kafka_status(a0: &oncesink::kafka::Kafka) -> Result<Vec<oncesink::store::operator_rules::StatusRow>, oncesink::Failure> { <oncesink::kafka::Kafka>::status(a0).await }
pub async fn kafka_kafka_skip(a0: &oncesink::kafka::Kafka, a1: &oncesink::TopicPartition, a2: i64, a3: &str) -> Result<oncesink::store::operator_rules::OffsetMove, oncesink::store::operator_rules::CommandError> { <oncesink::kafka::Kafka>::skip(a0, a1, a2, a3).await }
pub async fn kafka_kafka_resume(a0: &oncesink::kafka::Kafka, a1: &oncesink::TopicPartition, a2: Option<&str>) -> Result<oncesink::store::operator_rules::OffsetMove, oncesink::store::operator_rules::CommandError> { <oncesink::kafka::Kafka>::resume(a0, a1, a2).await }
pub async fn kafka_kafka_reset(a0: &oncesink::kafka::Kafka, a1: &oncesink::store::operator_rules::ResetRequest<'_>) -> Result<Vec<oncesink::store::operator_rules::OffsetMove>, oncesink::store::operator_rules::CommandError> { <oncesink::kafka::Kafka>::reset(a0, a1).await }
pub fn kafka_kafka_new(a0: &oncesink::SinkSettings) -> Result<oncesink::kafka::Kafka, oncesink::Failure> { <oncesink::kafka::Kafka>::new(a0) }
pub fn kafka_kafka_is() { fn is<T: Clone + Send + Sync + oncesink::OperableStore + oncesink::store::Store>() {} is::<oncesink::kafka::Kafka>() }
pub fn kafka_session(it: oncesink::kafka::Session) {  }
pub fn kafka_session_is() { fn is<T: Clone + Copy + Debug + Send + Sync>() {} is::<oncesink::kafka::Session>() }
pub fn kafka_topicconfig(it: oncesink::kafka::TopicConfig) {  }
pub fn kafka_topicconfig_new(a0: impl Into<String>) -> oncesink::kafka::TopicConfig { <oncesink::kafka::TopicConfig>::new(a0) }
pub fn kafka_topicconfig_same_partition(a0: oncesink::kafka::TopicConfig) -> oncesink::kafka::TopicConfig { <oncesink::kafka::TopicConfig>::same_partition(a0) }
pub fn kafka_topicconfig_is() { fn is<T: Clone + Debug + Send + Sync + serde::de::DeserializeOwned>() {} is::<oncesink::kafka::TopicConfig>() }
pub fn kafka_topicsink(_: oncesink::kafka::TopicSink) {}
pub fn kafka_topicsink_is() { fn is<T: Debug + Send + Sync + oncesink::Sink<oncesink::kafka::Kafka>>() {} is::<oncesink::kafka::TopicSink>() }
pub fn kafka_tx(it: oncesink::kafka::Tx) {  }
pub async fn kafka_tx_output(a0: &mut oncesink::kafka::Tx, a1: &str) -> Result<i32, oncesink::Failure> { <oncesink::kafka::Tx>::output(a0, a1).await }
pub async fn kafka_tx_send(a0: &mut oncesink::kafka::Tx, a1: oncesink::kafka::OutgoingRecord<'_>) -> Result<(), oncesink::Failure> { <oncesink::kafka::Tx>::send(a0, a1).await }
pub fn kafka_tx_is() { fn is<T: Send + Sync>() {} is::<oncesink::kafka::Tx>() }
pub use oncesink::kafka::GroupProtocol as path_oncesink_kafka_groupprotocol;
pub fn kafka_sharedgroupmembership(_: oncesink::kafka::SharedGroupMembership) {}
pub fn kafka_sharedgroupmembership_generation(a0: &oncesink::kafka::SharedGroupMembership) -> Option<i32> { <oncesink::kafka::SharedGroupMembership>::generation(a0) }
pub fn kafka_sharedgroupmembership_is() { fn is<T: Clone + Debug + Default + Send + Sync>() {} is::<oncesink::kafka::SharedGroupMembership>() }

// oncesink::metrics
pub const METRICS_LIST: &'static [oncesink::metrics::Metric] = oncesink::metrics::LIST;
pub fn metrics_metric(name: &'static str, kind: oncesink::metrics::MetricKind, labels: &'static [&'static str], unit: metrics::Unit, help: &'static str) -> oncesink::metrics::Metric { oncesink::metrics::Metric { name, kind, labels, unit, help } }
pub fn metrics_metric_parts(it: oncesink::metrics::Metric) { let oncesink::metrics::Metric { name: _, kind: _, labels: _, unit: _, help: _ } = it; }
pub fn metrics_metric_is() { fn is<T: Clone + Copy + Debug + PartialEq + Send + Sync>() {} is::<oncesink::metrics::Metric>() }
pub fn metrics_metrickind_histogram(a0: &'static [f64]) -> oncesink::metrics::MetricKind { oncesink::metrics::MetricKind::Histogram(a0) }
pub fn metrics_metrickind(it: oncesink::metrics::MetricKind) -> oncesink::metrics::MetricKind { match it { oncesink::metrics::MetricKind::Counter => oncesink::metrics::MetricKind::Counter, oncesink::metrics::MetricKind::Gauge => oncesink::metrics::MetricKind::Gauge, oncesink::metrics::MetricKind::Histogram(a0) => oncesink::metrics::MetricKind::Histogram(a0) } }
pub fn metrics_metrickind_is() { fn is<T: Clone + Copy + Debug + PartialEq + Send + Sync>() {} is::<oncesink::metrics::MetricKind>() }
pub fn metrics_describe() { oncesink::metrics::describe() }

// oncesink::metrics::names
pub const METRICS_NAMES_RECORDS_READ: &'static str = oncesink::metrics::names::RECORDS_READ;
pub const METRICS_NAMES_RECORDS_WRITTEN: &'static str = oncesink::metrics::names::RECORDS_WRITTEN;
pub const METRICS_NAMES_RECORDS_COLLAPSED: &'static str = oncesink::metrics::names::RECORDS_COLLAPSED;
pub const METRICS_NAMES_ROWS: &'static str = oncesink::metrics::names::ROWS;
pub const METRICS_NAMES_RECORDS_DELETED: &'static str = oncesink::metrics::names::RECORDS_DELETED;
pub const METRICS_NAMES_RECORDS_SKIPPED: &'static str = oncesink::metrics::names::RECORDS_SKIPPED;
pub const METRICS_NAMES_BAD_RECORDS_SKIPPED: &'static str = oncesink::metrics::names::BAD_RECORDS_SKIPPED;
pub const METRICS_NAMES_RECORDS_DUPLICATE: &'static str = oncesink::metrics::names::RECORDS_DUPLICATE;
pub const METRICS_NAMES_RECORDS_DEAD_LETTERED: &'static str = oncesink::metrics::names::RECORDS_DEAD_LETTERED;
pub const METRICS_NAMES_TRANSACTIONS: &'static str = oncesink::metrics::names::TRANSACTIONS;
pub const METRICS_NAMES_RETRIES: &'static str = oncesink::metrics::names::RETRIES;
pub const METRICS_NAMES_FENCED: &'static str = oncesink::metrics::names::FENCED;
pub const METRICS_NAMES_REWOUND: &'static str = oncesink::metrics::names::REWOUND;
pub const METRICS_NAMES_IN_DOUBT: &'static str = oncesink::metrics::names::IN_DOUBT;
pub const METRICS_NAMES_REBALANCES: &'static str = oncesink::metrics::names::REBALANCES;
pub const METRICS_NAMES_CLIENTS_REPLACED: &'static str = oncesink::metrics::names::CLIENTS_REPLACED;
pub const METRICS_NAMES_OFFSET_GAPS: &'static str = oncesink::metrics::names::OFFSET_GAPS;
pub const METRICS_NAMES_WRITE_GAPS: &'static str = oncesink::metrics::names::WRITE_GAPS;
pub const METRICS_NAMES_TRANSACTION_SECONDS: &'static str = oncesink::metrics::names::TRANSACTION_SECONDS;
pub const METRICS_NAMES_BATCH_ROWS: &'static str = oncesink::metrics::names::BATCH_ROWS;
pub const METRICS_NAMES_BATCH_BYTES: &'static str = oncesink::metrics::names::BATCH_BYTES;
pub const METRICS_NAMES_COMMIT_LATENCY_SECONDS: &'static str = oncesink::metrics::names::COMMIT_LATENCY_SECONDS;
pub const METRICS_NAMES_CLAIM_SECONDS: &'static str = oncesink::metrics::names::CLAIM_SECONDS;
pub const METRICS_NAMES_REBALANCE_STALL_SECONDS: &'static str = oncesink::metrics::names::REBALANCE_STALL_SECONDS;
pub const METRICS_NAMES_INFO: &'static str = oncesink::metrics::names::INFO;
impl oncesink::metrics::LiveMetricsSource for Own {
    fn partition_series(&self) -> Vec<oncesink::metrics::PartitionMetrics> { panic!() }
    fn healthy(&self) -> Result<(), String> { panic!() }
    fn ready(&self) -> Result<(), String> { panic!() }
    fn standing(&self) -> Vec<String> { panic!() }
    fn sink_series(&self) -> Vec<oncesink::metrics::SinkMetrics> { panic!() }
}
pub const METRICS_PARTITION_METRICS: [&'static str; 9] = oncesink::metrics::PARTITION_METRICS;
pub fn metrics_partitionmetrics(group: String, topic: String, partition: i32, lag_records: Option<i64>, lag_readable_records: Option<i64>, lag_seconds: Option<f64>, stored_offset: Option<i64>, high_watermark: Option<i64>, last_stable_offset: Option<i64>, log_start_offset: Option<i64>, buffered_records: u64, state: &'static str) -> oncesink::metrics::PartitionMetrics { oncesink::metrics::PartitionMetrics { group, topic, partition, lag_records, lag_readable_records, lag_seconds, stored_offset, high_watermark, last_stable_offset, log_start_offset, buffered_records, state } }
pub fn metrics_partitionmetrics_parts(it: oncesink::metrics::PartitionMetrics) { let oncesink::metrics::PartitionMetrics { group: _, topic: _, partition: _, lag_records: _, lag_readable_records: _, lag_seconds: _, stored_offset: _, high_watermark: _, last_stable_offset: _, log_start_offset: _, buffered_records: _, state: _ } = it; }
pub fn metrics_partitionmetrics_is() { fn is<T: Clone + Debug + PartialEq + Send + Sync>() {} is::<oncesink::metrics::PartitionMetrics>() }
pub fn metrics_render(a0: &[oncesink::metrics::PartitionMetrics]) -> String { oncesink::metrics::render(a0) }
pub const METRICS_RELAY_METRICS: &'static [oncesink::metrics::Metric] = oncesink::metrics::RELAY_METRICS;
pub const METRICS_SINK_METRICS: [&'static str; 2] = oncesink::metrics::SINK_METRICS;
pub fn metrics_sinkmetrics(it: oncesink::metrics::SinkMetrics) { let _: String = it.sink; let _: String = it.group; let _: bool = it.up; let _: Vec<(&'static str, usize,)> = it.standstills; }
pub fn metrics_sinkmetrics_is() { fn is<T: Clone + Debug + PartialEq + Send + Sync>() {} is::<oncesink::metrics::SinkMetrics>() }
pub fn metrics_render_sinks(a0: &[oncesink::metrics::SinkMetrics]) -> String { oncesink::metrics::render_sinks(a0) }
pub fn metrics_buckets() -> impl Iterator<Item = (&'static str, &'static [f64],)> { oncesink::metrics::buckets() }

// oncesink::position
pub const fn position_after(a0: i64) -> i64 { oncesink::position::after(a0) }
pub fn position_interval(from: i64, to: i64) -> oncesink::position::Interval { oncesink::position::Interval { from, to } }
pub fn position_interval_parts(it: oncesink::position::Interval) { let oncesink::position::Interval { from: _, to: _ } = it; }
pub const fn position_interval_empty(a0: i64) -> oncesink::position::Interval { <oncesink::position::Interval>::empty(a0) }
pub const fn position_interval_is_empty(a0: &oncesink::position::Interval) -> bool { <oncesink::position::Interval>::is_empty(a0) }
pub fn position_interval_is() { fn is<T: Clone + Copy + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::position::Interval>() }
pub fn position_startpolicy_timestamp(a0: i64) -> oncesink::position::StartPolicy { oncesink::position::StartPolicy::Timestamp(a0) }
pub fn position_startpolicy(it: oncesink::position::StartPolicy) -> oncesink::position::StartPolicy { match it { oncesink::position::StartPolicy::Earliest => oncesink::position::StartPolicy::Earliest, oncesink::position::StartPolicy::Latest => oncesink::position::StartPolicy::Latest, oncesink::position::StartPolicy::Timestamp(a0) => oncesink::position::StartPolicy::Timestamp(a0) } }
pub fn position_startpolicy_is() { fn is<T: Clone + Copy + Debug + Default + Display + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::position::StartPolicy>() }
pub async fn run(a0: Vec<oncesink::SinkTask>, a1: impl Future<Output = ()>) -> Vec<(Arc<str>, oncesink::SinkOutcome,)> { oncesink::run(a0, a1).await }

// oncesink::entries
pub fn entries_entrystore<T>(it: oncesink::entries::EntryStore<T>) {  }
pub fn entries_entrystore_new<T: oncesink::entries::EntryTarget>(a0: T, a1: &str, a2: &str) -> oncesink::entries::EntryStore<T> { <oncesink::entries::EntryStore<T>>::new(a0, a1, a2) }
pub fn entries_entrystore_shared<T: oncesink::entries::EntryTarget>(a0: Arc<T>, a1: &str, a2: &str) -> oncesink::entries::EntryStore<T> { <oncesink::entries::EntryStore<T>>::shared(a0, a1, a2) }
pub fn entries_entrystore_is_store<T: oncesink::entries::EntryTarget>() { fn is<T: oncesink::store::Store>() {} is::<oncesink::entries::EntryStore<T>>() }
pub fn entries_entrystore_is_operablestore<T: oncesink::entries::EntryTarget>() { fn is<T: oncesink::OperableStore>() {} is::<oncesink::entries::EntryStore<T>>() }
pub fn entries_commitoutcome_bad(a0: Vec<oncesink::BadRecord>) -> oncesink::entries::CommitOutcome { oncesink::entries::CommitOutcome::Bad(a0) }
pub fn entries_commitoutcome_rejected(a0: oncesink::Failure) -> oncesink::entries::CommitOutcome { oncesink::entries::CommitOutcome::Rejected(a0) }
pub fn entries_commitoutcome(it: oncesink::entries::CommitOutcome) -> oncesink::entries::CommitOutcome { match it { oncesink::entries::CommitOutcome::Committed => oncesink::entries::CommitOutcome::Committed, oncesink::entries::CommitOutcome::Conflict => oncesink::entries::CommitOutcome::Conflict, oncesink::entries::CommitOutcome::Bad(a0) => oncesink::entries::CommitOutcome::Bad(a0), oncesink::entries::CommitOutcome::Rejected(a0) => oncesink::entries::CommitOutcome::Rejected(a0), other => other } }
pub fn entries_commitoutcome_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::entries::CommitOutcome>() }
#[oncesink::async_trait]
impl oncesink::entries::EntryTarget for Own {
    const SCHEMES: &'static [&'static str] = &[];
    const EXAMPLE: &'static str = "";
    type Tx = ();
    fn new(_0: &oncesink::config::SinkSection) -> Result<Self, oncesink::Failure> { panic!() }
    async fn get(&self, _1: &[String]) -> Result<Vec<Option<String>>, oncesink::Failure> { panic!() }
    async fn scan(&self, _1: &str, _2: &str, _3: usize) -> Result<Vec<(String, String,)>, oncesink::Failure> { panic!() }
    async fn begin(&self) -> Result<Self::Tx, oncesink::Failure> { panic!() }
    async fn commit(&self, _1: Self::Tx, _2: &oncesink::entries::EntryUpdate) -> Result<oncesink::entries::CommitOutcome, oncesink::Failure> { panic!() }
    async fn replace(&self, _1: &oncesink::entries::EntryUpdate) -> Result<bool, oncesink::Failure> { panic!() }
    async fn check(&self) -> Result<oncesink::entries::TargetCheck, oncesink::Failure> { panic!() }
    fn batch_records_max(&self) -> Option<usize> { panic!() }
    fn check_url(_0: &str) -> Result<(), String> { panic!() }
    fn refuses(_0: oncesink::config::OptionalFeature) -> Option<&'static str> { panic!() }
}
pub fn entries_entryupdate(it: oncesink::entries::EntryUpdate) { let _: Vec<(String, Option<String>,)> = it.expected; let _: Vec<(String, Option<String>,)> = it.writes; }
pub fn entries_entryupdate_is() { fn is<T: Clone + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::entries::EntryUpdate>() }
pub fn entries_targetcheck(it: oncesink::entries::TargetCheck) { let _: Option<String> = it.server_version; let _: Option<String> = it.entries; let _: Option<String> = it.user; let _: Option<String> = it.encryption; let _: Vec<String> = it.problems; let _: Vec<String> = it.warnings; let _: Vec<String> = it.notes; }
pub fn entries_targetcheck_is() { fn is<T: Clone + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::entries::TargetCheck>() }
pub fn entries_entrytx<T: oncesink::entries::EntryTarget>(it: oncesink::entries::EntryTx<T>) {  }
pub fn entries_entrytx_is_deref<T: oncesink::entries::EntryTarget>() { fn is<T: Deref>() {} is::<oncesink::entries::EntryTx<T>>() }
pub fn entries_entrytx_is_derefmut<T: oncesink::entries::EntryTarget>() { fn is<T: DerefMut>() {} is::<oncesink::entries::EntryTx<T>>() }

// oncesink::inbox
pub fn inbox_dedupeoptions(it: oncesink::inbox::DedupeOptions) {  }
pub fn inbox_dedupeoptions_by(a0: &str) -> Result<oncesink::inbox::DedupeOptions, String> { <oncesink::inbox::DedupeOptions>::by(a0) }
pub fn inbox_dedupeoptions_by_all<T: AsRef<str>>(a0: impl IntoIterator<Item = T>) -> Result<oncesink::inbox::DedupeOptions, String> { <oncesink::inbox::DedupeOptions>::by_all::<T>(a0) }
pub fn inbox_dedupeoptions_within(a0: oncesink::inbox::DedupeOptions, a1: Duration) -> oncesink::inbox::DedupeOptions { <oncesink::inbox::DedupeOptions>::within(a0, a1) }
pub fn inbox_dedupeoptions_refuses(a0: &oncesink::inbox::DedupeOptions, a1: &oncesink::Record<'_>) -> Option<oncesink::BadRecord> { <oncesink::inbox::DedupeOptions>::refuses(a0, a1) }
pub fn inbox_dedupeoptions_unlike_copies(a0: &oncesink::inbox::DedupeOptions, a1: &[oncesink::Record<'_>]) -> usize { <oncesink::inbox::DedupeOptions>::unlike_copies(a0, a1) }
pub fn inbox_dedupeoptions_is() { fn is<T: Clone + Debug + Display + Eq + PartialEq + Send + Sync>() {} is::<oncesink::inbox::DedupeOptions>() }
#[oncesink::async_trait]
impl oncesink::inbox::EventIdPathStore for Own {
    async fn recorded(&self) -> Result<Option<Vec<String>>, oncesink::Failure> { panic!() }
    async fn record(&self, _1: &[String], _2: Option<&str>) -> Result<(), oncesink::Failure> { panic!() }
    async fn has_ids(&self) -> Result<bool, oncesink::Failure> { panic!() }
    async fn delete_ids(&self) -> Result<u64, oncesink::Failure> { panic!() }
}
pub fn inbox_eventidentry(it: oncesink::inbox::EventIdEntry) { let _: oncesink_engine::Uuid = it.id; let _: oncesink::TopicPartition = it.place; let _: i64 = it.offset; }
pub fn inbox_eventidentry_is() { fn is<T: Clone + Debug + Eq + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::inbox::EventIdEntry>() }
pub fn inbox_storedeventids<>(it: oncesink::inbox::StoredEventIds) -> HashMap<oncesink_engine::Uuid, Option<oncesink::inbox::EventIdEntry>> { it }
#[oncesink::async_trait]
impl<Tx> oncesink::inbox::SeenIds<Tx> for Own {
    async fn migrate(&self) -> Result<Option<String>, oncesink::Failure> { panic!() }
    async fn migration_text(&self) -> Result<String, oncesink::Failure> { panic!() }
    async fn problem(&self) -> Result<Option<String>, oncesink::Failure> { panic!() }
    async fn note(&self, _1: &mut Tx, _2: &[oncesink::inbox::EventIdEntry]) -> Result<bool, oncesink::Failure> { panic!() }
    async fn look(&self, _1: &mut Tx, _2: &[oncesink::inbox::EventIdEntry]) -> Result<oncesink::inbox::StoredEventIds, oncesink::Failure> { panic!() }
    async fn forget(&self, _1: &[&str], _2: Duration, _3: u64) -> Result<u64, oncesink::Failure> { panic!() }
    fn paths(&self) -> Option<&(dyn oncesink::inbox::EventIdPathStore)> { panic!() }
}
pub fn inbox_of<S: oncesink::store::Store>(a0: &S) -> Result<Box<(dyn oncesink::inbox::SeenIds<S::Tx> + '_)>, oncesink::Failure> { oncesink::inbox::of::<S>(a0) }

// oncesink::letters
pub fn letters_acceptedrisks(it: oncesink::letters::AcceptedRisks) { let _: bool = it.force; let _: bool = it.write_again; }
pub fn letters_acceptedrisks_is() { fn is<T: Clone + Copy + Debug + Default + Send + Sync>() {} is::<oncesink::letters::AcceptedRisks>() }
pub fn letters_recordreadsettings(it: oncesink::letters::RecordReadSettings) { let _: Option<oncesink::inbox::DedupeOptions> = it.dedupe; let _: oncesink::schemas::Schemas = it.schemas; }
pub fn letters_recordreadsettings_is() { fn is<T: Clone + Debug + Default + Send + Sync>() {} is::<oncesink::letters::RecordReadSettings>() }
pub async fn letters_replay<S: oncesink::store::Store, K: oncesink::Sink<S>>(a0: &oncesink::SinkSettings, a1: &oncesink::letters::RecordReadSettings, a2: &Arc<S>, a3: &(dyn oncesink::letters::ReplayOperations<S::Tx>), a4: &oncesink::ConfigSource<K::Config>, a5: &oncesink::letters::DeadLetterFilter, a6: oncesink::letters::AcceptedRisks) -> oncesink::letters::ReplayReport { oncesink::letters::replay::<S, K>(a0, a1, a2, a3, a4, a5, a6).await }
pub fn letters_notreplayedreason_stillbad(a0: Box<oncesink::BadRecord>) -> oncesink::letters::NotReplayedReason { oncesink::letters::NotReplayedReason::StillBad(a0) }
pub fn letters_notreplayedreason_superseded(a0: i64) -> oncesink::letters::NotReplayedReason { oncesink::letters::NotReplayedReason::Superseded(a0) }
pub fn letters_notreplayedreason_ahead(a0: i64) -> oncesink::letters::NotReplayedReason { oncesink::letters::NotReplayedReason::Ahead(a0) }
pub fn letters_notreplayedreason(it: oncesink::letters::NotReplayedReason) -> oncesink::letters::NotReplayedReason { match it { oncesink::letters::NotReplayedReason::StillBad(a0) => oncesink::letters::NotReplayedReason::StillBad(a0), oncesink::letters::NotReplayedReason::Superseded(a0) => oncesink::letters::NotReplayedReason::Superseded(a0), oncesink::letters::NotReplayedReason::LogGone => oncesink::letters::NotReplayedReason::LogGone, oncesink::letters::NotReplayedReason::Ahead(a0) => oncesink::letters::NotReplayedReason::Ahead(a0), oncesink::letters::NotReplayedReason::ReadAgain => oncesink::letters::NotReplayedReason::ReadAgain, oncesink::letters::NotReplayedReason::OtherSink => oncesink::letters::NotReplayedReason::OtherSink, oncesink::letters::NotReplayedReason::Duplicate => oncesink::letters::NotReplayedReason::Duplicate, oncesink::letters::NotReplayedReason::Paused => oncesink::letters::NotReplayedReason::Paused, other => other } }
pub fn letters_notreplayedreason_code<'s>(a0: &'s oncesink::letters::NotReplayedReason) -> &'static str { <oncesink::letters::NotReplayedReason>::code(a0) }
pub fn letters_notreplayedreason_is() { fn is<T: Clone + Debug + Display + Eq + PartialEq + Send + Sync>() {} is::<oncesink::letters::NotReplayedReason>() }
pub fn letters_replayreport(it: oncesink::letters::ReplayReport) { let _: usize = it.replayed; let _: BTreeMap<(oncesink::TopicPartition, i64,), oncesink::letters::NotReplayedReason> = it.left; let _: Option<oncesink::Failure> = it.failure; }
pub fn letters_replayreport_is() { fn is<T: Debug + Default + Send + Sync>() {} is::<oncesink::letters::ReplayReport>() }
pub const LETTERS_NEW: &'static str = oncesink::letters::NEW;
pub const LETTERS_REPLAYED: &'static str = oncesink::letters::REPLAYED;
pub const LETTERS_DISCARDED: &'static str = oncesink::letters::DISCARDED;
pub const LETTERS_EVERY_OFFSET: oncesink::position::Interval = oncesink::letters::EVERY_OFFSET;
pub fn letters_deadletterfilter(it: oncesink::letters::DeadLetterFilter) { let _: Vec<(String, Option<i32>, Option<i64>,)> = it.places; let _: Option<String> = it.reason; let _: Option<String> = it.column; let _: Option<String> = it.status; }
pub fn letters_deadletterfilter_is() { fn is<T: Clone + Debug + Default + Send + Sync>() {} is::<oncesink::letters::DeadLetterFilter>() }
pub fn letters_deadlettertally(place: oncesink::TopicPartition, reason: String, column: Option<String>, letters: i64) -> oncesink::letters::DeadLetterTally { oncesink::letters::DeadLetterTally { place, reason, column, letters } }
pub fn letters_deadlettertally_parts(it: oncesink::letters::DeadLetterTally) { let oncesink::letters::DeadLetterTally { place: _, reason: _, column: _, letters: _ } = it; }
pub fn letters_deadlettertally_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::letters::DeadLetterTally>() }
pub fn letters_deadlettermetadata(offset: i64, status: String, reason: String, sql_state: Option<String>, table: Option<String>, column: Option<String>, attempts: i64, last_seen: i64, bytes: i64) -> oncesink::letters::DeadLetterMetadata { oncesink::letters::DeadLetterMetadata { offset, status, reason, sql_state, table, column, attempts, last_seen, bytes } }
pub fn letters_deadlettermetadata_parts(it: oncesink::letters::DeadLetterMetadata) { let oncesink::letters::DeadLetterMetadata { offset: _, status: _, reason: _, sql_state: _, table: _, column: _, attempts: _, last_seen: _, bytes: _ } = it; }
pub fn letters_deadlettermetadata_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::letters::DeadLetterMetadata>() }
pub fn letters_deadlettercontent(offset: i64, timestamp: Option<i64>, key: Option<Vec<u8>>, value: Option<Vec<u8>>, headers: Option<Vec<u8>>) -> oncesink::letters::DeadLetterContent { oncesink::letters::DeadLetterContent { offset, timestamp, key, value, headers } }
pub fn letters_deadlettercontent_parts(it: oncesink::letters::DeadLetterContent) { let oncesink::letters::DeadLetterContent { offset: _, timestamp: _, key: _, value: _, headers: _ } = it; }
pub fn letters_deadlettercontent_is() { fn is<T: Send + Sync>() {} is::<oncesink::letters::DeadLetterContent>() }
pub fn letters_records(a0: &oncesink::TopicPartition, a1: &[oncesink::letters::DeadLetterContent]) -> Result<oncesink::Part, oncesink::Failure> { oncesink::letters::records(a0, a1) }
pub fn letters_offsethistory(offset: i64, topic_id: Option<String>, sink: Option<String>, resets: Vec<(i64, i64,)>, replays: usize) -> oncesink::letters::OffsetHistory { oncesink::letters::OffsetHistory { offset, topic_id, sink, resets, replays } }
pub fn letters_offsethistory_parts(it: oncesink::letters::OffsetHistory) { let oncesink::letters::OffsetHistory { offset: _, topic_id: _, sink: _, resets: _, replays: _ } = it; }
pub fn letters_offsethistory_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::letters::OffsetHistory>() }
#[oncesink::async_trait]
impl oncesink::letters::DeadLetterStore for Own {
    async fn count(&self, _1: &oncesink::letters::DeadLetterFilter) -> Result<Vec<oncesink::letters::DeadLetterTally>, oncesink::Failure> { panic!() }
    async fn list(&self, _1: &oncesink::letters::DeadLetterFilter, _2: &oncesink::TopicPartition, _3: oncesink::position::Interval, _4: usize) -> Result<Vec<oncesink::letters::DeadLetterMetadata>, oncesink::Failure> { panic!() }
    async fn contents(&self, _1: &oncesink::TopicPartition, _2: &[i64]) -> Result<Vec<oncesink::letters::DeadLetterContent>, oncesink::Failure> { panic!() }
    async fn discard(&self, _1: &oncesink::letters::DeadLetterFilter, _2: &str) -> Result<u64, oncesink::Failure> { panic!() }
    async fn delete(&self, _1: &oncesink::TopicPartition, _2: &[i64], _3: &str) -> Result<u64, oncesink::Failure> { panic!() }
    async fn history(&self, _1: &oncesink::TopicPartition) -> Result<Option<oncesink::letters::OffsetHistory>, oncesink::Failure> { panic!() }
    async fn is_paused(&self, _1: &oncesink::TopicPartition) -> Result<bool, oncesink::Failure> { panic!() }
}
#[oncesink::async_trait]
impl<Tx> oncesink::letters::ReplayOperations<Tx> for Own {
    async fn lock(&self, _1: &mut Tx, _2: &oncesink::TopicPartition) -> Result<Option<oncesink::letters::OffsetHistory>, oncesink::Failure> { panic!() }
    async fn mark(&self, _1: &mut Tx, _2: &oncesink::TopicPartition, _3: &[i64], _4: &str) -> Result<u64, oncesink::Failure> { panic!() }
}

// oncesink::schemas
pub fn schemas_registrysettings(it: oncesink::schemas::RegistrySettings) { let _: Option<oncesink::config::Secret> = it.username; let _: Option<oncesink::config::Secret> = it.password; let _: Option<oncesink::config::Secret> = it.token; let _: Option<String> = it.ca; let _: Option<String> = it.certificate; let _: Option<String> = it.key; let _: BTreeMap<String, oncesink::config::Secret> = it.headers; let _: Duration = it.unknown_schema_wait; let _: Vec<String> = it.ignore_rules; }
pub fn schemas_registrysettings_new(a0: &str) -> Result<oncesink::schemas::RegistrySettings, String> { <oncesink::schemas::RegistrySettings>::new(a0) }
pub fn schemas_registrysettings_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::schemas::RegistrySettings>() }
pub fn schemas_framedpayload<'a>(it: oncesink::schemas::FramedPayload<'a>) -> (oncesink::schemas::SchemaId, &'a [u8],) { it }
pub fn schemas_language(it: oncesink::schemas::Language) -> oncesink::schemas::Language { match it { oncesink::schemas::Language::Avro => oncesink::schemas::Language::Avro, oncesink::schemas::Language::Protobuf => oncesink::schemas::Language::Protobuf, oncesink::schemas::Language::Json => oncesink::schemas::Language::Json } }
pub fn schemas_language_is() { fn is<T: Clone + Copy + Debug + Display + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::schemas::Language>() }
pub fn schemas_registeredschema(it: oncesink::schemas::RegisteredSchema) { let _: oncesink::schemas::Language = it.language; let _: String = it.text; let _: Vec<(String, Arc<oncesink::schemas::RegisteredSchema>,)> = it.references; }
pub fn schemas_registeredschema_new(a0: oncesink::schemas::Language, a1: impl Into<String>, a2: Vec<(String, Arc<oncesink::schemas::RegisteredSchema>,)>) -> oncesink::schemas::RegisteredSchema { <oncesink::schemas::RegisteredSchema>::new(a0, a1, a2) }
pub fn schemas_registeredschema_file<'s>(a0: &'s oncesink::schemas::RegisteredSchema) -> Option<&'s oncesink::schemas::SchemaFile> { <oncesink::schemas::RegisteredSchema>::file(a0) }
pub fn schemas_registeredschema_compiled<T: Any + Send + Sync>(a0: &oncesink::schemas::RegisteredSchema, a1: impl FnOnce(&oncesink::schemas::RegisteredSchema) -> T) -> Arc<T> { <oncesink::schemas::RegisteredSchema>::compiled::<T>(a0, a1) }
pub fn schemas_registeredschema_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::schemas::RegisteredSchema>() }
pub fn schemas_schemafile(it: oncesink::schemas::SchemaFile) { let _: PathBuf = it.path; let _: Option<String> = it.message; let _: String = it.option; }
pub fn schemas_schemafile_is() { fn is<T: Clone + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::schemas::SchemaFile>() }
pub fn schemas_schemaid_number(a0: u32) -> oncesink::schemas::SchemaId { oncesink::schemas::SchemaId::Number(a0) }
pub fn schemas_schemaid_guid(a0: oncesink_engine::Uuid) -> oncesink::schemas::SchemaId { oncesink::schemas::SchemaId::Guid(a0) }
pub fn schemas_schemaid(it: oncesink::schemas::SchemaId) -> oncesink::schemas::SchemaId { match it { oncesink::schemas::SchemaId::Number(a0) => oncesink::schemas::SchemaId::Number(a0), oncesink::schemas::SchemaId::Guid(a0) => oncesink::schemas::SchemaId::Guid(a0) } }
pub fn schemas_schemaid_is() { fn is<T: Clone + Copy + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::schemas::SchemaId>() }
pub fn schemas_schemaunavailable(it: oncesink::schemas::SchemaUnavailable) {  }
pub fn schemas_schemaunavailable_refusal(a0: &oncesink::schemas::SchemaUnavailable) -> (oncesink::Reason, String,) { <oncesink::schemas::SchemaUnavailable>::refusal(a0) }
pub fn schemas_schemaunavailable_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::schemas::SchemaUnavailable>() }
pub fn schemas_invalid(a0: impl Display) -> (oncesink::Reason, String,) { oncesink::schemas::invalid(a0) }
pub fn schemas_schemas(_: oncesink::schemas::Schemas) {}
pub fn schemas_schemas_registry(a0: oncesink::schemas::RegistrySettings) -> Result<oncesink::schemas::Schemas, String> { <oncesink::schemas::Schemas>::registry(a0) }
pub fn schemas_schemas_fixed(a0: impl IntoIterator<Item = (oncesink::schemas::SchemaId, impl Into<Arc<oncesink::schemas::RegisteredSchema>>,)>) -> oncesink::schemas::Schemas { <oncesink::schemas::Schemas>::fixed(a0) }
pub fn schemas_schemas_files<'s>(a0: &'s oncesink::schemas::Schemas) -> impl Iterator<Item = &'s Arc<oncesink::schemas::RegisteredSchema>> { <oncesink::schemas::Schemas>::files(a0) }
pub fn schemas_schemas_serve(a0: &oncesink::schemas::Schemas, a1: &[oncesink::Part]) { <oncesink::schemas::Schemas>::serve(a0, a1) }
pub async fn schemas_schemas_answer<T>(a0: &oncesink::schemas::Schemas, a1: &[oncesink::Record<'_>], a2: impl FnMut() -> T) -> Result<T, oncesink::Failure> { <oncesink::schemas::Schemas>::answer::<T>(a0, a1, a2).await }
pub fn schemas_schemas_known(a0: &oncesink::schemas::Schemas, a1: oncesink::schemas::SchemaId) -> Option<Arc<oncesink::schemas::RegisteredSchema>> { <oncesink::schemas::Schemas>::known(a0, a1) }
pub async fn schemas_schemas_probe(a0: &oncesink::schemas::Schemas) -> Vec<(String, Result<(), String>,)> { <oncesink::schemas::Schemas>::probe(a0).await }
pub fn schemas_schemas_has_registry(a0: &oncesink::schemas::Schemas) -> bool { <oncesink::schemas::Schemas>::has_registry(a0) }
pub fn schemas_schemas_is() { fn is<T: Clone + Debug + Default + PartialEq + Send + Sync>() {} is::<oncesink::schemas::Schemas>() }

// oncesink::tables
pub fn tables_managed(topic: String, table: String, creates: bool, exists: bool) -> oncesink::tables::Managed { oncesink::tables::Managed { topic, table, creates, exists } }
pub fn tables_managed_parts(it: oncesink::tables::Managed) { let oncesink::tables::Managed { topic: _, table: _, creates: _, exists: _ } = it; }
pub fn tables_managed_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::tables::Managed>() }
pub fn tables_tablealteration(table: String, quoted: String, creates: bool, sql: String) -> oncesink::tables::TableAlteration { oncesink::tables::TableAlteration { table, quoted, creates, sql } }
pub fn tables_tablealteration_parts(it: oncesink::tables::TableAlteration) { let oncesink::tables::TableAlteration { table: _, quoted: _, creates: _, sql: _ } = it; }
pub fn tables_tablealteration_line(a0: &oncesink::tables::TableAlteration) -> String { <oncesink::tables::TableAlteration>::line(a0) }
pub fn tables_tablealteration_refused(a0: &oncesink::tables::TableAlteration, a1: impl Display) -> oncesink::Failure { <oncesink::tables::TableAlteration>::refused(a0, a1) }
pub fn tables_tablealteration_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::tables::TableAlteration>() }
pub fn tables_foreseen<K>(alterations: Vec<oncesink::tables::TableAlteration>, sink: K) -> oncesink::tables::Foreseen<K> { oncesink::tables::Foreseen { alterations, sink } }
pub fn tables_foreseen_parts<K>(it: oncesink::tables::Foreseen<K>) { let oncesink::tables::Foreseen { alterations: _, sink: _ } = it; }
pub fn tables_foreseen_is_debug<K: Debug>() { fn is<T: Debug>() {} is::<oncesink::tables::Foreseen<K>>() }
#[oncesink::async_trait]
impl oncesink::tables::Tables for Own {
    async fn alter(&self, _1: &oncesink::tables::TableAlteration) -> Result<(), oncesink::Failure> { panic!() }
    async fn forbids(&self, _1: &oncesink::tables::TableAlteration) -> Result<Option<String>, oncesink::Failure> { panic!() }
    async fn in_use(&self) -> Result<Vec<(String, String,)>, oncesink::Failure> { panic!() }
    async fn note(&self, _1: &[oncesink::tables::Managed]) -> Result<(), oncesink::Failure> { panic!() }
}
pub fn tables_of<S: oncesink::store::Store>(a0: &S) -> Result<Box<(dyn oncesink::tables::Tables + '_)>, oncesink::Failure> { oncesink::tables::of::<S>(a0) }
pub fn tables_none_dropped(a0: &[oncesink::tables::Managed], a1: &[(String, String,)]) -> Result<(), oncesink::Failure> { oncesink::tables::none_dropped(a0, a1) }

// oncesink::plan
pub fn plan_path_value(a0: Vec<String>) -> oncesink::plan::Path { oncesink::plan::Path::Value(a0) }
pub fn plan_path_key(a0: Vec<String>) -> oncesink::plan::Path { oncesink::plan::Path::Key(a0) }
pub fn plan_path_header(a0: String) -> oncesink::plan::Path { oncesink::plan::Path::Header(a0) }
pub fn plan_path(it: oncesink::plan::Path) -> oncesink::plan::Path { match it { oncesink::plan::Path::Value(a0) => oncesink::plan::Path::Value(a0), oncesink::plan::Path::Key(a0) => oncesink::plan::Path::Key(a0), oncesink::plan::Path::Header(a0) => oncesink::plan::Path::Header(a0), oncesink::plan::Path::Topic => oncesink::plan::Path::Topic, oncesink::plan::Path::Partition => oncesink::plan::Path::Partition, oncesink::plan::Path::Offset => oncesink::plan::Path::Offset, oncesink::plan::Path::Timestamp => oncesink::plan::Path::Timestamp } }
pub fn plan_path_parse(a0: &str) -> Result<oncesink::plan::Path, String> { <oncesink::plan::Path>::parse(a0) }
pub fn plan_path_parse_or(a0: &str, a1: impl Fn(String) -> String) -> Result<oncesink::plan::Path, String> { <oncesink::plan::Path>::parse_or(a0, a1) }
pub fn plan_path_is() { fn is<T: Clone + Debug + Display + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::plan::Path>() }
pub fn plan_account(it: oncesink::plan::Account) { let _: Vec<oncesink::plan::FieldPathMatch> = it.places; let _: Vec<String> = it.left_out; let _: Option<(usize, usize,)> = it.fields; let _: Option<String> = it.unknown_fields_column; let _: bool = it.has_conditions; let _: Vec<String> = it.unmet; let _: Option<String> = it.without_schema; let _: bool = it.has_ambiguous_columns; let _: Vec<(String, String,)> = it.misread; let _: Vec<String> = it.takeover_warnings; }
pub fn plan_account_new(a0: Vec<oncesink::plan::FieldPathMatch>, a1: Vec<String>) -> oncesink::plan::Account { <oncesink::plan::Account>::new(a0, a1) }
pub fn plan_account_remarks(a0: &oncesink::plan::Account) -> Vec<(String, String,)> { <oncesink::plan::Account>::remarks(a0) }
pub fn plan_account_is() { fn is<T: Clone + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::Account>() }
pub fn plan_fieldpathmatch(it: oncesink::plan::FieldPathMatch) { let _: String = it.column; let _: String = it.path; let _: usize = it.found; let _: usize = it.of; let _: String = it.instead; let _: Option<String> = it.option; }
pub fn plan_fieldpathmatch_new(a0: String, a1: String, a2: usize, a3: usize, a4: String) -> oncesink::plan::FieldPathMatch { <oncesink::plan::FieldPathMatch>::new(a0, a1, a2, a3, a4) }
pub fn plan_fieldpathmatch_is_missing(a0: &oncesink::plan::FieldPathMatch) -> bool { <oncesink::plan::FieldPathMatch>::is_missing(a0) }
pub fn plan_fieldpathmatch_is() { fn is<T: Clone + Debug + Display + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::FieldPathMatch>() }
pub fn plan_mappingsummary(known: usize, way: String) -> oncesink::plan::MappingSummary { oncesink::plan::MappingSummary { known, way } }
pub fn plan_mappingsummary_parts(it: oncesink::plan::MappingSummary) { let oncesink::plan::MappingSummary { known: _, way: _ } = it; }
pub fn plan_mappingsummary_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::MappingSummary>() }
pub fn plan_origin(table: String, topic: Option<String>, partition: String, offset: String) -> oncesink::plan::Origin { oncesink::plan::Origin { table, topic, partition, offset } }
pub fn plan_origin_parts(it: oncesink::plan::Origin) { let oncesink::plan::Origin { table: _, topic: _, partition: _, offset: _ } = it; }
pub fn plan_origin_query(a0: &oncesink::plan::Origin, a1: &oncesink::TopicPartition, a2: oncesink::position::Interval) -> String { <oncesink::plan::Origin>::query(a0, a1, a2) }
pub fn plan_origin_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::Origin>() }
pub fn plan_preview_row(a0: Vec<(String, String,)>) -> oncesink::plan::Preview { oncesink::plan::Preview::Row(a0) }
pub fn plan_preview_delete(a0: Vec<(String, String,)>) -> oncesink::plan::Preview { oncesink::plan::Preview::Delete(a0) }
pub fn plan_preview(it: oncesink::plan::Preview) -> oncesink::plan::Preview { match it { oncesink::plan::Preview::Row(a0) => oncesink::plan::Preview::Row(a0), oncesink::plan::Preview::Delete(a0) => oncesink::plan::Preview::Delete(a0) } }
pub fn plan_preview_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::Preview>() }
pub fn plan_changes(it: oncesink::plan::Changes) {  }
pub fn plan_changes_truncate(a0: &oncesink::plan::Changes) -> Option<oncesink::plan::RecordPosition> { <oncesink::plan::Changes>::truncate(a0) }
pub fn plan_changes_merge<'s>(a0: &'s oncesink::plan::Changes) -> &'s oncesink::plan::MergeRules { <oncesink::plan::Changes>::merge(a0) }
pub fn plan_changes_is_one_each(a0: &oncesink::plan::Changes) -> bool { <oncesink::plan::Changes>::is_one_each(a0) }
pub fn plan_changes_changed_before_deletes<'s>(a0: &'s oncesink::plan::Changes) -> oncesink::plan::SelectedRows<'s> { <oncesink::plan::Changes>::changed_before_deletes(a0) }
pub fn plan_changes_in_order<'s>(a0: &'s oncesink::plan::Changes) -> impl Iterator<Item = (&'s oncesink::plan::RowGroup, usize,)> { <oncesink::plan::Changes>::in_order(a0) }
pub fn plan_changes_deletes<'s>(a0: &'s oncesink::plan::Changes) -> oncesink::plan::SelectedRows<'s> { <oncesink::plan::Changes>::deletes(a0) }
pub fn plan_changes_groups<'s>(a0: &'s oncesink::plan::Changes) -> impl Iterator<Item = oncesink::plan::SelectedRows<'s>> { <oncesink::plan::Changes>::groups(a0) }
pub fn plan_changes_updates<'s>(a0: &'s oncesink::plan::Changes) -> impl Iterator<Item = oncesink::plan::SelectedRows<'s>> { <oncesink::plan::Changes>::updates(a0) }
pub fn plan_changes_is_empty(a0: &oncesink::plan::Changes) -> bool { <oncesink::plan::Changes>::is_empty(a0) }
pub fn plan_changes_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::plan::Changes>() }
pub fn plan_recordposition(part: usize, offset: i64) -> oncesink::plan::RecordPosition { oncesink::plan::RecordPosition { part, offset } }
pub fn plan_recordposition_parts(it: oncesink::plan::RecordPosition) { let oncesink::plan::RecordPosition { part: _, offset: _ } = it; }
pub fn plan_recordposition_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::RecordPosition>() }
pub fn plan_selectedrows<'c>(group: &'c oncesink::plan::RowGroup, rows: &'c [usize], sources: &'c [Vec<oncesink::plan::RecordPosition>]) -> oncesink::plan::SelectedRows<'c> { oncesink::plan::SelectedRows { group, rows, sources } }
pub fn plan_selectedrows_parts<'c>(it: oncesink::plan::SelectedRows<'c>) { let oncesink::plan::SelectedRows { group: _, rows: _, sources: _ } = it; }
pub fn plan_selectedrows_cells<'c>(a0: &oncesink::plan::SelectedRows<'c>, a1: usize) -> oncesink::plan::EncodedCellIter<'c> { <oncesink::plan::SelectedRows<'c>>::cells(a0, a1) }
pub fn plan_selectedrows_len<'c>(a0: &oncesink::plan::SelectedRows<'c>) -> usize { <oncesink::plan::SelectedRows<'c>>::len(a0) }
pub fn plan_selectedrows_is_empty<'c>(a0: &oncesink::plan::SelectedRows<'c>) -> bool { <oncesink::plan::SelectedRows<'c>>::is_empty(a0) }
pub fn plan_selectedrows_is_clone<'c>() { fn is<T: Clone>() {} is::<oncesink::plan::SelectedRows<'c>>() }
pub fn plan_selectedrows_is_copy<'c>() { fn is<T: Copy>() {} is::<oncesink::plan::SelectedRows<'c>>() }
pub fn plan_selectedrows_is_debug<'c>() { fn is<T: Debug>() {} is::<oncesink::plan::SelectedRows<'c>>() }
pub fn plan_encodedbatch(targets: Vec<(usize, oncesink::plan::Changes,)>, written: oncesink::Written) -> oncesink::plan::EncodedBatch { oncesink::plan::EncodedBatch { targets, written } }
pub fn plan_encodedbatch_parts(it: oncesink::plan::EncodedBatch) { let oncesink::plan::EncodedBatch { targets: _, written: _ } = it; }
pub fn plan_encodedbatch_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::plan::EncodedBatch>() }
pub fn plan_topicmappings<T>(it: oncesink::plan::TopicMappings<T>) {  }
pub fn plan_topicmappings_add<T: oncesink::plan::Table>(a0: &mut oncesink::plan::TopicMappings<T>, a1: &str, a2: oncesink::plan::Mapping<T>) { <oncesink::plan::TopicMappings<T>>::add(a0, a1, a2) }
pub fn plan_topicmappings_of<'s, T: oncesink::plan::Table>(a0: &'s oncesink::plan::TopicMappings<T>, a1: &str) -> Option<&'s oncesink::plan::Mapping<T>> { <oncesink::plan::TopicMappings<T>>::of(a0, a1) }
pub fn plan_topicmappings_targets<'s, T: oncesink::plan::Table>(a0: &'s oncesink::plan::TopicMappings<T>) -> &'s [oncesink::plan::WriteTarget<T>] { <oncesink::plan::TopicMappings<T>>::targets(a0) }
pub fn plan_topicmappings_encode<T: oncesink::plan::Table>(a0: &oncesink::plan::TopicMappings<T>, a1: &oncesink::Batch) -> Result<oncesink::plan::EncodedBatch, oncesink::SinkError> { <oncesink::plan::TopicMappings<T>>::encode(a0, a1) }
pub fn plan_topicmappings_encode_same<T: oncesink::plan::Table>(a0: &oncesink::plan::TopicMappings<T>, a1: &oncesink::Batch, a2: &oncesink::plan::EqualKeys) -> Result<oncesink::plan::EncodedBatch, oncesink::SinkError> { <oncesink::plan::TopicMappings<T>>::encode_same(a0, a1, a2) }
pub fn plan_topicmappings_origin<T: oncesink::plan::Table>(a0: &oncesink::plan::TopicMappings<T>, a1: &str) -> Option<oncesink::plan::Origin> { <oncesink::plan::TopicMappings<T>>::origin(a0, a1) }
pub fn plan_topicmappings_account<T: oncesink::plan::Table>(a0: &oncesink::plan::TopicMappings<T>, a1: &str, a2: &[oncesink::Record<'_>]) -> Option<oncesink::plan::Account> { <oncesink::plan::TopicMappings<T>>::account(a0, a1, a2) }
pub fn plan_topicmappings_preview<T: oncesink::plan::Table>(a0: &oncesink::plan::TopicMappings<T>, a1: &oncesink::Record<'_>) -> Result<Option<oncesink::plan::Preview>, oncesink::SinkError> { <oncesink::plan::TopicMappings<T>>::preview(a0, a1) }
pub fn plan_topicmappings_previews<T: oncesink::plan::Table>(a0: &oncesink::plan::TopicMappings<T>, a1: &oncesink::Record<'_>) -> Result<Vec<(String, oncesink::plan::Preview,)>, oncesink::SinkError> { <oncesink::plan::TopicMappings<T>>::previews(a0, a1) }
pub fn plan_topicmappings_touches<T: oncesink::plan::Table>(a0: &oncesink::plan::TopicMappings<T>, a1: &oncesink::Record<'_>) -> oncesink::Touches { <oncesink::plan::TopicMappings<T>>::touches(a0, a1) }
pub fn plan_topicmappings_outlook<T: oncesink::plan::Table>(a0: &oncesink::plan::TopicMappings<T>, a1: &str, a2: &[&str]) -> Option<oncesink::plan::MappingSummary> { <oncesink::plan::TopicMappings<T>>::outlook(a0, a1, a2) }
pub fn plan_topicmappings_is_debug<T: Debug>() { fn is<T: Debug>() {} is::<oncesink::plan::TopicMappings<T>>() }
pub fn plan_topicmappings_is_default<T>() { fn is<T: Default>() {} is::<oncesink::plan::TopicMappings<T>>() }
pub fn plan_writetarget<T>(table: Arc<T>, mode: oncesink::plan::Mode, key: Vec<usize>) -> oncesink::plan::WriteTarget<T> { oncesink::plan::WriteTarget { table, mode, key } }
pub fn plan_writetarget_parts<T>(it: oncesink::plan::WriteTarget<T>) { let oncesink::plan::WriteTarget { table: _, mode: _, key: _ } = it; }
pub fn plan_writetarget_key_of<T: oncesink::plan::Table>(a0: &oncesink::plan::WriteTarget<T>, a1: &oncesink::plan::RowGroup, a2: usize, a3: &mut Vec<u8>) { <oncesink::plan::WriteTarget<T>>::key_of(a0, a1, a2, a3) }
pub fn plan_writetarget_is_debug<T: Debug>() { fn is<T: Debug>() {} is::<oncesink::plan::WriteTarget<T>>() }
pub fn plan_missing_rows<'r>(a0: &oncesink::Batch, a1: &str, a2: impl Iterator<Item = &'r oncesink::plan::RecordPosition>) -> Vec<oncesink::BadRecord> { oncesink::plan::missing_rows(a0, a1, a2) }
pub fn plan_none_unmatched<'r>(a0: &oncesink::Batch, a1: impl Iterator<Item = &'r oncesink::plan::RecordPosition>) -> Result<(), oncesink::SinkError> { oncesink::plan::none_unmatched(a0, a1) }
pub fn plan_equalkeys(it: oncesink::plan::EqualKeys) {  }
pub fn plan_equalkeys_add(a0: &mut oncesink::plan::EqualKeys, a1: usize, a2: &[u8], a3: &[u8]) { <oncesink::plan::EqualKeys>::add(a0, a1, a2, a3) }
pub fn plan_equalkeys_is_empty(a0: &oncesink::plan::EqualKeys) -> bool { <oncesink::plan::EqualKeys>::is_empty(a0) }
pub fn plan_equalkeys_is() { fn is<T: Debug + Default + Send + Sync>() {} is::<oncesink::plan::EqualKeys>() }
pub fn plan_mergerules(it: oncesink::plan::MergeRules) { let _: Vec<usize> = it.sums; let _: Option<usize> = it.version; }
pub fn plan_mergerules_version_among(a0: &oncesink::plan::MergeRules, a1: &[usize]) -> Option<usize> { <oncesink::plan::MergeRules>::version_among(a0, a1) }
pub fn plan_mergerules_is() { fn is<T: Clone + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::MergeRules>() }
pub fn plan_encodedcelliter<'g>(it: oncesink::plan::EncodedCellIter<'g>) {  }
pub fn plan_encodedcelliter_is_clone<'g>() { fn is<T: Clone>() {} is::<oncesink::plan::EncodedCellIter<'g>>() }
pub fn plan_encodedcelliter_is_debug<'g>() { fn is<T: Debug>() {} is::<oncesink::plan::EncodedCellIter<'g>>() }
pub fn plan_encodedcelliter_is_iterator<'g>() { fn is<T: Iterator>() {} is::<oncesink::plan::EncodedCellIter<'g>>() }
pub fn plan_rowgroup(it: oncesink::plan::RowGroup) { let _: Vec<usize> = it.columns; }
pub fn plan_rowgroup_len(a0: &oncesink::plan::RowGroup) -> usize { <oncesink::plan::RowGroup>::len(a0) }
pub fn plan_rowgroup_is_empty(a0: &oncesink::plan::RowGroup) -> bool { <oncesink::plan::RowGroup>::is_empty(a0) }
pub fn plan_rowgroup_bytes<'s>(a0: &'s oncesink::plan::RowGroup) -> &'s [u8] { <oncesink::plan::RowGroup>::bytes(a0) }
pub fn plan_rowgroup_row<'s>(a0: &'s oncesink::plan::RowGroup, a1: usize) -> &'s [u8] { <oncesink::plan::RowGroup>::row(a0, a1) }
pub fn plan_rowgroup_cells<'s>(a0: &'s oncesink::plan::RowGroup, a1: usize) -> oncesink::plan::EncodedCellIter<'s> { <oncesink::plan::RowGroup>::cells(a0, a1) }
pub fn plan_rowgroup_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::plan::RowGroup>() }
pub fn plan_rowgroups(it: oncesink::plan::RowGroups) {  }
pub fn plan_rowgroups_groups<'s>(a0: &'s oncesink::plan::RowGroups) -> &'s [oncesink::plan::RowGroup] { <oncesink::plan::RowGroups>::groups(a0) }
pub fn plan_rowgroups_is() { fn is<T: Debug + Default + Send + Sync>() {} is::<oncesink::plan::RowGroups>() }
pub fn plan_rowposition(group: usize, row: usize) -> oncesink::plan::RowPosition { oncesink::plan::RowPosition { group, row } }
pub fn plan_rowposition_parts(it: oncesink::plan::RowPosition) { let oncesink::plan::RowPosition { group: _, row: _ } = it; }
pub fn plan_rowposition_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::RowPosition>() }
pub fn plan_columnconfig(from: Option<oncesink::plan::ColumnFrom>, reading: Option<oncesink::value::ValueInterpretation>) -> oncesink::plan::ColumnConfig { oncesink::plan::ColumnConfig { from, reading } }
pub fn plan_columnconfig_parts(it: oncesink::plan::ColumnConfig) { let oncesink::plan::ColumnConfig { from: _, reading: _ } = it; }
pub fn plan_columnconfig_is() { fn is<T: Clone + Debug + PartialEq + Send + Sync + serde::de::DeserializeOwned>() {} is::<oncesink::plan::ColumnConfig>() }
pub fn plan_columnfrom_path(a0: oncesink::plan::Path) -> oncesink::plan::ColumnFrom { oncesink::plan::ColumnFrom::Path(a0) }
pub fn plan_columnfrom_constant(a0: String) -> oncesink::plan::ColumnFrom { oncesink::plan::ColumnFrom::Constant(a0) }
pub fn plan_columnfrom(it: oncesink::plan::ColumnFrom) -> oncesink::plan::ColumnFrom { match it { oncesink::plan::ColumnFrom::Path(a0) => oncesink::plan::ColumnFrom::Path(a0), oncesink::plan::ColumnFrom::Constant(a0) => oncesink::plan::ColumnFrom::Constant(a0) } }
pub fn plan_columnfrom_is() { fn is<T: Clone + Debug + PartialEq + Send + Sync>() {} is::<oncesink::plan::ColumnFrom>() }
pub fn plan_config(table: oncesink::plan::TableConfig, tables: BTreeMap<String, oncesink::plan::TableConfig>) -> oncesink::plan::Config { oncesink::plan::Config { table, tables } }
pub fn plan_config_parts(it: oncesink::plan::Config) { let oncesink::plan::Config { table: _, tables: _ } = it; }
pub fn plan_config_of<'s>(a0: &'s oncesink::plan::Config, a1: &str) -> &'s oncesink::plan::TableConfig { <oncesink::plan::Config>::of(a0, a1) }
pub fn plan_config_section(a0: &oncesink::plan::Config, a1: &str) -> String { <oncesink::plan::Config>::section(a0, a1) }
pub fn plan_config_is() { fn is<T: Clone + Debug + Default + Send + Sync + oncesink::plan::TableSinkConfig + serde::de::DeserializeOwned>() {} is::<oncesink::plan::Config>() }
pub fn plan_keyfrom(it: oncesink::plan::KeyFrom) -> oncesink::plan::KeyFrom { match it { oncesink::plan::KeyFrom::Key => oncesink::plan::KeyFrom::Key, oncesink::plan::KeyFrom::Value => oncesink::plan::KeyFrom::Value } }
pub fn plan_keyfrom_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned>() {} is::<oncesink::plan::KeyFrom>() }
pub fn plan_tableconfig(table: Option<String>, mode: oncesink::plan::Mode, key: Vec<String>, accept_unique_indexes: Vec<String>, key_from: Option<oncesink::plan::KeyFrom>, delete: Option<oncesink::plan::TombstoneAction>, unknown_fields: oncesink::plan::UnknownFields, zone: Option<String>, by_name: Option<bool>, columns: BTreeMap<String, oncesink::plan::ColumnConfig>) -> oncesink::plan::TableConfig { oncesink::plan::TableConfig { table, mode, key, accept_unique_indexes, key_from, delete, unknown_fields, zone, by_name, columns } }
pub fn plan_tableconfig_parts(it: oncesink::plan::TableConfig) { let oncesink::plan::TableConfig { table: _, mode: _, key: _, accept_unique_indexes: _, key_from: _, delete: _, unknown_fields: _, zone: _, by_name: _, columns: _ } = it; }
pub fn plan_tableconfig_is() { fn is<T: Clone + Debug + Default + Send + Sync + TryFrom<oncesink::plan::TableMappingSection> + serde::de::DeserializeOwned>() {} is::<oncesink::plan::TableConfig>() }
pub fn plan_tombstoneaction(it: oncesink::plan::TombstoneAction) -> oncesink::plan::TombstoneAction { match it { oncesink::plan::TombstoneAction::None => oncesink::plan::TombstoneAction::None, oncesink::plan::TombstoneAction::Tombstone => oncesink::plan::TombstoneAction::Tombstone } }
pub fn plan_tombstoneaction_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned>() {} is::<oncesink::plan::TombstoneAction>() }
pub fn plan_unknownfields_column(a0: String) -> oncesink::plan::UnknownFields { oncesink::plan::UnknownFields::Column(a0) }
pub fn plan_unknownfields(it: oncesink::plan::UnknownFields) -> oncesink::plan::UnknownFields { match it { oncesink::plan::UnknownFields::Error => oncesink::plan::UnknownFields::Error, oncesink::plan::UnknownFields::Ignore => oncesink::plan::UnknownFields::Ignore, oncesink::plan::UnknownFields::Column(a0) => oncesink::plan::UnknownFields::Column(a0) } }
pub fn plan_unknownfields_is() { fn is<T: Clone + Debug + Default + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned>() {} is::<oncesink::plan::UnknownFields>() }
pub fn plan_tablename(schema: Option<String>, table: String) -> oncesink::plan::TableName { oncesink::plan::TableName { schema, table } }
pub fn plan_tablename_parts(it: oncesink::plan::TableName) { let oncesink::plan::TableName { schema: _, table: _ } = it; }
pub fn plan_tablename_display(a0: &oncesink::plan::TableName) -> String { <oncesink::plan::TableName>::display(a0) }
pub fn plan_tablename_is() { fn is<T: Clone + Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::plan::TableName>() }
pub fn plan_expand(a0: &str, a1: &str) -> Result<oncesink::plan::TableName, String> { oncesink::plan::expand(a0, a1) }
pub fn plan_configuredtablemappings(it: oncesink::plan::ConfiguredTableMappings) {  }
pub fn plan_configuredtablemappings_manage_tables(a0: &oncesink::plan::ConfiguredTableMappings) -> bool { <oncesink::plan::ConfiguredTableMappings>::manage_tables(a0) }
pub fn plan_configuredtablemappings_is() { fn is<T: Clone + Debug + Default + Send + Sync + oncesink::plan::TableSinkConfig + serde::de::DeserializeOwned>() {} is::<oncesink::plan::ConfiguredTableMappings>() }
pub fn plan_tablemappingsection(it: oncesink::plan::TableMappingSection) {  }
pub fn plan_tablemappingsection_mode(a0: &oncesink::plan::TableMappingSection) -> oncesink::plan::Mode { <oncesink::plan::TableMappingSection>::mode(a0) }
pub fn plan_tablemappingsection_key<'s>(a0: &'s oncesink::plan::TableMappingSection) -> &'s [String] { <oncesink::plan::TableMappingSection>::key(a0) }
pub fn plan_tablemappingsection_deletes(a0: &oncesink::plan::TableMappingSection) -> bool { <oncesink::plan::TableMappingSection>::deletes(a0) }
pub fn plan_tablemappingsection_is() { fn is<T: Clone + Debug + Default + From<&'static oncesink::plan::TableConfig> + Send + Sync + serde::de::DeserializeOwned>() {} is::<oncesink::plan::TableMappingSection>() }
impl oncesink::plan::TableSinkConfig for Own {
    fn sections(&self, _1: &str) -> Vec<(String, oncesink::plan::TableMappingSection,)> { panic!() }
}
pub fn plan_check_schema_files(a0: &oncesink::schemas::Schemas) -> Result<(), String> { oncesink::plan::check_schema_files(a0) }

// oncesink::plan::capability
pub const fn plan_capability_as_key(a0: oncesink::plan::capability::Class) -> oncesink::plan::capability::CapabilityRow { oncesink::plan::capability::as_key(a0) }
pub const fn plan_capability_mode(a0: oncesink::plan::Mode) -> oncesink::plan::capability::CapabilityRow { oncesink::plan::capability::mode(a0) }
pub const fn plan_capability_option(a0: oncesink::config::OptionalFeature) -> oncesink::plan::capability::CapabilityRow { oncesink::plan::capability::option(a0) }
pub const fn plan_capability_rules(a0: oncesink::plan::Mode) -> oncesink::plan::capability::WriteModeRules { oncesink::plan::capability::rules(a0) }
pub const fn plan_capability_written(a0: oncesink::plan::capability::Class) -> oncesink::plan::capability::CapabilityRow { oncesink::plan::capability::written(a0) }
pub use oncesink::plan::capability::ONE_WRITER as path_oncesink_plan_capability_one_writer;
pub use oncesink::plan::capability::OptionalFeature as path_oncesink_plan_capability_optionalfeature;
pub fn plan_capability_target(it: oncesink::plan::capability::Target) -> oncesink::plan::capability::Target { match it { oncesink::plan::capability::Target::Postgres => oncesink::plan::capability::Target::Postgres, oncesink::plan::capability::Target::Mysql => oncesink::plan::capability::Target::Mysql, oncesink::plan::capability::Target::Sqlite => oncesink::plan::capability::Target::Sqlite } }
pub const PLAN_CAPABILITY_TARGET_ALL: &'static [oncesink::plan::capability::Target] = <oncesink::plan::capability::Target>::ALL;
pub const fn plan_capability_target_kind(a0: oncesink::plan::capability::Target) -> &'static str { <oncesink::plan::capability::Target>::kind(a0) }
pub const fn plan_capability_target_name(a0: oncesink::plan::capability::Target) -> &'static str { <oncesink::plan::capability::Target>::name(a0) }
pub fn plan_capability_target_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::plan::capability::Target>() }
pub fn plan_capability_support_with(a0: &'static str) -> oncesink::plan::capability::Support { oncesink::plan::capability::Support::With(a0) }
pub fn plan_capability_support_no(a0: &'static str) -> oncesink::plan::capability::Support { oncesink::plan::capability::Support::No(a0) }
pub fn plan_capability_support_absent(a0: &'static str) -> oncesink::plan::capability::Support { oncesink::plan::capability::Support::Absent(a0) }
pub fn plan_capability_support(it: oncesink::plan::capability::Support) -> oncesink::plan::capability::Support { match it { oncesink::plan::capability::Support::Yes => oncesink::plan::capability::Support::Yes, oncesink::plan::capability::Support::With(a0) => oncesink::plan::capability::Support::With(a0), oncesink::plan::capability::Support::No(a0) => oncesink::plan::capability::Support::No(a0), oncesink::plan::capability::Support::Absent(a0) => oncesink::plan::capability::Support::Absent(a0) } }
pub const fn plan_capability_support_refusal(a0: oncesink::plan::capability::Support) -> Option<&'static str> { <oncesink::plan::capability::Support>::refusal(a0) }
pub const fn plan_capability_support_holds(a0: oncesink::plan::capability::Support) -> bool { <oncesink::plan::capability::Support>::holds(a0) }
pub fn plan_capability_support_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::capability::Support>() }
pub fn plan_capability_capabilityrow(it: oncesink::plan::capability::CapabilityRow) {  }
pub const fn plan_capability_capabilityrow_on(a0: oncesink::plan::capability::CapabilityRow, a1: oncesink::plan::capability::Target) -> oncesink::plan::capability::Support { <oncesink::plan::capability::CapabilityRow>::on(a0, a1) }
pub fn plan_capability_capabilityrow_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::capability::CapabilityRow>() }
pub fn plan_capability_class(it: oncesink::plan::capability::Class) -> oncesink::plan::capability::Class { match it { oncesink::plan::capability::Class::Integer => oncesink::plan::capability::Class::Integer, oncesink::plan::capability::Class::Unsigned => oncesink::plan::capability::Class::Unsigned, oncesink::plan::capability::Class::Decimal => oncesink::plan::capability::Class::Decimal, oncesink::plan::capability::Class::Float => oncesink::plan::capability::Class::Float, oncesink::plan::capability::Class::Boolean => oncesink::plan::capability::Class::Boolean, oncesink::plan::capability::Class::Text => oncesink::plan::capability::Class::Text, oncesink::plan::capability::Class::FoldedText => oncesink::plan::capability::Class::FoldedText, oncesink::plan::capability::Class::Enum => oncesink::plan::capability::Class::Enum, oncesink::plan::capability::Class::Set => oncesink::plan::capability::Class::Set, oncesink::plan::capability::Class::Uuid => oncesink::plan::capability::Class::Uuid, oncesink::plan::capability::Class::Bytes => oncesink::plan::capability::Class::Bytes, oncesink::plan::capability::Class::Bits => oncesink::plan::capability::Class::Bits, oncesink::plan::capability::Class::Json => oncesink::plan::capability::Class::Json, oncesink::plan::capability::Class::Date => oncesink::plan::capability::Class::Date, oncesink::plan::capability::Class::TimeOfDay => oncesink::plan::capability::Class::TimeOfDay, oncesink::plan::capability::Class::TimeWithOffset => oncesink::plan::capability::Class::TimeWithOffset, oncesink::plan::capability::Class::WallTime => oncesink::plan::capability::Class::WallTime, oncesink::plan::capability::Class::Instant => oncesink::plan::capability::Class::Instant, oncesink::plan::capability::Class::Year => oncesink::plan::capability::Class::Year, oncesink::plan::capability::Class::Interval => oncesink::plan::capability::Class::Interval, oncesink::plan::capability::Class::Network => oncesink::plan::capability::Class::Network, oncesink::plan::capability::Class::Array => oncesink::plan::capability::Class::Array, oncesink::plan::capability::Class::Domain => oncesink::plan::capability::Class::Domain, oncesink::plan::capability::Class::Untyped => oncesink::plan::capability::Class::Untyped, oncesink::plan::capability::Class::Money => oncesink::plan::capability::Class::Money, oncesink::plan::capability::Class::Xml => oncesink::plan::capability::Class::Xml, oncesink::plan::capability::Class::Range => oncesink::plan::capability::Class::Range, oncesink::plan::capability::Class::Geometry => oncesink::plan::capability::Class::Geometry, oncesink::plan::capability::Class::Search => oncesink::plan::capability::Class::Search, oncesink::plan::capability::Class::Misread => oncesink::plan::capability::Class::Misread } }
pub const PLAN_CAPABILITY_CLASS_ALL: &'static [oncesink::plan::capability::Class] = <oncesink::plan::capability::Class>::ALL;
pub const fn plan_capability_class_name(a0: oncesink::plan::capability::Class) -> &'static str { <oncesink::plan::capability::Class>::name(a0) }
pub fn plan_capability_class_types(a0: oncesink::plan::capability::Class, a1: oncesink::plan::capability::Target) -> &'static [&'static str] { <oncesink::plan::capability::Class>::types(a0, a1) }
pub fn plan_capability_class_refused(a0: oncesink::plan::capability::Target, a1: &str) -> Option<oncesink::plan::capability::Class> { <oncesink::plan::capability::Class>::refused(a0, a1) }
pub fn plan_capability_class_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::plan::capability::Class>() }
pub fn plan_capability_optionrule(it: oncesink::plan::capability::OptionRule) -> oncesink::plan::capability::OptionRule { match it { oncesink::plan::capability::OptionRule::Must => oncesink::plan::capability::OptionRule::Must, oncesink::plan::capability::OptionRule::May => oncesink::plan::capability::OptionRule::May, oncesink::plan::capability::OptionRule::Not => oncesink::plan::capability::OptionRule::Not } }
pub fn plan_capability_optionrule_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::capability::OptionRule>() }
pub fn plan_capability_writemoderules(key: oncesink::plan::capability::OptionRule, delete: oncesink::plan::capability::OptionRule, tombstone: oncesink::plan::capability::OptionRule, accept_unique_indexes: oncesink::plan::capability::OptionRule, folds: bool) -> oncesink::plan::capability::WriteModeRules { oncesink::plan::capability::WriteModeRules { key, delete, tombstone, accept_unique_indexes, folds } }
pub fn plan_capability_writemoderules_parts(it: oncesink::plan::capability::WriteModeRules) { let oncesink::plan::capability::WriteModeRules { key: _, delete: _, tombstone: _, accept_unique_indexes: _, folds: _ } = it; }
pub fn plan_capability_writemoderules_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::capability::WriteModeRules>() }
pub fn plan_mapping<T>(it: oncesink::plan::Mapping<T>) { let _: Arc<T> = it.table; let _: oncesink::plan::Mode = it.mode; let _: Vec<usize> = it.key; }
pub fn plan_mapping_compile<T: oncesink::plan::Table>(a0: &oncesink::plan::TableConfig, a1: Arc<T>) -> Result<oncesink::plan::Mapping<T>, String> { <oncesink::plan::Mapping<T>>::compile(a0, a1) }
pub fn plan_mapping_of<T: oncesink::plan::Table>(a0: oncesink::plan::TableMappingSection, a1: Arc<T>) -> Result<oncesink::plan::Mapping<T>, String> { <oncesink::plan::Mapping<T>>::of(a0, a1) }
pub fn plan_mapping_is_debug<T: Debug>() { fn is<T: Debug>() {} is::<oncesink::plan::Mapping<T>>() }
pub fn plan_acceptedvaluekind(it: oncesink::plan::AcceptedValueKind) -> oncesink::plan::AcceptedValueKind { match it { oncesink::plan::AcceptedValueKind::Plain => oncesink::plan::AcceptedValueKind::Plain, oncesink::plan::AcceptedValueKind::Time => oncesink::plan::AcceptedValueKind::Time, oncesink::plan::AcceptedValueKind::Text => oncesink::plan::AcceptedValueKind::Text, oncesink::plan::AcceptedValueKind::Bytes => oncesink::plan::AcceptedValueKind::Bytes, oncesink::plan::AcceptedValueKind::Json => oncesink::plan::AcceptedValueKind::Json, oncesink::plan::AcceptedValueKind::Unsupported => oncesink::plan::AcceptedValueKind::Unsupported, oncesink::plan::AcceptedValueKind::Generated => oncesink::plan::AcceptedValueKind::Generated } }
pub fn plan_acceptedvaluekind_allows(a0: oncesink::plan::AcceptedValueKind, a1: oncesink::value::ValueInterpretation) -> bool { <oncesink::plan::AcceptedValueKind>::allows(a0, a1) }
pub fn plan_acceptedvaluekind_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::AcceptedValueKind>() }
pub fn plan_cell_json<'v>(a0: &'v str) -> oncesink::plan::Cell<'v> { oncesink::plan::Cell::Json(a0) }
pub fn plan_cell_bytes<'v>(a0: &'v [u8]) -> oncesink::plan::Cell<'v> { oncesink::plan::Cell::Bytes(a0) }
pub fn plan_cell<'v>(it: oncesink::plan::Cell<'v>) -> oncesink::plan::Cell<'v> { match it { oncesink::plan::Cell::Json(a0) => oncesink::plan::Cell::Json(a0), oncesink::plan::Cell::Bytes(a0) => oncesink::plan::Cell::Bytes(a0) } }
pub fn plan_cell_is_clone<'v>() { fn is<T: Clone>() {} is::<oncesink::plan::Cell<'v>>() }
pub fn plan_cell_is_copy<'v>() { fn is<T: Copy>() {} is::<oncesink::plan::Cell<'v>>() }
pub fn plan_cell_is_debug<'v>() { fn is<T: Debug>() {} is::<oncesink::plan::Cell<'v>>() }
pub fn plan_cell_is_partialeq<'v>() { fn is<T: PartialEq>() {} is::<oncesink::plan::Cell<'v>>() }
pub fn plan_cell_is_eq<'v>() { fn is<T: Eq>() {} is::<oncesink::plan::Cell<'v>>() }
pub fn plan_column(name: String, type_name: String, takes: oncesink::plan::AcceptedValueKind, not_null: bool, required: bool, insert_only: bool, insertable: bool, updatable: bool) -> oncesink::plan::Column { oncesink::plan::Column { name, type_name, takes, not_null, required, insert_only, insertable, updatable } }
pub fn plan_column_parts(it: oncesink::plan::Column) { let oncesink::plan::Column { name: _, type_name: _, takes: _, not_null: _, required: _, insert_only: _, insertable: _, updatable: _ } = it; }
pub fn plan_column_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::plan::Column>() }
pub fn plan_columntypedetail(it: oncesink::plan::ColumnTypeDetail) { let _: Option<oncesink::plan::capability::Class> = it.element; let _: u8 = it.digits; let _: bool = it.is_single; let _: bool = it.is_varying; let _: bool = it.is_parsed; let _: bool = it.is_sent_as_text; let _: u32 = it.bits; let _: Option<i64> = it.scale; }
pub fn plan_columntypedetail_is() { fn is<T: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::ColumnTypeDetail>() }
pub fn plan_nonfinite(it: oncesink::plan::NonFinite) -> oncesink::plan::NonFinite { match it { oncesink::plan::NonFinite::Infinity => oncesink::plan::NonFinite::Infinity, oncesink::plan::NonFinite::MinusInfinity => oncesink::plan::NonFinite::MinusInfinity, oncesink::plan::NonFinite::NaN => oncesink::plan::NonFinite::NaN } }
pub fn plan_nonfinite_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::NonFinite>() }
impl oncesink::plan::Table for Own {
    fn display(&self) -> String { panic!() }
    fn sql(&self) -> String { panic!() }
    fn quoted(&self, _1: &str) -> String { panic!() }
    fn columns(&self) -> &[oncesink::plan::Column] { panic!() }
    fn target(&self) -> Option<oncesink::plan::capability::Target> { panic!() }
    fn class(&self, _1: usize) -> Option<oncesink::plan::capability::Class> { panic!() }
    fn encode(&self, _1: usize, _2: oncesink::plan::Cell<'_>, _3: &oncesink::value::ColumnReadOptions, _4: &mut Vec<u8>) -> Result<(), oncesink::value::ConversionError> { panic!() }
    fn encode_typed(&self, _1: usize, _2: oncesink::plan::TypedValue<'_>, _3: &mut Vec<u8>) -> bool { panic!() }
    fn detail(&self, _1: usize) -> oncesink::plan::ColumnTypeDetail { panic!() }
    fn non_finite(&self, _1: usize, _2: oncesink::plan::NonFinite) -> Option<Vec<u8>> { panic!() }
    fn primary_key(&self) -> Vec<String> { panic!() }
    fn knows_equal_keys(&self, _1: usize) -> bool { panic!() }
    fn refuses_sums(&self, _1: usize) -> Option<&'static str> { panic!() }
    fn key_form(&self, _1: usize, _2: &[u8], _3: &mut Vec<u8>) { panic!() }
    fn check_key(&self, _1: &[usize]) -> Result<(), String> { panic!() }
    fn check_accepted(&self, _1: oncesink::plan::Mode, _2: &[usize], _3: &[String]) -> Result<(), String> { panic!() }
    fn deletes_reach_other_rows(&self) -> bool { panic!() }
    fn json_types(&self) -> &'static str { panic!() }
    fn grant(&self, _1: &str) -> Option<String> { panic!() }
    fn sql_state(&self, _1: oncesink::Reason) -> Option<&'static str> { panic!() }
}
pub fn plan_mode(it: oncesink::plan::Mode) -> oncesink::plan::Mode { match it { oncesink::plan::Mode::Insert => oncesink::plan::Mode::Insert, oncesink::plan::Mode::Upsert => oncesink::plan::Mode::Upsert, oncesink::plan::Mode::Update => oncesink::plan::Mode::Update, oncesink::plan::Mode::InsertIgnore => oncesink::plan::Mode::InsertIgnore } }
pub const PLAN_MODE_ALL: &'static [oncesink::plan::Mode] = <oncesink::plan::Mode>::ALL;
pub const fn plan_mode_name(a0: oncesink::plan::Mode) -> &'static str { <oncesink::plan::Mode>::name(a0) }
pub const fn plan_mode_folds(a0: oncesink::plan::Mode) -> bool { <oncesink::plan::Mode>::folds(a0) }
pub fn plan_mode_is() { fn is<T: Clone + Copy + Debug + Default + Eq + Hash + PartialEq + Send + Sync + serde::de::DeserializeOwned>() {} is::<oncesink::plan::Mode>() }

// oncesink::plan::quote
pub fn plan_quote_identifier(a0: &str) -> String { oncesink::plan::quote::identifier(a0) }
pub fn plan_quote_list<'a>(a0: impl IntoIterator<Item = &'a str>) -> String { oncesink::plan::quote::list(a0) }
pub fn plan_typedvalue_bool<'v>(a0: bool) -> oncesink::plan::TypedValue<'v> { oncesink::plan::TypedValue::Bool(a0) }
pub fn plan_typedvalue_int<'v>(a0: i64) -> oncesink::plan::TypedValue<'v> { oncesink::plan::TypedValue::Int(a0) }
pub fn plan_typedvalue_uint<'v>(a0: u64) -> oncesink::plan::TypedValue<'v> { oncesink::plan::TypedValue::Uint(a0) }
pub fn plan_typedvalue_float<'v>(a0: f32) -> oncesink::plan::TypedValue<'v> { oncesink::plan::TypedValue::Float(a0) }
pub fn plan_typedvalue_double<'v>(a0: f64) -> oncesink::plan::TypedValue<'v> { oncesink::plan::TypedValue::Double(a0) }
pub fn plan_typedvalue_decimal<'v>(a0: oncesink::value::ScaledDecimal) -> oncesink::plan::TypedValue<'v> { oncesink::plan::TypedValue::Decimal(a0) }
pub fn plan_typedvalue_text<'v>(a0: &'v str) -> oncesink::plan::TypedValue<'v> { oncesink::plan::TypedValue::Text(a0) }
pub fn plan_typedvalue_bytes<'v>(a0: &'v [u8]) -> oncesink::plan::TypedValue<'v> { oncesink::plan::TypedValue::Bytes(a0) }
pub fn plan_typedvalue_day<'v>(a0: i64) -> oncesink::plan::TypedValue<'v> { oncesink::plan::TypedValue::Day(a0) }
pub fn plan_typedvalue_timeofday<'v>(a0: i64) -> oncesink::plan::TypedValue<'v> { oncesink::plan::TypedValue::TimeOfDay(a0) }
pub fn plan_typedvalue_wall<'v>(a0: i64) -> oncesink::plan::TypedValue<'v> { oncesink::plan::TypedValue::Wall(a0) }
pub fn plan_typedvalue_instant<'v>(a0: i64) -> oncesink::plan::TypedValue<'v> { oncesink::plan::TypedValue::Instant(a0) }
pub fn plan_typedvalue<'v>(it: oncesink::plan::TypedValue<'v>) -> oncesink::plan::TypedValue<'v> { match it { oncesink::plan::TypedValue::Bool(a0) => oncesink::plan::TypedValue::Bool(a0), oncesink::plan::TypedValue::Int(a0) => oncesink::plan::TypedValue::Int(a0), oncesink::plan::TypedValue::Uint(a0) => oncesink::plan::TypedValue::Uint(a0), oncesink::plan::TypedValue::Float(a0) => oncesink::plan::TypedValue::Float(a0), oncesink::plan::TypedValue::Double(a0) => oncesink::plan::TypedValue::Double(a0), oncesink::plan::TypedValue::Decimal(a0) => oncesink::plan::TypedValue::Decimal(a0), oncesink::plan::TypedValue::Text(a0) => oncesink::plan::TypedValue::Text(a0), oncesink::plan::TypedValue::Bytes(a0) => oncesink::plan::TypedValue::Bytes(a0), oncesink::plan::TypedValue::Day(a0) => oncesink::plan::TypedValue::Day(a0), oncesink::plan::TypedValue::TimeOfDay(a0) => oncesink::plan::TypedValue::TimeOfDay(a0), oncesink::plan::TypedValue::Wall(a0) => oncesink::plan::TypedValue::Wall(a0), oncesink::plan::TypedValue::Instant(a0) => oncesink::plan::TypedValue::Instant(a0), other => other } }
pub fn plan_typedvalue_is_clone<'v>() { fn is<T: Clone>() {} is::<oncesink::plan::TypedValue<'v>>() }
pub fn plan_typedvalue_is_copy<'v>() { fn is<T: Copy>() {} is::<oncesink::plan::TypedValue<'v>>() }
pub fn plan_typedvalue_is_debug<'v>() { fn is<T: Debug>() {} is::<oncesink::plan::TypedValue<'v>>() }
pub fn plan_typedvalue_is_partialeq<'v>() { fn is<T: PartialEq>() {} is::<oncesink::plan::TypedValue<'v>>() }

// oncesink::value

// oncesink::value::time_text
pub fn value_time_text_date(a0: i64, a1: &mut Vec<u8>) -> Option<()> { oncesink::value::time_text::date(a0, a1) }
pub fn value_time_text_time_of_day(a0: i64, a1: u8, a2: &mut Vec<u8>) { oncesink::value::time_text::time_of_day(a0, a1, a2) }
pub fn value_time_text_date_and_time(a0: i64, a1: u8, a2: u8, a3: &mut Vec<u8>) -> Option<()> { oncesink::value::time_text::date_and_time(a0, a1, a2, a3) }
pub fn value_decimal<'t>(it: oncesink::value::Decimal<'t>) { let _: bool = it.negative; }
pub fn value_decimal_parse<'t>(a0: &'t str) -> Option<oncesink::value::Decimal<'t>> { <oncesink::value::Decimal<'t>>::parse(a0) }
pub fn value_decimal_is_zero<'t>(a0: &oncesink::value::Decimal<'t>) -> bool { <oncesink::value::Decimal<'t>>::is_zero(a0) }
pub fn value_decimal_integer_digits<'t>(a0: &oncesink::value::Decimal<'t>) -> Option<i64> { <oncesink::value::Decimal<'t>>::integer_digits(a0) }
pub fn value_decimal_fraction_digits<'t>(a0: &oncesink::value::Decimal<'t>) -> Option<i64> { <oncesink::value::Decimal<'t>>::fraction_digits(a0) }
pub fn value_decimal_written_scale<'t>(a0: &oncesink::value::Decimal<'t>) -> i64 { <oncesink::value::Decimal<'t>>::written_scale(a0) }
pub fn value_decimal_within<'t>(a0: &oncesink::value::Decimal<'t>, a1: i64, a2: i64) -> Result<(), oncesink::value::ConversionError> { <oncesink::value::Decimal<'t>>::within(a0, a1, a2) }
pub fn value_decimal_digit<'t>(a0: &oncesink::value::Decimal<'t>, a1: i64) -> u8 { <oncesink::value::Decimal<'t>>::digit(a0, a1) }
pub fn value_decimal_is_clone<'t>() { fn is<T: Clone>() {} is::<oncesink::value::Decimal<'t>>() }
pub fn value_decimal_is_copy<'t>() { fn is<T: Copy>() {} is::<oncesink::value::Decimal<'t>>() }
pub fn value_decimal_is_debug<'t>() { fn is<T: Debug>() {} is::<oncesink::value::Decimal<'t>>() }
pub fn value_decimal_is() { fn is<T: PartialEq>() {} is::<oncesink::value::Decimal<'_>>() }
pub fn value_epochunit(it: oncesink::value::EpochUnit) -> oncesink::value::EpochUnit { match it { oncesink::value::EpochUnit::Seconds => oncesink::value::EpochUnit::Seconds, oncesink::value::EpochUnit::Milliseconds => oncesink::value::EpochUnit::Milliseconds, oncesink::value::EpochUnit::Microseconds => oncesink::value::EpochUnit::Microseconds, oncesink::value::EpochUnit::Nanoseconds => oncesink::value::EpochUnit::Nanoseconds, oncesink::value::EpochUnit::Days => oncesink::value::EpochUnit::Days } }
pub fn value_epochunit_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::value::EpochUnit>() }
pub fn value_double(a0: &str) -> Result<f64, oncesink::value::ConversionError> { oncesink::value::double(a0) }
pub fn value_real(a0: &str) -> Result<f32, oncesink::value::ConversionError> { oncesink::value::real(a0) }
pub fn value_integer<T: TryFrom<i128>>(a0: &str) -> Result<T, oncesink::value::ConversionError> { oncesink::value::integer::<T>(a0) }
pub fn value_scaleddecimal(it: oncesink::value::ScaledDecimal) {  }
pub fn value_scaleddecimal_new(a0: i64, a1: i32) -> Option<oncesink::value::ScaledDecimal> { <oncesink::value::ScaledDecimal>::new(a0, a1) }
pub fn value_scaleddecimal_unscaled(a0: oncesink::value::ScaledDecimal) -> i64 { <oncesink::value::ScaledDecimal>::unscaled(a0) }
pub fn value_scaleddecimal_scale(a0: oncesink::value::ScaledDecimal) -> u8 { <oncesink::value::ScaledDecimal>::scale(a0) }
pub fn value_scaleddecimal_divisor(a0: oncesink::value::ScaledDecimal) -> u64 { <oncesink::value::ScaledDecimal>::divisor(a0) }
pub fn value_scaleddecimal_fits(a0: oncesink::value::ScaledDecimal, a1: i64, a2: i64) -> bool { <oncesink::value::ScaledDecimal>::fits(a0, a1, a2) }
pub fn value_scaleddecimal_trimmed(a0: oncesink::value::ScaledDecimal) -> oncesink::value::ScaledDecimal { <oncesink::value::ScaledDecimal>::trimmed(a0) }
pub fn value_scaleddecimal_is() { fn is<T: Clone + Copy + Debug + Eq + From<i64> + PartialEq + Send + Sync>() {} is::<oncesink::value::ScaledDecimal>() }
pub fn value_textcolumnlimits(limit: Option<u32>, null_character: bool) -> oncesink::value::TextColumnLimits { oncesink::value::TextColumnLimits { limit, null_character } }
pub fn value_textcolumnlimits_parts(it: oncesink::value::TextColumnLimits) { let oncesink::value::TextColumnLimits { limit: _, null_character: _ } = it; }
pub fn value_textcolumnlimits_append_text(a0: oncesink::value::TextColumnLimits, a1: &str, a2: &mut Vec<u8>) -> Option<()> { <oncesink::value::TextColumnLimits>::append_text(a0, a1, a2) }
pub fn value_textcolumnlimits_append(a0: oncesink::value::TextColumnLimits, a1: &str, a2: Option<oncesink::value::ValueInterpretation>, a3: &mut Vec<u8>) -> Result<(), oncesink::value::ConversionError> { <oncesink::value::TextColumnLimits>::append(a0, a1, a2, a3) }
pub fn value_textcolumnlimits_is() { fn is<T: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::value::TextColumnLimits>() }
pub fn value_characters(a0: &[u8]) -> usize { oncesink::value::characters(a0) }
pub fn value_null_character() -> oncesink::value::ConversionError { oncesink::value::null_character() }
pub fn value_unescape(a0: &str) -> Result<Cow<'_, str>, oncesink::value::ConversionError> { oncesink::value::unescape(a0) }
pub fn value_unescape_into(a0: &str, a1: &mut Vec<u8>) -> Result<(), oncesink::value::ConversionError> { oncesink::value::unescape_into(a0, a1) }
pub fn value_unicode(a0: &[u8]) -> Result<(char, &[u8],), oncesink::value::ConversionError> { oncesink::value::unicode(a0) }
pub const VALUE_DAY: i64 = oncesink::value::DAY;
pub fn value_zone(it: oncesink::value::Zone) {  }
pub fn value_zone_find(a0: &str) -> Result<oncesink::value::Zone, String> { <oncesink::value::Zone>::find(a0) }
pub fn value_zone_is() { fn is<T: Clone + Debug + PartialEq + Send + Sync>() {} is::<oncesink::value::Zone>() }
pub fn value_cut(a0: i64, a1: u8) -> i64 { oncesink::value::cut(a0, a1) }
pub fn value_date(a0: &str, a1: &oncesink::value::ColumnReadOptions) -> Result<i64, oncesink::value::ConversionError> { oncesink::value::date(a0, a1) }
pub fn value_instant(a0: &str, a1: u8, a2: &oncesink::value::ColumnReadOptions) -> Result<i64, oncesink::value::ConversionError> { oncesink::value::instant(a0, a1, a2) }
pub fn value_time_of_day(a0: &str, a1: u8, a2: &oncesink::value::ColumnReadOptions) -> Result<i64, oncesink::value::ConversionError> { oncesink::value::time_of_day(a0, a1, a2) }
pub fn value_time_with_offset(a0: &str, a1: u8) -> Result<(i64, i32,), oncesink::value::ConversionError> { oncesink::value::time_with_offset(a0, a1) }
pub fn value_wall(a0: &str, a1: u8, a2: &oncesink::value::ColumnReadOptions) -> Result<i64, oncesink::value::ConversionError> { oncesink::value::wall(a0, a1, a2) }
pub fn value_written(a0: i64, a1: u8) -> Option<String> { oncesink::value::written(a0, a1) }
pub fn value_bytes(a0: &str, a1: &oncesink::value::ColumnReadOptions) -> Result<Vec<u8>, oncesink::value::ConversionError> { oncesink::value::bytes(a0, a1) }
pub fn value_conversionerror(reason: oncesink::Reason, what: Cow<'static, str>) -> oncesink::value::ConversionError { oncesink::value::ConversionError { reason, what } }
pub fn value_conversionerror_parts(it: oncesink::value::ConversionError) { let oncesink::value::ConversionError { reason: _, what: _ } = it; }
pub fn value_conversionerror_new(a0: oncesink::Reason, a1: impl Into<Cow<'static, str>>) -> oncesink::value::ConversionError { <oncesink::value::ConversionError>::new(a0, a1) }
pub fn value_conversionerror_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::value::ConversionError>() }
pub fn value_columnreadoptions(reading: Option<oncesink::value::ValueInterpretation>, zone: Option<oncesink::value::Zone>) -> oncesink::value::ColumnReadOptions { oncesink::value::ColumnReadOptions { reading, zone } }
pub fn value_columnreadoptions_parts(it: oncesink::value::ColumnReadOptions) { let oncesink::value::ColumnReadOptions { reading: _, zone: _ } = it; }
pub fn value_columnreadoptions_unit(a0: &oncesink::value::ColumnReadOptions) -> Option<oncesink::value::EpochUnit> { <oncesink::value::ColumnReadOptions>::unit(a0) }
pub fn value_columnreadoptions_is() { fn is<T: Clone + Debug + Default + PartialEq + Send + Sync>() {} is::<oncesink::value::ColumnReadOptions>() }
pub fn value_valueinterpretation_epoch(a0: oncesink::value::EpochUnit) -> oncesink::value::ValueInterpretation { oncesink::value::ValueInterpretation::Epoch(a0) }
pub fn value_valueinterpretation(it: oncesink::value::ValueInterpretation) -> oncesink::value::ValueInterpretation { match it { oncesink::value::ValueInterpretation::Epoch(a0) => oncesink::value::ValueInterpretation::Epoch(a0), oncesink::value::ValueInterpretation::JsonText => oncesink::value::ValueInterpretation::JsonText, oncesink::value::ValueInterpretation::Base64 => oncesink::value::ValueInterpretation::Base64, oncesink::value::ValueInterpretation::Hex => oncesink::value::ValueInterpretation::Hex, oncesink::value::ValueInterpretation::Utf8 => oncesink::value::ValueInterpretation::Utf8 } }
pub const VALUE_VALUEINTERPRETATION_ALL: [(&'static str, oncesink::value::ValueInterpretation,); 9] = <oncesink::value::ValueInterpretation>::ALL;
pub fn value_valueinterpretation_name(a0: oncesink::value::ValueInterpretation) -> &'static str { <oncesink::value::ValueInterpretation>::name(a0) }
pub fn value_valueinterpretation_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::value::ValueInterpretation>() }
pub fn value_is_null(a0: &str) -> bool { oncesink::value::is_null(a0) }
pub fn value_shape(a0: &str) -> &'static str { oncesink::value::shape(a0) }
pub fn value_wrong_type(a0: &str) -> oncesink::value::ConversionError { oncesink::value::wrong_type(a0) }
pub fn value_number(a0: &str) -> Result<Cow<'_, str>, oncesink::value::ConversionError> { oncesink::value::number(a0) }
pub fn value_decimal_(a0: &str) -> Result<oncesink::value::Decimal<'_>, oncesink::value::ConversionError> { oncesink::value::decimal(a0) }
pub fn value_text(a0: &str) -> Result<Cow<'_, str>, oncesink::value::ConversionError> { oncesink::value::text(a0) }
pub fn value_boolean(a0: &str) -> Result<bool, oncesink::value::ConversionError> { oncesink::value::boolean(a0) }
pub fn value_uuid(a0: &str) -> Result<[u8; 16], oncesink::value::ConversionError> { oncesink::value::uuid(a0) }
pub fn value_uuid_of(a0: &str) -> Option<[u8; 16]> { oncesink::value::uuid_of(a0) }
pub use oncesink::async_trait as path_oncesink_async_trait;
pub use oncesink::sqlx as path_oncesink_sqlx;
pub use oncesink::mysql as path_oncesink_mysql;
pub use oncesink::mysql::MysqlConfig as path_oncesink_mysql_mysqlconfig;
pub use oncesink::mysql::Timeouts as path_oncesink_mysql_timeouts;
pub use oncesink::mysql::check_url as path_oncesink_mysql_check_url;
pub use oncesink::mysql::ServerInfo as path_oncesink_mysql_serverinfo;
pub use oncesink::mysql::Session as path_oncesink_mysql_session;
pub use oncesink::mysql::SessionId as path_oncesink_mysql_sessionid;
pub use oncesink::mysql::SqlExecutor as path_oncesink_mysql_sqlexecutor;
pub use oncesink::mysql::NestedTransaction as path_oncesink_mysql_nestedtransaction;
pub use oncesink::mysql::Tx as path_oncesink_mysql_tx;
pub use oncesink::mysql::Mysql as path_oncesink_mysql_mysql;
pub use oncesink::postgres as path_oncesink_postgres;
pub use oncesink::postgres::PostgresConfig as path_oncesink_postgres_postgresconfig;
pub use oncesink::postgres::Timeouts as path_oncesink_postgres_timeouts;
pub use oncesink::postgres::check_url as path_oncesink_postgres_check_url;
pub use oncesink::postgres::Session as path_oncesink_postgres_session;
pub use oncesink::postgres::SessionId as path_oncesink_postgres_sessionid;
pub use oncesink::postgres::Tx as path_oncesink_postgres_tx;
pub use oncesink::postgres::Postgres as path_oncesink_postgres_postgres;
pub use oncesink::sqlite as path_oncesink_sqlite;
pub use oncesink::sqlite::SqliteConfig as path_oncesink_sqlite_sqliteconfig;
pub use oncesink::sqlite::check_url as path_oncesink_sqlite_check_url;
pub use oncesink::sqlite::Session as path_oncesink_sqlite_session;
pub use oncesink::sqlite::SessionId as path_oncesink_sqlite_sessionid;
pub use oncesink::sqlite::Tx as path_oncesink_sqlite_tx;
pub use oncesink::sqlite::Sqlite as path_oncesink_sqlite_sqlite;
pub fn cli_exit(it: oncesink_cli::Exit) -> oncesink_cli::Exit { match it { oncesink_cli::Exit::Done => oncesink_cli::Exit::Done, oncesink_cli::Exit::Refused => oncesink_cli::Exit::Refused, oncesink_cli::Exit::Configuration => oncesink_cli::Exit::Configuration, oncesink_cli::Exit::Preflight => oncesink_cli::Exit::Preflight, oncesink_cli::Exit::Fatal => oncesink_cli::Exit::Fatal, oncesink_cli::Exit::DrainPassed => oncesink_cli::Exit::DrainPassed } }
pub fn cli_exit_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink_cli::Exit>() }
pub use oncesink_cli::OperableStore as path_oncesink_cli_operablestore;
pub fn cli_command(it: oncesink_cli::Command) {  }
pub fn cli_command_bundled() -> oncesink_cli::Command { <oncesink_cli::Command>::bundled() }
pub fn cli_command_for_consumer<D: oncesink::handler::HandlerDatabase, S: Send + Sync + 'static>(a0: &oncesink::handler::Consumer<D, S>) -> oncesink_cli::Command { <oncesink_cli::Command>::for_consumer::<D, S>(a0) }
pub fn cli_command_with<S, K>(a0: oncesink_cli::Command) -> oncesink_cli::Command where S: oncesink::OperableStore, K: oncesink::Sink<S> { <oncesink_cli::Command>::with::<S, K>(a0) }
pub fn cli_command_with_environment(a0: oncesink_cli::Command, a1: oncesink::config::Environment) -> oncesink_cli::Command { <oncesink_cli::Command>::with_environment(a0, a1) }
pub fn cli_command_main(a0: oncesink_cli::Command) -> ExitCode { <oncesink_cli::Command>::main(a0) }
pub fn cli_command_is() { fn is<T: Default + Send + Sync>() {} is::<oncesink_cli::Command>() }
pub use oncesink_mysql::store as path_oncesink_mysql_store;
pub use oncesink_mysql::store::MysqlConfig as path_oncesink_mysql_store_mysqlconfig;
pub use oncesink_mysql::store::Timeouts as path_oncesink_mysql_store_timeouts;
pub use oncesink_mysql::store::check_url as path_oncesink_mysql_store_check_url;
pub use oncesink_mysql::store::ServerInfo as path_oncesink_mysql_store_serverinfo;
pub use oncesink_mysql::store::Session as path_oncesink_mysql_store_session;
pub use oncesink_mysql::store::SessionId as path_oncesink_mysql_store_sessionid;
pub use oncesink_mysql::store::SqlExecutor as path_oncesink_mysql_store_sqlexecutor;
pub use oncesink_mysql::store::NestedTransaction as path_oncesink_mysql_store_nestedtransaction;
pub use oncesink_mysql::store::Tx as path_oncesink_mysql_store_tx;
pub use oncesink_mysql::store::Mysql as path_oncesink_mysql_store_mysql;
pub use oncesink_mysql::TableSink as path_oncesink_mysql_tablesink;
pub fn mysql_tables<>(it: oncesink_mysql::Tables) -> oncesink_mysql::TableSink<oncesink::plan::Config> { it }
pub use oncesink_postgres::store as path_oncesink_postgres_store;
pub use oncesink_postgres::store::PostgresConfig as path_oncesink_postgres_store_postgresconfig;
pub use oncesink_postgres::store::Timeouts as path_oncesink_postgres_store_timeouts;
pub use oncesink_postgres::store::check_url as path_oncesink_postgres_store_check_url;
pub use oncesink_postgres::store::Session as path_oncesink_postgres_store_session;
pub use oncesink_postgres::store::SessionId as path_oncesink_postgres_store_sessionid;
pub use oncesink_postgres::store::Tx as path_oncesink_postgres_store_tx;
pub use oncesink_postgres::store::Postgres as path_oncesink_postgres_store_postgres;
pub use oncesink_postgres::TableSink as path_oncesink_postgres_tablesink;
pub fn postgres_tables<>(it: oncesink_postgres::Tables) -> oncesink_postgres::TableSink<oncesink::plan::Config> { it }
pub use oncesink_sqlite::store as path_oncesink_sqlite_store;
pub use oncesink_sqlite::store::SqliteConfig as path_oncesink_sqlite_store_sqliteconfig;
pub use oncesink_sqlite::store::check_url as path_oncesink_sqlite_store_check_url;
pub use oncesink_sqlite::store::Session as path_oncesink_sqlite_store_session;
pub use oncesink_sqlite::store::SessionId as path_oncesink_sqlite_store_sessionid;
pub use oncesink_sqlite::store::Tx as path_oncesink_sqlite_store_tx;
pub use oncesink_sqlite::store::Sqlite as path_oncesink_sqlite_store_sqlite;
pub use oncesink_sqlite::TableSink as path_oncesink_sqlite_tablesink;
pub fn sqlite_tables<>(it: oncesink_sqlite::Tables) -> oncesink_sqlite::TableSink<oncesink::plan::Config> { it }

// oncesink_engine::config
pub use oncesink_engine::config::ONE_WRITER as path_oncesink_engine_config_one_writer;
pub use oncesink_engine::config::OptionalFeature as path_oncesink_engine_config_optionalfeature;
pub use oncesink_engine::config::ConfigError as path_oncesink_engine_config_configerror;
pub use oncesink_engine::config::HttpSection as path_oncesink_engine_config_httpsection;
pub use oncesink_engine::config::KafkaPropertyValidator as path_oncesink_engine_config_kafkapropertyvalidator;
pub use oncesink_engine::config::KafkaSection as path_oncesink_engine_config_kafkasection;
pub use oncesink_engine::config::RefusedProperty as path_oncesink_engine_config_refusedproperty;
pub use oncesink_engine::config::LibrdkafkaValidator as path_oncesink_engine_config_librdkafkavalidator;
pub use oncesink_engine::config::Located as path_oncesink_engine_config_located;
pub use oncesink_engine::config::RelaySection as path_oncesink_engine_config_relaysection;
pub use oncesink_engine::config::BatchSection as path_oncesink_engine_config_batchsection;
pub use oncesink_engine::config::SinkSection as path_oncesink_engine_config_sinksection;
pub use oncesink_engine::config::Durability as path_oncesink_engine_config_durability;
pub use oncesink_engine::config::SinkKind as path_oncesink_engine_config_sinkkind;
pub use oncesink_engine::config::TargetSection as path_oncesink_engine_config_targetsection;
pub use oncesink_engine::config::BadRecordsMax as path_oncesink_engine_config_badrecordsmax;
pub use oncesink_engine::config::GroupProtocol as path_oncesink_engine_config_groupprotocol;
pub use oncesink_engine::config::OnBadRecord as path_oncesink_engine_config_onbadrecord;
pub use oncesink_engine::config::OnExpired as path_oncesink_engine_config_onexpired;
pub use oncesink_engine::config::Environment as path_oncesink_engine_config_environment;
pub use oncesink_engine::config::Secret as path_oncesink_engine_config_secret;
pub use oncesink_engine::config::REFERENCE as path_oncesink_engine_config_reference;
pub use oncesink_engine::config::SupportedKindsAndProperties as path_oncesink_engine_config_supportedkindsandproperties;
pub use oncesink_engine::config::Config as path_oncesink_engine_config_config;
pub use oncesink_engine::kafka as path_oncesink_engine_kafka;
pub use oncesink_engine::kafka::topics as path_oncesink_engine_kafka_topics;
pub use oncesink_engine::kafka::topics::create as path_oncesink_engine_kafka_topics_create;
pub use oncesink_engine::kafka::reload_secrets as path_oncesink_engine_kafka_reload_secrets;
pub use oncesink_engine::kafka::MockCluster as path_oncesink_engine_kafka_mockcluster;
pub use oncesink_engine::kafka::Header as path_oncesink_engine_kafka_header;
pub use oncesink_engine::kafka::OutgoingRecord as path_oncesink_engine_kafka_outgoingrecord;
pub use oncesink_engine::kafka::Kafka as path_oncesink_engine_kafka_kafka;
pub use oncesink_engine::kafka::Session as path_oncesink_engine_kafka_session;
pub use oncesink_engine::kafka::TopicConfig as path_oncesink_engine_kafka_topicconfig;
pub use oncesink_engine::kafka::TopicSink as path_oncesink_engine_kafka_topicsink;
pub use oncesink_engine::kafka::Tx as path_oncesink_engine_kafka_tx;
pub use oncesink_engine::kafka::GroupProtocol as path_oncesink_engine_kafka_groupprotocol;
pub use oncesink_engine::kafka::SharedGroupMembership as path_oncesink_engine_kafka_sharedgroupmembership;
pub use oncesink_engine::schemas as path_oncesink_engine_schemas;
pub use oncesink_engine::schemas::RegistrySettings as path_oncesink_engine_schemas_registrysettings;
pub use oncesink_engine::schemas::FramedPayload as path_oncesink_engine_schemas_framedpayload;
pub use oncesink_engine::schemas::Language as path_oncesink_engine_schemas_language;
pub use oncesink_engine::schemas::RegisteredSchema as path_oncesink_engine_schemas_registeredschema;
pub use oncesink_engine::schemas::SchemaFile as path_oncesink_engine_schemas_schemafile;
pub use oncesink_engine::schemas::SchemaId as path_oncesink_engine_schemas_schemaid;
pub use oncesink_engine::schemas::SchemaUnavailable as path_oncesink_engine_schemas_schemaunavailable;
pub use oncesink_engine::schemas::invalid as path_oncesink_engine_schemas_invalid;
pub use oncesink_engine::schemas::Schemas as path_oncesink_engine_schemas_schemas;
pub use oncesink_engine::Counts as path_oncesink_engine_counts;
pub use oncesink_engine::Written as path_oncesink_engine_written;
pub use oncesink_engine::Batch as path_oncesink_engine_batch;
pub use oncesink_engine::Encoded as path_oncesink_engine_encoded;
pub use oncesink_engine::Part as path_oncesink_engine_part;
pub use oncesink_engine::RecordIter as path_oncesink_engine_recorditer;
pub use oncesink_engine::Slice as path_oncesink_engine_slice;
pub use oncesink_engine::SliceBuilder as path_oncesink_engine_slicebuilder;
pub use oncesink_engine::SliceEnd as path_oncesink_engine_sliceend;
pub use oncesink_engine::DeadLetter as path_oncesink_engine_deadletter;
pub use oncesink_engine::BadRecord as path_oncesink_engine_badrecord;
pub use oncesink_engine::Class as path_oncesink_engine_class;
pub use oncesink_engine::CommitFailure as path_oncesink_engine_commitfailure;
pub use oncesink_engine::DataError as path_oncesink_engine_dataerror;
pub use oncesink_engine::Failure as path_oncesink_engine_failure;
pub use oncesink_engine::Reason as path_oncesink_engine_reason;
pub use oncesink_engine::SinkError as path_oncesink_engine_sinkerror;
pub use oncesink_engine::Account as path_oncesink_engine_account;
pub use oncesink_engine::FieldPathMatch as path_oncesink_engine_fieldpathmatch;
pub use oncesink_engine::MappingSummary as path_oncesink_engine_mappingsummary;
pub use oncesink_engine::Origin as path_oncesink_engine_origin;
pub use oncesink_engine::Preview as path_oncesink_engine_preview;
pub use oncesink_engine::Touches as path_oncesink_engine_touches;
pub use oncesink_engine::Headers as path_oncesink_engine_headers;
pub use oncesink_engine::Record as path_oncesink_engine_record;
pub use oncesink_engine::TopicPartition as path_oncesink_engine_topicpartition;
pub use oncesink_engine::BatchLimits as path_oncesink_engine_batchlimits;
pub use oncesink_engine::SinkSettings as path_oncesink_engine_sinksettings;
pub use oncesink_engine::Isolation as path_oncesink_engine_isolation;
pub use oncesink_engine::Sink as path_oncesink_engine_sink;
pub use oncesink_engine::Statements as path_oncesink_engine_statements;
pub use oncesink_engine::Pattern as path_oncesink_engine_pattern;
pub use oncesink_engine::Topics as path_oncesink_engine_topics;
pub use oncesink_engine::inbox as path_oncesink_engine_inbox;
pub use oncesink_engine::inbox::DedupeOptions as path_oncesink_engine_inbox_dedupeoptions;
pub use oncesink_engine::inbox::EventIdPathStore as path_oncesink_engine_inbox_eventidpathstore;
pub use oncesink_engine::inbox::EventIdEntry as path_oncesink_engine_inbox_eventidentry;
pub use oncesink_engine::inbox::StoredEventIds as path_oncesink_engine_inbox_storedeventids;
pub use oncesink_engine::inbox::SeenIds as path_oncesink_engine_inbox_seenids;
pub use oncesink_engine::inbox::of as path_oncesink_engine_inbox_of;
pub use oncesink_engine::position as path_oncesink_engine_position;
pub use oncesink_engine::position::after as path_oncesink_engine_position_after;
pub use oncesink_engine::position::Interval as path_oncesink_engine_position_interval;
pub use oncesink_engine::position::StartPolicy as path_oncesink_engine_position_startpolicy;

// oncesink_engine::store
pub use oncesink_engine::store::claim_rules as path_oncesink_engine_store_claim_rules;
pub use oncesink_engine::store::claim_rules::RowLockedForClaim as path_oncesink_engine_store_claim_rules_rowlockedforclaim;
pub use oncesink_engine::store::claim_rules::claims as path_oncesink_engine_store_claim_rules_claims;
pub use oncesink_engine::store::claim_rules::absent as path_oncesink_engine_store_claim_rules_absent;
pub use oncesink_engine::store::claim_rules::settled as path_oncesink_engine_store_claim_rules_settled;
pub use oncesink_engine::store::claim_rules::all_raised as path_oncesink_engine_store_claim_rules_all_raised;
pub use oncesink_engine::store::operator_rules as path_oncesink_engine_store_operator_rules;
pub use oncesink_engine::store::operator_rules::OffsetMove as path_oncesink_engine_store_operator_rules_offsetmove;
pub use oncesink_engine::store::operator_rules::StatusRow as path_oncesink_engine_store_operator_rules_statusrow;
pub use oncesink_engine::store::operator_rules::StoreCheckReport as path_oncesink_engine_store_operator_rules_storecheckreport;
pub use oncesink_engine::store::operator_rules::CommandError as path_oncesink_engine_store_operator_rules_commanderror;
pub use oncesink_engine::store::operator_rules::ResetRequest as path_oncesink_engine_store_operator_rules_resetrequest;
pub use oncesink_engine::store::operator_rules::ResetTarget as path_oncesink_engine_store_operator_rules_resettarget;
pub use oncesink_engine::store::operator_rules::OffsetMeaning as path_oncesink_engine_store_operator_rules_offsetmeaning;
pub use oncesink_engine::store::operator_rules::LockedRow as path_oncesink_engine_store_operator_rules_lockedrow;
pub use oncesink_engine::store::operator_rules::standing as path_oncesink_engine_store_operator_rules_standing;
pub use oncesink_engine::store::operator_rules::expected as path_oncesink_engine_store_operator_rules_expected;
pub use oncesink_engine::store::operator_rules::skipped as path_oncesink_engine_store_operator_rules_skipped;
pub use oncesink_engine::store::operator_rules::resumed as path_oncesink_engine_store_operator_rules_resumed;
pub use oncesink_engine::store::operator_rules::other_log as path_oncesink_engine_store_operator_rules_other_log;
pub use oncesink_engine::store::operator_rules::reset_one as path_oncesink_engine_store_operator_rules_reset_one;
pub use oncesink_engine::store::operator_rules::reset_all as path_oncesink_engine_store_operator_rules_reset_all;
pub use oncesink_engine::store::ErrorClassifier as path_oncesink_engine_store_errorclassifier;
pub use oncesink_engine::store::translate_errors_of as path_oncesink_engine_store_translate_errors_of;
pub use oncesink_engine::store::Claim as path_oncesink_engine_store_claim;
pub use oncesink_engine::store::Claimed as path_oncesink_engine_store_claimed;
pub use oncesink_engine::store::Fence as path_oncesink_engine_store_fence;
pub use oncesink_engine::store::Identity as path_oncesink_engine_store_identity;
pub use oncesink_engine::store::Refusal as path_oncesink_engine_store_refusal;
pub use oncesink_engine::store::TopicIdentity as path_oncesink_engine_store_topicidentity;
pub use oncesink_engine::store::UNCLAIMED as path_oncesink_engine_store_unclaimed;
pub use oncesink_engine::store::Wanted as path_oncesink_engine_store_wanted;
pub use oncesink_engine::store::DeadLetterLimit as path_oncesink_engine_store_deadletterlimit;
pub use oncesink_engine::store::EventRow as path_oncesink_engine_store_eventrow;
pub use oncesink_engine::store::Row as path_oncesink_engine_store_row;
pub use oncesink_engine::store::Settled as path_oncesink_engine_store_settled;
pub use oncesink_engine::store::Starts as path_oncesink_engine_store_starts;
pub use oncesink_engine::store::Step as path_oncesink_engine_store_step;
pub use oncesink_engine::store::Mark as path_oncesink_engine_store_mark;
pub use oncesink_engine::store::Store as path_oncesink_engine_store_store;
pub use oncesink_engine::tables as path_oncesink_engine_tables;
pub use oncesink_engine::tables::Managed as path_oncesink_engine_tables_managed;
pub use oncesink_engine::tables::TableAlteration as path_oncesink_engine_tables_tablealteration;
pub use oncesink_engine::tables::Foreseen as path_oncesink_engine_tables_foreseen;
pub use oncesink_engine::tables::Tables as path_oncesink_engine_tables_tables;
pub use oncesink_engine::tables::of as path_oncesink_engine_tables_of;
pub use oncesink_engine::tables::none_dropped as path_oncesink_engine_tables_none_dropped;
pub use oncesink_engine::metrics as path_oncesink_engine_metrics;
pub use oncesink_engine::metrics::LIST as path_oncesink_engine_metrics_list;
pub use oncesink_engine::metrics::Metric as path_oncesink_engine_metrics_metric;
pub use oncesink_engine::metrics::MetricKind as path_oncesink_engine_metrics_metrickind;
pub use oncesink_engine::metrics::describe as path_oncesink_engine_metrics_describe;
pub use oncesink_engine::metrics::names as path_oncesink_engine_metrics_names;
pub use oncesink_engine::metrics::names::RECORDS_READ as path_oncesink_engine_metrics_names_records_read;
pub use oncesink_engine::metrics::names::RECORDS_WRITTEN as path_oncesink_engine_metrics_names_records_written;
pub use oncesink_engine::metrics::names::RECORDS_COLLAPSED as path_oncesink_engine_metrics_names_records_collapsed;
pub use oncesink_engine::metrics::names::ROWS as path_oncesink_engine_metrics_names_rows;
pub use oncesink_engine::metrics::names::RECORDS_DELETED as path_oncesink_engine_metrics_names_records_deleted;
pub use oncesink_engine::metrics::names::RECORDS_SKIPPED as path_oncesink_engine_metrics_names_records_skipped;
pub use oncesink_engine::metrics::names::BAD_RECORDS_SKIPPED as path_oncesink_engine_metrics_names_bad_records_skipped;
pub use oncesink_engine::metrics::names::RECORDS_DUPLICATE as path_oncesink_engine_metrics_names_records_duplicate;
pub use oncesink_engine::metrics::names::RECORDS_DEAD_LETTERED as path_oncesink_engine_metrics_names_records_dead_lettered;
pub use oncesink_engine::metrics::names::TRANSACTIONS as path_oncesink_engine_metrics_names_transactions;
pub use oncesink_engine::metrics::names::RETRIES as path_oncesink_engine_metrics_names_retries;
pub use oncesink_engine::metrics::names::FENCED as path_oncesink_engine_metrics_names_fenced;
pub use oncesink_engine::metrics::names::REWOUND as path_oncesink_engine_metrics_names_rewound;
pub use oncesink_engine::metrics::names::IN_DOUBT as path_oncesink_engine_metrics_names_in_doubt;
pub use oncesink_engine::metrics::names::REBALANCES as path_oncesink_engine_metrics_names_rebalances;
pub use oncesink_engine::metrics::names::CLIENTS_REPLACED as path_oncesink_engine_metrics_names_clients_replaced;
pub use oncesink_engine::metrics::names::OFFSET_GAPS as path_oncesink_engine_metrics_names_offset_gaps;
pub use oncesink_engine::metrics::names::WRITE_GAPS as path_oncesink_engine_metrics_names_write_gaps;
pub use oncesink_engine::metrics::names::TRANSACTION_SECONDS as path_oncesink_engine_metrics_names_transaction_seconds;
pub use oncesink_engine::metrics::names::BATCH_ROWS as path_oncesink_engine_metrics_names_batch_rows;
pub use oncesink_engine::metrics::names::BATCH_BYTES as path_oncesink_engine_metrics_names_batch_bytes;
pub use oncesink_engine::metrics::names::COMMIT_LATENCY_SECONDS as path_oncesink_engine_metrics_names_commit_latency_seconds;
pub use oncesink_engine::metrics::names::CLAIM_SECONDS as path_oncesink_engine_metrics_names_claim_seconds;
pub use oncesink_engine::metrics::names::REBALANCE_STALL_SECONDS as path_oncesink_engine_metrics_names_rebalance_stall_seconds;
pub use oncesink_engine::metrics::names::INFO as path_oncesink_engine_metrics_names_info;
pub use oncesink_engine::metrics::LiveMetricsSource as path_oncesink_engine_metrics_livemetricssource;
pub use oncesink_engine::metrics::PARTITION_METRICS as path_oncesink_engine_metrics_partition_metrics;
pub use oncesink_engine::metrics::PartitionMetrics as path_oncesink_engine_metrics_partitionmetrics;
pub use oncesink_engine::metrics::render as path_oncesink_engine_metrics_render;
pub use oncesink_engine::metrics::RELAY_METRICS as path_oncesink_engine_metrics_relay_metrics;
pub use oncesink_engine::metrics::SINK_METRICS as path_oncesink_engine_metrics_sink_metrics;
pub use oncesink_engine::metrics::SinkMetrics as path_oncesink_engine_metrics_sinkmetrics;
pub use oncesink_engine::metrics::render_sinks as path_oncesink_engine_metrics_render_sinks;
pub use oncesink_engine::metrics::buckets as path_oncesink_engine_metrics_buckets;
pub use oncesink_engine::LiveSink as path_oncesink_engine_livesink;
pub use oncesink_engine::SinkOutcome as path_oncesink_engine_sinkoutcome;
pub use oncesink_engine::SinkTask as path_oncesink_engine_sinktask;
pub use oncesink_engine::StartupCheckReport as path_oncesink_engine_startupcheckreport;
pub use oncesink_engine::check as path_oncesink_engine_check;
pub use oncesink_engine::run as path_oncesink_engine_run;
pub use oncesink_engine::ConfigSource as path_oncesink_engine_configsource;
pub use oncesink_engine::OperableStore as path_oncesink_engine_operablestore;
pub use oncesink_engine::letters as path_oncesink_engine_letters;
pub use oncesink_engine::letters::AcceptedRisks as path_oncesink_engine_letters_acceptedrisks;
pub use oncesink_engine::letters::RecordReadSettings as path_oncesink_engine_letters_recordreadsettings;
pub use oncesink_engine::letters::replay as path_oncesink_engine_letters_replay;
pub use oncesink_engine::letters::NotReplayedReason as path_oncesink_engine_letters_notreplayedreason;
pub use oncesink_engine::letters::ReplayReport as path_oncesink_engine_letters_replayreport;
pub use oncesink_engine::letters::NEW as path_oncesink_engine_letters_new;
pub use oncesink_engine::letters::REPLAYED as path_oncesink_engine_letters_replayed;
pub use oncesink_engine::letters::DISCARDED as path_oncesink_engine_letters_discarded;
pub use oncesink_engine::letters::EVERY_OFFSET as path_oncesink_engine_letters_every_offset;
pub use oncesink_engine::letters::DeadLetterFilter as path_oncesink_engine_letters_deadletterfilter;
pub use oncesink_engine::letters::DeadLetterTally as path_oncesink_engine_letters_deadlettertally;
pub use oncesink_engine::letters::DeadLetterMetadata as path_oncesink_engine_letters_deadlettermetadata;
pub use oncesink_engine::letters::DeadLetterContent as path_oncesink_engine_letters_deadlettercontent;
pub use oncesink_engine::letters::records as path_oncesink_engine_letters_records;
pub use oncesink_engine::letters::OffsetHistory as path_oncesink_engine_letters_offsethistory;
pub use oncesink_engine::letters::DeadLetterStore as path_oncesink_engine_letters_deadletterstore;
pub use oncesink_engine::letters::ReplayOperations as path_oncesink_engine_letters_replayoperations;
pub use oncesink_engine::entries as path_oncesink_engine_entries;
pub use oncesink_engine::entries::EntryStore as path_oncesink_engine_entries_entrystore;
pub use oncesink_engine::entries::CommitOutcome as path_oncesink_engine_entries_commitoutcome;
pub use oncesink_engine::entries::EntryTarget as path_oncesink_engine_entries_entrytarget;
pub use oncesink_engine::entries::EntryUpdate as path_oncesink_engine_entries_entryupdate;
pub use oncesink_engine::entries::TargetCheck as path_oncesink_engine_entries_targetcheck;
pub use oncesink_engine::entries::EntryTx as path_oncesink_engine_entries_entrytx;

// oncesink_engine::relay
pub use oncesink_engine::relay::LedgerEntry as path_oncesink_engine_relay_ledgerentry;
pub use oncesink_engine::relay::LedgerRecord as path_oncesink_engine_relay_ledgerrecord;
pub use oncesink_engine::relay::Backlog as path_oncesink_engine_relay_backlog;
pub use oncesink_engine::relay::Outbox as path_oncesink_engine_relay_outbox;
pub use oncesink_engine::relay::EventPage as path_oncesink_engine_relay_eventpage;
pub use oncesink_engine::relay::Columns as path_oncesink_engine_relay_columns;
pub use oncesink_engine::relay::Event as path_oncesink_engine_relay_event;
pub use oncesink_engine::relay::EventDestination as path_oncesink_engine_relay_eventdestination;
pub use oncesink_engine::relay::LEDGER_PREFIX as path_oncesink_engine_relay_ledger_prefix;
pub use oncesink_engine::relay::OUTBOX as path_oncesink_engine_relay_outbox_;
pub use oncesink_engine::relay::OutboxTableConfig as path_oncesink_engine_relay_outboxtableconfig;
pub use oncesink_engine::relay::TopicTemplate as path_oncesink_engine_relay_topictemplate;
pub use oncesink_engine::relay::Relay as path_oncesink_engine_relay_relay;
pub use oncesink_engine::relay::OutboxSnapshot as path_oncesink_engine_relay_outboxsnapshot;
pub use oncesink_engine::command_hints as path_oncesink_engine_command_hints;
pub use oncesink_engine::command_hints::command as path_oncesink_engine_command_hints_command;
pub use oncesink_engine::Uuid as path_oncesink_engine_uuid;
pub use oncesink_sql::Change as path_oncesink_sql_change;
pub fn sql_database_read<'life0, 'life1, 'life2, 'life3, 'async_trait, It: oncesink_sql::Database>(a0: &'life0 mut It::Tx, a1: &'life1 oncesink::plan::TableName, a2: &'life2 str, a3: &'life3 oncesink::plan::TableMappingSection) -> Pin<Box<(dyn Future<Output = Result<It::Table, oncesink::SinkError>> + Send + 'async_trait)>> where It: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait, 'life2: 'async_trait, 'life3: 'async_trait { <It>::read(a0, a1, a2, a3) }
pub fn sql_database_vacancy<'life0, 'life1, 'async_trait, It: oncesink_sql::Database>(a0: &'life0 mut It::Tx, a1: &'life1 oncesink::plan::TableName) -> Pin<Box<(dyn Future<Output = Result<Option<oncesink::plan::TableName>, oncesink::SinkError>> + Send + 'async_trait)>> where It: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { <It>::vacancy(a0, a1) }
pub fn sql_database_prepare<'life0, 'async_trait, It: oncesink_sql::Database>(a0: &'life0 mut It::Tx, a1: oncesink_sql::statement::Statement) -> Pin<Box<(dyn Future<Output = Result<It::Table, oncesink::SinkError>> + Send + 'async_trait)>> where It: 'async_trait, 'life0: 'async_trait { <It>::prepare(a0, a1) }
pub fn sql_database_truncates<It: oncesink_sql::Database>(a0: &It::Plan) -> Vec<(&It::Table, oncesink::plan::RecordPosition,)> { <It>::truncates(a0) }
pub fn sql_database_is_same<It: oncesink_sql::Database>(a0: &It::Table, a1: &It::Table) -> bool { <It>::is_same(a0, a1) }
pub fn sql_database_holds_rows<'life0, 'life1, 'async_trait, It: oncesink_sql::Database>(a0: &'life0 mut It::Tx, a1: &'life1 It::Table) -> Pin<Box<(dyn Future<Output = Result<bool, oncesink::SinkError>> + Send + 'async_trait)>> where It: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait { <It>::holds_rows(a0, a1) }
pub fn sql_database_plan<It: oncesink_sql::Database>(a0: &oncesink::plan::TopicMappings<It::Table>, a1: &oncesink::Batch) -> Result<It::Plan, oncesink::SinkError> { <It>::plan(a0, a1) }
pub fn sql_database_write<'life0, 'life1, 'life2, 'life3, 'async_trait, It: oncesink_sql::Database>(a0: &'life0 mut It::Tx, a1: &'life1 oncesink::Batch, a2: &'life2 oncesink::plan::TopicMappings<It::Table>, a3: &'life3 It::Plan) -> Pin<Box<(dyn Future<Output = Result<oncesink::Written, oncesink::SinkError>> + Send + 'async_trait)>> where It: 'async_trait, 'life0: 'async_trait, 'life1: 'async_trait, 'life2: 'async_trait, 'life3: 'async_trait { <It>::write(a0, a1, a2, a3) }
pub use oncesink_sql::Decode as path_oncesink_sql_decode;
pub use oncesink_sql::MaybeUnchanged as path_oncesink_sql_maybeunchanged;
pub use oncesink_sql::Operation as path_oncesink_sql_operation;
pub fn sql_tablesink<D: oncesink_sql::Database, C>(it: oncesink_sql::TableSink<D, C>) {  }
pub async fn sql_tablesink_holds_rows<D: oncesink_sql::Database, C>(a0: &oncesink_sql::TableSink<D, C>, a1: &mut D::Tx, a2: &str) -> Result<bool, oncesink::SinkError> { <oncesink_sql::TableSink<D, C>>::holds_rows(a0, a1, a2).await }
pub async fn sql_tablesink_open<D: oncesink_sql::Database, C: oncesink::plan::TableSinkConfig>(a0: &C, a1: &[String], a2: &mut D::Tx) -> Result<oncesink_sql::TableSink<D, C>, oncesink::SinkError> { <oncesink_sql::TableSink<D, C>>::open(a0, a1, a2).await }
pub fn sql_tablesink_table<D: oncesink_sql::Database, C>(a0: &oncesink_sql::TableSink<D, C>, a1: &str) -> String { <oncesink_sql::TableSink<D, C>>::table(a0, a1) }
pub fn sql_tablesink_encode<D: oncesink_sql::Database, C>(a0: &oncesink_sql::TableSink<D, C>, a1: &oncesink::Batch) -> Result<oncesink::Encoded, oncesink::SinkError> { <oncesink_sql::TableSink<D, C>>::encode(a0, a1) }
pub async fn sql_tablesink_write<D: oncesink_sql::Database, C>(a0: &oncesink_sql::TableSink<D, C>, a1: &mut D::Tx, a2: &oncesink::Batch) -> Result<oncesink::Written, oncesink::SinkError> { <oncesink_sql::TableSink<D, C>>::write(a0, a1, a2).await }
pub fn sql_tablesink_is_debug<D: Debug + oncesink_sql::Database, C: Debug>() where D::Table: Debug { fn is<T: Debug>() {} is::<oncesink_sql::TableSink<D, C>>() }
pub fn sql_tablesink_is_sink<S: oncesink::store::Store<Tx = D::Tx>, D: oncesink_sql::Database, C: oncesink::plan::TableSinkConfig>(it: oncesink_sql::TableSink<D, C>) -> impl oncesink::Sink<S> { it }
pub use oncesink_sql::plan as path_oncesink_sql_plan;
pub use oncesink_sql::plan::Path as path_oncesink_sql_plan_path;
pub use oncesink_sql::plan::Account as path_oncesink_sql_plan_account;
pub use oncesink_sql::plan::FieldPathMatch as path_oncesink_sql_plan_fieldpathmatch;
pub use oncesink_sql::plan::MappingSummary as path_oncesink_sql_plan_mappingsummary;
pub use oncesink_sql::plan::Origin as path_oncesink_sql_plan_origin;
pub use oncesink_sql::plan::Preview as path_oncesink_sql_plan_preview;
pub use oncesink_sql::plan::Changes as path_oncesink_sql_plan_changes;
pub use oncesink_sql::plan::RecordPosition as path_oncesink_sql_plan_recordposition;
pub use oncesink_sql::plan::SelectedRows as path_oncesink_sql_plan_selectedrows;
pub use oncesink_sql::plan::EncodedBatch as path_oncesink_sql_plan_encodedbatch;
pub use oncesink_sql::plan::TopicMappings as path_oncesink_sql_plan_topicmappings;
pub use oncesink_sql::plan::WriteTarget as path_oncesink_sql_plan_writetarget;
pub use oncesink_sql::plan::missing_rows as path_oncesink_sql_plan_missing_rows;
pub use oncesink_sql::plan::none_unmatched as path_oncesink_sql_plan_none_unmatched;
pub use oncesink_sql::plan::EqualKeys as path_oncesink_sql_plan_equalkeys;
pub use oncesink_sql::plan::MergeRules as path_oncesink_sql_plan_mergerules;
pub use oncesink_sql::plan::EncodedCellIter as path_oncesink_sql_plan_encodedcelliter;
pub use oncesink_sql::plan::RowGroup as path_oncesink_sql_plan_rowgroup;
pub use oncesink_sql::plan::RowGroups as path_oncesink_sql_plan_rowgroups;
pub use oncesink_sql::plan::RowPosition as path_oncesink_sql_plan_rowposition;
pub use oncesink_sql::plan::ColumnConfig as path_oncesink_sql_plan_columnconfig;
pub use oncesink_sql::plan::ColumnFrom as path_oncesink_sql_plan_columnfrom;
pub use oncesink_sql::plan::Config as path_oncesink_sql_plan_config;
pub use oncesink_sql::plan::KeyFrom as path_oncesink_sql_plan_keyfrom;
pub use oncesink_sql::plan::TableConfig as path_oncesink_sql_plan_tableconfig;
pub use oncesink_sql::plan::TombstoneAction as path_oncesink_sql_plan_tombstoneaction;
pub use oncesink_sql::plan::UnknownFields as path_oncesink_sql_plan_unknownfields;
pub use oncesink_sql::plan::TableName as path_oncesink_sql_plan_tablename;
pub use oncesink_sql::plan::expand as path_oncesink_sql_plan_expand;
pub use oncesink_sql::plan::ConfiguredTableMappings as path_oncesink_sql_plan_configuredtablemappings;
pub use oncesink_sql::plan::TableMappingSection as path_oncesink_sql_plan_tablemappingsection;
pub use oncesink_sql::plan::TableSinkConfig as path_oncesink_sql_plan_tablesinkconfig;
pub use oncesink_sql::plan::check_schema_files as path_oncesink_sql_plan_check_schema_files;
pub use oncesink_sql::plan::capability as path_oncesink_sql_plan_capability;
pub use oncesink_sql::plan::capability::as_key as path_oncesink_sql_plan_capability_as_key;
pub use oncesink_sql::plan::capability::mode as path_oncesink_sql_plan_capability_mode;
pub use oncesink_sql::plan::capability::option as path_oncesink_sql_plan_capability_option;
pub use oncesink_sql::plan::capability::rules as path_oncesink_sql_plan_capability_rules;
pub use oncesink_sql::plan::capability::written as path_oncesink_sql_plan_capability_written;
pub use oncesink_sql::plan::capability::ONE_WRITER as path_oncesink_sql_plan_capability_one_writer;
pub use oncesink_sql::plan::capability::OptionalFeature as path_oncesink_sql_plan_capability_optionalfeature;
pub use oncesink_sql::plan::capability::Target as path_oncesink_sql_plan_capability_target;
pub use oncesink_sql::plan::capability::Support as path_oncesink_sql_plan_capability_support;
pub use oncesink_sql::plan::capability::CapabilityRow as path_oncesink_sql_plan_capability_capabilityrow;
pub use oncesink_sql::plan::capability::Class as path_oncesink_sql_plan_capability_class;
pub use oncesink_sql::plan::capability::OptionRule as path_oncesink_sql_plan_capability_optionrule;
pub use oncesink_sql::plan::capability::WriteModeRules as path_oncesink_sql_plan_capability_writemoderules;
pub use oncesink_sql::plan::Mapping as path_oncesink_sql_plan_mapping;
pub use oncesink_sql::plan::AcceptedValueKind as path_oncesink_sql_plan_acceptedvaluekind;
pub use oncesink_sql::plan::Cell as path_oncesink_sql_plan_cell;
pub use oncesink_sql::plan::Column as path_oncesink_sql_plan_column;
pub use oncesink_sql::plan::ColumnTypeDetail as path_oncesink_sql_plan_columntypedetail;
pub use oncesink_sql::plan::NonFinite as path_oncesink_sql_plan_nonfinite;
pub use oncesink_sql::plan::Table as path_oncesink_sql_plan_table;
pub use oncesink_sql::plan::Mode as path_oncesink_sql_plan_mode;
pub use oncesink_sql::plan::quote as path_oncesink_sql_plan_quote;
pub use oncesink_sql::plan::quote::identifier as path_oncesink_sql_plan_quote_identifier;
pub use oncesink_sql::plan::quote::list as path_oncesink_sql_plan_quote_list;
pub use oncesink_sql::plan::TypedValue as path_oncesink_sql_plan_typedvalue;

// oncesink_sql::statement
pub const SQL_STATEMENT_NAME: &'static str = oncesink_sql::statement::NAME;
pub fn sql_statement_statement(it: oncesink_sql::statement::Statement) { let _: Vec<oncesink_sql::statement::Parameter> = it.parameters; let _: String = it.verb; let _: bool = it.needs_row; }
pub fn sql_statement_statement_text(a0: &oncesink_sql::statement::Statement, a1: impl Fn(usize) -> String) -> String { <oncesink_sql::statement::Statement>::text(a0, a1) }
pub fn sql_statement_statement_occurrences(a0: &oncesink_sql::statement::Statement) -> impl Iterator<Item = usize> { <oncesink_sql::statement::Statement>::occurrences(a0) }
pub fn sql_statement_statement_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink_sql::statement::Statement>() }
pub fn sql_statement_parameter(it: oncesink_sql::statement::Parameter) { let _: String = it.name; let _: oncesink::plan::capability::Class = it.class; }
pub fn sql_statement_parameter_column(a0: &oncesink_sql::statement::Parameter, a1: &str, a2: oncesink::plan::AcceptedValueKind) -> oncesink::plan::Column { <oncesink_sql::statement::Parameter>::column(a0, a1, a2) }
pub fn sql_statement_parameter_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink_sql::statement::Parameter>() }
pub use oncesink_sql::value as path_oncesink_sql_value;
pub use oncesink_sql::value::time_text as path_oncesink_sql_value_time_text;
pub use oncesink_sql::value::time_text::date as path_oncesink_sql_value_time_text_date;
pub use oncesink_sql::value::time_text::time_of_day as path_oncesink_sql_value_time_text_time_of_day;
pub use oncesink_sql::value::time_text::date_and_time as path_oncesink_sql_value_time_text_date_and_time;
pub use oncesink_sql::value::Decimal as path_oncesink_sql_value_decimal;
pub use oncesink_sql::value::EpochUnit as path_oncesink_sql_value_epochunit;
pub use oncesink_sql::value::double as path_oncesink_sql_value_double;
pub use oncesink_sql::value::real as path_oncesink_sql_value_real;
pub use oncesink_sql::value::integer as path_oncesink_sql_value_integer;
pub use oncesink_sql::value::ScaledDecimal as path_oncesink_sql_value_scaleddecimal;
pub use oncesink_sql::value::TextColumnLimits as path_oncesink_sql_value_textcolumnlimits;
pub use oncesink_sql::value::characters as path_oncesink_sql_value_characters;
pub use oncesink_sql::value::null_character as path_oncesink_sql_value_null_character;
pub use oncesink_sql::value::unescape as path_oncesink_sql_value_unescape;
pub use oncesink_sql::value::unescape_into as path_oncesink_sql_value_unescape_into;
pub use oncesink_sql::value::unicode as path_oncesink_sql_value_unicode;
pub use oncesink_sql::value::DAY as path_oncesink_sql_value_day;
pub use oncesink_sql::value::Zone as path_oncesink_sql_value_zone;
pub use oncesink_sql::value::cut as path_oncesink_sql_value_cut;
pub use oncesink_sql::value::date as path_oncesink_sql_value_date;
pub use oncesink_sql::value::instant as path_oncesink_sql_value_instant;
pub use oncesink_sql::value::time_of_day as path_oncesink_sql_value_time_of_day;
pub use oncesink_sql::value::time_with_offset as path_oncesink_sql_value_time_with_offset;
pub use oncesink_sql::value::wall as path_oncesink_sql_value_wall;
pub use oncesink_sql::value::written as path_oncesink_sql_value_written;
pub use oncesink_sql::value::bytes as path_oncesink_sql_value_bytes;
pub use oncesink_sql::value::ConversionError as path_oncesink_sql_value_conversionerror;
pub use oncesink_sql::value::ColumnReadOptions as path_oncesink_sql_value_columnreadoptions;
pub use oncesink_sql::value::ValueInterpretation as path_oncesink_sql_value_valueinterpretation;
pub use oncesink_sql::value::is_null as path_oncesink_sql_value_is_null;
pub use oncesink_sql::value::shape as path_oncesink_sql_value_shape;
pub use oncesink_sql::value::wrong_type as path_oncesink_sql_value_wrong_type;
pub use oncesink_sql::value::number as path_oncesink_sql_value_number;
pub use oncesink_sql::value::decimal as path_oncesink_sql_value_decimal_;
pub use oncesink_sql::value::text as path_oncesink_sql_value_text;
pub use oncesink_sql::value::boolean as path_oncesink_sql_value_boolean;
pub use oncesink_sql::value::uuid as path_oncesink_sql_value_uuid;
pub use oncesink_sql::value::uuid_of as path_oncesink_sql_value_uuid_of;
pub fn redis_redisconfig(it: oncesink_redis::RedisConfig) {  }
pub fn redis_redisconfig_is() { fn is<T: Clone + Debug + Send + Sync + serde::de::DeserializeOwned>() {} is::<oncesink_redis::RedisConfig>() }
pub fn redis_redissink(it: oncesink_redis::RedisSink) {  }
pub fn redis_redissink_is() { fn is<T: Debug + Send + Sync + oncesink::Sink<oncesink::entries::EntryStore<oncesink_redis::Redis>>>() {} is::<oncesink_redis::RedisSink>() }
pub fn redis_redis(it: oncesink_redis::Redis) {  }
pub fn redis_redis_is() { fn is<T: Debug + Send + Sync + oncesink::entries::EntryTarget>() {} is::<oncesink_redis::Redis>() }
pub fn redis_redistx(it: oncesink_redis::RedisTx) {  }
pub fn redis_redistx_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink_redis::RedisTx>() }
pub use oncesink_mapping::value as path_oncesink_mapping_value;
pub use oncesink_mapping::value::time_text as path_oncesink_mapping_value_time_text;
pub use oncesink_mapping::value::time_text::date as path_oncesink_mapping_value_time_text_date;
pub use oncesink_mapping::value::time_text::time_of_day as path_oncesink_mapping_value_time_text_time_of_day;
pub use oncesink_mapping::value::time_text::date_and_time as path_oncesink_mapping_value_time_text_date_and_time;
pub use oncesink_mapping::value::Decimal as path_oncesink_mapping_value_decimal;
pub use oncesink_mapping::value::EpochUnit as path_oncesink_mapping_value_epochunit;
pub use oncesink_mapping::value::double as path_oncesink_mapping_value_double;
pub use oncesink_mapping::value::real as path_oncesink_mapping_value_real;
pub use oncesink_mapping::value::integer as path_oncesink_mapping_value_integer;
pub use oncesink_mapping::value::ScaledDecimal as path_oncesink_mapping_value_scaleddecimal;
pub use oncesink_mapping::value::TextColumnLimits as path_oncesink_mapping_value_textcolumnlimits;
pub use oncesink_mapping::value::characters as path_oncesink_mapping_value_characters;
pub use oncesink_mapping::value::null_character as path_oncesink_mapping_value_null_character;
pub use oncesink_mapping::value::unescape as path_oncesink_mapping_value_unescape;
pub use oncesink_mapping::value::unescape_into as path_oncesink_mapping_value_unescape_into;
pub use oncesink_mapping::value::unicode as path_oncesink_mapping_value_unicode;
pub use oncesink_mapping::value::DAY as path_oncesink_mapping_value_day;
pub use oncesink_mapping::value::Zone as path_oncesink_mapping_value_zone;
pub use oncesink_mapping::value::cut as path_oncesink_mapping_value_cut;
pub use oncesink_mapping::value::date as path_oncesink_mapping_value_date;
pub use oncesink_mapping::value::instant as path_oncesink_mapping_value_instant;
pub use oncesink_mapping::value::time_of_day as path_oncesink_mapping_value_time_of_day;
pub use oncesink_mapping::value::time_with_offset as path_oncesink_mapping_value_time_with_offset;
pub use oncesink_mapping::value::wall as path_oncesink_mapping_value_wall;
pub use oncesink_mapping::value::written as path_oncesink_mapping_value_written;
pub use oncesink_mapping::value::bytes as path_oncesink_mapping_value_bytes;
pub use oncesink_mapping::value::ConversionError as path_oncesink_mapping_value_conversionerror;
pub use oncesink_mapping::value::ColumnReadOptions as path_oncesink_mapping_value_columnreadoptions;
pub use oncesink_mapping::value::ValueInterpretation as path_oncesink_mapping_value_valueinterpretation;
pub use oncesink_mapping::value::is_null as path_oncesink_mapping_value_is_null;
pub use oncesink_mapping::value::shape as path_oncesink_mapping_value_shape;
pub use oncesink_mapping::value::wrong_type as path_oncesink_mapping_value_wrong_type;
pub use oncesink_mapping::value::number as path_oncesink_mapping_value_number;
pub use oncesink_mapping::value::decimal as path_oncesink_mapping_value_decimal_;
pub use oncesink_mapping::value::text as path_oncesink_mapping_value_text;
pub use oncesink_mapping::value::boolean as path_oncesink_mapping_value_boolean;
pub use oncesink_mapping::value::uuid as path_oncesink_mapping_value_uuid;
pub use oncesink_mapping::value::uuid_of as path_oncesink_mapping_value_uuid_of;
pub use oncesink_mapping::statement as path_oncesink_mapping_statement;
pub use oncesink_mapping::statement::NAME as path_oncesink_mapping_statement_name;
pub use oncesink_mapping::statement::Statement as path_oncesink_mapping_statement_statement;
pub use oncesink_mapping::statement::Parameter as path_oncesink_mapping_statement_parameter;
pub use oncesink_mapping::plan as path_oncesink_mapping_plan;
pub use oncesink_mapping::plan::Path as path_oncesink_mapping_plan_path;
pub use oncesink_mapping::plan::Account as path_oncesink_mapping_plan_account;
pub use oncesink_mapping::plan::FieldPathMatch as path_oncesink_mapping_plan_fieldpathmatch;
pub use oncesink_mapping::plan::MappingSummary as path_oncesink_mapping_plan_mappingsummary;
pub use oncesink_mapping::plan::Origin as path_oncesink_mapping_plan_origin;
pub use oncesink_mapping::plan::Preview as path_oncesink_mapping_plan_preview;
pub use oncesink_mapping::plan::Changes as path_oncesink_mapping_plan_changes;
pub use oncesink_mapping::plan::RecordPosition as path_oncesink_mapping_plan_recordposition;
pub use oncesink_mapping::plan::SelectedRows as path_oncesink_mapping_plan_selectedrows;
pub use oncesink_mapping::plan::EncodedBatch as path_oncesink_mapping_plan_encodedbatch;
pub use oncesink_mapping::plan::TopicMappings as path_oncesink_mapping_plan_topicmappings;
pub use oncesink_mapping::plan::WriteTarget as path_oncesink_mapping_plan_writetarget;
pub use oncesink_mapping::plan::missing_rows as path_oncesink_mapping_plan_missing_rows;
pub use oncesink_mapping::plan::none_unmatched as path_oncesink_mapping_plan_none_unmatched;
pub use oncesink_mapping::plan::EqualKeys as path_oncesink_mapping_plan_equalkeys;
pub use oncesink_mapping::plan::MergeRules as path_oncesink_mapping_plan_mergerules;
pub use oncesink_mapping::plan::EncodedCellIter as path_oncesink_mapping_plan_encodedcelliter;
pub use oncesink_mapping::plan::RowGroup as path_oncesink_mapping_plan_rowgroup;
pub use oncesink_mapping::plan::RowGroups as path_oncesink_mapping_plan_rowgroups;
pub use oncesink_mapping::plan::RowPosition as path_oncesink_mapping_plan_rowposition;
pub use oncesink_mapping::plan::ColumnConfig as path_oncesink_mapping_plan_columnconfig;
pub use oncesink_mapping::plan::ColumnFrom as path_oncesink_mapping_plan_columnfrom;
pub use oncesink_mapping::plan::Config as path_oncesink_mapping_plan_config;
pub use oncesink_mapping::plan::KeyFrom as path_oncesink_mapping_plan_keyfrom;
pub use oncesink_mapping::plan::TableConfig as path_oncesink_mapping_plan_tableconfig;
pub use oncesink_mapping::plan::TombstoneAction as path_oncesink_mapping_plan_tombstoneaction;
pub use oncesink_mapping::plan::UnknownFields as path_oncesink_mapping_plan_unknownfields;
pub use oncesink_mapping::plan::TableName as path_oncesink_mapping_plan_tablename;
pub use oncesink_mapping::plan::expand as path_oncesink_mapping_plan_expand;
pub use oncesink_mapping::plan::ConfiguredTableMappings as path_oncesink_mapping_plan_configuredtablemappings;
pub use oncesink_mapping::plan::TableMappingSection as path_oncesink_mapping_plan_tablemappingsection;
pub use oncesink_mapping::plan::TableSinkConfig as path_oncesink_mapping_plan_tablesinkconfig;
pub use oncesink_mapping::plan::check_schema_files as path_oncesink_mapping_plan_check_schema_files;
pub use oncesink_mapping::plan::capability as path_oncesink_mapping_plan_capability;
pub use oncesink_mapping::plan::capability::as_key as path_oncesink_mapping_plan_capability_as_key;
pub use oncesink_mapping::plan::capability::mode as path_oncesink_mapping_plan_capability_mode;
pub use oncesink_mapping::plan::capability::option as path_oncesink_mapping_plan_capability_option;
pub use oncesink_mapping::plan::capability::rules as path_oncesink_mapping_plan_capability_rules;
pub use oncesink_mapping::plan::capability::written as path_oncesink_mapping_plan_capability_written;
pub use oncesink_mapping::plan::capability::ONE_WRITER as path_oncesink_mapping_plan_capability_one_writer;
pub use oncesink_mapping::plan::capability::OptionalFeature as path_oncesink_mapping_plan_capability_optionalfeature;
pub use oncesink_mapping::plan::capability::Target as path_oncesink_mapping_plan_capability_target;
pub use oncesink_mapping::plan::capability::Support as path_oncesink_mapping_plan_capability_support;
pub use oncesink_mapping::plan::capability::CapabilityRow as path_oncesink_mapping_plan_capability_capabilityrow;
pub use oncesink_mapping::plan::capability::Class as path_oncesink_mapping_plan_capability_class;
pub use oncesink_mapping::plan::capability::OptionRule as path_oncesink_mapping_plan_capability_optionrule;
pub use oncesink_mapping::plan::capability::WriteModeRules as path_oncesink_mapping_plan_capability_writemoderules;
pub use oncesink_mapping::plan::Mapping as path_oncesink_mapping_plan_mapping;
pub use oncesink_mapping::plan::AcceptedValueKind as path_oncesink_mapping_plan_acceptedvaluekind;
pub use oncesink_mapping::plan::Cell as path_oncesink_mapping_plan_cell;
pub use oncesink_mapping::plan::Column as path_oncesink_mapping_plan_column;
pub use oncesink_mapping::plan::ColumnTypeDetail as path_oncesink_mapping_plan_columntypedetail;
pub use oncesink_mapping::plan::NonFinite as path_oncesink_mapping_plan_nonfinite;
pub use oncesink_mapping::plan::Table as path_oncesink_mapping_plan_table;
pub use oncesink_mapping::plan::Mode as path_oncesink_mapping_plan_mode;
pub use oncesink_mapping::plan::quote as path_oncesink_mapping_plan_quote;
pub use oncesink_mapping::plan::quote::identifier as path_oncesink_mapping_plan_quote_identifier;
pub use oncesink_mapping::plan::quote::list as path_oncesink_mapping_plan_quote_list;
pub use oncesink_mapping::plan::TypedValue as path_oncesink_mapping_plan_typedvalue;
pub use oncesink_mapping::Change as path_oncesink_mapping_change;
pub use oncesink_mapping::Decode as path_oncesink_mapping_decode;
pub use oncesink_mapping::MaybeUnchanged as path_oncesink_mapping_maybeunchanged;
pub use oncesink_mapping::Operation as path_oncesink_mapping_operation;
pub use oncesink_mapping::Database as path_oncesink_mapping_database;
pub use oncesink_mapping::TableSink as path_oncesink_mapping_tablesink;
