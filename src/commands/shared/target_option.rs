//! Converts `--target` into the `target` option of the configuration file, which must not contain the
//! password.

use oncesink::Failure;
use oncesink::config::Secret;
use oncesink::internal::config::address::UrlParts;
use oncesink::internal::offline::toml_string;
use oncesink::internal::time_zone::DatabaseZone;
use percent_encoding::percent_decode_str;

use crate::exit::CliError;
use crate::registry::ConnectorRegistry;

/// The environment variable that the generated file refers to instead of a password.
pub(crate) const PASSWORD: &str = "DATABASE_PASSWORD";

/// The TOML value of a sink's `target` option, with and without the password.
pub(crate) struct TargetOption {
    /// The value with the URL as it was given, which this process uses.
    pub(crate) given: String,
    /// The value without the password, which is written to the file.
    pub(crate) written: String,
}

impl TargetOption {
    pub(crate) fn from_url(url: &str, registry: &ConnectorRegistry) -> Result<Self, CliError> {
        let wrong = |why: String| CliError::configuration(format!("--target: {why}"));
        let resolved = Secret::parse(url).map_err(wrong)?;
        let scheme = resolved.expose().split(':').next().unwrap_or_default();
        let kind = registry.table_kinds().find(|kind| kind.schemes.contains(&scheme)).ok_or_else(|| {
            wrong(format!(
                "write a URL like {}, because this command supports only these databases",
                registry.table_kinds().map(|kind| kind.example).collect::<Vec<_>>().join(" or ")
            ))
        })?;
        // Validate the URL first, because the password can be located reliably only in a valid URL.
        (kind.check_url)(resolved.expose()).map_err(wrong)?;
        let keys =
            |url: &str, more: &str| format!("{{ kind = {:?}, url = {}{more} }}", kind.name, toml_string(url));
        let bare = if kind.is_file(scheme) { url.to_owned() } else { without_password(url) };
        let password =
            if bare == url { String::new() } else { format!(", password = \"${{env:{PASSWORD}}}\"") };
        Ok(Self { given: keys(url, ""), written: keys(&bare, &password) })
    }

    pub(crate) fn set_replica_mode(&mut self) {
        self.add("replica = true");
    }

    /// Gives the sink the time zone of the database if that is known, and returns a hint for the user.
    pub(crate) fn set_time_zone(&mut self, found: Result<Option<DatabaseZone>, Failure>) -> Option<String> {
        let zone = match found {
            Ok(zone) => zone?,
            Err(failure) => {
                return Some(format!(
                    "if the database does not use UTC, add session_time_zone to the target. Its time zone could \
                     not be read: {failure}"
                ));
            }
        };
        let Some(option) = &zone.option else {
            return Some(format!(
                "{}, which matters to defaults and triggers. {}",
                zone.describe(),
                zone.advice(false)
            ));
        };
        let option = format!("session_time_zone = {}", toml_string(option.name()));
        self.add(&option);
        Some(format!(
            "the target has {option}, so that defaults and triggers use the database's time zone. If your \
             application stores UTC, as Rails and Prisma do, change it to \"UTC\". To store the times of records as \
             local times too, set zone in the table mapping"
        ))
    }

    fn add(&mut self, option: &str) {
        for table in [&mut self.given, &mut self.written] {
            table.insert_str(table.len() - " }".len(), &format!(", {option}"));
        }
    }
}

/// Removes the password from a URL, where it can follow the user name or be a query parameter. A `${env:...}`
/// or `${file:...}` reference is kept.
pub(crate) fn without_password(url: &str) -> String {
    let is_secret = |text: &str| {
        !((text.starts_with("${env:") || text.starts_with("${file:"))
            && text.find('}') == Some(text.len() - 1))
    };
    let url = match UrlParts::split_template(url) {
        Some(mut parts) => {
            parts.password = parts.password.filter(|password| !is_secret(password));
            parts.join()
        }
        None => url.to_owned(),
    };
    // A query can also follow a reference that contains the scheme.
    let Some((address, query)) = url.split_once('?') else { return url };
    let is_password = |pair: &str| {
        pair.split_once('=')
            .is_some_and(|(name, value)| percent_decode_str(name).eq(*b"password") && is_secret(value))
    };
    let pairs: Vec<&str> = query.split('&').filter(|pair| !is_password(pair)).collect();
    if pairs.is_empty() { address.to_owned() } else { format!("{address}?{}", pairs.join("&")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn password_is_removed_from_any_part_of_a_url() {
        for (url, bare) in [
            (
                "postgres://app:a:b@c@db:5432/shop?sslmode=require",
                "postgres://app@db:5432/shop?sslmode=require",
            ),
            ("mysql://${file:/run/usér?}:x@db/${file:/a@b}", "mysql://${file:/run/usér?}@db/${file:/a@b}"),
            ("mysql://app:x${file:/run/db}@db/shop", "mysql://app@db/shop"),
            ("mysql://app:$${env:x@db/${env:NAME}", "mysql://app@db/${env:NAME}"),
            ("${env:URL}?password=x", "${env:URL}"),
            ("postgres://db/shop?password=x", "postgres://db/shop"),
            ("postgres://db/shop?pass%77ord=x&user=a@b", "postgres://db/shop?user=a@b"),
            ("mysql://${env:USER}:x${env:Y}@db/shop", "mysql://${env:USER}@db/shop"),
        ] {
            assert_eq!(without_password(url), bare);
        }
        for url in ["${env:URL}", "mysql://app:${file:/run/db}@db/shop", "postgres://app@[::1]:5432/shop?"] {
            assert_eq!(without_password(url), url);
        }
    }
}
