//! Names that earlier versions exported, which must keep working. Our own code does not use them.
//!
//! Each module here is re-exported by the public module of the same name, and `root` by the crate.

pub(crate) mod root {
    #[doc(hidden)]
    pub use crate::runtime::supervisor::{DeliveryGuarantee as Promise, TopicIdSupport as TopicIds};
    #[doc(hidden)]
    pub use crate::{
        FieldPathMatch as Met, MappingSummary as Outlook, RecordIter as Records, SinkOutcome as Ended,
        StartupCheckReport as Checked, command_hints as remedy,
    };
}

pub(crate) mod kafka {
    #[doc(hidden)]
    pub use crate::clients::kafka::events::{
        AssignmentEpoch as Tenure, ConsumerCommand as Command, ConsumerEvent as Event,
        FatalErrorKind as FatalKind, FetchStart as Start,
    };
    #[doc(hidden)]
    pub use crate::clients::kafka::ffi::{
        QueueItem as Item, WriterQueueReader as DrainQueue, WriterWaker as WriterWake,
    };
    #[doc(hidden)]
    pub use crate::clients::kafka::monitor::{
        MemberAssignment as Holder, OversizedResponse as Oversized, PartitionBounds as Ends,
        TopicWritability as Output, TransactionalIdResponse as IdAnswer,
    };
    #[doc(hidden)]
    pub use crate::clients::kafka::refusal::ProducerPermission as Right;
    #[cfg(feature = "testing")]
    #[doc(hidden)]
    pub use crate::clients::kafka::store::trial::ConformanceFixture as Trial;
    #[doc(hidden)]
    pub use crate::clients::kafka::{OutgoingRecord as Outgoing, SharedGroupMembership as Seat};
}

pub(crate) mod producer {
    #[doc(hidden)]
    pub use crate::clients::kafka::producer::{
        CommitOutcome as Verdict, GroupMemberIdentity as Member, OutgoingRecord as Outgoing,
        ProducerError as Trouble,
    };
}

pub(crate) mod schemas {
    #[doc(hidden)]
    pub use crate::clients::schemas::{
        FramedPayload as Framed, RegisteredSchema as Registered, SchemaId as Id, SchemaUnavailable as Lack,
    };
}

pub(crate) mod config {
    #[doc(hidden)]
    pub use crate::config::resolved::{ResolvedConfig as Resolved, ResolvedOption as ResolvedKey};
    #[doc(hidden)]
    pub use crate::config::{
        KafkaPropertyValidator as KafkaProperties, LibrdkafkaValidator as Librdkafka,
        OptionalFeature as Choice, SinkKind as Kind, SupportedKindsAndProperties as Known,
    };
}

pub(crate) mod inbox {
    #[doc(hidden)]
    pub use crate::model::inbox::{
        DedupeOptions as Dedupe, EventIdEntry as Sighting, StoredEventIds as Known,
    };
}

pub(crate) mod store {
    #[cfg(feature = "sqlx")]
    #[doc(hidden)]
    pub use crate::model::store::ErrorClassifier as Translation;
    #[doc(hidden)]
    pub use crate::model::store::{
        DeadLetterLimit as LetterRoom, claim_rules as judge, operator_rules as operate,
    };
}

pub(crate) mod claim_rules {
    #[doc(hidden)]
    pub use crate::model::store::claim_rules::RowLockedForClaim as Locked;
}

pub(crate) mod operator_rules {
    #[doc(hidden)]
    pub use crate::model::store::operator_rules::{
        CommandError as VerbError, LockedRow as Standing, OffsetMeaning as Meaning, OffsetMove as Moved,
        ResetRequest as Reset, ResetTarget as ResetTo, StoreCheckReport as Preflight,
    };
}

pub(crate) mod tables {
    #[doc(hidden)]
    pub use crate::model::tables::TableAlteration as Alteration;
}

pub(crate) mod metrics {
    #[doc(hidden)]
    pub use crate::runtime::metrics::{
        LiveMetricsSource as Live, MetricKind as Kind, PartitionMetrics as PartitionSeries,
        SinkMetrics as SinkSeries,
    };
}

pub(crate) mod letters {
    #[doc(hidden)]
    pub use crate::services::dead_letters::{
        AcceptedRisks as Permissions, DeadLetterContent as Content, DeadLetterFilter as Selection,
        DeadLetterMetadata as Letter, DeadLetterStore as Letters, DeadLetterTally as Count,
        NotReplayedReason as Obstacle, OffsetHistory as History, RecordReadSettings as Reading,
        ReplayOperations as Replayable, ReplayReport as Report,
    };
}

pub(crate) mod relay {
    #[doc(hidden)]
    pub use crate::services::relay::{
        EventDestination as Address, EventPage as Page, LedgerEntry as Entry, LedgerRecord as Ledger,
        OutboxSnapshot as Inspection, OutboxTableConfig as OutboxKeys, TopicTemplate as TopicRule,
    };
}
