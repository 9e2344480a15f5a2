//! Where text lives that was made of a record, so that it is borrowed like the record's own bytes.

use std::cell::Cell;
use std::sync::Arc;

use super::registered::Prepared;

/// Bytes of text from which on the next record is better served by a new one.
const FULL: usize = 1 << 20;

/// Kept by whoever reads records, for as long as their cells are in use.
#[derive(Default)]
pub(crate) struct Arena {
    texts: typed_arena::Arena<u8>,
    bytes: Cell<usize>,
    schemas: typed_arena::Arena<Arc<Prepared>>,
}

impl Arena {
    pub(crate) fn keep(&self, text: &str) -> &str {
        self.bytes.update(|bytes| bytes + text.len());
        self.texts.alloc_str(text)
    }

    pub(crate) fn is_full(&self) -> bool {
        self.bytes.get() >= FULL
    }

    pub(super) fn hold(&self, schema: Arc<Prepared>) -> &Prepared {
        self.schemas.alloc(schema)
    }
}
