//! `dead-letters delete`: removes replayed and discarded dead letters, in small transactions.

use std::collections::BTreeSet;

use oncesink::Failure;
use oncesink::letters::{EVERY_OFFSET, NEW};
use oncesink::position::after;
use serde_json::json;

use super::SelectedDeadLetters;
use crate::arguments::DeleteArgs;
use crate::commands::sink_error;
use crate::exit::{CliError, Exit};
use crate::output::now_ms;

/// The most dead letters that one transaction deletes.
const PAGE: usize = 1000;

#[derive(Default)]
struct DeletionCounts {
    deleted: u64,
    /// The selected dead letters that are kept because they are pending.
    pending: usize,
}

impl SelectedDeadLetters<'_> {
    pub(super) async fn delete(&self, arguments: &DeleteArgs) -> Result<Exit, CliError> {
        let mut counts = DeletionCounts::default();
        let result = self.delete_pages(arguments, &mut counts).await;
        let (sink, DeletionCounts { deleted, pending }) = (&self.sink.name, counts);
        if let Err(failure) = result {
            let error = sink_error(self.sink, failure);
            if deleted == 0 || arguments.dry_run {
                return Err(error);
            }
            let message = format!(
                "{error}; at least {deleted} deleted before the error. Fix the cause and run the same command again"
            );
            return Err(CliError::new(Exit::Fatal, message));
        }

        let mut text =
            format!("{sink}: {deleted} {}", if arguments.dry_run { "would be deleted" } else { "deleted" });
        if pending > 0 {
            text += &format!(
                ", {pending} kept. A dead letter with the status new must be replayed or discarded first"
            );
        }

        let result =
            json!({ "sink": sink, "deleted": deleted, "pending": pending, "dry_run": arguments.dry_run });
        self.context.output.print(&result, &text)?;
        Ok(Exit::Done)
    }

    async fn delete_pages(&self, arguments: &DeleteArgs, counts: &mut DeletionCounts) -> Result<(), Failure> {
        let age = arguments.older_than.map(|age| i64::try_from(age.as_millis()).unwrap_or(i64::MAX));
        let newest = age.map_or(i64::MAX, |age| now_ms().saturating_sub(age));
        let places = BTreeSet::from_iter(
            self.letters.count(&self.selection).await?.into_iter().map(|count| count.place),
        );

        for place in places {
            let mut within = EVERY_OFFSET;
            while within.from < within.to {
                let mut page = self.letters.list(&self.selection, &place, within, PAGE).await?;
                within.from = page.get(PAGE - 1).map_or(within.to, |last| after(last.offset));
                page.retain(|letter| letter.last_seen <= newest);

                let offsets = Vec::from_iter(
                    page.iter().filter(|letter| letter.status != NEW).map(|letter| letter.offset),
                );
                counts.pending += page.len() - offsets.len();
                counts.deleted += match &arguments.reason {
                    Some(why) if !arguments.dry_run && !offsets.is_empty() => {
                        self.letters.delete(&place, &offsets, why).await?
                    }
                    _ => offsets.len() as u64,
                };
            }
        }
        Ok(())
    }
}
