//! The advice for a key that has no unique index.

/// How a table is partitioned. Every unique index of a partitioned table has to contain the partition
/// columns.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Partitioning {
    /// The partition columns of all levels. Empty if the table is not partitioned.
    pub columns: Vec<String>,
    /// Whether the database allows no unique index at all, because a partition key is an expression.
    pub forbids_unique_index: bool,
}

impl Partitioning {
    /// Returns how to get a unique index for `key`. `create_index` returns the statement for a list of
    /// columns.
    pub fn unique_index_advice(&self, key: &[&str], create_index: impl Fn(&[&str]) -> String) -> String {
        if self.forbids_unique_index {
            return "The table is partitioned by an expression, so it cannot have a unique index. Partition it by \
                    columns, or use mode = \"insert\" if every record should add a row"
                .to_owned();
        }
        let missing: Vec<&str> =
            self.columns.iter().map(String::as_str).filter(|column| !key.contains(column)).collect();
        if missing.is_empty() {
            return format!("Choose another key, or run: {}", create_index(key));
        }
        let (extended, missing) = ([key, &missing[..]].concat(), missing.join(", "));
        format!(
            "A unique index of a partitioned table must include its partition columns ({missing}). If their values \
             never change for a row (a change would add a second row), set key = {extended:?} and, unless that \
             index exists, run: {}",
            create_index(&extended)
        )
    }
}
