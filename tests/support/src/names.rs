//! Unique names for topics, schemas and consumer groups, made of a readable prefix and random digits.

/// Appends an underscore and 12 random hexadecimal digits, so that `orders` becomes `orders_3f9c0a51d2e4`.
pub fn unique(prefix: &str) -> String {
    let random = uuid::Uuid::new_v4().simple().to_string();
    format!("{prefix}_{}", &random[..12])
}

/// Returns a topic name that no other test has.
pub fn topic(prefix: &str) -> String {
    unique(prefix)
}
