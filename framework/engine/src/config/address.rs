//! Handles server URLs whose password contains unescaped characters that would end that part of the URL.
//!
//! Invariant: whatever the URL looks like, no part of a password is shown or mistaken for a host, a database
//! or a parameter.

/// The fix for a URL that cannot be parsed.
pub const ESCAPING_FIX: &str = "in a user name or password, write ? as %3F, # as %23, / as %2F, % as %25 and @ as %40; or put the \
     password into the option \"password\", which needs no escaping";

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

/// Returns the scheme of a malformed URL and the text after its last `@`, or `None` if the URL is
/// well-formed. An unknown scheme is hidden, because it may be part of a password.
pub(crate) fn without_user(url: &str, is_scheme: impl Fn(&str) -> bool) -> Option<(&str, &str)> {
    let parameter = |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || "_-[].%".contains(c));
    if !is_cut(url, |name| !name.is_empty() && parameter(name)) {
        return None;
    }
    let (scheme, rest) = url.split_once("://")?;
    Some((if is_scheme(scheme) { scheme } else { "***" }, rest.rsplit_once('@')?.1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_ends_a_password_too_early_is_seen() {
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
