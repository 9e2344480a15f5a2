//! Loses one reply to each type of request. The command must retry, or fail with an error that names the lost
//! reply. It must never use a wrong offset, skip a safety check, or give advice that does not apply.

use std::cell::OnceCell;
use std::rc::Rc;

use oncesink_test_support::eventually;
use oncesink_test_support::kafka::{ApiKey, Loss, LostReply, Network, Reply};
use oncesink_test_support::process::Launch;
use tokio::sync::Semaphore;
use tokio::task::{JoinSet, LocalSet};

use self::Which::{ByTime, First};
use super::scenarios::{START_MS, Scenario};
use super::{CLIENT, run_to_exit};
use crate::harness::TIMEOUT;

/// Selects the replies of a request type that are lost. Each is lost in a separate run.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Which {
    /// Each of the first `n` replies, if the scenario sends that many requests.
    First(u64),
    /// The reply to the lookup of an offset by timestamp.
    ByTime,
}

type Case = (ApiKey, Scenario, Which);

/// The cases that run for every commit. They lose the reply by cutting the connection.
const QUICK: &[Case] = &[
    (ApiKey::ListOffsets, Scenario::StartByTime, ByTime),
    (ApiKey::ListOffsets, Scenario::ResetToTime, ByTime),
    (ApiKey::ListOffsets, Scenario::OutputWasWritten, First(2)),
    (ApiKey::ListOffsets, Scenario::Status, First(1)),
    (ApiKey::ListOffsets, Scenario::Takeover, First(1)),
    (ApiKey::DescribeGroups, Scenario::ConnectInOwnGroup, First(1)),
    (ApiKey::DescribeConfigs, Scenario::CheckSessionTimeout, First(1)),
    (ApiKey::EndTxn, Scenario::CopyTopic, First(1)),
];

/// The remaining cases. A run fails if the command sends a type of request that neither list contains.
const SLOW: &[Case] = &[
    (ApiKey::ApiVersions, Scenario::StartByTime, First(3)),
    (ApiKey::ApiVersions, Scenario::CheckTransactions, First(4)),
    (ApiKey::SaslHandshake, Scenario::Login, First(1)),
    (ApiKey::SaslAuthenticate, Scenario::Login, First(1)),
    (ApiKey::Metadata, Scenario::StartByTime, First(8)),
    (ApiKey::Metadata, Scenario::OutputWasWritten, First(6)),
    (ApiKey::Metadata, Scenario::Status, First(3)),
    (ApiKey::ListOffsets, Scenario::StartByTime, First(16)),
    (ApiKey::ListOffsets, Scenario::ResetToTime, First(3)),
    (ApiKey::ListOffsets, Scenario::OnlyBadRecords, First(1)),
    (ApiKey::ListOffsets, Scenario::Relay, First(6)),
    (ApiKey::Fetch, Scenario::StartByTime, First(1)),
    (ApiKey::Fetch, Scenario::OnlyBadRecords, First(1)),
    (ApiKey::OffsetForLeaderEpoch, Scenario::Restart, First(1)),
    (ApiKey::FindCoordinator, Scenario::Takeover, First(3)),
    (ApiKey::FindCoordinator, Scenario::CheckSessionTimeout, First(1)),
    (ApiKey::JoinGroup, Scenario::Restart, First(2)),
    (ApiKey::SyncGroup, Scenario::Restart, First(1)),
    (ApiKey::Heartbeat, Scenario::Restart, First(1)),
    (ApiKey::LeaveGroup, Scenario::StartByTime, First(1)),
    (ApiKey::ConsumerGroupHeartbeat, Scenario::RestartWithConsumerProtocol, First(2)),
    (ApiKey::ConsumerGroupDescribe, Scenario::OldGroupHasMember, First(1)),
    (ApiKey::ConsumerGroupDescribe, Scenario::CheckSessionTimeout, First(1)),
    (ApiKey::DescribeGroups, Scenario::OldGroupHasMember, First(1)),
    (ApiKey::ListGroups, Scenario::Takeover, First(1)),
    (ApiKey::DescribeConfigs, Scenario::CheckTransactions, First(2)),
    (ApiKey::OffsetFetch, Scenario::Takeover, First(4)),
    (ApiKey::OffsetFetch, Scenario::OutputWasWritten, First(2)),
    (ApiKey::OffsetFetch, Scenario::CopyTopic, First(4)),
    (ApiKey::OffsetCommit, Scenario::Takeover, First(1)),
    (ApiKey::OffsetCommit, Scenario::Restart, First(1)),
    (ApiKey::CreateTopics, Scenario::Relay, First(1)),
    (ApiKey::InitProducerId, Scenario::CopyTopic, First(1)),
    (ApiKey::InitProducerId, Scenario::CheckTransactions, First(1)),
    (ApiKey::AddPartitionsToTxn, Scenario::CopyTopic, First(1)),
    (ApiKey::AddOffsetsToTxn, Scenario::CopyTopic, First(1)),
    (ApiKey::TxnOffsetCommit, Scenario::CopyTopic, First(3)),
    (ApiKey::Produce, Scenario::CopyTopic, First(1)),
    (ApiKey::Produce, Scenario::Relay, First(2)),
    (ApiKey::EndTxn, Scenario::Relay, First(1)),
];

