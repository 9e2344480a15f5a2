//! Replica mode, in which the server fires no ordinary triggers. Foreign keys are triggers too.
//!
//! Invariant: the setting ends with its transaction, so no other client of a pooler inherits it.

use oncesink_engine::Failure;

use super::names::quote;
use super::session::Session;

/// Setting the parameter needs a privilege even if it has this value already. Before Postgres 15, an ordinary
/// role can only get the value as its default.
const ENTER: &str = "; DO $$ BEGIN IF current_setting('session_replication_role') <> 'replica' THEN
    SET LOCAL session_replication_role = replica; END IF; END $$";

impl Session {
    /// Returns the SQL that applies the store's mode to a transaction. It is empty or begins with a semicolon.
    pub(super) fn replica_setting(&self) -> &'static str {
        if self.is_replica { ENTER } else { "" }
    }

    /// Adds the fix if the server has refused [`Self::replica_setting`].
    pub(super) fn explain_replica_refusal(&self, mut failure: Failure) -> Failure {
        if self.is_replica && failure.sql_state.as_deref() == Some("42501") {
            let role = quote(&self.role);
            failure.message += &format!(
                ". For replica = true, a superuser must run GRANT SET ON PARAMETER session_replication_role TO \
                 {role}, or before Postgres 15, ALTER ROLE {role} SET session_replication_role = replica"
            );
        }
        failure
    }
}
