//! Decides which request gets which connection. It does no I/O.
//!
//! A *slot* is the right to have one connection. It is *busy* from the moment it is granted, and *idle* while
//! the pool has its connection.
//!
//! Invariants: the slots never exceed the budget. Slots for rows leave the reserve to the other purposes, and
//! the last slot is only for [`Purpose::Rescue`]. A caller that has a slot therefore cannot deadlock by asking
//! for one of a later purpose.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use oncesink_engine::internal::store::ConnectionBudget;

/// The number of short queries that run at once. It limits the connections that idle sinks keep open.
const QUERIES_MAX: usize = 4;
/// A connection for rows is not closed in favour of another one before it has reached this age. That limits
/// the rate of logins when sinks cannot share their connections.
pub(super) const TURN: Duration = Duration::from_millis(500);

/// What a connection is needed for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Purpose {
    /// A connector's statements. The connection is a new one unless the budget is used up.
    Rows,
    /// A short transaction on oncesink's own tables, for which an idle connection is preferred.
    Query,
    /// A claim, a settlement or a command. It gets a new connection, which reaches the current primary.
    Control,
    /// The termination of another session, which waits for no lock. It gets a new connection too.
    Rescue,
}

/// What a store has told the pool about itself.
#[derive(Clone, Copy, Default)]
pub(super) struct MemberSettings {
    /// The number of writers, once the store belongs to a sink.
    pub(super) writers: Option<usize>,
    pub(super) connections: Option<usize>,
}

pub(super) struct Request {
    pub(super) member: u64,
    pub(super) purpose: Purpose,
    /// Connections are interchangeable only if this is equal. It contains secrets.
    pub(super) login: String,
    pub(super) since: Instant,
}

impl Request {
    fn is_for_rows(&self) -> bool {
        self.purpose == Purpose::Rows
    }
}

/// The answer to a request.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Grant<C> {
    /// The caller may open a connection.
    Open,
    /// The caller may open a connection after it has closed this one.
    Replace(C),
    /// The caller may use this connection, which has the same login.
    Reuse(C),
}

struct Slot<C> {
    request: Request,
    opened: Instant,
    idle: Option<Idle<C>>,
}

pub(super) struct Idle<C> {
    pub(super) connection: C,
    pub(super) since: Instant,
    pub(super) is_shareable: bool,
}

/// The slots of one server and the requests that wait for them. A slot has the id of its request.
pub(super) struct Slots<C> {
    pub(super) members: BTreeMap<u64, MemberSettings>,
    waiting: BTreeMap<u64, Request>,
    slots: BTreeMap<u64, Slot<C>>,
    last_id: u64,
}

impl<C> Slots<C> {
    pub(super) fn new() -> Self {
        Self { members: BTreeMap::new(), waiting: BTreeMap::new(), slots: BTreeMap::new(), last_id: 0 }
    }

    pub(super) fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    /// Returns the budget. There is none without a sink, because a command may need several connections at once.
    pub(super) fn budget(&self) -> Option<ConnectionBudget> {
        let has_sink = self.members.values().any(|member| member.writers.is_some());
        has_sink.then(|| ConnectionBudget::new(self.members.values().filter_map(|member| member.connections)))
    }

    pub(super) fn request(&mut self, request: Request) -> u64 {
        let id = self.next_id();
        self.waiting.insert(id, request);
        id
    }

    /// Grants one request if possible. The store with the fewest busy slots goes first, and then the oldest
    /// request.
    pub(super) fn next_grant(&mut self, now: Instant) -> Option<(u64, Grant<C>)> {
        self.waiting.first_key_value()?;
        let usage = Usage::new(self);
        let mut order = Vec::from_iter(&self.waiting);
        order.sort_by_cached_key(|(_, request)| usage.busy_slots_of(request));
        let (id, choice) =
            order.into_iter().find_map(|(id, request)| Some((*id, usage.choose(request, now)?)))?;
        let (grant, opened) = match choice {
            Grant::Open => (Grant::Open, now),
            Grant::Replace(other) => (Grant::Replace(self.slots.remove(&other)?.idle?.connection), now),
            Grant::Reuse(other) => {
                let slot = self.slots.remove(&other)?;
                (Grant::Reuse(slot.idle?.connection), slot.opened)
            }
        };
        let request = self.waiting.remove(&id)?;
        self.slots.insert(id, Slot { request, opened, idle: None });
        Some((id, grant))
    }

