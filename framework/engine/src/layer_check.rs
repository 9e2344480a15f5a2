//! Checks the layers that ARCHITECTURE.md describes.

#[test]
fn imports_point_only_downwards() {
    oncesink_test_support::layers::assert_imports_point_downwards(
        env!("CARGO_MANIFEST_DIR"),
        &[
            &["util"],
            &["model"],
            &["clients"],
            &["config"],
            &["runtime"],
            &["services"],
            &["public", "internal", "model_check", "layer_check"],
        ],
        &[],
    );
}
