//! The commented configuration file in the manual is the one that the library exports.

#[test]
fn the_manual_has_the_reference_of_the_library() {
    assert_eq!(include_str!("../../../docs/reference.toml"), oncesink::config::REFERENCE);
}
