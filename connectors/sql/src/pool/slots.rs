//! Decides which request gets which connection. It does no I/O.
//!
//! A *slot* is the right to have one connection. It is *busy* from the moment it is granted, and *idle* while
//! the pool has its connection.
//!
//! Invariants: the slots never exceed the budget. Slots for rows leave the reserve to the other purposes, and
//! the last slot is only for [`Purpose::Rescue`]. A caller that has a slot therefore cannot deadlock by asking
//! for one of a later purpose. A connection for rows is reused only within its [`ConnectionGroup`].
//!
//! A slot does not guarantee a connection, because other processes want the same room on the server. The
//! slots therefore grow in steps, and a login that waits in a pooler's queue gets the place of an idle
//! connection.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::time::{Duration, Instant};

use oncesink_engine::internal::store::{
    ConnectionBudget, ConnectionDemand, ConnectionGroup, ConnectionLimit, SessionSharing,
};

use super::queue::QueueDetector;

/// The logins in progress may take one of this many parts of the server's free room. Other processes may have
/// seen the same room, and each finished login reads it again.
const ROOM_PARTS: usize = 4;
/// The number of logins that may be in progress, however little room is known to be free.
const LOGINS_MIN: usize = 2;
/// The number of short queries that run at once. It limits the connections that idle sinks keep open.
const QUERIES_MAX: usize = 4;
/// Claims wait while this many connections are busy with other work than rows, however many sinks there are.
const OTHERS_MAX: usize = 16;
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
    stage: Stage,
    idle: Option<Idle<C>>,
}

/// How far a slot is from having a usable connection.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Empty,
    /// The login has waited since this time, and can be granted a connection to close.
    LoggingIn(Instant),
    /// The connection is open, but has yet to read the server's limits.
    Connected,
    Ready,
}

impl<C> Slot<C> {
    fn is_connected(&self) -> bool {
        matches!(self.stage, Stage::Connected | Stage::Ready)
    }
}

pub(super) struct Idle<C> {
    pub(super) connection: C,
    pub(super) since: Instant,
}

/// The slots of one server and the requests that wait for them. A slot has the id of its request.
pub(super) struct Slots<C> {
    members: BTreeMap<u64, ConnectionDemand>,
    room: Option<usize>,
    queue: QueueDetector,
    /// The number of slots that the budget allows even on a full server.
    assured: usize,
    /// Beyond the assured slots, no slot is added while this many logins are in progress.
    logins_max: usize,
    /// There is no budget without a sink, because a command may need several connections at once.
    budget: Option<ConnectionBudget>,
    /// Whether a limited budget or a pooler's queue has made a writer take over the slot of another.
    pub(super) has_taken_turns: bool,
    waiting: BTreeMap<u64, Request>,
    slots: BTreeMap<u64, Slot<C>>,
    last_id: u64,
}

impl<C> Slots<C> {
    pub(super) fn new() -> Self {
        Self {
            members: BTreeMap::new(),
            room: None,
            queue: QueueDetector::default(),
            assured: usize::MAX,
            logins_max: LOGINS_MIN,
            budget: None,
            has_taken_turns: false,
            waiting: BTreeMap::new(),
            slots: BTreeMap::new(),
            last_id: 0,
        }
    }

    fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    pub(super) fn budget(&self) -> Option<&ConnectionBudget> {
        self.budget.as_ref()
    }

    pub(super) fn demand(&self, member: u64) -> ConnectionDemand {
        self.members.get(&member).copied().unwrap_or_default()
    }

    /// Returns whether a pooler is known to queue our logins.
    pub(super) fn is_queued(&self) -> bool {
        self.queue.room().is_some()
    }

    /// Returns whether a sink keeps its sessions to itself because of a user's SQL or trigger.
    pub(super) fn has_private_sessions(&self) -> bool {
        self.members.values().any(|demand| demand.sharing == SessionSharing::Sink)
    }

    pub(super) fn join(&mut self) -> u64 {
        let member = self.next_id();
        self.members.insert(member, ConnectionDemand::default());
        member
    }

