//! `dead-letters`: determines which dead letters the command line selects, and implements `discard`.

mod delete;
mod events;
mod list;
mod replay;

use oncesink::BadRecord;
use oncesink::config::SinkSection;
use oncesink::letters::{AcceptedRisks, DeadLetterFilter, DeadLetterStore, NEW};
use serde_json::json;

use super::{CommandContext, sink_error, store_result};
use crate::arguments::{DeadLetterFilterArgs, DeadLettersCommand, DiscardArgs};
use crate::exit::{CliError, Exit};
use crate::partition_selector;

pub(crate) async fn run(context: &CommandContext, command: &DeadLettersCommand) -> Result<Exit, CliError> {
    if let Some(events) = events::SelectedDeadEvents::named_by(context, command) {
        return events.run(command).await;
    }

    let (sink, selection) = match command {
        DeadLettersCommand::List { filter, reason, status, .. } => {
            filtered_selection(context, filter, reason.as_deref(), Some(status))?
        }
        DeadLettersCommand::Show { letter } => parse_selection(context, letter)?,
        DeadLettersCommand::Replay { filter, reason, .. } => {
            filtered_selection(context, filter, reason.as_deref(), Some(NEW))?
        }
        DeadLettersCommand::Discard(discard) => {
            filtered_selection(context, &discard.filter, code_and_text(discard)?.0, Some(NEW))?
        }
        DeadLettersCommand::Delete(delete) => {
            filtered_selection(context, &delete.filter, None, delete.status.as_deref())?
        }
    };

    let store = context.store(sink)?;
    let letters = store_result(sink, store.letters())?;
    let dead_letters = SelectedDeadLetters { context, sink, letters: &*letters, selection };
    dead_letters.require_known().await?;

    match command {
        DeadLettersCommand::List { limit, .. } => dead_letters.list(*limit as usize).await,
        DeadLettersCommand::Show { .. } => dead_letters.show().await,
        DeadLettersCommand::Replay { force, except_superseded, write_again, .. } => {
            let mut risks = AcceptedRisks::default();
            risks.force = *force;
            risks.except_superseded = *except_superseded;
            risks.write_again = *write_again;
            dead_letters.replay(risks).await
        }
        DeadLettersCommand::Discard(discard) => dead_letters.discard(code_and_text(discard)?.1).await,
        DeadLettersCommand::Delete(delete) => dead_letters.delete(delete).await,
    }
}

/// Returns the reason code that `--reason` selects, if any, and the explanation to record.
///
/// `--reason` is the explanation, as for `skip` and `reset`, unless `--why` supplies that. A reason code is
/// refused as an explanation: it was probably meant as a filter, and ignoring it would discard too much.
fn code_and_text(discard: &DiscardArgs) -> Result<(Option<&str>, &str), CliError> {
    let is_code = BadRecord::is_code;
    match (discard.reason.as_deref(), discard.why.as_deref()) {
        (Some(code), None) if is_code(code) => Err(CliError::configuration(format!(
            "--reason is an explanation, but {code} is a reason code. To discard the dead letters with \
             this code, use --code {code} --reason \"...\""
        ))),
        (Some(text), None) | (None, Some(text)) => Ok((None, text)),
        (Some(code), Some(text)) if is_code(code) && discard.filter.code.is_none() => Ok((Some(code), text)),
        _ => Err(CliError::configuration(
            "give one explanation with --reason, and select dead letters by reason code with --code",
        )),
    }
}

/// The dead letters of one sink that a command line selects.
struct SelectedDeadLetters<'c> {
    context: &'c CommandContext,
    sink: &'c SinkSection,
    letters: &'c dyn DeadLetterStore,
    selection: DeadLetterFilter,
}

impl SelectedDeadLetters<'_> {
    /// Refuses an unknown topic or offset, so that a typo does not look like an empty selection.
    async fn require_known(&self) -> Result<(), CliError> {
        for named in &self.selection.places {
            let why = match named {
                (topic, Some(partition), Some(offset)) => {
                    format!("{topic}/{partition}@{offset} is not a dead letter")
                }
                (topic, ..) if !partition_selector::reads(self.sink, topic) => {
                    format!("this sink does not read topic {topic}")
                }
                _ => continue,
            };
            let mut alone = DeadLetterFilter::default();
            alone.places.push(named.clone());
            if self.with_sink_context(self.letters.count(&alone).await)?.is_empty() {
                let name = &self.sink.name;
                let list = oncesink::command_hints::command(format_args!("dead-letters list {name}"));
                return Err(CliError::refused(format!(
                    "{name}: {why}. To list the dead letters, run: {list}"
                )));
            }
        }
        Ok(())
    }

    async fn discard(&self, why: &str) -> Result<Exit, CliError> {
        let (sink, count) =
            (&self.sink.name, self.with_sink_context(self.letters.discard(&self.selection, why).await)?);
        self.context
            .output
            .print(&json!({ "sink": sink, "discarded": count }), &format!("{sink}: {count} discarded"))?;
        Ok(Exit::Done)
    }

    fn with_sink_context<T>(&self, answer: Result<T, oncesink::Failure>) -> Result<T, CliError> {
        answer.map_err(|failure| sink_error(self.sink, failure))
    }
}

fn filtered_selection<'c>(
    context: &'c CommandContext,
    filter: &DeadLetterFilterArgs,
    code: Option<&str>,
    status: Option<&str>,
) -> Result<(&'c SinkSection, DeadLetterFilter), CliError> {
    let (sink, mut selection) = parse_selection(context, &filter.places)?;
    selection.reason = filter.code.as_deref().or(code).map(str::to_owned);
    selection.column.clone_from(&filter.column);
    selection.status = status.map(str::to_owned);
    Ok((sink, selection))
}

/// Parses `[SINK] PLACE...` into a selection. A partition may be followed by `@OFFSET`, as in the log.
fn parse_selection<'c>(
    context: &'c CommandContext,
    words: &[String],
) -> Result<(&'c SinkSection, DeadLetterFilter), CliError> {
    let split = |word: &String| match word.split_once('@') {
        None => Ok((word.clone(), None)),
        Some((place, offset)) => match offset.parse::<i64>() {
            Ok(offset @ 0..) if place.contains('/') => Ok((place.to_owned(), Some(offset))),
            _ => Err(invalid_dead_letter_error(word)),
        },
    };
    let (words, offsets): (Vec<String>, Vec<Option<i64>>) =
        words.iter().map(split).collect::<Result<_, _>>()?;
    let (sink, places) = partition_selector::parse_selectors(&words, &context.config)?;
    let offsets = offsets.into_iter().skip(words.len() - places.len());
    let mut selection = DeadLetterFilter::default();
    selection.places.extend(
        places.into_iter().zip(offsets).map(|(place, offset)| (place.topic, place.partition, offset)),
    );
    Ok((sink, selection))
}

fn invalid_dead_letter_error(what: &str) -> CliError {
    CliError::configuration(format!(
        "{what}: specify a dead letter as TOPIC/PARTITION@OFFSET, for example orders/3@18271"
    ))
}
