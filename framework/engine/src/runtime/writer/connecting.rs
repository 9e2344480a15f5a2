//! Gives a write attempt a session, and a sink that is open for the topics of its batch.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::attempt::{OpenedSink, SinkConnection, WriteAttempt};
use super::opening::open_erased;
use super::reopening::Reopening;
use crate::model::error::{Class, Failure};
use crate::model::hazards::refuse_own_hazards;
use crate::model::recorded_keys::check_and_record_keys;
use crate::model::store::Store;
use crate::runtime::erased::{EarlierSink, ErasedHandle};
use crate::util::progress::timeout_for_each_step;

/// The instance from which a new sink may keep definitions, with the tables that it must read in any case.
/// Without those, it is only opened for further topics.
type Predecessor<'s> = (&'s OpenedSink, Option<&'s BTreeSet<String>>);

impl WriteAttempt {
    /// Returns the given connection or a new one, with the sink opened for all topics of the batch.
    pub(super) async fn ensure_connected(
        &self,
        connection: Option<SinkConnection>,
    ) -> Result<SinkConnection, Failure> {
        let mut topics = self.batch_topics();
        let is_swapped = self.swaps.as_ref().is_some_and(|swaps| swaps.suspects(&topics));

        let mut usable = None;
        if let Some(SinkConnection { session, sink }) = connection {
            usable =
                self.session_for_open_sink(session).await?.map(|session| SinkConnection { session, sink });
        }

        let opened = match (&self.reopening, usable) {
            (Reopening::Doubted { sink, tables }, usable) if !is_swapped => {
                let session = match usable {
                    Some(connection) => connection.session,
                    None => self.connect().await?,
                };
                self.open_sink(session, Some((sink, Some(tables))), &topics).await.ok()
            }
            (reopening, Some(SinkConnection { session, sink })) => {
                let is_kept = matches!(reopening, Reopening::Never) && !is_swapped;
                if is_kept && topics.is_subset(&sink.topics) {
                    return Ok(SinkConnection { session, sink });
                }

                // Keep the earlier topics, or batches of alternating topics would open the sink every time.
                topics.extend(sink.topics.iter().cloned());
                self.open_sink(session, is_kept.then_some((&sink, None)), &topics).await.ok()
            }
            (_, None) => None,
        };
        if let Some(connection) = opened {
            return Ok(connection);
        }

        // There is no usable session, or the sink could not be opened on it. That failure is dropped, because
        // a lasting one occurs again here.
        match self.connect_and_open_sink(&topics).await {
            // The missing table of an earlier topic must not block the topics of this batch.
            Err(failure)
                if failure.class == Class::SickObject && topics.len() > self.batch_topics().len() =>
            {
                self.connect_and_open_sink(&self.batch_topics()).await
            }
            result => result,
        }
    }

    /// Returns a session on which the open sink can continue. If this one is lost, a built-in sink gets a new
    /// one. A custom sink gets `None`, because it may rely on the state of its session, such as a temporary
    /// table, and has to be opened again.
    async fn session_for_open_sink(&self, session: ErasedHandle) -> Result<Option<ErasedHandle>, Failure> {
        match self.session_if_alive(session).await {
            None if self.config.connector.is_built_in() => self.connect().await.map(Some),
            session => Ok(session),
        }
    }

    async fn connect(&self) -> Result<ErasedHandle, Failure> {
        let connected = tokio::time::timeout(self.call_max, self.store.connect()).await;
        connected.map_err(|_| connect_timeout())?.map_err(as_transient_refusal)
    }

    /// Returns the session unless it has lost its connection since it was last used.
    pub(super) async fn session_if_alive(&self, session: ErasedHandle) -> Option<ErasedHandle> {
        tokio::time::timeout(self.call_max, self.store.rested(session)).await.ok().flatten()
    }

    async fn connect_and_open_sink(&self, topics: &BTreeSet<String>) -> Result<SinkConnection, Failure> {
        let session = self.connect().await?;
        self.open_sink(session, None, topics).await
    }

    /// Opens a new instance of the sink for at least these topics.
    async fn open_sink(
        &self,
        session: ErasedHandle,
        predecessor: Option<Predecessor<'_>>,
        topics: &BTreeSet<String>,
    ) -> Result<SinkConnection, Failure> {
        let no_topics = BTreeSet::new();
        let (earlier, unread_topics) = match predecessor {
            None => (EarlierSink::None, &no_topics),
            Some((earlier, None)) => (EarlierSink::Extended(&*earlier.sink), &*earlier.topics),
            Some((earlier, Some(doubted))) => (EarlierSink::Doubted(&*earlier.sink, doubted), &no_topics),
        };

        let opening = async {
            let config = self.config.read().map_err(as_transient_refusal)?;
            let (session, sink) = open_erased(&self.store, session, earlier, config, topics).await?;

            let earlier_topics = predecessor.into_iter().flat_map(|(earlier, _)| earlier.topics.iter());
            let kept_topics = earlier_topics.filter(|topic| sink.facts().is_open_for(topic));
            let topics = BTreeSet::from_iter(topics.iter().chain(kept_topics).cloned());

            if let Some(swaps) = &self.swaps {
                swaps.check(&self.store, &*sink, &topics, unread_topics).await?;
            }
            refuse_own_hazards(sink.facts(), &topics)?;
            check_and_record_keys(&*self.store, sink.facts(), &topics).await?;
            Ok((session, sink, topics))
        };
        let opened = timeout_for_each_step(self.call_max, opening).await.map_err(|_| connect_timeout())?;
        let (session, sink, topics) = opened.map_err(as_table_failure)?;

        let reread = predecessor.map(|(earlier, doubted)| {
            let read_before = earlier.reread.as_deref().filter(|_| doubted.is_some());
            Arc::new(read_before.into_iter().chain(doubted).flatten().cloned().collect())
        });
        let sink = OpenedSink {
            sink: Arc::from(sink),
            topics: Arc::new(topics),
            reread,
            number: self.next_sink_number,
        };
        Ok(SinkConnection { session, sink })
    }
}

fn connect_timeout() -> Failure {
    Failure::new(Class::Timeout, "connect: the database did not answer in time")
}

/// Turns a fatal connection failure into a transient one. A running sink waits when the server rejects it or
/// a secret cannot be read, because both worked at startup.
fn as_transient_refusal(failure: Failure) -> Failure {
    match failure.class {
        Class::Fatal => Failure { class: Class::Transient, refused: true, ..failure },
        _ => failure,
    }
}

/// Turns a failure that would prevent a start into `SickObject`, the class for one unusable table. A running
/// sink waits for that table, and other tables continue.
pub(super) fn as_table_failure(failure: Failure) -> Failure {
    match failure.class {
        Class::Fatal | Class::StaleCatalog | Class::BadRecord => {
            Failure { class: Class::SickObject, ..failure }
        }
        _ => failure,
    }
}
