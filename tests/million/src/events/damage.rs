//! What is done to the command while it publishes.
//!
//! Invariant: every blow hits a transaction, a request of which was caught for it; one that finds none ends the run.

use std::time::Instant;

use oncesink_test_support::kafka::{ApiKey, Cut, Late, Snare};
use oncesink_test_support::proxy::{Action, Point};

use super::ours::{NAMES, Ours};
use super::source::Source;

pub(super) const KILLS: usize = 20;

#[derive(Debug, Clone, Copy)]
enum Blow {
    /// With this request on its way, which arrives after the death.
    Kill(ApiKey),
    /// With the commit on its way, which never arrives.
    KillBeforeCommit,
    /// Until the other one has published what waited; then the request arrives.
    Freeze(ApiKey),
    CutEnd(Cut),
    DelayEnd,
    /// The database has deleted published rows, and its answer is lost.
    CutDelete,
}

/// Two kills before each other blow.
fn plan(is_relay: bool) -> Vec<Blow> {
    let others = [ApiKey::Produce, ApiKey::EndTxn].into_iter().flat_map(|api| {
        let answer = if is_relay { Blow::CutDelete } else { Blow::CutEnd(Cut::AfterBroker) };
        [
            Blow::CutEnd(Cut::AfterBroker),
            Blow::Freeze(api),
            Blow::DelayEnd,
            Blow::CutEnd(Cut::BeforeBroker),
            answer,
        ]
    });
    let kinds = [
        Blow::Kill(ApiKey::Produce),
        Blow::Kill(ApiKey::EndTxn),
        Blow::KillBeforeCommit,
        Blow::Kill(ApiKey::EndTxn),
    ];
    let kills: Vec<Blow> = kinds.into_iter().cycle().take(KILLS).collect();
    kills.chunks(2).zip(others).flat_map(|(kills, other)| [kills[0], kills[1], other]).collect()
}

pub(super) async fn inflict(ours: &mut Ours<'_>, source: &Source) {
    let (plan, begin) = (plan(ours.proxy.is_some()), Instant::now());
    for (number, blow) in plan.iter().enumerate() {
        // Or most events would go out after the last blow.
        keeps_up(ours, source.written() * number.saturating_sub(4) / number.max(1)).await;
        source.rush(number, plan.len()).await;
        strike(ours, source, *blow).await;
        eprintln!(
            "{:5.1} s  {blow:?}, {} events read",
            begin.elapsed().as_secs_f64(),
            ours.follower.records()
        );
    }
}

async fn keeps_up(ours: &Ours<'_>, events: usize) {
    ours.until(&format!("{events} events are read"), || ours.follower.reached() >= events).await;
}

async fn strike(ours: &mut Ours<'_>, source: &Source, blow: Blow) {
    let network = ours.network;
    match blow {
        Blow::Kill(api) => kill(ours, api, Snare::release).await,
        Blow::KillBeforeCommit => kill(ours, ApiKey::EndTxn, Snare::discard).await,
        Blow::Freeze(api) => freeze(ours, source, api).await,
        Blow::CutEnd(cut) => _ = first(ours, |name| network.cut_end(name, cut)).await.1.over().await,
        Blow::DelayEnd => {
            _ = first(ours, |name| network.delay_end(name, Late::InNextTransaction)).await.1.over().await;
        }
        Blow::CutDelete => {
            let proxy = ours.proxy.as_ref().expect("a relay");
            let before = proxy.seen().cuts;
            proxy.arm(Point::CommitOf("DELETE ".into()), Action::CutAfter);
            ours.until("the answer to a DELETE is lost", || proxy.seen().cuts > before).await;
        }
    }
}

async fn kill(ours: &mut Ours<'_>, api: ApiKey, fate: fn(&Snare)) {
    let (place, held) = first(ours, |name| ours.network.hold(name, api)).await;
    ours.kill_and_start(place);
    fate(&held);
}

async fn freeze(ours: &Ours<'_>, source: &Source, api: ApiKey) {
    let network = ours.network;
    let (place, held) = first(ours, |name| network.hold(name, api)).await;
    ours.processes[place].freeze();
    let rebalances = || network.requests(NAMES[1 - place], ApiKey::SyncGroup);
    let (before, waited) = (rebalances(), source.written());
    ours.until("the group goes on without a frozen instance", || rebalances() > before).await;
    keeps_up(ours, waited).await;
    held.release();
    // The next blow is not for a request of its old life.
    let joins = || network.requests(NAMES[place], ApiKey::SyncGroup);
    let before = joins();
    ours.processes[place].thaw();
    ours.until("a woken instance joins again", || joins() > before).await;
}

/// Lays a snare for both; gives the place of the instance that runs into its own first, and that snare.
async fn first(ours: &Ours<'_>, lay: impl Fn(&str) -> Snare) -> (usize, Snare) {
    let snares = NAMES.map(lay);
    ours.until("an instance is in a transaction", || snares.iter().any(Snare::is_caught)).await;
    let place = usize::from(snares[1].is_caught());
    snares[1 - place].release();
    (place, snares[place].clone())
}
