//! Predicts whether InnoDB will reject a table because its largest possible row does not fit into half a
//! page.
//!
//! Invariant: the size is never overestimated, so that `check` accepts every table that the server accepts.

use oncesink_sql::internal::offline::{DeclaredTable, DeclaredType};

/// The most that MySQL keeps of a value within the row, if the value can be moved to another page.
const INLINE_MAX: usize = 40;
/// The size of a pointer to another page, which is all that MariaDB counts for such a value.
const POINTER: usize = 20;

/// The facts about a server that decide how large a row may be.
#[derive(Clone, Copy, Debug)]
pub(super) struct RowSizeRules {
    pub(super) is_mariadb: bool,
    pub(super) page_size: usize,
}

impl RowSizeRules {
    /// Returns the size of the largest row and the limit, if the server refuses the table.
    pub(super) fn excess(self, table: &DeclaredTable, is_new: bool) -> Option<(usize, usize)> {
        let limit = (self.page_size.saturating_sub(132) / 2).min(16_383);
        // The header has the record header, the transaction id and the undo pointer. A table without a key
        // also gets a row id.
        let header = 5 + 6 + 7 + if table.primary.is_empty() { 6 } else { 0 };
        let null_flags = table.columns.len().saturating_sub(table.primary.len()).div_ceil(8);
        // An existing column may have a character set with one byte per character.
        let character = if is_new { 4 } else { 1 };
        let values: usize = table.columns.iter().map(|column| self.bytes(&column.of, character)).sum();
        let size = header + null_flags + values;
        let is_refused = match (is_new, self.is_mariadb) {
            (true, _) => size >= limit,
            // When it adds columns in place, MySQL allows one more, and MariaDB does not check the size.
            (false, false) => size > limit + INLINE_MAX,
            (false, true) => false,
        };
        is_refused.then_some((size, limit))
    }

    /// Returns how many bytes of a row a column can take.
    fn bytes(self, of: &DeclaredType, character: usize) -> usize {
        let number = |nth| of.number(nth).and_then(|number| usize::try_from(number).ok()).unwrap_or(0);
        let variable = |most: usize| match self.is_mariadb {
            true if most > 255 => POINTER + 1,
            true => most + 1,
            false => most.min(INLINE_MAX) + 1,
        };
        // Nine digits take four bytes.
        let packed = |digits: usize| digits / 9 * 4 + (digits % 9).div_ceil(2);

        match of.name.split(' ').next().unwrap_or_default() {
            "smallint" => 2,
            "mediumint" | "date" => 3,
            "int" | "float" => 4,
            "bigint" | "double" => 8,
            "decimal" => packed(number(0).saturating_sub(number(1))) + packed(number(1)),
            "time" => 3 + number(0).div_ceil(2),
            "timestamp" => 4 + number(0).div_ceil(2),
            "datetime" => 5 + number(0).div_ceil(2),
            "bit" => number(0).div_ceil(8),
            "char" if character == 1 => number(0).min(INLINE_MAX),
            "char" | "varchar" => variable(number(0) * character),
            "varbinary" => variable(number(0)),
            name if name == "json" || name.ends_with("text") || name.ends_with("blob") => {
                variable(usize::MAX)
            }
            _ => 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use oncesink_sql::internal::dialect::MYSQL;
    use oncesink_sql::internal::offline;

    use super::*;

    /// The numbers were measured on MySQL 8.4 and MariaDB 10.11.
    #[test]
    fn the_limits_are_those_of_the_servers() {
        for (of, is_mariadb, is_new, most) in [
            ("longtext", false, true, 196),
            ("longtext", false, false, 197),
            ("char(36)", false, true, 196),
            ("decimal(65,30)", false, true, 268),
            ("datetime(6)", false, true, 997),
            ("json", true, true, 383),
            ("char(36)", true, true, 55),
            ("varchar(32)", true, true, 62),
        ] {
            let is_refused = |count: usize| {
                let columns: Vec<String> = (0..count).map(|nth| format!("c{nth} {of}")).collect();
                let sql = format!("CREATE TABLE t ({})", columns.join(", "));
                let table = &offline::tables(&sql, "", &MYSQL).unwrap()[0];
                RowSizeRules { is_mariadb, page_size: 16_384 }.excess(table, is_new).is_some()
            };
            assert!(!is_refused(most) && is_refused(most + 1), "{of} {is_mariadb} {is_new}");
        }
    }
}
