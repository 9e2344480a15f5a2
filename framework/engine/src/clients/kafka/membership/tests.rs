//! Tests of each input in each state, and of properties over random sequences of inputs.

use std::collections::BTreeSet;

use proptest::prelude::*;

use super::*;
use crate::clients::kafka::events::ClaimNumber;

const REVOKE_DEADLINE: Duration = Duration::from_secs(5);

fn places(partitions: impl IntoIterator<Item = i32>) -> Vec<TopicPartition> {
    partitions.into_iter().map(|partition| TopicPartition::new("t", partition)).collect()
}

fn start(partition: i32, tenure: u64) -> FetchStart {
    let place = TopicPartition::new("t", partition);
    FetchStart {
        place,
        tenure: AssignmentEpoch(tenure),
        claim: ClaimNumber(0),
        offset: 0,
        leader_epoch: None,
        writer: 0,
    }
}

fn refusals(actions: &[MembershipAction]) -> Vec<i32> {
    let refused = |action: &MembershipAction| match action {
        MembershipAction::Send(ConsumerEvent::Refused { place, .. }) => Some(place.partition),
        _ => None,
    };
    actions.iter().filter_map(refused).collect()
}

/// Returns a member that has partitions 0 and 1 in assignment epoch 1.
fn member(now: Instant) -> RebalanceState {
    let mut member = RebalanceState::new(REVOKE_DEADLINE);
    let actions = member.step(MembershipInput::Assigned(places(0..2)), now);
    let event = ConsumerEvent::Assigned { places: places(0..2), tenure: AssignmentEpoch(1) };
    assert_eq!(actions, [MembershipAction::AnswerAssign, MembershipAction::Send(event)]);
    member
}

fn waiting(now: Instant) -> RebalanceState {
    let mut member = member(now);
    let actions = member.step(MembershipInput::Revoked(places([1])), now);
    assert_eq!(actions, [MembershipAction::Send(ConsumerEvent::Revoked(places([1])))]);
    member
}

#[test]
fn empty_assignment_is_acknowledged_and_reports_the_join() {
    let mut member = RebalanceState::new(REVOKE_DEADLINE);
    let actions = member.step(MembershipInput::Assigned(Vec::new()), Instant::now());
    assert_eq!(actions, [MembershipAction::AnswerAssign, MembershipAction::Send(ConsumerEvent::Joined)]);
}

fn subscribe(member: &mut RebalanceState, topic: &str, now: Instant) -> Vec<MembershipAction> {
    member.step(MembershipInput::Subscribe(vec![topic.to_owned()]), now)
}

#[test]
fn subscription_changes_immediately_except_during_a_rebalance() {
    let now = Instant::now();
    let [one, two] = ["one", "two"].map(|topic| MembershipAction::Subscribe(vec![topic.to_owned()]));
    assert_eq!(subscribe(&mut RebalanceState::new(REVOKE_DEADLINE), "one", now), [one]);
    // Only the last of several subscriptions is applied, once the revocation has been answered.
    let mut waiting = waiting(now);
    assert_eq!(subscribe(&mut waiting, "one", now), []);
    assert_eq!(subscribe(&mut waiting, "two", now), []);
    let actions = waiting.step(MembershipInput::Unassign { places: places([1]), revoke: true }, now);
    assert_eq!(actions.last(), Some(&two));
    assert_eq!(waiting.step(MembershipInput::Tick, now), []);
}

#[test]
fn subscription_after_a_loss_waits_for_an_assignment_or_a_timeout() {
    let now = Instant::now();
    let two = MembershipAction::Subscribe(vec!["two".to_owned()]);
    let mut lost = member(now);
    lost.step(MembershipInput::Lost(places(0..2)), now);
    assert_eq!(subscribe(&mut lost, "two", now), []);
    assert_eq!(lost.step(MembershipInput::Assigned(Vec::new()), now).last(), Some(&two));

    let mut alone = member(now);
    alone.step(MembershipInput::Lost(places(0..2)), now);
    subscribe(&mut alone, "two", now);
    assert_eq!(alone.step(MembershipInput::Tick, now + Duration::from_secs(29)), []);
    assert_eq!(alone.step(MembershipInput::Tick, now + REJOIN_MAX), [two]);
}

#[test]
fn empty_revocation_is_acknowledged_immediately() {
    let mut member = RebalanceState::new(REVOKE_DEADLINE);
    let actions = member.step(MembershipInput::Revoked(Vec::new()), Instant::now());
    assert_eq!(actions, [MembershipAction::AnswerRevoke(Vec::new())]);
    assert_eq!(member.deadline(), None);
}

#[test]
fn start_is_applied_only_in_its_assignment_epoch() {
    let now = Instant::now();
    let mut member = member(now);
    let actions = member.step(MembershipInput::Assign(vec![start(0, 1), start(1, 7), start(5, 1)]), now);
    assert_eq!(refusals(&actions), [1, 5]);
    assert_eq!(actions.last(), Some(&MembershipAction::Assign(vec![start(0, 1)])));
}

