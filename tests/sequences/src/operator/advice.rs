//! Follows the advice of the product, and so checks that every refusal leads somewhere.
//!
//! The operator tries the printed commands in their order, and those that may write a record again last.
//! Apart from the phrases in this file, the operator knows nothing about the messages.

use std::collections::VecDeque;

use super::command::{Command, Output};
use super::{Operator, time};
use crate::journal::Failure;

/// The phrases with which a refusal names something that must change outside oncesink.
const OUTSIDE_CAUSES: &[&str] = &[
    MIRROR_IS_BEHIND,
    "exactly.once.source.support=enabled",
    "message.timestamp.type=CreateTime",
    "Let the sink catch up in the old cluster",
    "Let the sink write a new record from the old cluster",
    "let the sink write a new record of this partition from the old cluster",
    "Mirror that topic to this cluster",
    "Make sure that only the mirror writes to it",
    "Stop the producers for the move",
    "Run status with the old configuration",
    "Run the sink with the old configuration first",
    "set the option table so that the copy fills the same table",
];
const MIRROR_IS_BEHIND: &str = "Wait until the mirror has caught up";
/// This follows the name of a copy in which repetition is unavoidable.
const HAS_APPEND_TIMES: &str = "has message.timestamp.type=LogAppendTime";
const PENDING_LETTERS: &str = "has pending dead letters";

/// How an attempt has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome {
    Done,
    /// The product has named something outside oncesink that must change first.
    Waiting,
}

