//! Checks the layers that ARCHITECTURE.md describes.

#[test]
fn imports_point_only_downwards() {
    oncesink_test_support::layers::assert_imports_point_downwards(
        env!("CARGO_MANIFEST_DIR"),
        &[
            &["dialect", "table", "value"],
            &["convert", "decode"],
            &["batch", "config", "declared", "expression", "map", "route", "statement"],
            &["ddl", "extract", "offline", "origin", "preview", "read_tables", "replica", "sink", "verify"],
            &["internal", "plan", "layer_check"],
        ],
    );
}