#[test]
fn commands_are_queued_in_order_during_a_revocation() {
    let now = Instant::now();
    let mut member = waiting(now);
    assert_eq!(member.step(MembershipInput::Assign(vec![start(0, 1), start(1, 1)]), now), []);
    assert_eq!(member.step(MembershipInput::Unassign { places: places([0]), revoke: false }, now), []);
    let actions = member.step(MembershipInput::Unassign { places: places([1]), revoke: true }, now);
    assert_eq!(actions[0], MembershipAction::AnswerRevoke(places([1])));
    assert_eq!(actions[1], MembershipAction::Send(ConsumerEvent::Unassigned { places: places([1]) }));
    assert_eq!(refusals(&actions[2..3]), [1]);
    assert_eq!(actions[3], MembershipAction::Assign(vec![start(0, 1)]));
    assert_eq!(actions[4], MembershipAction::Unassign(places([0])));
}

#[test]
fn starts_wait_for_a_commit_but_a_revocation_does_not() {
    let now = Instant::now();
    let unassign = |partition, revoke| MembershipInput::Unassign { places: places([partition]), revoke };
    let mut member = member(now);
    member.step(MembershipInput::CommitSent, now);
    assert_eq!(member.step(unassign(0, false), now)[0], MembershipAction::Unassign(places([0])));

    assert_eq!(member.step(MembershipInput::Assign(vec![start(0, 1), start(1, 1)]), now), []);
    assert_eq!(member.step(unassign(0, false), now), []);
    member.step(MembershipInput::Revoked(places([1])), now);
    let answer = member.step(unassign(1, true), now);
    assert_eq!((answer.len(), &answer[0]), (2, &MembershipAction::AnswerRevoke(places([1]))));

    let actions = member.step(MembershipInput::CommitAnswered, now);
    assert_eq!(refusals(&actions), [1]);
    assert_eq!(
        actions[1..3],
        [MembershipAction::Assign(vec![start(0, 1)]), MembershipAction::Unassign(places([0]))]
    );
}

#[test]
fn a_late_answer_to_one_revoke_does_not_answer_the_next() {
    let now = Instant::now();
    let mut member = waiting(now);
    let late = member.step(MembershipInput::Tick, now + REVOKE_DEADLINE);
    assert_eq!(
        late,
        [
            MembershipAction::AnswerRevoke(places([1])),
            MembershipAction::Send(ConsumerEvent::Lost(places([1])))
        ]
    );
    member.step(MembershipInput::Revoked(places([0])), now);
    assert_eq!(member.step(MembershipInput::Unassign { places: places([1]), revoke: true }, now), []);
    let actions = member.step(MembershipInput::Unassign { places: places([0]), revoke: true }, now);
    assert_eq!(actions[0], MembershipAction::AnswerRevoke(places([0])));
}

#[test]
fn a_revoke_waits_for_its_deadline() {
    let now = Instant::now();
    let mut member = waiting(now);
    assert_eq!(member.deadline(), Some(now + REVOKE_DEADLINE));
    assert_eq!(member.step(MembershipInput::Tick, now + REVOKE_DEADLINE / 2), []);
    assert_eq!(member.step(MembershipInput::Tick, now + REVOKE_DEADLINE).len(), 2);
    assert_eq!(member.deadline(), None);
}

#[test]
fn a_start_from_before_a_loss_is_refused_after_a_new_assignment() {
    let now = Instant::now();
    let mut member = member(now);
    let actions = member.step(MembershipInput::Lost(places(0..2)), now);
    assert_eq!(
        actions,
        [
            MembershipAction::AnswerRevoke(places(0..2)),
            MembershipAction::Send(ConsumerEvent::Lost(places(0..2)))
        ]
    );
    member.step(MembershipInput::Assigned(places(0..2)), now);
    let actions = member.step(MembershipInput::Assign(vec![start(0, 1), start(1, 2)]), now);
    assert_eq!(refusals(&actions), [0]);
    assert_eq!(actions.last(), Some(&MembershipAction::Assign(vec![start(1, 2)])));
}

#[derive(Clone, Debug)]
enum SimulatedStep {
    Assigned(BTreeSet<i32>),
    Revoked(BTreeSet<i32>),
    Lost,
    Assign(i32, u64),
    Unassign(BTreeSet<i32>, bool),
    Commit,
    Wait,
}

