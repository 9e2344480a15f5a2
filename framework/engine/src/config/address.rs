//! Splits server URLs into their parts, and recognizes a password with unescaped characters that would end its
//! part too early.
//!
//! Invariant: whatever the URL looks like, no part of a password is shown or mistaken for a host, a database
//! or a parameter.

use percent_encoding::percent_decode_str;

/// The fix for a URL that cannot be parsed.
pub const ESCAPING_FIX: &str = "in a user name or password, write ? as %3F, # as %23, / as %2F, % as %25 and @ as %40; or put the \
     password into the option \"password\", which needs no escaping";

/// The parts of `scheme://login@host,host/path?query`, none of which is decoded. The type implements neither
/// `Debug` nor `Display`, because it may hold a password.
#[derive(Clone, Copy)]
#[non_exhaustive]
#[allow(missing_docs)]
pub struct UrlParts<'u> {
    pub scheme: &'u str,
    pub user: Option<&'u str>,
    /// The password that follows the user name.
    pub password: Option<&'u str>,
    /// The hosts with their ports, separated by commas.
    pub hosts: &'u str,
    /// The text between the hosts and the query, including its slash.
    pub path: &'u str,
    pub query: Option<&'u str>,
}

impl<'u> UrlParts<'u> {
    /// Splits a URL as the drivers do. Returns `None` if it has no `://`.
    pub fn split(url: &'u str) -> Option<Self> {
        Self::split_like(url, url)
    }

    /// Splits a URL whose `${env:...}` and `${file:...}` references are not resolved yet. A character inside
    /// a reference is not a delimiter.
    pub fn split_template(url: &'u str) -> Option<Self> {
        let mut masked = url.to_owned();
        for (start, _) in url.match_indices("${env:").chain(url.match_indices("${file:")) {
            let is_escaped = url[..start].ends_with('$');
            if !is_escaped && let Some(length) = url[start..].find('}') {
                masked.replace_range(start..start + length, &"_".repeat(length));
            }
        }
        Self::split_like(url, &masked)
    }

    /// Splits `url` at the delimiters of `pattern`, which has the same length.
    fn split_like(url: &'u str, pattern: &str) -> Option<Self> {
        let scheme_end = pattern.find("://")?;
        let start = scheme_end + "://".len();
        let first =
            |delimiters: &[char]| pattern[start..].find(delimiters).map_or(url.len(), |at| start + at);
        let hosts_end = first(&['/', '?', '#']);
        let path_end = first(&['?']);
        let colon = first(&[':']);
        let login_end = pattern[start..hosts_end].rfind('@').map(|at| start + at);
        Some(Self {
            scheme: &url[..scheme_end],
            user: login_end.map(|end| &url[start..end.min(colon)]),
            password: login_end.filter(|end| colon < *end).map(|end| &url[colon + 1..end]),
            hosts: &url[login_end.map_or(start, |end| end + 1)..hosts_end],
            path: &url[hosts_end..path_end],
            query: url[path_end..].strip_prefix('?'),
        })
    }

    /// Returns one URL for each host, in order. Each includes the password.
    pub fn url_for_each_host(&self) -> Vec<String> {
        self.hosts.split(',').map(|hosts| Self { hosts, ..*self }.join()).collect()
    }

    /// Returns the URL without its login, query and fragment.
    pub(crate) fn location(&self) -> String {
        format!("{}://{}{}", self.scheme, self.hosts, split_off(self.path, '#').0)
    }

    /// Puts the URL together again, including its password.
    pub fn join(&self) -> String {
        let login = match (self.user, self.password) {
            (Some(user), Some(password)) => format!("{user}:{password}@"),
            (Some(user), None) => format!("{user}@"),
            (None, _) => String::new(),
        };
        let query = self.query.map(|query| format!("?{query}")).unwrap_or_default();
        format!("{}://{login}{}{}{query}", self.scheme, self.hosts, self.path)
    }

    /// Returns the decoded value of the last parameter with this name.
    pub fn parameter(&self, name: &str) -> Option<String> {
        parameters(self.query?).into_iter().rev().find_map(|(other, value)| (other == name).then_some(value))
    }
}

fn split_off(text: &str, delimiter: char) -> (&str, Option<&str>) {
    text.split_once(delimiter).map_or((text, None), |(before, after)| (before, Some(after)))
}

fn decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

/// Returns the names and values in the query of a URL, decoded as the drivers decode them.
pub fn parameters(query: &str) -> Vec<(String, String)> {
    // Like the drivers, ignore the fragment and the line break that ends a file.
    let query = split_off(query, '#').0.trim_end().replace('+', " ");
    let pairs = query.split('&').filter(|pair| !pair.is_empty()).map(|pair| split_off(pair, '='));
    pairs.map(|(name, value)| (decode(name), decode(value.unwrap_or_default()))).collect()
}

