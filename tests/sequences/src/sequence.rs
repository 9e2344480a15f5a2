//! Chooses and takes the steps of one sequence.
//!
//! Invariant: every choice comes from the seed and from the results of earlier steps, and never from a time
//! or from the order of a log. With the same binary, a seed therefore always gives the same sequence.

use crate::journal::{Failure, Journal};
use crate::operator::{Operator, Outcome};
use crate::scenario::Scenario;
use crate::tables::{DatabaseKind, Tables};
use crate::world::{Cluster, Clusters, World};

/// The number of random steps between the first run and the last.
const LENGTH: usize = 12;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    Produce,
    ProduceLarge,
    Mirror,
    RestartMirror,
    CreateTopic,
    MoveProducers,
    Compact,
    Expire,
    RecreateTopic,
    DropTable,
    DropInternalTables,
    OtherProgram,
    RenameTable,
    SetUp,
    Init,
    Run,
    RunOnce,
    Reset,
    Move,
    MoveBack,
    Failover,
    Replay,
}

impl Step {
    fn name(self) -> &'static str {
        match self {
            Self::Produce => "produce",
            Self::ProduceLarge => "produce more than a move compares",
            Self::Mirror => "mirror",
            Self::RestartMirror => "restart the mirror",
            Self::CreateTopic => "create the producers' topic in b",
            Self::MoveProducers => "move the producers",
            Self::Compact => "compact",
            Self::Expire => "expire",
            Self::RecreateTopic => "recreate a topic",
            Self::DropTable => "drop the table and reload it",
            Self::DropInternalTables => "drop the internal tables and recover",
            Self::OtherProgram => "let another program use the group",
            Self::RenameTable => "rename the table",
            Self::SetUp => "create the table",
            Self::Init => "drop the table and run init",
            Self::Run => "run and follow the advice",
            Self::RunOnce => "run once",
            Self::Reset => "reset",
            Self::Move => "move to b",
            Self::MoveBack => "move back to a",
            Self::Failover => "fail over",
            Self::Replay => "replay",
        }
    }
}

pub(crate) struct Sequence<'s> {
    operator: Operator<'s>,
}

impl<'s> Sequence<'s> {
    pub(crate) async fn new(
        clusters: &'s Clusters,
        scenario: &'s Scenario,
        target: DatabaseKind,
        journal: &'s mut Journal,
    ) -> Self {
        let world = World::new(clusters, scenario).await;
        let tables = Tables::new(target, scenario).await;
        Self { operator: Operator::new(scenario, world, tables, journal) }
    }

    pub(crate) async fn run(mut self) -> Result<(), Failure> {
        let result = self.take_all_steps().await;
        self.operator.world.clean_up().await;
        result
    }

    async fn take_all_steps(&mut self) -> Result<(), Failure> {
        if self.operator.random.chance(90) {
            self.take(Step::Produce).await?;
        }
        if self.operator.scenario.is_large {
            self.take(Step::ProduceLarge).await?;
        }
        self.take(Step::SetUp).await?;
        self.take(Step::Run).await?;

        for _ in 0..LENGTH {
            let step = self.choose().await;
            self.take(step).await?;
            if self.operator.is_waiting {
                return self.end_while_waiting().await;
            }
        }

        // At the end, every record must have arrived.
        self.operator.journal.begin_step("the mirror catches up");
        self.operator.world.mirror(100).await;
        self.take(Step::Run).await?;
        if !self.operator.is_waiting && !self.operator.tables.pending_letters().await.is_empty() {
            self.take(Step::Replay).await?;
        }
        if self.operator.is_waiting {
            return self.end_while_waiting().await;
        }
        Ok(())
    }

    /// Lets the sink write what it can, because a wrong reset doubles records only in the next run.
    async fn end_while_waiting(&mut self) -> Result<(), Failure> {
        self.operator.journal.begin_step("run while waiting");
        let result = self.operator.run_once().await;
        self.operator.journal.end_step("run while waiting", result.is_ok());
        result.map(drop)
    }

