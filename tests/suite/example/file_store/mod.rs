//! The example `file_store`, and with it everything that the framework builds on an `EntryTarget`.

#[path = "../../../../examples/file_store/directory.rs"]
mod directory;
#[path = "../../../../examples/file_store/kit.rs"]
mod kit;
#[path = "../../../../examples/file_store/sink.rs"]
mod sink;

mod lines;

mod commands;
mod embedded;
mod program;
mod races;

#[test]
fn the_example_has_at_most_300_lines() {
    let files = std::fs::read_dir("examples/file_store").unwrap();
    let lines = files.map(|file| std::fs::read_to_string(file.unwrap().path()).unwrap().lines().count());
    assert!((100..=300).contains(&lines.sum::<usize>()));
}
