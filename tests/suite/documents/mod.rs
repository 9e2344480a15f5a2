//! The examples in the documentation work as written, and its links are valid.

mod architecture;
mod citations;
mod codes;
mod configurations;
pub(crate) mod decisions;
mod form;
mod metrics;
mod pipeline;
mod quickstart;
mod reference;
mod sessions;
mod troubleshooting;

use oncesink_test_support::documents::Page;

/// Returns a page's first code block in this language.
fn first<'p>(page: &'p Page, language: &str) -> &'p str {
    page.blocks(language).first().unwrap_or_else(|| panic!("{} has no {language}", page.name))
}
