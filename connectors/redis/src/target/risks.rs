//! Explains how a server can lose data in a crash, or when its memory is full.

use oncesink_engine::entries::TargetCheck;

use super::integrity::FAILED_REWRITE;
use super::server::ServerInfo;

/// What decides the risks of a sink. A setting of the server is `None` if the user may not read it.
pub(super) struct RiskFactors<'r> {
    pub(super) info: &'r ServerInfo,
    pub(super) appendfsync: Option<String>,
    pub(super) no_sync_on_rewrite: Option<String>,
    pub(super) save: Option<String>,
    pub(super) load_truncated: Option<String>,
    /// Whether the user `default` may run the sink's commands, if that is known.
    pub(super) default_user_may_write: Option<bool>,
    pub(super) rewrites_aof: bool,
    /// The names of the operations that accumulate in keys with an expiry.
    pub(super) expiring: Option<String>,
}

impl RiskFactors<'_> {
    pub(super) fn explain(&self, check: &mut TargetCheck) {
        self.explain_crash(check);
        if self.info.has_append_only_file() {
            check.warnings.extend(self.torn_file_warning());
            check.warnings.extend(self.default_user_warning());
        }
        self.explain_expiry(check);
    }

    fn syncs_every_batch(&self) -> bool {
        self.info.has_append_only_file()
            && self.appendfsync.as_deref() == Some("always")
            && self.no_sync_on_rewrite.as_deref() != Some("yes")
    }

    fn explain_crash(&self, check: &mut TargetCheck) {
        const READ_AGAIN: &str = "together with their offsets. Their records are then read again, provided that \
             Kafka still has them";
        const ALL_LOST: &str = "a restart of the server loses the data together with the offsets, and only the \
             records that Kafka still has can be written again. Set appendonly yes to keep them";

        match (self.info.has_append_only_file(), self.appendfsync.as_deref(), self.save.as_deref()) {
            _ if self.syncs_every_batch() => {
                // Otherwise, the warning about that user says what a restart loses.
                if self.default_user_may_write != Some(false) {
                    let note = "append-only file with appendfsync always: a crash loses no committed batch";
                    check.notes.push(note.to_owned());
                }
            }
            (true, Some("always"), _) => check.notes.push(format!(
                "append-only file with no-appendfsync-on-rewrite yes: a crash during a rewrite or a snapshot can \
                 lose the latest batches {READ_AGAIN}"
            )),
            (true, appendfsync, _) => check.notes.push(format!(
                "append-only file with appendfsync {}: a crash can lose the latest batches {READ_AGAIN}",
                appendfsync.unwrap_or("unknown (the user may not run CONFIG GET)")
            )),
            (false, _, Some("")) => check.warnings.push(format!("no persistence: {ALL_LOST}")),
            (false, _, Some(_)) => check
                .notes
                .push(format!("snapshots only: a crash loses the batches since the last snapshot {READ_AGAIN}")),
            (false, _, None) => check.warnings.push(format!(
                "no append-only file, and the user may not run CONFIG GET to see whether there are snapshots. \
                 Without them, {ALL_LOST}"
            )),
        }
    }

    fn torn_file_warning(&self) -> Option<String> {
        let finding = match self.load_truncated.as_deref() {
            _ if self.rewrites_aof => return None,
            Some("no") => return None,
            Some(_) => "aof-load-truncated is yes",
            None => "aof-load-truncated may be yes (grant +config|get to have it checked)",
        };
        let advice: &str = if self.info.cannot_remove_fragment() {
            &format!("A rewrite prevents that, but {FAILED_REWRITE}")
        } else {
            "Set it to no and run BGREWRITEAOF once, or grant +bgrewriteaof and add rewrite_aof=true to url"
        };

        Some(format!(
            "{finding}: if a crash cuts off the append-only file within a batch, a later restart can apply a \
             part of that batch twice, and the sink then stops. {advice}"
        ))
    }

    fn default_user_warning(&self) -> Option<String> {
        let finding = match self.default_user_may_write {
            Some(true) => return None,
            Some(false) => "the user default may not write the sink's keys",
            None => "the user default might lack permissions (grant +acl|dryrun to have it checked)",
        };
        Some(format!(
            "{finding}: many server versions load the append-only file with the permissions of that user, so a \
             restart would drop batches, and the sink would stop. Add ~* &* +@all to the user default in the \
             server's configuration, where it can stay off"
        ))
    }

    fn explain_expiry(&self, check: &mut TargetCheck) {
        match (self.info.volatile_policy(), &self.expiring) {
            (Some(policy), Some(operations)) => check.warnings.push(format!(
                "maxmemory-policy is {policy}: a full server evicts the keys of {operations}, and the sink \
                 then stops. Remove the option expire, or set maxmemory-policy to noeviction"
            )),
            (Some(policy), None) => check.notes.push(format!(
                "maxmemory-policy is {policy}: the offsets are safe, but keys with an expiry can be evicted early"
            )),
            (None, _) => {}
        }
        if let Some(operations) = self.expiring.as_ref().filter(|_| !self.syncs_every_batch()) {
            check.warnings.push(format!(
                "a crash can restore the keys of {operations} with an earlier expiry. If that has passed, what \
                 they had accumulated is lost. Use an append-only file with appendfsync always, or make expire \
                 much longer than the age of the saved data and an outage together"
            ));
        }
    }
}
