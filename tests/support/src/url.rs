//! Replaces the address, database, account or search path in a database URL.

/// Returns the byte range of `host:port`.
fn address_range(url: &str) -> std::ops::Range<usize> {
    let begin = url.find("://").expect("a URL with a scheme") + 3;
    let end = url[begin..].find(['/', '?']).map_or(url.len(), |at| begin + at);
    let begin = url[begin..end].rfind('@').map_or(begin, |at| begin + at + 1);
    begin..end
}

/// Returns the `host:port` of a URL.
pub fn address(url: &str) -> &str {
    &url[address_range(url)]
}

/// Returns the same URL with another `host:port`.
pub fn with_address(url: &str, address: &str) -> String {
    let mut changed = url.to_owned();
    changed.replace_range(address_range(url), address);
    changed
}

/// Returns the same URL with another database.
pub fn with_database(url: &str, name: &str) -> String {
    let mut changed = url.to_owned();
    let begin = address_range(url).end;
    let end = url[begin..].find('?').map_or(url.len(), |at| begin + at);
    changed.replace_range(begin..end, &format!("/{name}"));
    changed
}

/// Returns the same URL with another account. The name and the password are not escaped.
pub fn with_account(url: &str, name: &str, password: &str) -> String {
    let mut changed = url.to_owned();
    let begin = url.find("://").expect("a URL with a scheme") + 3;
    changed.replace_range(begin..address_range(url).start, &format!("{name}:{password}@"));
    changed
}

/// Returns the same URL with `schema` as the search path of every session.
pub(crate) fn with_search_path(url: &str, schema: &str) -> String {
    let join = if url.contains('?') { '&' } else { '?' };
    format!("{url}{join}options=-c%20search_path%3D{schema}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_address_is_changed() {
        let cases = [
            ("postgres://127.0.0.1:5432", "postgres://localhost:9"),
            (
                "postgres://u:p%40w@h:5432/db?options=-c%20a%3Db",
                "postgres://u:p%40w@localhost:9/db?options=-c%20a%3Db",
            ),
            ("postgres://u@[::1]:5432?x=a@b", "postgres://u@localhost:9?x=a@b"),
        ];
        for (url, wanted) in cases {
            assert_eq!(with_address(url, "localhost:9"), wanted);
        }
    }

    #[test]
    fn only_the_database_and_the_account_are_changed() {
        for url in ["mysql://root@h:1", "mysql://root@h:1/", "mysql://root@h:1/old"] {
            assert_eq!(with_database(url, "new"), "mysql://root@h:1/new");
        }
        assert_eq!(with_database("mysql://h:1/old?a=b", "new"), "mysql://h:1/new?a=b");
        for url in ["mysql://h:1/d?a=b", "mysql://root@h:1/d?a=b", "mysql://root:p@h:1/d?a=b"] {
            assert_eq!(with_account(url, "u", "p"), "mysql://u:p@h:1/d?a=b");
        }
    }
}