/// An error that reports a lost reply contains one of these.
const LOST_REPLY_ERRORS: [&str; 4] =
    ["Kafka does not answer", "did not return an offset", "Timed out", "transport failure"];
/// A lost reply never justifies one of these.
const WRONG_ADVICE: [&str; 6] =
    ["-1001", "oncesink reset", "kafka-acls", "Create it", "do not support", "sasl.password"];

/// One run of a scenario, in which one reply is lost.
pub(super) struct Run {
    reply: Reply,
    loss: Loss,
    proxy: OnceCell<(Network, LostReply)>,
}

impl Run {
    /// Starts the proxy in front of this broker, and returns the proxy's address.
    pub(super) fn proxy(&self, broker: &str) -> String {
        let (network, _) = self.proxy.get_or_init(|| {
            let network = Network::in_front_of(broker);
            let lost = network.lose_reply(CLIENT, self.reply.clone(), self.loss);
            (network, lost)
        });
        network.bootstrap()
    }

    fn was_lost(&self) -> bool {
        self.proxy.get().is_some_and(|(_, lost)| lost.has_happened())
    }

    pub(super) async fn wait_for_loss(&self) {
        eventually(TIMEOUT, || async { self.was_lost().then_some(()) }).await;
    }

    /// The command must end with this code and print this text. If it fails and names the lost reply, it gets
    /// a second attempt.
    pub(super) async fn expect(&self, launch: impl Fn() -> Launch, code: i32, expected_text: &str) {
        let (mut actual_code, mut text) = run_to_exit(launch()).await;
        let is_clear_error =
            (1..128).contains(&actual_code) && LOST_REPLY_ERRORS.iter().any(|part| text.contains(part));
        if is_clear_error && self.was_lost() && !(actual_code == code && text.contains(expected_text)) {
            assert_no_wrong_advice(&text);
            (actual_code, text) = run_to_exit(launch()).await;
        }
        assert!(
            actual_code == code && text.contains(expected_text),
            "expected {code} and {expected_text:?}, got {actual_code}:\n{text}"
        );
        if code == 0 {
            assert_no_wrong_advice(&text);
        }
    }

    async fn execute(&self, scenario: Scenario) {
        scenario.execute(self).await;
        assert!(self.was_lost() || self.reply.nth > 1, "the scenario never sent this request");

        let (network, _) = self.proxy.get().expect("a scenario that uses the proxy");
        for api in network.request_types(CLIENT) {
            assert!(QUICK.iter().chain(SLOW).any(|case| case.0 == api), "the table has no case for {api:?}");
        }
    }
}

pub(super) fn assert_no_wrong_advice(text: &str) {
    let advice = WRONG_ADVICE.iter().find(|advice| text.contains(**advice));
    assert!(advice.is_none(), "{advice:?} does not apply:\n{text}");
}

async fn lose_each_reply(cases: &[Case], loss: Loss) {
    // Most of the time is spent waiting for timeouts, so several runs share the machine well.
    let slots = Rc::new(Semaphore::new(8));
    let local = LocalSet::new();
    let mut runs = JoinSet::new();
    let mut names = std::collections::HashMap::new();

    for &(api, scenario, which) in cases {
        let (count, containing) = match which {
            First(count) => (count, Vec::new()),
            ByTime => (1, START_MS.to_be_bytes().to_vec()),
        };
        for nth in 1..=count {
            let run = Run {
                reply: Reply { api, containing: containing.clone(), nth },
                loss,
                proxy: OnceCell::new(),
            };
            let slots = Rc::clone(&slots);
            let task = async move {
                let _slot = slots.acquire().await.unwrap();
                run.execute(scenario).await;
            };
            names.insert(
                runs.spawn_local_on(task, &local).id(),
                format!("{scenario:?}, {api:?} {nth} of {which:?}"),
            );
        }
    }

    let mut failures = Vec::new();
    while let Some(result) = local.run_until(runs.join_next()).await {
        failures.extend(result.err().map(|error| format!("{}: {error}", names[&error.id()])));
    }
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn lost_reply_causes_no_wrong_offset_or_skipped_check() {
    lose_each_reply(QUICK, Loss::Cut).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn every_request_survives_a_cut_connection() {
    lose_each_reply(SLOW, Loss::Cut).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn every_request_survives_a_dropped_reply() {
    lose_each_reply(&[QUICK, SLOW].concat(), Loss::Swallow).await;
}
