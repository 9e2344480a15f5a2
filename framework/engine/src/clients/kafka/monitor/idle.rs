//! Polls the clients that may go without a request for months.
//!
//! librdkafka queues its log lines and errors until a client is polled. One thread does that for all such
//! clients of the process, and ends with the last of them.

use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use super::locked;

const SERVE_EVERY: Duration = Duration::from_secs(1);

/// The clients to poll. It is `None` while the thread does not run.
static CLIENTS: Mutex<Option<Vec<Weak<dyn IdleClient>>>> = Mutex::new(None);

/// The owner of a client that has no assigned partitions, so that a poll cannot discard a record.
pub(super) trait IdleClient: Send + Sync + 'static {
    /// Handles the events that the client has queued.
    fn serve_events(&self);
}

/// Polls a client for as long as the result exists.
pub(super) fn keep_served<C: IdleClient>(client: C) -> Arc<C> {
    let client = Arc::new(client);

    let mut clients = locked(&CLIENTS);
    if clients.is_none() {
        match std::thread::Builder::new().name("oncesink-events".into()).spawn(serve_all) {
            Ok(_) => *clients = Some(Vec::new()),
            Err(error) => tracing::warn!("the events of an idle Kafka client will not be read: {error}"),
        }
    }
    if let Some(clients) = &mut *clients {
        clients.push(Arc::<C>::downgrade(&client));
    }

    client
}

fn serve_all() {
    loop {
        std::thread::sleep(SERVE_EVERY);
        let Some(clients) = remaining_clients() else { return };
        clients.iter().filter_map(Weak::upgrade).for_each(|client| client.serve_events());
    }
}

/// Forgets the clients that were dropped. If it returns `None`, the thread must end.
fn remaining_clients() -> Option<Vec<Weak<dyn IdleClient>>> {
    let mut clients = locked(&CLIENTS);
    clients.take_if(|clients| {
        clients.retain(|client| client.strong_count() > 0);
        clients.is_empty()
    });
    clients.clone()
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    impl IdleClient for mpsc::Sender<()> {
        fn serve_events(&self) {
            let _ = self.send(());
        }
    }

    #[test]
    fn a_client_is_served_repeatedly_and_is_not_kept_alive() {
        let (sender, served) = mpsc::channel();
        let client = keep_served(sender);
        assert_eq!(served.iter().take(2).count(), 2);

        drop(client);
        while served.recv_timeout(Duration::from_secs(60)).is_ok() {}
        assert_eq!(served.try_recv(), Err(mpsc::TryRecvError::Disconnected));
    }
}
