//! Parses the URL of a server. An error never quotes the URL, which may have a password.

use std::path::PathBuf;

use percent_encoding::percent_decode_str;
use url::Url;

const DEFAULT_PORT: u16 = 6379;

/// The PEM files for a TLS connection.
#[derive(Default)]
pub(super) struct TlsFiles {
    pub(super) authorities: Option<PathBuf>,
    /// The client's certificate and its key.
    pub(super) identity: Option<(PathBuf, PathBuf)>,
}

/// Everything that a URL says.
pub(super) struct Address {
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) database: u32,
    pub(super) user: Option<String>,
    pub(super) password: Option<Vec<u8>>,
    pub(super) tls: Option<TlsFiles>,
}

impl Address {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let invalid = |why: &str| {
            format!(
                "this is not a valid Redis URL, because {why}. Write redis://USER@HOST:PORT/DATABASE, and \
                 percent-encode special characters in a password"
            )
        };
        let url = Url::parse(text).map_err(|error| invalid(&format!("of an {error}")))?;
        let host = url.host_str().filter(|host| !host.is_empty()).ok_or_else(|| invalid("it has no host"))?;
        if url.fragment().is_some() || host.contains(',') {
            return Err(invalid("it has a # or several hosts"));
        }
        let database = match url.path().trim_start_matches('/') {
            "" => 0,
            number => number.parse().map_err(|_| invalid("its path is not the number of a database"))?,
        };
        let (mut authorities, mut certificate, mut key) = (None, None, None);
        for (name, value) in url.query_pairs() {
            *match &*name {
                "cacert" => &mut authorities,
                "cert" => &mut certificate,
                "key" => &mut key,
                _ => return Err(invalid("it has another parameter than cacert, cert and key")),
            } = Some(PathBuf::from(&*value));
        }
        if certificate.is_some() != key.is_some() {
            return Err("the parameters cert and key need each other; set both or neither".to_owned());
        }
        let uses_tls = matches!(url.scheme(), "rediss" | "valkeys");
        if !uses_tls && url.query_pairs().next().is_some() {
            return Err("the parameters cacert, cert and key need TLS; use the scheme rediss://".to_owned());
        }
        let user = percent_decode_str(url.username()).decode_utf8_lossy().into_owned();
        Ok(Self {
            host: host.trim_matches(['[', ']']).to_owned(),
            port: url.port().unwrap_or(DEFAULT_PORT),
            database,
            user: Some(user).filter(|user| !user.is_empty()),
            password: url.password().map(|password| percent_decode_str(password).collect()),
            tls: uses_tls.then(|| TlsFiles { authorities, identity: certificate.zip(key) }),
        })
    }
}
