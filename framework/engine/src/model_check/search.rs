//! Explores every state that a scenario can reach with `stateright`, and then walks the recorded graph
//! backwards.
//!
//! Safety must hold in every state. Liveness means that from every state, one in which everything is stored
//! can be reached without another fault. The checker's own `eventually` does not detect cycles, so liveness
//! is checked by walking back from the final states.
//!
//! Safety has three parts:
//! - Each record below the stored offset is in the database exactly once, unless it was skipped, was passed
//!   over by a reset, or has expired. No record at or above that offset is in the database.
//! - Only the process that most recently took ownership of a partition advances its offset.
//! - The outcome of an unconfirmed commit is determined correctly, and its batch is not retried until then.

use std::collections::{HashMap, HashSet};
use std::fmt::Write as _;
use std::hash::{Hash, Hasher};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use stateright::{Checker, HasDiscoveries, Model, Property};

use super::action::ModelAction;
use super::scenarios::Scenario;
use super::world::ModelWorld;

/// A state of the model, with the hash that identifies it.
#[derive(Clone, Debug)]
pub(super) struct HashedWorld {
    world: Arc<ModelWorld>,
    number: u64,
}

impl HashedWorld {
    fn new(world: ModelWorld) -> Self {
        let mut mixer = StateHasher(0);
        world.hash(&mut mixer);
        Self { world: Arc::new(world), number: mixer.finish() }
    }
}

impl PartialEq for HashedWorld {
    fn eq(&self, other: &Self) -> bool {
        self.number == other.number
    }
}

impl Hash for HashedWorld {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.number);
    }
}

/// A hasher that is fast without optimization. Each word is mixed in reversibly, so two states that differ in
/// one word never collide.
struct StateHasher(u64);

impl Hasher for StateHasher {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for chunk in bytes.chunks(8) {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            self.write_u64(u64::from_le_bytes(word));
        }
    }

    fn write_u8(&mut self, number: u8) {
        self.write_u64(u64::from(number));
    }

    fn write_u32(&mut self, number: u32) {
        self.write_u64(u64::from(number));
    }

    fn write_u64(&mut self, number: u64) {
        let mixed = (self.0.rotate_left(5) ^ number).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        self.0 = mixed ^ (mixed >> 32);
    }

    fn write_usize(&mut self, number: usize) {
        self.write_u64(number as u64);
    }
}

/// A transition that the search has taken.
#[derive(Clone, Copy)]
struct Transition {
    from: u64,
    to: u64,
    action: ModelAction,
}

/// The transitions and final states that the search has found.
#[derive(Default)]
struct StateGraph {
    taken: Vec<Transition>,
    done: Vec<u64>,
}

struct ScenarioModel {
    scenario: Scenario,
    graph: Arc<Mutex<StateGraph>>,
}

impl Model for ScenarioModel {
    type State = HashedWorld;
    type Action = ModelAction;

    fn init_states(&self) -> Vec<HashedWorld> {
        vec![HashedWorld::new(ModelWorld::new(&self.scenario))]
    }

    fn actions(&self, state: &HashedWorld, actions: &mut Vec<ModelAction>) {
        if state.world.is_done(&self.scenario) {
            self.graph.lock().unwrap().done.push(state.number);
        }
        state.world.actions(&self.scenario, actions);
    }

    fn next_state(&self, last: &HashedWorld, action: ModelAction) -> Option<HashedWorld> {
        let next = HashedWorld::new(last.world.next(&self.scenario, action)?);
        self.graph.lock().unwrap().taken.push(Transition { from: last.number, to: next.number, action });
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("every record is stored once", |model: &Self, state: &HashedWorld| {
                state.world.is_exact(&model.scenario)
            }),
            Property::always("what is settled and believed is true", |_: &Self, state: &HashedWorld| {
                state.world.wrong.is_none()
            }),
        ]
    }
}

/// The result of a search.
pub(super) struct SearchResult {
    /// A line with the statistics of the search.
    pub(super) summary: String,
    /// The violated property, with the steps that lead to the violation.
    pub(super) broken: Option<String>,
}

/// Searches a scenario completely, or until the first violation. With one thread, the result is deterministic
/// and has the shortest path.
pub(super) fn search(scenario: Scenario, threads: usize) -> SearchResult {
    let began = Instant::now();
    let graph = Arc::new(Mutex::new(StateGraph::default()));
    let model = ScenarioModel { scenario, graph: Arc::clone(&graph) };
    let checker =
        model.checker().threads(threads).finish_when(HasDiscoveries::AnyFailures).spawn_bfs().join();
    let unsafe_path = checker.discoveries().into_iter().next().map(|(name, path)| {
        let last = path.last_state().world.wrong.unwrap_or(name);
        let steps: Vec<ModelAction> = path.into_actions();
        format!("{last}, after{}", listed(&steps))
    });
    let graph = std::mem::take(&mut *graph.lock().unwrap());
    let (states, steps) = (checker.unique_state_count(), graph.taken.len());
    let broken = unsafe_path.or_else(|| {
        let stuck = graph.stuck()?;
        Some(format!("nothing leads on to the end, after{}", listed(&stuck)))
    });
    let Scenario { name, budget, .. } = scenario;
    let summary = format!(
        "model: {name}: {states} states, {steps} steps, up to {budget} faults a run, {:.1} s",
        began.elapsed().as_secs_f64()
    );
    SearchResult { summary, broken }
}

fn listed(steps: &[ModelAction]) -> String {
    steps.iter().fold(String::new(), |mut text, step| {
        let _ = write!(text, "\n    {step:?}");
        text
    })
}

impl StateGraph {
    /// Returns the shortest path to a state from which the end cannot be reached without a fault, or `None`
    /// if there is no such state.
    fn stuck(&self) -> Option<Vec<ModelAction>> {
        let mut before: HashMap<u64, Vec<u64>> = HashMap::new();
        for taken in self.taken.iter().filter(|taken| !matches!(taken.action, ModelAction::Fault(_))) {
            before.entry(taken.to).or_default().push(taken.from);
        }
        let mut leads: HashSet<u64> = self.done.iter().copied().collect();
        let mut open = self.done.clone();
        while let Some(state) = open.pop() {
            for from in before.get(&state).into_iter().flatten() {
                if leads.insert(*from) {
                    open.push(*from);
                }
            }
        }
        let stuck = self.taken.iter().find(|taken| !leads.contains(&taken.to))?;
        let mut came: HashMap<u64, Transition> = HashMap::new();
        for taken in &self.taken {
            came.entry(taken.to).or_insert(*taken);
        }
        let (mut way, mut at) = (vec![stuck.action], stuck.from);
        // Stop at the initial state, which has no predecessor except through a cycle.
        let first = self.taken.first()?.from;
        while at != first {
            let taken = came.get(&at)?;
            way.push(taken.action);
            at = taken.from;
        }
        way.reverse();
        Some(way)
    }
}