    /// Changes what a store needs, unless it has left.
    pub(super) fn configure(&mut self, member: u64, change: impl FnOnce(&mut ConnectionDemand)) {
        let Some(demand) = self.members.get_mut(&member) else { return };
        let before = *demand;
        change(demand);
        if *demand != before {
            self.update_budget();
        }
    }

    /// Records the server's limits, which were read with the connections that are open now.
    pub(super) fn set_limits(&mut self, limits: &[ConnectionLimit]) {
        let usage = Usage::new(self);
        let ours = usage.rows.iter().chain(&usage.others).filter(|(_, slot)| slot.is_connected()).count();
        let has_one_login = self.budget().is_none_or(|budget| budget.logins() == 1);

        let limits = limits.iter().filter(|limit| limit.is_server_wide || has_one_login);
        self.set_room(limits.map(|limit| limit.room_beside(limit.in_use.saturating_sub(ours))).min());
        self.logins_max =
            self.room.map_or(usize::MAX, |room| (room.saturating_sub(ours) / ROOM_PARTS).max(LOGINS_MIN));
    }

    /// Records that a pooler hides the server's limits, so that no login waits for them to be read.
    pub(super) fn set_limits_hidden(&mut self) {
        self.logins_max = usize::MAX;
    }

    pub(super) fn set_room(&mut self, room: Option<usize>) {
        self.room = room;
        self.update_budget();
    }

    fn update_budget(&mut self) {
        let has_sink = self.members.values().any(|member| member.writers > 0);
        let budget = |room| has_sink.then(|| ConnectionBudget::new(&self.members, room));
        self.budget = budget(self.room.into_iter().chain(self.queue.room()).min());
        self.assured = budget(Some(0)).map_or(usize::MAX, |budget| budget.shared());
    }

    fn set_stage(&mut self, id: u64, stage: Stage) {
        if let Some(slot) = self.slots.get_mut(&id) {
            slot.stage = stage;
        }
    }

    fn connections(&self) -> usize {
        self.slots.values().filter(|slot| slot.is_connected()).count()
    }

    /// Records that a slot waits for its login. Each call can lead to one [`Grant::Replace`] for that slot.
    pub(super) fn set_logging_in(&mut self, id: u64, now: Instant) {
        self.set_stage(id, Stage::LoggingIn(now));
    }

    pub(super) fn set_login_failed(&mut self, id: u64) {
        self.set_stage(id, Stage::Empty);
        self.queue.record_failure();
    }

    /// Records that a slot's login has succeeded.
    pub(super) fn set_connected(&mut self, id: u64, began: Instant, now: Instant) {
        self.set_stage(id, Stage::Connected);
        self.queue.record_success(began, self.connections(), now);
        self.update_budget();
    }

    /// Records that a slot's connection is ready for use.
    pub(super) fn set_ready(&mut self, id: u64) {
        self.set_stage(id, Stage::Ready);
    }

    pub(super) fn request(&mut self, request: Request) -> u64 {
        let login = BuildHasherDefault::<DefaultHasher>::default().hash_one(&request.login);
        self.configure(request.member, |demand| demand.login = Some(login));

        let id = self.next_id();
        self.waiting.insert(id, request);
        id
    }

    /// Answers one overdue login or one request if possible.
    pub(super) fn next_grant(&mut self, now: Instant) -> Option<(u64, Grant<C>)> {
        self.grant_to_login(now).or_else(|| self.grant_to_request(now))
    }

