//! A database without a server, for the statements that only an opened sink generates.

use std::marker::PhantomData;

use async_trait::async_trait;
use oncesink_engine::{Batch, Failure, SinkError, Written};
use oncesink_mapping::internal::offline::{self, DeclarableTable, DeclaredTable, TableFactory};
use oncesink_mapping::internal::sink::StoredOffsetRow;
use oncesink_mapping::plan::{RecordPosition, Table, TableMappingSection, TableName, TopicMappings};
use oncesink_mapping::statement::Statement;
use oncesink_mapping::{Database, TableSink};

use crate::transcript::EchoTable;

/// Selects the SQL that a [`Serverless`] database speaks.
pub(super) trait Speaks: Send + Sync + 'static {
    const FACTORY: TableFactory;
    const REQUIRES_PRIMARY_KEY: bool;
}

pub(super) struct Serverless<S>(PhantomData<S>);

#[async_trait]
impl<S: Speaks> Database for Serverless<S> {
    const TABLE_FACTORY: TableFactory = S::FACTORY;
    /// The only table of the database, if it exists.
    type Tx = Option<DeclaredTable>;
    type Table = EchoTable;
    type Plan = ();

    async fn read(
        tx: &mut Self::Tx,
        _: &TableName,
        _: &str,
        _: &TableMappingSection,
    ) -> Result<EchoTable, SinkError> {
        Ok(EchoTable::declared(tx.as_ref().unwrap()))
    }

    async fn vacancy(tx: &mut Self::Tx, name: &TableName) -> Result<Option<TableName>, SinkError> {
        Ok(tx.is_none().then(|| name.clone()))
    }

    async fn requires_primary_key(_: &mut Self::Tx) -> Result<bool, SinkError> {
        Ok(S::REQUIRES_PRIMARY_KEY)
    }

    /// Rejects every statement with its own text, so that the snapshot shows it.
    async fn prepare(_: &mut Self::Tx, statement: Statement) -> Result<EchoTable, SinkError> {
        Err(Failure::fatal(statement.text(|index| format!("<{index}>"))).into())
    }

    async fn feeds(_: &mut Self::Tx) -> Result<Vec<StoredOffsetRow>, SinkError> {
        Ok(Vec::new())
    }

    fn truncates(_: &()) -> Vec<(&EchoTable, RecordPosition)> {
        Vec::new()
    }

    fn is_same(one: &EchoTable, other: &EchoTable) -> bool {
        one.display() == other.display()
    }

    async fn holds_rows(_: &mut Self::Tx, _: &EchoTable) -> Result<bool, SinkError> {
        Ok(false)
    }

    fn plan(mappings: &TopicMappings<EchoTable>, batch: &Batch) -> Result<(), SinkError> {
        mappings.encode(batch).map(drop)
    }

    async fn write(
        _: &mut Self::Tx,
        _: &Batch,
        _: &TopicMappings<EchoTable>,
        _: &(),
    ) -> Result<Written, SinkError> {
        panic!("these tests write nothing")
    }
}

/// Opens a sink on the table that `sql` declares, and returns the statement that it wants to run for a batch.
pub(super) async fn needed<S: Speaks>(sql: &str, options: &str, batch: &Batch) -> String {
    let mut table = offline::tables(sql, "", S::FACTORY.dialect).unwrap().pop();
    let sink =
        TableSink::<Serverless<S>, _>::open(&super::mappings(options), &["t".to_owned()], &mut table).await;
    super::message(sink.and_then(|sink| sink.encode(batch)).map(drop))
}
