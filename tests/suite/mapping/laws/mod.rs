//! Laws that compare two ways of saying the same thing, on seeded random records.
//!
//! The expected results come from the generated values, and never from the code that is being tested.
//! Each file lists the exceptions that the manual makes to its law, and tests them in the same way.

mod conditions;
mod equivalent_mappings;
mod every_value;
mod history;
mod idle_options;
mod last_record;
mod new_fields;
mod omitted_nulls;
mod replay;