fn moves() -> impl Strategy<Value = Vec<SimulatedStep>> {
    let set = || proptest::collection::btree_set(0..4_i32, 0..4);
    let one = prop_oneof![
        set().prop_map(SimulatedStep::Assigned),
        set().prop_map(SimulatedStep::Revoked),
        Just(SimulatedStep::Lost),
        (0..4_i32, 0..6_u64).prop_map(|(partition, tenure)| SimulatedStep::Assign(partition, tenure)),
        (set(), any::<bool>()).prop_map(|(places, revoke)| SimulatedStep::Unassign(places, revoke)),
        Just(SimulatedStep::Commit),
        Just(SimulatedStep::Wait),
    ];
    proptest::collection::vec(one, 0..40)
}

/// A simulated group. It sends nothing new while a revocation is pending, and revokes only assigned
/// partitions.
#[derive(Default)]
struct SimulatedGroup {
    held: BTreeSet<i32>,
    revoking: Option<BTreeSet<i32>>,
    is_committing: bool,
    answers: usize,
    asked: usize,
}

impl SimulatedGroup {
    fn check(&mut self, actions: &[MembershipAction], commands: &mut usize) {
        for action in actions {
            match action {
                MembershipAction::AnswerRevoke(answered) => {
                    self.answers += 1;
                    let revoked = self.revoking.take().unwrap_or_default();
                    let answered: BTreeSet<i32> = answered.iter().map(|place| place.partition).collect();
                    assert!(answered.is_superset(&revoked), "{answered:?} for {revoked:?}");
                    self.held = &self.held - &revoked;
                }
                MembershipAction::Assign(starts) => {
                    assert!(self.revoking.is_none(), "assigned while a revoke waits");
                    assert!(!self.is_committing, "assigned during a commit");
                    assert!(starts.iter().all(|start| self.held.contains(&start.place.partition)));
                    *commands -= starts.len();
                }
                MembershipAction::Unassign(_) => {
                    assert!(self.revoking.is_none(), "unassigned while a revoke waits")
                }
                MembershipAction::Send(ConsumerEvent::Refused { .. } | ConsumerEvent::Unassigned { .. }) => {
                    *commands -= 1
                }
                MembershipAction::AnswerAssign
                | MembershipAction::Send(_)
                | MembershipAction::Subscribe(_) => {}
            }
        }
    }
}

proptest! {
    #[test]
    fn each_revoke_and_each_command_is_answered_once(moves in moves()) {
        let (mut member, mut group, mut now) = (RebalanceState::new(REVOKE_DEADLINE), SimulatedGroup::default(), Instant::now());
        let mut commands = 0;
        for next in moves {
            let input = match next {
                SimulatedStep::Assigned(new) if group.revoking.is_none() => {
                    let new: BTreeSet<i32> = &new - &group.held;
                    group.held.extend(&new);
                    MembershipInput::Assigned(places(new))
                }
                SimulatedStep::Revoked(some) if group.revoking.is_none() => {
                    let some: BTreeSet<i32> = &some & &group.held;
                    group.asked += 1;
                    group.revoking = Some(some.clone());
                    MembershipInput::Revoked(places(some))
                }
                SimulatedStep::Lost if group.revoking.is_none() => {
                    group.asked += 1;
                    group.revoking = Some(group.held.clone());
                    MembershipInput::Lost(places(group.held.clone()))
                }
                SimulatedStep::Assign(partition, tenure) => {
                    commands += 1;
                    MembershipInput::Assign(vec![start(partition, tenure)])
                }
                SimulatedStep::Unassign(some, revoke) => {
                    commands += 1;
                    MembershipInput::Unassign { places: places(some), revoke }
                }
                SimulatedStep::Commit => {
                    group.is_committing = !group.is_committing;
                    if group.is_committing { MembershipInput::CommitSent } else { MembershipInput::CommitAnswered }
                }
                SimulatedStep::Wait => {
                    now += REVOKE_DEADLINE;
                    MembershipInput::Tick
                }
                _ => continue,
            };
            let actions = member.step(input, now);
            group.check(&actions, &mut commands);
        }
        group.is_committing = false;
        for input in [MembershipInput::CommitAnswered, MembershipInput::Tick] {
            group.check(&member.step(input, now + REVOKE_DEADLINE), &mut commands);
        }
        prop_assert_eq!(group.answers, group.asked);
        prop_assert_eq!(commands, 0);
        prop_assert!(group.revoking.is_none());
    }
}

#[test]
fn partition_is_not_listed_while_its_revocation_is_pending() {
    let [kept, revoked] = [0, 1].map(|partition| TopicPartition::new("t", partition));
    let mut membership = RebalanceState::new(Duration::from_secs(5));
    membership.step(MembershipInput::Assigned(vec![kept.clone(), revoked.clone()]), Instant::now());
    membership.step(MembershipInput::Revoked(vec![revoked]), Instant::now());
    assert_eq!(Vec::from_iter(membership.places()), [&kept]);
    assert_eq!(
        Vec::from_iter(places(0..2).iter().map(|place| membership.tenure(place))),
        [Some(AssignmentEpoch(1)), None]
    );
}