    /// Gives an overdue login an idle connection to close. It prefers one with the same login, because a
    /// pooler usually has a pool for each role and database.
    fn grant_to_login(&mut self, now: Instant) -> Option<(u64, Grant<C>)> {
        let connections = self.connections();
        let is_overdue = |stage| matches!(stage, Stage::LoggingIn(since) if self.queue.is_overdue(since, connections, now));
        let (&id, overdue) = self.slots.iter().find(|(_, slot)| is_overdue(slot.stage))?;

        let writers =
            self.slots.values().filter(|slot| slot.is_connected() && slot.request.is_for_rows()).count();
        let may_close_writer = self.queue.may_close_writer(writers, now);
        let may_close =
            |slot: &Slot<C>| slot.opened + TURN <= now && (may_close_writer || !slot.request.is_for_rows());
        let ranked = self.slots.iter().filter(|(_, slot)| may_close(slot)).filter_map(|(id, slot)| {
            Some((slot.request.login != overdue.request.login, slot.idle.as_ref()?.since, *id))
        });
        let (.., closed) = ranked.min()?;

        self.queue.record_close(connections, now);
        self.has_taken_turns |= self.is_queued();
        self.set_stage(id, Stage::Empty);
        Some((id, Grant::Replace(self.slots.remove(&closed)?.idle?.connection)))
    }

    /// The store with the fewest busy slots goes first, and then the oldest request.
    fn grant_to_request(&mut self, now: Instant) -> Option<(u64, Grant<C>)> {
        self.waiting.first_key_value()?;
        let usage = Usage::new(self);
        let mut order = Vec::from_iter(&self.waiting);
        order.sort_by_cached_key(|(_, request)| usage.busy_slots_of(request));
        let (id, choice) =
            order.into_iter().find_map(|(id, request)| Some((*id, usage.choose(request, now)?)))?;
        if let Grant::Replace(other) | Grant::Reuse(other) = &choice {
            let is_limited = self.budget().is_some_and(ConnectionBudget::is_limited);
            self.has_taken_turns |= is_limited && self.slots.get(other)?.request.is_for_rows();
        }

        let stage = if matches!(choice, Grant::Reuse(_)) { Stage::Ready } else { Stage::Empty };
        let (grant, opened) = match choice {
            Grant::Open => (Grant::Open, now),
            Grant::Replace(other) => (Grant::Replace(self.slots.remove(&other)?.idle?.connection), now),
            Grant::Reuse(other) => {
                let slot = self.slots.remove(&other)?;
                (Grant::Reuse(slot.idle?.connection), slot.opened)
            }
        };
        let request = self.waiting.remove(&id)?;
        self.slots.insert(id, Slot { request, opened, stage, idle: None });
        Some((id, grant))
    }