    /// Makes a slot idle. If a sink with a smaller budget has joined, the connection may be dropped instead.
    pub(super) fn park(&mut self, id: u64, idle: Idle<C>) {
        let usage = Usage::new(self);
        if usage.rows.len() > usage.rows_max {
            self.slots.remove(&id);
        } else if let Some(slot) = self.slots.get_mut(&id) {
            slot.idle = Some(idle);
        }
    }

    /// Returns a parked connection, unless it is gone or its store must leave it to the others.
    pub(super) fn resume(&mut self, id: u64) -> Option<C> {
        if !Usage::new(self).is_fair(&self.slots.get(&id)?.request) {
            self.detach(id);
            return None;
        }
        Some(self.slots.get_mut(&id)?.idle.take()?.connection)
    }

    /// Gives a slot a new id, so that its previous holder can neither resume nor remove it.
    pub(super) fn detach(&mut self, id: u64) {
        if let Some(slot) = self.slots.remove(&id) {
            let id = self.next_id();
            self.slots.insert(id, slot);
        }
    }

    /// Withdraws a request or frees its slot.
    pub(super) fn remove(&mut self, id: u64) {
        self.waiting.remove(&id);
        let Some(removed) = self.slots.remove(&id) else { return };
        // The query has failed or was cancelled. The other idle connections may be just as dead, and each of
        // them would cost a timeout.
        if removed.request.purpose == Purpose::Query {
            self.drop_idle(|other| !other.is_for_rows() && other.login == removed.request.login);
        }
    }

    /// Removes a store, with the idle connections that it has used last.
    pub(super) fn leave(&mut self, member: u64) {
        self.members.remove(&member);
        self.drop_idle(|request| request.member == member);
    }

    fn drop_idle(&mut self, is_dropped: impl Fn(&Request) -> bool) {
        self.slots.retain(|_, slot| slot.idle.is_none() || !is_dropped(&slot.request));
    }

    /// Removes a connection that has been idle for `idle_max`.
    pub(super) fn next_expired(&mut self, now: Instant, idle_max: Duration) -> Option<C> {
        let is_expired = |slot: &Slot<C>| slot.idle.as_ref().is_some_and(|idle| idle.since + idle_max <= now);
        let id = *self.slots.iter().find(|(_, slot)| is_expired(slot))?.0;
        Some(self.slots.remove(&id)?.idle?.connection)
    }
}

