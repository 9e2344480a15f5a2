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
use std::path::Path;
use std::pin::Pin;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

/// Implements every public trait.
#[derive(Debug, serde::Deserialize)]
pub struct Own;

// oncesink::relay
pub fn relay_published<S>(it: oncesink::relay::Published<S>) {  }
pub use oncesink::relay::Published as path_oncesink_relay_published;
pub use oncesink::relay::migrate as path_oncesink_relay_migrate;
pub use oncesink::relay::migration_text as path_oncesink_relay_migration_text;
pub fn relay_address(it: oncesink::relay::Address) { let _: String = it.topic; }
pub fn relay_address_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::relay::Address>() }
pub fn relay_event(position: i64, id: String, aggregate_type: Option<String>, aggregate_id: Option<Vec<u8>>, event_type: Option<String>, payload: Option<Vec<u8>>, headers: Option<Vec<u8>>) -> oncesink::relay::Event { oncesink::relay::Event { position, id, aggregate_type, aggregate_id, event_type, payload, headers } }
pub fn relay_event_parts(it: oncesink::relay::Event) { let oncesink::relay::Event { position: _, id: _, aggregate_type: _, aggregate_id: _, event_type: _, payload: _, headers: _ } = it; }
pub fn relay_event_address(a0: &oncesink::relay::Event, a1: &oncesink::relay::TopicRule) -> Result<oncesink::relay::Address, String> { <oncesink::relay::Event>::address(a0, a1) }
pub fn relay_event_all_headers<'e>(a0: &'e oncesink::relay::Event, a1: &'e oncesink::relay::Address) -> impl Iterator<Item = oncesink::kafka::producer::Header<'e>> { <oncesink::relay::Event>::all_headers(a0, a1) }
pub fn relay_event_is() { fn is<T: Clone + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::relay::Event>() }
pub fn relay_topicrule(_: oncesink::relay::TopicRule) {}
pub fn relay_topicrule_fixed(a0: &oncesink::relay::TopicRule) -> Option<String> { <oncesink::relay::TopicRule>::fixed(a0) }
pub fn relay_topicrule_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::relay::TopicRule>() }
pub fn relay_entry<'l>(position: i64, id: Cow<'l, str>, dead: Option<&'l str>) -> oncesink::relay::Entry<'l> { oncesink::relay::Entry { position, id, dead } }
pub fn relay_entry_parts<'l>(it: oncesink::relay::Entry<'l>) { let oncesink::relay::Entry { position: _, id: _, dead: _ } = it; }
pub fn relay_entry_is_clone<'l>() { fn is<T: Clone>() {} is::<oncesink::relay::Entry<'l>>() }
pub fn relay_entry_is_debug<'l>() { fn is<T: Debug>() {} is::<oncesink::relay::Entry<'l>>() }
pub fn relay_entry_is_partialeq<'l>() { fn is<T: PartialEq>() {} is::<oncesink::relay::Entry<'l>>() }
pub fn relay_entry_is_eq<'l>() { fn is<T: Eq>() {} is::<oncesink::relay::Entry<'l>>() }
pub const RELAY_LEDGER_PREFIX: &'static str = oncesink::relay::LEDGER_PREFIX;
pub const RELAY_LEDGER_SETTINGS: [(&'static str, &'static str,); 3] = oncesink::relay::LEDGER_SETTINGS;
pub fn relay_ledger<'l>(source: oncesink::Uuid, entries: Vec<oncesink::relay::Entry<'l>>) -> oncesink::relay::Ledger<'l> { oncesink::relay::Ledger { source, entries } }
pub fn relay_ledger_parts<'l>(it: oncesink::relay::Ledger<'l>) { let oncesink::relay::Ledger { source: _, entries: _ } = it; }
pub fn relay_ledger_of<'l>(a0: &oncesink::Record<'l>, a1: Option<oncesink::Uuid>) -> Result<oncesink::relay::Ledger<'l>, oncesink::SinkError> { <oncesink::relay::Ledger<'l>>::of(a0, a1) }
pub fn relay_ledger_is_clone<'l>() { fn is<T: Clone>() {} is::<oncesink::relay::Ledger<'l>>() }
pub fn relay_ledger_is_debug<'l>() { fn is<T: Debug>() {} is::<oncesink::relay::Ledger<'l>>() }
pub fn relay_ledger_is_partialeq<'l>() { fn is<T: PartialEq>() {} is::<oncesink::relay::Ledger<'l>>() }
pub fn relay_ledger_is_eq<'l>() { fn is<T: Eq>() {} is::<oncesink::relay::Ledger<'l>>() }
pub fn relay_backlog(events: i64, positions: Option<(i64, i64,)>, age_ms: Option<i64>, dead: i64) -> oncesink::relay::Backlog { oncesink::relay::Backlog { events, positions, age_ms, dead } }
pub fn relay_backlog_parts(it: oncesink::relay::Backlog) { let oncesink::relay::Backlog { events: _, positions: _, age_ms: _, dead: _ } = it; }
pub fn relay_backlog_is() { fn is<T: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::relay::Backlog>() }
pub fn relay_columns(it: oncesink::relay::Columns) { let _: String = it.position; let _: String = it.event_id; let _: String = it.aggregate_id; let _: String = it.payload; let _: String = it.aggregate_type; let _: String = it.event_type; let _: String = it.headers; let _: String = it.created_at; }
pub fn relay_columns_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + serde::de::DeserializeOwned>() {} is::<oncesink::relay::Columns>() }
pub const RELAY_OUTBOX: &'static str = oncesink::relay::OUTBOX;
#[oncesink::async_trait]
impl<S: oncesink::store::Store> oncesink::relay::Outbox<S> for Own {
    fn source(&self) -> Option<oncesink::Uuid> { panic!() }
    fn remarks(&self) -> Vec<String> { panic!() }
    async fn enlist(&self, _1: &mut S::Tx) -> Result<(), oncesink::Failure> { panic!() }
    async fn applied(&self, _1: &mut S::Tx, _2: &str, _3: &oncesink::TopicPartition) -> Result<Option<i64>, oncesink::Failure> { panic!() }
    async fn look(&self, _1: &mut S::Tx, _2: i64, _3: &mut oncesink::relay::Page) -> Result<(), oncesink::Failure> { panic!() }
    async fn writers(&self, _1: &mut S::Tx) -> Result<Option<Vec<String>>, oncesink::Failure> { panic!() }
    async fn backlog(&self, _1: &mut S::Tx) -> Result<oncesink::relay::Backlog, oncesink::Failure> { panic!() }
    async fn stop_at(&self, _1: &mut S::Tx, _2: i64) -> Result<Option<String>, oncesink::Failure> { panic!() }
    async fn skip(&self, _1: &mut S::Tx, _2: i64, _3: &str) -> Result<Option<i64>, oncesink::Failure> { panic!() }
}
pub fn relay_outboxkeys(it: oncesink::relay::OutboxKeys) { let _: String = it.relay; let _: String = it.table; let _: oncesink::relay::Columns = it.columns; }
pub fn relay_outboxkeys_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Serialize + Sync + serde::de::DeserializeOwned>() {} is::<oncesink::relay::OutboxKeys>() }
pub fn relay_page(it: oncesink::relay::Page) {  }
pub fn relay_page_limit(a0: &oncesink::relay::Page) -> usize { <oncesink::relay::Page>::limit(a0) }
pub fn relay_page_push(a0: &mut oncesink::relay::Page, a1: oncesink::relay::Event) { <oncesink::relay::Page>::push(a0, a1) }
pub fn relay_page_overflows(a0: &oncesink::relay::Page) -> bool { <oncesink::relay::Page>::overflows(a0) }
pub fn relay_page_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::relay::Page>() }
pub fn relay_relay<S, K>(it: oncesink::relay::Relay<S, K>) {  }
pub fn relay_relay_task<S: oncesink::store::Store, K: oncesink::relay::Outbox<S>>(a0: oncesink::relay::Relay<S, K>, a1: bool) -> oncesink::SinkTask { <oncesink::relay::Relay<S, K>>::task(a0, a1) }
pub fn relay_relay_new<S: oncesink::store::Store, K: oncesink::relay::Outbox<S>>(a0: &oncesink::config::KafkaSection, a1: &oncesink::config::SinkSection, a2: S) -> Result<oncesink::relay::Relay<S, K>, oncesink::Failure> { <oncesink::relay::Relay<S, K>>::new(a0, a1, a2) }
pub fn relay_relay_store<'s, S: oncesink::store::Store, K: oncesink::relay::Outbox<S>>(a0: &'s oncesink::relay::Relay<S, K>) -> &'s S { <oncesink::relay::Relay<S, K>>::store(a0) }
pub async fn relay_relay_inspect<S: oncesink::store::Store, K: oncesink::relay::Outbox<S>>(a0: &oncesink::relay::Relay<S, K>, a1: usize) -> Result<oncesink::relay::Inspection, oncesink::Failure> { <oncesink::relay::Relay<S, K>>::inspect(a0, a1).await }
pub async fn relay_relay_ledger_head<S: oncesink::store::Store, K: oncesink::relay::Outbox<S>>(a0: &oncesink::relay::Relay<S, K>) -> Result<Vec<oncesink::Part>, oncesink::Failure> { <oncesink::relay::Relay<S, K>>::ledger_head(a0).await }
pub async fn relay_relay_owns<S: oncesink::store::Store, K: oncesink::relay::Outbox<S>>(a0: &oncesink::relay::Relay<S, K>, a1: &[oncesink::Part]) -> Result<(), oncesink::Failure> { <oncesink::relay::Relay<S, K>>::owns(a0, a1).await }
pub async fn relay_relay_skip<S: oncesink::store::Store, K: oncesink::relay::Outbox<S>>(a0: &oncesink::relay::Relay<S, K>, a1: i64, a2: &str) -> Result<(), oncesink::store::operator_rules::VerbError> { <oncesink::relay::Relay<S, K>>::skip(a0, a1, a2).await }
pub fn relay_inspection(it: oncesink::relay::Inspection) { let _: String = it.table; let _: oncesink::relay::Backlog = it.backlog; let _: Vec<oncesink::relay::Event> = it.events; let _: Vec<String> = it.remarks; }
pub fn relay_inspection_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::relay::Inspection>() }
pub fn relay_transactional_id(a0: &str) -> String { oncesink::relay::transactional_id(a0) }
pub fn relay_promise(a0: &oncesink::config::RelaySection, a1: &str) -> String { oncesink::relay::promise(a0, a1) }

