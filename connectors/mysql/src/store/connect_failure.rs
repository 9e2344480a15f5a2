//! Explains why a connection could not be opened.

use oncesink_engine::internal::ca_file::ConnectError;
use oncesink_engine::{Class, Failure};
use sqlx::mysql::MySqlConnectOptions;

use super::encryption;
use crate::error_numbers::{
    ER_ACCESS_DENIED_ERROR, ER_ACCESS_DENIED_NO_PASSWORD_ERROR, ER_BAD_DB_ERROR, ER_DBACCESS_DENIED_ERROR,
    ER_HOST_NOT_PRIVILEGED, ER_PLUGIN_IS_NOT_LOADED, ER_SECURE_TRANSPORT_REQUIRED, ER_USER_IS_BLOCKED,
    MARIADB_ER_ACCOUNT_HAS_BEEN_LOCKED,
};

pub(super) const CHECK_ADDRESS: &str = "Check host and port in the target's url";
const SERVER_IS_UNREACHABLE: &str =
    "The server may be down. Check host and port in the target's url if it has never answered";

/// Converts a connection error to a failure that includes the fix. A TLS problem or an unusable file is
/// fatal, because retrying cannot fix it.
pub(super) async fn connect_failure(error: ConnectError, options: &MySqlConnectOptions) -> Failure {
    let ConnectError { error, refusal, .. } = error;
    if let Some(refusal) = refusal {
        return Failure::fatal(refusal);
    }
    if let Some(failure) = plugin_failure(&error) {
        return failure;
    }

    let unreachable = matches!(&error, sqlx::Error::Io(_));
    if matches!(&error, sqlx::Error::Tls(_) | sqlx::Error::Io(_))
        && let Some(cause) = encryption::cause(&error, options).await
    {
        return Failure::fatal(cause);
    }

    let number = super::classify::number(&error);
    let mut failure = Failure::from(error);
    if matches!(number, Some(ER_ACCESS_DENIED_ERROR | ER_ACCESS_DENIED_NO_PASSWORD_ERROR))
        && let Some(flaw) = encryption::flaw(options)
    {
        failure.message = format!("{}. {flaw}", failure.message);
        return failure;
    }

    // To hide which accounts exist, MySQL may challenge an unknown user with a plugin that is not loaded.
    if number == Some(ER_PLUGIN_IS_NOT_LOADED) {
        let user = options.get_username();
        failure.message = format!(
            "{}. Check the user in the target's url: the server has no account {user}, or the account's \
             authentication plugin is not loaded. To change the plugin, run: ALTER USER {user} IDENTIFIED \
             WITH caching_sha2_password BY ..",
            failure.message
        );
        return failure;
    }

    // At login, a denied database needs an operator. So does an account that MariaDB has blocked or locked.
    // MySQL uses the numbers of those two for other errors, but never at login.
    if matches!(
        number,
        Some(ER_DBACCESS_DENIED_ERROR | ER_USER_IS_BLOCKED | MARIADB_ER_ACCOUNT_HAS_BEEN_LOCKED)
    ) {
        failure.class = Class::Fatal;
    }

    if number == Some(ER_ACCESS_DENIED_ERROR)
        && let Some(way) = encryption::over_socket(options).await
    {
        failure.message = format!("{}. {way}", failure.message);
        return failure;
    }

    let Some(fix) = fix(number, unreachable, options) else { return failure };
    failure.message = format!("{}. {fix}", failure.message);
    failure
}

/// Returns the failure if the server asks for an authentication plugin that the driver does not use.
fn plugin_failure(error: &sqlx::Error) -> Option<Failure> {
    match error {
        sqlx::Error::Protocol(message) if message.contains("mysql_cleartext_plugin") => Some(Failure::fatal(
            "the server asks for a cleartext password, as it does for IAM tokens, LDAP and PAM. oncesink \
             sends one only to a verified server: add ssl-mode=VERIFY_IDENTITY and ssl-ca to the target's url",
        )),
        sqlx::Error::Protocol(message) if message.contains("unknown authentication plugin") => {
            Some(Failure::fatal(format!(
                "{message}. Use an account with caching_sha2_password or mysql_native_password, or make the \
                 server ask for mysql_clear_password"
            )))
        }
        _ => None,
    }
}

/// Returns the usual fix for an error at login, or for a server that is unreachable.
fn fix(number: Option<u16>, unreachable: bool, options: &MySqlConnectOptions) -> Option<&'static str> {
    let fix = match number {
        Some(ER_ACCESS_DENIED_ERROR | ER_ACCESS_DENIED_NO_PASSWORD_ERROR)
            if encryption::has_certificate(options) =>
        {
            "Check the user and the password in the target's url, or the option password; the account may \
             also require a different certificate than the one in ssl-cert"
        }
        Some(ER_ACCESS_DENIED_ERROR | ER_ACCESS_DENIED_NO_PASSWORD_ERROR) => {
            "Check the user and the password in the target's url, or the option password; an account may \
             also be restricted to a host, or require TLS or a certificate"
        }
        Some(ER_SECURE_TRANSPORT_REQUIRED) => {
            "The server requires TLS: add ssl-mode=VERIFY_IDENTITY to the target's url"
        }
        Some(ER_BAD_DB_ERROR) => "Create it, or name another in the target's url",
        Some(ER_HOST_NOT_PRIVILEGED) => "Create an account for this host, or connect from another",
        Some(ER_USER_IS_BLOCKED | MARIADB_ER_ACCOUNT_HAS_BEEN_LOCKED) => {
            "Unlock it: ALTER USER .. ACCOUNT UNLOCK"
        }
        None if unreachable => SERVER_IS_UNREACHABLE,
        _ => return None,
    };
    Some(fix)
}