    async fn choose(&mut self) -> Step {
        let has_letters = !self.operator.tables.pending_letters().await.is_empty();
        let Operator { scenario, world, cluster, .. } = &self.operator;
        let has_both_clusters = world.lost_cluster.is_none();
        let lacks_topic = scenario.has_prefixes && world.log(world.topic_for_producers(Cluster::B)).is_none();

        // Each step has a weight, and a condition under which it is possible.
        let steps = [
            (Step::Produce, 22, true),
            (Step::ProduceLarge, 4, scenario.is_large),
            (Step::Mirror, 6, has_both_clusters),
            (Step::RestartMirror, if scenario.is_large { 12 } else { 4 }, has_both_clusters),
            (Step::CreateTopic, 8, has_both_clusters && lacks_topic),
            (Step::MoveProducers, 6, has_both_clusters),
            (Step::Compact, 12, scenario.is_compacted),
            (Step::Expire, 5, true),
            (Step::RecreateTopic, 2, true),
            (Step::DropTable, 2, true),
            (Step::DropInternalTables, 8, !self.operator.has_moved),
            (Step::OtherProgram, 6, true),
            (Step::RenameTable, 2, true),
            (Step::Init, 5, self.operator.can_init()),
            (Step::Run, 12, true),
            (Step::RunOnce, 3, true),
            (Step::Reset, 6, true),
            (Step::Move, 14, has_both_clusters && *cluster == Cluster::A),
            (Step::MoveBack, 14, has_both_clusters && *cluster == Cluster::B),
            (Step::Failover, if scenario.append_times.is_some() { 8 } else { 3 }, has_both_clusters),
            (Step::Replay, 6, has_letters),
        ];
        let possible = steps.into_iter().filter(|(_, _, is_possible)| *is_possible);
        let lots: Vec<Step> =
            possible.flat_map(|(step, weight, _)| std::iter::repeat_n(step, weight)).collect();
        self.operator.random.choose(&lots)
    }

    async fn take(&mut self, step: Step) -> Result<(), Failure> {
        self.operator.journal.begin_step(step.name());
        let result = self.perform(step).await;
        self.operator.journal.end_step(step.name(), matches!(result, Ok(true)));
        result.map(drop)
    }

    /// Returns whether the step has done what it set out to do.
    async fn perform(&mut self, step: Step) -> Result<bool, Failure> {
        let operator = &mut self.operator;
        let outcome = match step {
            Step::RunOnce => return operator.run_once().await,
            Step::Reset => return operator.reset().await,
            Step::Move | Step::MoveBack => return operator.move_sink().await,
            Step::SetUp => operator.set_up().await?,
            Step::Init => operator.init().await?,
            Step::DropTable => operator.reload().await?,
            Step::DropInternalTables => operator.lose_offsets().await?,
            Step::OtherProgram => operator.share_group().await?,
            Step::Run => operator.catch_up().await?,
            Step::Failover => operator.fail_over().await?,
            Step::Replay => operator.replay().await?,
            _ => {
                let detail = self.change_world(step).await;
                self.operator.journal.detail(&detail);
                Outcome::Done
            }
        };

        self.operator.is_waiting = outcome == Outcome::Waiting;
        Ok(outcome == Outcome::Done)
    }

    /// Takes a step in which no command runs, and describes it.
    async fn change_world(&mut self, step: Step) -> String {
        let Operator { world, tables, random, .. } = &mut self.operator;
        match step {
            Step::Produce => world.produce(random, tables.extra_columns).await,
            Step::ProduceLarge => world.produce_large(random).await,
            Step::Compact => world.compact(random).await,
            Step::Expire => world.expire(random).await,
            Step::RecreateTopic => world.recreate(random).await,
            Step::Mirror => {
                let percent = random.choose(&[50, 100]);
                world.mirror(percent).await;
                format!("{percent}%")
            }
            Step::RestartMirror => {
                let forgotten = random.choose(&[None, Some(2)]);
                world.mirror(100).await;
                world.restart_mirrors(forgotten);
                forgotten.map_or("from the beginning".to_owned(), |count| format!("{count} offsets earlier"))
            }
            Step::CreateTopic => {
                world.create(world.topic_for_producers(Cluster::B)).await;
                "empty".to_owned()
            }
            Step::MoveProducers => {
                let from_start = random.chance(50);
                let cluster = world.move_producers(from_start).await;
                format!(
                    "to {cluster}, with a mirror back from the {}",
                    if from_start { "beginning" } else { "end" }
                )
            }
            Step::RenameTable => {
                tables.rename().await;
                format!("to {}", tables.name)
            }
            _ => unreachable!("a step of the operator"),
        }
    }
}