// oncesink::config
pub const CONFIG_REFERENCE: &'static str = oncesink::config::REFERENCE;
pub fn config_groupprotocol(it: oncesink::config::GroupProtocol) -> oncesink::config::GroupProtocol { match it { oncesink::config::GroupProtocol::Cooperative => oncesink::config::GroupProtocol::Cooperative, oncesink::config::GroupProtocol::Consumer => oncesink::config::GroupProtocol::Consumer } }
pub fn config_groupprotocol_is() { fn is<T: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::config::GroupProtocol>() }
pub fn config_choice(it: oncesink::config::Choice) -> oncesink::config::Choice { match it { oncesink::config::Choice::Tombstone => oncesink::config::Choice::Tombstone, oncesink::config::Choice::AcceptUniqueIndexes => oncesink::config::Choice::AcceptUniqueIndexes, oncesink::config::Choice::ExtraColumn => oncesink::config::Choice::ExtraColumn, oncesink::config::Choice::Zone => oncesink::config::Choice::Zone, oncesink::config::Choice::Schema => oncesink::config::Choice::Schema, oncesink::config::Choice::DeadLetters => oncesink::config::Choice::DeadLetters, oncesink::config::Choice::ForeignKeyWait => oncesink::config::Choice::ForeignKeyWait, oncesink::config::Choice::Writers => oncesink::config::Choice::Writers, oncesink::config::Choice::Processes => oncesink::config::Choice::Processes, oncesink::config::Choice::Password => oncesink::config::Choice::Password, oncesink::config::Choice::Tls => oncesink::config::Choice::Tls, oncesink::config::Choice::AsynchronousCommit => oncesink::config::Choice::AsynchronousCommit, oncesink::config::Choice::Pooler => oncesink::config::Choice::Pooler, oncesink::config::Choice::Hosts => oncesink::config::Choice::Hosts, oncesink::config::Choice::OwnStatements => oncesink::config::Choice::OwnStatements } }
pub const CONFIG_CHOICE_ALL: &'static [oncesink::config::Choice] = <oncesink::config::Choice>::ALL;
pub const fn config_choice_name(a0: oncesink::config::Choice) -> &'static str { <oncesink::config::Choice>::name(a0) }
pub fn config_choice_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::config::Choice>() }
pub const CONFIG_ONE_WRITER: &'static str = oncesink::config::ONE_WRITER;
pub fn config_environment(_: oncesink::config::Environment) {}
pub fn config_environment_process() -> oncesink::config::Environment { <oncesink::config::Environment>::process() }
pub fn config_environment_get<'s>(a0: &'s oncesink::config::Environment, a1: &str) -> Option<&'s str> { <oncesink::config::Environment>::get(a0, a1) }
pub fn config_environment_is() { fn is<T: Clone + Default + FromIterator<(String, String,)> + Send + Sync>() {} is::<oncesink::config::Environment>() }
pub fn config_configerror(it: oncesink::config::ConfigError) {  }
pub fn config_configerror_lines(a0: &oncesink::config::ConfigError) -> impl Iterator<Item = String> + '_ { <oncesink::config::ConfigError>::lines(a0) }
pub fn config_configerror_is() { fn is<T: Clone + Debug + Display + Eq + Error + PartialEq + Send + Sync>() {} is::<oncesink::config::ConfigError>() }
pub fn config_httpsection(listen: SocketAddr) -> oncesink::config::HttpSection { oncesink::config::HttpSection { listen } }
pub fn config_httpsection_parts(it: oncesink::config::HttpSection) { let oncesink::config::HttpSection { listen: _ } = it; }
pub fn config_httpsection_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::config::HttpSection>() }
impl oncesink::config::KafkaProperties for Own {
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
pub fn config_librdkafka() -> oncesink::config::Librdkafka { oncesink::config::Librdkafka }
pub fn config_librdkafka_is() { fn is<T: Clone + Copy + Debug + Default + Send + Sync + oncesink::config::KafkaProperties>() {} is::<oncesink::config::Librdkafka>() }
pub fn config_located<T>(value: T, at: Option<String>) -> oncesink::config::Located<T> { oncesink::config::Located { value, at } }
pub fn config_located_parts<T>(it: oncesink::config::Located<T>) { let oncesink::config::Located { value: _, at: _ } = it; }
pub fn config_located_mistake<T>(a0: &oncesink::config::Located<T>, a1: &str) -> String { <oncesink::config::Located<T>>::mistake(a0, a1) }
pub fn config_located_is_clone<T: Clone>() { fn is<T: Clone>() {} is::<oncesink::config::Located<T>>() }
pub fn config_located_is_debug<T: Debug>() { fn is<T: Debug>() {} is::<oncesink::config::Located<T>>() }
pub const CONFIG_RELAY_REFERENCE: &'static str = oncesink::config::RELAY_REFERENCE;
pub fn config_relaysection(it: oncesink::config::RelaySection) { let _: oncesink::relay::OutboxKeys = it.outbox; let _: oncesink::relay::TopicRule = it.topic; let _: oncesink::config::BatchSection = it.batch; let _: oncesink::config::OnBadRecord = it.on_bad_event; }
pub fn config_relaysection_is() { fn is<T: Clone + Debug + PartialEq + Send + Sync>() {} is::<oncesink::config::RelaySection>() }
pub fn config_resolved(it: oncesink::config::Resolved) {  }
pub fn config_resolved_load(a0: &Path, a1: &oncesink::config::Environment, a2: &oncesink::config::Known<'_>) -> Result<oncesink::config::Resolved, oncesink::config::ConfigError> { <oncesink::config::Resolved>::load(a0, a1, a2) }
pub fn config_resolved_parse(a0: &str, a1: &str, a2: &oncesink::config::Environment, a3: &oncesink::config::Known<'_>) -> Result<oncesink::config::Resolved, oncesink::config::ConfigError> { <oncesink::config::Resolved>::parse(a0, a1, a2, a3) }
pub fn config_resolved_keys<'s>(a0: &'s oncesink::config::Resolved) -> &'s [oncesink::config::ResolvedKey] { <oncesink::config::Resolved>::keys(a0) }
pub fn config_resolved_remark(a0: &mut oncesink::config::Resolved, a1: &[&str], a2: &str) { <oncesink::config::Resolved>::remark(a0, a1, a2) }
pub fn config_resolved_is_default(a0: &oncesink::config::Resolved, a1: &[&str]) -> bool { <oncesink::config::Resolved>::is_default(a0, a1) }
pub fn config_resolved_toml(a0: &oncesink::config::Resolved) -> String { <oncesink::config::Resolved>::toml(a0) }
pub fn config_resolved_is() { fn is<T: Clone + Debug + PartialEq + Send + Sync>() {} is::<oncesink::config::Resolved>() }
pub fn config_resolvedkey(it: oncesink::config::ResolvedKey) { let _: Vec<String> = it.path; let _: serde_json::Value = it.value; let _: String = it.from; }
pub fn config_resolvedkey_is() { fn is<T: Clone + Debug + PartialEq + Send + Sync>() {} is::<oncesink::config::ResolvedKey>() }
pub fn config_secret(it: oncesink::config::Secret) {  }
pub fn config_secret_literal(a0: impl Into<String>) -> oncesink::config::Secret { <oncesink::config::Secret>::literal(a0) }
pub fn config_secret_parse(a0: &str) -> Result<oncesink::config::Secret, String> { <oncesink::config::Secret>::parse(a0) }
pub fn config_secret_expose<'s>(a0: &'s oncesink::config::Secret) -> &'s str { <oncesink::config::Secret>::expose(a0) }
pub fn config_secret_current(a0: &oncesink::config::Secret) -> Result<String, String> { <oncesink::config::Secret>::current(a0) }
pub fn config_secret_is() { fn is<T: Clone + Debug + Display + Eq + From<&'static String> + From<&'static str> + From<String> + PartialEq + Send + Sync>() {} is::<oncesink::config::Secret>() }
pub fn config_badrecordsmax(number: u64, share: u64) -> oncesink::config::BadRecordsMax { oncesink::config::BadRecordsMax { number, share } }
pub fn config_badrecordsmax_parts(it: oncesink::config::BadRecordsMax) { let oncesink::config::BadRecordsMax { number: _, share: _ } = it; }
pub fn config_badrecordsmax_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::config::BadRecordsMax>() }
pub fn config_batchsection(rows: usize, bytes: u64, linger: Duration) -> oncesink::config::BatchSection { oncesink::config::BatchSection { rows, bytes, linger } }
pub fn config_batchsection_parts(it: oncesink::config::BatchSection) { let oncesink::config::BatchSection { rows: _, bytes: _, linger: _ } = it; }
pub fn config_batchsection_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::config::BatchSection>() }
pub fn config_onbadrecord(it: oncesink::config::OnBadRecord) -> oncesink::config::OnBadRecord { match it { oncesink::config::OnBadRecord::Stop => oncesink::config::OnBadRecord::Stop, oncesink::config::OnBadRecord::DeadLetter => oncesink::config::OnBadRecord::DeadLetter, oncesink::config::OnBadRecord::Skip => oncesink::config::OnBadRecord::Skip } }
pub const fn config_onbadrecord_word(a0: oncesink::config::OnBadRecord) -> &'static str { <oncesink::config::OnBadRecord>::word(a0) }
pub fn config_onbadrecord_is() { fn is<T: Clone + Copy + Debug + Default + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::config::OnBadRecord>() }
pub fn config_onexpired_continue(a0: oncesink::position::StartPolicy) -> oncesink::config::OnExpired { oncesink::config::OnExpired::Continue(a0) }
pub fn config_onexpired(it: oncesink::config::OnExpired) -> oncesink::config::OnExpired { match it { oncesink::config::OnExpired::Stop => oncesink::config::OnExpired::Stop, oncesink::config::OnExpired::Continue(a0) => oncesink::config::OnExpired::Continue(a0) } }
pub fn config_onexpired_is() { fn is<T: Clone + Copy + Debug + Default + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::config::OnExpired>() }
pub fn config_sinksection(it: oncesink::config::SinkSection) { let _: String = it.name; let _: Vec<String> = it.topics; let _: String = it.group; let _: oncesink::position::StartPolicy = it.start; let _: Option<String> = it.start_group; let _: bool = it.mirror_offsets; let _: oncesink::schemas::Schemas = it.schemas; let _: usize = it.writers; let _: oncesink::config::BatchSection = it.batch; let _: u64 = it.memory; let _: Duration = it.drain; let _: Duration = it.timeout; let _: oncesink::config::OnExpired = it.on_expired; let _: oncesink::config::OnBadRecord = it.on_bad_record; let _: Option<oncesink::config::BadRecordsMax> = it.bad_records_max; let _: Duration = it.foreign_key_wait; let _: bool = it.into_rows; let _: Option<oncesink::inbox::Dedupe> = it.dedupe; let _: oncesink::config::TargetSection = it.target; }
pub fn config_sinksection_relay<'s>(a0: &'s oncesink::config::SinkSection) -> Option<&'s oncesink::config::RelaySection> { <oncesink::config::SinkSection>::relay(a0) }
pub fn config_sinksection_keys_in_file<'s>(a0: &'s oncesink::config::SinkSection) -> [&'static str; 2] { <oncesink::config::SinkSection>::keys_in_file(a0) }
pub fn config_sinksection_sink_config<C: DeserializeOwned>(a0: &oncesink::config::SinkSection) -> Result<C, oncesink::config::ConfigError> { <oncesink::config::SinkSection>::sink_config::<C>(a0) }
pub fn config_sinksection_is() { fn is<T: Clone + Debug + PartialEq + Send + Sync>() {} is::<oncesink::config::SinkSection>() }
pub fn config_parse_policy(a0: &str) -> Option<oncesink::position::StartPolicy> { oncesink::config::parse_policy(a0) }
pub fn config_durability(it: oncesink::config::Durability) -> oncesink::config::Durability { match it { oncesink::config::Durability::Synchronous => oncesink::config::Durability::Synchronous, oncesink::config::Durability::Asynchronous => oncesink::config::Durability::Asynchronous } }
pub fn config_durability_is() { fn is<T: Clone + Copy + Debug + Default + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::config::Durability>() }
pub fn config_kind(name: &'static str, schemes: &'static [&'static str], example: &'static str, check_url: fn(&str) -> Result<(), String>, one_writer: bool, refuses: fn(oncesink::config::Choice) -> Option<&'static str>) -> oncesink::config::Kind { oncesink::config::Kind { name, schemes, example, check_url, one_writer, refuses } }
pub fn config_kind_parts(it: oncesink::config::Kind) { let oncesink::config::Kind { name: _, schemes: _, example: _, check_url: _, one_writer: _, refuses: _ } = it; }
pub fn config_kind_is() { fn is<T: Clone + Copy + Debug + Send + Sync>() {} is::<oncesink::config::Kind>() }
pub fn config_targetsection(it: oncesink::config::TargetSection) { let _: String = it.kind; let _: oncesink::config::Secret = it.url; let _: Option<oncesink::config::Secret> = it.password; let _: String = it.offsets; let _: oncesink::config::Durability = it.durability; let _: bool = it.pooler; }
pub fn config_targetsection_cluster<'s>(a0: &'s oncesink::config::TargetSection) -> Option<&'s oncesink::config::KafkaSection> { <oncesink::config::TargetSection>::cluster(a0) }
pub fn config_targetsection_shown(a0: &oncesink::config::TargetSection) -> String { <oncesink::config::TargetSection>::shown(a0) }
pub fn config_targetsection_is() { fn is<T: Clone + Debug + PartialEq + Send + Sync>() {} is::<oncesink::config::TargetSection>() }
pub const CONFIG_REFERENCE_: &'static str = oncesink::config::REFERENCE;
pub fn config_known<'a>(kafka: &'a (dyn oncesink::config::KafkaProperties), kinds: &'a [oncesink::config::Kind]) -> oncesink::config::Known<'a> { oncesink::config::Known { kafka, kinds } }
pub fn config_known_parts<'a>(it: oncesink::config::Known<'a>) { let oncesink::config::Known { kafka: _, kinds: _ } = it; }
pub fn config_known_is_clone<'a>() { fn is<T: Clone>() {} is::<oncesink::config::Known<'a>>() }
pub fn config_known_is_copy<'a>() { fn is<T: Copy>() {} is::<oncesink::config::Known<'a>>() }
pub fn config_config(kafka: oncesink::config::KafkaSection, http: oncesink::config::HttpSection, sinks: Vec<oncesink::config::SinkSection>) -> oncesink::config::Config { oncesink::config::Config { kafka, http, sinks } }
pub fn config_config_parts(it: oncesink::config::Config) { let oncesink::config::Config { kafka: _, http: _, sinks: _ } = it; }
pub fn config_config_load(a0: &Path, a1: &oncesink::config::Environment, a2: &oncesink::config::Known<'_>) -> Result<oncesink::config::Config, oncesink::config::ConfigError> { <oncesink::config::Config>::load(a0, a1, a2) }
pub fn config_config_text(a0: &Path) -> Result<String, oncesink::config::ConfigError> { <oncesink::config::Config>::text(a0) }
pub fn config_config_parse(a0: &str, a1: &str, a2: &oncesink::config::Environment, a3: &oncesink::config::Known<'_>) -> Result<oncesink::config::Config, oncesink::config::ConfigError> { <oncesink::config::Config>::parse(a0, a1, a2, a3) }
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
    fn seat(&self) -> Option<oncesink::kafka::Seat> { panic!() }
    async fn may_begin(&self, _1: &str) -> Result<(), oncesink::Failure> { panic!() }
    fn session_id(_0: &Self::Session) -> Self::SessionId { panic!() }
    fn tx_session_id(_0: &Self::Tx) -> Self::SessionId { panic!() }
    async fn end_session(&self, _1: Self::SessionId) -> Result<bool, oncesink::Failure> { panic!() }
    async fn recorded(&self, _1: &[Arc<str>]) -> Result<Vec<Option<i32>>, oncesink::Failure> { panic!() }
    async fn register(&self, _1: &oncesink::store::Identity, _2: &oncesink::store::Starts) -> Result<(), oncesink::Failure> { panic!() }
    async fn claim(&self, _1: &oncesink::store::Identity, _2: &[oncesink::store::Wanted]) -> Result<Vec<oncesink::store::Claim>, oncesink::Failure> { panic!() }
    async fn claim_waiting(&self, _1: &oncesink::store::Identity, _2: &oncesink::store::Wanted, _3: bool) -> Result<oncesink::store::Claim, oncesink::Failure> { panic!() }
    async fn rested(&self, _1: Self::Session) -> Option<Self::Session> { panic!() }
    async fn begin(&self, _1: Self::Session, _2: oncesink::Statements) -> Result<Self::Tx, oncesink::Failure> { panic!() }
    async fn advance(&self, _1: &mut Self::Tx, _2: &[oncesink::store::Step]) -> Result<Vec<bool>, oncesink::Failure> { panic!() }
    async fn dead_letters(&self, _1: &mut Self::Tx, _2: &[oncesink::DeadLetter<'_>]) -> Result<(), oncesink::Failure> { panic!() }
    fn letter_room(&self, _1: &Self::Tx) -> Option<oncesink::store::LetterRoom> { panic!() }
    fn seen_ids(&self) -> Option<Box<(dyn oncesink::inbox::SeenIds<Self::Tx> + '_)>> { panic!() }
    fn tables(&self) -> Option<Box<(dyn oncesink::tables::Tables + '_)>> { panic!() }
    async fn guard(&self, _1: &mut Self::Tx) -> Result<(), oncesink::Failure> { panic!() }
    async fn commit(&self, _1: Self::Tx) -> Result<Self::Session, oncesink::CommitFailure> { panic!() }
    async fn rollback(&self, _1: Self::Tx) -> Option<Self::Session> { panic!() }
    async fn locked(&self, _1: &[oncesink::store::Step]) -> Result<Vec<oncesink::TopicPartition>, oncesink::Failure> { panic!() }
    async fn settle(&self, _1: &[oncesink::store::Step], _2: oncesink::Uuid) -> Result<Vec<oncesink::store::Settled>, oncesink::Failure> { panic!() }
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
pub fn store_mysql_server(it: oncesink::store::mysql::Server) { let _: String = it.version; let _: bool = it.is_mariadb; let _: usize = it.max_allowed_packet; let _: String = it.account; let _: String = it.encryption; }
pub fn store_mysql_server_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::mysql::Server>() }
pub fn store_mysql_session(it: oncesink::store::mysql::Session) {  }
pub fn store_mysql_session_id(a0: &oncesink::mysql::Session) -> oncesink::mysql::SessionId { <oncesink::mysql::Session>::id(a0) }
pub fn store_mysql_session_server<'s>(a0: &'s oncesink::mysql::Session) -> &'s oncesink::mysql::Server { <oncesink::mysql::Session>::server(a0) }
pub fn store_mysql_session_is() { fn is<T: Send + Sync>() {} is::<oncesink::store::mysql::Session>() }
pub fn store_mysql_sessionid(it: oncesink::store::mysql::SessionId) {  }
pub fn store_mysql_sessionid_is() { fn is<T: Clone + Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::store::mysql::SessionId>() }
pub fn store_mysql_sql(it: oncesink::store::mysql::Sql) {  }
pub fn store_mysql_sql_is_executor<'c>(it: &'c mut oncesink::mysql::Sql) -> impl oncesink::sqlx::Executor<'c> { it }
pub fn store_mysql_sql_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::store::mysql::Sql>() }
pub fn store_mysql_tx(it: oncesink::store::mysql::Tx) {  }
pub fn store_mysql_tx_sql<'s>(a0: &'s mut oncesink::mysql::Tx) -> &'s mut oncesink::mysql::Sql { <oncesink::mysql::Tx>::sql(a0) }
pub fn store_mysql_tx_session_id(a0: &oncesink::mysql::Tx) -> oncesink::mysql::SessionId { <oncesink::mysql::Tx>::session_id(a0) }
pub fn store_mysql_tx_server<'s>(a0: &'s oncesink::mysql::Tx) -> &'s oncesink::mysql::Server { <oncesink::mysql::Tx>::server(a0) }
pub fn store_mysql_tx_database<'s>(a0: &'s oncesink::mysql::Tx) -> &'s str { <oncesink::mysql::Tx>::database(a0) }
pub fn store_mysql_tx_is() { fn is<T: Send + Sync>() {} is::<oncesink::store::mysql::Tx>() }
pub fn store_mysql_storage_unfit(a0: String) -> oncesink::store::mysql::Storage { oncesink::store::mysql::Storage::Unfit(a0) }
pub fn store_mysql_storage(it: oncesink::store::mysql::Storage) -> oncesink::store::mysql::Storage { match it { oncesink::store::mysql::Storage::Permanent => oncesink::store::mysql::Storage::Permanent, oncesink::store::mysql::Storage::Missing => oncesink::store::mysql::Storage::Missing, oncesink::store::mysql::Storage::Unfit(a0) => oncesink::store::mysql::Storage::Unfit(a0) } }
pub fn store_mysql_storage_problem(a0: &oncesink::mysql::Storage, a1: &str, a2: &str) -> Option<String> { <oncesink::mysql::Storage>::problem(a0, a1, a2) }
pub fn store_mysql_storage_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::mysql::Storage>() }
pub async fn store_mysql_storage_of(a0: &mut oncesink::mysql::Tx, a1: &str, a2: &str) -> Result<oncesink::mysql::Storage, oncesink::Failure> { oncesink::store::mysql::storage_of(a0, a1, a2).await }
pub fn store_mysql_mysql(it: oncesink::store::mysql::Mysql) {  }
pub async fn store_mysql_mysql_pending(a0: &oncesink::mysql::Mysql) -> Result<Vec<i32>, oncesink::Failure> { <oncesink::mysql::Mysql>::pending(a0).await }
pub async fn store_mysql_mysql_apply(a0: &oncesink::mysql::Mysql, a1: Option<oncesink::store::operator_rules::Meaning>) -> Result<Vec<String>, oncesink::Failure> { <oncesink::mysql::Mysql>::apply(a0, a1).await }
pub async fn store_mysql_mysql_status(a0: &oncesink::mysql::Mysql, a1: Option<&str>) -> Result<Vec<oncesink::store::operator_rules::StatusRow>, oncesink::Failure> { <oncesink::mysql::Mysql>::status(a0, a1).await }
pub async fn store_mysql_mysql_skip(a0: &oncesink::mysql::Mysql, a1: &oncesink::TopicPartition, a2: i64, a3: &str) -> Result<oncesink::store::operator_rules::Moved, oncesink::store::operator_rules::VerbError> { <oncesink::mysql::Mysql>::skip(a0, a1, a2, a3).await }
pub async fn store_mysql_mysql_resume(a0: &oncesink::mysql::Mysql, a1: &oncesink::TopicPartition, a2: Option<&str>) -> Result<oncesink::store::operator_rules::Moved, oncesink::store::operator_rules::VerbError> { <oncesink::mysql::Mysql>::resume(a0, a1, a2).await }
pub async fn store_mysql_mysql_reset(a0: &oncesink::mysql::Mysql, a1: &oncesink::store::operator_rules::Reset<'_>) -> Result<Vec<oncesink::store::operator_rules::Moved>, oncesink::store::operator_rules::VerbError> { <oncesink::mysql::Mysql>::reset(a0, a1).await }
pub async fn store_mysql_mysql_take_over(a0: &oncesink::mysql::Mysql, a1: &oncesink::store::TopicIdentity, a2: &str, a3: &str) -> Result<Vec<oncesink::store::operator_rules::Moved>, oncesink::store::operator_rules::VerbError> { <oncesink::mysql::Mysql>::take_over(a0, a1, a2, a3).await }
pub fn store_mysql_mysql_print(a0: &oncesink::mysql::Mysql) -> String { <oncesink::mysql::Mysql>::print(a0) }
pub async fn store_mysql_mysql_print_with_grants(a0: &oncesink::mysql::Mysql) -> Result<String, oncesink::Failure> { <oncesink::mysql::Mysql>::print_with_grants(a0).await }
pub async fn store_mysql_mysql_preflight(a0: &oncesink::mysql::Mysql) -> Result<oncesink::store::operator_rules::Preflight, oncesink::Failure> { <oncesink::mysql::Mysql>::preflight(a0).await }
pub fn store_mysql_mysql_new(a0: oncesink::mysql::MysqlConfig, a1: &str) -> Result<oncesink::mysql::Mysql, oncesink::Failure> { <oncesink::mysql::Mysql>::new(a0, a1) }
pub fn store_mysql_mysql_acting_as(a0: oncesink::mysql::Mysql, a1: &str) -> oncesink::mysql::Mysql { <oncesink::mysql::Mysql>::acting_as(a0, a1) }
pub fn store_mysql_mysql_sessions_ended(a0: &oncesink::mysql::Mysql) -> u64 { <oncesink::mysql::Mysql>::sessions_ended(a0) }
pub fn store_mysql_mysql_offsets_table(a0: &oncesink::mysql::Mysql) -> String { <oncesink::mysql::Mysql>::offsets_table(a0) }
pub fn store_mysql_mysql_is() { fn is<T: Send + Sync + oncesink::store::Store>() {} is::<oncesink::store::mysql::Mysql>() }

// oncesink::store::postgres
pub fn store_postgres_postgresconfig(url: oncesink::config::Secret, password: Option<oncesink::config::Secret>, offsets: Option<String>, durability: oncesink::config::Durability, pooler: bool, timeouts: oncesink::postgres::Timeouts) -> oncesink::store::postgres::PostgresConfig { oncesink::store::postgres::PostgresConfig { url, password, offsets, durability, pooler, timeouts } }
pub fn store_postgres_postgresconfig_parts(it: oncesink::store::postgres::PostgresConfig) { let oncesink::store::postgres::PostgresConfig { url: _, password: _, offsets: _, durability: _, pooler: _, timeouts: _ } = it; }
pub fn store_postgres_postgresconfig_new(a0: impl Into<oncesink::config::Secret>) -> oncesink::postgres::PostgresConfig { <oncesink::postgres::PostgresConfig>::new(a0) }
pub fn store_postgres_postgresconfig_with_offsets(a0: oncesink::postgres::PostgresConfig, a1: impl Into<String>) -> oncesink::postgres::PostgresConfig { <oncesink::postgres::PostgresConfig>::with_offsets(a0, a1) }
pub fn store_postgres_postgresconfig_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::store::postgres::PostgresConfig>() }
pub fn store_postgres_timeouts(statement: Duration, lock: Duration, connect: Duration, idle_in_transaction: Duration) -> oncesink::store::postgres::Timeouts { oncesink::store::postgres::Timeouts { statement, lock, connect, idle_in_transaction } }
pub fn store_postgres_timeouts_parts(it: oncesink::store::postgres::Timeouts) { let oncesink::store::postgres::Timeouts { statement: _, lock: _, connect: _, idle_in_transaction: _ } = it; }
pub fn store_postgres_timeouts_is() { fn is<T: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::postgres::Timeouts>() }
pub fn store_postgres_left_open(a0: &str, a1: &oncesink::config::Environment) -> Option<String> { oncesink::store::postgres::left_open(a0, a1) }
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
pub fn store_postgres_storage_unfit(relation: String, why: &'static str) -> oncesink::store::postgres::Storage { oncesink::store::postgres::Storage::Unfit { relation, why } }
pub fn store_postgres_storage(it: oncesink::store::postgres::Storage) -> oncesink::store::postgres::Storage { match it { oncesink::store::postgres::Storage::Permanent => oncesink::store::postgres::Storage::Permanent, oncesink::store::postgres::Storage::Missing => oncesink::store::postgres::Storage::Missing, oncesink::store::postgres::Storage::Unfit { relation, why } => oncesink::store::postgres::Storage::Unfit { relation, why } } }
pub fn store_postgres_storage_problem(a0: &oncesink::postgres::Storage, a1: &str, a2: &str) -> Option<String> { <oncesink::postgres::Storage>::problem(a0, a1, a2) }
pub fn store_postgres_storage_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::postgres::Storage>() }
pub async fn store_postgres_storage_of(a0: &mut oncesink::postgres::Tx, a1: &str, a2: &str) -> Result<oncesink::postgres::Storage, oncesink::Failure> { oncesink::store::postgres::storage_of(a0, a1, a2).await }
pub fn store_postgres_postgres(it: oncesink::store::postgres::Postgres) {  }
pub async fn store_postgres_postgres_pending(a0: &oncesink::postgres::Postgres) -> Result<Vec<i32>, oncesink::Failure> { <oncesink::postgres::Postgres>::pending(a0).await }
pub async fn store_postgres_postgres_apply(a0: &oncesink::postgres::Postgres, a1: Option<oncesink::store::operator_rules::Meaning>) -> Result<Vec<String>, oncesink::Failure> { <oncesink::postgres::Postgres>::apply(a0, a1).await }
pub async fn store_postgres_postgres_status(a0: &oncesink::postgres::Postgres, a1: Option<&str>) -> Result<Vec<oncesink::store::operator_rules::StatusRow>, oncesink::Failure> { <oncesink::postgres::Postgres>::status(a0, a1).await }
pub async fn store_postgres_postgres_skip(a0: &oncesink::postgres::Postgres, a1: &oncesink::TopicPartition, a2: i64, a3: &str) -> Result<oncesink::store::operator_rules::Moved, oncesink::store::operator_rules::VerbError> { <oncesink::postgres::Postgres>::skip(a0, a1, a2, a3).await }
pub async fn store_postgres_postgres_resume(a0: &oncesink::postgres::Postgres, a1: &oncesink::TopicPartition, a2: Option<&str>) -> Result<oncesink::store::operator_rules::Moved, oncesink::store::operator_rules::VerbError> { <oncesink::postgres::Postgres>::resume(a0, a1, a2).await }
pub async fn store_postgres_postgres_reset(a0: &oncesink::postgres::Postgres, a1: &oncesink::store::operator_rules::Reset<'_>) -> Result<Vec<oncesink::store::operator_rules::Moved>, oncesink::store::operator_rules::VerbError> { <oncesink::postgres::Postgres>::reset(a0, a1).await }
pub async fn store_postgres_postgres_take_over(a0: &oncesink::postgres::Postgres, a1: &oncesink::store::TopicIdentity, a2: &str, a3: &str) -> Result<Vec<oncesink::store::operator_rules::Moved>, oncesink::store::operator_rules::VerbError> { <oncesink::postgres::Postgres>::take_over(a0, a1, a2, a3).await }
pub async fn store_postgres_postgres_print(a0: &oncesink::postgres::Postgres) -> Result<String, oncesink::Failure> { <oncesink::postgres::Postgres>::print(a0).await }
pub async fn store_postgres_postgres_preflight(a0: &oncesink::postgres::Postgres) -> Result<oncesink::store::operator_rules::Preflight, oncesink::Failure> { <oncesink::postgres::Postgres>::preflight(a0).await }
pub fn store_postgres_postgres_new(a0: oncesink::postgres::PostgresConfig, a1: &str) -> Result<oncesink::postgres::Postgres, oncesink::Failure> { <oncesink::postgres::Postgres>::new(a0, a1) }
pub fn store_postgres_postgres_acting_as(a0: oncesink::postgres::Postgres, a1: &str) -> oncesink::postgres::Postgres { <oncesink::postgres::Postgres>::acting_as(a0, a1) }
pub fn store_postgres_postgres_sessions_ended(a0: &oncesink::postgres::Postgres) -> u64 { <oncesink::postgres::Postgres>::sessions_ended(a0) }
pub async fn store_postgres_postgres_offsets_table(a0: &oncesink::postgres::Postgres) -> Result<String, oncesink::Failure> { <oncesink::postgres::Postgres>::offsets_table(a0).await }
pub fn store_postgres_postgres_is() { fn is<T: Send + Sync + oncesink::store::Store>() {} is::<oncesink::store::postgres::Postgres>() }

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
pub async fn store_sqlite_unfit(a0: &mut oncesink::sqlite::Tx, a1: &str) -> Result<Option<String>, oncesink::Failure> { oncesink::store::sqlite::unfit(a0, a1).await }
pub fn store_sqlite_sqlite(it: oncesink::store::sqlite::Sqlite) {  }
pub async fn store_sqlite_sqlite_pending(a0: &oncesink::sqlite::Sqlite) -> Result<Vec<i32>, oncesink::Failure> { <oncesink::sqlite::Sqlite>::pending(a0).await }
pub async fn store_sqlite_sqlite_apply(a0: &oncesink::sqlite::Sqlite, a1: Option<oncesink::store::operator_rules::Meaning>) -> Result<Vec<String>, oncesink::Failure> { <oncesink::sqlite::Sqlite>::apply(a0, a1).await }
pub async fn store_sqlite_sqlite_status(a0: &oncesink::sqlite::Sqlite, a1: Option<&str>) -> Result<Vec<oncesink::store::operator_rules::StatusRow>, oncesink::Failure> { <oncesink::sqlite::Sqlite>::status(a0, a1).await }
pub async fn store_sqlite_sqlite_skip(a0: &oncesink::sqlite::Sqlite, a1: &oncesink::TopicPartition, a2: i64, a3: &str) -> Result<oncesink::store::operator_rules::Moved, oncesink::store::operator_rules::VerbError> { <oncesink::sqlite::Sqlite>::skip(a0, a1, a2, a3).await }
pub async fn store_sqlite_sqlite_resume(a0: &oncesink::sqlite::Sqlite, a1: &oncesink::TopicPartition, a2: Option<&str>) -> Result<oncesink::store::operator_rules::Moved, oncesink::store::operator_rules::VerbError> { <oncesink::sqlite::Sqlite>::resume(a0, a1, a2).await }
pub async fn store_sqlite_sqlite_reset(a0: &oncesink::sqlite::Sqlite, a1: &oncesink::store::operator_rules::Reset<'_>) -> Result<Vec<oncesink::store::operator_rules::Moved>, oncesink::store::operator_rules::VerbError> { <oncesink::sqlite::Sqlite>::reset(a0, a1).await }
pub async fn store_sqlite_sqlite_take_over(a0: &oncesink::sqlite::Sqlite, a1: &oncesink::store::TopicIdentity, a2: &str, a3: &str) -> Result<Vec<oncesink::store::operator_rules::Moved>, oncesink::store::operator_rules::VerbError> { <oncesink::sqlite::Sqlite>::take_over(a0, a1, a2, a3).await }
pub fn store_sqlite_sqlite_print(a0: &oncesink::sqlite::Sqlite) -> String { <oncesink::sqlite::Sqlite>::print(a0) }
pub async fn store_sqlite_sqlite_preflight(a0: &oncesink::sqlite::Sqlite) -> Result<oncesink::store::operator_rules::Preflight, oncesink::Failure> { <oncesink::sqlite::Sqlite>::preflight(a0).await }
pub fn store_sqlite_sqlite_new(a0: oncesink::sqlite::SqliteConfig, a1: &str) -> Result<oncesink::sqlite::Sqlite, oncesink::Failure> { <oncesink::sqlite::Sqlite>::new(a0, a1) }
pub fn store_sqlite_sqlite_acting_as(a0: oncesink::sqlite::Sqlite, a1: &str) -> oncesink::sqlite::Sqlite { <oncesink::sqlite::Sqlite>::acting_as(a0, a1) }
pub fn store_sqlite_sqlite_is() { fn is<T: Send + Sync + oncesink::store::Store>() {} is::<oncesink::store::sqlite::Sqlite>() }

// oncesink::store::claim_rules
pub fn store_claim_rules_locked(offset: i64, fence: oncesink::store::Fence, cluster_id: Option<String>, topic_id: Option<String>, sink: Option<String>, leader_epoch: Option<i32>, owner: Option<String>, state: Option<String>) -> oncesink::store::claim_rules::Locked { oncesink::store::claim_rules::Locked { offset, fence, cluster_id, topic_id, sink, leader_epoch, owner, state } }
pub fn store_claim_rules_locked_parts(it: oncesink::store::claim_rules::Locked) { let oncesink::store::claim_rules::Locked { offset: _, fence: _, cluster_id: _, topic_id: _, sink: _, leader_epoch: _, owner: _, state: _ } = it; }
pub fn store_claim_rules_locked_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::claim_rules::Locked>() }
pub fn store_claim_rules_claims<'a>(a0: &oncesink::store::Identity, a1: &'a [oncesink::store::Wanted], a2: HashMap<oncesink::TopicPartition, oncesink::store::Claim>, a3: HashMap<oncesink::TopicPartition, oncesink::store::claim_rules::Locked>) -> (Vec<oncesink::store::Claim>, Vec<(&'a oncesink::store::Wanted, oncesink::store::Fence,)>,) { oncesink::store::claim_rules::claims(a0, a1, a2, a3) }
pub fn store_claim_rules_absent(a0: &oncesink::store::Wanted, a1: Option<i32>, a2: Option<&str>) -> Result<oncesink::store::Claim, oncesink::Failure> { oncesink::store::claim_rules::absent(a0, a1, a2) }
pub fn store_claim_rules_settled(a0: &oncesink::store::Step, a1: oncesink::Uuid, a2: Option<&(oncesink::store::Fence, i64,)>) -> oncesink::store::Settled { oncesink::store::claim_rules::settled(a0, a1, a2) }
pub fn store_claim_rules_all_raised(a0: usize, a1: u64) -> Result<(), oncesink::Failure> { oncesink::store::claim_rules::all_raised(a0, a1) }

// oncesink::store::operator_rules
pub fn store_operator_rules_moved(place: oncesink::TopicPartition, old: Option<i64>, new: Option<i64>) -> oncesink::store::operator_rules::Moved { oncesink::store::operator_rules::Moved { place, old, new } }
pub fn store_operator_rules_moved_parts(it: oncesink::store::operator_rules::Moved) { let oncesink::store::operator_rules::Moved { place: _, old: _, new: _ } = it; }
pub fn store_operator_rules_moved_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::operator_rules::Moved>() }
pub fn store_operator_rules_statusrow(group: String, place: oncesink::TopicPartition, offset: i64, owner: Option<String>, epoch: i64, topic_id: Option<String>, sink: Option<String>, state: Option<String>, state_reason: Option<String>, state_since: Option<i64>, record_timestamp: Option<i64>, updated_at: i64, new_dead_letters: i64) -> oncesink::store::operator_rules::StatusRow { oncesink::store::operator_rules::StatusRow { group, place, offset, owner, epoch, topic_id, sink, state, state_reason, state_since, record_timestamp, updated_at, new_dead_letters } }
pub fn store_operator_rules_statusrow_parts(it: oncesink::store::operator_rules::StatusRow) { let oncesink::store::operator_rules::StatusRow { group: _, place: _, offset: _, owner: _, epoch: _, topic_id: _, sink: _, state: _, state_reason: _, state_since: _, record_timestamp: _, updated_at: _, new_dead_letters: _ } = it; }
pub fn store_operator_rules_statusrow_is_halted(a0: &oncesink::store::operator_rules::StatusRow) -> bool { <oncesink::store::operator_rules::StatusRow>::is_halted(a0) }
pub fn store_operator_rules_statusrow_unclaimed(a0: oncesink::store::operator_rules::StatusRow, a1: Option<String>) -> oncesink::store::operator_rules::StatusRow { <oncesink::store::operator_rules::StatusRow>::unclaimed(a0, a1) }
pub fn store_operator_rules_statusrow_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::operator_rules::StatusRow>() }
pub fn store_operator_rules_preflight(server_version: String, offsets: String, role: Option<String>, encryption: Option<String>, problems: Vec<String>) -> oncesink::store::operator_rules::Preflight { oncesink::store::operator_rules::Preflight { server_version, offsets, role, encryption, problems } }
pub fn store_operator_rules_preflight_parts(it: oncesink::store::operator_rules::Preflight) { let oncesink::store::operator_rules::Preflight { server_version: _, offsets: _, role: _, encryption: _, problems: _ } = it; }
pub fn store_operator_rules_preflight_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::operator_rules::Preflight>() }
pub fn store_operator_rules_verberror_refused(a0: String) -> oncesink::store::operator_rules::VerbError { oncesink::store::operator_rules::VerbError::Refused(a0) }
pub fn store_operator_rules_verberror_unsupported(a0: String) -> oncesink::store::operator_rules::VerbError { oncesink::store::operator_rules::VerbError::Unsupported(a0) }
pub fn store_operator_rules_verberror_failed(a0: oncesink::Failure) -> oncesink::store::operator_rules::VerbError { oncesink::store::operator_rules::VerbError::Failed(a0) }
pub fn store_operator_rules_verberror(it: oncesink::store::operator_rules::VerbError) -> oncesink::store::operator_rules::VerbError { match it { oncesink::store::operator_rules::VerbError::Refused(a0) => oncesink::store::operator_rules::VerbError::Refused(a0), oncesink::store::operator_rules::VerbError::Unsupported(a0) => oncesink::store::operator_rules::VerbError::Unsupported(a0), oncesink::store::operator_rules::VerbError::Failed(a0) => oncesink::store::operator_rules::VerbError::Failed(a0) } }
pub fn store_operator_rules_verberror_is() { fn is<T: Debug + Display + Error + From<oncesink::Failure> + From<oncesink::sqlx::Error> + Send + Sync>() {} is::<oncesink::store::operator_rules::VerbError>() }
pub fn store_operator_rules_reset<'a>(topic: &'a oncesink::store::TopicIdentity, cluster_id: &'a str, to: oncesink::store::operator_rules::ResetTo<'a>, reason: &'a str) -> oncesink::store::operator_rules::Reset<'a> { oncesink::store::operator_rules::Reset { topic, cluster_id, to, reason } }
pub fn store_operator_rules_reset_parts<'a>(it: oncesink::store::operator_rules::Reset<'a>) { let oncesink::store::operator_rules::Reset { topic: _, cluster_id: _, to: _, reason: _ } = it; }
pub fn store_operator_rules_reset_is_clone<'a>() { fn is<T: Clone>() {} is::<oncesink::store::operator_rules::Reset<'a>>() }
pub fn store_operator_rules_reset_is_debug<'a>() { fn is<T: Debug>() {} is::<oncesink::store::operator_rules::Reset<'a>>() }
pub fn store_operator_rules_resetto_one<'a>(partition: i32, expect: Option<i64>, to: i64) -> oncesink::store::operator_rules::ResetTo<'a> { oncesink::store::operator_rules::ResetTo::One { partition, expect, to } }
pub fn store_operator_rules_resetto_all<'a>(to: &'a [i64], policy: oncesink::position::StartPolicy) -> oncesink::store::operator_rules::ResetTo<'a> { oncesink::store::operator_rules::ResetTo::All { to, policy } }
pub fn store_operator_rules_resetto<'a>(it: oncesink::store::operator_rules::ResetTo<'a>) -> oncesink::store::operator_rules::ResetTo<'a> { match it { oncesink::store::operator_rules::ResetTo::One { partition, expect, to } => oncesink::store::operator_rules::ResetTo::One { partition, expect, to }, oncesink::store::operator_rules::ResetTo::All { to, policy } => oncesink::store::operator_rules::ResetTo::All { to, policy } } }
pub fn store_operator_rules_resetto_is_clone<'a>() { fn is<T: Clone>() {} is::<oncesink::store::operator_rules::ResetTo<'a>>() }
pub fn store_operator_rules_resetto_is_debug<'a>() { fn is<T: Debug>() {} is::<oncesink::store::operator_rules::ResetTo<'a>>() }
pub fn store_operator_rules_meaning(it: oncesink::store::operator_rules::Meaning) -> oncesink::store::operator_rules::Meaning { match it { oncesink::store::operator_rules::Meaning::Next => oncesink::store::operator_rules::Meaning::Next, oncesink::store::operator_rules::Meaning::Processed => oncesink::store::operator_rules::Meaning::Processed } }
pub fn store_operator_rules_meaning_shortfall(a0: oncesink::store::operator_rules::Meaning) -> i64 { <oncesink::store::operator_rules::Meaning>::shortfall(a0) }
pub fn store_operator_rules_meaning_is() { fn is<T: Clone + Copy + Debug + Display + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::operator_rules::Meaning>() }
pub fn store_operator_rules_standing(offset: i64, state: Option<String>) -> oncesink::store::operator_rules::Standing { oncesink::store::operator_rules::Standing { offset, state } }
pub fn store_operator_rules_standing_parts(it: oncesink::store::operator_rules::Standing) { let oncesink::store::operator_rules::Standing { offset: _, state: _ } = it; }
pub fn store_operator_rules_standing_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::operator_rules::Standing>() }
pub fn store_operator_rules_standing_(a0: Option<oncesink::store::operator_rules::Standing>, a1: &str, a2: &oncesink::TopicPartition) -> Result<oncesink::store::operator_rules::Standing, oncesink::store::operator_rules::VerbError> { oncesink::store::operator_rules::standing(a0, a1, a2) }
pub fn store_operator_rules_expected(a0: &oncesink::TopicPartition, a1: i64, a2: i64) -> Result<(), oncesink::store::operator_rules::VerbError> { oncesink::store::operator_rules::expected(a0, a1, a2) }
pub fn store_operator_rules_skipped(a0: &oncesink::TopicPartition, a1: i64, a2: &oncesink::store::operator_rules::Standing) -> Result<oncesink::store::operator_rules::Moved, oncesink::store::operator_rules::VerbError> { oncesink::store::operator_rules::skipped(a0, a1, a2) }
pub fn store_operator_rules_resumed(a0: &oncesink::TopicPartition, a1: &oncesink::store::operator_rules::Standing) -> Result<oncesink::store::operator_rules::Moved, oncesink::store::operator_rules::VerbError> { oncesink::store::operator_rules::resumed(a0, a1) }
pub fn store_operator_rules_other_log(a0: &str) -> String { oncesink::store::operator_rules::other_log(a0) }
pub fn store_operator_rules_reset_one(a0: &str, a1: &oncesink::TopicPartition, a2: Option<i64>, a3: i64, a4: Option<i32>, a5: Option<&oncesink::store::operator_rules::Standing>) -> Result<oncesink::store::operator_rules::Moved, oncesink::store::operator_rules::VerbError> { oncesink::store::operator_rules::reset_one(a0, a1, a2, a3, a4, a5) }
pub fn store_operator_rules_reset_all(a0: &oncesink::store::TopicIdentity, a1: &[i64], a2: &[(i32, i64,)]) -> Vec<oncesink::store::operator_rules::Moved> { oncesink::store::operator_rules::reset_all(a0, a1, a2) }
pub fn store_translation<>(it: oncesink::store::Translation) -> fn(&(dyn oncesink::sqlx::error::DatabaseError + 'static)) -> Option<oncesink::Failure> { it }
pub fn store_translate_errors_of(a0: &'static str, a1: oncesink::store::Translation) { oncesink::store::translate_errors_of(a0, a1) }
pub fn store_mark(it: oncesink::store::Mark) { let _: Arc<str> = it.topic; let _: Option<String> = it.topic_id; let _: Arc<str> = it.cluster_id; let _: i64 = it.time; let _: Vec<i64> = it.ends; }
pub fn store_mark_new(a0: Arc<str>, a1: Option<String>, a2: Arc<str>, a3: i64, a4: Vec<i64>) -> oncesink::store::Mark { <oncesink::store::Mark>::new(a0, a1, a2, a3, a4) }
pub fn store_mark_place(a0: &oncesink::store::Mark, a1: i32) -> oncesink::TopicPartition { <oncesink::store::Mark>::place(a0, a1) }
pub fn store_mark_places(a0: &oncesink::store::Mark) -> impl Iterator<Item = oncesink::TopicPartition> { <oncesink::store::Mark>::places(a0) }
pub fn store_mark_is_of(a0: &oncesink::store::Mark, a1: Option<&str>, a2: Option<&str>) -> bool { <oncesink::store::Mark>::is_of(a0, a1, a2) }
pub fn store_mark_is_reached(a0: &oncesink::store::Mark, a1: impl Fn(i32) -> Option<i64>) -> bool { <oncesink::store::Mark>::is_reached(a0, a1) }
pub fn store_mark_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::Mark>() }
pub const STORE_UNCLAIMED: &'static str = oncesink::store::UNCLAIMED;
pub fn store_fence(epoch: i64, token: oncesink::Uuid) -> oncesink::store::Fence { oncesink::store::Fence { epoch, token } }
pub fn store_fence_parts(it: oncesink::store::Fence) { let oncesink::store::Fence { epoch: _, token: _ } = it; }
pub fn store_fence_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::store::Fence>() }
pub fn store_identity(group: Arc<str>, sink: Arc<str>, cluster_id: Arc<str>, owner: Arc<str>) -> oncesink::store::Identity { oncesink::store::Identity { group, sink, cluster_id, owner } }
pub fn store_identity_parts(it: oncesink::store::Identity) { let oncesink::store::Identity { group: _, sink: _, cluster_id: _, owner: _ } = it; }
pub fn store_identity_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::Identity>() }
pub fn store_topicidentity(name: Arc<str>, id: Arc<str>, target: Arc<str>) -> oncesink::store::TopicIdentity { oncesink::store::TopicIdentity { name, id, target } }
pub fn store_topicidentity_parts(it: oncesink::store::TopicIdentity) { let oncesink::store::TopicIdentity { name: _, id: _, target: _ } = it; }
pub fn store_topicidentity_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::TopicIdentity>() }
pub fn store_wanted(place: oncesink::TopicPartition, topic: oncesink::store::TopicIdentity) -> oncesink::store::Wanted { oncesink::store::Wanted { place, topic } }
pub fn store_wanted_parts(it: oncesink::store::Wanted) { let oncesink::store::Wanted { place: _, topic: _ } = it; }
pub fn store_wanted_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::Wanted>() }
pub fn store_claim_claimed(a0: oncesink::store::Claimed) -> oncesink::store::Claim { oncesink::store::Claim::Claimed(a0) }
pub fn store_claim_refused(a0: oncesink::store::Refusal) -> oncesink::store::Claim { oncesink::store::Claim::Refused(a0) }
pub fn store_claim(it: oncesink::store::Claim) -> oncesink::store::Claim { match it { oncesink::store::Claim::Claimed(a0) => oncesink::store::Claim::Claimed(a0), oncesink::store::Claim::Busy => oncesink::store::Claim::Busy, oncesink::store::Claim::Refused(a0) => oncesink::store::Claim::Refused(a0), oncesink::store::Claim::Missing => oncesink::store::Claim::Missing } }
pub fn store_claim_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::Claim>() }
pub fn store_claimed(fence: oncesink::store::Fence, offset: i64, leader_epoch: Option<i32>, previous: oncesink::store::Fence, owner: Option<String>, paused: bool) -> oncesink::store::Claimed { oncesink::store::Claimed { fence, offset, leader_epoch, previous, owner, paused } }
pub fn store_claimed_parts(it: oncesink::store::Claimed) { let oncesink::store::Claimed { fence: _, offset: _, leader_epoch: _, previous: _, owner: _, paused: _ } = it; }
pub fn store_claimed_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::Claimed>() }
pub fn store_refusal(what: &'static str, stored: String, here: String, fence: Option<oncesink::store::Fence>) -> oncesink::store::Refusal { oncesink::store::Refusal { what, stored, here, fence } }
pub fn store_refusal_parts(it: oncesink::store::Refusal) { let oncesink::store::Refusal { what: _, stored: _, here: _, fence: _ } = it; }
pub fn store_refusal_is_unknown(a0: &oncesink::store::Refusal) -> bool { <oncesink::store::Refusal>::is_unknown(a0) }
pub fn store_refusal_unless_same(a0: &'static str, a1: Option<&str>, a2: &str) -> Option<oncesink::store::Refusal> { <oncesink::store::Refusal>::unless_same(a0, a1, a2) }
pub fn store_refusal_is() { fn is<T: Clone + Debug + Display + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::Refusal>() }
pub fn store_step(place: oncesink::TopicPartition, fence: oncesink::store::Fence, interval: oncesink::position::Interval, end: oncesink::SliceEnd) -> oncesink::store::Step { oncesink::store::Step { place, fence, interval, end } }
pub fn store_step_parts(it: oncesink::store::Step) { let oncesink::store::Step { place: _, fence: _, interval: _, end: _ } = it; }
pub fn store_step_is() { fn is<T: Clone + Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::store::Step>() }
pub fn store_settled_mine(offset: i64, fence: oncesink::store::Fence) -> oncesink::store::Settled { oncesink::store::Settled::Mine { offset, fence } }
pub fn store_settled(it: oncesink::store::Settled) -> oncesink::store::Settled { match it { oncesink::store::Settled::Mine { offset, fence } => oncesink::store::Settled::Mine { offset, fence }, oncesink::store::Settled::Fenced => oncesink::store::Settled::Fenced } }
pub fn store_settled_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::store::Settled>() }
pub fn store_row(place: oncesink::TopicPartition, fence: oncesink::store::Fence, offset: i64, leader_epoch: Option<i32>) -> oncesink::store::Row { oncesink::store::Row { place, fence, offset, leader_epoch } }
pub fn store_row_parts(it: oncesink::store::Row) { let oncesink::store::Row { place: _, fence: _, offset: _, leader_epoch: _ } = it; }
pub fn store_row_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::Row>() }
pub fn store_starts(topic: oncesink::store::TopicIdentity, policy: oncesink::position::StartPolicy, first: Vec<i64>, beginning: Vec<i64>) -> oncesink::store::Starts { oncesink::store::Starts { topic, policy, first, beginning } }
pub fn store_starts_parts(it: oncesink::store::Starts) { let oncesink::store::Starts { topic: _, policy: _, first: _, beginning: _ } = it; }
pub fn store_starts_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::Starts>() }
pub use oncesink::store::Store as path_oncesink_store_store;
pub fn store_letterroom(bytes: usize, limit: &'static str) -> oncesink::store::LetterRoom { oncesink::store::LetterRoom { bytes, limit } }
pub fn store_letterroom_parts(it: oncesink::store::LetterRoom) { let oncesink::store::LetterRoom { bytes: _, limit: _ } = it; }
pub fn store_letterroom_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::LetterRoom>() }
pub fn store_eventrow(place: oncesink::TopicPartition, kind: &'static str, old_offset: Option<i64>, new_offset: Option<i64>, reason: String) -> oncesink::store::EventRow { oncesink::store::EventRow { place, kind, old_offset, new_offset, reason } }
pub fn store_eventrow_parts(it: oncesink::store::EventRow) { let oncesink::store::EventRow { place: _, kind: _, old_offset: _, new_offset: _, reason: _ } = it; }
pub fn store_eventrow_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::store::EventRow>() }

