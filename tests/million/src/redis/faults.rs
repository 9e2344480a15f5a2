//! The faults, which are the same for oncesink and the control.
//!
//! Invariant: every fault hits a write that the proxy has caught. The records are produced in portions, one
//! before and one after each fault, so that they cannot run out before the faults do.

use std::fmt;
use std::time::Instant;

use super::proxy::Moment;
use super::side::Side;
use crate::damage::short;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fault {
    /// The instance is killed before it receives the reply.
    KillAfterWrite,
    /// The instance is killed, and its write never arrives.
    KillBeforeWrite,
    /// The instance is killed, and its write arrives after its successor has caught up.
    KillWithLateWrite,
    /// The instance is frozen until the others have taken over and caught up. Then its write arrives.
    Freeze,
    /// The connection breaks after the server has run the write.
    LostReply,
    /// The connection breaks, and the write arrives after the instance has caught up on a new one.
    LateWrite,
    /// The server is killed before its reply arrives, and restarts from its append-only file.
    ServerCrash,
    /// The server is killed, and the end of its append-only file is lost too.
    PowerFailure,
}

impl Fault {
    fn moment(self) -> Moment {
        match self {
            Self::KillBeforeWrite | Self::KillWithLateWrite | Self::Freeze | Self::LateWrite => {
                Moment::BeforeServer
            }
            _ => Moment::AfterServer,
        }
    }
}

/// Returns the faults in their order. Two kills precede each of the other faults.
fn plan() -> Vec<Fault> {
    use Fault::*;
    let kills = [[KillAfterWrite, KillBeforeWrite], [KillAfterWrite, KillWithLateWrite]].into_iter().cycle();
    let others = [LostReply, Freeze, ServerCrash, LateWrite, LostReply, PowerFailure].repeat(2);
    kills.zip(others).flat_map(|([first, second], other)| [first, second, other]).collect()
}

/// The numbers of faults that happened.
#[derive(Debug, Default)]
pub(super) struct Damage {
    kills: usize,
    freezes: usize,
    /// Writes that the server ran, and whose replies a surviving instance never received.
    lost_replies: usize,
    /// Writes that the server received after their records had been written again.
    late_writes: usize,
    restarts: usize,
    /// Restarts in which the server lost increments.
    lossy_restarts: usize,
}

impl Damage {
    /// Returns the faults that were too rare for the run to prove anything.
    pub(super) fn shortcomings(&self) -> Vec<String> {
        short(&[
            ("kills", self.kills, 20),
            ("freezes with takeover and thaw", self.freezes, 2),
            ("lost replies", self.lost_replies, 4),
            ("late writes", self.late_writes, 5),
            ("server restarts", self.restarts, 4),
            ("server restarts that lost increments", self.lossy_restarts, 1),
        ])
    }
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kills, freezes, lost_replies, late_writes, restarts, lossy_restarts } = self;
        write!(
            f,
            "kills {kills}, freezes {freezes}, lost_replies {lost_replies}, late_writes {late_writes}, \
             restarts {restarts}, lossy_restarts {lossy_restarts}"
        )
    }
}

/// Sends `rows` records through all faults, and ends the instances.
pub(super) async fn inflict(side: &mut Side<'_>, rows: i64) -> Damage {
    let plan = plan();
    let begin = Instant::now();
    let mut damage = Damage::default();
    // One more portion follows the last fault.
    let portions = 2 * plan.len() as i64 + 1;
    for (nth, fault) in (0..).zip(plan) {
        let totals = [1, 2].map(|portion| rows * (2 * nth + portion) / portions);
        // The faults hit at different places within their portions.
        strike(side, fault, totals, 10 + nth * 37 % 50, &mut damage).await;
        let seconds = begin.elapsed().as_secs_f64();
        eprintln!("{}: {seconds:5.1} s  {fault:?}, {} records", side.kind, side.produced);
    }
    side.produce_until(rows).await;
    side.catch_up().await;
    side.finish().await;
    damage
}

/// Causes one fault. The topic has `before` records when it happens, and `after` records in the end.
async fn strike(
    side: &mut Side<'_>,
    fault: Fault,
    [before, after]: [i64; 2],
    percent: i64,
    damage: &mut Damage,
) {
    let file = side.append_only_file();
    let write = side.catch(fault.moment(), before, percent).await;
    let instance = write.instance;
    match fault {
        Fault::KillAfterWrite | Fault::KillBeforeWrite | Fault::KillWithLateWrite => {
            side.group.kill_and_restart(instance);
            damage.kills += 1;
        }
        Fault::Freeze => side.group.process(instance).freeze(),
        Fault::LostReply => damage.lost_replies += 1,
        Fault::LateWrite => write.disconnect_client(),
        Fault::ServerCrash | Fault::PowerFailure => {
            side.server.kill9();
            damage.lossy_restarts += usize::from(fault == Fault::PowerFailure && file.lose_tail());
            file.repair(&side.server);
            side.server.restart();
            damage.restarts += 1;
        }
    }
    let is_late = matches!(fault, Fault::KillWithLateWrite | Fault::Freeze | Fault::LateWrite);
    // Any other write is dropped here, which closes its connection.
    let late_write = is_late.then_some(write);
    side.produce_until(after).await;
    side.catch_up().await;
    if let Some(write) = late_write {
        damage.late_writes += usize::from(write.deliver().await);
    }
    if fault == Fault::Freeze {
        side.group.process(instance).thaw();
        damage.freezes += 1;
    }
}
