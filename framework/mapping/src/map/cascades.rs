//! Stops a delete whose cascade neither the source nor the copy would carry out.
//!
//! MySQL may leave cascaded changes out of its binlog, and replica mode turns the actions of the copy off.
//! The children of a deleted row would then outlive it.

use std::sync::OnceLock;

use super::mapping::Mapping;
use crate::table::object::TableObject;

pub(crate) const DECIDE_CASCADES: &str = "If the source logs cascades, set source_cascades = \"logged\". If the \
    application changes the child rows itself, set source_cascades = \"children-first\". Otherwise, set \
    source_cascades = \"accept-orphans\", which leaves them in the copy";

impl Mapping {
    /// Returns the foreign keys to a copy whose actions replica mode has turned off, each with whether it has
    /// one for deletes. There are none once `source_cascades` is set.
    pub(crate) fn undecided_cascades(&self) -> impl Iterator<Item = (String, bool)> {
        let is_undecided = self.section.is_copy() && self.section.source_cascades.is_none();
        self.table.objects().iter().filter_map(move |object| match object {
            TableObject::DisabledAction { name, child, is_on_delete } if is_undecided => {
                Some((format!("{name} of {child}"), *is_on_delete))
            }
            _ => None,
        })
    }

    /// Sets `has_mysql_source`. A comparison writes nothing, so it needs no decision.
    pub(super) fn choose_cascade_check(&mut self) {
        let removes_rows = self.section.has_deleting_records() && self.section.soft.is_none();
        let has_delete_action = self.undecided_cascades().any(|(_, is_on_delete)| is_on_delete);
        self.has_mysql_source =
            (removes_rows && has_delete_action && !self.section.is_read_only).then(OnceLock::new);
    }
}