    /// Makes a slot idle. If the budget or its group's quota has shrunk, the connection may be dropped instead.
    pub(super) fn park(&mut self, id: u64, idle: Idle<C>) {
        if self.slots.get(&id).is_some_and(|slot| Usage::new(self).is_surplus(&slot.request)) {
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
        self.update_budget();
        self.drop_idle(|request| request.member == member);
    }

    fn drop_idle(&mut self, is_dropped: impl Fn(&Request) -> bool) {
        self.slots.retain(|_, slot| slot.idle.is_none() || !is_dropped(&slot.request));
    }

    /// Removes a connection that has been idle for `idle_max`, or an idle one that exceeds a shrunken budget.
    pub(super) fn next_expired(&mut self, now: Instant, idle_max: Duration) -> Option<C> {
        if self.queue.expire(now) {
            self.update_budget();
        }

        let usage = Usage::new(self);
        let is_expired = |slot: &Slot<C>| {
            let Some(idle) = &slot.idle else { return false };
            idle.since + idle_max <= now || usage.is_surplus(&slot.request)
        };
        let id = *self.slots.iter().find(|(_, slot)| is_expired(slot))?.0;
        Some(self.slots.remove(&id)?.idle?.connection)
    }
}

/// The slots that count against the budget, at one moment.
struct Usage<'s, C> {
    members: &'s BTreeMap<u64, ConnectionDemand>,
    /// The budget, if it gives each group a quota.
    quotas: Option<&'s ConnectionBudget>,
    has_budget: bool,
    limit: usize,
    rows_max: usize,
    /// Whether a slot may be added before another login has finished.
    may_grow: bool,
    /// The number of short queries that run at once with the same login.
    queries_of_login_max: usize,
    /// The stores whose writers have connections outside the budget.
    exempt: BTreeSet<u64>,
    rows: Vec<(u64, &'s Slot<C>)>,
    others: Vec<(u64, &'s Slot<C>)>,
}

/// The slots for rows that a request competes for.
struct Competition<'s, C> {
    slots: Vec<(u64, &'s Slot<C>)>,
    slots_max: usize,
}

impl<'s, C> Usage<'s, C> {
    fn new(slots: &'s Slots<C>) -> Self {
        let budget = slots.budget();
        let limit = budget.map_or(usize::MAX, ConnectionBudget::shared);
        let is_exempt = |demand| budget.is_some_and(|budget| budget.has_own_connections(demand));
        let exempt = BTreeSet::from_iter(
            slots.members.iter().filter(|(_, demand)| is_exempt(*demand)).map(|(id, _)| *id),
        );

        let all = slots.slots.iter().map(|(id, slot)| (*id, slot));
        let (mut rows, others): (Vec<_>, Vec<_>) = all.partition(|(_, slot)| slot.request.is_for_rows());
        rows.retain(|(_, slot)| !exempt.contains(&slot.request.member));
        let logins = rows.iter().chain(&others).filter(|(_, slot)| slot.stage != Stage::Ready).count();

        Self {
            members: &slots.members,
            quotas: budget.filter(|budget| !budget.is_limited()),
            has_budget: budget.is_some(),
            limit,
            rows_max: limit - budget.map_or(0, ConnectionBudget::reserved),
            may_grow: rows.len() + others.len() < slots.assured || logins < slots.logins_max,
            queries_of_login_max: (QUERIES_MAX / budget.map_or(1, ConnectionBudget::logins)).max(1),
            exempt,
            rows,
            others,
        }
    }

    fn group(&self, member: u64) -> ConnectionGroup {
        self.members.get(&member).map_or(ConnectionGroup::Sink(member), |demand| demand.group(member))
    }

    /// Returns whether two stores compete for the same slots for rows.
    fn are_rivals(&self, one: u64, other: u64) -> bool {
        self.quotas.is_none() || self.group(one) == self.group(other)
    }

    /// With quotas, a group may also have the spare slots that the other groups do not use.
    fn competition(&self, request: &Request) -> Competition<'s, C> {
        let (slots, rest): (Vec<_>, Vec<(u64, &Slot<C>)>) =
            self.rows.iter().partition(|(_, slot)| self.are_rivals(slot.request.member, request.member));
        let Some(budget) = self.quotas else { return Competition { slots, slots_max: self.rows_max } };

        let mut counts = BTreeMap::<_, usize>::new();
        for (_, slot) in rest {
            *counts.entry(self.group(slot.request.member)).or_default() += 1;
        }
        let taken = counts.iter().map(|(group, count)| count.saturating_sub(budget.quota(*group))).sum();
        let slots_max = budget.quota(self.group(request.member)) + budget.spare().saturating_sub(taken);
        Competition { slots, slots_max }
    }

    /// Returns whether the slot of this request is one too many.
    fn is_surplus(&self, request: &Request) -> bool {
        if !request.is_for_rows() {
            return self.rows.len() + self.others.len() > self.limit;
        }
        let competition = self.competition(request);
        !self.exempt.contains(&request.member) && competition.slots.len() > competition.slots_max
    }

    /// Returns the number of busy slots that the requesting store has for the same kind of work.
    fn busy_slots_of(&self, request: &Request) -> usize {
        let slots = if request.is_for_rows() { &self.rows } else { &self.others };
        busy(slots).filter(|other| other.member == request.member).count()
    }

    /// Returns whether a store may have one more busy slot for rows. Up to half of them are kept for the sinks
    /// that have none, because the store's transactions may hang.
    fn is_fair(&self, request: &Request) -> bool {
        if self.busy_slots_of(request) == 0 {
            return true;
        }

        let Competition { slots, slots_max } = self.competition(request);
        let served = BTreeSet::from_iter(busy(&slots).map(|other| other.member));
        let sinks =
            self.members.iter().filter(|(id, demand)| demand.writers > 0 && !self.exempt.contains(id));
        let unserved = sinks.filter(|(id, _)| !served.contains(id) && self.are_rivals(**id, request.member));
        busy(&slots).count() + unserved.count().min(slots_max / 2) < slots_max
    }

    /// Returns how a request can be granted now. The grant holds the id of an idle slot.
    fn choose(&self, request: &Request, now: Instant) -> Option<Grant<u64>> {
        let kept_for_rescue = usize::from(request.purpose != Purpose::Rescue);
        let has_room = self.rows.len() + busy(&self.others).count() + kept_for_rescue < self.limit;
        let grant = match request.purpose {
            Purpose::Rows if self.exempt.contains(&request.member) => return Some(Grant::Open),
            Purpose::Rows if !self.is_fair(request) => None,
            Purpose::Rows => self.slot_for_rows(request, has_room, now),
            _ if !has_room => None,
            Purpose::Control if self.quotas.is_some() && busy(&self.others).count() >= OTHERS_MAX => None,
            Purpose::Query => self.slot_for_query(request),
            Purpose::Control => self.slot_for_control(),
            Purpose::Rescue => return self.new_slot(),
        };
        grant.filter(|grant| self.may_grow || *grant != Grant::Open)
    }

    fn new_slot(&self) -> Option<Grant<u64>> {
        if self.rows.len() + self.others.len() < self.limit {
            return Some(Grant::Open);
        }
        idle(&self.others).min_by_key(|(.., idle)| idle.since).map(|(id, ..)| Grant::Replace(id))
    }

    /// Replaces the idle connection of an earlier claim, so that a series of claims does not fill the budget.
    /// Without a budget, it replaces any idle one. Nothing else would limit a command that alternates between
    /// changes and queries, because each query takes over the connection of the change before it.
    fn slot_for_control(&self) -> Option<Grant<u64>> {
        let earlier = idle(&self.others)
            .find(|(_, slot, _)| !self.has_budget || slot.request.purpose == Purpose::Control);
        earlier.map(|(id, ..)| Grant::Replace(id)).or_else(|| self.new_slot())
    }

    /// Prefers the connection that was used last, so that the others expire.
    fn slot_for_query(&self, request: &Request) -> Option<Grant<u64>> {
        let queries = Vec::from_iter(busy(&self.others).filter(|other| other.purpose == Purpose::Query));
        let of_login = queries.iter().filter(|other| other.login == request.login).count();
        if queries.len() >= QUERIES_MAX || of_login >= self.queries_of_login_max {
            return None;
        }

        let usable = idle(&self.others).filter(|(_, slot, _)| slot.request.login == request.login);
        usable
            .max_by_key(|(.., idle)| idle.since)
            .map(|(id, ..)| Grant::Reuse(id))
            .or_else(|| self.new_slot())
    }

    /// Prefers the connection that has been idle longest, because its writer is least likely to want it back.
    fn slot_for_rows(&self, request: &Request, has_room: bool, now: Instant) -> Option<Grant<u64>> {
        let Competition { mut slots, slots_max } = self.competition(request);
        if slots.len() < slots_max {
            if has_room && self.rows.len() < self.rows_max {
                return self.new_slot();
            }
            // Other groups may still have slots from before their quotas shrank.
            slots.extend(self.rows.iter().filter(|(_, slot)| self.is_surplus(&slot.request)));
        }

        let may_reuse = self.members.get(&request.member)?.sharing != SessionSharing::Writer;
        let usable = idle(&slots).filter(|(_, slot, _)| {
            may_reuse
                && slot.request.login == request.login
                && self.group(slot.request.member) == self.group(request.member)
        });
        if let Some((id, ..)) = usable.min_by_key(|(.., idle)| idle.since) {
            return Some(Grant::Reuse(id));
        }

        // A connection that is in regular use is spared for one turn, in which a usable one may become idle.
        let replaceable = idle(&slots)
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
