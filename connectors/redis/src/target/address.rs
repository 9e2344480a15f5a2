//! Parses the URL of a server. An error never quotes the URL, which may have a password.

use std::collections::HashMap;
use std::fmt;
use std::path::PathBuf;

use oncesink_engine::Failure;
use oncesink_engine::config::Secret;
use oncesink_engine::internal::config::address::UrlParts;
use percent_encoding::percent_decode_str;
use url::Url;

use super::connection::refused;

const DEFAULT_PORT: u16 = 6379;
const DEFAULT_SENTINEL_PORT: u16 = 26379;

/// The PEM files for a TLS connection.
#[derive(Default)]
pub(super) struct TlsFiles {
    pub(super) authorities: Option<PathBuf>,
    /// The client's certificate and its key.
    pub(super) identity: Option<(PathBuf, PathBuf)>,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) struct Endpoint {
    pub(super) host: String,
    pub(super) port: u16,
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port } = self;
        if host.contains(':') { write!(f, "[{host}]:{port}") } else { write!(f, "{host}:{port}") }
    }
}

pub(super) struct Login {
    pub(super) user: Option<String>,
    pub(super) password: Option<Vec<u8>>,
}

pub(super) struct SentinelOptions {
    /// The name under which the sentinels monitor the primary.
    pub(super) primary_name: String,
    pub(super) login: Login,
}

/// Everything that a URL says.
pub(super) struct Address {
    /// The server, or the sentinels if `sentinel` is set. The list is never empty.
    pub(super) endpoints: Vec<Endpoint>,
    pub(super) sentinel: Option<SentinelOptions>,
    pub(super) database: u32,
    pub(super) login: Login,
    pub(super) tls: Option<TlsFiles>,
    /// Whether the append-only file is rewritten before the first write after a start of the server. By
    /// default, that depends on the server and on the sink.
    pub(super) rewrites_aof: Option<bool>,
}

impl Address {
    /// Parses a URL with the current contents of the files that it refers to.
    pub(super) fn current(url: &Secret) -> Result<Self, Failure> {
        url.current().and_then(|url| Self::parse(&url)).map_err(refused)
    }

    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let urls = url_for_each_host(text)?;
        let url = &urls[0];
        let (scheme, has_sentinels) =
            url.scheme().strip_suffix("+sentinel").map_or((url.scheme(), false), |scheme| (scheme, true));
        if url.fragment().is_some() || (urls.len() > 1 && !has_sentinels) {
            return Err(invalid("it has a # or several hosts"));
        }

        let default_port = if has_sentinels { DEFAULT_SENTINEL_PORT } else { DEFAULT_PORT };
        let endpoints = urls.iter().map(|url| {
            let host =
                url.host_str().filter(|host| !host.is_empty()).ok_or_else(|| invalid("it has no host"))?;
            Ok(Endpoint {
                host: host.trim_matches(['[', ']']).to_owned(),
                port: url.port().unwrap_or(default_port),
            })
        });
        let endpoints = endpoints.collect::<Result<_, String>>()?;

        let mut parameters: HashMap<String, String> = url.query_pairs().into_owned().collect();
        let (mut path, mut sentinel) = (url.path().trim_start_matches('/'), None);
        if has_sentinels {
            let name;
            (name, path) = path.split_once('/').unwrap_or((path, ""));
            // A name with an @ is the rest of a password that contains a slash.
            if name.is_empty() || name.contains('@') {
                return Err(invalid("its path does not begin with the name of the primary"));
            }
            let password = parameters.remove("sentinel_password").map(String::into_bytes);
            let login = Login { user: parameters.remove("sentinel_user"), password };
            sentinel = Some(SentinelOptions { primary_name: decoded(name), login });
        }

        let database = match path {
            "" => 0,
            number => number.parse().map_err(|_| invalid("its path is not the number of a database"))?,
        };

        let tls = tls_files(scheme, &mut parameters)?;
        let rewrites_aof = parameters.remove("rewrite_aof").map(|value| value.parse()).transpose();
        let rewrites_aof = rewrites_aof.map_err(|_| "the parameter rewrite_aof must be true or false")?;
        if !parameters.is_empty() {
            return Err(invalid(
                "it has another parameter than cacert, cert, key and rewrite_aof, or sentinel_user and \
                 sentinel_password for sentinels",
            ));
        }

        let login = Login {
            user: Some(decoded(url.username())).filter(|user| !user.is_empty()),
            password: url.password().map(|password| percent_decode_str(password).collect()),
        };
        Ok(Self { endpoints, sentinel, database, login, tls, rewrites_aof })
    }
}

/// Splits a URL with a list of hosts into at least one ordinary URL.
fn url_for_each_host(text: &str) -> Result<Vec<Url>, String> {
    let parts = UrlParts::split(text).ok_or_else(|| invalid("it has no host"))?;
    let urls = parts.url_for_each_host().into_iter().map(|url| Url::parse(&url));
    urls.collect::<Result<_, _>>().map_err(|error| invalid(&format!("of an {error}")))
}

/// Removes the parameters for TLS from the map. Returns `None` if the scheme does not use TLS.
fn tls_files(scheme: &str, parameters: &mut HashMap<String, String>) -> Result<Option<TlsFiles>, String> {
    let [authorities, certificate, key] =
        ["cacert", "cert", "key"].map(|name| parameters.remove(name).map(PathBuf::from));
    if certificate.is_some() != key.is_some() {
        return Err("the parameters cert and key need each other; set both or neither".to_owned());
    }
    let uses_tls = matches!(scheme, "rediss" | "valkeys");
    if !uses_tls && (authorities.is_some() || key.is_some()) {
        return Err("the parameters cacert, cert and key need TLS; begin the scheme with rediss".to_owned());
    }
    Ok(uses_tls.then(|| TlsFiles { authorities, identity: certificate.zip(key) }))
}

fn decoded(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

fn invalid(why: &str) -> String {
    format!(
        "this is not a valid Redis URL, because {why}. Write redis://USER@HOST:PORT/DATABASE or \
         redis+sentinel://USER@HOST:PORT,HOST:PORT/NAME/DATABASE, and percent-encode special characters in a \
         password"
    )
}
