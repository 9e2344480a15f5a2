//! Several servers in one URL, `postgres://app@db1,db2:5433/shop`, of which one takes writes: a primary and those that may follow it.
//!
//! Invariant: all sessions of a store are on one server, the one that was last found to take writes; it is left only when it does not any more. So nobody goes on
//! with a former primary that has come back, and nobody believes what it says.

use std::sync::atomic::{AtomicUsize, Ordering};

use oncesink_engine::{Class, Failure};

/// The URL once for each of its hosts, in their order.
pub fn each(url: &str) -> Vec<String> {
    let Some(begin) = url.find("://").map(|at| at + 3) else { return vec![url.to_owned()] };
    let end = url[begin..].find(['/', '?', '#']).map_or(url.len(), |at| begin + at);
    // A comma in a password is none between hosts.
    let begin = url[begin..end].rfind('@').map_or(begin, |at| begin + at + 1);
    let (before, after) = (&url[..begin], &url[end..]);
    url[begin..end].split(',').map(|host| format!("{before}{host}{after}")).collect()
}

/// Which of the servers takes writes, as far as is known; the first one until it was asked.
#[derive(Debug, Default)]
pub struct Writable(AtomicUsize);

impl Writable {
    /// Whether a session on this server may go on.
    pub fn is(&self, server: usize) -> bool {
        self.0.load(Ordering::Relaxed) == server
    }

    /// Connects to the server that took writes last, or else to the next one that does. `connect` gives a session only where writes are taken.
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
        Err(none(failures))
    }
}

/// What is said when none takes writes. As long as one of them may come back it is waited for.
fn none(mut failures: Vec<Failure>) -> Failure {
    let told: Vec<String> = failures.iter().map(ToString::to_string).collect();
    let hopeful = failures.iter().position(|failure| failure.class != Class::Fatal).unwrap_or(0);
    if failures.is_empty() {
        return Failure::fatal("the target's url names no server");
    }
    let mut failure = failures.swap_remove(hopeful);
    if told.len() > 1 {
        failure.message = format!("none of the {} servers accepts writes: {}", told.len(), told.join("; "));
    }
    failure
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_is_one_for_each_host() {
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
            assert_eq!(each(url), expected);
        }
    }

    #[tokio::test]
    async fn the_server_that_took_writes_last_is_asked_first_and_the_others_after_it() {
        let writable = Writable::default();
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
            assert_eq!(writable.find(vec![(); 3], connect(takes)).await.unwrap(), expected, "{takes:?}");
            assert!(writable.is(expected));
        }
        let failure = writable.find(vec![(); 3], connect(&[])).await.unwrap_err();
        assert_eq!(failure.class, Class::WrongServer, "the others may come back");
        assert!(failure.message.contains("none of the 3 servers") && failure.message.contains("server 0"));
        assert!(writable.is(1), "nothing was learnt");
    }
}
