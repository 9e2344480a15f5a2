//! Explains why a connection could not be opened.

use oncesink_engine::internal::ca_file::ConnectError;
use oncesink_engine::{Class, Failure};
use sqlx::postgres::PgConnectOptions;

use super::encryption;

/// The messages of PgBouncer that retrying cannot fix, with their fixes. All have the same SQLSTATE.
const POOLER_REFUSALS: [(&str, &str); 5] = [
    (
        "statement pooling",
        "oncesink needs transactions: set the pooler's pool_mode to transaction or session",
    ),
    (
        "startup parameter",
        "Unset PGOPTIONS, and keep only settings of the form -c name=value in the url's options",
    ),
    ("authentication failed", CHECK_LOGIN),
    ("no such database", "Add it to the pooler's configuration, or name another in the target's url"),
    ("SSL required", "Add sslmode=verify-full to the target's url"),
];

const CHECK_LOGIN: &str = "Check the user and the password in the target's url, or the option password";

/// This replaces the driver's message, which can quote a character of the password.
const UNSUPPORTED_PASSWORD: &str = "the database driver cannot log in with this password, because it has a \
    character or a mix of writing directions that SASLprep (RFC 4013) forbids. Use a role whose password has only \
    printable ASCII characters. If you change this role's password instead, its other clients need the new one";

pub(super) const CHECK_ADDRESS: &str = "Check host and port in the target's url";
const SERVER_IS_UNREACHABLE: &str =
    "The server may be down. Check host and port in the target's url if it has never answered";

/// Converts a connection error to a failure that includes the fix. A TLS problem or an unusable file is
/// fatal, because retrying cannot fix it.
pub(super) async fn connect_failure(error: ConnectError, options: &PgConnectOptions) -> Failure {
    let ConnectError { error, refusal, .. } = error;
    if let Some(refusal) = refusal {
        return Failure::fatal(refusal);
    }

    if matches!(&error, sqlx::Error::Configuration(cause) if cause.to_string().contains("saslprep password"))
    {
        return Failure::fatal(UNSUPPORTED_PASSWORD);
    }

    let unreachable = matches!(&error, sqlx::Error::Io(_));
    if matches!(&error, sqlx::Error::Tls(_) | sqlx::Error::Io(_))
        && let Some(cause) = encryption::cause(&error, options).await
    {
        return Failure::fatal(cause);
    }

    // The server uses one SQLSTATE for several reasons, which only its own message tells apart.
    let server_message =
        error.as_database_error().map(|error| error.message().to_owned()).unwrap_or_default();
    let mut failure = Failure::from(error);
    let fix = match failure.sql_state.as_deref() {
        Some("28P01") if encryption::has_certificate(options) => {
            "Check the user and the password in the target's url, or the option password; the server may \
             also compare the role with the name in the certificate in sslcert"
        }
        Some("28P01") => CHECK_LOGIN,
        Some("28000") if server_message.contains("no encryption") => {
            "The server may require TLS: add sslmode=verify-full to the target's url, or allow this user in \
             the server's pg_hba.conf"
        }
        Some("28000") if server_message.contains("certificate") => {
            "Add sslcert and sslkey to the target's url; the name in the certificate must be the role's, or \
             mapped to it by the server"
        }
        Some("28000") => "Check the user in the target's url, and the server's pg_hba.conf",
        Some("08P01") => {
            let known = POOLER_REFUSALS.iter().find(|(text, _)| server_message.contains(text));
            let Some((_, fix)) = known else { return failure };
            failure.class = Class::Fatal;
            fix
        }
        Some("3D000") => "Create it, or name another in the target's url",
        Some("42501") if server_message.contains("parameter") => {
            "Remove the setting from the url's options, or GRANT SET ON PARAMETER .. TO the role"
        }
        Some("42501") => "GRANT CONNECT ON DATABASE .. TO the role",
        None if unreachable => SERVER_IS_UNREACHABLE,
        _ => return failure,
    };
    failure.message = format!("{}. {fix}", failure.message);
    failure
}
