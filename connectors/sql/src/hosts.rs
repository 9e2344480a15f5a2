//! Finds the primary among the hosts of a URL such as `postgres://app@db1,db2:5433/shop`.
//!
//! Invariant: all sessions of a store use the server that was last found to accept writes. The store switches
//! only when that server stops accepting them. It therefore neither writes to nor trusts a former primary
//! that has come back.

use std::sync::atomic::{AtomicUsize, Ordering};

use oncesink_engine::internal::config::address::UrlParts;
use oncesink_engine::{Class, Failure};

/// Splits a URL with several hosts into one URL for each host, in order.
pub fn split_url(url: &str) -> Vec<String> {
    UrlParts::split(url).map_or_else(|| vec![url.to_owned()], |parts| parts.url_for_each_host())
}

/// The index of the server that was last found to accept writes. It starts at the first server.
#[derive(Debug, Default)]
pub struct CurrentPrimary(AtomicUsize);

impl CurrentPrimary {
    /// Returns whether this server is the current primary, so that a session on it may still be used.
    pub fn is(&self, server: usize) -> bool {
        self.0.load(Ordering::Relaxed) == server
    }

    /// Connects to the last known primary, or else to the next server that accepts writes. `connect` must
    /// fail for a server that does not accept writes.
    pub async fn find<O, T, Connecting>(
        &self,
        servers: Vec<O>,
        connect: impl Fn(usize, O) -> Connecting,
    ) -> Result<T, Failure>
    where
        Connecting: Future<Output = Result<T, Failure>>,
    {
        let count = servers.len();
        let mut servers: Vec<(usize, O)> = servers.into_iter().enumerate().collect();
        servers.rotate_left(self.0.load(Ordering::Relaxed).min(count.saturating_sub(1)));

        let mut failures = Vec::new();
        for (server, options) in servers {
            match connect(server, options).await {
                Ok(session) => {
                    if self.0.swap(server, Ordering::Relaxed) != server {
                        tracing::warn!(
                            "switching to server {} of the {count} in the target's url, which accepts writes",
                            server + 1
                        );
                    }
                    return Ok(session);
                }
                Err(failure) => failures.push(failure),
            }
        }

        Err(no_primary(failures))
    }
}

/// Combines the failures of all servers. The result is retryable if any of them is.
fn no_primary(mut failures: Vec<Failure>) -> Failure {
    let messages: Vec<String> = failures.iter().map(ToString::to_string).collect();
    let retryable = failures.iter().position(|failure| failure.class != Class::Fatal).unwrap_or(0);
    if failures.is_empty() {
        return Failure::fatal("the target's url names no server");
    }
    let mut failure = failures.swap_remove(retryable);
    if messages.len() > 1 {
        failure.message =
            format!("none of the {} servers accepts writes: {}", messages.len(), messages.join("; "));
    }
    failure
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn url_is_split_into_one_url_per_host() {
        for (url, expected) in [
            ("postgres://u@h/d", vec!["postgres://u@h/d"]),
            (
                "postgres://u:a,b@h1,h2:5433,[::1]:5434/d?sslmode=require&x=1,2",
                vec![
                    "postgres://u:a,b@h1/d?sslmode=require&x=1,2",
                    "postgres://u:a,b@h2:5433/d?sslmode=require&x=1,2",
                    "postgres://u:a,b@[::1]:5434/d?sslmode=require&x=1,2",
                ],
            ),
            ("mysql://h1,h2", vec!["mysql://h1", "mysql://h2"]),
            ("not a url", vec!["not a url"]),
        ] {
            assert_eq!(split_url(url), expected);
        }
    }

    #[tokio::test]
    async fn last_known_primary_is_tried_first() {
        let primary = CurrentPrimary::default();
        let connect = |takes: &'static [usize]| {
            move |server: usize, _: ()| async move {
                if takes.contains(&server) {
                    return Ok(server);
                }
                let class = if server == 0 { Class::Fatal } else { Class::WrongServer };
                Err(Failure::new(class, format!("server {server}")))
            }
        };
        for (takes, expected) in [(&[0, 1, 2][..], 0), (&[2], 2), (&[0, 2], 2), (&[0, 1], 0), (&[1], 1)] {
            assert_eq!(primary.find(vec![(); 3], connect(takes)).await.unwrap(), expected, "{takes:?}");
            assert!(primary.is(expected));
        }
        let failure = primary.find(vec![(); 3], connect(&[])).await.unwrap_err();
        assert_eq!(failure.class, Class::WrongServer, "the others may come back");
        assert!(failure.message.contains("none of the 3 servers") && failure.message.contains("server 0"));
        assert!(primary.is(1), "nothing was learnt");
    }
}
