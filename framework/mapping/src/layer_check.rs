//! Checks the layers that ARCHITECTURE.md describes.

/// The modules from the lowest to the highest. A record is decoded, routed, built into rows and batched.
const LAYERS: &str = "value dialect table decode change convert typed config statement declared map route row \
    batch replica origin extract preview verify ddl typed_mappings sink offline internal plan layer_check";

#[test]
fn imports_point_only_downwards() {
    let modules = Vec::from_iter(LAYERS.split_whitespace());
    oncesink_test_support::layers::assert_imports_point_downwards(
        env!("CARGO_MANIFEST_DIR"),
        &Vec::from_iter(modules.chunks(1)),
        &[
            // `rewrite_as_document` converts the values that it writes.
            "decode::json_writer uses crate::convert::convert_for_document",
            // `has_same_key_as` and its neighbours build the row of a step in order to route it.
            "route::trial uses crate::row::RowBuilder",
        ],
    );
}

#[test]
fn the_modules_of_route_have_no_cycle() {
    oncesink_test_support::layers::assert_children_have_no_cycle(env!("CARGO_MANIFEST_DIR"), "route");
}
