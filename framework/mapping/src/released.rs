//! Names that earlier versions exported, which must keep working. Our own code does not use them.
//!
//! Each module here is re-exported by the public module of the same name.

pub(crate) mod plan {
    #[doc(hidden)]
    pub use crate::internal::offline as dry;
    #[doc(hidden)]
    pub use crate::plan::{
        AcceptedValueKind as Takes, ColumnTypeDetail as Detail, ConfiguredTableMappings as Keys,
        EncodedBatch as Planned, EncodedCellIter as Cells, EqualKeys as Same, MergeRules as Merge,
        RecordPosition as RecordAt, RowGroup as Group, RowGroups as Groups, RowPosition as RowAt,
        SelectedRows as Chosen, TableMappingSection as Section, TableSinkConfig as TableKeys,
        TombstoneAction as Delete, TopicMappings as Mappings, TypedValue as Typed, WriteTarget as Target,
    };
    #[doc(hidden)]
    pub use crate::plan::{FieldPathMatch as Met, MappingSummary as Outlook};
}

pub(crate) mod value {
    #[doc(hidden)]
    pub use crate::value::{
        ColumnReadOptions as Form, ConversionError as Fault, EpochUnit as Unit, ScaledDecimal as Scaled,
        TextColumnLimits as TextRule, ValueInterpretation as Reading,
    };
}

pub(crate) mod capability {
    #[doc(hidden)]
    pub use crate::dialect::capability::{
        CapabilityRow as Row, OptionRule as Goes, OptionalFeature as Choice, Support as Holds,
        WriteModeRules as Rules,
    };
}
