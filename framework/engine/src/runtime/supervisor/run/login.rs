//! Keeps a running Kafka client authenticated. It reports a missing token, and replaces the client when its
//! secrets change.

use super::*;

impl<S: Store> Supervisor<S> {
    pub(super) fn watch_login(&mut self) {
        self.report_missing_token();
        if self.stopping.is_none() && self.session_end.is_none() && self.credentials.secrets.is_look_due() {
            self.check_secrets();
        }
    }

    fn report_missing_token(&mut self) {
        let lack = self.consumer.lack_of_token();
        let lacked = std::mem::replace(&mut self.credentials.lacks_token, lack.is_some());
        match lack {
            Some(why) => {
                self.live.raise_stall(StallScope::Sink, StallCause::Login, "token", &why, "; trying again")
            }
            None if lacked => self.live.clear_stall(&StallScope::Sink, StallCause::Login),
            None => {}
        }
    }

    fn check_secrets(&mut self) {
        let name = &self.settings.name;
        match self.settings.properties().and_then(|now| self.credentials.secrets.differ_from(&now)) {
            Ok(false) => {}
            Ok(true) => {
                tracing::info!(
                    "{name}: secrets or certificates of [kafka] have changed: creating a new client"
                );
                self.replace_client("login");
            }
            Err(flaw) => tracing::warn!("{name}: {flaw}; the Kafka client keeps its current credentials"),
        }
    }
}
