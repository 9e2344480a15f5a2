//! What the operator does with dead letters.

use serde_json::Value;

use super::Operator;
use super::command::Command;
use crate::journal::Failure;
use crate::tables::Letter;

impl Operator<'_> {
    /// Adds the missing column and replays the dead letters. Of those that are left, some are forced, some
    /// are discarded, and some stay pending.
    pub(super) async fn replay_letters(&mut self) -> Result<(), Failure> {
        let mut doubtful = Vec::new();
        for (letter, obstacle) in self.replay_all().await? {
            // A careless reset can leave a dead letter behind in the other cluster.
            let origin = self.world.records[letter.number].origin;
            let log = self.world.log_named(self.cluster, &letter.topic);
            if let Some(log) = log.filter(|log| log.id.origin == origin) {
                self.reference.check_obstacle(&self.world, log, &letter, &obstacle)?;
            }
            if ["log_gone", "maybe_superseded"].contains(&&*obstacle) {
                doubtful.push(letter);
            }
        }

        if !doubtful.is_empty() && self.random.chance(70) {
            self.force(&doubtful).await?;
        }
        let topics = self.topics_in(self.cluster);
        for letter in self.tables.pending_letters().await {
            if topics.contains(&letter.topic) && self.random.chance(60) {
                self.discard(&letter).await?;
            }
        }
        Ok(())
    }

    /// Writes the dead letters that are not known to be superseded, with the command that a replay prints.
    async fn force(&mut self, doubtful: &[Letter]) -> Result<(), Failure> {
        let output = self.execute(&Command::new("dead-letters replay")).await?;
        let Some(command) = output.commands().into_iter().find(|command| command.has("--force")) else {
            return Err(Failure::Progress(format!(
                "no command writes only the doubtful ones:\n{}",
                output.text
            )));
        };

        for letter in doubtful {
            self.reference.force(letter.number);
        }
        self.execute(&command).await.map(drop)
    }

    /// Replays or discards every pending dead letter, as a reset to another log demands.
    pub(super) async fn clear_letters(&mut self) -> Result<(), Failure> {
        // The refusal asks for the configuration that has saved them.
        let cluster = self.cluster;
        for saved_in in [cluster.other(), cluster] {
            self.cluster = saved_in;
            if self.world.lost_cluster != Some(saved_in) && self.reference.has_position_in(saved_in) {
                self.journal.note(&format!("with the configuration for {saved_in}:"));
                self.replay_all().await?;
            }
        }

        let left = self.tables.pending_letters().await;
        if left.is_empty() {
            return Ok(());
        }
        let discard = Command::new("dead-letters discard --reason ...");
        self.execute(&discard).await?;
        if !self.tables.pending_letters().await.is_empty() {
            self.cluster = cluster.other();
            self.execute(&discard).await?;
            self.cluster = cluster;
        }
        for letter in left {
            self.reference.reject(letter.number);
        }
        Ok(())
    }

    /// Returns the dead letters that the replay has left, each with the code of its obstacle.
    async fn replay_all(&mut self) -> Result<Vec<(Letter, String)>, Failure> {
        self.journal.note("add a column");
        self.tables.add_column().await;
        let output = self.execute(&Command::new("dead-letters replay --json")).await?;

        let report = output.text.lines().find_map(|line| serde_json::from_str::<Value>(line).ok());
        let Some(left) = report.as_ref().and_then(|report| report["left"].as_array()) else {
            return Err(Failure::Progress(format!("the replay failed:\n{}", output.text)));
        };

        let mut obstacles = Vec::new();
        for letter in self.tables.pending_letters().await {
            let reported = left.iter().find(|one| {
                one["topic"] == letter.topic
                    && one["partition"] == letter.partition
                    && one["offset"] == letter.offset
            });
            if let Some(obstacle) = reported.and_then(|one| one["obstacle"].as_str()) {
                obstacles.push((letter, obstacle.to_owned()));
            }
        }
        Ok(obstacles)
    }

    async fn discard(&mut self, letter: &Letter) -> Result<(), Failure> {
        self.reference.reject(letter.number);
        let discard = format!("dead-letters discard {} {letter} --reason ...", self.scenario.sink_name());
        let output = self.execute(&Command::new(&discard)).await?;
        if output.code == 0 { Ok(()) } else { Err(Failure::Progress(output.text)) }
    }
}
