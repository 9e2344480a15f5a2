//! Checks the layers that ARCHITECTURE.md describes.

/// The modules from the lowest to the highest.
const LAYERS: &str = "quote partitions types value store parameter_types catalog changes statement parsing \
    custom_sql execute block cost encode write search sink verify test_table internal layer_check";

#[test]
fn imports_point_only_downwards() {
    let modules = Vec::from_iter(LAYERS.split_whitespace());
    oncesink_test_support::layers::assert_imports_point_downwards(
        env!("CARGO_MANIFEST_DIR"),
        &Vec::from_iter(modules.chunks(1)),
        &[],
    );
}
