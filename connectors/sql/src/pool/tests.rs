//! Tests of the rules by which connections are shared.

use super::*;

/// A pool whose connections are the ids of the requests that have parked them.
struct Server {
    slots: Slots<u64>,
    now: Instant,
}

impl Server {
    fn new(writers: &[usize], connections: Option<usize>) -> Self {
        let mut slots = Slots::new();
        for writers in writers {
            let member = slots.join();
            slots.configure(member, |demand| {
                demand.writers = *writers;
                demand.connections = connections;
            });
        }
        Self { slots, now: Instant::now() }
    }

    /// The tests number the sinks from 0, and the pool numbers its members from 1.
    fn restrict(&mut self, sink: u64, sharing: SessionSharing) {
        self.slots.configure(sink + 1, |demand| demand.sharing = sharing);
    }

    /// Has both writers of each sink write at the same time. Returns the number of logins.
    fn write_round(&mut self, logins: &[String], writers: &mut HashMap<(u64, usize), u64>) -> usize {
        let mut busy = Vec::new();
        let mut waiting = 0;
        for (sink, login) in (0..).zip(logins) {
            for writer in 0..2 {
                match writers.get(&(sink, writer)) {
                    Some(id) if self.slots.resume(*id).is_some() => busy.push(*id),
                    _ => {
                        writers.insert((sink, writer), self.request(sink, Purpose::Rows, login));
                        waiting += 1;
                    }
                }
            }
        }

        let mut opened = 0;
        for _ in 0..100 {
            for (id, grant) in self.grants() {
                opened += usize::from(!matches!(grant, Grant::Reuse(_)));
                waiting -= 1;
                busy.push(id);
            }
            self.now += TURN;
            busy.drain(..).for_each(|id| self.park(id));
        }
        assert_eq!(waiting, 0, "every writer gets a connection");
        opened
    }

    fn request(&mut self, sink: u64, purpose: Purpose, login: &str) -> u64 {
        self.slots.request(Request { member: sink + 1, purpose, login: login.to_owned(), since: self.now })
    }

    fn grants(&mut self) -> Vec<(u64, Grant<u64>)> {
        let next = || self.slots.next_grant(self.now).inspect(|(id, _)| self.slots.set_ready(*id));
        std::iter::from_fn(next).collect()
    }

    /// Makes `count` requests, and returns the ids of all requests that are then granted.
    fn take(&mut self, member: u64, purpose: Purpose, count: usize) -> Vec<u64> {
        for _ in 0..count {
            self.request(member, purpose, "app");
        }
        self.grants().into_iter().map(|(id, _)| id).collect()
    }

    fn park(&mut self, id: u64) {
        self.slots.park(id, Idle { connection: id, since: self.now });
    }
}

#[test]
fn blocked_writers_and_claims_leave_a_connection_to_terminate_them() {
    let mut server = Server::new(&[8], Some(3));
    for purpose in [Purpose::Rows, Purpose::Control, Purpose::Rescue] {
        assert_eq!(server.take(0, purpose, 8).len(), 1, "{purpose:?}");
    }
}

#[test]
fn a_sink_leaves_connections_for_the_sinks_that_have_none() {
    let mut server = Server::new(&[64, 2, 2], Some(16));
    let first = server.take(0, Purpose::Rows, 64);
    assert_eq!(first.len(), 10);
    assert_eq!(server.take(1, Purpose::Rows, 1).len(), 1);
    assert_eq!(server.take(2, Purpose::Rows, 1).len(), 1);
    let later = server.request(2, Purpose::Rows, "app");
    server.park(first[0]);
    assert_eq!(server.grants(), [(later, Grant::Reuse(first[0]))], "the sink with fewer goes first");
    assert_eq!(server.slots.resume(first[0]), None);
}

#[test]
fn raised_writers_have_their_own_connections() {
    let mut server = Server::new(&[32, 2], None);
    assert_eq!(server.take(0, Purpose::Rows, 32).len(), 32);
    assert_eq!(server.take(1, Purpose::Rows, 2).len(), 2);
}

#[test]
fn a_private_connection_or_one_of_another_login_is_replaced_after_its_turn() {
    for (login, sharing) in [("app", SessionSharing::Sink), ("other", SessionSharing::Process)] {
        let mut server = Server::new(&[2, 2], Some(3));
        server.restrict(0, sharing);
        let first = server.take(0, Purpose::Rows, 1)[0];
        let second = server.request(1, Purpose::Rows, login);
        server.park(first);
        assert_eq!(server.grants(), []);
        assert_eq!(server.slots.resume(first), Some(first));
        server.now += TURN;
        server.park(first);
        assert_eq!(server.grants(), [(second, Grant::Replace(first))]);
    }
}

