//! This package has no code. `scripts/demo` selects it beside the command, so that Cargo builds the libraries
//! with the features that the tests need. `scripts/test` then reuses them. `scripts/features` checks that
//! they agree.
