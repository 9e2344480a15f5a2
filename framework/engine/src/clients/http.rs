//! The settings that all HTTP clients share.
//!
//! Requests can carry secrets, so a client never follows a redirect.

use std::net::IpAddr;

use ureq::config::ConfigBuilder;
use ureq::http::Uri;
use ureq::tls::TlsConfig;
use ureq::typestate::AgentScope;
use ureq::{Agent, Proxy};

/// Starts the configuration of a client for `url`. The caller adds its timeouts, and checks each status.
pub fn client_config(url: &str, tls: TlsConfig) -> ConfigBuilder<AgentScope> {
    let proxy = if may_use_proxy(url) { Proxy::try_from_env() } else { None };
    Agent::config_builder().tls_config(tls).proxy(proxy).max_redirects(0).http_status_as_error(false)
}

/// Allows the proxy of the environment only for HTTPS to a remote host. A proxy could read plain HTTP, and
/// would send a local request to its own machine.
fn may_use_proxy(url: &str) -> bool {
    let Ok(uri) = url.parse::<Uri>() else { return false };
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    let is_local = host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
    uri.scheme_str() == Some("https") && !is_local
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_https_to_a_remote_host_may_use_the_proxy() {
        assert!(may_use_proxy("https://ops:secret@example.com/status"));
        for url in
            ["http://example.com", "https://ops:secret@localhost:1", "https://127.0.0.2", "https://[::1]"]
        {
            assert!(!may_use_proxy(url), "{url}");
        }
    }
}