#[test]
fn running_sinks_do_not_log_in_again() {
    use SessionSharing::{Process, Sink, Writer};

    for (sinks, sharing, roles, connections) in [
        (40, Process, 1, 12),
        (10, Process, 10, 20),
        (10, Sink, 1, 20),
        (40, Sink, 1, 44),
        (40, Writer, 1, 80),
    ] {
        let mut server = Server::new(&vec![2; sinks], None);
        (0..sinks).for_each(|sink| server.restrict(sink as u64, sharing));
        let logins = Vec::from_iter((0..sinks).map(|sink| format!("role {}", sink % roles)));

        let mut writers = HashMap::new();
        let opened = [(); 3].map(|()| server.write_round(&logins, &mut writers));

        assert_eq!(opened, [connections, 0, 0], "{sinks} sinks with {roles} roles and {sharing:?}");
        assert!(!server.slots.has_taken_turns);
    }
}

#[test]
fn writers_take_turns_while_the_server_has_few_connections_left() {
    let mut limit = ConnectionLimit::default();
    limit.allowed = 100;

    for (in_use, connections, takes_turns) in [(0, 48, false), (45, 30, true), (100, 16, true)] {
        let mut server = Server::new(&[2; 40], None);
        (0..40).for_each(|sink| server.restrict(sink, SessionSharing::Sink));

        limit.in_use = in_use;
        server.slots.set_limits(std::slice::from_ref(&limit));
        server.write_round(&vec!["app".to_owned(); 40], &mut HashMap::new());

        assert_eq!(server.slots.budget().unwrap().shared(), connections);
        assert_eq!(server.slots.has_taken_turns, takes_turns);
    }
}

#[test]
fn only_idle_connections_expire() {
    let mut server = Server::new(&[2], None);
    let ids = server.take(0, Purpose::Rows, 2);
    server.park(ids[1]);
    assert_eq!(server.slots.next_expired(server.now, TURN), None);
    assert_eq!(server.slots.next_expired(server.now + TURN, TURN), Some(ids[1]));
    assert_eq!(server.slots.next_expired(server.now + TURN, TURN), None);
}

#[test]
fn random_requests_stay_within_the_budget_and_are_all_granted() {
    const PURPOSES: [Purpose; 4] = [Purpose::Rows, Purpose::Query, Purpose::Control, Purpose::Rescue];
    for seed in 0..200_u64 {
        let mut state = seed;
        let mut draw = |below: usize| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (state >> 33) as usize % below
        };
        let limit = 3 + draw(14);
        let mut server = Server::new(&[4; 6], Some(limit));
        let mut kinds = HashMap::new();
        let mut busy = Vec::new();
        let mut open = 0;
        let mut granted = 0;
        for step in 0..300 {
            if step < 100 {
                let purpose = PURPOSES[draw(4)];
                let login = ["a", "b"][draw(2)];
                kinds.insert(
                    server.request(draw(6) as u64, purpose, login),
                    (purpose == Purpose::Rows, login),
                );
            }
            if !busy.is_empty() && (step >= 100 || draw(2) == 0) {
                server.park(busy.swap_remove(draw(busy.len())));
            }
            server.now += TURN;
            for (id, grant) in server.grants() {
                match grant {
                    Grant::Open => open += 1,
                    Grant::Replace(other) => assert!(!busy.contains(&other), "seed {seed}"),
                    Grant::Reuse(other) => assert_eq!(kinds[&id], kinds[&other], "seed {seed}"),
                }
                busy.push(id);
                granted += 1;
            }
            assert!(open <= limit, "seed {seed}");
        }
        assert_eq!(granted, 100, "seed {seed}");
    }
}

#[test]
fn a_command_that_alternates_between_changes_and_queries_keeps_one_connection() {
    let mut server = Server::new(&[0], None);
    let mut opened = 0;
    for purpose in [Purpose::Query, Purpose::Control].repeat(10) {
        let id = server.request(0, purpose, "app");
        opened += usize::from(server.grants() == [(id, Grant::Open)]);
        server.park(id);
    }
    assert_eq!(opened, 1);
}