// oncesink::testing

// oncesink::testing::conformance
pub async fn testing_conformance_error_classes<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::error_classes::<T, K>(a0).await }
pub async fn testing_conformance_one_bad_record<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::one_bad_record::<T, K>(a0).await }
pub async fn testing_conformance_cancelled<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::cancelled::<T, K>(a0).await }
pub async fn testing_conformance_killed<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::killed::<T, K>(a0).await }
pub async fn testing_conformance_in_doubt<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::in_doubt::<T, K>(a0).await }
pub async fn testing_conformance_frozen_owner<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::frozen_owner::<T, K>(a0).await }
pub async fn testing_conformance_offset_goes_back<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::offset_goes_back::<T, K>(a0).await }
pub async fn testing_conformance_same_step_twice<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::same_step_twice::<T, K>(a0).await }
pub async fn testing_conformance_two_owners<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::two_owners::<T, K>(a0).await }
pub async fn testing_conformance_delete_then_insert<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::delete_then_insert::<T, K>(a0).await }
pub async fn testing_conformance_extremes<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::extremes::<T, K>(a0).await }
pub async fn testing_conformance_same_key_twice<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::same_key_twice::<T, K>(a0).await }
pub async fn testing_conformance_batch_at_limit<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::batch_at_limit::<T, K>(a0).await }
pub async fn testing_conformance_eight_partitions<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::eight_partitions::<T, K>(a0).await }
pub async fn testing_conformance_another_identity<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::another_identity::<T, K>(a0).await }
pub async fn testing_conformance_first_claim<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::first_claim::<T, K>(a0).await }
pub async fn testing_conformance_dropped_transaction<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::dropped_transaction::<T, K>(a0).await }
pub async fn testing_conformance_rows_and_offsets_together<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::rows_and_offsets_together::<T, K>(a0).await }
pub async fn testing_conformance_run<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: oncesink::testing::Scenario, a1: &mut oncesink::testing::Subject<T, K>) -> Result<(), oncesink::testing::Finding> { oncesink::testing::conformance::run::<T, K>(a0, a1).await }
pub fn testing_kit<T: oncesink::testing::Target>(it: oncesink::testing::Kit<T>) {  }
pub fn testing_kit_of<T: oncesink::testing::Target>(a0: T) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::of(a0) }
pub fn testing_kit_config<T: oncesink::testing::Target>(a0: oncesink::testing::Kit<T>, a1: &str) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::config(a0, a1) }
pub fn testing_kit_schemas<T: oncesink::testing::Target>(a0: oncesink::testing::Kit<T>, a1: oncesink::schemas::Schemas) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::schemas(a0, a1) }
pub fn testing_kit_topic<T: oncesink::testing::Target>(a0: oncesink::testing::Kit<T>, a1: &str) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::topic(a0, a1) }
pub fn testing_kit_records<T: oncesink::testing::Target, M: Into<oncesink::testing::Message>>(a0: oncesink::testing::Kit<T>, a1: impl Fn(u64) -> M + Send + Sync + 'static) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::records::<M>(a0, a1) }
pub fn testing_kit_again<T: oncesink::testing::Target, M: Into<oncesink::testing::Message>>(a0: oncesink::testing::Kit<T>, a1: impl Fn(u64) -> M + Send + Sync + 'static) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::again::<M>(a0, a1) }
pub fn testing_kit_bad<T: oncesink::testing::Target, M: Into<oncesink::testing::Message>>(a0: oncesink::testing::Kit<T>, a1: impl Fn(u64) -> M + Send + Sync + 'static) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::bad::<M>(a0, a1) }
pub fn testing_kit_extremes<T: oncesink::testing::Target, M: Into<oncesink::testing::Message>>(a0: oncesink::testing::Kit<T>, a1: impl IntoIterator<Item = (M, Option<&'static str>,)>) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::extremes::<M>(a0, a1) }
pub fn testing_kit_large<T: oncesink::testing::Target>(a0: oncesink::testing::Kit<T>, a1: usize) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::large(a0, a1) }
pub fn testing_kit_differs<T: oncesink::testing::Target>(a0: oncesink::testing::Kit<T>, a1: oncesink::testing::Scenario, a2: &str) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::differs(a0, a1, a2) }
pub fn testing_kit_only<T: oncesink::testing::Target>(a0: oncesink::testing::Kit<T>, a1: &[oncesink::testing::Scenario]) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::only(a0, a1) }
pub fn testing_kit_subject<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(a0: oncesink::testing::Kit<T>) -> oncesink::testing::Subject<T, K> { <oncesink::testing::Kit<T>>::subject::<K>(a0) }
pub async fn testing_kit_run<T: oncesink::testing::Target, S: oncesink::store::Store, K: oncesink::Sink<S>>(a0: oncesink::testing::Kit<T>) -> oncesink::testing::Report where T: oncesink::testing::Target<Store = S> { <oncesink::testing::Kit<T>>::run::<S, K>(a0).await }
pub fn testing_kit_schema<T: oncesink::testing::SqlTarget>(a0: oncesink::testing::Kit<T>, a1: &str) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::schema(a0, a1) }
pub fn testing_kit_rows<T: oncesink::testing::SqlTarget>(a0: oncesink::testing::Kit<T>, a1: &str) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::rows(a0, a1) }
pub fn testing_kit_url<T: oncesink::testing::SqlTarget>(a0: oncesink::testing::Kit<T>, a1: &str) -> oncesink::testing::Kit<T> { <oncesink::testing::Kit<T>>::url(a0, a1) }
pub fn testing_kit_mysql() -> oncesink::testing::Kit<oncesink::testing::MysqlTarget> { <oncesink::testing::Kit<oncesink::testing::MysqlTarget>>::mysql() }
pub fn testing_kit_postgres() -> oncesink::testing::Kit<oncesink::testing::PostgresTarget> { <oncesink::testing::Kit<oncesink::testing::PostgresTarget>>::postgres() }
pub fn testing_kit_sqlite() -> oncesink::testing::Kit<oncesink::testing::SqliteTarget> { <oncesink::testing::Kit<oncesink::testing::SqliteTarget>>::sqlite() }
pub fn testing_kit_kafka() -> oncesink::testing::Kit<oncesink::testing::KafkaTarget> { <oncesink::testing::Kit<oncesink::testing::KafkaTarget>>::kafka() }
pub fn testing_kit_brokers(a0: oncesink::testing::Kit<oncesink::testing::KafkaTarget>, a1: &str) -> oncesink::testing::Kit<oncesink::testing::KafkaTarget> { <oncesink::testing::Kit<oncesink::testing::KafkaTarget>>::brokers(a0, a1) }
pub fn testing_kit_output(a0: oncesink::testing::Kit<oncesink::testing::KafkaTarget>, a1: &str) -> oncesink::testing::Kit<oncesink::testing::KafkaTarget> { <oncesink::testing::Kit<oncesink::testing::KafkaTarget>>::output(a0, a1) }
pub fn testing_message(it: oncesink::testing::Message) {  }
pub fn testing_message_value(a0: impl Into<Vec<u8>>) -> oncesink::testing::Message { <oncesink::testing::Message>::value(a0) }
pub fn testing_message_tombstone(a0: impl Into<Vec<u8>>) -> oncesink::testing::Message { <oncesink::testing::Message>::tombstone(a0) }
pub fn testing_message_key(a0: oncesink::testing::Message, a1: impl Into<Vec<u8>>) -> oncesink::testing::Message { <oncesink::testing::Message>::key(a0, a1) }
pub fn testing_message_header(a0: oncesink::testing::Message, a1: &str, a2: impl Into<Vec<u8>>) -> oncesink::testing::Message { <oncesink::testing::Message>::header(a0, a1, a2) }
pub fn testing_message_timestamp(a0: oncesink::testing::Message, a1: i64) -> oncesink::testing::Message { <oncesink::testing::Message>::timestamp(a0, a1) }
pub fn testing_message_is() { fn is<T: Clone + Debug + Default + Eq + From<&'static str> + From<String> + From<Vec<u8>> + From<serde_json::Value> + PartialEq + Send + Sync>() {} is::<oncesink::testing::Message>() }
pub fn testing_finding(expected: String, seen: String) -> oncesink::testing::Finding { oncesink::testing::Finding { expected, seen } }
pub fn testing_finding_parts(it: oncesink::testing::Finding) { let oncesink::testing::Finding { expected: _, seen: _ } = it; }
pub fn testing_finding_new(a0: impl Into<String>, a1: impl Into<String>) -> oncesink::testing::Finding { <oncesink::testing::Finding>::new(a0, a1) }
pub fn testing_finding_is() { fn is<T: Clone + Debug + Display + Eq + From<oncesink::Failure> + PartialEq + Send + Sync>() {} is::<oncesink::testing::Finding>() }
pub fn testing_line(scenario: oncesink::testing::Scenario, verdict: oncesink::testing::Verdict, took: Duration) -> oncesink::testing::Line { oncesink::testing::Line { scenario, verdict, took } }
pub fn testing_line_parts(it: oncesink::testing::Line) { let oncesink::testing::Line { scenario: _, verdict: _, took: _ } = it; }
pub fn testing_line_is_right(a0: &oncesink::testing::Line) -> bool { <oncesink::testing::Line>::is_right(a0) }
pub fn testing_line_is() { fn is<T: Clone + Debug + Display + Send + Sync>() {} is::<oncesink::testing::Line>() }
pub fn testing_report(kind: &'static str, not_begun: Option<String>, lines: Vec<oncesink::testing::Line>, left_out: usize, left_behind: Option<String>) -> oncesink::testing::Report { oncesink::testing::Report { kind, not_begun, lines, left_out, left_behind } }
pub fn testing_report_parts(it: oncesink::testing::Report) { let oncesink::testing::Report { kind: _, not_begun: _, lines: _, left_out: _, left_behind: _ } = it; }
pub fn testing_report_all_passed(a0: &oncesink::testing::Report) -> bool { <oncesink::testing::Report>::all_passed(a0) }
pub fn testing_report_of<'s>(a0: &'s oncesink::testing::Report, a1: oncesink::testing::Scenario) -> Option<&'s oncesink::testing::Verdict> { <oncesink::testing::Report>::of(a0, a1) }
pub fn testing_report_failed<'s>(a0: &'s oncesink::testing::Report) -> Vec<(oncesink::testing::Scenario, &'s oncesink::testing::Finding,)> { <oncesink::testing::Report>::failed(a0) }
pub fn testing_report_assert_all_passed(a0: &oncesink::testing::Report) { <oncesink::testing::Report>::assert_all_passed(a0) }
pub fn testing_report_is() { fn is<T: Clone + Debug + Display + Send + Sync>() {} is::<oncesink::testing::Report>() }
pub fn testing_verdict_failed(a0: oncesink::testing::Finding) -> oncesink::testing::Verdict { oncesink::testing::Verdict::Failed(a0) }
pub fn testing_verdict_declared(why: String, finding: oncesink::testing::Finding) -> oncesink::testing::Verdict { oncesink::testing::Verdict::Declared { why, finding } }
pub fn testing_verdict_needless(why: String) -> oncesink::testing::Verdict { oncesink::testing::Verdict::Needless { why } }
pub fn testing_verdict(it: oncesink::testing::Verdict) -> oncesink::testing::Verdict { match it { oncesink::testing::Verdict::Passed => oncesink::testing::Verdict::Passed, oncesink::testing::Verdict::Failed(a0) => oncesink::testing::Verdict::Failed(a0), oncesink::testing::Verdict::Declared { why, finding } => oncesink::testing::Verdict::Declared { why, finding }, oncesink::testing::Verdict::Needless { why } => oncesink::testing::Verdict::Needless { why } } }
pub fn testing_verdict_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::testing::Verdict>() }
pub fn testing_scenario(it: oncesink::testing::Scenario) -> oncesink::testing::Scenario { match it { oncesink::testing::Scenario::RowsAndOffsetsTogether => oncesink::testing::Scenario::RowsAndOffsetsTogether, oncesink::testing::Scenario::DroppedTransaction => oncesink::testing::Scenario::DroppedTransaction, oncesink::testing::Scenario::SameStepTwice => oncesink::testing::Scenario::SameStepTwice, oncesink::testing::Scenario::TwoOwners => oncesink::testing::Scenario::TwoOwners, oncesink::testing::Scenario::FrozenOwner => oncesink::testing::Scenario::FrozenOwner, oncesink::testing::Scenario::InDoubt => oncesink::testing::Scenario::InDoubt, oncesink::testing::Scenario::EightPartitions => oncesink::testing::Scenario::EightPartitions, oncesink::testing::Scenario::OffsetGoesBack => oncesink::testing::Scenario::OffsetGoesBack, oncesink::testing::Scenario::FirstClaim => oncesink::testing::Scenario::FirstClaim, oncesink::testing::Scenario::AnotherIdentity => oncesink::testing::Scenario::AnotherIdentity, oncesink::testing::Scenario::ErrorClasses => oncesink::testing::Scenario::ErrorClasses, oncesink::testing::Scenario::OneBadRecord => oncesink::testing::Scenario::OneBadRecord, oncesink::testing::Scenario::SameKeyTwice => oncesink::testing::Scenario::SameKeyTwice, oncesink::testing::Scenario::DeleteThenInsert => oncesink::testing::Scenario::DeleteThenInsert, oncesink::testing::Scenario::Extremes => oncesink::testing::Scenario::Extremes, oncesink::testing::Scenario::BatchAtLimit => oncesink::testing::Scenario::BatchAtLimit, oncesink::testing::Scenario::Cancelled => oncesink::testing::Scenario::Cancelled, oncesink::testing::Scenario::Killed => oncesink::testing::Scenario::Killed } }
pub const TESTING_SCENARIO_ALL: [oncesink::testing::Scenario; 18] = <oncesink::testing::Scenario>::ALL;
pub const fn testing_scenario_name(a0: oncesink::testing::Scenario) -> &'static str { <oncesink::testing::Scenario>::name(a0) }
pub const fn testing_scenario_reason(a0: oncesink::testing::Scenario) -> &'static str { <oncesink::testing::Scenario>::reason(a0) }
pub fn testing_scenario_is() { fn is<T: Clone + Copy + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::testing::Scenario>() }
pub fn testing_subject<T: oncesink::testing::Target, K: oncesink::Sink<T::Store>>(it: oncesink::testing::Subject<T, K>) {  }
pub fn testing_mysqltarget(it: oncesink::testing::MysqlTarget) {  }
pub fn testing_mysqltarget_is() { fn is<T: Debug + Default + Send + Sync + oncesink::testing::SqlTarget + oncesink::testing::Target>() {} is::<oncesink::testing::MysqlTarget>() }
pub fn testing_postgrestarget(it: oncesink::testing::PostgresTarget) {  }
pub fn testing_postgrestarget_is() { fn is<T: Debug + Default + Send + Sync + oncesink::testing::SqlTarget + oncesink::testing::Target>() {} is::<oncesink::testing::PostgresTarget>() }
pub fn testing_sqlitetarget(it: oncesink::testing::SqliteTarget) {  }
pub fn testing_sqlitetarget_is() { fn is<T: Debug + Default + Send + Sync + oncesink::testing::SqlTarget + oncesink::testing::Target>() {} is::<oncesink::testing::SqliteTarget>() }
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
    fn target(&self, _1: &str) -> String { panic!() }
    async fn holds_rows(&self, _1: &mut S::Tx, _2: &str) -> Result<bool, oncesink::SinkError> { panic!() }
    fn origin(&self, _1: &str) -> Option<oncesink::plan::Origin> { panic!() }
    fn preview(&self, _1: &oncesink::Record<'_>) -> Result<Option<oncesink::plan::Preview>, oncesink::SinkError> { panic!() }
    fn previews(&self, _1: &oncesink::Record<'_>) -> Result<Vec<(String, oncesink::plan::Preview,)>, oncesink::SinkError> { panic!() }
    fn sums(&self, _1: &oncesink::Record<'_>) -> Vec<Vec<String>> { panic!() }
    fn outlook(&self, _1: &str, _2: &[&str]) -> Option<oncesink::plan::Outlook> { panic!() }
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
pub fn checked(it: oncesink::Checked) { let _: oncesink::kafka::Monitor = it.monitor; let _: oncesink::store::Identity = it.identity; let _: BTreeMap<Arc<str>, Arc<str>> = it.targets; let _: BTreeMap<Arc<str>, i32> = it.partitions; let _: BTreeMap<oncesink::TopicPartition, i64> = it.ends; }
pub fn checked_is() { fn is<T: Send + Sync>() {} is::<oncesink::Checked>() }
pub fn class_(it: oncesink::Class) -> oncesink::Class { match it { oncesink::Class::Transient => oncesink::Class::Transient, oncesink::Class::WrongServer => oncesink::Class::WrongServer, oncesink::Class::SickObject => oncesink::Class::SickObject, oncesink::Class::Timeout => oncesink::Class::Timeout, oncesink::Class::StaleCatalog => oncesink::Class::StaleCatalog, oncesink::Class::BadRecord => oncesink::Class::BadRecord, oncesink::Class::Fatal => oncesink::Class::Fatal } }
pub const fn class_label(a0: oncesink::Class) -> &'static str { <oncesink::Class>::label(a0) }
pub fn class_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::Class>() }
pub fn commitfailure_rolledback(a0: oncesink::Failure) -> oncesink::CommitFailure { oncesink::CommitFailure::RolledBack(a0) }
pub fn commitfailure_indoubt(a0: oncesink::Failure) -> oncesink::CommitFailure { oncesink::CommitFailure::InDoubt(a0) }
pub fn commitfailure(it: oncesink::CommitFailure) -> oncesink::CommitFailure { match it { oncesink::CommitFailure::RolledBack(a0) => oncesink::CommitFailure::RolledBack(a0), oncesink::CommitFailure::InDoubt(a0) => oncesink::CommitFailure::InDoubt(a0) } }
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
pub fn encoded(_: oncesink::Encoded) {}
pub fn encoded_new<T: Any + Send + Sync>(a0: T) -> oncesink::Encoded { <oncesink::Encoded>::new::<T>(a0) }
pub fn encoded_is() { fn is<T: Default + Send + Sync>() {} is::<oncesink::Encoded>() }
pub fn ended_short(a0: Vec<oncesink::TopicPartition>) -> oncesink::Ended { oncesink::Ended::Short(a0) }
pub fn ended_refused(a0: oncesink::Failure) -> oncesink::Ended { oncesink::Ended::Refused(a0) }
pub fn ended_fatal(a0: oncesink::Failure) -> oncesink::Ended { oncesink::Ended::Fatal(a0) }
pub fn ended(it: oncesink::Ended) -> oncesink::Ended { match it { oncesink::Ended::Stopped => oncesink::Ended::Stopped, oncesink::Ended::Reached => oncesink::Ended::Reached, oncesink::Ended::Short(a0) => oncesink::Ended::Short(a0), oncesink::Ended::DrainPassed => oncesink::Ended::DrainPassed, oncesink::Ended::Refused(a0) => oncesink::Ended::Refused(a0), oncesink::Ended::Fatal(a0) => oncesink::Ended::Fatal(a0) } }
pub fn ended_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::Ended>() }
pub fn failure(class: oncesink::Class, message: String, sql_state: Option<String>, data: Option<Box<oncesink::DataError>>, session_alive: bool, refused: bool, source: Option<Box<(dyn Error + Send + Sync)>>, later: Vec<String>) -> oncesink::Failure { oncesink::Failure { class, message, sql_state, data, session_alive, refused, source, later } }
pub fn failure_parts(it: oncesink::Failure) { let oncesink::Failure { class: _, message: _, sql_state: _, data: _, session_alive: _, refused: _, source: _, later: _ } = it; }
pub fn failure_new(a0: oncesink::Class, a1: impl Into<String>) -> oncesink::Failure { <oncesink::Failure>::new(a0, a1) }
pub fn failure_fatal(a0: impl Into<String>) -> oncesink::Failure { <oncesink::Failure>::fatal(a0) }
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
pub fn livesink(it: oncesink::LiveSink) {  }
pub fn livesink_is() { fn is<T: Send + Sync + oncesink::metrics::Live>() {} is::<oncesink::LiveSink>() }
pub fn part(it: oncesink::Part) {  }
pub fn part_whole(a0: Arc<oncesink::Slice>) -> oncesink::Part { <oncesink::Part>::whole(a0) }
pub fn part_topic_partition<'s>(a0: &'s oncesink::Part) -> &'s oncesink::TopicPartition { <oncesink::Part>::topic_partition(a0) }
pub fn part_interval(a0: &oncesink::Part) -> oncesink::position::Interval { <oncesink::Part>::interval(a0) }
pub fn part_len(a0: &oncesink::Part) -> usize { <oncesink::Part>::len(a0) }
pub fn part_is_empty(a0: &oncesink::Part) -> bool { <oncesink::Part>::is_empty(a0) }
pub fn part_read(a0: &oncesink::Part) -> usize { <oncesink::Part>::read(a0) }
pub fn part_bytes(a0: &oncesink::Part) -> usize { <oncesink::Part>::bytes(a0) }
pub fn part_end(a0: &oncesink::Part) -> oncesink::SliceEnd { <oncesink::Part>::end(a0) }
pub fn part_records<'s>(a0: &'s oncesink::Part) -> oncesink::Records<'s> { <oncesink::Part>::records(a0) }
pub fn part_bad_records<'s>(a0: &'s oncesink::Part) -> impl Iterator<Item = (oncesink::Record<'s>, &'s oncesink::BadRecord,)> { <oncesink::Part>::bad_records(a0) }
pub fn part_bad(a0: &oncesink::Part) -> usize { <oncesink::Part>::bad(a0) }
pub fn part_set_aside(a0: &mut oncesink::Part, a1: oncesink::BadRecord) -> bool { <oncesink::Part>::set_aside(a0, a1) }
pub fn part_is() { fn is<T: Clone + Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::Part>() }
pub fn pattern(it: oncesink::Pattern) {  }
pub fn pattern_text<'s>(a0: &'s oncesink::Pattern) -> &'s Arc<str> { <oncesink::Pattern>::text(a0) }
pub fn pattern_matches(a0: &oncesink::Pattern, a1: &str) -> bool { <oncesink::Pattern>::matches(a0, a1) }
pub fn pattern_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::Pattern>() }
pub fn promise<'p>(sink: &'p str, group: &'p str, offsets: &'p str, targets: &'p [&'p str], policy: oncesink::config::OnBadRecord, ids: oncesink::TopicIds) -> oncesink::Promise<'p> { oncesink::Promise { sink, group, offsets, targets, policy, ids } }
pub fn promise_parts<'p>(it: oncesink::Promise<'p>) { let oncesink::Promise { sink: _, group: _, offsets: _, targets: _, policy: _, ids: _ } = it; }
pub fn promise_is_clone<'p>() { fn is<T: Clone>() {} is::<oncesink::Promise<'p>>() }
pub fn promise_is_copy<'p>() { fn is<T: Copy>() {} is::<oncesink::Promise<'p>>() }
pub fn promise_is_debug<'p>() { fn is<T: Debug>() {} is::<oncesink::Promise<'p>>() }
pub fn promise_is() { fn is<T: Display>() {} is::<oncesink::Promise<'_>>() }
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
pub fn record_framed_value<'a>(a0: &oncesink::Record<'a>) -> Result<Option<oncesink::schemas::Framed<'a>>, String> { <oncesink::Record<'a>>::framed_value(a0) }
pub fn record_framed_key<'a>(a0: &oncesink::Record<'a>) -> Result<Option<oncesink::schemas::Framed<'a>>, String> { <oncesink::Record<'a>>::framed_key(a0) }
pub fn record_value_indexes<'a>(a0: &oncesink::Record<'a>) -> Option<&'a [u8]> { <oncesink::Record<'a>>::value_indexes(a0) }
pub fn record_key_indexes<'a>(a0: &oncesink::Record<'a>) -> Option<&'a [u8]> { <oncesink::Record<'a>>::key_indexes(a0) }
pub fn record_has_registry(a0: &oncesink::Record<'_>) -> bool { <oncesink::Record<'_>>::has_registry(a0) }
pub fn record_schema(a0: &oncesink::Record<'_>, a1: oncesink::schemas::Id) -> Result<Arc<oncesink::schemas::Registered>, oncesink::schemas::Lack> { <oncesink::Record<'_>>::schema(a0, a1) }
pub fn record_is_clone<'a>() { fn is<T: Clone>() {} is::<oncesink::Record<'a>>() }
pub fn record_is_copy<'a>() { fn is<T: Copy>() {} is::<oncesink::Record<'a>>() }
pub fn record_is() { fn is<T: Debug>() {} is::<oncesink::Record<'_>>() }
pub fn records<'p>(it: oncesink::Records<'p>) {  }
pub fn records_is_clone<'p>() { fn is<T: Clone>() {} is::<oncesink::Records<'p>>() }
pub fn records_is_iterator<'p>() { fn is<T: Iterator>() {} is::<oncesink::Records<'p>>() }
pub fn records_is() { fn is<T: ExactSizeIterator>() {} is::<oncesink::Records<'_>>() }
pub fn sinkerror_bad(a0: Vec<oncesink::BadRecord>) -> oncesink::SinkError { oncesink::SinkError::Bad(a0) }
pub fn sinkerror_failed(a0: oncesink::Failure) -> oncesink::SinkError { oncesink::SinkError::Failed(a0) }
pub fn sinkerror(it: oncesink::SinkError) -> oncesink::SinkError { match it { oncesink::SinkError::Bad(a0) => oncesink::SinkError::Bad(a0), oncesink::SinkError::Failed(a0) => oncesink::SinkError::Failed(a0) } }
pub fn sinkerror_is() { fn is<T: Debug + Display + Error + From<oncesink::BadRecord> + From<oncesink::Failure> + From<oncesink::sqlx::Error> + Send + Sync>() {} is::<oncesink::SinkError>() }
pub fn sinksettings(name: Arc<str>, group: Arc<str>, topics: Vec<Arc<str>>, kafka: BTreeMap<String, oncesink::config::Secret>, protocol: oncesink::kafka::GroupProtocol, start: oncesink::position::StartPolicy, writers: usize, batch: oncesink::BatchLimits, memory: u64, drain: Duration, timeout: Duration, on_expired: oncesink::config::OnExpired, on_bad_record: oncesink::config::OnBadRecord, foreign_key_wait: Duration, into_rows: bool, until_end: bool, owner: Arc<str>) -> oncesink::SinkSettings { oncesink::SinkSettings { name, group, topics, kafka, protocol, start, writers, batch, memory, drain, timeout, on_expired, on_bad_record, foreign_key_wait, into_rows, until_end, owner } }
pub fn sinksettings_parts(it: oncesink::SinkSettings) { let oncesink::SinkSettings { name: _, group: _, topics: _, kafka: _, protocol: _, start: _, writers: _, batch: _, memory: _, drain: _, timeout: _, on_expired: _, on_bad_record: _, foreign_key_wait: _, into_rows: _, until_end: _, owner: _ } = it; }
pub fn sinksettings_new(a0: &oncesink::config::KafkaSection, a1: &oncesink::config::SinkSection) -> oncesink::SinkSettings { <oncesink::SinkSettings>::new(a0, a1) }
pub fn sinksettings_of(a0: &str, a1: &str, a2: &[&str]) -> oncesink::SinkSettings { <oncesink::SinkSettings>::of(a0, a1, a2) }
pub fn sinksettings_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::SinkSettings>() }
pub fn sinktask(it: oncesink::SinkTask) {  }
pub fn sinktask_new<S: oncesink::store::Store, K: oncesink::Sink<S>>(a0: oncesink::SinkSettings, a1: Arc<S>, a2: oncesink::ConfigSource<K::Config>) -> oncesink::SinkTask { <oncesink::SinkTask>::new::<S, K>(a0, a1, a2) }
pub fn sinktask_bad_records_max(a0: oncesink::SinkTask, a1: Option<oncesink::config::BadRecordsMax>) -> oncesink::SinkTask { <oncesink::SinkTask>::bad_records_max(a0, a1) }
pub fn sinktask_dedupe(a0: oncesink::SinkTask, a1: impl Into<Option<oncesink::inbox::Dedupe>>) -> oncesink::SinkTask { <oncesink::SinkTask>::dedupe(a0, a1) }
pub fn sinktask_start_group(a0: oncesink::SinkTask, a1: impl Into<Option<String>>) -> oncesink::SinkTask { <oncesink::SinkTask>::start_group(a0, a1) }
pub fn sinktask_mirror_offsets(a0: oncesink::SinkTask, a1: bool) -> oncesink::SinkTask { <oncesink::SinkTask>::mirror_offsets(a0, a1) }
pub fn sinktask_schemas(a0: oncesink::SinkTask, a1: oncesink::schemas::Schemas) -> oncesink::SinkTask { <oncesink::SinkTask>::schemas(a0, a1) }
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
pub fn statements(it: oncesink::Statements) -> oncesink::Statements { match it { oncesink::Statements::Known => oncesink::Statements::Known, oncesink::Statements::Foreign => oncesink::Statements::Foreign } }
pub fn statements_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::Statements>() }
pub fn topicids(it: oncesink::TopicIds) -> oncesink::TopicIds { match it { oncesink::TopicIds::Told => oncesink::TopicIds::Told, oncesink::TopicIds::Untold => oncesink::TopicIds::Untold } }
pub fn topicids_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::TopicIds>() }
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
pub async fn check<S: oncesink::store::Store, K: oncesink::Sink<S>>(a0: &oncesink::SinkSettings, a1: &Arc<S>, a2: &oncesink::ConfigSource<K::Config>, a3: bool) -> Result<oncesink::Checked, oncesink::Failure> { oncesink::check::<S, K>(a0, a1, a2, a3).await }