/// The slots that count against the budget, at one moment.
struct Usage<'s, C> {
    limit: usize,
    rows_max: usize,
    /// The stores whose writers have connections outside the budget.
    exempt: BTreeSet<u64>,
    /// The number of sinks that share the slots for rows, and have no busy one.
    sinks_without_slot: usize,
    rows: Vec<(u64, &'s Slot<C>)>,
    others: Vec<(u64, &'s Slot<C>)>,
}

impl<'s, C> Usage<'s, C> {
    fn new(slots: &'s Slots<C>) -> Self {
        let budget = slots.budget();
        let limit = budget.map_or(usize::MAX, ConnectionBudget::shared);
        let mut exempt = BTreeSet::new();
        let mut sharing = BTreeSet::new();
        for (id, member) in &slots.members {
            match budget.zip(member.writers) {
                Some((budget, writers)) if budget.has_own_connections(writers) => exempt.insert(*id),
                Some(_) => sharing.insert(*id),
                None => continue,
            };
        }
        let all = slots.slots.iter().map(|(id, slot)| (*id, slot));
        let (mut rows, others): (Vec<_>, Vec<_>) = all.partition(|(_, slot)| slot.request.is_for_rows());
        rows.retain(|(_, slot)| !exempt.contains(&slot.request.member));
        for request in busy(&rows) {
            sharing.remove(&request.member);
        }
        let rows_max = limit - budget.map_or(0, ConnectionBudget::reserved);
        Self { limit, rows_max, exempt, sinks_without_slot: sharing.len(), rows, others }
    }

    /// Returns the number of busy slots that the requesting store has for the same kind of work.
    fn busy_slots_of(&self, request: &Request) -> usize {
        let slots = if request.is_for_rows() { &self.rows } else { &self.others };
        busy(slots).filter(|other| other.member == request.member).count()
    }

    /// Returns whether a store may have one more busy slot for rows. Up to half of them are kept for the sinks
    /// that have none, because the store's transactions may hang.
    fn is_fair(&self, request: &Request) -> bool {
        let kept = self.sinks_without_slot.min(self.rows_max / 2);
        self.busy_slots_of(request) == 0 || busy(&self.rows).count() + kept < self.rows_max
    }

    /// Returns how a request can be granted now. The grant holds the id of an idle slot.
    fn choose(&self, request: &Request, now: Instant) -> Option<Grant<u64>> {
        let kept_for_rescue = usize::from(request.purpose != Purpose::Rescue);
        let has_room = self.rows.len() + busy(&self.others).count() + kept_for_rescue < self.limit;
        match request.purpose {
            Purpose::Rows if self.exempt.contains(&request.member) => Some(Grant::Open),
            Purpose::Rows if !self.is_fair(request) => None,
            Purpose::Rows if has_room && self.rows.len() < self.rows_max => self.new_slot(),
            Purpose::Rows => self.idle_slot_for_rows(request, now),
            _ if !has_room => None,
            Purpose::Query => self.slot_for_query(request),
            Purpose::Control | Purpose::Rescue => self.new_slot(),
        }
    }

    fn new_slot(&self) -> Option<Grant<u64>> {
        if self.rows.len() + self.others.len() < self.limit {
            return Some(Grant::Open);
        }
        idle(&self.others).min_by_key(|(.., idle)| idle.since).map(|(id, ..)| Grant::Replace(id))
    }

    /// Prefers the connection that was used last, so that the others expire.
    fn slot_for_query(&self, request: &Request) -> Option<Grant<u64>> {
        if busy(&self.others).filter(|other| other.purpose == Purpose::Query).count() >= QUERIES_MAX {
            return None;
        }
        let usable = idle(&self.others).filter(|(_, slot, _)| slot.request.login == request.login);
        usable
            .max_by_key(|(.., idle)| idle.since)
            .map(|(id, ..)| Grant::Reuse(id))
            .or_else(|| self.new_slot())
    }

    /// Prefers the connection that has been idle longest, because its writer is least likely to want it back.
    fn idle_slot_for_rows(&self, request: &Request, now: Instant) -> Option<Grant<u64>> {
        let usable = idle(&self.rows)
            .filter(|(_, slot, idle)| idle.is_shareable && slot.request.login == request.login);
        if let Some((id, ..)) = usable.min_by_key(|(.., idle)| idle.since) {
            return Some(Grant::Reuse(id));
        }
        // A connection that is in regular use is spared for one turn, in which a usable one may become idle.
        let replaceable = idle(&self.rows)
            .filter(|(_, slot, idle)| slot.opened.max(idle.since.min(request.since)) + TURN <= now);
        replaceable.min_by_key(|(.., idle)| idle.since).map(|(id, ..)| Grant::Replace(id))
    }
}

fn busy<'s, C>(slots: &'s [(u64, &'s Slot<C>)]) -> impl Iterator<Item = &'s Request> {
    slots.iter().filter(|(_, slot)| slot.idle.is_none()).map(|(_, slot)| &slot.request)
}

fn idle<'s, C>(slots: &'s [(u64, &'s Slot<C>)]) -> impl Iterator<Item = (u64, &'s Slot<C>, &'s Idle<C>)> {
    slots.iter().filter_map(|(id, slot)| Some((*id, *slot, slot.idle.as_ref()?)))
}
