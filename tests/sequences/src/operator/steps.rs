//! The steps of the operator. Each begins with a command from the manual, or with a careless one.

use super::command::Command;
use super::{Operator, Outcome, time};
use crate::journal::Failure;
use crate::record::Content;
use crate::scenario::SinkKind;
use crate::world::LogId;

impl Operator<'_> {
    /// Creates the tables by hand.
    pub(crate) async fn set_up(&mut self) -> Result<Outcome, Failure> {
        self.tables.create().await;
        let output = self.execute(&Command::new("migrate")).await?;
        if output.code == 0 { Ok(Outcome::Done) } else { Err(Failure::Progress(output.text)) }
    }

    /// Returns whether `init` would generate the sequence's sink and table.
    pub(crate) fn can_init(&self) -> bool {
        let logs: Vec<_> = self.world.logs_in(self.cluster).collect();
        let [log] = logs[..] else { return false };
        let has = |content| log.entries().any(|entry| entry.record.content == content);
        self.scenario.sink == SinkKind::Inserts
            && log.name == self.scenario.topic
            && has(Content::Good)
            && !has(Content::Stray)
    }

    /// Removes the configuration and the table, and starts over with `init` and the commands that it prints.
    pub(crate) async fn init(&mut self) -> Result<Outcome, Failure> {
        self.drop_tables().await;
        self.tables.name = self.scenario.topic.clone();

        let brokers = self.world.clusters.get(self.cluster).bootstrap();
        let init = format!(
            "init {} --create --no-offsets --brokers {brokers} --target {}",
            self.scenario.topic, self.tables.url
        );
        let output = self.execute(&Command::new(&init)).await?;
        if output.code != 0 {
            return Err(Failure::Progress(output.text));
        }

        self.tables.add_missing_columns().await;
        for command in output.commands() {
            if command.name() == "reset" && self.follow(vec![command], "").await? == Outcome::Waiting {
                return Ok(Outcome::Waiting);
            }
        }
        self.catch_up().await
    }

    /// Drops the tables, creates them again, and reloads them as the manual says.
    pub(crate) async fn reload(&mut self) -> Result<Outcome, Failure> {
        self.drop_tables().await;
        self.tables.create().await;

        let topics = self.topics_in(self.cluster).join(" ");
        let reset = self.reset_command(&topics, "earliest");
        match self.follow(vec![reset], "").await? {
            Outcome::Done => self.catch_up().await,
            Outcome::Waiting => Ok(Outcome::Waiting),
        }
    }

    async fn drop_tables(&mut self) {
        self.tables.drop_all().await;
        self.world.take_changes();
        self.reference.tables_dropped(&self.world, self.cluster);
        self.has_new_tables = true;
    }

    /// Runs the sink, and leaves it as it ends.
    pub(crate) async fn run_once(&mut self) -> Result<bool, Failure> {
        Ok(self.execute(&Command::new("run --until-end")).await?.code == 0)
    }

    /// Resets a topic or a partition to any position. Returns whether the product has accepted that.
    pub(crate) async fn reset(&mut self) -> Result<bool, Failure> {
        let ids: Vec<LogId> = self.world.logs_in(self.cluster).map(|log| log.id).collect();
        let log = self.world.log(self.random.choose(&ids)).expect("a topic");
        let entries: Vec<_> = log.entries().collect();
        let entry = entries.get(self.random.index(entries.len()));

        let reset = match (self.random.within(0..6), entry) {
            (0, _) => self.reset_command(&log.name, "latest"),
            (1, _) => self.reset_command(&log.name, "stored"),
            (2, Some(entry)) => self.reset_command(&log.name, &time::format(entry.time)),
            (3, Some(entry)) => self.reset_command(
                &format!("{}/{}", log.name, entry.record.partition),
                &entry.offset.to_string(),
            ),
            _ => self.reset_command(&log.name, "earliest"),
        };

        let mut output = self.execute(&reset).await?;
        if output.code != 0 && output.offers("--write-again") && self.random.chance(30) {
            output = self.execute(&reset.with("--write-again")).await?;
        }
        Ok(output.code == 0)
    }

    /// Moves the sink to the other cluster. If that must wait, returns to the first one. Returns whether the
    /// sink has moved.
    pub(crate) async fn move_sink(&mut self) -> Result<bool, Failure> {
        if self.random.chance(80) {
            self.journal.note("the mirror catches up");
            self.world.mirror(100).await;
        } else {
            self.world.mirror(0).await;
        }

        self.cluster = self.cluster.other();
        if self.continue_in_copy("--from old.toml").await? == Outcome::Done {
            return Ok(true);
        }

        self.cluster = self.cluster.other();
        self.journal.note(&format!("return to {}", self.cluster));
        Ok(false)
    }

    /// Loses the sink's cluster, and continues in the other one.
    pub(crate) async fn fail_over(&mut self) -> Result<Outcome, Failure> {
        let percent = self.random.choose(&[50, 100, 100]);
        self.journal.note(&format!("the mirror copies {percent}%"));
        self.world.mirror(percent).await;
        self.world.lose(self.cluster).await;

        self.cluster = self.cluster.other();
        let knows_offsets = self.has_same_offsets() && self.random.chance(30);
        self.continue_in_copy(if knows_offsets { "--same-offsets" } else { "" }).await
    }

    /// Usually runs the manual's command. A careless operator starts the sink, or starts over in a topic.
    async fn continue_in_copy(&mut self, flags: &str) -> Result<Outcome, Failure> {
        self.has_moved = true;
        let first = match self.random.within(0..10) {
            0 => return self.catch_up().await,
            1 | 2 => {
                let topics = self.topics_in(self.cluster);
                let topic = &topics[self.random.index(topics.len())];
                self.reset_command(topic, "earliest")
            }
            _ => self.reset_command("", "copy").with(flags),
        };

        match self.follow(vec![first], "").await? {
            Outcome::Done => self.catch_up().await,
            Outcome::Waiting => Ok(Outcome::Waiting),
        }
    }

    /// Lets the sink catch up, replays its dead letters, and checks the result.
    pub(crate) async fn replay(&mut self) -> Result<Outcome, Failure> {
        if self.catch_up().await? == Outcome::Waiting {
            return Ok(Outcome::Waiting);
        }
        self.replay_letters().await?;

        let contents = self.tables.contents().await;
        self.reference.check_caught_up(&self.world, self.cluster, &contents)?;
        Ok(Outcome::Done)
    }

    pub(super) fn reset_command(&self, places: &str, position: &str) -> Command {
        Command::new(&format!("reset {} {places} --to {position} --reason ...", self.scenario.sink_name()))
    }
}
