//! The stage that is being collected: when it must end, and in which order its targets are written.
//!
//! Targets are written in the order of their table mappings, which list parent tables before their children.
//! If a topic has several mappings, all deletes of the stage run before that, in the reverse order. The
//! [parent module](super) defines the terms.

use std::cmp::Ordering;

use oncesink_engine::BadRecord;

use super::PendingStep;
use super::preceding::Preceding;
use super::target::{Overtaken, TargetStage};
use crate::batch::changes::Changes;
use crate::batch::equal_keys::EqualKeys;
use crate::batch::order::{OrderRules, TopicOrder};
use crate::route::topic::TopicRoutes;

pub(super) struct CurrentStage<'m> {
    /// The changes, indexed by target.
    by_target: Vec<Option<TargetStage<'m>>>,
    /// The targets that have changes.
    used_targets: Vec<usize>,
    /// The topic of the stage, if it has several table mappings. Such a topic shares no stage with another.
    multi_mapping_topic: Option<&'m TopicRoutes>,
    /// The topic of the current records, and its order.
    order: (Option<&'m TopicRoutes>, TopicOrder),
    /// The bytes that the batch's first pass reserves, which is usually its only pass. It is zero afterwards.
    first_pass_capacity: usize,
    pub(super) preceding: Preceding,
}

impl<'m> CurrentStage<'m> {
    pub(super) fn new(targets: usize, first_pass_capacity: usize) -> Self {
        let by_target = (0..targets).map(|_| None).collect();
        let preceding = Preceding::default();
        Self {
            by_target,
            used_targets: Vec::new(),
            multi_mapping_topic: None,
            order: (None, TopicOrder::default()),
            first_pass_capacity,
            preceding,
        }
    }

    /// Prepares for the records of a topic, and ends the stage if they cannot share it.
    pub(super) fn enter_topic(&mut self, topic: &'m TopicRoutes, finished: &mut Vec<(usize, Changes)>) {
        if !self.order.0.is_some_and(|current| std::ptr::eq(current, topic)) {
            self.order = (Some(topic), TopicOrder::new(topic));
        }

        let has_several_mappings = topic.mappings().nth(1).is_some();
        let can_share_stage = match self.multi_mapping_topic {
            Some(current) => std::ptr::eq(current, topic),
            None => !has_several_mappings,
        };

        if !can_share_stage {
            self.end(finished);
            self.multi_mapping_topic = has_several_mappings.then_some(topic);
        }
    }

    /// Returns whether the deletes of all passes run before the first write of the stage.
    pub(super) fn runs_all_deletes_first(&self) -> bool {
        self.multi_mapping_topic.is_some()
    }

    /// Returns whether a step needs a new stage, because it would *overtake* a change that it depends on. To
    /// overtake a change is to run before it, although it was added first.
    ///
    /// For example, one record writes a line of an order, and the next deletes the order. In one stage, the
    /// delete would run first, and the line would then have no parent.
    pub(super) fn must_end_before(&self, pending: &PendingStep<'_, '_, 'm>) -> Result<bool, Box<BadRecord>> {
        if self.by_target[pending.target].as_ref().is_some_and(|stage| stage.must_end_before(pending)) {
            return Ok(true);
        }

        // Among many tables, most steps must not have to ask each of them.
        let (_, order) = &self.order;
        let may_overtake =
            order.has_common_rows || (pending.removes_rows && !order.has_only_unrelated_tables);
        if self.multi_mapping_topic.is_none() || !may_overtake {
            return Ok(false);
        }

        for &other in &self.used_targets {
            let overtaken = match other.cmp(&pending.target) {
                Ordering::Greater => Overtaken::LaterTarget,
                Ordering::Less if pending.removes_rows => Overtaken::EarlierTarget,
                // A write follows the earlier targets, and the step's own target was checked above.
                Ordering::Less | Ordering::Equal => continue,
            };

            let Some(stage) = &self.by_target[other] else { continue };
            if stage.must_not_be_overtaken(pending, overtaken)? {
                return Ok(true);
            }
        }

        Ok(false)
    }

    /// Returns whether the stage has a change for a key.
    pub(super) fn has_key(&self, target: usize, key: &[u8]) -> bool {
        let fold = self.by_target[target].as_ref().and_then(|stage| stage.passes[0].fold.as_ref());
        fold.is_some_and(|fold| fold.has(key))
    }

    /// Returns whether a lookup for a step can run before the stage, unless that has changed the step's own
    /// row. With `changes_rows`, it answers for a delete.
    pub(super) fn can_be_preceded_by(&self, pending: &PendingStep<'_, '_, 'm>, changes_rows: bool) -> bool {
        self.used_targets.iter().all(|target| {
            let stage = self.by_target[*target].as_ref();
            stage.is_none_or(|stage| stage.can_be_preceded_by(pending, *target, changes_rows))
        })
    }

    /// Returns the index of the pass that has the latest change to the key of a step, or 0 for a new key.
    #[inline]
    pub(super) fn pass_of_previous_change(
        &self,
        pending: &PendingStep<'_, '_, 'm>,
        equal_keys: &EqualKeys,
    ) -> usize {
        let Some(stage) = &self.by_target[pending.target] else { return 0 };
        if stage.passes.len() <= 1 {
            return 0;
        }

        // An invalid key is reported when the step is encoded.
        let Ok(mut key) = pending.row.key(pending.step) else { return 0 };
        equal_keys.replace(pending.target, &mut key);
        stage.pass_of_key.get(&key).copied().unwrap_or(0)
    }

    /// Returns the changes of a step's target, after creating them and the pass with this index if necessary.
    #[inline]
    pub(super) fn open_pass(
        &mut self,
        pending: &PendingStep<'_, '_, 'm>,
        pass_index: usize,
    ) -> &mut TargetStage<'m> {
        let stage = self.by_target[pending.target].get_or_insert_with(|| {
            self.used_targets.push(pending.target);
            TargetStage::new(OrderRules::new(&self.order.1, pending.step.section, pending.mapping))
        });
        stage.open_pass(pass_index, pending, &mut self.first_pass_capacity);
        stage
    }

    /// Moves the changes to `finished`, in the order in which they are written. The next stage begins empty.
    pub(super) fn end(&mut self, finished: &mut Vec<(usize, Changes)>) {
        for (target, changes) in std::mem::take(&mut self.preceding).changes {
            finished.push((target, Changes { stage: finished.len(), ..changes }));
        }

        // The targets are numbered in the order of their table mappings.
        self.used_targets.sort_unstable();

        let mut stage: Vec<(usize, Changes)> = Vec::with_capacity(self.used_targets.len());
        for target in self.used_targets.drain(..) {
            let Some(TargetStage { passes, rules, .. }) = self.by_target[target].take() else { continue };
            for (nth, pass) in passes.into_iter().enumerate() {
                let changes = Changes {
                    write_order: rules.order,
                    is_merged: rules.may_merge_rows,
                    // The index of the stage's first changes serves as its ID.
                    stage: finished.len(),
                    is_first_pass: nth == 0,
                    ..pass.finish()
                };
                stage.push((target, changes));
            }
        }

        if self.runs_all_deletes_first() {
            // Parent tables come before their children, so the deletes run in reverse order.
            let deleting = stage.iter_mut().rev().filter(|(_, changes)| changes.has_deletes());
            finished.extend(deleting.map(|(target, changes)| (*target, changes.take_deletes())));
        }
        finished.extend(stage.into_iter().filter(|(_, changes)| !changes.is_empty()));
    }
}