impl Operator<'_> {
    /// Runs the sink, and follows its advice until it has reached the end of its topics.
    pub(crate) async fn catch_up(&mut self) -> Result<Outcome, Failure> {
        let mut followed = Vec::new();
        loop {
            let output = self.execute(&Command::new("run --until-end")).await?;
            if output.code == 0 {
                return Ok(Outcome::Done);
            }

            let mut advice = output.commands();
            if advice.iter().any(|command| command.name() == "skip") {
                advice = self.choose_for_bad_record().await?;
            } else if followed.iter().filter(|earlier| **earlier == advice).count() >= 3 {
                return Err(Failure::Progress(format!("the advice goes in a circle:\n{}", output.text)));
            } else {
                followed.push(advice.clone());
                if self.has_new_tables {
                    // No table was renamed. The manual says how to reload the empty ones.
                    advice = advice.iter().map(|command| command.replace("stored", "earliest")).collect();
                }
                if self.random.chance(20) {
                    advice.reverse();
                }
            }

            if self.follow(advice, &output.text).await? == Outcome::Waiting {
                return Ok(Outcome::Waiting);
            }
        }
    }

    /// Picks one of the ways past a bad record. Unlike the log, `status` has them in a fixed order.
    async fn choose_for_bad_record(&mut self) -> Result<Vec<Command>, Failure> {
        let mut commands = self.execute(&Command::new("status")).await?.commands();
        commands.retain(|command| ["skip", "resume"].contains(&command.name()));
        self.random.shuffle(&mut commands);
        commands.truncate(1);

        if commands.iter().any(|command| command.name() == "resume" && !command.has("--dead-letter")) {
            self.journal.note("add a column");
            self.tables.add_column().await;
        }
        Ok(commands)
    }

    /// Tries commands, and then those that their refusals suggest, until one succeeds. `message` is the text
    /// that has suggested the first ones.
    pub(super) async fn follow(&mut self, commands: Vec<Command>, message: &str) -> Result<Outcome, Failure> {
        let mut candidates = VecDeque::from(commands);
        let mut tried = Vec::new();
        let mut messages = message.to_owned();

        loop {
            candidates.make_contiguous().sort_by_key(|command| self.is_last_resort(command));
            let is_waiting = OUTSIDE_CAUSES.iter().any(|cause| messages.contains(cause));
            let Some(command) = candidates.pop_front() else {
                if is_waiting {
                    return Ok(Outcome::Waiting);
                }
                if messages.contains("Without a reset, the sink continues") {
                    return Ok(Outcome::Done);
                }
                return Err(Failure::Progress(format!("no advice is left after:\n{}", messages.trim())));
            };

            let command = self.fill_in(&command);
            let would_rather_wait = is_waiting && self.is_last_resort(&command) && self.random.chance(70);
            if tried.contains(&command) || !self.is_acceptable(&command, &messages) || would_rather_wait {
                continue;
            }

            let output = self.execute_when_ready(&command).await?;
            if output.code == 0 {
                self.run_next_commands(&output).await?;
                return Ok(Outcome::Done);
            }
            candidates.extend(self.alternatives(&command, &output));
            messages += &format!("\n{}", output.text);
            tried.push(command);
        }
    }

    /// Runs a command. If it must wait for the mirror or for dead letters, sees to that and runs it again.
    async fn execute_when_ready(&mut self, command: &Command) -> Result<Output, Failure> {
        let mut output = self.execute(command).await?;
        if output.code != 0 && output.text.contains(MIRROR_IS_BEHIND) && self.random.chance(70) {
            self.journal.note("the mirror catches up");
            self.world.mirror(100).await;
            output = self.execute(command).await?;
        }
        if output.code != 0 && output.text.contains(PENDING_LETTERS) {
            self.clear_letters().await?;
            output = self.execute(command).await?;
        }
        Ok(output)
    }

    /// Runs the commands that a successful command has printed, where their conditions hold.
    async fn run_next_commands(&mut self, output: &Output) -> Result<(), Failure> {
        for command in output.commands() {
            if command.name() == "dedupe" && self.has_new_tables {
                self.execute(&command).await?;
            }

            let command = self.fill_in(&command);
            let topics = self.topics_in(self.cluster);
            let exists =
                command.places().last().is_some_and(|place| topics.iter().any(|topic| topic == place));
            if command.name() == "reset" && exists && self.is_acceptable(&command, &output.text) {
                Box::pin(self.follow(vec![command], "")).await?;
            }
        }
        Ok(())
    }

    /// Returns the commands that a refusal prints or describes.
    fn alternatives(&self, refused: &Command, output: &Output) -> Vec<Command> {
        let mut commands = output.commands();
        if output.text.contains("Run the command without --from") {
            commands.push(refused.without("--from"));
        }
        if output.text.contains("Run the command without --same-offsets") {
            commands.push(refused.without("--same-offsets"));
        }
        if output.offers("--write-again") && !refused.has("--write-again") {
            commands.push(refused.with("--write-again"));
        }

        if output.text.contains("with --old-topic") || output.text.contains("Name the copy after the sink") {
            let sink = self.scenario.sink_name();
            for copy in self.world.logs_in(self.cluster) {
                if let Some(original) = self.world.log(copy.id.counterpart()) {
                    commands.push(Command::new(&format!(
                        "reset {sink} {} --old-topic {} --to copy --from OLD_CONFIG --reason ...",
                        copy.name, original.name
                    )));
                }
            }
        }
        commands
    }

    /// Replaces the placeholders of a printed command.
    fn fill_in(&self, command: &Command) -> Command {
        let command = command.replace("TIME", &time::format(self.world.beginning));
        if self.world.lost_cluster.is_some() {
            command.without("--from")
        } else {
            command.replace("OLD_CONFIG", "old.toml")
        }
    }

    /// Returns whether a command gives consent, or starts over in a topic that has not only new records.
    fn is_last_resort(&self, command: &Command) -> bool {
        command.has("--write-again")
            || (command.value("--to") == Some("earliest") && self.has_unmoved_copies())
    }

    /// Returns whether a topic in this cluster has or will get records that the sink has read in the other
    /// one.
    fn has_unmoved_copies(&self) -> bool {
        self.world.logs_in(self.cluster).any(|log| self.reference.is_unmoved_copy(&self.world, log))
    }

    /// Returns whether a command changes something, and what it claims is true.
    fn is_acceptable(&self, command: &Command, messages: &str) -> bool {
        let named = command.places().last().and_then(|topic| self.world.log_named(self.cluster, topic));
        if let Some(old_topic) = command.value("--old-topic") {
            let original = named.and_then(|copy| self.world.log(copy.id.counterpart()));
            if original.is_none_or(|original| original.name != old_topic) {
                return false;
            }
        }
        if command.has("--same-offsets") && !self.has_same_offsets() {
            return false;
        }

        let is_repetition_unavoidable =
            named.is_some_and(|copy| messages.contains(&format!(": {} {HAS_APPEND_TIMES}", copy.name)));
        match command.value("--to") {
            Some("stored") => !self.has_new_tables && self.has_records_of_other_program != Some(true),
            Some(offset)
                if offset.parse::<i64>().is_ok() && self.has_records_of_other_program == Some(false) =>
            {
                false
            }
            // This claims that the records are new. Writing them all twice is no way out of a refusal.
            Some("earliest") if command.has("--write-again") && !is_repetition_unavoidable => {
                self.has_new_tables
                    || (!self.has_unmoved_copies()
                        && named.is_none_or(|log| self.reference.has_only_new_records(log)))
            }
            _ => ["reset", "resume", "skip"].contains(&command.name()),
        }
    }

    /// Returns whether every record has the same offset in both clusters.
    pub(super) fn has_same_offsets(&self) -> bool {
        self.world.logs_in(self.cluster).all(|copy| {
            self.world.log(copy.id.counterpart()).is_none_or(|original| original.has_offsets_of(copy))
        })
    }
}