/// Returns the part of a URL after the user and host, such as the database and the parameters.
fn tail(url: &str) -> &str {
    let Some((_, rest)) = url.split_once("://") else { return "" };
    rest.find(['/', '?', '#']).map_or("", |end| &rest[end..])
}

/// Returns whether a URL has an `@` after the point where its user information must end. That means that a
/// user name or password contains an unescaped delimiter. `takes` recognizes the valid parameters, whose
/// values may contain an `@`.
pub fn is_cut(url: &str, takes: impl Fn(&str) -> bool) -> bool {
    let tail = tail(url);
    let Some(last) = tail.rfind('@') else { return false };
    let Some((path, query)) = tail.split_once('?') else { return true };
    if path.contains(['@', '#']) || tail[..last].contains('#') {
        return true;
    }
    let mut begin = path.len() + 1;
    query.split('&').any(|pair| {
        let is_before = begin <= last;
        begin += pair.len() + 1;
        let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
        // A file path may contain anything. In another value, a `/` after the `@` looks like
        // `user@host/database`.
        let ends_well =
            value.starts_with('/') || value.rsplit_once('@').is_none_or(|(_, rest)| !rest.contains('/'));
        is_before && !(takes(name) && ends_well)
    })
}

/// Returns a malformed URL without the text between its scheme and its last `@`, or `None` if the URL is
/// well-formed. An unknown scheme is hidden, because it may be part of a password.
pub(crate) fn without_user(url: &str, is_scheme: impl Fn(&str) -> bool) -> Option<String> {
    let parameter = |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || "_-[].%".contains(c));
    if !is_cut(url, |name| !name.is_empty() && parameter(name)) {
        return None;
    }
    let (scheme, rest) = url.split_once("://")?;
    let scheme = if is_scheme(scheme) { scheme } else { "***" };
    Some(format!("{scheme}://{}", rest.rsplit_once('@')?.1))
}

/// Returns whether a URL has a password, either after its user name or as a parameter.
pub fn has_password(url: &str) -> bool {
    UrlParts::split(url)
        .is_some_and(|parts| parts.password.is_some() || parts.parameter("password").is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_is_joined_as_it_was_split_and_its_password_is_found_in_either_place() {
        for (url, hosts, password) in [
            ("postgres://u:a,b:c@d%2B+@h1,[::1]:5433/d?sslmode=require", "h1,[::1]:5433", Some("a,b:c@d++")),
            ("postgres://u@h/d?user=a@b&pass%77ord=a+b", "h", Some("a b")),
            ("postgres://h:5432?", "h:5432", None),
            ("postgres:///d#x", "", None),
        ] {
            let parts = UrlParts::split(url).unwrap();
            assert_eq!(parts.join(), url);
            let found = parts.parameter("password").or(parts.password.map(decode));
            assert_eq!((parts.hosts, found.as_deref()), (hosts, password));
        }
    }

    #[test]
    fn a_location_has_no_login_query_or_fragment() {
        for url in ["redis://:a@b@h,i/0", "redis://h,i/0?password=a@b", "redis://u:@h,i/0#a?b"] {
            assert_eq!(UrlParts::split(url).unwrap().location(), "redis://h,i/0");
        }
    }

    #[test]
    fn unescaped_delimiter_in_a_password_is_detected() {
        let takes = |name: &str| ["user", "sslmode", "sslrootcert"].contains(&name);
        for url in [
            "postgres://app:Wint3r?Sun-and-Rain@localhost/shop",
            "postgres://app:1234/Sun-and-Rain@localhost/shop",
            "postgres://app:1234#Sun-and-Rain@localhost/shop",
            "postgres://app:x@y/Sun@localhost/shop",
            "postgres://app:x@y?Sun@localhost/shop?sslmode=require",
            "postgres://app:1?sslmode=Sun@localhost/shop",
            "postgres://app:1?sslmode=Sun&x@localhost",
            "postgres://app:1?Sun&user=x@localhost",
            "postgres://Sun?@localhost",
        ] {
            assert!(is_cut(url, takes), "{url}");
        }
        for url in [
            "postgres://app:x@y@localhost/shop?sslmode=require",
            "postgres://localhost/shop?user=app@corp&sslmode=require",
            "postgres://app@localhost/shop?sslrootcert=/etc/ca@2/ca.pem",
            "postgres://app@localhost?sslmod=require",
            "postgres://localhost",
            "app:x@localhost",
        ] {
            assert!(!is_cut(url, takes), "{url}");
        }
    }
}
