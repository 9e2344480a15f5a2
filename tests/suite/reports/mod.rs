//! Faults that users met, each with the input that showed it and the right value.

mod grants;
mod mapping;
mod settings;
mod standstill;
mod words;
