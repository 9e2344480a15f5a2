//! Finds the fields that may hold rows which the option `rows` does not reach. `exclude = ["value.*"]` does
//! not cover them, because they are what a producer has changed, and not its envelope. There are two kinds:
//!
//! - With `rows = "value.entry.0.messages"`, the other objects and arrays in `entry`.
//! - The objects and arrays of a value that lacks the path, such as `body` in place of `data`.
//!   A heartbeat has only scalars.

use std::borrow::Cow;

use oncesink_engine::Reason;
use oncesink_engine::internal::path::element_index;

use super::treatment::holds_data;
use super::{Search, starts_with};
use crate::config::exclusions::Root;
use crate::decode::document::JsonNode;
use crate::decode::json;
use crate::map::mapping::UnknownFieldPolicy;
use crate::map::projection::Coverage;
use crate::route::step::RowAction;

impl<'s, 'b> Search<'s, 'b> {
    #[inline]
    pub(super) fn search_hidden_rows(&mut self) {
        let has_position = |rows: &[String]| rows.iter().any(|name| element_index(name).is_some());
        if self.step.action == RowAction::Nothing || self.paths_of_rows().any(has_position) {
            self.search_container(self.value.node());
        }
    }

    /// Returns whether a path is that of some rows, or leads to them.
    pub(super) fn leads_to_rows(&self, path: &[impl AsRef<str>]) -> bool {
        self.paths_of_rows().any(|rows| starts_with(rows, path))
    }

    fn paths_of_rows(&self) -> impl Iterator<Item = &'s [String]> {
        self.step.input.mappings().filter_map(|(_, mapping)| mapping.section.rows.as_deref())
    }

    #[cold]
    fn search_container(&mut self, container: JsonNode<'b>) {
        let is_array = container.raw.starts_with('[');
        let children: Vec<(Cow<'b, str>, &'b str)> = match is_array {
            true => {
                let elements = json::elements(container.raw).unwrap_or_default().into_iter().enumerate();
                elements.map(|(nth, raw)| (nth.to_string().into(), raw)).collect()
            }
            false => json::fields(container.raw).unwrap_or_default(),
        };

        for (name, raw) in children {
            let schema = container.schema.and_then(|schema| schema.child(&name));
            self.path.push(name);
            self.visit_child(JsonNode { raw, schema }, is_array);
            self.path.pop();
        }
    }

    fn visit_child(&mut self, node: JsonNode<'b>, is_element: bool) {
        let input = self.step.input;
        let is_rows = self.paths_of_rows().any(|rows| starts_with(&self.path, rows));
        let is_named = input
            .mappings()
            .any(|(_, one)| one.section.excluded.at_named(Root::Value, &self.path).is_excluded);
        let read = input.mappings().map(|(_, mapping)| self.coverage_by(mapping, &self.path)).max();
        if is_rows || is_named || read == Some(Coverage::All) || !holds_data(node) {
            return;
        }

        let is_container = node.raw.starts_with(['{', '[']);
        if is_container && self.leads_to_rows(&self.path) {
            return self.search_container(node);
        }

        let is_under_wildcard = self.exclusion().is_excluded;
        let is_partly_read =
            read == Some(Coverage::Part) || self.tested_paths().any(|tested| starts_with(tested, &self.path));
        let reason = if is_element && !is_under_wildcard {
            self.judge(node).or_else(|| self.judge_hidden_rows().filter(|_| self.step.mapping.is_selection()))
        } else if is_element {
            self.judge_hidden_rows().filter(|_| is_container)
        } else if !(is_container && is_under_wildcard && self.facts().may_have_moved_rows) {
            None
        } else if is_partly_read && node.raw.starts_with('{') {
            return self.search_container(node);
        } else {
            self.judge_hidden_rows().filter(|_| !is_partly_read)
        };

        if let Some(reason) = reason {
            self.found.add(reason, &self.path);
        }
    }

    /// Redis ignores single fields without an option, but no rows.
    fn judge_hidden_rows(&self) -> Option<Reason> {
        let mut owners = self.owners().map(|(_, owner)| owner);
        let is_ignored =
            owners.all(|owner| owner.unknown == UnknownFieldPolicy::Ignore && !owner.is_selection());
        (!is_ignored && !self.is_stored_whole() && !self.is_metadata()).then_some(Reason::UnreadField)
    }
}
