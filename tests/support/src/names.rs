//! Unique names for topics, schemas and consumer groups, made of a readable stem and random digits.

/// Appends an underscore and 12 random hexadecimal digits, so that `orders` becomes `orders_3f9c0a51d2e4`.
pub fn unique(stem: &str) -> String {
    let random = uuid::Uuid::new_v4().simple().to_string();
    format!("{stem}_{}", &random[..12])
}

/// A topic name that no other test has.
pub fn topic(stem: &str) -> String {
    unique(stem)
}
