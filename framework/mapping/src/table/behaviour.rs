//! What a table can observe of the statements that write it, apart from the rows that they leave.

use super::column::{AcceptedValueKind, Column, Table};
use super::insert_triggers::InsertTriggers;
use super::trigger::Trigger;
use crate::dialect::SqlDialect;
use crate::dialect::tokens::SqlTokenKind;

/// The triggers, constraints and generated values of a table. They decide which shortcuts a batch may take.
/// The default describes a table that has nothing but its key.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct TableBehaviour {
    /// The triggers that our account can see.
    pub triggers: Vec<Trigger>,
    /// Whether there may be triggers that our account cannot see.
    pub has_hidden_triggers: bool,
    /// Whether the server would not even list the names of such triggers.
    pub may_have_unlisted_triggers: bool,
    /// The names of the tables that its enforced foreign keys refer to, without their schemas.
    pub parents: Vec<String>,
    /// The columns through which one row depends on others. They are in a unique index or a foreign key to the
    /// table itself, or they hold generated IDs.
    pub related_columns: Vec<usize>,
    /// The columns that get a number from a sequence or from AUTO_INCREMENT if a row omits them.
    pub sequence_columns: Vec<usize>,
    /// Those of them that are unique, and whose next number was already in the table when it was read. Only
    /// `insert-ignore` needs them.
    pub columns_with_taken_id: Vec<usize>,
    /// Set if a BEFORE INSERT trigger may see every row that an upsert proposes, even if its key exists.
    pub insert_triggers: Option<InsertTriggers>,
    /// Whether the server's upsert fires update triggers even for a row that it leaves alone.
    pub conflicts_fire_triggers: bool,
    /// Whether a transaction that waits for a deleted row also blocks inserts into the gap before that row.
    pub locks_gaps: bool,
    /// The columns that the server evaluates in a proposed row before it looks for an existing one, as a check
    /// constraint or a policy does.
    pub checked_columns: Vec<usize>,
    /// The columns that have a default other than NULL.
    pub columns_with_default: Vec<usize>,
    /// Those of them whose default is only NULL with a cast, as Postgres stores it for a type with a length.
    pub typed_null_defaults: Vec<usize>,
    /// The columns that must not be NULL. [`Column::not_null`] omits those that a trigger may fill.
    pub not_null_columns: Vec<usize>,
    /// The names of the columns of each ordinary index that is not unique, in their order. An expression has
    /// an empty name.
    pub other_indexes: Vec<Vec<String>>,
}

pub(super) static UNOBSERVED: TableBehaviour = TableBehaviour {
    triggers: Vec::new(),
    has_hidden_triggers: false,
    may_have_unlisted_triggers: false,
    parents: Vec::new(),
    related_columns: Vec::new(),
    sequence_columns: Vec::new(),
    columns_with_taken_id: Vec::new(),
    insert_triggers: None,
    conflicts_fire_triggers: false,
    locks_gaps: false,
    checked_columns: Vec::new(),
    columns_with_default: Vec::new(),
    typed_null_defaults: Vec::new(),
    not_null_columns: Vec::new(),
    other_indexes: Vec::new(),
};

/// Returns whether the database numbers the rows in a column. That is a sequence, AUTO_INCREMENT, or the
/// rowid of SQLite, which is a primary key that needs neither a value nor a default.
pub(crate) fn is_numbered(table: &dyn Table, index: usize) -> bool {
    let (behaviour, column) = (table.behaviour(), &table.columns()[index]);
    let is_rowid = !column.required
        && column.type_name.eq_ignore_ascii_case("integer")
        && !behaviour.columns_with_default.contains(&index)
        && table.primary_key() == [column.name.as_str()];

    is_rowid || behaviour.sequence_columns.contains(&index)
}

impl TableBehaviour {
    /// Returns whether a trigger may run for each row.
    pub fn has_row_triggers(&self) -> bool {
        self.has_hidden_triggers || self.triggers.iter().any(|trigger| trigger.is_for_each_row)
    }

    /// Returns whether the effect of a row trigger may depend on the order of different rows. A timestamp
    /// trigger sees only its own row, so that is the case only if it sets a related column.
    pub fn triggers_observe_order(&self, columns: &[Column]) -> bool {
        let related = self.related_columns_with_inputs(columns);
        let observes_order = |trigger: &Trigger| {
            !trigger.is_timestamp || related.iter().any(|column| trigger.sets(&columns[*column].name))
        };

        self.has_hidden_triggers
            || self.triggers.iter().any(|trigger| trigger.is_for_each_row && observes_order(trigger))
    }

    /// Returns whether a trigger may change this column in the row that an upsert proposes.
    pub fn triggers_may_change_proposal(&self, column: &Column) -> bool {
        let mut before_insert = self.triggers.iter().filter(|trigger| trigger.is_before && trigger.on_insert);
        self.has_hidden_triggers
            || before_insert.any(|trigger| !trigger.is_timestamp || trigger.sets(&column.name))
    }

    /// Returns the related columns, and those from which the server may generate one of them.
    pub(crate) fn related_columns_with_inputs(&self, columns: &[Column]) -> Vec<usize> {
        let mut related = self.related_columns.clone();
        if related.iter().any(|column| columns[*column].takes == AcceptedValueKind::Generated) {
            related.extend(&self.checked_columns);
        }
        related
    }

    /// Returns whether a foreign key may refer to this table. Case and schemas are ignored.
    pub fn may_refer_to(&self, table: &dyn Table) -> bool {
        self.parents.iter().any(|parent| {
            let name = table.display().to_lowercase();
            name.strip_suffix(&parent.to_lowercase())
                .is_some_and(|schema| schema.is_empty() || schema.ends_with('.'))
        })
    }
}

impl SqlDialect {
    /// Returns the columns that a piece of SQL may refer to. Case is ignored, and a string counts as a name, so
    /// the list can be too long but never too short.
    pub fn columns_named_in(&self, sql: &str, columns: &[Column]) -> Vec<usize> {
        let bare = |name: &str| name.replace(['`', '"', '\'', '[', ']'], "").to_lowercase();
        let words =
            self.tokens(sql).filter(|token| matches!(token.kind, SqlTokenKind::Word | SqlTokenKind::Quoted));
        let names: Vec<String> = words.map(|token| bare(token.text)).collect();
        (0..columns.len()).filter(|index| names.contains(&bare(&columns[*index].name))).collect()
    }

    /// Returns the expressions of the check constraints and generated columns in a CREATE TABLE statement.
    pub fn row_expressions(&self, definition: &str) -> Vec<String> {
        let mut expressions = Vec::new();
        let mut current = String::new();
        let mut follows_keyword = false;
        let mut depth = 0;
        for token in self.tokens(definition).filter(|token| !token.is_space_or_comment()) {
            match token.text {
                "(" if follows_keyword || depth > 0 => depth += 1,
                ")" if depth == 1 => {
                    depth = 0;
                    expressions.push(std::mem::take(&mut current));
                }
                ")" if depth > 1 => depth -= 1,
                text if depth > 0 => current.extend([text, " "]),
                _ => {}
            }
            follows_keyword = ["CHECK", "AS"].iter().any(|keyword| token.text.eq_ignore_ascii_case(keyword));
        }
        expressions
    }
}
