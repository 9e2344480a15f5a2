//! Remembers a fact about each field path, for records that mostly have the same fields in the same order.

use std::borrow::Cow;

/// The most paths that a cache remembers. It bounds the time of a search.
const PATHS_MAX: usize = 256;

/// The path of a field during a walk through an object. It needs no allocation.
#[derive(Clone, Copy)]
pub(super) struct LinkedPath<'p> {
    pub(super) parent: Option<&'p LinkedPath<'p>>,
    pub(super) name: &'p str,
}

impl LinkedPath<'_> {
    /// Returns the names, beginning with the outermost.
    pub(super) fn names(&self) -> Vec<Cow<'static, str>> {
        let mut names = self.parent.map(LinkedPath::names).unwrap_or_default();
        names.push(Cow::Owned(self.name.to_owned()));
        names
    }

    fn equals(&self, names: &[Cow<'_, str>]) -> bool {
        names.split_last().is_some_and(|(last, above)| {
            last == self.name && self.parent.map_or(above.is_empty(), |parent| parent.equals(above))
        })
    }
}

/// A fact for each of the first paths.
pub(super) struct PathCache<V> {
    known: Vec<(Vec<Cow<'static, str>>, V)>,
    /// The index of the path that is expected next.
    next: usize,
}

impl<V> Default for PathCache<V> {
    fn default() -> Self {
        Self { known: Vec::new(), next: 0 }
    }
}

impl<V: Copy> PathCache<V> {
    /// Returns the fact about a path, which `find` determines if it is not remembered.
    pub(super) fn get(&mut self, path: &LinkedPath<'_>, find: impl FnOnce() -> V) -> V {
        // If records have more paths than fit, most searches would fail, so only the expected path is tried.
        let count = self.known.len();
        let is_full = count == PATHS_MAX;
        let mut tried = (self.next..count).chain(0..self.next).take(if is_full { 1 } else { count });

        if let Some(index) = tried.find(|index| path.equals(&self.known[*index].0)) {
            self.next = index + 1;
            return self.known[index].1;
        }

        let fact = find();
        if !is_full {
            self.known.push((path.names(), fact));
        }
        self.next = 0;
        fact
    }
}
