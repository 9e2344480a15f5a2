//! The steps after which only the offsets in Kafka show how far the topics have been read.

use super::command::Command;
use super::{Operator, Outcome};
use crate::journal::Failure;
use crate::record::Content;
use crate::scenario::SinkKind;

impl Operator<'_> {
    /// Drops the internal tables as a schema tool would, and starts the sink. Unless its tables are empty,
    /// the sink must refuse, and gets its positions back as the manual says.
    pub(crate) async fn lose_offsets(&mut self) -> Result<Outcome, Failure> {
        if self.catch_up().await? == Outcome::Waiting {
            return Ok(Outcome::Waiting);
        }

        let mut resets = Vec::new();
        for log in self.world.logs_in(self.cluster) {
            let stored = self.tables.stored_offsets(self.world.clusters.id(self.cluster), &log.name).await;
            for (partition, offset) in stored {
                resets.push(self.reset_command(&format!("{}/{partition}", log.name), &offset.to_string()));
            }
        }

        let contents = self.tables.contents().await;
        contents.pending.iter().for_each(|letter| self.reference.reject(letter.number));
        self.tables.drop_internal().await;
        self.require(&Command::new("migrate")).await?;

        if contents.counts.is_empty() && contents.rows.is_empty() {
            self.reference.tables_dropped(&self.world, self.cluster);
            return self.catch_up().await;
        }
        if self.run_once().await? {
            return Err(Failure::Safety("the sink has started over on tables with rows".to_owned()));
        }

        for reset in resets {
            self.require(&reset).await?;
        }
        self.catch_up().await
    }

    /// Lets another program read new records in the sink's group, and starts the sink. That program is a
    /// consumer that writes the same table, or a tool that writes nothing.
    pub(crate) async fn share_group(&mut self) -> Result<Outcome, Failure> {
        if self.catch_up().await? == Outcome::Waiting {
            return Ok(Outcome::Waiting);
        }
        self.world.produce(&mut self.random, self.tables.extra_columns).await;
        self.world.mirror(100).await;

        let kafka = self.world.clusters.get(self.cluster);
        let group = format!("oncesink-{}", self.scenario.topic);
        let mut records = Vec::new();
        for log in self.world.logs_in(self.cluster) {
            let stored = self.tables.stored_offsets(self.world.clusters.id(self.cluster), &log.name).await;
            for (partition, offset) in stored {
                let mut unread = log.partitions[partition].entries.clone();
                unread.retain(|entry| entry.offset >= offset as i64);

                let Some(last) = unread.last() else { continue };
                kafka.commit_offsets(&group, &log.name, &[(partition as i32, last.offset + 1)]).await;
                records.extend(unread.iter().map(|entry| entry.record));
            }
        }

        let writes = self.scenario.sink == SinkKind::Inserts
            && records.iter().all(|record| record.content == Content::Good)
            && self.random.chance(70);
        if writes {
            for record in &records {
                self.tables.insert(record.number).await;
            }
        }
        self.journal.note(&format!(
            "it {} {} records",
            if writes { "writes" } else { "reads" },
            records.len()
        ));

        self.has_records_of_other_program = Some(writes);
        let outcome = self.catch_up().await;
        self.has_records_of_other_program = None;
        outcome
    }

    async fn require(&mut self, command: &Command) -> Result<(), Failure> {
        let output = self.execute(command).await?;
        if output.code == 0 { Ok(()) } else { Err(Failure::Progress(output.text)) }
    }
}
