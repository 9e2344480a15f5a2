//! The `[http]` section, which sets the address of the metrics and health endpoints.

use std::net::SocketAddr;

use super::section::{self, SectionReader};

/// The default address, which is reachable only from this machine.
pub(crate) const LISTEN: &str = "127.0.0.1:9719";

/// The `[http]` section of the configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpSection {
    /// The address and port to listen on. Port 0 selects a free port.
    pub listen: SocketAddr,
}

pub(crate) fn read(mut section: SectionReader<'_>) -> Option<HttpSection> {
    let listen = section.optional("listen", |node| address(section::text(node)?));
    section.finish();
    Some(HttpSection { listen: listen.or_else(|| LISTEN.parse().ok())? })
}

fn address(text: &str) -> Result<SocketAddr, String> {
    let text =
        text.strip_prefix("localhost:").map_or_else(|| text.to_owned(), |port| format!("127.0.0.1:{port}"));
    text.parse().map_err(|_| format!("{text:?} is not an address with a port; write for instance {LISTEN:?}"))
}
