//! Items that only oncesink's own crates need. They may change in any version.

#[cfg(feature = "sqlx")]
pub use crate::clients::ca_file;
pub use crate::clients::credentials::aws::RdsIamLogin;
pub use crate::clients::diagnose;
pub use crate::model::batch::PartitionTail;
pub use crate::model::custom_sink;
pub use crate::model::decision::{Decision, Explanation};
pub use crate::model::error::FailureCause;
pub use crate::model::preview::OrderedVersion;
pub use crate::model::suspicion::SuspectedCause;
pub use crate::runtime::supervisor::{DeliveryGuarantee, TopicIdSupport, refuse_swapped, rehearse};
pub use crate::services::operable::observer;
pub use crate::services::{id_paths, verify};
pub use crate::util::host::host_name;
pub use crate::util::ordered::ordered_map;
pub use crate::util::progress::note_progress;
pub use crate::util::text_file::read_text;
pub use crate::util::{manual, names, path};

/// The parts of a writer that the conformance kit runs.
pub mod attempt {
    pub use crate::runtime::erased::{ErasedConfig, ErasedConnector, ErasedHandle, ErasedStore, OpenSink};
    pub use crate::runtime::writer::{
        CommitGate, DedupeState, EndedAttempt, PhaseDurations, Reopening, SinkConnection, TransactionOutcome,
        WriteAttempt, open_on,
    };
}

pub mod command_hints {
    pub use crate::util::command_hints::{
        DEFAULT_CONFIG, begins_with_command, migrate_advice, name_config, name_implied_sinks, name_program,
        position_advice, program, quoted, split_at_sql,
    };
}

pub mod config {
    pub use crate::config::copies::warnings_about_copies;
    pub use crate::config::files::ConfigFiles;
    pub use crate::config::other_cluster::read_kafka_section;
    pub use crate::config::relay::RELAY_REFERENCE;
    pub use crate::config::resolved::{ResolvedConfig, ResolvedOption};
    pub use crate::config::sink::parse_policy;
    pub use crate::config::with_topics::ConfigWithTopics;
    pub use crate::util::spelling::nearest;
    pub use crate::util::units::duration as parse_duration;

    pub mod address {
        pub use crate::config::address::*;
    }
}

pub mod entries {
    pub use crate::model::store::controls::EventIdCapacity;
    pub use crate::services::entries::survey::EntrySurvey;
    pub use crate::services::entries::{GroupEntries, partition_keys};
}

pub mod http {
    pub use crate::clients::http::client_config;
}

pub mod kafka {
    pub use crate::clients::kafka::GroupProgress;
    pub use crate::clients::kafka::consumer::{ConsumerHandle, start, start_seated};
    pub use crate::clients::kafka::events::{
        AssignmentEpoch, ClaimNumber, ConsumerCommand, ConsumerEvent, FatalErrorKind, FetchStart,
    };
    pub use crate::clients::kafka::ffi::{QueueItem, WriterQueueReader, WriterWaker};
    pub use crate::clients::kafka::monitor::{
        GroupMember, GroupMembers, LogReader, MemberAssignment, Monitor, MonitorError, NextRecord,
        OversizedResponse, PartitionBounds, RecordTimeReader, TopicFacts, TopicState, TopicWritability,
        TransactionContents, TransactionalIdResponse,
    };
    pub use crate::clients::kafka::producer;
    pub use crate::clients::kafka::properties::check_property;
    pub use crate::clients::kafka::refusal::ProducerPermission;
    pub use crate::clients::kafka::settings::{ConsumerSettings, FORCED_PROPERTIES};
    #[cfg(feature = "testing")]
    pub use crate::clients::kafka::store::trial::ConformanceFixture;
    pub use crate::clients::kafka::store::{dead_letter_topic, target_topics, transactional_prefix};
    #[cfg(feature = "testing")]
    pub use crate::clients::kafka::writer_queue::RacePoint;
    pub use rdkafka::types::RDKafkaErrorCode as ErrorCode;

    #[cfg(feature = "testing")]
    pub mod offline {
        pub use crate::clients::kafka::offline::*;
    }
}

pub mod letters {
    pub use crate::services::dead_letters::DEAD_LETTERS_DELETED;
}

pub mod metrics {
    pub use crate::runtime::metrics::catalog;
}

pub mod relay {
    pub use crate::model::outbox::RelayDeleteCounter;
    pub use crate::services::relay::ledger::LEDGER_SETTINGS;
    pub use crate::services::relay::ledger_topic::{create_ledger, create_ledger_command};
    pub use crate::services::relay::{promise, transactional_id};
}

pub mod schemas {
    pub use crate::clients::schemas::comments::without_comments;
}

pub mod sink {
    pub use crate::model::sink::{
        BuiltInSink, ConnectorFacts, Provenance, RecordJudgement, ReloadNeed, SinkFacts, TransactionKind,
    };
}

pub mod store {
    pub use crate::model::store::budget::{
        ConnectionBudget, ConnectionDemand, ConnectionGroup, ConnectionLimit, ServerCapacity, SessionSharing,
    };
    pub use crate::model::store::built_in::{
        BuiltInStore, StoredTimes, apply_settings, group_identities, note_epochs,
    };
    pub use crate::model::store::cluster_id::is_same_cluster;
    pub use crate::model::store::leader_epochs::{EpochChange, LeaderEpochs};
    pub use crate::model::store::operator_rules::{
        OffsetsTableProblem, StoreCheckWithCause, is_other_cluster, missing_table_of, skipped_record,
        waits_at_record,
    };
    pub use crate::model::store::overrides::record as record_overrides;
    pub use crate::model::store::reset_guards::{ResetGuard, ResetGuards};
    pub use crate::model::store::stored_identity::StoredIdentity;
    pub use crate::model::store::stored_sink_name::StoredSinkName;
    pub use crate::model::store::stored_state::StoredState;

    pub mod controls {
        pub use crate::model::store::controls::*;
    }

    pub mod copies {
        pub use crate::model::store::copies::*;
    }

    pub mod events {
        pub use crate::model::store::events::*;
    }

    pub mod halts {
        pub use crate::model::store::halts::*;
    }

    pub mod other_groups {
        pub use crate::model::store::other_groups::*;
    }

    pub mod pauses {
        pub use crate::model::store::pauses::*;
    }
}

pub mod members {
    pub use crate::model::members::{
        AcceptedRows, CREATED_MAX, JoiningTable, Membership, NamedTable, TableCreation, TableRequest,
        has_pattern, read_membership, with_members,
    };
    pub use crate::runtime::writer::open_named_on;
}

pub mod tables {
    pub use crate::model::hazards::{CopiedTable, Hazard, HazardCondition, HazardousObject, TopicHazards};
    pub use crate::model::recorded_keys::{RecordedKeys, check_keys};
    pub use crate::model::tables::{
        CONNECTOR_EVENT, DEFAULT_HANDLER_TARGET, GroupTargetTable, NEEDS_REPLICA_MODE, OtherGroupOffset,
        TableOwners, TargetTable, table_diagnostics, target_tables,
    };
}

pub mod unknown_fields {
    pub use crate::model::store::events::{FieldOutcome, NewField};
    pub use crate::model::unknown_fields::{
        FieldNames, NAMES_MAX, RecentField, TopicField, UnknownFieldCounts,
    };
}
