//! Adds generated IDs, triggers and rules to the tables of a topic.
//!
//! Each feature is often missing, because a connector may write differently as soon as a table has one.

use oncesink_test_support::SeededRandom;

use crate::mapping::random::features::{Features, GeneratedId, Rule, Timing};
use crate::mapping::random::scenario::*;
use crate::mapping::random::values::Type;

pub(super) fn add(dice: &mut SeededRandom, topic: &mut Topic, partitions: i32, hides_triggers: bool) {
    // In these cases, a BEFORE INSERT trigger may fire for a row that is not inserted. MySQL then also fires
    // the UPDATE triggers of a row that is left alone.
    let tries_inserts = hides_triggers
        || topic.mappings.iter().any(|mapping| mapping.mode == Mode::InsertIgnore { has_key: false });
    let timing = if tries_inserts || dice.chance(60) { Timing::After } else { Timing::Before };
    let audit = dice.chance(55).then_some(timing);
    // The columns that are known to be required decide whether a soft delete inserts a row, and whether a
    // duplicate is ignored.
    let depends_on_required_columns = topic.mappings.iter().any(|mapping| {
        (mapping.delete == Some(Delete::Soft) && mapping.newer.is_some())
            || mapping.mode == Mode::InsertIgnore { has_key: true }
    });
    for (position, table) in topic.tables.iter_mut().enumerate() {
        if topic.mappings.iter().all(|mapping| mapping.table != position) {
            continue;
        }
        if table.key.is_empty() {
            // A row without a key does not show which partition it came from.
            table.features.audit = audit.filter(|_| partitions == 1);
            continue;
        }
        let rules = [Rule::RefundCheck, Rule::ContactCheck, Rule::InsertTrigger, Rule::Policy];
        table.features = Features {
            generated_id: dice.choose(&[None, None, Some(GeneratedId::Serial), Some(GeneratedId::Identity)]),
            audit,
            tolerates_idle_updates: tries_inserts,
            is_touched: dice.chance(20),
            has_private_defaults: dice.chance(50),
            rules: rules.into_iter().filter(|_| dice.chance(20)).collect(),
        };
        if table.features.has_before_trigger() {
            // A complete record is written with the server's own upsert, for the sake of that trigger.
            table.features.tolerates_idle_updates = true;
            // The databases differ in when they check NOT NULL in such a table, so a rule stands in for it.
            for column in &mut table.columns {
                column.is_not_null = table.key.contains(&column.name);
            }
            if !depends_on_required_columns && dice.chance(50) {
                table.features.rules.push(Rule::RequiredTitle);
            }
        }
        add_columns(table);
    }
}

fn add_columns(table: &mut Table) {
    for rule in &table.features.rules {
        table.columns.extend(rule.columns().iter().map(|name| match rule {
            Rule::RefundCheck => Column {
                default: Some(ColumnDefault::Constant("0".into())),
                ..Column::new(name, Type::Integer)
            },
            _ => Column::new(name, Type::Varchar),
        }));
    }
    if table.features.audit.is_some() {
        table.columns.push(Column::new("mark", Type::Integer));
        // The databases differ in whether and when the action of a foreign key fires triggers.
        if let Some(parent) = table.columns.iter_mut().find(|column| column.name == "parent") {
            parent.constraint = Some(Constraint::References(OnDelete::NoAction));
        }
    }
}
