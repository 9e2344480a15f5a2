//! One connector together with its optional abilities.

use std::marker::PhantomData;
use std::sync::Arc;

use oncesink::internal::offline::OfflineConnector;
use oncesink::internal::offsets::undo::FindRowsByOffset;
use oncesink::internal::outbox::OutboxStore;
use oncesink::internal::verify::VerifiableDatabase;
use oncesink::internal::{StoreSource, TableSink};
use oncesink::plan::ConfiguredTableMappings;
use oncesink::relay::SqlOutbox;
use oncesink::{ConfigSource, OperableStore, Sink};

use super::connector::{AnyConnector, TypedConnector};
use super::relay::{self, RelaySupport};
use super::tables::{self, TableReader};
use super::validate::Validator;
use crate::commands::init::create::{SqlTableCreator, TableCreator};
use crate::commands::reset::rows::{RowDeleter, TableRowDeleter};
use crate::commands::verify::{self, Verifier};

type ConfiguredSink<D> = TableSink<D, ConfiguredTableMappings>;

/// Everything that the commands know about one kind of target.
pub(crate) struct RegistryEntry {
    /// Runs the sink, operates its store, and provides the observer for the status page.
    pub(super) connector: Box<dyn AnyConnector>,
    /// Maps records and generates DDL without a connection, for `init`, `test` and `preview --ddl`.
    pub(super) offline: Option<fn() -> &'static dyn OfflineConnector>,
    /// Runs the DDL of `init --create`.
    pub(super) table_creator: Option<Box<dyn TableCreator>>,
    /// Reads the tables that exist, for `init` and for the DDL that `check` prints.
    pub(super) table_reader: Option<TableReader>,
    pub(super) named_table_reader: Option<tables::NamedTableReader>,
    pub(super) field_reader: Option<tables::FieldReader>,
    pub(crate) verifier: Option<Verifier>,
    pub(super) row_deleter: Option<Box<dyn RowDeleter>>,
    pub(super) relay: Option<RelaySupport>,
    /// Finds the mistakes that opening the sink would find without a server, unless `offline` does.
    pub(super) validator: Option<Validator>,
    /// Whether messages may say that fields are written to columns.
    pub(crate) has_columns: bool,
}

impl RegistryEntry {
    /// Describes the sink `K` on the store `S`, without any optional ability.
    pub(crate) fn new<S: OperableStore, K: Sink<S>>() -> Self {
        Self {
            connector: Box::new(TypedConnector::<S, K> { config: None, stores: Arc::new(S::of) }),
            offline: None,
            table_creator: None,
            table_reader: None,
            named_table_reader: None,
            field_reader: None,
            verifier: None,
            row_deleter: None,
            relay: None,
            validator: None,
            has_columns: true,
        }
    }

    /// Describes a sink whose configuration and store come from the program.
    pub(crate) fn configured<S: OperableStore, K: Sink<S>>(
        config: ConfigSource<K::Config>,
        stores: StoreSource<S>,
    ) -> Self {
        Self {
            connector: Box::new(TypedConnector::<S, K> { config: Some(config), stores }),
            ..Self::new::<S, K>()
        }
    }

    /// Describes the table sink of a SQL database, which has every ability except the relay.
    pub(crate) fn sql<D>(offline: fn() -> &'static dyn OfflineConnector) -> Self
    where
        D: VerifiableDatabase<Store: OperableStore>,
        ConfiguredSink<D>: Sink<D::Store> + FindRowsByOffset,
    {
        Self {
            offline: Some(offline),
            table_creator: Some(Box::new(SqlTableCreator::<D::Store>(PhantomData))),
            table_reader: Some(|inspector, sink, topics| {
                Box::pin(tables::read_tables::<D>(inspector, sink, topics))
            }),
            named_table_reader: Some(|inspector, plan, named| {
                Box::pin(tables::read_tables_of_records::<D>(inspector, plan, named))
            }),
            field_reader: Some(|sink, survey| Box::pin(tables::read_fields::<D>(sink, survey))),
            verifier: Some(|context, sink, arguments| {
                Box::pin(verify::verify_tables::<D>(context, sink, arguments))
            }),
            row_deleter: Some(Box::new(TableRowDeleter::<D::Store, ConfiguredSink<D>>(PhantomData))),
            ..Self::new::<D::Store, ConfiguredSink<D>>()
        }
    }

    /// Lets relays read outbox tables through the store `S`.
    pub(crate) fn with_relay<S: OperableStore + OutboxStore>(self) -> Self {
        let connector = Box::new(TypedConnector::<S, SqlOutbox<S>> { config: None, stores: Arc::new(S::of) });
        Self { relay: Some(RelaySupport { connector, make: relay::make::<S> }), ..self }
    }

    pub(crate) fn with_validator(self, validator: Validator) -> Self {
        Self { validator: Some(validator), ..self }
    }

    pub(crate) fn without_columns(self) -> Self {
        Self { has_columns: false, ..self }
    }

    /// Takes the abilities that a program's sink shares with the bundled connector of the same kind. Only the
    /// bundled sink type can be verified, because another sink may write other rows.
    pub(crate) fn inherit(&mut self, bundled: Self) {
        let is_same_sink = self.connector.sink_type() == bundled.connector.sink_type();
        self.verifier = bundled.verifier.filter(|_| is_same_sink);
        self.field_reader = bundled.field_reader.filter(|_| is_same_sink);
        self.table_reader = bundled.table_reader.filter(|_| is_same_sink);
        self.named_table_reader = bundled.named_table_reader.filter(|_| is_same_sink);
        self.validator = bundled.validator.filter(|_| is_same_sink);
        self.offline = bundled.offline;
        self.table_creator = bundled.table_creator;
        self.has_columns = bundled.has_columns;
    }

    /// Returns the name by which `target.kind` selects this entry.
    pub(super) fn name(&self) -> &'static str {
        self.connector.kind().name
    }
}
