//! Names that earlier versions exported, which must keep working. Our own code does not use them.
//!
//! Each module here is re-exported by the public module of the same name, and `root` by the crate.

pub(crate) mod root {
    #[doc(hidden)]
    pub use crate::internal::{DeliveryGuarantee as Promise, TableSink, TopicIdSupport as TopicIds, offsets};
    #[doc(hidden)]
    pub use crate::{
        RecordIter as Records, SinkOutcome as Ended, StartupCheckReport as Checked, command_hints as remedy,
    };
}

pub(crate) mod relay {
    #[doc(hidden)]
    pub use crate::internal::outbox::{OutboxStore, SqlOutbox as Published};
}

#[cfg(feature = "testing")]
pub(crate) mod testing {
    #[doc(hidden)]
    pub use crate::testing::{
        ConnectorUnderTest as Subject, ReportLine as Line, ScenarioFailure as Finding,
        ScenarioResult as Verdict, TestRecord as Message,
    };
}
