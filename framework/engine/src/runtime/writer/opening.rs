//! Opens a sink within a transaction that is rolled back.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::model::error::{Class, Failure, SinkError};
use crate::model::members::TableRequest;
use crate::model::sink::{ConnectorFacts, Sink, Statements};
use crate::model::store::Store;
use crate::runtime::erased::{EarlierSink, ErasedHandle, ErasedStore, OpenSink, SinkOpener};

/// Opens a sink whose type is known.
///
/// # Errors
/// Returns the failure of the sink or the store.
pub async fn open_on<S: Store, K: Sink<S>>(
    store: &Arc<S>,
    session: S::Session,
    config: K::Config,
    topics: &BTreeSet<String>,
) -> Result<(S::Session, K), Failure> {
    let mut tx = begin(&**store, session, ConnectorFacts::of::<S, K>()).await?;
    let opened = K::open(config, &Vec::from_iter(topics.iter().cloned()), &mut tx).await;
    end(&**store, tx, opened).await
}

/// Opens any sink.
pub(crate) async fn open_erased(
    store: &ErasedStore,
    session: ErasedHandle,
    earlier: EarlierSink<'_>,
    config: Box<dyn SinkOpener>,
    topics: &BTreeSet<String>,
) -> Result<(ErasedHandle, Box<dyn OpenSink>), Failure> {
    let mut tx = begin(store, session, config.connector()).await?;
    let opened = config.open(earlier, &Vec::from_iter(topics.iter().cloned()), &mut tx).await;
    end(store, tx, opened).await
}

/// Opens further tables for the patterns of a sink whose type is known.
///
/// # Errors
/// Returns the failure of the sink or the store.
pub async fn open_named_on<S: Store, K: Sink<S>>(
    store: &S,
    session: S::Session,
    sink: &K,
    request: &TableRequest,
) -> Result<(S::Session, K), Failure> {
    let mut tx = begin(store, session, ConnectorFacts::of::<S, K>()).await?;
    let opened = sink.open_named(request, &mut tx).await;
    end(store, tx, opened).await
}

/// Opens further tables for the patterns of any sink.
pub(crate) async fn open_named_erased(
    store: &ErasedStore,
    session: ErasedHandle,
    sink: &dyn OpenSink,
    request: &TableRequest,
) -> Result<(ErasedHandle, Box<dyn OpenSink>), Failure> {
    let mut tx = begin(store, session, sink.connector()).await?;
    let opened = sink.open_named(request, &mut tx).await;
    end(store, tx, opened).await
}

async fn begin<S: Store>(
    store: &S,
    session: S::Session,
    connector: ConnectorFacts,
) -> Result<S::Tx, Failure> {
    // This tells the store that a custom sink may leave anything in its session.
    let statements = if connector.is_built_in() { connector.statements } else { Statements::Foreign };
    store.begin_plain(session, statements).await
}

async fn end<S: Store, T>(
    store: &S,
    tx: S::Tx,
    opened: Result<T, SinkError>,
) -> Result<(S::Session, T), Failure> {
    let session = store.rollback(tx).await;

    let sink = opened.map_err(|error| match error {
        SinkError::Failed(failure) => failure,
        SinkError::Bad(_) => Failure::fatal("the connector reported bad records while it was being opened"),
    })?;
    let session = session.ok_or_else(|| {
        Failure::new(Class::Transient, "the connection was lost while the sink was being opened")
    })?;
    Ok((session, sink))
}
