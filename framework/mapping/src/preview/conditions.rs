//! Warns about conditions that take a missing field for real data, and so delete or drop the wrong records.

use oncesink_engine::internal::manual::CONDITIONS;
use oncesink_engine::internal::path::Path;
use oncesink_engine::{Diagnostic, Record};

use crate::config::{FieldPath, FilterInput, RecordFilter};
use crate::decode::arena::RecordArena;
use crate::route::router::RecordRouter;
use crate::route::topic::{TableRoute, TopicRoutes};

/// The number of records from which a test counts as always met.
const RECORDS_MIN: usize = 20;

/// The code of the warnings about a path that a condition tests, and that no sampled record has.
pub(super) const MISSING_CONDITION_PATH: &str = "missing_condition_path";

/// Returns whether a topic has a condition that can cause such a warning.
pub(super) fn needs_sample(topic: &TopicRoutes) -> bool {
    !existence_tests(topic).is_empty()
}

pub(super) fn warnings(topic: &TopicRoutes, records: &[Record<'_>]) -> Vec<Diagnostic> {
    if !needs_sample(topic) {
        return Vec::new();
    }

    let arena = RecordArena::default();
    let mut router = RecordRouter::new(topic, &arena);
    let mut always_met = existence_tests(topic);
    let mut has_value = false;
    for record in records {
        // Errors are ignored here, because a bad record is reported when it is written.
        let _ = router.route_values(record, &mut |input| {
            if input.value.is_some() {
                has_value = true;
                always_met.retain(|test| test.is_met_without_data(input.tested));
            }
            Ok(())
        });
    }

    let is_proven = has_value && records.len() >= RECORDS_MIN;
    always_met.iter().filter(|_| is_proven).map(ExistenceTest::warning).collect()
}

/// One `exists = false` of `delete_when` or of a skip mapping.
struct ExistenceTest<'t> {
    option: &'static str,
    path: &'t FieldPath,
    /// The conditions on that path.
    filter: RecordFilter,
}

fn existence_tests(topic: &TopicRoutes) -> Vec<ExistenceTest<'_>> {
    let filters = topic.among(&topic.configured).filter_map(|(_, section)| match section {
        TableRoute::Write(mapping) => Some(("delete_when", mapping.section.delete_when.as_ref()?)),
        TableRoute::Skip(when) => Some(("mode = \"skip\"", when)),
    });

    let mut tests = Vec::new();
    for (option, filter) in filters {
        for path in filter.absent_paths() {
            tests.push(ExistenceTest { option, path, filter: filter.only(|other| other == path) });
        }
    }
    tests
}

impl ExistenceTest<'_> {
    /// Returns whether a record meets the test only by lacking the field altogether.
    fn is_met_without_data(&self, input: FilterInput<'_, '_>) -> bool {
        let is_null = || match (self.path, input.value) {
            (FieldPath::Record(Path::Value(path)), Some(value)) => matches!(value.json_at(path), Ok(Some(_))),
            _ => false,
        };
        self.filter.fits(input) == Ok(true) && !is_null()
    }

    fn warning(&self) -> Diagnostic {
        let Self { option, path, .. } = self;
        let text = format!(
            "{option}: {path} is missing in every sampled record, so each of them meets exists = false"
        );
        Diagnostic::warning(MISSING_CONDITION_PATH, text)
            .about(format!("{option} {path}"))
            .with_manual(CONDITIONS)
    }
}
