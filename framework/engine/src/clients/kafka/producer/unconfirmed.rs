//! Logs a commit that the brokers have not confirmed, with the last record in each of its partitions.
//!
//! The outcome is checked automatically where the topics can be read. Otherwise this log line is the only
//! record of which records belonged together.

use crate::clients::kafka::receipt::TransactionReceipt;
use crate::util::names;

/// Logs when it is dropped, because a caller may stop waiting for the answer.
pub(super) struct UnconfirmedCommit(TransactionReceipt);

impl UnconfirmedCommit {
    pub(super) fn new(receipt: TransactionReceipt) -> Self {
        Self(receipt)
    }

    pub(super) fn disarm(mut self) {
        self.0.clear();
    }
}

impl Drop for UnconfirmedCommit {
    fn drop(&mut self) {
        let last: Vec<String> = self.0.iter().map(|(place, end)| format!("{place}@{}", end - 1)).collect();
        if !last.is_empty() {
            tracing::warn!(
                "Kafka has not confirmed the transaction that ends with {}. Its outcome is looked up before \
                 anything is sent again",
                names::list(&last)
            );
        }
    }
}
