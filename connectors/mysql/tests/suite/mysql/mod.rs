//! The tests of the MySQL sink, with one module for each subject.

mod altered;
mod documented;
mod every_path;
mod fields;
mod keys;
mod limits;
mod mixed_rows;
mod modes;
mod names;
mod properties;
mod refusals;
mod rejections;
mod unique_indexes;
mod values;
