//! The faults that the command suffers while it publishes.
//!
//! Invariant: every fault hits a transaction, by catching one of its requests. Otherwise, the run fails.

use std::time::Instant;

use oncesink_test_support::driver::faults;
use oncesink_test_support::kafka::{ApiKey, Cut, Late, RequestFault};
use oncesink_test_support::proxy::{Action, Point};

use super::ours::Ours;
use super::source::Source;

pub(super) const KILLS: usize = 20;

#[derive(Debug, Clone, Copy)]
enum Fault {
    /// The instance is killed, and this request arrives afterwards.
    Kill(ApiKey),
    /// The instance is killed, and its commit never arrives.
    KillBeforeCommit,
    /// The instance is frozen until the other one has caught up. Then this request arrives.
    Freeze(ApiKey),
    CutEnd(Cut),
    DelayEnd,
    /// The database has deleted published rows, and its answer is lost.
    CutDelete,
}

/// Returns the faults in their order. Two kills precede each of the other faults.
fn plan(is_relay: bool) -> Vec<Fault> {
    let others = [ApiKey::Produce, ApiKey::EndTxn].into_iter().flat_map(|api| {
        let answer = if is_relay { Fault::CutDelete } else { Fault::CutEnd(Cut::AfterBroker) };
        [
            Fault::CutEnd(Cut::AfterBroker),
            Fault::Freeze(api),
            Fault::DelayEnd,
            Fault::CutEnd(Cut::BeforeBroker),
            answer,
        ]
    });
    let kinds = [
        Fault::Kill(ApiKey::Produce),
        Fault::Kill(ApiKey::EndTxn),
        Fault::KillBeforeCommit,
        Fault::Kill(ApiKey::EndTxn),
    ];
    let kills: Vec<Fault> = kinds.into_iter().cycle().take(KILLS).collect();
    kills.chunks(2).zip(others).flat_map(|(kills, other)| [kills[0], kills[1], other]).collect()
}

pub(super) async fn inflict(ours: &mut Ours<'_>, source: &Source) {
    let plan = plan(ours.group.launcher.proxy.is_some());
    let begin = Instant::now();
    for (number, fault) in plan.iter().enumerate() {
        // Without this wait, most events would be published after the last fault.
        keeps_up(ours, source.written() * number.saturating_sub(4) / number.max(1)).await;
        source.rush(number, plan.len()).await;
        strike(ours, source, *fault).await;
        eprintln!(
            "{:5.1} s  {fault:?}, {} events read",
            begin.elapsed().as_secs_f64(),
            ours.follower.records()
        );
    }
}

async fn keeps_up(ours: &Ours<'_>, events: usize) {
    ours.until(&format!("{events} events are read"), || ours.follower.reached() >= events).await;
}

async fn strike(ours: &mut Ours<'_>, source: &Source, fault: Fault) {
    let network = ours.network;
    match fault {
        Fault::Kill(api) => kill(ours, api, RequestFault::release).await,
        Fault::KillBeforeCommit => kill(ours, ApiKey::EndTxn, RequestFault::discard).await,
        Fault::Freeze(api) => freeze(ours, source, api).await,
        Fault::CutEnd(cut) => {
            _ = first(ours, |name| network.cut_end(name, cut)).await.1.wait_until_complete().await
        }
        Fault::DelayEnd => {
            _ = first(ours, |name| network.delay_end(name, Late::InNextTransaction))
                .await
                .1
                .wait_until_complete()
                .await;
        }
        Fault::CutDelete => {
            let proxy = ours.group.launcher.proxy.as_ref().expect("a relay");
            ours.group
                .require(faults::inject(proxy, Point::CommitOf("DELETE ".into()), Action::CutAfter).await);
        }
    }
}

async fn kill(ours: &mut Ours<'_>, api: ApiKey, fate: fn(&RequestFault)) {
    let (index, held) = first(ours, |name| ours.network.hold(name, api)).await;
    ours.group.kill_and_restart(index);
    fate(&held);
}

async fn freeze(ours: &Ours<'_>, source: &Source, api: ApiKey) {
    let network = ours.network;
    let (index, held) = first(ours, |name| network.hold(name, api)).await;
    ours.group.process(index).freeze();
    let rebalances = || network.requests(ours.client(1 - index), ApiKey::SyncGroup);
    let before = rebalances();
    let waited = source.written();
    ours.until("the group goes on without a frozen instance", || rebalances() > before).await;
    keeps_up(ours, waited).await;
    held.release();
    // The next fault must not catch a request from the old membership.
    let joins = || network.requests(ours.client(index), ApiKey::SyncGroup);
    let before = joins();
    ours.group.process(index).thaw();
    ours.until("a woken instance joins again", || joins() > before).await;
}

/// Arms a fault for both instances. Returns the index of the first to be caught, and its fault.
async fn first(ours: &Ours<'_>, arm: impl Fn(&str) -> RequestFault) -> (usize, RequestFault) {
    let faults = [0, 1].map(|index| arm(ours.client(index)));
    ours.until("an instance is in a transaction", || faults.iter().any(RequestFault::is_caught)).await;
    let index = usize::from(faults[1].is_caught());
    faults[1 - index].release();
    (index, faults[index].clone())
}