// oncesink::command_hints
pub const COMMAND_HINTS_DEFAULT_CONFIG: &'static str = oncesink::command_hints::DEFAULT_CONFIG;
pub fn command_hints_name_config(a0: &Path) { oncesink::command_hints::name_config(a0) }
pub fn command_hints_name_program(a0: &Path) { oncesink::command_hints::name_program(a0) }
pub fn command_hints_command(a0: impl Display) -> String { oncesink::command_hints::command(a0) }

// oncesink::kafka

// oncesink::kafka::producer
pub fn kafka_producer_groupoffset(place: oncesink::TopicPartition, offset: i64, metadata: String) -> oncesink::kafka::producer::GroupOffset { oncesink::kafka::producer::GroupOffset { place, offset, metadata } }
pub fn kafka_producer_groupoffset_parts(it: oncesink::kafka::producer::GroupOffset) { let oncesink::kafka::producer::GroupOffset { place: _, offset: _, metadata: _ } = it; }
pub fn kafka_producer_groupoffset_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::kafka::producer::GroupOffset>() }
pub fn kafka_producer_header<'r>(it: oncesink::kafka::producer::Header<'r>) -> (&'r [u8], Option<&'r [u8]>,) { it }
pub fn kafka_producer_member(group: String, generation: i32, id: String, instance: Option<String>) -> oncesink::kafka::producer::Member { oncesink::kafka::producer::Member { group, generation, id, instance } }
pub fn kafka_producer_member_parts(it: oncesink::kafka::producer::Member) { let oncesink::kafka::producer::Member { group: _, generation: _, id: _, instance: _ } = it; }
pub fn kafka_producer_member_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::kafka::producer::Member>() }
pub fn kafka_producer_outgoing<'r>(topic: &'r str, partition: Option<i32>, key: Option<&'r [u8]>, value: Option<&'r [u8]>, headers: &'r [oncesink::kafka::producer::Header<'r>], timestamp: Option<i64>) -> oncesink::kafka::producer::Outgoing<'r> { oncesink::kafka::producer::Outgoing { topic, partition, key, value, headers, timestamp } }
pub fn kafka_producer_outgoing_parts<'r>(it: oncesink::kafka::producer::Outgoing<'r>) { let oncesink::kafka::producer::Outgoing { topic: _, partition: _, key: _, value: _, headers: _, timestamp: _ } = it; }
pub fn kafka_producer_outgoing_is_clone<'r>() { fn is<T: Clone>() {} is::<oncesink::kafka::Outgoing<'r>>() }
pub fn kafka_producer_outgoing_is_copy<'r>() { fn is<T: Copy>() {} is::<oncesink::kafka::Outgoing<'r>>() }
pub fn kafka_producer_outgoing_is_debug<'r>() { fn is<T: Debug>() {} is::<oncesink::kafka::Outgoing<'r>>() }
pub fn kafka_producer_outgoing_is_default<'r>() { fn is<T: Default>() {} is::<oncesink::kafka::Outgoing<'r>>() }
pub fn kafka_producer_trouble(code: oncesink::kafka::ErrorCode, reason: String, record: Option<usize>) -> oncesink::kafka::producer::Trouble { oncesink::kafka::producer::Trouble { code, reason, record } }
pub fn kafka_producer_trouble_parts(it: oncesink::kafka::producer::Trouble) { let oncesink::kafka::producer::Trouble { code: _, reason: _, record: _ } = it; }
pub fn kafka_producer_trouble_is_fenced(a0: &oncesink::kafka::producer::Trouble) -> bool { <oncesink::kafka::producer::Trouble>::is_fenced(a0) }
pub fn kafka_producer_trouble_is_refusal(a0: &oncesink::kafka::producer::Trouble) -> bool { <oncesink::kafka::producer::Trouble>::is_refusal(a0) }
pub fn kafka_producer_trouble_is() { fn is<T: Clone + Debug + Display + Eq + Error + From<oncesink::kafka::ErrorCode> + PartialEq + Send + Sync>() {} is::<oncesink::kafka::producer::Trouble>() }
pub fn kafka_producer_verdict_aborted(a0: oncesink::kafka::producer::Trouble) -> oncesink::kafka::producer::Verdict { oncesink::kafka::producer::Verdict::Aborted(a0) }
pub fn kafka_producer_verdict_indoubt(a0: oncesink::kafka::producer::Trouble) -> oncesink::kafka::producer::Verdict { oncesink::kafka::producer::Verdict::InDoubt(a0) }
pub fn kafka_producer_verdict(it: oncesink::kafka::producer::Verdict) -> oncesink::kafka::producer::Verdict { match it { oncesink::kafka::producer::Verdict::Committed => oncesink::kafka::producer::Verdict::Committed, oncesink::kafka::producer::Verdict::Aborted(a0) => oncesink::kafka::producer::Verdict::Aborted(a0), oncesink::kafka::producer::Verdict::InDoubt(a0) => oncesink::kafka::producer::Verdict::InDoubt(a0) } }
pub fn kafka_producer_verdict_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::kafka::producer::Verdict>() }
pub const KAFKA_PRODUCER_TRANSACTION_TIMEOUT: Duration = oncesink::kafka::producer::TRANSACTION_TIMEOUT;
pub fn kafka_producer_producer(it: oncesink::kafka::producer::Producer) {  }
pub async fn kafka_producer_producer_open(a0: &BTreeMap<String, String>, a1: &str) -> Result<oncesink::kafka::producer::Producer, oncesink::kafka::producer::Trouble> { <oncesink::kafka::producer::Producer>::open(a0, a1).await }
pub async fn kafka_producer_producer_look_up(a0: &mut oncesink::kafka::producer::Producer, a1: &str) -> Result<(), oncesink::kafka::producer::Trouble> { <oncesink::kafka::producer::Producer>::look_up(a0, a1).await }
pub fn kafka_producer_producer_begin(a0: oncesink::kafka::producer::Producer) -> Result<oncesink::kafka::producer::Transaction, oncesink::kafka::producer::Trouble> { <oncesink::kafka::producer::Producer>::begin(a0) }
pub fn kafka_producer_producer_is() { fn is<T: Send + Sync>() {} is::<oncesink::kafka::producer::Producer>() }
pub fn kafka_producer_transaction(it: oncesink::kafka::producer::Transaction) {  }
pub async fn kafka_producer_transaction_look_up(a0: &mut oncesink::kafka::producer::Transaction, a1: &str) -> Result<(), oncesink::kafka::producer::Trouble> { <oncesink::kafka::producer::Transaction>::look_up(a0, a1).await }
pub fn kafka_producer_transaction_send(a0: &mut oncesink::kafka::producer::Transaction, a1: &oncesink::kafka::Outgoing<'_>) { <oncesink::kafka::producer::Transaction>::send(a0, a1) }
pub async fn kafka_producer_transaction_offsets(a0: &mut oncesink::kafka::producer::Transaction, a1: &[oncesink::kafka::producer::GroupOffset], a2: &oncesink::kafka::producer::Member) -> Result<(), oncesink::kafka::producer::Trouble> { <oncesink::kafka::producer::Transaction>::offsets(a0, a1, a2).await }
pub async fn kafka_producer_transaction_flush(a0: &mut oncesink::kafka::producer::Transaction) -> Result<(), oncesink::kafka::producer::Trouble> { <oncesink::kafka::producer::Transaction>::flush(a0).await }
pub fn kafka_producer_transaction_ends(a0: &oncesink::kafka::producer::Transaction) -> BTreeMap<oncesink::TopicPartition, i64> { <oncesink::kafka::producer::Transaction>::ends(a0) }
pub async fn kafka_producer_transaction_commit(a0: oncesink::kafka::producer::Transaction) -> (oncesink::kafka::producer::Verdict, Option<oncesink::kafka::producer::Producer>,) { <oncesink::kafka::producer::Transaction>::commit(a0).await }
pub async fn kafka_producer_transaction_abort(a0: oncesink::kafka::producer::Transaction) -> Option<oncesink::kafka::producer::Producer> { <oncesink::kafka::producer::Transaction>::abort(a0).await }
pub fn kafka_producer_transaction_is() { fn is<T: Send + Sync>() {} is::<oncesink::kafka::producer::Transaction>() }

// oncesink::kafka::topics
pub async fn kafka_topics_create(a0: &BTreeMap<String, String>, a1: &str, a2: &[(&str, &str,)]) -> Result<bool, oncesink::kafka::producer::Trouble> { oncesink::kafka::topics::create(a0, a1, a2).await }
pub fn kafka_consumersettings(properties: BTreeMap<String, String>, group_id: String, instance_id: Option<String>, protocol: oncesink::kafka::GroupProtocol, topics: Vec<String>, queue_kilobytes: u32, partitions_per_writer: usize, session_timeout: Duration, max_poll_interval: Duration, revoke_deadline: Duration) -> oncesink::kafka::ConsumerSettings { oncesink::kafka::ConsumerSettings { properties, group_id, instance_id, protocol, topics, queue_kilobytes, partitions_per_writer, session_timeout, max_poll_interval, revoke_deadline } }
pub fn kafka_consumersettings_parts(it: oncesink::kafka::ConsumerSettings) { let oncesink::kafka::ConsumerSettings { properties: _, group_id: _, instance_id: _, protocol: _, topics: _, queue_kilobytes: _, partitions_per_writer: _, session_timeout: _, max_poll_interval: _, revoke_deadline: _ } = it; }
pub fn kafka_consumersettings_new(a0: &str, a1: &str, a2: Vec<String>) -> oncesink::kafka::ConsumerSettings { <oncesink::kafka::ConsumerSettings>::new(a0, a1, a2) }
pub fn kafka_consumersettings_take_group_properties(a0: &mut oncesink::kafka::ConsumerSettings) { <oncesink::kafka::ConsumerSettings>::take_group_properties(a0) }
pub fn kafka_consumersettings_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::kafka::ConsumerSettings>() }
pub const KAFKA_FORCED_PROPERTIES: &'static [&'static str] = oncesink::kafka::FORCED_PROPERTIES;
pub use oncesink::kafka::GroupProtocol as path_oncesink_kafka_groupprotocol;
pub fn kafka_propertyerror_unknown(a0: String) -> oncesink::kafka::PropertyError { oncesink::kafka::PropertyError::Unknown(a0) }
pub fn kafka_propertyerror_invalid(a0: String) -> oncesink::kafka::PropertyError { oncesink::kafka::PropertyError::Invalid(a0) }
pub fn kafka_propertyerror(it: oncesink::kafka::PropertyError) -> oncesink::kafka::PropertyError { match it { oncesink::kafka::PropertyError::Unknown(a0) => oncesink::kafka::PropertyError::Unknown(a0), oncesink::kafka::PropertyError::Invalid(a0) => oncesink::kafka::PropertyError::Invalid(a0) } }
pub fn kafka_propertyerror_is() { fn is<T: Clone + Debug + Display + Eq + Error + PartialEq + Send + Sync>() {} is::<oncesink::kafka::PropertyError>() }
pub fn kafka_check_property(a0: &str, a1: &str) -> Result<(), oncesink::kafka::PropertyError> { oncesink::kafka::check_property(a0, a1) }
pub fn kafka_known_properties() -> Vec<String> { oncesink::kafka::known_properties() }
pub fn kafka_reload_secrets() { oncesink::kafka::reload_secrets() }
pub fn kafka_claimnumber(a0: u64) -> oncesink::kafka::ClaimNumber { oncesink::kafka::ClaimNumber(a0) }
pub fn kafka_claimnumber_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::kafka::ClaimNumber>() }
pub fn kafka_command_assign(a0: Vec<oncesink::kafka::Start>) -> oncesink::kafka::Command { oncesink::kafka::Command::Assign(a0) }
pub fn kafka_command_unassign(places: Vec<oncesink::TopicPartition>, revoke: bool) -> oncesink::kafka::Command { oncesink::kafka::Command::Unassign { places, revoke } }
pub fn kafka_command_subscribe(a0: Vec<String>) -> oncesink::kafka::Command { oncesink::kafka::Command::Subscribe(a0) }
pub fn kafka_command_stop(deadline: Duration) -> oncesink::kafka::Command { oncesink::kafka::Command::Stop { deadline } }
pub fn kafka_command(it: oncesink::kafka::Command) -> oncesink::kafka::Command { match it { oncesink::kafka::Command::Assign(a0) => oncesink::kafka::Command::Assign(a0), oncesink::kafka::Command::Unassign { places, revoke } => oncesink::kafka::Command::Unassign { places, revoke }, oncesink::kafka::Command::Subscribe(a0) => oncesink::kafka::Command::Subscribe(a0), oncesink::kafka::Command::Stop { deadline } => oncesink::kafka::Command::Stop { deadline } } }
pub fn kafka_command_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::kafka::Command>() }
pub fn kafka_event_assigned(places: Vec<oncesink::TopicPartition>, tenure: oncesink::kafka::Tenure) -> oncesink::kafka::Event { oncesink::kafka::Event::Assigned { places, tenure } }
pub fn kafka_event_revoked(a0: Vec<oncesink::TopicPartition>) -> oncesink::kafka::Event { oncesink::kafka::Event::Revoked(a0) }
pub fn kafka_event_lost(a0: Vec<oncesink::TopicPartition>) -> oncesink::kafka::Event { oncesink::kafka::Event::Lost(a0) }
pub fn kafka_event_positioned(place: oncesink::TopicPartition, claim: oncesink::kafka::ClaimNumber) -> oncesink::kafka::Event { oncesink::kafka::Event::Positioned { place, claim } }
pub fn kafka_event_refused(place: oncesink::TopicPartition, claim: oncesink::kafka::ClaimNumber, reason: String) -> oncesink::kafka::Event { oncesink::kafka::Event::Refused { place, claim, reason } }
pub fn kafka_event_unassigned(places: Vec<oncesink::TopicPartition>) -> oncesink::kafka::Event { oncesink::kafka::Event::Unassigned { places } }
pub fn kafka_event_stray(place: oncesink::TopicPartition, offset: i64) -> oncesink::kafka::Event { oncesink::kafka::Event::Stray { place, offset } }
pub fn kafka_event_oversized(a0: oncesink::kafka::Oversized) -> oncesink::kafka::Event { oncesink::kafka::Event::Oversized(a0) }
pub fn kafka_event_error(code: oncesink::kafka::ErrorCode, reason: String) -> oncesink::kafka::Event { oncesink::kafka::Event::Error { code, reason } }
pub fn kafka_event_fatal(kind: oncesink::kafka::FatalKind, reason: String) -> oncesink::kafka::Event { oncesink::kafka::Event::Fatal { kind, reason } }
pub fn kafka_event_stopped(clean: bool) -> oncesink::kafka::Event { oncesink::kafka::Event::Stopped { clean } }
pub fn kafka_event(it: oncesink::kafka::Event) -> oncesink::kafka::Event { match it { oncesink::kafka::Event::Assigned { places, tenure } => oncesink::kafka::Event::Assigned { places, tenure }, oncesink::kafka::Event::Joined => oncesink::kafka::Event::Joined, oncesink::kafka::Event::Revoked(a0) => oncesink::kafka::Event::Revoked(a0), oncesink::kafka::Event::Lost(a0) => oncesink::kafka::Event::Lost(a0), oncesink::kafka::Event::Positioned { place, claim } => oncesink::kafka::Event::Positioned { place, claim }, oncesink::kafka::Event::Refused { place, claim, reason } => oncesink::kafka::Event::Refused { place, claim, reason }, oncesink::kafka::Event::Unassigned { places } => oncesink::kafka::Event::Unassigned { places }, oncesink::kafka::Event::Stray { place, offset } => oncesink::kafka::Event::Stray { place, offset }, oncesink::kafka::Event::Oversized(a0) => oncesink::kafka::Event::Oversized(a0), oncesink::kafka::Event::Error { code, reason } => oncesink::kafka::Event::Error { code, reason }, oncesink::kafka::Event::Fatal { kind, reason } => oncesink::kafka::Event::Fatal { kind, reason }, oncesink::kafka::Event::Stopped { clean } => oncesink::kafka::Event::Stopped { clean } } }
pub fn kafka_event_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::kafka::Event>() }
pub fn kafka_fatalkind_other(a0: String) -> oncesink::kafka::FatalKind { oncesink::kafka::FatalKind::Other(a0) }
pub fn kafka_fatalkind(it: oncesink::kafka::FatalKind) -> oncesink::kafka::FatalKind { match it { oncesink::kafka::FatalKind::FencedInstanceId => oncesink::kafka::FatalKind::FencedInstanceId, oncesink::kafka::FatalKind::UnreleasedInstanceId => oncesink::kafka::FatalKind::UnreleasedInstanceId, oncesink::kafka::FatalKind::Other(a0) => oncesink::kafka::FatalKind::Other(a0) } }
pub fn kafka_fatalkind_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::kafka::FatalKind>() }
pub fn kafka_start(place: oncesink::TopicPartition, tenure: oncesink::kafka::Tenure, claim: oncesink::kafka::ClaimNumber, offset: i64, leader_epoch: Option<i32>, writer: usize) -> oncesink::kafka::Start { oncesink::kafka::Start { place, tenure, claim, offset, leader_epoch, writer } }
pub fn kafka_start_parts(it: oncesink::kafka::Start) { let oncesink::kafka::Start { place: _, tenure: _, claim: _, offset: _, leader_epoch: _, writer: _ } = it; }
pub fn kafka_start_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::kafka::Start>() }
pub fn kafka_tenure(a0: u64) -> oncesink::kafka::Tenure { oncesink::kafka::Tenure(a0) }
pub fn kafka_tenure_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::kafka::Tenure>() }
pub fn kafka_clienterror(_: oncesink::kafka::ClientError) {}
pub fn kafka_clienterror_is() { fn is<T: Debug + Display + Error + Send + Sync>() {} is::<oncesink::kafka::ClientError>() }
pub fn kafka_consumerhandle(it: oncesink::kafka::ConsumerHandle) {  }
pub fn kafka_consumerhandle_send(a0: &oncesink::kafka::ConsumerHandle, a1: oncesink::kafka::Command) { <oncesink::kafka::ConsumerHandle>::send(a0, a1) }
pub fn kafka_consumerhandle_last_tick(a0: &oncesink::kafka::ConsumerHandle) -> Duration { <oncesink::kafka::ConsumerHandle>::last_tick(a0) }
pub fn kafka_consumerhandle_join(a0: oncesink::kafka::ConsumerHandle) { <oncesink::kafka::ConsumerHandle>::join(a0) }
pub fn kafka_consumerhandle_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::kafka::ConsumerHandle>() }
pub fn kafka_start_(a0: &oncesink::kafka::ConsumerSettings, a1: usize, a2: tokio::sync::mpsc::UnboundedSender<oncesink::kafka::Event>) -> Result<(oncesink::kafka::ConsumerHandle, Vec<oncesink::kafka::DrainQueue>,), oncesink::kafka::ClientError> { oncesink::kafka::start(a0, a1, a2) }
pub fn kafka_start_seated(a0: &oncesink::kafka::ConsumerSettings, a1: usize, a2: tokio::sync::mpsc::UnboundedSender<oncesink::kafka::Event>, a3: Option<oncesink::kafka::Seat>) -> Result<(oncesink::kafka::ConsumerHandle, Vec<oncesink::kafka::DrainQueue>,), oncesink::kafka::ClientError> { oncesink::kafka::start_seated(a0, a1, a2, a3) }
pub fn kafka_seat(_: oncesink::kafka::Seat) {}
pub fn kafka_seat_generation(a0: &oncesink::kafka::Seat) -> Option<i32> { <oncesink::kafka::Seat>::generation(a0) }
pub fn kafka_seat_is() { fn is<T: Clone + Debug + Default + Send + Sync>() {} is::<oncesink::kafka::Seat>() }
pub fn kafka_right_id<'n>(a0: &'n str) -> oncesink::kafka::Right<'n> { oncesink::kafka::Right::Id(a0) }
pub fn kafka_right_idsfrom<'n>(a0: &'n str) -> oncesink::kafka::Right<'n> { oncesink::kafka::Right::IdsFrom(a0) }
pub fn kafka_right_group<'n>(a0: &'n str) -> oncesink::kafka::Right<'n> { oncesink::kafka::Right::Group(a0) }
pub fn kafka_right_topic<'n>(a0: &'n str) -> oncesink::kafka::Right<'n> { oncesink::kafka::Right::Topic(a0) }
pub fn kafka_right<'n>(it: oncesink::kafka::Right<'n>) -> oncesink::kafka::Right<'n> { match it { oncesink::kafka::Right::Id(a0) => oncesink::kafka::Right::Id(a0), oncesink::kafka::Right::IdsFrom(a0) => oncesink::kafka::Right::IdsFrom(a0), oncesink::kafka::Right::Group(a0) => oncesink::kafka::Right::Group(a0), oncesink::kafka::Right::Topic(a0) => oncesink::kafka::Right::Topic(a0) } }
pub fn kafka_right_grant(a0: oncesink::kafka::Right<'_>, a1: &BTreeMap<String, String>) -> String { <oncesink::kafka::Right<'_>>::grant(a0, a1) }
pub fn kafka_right_missing(a0: oncesink::kafka::Right<'_>, a1: &BTreeMap<String, String>) -> String { <oncesink::kafka::Right<'_>>::missing(a0, a1) }
pub fn kafka_right_is_clone<'n>() { fn is<T: Clone>() {} is::<oncesink::kafka::Right<'n>>() }
pub fn kafka_right_is_copy<'n>() { fn is<T: Copy>() {} is::<oncesink::kafka::Right<'n>>() }
pub fn kafka_right_is_debug<'n>() { fn is<T: Debug>() {} is::<oncesink::kafka::Right<'n>>() }
pub fn kafka_drainqueue(it: oncesink::kafka::DrainQueue) {  }
pub fn kafka_drainqueue_wake_fd<'s>(a0: &'s oncesink::kafka::DrainQueue) -> std::os::fd::BorrowedFd<'s> { <oncesink::kafka::DrainQueue>::wake_fd(a0) }
pub fn kafka_drainqueue_readiness(a0: &oncesink::kafka::DrainQueue) -> std::io::Result<tokio::io::unix::AsyncFd<std::os::fd::OwnedFd>> { <oncesink::kafka::DrainQueue>::readiness(a0) }
pub fn kafka_drainqueue_clear_wake(a0: &oncesink::kafka::DrainQueue) { <oncesink::kafka::DrainQueue>::clear_wake(a0) }
pub fn kafka_drainqueue_wait(a0: &oncesink::kafka::DrainQueue, a1: Duration) { <oncesink::kafka::DrainQueue>::wait(a0, a1) }
pub fn kafka_drainqueue_waker(a0: &oncesink::kafka::DrainQueue) -> oncesink::kafka::WriterWake { <oncesink::kafka::DrainQueue>::waker(a0) }
pub fn kafka_drainqueue_waiting(a0: &oncesink::kafka::DrainQueue) -> usize { <oncesink::kafka::DrainQueue>::waiting(a0) }
pub fn kafka_drainqueue_poll<'s>(a0: &'s mut oncesink::kafka::DrainQueue) -> Option<oncesink::kafka::Item<'s>> { <oncesink::kafka::DrainQueue>::poll(a0) }
pub fn kafka_drainqueue_is() { fn is<T: Debug + Send>() {} is::<oncesink::kafka::DrainQueue>() }
pub fn kafka_item_record<'q>(a0: oncesink::kafka::RawRecord<'q>) -> oncesink::kafka::Item<'q> { oncesink::kafka::Item::Record(a0) }
pub fn kafka_item_end<'q>(topic: String, partition: i32, offset: i64) -> oncesink::kafka::Item<'q> { oncesink::kafka::Item::End { topic, partition, offset } }
pub fn kafka_item_broken<'q>(topic: String, partition: i32, code: oncesink::kafka::ErrorCode, truncated: bool, intact: Option<i64>, out_of_range: bool, reason: String) -> oncesink::kafka::Item<'q> { oncesink::kafka::Item::Broken { topic, partition, code, truncated, intact, out_of_range, reason } }
pub fn kafka_item<'q>(it: oncesink::kafka::Item<'q>) -> oncesink::kafka::Item<'q> { match it { oncesink::kafka::Item::Record(a0) => oncesink::kafka::Item::Record(a0), oncesink::kafka::Item::End { topic, partition, offset } => oncesink::kafka::Item::End { topic, partition, offset }, oncesink::kafka::Item::Broken { topic, partition, code, truncated, intact, out_of_range, reason } => oncesink::kafka::Item::Broken { topic, partition, code, truncated, intact, out_of_range, reason }, oncesink::kafka::Item::Other => oncesink::kafka::Item::Other } }
pub fn kafka_item_is_debug<'q>() { fn is<T: Debug>() {} is::<oncesink::kafka::Item<'q>>() }
pub fn kafka_rawheaders<'q>(it: oncesink::kafka::RawHeaders<'q>) {  }
pub fn kafka_rawheaders_is_iterator<'q>() { fn is<T: Iterator>() {} is::<oncesink::kafka::RawHeaders<'q>>() }
pub fn kafka_rawheaders_is() { fn is<T: Debug>() {} is::<oncesink::kafka::RawHeaders<'_>>() }
pub fn kafka_rawrecord<'q>(it: oncesink::kafka::RawRecord<'q>) {  }
pub fn kafka_rawrecord_topic<'q>(a0: &oncesink::kafka::RawRecord<'q>) -> &'q str { <oncesink::kafka::RawRecord<'q>>::topic(a0) }
pub fn kafka_rawrecord_partition<'q>(a0: &oncesink::kafka::RawRecord<'q>) -> i32 { <oncesink::kafka::RawRecord<'q>>::partition(a0) }
pub fn kafka_rawrecord_offset<'q>(a0: &oncesink::kafka::RawRecord<'q>) -> i64 { <oncesink::kafka::RawRecord<'q>>::offset(a0) }
pub fn kafka_rawrecord_timestamp<'q>(a0: &oncesink::kafka::RawRecord<'q>) -> Option<i64> { <oncesink::kafka::RawRecord<'q>>::timestamp(a0) }
pub fn kafka_rawrecord_leader_epoch<'q>(a0: &oncesink::kafka::RawRecord<'q>) -> Option<i32> { <oncesink::kafka::RawRecord<'q>>::leader_epoch(a0) }
pub fn kafka_rawrecord_key<'q>(a0: &oncesink::kafka::RawRecord<'q>) -> Option<&'q [u8]> { <oncesink::kafka::RawRecord<'q>>::key(a0) }
pub fn kafka_rawrecord_value<'q>(a0: &oncesink::kafka::RawRecord<'q>) -> Option<&'q [u8]> { <oncesink::kafka::RawRecord<'q>>::value(a0) }
pub fn kafka_rawrecord_headers<'q>(a0: &oncesink::kafka::RawRecord<'q>) -> oncesink::kafka::RawHeaders<'q> { <oncesink::kafka::RawRecord<'q>>::headers(a0) }
pub fn kafka_rawrecord_is_clone<'q>() { fn is<T: Clone>() {} is::<oncesink::kafka::RawRecord<'q>>() }
pub fn kafka_rawrecord_is_copy<'q>() { fn is<T: Copy>() {} is::<oncesink::kafka::RawRecord<'q>>() }
pub fn kafka_rawrecord_is() { fn is<T: Debug>() {} is::<oncesink::kafka::RawRecord<'_>>() }
pub fn kafka_writerwake(_: oncesink::kafka::WriterWake) {}
pub fn kafka_writerwake_wake(a0: &oncesink::kafka::WriterWake) { <oncesink::kafka::WriterWake>::wake(a0) }
pub fn kafka_writerwake_is() { fn is<T: Clone + Debug + Send + Sync + std::os::fd::AsFd + std::os::fd::AsRawFd>() {} is::<oncesink::kafka::WriterWake>() }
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
pub fn kafka_clusterfacts(id: String, brokers: usize) -> oncesink::kafka::ClusterFacts { oncesink::kafka::ClusterFacts { id, brokers } }
pub fn kafka_clusterfacts_parts(it: oncesink::kafka::ClusterFacts) { let oncesink::kafka::ClusterFacts { id: _, brokers: _ } = it; }
pub fn kafka_clusterfacts_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::kafka::ClusterFacts>() }
pub fn kafka_ends(log_start: i64, high_watermark: i64, last_stable: i64, leader_epoch: Option<i32>) -> oncesink::kafka::Ends { oncesink::kafka::Ends { log_start, high_watermark, last_stable, leader_epoch } }
pub fn kafka_ends_parts(it: oncesink::kafka::Ends) { let oncesink::kafka::Ends { log_start: _, high_watermark: _, last_stable: _, leader_epoch: _ } = it; }
pub fn kafka_ends_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::kafka::Ends>() }
pub fn kafka_holder(client: String, host: String, places: Vec<oncesink::TopicPartition>) -> oncesink::kafka::Holder { oncesink::kafka::Holder { client, host, places } }
pub fn kafka_holder_parts(it: oncesink::kafka::Holder) { let oncesink::kafka::Holder { client: _, host: _, places: _ } = it; }
pub fn kafka_holder_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::kafka::Holder>() }
pub fn kafka_idanswer_failed(a0: String) -> oncesink::kafka::IdAnswer { oncesink::kafka::IdAnswer::Failed(a0) }
pub fn kafka_idanswer(it: oncesink::kafka::IdAnswer) -> oncesink::kafka::IdAnswer { match it { oncesink::kafka::IdAnswer::Given => oncesink::kafka::IdAnswer::Given, oncesink::kafka::IdAnswer::Refused => oncesink::kafka::IdAnswer::Refused, oncesink::kafka::IdAnswer::TooLong => oncesink::kafka::IdAnswer::TooLong, oncesink::kafka::IdAnswer::Failed(a0) => oncesink::kafka::IdAnswer::Failed(a0) } }
pub fn kafka_idanswer_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::kafka::IdAnswer>() }
pub fn kafka_monitor(_: oncesink::kafka::Monitor) {}
pub async fn kafka_monitor_refusal(a0: &oncesink::kafka::Monitor, a1: &str, a2: oncesink::kafka::GroupProtocol) -> Result<Option<String>, oncesink::kafka::MonitorError> { <oncesink::kafka::Monitor>::refusal(a0, a1, a2).await }
pub async fn kafka_monitor_meant(a0: &oncesink::kafka::Monitor, a1: &str) -> Result<Option<String>, oncesink::kafka::MonitorError> { <oncesink::kafka::Monitor>::meant(a0, a1).await }
pub async fn kafka_monitor_holders(a0: &oncesink::kafka::Monitor, a1: &str) -> Result<Vec<oncesink::kafka::Holder>, oncesink::kafka::MonitorError> { <oncesink::kafka::Monitor>::holders(a0, a1).await }
pub async fn kafka_monitor_oversized(a0: &oncesink::kafka::Monitor, a1: &str, a2: u64, a3: Vec<(oncesink::TopicPartition, i64,)>) -> Vec<(oncesink::TopicPartition, i64, oncesink::kafka::Oversized,)> { <oncesink::kafka::Monitor>::oversized(a0, a1, a2, a3).await }
pub async fn kafka_monitor_first_records(a0: &oncesink::kafka::Monitor, a1: &str, a2: &[(oncesink::TopicPartition, oncesink::kafka::Ends,)], a3: usize) -> Result<Vec<oncesink::Part>, oncesink::kafka::MonitorError> { <oncesink::kafka::Monitor>::first_records(a0, a1, a2, a3).await }
pub async fn kafka_monitor_output(a0: &oncesink::kafka::Monitor, a1: &str) -> Result<oncesink::kafka::Output, oncesink::kafka::MonitorError> { <oncesink::kafka::Monitor>::output(a0, a1).await }
pub async fn kafka_monitor_topic_number(a0: &oncesink::kafka::Monitor, a1: &str, a2: &'static core::ffi::c_str::CStr) -> Result<Option<usize>, oncesink::kafka::MonitorError> { <oncesink::kafka::Monitor>::topic_number(a0, a1, a2).await }
pub async fn kafka_monitor_broker_numbers(a0: &oncesink::kafka::Monitor, a1: &'static core::ffi::c_str::CStr) -> Result<Option<Vec<usize>>, oncesink::kafka::MonitorError> { <oncesink::kafka::Monitor>::broker_numbers(a0, a1).await }
pub async fn kafka_monitor_may_use_group(a0: &oncesink::kafka::Monitor, a1: &str) -> Result<bool, oncesink::kafka::MonitorError> { <oncesink::kafka::Monitor>::may_use_group(a0, a1).await }
pub async fn kafka_monitor_try_id_beside(a0: &oncesink::kafka::Monitor, a1: &str) -> oncesink::kafka::IdAnswer { <oncesink::kafka::Monitor>::try_id_beside(a0, a1).await }
pub async fn kafka_monitor_may_have_id(a0: &oncesink::kafka::Monitor, a1: &str) -> Result<Option<bool>, oncesink::kafka::MonitorError> { <oncesink::kafka::Monitor>::may_have_id(a0, a1).await }
pub fn kafka_monitor_new(a0: &BTreeMap<String, String>) -> Result<oncesink::kafka::Monitor, oncesink::kafka::ClientError> { <oncesink::kafka::Monitor>::new(a0) }
pub fn kafka_monitor_renewing(a0: oncesink::kafka::PropertySource) -> Result<oncesink::kafka::Monitor, oncesink::kafka::ClientError> { <oncesink::kafka::Monitor>::renewing(a0) }
pub async fn kafka_monitor_cluster_id(a0: &oncesink::kafka::Monitor) -> Result<String, oncesink::kafka::MonitorError> { <oncesink::kafka::Monitor>::cluster_id(a0).await }
pub async fn kafka_monitor_cluster(a0: &oncesink::kafka::Monitor) -> Result<oncesink::kafka::ClusterFacts, oncesink::kafka::MonitorError> { <oncesink::kafka::Monitor>::cluster(a0).await }
pub async fn kafka_monitor_topics(a0: &oncesink::kafka::Monitor, a1: &[Arc<str>]) -> Result<Vec<oncesink::kafka::TopicFacts>, oncesink::kafka::MonitorError> { <oncesink::kafka::Monitor>::topics(a0, a1).await }
pub async fn kafka_monitor_matching(a0: &oncesink::kafka::Monitor, a1: &oncesink::Topics) -> Result<Vec<(Arc<str>, i32,)>, oncesink::kafka::MonitorError> { <oncesink::kafka::Monitor>::matching(a0, a1).await }
pub async fn kafka_monitor_ends(a0: &oncesink::kafka::Monitor, a1: &[oncesink::TopicPartition]) -> Result<Vec<Result<oncesink::kafka::Ends, String>>, oncesink::kafka::MonitorError> { <oncesink::kafka::Monitor>::ends(a0, a1).await }
pub async fn kafka_monitor_at_time(a0: &oncesink::kafka::Monitor, a1: &[oncesink::TopicPartition], a2: i64) -> Result<Vec<Option<i64>>, oncesink::kafka::MonitorError> { <oncesink::kafka::Monitor>::at_time(a0, a1, a2).await }
pub fn kafka_monitor_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::kafka::Monitor>() }
pub fn kafka_monitorerror_transient(a0: String) -> oncesink::kafka::MonitorError { oncesink::kafka::MonitorError::Transient(a0) }
pub fn kafka_monitorerror_authentication(a0: String) -> oncesink::kafka::MonitorError { oncesink::kafka::MonitorError::Authentication(a0) }
pub fn kafka_monitorerror_authorization(a0: String) -> oncesink::kafka::MonitorError { oncesink::kafka::MonitorError::Authorization(a0) }
pub fn kafka_monitorerror(it: oncesink::kafka::MonitorError) -> oncesink::kafka::MonitorError { match it { oncesink::kafka::MonitorError::Transient(a0) => oncesink::kafka::MonitorError::Transient(a0), oncesink::kafka::MonitorError::Authentication(a0) => oncesink::kafka::MonitorError::Authentication(a0), oncesink::kafka::MonitorError::Authorization(a0) => oncesink::kafka::MonitorError::Authorization(a0) } }
pub fn kafka_monitorerror_with_remedy(a0: &oncesink::kafka::MonitorError, a1: &str) -> String { <oncesink::kafka::MonitorError>::with_remedy(a0, a1) }
pub fn kafka_monitorerror_is() { fn is<T: Clone + Debug + Display + Eq + Error + PartialEq + Send + Sync>() {} is::<oncesink::kafka::MonitorError>() }
pub fn kafka_output_writable(partitions: i32, replicas: usize, in_sync: usize) -> oncesink::kafka::Output { oncesink::kafka::Output::Writable { partitions, replicas, in_sync } }
pub fn kafka_output(it: oncesink::kafka::Output) -> oncesink::kafka::Output { match it { oncesink::kafka::Output::Writable { partitions, replicas, in_sync } => oncesink::kafka::Output::Writable { partitions, replicas, in_sync }, oncesink::kafka::Output::Missing => oncesink::kafka::Output::Missing, oncesink::kafka::Output::Refused => oncesink::kafka::Output::Refused } }
pub fn kafka_output_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::kafka::Output>() }
pub fn kafka_oversized(size: u64, limit: u64) -> oncesink::kafka::Oversized { oncesink::kafka::Oversized { size, limit } }
pub fn kafka_oversized_parts(it: oncesink::kafka::Oversized) { let oncesink::kafka::Oversized { size: _, limit: _ } = it; }
pub fn kafka_oversized_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::kafka::Oversized>() }
pub fn kafka_propertysource<>(it: oncesink::kafka::PropertySource) -> Arc<(dyn Fn() -> Result<BTreeMap<String, String>, String> + Send + Sync)> { it }
pub fn kafka_topicfacts(name: Arc<str>, state: oncesink::kafka::TopicState) -> oncesink::kafka::TopicFacts { oncesink::kafka::TopicFacts { name, state } }
pub fn kafka_topicfacts_parts(it: oncesink::kafka::TopicFacts) { let oncesink::kafka::TopicFacts { name: _, state: _ } = it; }
pub fn kafka_topicfacts_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::kafka::TopicFacts>() }
pub fn kafka_topicstate_exists(id: Option<String>, partitions: i32) -> oncesink::kafka::TopicState { oncesink::kafka::TopicState::Exists { id, partitions } }
pub fn kafka_topicstate_error(a0: String) -> oncesink::kafka::TopicState { oncesink::kafka::TopicState::Error(a0) }
pub fn kafka_topicstate(it: oncesink::kafka::TopicState) -> oncesink::kafka::TopicState { match it { oncesink::kafka::TopicState::Exists { id, partitions } => oncesink::kafka::TopicState::Exists { id, partitions }, oncesink::kafka::TopicState::Unknown => oncesink::kafka::TopicState::Unknown, oncesink::kafka::TopicState::Error(a0) => oncesink::kafka::TopicState::Error(a0) } }
pub fn kafka_topicstate_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::kafka::TopicState>() }
pub use oncesink::kafka::Outgoing as path_oncesink_kafka_outgoing;
pub fn kafka_kafka(_: oncesink::kafka::Kafka) {}
pub async fn kafka_kafka_preflight(a0: &oncesink::kafka::Kafka) -> Result<oncesink::store::operator_rules::Preflight, oncesink::Failure> { <oncesink::kafka::Kafka>::preflight(a0).await }
pub async fn kafka_kafka_migrate(a0: &oncesink::kafka::Kafka) -> Result<Vec<String>, oncesink::Failure> { <oncesink::kafka::Kafka>::migrate(a0).await }
pub fn kafka_kafka_migration_text(a0: &oncesink::kafka::Kafka) -> String { <oncesink::kafka::Kafka>::migration_text(a0) }
pub async fn kafka_kafka_status(a0: &oncesink::kafka::Kafka) -> Result<Vec<oncesink::store::operator_rules::StatusRow>, oncesink::Failure> { <oncesink::kafka::Kafka>::status(a0).await }
pub async fn kafka_kafka_skip(a0: &oncesink::kafka::Kafka, a1: &oncesink::TopicPartition, a2: i64, a3: &str) -> Result<oncesink::store::operator_rules::Moved, oncesink::store::operator_rules::VerbError> { <oncesink::kafka::Kafka>::skip(a0, a1, a2, a3).await }
pub async fn kafka_kafka_resume(a0: &oncesink::kafka::Kafka, a1: &oncesink::TopicPartition, a2: Option<&str>) -> Result<oncesink::store::operator_rules::Moved, oncesink::store::operator_rules::VerbError> { <oncesink::kafka::Kafka>::resume(a0, a1, a2).await }
pub async fn kafka_kafka_reset(a0: &oncesink::kafka::Kafka, a1: &oncesink::store::operator_rules::Reset<'_>) -> Result<Vec<oncesink::store::operator_rules::Moved>, oncesink::store::operator_rules::VerbError> { <oncesink::kafka::Kafka>::reset(a0, a1).await }
pub fn kafka_kafka_new(a0: &oncesink::SinkSettings) -> Result<oncesink::kafka::Kafka, oncesink::Failure> { <oncesink::kafka::Kafka>::new(a0) }
pub fn kafka_kafka_is() { fn is<T: Clone + Send + Sync + oncesink::store::Store>() {} is::<oncesink::kafka::Kafka>() }
pub fn kafka_session(it: oncesink::kafka::Session) {  }
pub fn kafka_session_is() { fn is<T: Clone + Copy + Debug + Send + Sync>() {} is::<oncesink::kafka::Session>() }
pub fn kafka_topicconfig(it: oncesink::kafka::TopicConfig) {  }
pub fn kafka_topicconfig_new(a0: impl Into<String>) -> oncesink::kafka::TopicConfig { <oncesink::kafka::TopicConfig>::new(a0) }
pub fn kafka_topicconfig_is() { fn is<T: Clone + Debug + Send + Sync + serde::de::DeserializeOwned>() {} is::<oncesink::kafka::TopicConfig>() }
pub fn kafka_topicsink(_: oncesink::kafka::TopicSink) {}
pub fn kafka_topicsink_is() { fn is<T: Debug + Send + Sync + oncesink::Sink<oncesink::kafka::Kafka>>() {} is::<oncesink::kafka::TopicSink>() }
pub fn kafka_tx(it: oncesink::kafka::Tx) {  }
pub async fn kafka_tx_output(a0: &mut oncesink::kafka::Tx, a1: &str) -> Result<i32, oncesink::Failure> { <oncesink::kafka::Tx>::output(a0, a1).await }
pub async fn kafka_tx_send(a0: &mut oncesink::kafka::Tx, a1: oncesink::kafka::Outgoing<'_>) -> Result<(), oncesink::Failure> { <oncesink::kafka::Tx>::send(a0, a1).await }
pub fn kafka_tx_is() { fn is<T: Send + Sync>() {} is::<oncesink::kafka::Tx>() }
pub fn kafka_dead_letter_topic(a0: &str) -> String { oncesink::kafka::dead_letter_topic(a0) }
pub fn kafka_target_topics(a0: &str) -> impl Iterator<Item = &str> { oncesink::kafka::target_topics(a0) }
pub fn kafka_transactional_prefix(a0: &str) -> String { oncesink::kafka::transactional_prefix(a0) }
pub use oncesink::kafka::ErrorCode as path_oncesink_kafka_errorcode;

// oncesink::metrics
pub fn metrics_kind_histogram(a0: &'static [f64]) -> oncesink::metrics::Kind { oncesink::metrics::Kind::Histogram(a0) }
pub fn metrics_kind(it: oncesink::metrics::Kind) -> oncesink::metrics::Kind { match it { oncesink::metrics::Kind::Counter => oncesink::metrics::Kind::Counter, oncesink::metrics::Kind::Gauge => oncesink::metrics::Kind::Gauge, oncesink::metrics::Kind::Histogram(a0) => oncesink::metrics::Kind::Histogram(a0) } }
pub fn metrics_kind_is() { fn is<T: Clone + Copy + Debug + PartialEq + Send + Sync>() {} is::<oncesink::metrics::Kind>() }
pub const METRICS_LIST: &'static [oncesink::metrics::Metric] = oncesink::metrics::LIST;
pub fn metrics_metric(name: &'static str, kind: oncesink::metrics::Kind, labels: &'static [&'static str], unit: metrics::Unit, help: &'static str) -> oncesink::metrics::Metric { oncesink::metrics::Metric { name, kind, labels, unit, help } }
pub fn metrics_metric_parts(it: oncesink::metrics::Metric) { let oncesink::metrics::Metric { name: _, kind: _, labels: _, unit: _, help: _ } = it; }
pub fn metrics_metric_is() { fn is<T: Clone + Copy + Debug + PartialEq + Send + Sync>() {} is::<oncesink::metrics::Metric>() }
pub fn metrics_describe() { oncesink::metrics::describe() }

// oncesink::metrics::names
pub const METRICS_NAMES_RECORDS_READ: &'static str = oncesink::metrics::names::RECORDS_READ;
pub const METRICS_NAMES_RECORDS_WRITTEN: &'static str = oncesink::metrics::names::RECORDS_WRITTEN;
pub const METRICS_NAMES_RECORDS_COLLAPSED: &'static str = oncesink::metrics::names::RECORDS_COLLAPSED;
pub const METRICS_NAMES_ROWS: &'static str = oncesink::metrics::names::ROWS;
pub const METRICS_NAMES_RECORDS_DELETED: &'static str = oncesink::metrics::names::RECORDS_DELETED;
pub const METRICS_NAMES_RECORDS_SKIPPED: &'static str = oncesink::metrics::names::RECORDS_SKIPPED;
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
impl oncesink::metrics::Live for Own {
    fn partition_series(&self) -> Vec<oncesink::metrics::PartitionSeries> { panic!() }
    fn healthy(&self) -> Result<(), String> { panic!() }
    fn ready(&self) -> Result<(), String> { panic!() }
    fn standing(&self) -> Vec<String> { panic!() }
    fn sink_series(&self) -> Vec<oncesink::metrics::SinkSeries> { panic!() }
}
pub const METRICS_PARTITION_METRICS: [&'static str; 9] = oncesink::metrics::PARTITION_METRICS;
pub fn metrics_partitionseries(group: String, topic: String, partition: i32, lag_records: Option<i64>, lag_readable_records: Option<i64>, lag_seconds: Option<f64>, stored_offset: Option<i64>, high_watermark: Option<i64>, last_stable_offset: Option<i64>, log_start_offset: Option<i64>, buffered_records: u64, state: &'static str) -> oncesink::metrics::PartitionSeries { oncesink::metrics::PartitionSeries { group, topic, partition, lag_records, lag_readable_records, lag_seconds, stored_offset, high_watermark, last_stable_offset, log_start_offset, buffered_records, state } }
pub fn metrics_partitionseries_parts(it: oncesink::metrics::PartitionSeries) { let oncesink::metrics::PartitionSeries { group: _, topic: _, partition: _, lag_records: _, lag_readable_records: _, lag_seconds: _, stored_offset: _, high_watermark: _, last_stable_offset: _, log_start_offset: _, buffered_records: _, state: _ } = it; }
pub fn metrics_partitionseries_is() { fn is<T: Clone + Debug + PartialEq + Send + Sync>() {} is::<oncesink::metrics::PartitionSeries>() }
pub fn metrics_render(a0: &[oncesink::metrics::PartitionSeries]) -> String { oncesink::metrics::render(a0) }
pub const METRICS_RELAY_METRICS: &'static [oncesink::metrics::Metric] = oncesink::metrics::RELAY_METRICS;
pub const METRICS_SINK_METRICS: [&'static str; 2] = oncesink::metrics::SINK_METRICS;
pub fn metrics_sinkseries(it: oncesink::metrics::SinkSeries) { let _: String = it.sink; let _: String = it.group; let _: bool = it.up; let _: Vec<(&'static str, usize,)> = it.standstills; }
pub fn metrics_sinkseries_is() { fn is<T: Clone + Debug + PartialEq + Send + Sync>() {} is::<oncesink::metrics::SinkSeries>() }
pub fn metrics_render_sinks(a0: &[oncesink::metrics::SinkSeries]) -> String { oncesink::metrics::render_sinks(a0) }
pub fn metrics_catalog() -> [(&'static str, Vec<oncesink::metrics::Metric>,); 4] { oncesink::metrics::catalog() }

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
pub async fn run(a0: Vec<oncesink::SinkTask>, a1: impl Future<Output = ()>) -> Vec<(Arc<str>, oncesink::Ended,)> { oncesink::run(a0, a1).await }

// oncesink::inbox
pub fn inbox_dedupe(it: oncesink::inbox::Dedupe) {  }
pub fn inbox_dedupe_by(a0: &str) -> Result<oncesink::inbox::Dedupe, String> { <oncesink::inbox::Dedupe>::by(a0) }
pub fn inbox_dedupe_within(a0: oncesink::inbox::Dedupe, a1: Duration) -> oncesink::inbox::Dedupe { <oncesink::inbox::Dedupe>::within(a0, a1) }
pub fn inbox_dedupe_refuses(a0: &oncesink::inbox::Dedupe, a1: &oncesink::Record<'_>) -> Option<oncesink::BadRecord> { <oncesink::inbox::Dedupe>::refuses(a0, a1) }
pub fn inbox_dedupe_unlike_copies(a0: &oncesink::inbox::Dedupe, a1: &[oncesink::Record<'_>]) -> usize { <oncesink::inbox::Dedupe>::unlike_copies(a0, a1) }
pub fn inbox_dedupe_is() { fn is<T: Clone + Debug + Display + Eq + PartialEq + Send + Sync>() {} is::<oncesink::inbox::Dedupe>() }
pub fn inbox_sighting(it: oncesink::inbox::Sighting) { let _: oncesink::Uuid = it.id; let _: oncesink::TopicPartition = it.place; let _: i64 = it.offset; }
pub fn inbox_sighting_is() { fn is<T: Clone + Debug + Eq + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::inbox::Sighting>() }
pub fn inbox_known<>(it: oncesink::inbox::Known) -> HashMap<oncesink::Uuid, Option<oncesink::inbox::Sighting>> { it }
#[oncesink::async_trait]
impl<Tx> oncesink::inbox::SeenIds<Tx> for Own {
    async fn migrate(&self) -> Result<Option<String>, oncesink::Failure> { panic!() }
    async fn migration_text(&self) -> Result<String, oncesink::Failure> { panic!() }
    async fn problem(&self) -> Result<Option<String>, oncesink::Failure> { panic!() }
    async fn note(&self, _1: &mut Tx, _2: &[oncesink::inbox::Sighting]) -> Result<bool, oncesink::Failure> { panic!() }
    async fn look(&self, _1: &mut Tx, _2: &[oncesink::inbox::Sighting]) -> Result<oncesink::inbox::Known, oncesink::Failure> { panic!() }
    async fn forget(&self, _1: &[&str], _2: Duration, _3: u64) -> Result<u64, oncesink::Failure> { panic!() }
}
pub fn inbox_of<S: oncesink::store::Store>(a0: &S) -> Result<Box<(dyn oncesink::inbox::SeenIds<S::Tx> + '_)>, oncesink::Failure> { oncesink::inbox::of::<S>(a0) }

// oncesink::letters
pub fn letters_permissions(it: oncesink::letters::Permissions) { let _: bool = it.force; let _: bool = it.write_again; }
pub fn letters_permissions_is() { fn is<T: Clone + Copy + Debug + Default + Send + Sync>() {} is::<oncesink::letters::Permissions>() }
pub fn letters_reading(it: oncesink::letters::Reading) { let _: Option<oncesink::inbox::Dedupe> = it.dedupe; let _: oncesink::schemas::Schemas = it.schemas; }
pub fn letters_reading_is() { fn is<T: Clone + Debug + Default + Send + Sync>() {} is::<oncesink::letters::Reading>() }
pub async fn letters_replay<S: oncesink::store::Store, K: oncesink::Sink<S>>(a0: &oncesink::SinkSettings, a1: &oncesink::letters::Reading, a2: &Arc<S>, a3: &(dyn oncesink::letters::Replayable<S::Tx>), a4: &oncesink::ConfigSource<K::Config>, a5: &oncesink::letters::Selection, a6: oncesink::letters::Permissions) -> oncesink::letters::Report { oncesink::letters::replay::<S, K>(a0, a1, a2, a3, a4, a5, a6).await }
pub fn letters_obstacle_stillbad(a0: Box<oncesink::BadRecord>) -> oncesink::letters::Obstacle { oncesink::letters::Obstacle::StillBad(a0) }
pub fn letters_obstacle_superseded(a0: i64) -> oncesink::letters::Obstacle { oncesink::letters::Obstacle::Superseded(a0) }
pub fn letters_obstacle_ahead(a0: i64) -> oncesink::letters::Obstacle { oncesink::letters::Obstacle::Ahead(a0) }
pub fn letters_obstacle(it: oncesink::letters::Obstacle) -> oncesink::letters::Obstacle { match it { oncesink::letters::Obstacle::StillBad(a0) => oncesink::letters::Obstacle::StillBad(a0), oncesink::letters::Obstacle::Superseded(a0) => oncesink::letters::Obstacle::Superseded(a0), oncesink::letters::Obstacle::LogGone => oncesink::letters::Obstacle::LogGone, oncesink::letters::Obstacle::Ahead(a0) => oncesink::letters::Obstacle::Ahead(a0), oncesink::letters::Obstacle::ReadAgain => oncesink::letters::Obstacle::ReadAgain, oncesink::letters::Obstacle::OtherSink => oncesink::letters::Obstacle::OtherSink, oncesink::letters::Obstacle::Duplicate => oncesink::letters::Obstacle::Duplicate, other => other } }
pub fn letters_obstacle_code<'s>(a0: &'s oncesink::letters::Obstacle) -> &'static str { <oncesink::letters::Obstacle>::code(a0) }
pub fn letters_obstacle_is() { fn is<T: Clone + Debug + Display + Eq + PartialEq + Send + Sync>() {} is::<oncesink::letters::Obstacle>() }
pub fn letters_report(it: oncesink::letters::Report) { let _: usize = it.replayed; let _: BTreeMap<(oncesink::TopicPartition, i64,), oncesink::letters::Obstacle> = it.left; let _: Option<oncesink::Failure> = it.failure; }
pub fn letters_report_is() { fn is<T: Debug + Default + Send + Sync>() {} is::<oncesink::letters::Report>() }
pub const LETTERS_NEW: &'static str = oncesink::letters::NEW;
pub const LETTERS_REPLAYED: &'static str = oncesink::letters::REPLAYED;
pub const LETTERS_DISCARDED: &'static str = oncesink::letters::DISCARDED;
pub const LETTERS_EVERY_OFFSET: oncesink::position::Interval = oncesink::letters::EVERY_OFFSET;
pub fn letters_selection(it: oncesink::letters::Selection) { let _: Vec<(String, Option<i32>, Option<i64>,)> = it.places; let _: Option<String> = it.reason; let _: Option<String> = it.column; let _: Option<String> = it.status; }
pub fn letters_selection_is() { fn is<T: Clone + Debug + Default + Send + Sync>() {} is::<oncesink::letters::Selection>() }
pub fn letters_count(place: oncesink::TopicPartition, reason: String, column: Option<String>, letters: i64) -> oncesink::letters::Count { oncesink::letters::Count { place, reason, column, letters } }
pub fn letters_count_parts(it: oncesink::letters::Count) { let oncesink::letters::Count { place: _, reason: _, column: _, letters: _ } = it; }
pub fn letters_count_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::letters::Count>() }
pub fn letters_letter(offset: i64, status: String, reason: String, sql_state: Option<String>, table: Option<String>, column: Option<String>, attempts: i64, last_seen: i64, bytes: i64) -> oncesink::letters::Letter { oncesink::letters::Letter { offset, status, reason, sql_state, table, column, attempts, last_seen, bytes } }
pub fn letters_letter_parts(it: oncesink::letters::Letter) { let oncesink::letters::Letter { offset: _, status: _, reason: _, sql_state: _, table: _, column: _, attempts: _, last_seen: _, bytes: _ } = it; }
pub fn letters_letter_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::letters::Letter>() }
pub fn letters_content(offset: i64, timestamp: Option<i64>, key: Option<Vec<u8>>, value: Option<Vec<u8>>, headers: Option<Vec<u8>>) -> oncesink::letters::Content { oncesink::letters::Content { offset, timestamp, key, value, headers } }
pub fn letters_content_parts(it: oncesink::letters::Content) { let oncesink::letters::Content { offset: _, timestamp: _, key: _, value: _, headers: _ } = it; }
pub fn letters_content_is() { fn is<T: Send + Sync>() {} is::<oncesink::letters::Content>() }
pub fn letters_records(a0: &oncesink::TopicPartition, a1: &[oncesink::letters::Content]) -> Result<oncesink::Part, oncesink::Failure> { oncesink::letters::records(a0, a1) }
pub fn letters_history(offset: i64, topic_id: Option<String>, sink: Option<String>, resets: Vec<(i64, i64,)>, replays: usize) -> oncesink::letters::History { oncesink::letters::History { offset, topic_id, sink, resets, replays } }
pub fn letters_history_parts(it: oncesink::letters::History) { let oncesink::letters::History { offset: _, topic_id: _, sink: _, resets: _, replays: _ } = it; }
pub fn letters_history_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::letters::History>() }
#[oncesink::async_trait]
impl oncesink::letters::Letters for Own {
    async fn count(&self, _1: &oncesink::letters::Selection) -> Result<Vec<oncesink::letters::Count>, oncesink::Failure> { panic!() }
    async fn list(&self, _1: &oncesink::letters::Selection, _2: &oncesink::TopicPartition, _3: oncesink::position::Interval, _4: usize) -> Result<Vec<oncesink::letters::Letter>, oncesink::Failure> { panic!() }
    async fn contents(&self, _1: &oncesink::TopicPartition, _2: &[i64]) -> Result<Vec<oncesink::letters::Content>, oncesink::Failure> { panic!() }
    async fn discard(&self, _1: &oncesink::letters::Selection, _2: &str) -> Result<u64, oncesink::Failure> { panic!() }
    async fn history(&self, _1: &oncesink::TopicPartition) -> Result<Option<oncesink::letters::History>, oncesink::Failure> { panic!() }
}
#[oncesink::async_trait]
impl<Tx> oncesink::letters::Replayable<Tx> for Own {
    async fn lock(&self, _1: &mut Tx, _2: &oncesink::TopicPartition) -> Result<Option<oncesink::letters::History>, oncesink::Failure> { panic!() }
    async fn mark(&self, _1: &mut Tx, _2: &oncesink::TopicPartition, _3: &[i64], _4: &str) -> Result<u64, oncesink::Failure> { panic!() }
}

// oncesink::schemas
pub fn schemas_framed<'a>(it: oncesink::schemas::Framed<'a>) -> (oncesink::schemas::Id, &'a [u8],) { it }
pub fn schemas_id_number(a0: u32) -> oncesink::schemas::Id { oncesink::schemas::Id::Number(a0) }
pub fn schemas_id_guid(a0: oncesink::Uuid) -> oncesink::schemas::Id { oncesink::schemas::Id::Guid(a0) }
pub fn schemas_id(it: oncesink::schemas::Id) -> oncesink::schemas::Id { match it { oncesink::schemas::Id::Number(a0) => oncesink::schemas::Id::Number(a0), oncesink::schemas::Id::Guid(a0) => oncesink::schemas::Id::Guid(a0) } }
pub fn schemas_id_is() { fn is<T: Clone + Copy + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::schemas::Id>() }
pub fn schemas_lack(it: oncesink::schemas::Lack) {  }
pub fn schemas_lack_refusal(a0: &oncesink::schemas::Lack) -> (oncesink::Reason, String,) { <oncesink::schemas::Lack>::refusal(a0) }
pub fn schemas_lack_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::schemas::Lack>() }
pub fn schemas_language(it: oncesink::schemas::Language) -> oncesink::schemas::Language { match it { oncesink::schemas::Language::Avro => oncesink::schemas::Language::Avro, oncesink::schemas::Language::Protobuf => oncesink::schemas::Language::Protobuf, oncesink::schemas::Language::Json => oncesink::schemas::Language::Json } }
pub fn schemas_language_is() { fn is<T: Clone + Copy + Debug + Display + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::schemas::Language>() }
pub fn schemas_registered(it: oncesink::schemas::Registered) { let _: oncesink::schemas::Language = it.language; let _: String = it.text; let _: Vec<(String, Arc<oncesink::schemas::Registered>,)> = it.references; }
pub fn schemas_registered_new(a0: oncesink::schemas::Language, a1: impl Into<String>, a2: Vec<(String, Arc<oncesink::schemas::Registered>,)>) -> oncesink::schemas::Registered { <oncesink::schemas::Registered>::new(a0, a1, a2) }
pub fn schemas_registered_compiled<T: Any + Send + Sync>(a0: &oncesink::schemas::Registered, a1: impl FnOnce(&oncesink::schemas::Registered) -> T) -> Arc<T> { <oncesink::schemas::Registered>::compiled::<T>(a0, a1) }
pub fn schemas_registered_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::schemas::Registered>() }
pub fn schemas_registrysettings(it: oncesink::schemas::RegistrySettings) { let _: Option<oncesink::config::Secret> = it.username; let _: Option<oncesink::config::Secret> = it.password; let _: Option<oncesink::config::Secret> = it.token; let _: Option<String> = it.ca; let _: Option<String> = it.certificate; let _: Option<String> = it.key; }
pub fn schemas_registrysettings_new(a0: &str) -> Result<oncesink::schemas::RegistrySettings, String> { <oncesink::schemas::RegistrySettings>::new(a0) }
pub fn schemas_registrysettings_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::schemas::RegistrySettings>() }
pub fn schemas_schemas(_: oncesink::schemas::Schemas) {}
pub fn schemas_schemas_registry(a0: oncesink::schemas::RegistrySettings) -> Result<oncesink::schemas::Schemas, String> { <oncesink::schemas::Schemas>::registry(a0) }
pub fn schemas_schemas_fixed(a0: impl IntoIterator<Item = (oncesink::schemas::Id, impl Into<Arc<oncesink::schemas::Registered>>,)>) -> oncesink::schemas::Schemas { <oncesink::schemas::Schemas>::fixed(a0) }
pub fn schemas_schemas_serve(a0: &oncesink::schemas::Schemas, a1: &[oncesink::Part]) { <oncesink::schemas::Schemas>::serve(a0, a1) }
pub async fn schemas_schemas_answer<T>(a0: &oncesink::schemas::Schemas, a1: &[oncesink::Record<'_>], a2: impl FnMut() -> T) -> Result<T, oncesink::Failure> { <oncesink::schemas::Schemas>::answer::<T>(a0, a1, a2).await }
pub fn schemas_schemas_known(a0: &oncesink::schemas::Schemas, a1: oncesink::schemas::Id) -> Option<Arc<oncesink::schemas::Registered>> { <oncesink::schemas::Schemas>::known(a0, a1) }
pub async fn schemas_schemas_probe(a0: &oncesink::schemas::Schemas) -> Vec<(String, Result<(), String>,)> { <oncesink::schemas::Schemas>::probe(a0).await }
pub fn schemas_schemas_has_registry(a0: &oncesink::schemas::Schemas) -> bool { <oncesink::schemas::Schemas>::has_registry(a0) }
pub fn schemas_schemas_is() { fn is<T: Clone + Debug + Default + PartialEq + Send + Sync>() {} is::<oncesink::schemas::Schemas>() }
pub fn schemas_invalid(a0: impl Display) -> (oncesink::Reason, String,) { oncesink::schemas::invalid(a0) }

// oncesink::tables
pub fn tables_managed(topic: String, table: String, creates: bool, exists: bool) -> oncesink::tables::Managed { oncesink::tables::Managed { topic, table, creates, exists } }
pub fn tables_managed_parts(it: oncesink::tables::Managed) { let oncesink::tables::Managed { topic: _, table: _, creates: _, exists: _ } = it; }
pub fn tables_managed_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::tables::Managed>() }
pub fn tables_alteration(table: String, quoted: String, creates: bool, sql: String) -> oncesink::tables::Alteration { oncesink::tables::Alteration { table, quoted, creates, sql } }
pub fn tables_alteration_parts(it: oncesink::tables::Alteration) { let oncesink::tables::Alteration { table: _, quoted: _, creates: _, sql: _ } = it; }
pub fn tables_alteration_line(a0: &oncesink::tables::Alteration) -> String { <oncesink::tables::Alteration>::line(a0) }
pub fn tables_alteration_refused(a0: &oncesink::tables::Alteration, a1: impl Display) -> oncesink::Failure { <oncesink::tables::Alteration>::refused(a0, a1) }
pub fn tables_alteration_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::tables::Alteration>() }
pub fn tables_foreseen<K>(alterations: Vec<oncesink::tables::Alteration>, sink: K) -> oncesink::tables::Foreseen<K> { oncesink::tables::Foreseen { alterations, sink } }
pub fn tables_foreseen_parts<K>(it: oncesink::tables::Foreseen<K>) { let oncesink::tables::Foreseen { alterations: _, sink: _ } = it; }
pub fn tables_foreseen_is_debug<K: Debug>() { fn is<T: Debug>() {} is::<oncesink::tables::Foreseen<K>>() }
#[oncesink::async_trait]
impl oncesink::tables::Tables for Own {
    async fn alter(&self, _1: &oncesink::tables::Alteration) -> Result<(), oncesink::Failure> { panic!() }
    async fn forbids(&self, _1: &oncesink::tables::Alteration) -> Result<Option<String>, oncesink::Failure> { panic!() }
    async fn in_use(&self) -> Result<Vec<(String, String,)>, oncesink::Failure> { panic!() }
    async fn note(&self, _1: &[oncesink::tables::Managed]) -> Result<(), oncesink::Failure> { panic!() }
}
pub fn tables_of<S: oncesink::store::Store>(a0: &S) -> Result<Box<(dyn oncesink::tables::Tables + '_)>, oncesink::Failure> { oncesink::tables::of::<S>(a0) }
pub fn tables_none_dropped(a0: &[oncesink::tables::Managed], a1: &[(String, String,)]) -> Result<(), oncesink::Failure> { oncesink::tables::none_dropped(a0, a1) }

// oncesink::plan

// oncesink::plan::capability
pub const fn plan_capability_as_key(a0: oncesink::plan::capability::Class) -> oncesink::plan::capability::Row { oncesink::plan::capability::as_key(a0) }
pub const fn plan_capability_mode(a0: oncesink::plan::Mode) -> oncesink::plan::capability::Row { oncesink::plan::capability::mode(a0) }
pub const fn plan_capability_option(a0: oncesink::config::Choice) -> oncesink::plan::capability::Row { oncesink::plan::capability::option(a0) }
pub const fn plan_capability_rules(a0: oncesink::plan::Mode) -> oncesink::plan::capability::Rules { oncesink::plan::capability::rules(a0) }
pub const fn plan_capability_written(a0: oncesink::plan::capability::Class) -> oncesink::plan::capability::Row { oncesink::plan::capability::written(a0) }
pub use oncesink::plan::capability::Choice as path_oncesink_plan_capability_choice;
pub use oncesink::plan::capability::ONE_WRITER as path_oncesink_plan_capability_one_writer;
pub fn plan_capability_target(it: oncesink::plan::capability::Target) -> oncesink::plan::capability::Target { match it { oncesink::plan::capability::Target::Postgres => oncesink::plan::capability::Target::Postgres, oncesink::plan::capability::Target::Mysql => oncesink::plan::capability::Target::Mysql, oncesink::plan::capability::Target::Sqlite => oncesink::plan::capability::Target::Sqlite } }
pub const PLAN_CAPABILITY_TARGET_ALL: &'static [oncesink::plan::capability::Target] = <oncesink::plan::capability::Target>::ALL;
pub const fn plan_capability_target_kind(a0: oncesink::plan::capability::Target) -> &'static str { <oncesink::plan::capability::Target>::kind(a0) }
pub const fn plan_capability_target_name(a0: oncesink::plan::capability::Target) -> &'static str { <oncesink::plan::capability::Target>::name(a0) }
pub fn plan_capability_target_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::plan::capability::Target>() }
pub fn plan_capability_holds_with(a0: &'static str) -> oncesink::plan::capability::Holds { oncesink::plan::capability::Holds::With(a0) }
pub fn plan_capability_holds_no(a0: &'static str) -> oncesink::plan::capability::Holds { oncesink::plan::capability::Holds::No(a0) }
pub fn plan_capability_holds_absent(a0: &'static str) -> oncesink::plan::capability::Holds { oncesink::plan::capability::Holds::Absent(a0) }
pub fn plan_capability_holds(it: oncesink::plan::capability::Holds) -> oncesink::plan::capability::Holds { match it { oncesink::plan::capability::Holds::Yes => oncesink::plan::capability::Holds::Yes, oncesink::plan::capability::Holds::With(a0) => oncesink::plan::capability::Holds::With(a0), oncesink::plan::capability::Holds::No(a0) => oncesink::plan::capability::Holds::No(a0), oncesink::plan::capability::Holds::Absent(a0) => oncesink::plan::capability::Holds::Absent(a0) } }
pub const fn plan_capability_holds_refusal(a0: oncesink::plan::capability::Holds) -> Option<&'static str> { <oncesink::plan::capability::Holds>::refusal(a0) }
pub const fn plan_capability_holds_holds(a0: oncesink::plan::capability::Holds) -> bool { <oncesink::plan::capability::Holds>::holds(a0) }
pub fn plan_capability_holds_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::capability::Holds>() }
pub fn plan_capability_row(it: oncesink::plan::capability::Row) {  }
pub const fn plan_capability_row_on(a0: oncesink::plan::capability::Row, a1: oncesink::plan::capability::Target) -> oncesink::plan::capability::Holds { <oncesink::plan::capability::Row>::on(a0, a1) }
pub fn plan_capability_row_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::capability::Row>() }
pub fn plan_capability_class(it: oncesink::plan::capability::Class) -> oncesink::plan::capability::Class { match it { oncesink::plan::capability::Class::Integer => oncesink::plan::capability::Class::Integer, oncesink::plan::capability::Class::Unsigned => oncesink::plan::capability::Class::Unsigned, oncesink::plan::capability::Class::Decimal => oncesink::plan::capability::Class::Decimal, oncesink::plan::capability::Class::Float => oncesink::plan::capability::Class::Float, oncesink::plan::capability::Class::Boolean => oncesink::plan::capability::Class::Boolean, oncesink::plan::capability::Class::Text => oncesink::plan::capability::Class::Text, oncesink::plan::capability::Class::FoldedText => oncesink::plan::capability::Class::FoldedText, oncesink::plan::capability::Class::Enum => oncesink::plan::capability::Class::Enum, oncesink::plan::capability::Class::Set => oncesink::plan::capability::Class::Set, oncesink::plan::capability::Class::Uuid => oncesink::plan::capability::Class::Uuid, oncesink::plan::capability::Class::Bytes => oncesink::plan::capability::Class::Bytes, oncesink::plan::capability::Class::Bits => oncesink::plan::capability::Class::Bits, oncesink::plan::capability::Class::Json => oncesink::plan::capability::Class::Json, oncesink::plan::capability::Class::Date => oncesink::plan::capability::Class::Date, oncesink::plan::capability::Class::TimeOfDay => oncesink::plan::capability::Class::TimeOfDay, oncesink::plan::capability::Class::TimeWithOffset => oncesink::plan::capability::Class::TimeWithOffset, oncesink::plan::capability::Class::WallTime => oncesink::plan::capability::Class::WallTime, oncesink::plan::capability::Class::Instant => oncesink::plan::capability::Class::Instant, oncesink::plan::capability::Class::Year => oncesink::plan::capability::Class::Year, oncesink::plan::capability::Class::Interval => oncesink::plan::capability::Class::Interval, oncesink::plan::capability::Class::Network => oncesink::plan::capability::Class::Network, oncesink::plan::capability::Class::Array => oncesink::plan::capability::Class::Array, oncesink::plan::capability::Class::Domain => oncesink::plan::capability::Class::Domain, oncesink::plan::capability::Class::Untyped => oncesink::plan::capability::Class::Untyped, oncesink::plan::capability::Class::Money => oncesink::plan::capability::Class::Money, oncesink::plan::capability::Class::Xml => oncesink::plan::capability::Class::Xml, oncesink::plan::capability::Class::Range => oncesink::plan::capability::Class::Range, oncesink::plan::capability::Class::Geometry => oncesink::plan::capability::Class::Geometry, oncesink::plan::capability::Class::Search => oncesink::plan::capability::Class::Search, oncesink::plan::capability::Class::Misread => oncesink::plan::capability::Class::Misread } }
pub const PLAN_CAPABILITY_CLASS_ALL: &'static [oncesink::plan::capability::Class] = <oncesink::plan::capability::Class>::ALL;
pub const fn plan_capability_class_name(a0: oncesink::plan::capability::Class) -> &'static str { <oncesink::plan::capability::Class>::name(a0) }
pub fn plan_capability_class_types(a0: oncesink::plan::capability::Class, a1: oncesink::plan::capability::Target) -> &'static [&'static str] { <oncesink::plan::capability::Class>::types(a0, a1) }
pub fn plan_capability_class_refused(a0: oncesink::plan::capability::Target, a1: &str) -> Option<oncesink::plan::capability::Class> { <oncesink::plan::capability::Class>::refused(a0, a1) }
pub fn plan_capability_class_is() { fn is<T: Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Sync>() {} is::<oncesink::plan::capability::Class>() }
pub fn plan_capability_goes(it: oncesink::plan::capability::Goes) -> oncesink::plan::capability::Goes { match it { oncesink::plan::capability::Goes::Must => oncesink::plan::capability::Goes::Must, oncesink::plan::capability::Goes::May => oncesink::plan::capability::Goes::May, oncesink::plan::capability::Goes::Not => oncesink::plan::capability::Goes::Not } }
pub fn plan_capability_goes_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::capability::Goes>() }
pub fn plan_capability_rules_(key: oncesink::plan::capability::Goes, delete: oncesink::plan::capability::Goes, tombstone: oncesink::plan::capability::Goes, accept_unique_indexes: oncesink::plan::capability::Goes, folds: bool) -> oncesink::plan::capability::Rules { oncesink::plan::capability::Rules { key, delete, tombstone, accept_unique_indexes, folds } }
pub fn plan_capability_rules_parts(it: oncesink::plan::capability::Rules) { let oncesink::plan::capability::Rules { key: _, delete: _, tombstone: _, accept_unique_indexes: _, folds: _ } = it; }
pub fn plan_capability_rules_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::capability::Rules>() }

// oncesink::plan::quote
pub fn plan_quote_identifier(a0: &str) -> String { oncesink::plan::quote::identifier(a0) }
pub fn plan_quote_list<'a>(a0: impl IntoIterator<Item = &'a str>) -> String { oncesink::plan::quote::list(a0) }
pub fn plan_columnconfig(from: Option<oncesink::plan::ColumnFrom>, reading: Option<oncesink::value::Reading>) -> oncesink::plan::ColumnConfig { oncesink::plan::ColumnConfig { from, reading } }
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
pub fn plan_config_is() { fn is<T: Clone + Debug + Default + Send + Sync + oncesink::plan::TableKeys + serde::de::DeserializeOwned>() {} is::<oncesink::plan::Config>() }
pub fn plan_delete(it: oncesink::plan::Delete) -> oncesink::plan::Delete { match it { oncesink::plan::Delete::None => oncesink::plan::Delete::None, oncesink::plan::Delete::Tombstone => oncesink::plan::Delete::Tombstone } }
pub fn plan_delete_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned>() {} is::<oncesink::plan::Delete>() }
pub fn plan_keyfrom(it: oncesink::plan::KeyFrom) -> oncesink::plan::KeyFrom { match it { oncesink::plan::KeyFrom::Key => oncesink::plan::KeyFrom::Key, oncesink::plan::KeyFrom::Value => oncesink::plan::KeyFrom::Value } }
pub fn plan_keyfrom_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned>() {} is::<oncesink::plan::KeyFrom>() }
pub fn plan_mode(it: oncesink::plan::Mode) -> oncesink::plan::Mode { match it { oncesink::plan::Mode::Insert => oncesink::plan::Mode::Insert, oncesink::plan::Mode::Upsert => oncesink::plan::Mode::Upsert, oncesink::plan::Mode::Update => oncesink::plan::Mode::Update, oncesink::plan::Mode::InsertIgnore => oncesink::plan::Mode::InsertIgnore } }
pub const PLAN_MODE_ALL: &'static [oncesink::plan::Mode] = <oncesink::plan::Mode>::ALL;
pub const fn plan_mode_name(a0: oncesink::plan::Mode) -> &'static str { <oncesink::plan::Mode>::name(a0) }
pub const fn plan_mode_folds(a0: oncesink::plan::Mode) -> bool { <oncesink::plan::Mode>::folds(a0) }
pub fn plan_mode_is() { fn is<T: Clone + Copy + Debug + Default + Eq + Hash + PartialEq + Send + Sync + serde::de::DeserializeOwned>() {} is::<oncesink::plan::Mode>() }
pub fn plan_tableconfig(table: Option<String>, mode: oncesink::plan::Mode, key: Vec<String>, accept_unique_indexes: Vec<String>, key_from: Option<oncesink::plan::KeyFrom>, delete: Option<oncesink::plan::Delete>, unknown_fields: oncesink::plan::UnknownFields, zone: Option<String>, by_name: Option<bool>, columns: BTreeMap<String, oncesink::plan::ColumnConfig>) -> oncesink::plan::TableConfig { oncesink::plan::TableConfig { table, mode, key, accept_unique_indexes, key_from, delete, unknown_fields, zone, by_name, columns } }
pub fn plan_tableconfig_parts(it: oncesink::plan::TableConfig) { let oncesink::plan::TableConfig { table: _, mode: _, key: _, accept_unique_indexes: _, key_from: _, delete: _, unknown_fields: _, zone: _, by_name: _, columns: _ } = it; }
pub fn plan_tableconfig_is() { fn is<T: Clone + Debug + Default + Send + Sync + TryFrom<oncesink::plan::Section> + serde::de::DeserializeOwned>() {} is::<oncesink::plan::TableConfig>() }
pub fn plan_unknownfields_column(a0: String) -> oncesink::plan::UnknownFields { oncesink::plan::UnknownFields::Column(a0) }
pub fn plan_unknownfields(it: oncesink::plan::UnknownFields) -> oncesink::plan::UnknownFields { match it { oncesink::plan::UnknownFields::Error => oncesink::plan::UnknownFields::Error, oncesink::plan::UnknownFields::Ignore => oncesink::plan::UnknownFields::Ignore, oncesink::plan::UnknownFields::Column(a0) => oncesink::plan::UnknownFields::Column(a0) } }
pub fn plan_unknownfields_is() { fn is<T: Clone + Debug + Default + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned>() {} is::<oncesink::plan::UnknownFields>() }
pub fn plan_keys(it: oncesink::plan::Keys) {  }
pub fn plan_keys_manage_tables(a0: &oncesink::plan::Keys) -> bool { <oncesink::plan::Keys>::manage_tables(a0) }
pub fn plan_keys_is() { fn is<T: Clone + Debug + Default + Send + Sync + oncesink::plan::TableKeys + serde::de::DeserializeOwned>() {} is::<oncesink::plan::Keys>() }
pub fn plan_section(it: oncesink::plan::Section) {  }
pub fn plan_section_mode(a0: &oncesink::plan::Section) -> oncesink::plan::Mode { <oncesink::plan::Section>::mode(a0) }
pub fn plan_section_key<'s>(a0: &'s oncesink::plan::Section) -> &'s [String] { <oncesink::plan::Section>::key(a0) }
pub fn plan_section_deletes(a0: &oncesink::plan::Section) -> bool { <oncesink::plan::Section>::deletes(a0) }
pub fn plan_section_is() { fn is<T: Clone + Debug + Default + From<&'static oncesink::plan::TableConfig> + Send + Sync + serde::de::DeserializeOwned>() {} is::<oncesink::plan::Section>() }
impl oncesink::plan::TableKeys for Own {
    fn sections(&self, _1: &str) -> Vec<(String, oncesink::plan::Section,)> { panic!() }
}
pub fn plan_path_value(a0: Vec<String>) -> oncesink::plan::Path { oncesink::plan::Path::Value(a0) }
pub fn plan_path_key(a0: Vec<String>) -> oncesink::plan::Path { oncesink::plan::Path::Key(a0) }
pub fn plan_path_header(a0: String) -> oncesink::plan::Path { oncesink::plan::Path::Header(a0) }
pub fn plan_path(it: oncesink::plan::Path) -> oncesink::plan::Path { match it { oncesink::plan::Path::Value(a0) => oncesink::plan::Path::Value(a0), oncesink::plan::Path::Key(a0) => oncesink::plan::Path::Key(a0), oncesink::plan::Path::Header(a0) => oncesink::plan::Path::Header(a0), oncesink::plan::Path::Topic => oncesink::plan::Path::Topic, oncesink::plan::Path::Partition => oncesink::plan::Path::Partition, oncesink::plan::Path::Offset => oncesink::plan::Path::Offset, oncesink::plan::Path::Timestamp => oncesink::plan::Path::Timestamp } }
pub fn plan_path_parse(a0: &str) -> Result<oncesink::plan::Path, String> { <oncesink::plan::Path>::parse(a0) }
pub fn plan_path_is() { fn is<T: Clone + Debug + Display + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::plan::Path>() }
pub fn plan_tablename(schema: Option<String>, table: String) -> oncesink::plan::TableName { oncesink::plan::TableName { schema, table } }
pub fn plan_tablename_parts(it: oncesink::plan::TableName) { let oncesink::plan::TableName { schema: _, table: _ } = it; }
pub fn plan_tablename_display(a0: &oncesink::plan::TableName) -> String { <oncesink::plan::TableName>::display(a0) }
pub fn plan_tablename_is() { fn is<T: Clone + Debug + Eq + Hash + PartialEq + Send + Sync>() {} is::<oncesink::plan::TableName>() }
pub fn plan_expand(a0: &str, a1: &str) -> Result<oncesink::plan::TableName, String> { oncesink::plan::expand(a0, a1) }
pub fn plan_cell_json<'v>(a0: &'v str) -> oncesink::plan::Cell<'v> { oncesink::plan::Cell::Json(a0) }
pub fn plan_cell_bytes<'v>(a0: &'v [u8]) -> oncesink::plan::Cell<'v> { oncesink::plan::Cell::Bytes(a0) }
pub fn plan_cell<'v>(it: oncesink::plan::Cell<'v>) -> oncesink::plan::Cell<'v> { match it { oncesink::plan::Cell::Json(a0) => oncesink::plan::Cell::Json(a0), oncesink::plan::Cell::Bytes(a0) => oncesink::plan::Cell::Bytes(a0) } }
pub fn plan_cell_is_clone<'v>() { fn is<T: Clone>() {} is::<oncesink::plan::Cell<'v>>() }
pub fn plan_cell_is_copy<'v>() { fn is<T: Copy>() {} is::<oncesink::plan::Cell<'v>>() }
pub fn plan_cell_is_debug<'v>() { fn is<T: Debug>() {} is::<oncesink::plan::Cell<'v>>() }
pub fn plan_cell_is_partialeq<'v>() { fn is<T: PartialEq>() {} is::<oncesink::plan::Cell<'v>>() }
pub fn plan_cell_is_eq<'v>() { fn is<T: Eq>() {} is::<oncesink::plan::Cell<'v>>() }
pub fn plan_column(name: String, type_name: String, takes: oncesink::plan::Takes, not_null: bool, required: bool, insert_only: bool, insertable: bool, updatable: bool) -> oncesink::plan::Column { oncesink::plan::Column { name, type_name, takes, not_null, required, insert_only, insertable, updatable } }
pub fn plan_column_parts(it: oncesink::plan::Column) { let oncesink::plan::Column { name: _, type_name: _, takes: _, not_null: _, required: _, insert_only: _, insertable: _, updatable: _ } = it; }
pub fn plan_column_is() { fn is<T: Clone + Debug + Send + Sync>() {} is::<oncesink::plan::Column>() }
pub fn plan_detail(it: oncesink::plan::Detail) { let _: Option<oncesink::plan::capability::Class> = it.element; let _: u8 = it.digits; let _: bool = it.is_single; let _: bool = it.is_varying; }
pub fn plan_detail_is() { fn is<T: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::Detail>() }
pub fn plan_nonfinite(it: oncesink::plan::NonFinite) -> oncesink::plan::NonFinite { match it { oncesink::plan::NonFinite::Infinity => oncesink::plan::NonFinite::Infinity, oncesink::plan::NonFinite::MinusInfinity => oncesink::plan::NonFinite::MinusInfinity, oncesink::plan::NonFinite::NaN => oncesink::plan::NonFinite::NaN } }
pub fn plan_nonfinite_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::NonFinite>() }
impl oncesink::plan::Table for Own {
    fn display(&self) -> String { panic!() }
    fn sql(&self) -> String { panic!() }
    fn quoted(&self, _1: &str) -> String { panic!() }
    fn columns(&self) -> &[oncesink::plan::Column] { panic!() }
    fn target(&self) -> Option<oncesink::plan::capability::Target> { panic!() }
    fn class(&self, _1: usize) -> Option<oncesink::plan::capability::Class> { panic!() }
    fn encode(&self, _1: usize, _2: oncesink::plan::Cell<'_>, _3: &oncesink::value::Form, _4: &mut Vec<u8>) -> Result<(), oncesink::value::Fault> { panic!() }
    fn encode_typed(&self, _1: usize, _2: oncesink::plan::Typed<'_>, _3: &mut Vec<u8>) -> bool { panic!() }
    fn detail(&self, _1: usize) -> oncesink::plan::Detail { panic!() }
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
pub fn plan_takes(it: oncesink::plan::Takes) -> oncesink::plan::Takes { match it { oncesink::plan::Takes::Plain => oncesink::plan::Takes::Plain, oncesink::plan::Takes::Time => oncesink::plan::Takes::Time, oncesink::plan::Takes::Text => oncesink::plan::Takes::Text, oncesink::plan::Takes::Bytes => oncesink::plan::Takes::Bytes, oncesink::plan::Takes::Json => oncesink::plan::Takes::Json, oncesink::plan::Takes::Unsupported => oncesink::plan::Takes::Unsupported, oncesink::plan::Takes::Generated => oncesink::plan::Takes::Generated } }
pub fn plan_takes_allows(a0: oncesink::plan::Takes, a1: oncesink::value::Reading) -> bool { <oncesink::plan::Takes>::allows(a0, a1) }
pub fn plan_takes_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::Takes>() }
pub fn plan_mapping<T>(it: oncesink::plan::Mapping<T>) { let _: Arc<T> = it.table; let _: oncesink::plan::Mode = it.mode; let _: Vec<usize> = it.key; }
pub fn plan_mapping_compile<T: oncesink::plan::Table>(a0: &oncesink::plan::TableConfig, a1: Arc<T>) -> Result<oncesink::plan::Mapping<T>, String> { <oncesink::plan::Mapping<T>>::compile(a0, a1) }
pub fn plan_mapping_of<T: oncesink::plan::Table>(a0: oncesink::plan::Section, a1: Arc<T>) -> Result<oncesink::plan::Mapping<T>, String> { <oncesink::plan::Mapping<T>>::of(a0, a1) }
pub fn plan_mapping_is_debug<T: Debug>() { fn is<T: Debug>() {} is::<oncesink::plan::Mapping<T>>() }
pub fn plan_merge(it: oncesink::plan::Merge) { let _: Vec<usize> = it.sums; let _: Option<usize> = it.version; }
pub fn plan_merge_version_among(a0: &oncesink::plan::Merge, a1: &[usize]) -> Option<usize> { <oncesink::plan::Merge>::version_among(a0, a1) }
pub fn plan_merge_is() { fn is<T: Clone + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::Merge>() }
pub fn plan_typed_bool<'v>(a0: bool) -> oncesink::plan::Typed<'v> { oncesink::plan::Typed::Bool(a0) }
pub fn plan_typed_int<'v>(a0: i64) -> oncesink::plan::Typed<'v> { oncesink::plan::Typed::Int(a0) }
pub fn plan_typed_uint<'v>(a0: u64) -> oncesink::plan::Typed<'v> { oncesink::plan::Typed::Uint(a0) }
pub fn plan_typed_float<'v>(a0: f32) -> oncesink::plan::Typed<'v> { oncesink::plan::Typed::Float(a0) }
pub fn plan_typed_double<'v>(a0: f64) -> oncesink::plan::Typed<'v> { oncesink::plan::Typed::Double(a0) }
pub fn plan_typed_decimal<'v>(a0: oncesink::value::Scaled) -> oncesink::plan::Typed<'v> { oncesink::plan::Typed::Decimal(a0) }
pub fn plan_typed_text<'v>(a0: &'v str) -> oncesink::plan::Typed<'v> { oncesink::plan::Typed::Text(a0) }
pub fn plan_typed_bytes<'v>(a0: &'v [u8]) -> oncesink::plan::Typed<'v> { oncesink::plan::Typed::Bytes(a0) }
pub fn plan_typed_day<'v>(a0: i64) -> oncesink::plan::Typed<'v> { oncesink::plan::Typed::Day(a0) }
pub fn plan_typed_timeofday<'v>(a0: i64) -> oncesink::plan::Typed<'v> { oncesink::plan::Typed::TimeOfDay(a0) }
pub fn plan_typed_wall<'v>(a0: i64) -> oncesink::plan::Typed<'v> { oncesink::plan::Typed::Wall(a0) }
pub fn plan_typed_instant<'v>(a0: i64) -> oncesink::plan::Typed<'v> { oncesink::plan::Typed::Instant(a0) }
pub fn plan_typed<'v>(it: oncesink::plan::Typed<'v>) -> oncesink::plan::Typed<'v> { match it { oncesink::plan::Typed::Bool(a0) => oncesink::plan::Typed::Bool(a0), oncesink::plan::Typed::Int(a0) => oncesink::plan::Typed::Int(a0), oncesink::plan::Typed::Uint(a0) => oncesink::plan::Typed::Uint(a0), oncesink::plan::Typed::Float(a0) => oncesink::plan::Typed::Float(a0), oncesink::plan::Typed::Double(a0) => oncesink::plan::Typed::Double(a0), oncesink::plan::Typed::Decimal(a0) => oncesink::plan::Typed::Decimal(a0), oncesink::plan::Typed::Text(a0) => oncesink::plan::Typed::Text(a0), oncesink::plan::Typed::Bytes(a0) => oncesink::plan::Typed::Bytes(a0), oncesink::plan::Typed::Day(a0) => oncesink::plan::Typed::Day(a0), oncesink::plan::Typed::TimeOfDay(a0) => oncesink::plan::Typed::TimeOfDay(a0), oncesink::plan::Typed::Wall(a0) => oncesink::plan::Typed::Wall(a0), oncesink::plan::Typed::Instant(a0) => oncesink::plan::Typed::Instant(a0), other => other } }
pub fn plan_typed_is_clone<'v>() { fn is<T: Clone>() {} is::<oncesink::plan::Typed<'v>>() }
pub fn plan_typed_is_copy<'v>() { fn is<T: Copy>() {} is::<oncesink::plan::Typed<'v>>() }
pub fn plan_typed_is_debug<'v>() { fn is<T: Debug>() {} is::<oncesink::plan::Typed<'v>>() }
pub fn plan_typed_is_partialeq<'v>() { fn is<T: PartialEq>() {} is::<oncesink::plan::Typed<'v>>() }
pub fn plan_cells<'g>(it: oncesink::plan::Cells<'g>) {  }
pub fn plan_cells_is_clone<'g>() { fn is<T: Clone>() {} is::<oncesink::plan::Cells<'g>>() }
pub fn plan_cells_is_debug<'g>() { fn is<T: Debug>() {} is::<oncesink::plan::Cells<'g>>() }
pub fn plan_cells_is_iterator<'g>() { fn is<T: Iterator>() {} is::<oncesink::plan::Cells<'g>>() }
pub fn plan_group(it: oncesink::plan::Group) { let _: Vec<usize> = it.columns; }
pub fn plan_group_len(a0: &oncesink::plan::Group) -> usize { <oncesink::plan::Group>::len(a0) }
pub fn plan_group_is_empty(a0: &oncesink::plan::Group) -> bool { <oncesink::plan::Group>::is_empty(a0) }
pub fn plan_group_bytes<'s>(a0: &'s oncesink::plan::Group) -> &'s [u8] { <oncesink::plan::Group>::bytes(a0) }
pub fn plan_group_row<'s>(a0: &'s oncesink::plan::Group, a1: usize) -> &'s [u8] { <oncesink::plan::Group>::row(a0, a1) }
pub fn plan_group_cells<'s>(a0: &'s oncesink::plan::Group, a1: usize) -> oncesink::plan::Cells<'s> { <oncesink::plan::Group>::cells(a0, a1) }
pub fn plan_group_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::plan::Group>() }
pub fn plan_groups(it: oncesink::plan::Groups) {  }
pub fn plan_groups_groups<'s>(a0: &'s oncesink::plan::Groups) -> &'s [oncesink::plan::Group] { <oncesink::plan::Groups>::groups(a0) }
pub fn plan_groups_is() { fn is<T: Debug + Default + Send + Sync>() {} is::<oncesink::plan::Groups>() }
pub fn plan_rowat(group: usize, row: usize) -> oncesink::plan::RowAt { oncesink::plan::RowAt { group, row } }
pub fn plan_rowat_parts(it: oncesink::plan::RowAt) { let oncesink::plan::RowAt { group: _, row: _ } = it; }
pub fn plan_rowat_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::RowAt>() }
pub fn plan_changes(it: oncesink::plan::Changes) {  }
pub fn plan_changes_truncate(a0: &oncesink::plan::Changes) -> Option<oncesink::plan::RecordAt> { <oncesink::plan::Changes>::truncate(a0) }
pub fn plan_changes_merge<'s>(a0: &'s oncesink::plan::Changes) -> &'s oncesink::plan::Merge { <oncesink::plan::Changes>::merge(a0) }
pub fn plan_changes_is_one_each(a0: &oncesink::plan::Changes) -> bool { <oncesink::plan::Changes>::is_one_each(a0) }
pub fn plan_changes_changed_before_deletes<'s>(a0: &'s oncesink::plan::Changes) -> oncesink::plan::Chosen<'s> { <oncesink::plan::Changes>::changed_before_deletes(a0) }
pub fn plan_changes_in_order<'s>(a0: &'s oncesink::plan::Changes) -> impl Iterator<Item = (&'s oncesink::plan::Group, usize,)> { <oncesink::plan::Changes>::in_order(a0) }
pub fn plan_changes_deletes<'s>(a0: &'s oncesink::plan::Changes) -> oncesink::plan::Chosen<'s> { <oncesink::plan::Changes>::deletes(a0) }
pub fn plan_changes_groups<'s>(a0: &'s oncesink::plan::Changes) -> impl Iterator<Item = oncesink::plan::Chosen<'s>> { <oncesink::plan::Changes>::groups(a0) }
pub fn plan_changes_updates<'s>(a0: &'s oncesink::plan::Changes) -> impl Iterator<Item = oncesink::plan::Chosen<'s>> { <oncesink::plan::Changes>::updates(a0) }
pub fn plan_changes_is_empty(a0: &oncesink::plan::Changes) -> bool { <oncesink::plan::Changes>::is_empty(a0) }
pub fn plan_changes_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::plan::Changes>() }
pub fn plan_chosen<'c>(group: &'c oncesink::plan::Group, rows: &'c [usize], sources: &'c [Vec<oncesink::plan::RecordAt>]) -> oncesink::plan::Chosen<'c> { oncesink::plan::Chosen { group, rows, sources } }
pub fn plan_chosen_parts<'c>(it: oncesink::plan::Chosen<'c>) { let oncesink::plan::Chosen { group: _, rows: _, sources: _ } = it; }
pub fn plan_chosen_cells<'c>(a0: &oncesink::plan::Chosen<'c>, a1: usize) -> oncesink::plan::Cells<'c> { <oncesink::plan::Chosen<'c>>::cells(a0, a1) }
pub fn plan_chosen_len<'c>(a0: &oncesink::plan::Chosen<'c>) -> usize { <oncesink::plan::Chosen<'c>>::len(a0) }
pub fn plan_chosen_is_empty<'c>(a0: &oncesink::plan::Chosen<'c>) -> bool { <oncesink::plan::Chosen<'c>>::is_empty(a0) }
pub fn plan_chosen_is_clone<'c>() { fn is<T: Clone>() {} is::<oncesink::plan::Chosen<'c>>() }
pub fn plan_chosen_is_copy<'c>() { fn is<T: Copy>() {} is::<oncesink::plan::Chosen<'c>>() }
pub fn plan_chosen_is_debug<'c>() { fn is<T: Debug>() {} is::<oncesink::plan::Chosen<'c>>() }
pub fn plan_recordat(part: usize, offset: i64) -> oncesink::plan::RecordAt { oncesink::plan::RecordAt { part, offset } }
pub fn plan_recordat_parts(it: oncesink::plan::RecordAt) { let oncesink::plan::RecordAt { part: _, offset: _ } = it; }
pub fn plan_recordat_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::RecordAt>() }
pub fn plan_same(it: oncesink::plan::Same) {  }
pub fn plan_same_add(a0: &mut oncesink::plan::Same, a1: usize, a2: &[u8], a3: &[u8]) { <oncesink::plan::Same>::add(a0, a1, a2, a3) }
pub fn plan_same_is_empty(a0: &oncesink::plan::Same) -> bool { <oncesink::plan::Same>::is_empty(a0) }
pub fn plan_same_is() { fn is<T: Debug + Default + Send + Sync>() {} is::<oncesink::plan::Same>() }
pub fn plan_mappings<T>(it: oncesink::plan::Mappings<T>) {  }
pub fn plan_mappings_add<T: oncesink::plan::Table>(a0: &mut oncesink::plan::Mappings<T>, a1: &str, a2: oncesink::plan::Mapping<T>) { <oncesink::plan::Mappings<T>>::add(a0, a1, a2) }
pub fn plan_mappings_of<'s, T: oncesink::plan::Table>(a0: &'s oncesink::plan::Mappings<T>, a1: &str) -> Option<&'s oncesink::plan::Mapping<T>> { <oncesink::plan::Mappings<T>>::of(a0, a1) }
pub fn plan_mappings_targets<'s, T: oncesink::plan::Table>(a0: &'s oncesink::plan::Mappings<T>) -> &'s [oncesink::plan::Target<T>] { <oncesink::plan::Mappings<T>>::targets(a0) }
pub fn plan_mappings_encode<T: oncesink::plan::Table>(a0: &oncesink::plan::Mappings<T>, a1: &oncesink::Batch) -> Result<oncesink::plan::Planned, oncesink::SinkError> { <oncesink::plan::Mappings<T>>::encode(a0, a1) }
pub fn plan_mappings_encode_same<T: oncesink::plan::Table>(a0: &oncesink::plan::Mappings<T>, a1: &oncesink::Batch, a2: &oncesink::plan::Same) -> Result<oncesink::plan::Planned, oncesink::SinkError> { <oncesink::plan::Mappings<T>>::encode_same(a0, a1, a2) }
pub fn plan_mappings_preview<T: oncesink::plan::Table>(a0: &oncesink::plan::Mappings<T>, a1: &oncesink::Record<'_>) -> Result<Option<oncesink::plan::Preview>, oncesink::SinkError> { <oncesink::plan::Mappings<T>>::preview(a0, a1) }
pub fn plan_mappings_previews<T: oncesink::plan::Table>(a0: &oncesink::plan::Mappings<T>, a1: &oncesink::Record<'_>) -> Result<Vec<(String, oncesink::plan::Preview,)>, oncesink::SinkError> { <oncesink::plan::Mappings<T>>::previews(a0, a1) }
pub fn plan_mappings_touches<T: oncesink::plan::Table>(a0: &oncesink::plan::Mappings<T>, a1: &oncesink::Record<'_>) -> oncesink::Touches { <oncesink::plan::Mappings<T>>::touches(a0, a1) }
pub fn plan_mappings_account<T: oncesink::plan::Table>(a0: &oncesink::plan::Mappings<T>, a1: &str, a2: &[oncesink::Record<'_>]) -> Option<oncesink::plan::Account> { <oncesink::plan::Mappings<T>>::account(a0, a1, a2) }
pub fn plan_mappings_origin<T: oncesink::plan::Table>(a0: &oncesink::plan::Mappings<T>, a1: &str) -> Option<oncesink::plan::Origin> { <oncesink::plan::Mappings<T>>::origin(a0, a1) }
pub fn plan_mappings_outlook<T: oncesink::plan::Table>(a0: &oncesink::plan::Mappings<T>, a1: &str, a2: &[&str]) -> Option<oncesink::plan::Outlook> { <oncesink::plan::Mappings<T>>::outlook(a0, a1, a2) }
pub fn plan_mappings_is_debug<T: Debug>() { fn is<T: Debug>() {} is::<oncesink::plan::Mappings<T>>() }
pub fn plan_mappings_is_default<T>() { fn is<T: Default>() {} is::<oncesink::plan::Mappings<T>>() }
pub fn plan_planned(targets: Vec<(usize, oncesink::plan::Changes,)>, written: oncesink::Written) -> oncesink::plan::Planned { oncesink::plan::Planned { targets, written } }
pub fn plan_planned_parts(it: oncesink::plan::Planned) { let oncesink::plan::Planned { targets: _, written: _ } = it; }
pub fn plan_planned_is() { fn is<T: Debug + Send + Sync>() {} is::<oncesink::plan::Planned>() }
pub fn plan_target<T>(table: Arc<T>, mode: oncesink::plan::Mode, key: Vec<usize>) -> oncesink::plan::Target<T> { oncesink::plan::Target { table, mode, key } }
pub fn plan_target_parts<T>(it: oncesink::plan::Target<T>) { let oncesink::plan::Target { table: _, mode: _, key: _ } = it; }
pub fn plan_target_key_of<T: oncesink::plan::Table>(a0: &oncesink::plan::Target<T>, a1: &oncesink::plan::Group, a2: usize, a3: &mut Vec<u8>) { <oncesink::plan::Target<T>>::key_of(a0, a1, a2, a3) }
pub fn plan_target_is_debug<T: Debug>() { fn is<T: Debug>() {} is::<oncesink::plan::Target<T>>() }
pub fn plan_missing_rows<'r>(a0: &oncesink::Batch, a1: &str, a2: impl Iterator<Item = &'r oncesink::plan::RecordAt>) -> Vec<oncesink::BadRecord> { oncesink::plan::missing_rows(a0, a1, a2) }
pub fn plan_none_unmatched<'r>(a0: &oncesink::Batch, a1: impl Iterator<Item = &'r oncesink::plan::RecordAt>) -> Result<(), oncesink::SinkError> { oncesink::plan::none_unmatched(a0, a1) }
pub fn plan_account(it: oncesink::plan::Account) { let _: Vec<oncesink::plan::Met> = it.places; let _: Vec<String> = it.left_out; let _: Option<(usize, usize,)> = it.fields; let _: bool = it.has_conditions; let _: Vec<String> = it.unmet; let _: Option<String> = it.without_schema; }
pub fn plan_account_new(a0: Vec<oncesink::plan::Met>, a1: Vec<String>) -> oncesink::plan::Account { <oncesink::plan::Account>::new(a0, a1) }
pub fn plan_account_remarks(a0: &oncesink::plan::Account) -> Vec<(String, String,)> { <oncesink::plan::Account>::remarks(a0) }
pub fn plan_account_is() { fn is<T: Clone + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::Account>() }
pub fn plan_met(it: oncesink::plan::Met) { let _: String = it.column; let _: String = it.path; let _: usize = it.found; let _: usize = it.of; let _: String = it.instead; }
pub fn plan_met_new(a0: String, a1: String, a2: usize, a3: usize, a4: String) -> oncesink::plan::Met { <oncesink::plan::Met>::new(a0, a1, a2, a3, a4) }
pub fn plan_met_is_missing(a0: &oncesink::plan::Met) -> bool { <oncesink::plan::Met>::is_missing(a0) }
pub fn plan_met_is() { fn is<T: Clone + Debug + Display + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::Met>() }
pub fn plan_origin(table: String, topic: Option<String>, partition: String, offset: String) -> oncesink::plan::Origin { oncesink::plan::Origin { table, topic, partition, offset } }
pub fn plan_origin_parts(it: oncesink::plan::Origin) { let oncesink::plan::Origin { table: _, topic: _, partition: _, offset: _ } = it; }
pub fn plan_origin_query(a0: &oncesink::plan::Origin, a1: &oncesink::TopicPartition, a2: oncesink::position::Interval) -> String { <oncesink::plan::Origin>::query(a0, a1, a2) }
pub fn plan_origin_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::Origin>() }
pub fn plan_outlook(known: usize, way: String) -> oncesink::plan::Outlook { oncesink::plan::Outlook { known, way } }
pub fn plan_outlook_parts(it: oncesink::plan::Outlook) { let oncesink::plan::Outlook { known: _, way: _ } = it; }
pub fn plan_outlook_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::Outlook>() }
pub fn plan_preview_row(a0: Vec<(String, String,)>) -> oncesink::plan::Preview { oncesink::plan::Preview::Row(a0) }
pub fn plan_preview_delete(a0: Vec<(String, String,)>) -> oncesink::plan::Preview { oncesink::plan::Preview::Delete(a0) }
pub fn plan_preview(it: oncesink::plan::Preview) -> oncesink::plan::Preview { match it { oncesink::plan::Preview::Row(a0) => oncesink::plan::Preview::Row(a0), oncesink::plan::Preview::Delete(a0) => oncesink::plan::Preview::Delete(a0) } }
pub fn plan_preview_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::plan::Preview>() }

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
pub fn value_decimal_within<'t>(a0: &oncesink::value::Decimal<'t>, a1: i64, a2: i64) -> Result<(), oncesink::value::Fault> { <oncesink::value::Decimal<'t>>::within(a0, a1, a2) }
pub fn value_decimal_digit<'t>(a0: &oncesink::value::Decimal<'t>, a1: i64) -> u8 { <oncesink::value::Decimal<'t>>::digit(a0, a1) }
pub fn value_decimal_is_clone<'t>() { fn is<T: Clone>() {} is::<oncesink::value::Decimal<'t>>() }
pub fn value_decimal_is_copy<'t>() { fn is<T: Copy>() {} is::<oncesink::value::Decimal<'t>>() }
pub fn value_decimal_is_debug<'t>() { fn is<T: Debug>() {} is::<oncesink::value::Decimal<'t>>() }
pub fn value_decimal_is() { fn is<T: PartialEq>() {} is::<oncesink::value::Decimal<'_>>() }
pub fn value_unit(it: oncesink::value::Unit) -> oncesink::value::Unit { match it { oncesink::value::Unit::Seconds => oncesink::value::Unit::Seconds, oncesink::value::Unit::Milliseconds => oncesink::value::Unit::Milliseconds, oncesink::value::Unit::Microseconds => oncesink::value::Unit::Microseconds, oncesink::value::Unit::Nanoseconds => oncesink::value::Unit::Nanoseconds, oncesink::value::Unit::Days => oncesink::value::Unit::Days } }
pub fn value_unit_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::value::Unit>() }
pub fn value_double(a0: &str) -> Result<f64, oncesink::value::Fault> { oncesink::value::double(a0) }
pub fn value_real(a0: &str) -> Result<f32, oncesink::value::Fault> { oncesink::value::real(a0) }
pub fn value_integer<T: TryFrom<i128>>(a0: &str) -> Result<T, oncesink::value::Fault> { oncesink::value::integer::<T>(a0) }
pub fn value_scaled(it: oncesink::value::Scaled) {  }
pub fn value_scaled_new(a0: i64, a1: i32) -> Option<oncesink::value::Scaled> { <oncesink::value::Scaled>::new(a0, a1) }
pub fn value_scaled_unscaled(a0: oncesink::value::Scaled) -> i64 { <oncesink::value::Scaled>::unscaled(a0) }
pub fn value_scaled_scale(a0: oncesink::value::Scaled) -> u8 { <oncesink::value::Scaled>::scale(a0) }
pub fn value_scaled_divisor(a0: oncesink::value::Scaled) -> u64 { <oncesink::value::Scaled>::divisor(a0) }
pub fn value_scaled_fits(a0: oncesink::value::Scaled, a1: i64, a2: i64) -> bool { <oncesink::value::Scaled>::fits(a0, a1, a2) }
pub fn value_scaled_trimmed(a0: oncesink::value::Scaled) -> oncesink::value::Scaled { <oncesink::value::Scaled>::trimmed(a0) }
pub fn value_scaled_is() { fn is<T: Clone + Copy + Debug + Eq + From<i64> + PartialEq + Send + Sync>() {} is::<oncesink::value::Scaled>() }
pub fn value_textrule(limit: Option<u32>, null_character: bool) -> oncesink::value::TextRule { oncesink::value::TextRule { limit, null_character } }
pub fn value_textrule_parts(it: oncesink::value::TextRule) { let oncesink::value::TextRule { limit: _, null_character: _ } = it; }
pub fn value_textrule_append_text(a0: oncesink::value::TextRule, a1: &str, a2: &mut Vec<u8>) -> Option<()> { <oncesink::value::TextRule>::append_text(a0, a1, a2) }
pub fn value_textrule_append(a0: oncesink::value::TextRule, a1: &str, a2: Option<oncesink::value::Reading>, a3: &mut Vec<u8>) -> Result<(), oncesink::value::Fault> { <oncesink::value::TextRule>::append(a0, a1, a2, a3) }
pub fn value_textrule_is() { fn is<T: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync>() {} is::<oncesink::value::TextRule>() }
pub fn value_characters(a0: &[u8]) -> usize { oncesink::value::characters(a0) }
pub fn value_null_character() -> oncesink::value::Fault { oncesink::value::null_character() }
pub fn value_unescape(a0: &str) -> Result<Cow<'_, str>, oncesink::value::Fault> { oncesink::value::unescape(a0) }
pub fn value_unescape_into(a0: &str, a1: &mut Vec<u8>) -> Result<(), oncesink::value::Fault> { oncesink::value::unescape_into(a0, a1) }
pub fn value_unicode(a0: &[u8]) -> Result<(char, &[u8],), oncesink::value::Fault> { oncesink::value::unicode(a0) }
pub const VALUE_DAY: i64 = oncesink::value::DAY;
pub fn value_zone(_: oncesink::value::Zone) {}
pub fn value_zone_find(a0: &str) -> Result<oncesink::value::Zone, String> { <oncesink::value::Zone>::find(a0) }
pub fn value_zone_is() { fn is<T: Clone + Debug + PartialEq + Send + Sync>() {} is::<oncesink::value::Zone>() }
pub fn value_cut(a0: i64, a1: u8) -> i64 { oncesink::value::cut(a0, a1) }
pub fn value_date(a0: &str, a1: &oncesink::value::Form) -> Result<i64, oncesink::value::Fault> { oncesink::value::date(a0, a1) }
pub fn value_instant(a0: &str, a1: u8, a2: &oncesink::value::Form) -> Result<i64, oncesink::value::Fault> { oncesink::value::instant(a0, a1, a2) }
pub fn value_time_of_day(a0: &str, a1: u8, a2: &oncesink::value::Form) -> Result<i64, oncesink::value::Fault> { oncesink::value::time_of_day(a0, a1, a2) }
pub fn value_time_with_offset(a0: &str, a1: u8) -> Result<(i64, i32,), oncesink::value::Fault> { oncesink::value::time_with_offset(a0, a1) }
pub fn value_wall(a0: &str, a1: u8, a2: &oncesink::value::Form) -> Result<i64, oncesink::value::Fault> { oncesink::value::wall(a0, a1, a2) }
pub fn value_written(a0: i64, a1: u8) -> Option<String> { oncesink::value::written(a0, a1) }
pub fn value_bytes(a0: &str, a1: &oncesink::value::Form) -> Result<Vec<u8>, oncesink::value::Fault> { oncesink::value::bytes(a0, a1) }
pub fn value_fault(reason: oncesink::Reason, what: Cow<'static, str>) -> oncesink::value::Fault { oncesink::value::Fault { reason, what } }
pub fn value_fault_parts(it: oncesink::value::Fault) { let oncesink::value::Fault { reason: _, what: _ } = it; }
pub fn value_fault_new(a0: oncesink::Reason, a1: impl Into<Cow<'static, str>>) -> oncesink::value::Fault { <oncesink::value::Fault>::new(a0, a1) }
pub fn value_fault_is() { fn is<T: Clone + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::value::Fault>() }
pub fn value_form(reading: Option<oncesink::value::Reading>, zone: Option<oncesink::value::Zone>) -> oncesink::value::Form { oncesink::value::Form { reading, zone } }
pub fn value_form_parts(it: oncesink::value::Form) { let oncesink::value::Form { reading: _, zone: _ } = it; }
pub fn value_form_unit(a0: &oncesink::value::Form) -> Option<oncesink::value::Unit> { <oncesink::value::Form>::unit(a0) }
pub fn value_form_is() { fn is<T: Clone + Debug + Default + PartialEq + Send + Sync>() {} is::<oncesink::value::Form>() }
pub fn value_reading_epoch(a0: oncesink::value::Unit) -> oncesink::value::Reading { oncesink::value::Reading::Epoch(a0) }
pub fn value_reading(it: oncesink::value::Reading) -> oncesink::value::Reading { match it { oncesink::value::Reading::Epoch(a0) => oncesink::value::Reading::Epoch(a0), oncesink::value::Reading::JsonText => oncesink::value::Reading::JsonText, oncesink::value::Reading::Base64 => oncesink::value::Reading::Base64, oncesink::value::Reading::Hex => oncesink::value::Reading::Hex, oncesink::value::Reading::Utf8 => oncesink::value::Reading::Utf8 } }
pub const VALUE_READING_ALL: [(&'static str, oncesink::value::Reading,); 9] = <oncesink::value::Reading>::ALL;
pub fn value_reading_name(a0: oncesink::value::Reading) -> &'static str { <oncesink::value::Reading>::name(a0) }
pub fn value_reading_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink::value::Reading>() }
pub fn value_is_null(a0: &str) -> bool { oncesink::value::is_null(a0) }
pub fn value_shape(a0: &str) -> &'static str { oncesink::value::shape(a0) }
pub fn value_wrong_type(a0: &str) -> oncesink::value::Fault { oncesink::value::wrong_type(a0) }
pub fn value_number(a0: &str) -> Result<Cow<'_, str>, oncesink::value::Fault> { oncesink::value::number(a0) }
pub fn value_decimal_(a0: &str) -> Result<oncesink::value::Decimal<'_>, oncesink::value::Fault> { oncesink::value::decimal(a0) }
pub fn value_text(a0: &str) -> Result<Cow<'_, str>, oncesink::value::Fault> { oncesink::value::text(a0) }
pub fn value_boolean(a0: &str) -> Result<bool, oncesink::value::Fault> { oncesink::value::boolean(a0) }
pub fn value_uuid(a0: &str) -> Result<[u8; 16], oncesink::value::Fault> { oncesink::value::uuid(a0) }
pub fn value_uuid_of(a0: &str) -> Option<[u8; 16]> { oncesink::value::uuid_of(a0) }
pub use oncesink::async_trait as path_oncesink_async_trait;
pub use oncesink::sqlx as path_oncesink_sqlx;
pub use oncesink::mysql as path_oncesink_mysql;
pub use oncesink::mysql::MysqlConfig as path_oncesink_mysql_mysqlconfig;
pub use oncesink::mysql::Timeouts as path_oncesink_mysql_timeouts;
pub use oncesink::mysql::check_url as path_oncesink_mysql_check_url;
pub use oncesink::mysql::Server as path_oncesink_mysql_server;
pub use oncesink::mysql::Session as path_oncesink_mysql_session;
pub use oncesink::mysql::SessionId as path_oncesink_mysql_sessionid;
pub use oncesink::mysql::Sql as path_oncesink_mysql_sql;
pub use oncesink::mysql::Tx as path_oncesink_mysql_tx;
pub use oncesink::mysql::Storage as path_oncesink_mysql_storage;
pub use oncesink::mysql::storage_of as path_oncesink_mysql_storage_of;
pub use oncesink::mysql::Mysql as path_oncesink_mysql_mysql;
pub use oncesink::postgres as path_oncesink_postgres;
pub use oncesink::postgres::PostgresConfig as path_oncesink_postgres_postgresconfig;
pub use oncesink::postgres::Timeouts as path_oncesink_postgres_timeouts;
pub use oncesink::postgres::left_open as path_oncesink_postgres_left_open;
pub use oncesink::postgres::check_url as path_oncesink_postgres_check_url;
pub use oncesink::postgres::Session as path_oncesink_postgres_session;
pub use oncesink::postgres::SessionId as path_oncesink_postgres_sessionid;
pub use oncesink::postgres::Tx as path_oncesink_postgres_tx;
pub use oncesink::postgres::Storage as path_oncesink_postgres_storage;
pub use oncesink::postgres::storage_of as path_oncesink_postgres_storage_of;
pub use oncesink::postgres::Postgres as path_oncesink_postgres_postgres;
pub use oncesink::sqlite as path_oncesink_sqlite;
pub use oncesink::sqlite::SqliteConfig as path_oncesink_sqlite_sqliteconfig;
pub use oncesink::sqlite::check_url as path_oncesink_sqlite_check_url;
pub use oncesink::sqlite::Session as path_oncesink_sqlite_session;
pub use oncesink::sqlite::SessionId as path_oncesink_sqlite_sessionid;
pub use oncesink::sqlite::Tx as path_oncesink_sqlite_tx;
pub use oncesink::sqlite::unfit as path_oncesink_sqlite_unfit;
pub use oncesink::sqlite::Sqlite as path_oncesink_sqlite_sqlite;
pub fn cli_exit(it: oncesink_cli::Exit) -> oncesink_cli::Exit { match it { oncesink_cli::Exit::Done => oncesink_cli::Exit::Done, oncesink_cli::Exit::Refused => oncesink_cli::Exit::Refused, oncesink_cli::Exit::Configuration => oncesink_cli::Exit::Configuration, oncesink_cli::Exit::Preflight => oncesink_cli::Exit::Preflight, oncesink_cli::Exit::Fatal => oncesink_cli::Exit::Fatal, oncesink_cli::Exit::DrainPassed => oncesink_cli::Exit::DrainPassed } }
pub fn cli_exit_is() { fn is<T: Clone + Copy + Debug + Eq + PartialEq + Send + Sync>() {} is::<oncesink_cli::Exit>() }
#[oncesink::async_trait]
impl oncesink_cli::Operated for Own {
    const SCHEMES: &'static [&'static str] = &[];
    const EXAMPLE: &'static str = "";
    const ONE_WRITER: bool = false;
    fn check_url(_0: &str) -> Result<(), String> { panic!() }
    fn left_open(_0: &str, _1: &oncesink::config::Environment) -> Option<String> { panic!() }
    fn refuses(_0: oncesink::config::Choice) -> Option<&'static str> { panic!() }
    fn of(_0: &oncesink::config::SinkSection, _1: &str, _2: &str) -> Result<Self, oncesink::Failure> { panic!() }
    async fn preflight(&self) -> Result<oncesink::store::operator_rules::Preflight, oncesink::Failure> { panic!() }
    async fn migrate(&self, _1: Option<oncesink::store::operator_rules::Meaning>) -> Result<Vec<String>, oncesink::store::operator_rules::VerbError> { panic!() }
    async fn migration_text(&self) -> Result<String, oncesink::store::operator_rules::VerbError> { panic!() }
    async fn status(&self, _1: &str) -> Result<Vec<oncesink::store::operator_rules::StatusRow>, oncesink::store::operator_rules::VerbError> { panic!() }
    fn letters(&self) -> Result<Box<(dyn oncesink::letters::Replayable<Self::Tx> + '_)>, oncesink::store::operator_rules::VerbError> { panic!() }
    async fn skip(&self, _1: &oncesink::TopicPartition, _2: i64, _3: &str) -> Result<oncesink::store::operator_rules::Moved, oncesink::store::operator_rules::VerbError> { panic!() }
    async fn resume(&self, _1: &oncesink::TopicPartition, _2: Option<&str>) -> Result<oncesink::store::operator_rules::Moved, oncesink::store::operator_rules::VerbError> { panic!() }
    async fn reset(&self, _1: &oncesink::store::operator_rules::Reset<'_>) -> Result<Vec<oncesink::store::operator_rules::Moved>, oncesink::store::operator_rules::VerbError> { panic!() }
    async fn take_over(&self, _1: &str, _2: &oncesink::store::TopicIdentity, _3: &str, _4: &str) -> Result<Vec<oncesink::store::operator_rules::Moved>, oncesink::store::operator_rules::VerbError> { panic!() }
}
pub fn cli_command(it: oncesink_cli::Command) {  }
pub fn cli_command_bundled() -> oncesink_cli::Command { <oncesink_cli::Command>::bundled() }
pub fn cli_command_with<S, K>(a0: oncesink_cli::Command) -> oncesink_cli::Command where S: oncesink_cli::Operated, K: oncesink::Sink<S> { <oncesink_cli::Command>::with::<S, K>(a0) }
pub fn cli_command_with_environment(a0: oncesink_cli::Command, a1: oncesink::config::Environment) -> oncesink_cli::Command { <oncesink_cli::Command>::with_environment(a0, a1) }
pub fn cli_command_main(a0: oncesink_cli::Command) -> ExitCode { <oncesink_cli::Command>::main(a0) }
pub fn cli_command_is() { fn is<T: Default + Send + Sync>() {} is::<oncesink_cli::Command>() }
pub use oncesink_mysql::store as path_oncesink_mysql_store;
pub use oncesink_mysql::store::MysqlConfig as path_oncesink_mysql_store_mysqlconfig;
pub use oncesink_mysql::store::Timeouts as path_oncesink_mysql_store_timeouts;
pub use oncesink_mysql::store::check_url as path_oncesink_mysql_store_check_url;
pub use oncesink_mysql::store::Server as path_oncesink_mysql_store_server;
pub use oncesink_mysql::store::Session as path_oncesink_mysql_store_session;
pub use oncesink_mysql::store::SessionId as path_oncesink_mysql_store_sessionid;
pub use oncesink_mysql::store::Sql as path_oncesink_mysql_store_sql;
pub use oncesink_mysql::store::Tx as path_oncesink_mysql_store_tx;
pub use oncesink_mysql::store::Storage as path_oncesink_mysql_store_storage;
pub use oncesink_mysql::store::storage_of as path_oncesink_mysql_store_storage_of;
pub use oncesink_mysql::store::Mysql as path_oncesink_mysql_store_mysql;
pub use oncesink_mysql::TableSink as path_oncesink_mysql_tablesink;
pub fn mysql_tables<>(it: oncesink_mysql::Tables) -> oncesink_mysql::TableSink<oncesink::plan::Config> { it }
pub use oncesink_postgres::store as path_oncesink_postgres_store;
pub use oncesink_postgres::store::PostgresConfig as path_oncesink_postgres_store_postgresconfig;
pub use oncesink_postgres::store::Timeouts as path_oncesink_postgres_store_timeouts;
pub use oncesink_postgres::store::left_open as path_oncesink_postgres_store_left_open;
pub use oncesink_postgres::store::check_url as path_oncesink_postgres_store_check_url;
pub use oncesink_postgres::store::Session as path_oncesink_postgres_store_session;
pub use oncesink_postgres::store::SessionId as path_oncesink_postgres_store_sessionid;
pub use oncesink_postgres::store::Tx as path_oncesink_postgres_store_tx;
pub use oncesink_postgres::store::Storage as path_oncesink_postgres_store_storage;
pub use oncesink_postgres::store::storage_of as path_oncesink_postgres_store_storage_of;
pub use oncesink_postgres::store::Postgres as path_oncesink_postgres_store_postgres;
pub use oncesink_postgres::TableSink as path_oncesink_postgres_tablesink;
pub fn postgres_tables<>(it: oncesink_postgres::Tables) -> oncesink_postgres::TableSink<oncesink::plan::Config> { it }
pub use oncesink_sqlite::store as path_oncesink_sqlite_store;
pub use oncesink_sqlite::store::SqliteConfig as path_oncesink_sqlite_store_sqliteconfig;
pub use oncesink_sqlite::store::check_url as path_oncesink_sqlite_store_check_url;
pub use oncesink_sqlite::store::Session as path_oncesink_sqlite_store_session;
pub use oncesink_sqlite::store::SessionId as path_oncesink_sqlite_store_sessionid;
pub use oncesink_sqlite::store::Tx as path_oncesink_sqlite_store_tx;
pub use oncesink_sqlite::store::unfit as path_oncesink_sqlite_store_unfit;
pub use oncesink_sqlite::store::Sqlite as path_oncesink_sqlite_store_sqlite;
pub use oncesink_sqlite::TableSink as path_oncesink_sqlite_tablesink;
pub fn sqlite_tables<>(it: oncesink_sqlite::Tables) -> oncesink_sqlite::TableSink<oncesink::plan::Config> { it }
